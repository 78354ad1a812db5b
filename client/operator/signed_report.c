#include "client/operator/signed_report.h"

#include "log/hash.h"

#include <stdio.h>
#include <string.h>

#define TAG       "dsdn/node-report/1"
#define CHECKER   "\nchecker "
#define SIGNATURE "\nsignature "

size_t client_signed_report_sign(char *text, size_t len, const struct dsdn_sign_key *key)
{
    uint8_t digest[32], signature[64];
    char key_hex[65], signature_hex[129];
    dsdn_tagged(TAG, text, len, digest);
    dsdn_sign(key, digest, signature);
    dsdn_hex_encode(key->public_key, 32, key_hex);
    dsdn_hex_encode(signature, 64, signature_hex);
    (void)snprintf(text + len, SIGNED_REPORT_TAIL_LEN + 1, "checker %s\nsignature %s\n", key_hex, signature_hex);
    return len + SIGNED_REPORT_TAIL_LEN;
}

static bool read_field(const char **at, const char *name, uint8_t *value, size_t len)
{
    const char *start = *at;
    *at += strlen(name) + 2 * len;
    return memcmp(start, name, strlen(name)) == 0 && dsdn_hex_decode(start + strlen(name), len, value);
}

int client_signed_report_verify(const char *text, size_t len, const uint8_t checker[32], struct dsdn_error *error)
{
    uint8_t digest[32], key[32], signature[64];
    char hex[65];
    if (len < strlen(SIGNED_REPORT_HEAD) || memcmp(text, SIGNED_REPORT_HEAD, strlen(SIGNED_REPORT_HEAD)) != 0)
        return dsdn_fail(error, DSDN_E_MALFORMED, "this is not a report of `dsdn certify`: its first line is different");
    while (text[len - 1] == '\n') len--; /* copying may drop the last newline, or add some */
    size_t body_len = len > SIGNED_REPORT_TAIL_LEN ? len + 1 - SIGNED_REPORT_TAIL_LEN : 0;
    const char *at = body_len ? text + body_len - 1 : NULL;
    if (!at || !read_field(&at, CHECKER, key, 32) || !read_field(&at, SIGNATURE, signature, 64))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the report does not end with the lines `checker` and `signature`");
    dsdn_hex_encode(key, 32, hex);
    if (!dsdn_equal32(key, checker)) return dsdn_fail(error, DSDN_E_SIGNATURE, "the report names another checker, %s", hex);
    dsdn_tagged(TAG, text, body_len, digest);
    if (!dsdn_verify(NULL, key, digest, signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature is wrong: the report was changed, or this checker did not sign it");
    return DSDN_OK;
}

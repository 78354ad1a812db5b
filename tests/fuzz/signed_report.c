/* A report of `dsdn certify`.  Any lines can be signed, and then verify under that key only, and only unchanged. */
#include "tests/fuzz/fuzz.h"

#include "client/operator/signed_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t seed[32] = {1};
    static char text[2 * SIGNED_REPORT_MAX] = SIGNED_REPORT_HEAD;
    size_t len = strlen(SIGNED_REPORT_HEAD);
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, seed);
    int rc = client_signed_report_verify((const char *)data, size, key.public_key, NULL);
    CHECK(rc == DSDN_E_MALFORMED || rc == DSDN_E_SIGNATURE);
    if (!size || size > SIGNED_REPORT_MAX) return 0;
    memcpy(text + len, data, size);
    text[len + size] = '\n';
    size_t total = client_signed_report_sign(text, len + size + 1, &key);
    CHECK(client_signed_report_verify(text, total, key.public_key, NULL) == DSDN_OK);
    CHECK(client_signed_report_verify(text, total, seed, NULL) == DSDN_E_SIGNATURE);
    text[len + data[0] % size] ^= 1;
    CHECK(client_signed_report_verify(text, total, key.public_key, NULL) == DSDN_E_SIGNATURE);
    return 0;
}

#include "net/server/api_token.h"

#include "log/hash.h"
#include "log/key_file.h"
#include "log/lines.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/random.h>

#define SCHEME "Bearer "
#define PREFIX "dsdn_api_" /* tells people and scanners that this is no signing key */

enum { FILE_MAX = 1 << 20, RANDOM_BYTES = 32 };

int api_token_file_make(const char *path, struct dsdn_error *error)
{
    uint8_t secret[RANDOM_BYTES];
    char text[sizeof PREFIX + 2 * sizeof secret] = PREFIX;
    if (getrandom(secret, sizeof secret, 0) != (ssize_t)sizeof secret)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a token");
    dsdn_hex_encode(secret, sizeof secret, text + strlen(PREFIX));
    text[sizeof text - 1] = '\n';
    const int rc = dsdn_secret_write(path, text, sizeof text, error);
    sodium_memzero(secret, sizeof secret);
    sodium_memzero(text, sizeof text);
    return rc;
}

/* ---- the file ---- */

/* The characters of RFC 6750, except its padding. */
static bool is_token_character(char c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           (c && strchr("-._~+/", c));
}

/* NULL: it is a token. */
static const char *flaw_of(struct dsdn_line line)
{
    size_t len = 0;
    while (len < line.len && is_token_character(line.at[len])) len++;
    const size_t unpadded = len;
    while (len < line.len && line.at[len] == '=') len++;
    if (len < line.len)
        return "is no token: write it alone, without a name, quotation marks or the word Bearer, in letters, "
               "digits and - . _ ~ + /";
    if (unpadded < API_TOKEN_MIN)
        return "has a token of under 16 characters, which could be guessed; `openssl rand -hex 32` makes one";
    return len > API_TOKEN_MAX ? "has a token of over 256 characters" : nullptr;
}

static int check_lines(const char *path, const char *text, struct dsdn_error *error)
{
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    uint32_t cnt = 0;
    for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line); cnt++) {
        const char *flaw = flaw_of(line);
        if (flaw)
            return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET, "line %u %s", lines.number, flaw);
    }
    if (cnt && cnt <= API_TOKENS_MAX) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                        "the file must have 1 to %d tokens, and has %u", API_TOKENS_MAX, cnt);
}

/* Call forget() after a failure too. */
static int read_tokens(const char *path, char **text, struct dsdn_error *error)
{
    const int rc = dsdn_lines_read(path, FILE_MAX, text, error);
    return rc ? rc : check_lines(path, *text, error);
}

static void forget(char *text)
{
    if (text) sodium_memzero(text, strlen(text));
    free(text);
}

static void hash_token(const char *token, size_t len, uint8_t hash[32])
{
    dsdn_tagged("dsdn/api-token/1", token, len, hash);
}

int api_tokens_load(const char *path, struct api_tokens *tokens, struct dsdn_error *error)
{
    char *text;
    const int rc = read_tokens(path, &text, error);
    if (!rc) {
        struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
        tokens->cnt = 0;
        for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line);)
            hash_token(line.at, line.len, tokens->hashes[tokens->cnt++]);
    }
    forget(text);
    return rc;
}

int api_token_header(const char *path, char header[API_TOKEN_HEADER_CAP], struct dsdn_error *error)
{
    char *text;
    const int rc = read_tokens(path, &text, error);
    if (!rc) {
        struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
        struct dsdn_line first = {"", 0};
        (void)dsdn_lines_next_entry(&lines, &first);
        (void)snprintf(header, API_TOKEN_HEADER_CAP, "Authorization: " SCHEME "%.*s", (int)first.len,
                       first.at);
    }
    forget(text);
    return rc;
}

/* ---- a request ---- */

bool api_tokens_accept(const struct api_tokens *tokens, const char *authorization)
{
    uint8_t hash[32];
    if (!authorization || strncasecmp(authorization, SCHEME, strlen(SCHEME)) != 0) return false;
    const char *token = authorization + strlen(SCHEME);
    token += strspn(token, " ");
    hash_token(token, strlen(token), hash);
    unsigned matches = 0;
    for (uint32_t i = 0; i < tokens->cnt; i++)
        matches += sodium_memcmp(hash, tokens->hashes[i], sizeof hash) == 0;
    return matches != 0;
}

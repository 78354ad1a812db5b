#include "adapters/celestia/token_claims.h"

#include "adapters/da.h"
#include "adapters/celestia/base64.h"
#include "log/json_value.h"

#include <string.h>

/* The middle part of a JWT, base64url without padding, as text. */
static bool decode_claims(const char *token, char *out, size_t cap)
{
    char text[DSDN_TOKEN_MAX + 4];
    const char *begin = strchr(token, '.'), *end = begin ? strchr(begin + 1, '.') : NULL;
    size_t len = 0;
    if (!end || (size_t)(end - begin) >= sizeof text - 4) return false;
    for (const char *c = begin + 1; c < end; c++)
        text[len++] = (char)(*c == '-' ? '+' : *c == '_' ? '/' : *c);
    while (len % 4) text[len++] = '=';
    if (DSDN_BASE64_BYTES_MAX(len) >= cap) return false;
    if (!dsdn_base64_decode(text, len, (uint8_t *)out, &len)) return false;
    out[len] = 0;
    return true;
}

bool dsdn_token_claims(const struct dsdn_token *token, char out[DSDN_TOKEN_CLAIMS_CAP])
{
    char header[DSDN_TOKEN_HEADER_MAX];
    bool decoded = dsdn_token_present(token) && dsdn_token_header(token, header) &&
                   decode_claims(header, out, DSDN_TOKEN_CLAIMS_CAP);
    explicit_bzero(header, sizeof header);
    return decoded;
}

enum writing { WRITING_UNKNOWN, WRITING_DENIED, WRITING_ALLOWED };

static enum writing writing_of(const char *path)
{
    char claims[DSDN_TOKEN_CLAIMS_CAP];
    struct dsdn_json_document json;
    struct dsdn_token *token;
    if (dsdn_token_new(path, &token, NULL, NULL)) return WRITING_UNKNOWN;
    bool decoded = dsdn_token_claims(token, claims);
    dsdn_token_free(token);
    if (!decoded || dsdn_json_load(&json, claims, strlen(claims), NULL)) return WRITING_UNKNOWN;
    const json_t *allowed = json_object_get(json.root, "Allow");
    enum writing writing = json_is_array(allowed) ? WRITING_DENIED : WRITING_UNKNOWN;
    for (size_t i = 0; i < json_array_size(allowed); i++) {
        const char *permission = json_string_value(json_array_get(allowed, i));
        if (permission && strcmp(permission, "write") == 0) writing = WRITING_ALLOWED;
    }
    dsdn_json_unload(&json);
    return writing;
}

bool dsdn_token_is_read_only(const char *path)
{
    return writing_of(path) == WRITING_DENIED;
}

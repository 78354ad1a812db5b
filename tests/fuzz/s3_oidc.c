/* OpenID Connect.  The input has up to four lines: a key set, a token, roles, and claims.  A token that is accepted has a subject, and a
 * role that matches gives a scope whose strings end within their fields. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/s3/jwt.h"
#include "products/storage/formats/s3/roles.h"

static struct dsdn_view take_line(struct input *in)
{
    const uint8_t *end = in->left ? memchr(in->at, '\n', in->left) : NULL;
    struct dsdn_view line = {in->at, end ? (size_t)(end - in->at) : in->left};
    in->at += line.len + (end != NULL);
    in->left -= line.len + (end != NULL);
    return line;
}

static void check_token(struct dsdn_view key_set, struct dsdn_view line)
{
    struct dsdn_json_document claims;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct jwt_keys *keys;
    char *token = strndup((const char *)line.bytes, line.len);
    CHECK(token);
    int rc = jwt_keys_parse(key_set, &keys, NULL);
    CHECK(!rc == (keys != NULL));
    rc = jwt_verify(keys, token, "https://issuer.test", 2000000000, &claims, &error);
    CHECK(rc == error.code);
    if (!rc) {
        CHECK(keys && json_string_length(json_object_get(claims.root, "sub")));
        dsdn_json_unload(&claims);
    }
    jwt_keys_free(keys);
    free(token);
}

static void check_roles(struct dsdn_view text, struct dsdn_view claims_text)
{
    struct s3_roles roles = {.document.root = NULL};
    struct dsdn_json_document claims;
    struct s3_grant g;
    if (s3_roles_parse(text, &roles, NULL)) return;
    CHECK(!s3_roles_match(&roles, NULL, NULL, &g));
    if (!dsdn_json_load(&claims, claims_text.bytes, claims_text.len, NULL)) {
        if (s3_roles_match(&roles, NULL, claims.root, &g))
            CHECK(*g.scope.buckets && memchr(g.scope.buckets, 0, sizeof g.scope.buckets) && memchr(g.scope.prefix, 0, sizeof g.scope.prefix) &&
                  g.seconds <= S3_ROLE_SECONDS_MAX && json_object_get(claims.root, "aud"));
        else
            CHECK(!s3_scope_allows(&g.scope, S3_MAY_SEE, "bucket", NULL));
        dsdn_json_unload(&claims);
    }
    s3_roles_free(&roles);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    struct dsdn_view lines[4];
    if (!size) return 0;
    for (size_t i = 0; i < 4; i++) lines[i] = take_line(&in);
    check_token(lines[0], lines[1]);
    check_roles(lines[2], lines[3]);
    return 0;
}

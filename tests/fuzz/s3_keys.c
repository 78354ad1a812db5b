/* Access keys: the input is tried as their file and as a session token.  The scope of a key survives the way through a token. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/s3/access.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct s3_keys keys = {.token_key = {2}};
    struct s3_key key, resolved;
    struct s3_failure failure;
    char token[S3_TOKEN_CAP], *text = strndup(size ? (const char *)data : "", size);
    CHECK(s3_keys_resolve(&keys, "id", text, 0, &key, &failure) != S3_OK);
    free(text);
    if (s3_keys_parse((const char *)data, size, &keys, NULL)) return 0;
    for (size_t i = 0; i < keys.cnt && !dsdn_zero32(keys.token_key); i++) {
        key = keys.keys[i];
        CHECK(s3_keys_find(&keys, key.id) == &keys.keys[i]);
        key.expires = 1;
        CHECK(s3_keys_issue(&keys, &key, token, NULL) == DSDN_OK);
        CHECK(s3_keys_resolve(&keys, key.id, token, 0, &resolved, &failure) == S3_OK);
        CHECK(strcmp(resolved.secret, key.secret) == 0 && strcmp(resolved.scope.prefix, key.scope.prefix) == 0);
        CHECK(strcmp(resolved.scope.buckets, key.scope.buckets) == 0 && resolved.scope.write == key.scope.write);
        CHECK(resolved.scope.admin == key.scope.admin);
    }
    s3_keys_free(&keys);
    return 0;
}

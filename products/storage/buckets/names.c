#include "products/storage/buckets/names.h"

#include <sodium.h>

/* BLAKE2b-256 of tag ‖ bytes, keyed with the seed of a signing key. */
static void derive(const struct dsdn_sign_key *key, const char *tag, const void *bytes, size_t len, uint8_t out[32])
{
    crypto_generichash_state state;
    crypto_generichash_init(&state, key->secret, 32, 32);
    crypto_generichash_update(&state, (const uint8_t *)tag, strlen(tag));
    crypto_generichash_update(&state, bytes, len);
    crypto_generichash_final(&state, out, 32);
    sodium_memzero(&state, sizeof state);
}

void bucket_space_key(const struct dsdn_sign_key *master, uint32_t number, struct dsdn_sign_key *space)
{
    uint8_t text[4], seed[32];
    dsdn_store32(text, number);
    derive(master, "DSDN-space-v1", text, sizeof text, seed);
    dsdn_sign_key_from_seed(space, seed);
    sodium_memzero(seed, sizeof seed);
}

static bool looks_like_address(const char *name)
{
    unsigned dots = 0;
    for (const char *at = name; *at; at++) dots += *at == '.';
    return dots == 3 && !name[strspn(name, "0123456789.")];
}

int bucket_name_check(const char *name, struct dsdn_error *error)
{
    size_t len = strnlen(name, BUCKET_NAME_MAX + 1);
    if (len < 3 || len > BUCKET_NAME_MAX) return dsdn_fail(error, DSDN_E_USAGE, "a bucket name must have 3 to %d characters", BUCKET_NAME_MAX);
    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") != len)
        return dsdn_fail(error, DSDN_E_USAGE, "a bucket name may have only lower-case letters, digits, dots and hyphens");
    if (strchr(".-", name[0]) || strchr(".-", name[len - 1]) || strstr(name, "..") || strstr(name, ".-") || strstr(name, "-."))
        return dsdn_fail(error, DSDN_E_USAGE, "a bucket name, and each part of it between dots, must begin and end with a letter or digit");
    return looks_like_address(name) ? dsdn_fail(error, DSDN_E_USAGE, "a bucket name must not have the form of an IP address") : 0;
}

void bucket_id_of(const struct dsdn_sign_key *space, const char *name, struct bucket_id *id)
{
    uint8_t hash[32];
    derive(space, "DSDN-bucket-v1", name, strlen(name), hash);
    memcpy(id->owner, space->public_key, 32);
    memcpy(id->head, "DSDNHEAD", 8);
    memcpy(id->head + 8, hash, 24);
}

void bucket_volume_name(const struct bucket_id *id, uint64_t volume, uint8_t name[32])
{
    memcpy(name, "DSDNVOLM", 8);
    dsdn_store64(name + 8, volume);
    memcpy(name + 16, id->head + 8, 16);
}

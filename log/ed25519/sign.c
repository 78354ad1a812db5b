#include "log/sign.h"
#include "log/external_key.h"
#include "log/ed25519/cache.h"

#include <pthread.h>
#include <sodium.h>

/* ---- which code runs ------------------------------------------------------------------------- */

static pthread_once_t started = PTHREAD_ONCE_INIT;
static const struct dsdn_ed25519_backend *found[DSDN_ED25519_BACKENDS];
static unsigned found_cnt, chosen;
static bool forced;

static void start(void)
{
    dsdn_ed25519_make_base();
    found_cnt = dsdn_ed25519_backends(found);
    chosen = found_cnt - 1;
}

/* A few signatures do not fill wide vectors. */
static const struct dsdn_ed25519_backend *backend_for(size_t n)
{
    unsigned i = chosen;
    while (!forced && i > 0 && n < found[i]->worth) i--;
    return found[i];
}

bool dsdn_sign_force(const char *backend)
{
    pthread_once(&started, start);
    unsigned i = found_cnt - 1;
    while (backend && strcmp(found[i]->name, backend) != 0)
        if (i-- == 0) return false;
    chosen = i;
    forced = backend != NULL;
    return true;
}

const char *dsdn_sign_backend_name(void)
{
    pthread_once(&started, start);
    return found[chosen]->name;
}

/* ---- verifying ------------------------------------------------------------------------------- */

bool dsdn_key_valid(const uint8_t public_key[32])
{
    return crypto_core_ed25519_is_valid_point(public_key) == 1;
}

/* AddressSanitizer does not instrument the back ends, so it checks the caller's buffers here. */
static void touch(const volatile uint8_t *bytes, size_t len)
{
    (void)bytes[0];
    (void)bytes[len - 1];
}

/* Signatures of valid keys; keys[i] is NULL where the key of items[i] is not.  backend: NULL for the best. */
static void verify_by(const struct dsdn_ed25519_backend *backend, const struct dsdn_ed25519_key *const *keys,
                      const struct dsdn_signature *items, size_t n, bool *verdicts)
{
    struct dsdn_ed25519_item good[DSDN_ED25519_BATCH];
    uint8_t hashes[DSDN_ED25519_BATCH][crypto_hash_sha512_BYTES];
    bool results[DSDN_ED25519_BATCH];
    uint8_t places[DSDN_ED25519_BATCH]; /* in `good`: first those with wide combs, and the others from the end */
    size_t valid = 0, wide = 0;
    for (size_t i = 0; i < n; i++) valid += keys[i] != NULL;
    for (size_t i = 0, narrow = valid; i < n; i++) {
        if (!keys[i]) continue;
        size_t at = __atomic_load_n(&keys[i]->wide, __ATOMIC_RELAXED) ? wide++ : --narrow;
        places[i] = (uint8_t)at;
        good[at] =
            (struct dsdn_ed25519_item){keys[i], items[i].signature, items[i].message, items[i].len != 32};
        if (good[at].hashed) {
            crypto_hash_sha512_state state;
            crypto_hash_sha512_init(&state);
            crypto_hash_sha512_update(&state, items[i].signature, 32);
            crypto_hash_sha512_update(&state, items[i].public_key, 32);
            crypto_hash_sha512_update(&state, items[i].message, items[i].len);
            crypto_hash_sha512_final(&state, hashes[at]);
            good[at].message = hashes[at];
        }
        touch(good[at].signature, 64);
        touch(good[at].message, 32);
    }
    if (valid) (backend ? backend : backend_for(valid))->verify(good, valid, results);
    for (size_t i = 0; i < n; i++) verdicts[i] = keys[i] && results[places[i]];
}

/* Without a cache a few keys at a time are made on the stack. */
static void make_and_verify(const struct dsdn_ed25519_backend *backend, const struct dsdn_signature *items,
                            size_t n, bool *verdicts)
{
    struct dsdn_ed25519_key made[DSDN_ED25519_LANES_MAX], *all[DSDN_ED25519_LANES_MAX] = {NULL};
    const struct dsdn_ed25519_key *keys[DSDN_ED25519_LANES_MAX];
    bool valid[DSDN_ED25519_LANES_MAX];
    for (size_t i = 0; i < n; i++) {
        memcpy(made[i].bytes, items[i].public_key, 32);
        all[i] = &made[i];
    }
    backend->make_keys(all, n, valid);
    for (size_t i = 0; i < n; i++) keys[i] = valid[i] ? &made[i] : NULL;
    verify_by(backend, keys, items, n, verdicts);
}

const char *dsdn_ed25519_disagrees(const struct dsdn_signature *items, const bool *want, size_t n, size_t *which)
{
    struct dsdn_ed25519_wide combs;
    struct dsdn_ed25519_key last = {.wide = &combs};
    pthread_once(&started, start);
    memcpy(last.bytes, items[n - 1].public_key, 32);
    dsdn_ed25519_make_wide(last.bytes, &combs);
    for (unsigned b = chosen;; b--) {
        for (size_t from = 0; from < n; from += DSDN_ED25519_LANES_MAX) {
            bool got[DSDN_ED25519_LANES_MAX];
            size_t cnt = n - from < DSDN_ED25519_LANES_MAX ? n - from : DSDN_ED25519_LANES_MAX;
            make_and_verify(found[b], items + from, cnt, got);
            for (*which = from; *which < from + cnt; ++*which)
                if (got[*which - from] != want[*which]) return found[b]->name;
        }
        bool good;
        *which = n - 1;
        verify_by(found[b], (const struct dsdn_ed25519_key *[]){&last}, &items[n - 1], 1, &good);
        if (good != want[n - 1]) return found[b]->name;
        if (found[b] == backend_for(1)) return NULL;
    }
}

static void make_keys(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid)
{
    backend_for(n)->make_keys(keys, n, valid);
}

size_t dsdn_verify_many(struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n,
                        bool *verdicts)
{
    pthread_once(&started, start);
    size_t first = n, most = DSDN_ED25519_LANES_MAX;
    if (cache) most = dsdn_key_cache_capacity(cache);
    if (most > DSDN_ED25519_BATCH) most = DSDN_ED25519_BATCH;
    for (size_t from = 0; from < n; from += most) {
        const struct dsdn_ed25519_key *keys[DSDN_ED25519_BATCH];
        bool good[DSDN_ED25519_BATCH];
        size_t cnt = n - from < most ? n - from : most;
        if (cache) {
            dsdn_key_cache_find(cache, items + from, cnt, make_keys, keys);
            verify_by(NULL, keys, items + from, cnt, good);
        } else {
            make_and_verify(backend_for(cnt), items + from, cnt, good);
        }
        for (size_t i = 0; i < cnt; i++)
            if (!good[i] && first == n) first = from + i;
        if (verdicts)
            memcpy(verdicts + from, good, cnt * sizeof *good);
        else if (first < n)
            break;
    }
    return first;
}

void dsdn_key_pool_add(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n)
{
    pthread_once(&started, start);
    dsdn_key_pool_fill(pool, items, n, make_keys);
}

size_t dsdn_keys_valid(const uint8_t *public_keys, size_t n)
{
    pthread_once(&started, start);
    for (size_t from = 0; from < n; from += DSDN_ED25519_LANES_MAX) {
        struct dsdn_ed25519_key made[DSDN_ED25519_LANES_MAX], *all[DSDN_ED25519_LANES_MAX];
        bool valid[DSDN_ED25519_LANES_MAX];
        size_t cnt = n - from < DSDN_ED25519_LANES_MAX ? n - from : DSDN_ED25519_LANES_MAX;
        for (size_t i = 0; i < cnt; i++) {
            memcpy(made[i].bytes, public_keys + 32 * (from + i), 32);
            all[i] = &made[i];
        }
        backend_for(cnt)->make_keys(all, cnt, valid);
        for (size_t i = 0; i < cnt; i++)
            if (!valid[i]) return from + i;
    }
    return n;
}

bool dsdn_verify_message(struct dsdn_key_cache *cache, const uint8_t public_key[32], const void *message,
                         size_t len, const uint8_t signature[64])
{
    struct dsdn_signature item = {public_key, signature, message, len};
    return dsdn_verify_many(cache, &item, 1, NULL) == 1;
}

bool dsdn_verify(struct dsdn_key_cache *cache, const uint8_t public_key[32], const uint8_t digest[32],
                 const uint8_t signature[64])
{
    return dsdn_verify_message(cache, public_key, digest, 32, signature);
}

/* ---- signing --------------------------------------------------------------------------------- */

void dsdn_sign_key_from_seed(struct dsdn_sign_key *key, const uint8_t seed[32])
{
    crypto_sign_seed_keypair(key->public_key, key->secret, seed);
    key->signer = NULL;
}

void dsdn_sign_wipe(struct dsdn_sign_key *key)
{
    sodium_memzero(key, sizeof *key);
}

void dsdn_sign(const struct dsdn_sign_key *key, const uint8_t digest[32], uint8_t signature[64])
{
    (void)dsdn_sign_message(key, digest, 32, signature, NULL);
}

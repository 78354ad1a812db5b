/* link: --wrap=pthread_cond_wait */
#include "tests/support/vectors.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <sched.h>
#include <sodium.h>
#include <stdatomic.h>

#include "log/ed25519/cache.h"

static void self_test(void **state)
{
    (void)state;
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_sign_self_test(&error), DSDN_OK);
    assert_int_equal(error.code, DSDN_OK);
}

/* Reads a hex member; false when it is absent. */
static bool bytes_of(const json_t *object, const char *name, uint8_t *out, size_t cap, size_t *len)
{
    const char *text = json_string_value(json_object_get(object, name));
    if (!text) return false;
    *len = strlen(text) / 2;
    assert_true(*len <= cap && strlen(text) % 2 == 0);
    assert_true(dsdn_hex_decode(text, *len, out));
    return true;
}

static bool flag(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    assert_non_null(value);
    return json_is_integer(value) ? json_integer_value(value) != 0 : json_is_true(value);
}

/* Every published edge case: the rule is libsodium's verdict and a good key, and what it accepts every other
 * verifier accepts too. */
static void published_cases(void **state)
{
    (void)state;
    struct vector_files files = vector_files_list("crypto", "ed25519-", ".json");
    size_t accepted = 0, refused = 0, good_keys = 0;
    struct dsdn_key_cache *cache = dsdn_key_cache_new(16);
    assert_non_null(cache);
    for (size_t f = 0; f < files.cnt; f++) {
        json_t *file = json_load_file(files.paths[f], 0, NULL);
        assert_non_null(file);
        const json_t *cases = json_object_get(file, "cases"), *one;
        size_t i;
        assert_true(json_array_size(cases) > 0);
        json_array_foreach(cases, i, one)
        {
            uint8_t key[64], signature[512], message[8192];
            size_t key_len = 0, signature_len = 0, len = 0;
            assert_true(bytes_of(one, "pk", key, sizeof key, &key_len));
            assert_true(bytes_of(one, "sig", signature, sizeof signature, &signature_len));
            assert_true(bytes_of(one, "msg", message, sizeof message, &len));
            bool want = json_object_get(one, "DSDN-Ed25519-v1") ? flag(one, "DSDN-Ed25519-v1")
                                                                : flag(one, "sodium") && flag(one, "A_prime");
            if (key_len != 32 || signature_len != 64) { /* the interface has no room for another length */
                assert_false(want);
                continue;
            }
            assert_int_equal(dsdn_key_valid(key), flag(one, "A_prime"));
            good_keys += dsdn_key_valid(key);
            for (int k = 0; k < 3; k++) { /* without a cache, with a cold one, with a warm one */
                bool got = dsdn_verify_message(k ? cache : NULL, key, message, len, signature);
                if (got != want) fail_msg("%s case %zu: %d, not %d", files.paths[f], i, got, want);
            }
            if (want) assert_true(flag(one, "openssl") && flag(one, "zip215"));
            want ? accepted++ : refused++;
        }
        json_decref(file);
    }
    assert_true(accepted > 0 && refused > 0 && good_keys > 0);
    print_message("%zu accepted, %zu refused\n", accepted, refused);
    dsdn_key_cache_free(cache);
    vector_files_free(&files);
}

/* CVE-2025-69277: a good point plus a point of small order is on the curve and still refused. */
static void torsioned_keys(void **state)
{
    (void)state;
    static const char *const small[] = {
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",  /* order 2 */
        "0000000000000000000000000000000000000000000000000000000000000000",  /* order 4 */
        "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a"}; /* order 8 */
    for (uint8_t n = 1; n < 20; n++) {
        uint8_t seed[32] = {n}, torsion[32], sum[32];
        struct dsdn_sign_key key;
        dsdn_sign_key_from_seed(&key, seed);
        assert_true(dsdn_key_valid(key.public_key));
        for (size_t i = 0; i < 3; i++) {
            assert_true(dsdn_hex_decode(small[i], 32, torsion));
            assert_false(dsdn_key_valid(torsion));
            assert_int_equal(crypto_core_ed25519_add(sum, key.public_key, torsion), 0);
            assert_false(dsdn_key_valid(sum));
        }
    }
}

/* RFC 8032, 7.1, tests 1 to 3: seed to public key. */
static void keys_published(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60",
         "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"},
        {"4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb",
         "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c"},
        {"c5aa8df43f9f837bedb7442f31dcb7b166d38535076f094b85ce3a2e0b4458f7",
         "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025"}};
    for (size_t i = 0; i < 3; i++) {
        uint8_t seed[32], want[32];
        struct dsdn_sign_key key;
        assert_true(dsdn_hex_decode(pairs[i][0], 32, seed) && dsdn_hex_decode(pairs[i][1], 32, want));
        dsdn_sign_key_from_seed(&key, seed);
        assert_memory_equal(key.public_key, want, 32);
        dsdn_sign_wipe(&key);
        assert_true(dsdn_zero32(key.public_key) && dsdn_zero32(key.secret) && dsdn_zero32(key.secret + 32));
    }
}

/* OpenSSL accepts what is signed here, and every flipped bit is noticed by dsdn_verify. */
static void signatures(void **state)
{
    (void)state;
    struct dsdn_key_cache *cache = dsdn_key_cache_new(8);
    assert_non_null(cache);
    for (uint8_t n = 0; n < 8; n++) {
        uint8_t seed[32] = {n, 1}, digest[32] = {2, n}, signature[64];
        struct dsdn_sign_key key;
        dsdn_sign_key_from_seed(&key, seed);
        dsdn_sign(&key, digest, signature);
        EVP_PKEY *other = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, key.public_key, 32);
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        assert_true(other && context && EVP_DigestVerifyInit(context, NULL, NULL, NULL, other) == 1);
        assert_int_equal(EVP_DigestVerify(context, signature, 64, digest, 32), 1);
        EVP_MD_CTX_free(context);
        EVP_PKEY_free(other);
        assert_true(dsdn_verify(cache, key.public_key, digest, signature));
        for (size_t bit = n; bit < 8 * 128; bit += 8) {
            uint8_t *bytes = bit < 256 ? key.public_key : bit < 512 ? digest : signature;
            size_t at = bit < 256 ? bit : bit < 512 ? bit - 256 : bit - 512;
            bytes[at / 8] ^= (uint8_t)(1u << at % 8);
            assert_false(dsdn_verify(cache, key.public_key, digest, signature));
            bytes[at / 8] ^= (uint8_t)(1u << at % 8);
        }
        assert_true(dsdn_verify(cache, key.public_key, digest, signature));
    }
    dsdn_key_cache_free(cache);
}

/* A full cache makes room for a new key, but not in the place of one that the same call uses. */
static void cache_keeps_what_it_uses(void **state)
{
    (void)state;
    static const uint8_t digest[32] = {1};
    static const int calls[][2] = {{0, 1}, {0, 2}, {0, 1}, {2, 0}, {1, 2}, {1, 0}}; /* the oldest and a new one, either way */
    struct dsdn_sign_key keys[3];
    uint8_t signatures_of[3][64];
    struct dsdn_key_cache *cache = dsdn_key_cache_new(2);
    assert_non_null(cache);
    for (uint8_t i = 0; i < 3; i++) {
        dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
        dsdn_sign(&keys[i], digest, signatures_of[i]);
    }
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        struct dsdn_signature items[2];
        for (int k = 0; k < 2; k++)
            items[k] = (struct dsdn_signature){keys[calls[i][k]].public_key, signatures_of[calls[i][k]], digest, 32};
        assert_int_equal(dsdn_verify_many(cache, items, 2, NULL), 2);
    }
    dsdn_key_cache_free(cache);
}

/* A cache far too small for its keys, bad ones in between: verdicts are those without a cache. */
static void cache_never_decides(void **state)
{
    (void)state;
    enum { KEYS = 60 };
    static struct dsdn_sign_key keys[KEYS];
    uint8_t digest[32] = {7}, signature[KEYS][64], bad[32];
    for (uint8_t i = 0; i < KEYS; i++) {
        uint8_t seed[32] = {i, 2};
        dsdn_sign_key_from_seed(&keys[i], seed);
        dsdn_sign(&keys[i], digest, signature[i]);
    }
    static const uint32_t capacities[] = {1, 4, 16, 64};
    for (size_t c = 0; c < 4; c++) {
        struct dsdn_key_cache *cache = dsdn_key_cache_new(capacities[c]);
        assert_non_null(cache);
        for (int round = 0; round < 3; round++)
            for (size_t i = 0; i < KEYS; i++) {
                assert_true(dsdn_verify(cache, keys[i].public_key, digest, signature[i]));
                assert_false(dsdn_verify(cache, keys[i].public_key, digest, signature[(i + 1) % KEYS]));
                memset(bad, 0, 32); /* order 4; also how a free place looks */
                assert_false(dsdn_verify(cache, bad, digest, signature[i]));
                memcpy(bad, keys[i].public_key, 32);
                bad[31] ^= 0x80; /* the negated point: a good key, another one */
                assert_false(dsdn_verify(cache, bad, digest, signature[i]));
            }
        dsdn_key_cache_free(cache);
    }
    dsdn_key_cache_free(NULL);
}

/* Any number of signatures at once, bad ones and bad keys among them, on every back end: the verdict of each
 * is its own, and the first refused one is named. */
static void many(void **state)
{
    (void)state;
    enum { N = 300, KEYS = 40 };
    static const char *const backends[] = {"portable", "avx2", "avx512f", "avx512", "neon", NULL};
    static struct dsdn_sign_key keys[KEYS];
    static uint8_t digests[N][32], signatures[N][64];
    struct dsdn_signature items[N];
    const uint8_t none[32] = {0};
    bool want[N], got[N];
    for (uint8_t i = 0; i < KEYS; i++) dsdn_sign_key_from_seed(&keys[i], (uint8_t[32]){i, 4});
    for (size_t i = 0; i < N; i++) {
        digests[i][i % 32] = (uint8_t)i;
        size_t len = i % 10 == 7 ? 20 : 32; /* a few that are no digests */
        crypto_sign_detached(signatures[i], NULL, digests[i], len, keys[i % KEYS].secret);
        items[i] = (struct dsdn_signature){keys[i % KEYS].public_key, signatures[i], digests[i], len};
        want[i] = i < 20 || (i % 23 != 3 && i % 31 != 4);
        if (i >= 20 && i % 23 == 3) signatures[i][i % 64] ^= 1;
        if (i >= 20 && i % 31 == 4) items[i].public_key = none;
    }
    assert_false(dsdn_sign_force("abacus"));
    for (size_t b = 0; b < sizeof backends / sizeof *backends; b++) {
        if (!dsdn_sign_force(backends[b])) continue;
        if (backends[b]) assert_string_equal(dsdn_sign_backend_name(), backends[b]);
        assert_int_equal(dsdn_sign_self_test(NULL), DSDN_OK);
        static const uint32_t capacities[] = {0, 1, 16, 64, 1024};
        for (size_t c = 0; c < 5; c++) {
            struct dsdn_key_cache *cache = capacities[c] ? dsdn_key_cache_new(capacities[c]) : NULL;
            for (size_t n = 0; n <= N; n = n < 20 ? n + 1 : n + 70) {
                size_t first = 0;
                while (first < n && want[first]) first++;
                memset(got, 2, sizeof got);
                assert_int_equal(dsdn_verify_many(cache, items, n, got), first);
                assert_memory_equal(got, want, n * sizeof *got);
                assert_int_equal(dsdn_verify_many(cache, items, n, NULL), first);
            }
            dsdn_key_cache_free(cache);
        }
    }
}

enum { POOL_ITEMS = 300, POOL_KEYS = 70, POOL_THREADS = 3 };

struct pool_user {
    struct dsdn_key_pool *pool;
    const struct dsdn_signature *items;
    size_t step; /* signatures in one call */
    bool got[POOL_ITEMS];
    pthread_t thread;
};

static void *use_pool(void *argument)
{
    struct pool_user *user = argument;
    struct dsdn_key_cache *cache = dsdn_key_cache_new(16);
    dsdn_key_cache_share(cache, user->pool);
    if (user->step == POOL_ITEMS) dsdn_key_pool_add(user->pool, user->items, POOL_ITEMS);
    for (size_t i = 0; i < POOL_ITEMS; i += user->step) dsdn_verify_many(cache, user->items + i, user->step, user->got + i);
    dsdn_key_cache_free(cache);
    return NULL;
}

/* Threads meet the same new keys at the same time, in a pool that has room for one, some or all of them. */
static void pool_never_decides(void **state)
{
    (void)state;
    static const uint8_t digest[32] = {9}, invalid[32];
    static const uint32_t capacities[] = {1, 32, 128};
    static const size_t steps[POOL_THREADS] = {POOL_ITEMS, 1, 30};
    static struct dsdn_sign_key keys[POOL_KEYS];
    uint8_t signed_by[POOL_KEYS][64];
    struct dsdn_signature items[POOL_ITEMS];
    bool want[POOL_ITEMS];
    for (uint8_t i = 0; i < POOL_KEYS; i++) {
        dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i, 5});
        dsdn_sign(&keys[i], digest, signed_by[i]);
    }
    for (size_t i = 0; i < POOL_ITEMS; i++) {
        const uint8_t *key = i % 11 == 3 ? invalid : keys[(i + (i % 13 == 5)) % POOL_KEYS].public_key;
        items[i] = (struct dsdn_signature){key, signed_by[i % POOL_KEYS], digest, 32};
        want[i] = i % 11 != 3 && i % 13 != 5;
    }
    for (size_t c = 0; c < sizeof capacities / sizeof *capacities; c++) {
        struct dsdn_key_pool *pool = dsdn_key_pool_new(capacities[c]);
        struct pool_user users[POOL_THREADS];
        assert_non_null(pool);
        for (size_t t = 0; t < POOL_THREADS; t++) {
            users[t] = (struct pool_user){.pool = pool, .items = items, .step = steps[t]};
            assert_int_equal(pthread_create(&users[t].thread, NULL, use_pool, &users[t]), 0);
        }
        for (size_t t = 0; t < POOL_THREADS; t++) pthread_join(users[t].thread, NULL);
        for (size_t t = 0; t < POOL_THREADS; t++) assert_memory_equal(users[t].got, want, sizeof want);
        dsdn_key_pool_free(pool);
    }
    dsdn_key_pool_free(NULL);
}

/* Keys get wide combs while threads use them, in the pool and, where that has no room, in caches that replace keys. */
static void busy_keys_keep_their_verdicts(void **state)
{
    (void)state;
    enum { KEYS = 20 };
    static const uint8_t digest[32] = {9};
    static struct dsdn_sign_key keys[KEYS];
    uint8_t signed_by[KEYS][64];
    struct dsdn_signature items[POOL_ITEMS];
    bool want[POOL_ITEMS];
    for (uint8_t i = 0; i < KEYS; i++) {
        dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i, 6});
        dsdn_sign(&keys[i], digest, signed_by[i]);
    }
    for (size_t i = 0; i < POOL_ITEMS; i++) {
        size_t key = !i ? 1 : i < POOL_ITEMS - KEYS ? 0 : i % KEYS; /* key 1 fills the small pool */
        want[i] = i % 7 != 3;
        items[i] = (struct dsdn_signature){keys[key].public_key, signed_by[(key + !want[i]) % KEYS], digest, 32};
    }
    for (uint32_t capacity = 1; capacity <= 32; capacity *= 32) {
        struct dsdn_key_pool *pool = dsdn_key_pool_new(capacity);
        struct pool_user users[POOL_THREADS];
        const struct dsdn_ed25519_key *first;
        for (size_t t = 0; t < POOL_THREADS; t++) {
            users[t] = (struct pool_user){.pool = pool, .items = items, .step = t ? 10 : 1};
            assert_int_equal(pthread_create(&users[t].thread, NULL, use_pool, &users[t]), 0);
        }
        for (size_t t = 0; t < POOL_THREADS; t++) pthread_join(users[t].thread, NULL);
        for (size_t t = 0; t < POOL_THREADS; t++) assert_memory_equal(users[t].got, want, sizeof want);
        struct dsdn_key_cache *cache = dsdn_key_cache_new(1);
        dsdn_key_cache_share(cache, pool);
        dsdn_key_cache_find(cache, &items[capacity > 1], 1, NULL, &first);
        assert_int_equal(first->wide != NULL, capacity > 1);
        dsdn_key_cache_free(cache);
        dsdn_key_pool_free(pool);
    }
}

/* A thread that asks for a key while another one checks it. */
static struct {
    struct dsdn_key_cache *cache;
    const struct dsdn_ed25519_key *key;
    pthread_t thread;
    atomic_bool arrived; /* it waits for the verdict, or has returned */
} latecomer;
static const struct dsdn_signature contested = {.public_key = (const uint8_t[32]){1}};

int __real_pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex);
int __wrap_pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex);

int __wrap_pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    latecomer.arrived = true;
    return __real_pthread_cond_wait(condition, mutex);
}

static void *come_late(void *unused)
{
    dsdn_key_cache_find(latecomer.cache, &contested, 1, NULL, &latecomer.key);
    latecomer.arrived = true;
    return unused;
}

static void accept_after_latecomer(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid)
{
    (void)keys, (void)n;
    latecomer.arrived = false;
    assert_int_equal(pthread_create(&latecomer.thread, NULL, come_late, NULL), 0);
    while (!latecomer.arrived) sched_yield();
    valid[0] = true;
}

static void pool_waits_for_a_pending_key(void **state)
{
    (void)state;
    struct dsdn_key_pool *pool = dsdn_key_pool_new(1);
    latecomer.cache = dsdn_key_cache_new(1);
    dsdn_key_cache_share(latecomer.cache, pool);
    dsdn_key_pool_fill(pool, &contested, 1, accept_after_latecomer);
    pthread_join(latecomer.thread, NULL);
    assert_non_null(latecomer.key);
    dsdn_key_cache_free(latecomer.cache);
    dsdn_key_pool_free(pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(self_test),      cmocka_unit_test(published_cases),
        cmocka_unit_test(torsioned_keys), cmocka_unit_test(keys_published),
        cmocka_unit_test(signatures),     cmocka_unit_test(cache_never_decides),
        cmocka_unit_test(many),           cmocka_unit_test(cache_keeps_what_it_uses),
        cmocka_unit_test(pool_never_decides),
        cmocka_unit_test(busy_keys_keep_their_verdicts), cmocka_unit_test(pool_waits_for_a_pending_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

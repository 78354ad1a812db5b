/* The back ends of log/ed25519 against libsodium and OpenSSL: every one that this processor has, and the source of
 * the AVX-512F back end in plain C. */
#include "tests/support/scale.h"
#include "tests/support/vectors.h"

#include <fenv.h>
#include <jansson.h>
#include <openssl/bn.h>
#include <sodium.h>

#include "log/cpu.h"
#include "log/ed25519/ed25519.h"
#include "log/sign.h"

static const struct dsdn_ed25519_backend *backends[DSDN_ED25519_BACKENDS + 1];
static unsigned backend_cnt;

extern const struct dsdn_ed25519_backend ed25519_baseline; /* ed25519_baseline.c */

/* The plain C version is fifty times slower than the others, so it takes part in one random round of `every`. */
static bool sits_out(unsigned backend, size_t round, size_t every)
{
    return backends[backend] == &ed25519_baseline && round % every != 0;
}

/* A fixed sequence of bytes: a failure comes again. */
static void random_bytes(void *out, size_t len)
{
    static uint64_t call;
    uint8_t seed[32] = "dsdn test ed25519";
    dsdn_store64(seed + 24, ++call);
    randombytes_buf_deterministic(out, len, seed);
}

static uint32_t random_below(uint32_t n)
{
    uint64_t x;
    random_bytes(&x, sizeof x);
    return (uint32_t)(x % n);
}

static void make_pair(uint8_t key[32], uint8_t secret[64])
{
    uint8_t seed[32];
    random_bytes(seed, sizeof seed);
    crypto_sign_seed_keypair(key, secret, seed);
}

/* A signature by a good key that fills the lanes around the one under test. */
static struct {
    struct dsdn_ed25519_key key;
    uint8_t signature[64], digest[32];
    struct dsdn_ed25519_item item;
} good;

static void make_good(void)
{
    uint8_t secret[64];
    struct dsdn_ed25519_key *key = &good.key;
    bool valid = false;
    make_pair(good.key.bytes, secret);
    crypto_sign_detached(good.signature, NULL, good.digest, 32, secret);
    backends[0]->make_keys(&key, 1, &valid);
    assert_true(valid);
    good.item = (struct dsdn_ed25519_item){&good.key, good.signature, good.digest, false};
}

/* Checks one item in every place of two groups of lanes and a bit, all others being good.  A run that takes a
 * share of the places goes on where the previous item stopped, so that all places have their turn. */
static void check_everywhere(const struct dsdn_ed25519_backend *b, const struct dsdn_ed25519_item *item,
                             bool want, const char *what, size_t number)
{
    enum { N = 17 };
    struct dsdn_ed25519_item items[N];
    bool verdicts[N];
    static size_t turn;
    for (; turn < N; turn += test_stride()) {
        size_t place = turn;
        for (size_t i = 0; i < N; i++) items[i] = good.item;
        items[place] = *item;
        b->verify(items, N, verdicts);
        for (size_t i = 0; i < N; i++)
            if (verdicts[i] != (i == place ? want : true))
                fail_msg("%s: %s %zu in place %zu: place %zu says %d", b->name, what, number, place, i,
                         verdicts[i]);
    }
    turn -= N;
}

/* Checks one item in one lane of a group of eight, all others being good. */
static void check_once(const struct dsdn_ed25519_backend *b, const struct dsdn_ed25519_item *item, bool want,
                       size_t place)
{
    struct dsdn_ed25519_item items[8];
    bool verdicts[8];
    for (size_t i = 0; i < 8; i++) items[i] = i == place ? *item : good.item;
    b->verify(items, 8, verdicts);
    for (size_t i = 0; i < 8; i++) assert_int_equal(verdicts[i], i == place ? want : true);
}

static size_t bytes_of(const json_t *object, const char *name, uint8_t *out, size_t cap)
{
    const char *text = json_string_value(json_object_get(object, name));
    assert_non_null(text);
    assert_true(strlen(text) / 2 <= cap && dsdn_hex_decode(text, strlen(text) / 2, out));
    return strlen(text) / 2;
}

/* Published edge cases: the keys that are valid, and each signature by such a key in every lane.  Some back
 * ends compute with doubles, whose rounding must not matter. */
static void published_cases(void **state)
{
    (void)state;
    static const int roundings[] = {FE_TONEAREST, FE_DOWNWARD, FE_UPWARD, FE_TOWARDZERO};
    struct vector_files files = vector_files_list("crypto", "ed25519-", ".json");
    size_t valid_keys = 0, accepted = 0;
    for (size_t f = 0; f < files.cnt; f++) {
        json_t *file = json_load_file(files.paths[f], 0, NULL);
        assert_non_null(file);
        const json_t *one;
        size_t number;
        json_array_foreach(json_object_get(file, "cases"), number, one)
        {
            static struct dsdn_ed25519_key key;
            struct dsdn_ed25519_key *keys[1] = {&key};
            uint8_t bytes[64], signature[512], message[8192], hash[64];
            if (bytes_of(one, "pk", bytes, sizeof bytes) != 32) continue;
            if (bytes_of(one, "sig", signature, sizeof signature) != 64) continue;
            size_t len = bytes_of(one, "msg", message, sizeof message);
            crypto_hash_sha512_state sha;
            crypto_hash_sha512_init(&sha);
            crypto_hash_sha512_update(&sha, signature, 32);
            crypto_hash_sha512_update(&sha, bytes, 32);
            crypto_hash_sha512_update(&sha, message, len);
            crypto_hash_sha512_final(&sha, hash);
            bool valid = crypto_core_ed25519_is_valid_point(bytes) == 1;
            bool want = crypto_sign_verify_detached(signature, message, len, bytes) == 0;
            valid_keys += valid;
            accepted += valid && want;
            bool same_key = number > 0 && memcmp(key.bytes, bytes, 32) == 0;
            for (unsigned b = 0; b < backend_cnt; b++) {
                bool got = valid, slow = backends[b] == &ed25519_baseline;
                memcpy(key.bytes, bytes, 32);
                if (!slow || !same_key) backends[b]->make_keys(keys, 1, &got);
                if (got != valid)
                    fail_msg("%s: key of %s case %zu", backends[b]->name, files.paths[f], number);
                if (!valid) continue;
                struct dsdn_ed25519_item item = {&key, signature, hash, true};
                for (size_t r = 0; r < sizeof roundings / sizeof *roundings; r++) {
                    fesetround(roundings[r]);
                    if (!slow)
                        check_everywhere(backends[b], &item, want, files.paths[f], number);
                    else if (r == number / 8 % 4)
                        check_once(backends[b], &item, want, number % 8);
                }
                fesetround(FE_TONEAREST);
            }
            static struct dsdn_ed25519_wide wide;
            if (valid) dsdn_ed25519_make_wide(key.bytes, key.wide = &wide);
            for (unsigned b = 0; valid && b < backend_cnt; b++) {
                bool got = want;
                if (backends[b] != &ed25519_baseline) backends[b]->verify(&(struct dsdn_ed25519_item){&key, signature, hash, true}, 1, &got);
                assert_int_equal(got, want);
            }
        }
        json_decref(file);
    }
    assert_true(valid_keys > 0 && accepted > 0);
    vector_files_free(&files);
}

static const uint8_t order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a, 0x63, 0x12, 0x58,       0xd6,
                                  0x9c, 0xf7, 0xa2, 0xde, 0xf9, 0xde, 0x14, [31] = 0x10};

/* Adds a small number to a little-endian one, modulo 2^(8 len). */
static void nudge(uint8_t *x, size_t len, int by)
{
    for (size_t i = 0; i < len && by; i++) {
        int sum = x[i] + by;
        x[i] = (uint8_t)sum;
        by = sum >> 8;
    }
}

/* Whole signatures of random messages never come near the limits of the arithmetic modulo L.  Here hash and S
 * are chosen, and R = S B - k A is made by libsodium. */
static void scalars_at_their_edges(void **state)
{
    (void)state;
    static struct dsdn_ed25519_key key;
    struct dsdn_ed25519_key *keys[1] = {&key};
    static struct dsdn_ed25519_wide wide;
    size_t accepted = 0, rounds = 3000 / test_stride();
    for (size_t round = 0; round < rounds; round++) {
        uint8_t hash[64] = {0}, s[32] = {0}, secret[64], k[32], sb[32], ka[32], signature[64];
        int by = (int)random_below(7) - 3;
        bool valid = true;
        if (round % 50 == 0) {
            make_pair(key.bytes, secret);
            backends[round / 50 % backend_cnt]->make_keys(keys, 1, &valid);
            assert_true(valid);
            if (round % 100 == 0) dsdn_ed25519_make_wide(key.bytes, key.wide = &wide);
        }
        uint32_t at = random_below(33);
        switch (random_below(6)) {
        case 0: nudge(hash, 64, by); break;                               /* near 0 and 2^512 */
        case 1: memcpy(hash + at, order, 32), nudge(hash, 64, by); break; /* near 2^n L */
        case 2: memset(hash, 0xff, 31 + at), nudge(hash, 64, by); break;  /* near 2^n */
        case 3: hash[31 + at] = (uint8_t)(1u << at % 8), nudge(hash, 64, by); break;
        case 4: memset(hash + at, 0xff, 32); break;
        default: random_bytes(hash, 64);
        }
        switch (random_below(5)) {
        case 0: s[0] = (uint8_t)random_below(4); break;
        case 1: memcpy(s, order, 32), nudge(s, 32, -1 - (int)random_below(4)); break;
        case 2: memset(s, 0xff, 31), s[31] = 0x0f; break;
        case 3: s[random_below(32)] = (uint8_t)(1u << random_below(4)); break;
        default: random_bytes(signature, 64), crypto_core_ed25519_scalar_reduce(s, signature);
        }
        /* A result that is the identity is written, and reported as a failure. */
        crypto_core_ed25519_scalar_reduce(k, hash);
        if (crypto_scalarmult_ed25519_base_noclamp(sb, s)) memcpy(sb, (uint8_t[32]){1}, 32);
        if (crypto_scalarmult_ed25519_noclamp(ka, k, key.bytes)) memcpy(ka, (uint8_t[32]){1}, 32);
        assert_int_equal(crypto_core_ed25519_sub(signature, sb, ka), 0);
        memcpy(signature + 32, s, 32);
        bool want = memcmp(signature, (uint8_t[32]){1}, 32) != 0;
        accepted += want;
        struct dsdn_ed25519_item item = {&key, signature, hash, true};
        for (unsigned b = 0; b < backend_cnt; b++) {
            bool got;
            if (sits_out(b, round, 61)) continue;
            backends[b]->verify(&item, 1, &got);
            if (got != want) fail_msg("%s: round %zu: %d, not %d", backends[b]->name, round, got, want);
            signature[round % 32] ^= 4;
            backends[b]->verify(&item, 1, &got);
            assert_false(got);
            signature[round % 32] ^= 4;
        }
    }
    assert_true(accepted > rounds * 2 / 3);
}

static BIGNUM *number_of(const uint64_t limbs[5])
{
    BIGNUM *n = BN_new();
    assert_non_null(n);
    for (int i = 4; i >= 0; i--) assert_true(BN_lshift(n, n, 51) && BN_add_word(n, limbs[i]));
    return n;
}

static void check_product(const char *name, const uint64_t got[4], const BIGNUM *a, const BIGNUM *b,
                          const BIGNUM *p, BN_CTX *context)
{
    BIGNUM *want = BN_new();
    uint8_t bytes[32];
    assert_true(want && BN_mod_mul(want, a, b, p, context) && BN_bn2lebinpad(want, bytes, 32) == 32);
    if (memcmp(got, bytes, 32) != 0) fail_msg("%s: a product is wrong", name);
    BN_free(want);
}

/* Products of numbers whose limbs are at their limits, where carries are longest. */
static void limbs_at_their_edges(void **state)
{
    (void)state;
    static const uint64_t edges[] = {0,
                                     1,
                                     ((uint64_t)1 << 51) - 1,
                                     ((uint64_t)1 << 51) - 19,
                                     (uint64_t)1 << 50,
                                     DSDN_ED25519_LIMB_MAX - 1,
                                     DSDN_ED25519_LIMB_MAX};
    BN_CTX *context = BN_CTX_new();
    BIGNUM *p = BN_new(), *left = BN_new(), *right = BN_new();
    assert_true(context && p && left && right && BN_set_bit(p, 255) && BN_sub_word(p, 19));
    for (int round = 0; round < 5000; round++) {
        uint64_t a[5], b[5], out[3][4];
        for (int i = 0; i < 10; i++) {
            uint64_t *limb = i < 5 ? &a[i] : &b[i - 5];
            uint32_t which = random_below(8);
            random_bytes(limb, sizeof *limb);
            *limb = which < 7 ? edges[which] : *limb & edges[2];
        }
        BIGNUM *x = number_of(a), *y = number_of(b), *xy = BN_new(), *xx = BN_new();
        assert_true(xy && xx && BN_mul(xy, x, y, context) && BN_sqr(xx, x, context));
        assert_true(BN_sub(left, xy, xx) && BN_lshift1(right, xx) && BN_sub(right, right, xy));
        assert_true(BN_nnmod(left, left, p, context) && BN_nnmod(right, right, p, context));
        for (unsigned i = 0; i < backend_cnt; i++) {
            backends[i]->products(a, b, out);
            check_product(backends[i]->name, out[0], x, y, p, context);
            check_product(backends[i]->name, out[1], x, x, p, context);
            check_product(backends[i]->name, out[2], left, right, p, context);
        }
        BN_free(x), BN_free(y), BN_free(xy), BN_free(xx);
    }
    BN_free(p), BN_free(left), BN_free(right);
    BN_CTX_free(context);
}

/* Good keys, the same with a point of small order added, and any bytes: libsodium's verdict, and one comb for
 * all. */
static void keys_and_combs(void **state)
{
    (void)state;
    enum { N = 11 };
    static struct dsdn_ed25519_key made[DSDN_ED25519_BACKENDS + 1][N];
    uint8_t order8[32], sum[32], secret[64];
    size_t valid_cnt = 0;
    assert_true(
        dsdn_hex_decode("c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa", 32, order8));
    for (int round = 0; round < 40; round++) {
        uint8_t bytes[N][32];
        for (uint32_t i = 0; i < N; i++) {
            make_pair(bytes[i], secret);
            for (uint32_t n = i % 4 == 1 ? random_below(8) : 0; n > 0; n--) {
                assert_int_equal(crypto_core_ed25519_add(sum, bytes[i], order8), 0);
                memcpy(bytes[i], sum, 32);
            }
            if (i % 4 == 2) random_bytes(bytes[i], 32);
        }
        for (unsigned b = 0; b < backend_cnt; b++) {
            struct dsdn_ed25519_key *keys[N];
            bool valid[N];
            if (sits_out(b, (size_t)round, 10)) continue;
            for (int i = 0; i < N; i++) {
                keys[i] = &made[b][i];
                memcpy(keys[i]->bytes, bytes[i], 32);
            }
            backends[b]->make_keys(keys, N, valid);
            for (int i = 0; i < N; i++) {
                assert_int_equal(valid[i], crypto_core_ed25519_is_valid_point(bytes[i]) == 1);
                valid_cnt += valid[i];
                if (valid[i]) assert_memory_equal(&made[b][i], &made[0][i], sizeof made[0][i]);
            }
        }
    }
    assert_true(valid_cnt > 0);
}

/* One way to spoil a signature, or none. */
static void damage(uint8_t signature[64], uint8_t digest[32])
{
    uint32_t bit = random_below(256);
    unsigned carry = 0;
    switch (random_below(6)) {
    case 0: signature[bit / 8] ^= (uint8_t)(1u << bit % 8); break;
    case 1: signature[32 + bit / 8] ^= (uint8_t)(1u << bit % 8); break;
    case 2: digest[bit / 8] ^= (uint8_t)(1u << bit % 8); break;
    case 3: /* S + L: the same point */
        for (int i = 0; i < 32; i++) {
            carry += (unsigned)signature[32 + i] + order[i];
            signature[32 + i] = (uint8_t)carry;
            carry >>= 8;
        }
        break;
    default: break;
    }
}

/* Signatures by many keys, a part of them damaged, on all back ends: the verdict of libsodium.
 * DSDN_SIGNATURES says how many; a million take two minutes. */
static void random_signatures(void **state)
{
    (void)state;
    enum { KEYS = 200, WIDE = 20 }; /* so many have wide combs; every other round has mostly those */
    static struct dsdn_ed25519_wide wide[WIDE];
    static struct dsdn_ed25519_key keys[KEYS];
    static uint8_t secrets[KEYS][64], signatures[DSDN_ED25519_BATCH][64], digests[DSDN_ED25519_BATCH][32];
    struct dsdn_ed25519_key *all[KEYS];
    bool valid[KEYS];
    const char *text = getenv("DSDN_SIGNATURES");
    size_t total = text ? strtoul(text, NULL, 10) : 20000 / test_stride(), done = 0, accepted = 0;
    for (int i = 0; i < KEYS; i++) {
        all[i] = &keys[i];
        make_pair(keys[i].bytes, secrets[i]);
    }
    backends[backend_cnt - 2]->make_keys(all, KEYS, valid);
    for (int i = 0; i < WIDE; i++) dsdn_ed25519_make_wide(keys[i].bytes, keys[i].wide = &wide[i]);
    for (size_t round = 0; done < total; round++) {
        struct dsdn_ed25519_item items[DSDN_ED25519_BATCH];
        bool want[DSDN_ED25519_BATCH], got[DSDN_ED25519_BATCH];
        size_t n = 1 + random_below(DSDN_ED25519_BATCH);
        random_bytes(digests, sizeof digests);
        for (size_t i = 0; i < n; i++) {
            uint32_t key = random_below(round % 2 ? WIDE : KEYS);
            crypto_sign_detached(signatures[i], NULL, digests[i], 32, secrets[key]);
            damage(signatures[i], digests[i]);
            if (random_below(50) == 0) key = random_below(KEYS);
            items[i] = (struct dsdn_ed25519_item){&keys[key], signatures[i], digests[i], false};
            want[i] = crypto_sign_verify_detached(signatures[i], digests[i], 32, keys[key].bytes) == 0;
            accepted += want[i];
        }
        for (unsigned b = 0; b < backend_cnt; b++) {
            if (sits_out(b, round, 25)) continue;
            backends[b]->verify(items, n, got);
            for (size_t i = 0; i < n; i++)
                if (got[i] != want[i])
                    fail_msg("%s: signature %zu of %zu: %d", backends[b]->name, i, n, got[i]);
        }
        done += n;
    }
    assert_true(accepted > total / 10 && accepted < done);
    print_message("%zu signatures on each of %u back ends, %zu good\n", done, backend_cnt - 1, accepted);
}

/* The back ends are those of the features that DSDN_CPU leaves, and the last one is in use. */
static void follows_the_processor(void **state)
{
    (void)state;
    assert_int_equal(dsdn_sign_force("avx2"), dsdn_cpu_has(DSDN_CPU_AVX2));
    assert_int_equal(dsdn_sign_force("avx512f"), dsdn_cpu_has(DSDN_CPU_AVX512));
    assert_int_equal(dsdn_sign_force("avx512"), dsdn_cpu_has(DSDN_CPU_IFMA));
    assert_int_equal(dsdn_sign_force("neon"), dsdn_cpu_has(DSDN_CPU_NEON));
    assert_true(dsdn_sign_force(NULL));
    assert_string_equal(dsdn_sign_backend_name(), backends[backend_cnt - 2]->name);
}

/* The self-test's comparison finds a wrong verdict in any place, also behind the first group of lanes. */
static void self_test_notices(void **state)
{
    (void)state;
    enum { N = 11 };
    struct dsdn_signature items[N];
    bool want[N];
    size_t which;
    for (size_t i = 0; i < N; i++) {
        items[i] = (struct dsdn_signature){good.key.bytes, good.signature, good.digest, 32};
        want[i] = true;
    }
    assert_null(dsdn_ed25519_disagrees(items, want, N, &which));
    for (size_t i = 0; i < N; i++) {
        want[i] = false;
        assert_string_equal(dsdn_ed25519_disagrees(items, want, N, &which), dsdn_sign_backend_name());
        assert_int_equal(which, i);
        want[i] = true;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(published_cases),      cmocka_unit_test(scalars_at_their_edges),
        cmocka_unit_test(limbs_at_their_edges), cmocka_unit_test(keys_and_combs),
        cmocka_unit_test(random_signatures),    cmocka_unit_test(follows_the_processor),
        cmocka_unit_test(self_test_notices),
    };
    if (sodium_init() < 0) return 1;
    dsdn_ed25519_make_base();
    backend_cnt = dsdn_ed25519_backends(backends);
    backends[backend_cnt++] = &ed25519_baseline;
    make_good();
    return cmocka_run_group_tests(tests, NULL, NULL);
}

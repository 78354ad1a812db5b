/* group_keys.h: groups that made their key in a real ceremony (log/dkg.h), and hex of test vectors. */
#ifndef DSDN_TESTS_GROUP_KEYS_H
#define DSDN_TESTS_GROUP_KEYS_H

#include "tests/support/vectors.h"

#include <jansson.h>
#include <sodium.h>

#include "log/dkg.h"

/* A fixed sequence of bytes: a failure comes again. */
static inline void random_bytes(void *out, size_t len)
{
    static uint64_t call;
    uint8_t seed[32] = "dsdn test group";
    dsdn_store64(seed + 24, ++call);
    randombytes_buf_deterministic(out, len, seed);
}

static inline uint32_t random_below(uint32_t n)
{
    uint64_t x;
    random_bytes(&x, sizeof x);
    return (uint32_t)(x % n);
}

static inline void random_scalar(uint8_t out[32])
{
    uint8_t wide[64];
    random_bytes(wide, sizeof wide);
    crypto_core_ed25519_scalar_reduce(out, wide);
}

enum { GROUP_MAX = 50 };

struct group {
    uint16_t ids[GROUP_MAX], threshold;
    size_t cnt;
    uint8_t session[32], key[32], public_shares[GROUP_MAX][32];
    struct dsdn_sign_key members[GROUP_MAX];
    struct dsdn_dkg_secret_dealer dealers[GROUP_MAX];
    struct dsdn_dkg_package packages[GROUP_MAX];
    struct dsdn_frost_secret_share shares[GROUP_MAX];
};

/* Members with identifiers here and there, and round 1. */
static inline void group_begin(struct group *g, uint16_t threshold, size_t cnt)
{
    uint8_t random[32];
    g->threshold = threshold;
    g->cnt = cnt;
    random_bytes(g->session, 32);
    for (size_t i = 0; i < cnt; i++) {
        g->ids[i] = (uint16_t)(1u + (i ? g->ids[i - 1] : 0u) + random_below(i % 2 ? 1000 : 2));
        random_bytes(random, 32);
        dsdn_sign_key_from_seed(&g->members[i], random);
        random_bytes(random, 32);
        assert_true(dsdn_dkg_begin(&g->dealers[i], g->session, g->ids[i], threshold, random));
        g->packages[i] = dsdn_dkg_published(&g->dealers[i]);
    }
}

/* A whole ceremony. */
static inline void group_make(struct group *g, uint16_t threshold, size_t cnt)
{
    group_begin(g, threshold, cnt);
    for (size_t i = 0; i < cnt; i++) assert_true(dsdn_dkg_package_valid(&g->packages[i]));
    assert_true(dsdn_dkg_group(g->packages, cnt, g->ids, cnt, g->key, g->public_shares[0]));
    for (size_t i = 0; i < cnt; i++) {
        uint8_t sealed[32], opened[GROUP_MAX][32];
        size_t n = 0;
        for (size_t from = 0; from < cnt; from++) {
            if (from == i) continue;
            assert_true(dsdn_dkg_seal(&g->dealers[from], g->ids[i], g->members[i].public_key, sealed));
            assert_true(dsdn_dkg_open(&g->packages[from], g->ids[i], &g->members[i], sealed, opened[n++]));
        }
        assert_true(
            dsdn_dkg_finish(&g->dealers[i], opened[0], n, g->key, g->public_shares[i], &g->shares[i]));
    }
}

/* Reads len bytes; text may be longer when it is said to be. */
static inline void hex_of(const json_t *text, uint8_t *out, size_t len)
{
    const char *digits = json_string_value(text);
    assert_non_null(digits);
    assert_int_equal(strlen(digits), 2 * len);
    assert_true(dsdn_hex_decode(digits, len, out));
}

static inline size_t hex_len(const json_t *text)
{
    assert_true(json_is_string(text));
    return json_string_length(text) / 2;
}

/* Runs `check` on every case of the vector files that begin with prefix; it returns false for cases of
 * another test. Fails when there is none. */
static inline void each_vector(const char *prefix, bool (*check)(const json_t *one))
{
    struct vector_files files = vector_files_list("crypto", prefix, ".json");
    size_t done = 0, number;
    for (size_t f = 0; f < files.cnt; f++) {
        json_t *file = json_load_file(files.paths[f], 0, NULL);
        const json_t *one;
        assert_non_null(file);
        json_array_foreach(json_object_get(file, "cases"), number, one) done += check(one);
        json_decref(file);
    }
    assert_true(done > 0);
    vector_files_free(&files);
    print_message("%zu cases\n", done);
}

/* Encodings that are no good point, by what is wrong. */
static const struct {
    const char *what, *hex;
} bad_points[] = {
    {"the identity", "0100000000000000000000000000000000000000000000000000000000000000"},
    {"the identity with a sign", "0100000000000000000000000000000000000000000000000000000000000080"},
    {"order 2", "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"},
    {"order 4", "0000000000000000000000000000000000000000000000000000000000000000"},
    {"order 8", "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a"},
    {"base point plus order 2", "9599999999999999999999999999999999999999999999999999999999999999"},
    {"the identity, not reduced", "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"},
    {"order 4, not reduced", "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"},
    {"not on the curve", "0200000000000000000000000000000000000000000000000000000000000000"},
};
enum { BAD_POINTS = sizeof bad_points / sizeof *bad_points };

static inline void bad_point(size_t i, uint8_t out[32])
{
    assert_true(dsdn_hex_decode(bad_points[i].hex, 32, out));
}

#endif

/* ECVRF: published vectors, every changed byte, and the stricter rule for points. */
#include "tests/support/group_keys.h"

#include "log/vrf.h"
#include "log/schnorr/scalar.h"

static bool as_published(const json_t *one)
{
    enum dsdn_vrf_suite suite = (enum dsdn_vrf_suite)json_integer_value(json_object_get(one, "suite"));
    const json_t *valid = json_object_get(one, "valid"), *input = json_object_get(one, "alpha");
    uint8_t text[4096], key[32], proof[DSDN_VRF_PROOF_LEN], hash[64] = {0}, want[64], own[DSDN_VRF_PROOF_LEN];
    size_t len = hex_len(input);
    assert_true(len <= sizeof text);
    hex_of(input, text, len);
    hex_of(json_object_get(one, "pk"), key, 32);
    hex_of(json_object_get(one, "pi"), proof, sizeof proof);
    bool good = dsdn_vrf_verify(suite, key, text, len, proof, hash);
    assert_int_equal(good, !valid || json_is_true(valid));
    if (!good) {
        assert_true(sodium_is_zero(hash, 64));
        return true;
    }
    struct dsdn_sign_key secret;
    hex_of(json_object_get(one, "sk"), want, 32);
    dsdn_sign_key_from_seed(&secret, want);
    assert_memory_equal(secret.public_key, key, 32);
    hex_of(json_object_get(one, "beta"), want, 64);
    assert_memory_equal(hash, want, 64);
    assert_true(dsdn_vrf_prove(suite, &secret, text, len, own));
    assert_memory_equal(own, proof, sizeof proof);
    assert_true(dsdn_vrf_hash(suite, proof, hash));
    assert_memory_equal(hash, want, 64);
    return true;
}

static void published_cases(void **state)
{
    (void)state;
    each_vector("ecvrf-", as_published);
}

static const enum dsdn_vrf_suite suites[2] = {DSDN_VRF_TAI, DSDN_VRF_ELL2};

static void any_input(void **state)
{
    (void)state;
    for (size_t round = 0; round < 200; round++) {
        struct dsdn_sign_key key, other;
        uint8_t input[200], seed[32], proof[DSDN_VRF_PROOF_LEN], hash[64];
        random_bytes(seed, 32);
        dsdn_sign_key_from_seed(&key, seed);
        random_bytes(seed, 32);
        dsdn_sign_key_from_seed(&other, seed);
        random_bytes(input, sizeof input);
        enum dsdn_vrf_suite suite = suites[round % 2];
        assert_true(dsdn_vrf_prove(suite, &key, input, round, proof));
        assert_true(dsdn_vrf_verify(suite, key.public_key, input, round, proof, hash));
        assert_false(dsdn_vrf_verify(suite, other.public_key, input, round, proof, hash));
        assert_false(dsdn_vrf_verify(suite, key.public_key, input, round + 1, proof, hash));
        assert_false(dsdn_vrf_verify(suites[(round + 1) % 2], key.public_key, input, round, proof, hash));
    }
}

static void every_bit_of_a_proof(void **state)
{
    (void)state;
    const uint8_t seed[32] = {5};
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, seed);
    for (int s = 0; s < 2; s++) {
        uint8_t proof[DSDN_VRF_PROOF_LEN];
        assert_true(dsdn_vrf_prove(suites[s], &key, "x", 1, proof));
        for (unsigned bit = 0; bit < 8 * DSDN_VRF_PROOF_LEN; bit++) {
            proof[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_false(dsdn_vrf_verify(suites[s], key.public_key, "x", 1, proof, NULL));
            proof[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        assert_true(dsdn_vrf_verify(suites[s], key.public_key, "x", 1, proof, NULL));
    }
}

/* Keys and Gammas that the RFC's own rule takes, or that libsodium adds without a word. */
static void points_that_are_none(void **state)
{
    (void)state;
    const uint8_t seed[32] = {6};
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, seed);
    for (size_t i = 0; i < BAD_POINTS; i++) {
        uint8_t proof[DSDN_VRF_PROOF_LEN], point[32], moved[32];
        assert_true(dsdn_vrf_prove(suites[i % 2], &key, "y", 1, proof));
        bad_point(i, point);
        assert_false(dsdn_vrf_verify(suites[i % 2], point, "y", 1, proof, NULL));
        if (i < 5 && crypto_core_ed25519_add(moved, proof, point) == 0 && !dsdn_equal32(moved, proof)) {
            memcpy(proof, moved, 32); /* the same hash, another proof */
            assert_false(dsdn_vrf_verify(suites[i % 2], key.public_key, "y", 1, proof, NULL));
        }
        memcpy(proof, point, 32);
        assert_false(dsdn_vrf_verify(suites[i % 2], key.public_key, "y", 1, proof, NULL));
    }
}

/* A suite that does not exist proves nothing. */
static void other_suites(void **state)
{
    (void)state;
    const uint8_t seed[32] = {7};
    uint8_t proof[DSDN_VRF_PROOF_LEN] = {0};
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, seed);
    assert_false(dsdn_vrf_prove((enum dsdn_vrf_suite)1, &key, "z", 1, proof));
    assert_true(dsdn_vrf_prove(DSDN_VRF_TAI, &key, "z", 1, proof));
    assert_false(dsdn_vrf_verify((enum dsdn_vrf_suite)1, key.public_key, "z", 1, proof, NULL));
}

/* About every other challenge cancels the point of order 2, so only the check of the key can refuse these. */
static void test_a_mixed_order_key_under_a_good_proof(void **state)
{
    struct dsdn_sign_key key;
    uint8_t order_two[32], proof[DSDN_VRF_PROOF_LEN];
    (void)state;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){8});
    bad_point(2, order_two);
    assert_int_equal(crypto_core_ed25519_add(key.public_key, key.public_key, order_two), 0);
    for (uint8_t input = 0; input < 16; input++) {
        assert_true(dsdn_vrf_prove(DSDN_VRF_TAI, &key, &input, 1, proof));
        assert_false(dsdn_vrf_verify(DSDN_VRF_TAI, key.public_key, &input, 1, proof, NULL));
    }
}

/* Proves `input` again by RFC 9381, 5.1, with `added` in Gamma.  H is Gamma divided by the secret scalar. */
static void prove_with(const struct dsdn_sign_key *key, uint8_t input, const uint8_t added[32],
                       uint8_t *proof)
{
    uint8_t own[64], inverse[32], nonce[32], challenge[64], text[2 + 5 * 32 + 1] = {DSDN_VRF_TAI, 2};
    uint8_t *h = text + 34, *gamma = text + 66, *u = text + 98, *v = text + 130;
    assert_true(dsdn_vrf_prove(DSDN_VRF_TAI, key, &input, 1, proof));
    scalar_of_key(key, own);
    random_scalar(nonce);
    memcpy(text + 2, key->public_key, 32);
    assert_int_equal(crypto_core_ed25519_scalar_invert(inverse, own), 0);
    assert_int_equal(crypto_scalarmult_ed25519_noclamp(h, inverse, proof), 0);
    assert_int_equal(crypto_core_ed25519_add(gamma, proof, added), 0);
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(u, nonce), 0);
    assert_int_equal(crypto_scalarmult_ed25519_noclamp(v, nonce, h), 0);
    crypto_hash_sha512(challenge, text, sizeof text);
    memset(challenge + 16, 0, 16);
    memcpy(proof, gamma, 32);
    memcpy(proof + 32, challenge, 16);
    crypto_core_ed25519_scalar_mul(proof + 48, challenge, own);
    crypto_core_ed25519_scalar_add(proof + 48, proof + 48, nonce);
}

static void test_a_mixed_order_gamma_under_a_good_proof(void **state)
{
    struct dsdn_sign_key key;
    uint8_t added[32], proof[DSDN_VRF_PROOF_LEN];
    (void)state;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){8});
    for (uint8_t input = 0; input < 16; input++) {
        bad_point(input ? 2 : 0, added); /* of order 2, or the identity */
        prove_with(&key, input, added, proof);
        assert_int_equal(dsdn_vrf_verify(DSDN_VRF_TAI, key.public_key, &input, 1, proof, NULL), !input);
    }
}

static void a_proof_without_a_point_has_no_hash(void **unused)
{
    uint8_t proof[DSDN_VRF_PROOF_LEN] = {2}, hash[DSDN_VRF_HASH_LEN];
    (void)unused;
    assert_false(dsdn_vrf_hash(DSDN_VRF_TAI, proof, hash));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(published_cases),
        cmocka_unit_test(any_input),
        cmocka_unit_test(every_bit_of_a_proof),
        cmocka_unit_test(points_that_are_none),
        cmocka_unit_test(other_suites),
        cmocka_unit_test(test_a_mixed_order_key_under_a_good_proof),
        cmocka_unit_test(test_a_mixed_order_gamma_under_a_good_proof),
        cmocka_unit_test(a_proof_without_a_point_has_no_hash),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

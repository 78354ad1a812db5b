/* BLAKE3, BIP-340 and RandomX against their published vectors. */
#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/pow.h"
#include "products/phantom/crypto/schnorr.h"
#include "tests/phantom/wallet_vectors.h"
#include "tests/support/skip.h"

#include <pthread.h>
#include <stdlib.h>

static uint8_t pattern[300001];

static int fill_pattern(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % 251);
    return 0;
}

static void check_blake3(json_t *context, json_t *c)
{
    (void)context;
    static const size_t pieces[] = {1, 63, 64, 65, 1024, sizeof pattern};
    size_t len = (size_t)json_integer_value(GET(c, "input_len"));
    uint8_t expected[131], hash[32];
    unhex(GET(c, "hash"), expected);
    for (size_t k = 0; k < sizeof pieces / sizeof *pieces; k++) {
        struct phantom_blake3 h;
        phantom_blake3_init(&h);
        for (size_t at = 0; at < len; at += pieces[k]) phantom_blake3_update(&h, pattern + at, len - at < pieces[k] ? len - at : pieces[k]);
        phantom_blake3_final(&h, hash);
        assert_memory_equal(hash, expected, 32);
    }
}

static void test_blake3_vectors_in_any_pieces(void **state)
{
    (void)state;
    each_case("blake3", 24, check_blake3);
}

static void test_blake3_agrees_with_b3sum(void **state)
{
    (void)state;
    static const size_t lengths[] = {55, 191, 3000, 7169, 65535, 262144, 300001};
    if (system("command -v b3sum >/dev/null") != 0) skip_without("b3sum");
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        uint8_t hash[32];
        char hex[65], command[128];
        phantom_blake3(pattern, lengths[i], hash);
        dsdn_hex_encode(hash, 32, hex);
        snprintf(command, sizeof command, "test \"$(b3sum --no-names)\" = %s", hex);
        FILE *oracle = popen(command, "w");
        assert_non_null(oracle);
        assert_int_equal(fwrite(pattern, 1, lengths[i], oracle), lengths[i]);
        assert_int_equal(pclose(oracle), 0);
    }
}

static void check_bip340(json_t *context, json_t *c)
{
    (void)context;
    uint8_t secret[32], key[32], aux[32], message[128], signature[64], made[64];
    struct dsdn_view text = unhex(GET(c, "message"), message);
    unhex(GET(c, "public_key"), key);
    unhex(GET(c, "signature"), signature);
    assert_int_equal(phantom_schnorr_verify_bytes(key, text, signature), !strcmp(json_string_value(GET(c, "verification_result")), "TRUE"));
    if (!unhex(GET(c, "secret_key"), secret).len) return;
    unhex(GET(c, "aux_rand"), aux);
    assert_true(phantom_schnorr_public(secret, made));
    assert_memory_equal(made, key, 32);
    assert_true(phantom_schnorr_sign_bytes(secret, text, aux, made));
    assert_memory_equal(made, signature, 64);
}

static void test_bip340_vectors(void **state)
{
    (void)state;
    each_case("bip340", 13, check_bip340);
}

static void test_zero_is_no_secret_key(void **state)
{
    (void)state;
    uint8_t zero[32] = {0}, out[64];
    assert_false(phantom_schnorr_public(zero, out));
    assert_false(phantom_schnorr_sign(zero, zero, NULL, out));
}

static struct job {
    pthread_t thread;
    uint8_t key[32], input[128], expected[32], hash[32];
    struct dsdn_view key_view, input_view;
    int rc;
} jobs[5];
static size_t job_cnt;

static void *run_job(void *self)
{
    struct job *job = self;
    job->rc = phantom_pow_hash(PHANTOM_POW_RANDOMX, job->key_view, job->input_view, job->hash, NULL);
    return NULL;
}

static void start_job(json_t *context, json_t *c)
{
    (void)context;
    struct job *job = &jobs[job_cnt++];
    job->key_view = unhex(GET(c, "key"), job->key);
    job->input_view = unhex(GET(c, "input"), job->input);
    unhex(GET(c, "hash"), job->expected);
    assert_int_equal(pthread_create(&job->thread, NULL, run_job, job), 0);
}

static void test_randomx_vectors_on_five_threads(void **state)
{
    (void)state;
    each_case("randomx", 5, start_job);
    for (struct job *job = jobs; job < jobs + job_cnt; job++) {
        assert_int_equal(pthread_join(job->thread, NULL), 0);
        assert_int_equal(job->rc, 0);
        assert_memory_equal(job->hash, job->expected, 32);
    }
    /* A restriction also covers keys that are already prepared. */
    phantom_pow_restrict(pattern, 2);
    run_job(&jobs[0]);
    assert_int_equal(jobs[0].rc, DSDN_E_AGAIN);
    phantom_pow_reset();
}

static void test_difficulty_bound_is_exact(void **state)
{
    (void)state;
    uint8_t hash[32] = {0};
    dsdn_store64(hash, UINT64_MAX);
    assert_true(phantom_pow_meets(hash, 1));
    dsdn_store64(hash, (UINT64_C(1) << 62) - 1);
    assert_true(phantom_pow_meets(hash, 4));
    dsdn_store64(hash, UINT64_C(1) << 62);
    assert_false(phantom_pow_meets(hash, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blake3_vectors_in_any_pieces), cmocka_unit_test(test_blake3_agrees_with_b3sum),
        cmocka_unit_test(test_bip340_vectors),               cmocka_unit_test(test_randomx_vectors_on_five_threads),
        cmocka_unit_test(test_difficulty_bound_is_exact),
        cmocka_unit_test(test_zero_is_no_secret_key),
    };
    return cmocka_run_group_tests(tests, fill_pattern, NULL);
}

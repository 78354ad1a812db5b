/* Proofs of heights that a reader makes, and their audit without a network. */
#include "tests/support/reader_util.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/proof.h"
#include "tests/support/archive_fixture.h"
#include "tests/support/proof_chain.h"
#include "tests/support/proof_audit.h"

static struct dsdn_celestia_audit *audit_new(uint64_t pin_height, const uint8_t *pin_hash)
{
    struct dsdn_audit_options o = {.chain_id = "devnet-1", .pin_height = pin_height};
    struct dsdn_celestia_audit *a;
    if (pin_height) memcpy(o.pin_hash, pin_hash, 32);
    assert_int_equal(dsdn_celestia_audit_new(&o, &a, NULL), 0);
    return a;
}

/* Scans all proofs; the code of the first that fails. */
static int scan(struct dsdn_celestia_audit *a, const struct seen *s, struct dsdn_error *error)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < s->proof_cnt; i++) rc = audit_scan(a, s->proofs[i], error);
    return rc;
}

static void test_proofs(void **state)
{
    struct devnet d;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct seen s = {.blobs = 0}, audited = {.blobs = 0};
    uint8_t pin[32], middle[32], other[32] = {7};
    size_t empty_len = 0, steps = 0;
    (void)state;
    start_chain(&d, 4);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.proofs = true;
    o.to = HEIGHTS;
    o.pin_height = 1;
    header_hash(&d, 1, pin);
    header_hash(&d, 31, middle);
    memcpy(o.pin_hash, pin, 32);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, HEIGHTS, &s);
    dsdn_reader_free(r);
    devnet_stop(&d); /* from here on without a network */
    assert_int_equal(s.proof_cnt, HEIGHTS);
    for (uint32_t i = 0; i < s.proof_cnt; i++) {
        assert_int_equal(dsdn_celestia_proof_height(s.proofs[i]), i + 1);
        if (!empty_len || s.proofs[i].len < empty_len) empty_len = s.proofs[i].len;
        steps += dsdn_load16(s.proofs[i].bytes + 2);
    }
    print_message("an empty height takes %zu bytes; %zu steps for %u heights\n", empty_len, steps,
                  s.proof_cnt);
    assert_true(empty_len < 700 && steps >= 4);
    const struct {
        uint64_t height;
        const uint8_t *hash;
    } pins[] = {{1, pin}, {31, middle}, {0, NULL}};
    for (size_t i = 0; i < 3; i++) {
        struct dsdn_celestia_audit *a = audit_new(pins[i].height, pins[i].hash);
        struct dsdn_audit_result result;
        if (scan(a, &s, &error)) fail_msg("%s", error.message);
        dsdn_celestia_audit_result(a, &result);
        assert_int_equal(result.first, 1);
        assert_int_equal(result.end, HEIGHTS + 1);
        assert_int_equal(result.trusted_end, HEIGHTS + 1);
        assert_int_equal(result.pinned, pins[i].height != 0);
        assert_int_equal(result.anchor_height, pins[i].height ? pins[i].height : 1);
        memset(&audited, 0, sizeof audited);
        for (uint32_t n = 0; n < s.proof_cnt; n++) {
            struct dsdn_height_blobs blobs;
            if (audit_height(a, s.proofs[n], ns, &blobs, &error)) fail_msg("%s", error.message);
            blobs.height.proof.len = 0;
            add(&audited, &blobs.height);
            dsdn_height_blobs_free(&blobs);
        }
        assert_memory_equal(audited.digest, s.digest, 32);
        dsdn_celestia_audit_free(a);
    }
    /* another pin; a gap; the wrong order; a header of a stranger */
    struct dsdn_celestia_audit *a = audit_new(31, other);
    assert_int_equal(scan(a, &s, &error), DSDN_E_CHAIN);
    dsdn_celestia_audit_free(a);
    a = audit_new(1, pin);
    assert_int_equal(audit_scan(a, s.proofs[0], &error), 0);
    assert_int_equal(audit_scan(a, s.proofs[2], &error), DSDN_E_CHAIN);
    struct dsdn_height_blobs blobs;
    struct dsdn_audit_result result;
    dsdn_celestia_audit_result(a, &result);
    assert_int_equal(result.trusted_end, 2); /* itself; what is above was not scanned up to a signed one */
    assert_int_equal(audit_height(a, s.proofs[1], ns, &blobs, &error), DSDN_E_UNVERIFIED);
    dsdn_celestia_audit_free(a);
    /* heights above the pin of which no step below is known: a pin alone roots nothing above it */
    a = audit_new(HEIGHTS - 1, other);
    dsdn_celestia_audit_result(a, &result);
    assert_int_equal(result.trusted_end, 0);
    dsdn_celestia_audit_free(a);
    /* every byte counts, in headers, row sets and shares alike */
    a = audit_new(1, pin);
    assert_int_equal(scan(a, &s, &error), 0);
    unsigned refused = 0, tried = 0;
    for (uint32_t n = 3; n < 12; n++) {
        uint8_t *bytes = (void *)(uintptr_t)s.proofs[n].bytes;
        size_t len = s.proofs[n].len, steps_at = 16 + dsdn_load16(bytes + 14) + dsdn_load32(bytes + 8);
        size_t steps_end = steps_at + dsdn_load32(bytes + 4);
        for (size_t at = 0; at < len; at += 1 + at / 700 * 37) {
            if (at == 2 || at == 3 || (at >= steps_at && at < steps_end)) continue; /* of the scan */
            bytes[at] ^= 1;
            tried++;
            int rc = audit_height(a, s.proofs[n], ns, &blobs, &error);
            if (rc) refused++;
            dsdn_height_blobs_free(&blobs);
            bytes[at] ^= 1;
        }
    }
    assert_true(tried > 2000);
    assert_int_equal(refused, tried);
    dsdn_celestia_audit_free(a);
    seen_free(&s);
}

/* Steps that are signed by a stranger's validators on top of a true pinned header root nothing. */
static void test_proofs_of_a_fork(void **state)
{
    struct devnet d;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct seen s = {.blobs = 0};
    uint8_t pin[32];
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    header_hash(&d, 20, pin);
    /* a record whose anchor is a head of the forger's chain, which contains the true header 20 */
    assert_true(devnet_fault(&d, "{\"kind\":\"fork\",\"text\":\"forger\",\"from\":21,\"to\":100000}") > 0);
    struct dsdn_reader_options o = options_for(&node, 15);
    o.proofs = true;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 15, &s);
    uint64_t last = dsdn_reader_anchor(r).height; /* so that the forger's step is read too */
    read_to(r, last, &s);
    dsdn_reader_free(r);
    struct dsdn_celestia_audit *a = audit_new(20, pin);
    struct dsdn_audit_result result;
    struct dsdn_height_blobs blobs;
    if (scan(a, &s, &error)) fail_msg("%s", error.message);
    dsdn_celestia_audit_result(a, &result);
    assert_true(result.pinned);
    assert_int_equal(result.end, last + 1);
    assert_int_equal(result.trusted_end, 21);
    assert_int_equal(audit_height(a, s.proofs[5], ns, &blobs, &error), 0);
    dsdn_height_blobs_free(&blobs);
    assert_int_equal(audit_height(a, s.proofs[6], ns, &blobs, &error), DSDN_E_UNVERIFIED);
    dsdn_celestia_audit_free(a);
    seen_free(&s);
    devnet_stop(&d);
}

/* The size is that of a proof from dsdn-devnet: 4,094 blobs of 64 shares in a square of width 512. */
static void test_an_archive_takes_a_full_square(void **state)
{
    struct script script;
    struct memory file;
    struct dsdn_archive_writer *w;
    struct dsdn_da_height height = {.height = 5, .proof = {.len = 134248534}};
    uint8_t *proof = calloc(1, DSDN_HEIGHT_PROOF_MAX + 1);
    const uint8_t genesis[32] = {0};
    (void)state;
    assert_non_null(proof);
    height.proof.bytes = proof;
    script_init(&script, 0);
    memory_init(&file, 1 << 20);
    struct dsdn_archive_options options = script_options(&script);
    assert_int_equal(dsdn_archive_create(&file.io, MEMORY_PATH, &options, &w, NULL), 0);
    assert_int_equal(dsdn_height_keep(w, genesis, &height, NULL, NULL), 0);
    height.proof.len = DSDN_HEIGHT_PROOF_MAX + 1;
    assert_int_equal(dsdn_height_keep(w, genesis, &height, NULL, NULL), DSDN_E_TOO_LARGE);
    dsdn_archive_writer_close(w);
    memory_free(&file);
    script_free(&script);
    free(proof);
}

static void scan_with_step(struct dsdn_celestia_audit *a, struct proof_chain *c, uint64_t height,
                           struct dsdn_view step)
{
    static struct dsdn_devnet_described described;
    struct dsdn_buffer proof = {.bytes = NULL};
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_devnet_chain_describe(c->chain, height, &described, NULL), 0);
    assert_int_equal(dsdn_celestia_proof_make(c->ns, step, 1, &described.block, NULL, 0, &proof, NULL), 0);
    if (audit_scan(a, (struct dsdn_view){proof.bytes, proof.len}, &error))
        fail_msg("%s", error.message);
    dsdn_buffer_free(&proof);
}

/* One validator can sign a chain alone, and skip from there to any true header that has its vote. */
static void test_a_step_to_the_pin_proves_nothing_below(void **state)
{
    struct dsdn_devnet_config config = proof_chain_config();
    struct proof_chain *real = proof_chain_new(NULL, &config, 5);
    struct dsdn_audit_result result;
    (void)state;
    config.validator_cnt = 1;
    struct proof_chain *forged = proof_chain_new(NULL, &config, 5);
    proof_chain_grow(real, 5, 0, 0);
    proof_chain_grow(forged, 2, 0, 0);
    struct dsdn_celestia_audit *a = audit_new(5, proof_chain_at(real, 5)->hash);
    scan_with_step(a, forged, 1, proof_chain_at(forged, 1)->step);
    scan_with_step(a, forged, 2, proof_chain_at(real, 5)->step);
    dsdn_celestia_audit_result(a, &result);
    assert_int_equal(result.trusted_end, 0);
    dsdn_celestia_audit_free(a);

    a = audit_new(3, proof_chain_at(real, 3)->hash);
    for (uint64_t height = 1; height <= 5; height++)
        scan_with_step(a, real, height, proof_chain_at(real, height | 1)->step);
    dsdn_celestia_audit_result(a, &result);
    assert_int_equal(result.trusted_end, 6);
    dsdn_celestia_audit_free(a);
    proof_chain_free(real);
    proof_chain_free(forged);
}

static uint64_t seconds_at(struct proof_chain *c, uint64_t height)
{
    static struct dsdn_devnet_described described;
    assert_int_equal(dsdn_devnet_chain_describe(c->chain, height, &described, NULL), 0);
    return (uint64_t)described.block.header.time.seconds;
}

/* Only the step at height 1 is compared with the chain of headers before the pin, so the later ones rest on its signers. */
static void test_a_step_that_expired_before_the_pin_roots_nothing(void **state)
{
    enum { PIN = 8 };
    struct dsdn_devnet_config config = proof_chain_config();
    struct proof_chain *c = proof_chain_new(NULL, &config, PIN + 1);
    (void)state;
    proof_chain_grow(c, PIN + 1, 0, 0);
    for (uint64_t late = 0; late <= 1; late++) {
        struct dsdn_audit_options o = {.pin_height = PIN, .period = seconds_at(c, PIN) - seconds_at(c, 1) - late};
        struct dsdn_celestia_audit *a;
        struct dsdn_audit_result result;
        memcpy(o.pin_hash, proof_chain_at(c, PIN)->hash, 32);
        assert_int_equal(dsdn_celestia_audit_new(&o, &a, NULL), 0);
        for (uint64_t height = 1; height <= PIN + 1; height++)
            scan_with_step(a, c, height, proof_chain_at(c, height == 1 ? 1 : height == 2 ? 5 : PIN + 1)->step);
        dsdn_celestia_audit_result(a, &result);
        assert_int_equal(result.trusted_end, late ? PIN + 1 : PIN + 2);
        dsdn_celestia_audit_free(a);
    }
    proof_chain_free(c);
}

/* Each word of the script is a proof: a chain and a height for the header, and the same for its step.  Chain
 * b has other blocks than a, and c other validators. */
static void test_headers_and_steps_must_form_one_chain(void **state)
{
    (void)state;
    static const struct {
        const char *chain_id, *script, *failure;
    } cases[] = {{"devnet-1", "a1a1 a2a3 a3a2 a4--", NULL},
                 {"devnet-2", "a1--", "does not belong"},
                 {"devnet-", "a1--", "does not belong"},
                 {"devnet-11", "a1--", "does not belong"},
                 {NULL, "a1a1 a2b1", "not in the header chain"},
                 {NULL, "a1a3 a2b1", "not in the header chain"},
                 {NULL, "a2a2 a3a1", "not in the header chain"},
                 {NULL, "a1a1 a2c3", "intermediate step is missing"},
                 {NULL, "a1a1 a2c2", "height 2"},
                 {NULL, "a1-- b2--", "does not link"},
                 {NULL, "a1-- a1--", "follows that of height 1"},
                 {NULL, "a1a1 a2b3 a3--", "not the one that was signed"},
                 {NULL, "a1-1", "extra bytes"}};
    static struct dsdn_devnet_described described;
    struct dsdn_buffer proof = {.bytes = NULL};
    struct proof_chain *chains[3];
    for (int i = 0; i < 3; i++) {
        struct dsdn_devnet_config config = proof_chain_config();
        if (i == 2) config.seed[0] = 'x';
        proof_chain_grow(chains[i] = proof_chain_new(NULL, &config, 4), 4, i == 1, 1);
    }
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_audit_options options = {.chain_id = cases[i].chain_id, .pin_height = 1};
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_celestia_audit *a;
        struct dsdn_audit_result result;
        struct dsdn_origin last;
        memcpy(options.pin_hash, proof_chain_at(chains[0], 1)->hash, 32);
        assert_false(dsdn_celestia_audit_new(&options, &a, NULL) ||
                     dsdn_celestia_audit_last_step(a, &last.height, last.hash));
        for (const char *word = cases[i].script; *word; word += word[4] ? 5 : 4) {
            struct dsdn_view step = {options.pin_hash, word[3] != '-'};
            if (word[2] != '-') step = proof_chain_at(chains[word[2] - 'a'], (uint64_t)(word[3] - '0'))->step;
            assert_int_equal(dsdn_devnet_chain_describe(chains[word[0] - 'a']->chain,
                                                        (uint64_t)(word[1] - '0'), &described, NULL),
                             0);
            assert_int_equal(dsdn_celestia_proof_make(chains[0]->ns, step, word[2] != '-', &described.block,
                                                      NULL, 0, &proof, NULL),
                             0);
            assert_int_equal(
                audit_scan(a, (struct dsdn_view){proof.bytes, proof.len}, &error) != 0,
                cases[i].failure && !word[4]);
        }
        dsdn_celestia_audit_result(a, &result);
        if (cases[i].failure)
            assert_non_null(strstr(error.message, cases[i].failure));
        else
            assert_true(result.trusted_end == 4 &&
                        dsdn_celestia_audit_last_step(a, &last.height, last.hash) && last.height == 3 &&
                        dsdn_equal32(last.hash, proof_chain_at(chains[0], 3)->hash));
        dsdn_celestia_audit_free(a);
    }
    dsdn_buffer_free(&proof);
    for (int i = 0; i < 3; i++) proof_chain_free(chains[i]);
}

static void test_a_long_run_of_headers_leads_to_its_pin(void **state)
{
    (void)state;
    static struct dsdn_devnet_described described;
    const struct dsdn_devnet_config config = proof_chain_config();
    struct proof_chain *c = proof_chain_new(NULL, &config, 2);
    struct dsdn_buffer proof = {.bytes = NULL};
    struct dsdn_celestia_audit *a = NULL;
    struct dsdn_height_blobs blobs;
    uint8_t hash[32], previous[32];
    proof_chain_grow(c, 2, 0, 0);
    for (int scans = 0; scans < 2; scans++) {
        struct dsdn_celestia_header *h = &described.block.header;
        if (scans) a = audit_new(1100, hash);
        assert_int_equal(dsdn_devnet_chain_describe(c->chain, 2, &described, NULL), 0);
        for (; h->height <= 1100; h->height++, h->last_block_id.hash.bytes = memcpy(previous, hash, 32)) {
            dsdn_celestia_header_hash(h, hash);
            if (!scans) continue;
            assert_int_equal(dsdn_celestia_proof_make(c->ns, (struct dsdn_view){NULL, 0}, 0, &described.block,
                                                      NULL, 0, &proof, NULL),
                             0);
            assert_int_equal(audit_scan(a, (struct dsdn_view){proof.bytes, proof.len}, NULL),
                             0);
        }
    }
    assert_int_equal(audit_height(a, proof_chain_at(c, 2)->proof, c->ns, &blobs, NULL), 0);
    dsdn_height_blobs_free(&blobs);
    dsdn_celestia_audit_free(a);
    for (uint32_t over = 0; over < 2; over++) {
        char id[52] = "";
        assert_int_equal(dsdn_celestia_audit_new(
                             &(struct dsdn_audit_options){.chain_id = memset(id, 'x', 50 + over)}, &a, NULL),
                         over ? DSDN_E_USAGE : DSDN_OK);
        dsdn_celestia_audit_free(a);
        assert_int_equal(dsdn_celestia_proof_make(c->ns, (struct dsdn_view){NULL, 0}, 256 + over,
                                                  &described.block, NULL, 0, &proof, NULL),
                         over ? DSDN_E_TOO_LARGE : DSDN_OK);
    }
    dsdn_buffer_free(&proof);
    proof_chain_free(c);
}

/* Proofs that are checked together share hashes, but no proof may gain from its neighbours or suffer for them. */
static void test_proofs_side_by_side_get_the_verdicts_of_single_ones(void **state)
{
    enum { CNT = 40, ROUNDS = 300 };
    static struct dsdn_proof_check checks[CNT];
    uint64_t seed = 1;
    unsigned refused = 0;
    (void)state;
    for (uint32_t foreign_k = 0; foreign_k <= 8; foreign_k += 8) {
        struct dsdn_devnet_config config = proof_chain_config();
        config.foreign_k = foreign_k;
        struct proof_chain *c = proof_chain_new(NULL, &config, CNT);
        proof_chain_grow(c, CNT, 9, 5000);
        for (int round = 0; round < ROUNDS; round++) {
            seed = seed * 6364136223846793005u + 1442695040888963407u;
            const struct dsdn_buffer *damaged = &c->heights[(seed >> 20) % CNT].proof;
            uint8_t *byte = &damaged->bytes[(seed >> 33) % damaged->len];
            *byte ^= 1;
            for (uint64_t i = 0; i < CNT; i++)
                checks[i] = (struct dsdn_proof_check){.proof = proof_chain_at(c, i + 1)->proof, .wants_blobs = true};
            dsdn_celestia_proofs_check(checks, CNT, c->ns, NULL);
            for (uint64_t i = 0; i < CNT; i++) {
                const struct dsdn_da_height *real = proof_chain_at(c, i + 1), *got = &checks[i].blobs.height;
                bool accepted = checks[i].proved && dsdn_equal32(got->hash, real->hash);
                if (real->proof.bytes == damaged->bytes) {
                    struct dsdn_height_blobs alone;
                    assert_int_equal(accepted, !dsdn_celestia_proof_verify(real->proof, c->ns, real->hash, &alone, NULL));
                    dsdn_height_blobs_free(&alone);
                    refused += !accepted;
                } else {
                    assert_true(accepted && got->blob_cnt == real->blob_cnt);
                    if (got->blob_cnt) assert_memory_equal(got->blobs->bytes, real->blobs->bytes, real->blobs->len);
                }
                dsdn_proof_check_free(&checks[i]);
            }
            *byte ^= 1;
        }
        proof_chain_free(c);
    }
    assert_true(refused > 2 * ROUNDS - 10); /* only the number of steps is not looked at */
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_proofs),
        cmocka_unit_test(test_proofs_of_a_fork),
        cmocka_unit_test(test_a_step_to_the_pin_proves_nothing_below),
        cmocka_unit_test(test_a_step_that_expired_before_the_pin_roots_nothing),
        cmocka_unit_test(test_an_archive_takes_a_full_square),
        cmocka_unit_test(test_headers_and_steps_must_form_one_chain),
        cmocka_unit_test(test_a_long_run_of_headers_leads_to_its_pin),
        cmocka_unit_test(test_proofs_side_by_side_get_the_verdicts_of_single_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

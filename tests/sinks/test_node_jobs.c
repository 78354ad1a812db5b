/* What a node's jobs do with its chunk store (sinks/node/work.c). */
#include "tests/support/chunks_util.h"

#include "sinks/node/private.h"

static struct world w;
static struct chunk big;
static struct slot slot;
static struct dsdn_node_job *job;

static int begin(void **unused)
{
    (void)unused;
    world_make(&w);
    big = chunk_make(1, BIG);
    slot = (struct slot){.piece = big.bytes};
    memcpy(slot.hashes, big.leaves, sizeof slot.hashes);
    job = node_job(WORK_CHECK, &(struct task){.size = BIG}, NOW, 64);
    job->slot = &slot;
    memcpy(job->content, big.id, 32);
    memcpy(job->leaf_root, big.root, 32);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    free(job);
    free(big.bytes);
    world_free(&w);
    return 0;
}

static int run(enum work work)
{
    job->work = work;
    job->code = DSDN_OK;
    dsdn_node_work(w.s, job);
    return job->code;
}

static void decoded_leaves_are_checked_against_the_root(void **unused)
{
    enum { NOBODY, HOLDER, STORE }; /* who has the leaf hashes */
    static const struct {
        uint8_t hashes, decoded, wrong;
        int code;
        uint32_t len;
    } cases[] = {{NOBODY, 7, 0, DSDN_OK, BIG},        {NOBODY, 7, 1, DSDN_E_PROOF, 0},
                 {NOBODY, 6, 0, DSDN_E_NOT_FOUND, 0}, {HOLDER, 4, 0, DSDN_OK, 777},
                 {HOLDER, 4, 1, DSDN_E_PROOF, 0},     {STORE, 4, 0, DSDN_OK, 777},
                 {STORE, 4, 1, DSDN_E_PROOF, 0}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(run(WORK_RESERVE), DSDN_OK);
        if (cases[i].hashes == STORE)
            must(dsdn_chunks_give_leaves(w.s, big.id, big.leaves[0], 3, test_error()));
        slot.hash_cnt = cases[i].hashes == HOLDER ? 3 : 0;
        slot.decoded[0] = cases[i].decoded;
        job->len = 0;
        big.bytes[BIG - 1] ^= cases[i].wrong;
        assert_int_equal(run(WORK_DECODED), cases[i].code);
        big.bytes[BIG - 1] ^= cases[i].wrong;
        assert_int_equal(job->len, cases[i].len);
        assert_int_equal(run(WORK_PROVE), job->len == BIG ? DSDN_OK : DSDN_E_NOT_FOUND);
        assert_int_equal(run(WORK_PURGE), DSDN_OK);
    }
}

static void leaves_without_a_reservation_fail_unless_the_chunk_is_stored(void **unused)
{
    (void)unused;
    slot.hash_cnt = 3;
    slot.decoded[0] = 1;
    job->put = big.bytes;
    job->len = DSDN_LEAF_BYTES;
    assert_true(run(WORK_LEAF) == DSDN_E_NOT_FOUND && run(WORK_DECODED) == DSDN_E_NOT_FOUND);
    must(store(w.s, &big, NOW, test_error()));
    assert_true(!run(WORK_LEAF) && !run(WORK_DECODED));
}

static void a_reservation_replaces_a_false_offer_but_is_not_a_stored_file(void **unused)
{
    (void)unused;
    job->size = SMALL;
    assert_int_equal(run(WORK_RESERVE), DSDN_OK);
    job->size = BIG;
    assert_true(!run(WORK_RESERVE) && job->have.size == BIG);
    for (uint32_t missing = 2; missing; missing--) {
        memcpy(job->bytes, big.id, 32);
        job->len = 2;
        assert_true(!run(WORK_CHECK) && job->len == missing);
        assert_int_equal(dsdn_zero32(job->bytes), missing == 1);
        must(store(w.s, &big, NOW, test_error()));
    }
}

static void a_proof_needs_the_declared_size_and_root_but_a_claim_does_not(void **unused)
{
    (void)unused;
    must(store(w.s, &big, NOW, test_error()));
    job->due = (struct dsdn_possession){513, 513, true};
    assert_int_equal(run(WORK_PROVE), DSDN_E_MALFORMED);
    job->due.leaf--;
    for (unsigned wrong = 0; wrong < 3; wrong++) {
        job->size = BIG + (wrong == 1);
        job->leaf_root[31] ^= wrong == 2;
        assert_int_equal(run(WORK_PROVE), wrong ? DSDN_E_MALFORMED : DSDN_OK);
        assert_true(!run(WORK_CLAIM) && job->block_len == 777);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(decoded_leaves_are_checked_against_the_root),
        TEST(leaves_without_a_reservation_fail_unless_the_chunk_is_stored),
        TEST(a_reservation_replaces_a_false_offer_but_is_not_a_stored_file),
        TEST(a_proof_needs_the_declared_size_and_root_but_a_claim_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=dsdn_chunks_have --wrap=dsdn_chunks_drop */
/* What a node's jobs do with its chunk store (sinks/node/work.c). */
#include "tests/support/chunks_util.h"

#include "sinks/node/private.h"
#include "tests/support/fail_call.h"

FAILS(dsdn_chunks_have, (struct dsdn_chunks * c, const uint8_t id[32], struct dsdn_chunk_have *have, ERROR),
      (c, id, have, why))
FAILS(dsdn_chunks_drop,
      (struct dsdn_chunks * c, const uint8_t id[32], enum dsdn_chunk_drop how, uint64_t ms, ERROR),
      (c, id, how, ms, why))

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

static void the_first_leaf_brings_the_hashes(void **unused)
{
    (void)unused;
    slot.hash_cnt = 3;
    assert_int_equal(run(WORK_RESERVE), DSDN_OK);
    for (job->leaf = 3; job->leaf--;) {
        job->put = big.bytes + (size_t)job->leaf * DSDN_LEAF_BYTES;
        job->len = job->leaf == 2 ? 776 : DSDN_LEAF_BYTES - 1;
        assert_int_not_equal(run(WORK_LEAF), DSDN_OK);
        job->len++;
        assert_int_equal(run(WORK_LEAF), DSDN_OK);
    }
    assert_true(!run(WORK_PROVE) && !job->path_cnt);
}

static void a_path_begins_at_a_leaf_of_the_declared_size(void **unused)
{
    static const struct {
        uint32_t leaf_size, leaf, path_cnt;
    } cases[] = {{1024, 5, 11},   {4096, 5, 9},    {4096, 128, 2}, {1 << 18, 1, 3},
                 {1 << 19, 0, 2}, {1 << 19, 1, 2}, {1 << 20, 0, 1}};
    (void)unused;
    must(store(w.s, &big, NOW, test_error()));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t root[32];
        job->leaf_size = cases[i].leaf_size;
        job->due = (struct dsdn_possession){cases[i].leaf, (BIG - 1) / job->leaf_size + 1, false};
        assert_int_equal(run(WORK_PROVE), DSDN_OK);
        assert_int_equal(job->path_cnt, cases[i].path_cnt);
        dsdn_leaves_root(big.leaves[0], 2, root);
        if (job->path_cnt == 1)
            assert_memory_equal(job->path[0], big.root, 32);
        else
            assert_memory_equal(job->path[job->path_cnt - 1],
                                job->due.leaf + 1 < job->due.leaves ? big.leaves[2] : root, 32);
    }
}

static void errors_of_the_store_reach_the_job(void **unused)
{
    static const enum work works[] = {WORK_RESERVE, WORK_PURGE, WORK_TRASH,
                                      WORK_PROVE,   WORK_LEAF,  WORK_DECODED};
    (void)unused;
    for (size_t i = 0; i < sizeof works / sizeof *works; i++) {
        fail_call(1, DSDN_E_IO);
        assert_int_equal(run(works[i]), DSDN_E_IO);
    }
    job->len = 1;
    fail_call(1, DSDN_E_IO);
    assert_true(!run(WORK_CHECK) && !job->len); /* an error is not a loss */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(decoded_leaves_are_checked_against_the_root),
        TEST(leaves_without_a_reservation_fail_unless_the_chunk_is_stored),
        TEST(a_reservation_replaces_a_false_offer_but_is_not_a_stored_file),
        TEST(a_proof_needs_the_declared_size_and_root_but_a_claim_does_not),
        TEST(the_first_leaf_brings_the_hashes),
        TEST(a_path_begins_at_a_leaf_of_the_declared_size),
        TEST(errors_of_the_store_reach_the_job),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* proofs.c: how long the reducers of EntryRefuted and BenchOpened take for matrices of the largest size.  usage: bench-proofs
 *
 * Each event goes through its reducer without a signature.  Times are medians. */
#include "bench/timing.h"
#include "tests/support/matrix_util.h"

#include <stdio.h>

enum { RUNS = 201, SIDE = DSDN_MATRIX_SIDE_MAX, GPU_ROUNDS = 655 /* with the default parameters */ };

static void report(const char *event, size_t bytes, uint64_t ns[RUNS], double target_ms)
{
    qsort(ns, RUNS, sizeof *ns, by_value);
    const uint64_t median = ns[RUNS / 2];
    printf("%-16s  %6zu bytes  %7.3f ms", event, bytes, (double)median / 1e6);
    if (target_ms > 0) printf("  target %.1f ms", target_ms);
    printf("\n");
}

/* With an inner side of 4,095, rows span five blocks.  The product is all zeros, and so is wrong. */
static void measure_refutation(void)
{
    struct dsdn_state *s = chain_state(&chain);
    struct product p = product_new(SIDE, SIDE - 1, SIDE);
    uint8_t key[32];
    uint64_t ns[RUNS];
    product_store(&p);
    gives(OK, product_commit(product_start(&p, key), key, p.c, product_len(&p)));
    const struct dsdn_ev_entry_refuted e = product_refutation(&p, key, 1, 1);
    const struct dsdn_row_execution committed = *dsdn_execution_at(s, dsdn_execution_find(s, key));
    for (uint32_t i = 0; i < RUNS; i++) {
        uint64_t begun = now_ns();
        gives(OK, refutation_reduce(&e));
        ns[i] = now_ns() - begun;
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_execution], 1, NULL), 0);
        *dsdn_execution_edit(s, dsdn_execution_insert(s, key)) = committed;
    }
    report("EntryRefuted", e.proof.len, ns, 0.2);
    product_free(&p);
}

static uint8_t masks[GPU_ROUNDS][SIDE];

static uint32_t compute_entry(const uint8_t *row, const uint8_t *column, uint32_t rounds)
{
    if (!rounds) return (uint32_t)dsdn_matrix_entry(row, column, SIDE);
    uint32_t result = 0;
    for (uint32_t round = 0; round < rounds; round++) {
        uint8_t masked[SIDE];
        for (size_t at = 0; at < SIDE; at++) masked[at] = row[at] ^ masks[round][at];
        result = dsdn_bench_fold(result, dsdn_matrix_entry(masked, column, SIDE));
    }
    return result;
}

/* Computes only the blocks that the opening shows, which it finds by opening a product whose entries are their own indexes. */
static void compute_drawn_blocks(struct product *p, const uint8_t draw[32], uint32_t rounds)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    for (uint32_t entry = 0; entry < SIDE * SIDE; entry++) dsdn_store32(p->c + 4 * (size_t)entry, entry);
    uint32_t len = dsdn_bench_opening_build(draw, SIDE, p->c, proof);
    for (uint32_t at = 0; at < len; at += 4) {
        size_t entry = dsdn_load32(proof + at);
        if (entry < SIDE * SIDE)
            dsdn_store32(p->c + 4 * entry, compute_entry(p->a + entry / SIDE * SIDE, p->bt + entry % SIDE * SIDE, rounds));
    }
}

static void measure_opening(const char *title, uint32_t rounds, double target_ms)
{
    struct dsdn_state *s = chain_state(&chain);
    struct product p = product_new(SIDE, SIDE, SIDE);
    struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = dsdn_head(s)->version, .author = key_bytes(&chain, NODE_0)};
    uint64_t ns[RUNS];
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_attestation_submitted, &(struct dsdn_ev_attestation_submitted){.device = {zero32, 0}, .driver = zero32}));
    gives(OK, bench_issue(NODE_0));
    struct dsdn_row_device *a = dsdn_device_edit(s, dsdn_device_find(s, c.author));
    dsdn_bench_matrices(a->seed, SIDE, p.a, p.bt);
    a->rounds = rounds;
    for (uint32_t round = 0; round < rounds; round++) dsdn_bench_mask(a->seed, SIDE, round, masks[round]);
    compute_drawn_blocks(&p, a->draw, rounds);
    dsdn_matrix_root(p.c, product_len(&p), a->root);
    const struct dsdn_ev_bench_opened e = bench_opening(NODE_0, &p);
    for (uint32_t i = 0; i < RUNS; i++) {
        a->stage = DSDN_BENCH_DRAWN;
        uint64_t begun = now_ns();
        gives(OK, dsdn_reduce_bench_opened(&c, &e));
        dsdn_state_settle(s);
        ns[i] = now_ns() - begun;
    }
    assert_int_equal(a->history, 0xFF);
    report(title, e.proof.len, ns, target_ms);
    product_free(&p);
}

int main(void)
{
    matrix_open();
    measure_refutation();
    chain_close(&chain);
    matrix_open();
    measure_opening("BenchOpened", 0, 5);
    chain_close(&chain);
    matrix_open();
    measure_opening("BenchOpened, GPU", GPU_ROUNDS, 0);
    chain_close(&chain);
    return 0;
}

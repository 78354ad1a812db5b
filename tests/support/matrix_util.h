/* matrix_util.h: a network of protocol 5.0.0 with three staked workers of three operators, for the tests and the benchmark of matrix
 * products and attestation.  BOB submits.  Static functions only. */
#ifndef DSDN_TESTS_MATRIX_UTIL_H
#define DSDN_TESTS_MATRIX_UTIL_H

#include "tests/support/rent_util.h"

#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/work/queries.h"

#define MATRIX_STAKE (500 * TOKEN)
enum { MATRIX_OPERATOR_0 = 10, MATRIX_FEE = 1000000 };

static struct chain chain;
static const uint8_t zero32[32];

static inline int matrix_operator(int node)
{
    return MATRIX_OPERATOR_0 + node - NODE_0;
}

static inline void matrix_open(void)
{
    static const int funders[NODES] = {ALICE, ALICE, CAROL};
    rent_open(&chain, (struct chain_options){
                          .version = 5, .parameters = {{"clock_step_ms", 30 * 86400000ll}, {"row_fee", 0}, {"storage_price", 0}}});
    struct dsdn_state *s = chain_state(&chain);
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        const uint8_t *id = key_bytes(&chain, node), *operator = key_bytes(&chain, matrix_operator(node));
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, id))->operator, operator, 32);
        gives(OK, chain_transfer(&chain, funders[node - NODE_0], operator, MATRIX_STAKE));
        gives(OK, chain_deposit(&chain, matrix_operator(node), id, 1, MATRIX_STAKE));
    }
    rent_workers(&chain);
}

static inline void matrix_pass(uint64_t ms)
{
    chain_at(&chain, chain.time_ms + ms);
}

/* ---- products ---- */

struct product {
    struct dsdn_matrix_sides sides;
    uint8_t *a, *bt, *c;
    uint8_t a_object[32], b_object[32];
    uint8_t pricing;
    const uint8_t *contract;
};

static inline size_t product_len(const struct product *p)
{
    return (size_t)4 * p->sides.m * p->sides.n;
}

/* Written apart from the reducer's arithmetic, so that each checks the other. */
static inline void product_compute(struct product *p)
{
    for (size_t i = 0; i < p->sides.m; i++)
        for (size_t j = 0; j < p->sides.n; j++) {
            int64_t sum = 0;
            for (size_t t = 0; t < p->sides.k; t++) sum += ((p->a[i * p->sides.k + t] ^ 128) - 128) * ((p->bt[j * p->sides.k + t] ^ 128) - 128);
            dsdn_store32(p->c + 4 * (i * p->sides.n + j), (uint32_t)sum);
        }
}

/* The factors have entries of the whole range of int8.  The product is zero until it is computed. */
static inline struct product product_new(uint32_t m, uint32_t k, uint32_t n)
{
    static uint32_t noise = 1;
    struct product p = {.sides = {m, k, n}, .a = malloc((size_t)m * k), .bt = malloc((size_t)n * k), .c = calloc((size_t)m * n, 4)};
    assert_true(p.a && p.bt && p.c);
    for (uint32_t i = 0; i < m * k; i++) p.a[i] = (uint8_t)((noise = noise * 1664525 + 1013904223) >> 24);
    for (uint32_t i = 0; i < n * k; i++) p.bt[i] = (uint8_t)((noise = noise * 1664525 + 1013904223) >> 24);
    return p;
}

static inline void product_free(struct product *p)
{
    free(p->a), free(p->bt), free(p->c);
}

/* Declares the bytes as an object of one chunk.  The replica is only counted, because placement has tests of its own. */
static inline void factor_store(const uint8_t *bytes, uint32_t len, uint8_t key[32])
{
    uint8_t content[32], root[32];
    dsdn_sha256(bytes, len, content);
    dsdn_matrix_root(bytes, len, root);
    struct dsdn_ev_object_declared object = {.object = content, .owner = key_bytes(&chain, BOB), .size = len, .chunk_count = 1, .rf = 1};
    struct dsdn_ev_chunk_declared chunk = {.chunk = content, .object = content, .size = len, .leaf_size = 1024, .leaf_root = root};
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_object_declared, &object));
    gives(OK, chain_event(&chain, BOB, dsdn_EVENT_chunk_declared, &chunk));
    dsdn_object_key(key_bytes(&chain, BOB), content, key);
    struct dsdn_state *s = chain_state(&chain);
    dsdn_chunk_edit(s, dsdn_query_chunk(s, dsdn_object_find(s, key), 0))->live_cnt = 1;
}

static inline void product_store(struct product *p)
{
    factor_store(p->a, p->sides.m * p->sides.k, p->a_object);
    factor_store(p->bt, p->sides.n * p->sides.k, p->b_object);
}

/* ---- workloads ---- */

static inline dsdn_outcome product_submit(const struct product *p, uint8_t key[32])
{
    static uint32_t number;
    uint8_t name[32];
    made_key(++number, name);
    dsdn_work_key(key_bytes(&chain, BOB), name, key);
    struct dsdn_ev_workload_submitted e = {.workload = name, .kind = DSDN_WORK_MATRIX, .module = p->a_object, .input = p->b_object,
                                           .store = zero32, .program = zero32, .input_hash = zero32, .state_root_before = zero32,
                                           .cpu = 1, .memory_mb = 64, .deadline = chain.time_ms + 3600000, .max_fee = {0, p->contract ? 0 : MATRIX_FEE},
                                           .pricing = p->pricing, .contract = p->contract,
                                           .rows = (uint16_t)p->sides.m, .inner = (uint16_t)p->sides.k, .columns = (uint16_t)p->sides.n};
    return chain_event(&chain, BOB, dsdn_EVENT_workload_submitted, &e);
}

/* Submits the product and returns the node to which it is assigned. */
static inline int product_start(const struct product *p, uint8_t key[32])
{
    struct dsdn_state *s = chain_state(&chain);
    gives(OK, product_submit(p, key));
    int node = person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
    struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, node), chain.time_ms + 600000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e));
    return node;
}

static inline dsdn_outcome product_commit(int node, const uint8_t key[32], const uint8_t *c, size_t len)
{
    uint8_t root[32];
    dsdn_matrix_root(c, len, root);
    struct dsdn_ev_execution_committed e = {.workload = key, .input_hash = zero32, .output_hash = root, .state_root_before = zero32,
                                            .state_root_after = zero32, .trace_root = zero32, .output_bytes = len};
    return chain_event(&chain, node, dsdn_EVENT_execution_committed, &e);
}

/* The proof is valid until the next call. */
static inline struct dsdn_ev_entry_refuted product_refutation(const struct product *p, const uint8_t key[32], uint32_t i, uint32_t j)
{
    static uint8_t proof[DSDN_REFUTATION_MAX];
    uint32_t len = dsdn_refutation_build(&(struct dsdn_matrices){p->sides, p->a, p->bt, p->c}, i, j, proof);
    return (struct dsdn_ev_entry_refuted){key, i, j, {proof, len}};
}

/* Calls the reducer without a batch and its signatures. */
static inline dsdn_outcome refutation_reduce(const struct dsdn_ev_entry_refuted *e)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint64_t hash = dsdn_key_hash(&s->hash_key, e->workload, 32), hashes[2] = {hash, hash};
    struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = dsdn_head(s)->version, .author = key_bytes(&chain, DAVE), .hash = hashes};
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], 8, NULL), 0);
    dsdn_outcome outcome = dsdn_reduce_entry_refuted(&c, e);
    dsdn_state_settle(s);
    return outcome;
}

/* ---- benchmarks ---- */

static inline const struct dsdn_row_device *attested(int node)
{
    return dsdn_attestation_of(chain_state(&chain), key_bytes(&chain, node));
}

static inline dsdn_outcome bench_issue(int node)
{
    return chain_event(&chain, AUTHORITY, dsdn_EVENT_bench_challenge_issued, &(struct dsdn_ev_bench_challenge_issued){key_bytes(&chain, node)});
}

static inline dsdn_outcome bench_commit(int node, const struct product *p)
{
    uint8_t root[32];
    dsdn_matrix_root(p->c, product_len(p), root);
    return chain_event(&chain, node, dsdn_EVENT_bench_result_submitted, &(struct dsdn_ev_bench_result_submitted){attested(node)->seed, root});
}

/* The proof is valid until the next call. */
static inline struct dsdn_ev_bench_opened bench_opening(int node, const struct product *p)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    const struct dsdn_row_device *a = attested(node);
    return (struct dsdn_ev_bench_opened){a->seed, {proof, dsdn_bench_opening_build(a->draw, a->side, p->c, proof)}};
}

#endif

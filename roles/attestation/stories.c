/* stories.c: workers attest, take benchmarks and submit their weights.  Some skip the work. */
#include "roles/attestation/bench.h"
#include "roles/attestation/queries.h"
#include "roles/generator/model.h"

enum { SIDE_MAX = 16, ATTESTED_MAX = 8, RTX_4090 = 0x10DE2684 };

static const uint8_t driver[32] = {1};

static bool attest(struct generator *g)
{
    struct node *n = active_node(g);
    if (!n || world(g)->tables[dsdn_TABLE_device].live_cnt >= ATTESTED_MAX) return true;
    const uint8_t *id = n->author.key.public_key;
    if (dsdn_worker_find(world(g), id) == DSDN_NO_ROW || dsdn_attestation_of(world(g), id)) return true;
    struct dsdn_ev_attestation_submitted e = {{(const uint8_t *)"RTX 4090", 8}, 24564, 89, driver, RTX_4090, below(g, 4) ? RTX_4090 : 0};
    return put(g, &n->author, dsdn_EVENT_attestation_submitted, &e);
}

/* One product in four is left at zero. */
static void product_of(const struct dsdn_row_device *a, uint8_t c[4 * SIDE_MAX * SIDE_MAX])
{
    uint8_t left[SIDE_MAX * SIDE_MAX], right[SIDE_MAX * SIDE_MAX];
    uint32_t side = a->side;
    dsdn_bench_matrices(a->seed, side, left, right);
    for (uint32_t t = 0; t < side * side; t++)
        dsdn_store32(c + 4 * t, a->seed[0] & 3 ? (uint32_t)dsdn_matrix_entry(left + t / side * side, right + t % side * side, side) : 0);
}

/* A benchmark that is too large to compute here is missed. */
static bool go_on(struct generator *g, const struct dsdn_row_device *a)
{
    struct author *node = &g->nodes[dsdn_node_find(world(g), a->node)].author;
    uint8_t c[4 * SIDE_MAX * SIDE_MAX], root[32], proof[DSDN_BENCH_OPENING_MAX];
    if (dsdn_bench_due(world(g), a, g->time_ms))
        return put(g, NULL, dsdn_EVENT_bench_challenge_issued, &(struct dsdn_ev_bench_challenge_issued){a->node});
    if (a->stage == DSDN_BENCH_NONE) {
        struct dsdn_ev_miner_weight_submitted e = {dsdn_miner_weight(world(g), a->node, g->time_ms)};
        uint32_t miner = dsdn_miner_find(world(g), a->node);
        return !e.weight || (miner != DSDN_NO_ROW && dsdn_miner_at(world(g), miner)->weight) || put(g, node, dsdn_EVENT_miner_weight_submitted, &e);
    }
    if (a->stage == DSDN_BENCH_DRAWING || a->side > SIDE_MAX) return true;
    product_of(a, c);
    dsdn_matrix_root(c, 4 * a->side * a->side, root);
    if (a->stage == DSDN_BENCH_ISSUED) return put(g, node, dsdn_EVENT_bench_result_submitted, &(struct dsdn_ev_bench_result_submitted){a->seed, root});
    return put(g, node, dsdn_EVENT_bench_opened, &(struct dsdn_ev_bench_opened){a->seed, {proof, dsdn_bench_opening_build(a->draw, a->side, c, proof)}});
}

void story_attestation(struct generator *g)
{
    if (!attest(g)) return;
    for (uint32_t row = 0; row < world(g)->tables[dsdn_TABLE_device].row_end; row++)
        for (uint32_t step = 0; step < 2; step++) {
            const struct dsdn_row_device a = *dsdn_device_at(world(g), row);
            if (!go_on(g, &a)) return;
        }
}

/* attest.c: the node describes its GPU, answers benchmarks and renews its mining weight (docs/rules/attestation.md).
 *
 * A benchmark is two errands.  The first is named by the seed and yields the root of the product.  The second is named by the draw
 * and yields the opening.  The state says which is due, so nothing has to survive a restart. */
#include "sinks/node/private.h"

#include "roles/attestation/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"

static struct dsdn_ev_attestation_submitted description(const struct dsdn_node *n)
{
    const struct dsdn_gpu *gpu = &n->options.gpu;
    return (struct dsdn_ev_attestation_submitted){.device = {(const uint8_t *)gpu->name, strlen(gpu->name)},
                                                  .vram_mb = gpu->memory_mb,
                                                  .capability = gpu->capability,
                                                  .driver = gpu->driver,
                                                  .pci_device = gpu->pci_by_driver,
                                                  .pci_bus = gpu->pci_by_bus};
}

static void look_at_benchmark(struct dsdn_node *n, const struct dsdn_node_view *v, const struct dsdn_row_device *a, bool heard)
{
    if (a->stage != DSDN_BENCH_ISSUED && a->stage != DSDN_BENCH_DRAWN) return;
    const uint8_t *key = a->stage == DSDN_BENCH_ISSUED ? a->seed : a->draw;
    struct errand *e = node_errand(n, ERRAND_BENCH, key);
    if (!e && !(e = node_errand_add(n, ERRAND_BENCH, key))) return;
    e->due = true;
    if (!heard || e->step != STEP_SAID) return;
    e->step = STEP_READY;
    e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
}

void node_attest_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    const struct dsdn_state *s = v->state;
    const uint8_t *me = n->options.key->public_key;
    struct attest *t = &n->compute.attest;
    t->describes = t->weighs = false;
    if (!n->options.computes || n->options.direct || dsdn_worker_find(s, me) == DSDN_NO_ROW) return;
    const struct dsdn_row_device *a = dsdn_attestation_of(s, me);
    if (a) look_at_benchmark(n, v, a, heard);
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version)) return;
    if (n->bundle || v->now_ms < t->next_ms || !dsdn_gas_to_spare(s, me)) return;
    const struct dsdn_ev_attestation_submitted e = description(n);
    t->describes = (n->options.attests || dsdn_attestation_wanted(s)) && !dsdn_attestation_said(s, me, &e);
    t->weighs = !t->describes && dsdn_miner_weight_due(s, me, dsdn_head(s)->time_ms, &t->weight);
}

uint32_t node_attest_put(struct dsdn_node *n, struct saying *s)
{
    struct attest *t = &n->compute.attest;
    const struct dsdn_ev_attestation_submitted e = description(n);
    if (!t->describes && !t->weighs) return 0;
    if (t->describes)
        node_put(s, dsdn_EVENT_attestation_submitted, &e);
    else
        node_put(s, dsdn_EVENT_miner_weight_submitted, &(struct dsdn_ev_miner_weight_submitted){t->weight});
    t->describes = t->weighs = false;
    t->next_ms = s->v->now_ms + ERRAND_REFUSED_MS;
    return 1;
}

bool node_bench_put(const struct dsdn_node *n, struct errand *e, struct saying *s)
{
    const struct dsdn_row_device *a = dsdn_attestation_of(s->v->state, n->options.key->public_key);
    if (a && !e->result.failed && a->stage == DSDN_BENCH_ISSUED && dsdn_equal32(a->seed, e->key)) {
        const uint8_t *seed = dsdn_zero32(e->result.input_hash) ? a->seed : e->result.input_hash; /* that of the GPU benchmark */
        node_put(s, dsdn_EVENT_bench_result_submitted, &(struct dsdn_ev_bench_result_submitted){seed, e->result.output_hash});
        return true;
    }
    if (a && e->proof && a->stage == DSDN_BENCH_DRAWN && dsdn_equal32(a->draw, e->key)) {
        if (s->large) return false; /* in the next bundle */
        node_put(s, dsdn_EVENT_bench_opened, &(struct dsdn_ev_bench_opened){a->seed, {e->proof, e->proof_len}});
        return s->large = true;
    }
    e->step = STEP_REST;
    e->tries = 0;
    e->next_ms = s->v->now_ms + ERRAND_REFUSED_MS;
    return false;
}

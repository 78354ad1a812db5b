/* ledger_batch.c: turns a ledger's batch of candidates into the batch that is signed, by running those that
 * the pool chooses. */
#include "sinks/publish/publisher_private.h"

#include "sinks/publish/pool_ledger.h"
#include "statemachine/engine/choose.h"
#include "statemachine/engine/meter.h"

#include <stdlib.h>

/* The bundles of both batches are in this order: forced ones, those of the pool, the sequencer's own. */
struct choice {
    struct dsdn_pool *pool;
    struct dsdn_header *header;
    struct dsdn_batch_builder *builder;
    struct dsdn_prepared_bundle *chosen;
    uint32_t chosen_cnt;
    uint32_t first_of_pool, next_own;
    bool pool_is_done;
    uint64_t fuel; /* of the batch before the running bundle */
    int rc;
    struct dsdn_error *error;
};

static const uint8_t *end_of(const struct dsdn_prepared_bundle *b)
{
    return b->bundle.events + b->bundle.events_len;
}

static const struct dsdn_prepared_bundle *include(struct choice *c, const struct dsdn_prepared *candidates,
                                                  uint32_t number)
{
    const struct dsdn_prepared_bundle *b = &candidates->bundles[number];
    const uint8_t *start = number ? end_of(b - 1) : candidates->batch.bytes + DSDN_BATCH_FIXED_LEN;
    if (!c->rc) c->rc = dsdn_batch_builder_bundle(c->builder, start, (size_t)(end_of(b) - start), c->error);
    c->chosen[c->chosen_cnt++] = *b;
    return b;
}

static const struct dsdn_prepared_bundle *on_next(void *self, const struct dsdn_state *s,
                                                  struct dsdn_prepared *candidates)
{
    struct choice *c = self;
    struct dsdn_view batch;
    uint32_t candidate;
    const uint64_t used = dsdn_batch_fuel(s) - c->fuel;
    c->fuel += used;
    if (!c->pool_is_done && dsdn_pool_choose(c->pool, used, &candidate))
        return include(c, candidates, c->first_of_pool + candidate);
    c->pool_is_done = true;
    if (c->next_own < candidates->bundle_cnt) return include(c, candidates, c->next_own++);
    if (!c->rc) c->rc = dsdn_batch_builder_finish(c->builder, c->header, NULL, &batch, c->error);
    if (!c->rc) c->rc = dsdn_batch_decode(batch.bytes, batch.len, &candidates->batch, c->error);
    return NULL;
}

int publisher_apply_chosen(struct dsdn_publisher *p, struct dsdn_header *header, struct dsdn_error *error)
{
    struct dsdn_prepared *batch = &p->prepared;
    if (!p->spare) p->spare = dsdn_batch_builder_new();
    struct choice c = {.pool = p->options.pool, .header = header, .builder = p->spare, .error = error};
    c.chosen = p->spare ? calloc((size_t)batch->bundle_cnt + 1, sizeof *c.chosen) : NULL;
    if (!c.chosen) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a batch");
    dsdn_batch_builder_reset(c.builder);
    while (c.first_of_pool < p->selection.cnt) include(&c, batch, c.first_of_pool++);
    c.next_own = batch->signed_cnt;

    const struct dsdn_chooser chooser = {on_next, &c};
    dsdn_engine_choose(p->ahead, &chooser);
    const int rc = p->ledger->apply(p->options.self, p->ahead, batch, error);
    dsdn_engine_choose(p->ahead, NULL);

    for (uint32_t i = 0; i < c.chosen_cnt; i++) batch->bundles[i] = c.chosen[i];
    batch->bundle_cnt = c.chosen_cnt;
    free(c.chosen);
    p->spare = p->builder;
    p->builder = c.builder;
    return rc ? rc : c.rc;
}

/* group.c: the publisher of one member of a committee.  The next batch stands on one that any member may have
 * made, so it waits until that is in the log; and as nothing is made ahead, the follower's state serves. */
#include "sinks/publish/publisher_private.h"

static void forget(struct dsdn_publisher *p)
{
    p->flight_cnt = 0;
    p->flight_bytes = 0;
    p->proposal.len = p->signed_batch.len = 0;
}

void publisher_group_look(struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(view->engine));
    if (head->sequence == p->base_next && dsdn_equal32(head->batch_hash, p->base_hash)) {
        if (!publisher_dead(p, view)) return;
        p->abandoned += p->flight_cnt;
        forget(p);
        return;
    }
    *(p->flight_cnt && dsdn_equal32(p->flight[0].hash, head->batch_hash) ? &p->included : &p->abandoned) +=
        p->flight_cnt;
    forget(p);
    p->base_next = head->sequence;
    memcpy(p->base_hash, head->batch_hash, 32);
    p->made_ms = view->now_ms;
    p->waiting_ms = UINT64_MAX;
    if (view->rollbacks != p->rollbacks) dsdn_pool_rolled_back(p->options.pool, dsdn_signer_floor(p->options.signer));
    p->rollbacks = view->rollbacks;
    p->has_new_base = true;
}

int publisher_group_set_aside(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_error *error)
{
    struct dsdn_pool_filled filled;
    if (!p->has_new_base) return DSDN_OK;
    p->has_new_base = false;
    dsdn_batch_builder_reset(p->builder);
    return dsdn_pool_fill(p->options.pool, view->engine, dsdn_head(dsdn_engine_state(view->engine))->time_ms, SIZE_MAX, UINT32_MAX,
                          p->builder, &filled, error);
}

/* It signed a batch for this place, and may sign no other: so it proposes that, unless it did so on another committee. */
static int propose_held(struct dsdn_publisher *p, const struct dsdn_signed *lock, struct dsdn_error *error)
{
    if (lock && lock->bytes && dsdn_equal32(lock->header.prev, p->base_hash) &&
        dsdn_equal32(lock->header.publisher, p->options.key->public_key))
        return dsdn_buffer_add(&p->proposal, lock->bytes, lock->len, error);
    p->state = DSDN_PUBLISHER_LOCKED;
    return DSDN_OK;
}

int publisher_group_step(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                         struct dsdn_error *error)
{
    struct dsdn_signer_file *signer = p->options.signer;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(view->engine));
    const uint8_t *key = p->options.key->public_key;
    struct dsdn_pool_stats pool;
    bool made;
    if (dsdn_zero32(key) || (!dsdn_equal32(key, head->authority) && !dsdn_equal32(key, head->next_authority))) {
        p->state = DSDN_PUBLISHER_NO_AUTHORITY;
        return DSDN_OK;
    }
    if (p->flight_cnt) {
        p->state = DSDN_PUBLISHER_FULL;
        return DSDN_OK;
    }
    dsdn_pool_stats(p->options.pool, &pool);
    if (pool.waiting && p->waiting_ms == UINT64_MAX) p->waiting_ms = view->now_ms; /* whoever's turn it is */
    if (!view->leads || !dsdn_equal32(p->proposed_by, key)) p->proposal.len = 0;
    if (!view->leads || p->proposal.len) return DSDN_OK;
    memcpy(p->proposed_by, key, 32);
    if (!dsdn_signer_allows(signer, p->base_next, view->newest.height, view->newest.height,
                            publisher_lag(view->engine)))
        return propose_held(p, dsdn_signer_find(signer, p->base_next), error);
    p->ahead = view->engine; /* lent: it changes whenever the follower is fed */
    int rc = publisher_make(p, view, &made, error);
    p->ahead = NULL;
    return rc;
}

int publisher_propose(struct dsdn_publisher *p, struct dsdn_header *header, struct dsdn_error *error)
{
    struct dsdn_view batch;
    memcpy(header->publisher, p->options.key->public_key, 32);
    int rc = dsdn_batch_builder_finish(p->builder, header, NULL, &batch, error);
    if (!rc) rc = publisher_judge(p, batch.bytes, batch.len, error);
    if (rc == DSDN_E_UPGRADE_REQUIRED) p->state = DSDN_PUBLISHER_HALTED;
    return rc ? rc : dsdn_buffer_add(&p->proposal, batch.bytes, batch.len, error);
}

struct dsdn_view dsdn_publisher_proposal(const struct dsdn_publisher *p)
{
    return (struct dsdn_view){p->proposal.bytes, p->proposal.len};
}

int dsdn_publisher_signed(struct dsdn_publisher *p, const struct dsdn_batch *batch, struct dsdn_error *error)
{
    const struct dsdn_header *h = &batch->header;
    if (p->flight_cnt || h->sequence != p->base_next || !dsdn_equal32(h->prev, p->base_hash)) return DSDN_OK;
    p->signed_batch.len = 0;
    int rc = dsdn_buffer_add(&p->signed_batch, batch->bytes, batch->len, error);
    if (rc) return rc;
    publisher_flight_add(p, h, batch->hash, batch->len);
    p->proposal.len = 0;
    p->made++;
    return DSDN_OK;
}

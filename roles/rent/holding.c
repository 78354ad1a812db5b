/* holding.c: nodes earn by the live replicas that they keep. */
#include "roles/receipts/effects.h"
#include "roles/rent/effects.h"
#include "roles/rent/rent.h"
#include "roles/rules.h"

static const struct dsdn_row_object *object_of(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object);
}

/* Bytes for which the copy of a chunk is paid. */
static uint64_t paid_size(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_rent_size(dsdn_chunk_at(s, chunk)->size, 1);
}

static bool runs(const struct dsdn_state *s, const struct dsdn_row_lease *lease)
{
    return (lease->look_ms || dsdn_state_v3(s)) && !lease->over;
}

static uint32_t holding_make(struct dsdn_context *c, struct dsdn_row_lease *lease, const uint8_t node[32])
{
    uint8_t key[dsdn_KEY_LEN_holding];
    memcpy(key, lease->owner, 32);
    memcpy(key + 32, node, 32);
    uint32_t row = dsdn_holding_insert(c->state, key);
    struct dsdn_row_holding *h = dsdn_holding_edit(c->state, row);
    h->index = lease->index;
    h->paid_ms = c->time_ms;
    lease->holdings++;
    return row;
}

uint32_t dsdn_holding_grow(struct dsdn_context *c, struct dsdn_row_lease *lease, const uint8_t node[32], uint64_t bytes)
{
    uint32_t held = dsdn_holding_row(c->state, lease->owner, node);
    if (held == DSDN_NO_ROW) held = holding_make(c, lease, node);
    struct dsdn_row_holding *holding = dsdn_holding_edit(c->state, held);
    dsdn_holding_settle(holding, lease);
    lease->bytes = dsdn_capped_add(lease->bytes, bytes);
    holding->bytes = dsdn_capped_add(holding->bytes, bytes);
    if (holding->end_ms) dsdn_holding_edit_indexed(c->state, held)->end_ms = 0;
    return held;
}

void dsdn_holding_shrink(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t held, uint64_t bytes)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_holding *holding = dsdn_holding_edit(s, held);
    dsdn_holding_settle(holding, lease);
    lease->bytes = dsdn_capped_sub(lease->bytes, bytes);
    holding->bytes = dsdn_capped_sub(holding->bytes, bytes);
    if (!holding->bytes)
        dsdn_holding_edit_indexed(s, held)->end_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(s, claim_ms));
}

void dsdn_holding_begin(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    struct dsdn_state *s = c->state;
    if (dsdn_replica_at(s, rows->replica)->earns) return;
    const struct dsdn_row_node *node = dsdn_node_at(s, rows->node);
    const struct dsdn_row_object *object = object_of(s, rows->chunk);
    uint32_t row = dsdn_equal32(object->owner, node->operator) ? DSDN_NO_ROW : dsdn_object_lease(s, object);
    if (row == DSDN_NO_ROW || !runs(s, dsdn_lease_at(s, row))) return;

    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    uint64_t size = paid_size(s, rows->chunk);
    dsdn_holding_grow(c, lease, node->id, size);
    dsdn_replica_edit(s, rows->replica)->earns = 1;
    if (dsdn_rule(c, lease_is_reviewed_when_due)) dsdn_lease_wake(c, row);
    if (dsdn_rule(c, rent_is_pooled)) dsdn_pot_begin(c, rows, size);
}

/* What the node earned by a replica, at the present price, since it was last proven or, if that was later, collected. */
static dsdn_u128 unproven(const struct dsdn_context *c, const struct dsdn_row_lease *lease,
                          const struct dsdn_row_holding *holding, uint64_t proven_ms, uint64_t size)
{
    uint64_t from_ms = proven_ms > holding->paid_ms ? proven_ms : holding->paid_ms;
    uint64_t seconds = dsdn_capped_sub(c->time_ms / 1000, from_ms / 1000);
    dsdn_u128 earned = (dsdn_u128)lease->price * size * seconds;
    return earned < dsdn_rent_used(holding) ? earned : dsdn_rent_used(holding);
}

enum end { CLOSED, LOST, DISPLACED };

static void stop_earning(struct dsdn_context *c, const struct dsdn_replica_rows *rows, enum end end)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_replica *replica = dsdn_replica_at(s, rows->replica);
    if (!replica->earns) return;
    dsdn_replica_edit(s, rows->replica)->earns = 0;
    uint32_t row = dsdn_object_lease(s, object_of(s, rows->chunk));
    uint32_t held = row == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_holding_row(s, dsdn_lease_at(s, row)->owner, replica->node);
    if (held == DSDN_NO_ROW) return; /* a checkpoint made it up */

    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    struct dsdn_row_holding *holding = dsdn_holding_edit(s, held);
    uint64_t size = paid_size(s, rows->chunk);
    dsdn_lease_settle(s, lease, c->time_ms);
    dsdn_holding_settle(holding, lease);
    bool lost = end == LOST;
    if (end == DISPLACED) {
        dsdn_pot_displace(c, rows, size);
    } else if (dsdn_rule(c, rent_is_pooled)) {
        dsdn_pot_end(c, rows, size, lost);
    } else if (lost) {
        dsdn_u128 back = unproven(c, lease, holding, replica->since_ms, size);
        dsdn_rent_use(holding, dsdn_rent_used(holding) - back);
        dsdn_lease_take(lease, back);
    }
    if (lost) holding->lost_ms = c->time_ms;
    dsdn_holding_shrink(c, lease, held, size);
}

void dsdn_holding_end(struct dsdn_context *c, const struct dsdn_replica_rows *rows, bool lost)
{
    stop_earning(c, rows, lost ? LOST : CLOSED);
}

void dsdn_rent_displace(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    stop_earning(c, rows, DISPLACED);
}

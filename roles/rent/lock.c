/* lock.c: the retention lock (docs/rules/rent.md).
 *
 * A locked object moves to a fixed lease of its own, which is prepaid at a fixed price and has a key for
 * which nobody can sign.  So nothing that happens to the owner's key, account or lease affects it. */
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/rent/effects.h"
#include "roles/rent/rent.h"
#include "roles/storage/queries.h"

void dsdn_lock_lease_key(const uint8_t object[32], uint8_t key[32])
{
    dsdn_tagged("dsdn/retain/6", object, 32, key);
}

static uint32_t fixed_lease_of(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    uint8_t key[32];
    dsdn_lock_lease_key(o->object, key);
    return dsdn_lease_find(s, key);
}

uint32_t dsdn_object_lease(const struct dsdn_state *s, const struct dsdn_row_object *o)
{
    return o->locked_ms ? fixed_lease_of(s, o) : dsdn_lease_find(s, o->owner);
}

/* ---- the price ---- */

/* What a settled fixed lease lacks.  The grace period pays for outages, which lengthen the lock. */
static uint64_t lacking(const struct dsdn_state *s, const struct dsdn_row_lease *fixed, uint64_t bytes,
                        uint64_t until_ms, uint64_t time_ms)
{
    uint64_t seconds =
        dsdn_capped_sub(until_ms / 1000, time_ms / 1000) + dsdn_whole(DSDN_SETTING(s, rent_grace_ms)) / 1000;
    dsdn_u128 needed = dsdn_rent_used(fixed) + dsdn_rent_of(s, bytes, seconds);
    return dsdn_rent_units(dsdn_rent_less(needed, fixed->funds * DSDN_RENT_Q), true);
}

uint64_t dsdn_lock_estimate(const struct dsdn_state *s, uint64_t bytes, uint64_t until_ms, uint64_t time_ms)
{
    return dsdn_capped_add(lacking(s, &(struct dsdn_row_lease){.funds = 0}, bytes, until_ms, time_ms),
                           dsdn_row_price(s, 1));
}

/* With an empty slot, a thief could add chunks at the lock's expense. */
static bool is_complete(const struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    for (uint32_t index = 0; index < o->chunk_count; index++) {
        uint32_t chunk = dsdn_query_chunk(s, object, index);
        if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk) || dsdn_chunk_at(s, chunk)->open_ms)
            return false;
    }
    return o->chunk_rows == o->chunk_count;
}

dsdn_outcome dsdn_lock_price(const struct dsdn_state *s, uint32_t object, uint64_t until_ms, uint64_t time_ms,
                             uint64_t *price)
{
    *price = 0;
    if (object == DSDN_NO_ROW) return DSDN_UNMET(OBJECT_UNKNOWN);
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (dsdn_object_gone(s, o) || dsdn_lease_find(s, o->owner) == DSDN_NO_ROW)
        return DSDN_UNMET(OBJECT_UNKNOWN);
    if (!o->chunk_count || !o->rf || (uint64_t)o->chunk_count * o->rf > DSDN_LOCK_REPLICAS_MAX)
        return DSDN_RESULT(LIMIT);
    if (!is_complete(s, object)) return DSDN_UNMET(OBJECT_INCOMPLETE);
    if (until_ms <= time_ms || until_ms <= o->locked_ms || until_ms - time_ms > DSDN_LOCK_MAX_MS)
        return DSDN_UNMET(UNTIL_WRONG);
    dsdn_outcome stale = dsdn_storage_price(s) ? dsdn_tariff_refusal(s, time_ms) : DSDN_RESULT(OK);
    if (stale) return stale;

    uint32_t row = fixed_lease_of(s, o);
    struct dsdn_row_lease fixed = {.funds = 0};
    if (row != DSDN_NO_ROW) fixed = *dsdn_lease_at(s, row);
    dsdn_lease_settle(s, &fixed, time_ms);
    *price = dsdn_capped_add(lacking(s, &fixed, o->declared_bytes, until_ms, time_ms), dsdn_row_price(s, 1));
    return DSDN_RESULT(OK);
}

/* ---- moving an object between two leases ---- */

/* The replicas of an object that earn, by slot and node id. */
struct earners {
    uint32_t cnt;
    const uint8_t *node[DSDN_LOCK_REPLICAS_MAX];
    uint64_t bytes[DSDN_LOCK_REPLICAS_MAX];
};

static void add_earners(const struct dsdn_state *s, uint32_t chunk, struct earners *out)
{
    uint32_t nodes[DSDN_REPLICAS_MAX], cnt = dsdn_query_replicas(s, chunk, nodes);
    for (uint32_t i = 0; i < cnt && out->cnt < DSDN_LOCK_REPLICAS_MAX; i++) {
        uint32_t replica = dsdn_query_replica(s, chunk, nodes[i]);
        if (replica == DSDN_NO_ROW || !dsdn_replica_at(s, replica)->earns) continue;
        out->node[out->cnt] = dsdn_node_at(s, nodes[i])->id;
        out->bytes[out->cnt++] = dsdn_rent_size(dsdn_chunk_at(s, chunk)->size, 1);
    }
}

static void find_earners(const struct dsdn_state *s, uint32_t object, struct earners *out)
{
    out->cnt = 0;
    for (uint32_t index = 0; index < dsdn_object_at(s, object)->chunk_count && index < DSDN_LOCK_REPLICAS_MAX;
         index++) {
        uint32_t chunk = dsdn_query_chunk(s, object, index);
        if (chunk != DSDN_NO_ROW) add_earners(s, chunk, out);
    }
}

/* Both leases are settled.  The nodes' pots do not change, since they store what they did before. */
static void move_object(struct dsdn_context *c, uint32_t object, struct dsdn_row_lease *from,
                        struct dsdn_row_lease *to)
{
    struct earners earners;
    uint64_t declared = dsdn_object_at(c->state, object)->declared_bytes;
    from->declared = dsdn_capped_sub(from->declared, declared);
    to->declared = dsdn_capped_add(to->declared, declared);
    find_earners(c->state, object, &earners);
    for (uint32_t i = 0; i < earners.cnt; i++) {
        uint32_t held = dsdn_holding_row(c->state, from->owner, earners.node[i]);
        if (held != DSDN_NO_ROW) dsdn_holding_shrink(c, from, held, earners.bytes[i]);
        dsdn_holding_grow(c, to, earners.node[i], earners.bytes[i]);
    }
}

static struct dsdn_row_lease *edit_settled(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_lease *lease = dsdn_lease_edit(c->state, row);
    dsdn_lease_settle(c->state, lease, c->time_ms);
    return lease;
}

/* ---- the beginning ---- */

/* Each ObjectLocked reserves many holdings, but a replica moves at most twice in a batch, and each event adds
 * at most one. */
void dsdn_lock_limit_rows(const struct dsdn_state *s, uint32_t events, uint32_t *rows)
{
    uint64_t most = 2 * ((uint64_t)s->tables[dsdn_TABLE_replica].live_cnt + events);
    if (rows[dsdn_TABLE_holding] > most) rows[dsdn_TABLE_holding] = (uint32_t)most;
}

/* The end is on the fair clock, which the sequencer cannot hasten. */
static void set_end(struct dsdn_context *c, struct dsdn_row_object *o, struct dsdn_row_lease *fixed,
                    uint64_t until_ms)
{
    if (o->locked_ms)
        dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, fixed->notice_ms, DSDN_DEADLINE_retention_end, o->object,
                            32);
    o->locked_ms = until_ms;
    uint64_t due = dsdn_clock_at(c->state, until_ms);
    if (due > fixed->notice_ms) fixed->notice_ms = due; /* an outage may have postponed the old end */
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, fixed->notice_ms, DSDN_DEADLINE_retention_end, o->object, 32);
}

static void lock(struct dsdn_context *c, uint32_t object, uint64_t until_ms, uint64_t rent)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_object *o = dsdn_object_edit(s, object);
    uint8_t key[32];
    dsdn_lock_lease_key(o->object, key);
    uint32_t own = dsdn_lease_find(s, o->owner), row = dsdn_lease_find(s, key);
    if (row == DSDN_NO_ROW) row = dsdn_lease_insert(s, key);
    struct dsdn_row_lease *fixed = edit_settled(c, row);
    uint64_t prepaid = 0; /* anybody can have paid rent to this key, and in the books that changes its owner now */
    dsdn_units_pass(s, &fixed->funds, &prepaid, fixed->funds, DSDN_MOVE_rent_prepayment);
    memcpy(fixed->fixed_for, o->owner, 32);
    dsdn_units_pass(s, &prepaid, &fixed->funds, prepaid, DSDN_MOVE_rent_prepayment);
    fixed->over = 0;
    fixed->price = dsdn_storage_price(s);
    dsdn_units_hold(s, o->owner, &fixed->funds, rent, DSDN_MOVE_rent_prepayment);
    if (!o->locked_ms) {
        struct dsdn_row_lease *from = edit_settled(c, own);
        move_object(c, object, from, fixed);
        from->locked = dsdn_capped_add(from->locked, o->declared_bytes);
        dsdn_lease_schedule(c, own);
    }
    set_end(c, o, fixed, until_ms);
    dsdn_lease_schedule(c, row);
}

dsdn_outcome dsdn_reduce_object_locked(struct dsdn_context *c, const struct dsdn_ev_object_locked *e)
{
    const struct dsdn_state *s = c->state;
    uint32_t object = dsdn_query_object(s, c->author, e->object);
    uint64_t price;
    dsdn_outcome refusal = dsdn_lock_price(s, object, e->until, c->time_ms, &price);
    if (refusal) return refusal;
    if (e->max_fee.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (price > e->max_fee.units) return dsdn_above_max_fee(s, price, e->max_fee.units);
    if (price > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, price);

    lock(c, object, e->until, price - dsdn_row_price(s, 1));
    return dsdn_price(c, 1);
}

/* ---- the end ---- */

/* Inserts one of the holdings that the owner's lease lacks for the object, and returns whether it has them
 * all now.  Only one, because the engine reserves the rows of the largest kind for every deadline of a batch.
 */
static bool prepare_holdings(struct dsdn_context *c, uint32_t object, struct dsdn_row_lease *own)
{
    struct earners earners;
    bool inserted = false;
    find_earners(c->state, object, &earners);
    for (uint32_t i = 0; i < earners.cnt; i++) {
        if (dsdn_holding_row(c->state, own->owner, earners.node[i]) != DSDN_NO_ROW) continue;
        if (inserted) return false;
        dsdn_holding_shrink(c, own, dsdn_holding_grow(c, own, earners.node[i], 0), 0);
        inserted = true;
    }
    return true;
}

static void return_funds(struct dsdn_state *s, struct dsdn_row_lease *fixed, struct dsdn_row_lease *own, uint64_t units)
{
    dsdn_units_pass(s, &fixed->funds, &own->funds, units, DSDN_MOVE_refund);
}

void dsdn_fire_retention_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t object = dsdn_object_find(s, subject);
    if (object == DSDN_NO_ROW || !dsdn_object_at(s, object)->locked_ms) return;
    struct dsdn_row_object *o = dsdn_object_edit(s, object);
    uint32_t own_row = dsdn_lease_find(s, o->owner), fixed_row = fixed_lease_of(s, o);
    if (own_row == DSDN_NO_ROW || fixed_row == DSDN_NO_ROW) return; /* only in an unverified checkpoint */
    struct dsdn_row_lease *own = edit_settled(c, own_row), *fixed = edit_settled(c, fixed_row);
    if (!prepare_holdings(c, object, own)) {
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, fixed->notice_ms, DSDN_DEADLINE_retention_end, subject,
                          32);
        return;
    }
    move_object(c, object, fixed, own);
    own->locked = dsdn_capped_sub(own->locked, o->declared_bytes);
    return_funds(s, fixed, own, dsdn_rent_units(dsdn_lease_left(fixed), false));
    fixed->over = 1;
    fixed->price = fixed->notice_ms = 0;
    o->locked_ms = 0;
    o->generation = own->generation;
    dsdn_lease_open(c, o->owner);
}

bool dsdn_fixed_lease_erase(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_lease *fixed = dsdn_lease_edit(s, row);
    if (!dsdn_lease_fixed(fixed) || !fixed->over || fixed->holdings) return false;
    uint32_t own = dsdn_lease_find(s, fixed->fixed_for);
    if (own == DSDN_NO_ROW || own == row) return false; /* only in an unverified checkpoint */
    return_funds(s, fixed, dsdn_lease_edit(s, own), fixed->funds);
    dsdn_lease_erase(s, row);
    dsdn_lease_schedule(c, own);
    return true;
}

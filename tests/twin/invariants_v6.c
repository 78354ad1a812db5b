/* invariants_v6.c: what holds of the engine's state after every event and deadline under protocol 6.0.0. */
#include "roles/dsdn.h"
#include "tests/twin/invariants.h"

enum { RETENTION_END = 0x0630, BAR_END = 0x0130 };

static const uint8_t nobody[32];

bool pays_for(const uint8_t lease[32], const struct dsdn_row_object *o)
{
    uint8_t fixed[32];
    if (!o->locked_ms) return dsdn_equal32(lease, o->owner);
    twin_fixed_key(o->object, fixed);
    return dsdn_equal32(lease, fixed);
}

static bool rows_counted(struct invariants *v, const struct dsdn_state *s)
{
    uint32_t all = 0;
    if (dsdn_head(s)->feature_level < 2) return true;
    for (EACH(s, dsdn_TABLE_lease, lease)) {
        const struct dsdn_row_lease *l = dsdn_lease_at(s, lease);
        uint64_t objects = 0, deposits = 0;
        for (EACH(s, dsdn_TABLE_object, row)) {
            const struct dsdn_row_object *o = dsdn_object_at(s, row);
            uint32_t chunks = 0;
            if (!dsdn_equal32(o->owner, l->owner)) continue;
            for (EACH(s, dsdn_TABLE_chunk, its)) {
                if (dsdn_chunk_at(s, its)->object != row) continue;
                chunks++;
                deposits += dsdn_chunk_at(s, its)->deposit;
            }
            if (chunks != o->chunk_rows) return BROKEN(v, "an object does not count its chunk rows");
            objects++;
            deposits += o->deposit;
        }
        if (objects != l->objects || deposits != l->deposits)
            return BROKEN(v, "a lease does not count its objects or deposits");
        all += l->objects;
    }
    return all == s->tables[dsdn_TABLE_object].live_cnt || BROKEN(v, "an object without a lease");
}

static bool bars_hold(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_worker, row)) {
        const struct dsdn_row_node *n = dsdn_node_at(s, dsdn_node_find(s, dsdn_worker_at(s, row)->node));
        if (n->barred_until &&
            (dsdn_worker_at(s, row)->on_ring || !has_deadline(s, 2, n->barred_until, BAR_END, n->id, 32)))
            return BROKEN(v, "a barred node is on the ring of workers, or is barred for ever");
    }
    return true;
}

/* ---- locks ---- */

/* Checks that a locked object is whole and has its lease and deadline, and describes it. */
static bool lock_described(struct invariants *v, const struct dsdn_state *s, uint32_t object,
                           struct watched_lock *lock)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    uint8_t key[32];
    twin_fixed_key(o->object, key);
    if (dsdn_lease_find(s, key) == DSDN_NO_ROW) return BROKEN(v, "a locked object has no lease");
    const struct dsdn_row_lease *l = dsdn_lease_at(s, dsdn_lease_find(s, key));
    if (l->over || l->arrears_end_ms || !dsdn_equal32(l->fixed_for, o->owner))
        return BROKEN(v, "the lease of a lock is not in force");
    if (!has_deadline(s, 0, l->notice_ms, RETENTION_END, o->object, 32))
        return BROKEN(v, "a lock never ends");
    if (o->deleted || o->chunk_rows != o->chunk_count)
        return BROKEN(v, "a locked object is deleted or incomplete");
    *lock = (struct watched_lock){.until = o->locked_ms, .due = l->notice_ms, .price = l->price};
    memcpy(lock->object, o->object, 32);
    for (EACH(s, dsdn_TABLE_chunk, row)) {
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
        if (c->object != object) continue;
        if (c->deleted || c->life != o->life) return BROKEN(v, "a chunk of a locked object is obsolete");
        lock->chunks += dsdn_load64(c->chunk);
        lock->live += c->live_cnt;
        lock->replicas += (uint32_t)c->holders_cnt + c->suspects_cnt;
    }
    return true;
}

static bool lock_kept(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step,
                      const struct watched_lock *was)
{
    uint32_t row = dsdn_object_find(s, was->object);
    if (row == DSDN_NO_ROW) return BROKEN(v, "a locked object was erased");
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    if (!o->locked_ms) {
        bool due = step->kind == DSDN_STEP_DEADLINE && step->number == RETENTION_END &&
                   v->now >= was->until && dsdn_clock_at(s, v->now) >= was->due;
        bool kept =
            !o->deleted && o->generation == dsdn_lease_at(s, dsdn_lease_find(s, o->owner))->generation;
        return (due && kept) || BROKEN(v, "a lock ended early, or its object went with it");
    }
    struct watched_lock is;
    if (!lock_described(v, s, row, &is)) return false;
    const struct dsdn_op *op = step->kind == DSDN_STEP_EVENT ? &v->batch->ops[step->number] : NULL;
    bool by_owner = op && dsdn_equal32(op->author, o->owner),
         extended = by_owner && op->event == dsdn_EVENT_object_locked && !step->outcome;
    if (is.until < was->until || is.due < was->due) return BROKEN(v, "a lock became shorter");
    if (!extended && (is.price != was->price || is.until != was->until))
        return BROKEN(v, "the terms of a lock changed");
    if (is.chunks != was->chunks) return BROKEN(v, "a locked object has other chunks");
    if (by_owner && dsdn_node_find(s, o->owner) == DSDN_NO_ROW &&
        (is.replicas < was->replicas || is.live < was->live))
        return BROKEN(v, "the owner removed a replica of a locked object");
    return true;
}

static bool locks_hold(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    uint32_t running = 0;
    for (uint32_t i = 0; i < v->lock_cnt; i++)
        if (!lock_kept(v, s, step, &v->locks[i])) return false;
    v->lock_cnt = 0;
    for (EACH(s, dsdn_TABLE_object, row)) {
        if (!dsdn_object_at(s, row)->locked_ms) continue;
        if (v->lock_cnt == LOCKS_WATCHED) return BROKEN(v, "too many locks for this check");
        if (!lock_described(v, s, row, &v->locks[v->lock_cnt++])) return false;
    }
    for (EACH(s, dsdn_TABLE_lease, row)) {
        const struct dsdn_row_lease *l = dsdn_lease_at(s, row);
        if (dsdn_equal32(l->fixed_for, nobody)) continue;
        if (!l->review_ms) return BROKEN(v, "a fixed lease will never be erased");
        running += !l->over;
    }
    return running == v->lock_cnt || BROKEN(v, "a fixed lease runs without a lock");
}

bool invariants_v6(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    return rows_counted(v, s) && bars_hold(v, s) && locks_hold(v, s, step);
}

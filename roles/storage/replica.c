/* replica.c: replicas: assigned -> live -> suspect -> live or removed (docs/rules/storage.md, section
 * Replicas).
 *
 * The authority proposes, the state disposes: an assignment is one of the nodes that placement.c plans now, a
 * heal copies from the source it names.  So who publishes decides when, never where.  From version 2 on nobody's
 * word makes a live replica suspect, the node's own apart: others ask, and it answers by a proof. */
#include "roles/storage/effects.h"

#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/receipts/effects.h"
#include "roles/registry/effects.h"
#include "roles/registry/queries.h"
#include "roles/rent/effects.h"
#include "roles/rules.h"
#include "roles/storage/chunk.h"
#include "roles/storage/copies.h"
#include "roles/storage/placement.h"
#include "roles/storage/seniority.h"
#include "roles/storage/spread.h"
#include "roles/storage/stripe.h"
#include "statemachine/clock.h"

/* ---- sets of nodes in a chunk's row ---- */

static void set_add(uint32_t *rows, uint8_t *cnt, uint32_t node)
{
    rows[(*cnt)++] = node;
}

static void set_remove(uint32_t *rows, uint8_t *cnt, uint32_t node)
{
    for (uint8_t i = 0; i < *cnt; i++)
        if (rows[i] == node) {
            rows[i] = rows[--*cnt];
            rows[*cnt] = 0;
            return;
        }
}

static void holder_add(struct dsdn_row_chunk *k, uint32_t node)
{
    set_add(k->holders, &k->holders_cnt, node);
}
static void holder_remove(struct dsdn_row_chunk *k, uint32_t node)
{
    set_remove(k->holders, &k->holders_cnt, node);
}
static void suspect_add(struct dsdn_row_chunk *k, uint32_t node)
{
    set_add(k->suspects, &k->suspects_cnt, node);
}
static void suspect_remove(struct dsdn_row_chunk *k, uint32_t node)
{
    set_remove(k->suspects, &k->suspects_cnt, node);
}

/* The deadline that a replica has while deadline_ms is not 0: an assigned one to become live, a live one to answer, a
 * suspect one to come back if it was the last. */
static void deadline_of(struct dsdn_context *c, const struct dsdn_row_replica *r, struct dsdn_deadline *out)
{
    bool asked = r->state == DSDN_REPLICA_LIVE;
    uint16_t kind = asked                              ? DSDN_DEADLINE_answer_end
                    : r->state == DSDN_REPLICA_SUSPECT ? DSDN_DEADLINE_abandon_end
                                                       : DSDN_DEADLINE_assignment_end;
    bool extended = asked || dsdn_rule(c, outage_extends_replica_deadlines);
    dsdn_deadline_make(c, extended ? DSDN_CLOCK_OBJECTION : DSDN_CLOCK_TIME, r->deadline_ms, kind, r,
                       dsdn_KEY_LEN_replica, out);
}

/* Counts a replica in (1) or out (-1) of its node's liable_cnt: those that are live, or suspect with a deadline. */
static void liable_add(struct dsdn_context *c, uint32_t node, int by)
{
    if (dsdn_rule(c, replicas_outlast_service) && node != DSDN_NO_ROW)
        dsdn_node_edit(c->state, node)->liable_cnt += (uint32_t)by;
}

static void deadline_end(struct dsdn_context *c, struct dsdn_row_replica *r)
{
    struct dsdn_deadline end;
    if (!r->deadline_ms) return;
    deadline_of(c, r, &end);
    dsdn_deadline_drop(c, &end);
    r->deadline_ms = 0;
    if (r->state == DSDN_REPLICA_SUSPECT) liable_add(c, dsdn_node_find(c->state, r->node), -1);
}

void dsdn_replica_deadline(struct dsdn_context *c, uint32_t replica, uint64_t due)
{
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, replica);
    struct dsdn_deadline end;
    deadline_end(c, r);
    if (!due) return;
    r->deadline_ms = due;
    if (r->state == DSDN_REPLICA_SUSPECT) liable_add(c, dsdn_node_find(c->state, r->node), 1);
    deadline_of(c, r, &end);
    dsdn_deadline_put(c, &end);
}

static void replica_move(struct dsdn_context *c, struct dsdn_row_replica *r, uint8_t state)
{
    r->state = state;
    r->since_ms = c->time_ms;
    r->state_ordinal = c->ordinal;
}

static bool has_all_copies(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_copies_staying(s, chunk) >= dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
}

/* An assigned or suspect replica, whose deadline is gone, becomes live. */
static void replica_live(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(c->state, rows->chunk);
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, rows->replica);
    uint64_t start_ms = r->earns_ms, lost_ms = r->since_ms;
    if (r->state == DSDN_REPLICA_SUSPECT) {
        if (dsdn_rule(c, log_manages_copies) && dsdn_copies_replaced(c->state, rows))
            dsdn_replica_mark(c->state, rows, DSDN_LEAVING_REPLACED);
        suspect_remove(k, rows->node);
        holder_add(k, rows->node);
    }
    if (r->state == DSDN_REPLICA_ASSIGNED) dsdn_rebuild_failures_clear(c->state, rows->chunk);
    k->live_cnt++;
    liable_add(c, rows->node, 1);
    k->open_ms = 0;
    replica_move(c, r, DSDN_REPLICA_LIVE);
    if (dsdn_rule(c, log_manages_copies)) {
        if (!r->seniority && !r->leaving) r->seniority = c->ordinal;
        dsdn_copies_trim(c, rows->chunk);
        if ((k->refusals || !dsdn_zero32(k->declined)) && has_all_copies(c->state, rows->chunk)) {
            memset(k->declined, 0, 32);
            k->turn = k->refusals = 0;
        }
        if (dsdn_query_replica(c->state, rows->chunk, rows->node) == DSDN_NO_ROW) return; /* it was the surplus one */
    }
    dsdn_rent_begin(c, rows);
    if (start_ms) dsdn_pot_restore(c, rows, start_ms, lost_ms);
}

/* What the node holds grew or shrank by one replica of `size` bytes: whether it has room for another decides
 * its place on the ring. */
static void node_take(struct dsdn_state *s, uint32_t node, uint32_t size)
{
    struct dsdn_row_node *n = dsdn_node_edit(s, node);
    n->replica_cnt++;
    n->used_bytes += size;
    dsdn_node_ring(s, node);
}

static void node_release(struct dsdn_state *s, uint32_t node, uint32_t size)
{
    struct dsdn_row_node *n = dsdn_node_edit(s, node);
    n->replica_cnt--;
    n->used_bytes -= size;
    dsdn_node_ring(s, node);
}

void dsdn_replica_close(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    struct dsdn_state *s = c->state;
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, rows->chunk);
    uint8_t state = dsdn_replica_at(s, rows->replica)->state;
    deadline_end(c, dsdn_replica_edit(s, rows->replica));
    if (state == DSDN_REPLICA_LIVE) k->live_cnt--;
    if (state == DSDN_REPLICA_LIVE) liable_add(c, rows->node, -1);
    dsdn_rent_end(c, rows, false);
    dsdn_replica_mark(s, rows, DSDN_LEAVING_NO);
    if (state == DSDN_REPLICA_SUSPECT)
        suspect_remove(k, rows->node);
    else
        holder_remove(k, rows->node);
    node_release(s, rows->node, k->size);
    dsdn_replica_erase(s, rows->replica);
    if (dsdn_rule(c, deleted_chunk_ends_with_last_replica) && !dsdn_chunk_held(k) &&
        dsdn_chunk_to_go(s, rows->chunk))
        dsdn_chunk_go(s, rows->chunk);
}

/* A live replica is suspect.  From version 2 on that draws anew what proves it: nobody could prepare for it. */
static void replica_suspect(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(c->state, rows->chunk);
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, rows->replica);
    uint64_t start_ms = dsdn_rule(c, rent_is_pooled) ? dsdn_pot_weight_start(c->state, rows->replica) : 0;
    dsdn_rent_end(c, rows, true);
    r->earns_ms = start_ms;
    /* Otherwise it could wait as a suspect for a more senior one to go, and then displace that one's successor. */
    if (r->seniority && !dsdn_replica_protected(c->state, rows->chunk, rows->node)) r->seniority = 0;
    dsdn_replica_mark(c->state, rows, DSDN_LEAVING_NO);
    holder_remove(k, rows->node);
    suspect_add(k, rows->node);
    k->live_cnt--;
    liable_add(c, rows->node, -1);
    deadline_end(c, r);
    if (dsdn_rule(c, suspect_returns_by_proof)) memcpy(r->origin_hash, c->origin.hash, 32);
    replica_move(c, r, DSDN_REPLICA_SUSPECT);
    if (dsdn_rule(c, log_manages_copies)) dsdn_copies_lost(c, rows);
}

void dsdn_replica_set_aside(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    dsdn_rent_end(c, rows, false);
    replica_suspect(c, rows);
}

void dsdn_replica_lose(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    if (dsdn_chunk_at(c->state, rows->chunk)->suspects_cnt < DSDN_SUSPECT_MAX)
        replica_suspect(c, rows);
    else if (dsdn_rule(c, lost_replica_waits_for_room)) {
        dsdn_rent_end(c, rows, true);
        dsdn_replica_deadline(c, rows->replica, 0);
        dsdn_replica_mark(c->state, rows, DSDN_LEAVING_LOST);
    } else {
        dsdn_rent_end(c, rows, true);
        dsdn_replica_close(c, rows);
    }
}

/* ---- assignment ---- */

struct plan {
    uint32_t chunk, node, from; /* rows; from: of a heal, else DSDN_NO_ROW */
    const uint8_t *key;         /* chunk || node */
    uint64_t hash;              /* of the key */
    uint64_t deadline_ms;
};

static bool zone_taken(const struct dsdn_state *s, const struct dsdn_row_chunk *k, uint32_t zone)
{
    for (uint8_t i = 0; i < k->holders_cnt; i++)
        if (dsdn_node_at(s, k->holders[i])->zone == zone) return true;
    return false;
}

static dsdn_outcome assign(struct dsdn_context *c, const struct plan *plan)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_chunk *known = dsdn_chunk_at(s, plan->chunk);
    struct dsdn_deadline end; /* looked for now, needed at the end */
    uint64_t due = dsdn_capped_sub(plan->deadline_ms, c->time_ms - dsdn_clock(c)); /* events give batch time */
    bool extended = dsdn_rule(c, outage_extends_replica_deadlines);
    dsdn_deadline_make(c, extended ? DSDN_CLOCK_OBJECTION : DSDN_CLOCK_TIME, due,
                       DSDN_DEADLINE_assignment_end, plan->key, dsdn_KEY_LEN_replica, &end);
    uint32_t row = dsdn_replica_find_hashed(s, plan->key, plan->hash);
    if (row != DSDN_NO_ROW) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        bool same = r->state == DSDN_REPLICA_ASSIGNED && r->deadline_ms == due && r->heal_from == plan->from;
        return same ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    }
    if (dsdn_chunk_to_go(s, plan->chunk)) return DSDN_UNMET(DELETE_REQUESTED);
    if (plan->deadline_ms <= c->time_ms) return DSDN_UNMET(DEADLINE_PAST);
    const struct dsdn_row_node *node = dsdn_node_at(s, plan->node);
    dsdn_outcome can = dsdn_gate_store(node, known->size, c->time_ms);
    if (can) return can;
    if (!dsdn_placement_want(s, plan->chunk)) return DSDN_UNMET(REPLICAS_ENOUGH);
    if (dsdn_rule(c, placement_spreads_operators)) {
        if ((can = dsdn_spread_check(s, c->time_ms, plan->chunk, plan->node))) return can;
    } else if (!dsdn_placement_has(c, plan->chunk, plan->node))
        return zone_taken(s, known, node->zone) ? DSDN_UNMET(ZONE_TAKEN) : DSDN_UNMET(NOT_PLANNED);

    if (dsdn_spread_in_turn(known)) {
        uint32_t turn = dsdn_spread_next_turn(s, c->time_ms, plan->chunk);
        dsdn_chunk_edit(s, plan->chunk)->turn = turn;
    }
    struct dsdn_row_replica *r = dsdn_replica_edit(s, dsdn_replica_insert_hashed(s, plan->key, plan->hash));
    replica_move(c, r, DSDN_REPLICA_ASSIGNED);
    r->heal_from = plan->from;
    r->deadline_ms = due;
    r->shows_bytes = dsdn_rule(c, proof_shows_bytes);
    r->assigned_ordinal = c->ordinal;
    memcpy(r->origin_hash, c->origin.hash, 32);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, plan->chunk);
    holder_add(k, plan->node);
    node_take(s, plan->node, k->size);
    dsdn_deadline_put(c, &end);
    return DSDN_RESULT(OK);
}

static void pair(uint8_t key[64], const uint8_t *chunk, const uint8_t *node)
{
    memcpy(key, chunk, 32);
    memcpy(key + 32, node, 32);
}

dsdn_outcome dsdn_reduce_replica_assigned(struct dsdn_context *c, const struct dsdn_ev_replica_assigned *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[64];
    pair(key, e->chunk, e->node);
    struct plan plan = {.chunk = dsdn_chunk_find_hashed(s, e->chunk, c->hash[0]),
                        .node = dsdn_node_find_hashed(s, e->node, c->hash[1]),
                        .from = DSDN_NO_ROW,
                        .key = key,
                        .hash = c->hash[2],
                        .deadline_ms = e->deadline};
    if (plan.chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
    if (plan.node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    const uint8_t *zone = dsdn_zone_at(s, dsdn_node_at(s, plan.node)->zone)->name; /* zero-padded, 32 bytes */
    if (memcmp(zone, e->zone.bytes, e->zone.len) != 0 || (e->zone.len < 32 && zone[e->zone.len] != 0))
        return DSDN_UNMET(ZONE_MISMATCH);
    return assign(c, &plan);
}

dsdn_outcome dsdn_reduce_heal_assigned(struct dsdn_context *c, const struct dsdn_ev_heal_assigned *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[64], source_key[64];
    pair(key, e->chunk, e->to);
    pair(source_key, e->chunk, e->from);
    struct plan plan = {.chunk = dsdn_chunk_find_hashed(s, e->chunk, c->hash[0]),
                        .node = dsdn_node_find_hashed(s, e->to, c->hash[1]),
                        .key = key,
                        .hash = c->hash[2],
                        .deadline_ms = e->deadline};
    if (plan.chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
    if (plan.node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    uint32_t source = dsdn_replica_find(s, source_key);
    if (source == DSDN_NO_ROW || dsdn_replica_at(s, source)->state != DSDN_REPLICA_LIVE)
        return DSDN_UNMET(SOURCE_NOT_LIVE);
    plan.from = dsdn_node_find(s, e->from); /* a live replica has a node, unless a checkpoint made it up */
    if (plan.from == DSDN_NO_ROW || plan.from != dsdn_heal_source(s, plan.chunk))
        return DSDN_UNMET(SOURCE_NOT_PLANNED);
    return assign(c, &plan);
}

/* ---- deadlines ---- */

/* The replica that a deadline speaks of, if it is in this state. */
static bool find_due(const struct dsdn_state *s, const uint8_t subject[72], uint8_t state, struct dsdn_replica_rows *f)
{
    f->replica = dsdn_replica_find(s, subject);
    if (f->replica == DSDN_NO_ROW || dsdn_replica_at(s, f->replica)->state != state) return false;
    f->chunk = dsdn_chunk_find(s, subject);
    f->node = dsdn_node_find(s, subject + 32);
    return f->chunk != DSDN_NO_ROW && f->node != DSDN_NO_ROW;
}

/* Nobody brought a chunk for long enough: it goes.  Otherwise it gets another place, so that a node that fetches nothing
 * is not planned for ever. */
static void chunk_lapse(struct dsdn_context *c, uint32_t chunk)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(c->state, chunk);
    uint64_t expiry = dsdn_time_after(k->open_ms, DSDN_SETTING(c->state, bring_ms));
    if (!dsdn_chunk_held(k) && k->open_ms && expiry <= c->time_ms)
        dsdn_chunk_go(c->state, chunk);
    else
        k->place = dsdn_chunk_place_next(k);
}

static bool had_time(const struct dsdn_context *c, const struct dsdn_replica_rows *f)
{
    enum { LEAST_MS = 60000 };
    return dsdn_time_after(dsdn_replica_at(c->state, f->replica)->since_ms, LEAST_MS) <= c->time_ms;
}

/* A node is not to blame for an upload that never came. */
static void note_refusal(struct dsdn_context *c, const struct dsdn_replica_rows *f, bool by_node)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(c->state, f->chunk);
    bool counts = dsdn_rule(c, refused_chunk_asks_in_turn) && (by_node || (!k->open_ms && had_time(c, f))) &&
                  !has_all_copies(c->state, f->chunk);
    if (by_node || counts) memcpy(k->declined, dsdn_node_at(c->state, f->node)->id, 32);
    if (counts && !dsdn_spread_in_turn(k)) k->refusals++;
    if (dsdn_spread_in_turn(k)) memset(k->declined, 0, 32);
}

static void end_assignment(struct dsdn_context *c, const struct dsdn_replica_rows *f, bool by_node)
{
    note_refusal(c, f, by_node);
    bool stays = !dsdn_chunk_to_go(c->state, f->chunk);
    dsdn_replica_close(c, f);
    if (dsdn_rule(c, expired_assignment_moves_chunk) && stays) chunk_lapse(c, f->chunk);
}

/* If every withdrawal moved the chunk, the sequencer could draw positions until it liked one, all in one batch. */
static void withdraw_assignment(struct dsdn_context *c, const struct dsdn_replica_rows *f)
{
    bool by_node = !dsdn_from_authority(c);
    if (by_node || had_time(c, f))
        end_assignment(c, f, by_node);
    else
        dsdn_replica_close(c, f);
}

void dsdn_fire_assignment_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_replica_rows f;
    if (find_due(c->state, subject, DSDN_REPLICA_ASSIGNED, &f)) end_assignment(c, &f, false);
}

void dsdn_fire_answer_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_replica_rows f;
    if (find_due(c->state, subject, DSDN_REPLICA_LIVE, &f) && dsdn_replica_at(c->state, f.replica)->deadline_ms)
        dsdn_replica_lose(c, &f);
}

/* ---- from assignment to removal ---- */

/* All replica events name (chunk, node); their TOUCH lines are chunk, node, replica in this order. */
static dsdn_outcome find(const struct dsdn_context *c, const uint8_t *chunk, const uint8_t *node,
                         struct dsdn_replica_rows *f)
{
    const struct dsdn_state *s = c->state;
    uint8_t key[64];
    pair(key, chunk, node);
    f->chunk = dsdn_chunk_find_hashed(s, chunk, c->hash[0]);
    if (f->chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
    f->node = dsdn_node_find_hashed(s, node, c->hash[1]);
    if (f->node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    f->replica = dsdn_replica_find_hashed(s, key, c->hash[2]);
    return f->replica == DSDN_NO_ROW ? DSDN_UNMET(REPLICA_UNKNOWN) : DSDN_RESULT(OK);
}

/* The first proof of an assigned replica; from version 2 on also the answer of one that was asked or is suspect. */
dsdn_outcome dsdn_reduce_replica_added(struct dsdn_context *c, const struct dsdn_ev_replica_added *e)
{
    if (!dsdn_equal32(c->author, e->node)) return DSDN_RESULT(NOT_AUTHORISED);
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, f.chunk);
    const struct dsdn_row_replica *r = dsdn_replica_at(s, f.replica);
    bool live = r->state == DSDN_REPLICA_LIVE, suspect = r->state == DSDN_REPLICA_SUSPECT;
    if (!dsdn_equal32(k->leaf_root, e->leaf_root)) return DSDN_RESULT_BY(s, CONFLICT, k->leaf_root);
    if (live && !r->deadline_ms) return DSDN_RESULT(NO_EFFECT); /* nobody asked */
    if (suspect && !dsdn_rule(c, suspect_returns_by_proof))
        return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, f.replica)->state);
    bool any_status = live || (suspect && dsdn_reserve_backs(s, dsdn_node_at(s, f.node)));
    if (!any_status && dsdn_node_at(s, f.node)->status != DSDN_NODE_ACTIVE) return DSDN_UNMET(NODE_STATUS);
    if (dsdn_chunk_to_go(s, f.chunk)) return DSDN_UNMET(DELETE_REQUESTED);
    if (suspect && (known = dsdn_seniority_return(s, f.chunk, f.node))) return known;
    struct dsdn_deadline end; /* looked for now, needed at the end */
    deadline_of(c, r, &end);
    dsdn_outcome shown = dsdn_possession_shown(c, k, r, e);
    if (shown) return shown;
    if (suspect && k->holders_cnt == DSDN_HOLDER_MAX) {
        struct dsdn_replica_rows displaced;
        if (!dsdn_rule(c, log_manages_copies) || !dsdn_copies_displaced(s, &f, &displaced))
            return DSDN_RESULT(LIMIT);
        dsdn_replica_close(c, &displaced);
    }

    struct dsdn_row_replica *replica = dsdn_replica_edit(s, f.replica);
    dsdn_deadline_drop(c, &end);
    if (suspect && replica->deadline_ms) liable_add(c, f.node, -1);
    replica->deadline_ms = 0;
    if (live) {
        replica->since_ms = c->time_ms; /* it was live all the time */
        if (dsdn_rule(c, rent_is_pooled)) dsdn_draw_proven(c, &f);
        if (replica->leaving) dsdn_replica_mark(s, &f, DSDN_LEAVING_REPLACED);
        dsdn_rent_begin(c, &f);
    } else
        replica_live(c, &f);
    return DSDN_RESULT(OK);
}

/* Does the row say what the reason claims?  Nobody drops a replica for a reason of his own. */
static dsdn_outcome removal_rule(const struct dsdn_state *s, const struct dsdn_replica_rows *f,
                                 uint8_t reason)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, f->chunk);
    uint8_t state = dsdn_replica_at(s, f->replica)->state, rf = dsdn_object_at(s, k->object)->rf;
    switch (reason) {
    case DSDN_REMOVED_DELETED: return dsdn_chunk_to_go(s, f->chunk) ? DSDN_RESULT(OK) : DSDN_UNMET(DELETE_NOT_REQUESTED);
    case DSDN_REMOVED_SURPLUS:
        if (state == DSDN_REPLICA_ASSIGNED) return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, f->replica)->state);
        return k->live_cnt - (state == DSDN_REPLICA_LIVE) >= rf ? DSDN_RESULT(OK)
                                                                : DSDN_UNMET(REPLICA_NOT_SURPLUS);
    case DSDN_REMOVED_FAILED: return state == DSDN_REPLICA_SUSPECT ? DSDN_RESULT(OK) : DSDN_UNMET(REPLICA_NOT_SUSPECT);
    default: /* LEFT */
        return dsdn_node_at(s, f->node)->status == DSDN_NODE_CLOSED ? DSDN_RESULT(OK)
                                                                    : DSDN_UNMET(NODE_NOT_CLOSED);
    }
}

/* Whoever pays for a replica may end it, where the node itself should have. */
static bool pays(const struct dsdn_context *c, const struct dsdn_ev_replica_removed *e)
{
    bool allowed = dsdn_rule(c, owner_removes_for_any_reason) ||
                   (dsdn_rule(c, owner_removes_needless_replicas) && dsdn_rent_known(c->state) &&
                    e->reason <= DSDN_REMOVED_SURPLUS);
    if (!allowed) return false;
    uint32_t chunk = dsdn_chunk_find_hashed(c->state, e->chunk, c->hash[0]);
    return chunk != DSDN_NO_ROW &&
           dsdn_equal32(c->author, dsdn_object_at(c->state, dsdn_chunk_at(c->state, chunk)->object)->owner);
}

dsdn_outcome dsdn_reduce_replica_removed(struct dsdn_context *c, const struct dsdn_ev_replica_removed *e)
{
    const struct dsdn_state *s = c->state;
    bool as_owner = !dsdn_from_authority(c) && !dsdn_equal32(c->author, e->node);
    if (as_owner && !pays(c, e)) return DSDN_RESULT(NOT_AUTHORISED);
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    if (as_owner && dsdn_object_at(s, dsdn_chunk_at(s, f.chunk)->object)->locked_ms) return DSDN_UNMET(OBJECT_LOCKED);
    if (!as_owner && e->reason == DSDN_REMOVED_FAILED && dsdn_rule(c, assignments_can_be_withdrawn) &&
        dsdn_replica_at(s, f.replica)->state == DSDN_REPLICA_ASSIGNED) {
        withdraw_assignment(c, &f);
        return DSDN_RESULT(OK);
    }
    if (dsdn_rule(c, log_manages_copies)) return dsdn_copies_remove(c, &f, e->reason);
    dsdn_outcome rule = removal_rule(c->state, &f, e->reason);
    if (rule) return rule;
    dsdn_replica_close(c, &f);
    return DSDN_RESULT(OK);
}

/* ---- missing, and back ---- */

/* Version 1: any Active node is believed. */
static dsdn_outcome missing_believed(struct dsdn_context *c, const struct dsdn_ev_replica_missing_reported *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_from_authority(c)) {
        uint32_t reporter = dsdn_node_find(s, c->author);
        if (reporter == DSDN_NO_ROW || dsdn_node_at(s, reporter)->status != DSDN_NODE_ACTIVE)
            return DSDN_RESULT(NOT_AUTHORISED);
    }
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    uint8_t state = dsdn_replica_at(s, f.replica)->state;
    if (state == DSDN_REPLICA_SUSPECT) return DSDN_RESULT(NO_EFFECT);
    if (state != DSDN_REPLICA_LIVE) return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, f.replica)->state);
    if (dsdn_chunk_at(s, f.chunk)->suspects_cnt == DSDN_SUSPECT_MAX)
        return DSDN_RESULT_BY(s, LIMIT, dsdn_chunk_at(s, f.chunk)->suspects_cnt);
    replica_suspect(c, &f);
    return DSDN_RESULT(OK);
}

/* Who may ask for a proof of a replica of this chunk, the authority and its node aside: who answers for what he asks, and
 * whose bytes they are. */
static bool may_ask(const struct dsdn_context *c, uint32_t chunk)
{
    const struct dsdn_state *s = c->state;
    if (dsdn_equal32(c->author, dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->owner)) return true;
    uint32_t row = dsdn_node_find(s, c->author);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    return node->status == DSDN_NODE_ACTIVE &&
           (node->role == DSDN_NODE_ROLE_STORAGE || node->role == DSDN_NODE_ROLE_VALIDATOR);
}

void dsdn_replica_challenge(struct dsdn_context *c, const struct dsdn_replica_rows *rows, const uint8_t seed[32])
{
    memcpy(dsdn_replica_edit(c->state, rows->replica)->origin_hash, seed, 32);
    dsdn_replica_deadline(c, rows->replica, dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, answer_ms)));
}

/* The sequencer need not wait if the node has gone out of service since its proof: the chunk may be down to one copy. */
static bool is_resting(const struct dsdn_context *c, const struct dsdn_row_replica *r, const struct dsdn_row_node *n)
{
    bool absent = n->status != DSDN_NODE_ACTIVE && r->since_ms < n->status_ms;
    if (absent && dsdn_from_authority(c) && dsdn_rule(c, absent_holder_has_no_rest)) return false;
    return dsdn_time_after(r->since_ms, DSDN_SETTING(c->state, proof_rest_ms)) > c->time_ms;
}

/* The replica stays live and has answer_ms to prove itself, by a leaf drawn now. */
static dsdn_outcome ask(struct dsdn_context *c, const struct dsdn_replica_rows *f)
{
    enum { PRICE = 10 }; /* rows: what the bytes of the answer cost as a direct bundle */
    struct dsdn_state *s = c->state;
    const struct dsdn_row_replica *known = dsdn_replica_at(s, f->replica);
    if (known->deadline_ms) return DSDN_RESULT_BY(s, NO_EFFECT, known->deadline_ms);
    if (is_resting(c, known, dsdn_node_at(s, f->node))) return DSDN_RESULT(LIMIT);
    uint64_t busy_until = dsdn_challenge_slot(s, dsdn_node_at(s, f->node), dsdn_clock(c));
    if (dsdn_rule(c, challenges_are_rate_limited) && !busy_until) return DSDN_RESULT(LIMIT);
    dsdn_outcome paid = dsdn_price(c, PRICE);
    if (paid) return paid;

    if (dsdn_rule(c, challenges_are_rate_limited)) dsdn_node_edit(s, f->node)->asked_until = busy_until;
    dsdn_replica_challenge(c, f, c->origin.hash);
    return DSDN_RESULT(OK);
}

/* From version 2 on: who lost a replica says so and is believed; all others ask. */
static dsdn_outcome missing_asked(struct dsdn_context *c, const struct dsdn_ev_replica_missing_reported *e)
{
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    bool authority = dsdn_from_authority(c), itself = !authority && dsdn_equal32(c->author, e->node);
    if (!authority && !itself && !may_ask(c, f.chunk)) return DSDN_RESULT(NOT_AUTHORISED);
    uint8_t state = dsdn_replica_at(s, f.replica)->state;
    if (state == DSDN_REPLICA_SUSPECT) return DSDN_RESULT(NO_EFFECT);
    if (state != DSDN_REPLICA_LIVE) return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, f.replica)->state);
    if (dsdn_chunk_to_go(s, f.chunk)) return DSDN_UNMET(DELETE_REQUESTED);
    if (!itself) return ask(c, &f);
    if (dsdn_chunk_at(s, f.chunk)->suspects_cnt == DSDN_SUSPECT_MAX) {
        if (!dsdn_rule(c, lost_replica_waits_for_room)) return DSDN_RESULT(LIMIT);
        if (dsdn_replica_at(s, f.replica)->leaving == DSDN_LEAVING_LOST)
            return DSDN_RESULT_BY(s, NO_EFFECT, dsdn_replica_at(s, f.replica)->leaving);
    }
    dsdn_outcome paid = dsdn_quota_use(c, dsdn_node_at(s, f.node));
    if (paid) return paid;
    dsdn_replica_edit(s, f.replica)->seniority = 0;
    dsdn_replica_lose(c, &f);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_replica_missing_reported(struct dsdn_context *c,
                                                  const struct dsdn_ev_replica_missing_reported *e)
{
    return dsdn_rule(c, missing_replica_is_challenged) ? missing_asked(c, e) : missing_believed(c, e);
}

/* The authority, which looked for itself, confirms an assigned or suspect replica.  A node cannot take this way around its
 * first proof, and from version 2 on around none; under version 1 a suspect one is back by its word. */
dsdn_outcome dsdn_reduce_replica_healed(struct dsdn_context *c, const struct dsdn_ev_replica_healed *e)
{
    if (!dsdn_from_authority(c) && !dsdn_equal32(c->author, e->node)) return DSDN_RESULT(NOT_AUTHORISED);
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    uint8_t state = dsdn_replica_at(s, f.replica)->state;
    if (state == DSDN_REPLICA_LIVE) return DSDN_RESULT(NO_EFFECT);
    if (!dsdn_rule(c, healing_needs_no_proof)) return DSDN_UNMET(PROOF_NEEDED);
    if ((state == DSDN_REPLICA_ASSIGNED || dsdn_rule(c, suspect_returns_by_proof)) && !dsdn_from_authority(c))
        return DSDN_UNMET(PROOF_NEEDED);
    if (dsdn_node_at(s, f.node)->status != DSDN_NODE_ACTIVE)
        return DSDN_UNMET_BY(s, NODE_STATUS, dsdn_node_at(s, f.node)->status);
    if (dsdn_chunk_to_go(s, f.chunk)) return DSDN_UNMET(DELETE_REQUESTED);
    if (state != DSDN_REPLICA_ASSIGNED && dsdn_chunk_at(s, f.chunk)->holders_cnt == DSDN_HOLDER_MAX)
        return DSDN_RESULT(LIMIT);

    deadline_end(c, dsdn_replica_edit(s, f.replica));
    replica_live(c, &f);
    return DSDN_RESULT(OK);
}

/* ---- handover ---- */

dsdn_outcome dsdn_reduce_replica_released(struct dsdn_context *c, const struct dsdn_ev_replica_released *e)
{
    bool authority = dsdn_from_authority(c);
    if (!authority && !dsdn_equal32(c->author, e->node)) return DSDN_RESULT(NOT_AUTHORISED);
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows f;
    dsdn_outcome known = find(c, e->chunk, e->node, &f);
    if (known) return known;
    if (dsdn_replica_at(s, f.replica)->state != DSDN_REPLICA_LIVE)
        return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, f.replica)->state);
    if (dsdn_replica_leaving(s, f.replica)) return DSDN_RESULT(NO_EFFECT);
    if (dsdn_chunk_to_go(s, f.chunk)) return DSDN_UNMET(DELETE_REQUESTED);
    if (authority && !dsdn_spread_crowded(s, c->time_ms, f.chunk, f.node)) return DSDN_UNMET(OPERATORS_SPREAD);
    dsdn_outcome paid = authority ? DSDN_RESULT(OK) : dsdn_quota_use(c, dsdn_node_at(s, f.node));
    if (paid) return paid;
    dsdn_replica_mark(s, &f, DSDN_LEAVING_REPLACED);
    dsdn_replica_edit(s, f.replica)->seniority = 0;
    return DSDN_RESULT(OK);
}

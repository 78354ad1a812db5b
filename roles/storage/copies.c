#include "roles/storage/copies.h"

#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/rent/effects.h"
#include "roles/storage/queries.h"
#include "roles/storage/seniority.h"
#include "roles/storage/stripe.h"
#include "statemachine/clock.h"

enum {
    CHALLENGE_MS = 500, /* a node answers about twenty times as fast */
    PROOFS_PER_STEP = 4 /* half of what fits into the 16 KiB that a node earns in direct_free_ms */
};

static uint32_t wanted(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->rf;
}

/* ---- queries ---- */

bool dsdn_node_leaving(const struct dsdn_state *s, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    return n->retiring || (n->status == DSDN_NODE_CLOSED && dsdn_state_v3(s));
}

bool dsdn_replica_leaving(const struct dsdn_state *s, uint32_t replica)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    uint32_t node = dsdn_node_find(s, r->node);
    return r->leaving || (node != DSDN_NO_ROW && dsdn_node_leaving(s, node));
}

/* The authority asks this of every chunk, so the replica's row is read only if the chunk has a marked one. */
static bool counts(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    if (dsdn_node_leaving(s, node)) return false;
    uint32_t replica = dsdn_chunk_at(s, chunk)->leaving_cnt ? dsdn_query_replica(s, chunk, node) : DSDN_NO_ROW;
    return replica == DSDN_NO_ROW || !dsdn_replica_at(s, replica)->leaving;
}

uint32_t dsdn_copies_counted(const struct dsdn_state *s, uint32_t chunk, uint32_t nodes[DSDN_HOLDER_MAX])
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (!nodes && !dsdn_state_v3(s)) return k->holders_cnt;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        if (!counts(s, chunk, k->holders[i])) continue;
        if (nodes) nodes[cnt] = k->holders[i];
        cnt++;
    }
    return cnt;
}

uint32_t dsdn_copies_staying(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t cnt = k->live_cnt;
    for (uint32_t i = 0; cnt && i < k->holders_cnt; i++) {
        uint32_t replica = counts(s, chunk, k->holders[i]) ? DSDN_NO_ROW : dsdn_query_replica(s, chunk, k->holders[i]);
        cnt -= replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE;
    }
    return cnt;
}

/* With rf 16 the set of holders is full, so a leaving replica has to go before its successor can be assigned. */
bool dsdn_copies_spare(const struct dsdn_state *s, uint32_t chunk, uint32_t replica)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    bool needless = r->state == DSDN_REPLICA_SUSPECT
                        ? dsdn_copies_staying(s, chunk) >= wanted(s, chunk)
                        : r->state == DSDN_REPLICA_LIVE && dsdn_chunk_at(s, chunk)->live_cnt == DSDN_HOLDER_MAX &&
                              dsdn_replica_leaving(s, replica);
    uint32_t node = needless ? dsdn_node_find(s, r->node) : DSDN_NO_ROW;
    return node != DSDN_NO_ROW && !dsdn_replica_protected(s, chunk, node);
}

uint64_t dsdn_challenge_slot(const struct dsdn_state *s, const struct dsdn_row_node *node, uint64_t now)
{
    uint64_t until = dsdn_time_after(node->asked_until > now ? node->asked_until : now, CHALLENGE_MS);
    return until <= dsdn_time_after(now, DSDN_SETTING(s, answer_ms)) ? until : 0;
}

/* ---- surplus ---- */

void dsdn_replica_mark(struct dsdn_state *s, const struct dsdn_replica_rows *rows, enum dsdn_leaving leaving)
{
    uint8_t before = dsdn_replica_at(s, rows->replica)->leaving;
    if (before == leaving) return;
    if (!before) dsdn_chunk_edit(s, rows->chunk)->leaving_cnt++;
    if (!leaving) dsdn_chunk_edit(s, rows->chunk)->leaving_cnt--;
    dsdn_replica_edit(s, rows->replica)->leaving = (uint8_t)leaving;
}

bool dsdn_copies_replaced(const struct dsdn_state *s, const struct dsdn_replica_rows *rows)
{
    if (dsdn_node_at(s, rows->node)->status != DSDN_NODE_ACTIVE) return true;
    return dsdn_copies_counted(s, rows->chunk, NULL) >= wanted(s, rows->chunk) && !dsdn_replica_protected(s, rows->chunk, rows->node);
}

/* Why a holder's replica goes before others; the highest goes first. */
enum surplus { JUNIOR, DOUBLED, LEAVING, LOST, ASSIGNED };

static enum surplus surplus_of(const struct dsdn_state *s, const struct dsdn_replica_rows *at)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, at->replica);
    if (r->state != DSDN_REPLICA_LIVE) return ASSIGNED;
    if (r->leaving == DSDN_LEAVING_LOST) return LOST;
    if (r->leaving || dsdn_node_leaving(s, at->node)) return LEAVING;
    return dsdn_seniority_doubled(s, at->chunk, at->node) ? DOUBLED : JUNIOR;
}

static bool is_newer(const struct dsdn_row_replica *a, const struct dsdn_row_replica *b)
{
    uint64_t rank_a = dsdn_seniority_rank(a), rank_b = dsdn_seniority_rank(b);
    return rank_a != rank_b ? rank_a > rank_b : a->state_ordinal >= b->state_ordinal;
}

/* Finds the live replica that goes first.  for_room: the holder that does, live or assigned, of those that are not protected. */
static bool find_surplus(const struct dsdn_state *s, uint32_t chunk, bool for_room, struct dsdn_replica_rows *out)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_replica *chosen = NULL;
    enum surplus most = JUNIOR;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_replica_rows at = {chunk, k->holders[i], dsdn_query_replica(s, chunk, k->holders[i])};
        if (at.replica == DSDN_NO_ROW) continue;
        const struct dsdn_row_replica *r = dsdn_replica_at(s, at.replica);
        enum surplus why = surplus_of(s, &at);
        if (for_room ? dsdn_replica_protected(s, chunk, at.node) : why == ASSIGNED) continue;
        if (chosen && (why < most || (why == most && !is_newer(r, chosen)))) continue;
        chosen = r;
        most = why;
        *out = at;
    }
    return chosen;
}

/* Otherwise the sequencer could fill all places, to keep a protected replica out or to have the holder of a last one slashed. */
bool dsdn_copies_displaced(const struct dsdn_state *s, const struct dsdn_replica_rows *suspect, struct dsdn_replica_rows *out)
{
    if (dsdn_chunk_at(s, suspect->chunk)->live_cnt && !dsdn_replica_protected(s, suspect->chunk, suspect->node)) return false;
    return find_surplus(s, suspect->chunk, true, out);
}

/* For a chunk that has a live replica, so that none of its suspects is the last one. */
static void trim_suspects(struct dsdn_context *c, uint32_t chunk, bool closes)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(c->state, chunk);
    for (uint32_t i = k->suspects_cnt; i--;) {
        const struct dsdn_replica_rows at = {chunk, k->suspects[i], dsdn_query_replica(c->state, chunk, k->suspects[i])};
        if (at.replica == DSDN_NO_ROW) continue;
        if (closes && !dsdn_replica_protected(c->state, chunk, at.node))
            dsdn_replica_close(c, &at);
        else
            dsdn_replica_deadline(c, at.replica, 0);
    }
}

static void drop_surplus(struct dsdn_context *c, const struct dsdn_replica_rows *at)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(c->state, at->chunk);
    if (dsdn_rule(c, displaced_replica_keeps_rent) && !dsdn_replica_leaving(c->state, at->replica) &&
        !dsdn_replica_at(c->state, at->replica)->deadline_ms)
        dsdn_rent_displace(c, at);
    bool kept = dsdn_replica_at(c->state, at->replica)->leaving && dsdn_replica_protected(c->state, at->chunk, at->node);
    if (kept && k->suspects_cnt == DSDN_SUSPECT_MAX) trim_suspects(c, at->chunk, true);
    if (kept && k->suspects_cnt < DSDN_SUSPECT_MAX) /* still full only if a checkpoint made up the rows */
        dsdn_replica_set_aside(c, at);
    else
        dsdn_replica_close(c, at);
}

void dsdn_copies_trim(struct dsdn_context *c, uint32_t chunk)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct dsdn_replica_rows at;
    while (k->live_cnt > wanted(s, chunk) && find_surplus(s, chunk, false, &at)) drop_surplus(c, &at);
    if (k->suspects_cnt) trim_suspects(c, chunk, dsdn_copies_staying(s, chunk) >= wanted(s, chunk));
}

bool dsdn_copies_sweep(struct dsdn_context *c, const struct dsdn_replica_rows *rows, bool absent)
{
    struct dsdn_state *s = c->state;
    if (absent) dsdn_replica_edit(s, rows->replica)->seniority = 0;
    if (dsdn_replica_at(s, rows->replica)->state != DSDN_REPLICA_SUSPECT || !dsdn_copies_spare(s, rows->chunk, rows->replica)) return false;
    dsdn_replica_close(c, rows);
    return true;
}

dsdn_outcome dsdn_copies_remove(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint8_t reason)
{
    const struct dsdn_state *s = c->state;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, rows->replica);
    const struct dsdn_row_object *o = dsdn_object_at(s, dsdn_chunk_at(s, rows->chunk)->object);
    bool assigned = r->state == DSDN_REPLICA_ASSIGNED, allowed = dsdn_copies_spare(s, rows->chunk, rows->replica);
    switch (reason) {
    case DSDN_REMOVED_DELETED:
        if (!dsdn_chunk_to_go(s, rows->chunk)) return DSDN_UNMET(DELETE_NOT_REQUESTED);
        allowed = true;
        break;
    case DSDN_REMOVED_SURPLUS:
        if (assigned) return DSDN_UNMET(REPLICA_STATE);
        break;
    case DSDN_REMOVED_FAILED:
        if (r->state != DSDN_REPLICA_SUSPECT) return DSDN_UNMET_BY(s, REPLICA_NOT_SUSPECT, r->state);
        if (dsdn_from_authority(c)) break;
        if (r->deadline_ms && (o->locked_ms || !dsdn_equal32(c->author, o->owner))) return DSDN_UNMET(LAST_REPLICA);
        allowed = true;
        break;
    default:
        if (dsdn_node_at(s, rows->node)->status != DSDN_NODE_CLOSED)
            return DSDN_UNMET_BY(s, NODE_NOT_CLOSED, dsdn_node_at(s, rows->node)->status);
        allowed |= assigned;
    }
    if (!allowed) return DSDN_UNMET(REPLICA_NOT_SURPLUS);
    dsdn_replica_close(c, rows);
    return DSDN_RESULT(OK);
}

/* ---- the last replica ---- */

static bool unreadable(const struct dsdn_state *s, uint32_t chunk)
{
    return !dsdn_chunk_at(s, chunk)->live_cnt && !dsdn_chunk_to_go(s, chunk) && !dsdn_piece_rebuildable(s, chunk);
}

/* The sequencer can make all replicas of a node suspect at once and censor the proofs.  The node's deadlines are therefore
 * spaced so that its free forced-inclusion transactions can meet them all.  A node could postpone its slash for ever by
 * lengthening the queue, so a deadline waits for no more proofs than the node has other replicas, and for none if the node
 * reports the loss. */
void dsdn_copies_lost(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_stake_judged(s) || !unreadable(s, rows->chunk)) return;
    struct dsdn_row_node *n = dsdn_node_edit(s, rows->node);
    uint64_t earliest = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, abandon_ms));
    int64_t slot_ms = DSDN_SETTING(s, direct_free_ms) / PROOFS_PER_STEP;
    bool reported = dsdn_equal32(c->author, n->id);
    uint32_t ahead = reported ? 0 : n->replica_cnt - 1;
    uint64_t latest = dsdn_capped_add(earliest, dsdn_capped_mul(ahead, dsdn_whole(slot_ms)));
    uint64_t due = dsdn_time_after(n->prove_until, slot_ms);
    if (due < earliest) due = earliest;
    if (due > latest) due = latest;
    if (due > n->prove_until) n->prove_until = due;
    dsdn_replica_deadline(c, rows->replica, due);
    if (!reported) dsdn_gas_proof_requested(s, n->id);
}

/* One slash covers everything that the node had lost by then, and what it loses until its status changes again. */
static bool already_slashed(const struct dsdn_row_node *n, const struct dsdn_row_replica *r)
{
    return r->since_ms <= n->forfeit_ms || (n->status != DSDN_NODE_ACTIVE && n->status_ms <= n->forfeit_ms);
}

/* A node cannot refuse a chunk whose owner chose no redundancy, so it does not risk its stake for one. */
static bool redundant(const struct dsdn_state *s, uint32_t chunk)
{
    return wanted(s, chunk) > 1 || dsdn_chunk_is_piece(s, chunk);
}

void dsdn_fire_abandon_end(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t replica = dsdn_replica_find(s, subject), chunk = dsdn_chunk_find(s, subject), node = dsdn_node_find(s, subject + 32);
    if (replica == DSDN_NO_ROW || chunk == DSDN_NO_ROW || node == DSDN_NO_ROW) return;
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    if (r->state != DSDN_REPLICA_SUSPECT) return;
    dsdn_replica_deadline(c, replica, 0);
    if (!unreadable(s, chunk) || !redundant(s, chunk) || already_slashed(dsdn_node_at(s, node), r)) return;
    if (dsdn_rule(c, blocked_content_may_be_dropped) && dsdn_object_blocked(s, dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object))) return;
    struct dsdn_row_node *n = dsdn_node_edit(s, node);
    /* The sequencer decides on changes of status, so slashes are also retire_ms apart.  The replica stays liable meanwhile. */
    uint64_t wait_ms = n->forfeit_ms ? dsdn_capped_sub(dsdn_time_after(n->forfeit_ms, DSDN_SETTING(s, retire_ms)), c->time_ms) : 0;
    if (wait_ms) {
        dsdn_replica_deadline(c, replica, dsdn_capped_add(dsdn_clock(c), wait_ms));
        return;
    }
    n->forfeit_ms = c->time_ms;
    dsdn_operator_slash(c, n->id, n->operator, dsdn_reserve_slash_bps(s, n));
}

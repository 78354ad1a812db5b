/* assign.c: which chunks get holders in a batch, at what pace and for how long. */
#include "roles/authority/planner.h"

#include "roles/authority/departed.h"
#include "roles/authority/moves.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "roles/storage/spread.h"

#include <sys/param.h>

enum {
    LINE_BYTES = 65536, /* a second: the slowest link that fetches all it is given */
    LAST_MS = 60000,    /* of a chunk whose time is over: with this assignment its row goes */
    ASSIGNMENT_LONG_MS = 86400000,
    LONG_REPAIRS = 2 /* into or out of a node; an urgent one may be added */
};

/* ---- the nodes of a plan ---- */

/* Would the reducer refuse node i of a plan after the first `kept`, because one that
 * is avoided ranks better? */
static bool outranked(const struct dsdn_state *s, uint32_t chunk, const struct dsdn_placement *plan,
                      uint32_t i, uint32_t kept, const uint32_t *avoided, uint32_t avoided_cnt)
{
    if (dsdn_spread_in_turn(dsdn_chunk_at(s, chunk))) return avoided_cnt;
    uint32_t group[DSDN_SPREAD_GROUP + DSDN_PLACEMENT_MAX],
        cnt = avoided_cnt ? dsdn_spread_group(s, chunk, group) : 0;
    uint32_t parity = dsdn_spread_parity(s, chunk);
    for (uint32_t j = 0; j < kept; j++) group[cnt++] = plan->node[j];
    for (uint32_t j = 0; j < avoided_cnt; j++)
        if (dsdn_spread_rank(s, parity, group, cnt, avoided[j]) <
            dsdn_spread_rank(s, parity, group, cnt, plan->node[i]))
            return true;
    return false;
}

/* Removes the marked nodes from a plan, and those that the reducer accepts only after one of them, such as a
 * second node of a zone.  Writes the marked nodes to `avoided` and returns their number. */
static uint32_t remove_marked(const struct dsdn_state *s, uint32_t chunk, struct dsdn_placement *plan,
                              const bool marked[DSDN_PLACEMENT_MAX], uint32_t avoided[DSDN_PLACEMENT_MAX])
{
    uint32_t avoided_cnt = 0, kept = 0;
    for (uint32_t i = 0; i < plan->cnt; i++) {
        if (marked[i]) {
            avoided[avoided_cnt++] = plan->node[i];
            continue;
        }
        if (outranked(s, chunk, plan, i, kept, avoided, avoided_cnt)) continue;
        plan->rule[kept] = plan->rule[i];
        plan->node[kept++] = plan->node[i];
    }
    plan->cnt = kept;
    return avoided_cnt;
}

/* Leaves the nodes in a plan that may be given the chunk now.  While one of them is being probed none is
 * left, so that the assignments of a chunk share a batch.  Returns true while a node is being probed. */
static bool keep_healthy(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                         struct dsdn_placement *plan)
{
    struct dsdn_liveness *l = a->options.liveness;
    uint32_t avoided[DSDN_PLACEMENT_MAX];
    bool wait = false, unhealthy[DSDN_PLACEMENT_MAX] = {false};
    if (!l) return false;
    for (uint32_t i = 0; i < plan->cnt; i++) {
        enum dsdn_target target = dsdn_repair_target(l, dsdn_node_at(s, plan->node[i]));
        wait |= target == DSDN_TARGET_WAIT;
        unhealthy[i] = target == DSDN_TARGET_AVOID;
    }
    uint32_t avoided_cnt = remove_marked(s, chunk, plan, unhealthy, avoided);
    for (uint32_t i = 0; i < avoided_cnt; i++) dsdn_repair_blocked(l, s, chunk, avoided[i], plan->cnt);
    if (wait) plan->cnt = 0;
    a->probing |= wait;
    return wait;
}

/* The plan was made for the state before the batch, and is wrong once the batch has filled one of its nodes.
 */
static bool overfills(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                      const struct dsdn_placement *plan)
{
    uint64_t needed = MAX(dsdn_chunk_at(s, chunk)->size, DSDN_CHUNK_MAX);
    for (uint32_t i = 0; i < plan->cnt; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, plan->node[i]);
        uint64_t given = a->loads[plan->node[i]].given;
        if (given && n->used_bytes + given + needed > (uint64_t)n->capacity_gb << 30) return true;
    }
    return false;
}

/* ---- the pace of repairs ---- */

struct repair {
    uint64_t bytes; /* that the new holder fetches */
    bool is_long, urgent;
};

static void count(const struct dsdn_authority *a, struct repair_load *load, const struct repair *r)
{
    uint64_t units = a->options.heal_bytes && r->bytes ? (r->bytes - 1) / a->options.heal_bytes + 1 : 1;
    if (r->is_long)
        load->large++;
    else
        load->small += (uint32_t)MIN(units, a->options.heals_node);
}

static bool is_busy(const struct dsdn_authority *a, const struct repair_load *load, const struct repair *r)
{
    return r->is_long ? load->large >= (uint32_t)LONG_REPAIRS + r->urgent
                      : load->small >= a->options.heals_node;
}

/* The node that a chunk without a live replica can still be fetched from, or DSDN_NO_ROW. */
static uint32_t last_source(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    return a->options.liveness && !dsdn_chunk_at(s, chunk)->live_cnt
               ? dsdn_repair_source(a->options.liveness, s, chunk)
               : DSDN_NO_ROW;
}

/* The node that an assigned replica is copied from; DSDN_NO_ROW if it is uploaded or decoded. */
static uint32_t source_of(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                          const struct dsdn_row_replica *r)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t source = r->heal_from != DSDN_NO_ROW ? r->heal_from : last_source(a, s, chunk), reachable;
    if (source != DSDN_NO_ROW || !a->away_cnt) return source;
    return absent_reachable(a, s, chunk, &reachable) < k->live_cnt ? reachable : DSDN_NO_ROW;
}

static void count_in_flight(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint8_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]));
        struct node_load *target = &a->loads[k->holders[i]];
        if (r->state != DSDN_REPLICA_ASSIGNED) continue;
        if (a->options.liveness) dsdn_repair_assigned(a->options.liveness, s, chunk, k->holders[i]);
        uint32_t from = source_of(a, s, chunk, r);
        uint64_t decodes = from == DSDN_NO_ROW ? dsdn_piece_rebuild_bytes(s, chunk) : 0;
        const struct repair repair = {decodes ? decodes : k->size,
                                      .is_long = dsdn_transfer_is_long(s, chunk)};
        target->due += repair.bytes;
        if (decodes || from != DSDN_NO_ROW) count(a, &target->in, &repair);
        if (from != DSDN_NO_ROW) count(a, &a->loads[from].out, &repair);
    }
}

/* ---- choosing chunks ---- */

/* Every node that may be chosen has something of the chunk.  Asked before a chunk takes a place in a list:
 * with more copies wanted than there are nodes it would stand there for ever. */
static bool everywhere(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    uint32_t nodes[DSDN_REPLICAS_MAX], there = 0;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if ((uint32_t)k->holders_cnt + k->suspects_cnt < a->allowance.nodes) return false;
    uint32_t cnt = dsdn_query_replicas(s, chunk, nodes);
    for (uint32_t i = 0; i < cnt; i++) there += dsdn_node_at(s, nodes[i])->on_ring;
    return there == a->allowance.nodes;
}

static enum need need_of(const struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                         uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (!dsdn_placement_want(s, chunk) || everywhere(a, s, chunk)) return NOTHING;
    if (dsdn_piece_blocked(s, chunk, a->allowance.nodes)) return NOTHING;
    if (k->live_cnt >= dsdn_object_at(s, k->object)->rf) return dsdn_move_waits(s, chunk) ? NOTHING : MOVE;
    if (k->live_cnt) return absent_urgent(a, s, chunk) ? LAST_COPY : FEW_COPIES;
    if (last_source(a, s, chunk) != DSDN_NO_ROW) return LAST_COPY;
    if (dsdn_piece_rebuild_bytes(s, chunk)) return absent_urgent(a, s, chunk) ? LAST_COPY : FEW_COPIES;
    bool was_there = !dsdn_zero32(k->content) && !k->open_ms;
    if (k->suspects_cnt || was_there) return NOTHING; /* nobody to copy from */
    if (k->open_ms && dsdn_time_after(k->open_ms, DSDN_SETTING(s, bring_ms)) <= time_ms)
        return k->holders_cnt ? NOTHING : OVER;
    return k->place ? LAPSED : NEW;
}

static bool is_copied(enum need need)
{
    return need == LAST_COPY || need == FEW_COPIES || need == MOVE;
}

static void choose(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                   enum need need)
{
    if (need == NOTHING || a->needy_cnt[need] == a->options.events_max) return;
    if (need != OVER && !backlog_offer(&a->backlog, s, time_ms, chunk)) return;
    if (is_copied(need) || dsdn_allowance_take(&a->allowance, chunk,
                                               need == OVER ? 1 : dsdn_placement_want(s, chunk), need != NEW))
        a->needy[need][a->needy_cnt[need]++] = chunk;
}

/* New uploads have the first claim on their owner's allowance. */
static void choose_uploads(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    const uint32_t *chunks = a->backlog.slice;
    uint32_t cnt = backlog_slice(&a->backlog, s, LIST_UPLOAD);
    uint8_t needs[PLANNER_SLICE_MAX];
    for (uint32_t i = 0; i < cnt; i++) needs[i] = (uint8_t)need_of(a, s, time_ms, chunks[i]);
    for (enum need need = NEW; need < NEEDS; need++)
        for (uint32_t i = 0; i < cnt; i++)
            if (needs[i] == need) choose(a, s, time_ms, chunks[i], need);
    dsdn_pieces_sort(s, a->needy[NEW], a->needy_cnt[NEW]);
}

void assign_choose(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    static const enum work_list repairs[] = {LIST_URGENT, LIST_LOST, LIST_SHORT, LIST_MOVE};
    struct backlog *b = &a->backlog;
    memset(a->needy_cnt, 0, sizeof a->needy_cnt);
    for (uint32_t chunk = 0; (chunk = dsdn_row_set_next(&b->lists[LIST_ASSIGNED], chunk)) != DSDN_NO_ROW;
         chunk++)
        count_in_flight(a, s, chunk);
    for (size_t list = 0; list < sizeof repairs / sizeof *repairs; list++)
        for (uint32_t i = 0, cnt = backlog_slice(b, s, repairs[list]); i < cnt; i++)
            choose(a, s, time_ms, b->slice[i], need_of(a, s, time_ms, b->slice[i]));
    choose_uploads(a, s, time_ms);
}

uint32_t assign_repair_share(const struct dsdn_authority *a)
{
    return MIN(a->needy_cnt[LAST_COPY] + a->needy_cnt[FEW_COPIES] + a->needy_cnt[MOVE],
               a->options.events_max / 2);
}

/* ---- assigning ---- */

/* Counts a chunk that a node is given now and for which it fetches `bytes`, and returns its deadline. */
static uint64_t book(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                     uint32_t node, uint64_t bytes)
{
    uint64_t most_ms = dsdn_transfer_is_long(s, chunk) ? ASSIGNMENT_LONG_MS : a->options.assignment_ms;
    a->loads[node].due += bytes;
    a->loads[node].given += dsdn_chunk_at(s, chunk)->size;
    return time_ms + MIN(ASSIGNMENT_LEAST_MS + a->loads[node].due * 1000 / LINE_BYTES, most_ms);
}

static bool assign(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk, uint32_t row,
                   uint64_t deadline)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    const uint8_t *zone = dsdn_zone_at(s, node->zone)->name;
    struct dsdn_ev_replica_assigned e = {.chunk = dsdn_chunk_at(s, chunk)->chunk,
                                         .node = node->id,
                                         .zone = {zone, (uint32_t)strnlen((const char *)zone, 32)},
                                         .deadline = deadline};
    if (!planner_add(&a->planned, dsdn_EVENT_replica_assigned, &e)) return false;
    dsdn_pieces_note(&a->pieces, s, chunk, row);
    return true;
}

static void place(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                  enum need need)
{
    struct dsdn_placement plan;
    dsdn_placement_plan(s, time_ms, chunk, need == OVER ? 1 : dsdn_placement_want(s, chunk), &plan);
    dsdn_pieces_replan(&a->pieces, s, time_ms, chunk, &plan);
    bool waits = overfills(a, s, chunk, &plan) || (need != OVER && keep_healthy(a, s, chunk, &plan));
    if ((need == NEW && dsdn_piece_waits(&a->pieces, s, chunk, waits)) || waits) return;
    for (uint32_t i = 0; i < plan.cnt; i++) {
        uint64_t deadline = book(a, s, time_ms, chunk, plan.node[i], dsdn_chunk_at(s, chunk)->size);
        if (!assign(a, s, chunk, plan.node[i], need == OVER ? time_ms + LAST_MS : deadline)) return;
    }
}

/* Leaves the nodes in a plan that can begin the repair now. */
static void keep_ready(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                       struct dsdn_placement *plan, const struct repair *r)
{
    uint32_t avoided[DSDN_PLACEMENT_MAX];
    bool busy[DSDN_PLACEMENT_MAX] = {false};
    if (overfills(a, s, chunk, plan)) plan->cnt = 0;
    keep_healthy(a, s, chunk, plan);
    for (uint32_t i = 0; i < plan->cnt; i++) busy[i] = is_busy(a, &a->loads[plan->node[i]].in, r);
    remove_marked(s, chunk, plan, busy, avoided);
}

static bool assign_heal(struct dsdn_authority *a, const struct dsdn_state *s, const struct dsdn_heal *plan,
                        uint32_t to, uint64_t deadline)
{
    const struct dsdn_ev_heal_assigned e = {.chunk = dsdn_chunk_at(s, plan->chunk)->chunk,
                                            .from = dsdn_node_at(s, plan->source)->id,
                                            .to = dsdn_node_at(s, to)->id,
                                            .deadline = deadline};
    if (!planner_add(&a->planned, dsdn_EVENT_heal_assigned, &e)) return false;
    dsdn_pieces_note(&a->pieces, s, plan->chunk, to);
    return true;
}

/* The source that the rules name, unless it is away and another is not.  DSDN_NO_ROW: the chunk has to be
 * decoded. */
static uint32_t choose_source(const struct dsdn_authority *a, const struct dsdn_state *s,
                              const struct dsdn_heal *plan)
{
    uint32_t other;
    if (plan->source == DSDN_NO_ROW) return last_source(a, s, plan->chunk);
    return a->loads[plan->source].away && absent_reachable(a, s, plan->chunk, &other) ? other : plan->source;
}

/* HealAssigned must name the source that the rules do.  Otherwise the chunk is assigned like a new one, and
 * its new holder fetches it from any replica, or decodes it from the rest of its stripe. */
static void heal(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                 enum need need)
{
    struct dsdn_heal plan;
    if (!dsdn_heal_plan(s, time_ms, chunk, &plan)) return;
    uint32_t source = choose_source(a, s, &plan);
    struct repair_load *out = source == DSDN_NO_ROW ? NULL : &a->loads[source].out;
    const struct repair r = {out ? dsdn_chunk_at(s, chunk)->size : dsdn_piece_rebuild_bytes(s, chunk),
                             dsdn_transfer_is_long(s, chunk), need == LAST_COPY};
    if (!out && a->away_cnt && absent_margin(a, s, chunk) < 0) return;
    dsdn_pieces_replan(&a->pieces, s, time_ms, chunk, &plan.targets);
    keep_ready(a, s, chunk, &plan.targets, &r);
    for (uint32_t i = 0; i < plan.targets.cnt && !(out && is_busy(a, out, &r)); i++) {
        uint32_t to = plan.targets.node[i];
        uint64_t deadline = book(a, s, time_ms, chunk, to, r.bytes);
        if (!(out && source == plan.source ? assign_heal(a, s, &plan, to, deadline)
                                           : assign(a, s, chunk, to, deadline)))
            return;
        if (out) count(a, out, &r);
        count(a, &a->loads[to].in, &r);
    }
}

/* Goes on with the chunks of one need, from done[need] on, until the look has `most` events. */
static void serve(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, enum need need,
                  uint32_t done[NEEDS], uint32_t most)
{
    for (; done[need] < a->needy_cnt[need] && a->planned.cnt < most; done[need]++) {
        uint32_t chunk = a->needy[need][done[need]];
        if (most < a->options.events_max && a->planned.cnt &&
            a->planned.cnt + dsdn_placement_want(s, chunk) > most)
            return;
        if (is_copied(need))
            heal(a, s, time_ms, chunk, need);
        else
            place(a, s, time_ms, chunk, need);
    }
}

static void search_for_lost(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    struct backlog *b = &a->backlog;
    uint32_t stranded[DSDN_DEPARTED_CHUNKS], cnt = backlog_slice(b, s, LIST_LOST);
    if (!cnt) return;
    for (uint32_t chunk = 0; cnt < PLANNER_SLICE_MAX &&
                             (chunk = dsdn_row_set_next(&b->lists[LIST_ASSIGNED], chunk)) != DSDN_NO_ROW;
         chunk++)
        if (!dsdn_chunk_at(s, chunk)->live_cnt && !dsdn_chunk_at(s, chunk)->open_ms &&
            !dsdn_placement_want(s, chunk))
            b->slice[cnt++] = chunk;
    for (uint32_t i = dsdn_departed_plan(s, time_ms, b->slice, cnt, stranded); i--;)
        if (!is_copied(need_of(a, s, time_ms, stranded[i])) && backlog_offer(b, s, time_ms, stranded[i]))
            place(a, s, time_ms, stranded[i], LAST_COPY);
}

void assign_chunks(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    static const enum need order[] = {LAST_COPY, FEW_COPIES, MOVE, NEW, LAPSED, OVER};
    uint32_t done[NEEDS] = {0};
    a->pieces.cnt = 0;
    a->pieces.waiting = DSDN_NO_ROW;
    serve(a, s, time_ms, NEW, done, a->options.events_max - assign_repair_share(a));
    for (size_t i = 0; i < sizeof order / sizeof *order; i++)
        serve(a, s, time_ms, order[i], done, a->options.events_max);
    search_for_lost(a, s, time_ms);
}

void assign_withdraw(struct dsdn_authority *a, const struct dsdn_state *s)
{
    for (uint32_t chunk = 0;
         (chunk = dsdn_row_set_next(&a->backlog.lists[LIST_ASSIGNED], chunk)) != DSDN_NO_ROW; chunk++) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        for (uint32_t i = 0; i < k->holders_cnt; i++) {
            const struct dsdn_ev_replica_removed e = {k->chunk, dsdn_node_at(s, k->holders[i])->id,
                                                      DSDN_REMOVED_FAILED};
            if (dsdn_repair_withdraws(a->options.liveness, s, chunk, k->holders[i]) &&
                !planner_add(&a->closing, dsdn_EVENT_replica_removed, &e))
                return;
        }
    }
}

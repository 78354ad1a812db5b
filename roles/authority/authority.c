#include "roles/authority/authority.h"

#include "roles/attestation/queries.h"
#include "roles/authority/allowance.h"
#include "roles/authority/departed.h"
#include "roles/authority/dispatch.h"
#include "roles/authority/moves.h"
#include "roles/authority/pieces.h"
#include "roles/authority/rebalance.h"
#include "roles/authority/receipts.h"
#include "roles/authority/repair.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/retire.h"
#include "roles/events.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/storage/copies.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "roles/storage/spread.h"
#include "statemachine/clock.h"

#include <stdlib.h>

#define EVENTS_MAX    1000u
#define HEALS_NODE    2u
#define ASSIGNMENT_MS 3600000u
#define LEAST_MS      180000u /* a node may be restarted meanwhile */
#define LINE_BYTES    65536u  /* a second: the slowest line that brings all it is given */
#define LAST_MS       60000u /* of a chunk whose time is over: with this assignment its row goes */
#define LOOK_MS       1000u
#define ANSWER_BYTES  1400u /* a block, its path, a signature */
#define PAYLOAD_MAX   384u /* of an event that is said here */
#define FRAME_MAX     5u
#define MOVES_AHEAD   16u /* while so many moves wait, the authority starts no more */

/* What a chunk lacks, most urgent first.  Nobody brought the bytes: of a NEW one not yet, of one that LAPSED
 * not while it was assigned, of one that is OVER not within bring_ms.  One that is to MOVE has all its copies. */
enum need { NEW, LAST_COPY, FEW_COPIES, MOVE, LAPSED, OVER, NEEDS, NOTHING = NEEDS };

struct said {
    uint16_t event; /* dsdn_EVENT_* */
    uint16_t len;
    uint8_t payload[PAYLOAD_MAX];
};

struct dsdn_authority {
    struct dsdn_authority_options options;
    struct said *said;
    uint32_t said_cnt;
    size_t bytes;
    uint32_t *needy[NEEDS], needy_cnt[NEEDS]; /* rows of chunks, events_max each at most */
    uint8_t *under_way[2]; /* heals out of each node (row), and into it; at most 255 are counted */
    uint64_t *due;         /* bytes that each was given and does not have yet */
    uint32_t nodes;        /* room of these */
    struct dsdn_allowance allowance;
    struct dsdn_dispatch dispatch;
    struct dsdn_pieces pieces;
    struct dsdn_rotation rotation; /* said before all else */
    uint32_t spread_cursor;
    uint8_t looked_at[32]; /* batch hash */
    uint64_t looked_ms;
    struct {
        uint64_t sequence, since_ms; /* the batch that was last due, and since when */
    } awaited;
};

struct dsdn_authority *dsdn_authority_new(const struct dsdn_authority_options *options)
{
    struct dsdn_authority *a = calloc(1, sizeof *a);
    if (!a) return NULL;
    a->options = *options;
    if (!a->options.events_max) a->options.events_max = EVENTS_MAX;
    if (!a->options.heals_node) a->options.heals_node = HEALS_NODE;
    if (!a->options.assignment_ms) a->options.assignment_ms = ASSIGNMENT_MS;
    a->said = calloc(a->options.events_max, sizeof *a->said);
    a->pieces.list = calloc(a->options.events_max, sizeof *a->pieces.list);
    bool good = a->said && a->pieces.list;
    for (int i = 0; i < NEEDS; i++)
        good &= (a->needy[i] = calloc(a->options.events_max, sizeof(uint32_t))) != NULL;
    if (good) return a;
    dsdn_authority_free(a);
    return NULL;
}

void dsdn_authority_free(struct dsdn_authority *a)
{
    if (!a) return;
    free(a->said);
    for (int i = 0; i < NEEDS; i++) free(a->needy[i]);
    free(a->under_way[0]);
    free(a->under_way[1]);
    free(a->due);
    free(a->pieces.list);
    free(a->allowance.owners);
    free(a->dispatch.given);
    free(a);
}

static uint32_t event_cnt(const struct dsdn_authority *a)
{
    return a->said_cnt + (a->rotation.len != 0);
}

size_t dsdn_authority_bytes(const struct dsdn_authority *a)
{
    return event_cnt(a) ? a->bytes + DSDN_BUNDLE_LEN : 0;
}

static uint8_t version_of(uint16_t event)
{
    return event == dsdn_EVENT_upgrade_adopted ? dsdn_event_table.events[event].version : 1;
}

/* False when enough is said. */
static bool say(struct dsdn_authority *a, uint16_t event, const void *fields)
{
    struct said *said = &a->said[a->said_cnt];
    uint32_t len;
    if (a->said_cnt == a->options.events_max) return false;
    if (dsdn_event_encode(&dsdn_event_table.events[event], version_of(event), fields, said->payload, sizeof said->payload,
                          &len, NULL))
        return true; /* no row makes an event that is too long */
    said->event = event;
    said->len = (uint16_t)len;
    a->said_cnt++;
    a->bytes += FRAME_MAX + len;
    return true;
}

/* ---- nodes ---- */

static void emit(void *self, uint16_t event, const void *fields)
{
    say(self, event, fields);
}

/* From protocol 3.0.0 on: would the reducer refuse node i of a plan after the first `kept`, because one that is avoided ranks better? */
static bool outranked(const struct dsdn_state *s, uint32_t chunk, const struct dsdn_placement *plan, uint32_t i, uint32_t kept,
                      const uint32_t *avoided, uint32_t avoided_cnt)
{
    uint32_t group[DSDN_SPREAD_GROUP + DSDN_PLACEMENT_MAX], cnt = avoided_cnt ? dsdn_spread_group(s, chunk, group) : 0;
    uint32_t parity = dsdn_spread_parity(s, chunk);
    for (uint32_t j = 0; j < kept; j++) group[cnt++] = plan->node[j];
    for (uint32_t j = 0; j < avoided_cnt; j++)
        if (dsdn_spread_rank(s, parity, group, cnt, avoided[j]) < dsdn_spread_rank(s, parity, group, cnt, plan->node[i])) return true;
    return false;
}

/* Removes the marked nodes from a plan, and those that the reducer accepts only after one of them, such as a
 * second node of a zone.  Writes the marked nodes to `avoided` and returns their number. */
static uint32_t remove_marked(const struct dsdn_state *s, uint32_t chunk, struct dsdn_placement *plan,
                              const bool marked[DSDN_PLACEMENT_MAX], uint32_t avoided[DSDN_PLACEMENT_MAX])
{
    uint32_t avoided_cnt = 0, kept = 0;
    bool zone_open = false;
    for (uint32_t i = 0; i < plan->cnt; i++) {
        bool again = plan->rule[i] == DSDN_PLACEMENT_AGAIN;
        if (marked[i]) {
            avoided[avoided_cnt++] = plan->node[i];
            zone_open |= !again;
            continue;
        }
        if (dsdn_state_v3(s) ? outranked(s, chunk, plan, i, kept, avoided, avoided_cnt) : again && zone_open) continue;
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
    return wait;
}

static void admit_nodes(struct dsdn_authority *a, const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < t->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (!dsdn_table_live(t, row) || n->status != DSDN_NODE_PENDING) continue;
        struct dsdn_ev_node_status_set e = {.node_id = n->id, .status = DSDN_NODE_ACTIVE};
        if (!say(a, dsdn_EVENT_node_status_set, &e)) return;
    }
}

/* ---- chunks ---- */

static void count(const struct dsdn_authority *a, uint8_t *under_way, uint32_t size)
{
    uint32_t sum = *under_way + (a->options.heal_bytes && size ? (size - 1) / a->options.heal_bytes + 1 : 1);
    *under_way = (uint8_t)(sum < UINT8_MAX ? sum : UINT8_MAX);
}

/* The node that a chunk without a live replica can still be fetched from, or DSDN_NO_ROW. */
static uint32_t last_source(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->suspects_cnt; i++)
        if (dsdn_retire_released(s, chunk, k->suspects[i])) return k->suspects[i];
    return a->options.liveness && !dsdn_chunk_at(s, chunk)->live_cnt ? dsdn_repair_source(a->options.liveness, s, chunk)
                                                                     : DSDN_NO_ROW;
}

/* What nodes are about to get, and which of it from each other. */
static void count_due(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint8_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->holders[i]));
        if (r->state != DSDN_REPLICA_ASSIGNED) continue;
        if (a->options.liveness) dsdn_repair_assigned(a->options.liveness, s, chunk, k->holders[i]);
        a->due[k->holders[i]] += k->size;
        uint32_t from = r->heal_from != DSDN_NO_ROW ? r->heal_from : last_source(a, s, chunk);
        uint32_t decodes = from == DSDN_NO_ROW ? dsdn_piece_rebuild_bytes(s, chunk) : 0;
        if (decodes) {
            a->due[k->holders[i]] += decodes - k->size;
            count(a, &a->under_way[1][k->holders[i]], decodes);
        }
        if (from == DSDN_NO_ROW) continue;
        count(a, &a->under_way[0][from], k->size);
        count(a, &a->under_way[1][k->holders[i]], k->size);
    }
}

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
    if (k->live_cnt) return k->live_cnt == 1 ? LAST_COPY : FEW_COPIES;
    if (last_source(a, s, chunk) != DSDN_NO_ROW) return LAST_COPY;
    if (dsdn_piece_rebuild_bytes(s, chunk)) return dsdn_piece_urgent(s, chunk) ? LAST_COPY : FEW_COPIES;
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

static void list(struct dsdn_authority *a, enum need need, uint32_t chunk)
{
    if (a->needy_cnt[need] < a->options.events_max) a->needy[need][a->needy_cnt[need]++] = chunk;
}

/* A dead node never removes its suspect replicas, and in a chunk with DSDN_SUSPECT_MAX of them the next replica that is lost
 * is removed outright, even the last one.  So the oldest goes early, as surplus, which the reducer accepts only while the
 * chunk has all its live replicas. */
static void trim_suspects(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    enum { SURPLUS = 1 };
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    const struct dsdn_row_replica *oldest = NULL;
    if (k->live_cnt < dsdn_object_at(s, k->object)->rf || dsdn_chunk_to_go(s, chunk)) return;
    for (uint32_t i = 0; i < k->suspects_cnt; i++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, dsdn_query_replica(s, chunk, k->suspects[i]));
        if (!oldest || r->state_ordinal < oldest->state_ordinal) oldest = r;
    }
    if (oldest && a->said_cnt < a->options.events_max / 2)
        say(a, dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){k->chunk, oldest->node, SURPLUS});
}

/* The suspect replicas of a node that is retired, deregistered or without its reserve are not protected, and it may never remove them. */
static void remove_spare(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    for (uint32_t i = 0; i < k->suspects_cnt && a->said_cnt < a->options.events_max / 2; i++) {
        uint32_t node = k->suspects[i];
        if ((!dsdn_node_leaving(s, node) && dsdn_reserve_pledged(s, dsdn_node_at(s, node))) || dsdn_chunk_to_go(s, chunk)) continue;
        if (dsdn_copies_spare(s, chunk, dsdn_query_replica(s, chunk, node)))
            say(a, dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){k->chunk, dsdn_node_at(s, node)->id, DSDN_REMOVED_SURPLUS});
    }
}

/* Sorts the chunks that want holders by urgency, and counts the heals that are under way.  Of those that
 * nobody has only the number is known then: whose turn it is depends on what all owners have. */
static void look_at_chunks(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    uint32_t unbrought[NEEDS + 1] = {0};
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        dsdn_allowance_see(&a->allowance, s, row);
        if (k->holders_cnt > k->live_cnt) count_due(a, s, row);
        if (k->suspects_cnt > DSDN_SUSPECT_MAX / 2 && !dsdn_state_v3(s)) trim_suspects(a, s, row);
        if (k->suspects_cnt && dsdn_state_v3(s)) remove_spare(a, s, row);
        enum need what = need_of(a, s, time_ms, row);
        if (is_copied(what))
            list(a, what, row);
        else
            unbrought[what]++;
    }
    dsdn_allowance_seen(&a->allowance);
    for (enum need what = NEW; what < NEEDS; what++)
        for (uint32_t row = 0; unbrought[what] && row < t->row_end; row++) {
            if (!dsdn_table_live(t, row) || dsdn_chunk_at(s, row)->live_cnt ||
                need_of(a, s, time_ms, row) != what)
                continue;
            unbrought[what]--;
            if (a->needy_cnt[what] < a->options.events_max &&
                dsdn_allowance_take(&a->allowance, s, row, what == OVER ? 1 : dsdn_placement_want(s, row),
                                    what != NEW))
                list(a, what, row);
        }
    dsdn_pieces_sort(s, a->needy[NEW], a->needy_cnt[NEW]);
}

/* Until when a node has to have a chunk that it is given now. */
static uint64_t until(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk, uint32_t node)
{
    a->due[node] += dsdn_chunk_at(s, chunk)->size;
    uint64_t ms = LEAST_MS + a->due[node] * 1000 / LINE_BYTES;
    return time_ms + (ms < a->options.assignment_ms ? ms : a->options.assignment_ms);
}

static bool assign(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk, uint32_t row, uint64_t deadline)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, row);
    const uint8_t *zone = dsdn_zone_at(s, node->zone)->name;
    struct dsdn_ev_replica_assigned e = {.chunk = dsdn_chunk_at(s, chunk)->chunk,
                                         .node = node->id,
                                         .zone = {zone, (uint32_t)strnlen((const char *)zone, 32)},
                                         .deadline = deadline};
    if (!say(a, dsdn_EVENT_replica_assigned, &e)) return false;
    dsdn_pieces_note(&a->pieces, s, chunk, row);
    return true;
}

static bool place(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                  enum need need)
{
    struct dsdn_placement plan;
    dsdn_placement_plan(s, time_ms, chunk, need == OVER ? 1 : dsdn_placement_want(s, chunk), &plan);
    dsdn_pieces_replan(&a->pieces, s, time_ms, chunk, &plan);
    bool probed = need != OVER && keep_healthy(a, s, chunk, &plan);
    if (need == NEW && dsdn_piece_waits(&a->pieces, s, chunk, probed)) return true;
    for (uint32_t i = 0; i < plan.cnt; i++)
        if (!assign(a, s, chunk, plan.node[i], need == OVER ? time_ms + LAST_MS : until(a, s, time_ms, chunk, plan.node[i])))
            return false;
    return true;
}

/* A lost piece has no source: its new holder decodes it from the rest of its stripe. */
static bool rebuild(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                    struct dsdn_placement *plan, uint32_t most)
{
    uint32_t bytes = dsdn_piece_rebuild_bytes(s, chunk);
    if (bytes) keep_healthy(a, s, chunk, plan);
    if (!bytes || !plan->cnt || a->under_way[1][plan->node[0]] >= most) return true;
    uint32_t to = plan->node[0];
    count(a, &a->under_way[1][to], bytes);
    a->due[to] += bytes - dsdn_chunk_at(s, chunk)->size;
    return assign(a, s, chunk, to, until(a, s, time_ms, chunk, to));
}

/* Removes the nodes that already receive `most` copies from a plan, and those that the reducer accepts only
 * after one of them. */
static void keep_free(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                      struct dsdn_placement *plan, uint32_t most)
{
    uint32_t avoided[DSDN_PLACEMENT_MAX];
    bool busy[DSDN_PLACEMENT_MAX] = {false};
    for (uint32_t i = 0; i < plan->cnt; i++) busy[i] = a->under_way[1][plan->node[i]] >= most;
    remove_marked(s, chunk, plan, busy, avoided);
}

/* HealAssigned needs a live source.  Without one the chunk is assigned like a new one, and its new holder fetches it from
 * the suspect replicas. */
static bool heal(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk)
{
    struct dsdn_heal plan;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t most = a->options.heals_node < UINT8_MAX ? a->options.heals_node : UINT8_MAX;
    if (!dsdn_heal_plan(s, time_ms, chunk, &plan)) return true;
    uint32_t source = plan.source != DSDN_NO_ROW ? plan.source : last_source(a, s, chunk);
    dsdn_pieces_replan(&a->pieces, s, time_ms, chunk, &plan.targets);
    if (source == DSDN_NO_ROW) return rebuild(a, s, time_ms, chunk, &plan.targets, most);
    keep_healthy(a, s, chunk, &plan.targets);
    keep_free(a, s, chunk, &plan.targets, most);
    for (uint32_t i = 0; i < plan.targets.cnt; i++) {
        uint32_t to = plan.targets.node[i];
        uint8_t *out = &a->under_way[0][source], *in = &a->under_way[1][to];
        if (*out >= most) break;
        struct dsdn_ev_heal_assigned e = {.chunk = k->chunk,
                                          .from = dsdn_node_at(s, source)->id,
                                          .to = dsdn_node_at(s, to)->id,
                                          .deadline = until(a, s, time_ms, chunk, to)};
        if (!(k->live_cnt ? say(a, dsdn_EVENT_heal_assigned, &e) : assign(a, s, chunk, to, e.deadline))) return false;
        if (k->live_cnt) dsdn_pieces_note(&a->pieces, s, chunk, to);
        count(a, out, k->size);
        count(a, in, k->size);
    }
    return true;
}

/* ---- what is paid for ---- */

/* Its owner pays for what he deleted until the nodes removed it: those that did not in time are helped. */
static void remove_gone(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < t->row_end && a->said_cnt < most; row++) {
        uint32_t nodes[DSDN_REPLICAS_MAX];
        if (!dsdn_table_live(t, row) || !dsdn_chunk_to_go(s, row)) continue;
        if (dsdn_time_after(dsdn_query_gone_since(s, row), DSDN_SETTING(s, leave_ms)) > time_ms) continue;
        for (uint32_t i = dsdn_query_replicas(s, row, nodes); i--;) {
            struct dsdn_ev_replica_removed e = {.chunk = dsdn_chunk_at(s, row)->chunk,
                                                .node = dsdn_node_at(s, nodes[i])->id};
            if (!say(a, dsdn_EVENT_replica_removed, &e)) return;
        }
    }
}

static void assign_work(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    struct dsdn_ev_workload_failed failed;
    struct dsdn_ev_workload_assigned assigned;
    while (a->said_cnt < most && dsdn_dispatch_next(&a->dispatch, s, time_ms, a->options.assignment_ms, &assigned)) {
        if (a->options.liveness && dsdn_repair_withholds(a->options.liveness, s, assigned.workload, assigned.node))
            dsdn_dispatch_undo(&a->dispatch, s, assigned.node);
        else
            say(a, dsdn_EVENT_workload_assigned, &assigned);
    }
    for (uint32_t row = 0; a->said_cnt < most && dsdn_dispatch_orphan(s, time_ms, &row, &failed);)
        say(a, dsdn_EVENT_workload_failed, &failed);
}

static void issue_benchmarks(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_device];
    for (uint32_t row = 0; a->said_cnt < most && row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_bench_due(s, dsdn_device_at(s, row), time_ms))
            say(a, dsdn_EVENT_bench_challenge_issued, &(struct dsdn_ev_bench_challenge_issued){dsdn_device_at(s, row)->node});
}

/* A node waits for its money, and for what it has to show. */
static void sign_receipts(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    struct dsdn_ev_receipt_signed e;
    struct dsdn_walk w;
    uint32_t row;
    dsdn_receipts_by_state(&w, s, DSDN_RECEIPT_OPEN);
    for (; most && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; most--)
        if (!dsdn_receipt_look(s, row, time_ms, &e) && a->options.sign(a->options.signer, &e) &&
            !say(a, dsdn_EVENT_receipt_signed, &e))
            return;
}

static int make_room(struct dsdn_authority *a, uint32_t nodes, struct dsdn_error *error)
{
    for (int i = 0; i < 2; i++) {
        if (a->nodes < nodes) {
            uint8_t *grown = realloc(a->under_way[i], nodes);
            if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u nodes", nodes);
            a->under_way[i] = grown;
        }
        if (nodes) memset(a->under_way[i], 0, nodes);
    }
    if (a->nodes < nodes) {
        uint64_t *due = realloc(a->due, nodes * sizeof *due);
        if (!due) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u nodes", nodes);
        a->due = due;
        a->nodes = nodes;
    }
    if (nodes) memset(a->due, 0, nodes * sizeof *a->due);
    return DSDN_OK;
}

/* Each time: what a ceremony waits for is a new block, and may be there a moment after the last look. */
static void look_at_rotation(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    if (a->rotation.len) a->bytes -= FRAME_MAX + a->rotation.len;
    a->rotation.len = 0;
    if (dsdn_rotation_plan(s, time_ms, &a->rotation)) a->bytes += FRAME_MAX + a->rotation.len;
}

int dsdn_authority_look(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                        uint32_t *events, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    look_at_rotation(a, s, time_ms);
    *events = event_cnt(a);
    if (dsdn_equal32(a->looked_at, head->batch_hash) && time_ms >= a->looked_ms &&
        time_ms - a->looked_ms < LOOK_MS)
        return DSDN_OK;
    a->said_cnt = a->pieces.cnt = 0;
    a->pieces.waiting = DSDN_NO_ROW;
    a->bytes = a->rotation.len ? FRAME_MAX + a->rotation.len : 0;
    memset(a->needy_cnt, 0, sizeof a->needy_cnt);
    int rc = make_room(a, s->tables[dsdn_TABLE_node].row_end, error);
    if (!rc) rc = dsdn_allowance_begin(&a->allowance, s, error);
    if (!rc) rc = dsdn_dispatch_begin(&a->dispatch, s, error);
    if (rc) return rc;
    uint16_t event;
    const void *fields;
    if (a->options.upgrade && !dsdn_state_v6(s) && !s->tables[dsdn_sys_TABLE_upgrade].live_cnt)
        say(a, dsdn_EVENT_upgrade_adopted, &(struct dsdn_ev_upgrade_adopted){.major = 6});
    if (a->options.also && a->options.also(a->options.self, s, &event, &fields)) say(a, event, fields);
    if (a->options.admit && !head->feature_level) admit_nodes(a, s);
    if (dsdn_rent_known(s)) { /* three quarters of what is said at most: copies that are missing come as well */
        if (a->options.sign) sign_receipts(a, s, time_ms, a->options.events_max / 4 + 1);
        issue_benchmarks(a, s, time_ms, a->options.events_max / 3 + 1);
        assign_work(a, s, time_ms, a->options.events_max / 2 + 1);
        remove_gone(a, s, time_ms, a->options.events_max / 4 * 3 + 1);
    }
    look_at_chunks(a, s, time_ms);
    bool more = true;
    for (enum need need = NEW; need < NEEDS; need++)
        for (uint32_t i = 0; more && i < a->needy_cnt[need]; i++)
            more = is_copied(need) ? heal(a, s, time_ms, a->needy[need][i]) : place(a, s, time_ms, a->needy[need][i], need);
    uint32_t stranded[DSDN_DEPARTED_CHUNKS];
    for (uint32_t i = dsdn_departed_plan(s, time_ms, stranded); more && i--;)
        if (last_source(a, s, stranded[i]) == DSDN_NO_ROW) more = place(a, s, time_ms, stranded[i], LAST_COPY);
    if (dsdn_state_v3(s) && a->needy_cnt[MOVE] < MOVES_AHEAD) dsdn_moves_spread(s, time_ms, &a->spread_cursor, emit, a);
    /* Last, because the assignments above were planned on the ring as it is before these events. */
    if (a->options.liveness) dsdn_repair_plan(a->options.liveness, s, time_ms, emit, a);
    memcpy(a->looked_at, head->batch_hash, 32);
    a->looked_ms = time_ms;
    *events = event_cnt(a);
    return DSDN_OK;
}

static bool lacks_probe(const struct dsdn_liveness *l)
{
    for (uint32_t i = 0; l && i < l->cnt; i++) {
        struct dsdn_node_health *h = &l->nodes[i];
        if (h->watched && h->wanted && !h->slow && !dsdn_liveness_recent(l, h)) return true;
    }
    return false;
}

bool dsdn_authority_awaits_probes(struct dsdn_authority *a, uint64_t sequence, uint64_t now_ms)
{
    enum { PATIENCE_MS = 2000 }; /* a probe takes about five round trips */
    if (!a->awaited.since_ms || a->awaited.sequence != sequence) {
        a->awaited.sequence = sequence;
        a->awaited.since_ms = now_ms;
    }
    return now_ms - a->awaited.since_ms < PATIENCE_MS && lacks_probe(a->options.liveness);
}

void dsdn_authority_anew(struct dsdn_authority *a)
{
    memset(a->looked_at, 0, sizeof a->looked_at);
}

int dsdn_authority_say(const struct dsdn_authority *a, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error)
{
    if (!event_cnt(a)) return DSDN_OK;
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc && a->rotation.len)
        rc = dsdn_batch_builder_event(builder, dsdn_event_table.events[a->rotation.event].type, 1, a->rotation.payload,
                                      a->rotation.len, error);
    for (uint32_t i = 0; !rc && i < a->said_cnt; i++)
        rc = dsdn_batch_builder_event(builder, dsdn_event_table.events[a->said[i].event].type, version_of(a->said[i].event),
                                      a->said[i].payload, a->said[i].len, error);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}

int dsdn_authority_conclude(const struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                            struct dsdn_batch_builder *builder, struct dsdn_error *error)
{
    if (dsdn_state_v3(s)) return DSDN_OK; /* a node hands over by ReplicaReleased */
    return a->options.liveness ? dsdn_rebalance_complete(a->options.liveness, s, time_ms, builder, error) : DSDN_OK;
}

uint32_t dsdn_authority_burden(const struct dsdn_state *s, uint16_t event)
{
    return event == dsdn_EVENT_replica_missing_reported && !dsdn_rows_priced(s) ? ANSWER_BYTES : 0;
}

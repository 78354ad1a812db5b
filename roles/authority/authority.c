#include "roles/authority/planner.h"

#include "log/array.h"
#include "roles/attestation/queries.h"
#include "roles/authority/moves.h"
#include "roles/authority/receipts.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"

#include <stdlib.h>
#include <sys/param.h>

#define EVENTS_MAX   1000u
#define HEALS_NODE   2u
#define LOOK_MS      1000u
#define ANSWER_BYTES 1400u /* a block, its path, a signature */
#define FRAME_MAX    5u
#define MOVES_AHEAD  16u /* while so many moves wait, the authority starts no more */

struct dsdn_authority *dsdn_authority_new(const struct dsdn_authority_options *options)
{
    struct dsdn_authority *a = calloc(1, sizeof *a);
    if (!a) return NULL;
    a->options = *options;
    if (!a->options.events_max) a->options.events_max = EVENTS_MAX;
    if (!a->options.heals_node) a->options.heals_node = HEALS_NODE;
    if (!a->options.assignment_ms) a->options.assignment_ms = ASSIGNMENT_SHORT_MS;
    a->outdated = true;
    a->planned.items = calloc(a->options.events_max, sizeof *a->planned.items);
    a->closing.items = calloc(a->options.events_max, sizeof *a->closing.items);
    a->pieces.list = calloc(a->options.events_max, sizeof *a->pieces.list);
    bool good = a->planned.items && a->closing.items && a->pieces.list;
    for (int i = 0; i < NEEDS; i++)
        good &= (a->needy[i] = calloc(a->options.events_max, sizeof(uint32_t))) != NULL;
    if (good) return a;
    dsdn_authority_free(a);
    return NULL;
}

void dsdn_authority_free(struct dsdn_authority *a)
{
    if (!a) return;
    free(a->planned.items);
    free(a->closing.items);
    for (int i = 0; i < NEEDS; i++) free(a->needy[i]);
    free(a->loads);
    free(a->pieces.list);
    free(a->dispatch.given);
    backlog_free(&a->backlog);
    dsdn_allowance_free(&a->allowance);
    free(a);
}

static uint32_t event_cnt(const struct dsdn_authority *a)
{
    return a->planned.cnt + (a->rotation.len != 0);
}

size_t dsdn_authority_bytes(const struct dsdn_authority *a)
{
    size_t bytes = DSDN_BUNDLE_LEN + (size_t)event_cnt(a) * FRAME_MAX + a->rotation.len;
    for (uint32_t i = 0; i < a->planned.cnt; i++) bytes += a->planned.items[i].len;
    return event_cnt(a) ? bytes : 0;
}

static uint8_t version_of(uint16_t event)
{
    return event == dsdn_EVENT_upgrade_adopted ? dsdn_event_table.events[event].version : 1;
}

bool planner_add(struct planned_events *list, uint16_t event, const void *fields)
{
    struct planned_event *e = &list->items[list->cnt];
    uint32_t len;
    if (list->cnt >= list->limit) return false;
    if (dsdn_event_encode(&dsdn_event_table.events[event], version_of(event), fields, e->payload,
                          sizeof e->payload, &len, NULL))
        return true; /* no row makes an event that is too long */
    e->event = event;
    e->len = (uint16_t)len;
    list->cnt++;
    return true;
}

static void emit(void *list, uint16_t event, const void *fields)
{
    planner_add(list, event, fields);
}

/* ---- one look ---- */

/* What this excludes needs rules that some outdated networks lack. */
static bool plans_in_full(const struct dsdn_state *s)
{
    return !dsdn_protocol_is_outdated(dsdn_head(s)->version);
}

static void admit_nodes(struct dsdn_authority *a, const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    for (uint32_t row = 0; row < t->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, row);
        if (!dsdn_table_live(t, row) || n->status != DSDN_NODE_PENDING) continue;
        struct dsdn_ev_node_status_set e = {.node_id = n->id, .status = DSDN_NODE_ACTIVE};
        if (!planner_add(&a->planned, dsdn_EVENT_node_status_set, &e)) return;
    }
}

static void assign_work(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most)
{
    struct dsdn_ev_workload_failed failed;
    struct dsdn_ev_workload_assigned assigned;
    while (a->planned.cnt < most &&
           dsdn_dispatch_next(&a->dispatch, s, time_ms, a->options.assignment_ms, &assigned)) {
        if (a->options.liveness &&
            dsdn_repair_withholds(a->options.liveness, s, assigned.workload, assigned.node))
            dsdn_dispatch_undo(&a->dispatch, s, assigned.node);
        else
            planner_add(&a->planned, dsdn_EVENT_workload_assigned, &assigned);
    }
    for (uint32_t row = 0; a->planned.cnt < most && dsdn_dispatch_orphan(s, time_ms, &row, &failed);)
        planner_add(&a->planned, dsdn_EVENT_workload_failed, &failed);
}

static void issue_benchmarks(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                             uint32_t most)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_device];
    for (uint32_t row = 0; a->planned.cnt < most && row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_bench_due(s, dsdn_device_at(s, row), time_ms))
            planner_add(&a->planned, dsdn_EVENT_bench_challenge_issued,
                        &(struct dsdn_ev_bench_challenge_issued){dsdn_device_at(s, row)->node});
}

/* A node waits for its money, and for what it has to show. */
static void sign_receipts(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                          uint32_t most)
{
    struct dsdn_ev_receipt_signed e;
    struct dsdn_walk w;
    uint32_t row;
    dsdn_receipts_by_state(&w, s, DSDN_RECEIPT_OPEN);
    for (; most && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; most--)
        if (!dsdn_receipt_look(s, row, time_ms, &e) && a->options.sign(a->options.signer, &e) &&
            !planner_add(&a->planned, dsdn_EVENT_receipt_signed, &e))
            return;
}

static int begin_look(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                      struct dsdn_error *error)
{
    uint32_t nodes = s->tables[dsdn_TABLE_node].row_end;
    a->planned.cnt = a->closing.cnt = 0;
    a->planned.limit = a->closing.limit = a->options.events_max;
    a->probing = false;
    if (!ARRAY_RESERVE_ZEROED(a->loads, a->load_cap, nodes + 1))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u nodes", nodes);
    memset(a->loads, 0, nodes * sizeof *a->loads);
    a->away_cnt = 0;
    if (plans_in_full(s)) absent_find(a, s);
    if (!backlog_update(a, s, time_ms))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to plan for %u chunks",
                         s->tables[dsdn_TABLE_chunk].live_cnt);
    return dsdn_dispatch_begin(&a->dispatch, s, error);
}

static void plan_decisions(struct dsdn_authority *a, const struct dsdn_state *s)
{
    uint16_t event;
    const void *fields;
    if (a->options.upgrade && dsdn_head(s)->version < DSDN_PROTOCOL_NEWEST &&
        !s->tables[dsdn_sys_TABLE_upgrade].live_cnt)
        planner_add(&a->planned, dsdn_EVENT_upgrade_adopted,
                    &(struct dsdn_ev_upgrade_adopted){.major = DSDN_PROTOCOL_NEWEST >> 32});
    if (a->options.also && a->options.also(a->options.self, s, &event, &fields))
        planner_add(&a->planned, event, fields);
    if (a->options.admit && !dsdn_head(s)->feature_level) admit_nodes(a, s);
}

/* Each kind stops at a part of what repairs leave, so that the later ones and uploads have room too. */
static void plan_upkeep(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    uint32_t room = a->options.events_max - assign_repair_share(a);
    if (dsdn_rent_known(s)) {
        if (a->options.sign) sign_receipts(a, s, time_ms, room / 4 + 1);
        issue_benchmarks(a, s, time_ms, room / 3 + 1);
        assign_work(a, s, time_ms, room / 2 + 1);
        cleanup_gone(a, s, time_ms, room / 4 * 3 + 1);
    }
    if (plans_in_full(s)) cleanup_suspects(a, s, room / 2);
}

/* Status changes depend on the assignments that wait, so they are planned last, and replace the last events
 * of a full batch. */
static void plan_closing(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    uint32_t most = a->options.events_max;
    if (a->options.liveness) dsdn_repair_plan(a->options.liveness, s, time_ms, emit, &a->closing);
    a->closing.limit = MIN(most, a->closing.cnt + most / 8 + 1);
    if (plans_in_full(s)) assign_withdraw(a, s);
    absent_challenge(a, s, time_ms);
    a->planned.cnt = MIN(a->planned.cnt, most - a->closing.cnt);
    memcpy(a->planned.items + a->planned.cnt, a->closing.items, a->closing.cnt * sizeof *a->closing.items);
    a->planned.cnt += a->closing.cnt;
}

int dsdn_authority_look(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms,
                        uint32_t *events, struct dsdn_error *error)
{
    bool same_batch = dsdn_equal32(a->looked_at, dsdn_head(s)->batch_hash);
    /* Each time: a ceremony waits for a new block, which may come a moment after the last look. */
    if (!dsdn_rotation_plan(s, time_ms, &a->rotation)) a->rotation.len = 0;
    *events = event_cnt(a);
    if (same_batch && !a->outdated && time_ms >= a->looked_ms && time_ms - a->looked_ms < LOOK_MS)
        return DSDN_OK;
    /* Slices with work stay until their batch is made, because a look without events restarts its delay. */
    if (!same_batch || (!a->planned.cnt && !a->probing)) backlog_advance(&a->backlog);
    int rc = begin_look(a, s, time_ms, error);
    if (rc) return rc;
    assign_choose(a, s, time_ms);
    plan_decisions(a, s);
    plan_upkeep(a, s, time_ms);
    assign_chunks(a, s, time_ms);
    if (plans_in_full(s) && a->needy_cnt[MOVE] < MOVES_AHEAD)
        dsdn_moves_spread(s, time_ms, &a->spread_cursor, emit, &a->planned);
    plan_closing(a, s, time_ms);
    memcpy(a->looked_at, dsdn_head(s)->batch_hash, 32);
    a->looked_ms = time_ms;
    a->outdated = false;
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
    a->outdated = true;
}

int dsdn_authority_say(const struct dsdn_authority *a, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error)
{
    if (!event_cnt(a)) return DSDN_OK;
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc && a->rotation.len)
        rc = dsdn_batch_builder_event(builder, dsdn_event_table.events[a->rotation.event].type, 1,
                                      a->rotation.payload, a->rotation.len, error);
    for (const struct planned_event *e = a->planned.items; !rc && e < a->planned.items + a->planned.cnt; e++)
        rc = dsdn_batch_builder_event(builder, dsdn_event_table.events[e->event].type, version_of(e->event),
                                      e->payload, e->len, error);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}

uint32_t dsdn_authority_burden(const struct dsdn_state *s, uint16_t event)
{
    return event == dsdn_EVENT_replica_missing_reported && !dsdn_rows_priced(s) ? ANSWER_BYTES : 0;
}

/* link: --wrap=dsdn_collection_of --wrap=dsdn_pot_settling */
/* The parts of the authority's plan and of a node's duties, each on rows that are written by hand. */
#include "tests/support/view_files.h"

#include "log/hash.h"
#include "roles/authority/allowance.h"
#include "roles/authority/departed.h"
#include "roles/authority/dispatch.h"
#include "roles/authority/moves.h"
#include "roles/authority/pieces.h"
#include "roles/authority/receipts.h"
#include "roles/authority/repair.h"
#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/duties/handover.h"
#include "roles/duties/retire.h"
#include "roles/protocol.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/registry/effects.h"
#include "roles/work/queries.h"
#include "tests/support/fail_call.h"

#define MINUTE UINT64_C(60000)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)
#define MIB    (UINT64_C(1) << 20)

enum { K, L, M, N, NODE_CNT }; /* rows */

static struct dsdn_liveness liveness;
static uint64_t reward;
static bool is_settling;

INSTEAD(bool, dsdn_pot_settling, (const struct dsdn_state *s, const uint8_t id[32], uint64_t since_ms))
{
    return is_settling || __real_dsdn_pot_settling(s, id, since_ms);
}

INSTEAD(struct dsdn_collection, dsdn_collection_of,
        (const struct dsdn_state *s, const uint8_t id[32], uint64_t ms))
{
    return (void)s, (void)id, (void)ms, (struct dsdn_collection){.reward = reward};
}

static uint32_t stored_chunk(uint8_t id, uint8_t file, uint32_t index)
{
    uint32_t row = rig_chunk(id, file, index);
    EDIT(chunk, id)->content[0] = EDIT(chunk, id)->leaf_root[0] = id;
    return row;
}

/* The nodes K to N are on the ring.  The file F wants two replicas of its chunk C (row 0), which has none. */
static int begin(void **unused)
{
    rig_begin(unused);
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
    for (uint8_t id = 'K'; id <= 'N'; id++) {
        dsdn_node_ring(rig.s, rig_node(id, id + 32));
        dsdn_state_settle(rig.s);
    }
    rig_file('F', 2, 1);
    stored_chunk('C', 'F', 0);
    liveness = (struct dsdn_liveness){.random = 1};
    return 0;
}

static int end(void **unused)
{
    dsdn_liveness_free(&liveness);
    return rig_end(unused);
}

/* The pieces a to e (rows 1 to 5) of a stripe that needs two of them. */
static void add_stripe(void)
{
    rig_file('S', 1, 5);
    for (uint8_t i = 0; i < 5; i++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, stored_chunk('a' + i, 'S', i));
        k->ec_k = 2;
        k->ec_n = 5;
        k->ec_row = i;
    }
}

static void step_to(uint64_t ticks_ms)
{
    succeeds(dsdn_liveness_step(
        &liveness, rig.s, (struct dsdn_liveness_clock){.ticks_ms = ticks_ms, .log_ms = T(0)}, &rig.error));
}

/* ---- health ---- */

static void repeated_outages_keep_a_node_out_for_at_most_the_unbonding_time(void **unused)
{
    static const uint64_t out_ms[] = {
        0, 0, 160 * MINUTE, 640 * MINUTE, 2560 * MINUTE, 10240 * MINUTE, 21 * DAY, 21 * DAY};
    struct dsdn_row_node n = {.status = DSDN_NODE_QUARANTINED,
                              .cause = DSDN_CAUSE_DECISION,
                              .reason = DSDN_REASON_UNREACHABLE,
                              .status_ms = T(0),
                              .absent_ms = T(1200)};
    (void)unused;
    setting("leave_ms", 20 * MINUTE);
    setting("unbonding_ms", 21 * DAY);
    for (size_t outages = 0; outages < COUNT_OF(out_ms); outages++) {
        n.forgiven_ms = n.absent_ms + outages * 21 * DAY;
        assert_int_equal(dsdn_repair_return_ms(rig.s, &n), out_ms[outages] ? T(0) + out_ms[outages] : 0);
    }
    n.reason = 1;
    assert_int_equal(dsdn_repair_return_ms(rig.s, &n), 0);
    n.reason = DSDN_REASON_NOT_STORED;
    assert_int_equal(dsdn_repair_return_ms(rig.s, &n), T(0) + 21 * DAY);
    n.status_ms = n.absent_ms; /* this quarantine has had no sweep */
    assert_int_equal(dsdn_repair_return_ms(rig.s, &n), 0);
}

static void a_third_of_the_nodes_or_two_may_fail_together(void **unused)
{
    static const uint32_t most_failed[] = {[1] = 1, 2, 2, 2, 2, 3, 3, 4}; /* by the number of healthy nodes */
    (void)unused;
    assert_true(dsdn_liveness_too_many(0, 0));
    for (uint32_t healthy = 1; healthy < COUNT_OF(most_failed); healthy++) {
        assert_false(dsdn_liveness_too_many(most_failed[healthy], healthy));
        assert_true(dsdn_liveness_too_many(most_failed[healthy] + 1, healthy));
    }
}

static void a_target_needs_a_recent_probe_unless_probes_are_distrusted(void **unused)
{
    static const struct {
        uint32_t age_ms, strikes, holds, up, down, pending;
        enum dsdn_target target;
    } cases[] = {{5000, 0, 1, 4, 0, 0, DSDN_TARGET_GOOD}, {5001, 0, 1, 4, 0, 0, DSDN_TARGET_WAIT},
                 {1000, 0, 1, 4, 0, 0, DSDN_TARGET_GOOD}, {1001, 0, 1, 4, 0, 0, DSDN_TARGET_GOOD},
                 {0, 1, 1, 3, 1, 0, DSDN_TARGET_AVOID},   {0, 1, 1, 1, 3, 0, DSDN_TARGET_GOOD},
                 {0, 1, 1, 1, 2, 1, DSDN_TARGET_WAIT},    {0, 1, 0, 1, 2, 0, DSDN_TARGET_AVOID},
                 {0, 1, 0, 0, 3, 0, DSDN_TARGET_GOOD}};
    (void)unused;
    assert_int_equal(dsdn_repair_target(&liveness, dsdn_node_at(rig.s, K)), DSDN_TARGET_WAIT);
    step_to(10000);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        liveness.nodes[K] = (struct dsdn_node_health){.id = ID('K'),
                                                      .watched = true,
                                                      .probes = 1,
                                                      .probed_ticks = 10000 - cases[i].age_ms,
                                                      .strikes = cases[i].strikes,
                                                      .holds = cases[i].holds};
        liveness.up = cases[i].up;
        liveness.down = cases[i].down;
        liveness.pending = cases[i].pending;
        assert_int_equal(dsdn_repair_target(&liveness, dsdn_node_at(rig.s, K)), cases[i].target);
        assert_int_equal(liveness.nodes[K].wanted, cases[i].age_ms > 1000);
    }
}

static void slow_nodes_get_half_of_the_probes_and_absent_ones_a_quarter(void **unused)
{
    static const struct {
        bool active, slow;
        uint32_t probes, started;
    } cases[] = {{true, false, 0, 4},
                 {true, true, 1, 2},
                 {false, true, 1, 1},
                 {false, false, 0, 1},
                 {false, false, 1, 4}};
    struct dsdn_probe probes[NODE_CNT + 1];
    (void)unused;
    liveness.probes_max = 4;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint32_t started = 0;
        step_to(1000 * (i + 1));
        for (struct dsdn_node_health *h = liveness.nodes; h < liveness.nodes + NODE_CNT; h++) {
            h->active = cases[i].active;
            h->slow = cases[i].slow;
            h->probes = cases[i].probes;
        }
        while (started <= NODE_CNT && dsdn_liveness_next(&liveness, rig.s, &probes[started])) started++;
        assert_int_equal(started, cases[i].started);
        while (started--) dsdn_liveness_done(&liveness, &probes[started], DSDN_PROBE_SKIPPED);
        assert_int_equal(liveness.nodes[K].probes, cases[i].probes);
    }
}

static void a_piece_counts_as_lost_only_if_too_few_others_are_served(void **unused)
{
    (void)unused;
    EDIT(chunk, 'C')->deleted = 1;
    add_stripe();
    rig_replica('a', 'K', DSDN_REPLICA_LIVE);
    rig_replica('b', 'L', DSDN_REPLICA_LIVE);
    rig_replica('c', 'M', DSDN_REPLICA_ASSIGNED);
    step_to(1);
    for (uint32_t gone = 0; gone < 2; gone++) {
        liveness.nodes[L].misses = 2 + gone;
        step_to(MINUTE * (gone + 1));
        assert_int_equal(liveness.totals.unreachable, gone);
        assert_int_equal(liveness.totals.unknown, 4 - gone);
        assert_int_equal(liveness.totals.available, 2 - gone);
        assert_int_equal(liveness.totals.unavailable, gone);
        assert_int_equal(liveness.totals.degraded, 3 + gone);
        assert_int_equal(liveness.totals.lost, 4 * gone);
    }
}

/* Plans a probe of chunk C at node K with each of 48 random values.  Those that are not counted here must be
 * NONE. */
static void assert_trials(uint32_t plain, uint32_t of_each_kind)
{
    uint32_t kinds[DSDN_TRIAL_PARTLY + 1] = {0};
    for (uint32_t random = 0; random < 48; random++) {
        struct dsdn_probe probe = {.node = ID('K'), .chunk = ID('C'), .leaf_root = {'C'}, .size = 2000};
        uint32_t held = DSDN_NO_ROW;
        enum dsdn_trial kind = dsdn_isolation_plan(&liveness, rig.s, &probe, random, &held);
        if (kind >= DSDN_TRIAL_CONTROL)
            assert_int_equal(held,
                             dsdn_chunk_find(rig.s, kind == DSDN_TRIAL_CONTROL ? KEY_OF('D') : KEY_OF('C')));
        kinds[kind]++;
    }
    assert_int_equal(kinds[DSDN_TRIAL_PLAIN], plain);
    assert_int_equal(kinds[DSDN_TRIAL_CONTROL], of_each_kind);
    assert_int_equal(kinds[DSDN_TRIAL_ISOLATED], of_each_kind);
}

static void both_kinds_of_trial_are_equally_likely(void **unused)
{
    (void)unused;
    stored_chunk('D', 'F', 1);
    step_to(1);
    struct dsdn_node_health *h = &liveness.nodes[K];
    memset(h->isolation.spare, 'D', 32);
    h->probes = 7;
    assert_trials(48, 0);
    h->probes = 8;
    assert_trials(42, 3);
    dsdn_isolation_done(&liveness, &(struct dsdn_probe){.node = ID('K')}, DSDN_TRIAL_ISOLATED, false);
    assert_trials(16, 16);
    EDIT(chunk, 'D')->deleted = 1;
    assert_trials(48, 0);
    EDIT(chunk, 'D')->deleted = 0;
    EDIT(chunk, 'C')->content[0] =
        0; /* a chunk of protocol 1.0.0 serves blocks only if they are its leaves */
    EDIT(chunk, 'C')->leaf_size = 2 * DSDN_BLOCK;
    assert_trials(48, 0);
    EDIT(chunk, 'C')->leaf_size = DSDN_BLOCK;
    assert_trials(16, 16);
    h->isolation.spare[0] = 0;
    assert_trials(48, 0);
    h->isolation.spare[0] = 'D';
    h->watched = false;
    assert_trials(0, 0);
    dsdn_isolation_done(&liveness, &(struct dsdn_probe){.node = ID('K')}, DSDN_TRIAL_ISOLATED, false);
    assert_int_equal(h->isolation.evidence, 1);
    h->watched = true;
    EDIT(chunk, 'D')->leaf_root[0] = 'C'; /* the same content is no control */
    assert_trials(48, 0);
    h->misses = 3;
    assert_trials(0, 0);
    h->misses = 0;
    h->doubts[h->doubt_cnt++] = (struct dsdn_doubt){.chunk = ID('C'), .strikes = 1};
    assert_trials(0, 0);
    h->doubts[0].chunk[0]++;
    assert_trials(48, 0);
    assert_int_equal(
        dsdn_isolation_plan(&liveness, rig.s, &(struct dsdn_probe){.node = ID('K')}, 0, &(uint32_t){0}),
        DSDN_TRIAL_NONE);
}

static void a_trial_involves_the_other_holders_of_a_stripe_with_the_live_ones_first(void **unused)
{
    struct dsdn_isolation_holder holders[DSDN_ISOLATION_HOLDERS_MAX];
    (void)unused;
    add_stripe();
    rig_replica('a', 'K', DSDN_REPLICA_LIVE);
    rig_replica('a', 'L', DSDN_REPLICA_SUSPECT);
    rig_replica('e', 'M', DSDN_REPLICA_LIVE);
    rig_replica('C', 'N', DSDN_REPLICA_LIVE);
    assert_int_equal(dsdn_isolation_holders(rig.s, 1, KEY_OF('K'), holders), 2);
    assert_true(holders[0].node == M && holders[0].chunk == 5 && holders[0].live);
    assert_true(holders[1].node == L && holders[1].chunk == 1 && !holders[1].live);
    assert_int_equal(dsdn_isolation_holders(rig.s, 0, KEY_OF('K'), holders), 1);
    assert_int_equal(dsdn_isolation_holders(rig.s, stored_chunk('D', 'F', 1), KEY_OF('K'), holders), 0);
}

/* ---- assignments ---- */

static uint32_t departed_plan(uint64_t time_ms, uint32_t *chunks)
{
    uint32_t all[256], cnt = rig.s->tables[dsdn_TABLE_chunk].row_end;
    for (uint32_t i = 0; i < cnt; i++) all[i] = i;
    return dsdn_departed_plan(rig.s, time_ms, all, cnt, chunks);
}

static void count_allowance(struct dsdn_allowance *a)
{
    assert_true(dsdn_allowance_reserve(a, rig.s));
    for (uint32_t i = 0; i < rig.s->tables[dsdn_TABLE_chunk].row_end; i++) dsdn_allowance_see(a, rig.s, i);
    dsdn_allowance_begin(a, rig.s);
}

static void an_owner_books_no_more_than_the_allowance(void **unused)
{
    static const struct {
        uint64_t free, brought, lent; /* MiB */
        bool again;
        uint32_t chunks;
    } cases[] = {{6400, 0, 0, false, 100},     {6400, 60, 0, false, 160},   {6400, 60, 0, true, 10},
                 {6400, 5000, 0, false, 1600}, {640000, 0, 0, false, 4096}, {6400, 0, 1590, false, 10},
                 {6400, 7, 2000, false, 7},    {0, 0, 0, true, 1}};
    struct dsdn_allowance a = {.owners = NULL};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint32_t chunks = 0;
        count_allowance(&a);
        a.free = cases[i].free * MIB;
        a.lent[DSDN_SMALL_CHUNKS] = cases[i].lent * MIB;
        a.owners[0].brought = cases[i].brought * MIB;
        while (chunks < 5000 && dsdn_allowance_take(&a, 0, 1, cases[i].again)) chunks++;
        assert_int_equal(chunks, cases[i].chunks);
        dsdn_allowance_free(&a);
    }

    rig_node('O', 'o'); /* not on the ring */
    EDIT(node, 'K')->used_bytes = 5000;
    EDIT(node, 'L')->used_bytes = UINT64_C(101) << 30;
    rig_chunk('D', 'F', 1);
    for (uint8_t node = 'K'; node <= 'L'; node++) {
        rig_replica('C', node, DSDN_REPLICA_LIVE);
        rig_replica('D', node, DSDN_REPLICA_ASSIGNED);
    }
    count_allowance(&a);
    count_allowance(&a); /* a chunk counts once */
    assert_int_equal(a.nodes, NODE_CNT);
    assert_int_equal(a.free, (UINT64_C(300) << 30) - 5000 + 4000);
    assert_int_equal(a.lent[DSDN_SMALL_CHUNKS], 2 * MIB - 2000);
    a.unfilled = UINT64_MAX - 1;
    dsdn_allowance_begin(&a, rig.s);
    assert_int_equal(a.free, UINT64_MAX);
    dsdn_allowance_free(&a);
}

static void pieces_are_assigned_in_the_order_of_their_stripe(void **unused)
{
    static const uint32_t sorted[] = {1, 2, 5, 0};
    uint32_t chunks[] = {5, 0, 2, 1};
    struct dsdn_pieces p = {.waiting = DSDN_NO_ROW};
    (void)unused;
    add_stripe();
    dsdn_pieces_sort(rig.s, chunks, 4);
    assert_memory_equal(chunks, sorted, sizeof sorted);
    assert_false(dsdn_piece_waits(&p, rig.s, 0, true));
    assert_true(dsdn_piece_waits(&p, rig.s, 3, true));
    for (uint32_t chunk = 0; chunk <= 5; chunk++)
        assert_int_equal(dsdn_piece_waits(&p, rig.s, chunk, false), chunk >= 3);
}

static void the_live_pieces_of_a_stripe_decide_about_a_lost_one(void **unused)
{
    (void)unused;
    add_stripe();
    for (uint8_t live = 1; live <= NODE_CNT; live++) {
        rig_replica('a' + live, 'J' + live, DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_chunk_lost(rig.s, 1), live < 2);
        assert_int_equal(dsdn_piece_rebuild_bytes(rig.s, 1), live < 2 ? 0 : 4000);
        assert_int_equal(dsdn_piece_rebuild_bytes(rig.s, 2), 0);
        assert_int_equal(dsdn_piece_blocked(rig.s, 1, NODE_CNT), live == NODE_CNT);
    }
    rig_node('O', 'o'); /* not on the ring */
    rig_replica('a', 'O', DSDN_REPLICA_SUSPECT);
    assert_false(dsdn_piece_blocked(rig.s, 1, NODE_CNT + 1));
}

static void a_lost_chunk_is_tried_for_ten_minutes_a_day_after_its_first_hour(void **unused)
{
    uint32_t chunks[DSDN_DEPARTED_CHUNKS], minutes = 0;
    uint64_t turn_ms = 0;
    (void)unused;
    for (uint64_t time_ms = T(0); time_ms < T(0) + 2 * DAY; time_ms += MINUTE) {
        if (!departed_plan(time_ms, chunks)) continue;
        minutes++;
        turn_ms = time_ms;
    }
    assert_int_equal(minutes, 20);
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT)->since_ms = turn_ms - HOUR;
    assert_int_equal(departed_plan(turn_ms - 1, chunks), 0);
    assert_int_equal(departed_plan(turn_ms, chunks), 1);
    EDIT(chunk, 'C')->deleted = 1;
    assert_int_equal(departed_plan(turn_ms, chunks), 0);
}

static void a_departed_node_is_tried_for_a_week_with_32_chunks_at_a_time(void **unused)
{
    uint32_t chunks[DSDN_DEPARTED_CHUNKS];
    struct dsdn_row_node *n = EDIT(node, 'N');
    (void)unused;
    for (uint8_t i = 1; i < 40; i++) stored_chunk(i, 'F', i);
    n->status = DSDN_NODE_CLOSED;
    n->status_ms = T(0) - 7 * DAY + 1;
    assert_false(dsdn_departed(rig.s, N)); /* from 3.0.0 on it keeps its rows */
    n->unplaced = 1;
    assert_true(dsdn_departed(rig.s, N));
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    memset(rig_head()->batch_hash, 0, 32);
    rig_head()->batch_hash[0] = 20;
    assert_int_equal(departed_plan(T(0), chunks), 32);
    assert_true(chunks[0] == 20 && chunks[31] == 11);
    rig_replica(19, 'K', DSDN_REPLICA_ASSIGNED);
    rig_replica(20, 'K', DSDN_REPLICA_LIVE);
    assert_int_equal(departed_plan(T(0), chunks), 31);
    assert_int_equal(chunks[0], 21);
    EDIT(node, 'N')->status_ms--;
    assert_int_equal(departed_plan(T(0), chunks), 0);
}

static void a_workload_is_ended_when_its_time_contract_or_node_is_gone(void **unused)
{
    struct dsdn_ev_workload_failed e;
    char ended[8] = "";
    (void)unused;
    EDIT(node, 'L')->status = DSDN_NODE_QUARANTINED;
    PUT(workload, .workload = ID('a'), .state = DSDN_WORK_QUEUED, .deadline = T(0));
    PUT(workload, .workload = ID('b'), .state = DSDN_WORK_QUEUED, .deadline = T(0) + 1);
    PUT(workload, .workload = ID('c'), .state = DSDN_WORK_QUEUED, .deadline = T(9),
        .pricing = DSDN_PRICING_CONTRACT);
    PUT(workload, .workload = ID('d'), .state = DSDN_WORK_ASSIGNED, .node = ID('K'));
    PUT(workload, .workload = ID('e'), .state = DSDN_WORK_ASSIGNED, .node = ID('L'));
    PUT(workload, .workload = ID('f'), .state = DSDN_WORK_DONE, .node = ID('L'));
    for (uint32_t row = 0, cnt = 0; dsdn_dispatch_orphan(rig.s, T(0), &row, &e);)
        ended[cnt++] = (char)e.workload[0];
    assert_string_equal(ended, "ace");
}

static void a_quarantined_winner_has_three_minutes_to_return(void **unused)
{
    static const struct {
        uint8_t pricing, status;
        uint32_t since_ms;
        bool ended;
    } cases[] = {{DSDN_PRICING_AUCTION, DSDN_NODE_QUARANTINED, 179999, false},
                 {DSDN_PRICING_AUCTION, DSDN_NODE_QUARANTINED, 180000, true},
                 {DSDN_PRICING_AUCTION, DSDN_NODE_BANNED, 0, true},
                 {DSDN_PRICING_TARIFF, DSDN_NODE_QUARANTINED, 0, true}};
    struct dsdn_ev_workload_failed e;
    (void)unused;
    PUT(workload, .workload = ID('a'), .state = DSDN_WORK_ASSIGNED, .node = ID('L'));
    EDIT(node, 'L')->status_ms = T(0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        EDIT(workload, 'a')->pricing = cases[i].pricing;
        EDIT(node, 'L')->status = cases[i].status;
        assert_int_equal(dsdn_dispatch_orphan(rig.s, T(0) + cases[i].since_ms, &(uint32_t){0}, &e), cases[i].ended);
    }
}

static void a_receipt_is_signed_only_if_the_state_agrees(void **unused)
{
    static const struct {
        uint8_t kind, node, workload, commitment, reward;
        bool signs;
    } cases[] = {
        {DSDN_RECEIPT_STORAGE, 'K', 'P', 0, 1, true},    {DSDN_RECEIPT_STORAGE, 'K', 'P', 0, 0, false},
        {DSDN_RECEIPT_STORAGE, 'Z', 'P', 0, 1, false},   {DSDN_RECEIPT_STORAGE, 'K', 'W', 0, 1, false},
        {DSDN_RECEIPT_STORAGE, 'K', 'P', 'H', 1, false}, {DSDN_RECEIPT_COMPUTE, 'K', 'W', 'I', 1, false},
        {DSDN_RECEIPT_COMPUTE, 'K', 'X', 0, 1, false},   {DSDN_RECEIPT_COMPUTE, 'K', 'X', 'I', 1, true},
        {DSDN_RECEIPT_COMPUTE, 'K', 'W', 'H', 1, true}};
    struct dsdn_ev_receipt_signed e;
    (void)unused;
    PUT(execution, .workload = ID('W'), .commitment = ID('H'));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(receipt, .receipt = ID('R'), .state = DSDN_RECEIPT_OPEN, .payer = ID('P'), .kind = cases[i].kind,
            .node = ID(cases[i].node), .workload = ID(cases[i].workload),
            .commitment = ID(cases[i].commitment), .reward = cases[i].reward);
        assert_int_equal(dsdn_receipt_look(rig.s, 0, T(0), &e),
                         cases[i].signs ? DSDN_RESULT(OK) : DSDN_UNMET(RECEIPT_WORKLOAD));
    }
    assert_int_equal(dsdn_receipt_look_as(rig.s, 0, 9, T(0), &e), DSDN_UNMET(RECEIPT_EPOCH));
    PUT(receipt, .receipt = ID('R'), .state = DSDN_RECEIPT_CLAIMED);
    assert_int_equal(dsdn_receipt_look(rig.s, 0, T(0), &e), DSDN_UNMET(RECEIPT_STATE));
}

/* ---- duties ---- */

static void former_holders_are_the_nearest_nodes_without_a_replica(void **unused)
{
    uint32_t all[DSDN_FORMER_MAX], some[DSDN_FORMER_MAX];
    uint64_t place = dsdn_placement_place(KEY_OF('C')), last = 0;
    (void)unused;
    for (uint8_t id = 1; id <= 8; id++) rig_node(id, id);
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    EDIT(node, 'L')->status = DSDN_NODE_CLOSED;
    EDIT(node, 'M')->unplaced = 1;
    EDIT(node, 'N')->role = 0;
    assert_int_equal(dsdn_former_holders(rig.s, 0, all, DSDN_FORMER_MAX), 8);
    for (uint32_t i = 0; i < 8; i++) {
        uint64_t distance = dsdn_ring_distance(place, dsdn_node_at(rig.s, all[i]));
        assert_true(all[i] >= NODE_CNT && distance > last);
        last = distance;
        some[i] = DSDN_NO_ROW;
        assert_int_equal(dsdn_former_holders(rig.s, 0, some, i), i);
        assert_int_equal(some[i], DSDN_NO_ROW);
        assert_memory_equal(some, all, i * sizeof *all);
    }
}

static void only_content_that_was_stored_and_is_wanted_is_kept(void **unused)
{
    (void)unused;
    for (uint8_t flags = 0; flags < 4; flags++) {
        EDIT(chunk, 'C')->deleted = flags & 1;
        EDIT(chunk, 'C')->open_ms = flags & 2;
        assert_ptr_equal(dsdn_former_content(rig.s, 0), flags ? NULL : dsdn_chunk_at(rig.s, 0)->content);
        assert_int_equal(dsdn_chunk_short(rig.s, 0), !flags);
        assert_int_equal(dsdn_chunk_lost(rig.s, 0), !flags);
    }
    stored_chunk('D', 'F', 1);
    ERASE(chunk, 'D');
    assert_null(dsdn_former_content(rig.s, 1));
}

static void a_replica_moves_just_after_a_receipt_or_when_none_is_collected(void **unused)
{
    static const struct {
        int64_t collect_ms;
        uint64_t collected_ms, due_ms;
        bool timely;
    } cases[] = {{8 * HOUR, T(-3600) + 1, T(9), true}, {8 * HOUR, T(-3600), T(9), false},
                 {8 * HOUR, 1, T(-3600) - 1, true},    {8 * HOUR, 1, T(-3600), false},
                 {MINUTE, T(-60) + 1, T(9), true},     {MINUTE, T(-60), T(9), false}};
    (void)unused;
    setting("storage_price", 1);
    assert_true(dsdn_handover_timely(rig.s, K));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        setting("collect_ms", cases[i].collect_ms);
        PUT(pot, .node = ID('K'), .collected_ms = cases[i].collected_ms, .due_ms = cases[i].due_ms);
        assert_int_equal(dsdn_handover_timely(rig.s, K), cases[i].timely);
        EDIT(pot, 'K')->stage = DSDN_POT_PROVING;
        assert_false(dsdn_handover_timely(rig.s, K));
    }
    setting("storage_price", 0);
    assert_true(dsdn_handover_timely(rig.s, K));
}

static void periods_follow_the_liveness_timeout_up_to_a_limit(void **unused)
{
    (void)unused;
    setting("liveness_timeout_ms", 100000);
    assert_int_equal(dsdn_handover_period(rig.s), 5000);
    assert_int_equal(dsdn_liveness_grace(rig.s), 75000);
    setting("liveness_timeout_ms", HOUR);
    assert_int_equal(dsdn_handover_period(rig.s), 30000);
    assert_int_equal(dsdn_liveness_grace(rig.s), 450000);
}

static void the_search_for_a_handover_examines_eight_replicas_and_wraps(void **unused)
{
    uint8_t cursor[32] = {0};
    (void)unused;
    for (uint8_t id = 1; id <= 20; id++) {
        stored_chunk(id, 'F', id);
        rig_replica(id, 'K', DSDN_REPLICA_LIVE);
    }
    for (uint32_t call = 1; call <= 4; call++) {
        assert_int_equal(dsdn_handover_next(rig.s, T(0), K, cursor), DSDN_NO_ROW);
        assert_int_equal(cursor[31], call % 3 * 8);
    }
}

static void a_retiring_node_waits_for_its_chunks_and_workloads(void **unused)
{
    (void)unused;
    assert_true(dsdn_retire_progress(rig.s, K).placeable);
    EDIT(node, 'K')->retiring = 1;
    PUT(worker, .node = ID('K'), .busy = 1, .games = 2, .pledges = 4);
    for (uint8_t staying = 0; staying <= 2; staying++) {
        rig_replica('C', 'K' + staying, DSDN_REPLICA_LIVE);
        struct dsdn_retire_progress p = dsdn_retire_progress(rig.s, K);
        assert_int_equal(p.chunks, staying < 2);
        assert_int_equal(p.bytes, staying < 2 ? 2000 : 0);
        assert_int_equal(p.last_copies, staying == 0);
        assert_int_equal(p.workloads, 7);
        assert_false(p.placeable || p.stuck);
    }
    rig_replica('C', 'L', DSDN_REPLICA_ASSIGNED);
    rig_replica('C', 'N', DSDN_REPLICA_SUSPECT);
    assert_int_equal(dsdn_retire_progress(rig.s, K).stuck, 0);
    rig_replica('C', 'L', DSDN_REPLICA_SUSPECT);
    assert_int_equal(dsdn_retire_progress(rig.s, K).stuck, 1);
    EDIT(chunk, 'C')->deleted = 1;
    assert_int_equal(dsdn_retire_progress(rig.s, K).chunks, 0);
}

static void a_stripe_with_a_deleted_piece_is_surveyed_and_tried(void **unused)
{
    struct dsdn_isolation_holder holders[DSDN_ISOLATION_HOLDERS_MAX];
    (void)unused;
    add_stripe();
    EDIT(chunk, 'C')->deleted = EDIT(chunk, 'e')->deleted = 1;
    rig_replica('a', 'K', DSDN_REPLICA_LIVE);
    rig_replica('a', 'L', DSDN_REPLICA_ASSIGNED);
    rig_replica('b', 'M', DSDN_REPLICA_LIVE);
    rig_replica('e', 'N', DSDN_REPLICA_ASSIGNED);
    assert_int_equal(dsdn_isolation_holders(rig.s, 1, KEY_OF('K'), holders), 2);
    step_to(1);
    assert_int_equal(liveness.totals.lost, 0);
    assert_true(liveness.nodes[L].assigned && !liveness.nodes[N].assigned);
    EDIT(node, 'M')->status = DSDN_NODE_CLOSED;
    step_to(MINUTE);
    assert_int_equal(liveness.totals.lost, 3);
    assert_int_equal(liveness.totals.available, 1);
}

static void a_piece_avoids_only_the_new_nodes_of_its_own_stripe(void **unused)
{
    struct dsdn_placement first, plan;
    (void)unused;
    add_stripe();
    assert_int_equal(dsdn_placement_plan(rig.s, T(0), 2, 1, &first), 1);
    const uint32_t later = stored_chunk('D', 'F', 1), beyond = stored_chunk('E', 'F', 2);
    const uint32_t earlier[] = {1, 0, later, beyond};
    EDIT(chunk, 'E')->ec_row = 5;
    for (size_t i = 0; i < COUNT_OF(earlier); i++) {
        const struct dsdn_pieces p = {.list = &(struct dsdn_piece_assignment){earlier[i], first.node[0]},
                                      .cnt = 1};
        plan = first;
        dsdn_pieces_replan(&p, rig.s, T(0), 0, &plan);
        assert_int_equal(plan.node[0], first.node[0]);
        dsdn_pieces_replan(&p, rig.s, T(0), 2, &plan);
        assert_int_equal(plan.node[0] != first.node[0], i == 0);
    }
}

static void chunks_with_another_source_are_not_sought_at_former_holders(void **unused)
{
    uint32_t chunks[DSDN_DEPARTED_CHUNKS];
    (void)unused;
    add_stripe();
    rig_replica('a', 'K', DSDN_REPLICA_LIVE);
    rig_replica('b', 'L', DSDN_REPLICA_LIVE);
    EDIT(chunk, 'C')->content[0] = 0;
    for (uint64_t time_ms = T(0); time_ms < T(0) + DAY; time_ms += 10 * MINUTE)
        assert_int_equal(departed_plan(time_ms, chunks), 0);
    EDIT(node, 'N')->status = DSDN_NODE_CLOSED;
    EDIT(node, 'N')->status_ms = T(0);
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    assert_int_equal(departed_plan(T(0), chunks), 3);
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    assert_int_equal(departed_plan(T(0), chunks), 4);
    for (uint8_t id = 1; id <= 33; id++) {
        stored_chunk(id, 'F', id);
        rig_replica(id, 'K', DSDN_REPLICA_ASSIGNED);
    }
    assert_int_equal(departed_plan(T(0), chunks), 0);
}

static void the_search_for_crowded_replicas_examines_256_chunks(void **unused)
{
    uint32_t cursor = 0;
    (void)unused;
    for (uint32_t i = 0; i < 300; i++) PUT(chunk, .chunk = BE32(i));
    dsdn_moves_spread(rig.s, T(0), &cursor, NULL, NULL);
    assert_int_equal(cursor, 256);
}

static void a_retiring_node_waits_only_for_workloads_that_depend_on_it(void **unused)
{
    (void)unused;
    PUT(worker, .node = ID('K'));
    for (uint8_t id = 'a'; id <= 'c'; id++)
        PUT(workload, .workload = ID(id), .state = DSDN_WORK_ASSIGNED, .replicas = 2,
            .second = ID(id == 'a' ? 'L' : 'K'));
    ERASE(workload, 'b');
    assert_int_equal(dsdn_retire_progress(rig.s, K).workloads, 1);
}

static void the_places_of_a_node_follow_from_its_id_and_salt(void **unused)
{
    (void)unused;
    for (uint8_t salt = 0; salt <= 1; salt++) {
        uint64_t places[DSDN_NODE_PLACES];
        uint8_t message[65] = {9, [32] = salt ? 1 : 7, [64] = 7}, hash[32];
        dsdn_node_places(&(struct dsdn_row_node){.id = {9}, .salt = {salt}}, places);
        dsdn_tagged("dsdn/ring/1", message, salt ? 65 : 33, hash);
        assert_int_equal(places[31], dsdn_load64(hash + 24));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(repeated_outages_keep_a_node_out_for_at_most_the_unbonding_time),
        TEST(a_third_of_the_nodes_or_two_may_fail_together),
        TEST(a_target_needs_a_recent_probe_unless_probes_are_distrusted),
        TEST(slow_nodes_get_half_of_the_probes_and_absent_ones_a_quarter),
        TEST(a_piece_counts_as_lost_only_if_too_few_others_are_served),
        TEST(both_kinds_of_trial_are_equally_likely),
        TEST(a_trial_involves_the_other_holders_of_a_stripe_with_the_live_ones_first),
        TEST(an_owner_books_no_more_than_the_allowance),
        TEST(pieces_are_assigned_in_the_order_of_their_stripe),
        TEST(the_live_pieces_of_a_stripe_decide_about_a_lost_one),
        TEST(a_lost_chunk_is_tried_for_ten_minutes_a_day_after_its_first_hour),
        TEST(a_departed_node_is_tried_for_a_week_with_32_chunks_at_a_time),
        TEST(a_workload_is_ended_when_its_time_contract_or_node_is_gone),
        TEST(a_quarantined_winner_has_three_minutes_to_return),
        TEST(a_receipt_is_signed_only_if_the_state_agrees),
        TEST(former_holders_are_the_nearest_nodes_without_a_replica),
        TEST(only_content_that_was_stored_and_is_wanted_is_kept),
        TEST(a_replica_moves_just_after_a_receipt_or_when_none_is_collected),
        TEST(periods_follow_the_liveness_timeout_up_to_a_limit),
        TEST(the_search_for_a_handover_examines_eight_replicas_and_wraps),
        TEST(a_retiring_node_waits_for_its_chunks_and_workloads),
        TEST(a_stripe_with_a_deleted_piece_is_surveyed_and_tried),
        TEST(a_piece_avoids_only_the_new_nodes_of_its_own_stripe),
        TEST(chunks_with_another_source_are_not_sought_at_former_holders),
        TEST(the_search_for_crowded_replicas_examines_256_chunks),
        TEST(a_retiring_node_waits_only_for_workloads_that_depend_on_it),
        TEST(the_places_of_a_node_follow_from_its_id_and_salt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The duties of nodes, of the parties to a dispute and of a rotating sequencer, on rows that are written by
 * hand. */
#include "tests/support/view_files.h"

#include "roles/authority/rotation.h"
#include "roles/committee/rotation.h"
#include "roles/duties/duties.h"
#include "roles/duties/former.h"
#include "roles/duties/game.h"
#include "roles/duties/handover.h"
#include "roles/duties/retire.h"
#include "roles/protocol.h"
#include "roles/receipts/queries.h"
#include "roles/registry/effects.h"
#include "roles/storage/placement.h"
#include "roles/work/queries.h"

enum { K, L, M, N }; /* rows */

/* Of the nodes K to N, only M is on the ring.  The file F wants two replicas of its chunk C (row 0), which
 * has none. */
static int begin(void **unused)
{
    rig_begin(unused);
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
    for (uint8_t id = 'K'; id <= 'N'; id++) rig_node(id, id + 32);
    dsdn_node_ring(rig.s, M);
    dsdn_state_settle(rig.s);
    rig_file('F', 2, 1);
    rig_chunk('C', 'F', 0);
    return 0;
}

/* Lists a node's duties with their reasons, and their deadlines in seconds after T(0). */
static const char *duties_of(uint32_t node)
{
    struct dsdn_follower f;
    dsdn_text_clear(&rig.json);
    dsdn_follow(&f, rig.s, node);
    for (struct dsdn_duty d; dsdn_follow_next(&f, &d);) {
        dsdn_text_format(&rig.json, "%s%s %s", rig.json.len ? ", " : "", dsdn_follow_duty_name(d.duty),
                         dsdn_follow_reason_name(d.reason));
        if (d.deadline_ms) dsdn_text_format(&rig.json, " %d", (int)((d.deadline_ms - T(0)) / 1000));
    }
    return rig.json.bytes;
}

/* ---- replicas ---- */

static void duties_follow_from_the_replica_and_its_node(void **unused)
{
    static const struct {
        uint8_t state, status, others, seniority, leaving;
        uint64_t deadline_ms;
        const char *duties;
    } cases[] = {
        {DSDN_REPLICA_ASSIGNED, DSDN_NODE_ACTIVE, 0, 0, 0, T(5), "fetch assigned 65, prove assigned 65"},
        {DSDN_REPLICA_ASSIGNED, DSDN_NODE_BANNED, 0, 0, 0, T(5), "hold node_inactive"},
        {DSDN_REPLICA_LIVE, DSDN_NODE_BANNED, 0, 0, 0, T(5), "hold node_inactive, prove asked 65"},
        {DSDN_REPLICA_LIVE, DSDN_NODE_CLOSED, 0, 0, 0, 0, "hold moving"},
        {DSDN_REPLICA_LIVE, DSDN_NODE_ACTIVE, 0, 0, 1, 0, "hold moving"},
        {DSDN_REPLICA_SUSPECT, DSDN_NODE_BANNED, 0, 0, 0, T(5), "hold suspect, prove suspect 65"},
        {DSDN_REPLICA_SUSPECT, DSDN_NODE_BANNED, 1, 0, 0, 0, "hold node_inactive"},
        {DSDN_REPLICA_SUSPECT, DSDN_NODE_ACTIVE, 1, 0, 0, 0, "hold suspect, prove suspect"},
        {DSDN_REPLICA_LIVE, DSDN_NODE_BANNED, 2, 0, 0, 0, "hold node_inactive"},
        {DSDN_REPLICA_SUSPECT, DSDN_NODE_ACTIVE, 2, 0, 0, 0, "drop surplus"},
        {DSDN_REPLICA_SUSPECT, DSDN_NODE_ACTIVE, 2, 1, 0, 0, "hold suspect, prove suspect"},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        for (uint8_t k = 0; k < cases[i].others; k++) rig_replica('C', 'L' + k, DSDN_REPLICA_LIVE);
        struct dsdn_row_replica *r = rig_replica('C', 'K', cases[i].state);
        r->seniority = cases[i].seniority;
        r->leaving = cases[i].leaving;
        r->deadline_ms = cases[i].deadline_ms;
        EDIT(node, 'K')->status = cases[i].status;
        assert_string_equal(duties_of(K), cases[i].duties);
    }
    rig_replica('C', 'L', DSDN_REPLICA_LIVE)->deadline_ms = T(5);
    assert_string_equal(duties_of(K), "hold suspect");
    PUT(lease, .owner = ID('P'), .generation = 1);
    assert_string_equal(duties_of(K), "drop rent_ended");
}

static void a_last_replica_is_not_proved_without_a_reserve(void **unused)
{
    (void)unused;
    setting("stake_min_reguler", 1000000);
    EDIT(node, 'K')->status = DSDN_NODE_QUARANTINED;
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    assert_string_equal(duties_of(K), "hold node_inactive");
}

static uint64_t distance(uint8_t chunk, uint32_t node)
{
    return dsdn_ring_distance(dsdn_placement_place(KEY_OF(chunk)), dsdn_node_at(rig.s, node));
}

static void at_most_16_departed_nodes_are_tried_with_the_nearest_first(void **unused)
{
    uint32_t all[20], nearest;
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    EDIT(chunk, 'C')->place = 1;
    for (uint8_t id = 1; id <= 20; id++) {
        struct dsdn_row_node *n = dsdn_node_edit(rig.s, rig_node(id, id));
        n->status = DSDN_NODE_CLOSED;
        n->status_ms = T(0);
    }
    assert_int_equal(dsdn_follow_departed(rig.s, 0, all, 20), 16);
    for (uint32_t i = 1; i < 16; i++)
        assert_true(all[i] > N && distance('C', all[i - 1]) < distance('C', all[i]));
    assert_int_equal(dsdn_follow_departed(rig.s, 0, &nearest, 1), 1);
    assert_int_equal(nearest, all[0]);
    dsdn_node_edit(rig.s, nearest)->role = DSDN_NODE_ROLE_VALIDATOR;
    assert_false(dsdn_departed(rig.s, nearest));
    EDIT(chunk, 'C')->deleted = 1;
    assert_int_equal(dsdn_follow_departed(rig.s, 0, all, 20), 0);
    EDIT(chunk, 'C')->deleted = 0;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    assert_int_equal(dsdn_follow_departed(rig.s, 0, all, 20), 0);
}

/* ---- handovers ---- */

static bool moves(uint32_t chunk, uint32_t holder)
{
    uint32_t target = dsdn_handover_target(rig.s, T(0), chunk, holder);
    assert_true(target == M || target == DSDN_NO_ROW);
    return target == M;
}

#define STAYS_IF(column, value)                                                                              \
    do {                                                                                                     \
        __typeof__(column) before = (column);                                                                \
        assert_true(moves(0, L));                                                                            \
        (column) = (value);                                                                                  \
        assert_false(moves(0, L));                                                                           \
        (column) = before;                                                                                   \
    } while (0)

static void only_an_idle_second_copy_of_an_operator_moves_to_an_emptier_node(void **unused)
{
    (void)unused;
    setting("liveness_timeout_ms", 100000);
    memset(EDIT(node, 'L')->operator, 'k', 32);
    EDIT(node, 'K')->used_bytes = EDIT(node, 'L')->used_bytes = 2000;
    EDIT(node, 'M')->used_bytes = 1900;
    EDIT(node, 'M')->status_ms = T(-5);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE)->seniority = 1;
    struct dsdn_row_replica *r = rig_replica('C', 'L', DSDN_REPLICA_LIVE);
    r->seniority = 2;
    assert_false(moves(0, K) || moves(0, N));
    EDIT(chunk, 'C')->suspects_cnt = DSDN_SUSPECT_MAX - 1;
    STAYS_IF(EDIT(chunk, 'C')->suspects_cnt, DSDN_SUSPECT_MAX);
    STAYS_IF(EDIT(chunk, 'C')->deleted, 1);
    STAYS_IF(EDIT(object, 'F')->rf, 3);
    STAYS_IF(EDIT(object, 'F')->rf, 1);
    STAYS_IF(r->deadline_ms, T(5));
    STAYS_IF(EDIT(node, 'K')->status, DSDN_NODE_QUARANTINED);
    STAYS_IF(EDIT(node, 'M')->status_ms, T(-5) + 1);
    STAYS_IF(EDIT(node, 'M')->used_bytes, 2000);
    STAYS_IF(EDIT(node, 'L')->capacity_gb, 200);
    STAYS_IF(EDIT(node, 'L')->capacity_gb, 0);
    STAYS_IF(EDIT(node, 'L')->retiring, 1);
    STAYS_IF(EDIT(node, 'L')->operator[0], 'l');
    rig_replica('C', 'N', DSDN_REPLICA_ASSIGNED);
    assert_false(moves(0, L));
}

/* ---- retirement ---- */

static void a_retiring_node_waits_briefly_for_a_receipt_that_is_worth_it(void **unused)
{
    static const struct {
        uint8_t stage;
        uint64_t retiring_ms, collected_ms, bytes, funds;
        uint32_t replicas;
        bool collecting;
    } cases[] = {
        {DSDN_POT_IDLE, T(-10) + 1, 1, 1, 50, 1, true}, {DSDN_POT_IDLE, T(-10), 1, 1, 50, 1, false},
        {DSDN_POT_IDLE, T(0), T(0), 1, 50, 1, false},   {DSDN_POT_IDLE, T(0), 1, 0, 50, 1, false},
        {DSDN_POT_IDLE, T(0), 1, 1, 49, 256, false},    {DSDN_POT_IDLE, T(0), 1, 1, 49, 257, true},
        {DSDN_POT_UNSIGNED, T(0), 1, 0, 0, 1, true},    {DSDN_POT_UNSIGNED, T(-10), 1, 0, 0, 1, false},
        {DSDN_POT_DRAWING, 1, 1, 0, 0, 1, true},        {DSDN_POT_PROVING, 1, 1, 0, 0, 1, true}};
    (void)unused;
    setting("answer_ms", 60000);
    setting("receipt_min", 50);
    setting("storage_price", 1);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(pot, .node = ID('K'), .stage = cases[i].stage, .collected_ms = cases[i].collected_ms,
            .bytes = cases[i].bytes, .funds = cases[i].funds);
        struct dsdn_row_node *n = EDIT(node, 'K');
        n->retiring_ms = cases[i].retiring_ms;
        n->replica_cnt = cases[i].replicas;
        n->status = DSDN_NODE_ACTIVE;
        assert_int_equal(dsdn_retire_progress(rig.s, K).collecting, cases[i].collecting);
        assert_int_equal(dsdn_retire_progress(rig.s, K).rewards, cases[i].collecting);
        n->status = DSDN_NODE_BANNED;
        assert_int_equal(dsdn_retire_collecting(rig.s, K), cases[i].collecting && cases[i].stage);
        n->status = DSDN_NODE_CLOSED;
        assert_false(dsdn_retire_collecting(rig.s, K));
    }
}

static void a_retiring_node_waits_for_claims_and_challenges(void **unused)
{
    (void)unused;
    for (uint8_t state = 0; state < 5; state++)
        PUT(receipt, .receipt = {state}, .state = state, .node = ID('K'), .payer = ID('P'));
    PUT(receipt, .receipt = ID('R'), .node = ID('K'), .payer = ID('k')); /* self-dealing is never paid */
    PUT(worker, .node = ID('K'));
    PUT(workload, .workload = ID('W'), .node = ID('K'), .state = DSDN_WORK_DONE);
    PUT(execution, .workload = ID('W'), .until_ms = T(0));
    assert_int_equal(dsdn_retire_progress(rig.s, K).rewards, 3);
    assert_int_equal(dsdn_retire_progress(rig.s, K).workloads, 1);
    for (uint64_t valid = 0; valid < 2; valid++) {
        EDIT(node, 'K')->tls_not_after = T(0) + valid;
        assert_int_equal(dsdn_retire_progress(rig.s, K).placeable, valid);
    }
    EDIT(node, 'K')->status = DSDN_NODE_QUARANTINED;
    assert_false(dsdn_retire_progress(rig.s, K).placeable);
}

/* ---- disputes ---- */

/* The root after n steps consists of the bytes n, except at the step `differs`. */
struct run {
    uint64_t differs, unknown;
};

static bool root_at(void *self, uint64_t step, uint8_t root[32])
{
    const struct run *run = self;
    memset(root, step == run->differs ? 0xff : (uint8_t)step, 32);
    return step != run->unknown;
}

static uint32_t invalid_witness(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    const struct run *run = self;
    out[0] = 0xff;
    return step != run->unknown;
}

static void a_party_moves_only_in_its_turn_and_if_its_run_supports_the_move(void **unused)
{
    static const struct {
        uint8_t hi, moves; /* an odd number of moves is the challenger's turn */
        struct run run;
        enum dsdn_game_duty defender, challenger;
    } cases[] = {{13, 2, {0, 0}, DSDN_GAME_SAYS, DSDN_GAME_WAITS},
                 {13, 2, {10, 0}, DSDN_GAME_LOST, DSDN_GAME_WAITS},
                 {13, 2, {13, 0}, DSDN_GAME_LOST, DSDN_GAME_WAITS},
                 {13, 2, {0, 13}, DSDN_GAME_LATER, DSDN_GAME_WAITS},
                 {13, 0, {0, 0}, DSDN_GAME_LOST, DSDN_GAME_WAITS},
                 {13, 3, {10, 0}, DSDN_GAME_WAITS, DSDN_GAME_LOST},
                 {13, 3, {11, 12}, DSDN_GAME_WAITS, DSDN_GAME_SAYS},
                 {13, 3, {12, 11}, DSDN_GAME_WAITS, DSDN_GAME_LATER},
                 {11, 2, {0, 10}, DSDN_GAME_LATER, DSDN_GAME_LATER},
                 {11, 2, {0, 0}, DSDN_GAME_LOST, DSDN_GAME_LOST},
                 {13, 3, {13, 0}, DSDN_GAME_WAITS, DSDN_GAME_SAYS}};
    static const uint8_t roots[][32] = {ID(10), ID(11), ID(12), ID(13)};
    static struct dsdn_game_word word;
    struct dsdn_list list = {(const uint8_t *)roots, 4, sizeof roots};
    struct run own;
    const struct dsdn_game_run run = {&own, root_at, invalid_witness};
    (void)unused;
    PUT(execution, .workload = ID('W'));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        own = cases[i].run;
        PUT(game, .game = ID('G'), .workload = ID('W'), .node = ID('K'), .operator= ID('k'), .lo = 10,
            .hi = cases[i].hi, .root_lo = ID(10), .root_hi = ID(cases[i].hi), .moves = cases[i].moves);
        if (cases[i].moves % 2) dsdn_tagged("dsdn/wasm/list/1", roots, sizeof roots, EDIT(game, 'G')->list);
        assert_int_equal(dsdn_game_defend(rig.s, 0, KEY_OF('K'), &run, &word), cases[i].defender);
        assert_int_equal(dsdn_game_defend(rig.s, 0, KEY_OF('L'), &run, &word), DSDN_GAME_WAITS);
        assert_int_equal(dsdn_game_accuse(rig.s, 0, &list, &run, &word), cases[i].challenger);
    }
    EDIT(game, 'G')->list[31] ^= 1;
    assert_int_equal(dsdn_game_accuse(rig.s, 0, &list, &run, &word), DSDN_GAME_LATER);
    for (uint64_t parts = 2049; parts <= 2050; parts++) {
        PUT(game, .game = ID('G'), .workload = ID('W'), .operator= ID('k'), .hi = parts * 65536, .moves = 2);
        own.unknown = 1;
        assert_int_equal(dsdn_game_defend(rig.s, 0, KEY_OF('k'), &run, &word),
                         parts == 2049 ? DSDN_GAME_SAYS : DSDN_GAME_LOST);
    }
}

/* ---- rotation ---- */

static void a_draw_follows_its_call_within_a_minute_and_never_during_a_handoff(void **unused)
{
    struct dsdn_rotation plan;
    struct dsdn_ev_committee_handoff_started started;
    (void)unused;
    setting("rotation", 1);
    setting("ceremony_ms", 300000);
    setting("handoff_ms", 40000);
    PUT(ceremony, .epoch = 1, .state = DSDN_CEREMONY_CALLED, .due_ms = T(240));
    for (uint64_t ms = 0; ms < 2; ms++) {
        assert_int_equal(dsdn_rotation_draws(rig.s, T(0) + ms), ms);
        assert_int_equal(dsdn_rotation_draws(rig.s, T(60) + ms), !ms);
    }
    PUT_SYS(committee, .epoch = BE64(1), .method = 2, .state = 2, .handoff_end = T(9));
    assert_false(dsdn_rotation_draws(rig.s, T(9) - 1));
    assert_true(dsdn_rotation_draws(rig.s, T(9)));
    PUT_SYS(committee, .epoch = BE64(1), .method = 2, .state = 0);
    assert_false(dsdn_rotation_draws(rig.s, T(9)));
    assert_true(dsdn_rotation_plan(rig.s, T(9), &plan));
    assert_true(dsdn_decode_committee_handoff_started(plan.payload, plan.payload + plan.len, 1, &started) &&
                started.start == T(19) && started.end == T(59));
}

static void an_outdated_network_takes_rent_duties_and_its_upgrade(void **unused)
{
    static const struct {
        uint32_t event;
        uint16_t since; /* the first major version that takes it */
    } cases[] = {{dsdn_EVENT_transfer, 1},           {dsdn_EVENT_node_heartbeat, 1},  {dsdn_EVENT_replica_healed, 1},
                 {dsdn_EVENT_upgrade_scheduled, 1},  {dsdn_EVENT_rent_paid, 2},       {dsdn_EVENT_rent_collected, 2},
                 {dsdn_EVENT_bisection_move, 2},     {dsdn_EVENT_fee_offered, 3},     {dsdn_EVENT_vote_cast, 4},
                 {dsdn_EVENT_validator_reported, 4}, {dsdn_EVENT_object_declared, 7}, {dsdn_EVENT_delete_requested, 7},
                 {dsdn_EVENT_workload_submitted, 7}, {dsdn_EVENT_faucet_dispensed, 7}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        for (uint16_t major = 1; major <= 7; major++)
            assert_int_equal(dsdn_protocol_takes(DSDN_PROTOCOL(major, 0, 0), cases[i].event), major >= cases[i].since);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rig_end)
    const struct CMUnitTest tests[] = {
        TEST(duties_follow_from_the_replica_and_its_node),
        TEST(an_outdated_network_takes_rent_duties_and_its_upgrade),
        TEST(a_last_replica_is_not_proved_without_a_reserve),
        TEST(at_most_16_departed_nodes_are_tried_with_the_nearest_first),
        TEST(only_an_idle_second_copy_of_an_operator_moves_to_an_emptier_node),
        TEST(a_retiring_node_waits_briefly_for_a_receipt_that_is_worth_it),
        TEST(a_retiring_node_waits_for_claims_and_challenges),
        TEST(a_party_moves_only_in_its_turn_and_if_its_run_supports_the_move),
        TEST(a_draw_follows_its_call_within_a_minute_and_never_during_a_handoff),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Conditions of placement, stripes and storage receipts that random logs rarely reach.  The rows are written
 * by hand. */
#include "tests/support/rules_rig.h"

#include "log/chunk_tree.h"
#include "roles/duties/former.h"
#include "roles/duties/retire.h"
#include "roles/gas/queries.h"
#include "roles/receipts/receipts.h"
#include "roles/registry/absence.h"
#include "roles/registry/effects.h"
#include "roles/registry/queries.h"
#include "roles/rent/effects.h"
#include "roles/storage/chunk.h"
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/storage/spread.h"
#include "roles/storage/stripe.h"

enum { K, L, M, N }; /* rows */

/* Of the nodes K to N, only M is on the ring.  The file F wants two replicas of its chunk C (row 0), which
 * has none. */
static int begin(void **unused)
{
    rig_begin(unused);
    for (uint8_t id = 'K'; id <= 'N'; id++) rig_node(id, id + 32);
    dsdn_node_ring(rig.s, M);
    dsdn_state_settle(rig.s);
    rig_file('F', 2, 3);
    rig_chunk('C', 'F', 0);
    return 0;
}

/* ---- placement ---- */

static void a_plan_skips_expired_and_excluded_nodes(void **unused)
{
    struct dsdn_placement plan;
    uint32_t extra = N;
    (void)unused;
#define PLANNED dsdn_spread_plan(rig.s, T(0), 0, 1, &extra, 1, &plan)
    for (uint64_t valid = 0; valid < 2; valid++) {
        WITH(EDIT(node, 'M')->binding_expiry, T(0) + valid, PLANNED, valid);
        WITH(EDIT(node, 'M')->tls_not_after, T(0) + valid, PLANNED, valid);
    }
    assert_int_equal(plan.rule[0], DSDN_PLACEMENT_AGAIN);
    WITH(extra, M, PLANNED, 0);
    assert_int_equal(dsdn_spread_check(rig.s, T(0), 0, N), DSDN_UNMET(NOT_PLANNED));
}

static void a_replica_moves_only_to_an_operator_with_fewer(void **unused)
{
    (void)unused;
    memset(EDIT(node, 'L')->operator, 'k', 32);
    rig_replica('C', 'K', DSDN_REPLICA_LIVE)->seniority = 1;
    rig_replica('C', 'L', DSDN_REPLICA_LIVE)->seniority = 2;
    assert_true(dsdn_spread_crowded(rig.s, T(0), 0, L));
    WITH(EDIT(node, 'M')->tls_not_after, 0, dsdn_spread_crowded(rig.s, T(0), 0, L), false);
    WITH(EDIT(node, 'M')->tls_not_after, 0, dsdn_spread_successor(rig.s, T(0), 0, L), DSDN_NO_ROW);
    memset(EDIT(node, 'M')->operator, 'k', 32);
    assert_false(dsdn_spread_crowded(rig.s, T(0), 0, L));
    assert_int_equal(dsdn_spread_successor(rig.s, T(0), 0, L), M);
    WITH(EDIT(node, 'L')->operator[0], 'l', dsdn_spread_successor(rig.s, T(0), 0, L), DSDN_NO_ROW);
}

static void a_successor_is_in_the_ideal_plan_and_no_replica_moves_back(void **unused)
{
    uint32_t seen = 0;
    (void)unused;
    dsdn_node_ring(rig.s, K);
    dsdn_node_ring(rig.s, L);
    for (uint8_t id = 1; id <= 30; id++) {
        struct dsdn_placement ideal;
        uint32_t chunk = rig_chunk(id, 'F', id);
        assert_int_equal(dsdn_placement_of(rig.s, T(0), KEY_OF(id), 2, &ideal), 2);
        uint32_t left_out = K + L + M - ideal.node[0] - ideal.node[1];
        seen |= 1u << left_out;
        rig_replica(id, 'K', DSDN_REPLICA_LIVE);
        rig_replica(id, 'L', DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_spread_successor(rig.s, T(0), chunk, L), left_out == L ? M : DSDN_NO_ROW);
        WITH(EDIT(node, 'M')->registered_ms, T(0), dsdn_spread_successor(rig.s, T(0), chunk, L),
             left_out != M ? M : DSDN_NO_ROW);
    }
    assert_int_equal(seen, 7);
}

static void under_version_2_zones_beyond_the_walk_are_taken_by_name(void **unused)
{
    static const uint8_t zones[] = {'c', 'a', 'd', 'b'}; /* each has one node, which has its name */
    uint32_t beyond = 0;
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    for (uint32_t i = 0; i < 1000; i++)
        dsdn_node_ring(rig.s, chain_node(&rig.chain, (const uint8_t[32])BE32(i), DSDN_NODE_ROLE_STORAGE, 0,
                                         DSDN_NODE_ACTIVE));
    for (size_t i = 0; i < COUNT_OF(zones); i++) {
        uint32_t zone = PUT(zone, .name = {zones[i]}), node = rig_node(zones[i], zones[i]);
        dsdn_node_edit_indexed(rig.s, node)->zone = zone;
        dsdn_node_ring(rig.s, node);
        dsdn_zone_edit_indexed(rig.s, zone)->ring_cnt += (uint32_t)i; /* the index is by size first */
    }
    dsdn_state_settle(rig.s);
    for (uint8_t id = 1; id < 255; id++) {
        struct dsdn_placement plan;
        uint32_t rf = 2 + id % 4u;
        assert_int_equal(dsdn_placement_of(rig.s, T(0), KEY_OF(id), rf, &plan), rf);
        bool taken[256] = {false};
        for (uint32_t i = 0, lowest = 'a'; i < rf; i++) {
            uint8_t zone = dsdn_node_at(rig.s, plan.node[i])->id[0];
            while (taken[lowest]) lowest++;
            if (plan.rule[i] == DSDN_PLACEMENT_ZONE) assert_int_equal(zone, lowest);
            taken[zone] = true;
        }
        beyond += rf < 5 && plan.rule[rf - 1] == DSDN_PLACEMENT_ZONE;
    }
    assert_true(beyond >= 4);
}

static void a_node_is_on_the_ring_while_the_largest_chunk_fits(void **unused)
{
    (void)unused;
    for (uint64_t over = 0; over < 2; over++) {
        EDIT(node, 'M')->used_bytes = (UINT64_C(100) << 30) - (64 << 20) + over;
        dsdn_node_ring(rig.s, M);
        assert_int_equal(EDIT(node, 'M')->on_ring, !over);
        assert_int_equal(dsdn_gate_store(EDIT(node, 'M'), 64 << 20, T(0)),
                         over ? DSDN_UNMET(CAPACITY_FULL) : DSDN_RESULT(OK));
    }
}

static void an_assignment_can_name_a_zone_of_32_bytes(void **unused)
{
    struct dsdn_ev_replica_assigned e = {
        .chunk = KEY_OF('C'), .node = KEY_OF('M'), .zone = {KEY_OF('z'), 32}, .deadline = T(1000)};
    uint32_t zone = PUT(zone, .name = ID('z'), .node_cnt = 1, .ring_cnt = 1);
    (void)unused;
    dsdn_node_edit_indexed(rig.s, M)->zone = zone;
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_replica], 1, NULL));
#define ASSIGN dsdn_reduce_replica_assigned(rules_context(0, 'C', 'M'), &e)
    WITH(e.zone.len, 31, ASSIGN, DSDN_UNMET(ZONE_MISMATCH));
    succeeds(ASSIGN);
}

static void an_object_does_not_replace_one_of_another_owner_with_its_key(void **unused)
{
    struct dsdn_row_object older = {.owner = ID('Q')}; /* under 1.0.0 an owner chose the key */
    (void)unused;
    dsdn_object_key(KEY_OF('P'), KEY_OF('G'), older.object);
    rig_put(dsdn_TABLE_object, &older);
    assert_int_equal(REDUCE(object_declared, 'P', 'G', .object = KEY_OF('G'), .owner = KEY_OF('P'), .size = 1,
                            .chunk_count = 1, .rf = 3),
                     DSDN_RESULT(CONFLICT));
}

/* ---- replicas ---- */

static void a_lost_replica_goes_before_a_newer_leaving_one(void **unused)
{
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE)->leaving = DSDN_LEAVING_LOST;
    rig_replica('C', 'L', DSDN_REPLICA_LIVE)->leaving = DSDN_LEAVING_REPLACED;
    rig_replica('C', 'N', DSDN_REPLICA_SUSPECT)->seniority = 1;
    struct dsdn_replica_rows suspect = {.chunk = 0, .node = N, .replica = 2}, out;
    assert_true(dsdn_copies_displaced(rig.s, &suspect, &out) && out.node == K);
    rig_replica('C', 'M', DSDN_REPLICA_ASSIGNED)->deadline_ms = T(9);
    assert_true(dsdn_copies_displaced(rig.s, &suspect, &out) && out.node == M);
    succeeds(dsdn_seniority_return(rig.s, 0, N)); /* an assignment's deadline is no challenge */

    /* Without protection, only the last replica displaces another. */
    rig_replica('C', 'N', DSDN_REPLICA_SUSPECT);
    assert_false(dsdn_copies_displaced(rig.s, &suspect, &out));
    rig_drop('C', 'K');
    rig_drop('C', 'L');
    assert_true(dsdn_copies_displaced(rig.s, &suspect, &out) && out.node == M);
}

static void a_protected_replica_finds_room_among_eight_suspects(void **unused)
{
    (void)unused;
    for (uint8_t id = 1; id <= DSDN_SUSPECT_MAX; id++) {
        rig_node(id, id);
        rig_replica('C', id, DSDN_REPLICA_SUSPECT);
    }
    rig_replica('C', 'L', DSDN_REPLICA_LIVE);
    rig_replica('C', 'M', DSDN_REPLICA_LIVE);
    struct dsdn_row_replica *r = rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    r->seniority = 1;
    r->leaving = DSDN_LEAVING_REPLACED;
    EDIT(chunk, 'C')->leaving_cnt = 1;
    dsdn_copies_trim(rules_context(0, 0, 0), 0);
    assert_true(EDIT(chunk, 'C')->suspects_cnt == 1 && EDIT(chunk, 'C')->suspects[0] == K);
}

static void a_release_beyond_the_quota_must_be_paid_for(void **unused)
{
    const struct dsdn_ev_replica_released e = {.chunk = KEY_OF('C'), .node = KEY_OF('K')};
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    PUT(allowance, .author = ID('K'), .quota_ms = T(90000));
    setting("gas_price_min", 1);
    assert_int_equal(dsdn_reduce_replica_released(rules_context('K', 'C', 'K'), &e),
                     DSDN_UNMET(BALANCE_TOO_LOW));
    setting("gas_price_min", 0);
    assert_int_equal(dsdn_quota_left(rig.s, EDIT(node, 'K'), T(0)), UINT64_MAX);
    succeeds(dsdn_reduce_replica_released(rules_context('K', 'C', 'K'), &e));
}

static void a_validator_but_no_coordinator_can_challenge_a_rested_replica(void **unused)
{
    const struct dsdn_ev_replica_missing_reported e = {.chunk = KEY_OF('C'), .node = KEY_OF('K')};
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    setting("proof_rest_ms", 5000);
    setting("row_fee", 0);
#define CHALLENGE dsdn_reduce_replica_missing_reported(rules_context('L', 'C', 'K'), &e)
    WITH(EDIT(node, 'L')->role, DSDN_NODE_ROLE_COORDINATOR, CHALLENGE, DSDN_RESULT(NOT_AUTHORISED));
    WITH(dsdn_replica_edit(rig.s, 0)->since_ms, T(-5) + 1, CHALLENGE, DSDN_RESULT(LIMIT));
    WITH(EDIT(node, 'L')->role, DSDN_NODE_ROLE_VALIDATOR, CHALLENGE, DSDN_RESULT(OK));
}

static void only_the_latest_deregistration_sweeps_a_node(void **unused)
{
    static const struct {
        uint8_t status;
        uint64_t status_ms;
        bool swept;
    } cases[] = {{DSDN_NODE_ACTIVE, 0, false}, {DSDN_NODE_CLOSED, 1, false}, {DSDN_NODE_CLOSED, 0, true}};
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_ASSIGNED);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        EDIT(node, 'K')->status = cases[i].status;
        EDIT(node, 'K')->status_ms = cases[i].status_ms;
        FIRE(retire_end, 'K');
        assert_int_equal(EDIT(chunk, 'C')->holders_cnt, !cases[i].swept);
    }
}

static void an_absence_counts_only_with_replicas(void **unused)
{
    (void)unused;
    for (uint32_t replicas = 0; replicas < 2; replicas++) {
        EDIT(node, 'K')->replica_cnt = replicas;
        dsdn_absence_note(rules_context(0, 0, 0), K);
        assert_int_equal(dsdn_absences(rig.s, EDIT(node, 'K')), replicas);
    }
}

/* ---- stripes ---- */

/* Makes C, D and E a stripe with one parity piece.  K holds D, and L holds E. */
static void make_stripe(void)
{
    EDIT(object, 'F')->rf = 1;
    for (uint8_t row = 0; row < 3; row++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk('C' + row, 'F', row));
        k->ec_k = 2;
        k->ec_n = 3;
        k->ec_row = row;
        k->content[0] = 1;
    }
    rig_replica('D', 'K', DSDN_REPLICA_LIVE);
    rig_replica('E', 'L', DSDN_REPLICA_LIVE);
}

static void a_stripe_fits_into_its_object(void **unused)
{
    static const struct {
        uint8_t k, n, row;
        uint32_t index;
        bool fits;
    } cases[] = {{1, 2, 1, 1, true},
                 {0, 2, 0, 0, false},
                 {2, 2, 0, 0, false},
                 {1, 2, 2, 2, false},
                 {1, 2, 1, 0, false},
                 {1, 2, 1, 99, true},
                 {1, 2, 0, 99, false},
                 {1, DSDN_STRIPE_MAX, 0, 0, true},
                 {1, DSDN_STRIPE_MAX + 1, 0, 0, false}};
    uint32_t file = rig_file('G', 1, 100);
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct dsdn_ev_chunk_declared e = {.index = cases[i].index};
        const struct dsdn_rec_erasure ec = {.k = cases[i].k, .n = cases[i].n, .row = cases[i].row};
        assert_int_equal(dsdn_stripe_admits(rig.s, file, &e, &ec),
                         cases[i].fits ? DSDN_RESULT(OK) : DSDN_UNMET(STRIPE_SHAPE));
    }
}

static void a_piece_is_rebuilt_only_from_pieces_of_the_same_shape(void **unused)
{
    (void)unused;
    make_stripe();
    PUT(failed_rebuild, .chunk = ID('C'), .nodes = {K, L, M}, .nodes_cnt = 2);
    assert_false(dsdn_chunk_lost(rig.s, 0));
#define LOST_IF(field, value) WITH(field, value, dsdn_chunk_lost(rig.s, 0), true)
    LOST_IF(EDIT(chunk, 'D')->ec_k, 1);
    LOST_IF(EDIT(chunk, 'D')->ec_n, 4);
    LOST_IF(EDIT(chunk, 'D')->ec_n, 2);
    LOST_IF(EDIT(chunk, 'D')->ec_row, 2);
    LOST_IF(EDIT(chunk, 'D')->size, 2001);
    LOST_IF(EDIT(chunk, 'D')->content[0], 0);
    LOST_IF(EDIT(chunk, 'D')->deleted, 1);
    LOST_IF(EDIT(chunk, 'C')->content[0], 0);
    LOST_IF(EDIT(object, 'F')->rf, 2);
    LOST_IF(EDIT(failed_rebuild, 'C')->nodes_cnt, 3);
    WITH(EDIT(chunk, 'C')->deleted, 1, dsdn_chunk_is_piece(rig.s, 0), false);
    WITH(rig_head()->version, DSDN_PROTOCOL(2, 0, 0), dsdn_chunk_is_piece(rig.s, 0), false);
    WITH(EDIT(object, 'F')->rf, 2, dsdn_chunk_lost(rig.s, 1), false);
    assert_false(dsdn_chunk_short(rig.s, 1));
}

static void another_piece_counts_with_its_lowest_holder(void **unused)
{
    uint32_t group[DSDN_SPREAD_GROUP], lowest = rig_node('A', 'a');
    (void)unused;
    make_stripe();
    rig_replica('D', 'A', DSDN_REPLICA_ASSIGNED);
    rig_replica('E', 'N', DSDN_REPLICA_ASSIGNED);
    assert_true(dsdn_spread_group(rig.s, 0, group) == 2 && group[0] == lowest && group[1] == L);
}

static void a_piece_does_not_move_from_its_ideal_node(void **unused)
{
    struct dsdn_placement ideal;
    (void)unused;
    make_stripe();
    dsdn_node_ring(rig.s, N);
    dsdn_state_settle(rig.s);
    assert_int_equal(dsdn_placement_plan(rig.s, T(0), 0, 1, &ideal), 1);
    for (uint8_t holder = M; holder <= N; holder++) {
        rig_replica('C', 'K' + holder, DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_spread_successor(rig.s, T(0), 0, holder),
                         holder == ideal.node[0] ? DSDN_NO_ROW : ideal.node[0]);
        rig_drop('C', 'K' + holder);
    }
}

static void a_repeated_declaration_must_have_the_same_erasure_record(void **unused)
{
    static const uint8_t records[][3] = {{2, 3, 0}, {1, 3, 0}, {2, 4, 0}, {2, 3, 1}};
    (void)unused;
    make_stripe();
    rig_head()->version = DSDN_PROTOCOL(1, 0, 0);
    for (size_t i = 0; i < COUNT_OF(records); i++) {
        const struct dsdn_ev_chunk_declared e = {.object = KEY_OF('F'),
                                                 .chunk = KEY_OF('C'),
                                                 .size = 2000,
                                                 .leaf_size = 1024,
                                                 .leaf_root = KEY_OF(0),
                                                 .ec = {records[i], 1, 3}};
        assert_int_equal(dsdn_reduce_chunk_declared(rules_context('P', 'F', 'C'), &e),
                         i ? DSDN_RESULT(CONFLICT) : DSDN_RESULT(NO_EFFECT));
#define CONFLICTS_IF(column, value)                                                                          \
    WITH(EDIT(chunk, 'C')->column, value, dsdn_reduce_chunk_declared(rules_context('P', 'F', 'C'), &e),      \
         DSDN_RESULT(CONFLICT))
        if (i) continue;
        CONFLICTS_IF(ec_k, 1);
        CONFLICTS_IF(ec_n, 4);
        CONFLICTS_IF(ec_row, 1);
        CONFLICTS_IF(leaf_size, 2048);
    }
}

static void a_rebuild_cannot_fail_while_the_piece_is_live(void **unused)
{
    const struct dsdn_ev_piece_rebuild_failed e = {.chunk = KEY_OF('D'), .node = KEY_OF('M')};
    (void)unused;
    make_stripe();
    rig_replica('D', 'M', DSDN_REPLICA_SUSPECT);
    assert_int_equal(dsdn_reduce_piece_rebuild_failed(rules_context('M', 'D', 'M'), &e),
                     DSDN_UNMET(PIECE_NOT_LOST));
    rig_drop('D', 'K');
    succeeds(dsdn_reduce_piece_rebuild_failed(rules_context('M', 'D', 'M'), &e));
}

/* ---- rent and receipts ---- */

static void a_lease_outlasts_its_grace_period_until_its_funds_are_spent(void **unused)
{
    (void)unused;
    setting("storage_price", 2592000); /* one base unit for a GiB and a second */
    for (uint64_t funds = 0; funds <= 5; funds += 5) {
        PUT(lease, .owner = ID('P'), .funds = funds, .bytes = 1 << 30, .price = 2592000,
            .since_s = T(0) / 1000, .arrears_end_ms = READING);
        FIRE(lease_review, 'P');
        assert_int_equal(EDIT(lease, 'P')->over, !funds);
    }
    assert_int_equal(EDIT(lease, 'P')->review_ms, READING + 6000);
}

static void the_migration_pays_for_at_most_rf_replicas(void **unused)
{
    (void)unused;
    setting("storage_price", 1);
    PUT(lease, .owner = ID('P'));
    for (uint8_t node = 'K'; node <= 'M'; node++)
        rig_replica('C', node, DSDN_REPLICA_LIVE)->earns = node == 'M';
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_holding], 3, NULL));
    dsdn_rent_migrate(rules_context(0, 0, 0));
    for (uint32_t node = K; node <= M; node++)
        assert_int_equal(dsdn_replica_at(rig.s, node)->earns, node != L);
}

static void collections_and_claims_are_timed_to_the_millisecond(void **unused)
{
    (void)unused;
    setting("collect_ms", 9000);
    setting("answer_ms", 5000);
    PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = 1, .role = DSDN_NODE_ROLE_STORAGE);
    PUT(lease, .owner = ID('P'), .funds = 1000, .bytes = 1 << 30, .price = 2592000, .since_s = T(-10) / 1000);
    PUT(holding, .owner = ID('P'), .node = ID('K'), .bytes = 1 << 30);
    for (uint64_t early = 0; early < 2; early++) {
        PUT(pot, .node = ID('K'), .due_ms = T(9) + early, .gather_ms = T(-5) + early, .cursor = ID('P'));
        assert_int_equal(dsdn_collect_refusal(rig.s, KEY_OF('K'), T(0)),
                         early ? DSDN_UNMET(RECEIPT_EARLY) : DSDN_RESULT(OK));
        assert_int_equal(dsdn_collection_of(rig.s, KEY_OF('K'), T(0)).reward, early ? 0 : 10);
        WITH(EDIT(node, 'K')->cooldown_until, T(0) + early, dsdn_payee_refusal(rig.s, K, KEY_OF('P'), T(0)),
             early ? DSDN_UNMET(NODE_COOLDOWN) : DSDN_RESULT(OK));
    }
}

static void a_pot_makes_one_receipt_at_a_time(void **unused)
{
    (void)unused;
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_draw], DSDN_DRAWS_MAX, NULL));
    for (int again = 0; again < 2; again++) {
        PUT(pot, .node = ID('K'), .funds = 5);
        assert_int_equal(REDUCE(reward_collected, 'K', 'K', .node = KEY_OF('K')),
                         again ? DSDN_RESULT(LIMIT) : DSDN_RESULT(OK));
    }
}

static void under_version_2_a_lease_does_not_end_at_the_first_look_after_an_outage(void **unused)
{
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    rig_head()->resumed_ms = T(-1);
    setting("storage_price", 1);
    for (uint64_t later = 0; later < 2; later++) {
        PUT(lease, .owner = ID('P'), .price = 1, .look_ms = T(-1) + later);
        FIRE(lease_look, 'P');
        assert_int_equal(EDIT(lease, 'P')->over, later);
    }
}

static void a_draw_of_a_replica_that_no_longer_earns_is_void(void **unused)
{
    static const struct {
        uint8_t chunk, state, earns;
        bool asked;
    } cases[] = {{'X', DSDN_REPLICA_LIVE, 1, false},
                 {'C', DSDN_REPLICA_LIVE, 0, false},
                 {'C', DSDN_REPLICA_SUSPECT, 1, false},
                 {'C', DSDN_REPLICA_LIVE, 1, true}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rig_replica('C', 'K', cases[i].state)->earns = cases[i].earns;
        PUT(pot, .node = ID('K'), .stage = DSDN_POT_DRAWING, .receipt = ID('R'), .kept = 1, .draws = 1,
            .open = 1);
        PUT(receipt, .receipt = ID('R'), .node = ID('K'), .reward = 70);
        PUT(draw, .node = ID('K'), .chunk = ID(cases[i].chunk));
        FIRE(pot_challenge, 'K');
        assert_int_equal(EDIT(pot, 'K')->stage, cases[i].asked ? DSDN_POT_PROVING : DSDN_POT_IDLE);
        assert_int_equal(EDIT(pot, 'K')->funds, cases[i].asked ? 0 : 70);
        assert_int_equal(rig.s->tables[dsdn_TABLE_draw].live_cnt, cases[i].asked);
    }
}

static void a_loss_counts_against_a_receipt_only_before_its_challenges(void **unused)
{
    static const struct {
        uint8_t stage, live_cnt;
        bool dropped, missed;
    } cases[] = {{DSDN_POT_UNSIGNED, 2, true, false},
                 {DSDN_POT_DRAWING, 2, true, true},
                 {DSDN_POT_DRAWING, 3, true, false},
                 {DSDN_POT_PROVING, 2, false, false}};
    const struct dsdn_replica_rows rows = {.chunk = 0, .node = K, .replica = 0};
    (void)unused;
    rig_replica('C', 'K', DSDN_REPLICA_LIVE);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(pot, .node = ID('K'), .stage = cases[i].stage, .before_ms = T(-8), .collected_ms = T(-3),
            .draws = 1, .open = 1);
        EDIT(chunk, 'C')->live_cnt = cases[i].live_cnt;
        dsdn_pot_end(rules_context(0, 0, 0), &rows, 4097, true);
        assert_int_equal(EDIT(pot, 'K')->lost, 2 * 3);
        assert_int_equal(EDIT(pot, 'K')->dropped, cases[i].dropped ? 2 * 5 : 0);
        assert_int_equal(EDIT(pot, 'K')->missed, cases[i].missed);
    }
}

static void a_miss_costs_double_unless_the_signature_was_late(void **unused)
{
    (void)unused;
    setting("answer_ms", 5000);
    for (uint64_t late = 0; late < 2; late++) {
        PUT(pot, .node = ID('K'), .receipt = ID('R'), .collected_ms = T(-5), .draws = 7, .missed = 1);
        PUT(receipt, .receipt = ID('R'), .reward = 70, .signed_ms = T(0) + late);
        dsdn_pot_close(rig.s, EDIT(pot, 'K'));
        assert_int_equal(EDIT(receipt, 'R')->reward, late ? 60 : 50);
    }
}

static void a_repeated_object_must_have_the_same_encryption(void **unused)
{
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(1, 0, 0);
    rig_file('G', 3, 1);
    for (uint8_t enc = 0; enc < 2; enc++)
        WITH(EDIT(object, 'G')->enc, enc,
             REDUCE(object_declared, 'P', 'G', .object = KEY_OF('G'), .owner = KEY_OF('P'), .size = 5000,
                    .chunk_count = 1, .rf = 3),
             enc ? DSDN_RESULT(CONFLICT) : DSDN_RESULT(NO_EFFECT));
}

static void a_retirement_can_be_cancelled_again_from_the_end_of_its_wait(void **unused)
{
    (void)unused;
    EDIT(node, 'K')->retiring = 1;
    EDIT(node, 'K')->resumed_ms = T(0);
    EDIT(node, 'K')->replica_cnt = 1;
    for (uint64_t due = 0; due < 2; due++) {
        struct dsdn_context *c = rules_context('k', 'K', 0);
        c->time_ms = dsdn_retirement_final_until(rig.s, EDIT(node, 'K')) - 1 + due;
        assert_int_equal(
            dsdn_reduce_node_retiring(c, &(struct dsdn_ev_node_retiring){.node_id = KEY_OF('K')}),
            due ? DSDN_RESULT(OK) : DSDN_RESULT(LIMIT));
    }
}

static void a_node_gets_its_salt_once_and_only_off_the_ring(void **unused)
{
    (void)unused;
    EDIT(node, 'L')->unplaced = EDIT(node, 'M')->unplaced = 1;
    for (uint8_t id = 'K'; id <= 'M'; id++) {
        FIRE(ring_salt, id);
        assert_int_equal(dsdn_zero32(EDIT(node, id)->salt), id != 'L');
    }
}

static void a_node_waits_for_no_collection_where_storage_is_free(void **unused)
{
    (void)unused;
    assert_int_equal(dsdn_collection_of(rig.s, KEY_OF('K'), T(0)).reward, 0);
    PUT(pot, .node = ID('K'), .bytes = 1);
    for (int64_t price = 0; price < 2; price++) {
        setting("storage_price", price);
        assert_int_equal(dsdn_pot_settling(rig.s, KEY_OF('K'), T(0)), price);
    }
}

static void the_deadline_of_another_state_leaves_a_replica_alone(void **unused)
{
    uint8_t subject[72] = ID('C');
    (void)unused;
    memset(subject + 32, 'K', 32);
    for (uint8_t state = DSDN_REPLICA_ASSIGNED; state <= DSDN_REPLICA_SUSPECT; state++) {
        rig_replica('C', 'K', state)->deadline_ms = state != DSDN_REPLICA_LIVE;
        dsdn_fire_answer_end(rules_context(0, 0, 0), subject);
        if (state != DSDN_REPLICA_SUSPECT) dsdn_fire_abandon_end(rules_context(0, 0, 0), subject);
        assert_int_equal(dsdn_replica_at(rig.s, 0)->deadline_ms, state != DSDN_REPLICA_LIVE);
        if (state != DSDN_REPLICA_ASSIGNED) dsdn_fire_assignment_end(rules_context(0, 0, 0), subject);
        assert_true(dsdn_query_replica(rig.s, 0, K) == 0 && dsdn_replica_at(rig.s, 0)->state == state);
    }
}

static void a_proven_block_has_exactly_its_declared_length(void **unused)
{
    struct dsdn_row_chunk k = {.content = {1}, .leaf_size = DSDN_BLOCK};
    const struct dsdn_ev_replica_added e = {.block = {KEY_OF('B'), 32}, .proof_path = {k.leaf_root, 1, 32}};
    (void)unused;
    dsdn_leaf_hash(e.block.bytes, 32, k.leaf_root);
    for (k.size = 31; k.size <= 33; k.size++)
        assert_int_equal(
            dsdn_possession_shown(&(struct dsdn_context){.version = DSDN_PROTOCOL(3, 0, 0)}, &k,
                                  &(struct dsdn_row_replica){.state = DSDN_REPLICA_LIVE}, &e),
            k.size == 32 ? DSDN_RESULT(OK) : DSDN_UNMET(PROOF_PATH));
}

static void a_spare_suspect_of_a_closed_node_is_removed_as_left(void **unused)
{
    (void)unused;
    EDIT(node, 'K')->status = DSDN_NODE_CLOSED;
    rig_replica('C', 'K', DSDN_REPLICA_SUSPECT);
    for (uint8_t id = 'L'; id <= 'M'; id++) {
        rig_replica('C', id, DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_copies_remove(rules_context('K', 'C', 'K'),
                                            &(struct dsdn_replica_rows){.node = K}, DSDN_REMOVED_LEFT),
                         id == 'M' ? DSDN_RESULT(OK) : DSDN_UNMET(REPLICA_NOT_SURPLUS));
    }
}

/* The result of a look ahead is kept for the event, while earlier events may change the receipt. */
static void a_claim_is_judged_by_the_present_draw(void **unused)
{
    static const uint8_t blocks[2 * DSDN_BLOCK] = {1};
    static const struct dsdn_op op;
    uint8_t path[2][32];
    const struct dsdn_ev_claim_submitted e = {.proof_path = {path[0], 2, sizeof path},
                                              .block = {blocks, DSDN_BLOCK}};
    (void)unused;
    PUT(receipt, .receipt = ID('R'), .chunk = ID('C'), .size = sizeof blocks);
    struct dsdn_context *c = rules_context('K', 0, 0);
    struct dsdn_row_receipt *r = EDIT(receipt, 'R');
    uint8_t *const inputs[] = {r->origin_hash, r->chunk, r->node};
    c->op = &op, c->op_end = &op + 1;
    dsdn_leaf_hash(blocks, sizeof blocks, r->leaf_root);
    for (size_t i = 0; i < 2; i++) dsdn_leaf_hash(blocks + i * DSDN_BLOCK, DSDN_BLOCK, path[i]);
    for (size_t i = 0; i < 48; i++) {
        inputs[i % 3][31]++;
        bool drawn = dsdn_leaf_draw(r->origin_hash, r->chunk, r->node, 2) == 0;
        assert_int_equal(dsdn_claim_shown(c, 0, &e), drawn);
        WITH(r->size, DSDN_BLOCK, dsdn_claim_shown(c, 0, &e), false);
        assert_int_equal(dsdn_claim_shown(c, 0, &e), drawn);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rig_end)
    const struct CMUnitTest tests[] = {
        TEST(a_plan_skips_expired_and_excluded_nodes),
        TEST(a_replica_moves_only_to_an_operator_with_fewer),
        TEST(a_successor_is_in_the_ideal_plan_and_no_replica_moves_back),
        TEST(under_version_2_zones_beyond_the_walk_are_taken_by_name),
        TEST(a_node_is_on_the_ring_while_the_largest_chunk_fits),
        TEST(an_assignment_can_name_a_zone_of_32_bytes),
        TEST(an_object_does_not_replace_one_of_another_owner_with_its_key),
        TEST(a_lost_replica_goes_before_a_newer_leaving_one),
        TEST(a_protected_replica_finds_room_among_eight_suspects),
        TEST(a_release_beyond_the_quota_must_be_paid_for),
        TEST(a_validator_but_no_coordinator_can_challenge_a_rested_replica),
        TEST(only_the_latest_deregistration_sweeps_a_node),
        TEST(an_absence_counts_only_with_replicas),
        TEST(a_stripe_fits_into_its_object),
        TEST(a_piece_is_rebuilt_only_from_pieces_of_the_same_shape),
        TEST(another_piece_counts_with_its_lowest_holder),
        TEST(a_piece_does_not_move_from_its_ideal_node),
        TEST(a_repeated_declaration_must_have_the_same_erasure_record),
        TEST(a_rebuild_cannot_fail_while_the_piece_is_live),
        TEST(a_lease_outlasts_its_grace_period_until_its_funds_are_spent),
        TEST(the_migration_pays_for_at_most_rf_replicas),
        TEST(collections_and_claims_are_timed_to_the_millisecond),
        TEST(a_pot_makes_one_receipt_at_a_time),
        TEST(under_version_2_a_lease_does_not_end_at_the_first_look_after_an_outage),
        TEST(a_draw_of_a_replica_that_no_longer_earns_is_void),
        TEST(a_loss_counts_against_a_receipt_only_before_its_challenges),
        TEST(a_miss_costs_double_unless_the_signature_was_late),
        TEST(a_repeated_object_must_have_the_same_encryption),
        TEST(a_retirement_can_be_cancelled_again_from_the_end_of_its_wait),
        TEST(a_node_gets_its_salt_once_and_only_off_the_ring),
        TEST(a_node_waits_for_no_collection_where_storage_is_free),
        TEST(the_deadline_of_another_state_leaves_a_replica_alone),
        TEST(a_proven_block_has_exactly_its_declared_length),
        TEST(a_spare_suspect_of_a_closed_node_is_removed_as_left),
        TEST(a_claim_is_judged_by_the_present_draw),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

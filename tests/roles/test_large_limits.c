/* Limits of the reducers that the twin's small logs do not reach. */
#include "tests/support/view_files.h"

#include "roles/amount.h"
#include "roles/blocklist/queries.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "roles/gas/queries.h"
#include "roles/governance/queries.h"
#include "roles/receipts/pot.h"
#include "roles/registry/absence.h"
#include "roles/registry/effects.h"
#include "roles/rent/rent.h"
#include "roles/storage/copies.h"
#include "roles/storage/seniority.h"
#include "roles/storage/spread.h"
#include "roles/system/notice.h"
#include "roles/system/queries.h"
#include "roles/work/queries.h"
#include "statemachine/ring.h"

static struct dsdn_context *context(void)
{
    static struct dsdn_context c;
    c = (struct dsdn_context){.state = rig.s, .time_ms = T(0), .version = rig_head()->version};
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_sys_TABLE_deadline], 2, NULL));
    return &c;
}

static void wide_divisions_agree_with_the_compiler(void **unused)
{
    static const uint64_t edges[] = {1,
                                     3,
                                     10125,
                                     UINT32_MAX,
                                     1ull << 32,
                                     10125ull << 38,
                                     INT64_MAX,
                                     1ull << 63,
                                     0x80000000ffffffff,
                                     UINT64_MAX - 1,
                                     UINT64_MAX};
    const uint64_t *const end = edges + COUNT_OF(edges);
    (void)unused;
    for (const uint64_t *a = edges; a < end; a++)
        for (const uint64_t *b = edges; b < end; b++)
            for (const uint64_t *divisor = edges; divisor < end; divisor++) {
                dsdn_u128 product = (dsdn_u128)*a * *b;
                uint64_t down = product / *divisor > UINT64_MAX ? UINT64_MAX : (uint64_t)(product / *divisor);
                uint64_t up = down + (down < UINT64_MAX && product % *divisor);
                assert_int_equal(dsdn_mul_div(*a, *b, *divisor), down);
                assert_int_equal(dsdn_mul_div_up(*a, *b, *divisor), up);
                assert_int_equal(dsdn_rent_quotient(product, *divisor), down);
                dsdn_u128 wide = (dsdn_u128)*divisor * (*b / 3 + 1) + 1;
                assert_int_equal(dsdn_rent_quotient(product, wide), product / wide > UINT64_MAX ? UINT64_MAX : (uint64_t)(product / wide));
                if (*divisor == DSDN_RENT_Q)
                    assert_true(dsdn_rent_units(product, false) == down &&
                                dsdn_rent_units(product, true) == up);
            }
}

/* ---- parameters and governance ---- */

static void changes_are_limited_to_64_for_a_height_and_4096_in_all(void **unused)
{
    struct dsdn_ev_param_changed e = {.key = VIEW_OF("ban_ms"), .old_value = DSDN_SETTING(rig.s, ban_ms)};
    (void)unused;
    e.new_value = e.old_value + 1;
    for (uint32_t cnt = 1; cnt <= 4096; cnt++) {
        PUT_SYS(pending_param, .effective = BE64((cnt - 1) / 64), .order = BE32((cnt - 1) % 64),
                TEXT(name, "turn_ms"));
        e.effective = cnt <= 64 ? 0 : 100;
        assert_int_equal(dsdn_parameter_refusal(rig.s, &e, 0),
                         cnt == 64 || cnt == 4096 ? DSDN_RESULT(LIMIT) : DSDN_RESULT(OK));
    }
}

static void each_price_leaves_zero_for_at_most_its_starting_value(void **unused)
{
    static const struct {
        const char *name;
        int64_t first;
    } prices[] = {{"cycle_price", 1000}, {"direct_fee", 1000000},     {"gas_price_min", 8},
                  {"gpu_price", 100000}, {"memory_price", 10000},     {"network_price", 100000},
                  {"row_fee", 10000},    {"storage_price", 5000000},  {"transfer_fee", 10000},
                  {"work_min", 1000000}, {"unjail_fee", 100000000000}};
    (void)unused;
    setting("price_notice", 10);
    for (size_t i = 0; i < COUNT_OF(prices); i++) {
        const struct dsdn_parameter_desc *p = dsdn_parameter_find(prices[i].name, strlen(prices[i].name));
        setting(prices[i].name, 0);
        assert_int_equal(dsdn_parameter_notice(rig.s, p, prices[i].first, 40), DSDN_RESULT(OK));
        assert_int_equal(dsdn_parameter_notice(rig.s, p, prices[i].first, 39), DSDN_UNMET(NOTICE_TOO_SHORT));
        assert_int_equal(dsdn_parameter_notice(rig.s, p, prices[i].first + 1, 40),
                         DSDN_UNMET(STEP_TOO_LARGE));
    }
}

static void a_proposal_needs_room_for_1024_ballots(void **unused)
{
    const struct dsdn_ev_proposal_submitted e = {.title = VIEW_OF("text")};
    (void)unused;
    setting("proposal_deposit", 0);
    PUT_SYS(validator, .id = ID('V'), .status = DSDN_VALIDATOR_ACTIVE, .stake = INT64_MAX);
    for (uint32_t i = 0; i < 65536 - 1024; i++) PUT(ballot, .proposal = BE64(i));
    assert_int_equal(dsdn_proposal_refusal(rig.s, KEY_OF('V'), &e, T(0), 0), DSDN_RESULT(OK));
    PUT(ballot, .validator = ID('V'));
    assert_int_equal(dsdn_proposal_refusal(rig.s, KEY_OF('V'), &e, T(0), 0), DSDN_RESULT(LIMIT));
}

static void ballots_and_advisory_votes_share_256_removals(void **unused)
{
    static const uint8_t first[72] = BE64(1);
    (void)unused;
    for (uint8_t i = 0; i < 200; i++) {
        PUT(ballot, .proposal = BE64(1), .validator = {i});
        PUT(community_vote, .proposal = BE64(1), .voter = {i});
    }
    uint32_t deadlines = rig.s->tables[dsdn_sys_TABLE_deadline].live_cnt;
    dsdn_fire_ballots_removal(context(), first);
    assert_int_equal(rig.s->tables[dsdn_TABLE_community_vote].live_cnt, 400 - 256);
    assert_int_equal(rig.s->tables[dsdn_sys_TABLE_deadline].live_cnt, deadlines + 1);
}

/* ---- validators and committees ---- */

static void the_strongest_1024_validators_become_active(void **unused)
{
    static const uint8_t subject[72];
    const uint64_t least = UINT64_C(1) << 50;
    (void)unused;
    setting("max_validators", 1024);
    for (uint32_t i = 0; i < 1031; i++) {
        PUT_SYS(validator, .id = BE32(i));
        PUT(stake, .beneficiary = BE32(i), .staker = BE32(i), .role = DSDN_NODE_ROLE_VALIDATOR,
            .amount = least + i * 500 % 1031);
    }
    dsdn_fire_validator_epoch(context(), subject);
    for (uint32_t i = 0; i < 1031; i++)
        assert_int_equal(dsdn_validator_active(rig.s, (uint8_t[32])BE32(i)), i * 500 % 1031 >= 7);
}

static void signers_of_a_large_committee_fill_several_bytes(void **unused)
{
    static const struct {
        uint32_t seats, threshold, len;
        uint8_t bits[4];
        bool enough;
    } cases[] = {{8, 6, 1, {0xfc}, true},
                 {8, 6, 2, {0xfc}, false},
                 {9, 7, 1, {0xff}, false},
                 {9, 7, 2, {0x3f, 1}, true},
                 {9, 7, 2, {0xff, 2}, false},
                 {21, 15, 3, {3, 0xff, 0x1f}, true},
                 {21, 15, 3, {1, 0xff, 0x1f}, false},
                 {21, 15, 3, {0xff, 0xff, 0x80}, false}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct dsdn_committee_key key = {.seats = cases[i].seats, .threshold = cases[i].threshold};
        assert_int_equal(dsdn_committee_enough(&(struct dsdn_view){cases[i].bits, cases[i].len}, &key),
                         cases[i].enough);
    }
}

static void the_last_of_64_dealers_can_take_the_last_of_21_seats(void **unused)
{
    struct dsdn_dealers members;
    (void)unused;
    for (uint8_t place = 0; place < 64; place++)
        PUT(dealer, .place = {0, place}, .state = place < 43 ? DSDN_DEALER_OUT : DSDN_DEALER_MEMBER);
    dsdn_committee_dealers(rig.s, &members);
    assert_true(members.cnt == 21 && members.threshold == 15 && members.id[20] == 64);
}

/* ---- nodes ---- */

static void a_node_remembers_at_most_ten_absences(void **unused)
{
    (void)unused;
    setting("unbonding_ms", 1000);
    struct dsdn_row_node *n = dsdn_node_edit(rig.s, rig_node('K', 'k'));
    n->replica_cnt = 1;
    for (int cnt = 1; cnt <= 11; cnt++) {
        dsdn_absence_note(context(), 0);
        assert_int_equal(n->forgiven_ms, T(cnt < 10 ? cnt : 10));
        assert_int_equal(dsdn_absences(rig.s, n), cnt < 10 ? cnt : 10);
    }
    setting("unbonding_ms", 9999);
    assert_int_equal(dsdn_absences(rig.s, n), 2);
    setting("unbonding_ms", 1);
    assert_int_equal(dsdn_absences(rig.s, n), 10);
}

static void the_quota_is_288_beyond_the_replicas_and_refills_every_five_minutes(void **unused)
{
    static const uint64_t cases[][2] = {{T(0), 290},       {T(0) + 1, 289}, {T(300), 289},
                                        {T(300) + 1, 288}, {T(86700), 1},   {T(90000), 0}};
    const struct dsdn_row_node n = {.id = ID('K'), .replica_cnt = 2};
    (void)unused;
    setting("gas_price_min", 1);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(allowance, .author = ID('K'), .quota_ms = cases[i][0]);
        assert_int_equal(dsdn_quota_left(rig.s, &n, T(0)), cases[i][1]);
    }
}

static void of_16_holders_eight_are_protected_and_a_leaving_one_is_spare(void **unused)
{
    (void)unused;
    rig_file('F', 16, 1);
    rig_chunk('C', 'F', 0);
    for (uint8_t cnt = 1; cnt <= 16; cnt++) {
        uint32_t node = rig_node(cnt, cnt);
        struct dsdn_row_replica *r = rig_replica('C', cnt, DSDN_REPLICA_LIVE);
        r->seniority = cnt;
        assert_int_equal(dsdn_replica_protected(rig.s, 0, node), cnt <= 8);
        assert_false(dsdn_copies_spare(rig.s, 0, dsdn_query_replica(rig.s, 0, node)));
        r->leaving = 1;
        assert_int_equal(dsdn_copies_spare(rig.s, 0, dsdn_query_replica(rig.s, 0, node)), cnt == 16);
    }
    assert_false(dsdn_copies_spare(rig.s, 0, dsdn_query_replica(rig.s, 0, 7)));
}

static void a_collection_takes_one_event_for_256_holdings(void **unused)
{
    (void)unused;
    PUT(pot, .node = ID('K'));
    for (uint32_t cnt = 0; cnt <= 257; cnt++) {
        assert_int_equal(dsdn_collection_of(rig.s, KEY_OF('K'), T(0)).events, cnt <= 256 ? 1 : 2);
        PUT(lease, .owner = BE32(cnt));
        PUT(holding, .owner = BE32(cnt), .node = ID('K'));
    }
}

static void a_review_removes_32_expired_holdings(void **unused)
{
    struct dsdn_row_lease lease = {.owner = ID('P'), .holdings = 35};
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    for (uint8_t i = 0; i < 35; i++)
        PUT(holding, .owner = ID('P'), .node = {i}, .end_ms = i ? T(0) - 33 + i : 0);
    for (uint32_t left = 3; left >= 2; left--) {
        dsdn_lease_expire_holdings(context(), &lease);
        dsdn_state_settle(rig.s);
        assert_int_equal(lease.holdings, left);
    }
}

static void a_draw_weighs_256_replicas_in_each_step(void **unused)
{
    uint8_t subject[72] = ID('K');
    const uint64_t weight = DSDN_RENT_LEAST / 4096;
    (void)unused;
    rig_node('K', 'k');
    rig_file('F', 1, 512);
    PUT(pot, .node = ID('K'), .stage = DSDN_POT_DRAWING, .draws = 1);
    for (uint32_t i = 1; i <= 512; i++) {
        PUT(chunk, .chunk = BE32(i), .size = 1);
        PUT(replica, .chunk = BE32(i), .node = ID('K'), .state = DSDN_REPLICA_LIVE, .earns = 1,
            .heal_from = DSDN_NO_ROW);
    }
    for (uint32_t done = 256; done <= 512; done += 256) {
        dsdn_fire_pot_draw(context(), subject);
        assert_int_equal(EDIT(pot, 'K')->kept, done * weight);
        dsdn_store32_be(subject + 32, done);
        assert_int_equal(
            dsdn_deadline_clear(context(), DSDN_CLOCK_TIME, T(0), DSDN_DEADLINE_pot_draw, subject, 64),
            done < 512);
    }
}

static void names_have_at_most_64_bytes_and_labels_of_hosts_63(void **unused)
{
    uint8_t name[130];
    (void)unused;
    memset(name, 'a', sizeof name);
    for (size_t len = 0; len <= 65; len++)
        assert_int_equal(dsdn_manifest_name_valid((struct dsdn_view){name, len}), len && len <= 64);
    name[63] = '.';
    for (size_t len = 0; len <= 128; len++)
        assert_int_equal(dsdn_host_name_valid((struct dsdn_view){name, len}), len % 64 != 0);
    for (uint8_t c = 1; c; c++)
        assert_int_equal(dsdn_host_name_valid((struct dsdn_view){&c, 1}),
                         strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", c) != NULL);
}

/* ---- placement ---- */

static void another_operator_is_found_anywhere_but_another_zone_only_among_eight(void **unused)
{
    enum { NODES = 130 };
    uint32_t order[NODES], cnt = 0;
    bool met[NODES] = {false};
    struct dsdn_ring_walk walk;
    struct dsdn_placement plan;
    (void)unused;
    for (uint32_t id = 1; id <= NODES; id++) {
        dsdn_node_ring(rig.s, rig_node((uint8_t)id, 'k'));
        dsdn_state_settle(rig.s);
    }
    uint32_t other_zone = PUT(zone, .name = "other");
    dsdn_ring_begin(&walk, &rig.s->tables[dsdn_TABLE_node], 0);
    for (uint32_t row; (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; met[row] = true)
        if (!met[row]) order[cnt++] = row;
    assert_int_equal(cnt, NODES);
    for (uint32_t i = 1; i < cnt; i++) {
        const struct dsdn_row_node before = *dsdn_node_at(rig.s, order[i]);
        struct dsdn_row_node changed = before;
        changed.zone = other_zone;
        rig_put(dsdn_TABLE_node, &changed);
        assert_int_equal(dsdn_spread_of(rig.s, T(0), 0, 2, 0, &plan), 2);
        assert_int_equal(plan.node[1], order[i <= 8 ? i : 1]);
        changed = before;
        changed.operator[0] = 'l';
        rig_put(dsdn_TABLE_node, &changed);
        assert_int_equal(dsdn_spread_of(rig.s, T(0), 0, 17, 0, &plan), 16);
        assert_int_equal(plan.node[1], order[i]);
        assert_true(plan.rule[0] == DSDN_PLACEMENT_RING && plan.rule[1] == DSDN_PLACEMENT_AGAIN &&
                    plan.rule[2] == DSDN_PLACEMENT_OPERATOR);
        rig_put(dsdn_TABLE_node, &before);
    }
}

/* ---- the ring of workers ---- */

enum { WORKERS = 250 };
enum search { SINGLE, FURTHER, DRAW, SEARCH_CNT };

static uint64_t start_of(enum search search, const struct dsdn_row_workload *w)
{
    uint8_t message[33] = {[32] = search == FURTHER ? 128 : 0}, hash[32];
    memcpy(message, w->workload, 32);
    dsdn_tagged("dsdn/schedule/2", message, sizeof message, hash);
    return dsdn_load64_be(search == DRAW ? w->workload : hash);
}

/* Changes the workload's key until its walk meets a new worker at the given place, counted from 1.  Returns
 * that worker. */
static uint32_t worker_first_met_at(uint32_t place, enum search search, struct dsdn_row_workload *w,
                                    uint32_t *first)
{
    for (uint32_t attempt = 0;; attempt++) {
        bool met[WORKERS] = {false};
        struct dsdn_ring_walk walk;
        dsdn_sha256(&attempt, sizeof attempt, w->workload);
        dsdn_ring_begin(&walk, &rig.s->tables[dsdn_TABLE_worker], start_of(search, w));
        uint32_t row = *first = dsdn_ring_next(&walk);
        for (uint32_t at = 1; at < place; at++, row = dsdn_ring_next(&walk)) met[row] = true;
        if (!met[row]) return row;
    }
}

static void every_search_for_workers_ends_after_1024_places(void **unused)
{
    (void)unused;
    for (uint32_t id = 1; id <= WORKERS; id++) {
        rig_node((uint8_t)id, (uint8_t)id);
        PUT(worker, .node = ID((uint8_t)id), .on_ring = 1, .slots = 1);
    }
    for (enum search search = SINGLE; search < SEARCH_CNT; search++)
        for (uint32_t place = 1024; place <= 1025; place++) {
            struct dsdn_row_workload w = {
                .kind = DSDN_WORK_WASM, .cpu = 1, .replicas = search == SINGLE ? 0 : 2, .submitted_ms = T(0)};
            uint32_t first, last = worker_first_met_at(place, search, &w, &first), nodes[2];
            uint32_t row = rig_put(dsdn_TABLE_workload, &w);
            rig_head()->version = DSDN_PROTOCOL(search == FURTHER ? 2 : 3, 0, 0);
            for (uint32_t i = 0; i < WORKERS; i++)
                dsdn_worker_edit(rig.s, i)->cpu = i == last || (search == DRAW && i == first);
            bool found = search == FURTHER ? dsdn_work_further(rig.s, row, T(0), nodes)
                                           : dsdn_work_planned(rig.s, row, T(0)) != DSDN_NO_ROW;
            assert_int_equal(found, place == 1024);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        VIEW_TEST(wide_divisions_agree_with_the_compiler),
        VIEW_TEST(changes_are_limited_to_64_for_a_height_and_4096_in_all),
        VIEW_TEST(each_price_leaves_zero_for_at_most_its_starting_value),
        VIEW_TEST(a_proposal_needs_room_for_1024_ballots),
        VIEW_TEST(ballots_and_advisory_votes_share_256_removals),
        VIEW_TEST(the_strongest_1024_validators_become_active),
        VIEW_TEST(signers_of_a_large_committee_fill_several_bytes),
        VIEW_TEST(the_last_of_64_dealers_can_take_the_last_of_21_seats),
        VIEW_TEST(a_node_remembers_at_most_ten_absences),
        VIEW_TEST(the_quota_is_288_beyond_the_replicas_and_refills_every_five_minutes),
        VIEW_TEST(of_16_holders_eight_are_protected_and_a_leaving_one_is_spare),
        VIEW_TEST(a_collection_takes_one_event_for_256_holdings),
        VIEW_TEST(a_review_removes_32_expired_holdings),
        VIEW_TEST(a_draw_weighs_256_replicas_in_each_step),
        VIEW_TEST(names_have_at_most_64_bytes_and_labels_of_hosts_63),
        VIEW_TEST(another_operator_is_found_anywhere_but_another_zone_only_among_eight),
        VIEW_TEST(every_search_for_workers_ends_after_1024_places),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

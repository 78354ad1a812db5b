/* link: --wrap=dsdn_book_heartbeat_due --wrap=dsdn_collect_refusal --wrap=dsdn_collection_of
 * --wrap=dsdn_rent_due
 * --wrap=dsdn_rent_earned --wrap=dsdn_gas_price --wrap=dsdn_gas_left --wrap=dsdn_retiring
 * --wrap=dsdn_retire_has_target
 * --wrap=dsdn_handover_next --wrap=dsdn_handover_target --wrap=dsdn_handover_period
   --wrap=dsdn_claim_refusal --wrap=dsdn_claim_due */
/* The exact moments at which a node beats, collects, renews its pin and releases replicas
 * (docs/reference/node.md). */
#include "tests/support/placement_world.h"

#include "roles/book/queries.h"
#include "roles/duties/handover.h"
#include "roles/duties/retire.h"
#include "roles/gas/queries.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "sinks/node/private.h"
#include "sinks/transfer/pin.h"
#include "tests/support/sink_rows.h"

#define HOUR          UINT64_C(3600000)
#define DAY           (24 * HOUR)
#define TIME          (100 * DAY)
#define SETTING(name) s.parameters[DSDN_PARAMETER_##name]

static struct dsdn_state s;
static struct dsdn_sys_row_head *head;
static struct dsdn_row_node *me;
static struct dsdn_sign_key key;
static struct dsdn_node *n;
static struct dsdn_node_view view;
static struct task task;
static struct answers {
    uint64_t beat_ms, reward, gas_price, gas;
    uint32_t events, target, block;
    dsdn_outcome refusal;
    bool retiring;
} t;

ANSWER(uint64_t, dsdn_book_heartbeat_due, t.beat_ms, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(dsdn_outcome, dsdn_collect_refusal, 0, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(struct dsdn_collection, dsdn_collection_of,
       ((struct dsdn_collection){.reward = t.reward, .events = t.events}), STATE, const uint8_t id[32],
       uint64_t ms)
ANSWER(dsdn_outcome, dsdn_rent_due, (*reward = t.reward, t.refusal), STATE, const uint8_t owner[32],
       const uint8_t id[32], uint64_t ms, uint64_t *reward)
ANSWER(uint64_t, dsdn_rent_earned, t.reward, STATE, const uint8_t owner[32], const uint8_t id[32],
       uint64_t ms)
ANSWER(uint64_t, dsdn_gas_price, t.gas_price, STATE)
ANSWER(uint64_t, dsdn_gas_left, t.gas, STATE, const uint8_t id[32])
ANSWER(bool, dsdn_retiring, t.retiring, STATE, uint32_t node)
ANSWER(bool, dsdn_retire_has_target, true, STATE, uint32_t chunk)
ANSWER(uint32_t, dsdn_handover_next, 0, STATE, uint64_t ms, uint32_t holder, uint8_t cursor[32])
ANSWER(uint32_t, dsdn_handover_target, t.target, STATE, uint64_t ms, uint32_t chunk, uint32_t holder)
ANSWER(uint64_t, dsdn_handover_period, 0, STATE)
ANSWER(dsdn_outcome, dsdn_claim_refusal, t.refusal ? t.refusal + row : 0, STATE, uint32_t row, uint64_t ms)
ANSWER(struct dsdn_claim_due, dsdn_claim_due,
       ((struct dsdn_claim_due){dsdn_receipt_at(&s, row)->chunk, t.block, 9}), STATE, uint32_t row)

static int begin(void **unused)
{
    struct spot spot = spot_of(0, 0);
    t = (struct answers){.beat_ms = UINT64_MAX, .reward = 1, .events = 1};
    dsdn_sign_key_from_seed(&key, ID(7));
    memcpy(spot.id, ME, 32);
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    head->version = DSDN_PROTOCOL(5, 0, 0);
    head->feature_level = 2;
    head->sequence = 9;
    head->time_ms = TIME;
    SETTING(clock_step_ms) = SETTING(collect_ms) = HOUR;
    SETTING(receipt_min) = 0;
    SETTING(direct_fee) = 16384; /* one unit for each byte */
    me = dsdn_node_edit(&s, world_node(&s, &spot));
    view = (struct dsdn_node_view){.state = &s, .time_ms = TIME, .now_ms = NOW};
    n = dsdn_node_new(&(struct dsdn_node_options){.genesis = ID(7), .key = &key});
    task = (struct task){.aim = AIM_PROVE};
    n->tasks = &task;
    n->task_cnt = 1;
    n->check_ms = 1;
    return 0;
}

static int end(void **unused)
{
    n->tasks = NULL;
    n->task_cnt = 0;
    dsdn_node_free(n);
    dsdn_state_free(&s);
    return 0;
}

/* ---- heartbeats ---- */

static void a_contract_brings_a_heartbeat_forward(void **state)
{
    (void)state;
    SETTING(liveness_timeout_ms) = DAY;
    SETTING(contract_hour_ms) = (int64_t)200 * DSDN_CONTRACT_WINDOWS;
    me->last_seen_ms = t.beat_ms = TIME;
    n->beats.made_ms = NOW;
    UNLESS(dsdn_node_beats(n, &view), t.beat_ms, TIME + 1);
    UNLESS(dsdn_node_owes_beat(n, &view), head->version, DSDN_PROTOCOL(4, 0, 0));
    UNLESS(dsdn_node_owes_beat(n, &view), me->status, DSDN_NODE_CLOSED);
    view.time_ms = ++t.beat_ms; /* by the local clock alone: half a window after the last one */
    view.now_ms += 100;
    UNLESS(dsdn_node_owes_beat(n, &view), view.now_ms, NOW + 99);
    UNLESS(dsdn_node_beats(n, &view), view.time_ms, TIME);
    n->beats.made_ms = me->last_seen_ms = 0;
    UNLESS(dsdn_node_owes_beat(n, &view), view.time_ms, TIME);
}

static void heartbeats_keep_the_minimum_interval(void **state)
{
    (void)state;
    SETTING(liveness_timeout_ms) = SETTING(heartbeat_min_interval_ms) = 500;
    me->last_seen_ms = TIME - 1500;
    UNLESS(dsdn_node_beats(n, &view), me->last_seen_ms, TIME - 1499);
    n->beats.made_ms = NOW - 1500;
    UNLESS(dsdn_node_beats(n, &view), view.now_ms, NOW - 1);
    n->valid_until = TIME;
    UNLESS(dsdn_node_beats(n, &view), n->bundle, task.chunk);
    me->status = DSDN_NODE_BANNED;
    me->replica_cnt = 1;
    UNLESS(dsdn_node_beats(n, &view), head->version, DSDN_PROTOCOL(2, 0, 0));
}

static void a_heartbeat_about_an_unknown_batch_reveals_a_copy(void **state)
{
    (void)state;
    room(&s, dsdn_sys_TABLE_heartbeat);
    struct dsdn_sys_row_heartbeat *beat = dsdn_sys_heartbeat_edit(&s, dsdn_sys_heartbeat_insert(&s, ME));
    for (beat->applied_seq = 8; beat->applied_seq <= 9; beat->applied_seq++) {
        node_beat_look(n, &view);
        assert_int_equal(n->counts.twice, beat->applied_seq == 9);
    }
    n->beats.soon = false;
    node_beat_look(n, &view);
    assert_false(n->beats.soon); /* the copy is answered only once */
}

/* ---- collections ---- */

static uint32_t collects(void)
{
    dsdn_state_settle(&s);
    node_pay_look(n, &view, false);
    return n->pay.owner_cnt;
}

static void a_node_collects_only_while_it_is_healthy(void **state)
{
    (void)state;
    static struct dsdn_node_job check;
    struct dsdn_row_pot *pot = ROW(pot, ME);
    view.time_ms += 600000;
    UNLESS(collects(), view.time_ms, view.time_ms + 1);
    UNLESS(collects(), n->check, &check);
    UNLESS(collects(), task.aim, AIM_REPORT);
    task.aim = AIM_RESTORE;
    UNLESS(!collects(), task.step, STEP_OVER);
    UNLESS(!collects(), task.code, DSDN_E_IO);
    task.aim = AIM_PROVE;
    pot->lost = 1;
    SETTING(collect_ms) = SETTING(leave_ms) = 100;
    pot->due_ms = me->status_ms = TIME - 99;
    UNLESS(!collects(), pot->due_ms, TIME - 100);
    UNLESS(!collects(), me->status_ms, TIME - 100);
    me->status_ms--;
    UNLESS(collects(), me->status, DSDN_NODE_QUARANTINED);
    UNLESS(collects(), n->unproved, 1);
    pot->lost = 0, pot->collected_ms = pot->due_ms = TIME;
    UNLESS(collects(), pot->due_ms, TIME + 1);
}

static void a_collection_waits_until_it_is_worth_its_bytes(void **state)
{
    (void)state;
    struct dsdn_row_pot *pot = ROW(pot, ME);
    uint64_t last_ms = TIME - 6 * DAY + 1;
    SETTING(collect_ms) = DAY;
    n->pay.asked_ms = n->retirement.since_ms = pot->collected_ms = last_ms;
    t.reward = 24999;
    UNLESS(!collects(), t.reward, 25000);
    UNLESS(!collects(), n->subsidy.needs_receipt, true);
    UNLESS(!collects(), head->time_ms, TIME + 1);
    UNLESS(!collects(), n->pay.asked_ms, last_ms + 1);
    UNLESS(!collects(), n->retirement.since_ms, last_ms + 1);
    n->options.collect_ms = TIME - last_ms;
    UNLESS(collects(), head->time_ms, TIME - 1);
    n->options.direct = true;
    t.reward = 81920; /* five fees */
    UNLESS(collects(), t.reward, 81919);
    t.events = OWNERS + 1;
    for (int i = 0; i < 2; i++, view.now_ms++) assert_true(collects() == OWNERS && node_pay_since(n) == NOW);
}

static struct dsdn_row_holding *holding(uint8_t owner, uint64_t paid_ms)
{
    uint8_t id[64] = {owner};
    memcpy(id + 32, ME, 32);
    head->version = DSDN_PROTOCOL(2, 0, 0);
    struct dsdn_row_holding *h = ROW(holding, id);
    h->paid_ms = paid_ms;
    dsdn_state_settle(&s);
    return h;
}

static void rent_is_collected_early_if_it_is_large_or_requested(void **state)
{
    (void)state;
    struct dsdn_row_holding *h = holding(0, TIME - DAY);
    SETTING(claim_ms) = 60 * DAY;
    SETTING(rent_look_ms) = DAY;
    t.reward = 190000;
    UNLESS(collects(), t.reward, 189999);
    UNLESS(collects(), head->time_ms, TIME - 1);
    SETTING(rent_look_ms) = 8 * DAY;
    n->pay.asked_ms = n->retirement.since_ms = n->handover.asked_ms = h->paid_ms = TIME - 8 * DAY + 1;
    UNLESS(!collects(), head->time_ms, TIME + 1);
    UNLESS(!collects(), n->pay.asked_ms, h->paid_ms + 1);
    UNLESS(!collects(), n->retirement.since_ms, h->paid_ms + 1);
    n->handover.asked_ms++;
    UNLESS(collects(), n->handover.owner[0], 1);
    for (int i = 1; i <= OWNERS; i++) holding((uint8_t)i, 0);
    assert_int_equal(collects(), OWNERS);
}

static void a_retiring_node_does_not_collect_and_release_at_once(void **state)
{
    (void)state;
    holding(0, 0);
    n->retirement.since_ms = 1;
    task.aim = AIM_REPORT;
    UNLESS(!collects(), n->retirement.since_ms, 0);
    UNLESS(!collects(), task.aim, AIM_PROVE);
    UNLESS(!collects(), task.step, STEP_OVER);
    UNLESS(!collects(), task.code, DSDN_E_IO);
    assert_true(!collects() && n->pay.unsettled && node_pay_since(n) == UINT64_MAX);
}

static void a_retiring_node_waits_ten_minutes_for_a_draw(void **state)
{
    (void)state;
    struct dsdn_row_receipt *r = ROW(receipt, ID(1));
    head->version = DSDN_PROTOCOL(2, 0, 0);
    memcpy(r->node, ME, 32);
    r->made_ms = TIME - 599999;
    n->retirement.since_ms = 1;
    UNLESS(!collects() && n->pay.unsettled, head->time_ms, TIME + 1);
}

/* ---- releases before protocol 3.0.0 ---- */

static bool hands_over(bool collected)
{
    n->handover.asked_ms = collected;
    node_handover_look(n, &view);
    return n->handover.due;
}

static void a_handover_forfeits_at_most_an_hour_of_rent(void **state)
{
    (void)state;
    struct dsdn_row_holding *h = holding(0, TIME - HOUR);
    world_chunk(&s, ID(1), ID(2), 1);
    n->handover.cursor[0] = 2;
    UNLESS(hands_over(false), task.chunk[0], 2);
    UNLESS(hands_over(true), t.target, DSDN_NO_ROW);
    UNLESS(hands_over(true), n->handover.cursor[0], 3);
    h->paid_ms--;
    UNLESS(!hands_over(false), t.reward, 0);
    SETTING(receipt_min) = 2;
    UNLESS(hands_over(false), t.reward, 2);

    struct dsdn_row_chunk *k = dsdn_chunk_edit(&s, 0);
    n->retirement = (struct retirement){.since_ms = TIME - HOUR, .releases = 9};
    UNLESS(node_retire_releases(n, &s, 0), k->suspects_cnt, DSDN_SUSPECT_MAX);
    UNLESS(node_retire_releases(n, &s, 0), head->time_ms, TIME + 1);
    UNLESS(node_retire_releases(n, &s, 0), n->bundle, task.chunk);
    n->retirement.releases = 1, head->feature_level = 1,
    head->time_ms++; /* there is no rent to collect first */
    assert_true(node_retire_releases(n, &s, 0) && !n->retirement.releases);
}

static uint64_t new_expiry(void)
{
    node_retire_look(n, &view);
    return n->retirement.not_after;
}

static void a_certificate_is_changed_only_with_enough_lead(void **state)
{
    (void)state;
    head->version = DSDN_PROTOCOL(2, 0, 0);
    me->binding_expiry = TIME + 2001;
    UNLESS(new_expiry(), me->binding_expiry, TIME + 2000);
    t.retiring = true;
    n->retirement.tries = 10;
    me->tls_not_after = TIME + (2000 << 9) + 1;
    assert_int_equal(new_expiry(), TIME + (2000 << 9));
    UNLESS(new_expiry(), me->tls_not_after, me->tls_not_after - 1);
    me->status = DSDN_NODE_QUARANTINED;
    UNLESS(new_expiry(), me->status, DSDN_NODE_BANNED);
    UNLESS(new_expiry(), n->bundle, task.chunk);
    assert_true(new_expiry() &&
                node_retire_put(n, &view, &(struct saying){.n = n, .v = &view, .rc = DSDN_E_AGAIN}));
    assert_true(n->retirement.tries == 11 && !n->retirement.not_after);
}

/* ---- pins ---- */

static bool pins(void)
{
    node_certificate_look(n, &view);
    return node_certificate_presses(n);
}

static void a_pin_is_repeated_after_growing_pauses(void **state)
{
    (void)state;
    n->options.pins = true;
    me->status = DSDN_NODE_QUARANTINED;
    SETTING(duty_gas) = 400;
    n->ready = 1, n->jobs = 2;
    t.gas_price = 1, t.gas = 100 + 4 * 34000;
    UNLESS(pins(), t.gas, t.gas - 1);
    UNLESS(pins(), n->retirement.not_after, 1);
    UNLESS(pins(), me->status, DSDN_NODE_BANNED);
    UNLESS(pins(), ME[0], ME[0] ^ 1);
    UNLESS(pins(), n->bundle, task.chunk);
    UNLESS(pins(), n->options.pins, false);
    t.retiring = true;
    UNLESS(pins(), head->version, DSDN_PROTOCOL(2, 0, 0));
    for (int i = 0; i < 9; i++) {
        assert_true(pins() &&
                    node_certificate_put(n, &view, &(struct saying){.n = n, .v = &view, .rc = DSDN_E_AGAIN}));
        assert_false(node_certificate_presses(n));
        view.now_ms += UINT64_C(600000) << (i < 7 ? i : 7);
        UNLESS(pins(), view.now_ms, view.now_ms - 1);
    }
    me->tls_not_after = pin_make(&key, TIME + PIN_LIFETIME_MS, me->tls_fingerprint);
    head->time_ms = me->tls_not_after - PIN_LIFETIME_MS / 10;
    UNLESS(pins(), head->time_ms, head->time_ms - 1);
    assert_int_equal(n->certificate.tries, 0);
}

/* ---- claims ---- */

static struct dsdn_row_receipt *receipt(uint8_t id, uint8_t state)
{
    struct dsdn_row_receipt *r = ROW(receipt, ID(id));
    head->version = DSDN_PROTOCOL(2, 0, 0);
    memcpy(r->node, ME, 32);
    r->state = state, r->chunk[0] = id, r->leaf_root[0] = 3;
    dsdn_state_settle(&s);
    return r;
}

static void a_claim_follows_its_draw_and_ends_when_it_would_be_refused(void **state)
{
    struct task *claim = &n->pay.claims[0].task;
    receipt(1, DSDN_RECEIPT_READY)->end_ms = 6;
    receipt(9, DSDN_RECEIPT_READY + 1);
    for (uint32_t i = 0; i < 3; i++) {
        t.block = 4 + i % 2;
        collects();
        assert_true(n->pay.claim_cnt == 1 && !n->ready && claim->due.leaf == t.block &&
                    claim->due.leaves == 9);
        claim->step = STEP_SAID;
        collects();
        assert_true(claim->step == STEP_SAID && claim->leaf_root[0] == 3);
        node_ready(n, claim, NOW);
        node_pay_look(n, &view, true);
        assert_int_equal(claim->step, STEP_READY);
    }
    receipt(2, DSDN_RECEIPT_READY)->end_ms = 5;
    receipt(3, DSDN_RECEIPT_READY)->end_ms = 7;
    t.refusal = 10;
    collects();
    assert_true(!n->pay.claim_cnt && dsdn_node_unpaid(n).end_ms == 5 && dsdn_node_unpaid(n).why == 12);
}

static void only_a_pausing_claim_gives_up_its_place(void **state)
{
    struct claim *c = n->pay.claims;
    for (int id = 1; id <= CLAIMS + 1; id++) receipt((uint8_t)id, DSDN_RECEIPT_READY);
    collects();
    c[0].task.step = STEP_WORK, c[0].task.next_ms = c[2].task.next_ms = NOW + 1, c[1].task.next_ms = NOW;
    collects();
    assert_int_equal(c[2].receipt[0], CLAIMS + 1);
    dsdn_receipt_erase(&s, 2);
    dsdn_state_settle(&s);
    receipt(99, DSDN_RECEIPT_READY); /* it gets the row, but not the pause */
    c[1].task.next_ms++;
    collects();
    assert_int_equal(c[1].receipt[0], 99);
}

static void a_chosen_interval_is_kept_if_the_rent_covers_the_fees(void **state)
{
    holding(0, TIME - DAY), holding(1, TIME - DAY), holding(2, TIME + 1);
    SETTING(claim_ms) = 60 * DAY;
    n->options.collect_ms = DAY, n->options.direct = true;
    t.reward = 3 * 16384 / 2;
    assert_int_equal(collects(), 2);
    UNLESS(collects(), head->time_ms, TIME - 1);
    UNLESS(collects(), t.reward, t.reward - 1);
    UNLESS(collects(), t.refusal, 5);
    assert_int_equal(node_pay_since(n), UINT64_MAX);
    SETTING(claim_ms) = 0, n->options.collect_ms = DSDN_NODE_ASKED, head->time_ms++;
    assert_false(collects());
    dsdn_node_collect(n);
    n->bundle = task.chunk;
    assert_true(dsdn_node_stale(n) && !collects());
    n->bundle = NULL;
    assert_int_equal(collects(), 3);
    for (int i = 3; i < OWNERS + 2; i++) holding((uint8_t)i, 0);
    assert_int_equal(collects(), OWNERS);
}

static void a_handover_waits_for_receipts_and_asks_for_its_rent_once(void **state)
{
    struct dsdn_row_holding *h = holding(0, TIME);
    struct dsdn_row_receipt *r = receipt(1, DSDN_RECEIPT_READY);
    world_chunk(&s, ID(1), ID(2), 1);
    n->handover.cursor[0] = 2;
    UNLESS(hands_over(false) && !n->handover.asked_ms, n->pay.owner_cnt, 1);
    UNLESS(hands_over(false), r->state, DSDN_RECEIPT_READY - 1);
    h->paid_ms = 0;
    UNLESS(!hands_over(false) && n->handover.asked_ms == TIME, n->options.collect_ms, DSDN_NODE_ASKED);
    assert_false(hands_over(true) || n->handover.asked_ms);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_contract_brings_a_heartbeat_forward),
        TEST(heartbeats_keep_the_minimum_interval),
        TEST(a_heartbeat_about_an_unknown_batch_reveals_a_copy),
        TEST(a_node_collects_only_while_it_is_healthy),
        TEST(a_collection_waits_until_it_is_worth_its_bytes),
        TEST(rent_is_collected_early_if_it_is_large_or_requested),
        TEST(a_retiring_node_does_not_collect_and_release_at_once),
        TEST(a_retiring_node_waits_ten_minutes_for_a_draw),
        TEST(a_handover_forfeits_at_most_an_hour_of_rent),
        TEST(a_certificate_is_changed_only_with_enough_lead),
        TEST(a_pin_is_repeated_after_growing_pauses),
        TEST(a_claim_follows_its_draw_and_ends_when_it_would_be_refused),
        TEST(only_a_pausing_claim_gives_up_its_place),
        TEST(a_chosen_interval_is_kept_if_the_rent_covers_the_fees),
        TEST(a_handover_waits_for_receipts_and_asks_for_its_rent_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=dsdn_book_heartbeat_due --wrap=dsdn_collect_refusal --wrap=dsdn_collection_of
 * --wrap=dsdn_gas_price --wrap=dsdn_gas_left --wrap=dsdn_retiring --wrap=dsdn_claim_refusal --wrap=dsdn_claim_due */
/* The exact moments at which a node beats, collects and renews its pin
 * (docs/reference/node.md). */
#include "tests/support/placement_world.h"

#include "roles/book/queries.h"
#include "roles/duties/retire.h"
#include "roles/duties/retire.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"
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
    uint32_t events, block;
    dsdn_outcome refusal;
    bool retiring;
} t;

ANSWER(uint64_t, dsdn_book_heartbeat_due, t.beat_ms, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(dsdn_outcome, dsdn_collect_refusal, dsdn_pot_find(&s, id) == DSDN_NO_ROW, STATE, const uint8_t id[32], uint64_t ms)
ANSWER(struct dsdn_collection, dsdn_collection_of,
       ((struct dsdn_collection){.reward = t.reward, .events = t.events}), STATE, const uint8_t id[32],
       uint64_t ms)
ANSWER(uint64_t, dsdn_gas_price, t.gas_price, STATE)
ANSWER(uint64_t, dsdn_gas_left, t.gas, STATE, const uint8_t id[32])
ANSWER(bool, dsdn_retiring, t.retiring, STATE, uint32_t node)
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
    head->version = DSDN_PROTOCOL_NEWEST;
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
    return n->pay.collection_cnt;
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
    n->pay.asked_ms = me->retiring_ms = pot->collected_ms = last_ms;
    t.reward = 24999;
    t.retiring = true;
    UNLESS(!collects(), t.reward, 25000);
    UNLESS(!collects(), n->subsidy.needs_receipt, true);
    UNLESS(!collects(), head->time_ms, TIME + 1);
    UNLESS(!collects(), n->pay.asked_ms, last_ms + 1);
    UNLESS(!collects(), me->retiring_ms, last_ms + 1);
    me->retiring_ms++;
    UNLESS(collects(), pot->lost, 1); /* all its replicas have moved, and took their rent with them */
    me->retiring_ms--;
    n->options.collect_ms = TIME - last_ms;
    UNLESS(collects(), head->time_ms, TIME - 1);
    n->options.direct = true;
    t.reward = 81920; /* five fees */
    UNLESS(collects(), t.reward, 81919);
    t.events = COLLECTIONS + 1;
    for (int i = 0; i < 2; i++, view.now_ms++) assert_true(collects() == COLLECTIONS && node_pay_since(n) == NOW);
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
    t.gas_price = 1, t.gas = 100 + 4 * (34000 + 16 * 32 * DSDN_SECTION_PATH);
    UNLESS(pins(), t.gas, t.gas - 1);
    UNLESS(pins(), me->status, DSDN_NODE_BANNED);
    UNLESS(pins(), ME[0], ME[0] ^ 1);
    UNLESS(pins(), n->bundle, task.chunk);
    UNLESS(pins(), n->options.pins, false);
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_contract_brings_a_heartbeat_forward),
        TEST(heartbeats_keep_the_minimum_interval),
        TEST(a_heartbeat_about_an_unknown_batch_reveals_a_copy),
        TEST(a_node_collects_only_while_it_is_healthy),
        TEST(a_collection_waits_until_it_is_worth_its_bytes),
        TEST(a_pin_is_repeated_after_growing_pauses),
        TEST(a_claim_follows_its_draw_and_ends_when_it_would_be_refused),
        TEST(only_a_pausing_claim_gives_up_its_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

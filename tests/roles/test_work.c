/* Workloads: from the order to the receipt (docs/rules/work.md, "Work"). */
#include "tests/support/rent_util.h"

#include "roles/authority/authority.h"
#include "roles/authority/repair.h"
#include "roles/work/queries.h"

static struct chain chain;
static uint8_t module[32], key[32];
static const uint8_t zero[32], name[32] = {1}, hash[32] = {7}, other[32] = {8};

static void open_work(void)
{
    struct file f;
    rent_open(&chain, (struct chain_options){.parameters = {{"challenge_max_ms", 5000},
                                                            {"challenge_ms", 5000},
                                                            {"claim_ms", 60000},
                                                            {"receipt_min", 10},
                                                            {"row_fee", 0},
                                                            {"storage_price", 0}}});
    rent_workers(&chain);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module);
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
}

static struct dsdn_ev_workload_submitted order(void)
{
    return (struct dsdn_ev_workload_submitted){.workload = name,
                                               .kind = DSDN_WORK_WASM,
                                               .module = module,
                                               .input = zero,
                                               .store = zero,
                                               .program = hash,
                                               .input_hash = hash,
                                               .state_root_before = hash,
                                               .steps_max = 1000000000,
                                               .cpu = 1,
                                               .memory_mb = 64,
                                               .deadline = chain.time_ms + 30000,
                                               .max_fee = {0, 5000}};
}

static const struct dsdn_row_workload *work(void)
{
    struct dsdn_state *s = chain_state(&chain);
    uint32_t row = dsdn_workload_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_workload_at(s, row);
}

static int planned(void)
{
    struct dsdn_state *s = chain_state(&chain);
    return person_of_node(&chain, dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms));
}

static dsdn_outcome assign(int node, uint64_t deadline)
{
    struct dsdn_ev_workload_assigned e = {key, key_bytes(&chain, node), deadline};
    return chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &e);
}

static dsdn_outcome fail_by(int by)
{
    return chain_event(&chain, by, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){key, 1});
}

static dsdn_outcome cancel(int by)
{
    return chain_event(&chain, by, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){key});
}

static void orders_have_their_order(void **unused)
{
    (void)unused;
    open_work();
#define WRONG(code, change)                                                                                  \
    do {                                                                                                     \
        struct dsdn_ev_workload_submitted e = order();                                                       \
        change;                                                                                              \
        gives(NO(code), chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));                      \
    } while (0)
    WRONG(WORKLOAD_KIND, (e.kind = 0, e.module = other));
    WRONG(WORKLOAD_KIND, (e.kind = 4, e.module = other));
    WRONG(OBJECT_UNKNOWN, (e.module = other, e.cpu = 0));
    WRONG(OBJECT_UNKNOWN, e.input = other);
    WRONG(OBJECT_UNKNOWN, e.store = other);
    WRONG(WORKLOAD_SHAPE, (e.cpu = 0, e.deadline = 0));
    WRONG(WORKLOAD_SHAPE, e.memory_mb = 0);
    WRONG(WORKLOAD_SHAPE, e.gpu = 1);
    WRONG(WORKLOAD_SHAPE, e.program = zero);
    WRONG(WORKLOAD_SHAPE, e.steps_max = 0);
    WRONG(WORKLOAD_SHAPE, e.steps_max = (1ull << 35) + 1);
    WRONG(WORKLOAD_SHAPE, e.kind = 2);
    WRONG(WORKLOAD_DEADLINE, (e.kind = 2, e.program = zero, e.steps_max = UINT64_MAX, e.deadline = 0));
    WRONG(WORKLOAD_DEADLINE, (e.deadline = chain.time_ms, e.max_fee.asset = 1));
    WRONG(WORKLOAD_DEADLINE, e.deadline = chain.time_ms + 60001);
    WRONG(ASSET_UNKNOWN, (e.max_fee.asset = 1, e.max_fee.units = 0));
    WRONG(AMOUNT_ZERO, e.max_fee.units = 0);
    WRONG(REWARD_TOO_SMALL, e.max_fee.units = 9);
    WRONG(BALANCE_TOO_LOW, e.max_fee.units = 1000 * TOKEN + 1);
    struct dsdn_ev_workload_submitted e = order();
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    gives(DSDN_RESULT(CONFLICT), chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    assert_int_equal(chain_supply(&chain)->held, 5000);
    gives(DSDN_RESULT(NOT_AUTHORISED), cancel(BOB));
    gives(OK, cancel(CAROL));
    gives(NO(WORKLOAD_STATE), cancel(CAROL));
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
    chain_at(&chain, chain.time_ms + 60000);
    assert_null(work()); /* the name is free again */
    gives(NO(WORKLOAD_UNKNOWN), cancel(CAROL));
    chain_close(&chain);
}

static void three_nodes_may_fail(void **unused)
{
    (void)unused;
    open_work();
    struct dsdn_ev_workload_submitted e = order();
    gives(NO(WORKLOAD_UNKNOWN), assign(NODE_0, 1));
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    uint64_t now = chain.time_ms;
    int first = planned();
    gives(NO(DEADLINE_PAST), assign(first, now));
    gives(NO(DEADLINE_PAST), assign(first, now + 30001));
    gives(NO(NOT_PLANNED), assign(NODE_0 + (first - NODE_0 + 1) % NODES, now + 1000));
    gives(NO(WORKLOAD_STATE), fail_by(AUTHORITY));
    gives(OK, assign(first, now + 1000));
    gives(DSDN_RESULT(NO_EFFECT), assign(first, now + 1000));
    gives(NO(WORKLOAD_STATE), assign(first, now + 1001));
    gives(NO(WORKLOAD_STATE), cancel(CAROL)); /* somebody works for her */
    chain_at(&chain, now + 1000);
    int second = planned();
    assert_int_not_equal(second, first);
    gives(OK, assign(second, now + 3000));
    gives(DSDN_RESULT(NOT_AUTHORISED), fail_by(first));
    gives(OK, fail_by(second));
    gives(OK, assign(planned(), now + 3000));
    gives(OK, fail_by(AUTHORITY));
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
    chain_close(&chain);
}

static void what_was_used_is_paid(void **unused)
{
    (void)unused;
    open_work();
    struct dsdn_ev_workload_submitted o = order();
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &o));
    int node = planned();
    uint64_t start = chain.time_ms;
    struct dsdn_ev_execution_committed x = {.workload = key,
                                            .input_hash = hash,
                                            .output_hash = hash,
                                            .state_root_before = hash,
                                            .state_root_after = hash,
                                            .trace_root = hash,
                                            .output_bytes = 1 << 25,
                                            .instructions = 500000000};
    struct dsdn_ev_usage_proof_submitted u = {
        .workload = key, .period_start = start, .period_end = start + 10000, .cycles = 500000000, .network_out = 1 << 20};
#define COMMIT(by) chain_event(&chain, (by), dsdn_EVENT_execution_committed, &x)
#define USE()      chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &u)
    gives(OK, assign(node, start + 20000));
    chain_at(&chain, start + 10000);
    gives(DSDN_RESULT(NOT_AUTHORISED), COMMIT(CAROL));
    x.output_hash = zero;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.output_hash = hash, x.trace_root = zero;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.trace_root = hash, x.input_hash = other;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.input_hash = hash, x.instructions = 1;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.instructions = 1000000002;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.instructions = 500000000;
    gives(NO(WORKLOAD_STATE), USE());
    gives(OK, COMMIT(node));
    gives(DSDN_RESULT(NO_EFFECT), COMMIT(node));
    x.output_bytes++;
    gives(DSDN_RESULT(CONFLICT), COMMIT(node));

    u.period_start--;
    gives(NO(USAGE_PERIOD), USE());
    u.period_start++, u.period_end++;
    gives(NO(USAGE_PERIOD), USE());
    u.period_end = u.period_start;
    gives(NO(USAGE_PERIOD), USE());
    u.period_end = start + 10000, u.cycles++;
    gives(NO(USAGE_RANGE), USE());
    u.cycles--, u.memory_byte_s = 640ull * (1 << 20) + 1;
    gives(NO(USAGE_RANGE), USE());
    u.memory_byte_s = 640ull << 20, u.network_out = (1 << 24) + 1; /* no output is longer */
    gives(NO(USAGE_RANGE), USE());
    u.network_out = 1 << 24, u.gpu_cycles = 1;
    gives(NO(USAGE_RANGE), USE());
    u.gpu_cycles = 0;
    chain_set(&chain, "receipt_min", 5001); /* raised above what there is for it */
    gives(NO(REWARD_TOO_SMALL), USE());
    chain_set(&chain, "receipt_min", 10);
    chain_set(&chain, "network_price", 16000);
    uint64_t reward;
    chain_set(&chain, "receipt_min", 800); /* however little was used */
    assert_int_equal(dsdn_work_reward(chain_state(&chain), key_bytes(&chain, node), &u, &reward), OK);
    assert_int_equal(reward, 800);
    chain_set(&chain, "receipt_min", 10);
    gives(OK, USE());
    gives(NO(USAGE_KNOWN), USE());
    /* 500 for half of 10^9 instructions, 1 for 64 MiB in ten seconds, 250 for 16 MiB. */
    uint32_t row = receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), row)->reward, 751);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - 751);
    receipt_sign(&chain, row);
    gives(OK, receipt_claim(&chain, node, row, NULL)); /* nothing is drawn for it */
    uint64_t before = chain_balance(&chain, ALICE);
    chain_at(&chain, start + 14999);
    assert_int_equal(chain_balance(&chain, ALICE), before);
    chain_at(&chain, start + 15000);
    assert_int_equal(chain_balance(&chain, ALICE), before + 525);
    chain_at(&chain, start + 90000);
    assert_null(work());
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_execution].live_cnt, 0);
    chain_close(&chain);
}

/* A Linux program of two processors and ten seconds: worth 20,000. */
static void order_program(uint64_t fee)
{
    struct dsdn_ev_workload_submitted e = order();
    e.kind = DSDN_WORK_VM;
    e.program = zero;
    e.steps_max = 10000000000;
    e.cpu = 2;
    e.max_fee.units = fee;
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
}

/* However generous the fee was, and however long the node took to say it. */
static void nobody_is_paid_for_more_than_was_asked(void **unused)
{
    (void)unused;
    open_work();
    order_program(TOKEN);
    int node = planned();
    uint64_t start = chain.time_ms;
    struct dsdn_ev_execution_committed x = {key, hash, hash, hash, hash, zero, .output_bytes = 12};
    struct dsdn_ev_usage_proof_submitted u = {key, start, start + 20000, .cycles = 20000000001, .network_out = 12};
    gives(OK, assign(node, start + 30000));
    chain_at(&chain, start + 20000);
    gives(OK, COMMIT(node));
    gives(NO(USAGE_RANGE), USE());
    u.cycles--, u.network_out++;
    gives(NO(USAGE_RANGE), USE());
    u.network_out--;
    gives(OK, USE());
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - 20000);
    chain_close(&chain);
}

/* Such a program can be made to have no result.  In whatever way it ends then, tries cost, and no node gains by them. */
static void tries_of_a_program_are_not_free(void **unused)
{
    (void)unused;
    enum end { FAILS, CANCELLED, LATE, ENDS };
    static const struct {
        uint64_t fee;
        int tries;
        enum end end;
        uint64_t lost;
    } cases[] = {{TOKEN, 3, FAILS, 20000}, {9000, 3, FAILS, 9000},   {TOKEN, 0, CANCELLED, 0}, {TOKEN, 1, CANCELLED, 6666},
                 {TOKEN, 0, LATE, 0},      {TOKEN, 2, LATE, 13333}, {TOKEN, 2, ENDS, 13333}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_work();
        order_program(cases[i].fee);
        uint64_t treasury = chain_supply(&chain)->treasury, start = chain.time_ms;
        for (int k = 0; k < cases[i].tries; k++) {
            gives(OK, assign(planned(), start + 1000));
            gives(OK, fail_by(AUTHORITY));
        }
        if (cases[i].end == CANCELLED) gives(OK, cancel(CAROL));
        if (cases[i].end == LATE) {
            chain_at(&chain, start + 29999);
            gives(NO(WORKLOAD_STATE), fail_by(AUTHORITY));
            chain_at(&chain, start + 30000);
            gives(OK, fail_by(AUTHORITY));
            assert_int_equal(work()->state, DSDN_WORK_FAILED);
        }
        chain_at(&chain, start + 60000);
        assert_null(work());
        assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - cases[i].lost);
        assert_int_equal(chain_supply(&chain)->treasury, treasury + cases[i].lost);
        chain_close(&chain);
    }
}

static struct dsdn_ev_execution_committed result(void)
{
    return (struct dsdn_ev_execution_committed){key, hash, hash, hash, hash, hash, .instructions = 2};
}

/* A run that is out of steps has one more than it may. */
static void a_result_is_one_of_this_try(void **unused)
{
    (void)unused;
    struct dsdn_ev_execution_committed x = result();
    open_work();
    gives(NO(WORKLOAD_UNKNOWN), COMMIT(NODE_0));
    struct dsdn_ev_workload_submitted o = order();
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &o));
    int node = planned();
    gives(OK, assign(node, chain.time_ms + 1000));
    chain_at(&chain, chain.time_ms + 1000);
    gives(NO(WORKLOAD_STATE), COMMIT(node)); /* too late, though the row still names it */
    node = planned();
    gives(OK, assign(node, chain.time_ms + 1000));
    x.state_root_before = other;
    gives(NO(COMMITMENT_SHAPE), COMMIT(node));
    x.state_root_before = hash;
    x.instructions = o.steps_max + 1;
    gives(OK, COMMIT(node));

    /* There is as much time for the bill as there was for the result. */
    const uint64_t done_ms = chain.time_ms;
    chain_at(&chain, done_ms + 4999);
    assert_int_equal(dsdn_work_until(chain_state(&chain), key), done_ms + 5000);
    chain_at(&chain, done_ms + 5000);
    assert_int_equal(dsdn_work_until(chain_state(&chain), key), 0);
    chain_at(&chain, done_ms + 59999);
    assert_non_null(work());
    chain_at(&chain, done_ms + 60000);
    assert_null(work());
    chain_close(&chain);
}

static void what_a_workload_is_worth(void **unused)
{
    (void)unused;
    static const struct {
        struct dsdn_row_workload w;
        uint64_t worth;
    } cases[] = {
        {{.kind = DSDN_WORK_WASM, .steps_max = 2500000000, .cpu = 4}, 2500}, /* it uses one */
        {{.kind = DSDN_WORK_VM, .steps_max = 2500000000, .cpu = 4}, 10000},
        {{.kind = DSDN_WORK_WASM, .steps_max = 2999999999, .cpu = 1, .replicas = 1}, 2999},
        {{.kind = DSDN_WORK_WASM, .steps_max = 2999999999, .cpu = 1, .replicas = 2}, 5998},
        {{.kind = DSDN_WORK_WASM, .steps_max = 1, .cpu = 1}, 10},
        {{.kind = DSDN_WORK_WASM, .steps_max = 1, .cpu = 1, .replicas = 3}, 30},
        {{.kind = DSDN_WORK_VM, .cpu = 1}, UINT64_MAX / 1000000},
    };
    open_work();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(dsdn_work_worth(chain_state(&chain), &cases[i].w), cases[i].worth);
    chain_close(&chain);
}

static void what_a_node_may_have_used(void **unused)
{
    (void)unused;
    const struct dsdn_row_workload w = {.kind = DSDN_WORK_GPU, .cpu = 3, .gpu = 2, .memory_mb = 5};
    const struct dsdn_row_execution x = {.output_bytes = 7};
    for (uint64_t ms = 999; ms <= 1001; ms++) {
        const struct dsdn_work_use most = dsdn_work_use_most(&w, &x, ms);
        assert_int_equal(most.cycles, 3 * ms * 10000000);
        assert_int_equal(most.memory_byte_s, (ms > 1000 ? 2 : 1) * (5 << 20));
        assert_int_equal(most.network_out, 7);
        assert_int_equal(most.gpu_cycles, 2 * ms * 100000000);
    }
}

/* From the bill to the payment of a Linux program, which nobody can challenge: the claim waits all the same.
 * Its payee had no account. */
static void a_receipt_tells_what_happened(void **unused)
{
    (void)unused;
    uint8_t payee[32];
    int node = NODE_0;
    open_work();
    struct dsdn_state *s = chain_state(&chain);
    const uint64_t start = chain.time_ms;
    struct dsdn_ev_execution_committed x = {key, hash, hash, hash, hash, zero, .output_bytes = 12};
    struct dsdn_ev_usage_proof_submitted u = {key, start + 1, start + 1000, .cycles = 1000000000};
    gives(NO(WORKLOAD_UNKNOWN), USE());
    order_program(TOKEN);
    node = planned();
    gives(OK, assign(node, start + 30000));
    chain_at(&chain, start + 1000);
    gives(OK, COMMIT(node));
    assert_int_equal(dsdn_work_until(s, key), 0);
    gives(DSDN_RESULT(NOT_AUTHORISED), chain_event(&chain, ALICE, dsdn_EVENT_usage_proof_submitted, &u));
    chain_set(&chain, "receipt_min", 0);
    u.cycles = 0;
    gives(NO(REWARD_TOO_SMALL), USE());
    u.cycles = 1000000000;
    gives(OK, USE());
    uint32_t row = receipt_of(&chain, node, DSDN_RECEIPT_OPEN);
    assert_int_equal(dsdn_receipt_at(s, row)->since_ms, start + 1);
    receipt_sign(&chain, row);
    struct dsdn_row_node *n = dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, node)));
    made_key(77, payee);
    memcpy(n->operator, payee, 32);
    n->cooldown_until = chain.time_ms + 1;
    gives(NO(NODE_COOLDOWN), receipt_claim(&chain, node, row, NULL));
    chain.time_ms++;
    gives(OK, receipt_claim(&chain, node, row, NULL));
    const uint64_t due_ms = chain.time_ms + 5000;
    assert_int_equal(dsdn_receipt_at(s, row)->due_ms, due_ms);
    chain_at(&chain, due_ms - 1);
    assert_int_equal(dsdn_chain_balance(s, payee), 0);
    chain_at(&chain, due_ms);
    assert_int_equal(dsdn_chain_balance(s, payee), 700);
    assert_int_equal(dsdn_receipt_at(s, row)->paid_ms, due_ms);
    const struct dsdn_row_earning *earning =
        dsdn_earning_at(s, dsdn_earning_find(s, key_bytes(&chain, node)));
    assert_true(earning->units == 700 && earning->receipts == 1 && earning->last_ms == due_ms);
    chain_close(&chain);
}

/* What the authority has to say, in a batch of its own: all of it is accepted. */
static uint32_t authority_speaks(struct dsdn_authority *a)
{
    uint32_t events;
    static struct dsdn_error error;
    assert_int_equal(dsdn_authority_look(a, chain_state(&chain), chain.time_ms, &events, &error), 0);
    assert_int_equal(dsdn_authority_say(a, chain.log.builder, &error), 0);
    chain_apply(&chain);
    for (uint32_t i = 0; i < events; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return events;
}

/* Nodes have time to say that they removed what was deleted. */
static void removes_after(int64_t leave_ms, uint64_t wait_ms)
{
    struct file f;
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.assignment_ms = 100000});
    open_work();
    chain_set(&chain, "leave_ms", leave_ms);
    file_store(&chain, &f, BOB, 2, 3);
    authority_speaks(a);
    gives(OK, file_delete(&chain, &f));
    gives(OK, file_remove(&chain, &f, NODE_0, NODE_0, 0));
    chain_at(&chain, chain.time_ms + wait_ms - 1);
    assert_int_equal(authority_speaks(a), 0);
    chain_at(&chain, chain.time_ms + 1);
    assert_int_equal(authority_speaks(a), 2);
    assert_int_equal(dsdn_chunk_find(chain_state(&chain), f.key), DSDN_NO_ROW);
    dsdn_authority_free(a);
    chain_close(&chain);
}

static void the_authority_sees_to_it(void **unused)
{
    (void)unused;
    removes_after(90000, 90000);
    removes_after(3000, 60000); /* at least a minute */
    struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.assignment_ms = 5000});
    open_work();
    authority_speaks(a);
    struct dsdn_ev_workload_submitted e = order();
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    assert_int_equal(authority_speaks(a), 1);
    assert_int_equal(work()->state, DSDN_WORK_ASSIGNED);
    assert_int_equal(work()->due_ms, chain.time_ms + 5000);
    dsdn_authority_free(a);
    chain_close(&chain);
}

/* The node `sick` has a wrong clock. */
static void probe_and_speak(struct dsdn_authority *a, struct dsdn_liveness *l, const uint8_t sick[32])
{
    struct dsdn_probe probe;
    chain_at(&chain, chain.time_ms + 1);
    const struct dsdn_liveness_clock now = {l->now.ticks_ms + 60000, chain.time_ms, 0};
    assert_int_equal(dsdn_liveness_step(l, chain_state(&chain), now, NULL), 0);
    while (dsdn_liveness_next(l, chain_state(&chain), &probe)) {
        probe.declines = dsdn_equal32(probe.node, sick) ? DSDN_DECLINE_CLOCK : DSDN_DECLINE_NONE;
        dsdn_liveness_done(l, &probe, DSDN_PROBE_PASSED);
    }
    authority_speaks(a);
}

static void a_workload_passes_over_a_node_that_cannot_work(void **unused)
{
    (void)unused;
    uint8_t planned[32] = {0};
    for (int sick = 0; sick < 2; sick++) {
        struct dsdn_liveness l = {.random = 1};
        struct dsdn_authority *a = dsdn_authority_new(&(struct dsdn_authority_options){.liveness = &l});
        open_work();
        authority_speaks(a);
        struct dsdn_ev_workload_submitted e = order();
        gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
        probe_and_speak(a, &l, planned);
        assert_int_equal(work()->state, sick ? DSDN_WORK_QUEUED : DSDN_WORK_ASSIGNED);
        probe_and_speak(a, &l, planned);
        assert_true(work()->state == DSDN_WORK_ASSIGNED && !work()->tries && !dsdn_equal32(work()->node, planned));
        memcpy(planned, work()->node, 32);
        dsdn_authority_free(a);
        dsdn_liveness_free(&l);
        chain_close(&chain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(orders_have_their_order),
        cmocka_unit_test(three_nodes_may_fail),
        cmocka_unit_test(what_was_used_is_paid),
        cmocka_unit_test(nobody_is_paid_for_more_than_was_asked),
        cmocka_unit_test(tries_of_a_program_are_not_free),
        cmocka_unit_test(a_result_is_one_of_this_try),
        cmocka_unit_test(what_a_workload_is_worth),
        cmocka_unit_test(what_a_node_may_have_used),
        cmocka_unit_test(a_receipt_tells_what_happened),
        cmocka_unit_test(the_authority_sees_to_it),
        cmocka_unit_test(a_workload_passes_over_a_node_that_cannot_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

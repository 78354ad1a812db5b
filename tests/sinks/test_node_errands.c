/* A node and its workloads, step by step: bills, tries, slots, and the wait for further nodes. */
#include "tests/support/node_hosts.h"

/* Runs for took_ms by the log, commits to *r, and returns the bill. */
static struct dsdn_ev_usage_proof_submitted bill(struct host *h, const struct dsdn_node_computed *r,
                                                 uint64_t took_ms)
{
    struct dsdn_ev_execution_committed committed = {.runtime = 0};
    struct dsdn_ev_usage_proof_submitted u = {.cycles = 0};
    const struct dsdn_row_workload *w = work(r->workload);
    assert_int_equal(step(h, 0).runs, 1);
    dsdn_node_computed(h->node, r, 0);
    chain.time_ms = w->assigned_ms + took_ms - 1000;
    speaks(h, 0);
    assert_int_equal(said(dsdn_EVENT_execution_committed, &committed), 1);
    assert_int_equal(committed.runtime, w->kind);
    speaks(h, 0);
    assert_int_equal(said(dsdn_EVENT_usage_proof_submitted, &u), 1);
    assert_true(u.period_start == w->assigned_ms && u.period_end == w->done_ms);
    stays_idle(h, 0);
    assert_int_equal(dsdn_node_due(h->node), UINT64_MAX);
    return u;
}

/* A second of memory for each 10^9 steps that were begun, but no more seconds than it had the workload. */
static void webassembly_is_billed_by_its_steps(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t steps, took_ms, seconds;
    } cases[] = {{2, 5000, 1}, {1000000000, 5000, 1}, {1000000001, 5000, 2}, {4000000000, 2000, 2}};
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    chain_set(&chain, "cycle_price", 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)order(key, 0);
        work_edit(key)->steps_max = 4000000000;
        struct dsdn_node_computed r = result_of(&h, key);
        r.steps = cases[i].steps;
        r.memory_byte_s = 1;
        const struct dsdn_ev_usage_proof_submitted u = bill(&h, &r, cases[i].took_ms);
        assert_int_equal(u.cycles, cases[i].steps);
        assert_int_equal(u.memory_byte_s, cases[i].seconds * 64 * MB);
        assert_int_equal(u.network_out, 0);
        assert_int_equal(counts_of(&h).computed, i + 1);
    }
    finish(&h);
}

/* More than the log believes would make the whole bill void. */
static void a_program_is_billed_as_measured(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    for (int beyond = 0; beyond <= 1; beyond++) {
        (void)order(key, 0);
        work_edit(key)->kind = DSDN_WORK_VM;
        struct dsdn_node_computed r = result_of(&h, key);
        r.steps = beyond ? STEPS_MAX + 1 : 777;
        r.memory_byte_s = beyond ? 128 * MB + 1 : 888;
        r.output_bytes = beyond ? 16 * MB + 1 : 999;
        const struct dsdn_ev_usage_proof_submitted u = bill(&h, &r, 2000);
        assert_int_equal(u.cycles, beyond ? STEPS_MAX : 777);
        assert_int_equal(u.memory_byte_s, beyond ? 128 * MB : 888);
        assert_int_equal(u.network_out, beyond ? 16 * MB : 999);
    }
    finish(&h);
}

/* Between result and bill.  Only what a program used has to be asked for, and who runs none any more bills
 * what the log knows. */
static void a_restart_loses_no_bill(void **unused)
{
    (void)unused;
    enum { WASM, PROGRAM, NOT_TAKEN };
    for (int which = WASM; which <= NOT_TAKEN; which++) {
        struct host h;
        struct dsdn_ev_usage_proof_submitted u = {.cycles = 0};
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        if (which != WASM) work_edit(key)->kind = DSDN_WORK_VM;
        host_computes(&h, key, 0);
        speaks(&h, 0);
        h.options.programs = which != NOT_TAKEN;
        restart(&h);
        assert_int_equal(step(&h, 0).runs, which == PROGRAM);
        if (which == PROGRAM) {
            struct dsdn_node_computed r = result_of(&h, key);
            r.memory_byte_s = 888;
            stays_idle(&h, work(key)->due_ms); /* what is done is not due */
            dsdn_node_computed(h.node, &r, 0);
            assert_int_equal(step(&h, 0).bundles, 1);
        }
        batch(&h, 1);
        assert_int_equal(said(dsdn_EVENT_usage_proof_submitted, &u), 1);
        if (which != WASM) assert_int_equal(u.memory_byte_s, which == PROGRAM ? 888 : 0);
        assert_int_equal(counts_of(&h).computed, 0);
        finish(&h);
    }
}

/* Each of its events would cost it more than a workload brings. */
static void who_posts_directly_computes_nothing(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    h.options.direct = true;
    restart(&h);
    assert_int_equal(step(&h, 0).runs, 0);
    batch(&h, 1);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    assert_false(worker_row(NODE_0)->on_ring);
    stays_idle(&h, 0);
    finish(&h);
}

/* The log would refuse it, again and again. */
static void only_a_storage_node_offers_work(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    (void)order(key, 2);
    host_open(&h, DAVE, 1, false, true, false);
    stays_idle(&h, 0);
    (void)chain_node(&chain, key_bytes(&chain, DAVE), DSDN_NODE_ROLE_COORDINATOR, DSDN_NO_CLASS,
                     DSDN_NODE_ACTIVE);
    stays_idle(&h, 0);
    finish(&h);
}

static void a_machine_that_fails_tries_three_times(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    uint64_t now_ms = 100;
    begin_alone(&h, 1);
    (void)order(key, 0);
    for (uint64_t pause_ms = 4000; pause_ms <= 8000; pause_ms *= 2) {
        assert_int_equal(step(&h, now_ms).runs, 1);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms); /* nothing runs: it does not count */
        run_ends(&h, key, now_ms);
        now_ms += pause_ms;
        stays_idle(&h, now_ms - 1);
    }
    assert_int_equal(step(&h, now_ms).runs, 1);
    dsdn_node_not_computed(h.node, key, DSDN_NODE_UNREADABLE, now_ms);
    assert_true(dsdn_node_stale(h.node));
    speaks(&h, now_ms);
    gave_up(DSDN_NODE_UNREADABLE);
    assert_int_equal(counts_of(&h).computed, 0);
    finish(&h);
}

static void no_more_runs_than_slots(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 2);
    for (int i = 0; i < 4; i++) (void)order(key, 0);
    const struct asked first = step(&h, 0);
    assert_true(first.runs == 2 && counts_of(&h).computing == 2 && !counts_of(&h).playing);
    stays_idle(&h, 0);
    run_ends(&h, first.workload, 0);
    const struct asked second = step(&h, 0);
    assert_true(second.runs == 1 && second.bundles == 1);
    batch(&h, 1);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    speaks(&h, 0);
    finish(&h);
}

static void the_run_that_nobody_waits_for_is_ended(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[2][32];
    begin_alone(&h, 2);
    for (int i = 0; i < 2; i++) {
        (void)order(keys[i], 0);
        assert_int_equal(step(&h, 0).runs, 1);
    }
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_failed,
                          &(struct dsdn_ev_workload_failed){keys[0], 0}));
    const struct asked a = step(&h, 0);
    assert_true(a.ceased == 1 && !a.runs && counts_of(&h).computing == 1);
    assert_memory_equal(a.workload, keys[0], 32);
    run_ends(&h, keys[1], 0);
    speaks(&h, 0);
    assert_int_equal(work(keys[1])->state, DSDN_WORK_DONE);
    finish(&h);
}

/* Two tries of one workload between two looks: a run goes on, a result is kept, a failure is not; and the
 * time is that of the new try. */
static void assigned_anew(void **unused)
{
    (void)unused;
    enum { RUNS, COMPUTED, FAILED };
    for (int which = RUNS; which <= FAILED; which++) {
        struct host h;
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        const uint64_t old_ms = work(key)->due_ms - chain.time_ms;
        assert_int_equal(step(&h, 0).runs, 1);
        struct dsdn_node_computed r = result_of(&h, key);
        r.failed = which == FAILED ? DSDN_NODE_ROOT_DIFFERS : 0;
        if (which != RUNS) dsdn_node_computed(h.node, &r, 0);
        chain_at(&chain, chain.time_ms + 1000);
        work_edit(key)->assigned_ms = chain.time_ms;
        const struct asked a = step(&h, old_ms);
        assert_int_equal(a.runs, which == FAILED);
        assert_int_equal(a.bundles, which == COMPUTED);
        if (which != COMPUTED) {
            const uint64_t last_ms = old_ms + work(key)->due_ms - chain.time_ms - 60000;
            stays_idle(&h, last_ms - 1);
            assert_int_equal(dsdn_node_due(h.node), last_ms);
            run_ends(&h, key, last_ms - 1);
            assert_int_equal(step(&h, last_ms - 1).bundles, 1);
        }
        batch(&h, 1);
        assert_int_equal(work(key)->state, DSDN_WORK_DONE);
        finish(&h);
    }
}

/* Of less than three minutes the last third is for the word; who comes later than that gives up at once.
 * It is said once, and a result that comes after it is not said. */
static void a_short_time_is_given_up_in_its_last_third(void **unused)
{
    (void)unused;
    for (int late = 0; late <= 1; late++) {
        struct host h;
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        work_edit(key)->due_ms = chain.time_ms + 90002;
        if (late) {
            chain_at(&chain, chain.time_ms + 70000);
        } else {
            assert_int_equal(step(&h, 0).runs, 1);
            stays_idle(&h, 60001);
        }
        assert_int_equal(step(&h, late ? 0 : 60002).bundles, 1);
        if (late) {
            chain.nonces[NODE_0] = h.nonce - 1;
            gives(OK, chain_transfer(&chain, NODE_0, key_bytes(&chain, DAVE), 1));
            h.len = 0;
            stays_idle(&h, 0);
            run_ends(&h, key, 0);
            stays_idle(&h, 0);
            assert_int_equal(dsdn_node_due(h.node), UINT64_MAX);
            says_something_else(&h, 0);
        } else {
            batch(&h, 1);
            gave_up(DSDN_NODE_TOO_SLOW);
        }
        finish(&h);
    }
}

static void a_refused_result_is_said_again(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    host_computes(&h, key, 0);
    is_refused_once(&h, dsdn_EVENT_execution_committed);
    is_refused_once(&h, dsdn_EVENT_usage_proof_submitted);
    finish(&h);
}

/* ---- several nodes, step by step ---- */

/* hosts[0] has the workload, hosts[1] is a further node, and so is hosts[2] if there are three. */
static void begin_several(struct host hosts[NODES], uint8_t key[32], uint8_t replicas, uint8_t kind)
{
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host all[NODES];
    uint32_t further[2];
    begin();
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++) {
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
        host_ready(&all[i], NODE_0 + i, 1, 0);
    }
    int first = order(key, replicas) - NODE_0;
    work_edit(key)->kind = kind;
    assert_int_equal(dsdn_work_further(s, dsdn_workload_find(s, key), chain.time_ms, further), replicas - 1);
    int second = person_of_node(&chain, further[0]) - NODE_0;
    hosts[0] = all[first];
    hosts[1] = all[second];
    hosts[2] = all[0 + 1 + 2 - first - second];
}

static void finish_several(struct host hosts[NODES])
{
    for (int i = 0; i < NODES; i++) host_close(&hosts[i]);
    end();
}

static void the_first_node_waits_for_half_of_its_time(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 2, DSDN_WORK_WASM);
    stays_idle(&hosts[2], 0); /* it is not needed */
    work_edit(key)->due_ms = chain.time_ms + 1000001;
    host_computes(&hosts[0], key, 0);
    stays_idle(&hosts[0], 0);
    assert_int_equal(dsdn_node_due(hosts[0].node), 1000); /* else its caller would spin */
    chain_at(&chain, work(key)->assigned_ms + 499999);
    stays_idle(&hosts[0], 499999);
    chain_at(&chain, work(key)->assigned_ms + 500000);
    speaks(&hosts[0], 501000);
    assert_int_not_equal(dsdn_work_until(chain_state(&chain), key), 0);
    finish_several(hosts);
}

/* Of two it waits for nothing once the other has spoken, whatever he said.  Of three the last has half a
 * minute if the second agrees, and otherwise decides. */
static void the_first_node_waits_as_long_as_it_helps(void **unused)
{
    (void)unused;
    for (int i = 0; i < 8; i++) {
        const bool three = i & 1, differs = i & 2;
        struct host hosts[NODES];
        uint8_t key[32];
        begin_several(hosts, key, three ? 3 : 2, i & 4 ? DSDN_WORK_VM : DSDN_WORK_WASM);
        hosts[1].lies = differs;
        host_computes(&hosts[0], key, 0);
        stays_idle(&hosts[0], 0);
        host_computes(&hosts[1], key, 0);
        speaks(&hosts[1], 0);
        stays_idle(&hosts[1], 0);
        if (three) {
            stays_idle(&hosts[0], 50000);
            stays_idle(&hosts[0], 80000);
        }
        if (three && differs) {
            stays_idle(&hosts[0], 200000);
            host_computes(&hosts[2], key, 0);
            speaks(&hosts[2], 0);
        }
        speaks(&hosts[0], three && differs ? 201000 : three ? 81000 : 1000);
        /* Only of WebAssembly a result stands against all others: a game can decide about it. */
        const bool stands = three || !differs || work(key)->kind == DSDN_WORK_WASM;
        assert_int_equal(work(key)->state, stands ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
        assert_int_equal(dsdn_work_until(chain_state(&chain), key) != 0, stands && differs && !three);
        finish_several(hosts);
    }
}

/* Another node should have it soon. */
static void a_failure_waits_for_nobody(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 2, DSDN_WORK_WASM);
    struct dsdn_node_computed r = {.failed = DSDN_NODE_ROOT_DIFFERS};
    memcpy(r.workload, key, 32);
    assert_int_equal(step(&hosts[0], 0).runs, 1);
    dsdn_node_computed(hosts[0].node, &r, 0);
    speaks(&hosts[0], 0);
    gave_up(DSDN_NODE_ROOT_DIFFERS);
    stays_idle(&hosts[1], 0); /* and nobody computes what is queued */
    finish_several(hosts);
}

static void a_further_node_minds_price_and_refusals(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 3, DSDN_WORK_WASM);
    chain_set(&chain, "cycle_price", 1000001000);
    stays_idle(&hosts[1], 0);
    chain_set(&chain, "cycle_price", 1000000000);
    host_computes(&hosts[1], key, 0);
    is_refused_once(&hosts[1], dsdn_EVENT_redundant_result_posted);
    assert_int_equal(counts_of(&hosts[1]).computed, 0);
    finish_several(hosts);
}

/* The claim has no proof, so there is no file to read before it is submitted again. */
static void a_claim_whose_nonce_was_taken_is_submitted_again(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    const struct dsdn_node_computed r = result_of(&h, key);
    (void)bill(&h, &r, 5000);
    chain_at(&chain, dsdn_work_until(chain_state(&chain), key) + 1000);
    receipt_sign(&chain, receipt_of(&chain, h.person, DSDN_RECEIPT_OPEN));
    chain_at(&chain, chain.time_ms + 1000);
    assert_int_equal(step(&h, 0).bundles, 1);
    chain.nonces[h.person] = h.nonce - 1;
    h.len = 0;
    gives(OK, chain_transfer(&chain, h.person, key_bytes(&chain, DAVE), 1));
    speaks(&h, 1);
    assert_int_equal(said(dsdn_EVENT_claim_submitted, NULL), 1);
    stays_idle(&h, 2);
    assert_int_equal(counts_of(&h).troubles, 0);
    finish(&h);
}

static void an_outage_postpones_giving_up(void **unused)
{
    (void)unused;
    enum { OUTAGE_MS = 20000, LAST_MS = 60000 + OUTAGE_MS };
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    work_edit(key)->due_ms = chain.time_ms + 90000;
    assert_int_equal(step(&h, 0).runs, 1);
    chain_at(&chain, chain.time_ms + OUTAGE_MS);
    dsdn_sys_head_edit(chain_state(&chain), 0)->outage_ms += OUTAGE_MS;
    stays_idle(&h, OUTAGE_MS);
    stays_idle(&h, LAST_MS - 1);
    speaks(&h, LAST_MS);
    gave_up(DSDN_NODE_TOO_SLOW);
    finish(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(webassembly_is_billed_by_its_steps),
        cmocka_unit_test(a_program_is_billed_as_measured),
        cmocka_unit_test(a_restart_loses_no_bill),
        cmocka_unit_test(who_posts_directly_computes_nothing),
        cmocka_unit_test(only_a_storage_node_offers_work),
        cmocka_unit_test(a_machine_that_fails_tries_three_times),
        cmocka_unit_test(no_more_runs_than_slots),
        cmocka_unit_test(the_run_that_nobody_waits_for_is_ended),
        cmocka_unit_test(assigned_anew),
        cmocka_unit_test(a_short_time_is_given_up_in_its_last_third),
        cmocka_unit_test(a_refused_result_is_said_again),
        cmocka_unit_test(a_claim_whose_nonce_was_taken_is_submitted_again),
        cmocka_unit_test(the_first_node_waits_for_half_of_its_time),
        cmocka_unit_test(the_first_node_waits_as_long_as_it_helps),
        cmocka_unit_test(a_failure_waits_for_nobody),
        cmocka_unit_test(a_further_node_minds_price_and_refusals),
        cmocka_unit_test(an_outage_postpones_giving_up),
    };
    return cmocka_run_group_tests(tests, read_module, free_module);
}

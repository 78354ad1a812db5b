/* Redundant execution: several nodes compute one workload, and those that agree are paid. */
#include "tests/support/game_util.h"

#include "log/kind.h"

#include <time.h>

/* Each node gets an operator of its own. */
static void set_apart(void)
{
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (int i = 0; i < NODES; i++) {
        const uint8_t *id = key_bytes(&chain, NODE_0 + i);
        struct dsdn_row_node *node =
            dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), id));
        memcpy(node->operator, key_bytes(&chain, operators[i]), 32);
    }
}

static dsdn_outcome seal(int node, const struct said *s)
{
    const struct dsdn_work_found found = {s->e.output_hash, s->e.state_root_after, s->e.trace_root,
                                          s->e.output_bytes, s->e.instructions};
    uint8_t result[32];
    dsdn_work_seal(key_bytes(&chain, node), key, &found, result);
    return chain_event(&chain, node, dsdn_EVENT_redundant_result_posted,
                       &(struct dsdn_ev_redundant_result_posted){key, result, 0});
}

static void who_agrees_is_paid_at_once(void **unused)
{
    (void)unused;
    struct run r = run_new(10);
    struct said s;
    open_game();
    set_apart();
    int node = order_by(&r, DSDN_WORK_WASM, 3), others[2], cnt = 0;
    for (int i = NODE_0; i < NODE_0 + NODES; i++)
        if (i != node) others[cnt++] = i;
    said_true(&s, &r);
    said_finish(&s, &r);
    gives(NO(NOT_PLANNED), seal(node, &s));
    gives(OK, seal(others[0], &s));
    gives(DSDN_RESULT(NO_EFFECT), seal(others[0], &s));
    gives(OK, seal(others[1], &s));
    s.output[0] ^= 1;
    gives(DSDN_RESULT(CONFLICT), seal(others[1], &s));
    s.output[0] ^= 1;
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    assert_int_equal(execution()->until_ms, 0);
    uint64_t held = work()->escrow;
    use(node);
    for (int i = 0; i < 2; i++) receipt_sign(&chain, receipt_of(&chain, others[i], DSDN_RECEIPT_OPEN));
    for (int i = NODE_0; i < NODE_0 + NODES; i++) {
        uint32_t row = receipt_of(&chain, i, DSDN_RECEIPT_READY);
        gives(OK, receipt_claim(&chain, i, row, NULL));
        assert_int_equal(dsdn_receipt_at(chain_state(&chain), row)->state, DSDN_RECEIPT_PAID);
        assert_int_equal(dsdn_receipt_at(chain_state(&chain), row)->paid, s.e.instructions);
    }
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - 3 * s.e.instructions);
    assert_int_equal(held, 9 * TOKEN);
    chain_close(&chain);
    machine_free(r.m);
}

/* Its numbers say what is paid and how much is fetched: who agrees on the hashes has not agreed to others. */
static void other_numbers_are_another_result(void **unused)
{
    (void)unused;
    for (int lie = 0; lie < 2; lie++) {
        struct run r = run_new(10);
        struct said s;
        open_game();
        set_apart();
        int node = order_by(&r, DSDN_WORK_WASM, 3);
        said_true(&s, &r);
        said_finish(&s, &r);
        for (int i = NODE_0; i < NODE_0 + NODES; i++)
            if (i != node) gives(OK, seal(i, &s));
        *(lie ? &s.e.instructions : &s.e.output_bytes) += 1;
        gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
        assert_int_not_equal(execution()->until_ms, 0);
        chain_close(&chain);
        machine_free(r.m);
    }
}

/* All three were to agree, and two did: the result can be challenged, and a refutation gives back one
 * receipt. */
static void without_consent_one_node_is_paid(void **unused)
{
    (void)unused;
    struct run r = run_new(10);
    struct said s;
    open_game();
    set_apart();
    int node = order_by(&r, DSDN_WORK_WASM, 3);
    work()->consensus = 1;
    said_true(&s, &r);
    said_finish(&s, &r);
    gives(OK, seal(node == NODE_0 ? NODE_0 + 1 : NODE_0, &s));
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    assert_int_not_equal(execution()->until_ms, 0);
    use(node);
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_receipt].live_cnt, 1);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN - s.e.instructions);
    chain_close(&chain);
    machine_free(r.m);
}

/* The first node and one further node, whose result is another; returns the node that is asked then. */
static int two_differ(struct run *r, struct said *s, int *first, int *second)
{
    uint32_t further[2];
    struct dsdn_state *state = chain_state(&chain);
    *first = order_by(r, DSDN_WORK_VM, 2);
    said_true(s, r);
    memset(s->trace, 0, 32);
    gives(NO(RESULTS_MISSING), chain_event(&chain, *first, dsdn_EVENT_execution_committed, &s->e));
    assert_int_equal(dsdn_work_further(state, dsdn_workload_find(state, key), chain.time_ms, further), 1);
    *second = person_of_node(&chain, further[0]);
    s->output[0] = 2;
    gives(OK, seal(*second, s));
    s->output[0] = 1;
    gives(OK, chain_event(&chain, *first, dsdn_EVENT_execution_committed, &s->e));
    assert_null(execution());
    assert_int_equal(work()->state, DSDN_WORK_QUEUED);
    int third = person_of_node(&chain, dsdn_work_planned(state, dsdn_workload_find(state, key), chain.time_ms));
    assert_true(third != *first && third != *second);
    struct dsdn_ev_workload_assigned assigned = {key, key_bytes(&chain, third), chain.time_ms + 2000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &assigned));
    chain.time_ms += 1000;
    return third;
}

/* Without a judge two of three decide: a third node is asked when two differ, and whichever of them it agrees with is paid.  With
 * a third result all begin anew. */
static void a_difference_leads_to_another_node(void **unused)
{
    (void)unused;
    for (uint8_t found = 1; found <= 3; found++) {
        struct run r = run_new(10);
        struct said s;
        int two[2];
        uint32_t further[2];
        open_game();
        set_apart();
        int third = two_differ(&r, &s, &two[0], &two[1]);
        s.output[0] = found;
        gives(OK, chain_event(&chain, third, dsdn_EVENT_execution_committed, &s.e));
        assert_int_equal(work()->state, found < 3 ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
        if (found < 3) {
            struct dsdn_ev_usage_proof_submitted u = {key, work()->assigned_ms, work()->done_ms, .cycles = 1000};
            gives(OK, chain_event(&chain, third, dsdn_EVENT_usage_proof_submitted, &u));
            assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_receipt].live_cnt, 2);
            assert_int_not_equal(receipt_of(&chain, two[found - 1], DSDN_RECEIPT_OPEN), DSDN_NO_ROW);
        } else {
            assert_int_equal(dsdn_work_further(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key),
                                               chain.time_ms, further),
                             1);
        }
        chain_close(&chain);
        machine_free(r.m);
    }
}

static double cpu_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

/* Looking for who may speak can take a walk round the ring.  Who is none of them anyway has nobody take it:
 * what is refused costs him nothing. */
static void strangers_have_nobody_walk(void **unused)
{
    (void)unused;
    enum { MANY = 1100, TIMES = 200 };
    struct run r = run_new(10);
    uint8_t id[32];
    uint32_t further[2];
    open_game();
    (void)order_by(&r, DSDN_WORK_WASM, 3);
    struct dsdn_state *s = chain_state(&chain);
    for (uint32_t i = 0; i < MANY; i++) {
        made_key(5000 + i, id);
        (void)chain_node(&chain, id, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
        assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_worker], 1, NULL), 0);
        struct dsdn_row_worker *worker = dsdn_worker_edit_indexed(s, dsdn_worker_insert(s, id));
        worker->on_ring = worker->slots = 1;
        worker->cpu = 1;
        worker->memory_mb = UINT32_MAX;
        dsdn_state_settle(s);
    }
    const uint64_t hash = dsdn_key_hash(&s->hash_key, key, 32);
    struct dsdn_context c = {
        .state = s, .time_ms = chain.time_ms, .author = key_bytes(&chain, DAVE), .hash = &hash};
    const struct dsdn_ev_redundant_result_posted e = {key, key, 0};
    uint32_t row = dsdn_workload_find(s, key);
    double begun = cpu_ns();
    for (int i = 0; i < TIMES; i++) assert_int_equal(dsdn_work_further(s, row, chain.time_ms, further), 0);
    double walk = cpu_ns() - begun, refusal = walk;
    for (int round = 0; round < 5; round++) { /* the fastest, because a virtual machine may count its pauses as CPU time */
        begun = cpu_ns();
        for (int i = 0; i < TIMES; i++) gives(NO(NOT_PLANNED), dsdn_reduce_redundant_result_posted(&c, &e));
        double took = cpu_ns() - begun;
        if (took < refusal) refusal = took;
    }
    print_message("a walk takes %.1f us, a refusal %.1f us\n", walk / TIMES / 1000, refusal / TIMES / 1000);
    assert_true(refusal < walk / 4);
    chain_close(&chain);
    machine_free(r.m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_agrees_is_paid_at_once),
        cmocka_unit_test(other_numbers_are_another_result),
        cmocka_unit_test(without_consent_one_node_is_paid),
        cmocka_unit_test(a_difference_leads_to_another_node),
        cmocka_unit_test(strangers_have_nobody_walk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=follower_state --wrap=client_probe_nodes --wrap=pin_of --wrap=dsdn_client_challenge --wrap=agent_turn
 * --wrap=agent_open_transfers --wrap=agent_close_transfers */
/* The verdicts of `dsdn certify`, on a real state and a node whose answers the test decides. */
#include "tests/support/rent_util.h"

#include "products/storage/client/files/probe.h"
#include "client/operator/certify.h"
#include "roles/work/queries.h"
#include "sinks/transfer/pin.h"
#include "tests/support/fail_call.h"
#include "tests/support/newest.h"

enum { CHALLENGES = 16, FILES = 40 };

static struct chain chain;
static struct dsdn agent;
static struct file files[FILES];
static struct certify_check checks[CERTIFY_CHECKS];
static struct {
    enum probe_result probe;
    struct pin pin;
    uint32_t wrong;   /* the number of the challenge that it fails, from 1 */
    uint64_t asked;   /* a bit for each file */
    uint32_t answered;
} node;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(int, client_probe_nodes, (const struct dsdn *a, struct probe *probes, uint32_t cnt, uint32_t timeout_ms, ERROR))
{
    (void)a, (void)cnt, (void)timeout_ms, (void)why;
    probes->result = node.probe;
    return DSDN_OK;
}

INSTEAD(struct pin, pin_of, (const struct dsdn_state *s, const uint8_t id[32]))
{
    (void)s, (void)id;
    return node.pin;
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

INSTEAD(void, agent_close_transfers, (struct dsdn * a))
{
    (void)a;
}

INSTEAD(int, dsdn_client_challenge,
        (struct dsdn_client * client, const struct dsdn_fetch *ask, const uint8_t random[32], uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    int i = 0;
    (void)client, (void)random, (void)now_ms, (void)why;
    while (i < FILES && !dsdn_equal32(files[i].key, ask->chunk)) i++;
    assert_true(i < FILES && !(node.asked >> i & 1) && dsdn_equal32(ask->leaf_root, files[i].hash));
    assert_true(ask->node_cnt == 1 && dsdn_equal32(ask->nodes, key_bytes(&chain, NODE_0)));
    node.asked |= UINT64_C(1) << i;
    *id = 1;
    return DSDN_OK;
}

INSTEAD(int, agent_turn, (struct dsdn * a, uint32_t wait_ms, ERROR))
{
    static const struct dsdn_error wrong = {.code = DSDN_E_PROOF, .message = "wrong"};
    (void)wait_ms, (void)why;
    a->out(a->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_EVIDENCE});
    a->out(a->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .code = ++node.answered == node.wrong ? wrong.code : 0, .error = &wrong});
    return DSDN_OK;
}

static int begin(void **state)
{
    (void)state;
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR, .parameters = {{"storage_price", 0}}});
    chain.unchecked = true;
    memset(&node, 0, sizeof node);
    node.probe = PROBE_REACHABLE;
    node.pin.set = true;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static enum certify_result verdict(const char *name)
{
    node.asked = node.answered = 0;
    assert_int_equal(client_certify(&agent, key_bytes(&chain, NODE_0), checks, NULL), DSDN_OK);
    size_t i = 0;
    while (strcmp(checks[i].name, name) != 0) i++;
    return checks[i].result;
}

static void every_challenge_of_a_sample_must_pass(void **state)
{
    uint64_t ever = 0;
    (void)state;
    assert_int_equal(verdict("storage"), CERTIFY_UNTESTED);
    for (uint32_t i = 0; i < FILES; i++) {
        uint32_t sample = i < CHALLENGES ? i + 1 : CHALLENGES;
        file_store(&chain, &files[i], BOB, i, 3);
        node.wrong = 0;
        assert_int_equal(verdict("storage"), CERTIFY_PASSED);
        assert_int_equal(__builtin_popcountll(node.asked), sample);
        node.wrong = sample;
        assert_int_equal(verdict("storage"), CERTIFY_FAILED);
    }
    for (int i = 0; i < 100; i++) {
        verdict("storage");
        ever |= node.asked;
    }
    assert_int_equal(ever, (UINT64_C(1) << FILES) - 1);
}

static void a_deleted_chunk_is_not_asked_for(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++) file_store(&chain, &files[i], BOB, i, 3);
    gives(OK, file_delete(&chain, &files[0]));
    assert_int_equal(verdict("storage"), CERTIFY_PASSED);
    assert_int_equal(node.asked, 2);
}

static void an_unreachable_node_proves_nothing(void **state)
{
    (void)state;
    file_store(&chain, &files[0], BOB, 0, 3);
    assert_int_equal(verdict("tls"), CERTIFY_PASSED);
    node.probe = PROBE_UNKNOWN;
    assert_true(verdict("reachable") == CERTIFY_FAILED && verdict("tls") == CERTIFY_UNTESTED && verdict("storage") == CERTIFY_UNTESTED);
    node.probe = PROBE_REACHABLE;
    node.pin.expired = true;
    assert_int_equal(verdict("tls"), CERTIFY_FAILED);
    node.pin = (struct pin){.set = false};
    assert_int_equal(verdict("tls"), CERTIFY_FAILED);
}

static void the_log_decides_about_stake_and_compute(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t *id = key_bytes(&chain, NODE_0);
    (void)state;
    assert_true(verdict("stake") == CERTIFY_PASSED && verdict("ready") == CERTIFY_PASSED && verdict("compute") == CERTIFY_NOT_APPLICABLE);
    rent_workers(&chain);
    assert_int_equal(verdict("compute"), CERTIFY_UNTESTED);
    dsdn_worker_edit(s, dsdn_worker_find(s, id))->behind_ms = chain.time_ms + 1;
    assert_int_equal(verdict("compute"), CERTIFY_FAILED);
    chain_set(&chain, "stake_min_reguler", 1);
    assert_int_equal(verdict("stake"), CERTIFY_FAILED);
    dsdn_node_edit(s, dsdn_node_find(s, id))->status = DSDN_NODE_QUARANTINED;
    assert_int_equal(verdict("ready"), CERTIFY_FAILED);
}

static void only_its_own_live_replicas_and_finished_results_count(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t *id = key_bytes(&chain, NODE_0);
    (void)state;
    assert_int_equal(client_certify(&agent, key_bytes(&chain, BOB), checks, NULL), DSDN_E_NOT_FOUND);
    file_make(&files[0], BOB, 0);
    gives(OK, file_declare(&chain, &files[0], 3));
    file_store(&chain, &files[1], BOB, 1, 3);
    rent_workers(&chain);
    dsdn_replica_edit(s, dsdn_query_replica(s, files[1].row, dsdn_node_find(s, id)))->state =
        DSDN_REPLICA_ASSIGNED;
    assert_int_equal(verdict("storage"), CERTIFY_UNTESTED);

    assert_false(dsdn_table_reserve(&s->tables[dsdn_TABLE_workload], 1, NULL) ||
                 dsdn_table_reserve(&s->tables[dsdn_TABLE_execution], 1, NULL));
    struct dsdn_row_workload *w = dsdn_workload_edit(s, dsdn_workload_insert(s, id));
    struct dsdn_row_worker *worker = dsdn_worker_edit(s, dsdn_worker_find(s, id));
    memcpy(w->node, id, 32);
    w->state = DSDN_WORK_FAILED;
    worker->behind_ms = chain.time_ms;
    dsdn_state_settle(s);
    assert_int_equal(verdict("compute"), CERTIFY_UNTESTED);
    struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_insert(s, id));
    assert_int_equal(verdict("compute"), CERTIFY_UNTESTED);
    w->state = DSDN_WORK_DONE;
    for (x->lost = 0; x->lost < 3; x->lost++)
        assert_int_equal(verdict("compute"), x->lost == 1 ? CERTIFY_FAILED : CERTIFY_PASSED);
    worker->slots = 0;
    dsdn_sys_head_edit(s, 0)->feature_level = 0;
    assert_true(verdict("compute") == CERTIFY_NOT_APPLICABLE && verdict("stake") == CERTIFY_NOT_APPLICABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_challenge_of_a_sample_must_pass, begin, end),
        cmocka_unit_test_setup_teardown(a_deleted_chunk_is_not_asked_for, begin, end),
        cmocka_unit_test_setup_teardown(an_unreachable_node_proves_nothing, begin, end),
        cmocka_unit_test_setup_teardown(the_log_decides_about_stake_and_compute, begin, end),
        cmocka_unit_test_setup_teardown(only_its_own_live_replicas_and_finished_results_count, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

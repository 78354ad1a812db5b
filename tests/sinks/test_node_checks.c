/* Workers that never deliver their results do not keep a node from checking those of others. */
#include "tests/support/placement_world.h"

#include "roles/matrix/queries.h"
#include "roles/protocol.h"
#include "roles/work/queries.h"
#include "sinks/node/private.h"
#include "tests/support/sink_rows.h"

enum { HONEST = 255, HOUR_S = 3600 }; /* the operator, and its workload */

static struct dsdn_state s;
static struct dsdn_sign_key key;
static struct dsdn_node *n;
static struct dsdn_node_view view;

static bool recalls_nothing(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    *len = *payload = 0;
    return false;
}

static int set_up(void **state)
{
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    head->version = DSDN_PROTOCOL_NEWEST, head->time_ms = NOW, head->feature_level = 2;
    s.parameters[DSDN_PARAMETER_answer_ms] = 1000 * HOUR_S;
    s.parameters[DSDN_PARAMETER_challenge_bond] = 0;
    view = (struct dsdn_node_view){.state = &s, .time_ms = NOW, .now_ms = NOW};
    n = dsdn_node_new(&(struct dsdn_node_options){
        .genesis = ID(7), .key = &key, .computes = 1, .watches = 1, .recall = recalls_nothing});
    return 0;
}

static int tear_down(void **state)
{
    dsdn_node_free(n);
    dsdn_state_free(&s);
    return 0;
}

static void result(uint8_t id, uint8_t party, enum dsdn_work_kind kind)
{
    struct dsdn_row_workload *w = ROW(workload, ID(id));
    w->kind = (uint8_t)kind, w->state = DSDN_WORK_DONE, w->node[0] = id;
    struct dsdn_row_execution *x = ROW(execution, ID(id));
    x->operator[0] = party, x->commitment[0] = id, x->until_ms = 2 * NOW;
    dsdn_state_settle(&s);
}

/* This node is its keeper.  Lower IDs are due earlier. */
static void product(uint8_t id, uint8_t party)
{
    result(id, party, DSDN_WORK_MATRIX);
    struct dsdn_row_matrix_task *task = ROW(matrix_task, ID(id));
    memcpy(task->keepers, ME, 32);
    task->keepers_len = 32, task->stage = DSDN_MATRIX_COPYING, task->due_ms = NOW + id;
    dsdn_state_settle(&s);
}

/* Others begin first, and none of their runs ever ends.  Returns the seconds until the honest product has had
 * `needed` in a row. */
static uint32_t seconds_to_copy(uint8_t products, uint8_t operators, uint32_t needed)
{
    struct dsdn_node_out out;
    uint32_t second = 0, copied = 0, running = 0;
    bool copies = false;
    for (uint8_t id = 1; id <= products; id++) product(id, id % operators);
    for (; second < HOUR_S && copied < needed; second++, view.now_ms += 1000) {
        if (second == 1) product(HONEST, HONEST);
        if (second <= 1) node_compute_look(n, &view, false);
        while (node_compute_next(n, &view, &out)) {
            running = out.what == DSDN_NODE_COMPUTE ? running + 1 : running - 1;
            assert_in_range(running, 0, 4);
            if (out.workload[0] == HONEST) copies = out.what == DSDN_NODE_COMPUTE, copied = 0;
        }
        copied += copies;
    }
    return second - 1;
}

static void one_operator_does_not_hold_all_slots(void **state)
{
    assert_int_equal(seconds_to_copy(8, 1, 600), 600);
}

static void one_operator_does_not_hold_all_errands(void **state)
{
    assert_int_equal(seconds_to_copy(200, 1, 1), 1);
}

static void slow_checks_of_many_operators_give_way(void **state)
{
    assert_in_range(seconds_to_copy(200, 20, 10), 60, 360);
}

static void a_large_product_gets_longer_turns(void **state)
{
    assert_in_range(seconds_to_copy(200, 8, 300), 600, HOUR_S / 2);
}

static void operators_take_turns_in_being_watched(void **state)
{
    struct dsdn_node_out out;
    for (uint8_t id = 1; id <= 100; id++) result(id, 1, DSDN_WORK_WASM);
    result(HONEST, HONEST, DSDN_WORK_WASM);
    node_compute_look(n, &view, false);
    assert_true(node_compute_next(n, &view, &out));
    dsdn_node_not_computed(n, ID(1), DSDN_NODE_UNREADABLE, view.now_ms);
    assert_true(node_compute_next(n, &view, &out));
    assert_int_equal(out.workload[0], HONEST);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_operator_does_not_hold_all_slots),   TEST(one_operator_does_not_hold_all_errands),
        TEST(slow_checks_of_many_operators_give_way), TEST(a_large_product_gets_longer_turns),
        TEST(operators_take_turns_in_being_watched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=node_path --wrap=follower_state --wrap=dsdn_node_computed */
/* What workloads leave on a node's disk, and for how long (products/compute/node/compute.h). */
#include "tests/support/rent_util.h"

#include "tests/support/scratch.h"

#include "products/compute/node/compute.h"
#include "products/network/node/private.h"
#include "roles/work/queries.h"
#include "sinks/node/results.h"

#include <sys/stat.h>
#include <unistd.h>

enum { IDLE_MS = 600000, DAY_MS = 86400000, BYTES = 100 };

static struct chain chain;
static struct path folder;
static struct compute_keep keep;
static uint64_t ticks;

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.level = 2});
    folder = scratch_make();
    keep = (struct compute_keep){.most = UINT64_MAX};
    snprintf(keep.dir, sizeof keep.dir, "%s", folder.text);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    free(keep.list);
    scratch_remove(&folder);
    chain_close(&chain);
    return 0;
}

static const uint8_t *key_for(uint32_t number)
{
    static uint8_t key[32];
    made_key(number, key);
    return key;
}

static void folder_put(uint32_t number)
{
    static const char *const names[] = {"module", "input", "answer", "said"};
    static const uint8_t bytes[BYTES];
    char dir[4096], path[4096];
    compute_keep_folder(&keep, key_for(number), dir);
    assert_int_equal(mkdir(dir, 0700), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        compute_path(dir, names[i], path);
        spew(path, bytes, sizeof bytes);
    }
}

/* Its folder, and its row as if it was done just now. */
static struct dsdn_row_workload *work_put(uint32_t number, int submitter, uint8_t state)
{
    struct dsdn_state *s = chain_state(&chain);
    folder_put(number);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_workload], 1, NULL), 0);
    struct dsdn_row_workload *w = dsdn_workload_edit_indexed(s, dsdn_workload_insert(s, key_for(number)));
    memcpy(w->submitter, key_bytes(&chain, submitter), 32);
    w->state = state;
    w->assigned_ms = number;
    w->done_ms = chain.time_ms;
    dsdn_state_settle(s);
    return w;
}

static bool has(uint32_t number, const char *name)
{
    char dir[4096], path[4096];
    compute_keep_folder(&keep, key_for(number), dir);
    compute_path(dir, name, path);
    return access(path, F_OK) == 0;
}

static void tidy_after(uint64_t ms)
{
    ticks += ms;
    compute_keep_tidy(&keep, chain_state(&chain), ticks);
}

static int has_no_chunk(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    (void)self, (void)chunk;
    *have = (struct dsdn_have){.place = DSDN_HAVE_ABSENT};
    return DSDN_OK;
}

static bool is_served(uint32_t number)
{
    static const struct dsdn_transfer_store chunks = {.have = has_no_chunk};
    struct dsdn_results results;
    struct dsdn_have have = {0};
    dsdn_results_init(&results, keep.dir, &chunks);
    assert_int_equal(results.store.have(&results, key_for(number), &have), 0);
    return have.place == DSDN_HAVE_STORED;
}

/* Otherwise the other nodes of a redundant workload could fetch the output instead of computing it. */
static void a_result_is_withheld_until_its_workload_ends(void **unused)
{
    (void)unused;
    char dir[4096], path[4096];
    struct dsdn_row_workload *w = work_put(1, BOB, DSDN_WORK_ASSIGNED);
    compute_keep_folder(&keep, key_for(1), dir);
    compute_path(dir, "answer", path);
    assert_int_equal(dsdn_result_write(path, (struct dsdn_view){w->workload, 32}, (struct dsdn_view){NULL, 0}, NULL), 0);
    assert_int_equal(compute_withhold(dir, NULL), 0);
    assert_int_equal(compute_keep_open(&keep, NULL), 0); /* as after a restart */
    for (w->state = DSDN_WORK_QUEUED; w->state <= DSDN_WORK_DONE; w->state++) {
        compute_keep_release(&keep, chain_state(&chain));
        assert_int_equal(is_served(1), w->state == DSDN_WORK_DONE);
    }
}

static void a_failed_image_is_served_only_after_a_disagreement(void **unused)
{
    enum { REFUSED = 1, DIFFERING };
    struct dsdn_state *s = chain_state(&chain);
    char dir[4096];
    (void)unused;
    dsdn_sys_head_edit(s, 0)->version = DSDN_PROTOCOL(7, 0, 0);
    for (uint32_t i = REFUSED; i <= DIFFERING; i++) {
        struct dsdn_row_workload *w = work_put(i, BOB, DSDN_WORK_FAILED);
        w->kind = DSDN_WORK_IMAGE;
        w->due_ms = chain.time_ms;
        compute_keep_folder(&keep, key_for(i), dir);
        assert_int_equal(compute_withhold(dir, NULL), 0);
        compute_keep_give(&keep, key_for(i), false);
    }
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_execution], 1, NULL), 0);
    (void)dsdn_execution_insert(s, key_for(DIFFERING));
    compute_keep_release(&keep, s);
    assert_true(has(REFUSED, "withheld") && !has(DIFFERING, "withheld"));
    tidy_after(0);
    tidy_after(3600000);
    assert_true(!has(REFUSED, "answer") && has(DIFFERING, "answer"));
}

static void parts_stay_while_there_can_be_a_game(void **unused)
{
    (void)unused;
    enum { ASSIGNED, OPEN, PLAYED, FINAL, FAILED, UNKNOWN };
    struct dsdn_state *s = chain_state(&chain);
    for (uint32_t i = OPEN; i <= FINAL; i++) (void)work_put(i, BOB, DSDN_WORK_DONE);
    (void)work_put(ASSIGNED, BOB, DSDN_WORK_ASSIGNED);
    (void)work_put(FAILED, BOB, DSDN_WORK_FAILED);
    folder_put(UNKNOWN);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_execution], 1, NULL), 0);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_game], 1, NULL), 0);
    dsdn_execution_edit(s, dsdn_execution_insert(s, key_for(OPEN)))->until_ms = 1;
    memcpy(dsdn_game_edit_indexed(s, dsdn_game_insert(s, key_for(PLAYED)))->workload, key_for(PLAYED), 32);
    dsdn_state_settle(s);
    assert_int_equal(compute_keep_open(&keep, NULL), 0);
    tidy_after(0);
    tidy_after(IDLE_MS - 1); /* a rollback may bring it back */
    assert_true(keep.parts == 12 * (uint64_t)BYTES && has(UNKNOWN, "module"));
    tidy_after(1);
    for (uint32_t i = ASSIGNED; i <= UNKNOWN; i++) {
        assert_int_equal(has(i, "module") && has(i, "input"), i <= PLAYED);
        assert_int_equal(has(i, "answer"), i <= FINAL);
        assert_int_equal(has(i, "."), i <= FINAL);
    }
    assert_true(keep.parts == 6 * (uint64_t)BYTES && keep.results == 4 * (uint64_t)BYTES);
    chain_at(&chain, chain.time_ms + 3 * (uint64_t)DAY_MS - 1);
    tidy_after(IDLE_MS);
    tidy_after(IDLE_MS);
    assert_true(has(FINAL, "answer"));
    chain_at(&chain, chain.time_ms + 1);
    tidy_after(0);
    tidy_after(IDLE_MS);
    assert_true(!has(FINAL, ".") && has(PLAYED, "module"));
}

static void what_a_run_uses_is_left_alone(void **unused)
{
    (void)unused;
    folder_put(1);
    assert_int_equal(compute_keep_open(&keep, NULL), 0);
    tidy_after(0);
    assert_false(compute_keep_take(&keep, key_for(1)));
    tidy_after(IDLE_MS);
    assert_true(has(1, "module") && !keep.parts);
    compute_keep_give(&keep, key_for(1), true);
    assert_int_equal(keep.parts, 2 * BYTES);
    assert_true(compute_keep_take(&keep, key_for(1)));
}

static void who_has_most_makes_room(void **unused)
{
    (void)unused;
    (void)work_put(1, BOB, DSDN_WORK_DONE); /* the oldest */
    for (uint32_t i = 2; i <= 6; i++) (void)work_put(i, CAROL, DSDN_WORK_DONE);
    folder_put(7);
    keep.most = 3 * (uint64_t)BYTES;
    assert_int_equal(compute_keep_open(&keep, NULL), 0);
    tidy_after(0);
    for (uint32_t i = 1; i <= 7; i++) {
        assert_int_equal(has(i, "answer"), i == 1 || i == 5 || i == 6);
        assert_true(has(i, "module"));
    }
    assert_int_equal(keep.results, keep.most);
}

/* ---- a run: what it sees of log and node the test says ---- */

static uint32_t computed;

const struct dsdn_state *__wrap_follower_state(const struct follower *f);
const struct dsdn_state *__wrap_follower_state(const struct follower *f)
{
    (void)f;
    return chain_state(&chain);
}

void __wrap_dsdn_node_computed(struct dsdn_node *n, const struct dsdn_node_computed *result, uint64_t now_ms);
void __wrap_dsdn_node_computed(struct dsdn_node *n, const struct dsdn_node_computed *result, uint64_t now_ms)
{
    (void)n, (void)result, (void)now_ms;
    computed++;
}

int __wrap_node_path(const struct node_options *o, const char *name, char out[4096], struct dsdn_error *error);
int __wrap_node_path(const struct node_options *o, const char *name, char out[4096], struct dsdn_error *error)
{
    (void)o, (void)name, (void)error;
    snprintf(out, 4096, "%s", folder.text);
    return DSDN_OK;
}

/* It ran a workload beside another node, which then gave up, and has the next try itself.  It stands by no result without all that
 * a game needs: the submitter may delete that, and challenge it. */
static void who_ran_it_for_another_fetches_its_parts_again(void **unused)
{
    (void)unused;
    static struct node_service p;
    static const struct node_options options;
    static const char *const names[] = {"module", "input"};
    char dir[4096], path[4096];
    struct dsdn_row_workload *w = work_put(1, BOB, DSDN_WORK_ASSIGNED);
    const struct dsdn_node_out run = {.what = DSDN_NODE_COMPUTE, .workload = w->workload};
    w->kind = DSDN_WORK_WASM;
    w->replicas = 2;
    w->module[0] = w->input[0] = 1;
    compute_keep_folder(&keep, w->workload, dir);
    assert_int_equal(compute_say(dir, &(struct dsdn_node_computed){.steps = 1}, NULL), 0);
    p = (struct node_service){.options = &options, .key = chain.keys[NODE_0]};
    assert_int_equal(compute_open(&p, NULL), 0);
    compute_begin(&p, &run);
    assert_true(computed == 1 && has(1, "answer") && !has(1, "module"));
    memcpy(w->node, p.key.public_key, 32);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) { /* each fetch ends after one part */
        compute_begin(&p, &run);
        assert_int_equal(computed, 1);
        compute_path(dir, names[i], path);
        spew(path, (const uint8_t *)"x", 1);
        compute_cease(&p, w->workload);
    }
    compute_begin(&p, &run);
    assert_true(computed == 2 && has(1, "module") && has(1, "input"));
    compute_close(&p);
    free(p.computer);
}

static void each_result_is_released_by_its_own_workload(void **unused)
{
    char dir[4096];
    (void)unused;
    folder_put(1); /* a rollback has removed its row */
    for (uint32_t i = 2; i <= 4; i++) (void)work_put(i, BOB, DSDN_WORK_ASSIGNED);
    for (uint32_t i = 1; i <= 4; i++) {
        compute_keep_folder(&keep, key_for(i), dir);
        if (i < 4) assert_int_equal(compute_withhold(dir, NULL), 0);
        compute_keep_give(&keep, key_for(i), false);
    }
    for (uint32_t i = 3; i >= 2; i--) {
        struct dsdn_state *s = chain_state(&chain);
        dsdn_workload_edit(s, dsdn_workload_find(s, key_for(i)))->state = DSDN_WORK_DONE;
        compute_keep_release(&keep, s);
        assert_true(!has(i, "withheld") && has(i - 1, "withheld"));
    }
}

static void the_oldest_result_makes_room_in_any_order(void **unused)
{
    static const uint32_t numbers[] = {3, 1, 5, 2, 4};
    (void)unused;
    for (size_t i = 0; i < 5; i++) {
        (void)work_put(numbers[i], BOB, DSDN_WORK_DONE);
        compute_keep_give(&keep, key_for(numbers[i]), false);
    }
    for (uint32_t removed = 0; removed <= 5; removed++) {
        keep.most = (5 - removed) * (uint64_t)BYTES;
        tidy_after(0);
        for (uint32_t i = 1; i <= 5; i++) assert_int_equal(has(i, "answer"), i > removed);
    }
}

static void the_stores_before_and_after_a_run_are_counted_and_removed(void **unused)
{
    static const char *const names[] = {"store", "after", "module.part", "input.part", "store.part"};
    char dir[4096], path[4096];
    (void)unused;
    (void)work_put(1, BOB, DSDN_WORK_DONE);
    compute_keep_folder(&keep, key_for(1), dir);
    for (size_t i = 0; i < 5; i++) {
        compute_path(dir, names[i], path);
        spew(path, key_for(1), i + 1);
    }
    for (int digits = 63; digits <= 64; digits++) { /* neither is a workload's folder */
        char name[80];
        snprintf(name, sizeof name, "%0*dx", digits, 0);
        assert_int_equal(mkdir(sub(&folder, name).text, 0700), 0);
    }
    assert_int_equal(compute_keep_open(&keep, NULL), 0);
    assert_true(keep.cnt == 1 && keep.parts == 2 * BYTES + 1 && keep.results == BYTES + 2);
    assert_true(!compute_keep_take(&keep, key_for(2)) && keep.cnt == 1);
    assert_true(!compute_keep_take(&keep, key_for(1)) && !keep.results);
    compute_keep_give(&keep, key_for(1), false);
    tidy_after(0);
    tidy_after(IDLE_MS);
    for (size_t i = 0; i < 5; i++) assert_int_equal(has(1, names[i]), i == 1);
    keep.most = 0;
    tidy_after(0);
    assert_false(has(1, "after") || keep.results);
}

static void a_rollback_restarts_the_wait_before_removal(void **unused)
{
    struct dsdn_row_workload *w = work_put(1, BOB, DSDN_WORK_FAILED);
    (void)unused;
    compute_keep_give(&keep, key_for(1), false);
    tidy_after(0);
    w->state = DSDN_WORK_ASSIGNED;
    tidy_after(IDLE_MS);
    w->state = DSDN_WORK_FAILED;
    tidy_after(IDLE_MS);
    assert_true(has(1, "module"));
    tidy_after(IDLE_MS);
    assert_false(has(1, ".") || keep.cnt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(parts_stay_while_there_can_be_a_game, begin, end),
        cmocka_unit_test_setup_teardown(a_result_is_withheld_until_its_workload_ends, begin, end),
        cmocka_unit_test_setup_teardown(a_failed_image_is_served_only_after_a_disagreement, begin, end),
        cmocka_unit_test_setup_teardown(what_a_run_uses_is_left_alone, begin, end),
        cmocka_unit_test_setup_teardown(who_has_most_makes_room, begin, end),
        cmocka_unit_test_setup_teardown(who_ran_it_for_another_fetches_its_parts_again, begin, end),
        cmocka_unit_test_setup_teardown(each_result_is_released_by_its_own_workload, begin, end),
        cmocka_unit_test_setup_teardown(the_oldest_result_makes_room_in_any_order, begin, end),
        cmocka_unit_test_setup_teardown(the_stores_before_and_after_a_run_are_counted_and_removed, begin,
                                        end),
        cmocka_unit_test_setup_teardown(a_rollback_restarts_the_wait_before_removal, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

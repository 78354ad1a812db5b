/* link: --wrap=clock_ticks --wrap=follower_state --wrap=dsdn_task_vote_refusal --wrap=dsdn_outbox_put --wrap=dsdn_object_fetch_open
 * --wrap=dsdn_object_fetch_step --wrap=dsdn_object_fetch_close --wrap=uv_spawn --wrap=uv_close --wrap=uv_is_closing --wrap=uv_process_kill
 * --wrap=setpriority --wrap=prctl --wrap=dsdn_program_able --wrap=dsdn_program_load --wrap=dsdn_program_run */
/* From a dispute in the log to a vote (docs/reference/validators.md, "Votes in disputes").  The child process runs inside this one, and
 * the test plays the nodes and the sandbox.  Workload n has the key {n}. */
#include "tests/support/chain_util.h"

#include "roles/market/queries.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/network/validator/private.h"
#include "products/compute/runtimes/program.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <sys/prctl.h>
#include <sys/resource.h>

enum { VOTE_MS = 900000, MEMORY_MB = 64, IMAGE = 'i', INPUT = 'n', CLAIMED = 1, OTHER = 2, THIRD = 3, OUTPUT_BYTES = 9 };

static struct chain chain;
static struct validator validator;
static struct validator_options options;
static struct path dir;
static uint64_t now_ms;
static char lines[4096], votes[64];

static struct {
    bool voted[8];      /* the log has the vote */
    bool fetch_fails, spawn_fails, no_sandbox, killed;
    uint8_t outputs[2]; /* of the first and the second run */
    uint32_t code;      /* exit status of the program */
    uint64_t run_ms;
} world;

static struct {
    unsigned fetches, spawns, kills, runs;
    struct dsdn_program program; /* of the latest run */
    uv_exit_cb exited;           /* NULL: no child is running */
    uv_close_cb closed;
} seen;

/* ---- what surrounds the validator ---- */

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(dsdn_outcome, dsdn_task_vote_refusal, (const struct dsdn_state *s, const uint8_t voter[32], const uint8_t workload[32]))
{
    (void)s;
    assert_ptr_equal(voter, validator.key.public_key);
    return world.voted[*workload] ? DSDN_RESULT(CONFLICT) : OK;
}

INSTEAD(bool, dsdn_outbox_put, (struct dsdn_outbox * o, const struct dsdn_duty *duty, const void *fields))
{
    const struct dsdn_ev_dispute_vote_cast *vote = fields;
    (void)o;
    assert_true(duty->event == dsdn_EVENT_dispute_vote_cast && duty->subject == *vote->workload && duty->force_after_ms == DSDN_DUTY_FORCE_MS);
    (void)snprintf(votes + strlen(votes), sizeof votes - strlen(votes), "%u %s;", *vote->workload, vote->wrong ? "wrong" : "right");
    return true;
}

/* An object is the first byte of its key. */
INSTEAD(int, dsdn_object_fetch_open, (struct dsdn_object_fetch * f, const struct dsdn_object_fetch_options *o, ERROR))
{
    (void)f;
    seen.fetches++;
    assert_int_equal(o->most, *o->object == IMAGE ? DSDN_PROGRAM_IMAGE_MAX : DSDN_PROGRAM_INPUT_MAX);
    if (world.fetch_fails) return dsdn_fail(why, DSDN_E_INCOMPLETE, "no holder responds");
    spew(o->path, o->object, 1);
    return DSDN_OK;
}

INSTEAD(int, dsdn_object_fetch_step, (struct dsdn_object_fetch * f, const struct dsdn_state *s, uint64_t ms, bool *done, ERROR))
{
    (void)f, (void)s, (void)ms, (void)why;
    *done = true;
    return DSDN_OK;
}

INSTEAD(void, dsdn_object_fetch_close, (struct dsdn_object_fetch * f))
{
    (void)f;
}

INSTEAD(int, uv_spawn, (uv_loop_t * loop, uv_process_t *process, const uv_process_options_t *o))
{
    (void)loop, (void)process;
    assert_true(!seen.exited && !seen.closed && !o->env[0]);
    assert_string_equal(o->args[1], "rerun");
    assert_string_equal(o->args[2], validator.disputes.dir);
    seen.spawns++;
    seen.exited = world.spawn_fails ? NULL : o->exit_cb;
    return world.spawn_fails ? UV_ENOMEM : 0;
}

INSTEAD(void, uv_close, (uv_handle_t * handle, uv_close_cb closed))
{
    (void)handle;
    seen.closed = closed;
}

INSTEAD(int, uv_is_closing, (const uv_handle_t *handle))
{
    (void)handle;
    return seen.closed != NULL;
}

INSTEAD(int, uv_process_kill, (uv_process_t * process, int signal))
{
    (void)process;
    assert_int_equal(signal, SIGKILL);
    seen.kills++;
    return 0;
}

INSTEAD(int, setpriority, (__priority_which_t which, id_t who, int priority))
{
    (void)which, (void)who;
    assert_true(priority > 0);
    return 0;
}

INSTEAD(int, prctl, (int option, ...))
{
    assert_int_equal(option, PR_SET_PDEATHSIG);
    return 0;
}

INSTEAD(int, dsdn_program_able, (const char *cgroup, ERROR))
{
    (void)cgroup;
    return world.no_sandbox ? dsdn_fail(why, DSDN_E_IO, "there is no sandbox") : DSDN_OK;
}

/* The hash of a file is its first byte. */
INSTEAD(int, dsdn_program_load, (struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids, ERROR))
{
    (void)why;
    *ids = (struct dsdn_workload_ids){.state_root = {*image.bytes}, .input_hash = {input.len ? *input.bytes : 0}};
    return DSDN_OK;
}

INSTEAD(int, dsdn_program_run,
        (struct dsdn_program * p, struct dsdn_vm_commitment *commitment, struct dsdn_answer *answer, struct dsdn_program_use *use, ERROR))
{
    (void)use;
    seen.program = *p;
    now_ms += world.run_ms;
    *commitment = (struct dsdn_vm_commitment){.output_hash = {world.outputs[seen.runs++ % 2]}, .output_bytes = OUTPUT_BYTES};
    *answer = (struct dsdn_answer){.status = world.killed ? DSDN_WASM_RETURNED + 1 : DSDN_WASM_RETURNED,
                                   .code = world.code};
    return call_fails("run", why);
}

/* ---- the rig ---- */

static void note_line(void *self, const char *line, size_t len)
{
    (void)self;
    (void)snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "%.*s", (int)len, line);
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    dir = scratch_make();
    memset(&validator, 0, sizeof validator);
    validator.host = &validator.own;
    memset(&world, 0, sizeof world);
    memset(&seen, 0, sizeof seen);
    *lines = 0;
    now_ms = 1000;
    options = (struct validator_options){.rerun_mb = MEMORY_MB};
    validator.options = &options;
    validator.own.has_state = true;
    validator.own.lines = (struct dsdn_lines){.most = DSDN_ERROR_LINE, .also = note_line};
    (void)snprintf(validator.disputes.dir, sizeof validator.disputes.dir, "%.4000s/rerun", dir.text);
    return 0;
}

static int end(void **state)
{
    (void)state;
    scratch_remove(&dir);
    chain_close(&chain);
    return 0;
}

/* A Linux program with an input, whose result is challenged. */
static struct dsdn_row_workload *dispute(uint8_t number, uint64_t left_ms)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t key[32] = {number};
    const uint32_t tables[] = {dsdn_TABLE_workload, dsdn_TABLE_execution, dsdn_TABLE_task_dispute};
    for (size_t i = 0; i < 3; i++) assert_int_equal(dsdn_table_reserve(&s->tables[tables[i]], 1, NULL), 0);
    dsdn_task_dispute_edit(s, dsdn_task_dispute_insert(s, key))->closes_ms = T0 + left_ms;
    struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_insert(s, key));
    x->output_hash[0] = CLAIMED;
    x->output_bytes = OUTPUT_BYTES;
    struct dsdn_row_workload *w = dsdn_workload_edit(s, dsdn_workload_insert(s, key));
    w->kind = DSDN_WORK_VM;
    w->cpu = 3;
    w->memory_mb = MEMORY_MB;
    w->module[0] = w->state_root_before[0] = IMAGE;
    w->input[0] = w->input_hash[0] = INPUT;
    return w;
}

/* One turn of the duties and some of the loop.  Returns the votes that were offered. */
static const char *turn(void)
{
    *votes = 0;
    disputes_vote(&validator, chain_state(&chain));
    for (int i = 0; i < 4; i++) disputes_step(&validator);
    if (seen.closed) seen.closed((uv_handle_t *)&validator.disputes.process);
    seen.closed = NULL;
    return votes;
}

static void child_exits(void)
{
    uv_exit_cb exited = seen.exited;
    assert_non_null(exited);
    seen.exited = NULL;
    exited(&validator.disputes.process, 0, 0);
    seen.closed((uv_handle_t *)&validator.disputes.process);
    seen.closed = NULL;
}

/* Returns the votes of the turn after the child has run. */
static const char *child_finds(uint8_t first, uint8_t second)
{
    world.outputs[0] = first;
    world.outputs[1] = second;
    seen.runs = 0;
    assert_int_equal(validator_rerun(validator.disputes.dir, NULL), 0);
    child_exits();
    return turn();
}

static void expect_abstention(const char *reason)
{
    if (!strstr(lines, reason)) fail_msg("no \"%s\" in: %s", reason, lines);
    *lines = 0;
    now_ms += VOTE_MS;
    assert_string_equal(turn(), "");
    assert_true(!seen.exited && !*lines && !validator.disputes.right && !validator.disputes.wrong);
}

/* ---- tests ---- */

static void a_vote_is_offered_until_the_log_has_it(void **state)
{
    (void)state;
    dispute(1, VOTE_MS);
    assert_string_equal(turn(), "");
    assert_string_equal(child_finds(CLAIMED, OTHER), "1 right;");
    assert_true(seen.runs == 1 && seen.fetches == 2 && scratch_count(validator.disputes.dir) == 0);
    assert_true(seen.program.processes == 3 && seen.program.processors == 1 && seen.program.memory_mb == MEMORY_MB);
    assert_string_equal(turn(), "1 right;");
    world.voted[1] = true;
    assert_string_equal(turn(), "");
    assert_true(seen.spawns == 1 && validator.disputes.right == 1 && !validator.disputes.wrong && !validator.disputes.abstained);
}

static void only_two_equal_runs_convict(void **state)
{
    (void)state;
    dispute(1, VOTE_MS);
    turn();
    assert_string_equal(child_finds(OTHER, THIRD), "");
    expect_abstention("gave different outputs");
    dispute(2, VOTE_MS);
    turn();
    world.code = 1;
    assert_string_equal(child_finds(OTHER, OTHER), "");
    expect_abstention("fails on this machine");
    dispute(3, VOTE_MS);
    turn();
    world.code = 0;
    assert_string_equal(child_finds(OTHER, OTHER), "3 wrong;");
    assert_true(seen.runs == 2 && validator.disputes.wrong == 1 && validator.disputes.abstained == 2);
}

static void a_reported_timeout_is_wrong_only_far_from_the_limit(void **state)
{
    const struct dsdn_rerun_output timed_out = dsdn_rerun_timed_out();
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    for (uint8_t number = 1; number <= 2; number++) {
        dispute(number, VOTE_MS)->steps_max = 4000000000;
        struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_find(s, (uint8_t[32]){number}));
        memcpy(x->output_hash, timed_out.hash, 32);
        x->output_bytes = timed_out.bytes;
        turn();
        world.run_ms = 1002u - number;
        assert_string_equal(child_finds(OTHER, OTHER), number == 1 ? "" : "2 wrong;");
    }
}

static void a_run_gets_a_third_of_the_time_that_is_left(void **state)
{
    static const uint64_t limits_ns[][2] = {{0, 3001000000}, {3000000000, 3000000000}, {3002000000, 3001000000}};
    (void)state;
    for (uint8_t i = 0; i < 3; i++) {
        dispute(i + 1, 9000)->steps_max = limits_ns[i][0];
        turn();
        child_finds(CLAIMED, CLAIMED);
        assert_int_equal(seen.program.run_ns, limits_ns[i][1]);
    }
}

static void a_program_may_have_no_input(void **state)
{
    struct dsdn_row_workload *w = dispute(1, VOTE_MS);
    (void)state;
    w->input[0] = w->input_hash[0] = 0;
    turn();
    assert_string_equal(child_finds(CLAIMED, CLAIMED), "1 right;");
    assert_true(seen.fetches == 1 && !seen.program.input.len);
}

static void what_the_log_does_not_name_is_not_run(void **state)
{
    (void)state;
    dispute(1, VOTE_MS)->input_hash[31] = 1;
    turn();
    child_finds(OTHER, OTHER);
    expect_abstention("not the one that the log names");
    dispute(2, VOTE_MS)->state_root_before[31] = 1;
    turn();
    child_finds(OTHER, OTHER);
    expect_abstention("not the one that the log names");
    dispute(3, VOTE_MS);
    turn();
    world.no_sandbox = true;
    child_finds(OTHER, OTHER);
    expect_abstention("there is no sandbox");
    assert_int_equal(seen.runs, 0);
}

static void some_workloads_are_not_even_fetched(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    dispute(1, VOTE_MS)->memory_mb = MEMORY_MB + 1;
    turn();
    expect_abstention("--rerun-memory");
    dispute(2, VOTE_MS)->kind = DSDN_WORK_WASM;
    turn();
    expect_abstention("only Linux programs");
    dispute(3, VOTE_MS);
    dsdn_execution_erase(s, dsdn_execution_find(s, (uint8_t[32]){3}));
    turn();
    expect_abstention("no longer has its result");
    assert_true(!seen.fetches && validator.disputes.abstained == 3);
}

static void the_dearest_workload_runs_first_and_alone(void **state)
{
    (void)state;
    dispute(1, VOTE_MS);
    dispute(2, VOTE_MS)->price = 5;
    dispute(3, VOTE_MS - 1);
    turn();
    turn();
    assert_int_equal(seen.spawns, 1);
    assert_string_equal(child_finds(CLAIMED, CLAIMED), "2 right;");
    assert_string_equal(child_finds(OTHER, OTHER), "2 right;3 wrong;");
    assert_string_equal(child_finds(CLAIMED, CLAIMED), "1 right;2 right;3 wrong;");
}

static void fetching_is_tried_eight_times_in_four_minutes(void **state)
{
    (void)state;
    world.fetch_fails = true;
    dispute(1, VOTE_MS);
    turn();
    for (unsigned tries = 1; tries < 8; tries++) {
        now_ms += (1000u << tries) - 1;
        turn();
        assert_true(seen.fetches == tries && !validator.disputes.abstained);
        now_ms++;
        turn();
    }
    assert_int_equal(seen.fetches, 8);
    expect_abstention("no holder responds");

    dispute(2, 2000); /* the vote ends with the pause */
    turn();
    expect_abstention("no holder responds");
    world.fetch_fails = false;
    world.spawn_fails = true;
    dispute(3, VOTE_MS);
    turn();
    world.spawn_fails = false;
    now_ms += 2000;
    turn();
    assert_string_equal(child_finds(CLAIMED, CLAIMED), "3 right;");
}

static void a_child_without_a_finding_is_started_three_times(void **state)
{
    (void)state;
    dispute(1, VOTE_MS);
    for (int i = 0; i < 3; i++) {
        turn();
        spew(sub(&dir, "rerun/finding").text, (const uint8_t *)"\1\1", 2); /* cut short */
        child_exits();
        now_ms += 10000;
    }
    expect_abstention("its process ended");
}

static void the_end_of_the_vote_ends_the_run(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    dispute(1, VOTE_MS);
    turn();
    dsdn_task_dispute_erase(s, dsdn_task_dispute_find(s, (uint8_t[32]){1}));
    dispute(2, VOTE_MS);
    turn();
    assert_true(seen.kills == 1 && seen.spawns == 1 && strstr(lines, "has not finished") && scratch_count(validator.disputes.dir) == 0);
    child_exits();
    turn();
    assert_string_equal(child_finds(OTHER, OTHER), "2 wrong;");

    dsdn_task_dispute_edit(s, dsdn_task_dispute_find(s, (uint8_t[32]){2}))->closes_ms++; /* another dispute about the same key */
    assert_string_equal(turn(), "");
    assert_string_equal(child_finds(CLAIMED, CLAIMED), "2 right;");
}

static void closing_kills_a_rerun(void **state)
{
    (void)state;
    dispute(1, 86400000);
    disputes_vote(&validator, chain_state(&chain));
    validator.own.has_state = false; /* after a switch to a checkpoint */
    disputes_step(&validator);
    assert_int_equal(seen.fetches, 0);
    validator.own.has_state = true;
    turn();
    disputes_close(&validator);
    assert_true(seen.spawns == 1 && seen.kills == 1);
}

static void nothing_is_run_without_the_rows_or_a_directory(void **state)
{
    (void)state;
    dispute(1, 86400000);
    dispute(2, 86400000);
    dsdn_task_dispute_erase(chain_state(&chain), 0);
    dsdn_workload_erase(chain_state(&chain), 1);
    assert_false(*turn());
    assert_non_null(strstr(lines, "no longer has its result"));
    dispute(3, 86400000);
    strcpy(validator.disputes.dir, "/dev/null/rerun");
    for (int i = 0; i < 8; i++, now_ms += 3600000) assert_false(*turn() || seen.fetches);
    assert_non_null(strstr(lines, "making /dev/null/rerun"));
}

static void a_run_that_does_not_end_normally_convicts_nobody(void **unused)
{
    (void)unused;
    dispute(1, VOTE_MS);
    turn();
    fail_call(2, DSDN_E_IO);
    assert_string_equal(child_finds(OTHER, OTHER), "");
    expect_abstention("run was made to fail");
    dispute(2, VOTE_MS);
    turn();
    world.killed = true;
    assert_string_equal(child_finds(OTHER, OTHER), "");
    expect_abstention("fails on this machine");
}

static void a_download_that_has_begun_is_continued(void **unused)
{
    (void)unused;
    dispute(1, VOTE_MS);
    validator.disputes.fetch.download = (void *)&world;
    turn();
    assert_true(!seen.fetches && seen.spawns == 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_vote_is_offered_until_the_log_has_it),
        TEST(only_two_equal_runs_convict),
        TEST(a_reported_timeout_is_wrong_only_far_from_the_limit),
        TEST(a_run_gets_a_third_of_the_time_that_is_left),
        TEST(a_program_may_have_no_input),
        TEST(what_the_log_does_not_name_is_not_run),
        TEST(some_workloads_are_not_even_fetched),
        TEST(the_dearest_workload_runs_first_and_alone),
        TEST(fetching_is_tried_eight_times_in_four_minutes),
        TEST(a_child_without_a_finding_is_started_three_times),
        TEST(the_end_of_the_vote_ends_the_run),
        TEST(closing_kills_a_rerun),
        TEST(nothing_is_run_without_the_rows_or_a_directory),
        TEST(a_run_that_does_not_end_normally_convicts_nobody),
        TEST(a_download_that_has_begun_is_continued),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

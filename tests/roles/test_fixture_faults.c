/* Mistakes in reducers and in stories are reported where they are made. */
#include "tests/support/story_util.h"

#include "roles/reducers.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define TWO_NODES                                                                                            \
    BEGIN NODE "batch\nbundle author=olga nonce=1\n" REGISTER("node1") REGISTER("node2") /* lines 11 and 12  \
                                                                                          */
#define BAN(gives)                                                                                           \
    "authority\nevent NodeStatusSet " gives                                                                  \
    " {\"node_id\": \"$node1\", \"status\": \"Banned\", \"until\": \"@1h\"}\n"

static struct dsdn_catalogue catalogue;
static struct dsdn_reducer reducers[DSDN_EVENTS_MAX];
static struct path folder;

static int set_up(void **state)
{
    (void)state;
    catalogue = dsdn_catalogue;
    memcpy(reducers, catalogue.reducers, catalogue.events->event_cnt * sizeof *reducers);
    catalogue.reducers = reducers;
    folder = scratch_make();
    mark_as_recorded(&folder);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    scratch_remove(&folder);
    return 0;
}

static void write_file(const char *name, const char *text)
{
    spew(sub(&folder, name).text, (const uint8_t *)text, strlen(text));
}

static struct dsdn_error assert_recording(const char *story, int code, const char *message)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    write_file("story.txt", story);
    int rc = dsdn_fixture_record(&catalogue, folder.text, true, &error);
    if (rc != code || !strstr(error.message, message))
        fail_msg("expected \"%s\", got %s: %s", message, dsdn_error_name(rc), error.message);
    return error;
}

/* ---- reducers ---- */

static bool reserve_no_node(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve)
{
    bool canonical = dsdn_catalogue.reducers[dsdn_EVENT_node_registered].prepare(op, key, reserve);
    reserve[dsdn_TABLE_node] = 0;
    return canonical;
}

static void an_undeclared_insert_names_event_and_table(void **state)
{
    (void)state;
    assert_recording(TWO_NODES, DSDN_OK, "");
    reducers[dsdn_EVENT_node_registered].prepare = reserve_no_node;
    assert_recording(TWO_NODES, DSDN_E_TRANSCRIPT,
                     "line 11: event NodeRegistered inserts 1 row into table node, but reserves 0");
}

static void without_checks_a_full_table_stops_the_program(void **state)
{
    (void)state;
    int status, messages[2];
    char said[256] = "";
    reducers[dsdn_EVENT_node_registered].prepare = reserve_no_node;
    write_file("story.txt", TWO_NODES "checks no: as in a service\n");
    assert_int_equal(pipe(messages), 0);
    pid_t child = fork();
    if (!child) {
        (void)prctl(PR_SET_DUMPABLE, 0);
        (void)dup2(messages[1], STDERR_FILENO);
        _exit(dsdn_fixture_record(&catalogue, folder.text, true, NULL));
    }
    close(messages[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_true(read(messages[0], said, sizeof said - 1) > 0);
    assert_non_null(strstr(said, "table node;"));
    close(messages[0]);
}

static uint32_t added_gb;

static dsdn_outcome write_and_reject(struct dsdn_context *c, const uint8_t *payload, uint32_t len,
                                     uint8_t version)
{
    (void)payload, (void)len, (void)version;
    dsdn_node_edit(c->state, 0)->capacity_gb += added_gb;
    return DSDN_OUTCOME_CONFLICT;
}

static void a_rejected_event_must_not_change_a_row(void **state)
{
    (void)state;
    reducers[dsdn_EVENT_node_status_set].apply = write_and_reject;
    assert_recording(TWO_NODES BAN("gives=CONFLICT"), DSDN_OK, "");
    added_gb = 1; /* of a row that the same batch has written before */
    assert_recording(
        TWO_NODES BAN("gives=CONFLICT"), DSDN_E_TRANSCRIPT,
        "line 14: event NodeStatusSet is rejected with CONFLICT, but changes a row of table node");
    assert_recording(TWO_NODES BAN("gives=CONFLICT") "checks no: released like this\n", DSDN_OK, "");
}

static void set_two_deadlines(struct dsdn_context *c, const uint8_t subject[72])
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, UINT64_MAX, 1, subject,
                      32); /* takes the row of the one that fired */
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, UINT64_MAX, 2, subject, 32);
}

static void deadlines_are_checked_also_within_a_run(void **state)
{
    (void)state;
    static struct dsdn_deadline_kind kinds[] = {
        {.kind = DSDN_DEADLINE_ban_end, .name = "ban_end", .fire = set_two_deadlines}, {0}};
    catalogue.deadlines = kinds;
    assert_recording(TWO_NODES BAN("") "run 3h every=1h\n", DSDN_E_TRANSCRIPT,
                     "line 15: deadline ban_end inserts 1 row into table deadline");
    kinds[0].insert[0] = (struct dsdn_insert){dsdn_sys_TABLE_deadline, 1};
    assert_recording(TWO_NODES BAN("") "run 3h every=1h\n", DSDN_OK, "");
}

/* ---- stories ---- */

static void a_wrong_outcome_comes_before_a_failed_lookup(void **state)
{
    (void)state;
    struct dsdn_text smaller;
    assert_recording(TWO_NODES "object photo olga %tls\n", DSDN_E_MALFORMED, "no such row exists");
    assert_recording(TWO_NODES "expect node $node1 absent\nplan %tls a\n", DSDN_E_TRANSCRIPT,
                     "line 13: node $node1");
    assert_recording(BEGIN "batch\n" BAN("") "object photo olga %tls\n", DSDN_E_TRANSCRIPT,
                     "line 8: NodeStatusSet gives PRECONDITION/NODE_UNKNOWN");
    dsdn_text_init(&smaller, DSDN_FIXTURE_MAX, 0);
    assert_int_equal(dsdn_fixture_minimize(&catalogue, folder.text, &smaller, NULL), DSDN_OK);
    assert_true(strstr(smaller.bytes, "NodeStatusSet") && !strstr(smaller.bytes, "photo"));
    dsdn_text_free(&smaller);
}

static void included_files_have_their_own_lines(void **state)
{
    (void)state;
    char name[DSDN_FIXTURE_NAME_MAX];
    write_file("nodes.txt", "catalogue dsdn\n" TWO_NODES);
    write_file("ban.txt", BAN("gives=CONFLICT"));
    assert_recording("include nodes.txt\nexpect node $node2 absent\n", DSDN_E_TRANSCRIPT,
                     "line 2: node $node2");
    dsdn_fixture_catalogue(folder.text, name);
    assert_string_equal(name, "dsdn");
    struct dsdn_error error = assert_recording("include nodes.txt\n\ninclude ban.txt", DSDN_E_TRANSCRIPT,
                                               "line 2: NodeStatusSet gives OK");
    assert_non_null(strstr(error.file, "/ban.txt"));
    assert_recording("include story.txt\n", DSDN_E_MALFORMED, "does a file include itself?");
    assert_recording("include none.txt\n", DSDN_E_NOT_FOUND, "line 1: cannot include");
}

static void keys_can_be_derived_or_zero(void **state)
{
    (void)state;
    assert_recording(BEGIN "protocol 5.0.0\nlevel 2\naccount olga 1000\nbatch\nbundle author=olga nonce=1\n"
                           "event ManifestDeclared {\"name\": \"shop\", \"hashes\": [\"%tls\"], "
                           "\"endpoint\": \"shop.example\"}\n"
                           "hash shop dsdn/manifest-key/5 $olga text:shop\nexpect manifest %shop\n",
                     DSDN_OK, "");
    assert_recording(
        BEGIN "batch\nauthority\nevent NodeStatusSet gives=NODE_UNKNOWN {\"node_id\": 0, \"status\": 1}\n"
              "event NodeStatusSet gives=NODE_UNKNOWN {\"node_id\": \"0\", \"status\": 1}\n",
        DSDN_OK, "");
}

static void amounts_are_reported_with_their_unit(void **state)
{
    (void)state;
#define BALANCE(value)                                                                                       \
    BEGIN "level 1\naccount olga 50.5\nbatch\nexpect account $olga {\"balance\": " value "}\n"
    assert_recording(BALANCE("50"), DSDN_E_TRANSCRIPT,
                     "balance is 5050000000 base units (50.5t), expected 50 base units (0.0000005t); a bare "
                     "amount counts base units");
    struct dsdn_error error =
        assert_recording(BALANCE("\"10t\""), DSDN_E_TRANSCRIPT, "expected 1000000000 base units (10t)");
    assert_null(strstr(error.message, "bare"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(an_undeclared_insert_names_event_and_table),
                                       TEST(without_checks_a_full_table_stops_the_program),
                                       TEST(a_rejected_event_must_not_change_a_row),
                                       TEST(deadlines_are_checked_also_within_a_run),
                                       TEST(a_wrong_outcome_comes_before_a_failed_lookup),
                                       TEST(included_files_have_their_own_lines),
                                       TEST(keys_can_be_derived_or_zero),
                                       TEST(amounts_are_reported_with_their_unit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

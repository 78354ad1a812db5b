/* link: --wrap=clock_time --wrap=peers_connect --wrap=peers_newest --wrap=peers_read_from --wrap=peers_get
   --wrap=peers_list_checkpoints --wrap=dsdn_replay --wrap=dsdn_store_append_certified */
/* A source that can be read again is not copied, and what is read again must be what was verified. */
#include "tests/audit/history_rig.h"

#include "statemachine/replay.h"

#include <glob.h>

enum { NO_FAILOVER = TOP + 3, FAILOVER = 27, FLAWED = 10 };

#define VERIFYING(source, ...) ON(source, .verify = true, .json = true, .genesis = "genesis", __VA_ARGS__)

/* ---- what is stored ---- */

static unsigned stored_bodies;

INSTEAD(int, dsdn_store_append_certified,
        (struct dsdn_store * store, struct dsdn_view certificate, const uint8_t *batch, size_t len,
         uint64_t sequence, const uint8_t hash[32], uint32_t events, uint32_t flags, ERROR))
{
    stored_bodies += len > DSDN_BATCH_FIXED_LEN;
    return __real_dsdn_store_append_certified(store, certificate, batch, len, sequence, hash, events, flags,
                                              why);
}

static void local_days_give_the_report_of_a_web_server(void **state)
{
    static const struct history histories[] = {
        {.failover = NO_FAILOVER},
        {.failover = FAILOVER},
        {.failover = NO_FAILOVER, .flaw = DOUBLE_SIGNATURE, .flawed = FLAWED},
        {.failover = NO_FAILOVER, .flaw = VALIDATOR_ROOT, .flawed = FLAWED},
        {.failover = NO_FAILOVER, .flaw = SEQUENCER_ROOT, .flawed = FLAWED},
    };
    (void)state;
    off_interval = true;
    for (size_t i = 0; i < COUNT(histories); i++) {
        open_history(histories[i]);
        const int code = run(audit_replay, VERIFYING(offer(DAYS_URL, TOP)));
        json_t *expected = steady_report();
        stored_bodies = 0;
        fails(audit_replay, VERIFYING("honest", .jobs = 1 + i % 2), code, "");
        json_object_set(expected, "source", member("source"));
        reports_the_same(expected);
        json_decref(expected);
        if (histories[i].failover == NO_FAILOVER && histories[i].flaw != DOUBLE_SIGNATURE)
            assert_int_equal(stored_bodies, 0);
    }
}

static void a_state_keeps_its_own_log(void **state)
{
    (void)state;
    open_history((struct history){.failover = NO_FAILOVER});
    succeeds(audit_replay, VERIFYING(offer(DAYS, TOP), .state = "state"));
    remove_all("honest");
    succeeds(audit_replay, VERIFYING("state", .require = "authorised"));
    has_string("root", hex(net.roots[net.sequences[net.head]]));
}

/* ---- a source that changes ---- */

static struct {
    void (*make)(void);  /* is called before a replay */
    unsigned replay;     /* the number of that one, from 1 */
    const char *archive; /* that it reads in place of its source; may be NULL */
} change;

INSTEAD(int, dsdn_replay,
        (struct dsdn_engine * e, struct dsdn_source *source, const struct dsdn_replay_options *options,
         struct dsdn_replay_result *result, ERROR))
{
    struct dsdn_source *other = NULL;
    const bool is_due = change.replay && !--change.replay;
    if (is_due && change.make) change.make();
    if (is_due && change.archive)
        assert_int_equal(dsdn_archive_open(&dsdn_io_system, change.archive, 0, &other, NULL), DSDN_OK);
    const int rc = __real_dsdn_replay(e, other ? other : source, options, result, why);
    dsdn_source_close(other);
    return rc;
}

static void notices(struct audit_options o, unsigned replay)
{
    change.replay = replay;
    fails(audit_replay, o, DSDN_E_CHAIN, "the batch changed while the source was being read");
    assert_int_equal(change.replay, 0);
    omits("\"canonical\"");
}

/* Leaves two sources: "other", and the returned one.  Their logs are valid, have the same sizes, and part at
 * batch FLAWED.  The second has a root that only a second pass compares. */
static const char *two_logs(enum kind kind, unsigned failover)
{
    const struct history history = {.failover = failover, .flaw = VALIDATOR_ROOT, .flawed = FLAWED};
    memset(&change, 0, sizeof change);
    remove_all("other");
    off_interval = false;
    open_history(history);
    assert_int_equal(rename(offer(kind, TOP), "other"), 0);
    off_interval = true;
    open_history(history);
    return offer(kind, TOP);
}

static void replace_days(void)
{
    remove_all("honest");
    assert_int_equal(rename("other", "honest"), 0);
}

static void days_change(void **state)
{
    static const unsigned failovers[] = {NO_FAILOVER, FAILOVER}; /* for a second pass, and for a rollback */
    (void)state;
    for (size_t i = 0; i < COUNT(failovers); i++) {
        const char *days = two_logs(DAYS, failovers[i]);
        change.make = replace_days;
        notices(VERIFYING(days), 1);
    }
}

static void overwrite_segment(void)
{
    glob_t found;
    size_t len;
    assert_int_equal(glob("other/log/segments/*.seg", 0, NULL, &found), 0);
    uint8_t *bytes = slurp(found.gl_pathv[0], &len);
    const int fd = open(formatted("data/%s", found.gl_pathv[0] + strlen("other/")), O_WRONLY);
    assert_true(fd >= 0 && write(fd, bytes, len) == (ssize_t)len && close(fd) == 0);
    free(bytes);
    globfree(&found);
}

static void a_data_directory_changes(void **state)
{
    (void)state;
    const char *data = two_logs(DATA, NO_FAILOVER);
    change.make = overwrite_segment;
    notices(VERIFYING(data, .from = "seq:1"), 1);
}

/* A forger can give the frames of both files the same lengths.  Here the replay gets the other file. */
static void a_recording_changes(void **state)
{
    (void)state;
    const char *recording = two_logs(RECORDING, NO_FAILOVER);
    change.archive = "other";
    notices(VERIFYING(recording, .from = "seq:1"), 1);
    notices(VERIFYING(recording, .to = "seq:20"), 1);
    notices(VERIFYING(recording, .from = "seq:1"), 2);
}

static void an_archive_changes_before_a_second_pass(void **state)
{
    (void)state;
    const char *archive = two_logs(ARCHIVE, NO_FAILOVER);
    fails(audit_replay, VERIFYING(archive, .require = "authorised"), DSDN_E_MISCONDUCT, "");
    change.archive = "other";
    notices(VERIFYING(archive, .require = "authorised"), 2);
}

static int open_all(void **state)
{
    return rig_open(state) || odd_mirror_start(state);
}

static int close_all(void **state)
{
    close_history();
    return odd_mirror_stop(state) || rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(local_days_give_the_report_of_a_web_server),
        cmocka_unit_test(a_state_keeps_its_own_log),
        cmocka_unit_test(days_change),
        cmocka_unit_test(a_data_directory_changes),
        cmocka_unit_test(a_recording_changes),
        cmocka_unit_test(an_archive_changes_before_a_second_pass),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}

/* link: --wrap=clock_time --wrap=clock_sleep --wrap=peers_connect --wrap=peers_newest --wrap=peers_read_from
   --wrap=peers_get --wrap=peers_list_checkpoints */
/* A period selects what an audit prints, not what it checks, and nothing later changes its verdict. */
#include "tests/audit/history_rig.h"

#include "products/audit/heights/closing.h"

#include <glob.h>

#define VERIFYING(source, ...)                                                                               \
    ON(source, .genesis = "genesis", .verify = true, .json = true, .quiet = true, __VA_ARGS__)

static bool chain_grows;

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    if (chain_grows)
        net.head++;
    else
        __real_clock_sleep(ms);
}

/* The time of a batch, which no other one shares. */
static const char *time_of(uint64_t sequence)
{
    static char place[40];
    uint64_t height = TOP;
    while (net.sequences[height] != sequence) height--;
    (void)snprintf(place, sizeof place, "time:%llu",
                   (unsigned long long)proof_chain_at(net.chain, height - 1)->time_ms);
    return place;
}

static json_t *outcome_of(struct audit_options o)
{
    const int status = dsdn_error_exit(run(audit_replay, o));
    return json_pack("[iOOOOO]", status, member("root"), member("assurance"), member("misconduct"),
                     member("as_of"), member("last_header"));
}

static void ends_like(const json_t *expected, struct audit_options o)
{
    json_t *found = outcome_of(o);
    if (!json_equal(found, expected))
        fail_msg("%s --to %s: expected %s, got %s", o.arguments.items[0], o.to, json_dumps(expected, 0),
                 last.out);
    json_decref(found);
}

static void a_period_ends_where_its_last_batch_is_final(void **state)
{
    enum { RIVALLED = 14, FAILOVER = 19, LAST_CLEAN = RIVALLED - WINDOW };
    static const enum kind kinds[] = {NODE, PEERS, DAYS, RECORDING, DATA};
    static const unsigned ends[] = {LAST_CLEAN, LAST_CLEAN + 1, FAILOVER - 1};
    json_t *expected[COUNT(ends)];
    char to[COUNT(ends)][16];
    (void)state;
    open_history((struct history){DOUBLE_SIGNATURE, RIVALLED, FAILOVER});
    for (size_t i = 0; i < COUNT(ends); i++) {
        const unsigned final_height = START + 1 + ends[i] + WINDOW;
        (void)snprintf(to[i], sizeof to[i], "seq:%u", ends[i]);
        expected[i] = outcome_of(VERIFYING(offer(PEERS, final_height), .to = to[i]));
        has_string("root", hex(net.roots[ends[i]]));
        has_number("as_of.settled", ends[i] + 1);
        has("ok", ends[i] == LAST_CLEAN ? "true" : "false");
    }
    for (size_t k = 0; k < COUNT(kinds); k++) {
        const char *source = offer(kinds[k], TOP);
        remove_all("state");
        fails(audit_replay, VERIFYING(source, .state = "state"), DSDN_E_EQUIVOCATION, "");
        for (size_t i = 0; i < COUNT(ends); i++) {
            ends_like(expected[i], VERIFYING(source, .to = to[i]));
            ends_like(expected[i], VERIFYING(source, .from = "seq:5", .to = time_of(ends[i])));
            ends_like(expected[i], VERIFYING(source, .to = time_of(ends[i]), .state = "state"));
            if (kinds[k] == RECORDING)
                ends_like(expected[i], VERIFYING(source, .to = to[i], .state = "state"));
        }
    }
    for (size_t i = 0; i < COUNT(ends); i++) json_decref(expected[i]);
}

static void a_past_period_needs_no_height_unless_its_record_is_lost(void **state)
{
    (void)state;
    open_history((struct history){DOUBLE_SIGNATURE, 30, 19});
    const char *peers = offer(PEERS, TOP);
    json_t *expected = outcome_of(VERIFYING(peers, .to = "seq:9"));
    has("ok", "true");
    fails(audit_replay, VERIFYING(peers, .state = "past"), DSDN_E_EQUIVOCATION, "");
    net.pruned = 40;
    ends_like(expected, VERIFYING(peers, .to = "seq:9", .state = "past"));
    net.pruned = 0;
    flip("past/finality", 9 * 84 + 32);
    ends_like(expected, VERIFYING(peers, .to = "seq:9", .state = "past"));
    json_decref(expected);
}

static void a_displaced_batch_does_not_end_a_period(void **state)
{
    struct closing c = {.to = {PLACE_TIME, 100, NULL}, .end = UINT64_MAX};
    const struct dsdn_follow_event events[] = {
        {.kind = DSDN_FOLLOW_APPLIED, .sequence = 5, .time_ms = 101},
        {.kind = DSDN_FOLLOW_ROLLED_BACK, .sequence = 5},
        {.kind = DSDN_FOLLOW_APPLIED, .sequence = 5, .time_ms = 100},
        {.kind = DSDN_FOLLOW_APPLIED, .sequence = 6, .time_ms = 102},
    };
    const uint64_t ends[] = {5, UINT64_MAX, UINT64_MAX, 6};
    (void)state;
    for (size_t i = 0; i < COUNT(events); i++) {
        closing_event(&c, &events[i]);
        assert_int_equal(c.end, ends[i]);
    }
}

static void later_days_may_be_damaged_or_missing(void **state)
{
    glob_t days;
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    const char *folder = offer(DAYS, TOP);
    json_t *expected = outcome_of(VERIFYING(folder, .to = "seq:9"));
    has("ok", "true");
    succeeds(audit_replay, VERIFYING(folder, .state = "daily"));
    assert_true(glob("honest/*.dsdn", 0, NULL, &days) == 0 && days.gl_pathc >= 4);
    for (size_t step = 0; step < 4; step++) {
        const char *day = days.gl_pathv[days.gl_pathc - 2 + step / 2];
        step % 2 ? remove_all(day) : flip(day, 3000);
        assert_int_not_equal(run(audit_replay, VERIFYING(folder, .jobs = 1)), DSDN_OK);
        ends_like(expected, VERIFYING(folder, .to = "seq:9"));
        ends_like(expected, VERIFYING(folder, .to = time_of(9)));
        ends_like(expected, VERIFYING(folder, .to = time_of(9), .state = "daily"));
        assert_int_not_equal(run(audit_replay, VERIFYING(folder, .to = "seq:33")), DSDN_OK);
    }
    globfree(&days);
    json_decref(expected);
}

static void a_short_copy_cannot_contradict_the_expected_root(void **state)
{
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    const char *copy = offer(ARCHIVE, 15), *ends[] = {"seq:30", time_of(30), "height:40"};
    for (size_t i = 0; i < COUNT(ends); i++)
        fails(audit_replay, VERIFYING(copy, .to = ends[i], .expect_root = hex(net.roots[30])),
              DSDN_E_INCOMPLETE, "ends after batch 12");
    fails(audit_replay, VERIFYING(copy, .to = "seq:12", .expect_root = hex(net.roots[30])), DSDN_E_ROOT,
          "not the expected");
}

static void a_period_without_batches_has_the_earlier_faults(void **state)
{
    const struct {
        struct history history;
        int code;
        const char *words;
    } rows[] = {{{HONEST, 0, 19}, DSDN_E_INCOMPLETE, "contains no batches"},
                {{SEQUENCER_ROOT, 2, 19}, DSDN_E_ROOT, ""},
                {{DOUBLE_SIGNATURE, 2, 19}, DSDN_E_EQUIVOCATION, ""}};
    char between[40];
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        open_history(rows[i].history);
        const char *source = offer(RECORDING, 18), *times[] = {between, "2200-01-01"};
        (void)snprintf(between, sizeof between, "time:%llu",
                       strtoull(time_of(8) + strlen("time:"), NULL, 10) + 1);
        for (size_t t = 0; t < COUNT(times); t++) {
            fails(audit_replay,
                  VERIFYING(source, .from = times[t], .to = times[t], .expect_root = hex(net.roots[8])),
                  rows[i].code, rows[i].words);
            has_number("batches", 0);
            assert_null(strstr(last.out, "nothing was checked"));
        }
    }
}

static void a_repeated_check_uses_the_same_mirrors(void **state)
{
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    succeeds(audit_report,
             VERIFYING(offer(DAYS, TOP), .to = "seq:2", .mirror = {{"honest", odd_url("plain")}, 2}));
    says("--mirror honest --mirror URL");
}

static void import_state(const char *dir, const char *at, bool forged)
{
    struct dsdn_engine *e;
    struct dsdn_checkpoint_info info;
    succeeds(audit_checkpoint, OPTIONS(.arguments = {{"create", dir}, 2}, .require = "authorised", .at = at,
                                       .output = "true", .force = true));
    assert_false(dsdn_checkpoint_restore(&dsdn_catalogue,
                                         &(struct dsdn_checkpoint_options){.skip_verify = true},
                                         &dsdn_io_system, "true", &e, NULL, NULL));
    *(uint8_t *)(uintptr_t)dsdn_head(dsdn_engine_state(e))->transcript ^= forged;
    assert_false(dsdn_checkpoint_write(e, (struct dsdn_view){net.genesis.bytes, net.genesis.len}, 1,
                                       &dsdn_io_system, "imported", &info, NULL));
    dsdn_engine_free(e);
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"import", "imported", dir}, 3}, .expect_root = hex(info.roots.state)));
}

static void a_checkpoint_hides_no_earlier_wrong_root(void **state)
{
    (void)state;
    open_history((struct history){SEQUENCER_ROOT, 2, 19});
    const char *dir = offer(LOG, 15);
    import_state(dir, "seq:4", false);
    fails(audit_replay, VERIFYING(dir, .from = "seq:8"), DSDN_E_ROOT, "");
    has_number("first_seq", 8);
}

static void a_false_checkpoint_is_named_and_not_used(void **state)
{
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    const char *data = offer(DATA, 30), *stored = "data/log/checkpoints/000000000006.checkpoint";
    import_state("data/log", "seq:6", true);
    const struct audit_options audits[] = {VERIFYING(data, .jobs = 1), VERIFYING(data, .jobs = 3),
                                           VERIFYING("data/log", .jobs = 3), VERIFYING(data, .from = "seq:8"),
                                           VERIFYING(data, .from = "seq:8", .root_every = 5)};
    for (size_t i = 0; i < COUNT(audits); i++) {
        fails(audit_replay, audits[i], DSDN_E_ROOT, "this checkpoint is not the state after batch 6");
        has_string("root", hex(net.roots[net.sequences[30]]));
    }
    fails(audit_replay, VERIFYING(data, .from = "checkpoint:after4"), DSDN_E_ROOT,
          "not the state after batch 6");
    assert_int_equal(rename("data/proofs", "proofs"), 0);
    fails(audit_replay, VERIFYING(data, .from = "checkpoint:after4"), DSDN_E_ROOT, "one of the two is false");
    assert_int_equal(rename("proofs", "data/proofs"), 0);
    copy_file("imported", "forged");
    remove_all(stored);
    succeeds(audit_replay, audits[0]);

    /* Questions use no file that the index does not list with that root. */
    for (int listed = 0; listed < 2; listed++) {
        import_state(offer(LOG, 30), listed ? "seq:6" : "seq:4", false);
        remove_all(stored);
        copy_file("forged", stored);
        succeeds(audit_replay,
                 ON("data/log", .from = "seq:8", .expect_root = hex(net.roots[net.sequences[30]])));
    }
}

static void a_pipe_is_checked_like_a_file(void **state)
{
    (void)state;
    open_history((struct history){DOUBLE_SIGNATURE, 2, 19});
    const char *recording = offer(RECORDING, 10);
    json_t *expected = outcome_of(VERIFYING(recording, .jobs = 1));
    has_string("error.code", "EQUIVOCATION");
    ends_like(expected, VERIFYING(piped(recording), .jobs = 1));
    json_decref(expected);
    flip(recording, -10);
    const char *pipe = piped(recording);
    fails(audit_replay, VERIFYING(pipe, .jobs = 1), DSDN_E_CHECKSUM, "");
    assert_string_equal(last.error.file, pipe);
}

static void only_a_live_source_is_waited_for(void **state)
{
    enum { WEEK_S = 7 * 86400 };
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    chain_grows = true;
    fails(audit_replay, VERIFYING(offer(RECORDING, 10), .to = time_of(9), .timeout = WEEK_S), DSDN_E_USAGE,
          "--timeout has no effect");
    fails(audit_replay, VERIFYING(offer(RECORDING, 10), .to = time_of(9)), DSDN_E_INCOMPLETE,
          "may lack batches");
    fails(audit_replay, VERIFYING(offer(PEERS, 10), .to = time_of(9)), DSDN_E_INCOMPLETE, "may lack batches");
    succeeds(audit_replay, VERIFYING(offer(PEERS, 10), .to = time_of(9), .timeout = WEEK_S));
    has_string("root", hex(net.roots[9]));
    chain_grows = false;
}

static void a_follower_that_starts_again_appends_its_events(void **state)
{
    (void)state;
    open_history((struct history){HONEST, 0, 19});
    struct audit_options o = VERIFYING(offer(LOG, 10), .require = "authorised", .follow = true, .to = "seq:5",
                                       .root_every = 6, .events_out = "events");
    succeeds(audit_replay, o);
    const size_t len = strlen(file_text("events"));
    succeeds(audit_replay, o);
    assert_true(len && strlen(file_text("events")) == 2 * len);
    o.force = true;
    succeeds(audit_replay, o);
    assert_int_equal(strlen(file_text("events")), len);
}

static int set_up(void **state)
{
    return rig_open(state) || odd_mirror_start(state);
}

static int tear_down(void **state)
{
    close_history();
    return odd_mirror_stop(state) || rig_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_period_ends_where_its_last_batch_is_final),
        cmocka_unit_test(a_past_period_needs_no_height_unless_its_record_is_lost),
        cmocka_unit_test(a_displaced_batch_does_not_end_a_period),
        cmocka_unit_test(later_days_may_be_damaged_or_missing),
        cmocka_unit_test(a_short_copy_cannot_contradict_the_expected_root),
        cmocka_unit_test(a_period_without_batches_has_the_earlier_faults),
        cmocka_unit_test(a_repeated_check_uses_the_same_mirrors),
        cmocka_unit_test(a_checkpoint_hides_no_earlier_wrong_root),
        cmocka_unit_test(a_false_checkpoint_is_named_and_not_used),
        cmocka_unit_test(a_pipe_is_checked_like_a_file),
        cmocka_unit_test(only_a_live_source_is_waited_for),
        cmocka_unit_test(a_follower_that_starts_again_appends_its_events),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

/* Dates and times as places, and ranges that go beyond the source. */
#include "tests/audit/commands/rig.h"

#include "products/audit/derive/source.h"

#define SECOND(n)      "1970-01-01T07:00:" #n "+07:00" /* the time of batch n - 10 */
#define LATER          "2026-03-01"
#define TWO(a, b, ...) OPTIONS(.arguments = {{a, b}, 2}, __VA_ARGS__)

static uint64_t time_of(const char *option, const char *text)
{
    struct place place;
    if (options_place(option, text, PLACES_TO, &place, NULL)) return UINT64_MAX;
    assert_int_equal(place.kind, PLACE_TIME);
    return place.number;
}

static void times_are_read_as_people_type_them(void **state)
{
    static const char *const noon[] = {"2026-03-01T12:00",
                                       "2026-03-01 12:00:00",
                                       "2026-03-01t12:00z",
                                       "2026-03-01 12:00 UTC",
                                       "2026-03-01T19:00+07",
                                       "2026-03-01T17:30:00+05:30",
                                       "2026-03-01 08:30:00 -0330",
                                       "2026-03-02T01:00+13:00",
                                       "2026-03-01T12:00:00,000999999Z",
                                       "time:2026-03-01T13:00+01:00",
                                       "time:1772366400000"};
    static const char *const bad[] = {"2026-02-29",
                                      "2026-3-1",
                                      "20260301",
                                      "01/03/2026",
                                      "2026",
                                      "2026-3",
                                      "2026-13",
                                      "2026-03-",
                                      "2026-031",
                                      "2026-03-32",
                                      "2026-03+07",
                                      "2026-03T12:00",
                                      "2026-03 12:00",
                                      "2026-03-01T",
                                      "2026-03-01T12",
                                      "2026-03-01T12:00.5",
                                      "2026-03-01T12:00:00.",
                                      "2026-03-01T12:00+7",
                                      "2026-03-01T12:00+07:",
                                      "2026-03-01T12:00+24:00",
                                      "2026-03-01T12:00+07:000",
                                      "2026-03-01T12:00 CET",
                                      "2026-03-01-07",
                                      "2026-03-31-18:00",
                                      "2026-03-31-09:17",
                                      "2026-03-31+14:15",
                                      "1970-01-01T00:00+01:00"};
    const uint64_t midnight = 1772323200000;
    (void)state;
    for (size_t i = 0; i < COUNT(noon); i++) {
        assert_int_equal(time_of("from", noon[i]), midnight + 43200000);
        assert_int_equal(time_of("to", noon[i]), midnight + 43200000);
    }
    for (size_t i = 0; i < COUNT(bad); i++) assert_int_equal(time_of("to", bad[i]), UINT64_MAX);
    assert_int_equal(time_of("to", "2026-03-01+07:00"), midnight + 61199999);
    assert_int_equal(time_of("to", "2026-03-01T00:00:00.25Z"), midnight + 250);
    assert_int_equal(time_of("from", "2026-03-01"), midnight);
    assert_int_equal(time_of("from", "2026-03-01-12:00"), midnight + 43200000);
    assert_int_equal(time_of("from", "2026-03-01+14:00"), midnight - 50400000);
    assert_int_equal(time_of("from", "2026-03-01+05:45"), midnight - 20700000);
    assert_int_equal(time_of("to", "2026-03-01"), midnight + 86399999);
    assert_int_equal(time_of("at", "2026-03-01"), midnight + 86399999);
    assert_int_equal(time_of("to", "time:2026-03-01"), midnight);
    assert_int_equal(time_of("from", "2026-03"), midnight);
    assert_int_equal(time_of("from", "2026-03+07:00"), time_of("from", "2026-03-01+07:00"));
    assert_int_equal(time_of("to", "2026-02"), midnight - 1);
    assert_int_equal(time_of("to", "2028-02"), time_of("to", "2028-02-29"));
    assert_int_equal(time_of("to", "2026-04-05:00"), time_of("to", "2026-04-30-05:00"));
    assert_int_equal(time_of("at", "2026-12"), time_of("from", "2027-01-01") - 1);
}

struct use {
    command *function;
    struct audit_options options; /* with "" in the options that the command has */
    bool only_warns;
};

static const struct use uses[] = {
#define USE(function, warns, ...)                                                                            \
    {function, {AUDIT_DEFAULTS, .quiet = true, .require = "authorised", __VA_ARGS__}, warns}
    USE(audit_export, true, .arguments = {{NULL}, 1}, .from = "", .to = "", .output = "-"),
    USE(audit_inspect, false, .arguments = {{NULL}, 1}, .from = "", .to = ""),
    USE(audit_audit, false, .arguments = {{NULL}, 1}, .from = "", .to = ""),
    USE(audit_query, false, .arguments = {{NULL}, 1}, .at = "", .table = "head"),
    USE(audit_why, false, .arguments = {{NULL}, 1}, .at = "", .table = "head", .key = "0"),
    USE(audit_prove, false, .arguments = {{NULL}, 1}, .at = "", .table = "head", .key = "0", .output = "-"),
    USE(audit_checkpoint, false, .arguments = {{"create"}, 2}, .at = "", .output = "-"),
    USE(audit_diff, false, .arguments = {{"log"}, 2}, .to = ""),
    USE(audit_bisect, false, .arguments = {{"log"}, 2}, .to = ""),
    USE(audit_whatif, false, .arguments = {{NULL}, 1}, .to = "", .without = {{"5"}, 1}),
};

static int run_on(const struct use *use, const char *source, const char *from, const char *end)
{
    struct audit_options o = use->options;
    o.arguments.items[o.arguments.cnt - 1] = source;
    if (o.from) o.from = from;
    *(o.at ? &o.at : &o.to) = end;
    return run(use->function, o);
}

static void a_time_gives_what_its_batch_gives(void **state)
{
    (void)state;
    succeeds(audit_export, ON("log", .output = "directory/"));
    for (const struct use *use = uses; use < uses + COUNT(uses); use++) {
        const char *const sources[] = {"log", "directory",
                                       use->function == audit_whatif ? "log" : piped("log")};
        assert_int_equal(run_on(use, "log", "seq:3", "seq:7"), DSDN_OK);
        spew("expected", (const uint8_t *)last.out, last.out_len);
        for (size_t i = 0; i < COUNT(sources); i++) {
            assert_int_equal(
                run_on(use, sources[i], i ? SECOND(13) : SECOND(12.001), i ? SECOND(17) : SECOND(17.999)),
                DSDN_OK);
            assert_null(strstr(last.err, "warning"));
            spew("found", (const uint8_t *)last.out, last.out_len);
            assert_true(same_files("found", "expected"));
        }
    }
    succeeds(audit_diff, TWO("log@" SECOND(14), "log@seq:4", .quiet = true));
    copy_file("log", "log@" LATER);
    succeeds(audit_diff, TWO("log@" LATER, "log", .quiet = true));
}

static void is_no_bare_success(const struct use *use, const char *source, const char *from, const char *end)
{
    if (run_on(use, source, from, end) || (use->only_warns && strstr(last.err, "warning: "))) return;
    fail_msg("use %td succeeds on %s with %s", use - uses, source, from ? from : end);
}

static void a_place_beyond_the_source_is_no_bare_success(void **state)
{
    static const char *const outside[] = {"seq:12",     "height:151", LATER,    "seq:2",
                                          "height:100", "time:12000", "time:1", "genesis"};
    (void)state;
    make_trimmed("trimmed");
    for (const struct use *use = uses; use < uses + COUNT(uses); use++) {
        for (size_t i = 0; i < COUNT(outside); i++) {
            is_no_bare_success(use, "trimmed", NULL, outside[i]);
            if (use->options.from) is_no_bare_success(use, "trimmed", outside[i], NULL);
        }
        is_no_bare_success(use, piped("log"), NULL, "seq:12");
        is_no_bare_success(use, "log", NULL, SECOND(21)); /* the next batch may have the same time */
        assert_int_equal(run_on(use, "log", NULL, LATER), use->only_warns ? DSDN_OK : DSDN_E_INCOMPLETE);
        assert_non_null(
            strstr(use->only_warns ? last.err : last.error.message, "ends after batch 11 (1970-01-01"));
        assert_int_equal(run_on(use, "log", "1970-01-01", SECOND(20.999)), DSDN_OK);
        assert_null(strstr(last.err, "warning"));
    }
    fails(audit_inspect, SIGNED("log", .from = SECOND(12.1), .to = SECOND(12.9)), DSDN_E_INCOMPLETE,
          "no batches");
    fails(audit_inspect, SIGNED("log", .from = LATER, .to = SECOND(12)), DSDN_E_USAGE,
          "--from is after --to");
}

static void a_verdict_needs_the_whole_period(void **state)
{
    (void)state;
    succeeds(audit_replay,
             SIGNED(piped("log"), .verify = true, .json = true, .from = SECOND(13), .to = SECOND(17)));
    has_number("first_seq", 3);
    has_string("root", honest.roots[7]);
    fails(audit_replay, SIGNED("log", .verify = true, .json = true, .to = LATER), DSDN_E_INCOMPLETE,
          "ends after batch 11");
    has_number("batches", BATCHES);
    fails(audit_replay, SIGNED("log", .verify = true, .to = "height:999"), DSDN_E_INCOMPLETE,
          "the source ends after batch 11 (origin height 150)");
    succeeds(audit_replay, SIGNED("log", .verify = true, .json = true, .sample = 9, .checkpoints = "log.d",
                                  .from = SECOND(11), .to = SECOND(20)));
    says("\"last_seq\":10");
    make_trimmed("late");
    make_log("forged", (struct flaws){.signature = 1 << 8});
    const struct refused rows[] = {
        {SIGNED("late", .verify = true, .from = "genesis"), DSDN_E_INCOMPLETE, "starts at batch 5"},
        {SIGNED("late", .verify = true, .from = "seq:4"), DSDN_E_INCOMPLETE, "starts at batch 5"},
        {SIGNED("late", .verify = true, .from = "height:110"), DSDN_E_INCOMPLETE, "starts at batch 5"},
        {SIGNED("late", .verify = true, .from = "1970-01-01"), DSDN_E_INCOMPLETE, "starts at batch 5"},
        {SIGNED("late", .verify = true, .from = SECOND(16)), DSDN_OK, ""},
        {SIGNED("log", .verify = true, .from = LATER), DSDN_E_INCOMPLETE, "no batches"},
        {SIGNED("log", .verify = true, .sample = 9, .checkpoints = "log.d", .to = LATER), DSDN_E_INCOMPLETE,
         "ends after batch 11"},
        {SIGNED("forged", .verify = true, .to = LATER), DSDN_E_SIGNATURE, ""},
        {SIGNED("forged", .verify = true, .to = SECOND(17)), DSDN_E_SIGNATURE,
         ""}, /* only batch 8 says that the period is over */
        {SIGNED("forged", .verify = true, .to = SECOND(16)), DSDN_OK, ""},
    };
    all_fail(audit_replay, rows);
}

/* ---- the search ---- */

static const struct dsdn_source_ops *archive_ops;
static uint64_t reads, damaged_from;

static int read_counted(struct dsdn_source *s, struct dsdn_buffer *buffer, struct dsdn_record *record,
                        struct dsdn_error *error)
{
    int rc = archive_ops->next(s, buffer, record, error);
    reads++;
    return rc || record->sequence < damaged_from ? rc : dsdn_fail(error, DSDN_E_CHECKSUM, "damaged");
}

static void the_search_is_binary_and_stops_at_damage(void **state)
{
    const struct audit_options o = OPTIONS(.quiet = true);
    struct input in;
    (void)state;
    assert_int_equal(input_open_copy(&in, "log", &o, NULL), DSDN_OK);
    archive_ops = in.source->ops;
    const struct dsdn_source_ops counting = {read_counted, archive_ops->seek, archive_ops->close};
    in.source->ops = &counting;
    for (damaged_from = 0; damaged_from <= BATCHES; damaged_from++)
        for (uint64_t s = 0; s + 1 < BATCHES; s++) {
            struct place place = {PLACE_TIME, 10000 + 1000 * s, NULL};
            reads = 0;
            assert_int_equal(input_place(&in, &place, true, NULL), DSDN_OK);
            assert_int_equal(place.number, s + 1 < damaged_from ? s : damaged_from);
            assert_in_range(reads, 1, 5);
        }
    input_close(&in);
}

int test_dates(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_read_as_people_type_them),
        cmocka_unit_test(a_time_gives_what_its_batch_gives),
        cmocka_unit_test(a_place_beyond_the_source_is_no_bare_success),
        cmocka_unit_test(a_verdict_needs_the_whole_period),
        cmocka_unit_test(the_search_is_binary_and_stops_at_damage),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, rig_open, rig_close);
}

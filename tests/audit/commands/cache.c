/* The index of query, why and inspect: whatever happens to it or to the log, its answers are those of a
 * replay. */
#include "tests/audit/commands/rig.h"

#include "statemachine/row_json.h"
#include "tests/support/scale.h"
#include "views/catalogues.h"

#include <glob.h>
#include <sys/file.h>
#include <sys/statvfs.h>

#define HEAD .table = "head", .key = "0"

static uint64_t indexed; /* batches, by the last question */
static uint64_t reports; /* of progress of any kind */

static void count_progress(void *self, const struct audit_step *step)
{
    reports += step != NULL;
    indexed += step && strcmp(step->verb, "indexing") == 0;
    stop_when_due(self, step);
}

static int ask(command *function, struct audit_options o)
{
    o.progress = count_progress;
    o.force_progress = true;
    indexed = reports = 0;
    return run(function, o);
}

/* Returns the number of batches that were indexed for the answer. */
static uint64_t agrees(command *function, struct audit_options o)
{
    o.no_cache = true;
    int rc = ask(function, o);
    assert_int_equal(indexed, 0);
    char *expected = strdup(last.out);
    struct dsdn_error error = last.error;
    o.no_cache = false;
    assert_int_equal(ask(function, o), rc);
    assert_string_equal(last.out, expected);
    if (rc) assert_string_equal(last.error.message, error.message);
    free(expected);
    return indexed;
}

static uint64_t all_agree(const char *source, const char *state)
{
    uint64_t cnt = agrees(audit_query, SIGNED(source, HEAD, .state = state));
    cnt += agrees(audit_why, SIGNED(source, HEAD, .state = state));
    cnt += agrees(audit_inspect, SIGNED(source, .from = "seq:6", .format = "ndjson", .state = state));
    return cnt + agrees(audit_query, SIGNED(source, .table = "nonce", .state = state));
}

static glob_t files_of(const char *state, const char *pattern)
{
    glob_t found;
    assert_int_equal(glob(formatted("%s/questions/*/%s", state, pattern), 0, NULL, &found), 0);
    return found;
}

static void only_the_first_question_replays(void **state)
{
    (void)state;
    assert_int_equal(all_agree("log", "once"), BATCHES);
    assert_int_equal(reports, 0);
    for (unsigned s = 0; s <= BATCHES; s++) {
        const char *at = formatted("seq:%u", s);
        assert_int_equal(agrees(audit_query, SIGNED("log", HEAD, .at = at, .state = "once")), 0);
        assert_true(s == BATCHES || !reports);
        assert_int_equal(agrees(audit_why, SIGNED("log", HEAD, .at = at, .format = "json", .state = "once")), 0);
        assert_int_equal(agrees(audit_inspect, SIGNED("log", .from = at, .to = "time:19000", .state = "once")),
                         0);
    }
    for (int i = 0; i < 4; i++) {
        const char *format = i % 2 ? "story" : "json";
        agrees(audit_why, SIGNED("log", .event = "7.1.0", .format = format, .state = "once"));
        says("DUPLICATE");
        agrees(audit_why, SIGNED("log", HEAD, .format = format, .state = "once"));
        agrees(audit_why, SIGNED("log", HEAD, .format = format, .state = "once"));
        assert_int_equal(reports, 0);
    }
    agrees(audit_why, SIGNED("log", .table = "node", .key = ZEROS, .state = "once"));
    assert_int_equal(last.error.code, DSDN_E_NOT_FOUND);
    succeeds(audit_why, SIGNED("log", HEAD, .batches = "kept", .state = "once"));
    assert_int_equal(scratch_count("kept"), BATCHES);
}

static void the_log_grows_and_rolls_back(void **state)
{
    (void)state;
    make_log("short", (struct flaws){.missing = 4});
    make_log("late", (struct flaws){.extra = 1u << 10});
    make_log("early", (struct flaws){.extra = 1u << 3});
    static const struct {
        const char *log;
        uint64_t indexed;
    } steps[] = {{"short", 8}, {"log", 4},         {"late", 4}, {"short", 0},
                 {"log", 4},   {"early", BATCHES}, {"short", 8}};
    for (size_t i = 0; i < COUNT(steps); i++) {
        copy_file(steps[i].log, "moving");
        assert_int_equal(all_agree("moving", "moves"), steps[i].indexed);
        succeeds(audit_export, ON("moving", .output = "moving.log/"));
        assert_int_equal(all_agree("moving.log", "moves.log"), steps[i].indexed);
        assert_int_equal(rename("moving.log", formatted("moved%zu", i)), 0);
    }
}

static void damage_is_repaired(void **state)
{
    enum { PLACES = 4, UNCHECKED = 32 /* the SHA-256 that ends a checkpoint */ };
    (void)state;
    all_agree("log", "damaged");
    glob_t files = files_of("damaged", "*");
    assert_int_equal(files.gl_pathc, 3);
    for (size_t i = 0; i < files.gl_pathc * PLACES * 2; i += test_stride()) {
        const char *path = files.gl_pathv[i / (2 * PLACES)];
        size_t len;
        uint8_t *bytes = slurp(path, &len);
        size_t from = (len - UNCHECKED - 1) * (i / 2 % PLACES) / (PLACES - 1);
        for (size_t at = from; at < len; at += 16) bytes[at] ^= 4;
        spew(path, bytes, i % 2 ? from : len);
        free(bytes);
        assert_int_equal(all_agree("log", "damaged"), strstr(path, ".answer") ? 0 : BATCHES);
    }
    globfree(&files);
}

static void an_altered_copy_does_not_spoil_the_index(void **state)
{
    (void)state;
    make_log("altered", (struct flaws){.body = 1u << 9});
    all_agree("altered", "shared");
    assert_int_equal(all_agree("log", "shared"), BATCHES);
    fails(audit_inspect, SIGNED("altered", .state = "shared"), DSDN_E_BODY_HASH, "");
    fails(audit_replay, SIGNED("altered", .verify = true, .state = "shared"), DSDN_E_BODY_HASH, "");
}

static void a_question_neither_waits_for_another_nor_disturbs_it(void **state)
{
    (void)state;
    agrees(audit_query, SIGNED("log", HEAD, .at = "seq:4", .state = "busy"));
    glob_t directory = files_of("busy", "");
    int fd = open(directory.gl_pathv[0], O_RDONLY);
    globfree(&directory);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(flock(fd, i ? LOCK_EX : LOCK_SH), 0);
        assert_int_equal(all_agree("log", "busy"), 0);
    }
    close(fd);
    stop_after = 2;
    assert_int_equal(ask(audit_query, SIGNED("log", HEAD, .state = "busy")), DSDN_E_INTERRUPTED);
    assert_int_equal(all_agree("log", "busy"), BATCHES - 5);
}

static void another_build_of_the_catalogue_has_its_own_index(void **state)
{
    (void)state;
    const struct catalogue_entry linked = catalogues[0];
    struct catalogue_module module = {.path = "rules.so"};
    struct catalogue_entry loaded = linked;
    loaded.module = &module;
    assert_true(catalogue_add(&loaded));
    for (uint8_t i = 0; i < 3; i++) {
        module.hash[0] = i % 2;
        assert_int_equal(agrees(audit_query, SIGNED("log", HEAD, .state = "builds")), i < 2 ? BATCHES : 0);
    }
    assert_true(catalogue_add(&linked));
}

static void the_least_recently_used_index_is_evicted(void **state)
{
    static const char *const others[] = {"full/questions/notes",
                                         "full/questions/00000000000000000000000000000001",
                                         "full/questions/00000000000000000000000000000002"};
    (void)state;
    assert_false(mkdir("full", 0777) || mkdir("full/questions", 0777));
    for (size_t i = 0; i < COUNT(others); i++) {
        const struct timespec used[2] = {{.tv_sec = (time_t)i}, {.tv_sec = (time_t)i}};
        const char *file = formatted("%s/0.segment", others[i]);
        assert_int_equal(mkdir(others[i], 0777), 0);
        copy_file("log", file);
        assert_false(truncate(file, (off_t)3 << 30) || utimensat(AT_FDCWD, others[i], used, 0));
    }
    agrees(audit_query, SIGNED("log", HEAD, .state = "full"));
    for (size_t i = 0; i < COUNT(others); i++) assert_int_equal(exists(others[i]), i != 1);
}

static void only_a_large_log_is_indexed_without_being_asked(void **state)
{
    struct statvfs disk;
    (void)state;
    assert_false(setenv("XDG_CACHE_HOME", sub(&work, "home").text, 1) || statvfs(".", &disk));
    assert_int_equal(all_agree("log", NULL), 0);
    assert_false(exists("home"));
    if ((uint64_t)disk.f_bavail * disk.f_frsize > UINT64_C(8) << 30) {
        succeeds(audit_generate, OPTIONS(.seed = 1, .events = 50000, .signatures = 0, .output = "large"));
        assert_true(agrees(audit_query, SIGNED("large", HEAD, .at = "seq:2")) > 0);
        assert_int_equal(agrees(audit_query, SIGNED("large", HEAD, .at = "seq:1")) + reports, 0);
        assert_int_equal(scratch_count("home/dsdn/questions"), 1);
    }
    assert_int_equal(unsetenv("XDG_CACHE_HOME"), 0);
}

static void a_range_is_read_from_its_checkpoint(void **state)
{
    static const char from[] = "checkpoint:" AFTER_4;
    (void)state;
    succeeds(audit_export, ON("log", .from = from, .output = "range"));
    assert_int_equal(
        agrees(audit_query, SIGNED("range", HEAD, .from = from, .format = "json", .state = "ranges")),
        BATCHES - 5);
    has_string("0.batch_hash", honest.hashes[BATCHES - 1]);
    fails(audit_query, SIGNED("range", HEAD, .state = "ranges"), DSDN_E_INCOMPLETE, "--from checkpoint:FILE");
    fails(audit_query, SIGNED("log", HEAD, .from = from, .at = "seq:2", .state = "ranges"), DSDN_E_NOT_FOUND,
          "before the checkpoint");
    agrees(audit_why, SIGNED("range", HEAD, .from = from, .format = "story", .state = "ranges"));
    says("starts at batch 5");
    succeeds(audit_why, SIGNED("range", .event = "7.1.0", .from = from));
    succeeds(audit_prove, SIGNED("range", HEAD, .from = from, .output = "proof"));
    succeeds(audit_prove, OPTIONS(.check = "proof", .root = honest.roots[BATCHES - 1]));
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"create", "range"}, 2}, .from = from, .at = "seq:8", .output = "eight", .require = "authorised"));
    assert_true(same_files("eight", AFTER_8));
    succeeds(audit_diff, OPTIONS(.arguments = {{"log", "range"}, 2}, .from = from));
    succeeds(audit_bisect, OPTIONS(.arguments = {{"log", "range"}, 2}, .from = from));
    succeeds(audit_whatif, SIGNED("range", .without = {{"6"}, 1}, .from = from));
    make_trimmed("trimmed");
    assert_int_equal(all_agree("trimmed", "ranges"), BATCHES - 5);
}

/* The rows are taken from the middle of the log, so that some are deleted later. */
static void a_row_of_every_table_has_the_same_history(void **state)
{
    (void)state;
    struct dsdn_engine *engine;
    succeeds(audit_generate,
             OPTIONS(.seed = 5, .events = 1200, .per_batch = 4, .protocol = "5.0.0", .output = "generated"));
    succeeds(audit_checkpoint,
             OPTIONS(.arguments = {{"create", "generated"}, 2}, .at = "seq:150", .output = "middle"));
    assert_int_equal(dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.skip_verify = true},
                                             &dsdn_io_system, "middle", &engine, NULL, NULL),
                     DSDN_OK);
    agrees(audit_inspect, SIGNED("generated", .to = "seq:20", .state = "rows"));
    agrees(audit_inspect, SIGNED("generated", .format = "csv", .state = "rows"));
    const struct dsdn_state *s = dsdn_engine_state(engine);
    for (size_t i = 0; i < s->table_cnt; i += test_stride()) {
        const struct dsdn_table *t = &s->tables[i];
        struct dsdn_text key;
        if (!t->live_cnt) continue;
        dsdn_text_init(&key, 4 * DSDN_KEY_MAX, 0);
        dsdn_key_text(&key, t->desc, dsdn_row_at(t, 0, t->row_size));
        struct audit_options o = ON("generated", .table = t->desc->name, .key = key.bytes, .state = "rows");
        assert_int_equal(agrees(audit_why, o), 0);
        says("\"row\":{");
        assert_int_equal(agrees(audit_query, o), 0);
        assert_int_equal(reports, 0);
        dsdn_text_free(&key);
    }
    dsdn_engine_free(engine);
}

int test_cache(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_question_replays),
        cmocka_unit_test(the_log_grows_and_rolls_back),
        cmocka_unit_test(damage_is_repaired),
        cmocka_unit_test(an_altered_copy_does_not_spoil_the_index),
        cmocka_unit_test(a_question_neither_waits_for_another_nor_disturbs_it),
        cmocka_unit_test(another_build_of_the_catalogue_has_its_own_index),
        cmocka_unit_test(the_least_recently_used_index_is_evicted),
        cmocka_unit_test(only_a_large_log_is_indexed_without_being_asked),
        cmocka_unit_test(a_range_is_read_from_its_checkpoint),
        cmocka_unit_test(a_row_of_every_table_has_the_same_history),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("cache", tests, rig_open, rig_close);
}

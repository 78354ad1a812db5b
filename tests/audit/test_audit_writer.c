/* link: --wrap=dsdn_replay --wrap=dsdn_audit_reader_next --wrap=dsdn_checkpoint_nearest
 * --wrap=dsdn_store_info */
/* The audit log file survives crashes, full disks, rollbacks, checkpoints and its own loss. */
#include "tests/support/fail_call.h"
#include "tests/support/follow_retention.h"
#include "tests/support/audit_util.h"
#include "tests/support/io_fault.h"

#include "sinks/audit/writer.h"
#include "statemachine/replay.h"
#include "statemachine/checkpoint.h"

static struct path work, generated, file;
static struct dsdn_store *store;
static uint64_t batches;
static char *expected;
static char warned[1024];

static void warn(void *self, const char *message)
{
    (void)self;
    snprintf(warned, sizeof warned, "%s", message);
}

static struct dsdn_audit_writer *writer_of(const char *log, const struct dsdn_io *io)
{
    warned[0] = 0;
    return dsdn_audit_writer_new(&(struct dsdn_audit_writer_options){.io = io, .path = file.text, .log = log, .hash_seed = 5, .warn = warn});
}

static int catch_up(struct dsdn_audit_writer *w, struct dsdn_store *from, uint64_t settled)
{
    for (int steps = 0; steps < 100; steps++) {
        int rc = dsdn_audit_writer_step(w, from, settled, &error);
        if (rc || dsdn_audit_writer_progress(w)->current) return rc;
    }
    fail_msg("the writer does not catch up");
    return DSDN_E_AGAIN;
}

static void file_is(const char *path, const char *text)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    assert_int_equal(len, strlen(text));
    assert_memory_equal(bytes, text, len);
    free(bytes);
}

static void restart_gives_expected(void)
{
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    need(catch_up(w, store, batches));
    assert_int_equal(dsdn_audit_writer_progress(w)->last.tip.records, occurrences(expected, "\n") - 1);
    dsdn_audit_writer_free(w);
    file_is(file.text, expected);
}

static int remove_files(void **state)
{
    (void)state;
    unlink(file.text);
    unlink(sub(&work, "audit.jsonl.1").text);
    return 0;
}

/* The log settles in three parts. */
static int write_all(struct dsdn_audit_writer *w, uint64_t *durable)
{
    for (uint64_t part = 1; part <= 3; part++) {
        int rc = catch_up(w, store, batches * part / 3);
        if (rc) return rc;
        *durable = dsdn_audit_writer_progress(w)->last.tip.records;
    }
    return DSDN_OK;
}

static void test_crash_at_every_call(void **state)
{
    uint64_t seed = 1, call = 1;
    for (bool hit = true; hit; call++) {
        struct fault *f = fault_new();
        uint64_t durable = 0;
        remove_files(state);
        f->kind = FAULT_CRASH;
        f->fail_at = call;
        struct dsdn_audit_writer *w = writer_of(generated.text, &f->io);
        write_all(w, &durable);
        dsdn_audit_writer_free(w);
        hit = f->hit;
        fault_power_loss(f, (enum fault_loss)(call % FAULT_LOSSES), &seed);
        fault_free(f);
        size_t len = 0, lines = 0;
        uint8_t *left = durable ? slurp(file.text, &len) : NULL;
        for (size_t i = 0; i < len; i++) lines += left[i] == '\n';
        free(left);
        assert_true(!durable || lines > durable); /* what could have been mirrored is there */
        restart_gives_expected();
    }
    assert_true(call > 20);
}

static void test_full_disk_at_every_call(void **state)
{
    uint64_t seed = 1, call = 1, durable;
    for (bool hit = true; hit; call++) {
        struct fault *f = fault_new();
        remove_files(state);
        f->kind = FAULT_ERRNO_ALWAYS;
        f->error = ENOSPC;
        f->fail_at = call;
        struct dsdn_audit_writer *w = writer_of(generated.text, &f->io);
        if (write_all(w, &durable)) {
            assert_int_equal(dsdn_audit_writer_step(w, store, batches, &error), DSDN_E_NO_SPACE);
            assert_false(dsdn_audit_writer_progress(w)->current);
        }
        hit = f->hit;
        f->kind = FAULT_NONE;
        need(catch_up(w, store, batches));
        dsdn_audit_writer_free(w);
        fault_power_loss(f, LOSE_ALL, &seed);
        fault_free(f);
        file_is(file.text, expected);
        assert_int_equal(access(sub(&work, "audit.jsonl.1").text, F_OK), -1);
    }
}

static void test_torn_tail(void **state)
{
    (void)state;
    spew(file.text, (const uint8_t *)expected, strlen(expected) - 40);
    restart_gives_expected();
    assert_non_null(strstr(warned, "incomplete last line"));
}

static void test_damaged_file_is_kept(void **state)
{
    size_t len = strlen(expected), places[] = {3, len / 2, len - 80}; /* the first line, the chain, and the last line, which no hash covers */
    for (size_t i = 0; i < 3; i++) {
        char *damaged = strdup(expected);
        remove_files(state);
        damaged[places[i]] ^= 1;
        spew(file.text, (const uint8_t *)damaged, len);
        restart_gives_expected();
        assert_non_null(strstr(warned, "cannot be continued"));
        file_is(sub(&work, "audit.jsonl.1").text, damaged);
        free(damaged);
    }
}

static void test_file_of_another_network_is_kept(void **state)
{
    char *other = strndup(expected, (size_t)(strchr(expected, '\n') + 1 - expected)), *digit = strstr(other, "genesis") + strlen("genesis\":\"");
    (void)state;
    *digit = *digit == '0' ? '1' : '0';
    spew(file.text, (const uint8_t *)other, strlen(other));
    restart_gives_expected();
    assert_non_null(strstr(warned, "another network"));
    file_is(sub(&work, "audit.jsonl.1").text, other);
    free(other);
}

static void test_file_is_lost_or_cut_while_running(void **state)
{
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    (void)state;
    need(catch_up(w, store, batches / 3));
    unlink(file.text);
    need(catch_up(w, store, batches / 2));
    assert_non_null(strstr(warned, "was removed"));
    assert_int_equal(truncate(file.text, 1000), 0);
    need(catch_up(w, store, batches));
    dsdn_audit_writer_free(w);
    file_is(file.text, expected);
}

/* The added record continues the chain, so only the log can refute it. */
static void test_added_record_is_noticed(void **state)
{
    const struct path first = sub(&work, "audit.jsonl.1"), second = sub(&work, "audit.jsonl.2");
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    const struct dsdn_audit_progress *progress = dsdn_audit_writer_progress(w);
    char prev[65], *forged;
    (void)state;
    spew_private(first.text, "set aside earlier");
    need(catch_up(w, store, batches));
    assert_int_equal(progress->next, batches);
    dsdn_hex_encode(progress->last.tip.hash, 32, prev);
    int len =
        asprintf(&forged, "%s{\"record\":%u,\"batch\":%u,\"time\":\"\",\"type\":\"slash\",\"prev\":\"%s\"}\n",
                 expected, (unsigned)progress->last.tip.records, (unsigned)batches - 1, prev);
    spew(file.text, (const uint8_t *)forged, (size_t)len);
    need(dsdn_audit_writer_step(w, store, batches + 1, &error));
    assert_non_null(strstr(warned, "another program changed"));
    need(catch_up(w, store, batches));
    assert_non_null(strstr(warned, "is not in the log"));
    need(dsdn_audit_writer_step(w, store, batches + 1, &error));
    assert_false(progress->current); /* the store lacks a settled batch */
    dsdn_audit_writer_free(w);
    file_is(file.text, expected);
    file_is(first.text, "set aside earlier");
    file_is(second.text, forged);
    unlink(second.text);
    free(forged);
}

/* After a crash the follower can know fewer batches to be settled than the file has. */
static void test_file_is_ahead_of_the_follower(void **state)
{
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    (void)state;
    spew(file.text, (const uint8_t *)expected, strlen(expected));
    for (int i = 0; i < 3; i++) need(dsdn_audit_writer_step(w, store, batches / 2, &error));
    assert_false(dsdn_audit_writer_progress(w)->current);
    need(catch_up(w, store, batches));
    dsdn_audit_writer_free(w);
    file_is(file.text, expected);
    assert_string_equal(warned, "");
}

/* ---- behind a follower, on a network with a da_sync record for each batch ---- */

static const struct net_parameter every_batch[] = {{"attest_every", 1}, {NULL, 0}};

static void follow_to(struct fol *f, struct dsdn_audit_writer *w, uint64_t height)
{
    struct dsdn_follow_status log;
    need(turn(f, height));
    dsdn_follow_status(f->f, &log);
    need(catch_up(w, dsdn_follow_store(f->f), log.settled));
}

static bool file_has_batch(int node)
{
    char hash[65];
    size_t len;
    dsdn_hex_encode(net.nodes[node].hash, 32, hash);
    uint8_t *bytes = slurp(file.text, &len);
    bool found = memmem(bytes, len, hash, 64) != NULL;
    free(bytes);
    return found;
}

static void test_rolled_back_batch_is_never_written(void **state)
{
    struct fol f;
    (void)state;
    net_open(&net, true, every_batch);
    fol_open(&f, &net);
    struct dsdn_audit_writer *w = writer_of(f.dir.text, &dsdn_io_system);
    net_block(&net, START + 1);
    int loser = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 1});
    int winner = net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START, .pool = 2});
    net_post(&net, loser, false);
    follow_to(&f, w, net.now);
    fol_is_at(&f, loser);
    net_block(&net, START + 2);
    net_post(&net, winner, true);
    net_block(&net, START + 30);
    follow_to(&f, w, net.now);
    assert_int_equal(f.seen[DSDN_FOLLOW_ROLLED_BACK], 1);
    assert_true(file_has_batch(winner));
    assert_false(file_has_batch(loser));
    dsdn_audit_writer_free(w);
    fol_close(&f);
    net_close(&net);
}

static uint64_t needed_by(const void *writer)
{
    return dsdn_audit_writer_progress(writer)->needed;
}

static void test_log_that_starts_at_a_checkpoint(void **state)
{
    struct fol f;
    (void)state;
    net_open(&net, true, every_batch);
    for (int i = 0; i < BATCHES; i++) {
        net_block(&net, height_of((uint64_t)i));
        net_post(&net, net_make(&net, &(struct net_batch){.parent = i - 1, .origin = net.now - 1}), false);
    }
    net_block(&net, LAST);
    open_with(&f, retention);
    struct dsdn_audit_writer *w = writer_of(f.dir.text, &dsdn_io_system);
    restart_with(&f, (struct dsdn_retention){.period_ms = retention.period_ms, .oldest_unread = needed_by, .self = w});
    follow_to(&f, w, height_of(60));
    follow_to(&f, w, height_of(61));
    assert_true(first_of(&f) > 0 && file_has_batch(0));
    dsdn_audit_writer_free(w);

    w = writer_of(f.dir.text, &dsdn_io_system); /* a restart continues the file from a checkpoint */
    restart_with(&f, retention);
    follow_to(&f, w, height_of(64));
    assert_true(file_has_batch(0) && file_has_batch(56) && !warned[0]);

    follow_to(&f, w, LAST); /* the log now starts after the end of the file */
    assert_non_null(strstr(warned, "the log now starts at batch"));
    assert_false(file_has_batch((int)first_of(&f) - 1));
    assert_true(file_has_batch((int)first_of(&f)));
    dsdn_audit_writer_free(w);
    fol_stop(&f);
    struct path earlier = sub(&work, "audit.jsonl.1");
    check_says(checking(earlier.text, f.dir.text), DSDN_E_INCOMPLETE, "use a log that starts earlier");
    check_says(checking(file.text, f.dir.text), DSDN_OK, "the file matches the log");
    char *printed = records_of(f.dir.text, NULL);
    file_is(file.text, printed);
    free(printed);
    fol_close(&f);
    net_close(&net);
}

static void test_a_line_that_does_not_continue_the_chain_is_named(void **state)
{
    (void)state;
    static const char *const numbers[] = {"0", "2", "x"};
    for (size_t i = 0; i < 3; i++) {
        char *text = strdup(expected), *number = strstr(text, "{\"record\":1,") + strlen("{\"record\":");
        remove_files(state);
        *number = *numbers[i];
        spew(file.text, (const uint8_t *)text, (size_t)(strchr(number, '\n') + 1 - text));
        restart_gives_expected();
        assert_non_null(strstr(warned, "broken at line 3"));
        free(text);
    }
    remove_files(state);
    spew(file.text, (const uint8_t *)expected, strlen(expected));
    assert_int_equal(truncate(file.text, (off_t)(strlen(expected) + DSDN_AUDIT_LINE_MAX + 1)), 0);
    restart_gives_expected();
    assert_non_null(strstr(warned, "is longer than"));
}

static void test_a_long_log_is_replayed_in_steps(void **state)
{
    (void)state;
    const struct path log = sub(&work, "long/");
    struct dsdn_store *from;
    struct dsdn_store_info info;
    generate_log(log.text, "chain", 2100, 1);
    need(dsdn_store_open(log.text, NULL, &from, NULL, &error));
    dsdn_store_info(from, &info);
    char *records = records_of(log.text, NULL);
    for (int restarted = 0; restarted < 2; restarted++) {
        struct dsdn_audit_writer *w = writer_of(log.text, &dsdn_io_system);
        for (int i = 0; i < 3 && restarted; i++) need(dsdn_audit_writer_step(w, from, 1, &error));
        need(dsdn_audit_writer_step(w, from, info.next_sequence, &error));
        assert_int_equal(dsdn_audit_writer_progress(w)->next, restarted ? 0 : 1024);
        need(catch_up(w, from, info.next_sequence));
        dsdn_audit_writer_free(w);
        file_is(file.text, records);
        assert_string_equal(warned, "");
    }
    free(records);
    dsdn_store_close(from);
}

static bool large; /* each batch appears to have 1 MiB */

static int applied_large(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                         const struct dsdn_record *record, ERROR)
{
    const struct dsdn_replay_options *options = self;
    struct dsdn_record larger = *record;
    larger.len = 1 << 20;
    return options->applied(options->self, engine, batch, &larger, why);
}

INSTEAD(int, dsdn_replay,
        (struct dsdn_engine * engine, struct dsdn_source *source, const struct dsdn_replay_options *options,
         struct dsdn_replay_result *result, ERROR))
{
    if (!large) return __real_dsdn_replay(engine, source, options, result, why);
    struct dsdn_replay_options inner = *options, outer = inner;
    outer.applied = applied_large;
    outer.self = &inner;
    return __real_dsdn_replay(engine, source, &outer, result, why);
}

static void test_a_step_ends_after_four_mebibytes(void **state)
{
    (void)state;
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    large = true;
    for (uint64_t next = 4; next <= 8; next += 4) {
        need(dsdn_audit_writer_step(w, store, next == 4 ? batches : next, &error));
        assert_int_equal(dsdn_audit_writer_progress(w)->next, next);
        assert_int_equal(dsdn_audit_writer_progress(w)->current, next == 8);
    }
    dsdn_audit_writer_free(w);
    restart_gives_expected();
    large = false;
    assert_string_equal(warned, "");
}

FAILS(dsdn_audit_reader_next, (struct dsdn_audit_reader * r, struct dsdn_view *line, ERROR), (r, line, why))

static void test_a_failed_read_does_not_condemn_the_file(void **state)
{
    (void)state;
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    spew(file.text, (const uint8_t *)expected, strlen(expected));
    fail_call((unsigned)occurrences(expected, "\n") + 1, DSDN_E_IO); /* the first line that is compared */
    assert_int_equal(catch_up(w, store, batches), DSDN_E_IO);
    need(catch_up(w, store, batches));
    assert_string_equal(warned, "");
    dsdn_audit_writer_free(w);
}

static void test_a_file_that_is_one_batch_ahead_is_kept(void **state)
{
    (void)state;
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    spew(file.text, (const uint8_t *)expected, strlen(expected));
    for (uint64_t settled = 1; settled <= batches; settled++)
        need(dsdn_audit_writer_step(w, store, settled, &error));
    assert_true(dsdn_audit_writer_progress(w)->current && !warned[0]);
    dsdn_audit_writer_free(w);
}

static int refuse_rename(void *self, const char *from, const char *to)
{
    return (void)self, (void)from, (void)to, errno = EIO, -1;
}

static void test_a_file_that_cannot_be_set_aside_is_an_error(void **state)
{
    (void)state;
    struct dsdn_io io = dsdn_io_system;
    io.rename = refuse_rename;
    struct dsdn_audit_writer *w = writer_of(generated.text, &io);
    spew_private(file.text, "other text\n");
    assert_int_equal(dsdn_audit_writer_step(w, store, batches, &error), DSDN_E_IO);
    dsdn_audit_writer_free(w);
}

INSTEAD(int, dsdn_checkpoint_nearest,
        (const struct dsdn_catalogue *c, const struct dsdn_checkpoint_options *o, struct dsdn_store *s,
         const char *dir, uint64_t latest, struct dsdn_engine **engine, struct dsdn_checkpoint_info *info,
         char path[DSDN_CHECKPOINT_PATH]))
{
    int rc = failing.name ? call_fails("dsdn_checkpoint_nearest", NULL) : DSDN_OK;
    assert_true(!rc || (o->engine->hash_seed == 5 && strcmp(dir, generated.text) == 0));
    return rc ? rc : __real_dsdn_checkpoint_nearest(c, o, s, dir, latest, engine, info, path);
}

static bool trimmed; /* the log appears to start at batch 1 */

INSTEAD(void, dsdn_store_info, (const struct dsdn_store *s, struct dsdn_store_info *info))
{
    __real_dsdn_store_info(s, info);
    info->first_sequence += trimmed;
}

static void test_genesis_does_not_replace_a_checkpoint_that_is_needed(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
        remove_files(NULL);
        trimmed = !i;
        fail_named("dsdn_checkpoint_nearest", i ? DSDN_E_NO_SPACE : DSDN_E_NOT_FOUND);
        assert_int_equal(dsdn_audit_writer_step(w, store, batches, &error),
                         i ? DSDN_E_NO_SPACE : DSDN_E_INCOMPLETE);
        dsdn_audit_writer_free(w);
    }
}

static void test_the_last_record_is_compared_in_full_unless_it_cannot_be_read(void **state)
{
    (void)state;
    restart_gives_expected();
    struct dsdn_audit_writer *w = writer_of(generated.text, &dsdn_io_system);
    need(dsdn_audit_writer_step(w, store, 0, &error)); /* it checks the chain */
    fail_named("dsdn_audit_reader_next", DSDN_E_IO);
    assert_true(catch_up(w, store, batches) == DSDN_E_IO && !*warned);
    need(dsdn_audit_writer_step(w, store, 0, &error));
    size_t len;
    uint8_t *bytes = slurp(file.text, &len);
    bytes[len - 2] = '\n';
    spew(file.text, bytes, len - 1);
    free(bytes);
    need(catch_up(w, store, batches));
    assert_non_null(strstr(warned, "differs from what the log yields"));
    dsdn_audit_writer_free(w);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, remove_files)
    const struct CMUnitTest tests[] = {
        TEST(test_crash_at_every_call),
        TEST(test_full_disk_at_every_call),
        TEST(test_torn_tail),
        TEST(test_added_record_is_noticed),
        TEST(test_damaged_file_is_kept),
        TEST(test_file_of_another_network_is_kept),
        TEST(test_file_is_lost_or_cut_while_running),
        TEST(test_file_is_ahead_of_the_follower),
        TEST(test_rolled_back_batch_is_never_written),
        TEST(test_log_that_starts_at_a_checkpoint),
        TEST(test_a_line_that_does_not_continue_the_chain_is_named),
        TEST(test_a_long_log_is_replayed_in_steps),
        TEST(test_a_step_ends_after_four_mebibytes),
        TEST(test_a_failed_read_does_not_condemn_the_file),
        TEST(test_a_file_that_is_one_batch_ahead_is_kept),
        TEST(test_a_file_that_cannot_be_set_aside_is_an_error),
        TEST(test_genesis_does_not_replace_a_checkpoint_that_is_needed),
        TEST(test_the_last_record_is_compared_in_full_unless_it_cannot_be_read)};
    struct dsdn_store_info info;
    work = scratch_make();
    generated = sub(&work, "log/");
    file = sub(&work, "audit.jsonl");
    generate_log(generated.text, "chain", 300, 10);
    expected = records_of(generated.text, NULL);
    need(dsdn_store_open(generated.text, NULL, &store, NULL, &error));
    dsdn_store_info(store, &info);
    batches = info.next_sequence;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_store_close(store);
    free(expected);
    scratch_remove(&work);
    return failed;
}

/* A follower with a retention period deletes old history, and nothing that it still needs, wherever it is interrupted. */
#include "tests/support/follow_retention.h"
#include "tests/support/io_fault.h"

#include "log/store/durable.h"
#include "log/trim.h"
#include "statemachine/checkpoint.h"

#include <dirent.h>

enum { LAST_CUT = 84 }; /* where the log starts at height LAST */

static uint64_t files_in(const struct fol *f, const char *name, const char *suffix)
{
    uint64_t cnt = 0;
    DIR *dir = opendir(sub(&f->dir, name).text);
    assert_non_null(dir);
    for (const struct dirent *e = readdir(dir); e; e = readdir(dir)) {
        const char *dot = strrchr(e->d_name, '.');
        cnt += dot && strcmp(dot, suffix) == 0;
    }
    closedir(dir);
    return cnt;
}

static void has_state_of(struct fol *f, int node)
{
    struct dsdn_roots roots;
    uint8_t root[32];
    fol_root(f, root);
    need(dsdn_engine_root(net_state(&net, node), 1, &roots, &error));
    assert_memory_equal(root, roots.state, 32);
}

/* The log is intact from its first batch on, and no file or index row of an earlier batch is left. */
static void is_tidy(struct fol *f)
{
    struct dsdn_store *store = dsdn_follow_store(f->f);
    struct dsdn_index *index = dsdn_store_index(store);
    struct dsdn_store_info log;
    struct dsdn_checkpoint_row row;
    uint64_t verified;
    dsdn_store_info(store, &log);
    need(dsdn_store_verify(store, &verified, &error));
    assert_int_equal(verified, log.next_sequence - log.first_sequence);
    assert_int_equal(files_in(f, "segments", ".seg"), log.segments);
    assert_true(files_in(f, "checkpoints", ".checkpoint") <= 7);
    for (uint64_t i = 0; i < f->settled; i++) {
        struct dsdn_position position;
        enum dsdn_finality level;
        uint64_t sequence;
        size_t references;
        bool kept = i >= log.first_sequence;
        assert_int_equal(!dsdn_index_position(index, i, &position, NULL), kept);
        assert_int_equal(!dsdn_index_find(index, net.nodes[i].hash, &sequence, NULL), kept);
        need(dsdn_index_finality(index, i, &level, &error));
        need(dsdn_index_references(index, i, NULL, 0, &references, &error));
        assert_true(kept || (level == DSDN_FINALITY_NONE && !references));
    }
    if (!log.first_sequence) return;
    need(dsdn_index_checkpoint_at_or_below(index, log.first_sequence - 1, &row, &error));
    assert_true(row.verified && row.sequence == log.first_sequence - 1);
    assert_int_equal(dsdn_index_checkpoint_at_or_below(index, log.first_sequence - 2, &row, NULL), DSDN_E_NOT_FOUND);
}

static void keeps_one_to_two_periods(bool restarts, uint64_t segment_bytes)
{
    struct fol f;
    open_with(&f, retention);
    f.options.segment_bytes = segment_bytes;
    restart_with(&f, retention);
    for (uint64_t height = START; height <= LAST; height++) {
        if (restarts) restart_with(&f, retention);
        need(turn(&f, height));
        uint64_t checkpoint = f.settled / 4 * 4;
        assert_int_equal(first_of(&f), checkpoint < FIRST_CUT + PERIOD ? 0 : (checkpoint - FIRST_CUT) / PERIOD * PERIOD + FIRST_CUT - PERIOD);
        is_tidy(&f);
    }
    assert_int_equal(first_of(&f), LAST_CUT);
    has_state_of(&f, BATCHES - 1);
    fol_close(&f);
}

static void test_keeps_one_to_two_periods(void **state)
{
    (void)state;
    keeps_one_to_two_periods(false, 0);
    keeps_one_to_two_periods(true, 0); /* like a client, which runs briefly */
    keeps_one_to_two_periods(true, 1); /* every checkpoint is at the end of a segment */
}

static void test_keeps_everything_without_a_period(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, height_of(PERIOD)));
    restart_with(&f, (struct dsdn_retention){0});
    need(turn(&f, LAST));
    fol_is_at(&f, BATCHES - 1);
    f.options.advance = false;
    fol_restart(&f);
    assert_int_equal(dsdn_follow_retain(f.f, retention, &error), DSDN_E_USAGE);
    fol_close(&f);
}

static uint64_t needed_until;

static uint64_t needs_batch_30(const struct dsdn_state *s)
{
    return dsdn_head(s)->sequence <= needed_until ? dsdn_head(s)->event_count - (dsdn_head(s)->sequence - 30) : UINT64_MAX;
}

/* The final state decides: a rollback could bring back the need. */
static void test_keeps_events_that_are_needed(void **state)
{
    const struct dsdn_retention disputed = {.period_ms = retention.period_ms, .oldest_needed = needs_batch_30};
    struct fol f;
    (void)state;
    needed_until = 100;
    open_with(&f, disputed);
    for (uint64_t height = height_of(60); height <= LAST; height++) {
        if (height % 5 == 0) restart_with(&f, disputed);
        need(turn(&f, height));
        assert_int_equal(first_of(&f), f.settled < 104 ? 24 : LAST_CUT);
    }
    assert_int_equal(first_of(&f), LAST_CUT);
    fol_close(&f);
}

static uint64_t read_from(const void *self)
{
    return *(const uint64_t *)self;
}

static void test_keeps_batches_that_are_unread(void **state)
{
    static const uint64_t unread[] = {0, 43, 44, UINT64_MAX}, first[] = {0, 24, 44, LAST_CUT};
    uint64_t reader = 0;
    struct fol f;
    (void)state;
    open_with(&f, (struct dsdn_retention){.period_ms = retention.period_ms, .oldest_unread = read_from, .self = &reader});
    for (int i = 0; i < 4; i++) {
        reader = unread[i];
        need(turn(&f, LAST));
        assert_int_equal(first_of(&f), first[i]);
    }
    fol_close(&f);
}

static void flip(const struct path *file, size_t offset)
{
    size_t len;
    uint8_t *bytes = slurp(file->text, &len);
    bytes[offset < len ? offset : len - 40] ^= 1;
    spew(file->text, bytes, len);
    free(bytes);
}

static void test_never_starts_at_a_damaged_checkpoint(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, height_of(40)));
    struct path file = sub(&f.dir, "checkpoints/000000000023.checkpoint");
    flip(&file, SIZE_MAX);
    for (uint64_t i = 41; i < 64; i++) need(turn(&f, height_of(i)));
    assert_int_equal(first_of(&f), FIRST_CUT);
    assert_int_equal(f.seen[DSDN_FOLLOW_ALARM], 1);
    assert_non_null(strstr(f.alarm.message, "old history is kept"));
    need(turn(&f, LAST));
    assert_int_equal(first_of(&f), LAST_CUT);
    is_tidy(&f);
    fol_close(&f);
}

static void test_survives_losing_derived_files(void **state)
{
    (void)state;
    for (size_t slot = 0; slot < 2; slot++) {
        struct fol f;
        open_with(&f, retention);
        need(turn(&f, height_of(55)));
        assert_int_equal(first_of(&f), 24);
        fol_stop(&f);
        struct path durable = sub(&f.dir, "durable");
        flip(&durable, slot * DSDN_DURABLE_SLOT_STEP + 20);
        assert_int_equal(unlink(sub(&f.dir, "index/data.mdb").text), 0);
        if (slot) assert_int_equal(unlink(sub(&f.dir, "follow").text), 0);
        restart_with(&f, retention);
        assert_int_equal(f.report.checkpoint, 24);
        need(turn(&f, LAST));
        assert_true(first_of(&f) > 55);
        is_tidy(&f);
        has_state_of(&f, BATCHES - 1);
        fol_close(&f);
    }
}

static void test_store_refuses_and_tells_readers(void **state)
{
    struct dsdn_source *reader;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, height_of(24)));
    assert_int_equal(dsdn_store_trim(dsdn_follow_store(f.f), 3, &error), DSDN_E_USAGE);  /* inside a segment */
    assert_int_equal(dsdn_store_trim(dsdn_follow_store(f.f), 24, &error), DSDN_E_USAGE); /* not final */
    need(dsdn_store_source(dsdn_follow_store(f.f), &reader, &error));
    need(turn(&f, height_of(35)));
    assert_int_equal(dsdn_source_next(reader, &buffer, &record, &error), DSDN_E_CHAIN);
    assert_non_null(strstr(error.message, "before batch 4 was deleted"));
    assert_int_equal(dsdn_source_seek(reader, 0, &error), DSDN_E_CHAIN);
    need(dsdn_source_seek(reader, FIRST_CUT, &error));
    need(dsdn_source_next(reader, &buffer, &record, &error));
    assert_int_equal(record.sequence, FIRST_CUT);
    dsdn_source_close(reader);
    dsdn_buffer_free(&buffer);
    fol_close(&f);
}

/* Certified batches that Celestia never gets cross the cut point at 44, and are then rolled back. */
static void test_rolls_back_across_a_cut_point(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, (struct dsdn_retention){.period_ms = 2 * BLOCK_MS * (PERIOD - 2)}); /* their time does not advance */
    need(turn(&f, height_of(41)));
    for (int i = 42, parent = 41; i < 50; i++) {
        parent = net_make(&net, &(struct net_batch){.parent = parent, .origin = height_of(41), .pool = 2});
        fol_certified(&f, parent);
    }
    need(turn(&f, height_of(41)));
    assert_int_equal(f.next, 50);
    assert_true(dsdn_store_starts_segment(dsdn_follow_store(f.f), 44));
    assert_int_equal(first_of(&f), FIRST_CUT);
    need(turn(&f, LAST));
    assert_int_equal(f.rolled_back_to, 42);
    assert_int_equal(first_of(&f), LAST_CUT);
    is_tidy(&f);
    has_state_of(&f, BATCHES - 1);
    fol_close(&f);
}

/* The fault hits while the cut point at 44 is made, or while the log is trimmed from 4 to 24.  False: it came too late. */
static bool interrupt(uint64_t at, enum fault_kind kind, enum fault_loss loss)
{
    struct fault *fault = fault_new();
    struct fol f;
    uint64_t seed = at;
    open_with(&f, retention);
    need(turn(&f, height_of(42)));
    f.options.io = &fault->io;
    restart_with(&f, retention);
    need(turn(&f, height_of(42)));
    fault->kind = kind;
    fault->error = ENOSPC;
    fault->fail_at = fault->calls + at;
    bool trimmed = !turn(&f, height_of(52)) && first_of(&f) == 24, hit = fault->hit;
    assert_true(hit || trimmed);
    fol_stop(&f);
    fault_power_loss(fault, loss, &seed);
    fault_free(fault);

    f.options.io = NULL;
    restart_with(&f, retention);
    assert_true(first_of(&f) == 24 || (first_of(&f) == FIRST_CUT && !trimmed));
    assert_int_equal(f.report.checkpoints_bad, 0);
    char name[64];
    snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)first_of(&f) - 1);
    assert_int_equal(access(sub(&f.dir, name).text, F_OK), 0);
    need(turn(&f, LAST));
    assert_true(first_of(&f) >= LAST_CUT - PERIOD);
    is_tidy(&f);
    has_state_of(&f, BATCHES - 1);
    fol_close(&f);
    return hit;
}

static void test_interrupted_at_every_call(void **state)
{
    uint64_t at = 1;
    (void)state;
    for (; interrupt(at, FAULT_ERRNO, LOSE_ALL); at += test_stride())
        for (enum fault_loss loss = LOSE_ALL; loss < FAULT_LOSSES; loss++) interrupt(at, FAULT_CRASH, loss);
    assert_true(at > 40);
}

static void test_a_switch_keeps_the_period(void **state)
{
    struct path home = scratch_make(), file = sub(&home, "checkpoint");
    struct dsdn_checkpoint_info info;
    struct fol f;
    (void)state;
    need(dsdn_checkpoint_write(net_state(&net, FIRST_CUT - 1),
                               (struct dsdn_view){net.genesis.bytes, net.genesis.len}, 1, &dsdn_io_system,
                               file.text, &info, &error));
    open_with(&f, retention);
    need(dsdn_follow_switch(f.f, file.text, info.roots.state, &error));
    f.next = f.settled = FIRST_CUT;
    need(turn(&f, height_of(55)));
    assert_int_equal(first_of(&f), 24);
    fol_close(&f);
    scratch_remove(&home);
}

static uint64_t needed_event;

static uint64_t needs_one_event(const struct dsdn_state *s)
{
    (void)s;
    return needed_event;
}

static void test_may_start_at_the_oldest_needed_event(void **state)
{
    (void)state;
    for (uint64_t before = 0; before < 2; before++) {
        struct fol f;
        needed_event = dsdn_head(dsdn_engine_state(net_state(&net, 23)))->event_count - before;
        open_with(
            &f, (struct dsdn_retention){.period_ms = retention.period_ms, .oldest_needed = needs_one_event});
        need(turn(&f, height_of(55)));
        assert_int_equal(first_of(&f), before ? FIRST_CUT : 24);
        fol_close(&f);
    }
}

static void test_a_missing_checkpoint_is_reported_once(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, height_of(40)));
    assert_int_equal(unlink(sub(&f.dir, "checkpoints/000000000023.checkpoint").text), 0);
    for (uint64_t i = 41; i < 64; i++) need(turn(&f, height_of(i)));
    assert_int_equal(first_of(&f), FIRST_CUT);
    assert_int_equal(f.seen[DSDN_FOLLOW_ALARM], 1);
    assert_int_equal(f.alarm.code, DSDN_E_NOT_FOUND);
    fol_close(&f);
}

/* Batches 0 to 4 are in one segment already, so the first cut point is at 8. */
static void test_a_cut_point_needs_the_start_of_a_segment(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, (struct dsdn_retention){0});
    need(turn(&f, height_of(FIRST_CUT)));
    restart_with(&f, retention);
    need(turn(&f, height_of(40)));
    assert_int_equal(first_of(&f), 8);
    fol_close(&f);
}

static void test_an_unreadable_checkpoint_is_no_cut_point(void **state)
{
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, height_of(12)));
    struct path file = sub(&f.dir, "checkpoints/000000000003.checkpoint");
    flip(&file, 0);
    restart_with(&f, retention);
    need(turn(&f, height_of(45)));
    assert_int_equal(first_of(&f), 16);
    assert_int_equal(f.seen[DSDN_FOLLOW_ALARM], 0);
    fol_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_keeps_one_to_two_periods),
        cmocka_unit_test(test_keeps_everything_without_a_period),
        cmocka_unit_test(test_keeps_events_that_are_needed),
        cmocka_unit_test(test_keeps_batches_that_are_unread),
        cmocka_unit_test(test_never_starts_at_a_damaged_checkpoint),
        cmocka_unit_test(test_survives_losing_derived_files),
        cmocka_unit_test(test_store_refuses_and_tells_readers),
        cmocka_unit_test(test_rolls_back_across_a_cut_point),
        cmocka_unit_test(test_interrupted_at_every_call),
        cmocka_unit_test(test_a_switch_keeps_the_period),
        cmocka_unit_test(test_may_start_at_the_oldest_needed_event),
        cmocka_unit_test(test_a_missing_checkpoint_is_reported_once),
        cmocka_unit_test(test_a_cut_point_needs_the_start_of_a_segment),
        cmocka_unit_test(test_an_unreadable_checkpoint_is_no_cut_point),
    };
    make_chain();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return failed;
}

/* link: --wrap=follower_state --wrap=clock_ticks --wrap=workers_add --wrap=statvfs --wrap=dsdn_node_trouble
 * --wrap=dsdn_chunks_scrub --wrap=dsdn_chunks_scrub_budget --wrap=dsdn_chunks_expire --wrap=dsdn_chunks_orphans
 * --wrap=dsdn_chunks_tidy_pins --wrap=dsdn_chunks_empty_trash --wrap=dsdn_door_tidy --wrap=dsdn_door_discard */
/* What a node does now and then: when it scrubs, which files it takes for orphans, and what it says about its disk. */
#include "tests/support/rent_util.h"

#include "products/network/node/private.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#include <sys/statvfs.h>

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, HELD = 0, ELSEWHERE, UNKNOWN, CONTENTS };

static struct chain chain;
static struct node_service node;

static struct {
    struct path dir;
    struct node_options options;
    uint64_t ticks;
    struct work_item *jobs[8];
    unsigned job_cnt;
    bool read_only;
    unsigned free_mib;
    int chunk_trouble, scrub_error, expire_error, statvfs_errno;
    struct dsdn_chunks_scrubbed scrubbed;
    struct dsdn_chunks_orphans orphans;

    char calls[128]; /* since the last step */
    uint64_t scrub_ms, budget, orphans_ms, dropped;
    uint8_t contents[CONTENTS][32];
    bool wanted[CONTENTS], kept[CONTENTS];
    enum dsdn_pin_use uses[CONTENTS];
} t;

static void note(const char *call)
{
    snprintf(t.calls + strlen(t.calls), 16, "%s%s", *t.calls ? " " : "", call);
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(void, workers_add, (struct workers *w, enum work_kind kind, struct work_item *item))
{
    (void)w;
    assert_int_equal(kind, WORK_SCRUB);
    t.jobs[t.job_cnt++] = item;
}

INSTEAD(int, statvfs, (const char *path, struct statvfs *about))
{
    *about = (struct statvfs){.f_flag = t.read_only ? ST_RDONLY : ST_NOSUID, .f_frsize = 1 << 20, .f_blocks = 4096, .f_bavail = t.free_mib};
    errno = t.statvfs_errno;
    return (void)path, errno ? -1 : 0;
}

INSTEAD(bool, dsdn_node_trouble, (const struct dsdn_node *n, uint32_t *at, struct dsdn_node_trouble *out))
{
    *out = (struct dsdn_node_trouble){.code = *at ? t.chunk_trouble : DSDN_E_PROOF, .why = "the quota"};
    return (void)n, (*at)++ < 2;
}

INSTEAD(uint64_t, dsdn_chunks_scrub_budget, (struct dsdn_chunks *store, uint64_t elapsed_ms))
{
    return (void)store, elapsed_ms;
}

INSTEAD(int, dsdn_chunks_scrub, (struct dsdn_chunks *store, uint64_t time_ms, uint64_t budget, struct dsdn_chunks_scrubbed *out, ERROR))
{
    (void)store;
    note("scrub");
    t.scrub_ms = time_ms;
    t.budget = budget;
    *out = t.scrubbed;
    return t.scrub_error ? dsdn_fail(why, t.scrub_error, "bad sector") : DSDN_OK;
}

INSTEAD(int, dsdn_chunks_expire, (struct dsdn_chunks *store, uint64_t time_ms, struct dsdn_chunks_expired *out, ERROR))
{
    (void)store, (void)out;
    dsdn_fail(why, DSDN_E_NOT_FOUND, "a harmless lookup");
    assert_int_equal(time_ms, t.scrub_ms);
    note("expire");
    return t.expire_error;
}

INSTEAD(int, dsdn_chunks_orphans, (struct dsdn_chunks *store, uint64_t time_ms, bool (*wanted)(void *, const uint8_t[32]), void *self,
                                   struct dsdn_chunk_entry *entries, uint32_t cap, struct dsdn_chunks_orphans *out, ERROR))
{
    (void)store, (void)why;
    note("orphans");
    t.orphans_ms = time_ms;
    for (int i = 0; i < CONTENTS; i++) t.wanted[i] = wanted(self, t.contents[i]);
    for (uint32_t i = 0; i < cap; i++) dsdn_store64(entries[i].chunk, i);
    *out = t.orphans;
    t.dropped = 0;
    return DSDN_OK;
}

INSTEAD(void, dsdn_door_discard, (struct dsdn_door *door, const struct dsdn_state *s, struct drop *files, uint32_t cnt))
{
    (void)door, (void)s;
    for (const struct drop *f = files; f < files + cnt; f++, t.dropped++)
        assert_true(f->is_orphan && !f->purges && f->time_ms == t.scrub_ms && dsdn_load64(f->content) == t.dropped);
}

INSTEAD(int, dsdn_chunks_tidy_pins,
        (struct dsdn_chunks *store, uint64_t time_ms, enum dsdn_pin_use (*use)(void *, const uint8_t[32]), void *self, ERROR))
{
    (void)store;
    assert_int_equal(time_ms, t.scrub_ms);
    note("pins");
    for (int i = 0; i < CONTENTS; i++) t.uses[i] = use(self, t.contents[i]);
    return call_fails("pins", why);
}

INSTEAD(int, dsdn_chunks_empty_trash, (struct dsdn_chunks *store, uint64_t time_ms, bool (*wanted)(void *, const uint8_t[32]), void *self, ERROR))
{
    (void)store, (void)why;
    assert_int_equal(time_ms, t.scrub_ms);
    note("trash");
    for (int i = 0; i < CONTENTS; i++) t.kept[i] = wanted(self, t.contents[i]);
    return DSDN_OK;
}

INSTEAD(void, dsdn_door_tidy, (struct dsdn_door *door, const struct dsdn_state *s))
{
    (void)door, (void)s;
    note("door");
}

static int set_up(void **state)
{
    (void)state;
    memset(&t, 0, sizeof t);
    rent_open(&chain, (struct chain_options){.level = 2});
    chain_at(&chain, T0 + 5);
    t.dir = scratch_make();
    t.ticks = 1000;
    t.options.host.data = t.dir.text;
    t.free_mib = 2048;
    node = (struct node_service){.options = &t.options, .key = chain.keys[NODE_0]};
    const struct dsdn_chunks_options store = {.node = node.key.public_key, .genesis = node.key.public_key, .reserve_bytes = 4096};
    assert_int_equal(dsdn_chunks_create(sub(&t.dir, "chunks").text, &store, NULL), 0);
    assert_int_equal(dsdn_chunks_open(sub(&t.dir, "chunks").text, &store, &node.store, NULL, NULL), 0);
    node.node = dsdn_node_new(&(struct dsdn_node_options){.genesis = store.genesis, .key = &node.key});
    node.host.lines = logged_lines();
    node.host.phase = HOST_LIVE;
    node.host.has_state = true;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_node_free(node.node);
    dsdn_chunks_close(node.store);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

static void finish_jobs(void)
{
    for (unsigned i = 0; i < t.job_cnt; i++) {
        t.jobs[i]->run(t.jobs[i]);
        t.jobs[i]->done(t.jobs[i]);
    }
    t.job_cnt = 0;
}

/* Returns what was done to the store. */
static const char *step_after(uint64_t ms)
{
    *t.calls = 0;
    t.ticks += ms;
    upkeep_step(&node);
    finish_jobs();
    return t.calls;
}

#define TIDY  "door scrub expire"
#define SWEEP " orphans pins trash"

static void it_scrubs_each_minute_and_sweeps_each_hour(void **state)
{
    (void)state;
    t.scrubbed = (struct dsdn_chunks_scrubbed){.cnt = 2, .bytes = 30, .lost_cnt = 1};
    assert_string_equal(step_after(0), TIDY SWEEP);
    assert_true(!t.budget && t.scrub_ms == T0 + 5 && t.orphans_ms == T0 + 5);
    assert_string_equal(step_after(MINUTE_MS - 1), "");
    assert_string_equal(step_after(1), TIDY);
    assert_int_equal(t.budget, MINUTE_MS);
    assert_true(node.upkeep.read_cnt == 4 && node.upkeep.read_bytes == 60);
    assert_string_equal(step_after(HOUR_MS - MINUTE_MS - 1), TIDY);
    assert_string_equal(step_after(MINUTE_MS), TIDY SWEEP);
    assert_string_equal(step_after(HOUR_MS), TIDY SWEEP);
}

static void nothing_is_removed_by_an_old_state(void **state)
{
    (void)state;
    node.host.phase = HOST_CATCHING_UP;
    assert_string_equal(step_after(0), "");
    node.host.phase = HOST_STALLED;
    node.host.has_state = false;
    assert_string_equal(step_after(0), "");
    node.host.has_state = true;
    assert_string_equal(step_after(0), TIDY SWEEP);
}

static void a_full_disk_does_not_keep_space_from_being_freed(void **state)
{
    (void)state;
    t.scrub_error = DSDN_E_NO_SPACE;
    t.orphans = (struct dsdn_chunks_orphans){.cnt = 1};
    assert_string_equal(step_after(0), TIDY SWEEP);
    assert_int_equal(node.upkeep.failed.code, DSDN_E_NO_SPACE);
    t.scrub_error = DSDN_E_IO;
    assert_string_equal(step_after(HOUR_MS), "door scrub");
}

static void one_step_runs_at_a_time(void **state)
{
    (void)state;
    upkeep_step(&node);
    t.ticks += HOUR_MS;
    upkeep_step(&node);
    assert_int_equal(t.job_cnt, 2); /* the step, and a look at the disk */
    finish_jobs();
}

static void a_full_scrub_goes_on_until_nothing_is_left(void **state)
{
    (void)state;
    step_after(0);
    for (uint64_t round = 1; round <= 2; round++) { /* the log's time stands still */
        upkeep_all(&node);
        t.scrubbed.cnt = 1;
        assert_string_equal(step_after(1), "scrub" SWEEP);
        assert_true(t.scrub_ms == T0 + 5 + round && t.budget == 256 << 20);
        assert_int_equal(t.orphans_ms, t.scrub_ms + DSDN_CHUNKS_ORPHAN_MS - 5000);
        t.scrubbed = (struct dsdn_chunks_scrubbed){.lost_cnt = 1};
        assert_string_equal(step_after(1), "scrub");
        t.scrubbed.lost_cnt = 0;
        t.scrub_error = DSDN_E_IO;
        assert_string_equal(step_after(1), "scrub");
        t.scrub_error = DSDN_OK;
        assert_false(logged("all chunks were scrubbed"));
        assert_string_equal(step_after(1), "scrub");
        assert_true(logged("all chunks were scrubbed"));
        assert_string_equal(step_after(1), "");
    }
}

static void the_hourly_sweep_waits_for_a_full_scrub(void **state)
{
    (void)state;
    upkeep_all(&node);
    t.scrubbed.cnt = 1;
    step_after(0);
    assert_string_equal(step_after(HOUR_MS), TIDY);
    t.scrubbed.cnt = 0;
    step_after(1);
    assert_string_equal(step_after(MINUTE_MS), TIDY SWEEP);
}

static void a_request_during_the_last_step_is_not_lost(void **state)
{
    (void)state;
    upkeep_all(&node);
    upkeep_step(&node);
    upkeep_all(&node);
    finish_jobs();
    assert_true(node.upkeep.all);
    assert_string_equal(step_after(1), "scrub" SWEEP);
    assert_false(node.upkeep.all);
}

static void the_trash_keeps_what_still_exists_elsewhere(void **state)
{
    struct file files[12];
    (void)state;
    gives(OK, rent_pay(&chain, BOB, BOB, TOKEN));
    for (uint32_t i = 0; i < 12; i++) {
        file_store(&chain, &files[i], BOB, i + 1, 1);
        bool is_held = dsdn_query_replica(chain_state(&chain), files[i].row, dsdn_node_find(chain_state(&chain), node.key.public_key)) != DSDN_NO_ROW;
        dsdn_sha256(files[i].block, FILE_SIZE, t.contents[is_held ? HELD : ELSEWHERE]);
    }
    step_after(0);
    assert_true(t.wanted[HELD] && !t.wanted[ELSEWHERE] && !t.wanted[UNKNOWN]);
    assert_true(t.kept[HELD] && t.kept[ELSEWHERE] && !t.kept[UNKNOWN]);
    assert_true(t.uses[HELD] == DSDN_PIN_REPLICA && t.uses[ELSEWHERE] == DSDN_PIN_SPARE && t.uses[UNKNOWN] == DSDN_PIN_UNUSED);
}

static void many_orphans_stay_unless_the_node_has_left(void **state)
{
    static const struct {
        uint64_t cnt;
        bool too_many, left;
        uint64_t dropped;
    } cases[] = {{16, true, false, 16}, {17, true, false, 0}, {17, false, false, 17}, {17, true, true, 17}, {1500, false, false, 1024}};
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dsdn_node_edit_indexed(s, dsdn_node_find(s, node.key.public_key))->status = cases[i].left ? DSDN_NODE_CLOSED : DSDN_NODE_ACTIVE;
        dsdn_state_settle(s);
        t.orphans = (struct dsdn_chunks_orphans){.cnt = cases[i].cnt, .too_many = cases[i].too_many};
        step_after(HOUR_MS);
        assert_int_equal(t.dropped, cases[i].dropped);
        assert_int_equal(node.upkeep.orphans.on, !cases[i].dropped);
    }
    t.ticks += HOUR_MS;
    upkeep_step(&node);
    node.host.phase = HOST_CATCHING_UP;
    finish_jobs();
    assert_int_equal(t.dropped, 0);
}

static void expect_disk(const char *text)
{
    step_after(2000);
    assert_int_equal(node.upkeep.disk.on, text != NULL);
    if (text && !strstr(node.upkeep.disk.message, text)) fail_msg("no \"%s\" in: %s", text, node.upkeep.disk.message);
}

/* Each further problem is more serious than those before. */
static void the_most_serious_trouble_of_the_disk_is_given(void **state)
{
    (void)state;
    expect_disk(NULL);
    t.chunk_trouble = DSDN_E_NO_SPACE;
    step_after(1999);
    assert_false(node.upkeep.disk.on);
    expect_disk("not enough space for a chunk: the quota");
    t.scrub_error = DSDN_E_IO;
    assert_string_equal(step_after(HOUR_MS), "door scrub");
    expect_disk("bad sector");
    t.read_only = true;
    expect_disk("is read-only");
    assert_int_equal(unlink(sub(&t.dir, "chunks/store.id").text), 0);
    expect_disk("the chunk store is missing");

    spew_private(sub(&t.dir, "chunks/store.id").text, "id");
    t.read_only = false;
    t.scrub_error = t.chunk_trouble = DSDN_OK;
    step_after(MINUTE_MS);
    expect_disk(NULL);
}

static void a_node_declines_chunks_while_the_largest_would_not_fit(void **state)
{
    (void)state;
    t.free_mib = 1024 + 63;
    expect_disk("not enough space for new chunks");
    assert_true(node.disk.declines);
    t.free_mib++;
    expect_disk(NULL);
    assert_false(node.disk.declines);
}

static void a_failed_write_is_reported_until_a_write_succeeds(void **state)
{
    const struct path obstacle = sub(&t.dir, "chunks/staging/write-test");
    (void)state;
    assert_int_equal(mkdir(obstacle.text, 0700), 0);
    disk_note_failure(&node, &(struct dsdn_error){.code = DSDN_E_IO, .message = "bad cable"});
    step_after(MINUTE_MS);
    expect_disk("chunks/staging");
    assert_true(node.disk.declines);
    assert_int_equal(rmdir(obstacle.text), 0);
    expect_disk(NULL);
    assert_false(node.disk.declines);

    disk_note_failure(&node, &(struct dsdn_error){.code = DSDN_E_IO, .message = "bad cable"});
    expect_disk("bad cable");
    step_after(MINUTE_MS);
    expect_disk(NULL);
}

static void a_skipped_chunk_is_reported_and_stops_nothing(void **state)
{
    (void)state;
    t.scrub_error = DSDN_E_AGAIN;
    assert_string_equal(step_after(0), TIDY SWEEP);
    expect_disk("bad sector");
    upkeep_all(&node);
    assert_string_equal(step_after(1), "scrub" SWEEP);
    assert_true(!node.upkeep.all && logged("not all chunks could be scrubbed: bad sector"));
}

static void a_failed_expiry_ends_the_step(void **state)
{
    (void)state;
    t.expire_error = DSDN_E_IO;
    assert_string_equal(step_after(0), TIDY);
    assert_int_equal(node.upkeep.failed.code, DSDN_E_IO);
}

static void a_file_system_that_cannot_be_queried_is_reported(void **state)
{
    (void)state;
    t.statvfs_errno = EIO;
    expect_disk("querying the file system");
}

static void the_trash_is_kept_if_pins_cannot_be_tidied(void **state)
{
    (void)state;
    fail_named("pins", DSDN_E_IO);
    assert_string_equal(step_after(0), TIDY " orphans pins");
    expect_disk("pins");
}

static void the_warning_about_orphans_lasts_until_the_next_sweep(void **state)
{
    (void)state;
    node.key = chain.keys[DAVE]; /* not registered */
    t.orphans = (struct dsdn_chunks_orphans){.cnt = 17, .stored_cnt = 20, .too_many = true};
    step_after(0);
    step_after(MINUTE_MS);
    assert_true(!t.dropped && node.upkeep.orphans.on && logged("17 of 20 stored"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(it_scrubs_each_minute_and_sweeps_each_hour),
        TEST(nothing_is_removed_by_an_old_state),
        TEST(a_full_disk_does_not_keep_space_from_being_freed),
        TEST(one_step_runs_at_a_time),
        TEST(a_full_scrub_goes_on_until_nothing_is_left),
        TEST(a_request_during_the_last_step_is_not_lost),
        TEST(the_trash_keeps_what_still_exists_elsewhere),
        TEST(the_hourly_sweep_waits_for_a_full_scrub),
        TEST(many_orphans_stay_unless_the_node_has_left),
        TEST(the_most_serious_trouble_of_the_disk_is_given),
        TEST(a_node_declines_chunks_while_the_largest_would_not_fit),
        TEST(a_failed_write_is_reported_until_a_write_succeeds),
        TEST(a_skipped_chunk_is_reported_and_stops_nothing),
        TEST(a_failed_expiry_ends_the_step),
        TEST(a_file_system_that_cannot_be_queried_is_reported),
        TEST(the_trash_is_kept_if_pins_cannot_be_tidied),
        TEST(the_warning_about_orphans_lasts_until_the_next_sweep),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

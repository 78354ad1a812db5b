/* link: --wrap=dsdn_checkpoint_restore --wrap=dsdn_checkpoint_write --wrap=dsdn_replay */
/* A follower switches to a checkpoint that is ahead of its log, loses nothing if it is killed meanwhile, and
 * never goes back.  It keeps the checkpoints whose roots are declared. */
#include "tests/support/io_calls.h" /* before the global `error` is declared */

#include "tests/support/follow_util.h"
#include "tests/support/io_fault.h"

#include "sinks/join/declare.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow/follow_internal.h"
#include "statemachine/replay.h"
#include "statemachine/settled.h"

enum { LAST = 150, AWAY = 120, EARLY = 3, LATE = 18, EVERY = 5 };

static struct net net;
static int tip;

struct scene {
    struct fol f;
    struct path home, early, late;
    uint8_t early_root[32], late_root[32];
    uint64_t batches; /* in the log before the switch */
};

static void write_state(int node, const struct path *file, uint8_t root[32])
{
    struct dsdn_checkpoint_info info;
    need(dsdn_checkpoint_write(net_state(&net, node), (struct dsdn_view){net.genesis.bytes, net.genesis.len}, 1,
                               &dsdn_io_system, file->text, &info, &error));
    memcpy(root, info.roots.state, 32);
}

/* Nodes are numbered like batches.  The follower has read up to AWAY and is closed. */
static void scene_open(struct scene *s)
{
    memset(s, 0, sizeof *s);
    s->home = scratch_make();
    s->early = sub(&s->home, "early");
    s->late = sub(&s->home, "late");
    write_state(EARLY, &s->early, s->early_root);
    write_state(LATE, &s->late, s->late_root);
    s->f.net = &net;
    s->f.dir = sub(&s->home, "log");
    s->f.options = (struct dsdn_follow_options){.catalogue = &dsdn_catalogue,
                                                .dir = s->f.dir.text,
                                                .genesis = {net.genesis.bytes, net.genesis.len},
                                                .advance = true,
                                                .attested = true};
    fol_start(&s->f);
    fol_read(&s->f, AWAY);
    need(dsdn_follow_sync(s->f.f, &error));
    s->batches = s->f.next;
    s->f.chain[LATE] = LATE;
    fol_stop(&s->f);
}

static void scene_close(struct scene *s)
{
    if (s->f.f) fol_stop(&s->f);
    scratch_remove(&s->home);
}

static struct dsdn_store_info log_in(const struct path *dir)
{
    struct dsdn_store *store;
    struct dsdn_store_info info;
    need(dsdn_store_open(dir->text, NULL, &store, NULL, &error));
    dsdn_store_info(store, &info);
    dsdn_store_close(store);
    return info;
}

static void reaches_the_tip(struct fol *f)
{
    struct dsdn_roots roots;
    uint8_t root[32];
    f->next = f->settled = LATE + 1;
    assert_true(dsdn_follow_want(f->f) > AWAY);
    fol_read(f, LAST);
    fol_root(f, root);
    need(dsdn_engine_root(net_state(&net, tip), 1, &roots, &error));
    assert_memory_equal(root, roots.state, 32);
}

static void test_only_forward(void **state)
{
    struct scene s;
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    assert_int_equal(dsdn_follow_switch(s.f.f, s.early.text, s.early_root, &error), DSDN_E_USAGE);
    assert_int_equal(dsdn_follow_switch(s.f.f, s.late.text, s.early_root, &error), DSDN_E_ROOT);
    assert_int_equal(log_in(&s.f.dir).next_sequence, s.batches);
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));

    /* An option that stayed on the command line, while the new log is still empty and has lost its index. */
    fol_stop(&s.f);
    assert_int_equal(unlink(sub(&s.f.dir, "index/data.mdb").text), 0);
    s.f.options.trusted = s.early.text;
    s.f.options.trusted_root = s.early_root;
    s.f.settled = 0;
    fol_start(&s.f);
    assert_int_equal(s.f.next, LATE + 1);
    reaches_the_tip(&s.f);
    scene_close(&s);
}

static int switch_restored(struct scene *s, const struct path *restored, const uint8_t root[32])
{
    struct dsdn_engine_options options = dsdn_follow_engine_options(s->f.f);
    struct dsdn_engine *engine;
    need(dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.engine = &options}, &dsdn_io_system,
                                 restored->text, &engine, NULL, &error));
    return dsdn_follow_switch_restored(s->f.f, s->late.text, root, engine, &error);
}

static void test_takes_a_restored_state_and_its_file(void **state)
{
    struct scene s;
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    assert_int_equal(switch_restored(&s, &s.late, s.early_root), DSDN_E_ROOT);
    assert_int_equal(switch_restored(&s, &s.early, s.early_root), DSDN_E_ROOT);
    need(switch_restored(&s, &s.late, s.late_root));
    assert_int_not_equal(access(s.late.text, F_OK), 0);
    fol_stop(&s.f);
    s.f.settled = 0;
    fol_start(&s.f);
    assert_int_equal(s.f.next, LATE + 1);
    reaches_the_tip(&s.f);
    scene_close(&s);
}

static void test_keeps_one_old_log(void **state)
{
    static const char *const others[] = {"log.before-mine", "log.before-00000000000x",
                                         "log.before-000000000002.saved", "logs.before-00000000002"};
    struct scene s;
    (void)state;
    scene_open(&s);
    struct path older = sub(&s.home, "log.before-000000000002"), kept = sub(&s.home, "log.before-000000000019");
    assert_int_equal(mkdir(older.text, 0700), 0);
    spew(sub(&older, "follow").text, NULL, 0);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_int_equal(mkdir(sub(&s.home, others[i]).text, 0700), 0);
    fol_start(&s.f);
    assert_int_equal(dsdn_follow_switch(s.f.f, s.late.text, s.early_root, &error), DSDN_E_ROOT);
    assert_int_equal(access(older.text, F_OK), 0);
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    assert_int_not_equal(access(older.text, F_OK), 0);
    assert_int_equal(log_in(&kept).next_sequence, s.batches);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_int_equal(access(sub(&s.home, others[i]).text, F_OK), 0);
    scene_close(&s);
}

static void test_killed_at_every_call(void **state)
{
    uint64_t at = 1;
    (void)state;
    for (bool hit = true; hit; at += test_stride()) {
        struct fault *fault = fault_new();
        struct scene s;
        scene_open(&s);
        s.f.options.io = &fault->io;
        fol_start(&s.f);
        fault->kind = FAULT_CRASH;
        fault->fail_at = fault->calls + at;
        (void)dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error);
        hit = fault->hit;
        fol_stop(&s.f);
        fault_free(fault);

        s.f.options.io = NULL;
        s.f.settled = 0;
        fol_start(&s.f);
        if (s.f.next != LATE + 1) assert_int_equal(log_in(&s.f.dir).next_sequence, s.batches);
        fol_stop(&s.f);
        s.f.options.trusted = s.late.text;
        s.f.options.trusted_root = s.late_root;
        s.f.settled = 0;
        fol_start(&s.f);
        reaches_the_tip(&s.f);
        struct path old = sub(&s.home, "log.before-000000000019");
        assert_int_equal(log_in(&old).next_sequence, s.batches);
        scene_close(&s);
    }
    assert_true(at > 20);
}

static void test_declares_settled_roots_only(void **state)
{
    struct scene s;
    struct dsdn_declared due;
    struct dsdn_roots roots;
    struct dsdn_declarer declarer = {0}, stranger = {0};
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    for (uint64_t height = AWAY; height <= LAST; height++) {
        fol_read(&s.f, height);
        assert_true(dsdn_declare_due(s.f.f, dsdn_engine_state(dsdn_follow_engine(s.f.f)), NULL, &due));
        assert_int_equal(due.sequence, (s.f.settled - 1) / EVERY * EVERY);
        need(dsdn_engine_root(net_state(&net, (int)due.sequence), 1, &roots, &error));
        assert_memory_equal(due.root, roots.state, 32);
    }
    assert_int_equal(dsdn_declarer_next(&stranger, s.f.f, &net.user[0], 0).len, 0);
    assert_true(dsdn_declarer_next(&declarer, s.f.f, &net.member[0], 0).len > 0);
    assert_int_equal(dsdn_declarer_next(&declarer, s.f.f, &net.member[0], 1000).len, 0);
    assert_true(dsdn_declarer_next(&declarer, s.f.f, &net.member[0], 60000).len > 0);
    scene_close(&s);
}

/* A root that was taken on trust is not this follower's to declare. */
static void test_does_not_repeat_a_root(void **state)
{
    struct scene s;
    struct dsdn_declared due;
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    write_state(4 * EVERY, &s.late, s.late_root);
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    assert_false(dsdn_declare_due(s.f.f, dsdn_engine_state(dsdn_follow_engine(s.f.f)), NULL, &due));
    scene_close(&s);
}

static void test_one_batch_ahead_is_enough(void **state)
{
    struct scene s;
    struct dsdn_follow_status status;
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    write_state((int)s.batches - 1, &s.late, s.late_root);
    assert_int_equal(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error), DSDN_E_USAGE);
    assert_int_equal(scratch_count(s.home.text), 3);
    for (uint64_t switches = 1; switches <= 2; switches++) {
        write_state((int)(s.batches + switches) - 1, &s.late, s.late_root);
        need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
        dsdn_follow_status(s.f.f, &status);
        assert_int_equal(status.first, s.batches + switches);
        assert_int_equal(status.rollbacks, switches);
        /* The empty log of the second round does not replace the one with batches. */
        struct path kept = sub(&s.home, "log.before-000000000011");
        assert_int_equal(log_in(&kept).next_sequence, s.batches);
        assert_int_equal(scratch_count(s.home.text), 4);
    }
    scene_close(&s);
}

static void test_a_directory_name_that_ends_in_a_slash(void **state)
{
    struct scene s;
    (void)state;
    scene_open(&s);
    s.f.dir = sub(&s.home, "log//");
    fol_start(&s.f);
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    reaches_the_tip(&s.f);
    scene_close(&s);
}

static void test_both_renames_are_durable_or_the_follower_halts(void **state)
{
    static const char *const failing[] = {NULL, "rename log", "names .", "rename log.new"};
    (void)state;
    for (size_t i = 0; i < sizeof failing / sizeof *failing; i++) {
        struct scene s;
        scene_open(&s);
        calls.dir = s.home;
        s.f.options.io = &calls_io;
        fol_start(&s.f);
        calls_begin(0);
        calls.fail_on = failing[i];
        assert_int_equal(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error),
                         i ? DSDN_E_IO : DSDN_OK);
        assert_int_equal(dsdn_follow_want(s.f.f) == DSDN_HEIGHT_NONE, i > 0);
        if (!i) assert_non_null(strstr(calls.done, "rename log, names ., rename log.new, names ."));
        fol_stop(&s.f);
        s.f.settled = 0;
        calls_begin(0);
        fol_start(&s.f);
        assert_int_equal(s.f.next == LATE + 1, i != 1);
        assert_int_equal(strstr(calls.done, "rename log.new, names .") != NULL, i > 1);
        scene_close(&s);
    }
}

static void test_a_moved_checkpoint_is_durable(void **state)
{
    struct scene s;
    (void)state;
    scene_open(&s);
    s.f.options.io = &calls_io;
    fol_start(&s.f);
    calls_begin(0);
    need(switch_restored(&s, &s.late, s.late_root));
    assert_non_null(strstr(calls.done, "sync late, rename late, names checkpoints"));
    scene_close(&s);
}

static void test_a_checkpoint_that_cannot_be_moved_is_written_again(void **unused)
{
    static const char *const failing[] = {"sync late", "rename late", "names checkpoints"};
    (void)unused;
    for (size_t i = 0; i < sizeof failing / sizeof *failing; i++) {
        struct scene s;
        scene_open(&s);
        s.f.options.io = &calls_io;
        fol_start(&s.f);
        calls_begin(0);
        calls.fail_on = failing[i];
        need(switch_restored(&s, &s.late, s.late_root));
        assert_non_null(strstr(calls.done, ".checkpoint.tmp, names checkpoints"));
        fol_stop(&s.f);
        s.f.settled = 0;
        s.f.options.trusted = "/no/such/state"; /* a log that has switched no longer needs it */
        s.f.options.trusted_root = s.early_root;
        fol_start(&s.f);
        assert_int_equal(s.f.next, LATE + 1);
        scene_close(&s);
    }
}

static void test_only_an_existing_log_excuses_an_unfinished_switch(void **unused)
{
    struct scene s;
    (void)unused;
    scene_open(&s);
    s.f.options.io = &calls_io;
    assert_int_equal(mkdir(sub(&s.home, "log.new").text, 0700), 0);
    for (int exists = 0; exists < 2; exists++) {
        calls_begin(0);
        calls.fail_on = "rename log.new";
        calls.error = exists ? EEXIST : EIO;
        assert_int_equal(dsdn_follow_open(&s.f.options, &s.f.f, NULL, &error), exists ? DSDN_OK : DSDN_E_IO);
    }
    scene_close(&s);
}

static void test_a_relative_directory_loses_its_older_copy(void **unused)
{
    struct scene s;
    int before = open(".", O_RDONLY | O_CLOEXEC);
    (void)unused;
    scene_open(&s);
    assert_true(chdir(s.home.text) == 0 && mkdir("log.before-000000000002", 0700) == 0);
    s.f.options.dir = "log";
    fol_start(&s.f);
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    assert_int_not_equal(access("log.before-000000000002", F_OK), 0);
    fol_stop(&s.f);
    assert_true(fchdir(before) == 0 && close(before) == 0);
    scene_close(&s);
}

static void test_both_logs_are_durable_before_they_are_renamed(void **state)
{
    struct scene s;
    uint64_t settled;
    (void)state;
    scene_open(&s);
    fol_start(&s.f);
    fol_read(&s.f, AWAY + 4);
    assert_true(s.f.f->unsynced_batches > 0);
    s.f.f->refused = 7;
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    const struct path kept = sub(&s.home, "log.before-000000000019");
    assert_int_equal(log_in(&kept).next_sequence, s.f.next);
    assert_true(!dsdn_settled_read(kept.text, &settled, NULL) && settled == s.f.settled);
    assert_true(!dsdn_settled_read(s.f.dir.text, &settled, NULL) && settled == LATE + 1);
    assert_int_equal(s.f.f->refused, 7);
    scene_close(&s);
}

static void test_the_size_of_the_checkpoint_paces_the_next_one(void **state)
{
    (void)state;
    for (int restored = 0; restored < 2; restored++) {
        struct scene s;
        struct stat file;
        scene_open(&s);
        fol_start(&s.f);
        assert_int_equal(stat(s.late.text, &file), 0);
        need(restored ? switch_restored(&s, &s.late, s.late_root)
                      : dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
        assert_int_equal(s.f.f->checkpoint_bytes, file.st_size);
        scene_close(&s);
    }
}

static void test_a_restored_state_of_another_network_is_refused(void **state)
{
    static struct net other;
    struct scene s;
    (void)state;
    scene_open(&s);
    net_open(&other, true, NULL);
    fol_open(&s.f, &other);
    assert_int_equal(switch_restored(&s, &s.late, s.late_root), DSDN_E_WRONG_GENESIS);
    assert_non_null(strstr(error.message, "the trusted state belongs to another network"));
    fol_close(&s.f);
    net_close(&other);
    scene_close(&s);
}

static void test_a_switch_removes_no_newer_log_and_follows_no_link(void **state)
{
    struct scene s;
    (void)state;
    scene_open(&s);
    const struct path newer = sub(&s.home, "log.before-000000000020"), link = sub(&s.home, "log.new");
    fol_start(&s.f);
    assert_false(mkdir(newer.text, 0700) || symlink(newer.text, link.text));
    spew_private(sub(&newer, "file").text, "");
    need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
    assert_int_equal(scratch_count(newer.text), 1);
    scene_close(&s);
}

/* ---- options ---- */

static unsigned restore_threads, write_threads, replay_threads, unverified_cnt;

__typeof__(dsdn_checkpoint_restore) __real_dsdn_checkpoint_restore, __wrap_dsdn_checkpoint_restore;
int __wrap_dsdn_checkpoint_restore(const struct dsdn_catalogue *c, const struct dsdn_checkpoint_options *o,
                                   const struct dsdn_io *io, const char *path, struct dsdn_engine **e,
                                   struct dsdn_checkpoint_info *info, struct dsdn_error *why)
{
    struct dsdn_checkpoint_options alone = *o;
    alone.threads = 1;
    restore_threads = o->threads;
    unverified_cnt += o->skip_verify;
    return __real_dsdn_checkpoint_restore(c, &alone, io, path, e, info, why);
}

__typeof__(dsdn_checkpoint_write) __real_dsdn_checkpoint_write, __wrap_dsdn_checkpoint_write;
int __wrap_dsdn_checkpoint_write(struct dsdn_engine *e, struct dsdn_view genesis, unsigned threads,
                                 const struct dsdn_io *io, const char *path,
                                 struct dsdn_checkpoint_info *info, struct dsdn_error *why)
{
    write_threads = threads;
    return __real_dsdn_checkpoint_write(e, genesis, 1, io, path, info, why);
}

__typeof__(dsdn_replay) __real_dsdn_replay, __wrap_dsdn_replay;
int __wrap_dsdn_replay(struct dsdn_engine *e, struct dsdn_source *source, const struct dsdn_replay_options *o,
                       struct dsdn_replay_result *result, struct dsdn_error *why)
{
    struct dsdn_replay_options alone = *o;
    replay_threads = o->jobs;
    alone.jobs = 1;
    return __real_dsdn_replay(e, source, &alone, result, why);
}

static void test_the_seed_and_the_threads_are_passed_on(void **state)
{
    static const unsigned cases[][3] = {
        /* jobs, threads that restore, threads that write */ {1, 1, 1}, {2, 2, 2}, {17, 16, 17}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct scene s;
        scene_open(&s);
        s.f.options.jobs = cases[i][0];
        s.f.options.hash_seed = 77;
        fol_start(&s.f);
        assert_true(replay_threads == cases[i][0] && restore_threads == cases[i][1] &&
                    dsdn_engine_seed(s.f.f->engine) == 77);
        need(dsdn_follow_switch(s.f.f, s.late.text, s.late_root, &error));
        assert_true(write_threads == cases[i][2] && restore_threads == cases[i][1] &&
                    dsdn_engine_seed(s.f.f->engine) == 77);
        fol_stop(&s.f);
        s.f.dir = sub(&s.home, "empty");
        fol_start(&s.f);
        assert_true(dsdn_engine_seed(s.f.f->engine) == 77 && !unverified_cnt);
        scene_close(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_forward),
        cmocka_unit_test(test_takes_a_restored_state_and_its_file),
        cmocka_unit_test(test_keeps_one_old_log),
        cmocka_unit_test(test_killed_at_every_call),
        cmocka_unit_test(test_declares_settled_roots_only),
        cmocka_unit_test(test_does_not_repeat_a_root),
        cmocka_unit_test(test_one_batch_ahead_is_enough),
        cmocka_unit_test(test_a_directory_name_that_ends_in_a_slash),
        cmocka_unit_test(test_both_renames_are_durable_or_the_follower_halts),
        cmocka_unit_test(test_a_moved_checkpoint_is_durable),
        cmocka_unit_test(test_a_checkpoint_that_cannot_be_moved_is_written_again),
        cmocka_unit_test(test_only_an_existing_log_excuses_an_unfinished_switch),
        cmocka_unit_test(test_a_relative_directory_loses_its_older_copy),
        cmocka_unit_test(test_both_logs_are_durable_before_they_are_renamed),
        cmocka_unit_test(test_the_size_of_the_checkpoint_paces_the_next_one),
        cmocka_unit_test(test_a_restored_state_of_another_network_is_refused),
        cmocka_unit_test(test_a_switch_removes_no_newer_log_and_follows_no_link),
        cmocka_unit_test(test_the_seed_and_the_threads_are_passed_on),
    };
    net_open(&net, true, (const struct net_parameter[]){{"attest_every", EVERY}, {NULL, 0}});
    tip = GENESIS;
    for (uint64_t height = START + 1; height <= LAST; height++) {
        net_block(&net, height);
        if (height % 2 == 0) continue;
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = height - 1, .pool = 1});
        net_post(&net, tip, false);
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return failed;
}

/* link: dsdn_deploy dsdn_folders */
/* The plan of a backup, what its check vouches for, and what a restore gives. */
#include "products/storage/client/backup/sqlite.h"
#include "products/storage/client/folders/compare.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/loss.h"
#include "tests/support/backup_rig.h"

#include <arpa/inet.h>
#include <sqlite3.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

enum { MIB = 1 << 20 };

static void assert_restores(const char *name)
{
    RIG_OK(check());
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED(name)), hash_tree(name));
}

static void plan_two_paths(uint64_t lock_days)
{
    put("a/one", "1");
    put("a/sub/two", "2");
    put("b/three", "333");
    b.request.named.lock_s = lock_days * DAY_S;
    RIG_OK(back_up(BACKUP_EDIT, "ab"));
}

/* ---- the plan ---- */

static void a_plan_keeps_what_is_not_named(void **state)
{
    (void)state;
    put("a/cache", "x");
    put("c/four", "4");
    word_list_add(&b.request.named.excludes, "cache");
    b.request.has_keep = true;
    b.request.named.keep_ms = 365 * BACKUP_DAY_MS;
    b.request.named.days = 90;
    plan_two_paths(2);
    FAILS(USAGE, "also covers", back_up(BACKUP_EDIT, "ac"));
    b.request.has_keep = true;
    FAILS(USAGE, "the plan's lock", back_up(BACKUP_EDIT, ""));
    RIG_OK(back_up(BACKUP_EDIT, "abc"));
    assert_non_null(strstr(b.said, "the plan still excludes it"));
    pass_hours(48);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_restores("c");
    assert_true(b.locked_ms && strstr(b.chosen, "-365d"));
    assert_string_equal(content(RESTORED("a/cache")), "(missing)");

    b.request.no_lock = b.request.no_exclude = true;
    RIG_OK(back_up(BACKUP_EDIT, ""));
    assert_non_null(strstr(t.events, "W:safe"));
    assert_restores("a");
    assert_int_equal(b.locked_ms, 0);

    struct backup_home home = {.dir = "home", .bucket = "safe"};
    RIG_OK(backup_home_load(&home, &rig.error));
    assert_int_equal(home.plan.days, 90);
    backup_home_free(&home);
}

static void a_path_leaves_the_plan_only_by_name(void **state)
{
    (void)state;
    plan_two_paths(2);
    word_list_add(&b.request.drops, "%s", FULL("a/sub"));
    FAILS(USAGE, "not a path of the plan", back_up(BACKUP_EDIT, ""));
    word_list_add(&b.request.drops, "/");
    FAILS(USAGE, "no path", back_up(BACKUP_EDIT, ""));

    assert_false(rename("home", "lost") || mkdir("home", 0700));
    pass_hours(48);
    FAILS(NOT_FOUND, "no plan", back_up(BACKUP_PLANNED, ""));
    RIG_OK(back_up(BACKUP_EDIT, "a"));
    FAILS(INCOMPLETE, "/b is from", check());
    word_list_add(&b.request.drops, "%s", FULL("b"));
    RIG_OK(back_up(BACKUP_EDIT, ""));
    RIG_OK(check());
    assert_true(b.locked_ms);

    RIG_OK(backup_home_stop(&(struct backup_home){.dir = "home", .bucket = "safe"}, &rig.error));
    pass_hours(48);
    RIG_OK(back_up(BACKUP_EDIT, "b"));
    RIG_OK(check());
    assert_false(b.locked_ms);
}

static void drop(const char *name)
{
    word_list_add(&b.request.drops, "%s", FULL(name));
    RIG_OK(back_up(BACKUP_EDIT, ""));
}

static void assert_last_copy(uint64_t end_ms, const char *snapshot)
{
    char day[LOCK_DATE_CAP];
    lock_date(end_ms, day);
    day[strlen("2030-01-31")] = 0;
    if (!strstr(b.said, day) || !strstr(b.said, snapshot))
        fail_msg("not %s and %s: %s", day, snapshot, b.said);
}

static void a_drop_names_the_end_of_the_last_copy(void **state)
{
    char longest[sizeof b.taken], last[sizeof b.taken];
    (void)state;
    put("c/four", "4");
    b.request.named.lock_s = 365 * DAY_S; /* a snapshot that has neither of the dropped paths */
    RIG_OK(back_up(BACKUP_ONCE, "c"));
    plan_two_paths(90);
    const uint64_t end_ms = rig.net->time_ms + 90 * BACKUP_DAY_MS;
    memcpy(longest, b.taken, sizeof longest);
    put("d/five", "5");
    b.request.named.lock_s = 2 * DAY_S;
    b.request.has_keep = true;
    b.request.named.keep_ms = 2 * BACKUP_DAY_MS;
    RIG_OK(back_up(BACKUP_EDIT, "abd"));
    drop("b");
    assert_last_copy(end_ms, longest);

    /* The nights have been off for longer than the retention.  The last copy outlasts this command. */
    b.at_ms = rig.net->time_ms;
    memcpy(last, b.taken, sizeof last);
    pass_hours(240);
    drop("d");
    assert_last_copy(rig.net->time_ms, "at the next backup");
    RIG_OK(restore());
    assert_string_equal(b.chosen, last);
    assert_int_equal(hash_tree(RESTORED("d")), hash_tree("d"));
}

static void patterns_outlast_their_file(void **state)
{
    (void)state;
    put("list", "one\n");
    RIG_OK(backup_plan_name_list(&b.request.named, "./list", &rig.error));
    assert_string_equal(b.request.named.list_file, FULL("list"));
    plan_two_paths(0);
    put("list", "two\n");
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_false(unlink("list"));
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_non_null(strstr(t.events, "/list "));
    RIG_OK(restore());
    assert_string_equal(content(RESTORED("a/one")), "1");
    assert_string_equal(content(RESTORED("a/sub/two")), "(missing)");
}

static void the_timer_of_release_0_2_becomes_a_plan(void **state)
{
    (void)state;
    struct backup_home home = {.dir = "home", .bucket = "safe"};
    put("home/backups/safe.sh",
        "#!/bin/sh\n# Written by `dsdn backup --nightly`.\ncd '/my dir' 2>/dev/null || cd /\nexport 'DSDN_SPACE=2'\n"
        "exec '/usr/bin/dsdn' 'backup' '--lock' '2d' '--keep=90d' '--exclude' 'it'\\''s x' '--exclude-from' 'list' '--days' '60' "
        "'--quiet' 'dsdn://safe' '--home' '/root/.dsdn' '/etc' '/srv'\n");
    RIG_OK(dsdn_io_write_file(&dsdn_io_system, "home/backups/safe.paths", "/etc\0/srv", 10, &rig.error));
    RIG_OK(backup_home_load(&home, &rig.error));
    assert_int_equal(home.plan.paths.cnt, 0);
    assert_true(access("home/backups/safe.paths", F_OK) && !access("home/backups/safe.plan", F_OK));
    /* A kill has left the old files beside the plan, which counts. */
    RIG_OK(dsdn_io_write_file(&dsdn_io_system, "home/backups/safe.paths", "/other", 7, &rig.error));
    home.space = 2;
    RIG_OK(backup_home_load(&home, &rig.error));
    assert_true(home.plan.lock_s == 2 * DAY_S && home.plan.keep_ms == 90 * BACKUP_DAY_MS &&
                home.plan.days == 60);
    assert_string_equal(home.plan.paths.items[1], "/srv");
    assert_string_equal(home.plan.excludes.items[0], "it's x");
    assert_string_equal(home.plan.list_file, "/my dir/list");
    assert_int_not_equal(access("home/backups/safe.paths", F_OK), 0);
    backup_home_free(&home);

    /* --stop comes first, so the next backup must still take the paths out of the bucket's plan. */
    assert_int_equal(unlink("home/backups/safe.plan"), 0);
    RIG_OK(dsdn_io_write_file(&dsdn_io_system, "home/backups/safe.paths", "/etc", 5, &rig.error));
    RIG_OK(backup_home_stop(&home, &rig.error));
    RIG_OK(backup_home_load(&home, &rig.error));
    assert_true(!home.plan.paths.cnt && home.ended.cnt == 1);
    backup_home_free(&home);
}

static void a_damaged_record_is_never_a_shorter_one(void **state)
{
    (void)state;
    char text[] =
        "dsdn-backup 1\npath /a%0a%25%ff\nlock-s 5\nresult /a\ngaps 1\ngap /a/x\ngap why\naltered 1\nend\n";
    const char *const bad[] = {"path a",   "path /%0", "path /%",      "path /%00",
                               "lock-s x", "lock-s",   "repository 2", "snapshot a\nsnapshot b"};
    struct backup_record record = {0};
    struct dsdn_text again;
    dsdn_text_init(&again, MIB, 0);
    RIG_OK(backup_record_decode(text, &record, &rig.error));
    assert_string_equal(record.plan.paths.items[0], "/a\n%\xff");
    backup_record_encode(&record, &again);
    assert_string_equal(again.bytes, text);
    backup_record_free(&record);
    dsdn_text_free(&again);
    for (size_t len = strlen(text); len--;) {
        text[len] = 0;
        FAILS(MALFORMED, "damaged", backup_record_decode(text, &record, &rig.error));
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        (void)snprintf(text, sizeof text, "dsdn-backup 1\n%s\nend\n", bad[i]);
        FAILS(MALFORMED, "damaged", backup_record_decode(text, &record, &rig.error));
    }
    put("home/backups/safe.plan", "dsdn-backup 1\npath /a\n");
    FAILS(MALFORMED, "safe.plan is damaged", back_up(BACKUP_PLANNED, ""));
}

/* ---- the check ---- */

static void another_job_hides_no_failure(void **state)
{
    (void)state;
    plan_two_paths(0);
    assert_false(rename("a", "c"));
    put("b/three", "new");
    pass_hours(24);
    FAILS(INCOMPLETE, "1 of the files", back_up(BACKUP_PLANNED, ""));
    RIG_OK(check());
    pass_hours(13);
    RIG_OK(back_up(BACKUP_ONCE, "c"));
    FAILS(INCOMPLETE, "is from", check());
    FAILS(INCOMPLETE, "1 of the files", restore());
    assert_non_null(strstr(t.events, in_folder("F:", "a ")));
    assert_string_equal(content(RESTORED("a/one")), "1");
    assert_string_equal(content(RESTORED("b/three")), "new");
    RIG_OK(restore_part(FULL("b") + 1, "part"));
    t.options.force = t.options.deletes = true;
    FAILS(USAGE, "never backed up", restore_part(FULL("a") + 1, "c"));
}

static void a_file_does_not_replace_a_folder_unasked(void **state)
{
    (void)state;
    plan_two_paths(0);
    assert_false(rename("a", "away"));
    put("a", "a file");
    FAILS(INCOMPLETE, "", back_up(BACKUP_PLANNED, ""));
    assert_non_null(strstr(b.said, "a file has replaced this folder"));
    t.options.force = true;
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    t.options.force = false;
    RIG_OK(restore());
    assert_string_equal(content(RESTORED("a")), "a file");
}

static void only_untouched_paths_count_in_a_later_snapshot(void **state)
{
    (void)state;
    plan_two_paths(0);
    word_list_add(&b.request.named.paths, "%s", FULL("a/sub"));
    put("a/sub/two", "new");
    RIG_OK(back_up(BACKUP_ONCE, ""));
    assert_restores("a");
    remove_from_bucket("a/one");
    RIG_OK(back_up(BACKUP_ONCE, "b"));
    assert_restores("a");
    word_list_add(&b.request.named.excludes, "one");
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_restores("a");
    remove_from_bucket("b");
    FAILS(INCOMPLETE, "has removed all", check());
}

static void the_check_wants_the_lock(void **state)
{
    (void)state;
    put("a/one", "1");
    b.request.named.lock_s = DAY_S;
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    FAILS(INCOMPLETE, "--no-lock", check());
    b.request.no_lock = true;
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    RIG_OK(check());

    plan_two_paths(9);
    RIG_OK(back_up(BACKUP_ONCE, "ab"));
    RIG_OK(check());
    assert_true(b.locked_ms);
    pass_hours(37);
    RIG_OK(back_up(BACKUP_ONCE, "ab"));
    FAILS(INCOMPLETE, "no lock", check());
    b.request.named.lock_s = 8 * DAY_S;
    RIG_OK(back_up(BACKUP_ONCE, "ab"));
    FAILS(INCOMPLETE, "shorter lock", check());
}

static struct fake_row *largest_pack(void)
{
    struct fake_row *rows = rig.net->state.rows, *largest = rows;
    for (size_t i = 0; i < rig.net->state.cnt; i++)
        if (rows[i].pack.size > largest->pack.size) largest = &rows[i];
    return largest;
}

static void a_lost_pack_is_noticed_and_stored_again(void **state)
{
    (void)state;
    rig.net->limits.volume_min = 64 * MIB;
    put("a/early", "in the first pack of the sample");
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    put("a/film", "");
    write_at("a/film", 0, 17 * (size_t)MIB, 'f');
    plan_two_paths(0);
    largest_pack()->blob = NULL;
    FAILS(INCOMPLETE, "do not deliver", check());
    lose(largest_pack());
    pass_hours(0);
    FAILS(INCOMPLETE, "no live node has", check());
    FAILS(INCOMPLETE, "of the files", restore());
    assert_string_equal(content(RESTORED("b/three")), "333");
    RIG_OK(dsdn_remove_tree(rig.sides[0].dir.text, &rig.error));
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_restores("a");
}

static void other_content_with_the_same_attributes_is_noticed(void **state)
{
    (void)state;
    struct bucket_entry *one, *two;
    struct bucket *bucket;
    plan_two_paths(0);
    RIG_OK(space_find(t.f.space, "safe", &bucket, &rig.error));
    RIG_OK(bucket_get(bucket, bucket_key_of(FULL("a/one") + 1), &one, &rig.error));
    RIG_OK(bucket_get(bucket, bucket_key_of(FULL("a/sub/two") + 1), &two, &rig.error));
    one->extents = two->extents;
    memcpy(one->md5, two->md5, sizeof one->md5);
    RIG_OK(bucket_write(bucket, &(struct bucket_change){.entry = one}, 1, 0, NULL, &rig.error));
    side_flush(t.side);
    bucket_release(bucket);
    free(one);
    free(two);
    RIG_OK(back_up(BACKUP_ONCE, "b"));
    assert_non_null(strstr(b.taken, "-incomplete"));
    assert_restores("a");
}

/* ---- a lost index ---- */

static struct fake_row *pack_of_head(void)
{
    const struct bucket_remote *remote = t.side->options.remote;
    struct bucket_id id;
    struct remote_head head;
    bucket_id_of(&rig.key, b.used, &id);
    assert_true(remote->head(remote->self, &id, &head));
    return fake_find(rig.net, FAKE_PACK, &id, bucket_root_pack(head.root));
}

/* The index then has several runs, and the spool has nothing. */
static void plan_and_settle(uint64_t lock_days)
{
    for (char name[] = "a/many/a"; name[7] <= 'z'; name[7]++) put(name, name);
    for (char name[] = "a/more/aa"; name[7] <= 'f'; name[7]++)
        for (name[8] = 'a'; name[8] <= 'z'; name[8]++) put(name, name);
    plan_two_paths(lock_days);
    start_process(0);
    rig_turns(3);
    side_stop(t.side);
}

static void assert_night_uses(const char *bucket)
{
    pass_hours(24);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    assert_string_equal(b.used, bucket);
    assert_restores("a");
    assert_string_equal(b.chosen, b.taken);
}

static void assert_one_was(uint64_t time_ms, const char *text)
{
    b.at_ms = time_ms;
    RIG_OK(restore());
    assert_string_equal(content(RESTORED("a/one")), text);
    b.at_ms = 0;
}

static int compare_ages(const void *left, const void *right)
{
    const struct fake_row *x = &rig.net->state.rows[*(const size_t *)left];
    const struct fake_row *y = &rig.net->state.rows[*(const size_t *)right];
    uint64_t x_ms = x->pack.declared_ms + x->volume.declared_ms;
    uint64_t y_ms = y->pack.declared_ms + y->volume.declared_ms;
    return x_ms != y_ms ? (x_ms > y_ms) - (x_ms < y_ms) : (int)x->pack.size - (int)y->pack.size;
}

/* The network sorts its rows by ids, which differ from run to run. */
static struct fake_row *row_by_age(size_t rank)
{
    size_t order[64] = {0}, cnt = rig.net->state.cnt;
    assert_true(rank < cnt && cnt <= sizeof order / sizeof *order);
    for (size_t i = 0; i < cnt; i++) order[i] = i;
    qsort(order, cnt, sizeof *order, compare_ages);
    return &rig.net->state.rows[order[rank]];
}

/* With the cache, the bucket is mended.  Without it, some losses need a spare. */
static unsigned count_spares_of_losses(void **state, uint64_t lock_days)
{
    unsigned spares = 0;
    for (size_t turn = 0, row_cnt = 1; turn < 2 * row_cnt; turn++) {
        assert_false(rig_teardown(state) || backup_setup(state));
        b.copies = 4;
        plan_and_settle(lock_days);
        b.copies = 3;
        row_cnt = rig.net->state.cnt;
        struct fake_row *row = row_by_age(turn / 2);
        bool has_cache = turn % 2, has_settings = row != pack_of_head();
        if (!row->blob) continue;
        lose(row);
        if (!has_cache) empty_cache();
        pass_hours(48);
        RIG_OK(back_up(BACKUP_PLANNED, ""));
        assert_restores("a");
        if (has_cache) assert_string_equal(b.used, "safe");
        if (has_settings) assert_int_equal(pack_of_head()->pack.copies, 4);
        spares += strcmp(b.used, "safe") != 0;
    }
    return spares;
}

/* The pack of the head always needs one.  A lock copies most of the others into a volume. */
static void no_lost_pack_ends_the_nights(void **state)
{
    assert_true(count_spares_of_losses(state, 9) > 0);
    assert_true(count_spares_of_losses(state, 0) > 1);
}

static void nodes_that_return_bring_the_history_back(void **state)
{
    (void)state;
    plan_and_settle(0);
    const uint64_t first_ms = rig.net->time_ms;
    empty_cache();
    rig.net->nodes_away = true;
    assert_int_equal(back_up(BACKUP_PLANNED, ""), DSDN_E_IO);
    assert_string_equal(b.used, "safe");
    rig.net->nodes_away = false;

    const struct fake_row away = *pack_of_head();
    lose(pack_of_head());
    put("a/one", "meanwhile");
    assert_night_uses("safe.dsdn-spare-1");
    assert_night_uses("safe.dsdn-spare-1");
    const uint64_t spare_ms = rig.net->time_ms;

    *fake_find(rig.net, FAKE_PACK, &away.key.bucket, away.pack.id) = away;
    assert_restores("a");
    put("a/one", "afterwards");
    assert_night_uses("safe");
    assert_one_was(first_ms, "1");
    assert_one_was(spare_ms, "meanwhile");
}

static void a_killed_night_and_a_loss_do_not_block_the_next(void **state)
{
    for (int waits = 1, rc = DSDN_E_INTERRUPTED; rc; waits += 3) {
        assert_false(rig_teardown(state) || backup_setup(state));
        plan_and_settle(9);
        const size_t old_cnt = rig.net->state.cnt;
        put("a/one", "new");
        b.waits_left = waits;
        rc = back_up(BACKUP_PLANNED, "");
        for (size_t i = 0; i < old_cnt; i++)
            if (rig.net->state.rows[i].blob) lose(&rig.net->state.rows[i]);
        if (waits % 2) empty_cache();
        pass_hours(48);
        RIG_OK(back_up(BACKUP_PLANNED, ""));
        assert_restores("a");
    }
}

static void long_names_have_spares_of_their_own(void **state)
{
    (void)state;
    char name[BUCKET_NAME_MAX + 1] = "";
    memset(name, 'a', BUCKET_NAME_MAX);
    name[39] = '.';
    const struct bucket_spare spare = bucket_spare_of(&rig.key, name, BUCKET_SPARES_MAX);
    RIG_OK(bucket_name_check(spare.name, &rig.error));
    assert_non_null(strstr(spare.name, "-99"));
    name[BUCKET_NAME_MAX - 1] = 'b';
    assert_string_not_equal(spare.name, bucket_spare_of(&rig.key, name, BUCKET_SPARES_MAX).name);
}

/* ---- files ---- */

static uint64_t bytes_of_a_night(void)
{
    uint64_t before = rig.net->count.pushed_bytes;
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    return rig.net->count.pushed_bytes - before;
}

static void holes_links_and_renamed_files_cost_nothing(void **state)
{
    (void)state;
    enum { SIZE = 100000 };
    put("a/old/log", "");
    write_at("a/old/log", 0, SIZE, 'l');
    write_at("a/old/image", 2L * MIB, SIZE, 'i');
    assert_false(truncate("a/old/image", 5L * MIB) || link("a/old/log", "a/link") || mkfifo("a/pipe", 0640));
    (void)mknod("a/null", S_IFCHR | 0600, makedev(1, 3)); /* it needs root */
    assert_in_range(bytes_of_a_night(), 2 * SIZE, 2 * SIZE + SIZE / 2);
    assert_restores("a");
    assert_true(status_of(RESTORED("a/old/image")).st_blocks < MIB / 512);

    assert_false(rename("a/old", "a/new") || link("a/new/image", "a/image") || unlink("a/link"));
    assert_in_range(bytes_of_a_night(), 0, SIZE / 2);
    assert_restores("a");

    const struct timespec time = status_of("a/image").st_mtim;
    write_at("a/image", MIB, 1, 'x');
    set_time("a/image", time.tv_sec, time.tv_nsec);
    assert_false(rename("a/new", "a/newer"));
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_restores("a");

    assert_false(truncate("a/image", 300L << 30));
    assert_in_range(bytes_of_a_night(), SIZE, 2 * SIZE);
    RIG_OK(restore());
    assert_int_equal(status_of(RESTORED("a/image")).st_size, 300L << 30);
}

static void files_that_look_alike_keep_their_contents(void **state)
{
    (void)state;
    const char *const names[] = {"a/blue/version", "a/green/version"};
    for (int i = 0; i < 2; i++) {
        put(names[i], "");
        write_at(names[i], 0, 2000, (char)('0' + i));
    }
    for (int i = 0; i < 2; i++) set_time(names[i], 1700000000, 0);
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_false(rename("a/blue", "old") || rename("a/green", "a/blue") || rename("old", "a/green"));
    write_at("a/third", 0, 2000, '3');
    set_time("a/third", 1700000000, 0);
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_restores("a");
}

static void a_restore_in_place_undoes_each_change(void **state)
{
    (void)state;
    put("a/linked", "text");
    assert_false(link("a/linked", "a/too") || mkfifo("a/pipe", 0600));
    plan_two_paths(0);
    const uint64_t before = hash_tree("a");
    (void)setxattr("a/one", "user.added", "x", 1, 0); /* not every file system has them */
    assert_false(unlink("a/too") || link("a/sub/two", "elsewhere") || chmod("a/pipe", 0666) ||
                 chmod("a", 0777));
    put("a/added", "x");
    FAILS(EXISTS, "not empty", restore_part(FULL("a") + 1, "a"));
    t.options.force = t.options.deletes = true;
    FAILS(USAGE, "never backed up", restore_part("", "a"));
    FAILS(USAGE, "one file", restore_part(FULL("a/one") + 1, "a"));
    FAILS(NOT_FOUND, "has nothing", restore_part(FULL("a/none") + 1, "a"));
    RIG_OK(restore_part(FULL("a/") + 1, "a"));
    assert_int_equal(hash_tree("a"), before);
    assert_int_equal(getxattr("a/one", "user.added", NULL, 0), -1);
}

static void change_busy_file(void)
{
    static unsigned count;
    write_at("a/busy", 0, 1, (char)++count);
    set_time("a/busy", count, 0);
}

static void a_busy_file_is_kept_as_doubtful(void **state)
{
    (void)state;
    put("a/busy", "");
    write_at("a/busy", 0, MIB + 9, 'b');
    t.on_turn = change_busy_file;
    FAILS(INCOMPLETE, "1 of the files", back_up(BACKUP_ONCE, "a"));
    t.on_turn = NULL;
    FAILS(INCOMPLETE, "1 of the files", restore());
    assert_non_null(strstr(t.events, in_folder("F:", "a/busy ")));
    assert_int_equal(status_of(RESTORED("a/busy")).st_size, MIB + 9);
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_restores("a");
}

static void a_result_is_compared_with_its_listing(void **state)
{
    static const struct folder_file files[] = {
        {"Report", 1, .mode = S_IFREG}, {"gone/", .mode = S_IFDIR},     {"gone/x", 1, .mode = S_IFREG},
        {"link", .mode = S_IFLNK},      {"report", 1, .mode = S_IFREG}, {"sub/short", 2, .mode = S_IFREG},
        {"twice", 1, .mode = S_IFREG},  {"twice", 1, .mode = S_IFREG}};
    struct folder_items listing = {0};
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        RIG_OK(folder_items_add(&listing, (struct folder_item){.file = files[i]}, &rig.error));
    put("a/Report", "1");
    put("a/link", "1");
    put("a/sub/short", "1");
    put("a/twice", "1");
    put("a/unlisted", "1");
    start_process(0);
    RIG_OK(folder_compare_restored(&t.f, "a", &listing, NULL, &rig.error));
    assert_int_equal(t.f.totals.failed, 5);
    assert_true(strstr(b.said, "gone/: it is missing") && strstr(b.said, "report: it is missing") &&
                strstr(b.said, "twice: it is missing") &&
                strstr(b.said, "link: after the restore, it is another type") &&
                strstr(b.said, "sub/short: after the restore, it has another size"));
    folder_items_free(&listing);
}

static void remove_restored_file(void)
{
    (void)unlink("part/one");
}

static void a_restore_notices_a_file_that_has_not_stayed(void **state)
{
    (void)state;
    put("a/one", "1");
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    RIG_OK(restore_part(FULL("a") + 1, "part"));
    t.options.force = t.options.deletes = true;
    b.on_event = remove_restored_file;
    put("part/more", "2");
    FAILS(INCOMPLETE, "1 of the files", restore_part(FULL("a") + 1, "part"));
    assert_non_null(strstr(b.said, "one: it is missing"));
}

/* ---- databases ---- */

static sqlite3 *database;

static void add_row(void)
{
    assert_false(sqlite3_exec(database, "INSERT INTO t VALUES (zeroblob(9000))", NULL, NULL, NULL));
}

/* 0 if the database is damaged. */
static int count_rows(const char *path)
{
    const char *query = "SELECT count(*) FROM t, pragma_integrity_check WHERE integrity_check = 'ok'";
    sqlite3_stmt *statement = NULL;
    sqlite3 *copy;
    assert_false(sqlite3_open(path, &copy) || sqlite3_prepare_v2(copy, query, -1, &statement, NULL));
    assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
    int cnt = sqlite3_column_int(statement, 0);
    assert_false(sqlite3_finalize(statement) || sqlite3_close(copy));
    return cnt;
}

static void a_database_in_use_is_stored_in_one_state(void **state)
{
    (void)state;
    put("a/notes-wal", "not a companion");
    put("a/notes", "not a database");
    assert_false(sqlite3_open("a/db", &database));
    assert_false(sqlite3_exec(
        database, "PRAGMA synchronous = OFF; CREATE TABLE t AS SELECT zeroblob(1200000)", NULL, NULL, NULL));
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    assert_restores("a");

    add_row();
    t.on_turn = add_row;
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    t.on_turn = NULL;
    RIG_OK(restore());
    assert_true(count_rows(RESTORED("a/db")) > 2);

    assert_false(sqlite3_exec(database, "PRAGMA journal_mode = WAL", NULL, NULL, NULL));
    t.options.force = true;
    for (int night = 0; night < 2; night++) {
        add_row();
        RIG_OK(back_up(BACKUP_ONCE, "a"));
        put(RESTORED("a/db-wal"), "of another moment");
        RIG_OK(restore_part("", "out"));
        assert_int_equal(count_entries(RESTORED("a")), 3);
        assert_int_equal(count_rows(RESTORED("a/db")), count_rows("a/db"));
    }
    assert_in_range(bytes_of_a_night(), 0, MIB / 10);
    assert_false(sqlite3_close(database));
}

/* The database has one committed row, and stays locked. */
static void lock_database(const char *journal_mode, bool is_writing)
{
    char *start =
        sqlite3_mprintf("PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA cache_size = 1;"
                        "PRAGMA journal_mode = %s; CREATE TABLE t AS SELECT zeroblob(90000) AS a",
                        journal_mode);
    RIG_OK(dsdn_remove_tree("a", &rig.error));
    put("a/notes", "not a database");
    assert_false(sqlite3_open("a/db", &database) || sqlite3_exec(database, start, NULL, NULL, NULL));
    sqlite3_free(start);
    if (is_writing)
        assert_false(sqlite3_exec(database, "BEGIN; DELETE FROM t WHERE length(a)", NULL, NULL, NULL));
    for (int i = 0; is_writing && i < 30; i++) add_row();
}

static void a_locked_database_is_stored_as_it_was_committed(void **state)
{
    static const char *const modes[] = {"DELETE", "WAL"};
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        lock_database(modes[i / 2], i % 2);
        RIG_OK(back_up(BACKUP_ONCE, "a"));
        assert_false(sqlite3_close(database));
        RIG_OK(restore());
        assert_int_equal(count_entries(RESTORED("a")), 2);
        assert_int_equal(count_rows(RESTORED("a/db")), 1);
    }
}

/* Nothing can undo what it has written so far. */
static void a_locked_database_without_a_journal_is_checked(void **state)
{
    struct stat st;
    (void)state;
    lock_database("MEMORY", true);
    int fd = open("a/db", O_RDONLY);
    assert_int_equal(backup_sqlite_copy_to(fd, "copy", &rig.error), DSDN_E_IO);
    assert_non_null(strstr(rig.error.message, "malformed"));
    assert_true(stat("copy", &st) != 0);
    assert_false(sqlite3_close(database) || close(fd));
}

/* The record at the end of a journal: a page number, the name, its length and its sum, and SQLite's magic. */
static void name_super_journal(const char *journal, const char *name)
{
    uint32_t sum = 0;
    for (const char *c = name; *c; c++) sum += (uint8_t)*c;
    const uint32_t page = htonl((1 << 30) / 4096 + 1),
                   tail[] = {htonl((uint32_t)strlen(name)), htonl(sum), htonl(0xd9d505f9), htonl(0x20a163d7)};
    FILE *file = fopen(journal, "a");
    assert_true(file && fwrite(&page, sizeof page, 1, file) && fputs(name, file) >= 0 &&
                fwrite(tail, sizeof tail, 1, file) && !fclose(file));
}

static void a_crashed_database_is_recovered_only_in_its_copy(void **state)
{
    (void)state;
    lock_database("DELETE", true);
    assert_int_equal(system("cp -r a crashed"), 0); /* NOLINT(cert-env33-c) */
    assert_false(sqlite3_close(database));
    const uint64_t before = hash_tree("crashed");
    int fd = open("crashed/db", O_RDONLY);
    RIG_OK(backup_sqlite_copy_to(fd, "copy", &rig.error));
    assert_int_equal(count_rows("copy"), 1);
    assert_int_equal(hash_tree("crashed"), before);

    name_super_journal("crashed/db-journal", FULL("a/notes"));
    FAILS(IO, "several databases", backup_sqlite_copy_to(fd, "copy", &rig.error));
    assert_false(access("a/notes", F_OK) || close(fd));
}

static void a_database_that_sqlite_cannot_read_keeps_its_companions(void **state)
{
    (void)state;
    put("a/db", "SQLite format 3");
    write_at("a/db", 16, 4080, 'x');
    put("a/db-journal", "changes");
    FAILS(INCOMPLETE, "1 of the files", back_up(BACKUP_ONCE, "a"));
    FAILS(INCOMPLETE, "1 of the files", restore());
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree("a"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, backup_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_plan_keeps_what_is_not_named),
        TEST(a_path_leaves_the_plan_only_by_name),
        TEST(a_drop_names_the_end_of_the_last_copy),
        TEST(patterns_outlast_their_file),
        TEST(the_timer_of_release_0_2_becomes_a_plan),
        TEST(a_damaged_record_is_never_a_shorter_one),
        TEST(another_job_hides_no_failure),
        TEST(a_file_does_not_replace_a_folder_unasked),
        TEST(only_untouched_paths_count_in_a_later_snapshot),
        TEST(the_check_wants_the_lock),
        TEST(a_lost_pack_is_noticed_and_stored_again),
        TEST(other_content_with_the_same_attributes_is_noticed),
        TEST(no_lost_pack_ends_the_nights),
        TEST(nodes_that_return_bring_the_history_back),
        TEST(a_killed_night_and_a_loss_do_not_block_the_next),
        TEST(long_names_have_spares_of_their_own),
        TEST(holes_links_and_renamed_files_cost_nothing),
        TEST(files_that_look_alike_keep_their_contents),
        TEST(a_restore_in_place_undoes_each_change),
        TEST(a_busy_file_is_kept_as_doubtful),
        TEST(a_result_is_compared_with_its_listing),
        TEST(a_restore_notices_a_file_that_has_not_stayed),
        TEST(a_database_in_use_is_stored_in_one_state),
        TEST(a_locked_database_is_stored_as_it_was_committed),
        TEST(a_locked_database_without_a_journal_is_checked),
        TEST(a_crashed_database_is_recovered_only_in_its_copy),
        TEST(a_database_that_sqlite_cannot_read_keeps_its_companions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

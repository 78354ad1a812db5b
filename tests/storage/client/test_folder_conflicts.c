/* link: dsdn_folders --wrap=syncfs --wrap=futimens */
/* Two machines sync the folders a and b with one bucket, and no version is lost. */
#include "tests/support/fail_call.h"
#include "tests/support/folders_rig.h"

#include <glob.h>

INSTEAD(int, syncfs, (int fd)) /* it would wait for the writes of other tests */
{
    return fd < 0 ? __real_syncfs(fd) : 0;
}

static bool refuses_times;

INSTEAD(int, futimens, (int fd, const struct timespec times[2]))
{
    errno = EPERM;
    return refuses_times ? -1 : __real_futimens(fd, times);
}

static void use_machine(const char *folder)
{
    use_side(*folder == 'b');
    t.home = *folder == 'b' ? "home-b" : "home-a";
    (void)mkdir(t.home, 0700);
}

static int run(const char *folder, bool uploads)
{
    use_machine(folder);
    return uploads ? up(folder, "dsdn://test") : down("dsdn://test", folder);
}

/* Returns the events, which a dry run must have predicted. */
static const char *sync_expecting(const char *folder, bool uploads, bool mirrors)
{
    static char predicted[sizeof t.events];
    t.options.dry_run = true;
    int rc = run(folder, uploads);
    memcpy(predicted, t.events, sizeof predicted);
    t.options.dry_run = false;
    assert_int_equal(run(folder, uploads), rc);
    assert_int_equal(strlen(t.events), strlen(predicted));
    for (const char *event = strtok(predicted, " "); event; event = strtok(NULL, " "))
        assert_non_null(strstr(t.events, event));
    assert_int_equal(rc, !mirrors || strstr(t.events, "F:") ? DSDN_E_INCOMPLETE : DSDN_OK);
    return t.events;
}

static const char *sync_folder(const char *folder, bool uploads)
{
    return sync_expecting(folder, uploads, true);
}

#define PUSH_NO_MIRROR(folder, events) assert_string_equal(sync_expecting(folder, true, false), events)
#define PUSH(folder, events) assert_string_equal(sync_folder(folder, true), events)
#define PULL(folder, events) assert_string_equal(sync_folder(folder, false), events)

static void edit(const char *path, const char *text, time_t seconds)
{
    put(path, text);
    set_time(path, seconds, 0);
}

static void edit_keeping_time(const char *path, const char *text)
{
    const struct stat old = status_of(path);
    do edit(path, text, old.st_mtime);
    while (status_of(path).st_ctim.tv_nsec == old.st_ctim.tv_nsec && status_of(path).st_ctime == old.st_ctime);
}

static void erase(const char *name)
{
    const struct path work = sub(&rig.dir, "work"), path = sub(&work, name);
    scratch_remove(&path);
}

static const char *only_match(const char *pattern)
{
    static char path[PATH_MAX];
    glob_t found;
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    assert_int_equal(found.gl_pathc, 1);
    (void)snprintf(path, sizeof path, "%s", found.gl_pathv[0]);
    globfree(&found);
    return path;
}

static const char *fetched(const char *address, const char *pattern)
{
    erase("view");
    RIG_OK(down(address, "view"));
    return content(only_match(pattern));
}

#define STORED(name)        fetched("dsdn://test", "view/" name)
#define KEPT(name)          fetched("dsdn://test/" BUCKET_CONFLICTS, "view/*/" name)
#define ASIDE(folder, name) content(only_match(folder "/" FOLDER_ASIDE "/*/" name))

static int both_in_sync(void **state)
{
    setup(state);
    assert_true(!mkdir("work", 0755) && !chdir("work"));
    edit("a/f", "first", 1000);
    edit("a/g", "other", 1001);
    PUSH("a", "U:f U:g ");
    PULL("b", "D:f D:g ");
    t.options.deletes = true;
    return 0;
}

static void changes_that_take_turns_leave_no_copies(void **unused)
{
    (void)unused;
    edit("b/f", "second", 2000);
    assert_int_equal(unlink("b/g"), 0);
    PUSH("b", "U:f X:g ");
    PULL("a", "D:f X:g ");
    edit("a/f", "third", 3000);
    PUSH("a", "U:f ");
    PULL("b", "D:f ");
    assert_string_equal(list("dsdn://test", true), "f ");
    assert_int_equal(count_entries("a") + count_entries("b"), 2);
    assert_int_equal(status_of("home-a/sync").st_mode & 0777, 0700);
}

static void an_old_copy_does_not_replace_a_newer_one_whatever_its_time(void **unused)
{
    (void)unused;
    edit("b/f", "later", 2000);
    PUSH("b", "U:f ");
    for (time_t seconds = 1000; seconds <= 3000; seconds += 1000) {
        set_time("a/f", seconds, 0);
        PUSH_NO_MIRROR("a", "W:f ");
    }
    assert_string_equal(STORED("f"), "later");
    t.options.force = true;
    PUSH("a", "W:--force U:f ");
    put("a/g", "edited");
    PULL("a", "W:--force D:g ");
    assert_string_equal(list("dsdn://test", true), "f g ");
}

static void of_two_edits_the_later_gets_the_name_and_both_authors_are_told(void **unused)
{
    (void)unused;
    edit("a/f", "f of a", 3000);
    edit("a/g", "g of a", 2000);
    edit("b/f", "f of b", 2000);
    edit("b/g", "g of b", 3000);
    PUSH("b", "U:f U:g ");
    assert_non_null(strstr(sync_expecting("a", true, false), "W:f U:f W:g U:" BUCKET_CONFLICTS));
    PUSH_NO_MIRROR("a", "W:g ");
    assert_string_equal(STORED("f"), "f of a");
    assert_string_equal(KEPT("f"), "f of b");
    assert_string_equal(STORED("g"), "g of b");
    assert_string_equal(KEPT("g"), "g of a");
    PULL("b", "W:f D:f ");
    assert_string_equal(ASIDE("b", "f"), "f of b");
}

static void a_download_sets_local_edits_aside(void **unused)
{
    (void)unused;
    edit("a/g", "newer", 2000);
    put("a/x", "file");
    PUSH("a", "U:g U:x ");
    edit("b/f", "edited", 500);
    edit("b/g", "OTHER", 1001); /* only its content tells */
    put("b/new", "added");
    put("b/x/y", "in the way");
    PULL("b", "W:x/y X:x/y X:x/ W:f D:f W:g D:g D:x W:new X:new ");
    assert_string_equal(content("b/f"), "first");
    assert_int_equal(status_of("b/" FOLDER_ASIDE).st_mode & 0777, 0700);
    t.options.force = true;
    PULL("b", "");
    PUSH("b", "W:" FOLDER_ASIDE "/ ");
    assert_string_equal(ASIDE("b", "f"), "edited");
    assert_string_equal(ASIDE("b", "g"), "OTHER");
    assert_string_equal(ASIDE("b", "new"), "added");
    assert_string_equal(ASIDE("b", "x/y"), "in the way");
}

static void an_edit_that_cannot_be_moved_is_copied_to_the_home(void **unused)
{
    (void)unused;
    t.options.deletes = false;
    put("b/f", "edited");
    assert_int_equal(symlink("../a", "b/" FOLDER_ASIDE), 0);
    PULL("b", "W:f D:f ");
    assert_string_equal(content(only_match("home-b/conflicts/*/f")), "edited");
    assert_int_equal(count_entries("a"), 2);
}

static void edit_both(void)
{
    put("b/f", "typed meanwhile");
    put("b/g", "this too");
    t.on_turn = NULL;
}

static void an_edit_during_a_download_is_kept(void **unused)
{
    (void)unused;
    assert_true(!truncate("a/f", 1 << 20) && !unlink("a/g"));
    PUSH("a", "U:f X:g ");
    t.on_turn = edit_both;
    RIG_OK(run("b", false));
    assert_string_equal(ASIDE("b", "f"), "typed meanwhile");
    assert_string_equal(ASIDE("b", "g"), "this too");
}

static void what_another_machine_added_or_changed_is_not_deleted(void **unused)
{
    (void)unused;
    put("b/g", "changed");
    put("b/new", "added");
    PUSH("b", "U:g U:new ");
    assert_int_equal(unlink("a/g"), 0);
    PUSH_NO_MIRROR("a", "W:g W:new ");
    PULL("a", "D:g D:new ");
    assert_int_equal(unlink("a/new"), 0);
    PUSH("a", "X:new ");
    PUSH("b", "U:new ");
    PUSH_NO_MIRROR("a", "W:new ");
}

static void other_writer_changes_all(void)
{
    side_stop(&rig.sides[1]);
    struct side *other = side_start(1);
    for (const char *name = "fgh"; *name; name++) rig_put(other->bucket, (char[]){*name, 0}, "theirs");
    side_flush(other);
}

static void a_write_between_the_plan_and_the_upload_stays(void **unused)
{
    (void)unused;
    put("a/f", "ours");
    assert_int_equal(rename("a/g", "a/h"), 0);
    t.on_fund = other_writer_changes_all;
    assert_int_equal(run("a", true), DSDN_E_INCOMPLETE);
    assert_int_equal(t.f.totals.conflicts, 3);
    assert_string_equal(STORED("f"), "theirs");
    assert_string_equal(STORED("g"), "theirs");
    assert_string_equal(STORED("h"), "theirs");
    assert_string_equal(KEPT("f"), "ours");
    assert_string_equal(KEPT("h"), "other");
}

static void without_a_state_all_that_differs_is_kept(void **unused)
{
    (void)unused;
    edit("b/f", "later", 2000);
    put("b/new", "added");
    PUSH("b", "U:f U:new ");
    erase("home-a");
    (void)sync_expecting("a", true, false);
    assert_string_equal(STORED("f"), "later");
    assert_string_equal(KEPT("f"), "first");
    assert_string_equal(STORED("new"), "added"); /* the folder is evidently out of date */
    erase("home-a");
    edit("a/f", "later", 2000);
    PUSH("a", "W:new X:new ");
    assert_string_equal(KEPT("new"), "added");

    const char *state = only_match("home-b/sync/[0-9a-f]*");
    assert_int_equal(truncate(state, status_of(state).st_size - 1), 0);
    set_time("b/g", 5, 0);
    assert_non_null(strstr(sync_folder("b", false), " D:g W:new X:new "));
    assert_true(strstr(t.events, "W:home-b/sync/") && !strstr(t.events, "W:g"));
}

static void the_state_of_a_deleted_bucket_does_not_count(void **unused)
{
    struct folder_place place;
    (void)unused;
    use_machine("a");
    RIG_OK(begin("dsdn://test", 0, &place));
    RIG_OK(end(&place, bucket_configure(place.bucket, BUCKET_SET_DELETED, bucket_settings(place.bucket), NULL,
                                        &rig.error)));
    put("again/f", "unrelated");
    PUSH("again", "U:f ");
    PULL("b", "W:f D:f W:g X:g ");
}

static void a_new_folder_for_each_backup_leaves_no_copies(void **unused)
{
    (void)unused;
    put("another/f", "tonight");
    PUSH("another", "W:test U:f X:g ");
    assert_string_equal(list("dsdn://test", true), "f ");
}

static void an_interrupted_upload_knows_its_own_files(void **unused)
{
    struct folder_place place;
    (void)unused;
    use_machine("a");
    edit("a/f", "second", 2000);
    put("a/brief", "x");
    RIG_OK(begin("dsdn://test", 0, &place));
    RIG_OK(folder_send(&t.f, &(struct folder_source){"a", "", -1}, 1, &place, &t.bucket, &rig.error));
    folder_release(&place);
    edit("a/f", "third", 3000);
    assert_int_equal(unlink("a/brief"), 0);
    PUSH("a", "U:f X:brief ");
}

static void an_old_file_does_not_come_back_beside_a_new_folder(void **unused)
{
    (void)unused;
    assert_int_equal(unlink("b/f"), 0);
    put("b/f/x", "inside");
    PUSH("b", "U:f/x X:f ");
    PUSH_NO_MIRROR("a", "W:f/x W:f ");
    PULL("a", "X:f D:f/x ");
}

static void excluded_files_keep_their_folder_on_both_sides(void **unused)
{
    (void)unused;
    put("a/d/keep.tmp", "k");
    put("a/d/x", "x");
    assert_int_equal(chmod("a/d", 0700), 0);
    PUSH("a", "U:d/ U:d/keep.tmp U:d/x ");
    PULL("b", "D:d/ D:d/keep.tmp D:d/x ");
    erase("a/d");
    put("a/d", "a file now");
    t.options.excludes = (const char *[]){"*.tmp"};
    t.options.exclude_cnt = 1;
    PUSH("a", "U:d X:d/x W:d ");
    t.options.exclude_cnt = 0;
    PUSH("a", "X:d/ X:d/keep.tmp ");
    t.options.exclude_cnt = 1;
    PULL("b", "F:d W:--delete ");
    assert_string_equal(content("b/d/keep.tmp"), "k");
}

static void a_stand_in_for_the_source_deletes_nothing(void **unused)
{
    (void)unused;
    put("a/h", "third");
    PUSH("a", "U:h ");
    assert_int_equal(rename("a", "away"), 0);
    put("a/stray", "x");
    assert_int_equal(run("a", true), DSDN_E_USAGE);
    t.options.force = true;
    PUSH("a", "U:stray X:f X:g X:h ");
}

static void the_last_copies_of_most_files_are_kept(void **unused)
{
    (void)unused;
    put_many(10);
    assert_int_equal(rename("in", "a/old"), 0);
    assert_true(!run("a", true) && !run("b", false));
    RIG_OK(move("dsdn://test/old", "dsdn://test/new"));
    assert_null(strstr(sync_folder("a", false), "W:"));
    erase("a/new");
    RIG_OK(run("a", true));
    assert_non_null(strstr(sync_folder("b", false), "W:--delete "));
    assert_int_equal(count_entries(only_match("b/" FOLDER_ASIDE "/*/old")), 10);

    struct folder_place place;
    const struct folder_source all[] = {{"b/" FOLDER_ASIDE, FOLDER_ASIDE, -1}, {"b", "b", -1}};
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    RIG_OK(begin("dsdn://site", FOLDER_NEW, &place));
    RIG_OK(end(&place, folder_send(&t.f, all, 2, &place, &t.bucket, &rig.error)));
    assert_string_equal(list("dsdn://site", true), "b/ b/f b/g ");
}

static void a_refused_time_is_not_a_change(void **unused)
{
    (void)unused;
    refuses_times = true;
    RIG_OK(run("bare", false));
    refuses_times = false;
    assert_int_not_equal(status_of("bare/f").st_mtime, 1000);
    PULL("bare", "");
    PUSH("bare", "");
    put("bare/f", "edited");
    PUSH("bare", "U:f ");
    edit("a/g", "OTHER", 2000);
    PUSH_NO_MIRROR("a", "W:f U:g ");
    PULL("bare", "D:g ");
}

static void an_earlier_release_replaces_the_whole_of_a_later_one(void **unused)
{
    (void)unused;
    edit("next/f", "second", 2000);
    put("next/h", "needed by the second");
    PUSH("next", "W:test U:f U:h X:g ");
    PUSH("a", "W:f U:f U:g W:h X:h ");
    assert_string_equal(STORED("f"), "first");
    assert_string_equal(KEPT("f"), "second");

    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    t.bucket.settings.keep_ms = 3600000;
    RIG_OK(up("a", "dsdn://site"));
    for (int fresh_home = 0; fresh_home < 2; fresh_home++) {
        RIG_OK(up("next", "dsdn://site"));
        assert_string_equal(t.events, "W:site U:f U:h X:g ");
        if (fresh_home) erase("home-a/sync");
        RIG_OK(up("a", "dsdn://site"));
        assert_string_equal(t.events, "W:site U:f U:g X:h ");
    }
}

static void an_edit_that_keeps_size_and_time_is_uploaded(void **unused)
{
    (void)unused;
    edit("a/f", "one", 1700000000);
    PUSH("a", "U:f ");
    edit_keeping_time("a/f", "one");
    PUSH("a", "");
    edit_keeping_time("a/f", "two");
    PULL("a", "");
    PUSH("a", "U:f ");
    PULL("b", "D:f ");
    edit_keeping_time("b/f", "six");
    PUSH("b", "U:f ");
    edit_keeping_time("a/f", "ten");
    PUSH("a", "W:f U:f ");
    assert_string_equal(KEPT("f"), "six");

    t.options.deletes = false;
    edit("rebuilt/g", "OTHER", 1001);
    PUSH("rebuilt", "W:test U:g ");
}

/* ---- sources ---- */

static void grow(void)
{
    assert_int_equal(truncate("a/f", status_of("a/f").st_size + 1), 0);
}

static void grow_and_rewrite(void)
{
    static uint8_t round;
    int fd = open("a/f", O_WRONLY);
    round++;
    assert_true(write(fd, &round, 1) == 1 && !close(fd));
    grow();
}

static void a_growing_file_is_stored_unless_it_is_rewritten(void **unused)
{
    enum { SIZE = (1 << 20) + 1 };
    (void)unused;
    assert_int_equal(truncate("a/f", SIZE), 0);
    t.on_turn = grow;
    RIG_OK(run("a", true));
    assert_string_equal(t.events, "U:f W:f ");
    assert_int_equal(t.f.totals.bytes, SIZE);
    t.on_turn = grow_and_rewrite;
    assert_int_equal(unlink("a/g"), 0);
    assert_int_equal(run("a", true), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "F:f X:g ");
    t.on_turn = NULL;
    put("a/f", "");
    PUSH("a", "W:f U:f ");
}

static void remove_lock(void)
{
    assert_int_equal(unlink("a/lock"), 0);
}

static void remove_source(void)
{
    assert_true(!rename("a", "away") && !mkdir("a", 0755));
}

static void a_file_may_vanish_but_not_the_whole_source(void **unused)
{
    (void)unused;
    assert_int_equal(unlink("a/g"), 0);
    t.on_fund = remove_source;
    assert_int_equal(run("a", true), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "F:a ");
    assert_int_equal(rename("away", "a"), 0);
    put("a/lock", "1");
    t.on_fund = remove_lock;
    RIG_OK(run("a", true));
    assert_string_equal(t.events, "W:lock X:g ");
}

#define MARK "\xef\xbf\xbd"

static void odd_names_come_back(void **unused)
{
    static const char *const names[] = {"caf\xe9/x",
                                        "caf\xc3\xa9",
                                        "caf\xea\xb0\x80",
                                        MARK "e9",
                                        MARK "e9\xff",
                                        BUCKET_CONFLICTS "mine",
                                        BUCKET_CONFLICTS "0123456789abcdef-1/x"};
    char path[64];
    (void)unused;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(path, sizeof path, "a/%s", names[i]);
        put(path, names[i]);
    }
    assert_non_null(strstr(sync_folder("a", true), "U:caf" MARK "e9/x "));
    (void)sync_folder("b", false);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(path, sizeof path, "b/%s", names[i]);
        assert_string_equal(content(path), names[i]);
    }
    PUSH("b", "");
    PULL("a", "");
    put("b/\xe9", "has the key of another");
    put("b/caf" MARK "e9/x", "this too");
    PUSH("b", "F:\xe9 F:caf" MARK "e9/x ");
    RIG_OK(move("dsdn://test/caf" MARK "e9", "dsdn://test/cafe"));
    PULL("a", "D:cafe/x X:caf\xe9/x X:caf\xe9/ ");
}

static void only_what_was_escaped_is_unescaped(void **unused)
{
    static const char *const keys[] = {
        "plain", MARK, MARK "e", MARK "E9", MARK "2f" MARK "ff", MARK "ff" MARK "00", MARK "c3" MARK "a9"};
    char name[FOLDER_KEY_CAP];
    (void)unused;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) assert_false(folder_unescape(keys[i], name));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, both_in_sync, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(changes_that_take_turns_leave_no_copies),
        TEST(an_old_copy_does_not_replace_a_newer_one_whatever_its_time),
        TEST(of_two_edits_the_later_gets_the_name_and_both_authors_are_told),
        TEST(a_download_sets_local_edits_aside),
        TEST(an_edit_that_cannot_be_moved_is_copied_to_the_home),
        TEST(an_edit_during_a_download_is_kept),
        TEST(what_another_machine_added_or_changed_is_not_deleted),
        TEST(a_write_between_the_plan_and_the_upload_stays),
        TEST(without_a_state_all_that_differs_is_kept),
        TEST(the_state_of_a_deleted_bucket_does_not_count),
        TEST(a_new_folder_for_each_backup_leaves_no_copies),
        TEST(an_interrupted_upload_knows_its_own_files),
        TEST(an_old_file_does_not_come_back_beside_a_new_folder),
        TEST(excluded_files_keep_their_folder_on_both_sides),
        TEST(a_stand_in_for_the_source_deletes_nothing),
        TEST(the_last_copies_of_most_files_are_kept),
        TEST(a_refused_time_is_not_a_change),
        TEST(an_earlier_release_replaces_the_whole_of_a_later_one),
        TEST(an_edit_that_keeps_size_and_time_is_uploaded),
        TEST(a_growing_file_is_stored_unless_it_is_rewritten),
        TEST(a_file_may_vanish_but_not_the_whole_source),
        TEST(odd_names_come_back),
        cmocka_unit_test(only_what_was_escaped_is_unescaped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

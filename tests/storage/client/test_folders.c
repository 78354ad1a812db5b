/* link: --wrap=syncfs --wrap=fdopendir */
/* Folders go into buckets and come back, on a network in memory. */
#include "products/storage/client/folders/meter.h"
#include "tests/support/folders_rig.h"

#include <openssl/evp.h>

int __wrap_syncfs(int fd); /* NOLINT(bugprone-reserved-identifier) */
int __wrap_syncfs(int fd)  /* NOLINT(bugprone-reserved-identifier) */
{
    (void)fd;
    t.syncs++;
    errno = ENOSPC;
    return t.sync_fails ? -1 : 0;
}

/* Modes do not keep root out, so this is how a folder becomes unreadable. */
DIR *__real_fdopendir(int fd); /* NOLINT(bugprone-reserved-identifier) */
DIR *__wrap_fdopendir(int fd); /* NOLINT(bugprone-reserved-identifier) */
DIR *__wrap_fdopendir(int fd)  /* NOLINT(bugprone-reserved-identifier) */
{
    if (faccessat(fd, "unreadable", F_OK, 0) != 0) return __real_fdopendir(fd);
    errno = EIO;
    return NULL;
}

static void many_files_take_one_commit(void **state)
{
    (void)state;
    put_many(1000);
    uint64_t before = rig.net->state.sequence;
    RIG_OK(up("in", "dsdn://test"));
    assert_int_equal(rig.net->state.sequence - before, 3);
    assert_int_equal(rig.net->count.moves, 1);
    RIG_OK(up("in", "dsdn://test"));
    assert_int_equal(t.f.totals.unchanged, 1000);
    assert_int_equal(rig.net->count.moves, 1);

    use_side(1);
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(count_entries("out"), 1000);
    assert_string_equal(content("out/0731"), "in/0731");
    assert_int_equal(t.syncs, 2);
    assert_true(rig.net->count.fetches <= 3);
}

static void attributes_come_back(void **state)
{
    char target[16] = "";
    (void)state;
    put("in/bin/run", "#!/bin/sh");
    put("in/secret/empty", "");
    assert_true(!chmod("in/bin/run", 04751) && !chmod("in/secret", 0700) && !mkdir("in/void", 0755) && !symlink("/etc/passwd", "in/link"));
    set_time("in/bin/run", -86400, 250);
    RIG_OK(up("in", "dsdn://test/top"));
    assert_string_equal(list("dsdn://test", true), "top/bin/run top/link top/secret/ top/secret/empty top/void/ ");
    assert_string_equal(list("dsdn://test/top", false), "bin/ link secret/ void/ ");
    RIG_OK(down("dsdn://test/top", "out"));
    assert_int_equal(status_of("out").st_mode, S_IFDIR | 0700);
    assert_int_equal(status_of("out/bin/run").st_mode, S_IFREG | 0751);
    assert_true(status_of("out/bin/run").st_mtim.tv_sec == -86400 && status_of("out/bin/run").st_mtim.tv_nsec == 250);
    assert_int_equal(status_of("out/secret").st_mode, S_IFDIR | 0700);
    assert_true(S_ISDIR(status_of("out/void").st_mode) && readlink("out/link", target, sizeof target - 1) > 0);
    assert_string_equal(target, "/etc/passwd");
    t.options.deletes = true;
    RIG_OK(down("dsdn://test/top", "out"));
    assert_string_equal(t.events, "");
    RIG_OK(up("out", "dsdn://test/top"));
    assert_string_equal(t.events, "");

    assert_int_equal(chmod("in/bin/run", 0700), 0);
    RIG_OK(up("in", "dsdn://test/top"));
    assert_string_equal(t.events, "T:top/bin/run ");
    RIG_OK(down("dsdn://test/top", "out"));
    assert_string_equal(t.events, "T:bin/run ");
    assert_int_equal(status_of("out/bin/run").st_mode, S_IFREG | 0700);
}

static int up_named(const struct folder_source *sources, uint32_t cnt, const char *address)
{
    struct folder_place place;
    RIG_OK(begin(address, FOLDER_PREFIX | FOLDER_NEW, &place));
    return end(&place, folder_send(&t.f, sources, cnt, &place, &t.bucket, &rig.error));
}

/* "v10" is the first key that can follow all keys of "v1/". */
static void a_listing_skips_no_neighbour_of_a_folder(void **state)
{
    (void)state;
    put("in/v1/a", "a");
    put("in/v10/b", "b");
    put("in/v2/c", "c");
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(list("dsdn://test", false), "v1/ v10/ v2/ ");
    put("in/v20", "d");
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(list("dsdn://test", false), "v1/ v10/ v2/ v20 ");
}

static void a_named_folder_is_kept_like_any_other(void **state)
{
    static const struct folder_source sources[] = {{"usual", "usual", -1}, {"secret", "secret", -1}, {"void", "void", -1}, {"skipped", "skipped", -1}};
    static const char *const excludes[] = {"skipped"};
    (void)state;
    put("usual/a", "a");
    put("secret/b", "b");
    put("skipped/c", "c");
    assert_true(!chmod("secret", 0700) && !mkdir("void", 0755));
    t.options = (struct folder_options){.excludes = excludes, .exclude_cnt = 1};
    RIG_OK(up_named(sources, 4, "dsdn://test"));
    assert_string_equal(list("dsdn://test", true), "secret/ secret/b usual/a void/ ");
    RIG_OK(up_named(sources, 4, "dsdn://test"));
    assert_string_equal(t.events, "");
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(status_of("out/secret").st_mode, S_IFDIR | 0700);
}

static void a_named_file_whose_key_is_too_long_fails_alone(void **state)
{
    static const struct folder_source sources[] = {{"in/a", "a", -1}, {"in/a", "b", -1}, {"in/a", "cc", -1}};
    char address[BUCKET_KEY_MAX + 32];
    (void)state;
    put("in/a", "a");
    (void)snprintf(address, sizeof address, "dsdn://test/%0*d/", BUCKET_KEY_MAX - 2, 0);
    RIG_OK(up_named(sources, 1, address));
    assert_int_equal(up_named(sources, 3, address), DSDN_E_INCOMPLETE);
    assert_string_equal(list(address, true), "a b ");
}

static void checksums_decide(void **state)
{
    (void)state;
    put("in/a", "one");
    put("in/b", "two");
    set_time("in/a", 1700000000, 0);
    RIG_OK(up("in", "dsdn://test"));
    put("in/a", "ONE");
    set_time("in/a", 1700000000, 0);
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "");
    set_time("in/b", 2000, 0);
    t.options.checksum = true;
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:a T:b ");

    /* "ONE" and "two" as the parts of a multipart upload.  Its second part has two extents. */
    struct bucket_entry *pieces[2];
    uint8_t sums[48];
    open_test_bucket();
    for (int i = 0; i < 2; i++) RIG_OK(bucket_get(t.side->bucket, bucket_key_of(i ? "b" : "a"), &pieces[i], &rig.error));
    struct bucket_extent extents[] = {pieces[0]->extents[0], pieces[1]->extents[0], pieces[0]->extents[0], pieces[1]->extents[0]};
    extents[0].part = 1, extents[1].part = extents[2].part = 2, extents[3].part = 3;
    memcpy(sums, pieces[0]->md5, 16);
    assert_true(EVP_Digest("twoONE", 6, sums + 16, NULL, EVP_md5(), NULL));
    memcpy(sums + 32, pieces[1]->md5, 16);
    struct bucket_entry whole = {.key = bucket_key_of("c"), .kind = BUCKET_OBJECT, .size = 12, .parts = 3, .extent_cnt = 4, .extents = extents};
    assert_true(EVP_Digest(sums, sizeof sums, whole.md5, NULL, EVP_md5(), NULL));
    RIG_OK(bucket_write(t.side->bucket, &(struct bucket_change){.entry = &whole}, 1, 0, NULL, &rig.error));
    put("in/c", "ONEtwoONEtwo");
    RIG_OK(down("dsdn://test", "in"));
    assert_string_equal(t.events, "T:c ");
    put("in/c", "ONEtwoONEtwO");
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:c ");
    free(pieces[0]);
    free(pieces[1]);
}

static void point_link(const char *path, const char *target, time_t seconds)
{
    (void)unlink(path);
    assert_int_equal(symlink(target, path), 0);
    assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[]){{seconds, 0}, {seconds, 0}}, AT_SYMLINK_NOFOLLOW), 0);
}

static void checksums_cover_the_targets_of_links(void **state)
{
    char target[8] = "";
    (void)state;
    put("in/a", "a");
    point_link("in/current", "v1", 1000);
    t.options.checksum = true;
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(down("dsdn://test", "out"));
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "");
    point_link("in/current", "v2", 1000);
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:current ");
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(readlink("out/current", target, sizeof target - 1), 2);
    assert_string_equal(target, "v2");
    point_link("out/current", "v2", 2000);
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(status_of("out/current").st_mtim.tv_sec, 1000);
}

static void deleting_is_careful(void **state)
{
    static const char *const excludes[] = {"*.tmp", "/cache/"};
    (void)state;
    put("in/a", "a");
    put("in/b/c", "c");
    put("in/keep.tmp", "k");
    put("in/b/cache/d", "d");
    RIG_OK(up("in", "dsdn://test"));
    assert_true(!mkdir("void", 0755) && !mkdir("void/lost+found", 0700) && !unlink("in/a") && !unlink("in/keep.tmp"));
    put("in/cache/e", "e");
    t.options = (struct folder_options){.deletes = true, .replaces = true, .dry_run = true, .excludes = excludes, .exclude_cnt = 2};
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "X:a ");
    assert_string_equal(list("dsdn://test", true), "a b/c b/cache/d keep.tmp ");
    t.options.dry_run = false;
    assert_int_equal(up("void", "dsdn://test"), DSDN_E_USAGE);
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(list("dsdn://test", true), "b/c b/cache/d keep.tmp ");

    put("out/b", "a file where a folder belongs");
    put("out/old/gone", "g");
    put("out/mixed/x.tmp", "x");
    t.options.dry_run = true;
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(count_entries("out"), 3);
    t.options.dry_run = false;
    assert_int_equal(down("dsdn://test/missing", "out"), DSDN_E_NOT_FOUND);
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(t.events, "W:--exclude '/cache/' X:b D:b/c D:b/cache/d X:old/gone X:old/ ");
    assert_string_equal(content("out/mixed/x.tmp"), "x");
    t.options.deletes = false;
    RIG_OK(up("void", "dsdn://void"));
    t.options.deletes = true;
    assert_int_equal(down("dsdn://void", "out"), DSDN_E_USAGE);
}

static void excludes_ignore_the_unicode_form(void **state)
{
    static const char *const excludes[] = {"caf\xc3\xa9/", "ne\xcc\x81*"};
    (void)state;
    put("in/a", "a");
    put("in/cafe\xcc\x81/private", "p");
    put("in/n\xc3\xa9.txt", "n");
    t.options = (struct folder_options){.deletes = true, .excludes = excludes, .exclude_cnt = 2};
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:a ");
    RIG_OK(down("dsdn://test", "in"));
    assert_string_equal(t.events, "");
}

static void make_renamed_a_pipe(void)
{
    assert_true(!unlink("in/renamed") && !mkfifo("in/renamed", 0600));
}

static void a_failure_holds_back_the_deletion_of_its_old_name(void **state)
{
    (void)state;
    put("in/unrelated", "longer");
    put("in/a", "a");
    put("in/b", "b");
    RIG_OK(up("in", "dsdn://test"));
    t.options.deletes = true;
    assert_true(!rename("in/a", "in/renamed") && !unlink("in/unrelated"));
    t.on_fund = make_renamed_a_pipe;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "F:renamed W:--delete X:unrelated ");
    assert_string_equal(list("dsdn://test", true), "a b ");
}

static void a_download_deletes_last(void **state)
{
    (void)state;
    put_many(100);
    put("in/readme", "new");
    put("in/x", "x");
    set_time("in/x", 1000, 0);
    RIG_OK(up("in", "dsdn://test"));
    put("out/README", "old");
    put("out/x/in/the/way", "w");
    put("out/xy/stale", "s");
    set_time("out/xy/stale", 1000, 0); /* it may be x under its old name */
    t.options.deletes = true;
    t.turns_left = 2;
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_INTERRUPTED);
    assert_int_equal(t.f.totals.deleted, 4);
    assert_string_equal(content("out/README"), "old");
    assert_string_equal(content("out/xy/stale"), "s");
    assert_true(!mkdir("out/x", 0755) && !mkfifo("out/x/pipe", 0600)); /* never deleted, so x fails */
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_INCOMPLETE);
    assert_true(strstr(t.events, "F:x W:--delete X:README ") && t.f.totals.deleted == 1);
    assert_int_equal(unlink("out/x/pipe"), 0);
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(t.events, "X:x/ D:x X:xy/stale X:xy/ ");
}

static void files_and_folders_trade_places(void **state)
{
    (void)state;
    put("old/a", "a");
    put("old/b/x", "x");
    put("new/a/y", "y");
    put("new/b", "b");
    RIG_OK(up("old", "dsdn://test"));
    RIG_OK(up("new", "dsdn://test"));
    assert_string_equal(t.events, "U:a/y U:b W:a/ W:b ");
    t.options.deletes = true;
    assert_int_equal(down("dsdn://test", "new"), DSDN_E_INCOMPLETE);
    assert_string_equal(content("new/b"), "b");
    RIG_OK(up("new", "dsdn://test"));
    assert_string_equal(t.events, "X:a X:b/x ");
    RIG_OK(down("dsdn://test", "old"));
    assert_string_equal(content("old/a/y"), "y");
    assert_string_equal(content("old/b"), "b");
}

static void an_unreadable_folder_is_not_taken_for_an_empty_one(void **state)
{
    (void)state;
    put("in/a", "a");
    put("in/b/c", "c");
    put("in/gone", "g");
    RIG_OK(up("in", "dsdn://test"));
    put("in/b/unreadable", "");
    put("in/outer/inner/unreadable", "");
    put("in/new", "n");
    assert_int_equal(unlink("in/gone"), 0);
    t.options.deletes = true;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_true(strstr(t.events, "F:b/ ") && strstr(t.events, "W:--delete ") && strstr(t.events, "X:gone "));
    assert_string_equal(list("dsdn://test", true), "a b/c new ");
    assert_true(!unlink("in/b/unreadable") && !unlink("in/outer/inner/unreadable"));
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:outer/inner/ ");
}

static void replace_with_links_and_a_pipe(void)
{
    assert_true(!unlink("in/file") && !symlink("../outside/file", "in/file"));
    assert_true(!rename("in/folder", "moved") && !symlink("../outside", "in/folder"));
    assert_true(!unlink("in/pipe") && !mkfifo("in/pipe", 0600));
    t.on_fund = NULL;
}

static void what_is_replaced_after_the_scan_is_not_uploaded(void **state)
{
    (void)state;
    put("outside/file", "secret");
    put("in/file", "public");
    put("in/folder/file", "public");
    put("in/pipe", "public");
    put("in/stays", "public");
    t.on_fund = replace_with_links_and_a_pipe;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_int_equal(t.f.totals.failed, 3);
    assert_string_equal(list("dsdn://test", true), "stays ");
}

static void a_hostile_bucket_stays_inside(void **state)
{
    char long_name[300] = "";
    (void)state;
    memset(long_name, 'n', 256);
    const char *const keys[] = {"../escaped", "/absolute", "a//b", "a/./b", "a/../../escaped", "..", "full/", long_name, ".dsdn-part-1-0",
                                "link/escaped", "local/escaped", "home/key"};
    open_test_bucket();
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) plant(keys[i], "evil", NULL);
    plant("link", "../outside", "41471");
    plant("empty-link", "", "41471");
    plant("setuid", "x", "106777");
    plant("victim", "new", NULL);
    plant("Victim", "other", NULL);
    put("outside/file", "safe");
    put("in/home/key", "secret");
    assert_true(!symlink("../outside", "in/local") && !symlink("../outside/file", "in/victim"));
    assert_int_equal(down("dsdn://test", "in"), DSDN_E_INCOMPLETE);
    assert_int_equal(t.f.totals.failed, 13);
    assert_non_null(strstr(t.events, "W:victim "));
    assert_string_equal(content("in/victim"), "new");
    assert_int_equal(status_of("in/victim").st_mode, S_IFREG | 0600);
    assert_int_equal(status_of("in/setuid").st_mode, S_IFREG | 0777);
    assert_string_equal(content("outside/file"), "safe");
    assert_int_equal(count_entries("outside"), 1);
    assert_string_equal(content("escaped"), "(missing)");

    struct folder_place place;
    assert_int_equal(symlink("outside/file", "planted"), 0);
    RIG_OK(begin("dsdn://test/victim", 0, &place));
    assert_int_not_equal(end(&place, folder_get(&t.f, &place, 0, UINT64_MAX, "planted", -1, &rig.error)), 0);
    assert_string_equal(content("outside/file"), "safe");
    RIG_OK(begin("dsdn://test/link", 0, &place));
    RIG_OK(end(&place, folder_get(&t.f, &place, 0, UINT64_MAX, "single", -1, &rig.error)));
    assert_true(S_ISREG(status_of("single").st_mode));

    put("plain/a", "a");
    RIG_OK(up("plain", "dsdn://plain"));
    t.options.deletes = true;
    RIG_OK(down("dsdn://plain", "in"));
    assert_int_equal(count_entries("in"), 2);
    assert_string_equal(content("in/home/key"), "secret");
    assert_int_equal(count_entries("outside"), 1);
}

static void folders_do_not_merge(void **state)
{
    (void)state;
    put("x/photos/a", "a");
    put("y/photos/b", "b");
    t.bucket.exclusive = true;
    RIG_OK(up("x/photos", "dsdn://photos"));
    RIG_OK(up("y/../x/photos/", "dsdn://photos"));
    assert_int_equal(up("y/photos", "dsdn://photos"), DSDN_E_EXISTS);
    t.bucket.exclusive = false;
    RIG_OK(up("y/photos", "dsdn://photos"));
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    assert_int_equal(up("x/photos", "dsdn://photos"), DSDN_E_USAGE);
    RIG_OK(up("x/photos", "dsdn://site"));
    t.bucket.settings.enc = DSDN_FILE_AES;
    assert_int_equal(up("y/photos", "dsdn://site"), DSDN_E_USAGE);
    assert_string_equal(list("dsdn://site", true), "a ");
}

static void rewrite_large(void)
{
    static time_t seconds;
    int fd = open("in/large", O_WRONLY);
    seconds++;
    assert_true(write(fd, &seconds, sizeof seconds) > 0 && !close(fd));
    set_time("in/large", seconds, 0);
}

static void rewrite_large_once(void)
{
    put("in/large", "short now");
    t.on_turn = NULL;
}

static void odd_files_are_reported(void **state)
{
    (void)state;
    put("in/home/key", "secret");
    put("in/large", "");
    assert_true(!truncate("in/large", BUCKET_FEED_MAX + 1) && !mkfifo("in/pipe", 0600));
    t.on_turn = rewrite_large;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_true(strstr(t.events, "W:home/ ") && strstr(t.events, "W:pipe ") && strstr(t.events, "F:large "));
    assert_string_equal(list("dsdn://test", true), "");
    t.on_turn = rewrite_large_once;
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(content("out/large"), "short now");
}

static void interruptions_resume(void **state)
{
    (void)state;
    put_many(100);
    t.turns_left = 2;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INTERRUPTED);
    side_stop(t.side);
    use_side(0);
    RIG_OK(up("in", "dsdn://test"));
    assert_true(t.f.totals.unchanged > 10 && t.f.totals.copied > 10 && t.f.totals.unchanged + t.f.totals.copied == 100);

    t.sync_fails = true;
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_NO_SPACE);
    assert_int_equal(count_entries("out"), 0);
    t.sync_fails = false;
    t.turns_left = 2;
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_INTERRUPTED);
    size_t kept = count_entries("out");
    assert_in_range(kept, 10, 90);
    put("out/" FOLDER_PART "1-0", "left by kill -9");
    t.options.replaces = false;
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(t.f.totals.unchanged, kept);
    assert_int_equal(count_entries("out"), 100);
    put("out/0007", "edited here");
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_EXISTS);
    assert_string_equal(content("out/0007"), "edited here");
}

static void keys_move(void **state)
{
    (void)state;
    put("in/a", "a");
    put("in/d/x", "x");
    put("in/d/d/x", "y");
    put("in/caf\xc3\xa9/z", "z");
    RIG_OK(up("in", "dsdn://test"));
    t.options.replaces = false;
    assert_int_equal(move("dsdn://test/a", "dsdn://test/d/x"), DSDN_E_EXISTS);
    assert_int_equal(move("dsdn://test/d", "dsdn://test/a"), DSDN_E_EXISTS);
    assert_int_equal(move("dsdn://test/d", "dsdn://test/d/new"), DSDN_E_USAGE);
    assert_int_equal(move("dsdn://test/a", "dsdn://test"), DSDN_E_USAGE);
    assert_int_equal(move("dsdn://test/b", "dsdn://test/c"), DSDN_E_NOT_FOUND);
    RIG_OK(move("dsdn://test/d", "dsdn://test/e"));
    RIG_OK(move("dsdn://test/a", "dsdn://test/e"));
    RIG_OK(move("dsdn://test/cafe\xcc\x81", "dsdn://test/e/"));
    assert_string_equal(list("dsdn://test", true), "e/a e/caf\xc3\xa9/z e/d/x e/x ");
    t.options.replaces = true;
    RIG_OK(move("dsdn://test/e/a", "dsdn://test/e/x"));
    RIG_OK(down("dsdn://test/e", "out"));
    assert_string_equal(content("out/x"), "a");
    assert_string_equal(content("out/d/x"), "y");
    RIG_OK(move("dsdn://test/e/d", "dsdn://test/renamed/"));
    RIG_OK(move("dsdn://test/e/x", "dsdn://test/into/"));
    assert_string_equal(list("dsdn://test", true), "e/caf\xc3\xa9/z into/x renamed/x ");
}

static void other_writer_replaces(void)
{
    rig_put(side_start(1)->bucket, "a", "THEIRS");
    side_flush(&rig.sides[1]);
}

static void new_attributes_are_not_put_on_other_content(void **state)
{
    (void)state;
    put("in/a", "so far");
    RIG_OK(up("in", "dsdn://test"));
    assert_int_equal(chmod("in/a", 0600), 0);
    t.on_fund = other_writer_replaces;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "F:a ");
}

static void a_stranger_cannot_make_files_writable_for_others(void **state)
{
    const struct bucket_attribute mode = {FOLDER_MODE, "100777"};
    struct bucket_entry entry = {.key = bucket_key_of("a"), .attributes = &mode, .attribute_cnt = 1};
    (void)state;
    assert_int_equal(folder_file_of_entry(&(struct folder_place){.foreign = false}, "a", &entry).mode, S_IFREG | 0777);
    assert_int_equal(folder_file_of_entry(&(struct folder_place){.foreign = true}, "a", &entry).mode, S_IFREG | 0755);
    entry.key = bucket_key_of("a/");
    assert_int_equal(folder_file_of_entry(&(struct folder_place){.foreign = true}, "a/", &entry).mode, S_IFDIR | 0755);
}

static void a_removed_reader_sees_no_shorter_list(void **state)
{
    struct dsdn_sign_key reader;
    struct folder_place place = {.is_folder = true, .exists = true, .foreign = true};
    struct bucket_settings readers = {.reader_cnt = 1};
    (void)state;
    put("in/a", "a");
    RIG_OK(up("in", "dsdn://test"));
    open_test_bucket();
    struct bucket *own = t.side->bucket;
    dsdn_sign_key_from_seed(&reader, (uint8_t[32]){7});
    memcpy(readers.readers[0], reader.public_key, 32);
    RIG_OK(bucket_configure(own, BUCKET_ADD_READERS, &readers, NULL, &rig.error));
    side_flush(t.side);
    rig.sides[1].options = (struct space_options){.io = &dsdn_io_system, .genesis = t.side->options.genesis, .reader = &reader};
    use_side(1);
    t.f.space = t.side->space;
    RIG_OK(space_visit(t.f.space, bucket_id(own), NULL, &place.bucket, &rig.error));
    RIG_OK(bucket_configure(own, BUCKET_REMOVE_READERS, &readers, NULL, &rig.error));
    side_flush(&rig.sides[0]);
    assert_int_equal(folder_list(&t.f, &place, true, add_name, NULL, &rig.error), DSDN_E_IO);
    folder_release(&place);
}

static void other_writer_comes_first(void)
{
    struct side *other = side_start(1);
    rig_put(other->bucket, "a", "theirs");
    t.side->writer->held_back = true;
}

static void release_our_writer(void)
{
    side_flush(&rig.sides[1]);
    t.side->writer->held_back = false;
}

static void conflicts_are_counted_and_kept(void **state)
{
    struct folder_place place;
    (void)state;
    put("in/a", "first");
    RIG_OK(up("in", "dsdn://test"));
    put("in/a", "ours, later");
    t.on_fund = other_writer_comes_first;
    RIG_OK(begin("dsdn://test", 0, &place));
    RIG_OK(folder_send(&t.f, &(struct folder_source){"in", "", -1}, 1, &place, &t.bucket, &rig.error));
    release_our_writer();
    RIG_OK(end(&place, 0));
    assert_int_equal(t.f.totals.conflicts, 1);
    t.on_fund = NULL;
    t.options.deletes = true;
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(list("dsdn://test", false), ".dsdn/ a ");
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(count_entries("out"), 1);
}

static void texts(void **state)
{
    static const char *const names[][2] = {{"photos.2026", "photos.2026"}, {"My Photos!", "my-photos"}, {"a", "a-files"}, {"1.2.3.4", "1-2-3-4"}};
    static const struct {
        const char *text;
        uint32_t mode;
    } modes[] = {{"33261", 0755},           {"100644", 0644}, {"640", 0640},
                 {"0100640", 0640},         {"40755", 0755},  {"41471", S_IFLNK | 0777},
                 {"120777", S_IFLNK | 0777}};
    static const char *const bad_modes[] = {NULL, "", "999", "648", "-644", "644 ", "00000644"};
    char name[BUCKET_NAME_MAX + 1], bar[METER_CAP];
    struct folder_address a;
    struct meter meter = {.cnt = 0};
    uint32_t mode;
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_int_equal(folder_bucket_name(names[i][0], name, NULL), 0);
        assert_string_equal(name, names[i][1]);
    }
    assert_int_equal(folder_bucket_name("\xe5\x86\x99\xe7\x9c\x9f", name, NULL), DSDN_E_USAGE);
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++) assert_true(folder_mode_parse(modes[i].text, &mode) && mode == modes[i].mode);
    for (size_t i = 0; i < sizeof bad_modes / sizeof *bad_modes; i++) assert_false(folder_mode_parse(bad_modes[i], &mode));
    assert_int_equal(folder_address_parse("dsdn://Photos/a", &a, NULL), DSDN_E_USAGE);
    meter_draw(&meter, 5000, 0, 100 << 20, bar);
    assert_string_equal(bar, "[----------------] 0%");
    meter_draw(&meter, 15000, 25 << 20, 100 << 20, bar);
    assert_string_equal(bar, "[####------------] 25% 2.5 MiB/s ETA 0:30");
}

static void times(void **state)
{
    static const struct {
        const char *text;
        struct timespec time;
    } exact[] = {{"0", {0, 0}},   {"5.000000001", {5, 1}},          {"999999999999", {999999999999, 0}},
                 {"-5", {-5, 0}}, {"-0.250000000", {-1, 750000000}}};
    static const char *const malformed[] = {NULL, "", "-", ".5", "5.", "5.5x", "5e3", "+5", "1000000000000"};
    char text[FOLDER_VALUE_CAP];
    struct timespec time;
    (void)state;
    for (size_t i = 0; i < sizeof exact / sizeof *exact; i++) {
        folder_time_format(exact[i].time, text);
        assert_string_equal(text, exact[i].text);
        assert_true(folder_time_parse(text, &time) && time.tv_sec == exact[i].time.tv_sec && time.tv_nsec == exact[i].time.tv_nsec);
    }
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) assert_false(folder_time_parse(malformed[i], &time));
    assert_true(folder_time_parse("5.25", &time) && time.tv_nsec == 250000000);
    assert_true(folder_time_parse("5.1234567899", &time) && time.tv_nsec == 123456789);

    /* A file system may keep any number of the digits, or only whole seconds. */
    for (long unit = 1; unit <= 1000000000; unit *= 10) {
        const struct timespec cut = {5, time.tv_nsec / unit * unit};
        assert_true(folder_time_same(time, cut) && folder_time_same(cut, time));
        assert_false(folder_time_same(time, (struct timespec){5, cut.tv_nsec + 1}));
        assert_false(folder_time_same(time, (struct timespec){6, cut.tv_nsec}));
    }
}

static void an_upload_warns_of_a_file_and_a_folder_of_one_name(void **state)
{
    static const struct {
        const char *path, *name, *address, *events;
    } cases[] = {
        {"in/f", "d", "dsdn://test", "W:d U:d "},
        {"in/f", "e", "dsdn://test/d", "W:d/e U:d/e "},
        {"in/f", "x", "dsdn://test/f/g", "W:f/ U:f/g/x "},
        {"in/d", "", "dsdn://test/f", "W:f/ U:f/e/x "},
        {NULL, "d", "dsdn://test", "W:d U:d "},
        {"in/f", "lo", "dsdn://test", "U:lo "},
        {"in/f", "x", "dsdn://test/lo", "U:lo/x "},
        {"in/f", "d", "dsdn://missing", "U:d "},
    };
    struct folder_place place;
    (void)state;
    put("in/d/e/x", "x");
    put("in/f", "f");
    put("in/long", "l");
    RIG_OK(up("in", "dsdn://test"));
    t.options.dry_run = true;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        RIG_OK(up_named(&(struct folder_source){cases[i].path, cases[i].name, -1}, 1, cases[i].address));
        assert_string_equal(t.events, cases[i].events);
    }
    t.options.dry_run = false;
    RIG_OK(up_named((struct folder_source[]){{"in/f", "a", -1}, {"in/f", "b", -1}}, 2, "dsdn://test/f"));
    assert_string_equal(t.events, "W:f/ U:f/a U:f/b ");
    RIG_OK(begin("dsdn://test", 0, &place));
    RIG_OK(end(&place, folder_send_bytes(&t.f, bucket_key_of("bytes"), "d", &place, &t.bucket, &rig.error)));
    assert_string_equal(t.events, "W:d U:d ");
}

static void a_move_warns_of_a_file_and_a_folder_of_one_name(void **state)
{
    static const char *const keys[] = {"a",   "to/a/x",   "b/x", "b/y", "to/b", "c/1",
                                       "c/2", "to/c/2/x", "d",   "e",   "f",    "g/g"};
    static const char *const cases[][3] = {
        {"dsdn://test/a", "dsdn://test/to", "M:a W:to/a "},
        {"dsdn://test/b", "dsdn://test/to", "M:b/x M:b/y W:to/b/ "},
        {"dsdn://test/c", "dsdn://test/to", "M:c/1 M:c/2 W:to/c/2 "},
        {"dsdn://test/d", "dsdn://test/e/", "M:d W:e/ "},
        {"dsdn://test/f", "dsdn://test/f/", "M:f "},
        {"dsdn://test/g/g", "dsdn://test", "M:g/g "},
    };
    (void)state;
    open_test_bucket();
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) plant(keys[i], "x", NULL);
    for (size_t i = 0; i < 2 * (sizeof cases / sizeof *cases); i++) {
        t.options.dry_run = i % 2 == 0;
        RIG_OK(move(cases[i / 2][0], cases[i / 2][1]));
        assert_string_equal(t.events, cases[i / 2][2]);
    }
}

static void a_folder_is_checked_for_a_clash_after_one_with_a_longer_name(void **unused)
{
    (void)unused;
    open_test_bucket();
    plant("d", "", NULL);
    put("f", "");
    RIG_OK(up_named((struct folder_source[]){{"f", "d.x/a", -1}, {"f", "d/a", -1}}, 2, "dsdn://test"));
    assert_string_equal(t.events, "W:d/ U:d.x/a U:d/a ");
}

static void a_download_does_not_read_unrelated_folders(void **unused)
{
    (void)unused;
    put("in/a", "a");
    put("out/other/unreadable", "");
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(t.events, "D:a ");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(many_files_take_one_commit),
        TEST(attributes_come_back),
        TEST(checksums_decide),
        cmocka_unit_test(a_stranger_cannot_make_files_writable_for_others),
        TEST(deleting_is_careful),
        TEST(a_hostile_bucket_stays_inside),
        TEST(folders_do_not_merge),
        TEST(an_unreadable_folder_is_not_taken_for_an_empty_one),
        TEST(what_is_replaced_after_the_scan_is_not_uploaded),
        TEST(odd_files_are_reported),
        TEST(interruptions_resume),
        TEST(keys_move),
        TEST(conflicts_are_counted_and_kept),
        TEST(new_attributes_are_not_put_on_other_content),
        TEST(a_failure_holds_back_the_deletion_of_its_old_name),
        TEST(files_and_folders_trade_places),
        TEST(excludes_ignore_the_unicode_form),
        TEST(a_removed_reader_sees_no_shorter_list),
        TEST(a_download_deletes_last),
        cmocka_unit_test(texts),
        cmocka_unit_test(times),
        TEST(a_listing_skips_no_neighbour_of_a_folder),
        TEST(a_named_folder_is_kept_like_any_other),
        TEST(checksums_cover_the_targets_of_links),
        TEST(a_named_file_whose_key_is_too_long_fails_alone),
        TEST(an_upload_warns_of_a_file_and_a_folder_of_one_name),
        TEST(a_move_warns_of_a_file_and_a_folder_of_one_name),
        TEST(a_folder_is_checked_for_a_clash_after_one_with_a_longer_name),
        TEST(a_download_does_not_read_unrelated_folders),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

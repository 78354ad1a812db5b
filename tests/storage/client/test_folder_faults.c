/* link: dsdn_folders --wrap=readdir --wrap=pwrite --wrap=fstat --wrap=syncfs --wrap=fchmod --wrap=futimens
 --wrap=utimensat --wrap=symlinkat --wrap=renameat --wrap=unlinkat --wrap=mkdirat --wrap=fstatat
 --wrap=flock --wrap=clock_ticks
 --wrap=folder_screen --wrap=folder_file_of_entry --wrap=bucket_prefetch --wrap=poll */
/* products/storage/client/folders/ when system calls fail, when files change under it, and at the limits of names. */
#include "log/store/system/remove_tree.h"
#include "net/clock.h"
#include "tests/support/fail_call.h"
#include "tests/support/folders_rig.h"

#include <poll.h>
#include <sys/file.h>

#define COUNT(a) (sizeof(a) / sizeof *(a))

/* The code of fail_named is an errno here. */
static bool is_refused(const char *name)
{
    if (!failing.left || strcmp(name, failing.name) != 0 || --failing.left) return false;
    errno = failing.code;
    return failing.failed = true;
}

#define SYSTEM_CALL(name, parameters, arguments)                                                             \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        return is_refused(#name) ? -1 : __real_##name arguments;                                             \
    }

SYSTEM_CALL(fchmod, (int fd, mode_t mode), (fd, mode))
SYSTEM_CALL(futimens, (int fd, const struct timespec times[2]), (fd, times))
SYSTEM_CALL(utimensat, (int fd, const char *name, const struct timespec times[2], int flags),
            (fd, name, times, flags))
SYSTEM_CALL(symlinkat, (const char *target, int fd, const char *name), (target, fd, name))
SYSTEM_CALL(renameat, (int from, const char *a, int to, const char *b), (from, a, to, b))
SYSTEM_CALL(unlinkat, (int fd, const char *name, int flags), (fd, name, flags))
SYSTEM_CALL(mkdirat, (int fd, const char *name, mode_t mode), (fd, name, mode))
SYSTEM_CALL(fstatat, (int fd, const char *name, struct stat *st, int flags), (fd, name, st, flags))
SYSTEM_CALL(flock, (int fd, int operation), (fd, operation))

INSTEAD(struct dirent *, readdir, (DIR * dir))
{
    return is_refused("readdir") ? NULL : __real_readdir(dir);
}

/* One byte at a time. */
INSTEAD(ssize_t, pwrite, (int fd, const void *bytes, size_t len, off_t offset))
{
    if (len > strlen("new")) return __real_pwrite(fd, bytes, len, offset); /* not a downloaded file */
    return is_refused("write") ? -1 : __real_pwrite(fd, bytes, len != 0, offset);
}

static ino_t mount_point; /* this directory seems to be on another device */

INSTEAD(int, fstat, (int fd, struct stat *st))
{
    int rc = __real_fstat(fd, st);
    if (!rc && st->st_ino == mount_point) st->st_dev++;
    return rc;
}

static bool tracing; /* syncs are added to the events */

INSTEAD(int, syncfs, (int fd))
{
    struct stat st;
    assert_int_equal(fstat(fd, &st), 0);
    if (tracing) (void)snprintf(strchr(t.events, 0), 16, st.st_ino == mount_point ? "sync-mount " : "sync ");
    t.syncs++;
    return is_refused("syncfs") ? -1 : 0;
}

static void a_failed_call_fails_its_file_unless_it_is_harmless(void **unused)
{
    static const struct {
        const char *call;
        int number;
        const char *failed;
    } cases[] = {{"fchmod", EIO, NULL},         {"fchmod", EPERM, NULL},      {"fchmod", ENOTSUP, NULL},
                 {"fchmod", ENOSYS, NULL},      {"futimens", EIO, NULL},      {"write", EIO, "F:a "},
                 {"write", EINTR, NULL},        {"renameat", EIO, "F:a "},    {"utimensat", EIO, NULL},
                 {"symlinkat", EIO, "F:link "}, {"mkdirat", EIO, "F:d/b "},   {"unlinkat", EIO, "F:old "},
                 {"unlinkat", ENOENT, NULL},    {"readdir", EIO, "F:out "},   {"fstatat", EIO, "F:"},
                 {"flock", ENOLCK, NULL},     {"renameat", EBUSY, NULL},   {"symlinkat", EPERM, NULL}};
    const struct path out = sub(&rig.dir, "out");
    (void)unused;
    put("in/a", "new");
    put("in/d/b", "b");
    assert_int_equal(symlink("a", "in/link"), 0);
    RIG_OK(up("in", "dsdn://test"));
    t.options.deletes = true;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const char *failed = cases[i].failed;
        scratch_remove(&out);
        put("out/a", "older");
        put("out/old", "");
        fail_named(cases[i].call, cases[i].number);
        int rc = down("dsdn://test", "out");
        if (!call_failed() || rc != (failed ? DSDN_E_INCOMPLETE : DSDN_OK))
            fail_msg("case %zu: %s", i, t.events);
        assert_true(failed ? strstr(t.events, failed) != NULL : !strcmp(content("out/a"), "new"));
        assert_int_equal(!status_of("out/old").st_mode, strstr(t.events, "X:old ") != NULL);
    }
    fail_named("fstatat", ENOENT);
    assert_int_equal(up("in/d", "dsdn://test/d"), DSDN_E_USAGE); /* its only file has vanished */
    assert_string_equal(t.events, "");
    assert_int_equal(down("dsdn://test", "no/parent"), DSDN_E_NOT_FOUND);
    assert_int_equal(down("dsdn://test", "in/a"), DSDN_E_IO);
}

static void each_file_system_is_synced_before_and_after_naming(void **unused)
{
    (void)unused;
    put("in/a", "a");
    put("in/d/b", "b");
    put("in/e", "e");
    put("out/d/b", "");
    RIG_OK(up("in", "dsdn://test"));
    mount_point = status_of("out/d").st_ino;
    for (unsigned n = 1; n <= 2; n++) {
        fail_named("syncfs", EIO);
        failing.left = n;
        assert_int_equal(down("dsdn://test", "out"), DSDN_E_IO);
        assert_string_equal(t.events, n == 1 ? "" : "D:a ");
    }
    put("out/a", "");
    t.syncs = 0;
    tracing = true;
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(t.syncs, 3 * 2);
    assert_string_equal(t.events, "sync D:a sync sync-mount D:d/b sync-mount sync D:e sync ");
    tracing = false;
    mount_point = 0;
}

static void move_sources_away(void)
{
    assert_true(!rename("in/d", "moved") && !unlink("in/link"));
}

static void what_vanishes_after_the_scan_fails_and_is_not_made_again(void **unused)
{
    (void)unused;
    put("in/d/a", "a");
    assert_int_equal(symlink("a", "in/link"), 0);
    t.on_fund = move_sources_away;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "W:d/a W:link F:in ");
    assert_int_equal(count_entries("in"), 0);
    assert_int_equal(up("none", "dsdn://test"), DSDN_E_NOT_FOUND);
    assert_int_equal(up("/dev/null", "dsdn://test"), DSDN_E_USAGE);
}

static void a_path_has_1024_bytes_and_a_links_target_is_a_path(void **unused)
{
    char path[1100] = "in/", address[1100], target[PATH_MAX + 1] = "";
    struct folder_place place;
    (void)unused;
    for (size_t i = 0; i < 1025; i++) path[3 + i] = i % 250 == 249 ? '/' : 'a';
    put(path, "");
    path[3 + 1024] = 0;
    put(path, "");
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_true(t.f.totals.copied == 1 && t.f.totals.failed == 1);
    (void)snprintf(address, sizeof address, "dsdn://test/%.1024s", path + 3);
    assert_int_equal(strlen(list(address, false)), 24 + 1);
    assert_string_equal(list("dsdn://test/none", false), "");

    memset(target, 'a', PATH_MAX);
    for (size_t i = 0; i < 2; i++) {
        struct bucket_entry *e;
        struct dsdn_output out = {.is_open = false};
        const struct folder_file link = {.name = "link", .mode = S_IFLNK};
        const struct dsdn_view bytes = {(const uint8_t *)(i ? "a\0b" : target), i ? 3 : PATH_MAX};
        RIG_OK(begin("dsdn://test", 0, &place));
        RIG_OK(folder_send_bytes(&t.f, bytes, "link", &place, &t.bucket, &rig.error));
        RIG_OK(folder_entry(&t.f, &place, "link", &e, &rig.error));
        assert_int_equal(end(&place, folder_fetch_part(&t.f, &place, e, &link, &out, &rig.error)),
                         DSDN_E_MALFORMED);
        free(e);
    }
}

static void an_obstacle_in_a_subfolder_is_deleted_first(void **unused)
{
    (void)unused;
    put("in/d/e/a", "a");
    assert_int_equal(mkdir("in/void", 0755), 0);
    RIG_OK(up("in", "dsdn://test"));
    put("out/d/e", "a file");
    t.options.deletes = t.options.checksum = true;
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(t.events, "X:d/e D:void/ D:d/e/a ");
    t.options.type = "text/plain";
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "U:d/e/a ");
}

static int fail_to_rewind(void *self, struct bucket **bucket, ERROR)
{
    (void)self, (void)bucket;
    return dsdn_fail(why, DSDN_E_INCOMPLETE, "no history");
}

static void a_public_key_is_written_to_a_descriptor_or_a_readable_file(void **unused)
{
    struct folder_place place;
    const int fd = open("stream", O_WRONLY | O_CREAT, 0600);
    (void)unused;
    put("in/a", "hello");
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(begin("dsdn://test/a", 0, &place));
    RIG_OK(folder_get(&t.f, &place, 1, 3, "part", -1, &rig.error));
    assert_int_equal(status_of("part").st_mode & 0777, 0644);
    for (int i = 0; i < 2; i++, t.f.options.dry_run = true)
        RIG_OK(folder_get(&t.f, &place, 1, 3, NULL, fd, &rig.error));
    assert_string_equal(content("stream"), "ell");
    RIG_OK(end(&place, folder_share(&t.f, &place, rig.key.public_key, &rig.error)));
    t.f.host.rewind = fail_to_rewind;
    assert_int_equal(end(&place, folder_resolve(&t.f, "dsdn://test", 0, &place, &rig.error)),
                     DSDN_E_INCOMPLETE);
    close(fd);
}

static void refuse_payment(void)
{
    fail_msg("nothing may be paid");
}

static void nothing_is_paid_for_excluded_files_or_another_writers_bucket(void **unused)
{
    struct folder_place place;
    (void)unused;
    put("in/a", "a");
    t.bucket.exclusive = true;
    open_test_bucket();
    RIG_OK(up("in", "dsdn://test")); /* it is empty, so it is nobody's */
    RIG_OK(up("in", "dsdn://test/" BUCKET_CONFLICTS));
    RIG_OK(down("dsdn://test/" BUCKET_CONFLICTS, "out"));
    assert_string_equal(t.events, "D:a ");
    t.on_fund = refuse_payment;
    t.options.excludes = (const char *[]){"", "b"};
    t.options.exclude_cnt = 2;
    RIG_OK(begin("dsdn://test", 0, &place));
    RIG_OK(end(&place, folder_send(&t.f, &(struct folder_source){"in/a", "b", -1}, 1, &place, &t.bucket,
                                   &rig.error)));
    rig.sides[1].options.claims = true;
    rig_put(side_start(1)->bucket, "theirs", "");
    side_flush(&rig.sides[1]);
    assert_int_equal(up("in", "dsdn://test/d"), DSDN_E_LOCKED);
}

static uint64_t pretended_size; /* of each downloaded file; 0: its own */

INSTEAD(struct folder_file, folder_file_of_entry,
        (const struct folder_place *place, const char *name, const struct bucket_entry *entry))
{
    struct folder_file file = __real_folder_file_of_entry(place, name, entry);
    if (pretended_size) file.size = pretended_size;
    return file;
}

static void a_download_syncs_after_64_mib_or_1024_files(void **unused)
{
    (void)unused;
    put_many(5);
    RIG_OK(up("in", "dsdn://test"));
    tracing = true;
    pretended_size = 32 << 20;
    RIG_OK(down("dsdn://test", "large"));
    assert_string_equal(t.events, "sync D:0000 D:0001 sync D:0002 D:0003 sync D:0004 sync ");
    pretended_size = 0;
    fail_named("syncfs", EIO);
    failing.left = 2;
    assert_int_equal(down("dsdn://test", "unsynced"), DSDN_E_IO);
    put_many(1026);
    RIG_OK(up("in", "dsdn://test"));
    t.syncs = 0;
    RIG_OK(down("dsdn://test", "many"));
    const char *rest = strstr(t.events + 1, "sync");
    assert_true(t.syncs == 3 && (size_t)(rest - t.events) == strlen("sync ") + 1024 * strlen("D:0000 "));
    tracing = false;
}

static const struct bucket_span *pretended_spans; /* of the files, by name */

INSTEAD(int, folder_screen, (struct folders * f, struct folder_items *items, ERROR))
{
    for (size_t i = 0; pretended_spans && i < items->cnt; i++) items->items[i].first = pretended_spans[i];
    return __real_folder_screen(f, items, why);
}

/* Lists the files written so far, the pack, and the range in KiB. */
INSTEAD(void, bucket_prefetch, (struct bucket * bucket, struct bucket_span span))
{
    if (!pretended_spans || span.pack > 9)
        __real_bucket_prefetch(bucket, span);
    else
        (void)snprintf(strchr(t.listing, 0), 64, "%zu:%u:%u+%u ", count_entries("out"), (unsigned)span.pack,
                       span.offset >> 10, span.len >> 10);
}

static uint64_t line_ms; /* that pass between two looks at the clock, with pretended spans */

INSTEAD(uint64_t, clock_ticks, (void))
{
    static uint64_t now;
    now = pretended_spans ? now + line_ms : __real_clock_ticks();
    return now;
}

static void neighbours_are_prefetched_together_and_further_ahead_on_a_slow_line(void **unused)
{
    (void)unused;
    enum { K = 1024 };
    static const struct bucket_span spans[] = {{3, 0, 9000 * K}, {1, 21 * K, K},   {1, K, 4 * K},
                                               {1, 39 * K, K},   {2, 0, 2048 * K}, {2, 2048 * K, 2048 * K},
                                               {4, 0, K},        {0, 0, 0}};
    put_many(COUNT(spans));
    RIG_OK(up("in", "dsdn://test"));
    pretended_spans = spans;
    RIG_OK(down("dsdn://test", "out"));
    pretended_spans = NULL;
    assert_string_equal(t.listing, "0:1:1+21 0:1:39+1 0:2:0+2048 0:2:2048+2048 0:3:0+4096 7:4:0+1 ");
    assert_string_equal(t.events, "D:0007 D:0002 D:0001 D:0003 D:0004 D:0005 D:0000 D:0006 ");

    assert_int_equal(rename("out", "first"), 0);
    *t.listing = 0;
    line_ms = 100;
    pretended_spans = spans;
    RIG_OK(down("dsdn://test", "out"));
    pretended_spans = NULL;
    assert_string_equal(t.listing, "0:1:1+21 0:1:39+1 0:2:0+2048 0:2:2048+2048 0:3:0+4096 1:4:0+1 ");
}

INSTEAD(int, poll, (struct pollfd * fds, nfds_t cnt, int timeout_ms))
{
    return is_refused("poll") ? 0 : __real_poll(fds, cnt, timeout_ms);
}

static void a_silent_producer_is_awaited(void **unused)
{
    (void)unused;
    struct folder_place place;
    put("stream", "late");
    const struct folder_source source = {NULL, "a", open("stream", O_RDONLY)};
    RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
    fail_named("poll", EIO);
    RIG_OK(end(&place, folder_send(&t.f, &source, 1, &place, &t.bucket, &rig.error)));
    assert_true(call_failed() && t.f.totals.bytes == 4);
    close(source.fd);
}

static void the_same_inode_on_another_device_is_not_the_home(void **unused)
{
    (void)unused;
    const struct folder_tree tree = {.has_home = true, .home = {.st_dev = 2, .st_ino = 7}};
    for (dev_t device = 1; device <= 3; device++)
        assert_int_equal(folder_tree_is_home(&tree, &(struct stat){.st_dev = device, .st_ino = 7}),
                         device == 2);
}

/* The index stays, since it is in smaller packs. */
static void lose_large_packs(void)
{
    for (size_t i = 0; i < rig.net->state.cnt; i++) {
        struct fake_row *row = &rig.net->state.rows[i];
        if (row->key.kind != FAKE_PACK || row->pack.size < 100000) continue;
        rig.loses_data = true;
        row->pushed = row->pack.live = 0;
        row->blob = NULL;
    }
    side_stop(t.side);
    RIG_OK(dsdn_remove_tree("spool/cache", &rig.error));
    use_side(0);
}

static void an_upload_stores_again_what_the_nodes_have_lost(void **unused)
{
    static char text[200000];
    (void)unused;
    t.home = "home";
    assert_int_equal(mkdir("home", 0700), 0);
    memset(text, 'a', sizeof text - 1);
    put("in/kept", text);
    put("in/removed", text + 1);
    RIG_OK(up("in", "dsdn://test"));
    lose_large_packs();
    assert_int_equal(unlink("in/removed"), 0);
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "W:kept W:removed U:kept ");
    assert_int_equal(t.f.totals.unchanged, 0);
    RIG_OK(up("in", "dsdn://test"));
    assert_string_equal(t.events, "W:removed ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_failed_call_fails_its_file_unless_it_is_harmless),
        TEST(each_file_system_is_synced_before_and_after_naming),
        TEST(what_vanishes_after_the_scan_fails_and_is_not_made_again),
        TEST(a_path_has_1024_bytes_and_a_links_target_is_a_path),
        TEST(an_obstacle_in_a_subfolder_is_deleted_first),
        TEST(a_public_key_is_written_to_a_descriptor_or_a_readable_file),
        TEST(nothing_is_paid_for_excluded_files_or_another_writers_bucket),
        TEST(a_download_syncs_after_64_mib_or_1024_files),
        TEST(neighbours_are_prefetched_together_and_further_ahead_on_a_slow_line),
        TEST(a_silent_producer_is_awaited),
        TEST(the_same_inode_on_another_device_is_not_the_home),
        TEST(an_upload_stores_again_what_the_nodes_have_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

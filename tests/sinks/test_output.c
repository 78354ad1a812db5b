/* link: --wrap=fchown --wrap=syncfs */
/* Files on the user's disk: nothing else is touched, nothing is exposed, and a name only ever shows a
 * complete file. */
#include "sinks/output/output.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "tests/support/skip.h"

#include <errno.h>
#include <sodium.h>
#include <sys/xattr.h>

enum { FORCE = DSDN_OUTPUT_REPLACE | DSDN_OUTPUT_FOLLOW };

static struct path folder, file;
static struct dsdn_io io;

/* A table with another open() gets named temporary files, as a file system without O_TMPFILE does. */
static int other_open(void *self, const char *path, int flags, mode_t mode)
{
    return dsdn_io_system.open(self, path, flags, mode);
}

static int set_up(void **state)
{
    (void)state;
    umask(022);
    folder = scratch_make();
    file = sub(&folder, "file");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    scratch_remove(&folder);
    return 0;
}

static void begin(struct dsdn_output *out, const char *path, unsigned flags, bool is_private, const char *text)
{
    assert_int_equal(dsdn_output_prepare(out, &io, path, flags, NULL), 0);
    assert_int_equal(dsdn_output_open(out, is_private, NULL), 0);
    assert_int_equal(dsdn_io_write_at(&io, out->fd, text, strlen(text), 0, path, NULL), 0);
}

static void put(const char *path, unsigned flags, bool is_private, const char *text)
{
    struct dsdn_output out;
    begin(&out, path, flags, is_private, text);
    assert_int_equal(dsdn_output_commit(&out, NULL), 0);
    dsdn_output_close(&out);
}

static void holds(const char *path, const char *text)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    assert_int_equal(len, strlen(text));
    assert_memory_equal(bytes, text, len);
    free(bytes);
}

static mode_t mode_of(const char *path)
{
    struct stat st;
    assert_int_equal(lstat(path, &st), 0);
    return st.st_mode;
}

static void overlapping_outputs(void **state)
{
    struct dsdn_output first, second;
    (void)state;
    begin(&first, file.text, FORCE, false, "first");
    begin(&second, file.text, FORCE, false, "the second");
    assert_int_not_equal(access(file.text, F_OK), 0);
    assert_int_equal(dsdn_output_commit(&first, NULL), 0);
    holds(file.text, "first");
    dsdn_output_close(&second);
    holds(file.text, "first");
    assert_int_equal(scratch_count(folder.text), 1);
}

static void a_file_that_appears_meanwhile_stays(void **state)
{
    struct dsdn_output out;
    (void)state;
    begin(&out, file.text, 0, false, "downloaded");
    spew_private(file.text, "typed");
    assert_int_equal(dsdn_output_commit(&out, NULL), DSDN_E_EXISTS);
    dsdn_output_close(&out);
    holds(file.text, "typed");
    assert_int_equal(scratch_count(folder.text), 1);
}

static void permissions_never_widen(void **state)
{
    static const struct {
        mode_t before; /* 0: no file */
        bool is_private;
        mode_t after;
    } cases[] = {{0, true, 0600},     {0, false, 0644},    {0600, false, 0600}, {0640, false, 0640},
                 {0644, true, 0600},  {0400, true, 0400},  {0755, true, 0700},  {04755, false, 0755}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_output out;
        struct stat during;
        if (cases[i].before) spew_private(file.text, "old");
        if (cases[i].before) assert_int_equal(chmod(file.text, cases[i].before), 0);
        begin(&out, file.text, FORCE, cases[i].is_private, "new");
        assert_int_equal(fstat(out.fd, &during), 0);
        assert_int_equal(during.st_mode & 07777, cases[i].after);
        assert_int_equal(dsdn_output_commit(&out, NULL), 0);
        assert_int_equal(mode_of(file.text) & 07777, cases[i].after);
        assert_int_equal(unlink(file.text), 0);
    }
}

/* Mode 0640, where the group bits are the mask: user 1 may read, and the file's group may not. */
static bool share_with_one_user(const char *path, const char *attribute)
{
    enum { OWNER = 0x01, USER = 0x02, GROUP = 0x04, MASK = 0x10, OTHERS = 0x20 };
    static const uint8_t acl[] = {2,      0, 0, 0,             /* version */
                                  OWNER,  0, 6, 0, 0, 0, 0, 0, /* tag, permissions, id */
                                  USER,   0, 4, 0, 1, 0, 0, 0,
                                  GROUP,  0, 0, 0, 0, 0, 0, 0,
                                  MASK,   0, 4, 0, 0, 0, 0, 0,
                                  OTHERS, 0, 0, 0, 0, 0, 0, 0};
    return setxattr(path, attribute, acl, sizeof acl, 0) == 0;
}

static void access_control_lists_never_widen(void **state)
{
    static const char access_list[] = "system.posix_acl_access";
    (void)state;
    spew_private(file.text, "old");
    if (!share_with_one_user(file.text, access_list)) skip_without("access control lists");
    uint8_t before[64], after[64];
    ssize_t len = getxattr(file.text, access_list, before, sizeof before);
    assert_int_equal(mode_of(file.text) & 0777, 0640);
    put(file.text, FORCE, false, "new");
    assert_int_equal(mode_of(file.text) & 0777, 0640);
    assert_int_equal(getxattr(file.text, access_list, after, sizeof after), len);
    assert_memory_equal(before, after, (size_t)len);
    put(file.text, FORCE, true, "private");
    assert_int_equal(mode_of(file.text) & 0777, 0600);

    assert_int_equal(chmod(file.text, 0640), 0);
    assert_true(share_with_one_user(folder.text, "system.posix_acl_default"));
    put(file.text, FORCE, false, "newer");
    assert_int_equal(mode_of(file.text) & 0777, 0640);
    assert_true(getxattr(file.text, access_list, NULL, 0) < 0); /* user 1 could not read the old file */
}

static void links_and_special_files(void **state)
{
    struct path link = sub(&folder, "link"), pipe = sub(&folder, "pipe");
    struct dsdn_output out;
    (void)state;
    assert_int_equal(symlink("file", link.text), 0);
    assert_int_equal(dsdn_output_prepare(&out, &io, link.text, FORCE, NULL), DSDN_E_IO); /* it dangles */
    spew_private(file.text, "old");
    assert_int_equal(dsdn_output_prepare(&out, &io, link.text, DSDN_OUTPUT_FOLLOW, NULL), DSDN_E_EXISTS);
    assert_int_equal(dsdn_output_prepare(&out, &io, link.text, DSDN_OUTPUT_REPLACE, NULL), DSDN_E_IO);
    put(link.text, FORCE, false, "new");
    assert_true(S_ISLNK(mode_of(link.text)));
    holds(file.text, "new");
    if (geteuid() == 0 && lchown(link.text, 1, 1) == 0)
        assert_int_equal(dsdn_output_prepare(&out, &io, link.text, FORCE, NULL), DSDN_E_IO);
    assert_int_equal(mkfifo(pipe.text, 0600), 0);
    assert_int_equal(dsdn_output_prepare(&out, &io, pipe.text, 0, NULL), DSDN_E_IO);
    assert_int_equal(dsdn_output_prepare(&out, &io, pipe.text, FORCE, NULL), DSDN_E_IO);
    assert_int_equal(dsdn_output_prepare(&out, &io, folder.text, FORCE, NULL), DSDN_E_IO);
}

static void the_longest_name(void **state)
{
    char name[NAME_MAX + 1] = "";
    (void)state;
    memset(name, 'n', NAME_MAX);
    file = sub(&folder, name);
    put(file.text, 0, true, "one");
    put(file.text, FORCE, true, "two");
    holds(file.text, "two");
    assert_int_equal(scratch_count(folder.text), 1);
}

static void whole_files_leave_their_neighbours_alone(void **state)
{
    struct path neighbour = sub(&folder, "file.tmp");
    (void)state;
    spew_private(neighbour.text, "mine");
    spew_private(file.text, "old");
    assert_int_equal(dsdn_output_write_file(file.text, "new", 3, NULL), 0);
    holds(file.text, "new");
    holds(neighbour.text, "mine");
    assert_int_equal(mode_of(file.text) & 0777, 0600);
}

/* Like some network file systems, /proc answers the fsync of a directory with EINVAL. */
static void directories_that_cannot_be_synced(void **state)
{
    int fd = open("/proc", O_RDONLY | O_DIRECTORY);
    (void)state;
    bool refuses = fd >= 0 && fsync(fd) != 0 && errno == EINVAL;
    if (fd >= 0) close(fd);
    if (!refuses) skip_without("a folder that cannot be synced");
    assert_int_equal(dsdn_io_sync_dir(&dsdn_io_system, "/proc", NULL), 0);
    assert_int_equal(dsdn_io_sync_dir(&dsdn_io_system, file.text, NULL), DSDN_E_NOT_FOUND);
}

static int failing_fsync(void *self, int fd)
{
    (void)self, (void)fd;
    errno = EIO;
    return -1;
}

static int failing_sync_dir(void *self, const char *path)
{
    (void)path;
    return failing_fsync(self, -1);
}

static void a_repeated_commit_syncs_the_directory_again(void **state)
{
    struct dsdn_output out;
    (void)state;
    begin(&out, file.text, 0, false, "new");
    io.sync_dir = failing_sync_dir;
    for (int i = 0; i < 2; i++) assert_int_equal(dsdn_output_commit(&out, NULL), DSDN_E_IO);
    io.sync_dir = dsdn_io_system.sync_dir;
    assert_int_equal(dsdn_output_commit(&out, NULL), 0);
    holds(file.text, "new");
    assert_int_equal(scratch_count(folder.text), 1);
}

static void a_file_whose_sync_failed_is_never_published(void **state)
{
    struct dsdn_output out;
    (void)state;
    spew_private(file.text, "old");
    begin(&out, file.text, FORCE, false, "new");
    io.fsync = failing_fsync;
    assert_int_equal(dsdn_output_commit(&out, NULL), DSDN_E_IO);
    io.fsync = dsdn_io_system.fsync;
    int reused = open(file.text, O_RDONLY);
    assert_int_equal(dsdn_output_commit(&out, NULL), DSDN_E_IO);
    close(reused);
    holds(file.text, "old");
    assert_int_equal(scratch_count(folder.text), 1);
}

static int refused_chowns;
static int volume_syncs;

INSTEAD(int, fchown, (int fd, uid_t user, gid_t group))
{
    return refused_chowns && refused_chowns-- ? -1 : __real_fchown(fd, user, group);
}

INSTEAD(int, syncfs, (int fd))
{
    volume_syncs++;
    return fcntl(fd, F_GETFD) < 0 ? -1 : 0;
}

static void another_group_gets_no_permissions(void **state)
{
    (void)state;
    put(file.text, FORCE, false, "old");
    refused_chowns = 1;
    put(file.text, FORCE, false, "the same group");
    assert_int_equal(mode_of(file.text) & 0777, 0644);
    if (chown(file.text, 4321, 4321) != 0) return; /* the rest needs root */
    for (int refused = 1; refused <= 2; refused++) {
        refused_chowns = refused;
        put(file.text, FORCE, false, "new");
        assert_int_equal(mode_of(file.text) & 0777, refused == 1 ? 0644 : 0600);
    }
}

static int refusing_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    errno = EACCES;
    return -1;
}

static void a_drop_box_is_synced_with_its_file_system(void **state)
{
    (void)state;
    volume_syncs = 0;
    io.sync_dir = refusing_sync_dir;
    put(file.text, FORCE, false, "text");
    io.sync_dir = dsdn_io_system.sync_dir;
    assert_int_equal(volume_syncs, 1);
    holds(file.text, "text");
}

static void extended_attributes_are_kept(void **state)
{
    char value[8] = "";
    (void)state;
    spew_private(file.text, "old");
    if (setxattr(file.text, "user.label", "red", 3, 0) != 0) skip_without("extended attributes");
    assert_int_equal(chmod(file.text, 0400), 0);
    put(file.text, FORCE, true, "new");
    assert_int_equal(getxattr(file.text, "user.label", value, sizeof value), 3);
    assert_string_equal(value, "red");
}

static int busy_rename(void *self, const char *from, const char *to)
{
    (void)self, (void)from, (void)to;
    errno = EBUSY;
    return -1;
}

/* Every other round overwrites the content of the one before in place, as at a mount point. */
static void any_mix_of_zeros_and_data_arrives(void **state)
{
    enum { ROUNDS = 60, PIECES = 5, PIECE_MAX = 90000 };
    static uint8_t content[PIECES * PIECE_MAX];
    (void)state;
    for (int round = 0; round < ROUNDS; round++) {
        struct dsdn_output out;
        size_t size = 0, len;
        io.rename = round % 2 ? busy_rename : dsdn_io_system.rename;
        begin(&out, file.text, FORCE, false, "");
        for (uint32_t left = randombytes_uniform(PIECES + 1); left--; size += len) {
            len = randombytes_uniform(PIECE_MAX);
            memset(content + size, randombytes_uniform(3) ? 0 : 1 + round, len);
            content[size + randombytes_uniform((uint32_t)len)] = (uint8_t)randombytes_uniform(2);
            assert_int_equal(dsdn_output_append(&out, (struct dsdn_view){content + size, len}, size, NULL), 0);
        }
        assert_int_equal(dsdn_output_commit(&out, NULL), 0);
        uint8_t *bytes = slurp(file.text, &len);
        assert_int_equal(len, size);
        assert_true(memcmp(bytes, content, size) == 0 && scratch_count(folder.text) == 1);
        free(bytes);
    }
    io.rename = dsdn_io_system.rename;
}

static void impossible_paths_are_refused(void **state)
{
    (void)state;
    struct dsdn_output out;
    char path[PATH_MAX + 1];
    const struct path gone = sub(&folder, "gone");
    put(file.text, FORCE, false, "text");
    assert_int_not_equal(dsdn_output_prepare(&out, &io, sub(&file, "below").text, 0, NULL), 0);
    memset(path, '/', sizeof path);
    memcpy(path, folder.text, strlen(folder.text));
    memcpy(path + PATH_MAX - 2, "ab", 3);
    assert_int_equal(dsdn_output_prepare(&out, &io, path, 0, NULL), DSDN_E_USAGE);
    path[PATH_MAX - 1] = 0; /* it leaves no room for a temporary name */
    assert_int_equal(dsdn_output_prepare(&out, &io, path, FORCE, NULL), 0);
    assert_true(dsdn_output_open(&out, false, NULL) || dsdn_output_commit(&out, NULL));
    dsdn_output_close(&out);
    assert_int_equal(mkdir(gone.text, 0700), 0);
    begin(&out, sub(&gone, "file").text, FORCE, false, "text");
    scratch_remove(&gone);
    assert_int_not_equal(dsdn_output_commit(&out, NULL), 0);
    dsdn_output_close(&out);
    assert_int_equal(scratch_count(folder.text), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(overlapping_outputs),
                                       TEST(a_file_that_appears_meanwhile_stays),
                                       TEST(permissions_never_widen),
                                       TEST(access_control_lists_never_widen),
                                       TEST(links_and_special_files),
                                       TEST(the_longest_name),
                                       TEST(whole_files_leave_their_neighbours_alone),
                                       TEST(directories_that_cannot_be_synced),
                                       TEST(a_repeated_commit_syncs_the_directory_again),
                                       TEST(a_file_whose_sync_failed_is_never_published),
                                       TEST(another_group_gets_no_permissions),
                                       TEST(a_drop_box_is_synced_with_its_file_system),
                                       TEST(extended_attributes_are_kept),
                                       TEST(any_mix_of_zeros_and_data_arrives),
                                       TEST(impossible_paths_are_refused)};
    io = dsdn_io_system;
    int failed = cmocka_run_group_tests_name("unnamed temporary files", tests, NULL, NULL);
    io.open = other_open;
    return failed + cmocka_run_group_tests_name("named temporary files", tests, NULL, NULL);
}

/* link: --wrap=open --wrap=open64 --wrap=fstatfs --wrap=fstatfs64 --wrap=ioctl --wrap=mmap --wrap=madvise */
/* Which file systems can hold the scratch files of a state. */
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include "statemachine/memory.h"
#include "statemachine/state/pages/memory_files.h"
#include "statemachine/state/sparse.h"
#include "statemachine/state_dir.h"
#include "tests/support/uninstrumented.h"

#include <errno.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>

static const struct system {
    long type; /* 0: fstatfs fails */
    unsigned pages, free_pages;
    int unnamed_errno;
    bool has_flags;
    int code;
} * current;

static int file_flags;

int __wrap_open(const char *path, int flags, mode_t mode);
int __wrap_open64(const char *path, int flags, mode_t mode) __attribute__((alias("__wrap_open")));
int __wrap_open(const char *path, int flags, mode_t mode)
{
    if ((flags & O_TMPFILE) == O_TMPFILE && current->unnamed_errno) return errno = current->unnamed_errno, -1;
    return openat(AT_FDCWD, path, flags, mode);
}

int __wrap_fstatfs(int fd, struct statfs *out);
int __wrap_fstatfs64(int fd, struct statfs *out) __attribute__((alias("__wrap_fstatfs")));
int __wrap_fstatfs(int fd, struct statfs *out)
{
    (void)fd;
    *out = (struct statfs){.f_type = current->type,
                           .f_bsize = sysconf(_SC_PAGESIZE),
                           .f_blocks = current->pages,
                           .f_bfree = current->free_pages};
    return current->type ? 0 : -1;
}

int __wrap_ioctl(int fd, unsigned long request, int *flags);
int __wrap_ioctl(int fd, unsigned long request, int *flags)
{
    (void)fd;
    if (!current->has_flags) return errno = ENOTTY, -1;
    if (request == FS_IOC_SETFLAGS) file_flags = *flags;
    *flags = file_flags;
    return 0;
}

static size_t longest_mapping = SIZE_MAX;
static bool refuse_files;

INSTEAD(void *, mmap, (void *at, size_t len, int protection, int flags, int fd, off_t offset))
{
    if (len > longest_mapping) return errno = ENOMEM, MAP_FAILED;
    if (fd >= 0 && refuse_files) return errno = ENODEV, MAP_FAILED;
    return __real_mmap(at, len, protection, flags, fd, offset);
}

static void a_directory_must_reserve_space_and_stays_empty(void **unused)
{
    static const struct system systems[] = {
        {EXT4_SUPER_MAGIC, .pages = 9, .free_pages = 1},
        {EXT4_SUPER_MAGIC, .pages = 9, .code = DSDN_E_NO_SPACE},
        {TMPFS_MAGIC, .pages = 0}, /* without a limit */
        {NFS_SUPER_MAGIC, .unnamed_errno = EOPNOTSUPP},
        {EXT4_SUPER_MAGIC, .unnamed_errno = EIO, .code = DSDN_E_IO},
        {0, .code = DSDN_E_USAGE},
        {0x2fc12fc1, .code = DSDN_E_USAGE}, /* ZFS */
        {0xca451a4e, .code = DSDN_E_USAGE}, /* bcachefs */
        {NILFS_SUPER_MAGIC, .code = DSDN_E_USAGE},
        {BTRFS_SUPER_MAGIC, .has_flags = true},
        {BTRFS_SUPER_MAGIC, .code = DSDN_E_USAGE},
        {OVERLAYFS_SUPER_MAGIC, .has_flags = true},
        {OVERLAYFS_SUPER_MAGIC, .has_flags = false},
    };
    struct path dir = scratch_make();
    (void)unused;
    for (current = systems; current < systems + sizeof systems / sizeof *systems; current++) {
        file_flags = FS_NOATIME_FL | FS_COMPR_FL;
        assert_int_equal(dsdn_pages_use_files(dir.text, 1, NULL), current->code);
        assert_int_equal(file_flags, FS_NOATIME_FL | (current->has_flags ? FS_NOCOW_FL : FS_COMPR_FL));
        assert_int_equal(rmdir(dir.text), 0);
    }
}

static void test_a_limit_on_address_space(void **unused)
{
    static const struct system ext4 = {.type = EXT4_SUPER_MAGIC};
    struct path dir = scratch_make(), link = sub(&dir, "link");
    struct dsdn_pages pages = {0};
    (void)unused;
    current = &ext4;
    assert_int_equal(symlink("missing", link.text), 0);
    assert_int_equal(dsdn_pages_use_files(link.text, 1, NULL), DSDN_E_NOT_FOUND);
    longest_mapping = 0;
    assert_int_equal(dsdn_pages_use_files(dir.text, 1, NULL), DSDN_E_NO_MEMORY);
    longest_mapping = 1 << 17;
    assert_int_equal(dsdn_pages_use_files(dir.text, 1, NULL), DSDN_OK);
    assert_int_equal(dsdn_pages_grow(&pages, 1 << 16, "rows", NULL), DSDN_OK);
    memcpy(pages.start, "kept", 5);
    refuse_files = true;
    assert_int_equal(dsdn_pages_grow(&pages, 1 << 17, "rows", NULL), DSDN_E_NO_SPACE);
    refuse_files = false;
    assert_int_equal(dsdn_pages_grow(&pages, 1 << 17, "rows", NULL), DSDN_OK);
    assert_int_equal(dsdn_pages_grow(&pages, 1 << 18, "rows", NULL), DSDN_E_NO_MEMORY);
    assert_string_equal(pages.start, "kept");
    longest_mapping = SIZE_MAX;
    dsdn_pages_free(&pages);
    scratch_remove(&dir);
}

static uint32_t advised; /* a bit for each kind of advice */

__typeof__(madvise) __real_madvise, __wrap_madvise;
UNINSTRUMENTED int __wrap_madvise(void *at, size_t len, int kind)
{
    advised |= 1u << kind % 32;
    return __real_madvise(at, len, kind);
}

static void test_an_array_gets_huge_pages_only_once_it_is_dense(void **state)
{
    (void)state;
    dsdn_pages_avoid_files(true);
    for (size_t mib = 3; mib <= 30; mib *= 10) { /* within its range of addresses, and beyond it */
        struct dsdn_pages pages = {0};
        advised = 0;
        assert_int_equal(dsdn_pages_make_room(&pages, 2 << 20, true, "rows", NULL), DSDN_OK);
        assert_int_equal(advised, 1U << MADV_NOHUGEPAGE);
        advised = 0;
        assert_int_equal(dsdn_pages_grow(&pages, mib << 20, "rows", NULL), DSDN_OK);
        assert_int_equal(advised, 1U << MADV_HUGEPAGE);
        dsdn_pages_free(&pages);
    }
    dsdn_pages_avoid_files(false);
}

static void test_files_stay_out_of_children_and_core_dumps(void **state)
{
    static const struct system ext4 = {.type = EXT4_SUPER_MAGIC};
    struct path parent = scratch_make(), dir = sub(&parent, "state");
    struct dsdn_pages pages = {0};
    struct stat status;
    (void)state;
    current = &ext4;
    assert_int_equal(dsdn_pages_use_files(dir.text, 1, NULL), DSDN_OK);
    assert_true(!stat(dir.text, &status) && (status.st_mode & 0777) == 0700 && !rmdir(dir.text));
    for (int avoid = 1; avoid >= 0; avoid--) {
        advised = 0;
        dsdn_pages_avoid_files(avoid);
        assert_int_equal(dsdn_pages_grow(&pages, 1 << 20, "rows", NULL), DSDN_OK);
        assert_int_equal(dsdn_pages_in_files(&pages), !avoid);
        if (avoid)
            assert_true(advised >> MADV_HUGEPAGE & 1 && (uintptr_t)pages.start % (2 << 20) == 0);
        else
            assert_true(advised >> MADV_DONTFORK & 1 && advised >> MADV_DONTDUMP & 1);
        dsdn_pages_free(&pages);
    }
    assert_true(!stat(dir.text, &status) && (status.st_mode & 0777) == 0700);
    scratch_remove(&parent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_must_reserve_space_and_stays_empty),
        cmocka_unit_test(test_a_limit_on_address_space),
        cmocka_unit_test(test_an_array_gets_huge_pages_only_once_it_is_dense),
        cmocka_unit_test(test_files_stay_out_of_children_and_core_dumps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

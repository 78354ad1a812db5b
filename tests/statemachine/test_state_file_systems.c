/* link: --wrap=open --wrap=open64 --wrap=fstatfs --wrap=fstatfs64 --wrap=ioctl */
/* Which file systems can hold the scratch files of a state. */
#include "tests/support/scratch.h"

#include "statemachine/memory.h"
#include "statemachine/state_dir.h"

#include <errno.h>
#include <linux/fs.h>
#include <linux/magic.h>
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

static void a_directory_must_reserve_space_and_stays_empty(void **unused)
{
    static const struct system systems[] = {
        {EXT4_SUPER_MAGIC, .pages = 9, .free_pages = 1},
        {EXT4_SUPER_MAGIC, .pages = 9, .code = DSDN_E_NO_SPACE},
        {TMPFS_MAGIC, .pages = 0}, /* without a limit */
        {NFS_SUPER_MAGIC, .unnamed_errno = EOPNOTSUPP},
        {EXT4_SUPER_MAGIC, .unnamed_errno = EIO, .code = DSDN_E_IO},
        {0, .code = DSDN_E_USAGE},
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_must_reserve_space_and_stays_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

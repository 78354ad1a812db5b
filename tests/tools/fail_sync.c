/* fail_sync.c: what LD_PRELOAD puts before a program whose disk fails: from when $FAIL_SYNC_FROM is there, no fsync of a file
 * of the name $FAIL_SYNC succeeds; while $FULL is there, no file has room for more. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd)
{
    char link[64], path[4096];
    const char *name = getenv("FAIL_SYNC"), *from = getenv("FAIL_SYNC_FROM");
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, path, sizeof path - 1);
    path[len < 0 ? 0 : len] = 0;
    const char *slash = strrchr(path, '/');
    if (name && from && slash && strcmp(slash + 1, name) == 0 && access(from, F_OK) == 0) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(SYS_fsync, fd);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    const char *full = getenv("FULL");
    if (!full || access(full, F_OK) != 0) return syscall(SYS_pwrite64, fd, bytes, len, offset);
    errno = ENOSPC;
    return -1;
}

ssize_t pwrite64(int fd, const void *bytes, size_t len, off64_t offset)
{
    return pwrite(fd, bytes, len, offset);
}

/* system.c: the operating system, as far as verification needs one.  Every path names the host's input file. */
#include "verifier/host.h"

#include "net/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { INPUT_FD = 3 };

int open(const char *path, int flags, ...)
{
    (void)path, (void)flags;
    return INPUT_FD;
}

int close(int fd)
{
    (void)fd;
    return 0;
}

int fstat(int fd, struct stat *status)
{
    (void)fd;
    *status = (struct stat){.st_mode = S_IFREG, .st_size = (off_t)host_size()};
    return 0;
}

int stat(const char *path, struct stat *status)
{
    (void)path;
    return fstat(INPUT_FD, status);
}

ssize_t pread(int fd, void *bytes, size_t len, off_t offset)
{
    (void)fd;
    return (ssize_t)host_read(bytes, len, (double)(uint64_t)offset);
}

/* Nothing is written.  Defining these keeps the file system of wasi-libc out of the module. */
int mkdir(const char *path, mode_t mode)
{
    (void)path, (void)mode;
    return errno = EROFS, -1;
}

int fchmod(int fd, mode_t mode)
{
    (void)fd, (void)mode;
    return errno = EROFS, -1;
}

int rename(const char *from, const char *to)
{
    (void)from, (void)to;
    return errno = EROFS, -1;
}

int unlink(const char *path)
{
    (void)path;
    return errno = EROFS, -1;
}

char *getenv(const char *name)
{
    (void)name;
    return NULL;
}

uint64_t clock_ticks(void)
{
    return (uint64_t)host_now();
}

#include "sinks/output/descriptor.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { IDLE_MS = 100 };

static int number_after(const char *prefix, const char *path)
{
    char *end;
    if (strncmp(path, prefix, strlen(prefix)) != 0) return -1;
    const char *digits = path + strlen(prefix);
    unsigned long number = strtoul(digits, &end, 10);
    return end == digits || *end || number > INT_MAX ? -1 : (int)number;
}

int dsdn_descriptor_named(const char *path)
{
    static const char *const standard[] = {"/dev/stdin", "/dev/stdout", "/dev/stderr"};
    int fd = number_after("/dev/fd/", path);
    if (fd < 0) fd = number_after("/proc/self/fd/", path);
    for (int i = STDIN_FILENO; i <= STDERR_FILENO; i++)
        if (strcmp(path, standard[i]) == 0) fd = i;
    return fd >= 0 && fcntl(fd, F_GETFD) == 0 ? fd : -1; /* our own have FD_CLOEXEC */
}

static int check(struct dsdn_waiter waiter, struct dsdn_error *error)
{
    return waiter.check ? waiter.check(waiter.self, error) : DSDN_OK;
}

static bool becomes_ready(int fd, short events)
{
    return poll(&(struct pollfd){.fd = fd, .events = events}, 1, IDLE_MS) > 0;
}

int dsdn_descriptor_open(const char *path, int access_mode, struct dsdn_waiter waiter, int *fd,
                         struct dsdn_error *error)
{
    struct stat st;
    bool polls = waiter.check && stat(path, &st) == 0 && S_ISFIFO(st.st_mode);
    int inherited = dsdn_descriptor_named(path),
        flags = access_mode | O_CLOEXEC | O_NOCTTY | (polls ? O_NONBLOCK : 0);
    int rc = DSDN_OK;
    while (!rc && (*fd = inherited >= 0 ? fcntl(inherited, F_DUPFD_CLOEXEC, 0) : open(path, flags)) < 0) {
        bool lacks_reader = polls && errno == ENXIO;
        if (!lacks_reader) return dsdn_fail_errno(error, errno, "opening %.300s", path);
        (void)poll(NULL, 0, IDLE_MS);
        rc = check(waiter, error);
    }
    return rc;
}

/* It polls first, because a pipe whose writer has not come yet reads like one that has ended.  It checks
 * last, because the signal that cancels a command also ends its producer. */
int dsdn_descriptor_read(int fd, void *bytes, size_t *len, const char *name, struct dsdn_waiter waiter,
                         struct dsdn_error *error)
{
    ssize_t got = -1;
    int rc = DSDN_OK;
    while (!rc && got < 0) {
        if (becomes_ready(fd, POLLIN) && (got = read(fd, bytes, *len)) < 0 && errno != EINTR &&
            errno != EAGAIN)
            rc = dsdn_fail_errno(error, errno, "reading %.300s", name);
        if (!rc) rc = check(waiter, error);
    }
    *len = rc ? 0 : (size_t)got;
    return rc;
}

int dsdn_descriptor_write(int fd, struct dsdn_view bytes, const char *name, struct dsdn_waiter waiter,
                          struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t at = 0; at < bytes.len && !rc;) {
        ssize_t put = write(fd, bytes.bytes + at, bytes.len - at);
        if (put >= 0)
            at += (size_t)put;
        else if (errno == EAGAIN)
            (void)becomes_ready(fd, POLLOUT);
        else if (errno != EINTR)
            return dsdn_fail_errno(error, errno, "writing %.300s", name);
        if (at < bytes.len) rc = check(waiter, error);
    }
    return rc;
}

int dsdn_descriptor_sync(int fd, const char *name, struct dsdn_error *error)
{
    struct stat st;
    if (fstat(fd, &st) != 0 || !(S_ISREG(st.st_mode) || S_ISBLK(st.st_mode))) return DSDN_OK;
    if (TEMP_FAILURE_RETRY(fsync(fd)) == 0 || dsdn_is_refusal(errno)) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "syncing %.300s", name);
}

int dsdn_descriptor_scratch(const char *directory)
{
    char path[PATH_MAX];
    errno = ENAMETOOLONG;
    if (snprintf(path, sizeof path, "%s/.dsdn-scratch-XXXXXX", directory) >= (int)sizeof path) return -1;
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) (void)unlink(path); /* a leftover only takes room */
    return fd;
}

bool dsdn_is_refusal(int number)
{
    return number == EPERM || number == EACCES || number == EINVAL || number == ENOTSUP || number == ENOSYS;
}

bool dsdn_is_kernel_file(const char *path)
{
    struct statfs volume;
    if (statfs(path, &volume) != 0) return false;
    uint32_t type = (uint32_t)volume.f_type;
    return type == PROC_SUPER_MAGIC || type == SYSFS_MAGIC || type == CGROUP_SUPER_MAGIC ||
           type == CGROUP2_SUPER_MAGIC || type == DEBUGFS_MAGIC || type == TRACEFS_MAGIC ||
           type == SECURITYFS_MAGIC;
}

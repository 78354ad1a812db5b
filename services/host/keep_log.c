#include "services/host/keep_log.h"

#include "log/io.h"
#include "log/private_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_MS UINT64_C(86400000)

enum { DEFAULT_DAYS = 30, PATH_CAP = 4200 };

/* Two names each for a daemon and a client, because one is missing while a log is being replaced. */
static bool is_new(const char *dir)
{
    static const char *const names[] = {"log", "primary", "follow", "follow-2"};
    char path[PATH_CAP];
    struct stat status;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        if (lstat(path, &status) == 0 || errno != ENOENT) return false;
    }
    return true;
}

int keep_log_choose(const char *dir, uint64_t days, uint64_t *period_ms, struct dsdn_error *error)
{
    char marker[PATH_CAP];
    *period_ms = 0;
    if ((size_t)snprintf(marker, sizeof marker, "%s/prune-log", dir) >= sizeof marker)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    if (days != KEEP_LOG_UNSET) {
        *period_ms = days * DAY_MS;
        if (access(marker, F_OK) != 0) return DSDN_OK;
        if (unlink(marker) != 0) return dsdn_fail_errno(error, errno, "cannot remove %.200s", marker);
        return dsdn_io_sync_dir(&dsdn_io_system, dir, error);
    }
    if (is_new(dir)) { /* if this fails, opening the log fails too and reports why */
        (void)dsdn_private_dir_make(dir, NULL);
        int fd = open(marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (fd >= 0) close(fd);
        (void)dsdn_io_sync_dir(&dsdn_io_system, dir, NULL);
    }
    if (access(marker, F_OK) == 0) *period_ms = DEFAULT_DAYS * DAY_MS;
    return DSDN_OK;
}

#include "services/host/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { ROOM_MIB = 8 /* a large batch, and what is noted of it */ };

int service_lines(struct dsdn_lines *lines, const char *format, bool quiet, bool verbose, struct dsdn_error *error)
{
    bool json = strcmp(format, "json") == 0;
    if (!json && strcmp(format, "text") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--log-format must be text or json");
    dsdn_lines_init(lines, json, quiet ? DSDN_ERROR_LINE : verbose ? DSDN_DEBUG : DSDN_INFO);
    return DSDN_OK;
}

/* Asking for free bytes would not know of quotas. */
int service_room(const char *dir, struct dsdn_error *error)
{
    char path[4096];
    if (snprintf(path, sizeof path, "%s/room", dir) >= (int)sizeof path)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), why = fd < 0 ? errno : 0;
    if (fd >= 0) {
        (void)unlink(path);
        why = posix_fallocate(fd, 0, (off_t)ROOM_MIB << 20);
        close(fd);
    }
    return why ? dsdn_fail_errno(error, why, "the data directory %s has less than %d MiB of free space", dir, ROOM_MIB) : DSDN_OK;
}

#include "services/host/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ROOM_MIB = 8 /* a large batch, and what is noted of it */ };

/* RUST_LOG is a list such as "warn,dsdn=debug".  Other programs read it too, so only our own entry can hide warnings. */
static enum dsdn_level default_level(void)
{
    static const char own[] = "dsdn=";
    static const struct {
        const char *name;
        enum dsdn_level level;
    } levels[] = {{"off", DSDN_ERROR_LINE}, {"error", DSDN_ERROR_LINE}, {"warn", DSDN_WARN},
                  {"info", DSDN_INFO},      {"debug", DSDN_DEBUG},      {"trace", DSDN_DEBUG}};
    enum dsdn_level level = DSDN_INFO;
    for (const char *at = getenv("RUST_LOG"); at && *at; at += *at == ',') {
        bool is_own = strncmp(at, own, strlen(own)) == 0;
        if (is_own) at += strlen(own);
        size_t len = strcspn(at, ",");
        for (size_t i = 0; i < sizeof levels / sizeof *levels; i++)
            if (len == strlen(levels[i].name) && strncasecmp(at, levels[i].name, len) == 0) level = levels[i].level;
        if (is_own) break;
        if (level < DSDN_WARN) level = DSDN_WARN;
        at += len;
    }
    return level;
}

int service_lines(struct dsdn_lines *lines, const char *format, bool quiet, bool verbose, struct dsdn_error *error)
{
    bool json = strcmp(format, "json") == 0;
    if (!json && strcmp(format, "text") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--log-format must be text or json");
    dsdn_lines_init(lines, json, quiet ? DSDN_ERROR_LINE : verbose ? DSDN_DEBUG : default_level());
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

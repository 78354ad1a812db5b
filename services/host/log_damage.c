#include "services/host/log_damage.h"

#include "log/io.h"
#include "log/remedy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MARK "log/damaged"

enum { PATH_CAP = 4200, KEPT_MAX = 5 /* a disk that damages every copy must not be filled with them */ };

static const char *path_of(const char *dir, const char *name, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%s/%s", dir, name);
    return out;
}

/* An error keeps only the beginning of a long path. */
static bool concerns_log(const char *dir, const struct dsdn_error *why)
{
    char log[PATH_CAP];
    size_t len = strlen(path_of(dir, "log", log));
    if (len >= sizeof why->file) return strncmp(why->file, log, sizeof why->file - 1) == 0;
    return strncmp(why->file, log, len) == 0 && (!why->file[len] || why->file[len] == '/');
}

bool log_damage_prevents_opening(const char *dir, const struct dsdn_error *why)
{
    bool lacks_part =
        why->code == DSDN_E_NOT_FOUND || why->code == DSDN_E_CHAIN || why->code == DSDN_E_INCOMPLETE;
    return (lacks_part || error_is_damage(why->code)) && concerns_log(dir, why);
}

/* The files of a log begin with "DSDN", three letters, and the digit of their format, which is 1 so far. */
static bool has_newer_format(const char *path)
{
    char magic[8];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    bool has_magic = read(fd, magic, sizeof magic) == sizeof magic && memcmp(magic, "DSDN", 4) == 0;
    close(fd);
    return has_magic && magic[7] > '1' && magic[7] <= '9';
}

static int rename_log(const char *dir, char aside[PATH_CAP], struct dsdn_error *error)
{
    char log[PATH_CAP];
    for (int number = 1; number <= KEPT_MAX; number++) {
        (void)snprintf(aside, PATH_CAP, "%s/" LOG_DAMAGE_PREFIX "%d", dir, number);
        if (rename(path_of(dir, "log", log), aside) == 0)
            return dsdn_io_sync_dir(&dsdn_io_system, dir, error);
        if (errno != ENOTEMPTY && errno != EEXIST)
            return dsdn_fail_errno(error, errno, "the log cannot be renamed");
    }
    return dsdn_fail(error, DSDN_E_EXISTS, "%d damaged copies are kept already", KEPT_MAX);
}

int log_damage_set_aside(const char *dir, const struct dsdn_error *why, char notice[LOG_DAMAGE_NOTICE_CAP],
                         struct dsdn_error *error)
{
    char lock[PATH_CAP], aside[PATH_CAP];
    struct dsdn_error failure = DSDN_ERROR_INIT;
    if (has_newer_format(why->file))
        return dsdn_fail_at(error, DSDN_E_FORMAT, why->file, 0,
                            "the log has a newer format; use a newer release, or move %.200s/log away", dir);
    int fd, rc = dsdn_io_open(&dsdn_io_system, path_of(dir, "log/lock", lock), O_RDWR | O_CREAT, 0644, &fd,
                              &failure);
    if (!rc) {
        rc = dsdn_io_lock(&dsdn_io_system, fd, lock, &failure);
        if (!rc) rc = rename_log(dir, aside, &failure);
        close(fd);
    }
    if (rc == DSDN_E_LOCKED) return dsdn_fail_at(error, rc, lock, DSDN_NO_OFFSET, "%s", failure.message);
    if (rc)
        return dsdn_fail_at(error, why->code, why->file, why->offset,
                            "%.90s, and %.70s; check the disk, and move the contents of %.140s/log away to "
                            "have it read again",
                            why->message, failure.message, dir);
    (void)snprintf(notice, LOG_DAMAGE_NOTICE_CAP,
                   "the copy of the log is damaged (%s: %s), and is read from the network again; the old "
                   "copy is now %.400s: "
                   "check the disk, and delete that folder unless you need its history",
                   why->file, why->message, aside);
    return DSDN_OK;
}

int log_damage_mark(const char *dir, int rc, struct dsdn_error *error)
{
    char mark[PATH_CAP];
    if (!error || !error_is_damage(rc) || !concerns_log(dir, error)) return rc;
    const struct dsdn_error why = *error;
    if (dsdn_io_write_file(&dsdn_io_system, path_of(dir, MARK, mark), "", 0, NULL))
        return dsdn_fail_at(error, rc, why.file, why.offset,
                            "%.120s; move %.200s/log away to have it read again", why.message, dir);
    return dsdn_fail_at(
        error, DSDN_E_IO, why.file, why.offset,
        "the copy of the log is damaged: %.200s; start this program again, and it replaces the copy",
        why.message);
}

int log_damage_check_mark(const char *dir, struct dsdn_error *error)
{
    char path[PATH_CAP];
    if (access(path_of(dir, MARK, path), F_OK) != 0) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path_of(dir, "log", path), DSDN_NO_OFFSET,
                        "an earlier run could not read a batch");
}

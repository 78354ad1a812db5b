#include "client/backup/sqlite.h"

#include "client/folders/database.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

enum { BUSY_TRIES = 10000, BUSY_PAUSE_US = 1000 };

/* SQLite's own handler soon looks only ten times a second, and misses the pauses of a busy writer. */
static int on_busy(void *self, int tries)
{
    (void)self;
    return tries < BUSY_TRIES && usleep(BUSY_PAUSE_US) == 0;
}

/* In one step, because each write between two steps would make it begin again. */
static int copy_pages(const char *source, const char *target)
{
    sqlite3 *from = NULL, *to = NULL;
    int code = sqlite3_open_v2(source, &from, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOFOLLOW, NULL);
    if (!code) code = sqlite3_busy_handler(from, on_busy, NULL);
    if (!code) code = sqlite3_open_v2(target, &to, SQLITE_OPEN_READWRITE, NULL);
    if (!code)
        code = sqlite3_exec(to, "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF", NULL, NULL, NULL);
    if (!code) {
        sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
        code = backup ? sqlite3_backup_step(backup, -1) : SQLITE_ERROR;
        int finished = sqlite3_backup_finish(backup);
        if (code == SQLITE_DONE) code = finished;
    }
    sqlite3_close(from);
    sqlite3_close(to);
    return code;
}

static bool is_at(int fd, const char *path)
{
    struct stat open, named;
    return fstat(fd, &open) == 0 && lstat(path, &named) == 0 && open.st_dev == named.st_dev &&
           open.st_ino == named.st_ino;
}

int backup_sqlite_copy_to(int fd, const char *target, struct dsdn_error *error)
{
    char source[PATH_MAX];
    if (!folder_path_of(fd, source)) return dsdn_fail_errno(error, errno, "finding the database");
    (void)unlink(target);
    int made = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (made < 0) return dsdn_fail_errno(error, errno, "creating %.200s", target);
    close(made);
    int code = copy_pages(source, target);
    if (!code && is_at(fd, source)) return DSDN_OK;
    (void)unlink(target);
    return dsdn_fail(error, DSDN_E_IO, "SQLite cannot copy the database: %s",
                     code ? sqlite3_errstr(code) : "it was replaced meanwhile");
}

/* A space has one writing command at a time, and the next one replaces what a killed one has left. */
int backup_sqlite_copy(const struct folders *f, int fd, int *copy, struct dsdn_error *error)
{
    char path[PATH_MAX], space[17];
    dsdn_hex_encode(f->key->public_key, sizeof space / 2, space);
    (void)snprintf(path, sizeof path, "%s/database-%s.tmp", f->home, space);
    int rc = backup_sqlite_copy_to(fd, path, error);
    if (rc) return rc;
    *copy = open(path, O_RDONLY | O_CLOEXEC);
    if (*copy < 0) rc = dsdn_fail_errno(error, errno, "opening %.200s", path);
    (void)unlink(path);
    return rc;
}

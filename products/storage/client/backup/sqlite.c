#include "products/storage/client/backup/sqlite.h"

#include "products/storage/client/folders/database.h"
#include "net/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

enum { BUSY_TRIES = 50, BUSY_PAUSE_US = 1000, PATIENCE_MS = 10000, PIECE = 64 << 10 };

/* The files that hold a database's state.  NAME-shm is only an index of NAME-wal. */
enum { MAIN, WAL, JOURNAL, PART_CNT, PART_CAP = 3 * PATH_MAX + sizeof "-journal" };
static const char *const SUFFIXES[PART_CNT] = {[MAIN] = "", [WAL] = "-wal", [JOURNAL] = "-journal"};

static const char *part_path(const char *database, const char *suffix, char path[PART_CAP])
{
    (void)snprintf(path, PART_CAP, "%s%s", database, suffix);
    return path;
}

static void remove_companions(const char *database)
{
    char path[PART_CAP];
    for (size_t i = 0; i < FOLDER_COMPANION_CNT; i++)
        (void)unlink(part_path(database, FOLDER_COMPANIONS[i], path));
}

static void remove_database(const char *database)
{
    remove_companions(database);
    (void)unlink(database);
}

static int create(const char *path, int *fd, struct dsdn_error *error)
{
    *fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return *fd < 0 ? dsdn_fail_errno(error, errno, "creating %.200s", path) : DSDN_OK;
}

/* LOCKED: it may succeed later. */
static int fail_sqlite(int code, struct dsdn_error *error)
{
    return dsdn_fail(error, code == SQLITE_BUSY ? DSDN_E_LOCKED : DSDN_E_IO,
                     "SQLite cannot copy the database: %s", sqlite3_errstr(code));
}

/* ---- under SQLite's lock ---- */

/* SQLite's own handler soon looks only ten times a second, and misses the pauses of a busy writer. */
static int on_busy(void *self, int tries)
{
    (void)self;
    return tries < BUSY_TRIES && usleep(BUSY_PAUSE_US) == 0;
}

/* In one step, because each write between two steps would make it begin again. */
static int copy_pages(const char *source, const char *target, struct dsdn_error *error)
{
    sqlite3 *from = NULL, *to = NULL;
    int made, rc = create(target, &made, error);
    if (rc) return rc;
    close(made);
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
    return code ? fail_sqlite(code, error) : DSDN_OK;
}

/* ---- without a lock ---- */

/* All zero for a part that does not exist.  Not the ctime, which SQLite changes if root opens a journal. */
struct stamps {
    struct {
        uint64_t inode, size;
        struct timespec changed;
    } parts[PART_CNT];
};

static int take_stamps(const char *database, struct stamps *stamps, struct dsdn_error *error)
{
    char path[PART_CAP];
    struct stat st;
    memset(stamps, 0, sizeof *stamps);
    for (size_t i = 0; i < PART_CNT; i++) {
        if (lstat(part_path(database, SUFFIXES[i], path), &st) != 0) {
            if (i != MAIN && (errno == ENOENT || errno == ENAMETOOLONG)) continue;
            return dsdn_fail_errno(error, errno, "reading %.200s", path);
        }
        if (!S_ISREG(st.st_mode)) return dsdn_fail(error, DSDN_E_IO, "%.200s is not a regular file", path);
        stamps->parts[i].inode = st.st_ino;
        stamps->parts[i].size = (uint64_t)st.st_size;
        stamps->parts[i].changed = st.st_mtim;
    }
    return DSDN_OK;
}

static int fail_changing(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_LOCKED, "the database stays locked, and keeps changing while it is read");
}

static int check_unchanged(const char *database, const struct stamps *before, struct dsdn_error *error)
{
    struct stamps now;
    int rc = take_stamps(database, &now, error);
    return rc || memcmp(&now, before, sizeof now) == 0 ? rc : fail_changing(error);
}

enum pass { PASS_COPY, PASS_COMPARE };

static int pass_over(enum pass pass, int from, int to, uint64_t size, struct dsdn_error *error)
{
    uint8_t piece[PIECE], copied[PIECE];
    int rc = DSDN_OK;
    for (uint64_t at = 0; at < size && !rc; at += PIECE) {
        const size_t len = size - at < PIECE ? (size_t)(size - at) : PIECE;
        rc = dsdn_io_read_at(&dsdn_io_system, from, piece, len, at, "the database", error);
        if (rc == DSDN_E_TRUNCATED) return fail_changing(error);
        if (!rc && pass == PASS_COPY)
            rc = dsdn_io_write_at(&dsdn_io_system, to, piece, len, at, "the database's copy", error);
        if (rc || pass == PASS_COPY) continue;
        rc = dsdn_io_read_at(&dsdn_io_system, to, copied, len, at, "the database's copy", error);
        if (!rc && memcmp(piece, copied, len) != 0) rc = fail_changing(error);
    }
    return rc;
}

/* A journal that ends with SQLite's magic names the super-journal of a commit to several databases.  A
 * recovery of the copy would delete that file, wherever it is. */
static int check_journal(int fd, uint64_t size, struct dsdn_error *error)
{
    static const uint8_t magic[] = {0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7};
    uint8_t end[sizeof magic];
    if (size < sizeof end) return DSDN_OK;
    int rc = dsdn_io_read_at(&dsdn_io_system, fd, end, sizeof end, size - sizeof end, "the journal", error);
    if (rc || memcmp(end, magic, sizeof end) != 0) return rc;
    return dsdn_fail(error, DSDN_E_LOCKED, "the database is in the middle of a commit to several databases");
}

/* `fd` is the open database.  Closing another descriptor of it would end this process's locks on it. */
static int copy_parts(int fd, const char *source, const char *target, const struct stamps *stamps,
                      struct dsdn_error *error)
{
    char path[PART_CAP];
    int from[PART_CNT] = {fd, -1, -1}, to[PART_CNT] = {-1, -1, -1}, rc = DSDN_OK;
    for (size_t i = 0; i < PART_CNT && !rc; i++) {
        if (i != MAIN && !stamps->parts[i].size) continue;
        if (i != MAIN)
            from[i] =
                open(part_path(source, SUFFIXES[i], path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (from[i] < 0)
            rc = errno == ENOENT ? fail_changing(error)
                                 : dsdn_fail_errno(error, errno, "opening %.200s", path);
        if (!rc) rc = create(part_path(target, SUFFIXES[i], path), &to[i], error);
    }
    for (enum pass pass = PASS_COPY; pass <= PASS_COMPARE && !rc; pass++) {
        for (size_t i = 0; i < PART_CNT && !rc; i++)
            rc = pass_over(pass, from[i], to[i], stamps->parts[i].size, error);
        if (!rc) rc = check_unchanged(source, stamps, error);
    }
    if (!rc) rc = check_journal(to[JOURNAL], stamps->parts[JOURNAL].size, error);
    for (size_t i = 0; i < PART_CNT; i++) {
        if (i != MAIN && from[i] >= 0) close(from[i]);
        if (to[i] >= 0) close(to[i]);
    }
    return rc;
}

static int take_verdict(void *self, int cnt, char **values, char **names)
{
    (void)self, (void)names;
    return cnt != 1 || !*values || strcmp(*values, "ok") != 0;
}

/* The first read applies the journal, as after a crash.  A writer that has its journal in memory leaves
 * nothing to apply, so the result is checked.  That check cannot run (SQLITE_ERROR) if the schema needs a
 * collation or a function of the database's own program. */
static int recover(const char *copy, struct dsdn_error *error)
{
    static const char start[] = "PRAGMA locking_mode = EXCLUSIVE; PRAGMA trusted_schema = OFF;"
                                "PRAGMA ignore_check_constraints = ON; PRAGMA synchronous = OFF;"
                                "SELECT count(*) FROM sqlite_master; PRAGMA wal_checkpoint(TRUNCATE)";
    sqlite3 *db = NULL;
    int code = sqlite3_open_v2(copy, &db, SQLITE_OPEN_READWRITE, NULL);
    if (!code) code = sqlite3_exec(db, start, NULL, NULL, NULL);
    int checked = code ? code : sqlite3_exec(db, "PRAGMA quick_check(1)", take_verdict, NULL, NULL);
    if (!code && checked != SQLITE_ERROR) code = checked == SQLITE_ABORT ? SQLITE_CORRUPT : checked;
    int closed = sqlite3_close(db);
    remove_companions(copy);
    return code || closed ? fail_sqlite(code ? code : closed, error) : DSDN_OK;
}

/* ---- either way ---- */

/* A database that has changed while SQLite waited for its lock is not worth reading without one. */
static int try_to_copy(int fd, const char *source, const char *target, struct dsdn_error *error)
{
    struct stamps stamps;
    int rc = take_stamps(source, &stamps, error);
    remove_database(target);
    if (rc || !(rc = copy_pages(source, target, error))) return rc;
    remove_database(target);
    const bool is_locked = rc == DSDN_E_LOCKED;
    if (check_unchanged(source, &stamps, NULL)) return is_locked ? fail_changing(error) : rc;
    rc = copy_parts(fd, source, target, &stamps, error);
    if (rc == DSDN_E_LOCKED && !is_locked) rc = error->code = DSDN_E_IO; /* there is no writer to wait for */
    return rc ? rc : recover(target, error);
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
    const uint64_t begun_ms = clock_ticks();
    int rc;
    do rc = try_to_copy(fd, source, target, error);
    while (rc == DSDN_E_LOCKED && clock_ticks() - begun_ms < PATIENCE_MS && usleep(BUSY_PAUSE_US) == 0);
    if (!rc && !is_at(fd, source))
        rc = dsdn_fail(error, DSDN_E_IO, "SQLite cannot copy the database: it was replaced meanwhile");
    if (rc) remove_database(target);
    return rc;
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

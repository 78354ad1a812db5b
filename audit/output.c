#include "audit/output.h"

#include "apps/cli/writable.h"
#include "audit/source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYNC_BYTES ((uint64_t)32 << 20)

/* A link stays one: what it points at is replaced. */
static int name_part(const char *path, char *name, char *part, struct dsdn_error *error)
{
    char target[PATH_MAX];
    struct stat st;
    if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode) && realpath(path, target)) path = target;
    size_t len = strlen(path);
    if (len + sizeof ".partial" > OUTPUT_PATH_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the output's name is too long");
    memcpy(name, path, len + 1);
    memcpy(part, path, len + 1);
    char *slash = strrchr(part, '/');
    if (slash && slash != part) {
        *slash = 0;
        if (!is_directory(part))
            return dsdn_fail_at(error, DSDN_E_NOT_FOUND, part, DSDN_NO_OFFSET, "there is no such folder for the output");
        *slash = '/';
    }
    memcpy(part + len, ".partial", sizeof ".partial");
    return DSDN_OK;
}

/* "-", or another name of where standard output goes already: /dev/stdout, or the file that the shell sent it to. */
bool output_is_standard(const char *path)
{
    struct stat named, standard;
    return !path || strcmp(path, "-") == 0 ||
           (stat(path, &named) == 0 && fstat(STDOUT_FILENO, &standard) == 0 && named.st_dev == standard.st_dev &&
            named.st_ino == standard.st_ino);
}

/* Devices and pipes are there already: they are written into, never replaced. */
static bool is_special(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode);
}

int output_taken(const char *path, bool force, struct dsdn_error *error)
{
    struct stat st;
    if (output_is_standard(path)) return DSDN_OK;
    bool folder = is_directory(path);
    if (!folder && (force || lstat(path, &st) != 0 || is_special(path))) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET, "%s",
                        folder ? "the output is a folder" : "the output exists; --force replaces a file");
}

int output_file(const char *path, bool force, char name[OUTPUT_PATH_MAX], struct dsdn_error *error)
{
    char part[OUTPUT_PATH_MAX];
    int rc = output_taken(path, force, error);
    return rc ? rc : name_part(path, name, part, error);
}

static void strip_slashes(const char *path, char name[OUTPUT_PATH_MAX])
{
    snprintf(name, OUTPUT_PATH_MAX, "%s", path);
    for (size_t len = strlen(name); len > 1 && name[len - 1] == '/'; len--) name[len - 1] = 0;
}

int output_check(const char *path, struct dsdn_error *error)
{
    char bare[OUTPUT_PATH_MAX], name[OUTPUT_PATH_MAX], part[OUTPUT_PATH_MAX];
    if (spool_needed(path)) return DSDN_OK;
    strip_slashes(path, bare);
    int rc = name_part(bare, name, part, error);
    return rc ? rc : cli_check_writable("--output", name, error);
}

int output_check_state(const char *dir, struct dsdn_error *error)
{
    char bare[OUTPUT_PATH_MAX], inside[OUTPUT_PATH_MAX + 1];
    strip_slashes(dir, bare);
    if (access(bare, F_OK) != 0) return cli_check_writable("--state", bare, error);
    if (!is_directory(bare)) return dsdn_fail(error, DSDN_E_IO, "--state %.200s is not a directory", bare);
    snprintf(inside, sizeof inside, "%s/", bare);
    return cli_check_writable("--state", inside, error);
}

/* Removes what a run that has ended left.  One that still writes has the lock: LOCKED. */
static int part_remove(const char *part, struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(&dsdn_io_system, part, O_RDONLY, 0, &fd, NULL);
    if (rc) return DSDN_OK; /* whoever makes it says what is wrong */
    rc = dsdn_io_lock(&dsdn_io_system, fd, part, error);
    if (!rc) unlink(part);
    close(fd);
    return rc;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

int output_open(struct output *out, const char *path, bool force, struct dsdn_error *error)
{
    *out = (struct output){.file = stdout};
    if (output_is_standard(path)) return DSDN_OK;
    int fd = -1, rc = output_taken(path, force, error);
    if (!rc && is_special(path)) {
        rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY, 0, &fd, error);
    } else {
        if (!rc) rc = name_part(path, out->path, out->part, error);
        if (!rc) rc = part_remove(out->part, error);
        if (!rc) rc = dsdn_io_open(&dsdn_io_system, out->part, O_WRONLY | O_CREAT | O_EXCL, 0666, &fd, error);
        if (!rc) rc = dsdn_io_lock(&dsdn_io_system, fd, out->part, error);
    }
    out->file = rc ? NULL : fdopen(fd, "w");
    if (out->file) return DSDN_OK;
    if (!rc) rc = dsdn_fail_errno(error, errno, "cannot write the output");
    if (fd >= 0) close(fd);
    out->path[0] = 0;
    return rc;
}

static int write_failed(struct output *out, struct dsdn_error *error)
{
    int rc = dsdn_fail_errno(error, errno, "cannot write the output");
    return dsdn_error_at(error, out->path[0] ? out->path : NULL, DSDN_NO_OFFSET), rc;
}

int output_write(struct output *out, const void *bytes, size_t len, struct dsdn_error *error)
{
    return len == 0 || fwrite(bytes, 1, len, out->file) == len ? DSDN_OK : write_failed(out, error);
}

int output_close(struct output *out, int rc, struct dsdn_error *error)
{
    if (!out->file) return rc;
    if (fflush(out->file) != 0 && !rc) rc = write_failed(out, error);
    if (out->path[0]) { /* closed, and so unlocked, when nothing has the other name any more */
        if (!rc && (fsync(fileno(out->file)) != 0 || rename(out->part, out->path) != 0)) rc = write_failed(out, error);
        if (rc) unlink(out->part);
    }
    if (out->file != stdout) fclose(out->file);
    if (!rc && out->path[0]) rc = dsdn_io_sync_parent(&dsdn_io_system, out->path, error);
    *out = (struct output){.file = NULL};
    return rc;
}

int output_copy(const char *from, const char *to, struct dsdn_error *error)
{
    static uint8_t piece[1 << 16];
    struct output out = {.file = NULL};
    uint64_t size = 0;
    int fd, rc = dsdn_io_open(&dsdn_io_system, from, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_size(&dsdn_io_system, fd, &size, from, error);
    bool opened = !rc && !(rc = output_open(&out, to, true, error));
    for (uint64_t at = 0; !rc && at < size; at += sizeof piece) {
        size_t len = size - at < sizeof piece ? (size_t)(size - at) : sizeof piece;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, piece, len, at, from, error);
        if (!rc) rc = output_write(&out, piece, len, error);
    }
    close(fd);
    return opened ? output_close(&out, rc, error) : rc;
}

/* ---- a log ----------------------------------------------------------------------------------- */

bool log_output_is_directory(const char *path)
{
    size_t len = strlen(path);
    return (len && path[len - 1] == '/') || is_directory(path);
}

static int open_archive(struct log_output *out, const char *path, const struct dsdn_genesis *genesis,
                        const struct log_start *start, bool force, bool resume, struct dsdn_error *error)
{
    int rc = output_file(path, force, out->path, error);
    if (rc) return rc;
    if (resume) {
        struct dsdn_archive_resumed report;
        rc = dsdn_archive_resume(&dsdn_io_system, out->part, false, &out->archive, &report, error);
        if (!rc) out->next = report.next;
        return rc;
    }
    struct dsdn_archive_options options = {.genesis = {genesis->bytes, genesis->len},
                                           .first = start->sequence};
    memcpy(options.prev, start->prev, 32);
    /* Somebody may be writing it, or want to resume it: only --force takes it away. */
    rc = output_taken(out->part, force, error);
    if (!rc) rc = part_remove(out->part, error);
    if (rc) return rc;
    return dsdn_archive_create(&dsdn_io_system, out->part, &options, &out->archive, error);
}

static int open_stream(struct log_output *out, const char *path, const struct dsdn_genesis *genesis,
                       const struct log_start *start, bool resume, struct dsdn_error *error)
{
    if (resume) return dsdn_fail(error, DSDN_E_USAGE, "--resume needs a file, not standard output, a device or a pipe");
    int rc = spool_open(&out->spool, path, error);
    if (!rc) rc = name_part(out->spool.file, out->path, out->part, error);
    if (!rc) rc = open_archive(out, out->spool.file, genesis, start, false, false, error);
    return rc ? spool_close(&out->spool, rc, error) : rc;
}

static int open_directory(struct log_output *out, const struct dsdn_genesis *genesis,
                          const struct log_start *start, struct dsdn_error *error)
{
    struct dsdn_store_options options = {.write = true};
    struct dsdn_store_start begin = {.sequence = start->sequence, .event = start->event};
    memcpy(begin.prev, start->prev, 32);
    if (rmdir(out->path) != 0 && errno != ENOENT) /* an empty directory is as good as none */
        return dsdn_fail_at(error, DSDN_E_EXISTS, out->path, DSDN_NO_OFFSET,
                            "the output exists and is not empty");
    bool is_new = access(out->part, F_OK) != 0;
    int rc = dsdn_store_create(out->part, &options, (struct dsdn_view){genesis->bytes, genesis->len},
                               genesis->hash, start->sequence ? &begin : NULL, error);
    /* A directory that could not be completed is removed too, unless it belongs to another run. */
    out->made = rc == DSDN_OK || (is_new && rc != DSDN_E_LOCKED && rc != DSDN_E_EXISTS);
    return rc ? rc : dsdn_store_open(out->part, &options, &out->store, NULL, error);
}

int log_output_open(struct log_output *out, const char *path, const struct dsdn_genesis *genesis,
                    const struct log_start *start, bool force, bool resume, struct dsdn_error *error)
{
    static const struct log_start beginning;
    char name[OUTPUT_PATH_MAX];
    *out = (struct log_output){.next = start ? start->sequence : 0};
    if (!start) start = &beginning;
    if (strlen(path) >= sizeof name) return dsdn_fail(error, DSDN_E_USAGE, "the output's name is too long");
    if (spool_needed(path)) return open_stream(out, path, genesis, start, resume, error);
    bool directory = log_output_is_directory(path);
    strip_slashes(path, name);
    int rc = name_part(name, out->path, out->part, error);
    if (rc) return rc;
    if (!directory) return open_archive(out, name, genesis, start, force, resume, error);
    if (resume)
        return dsdn_fail(error, DSDN_E_USAGE, "--resume goes on with an archive, not with a log directory");
    rc = open_directory(out, genesis, start, error);
    return rc ? log_output_close(out, rc, false, error) : rc;
}

void log_output_remark(const struct log_output *out)
{
    fprintf(stderr, "%s: %llu events in %llu batches, %llu bytes\n", out->path,
            (unsigned long long)out->events, (unsigned long long)out->batches,
            (unsigned long long)out->bytes);
}

/* In an archive each certificate is a section. */
static int put_certificates(struct log_output *out, struct dsdn_view rest, uint64_t sequence,
                            struct dsdn_error *error)
{
    struct dsdn_certificate c;
    int rc = DSDN_OK;
    while (!rc && rest.len) {
        rc = dsdn_certificate_decode(rest.bytes, rest.len, &c, error);
        if (rc) return dsdn_error_in(error, sequence), rc;
        rc = dsdn_archive_append_blob(out->archive, DSDN_ARCHIVE_CERTIFICATE, sequence, rest.bytes, c.len,
                                      error);
        rest = (struct dsdn_view){rest.bytes + c.len, rest.len - c.len};
    }
    return rc;
}

int log_output_batch(struct log_output *out, const uint8_t *batch, size_t len, uint64_t sequence,
                     uint32_t events, struct dsdn_error *error)
{
    return log_output_certified(out, (struct dsdn_view){NULL, 0}, batch, len, sequence, events, error);
}

int log_output_certified(struct log_output *out, struct dsdn_view certificate, const uint8_t *batch,
                         size_t len, uint64_t sequence, uint32_t events, struct dsdn_error *error)
{
    int rc;
    if (out->archive) {
        rc = put_certificates(out, certificate, sequence, error);
        if (!rc) rc = dsdn_archive_append(out->archive, batch, len, error);
    } else {
        uint8_t hash[32];
        dsdn_batch_hash(batch, hash);
        rc = dsdn_store_append_certified(out->store, certificate, batch, len, sequence, hash, events, 0,
                                         error);
        out->unsynced += len;
        if (!rc && out->unsynced >= SYNC_BYTES) {
            rc = dsdn_store_sync(out->store, error);
            out->unsynced = 0;
        }
    }
    if (rc) return rc;
    out->batches++;
    out->events += events;
    out->bytes += len;
    out->next = sequence + 1;
    return DSDN_OK;
}

/* Removes the log directory that this process made, by the names that log/store.h gives; what somebody else
 * put into it stays, and the directory with it. */
static void remove_log(const char *dir)
{
    static const char *const files[] = {"index/data.mdb", "index/lock.mdb", "durable", "lock", "genesis.bin"};
    static const char *const folders[] = {"segments", "index", "checkpoints", ""};
    char path[OUTPUT_PATH_MAX + 300];
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, files[i]);
        unlink(path);
    }
    snprintf(path, sizeof path, "%s/segments", dir);
    DIR *segments = opendir(path);
    for (struct dirent *e; segments && (e = readdir(segments)) != NULL;) {
        size_t len = strlen(e->d_name);
        if (len < 4 || strcmp(e->d_name + len - 4, ".seg") != 0) continue;
        snprintf(path, sizeof path, "%s/segments/%s", dir, e->d_name);
        unlink(path);
    }
    if (segments) closedir(segments);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, folders[i]);
        rmdir(path);
    }
}

static int give_name(struct log_output *out, int rc, struct dsdn_error *error)
{
    if (!rc && rename(out->part, out->path) != 0) {
        rc = dsdn_fail_errno(error, errno, "cannot give the output its name");
        dsdn_error_at(error, out->path, DSDN_NO_OFFSET);
    }
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, out->path, error);
}

int log_output_close(struct log_output *out, int rc, bool keep_partial, struct dsdn_error *error)
{
    if (out->archive) {
        if (!rc) rc = dsdn_archive_finish(out->archive, NULL, error);
        rc = give_name(out, rc, error);
        if (rc && !keep_partial) unlink(out->part);
        dsdn_archive_writer_close(out->archive); /* with its lock */
    } else if (out->made) {
        if (!rc) rc = dsdn_store_sync(out->store, error);
        if (out->store) dsdn_store_close(out->store);
        rc = give_name(out, rc, error);
        if (rc) remove_log(out->part);
    }
    out->archive = NULL;
    out->store = NULL;
    out->made = false;
    if (out->spool.target)
        snprintf(out->path, sizeof out->path, "%s",
                 output_is_standard(out->spool.target) ? "standard output" : out->spool.target);
    return spool_close(&out->spool, rc, error);
}

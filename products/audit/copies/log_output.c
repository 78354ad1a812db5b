#include "products/audit/copies/log_output.h"
#include "log/batch.h"
#include "log/text/plural.h"
#include "roles/fixture/fixture_files.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#define SYNC_BYTES ((uint64_t)32 << 20)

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
        if (rc) return rc;
        out->next = report.next;
        return DSDN_OK;
    }
    struct dsdn_archive_options options = {.genesis = {genesis->bytes, genesis->len}, .first = start->sequence};
    memcpy(options.prev, start->prev, 32);
    /* Somebody may be writing it, or want to resume it: only --force takes it away. */
    rc = output_taken(out->part, force, error);
    if (!rc) rc = output_remove_part(out->part, error);
    if (rc) return rc;
    return dsdn_archive_create(&dsdn_io_system, out->part, &options, &out->archive, error);
}

static int open_stream(struct log_output *out, const char *path, const struct dsdn_genesis *genesis,
                       const struct log_start *start, bool resume, struct dsdn_error *error)
{
    if (resume) return dsdn_fail(error, DSDN_E_USAGE, "--resume needs a file, not standard output, a device or a pipe");
    int rc = spool_open(&out->spool, out->options->out, path, error);
    if (!rc) rc = output_names(out->spool.file, out->path, out->part, error);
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

int log_output_open(struct log_output *out, const struct audit_options *options, const struct dsdn_genesis *genesis,
                    const struct log_start *start, bool force, bool resume, struct dsdn_error *error)
{
    static const struct log_start beginning;
    const char *path = options->output;
    char name[OUTPUT_PATH_MAX];
    *out = (struct log_output){.options = options, .next = start ? start->sequence : 0};
    if (!start) start = &beginning;
    if (strlen(path) >= sizeof name) return dsdn_fail(error, DSDN_E_USAGE, "the output name is too long");
    if (output_is_stream(path)) return open_stream(out, path, genesis, start, resume, error);
    bool directory = log_output_is_directory(path);
    output_strip_slashes(path, name);
    int rc = output_names(name, out->path, out->part, error);
    if (rc) return rc;
    if (!directory) return open_archive(out, name, genesis, start, force, resume, error);
    if (resume) return dsdn_fail(error, DSDN_E_USAGE, "--resume works with an archive, not with a log directory");
    rc = open_directory(out, genesis, start, error);
    return rc ? log_output_close(out, rc, false, error) : rc;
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

int log_output_batch(struct log_output *out, struct dsdn_view certificate, const uint8_t *batch, size_t len,
                     uint64_t sequence, uint32_t events, struct dsdn_error *error)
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
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) unlink(DSDN_FILE_IN(dir, files[i]));
    DIR *segments = opendir(DSDN_FILE_IN(dir, "segments"));
    for (struct dirent *e; segments && (e = readdir(segments)) != NULL;) {
        size_t len = strlen(e->d_name);
        if (len >= 4 && strcmp(e->d_name + len - 4, ".seg") == 0) unlinkat(dirfd(segments), e->d_name, 0);
    }
    if (segments) closedir(segments);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) rmdir(DSDN_FILE_IN(dir, folders[i]));
}

static int give_name(struct log_output *out, int rc, struct dsdn_error *error)
{
    if (!rc && rename(out->part, out->path) != 0) {
        rc = dsdn_fail_errno(error, errno, "cannot rename the output");
        dsdn_error_at(error, out->path, DSDN_NO_OFFSET);
    }
    return rc ? rc : dsdn_io_sync_parent(&dsdn_io_system, out->path, error);
}

int log_output_close(struct log_output *out, int rc, bool keep_partial, struct dsdn_error *error)
{
    if (out->archive) {
        if (!rc) rc = dsdn_archive_finish(out->archive, NULL, error);
        if (!rc) dsdn_archive_memo(out->archive, &out->memo);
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

/* ---- a log that a command makes up ---- */

int log_output_make(struct log_output *out, struct dsdn_view batch, uint64_t sequence, uint32_t events, struct dsdn_error *error)
{
    const int rc = log_output_batch(out, (struct dsdn_view){0}, batch.bytes, batch.len, sequence, events, error);
    progress_at(&out->progress, out->events, out->events);
    if (rc || !options_stopped(out->options)) return rc;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; nothing was saved, so run the command again");
}

int log_output_made(struct log_output *out, int rc, struct dsdn_error *error)
{
    progress_hide(&out->progress);
    rc = log_output_close(out, rc, false, error);
    if (!rc && !out->options->quiet)
        fprintf(out->options->err, "%s: %s in %s, %llu bytes before compression\n", out->path, COUNTED(out->events, "event", "events"),
                COUNTED(out->batches, "batch", "batches"), (unsigned long long)out->bytes);
    return rc;
}

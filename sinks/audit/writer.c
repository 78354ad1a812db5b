#include "sinks/audit/writer.h"

#include "log/hash.h"
#include "roles/dsdn.h"
#include "sinks/audit/records.h"
#include "statemachine/checkpoint.h"
#include "statemachine/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { STEP_BYTES = 4 << 20, STEP_BATCHES = 1024, PATH_CAP = 4200 };

/* Results of the functions here that are not errors. */
enum { UNUSABLE = -1 /* the file must be replaced; *error says why */, ENOUGH = -2 /* for this step */ };

enum phase {
    CLOSED,
    CHECKING,  /* reading the file, to check its chain and find its last da_sync record */
    REACHING,  /* bringing the engine to that record */
    DERIVING,  /* records are compared with the rest of the file, and then appended */
};

/* The place from which records are derived again. */
struct resume {
    uint64_t offset, next_batch;
    struct dsdn_audit_tip tip; /* before it */
    bool sync;                 /* a da_sync record is there; otherwise it is the end of the first line */
};

struct dsdn_audit_writer {
    struct dsdn_audit_writer_options options;
    char path[PATH_CAP], log[PATH_CAP];
    enum phase phase;
    struct dsdn_audit_progress progress;
    struct dsdn_audit_reader reader; /* closed once all lines that were found have been compared */
    struct resume resume;
    uint64_t size;              /* of the file, without `pending` */
    struct dsdn_buffer pending; /* lines that are not durable yet */
    bool retrying;              /* some of them may be in the file */
    struct dsdn_engine *engine;
    struct dsdn_audit_records records;
    size_t step_bytes;
};

static void warn(const struct dsdn_audit_writer *w, const char *message)
{
    if (w->options.warn) w->options.warn(w->options.self, message);
}

static void close_all(struct dsdn_audit_writer *w)
{
    dsdn_audit_reader_close(&w->reader);
    dsdn_audit_records_free(&w->records);
    dsdn_engine_free(w->engine);
    dsdn_buffer_free(&w->pending);
    w->engine = NULL;
    w->retrying = w->progress.current = false;
    w->phase = CLOSED;
}

static uint64_t engine_next(const struct dsdn_audit_writer *w)
{
    return dsdn_head(dsdn_engine_state(w->engine))->sequence;
}

static void note_line(struct dsdn_audit_writer *w, const struct dsdn_audit_line *line, const uint8_t hash[32])
{
    struct dsdn_audit_entry *last = &w->progress.last;
    last->batch = line->batch;
    last->type = line->type;
    last->tip.records = line->record + 1;
    memcpy(last->tip.hash, hash, 32);
    if (line->type != DSDN_AUDIT_DA_SYNC) w->progress.notable = line->record + 1;
}

/* ---- the file ---- */

static int create_file(struct dsdn_audit_writer *w, const struct dsdn_store_info *log, struct dsdn_error *error)
{
    struct dsdn_audit_header header = {.first_batch = log->first_sequence};
    struct dsdn_audit_tip tip;
    struct dsdn_text text;
    memcpy(header.genesis, log->genesis, 32);
    dsdn_text_init(&text, DSDN_AUDIT_LINE_MAX, 0);
    dsdn_audit_header_write(&text, &header, &tip);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_io_write_file(w->options.io, w->path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}

static int open_file(struct dsdn_audit_writer *w, const struct dsdn_store_info *log, struct dsdn_error *error)
{
    struct dsdn_audit_header header;
    struct dsdn_audit_tip tip;
    int rc = access(w->path, F_OK) != 0 && errno == ENOENT ? create_file(w, log, error) : DSDN_OK;
    if (!rc) rc = dsdn_audit_reader_open(&w->reader, w->options.io, w->path, &header, &tip, error);
    if (rc) return rc == DSDN_E_FORMAT ? UNUSABLE : rc;
    if (!dsdn_equal32(header.genesis, log->genesis)) return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "it belongs to another network"), UNUSABLE;
    w->resume = (struct resume){.offset = w->reader.offset, .next_batch = header.first_batch, .tip = tip};
    w->progress = (struct dsdn_audit_progress){.last = {.first_batch = header.first_batch, .tip = tip}};
    w->phase = CHECKING;
    return DSDN_OK;
}

/* Removes an incomplete last line, and makes durable what an earlier process may not have synced. */
static int settle_file(struct dsdn_audit_writer *w, size_t torn, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    char message[128];
    int fd, rc = dsdn_io_open(io, w->path, O_RDWR, 0, &fd, error);
    if (rc) return rc;
    w->size = w->reader.offset;
    rc = dsdn_io_settle(io, fd, w->resume.offset, w->size, w->path, error);
    io->close(io->self, fd);
    if (!rc) rc = dsdn_io_sync_parent(io, w->path, error);
    snprintf(message, sizeof message, "removed an incomplete last line of %zu bytes from the audit log", torn);
    if (!rc && torn) warn(w, message);
    return rc;
}

static int check_file(struct dsdn_audit_writer *w, struct dsdn_error *error)
{
    const struct dsdn_audit_tip *tip = &w->progress.last.tip;
    struct dsdn_audit_line line;
    struct dsdn_view text;
    uint8_t hash[32];
    for (;; w->step_bytes += text.len) {
        uint64_t offset = w->reader.offset;
        if (w->step_bytes >= STEP_BYTES) return ENOUGH;
        int rc = dsdn_audit_reader_next(&w->reader, &text, error);
        if (rc == DSDN_E_AGAIN) break;
        if (rc) return rc == DSDN_E_TOO_LARGE ? UNUSABLE : rc;
        if (!dsdn_audit_line_parse(text, &line) || line.record != tip->records || !dsdn_equal32(line.prev, tip->hash))
            return dsdn_fail(error, DSDN_E_CHAIN, "its hash chain is broken at line %llu", (unsigned long long)tip->records + 2), UNUSABLE;
        if (line.type == DSDN_AUDIT_DA_SYNC) w->resume = (struct resume){offset, line.batch + 1, *tip, true};
        dsdn_sha256(text.bytes, text.len, hash);
        note_line(w, &line, hash);
    }
    w->phase = REACHING;
    return settle_file(w, text.len, error);
}

/* Appends the pending lines.  After a failure the same bytes are written to the same place again, which also repairs a failed
 * fsync.  The file is opened each time, so that its removal or replacement is noticed. */
static int flush(struct dsdn_audit_writer *w, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    uint64_t size = 0;
    int fd, rc = dsdn_io_open(io, w->path, O_WRONLY, 0, &fd, error);
    if (!rc) rc = dsdn_io_size(io, fd, &size, w->path, error);
    if (rc == DSDN_E_NOT_FOUND || (!rc && (size < w->size || size > w->size + (w->retrying ? w->pending.len : 0)))) {
        warn(w, rc ? "the audit log was removed; deriving it again" : "another program changed the audit log; checking it again");
        close_all(w);
        rc = ENOUGH;
    }
    if (!rc && w->pending.len) {
        w->retrying = true;
        rc = dsdn_io_write_at(io, fd, w->pending.bytes, w->pending.len, w->size, w->path, error);
        if (!rc) rc = dsdn_io_sync(io, fd, w->path, error);
    }
    if (fd >= 0) io->close(io->self, fd);
    if (rc) return rc;
    w->size += w->pending.len;
    w->pending.len = 0;
    w->retrying = false;
    return DSDN_OK;
}

/* Complete lines are never removed or changed, so a file that cannot be continued is kept under another name. */
static int set_aside(struct dsdn_audit_writer *w, const struct dsdn_error *why, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    char path[PATH_CAP + 16], message[1024];
    unsigned number = 0;
    do snprintf(path, sizeof path, "%s.%u", w->path, ++number);
    while (access(path, F_OK) == 0);
    if (io->rename(io->self, w->path, path) != 0) return dsdn_fail_errno(error, errno, "cannot rename %.200s", w->path);
    snprintf(message, sizeof message, "the audit log cannot be continued (%.400s); it is now %.400s, and a new one is derived from the log",
             why->message, path);
    warn(w, message);
    return DSDN_OK;
}

/* ---- the engine ---- */

static int take_line(void *self, const struct dsdn_audit_line *line, struct dsdn_error *error)
{
    struct dsdn_audit_writer *w = self;
    if (line->record < w->progress.last.tip.records) { /* the file has it already */
        struct dsdn_view found;
        int rc = dsdn_audit_reader_next(&w->reader, &found, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        if (!rc && found.len == line->text.len && memcmp(found.bytes, line->text.bytes, found.len) == 0) return DSDN_OK;
        return dsdn_fail(error, DSDN_E_CHAIN, "record %llu differs from what the log yields", (unsigned long long)line->record), UNUSABLE;
    }
    note_line(w, line, w->records.tip.hash);
    if (line->type == DSDN_AUDIT_DA_SYNC) w->resume.next_batch = line->batch + 1;
    return dsdn_buffer_add(&w->pending, line->text.bytes, line->text.len + 1, error);
}

static int applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch, const struct dsdn_record *record,
                   struct dsdn_error *error)
{
    struct dsdn_audit_writer *w = self;
    (void)engine;
    int rc = w->phase == DERIVING ? dsdn_audit_records_batch(&w->records, batch, error) : DSDN_OK;
    w->step_bytes += record->len;
    return rc ? rc : w->step_bytes + w->pending.len >= STEP_BYTES ? ENOUGH : DSDN_OK;
}

/* The follower verified these batches when it stored them. */
static int apply_until(struct dsdn_audit_writer *w, struct dsdn_store *store, uint64_t end, struct dsdn_error *error)
{
    uint64_t next = engine_next(w);
    struct dsdn_replay_options options = {.skip = DSDN_CHECK_ALL, .has_end = true, .end = end - next > STEP_BATCHES ? next + STEP_BATCHES : end, .applied = applied, .self = w};
    struct dsdn_replay_result result;
    struct dsdn_source *source = NULL;
    if (next >= end) return DSDN_OK;
    int rc = dsdn_store_source(store, &source, error);
    if (!rc) rc = dsdn_source_seek(source, next, error);
    if (!rc) rc = dsdn_replay(w->engine, source, &options, &result, error);
    dsdn_source_close(source);
    return rc == ENOUGH ? DSDN_OK : rc;
}

static int open_engine(struct dsdn_audit_writer *w, struct dsdn_store *store, const struct dsdn_store_info *log, struct dsdn_error *error)
{
    struct dsdn_engine_options engine = {.hash_seed = w->options.hash_seed};
    struct dsdn_checkpoint_options restore = {.engine = &engine, .skip_verify = true};
    struct dsdn_view genesis = dsdn_store_genesis(store);
    char path[DSDN_CHECKPOINT_PATH];
    struct dsdn_checkpoint_info *info = malloc(sizeof *info);
    if (!info) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to restore a checkpoint");
    int rc = dsdn_checkpoint_nearest(&dsdn_catalogue, &restore, store, w->log, w->resume.next_batch, &w->engine, info, path);
    free(info);
    if (rc == DSDN_E_NO_SPACE) return dsdn_fail(error, rc, "no room for a checkpoint's state in the state directory");
    if (!rc && engine_next(w) >= log->first_sequence) return DSDN_OK;
    if (log->first_sequence)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts at batch %llu, and has no usable checkpoint from which to reach batch %llu",
                         (unsigned long long)log->first_sequence, (unsigned long long)w->resume.next_batch);
    rc = dsdn_engine_new(&dsdn_catalogue, &engine, &w->engine, error);
    return rc ? rc : dsdn_engine_genesis(w->engine, genesis.bytes, genesis.len, error);
}

static int reach(struct dsdn_audit_writer *w, struct dsdn_store *store, const struct dsdn_store_info *log, uint64_t end,
                 struct dsdn_error *error)
{
    if (w->resume.next_batch > end) return ENOUGH; /* after a crash, the follower reads these batches again */
    int rc = w->engine ? DSDN_OK : open_engine(w, store, log, error);
    if (!rc) rc = apply_until(w, store, w->resume.next_batch, error);
    if (rc) return rc;
    if (engine_next(w) < w->resume.next_batch) return ENOUGH;
    w->phase = DERIVING;
    dsdn_audit_reader_seek(&w->reader, w->resume.offset);
    rc = dsdn_audit_records_begin(&w->records, w->engine, &w->resume.tip, take_line, w, error);
    return rc || !w->resume.sync ? rc : dsdn_audit_records_sync(&w->records, error);
}

/* Everything but writing.  After a failure here the engine and the records may disagree. */
static int advance(struct dsdn_audit_writer *w, struct dsdn_store *store, uint64_t settled, struct dsdn_error *error)
{
    struct dsdn_store_info log;
    dsdn_store_info(store, &log);
    uint64_t end = settled < log.durable_next ? settled : log.durable_next;
    int rc = w->phase == CLOSED ? open_file(w, &log, error) : DSDN_OK;
    if (!rc && w->phase == CHECKING) rc = check_file(w, error);
    if (rc) return rc;
    uint64_t needed = w->engine ? engine_next(w) : w->resume.next_batch;
    if (needed < log.first_sequence && !w->progress.last.tip.records) { /* a new follower has moved to a checkpoint */
        close_all(w);
        rc = create_file(w, &log, error);
        return rc ? rc : ENOUGH;
    }
    if (needed < log.first_sequence)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "it needs batch %llu, but the log now starts at batch %llu", (unsigned long long)needed,
                         (unsigned long long)log.first_sequence),
               UNUSABLE;
    if (w->phase == REACHING) rc = reach(w, store, &log, end, error);
    if (!rc) rc = apply_until(w, store, end, error);
    if (rc) return rc;
    bool compared = w->records.tip.records == w->progress.last.tip.records;
    if (compared) dsdn_audit_reader_close(&w->reader);
    if (!compared && engine_next(w) > w->progress.last.batch)
        return dsdn_fail(error, DSDN_E_CHAIN, "record %llu is not in the log", (unsigned long long)w->records.tip.records), UNUSABLE;
    w->progress.current = compared && engine_next(w) >= settled;
    return DSDN_OK;
}

int dsdn_audit_writer_step(struct dsdn_audit_writer *w, struct dsdn_store *store, uint64_t settled, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (w->progress.current && engine_next(w) >= settled) return DSDN_OK;
    w->progress.current = false;
    w->step_bytes = 0;
    int rc = w->pending.len ? DSDN_OK : advance(w, store, settled, &why);
    if (rc && rc != ENOUGH) {
        close_all(w);
        if (rc == UNUSABLE) return set_aside(w, &why, error);
    } else if (w->phase == DERIVING && (rc = flush(w, &why))) {
        w->progress.current = false;
    }
    if (w->phase == DERIVING && !w->pending.len) {
        w->progress.next = engine_next(w);
        w->progress.needed = w->resume.next_batch;
    }
    if (rc && rc != ENOUGH && error) *error = why;
    return rc == ENOUGH ? DSDN_OK : rc;
}

const struct dsdn_audit_progress *dsdn_audit_writer_progress(const struct dsdn_audit_writer *w)
{
    return &w->progress;
}

struct dsdn_audit_writer *dsdn_audit_writer_new(const struct dsdn_audit_writer_options *options)
{
    struct dsdn_audit_writer *w = calloc(1, sizeof *w);
    if (!w) return NULL;
    w->options = *options;
    snprintf(w->path, sizeof w->path, "%s", options->path);
    snprintf(w->log, sizeof w->log, "%s", options->log);
    return w;
}

void dsdn_audit_writer_free(struct dsdn_audit_writer *w)
{
    if (w) close_all(w);
    free(w);
}

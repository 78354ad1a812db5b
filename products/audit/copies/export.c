/* export.c: `export`: a log, or a span of it, copied; or turned back into the bench file it came from. */
#include "products/audit/copies/export.h"

#include "products/audit/audit.h"
#include "products/audit/books/database.h"
#include "products/audit/derive/session.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/progress.h"
#include "products/audit/derive/source.h"

#include "roles/neutral/bench_file.h"
#include "statemachine/prepare.h"
#include "log/text/plural.h"
#include "views/lists/records.h"

struct copy {
    const struct audit_options *options;
    struct input input;
    struct progress progress;
    struct place from, to;
    uint64_t first, end; /* [first, end) */
    struct dsdn_buffer buffer;
    struct log_output out;
    bool opened;  /* out is open */
    bool chained; /* prev is known: the hash of the batch before the next one */
    uint8_t prev[32];
    /* certificates, losers and proofs of an archive */
    struct dsdn_buffer blob_buffer;
    struct dsdn_archive_blob blob;
    uint64_t blob_cursor, blob_after; /* blobs at lower offsets were copied before an interruption */
    uint64_t frame;                   /* of the batch that was copied last */
    bool blob_pending, blob_ended;
    uint64_t proofs; /* copied from a data directory */
    const struct export_proofs *other_proofs; /* may be NULL */
};

/* ---- blobs of an archive --------------------------------------------------------------------- */

#define PROOF_KINDS (1u << DSDN_ARCHIVE_PROOF | 1u << DSDN_ARCHIVE_KEPT_PROOF)
#define BLOB_KINDS  (1u << DSDN_ARCHIVE_CERTIFICATE | 1u << DSDN_ARCHIVE_LOSER | PROOF_KINDS)

static bool takes_blobs(const struct copy *c)
{
    return c->out.archive && c->input.kind == INPUT_ARCHIVE;
}

/* Copies the blobs that stand before an offset of the source. */
static int copy_blobs(struct copy *c, uint64_t before, struct dsdn_error *error)
{
    struct dsdn_archive_blob *b = &c->blob;
    while (!c->blob_ended) {
        int rc = c->blob_pending ? DSDN_OK
                                 : dsdn_archive_blob_next(c->input.source, &c->blob_cursor, BLOB_KINDS,
                                                          &c->blob_buffer, b, error);
        c->blob_ended = rc == DSDN_E_AGAIN;
        if (rc) return c->blob_ended ? DSDN_OK : rc;
        c->blob_pending = b->offset >= before;
        if (c->blob_pending) return DSDN_OK;
        bool sequenced = !(PROOF_KINDS >> b->kind & 1);
        if (!sequenced && c->other_proofs) continue;
        if (b->offset < c->blob_after || (sequenced && (b->key < c->first || b->key >= c->end))) continue;
        rc = dsdn_archive_append_blob(c->out.archive, (enum dsdn_archive_kind)b->kind, b->key, b->bytes,
                                      b->len, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

/* Copies the blobs that were given before the batches of this record's frame, or between them: then a whole
 * copy has the same bytes, and a certificate comes before its batch. */
static int copy_blobs_of(struct copy *c, const struct dsdn_record *record, struct dsdn_error *error)
{
    uint64_t end;
    if (!takes_blobs(c) || record->offset == c->frame) return DSDN_OK;
    c->frame = record->offset;
    int rc = dsdn_archive_group_end(c->input.source, record->offset, &end, error);
    return rc ? rc : copy_blobs(c, end, error);
}

/* ---- batches --------------------------------------------------------------------------------- */

static uint32_t count_events(const struct dsdn_batch *batch, int *rc, struct dsdn_error *error)
{
    const uint8_t *p = batch->body, *end = p + batch->header.body_len;
    uint32_t events = 0;
    for (uint32_t i = 0; !*rc && i < batch->header.bundle_count; i++) {
        struct dsdn_bundle bundle;
        *rc = dsdn_bundle_next(batch->bytes, &p, end, &bundle, error);
        if (!*rc) events += bundle.event_count;
    }
    if (!*rc && p != end) *rc = dsdn_fail(error, DSDN_E_MALFORMED, "unexpected bytes after the last transaction");
    return events;
}

/* The next batch of the source, its checksum and form checked. */
static int next_batch(struct copy *c, struct dsdn_record *record, struct dsdn_batch *batch, uint32_t *events,
                      struct dsdn_error *error)
{
    int rc = dsdn_source_next(c->input.source, &c->buffer, record, error);
    if (rc) return rc;
    rc = dsdn_record_check(record, error);
    if (!rc) rc = dsdn_batch_decode(record->batch, record->len, batch, error);
    *events = rc ? 0 : count_events(batch, &rc, error);
    if (!rc) return DSDN_OK;
    dsdn_error_in(error, record->sequence);
    return dsdn_error_at(error, record->file, record->offset), rc;
}

static int not_there(struct copy *c, uint64_t sequence, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_NOT_FOUND, input_shown(&c->input), DSDN_NO_OFFSET,
                        "batch %llu is not in the source", (unsigned long long)sequence);
}

/* The ordinal of the first event of batch c->first, which log directories keep: counted, since nothing else
 * knows it. */
static int count_before(struct copy *c, uint64_t *events, struct dsdn_error *error)
{
    struct dsdn_store_info info = {0};
    struct dsdn_record record;
    struct dsdn_batch batch;
    if (c->input.store) dsdn_store_info(c->input.store, &info);
    *events = info.first_event;
    int rc = DSDN_OK;
    for (uint64_t at = c->input.source->first; !rc && at < c->first; at++) {
        uint32_t cnt = 0;
        rc = next_batch(c, &record, &batch, &cnt, error);
        *events += cnt;
        if (!rc) rc = options_check_stop(c->options, error);
    }
    return rc;
}

/* Puts the source at batch c->first. */
static int find_start(struct copy *c, uint64_t *event, struct dsdn_error *error)
{
    struct dsdn_source *s = c->input.source;
    int rc = DSDN_OK;
    c->first = c->from.kind == PLACE_SEQUENCE ? c->from.number : s->first;
    if (c->first < s->first || c->first >= c->end) return not_there(c, c->first, error);
    if (s->count != UINT64_MAX && c->first >= s->first + s->count) return not_there(c, c->first, error);
    if (log_output_is_directory(c->options->output) && c->first)
        rc = count_before(c, event, error);
    else if (c->first != s->first)
        rc = dsdn_source_seek(s, c->first, error);
    return rc == DSDN_E_AGAIN ? not_there(c, c->first, error) : rc;
}

/* Opens the output when the first batch is known: a span that begins later than the log is chained to that
 * batch's word. */
static int open_output(struct copy *c, const uint8_t prev[32], uint64_t event, struct dsdn_error *error)
{
    struct log_start start = {.sequence = c->first, .event = event};
    const struct audit_options *o = c->options;
    memcpy(start.prev, prev, 32);
    int rc = log_output_open(&c->out, o, &c->input.genesis, &start, o->force, o->resume, error);
    c->opened = !rc;
    memcpy(c->prev, c->first ? prev : c->input.genesis.hash, 32);
    c->chained = true;
    return rc;
}

/* Goes on behind what an interrupted export has written. */
static int go_on(struct copy *c, struct dsdn_error *error)
{
    static const uint8_t unknown[32];
    struct dsdn_record record;
    struct dsdn_batch batch;
    uint32_t events;
    int rc = open_output(c, unknown, 0, error);
    c->chained = false; /* by the archive's writer, when it is at its beginning */
    if (rc || c->out.next <= c->first) return rc;
    rc = dsdn_source_seek(c->input.source, c->out.next - 1, error);
    if (!rc) rc = next_batch(c, &record, &batch, &events, error);
    if (rc) return rc == DSDN_E_AGAIN ? not_there(c, c->out.next - 1, error) : rc;
    memcpy(c->prev, batch.hash, 32);
    c->chained = true;
    c->frame = record.offset;
    return takes_blobs(c) ? dsdn_archive_group_end(c->input.source, record.offset, &c->blob_after, error)
                          : DSDN_OK;
}

static int check_chain(const struct copy *c, const struct dsdn_batch *batch, struct dsdn_error *error)
{
    const struct dsdn_header *h = &batch->header;
    int rc = DSDN_OK;
    if (!dsdn_equal32(h->genesis, c->input.genesis.hash))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the batch belongs to another genesis");
    else if (h->sequence != c->out.next || (c->chained && !dsdn_equal32(h->prev, c->prev)))
        rc = dsdn_fail(error, DSDN_E_CHAIN, "the batch does not follow the one before it");
    if (rc) dsdn_error_in(error, c->out.next);
    return rc;
}

static int copy_log(struct copy *c, struct dsdn_error *error)
{
    struct dsdn_record record;
    struct dsdn_batch batch;
    uint32_t events;
    uint64_t event = 0;
    int rc = find_start(c, &event, error);
    if (!rc && c->options->resume) rc = go_on(c, error);
    while (!rc) {
        rc = next_batch(c, &record, &batch, &events, error);
        if (rc == DSDN_E_AGAIN) return takes_blobs(c) ? copy_blobs(c, UINT64_MAX, error) : DSDN_OK;
        if (rc || record.sequence >= c->end) return rc;
        if (!c->opened) rc = open_output(c, batch.header.prev, event, error);
        if (!rc) rc = check_chain(c, &batch, error);
        if (!rc) rc = copy_blobs_of(c, &record, error);
        if (takes_blobs(c)) record.certificate.len = 0; /* is among them */
        if (!rc)
            rc = log_output_batch(&c->out, record.certificate, record.batch, record.len, record.sequence,
                                      events, error);
        if (rc) return rc;
        memcpy(c->prev, batch.hash, 32);
        c->chained = true;
        progress_at(&c->progress, record.sequence + 1 - c->first, c->out.events);
        rc = options_check_stop(c->options, error);
    }
    return rc;
}

/* The proofs of a data directory are of use only from the log's first height on. */
static int copy_kept_proofs(struct copy *c, struct dsdn_error *error)
{
    const uint64_t start = c->input.genesis.event.da_start;
    struct proof_stream *stream = NULL;
    struct stored_proof p;
    char dir[INPUT_DIR_MAX];
    if (!c->out.archive || c->from.kind > PLACE_GENESIS || c->input.plan.to.kind || !input_proofs_dir(&c->input, dir)) return DSDN_OK;
    int rc = store_stream_open(dir, start, 0, &stream, error);
    if (rc) return rc;
    progress_start(&c->progress, c->options, "copying proofs", stream->last >= start ? stream->last + 1 - start : 0);
    while (!rc && !(rc = stream->ops->next(stream, &p, error)) && (c->proofs || p.height <= start)) {
        rc = archive_keep_proof(c->out.archive, &p, error);
        progress_at(&c->progress, ++c->proofs, c->out.events);
        if (!rc) rc = options_check_stop(c->options, error);
    }
    proof_stream_close(stream);
    if (rc == DSDN_E_NOT_FOUND && error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int export_log(struct copy *c, struct dsdn_error *error)
{
    int rc = copy_log(c, error);
    if (!rc && c->opened) rc = c->other_proofs ? c->other_proofs->append(c->other_proofs->self, &c->out, error) : copy_kept_proofs(c, error);
    progress_hide(&c->progress);
    if (!c->opened)
        return rc ? rc : dsdn_fail(error, DSDN_E_INCOMPLETE, "there is nothing to export: no batches");
    if (!rc && c->end != UINT64_MAX && c->out.next < c->end) rc = not_there(c, c->end - 1, error);
    bool keep = rc == DSDN_E_INTERRUPTED && c->out.archive && !c->out.spool.target && !c->other_proofs;
    rc = log_output_close(&c->out, rc, keep, error);
    struct dsdn_error lack = DSDN_ERROR_INIT; /* a copy claims nothing, so this is no failure */
    if (!rc && input_covers(&c->input, c->first, c->out.next, &lack)) input_warn(&c->input, "%s", lack.message);
    if (keep) {
        char command[8192];
        options_resume(c->options, command, sizeof command);
        fprintf(c->options->err, "resume with: %s\n", command);
    }
    if (!rc && !c->options->quiet)
        fprintf(c->options->err, "%s: batches %llu to %llu\n", c->out.path, (unsigned long long)c->first,
                (unsigned long long)c->out.next - 1);
    if (!rc && c->proofs && !c->options->quiet)
        fprintf(c->options->err, "%s: Celestia proofs of %s\n", c->out.path, COUNTED(c->proofs, "height", "heights"));
    return rc;
}

/* ---- the bench file -------------------------------------------------------------------------- */

static int export_events(struct copy *c, struct output *out, struct dsdn_prepared *p, uint64_t *ordinal,
                         struct dsdn_error *error)
{
    uint8_t bytes[NEUTRAL_RECORD_MAX];
    const struct dsdn_event_desc *events = c->input.catalogue->events->events;
    struct dsdn_record record;
    int rc = DSDN_OK;
    for (uint64_t next = 0; !rc && !options_stopped(c->options); next++) {
        rc = dsdn_source_next(c->input.source, &c->buffer, &record, error);
        if (rc == DSDN_E_AGAIN) return DSDN_OK;
        if (rc) return rc;
        rc = dsdn_record_check(&record, error);
        if (!rc) rc = dsdn_prepare(p, c->input.catalogue, 0, record.batch, record.len, error);
        if (!rc && p->unknown_type)
            rc = dsdn_fail(error, DSDN_E_TYPE_DISABLED, "the event is not part of the bench format");
        if (!rc && (p->batch.header.sequence != next || !dsdn_equal32(p->batch.header.prev, c->prev)))
            rc = dsdn_fail(error, DSDN_E_CHAIN, "the batch does not follow the one before it");
        if (rc) return dsdn_error_in(error, next), dsdn_error_at(error, record.file, record.offset), rc;
        for (uint32_t i = 0; !rc && i < p->op_cnt; i++) {
            const struct dsdn_op *op = &p->ops[i];
            uint32_t len =
                neutral_export_record(events[op->event].type, (*ordinal)++, op->payload, op->len, bytes);
            rc = output_write(out, bytes, len, error);
        }
        memcpy(c->prev, p->batch.hash, 32);
        progress_at(&c->progress, next + 1, *ordinal);
    }
    return rc ? rc : dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; nothing was saved, so run the command again");
}

static int export_bench(struct copy *c, struct dsdn_error *error)
{
    uint8_t header[NEUTRAL_FILE_HEADER];
    struct dsdn_prepared prepared = {0};
    struct output out;
    uint64_t ordinal = 0;
    if (c->from.kind || c->to.kind)
        return dsdn_fail(error, DSDN_E_USAGE, "--from and --to cannot be used for a bench file, which contains the "
                                              "whole log");
    int rc = neutral_export_header(&c->input.genesis, header, error);
    if (!rc) rc = output_open(&out, c->options->out, c->options->output, c->options->force, error);
    if (rc) return rc;
    memcpy(c->prev, c->input.genesis.hash, 32);
    rc = output_write(&out, header, sizeof header, error);
    if (!rc) rc = export_events(c, &out, &prepared, &ordinal, error);
    if (!rc && ordinal != dsdn_load64(header + 16))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has %s, but the bench file had %llu",
                       COUNTED(ordinal, "event", "events"), (unsigned long long)dsdn_load64(header + 16));
    dsdn_prepared_free(&prepared);
    return output_close(&out, rc, error);
}

/* ---- the command ----------------------------------------------------------------------------- */

int audit_export(const struct audit_options *o, struct dsdn_error *error)
{
    return export_with(o, NULL, error);
}

int export_with(const struct audit_options *o, const struct export_proofs *proofs, struct dsdn_error *error)
{
    struct copy c = {.options = o, .end = UINT64_MAX, .other_proofs = proofs};
    if (!o->output)
        return dsdn_fail(error, DSDN_E_USAGE, "export requires -o ARCHIVE, -o DIR/ or -o FILE.bin");
    if (export_is_database(o)) return export_database(o, error);
    if (o->format && strcmp(o->format, "archive") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "export supports the formats archive and sqlite, not \"%.40s\"", o->format);
    if (!o->format && records_format_of_file(o->output) == FORMAT_SQLITE)
        fputs("dsdn-replay: warning: this writes a copy of the log; for a database, add --format sqlite\n", o->err);
    int rc = input_open_copy(&c.input, o->arguments.items[0], o, error);
    if (rc) return rc;
    c.from = c.input.plan.from;
    c.to = c.input.plan.to;
    rc = checkpoint_place(&c.input, &c.from, error);
    if (!rc) rc = input_range(&c.input, &c.from, &c.to, error);
    if (rc == DSDN_E_INCOMPLETE)
        rc = dsdn_fail(error, rc, "there is nothing to export: the range contains no batches");
    if (!rc && c.to.kind == PLACE_SEQUENCE) c.end = c.to.number + 1;
    uint64_t count = c.input.source->count;
    progress_start(&c.progress, o, "exporting", count == UINT64_MAX ? 0 : count);
    const char *ending = strrchr(o->output, '.');
    bool bench = !o->format && ending && strcmp(ending, ".bin") == 0 && strcmp(c.input.catalogue->name, "neutral") == 0;
    if (!rc) rc = bench ? export_bench(&c, error) : export_log(&c, error);
    progress_hide(&c.progress);
    dsdn_buffer_free(&c.buffer);
    dsdn_buffer_free(&c.blob_buffer);
    input_close(&c.input);
    return rc;
}

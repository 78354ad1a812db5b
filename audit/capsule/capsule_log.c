#include "audit/capsule/capsule_log.h"

#include "adapters/celestia/keep.h"
#include "audit/copies/export.h"
#include "audit/heights/days.h"
#include "audit/heights/proof_source.h"

#include <inttypes.h>
#include <sys/stat.h>

enum { SIZE_CHECK_HEIGHTS = 64 };

struct copy {
    struct capsule_log *log;
    const struct run *run;
    bool has_proofs; /* the source has some, and they are wanted */
};

int capsule_log_load(struct capsule_log *log, const char *path, struct dsdn_error *error)
{
    return dsdn_io_read_file(&dsdn_io_system, path, log->max, &log->bytes, &log->len, error);
}

/* ---- proofs ---- */

/* *stream stays NULL for a source that stores none. */
static int open_proofs(const struct input *in, struct proof_stream **stream, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    if (in->kind != INPUT_DA) return stored_proofs_open(in, in->genesis.event.da_start, 0, stream, error);
    if (!days_named(in->name))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "this source must be saved with `record` first");
    int rc = days_stream_open(in->name, in->options, &genesis, stream, error);
    if (!rc) dsdn_genesis_free(&genesis);
    return rc;
}

/* A height is trusted only below a signed one.  After a fault, any height may be the one that shows it. */
static bool is_last_needed(const struct run *run, const struct stored_proof *p)
{
    const bool is_signed = p->step.len || dsdn_celestia_proof_has_own_step(p->proof);
    return is_signed && run->whole && run->input.da && p->height >= run->input.da->complete;
}

static int append_proof(const struct copy *c, const struct log_output *out, const struct stored_proof *p,
                        struct dsdn_error *error)
{
    const struct input *in = &c->run->input;
    struct stat written;
    if (options_stopped(in->options))
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    if (p->height % SIZE_CHECK_HEIGHTS == 0 && stat(out->part, &written) == 0 &&
        (uint64_t)written.st_size > c->log->max)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the proofs do not fit");
    if (in->kind == INPUT_LOG || (in->kind == INPUT_ARCHIVE && archive_has_kept_proofs(input_stored(in))))
        return archive_keep_proof(out->archive, p, error);
    return dsdn_height_keep(out->archive, in->genesis.hash,
                            &(struct dsdn_da_height){.height = p->height, .proof = p->proof}, NULL, error);
}

static int append_proofs(void *self, const struct log_output *out, struct dsdn_error *error)
{
    struct copy *c = self;
    struct proof_stream *stream = NULL;
    struct stored_proof p;
    if (*c->log->omitted) return DSDN_OK;
    int rc = open_proofs(&c->run->input, &stream, error);
    c->has_proofs = rc != DSDN_OK;
    for (bool enough = !stream; !rc && !enough;) {
        rc = stream->ops->next(stream, &p, error);
        if (rc == DSDN_E_NOT_FOUND) return proof_stream_close(stream), DSDN_OK;
        c->has_proofs = true;
        if (!rc) rc = append_proof(c, out, &p, error);
        enough = !rc && is_last_needed(c->run, &p);
    }
    proof_stream_close(stream);
    return rc;
}

/* ---- the copy ---- */

/* Without the batch after it, only a recording's height or a sequence can name the end of a period. */
static const char *end_for_copy(const struct run *run, const char *last_batch)
{
    struct place to;
    const bool is_height =
        !options_place("to", run->options->to, PLACE_HEIGHT, &to, NULL);
    return is_height || run->end == UINT64_MAX ? run->options->to : last_batch;
}

/* A daemon's log may have grown since the audit. */
static int write_copy(struct copy *c, const char *dir, struct dsdn_error *error)
{
    const struct run *run = c->run;
    struct audit_options exporting = *run->options;
    char path[INPUT_DIR_MAX + 16], last[32];
    const uint64_t held = run->input.source->first + run->input.source->count;
    (void)snprintf(path, sizeof path, "%s/log.dsdn", dir);
    (void)snprintf(last, sizeof last, "seq:%" PRIu64, (run->end < held ? run->end : held) - 1);
    if (run->input.kind == INPUT_DA) exporting.arguments.items[0] = run->input.dir;
    exporting.from = NULL; /* the audit of a period checks the batches before it too */
    exporting.to = last;
    exporting.output = path;
    exporting.quiet = exporting.force = true;
    exporting.verify = false;
    exporting.command_line = exporting.trusted_header = NULL; /* the audit has compared the pins */
    exporting.witness.cnt = 0;
    c->has_proofs = false;
    int rc = export_with(&exporting, &(struct export_proofs){append_proofs, c}, error);
    if (!rc) rc = capsule_log_load(c->log, path, error);
    if (!rc && c->has_proofs && run->options->to)
        (void)snprintf(c->log->to, sizeof c->log->to, "%s", end_for_copy(run, last));
    return rc;
}

int capsule_log_copy(struct capsule_log *log, const struct run *run, const char *dir,
                     struct dsdn_error *error)
{
    struct copy c = {.log = log, .run = run};
    int rc = write_copy(&c, dir, error);
    if (!rc || rc == DSDN_E_INTERRUPTED || !c.has_proofs) return rc;
    if (rc == DSDN_E_TOO_LARGE)
        (void)snprintf(log->omitted, sizeof log->omitted, "they do not fit into %zu MiB", log->max >> 20);
    else
        (void)snprintf(log->omitted, sizeof log->omitted, "they cannot be copied (%.160s)", error->message);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return write_copy(&c, dir, error);
}

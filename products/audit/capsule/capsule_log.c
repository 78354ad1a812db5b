#include "products/audit/capsule/capsule_log.h"

#include "adapters/celestia/verify/keep.h"
#include "products/audit/copies/export.h"
#include "products/audit/copies/spool.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/proof_source.h"

#include <inttypes.h>
#include <sys/stat.h>

enum { SIZE_CHECK_HEIGHTS = 64 };

struct copy {
    size_t max;
    const struct run *run;
};

/* ---- proofs ---- */

/* *stream stays NULL for a source that stores none. */
static int open_proofs(const struct input *in, struct proof_stream **stream, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    if (in->kind != INPUT_DA) return stored_proofs_open(in, in->genesis.event.da_start, 0, stream, error);
    int rc = days_stream_open(in->name, in->options, &genesis, stream, error);
    if (!rc) dsdn_genesis_free(&genesis);
    return rc;
}

/* A height is trusted only below a signed one.  After a fault, any height may be the one that shows it. */
static bool is_last_needed(const struct run *run, const struct stored_proof *p)
{
    const bool is_signed = p->step.len || dsdn_celestia_proof_has_own_step(p->proof);
    return is_signed && run->whole && run->input.da && p->height >= capsule_last_height(run->input.da);
}

static int append_proof(const struct copy *c, const struct log_output *out, const struct stored_proof *p,
                        struct dsdn_error *error)
{
    const struct input *in = &c->run->input;
    struct stat written;
    if (options_stopped(in->options))
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
    if (p->height % SIZE_CHECK_HEIGHTS == 0 && stat(out->part, &written) == 0 &&
        (uint64_t)written.st_size > c->max)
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
    int rc = open_proofs(&c->run->input, &stream, error);
    for (bool enough = !stream; !rc && !enough;) {
        rc = stream->ops->next(stream, &p, error);
        if (rc == DSDN_E_NOT_FOUND) return proof_stream_close(stream), DSDN_OK;
        if (!rc) rc = append_proof(c, out, &p, error);
        enough = !rc && is_last_needed(c->run, &p);
    }
    proof_stream_close(stream);
    return rc;
}

/* ---- the copy ---- */

/* A signed batch after the period may be what closes it.  Proofs that leave it open have the later batches
 * anyway.  A daemon's log may have grown since the audit. */
static int write_copy(struct copy *c, const char *source, const char *path, struct dsdn_error *error)
{
    const struct run *run = c->run;
    const struct audit_options *o = run->options;
    char last[32];
    const uint64_t held = input_stored(&run->input)->first + input_stored(&run->input)->count;
    const bool is_cut = run->end < held && (!run->input.da || run->input.da->closed_end);
    (void)snprintf(last, sizeof last, "seq:%" PRIu64,
                   is_cut ? run->end - (run->coverage.end != CLOSURE_SIGNED) : held - 1);
    const struct audit_options exporting = {AUDIT_DEFAULTS,
                                            .arguments = {{source}, 1},
                                            .to = last,
                                            .output = path,
                                            .genesis = o->genesis,
                                            .out = o->out,
                                            .err = o->err,
                                            .stop = o->stop,
                                            .quiet = true};
    return export_with(&exporting, &(struct export_proofs){append_proofs, c}, error);
}

/* An audit may have refused an archive for another reason before it asked for the key. */
static bool is_locked(const char *path)
{
    struct dsdn_source *archive = nullptr;
    struct dsdn_genesis genesis = {0};
    if (!dsdn_archive_open(&dsdn_io_system, path, DSDN_ARCHIVE_RECOVER, &archive, nullptr))
        (void)dsdn_genesis_decode(&genesis, archive->genesis.bytes, archive->genesis.len, nullptr);
    const bool locked = genesis.is_private && !genesis.reading_key;
    dsdn_genesis_free(&genesis);
    dsdn_source_close(archive);
    return locked;
}

int capsule_log_copy(struct capsule_log *log, const struct run *run, struct dsdn_error *error)
{
    const struct input *in = &run->input;
    char dir[INPUT_DIR_MAX], path[INPUT_DIR_MAX + 16], spooled[INPUT_DIR_MAX + 16];
    (void)snprintf(spooled, sizeof spooled, "%s/" SPOOL_INPUT, in->dir);
    const char *source = in->spooled.open       ? spooled
                         : in->kind == INPUT_DA ? in->dir
                                                : run->options->arguments.items[0];
    if (is_regular(source) && !in->source && is_locked(source)) return DSDN_OK;
    if (is_regular(source) && (!run->options->to || !in->source))
        return dsdn_io_read_file(&dsdn_io_system, source, log->max, &log->bytes, &log->len, error);
    if (!in->source || !input_stored(in)->count) return DSDN_OK;
    int rc = temporary_directory(dir, sizeof dir, error);
    if (rc) return rc;
    (void)snprintf(path, sizeof path, "%s/log.dsdn", dir);
    rc = write_copy(&(struct copy){log->max, run}, source, path, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, path, log->max, &log->bytes, &log->len, error);
    temporary_remove(dir);
    return rc;
}

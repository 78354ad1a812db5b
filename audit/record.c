/* record.c: `record`: a log and the proofs of its heights, from the primary into an archive.
 *
 * In the archive stands for each height: its proof, in as many sections as it needs; the certificates that
 * were posted there; batches that were refused there, as losers; then the batches that are settled with it.
 * Those that are not settled at the end follow at the end.  So nothing that stands in it has to be taken
 * back, and an interrupted recording goes on behind its last batch: the follower gets the heights before from
 * the proofs that are there. */
#include "audit/audit.h"
#include "audit/celestia.h"
#include "audit/log_output.h"

#include "adapters/celestia/keep.h"
#include "log/text/plural.h"

#include <stdlib.h>
#include <unistd.h>

#define SYNC_EVERY 1000u /* heights */

struct recording {
    struct celestia node;
    struct log_output out;
    struct feed feed;
    struct da_facts facts;
    struct progress progress;
    struct dsdn_buffer batch;
    uint64_t to;
    uint64_t last; /* newest height whose proof is in the archive; 0: none */
    bool fresh;    /* the height that is being fed was not in the archive before */
    uint64_t proof_bytes, empty_cnt, empty_bytes, recorded;
};

/* ---- writing --------------------------------------------------------------------------------- */

static int on_height(void *self, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct recording *r = self;
    r->fresh = h->height > r->last;
    if (!r->fresh) return DSDN_OK;
    int rc = dsdn_height_keep(r->out.archive, r->node.genesis.hash, h, NULL, error);
    r->proof_bytes += h->proof.len;
    r->recorded++;
    if (!h->blob_cnt) {
        r->empty_cnt++;
        r->empty_bytes += h->proof.len;
    }
    if (!rc) r->last = h->height;
    if (!rc && r->recorded % SYNC_EVERY == 0) rc = dsdn_archive_sync(r->out.archive, NULL, error);
    return rc;
}

/* Batches below `end` that are not in the archive yet. */
static int put_batches(struct recording *r, uint64_t end, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    struct dsdn_record record;
    dsdn_follow_status(r->feed.follow, &status);
    int rc = end > status.durable ? dsdn_follow_sync(r->feed.follow, error) : DSDN_OK;
    while (!rc && r->out.next < end) {
        rc = dsdn_store_read(dsdn_follow_store(r->feed.follow), r->out.next, &r->batch, &record, error);
        if (!rc) rc = log_output_batch(&r->out, record.batch, record.len, record.sequence, 0, error);
    }
    return rc;
}

static int on_event(void *self, const struct dsdn_follow_event *e, struct dsdn_error *error)
{
    struct recording *r = self;
    if (e->kind == DSDN_FOLLOW_SETTLED) return put_batches(r, e->sequence, error);
    if (e->kind != DSDN_FOLLOW_EVIDENCE || e->evidence != DSDN_EVIDENCE_INVALID || !r->fresh || !e->bytes.len)
        return DSDN_OK;
    return dsdn_archive_append_blob(r->out.archive, DSDN_ARCHIVE_LOSER, e->sequence, e->bytes.bytes,
                                    e->bytes.len, error);
}

/* ---- going on -------------------------------------------------------------------------------- */

/* Heights [next wanted, to] once more from the node, without proofs: headers at the end of an unfinished
 * archive may hang on one that was not recorded yet. */
static int feed_again(struct recording *r, uint64_t to, struct dsdn_error *error)
{
    struct feed_reader source = {.options = r->node.options, .timeout_ms = r->node.timeout_ms, .whole = true};
    int rc = celestia_reader(&r->node, dsdn_follow_want(r->feed.follow), r->to, false, NULL, &source.reader,
                             error);
    r->feed.get = feed_from_reader;
    r->feed.self = &source;
    r->feed.to = to;
    if (!rc) rc = feed_run(&r->feed, error);
    dsdn_reader_free(source.reader);
    return rc;
}

/* An audit verifies each step from the one before, so the reader continues from the archive's last step.  That step often lies above the
 * last recorded height, and a reader that began at the trusted header again could take a step in between. */
static int continue_steps(struct recording *r, const struct proofs *proofs, struct dsdn_error *error)
{
    uint64_t height;
    uint8_t hash[32];
    bool trusted = proofs_last_step(proofs, &height, hash);
    if (!r->node.pin_height || height <= r->node.pin_height) return DSDN_OK;
    if (height > r->last && height > r->to)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s can be verified only if it is continued to height %llu or beyond, not to %llu",
                         r->out.part, (unsigned long long)height, (unsigned long long)r->to);
    if (height > r->last && !trusted)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s was begun from another trusted header; give that one, or one at height %llu or above",
                         r->out.part, (unsigned long long)height);
    if (trusted) {
        r->node.pin_height = height;
        memcpy(r->node.pin_hash, hash, 32);
    }
    return DSDN_OK;
}

/* The follower comes to where the unfinished archive ends. */
static int go_on(struct recording *r, struct dsdn_error *error)
{
    struct dsdn_source *partial = NULL;
    struct proofs *proofs = NULL;
    uint64_t first = 0, end = 0, trusted_end = 0;
    int rc = dsdn_archive_open(&dsdn_io_system, r->out.part, DSDN_ARCHIVE_RECOVER, &partial, error);
    if (!rc && !dsdn_equal32(dsdn_archive_info(partial)->genesis, r->node.genesis.hash))
        rc = dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, r->out.part, DSDN_NO_OFFSET,
                          "the unfinished archive belongs to another network");
    if (!rc)
        rc = proofs_open(r->node.options, partial, &r->node.genesis, r->node.pin_height, r->node.pin_hash, &proofs, error);
    if (!rc && proofs) {
        proofs_result(proofs, &first, &end, &trusted_end);
        r->last = end - 1;
        r->feed.get = proofs_get;
        r->feed.self = proofs;
        r->feed.to = end - 1;
        rc = continue_steps(r, proofs, error);
        if (!rc) rc = feed_run(&r->feed, error);
    }
    proofs_close(proofs);
    dsdn_source_close(partial);
    if (!rc && r->last && dsdn_follow_want(r->feed.follow) <= r->last) rc = feed_again(r, r->last, error);
    return rc;
}

/* ---- the command ----------------------------------------------------------------------------- */

static int record_heights(struct recording *r, struct dsdn_error *error)
{
    struct feed_reader source = {.options = r->node.options, .timeout_ms = r->node.timeout_ms, .whole = true};
    uint64_t from = r->last ? r->last + 1 : r->node.genesis.event.da_start;
    if (from > r->to) return DSDN_OK;
    progress_start(&r->progress, r->node.options, "recording", r->to + 1 - from);
    int rc = celestia_reader(&r->node, from, r->to, true, NULL, &source.reader, error);
    r->feed.get = feed_from_reader;
    r->feed.self = &source;
    r->feed.to = r->to;
    r->feed.first = from;
    if (!rc) rc = feed_run(&r->feed, error);
    if (!rc) feed_anchor(&r->facts, dsdn_reader_anchor(source.reader));
    dsdn_reader_free(source.reader);
    return rc;
}

static int record(struct recording *r, struct dsdn_error *error)
{
    int rc = r->node.options->resume ? go_on(r, error) : DSDN_OK;
    if (!rc) rc = record_heights(r, error);
    /* What is canonical now, settled or not. */
    return rc ? rc : put_batches(r, r->facts.next, error);
}

static void remark(const struct recording *r)
{
    const struct audit_options *o = r->node.options;
    if (o->quiet) return;
    fprintf(o->err,
            "%s: %s, heights %llu to %llu proven, %llu recorded in this run with %llu bytes of proofs",
            r->out.path, COUNTED(r->out.next, "batch", "batches"), (unsigned long long)r->facts.start,
            (unsigned long long)r->facts.complete, (unsigned long long)r->recorded,
            (unsigned long long)r->proof_bytes);
    if (r->empty_cnt)
        fprintf(o->err, " (%llu per empty height)",
                (unsigned long long)(r->empty_bytes / r->empty_cnt));
    fputc('\n', o->err);
    for (uint32_t i = 0; i < r->facts.found_cnt; i++) {
        char text[1024];
        dsdn_error_format(&r->facts.found[i], text, sizeof text);
        fprintf(o->err, "dsdn-replay: recorded despite this problem: %s\n", text);
    }
    if (!r->facts.anchored && r->recorded)
        fprintf(o->err, "dsdn-replay: the trusted header was taken from the node itself\n");
}

static int open_output(struct recording *r, struct dsdn_error *error)
{
    const struct audit_options *o = r->node.options;
    if (log_output_is_directory(o->output))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "record writes an archive; use `export` to convert it to a log directory");
    int rc = log_output_open(&r->out, o, &r->node.genesis, NULL, o->force, o->resume, error);
    if (rc == DSDN_E_TRUNCATED && o->resume) /* nothing whole was written: from the beginning */
        rc = log_output_open(&r->out, o, &r->node.genesis, NULL, true, false, error);
    return rc;
}

static int work(struct recording *r, struct dsdn_error *error)
{
    const struct audit_options *o = r->node.options;
    char dir[INPUT_DIR_MAX];
    int rc = open_output(r, error);
    if (rc) return rc;
    rc = temporary_directory(dir, sizeof dir, error);
    if (!rc) rc = feed_follow(dir, &r->node.genesis, o, NULL, &r->feed.follow, error);
    if (!rc) rc = record(r, error);
    dsdn_follow_close(r->feed.follow);
    temporary_remove(dir);
    int class = dsdn_error_exit(rc);
    bool keep = (class == 2 || class == 5 || class == 6) && !r->out.spool.target;
    bool refused = o->resume && (rc == DSDN_E_USAGE || rc == DSDN_E_WRONG_GENESIS); /* other options can still continue it */
    rc = log_output_close(&r->out, rc, keep || refused, error);
    if (!rc) {
        remark(r);
    } else if (keep) {
        char command[8192];
        options_resume(o, command, sizeof command);
        fprintf(o->err, "resume with: %s\n", command);
    }
    return rc;
}

int audit_record(const struct audit_options *o, struct dsdn_error *error)
{
    struct place to;
    if (!celestia_named(o->arguments.items[0]))
        return dsdn_fail(error, DSDN_E_USAGE, "record requires a celestia:URL source, not \"%.80s\"",
                         o->arguments.items[0]);
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "record requires -o ARCHIVE");
    int rc = options_place("to", o->to, PLACE_HEIGHT, &to, error);
    if (rc) return rc;
    struct recording *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    rc = celestia_bind(&r->node, o->arguments.items[0], o, error);
    if (!rc) rc = celestia_end(&r->node, &r->to, error);
    r->feed = (struct feed){.options = o,
                            .settle = UINT64_MAX,
                            .height = on_height,
                            .event = on_event,
                            .listener = r,
                            .progress = &r->progress,
                            .facts = &r->facts};
    r->facts.start = r->facts.complete = DSDN_HEIGHT_NONE;
    if (!rc) rc = work(r, error);
    dsdn_buffer_free(&r->batch);
    celestia_release(&r->node);
    free(r);
    return rc;
}

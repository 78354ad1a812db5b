/* recovery_make.c: makes the file: heights of the primary with their proofs, batches of the log, and the
 * declarations of quorum sets up to the one that certified them.  It is a job, with connections
 * and file handles of its own. */
#include "products/network/coordinator/coordinator.h"

#include "adapters/primary_proof.h"
#include "sinks/audit/quorum_set.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct recovery_work {
    struct work_item item;
    atomic_bool stop;
    bool over;
    struct recovery_span span;
    const struct dsdn_genesis *genesis;
    struct dsdn_primary_span heights;
    const char *log;
    char path[4200], part[4220];
    struct dsdn_error why;
    /* while it is at work */
    struct dsdn_archive_writer *archive;
    struct dsdn_store *store;
    struct dsdn_buffer buffer;
    uint32_t set; /* the highest that signed a certificate */
};

/* The bundles that declared the sets up to the one that signed: without them nobody could tell from the
 * genesis whose certificates count.  They are found by reading the log, which few networks need. */
static int keep_declarations(struct recovery_work *w, struct dsdn_error *error)
{
    struct quorum_set set;
    struct dsdn_source *log = NULL;
    struct dsdn_record record;
    struct dsdn_bundle bundle;
    if (!w->set || !quorum_set_first(&set, w->genesis)) return DSDN_OK;
    int rc = dsdn_store_source(w->store, &log, error);
    while (!rc && set.id < w->set && !(rc = dsdn_source_next(log, &w->buffer, &record, error))) {
        const uint8_t *p = record.batch + DSDN_BATCH_FIXED_LEN, *end = record.batch + record.len;
        if (atomic_load(&w->stop)) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        for (const uint8_t *at = p; !rc && p < end && !dsdn_bundle_next(record.batch, &p, end, &bundle, NULL);
             at = p)
            if (quorum_set_next(&set, w->genesis, &bundle))
                rc = dsdn_archive_append_blob(w->archive, DSDN_ARCHIVE_DECLARATION, set.id, at,
                                              (size_t)(p - at), error);
    }
    dsdn_source_close(log);
    return rc == DSDN_E_AGAIN ? DSDN_OK
                              : rc; /* a log that begins later lacks some: who checks names the members */
}

static int keep_batches(struct recovery_work *w, struct dsdn_error *error)
{
    struct dsdn_record record;
    int rc = DSDN_OK;
    for (uint64_t i = w->span.first; !rc && i < w->span.end; i++) {
        rc = dsdn_store_read(w->store, i, &w->buffer, &record, error);
        if (!rc) rc = dsdn_archive_append(w->archive, record.batch, record.len, error);
    }
    return rc;
}

static int make(struct recovery_work *w, struct dsdn_error *error)
{
    struct dsdn_store_options log = {.no_index = true};
    struct dsdn_archive_options archive = {.genesis = {w->genesis->bytes, w->genesis->len},
                                           .first = w->span.first};
    struct dsdn_record record;
    struct dsdn_header first;
    int rc = dsdn_store_open(w->log, &log, &w->store, NULL, error);
    if (!rc) rc = dsdn_store_read(w->store, w->span.first, &w->buffer, &record, error);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, &first, error);
    if (!rc) memcpy(archive.prev, first.prev, 32);
    (void)unlink(w->part); /* of an attempt that was interrupted */
    if (!rc) rc = dsdn_archive_create(&dsdn_io_system, w->part, &archive, &w->archive, error);
    if (!rc) rc = dsdn_primary_prove(&w->heights, w->archive, &w->set, error);
    if (!rc) rc = keep_declarations(w, error);
    if (!rc) rc = keep_batches(w, error);
    if (!rc) rc = dsdn_archive_finish(w->archive, NULL, error);
    dsdn_archive_writer_close(w->archive);
    dsdn_store_close(w->store);
    dsdn_buffer_free(&w->buffer);
    if (!rc && rename(w->part, w->path) != 0)
        rc = dsdn_fail(error, DSDN_E_IO, "cannot rename %s", w->part);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, w->path, error);
    if (rc) (void)unlink(w->part);
    return rc;
}

static void run(struct work_item *item)
{
    struct recovery_work *w = (struct recovery_work *)item;
    int rc = make(w, &w->why);
    if (rc && !w->why.code) dsdn_fail(&w->why, rc, "%s", dsdn_error_text(rc));
    if (!rc) w->why.code = 0; /* what was said on the way */
}

static void done(struct work_item *item)
{
    ((struct recovery_work *)item)->over = true;
}

int recovery_begin(const struct coordinator *c, const struct recovery_span *span, const char *path,
                   struct recovery_work **work, struct dsdn_error *error)
{
    struct recovery_work *w = calloc(1, sizeof *w);
    *work = NULL;
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the proof of an outage");
    w->span = *span;
    w->genesis = &c->seq.genesis;
    w->heights = (struct dsdn_primary_span){.url = c->seq.options->host.da,
                                            .token_file = c->seq.options->host.token_file,
                                            .timeout_ms = c->seq.options->timeout_ms,
                                            .genesis = w->genesis,
                                            .from = span->from,
                                            .to = span->to,
                                            .to_hash = w->span.hash,
                                            .stop = &w->stop};
    w->log = c->seq.follow_dir;
    w->why = (struct dsdn_error)DSDN_ERROR_INIT;
    snprintf(w->path, sizeof w->path, "%s", path);
    snprintf(w->part, sizeof w->part, "%s.partial", path);
    w->item = (struct work_item){.run = run, .done = done};
    workers_add(c->seq.host.jobs, WORK_HEAL, &w->item);
    *work = w;
    return DSDN_OK;
}

bool recovery_done(const struct recovery_work *w, struct dsdn_error *why)
{
    if (!w->over) return false;
    *why = w->why;
    return true;
}

void recovery_cancel(struct recovery_work *w)
{
    if (w) atomic_store(&w->stop, true);
}

void recovery_end(struct recovery_work *w)
{
    free(w);
}

/* recovery_make.c: makes the file: heights of the primary with their proofs, batches of the log, and the
 * declarations of quorum sets up to the one that certified them.  On a thread of its own, with connections
 * and file handles of its own. */
#include "services/coordinator/coordinator.h"

#include "adapters/celestia/keep.h"
#include "adapters/celestia/reader.h"
#include "services/host/quorum_set.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { WAIT_MS = 200, PATIENCE_MS = 120000 /* without any height */ };

struct recovery_work {
    pthread_t thread;
    atomic_bool stop, over;
    struct recovery_span span;
    const struct dsdn_genesis *genesis;
    struct dsdn_endpoint_options node;
    const char *log;
    char path[4200], part[4220];
    struct dsdn_error why;
    /* while it is at work */
    struct dsdn_archive_writer *archive;
    struct dsdn_store *store;
    struct dsdn_buffer buffer;
    uint32_t set; /* the highest that signed a certificate */
};

static int open_reader(const struct recovery_work *w, struct dsdn_reader **reader, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &w->genesis->event;
    char chain_id[64] = "";
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < 63 ? g->da_chain_id.len : 63);
    struct dsdn_reader_options o = {.endpoints = &w->node,
                                    .endpoint_cnt = 1,
                                    .chain_id = chain_id,
                                    .from = w->span.from,
                                    .to = w->span.to,
                                    .pin_height = w->span.to,
                                    .proofs = true};
    memcpy(o.ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    memcpy(o.pin_hash, w->span.hash, 32);
    return dsdn_reader_new(&o, reader, error);
}

static int keep_heights(struct recovery_work *w, struct dsdn_error *error)
{
    struct dsdn_reader *reader = NULL;
    uint64_t moved = coordinator_ticks();
    int rc = open_reader(w, &reader, error);
    while (!rc && dsdn_reader_wanted(reader) <= w->span.to) {
        struct dsdn_da_height height;
        enum dsdn_da_answer answer;
        if (atomic_load(&w->stop)) {
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        } else if (!(rc = dsdn_reader_next(reader, WAIT_MS, &height, &answer, error))) {
            rc = dsdn_height_keep(w->archive, w->genesis->hash, &height, &w->set, error);
            moved = coordinator_ticks();
        } else if (rc == DSDN_E_AGAIN && coordinator_ticks() - moved < PATIENCE_MS) {
            rc = DSDN_OK;
        }
    }
    dsdn_reader_free(reader);
    return rc;
}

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
    if (!rc) rc = keep_heights(w, error);
    if (!rc) rc = keep_declarations(w, error);
    if (!rc) rc = keep_batches(w, error);
    if (!rc) rc = dsdn_archive_finish(w->archive, NULL, error);
    dsdn_archive_writer_close(w->archive);
    dsdn_store_close(w->store);
    dsdn_buffer_free(&w->buffer);
    if (!rc && rename(w->part, w->path) != 0)
        rc = dsdn_fail(error, DSDN_E_IO, "%s cannot get its name", w->part);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, w->path, error);
    if (rc) (void)unlink(w->part);
    return rc;
}

static void *run(void *self)
{
    struct recovery_work *w = self;
    int rc = make(w, &w->why);
    if (rc && !w->why.code) dsdn_fail(&w->why, rc, "%s", dsdn_error_text(rc));
    if (!rc) w->why.code = 0; /* what was said on the way */
    atomic_store(&w->over, true);
    return NULL;
}

int recovery_begin(const struct coordinator *c, const struct recovery_span *span, const char *path,
                   struct recovery_work **work, struct dsdn_error *error)
{
    struct recovery_work *w = calloc(1, sizeof *w);
    *work = NULL;
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the proof of an outage");
    w->span = *span;
    w->genesis = &c->genesis;
    w->node = (struct dsdn_endpoint_options){.url = c->options->host.da,
                                             .token_file = c->options->host.token_file,
                                             .timeout_ms = c->options->timeout_ms};
    w->log = c->follow_dir;
    w->why = (struct dsdn_error)DSDN_ERROR_INIT;
    snprintf(w->path, sizeof w->path, "%s", path);
    snprintf(w->part, sizeof w->part, "%s.partial", path);
    if (pthread_create(&w->thread, NULL, run, w) != 0) {
        free(w);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no thread for the proof of an outage");
    }
    *work = w;
    return DSDN_OK;
}

bool recovery_done(const struct recovery_work *w, struct dsdn_error *why)
{
    if (!atomic_load(&w->over)) return false;
    *why = w->why;
    return true;
}

void recovery_end(struct recovery_work *w)
{
    if (!w) return;
    atomic_store(&w->stop, true);
    pthread_join(w->thread, NULL);
    free(w);
}

/* derived.h: what a worker that follows heights leaves for its parent, besides its range.
 *
 * It always lists its batches.  For a head start it also keeps their bytes, the heights at which they became
 * final, snapshots, and the signed headers at each stop.  Only final batches are read, so the worker may go
 * on from a stop, or be killed, without changing what that stop refers to. */
#ifndef DSDN_AUDIT_PARALLEL_DERIVED_H
#define DSDN_AUDIT_PARALLEL_DERIVED_H

#include "products/audit/parallel/worker.h"

struct listed_batch {
    uint8_t hash[32];
    uint32_t events;
};

struct batch_list {
    FILE *file;
    uint64_t first, next; /* of the file, and of its position */
};

/* mode: as for fopen.  batch_list_close may follow in any case. */
int batch_list_open(struct batch_list *list, const struct worker_process *p, const struct division *d,
                    const char *mode, struct dsdn_error *error);
void batch_list_close(struct batch_list *list);
int batch_list_put(struct batch_list *list, const struct dsdn_prepared *batch, struct dsdn_error *error);
int batch_list_flush(struct batch_list *list, struct dsdn_error *error);
bool batch_list_get(struct batch_list *list, uint64_t sequence, struct listed_batch *out);

/* The worker's log directory, which also has its snapshots and its file `finality`. */
const char *derived_log(const struct worker_process *p, char path[DSDN_CHECKPOINT_PATH]);

/* Describes the follower after feed_run, and writes its signed headers. */
int derived_stop(const struct worker_process *p, const struct feed *feed, struct stop *stop,
                 struct dsdn_error *error);
/* Brings the headers of an earlier stop of the chain up to this one. */
int derived_take_headers(const struct worker_process *p, const struct stop *stop,
                         struct signed_headers *headers, struct dsdn_error *error);

#endif

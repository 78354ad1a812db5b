/* writer.h: writes a folder of days (docs/formats/days.md) from a store of proofs, in small slices.
 *
 *     if (days_writer_take(w, store, &error)) ...    on the store's thread: reads at most about a MiB
 *         days_writer_put(w, &error);                on any thread: everything that waits for the disk
 *
 * The two must not run at the same time.  After a failure the writer starts again from what the folder holds. */
#ifndef DSDN_ADAPTERS_DAYS_KEEP_WRITER_H
#define DSDN_ADAPTERS_DAYS_KEEP_WRITER_H

#include "adapters/days/read/index.h"
#include "adapters/p2p/proof_store.h"
#include "log/genesis.h"
#include "log/io.h"

struct days_writer;

struct days_writer_options {
    const char *dir; /* made when the first day is complete; files are prepared in DIR.partial */
    const struct dsdn_genesis *genesis; /* must outlive the writer */
    uint64_t reserve;                   /* bytes that it leaves free on the disk */
    const struct dsdn_io *io;
};

int days_writer_new(const struct days_writer_options *options, struct days_writer **out, struct dsdn_error *error);
void days_writer_free(struct days_writer *w);

/* Listed days that are also in *damaged are written again, as are holes in the index, once the store has their heights.  The caller keeps
 * the list, and removes each day that is written. */
void days_writer_redo(struct days_writer *w, const struct days_index *damaged);

/* 0: there is work for days_writer_put.  AGAIN: no further day is complete.  INCOMPLETE: the store lacks the next height. */
int days_writer_take(struct days_writer *w, struct proof_store *store, struct dsdn_error *error);
/* *written is the day that this call has completed, or NULL. */
int days_writer_put(struct days_writer *w, const struct day **written, struct dsdn_error *error);

#endif

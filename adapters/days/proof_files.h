/* proof_files.h: a store of proofs on disk (docs/formats/peers.md, "The store of proofs").
 *
 * A completed file is synced.  What a crash has damaged at the end is dropped when the store is opened, and read again.  If Celestia cannot be
 * reached then, the hosts must get the last heights from each other.  So a durable store also syncs whenever it gets a step, and after a
 * crash every store takes in the step that was noted last, without which the heights before it could not be passed on.
 * Heights that its own files lack are read from the verified days beside it (adapters/days/store.h).  In a store that keeps all history, a
 * file that is lost or fails a checksum leaves the spans, and is deleted once its heights have been replaced. */
#ifndef DSDN_ADAPTERS_DAYS_PROOF_FILES_H
#define DSDN_ADAPTERS_DAYS_PROOF_FILES_H

#include "adapters/p2p/proof_store.h"
#include "log/io.h"
#include "net/lines.h"

struct proof_files_options {
    const char *dir;   /* of the store; it is made for the first height */
    uint64_t keep_ms;  /* by the times of the headers; 0: all */
    uint64_t reserve;  /* bytes that it leaves free on the disk */
    bool read_only;    /* nothing may be added; another process may be adding meanwhile */
    bool durable;
    const struct dsdn_io *io;       /* NULL: the system's */
    const struct dsdn_lines *lines; /* told when storing stops and resumes; may be NULL */
};

/* NO_MEMORY, USAGE.  A directory that cannot be read counts as empty. */
int proof_files_open(const struct proof_files_options *options, struct proof_store **store, struct dsdn_error *error);

/* proof_files_read_note puts the newest step that was noted in a store's directory into *out, and returns its height.  0: there is none.
 * Call it before opening the store, which then has that height unless a crash has lost it. */
uint64_t proof_files_read_note(const char *dir, struct dsdn_buffer *out);

/* proof_files_look checks that a few of the files are still there, other ones at each call. */
void proof_files_look(struct proof_store *store);

struct day_store *proof_files_days(const struct proof_store *store);
/* proof_files_release deletes the files whose heights are all in verified days. */
void proof_files_release(struct proof_store *store);

/* proof_files_open_gap returns an empty store for consecutive heights that `store` lacks below its newest span; one at a time.  NULL: no
 * memory.  They join `store` only by proof_files_merge.  proof_files_discard deletes what is left, and closes it; NULL is fine. */
struct proof_store *proof_files_open_gap(const struct proof_store *store);
int proof_files_merge(struct proof_store *store, struct proof_store *gap, struct dsdn_error *error);
void proof_files_discard(struct proof_store *gap);

#endif

/* proof_files.h: a store of proofs on disk (docs/formats/peers.md, "The store of proofs").
 *
 * Only a completed file is synced.  What a crash has damaged at the end is dropped when the store is opened, and read again. */
#ifndef DSDN_SERVICES_HOST_P2P_PROOF_FILES_H
#define DSDN_SERVICES_HOST_P2P_PROOF_FILES_H

#include "adapters/p2p/proof_store.h"
#include "log/io.h"
#include "net/lines.h"

struct proof_files_options {
    const char *dir;   /* of the store; it is made for the first height */
    uint64_t keep_ms;  /* by the times of the headers; 0: all */
    uint64_t reserve;  /* bytes that it leaves free on the disk */
    bool read_only;    /* nothing may be added; another process may be adding meanwhile */
    const struct dsdn_io *io;       /* NULL: the system's */
    const struct dsdn_lines *lines; /* told when storing stops and resumes; may be NULL */
};

/* NO_MEMORY, USAGE.  A directory that cannot be read counts as empty. */
int proof_files_open(const struct proof_files_options *options, struct proof_store **store, struct dsdn_error *error);

/* proof_files_read_note puts the newest step that was noted in a store's directory into *out, and returns its height.  0: there is none.
 * Call it before opening the store, which then has that height unless a crash has lost it. */
uint64_t proof_files_read_note(const char *dir, struct dsdn_buffer *out);

/* proof_files_open_gap returns an empty store in the same directory, for heights that `store` lacks below its newest span.  NULL: no
 * memory.  They join `store` with proof_files_merge, which closes the gap's store, or else when it is opened again. */
struct proof_store *proof_files_open_gap(const struct proof_store *store);
void proof_files_merge(struct proof_store *store, struct proof_store *gap);

#endif

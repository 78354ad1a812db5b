/* proof_archive.h: the proofs of a day, a recording or an export (proof_sections.h), in the form that a store
 * of proofs has: each without steps, and each step beside the proof of its own height. */
#ifndef DSDN_ADAPTERS_DAYS_PROOF_ARCHIVE_H
#define DSDN_ADAPTERS_DAYS_PROOF_ARCHIVE_H

#include "adapters/days/read/proof_sections.h"

enum proof_access {
    PROOFS_AT_RANDOM,
    PROOFS_IN_ORDER, /* with read-ahead */
    PROOFS_CHECKED,  /* all in order, and then proof_archive_check */
};

/* Zeroed: closed. */
struct proof_archive {
    struct dsdn_source *source;
    struct proof_sections sections;
    struct dsdn_buffer later_steps; /* a recording may have a step in the proof of an earlier height */

    /* What was read last; height 0: nothing. */
    uint64_t height, offset;
    size_t stored_len; /* of the proof as the file has it, with all its steps */
    struct dsdn_buffer proof, step;
};

/* genesis is a hash, or NULL for any.  After a failure it is closed. */
int proof_archive_open(struct proof_archive *a, const char *path, const uint8_t *genesis,
                       enum proof_access access, struct dsdn_error *error);
void proof_archive_close(struct proof_archive *a);

/* NOT_FOUND: there are no more. */
int proof_archive_next(struct proof_archive *a, struct dsdn_error *error);
/* Reads the proof whose `offset` is known. */
int proof_archive_read_at(struct proof_archive *a, uint64_t offset, struct dsdn_error *error);
/* Makes the first proof from this height on the next one.  Not for PROOFS_AT_RANDOM. */
int proof_archive_seek(struct proof_archive *a, uint64_t height, struct dsdn_error *error);
/* Checks the file's hashes and totals. */
int proof_archive_check(struct proof_archive *a, struct dsdn_error *error);

#endif

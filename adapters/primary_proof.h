/* primary_proof.h: copies heights of Celestia into an archive, with their proofs. */
#ifndef DSDN_ADAPTERS_PRIMARY_PROOF_H
#define DSDN_ADAPTERS_PRIMARY_PROOF_H

#include "log/archive.h"
#include "log/genesis.h"

#include <stdatomic.h>

struct dsdn_primary_span {
    const char *url, *token_file; /* as in primary.h, and so is the timeout */
    uint32_t timeout_ms;
    const struct dsdn_genesis *genesis;
    uint64_t from, to;       /* heights, inclusive */
    const uint8_t *to_hash;  /* the trusted header of `to` */
    const atomic_bool *stop; /* once it is set, the call ends with INTERRUPTED */
};

/* Blocks until all heights are copied, or until none has arrived for two minutes.  *set is raised to the highest quorum set
 * that signed a certificate in them. */
int dsdn_primary_prove(const struct dsdn_primary_span *span, struct dsdn_archive_writer *archive, uint32_t *set,
                       struct dsdn_error *error);

#endif

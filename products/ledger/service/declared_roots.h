/* declared_roots.h: a read-only server compares every root that the sequencer declares with its own.
 *
 * Other hosts compare only their newest settled root, and end if it differs (services/host/declared_root.h).
 * A sequencer can declare any earlier root at any time, so this keeps all of its own, in DATA/roots.  As in
 * an audit, a declaration counts whatever its outcome was.  The first false one is kept there too, for good.
 *
 * The file also marks a data directory in which every batch has had these checks.  So it is made only beside
 * an empty log, and no other kind of host may use that directory.
 *
 * Each record has 32 bytes and their CRC-32C.  The first has the number of batches up to and with the false
 * declaration as a u64, or 0.  Record 1 + n has the root after batch n * attest_every. */
#ifndef DSDN_LEDGER_SERVICE_DECLARED_ROOTS_H
#define DSDN_LEDGER_SERVICE_DECLARED_ROOTS_H

#include "statemachine/engine.h"

#include <limits.h>

struct declared_roots {
    uint64_t false_next; /* 1 + the batch with the first false declaration; 0: there is none */
    char path[PATH_MAX];
};

/* Whether a read-only server has used this data directory. */
bool declared_roots_exist(const char *data);

/* `has_batches`: the directory's log is not empty, or does not begin at the genesis. */
int declared_roots_open(struct declared_roots *d, const char *data, bool has_batches,
                        struct dsdn_error *error);

/* For each batch that the engine has applied.  What it finds is durable when it returns. */
int declared_roots_note(struct declared_roots *d, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error);

#endif

/* ledger_history.h: keeps a sequencer from forking its own ledger when its module changes.
 *
 * DATA/outcomes has records of 32 bytes.  The first is the hash of the module that was last checked.  One for
 * the genesis and one for each batch follow: 12 bytes of its hash, 16 of the genesis state's root or the
 * batch's row-change hash, and a CRC-32C. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_HISTORY_H
#define DSDN_LEDGER_SERVICE_LEDGER_HISTORY_H

#include "statemachine/engine.h"

#include <limits.h>

#define LEDGER_HISTORY_FILE "outcomes"

struct ledger;

struct ledger_history {
    int fd; /* -1: not open */
    bool unsynced;
    char path[PATH_MAX];
};

/* If the module is not the one of the last run, replays the batches of native rules with it, also those
 * that are only signed.  CATALOGUE: it changes one of them. Call it before the log is opened, so that a wrong module leaves nothing behind. */
int ledger_history_open(struct ledger_history *h, const struct ledger *l, struct dsdn_error *error);
void ledger_history_close(struct ledger_history *h);

/* Records the batch that the engine applied last.  CATALOGUE: it has a record with other results. */
int ledger_history_note(struct ledger_history *h, const struct dsdn_engine *e, struct dsdn_error *error);
int ledger_history_sync(struct ledger_history *h, struct dsdn_error *error);

#endif

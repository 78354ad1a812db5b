/* service.h: the ledger's service: the sequencer or the standby of a user's catalogue
 * (docs/guide/run-a-ledger.md). */
#ifndef DSDN_LEDGER_SERVICE_SERVICE_H
#define DSDN_LEDGER_SERVICE_SERVICE_H

#include "services/sequencer/options.h"

/* Whether a catalogue was loaded, or the genesis brings its own.  False if the genesis cannot be read. */
bool ledger_is_named(const struct coordinator_options *options);

/* ledger_run returns when the service is stopped or fails. */
int ledger_run(const struct coordinator_options *options, struct dsdn_error *error);

#endif

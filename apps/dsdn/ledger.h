/* ledger.h: the commands of `dsdn` for a user's catalogue. */
#ifndef DSDN_APPS_DSDN_LEDGER_H
#define DSDN_APPS_DSDN_LEDGER_H

#include "apps/cli/catalogue.h"
#include "apps/dsdn/options.h"

extern const struct cli_option catalogue_option[];

/* The catalogue of --catalogue, or else that of the sequencer's WebAssembly module.  NULL: there is neither. */
int ledger_find(const struct options *o, const struct dsdn_catalogue **catalogue, struct dsdn_error *error);

/* `send` to a ledger: signs the events of a file, submits them to the sequencer, and reports the outcome on its word. */
int ledger_send(const struct options *o, const struct dsdn_catalogue *catalogue, const char *path, bool atomic, struct dsdn_error *error);

#endif

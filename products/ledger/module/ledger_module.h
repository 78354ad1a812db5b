/* ledger_module.h: makes a catalogue of a ledger's WebAssembly module (docs/formats/ledger-module.md).
 *
 * The module may be a stranger's.  Its events and tables follow those of dsdn_ledger_catalogue, and its rules
 * also run on the tables of a schema that extends its own.  Any thread may load modules and run their rules.
 */
#ifndef DSDN_LEDGER_MODULE_LEDGER_MODULE_H
#define DSDN_LEDGER_MODULE_LEDGER_MODULE_H

#include "statemachine/catalogue.h"

/* The bytes are not needed afterwards, and an engine needs a copy of the struct with `rules` set.  CATALOGUE:
 * every machine refuses the module.  NO_MEMORY: this process has no room for it. */
int dsdn_ledger_module_load(const uint8_t *bytes, size_t len, const struct dsdn_catalogue **catalogue,
                            struct dsdn_error *error);

/* Takes what dsdn_ledger_module_load gave, or NULL. */
void dsdn_ledger_module_free(const struct dsdn_catalogue *catalogue);

#endif

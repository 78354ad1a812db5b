/* catalogue_load.h: loads a user's catalogue from a module (statemachine/module.h).  That runs the module's code, so the path must
 * come from the user, never from a log. */
#ifndef DSDN_VIEWS_MODULES_CATALOGUE_LOAD_H
#define DSDN_VIEWS_MODULES_CATALOGUE_LOAD_H

#include "views/catalogues.h"

/* Appends the module's catalogue to `catalogues`, for the life of the process.  Call it before any thread starts.
 * CATALOGUE: the file is not a module, is for another build, or declares something that the engine cannot use. */
int catalogue_load(const char *path, struct dsdn_error *error);

/* The loaded modules run every batch, whatever rules a ledger has recorded. */
void catalogue_use_for_trials(void);

/* Of two loaded modules, the first runs a story's batches up to its own rules, and the second the rest. */
int catalogue_pair_for_stories(struct dsdn_error *error);

/* Returns the catalogues in the order in which they were loaded, from 0 on; NULL: there are no more. */
const struct dsdn_catalogue *catalogue_loaded(uint32_t number);

/* CATALOGUE: names the first mistake in a catalogue's declarations that the compiler does not find. */
int catalogue_validate(const struct dsdn_catalogue *catalogue, struct dsdn_error *error);

#endif

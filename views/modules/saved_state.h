/* saved_state.h: whether a checkpoint is the work of the module that is about to use it.
 *
 * It is if its state records that module's rules, or if the file `module` of its log directory has the
 * module's hash (statemachine/follow_module.h).  Any other checkpoint is passed over if the log can be
 * replayed instead, and otherwise used with a warning.  Built-in catalogues have no module, and use all. */
#ifndef DSDN_VIEWS_MODULES_SAVED_STATE_H
#define DSDN_VIEWS_MODULES_SAVED_STATE_H

#include "statemachine/checkpoint.h"

#include <stdio.h>

/* Whoever loads a module calls this, before any thread starts. */
void saved_state_warn_on(FILE *stream);

/* dsdn_checkpoint_nearest under that rule. */
int saved_state_nearest(const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
                        struct dsdn_store *store, const char *dir, uint64_t latest,
                        struct dsdn_engine **engine, struct dsdn_checkpoint_info *info,
                        char path[DSDN_CHECKPOINT_PATH]);

/* For a checkpoint that must be used, and was restored with `catalogue`.  It warns once in a process. */
void saved_state_accept(const struct dsdn_catalogue *catalogue, const struct dsdn_engine *restored,
                        const char *path);

/* Notes that all checkpoints of the log directory fit this module. */
int saved_state_claim(const struct dsdn_catalogue *catalogue, const char *dir, struct dsdn_error *error);

/* Before a checkpoint is imported for this module.  If the directory has some of another one, none can be
 * told apart afterwards. */
int saved_state_import(const struct dsdn_catalogue *catalogue, const char *dir, struct dsdn_index *index,
                       struct dsdn_error *error);

#endif

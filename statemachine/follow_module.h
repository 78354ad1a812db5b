/* follow_module.h: a follower whose rules come from a module, which may be another one at each start. */
#ifndef DSDN_STATEMACHINE_FOLLOW_MODULE_H
#define DSDN_STATEMACHINE_FOLLOW_MODULE_H

#include "statemachine/follow.h"

/* dsdn_follow_open_module is dsdn_follow_open, but it deletes the checkpoints that another module computed,
 * except the one that the log starts from.  DIR/module holds the hash of the module. */
int dsdn_follow_open_module(const struct dsdn_follow_options *options, const uint8_t module[32],
                            struct dsdn_follow **out, struct dsdn_follow_report *report,
                            struct dsdn_error *error);

/* Read and write that file. */
bool dsdn_follow_module_is(const struct dsdn_io *io, const char *dir, const uint8_t module[32]);
int dsdn_follow_module_set(const struct dsdn_io *io, const char *dir, const uint8_t module[32],
                           struct dsdn_error *error);

#endif

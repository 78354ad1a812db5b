/* declared_root.h: a daemon with a user's catalogue may have other rules than the sequencer had.  Declared roots show that. */
#ifndef DSDN_SERVICES_HOST_DECLARED_ROOT_H
#define DSDN_SERVICES_HOST_DECLARED_ROOT_H

#include "statemachine/follow.h"

/* CATALOGUE: the catalogue is loaded, and the sequencer has declared another root for the follower's newest final checkpoint. */
int declared_root_check(struct dsdn_follow *follow, struct dsdn_error *error);

#endif

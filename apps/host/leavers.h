/* leavers.h: the validators that lose the wallet's delegation to a new host.
 *
 * They are the one that the command names, and the hosts of earlier attempts that were lost in turn.  Names
 * of hosts often differ in one digit, and a withdrawn delegation is locked for weeks.  So a validator that
 * answers leaves only if it is named by its key, or if its successor has already used the invitation. */
#ifndef DSDN_APPS_HOST_LEAVERS_H
#define DSDN_APPS_HOST_LEAVERS_H

#include "apps/host/invitee.h"

/* `lost` is an address, a key, or NULL for `add`.  The successor is the first host of the wishes, and its
 * `lost` becomes the named validator. */
int leavers_find(struct invitee *successor, const char *lost, struct host_wishes *w,
                 struct dsdn_error *error);
/* Ends the invitations that leavers have used. */
void leavers_forget(struct organizer *g, struct host_wishes *w);

#endif

/* space_rent.h: keeps the date of a space's lease during a command, and renews the lease. */
#ifndef DSDN_CLIENT_SPACE_RENT_H
#define DSDN_CLIENT_SPACE_RENT_H

#include "products/storage/client/buckets/space.h"

/* When a space is opened and closed.  The second tells the user what keeping the date has cost, or how it has
 * moved. */
void client_space_rent_begin(struct client_space *s);
void client_space_rent_end(struct client_space *s);

/* client_space_keep_alive is client_rent_keep_alive for a space that is open for writing.  The space's own
 * balance pays first. A space that was empty has just been paid for. */
int client_space_keep_alive(struct client_space *s, struct dsdn_error *error);

/* client_space_tell_fees says how many commits the balance of the space pays for, unless they are free. */
void client_space_tell_fees(const struct client_space *s);

#endif

/* standby.h: the log of a light daemon, for the time in which it gets no signed roots.
 *
 *     proofs --(votes are missing)--> catching up --(it has the batches that the root lacks)--> log
 *        ^---------------------------(many batches in a row were signed in time)----------------'
 *
 * The log catches up in DATA/standby, beside the owner's follower, which keeps its last root meanwhile.
 * So neither switch shows the owner an older state than before, and its transactions stay tracked.
 * After a restart there is no such root, and the log must reach the bound of seen.h. */
#ifndef DSDN_SERVICES_HOST_LIGHT_STANDBY_H
#define DSDN_SERVICES_HOST_LIGHT_STANDBY_H

#include "net/lines.h"
#include "services/host/light.h"

/* standby_turn follows each turn of the owner's follower, and may set or clear its `light`.  Row numbers
 * then change, as in a rollback.  A log that cannot be read is reported, and tried again later. */
int standby_turn(struct light *l, const struct dsdn_lines *lines, struct dsdn_error *error);
/* standby_is_busy: the log is catching up, and each turn waits for it a little. */
bool standby_is_busy(const struct light *l);
/* Before the owner's follower and the p2p are closed. */
void standby_close(struct light *l);

#endif

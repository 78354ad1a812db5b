/* tuning.h: an upgrade changes no parameter, so the coordinator says which ones protocol 6.0.0 is meant to
 * run with. */
#ifndef DSDN_NETWORK_COORDINATOR_TUNING_H
#define DSDN_NETWORK_COORDINATOR_TUNING_H

struct coordinator;

/* Logs the advice once after each start, as soon as that protocol is in force. */
void tuning_turn(struct coordinator *c);

#endif

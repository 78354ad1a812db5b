/* guests.h: gives the browsers at /p2p to adapters/p2p/guests.h. */
#ifndef DSDN_SERVICES_HOST_P2P_GUESTS_H
#define DSDN_SERVICES_HOST_P2P_GUESTS_H

#include "services/host/p2p/p2p.h"

extern const struct p2p_part guests_part;

/* After each tick of the swarm. */
void p2p_tick_guests(struct p2p *p);

#endif

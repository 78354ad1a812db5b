/* quic.h: serves QUIC on the program's port, and takes part in hole punching as a relay and as a node. */
#ifndef DSDN_SERVICES_HOST_P2P_QUIC_H
#define DSDN_SERVICES_HOST_P2P_QUIC_H

#include "services/host/p2p/p2p.h"

/* After reach_part. */
extern const struct p2p_part quic_part;

#endif

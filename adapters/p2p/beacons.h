/* beacons.h: signed signs of life of coordinators and validators (docs/formats/peers.md). */
#ifndef DSDN_ADAPTERS_P2P_BEACONS_H
#define DSDN_ADAPTERS_P2P_BEACONS_H

#include "adapters/p2p/swarm.h"

#define BEACON_NEVER UINT64_MAX

struct beacons;

struct beacon_status {
    uint64_t coordinator_age_ms; /* of the newest coordinator beacon, our own included; BEACON_NEVER */
    uint64_t sequence;           /* its head: the number of batches, */
    uint8_t hash[32];            /* and the hash of the last one */
    uint32_t quorum_heard, quorum_size; /* members of the quorum that were heard recently, and all; 0 and 0 without a state */
    bool quorum_known;                  /* it has had links for long enough that quorum_heard means something */
};

void beacons_status(const struct beacons *b, struct beacon_status *out);

#endif

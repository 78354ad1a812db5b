/* beacons.h: signed signs of life of coordinators and of the quorum (docs/formats/peers.md).
 *
 * Beacons travel on a mesh for which each peer chooses two of its links.  A peer that misses a coordinator's beacon asks all its
 * neighbours, and takes the first that delivers into the mesh. */
#ifndef DSDN_ADAPTERS_P2P_BEACONS_H
#define DSDN_ADAPTERS_P2P_BEACONS_H

#include "adapters/p2p/swarm.h"
#include "log/sign.h"

#define BEACON_NEVER UINT64_MAX

enum {
    KIND_BEACONS = 0x50,
    KIND_FOLLOW = 0x51,
    BEACON_MS = 10000,
    BEACON_FRESH_MS = 60000, /* an older coordinator beacon shows no route */
    BEACON_SKEW_MS = 600000, /* by which two clocks may differ */
    BEACON_HEAD_MS = 600000, /* for which a beacon's head is recent */
    BEACON_SIGNERS_MAX = 2048,
    BEACON_SIGNED_LEN = 161, /* see beacons_newest */
};

struct beacons;

struct beacon_head {
    uint8_t genesis[32], hash[32];
    uint64_t sequence;
};

struct beacon_signer {
    uint8_t key[32];
    enum peer_role role; /* ROLE_COORDINATOR or ROLE_VALIDATOR; a key can be listed with both */
};

struct beacon_log {
    /* False: there is no state. */
    bool (*head)(void *self, struct beacon_head *out);
    /* Writes at most BEACON_SIGNERS_MAX, and returns their number.  Called when the head has changed. */
    uint32_t (*signers)(void *self, struct beacon_signer *out);
    /* The key with which this process works in that role at the moment; NULL: it does not. */
    const struct dsdn_sign_key *(*key)(void *self, enum peer_role role);
    /* A coordinator has been heard, which counts for that long.  May be NULL. */
    void (*heard)(void *self, uint32_t for_ms);
    void *self;
};

struct beacon_status {
    uint64_t coordinator_age_ms; /* of the newest coordinator beacon, our own included; BEACON_NEVER */
    uint64_t sequence;           /* its head: the number of batches, */
    uint8_t hash[32];            /* and the hash of the last one */
    uint32_t quorum_heard, quorum_size; /* members of the quorum that were heard recently, and all; 0 and 0 without a state */
    bool quorum_known;                  /* it has had links for long enough that quorum_heard means something */
};

/* Free it after a failure too.  NULL is fine. */
int beacons_new(struct swarm *swarm, const struct beacon_log *log, struct beacons **beacons, struct dsdn_error *error);
void beacons_free(struct beacons *b);

void beacons_status(const struct beacons *b, struct beacon_status *out);
/* beacons_newest writes the signer's key and the newest coordinator beacon without its age.  False: none is fresh. */
bool beacons_newest(const struct beacons *b, uint8_t out[BEACON_SIGNED_LEN]);
/* beacons_rank is higher for a better route: a coordinator itself, then by who brought the newest beacon first.  0: it brought none. */
uint64_t beacons_rank(const struct beacons *b, const struct swarm_peer *peer);
bool beacons_is_recent_head(const struct beacons *b, const uint8_t hash[32]);
/* Both as the state has it. */
bool beacons_is_coordinator(const struct beacons *b, const uint8_t key[32]);
uint32_t beacons_coordinator_count(const struct beacons *b);

#endif

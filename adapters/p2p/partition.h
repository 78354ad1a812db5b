/* partition.h: decides whether a peer is cut off from its network (docs/reference/peers.md).  No I/O and no clock.
 *
 * Any sign that has lasted for a minute is an alarm.  The peer is partitioned only if it also has no way to the sequencer, so
 * a write that could succeed is never refused.  What a peer has never had, it does not miss, except its first link and the
 * coordinator: on a young network the others may not have started yet. */
#ifndef DSDN_ADAPTERS_P2P_PARTITION_H
#define DSDN_ADAPTERS_P2P_PARTITION_H

#include "adapters/p2p/beacons.h"

enum {
    PARTITION_GRACE_MS = 60000,
    PARTITION_STEP_MS = 1000,
    PARTITION_PEERS_COUNTED = 8, /* more registered peers than this do not raise the minimum */
    PARTITION_RETRY_MS = 5000,
    PARTITION_RETRY_MAX_MS = 120000,
};

enum partition_state {
    PARTITION_STARTING, /* a required role has not been found yet */
    PARTITION_CONNECTED,
    PARTITION_ALARM,
    PARTITION_CUT_OFF,
};

enum partition_sign { SIGN_FEW_PEERS, SIGN_ROLE_MISSING, SIGN_SILENCE, SIGN_NO_QUORUM, SIGN_CNT };

struct partition_view {
    enum peer_role role; /* ours */
    bool has_state;      /* false: the log is still being read, so only the number of links says anything */
    uint32_t connected[ROLE_CNT];
    uint8_t required;    /* a bit for each role that we need, and that another key holds */
    uint32_t registered; /* other keys with a role; counting may stop at PARTITION_PEERS_COUNTED */
    uint64_t height;     /* up to which Celestia has been read and verified */
    struct beacon_status beacons;
    bool has_coordinator_url; /* and it is not known to fail */
    bool has_celestia;        /* a Celestia node of its own, which responds */
};

/* Zeroed at the start.  The first five members are results. */
struct partition {
    enum partition_state state;
    uint8_t signs;   /* a bit for each partition_sign that has lasted */
    uint8_t missing; /* a bit for each required role that is absent now */
    uint32_t peers, peers_needed;

    uint64_t stepped_ms, height, retry_at_ms;
    uint64_t few_ms, missing_ms[ROLE_CNT], no_beacon_ms, no_height_ms, no_quorum_ms; /* for how long */
    uint32_t peers_most, retry_ms;
    uint8_t found; /* roles */
    bool had_quorum;
};

/* partition_step does nothing within PARTITION_STEP_MS of the last step.  True: try every source of addresses again now. */
bool partition_step(struct partition *p, const struct partition_view *v, uint64_t now_ms);

const char *partition_state_name(enum partition_state state); /* starting, connected, alarm, partitioned */
const char *partition_sign_name(enum partition_sign sign);    /* few_peers, role_missing, silence, no_quorum */
/* partition_explain says in one sentence what is wrong. */
void partition_explain(const struct partition *p, char *out, size_t cap);

#endif

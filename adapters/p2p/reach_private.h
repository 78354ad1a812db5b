/* reach_private.h: what the files of reach.h share.
 *
 *     reach.c          our own state: checks and reservations
 *     reach_serve.c    dial-backs and reservations for others */
#ifndef DSDN_ADAPTERS_P2P_REACH_PRIVATE_H
#define DSDN_ADAPTERS_P2P_REACH_PRIVATE_H

#include "adapters/p2p/reach.h"

enum {
    DIAL_BACKS = 32, /* open at once; strangers get half of them */
    RENEW_MS = 20000,
    RESERVATION_MS = 3 * RENEW_MS,
    CIRCUIT_LEN = REACH_TOKEN_LEN + PEER_ADDRESS_LEN,
};

/* For each link. */
struct reach_link {
    bool is_witness;    /* in the open check */
    bool is_reserving;  /* our RESERVE is open */
    bool is_relay;      /* we have a reservation there */
    uint64_t ask_ms;    /* the next RESERVE */
    uint32_t refusals;  /* in a row */
    struct rate calls;  /* that it announces */
    bool is_testing;    /* our call to ourselves through it is open */
    uint32_t failures;  /* of such calls, in a row */
    uint64_t test_ms;   /* the next one */

    uint64_t reserved_ms; /* its reservation here lasts until then; 0: it has none */
    struct rate dial_backs;
};

struct dial_back {
    uint64_t peer; /* 0: the place is free */
    uint32_t request;
    uint8_t key[32];
    struct ip_port address;
};

struct reach {
    struct swarm *swarm;
    struct reach_options options;
    struct reach_status status, told;

    enum { VERDICT_NONE, VERDICT_DIRECT, VERDICT_MAPPED, VERDICT_CLOSED } verdict;
    struct ip_port mapped; /* port 0: none */
    bool punched;
    uint64_t check_ms, started_ms, retry_ms, lacking_ms;
    struct {
        uint32_t open, asked, reached;
        bool of_mapping, skip_mapping;
        struct ip_port mapped; /* when it started */
        struct ip_port address;
    } check;

    struct dial_back dial_backs[DIAL_BACKS];
    struct rate dial_back_budgets[2]; /* of strangers, and of registered peers */
};

extern const struct swarm_protocol reach_protocol;

static inline struct reach_link *reach_link_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &reach_protocol);
}

static inline bool reach_is_registered(const struct reach *r, const uint8_t key[32])
{
    return r->options.is_registered && r->options.is_registered(r->options.self, key);
}

void reach_serve_dial_back(struct reach *r, struct swarm_peer *peer, const struct swarm_message *m);
void reach_serve_ended(void *self, const struct swarm_end *end);
void reach_serve_reserve(struct reach *r, struct swarm_peer *peer, const struct swarm_message *m);
/* reach_serve_count ends the reservations that have expired, and counts the others. */
uint32_t reach_serve_count(struct reach *r);

#endif

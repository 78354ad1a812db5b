/* reach.h: finds out whether others can connect to us, and reserves at relays if they cannot; and does both for others
 * (docs/formats/relays.md).  A protocol of the swarm, without I/O.  In a program that listens it is p2p->reach. */
#ifndef DSDN_ADAPTERS_P2P_REACH_H
#define DSDN_ADAPTERS_P2P_REACH_H

#include "adapters/p2p/record.h"
#include "adapters/p2p/swarm.h"

enum {
    KIND_DIAL_BACK = 0x78,
    KIND_RESERVE = 0x79,
    KIND_CIRCUIT = 0x7a,
    REACH_WITNESSES = 3,     /* peers that dial back in one check */
    REACH_RESERVATIONS = 32, /* that a relay holds */
    REACH_TOKEN_LEN = 32,
};

enum reach_state {
    REACH_UNKNOWN,     /* no peer on another host has dialled back yet */
    REACH_DIRECT,      /* peers connect to the port that we listen on */
    REACH_MAPPED,      /* to a port that the router has mapped for us */
    REACH_PUNCHED,     /* through a relay at first; a direct connection has been punched from this address */
    REACH_RELAYED,     /* through a relay */
    REACH_UNREACHABLE, /* not at all */
    REACH_STATE_CNT,
};

struct reach;

struct reach_status {
    enum reach_state state;
    struct ip_port address;    /* that the last check dialled */
    uint32_t asked, reached;   /* peers that answered in the last check, and those of them that connected */
    uint64_t checked_ms;       /* Unix time; 0: never */
    const char *why;           /* UNREACHABLE: why there is no relay; static text */
    uint32_t relay_cnt;
    struct peer_relay relays[PEER_RECORD_RELAYS]; /* where we have a reservation; with an open port, they are for IPv4 callers */
    uint32_t reservation_cnt;                     /* that others have here */
    uint64_t checks, dial_backs;                  /* our own, and those made for others */
};

/* The callbacks may be NULL. */
struct reach_options {
    uint16_t port; /* at which peers are asked to dial back; 0: the one that we listen on */
    bool refuses_reservations;
    bool tests_relays; /* the transport takes a probe of our own key at a relay's address as a call through that relay */
    /* Whether the log has this node, ours too, so that it may hold reservations. */
    bool (*is_registered)(void *self, const uint8_t key[32]);
    /* The IPv4 address, of at least this scope, in the record of a peer or in ours.  False: there is none. */
    bool (*ipv4_of)(void *self, const uint8_t key[32], enum ip_scope scope, struct ip_port *address);
    /* The state, the address or the relays have changed. */
    void (*changed)(void *self, const struct reach_status *status);
    /* A caller waits at one of our relays: connect to it with the token. */
    void (*called)(void *self, const struct peer_relay *relay, const uint8_t token[REACH_TOKEN_LEN], const struct ip_port *caller);
    /* No linked peer gives us a reservation, so another link would help. */
    void (*lacks_relay)(void *self);
    void *self;
};

/* reach_open adds the protocol to the swarm.  USAGE, NO_MEMORY. */
int reach_open(struct swarm *s, const struct reach_options *options, struct reach **reach, struct dsdn_error *error);
/* Before the swarm is freed, and not from a callback.  NULL is fine. */
void reach_close(struct reach *r);

const struct reach_status *reach_status(const struct reach *r);
/* unknown, direct, mapped, punched, relayed, unreachable */
const char *reach_state_name(enum reach_state state);

/* reach_mapped gives the outer address of a port mapping; NULL: there is none any more.  It is a hint: the state becomes MAPPED
 * only when peers have connected to that port. */
void reach_mapped(struct reach *r, const struct ip_port *address);
/* reach_punched tells that a connection to us was made by hole punching. */
void reach_punched(struct reach *r);
/* reach_check starts a check soon, whenever the last one was. */
void reach_check(struct reach *r);

/* reach_reserved returns the link of the node with this key if it has a reservation here, else NULL. */
struct swarm_peer *reach_reserved(const struct reach *r, const uint8_t key[32]);
/* reach_call tells such a node that a caller waits.  False: it has no reservation, or does not read its link. */
bool reach_call(struct reach *r, const uint8_t key[32], const uint8_t token[REACH_TOKEN_LEN], const struct ip_port *caller);

#endif

/* discovery.h: finds peers and keeps links to them: records, peer exchange, static peers, DNS seeds and the dialer.  A protocol of
 * the swarm, without I/O.  In a program it is p2p->discovery. */
#ifndef DSDN_ADAPTERS_P2P_DISCOVERY_H
#define DSDN_ADAPTERS_P2P_DISCOVERY_H

#include "adapters/p2p/matrix.h"
#include "adapters/p2p/swarm.h"

enum {
    KIND_RECORD = 0x10,
    KIND_GET_PEERS = 0x11,
    KIND_PEER = 0x12,
    DISCOVERY_OUTBOUND = 8, /* twice as many for class DataCenter */
    DISCOVERY_HOST_CAP = 254,
    EXCHANGE_MAX = 1000,
};

struct discovery;

/* The callbacks may be NULL. */
struct discovery_options {
    struct book *book;               /* these two must outlive it */
    const struct dsdn_sign_key *key; /* the swarm's */
    const char *address;             /* HOST[:PORT] at which others reach us; NULL: as peers see us */
    struct ip_port bound;            /* what the listener is bound to; zero: everything */
    uint32_t outbound_max;           /* without static peers; 0: the default */

    /* Starts a lookup that ends in one discovery_resolved, now or later. */
    void (*resolve)(void *self, const char *name, uint32_t lookup);
    /* False: the genesis is still to be fetched, perhaps from a bootstrap node.  NULL counts as true. */
    bool (*has_log)(void *self);
    /* A bit for each role that the log gives to a key other than ours. */
    uint32_t (*holders)(void *self);
    /* The address that the log has for a node, chosen by `random`.  False: none this time. */
    bool (*hint)(void *self, uint64_t random, uint8_t key[32], struct ip_port *address);
    /* Every source was tried and there is no link, and why; NULL: there is one again. */
    void (*isolated)(void *self, const char *why);
    void *self;
};

enum fallback_from { FROM_PEERS_DAT, FROM_STATIC_IP, FROM_DNS_SEED, FROM_CNT };

/* Connections and handshakes are in swarm_counters, and the sizes of peers.dat follow from discovery_book. */
struct discovery_counters {
    uint64_t dns_resolves, dns_successes, dns_latency_ms; /* the latency is that of the last lookup */
    uint64_t pex_requests, pex_role_filter_used;          /* sent and served */
    uint64_t pex_via_bootstrap;                           /* responses of bootstrap nodes */
    uint64_t fallbacks[FROM_CNT];                         /* that source gave too few links */
    uint64_t first_required_ms;                           /* from the start to the first link with a required role; 0: none yet */
};

/* [KEY@]HOST[:PORT] */
struct peer_name {
    uint8_t key[32]; /* zero: any */
    char host[DISCOVERY_HOST_CAP];
    bool numeric;
    struct ip_port address; /* only the port, unless it is numeric */
};

/* USAGE. */
int peer_name_parse(const char *text, struct peer_name *out, struct dsdn_error *error);

/* A static peer or a DNS seed. */
struct discovery_source {
    const char *text; /* as it was given */
    bool is_seed;
    char failure[SWARM_TEXT_CAP]; /* of the last attempt; empty: none */
};

/* discovery_open adds the protocol to the swarm, and dials from the next tick on.  USAGE, NO_MEMORY. */
int discovery_open(struct swarm *s, const struct discovery_options *options, struct discovery **discovery, struct dsdn_error *error);
/* Before the swarm is freed, and not from a callback.  NULL is fine. */
void discovery_close(struct discovery *d);

/* These copy the text, and ignore one that they have already.  USAGE, NO_MEMORY. */
int discovery_add_static(struct discovery *d, const char *text, struct dsdn_error *error);
int discovery_add_seed(struct discovery *d, const char *text, struct dsdn_error *error);
/* NULL after the last. */
const struct discovery_source *discovery_source(const struct discovery *d, uint32_t index);
/* discovery_source_links writes, for each static peer and seed that is no bootstrap node, the id of an outbound link to it, or 0.
 * Those with one key or one name count once.  Returns their number. */
uint32_t discovery_source_links(const struct discovery *d, uint64_t *ids, uint32_t cap);
/* Ports are ignored.  failure: why there is no address. */
void discovery_resolved(struct discovery *d, uint32_t lookup, const struct ip_port *addresses, uint32_t cnt, const char *failure);

/* discovery_nearby dials a private or loopback address that mDNS has named for this key, within the dialer's budget and while such
 * addresses have less than half of the outbound places.  The book learns of it only if it answers. */
void discovery_nearby(struct discovery *d, const uint8_t key[32], const struct ip_port *address);

/* discovery_retry tries the book, the static peers and all seeds at once, whatever their backoff.  Calls within 5 seconds of the
 * last one do nothing. */
void discovery_retry(struct discovery *d);
/* discovery_look_further exchanges the youngest outbound link for another peer, by preference one that keeps all history.  It is for
 * when no connected peer has what is needed.  Calls within 3 seconds of the last one do nothing. */
void discovery_look_further(struct discovery *d);
/* discovery_expects_links is true while a lookup, a peer exchange or a dial of the last second may soon add an outbound link. */
bool discovery_expects_links(const struct discovery *d);
/* discovery_reset empties the book and starts again.  Links and bans stay. */
void discovery_reset(struct discovery *d);

/* Both return a bit (1 << role) for each role: those that are REQUIRED and have another holder, and those of them without a link. */
uint32_t discovery_required(const struct discovery *d);
uint32_t discovery_missing(const struct discovery *d);
/* discovery_satisfy counts a role as linked for that long, as a fresh beacon does for the coordinator.  The dialer then stops
 * searching for it. */
void discovery_satisfy(struct discovery *d, enum peer_role role, uint32_t for_ms);
/* discovery_insist is the opposite: for that long the role is missing unless it has a link, whatever our own role is. */
void discovery_insist(struct discovery *d, enum peer_role role, uint32_t for_ms);

const struct book *discovery_book(const struct discovery *d);
int64_t discovery_score(const struct discovery *d, const struct book_entry *e);
/* Our own record: its addresses are those at which we believe to be reachable, public ones first. */
const struct peer_record *discovery_record(const struct discovery *d);
/* discovery_set_routes puts what reach.h has found into our record.  outer_port: of a port mapping that works; 0: none. */
void discovery_set_routes(struct discovery *d, uint16_t outer_port, const struct peer_relay *relays, uint32_t relay_cnt);
/* discovery_set_reached: peers have dialled us back at this address.  It then enters the record whatever our name resolves to. */
void discovery_set_reached(struct discovery *d, const struct ip_port *address);
/* Why the record has no address that our most distant peers can use; static text.  NULL: it has one, or there is no peer yet. */
const char *discovery_why_hidden(const struct discovery *d);
const struct discovery_counters *discovery_counters(const struct discovery *d);

#endif

/* dht.h: Kademlia.  It finds the newest record of a key, and the providers of a service (docs/formats/dht.md).  A protocol of the
 * swarm, without I/O.  In a program it is p2p->dht.
 *
 *     struct dht_lookup *l = dht_find_record(dht, key);
 *     ... let the swarm run until dht_result(l)->done; dht_result(l)->record can be tried as soon as `found` is set ...
 *     dht_release(l);
 *
 * A lookup starts from the swarm's links, and waits a few seconds for the first one, so it may begin straight after joining. */
#ifndef DSDN_ADAPTERS_P2P_DHT_H
#define DSDN_ADAPTERS_P2P_DHT_H

#include "adapters/p2p/record.h"
#include "adapters/p2p/swarm.h"

enum {
    KIND_FIND_NODE = 0x70,
    KIND_DHT_GET = 0x71,
    KIND_DHT_PUT = 0x72,
    DHT_CAPABILITY = 1 << 1,
    DHT_K = 20,
    DHT_ALPHA = 3,
    DHT_SERVICES = 16,  /* of one key */
    DHT_PROVIDERS = 20, /* in a response, and in a result */
    DHT_NAME_CAP = 33,
    DHT_LOOKUP_MS = 30000, /* every lookup is done by then */
};

struct dht;
struct dht_lookup;

struct dht_options {
    const struct dsdn_sign_key *key; /* the swarm's; it must outlive the DHT */
    /* Our record, which is published whenever its counter changes.  One that names no way to reach us is not published. */
    const struct peer_record *(*record)(void *self);
    /* The port at which others can connect to us.  0: they cannot, so we do not serve the DHT. */
    uint16_t (*reachable)(void *self);
    void *self;
};

struct dht_provider {
    uint8_t key[32];
    struct ip_port address;
    uint64_t time_ms; /* Unix time of the announcement */
    bool registered;  /* the log gives the key a role */
};

/* Signatures are verified, and addresses that mean nothing to us are left out. */
struct dht_result {
    bool done;
    bool found;
    struct peer_record record; /* the newest so far */
    uint32_t provider_cnt;
    struct dht_provider providers[DHT_PROVIDERS]; /* registered ones first */
    uint32_t asked, answered;
    uint32_t rounds; /* the longest chain of requests in which each waited for the one before */
};

struct dht_counters {
    uint64_t lookups, lookups_found, dials, served, busy, published, false_records;
    uint32_t contacts, records, services; /* held now */
    bool serving;
};

/* NO_MEMORY. */
int dht_open(struct swarm *s, const struct dht_options *options, struct dht **dht, struct dsdn_error *error);
/* It releases the lookups that are left.  Before the swarm is freed, and not from a callback.  NULL is fine. */
void dht_close(struct dht *d);

/* These may be called from a callback.  NULL: no memory, or 64 lookups are open. */
struct dht_lookup *dht_find_record(struct dht *d, const uint8_t key[32]);
struct dht_lookup *dht_find_service(struct dht *d, const char *name);
const struct dht_result *dht_result(const struct dht_lookup *l);
/* dht_release ends a lookup, whether it is done or not.  NULL is fine. */
void dht_release(struct dht_lookup *l);

/* 1 to 32 of a-z, 0-9 and '-'. */
bool dht_is_service_name(const char *name);
/* dht_announce offers a service from now on.  at: what its listener is bound to; NULL: the peer port, and it is announced only while
 * that is reachable.  False: the name is invalid, or there are DHT_SERVICES already. */
bool dht_announce(struct dht *d, const char *name, const struct ip_port *at);

struct dht_counters dht_counters(const struct dht *d);

#endif

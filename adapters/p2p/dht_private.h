/* dht_private.h: shared by dht.c (callbacks and links), dht_table.c (the buckets), dht_store.c (what others have published),
 * dht_serve.c, dht_lookup.c, dht_result.c and dht_publish.c. */
#ifndef DSDN_ADAPTERS_P2P_DHT_PRIVATE_H
#define DSDN_ADAPTERS_P2P_DHT_PRIVATE_H

#include "adapters/p2p/dht.h"

enum {
    DHT_HEAD_LEN = 35, /* of a request: port, target, type */
    DHT_CONTACT_LEN = 32 + PEER_ADDRESS_LEN,
    DHT_SERVICE_LEN = 32 + 8 + PEER_ADDRESS_LEN + DSDN_SIGNATURE_LEN,
    DHT_REGISTERED = 8, /* the nearest registered nodes, which count beside the k nearest of all */
    DHT_NEAREST = DHT_K + DHT_REGISTERED,
    DHT_RESPONSE_MAX = 3 + DHT_NEAREST * DHT_CONTACT_LEN + DHT_PROVIDERS * (2 + DHT_SERVICE_LEN),
    DHT_PER_GROUP = 2,
    DHT_BUCKETS = 32,
    DHT_CANDIDATES = 96,
    DHT_VISITS = 64,
    DHT_SENDERS = 128,
    DHT_HOUR_MS = 3600 * 1000,
    DHT_RECORD_MS = 36 * DHT_HOUR_MS,
    DHT_SERVICE_MS = 24 * DHT_HOUR_MS,
    DHT_SKEW_MS = 10 * 60 * 1000,
};

enum dht_type { DHT_RECORD, DHT_SERVICE };

struct dht_contact {
    uint8_t key[32];
    struct ip_port address;
    uint8_t bucket;
    bool registered;
    bool confirmed; /* the key has answered at this address; only such contacts are used and passed on */
    bool doubted;   /* it is to be checked */
    uint64_t seen_ms;
};

struct dht_value {
    uint8_t target[32];
    enum dht_type type;
    enum ip_scope scope; /* the narrowest of its addresses */
    bool registered;
    struct ip_port from;
    uint64_t version, expires_ms;
    size_t len;
    uint8_t bytes[]; /* they begin with the signer's key */
};

/* A short link that we have dialled. */
struct dht_visit {
    uint64_t id;
    struct swarm_peer *peer; /* NULL: not up yet */
    uint8_t key[32];
    struct ip_port address;
    uint32_t open; /* requests */
    uint64_t used_ms;
};

enum candidate_state { CANDIDATE_NEW, CANDIDATE_DIALLED, CANDIDATE_ASKED, CANDIDATE_ANSWERED, CANDIDATE_FAILED };

struct dht_candidate {
    uint8_t key[32];
    struct ip_port address;
    enum candidate_state state;
    bool vouched; /* the key is registered, and we or a registered node know it at this address */
    bool serves;
    uint32_t round;
    uint64_t tag; /* DIALLED: the id of the visit; ASKED: the tag of the request */
    uint64_t since_ms;
};

struct dht_publication {
    enum dht_type type;
    uint8_t target[32];
    struct ip_port at; /* of a service; port 0: the peer port */
    uint64_t counter;  /* of our record, when it was last published */
    bool serving;      /* whether we served then */
    uint32_t stored;   /* the servers that took it then */
    uint32_t known;    /* our contacts then */
    uint64_t due_ms, pause_ms;
    struct dht_lookup *lookup;
};

struct dht_lookup {
    struct dht *dht;
    struct dht_lookup *next;
    uint8_t target[32];
    uint8_t kind; /* of its requests; a publication begins with FIND_NODE and ends with PUT */
    enum dht_type type;
    uint32_t width; /* it ends when so many of the nearest have answered */
    const struct dht_publication *publication;
    struct dht_result result;
    uint32_t asked[2]; /* others, and vouched candidates */
    uint32_t round, stored;
    uint64_t started_ms, fastest_ms;
    uint32_t cnt;
    struct dht_candidate candidates[DHT_CANDIDATES]; /* the nearest first */
};

struct dht {
    struct swarm *swarm;
    struct dht_options options;
    struct dht_counters counters;
    uint16_t port; /* 0: we do not serve */
    uint64_t tags, review_ms;

    struct dht_contact *contacts;
    uint32_t contact_cnt, contact_cap, confirmed_cnt;
    bool has_doubts;
    uint64_t oldest_ms; /* when the contact that was seen longest ago is checked next */
    struct rate checks;
    struct dht_checked {
        uint64_t hash, until_ms; /* an address that is not dialled again before then */
    } checked[DHT_SENDERS];

    struct dht_value **values; /* the one that was stored longest ago first */
    uint32_t value_cnt, value_cap;
    struct rate requests[2][DHT_SENDERS]; /* of strangers, and of registered nodes */

    struct dht_visit visits[DHT_VISITS];
    uint32_t visit_cnt;
    struct dht_lookup *lookups;

    struct dht_publication publications[1 + DHT_SERVICES];
    uint32_t publication_cnt;
    struct dht_lookup *refresh;
    uint32_t refresh_bucket;
    uint64_t refresh_ms;
};

/* Whether a is nearer to the target than b. */
static inline bool dht_is_nearer(const uint8_t a[32], const uint8_t b[32], const uint8_t target[32])
{
    for (int i = 0; i < 32; i++)
        if (a[i] != b[i]) return (a[i] ^ target[i]) < (b[i] ^ target[i]);
    return false;
}

/* Many honest peers can share a private network. */
static inline bool dht_same_group(const struct ip_port *a, const struct ip_port *b)
{
    return ip_group(a) == ip_group(b) && ip_scope(a) == IP_PUBLIC;
}

/* ---- dht.c ---- */

bool dht_is_registered(const struct dht *d, const uint8_t key[32]);
/* The port at which that peer can reach our server; 0: we do not serve. */
uint16_t dht_port_for(const struct dht *d, const struct swarm_peer *peer);
/* dht_visit returns a short link to that key and address, which it dials if necessary.  NULL: too many are open. */
struct dht_visit *dht_visit(struct dht *d, const uint8_t key[32], const struct ip_port *address);
/* dht_reject bans the sender of a false signature. */
void dht_reject(struct dht *d, struct swarm_peer *peer, const char *why);

/* ---- dht_table.c ---- */

/* dht_table_note: the peer has said that it serves at this port; 0: that it does not. */
void dht_table_note(struct dht *d, const struct swarm_peer *peer, uint16_t port);
/* dht_table_reached tells how a dial has ended. */
void dht_table_reached(struct dht *d, const uint8_t key[32], const struct ip_port *address, bool reached);
/* The nearest contacts that mean something to a peer of that scope.  They live until the table changes. */
uint32_t dht_table_nearest(const struct dht *d, const uint8_t target[32], enum ip_scope scope, const struct dht_contact *out[DHT_NEAREST]);
void dht_table_check(struct dht *d);

/* ---- dht_store.c ---- */

void dht_service_target(const struct dht *d, const char *name, uint8_t target[32]);
void dht_service_sign(const struct dht_provider *p, const uint8_t target[32], const struct dsdn_sign_key *key, uint8_t out[DHT_SERVICE_LEN]);
/* False: it has another length.  The signature is not checked. */
bool dht_service_decode(struct dsdn_view bytes, struct dht_provider *p);
bool dht_service_verify(struct dsdn_view bytes, const uint8_t target[32]);
bool dht_service_is_live(const struct dht *d, const struct dht_provider *p);
/* dht_record_within returns the record without the addresses and relays that mean nothing to a peer of that scope. */
struct peer_record dht_record_within(const struct peer_record *r, enum ip_scope scope);

/* dht_store_put copies a verified value.  False: a newer one is held, or there is no room. */
bool dht_store_put(struct dht *d, const struct dht_value *value, struct dsdn_view bytes);
/* The values that a peer of that scope may see: those of registered nodes first, then the newest.  They live until the store changes. */
uint32_t dht_store_get(const struct dht *d, enum dht_type type, const uint8_t target[32], enum ip_scope scope,
                       const struct dht_value *out[DHT_PROVIDERS]);
void dht_store_review(struct dht *d);

/* ---- dht_serve.c ---- */

void dht_serve(struct dht *d, struct swarm_peer *peer, const struct swarm_message *m);

/* ---- dht_lookup.c ---- */

/* NULL: no memory.  It sends nothing before dht_lookup_advance. */
struct dht_lookup *dht_lookup_new(struct dht *d, uint8_t kind, enum dht_type type, const uint8_t target[32]);
void dht_lookup_advance(struct dht_lookup *l);
/* dht_lookup_visited: a visit is up, or has failed if peer is NULL. */
void dht_lookup_visited(struct dht_lookup *l, uint64_t id, struct swarm_peer *peer);
void dht_lookup_response(struct dht_lookup *l, struct swarm_peer *peer, const struct swarm_response *r);

/* ---- dht_result.c ---- */

/* dht_result_take adds a value that a peer has sent, or that we hold if peer is NULL.  False: the link has been ended for it. */
bool dht_result_take(struct dht_lookup *l, struct swarm_peer *peer, struct dsdn_view bytes);

/* ---- dht_publish.c ---- */

/* dht_publication_sign returns the length; 0: there is nothing that a peer of that scope could use. */
size_t dht_publication_sign(const struct dht *d, const struct dht_publication *p, enum ip_scope scope, uint8_t out[PEER_RECORD_MAX]);
void dht_publish(struct dht *d);

#endif

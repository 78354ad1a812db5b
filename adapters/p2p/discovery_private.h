/* discovery_private.h: what the files of discovery share.
 *
 *     discovery.c    the protocol's callbacks, and roles
 *     own_record.c   our addresses, and the record that names them
 *     exchange.c     records that arrive
 *     offers.c       records that are passed on
 *     dials.c        every dial, and what its result does to the book
 *     dialer.c       which entries of the book are dialled, and which links are left
 *     sources.c      static peers and DNS seeds
 *     search.c       the order in which sources are tried when links are lacking */
#ifndef DSDN_ADAPTERS_P2P_DISCOVERY_PRIVATE_H
#define DSDN_ADAPTERS_P2P_DISCOVERY_PRIVATE_H

#include "adapters/p2p/discovery.h"

enum {
    MINUTE_MS = 60000,
    SLOW_DIAL_MS = 1000, /* after this, a dial no longer keeps the next one waiting */
    RETRY_MAX_MS = 30000,
    EXCHANGE_MS = 15 * MINUTE_MS,
    OFFER_HEAD_LEN = PEER_ADDRESS_LEN + 6,
    RECENT_DIALS = 160,
    PROBE_GROUPS = 32,
    OWN_KINDS = 4, /* public IPv4, public IPv6, private, loopback */
};

enum purpose {
    PURPOSE_NONE, /* inbound, or dialled by somebody else */
    PURPOSE_PROBE,
    PURPOSE_STATIC,
    /* These take outbound places. */
    PURPOSE_SEED,
    PURPOSE_NEARBY,
    PURPOSE_SCORE,
    PURPOSE_DRAW,
};

/* For each link. */
struct contact {
    enum purpose purpose;
    bool asking;     /* our GET_PEERS is open */
    bool record_due; /* it lacks our newest record */
    bool announced;  /* our other peers were told of it */
    uint64_t asked_ms, served_ms;
    struct rate records_in, records_out, peers_in, peers_out;
};

struct source {
    struct discovery_source shown;
    struct peer_name name;
    uint32_t lookup;
    bool resolving;
    uint64_t resolving_ms;
    struct ip_port *addresses;
    uint32_t address_cnt, next;
    uint64_t due_ms, backoff_ms;

    uint8_t key[32];   /* of a static peer, once it has answered */
    bool is_bootstrap; /* so it is dialled only by a search */
    uint32_t wanted;   /* links that a seed is still to give */
    char text[];
};

struct dial {
    struct dial *next;
    struct ip_port address;
    uint8_t key[32]; /* zero: any */
    enum purpose purpose;
    enum peer_role role;   /* that it is expected to have */
    struct source *source; /* NULL: the book */
    uint64_t since_ms;
};

/* An entry of the cached response. */
struct offer {
    uint8_t key[32];
    uint64_t group;
    uint32_t seen_s;
    uint8_t role;
    bool first; /* of its group */
};

struct discovery {
    struct swarm *swarm;
    struct discovery_options options;
    struct book *book;
    enum peer_role role;
    struct discovery_counters counters;
    uint64_t started_ms, step_ms;
    bool stepping, closing;

    uint32_t required;
    uint64_t required_ms, satisfied_ms[ROLE_CNT], insisted_ms[ROLE_CNT];

    struct peer_record own;
    struct ip_port observed[OWN_KINDS];
    struct ip_port reached[OWN_KINDS]; /* where peers last connected when they were asked to */
    uint16_t outer_port; /* of the public IPv4 address; 0: the one that we listen on */
    struct source *own_name; /* NULL: none was given */

    struct offer *offers;
    uint32_t offer_cnt, offer_cap;
    uint64_t offers_ms; /* when they are drawn again; 0: there are none */

    struct dial *dials;
    uint32_t dial_cnt;
    struct rate dial_budget;
    struct probe_budget {
        struct rate all, groups[PROBE_GROUPS]; /* by hash */
    } probe_budgets[2];                        /* of strangers, and of registered peers */
    struct recent_dial {
        uint32_t hash, second;
    } *recent; /* a ring of RECENT_DIALS */
    uint32_t recent_cnt;

    bool anchored;
    struct rate search_budget;
    uint64_t draw_ms; /* no entry was worth dialling, and none is looked for until then */
    uint64_t seed_ms, exchange_ms, visit_ms, upkeep_ms, further_ms;
    uint64_t stale_ms; /* a link that has delivered nothing since then counts as idle */

    struct source **sources;
    uint32_t source_cnt, source_cap;

    enum { STAGE_IDLE, STAGE_BOOK, STAGE_STATIC, STAGE_DNS } stage;
    uint64_t stage_ms, search_backoff_ms, retried_ms;
    uint64_t urgency_ms; /* when the urgency last changed */
    uint32_t urgency, first_seed, seeds_tried;
    struct source *seed; /* that is being tried */
    bool isolated;
};

extern const struct swarm_protocol discovery_protocol;

static inline struct contact *contact_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &discovery_protocol);
}

static inline uint32_t discovery_seconds(const struct discovery *d)
{
    return (uint32_t)(swarm_time(d->swarm) / 1000);
}

/* ---- discovery.c ---- */

/* discovery_wake: there is something new to dial.  The next tick does it, or discovery_step at once. */
void discovery_wake(struct discovery *d);
void discovery_step(struct discovery *d);
/* As the log has it; the claim while there is no current state.  roles (may be NULL): all that the key has. */
enum peer_role discovery_role_of(const struct discovery *d, const struct book_entry *e, uint32_t *roles);
uint32_t discovery_roles_of_link(const struct swarm_peer *peer);
/* A bit for each role of discovery_insist. */
uint32_t discovery_insisted(const struct discovery *d);
/* The matrix, but a role without another holder is OPTIONAL. */
enum peer_need discovery_need(const struct discovery *d, enum peer_role role);

/* ---- own_record.c ---- */

void own_record_update(struct discovery *d);
/* own_record_observe weighs the address at which this peer sees us. */
void own_record_observe(struct discovery *d, const struct swarm_peer *peer);
void own_record_send(struct discovery *d, struct swarm_peer *peer);
/* own_record_outdo: an older record of ours has this counter. */
void own_record_outdo(struct discovery *d, uint64_t counter);

/* ---- exchange.c, offers.c ---- */

/* False: it was asked too recently. */
bool exchange_ask(struct discovery *d, struct swarm_peer *peer);
void exchange_ask_any(struct discovery *d, bool inbound_too);
void exchange_take_record(struct discovery *d, struct swarm_peer *peer, struct dsdn_view body);
void exchange_take_peer(struct discovery *d, struct swarm_peer *peer, struct dsdn_view body);
void exchange_take_response(struct discovery *d, struct swarm_peer *peer, const struct swarm_response *r);

void offers_serve(struct discovery *d, struct swarm_peer *peer, const struct swarm_message *m);
void offers_add(struct discovery *d, const struct book_entry *e);
void offers_announce(struct discovery *d, struct swarm_peer *subject);
void offers_probed(struct discovery *d, const struct book_entry *e);

/* ---- dials.c ---- */

/* NULL: that address is being dialled already, or no memory. */
struct dial *dials_start(struct discovery *d, const struct ip_port *address, const uint8_t *key, enum purpose purpose);
/* False: the entry may not be dialled now. */
bool dials_address(const struct discovery *d, const struct book_entry *e, struct ip_port *out);
bool dials_allowed(const struct discovery *d);
bool dials_entry(struct discovery *d, struct book_entry *e, enum purpose purpose);
void dials_probe(struct discovery *d, const struct swarm_peer *peer, const struct ip_port *address);
void dials_up(struct discovery *d, struct swarm_peer *peer);
void dials_down(struct discovery *d, const struct swarm_peer *peer);
void dials_ended(struct discovery *d, const struct swarm_end *end);

static inline bool dial_is_fresh(const struct discovery *d, const struct dial *dial)
{
    return swarm_now(d->swarm) - dial->since_ms < SLOW_DIAL_MS;
}

/* ---- dialer.c ---- */

void dialer_step(struct discovery *d);
bool dialer_group_is_taken(const struct discovery *d, const struct ip_port *address);
/* dialer_visit dials one more entry, for its peers: a bootstrap node if the book has one. */
void dialer_visit(struct discovery *d);
/* Replaces a few of the links that it has now, soon. */
void dialer_mix(struct discovery *d);

/* ---- sources.c ---- */

int source_new(const char *text, struct source **source, struct dsdn_error *error);
void source_free(struct source *s);
void sources_step(struct discovery *d);
bool sources_is_static(const struct discovery *d, const uint8_t key[32]);
void sources_retry_static(struct discovery *d);
/* source_open_seed resolves a seed, and dials its addresses until `wanted` have answered. */
void source_open_seed(struct discovery *d, struct source *s, uint32_t wanted);
bool source_is_busy(const struct source *s);
void source_up(struct discovery *d, struct source *s, const struct swarm_peer *peer);
void source_failed(struct discovery *d, struct source *s, const struct swarm_end *end);
void sources_down(struct discovery *d, const struct swarm_peer *peer);
/* sources_full: a peer has no place for us. */
void sources_full(struct discovery *d, const struct swarm_end *end);
/* The nth seed, counting round and round; NULL: there is none. */
struct source *sources_seed(const struct discovery *d, uint32_t nth, uint32_t *seed_cnt);

/* ---- search.c ---- */

void search_step(struct discovery *d);

#endif

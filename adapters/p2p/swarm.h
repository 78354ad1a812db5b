/* swarm.h: the links of one peer, and the messages on them (docs/formats/peers.md).
 *
 *     discovery   heights   certified batches   checkpoints   bundles      protocols: struct swarm_protocol
 *     -----------------------------------------------------------------
 *     swarm       handshake, frames, requests, limits, bans
 *     -----------------------------------------------------------------
 *     transport   TLS over TCP, or a simulated network                     transport.h
 *
 * Nothing here does I/O or reads a clock.  No function that a protocol calls runs a protocol's callback, except swarm_add,
 * swarm_remove and swarm_wait, so a callback may send, disconnect and ban freely.  One thread. */
#ifndef DSDN_ADAPTERS_P2P_SWARM_H
#define DSDN_ADAPTERS_P2P_SWARM_H

#include "adapters/p2p/frame.h"
#include "net/rate.h"

enum {
    SWARM_INBOUND = 125,
    SWARM_SERVE_MBIT = 50,
    SWARM_REQUESTS_MAX = 32, /* open requests to one peer */
    SWARM_ENDS = 256,        /* ended links that are remembered */
    SWARM_TEXT_CAP = 120,
    SWARM_SHORT_MS = 15000, /* the longest life of a short link */
    SWARM_SHORT_INBOUND = 64,
};

struct swarm;

/* What the log says about a key. */
struct standing {
    enum peer_role role; /* ROLE_NONE: it is a stranger */
    enum peer_class class_;
    uint8_t roles; /* a bit for each role that it may claim: one key can be a validator and a coordinator */
};

/* A protocol may use it from `up` until `down`, and only reads it. */
struct swarm_peer {
    uint64_t id; /* not reused in this swarm */
    uint8_t key[32];
    struct ip_port address; /* as dialled, or where the connection came from */
    bool outbound;
    bool is_short;            /* see swarm_dial_short */
    bool is_probe;            /* it ends once the key is proved */
    struct hello hello;       /* what it claims */
    struct standing standing; /* refreshed every second */
    enum peer_role role;      /* from the log; the claim for a bootstrap node, and while there is no current state */
    enum peer_class class_;
    uint64_t since_ms, useful_ms; /* when it came up; see swarm_useful */
    uint32_t rtt_ms;              /* 0: not measured yet */
    uint64_t received, sent;      /* bytes */
};

/* A stranger that dialled us: anybody can have many such links. */
static inline bool swarm_is_unproven(const struct swarm_peer *peer)
{
    return !peer->outbound && peer->standing.role == ROLE_NONE;
}

/* A link or an attempt that has ended. */
struct swarm_end {
    uint64_t id;     /* of its swarm_peer */
    uint8_t key[32]; /* zero: none was expected or proved */
    struct ip_port address;
    bool outbound;
    bool was_up;  /* the handshake had succeeded */
    bool by_peer; /* it sent the reason */
    enum bye_reason reason;
    char text[SWARM_TEXT_CAP]; /* printable */
    uint64_t time_ms;          /* Unix time */
};

enum swarm_status {
    SWARM_OK,
    SWARM_BUSY,        /* the body is the time to wait: u32, in ms */
    SWARM_NOT_FOUND,
    SWARM_UNSUPPORTED, /* it does not know the kind */
    SWARM_REFUSED,
    SWARM_TIMEOUT = 254, /* these two are never sent */
    SWARM_CLOSED,
};

/* Its bytes live until the callback returns. */
struct swarm_message {
    uint8_t kind;
    uint32_t request; /* 0: a notification; otherwise one swarm_respond is due, now or later */
    struct dsdn_view body;
};

struct swarm_response {
    uint8_t kind;
    uint64_t tag; /* as given to swarm_request */
    enum swarm_status status;
    struct dsdn_view body;
    uint32_t retry_ms; /* SWARM_BUSY: at most a minute */
};

/* A longer message than its kind allows ends the link.  Each message travels in the lane of its kind; a response's status byte
 * counts against the lane's limit, but not against response_max. */
struct swarm_kind {
    uint8_t kind; /* 0 ends a table */
    enum lane lane;
    uint32_t message_max, response_max;
    /* Responses are paid from --serve-mbit.  Such requests take turns, one from each peer at a time, and are answered within
     * the callback. */
    bool history;
};

/* Every callback may be NULL. */
struct swarm_protocol {
    const struct swarm_kind *kinds;
    size_t peer_size; /* zeroed bytes that it gets for each peer: swarm_state */
    uint64_t capabilities; /* bits that it adds to HELLO on later links */
    bool short_links;      /* its callbacks are also called for short links */
    void (*up)(void *self, struct swarm_peer *peer);
    void (*down)(void *self, struct swarm_peer *peer);
    void (*message)(void *self, struct swarm_peer *peer, const struct swarm_message *m);
    /* Once for each request, at the latest before `down`. */
    void (*response)(void *self, struct swarm_peer *peer, const struct swarm_response *r);
    /* After `down`, and also for attempts that never came up. */
    void (*ended)(void *self, const struct swarm_end *end);
    /* Ten times a second or more in a real process, and perhaps only once a second in a simulation. */
    void (*tick)(void *self);
};

struct swarm_options {
    uint8_t key[32];     /* ours, as the transport proves it */
    uint8_t genesis[32]; /* zero: not known yet, and peers of any network are accepted */
    const char *name;    /* of the network, for messages; may be NULL */
    enum peer_role role; /* a validator's or coordinator's is claimed only while the log confirms it */
    enum peer_class class_;
    uint16_t port;        /* that we listen on; 0: none */
    uint32_t inbound_max; /* 0: SWARM_INBOUND */
    uint32_t serve_mbit;  /* 0: SWARM_SERVE_MBIT */
    uint32_t connect_ms;  /* for connecting and TLS; 0: 5,000 */
    uint8_t secret[16];   /* random: the seed of every choice */
    /* Fills in what the state says, which is nothing without a state.  Returns whether that state is current.  May be NULL. */
    bool (*standing)(void *self, const uint8_t key[32], struct standing *out);
    /* Told of each ban.  May be NULL. */
    void (*banned)(void *self, const struct swarm_peer *peer, const char *why);
    void *self;
};

struct swarm_counters {
    uint64_t dials, dials_connected, handshakes, handshakes_succeeded, bans, received, sent;
    uint64_t handshake_failures[BYE_REASON_CNT], disconnects[BYE_REASON_CNT];
    uint64_t roles_seen[ROLE_CNT], classes_seen[3]; /* claims in handshakes; classes: regular, data center, none */
};

/* ---- protocols ---- */

/* swarm_add calls `up` for the peers that are up.  NO_MEMORY; USAGE: a kind is taken, or there are too many protocols. */
int swarm_add(struct swarm *s, const struct swarm_protocol *protocol, void *self, struct dsdn_error *error);
/* swarm_remove forgets its open requests and calls `down`.  Not from a callback.  A protocol that was not added is fine, and so
 * is NULL for the swarm. */
void swarm_remove(struct swarm *s, const struct swarm_protocol *protocol);
void *swarm_state(const struct swarm_peer *peer, const struct swarm_protocol *protocol);

/* ---- peers ---- */

/* The peers that are up, oldest first: for (p = swarm_next(s, NULL); p; p = swarm_next(s, p)). */
struct swarm_peer *swarm_next(const struct swarm *s, const struct swarm_peer *after);
uint32_t swarm_count(const struct swarm *s);
/* These return NULL unless that peer is up. */
struct swarm_peer *swarm_find(const struct swarm *s, const uint8_t key[32]);
struct swarm_peer *swarm_find_id(const struct swarm *s, uint64_t id);

/* swarm_dial ends in `up` or `ended`.  key: the one that must answer; NULL: any.  False: no memory, and neither is called. */
bool swarm_dial(struct swarm *s, const struct ip_port *address, const uint8_t *key);
/* swarm_dial_short opens a link for a few requests, beside any other link to that key.  At both ends only protocols with `short_links`
 * hear of it, and swarm_next, swarm_count, swarm_find and the counters of links leave it out.  Returns its id; 0: no memory. */
uint64_t swarm_dial_short(struct swarm *s, const struct ip_port *address, const uint8_t key[32]);
/* swarm_probe only checks that the key answers there, and leaves a link with it alone.  It ends in `ended`, with BYE_PEX_COMPLETED
 * if the key answered. */
bool swarm_probe(struct swarm *s, const struct ip_port *address, const uint8_t key[32]);
/* swarm_disconnect sends what is queued and then BYE.  The peer is no longer up; `down` follows with the next tick. */
void swarm_disconnect(struct swarm_peer *peer, enum bye_reason reason, const char *text);
/* swarm_ban is for what is false whatever our state is.  The key is refused for 24 hours, and so are strangers at its address if
 * that is public. */
void swarm_ban(struct swarm_peer *peer, const char *why);
/* Either may be NULL. */
bool swarm_is_banned(const struct swarm *s, const uint8_t *key, const struct ip_port *address);
void swarm_clear_bans(struct swarm *s);
/* swarm_useful: it delivered something new and true, which protects it from eviction. */
void swarm_useful(struct swarm_peer *peer);

/* ---- messages; all are copied ---- */

/* swarm_send sends a notification.  False: it was dropped, because the peer is not up or has 512 KiB waiting. */
bool swarm_send(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body);
/* The bytes that wait in one lane of its link. */
size_t swarm_queued(const struct swarm_peer *peer, enum lane lane);
/* False, and no response follows: for the same reasons, or SWARM_REQUESTS_MAX are open. */
bool swarm_request(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body, uint32_t timeout_ms, uint64_t tag);
void swarm_respond(struct swarm_peer *peer, uint8_t kind, uint32_t request, enum swarm_status status, struct dsdn_view body);
void swarm_respond_busy(struct swarm_peer *peer, uint8_t kind, uint32_t request, uint32_t retry_ms);

/* ---- the rest ---- */

const struct swarm_options *swarm_options(const struct swarm *s);
uint64_t swarm_now(const struct swarm *s);  /* monotonic, in ms; never 0 */
uint64_t swarm_time(const struct swarm *s); /* Unix time, in ms */
uint64_t swarm_random(struct swarm *s, uint64_t below);
/* swarm_hash is keyed with the secret, for tables that peers can fill. */
uint64_t swarm_hash(const struct swarm *s, const void *bytes, size_t len);
/* As swarm_options.standing, for any key. */
bool swarm_standing(const struct swarm *s, const uint8_t key[32], struct standing *out);

/* swarm_wait lets the transport work for at most wait_ms, until something has happened.  It is for the caller of a blocking
 * interface, such as dsdn_da_next; never call it from a callback. */
void swarm_wait(struct swarm *s, uint32_t wait_ms);

const struct swarm_counters *swarm_counters(const struct swarm *s);
/* The ended links, newest first; NULL after the last. */
const struct swarm_end *swarm_ended(const struct swarm *s, uint32_t index);

#endif

/* gossip_private.h: shared by gossip.c (live messages and topics), gossip_links.c (what neighbours offer, and requests to and from
 * them), gossip_tree.c (heads) and gossip_pieces.c (bodies). */
#ifndef DSDN_ADAPTERS_P2P_GOSSIP_PRIVATE_H
#define DSDN_ADAPTERS_P2P_GOSSIP_PRIVATE_H

#include "adapters/p2p/gossip.h"

enum { KIND_PUSH = 0x62, KIND_IHAVE, KIND_GRAFT, KIND_PRUNE, KIND_HAVE, KIND_WANT };

enum {
    NAME_LEN = 1 + GOSSIP_ID_LEN, /* a message is named by its topic and its id */
    PUSH_HEAD_AT = 3,
    PUSH_MAX = PUSH_HEAD_AT + GOSSIP_HEAD_MAX + GOSSIP_PIECE_LEN,
    BITMAP_LEN = GOSSIP_PIECES_MAX / 8,
    HAVE_MAX = NAME_LEN + 1 + BITMAP_LEN,
    OFFERS_MAX = 256,  /* of one neighbour */
    PENDING_MAX = 16,  /* open requests to one neighbour */
    WAITING_MS = 60000, /* for which an offer of an unknown message, or an early message, is kept */
    FORGOTTEN = 1024,
};

struct name {
    uint8_t bytes[NAME_LEN];
};

struct bitmap {
    uint8_t bytes[BITMAP_LEN];
};

struct message {
    struct gossip_message shown;
    struct message *next;
    struct name name;
    bool ended; /* it only waits to be freed */
    uint64_t expires_ms;
    uint32_t piece_cnt, missing_cnt;
    const uint8_t *hashes;
    uint8_t *body;
    struct bitmap held;
    struct bitmap asked[2];             /* pieces that are under way, from doubtful and from reliable neighbours */
    uint8_t holders[GOSSIP_PIECES_MAX]; /* how many neighbours have announced each piece */
    uint32_t push_len;
    uint8_t push[]; /* the message as in PUSH, followed by a body that does not travel with it */
};

/* A neighbour has announced a message that is unknown or incomplete here. */
struct offer {
    struct name name;
    struct message *message; /* NULL: unknown */
    uint64_t heard_ms, retry_ms;
    struct bitmap pieces;
};

struct pending {
    uint8_t kind; /* 0: the slot is free */
    struct name name;
    uint16_t piece;
    bool reliable; /* the neighbour was, when it was asked */
    bool late;     /* others may be asked */
    uint64_t due_ms;
};

struct neighbour {
    struct neighbour *next;
    struct swarm_peer *peer;
    uint8_t eager; /* a bit for each topic whose tree has this link */
    bool banned, has_delivered, owes_inventory;
    uint64_t suspect_until_ms, busy_until_ms, inventory_ms;
    uint64_t allowance; /* bytes that it may still request */
    struct rate sent, announced;
    struct offer *offers; /* oldest first */
    uint32_t offer_cnt, offer_cap;
    struct pending pending[PENDING_MAX];
    uint32_t graft_cnt, want_cnt;
};

/* A message for which its topic has said GOSSIP_LATER. */
struct early {
    struct early *next;
    struct neighbour *from;
    struct name name;
    uint64_t since_ms;
    uint32_t len;
    uint8_t push[];
};

struct gossip {
    struct swarm *swarm;
    struct membership {
        const struct gossip_topic *topic; /* NULL: not joined */
        void *self;
        struct neighbour *parent; /* that is expected to push the next message */
    } topics[GOSSIP_TOPICS];
    struct neighbour *neighbours;
    struct message *messages; /* oldest first */
    struct early *early;      /* oldest first */
    uint64_t rechecked_ms, contended_until_ms;
    uint32_t doubtful_cnt; /* pieces that are under way from doubtful neighbours */
    struct rate strangers;
    struct forgotten {
        struct name name;
        uint64_t until_ms;
    } forgotten[FORGOTTEN]; /* ignored and ended messages; it only saves requests, so collisions do no harm */
    struct gossip_counters counters;
};

static inline struct name name_at(const uint8_t *bytes)
{
    struct name name;
    memcpy(name.bytes, bytes, NAME_LEN);
    return name;
}

static inline bool same_name(const struct name *a, const struct name *b)
{
    return !memcmp(a->bytes, b->bytes, NAME_LEN);
}

static inline uint8_t topic_of(const struct name *name)
{
    return name->bytes[0];
}

static inline bool bitmap_has(const struct bitmap *b, uint32_t index)
{
    return b->bytes[index / 8] >> index % 8 & 1;
}

static inline void bitmap_set(struct bitmap *b, uint32_t index, bool value)
{
    b->bytes[index / 8] = (uint8_t)((b->bytes[index / 8] & ~(1u << index % 8)) | (unsigned)value << index % 8);
}

/* ---- gossip.c ---- */

struct name message_name(uint8_t topic, struct dsdn_view head);
/* NULL: it is not live. */
struct message *message_find(const struct gossip *g, const struct name *name);
/* False for a topic that is not joined, and for a message that was ignored or has ended lately. */
bool message_is_wanted(const struct gossip *g, const struct name *name);
/* message_admit checks a message that is not live, and accepts it and passes it on if it can.  `body` is empty if it comes in pieces.
 * A false one gets `from` banned. */
enum gossip_verdict message_admit(struct gossip *g, struct neighbour *from, const struct name *name, struct dsdn_view head, struct dsdn_view body);
void message_deliver(struct gossip *g, struct message *m);

/* ---- gossip_links.c ---- */

/* A reliable neighbour has not failed lately, and is one that we chose, that is registered, or that has delivered before. */
bool neighbour_is_reliable(const struct gossip *g, const struct neighbour *n);
/* Its round trip, within bounds that it cannot move by answering slowly. */
uint32_t neighbour_rtt_ms(const struct neighbour *n);
void neighbour_ban(struct gossip *g, struct neighbour *n, const char *why);
/* neighbour_tell sends an announcement.  If the link cannot take it now, the neighbour gets the whole inventory later. */
void neighbour_tell(struct gossip *g, struct neighbour *n, uint8_t kind, struct dsdn_view body);
/* neighbour_take_room: 0 if that many bytes of messages or pieces may be sent to it now, and otherwise the time to wait. */
uint32_t neighbour_take_room(struct gossip *g, struct neighbour *n, size_t len);
/* neighbour_serve responds to a request; NULL bytes: NOT_FOUND.  True if they were sent. */
bool neighbour_serve(struct gossip *g, struct neighbour *n, const struct swarm_message *request, struct dsdn_view bytes);

struct offer *offer_find(const struct neighbour *n, const struct name *name);
/* offer_note records an announcement.  NULL: there is nothing to ask for, or the neighbour is over its limits. */
struct offer *offer_note(struct gossip *g, struct neighbour *n, const struct name *name);
void offer_remove(struct neighbour *n, struct offer *o);
void offers_remove(struct gossip *g, const struct name *name);

/* pending_start sends GRAFT or WANT.  False: the link cannot take it. */
bool pending_start(struct gossip *g, struct neighbour *n, uint8_t kind, const struct name *name, uint32_t piece);
/* pending_finish frees the slot of a response, and returns what it held. */
struct pending pending_finish(struct gossip *g, struct neighbour *n, const struct swarm_response *r);
/* neighbour_tick lets late requests move on, and forgets old offers. */
void neighbour_tick(struct gossip *g, struct neighbour *n);

/* ---- gossip_tree.c ---- */

void tree_message(struct gossip *g, struct neighbour *n, const struct swarm_message *m);
void tree_response(struct gossip *g, struct neighbour *n, const struct pending *asked, struct dsdn_view push);
/* tree_forward passes on a message that was just accepted.  from: NULL if it was published here. */
void tree_forward(struct gossip *g, struct neighbour *from, const struct message *m);
/* tree_ask sends GRAFT for the offers of a neighbour that are due. */
void tree_ask(struct gossip *g, struct neighbour *n);
/* tree_recheck checks the early messages again, and drops those that have waited too long. */
void tree_recheck(struct gossip *g);
void tree_remove(struct gossip *g, const struct neighbour *n);

/* ---- gossip_pieces.c ---- */

void pieces_message(struct gossip *g, struct neighbour *n, const struct swarm_message *m);
void pieces_response(struct gossip *g, struct neighbour *n, const struct pending *asked, struct dsdn_view piece);
/* pieces_ask sends as many WANTs to a neighbour as it has room for. */
void pieces_ask(struct gossip *g, struct neighbour *n);
/* pieces_supply completes a message with a body that has been verified. */
void pieces_supply(struct gossip *g, struct message *m, struct dsdn_view body);
/* pieces_write_have writes an entry of HAVE, and returns its length. */
size_t pieces_write_have(const struct message *m, uint8_t out[HAVE_MAX]);
bool pieces_match(const uint8_t *hashes, struct dsdn_view body);

#endif

/* gossip.h: brings signed messages to every peer (docs/formats/gossip.md).
 *
 * A message has a head and a body.  The head is small and signed, and lists the SHA-256 of each 32 KiB piece of the body.  It travels
 * down a broadcast tree (Plumtree), together with the body if that is one piece.  The pieces of a longer body are announced, and pulled
 * from any neighbour.  A peer that connects later receives the messages that are still live.
 *
 * The layer does not read heads; a topic does.  No I/O, one thread. */
#ifndef DSDN_ADAPTERS_P2P_GOSSIP_H
#define DSDN_ADAPTERS_P2P_GOSSIP_H

#include "adapters/p2p/swarm.h"

enum {
    GOSSIP_TOPICS = 8,
    GOSSIP_ID_LEN = 16,
    GOSSIP_PIECE_LEN = 32 << 10,
    GOSSIP_PIECES_MAX = 256,
    GOSSIP_BODY_MAX = GOSSIP_PIECES_MAX * GOSSIP_PIECE_LEN,
    GOSSIP_HEAD_MAX = 12 << 10,
    GOSSIP_LIVE_MAX = 256,        /* messages; beyond either limit, the oldest expires early */
    GOSSIP_LIVE_BYTES = 56 << 20, /* of their heads and bodies */
};

struct gossip;

enum gossip_verdict {
    GOSSIP_ACCEPT,
    GOSSIP_IGNORE, /* late, or of no use: it is not passed on */
    GOSSIP_LATER,  /* early: it is checked again after each accepted message and twice a second, for a minute */
    GOSSIP_FALSE,  /* false whatever our state is: the sender is banned */
};

/* What `check` reads from a head. */
struct gossip_check {
    uint32_t body_len;     /* at most GOSSIP_BODY_MAX; may be 0 */
    const uint8_t *hashes; /* inside the head: 32 bytes for each of gossip_piece_count(body_len) pieces */
    uint32_t lifetime_ms;  /* from now */
    const char *why;       /* GOSSIP_FALSE: the reason for the ban, a string that outlives the call */
};

/* It is valid from `accepted` until `expired` returns or gossip_drop is called. */
struct gossip_message {
    uint8_t id[GOSSIP_ID_LEN];
    struct dsdn_view head;
    struct dsdn_view body; /* its bytes may be read once `complete` is set */
    bool complete;
    uint8_t from[32]; /* the neighbour that brought the head; our own key if it was published here */
    void *user;       /* the topic's */
};

/* The callbacks other than `check` may be NULL, and may call gossip_drop.  None may call gossip_publish. */
struct gossip_topic {
    uint8_t number; /* below GOSSIP_TOPICS */
    /* Called for a head that is not live, before it is passed on.  ACCEPT is not final, because the body that came with the head may
     * be false: record the message in `accepted`.  Decide IGNORE and LATER before verifying a signature where possible.
     * The topic keeps messages from circling: it must not accept one again that has expired or was dropped. */
    enum gossip_verdict (*check)(void *self, struct dsdn_view head, struct gossip_check *out);
    void (*accepted)(void *self, struct gossip_message *m);
    /* Every piece has arrived and matches its hash.  Bodies can complete in another order than their heads were accepted. */
    void (*delivered)(void *self, struct gossip_message *m);
    /* Its lifetime is over, or its room was needed.  Not called by gossip_drop, gossip_leave or gossip_close. */
    void (*expired)(void *self, struct gossip_message *m);
};

struct gossip_counters {
    uint64_t accepted, delivered, ignored, refused; /* messages; refused: false messages and pieces */
    uint64_t body_bytes, duplicate_bytes;           /* received for the first time, and again */
    uint64_t grafts, prunes, timeouts;              /* sent, sent, and requests that moved on to another peer */
    uint64_t live, live_bytes;                      /* now */
};

/* gossip_open adds the protocol to the swarm.  NO_MEMORY; USAGE as for swarm_add. */
int gossip_open(struct swarm *swarm, struct gossip **gossip, struct dsdn_error *error);
/* NULL is fine. */
void gossip_close(struct gossip *g);

/* The topic must outlive its membership.  Neither may be called from a callback. */
void gossip_join(struct gossip *g, const struct gossip_topic *topic, void *self);
void gossip_leave(struct gossip *g, const struct gossip_topic *topic);

/* gossip_publish copies the message and treats it like a received one: it runs `check`, `accepted` and `delivered`.  Publishing a
 * live message again only supplies its body.  USAGE: the topic does not accept the head, or the body does not match it.  NO_MEMORY. */
int gossip_publish(struct gossip *g, const struct gossip_topic *topic, struct dsdn_view head, struct dsdn_view body, struct dsdn_error *error);
/* gossip_drop ends a message's life: it is no longer announced, fetched or served. */
void gossip_drop(struct gossip *g, struct gossip_message *m);
/* gossip_catch_up asks the neighbours for their live messages again, for a topic that has ignored some and would now accept them. */
void gossip_catch_up(struct gossip *g);

const struct gossip_counters *gossip_counters(const struct gossip *g);

static inline uint32_t gossip_piece_count(size_t body_len)
{
    return (uint32_t)((body_len + GOSSIP_PIECE_LEN - 1) / GOSSIP_PIECE_LEN);
}

/* gossip_hash_pieces writes the list for a head: 32 bytes for each piece. */
void gossip_hash_pieces(struct dsdn_view body, uint8_t *hashes);

#endif

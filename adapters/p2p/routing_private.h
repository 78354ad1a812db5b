/* routing_private.h: shared by routing.c (relays and the pool), routing_send.c (routes and requests) and delivery.c (the submitter). */
#ifndef DSDN_ADAPTERS_P2P_ROUTING_PRIVATE_H
#define DSDN_ADAPTERS_P2P_ROUTING_PRIVATE_H

#include "adapters/p2p/acceptances.h"
#include "adapters/p2p/routing.h"

enum {
    ANSWER_AT_SIGNATURE = 32,
    ANSWER_AT_CODE = 96,
    ANSWER_MAX = ANSWER_AT_CODE + ANSWER_TEXT_CAP,
    SLOW_BYTES_PER_MS = 128, /* timeouts grow with the size of a transaction */
    HELD_MAX = 16 << 20,     /* bytes of long transactions that are being received; as many may be being sent */
};

#define GUEST_LINK (UINT64_C(1) << 63) /* added to the id of a guest */

/* One attempt to deliver a transaction. */
struct attempt {
    uint64_t number; /* random, and the same at every hop */
    uint8_t hops;    /* links that it may still cross */
    struct work_proof work;
    uint8_t id[32], genesis[32];
};

/* A request that we have sent, and whom its end concerns: a neighbour, a delivery, or nobody any more. */
struct forward {
    struct forward *next;
    struct attempt attempt;
    uint64_t tag, link, author, overdue_ms;
    uint64_t from_link;
    uint32_t from_request;
    struct delivery *delivery;
    uint8_t *bytes; /* of a long transaction, until its last piece is sent */
    size_t len, sent;
};

struct routing {
    struct swarm *swarm, *guests;
    const struct beacons *beacons;
    struct gate gate;
    struct routing_pool pool;
    struct forward *forwards;
    struct unsynced *unsynced;
    struct delivery *deliveries; /* oldest first */
    struct mark *marks;          /* allocated for the first failure */
    uint32_t mark_cnt;
    uint64_t last_tag, obstructed_until_ms;
    struct acceptances accepted; /* of our own transactions; the routes are links */
    size_t receiving, sending;
};

/* ---- routing.c ---- */

/* The neighbour or guest that has sent a request; NULL: it has left. */
struct swarm_peer *routing_sender(const struct routing *r, uint64_t link);
void routing_refuse(struct swarm_peer *peer, uint32_t request, enum gate_refusal refusal);
void answer_digest(const struct attempt *a, struct dsdn_view code_and_text, uint8_t out[32]);

/* ---- routing_send.c ---- */

uint64_t routing_author(const struct routing *r, const uint8_t author[32]);
void routing_mark(struct routing *r, uint64_t author, uint64_t link, bool failed);
/* forward_start sends a transaction to the best neighbour other than plan->from_link.  plan has attempt, author and whom it concerns. */
enum gate_refusal forward_start(struct routing *r, const struct forward *plan, struct dsdn_view bundle);
void forward_response(void *self, struct swarm_peer *peer, const struct swarm_response *response);

/* ---- delivery.c ---- */

/* signed_answer: verified; empty if there is a refusal. */
void delivery_take(struct delivery *d, const struct forward *f, enum gate_refusal refusal, struct dsdn_view signed_answer);
/* may_work: spend a few milliseconds on a proof of work. */
void deliveries_advance(struct routing *r, bool may_work);
void deliveries_detach(struct routing *r);

#endif

/* routing.h: carries transactions from peer to peer to a coordinator's pool, and its signed answer back (docs/formats/peers.md).
 *
 * A relay passes each request to one neighbour and never repeats it; only the submitter tries again.  Every peer remembers for a
 * few minutes which neighbour failed which author, so that the next attempt takes another route. */
#ifndef DSDN_ADAPTERS_P2P_ROUTING_H
#define DSDN_ADAPTERS_P2P_ROUTING_H

#include "adapters/p2p/gate.h"

enum {
    KIND_SUBMIT = 0x52,
    SUBMIT_HEAD_LEN = 57,
    SUBMIT_PIECE_MAX = 256 << 10,
    SUBMIT_HOPS = 16,
    SUBMIT_RETRY_MS = 2000,
    SUBMIT_GUEST_FORWARDS = 8, /* of all guests, that wait for their answers on one link */
    ANSWER_TEXT_CAP = 256,
    ANSWER_KNOWN = 1, /* the higher of the two codes that mean acceptance */
};

struct routing;
struct delivery;

struct pool_answer {
    uint8_t code; /* enum dsdn_pool_answer */
    char text[ANSWER_TEXT_CAP];
};

struct routing_pool {
    /* The key that signs answers and beacons; NULL: it takes no transactions at the moment. */
    const struct dsdn_sign_key *(*key)(void *self);
    void (*offer)(void *self, struct dsdn_view bundle, struct pool_answer *out);
    /* Makes all that was accepted durable.  No answer is sent before it has returned true. */
    bool (*sync)(void *self);
    void *self;
};

/* Free it after a failure too, and before the beacons.  NULL is fine. */
int routing_new(struct swarm *swarm, const struct beacons *beacons, const struct gate_options *options, struct routing **routing,
                struct dsdn_error *error);
void routing_free(struct routing *r);

/* routing_set_pool copies *pool; NULL: there is none any more. */
void routing_set_pool(struct routing *r, const struct routing_pool *pool);
const struct dsdn_sign_key *routing_pool_key(const struct routing *r);

/* routing_set_guests names the swarm of the guests (guests.h); NULL: there is none any more.  routing_take_from_guest responds to
 * a SUBMIT request from there, now or later. */
void routing_set_guests(struct routing *r, struct swarm *guests);
void routing_take_from_guest(struct routing *r, struct swarm_peer *guest, const struct swarm_message *m);

/* ---- submitting ---- */

/* routing_is_obstructed: in the last five minutes, a delivery has needed half of its attempts.  Relays can drop a transaction, or use
 * copies of it to exhaust the limits on the way, and only a link to a coordinator avoids them all. */
bool routing_is_obstructed(const struct routing *r);

struct delivery_result {
    enum { DELIVERY_PENDING, DELIVERY_ANSWERED, DELIVERY_INVALID, DELIVERY_FAILED } end;
    struct pool_answer answer; /* ANSWERED: signed by a coordinator; the text is printable */
    enum gate_refusal refusal;      /* INVALID: by our own state.  FAILED: what a peer said, which proves nothing */
    uint8_t id[32];            /* zero if it is INVALID */
};

/* delivery_start: the bytes must live until delivery_end.  It advances with the swarm, and does the work if any is needed.  NULL: no
 * memory. */
struct delivery *delivery_start(struct routing *r, struct dsdn_view bundle);
const struct delivery_result *delivery_result(const struct delivery *d);
/* delivery_end also cancels it, and may be called after routing_free.  NULL is fine. */
void delivery_end(struct delivery *d);

#endif

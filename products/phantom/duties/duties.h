/* duties.h: everything that a seat does without being told, as one state machine without I/O.
 *
 * The caller gives it the states of the shards that it follows, the time and the messages of other seats.  It answers with events
 * to submit and messages to send.  Nothing is stored: after a restart, all open duties follow from the states.  Use it from one
 * thread; a callback must not call back into this header. */
#ifndef PHANTOM_DUTIES_DUTIES_H
#define PHANTOM_DUTIES_DUTIES_H

#include "products/phantom/rules/catalogue.h"
#include "products/phantom/seat/seat.h"

struct phantom_duties_host {
    void *self;
    /* The state of a shard between two batches, or NULL if the caller does not follow it.  Every node follows the hub. */
    const struct dsdn_state *(*state)(void *self, uint32_t shard);
    /* Submits an event (version 1).  It may be lost: a duty that is still open submits it again. */
    void (*submit)(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len);
    /* Sends a message to the duties of another seat.  It may be lost.  Messages are signed, so the transport need not
     * authenticate them.  Optional: without it, each attestor posts its own signature. */
    void (*send)(void *self, const uint8_t seat[32], const uint8_t *message, size_t len);
    /* Reads the hash of a batch from the caller's log of a shard; false if the log does not have it yet.  An attestor signs only
     * what it has.  A caller that does not follow the shard should take this as the request to do so.  Optional. */
    bool (*batch_hash)(void *self, uint32_t shard, uint64_t sequence, uint8_t hash[32]);
    /* Fills `out` with unpredictable bytes, for secret nonces.  Required with an attest key. */
    void (*random)(void *self, uint8_t out[32]);
};

struct phantom_duties_options {
    const struct dsdn_sign_key *key; /* the seat key, copied; NULL: only post evidence */
    const uint8_t *attest_secret;    /* 32 bytes, copied; NULL: do not attest */
    uint32_t retry_ms;               /* time after which an event or message counts as lost; 0 selects 2000 */
    /* Borrowed.  It signs instead of both keys, and takes part in no MuSig2 session, so the seat attests alone. */
    const struct phantom_seat_signer *signer;
};

struct phantom_duties;

int phantom_duties_new(const struct phantom_duties_host *host, const struct phantom_duties_options *options,
                       struct phantom_duties **duties, struct dsdn_error *error);
/* Also wipes the keys and nonces. */
void phantom_duties_free(struct phantom_duties *duties);

/* Call it every 10 to 100 ms with a monotonic time. */
void phantom_duties_tick(struct phantom_duties *duties, uint64_t now_ms);

/* Handles what another seat passed to `send`.  An error describes what the sender did wrong. */
int phantom_duties_receive(struct phantom_duties *duties, const uint8_t *message, size_t len, uint64_t now_ms,
                           struct dsdn_error *error);

/* The rest finds evidence, which the next ticks submit until the hub has it.  These functions call no callback but `state`.
 *
 * Pass on the callbacks `equivocated`, `invalid` and `applied` of a shard's consensus (seat/seat.h). */
void phantom_duties_equivocated(struct phantom_duties *duties, uint32_t shard, const struct phantom_equivocation *evidence);
void phantom_duties_invalid(struct phantom_duties *duties, uint32_t shard, const struct phantom_vertex *vertex,
                            const struct phantom_payload *payload, uint32_t index, const struct phantom_vertex *child);
void phantom_duties_applied(struct phantom_duties *duties, uint32_t shard, const struct dsdn_prepared *batch);
/* Pass on an event that `admit` refuses.  Anybody can send those, so at most ten a second cost a verification. */
void phantom_duties_refused(struct phantom_duties *duties, uint32_t shard, const struct dsdn_frame *event, uint64_t now_ms);

#endif

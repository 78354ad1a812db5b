/* soft.h: soft confirmation: the promises for batches that the log does not have yet (docs/reference/soft-confirmation.md).
 *
 * This is gossip's topic 0.  It decides which promises are passed on, and reports when a batch becomes soft and when its promise is
 * withdrawn.  Nothing here reaches the follower, so no state and no sink can act on a soft batch.  No I/O, one thread. */
#ifndef DSDN_ADAPTERS_P2P_SOFT_H
#define DSDN_ADAPTERS_P2P_SOFT_H

#include "adapters/p2p/gossip.h"
#include "adapters/p2p/promise.h"

enum {
    SOFT_WINDOW = 64, /* batches beyond the log; a sequencer is at most 32 ahead of its own */
    SOFT_LIFETIME_MS = 600000,
    SOFT_DISCREDIT_MS = 24 * 3600 * 1000,
};

struct guests;
struct soft;

struct soft_head {
    uint8_t genesis[32], hash[32];
    uint64_t next;   /* sequence of the next batch */
    uint64_t height; /* up to which Celestia has been read */
    uint64_t origin_lag_max, batch_max;
};

struct soft_options {
    /* Whether the state allows this signer, publisher and epoch. */
    bool (*may_sign)(void *self, const struct promise *p);
    /* The signer has promised a body that is not its header's.  May be NULL. */
    void (*discredited)(void *self, const struct promise *p);
    void *self;
    struct guests *guests; /* that hear of soft batches and withdrawals (guests.h); may be NULL */
};

enum soft_reason { SOFT_LOST, SOFT_EXPIRED, SOFT_RIVAL, SOFT_PARENT, SOFT_REASON_CNT };

struct soft_batch {
    uint64_t sequence, time_ms;
    uint64_t since_ms; /* the Unix time at which it became soft here */
    uint8_t hash[32], signer[32];
    uint32_t transactions;
    struct dsdn_view body; /* valid until the swarm or the log runs again; empty in a withdrawal */
};

/* Only a batch that was reported as soft is reported as withdrawn. */
struct soft_listener {
    void (*confirmed)(void *self, const struct soft_batch *batch);
    void (*withdrawn)(void *self, const struct soft_batch *batch, enum soft_reason reason);
    void *self;
};

struct soft_counters {
    uint64_t promised;           /* by this process */
    uint64_t confirmed, applied; /* batches that became soft; those of them that the log then had */
    uint64_t withdrawn[SOFT_REASON_CNT];
    uint64_t discredited;
};

/* NO_MEMORY. */
int soft_open(struct swarm *swarm, struct gossip *gossip, const struct soft_options *options, struct soft **soft, struct dsdn_error *error);
/* NULL is fine. */
void soft_close(struct soft *s);
/* NULL: nobody listens. */
void soft_listen(struct soft *s, const struct soft_listener *listener);

/* The owner reports each applied batch, and then where the log stands.  Until the first soft_update, promises are ignored. */
void soft_applied(struct soft *s, uint64_t sequence, const uint8_t hash[32]);
void soft_update(struct soft *s, const struct soft_head *head);

/* soft_promise gossips a promise for a batch that this process has signed.  It does nothing, at little cost, if there is one
 * already or peers would not accept it now.  See promise_make for the key. */
int soft_promise(struct soft *s, const struct dsdn_batch *batch, const struct dsdn_sign_key *key, struct dsdn_error *error);

/* The soft batches continue the log without a gap.  NULL after the last. */
const struct soft_batch *soft_at(const struct soft *s, uint32_t index);
uint32_t soft_count(const struct soft *s);
const struct soft_counters *soft_counters(const struct soft *s);
const char *soft_reason_name(enum soft_reason reason);

#endif

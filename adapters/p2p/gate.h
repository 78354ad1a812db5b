/* gate.h: which transactions a peer passes on, or hands to its pool (docs/reference/peers.md, "Transactions").
 *
 * An author that the state knows has a rate of its own.  Any other, a stranger, needs proof of work, and all strangers share one
 * rate.  Nothing is charged before the author's signature has been verified. */
#ifndef DSDN_ADAPTERS_P2P_GATE_H
#define DSDN_ADAPTERS_P2P_GATE_H

#include "adapters/p2p/beacons.h"
#include "log/batch.h"

enum {
    GATE_WORK_BITS = 20,
    GATE_WORK_PASSES = 8, /* of one proof at one peer, while no answer has come back */
    GATE_STRANGERS_KIB = 16,
    GATE_STRANGER_MINUTES = 4, /* of the strangers' rate that one transaction may take */
    GATE_AUTHOR_RATE = 128 << 10,
    GATE_AUTHOR_BURST = 8 << 20,
    GATE_AUTHOR_COST_MIN = 8 << 10,
};

/* Why a peer does not pass a transaction on.  The numbers are those of the protocol. */
enum gate_refusal {
    REFUSAL_NONE,
    REFUSAL_MALFORMED,
    REFUSAL_TOO_LARGE,
    REFUSAL_NONCE_USED,
    REFUSAL_EXPIRED,
    REFUSAL_BAD_SIGNATURE,
    REFUSAL_WORK_NEEDED,
    REFUSAL_WORK_STALE,
    REFUSAL_WORK_USED,
    REFUSAL_AUTHOR_RATE,
    REFUSAL_STRANGERS_RATE,
    REFUSAL_STRANGER_SIZE,
    REFUSAL_NO_STATE,
    REFUSAL_NO_ROUTE,
    REFUSAL_LOOP,
    REFUSAL_HOPS,
    REFUSAL_BUSY,
    REFUSAL_NO_ANSWER,
    REFUSAL_CNT
};

const char *gate_refusal_text(enum gate_refusal refusal);

/* What the state says about a transaction. */
struct gate_facts {
    uint8_t genesis[32];
    uint32_t size_max;
    bool established; /* its author needs no work */
    bool nonce_used, expired;
};

struct gate_options {
    /* False: there is no state. */
    bool (*facts)(void *self, const struct dsdn_bundle *bundle, struct gate_facts *out);
    void *self;
    uint32_t strangers_kib; /* a minute; 0: GATE_STRANGERS_KIB */
    uint32_t work_bits;     /* at most 32; 0: GATE_WORK_BITS */
};

struct work_proof {
    uint8_t head[32]; /* a batch hash from a recent beacon; zero: no work was done */
    uint64_t nonce;
};

/* A transaction that gate_read has accepted.  `bundle` points into its bytes. */
struct gate_transaction {
    struct dsdn_bundle bundle;
    struct gate_facts facts;
    uint8_t id[32]; /* what its author signed */
    size_t len;
};

struct gate {
    struct gate_options options;
    struct swarm *swarm;
    const struct beacons *beacons;
    struct rate strangers;
    struct gate_tables *tables; /* allocated for the first transaction */
};

void gate_open(struct gate *g, struct swarm *swarm, const struct beacons *beacons, const struct gate_options *options);
void gate_close(struct gate *g);

/* gate_read parses a transaction and compares it with the state.  One that is in the log already is not even hashed. */
enum gate_refusal gate_read(const struct gate *g, struct dsdn_view bytes, struct gate_transaction *out);
/* gate_admit checks work, rates and signature, and charges for the transaction if it passes. */
enum gate_refusal gate_admit(struct gate *g, const struct gate_transaction *t, const struct work_proof *work);
/* gate_spend: a coordinator has answered, so this work passes no more. */
void gate_spend(struct gate *g, const uint8_t id[32], const struct work_proof *work);

/* work_search tries the next `tries` nonces, a multiple of 256.  True: work->nonce is a proof.  Begin with a random nonce below 2^32. */
bool work_search(const uint8_t id[32], struct work_proof *work, uint32_t bits, uint32_t tries);
bool work_is_valid(const uint8_t id[32], const struct work_proof *work, uint32_t bits);

#endif

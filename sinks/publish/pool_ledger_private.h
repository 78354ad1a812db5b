/* pool_ledger_private.h: what the files of a ledger's pool share. */
#ifndef DSDN_SINKS_PUBLISH_POOL_LEDGER_PRIVATE_H
#define DSDN_SINKS_PUBLISH_POOL_LEDGER_PRIVATE_H

#include "sinks/publish/pool_ledger.h"
#include "sinks/publish/pool_private.h"

/* An author's next transaction, in the heap of its lane. */
struct pool_claim {
    uint64_t served, arrival;
    struct pool_entry *entry;
};

/* One pass over the authors.  Work is in units of fuel. */
struct pool_round {
    struct pool_heap {
        struct pool_claim *claims;
        uint32_t cnt;
    } lanes[POOL_LANE_CNT];
    bool restores; /* it has only transactions that were rolled back, all in the first lane */
    uint64_t priority_work, other_work;
    int64_t known_lead; /* work of known keys less that of new ones, while both have waited */
};

struct pool_shares {
    /* From batch to batch */
    uint64_t clock[POOL_LANE_CNT]; /* what a key has been served that has always waited in this lane */
    int64_t known_lead;
    int64_t other_fuel; /* left for keys without priority; below 0 it is a debt */
    uint64_t refilled_ms;
    bool is_contended; /* fuel is short, so the order is no longer that of arrival */

    /* Of the batch that is being filled */
    struct pool_round round;
    struct dsdn_buffer heaps[POOL_LANE_CNT], candidates;
    uint32_t active[POOL_LANE_CNT]; /* authors that wait */
    uint32_t candidate_cnt;
    uint64_t arrivals; /* transactions from this number on came in a pause, and are no candidates */
    uint64_t bytes_max, events_max, bundles_max, gas_max; /* 0: no limit */
    bool is_full;                                         /* by one of those */
    bool is_group;                                        /* of an open batch */
    uint64_t fuel, priority_fuel;
    uint64_t priority_work, other_work; /* of the transactions that have run since fuel or room ran short */
    struct pool_entry *running;
};

struct pool_spills {
    struct pool_spill *oldest, *newest;
    uint64_t until;  /* transactions of the batches below have had their turn to be spilled */
    uint64_t looked; /* the follower's next batch when they were last counted */
    struct dsdn_error failure;
};

enum { POOL_VERDICTS = 4 * DSDN_POOL_GROUP };

struct pool_verdicts {
    struct pool_verdict {
        uint8_t id[32], signature[DSDN_SIGNATURE_LEN];
        bool is_good;
    } ring[POOL_VERDICTS];
    uint64_t end; /* how many there have been */
};

struct pool_ledger {
    struct dsdn_pool_policy policy;
    uint64_t other_bytes; /* dsdn_pool_allow_bytes */
    uint64_t final;       /* dsdn_pool_set_final */
    bool is_paused;       /* work that points to entries is under way, so none may be dropped */
    struct pool_shares shares;
    struct pool_spills spills;
    struct pool_verdicts verdicts;
};

/* ---- pool_ledger.c ---- */

void pool_ledger_free(struct pool_ledger *l);
enum pool_lane pool_lane_of(const struct dsdn_pool *pool, const struct dsdn_state *s,
                            const uint8_t author[32]);
/* The limits for keys without priority.  The second reads pool->prepared. */
enum dsdn_pool_answer pool_judge_share(const struct dsdn_pool *pool, const struct dsdn_state *s,
                                       const uint8_t author[32], size_t len, struct dsdn_error *error);
enum dsdn_pool_answer pool_judge_fuel(const struct dsdn_pool *pool, const uint8_t author[32],
                                      struct dsdn_error *error);

/* ---- pool_shares.c ---- */

void pool_shares_refill(struct pool_ledger *l, uint64_t now_ms);
int pool_fill_by_shares(struct dsdn_pool *pool, const struct dsdn_engine *e,
                        const struct dsdn_pool_batch *batch, struct dsdn_batch_builder *builder,
                        struct dsdn_pool_filled *filled, struct dsdn_error *error);

/* ---- pool_signatures.c ---- */

/* Whether the signature is good.  `id` is the bundle's signed message. */
bool pool_verify(struct dsdn_pool *pool, const struct dsdn_bundle *bundle, const uint8_t id[32]);

/* ---- pool_spill.c ---- */

int pool_spills_open(struct dsdn_pool *pool, struct dsdn_error *error);
void pool_spills_free(struct pool_spills *spills);
bool pool_spills_have(const struct pool_spills *spills, const uint8_t id[32]);
/* The follower has applied this batch.  If it replaces a spilled one, those transactions and all later ones
 * wait again. */
void pool_spills_compare(struct dsdn_pool *pool, const struct dsdn_batch *batch);
/* The log ends before batch `next`. */
int pool_spills_turn(struct dsdn_pool *pool, uint64_t next, uint64_t settled, struct dsdn_error *error);

#endif

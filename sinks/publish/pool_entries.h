/* pool_entries.h: inside of the pool: its bundles in memory, by (author, nonce), by author, and in order. */
#ifndef DSDN_SINKS_PUBLISH_POOL_ENTRIES_H
#define DSDN_SINKS_PUBLISH_POOL_ENTRIES_H

#include "log/hash_table.h"
#include "roles/gas/queries.h"
#include "sinks/publish/pool_tree.h"

struct pool_author;

/* What places a waiting bundle in the orders of protocol 3.0.0.  Change it with pool_entries_rank. */
struct pool_rank {
    bool duty;           /* it is expected to be exempt from gas */
    uint64_t price, fee; /* the fee of a duty is 0 */
    uint64_t drop_at;    /* without valid_until: the reading of the fair clock after which it is dropped */
};

/* A bundle.  It is in `waiting` (taken == 0; also while it is picked) or in `taken`. */
struct pool_entry {
    struct pool_entry *previous, *next; /* in its list */
    struct pool_entry *lower, *higher;  /* waiting ones of its author, by nonce */
    struct pool_author *author;
    uint64_t nonce, valid_until;
    uint64_t taken;   /* the nonce is used in the state with so many batches applied; 0: it waits */
    struct pool_node by_nonce, by_expiry, by_rank, by_cheapness; /* in the trees of the waiting ones; near their keys, for the cache */
    struct pool_rank rank;
    uint64_t arrival; /* counts up */
    struct dsdn_fee_terms terms;
    uint64_t spends;      /* the most that its events take from the author, apart from row and proof fees */
    uint64_t proofs;      /* the most proof fees that they pay */
    uint64_t gap_ms;      /* when a fill first found a gap before its nonce; 0: never */
    uint64_t decided;     /* the follower's batch before this sequence used its nonce; 0: none is known */
    uint64_t decided_by;  /* the first bytes of that batch's hash */
    const uint8_t *reference; /* the hash, in `bytes`; NULL: it has none */
    uint64_t claimed_turn;    /* the last fill that has proposed it with its reference */
    uint32_t candidate;   /* its place among those that a ledger's pool has proposed */
    dsdn_outcome outcome; /* there: of its first rejected event, or DUPLICATE if another bundle used the nonce */
    bool expired;         /* a batch that is not settled yet has passed its valid_until */
    bool vacated;         /* it has given up its nonce, so pool_entries_find does not see it */
    bool published;       /* see pool_entries_publish */
    bool was_published;   /* also before a rollback */
    bool repeats;         /* the last fill found its reference used, or claimed by another bundle */
    bool forwarded;       /* the forwarder has queued it */
    uint8_t id[32];
    uint32_t events, len;
    uint8_t bytes[];
};

struct pool_amount {
    uint32_t cnt;
    size_t bytes;
};

/* A ledger's keys: named by the operator, with a transaction in the log, and without. */
enum pool_lane { POOL_LANE_PRIORITY, POOL_LANE_KNOWN, POOL_LANE_NEW, POOL_LANE_CNT };

struct pool_author {
    struct pool_entry *lowest, *highest; /* of the waiting ones */
    struct pool_entry *turn;             /* the one to serve next, during a fill ... */
    uint64_t turn_number;                /* ... of this number */
    size_t picked;                       /* bytes, in it */
    uint32_t cnt;                        /* bundles, taken ones included */
    size_t bytes;
    uint64_t nonce_max;           /* of those that it has had since `cnt` was last 0 */
    struct pool_amount published; /* of those */
    uint64_t debt_ms; /* when what was refused of him is forgotten; he is remembered until then */
    uint64_t volume_us; /* when the bytes charged to the author are paid off, in microseconds */
    struct pool_node *by_nonce;
    struct pool_sums {
        size_t bytes;
        uint32_t events;
        uint64_t fees, duty_gas;
    } waiting;
    struct pool_turn { /* what the fill of turn_number has picked */
        uint32_t events;
        uint64_t nonce, spent, duty_gas;
    } filled;
    struct pool_share { /* pool_shares.c */
        uint64_t served; /* on the clock of its lane */
        uint32_t candidate_cnt; /* from `turn` on */
        enum pool_lane lane;
        bool is_active;
    } share;
    uint8_t key[32];
};

struct pool_list {
    struct pool_entry *first, *last;
    uint32_t cnt, events;
    size_t bytes;
};

struct pool_entries {
    struct pool_list waiting; /* by arrival */
    struct pool_list taken;   /* by `taken` */
    struct pool_amount published, published_max; /* of the taken ones */
    struct pool_node *heads[2];  /* by_rank: the lowest nonce of each author; paying bundles, duties */
    struct pool_node *tails;     /* by_cheapness: the highest nonce of each author; see pool_entries_tails */
    bool has_tails;
    bool publishes_unpaid; /* see pool_entries_publish */
    struct pool_node *expiry[2]; /* by_expiry: with valid_until, without */
    struct dsdn_hash_table by_nonce; /* all entries, by author and nonce */
    struct dsdn_hash_table authors;
    struct dsdn_hash_table by_reference; /* one entry for each author and reference: see pool_entries_claimant */
    struct pool_entry *
        *picked; /* room for all entries: picked ones from the front, spent ones from the back */
    uint32_t picked_cnt, spent_cnt, picked_cap;
    uint64_t arrivals, turns;
    uint64_t time_ms; /* of the last begin */
    struct dsdn_hash_cursor swept; /* the authors up to here were looked through for forgotten ones */
    uint64_t seed; /* of the priorities in the trees, random */
};

int pool_entries_init(struct pool_entries *p, struct dsdn_error *error);
void pool_entries_free(struct pool_entries *p);

struct pool_entry *pool_entries_find(const struct pool_entries *p, const uint8_t author[32], uint64_t nonce);
/* The same by id, vacated ones included. */
struct pool_entry *pool_entries_find_id(const struct pool_entries *p, const uint8_t author[32], uint64_t nonce, const uint8_t id[32]);
struct pool_author *pool_entries_author(const struct pool_entries *p, const uint8_t author[32]);

/* The entry that is most likely to use up this reference: the last that has claimed it, or else the first that came.  NULL if that one
 * has left. */
struct pool_entry *pool_entries_claimant(const struct pool_entries *p, const uint8_t author[32], const uint8_t hash[32]);
/* The entry is proposed for a batch.  Nothing happens if it has no reference. */
void pool_entries_claim(struct pool_entries *p, struct pool_entry *entry);

/* Returns the tree `tails`.  Only eviction needs it, so it is built at the first call, and kept up to date from then on. */
struct pool_node *pool_entries_tails(struct pool_entries *p);

/* Adds a bundle that is not there yet, waiting; its bytes are copied.  `judged` has its rank, terms, spends and proofs, or is NULL. */
int pool_entries_add(struct pool_entries *p, const struct dsdn_bundle *bundle, const uint8_t id[32],
                     const uint8_t *bytes, uint32_t len, const struct pool_entry *judged, struct dsdn_error *error);
void pool_entries_drop(struct pool_entries *p, struct pool_entry *entry);

#define POOL_ENTRY_OF(node, member) ((struct pool_entry *)((uintptr_t)(node)-offsetof(struct pool_entry, member)))

pool_before pool_by_rank;      /* the highest price first, then by arrival */
pool_before pool_by_cheapness; /* the reverse, but duties come last */
pool_before pool_by_expiry;
int pool_compare_arrivals(const void *a, const void *b); /* for qsort, of pointers to entries */

void pool_entries_rank(struct pool_entries *p, struct pool_entry *entry, struct pool_rank rank);

/* A walk over the waiting bundles: each arrival, in order, gives its author a turn, and the author sends the
 * lowest nonce that had no turn yet.  *at is NULL at the start; NULL comes back at the end.  While it goes
 * on, entries may only be picked or spent, each at most once; then there is room for all of them. */
struct pool_entry *pool_entries_turn(struct pool_entries *p, struct pool_entry **at);
void pool_entries_begin(struct pool_entries *p, uint64_t time_ms);
void pool_entries_pick(struct pool_entries *p, struct pool_entry *entry);  /* for a batch */
void pool_entries_spend(struct pool_entries *p, struct pool_entry *entry); /* of no use any more */
/* Takes the spent ones back one by one; NULL: no more. */
struct pool_entry *pool_entries_spent(struct pool_entries *p);

/* `next` is at least 1.  If an earlier take had a higher one, that is used. */
void pool_entries_take(struct pool_entries *p, struct pool_entry *entry, uint64_t next);
void pool_entries_take_picked(struct pool_entries *p, uint64_t next);
/* Takes an entry with its own `decided`, however old.  The search for its place begins at `near`, or else at the front. */
void pool_entries_take_decided(struct pool_entries *p, struct pool_entry *entry, struct pool_entry *near);
/* Makes the taken entries, in their order, count as having arrived before all waiting ones. */
void pool_entries_backdate(struct pool_entries *p);
/* Counts a taken entry as published, if the log has it, it pays gas or need not, and published_max leaves room.  It is then kept only
 * in case of a rollback, and does not count as pending.  pool_entries_take tries this too. */
void pool_entries_publish(struct pool_entries *p, struct pool_entry *entry);
/* What was taken above `next` waits again, in its old order of arrival. */
void pool_entries_return(struct pool_entries *p, uint64_t next);

#endif

/* pool_private.h: what the files of the pool share.  pool.c has the interface and the rules of every protocol version; the other
 * files add those of 3.0.0 and of ledgers. */
#ifndef DSDN_SINKS_PUBLISH_POOL_PRIVATE_H
#define DSDN_SINKS_PUBLISH_POOL_PRIVATE_H

#include "sinks/publish/journal.h"
#include "sinks/publish/pool.h"
#include "sinks/publish/pool_entries.h"

struct dsdn_pool {
    struct dsdn_pool_options options;
    struct pool_ledger *ledger; /* pool_ledger.h; NULL: it is none */
    struct dsdn_buffer barred; /* IDs (dsdn_pool_bar) */
    struct dsdn_journal *journal;
    struct pool_entries entries;
    struct dsdn_batch_builder *builder; /* one bundle as a batch, for dsdn_prepare */
    struct dsdn_prepared prepared;
    struct dsdn_key_cache *cache;
    uint64_t answers[DSDN_POOL_ANSWER_CNT], expired, settled;
    size_t held_bytes;
    uint32_t held_events;
    bool priced;      /* it has seen a state of protocol 3.0.0, and follows those rules from then on */
    bool unsure;      /* see dsdn_pool_set_unsure */
    bool is_current;  /* it has been given a current state, and no longer only those of the replay after a start */
    bool has_returns; /* a rollback has made bundles wait again, of which the log may still have many */
    uint64_t least;   /* the minimum gas price by which its bundles are ranked */
    uint64_t applied; /* the follower's next batch, as dsdn_pool_applied last saw it */
    uint64_t shared_us; /* batch time at which the shared rate limit has paid off what was published */
    uint64_t ends[DSDN_POOL_END_CNT];
};

static inline bool pool_expired(uint64_t valid_until, uint64_t time_ms)
{
    return valid_until && time_ms > valid_until;
}

/* ---- pool.c ---- */

/* The number of batches in the first whole state that has all that this engine has run. */
uint64_t pool_next_of(const struct dsdn_engine *e);
/* Where a nonce stands after a state: ACCEPTED, NONCE_USED or NONCE_FAR. */
enum dsdn_pool_answer pool_judge_nonce(const struct dsdn_state *s, const uint8_t author[32], uint64_t nonce);
/* Must this bundle wait because its author is unknown, new, or over a rate limit? */
bool pool_throttled(const struct dsdn_pool *pool, const struct dsdn_state *s, const struct pool_entry *entry, uint64_t time_ms);
/* What counts against the pool's limits for a new bundle.  For a duty that is only what waits, because nothing else can be evicted. */
struct pool_amount pool_pending(const struct dsdn_pool *pool, bool duty);
/* Has the pool no room for `bundles` more bundles of `bytes` bytes? */
bool pool_full(const struct dsdn_pool *pool, bool duty, uint32_t bundles, size_t bytes);
/* False if a ledger's pool will answer this bundle without a look at its signature, for one of the common reasons. */
bool pool_may_take(const struct dsdn_pool *pool, const struct dsdn_state *s, const struct dsdn_bundle *bundle, uint64_t now_ms);
/* Decodes a bundle into pool->prepared, and checks that the state enables its events. */
enum dsdn_pool_answer pool_decode(struct dsdn_pool *pool, const struct dsdn_engine *e, const uint8_t *bytes, size_t len,
                                  struct dsdn_error *error);
/* Of the bundles that a fill has spent, expired ones go, and used ones wait for their nonce to settle.  A repetition waits
 * for the batch that uses its reference. */
void pool_put_aside(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t time_ms, uint64_t next);
int pool_rewrite_journal(struct dsdn_pool *pool, struct dsdn_error *error);

/* ---- pool_fees.c ---- */

/* Reads `terms` and `spends` of an entry from a bundle. */
void pool_read_terms(const struct dsdn_catalogue *catalogue, const struct dsdn_bundle *bundle, struct pool_entry *entry);
/* Returns pool->priced after a look at the state.  When it turns true, all bundles are ranked. */
bool pool_priced(struct dsdn_pool *pool, const struct dsdn_state *s);
/* Ranks all bundles anew if the minimum price has changed. */
void pool_reprice(struct dsdn_pool *pool, const struct dsdn_state *s, uint64_t least);
/* The minimum price in a batch after this state whose origin has this height. */
uint64_t pool_price_at(const struct dsdn_state *s, uint64_t height);
/* Does it pay for its bytes, so that no rate limit applies? */
static inline bool pool_pays(const struct dsdn_pool *pool, const struct pool_entry *entry)
{
    return pool->least && entry->rank.fee;
}
/* Sets the rank of `offer`, which has its terms and is not in the pool, and checks its fee.  `old` is the waiting bundle with the
 * same nonce, or NULL. */
enum dsdn_pool_answer pool_judge_fee(const struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32],
                                     struct pool_entry *offer, const struct pool_entry *old, struct dsdn_error *error);
/* Is there room for this much more, if need be after cheaper bundles of other authors are dropped? */
bool pool_can_make_room(struct dsdn_pool *pool, const uint8_t author[32], const struct pool_rank *rank,
                        uint32_t bundles, size_t bytes);
/* Drops them, after the bundle for which pool_can_make_room returned true has been added. */
void pool_evict(struct dsdn_pool *pool, const uint8_t author[32], bool duty);

/* ---- pool_references.c ---- */

/* Refuses a reference that is misplaced, or that this state cannot remember. */
enum dsdn_pool_answer pool_judge_reference(const struct dsdn_state *s, const struct dsdn_bundle *bundle, struct dsdn_error *error);
bool pool_reference_is_used(const struct dsdn_state *s, const struct pool_entry *entry);
/* For a fill, and a bundle whose nonce is good.  It sets entry->repeats. */
bool pool_repeats(const struct dsdn_pool *pool, const struct dsdn_state *s, struct pool_entry *entry);

/* ---- pool_order.c ---- */

int pool_fill_by_price(struct dsdn_pool *pool, const struct dsdn_state *s, const struct dsdn_pool_batch *batch,
                       struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled, struct dsdn_error *error);

/* ---- pool_ends.c ---- */

/* Removes a bundle.  Under 3.0.0 that is written to the journal and reported. */
void pool_drop(struct dsdn_pool *pool, struct pool_entry *entry, const char *reason);
/* The same for those of the batches below `next`, which are settled. */
void pool_settle(struct dsdn_pool *pool, uint64_t next);
/* Starts DSDN_POOL_KEEP_MS for the bundles from the journal, at the first current state.  A start replays all batches that are not
 * final, which can span more than that time. */
void pool_start_timeouts(struct dsdn_pool *pool, const struct dsdn_state *s);
/* Takes those bundles again that a rollback has returned although the follower's state still has them. */
void pool_retake(struct dsdn_pool *pool, const struct dsdn_state *s);
/* Sets aside what has expired by the time of this state, and drops what has waited too long. */
void pool_expire(struct dsdn_pool *pool, const struct dsdn_state *s);
/* The follower has replaced its batches from `sequence` on. */
void pool_forget_outcomes(struct dsdn_pool *pool, uint64_t sequence);
/* Replays a record of the journal if it says that a bundle has ended; false: it is another record. */
bool pool_recall_end(struct dsdn_pool *pool, const uint8_t *record, size_t len);

#endif

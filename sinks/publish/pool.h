/* pool.h: bundles that wait for a batch.
 *
 * What goes in is a pool bundle as its author signed it (docs/formats/wire.md, Bundle, kind 1).  It is
 * decoded in full and its signature checked on the way in, so that whatever comes out may stand in a batch.
 * What was accepted and synced survives a kill, and leaves again only when its nonce is settled - a batch
 * that can no longer be rolled back used it, whoever's - or its valid_until has passed.
 *
 * Order: the bundles of one author leave by ascending nonce; authors are served in order of arrival.  (A
 * lower nonce that arrives after a higher one has left is still good within the window of 64 nonces.)
 *
 * Bounds: bundles and bytes, of one author and altogether; memory is the bytes of the bundles and about 350
 * bytes each.  Paid bundles and duties that the log already has do not count, up to a larger bound of their own.
 *
 * The authority pays for every byte of a batch, also of events that are refused.  So whoever has events
 * refused waits: DSDN_POOL_REFUSED_MS for each KiB of them, after the first 64; an author who answers for
 * what he says (catalogue.h) a sixteenth of that.  Meanwhile 1 MiB of him is kept, and nothing once the pool
 * is half full. Of an author whom the log has never heard a batch takes one bundle, or 64 KiB of them.
 *
 * Events that succeed cost the authority too, so each author is also limited to DSDN_POOL_VOLUME_BURST bytes at
 * once and author_rate_kib a second after that (volume.h says which bytes count).  An author above
 * the limit waits in the same way.
 *
 * Under protocol 3.0.0 the order is by price, a bundle that pays for gas is subject to no rate limit, and bundles can be replaced,
 * evicted and dropped.  docs/reference/fees.md has these rules.
 *
 * Not thread safe. */
#ifndef DSDN_SINKS_PUBLISH_POOL_H
#define DSDN_SINKS_PUBLISH_POOL_H

#include "log/io.h"
#include "statemachine/direct.h"
#include "statemachine/engine.h"

#define DSDN_POOL_BUNDLES        262144u
#define DSDN_POOL_BYTES          ((size_t)256 << 20)
#define DSDN_POOL_AUTHOR_BUNDLES 16384u
#define DSDN_POOL_AUTHOR_BYTES   ((size_t)32 << 20)
#define DSDN_POOL_REFUSED_MS     4000u
#define DSDN_POOL_VOLUME_KIB     1u
#define DSDN_POOL_VOLUME_BURST   DSDN_POOL_AUTHOR_BYTES /* what the pool takes from a new author is not delayed */
#define DSDN_POOL_SHARED_AUTHORS 8u                     /* the shared limit is that of so many authors */
#define DSDN_POOL_GAP_MS         2000u    /* a bundle waits this long for a missing lower nonce */
#define DSDN_POOL_KEEP_MS        3600000u /* of the fair clock, for a bundle without valid_until */

/* What became of a bundle.  name, text */
#define DSDN_POOL_ANSWER_LIST(X)                                                                             \
    X(ACCEPTED, "accepted; durable after the next sync")                                                     \
    X(KNOWN, "this transaction is already in the pool")                                                      \
    X(MALFORMED, "not a canonically encoded transaction, or one of its events cannot be decoded")            \
    X(WRONG_KIND, "only kind 1 is accepted here; forced-inclusion transactions are posted to the DA layer")  \
    X(TOO_LARGE, "the transaction exceeds the size limit")                                                   \
    X(TYPE_DISABLED, "it contains an event type or version that is not enabled")                             \
    X(NONCE_USED, "the nonce was used, or is below the window of 64")                                        \
    X(NONCE_FAR, "the nonce is more than 65,536 above the highest one used")                                 \
    X(NONCE_TAKEN, "the pool has a different transaction with this author and nonce")                        \
    X(EXPIRED, "valid_until has passed")                                                                     \
    X(BAD_SIGNATURE, "the signature does not verify: wrong key, altered bytes, or another network")          \
    X(AUTHOR_FULL, "this author has too many pending transactions; try later")                               \
    X(POOL_FULL, "the pool is full; try later")                                                              \
    X(UNAVAILABLE, "it could not be stored: out of memory, or a disk error")                                 \
    X(AUTHOR_UNKNOWN, "the author has no account and no role in the network, so no batch could include it yet") \
    X(FEE_TOO_LOW, "the gas price is below the minimum, or the author cannot pay for all pending transactions") \
    X(OUT_OF_GAS, "the transaction needs more gas than the limit that it offers")

enum dsdn_pool_answer {
#define X(name, text) DSDN_POOL_##name,
    DSDN_POOL_ANSWER_LIST(X)
#undef X
        DSDN_POOL_ANSWER_CNT
};

/* "ACCEPTED" and so on; the words of the list. */
const char *dsdn_pool_answer_name(enum dsdn_pool_answer answer);
const char *dsdn_pool_answer_text(enum dsdn_pool_answer answer);

/* How an accepted bundle left the pool.  CONFIRMED and FAILED are settled; DROPPED promises nothing, because somebody else may
 * still publish the bundle. */
enum dsdn_pool_end_kind { DSDN_POOL_CONFIRMED, DSDN_POOL_FAILED, DSDN_POOL_DROPPED, DSDN_POOL_END_CNT };
struct dsdn_pool_end {
    enum dsdn_pool_end_kind kind;
    const uint8_t *id, *author;
    uint64_t nonce;
    uint64_t next;      /* the batch before this sequence used its nonce; 0: none did, or it is not known */
    const char *reason; /* NULL if CONFIRMED */
};
/* "tx_confirmed" and so on. */
const char *dsdn_pool_end_name(enum dsdn_pool_end_kind kind);

struct dsdn_pool;

struct dsdn_pool_options {
    const struct dsdn_io *io;
    const char *path; /* of the journal (journal.h) */
    const struct dsdn_catalogue *catalogue;
    const uint8_t *genesis;                   /* genesis hash */
    uint32_t bundles_max, author_bundles_max; /* 0: the bounds above */
    size_t bytes_max, author_bytes_max;
    uint32_t author_rate_kib; /* a second; 0: DSDN_POOL_VOLUME_KIB */
    bool limits_outdated;     /* refuses what an outdated storage network does not take (roles/protocol.h) */
    /* Called once for each accepted bundle, under protocol 3.0.0.  It must not call the pool.  May be NULL. */
    void (*ended)(void *self, const struct dsdn_pool_end *end);
    void *self;
};

/* What opening found. */
struct dsdn_pool_report {
    uint64_t kept; /* bundles */
    uint64_t cut;  /* bytes of a bundle that was being written at a crash, never acknowledged */
};

/* dsdn_pool_open reads the journal, or makes one.  Signatures of what this installation accepted before are
 * not verified again.  Errors of journal.h. */
int dsdn_pool_open(const struct dsdn_pool_options *options, struct dsdn_pool **pool,
                   struct dsdn_pool_report *report, struct dsdn_error *error);
void dsdn_pool_close(struct dsdn_pool *pool);

/* dsdn_pool_offer takes the bundle at the front of bytes, judged by the state of e at now_ms (of the axis of
 * batch times).  *used: its length, also when it is refused; 0 when nothing behind it can be read either.  id
 * (32 bytes): its signed message (dsdn_bundle_message), zero when it has none.  error says why it was
 * refused. */
enum dsdn_pool_answer dsdn_pool_offer(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t now_ms,
                                      const uint8_t *bytes, size_t len, size_t *used, uint8_t id[32],
                                      struct dsdn_error *error);

/* dsdn_pool_find gives the bundle of this author and nonce that may yet come into the log: it waits, or is in a batch that is not
 * settled.  False: there is none.  The bytes stay until the pool changes. */
bool dsdn_pool_find(const struct dsdn_pool *pool, const uint8_t author[32], uint64_t nonce, uint64_t now_ms,
                    struct dsdn_view *bundle);

/* dsdn_pool_sync makes everything accepted durable: only then may it be acknowledged. */
int dsdn_pool_sync(struct dsdn_pool *pool, struct dsdn_error *error);
/* dsdn_pool_check fails once a sync has failed.  The pool then accepts nothing until it is opened again. */
int dsdn_pool_check(const struct dsdn_pool *pool, struct dsdn_error *error);

/* dsdn_pool_fill adds bundles that are good after the state of e, at time_ms, to the batch being built, until
 * its body would be above bytes_max or its events above events_max (a first bundle goes in whatever its size
 * and events). They count as waiting until _took.  What is found used is set aside, what is found expired
 * dropped; what has an author whom nobody knows waits.  A failure leaves bundles in the builder that nothing
 * remembers: reset it. */
struct dsdn_pool_filled {
    uint32_t bundles, events;
};
int dsdn_pool_fill(struct dsdn_pool *pool, const struct dsdn_engine *e, uint64_t time_ms, size_t bytes_max,
                   uint32_t events_max, struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled,
                   struct dsdn_error *error);

/* dsdn_pool_fill_batch is dsdn_pool_fill for a caller who knows the rest of the batch. */
struct dsdn_pool_batch {
    uint64_t time_ms, height; /* of the batch and of its origin */
    size_t bytes_max;
    uint32_t events_max;
    const struct dsdn_direct_selection *direct; /* may be NULL */
    bool backlog;                               /* it may hold only governance events */
};
int dsdn_pool_fill_batch(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_pool_batch *batch,
                         struct dsdn_batch_builder *builder, struct dsdn_pool_filled *filled, struct dsdn_error *error);

/* dsdn_pool_applied is told of every batch that the follower applies, whoever made it; e has the state after it. */
void dsdn_pool_applied(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_prepared *batch);

/* dsdn_pool_took: the bundles of the last _fill are in the batch before sequence `next`.  Without this call
 * they go on waiting. */
void dsdn_pool_took(struct dsdn_pool *pool, uint64_t next);

/* After a restart the pool does not know which of its bundles are in signed batches.  While it is `unsure`, it replaces none.
 * dsdn_pool_resumed reports such a batch; e has the state after it. */
void dsdn_pool_set_unsure(struct dsdn_pool *pool, bool unsure);
void dsdn_pool_resumed(struct dsdn_pool *pool, const struct dsdn_engine *e, const struct dsdn_prepared *batch);

/* dsdn_pool_refused: so many bytes of events of this author were refused in a batch of time_ms, after which
 * the state is that of e. */
void dsdn_pool_refused(struct dsdn_pool *pool, const struct dsdn_engine *e, const uint8_t author[32],
                       size_t bytes, uint64_t time_ms);

/* dsdn_pool_charge counts bytes of a batch of time_ms against the author's rate limit. */
void dsdn_pool_charge(struct dsdn_pool *pool, const uint8_t author[32], size_t bytes, uint64_t time_ms);

/* dsdn_pool_charge_shared counts them against the limit that authors without stake share while gas is off. */
void dsdn_pool_charge_shared(struct dsdn_pool *pool, const struct dsdn_state *s, const uint8_t author[32], size_t bytes, uint64_t time_ms);

/* dsdn_pool_rolled_back: batches `next` and above do not count any more: what they used waits again. */
void dsdn_pool_rolled_back(struct dsdn_pool *pool, uint64_t next);

/* dsdn_pool_settled: batches below `next` count for ever: what they used is dropped.  Rewrites the journal
 * when most of it is dead; a failure of that is returned, and the pool is good all the same unless writing
 * fails from then on. */
int dsdn_pool_settled(struct dsdn_pool *pool, uint64_t next, struct dsdn_error *error);

struct dsdn_pool_stats {
    uint64_t answers[DSDN_POOL_ANSWER_CNT];
    uint32_t waiting, taken; /* bundles: for a batch; in batches that are not settled */
    size_t waiting_bytes, taken_bytes;
    uint32_t waiting_events;
    size_t held_bytes; /* of the waiting ones, what the last fill could not give: it has to wait longer */
    uint32_t held_events;
    uint64_t expired, settled; /* dropped since it was opened */
    uint64_t journal_bytes;
    uint64_t ends[DSDN_POOL_END_CNT];
};
void dsdn_pool_stats(const struct dsdn_pool *pool, struct dsdn_pool_stats *stats);

#endif

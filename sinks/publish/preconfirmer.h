/* preconfirmer.h: the preconfirmations of a sequencer's batches that are not on Celestia yet.
 *
 * The publisher adds each group of transactions when it has run, with the number of its record in the journal
 * (batch_journal.h).  The owner *releases* the records that are durable, and only that signs a group.  The
 * journal keeps the groups as they were, and signatures are deterministic, so a restart gives the same bytes.
 *
 * When the publisher gives up its state, all groups are *in doubt*, and nobody gets them.  Those that it runs
 * again are good again.  The others are counted as kept or lapsed when the log has decided.
 *
 * Not thread safe. */
#ifndef DSDN_SINKS_PUBLISH_PRECONFIRMER_H
#define DSDN_SINKS_PUBLISH_PRECONFIRMER_H

#include "log/preconfirmation.h"
#include "statemachine/prepare.h"

struct dsdn_preconfirmer;

/* The key outlives it. */
int dsdn_preconfirmer_new(const struct dsdn_sign_key *key, struct dsdn_preconfirmer **out,
                          struct dsdn_error *error);
void dsdn_preconfirmer_free(struct dsdn_preconfirmer *pc);

/* ---- for the publisher ---- */

struct dsdn_group_run {
    uint64_t record;
    const struct dsdn_header *header; /* of its batch */
    uint64_t origin_lag_max;
    uint64_t ran_ms; /* Unix time */
    bool is_resumed; /* an earlier process may have released it */
    const struct dsdn_preconfirmation_entry *entries;
    const struct dsdn_view *changes; /* for each entry (statemachine/engine/changed_rows.h); may be NULL */
    uint32_t cnt;                    /* at least 1 */
};

/* Groups come in the order of their records.  It copies all of this. */
int dsdn_preconfirmer_add(struct dsdn_preconfirmer *pc, const struct dsdn_group_run *run,
                          struct dsdn_error *error);
void dsdn_preconfirmer_doubt(struct dsdn_preconfirmer *pc);

/* ---- for the owner ---- */

/* Signs the groups up to this record, and sets *any if there was one. */
int dsdn_preconfirmer_release(struct dsdn_preconfirmer *pc, uint64_t record, bool *any,
                              struct dsdn_error *error);

/* Whether the transaction is in a group, released or not. */
bool dsdn_preconfirmer_holds(const struct dsdn_preconfirmer *pc, const uint8_t id[32]);
/* False: it is in no released group.  `out` may be NULL, and is valid until the next change. */
bool dsdn_preconfirmer_find(const struct dsdn_preconfirmer *pc, const uint8_t id[32],
                            struct dsdn_preconfirmation *out);

/* The rows that the transaction has changed, which no signature covers.  Empty: they are not known. */
struct dsdn_view dsdn_preconfirmer_changes(const struct dsdn_preconfirmer *pc, const uint8_t id[32]);

/* The follower has applied this batch.  `is_own`: the publisher has signed it, so applying it as a whole must
 * have given every transaction the place and the outcomes that it had in the open batch.  This
 * asserts that. */
void dsdn_preconfirmer_applied(struct dsdn_preconfirmer *pc, const struct dsdn_prepared *batch, bool is_own);
/* The follower has read Celestia up to this height. */
void dsdn_preconfirmer_expire(struct dsdn_preconfirmer *pc, uint64_t height);

/* These count transactions.  `open` includes those that an earlier process may have preconfirmed. */
struct dsdn_preconfirmer_stats {
    uint64_t open;
    uint64_t oldest_ms;           /* when the oldest open one ran; 0: none is open */
    uint64_t oldest_by_height;    /* its deadline */
    uint64_t given, kept, lapsed; /* since the start */
};
struct dsdn_preconfirmer_stats dsdn_preconfirmer_stats(const struct dsdn_preconfirmer *pc);

#endif

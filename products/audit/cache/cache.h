/* cache.h: an index of a log, from which `query`, `why` and `inspect` answer without a replay.
 *
 * It has the outcome of every event, every value that a row has had, and recent checkpoints.  The events stay
 * in the source.  Verification never uses it.
 *
 * It is written by a replay that checks every hash and signature, and only the program that wrote it finds it
 * again.  It answers for a source that has the same hash at the last batch in question, which covers all
 * earlier ones, and never for batches beyond that source's end. */
#ifndef DSDN_AUDIT_CACHE_CACHE_H
#define DSDN_AUDIT_CACHE_CACHE_H

#include "products/audit/derive/session.h"

/* What a command is going to read. */
struct cache_need {
    uint64_t end; /* the batches before this one; UINT64_MAX: all */
    bool successor; /* batch `end` must be in the index too */
    uint32_t table;
    const uint8_t *key; /* the row for cache_history; may be NULL */
    bool latest;        /* its older versions may be left out */
    bool batches;       /* cache_batch, from `first` on */
    uint64_t first;
    struct session *session; /* begun at the newest checkpoint before `end`, if there is one; may be NULL */
    bool streams;            /* a replay would print at once, so only --state makes it wait for a new index */
};

struct cache;

/* Brings the index up to date, and checks all that will be read, so that damage is repaired before any
 * output. NULL: the caller must replay, which also reports any fault of the log.  Otherwise need->first
 * and need->end are narrowed to the batches that there are.  The source stands anywhere afterwards. */
struct cache *cache_open(struct input *input, struct cache_need *need);
void cache_close(struct cache *c);

/* The history of this key in the table `deadline` is empty unless a deadline or a migration has failed.  No
 * deadline has the key, because its clock does not exist. */
#define FAULT_KEY ((const uint8_t[dsdn_sys_KEY_LEN_deadline]){UINT8_MAX})

/* A step that wrote the row, perhaps with the value that it had. */
struct row_version {
    bool initial; /* the row in the starting state; it has no sequence or step */
    uint64_t sequence;
    struct dsdn_step step; /* without the outcome */
    struct dsdn_view value; /* without bytes: deleted */
};
typedef int row_visitor(void *self, const struct row_version *version, struct dsdn_error *error);

/* Visits the versions of the row, oldest first.  The visitor may call cache_batch. */
int cache_history(struct cache *c, row_visitor *visit, void *self, struct dsdn_error *error);

/* A batch with its outcomes, which lives until the next call, and the ordinal of its first event. */
int cache_batch(struct cache *c, uint64_t sequence, const struct dsdn_prepared **batch, uint64_t *ordinal,
                struct dsdn_error *error);

#endif

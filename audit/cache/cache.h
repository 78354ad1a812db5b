/* cache.h: an index of a log, from which `query`, `why` and `inspect` answer without a replay.
 *
 * It has the outcome of every event, every value that a row has had, and recent checkpoints.  The events stay
 * in the source. Verification never uses it. */
#ifndef DSDN_AUDIT_CACHE_CACHE_H
#define DSDN_AUDIT_CACHE_CACHE_H

#include "audit/check/session.h"

/* What a command is going to read. */
struct cache_need {
    uint64_t end; /* the batches before this one; UINT64_MAX: all */
    uint32_t table;
    const uint8_t *key; /* the row for cache_history and cache_value; may be NULL */
    bool batches;       /* cache_batch, from `first` on */
    uint64_t first;
    struct session *session; /* begun at the newest checkpoint before `end`, if there is one; may be NULL */
    bool streams;            /* a replay would print at once, so only --state makes it wait for a new index */
};

struct cache;

/* Brings the index up to date, and checks all that will be read, so that damage is repaired before any
 * output. NULL: the caller must replay, which also reports any fault of the log.  The source stands anywhere
 * afterwards. */
struct cache *cache_open(struct input *input, const struct cache_need *need);
void cache_close(struct cache *c);

/* True if there is an index, and no deadline or migration failed before batch `end`.  It does not keep how. */
bool cache_is_faultless(struct input *input, uint64_t end);

/* The batches [begin, end) can be read. */
uint64_t cache_begin(const struct cache *c);
uint64_t cache_end(const struct cache *c);

/* A step that wrote the row, perhaps with the value that it had. */
struct row_version {
    bool initial; /* the row in the starting state; it has no sequence or step */
    uint64_t sequence;
    struct dsdn_step step; /* without the outcome */
    const uint8_t *value;  /* NULL: deleted */
    uint32_t len;
};
typedef int row_visitor(void *self, const struct row_version *version, struct dsdn_error *error);

/* Visits the versions of the row, oldest first.  The visitor may call cache_batch. */
int cache_history(struct cache *c, row_visitor *visit, void *self, struct dsdn_error *error);

/* The row's last value, which lives until the next call.  Its bytes are NULL if there is no such row. */
int cache_value(struct cache *c, struct dsdn_view *value, struct dsdn_error *error);

/* A batch with its outcomes, which lives until the next call, and the ordinal of its first event. */
int cache_batch(struct cache *c, uint64_t sequence, const struct dsdn_prepared **batch, uint64_t *ordinal,
                struct dsdn_error *error);

#endif

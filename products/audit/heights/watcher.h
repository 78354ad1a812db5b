/* watcher.h: who looks on while heights_follow applies batches, so that they need not be applied again. */
#ifndef DSDN_AUDIT_HEIGHTS_WATCHER_H
#define DSDN_AUDIT_HEIGHTS_WATCHER_H

#include "statemachine/follow/second_copy.h"

/* An implementation embeds this as its first member.  The follower's last state is left in in->followed. */
struct watcher {
    /* A follower is about to be opened, and the watcher sets the options that it needs.  What an earlier
     * follower showed is void. */
    void (*opening)(struct watcher *w, const struct dsdn_genesis *genesis, struct dsdn_follow_options *options);
    /* Its state before the first height, which is that of the genesis unless the log was begun earlier. */
    void (*opened)(struct watcher *w, struct dsdn_engine *engine);
    /* After each batch.  A sequence that was shown before means a rollback, and another engine.  A rollback
     * after the last batch shows only in the last state. */
    void (*applied)(struct watcher *w, struct dsdn_engine *engine, const struct dsdn_prepared *batch);
    /* These two are called only for a log that outlives the run, and may be NULL.  The first comes before `opened`, and is that of
     * struct dsdn_follow_guide.  The second comes before the first height and after each. */
    struct dsdn_engine *(*restore)(struct watcher *w, struct dsdn_store *log, uint64_t settled, const struct dsdn_engine_options *options);
    void (*between)(struct watcher *w, struct dsdn_follow *follow, uint64_t heights_left);
    /* Reads the header and signature of a batch that the follower has chosen, and may have deleted since.  May be NULL. */
    bool (*header_of)(struct watcher *w, uint64_t sequence, uint8_t out[DSDN_BATCH_FIXED_LEN]);
    const struct dsdn_second_copy *copy; /* may be NULL */
};

#endif

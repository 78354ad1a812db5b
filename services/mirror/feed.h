/* feed.h: a log and an engine that goes through it, from whatever batch on the tables need: the log of a
 * follower of this process, a log directory that another program writes, or an archive.
 *
 * Checked are checksums, form, chain and validity, as in a replay without options: the log directory's owner
 * verified the rest, and for an archive `dsdn-replay --verify` does. */
#ifndef DSDN_SERVICES_MIRROR_FEED_H
#define DSDN_SERVICES_MIRROR_FEED_H

#include "log/genesis.h"
#include "log/store.h"
#include "statemachine/replay.h"

struct feed {
    const char *path;
    struct dsdn_store *store, *own; /* own: opened here; an archive has none */
    struct dsdn_source *source;
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine; /* NULL until feed_seek */
    const struct dsdn_catalogue *catalogue; /* for feed_seek; NULL: that of the genesis */
    const volatile sig_atomic_t *stopped;
    const struct feed *other; /* see feed_reopen */
};

/* feed_open opens what `path` names.  store: of the follower that writes there, or NULL. */
int feed_open(struct feed *f, const char *path, struct dsdn_store *store,
              const volatile sig_atomic_t *stopped, struct dsdn_error *error);
/* Also after a failed open. */
void feed_close(struct feed *f);

/* feed_suspend closes the log and keeps the engine; feed_reopen opens it again.  other: a feed of the same directory, or NULL.  A
 * process may open a directory's index only once, so this feed then borrows it, or opens it only while it seeks. */
void feed_suspend(struct feed *f);
int feed_reopen(struct feed *f, const char *path, struct dsdn_store *store, const struct feed *other,
                const volatile sig_atomic_t *stopped, struct dsdn_error *error);

/* Batches [first, end) are in it. */
void feed_span(const struct feed *f, uint64_t *first, uint64_t *end);

/* feed_hash is the hash of the batch before `next`.  NOT_FOUND: the log does not reach so far. */
int feed_hash(struct feed *f, uint64_t next, uint8_t hash[32], struct dsdn_error *error);

/* feed_seek makes an engine that stands before the batch `next`. */
int feed_seek(struct feed *f, uint64_t next, struct dsdn_error *error);

/* feed_reach does the same, with the engine that it has if that is on the log's branch and not past `next`. */
int feed_reach(struct feed *f, uint64_t next, struct dsdn_error *error);

/* feed_apply applies what there is below `end`, and calls `applied` behind each batch.  After ROLLED_BACK, open the
 * feed again. */
int feed_apply(struct feed *f, uint64_t end,
               int (*applied)(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                            const struct dsdn_record *record, struct dsdn_error *error),
             void *self, struct dsdn_error *error);

#endif

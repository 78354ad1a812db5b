/* follow_retention.h: a chain with a batch at every other height, and a follower with a retention period of 20 batches.
 * It writes a checkpoint every 4 batches, so the cut points are at 4, 24, 44 and so on. */
#ifndef DSDN_TESTS_FOLLOW_RETENTION_H
#define DSDN_TESTS_FOLLOW_RETENTION_H

#include "statemachine/retention.h"
#include "tests/support/follow_util.h"

enum { BATCHES = 110, PERIOD = 20, FIRST_CUT = 4, LAST = START + 2 * BATCHES };

static struct net net;
static const struct dsdn_retention retention = {.period_ms = 2 * BLOCK_MS * PERIOD};

static inline uint64_t height_of(uint64_t sequence)
{
    return START + 1 + 2 * sequence;
}

/* Nodes of `net` are numbered like batches, and each batch has one event. */
static inline void make_chain(void)
{
    net_open(&net, true, NULL);
    for (int i = 0; i < BATCHES; i++) {
        net_block(&net, height_of((uint64_t)i));
        net_post(&net, net_make(&net, &(struct net_batch){.parent = i - 1, .origin = net.now - 1, .pool = 1}), false);
    }
    net_block(&net, LAST);
}

static inline void restart_with(struct fol *f, struct dsdn_retention r)
{
    if (f->f) fol_stop(f);
    f->settled = 0;
    fol_start(f);
    need(dsdn_follow_retain(f->f, r, &error));
}

static inline void open_with(struct fol *f, struct dsdn_retention r)
{
    fol_open(f, &net);
    f->options.advance = true;
    for (int i = 0; i < BATCHES; i++) f->chain[i] = i;
    restart_with(f, r);
}

/* Reads up to a height, then syncs and trims as a service does. */
static inline int turn(struct fol *f, uint64_t height)
{
    int rc = DSDN_OK;
    while (!rc && dsdn_follow_want(f->f) <= height) rc = fol_feed(f, dsdn_follow_want(f->f));
    if (!rc) rc = dsdn_follow_sync(f->f, &error);
    if (!rc) rc = dsdn_follow_trim(f->f, &error);
    fol_listen(f);
    return rc;
}

static inline uint64_t first_of(const struct fol *f)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(f->f, &status);
    return status.first;
}

#endif

/* backlog.h: whether a follower is far behind the primary, and how long it will be.
 *
 * This is the only place that decides it.  While it is, the follower asks peers and copies before its
 * Celestia node (adapters/p2p/heights.h), and writes neither the checkpoints (statemachine/behind.h) nor the
 * heights (height_cache.h) that it would delete on its way to the head.
 *
 * A Celestia node is believed about the head.  A peer's claim counts only as far as the chain can have grown
 * since the newest verified header, at the pace of those that were read.  No I/O and no clock. */
#ifndef DSDN_SERVICES_HOST_BACKLOG_H
#define DSDN_SERVICES_HOST_BACKLOG_H

#include "adapters/da.h"

enum { BACKLOG_FAR_HEIGHTS = 64 };

/* Zeroed: nothing was read yet. */
struct host_backlog {
    uint64_t head;         /* that it is far behind; 0: it is not */
    uint64_t seconds_left; /* an estimate; 0: there is none */

    struct dsdn_da_head first, newest; /* of the heights that were read */
    uint64_t sampled_ms, sampled_want;
    double rate; /* heights a second, smoothed; 0: not known */
};

/* What the follower knows after a turn. */
struct backlog_view {
    uint64_t want; /* the next height to read */
    uint64_t head; /* 0: not known */
    bool is_claim; /* the head is the word of peers */
    bool is_behind;
    uint64_t now_ms, time_ms; /* monotonic; of the world */
};

/* Takes a verified height. */
void backlog_note(struct host_backlog *b, const struct dsdn_da_height *height);
void backlog_judge(struct host_backlog *b, const struct backlog_view *v);

#endif

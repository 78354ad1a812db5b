/* pace.h: keeps the pieces of a stripe close together while they are sent, so that their leaves are made
 * once.
 *
 * That saves only CPU time, so no piece waits for one that is slow, stalled or far behind. */
#ifndef DSDN_STORAGE_FILES_PACE_H
#define DSDN_STORAGE_FILES_PACE_H

#include "log/base.h"

enum {
    DSDN_PACE_LEAD = 4,     /* leaves */
    DSDN_PACE_FAR = 64,     /* leaves */
    DSDN_PACE_LEAF_MS = 25, /* 10 MiB/s; below that a piece is slow */
    DSDN_PACE_STALL_MS = 500
};

/* Of one piece.  Zeroed, it holds no other back. */
struct dsdn_pace {
    uint32_t next;   /* leaf */
    uint64_t due_ms; /* others wait for it until then */
};

static inline struct dsdn_pace dsdn_pace_begin(uint64_t now_ms)
{
    return (struct dsdn_pace){.due_ms = now_ms + DSDN_PACE_STALL_MS};
}

static inline void dsdn_pace_sent(struct dsdn_pace *p, uint32_t leaf, uint64_t now_ms)
{
    if (leaf < p->next) return;
    p->next = leaf + 1;
    if (p->due_ms + DSDN_PACE_LEAF_MS <= now_ms + DSDN_PACE_STALL_MS) p->due_ms += DSDN_PACE_LEAF_MS;
}

/* Should this leaf of another piece wait for p? */
static inline bool dsdn_pace_holds(const struct dsdn_pace *p, uint32_t leaf, uint64_t now_ms)
{
    return now_ms < p->due_ms && leaf >= p->next + DSDN_PACE_LEAD && leaf < p->next + DSDN_PACE_FAR;
}

#endif

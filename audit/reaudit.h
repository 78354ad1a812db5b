/* reaudit.h: the next audit of a saved log starts where the last one ended (docs/formats/audit-state.md).
 *
 * A snapshot is a checkpoint with the run's `struct audited`.  It is taken before its batch is final, because
 * the follower's state is always ahead of that, and it counts only if the log has that batch as a final one.
 * There are two slots, so that the newest snapshot that counts is never overwritten.  Any failure here costs
 * only time. */
#ifndef DSDN_AUDIT_REAUDIT_H
#define DSDN_AUDIT_REAUDIT_H

#include "audit/run.h"

/* Zeroed, but for the first two members. */
struct reaudit {
    struct run *run;
    struct rules rules;
    unsigned spare;       /* the slot to write next */
    uint64_t pending;     /* it has the state before this batch, which is not final yet; 0: none */
    uint64_t saved_bytes; /* of the batches up to the newest snapshot */
    uint64_t due_ms;      /* for the next one, in a long run */
    bool ended;           /* no later state will be final by the end of the run */
};

/* Restores the newest snapshot that counts into run->done, and returns its state.  NULL: there is none. */
struct dsdn_engine *reaudit_restore(struct reaudit *r, struct dsdn_store *log, uint64_t settled,
                                    const struct dsdn_engine_options *options);

/* Takes a snapshot if one is due.  run->done must describe the follower's state. */
void reaudit_save(struct reaudit *r, struct dsdn_follow *follow, uint64_t heights_left);

#endif

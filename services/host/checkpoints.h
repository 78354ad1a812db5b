/* checkpoints.h: the declared checkpoints that coordinators and joined daemons keep for followers that join
 * (docs/explanation/checkpoints.md).
 *
 *     DATA/checkpoints/SEQUENCE.checkpoint     a hard link to the log's checkpoint after that batch
 *     DATA/checkpoints/SEQUENCE.declarations   the signed declarations of its root (sinks/join/signers.h)
 *     DATA/checkpoints/SEQUENCE.complete       empty: enough signers have declared it
 *     DATA/checkpoints/SEQUENCE.step           empty: the validators changed, so later checkpoints need this one
 *     DATA/checkpoints/SEQUENCE.skipped        the root, in place of a checkpoint that the log has not written
 *
 * Kept are the steps, the newest few checkpoints, and the newest two that enough signers have declared.  A modest store
 * keeps one less of each, and steps only up to 64 MiB in all.
 *
 * A follower that is far behind skips most checkpoints (statemachine/behind.h).  They take part in that choice like any other, but
 * are not offered.  One is written after all when it turns out to be a step, or is the newest when the follower draws near. */
#ifndef DSDN_SERVICES_HOST_CHECKPOINTS_H
#define DSDN_SERVICES_HOST_CHECKPOINTS_H

#include "services/host/offer.h"
#include "net/lines.h"
#include "sinks/join/signers.h"
#include "statemachine/follow.h"

enum { CHECKPOINTS_PATH_CAP = 4200 };

struct kept_checkpoint {
    struct offered_checkpoint offered;
    bool step;
    bool complete; /* its declarations were enough for the signers of the newest state */
    bool skipped;  /* it has no file, and of `offered` only `declared` is set */
};

struct checkpoints {
    const char *data;
    const struct dsdn_genesis *genesis;
    const struct dsdn_lines *lines;
    struct dsdn_follow *follow; /* whose checkpoints these are; NULL: it skips none */
    bool modest;
    struct kept_checkpoint kept[OFFER_CHECKPOINTS_MAX]; /* oldest first */
    uint32_t cnt;
    uint8_t batch[DSDN_BATCH_FIXED_LEN]; /* header and signature of the newest batch, if has_batch */
    bool has_batch;
    uint64_t skipped_bytes; /* of the last skipped one that was written */
    /* While the follower is far behind: the signers of the step after batch step_next - 1, or of the genesis. */
    struct dsdn_signers step_signers;
    uint64_t step_next;
};

/* checkpoints_open finds what earlier runs kept; set data, genesis and lines first. */
int checkpoints_open(struct checkpoints *k, struct dsdn_error *error);

void checkpoints_close(struct checkpoints *k);

/* checkpoints_draw_near: the follower is far behind no longer.  Each skipped checkpoint is written or dropped. */
void checkpoints_draw_near(struct checkpoints *k);

/* checkpoints_applied keeps the declarations of a batch.  Failures are logged: they do not stop the log. */
void checkpoints_applied(struct checkpoints *k, const struct dsdn_state *s, const struct dsdn_prepared *batch);

/* checkpoints_newest finds the newest one that enough signers have declared.  False: there is none. */
bool checkpoints_newest(const struct checkpoints *k, struct dsdn_declared *newest);
/* checkpoints_find: NULL if no file is kept for that sequence. */
struct kept_checkpoint *checkpoints_find(struct checkpoints *k, uint64_t sequence);
/* checkpoints_path: `kind` is what follows the dot. */
void checkpoints_path(const struct checkpoints *k, uint64_t sequence, const char *kind, char path[CHECKPOINTS_PATH_CAP]);

#endif

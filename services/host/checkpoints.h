/* checkpoints.h: the declared checkpoints that coordinators and joined daemons keep for followers that join
 * (docs/explanation/checkpoints.md).
 *
 *     DATA/checkpoints/SEQUENCE.checkpoint     a hard link to the log's checkpoint after that batch
 *     DATA/checkpoints/SEQUENCE.declarations   the signed declarations of its root (sinks/join/signers.h)
 *     DATA/checkpoints/SEQUENCE.complete       empty: enough signers have declared it
 *     DATA/checkpoints/SEQUENCE.step           empty: the validators changed, so later checkpoints need this one
 *
 * Kept are the steps, the newest few checkpoints, and the newest two that enough signers have declared.  A modest store
 * keeps one less of each, and steps only up to 64 MiB in all. */
#ifndef DSDN_SERVICES_HOST_CHECKPOINTS_H
#define DSDN_SERVICES_HOST_CHECKPOINTS_H

#include "services/host/offer.h"
#include "net/lines.h"
#include "statemachine/engine.h"

enum { CHECKPOINTS_PATH_CAP = 4200 };

struct kept_checkpoint {
    struct offered_checkpoint offered;
    bool step;
    bool complete; /* its declarations were enough for the signers of the newest state */
};

struct checkpoints {
    const char *data;
    const struct dsdn_genesis *genesis;
    const struct dsdn_lines *lines;
    bool modest;
    struct kept_checkpoint kept[OFFER_CHECKPOINTS_MAX]; /* oldest first */
    uint32_t cnt;
    uint8_t batch[DSDN_BATCH_FIXED_LEN]; /* header and signature of the newest batch, if has_batch */
    bool has_batch;
};

/* checkpoints_open finds what earlier runs kept; set data, genesis and lines first. */
int checkpoints_open(struct checkpoints *k, struct dsdn_error *error);

/* checkpoints_applied keeps the declarations of a batch.  Failures are logged: they do not stop the log. */
void checkpoints_applied(struct checkpoints *k, const struct dsdn_state *s, const struct dsdn_prepared *batch);

/* checkpoints_newest finds the newest one that enough signers have declared.  False: there is none. */
bool checkpoints_newest(const struct checkpoints *k, struct dsdn_declared *newest);
/* checkpoints_find: NULL if none is kept for that sequence. */
struct kept_checkpoint *checkpoints_find(struct checkpoints *k, uint64_t sequence);
/* checkpoints_path: `kind` is what follows the dot. */
void checkpoints_path(const struct checkpoints *k, uint64_t sequence, const char *kind, char path[CHECKPOINTS_PATH_CAP]);

#endif

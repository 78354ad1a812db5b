/* evidence.h: a light client's checks of a signed root, of a change of validators, and of the outcomes of
 * batches. */
#ifndef DSDN_SINKS_ROWS_EVIDENCE_H
#define DSDN_SINKS_ROWS_EVIDENCE_H

#include "log/io.h"
#include "sinks/rows/facts.h"
#include "sinks/rows/votes.h"

struct rows_signed {
    struct dsdn_roots roots;
    struct dsdn_sys_row_head head;
    struct rows_finality finality;
    uint32_t vote_cnt, signer_cnt;
};

/* rows_signed_check reads the answer to ROWS_ROOT.  UNVERIFIED: too few of these signers have voted.  PROOF;
 * UPGRADE_REQUIRED. */
int rows_signed_check(struct rows_source *source, const struct dsdn_signers *signers, struct dsdn_view answer,
                      struct rows_signed *root, struct dsdn_error *error);

/* rows_checkpoint_put writes the answer to ROWS_CHECKPOINT: the declarations, and the few rows of that file
 * that name its signers. */
int rows_checkpoint_put(const struct dsdn_io *io, const char *path, struct dsdn_view declarations,
                        struct rows_out *out, struct dsdn_error *error);

/* rows_checkpoint_check replaces the signers by those of a checkpoint that they have declared, or that is
 * `pinned`.  It must have more than *sequence batches, and *sequence becomes their number, also with
 * UNVERIFIED. */
int rows_checkpoint_check(struct rows_source *source, struct dsdn_signers *signers,
                          const struct dsdn_declared *pinned, struct dsdn_view answer, uint64_t *sequence,
                          struct dsdn_error *error);

/* rows_outcomes_each checks the answer to ROWS_OUTCOMES against the head's transcript, and then calls `each`
 * for its batches. */
int rows_outcomes_each(const struct dsdn_sys_row_head *head, struct dsdn_view answer,
                       void (*each)(void *user, const struct dsdn_prepared *batch), void *user,
                       struct dsdn_error *error);

#endif

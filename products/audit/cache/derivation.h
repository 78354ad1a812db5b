/* derivation.h: what stored proofs have shown, kept beside the index so that only the first question follows
 * them.
 *
 * It is found again only for unchanged files, and the same first header, --to and bar.  It includes the hash
 * of each proven batch, so a file that is replaced unnoticed still cannot change an answer.  The other pins
 * are compared anew each time. */
#ifndef DSDN_AUDIT_CACHE_DERIVATION_H
#define DSDN_AUDIT_CACHE_DERIVATION_H

#include "products/audit/cache/answer.h"
#include "statemachine/checkpoint.h"

/* The checkpoint from which pruned proofs are followed.  Zero: the genesis. */
struct proofs_start {
    char state[DSDN_CHECKPOINT_PATH + 66]; /* ROOT:FILE */
    struct dsdn_origin origin;
    uint64_t first; /* the batch after it */
};

/* True: *start, in->da and in->verified are restored.  Otherwise the caller follows the proofs, and calls
 * derivation_keep if the source has all batches that they show.  The caller frees a->text. */
bool derivation_recall(struct answer *a, struct input *in, const struct anchor *anchor,
                       struct proofs_start *start);
void derivation_keep(struct answer *a, const struct input *in, const struct proofs_start *start);

#endif

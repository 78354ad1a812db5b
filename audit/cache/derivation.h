/* derivation.h: what the proofs of an archive have shown, kept beside its index so that only the first question
 * follows them.
 *
 * It is found again only for an unchanged file, the same first header and the same --to.  It includes the hash of
 * each proven batch, so a file that is replaced unnoticed still cannot change an answer.  The other pins are
 * compared anew each time. */
#ifndef DSDN_AUDIT_CACHE_DERIVATION_H
#define DSDN_AUDIT_CACHE_DERIVATION_H

#include "audit/cache/answer.h"
#include "audit/decide/proven.h"

/* True: in->da and in->verified are restored.  Otherwise the caller follows the proofs, and calls
 * derivation_keep if the archive has all batches that they show.  The caller frees a->text. */
bool derivation_recall(struct answer *a, struct input *in, const struct anchor *anchor);
void derivation_keep(struct answer *a, const struct input *in);

#endif

/* review.h: what follows from the record of trust once a source has been read: a failure if a pin differs,
 * and warnings about all that the record does not show. */
#ifndef DSDN_AUDIT_HEIGHTS_REVIEW_H
#define DSDN_AUDIT_HEIGHTS_REVIEW_H

#include "products/audit/derive/celestia.h"

/* Compares --genesis, and fails if a pin differs.  A pin that was not compared is left to the verdict, unless
 * `is_strict`.  The warnings go to stderr and into the facts. */
int review_input(struct input *in, bool is_strict, struct dsdn_error *error);

/* These fail unless all pins agree.  A question also needs proofs, or --require authorised. */
int review_question(struct input *in, struct dsdn_error *error);
int review_copy(struct input *in, struct dsdn_error *error);

/* Warns if no vouch reaches the last height. */
void review_vouches(const struct audit_options *options, struct da_facts *facts);

#endif

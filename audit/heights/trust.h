/* trust.h: what a verdict rests on besides the proofs: the nodes of --witness, and the age of the first and last header. */
#ifndef DSDN_AUDIT_HEIGHTS_TRUST_H
#define DSDN_AUDIT_HEIGHTS_TRUST_H

#include "audit/celestia.h"

/* Asks the witnesses for the trusted header before a long run, and sets *witnessed to its height if one confirms it.  A witness
 * that lacks only this header is no failure.  EQUIVOCATION: one has another header.  INCOMPLETE: none can be asked. */
int trust_witness_first(const struct audit_options *options, const struct dsdn_origin *anchor, uint64_t *witnessed,
                        struct dsdn_error *error);

/* Asks them for the last header, which vouches for all below it, and notes the result in the facts.  EQUIVOCATION.  If no header
 * is confirmed, that is INCOMPLETE when `required`, and otherwise a warning. */
int trust_witness_last(const struct audit_options *options, struct da_facts *facts, bool required, struct dsdn_error *error);

/* Warns if the heights above the trusted header rest on signatures that may be forged, because that header has expired. */
void trust_warn_of_expiry(const struct audit_options *options, struct da_facts *facts);

/* After the heights of a source were followed: asks the witnesses if the source has not, and warns of a head that is old and of a
 * trusted header that has expired.  The warnings go to stderr and into the facts. */
int trust_review(struct input *in, struct dsdn_error *error);

#endif

/* summary.h: a decided run as one short paragraph, for a reader who knows neither DSDN nor Celestia.
 *
 * The HTML report, the capsule and the verifier's page all open with it.  It has no hashes, no numbers of
 * batches and no terms from the glossary.  It may say less than the verdict's sentence, but never more. */
#ifndef DSDN_AUDIT_SUMMARY_H
#define DSDN_AUDIT_SUMMARY_H

#include "log/json.h"

struct run;

/* Writes the member "summary" into an open object. */
void summary_member(const struct run *run, struct dsdn_text *t);

#endif

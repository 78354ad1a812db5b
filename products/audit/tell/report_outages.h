/* report_outages.h: the outages of the primary, for the pages (docs/formats/dsdn-replay.schema.json).
 *
 * There are two kinds of evidence, and they are kept apart: certificates on the primary, which prove an
 * outage (heights/certified.h), and the log's events, which only declare one.  Batches whose heights were not
 * read are named as unknown, so an empty list never stands for "not checked". */
#ifndef DSDN_AUDIT_REPORT_OUTAGES_H
#define DSDN_AUDIT_REPORT_OUTAGES_H

#include "products/audit/derive/source.h"

/* Writes those of the batches [first, next) as an object.  Without the last state, none is declared. */
void outages_write(const struct input *in, uint64_t first, uint64_t next, const struct dsdn_state *state,
                   struct dsdn_text *t);

#endif

/* report_outages.h: the outages of the primary, for `report` (docs/formats/dsdn-replay.schema.json).
 *
 * There are two kinds of evidence, and they are kept apart: certificates on the primary, which prove an
 * outage (heights/certified.h), and the log's events, which only declare one.  Batches whose heights were not
 * read are named as unknown, so an empty list never stands for "not checked". */
#ifndef DSDN_AUDIT_REPORT_OUTAGES_H
#define DSDN_AUDIT_REPORT_OUTAGES_H

#include "audit/check/run.h"

/* Writes the member `outages` of the open object, unless the network has no primary or the run no batch. */
void report_outages(const struct run *run, struct dsdn_text *t);

#endif

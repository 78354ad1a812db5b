/* timetable.h: when the scheduled changes were planned to arrive, and the alert if the block time has moved
 * them.
 *
 * The log has only their heights.  So the coordinator notes the expected time of each height when it first
 * sees it, in DATA/timetable: pairs of height and Unix time in ms, as little-endian u64.  If the file is
 * lost, the times are estimated anew. */
#ifndef DSDN_NETWORK_COORDINATOR_TIMETABLE_H
#define DSDN_NETWORK_COORDINATOR_TIMETABLE_H

#include "services/host/host.h"

/* For each height that was read. */
void timetable_saw(const struct host *h, const struct dsdn_da_height *height);

void timetable_metrics(const struct host *h, struct dsdn_text *t);

/* Writes the member "planned" of the vitals, if anything is scheduled. */
void timetable_write(const struct host *h, struct dsdn_text *t);

#endif

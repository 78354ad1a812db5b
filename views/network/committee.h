/* committee.h: the committee's epoch, and the status and stake of its members, for GET /committee and `dsdn committee`. */
#ifndef DSDN_VIEWS_NETWORK_COMMITTEE_H
#define DSDN_VIEWS_NETWORK_COMMITTEE_H

#include "views/reports/report.h"

/* The log does not record who is online, so that comes from a coordinator.  `is_offline` NULL: nobody knows. */
struct committee_presence {
    bool (*is_offline)(const void *self, const uint8_t member[32]);
    const void *self;
};

/* committee_view_write writes members of an open object. */
void committee_view_write(struct dsdn_text *t, const struct dsdn_state *s, uint64_t time_ms, struct committee_presence presence);

void report_committee(const struct report *r, struct committee_presence presence);

#endif

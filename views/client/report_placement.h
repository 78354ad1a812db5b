/* report_placement.h: report_placement (report.h) for chunks of several objects. */
#ifndef DSDN_VIEWS_CLIENT_REPORT_PLACEMENT_H
#define DSDN_VIEWS_CLIENT_REPORT_PLACEMENT_H

#include "views/reports/report.h"

/* `keys` has 32 bytes for each chunk, and its order gives them their numbers. */
int report_chunks_placement(const struct report *r, const uint8_t *keys, uint32_t cnt, const char *prefix,
                            struct dsdn_error *error);

#endif

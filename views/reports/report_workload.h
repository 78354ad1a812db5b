/* report_workload.h: what reports say about the run of an image. */
#ifndef DSDN_VIEWS_REPORTS_REPORT_WORKLOAD_H
#define DSDN_VIEWS_REPORTS_REPORT_WORKLOAD_H

#include "views/reports/report.h"

enum { REPORT_RUN_LEN = 200 };

/* report_image_run says where it ran, in which mode, and whether it is public.  False: it is not an image
 * with a result. */
bool report_image_run(const struct report *r, const struct dsdn_row_workload *w, char out[REPORT_RUN_LEN]);

/* How the program of a completed workload has ended, which the log does not say. */
enum report_ending { REPORT_UNSEEN, REPORT_SUCCEEDED, REPORT_FAILED };

/* The state of a run that has a result: `done` needs a program that was seen to exit with status 0. */
const char *report_ending_state(enum report_ending ending);

/* report_workload for somebody who has seen its result. */
void report_workload_seen(const struct report *r, const struct dsdn_row_workload *w, enum report_ending ending,
                          const char *program, const char *input);

/* report_workload_failure, with the endings that only an image has. */
const char *report_workload_reason(report_words *words, const struct dsdn_state *s,
                                   const struct dsdn_row_workload *w);

/* What its failed attempts cost at the present prices, in base units. */
uint64_t report_workload_forfeit(const struct dsdn_state *s, const struct dsdn_row_workload *w);

#endif

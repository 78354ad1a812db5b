/* schedule.h: the lines of a service's schedule, which are those of a crontab.  Times are UTC.  No I/O. */
#ifndef DSDN_COMPUTE_SERVICE_SCHEDULE_H
#define DSDN_COMPUTE_SERVICE_SCHEDULE_H

#include "log/base.h"

struct service_schedule {
    uint64_t minutes, hours, days, months, weekdays; /* a bit for each value; Sunday is 0 */
    bool either_day;                                 /* a match of `days` or of `weekdays` is enough */
    struct dsdn_view command;                        /* a part of the line */
};

/* False: the line is not five fields, or a word such as @daily, and a command; or its date does not exist. */
bool service_schedule_parse(struct dsdn_view line, struct service_schedule *schedule);
/* `minute` counts from the start of 1970. */
bool service_schedule_is_due(const struct service_schedule *schedule, uint64_t minute);

#endif

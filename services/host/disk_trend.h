/* disk_trend.h: how long the free space of a disk lasts.
 *
 * Growth is the fall in free space over the last day, so it includes other users of the disk, and leaves out
 * temporary files.  It is never less than that of an idle host, which is also assumed in the first hour. */
#ifndef DSDN_SERVICES_HOST_DISK_TREND_H
#define DSDN_SERVICES_HOST_DISK_TREND_H

#include <stdint.h>

enum { DISK_TREND_SAMPLES = 25 };

/* Zeroed at first. */
struct disk_trend {
    struct disk_sample {
        uint64_t free_bytes, ms;
    } hourly[DISK_TREND_SAMPLES]; /* a ring */
    uint64_t cnt;                 /* of all samples so far */
};

/* Takes a reading, and returns the seconds that are left. */
uint64_t disk_trend_runway_s(struct disk_trend *d, uint64_t free_bytes, uint64_t now_ms);

#endif

/* meter.h: the progress bar.  Pure functions. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_METER_H
#define DSDN_STORAGE_CLIENT_FOLDERS_METER_H

#include <stdint.h>

enum { METER_CAP = 96, METER_SIZE_CAP = 16, METER_SAMPLES = 16 };

/* Starts zeroed.  It keeps a sample a second, and the rate is the average over those. */
struct meter {
    struct {
        uint64_t ms, done;
    } samples[METER_SAMPLES];
    uint64_t cnt;
};

/* meter_draw writes "[#####-----] 50% 4.2 MiB/s ETA 0:07".  Rate and time appear after the first second.  total is not 0. */
void meter_draw(struct meter *meter, uint64_t now_ms, uint64_t done, uint64_t total, char out[METER_CAP]);

/* meter_size writes "512 B" or "4.2 MiB", and returns out. */
const char *meter_size(uint64_t bytes, char out[METER_SIZE_CAP]);

#endif

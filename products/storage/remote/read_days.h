/* read_days.h: what a key has paid for downloads on each of the last 30 days, in DIR/downloads.KEY.
 *
 * Downloads leave no rows, so the forecast needs this record.  It only serves an estimate: the file is not
 * synced, and failures are ignored.  Amounts are base units. */
#ifndef DSDN_STORAGE_REMOTE_READ_DAYS_H
#define DSDN_STORAGE_REMOTE_READ_DAYS_H

#include <stdint.h>

void read_days_add(const char *dir, const uint8_t key[32], uint64_t now_ms, uint64_t units);
/* The dearest day is left out, since it may not recur.  `dir` may be NULL. */
uint64_t read_days_average(const char *dir, const uint8_t key[32], uint64_t now_ms);

#endif

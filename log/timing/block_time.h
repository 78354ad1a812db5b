/* block_time.h: how fast the primary makes blocks (docs/reference/safe-values.md, "Block time").
 *
 * The protocol counts some periods in heights, but Celestia may change its block time.  Whatever converts
 * between the two gets the block time from here.  No rule of the log depends on it. */
#ifndef DSDN_LOG_TIMING_BLOCK_TIME_H
#define DSDN_LOG_TIMING_BLOCK_TIME_H

#include "log/genesis.h"

enum { BLOCK_TIME_USUAL = 2600 }; /* ms; defaults and limits in heights are written for it */

/* False: that header is not available. */
typedef bool block_time_source(void *self, uint64_t height, uint64_t *time_ms);

/* The median of up to five spans of 200 heights that end at `newest`, so that a halt does not count.
 * 0: there are fewer than three spans. */
uint64_t block_time_measure(uint64_t newest, block_time_source *source, void *self);

/* The block time by which periods are chosen, given a measured one.  One near the usual counts as the usual.
 * So does one under 0.4 s or over 30 s, which only test chains have, and 0. */
uint64_t block_time_nominal(uint64_t measured_ms);

/* The heights that last as long at block_ms as `heights` do at the usual block time. */
uint64_t block_time_scale(uint64_t heights, uint64_t block_ms);

/* The block time for which the defaults of a genesis were scaled; the usual one if they were not. */
uint64_t block_time_of_genesis(const struct dsdn_ev_genesis_declared *g);

#endif

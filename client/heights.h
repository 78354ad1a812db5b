/* heights.h: which DA height the log will have reached at a time.  The founders' changes name an exact
 * height, and the log rejects them once it has passed. */
#ifndef DSDN_CLIENT_HEIGHTS_H
#define DSDN_CLIENT_HEIGHTS_H

#include "client/agent.h"

enum { HEIGHTS_LEAD_MS = 60000 /* for a transaction to reach the log before its height */ };

/* Estimates from the measured block time, or else the average since the genesis.  False: there is neither. */
bool client_height_at(const struct dsdn *a, uint64_t time_ms, uint64_t *height);

/* The first height that a transaction can be expected to reach in time, if it is sent now.  `direct`: by
 * forced inclusion, which the sequencer can delay. */
uint64_t client_height_soon(const struct dsdn *a, bool direct);

#endif

/* duty_read.h: the reads that the network itself needs, which are neither paid nor throttled. */
#ifndef DSDN_SINKS_NODE_DUTY_READ_H
#define DSDN_SINKS_NODE_DUTY_READ_H

#include "statemachine/state.h"

/* `reader` is a node that has or is assigned a replica of the chunk (a row) or of its stripe.  Or it is a
 * node or a validator, and the chunk is an input of a workload; finding that out visits all workloads. */
bool dsdn_read_is_duty(const struct dsdn_state *s, const uint8_t reader[32], uint32_t chunk);
/* Only the first case, for a row of table node. */
bool dsdn_read_is_repair(const struct dsdn_state *s, uint32_t node, uint32_t chunk);

#endif

/* duty_read.h: the reads that a node makes for others.  Those that the network needs are neither paid nor
 * throttled, and a customer can pay for those of its layers. */
#ifndef DSDN_SINKS_NODE_DUTY_READ_H
#define DSDN_SINKS_NODE_DUTY_READ_H

#include "statemachine/state.h"

/* `reader` is a node that has or is assigned a replica of the chunk (a row) or of its stripe.  Or it is a
 * node or a validator, and the chunk is an input of a workload; finding that out visits all workloads. */
bool dsdn_read_is_duty(const struct dsdn_state *s, const uint8_t reader[32], uint32_t chunk);
/* Only the first case, for a row of table node. */
bool dsdn_read_is_repair(const struct dsdn_state *s, uint32_t node, uint32_t chunk);

/* The account for which the node `reader` may need the chunk as part of a layer, or NULL.  That is the buyer
 * of a running contract with the node, if it owns the chunk, or the submitter of a workload that the node
 * runs, if the chunk and the workload's manifest have the same owner. */
const uint8_t *dsdn_read_customer(const struct dsdn_state *s, const uint8_t reader[32], uint32_t chunk);

/* Whether the reader is a node that runs an image for this account now. */
bool dsdn_read_is_for_run(const struct dsdn_state *s, const uint8_t reader[32], const uint8_t submitter[32]);

#endif

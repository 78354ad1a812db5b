/* activity.h: whether a transfer client's leaves are moving.  The time is that of the last dsdn_client_next,
 * since a caller that was busy has not read the answers yet. */
#ifndef DSDN_SINKS_TRANSFER_ACTIVITY_H
#define DSDN_SINKS_TRANSFER_ACTIVITY_H

#include "sinks/transfer/client.h"

/* For how long a node has owed this transfer the answer to a leaf without answering anything; 0 while its
 * round trip explains that. */
uint64_t dsdn_client_silence_ms(const struct dsdn_client *client, dsdn_transfer_id id);

/* Leaves are under way on a long line, at a node that has answered within the last two seconds. */
bool dsdn_client_is_streaming(const struct dsdn_client *client);

#endif

/* tail_request.h: the transfer client's part in a request about a journal tail (sinks/tails/message.h).
 *
 * Such a request does not wait in line behind chunks, and those to one node are sent in order.  A node that
 * has not announced DSDN_FEATURE_TAILS is not asked: the transfer ends with UPGRADE_REQUIRED. */
#ifndef DSDN_SINKS_TRANSFER_TAIL_REQUEST_H
#define DSDN_SINKS_TRANSFER_TAIL_REQUEST_H

#include "sinks/transfer/client.h"

/* All of it is copied. */
struct dsdn_tail_request {
    const uint8_t *node; /* 32 bytes */
    const uint8_t *ask;  /* DSDN_TAIL_ASK_BYTES */
    struct dsdn_view bytes;
    bool is_silent; /* it ends without DONE */
};

/* DONE with code 0 has the answer in `head`, and what came behind it in `bytes`.  With another code the
 * message is only the reason. */
int dsdn_client_tail(struct dsdn_client *client, const struct dsdn_tail_request *request,
                     dsdn_transfer_id *id, struct dsdn_error *error);

#endif

/* reads.h: decides when a node serves a leaf, and who pays for it (docs/formats/transfer.md#paid-downloads).
 * It keeps DATA/credits. */
#ifndef DSDN_STORAGE_NODE_READS_H
#define DSDN_STORAGE_NODE_READS_H

#include "sinks/node/credits.h"
#include "sinks/node/throttle.h"
#include "net/lines.h"

struct node_service;
struct request;
struct dsdn_engine;

struct reads {
    struct dsdn_credits credits;
    struct dsdn_throttle throttle;
    struct reader *readers; /* by the slot of their key */
    bool unsaved, paid;     /* since the last save: anything has changed; a payment has arrived */
    uint64_t saved_ms;
    struct dsdn_trouble saving;
    uint64_t charged_bytes, unpaid_bytes;
};

/* Before the log is opened. */
int reads_open(struct node_service *p, struct dsdn_error *error);
void reads_close(struct node_service *p);
void reads_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch);

/* reads_take gets each admitted request, and passes it to node_request_serve at once or in a later
 * reads_step. */
void reads_take(struct node_service *p, struct request *r);
void reads_step(struct node_service *p);
/* reads_done counts a request that was answered. */
void reads_done(struct node_service *p, const struct request *r);

#endif

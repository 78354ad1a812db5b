/* tails.h: serves the journal tails of owners (sinks/tails/store.h) from DATA/chunks/tails.
 *
 * An owner's confirmation waits for each sync, so tails have workers of their own, which no chunk keeps busy.
 */
#ifndef DSDN_STORAGE_NODE_TAILS_H
#define DSDN_STORAGE_NODE_TAILS_H

#include "sinks/tails/store.h"

struct node_service;
struct request;

struct node_tails {
    struct tail_store *store;        /* NULL: its folder cannot be read */
    struct workers *workers;         /* NULL until the first job */
    struct tail_store_counts counts; /* as of the last step */
    uint64_t measure_ms, tidy_ms;    /* when those are due */
};

/* False: the node keeps no tails in this run, and has logged why.  It can still serve chunks. */
bool node_tails_open(struct node_service *p);
/* It answers the requests that are under way, so the carrier must still be there. */
void node_tails_close(struct node_service *p);
/* Takes an admitted request.  In the end it runs the request's item on the loop, which writes the answer. */
void node_tails_take(struct node_service *p, struct request *r);
void node_tails_step(struct node_service *p);

#endif

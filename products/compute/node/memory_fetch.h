/* memory_fetch.h: fetches a small object into memory: a catalog, or a part of an image's workload. */
#ifndef DSDN_COMPUTE_NODE_MEMORY_FETCH_H
#define DSDN_COMPUTE_NODE_MEMORY_FETCH_H

#include "products/storage/files/object_fetch.h"

struct node_service;

/* It must not move while it is open.  Zeroed, it is closed. */
struct memory_fetch {
    struct node_service *program; /* NULL: closed */
    uint8_t object[32];
    struct dsdn_object_fetch transfer;
    int fd;                 /* a file in memory */
    struct dsdn_view bytes; /* its content, once it is complete */
    bool is_private;        /* the object was encrypted, and the node's key opened it */
    bool is_unusable;       /* after a failure: it is not a file that this node can open */
};

/* A zero object is an empty file.  `name` is for messages.  Close it after a failure too. */
int memory_fetch_open(struct memory_fetch *f, struct node_service *p, const uint8_t object[32],
                      const char *name, uint64_t limit, struct dsdn_error *error);
/* AGAIN until it is complete. */
int memory_fetch_step(struct memory_fetch *f, struct dsdn_error *error);
/* False: the transfer is somebody else's. */
bool memory_fetch_take(struct memory_fetch *f, const struct dsdn_client_out *out);
void memory_fetch_close(struct memory_fetch *f);

#endif

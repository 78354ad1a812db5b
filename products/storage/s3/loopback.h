/* loopback.h: an S3 server inside a command, for one bucket.  It listens on a free port of 127.0.0.1, and has
 * one random access key that ends with it. */
#ifndef DSDN_STORAGE_S3_LOOPBACK_H
#define DSDN_STORAGE_S3_LOOPBACK_H

#include "products/storage/s3/api.h"

/* It stays in place while it is open.  Callers may read the first group. */
struct s3_loopback {
    struct s3_key key;
    uint16_t port;
    struct s3_api *api;

    /* As in s3_api_options.  Callers may set these two while it is open. */
    bool (*postpones)(void *postponer, const char *key);
    void *postponer;

    uv_loop_t loop;
    struct dsdn_server *server;
    struct s3_keys keys;
    char owner[65];
};

/* The bucket may be an earlier or a recovered state, and outlives the server. */
int s3_loopback_open(struct s3_loopback *s, struct space *space, struct bucket *bucket, bool writes,
                     struct dsdn_error *error);
/* It waits for a few milliseconds at most.  The caller steps the space between two turns. */
void s3_loopback_turn(struct s3_loopback *s);
void s3_loopback_close(struct s3_loopback *s);

#endif

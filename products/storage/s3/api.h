/* api.h: the S3 operations on the buckets of a space (docs/reference/s3.md).
 *
 *     s3_api_new(&options, &api, &error);
 *     dsdn_server_new(&(struct dsdn_server_options){.routes = s3_api_routes, .self = api, .bulk = true, ...}, ...);
 *     in every turn of the loop, after its I/O and after workers_done, and every 100 ms:
 *         if (space_step(space, ...)) s3_api_wake(api), and turn again without sleeping
 *
 * To end, in this order: dsdn_server_free, workers_free, s3_api_free, space_close. */
#ifndef DSDN_STORAGE_S3_API_H
#define DSDN_STORAGE_S3_API_H

#include "net/server/server.h"
#include "net/workers.h"
#include "products/storage/buckets/space.h"
#include "products/storage/formats/s3/access.h"

/* When a write is answered. */
enum s3_ack {
    S3_ACK_AUTO,   /* at BUCKET_NODES; a conditional write at BUCKET_LOG */
    S3_ACK_SPOOL,  /* always at BUCKET_SPOOL */
    S3_ACK_LOG,    /* at BUCKET_LOG, except for the parts of an upload */
    S3_ACK_NODES,  /* likewise at BUCKET_NODES */
    S3_ACK_SEALED, /* likewise at BUCKET_SEALED */
};

/* Strings and pointers outlive the API. */
struct s3_api_options {
    struct space *space;
    struct bucket *only;  /* not NULL: the one bucket that is served, in whichever state this handle shows */
    struct workers *jobs; /* NULL: large bodies are processed on the loop too */
    enum s3_ack ack;
    const char *domains;             /* NULL, or a comma-separated list: BUCKET.DOMAIN names a bucket */
    bool https;                      /* clients use TLS, to this server or to a proxy */
    const char *tolerated;           /* NULL, or comma-separated headers and elements that are ignored instead of refused */
    const char *owner;               /* the ID of the owner in ACLs and listings: the space's public key in hex */
    struct bucket_settings defaults; /* enc, copies, keep_ms and features of new buckets */
    uint64_t wait_ms;                /* how long a request waits without progress before 503 SlowDown; 0: 50 s */
    uint64_t wait_log_ms;            /* ... and how long for a write to be durable above BUCKET_SPOOL; 0: five minutes */
    uint64_t public_bytes;           /* that requests without a signature may read in a day; 0: they are refused */

    void *self;
    /* The current access keys.  Called for each request; the result is not kept. */
    const struct s3_keys *(*keys)(void *self);
    /* Answers POST / and GET /?Action=..., whose signature is not checked.  `params` are those of the form and of the query, valid
     * during the call.  r->state and r->gone are free for its use, so it may answer later.  NULL: 501. */
    void (*sts)(void *self, struct dsdn_request *r, const struct dsdn_pair *params, size_t cnt);
    /* Called when a request begins to wait: space_step is due, but must not be called from here.  May be NULL if the loop
     * calls it before it sleeps. */
    void (*wrote)(void *self);
    /* Called for each answer with a status of 500 or above, and for a download that breaks off.  May be NULL. */
    void (*failed)(void *self, const char *operation, const char *message);
    /* If it returns true, a deletion of that key is answered as done, and left to the caller.  May be NULL. */
    bool (*postpones)(void *self, const char *key);
};

struct s3_api;

int s3_api_new(const struct s3_api_options *options, struct s3_api **api, struct dsdn_error *error);
void s3_api_free(struct s3_api *api);

/* One route that takes every request, and the end of the table.  Its handlers take the API as `self`. */
extern const struct dsdn_route s3_api_routes[2];

/* s3_api_wake lets the requests go on that wait for the space. */
void s3_api_wake(struct s3_api *api);

/* Since the start. */
struct s3_api_stats {
    uint64_t answers[6];                 /* by the first digit of the status; [0]: the client left before it */
    uint64_t received_bytes, sent_bytes; /* of objects */
    uint64_t slowed;                     /* answers with SlowDown */
    uint32_t active, waiting;            /* requests now, and those of them that wait for the space */
    uint64_t unfunded;                   /* writes refused because the space cannot pay */
};
struct s3_api_stats s3_api_stats(const struct s3_api *api);
/* s3_api_operations calls `each` for every operation, with its name ("PutObject") and how often it was requested. */
void s3_api_operations(const struct s3_api *api, void (*each)(void *self, const char *name, uint64_t cnt), void *self);

#endif

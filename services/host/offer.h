/* offer.h: what a coordinator offers to followers that join: GET /genesis, /network and /checkpoints/... (docs/explanation/checkpoints.md).
 * Everything here blocks, and nothing here is verified unless it says so. */
#ifndef DSDN_SERVICES_HOST_OFFER_H
#define DSDN_SERVICES_HOST_OFFER_H

#include "net/http.h"
#include "log/genesis.h"
#include "sinks/join/signers.h"

#include <stdatomic.h>

enum { OFFER_CHECKPOINTS_MAX = 256, OFFER_URL_CAP = 1024 };

struct offer_requests;

struct offer_source {
    const char *url;              /* of the coordinator, without a slash at the end */
    const atomic_bool *cancelled; /* once it is set, calls end with INTERRUPTED; may be NULL */
    const struct offer_requests *requests; /* for join_fetch */
    void *self;                            /* theirs */
};

struct offered_checkpoint {
    struct dsdn_declared declared;
    uint64_t bytes, height, time_ms; /* of the file; of its newest batch: the Celestia origin, and the time */
};

struct offer {
    uint8_t genesis[32];
    char public_da[OFFER_URL_CAP];       /* "": none */
    uint8_t batch[DSDN_BATCH_FIXED_LEN]; /* header and signature of the newest batch, if has_batch */
    bool has_batch;
    struct offered_checkpoint checkpoints[OFFER_CHECKPOINTS_MAX]; /* newest first */
    uint32_t cnt;
};

/* Errors: IO when there is no answer or an HTTP error, NOT_FOUND for 404, MALFORMED.  They do not name the URL. */
int offer_read(const struct offer_source *source, struct offer *offer, struct dsdn_error *error);

/* How a source is asked: over HTTP, or through the peer network (join_peers.c). */
struct offer_requests {
    int (*read)(const struct offer_source *source, struct offer *offer, struct dsdn_error *error);
    int (*declarations)(const struct offer_source *source, uint64_t sequence, struct dsdn_buffer *declarations, struct dsdn_error *error);
    /* Writes the checkpoint to `path`, in pieces. */
    int (*download)(const struct offer_source *source, const struct offered_checkpoint *checkpoint, const char *path,
                    struct dsdn_error *error);
};

extern const struct offer_requests offer_over_http;

/* offer_check_space: NO_SPACE if a download of that size into this file would take more than a third of the free space. */
int offer_check_space(int fd, uint64_t bytes, struct dsdn_error *error);

/* offer_is_url: the text starts with http:// or https://. */
bool offer_is_url(const char *text);

/* offer_genesis reads a genesis from a file or a URL; a URL without a path means that server's /genesis.  `pinned` is
 * NULL or the hash that it must have, in hex (WRONG_GENESIS).  After a success the caller frees both results. */
int offer_genesis(const char *from, const char *pinned, struct dsdn_buffer *text, struct dsdn_genesis *genesis,
                  struct dsdn_error *error);

#endif

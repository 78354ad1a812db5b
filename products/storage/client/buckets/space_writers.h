/* space_writers.h: asks the other writers of a space for what they have acknowledged and the network may
 * lack.
 *
 * The log names the writer of a bucket but not its address, and names none before the first commit.  So all
 * known gateways are asked: those of the home (gateways.h), of DSDN_S3_DATA, DSDN_S3_ENDPOINT and
 * AWS_ENDPOINT_URL, and if a writer is still missing, the one at the default address. */
#ifndef DSDN_CLIENT_SPACE_WRITERS_H
#define DSDN_CLIENT_SPACE_WRITERS_H

#include "products/storage/client/buckets/space.h"

struct writers_query {
    const char *bucket;   /* NULL: all */
    const char *endpoint; /* NULL, or a URL that must answer.  The home then records it */
    bool flushes; /* the gateways commit their writes.  The space is open for writing, and has been flushed */
    bool lenient; /* a missing confirmation is only a warning */
    char *(*variable)(const char *name); /* reads the environment, which the library leaves to its caller */
    /* If set, it is called for each gateway that has been flushed, with its directory or URL. */
    void (*flushed)(void *self, const struct bucket_writer *writer, const char *place);
    void *self;
    bool takes_over; /* the caller then recovers the bucket's tail, so a writer that has one need not answer */
};

/* What a command that reads does not see in its own space. */
struct writers_backlog {
    uint64_t unpublished_cnt, unpublished_age_ms, unstored_bytes;
    bool unknown; /* a writer has not answered */
};

/* INCOMPLETE: a writer cannot be asked, or after a flush, some data has no live copy.  backlog may be NULL.
 */
int client_space_ask_writers(struct client_space *s, const struct writers_query *query,
                             struct writers_backlog *backlog, struct dsdn_error *error);

/* As client_space_await_gateway, for the gateway at a directory or URL; "": none (space_gateway.c). */
int client_space_await_at(struct client_space *s, const char *where, struct dsdn_error *error);

#endif

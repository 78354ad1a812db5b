/* raw.h: public objects that are one chunk without a manifest, so that the log's root is that of their bytes.  The factors of a matrix
 * product are stored so.  Call these between agent_begin and agent_end. */
#ifndef DSDN_CLIENT_RAW_H
#define DSDN_CLIENT_RAW_H

#include "client/money/quote.h"

struct raw_object {
    struct dsdn_view bytes;       /* 1 to DSDN_CHUNK_MAX; the caller's */
    struct dsdn_file_chunk chunk; /* chunk.content is also the object's ID */
    uint8_t hashes[32 * DSDN_LEAVES_MAX];

    /* While it is stored. */
    bool pushing;
    uint32_t attempts;
    uint64_t retry_ms;
};

/* client_raw_prepare hashes the bytes. */
void client_raw_prepare(struct raw_object *o, struct dsdn_view bytes);

/* Objects with different contents.  Of `put`, only the copies and the days count. */
struct raw_upload {
    struct raw_object *objects;
    size_t cnt;
    struct dsdn_put_options put;
};

/* client_raw_quote covers those that the log does not have. */
void client_raw_quote(const struct dsdn *a, const struct raw_upload *u, struct quote *q);

/* client_raw_store pays rent and returns once each object has a live replica.  It needs a call that writes. */
int client_raw_store(struct dsdn *a, const struct raw_upload *u, struct dsdn_error *error);

/* client_raw_transfer downloads a whole chunk, or a result that a node serves like one.  `what` names it in messages.  *bytes is for
 * free(), also after a failure. */
int client_raw_transfer(struct dsdn *a, const struct dsdn_fetch *ask, const char *what, uint8_t **bytes, struct dsdn_error *error);

/* client_raw_size asks one node for the size of such a chunk or result; 0: it does not have it. */
int client_raw_size(struct dsdn *a, const struct dsdn_fetch *ask, uint32_t *size, struct dsdn_error *error);

/* client_raw_fetch is client_raw_transfer with the live replicas of a chunk in the log, and verifies the bytes.  NOT_FOUND: it has none. */
int client_raw_fetch(struct dsdn *a, const uint8_t chunk[32], const char *what, uint8_t **bytes, struct dsdn_error *error);

#endif

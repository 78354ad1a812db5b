/* responses.h: reads the JSON responses of Avail's light client and full node.  Each function fails with MALFORMED. */
#ifndef DSDN_ADAPTERS_AVAIL_RESPONSES_H
#define DSDN_ADAPTERS_AVAIL_RESPONSES_H

#include "log/batch.h"
#include "log/source.h"

#define AVAIL_SLOT_MS 20000u

/* GET /v2/status */
struct avail_status {
    uint64_t app_id;          /* 0: the light client is not in app mode */
    uint64_t latest;          /* the newest finalized block */
    uint64_t sampled;         /* the newest block that it has sampled, after its block_processing_delay; 0: none */
    struct dsdn_view network; /* "URL/VERSION/SPEC" of its full node, within the body; may be empty */
};
int avail_read_status(struct dsdn_view body, struct avail_status *status, struct dsdn_error *error);

/* GET /v2/blocks/N */
enum avail_block_state {
    AVAIL_BLOCK_PENDING,
    AVAIL_BLOCK_DONE,       /* its data is served */
    AVAIL_BLOCK_UNAVAILABLE /* the light client will never process it */
};
int avail_read_block(struct dsdn_view body, enum avail_block_state *state, struct dsdn_error *error);

/* GET /v2/blocks/N/header */
struct avail_header {
    uint64_t number;
    uint64_t time_ms; /* the start of its BABE slot; `received_at` is not used, because it differs between light clients */
    uint8_t hash[32], parent[32];
    bool has_data; /* of the application */
};
int avail_read_header(struct dsdn_view body, uint64_t app_id, struct avail_header *header, struct dsdn_error *error);

/* GET /v2/blocks/N/data.  Replaces *list by the data of each transaction (parts.h); it is empty for one that has none.
 * Also NO_MEMORY. */
int avail_read_data(struct dsdn_view body, struct dsdn_buffer *list, struct dsdn_error *error);

/* POST /v2/submit */
int avail_read_submitted(struct dsdn_view body, uint64_t *block, struct dsdn_error *error);

/* A full node's results: a block hash, and a header, whose hash is computed.  AGAIN: it returned null or an error. */
int avail_read_rpc_hash(struct dsdn_view body, uint8_t hash[32], struct dsdn_error *error);
int avail_read_rpc_header(struct dsdn_view body, uint64_t app_id, struct avail_header *header, struct dsdn_error *error);

#endif

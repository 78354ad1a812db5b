/* full_node.h: reads finalized headers from the JSON-RPC API of an Avail full node.
 *
 * The light client serves the header only of a block that it received live, not of one that it synced afterwards. */
#ifndef DSDN_ADAPTERS_AVAIL_FULL_NODE_H
#define DSDN_ADAPTERS_AVAIL_FULL_NODE_H

#include "adapters/avail/client.h"
#include "adapters/avail/responses.h"

#define AVAIL_RPC_VARIABLE "DA_AVAIL_RPC_URL"

/* Zero it before use. */
struct avail_full_node {
    char url[DSDN_PRIMARY_URL_MAX + 1]; /* empty: none is known */
    char request[160];                  /* the body to send next; empty: the header has been read */
    /* private */
    bool configured, has_hash;
    uint64_t wanted, finalized;
    uint8_t hash[32];
};

/* Uses the node that AVAIL_RPC_VARIABLE names, if it is set.  USAGE. */
int avail_full_node_configure(struct avail_full_node *n, struct dsdn_error *error);

/* Otherwise uses the light client's node.  network: as in struct avail_status. */
void avail_full_node_discover(struct avail_full_node *n, struct dsdn_view network);

/* After begin, send n->request and pass the response to take, until the request is empty.  *header is then the wanted one.
 * AGAIN: the node lacks the block.  MALFORMED. */
void avail_full_node_begin(struct avail_full_node *n, uint64_t block);
int avail_full_node_take(struct avail_full_node *n, struct dsdn_view body, uint64_t app_id, struct avail_header *header,
                         struct dsdn_error *error);

#endif

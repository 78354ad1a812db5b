/* matrix_fetch.h: copies one matrix of a workload from other nodes into the workload's folder. */
#ifndef DSDN_COMPUTE_NODE_MATRIX_FETCH_H
#define DSDN_COMPUTE_NODE_MATRIX_FETCH_H

#include "products/compute/node/compute.h"
#include "products/network/node/private.h"

struct matrix_fetch {
    bool is_open; /* the file and the transfer */
    int fd;
    char path[4096];
    dsdn_transfer_id transfer;
    struct dsdn_error error; /* of the transfer that ended last */
};

/* matrix_fetch_begin starts the transfer of A (COMPUTE_MODULE), the transpose of B (COMPUTE_INPUT) or the committed product
 * (COMPUTE_STORE).  Its outputs carry `user`. */
int matrix_fetch_begin(struct matrix_fetch *f, struct node_service *p, const uint8_t workload[32], const char *folder,
                       enum compute_part part, void *user, struct dsdn_error *error);

/* matrix_fetch_take returns true when the transfer has ended.  If it failed, f->error says why and the file is removed. */
bool matrix_fetch_take(struct matrix_fetch *f, const struct dsdn_client_out *out);

/* matrix_fetch_abandon closes and removes an unfinished file.  The caller stops the transfer. */
void matrix_fetch_abandon(struct matrix_fetch *f);

#endif

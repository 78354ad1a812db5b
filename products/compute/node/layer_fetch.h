/* layer_fetch.h: streams one layer from its holders into a file.  The loop verifies, and a worker writes. */
#ifndef DSDN_COMPUTE_NODE_LAYER_FETCH_H
#define DSDN_COMPUTE_NODE_LAYER_FETCH_H

#include "products/compute/images/layer.h"

struct dsdn_client_out;
struct layer_fetch;
struct node_service;
struct workers;

/* `layer` and `path` must stay valid.  Free *out after a failure too. */
int layer_fetch_begin(struct node_service *p, struct workers *writers, const struct dsdn_layer *layer,
                      const char *path, struct layer_fetch **out, struct dsdn_error *error);
/* AGAIN until the file is complete and has the layer's hash.  CHECKSUM: the object is not that layer. */
int layer_fetch_step(struct layer_fetch *f, struct dsdn_error *error);
/* False: the transfer is somebody else's. */
bool layer_fetch_take(struct layer_fetch *f, const struct dsdn_client_out *out);
uint64_t layer_fetch_written(const struct layer_fetch *f);
/* Leaves the file.  Accepts NULL. */
void layer_fetch_free(struct layer_fetch *f);

#endif

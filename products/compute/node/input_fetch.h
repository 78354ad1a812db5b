/* input_fetch.h: fetches the files of a listing (products/storage/buckets/listing.h) into the layer cache.
 *
 * The log does not link a run to the buckets that it reads.  So each fetch has sessions of its own, in which
 * it tells the holders whose run it serves, and they charge that account. */
#ifndef DSDN_COMPUTE_NODE_INPUT_FETCH_H
#define DSDN_COMPUTE_NODE_INPUT_FETCH_H

#include "products/storage/buckets/listing.h"

struct input_fetch;
struct node_service;

/* It writes a folder or an EROFS file.  The caller closes the listing, and frees *out after a failure too. */
int input_fetch_begin(struct node_service *p, struct workers *writers, struct listing *listing,
                      const uint8_t customer[32], bool is_tree, const char *path, struct input_fetch **out,
                      struct dsdn_error *error);
/* AGAIN until all files are complete. */
int input_fetch_step(struct input_fetch *f, struct dsdn_error *error);
uint64_t input_fetch_done(const struct input_fetch *f);
/* Leaves the files.  Accepts NULL. */
void input_fetch_free(struct input_fetch *f);

#endif

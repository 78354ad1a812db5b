/* image_workload.h: takes a workload of kind 5 from its assignment to its result: machine, parts, layers,
 * memory, and the process that runs it.  What is cheap to refuse is checked first. */
#ifndef DSDN_COMPUTE_NODE_IMAGE_WORKLOAD_H
#define DSDN_COMPUTE_NODE_IMAGE_WORKLOAD_H

#include "products/compute/node/compute.h"

struct dsdn_client_out;
struct image_workload;
struct node_service;

struct image_failure {
    enum dsdn_node_failed why;
    bool is_final; /* another try on this node would fail alike */
    struct dsdn_error error;
};

/* Copies its arguments.  `objects` has 32 bytes for each part.  NULL without memory. */
struct image_workload *image_workload_new(struct node_service *p, const uint8_t workload[32],
                                          const char *folder, const struct compute_order *order,
                                          const void *objects);
/* AGAIN until the folder has the result. */
int image_workload_step(struct image_workload *w, struct image_failure *failure);
bool image_workload_take(struct image_workload *w, const struct dsdn_client_out *out);
/* What it may take of the host's memory; 0 until it runs. */
uint64_t image_workload_memory_mb(const struct image_workload *w);
/* Stops it.  Accepts NULL. */
void image_workload_free(struct image_workload *w);

#endif

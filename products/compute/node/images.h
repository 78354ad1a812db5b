/* images.h: whether and how this node runs images, and the memory that its workloads and services share.
 *
 * The node follows a publisher's catalog, fetches its machines and tests itself.  Only then does it declare
 * images. */
#ifndef DSDN_COMPUTE_NODE_IMAGES_H
#define DSDN_COMPUTE_NODE_IMAGES_H

#include "products/compute/node/layers.h"
#include "products/compute/runtimes/image/run.h"

struct dsdn_catalog_machine;
struct dsdn_client_out;
struct figure;
struct health;

/* OK if the node can run images, and AGAIN while it is finding out.  Otherwise the error says what is
 * missing. */
int images_status(const struct node_service *p, struct dsdn_error *error);

/* How fast runs and services run, once the status is OK. */
enum dsdn_run_mode images_fast_mode(const struct node_service *p);
/* The file of the machine for that mode, valid during this turn of the loop; NULL for the sandbox. */
const char *images_fast_machine(const struct node_service *p);

/* Finds the machine of an exact run in the catalog.  AGAIN: a new catalog is being fetched.  NOT_FOUND. */
int images_find_machine(struct node_service *p, const uint8_t hash[32], struct dsdn_catalog_machine *found,
                        struct dsdn_error *error);

/* A run failed through a fault of this host, so the self-test is repeated soon. */
void images_recheck(struct node_service *p);

/* For services, as counted by dsdn_run_host_mb.  False if that much is not free now. */
bool images_reserve_memory(struct node_service *p, uint64_t memory_mb);
void images_release_memory(struct node_service *p, uint64_t memory_mb);
/* What services leave for all workloads together. */
uint64_t images_workload_memory_mb(const struct node_service *p);

/* ---- for the loop; these include the layer cache, and do nothing without --compute-images ---- */

int images_open(struct node_service *p, struct dsdn_error *error);
void images_close(struct node_service *p);
void images_step(struct node_service *p);
/* False: the transfer is somebody else's. */
bool images_take(struct node_service *p, const struct dsdn_client_out *out);
void images_health(const struct node_service *p, struct health *h);

enum { IMAGES_FIGURES = 7 };
void images_figures(const struct node_service *p, struct figure *out);

#endif

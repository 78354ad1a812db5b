/* images.h: whether and how this node runs images, and the memory that its workloads and services share. */
#ifndef DSDN_SERVICES_NODE_IMAGES_H
#define DSDN_SERVICES_NODE_IMAGES_H

#include "services/node/layers.h"

/* OK if the node can run images, and AGAIN while it is finding out.  Otherwise the error says what is
 * missing. */
int images_status(const struct node_service *p, struct dsdn_error *error);

/* Whether fast runs and services use KVM, and so need LAYERS_FILES. */
bool images_use_kvm(const struct node_service *p);

/* False if that much is not free now. */
bool images_reserve_memory(struct node_service *p, uint32_t memory_mb);
void images_release_memory(struct node_service *p, uint32_t memory_mb);

#endif

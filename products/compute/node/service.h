/* service.h: hosts long-running services in the slots of contracts (docs/explanation/services.md).  All of it
 * does nothing on a node that runs no images. */
#ifndef DSDN_COMPUTE_NODE_SERVICE_H
#define DSDN_COMPUTE_NODE_SERVICE_H

#include "log/error.h"

struct dsdn_prepared;
struct dsdn_text;
struct node_service;

/* After the node's listener and its layer cache are open, and before they are closed. */
int hosting_open(struct node_service *p, struct dsdn_error *error);
void hosting_close(struct node_service *p);

/* Whenever the loop wakes. */
void hosting_step(struct node_service *p);
void hosting_applied(struct node_service *p, const struct dsdn_prepared *batch);
/* Writes the member "services" into an open object. */
void hosting_write_status(const struct node_service *p, struct dsdn_text *t);

/* Callbacks of struct service; self is the node_service. */
bool hosting_draining(void *self);
void hosting_write_metrics(const void *self, struct dsdn_text *t);

#endif

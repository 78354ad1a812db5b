/* shed.h: moves replicas to emptier nodes until this one is down to a given fill (docs/reference/node-disks.md).
 *
 * A released replica stays until its successor is proved, but loses its protection, and the sequencer could steer the successor.  So
 * only a few are released at a time, and the first one that goes to an unexpected node ends the run. */
#ifndef DSDN_STORAGE_NODE_SHED_H
#define DSDN_STORAGE_NODE_SHED_H

#include "log/json.h"

struct node_service;

/* shed_open resumes a run that a restart has interrupted. */
int shed_open(struct node_service *p, struct dsdn_error *error);
/* shed_start replaces the target of a run that is under way.  at_once: it does not wait for a receipt.  The node has a state. */
int shed_start(struct node_service *p, uint32_t percent, bool at_once, struct dsdn_error *error);
/* shed_step is one of the duties. */
void shed_step(struct node_service *p);
void shed_close(struct node_service *p);

/* 0 unless a run is under way. */
uint64_t shed_remaining(const struct node_service *p);
/* shed_write writes the members "state", "remaining" and "message". */
void shed_write(const struct node_service *p, struct dsdn_text *t);

#endif

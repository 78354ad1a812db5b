/* joining_routes.h: serves the genesis and the host's checkpoints (docs/explanation/checkpoints.md). */
#ifndef DSDN_SERVICES_SEQUENCER_JOINING_ROUTES_H
#define DSDN_SERVICES_SEQUENCER_JOINING_ROUTES_H

#include "net/server/server.h"

struct sequencer;

/* Comes before the log is opened. */
int joining_routes_open(struct sequencer *seq, struct dsdn_error *error);

/* Handlers; self is the sequencer. */
void joining_genesis(void *self, struct dsdn_request *r);
void joining_network(void *self, struct dsdn_request *r);
void joining_checkpoint(void *self, struct dsdn_request *r);
void joining_declarations(void *self, struct dsdn_request *r);
void joining_snapshots(void *self, struct dsdn_request *r);
void joining_snapshot(void *self, struct dsdn_request *r);

#endif

/* joining.h: a coordinator's part in letting followers join (docs/explanation/checkpoints.md): it declares roots, and keeps
 * the declared checkpoints. */
#ifndef DSDN_NETWORK_COORDINATOR_JOINING_H
#define DSDN_NETWORK_COORDINATOR_JOINING_H

#include "services/host/coordinators.h"
#include "roles/dsdn.h"
#include "sinks/join/declare.h"

struct coordinator;

struct joining {
    struct dsdn_declared due; /* what `event` points into */
    struct dsdn_ev_checkpoint_declared event;
    struct dsdn_declarer declarer; /* of the member's or the sequencer's key, as a validator */
    struct coordinators others;    /* --coordinator, then the other members */
};

/* joining_open comes before the log is opened. */
int joining_open(struct coordinator *c, struct dsdn_error *error);

/* joining_declare submits this key's declaration of a state root, as a validator. */
void joining_declare(struct coordinator *c);

/* joining_turn updates the coordinators that the follower asks for a checkpoint. */
void joining_turn(struct coordinator *c);

/* joining_say is dsdn_authority_options.also; self is the coordinator.  Markers of an outage go first. */
bool joining_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields);

#endif

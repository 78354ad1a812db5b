/* joining.h: a coordinator's part in letting followers join (docs/explanation/checkpoints.md): it declares roots, and serves the genesis
 * and the declared checkpoints. */
#ifndef DSDN_SERVICES_COORDINATOR_JOINING_H
#define DSDN_SERVICES_COORDINATOR_JOINING_H

#include "services/coordinator/checkpoints.h"
#include "services/host/join.h"
#include "net/server.h"
#include "roles/dsdn.h"
#include "sinks/join/declare.h"

struct coordinator;

struct joining {
    struct checkpoints checkpoints;
    struct dsdn_text genesis; /* as GET /genesis sends it */
    struct dsdn_declared due; /* what `event` points into */
    struct dsdn_ev_checkpoint_declared event;
    struct dsdn_declarer declarer; /* of the member's or the sequencer's key, as a validator */
    struct coordinators others;    /* --coordinator, then the other members */
    struct join join;              /* when this coordinator was away for too long itself */
    bool restart;                  /* it has switched to a checkpoint: everything is opened again */
};

/* joining_open comes before the log is opened. */
int joining_open(struct coordinator *c, struct dsdn_error *error);
void joining_close(struct coordinator *c);

/* joining_turn submits this key's declaration as a validator, and switches to another coordinator's checkpoint when
 * Celestia cannot be read on. */
int joining_turn(struct coordinator *c, struct dsdn_error *error);

/* joining_takes_over is called when a height cannot be read.  True: another coordinator is asked for a checkpoint. */
bool joining_takes_over(struct coordinator *c, enum dsdn_da_answer answer, struct dsdn_error *why);

/* joining_say is dsdn_authority_options.also; self is the coordinator.  Markers of an outage go first. */
bool joining_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields);

/* joining_routes.c; self is the struct serve. */
void joining_genesis(void *self, struct dsdn_request *r);
void joining_network(void *self, struct dsdn_request *r);
void joining_checkpoint(void *self, struct dsdn_request *r);
void joining_declarations(void *self, struct dsdn_request *r);

#define JOINING_ROUTES                                                                                       \
    {.method = "GET", .path = "/genesis", .answer = joining_genesis},                                        \
        {.method = "GET", .path = "/network", .answer = joining_network},                                    \
        {.method = "GET",                                                                                    \
         .path = "/checkpoints/{sequence}",                                                                  \
         .answer = joining_checkpoint,                                                                       \
         .params = {{"sequence", DSDN_PARAM_U64}, {"from", DSDN_PARAM_U64}, {"bytes", DSDN_PARAM_U64}}},     \
    {                                                                                                        \
        .method = "GET", .path = "/checkpoints/{sequence}/declarations", .answer = joining_declarations,     \
        .params = {{"sequence", DSDN_PARAM_U64}},                                                            \
    }

#endif

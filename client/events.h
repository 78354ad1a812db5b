/* events.h: submits events that the user wrote or chose, and which may therefore change parameters. */
#ifndef DSDN_CLIENT_EVENTS_H
#define DSDN_CLIENT_EVENTS_H

#include "client/agent.h"
#include "sinks/safety/safety.h"

struct send_options {
    bool unsafe; /* only warn of unsafe parameter values */
    bool direct; /* by forced inclusion */
    const char *reference; /* may be NULL; not with `direct` */
    uint64_t *first;       /* with a reference: as for client_send_once */
};

/* ---- submit.c ---- */

/* client_safety is the check against the client's log, valid until its next turn. */
struct safety client_safety(struct dsdn *a, bool unsafe);

/* client_submit_events is dsdn_submit_events with options. */
int client_submit_events(struct dsdn *a, struct dsdn_view json, struct send_options options,
                         struct dsdn_submitted *submitted, struct dsdn_error *error);

/* ---- direct.c ---- */

/* client_send_direct is agent_send by way of the DA layer, where the sequencer cannot leave it out. */
int client_send_direct(struct dsdn *a, const struct dsdn_draft *draft, struct dsdn_error *error);
int client_send_direct_signed(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error);

#endif

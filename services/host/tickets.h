/* tickets.h: the one builder of tickets for a running network.  The caller names the network and its peers.
 * What a newcomer is to trust comes from here, and is only what this process has verified. */
#ifndef DSDN_SERVICES_HOST_TICKETS_H
#define DSDN_SERVICES_HOST_TICKETS_H

#include "adapters/tickets/ticket.h"
#include "sinks/join/signers.h"

struct checkpoints;
struct follower;
struct p2p;

struct ticket_issuer {
    const struct follower *follower; /* NULL: a bootstrap node */
    const struct p2p *p2p;           /* NULL: the follower has no peers */
    const struct checkpoints *kept;  /* NULL: it serves no checkpoints */
};

/* Adds the header, the checkpoint and the signers to *ticket, and formats it. */
int ticket_issue(const struct ticket_issuer *issuer, struct ticket *ticket, char text[TICKET_TEXT_CAP],
                 struct dsdn_error *error);

/* The signers that a ticket names.  The caller frees *out. */
int ticket_read_signers(const struct ticket_signers *named, const uint8_t genesis[32],
                        struct dsdn_signers *out, struct dsdn_error *error);

#endif

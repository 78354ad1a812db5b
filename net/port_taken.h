/* port_taken.h: advice for a listener whose port another process has. */
#ifndef DSDN_NET_PORT_TAKEN_H
#define DSDN_NET_PORT_TAKEN_H

#include "log/error.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* The default of both dsdn-node --listen and dsdn-dag-node --http. */
#define PORT_OF_BOTH_NODES ":45840"

/* Appends the advice to the error of a failed listen, if its cause is that the port is taken. */
static inline void advise_if_port_taken(struct dsdn_error *error, const char *advice)
{
    if (!error || !strstr(error->message, strerrordesc_np(EADDRINUSE))) return;
    const size_t len = strlen(error->message);
    (void)snprintf(error->message + len, sizeof error->message - len, "; %s", advice);
}

#endif

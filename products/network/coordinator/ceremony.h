/* ceremony.h: distributed key generation for a network's first committee (`dsdn-coordinator ceremony`).  Each member runs it on
 * its own machine. */
#ifndef DSDN_NETWORK_COORDINATOR_CEREMONY_H
#define DSDN_NETWORK_COORDINATOR_CEREMONY_H

#include "products/network/coordinator/roster.h"

struct ceremony_options {
    const char *key, *passphrase; /* files; passphrase NULL: the share is encrypted with the key */
    const char *share, *output;   /* files to create: this member's key share, and the committee */
    const char *seat;             /* HOST:PORT to listen on; NULL: this member's address in the roster */
    uint16_t threshold;           /* 0: more than two thirds */
    bool quiet;
    uint32_t timeout_ms; /* after which it fails with AGAIN; 0: it waits for ever */
};

/* *roster lists the members and their addresses, and receives the result.  *share_index: this member's. */
int ceremony_run(const struct ceremony_options *options, struct roster *roster, uint32_t *share_index, struct dsdn_error *error);

#endif

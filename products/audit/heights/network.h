/* network.h: the sources of heights on the network: a Celestia node, and the peers that a ticket names. */
#ifndef DSDN_AUDIT_HEIGHTS_NETWORK_H
#define DSDN_AUDIT_HEIGHTS_NETWORK_H

#include "products/audit/heights/source.h"

/* A ticket, or the name of an installed network file. */
bool peers_named(const char *name);
/* The height of the trusted header that it names; 0: none. */
uint64_t peers_header_height(const char *name);

/* As celestia_open, for a ticket. */
int peers_open(struct input *in, const struct audit_options *options, struct dsdn_error *error);

/* These open a source for a caller that has a follower of its own; `begin` must see that follower.  Its heights come with their
 * proofs.  A node gives the step of every height beside the proof, unchecked; peers give a few, verified.
 * *genesis lives as long as the source.  Close the source after a failure too. */
int node_source_open(const char *name, const struct audit_options *options, struct height_source **source,
                     const struct dsdn_genesis **genesis, struct dsdn_error *error);
int peers_source_open(const char *name, const struct audit_options *options, struct height_source **source,
                      const struct dsdn_genesis **genesis, struct dsdn_error *error);

#endif

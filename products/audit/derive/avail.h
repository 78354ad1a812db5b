/* avail.h: the log of a network on Avail, read from a light client.  That passes on no proofs, so the source is an ordinary log
 * directory, and no assurance above "authorised" is claimed for it. */
#ifndef DSDN_AUDIT_AVAIL_H
#define DSDN_AUDIT_AVAIL_H

#include "products/audit/derive/source.h"

/* Whether a SOURCE has the form avail:URL. */
bool avail_named(const char *name);

/* Follows Avail up to its newest finalized block into in->dir. */
int avail_open(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error);

#endif

/* volume.h: how much of a published transaction counts against its author's rate limit (pool.h). */
#ifndef DSDN_SINKS_PUBLISH_VOLUME_H
#define DSDN_SINKS_PUBLISH_VOLUME_H

#include "statemachine/prepare.h"

/* Returns the bytes to charge for one bundle of an applied batch of the dsdn catalogue.  Most events count in
 * full.  Successful ones that store or delete files count one sixteenth, and those that the protocol demands
 * of a node count nothing.  The envelope counts like the bundle's most expensive event. */
size_t dsdn_volume_of(const struct dsdn_prepared *batch, const struct dsdn_prepared_bundle *bundle);

#endif

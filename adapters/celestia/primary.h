/* primary.h: Celestia as the primary DA layer. */
#ifndef DSDN_ADAPTERS_CELESTIA_PRIMARY_H
#define DSDN_ADAPTERS_CELESTIA_PRIMARY_H

#include "adapters/primary.h"

/* As dsdn_primary_open. */
int dsdn_celestia_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error);

/* The trusted headers of a Celestia layer (chain.h), until it is closed or seeks with a trusted header.  NULL for any other layer. */
struct dsdn_chain *dsdn_celestia_chain(struct dsdn_da *da);

/* dsdn_reader_has_wanted of a Celestia layer.  False for any other. */
bool dsdn_celestia_has_wanted(const struct dsdn_da *da);

#endif

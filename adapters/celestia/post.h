/* post.h: the posting half of the DA interface (adapters/da.h) for Celestia. */
#ifndef DSDN_ADAPTERS_CELESTIA_POST_H
#define DSDN_ADAPTERS_CELESTIA_POST_H

#include "adapters/celestia/endpoint.h"
#include "adapters/da.h"

/* The endpoint must outlive the post.  options->ns is required. */
int dsdn_celestia_post_open(struct dsdn_endpoint *endpoint, const struct dsdn_da_post_options *options,
                            struct dsdn_da_post **post, struct dsdn_error *error);

#endif

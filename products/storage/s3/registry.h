/* registry.h: an OCI registry on one bucket (docs/reference/registry.md).  It shares the options, the waiting requests and the
 * statistics of an S3 API.  Its route has the `take` and `answer` of s3_api_routes. */
#ifndef DSDN_STORAGE_S3_REGISTRY_H
#define DSDN_STORAGE_S3_REGISTRY_H

#include "products/storage/s3/api.h"

/* The `begin` of the route.  `bucket` outlives the request; the first push creates it. */
bool registry_begin(struct s3_api *api, const char *bucket, struct dsdn_request *r);

/* Answers a request that has not begun with 503. */
void registry_unavailable(struct dsdn_request *r, const char *why);

#endif

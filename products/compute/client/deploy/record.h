/* record.h: deploy.json, which describes a deployment in its bucket (docs/reference/deploy.md).  Pure functions. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_RECORD_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_RECORD_H

#include "products/compute/client/deploy/deploy.h"

void record_write(const struct deployment *deployment, struct dsdn_text *t);
/* record_read sets all of *deployment; the name and what is not part of the record become zero.  MALFORMED; FORMAT: a newer version. */
int record_read(const uint8_t *text, size_t len, struct deployment *deployment, struct dsdn_error *error);

#endif

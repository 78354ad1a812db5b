/* approval.h: shows a signer what a draft does.  Every line is derived from the bytes that are signed. */
#ifndef DSDN_APPS_DSDN_APPROVAL_H
#define DSDN_APPS_DSDN_APPROVAL_H

#include "sinks/publish/signing_request.h"

/* All print to standard error.  `genesis` is the draft's, or NULL if only its hash is known. */
int approval_show(const struct dsdn_draft *d, const struct dsdn_genesis *genesis, struct dsdn_error *error);
int approval_show_request(const struct signing_request *r, struct dsdn_error *error);
void approval_show_next(const struct signing_request *r);

#endif

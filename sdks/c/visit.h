/* visit.h: one call's use of the handle's space (buckets.c, versions.c). */
#ifndef DSDN_SDKS_C_VISIT_H
#define DSDN_SDKS_C_VISIT_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/folders/folders.h"
#include "sdks/c/private.h"

struct visit {
    struct dsdn_sdk_call *call;
    struct client_space *space;
    struct folders folders;
    struct folder_place place;
    struct dsdn_error first_failure; /* of a single file */
    bool may_stay_open;              /* its writes are not published yet (held.h) */
};

/* sdk_visit_close is due after a failure too, and returns rc. */
int sdk_visit_open(struct visit *v, struct dsdn_sdk_call *call, struct dsdn *client, bool writes,
                   struct dsdn_error *error);
int sdk_visit_close(struct visit *v, int rc);
/* Resolves a key in the option `bucket`, which is a name or an address. */
int sdk_visit_resolve(struct visit *v, const char *key, unsigned flags, struct dsdn_error *error);
/* Makes the writes as durable as the options ask, and describes what was done. */
int sdk_visit_finish(struct visit *v, struct dsdn_error *error);

/* The form of `remove` with the option `version_id`. */
int sdk_remove_version(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);

#endif

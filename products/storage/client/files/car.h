/* car.h: CAR files into a bucket and out of it (docs/reference/import-export.md#car-files).
 *
 *     PREFIX/CID      each block, once
 *     PREFIX/.car     the outline: the CARv1 with every block left empty.  It is written last, so it never names a missing block */
#ifndef DSDN_CLIENT_CAR_H
#define DSDN_CLIENT_CAR_H

#include "products/storage/client/buckets/space.h"

struct car_job {
    const char *address; /* dsdn://BUCKET[/PREFIX]; for an export also a link */
    const char *path;    /* "-" or NULL: standard input or output */
    bool replace;        /* an earlier import at that address, or an existing file */
    void (*root)(const char *cid); /* an import reports each root, once all is in the log */
    bool allow_secrets;            /* in a public import */
};

/* client_car_import creates a missing bucket with `settings`, whose name it does not read. */
int client_car_import(struct client_space *s, const struct car_job *job, const struct bucket_settings *settings, struct dsdn_error *error);
/* client_car_export checks each block again.  A file appears only when it is complete. */
int client_car_export(struct client_space *s, const struct car_job *job, struct dsdn_error *error);

#endif

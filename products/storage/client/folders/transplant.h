/* transplant.h: copies objects from one bucket to another as they are stored, with their attributes and
 * ETags. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_TRANSPLANT_H
#define DSDN_STORAGE_CLIENT_FOLDERS_TRANSPLANT_H

#include "products/storage/client/folders/folders.h"

/* Both are folders.  A missing bucket is created.  Versions' IDs and locks are not copied.  `from` may be in
 * another space, which the host then steps too. */
int folder_transplant(struct folders *f, const struct folder_place *from, struct folder_place *to,
                      const struct folder_bucket *bucket, struct dsdn_error *error);

#endif

/* measure.h: how much an upload of a local folder would send. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_MEASURE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_MEASURE_H

#include "products/storage/client/folders/folders.h"

/* folder_measure counts the entries that an empty bucket would get, and their bytes.  What an upload leaves out is reported as it does. */
int folder_measure(struct folders *f, const char *path, uint64_t *bytes, uint64_t *entries, struct dsdn_error *error);

#endif

/* verify.h: reads the files of a place as a restore would, and writes nothing. */
#ifndef DSDN_CLIENT_FOLDERS_VERIFY_H
#define DSDN_CLIENT_FOLDERS_VERIFY_H

#include "client/folders/folders.h"

struct folder_proof {
    uint64_t files, bytes; /* that were read without a fault */
};

/* folder_verify reports each file that cannot be restored as failed.  If `path` is not NULL, so is each file
 * of that folder which the place lacks or has with other content. */
int folder_verify(struct folders *f, const struct folder_place *place, const char *path,
                  struct folder_proof *proof, struct dsdn_error *error);

#endif

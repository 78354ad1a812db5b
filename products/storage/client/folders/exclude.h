/* exclude.h: applies --exclude and .dsdnignore to one operation on folders.  Open the exclusions before
 * listing either side, and check them before changing anything.  Closing is due after a failure too. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_EXCLUDE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_EXCLUDE_H

#include "products/storage/client/folders/folders.h"

struct folder_scope {
    const struct folder_source *local; /* the local side, also of a download */
    uint32_t local_cnt;
    const struct folder_place *place; /* may be NULL */
    bool publishes, deletes;
};

int folder_exclusions_open(struct folders *f, struct folder_scope scope, struct dsdn_error *error);
/* name: below the place, as on both sides of a copy.  Without open exclusions, nothing is excluded. */
bool folder_excluded(const struct folders *f, const char *name);
/* A sync leaves excluded files in the destination.  A backup drops them, or it would lock them again each night. */
bool folder_keeps_excluded(const struct folders *f);
int folder_exclusions_check(struct folders *f, struct dsdn_error *error);
void folder_exclusions_close(struct folders *f);

#endif

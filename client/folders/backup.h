/* backup.h: mirrors a path of this machine into a bucket, under the same path and with its owners. */
#ifndef DSDN_CLIENT_FOLDERS_BACKUP_H
#define DSDN_CLIENT_FOLDERS_BACKUP_H

#include "client/folders/folders.h"

/* folder_back_up returns once the log has the folder or file.  `path` is absolute and leads through no link.
 * A source that is missing or looks wrong is reported as failed, and keeps what the bucket has of it. */
int folder_back_up(struct folders *f, const char *path, const struct folder_bucket *bucket,
                   struct dsdn_error *error);

/* Whether an absolute path is `folder`, or is in it. */
bool folder_path_within(const char *path, const char *folder);

#endif

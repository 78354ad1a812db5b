/* backup.h: mirrors a path of this machine into a bucket, under the same path and with its owners. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_BACKUP_H
#define DSDN_STORAGE_CLIENT_FOLDERS_BACKUP_H

#include "products/storage/client/folders/folders.h"

struct folder_tree;
struct folder_items;

/* folder_back_up takes over the sorted items of a tree with an absolute path, and their unlisted ones.  It deletes what they lack,
 * so the caller has checked them.  folder_finish is due. */
int folder_back_up(struct folders *f, const struct folder_tree *tree, struct folder_items *scanned, const struct folder_bucket *bucket,
                   struct dsdn_error *error);

/* Whether an absolute path is `folder`, or is in it. */
bool folder_path_within(const char *path, const char *folder);

#endif

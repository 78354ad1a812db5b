/* ownership.h: what a backup keeps of a file besides its time and permissions: owner, group, the setuid,
 * setgid and sticky bits, and extended attributes, which include ACLs (docs/formats/bucket.md). */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_OWNERSHIP_H
#define DSDN_STORAGE_CLIENT_FOLDERS_OWNERSHIP_H

#include "products/storage/client/folders/private.h"

#define FOLDER_OWNERSHIP ":ownership"

/* folder_ownership_read gives the attribute's value for a local item.  *text is for free(), and NULL after a
 * failure. */
int folder_ownership_read(const struct folder_item *item, char **text, struct dsdn_error *error);
/* It is 0 only for NULL. */
uint32_t folder_ownership_hash(const char *text);

/* folder_ownership_restore applies it to the files of a download, and warns where that is not allowed. */
int folder_ownership_restore(struct folders *f, const struct folder_place *place, struct folder_tree *tree,
                             const struct folder_items *remote, struct dsdn_error *error);
/* folder_ownership_copy gives one local folder that of another, and its time. */
int folder_ownership_copy(struct folders *f, struct folder_tree *from, struct folder_tree *to, struct dsdn_error *error);

#endif

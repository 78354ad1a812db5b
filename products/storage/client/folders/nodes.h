/* nodes.h: hard links, named pipes and devices in a backup (docs/formats/bucket.md).
 *
 * Each name of a file has a complete entry, and a pipe or a device is an empty one.  An attribute says the
 * rest, so a reader that does not know it still gets all content. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_NODES_H
#define DSDN_STORAGE_CLIENT_FOLDERS_NODES_H

#include "products/storage/client/folders/plan.h"

#define FOLDER_NODE ":node"

static inline bool folder_is_special(uint32_t mode)
{
    return S_ISFIFO(mode) || S_ISCHR(mode) || S_ISBLK(mode);
}

/* The `node` of an item. */
uint64_t folder_node_of_stat(const struct stat *st);
/* False: the item needs no attribute. */
bool folder_node_format(const struct folder_item *item, char text[FOLDER_VALUE_CAP]);
/* folder_node_parse sets the item's `node` and type.  Text that is NULL or not understood changes nothing. */
void folder_node_parse(const char *text, struct folder_item *item);

/* Of the names of one file that are to be copied, the first becomes the `leader` of the others. */
int folder_find_leaders(struct folder_items *list, struct dsdn_error *error);

/* A download leaves these to folder_make_nodes, which follows the other files. */
static inline bool folder_is_made_as_node(const struct folder_item *item)
{
    return item->leader || folder_is_special(item->file.mode);
}
int folder_make_nodes(struct folder_plan *plan, struct folder_aside *aside, struct dsdn_error *error);

#endif

/* syncs.c: counts the moments at which a command has asked that its changes last.
 *
 * Removing or renaming a synced file counts too.  That is how SQLite ends a transaction and how a file is
 * replaced, and most programs do not sync the folder afterwards. */
#include "products/compute/guest/disk/private.h"

#include <search.h>
#include <stdatomic.h>
#include <unistd.h>

static _Atomic uint64_t count;
static void *synced; /* the keys are inode numbers */

uint64_t disk_sync_count(void)
{
    return count;
}

bool disk_sync_all(const struct guest *g)
{
    if (g->store < 0) return true;
    disk_flush_mappings(g);
    count++;
    return syncfs(g->store) == 0;
}

/* overlayfs syncs each file that it copies up, whatever the program does. */
void syncs_note(const struct node *node)
{
    char path[DISK_PATH_CAP];
    if (node_path(node, NULL, path) && kept_covers(DISK_WORK, path)) return;
    if (node->links && S_ISREG(node->mode)) must(tsearch(inode_key(node->inode), &synced, by_inode_key));
    count++;
}

void syncs_note_name(const struct stat *st, bool is_removed)
{
    if (!tfind(inode_key(st->st_ino), &synced, by_inode_key)) return;
    if (is_removed && st->st_nlink == 1) tdelete(inode_key(st->st_ino), &synced, by_inode_key);
    count++;
}

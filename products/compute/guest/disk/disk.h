/* disk.h: /data of a service, on the node's disk (docs/explanation/services.md).
 *
 * /data is a FUSE file system.  Threads of process 1 pass each request on to the folder `data` of the store,
 * without delaying any write, and fsync likewise.  On the way they enforce the limit, note which blocks are
 * written, and put aside blocks that a save has yet to send.  Every change holds one lock, so whoever has
 * that sees what a power cut could leave.
 *
 * The threads have their own descriptors.  When the guest is killed, their end closes /dev/fuse, which frees
 * whoever waits for an answer, even the main thread. */
#ifndef DSDN_COMPUTE_GUEST_DISK_DISK_H
#define DSDN_COMPUTE_GUEST_DISK_DISK_H

#include "products/compute/guest/private.h"
#include "products/compute/guest/streams.h"
#include "products/compute/service/kept.h"

#include <sys/stat.h>

/* In the store: a description of `data` that is removed before anything changes. */
#define DISK_SEAL "unchanged"
/* In /data: the work folder of overlayfs. */
#define DISK_WORK DSDN_KEPT_FOLDER "/work"

/* The guest's own files may exceed the limit by this, so that a service with a full disk can start. */
enum { DISK_RESERVE = 256 << 10 };

/* Sockets, pipes and whiteouts are left out of a save. */
static inline bool is_savable(const struct stat *st)
{
    return S_ISREG(st->st_mode) || S_ISDIR(st->st_mode) || S_ISLNK(st->st_mode);
}

/* ---- fuse.c ---- */

/* disk_mount sets g->store, or else g->no_store. */
void disk_mount(struct guest *g, const char *where);
/* disk_sync_soon has a thread sync the store. */
void disk_sync_soon(void);
/* A command calls disk_guard_threads before it is executed. */
bool disk_guard_threads(void);

/* ---- walk.c ---- */

typedef bool walk_fn(void *self, const char *path, const struct stat *st);
/* walk visits all below a folder, parents first, until `visit` returns false.  `path` holds the relative path
 * of the folder, and after a failure that of the entry. */
bool walk(int root, char path[DSDN_GUEST_PATH_MAX + 1], walk_fn *visit, void *self);

/* ---- room.c ---- */

enum disk_shortage { DISK_HAS_ROOM, DISK_NO_BYTES, DISK_NO_FILES, DISK_HOST_FULL };

struct disk_room {
    uint64_t bytes, bytes_max, files, files_max;
};

struct disk_room disk_room(void);
/* disk_reserve_used counts a name beyond the limit on files as a page. */
uint64_t disk_reserve_used(void);
/* disk_take_shortage returns why a change was refused since the last call. */
enum disk_shortage disk_take_shortage(void);

/* ---- nodes.c ---- */

/* disk_flush_mappings writes back what /data's shared mappings hold.  Do not hold the lock. */
void disk_flush_mappings(const struct guest *g);

/* ---- changes.c ---- */

void disk_lock(void);
void disk_unlock(void);

/* What has happened since disk_forget_changes.  All that follows needs the lock. */
struct disk_changes {
    bool any;
    uint64_t blocks; /* that were written, and one for each note, so that those cannot pile up */
};

struct disk_changes disk_changes(void);
/* disk_written returns NULL if neither the content nor the attributes of an inode have changed. */
const struct written *disk_written(uint64_t inode);
bool written_has(const struct written *written, uint64_t block);
void disk_each_written(void (*visit)(void *self, uint64_t inode), void *self);
/* disk_touch notes a changed path.  `replaced`: it was created, removed or renamed, with all below it. */
void disk_touch(const char *path, bool replaced);
/* disk_each_touched visits the paths that are noted so far, parents first, until `visit` returns false.  It
 * leaves out those below a replaced path, so the parents of each are folders. */
bool disk_each_touched(bool (*visit)(void *self, const char *path, bool replaced), void *self);
void disk_forget_changes(void);
/* disk_sealed says that DISK_SEAL has been written. */
void disk_sealed(void);

/* ---- syncs.c ---- */

/* It rises before a command's sync returns, and needs no lock. */
uint64_t disk_sync_count(void);
/* disk_sync_all does a command's sync or syncfs.  Do not hold the lock. */
bool disk_sync_all(const struct guest *g);

/* ---- overlay.c; both need the lock ---- */

/* disk_be_plain says that no layer of the root is on the disk. */
void disk_be_plain(void);
bool disk_is_opaque(uint64_t inode);

/* ---- hold.c ---- */

/* hold_new keeps blocks of a file or link as they are now, until hold_free.  `blocks` has a byte for each,
 * which says whether it is wanted.  These two need the lock.  NULL: errno. */
struct hold *hold_new(const struct guest *g, const char *path, const struct stat *st, const uint8_t *blocks);
void hold_free(struct hold *hold);
/* hold_read takes the lock itself.  Each block can be read once. */
bool hold_read(struct hold *hold, uint64_t block, uint8_t *to, size_t len);

#endif

/* reading.c: brings the tree up to date.  A disk knows which paths and blocks have changed.  In memory, all
 * paths are listed, and the times of a file have to tell.  An update that has failed can be repeated. */
#include "products/compute/guest/kept/kept.h"
#include "products/compute/guest/service/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum {
    BLOCK = DSDN_GUEST_BLOCK,
    SETTLE_NS =
        100000000, /* a file's times are coarse, so a recent one may stay the same at the next change */
    THOROUGH_EVERY = 16
};

_Static_assert(TREE_HASH == crypto_shorthash_siphashx24_BYTES, "a hash");
_Static_assert(TREE_KEY == crypto_shorthash_siphashx24_KEYBYTES, "its key");

struct reading {
    struct service *s;
    struct tree *tree;
    int data;
    enum tree_reading how;
    uint64_t room;
    char path[DSDN_GUEST_PATH_MAX + 1]; /* at which it has failed */
};

struct file {
    const struct tree_entry *entry;
    struct item *item;
    int fd; /* opened when it is first needed */
};

static int64_t ns_of(struct timespec t)
{
    return (int64_t)((uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec);
}

/* ---- hashing ---- */

static bool open_file(const struct reading *r, struct file *f)
{
    if (f->fd < 0) f->fd = openat(r->data, f->entry->path, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
    return f->fd >= 0;
}

static bool hash_block(const struct reading *r, struct file *f, size_t index)
{
    static uint8_t block[BLOCK];
    size_t len = MIN(BLOCK, f->item->is.size - index * BLOCK);
    bool is_link = S_ISLNK(f->item->is.mode);
    if (!is_link && !open_file(r, f)) return false;
    errno = EIO; /* of a short read */
    if ((is_link ? readlinkat(r->data, f->entry->path, (char *)block, len)
                 : pread(f->fd, block, len, (off_t)(index * BLOCK))) != (ssize_t)len)
        return false;
    crypto_shorthash_siphashx24(f->item->hashes[index], block, len, r->tree->key);
    return true;
}

/* A file is recognised by its inode, so that renaming it costs no reading. */
static bool hash_on_disk(const struct reading *r, struct file *f)
{
    struct item *item = f->item;
    const struct inode *inode = tree_inode(r->tree, item->is.inode);
    const struct item *old = inode ? inode->item : NULL;
    const struct written *written = disk_written(item->is.inode);
    size_t known = 0;
    if (old && (written || item_has_same_entry(item, old)))
        known =
            old->is.size == item->is.size ? item_block_cnt(old) : MIN(old->is.size, item->is.size) / BLOCK;
    for (size_t i = 0; i < item_block_cnt(item); i++) {
        if (i < known && !written_has(written, i))
            memcpy(item->hashes[i], old->hashes[i], TREE_HASH);
        else if (!hash_block(r, f, i))
            return false;
    }
    return true;
}

/* A write through a mapping sets no time, but making the mapping sets atime.  The kernel grants a lease only
 * if nobody has the file open or mapped for writing. */
static bool is_at_rest(const struct item *item, int fd)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME_COARSE, &now);
    int64_t settled = ns_of(now) - SETTLE_NS;
    return item->ctime_ns < settled && item->atime_ns < settled && fcntl(fd, F_SETLEASE, F_RDLCK) == 0;
}

static bool is_untouched(const struct item *item, const struct item *old)
{
    return old->at_rest && item_has_same_entry(item, old) && item->is.inode == old->is.inode &&
           item->ctime_ns == old->ctime_ns && item->atime_ns == old->atime_ns;
}

/* O_NOATIME hides a mapping, so all is read now and then.  So does overlayfs, so kept files always are. */
static bool hash_in_memory(const struct reading *r, struct file *f)
{
    struct item *item = f->item;
    const struct item *old = f->entry->now;
    bool has_times = S_ISREG(item->is.mode) && !kept_covers(DSDN_KEPT_FILES, f->entry->path);
    item->at_rest = has_times && open_file(r, f) && is_at_rest(item, f->fd);
    bool thorough = r->how != READ_CHANGES || r->tree->generation % THOROUGH_EVERY == 0;
    bool skipped = old && !thorough && item->at_rest && is_untouched(item, old);
    if (skipped) memcpy(item->hashes, old->hashes, item_block_cnt(item) * TREE_HASH);
    for (size_t i = 0; !skipped && i < item_block_cnt(item); i++)
        if (!hash_block(r, f, i)) return false;
    return true;
}

/* ---- one path ---- */

/* Holes and hard links count in full, because a restore fills them in. */
static bool read_entry(struct reading *r, struct tree_entry *entry, const struct stat *st)
{
    uint64_t size = S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size, bytes = S_ISREG(st->st_mode) ? size : 0;
    if (bytes > r->room) return errno = EFBIG, false;
    r->room -= bytes;
    const struct item_facts is = {st->st_ino, size, ns_of(st->st_mtim), st->st_mode,
                                  (uint32_t)strlen(entry->path)};
    struct file f = {entry, item_new(is), -1};
    f.item->ctime_ns = ns_of(st->st_ctim);
    f.item->atime_ns = ns_of(st->st_atim);
    bool done = r->s->g->store >= 0 ? hash_on_disk(r, &f) : hash_in_memory(r, &f);
    close_fd(&f.fd);
    if (!done) return free(f.item), false;
    tree_set_now(r->tree, entry, f.item);
    entry->generation = r->tree->generation;
    return true;
}

/* A folder that is not kept for its own sake is kept for what it contains. */
static bool read_parents(struct reading *r, const struct tree_entry *entry)
{
    struct stat st;
    for (struct tree_entry *e = entry->parent; e->parent && e->generation != r->tree->generation;
         e = e->parent)
        if (fstatat(r->data, e->path, &st, AT_SYMLINK_NOFOLLOW) != 0 || !read_entry(r, e, &st)) return false;
    return true;
}

static bool visit(void *self, const char *path, const struct stat *st)
{
    struct reading *r = self;
    bool admitted = r->how == READ_RESTORED || kept_admits(r->s->kept, path, st);
    if (!admitted || !is_savable(st) || strcmp(path, DSDN_KEPT_MODE) == 0) return true;
    struct tree_entry *entry = tree_add(r->tree, path);
    return read_entry(r, entry, st) && read_parents(r, entry);
}

/* Removes what this update has not found.  The length of a path bounds the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
static void sweep(struct tree *tree, struct tree_entry *entry)
{
    for (struct tree_entry *child = LIST_FIRST(&entry->children); child; child = LIST_NEXT(child, sibling))
        sweep(tree, child);
    if (entry->now && entry->generation != tree->generation) tree_set_now(tree, entry, NULL);
}

/* A save has no path for /data itself, so an empty file carries its mode. */
static bool read_own_mode(struct reading *r)
{
    struct stat st;
    if (fstat(r->data, &st) != 0) return false;
    uint32_t mode = st.st_mode & (S_ISVTX | ACCESSPERMS);
    const struct item_facts is = {.mode = S_IFREG | mode, .path_len = sizeof DSDN_KEPT_MODE - 1};
    tree_set_now(r->tree, tree_add(r->tree, DSDN_KEPT_MODE), mode == DATA_MODE ? NULL : item_new(is));
    return true;
}

/* ---- all paths, or those that have changed ---- */

static bool read_everything(struct reading *r)
{
    if (!walk(r->data, r->path, visit, r)) return false;
    sweep(r->tree, &r->tree->root);
    return true;
}

static bool read_path(void *self, const char *path, bool replaced)
{
    struct reading *r = self;
    struct stat st;
    (void)snprintf(r->path, sizeof r->path, "%s", path);
    if (fstatat(r->data, path, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno != ENOENT) return false;
    } else if (!visit(r, path, &st) ||
               (replaced && S_ISDIR(st.st_mode) && !walk(r->data, r->path, visit, r))) {
        return false;
    }
    struct tree_entry *entry = tree_find(r->tree, path);
    if (entry && replaced) sweep(r->tree, entry);
    return true;
}

/* The kernel may not know the other names of a written file. */
static void touch_names(void *tree, uint64_t number)
{
    const struct inode *inode = tree_inode(tree, number);
    for (const struct tree_entry *e = inode ? LIST_FIRST(&inode->names) : NULL; e;
         e = LIST_NEXT(e, same_inode))
        disk_touch(e->path, false);
}

/* One new file can show that its neighbours are a database. */
static bool touch_database(void *tree, const char *path, bool replaced)
{
    const char *slash = strrchr(path, '/');
    if (replaced && slash && kept_covers(DSDN_KEPT_FILES, path) && kept_marks_database(slash + 1) &&
        !tree_find(tree, path))
        disk_touch(strndupa(path, (size_t)(slash - path)), true);
    return true;
}

static bool read_changes(struct reading *r)
{
    disk_each_written(touch_names, r->tree);
    return disk_each_touched(touch_database, r->tree) && disk_each_touched(read_path, r);
}

static int explain(const char *path, struct dsdn_error *error)
{
    if (errno == ENAMETOOLONG)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a path has more than %u bytes: /data/%.150s",
                         DSDN_GUEST_PATH_MAX, path);
    if (errno == EFBIG)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "with its holes and hard links, /data exceeds the disk at /data/%.150s", path);
    return dsdn_fail_errno(error, errno, "reading /data/%.150s", path);
}

int tree_update(struct service *s, enum tree_reading how, struct dsdn_error *error)
{
    const struct guest *g = s->g;
    bool on_disk = g->store >= 0, lists = !on_disk || how != READ_CHANGES || !s->tree->is_read;
    if (!lists && !disk_changes().any) return DSDN_OK;
    struct reading r = {s, s->tree, g->data, how, on_disk ? UINT64_MAX : g->job.disk_bytes, ""};
    r.tree->generation++;
    if (!(lists ? read_everything(&r) : read_changes(&r)) || !read_own_mode(&r))
        return explain(r.path, error);
    r.tree->is_read = true;
    tree_forget_inodes(r.tree);
    disk_forget_changes();
    return DSDN_OK;
}

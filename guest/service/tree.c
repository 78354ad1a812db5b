/* tree.c: reads /data.  A disk knows which blocks were written.  In memory, the times of a file have to tell.
 */
#include "guest/service/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>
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
    const struct guest *g;
    struct tree *tree;
    const struct tree *old;
    const struct item **by_inode; /* those of `old` */
    uint64_t room;
    bool thorough;
};

struct tree *tree_new(const struct tree *like)
{
    struct tree *tree = must(calloc(1, sizeof *tree));
    tree->users = 1;
    tree->generation = like ? like->generation + 1 : 0;
    if (like)
        memcpy(tree->key, like->key, sizeof tree->key);
    else if (getrandom(tree->key, sizeof tree->key, 0) != sizeof tree->key)
        _exit(1);
    return tree;
}

struct item *tree_add(struct tree *tree, struct item_facts is, const char *path)
{
    if (tree->cnt == tree->cap) {
        tree->cap = 2 * tree->cap + 64;
        tree->items = must(reallocarray(tree->items, tree->cap, sizeof *tree->items));
    }
    struct item *item = &tree->items[tree->cnt++];
    *item = (struct item){.is = is};
    item->hashes = must(calloc(1, item_block_cnt(item) * TREE_HASH + is.path_len + 1));
    item->path = memcpy(item->hashes + item_block_cnt(item), path, is.path_len);
    return item;
}

void tree_assign(struct tree **slot, struct tree *tree)
{
    struct tree *old = *slot;
    if (tree) tree->users++;
    *slot = tree;
    if (!old || --old->users) return;
    for (size_t i = 0; i < old->cnt; i++) free(old->items[i].hashes);
    free(old->items);
    free(old);
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct item *)a)->path, ((const struct item *)b)->path);
}

const struct item *tree_counterpart(const struct tree *tree, const struct item *item)
{
    const struct item *found =
        tree && tree->cnt ? bsearch(item, tree->items, tree->cnt, sizeof *item, by_path) : NULL;
    return found && !((found->is.mode ^ item->is.mode) & S_IFMT) ? found : NULL;
}

/* A directory's time changes with every temporary file, which is not worth a save. */
bool item_has_same_entry(const struct item *a, const struct item *b)
{
    return a->is.mode == b->is.mode && a->is.size == b->is.size &&
           (S_ISDIR(a->is.mode) || a->is.mtime_ns == b->is.mtime_ns);
}

/* ---- listing ---- */

static int64_t ns_of(struct timespec t)
{
    return (int64_t)((uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec);
}

/* Sockets and pipes are left out.  Holes and hard links count in full, because a restore fills them in. */
static bool add_item(void *self, const char *path, const struct stat *st)
{
    struct reading *r = self;
    if (!S_ISREG(st->st_mode) && !S_ISDIR(st->st_mode) && !S_ISLNK(st->st_mode)) return true;
    uint64_t size = S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size, bytes = S_ISREG(st->st_mode) ? size : 0;
    if (bytes > r->room) return errno = EFBIG, false;
    r->room -= bytes;
    const struct item_facts is = {st->st_ino, size, ns_of(st->st_mtim), st->st_mode, (uint32_t)strlen(path)};
    struct item *item = tree_add(r->tree, is, path);
    item->ctime_ns = ns_of(st->st_ctim);
    item->atime_ns = ns_of(st->st_atim);
    return true;
}

static int list(struct reading *r, struct dsdn_error *error)
{
    char path[DSDN_GUEST_PATH_MAX + 1] = "";
    if (walk(r->g->data, path, add_item, r)) {
        if (r->tree->cnt) qsort(r->tree->items, r->tree->cnt, sizeof *r->tree->items, by_path);
        return DSDN_OK;
    }
    if (errno == ENAMETOOLONG)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a path has more than %u bytes: /data/%.150s",
                         DSDN_GUEST_PATH_MAX, path);
    if (errno == EFBIG)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "with its holes and hard links, /data exceeds the disk at /data/%.150s", path);
    return dsdn_fail_errno(error, errno, "reading /data/%.150s", path);
}

/* The paths are the same as before. */
static int list_again(struct reading *r, struct dsdn_error *error)
{
    for (size_t i = 0; i < r->old->cnt; i++) {
        const struct item *old = &r->old->items[i];
        struct stat st;
        if (!disk_written(old->is.inode))
            tree_add(r->tree, old->is, old->path);
        else if (fstatat(r->g->data, old->path, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
                 !add_item(r, old->path, &st))
            return dsdn_fail_errno(error, errno, "reading /data/%.150s", old->path);
    }
    return DSDN_OK;
}

/* ---- hashing ---- */

/* *fd is opened when it is first needed. */
static bool hash_block(const struct reading *r, struct item *item, int *fd, size_t index)
{
    static uint8_t block[BLOCK];
    size_t len = MIN(BLOCK, item->is.size - index * BLOCK);
    bool is_link = S_ISLNK(item->is.mode);
    if (!is_link && *fd < 0 &&
        (*fd = openat(r->g->data, item->path, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC)) < 0)
        return false;
    errno = EIO; /* of a short read */
    if ((is_link ? readlinkat(r->g->data, item->path, (char *)block, len)
                 : pread(*fd, block, len, (off_t)(index * BLOCK))) != (ssize_t)len)
        return false;
    crypto_shorthash_siphashx24(item->hashes[index], block, len, r->tree->key);
    return true;
}

static int by_inode(const void *a, const void *b)
{
    uint64_t left = (*(const struct item *const *)a)->is.inode,
             right = (*(const struct item *const *)b)->is.inode;
    return (left > right) - (left < right);
}

/* A file is recognised by its inode, so that renaming it costs no reading. */
static const struct item *predecessor(struct reading *r, const struct item *item)
{
    const size_t size = sizeof(const struct item *), at = (size_t)(item - r->tree->items), cnt = r->old->cnt;
    if (at < cnt && r->old->items[at].is.inode == item->is.inode) return &r->old->items[at];
    if (!r->by_inode) {
        r->by_inode = must(calloc(cnt + 1, size));
        for (size_t i = 0; i < cnt; i++) r->by_inode[i] = &r->old->items[i];
        qsort(r->by_inode, cnt, size, by_inode);
    }
    const struct item **found = bsearch(&item, r->by_inode, cnt, size, by_inode);
    return found ? *found : NULL;
}

static bool hash_on_disk(struct reading *r, struct item *item, int *fd)
{
    const struct item *old = predecessor(r, item);
    const struct written *written = disk_written(item->is.inode);
    size_t known = 0;
    if (old && (written || item_has_same_entry(item, old)))
        known =
            old->is.size == item->is.size ? item_block_cnt(old) : MIN(old->is.size, item->is.size) / BLOCK;
    for (size_t i = 0; i < item_block_cnt(item); i++) {
        if (i < known && !written_has(written, i))
            memcpy(item->hashes[i], old->hashes[i], TREE_HASH);
        else if (!hash_block(r, item, fd, i))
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

/* O_NOATIME hides a mapping, so all is read now and then. */
static bool hash_in_memory(const struct reading *r, struct item *item, int *fd)
{
    const struct item *old = tree_counterpart(r->old, item);
    if (S_ISREG(item->is.mode)) {
        *fd = openat(r->g->data, item->path, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
        item->at_rest = *fd >= 0 && is_at_rest(item, *fd);
    }
    bool thorough = r->thorough || r->tree->generation % THOROUGH_EVERY == 0;
    bool skipped = old && !thorough && item->at_rest && is_untouched(item, old);
    if (skipped) memcpy(item->hashes, old->hashes, item_block_cnt(item) * TREE_HASH);
    for (size_t i = 0; !skipped && i < item_block_cnt(item); i++)
        if (!hash_block(r, item, fd, i)) return false;
    return true;
}

int tree_update(struct service *s, bool thorough, struct dsdn_error *error)
{
    const struct guest *g = s->g;
    bool on_disk = g->store >= 0, lists = !on_disk || thorough || !s->latest || disk_changes().names;
    if (!lists && !disk_changes().any) return DSDN_OK;
    struct reading r = {.g = g,
                        .tree = tree_new(s->latest),
                        .old = s->latest ? s->latest : &(const struct tree){0},
                        .room = on_disk ? UINT64_MAX : g->job.disk_bytes,
                        .thorough = thorough};
    int rc = lists ? list(&r, error) : list_again(&r, error);
    for (size_t i = 0; !rc && i < r.tree->cnt; i++) {
        struct item *item = &r.tree->items[i];
        int fd = -1;
        if (!(on_disk ? hash_on_disk(&r, item, &fd) : hash_in_memory(&r, item, &fd)))
            rc = dsdn_fail_errno(error, errno, "reading /data/%.150s", item->path);
        close_fd(&fd);
    }
    if (!rc) tree_assign(&s->latest, r.tree);
    if (!rc) disk_forget_changes();
    tree_assign(&r.tree, NULL);
    free(r.by_inode);
    return rc;
}

#include "guest/service/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DATA "/data/"

enum {
    BLOCK = DSDN_GUEST_BLOCK,
    HASH = crypto_shorthash_siphashx24_BYTES,
    SETTLE_NS =
        100000000, /* a file's times are coarse, so a recent one may stay the same at the next change */
    THOROUGH_EVERY = 16
};

struct item {
    char *path; /* absolute */
    struct stat st;
    bool at_rest; /* it cannot change without getting a new ctime or atime */
    uint8_t (*hashes)[HASH];
};

struct tree {
    struct item *items; /* by path, and so parents first */
    size_t cnt, cap;
    uint8_t
        key[crypto_shorthash_siphashx24_KEYBYTES]; /* secret, so that no visitor can make blocks collide */
    unsigned generation;
};

static int64_t ns_of(struct timespec t)
{
    return (int64_t)((uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec);
}

static size_t block_cnt(const struct item *item)
{
    return ((size_t)item->st.st_size + BLOCK - 1) / BLOCK;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct item *)a)->path, ((const struct item *)b)->path);
}

/* Returns the item of a tree with the same path and type. */
static const struct item *counterpart(const struct tree *tree, const struct item *item)
{
    const struct item *found =
        tree && tree->cnt ? bsearch(item, tree->items, tree->cnt, sizeof *item, by_path) : NULL;
    return found && !((found->st.st_mode ^ item->st.st_mode) & S_IFMT) ? found : NULL;
}

/* Sockets and pipes are left out.  Holes and hard links count in full, because a restore fills them in. */
static int add_item(struct tree *tree, const FTSENT *e, uint64_t *room, struct dsdn_error *error)
{
    if (e->fts_errno) return dsdn_fail_errno(error, e->fts_errno, "reading %.150s", e->fts_path);
    if (!e->fts_level || e->fts_info == FTS_DP || e->fts_info == FTS_DEFAULT) return DSDN_OK;
    if (e->fts_pathlen > strlen(DATA) + DSDN_GUEST_PATH_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a path has more than %u bytes: %.150s",
                         DSDN_GUEST_PATH_MAX, e->fts_path);
    struct stat st = *e->fts_statp;
    uint64_t bytes = S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
    if (bytes > *room)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "with its holes and hard links, /data exceeds the disk at %.150s", e->fts_path);
    *room -= bytes;
    if (S_ISDIR(st.st_mode)) st.st_size = 0;
    if (tree->cnt == tree->cap) {
        tree->cap = 2 * tree->cap + 64;
        tree->items = must(reallocarray(tree->items, tree->cap, sizeof *tree->items));
    }
    tree->items[tree->cnt++] = (struct item){.path = must(strdup(e->fts_path)), .st = st};
    return DSDN_OK;
}

static int list(struct tree *tree, uint64_t room, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    FTS *walk = must(fts_open((char *[]){"/data", NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
    for (const FTSENT *e; !rc && (errno = 0, e = fts_read(walk));) rc = add_item(tree, e, &room, error);
    if (!rc && errno) rc = dsdn_fail_errno(error, errno, "reading /data");
    (void)fts_close(walk);
    if (tree->cnt) qsort(tree->items, tree->cnt, sizeof *tree->items, by_path);
    return rc;
}

static void put_entry(struct records *changes, const struct item *item)
{
    const struct dsdn_guest_entry entry = {(uint64_t)item->st.st_size, ns_of(item->st.st_mtim),
                                           item->st.st_mode, 0};
    size_t len = strlen(item->path) - strlen(DATA);
    uint8_t *body = records_add(changes, DSDN_GUEST_RECORD_ENTRY, sizeof entry + len);
    memcpy(mempcpy(body, &entry, sizeof entry), item->path + strlen(DATA), len);
}

/* A directory's time changes with every temporary file, which is not worth a save. */
static bool has_same_entry(const struct item *a, const struct item *b)
{
    return a->st.st_mode == b->st.st_mode && a->st.st_size == b->st.st_size &&
           (S_ISDIR(a->st.st_mode) || ns_of(a->st.st_mtim) == ns_of(b->st.st_mtim));
}

/* A write through a mapping sets no time, but making the mapping sets atime.  The kernel grants a lease only
 * if nobody has the file open or mapped for writing. */
static bool is_at_rest(const struct item *item, int fd)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME_COARSE, &now);
    int64_t settled = ns_of(now) - SETTLE_NS;
    return ns_of(item->st.st_ctim) < settled && ns_of(item->st.st_atim) < settled &&
           fcntl(fd, F_SETLEASE, F_RDLCK) == 0;
}

static bool is_untouched(const struct item *item, const struct item *old)
{
    return old->at_rest && has_same_entry(item, old) && item->st.st_ino == old->st.st_ino &&
           ns_of(item->st.st_ctim) == ns_of(old->st.st_ctim) &&
           ns_of(item->st.st_atim) == ns_of(old->st.st_atim);
}

/* fd is -1 for anything but a file. */
static bool compare_blocks(const struct tree *tree, struct item *item, int fd, const struct item *old,
                           struct records *changes)
{
    static uint8_t record[DSDN_GUEST_RECORD_MAX];
    uint8_t *block = record + sizeof(uint32_t);
    bool announced = changes && !(old && has_same_entry(item, old));
    if (announced) put_entry(changes, item);
    for (size_t i = 0; i < block_cnt(item); i++) {
        ssize_t len = fd < 0 ? readlink(item->path, (char *)block, BLOCK) : read(fd, block, BLOCK);
        if (len <= 0) return false;
        crypto_shorthash_siphashx24(item->hashes[i], block, (size_t)len, tree->key);
        if (!changes || (old && i < block_cnt(old) && memcmp(item->hashes[i], old->hashes[i], HASH) == 0))
            continue;
        if (!announced) put_entry(changes, item);
        announced = true;
        dsdn_store32(record, (uint32_t)i);
        records_put(changes, DSDN_GUEST_RECORD_BLOCK, record, sizeof(uint32_t) + (size_t)len);
    }
    return true;
}

static bool compare_item(const struct tree *tree, struct item *item, const struct item *old, bool thorough,
                         struct records *changes)
{
    item->hashes = must(calloc(block_cnt(item) + 1, HASH));
    if (!S_ISREG(item->st.st_mode)) return compare_blocks(tree, item, -1, old, changes);
    int fd = open(item->path, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return false;
    item->at_rest = is_at_rest(item, fd);
    bool skipped = old && !thorough && item->at_rest && is_untouched(item, old);
    if (skipped) memcpy(item->hashes, old->hashes, block_cnt(item) * HASH);
    bool done = skipped || compare_blocks(tree, item, fd, old, changes);
    close_fd(&fd);
    return done;
}

static int compare(struct tree *tree, const struct tree *old, bool thorough, struct records *changes,
                   struct dsdn_error *error)
{
    for (size_t i = old && changes ? old->cnt : 0; i--;) {
        const char *path = old->items[i].path + strlen(DATA);
        if (!counterpart(tree, &old->items[i]))
            records_put(changes, DSDN_GUEST_RECORD_DELETED, path, strlen(path));
    }
    for (size_t i = 0; i < tree->cnt; i++)
        if (!compare_item(tree, &tree->items[i], counterpart(old, &tree->items[i]), thorough, changes))
            return dsdn_fail_errno(error, errno, "reading %.150s", tree->items[i].path);
    return DSDN_OK;
}

static bool data_is_empty(void)
{
    size_t cnt = 0;
    DIR *data = must(opendir(DATA));
    while (cnt <= 2 && readdir(data)) cnt++;
    closedir(data);
    return cnt == 2; /* "." and ".." */
}

struct tree *tree_take(const struct tree *old, uint64_t bytes_max, struct records *changes,
                       struct dsdn_error *error)
{
    struct tree *tree = must(calloc(1, sizeof *tree));
    struct frozen frozen = {0};
    int rc = DSDN_OK;
    tree->generation = old ? old->generation + 1 : 0;
    if (old)
        memcpy(tree->key, old->key, sizeof tree->key);
    else if (getrandom(tree->key, sizeof tree->key, 0) < 0)
        rc = dsdn_fail_errno(error, errno, "choosing a key");
    if (!rc && (!old || !old->cnt) && data_is_empty()) return tree;
    if (!rc && !freeze(&frozen))
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the processes of the service could not be paused");
    if (!rc) rc = list(tree, bytes_max, error);
    /* O_NOATIME hides a mapping.  So all is read now and then, and whenever no process has to wait for that.
     */
    if (!rc) rc = compare(tree, old, !frozen.cnt || tree->generation % THOROUGH_EVERY == 0, changes, error);
    thaw(&frozen);
    if (rc) tree_free(tree);
    return rc ? NULL : tree;
}

void tree_free(struct tree *tree)
{
    if (!tree) return;
    for (size_t i = 0; i < tree->cnt; i++) {
        free(tree->items[i].path);
        free(tree->items[i].hashes);
    }
    free(tree->items);
    free(tree);
}

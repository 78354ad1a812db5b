/* baseline.c: the trees that a disk remembers for the next guest.
 *
 * BASELINE describes a state that the host has, so that the first save after a crash is small.  DISK_SEAL
 * describes the disk itself, which otherwise has to be read.  Either may be lost.  Both are a head, each
 * item's facts, path and hashes, and a checksum. */
#include "products/compute/guest/kept/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#define BASELINE "baseline"
#define PARTIAL  "partial"

static const char MAGIC[8] = "DSDNTRE1";

struct head {
    char magic[8];
    uint64_t id, cnt;
    uint8_t key[TREE_KEY];
};

/* Which items of the tree a file has. */
enum side { SAVED, NOW };

static const char *const NAMES[] = {[SAVED] = BASELINE, [NOW] = DISK_SEAL};

static bool store_tree(int store, enum side side, const struct tree *tree, uint64_t id)
{
    struct head head = {.id = id};
    size_t len = sizeof head, cnt;
    struct tree_entry **entries = tree_list(tree, true, &cnt);
    memcpy(head.magic, MAGIC, sizeof MAGIC);
    memcpy(head.key, tree->key, TREE_KEY);
    for (size_t i = 0; i < cnt; i++) {
        const struct item *item = side == NOW ? entries[i]->now : entries[i]->saved;
        if (!item) continue;
        len += sizeof item->is + item->is.path_len + item_block_cnt(item) * TREE_HASH;
        entries[head.cnt++] = entries[i];
    }
    uint8_t *bytes = must(malloc(len + TREE_HASH)), *at = mempcpy(bytes, &head, sizeof head);
    for (size_t i = 0; i < head.cnt; i++) {
        const struct item *item = side == NOW ? entries[i]->now : entries[i]->saved;
        at = mempcpy(mempcpy(at, &item->is, sizeof item->is), entries[i]->path, item->is.path_len);
        at = mempcpy(at, item->hashes, item_block_cnt(item) * TREE_HASH);
    }
    free(entries);
    crypto_shorthash_siphashx24(at, bytes, len, tree->key);
    int fd = openat(store, PARTIAL, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool done =
        fd >= 0 && write_all(fd, bytes, len + TREE_HASH) && renameat(store, PARTIAL, store, NAMES[side]) == 0;
    close_fd(&fd);
    free(bytes);
    return done;
}

/* Only this file's own writing passes the checksum.  The first file gives the tree its key. */
static bool parse(const uint8_t *bytes, size_t len, enum side side, struct tree *tree, uint64_t *id)
{
    struct head head;
    uint8_t sum[TREE_HASH];
    if (len < sizeof head + sizeof sum || memcmp(bytes, MAGIC, sizeof MAGIC) != 0) return false;
    memcpy(&head, bytes, sizeof head);
    crypto_shorthash_siphashx24(sum, bytes, len - sizeof sum, head.key);
    if (memcmp(sum, bytes + len - sizeof sum, sizeof sum) != 0) return false;
    if (tree->by_path && memcmp(tree->key, head.key, TREE_KEY) != 0) return false;
    memcpy(tree->key, head.key, TREE_KEY);
    for (const uint8_t *at = bytes + sizeof head; head.cnt--;) {
        struct item_facts is;
        char path[DSDN_GUEST_PATH_MAX + 1];
        memcpy(&is, at, sizeof is);
        *(char *)mempcpy(path, at + sizeof is, is.path_len) = 0;
        at += sizeof is + is.path_len;
        struct item *item = item_new(is);
        memcpy(item->hashes, at, item_block_cnt(item) * TREE_HASH);
        at += item_block_cnt(item) * TREE_HASH;
        if (side == NOW)
            tree_set_now(tree, tree_add(tree, path), item);
        else
            item_assign(&tree_add(tree, path)->saved, item);
    }
    *id = head.id;
    return true;
}

static bool load_tree(int store, enum side side, struct tree *tree, uint64_t *id)
{
    struct stat st;
    int fd = openat(store, NAMES[side], O_RDONLY | O_CLOEXEC);
    size_t len = fd >= 0 && fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    void *bytes = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    close_fd(&fd);
    if (bytes == MAP_FAILED) return false;
    bool done = parse(bytes, len, side, tree, id);
    munmap(bytes, len);
    return done;
}

static int read_all(struct service *s, enum tree_reading how, struct dsdn_error *error)
{
    struct frozen frozen = {0};
    bool still = s->g->store >= 0 || freeze(&frozen);
    disk_lock();
    int rc = still ? tree_update(s, how, error)
                   : dsdn_fail(error, DSDN_E_AGAIN, "the processes of the service could not be paused");
    disk_unlock();
    thaw(&frozen);
    return rc;
}

int baseline_begin(struct service *s, uint64_t id, struct dsdn_error *error)
{
    int rc = read_all(s, READ_RESTORED, error);
    if (rc) return rc;
    for (struct tree_entry *e = s->tree->pending; e; e = e->next_pending) item_assign(&e->saved, e->now);
    tree_settle(s->tree);
    if (s->g->store >= 0) (void)store_tree(s->g->store, SAVED, s->tree, id);
    return baseline_seal(s, error);
}

int baseline_resume(struct service *s, uint64_t *id, struct dsdn_error *error)
{
    const struct guest *g = s->g;
    if (g->store < 0) return dsdn_fail(error, DSDN_E_IO, "the disk cannot be used: %s", g->no_store);
    if (s->tree->generation) return dsdn_fail(error, DSDN_E_USAGE, "the disk is in use already");
    disk_lock();
    const struct disk_room room = disk_room();
    disk_unlock();
    if (room.bytes > room.bytes_max + DISK_RESERVE)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "it takes %u MiB, but `disk` is %u MiB",
                         (unsigned)((room.bytes + (1 << 20) - 1) >> 20), g->job.data_mb);
    if (getrandom(id, sizeof *id, 0) != sizeof *id) return dsdn_fail_errno(error, errno, "choosing an ID");
    (void)load_tree(g->store, SAVED, s->tree, id); /* without it, the next save has everything */
    if (!load_tree(g->store, NOW, s->tree, &(uint64_t){0})) kept_crashed(s->kept);
    return read_all(s, READ_ALL, error);
}

/* The sync keeps a power cut from taking back files that were saved, but that the program never synced. */
void baseline_keep(const struct service *s, uint64_t id)
{
    if (s->g->store < 0) return;
    (void)store_tree(s->g->store, SAVED, s->tree, id); /* an older one costs only a larger save */
    if (s->program)
        disk_sync_soon();
    else
        (void)syncfs(s->g->store); /* for that file, as the guest may be killed next */
}

int baseline_seal(const struct service *s, struct dsdn_error *error)
{
    int store = s->g->store;
    if (store < 0) return DSDN_OK;
    if (syncfs(store) != 0) return dsdn_fail_errno(error, errno, "syncing /data");
    disk_lock();
    if (!disk_changes().any && store_tree(store, NOW, s->tree, 0)) disk_sealed();
    disk_unlock();
    return DSDN_OK;
}

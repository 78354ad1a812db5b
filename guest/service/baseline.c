/* baseline.c: the trees that a disk remembers for the next guest.
 *
 * BASELINE describes a state that the host has, so that the first save after a crash is small.  DISK_SEAL
 * describes the disk itself, which otherwise has to be read.  Either may be lost.  Both are a head, each
 * item's facts, path and hashes, and a checksum. */
#include "guest/service/tree.h"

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

static bool store_tree(int store, const char *name, const struct tree *tree, uint64_t id)
{
    struct head head = {.id = id, .cnt = tree->cnt};
    size_t len = sizeof head;
    memcpy(head.magic, MAGIC, sizeof MAGIC);
    memcpy(head.key, tree->key, TREE_KEY);
    for (const struct item *item = tree->items; item < tree->items + tree->cnt; item++)
        len += sizeof item->is + item->is.path_len + item_block_cnt(item) * TREE_HASH;
    uint8_t *bytes = must(malloc(len + TREE_HASH)), *at = mempcpy(bytes, &head, sizeof head);
    for (const struct item *item = tree->items; item < tree->items + tree->cnt; item++) {
        at = mempcpy(mempcpy(at, &item->is, sizeof item->is), item->path, item->is.path_len);
        at = mempcpy(at, item->hashes, item_block_cnt(item) * TREE_HASH);
    }
    crypto_shorthash_siphashx24(at, bytes, len, tree->key);
    int fd = openat(store, PARTIAL, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool done =
        fd >= 0 && write_all(fd, bytes, len + TREE_HASH) && renameat(store, PARTIAL, store, name) == 0;
    close_fd(&fd);
    free(bytes);
    return done;
}

/* Only this file's own writing passes the checksum. */
static struct tree *parse(const uint8_t *bytes, size_t len, uint64_t *id)
{
    struct head head;
    uint8_t sum[TREE_HASH];
    if (len < sizeof head + sizeof sum || memcmp(bytes, MAGIC, sizeof MAGIC) != 0) return NULL;
    memcpy(&head, bytes, sizeof head);
    crypto_shorthash_siphashx24(sum, bytes, len - sizeof sum, head.key);
    if (memcmp(sum, bytes + len - sizeof sum, sizeof sum) != 0) return NULL;
    struct tree *tree = tree_new(NULL);
    memcpy(tree->key, head.key, TREE_KEY);
    for (const uint8_t *at = bytes + sizeof head; tree->cnt < head.cnt;) {
        struct item_facts is;
        memcpy(&is, at, sizeof is);
        struct item *item = tree_add(tree, is, (const char *)at + sizeof is);
        at += sizeof is + is.path_len;
        memcpy(item->hashes, at, item_block_cnt(item) * TREE_HASH);
        at += item_block_cnt(item) * TREE_HASH;
    }
    *id = head.id;
    return tree;
}

static struct tree *load_tree(int store, const char *name, uint64_t *id)
{
    struct stat st;
    int fd = openat(store, name, O_RDONLY | O_CLOEXEC);
    size_t len = fd >= 0 && fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    void *bytes = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    close_fd(&fd);
    if (bytes == MAP_FAILED) return NULL;
    struct tree *tree = parse(bytes, len, id);
    munmap(bytes, len);
    return tree;
}

static int read_all(struct service *s, struct dsdn_error *error)
{
    struct frozen frozen = {0};
    bool still = s->g->store >= 0 || freeze(&frozen);
    disk_lock();
    int rc = still ? tree_update(s, true, error)
                   : dsdn_fail(error, DSDN_E_AGAIN, "the processes of the service could not be paused");
    disk_unlock();
    thaw(&frozen);
    return rc;
}

int baseline_begin(struct service *s, uint64_t id, struct dsdn_error *error)
{
    int rc = read_all(s, error);
    if (rc) return rc;
    tree_assign(&s->saved, s->latest);
    if (s->g->store >= 0) (void)store_tree(s->g->store, BASELINE, s->saved, id);
    return baseline_seal(s, error);
}

int baseline_resume(struct service *s, uint64_t *id, struct dsdn_error *error)
{
    const struct guest *g = s->g;
    if (g->store < 0) return dsdn_fail(error, DSDN_E_IO, "the disk cannot be used: %s", g->no_store);
    if (s->latest) return dsdn_fail(error, DSDN_E_USAGE, "the disk is in use already");
    disk_lock();
    const struct disk_room room = disk_room();
    disk_unlock();
    if (room.bytes > room.bytes_max)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "it takes %u MiB, but `disk` is %u MiB",
                         (unsigned)((room.bytes + (1 << 20) - 1) >> 20), g->job.data_mb);
    if (getrandom(id, sizeof *id, 0) != sizeof *id) return dsdn_fail_errno(error, errno, "choosing an ID");
    s->saved = load_tree(g->store, BASELINE, id);
    s->latest = load_tree(g->store, DISK_SEAL, &(uint64_t){0});
    if (s->saved && (!s->latest || memcmp(s->saved->key, s->latest->key, TREE_KEY) != 0)) {
        tree_assign(&s->latest, NULL);
        s->latest = tree_new(s->saved);
    }
    return read_all(s, error);
}

/* The sync keeps a power cut from taking back files that were saved, but that the program never synced. */
void baseline_keep(const struct service *s, uint64_t id)
{
    if (s->g->store < 0) return;
    (void)store_tree(s->g->store, BASELINE, s->saved, id); /* an older one costs only a larger save */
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
    if (!disk_changes().any && store_tree(store, DISK_SEAL, s->latest, 0)) disk_sealed();
    disk_unlock();
    return DSDN_OK;
}

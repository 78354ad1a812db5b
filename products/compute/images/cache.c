#include "products/compute/images/cache.h"

#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { HASH_DIGITS = 64, DIR_MAX = DSDN_CACHE_PATH_CAP - NAME_MAX - 2 };

/* Names are never reused, so a slow removal cannot hit a new entry. */
static struct dsdn_cached *add_entry(struct dsdn_layer_cache *cache, const struct dsdn_layer *layer)
{
    char hash[HASH_DIGITS + 1];
    uint64_t id;
    struct dsdn_cached *e = malloc(sizeof *e);
    if (!e) return NULL;
    *e = (struct dsdn_cached){.next = cache->entries, .layer = *layer};
    randombytes_buf(&id, sizeof id);
    dsdn_hex_encode(layer->hash, 32, hash);
    (void)snprintf(e->scratch, sizeof e->scratch, "%.*s/tmp.%" PRIx64, DIR_MAX, cache->dir, id);
    (void)snprintf(e->tree, sizeof e->tree, "%.*s/tmp.%" PRIx64 "/tree", DIR_MAX, cache->dir, id);
    if (dsdn_layer_is_private(layer))
        (void)snprintf(e->file, sizeof e->file, "%.*s/tmp.%" PRIx64 "/layer", DIR_MAX, cache->dir, id);
    else
        (void)snprintf(e->file, sizeof e->file, "%.*s/%s.%" PRIu64 ".%" PRIx64, DIR_MAX, cache->dir, hash,
                       layer->size, id);
    cache->entries = e;
    return e;
}

static int add_found(struct dsdn_layer_cache *cache, const char *name, struct dsdn_error *error)
{
    struct dsdn_layer layer = {.size = 0};
    struct stat about;
    if (strlen(name) > HASH_DIGITS && dsdn_hex_decode(name, 32, layer.hash))
        layer.size = strtoull(name + HASH_DIGITS + 1, NULL, 10);
    if (!layer.size && strncmp(name, "tmp.", 4) != 0) return DSDN_OK; /* not ours, such as lost+found */
    struct dsdn_cached *e = add_entry(cache, &layer);
    if (!e) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the layer cache");
    (void)snprintf(e->file, sizeof e->file, "%.*s/%.*s", DIR_MAX, cache->dir, NAME_MAX, name);
    e->state = DSDN_CACHED_OBSOLETE;
    if (!layer.size || lstat(e->file, &about) != 0 || !S_ISREG(about.st_mode) ||
        (uint64_t)about.st_size != layer.size)
        return DSDN_OK;
    e->state = DSDN_CACHED_FOUND;
    e->file_bytes = layer.size;
    e->used_ms = (uint64_t)about.st_mtime * 1000;
    return DSDN_OK;
}

int dsdn_layer_cache_open(struct dsdn_layer_cache *cache, const char *dir, struct dsdn_error *error)
{
    char absolute[PATH_MAX];
    cache->entries = NULL;
    int rc = dsdn_private_dir_make(dir, error);
    if (rc) return rc;
    if (!realpath(dir, absolute)) return dsdn_fail_errno(error, errno, "cannot resolve %s", dir);
    if (strlen(absolute) > DIR_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the layer cache exceeds %d bytes", DIR_MAX);
    memcpy(cache->dir, absolute, strlen(absolute) + 1);
    DIR *listing = opendir(dir);
    if (!listing) return dsdn_fail_errno(error, errno, "cannot read %s", dir);
    for (const struct dirent *item; !rc && (item = readdir(listing));)
        rc = add_found(cache, item->d_name, error);
    closedir(listing);
    return rc;
}

static bool is_complete(const struct dsdn_cached *e)
{
    return e->state == DSDN_CACHED_FOUND || e->state == DSDN_CACHED_VERIFIED;
}

/* Anybody can name a good hash with a bad object, so only a complete entry serves other objects too. */
static bool serves(const struct dsdn_cached *e, const struct dsdn_layer *layer)
{
    return e->state != DSDN_CACHED_OBSOLETE && e->layer.size == layer->size &&
           dsdn_equal32(e->layer.hash, layer->hash) && sodium_memcmp(e->layer.key, layer->key, 32) == 0 &&
           (is_complete(e) || dsdn_equal32(e->layer.object, layer->object));
}

struct dsdn_cached *dsdn_layer_cache_pin(struct dsdn_layer_cache *cache, const struct dsdn_layer *layer)
{
    struct dsdn_cached *e = cache->entries;
    while (e && !serves(e, layer)) e = e->next;
    if (!e) e = add_entry(cache, layer);
    if (e) e->pins++;
    return e;
}

void dsdn_layer_cache_unpin(struct dsdn_cached *e, uint64_t time_ms)
{
    const struct timespec used = {.tv_sec = (time_t)(time_ms / 1000)};
    if (--e->pins) return;
    e->used_ms = time_ms;
    if (e->state == DSDN_CACHED_FALSE) return;
    if (is_complete(e) && !dsdn_layer_is_private(&e->layer))
        (void)utimensat(AT_FDCWD, e->file, (const struct timespec[]){used, used}, 0);
    else if (!is_complete(e) || dsdn_zero32(e->contract))
        e->state = DSDN_CACHED_OBSOLETE;
}

void dsdn_layer_cache_end_contract(struct dsdn_cached *e)
{
    memset(e->contract, 0, 32);
    if (!e->pins && is_complete(e) && dsdn_layer_is_private(&e->layer)) e->state = DSDN_CACHED_OBSOLETE;
}

/* ---- eviction ---- */

struct survey {
    uint64_t bytes, staying_bytes, pinned_bytes;
    uint32_t staying_cnt;
    struct dsdn_cached *oldest; /* of those that can be evicted */
};

static struct survey survey(const struct dsdn_layer_cache *cache)
{
    struct survey s = {.oldest = NULL};
    for (struct dsdn_cached *e = cache->entries; e; e = e->next) {
        uint64_t bytes = e->file_bytes + e->tree_bytes;
        s.bytes += bytes;
        if (!e->pins && e->state == DSDN_CACHED_OBSOLETE) continue;
        s.staying_bytes += bytes;
        s.staying_cnt++;
        if (e->pins)
            s.pinned_bytes += bytes;
        else if (!s.oldest || e->used_ms <= s.oldest->used_ms)
            s.oldest = e;
    }
    return s;
}

uint64_t dsdn_layer_cache_bytes(const struct dsdn_layer_cache *cache)
{
    return survey(cache).bytes;
}

static void evict(struct dsdn_layer_cache *cache, uint64_t limit)
{
    for (struct survey s = survey(cache);
         s.oldest && (s.staying_bytes > limit || s.staying_cnt > DSDN_CACHE_ENTRIES_MAX); s = survey(cache))
        s.oldest->state = DSDN_CACHED_OBSOLETE;
}

bool dsdn_layer_cache_shrink(struct dsdn_layer_cache *cache, uint64_t limit)
{
    if (survey(cache).pinned_bytes > limit) return false;
    evict(cache, limit);
    return true;
}

void dsdn_layer_cache_tidy(struct dsdn_layer_cache *cache, uint64_t limit, uint64_t time_ms)
{
    for (struct dsdn_cached *e = cache->entries; e; e = e->next)
        if (!e->pins && e->state == DSDN_CACHED_FALSE && time_ms >= e->used_ms + DSDN_CACHE_FALSE_MS)
            e->state = DSDN_CACHED_OBSOLETE;
    evict(cache, limit);
}

int dsdn_cached_erase(const struct dsdn_cached *e, struct dsdn_error *error)
{
    int rc = dsdn_remove_tree(e->file, error);
    return rc ? rc : dsdn_remove_tree(e->scratch, error);
}

void dsdn_layer_cache_forget(struct dsdn_layer_cache *cache, struct dsdn_cached *entry)
{
    struct dsdn_cached **link = &cache->entries;
    while (*link != entry) link = &(*link)->next;
    *link = entry->next;
    sodium_memzero(&entry->layer, sizeof entry->layer);
    free(entry);
}

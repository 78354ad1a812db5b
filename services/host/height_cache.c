#include "services/host/height_cache.h"

#include "log/hash.h"
#include "log/io.h"
#include "log/source.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RECORD_FIXED = 60, BLOB_FIXED = 40, PATH_LEN = 4096, PENDING_MAX = 64 << 10, DEFERRED_MAX = 16 << 20 };
#define UNREADABLE UINT32_MAX

struct height_cache {
    char dir[PATH_LEN];
    uint32_t crc_seed;
    uint64_t bytes, max_bytes; /* of all files */
    bool read_only, durable;
    bool is_name_synced; /* of the open file */
    int fd; /* of the file that begins at height `first`; -1: none is open */
    uint64_t first, end;
    struct {
        uint64_t offset;
        uint32_t len; /* 0: the file does not have this height */
    } records[HEIGHT_CACHE_SPAN];
    struct dsdn_buffer record, blobs;
    struct dsdn_buffer pending; /* the last bytes before `end`, not written yet */
    struct dsdn_buffer deferred; /* records without their checksums, from deferred_at on */
    size_t deferred_at;
};

static void add_deferred(struct height_cache *c);

struct height_cache *height_cache_open(const char *dir, const uint8_t genesis[32], uint64_t max_bytes)
{
    struct height_cache *c = calloc(1, sizeof *c);
    if (!c || snprintf(c->dir, sizeof c->dir, "%s/heights", dir) >= PATH_LEN) {
        free(c);
        return NULL;
    }
    c->crc_seed = dsdn_crc32c(0, genesis, 32);
    c->max_bytes = max_bytes;
    c->fd = -1;
    height_cache_prune(c, 0); /* counts the bytes */
    return c;
}

void height_cache_make_durable(struct height_cache *c)
{
    if (c) c->durable = true;
}

static void sync_file(struct height_cache *c)
{
    const struct dsdn_io *io = &dsdn_io_system;
    if (dsdn_io_sync(io, c->fd, c->dir, NULL) || c->is_name_synced) return;
    c->is_name_synced = !dsdn_io_sync_dir(io, c->dir, NULL) && !dsdn_io_sync_parent(io, c->dir, NULL);
}

void height_cache_flush(struct height_cache *c)
{
    size_t len = c ? c->pending.len : 0;
    if (!len) return;
    c->pending.len = 0;
    if (!dsdn_io_write_at(&dsdn_io_system, c->fd, c->pending.bytes, len, c->end - len, c->dir, NULL)) {
        if (c->durable) sync_file(c);
        return;
    }
    c->end -= len;
    c->bytes -= len;
    for (size_t at = 0; at < HEIGHT_CACHE_SPAN; at++)
        if (c->records[at].offset >= c->end) c->records[at].len = 0;
}

static void close_file(struct height_cache *c)
{
    height_cache_flush(c);
    if (c->fd >= 0) close(c->fd);
    c->fd = -1;
}

void height_cache_close(struct height_cache *c)
{
    if (!c) return;
    add_deferred(c);
    close_file(c);
    dsdn_buffer_free(&c->deferred);
    dsdn_buffer_free(&c->record);
    dsdn_buffer_free(&c->blobs);
    dsdn_buffer_free(&c->pending);
    free(c);
}

/* ---- files ---- */

static bool read_at(const struct height_cache *c, uint8_t *out, size_t len, uint64_t offset)
{
    return !dsdn_io_read_at(&dsdn_io_system, c->fd, out, len, offset, c->dir, NULL);
}

/* Finds the records without checking them.  Whatever follows the last complete one is overwritten by the next. */
static void index_file(struct height_cache *c, uint64_t size)
{
    uint8_t head[16];
    memset(c->records, 0, sizeof c->records);
    for (c->end = 0; read_at(c, head, sizeof head, c->end); c->end += dsdn_load32(head)) {
        uint32_t len = dsdn_load32(head);
        uint64_t at = dsdn_load64(head + 8) - c->first;
        if (len < RECORD_FIXED || len > size - c->end || at >= HEIGHT_CACHE_SPAN) return;
        c->records[at].offset = c->end;
        c->records[at].len = len;
    }
}

static bool open_file(struct height_cache *c, uint64_t height, bool create)
{
    char path[PATH_LEN + 32];
    struct stat st;
    uint64_t first = height - height % HEIGHT_CACHE_SPAN;
    if (c->fd >= 0 && c->first == first) return true;
    close_file(c);
    if (create) (void)mkdir(c->dir, 0700);
    (void)snprintf(path, sizeof path, "%s/%012" PRIu64, c->dir, first);
    c->fd = open(path, (c->read_only ? O_RDONLY : O_RDWR) | (create ? O_CREAT : 0) | O_CLOEXEC, 0600);
    c->first = first;
    c->is_name_synced = false;
    if (c->fd >= 0 && fstat(c->fd, &st) == 0)
        index_file(c, (uint64_t)st.st_size);
    else
        close_file(c);
    return c->fd >= 0;
}

/* The next file of the cache in a directory listing, and its first height.  NULL: no more. */
static const char *next_file(DIR *dir, uint64_t *first)
{
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        char *end;
        *first = strtoull(entry->d_name, &end, 10);
        if (!*end) return entry->d_name;
    }
    return NULL;
}

void height_cache_prune(struct height_cache *c, uint64_t keep)
{
    DIR *dir = c ? opendir(c->dir) : NULL;
    uint64_t first;
    struct stat st;
    if (!dir) return;
    height_cache_flush(c);
    if (c->first + HEIGHT_CACHE_SPAN <= keep) close_file(c);
    c->bytes = 0;
    for (const char *name; (name = next_file(dir, &first));)
        if (first + HEIGHT_CACHE_SPAN <= keep)
            (void)unlinkat(dirfd(dir), name, 0);
        else if (fstatat(dirfd(dir), name, &st, 0) == 0)
            c->bytes += (uint64_t)st.st_size;
    closedir(dir);
}

/* ---- records ---- */

static uint32_t checksum(const struct height_cache *c, const uint8_t *record, size_t len)
{
    return dsdn_crc32c(c->crc_seed, record + 8, len - 8);
}

static size_t length_of(const struct dsdn_da_height *h)
{
    size_t len = RECORD_FIXED;
    for (uint32_t i = 0; i < h->blob_cnt; i++) len += BLOB_FIXED + (h->blobs[i].bytes ? h->blobs[i].len : 0);
    return len;
}

/* All but the checksum. */
static void encode(const struct dsdn_da_height *h, size_t len, uint8_t *record)
{
    uint8_t *at = record + RECORD_FIXED;
    dsdn_store32(record, (uint32_t)len);
    dsdn_store64(record + 8, h->height);
    dsdn_store64(record + 16, h->time_ms);
    memcpy(record + 24, h->hash, 32);
    dsdn_store32(record + 56, h->blob_cnt);
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &h->blobs[i];
        dsdn_store32(at, blob->index);
        dsdn_store32(at + 4, blob->bytes ? (uint32_t)blob->len : UNREADABLE);
        memcpy(at + 8, blob->commitment, 32);
        if (blob->bytes) memcpy(at + BLOB_FIXED, blob->bytes, blob->len);
        at += BLOB_FIXED + (blob->bytes ? blob->len : 0);
    }
}

/* Where the record of a height is to be put, before a call of add_record.  NULL: it is not wanted. */
static uint8_t *room_for(struct height_cache *c, uint64_t height, size_t len)
{
    if (len > UINT32_MAX || (len > RECORD_FIXED && c->bytes + len > c->max_bytes)) return NULL;
    if (!open_file(c, height, true) || c->records[height % HEIGHT_CACHE_SPAN].len) return NULL;
    return dsdn_buffer_reserve(&c->pending, c->pending.len + len, NULL) ? NULL : c->pending.bytes + c->pending.len;
}

static void add_record(struct height_cache *c, uint8_t *record)
{
    const uint32_t len = dsdn_load32(record);
    const size_t at = (size_t)(dsdn_load64(record + 8) % HEIGHT_CACHE_SPAN);
    dsdn_store32(record + 4, checksum(c, record, len));
    c->pending.len += len;
    c->records[at].offset = c->end;
    c->records[at].len = len;
    c->end += len;
    c->bytes += len;
    if (c->pending.len >= PENDING_MAX) height_cache_flush(c);
}

static void add_deferred(struct height_cache *c)
{
    for (size_t at = c->deferred_at; at < c->deferred.len; at += dsdn_load32(c->deferred.bytes + at)) {
        const uint8_t *record = c->deferred.bytes + at;
        uint8_t *room = room_for(c, dsdn_load64(record + 8), dsdn_load32(record));
        if (room) add_record(c, memcpy(room, record, dsdn_load32(record)));
    }
    c->deferred_at = 0;
    dsdn_buffer_free(&c->deferred);
}

void height_cache_put(struct height_cache *c, const struct dsdn_da_height *height)
{
    const size_t len = length_of(height);
    if (!c) return;
    add_deferred(c);
    uint8_t *room = room_for(c, height->height, len);
    if (!room) return;
    encode(height, len, room);
    add_record(c, room);
}

/* The others are moved down only when they are the fewer. */
static void forget_deferred(struct height_cache *c, uint64_t below)
{
    struct dsdn_buffer *d = &c->deferred;
    while (c->deferred_at < d->len && dsdn_load64(d->bytes + c->deferred_at + 8) < below) c->deferred_at += dsdn_load32(d->bytes + c->deferred_at);
    if (!c->deferred_at || c->deferred_at < d->len - c->deferred_at) return;
    d->len -= c->deferred_at;
    memmove(d->bytes, d->bytes + c->deferred_at, d->len);
    c->deferred_at = 0;
}

void height_cache_defer(struct height_cache *c, const struct dsdn_da_height *height, uint64_t needed_from)
{
    const size_t len = length_of(height);
    if (!c) return;
    forget_deferred(c, needed_from);
    struct dsdn_buffer *d = &c->deferred;
    const size_t end = d->len + len;
    if (end - c->deferred_at > DEFERRED_MAX || (end > d->cap && dsdn_buffer_reserve(d, 2 * end, NULL))) {
        height_cache_put(c, height);
        return;
    }
    encode(height, len, d->bytes + d->len);
    d->len = end;
}

static bool decode(struct height_cache *c, size_t len, struct dsdn_da_height *out)
{
    const uint8_t *record = c->record.bytes;
    uint32_t cnt = dsdn_load32(record + 56);
    size_t at = RECORD_FIXED;
    if (dsdn_load32(record + 4) != checksum(c, record, len) || cnt > len / BLOB_FIXED ||
        dsdn_buffer_reserve(&c->blobs, (cnt + (size_t)1) * sizeof *out->blobs, NULL))
        return false;
    struct dsdn_da_blob *blobs = (void *)c->blobs.bytes;
    for (uint32_t i = 0; i < cnt; i++) {
        if (len - at < BLOB_FIXED) return false;
        uint32_t size = dsdn_load32(record + at + 4);
        blobs[i] = (struct dsdn_da_blob){.index = dsdn_load32(record + at)};
        memcpy(blobs[i].commitment, record + at + 8, 32);
        at += BLOB_FIXED;
        if (size == UNREADABLE) continue;
        if (len - at < size) return false;
        blobs[i].bytes = record + at;
        blobs[i].len = size;
        at += size;
    }
    *out = (struct dsdn_da_height){
        .height = dsdn_load64(record + 8), .time_ms = dsdn_load64(record + 16), .blobs = blobs, .blob_cnt = cnt};
    memcpy(out->hash, record + 24, 32);
    return at == len;
}

bool height_cache_get(struct height_cache *c, uint64_t height, struct dsdn_da_height *out)
{
    size_t at = (size_t)(height % HEIGHT_CACHE_SPAN);
    if (c) add_deferred(c);
    height_cache_flush(c);
    uint32_t len = c && open_file(c, height, false) ? c->records[at].len : 0;
    if (!len) return false;
    if (!dsdn_buffer_reserve(&c->record, len, NULL) && read_at(c, c->record.bytes, len, c->records[at].offset) &&
        decode(c, len, out))
        return true;
    c->records[at].len = 0; /* the next put appends a good record, which then hides this one */
    return false;
}

uint64_t height_cache_top(const char *dir, const uint8_t genesis[32])
{
    struct height_cache *c = height_cache_open(dir, genesis, 0);
    DIR *files = c ? opendir(c->dir) : NULL;
    struct dsdn_da_height found;
    uint64_t top = 0, first;
    if (c) c->read_only = true;
    while (next_file(files, &first))
        for (uint64_t height = first + HEIGHT_CACHE_SPAN - 1; height >= first && height > top; height--)
            if (height_cache_get(c, height, &found)) top = height;
    if (files) closedir(files);
    height_cache_close(c);
    return top;
}

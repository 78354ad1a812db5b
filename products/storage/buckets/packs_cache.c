/* packs_cache.c: pieces of packs and their files: descriptors, and the cache, whose order of use is kept in the times of its files. */
#include "products/storage/buckets/packs_private.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    BYTES_PER_FILE = 64 << 10, /* of cache_max: this limits the number of small files */
    FILES_MIN = 256,
    TOUCH_MS = 60000,
    COMPARE_MS = 600000,
};

/* Writes fetched leaves to the cache. */
struct pack_spill {
    struct work_item item;
    struct packs *packs;
    struct pack_piece *piece; /* NULL: it has been removed, and the job owns the bytes */
    struct pack name;         /* only bucket and id */
    uint8_t *bytes;
    uint32_t offset, len, crc;
    bool written;
};

static void piece_path(const struct packs *p, const struct pack_piece *piece, char path[PATH_MAX])
{
    pack_path(p, piece->pack, piece->file, piece->offset, piece->crc, path);
}

struct pack_piece *pack_piece_new(struct pack *pack, uint32_t offset, uint32_t len)
{
    struct pack_piece *piece = malloc(sizeof *piece);
    if (!piece) return NULL;
    *piece = (struct pack_piece){.pack = pack, .offset = offset, .len = len, .fd = -1};
    pack->refs++;
    LIST_INSERT_HEAD(&pack->pieces, piece, of_pack);
    return piece;
}

static void close_fd(struct packs *p, struct pack_piece *piece)
{
    if (piece->fd < 0) return;
    p->options.io->close(p->options.io->self, piece->fd);
    piece->fd = -1;
    for (int i = 0; i < PACK_FDS; i++)
        if (p->fds[i] == piece) p->fds[i] = NULL;
}

static void forget_file(struct packs *p, struct pack_piece *piece)
{
    close_fd(p, piece);
    if (piece->evictable) {
        TAILQ_REMOVE(&p->disk, piece, on_disk);
        p->disk_cnt--;
        if (piece->file != PACK_SPOOLED) p->status.cache_bytes -= piece->len;
    }
    piece->evictable = false;
    piece->file = PACK_NO_FILE;
}

static void remove_file(struct packs *p, struct pack_piece *piece)
{
    if (piece->file && p->writes) {
        char path[PATH_MAX];
        piece_path(p, piece, path);
        p->options.io->unlink(p->options.io->self, path);
    }
    forget_file(p, piece);
}

void pack_piece_unload(struct packs *p, struct pack_piece *piece)
{
    if (!piece->bytes) return;
    TAILQ_REMOVE(&p->memory, piece, in_memory);
    p->memory_bytes -= piece->charge;
    if (piece->ahead) p->ahead_bytes -= piece->charge;
    if (piece->spill)
        piece->spill->piece = NULL;
    else
        free(piece->bytes);
    piece->spill = NULL;
    piece->bytes = NULL;
    piece->ahead = false;
}

void pack_piece_free(struct packs *p, struct pack_piece *piece)
{
    if (piece->fetch) {
        if (piece->fetch->code == DSDN_E_AGAIN) p->options.remote->cancel_fetch(p->options.remote->self, piece->fetch);
        TAILQ_REMOVE(&p->transit, piece, in_transit);
        p->transit_cnt--;
        free(piece->fetch);
    }
    pack_piece_unload(p, piece);
    forget_file(p, piece);
    LIST_REMOVE(piece, of_pack);
    pack_unref(p, piece->pack);
    free(piece);
}

void pack_piece_remove(struct packs *p, struct pack_piece *piece)
{
    remove_file(p, piece);
    pack_piece_free(p, piece);
}

int pack_piece_open(struct packs *p, struct pack_piece *piece, int flags, char path[PATH_MAX], struct dsdn_error *error)
{
    piece_path(p, piece, path);
    piece->fd_used = ++p->fd_clock;
    if (piece->fd >= 0) return DSDN_OK;
    struct pack_piece **slot = p->fds;
    for (int i = 1; i < PACK_FDS && *slot; i++)
        if (!p->fds[i] || p->fds[i]->fd_used < (*slot)->fd_used) slot = &p->fds[i];
    if (*slot) close_fd(p, *slot);
    int rc = dsdn_io_open(p->options.io, path, flags | (p->writes && piece->file == PACK_SPOOLED ? O_RDWR : O_RDONLY), 0600, &piece->fd, error);
    if (!rc) *slot = piece;
    return rc;
}

static int check(struct packs *p, struct pack_piece *piece, const char *path, struct dsdn_error *error)
{
    uint8_t block[1 << 16];
    uint32_t crc = 0;
    for (uint32_t at = 0, len; at < piece->len; at += len) {
        len = piece->len - at < sizeof block ? piece->len - at : (uint32_t)sizeof block;
        int rc = dsdn_io_read_at(p->options.io, piece->fd, block, len, at, path, error);
        if (rc) return rc;
        crc = dsdn_crc32c(crc, block, len);
    }
    if (crc != piece->crc) return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET, "the cached file is damaged");
    piece->unchecked = false;
    return DSDN_OK;
}

static int hash_file(struct packs *p, const struct pack_piece *piece, const char *path, uint8_t root[32],
                     struct dsdn_error *error)
{
    uint8_t hashes[DSDN_LEAVES_MAX][32], *leaf = malloc(DSDN_LEAF_BYTES);
    uint32_t cnt = 0;
    int rc = leaf ? DSDN_OK : pack_no_memory(error);
    for (uint32_t at = 0; !rc && at < piece->len && cnt < DSDN_LEAVES_MAX; at += DSDN_LEAF_BYTES) {
        uint32_t len = piece->len - at < DSDN_LEAF_BYTES ? piece->len - at : DSDN_LEAF_BYTES;
        rc = dsdn_io_read_at(p->options.io, piece->fd, leaf, len, at, path, error);
        if (!rc) dsdn_leaf_hash(leaf, len, hashes[cnt++]);
    }
    if (!rc) dsdn_leaves_root(hashes[0], cnt, root);
    free(leaf);
    return rc;
}

/* A file from the spool has no checksum, and neither public reads nor compaction would notice damage. */
static int compare_with_log(struct packs *p, struct pack_piece *piece, const char *path,
                            struct dsdn_error *error)
{
    struct remote_pack row;
    uint8_t root[32];
    if (!p->options.remote->pack(p->options.remote->self, &piece->pack->bucket, piece->pack->id, &row))
        return piece->pack->place.volume ? dsdn_fail(error, DSDN_E_CHECKSUM, "%s can no longer be checked", path) : DSDN_OK;
    int rc = hash_file(p, piece, path, root, error);
    if (rc) return rc;
    if (!dsdn_equal32(root, row.leaf_root))
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET, "the cached file is damaged");
    piece->compare_ms = p->now_ms + COMPARE_MS;
    return DSDN_OK;
}

int pack_piece_read(struct packs *p, struct pack_piece *piece, uint32_t offset, uint32_t len, uint8_t *out, struct dsdn_error *error)
{
    if (piece->evictable) {
        TAILQ_REMOVE(&p->disk, piece, on_disk);
        TAILQ_INSERT_TAIL(&p->disk, piece, on_disk);
    }
    if (piece->bytes) {
        TAILQ_REMOVE(&p->memory, piece, in_memory);
        TAILQ_INSERT_TAIL(&p->memory, piece, in_memory);
        if (out) memcpy(out, piece->bytes + (offset - piece->offset), len);
        return DSDN_OK;
    }
    char path[PATH_MAX];
    int rc = pack_piece_open(p, piece, 0, path, error);
    if (!rc && piece->unchecked) rc = check(p, piece, path, error);
    if (!rc && piece->file == PACK_SETTLED && p->now_ms >= piece->compare_ms)
        rc = compare_with_log(p, piece, path, error);
    if (!rc && out) rc = dsdn_io_read_at(p->options.io, piece->fd, out, len, offset - piece->offset, path, error);
    if (!rc && piece->evictable && p->writes && p->now_ms >= piece->touch_ms) {
        futimens(piece->fd, NULL);
        piece->touch_ms = p->now_ms + TOUCH_MS;
    }
    return rc;
}

/* ---- the cache ---- */

void pack_cache_add(struct packs *p, struct pack_piece *piece, enum pack_file file)
{
    piece->file = file;
    piece->evictable = true;
    TAILQ_INSERT_TAIL(&p->disk, piece, on_disk);
    p->disk_cnt++;
    if (file != PACK_SPOOLED) p->status.cache_bytes += piece->len;
}

/* With read_only, files are only forgotten, and only their number counts. */
void pack_cache_trim(struct packs *p, uint64_t max)
{
    while (p->disk_cnt > FILES_MIN + p->options.cache_max / BYTES_PER_FILE || (p->writes && p->status.cache_bytes > max)) {
        struct pack_piece *piece = TAILQ_FIRST(&p->disk);
        remove_file(p, piece);
        if (!piece->bytes) pack_piece_free(p, piece);
    }
}

/* The directories are not synced: the pack is on the nodes, so after a power cut it may have either name, both, or none. */
void pack_cache_settle(struct packs *p, struct pack_piece *piece, enum pack_file file)
{
    char from[PATH_MAX], to[PATH_MAX];
    piece_path(p, piece, from);
    pack_path(p, piece->pack, file, 0, piece->crc, to);
    if (piece->len > p->options.cache_max || p->options.io->rename(p->options.io->self, from, to) < 0) {
        pack_piece_remove(p, piece);
        return;
    }
    piece->unchecked = file == PACK_FETCHED;
    pack_cache_add(p, piece, file);
    pack_cache_trim(p, p->options.cache_max);
}

static void spill_run(struct work_item *item)
{
    struct pack_spill *spill = (struct pack_spill *)item;
    const struct dsdn_io *io = spill->packs->options.io;
    char path[PATH_MAX];
    int fd;
    spill->crc = dsdn_crc32c(0, spill->bytes, spill->len);
    pack_path(spill->packs, &spill->name, PACK_FETCHED, spill->offset, spill->crc, path);
    if (dsdn_io_open(io, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, NULL)) return;
    spill->written = !dsdn_io_write_at(io, fd, spill->bytes, spill->len, 0, path, NULL);
    if (io->close(io->self, fd) < 0) spill->written = false;
    if (!spill->written) io->unlink(io->self, path);
}

static void spill_done(struct work_item *item)
{
    struct pack_spill *spill = (struct pack_spill *)item;
    struct packs *p = spill->packs;
    struct pack_piece *piece = spill->piece;
    if (piece) {
        piece->spill = NULL;
        piece->crc = spill->crc;
        piece->unchecked = true;
        if (spill->written) pack_cache_add(p, piece, PACK_FETCHED);
        pack_cache_trim(p, p->options.cache_max);
    } else {
        char path[PATH_MAX];
        pack_path(p, &spill->name, PACK_FETCHED, spill->offset, spill->crc, path);
        if (spill->written) p->options.io->unlink(p->options.io->self, path);
        free(spill->bytes);
    }
    p->spill_cnt--;
    if (!TAILQ_EMPTY(&p->queued)) p->changed = true;
    free(spill);
}

/* Remembers the leaves of a piece, and returns whether all were known. */
static bool seen_before(struct packs *p, const struct pack_piece *piece)
{
    uint64_t hash = pack_hash(p, &piece->pack->bucket, piece->pack->id);
    uint16_t tag = (uint16_t)(hash >> 48) | 1;
    bool seen = true;
    for (uint32_t at = piece->offset; at < piece->offset + piece->len; at += DSDN_LEAF_BYTES) {
        uint16_t *slot = &p->seen[(hash + at / DSDN_LEAF_BYTES) % PACK_SEEN_LEAVES];
        seen &= *slot == tag;
        *slot = tag;
    }
    return seen;
}

void pack_cache_spill(struct packs *p, struct pack_piece *piece)
{
    if (piece->pack->bulk && !seen_before(p, piece)) return;
    if (!p->writes || piece->len > p->options.cache_max || !(piece->spill = malloc(sizeof *piece->spill))) return;
    *piece->spill = (struct pack_spill){.item = {.run = spill_run, .done = spill_done}, .packs = p, .piece = piece,
                                        .name = {.bucket = piece->pack->bucket, .id = piece->pack->id},
                                        .bytes = piece->bytes, .offset = piece->offset, .len = piece->len};
    p->spill_cnt++;
    pack_run(p, &piece->spill->item);
}

/* A file moves from the spool to the cache, so looking in that order cannot miss it. */
void pack_cache_probe(struct packs *p, struct pack *pack)
{
    if (!p->dir || p->writes) return;
    pack_cache_trim(p, p->options.cache_max);
    struct pack_piece *piece = pack_piece_new(pack, 0, 0);
    if (!piece) return;
    char path[PATH_MAX];
    uint64_t size = 0;
    piece->file = PACK_SPOOLED;
    int rc = pack_piece_open(p, piece, 0, path, NULL);
    if (rc) {
        piece->file = PACK_SETTLED;
        rc = pack_piece_open(p, piece, 0, path, NULL);
    }
    if (rc || dsdn_io_size(p->options.io, piece->fd, &size, path, NULL) || !size || size > BUCKET_PACK_MAX) {
        pack_piece_free(p, piece);
        return;
    }
    for (struct pack_piece *old = LIST_NEXT(piece, of_pack), *next; old; old = next) {
        next = LIST_NEXT(old, of_pack);
        if (old->file == PACK_SPOOLED || old->file == PACK_SETTLED) pack_piece_free(p, old);
    }
    piece->len = (uint32_t)size;
    pack_cache_add(p, piece, piece->file);
}

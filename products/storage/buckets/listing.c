/* listing.c: reads a listing, which a stranger may have written. */
#include "products/storage/buckets/listing.h"

#include "log/hash.h"
#include "roles/storage/chunk.h"
#include "products/storage/files/format/format.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

enum { MAGIC_LEN = 8, HEAD_LEN = MAGIC_LEN + 4 * 4 + 64, SOURCE_LEN = 41, NODE_LEN = 14, EXTENT_LEN = 25 };
enum { SPAN_LEN = 16 };

int listing_source_look_up(const struct bucket_remote *remote, const struct bucket_id *bucket,
                           struct listing_source *source, uint64_t *size, struct dsdn_error *error)
{
    struct remote_volume volume;
    struct remote_pack pack;
    uint8_t roots[VOLUME_PIECES_MAX][32] = {{0}};
    if (!source->is_volume && remote->pack(remote->self, bucket, source->id, &pack) && !pack.deleted) {
        *size = pack.size;
        memcpy(source->mark, pack.leaf_root, 32);
        return DSDN_OK;
    }
    if (!source->is_volume || !remote->volume(remote->self, bucket, source->id, &volume) || volume.deleted)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket of the input no longer has %s %016" PRIx64,
                         source->is_volume ? "volume" : "pack", source->id);
    for (size_t i = 0; i < VOLUME_PIECES_MAX; i++)
        if (volume.chunks[i].declared) memcpy(roots[i], volume.chunks[i].leaf_root, 32);
    *size = volume.size;
    dsdn_sha256(roots, sizeof roots, source->mark);
    return DSDN_OK;
}

void listing_source_object(const struct bucket_id *bucket, const struct listing_source *source,
                           uint8_t key[32])
{
    uint8_t name[32];
    (source->is_volume ? bucket_volume_name : bucket_container_name)(bucket, source->id, name);
    dsdn_object_key(bucket->owner, name, key);
}

/* NULL if there are fewer bytes. */
static const uint8_t *take(struct dsdn_view *rest, size_t len)
{
    const uint8_t *bytes = rest->bytes;
    if (len > rest->len) return NULL;
    *rest = (struct dsdn_view){bytes + len, rest->len - len};
    return bytes;
}

static int fail_malformed(const char *what, uint32_t index, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s %u in the listing of the input is not valid", what, index);
}

/* ---- nodes ---- */

static bool has_valid_name(const struct listing_node *n)
{
    if (!n->name_len || memchr(n->name, '/', n->name_len) || memchr(n->name, 0, n->name_len)) return false;
    return n->name_len > 2 || memcmp(n->name, "..", n->name_len) != 0;
}

/* The strict order also rules out two nodes with one path. */
static bool follows(const struct listing_node *n, const struct listing_node *previous)
{
    if (n->parent != previous->parent) return n->parent > previous->parent;
    return bucket_key_compare((struct dsdn_view){n->name, n->name_len},
                              (struct dsdn_view){previous->name, previous->name_len}) > 0;
}

static bool read_node(struct listing *l, uint32_t index, struct dsdn_view *rest)
{
    struct listing_node *n = &l->nodes[index];
    const uint8_t *p = take(rest, NODE_LEN);
    if (!p) return false;
    *n = (struct listing_node){.size = dsdn_load64(p),
                               .parent = dsdn_load32(p + 8),
                               .block = l->block_cnt,
                               .kind = p[12],
                               .name_len = p[13],
                               .name = take(rest, p[13])};
    if (!n->name || !has_valid_name(n) || n->kind > LISTING_PARENT || (listing_is_folder(n) && n->size))
        return false;
    if (n->parent >= index || !listing_is_folder(&l->nodes[n->parent]) || !follows(n, n - 1)) return false;
    n->path_len = (uint16_t)(l->nodes[n->parent].path_len + (n->parent != 0) + n->name_len);
    if (n->size > LISTING_SIZE_MAX - (uint64_t)l->block_cnt * LISTING_BLOCK) return false;
    l->block_cnt += (uint32_t)((n->size + LISTING_BLOCK - 1) / LISTING_BLOCK);
    return n->path_len <= LISTING_PATH_MAX;
}

uint16_t listing_mode(const struct listing_node *node)
{
    return node->kind == LISTING_FILE ? 0444 : node->kind == LISTING_PARENT ? 0755 : 0555;
}

void listing_path(const struct listing *l, uint32_t node, char path[LISTING_PATH_MAX + 1])
{
    assert(node < l->node_cnt);
    memcpy(path, ".", 2);
    if (node) path[l->nodes[node].path_len] = 0;
    for (const struct listing_node *n = &l->nodes[node]; n != l->nodes; n = &l->nodes[n->parent]) {
        memcpy(path + n->path_len - n->name_len, n->name, n->name_len);
        if (n->parent) path[n->path_len - n->name_len - 1] = '/';
    }
}

struct listing_source listing_source_at(const struct listing *l, uint32_t index)
{
    assert(index < l->source_cnt);
    const uint8_t *p = l->bytes.bytes + HEAD_LEN + (size_t)index * SOURCE_LEN;
    struct listing_source source = {.id = dsdn_load64(p), .is_volume = p[8] != 0};
    memcpy(source.mark, p + 9, 32);
    return source;
}

/* ---- extents ---- */

static bool read_extent(struct listing_walk *w)
{
    const uint8_t *p = take(&w->rest, EXTENT_LEN);
    if (!p) return false;
    w->extent = (struct listing_extent){
        .node = dsdn_load32(p), .offset = dsdn_load64(p + 4), .size = dsdn_load64(p + 12), .enc = p[20]};
    w->spans_left = dsdn_load32(p + 21);
    w->extents_left--;
    return !w->extent.enc || (w->extent.key = take(&w->rest, 32));
}

static bool read_span(struct listing_walk *w)
{
    const uint8_t *p = take(&w->rest, SPAN_LEN);
    if (!p) return false;
    w->source = dsdn_load32(p);
    w->offset = dsdn_load64(p + 4);
    w->len = dsdn_load32(p + 12);
    w->spans_left--;
    return true;
}

/* *left is what the files have room for, which bounds the work even if extents overlap. */
static bool check_extent(const struct listing *l, struct listing_walk *w, uint64_t *left)
{
    const struct listing_extent *x = &w->extent;
    uint64_t stored = 0;
    if (!read_extent(w) || x->node >= l->node_cnt || x->enc > DSDN_FILE_AES) return false;
    const uint64_t file_size = l->nodes[x->node].size;
    if (!x->size || x->size > *left || x->size > file_size || x->offset > file_size - x->size) return false;
    *left -= x->size;
    while (w->spans_left) {
        if (!read_span(w) || w->source >= l->source_cnt || !w->len || w->len > BUCKET_PACK_MAX ||
            w->offset > LISTING_SIZE_MAX)
            return false;
        stored += w->len;
    }
    return stored == x->size + (x->enc ? (x->size + DSDN_FILE_TEXT - 1) / DSDN_FILE_TEXT * DSDN_FILE_TAG : 0);
}

static struct listing_walk before_extents(const struct listing *l)
{
    return (struct listing_walk){.rest = {l->bytes.bytes + l->extents_at, l->bytes.len - l->extents_at},
                                 .extents_left = l->extent_cnt};
}

struct listing_walk listing_walk_begin(const struct listing *l)
{
    struct listing_walk w = before_extents(l);
    listing_walk_skip(&w, 0);
    return w;
}

void listing_walk_skip(struct listing_walk *w, uint32_t len)
{
    assert(len <= w->len);
    w->offset += len;
    w->len -= len;
    if (w->len) return;
    if (!w->spans_left && w->extents_left) (void)read_extent(w);
    if (w->spans_left) (void)read_span(w);
}

bool listing_walk_range(struct listing_walk *w, struct listing_range *r)
{
    if (!w->len) return false;
    *r = (struct listing_range){.source = w->source, .offset = w->offset - w->offset % DSDN_LEAF_BYTES};
    while (w->len && w->source == r->source && w->offset >= r->offset) {
        const uint64_t at = w->offset - r->offset;
        const bool skips_a_leaf = at / DSDN_LEAF_BYTES > (r->len + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
        if (at >= LISTING_RANGE_MAX || skips_a_leaf) break;
        const uint32_t len = (uint32_t)MIN(w->len, LISTING_RANGE_MAX - at);
        r->len = MAX(r->len, (uint32_t)at + len);
        r->wanted += len;
        listing_walk_skip(w, len);
    }
    return true;
}

/* ---- the whole ---- */

static int read_head(struct listing *l, struct dsdn_view *rest, struct dsdn_error *error)
{
    const uint8_t *p = take(rest, HEAD_LEN);
    if (!p || memcmp(p, LISTING_MAGIC, MAGIC_LEN) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not the listing of an input");
    if (dsdn_load32(p + 8) != LISTING_VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the listing of the input has version %u; this release reads version %d",
                         dsdn_load32(p + 8), LISTING_VERSION);
    if (l->bytes.len > LISTING_BYTES_MAX || dsdn_load32(p + 16) >= LISTING_NODES_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the listing of an input has at most 256 MiB and %d files",
                         LISTING_NODES_MAX);
    l->source_cnt = dsdn_load32(p + 12);
    l->node_cnt = dsdn_load32(p + 16) + 1;
    l->extent_cnt = dsdn_load32(p + 20);
    memcpy(l->bucket.owner, p + 24, 32);
    memcpy(l->bucket.head, p + 56, 32);
    return take(rest, (size_t)l->source_cnt * SOURCE_LEN) ? DSDN_OK
                                                          : fail_malformed("source", l->source_cnt, error);
}

int listing_read(struct dsdn_view bytes, struct listing *l, struct dsdn_error *error)
{
    struct dsdn_view rest = bytes;
    *l = (struct listing){.bytes = bytes};
    int rc = read_head(l, &rest, error);
    if (rc) return rc;
    l->nodes = calloc(l->node_cnt, sizeof *l->nodes);
    if (!l->nodes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u files", l->node_cnt);
    l->nodes[0] = (struct listing_node){.name = bytes.bytes, .kind = LISTING_PARENT};
    for (uint32_t i = 1; i < l->node_cnt; i++)
        if (!read_node(l, i, &rest)) return fail_malformed("file", i, error);
    l->extents_at = bytes.len - rest.len;
    uint64_t left = (uint64_t)l->block_cnt * LISTING_BLOCK;
    struct listing_walk w = before_extents(l);
    for (uint32_t i = 0; i < l->extent_cnt; i++)
        if (!check_extent(l, &w, &left)) return fail_malformed("extent", i, error);
    return DSDN_OK;
}

bool listing_is_at(const char *path)
{
    char magic[MAGIC_LEN];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const bool found = read(fd, magic, MAGIC_LEN) == MAGIC_LEN && !memcmp(magic, LISTING_MAGIC, MAGIC_LEN);
    close(fd);
    return found;
}

int listing_map(const char *path, struct listing *l, struct dsdn_error *error)
{
    uint64_t size = 0;
    int fd;
    *l = (struct listing){.nodes = NULL};
    int rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_size(&dsdn_io_system, fd, &size, path, error);
    const void *bytes = rc ? NULL : mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED) rc = dsdn_fail_errno(error, errno, "mapping %.300s", path);
    close(fd);
    if (rc) return rc;
    rc = listing_read((struct dsdn_view){bytes, size}, l, error);
    l->is_mapped = true;
    return rc;
}

void listing_close(struct listing *l)
{
    if (l->is_mapped) munmap((void *)l->bytes.bytes, l->bytes.len);
    free(l->nodes);
    *l = (struct listing){.nodes = NULL};
}

/* tree_file.c: the leaf hashes of a large chunk (docs/formats/chunk-store.md).  They are not in the index,
 * because a chunk with a hole could not give them back after the index is lost. */
#include "sinks/chunks/large.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    AT_CHUNK = 8,
    AT_SIZE = 40,
    AT_ROOTS = 44,
    AT_CRC = AT_ROOTS + 32 * DSDN_SECTIONS_MAX,
    HEAD = AT_CRC + 4
};

static const uint8_t magic[8] = {'D', 'S', 'D', 'N', 'T', 'R', 'E', '1'};

static struct name tree_path(const struct dsdn_chunks *s, const uint8_t chunk[32])
{
    char name[96], hex[65];
    dsdn_hex_encode(chunk, 32, hex);
    (void)snprintf(name, sizeof name, "trees/%s", hex);
    return dsdn_chunks_sub(s, name);
}

static bool is_missing(const struct name *path)
{
    return access(path->text, F_OK) != 0 && errno == ENOENT;
}

int dsdn_tree_file_write(struct dsdn_chunks *s, const uint8_t chunk[32], const struct kept_row *row,
                         uint32_t first, const uint8_t *hashes, uint32_t cnt, struct dsdn_error *error)
{
    struct name path = tree_path(s, chunk);
    uint8_t head[HEAD] = {0};
    memcpy(head, magic, sizeof magic);
    memcpy(head + AT_CHUNK, chunk, 32);
    dsdn_store32(head + AT_SIZE, row->size);
    memcpy(head + AT_ROOTS, row->leaves, 32 * (size_t)dsdn_sections(row->size));
    dsdn_store32(head + AT_CRC, dsdn_crc32c(0, head, AT_CRC));
    int fd, rc = dsdn_chunks_make_parent(s, &path, error);
    if (!rc) rc = dsdn_io_open(s->io, path.text, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(s->io, fd, head, sizeof head, 0, path.text, error);
    if (!rc)
        rc = dsdn_io_write_at(s->io, fd, hashes, 32 * (size_t)cnt, HEAD + 32 * (size_t)first, path.text,
                              error);
    if (!rc) rc = dsdn_io_sync(s->io, fd, path.text, error);
    s->io->close(s->io->self, fd);
    return rc ? rc : dsdn_io_sync_parent(s->io, path.text, error);
}

/* A file that exists but cannot be opened says nothing about the data, so that is not CHECKSUM. */
static int read_part(struct dsdn_chunks *s, const uint8_t chunk[32], void *bytes, size_t len, size_t at,
                     struct dsdn_error *error)
{
    struct name path = tree_path(s, chunk);
    if (is_missing(&path)) return DSDN_E_CHECKSUM;
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(s->io, fd, bytes, len, at, path.text, NULL);
    s->io->close(s->io->self, fd);
    return rc ? DSDN_E_CHECKSUM : DSDN_OK;
}

void dsdn_tree_file_load(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row)
{
    uint8_t head[HEAD];
    if (read_part(s, chunk, head, sizeof head, 0, NULL) || memcmp(head, magic, sizeof magic) != 0 ||
        dsdn_load32(head + AT_CRC) != dsdn_crc32c(0, head, AT_CRC) || !dsdn_equal32(head + AT_CHUNK, chunk))
        return;
    uint32_t size = dsdn_load32(head + AT_SIZE);
    if (!dsdn_size_is_large(size) || size > DSDN_CHUNK_LARGE_MAX) return;
    row->size = size;
    row->leaf_cnt = dsdn_sections(size);
    row->health = (struct kept_health){0};
    memcpy(row->leaves, head + AT_ROOTS, 32 * (size_t)row->leaf_cnt);
}

int dsdn_tree_file_read(struct dsdn_chunks *s, const uint8_t chunk[32], const struct kept_row *row,
                        uint32_t number, struct dsdn_section *section, struct dsdn_error *error)
{
    uint8_t hashes[SECTION_HASH_BYTES], root[32];
    uint32_t cnt = dsdn_section_leaves(row->size, number);
    if (!cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the chunk has no section %u", number);
    int rc = read_part(s, chunk, hashes, 32 * (size_t)cnt, HEAD + number * SECTION_HASH_BYTES, error);
    if (rc) return rc;
    dsdn_leaves_root(hashes, cnt, root);
    if (!dsdn_equal32(root, row->leaves[number])) return DSDN_E_CHECKSUM;
    dsdn_section_cut(section, row->size, number, hashes, row->leaves[0]);
    return DSDN_OK;
}

/* ---- a chunk of which only the name is known ---- */

/* One chunk is read at a time.  Whoever waits for any chunk advances that one. */
struct recovery {
    enum kept_kind kind;
    uint8_t chunk[32];
    uint32_t leaf; /* the next one */
    struct dsdn_sha256 whole;
    uint8_t hashes[DSDN_LARGE_LEAVES_MAX][32], bytes[DSDN_LEAF_BYTES];
};

/* AGAIN: there are more sections.  CHECKSUM: the file is damaged or gone. */
static int hash_section(struct dsdn_chunks *s, struct recovery *r, const struct kept_row *row,
                        struct dsdn_error *error)
{
    struct name path = dsdn_chunks_file(s, r->kind, r->chunk, row->time_ms);
    uint32_t end = r->leaf + dsdn_section_leaves(row->size, r->leaf / DSDN_SECTION_LEAVES);
    uint8_t hash[32];
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_E_CHECKSUM : rc;
    for (; !rc && r->leaf < end; r->leaf++) {
        rc = dsdn_chunks_hash_leaf(s, path.text, fd, row->size, r->leaf, r->bytes, r->hashes[r->leaf], error);
        if (!rc) dsdn_sha256_update(&r->whole, r->bytes, leaf_len(row->size, r->leaf));
    }
    s->io->close(s->io->self, fd);
    if (rc || r->leaf < leaf_count(row->size)) return rc ? rc : DSDN_E_AGAIN;
    dsdn_sha256_final(&r->whole, hash);
    if (dsdn_equal32(hash, r->chunk)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path.text, 0, "the contents do not match the chunk's hash");
}

static bool lacks_roots(struct dsdn_chunks *s, const struct recovery *r, struct kept_row *row)
{
    return !dsdn_kept_get(s->kept, r->kind, r->chunk, row, NULL) && !row->leaf_cnt;
}

/* Keeps the hashes, or with `damage` sets the file aside. */
static int conclude(struct dsdn_chunks *s, const struct recovery *r, const struct dsdn_error *damage,
                    struct dsdn_error *error)
{
    struct kept_row row;
    const struct kept_change change = {.op = KEPT_PUT, .kind = r->kind, .chunk = r->chunk, .row = &row};
    int rc = dsdn_chunks_still_mounted(s, error);
    pthread_mutex_lock(&s->names);
    bool wanted = !rc && lacks_roots(s, r, &row);
    if (wanted && damage && r->kind == KEPT_STORED)
        return dsdn_chunks_set_aside(s, r->chunk, &row, damage, error);
    if (wanted && damage) rc = dsdn_fail(error, DSDN_E_CHECKSUM, "%s", damage->message);
    if (wanted && !damage) {
        row.leaf_cnt = dsdn_section_roots(r->hashes[0], r->leaf, row.leaves);
        rc = dsdn_tree_file_write(s, r->chunk, &row, 0, r->hashes[0], r->leaf, error);
        if (!rc) rc = dsdn_chunks_change(s, &change, 1, error);
    }
    pthread_mutex_unlock(&s->names);
    return rc;
}

static int advance(struct dsdn_chunks *s, struct recovery *r, struct dsdn_error *error)
{
    struct kept_row row;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!lacks_roots(s, r, &row)) return DSDN_OK;
    int rc = hash_section(s, r, &row, &why);
    if (!rc || rc == DSDN_E_CHECKSUM) return conclude(s, r, rc ? &why : NULL, error);
    if (error) *error = why;
    return rc;
}

static struct recovery *recovery_new(enum kept_kind kind, const uint8_t chunk[32])
{
    struct recovery *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    r->kind = kind;
    memcpy(r->chunk, chunk, 32);
    dsdn_sha256_init(&r->whole);
    return r;
}

int dsdn_tree_file_recover(struct dsdn_chunks *s, enum kept_kind kind, const uint8_t chunk[32],
                           struct dsdn_error *error)
{
    if (!atomic_exchange(&s->recovering, true)) {
        struct recovery *r = s->recovery ? s->recovery : recovery_new(kind, chunk);
        bool own = !r || dsdn_equal32(r->chunk, chunk);
        int rc = r ? advance(s, r, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for leaf hashes");
        s->recovery = rc == DSDN_E_AGAIN ? r : NULL;
        if (rc != DSDN_E_AGAIN) free(r);
        atomic_store(&s->recovering, false);
        if (own && rc && rc != DSDN_E_AGAIN) return rc;
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "the leaf hashes of the chunk are being computed");
}

/* ---- removal ---- */

int dsdn_tree_file_drop(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    struct kept_row row;
    struct name path = tree_path(s, chunk), object = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    if (is_missing(&path) || !is_missing(&object)) return DSDN_OK;
    pthread_mutex_lock(&s->lock);
    bool staged = dsdn_stage_find(s, chunk);
    pthread_mutex_unlock(&s->lock);
    if (staged || dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, NULL) != DSDN_E_NOT_FOUND) return DSDN_OK;
    return dsdn_chunks_unlink(s, path.text, error);
}

static int sweep_one(void *self, const char *name)
{
    struct dsdn_chunks *s = self;
    uint8_t chunk[32];
    if (!dsdn_chunks_parse(name, "", chunk)) return DSDN_OK;
    pthread_mutex_lock(&s->names);
    (void)dsdn_tree_file_drop(s, chunk, NULL); /* the next sweep tries again */
    pthread_mutex_unlock(&s->names);
    return DSDN_OK;
}

int dsdn_tree_files_sweep(struct dsdn_chunks *s, struct dsdn_error *error)
{
    return dsdn_chunks_list(s, "trees", sweep_one, s, error);
}

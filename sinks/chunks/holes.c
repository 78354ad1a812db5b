/* holes.c: reads a stored large chunk, notes its damaged leaves, and repairs them in place.
 *
 * The holes in the index are only a list of work.  Every read compares the leaf with its hash, so a leaf is
 * served as soon as it is right, and a hole that the index forgot is found again. */
#include "sinks/chunks/large.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* The open file of a chunk, and what was found in it. */
struct reading {
    const struct large *c;
    struct name path;
    int fd;
    struct dsdn_section section;
    uint8_t good[DSDN_LARGE_LEAVES_MAX / 8], bad[DSDN_LARGE_LEAVES_MAX / 8];
    bool changed; /* c->row differs from what was found, or its scrub has advanced */
    bool scrubs;
};

static uint32_t first_hole(const struct kept_row *row)
{
    uint32_t leaf = 0;
    while (leaf < leaf_count(row->size) && !dsdn_leaf_bit(row->health.holes, leaf)) leaf++;
    return leaf;
}

static bool has_holes(const struct kept_row *row)
{
    return first_hole(row) < leaf_count(row->size);
}

static void note(struct reading *r, uint32_t leaf, bool is_hole)
{
    dsdn_leaf_bit_set(is_hole ? r->bad : r->good, leaf, true);
    r->changed |= is_hole != dsdn_leaf_bit(r->c->row->health.holes, leaf);
}

/* Writes the findings to the index and to c->row.  Only a chunk's first hole is reported. */
static int record(const struct reading *r, struct dsdn_error *error)
{
    const struct large *c = r->c;
    struct dsdn_chunks *s = c->store;
    struct kept_row row;
    const struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = c->chunk, .row = &row};
    int rc = dsdn_chunks_still_mounted(s, error);
    pthread_mutex_lock(&s->names);
    if (!rc) rc = dsdn_kept_get(s->kept, KEPT_STORED, c->chunk, &row, error);
    bool was_whole = !rc && !has_holes(&row);
    for (size_t i = 0; !rc && i < sizeof r->bad; i++)
        row.health.holes[i] = (uint8_t)((row.health.holes[i] & ~r->good[i]) | r->bad[i]);
    if (r->scrubs) {
        row.health.section = c->row->health.section;
        row.health.begun_ms = c->row->health.begun_ms;
    }
    if (!rc) rc = dsdn_chunks_change(s, &change, 1, error);
    pthread_mutex_unlock(&s->names);
    if (rc) return rc;
    c->row->health = row.health;
    if (!was_whole || !has_holes(&row) || !s->damaged) return DSDN_OK;
    char why[sizeof r->path.text + 64];
    (void)snprintf(why, sizeof why, "%s: leaf %u is damaged", r->path.text, first_hole(&row));
    s->damaged(s->self, c->chunk, why);
    return DSDN_OK;
}

/* Computes a section's lost hashes from its leaves.  If one of those is damaged too, nobody can tell which.
 */
static int rehash(struct reading *r, uint32_t number, uint8_t *bytes, struct dsdn_error *error)
{
    const struct large *c = r->c;
    uint32_t first = number * DSDN_SECTION_LEAVES, cnt = dsdn_section_leaves(c->row->size, number);
    uint8_t hashes[DSDN_SECTION_LEAVES][32] = {{0}}, root[32];
    bool whole = true;
    for (uint32_t i = 0; whole && i < cnt; i++)
        whole = (r->scrubs || !dsdn_leaf_bit(c->row->health.holes, first + i)) &&
                !dsdn_chunks_hash_leaf(c->store, r->path.text, r->fd, c->row->size, first + i, bytes,
                                       hashes[i], NULL);
    dsdn_leaves_root(hashes[0], cnt, root);
    if (whole && dsdn_equal32(root, c->row->leaves[number])) {
        dsdn_section_cut(&r->section, c->row->size, number, hashes[0], c->row->leaves[0]);
        /* A full disk can still be read: the hashes are then computed again. */
        (void)dsdn_tree_file_write(c->store, c->chunk, c->row, first, hashes[0], cnt, NULL);
        return DSDN_OK;
    }
    for (uint32_t i = 0; i < cnt; i++) note(r, first + i, true);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the leaf hashes of section %u are lost", number);
}

/* Opens the file of r->c and loads a section.  `bytes` has room for a leaf.  reading_end is due in any case.
 */
static int reading_begin(struct reading *r, uint32_t number, uint8_t *bytes, struct dsdn_error *error)
{
    const struct large *c = r->c;
    r->path = dsdn_chunks_file(c->store, c->kind, c->chunk, c->row->time_ms);
    r->fd = -1;
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    int rc = dsdn_io_open(c->store->io, r->path.text, O_RDONLY, 0, &r->fd, error);
    if (rc == DSDN_E_NOT_FOUND && c->kind == KEPT_STORED &&
        !(rc = dsdn_chunks_lose(c->store, c->chunk, 0, bytes, error)))
        return dsdn_fail(error, DSDN_E_AGAIN, "the chunk was replaced while it was read");
    if (rc) return rc;
    rc = dsdn_tree_file_read(c->store, c->chunk, c->row, number, &r->section, error);
    return rc == DSDN_E_CHECKSUM ? rehash(r, number, bytes, error) : rc;
}

static int reading_end(const struct reading *r, int rc, struct dsdn_error *error)
{
    if (r->fd < 0) return rc;
    r->c->store->io->close(r->c->store->io->self, r->fd);
    int failed = r->changed && r->c->kind == KEPT_STORED ? record(r, error) : DSDN_OK;
    return failed ? failed : rc;
}

static void note_truncation(struct reading *r)
{
    struct stat file;
    uint32_t size = r->c->row->size;
    if (fstat(r->fd, &file) != 0 || file.st_size >= size) return;
    for (uint32_t leaf = (uint32_t)(file.st_size / DSDN_LEAF_BYTES); leaf < leaf_count(size); leaf++)
        note(r, leaf, true);
}

static bool read_leaf(struct reading *r, uint32_t leaf, uint8_t *bytes)
{
    uint8_t hash[32];
    if (dsdn_chunks_hash_leaf(r->c->store, r->path.text, r->fd, r->c->row->size, leaf, bytes, hash, NULL))
        note_truncation(r);
    else if (dsdn_equal32(hash, r->section.hashes[leaf % DSDN_SECTION_LEAVES]))
        return true;
    note(r, leaf, true);
    return false;
}

int dsdn_large_section(const struct large *c, uint32_t number, struct dsdn_section *section,
                       struct dsdn_error *error)
{
    int rc = dsdn_tree_file_read(c->store, c->chunk, c->row, number, section, error);
    if (rc != DSDN_E_CHECKSUM) return rc;
    struct reading r = {.c = c};
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    rc = reading_begin(&r, number, bytes, error);
    free(bytes);
    *section = r.section;
    return reading_end(&r, rc, error);
}

int dsdn_large_read(const struct large *c, uint32_t leaf, uint8_t *bytes, size_t *len,
                    struct dsdn_error *error)
{
    struct reading r = {.c = c};
    if (leaf >= leaf_count(c->row->size))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the chunk has no leaf %u", leaf);
    *len = leaf_len(c->row->size, leaf);
    int rc = reading_begin(&r, leaf / DSDN_SECTION_LEAVES, bytes, error);
    if (!rc && !read_leaf(&r, leaf, bytes))
        rc = dsdn_fail_at(error, DSDN_E_CHECKSUM, r.path.text, (uint64_t)leaf * DSDN_LEAF_BYTES,
                          "leaf %u is damaged", leaf);
    return reading_end(&r, rc, error);
}

int dsdn_large_scrub(const struct large *c, uint64_t time_ms, struct dsdn_error *error)
{
    struct kept_health *health = &c->row->health;
    struct reading r = {.c = c, .scrubs = true};
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    int rc = reading_begin(&r, health->section, bytes, error);
    for (uint32_t i = 0; !rc && i < r.section.leaf_cnt; i++)
        read_leaf(&r, health->section * DSDN_SECTION_LEAVES + i, bytes);
    free(bytes);
    if (rc && (rc != DSDN_E_NOT_FOUND || r.fd < 0)) return reading_end(&r, rc, error);
    if (!health->section) health->begun_ms = time_ms;
    health->section = (health->section + 1) % dsdn_sections(c->row->size);
    r.changed = true;
    return reading_end(&r, DSDN_OK, error);
}

/* ---- repair ---- */

static int find_stored(const struct large *c, struct dsdn_error *error)
{
    if (!dsdn_kept_get(c->store->kept, KEPT_STORED, c->chunk, c->row, NULL) &&
        dsdn_size_is_large(c->row->size) && c->row->leaf_cnt)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the chunk is not staged");
}

int dsdn_holes_give_section(struct dsdn_chunks *s, const uint8_t chunk[32],
                            const struct dsdn_section *section, struct dsdn_error *error)
{
    struct kept_row row;
    struct dsdn_section stored;
    uint8_t root[32];
    int rc = find_stored(&(struct large){s, KEPT_STORED, chunk, &row}, error);
    if (!rc) rc = dsdn_tree_file_read(s, chunk, &row, section->number, &stored, error);
    if (rc != DSDN_E_CHECKSUM) return rc;
    dsdn_leaves_root(row.leaves[0], row.leaf_cnt, root);
    if (!dsdn_section_valid(section, row.size, root))
        return dsdn_fail(error, DSDN_E_PROOF, "the leaf hashes do not match the chunk's leaf root");
    return dsdn_tree_file_write(s, chunk, &row, section->number * DSDN_SECTION_LEAVES, section->hashes[0],
                                section->leaf_cnt, error);
}

static int overwrite(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                     size_t len, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    int fd = -1;
    pthread_mutex_lock(&s->names);
    int rc = chmod(path.text, 0600) == 0
                 ? dsdn_io_open(s->io, path.text, O_RDWR, 0, &fd, error)
                 : dsdn_fail_errno(error, errno, "cannot make %s writable", path.text);
    (void)chmod(path.text, 0400);
    pthread_mutex_unlock(&s->names);
    if (rc) return rc;
    rc = dsdn_io_write_at(s->io, fd, bytes, len, (uint64_t)leaf * DSDN_LEAF_BYTES, path.text, error);
    s->io->close(s->io->self, fd);
    return rc;
}

int dsdn_holes_put(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                   size_t len, struct dsdn_error *error)
{
    struct kept_row row;
    const struct large c = {s, KEPT_STORED, chunk, &row};
    struct dsdn_section section;
    uint8_t hash[32];
    int rc = find_stored(&c, error);
    if (rc) return rc;
    if (leaf >= leaf_count(row.size) || len != leaf_len(row.size, leaf))
        return dsdn_fail(error, DSDN_E_USAGE, "leaf %u of %zu bytes does not fit a chunk of %u bytes", leaf,
                         len, row.size);
    if (!dsdn_leaf_bit(row.health.holes, leaf)) return DSDN_OK;
    rc = dsdn_large_section(&c, leaf / DSDN_SECTION_LEAVES, &section, error);
    if (rc) return rc;
    dsdn_leaf_hash(bytes, len, hash);
    if (!dsdn_equal32(hash, section.hashes[leaf % DSDN_SECTION_LEAVES]))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the data does not match the hash of leaf %u", leaf);
    return overwrite(s, chunk, leaf, bytes, len, error);
}

/* Reads the holes of a section back from the disk, not from the cache, and forgets those that are right. */
static int close_holes(const struct large *c, uint32_t number, struct dsdn_error *error)
{
    struct reading r = {.c = c};
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    int rc = reading_begin(&r, number, bytes, error);
    if (!rc) rc = dsdn_io_sync(c->store->io, r.fd, r.path.text, error);
    if (!rc) (void)posix_fadvise(r.fd, (off_t)number * DSDN_CHUNK_MAX, DSDN_CHUNK_MAX, POSIX_FADV_DONTNEED);
    for (uint32_t i = 0; !rc && i < r.section.leaf_cnt; i++) {
        uint32_t leaf = number * DSDN_SECTION_LEAVES + i;
        if (dsdn_leaf_bit(c->row->health.holes, leaf) && read_leaf(&r, leaf, bytes)) note(&r, leaf, false);
    }
    free(bytes);
    return reading_end(&r, rc, error);
}

int dsdn_holes_commit(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    struct kept_row row;
    const struct large c = {s, KEPT_STORED, chunk, &row};
    int rc = find_stored(&c, error);
    if (rc || !has_holes(&row)) return rc;
    uint32_t number = first_hole(&row) / DSDN_SECTION_LEAVES;
    rc = close_holes(&c, number, error);
    if (rc || !has_holes(&row)) return rc;
    if (first_hole(&row) / DSDN_SECTION_LEAVES > number)
        return dsdn_fail(error, DSDN_E_AGAIN, "the chunk is being checked");
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "leaf %u is damaged", first_hole(&row));
}

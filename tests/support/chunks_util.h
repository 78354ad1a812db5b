/* chunks_util.h: what tests of the chunk store share: chunks made of a number, and a store in a folder of its
 * own. */
#ifndef DSDN_TESTS_CHUNKS_UTIL_H
#define DSDN_TESTS_CHUNKS_UTIL_H

#include "sinks/chunks/chunks.h"
#include "tests/support/io_fault.h"

#define NOW   ((uint64_t)1800000000000)
#define HOUR  ((uint64_t)3600 * 1000)
#define DAY   (24 * HOUR)
#define SMALL 4096u
#define BIG   (2 * DSDN_LEAF_BYTES + 777) /* three leaves */

static const uint8_t node_id[32] = {7};

/* ---- a chunk made of a number ---- */

struct chunk {
    uint8_t id[32], root[32], leaves[DSDN_LEAVES_MAX][32];
    uint8_t *bytes;
    uint32_t size, leaf_cnt;
};

static inline struct chunk chunk_make(uint64_t seed, uint32_t size)
{
    struct chunk c = {.size = size, .bytes = malloc(size)};
    assert_non_null(c.bytes);
    seed = (seed + 1) * 0x9e3779b97f4a7c15;
    for (uint32_t i = 0; i < size; i++) c.bytes[i] = (uint8_t)(test_random(&seed) >> 32);
    for (uint32_t at = 0; at < size; at += DSDN_LEAF_BYTES)
        dsdn_leaf_hash(c.bytes + at, size - at < DSDN_LEAF_BYTES ? size - at : DSDN_LEAF_BYTES,
                       c.leaves[c.leaf_cnt++]);
    dsdn_leaves_root(c.leaves[0], c.leaf_cnt, c.root);
    dsdn_sha256(c.bytes, size, c.id);
    return c;
}

static inline int put_leaf(struct dsdn_chunks *s, const struct chunk *c, uint32_t leaf,
                           struct dsdn_error *error)
{
    uint32_t at = leaf * DSDN_LEAF_BYTES, left = c->size - at;
    return dsdn_chunks_put(s, c->id, leaf, c->bytes + at, left < DSDN_LEAF_BYTES ? left : DSDN_LEAF_BYTES,
                           NULL, error);
}

/* Everything up to the commit. */
static inline int stage(struct dsdn_chunks *s, const struct chunk *c, uint64_t time_ms,
                        struct dsdn_error *error)
{
    enum dsdn_chunk_place place;
    int rc = dsdn_chunks_reserve(s, c->id, c->size, c->root, time_ms, &place, error);
    if (rc || place == DSDN_CHUNK_STORED) return rc;
    rc = dsdn_chunks_give_leaves(s, c->id, c->leaves[0], c->leaf_cnt, error);
    for (uint32_t i = c->leaf_cnt; !rc && i-- > 0;) rc = put_leaf(s, c, i, error);
    return rc;
}

static inline int store(struct dsdn_chunks *s, const struct chunk *c, uint64_t time_ms,
                        struct dsdn_error *error)
{
    int rc = stage(s, c, time_ms, error);
    return rc ? rc : dsdn_chunks_commit(s, c->id, 1, time_ms, NULL, error);
}

static inline int read_back(struct dsdn_chunks *s, const struct chunk *c, struct dsdn_error *error)
{
    static uint8_t bytes[DSDN_LEAF_BYTES];
    size_t len;
    for (uint32_t i = 0; i < c->leaf_cnt; i++) {
        int rc = dsdn_chunks_read(s, c->id, i, bytes, &len, error);
        if (rc) return rc;
        assert_memory_equal(bytes, c->bytes + i * DSDN_LEAF_BYTES, len);
    }
    return 0;
}

/* The leaf hashes of a small chunk.  With `trashed_size`, it is looked for in the trash. */
static inline int leaves_in(struct dsdn_chunks *s, const uint8_t id[32], uint8_t hashes[][32], uint32_t *cnt,
                            uint32_t *trashed_size, struct dsdn_error *error)
{
    struct dsdn_section section = {.leaf_cnt = 0};
    int rc = trashed_size ? dsdn_chunks_trash_section(s, id, 0, &section, trashed_size, error)
                          : dsdn_chunks_section(s, id, 0, &section, &(uint32_t){0}, error);
    *cnt = section.leaf_cnt;
    memcpy(hashes, section.hashes, 32 * (size_t)*cnt);
    return rc;
}

static inline enum dsdn_chunk_place place_of(struct dsdn_chunks *s, const struct chunk *c)
{
    struct dsdn_chunk_have have;
    must(dsdn_chunks_have(s, c->id, &have, test_error()));
    return have.place;
}

/* ---- a store in a folder of its own ---- */

struct world {
    struct path dir;
    struct dsdn_chunks_options options;
    struct dsdn_chunks_report report;
    struct dsdn_chunks *s;
    struct dsdn_chunks_space space; /* what the disk says */
    int allocate;                   /* errno */
    uint32_t lost_cnt;
    uint8_t lost[32];
    char why[512];
};

static inline int disk_allocate(void *self, int fd, uint64_t len)
{
    (void)fd;
    (void)len;
    return ((struct world *)self)->allocate;
}

static inline int disk_space(void *self, const char *dir, struct dsdn_chunks_space *space)
{
    (void)dir;
    *space = ((struct world *)self)->space;
    return 0;
}

static inline void on_lost(void *self, const uint8_t chunk[32], const char *why)
{
    struct world *w = self;
    w->lost_cnt++;
    memcpy(w->lost, chunk, 32);
    snprintf(w->why, sizeof w->why, "%s", why);
}

static inline struct dsdn_chunks_disk disk_of(struct world *w)
{
    return (struct dsdn_chunks_disk){disk_allocate, disk_space, w};
}

static inline void world_open(struct world *w)
{
    must(dsdn_chunks_open(w->dir.text, &w->options, &w->s, &w->report, test_error()));
}

static inline void world_reopen(struct world *w)
{
    dsdn_chunks_close(w->s);
    world_open(w);
}

static inline void world_make(struct world *w)
{
    *w = (struct world){.dir = scratch_make(), .space = {1 << 30, 1 << 29, 1000000, 900000}};
    w->options = (struct dsdn_chunks_options){.node = node_id,
                                              .genesis = test_genesis_hash,
                                              .floor_bytes = 1 << 20,
                                              .reserve_bytes = 1 << 16,
                                              .lost = on_lost,
                                              .self = w};
    must(dsdn_chunks_create(w->dir.text, &w->options, test_error()));
    world_open(w);
}

static inline void world_free(struct world *w)
{
    dsdn_chunks_close(w->s);
    scratch_remove(&w->dir);
}

static inline struct path chunk_path(const struct world *w, const struct chunk *c, const char *form)
{
    char name[160], hex[65];
    for (size_t i = 0; i < 32; i++) snprintf(hex + 2 * i, 3, "%02x", c->id[i]);
    if (strcmp(form, "objects") == 0)
        snprintf(name, sizeof name, "objects/%.2s/%s", hex, hex);
    else
        snprintf(name, sizeof name, "%s/%s", form, hex);
    return sub(&w->dir, name);
}

static inline bool exists(struct path path)
{
    return access(path.text, F_OK) == 0;
}

static inline void flip(struct path path, off_t at)
{
    uint8_t byte = 0;
    chmod(path.text, 0600);
    int fd = open(path.text, O_RDWR);
    assert_true(fd >= 0 && pread(fd, &byte, 1, at) == 1);
    byte ^= 0x10;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Number and bytes of the files below a folder. */
static struct tally {
    uint64_t cnt, bytes;
} tally;
static inline int count_one(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)path;
    (void)at;
    if (kind == FTW_F) tally.cnt++, tally.bytes += (uint64_t)status->st_size;
    return 0;
}
static inline struct tally count_files(const struct world *w, const char *folder)
{
    tally = (struct tally){0};
    nftw(sub(&w->dir, folder).text, count_one, 16, FTW_PHYS);
    return tally;
}

/* The counters are what a walk over the disk would find. */
static inline void check_usage(struct world *w)
{
    struct dsdn_chunks_usage u;
    must(dsdn_chunks_usage(w->s, &u, test_error()));
    struct tally t = count_files(w, "objects");
    assert_int_equal(u.stored_cnt, t.cnt);
    assert_int_equal(u.stored_bytes, t.bytes);
    t = count_files(w, "trash");
    assert_int_equal(u.trash_cnt, t.cnt);
    assert_int_equal(u.trash_bytes, t.bytes);
    t = count_files(w, "bad");
    assert_int_equal(u.bad_cnt, t.cnt);
    assert_int_equal(u.bad_bytes, t.bytes);
}

#endif

/* chunks.h: a chunk store in memory, in place of sinks/chunks/: chunks of one leaf.  Include it in one file
 * of a program; the linker takes these functions.  The program says what it does when a chunk turns out
 * damaged: lost(). */
#ifndef DSDN_TESTS_SIM_CHUNKS_H
#define DSDN_TESTS_SIM_CHUNKS_H

#include "log/chunk_tree.h"
#include "log/hash.h"
#include "sinks/chunks/chunks.h"
#include "sinks/chunks/midstates.h"

#include <stdlib.h>
#include <string.h>

enum { CHUNKS_MAX = 24 };

struct file {
    uint8_t content[32], root[32];
    uint8_t *bytes; /* NULL: no file */
    uint32_t size;
    bool stored, there, trash;
};

struct dsdn_chunks {
    struct file files[CHUNKS_MAX];
    bool full;
    void *owner;
};

static struct file *file_of(struct dsdn_chunks *store, const uint8_t content[32])
{
    for (int i = 0; i < CHUNKS_MAX; i++)
        if (store->files[i].bytes && dsdn_equal32(store->files[i].content, content)) return &store->files[i];
    return NULL;
}

static void file_remove(struct file *f)
{
    free(f->bytes);
    memset(f, 0, sizeof *f);
}

static void lost(struct dsdn_chunks *store, const uint8_t content[32]);

static bool file_whole(const struct file *f)
{
    uint8_t hash[32];
    dsdn_sha256(f->bytes, f->size, hash);
    return dsdn_equal32(hash, f->content);
}

int dsdn_chunks_have(struct dsdn_chunks *store, const uint8_t chunk[32], struct dsdn_chunk_have *have,
                     struct dsdn_error *e)
{
    const struct file *f = file_of(store, chunk);
    (void)e;
    *have = (struct dsdn_chunk_have){.place = DSDN_CHUNK_ABSENT};
    if (!f || f->trash) return 0;
    have->place = f->stored ? DSDN_CHUNK_STORED : DSDN_CHUNK_STAGED;
    have->size = f->size;
    have->leaf_cnt = 1;
    have->there_cnt = have->there[0] = f->there;
    have->leaves_known = true;
    return 0;
}

int dsdn_chunks_reserve(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size,
                        const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                        struct dsdn_error *e)
{
    struct file *f = file_of(store, chunk);
    (void)time_ms;
    if (!f) {
        if (store->full) return dsdn_fail(e, DSDN_E_NO_SPACE, "the disk is full");
        for (f = store->files; f->bytes;)
            if (++f == store->files + CHUNKS_MAX) abort();
        *f = (struct file){.size = size, .bytes = calloc(1, size)};
        memcpy(f->content, chunk, 32);
        memcpy(f->root, leaf_root, 32);
    }
    f->trash = false;
    *place = f->stored ? DSDN_CHUNK_STORED : DSDN_CHUNK_STAGED;
    return 0;
}

int dsdn_chunks_expect(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size,
                       const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                       struct dsdn_error *e)
{
    return dsdn_chunks_reserve(store, chunk, size, leaf_root, time_ms, place, e);
}

int dsdn_chunks_claim(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size,
                      const uint8_t leaf_root[32], uint64_t time_ms, enum dsdn_chunk_place *place,
                      struct dsdn_error *e)
{
    return dsdn_chunks_reserve(store, chunk, size, leaf_root, time_ms, place, e);
}

/* This store has no index that could differ from its files. */
int dsdn_chunks_reconcile(struct dsdn_chunks *store, struct dsdn_error *e)
{
    (void)store, (void)e;
    return 0;
}

int dsdn_chunks_usage(struct dsdn_chunks *store, struct dsdn_chunks_usage *usage, struct dsdn_error *e)
{
    (void)e;
    *usage = (struct dsdn_chunks_usage){.room_bytes = store->full ? 0 : UINT32_MAX};
    return 0;
}

/* This store has no share for spare copies; test_spare uses the real one. */
int dsdn_chunks_pin(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t size, struct dsdn_error *e)
{
    (void)store, (void)chunk, (void)size;
    return dsdn_fail(e, DSDN_E_NO_SPACE, "no share for pins");
}

int dsdn_chunks_give_leaves(struct dsdn_chunks *store, const uint8_t chunk[32], const uint8_t *hashes,
                            uint32_t cnt, struct dsdn_error *e)
{
    (void)hashes, (void)cnt, (void)e;
    return file_of(store, chunk) ? 0 : DSDN_E_NOT_FOUND;
}

int dsdn_chunks_put(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                    size_t len, const uint8_t *hash, struct dsdn_error *e)
{
    struct file *f = file_of(store, chunk);
    if (!f || f->stored) return dsdn_fail(e, DSDN_E_NOT_FOUND, "not staged");
    if (leaf || len != f->size) abort();
    uint8_t own[32];
    dsdn_leaf_hash(bytes, len, own);
    if (hash && !dsdn_equal32(hash, own)) abort();
    memcpy(f->bytes, bytes, len);
    f->there = true;
    return 0;
}

/* Chunks of one short leaf have no midstates. */
int dsdn_chunks_put_leaf(struct dsdn_chunks *store, const uint8_t chunk[32], const struct dsdn_leaf_put *put,
                         struct dsdn_error *e)
{
    return dsdn_chunks_put(store, chunk, put->leaf, put->bytes.bytes, put->bytes.len, put->hash, e);
}

bool dsdn_chunks_midstates(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf,
                           struct dsdn_midstates *midstates)
{
    (void)store, (void)chunk, (void)leaf, (void)midstates;
    return false;
}

int dsdn_chunks_commit(struct dsdn_chunks *store, const uint8_t *chunks, uint32_t cnt, uint64_t time_ms,
                       int *code, struct dsdn_error *e)
{
    struct file *f = file_of(store, chunks);
    (void)time_ms, (void)code;
    if (cnt != 1) abort();
    if (!f) return dsdn_fail(e, DSDN_E_NOT_FOUND, "not staged");
    if (!f->there) return dsdn_fail(e, DSDN_E_INCOMPLETE, "leaves are missing");
    f->stored = true;
    return 0;
}

int dsdn_chunks_give_section(struct dsdn_chunks *store, const uint8_t chunk[32],
                             const struct dsdn_section *section, struct dsdn_error *e)
{
    return dsdn_chunks_give_leaves(store, chunk, section->hashes[0], section->leaf_cnt, e);
}

static int section_of_file(const struct file *f, bool trash, uint32_t number, struct dsdn_section *section,
                           uint32_t *size)
{
    if (!f || f->trash != trash || number) return DSDN_E_NOT_FOUND;
    *size = f->size;
    dsdn_section_make(section, f->size, 0, f->root, NULL); /* of one leaf */
    return 0;
}

int dsdn_chunks_section(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t number,
                        struct dsdn_section *section, uint32_t *size, struct dsdn_error *e)
{
    (void)e;
    return section_of_file(file_of(store, chunk), false, number, section, size);
}

int dsdn_chunks_read(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                     size_t *len, struct dsdn_error *e)
{
    struct file *f = file_of(store, chunk);
    if (leaf) abort();
    if (!f || !f->there || f->trash) return dsdn_fail(e, DSDN_E_NOT_FOUND, "no such chunk");
    if (!file_whole(f)) {
        file_remove(f);
        lost(store, chunk);
        return dsdn_fail(e, DSDN_E_CHECKSUM, "it was damaged");
    }
    memcpy(bytes, f->bytes, f->size);
    *len = f->size;
    return 0;
}

/* This store has no large chunks. */
int dsdn_chunks_read_unchecked(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf,
                               uint8_t *bytes)
{
    (void)store, (void)chunk, (void)leaf, (void)bytes;
    abort();
}

int dsdn_chunks_trash_section(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t number,
                              struct dsdn_section *section, uint32_t *size, struct dsdn_error *e)
{
    (void)e;
    return section_of_file(file_of(store, chunk), true, number, section, size);
}

int dsdn_chunks_trash_read(struct dsdn_chunks *store, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, size_t *len,
                           struct dsdn_error *e)
{
    const struct file *f = file_of(store, chunk);
    if (leaf || !f || !f->trash || !file_whole(f)) return dsdn_fail(e, DSDN_E_NOT_FOUND, "no such chunk in the trash");
    memcpy(bytes, f->bytes, f->size);
    *len = f->size;
    return 0;
}

int dsdn_chunks_drop(struct dsdn_chunks *store, const uint8_t chunk[32], enum dsdn_chunk_drop how,
                     uint64_t time_ms, struct dsdn_error *e)
{
    struct file *f = file_of(store, chunk);
    (void)time_ms, (void)e;
    if (f && (how == DSDN_DROP_PURGE || !f->stored))
        file_remove(f);
    else if (f)
        f->trash = true;
    return 0;
}

int dsdn_chunks_abandon(struct dsdn_chunks *store, const uint8_t chunk[32], struct dsdn_error *e)
{
    struct file *f = file_of(store, chunk);
    (void)e;
    if (f && !f->stored) file_remove(f);
    return 0;
}

#endif

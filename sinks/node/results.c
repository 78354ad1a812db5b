#include "sinks/node/results.h"

#include "log/io.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- files ---- */

static const uint8_t *byte_at(struct dsdn_view head, struct dsdn_view body, size_t at)
{
    return at < head.len ? head.bytes + at : body.bytes + (at - head.len);
}

int dsdn_result_write(const char *path, struct dsdn_view head, struct dsdn_view body,
                      struct dsdn_error *error)
{
    size_t size = head.len + body.len;
    uint32_t leaves = dsdn_leaves((uint32_t)size);
    uint8_t *bytes = size && size <= DSDN_CHUNK_MAX ? malloc(4 + 32 * (size_t)leaves + size) : NULL;
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "not enough space for a result of %zu bytes", size);
    uint8_t *text = bytes + 4 + 32 * (size_t)leaves;
    dsdn_store32(bytes, (uint32_t)size);
    for (size_t at = 0, len; at < size; at += len) {
        len = at < head.len ? head.len - at : size - at;
        memcpy(text + at, byte_at(head, body, at), len);
    }
    for (uint32_t i = 0; i < leaves; i++)
        dsdn_leaf_hash(text + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size((uint32_t)size, i),
                       bytes + 4 + 32 * (size_t)i);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, bytes, (size_t)(text - bytes) + size, error);
    free(bytes);
    return rc;
}

static bool is_withheld(const struct dsdn_results *r, const char *workload)
{
    char path[4096 + 80];
    snprintf(path, sizeof path, "%s/%s/%s", r->dir, workload, DSDN_RESULT_WITHHELD);
    return access(path, F_OK) == 0;
}

/* NOT_FOUND: nothing here has this name. */
static int open_result(const struct dsdn_results *r, const uint8_t name[32], int *fd, uint32_t *size)
{
    static const char *const files[] = {"answer", "after"};
    char path[4096 + 80], hex[65];
    uint8_t workload[32], head[4];
    for (int i = 0; i < 2; i++) {
        memcpy(workload, name, 32);
        workload[31] ^= (uint8_t)i;
        dsdn_hex_encode(workload, 32, hex);
        snprintf(path, sizeof path, "%s/%s/%s", r->dir, hex, files[i]);
        if (dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, fd, NULL)) continue;
        if (!is_withheld(r, hex) && !dsdn_io_read_at(&dsdn_io_system, *fd, head, sizeof head, 0, path, NULL)) {
            *size = dsdn_load32(head);
            if (*size && *size <= DSDN_CHUNK_MAX) return DSDN_OK;
        }
        (void)close(*fd);
    }
    return DSDN_E_NOT_FOUND;
}

/* ---- the store ---- */

static int results_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    const struct dsdn_results *r = self;
    int fd, rc = r->chunks->have(r->chunks->self, chunk, have);
    if (rc || have->place != DSDN_HAVE_ABSENT || open_result(r, chunk, &fd, &have->size)) return rc;
    have->place = DSDN_HAVE_STORED;
    (void)close(fd);
    return DSDN_OK;
}

static int results_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    const struct dsdn_results *r = self;
    uint32_t size;
    int fd, rc = r->chunks->leaves(r->chunks->self, chunk, hashes, cnt);
    if (rc != DSDN_E_NOT_FOUND || open_result(r, chunk, &fd, &size)) return rc;
    *cnt = dsdn_leaves(size);
    rc = dsdn_io_read_at(&dsdn_io_system, fd, hashes, 32 * (size_t)*cnt, 4, "a result", NULL);
    (void)close(fd);
    return rc;
}

static int results_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                        uint8_t hash[32])
{
    const struct dsdn_results *r = self;
    uint32_t size;
    int fd, rc = r->chunks->read(r->chunks->self, chunk, leaf, bytes, len, hash);
    if (rc != DSDN_E_NOT_FOUND || open_result(r, chunk, &fd, &size)) return rc;
    uint32_t leaves = dsdn_leaves(size);
    if (leaf < leaves) {
        *len = dsdn_leaf_size(size, leaf);
        memset(hash, 0, 32); /* unsigned: a chunk declared under protocol 1.0.0 can have any key, also this one */
        rc = dsdn_io_read_at(&dsdn_io_system, fd, bytes, *len,
                             4 + 32 * (uint64_t)leaves + (uint64_t)leaf * DSDN_LEAF_BYTES, "a result", NULL);
    }
    (void)close(fd);
    return rc;
}

static int results_section(void *self, const uint8_t chunk[32], uint32_t number, struct dsdn_section *section)
{
    const struct dsdn_results *r = self;
    return r->chunks->section(r->chunks->self, chunk, number, section);
}

static int results_read_unchecked(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes)
{
    const struct dsdn_results *r = self;
    return r->chunks->read_unchecked(r->chunks->self, chunk, leaf, bytes);
}

static bool results_midstates(void *self, const uint8_t chunk[32], uint32_t leaf, struct dsdn_midstates *midstates)
{
    const struct dsdn_results *r = self;
    return r->chunks->midstates && r->chunks->midstates(r->chunks->self, chunk, leaf, midstates);
}

/* Nobody brings results. */
static int results_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                         const struct dsdn_offer *offer, const uint8_t leaf_root[32], struct dsdn_have *have)
{
    const struct dsdn_results *r = self;
    return r->chunks->offer(r->chunks->self, peer, chunk, offer, leaf_root, have);
}

static int results_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                       const uint8_t *bytes, uint32_t len)
{
    const struct dsdn_results *r = self;
    return r->chunks->put(r->chunks->self, peer, chunk, leaf, bytes, len);
}

static int results_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    const struct dsdn_results *r = self;
    return r->chunks->commit(r->chunks->self, peer, chunk);
}

void dsdn_results_init(struct dsdn_results *r, const char *dir, const struct dsdn_transfer_store *chunks)
{
    *r = (struct dsdn_results){{r, results_have, results_leaves, results_read, results_offer, results_put,
                                results_commit, results_section, results_read_unchecked, results_midstates},
                               dir,
                               chunks};
}

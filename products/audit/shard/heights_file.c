/* heights_file.c: DIR/TASK.heights.  The follower may ask for a height again, so the files are indexed in blocks.  A
 * block is hashed again when it is loaded: a file that changes during the merge is not believed. */
#include "products/audit/shard/shard.h"

#include "products/audit/list.h"
#include "adapters/celestia/verify/keep.h"
#include "log/array.h"
#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { HEIGHT_FIXED = 56, BLOB_FIXED = 40, BLOCK_BYTES = 1 << 18 };
#define NO_BYTES UINT32_MAX

struct heights_block {
    uint32_t task;
    uint64_t first, offset, len;
    uint8_t hash[32];
};

int height_encode(const struct dsdn_da_height *h, struct dsdn_buffer *out, struct dsdn_error *error)
{
    uint8_t fixed[HEIGHT_FIXED] = {0};
    size_t start = out->len;
    dsdn_store32(fixed + 4, h->blob_cnt);
    dsdn_store64(fixed + 8, h->height);
    dsdn_store64(fixed + 16, h->time_ms);
    memcpy(fixed + 24, h->hash, 32);
    int rc = dsdn_buffer_add(out, fixed, HEIGHT_FIXED, error);
    for (uint32_t i = 0; !rc && i < h->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &h->blobs[i];
        dsdn_store32(fixed, blob->index);
        dsdn_store32(fixed + 4, blob->bytes ? (uint32_t)blob->len : NO_BYTES);
        memcpy(fixed + 8, blob->commitment, 32);
        rc = dsdn_buffer_add(out, fixed, BLOB_FIXED, error);
        if (!rc && blob->bytes && blob->len) rc = dsdn_buffer_add(out, blob->bytes, blob->len, error);
    }
    if (rc)
        out->len = start;
    else
        dsdn_store32(out->bytes + start, (uint32_t)(out->len - start));
    return rc;
}

static int malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the record of a height is malformed");
}

int height_decode(struct dsdn_view *rest, struct dsdn_buffer *blobs, struct dsdn_da_height *h, struct dsdn_error *error)
{
    const uint8_t *record = rest->bytes;
    size_t len = rest->len < HEIGHT_FIXED ? 0 : dsdn_load32(record), at = HEIGHT_FIXED;
    if (len < HEIGHT_FIXED || len > rest->len || dsdn_load32(record + 4) > len / BLOB_FIXED) return malformed(error);
    *h = (struct dsdn_da_height){
        .blob_cnt = dsdn_load32(record + 4), .height = dsdn_load64(record + 8), .time_ms = dsdn_load64(record + 16)};
    memcpy(h->hash, record + 24, 32);
    int rc = dsdn_buffer_reserve(blobs, h->blob_cnt * sizeof *h->blobs, error);
    if (rc) return rc;
    struct dsdn_da_blob *list = (void *)blobs->bytes;
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        if (len - at < BLOB_FIXED) return malformed(error);
        uint32_t blob_len = dsdn_load32(record + at + 4);
        list[i] = (struct dsdn_da_blob){.index = dsdn_load32(record + at)};
        memcpy(list[i].commitment, record + at + 8, 32);
        at += BLOB_FIXED;
        if (blob_len == NO_BYTES) continue;
        if (blob_len > len - at) return malformed(error);
        list[i].bytes = record + at;
        list[i].len = blob_len;
        at += blob_len;
    }
    if (at != len) return malformed(error);
    h->blobs = list;
    *rest = (struct dsdn_view){record + len, rest->len - len};
    return DSDN_OK;
}

static int add_block(struct heights *all, struct heights_block block, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(all->blocks, all->block_cnt, all->block_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu blocks of heights", all->block_cnt + 1);
    dsdn_sha256(all->loaded.bytes, all->loaded.len, block.hash);
    all->blocks[all->block_cnt++] = block;
    return DSDN_OK;
}

/* Appends the next record to `block`. */
static int read_record(FILE *file, struct dsdn_buffer *block, uint8_t digest[32], struct dsdn_error *error)
{
    uint8_t start[4];
    size_t len = fread(start, 1, 4, file) == 4 ? dsdn_load32(start) : 0;
    if (len < HEIGHT_FIXED || len > DSDN_HEIGHT_PROOF_MAX) return DSDN_E_CHECKSUM;
    int rc = dsdn_buffer_reserve(block, block->len + len, error);
    if (rc) return rc;
    uint8_t *record = memcpy(block->bytes + block->len, start, 4);
    if (fread(record + 4, 1, len - 4, file) != len - 4) return DSDN_E_CHECKSUM;
    range_digest(digest, &(struct dsdn_record){.batch = record, .len = len});
    block->len += len;
    return DSDN_OK;
}

int heights_add(struct heights *all, const struct plan *plan, const struct result *result, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    uint8_t digest[32] = {0};
    const struct range *range = &result->range;
    struct heights_block block = {.task = (uint32_t)result->task, .first = range->done.first};
    if (!is_regular(task_path(plan, block.task, "heights", path)))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s is missing or is not a regular file", path);
    FILE *file = fopen(path, "rbe");
    if (!file) return dsdn_fail_errno(error, errno, "cannot open %.200s", path);
    int rc = DSDN_OK;
    all->rest.len = all->loaded.len = 0;
    for (uint64_t height = range->done.first; !rc && height < range->done.next; height++) {
        rc = read_record(file, &all->loaded, digest, error);
        if (rc || (all->loaded.len < BLOCK_BYTES && height + 1 < range->done.next)) continue;
        block.len = all->loaded.len;
        rc = add_block(all, block, error);
        block.first = height + 1;
        block.offset += block.len;
        all->loaded.len = 0;
    }
    fclose(file);
    if (rc == DSDN_E_CHECKSUM || (!rc && (block.offset != range->done.bytes || !dsdn_equal32(digest, range->digest))))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "%.200s is not the file that the task wrote", path);
    return rc;
}

static int load(struct heights *all, const struct plan *plan, uint64_t height, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    uint8_t hash[32];
    int fd;
    const size_t after = LIST_PLACE(all->blocks, all->block_cnt, first, height + 1);
    const struct heights_block *block = &all->blocks[after ? after - 1 : 0];
    all->rest.len = 0;
    int rc = dsdn_buffer_reserve(&all->loaded, block->len, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, task_path(plan, block->task, "heights", path), O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(&dsdn_io_system, fd, all->loaded.bytes, block->len, block->offset, path, error);
    close(fd);
    if (rc) return rc;
    dsdn_sha256(all->loaded.bytes, block->len, hash);
    if (!dsdn_equal32(hash, block->hash)) return dsdn_fail(error, DSDN_E_CHECKSUM, "%.200s changed during the merge", path);
    all->rest = (struct dsdn_view){all->loaded.bytes, block->len};
    all->next = block->first;
    return DSDN_OK;
}

int heights_get(struct heights *all, const struct plan *plan, uint64_t height, struct dsdn_da_height *out,
                struct dsdn_error *error)
{
    int rc = all->rest.len && height == all->next ? DSDN_OK : load(all, plan, height, error);
    while (!rc && all->next <= height) {
        rc = height_decode(&all->rest, &all->blobs, out, error);
        if (!rc && out->height != all->next++) rc = malformed(error);
    }
    return rc;
}

void heights_release(struct heights *all)
{
    free(all->blocks);
    dsdn_buffer_free(&all->loaded);
    dsdn_buffer_free(&all->blobs);
    *all = (struct heights){0};
}

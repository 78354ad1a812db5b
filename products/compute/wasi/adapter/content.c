/* content.c: the bytes of files and symbolic links.
 *
 * A file from the envelope is read in place until it is first written.  Any other is a list of blocks: addresses in the reserve, or
 * for /data block numbers in STORE.  There are no holes, so a lack of space shows when a file grows.  The last block ends in zeros. */
#include "products/compute/wasi/adapter/system.h"

enum { FILE_MAX = 64 << 20 };

const uint8_t zero_block[BLOCK];

enum wasi_errno content_full(uint8_t volume)
{
    static const char data[] = "dsdn: /data is full", reserve[] = "dsdn: the space for temporary files and file names is full";
    static bool warned[2];
    bool is_data = volume == VOLUME_DATA;
    if (!warned[is_data]) log_line(DSDN_WASI_STDERR_LEVEL, is_data ? data : reserve, (is_data ? sizeof data : sizeof reserve) - 1);
    warned[is_data] = true;
    return ENOSPC;
}

/* ---- blocks ---- */

static void write_in_block(struct node *file, const uint8_t *from, uint32_t offset, uint32_t len)
{
    uint32_t block = file->list.items[offset / BLOCK];
    if (file->volume == VOLUME_DATA) {
        store_write(block * BLOCK + offset % BLOCK, from, len);
        data_changed(true);
    } else {
        memmove((uint8_t *)(uintptr_t)block + offset % BLOCK, from, len);
    }
}

static void free_block(const struct node *file, uint32_t block)
{
    if (file->volume == VOLUME_DATA)
        data_free_block(block);
    else
        heap_free((void *)(uintptr_t)block, BLOCK);
}

static void drop_blocks(struct node *file, uint32_t kept)
{
    while (file->list.cnt > kept) free_block(file, file->list.items[--file->list.cnt]);
    if (!kept) list_free(&file->list);
}

static enum wasi_errno add_block(struct node *file)
{
    uint32_t block = file->volume == VOLUME_DATA ? data_alloc_block() : (uintptr_t)heap_alloc(BLOCK);
    if (!block) return content_full(file->volume);
    if (!list_push(&file->list, block)) {
        free_block(file, block);
        return content_full(VOLUME_TEMPORARY);
    }
    write_in_block(file, zero_block, (file->list.cnt - 1) * BLOCK, BLOCK);
    return OK;
}

/* Gives the file blocks for `size` bytes, which is at least its size, and moves its content there if that is still in INPUT. */
static enum wasi_errno grow(struct node *file, uint64_t size)
{
    uint32_t before = file->list.cnt;
    enum wasi_errno error = size > FILE_MAX ? content_full(file->volume) : OK;
    while (!error && file->list.cnt < blocks_of((uint32_t)size)) error = add_block(file);
    if (error) {
        drop_blocks(file, before);
        return error;
    }
    for (uint32_t at = 0; file->input_offset && at < file->size; at += BLOCK)
        input_read((void *)(uintptr_t)file->list.items[at / BLOCK], file->input_offset + at, min(file->size - at, BLOCK));
    file->input_offset = 0;
    file->size = (uint32_t)size;
    return OK;
}

static void shrink(struct node *file, uint32_t size)
{
    file->size = size;
    if (file->input_offset) return;
    drop_blocks(file, blocks_of(size));
    if (size % BLOCK) write_in_block(file, zero_block, size, BLOCK - size % BLOCK);
}

/* ---- bytes ---- */

enum wasi_errno content_resize(struct node *file, uint64_t size)
{
    if (size == file->size) return OK;
    if (file->volume == VOLUME_DATA) data_changed(true);
    file->modified_ns = clock_peek();
    if (size > file->size) return grow(file, size);
    shrink(file, (uint32_t)size);
    return OK;
}

uint32_t content_read(const struct node *file, uint8_t *to, uint64_t offset, uint32_t len)
{
    if (offset >= file->size) return 0;
    uint32_t at = (uint32_t)offset;
    len = min(file->size - at, len);
    if (file->input_offset) return input_read(to, file->input_offset + at, len);
    for (uint32_t end = at + len, part; at < end; at += part, to += part) {
        uint32_t block = file->list.items[at / BLOCK];
        part = min(end - at, BLOCK - at % BLOCK);
        if (file->volume == VOLUME_DATA)
            (void)store_read(to, block * BLOCK + at % BLOCK, part);
        else
            memmove(to, (const uint8_t *)(uintptr_t)block + at % BLOCK, part);
    }
    return len;
}

enum wasi_errno content_write(struct node *file, const uint8_t *from, uint64_t offset, uint32_t len)
{
    if (!len) return OK;
    if (offset > FILE_MAX) return content_full(file->volume);
    if (offset + len > file->size || file->input_offset) {
        enum wasi_errno error = grow(file, offset + len > file->size ? offset + len : file->size);
        if (error) return error;
    }
    for (uint32_t at = (uint32_t)offset, end = at + len, part; at < end; at += part, from += part) {
        part = min(end - at, BLOCK - at % BLOCK);
        write_in_block(file, from, at, part);
    }
    file->modified_ns = clock_peek();
    return OK;
}

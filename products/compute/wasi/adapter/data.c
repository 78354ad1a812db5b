/* data.c: the space of /data, and its image.
 *
 * While the program runs, files use the blocks of STORE in any order, and the index exists only as the tree in memory.  Enough
 * space for the index is always kept free.  At the end, the blocks are moved into canonical order and the index is written. */
#include "products/compute/wasi/adapter/system.h"

enum { STORE_MAX = 64 << 20 };

static uint32_t used_blocks = 1, next_new_block = 1; /* block 0 is the header */
static uint32_t first_free_block;
static uint32_t entry_cnt, index_len;
static bool changed;

/* For a free block, the next free one.  While saving: the block where its content belongs, or 0 if it has none to move. */
static uint16_t block_links[STORE_MAX / BLOCK];

/* ---- space ---- */

static bool fits(uint32_t more)
{
    return used_blocks * BLOCK + index_len + more <= STORE_MAX;
}

uint32_t data_alloc_block(void)
{
    uint32_t block = first_free_block;
    if (!fits(BLOCK)) return 0;
    used_blocks++;
    if (!block) return next_new_block++;
    first_free_block = block_links[block];
    return block;
}

void data_free_block(uint32_t block)
{
    block_links[block] = (uint16_t)first_free_block;
    first_free_block = block;
    used_blocks--;
}

bool data_alloc_entry(uint32_t name_len)
{
    uint32_t len = sizeof(struct dsdn_wasi_image_entry) + name_len;
    if (entry_cnt == DSDN_WASI_ENTRIES_MAX || !fits(len)) return false;
    entry_cnt++;
    index_len += len;
    changed = true;
    return true;
}

void data_free_entry(uint32_t name_len)
{
    entry_cnt--;
    index_len -= sizeof(struct dsdn_wasi_image_entry) + name_len;
    changed = true;
}

void data_changed(bool is_changed)
{
    changed = is_changed;
}

/* ---- sorting a directory ---- */

static bool is_before(uint32_t one, uint32_t other)
{
    const struct entry *a = (struct entry *)(uintptr_t)one, *b = (struct entry *)(uintptr_t)other;
    return name_compare((struct name){a->name, a->name_len}, (struct name){b->name, b->name_len}) < 0;
}

static void sift_down(uint32_t *heap, uint32_t cnt, uint32_t at, uint32_t item)
{
    for (uint32_t child; (child = 2 * at + 1) < cnt; at = child) {
        if (child + 1 < cnt && is_before(heap[child], heap[child + 1])) child++;
        if (!is_before(item, heap[child])) break;
        heap[at] = heap[child];
    }
    heap[at] = item;
}

/* Heapsort, since there may be no memory left. */
static void sort_slots(struct node *directory)
{
    uint32_t *slots = directory->list.items, cnt = 0;
    for (uint32_t i = 0; i < directory->list.cnt; i++)
        if (directory_at(directory, i)) slots[cnt++] = slots[i];
    directory->list.cnt = cnt;
    for (uint32_t i = cnt / 2; i-- > 0;) sift_down(slots, cnt, i, slots[i]);
    while (cnt-- > 1) {
        uint32_t last = slots[cnt];
        slots[cnt] = slots[0];
        sift_down(slots, cnt, 0, last);
    }
}

/* ---- saving ---- */

/* Sorts the tree and gives each block its destination, from `next` on.  Returns the first block after them. */
static uint32_t plan(struct node *directory, uint32_t depth, uint32_t path_len, uint32_t next)
{
    sort_slots(directory);
    for (uint32_t slot = 0; slot < directory->list.cnt; slot++) {
        const struct entry *e = directory_at(directory, slot);
        uint32_t len = path_len + e->name_len + 1;
        if (depth == DSDN_WASI_DEPTH_MAX || len > DSDN_WASI_PATH_MAX) fail(DSDN_WASI_ABORT_PATH);
        if (e->node->type == TYPE_DIRECTORY)
            next = plan(e->node, depth + 1, len, next);
        else
            for (uint32_t i = 0; i < e->node->list.cnt; i++) block_links[e->node->list.items[i]] = (uint16_t)next++;
    }
    return next;
}

/* Moves a block to its destination, then the block that was there to its own, and so on. */
static void move_chain(uint32_t from)
{
    uint8_t buffers[2][BLOCK];
    uint32_t to = block_links[from];
    block_links[from] = 0;
    (void)store_read(buffers[0], from * BLOCK, BLOCK);
    for (uint32_t held = 0; to; held ^= 1) {
        uint32_t next = block_links[to];
        block_links[to] = 0;
        if (next) (void)store_read(buffers[held ^ 1], to * BLOCK, BLOCK);
        store_write(to * BLOCK, buffers[held], BLOCK);
        to = next;
    }
}

static uint32_t write_index(const struct node *directory, uint32_t depth, uint32_t offset)
{
    for (uint32_t slot = 0; slot < directory->list.cnt; slot++) {
        const struct entry *e = directory_at(directory, slot);
        bool is_directory = e->node->type == TYPE_DIRECTORY;
        struct dsdn_wasi_image_entry record = {is_directory, (uint8_t)depth, e->name_len, 0, is_directory ? 0 : e->node->size};
        store_write(offset, &record, sizeof record);
        store_write(offset + sizeof record, e->name, e->name_len);
        offset += sizeof record + e->name_len;
        if (is_directory) offset = write_index(e->node, depth + 1, offset);
    }
    return offset;
}

static uint32_t write_image(struct node *top)
{
    memset(block_links, 0, next_new_block * sizeof *block_links);
    struct dsdn_wasi_image_header header = {DSDN_WASI_IMAGE_MAGIC, BLOCK, entry_cnt, plan(top, 0, 0, 1) * BLOCK, index_len};
    for (uint32_t block = 1; block < next_new_block; block++)
        if (block_links[block] && block_links[block] != block) move_chain(block);
    store_write(0, zero_block, BLOCK);
    store_write(0, &header, sizeof header);
    return write_index(top, 0, header.index_offset);
}

void data_save(struct node *top)
{
    if (!changed) return;
    /* STORE cannot shrink, so what follows the image is erased. */
    for (uint32_t at = entry_cnt ? write_image(top) : 0, end = store_size(); at < end; at += BLOCK)
        store_write(at, zero_block, min(end - at, BLOCK));
}

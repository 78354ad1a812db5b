/* heap.c: a buddy allocator for the part of the reserve that static data and the stack leave free. */
#include "products/compute/wasi/adapter/system.h"

enum { ORDER_MIN = 5, ORDER_MAX = 26 };

struct free_block {
    struct free_block *next, **link;
    uint32_t order;
};

extern uint8_t __heap_base[]; /* from the compiler's linker */

static struct free_block *free_lists[ORDER_MAX + 1];
static uint8_t *const free_bits = __heap_base; /* one for each smallest block: a free block starts here */

static bool starts_free_block(uintptr_t address)
{
    return address < reserve_size() && free_bits[address >> (ORDER_MIN + 3)] >> (address >> ORDER_MIN & 7) & 1;
}

static void flip_bit(uintptr_t address)
{
    free_bits[address >> (ORDER_MIN + 3)] ^= 1 << (address >> ORDER_MIN & 7);
}

static void insert(uintptr_t address, uint32_t order)
{
    struct free_block *block = (struct free_block *)address;
    *block = (struct free_block){free_lists[order], &free_lists[order], order};
    if (block->next) block->next->link = &block->next;
    free_lists[order] = block;
    flip_bit(address);
}

static void take(struct free_block *block)
{
    *block->link = block->next;
    if (block->next) block->next->link = block->link;
    flip_bit((uintptr_t)block);
}

static uint32_t order_of(uint32_t size)
{
    return size <= 1u << ORDER_MIN ? ORDER_MIN : 32 - __builtin_clz(size - 1);
}

void heap_init(void)
{
    uintptr_t end = reserve_size(), at = ((uintptr_t)__heap_base + (end >> (ORDER_MIN + 3)) + BLOCK - 1) / BLOCK * BLOCK;
    while (at < end) {
        uint32_t order = min(__builtin_ctz(at), 31 - __builtin_clz(end - at));
        insert(at, order);
        at += 1u << order;
    }
}

void *heap_alloc(uint32_t size)
{
    uint32_t wanted = order_of(size), order = wanted;
    while (order <= ORDER_MAX && !free_lists[order]) order++;
    if (order > ORDER_MAX) return NULL;
    struct free_block *block = free_lists[order];
    take(block);
    while (order-- > wanted) insert((uintptr_t)block + (1u << order), order);
    return block;
}

void heap_free(void *block, uint32_t size)
{
    uintptr_t address = (uintptr_t)block;
    uint32_t order = order_of(size);
    for (;; order++) {
        uintptr_t buddy = address ^ 1u << order;
        if (!starts_free_block(buddy) || ((struct free_block *)buddy)->order != order) break;
        take((struct free_block *)buddy);
        address &= buddy;
    }
    insert(address, order);
}

bool list_push(struct list *list, uint32_t item)
{
    if (list->cnt == list->cap) {
        uint32_t cnt = list->cnt, cap = cnt ? 2 * cnt : 8, *items = heap_alloc(4 * cap);
        if (!items) return false;
        memmove(items, list->items, 4 * cnt);
        list_free(list);
        *list = (struct list){items, cnt, cap};
    }
    list->items[list->cnt++] = item;
    return true;
}

void list_free(struct list *list)
{
    if (list->cap) heap_free(list->items, 4 * list->cap);
    *list = (struct list){NULL, 0, 0};
}

/* list.h: arrays that are sorted by a number. */
#ifndef DSDN_AUDIT_LIST_H
#define DSDN_AUDIT_LIST_H

#include <stddef.h>
#include <stdint.h>

/* The place of the first item whose uint64_t `field` is at least `key`; `cnt` if there is none. */
#define LIST_PLACE(list, cnt, field, key) ((cnt) ? list_place(&(list)->field, cnt, sizeof *(list), key) : 0)

static inline size_t list_place(const uint64_t *first, size_t cnt, size_t size, uint64_t key)
{
    size_t low = 0;
    while (low < cnt) {
        const size_t middle = low + ((cnt - low) / 2);
        if (first[middle * (size / sizeof *first)] < key)
            low = middle + 1;
        else
            cnt = middle;
    }
    return low;
}

/* For qsort, if the items begin with that field. */
static inline int list_order(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

#endif

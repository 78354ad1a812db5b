/* list.h: arrays that grow, and that are sorted by a number. */
#ifndef DSDN_AUDIT_LIST_H
#define DSDN_AUDIT_LIST_H

#include "log/error.h"

#include <stdlib.h>
#include <string.h>

/* `list` and `cap` are variables.  `what` names the items in NO_MEMORY, after which both are unchanged. */
#define LIST_MAKE_ROOM(list, cnt, cap, what, error)                                                          \
    ((cnt) < (cap) ? DSDN_OK : list_grow((void *)&(list), &(cap), sizeof *(list), what, error))

static inline int list_grow(void *variable, size_t *cap, size_t size, const char *what,
                            struct dsdn_error *error)
{
    const size_t wanted = 2 * *cap + 4;
    void *list;
    memcpy((void *)&list, variable, sizeof list);
    list = realloc(list, wanted * size);
    if (!list)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu %s", wanted, what), DSDN_E_NO_MEMORY;
    memcpy(variable, (void *)&list, sizeof list);
    *cap = wanted;
    return DSDN_OK;
}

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

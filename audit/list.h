/* list.h: room for one more item in an array that grows. */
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

#endif

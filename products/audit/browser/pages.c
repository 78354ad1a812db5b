/* pages.c: the state's growing arrays on the heap.  It replaces statemachine/state/pages/memory.c and memory_files.c, which need
 * virtual memory. */
#include "statemachine/state/pages/memory_files.h"
#include "statemachine/state/sparse.h"

#include <stdlib.h>

/* With size_t of 32 bits, this leaves room for the arithmetic of growth, here and in the callers. */
#define ARRAY_MAX ((size_t)1 << 30)

int dsdn_pages_grow(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error)
{
    if (want <= p->len) return DSDN_OK;
    size_t len = (want + 255) & ~(size_t)255;
    if (want > p->range) {
        size_t range = p->len ? len + len / 2 : len; /* even, because an odd range marks an array in files */
        void *start = want < ARRAY_MAX ? realloc(p->start, range) : NULL;
        if (!start) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu bytes of %s", want, what);
        p->start = start;
        p->range = range;
    }
    if (len > p->range) len = p->range;
    memset((uint8_t *)p->start + p->len, 0, len - p->len);
    p->len = len;
    return DSDN_OK;
}

int dsdn_pages_make_room(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error)
{
    (void)sparse;
    return dsdn_pages_grow(p, want, what, error);
}

int dsdn_pages_grow_in_memory(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error)
{
    return dsdn_pages_grow(p, want, what, error);
}

void dsdn_pages_free(struct dsdn_pages *p)
{
    free(p->start);
    *p = (struct dsdn_pages){0};
}

void dsdn_pages_populate(const struct dsdn_pages *p, size_t at, size_t len)
{
    (void)p, (void)at, (void)len;
}

/* No array is in files, so these have nothing to do. */

bool dsdn_pages_wants_files(const struct dsdn_pages *p, size_t want)
{
    (void)p, (void)want;
    return false;
}

void dsdn_pages_avoid_files(bool avoid)
{
    (void)avoid;
}

void dsdn_pages_expect(const struct dsdn_pages *p, bool scattered)
{
    (void)p, (void)scattered;
}

void dsdn_pages_read_ahead(const struct dsdn_pages *p, size_t at, size_t len)
{
    (void)p, (void)at, (void)len;
}

uint64_t dsdn_pages_blocks_read(void)
{
    return 0;
}

#include "statemachine/state/memory_files.h"
#include "statemachine/state/sparse.h"

#include <stdlib.h>
#include <sys/mman.h>

#define HUGE_PAGE  ((size_t)2 << 20)
#define RANGE_FROM PAGES_RANGE_FROM
#define RANGE      PAGES_RANGE
#define FILL_FROM  ((size_t)64 << 10)

/* A state has hundreds of small arrays, and most stay so: below FILL_FROM they come from the heap.  A range of its own for
 * each would cost two calls of the system, and each call makes the other threads forget their address translations. */
static bool from_heap(const struct dsdn_pages *p)
{
    return p->range && p->range < FILL_FROM && !dsdn_pages_in_files(p);
}

/* Most arrays of a new state hold a few words.  A page for each would be megabytes to clear. */
static size_t rounded(size_t len)
{
    if (len <= 256) return 256;
    if (len <= 1024) return 1024;
    return (len + 4095) & ~(size_t)4095;
}

static void *map(size_t len, int flags)
{
    void *p = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
    return p == MAP_FAILED ? NULL : p;
}

/* Arrays of 64 KiB to 1 MiB get their pages when they grow: one by one, at first touch, each would cost more than
 * ten events.  Smaller ones are many, and mostly empty. */
static void populate(uint8_t *start, size_t len)
{
#ifdef MADV_POPULATE_WRITE
    if (len >= FILL_FROM / 2 && len < RANGE_FROM)
        madvise(start, len, MADV_POPULATE_WRITE); /* advice: without it they come later */
#else
    (void)start, (void)len;
#endif
}

/* A new range for at least `want` bytes, aligned so that the first huge page can be one.  Advice: failing
 * costs speed. */
static bool make_range(struct dsdn_pages *p, size_t want, bool sparse)
{
    size_t range = want < RANGE_FROM ? want : want < RANGE / 2 ? RANGE : want * 2;
    uint8_t *start = range == want ? NULL : map(range + HUGE_PAGE, MAP_NORESERVE);
    if (want < FILL_FROM) {
        start = calloc(1, want);
    } else if (start) {
        size_t skip = (HUGE_PAGE - ((uintptr_t)start & (HUGE_PAGE - 1))) & (HUGE_PAGE - 1);
        if (skip) munmap(start, skip);
        munmap(start + skip + range, HUGE_PAGE - skip);
        start += skip;
        /* Where a small page exists before the advice, further faults also take small pages. */
        for (size_t at = 0; sparse && at < want; at += HUGE_PAGE) ((volatile uint8_t *)start)[at] = 0;
        madvise(start, range, MADV_HUGEPAGE);
    } else {
        range = want;
        start = map(range, !sparse && want < RANGE_FROM ? MAP_POPULATE : 0);
    }
    *p = (struct dsdn_pages){start, want, range};
    return start != NULL;
}

static int grow_in_memory(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error)
{
    if (want <= p->len) return DSDN_OK;
    want = rounded(want);
    if (want <= p->range) {
        p->len = want;
        return DSDN_OK;
    }
    if (p->len && !from_heap(p) && (want < RANGE_FROM || p->len >= RANGE_FROM)) { /* no range yet, or it is full */
        void *moved = mremap(p->start, p->range, want, MREMAP_MAYMOVE);
        if (moved == MAP_FAILED)
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu bytes of %s", want, what);
        if (!sparse) populate((uint8_t *)moved + p->range, want - p->range);
        *p = (struct dsdn_pages){moved, want, want};
        return DSDN_OK;
    }
    struct dsdn_pages grown;
    if (!make_range(&grown, want, sparse))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu bytes of %s", want, what);
    /* A copy into one huge page: pages that moved instead would keep the range from having it, and each small
     * page behind them would be a fault of its own. */
    if (p->len) memcpy(grown.start, p->start, p->len);
    dsdn_pages_free(p);
    *p = grown;
    return DSDN_OK;
}

int dsdn_pages_make_room(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error)
{
    if (want > p->len && dsdn_pages_wants_files(p, want)) return dsdn_pages_grow_in_files(p, want, what, error);
    return grow_in_memory(p, want, sparse, what, error);
}

int dsdn_pages_grow_in_memory(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error)
{
    return grow_in_memory(p, want, false, what, error);
}

int dsdn_pages_grow(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error)
{
    return dsdn_pages_make_room(p, want, false, what, error);
}

void dsdn_pages_free(struct dsdn_pages *p)
{
    if (from_heap(p))
        free(p->start);
    else if (p->range)
        munmap(p->start, p->range);
    *p = (struct dsdn_pages){0};
}

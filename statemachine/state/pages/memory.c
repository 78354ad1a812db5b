#include "statemachine/state/pages/memory_files.h"
#include "statemachine/state/sparse.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define HUGE_PAGE  ((size_t)2 << 20)
#define RANGE_FROM PAGES_RANGE_FROM
#define FILL_FROM  ((size_t)64 << 10)
#define AMPLE      4u /* a range is so many times as long as its array was at first */

/* A state has hundreds of small arrays, and most stay so: below FILL_FROM they come from the heap.  A range of its own for
 * each would cost two calls of the system, and each call makes the other threads forget their address translations. */
static bool from_heap(const struct dsdn_pages *p)
{
    return p->range && p->range < FILL_FROM && !dsdn_pages_in_files(p);
}

static void release(const struct dsdn_pages *p)
{
    if (from_heap(p))
        free(p->start);
    else if (p->range)
        munmap(p->start, p->range);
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

void dsdn_pages_populate(const struct dsdn_pages *p, size_t at, size_t len)
{
#ifdef MADV_POPULATE_WRITE
    if (p->len < RANGE_FROM || at >= p->len || dsdn_pages_in_files(p)) return;
    madvise((uint8_t *)p->start + at, len < p->len - at ? len : p->len - at, MADV_POPULATE_WRITE);
#else
    (void)p, (void)at, (void)len;
#endif
}

static bool limited(int resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

bool dsdn_pages_addresses_limited(void)
{
    return limited(RLIMIT_AS);
}

/* Whether writable addresses count against a limit even if they are never touched. */
static bool ranges_are_charged(void)
{
    enum { OVERCOMMIT_NEVER = '2' };
    if (limited(RLIMIT_AS) || limited(RLIMIT_DATA)) return true;
    FILE *setting = fopen("/proc/sys/vm/overcommit_memory", "re");
    if (!setting) return false;
    bool strict = fgetc(setting) == OVERCOMMIT_NEVER;
    fclose(setting);
    return strict;
}

/* A range with room for an array of `want` bytes to grow, aligned so that the first huge page can be one.  Its start is NULL if
 * the array should have no more addresses than it uses. */
static struct dsdn_pages ample_range(size_t want)
{
    if (want < RANGE_FROM || want > SIZE_MAX / 4 / AMPLE || ranges_are_charged()) return (struct dsdn_pages){0};
    size_t range = (want * AMPLE + HUGE_PAGE - 1) & ~(HUGE_PAGE - 1);
    uint8_t *start = map(range + HUGE_PAGE, MAP_NORESERVE);
    if (!start) return (struct dsdn_pages){0};
    size_t skip = (HUGE_PAGE - ((uintptr_t)start & (HUGE_PAGE - 1))) & (HUGE_PAGE - 1);
    if (skip) munmap(start, skip);
    munmap(start + skip + range, HUGE_PAGE - skip);
    return (struct dsdn_pages){start + skip, want, range};
}

/* Copies the array into new memory.  Small pages that moved instead would keep a range from having its first huge page, and each
 * small page behind them would be a fault of its own. */
static bool copy_to(struct dsdn_pages *p, struct dsdn_pages grown)
{
    if (!grown.start) return false;
    if (p->len) memcpy(grown.start, p->start, p->len);
    release(p);
    *p = grown;
    return true;
}

/* Advice: failing costs speed.  A sparse array must opt out, or khugepaged fills it up in the course of hours. */
static void choose_page_size(const struct dsdn_pages *p, bool sparse)
{
    if (p->len >= RANGE_FROM) madvise(p->start, p->range, sparse ? MADV_NOHUGEPAGE : MADV_HUGEPAGE);
}

static bool grow_into(struct dsdn_pages *p, struct dsdn_pages range, bool sparse)
{
    if (p->len < RANGE_FROM) {
        choose_page_size(&range, sparse);
        return copy_to(p, range);
    }
    /* After a failure the range is not unmapped: the kernel may have done that, and another thread may have it by now. */
    if (mremap(p->start, p->range, range.range, MREMAP_MAYMOVE | MREMAP_FIXED, range.start) == MAP_FAILED) return false;
    *p = range;
    choose_page_size(p, sparse);
    return true;
}

static bool grow_exactly(struct dsdn_pages *p, size_t want, bool sparse)
{
    if (want < FILL_FROM) return copy_to(p, (struct dsdn_pages){calloc(1, want), want, want});
    if (!p->len || from_heap(p)) {
        if (!copy_to(p, (struct dsdn_pages){map(want, !sparse && want < RANGE_FROM ? MAP_POPULATE : 0), want, want})) return false;
    } else {
        uint8_t *moved = mremap(p->start, p->range, want, MREMAP_MAYMOVE);
        if (moved == MAP_FAILED) return false;
        if (!sparse) populate(moved + p->range, want - p->range);
        *p = (struct dsdn_pages){moved, want, want};
    }
    choose_page_size(p, sparse);
    return true;
}

static int grow_in_memory(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error)
{
    if (want <= p->len) return DSDN_OK;
    want = rounded(want);
    int64_t more = (int64_t)(want - p->len);
    dsdn_pages_count(more);
    if (want <= p->range) {
        p->len = want;
        choose_page_size(p, sparse);
        return DSDN_OK;
    }
    struct dsdn_pages range = ample_range(want);
    if ((range.start && grow_into(p, range, sparse)) || grow_exactly(p, want, sparse)) return DSDN_OK;
    dsdn_pages_count(-more);
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu bytes of %s", want, what);
}

int dsdn_pages_make_room(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error)
{
    if (want > p->len && dsdn_pages_wants_files(p, want)) return dsdn_pages_grow_in_files(p, want, what, error);
    if (dsdn_pages_spill(p, want, sparse)) return DSDN_OK;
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
    if (p->len && !dsdn_pages_in_files(p)) dsdn_pages_count(-(int64_t)p->len);
    release(p);
    *p = (struct dsdn_pages){0};
}

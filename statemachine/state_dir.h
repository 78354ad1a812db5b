/* state_dir.h: keeping the large arrays of memory.h in mapped scratch files, so that the kernel can evict their pages
 * (docs/reference/state-in-files.md).  Their users see one difference: growing can also fail with NO_SPACE, which
 * stands for every failure of the directory. */
#ifndef DSDN_STATEMACHINE_STATE_DIR_H
#define DSDN_STATEMACHINE_STATE_DIR_H

#include "statemachine/memory.h"

#define DSDN_PAGES_FILES_FROM ((size_t)256 << 10)

/* dsdn_pages_use_files makes every array of this process that grows to `from` bytes or more (normally
 * DSDN_PAGES_FILES_FROM) live in unnamed files in `dir`, which is created if its parent exists.  NULL: in memory again,
 * once no array is in files.  Call it before other threads use arrays.  USAGE for a file system that cannot reserve
 * space.  A child process does not inherit these arrays. */
int dsdn_pages_use_files(const char *dir, size_t from, struct dsdn_error *error);
/* How often an array could not grow because that directory was full or unusable. */
uint64_t dsdn_pages_refusals(void);

/* The range of an array in files is marked by ending one byte short of a page. */
static inline bool dsdn_pages_in_files(const struct dsdn_pages *p)
{
    return p->range & 1;
}

/* dsdn_pages_grow_in_memory is dsdn_pages_grow for a buffer of bounded size, which never moves to files. */
int dsdn_pages_grow_in_memory(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error);

/* ---- hints; they have no effect on an array in memory ---- */

/* dsdn_pages_expect holds until the array grows.  Scattered: a fault reads one page.  Otherwise, as at first, it also reads
 * the pages around it, which suits a pass over the array and would evict what single lookups need. */
void dsdn_pages_expect(const struct dsdn_pages *p, bool scattered);
/* dsdn_pages_read_ahead starts reading `len` bytes at offset `at` from the disk; the range may exceed the array. */
void dsdn_pages_read_ahead(const struct dsdn_pages *p, size_t at, size_t len);
/* A counter that rises while the calling thread reads from a disk; 0 if files are not used.  A hint costs a system
 * call, so single rows are worth one only while it rises. */
uint64_t dsdn_pages_blocks_read(void);

#endif

/* memory_files.h: the part of memory.c that keeps arrays in files. */
#ifndef DSDN_STATEMACHINE_STATE_PAGES_MEMORY_FILES_H
#define DSDN_STATEMACHINE_STATE_PAGES_MEMORY_FILES_H

#include "statemachine/state_dir.h"

/* From this size on an array has a range of addresses to grow into. */
#define PAGES_RANGE_FROM ((size_t)1 << 20)

/* Whether the process has a limit on addresses, which a range would take from everything else. */
bool dsdn_pages_addresses_limited(void);

/* Whether p belongs in files once it is `want` bytes long. */
bool dsdn_pages_wants_files(const struct dsdn_pages *p, size_t want);
/* dsdn_pages_count notes that the arrays in memory have grown or shrunk.  dsdn_pages_spill grows p into files if they are past
 * their budget (state_spill.h); false: it is unchanged. */
void dsdn_pages_count(int64_t bytes);
bool dsdn_pages_spill(struct dsdn_pages *p, size_t want, bool sparse);
/* While set, the calling thread moves no array to files. */
void dsdn_pages_avoid_files(bool avoid);
/* dsdn_pages_grow for such an array; want > p->len. */
int dsdn_pages_grow_in_files(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error);

#endif

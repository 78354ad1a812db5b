/* memory_files.h: the part of memory.c that keeps arrays in files. */
#ifndef DSDN_STATEMACHINE_STATE_MEMORY_FILES_H
#define DSDN_STATEMACHINE_STATE_MEMORY_FILES_H

#include "statemachine/state_dir.h"

/* Address space for one large array. */
#define PAGES_RANGE_FROM ((size_t)1 << 20)
#define PAGES_RANGE      ((size_t)32 << 30)

/* Whether p belongs in files once it is `want` bytes long. */
bool dsdn_pages_wants_files(const struct dsdn_pages *p, size_t want);
/* While set, the calling thread moves no array to files. */
void dsdn_pages_avoid_files(bool avoid);
/* dsdn_pages_grow for such an array; want > p->len. */
int dsdn_pages_grow_in_files(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error);

#endif

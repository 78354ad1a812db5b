/* Replaces anonymous mappings in the WebAssembly build.  The memory is not cleared: its only user, the cache of keys, writes before
 * it reads. */
#ifndef DSDN_VERIFIER_SYS_MMAN_H
#define DSDN_VERIFIER_SYS_MMAN_H

#include <stdlib.h>

#define MAP_FAILED                                      NULL
#define mmap(start, len, protection, flags, fd, offset) malloc(len)
#define munmap(start, len)                              free(start)
#define madvise(start, len, advice)                     ((void)(start), (void)(len))

#endif

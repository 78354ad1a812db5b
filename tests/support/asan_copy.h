/* asan_copy.h: the functions that stand in for AddressSanitizer's memcpy and memset, and the originals. */
#ifndef DSDN_TESTS_ASAN_COPY_H
#define DSDN_TESTS_ASAN_COPY_H

#include <stddef.h>

enum { ASAN_COPY_MAX = 1024 }; /* longer ranges are left to the runtime */

void *__wrap___asan_memcpy(void *to, const void *from, size_t len);
void *__wrap___asan_memset(void *to, int value, size_t len);
void *__real___asan_memcpy(void *to, const void *from, size_t len);
void *__real___asan_memset(void *to, int value, size_t len);

#endif

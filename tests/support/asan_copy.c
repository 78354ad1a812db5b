/* asan_copy.c: a fast path for short copies under clang's AddressSanitizer on x86-64.
 *
 * The compiler turns every memcpy, memset and struct assignment into a call of the sanitizer's runtime, whose range
 * check takes up to half of a test's time.  The linker sends these calls here (--wrap).  If the shadow memory shows that
 * every byte is addressable, the work is done at once.  All other calls go to the runtime, which reports the error.
 *
 * This file must be compiled without sanitizers and with -fno-builtin. */
#include "tests/support/asan_copy.h"

#include <stdbool.h>
#include <stdint.h>

enum { SHADOW_OFFSET = 0x7fff8000 };

/* A shadow byte describes eight bytes: 0 if all are addressable, 1 to 7 if the first so many are, negative if none is. */
static inline bool addressable(const void *start, size_t len)
{
    uintptr_t last = (uintptr_t)start + len - 1;
    const int8_t *at = (const int8_t *)((uintptr_t)start / 8 + SHADOW_OFFSET);
    const int8_t *end = (const int8_t *)(last / 8 + SHADOW_OFFSET);
    uint64_t poison = 0;
    for (; end - at >= 8; at += 8) {
        uint64_t word;
        __builtin_memcpy(&word, at, 8);
        poison |= word;
    }
    if (end - at >= 4) {
        uint32_t first, second;
        __builtin_memcpy(&first, at, 4);
        __builtin_memcpy(&second, end - 4, 4);
        poison |= first | second;
    } else if (at < end) {
        poison |= (uint8_t)(at[0] | at[(end - at) / 2] | end[-1]);
    }
    return !poison && (!*end || (int8_t)(last % 8) < *end);
}

static inline void copy(uint8_t *to, const uint8_t *from, size_t len)
{
    if (len >= 16) {
        for (size_t i = 0; i + 16 < len; i += 16) __builtin_memcpy(to + i, from + i, 16);
        __builtin_memcpy(to + len - 16, from + len - 16, 16);
    } else if (len >= 8) {
        __builtin_memcpy(to, from, 8);
        __builtin_memcpy(to + len - 8, from + len - 8, 8);
    } else if (len >= 4) {
        __builtin_memcpy(to, from, 4);
        __builtin_memcpy(to + len - 4, from + len - 4, 4);
    } else {
        for (size_t i = 0; i < len; i++) to[i] = from[i];
    }
}

void *__wrap___asan_memcpy(void *to, const void *from, size_t len)
{
    bool overlap = (uintptr_t)to - (uintptr_t)from < len || (uintptr_t)from - (uintptr_t)to < len;
    if (!len || len > ASAN_COPY_MAX || overlap || !addressable(to, len) || !addressable(from, len))
        return __real___asan_memcpy(to, from, len);
    copy(to, from, len);
    return to;
}

void *__wrap___asan_memset(void *to, int value, size_t len)
{
    if (!len || len > ASAN_COPY_MAX || !addressable(to, len)) return __real___asan_memset(to, value, len);
    uint8_t block[16];
    __builtin_memset(block, value, sizeof block);
    if (len <= 16) {
        copy(to, block, len);
        return to;
    }
    for (size_t i = 0; i + 16 < len; i += 16) __builtin_memcpy((uint8_t *)to + i, block, 16);
    __builtin_memcpy((uint8_t *)to + len - 16, block, 16);
    return to;
}

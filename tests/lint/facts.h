/* facts.h: what the analyzer cannot see in one file.  scripts/lint puts it in front of every C file.
 *
 * These functions return the code that they are given.  Without that it follows paths on which a failure counts as
 * success, and finds null pointers there. */
#ifndef __cplusplus
#include "log/error.h"

#define dsdn_fail(error, code, ...)       ((dsdn_fail)(error, code, __VA_ARGS__), code)
#define dsdn_fail_at(error, code, ...)    ((dsdn_fail_at)(error, code, __VA_ARGS__), code)
#define dsdn_fail_errno(error, code, ...) ((dsdn_fail_errno)(error, code, __VA_ARGS__), DSDN_E_IO)

/* A failed cmocka assertion leaves the function. */
void _fail(const char *file, int line) __attribute__((noreturn));

/* Guests are read as if they were made for this machine. */
#ifndef __wasm__
#include <stddef.h>
size_t __builtin_wasm_memory_size(int memory);
size_t __builtin_wasm_memory_grow(int memory, size_t pages);
#endif
#endif

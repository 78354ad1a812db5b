/* uninstrumented.h: for wrappers of functions that clang's sanitizers call before they are initialized. */
#ifndef DSDN_TESTS_UNINSTRUMENTED_H
#define DSDN_TESTS_UNINSTRUMENTED_H

#ifdef __clang__
#define UNINSTRUMENTED __attribute__((no_sanitize("address"), disable_sanitizer_instrumentation))
#else
#define UNINSTRUMENTED
#endif

#endif

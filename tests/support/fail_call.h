/* fail_call.h: lets the n-th call fail that the code under test makes to its neighbours.  Each function that
 * a test names here has its --wrap in the `link:` comment that the test begins with:
 *
 *     FAILS(dsdn_pool_sync, (struct dsdn_pool *a, ERROR), (a, error))       the real one, unless it is to
 * fail INSTEAD(bool, dsdn_signer_fresh, (const struct dsdn_signer_file *f)) { ... }       the test's own
 */
#ifndef DSDN_TESTS_FAIL_CALL_H
#define DSDN_TESTS_FAIL_CALL_H

#include "log/io.h"

#include <string.h>

static struct {
    unsigned left;    /* calls up to the one that fails; 0: none does */
    const char *name; /* only these count; NULL: all */
    int code;
    bool failed;
} failing;
static const char *failed_name; /* of the newest one that failed */

static inline void fail_call(unsigned n, int code)
{
    failing.left = n;
    failing.name = NULL;
    failing.code = code;
    failing.failed = false;
}

static inline void fail_named(const char *name, int code)
{
    fail_call(1, code);
    failing.name = name;
}

/* Did it come to that call?  None fails from now on. */
static inline bool call_failed(void)
{
    failing.left = 0;
    return failing.failed;
}

static inline int call_fails(const char *name, struct dsdn_error *error)
{
    if (!failing.left || (failing.name && strcmp(name, failing.name) != 0) || --failing.left) return DSDN_OK;
    failing.failed = true;
    failed_name = name;
    return dsdn_fail(error, failing.code, "%s was made to fail", name);
}

#define ERROR struct dsdn_error *why

#define INSTEAD(type, name, parameters)                                                                      \
    __typeof__(name) __real_##name, __wrap_##name;                                                           \
    type __wrap_##name parameters

#define FAILS(name, parameters, arguments)                                                                   \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        int rc = call_fails(#name, why);                                                                     \
        return rc ? rc : __real_##name arguments;                                                            \
    }

#endif

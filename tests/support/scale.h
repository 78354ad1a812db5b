/* scale.h: how much of a campaign runs, as the environment says. */
#ifndef DSDN_TESTS_SCALE_H
#define DSDN_TESTS_SCALE_H

#include <stdlib.h>

static inline unsigned long test_environment(const char *name)
{
    const char *text = getenv(name);
    unsigned long value = text ? strtoul(text, NULL, 10) : 1;
    return value ? value : 1;
}

/* How much longer than usual a campaign runs: DSDN_TEST_SCALE, default 1. */
static inline unsigned long test_scale(void)
{
    return test_environment("DSDN_TEST_SCALE");
}

/* A campaign that plays every seed, or disturbs every call, byte or allocation in turn, goes on by this many: DSDN_STEP,
 * default 1.  The sanitized run of the suite takes a part of what the release run takes whole. */
static inline unsigned long test_stride(void)
{
    return test_environment("DSDN_STEP");
}

#endif

/* buckets.h: test files in a user's bucket.  Each call does what one command of `dsdn` does. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_BUCKETS_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_BUCKETS_H

#include "tests/simulator/platform/network.h"

int test_bucket_put(struct dsdn *client, const struct test_file *f, struct dsdn_error *error);
/* Reads from the nodes, not from the cache, and fails the run if it receives other bytes. */
int test_bucket_get(struct dsdn *client, const struct test_file *f, struct dsdn_error *error);
int test_bucket_delete(struct dsdn *client, const struct test_file *f, struct dsdn_error *error);
int test_bucket_renew(struct dsdn *client, uint32_t days, struct dsdn_error *error);

#endif

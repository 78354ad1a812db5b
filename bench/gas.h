/* gas.h: the logs that bench-gas measures. */
#ifndef DSDN_BENCH_GAS_H
#define DSDN_BENCH_GAS_H

#include "roles/dsdn.h"
#include "roles/fixture/fixture_story.h"

struct gas_log {
    const char *name;
    const struct dsdn_genesis *genesis;
    struct dsdn_buffer batches; /* each after its length, a u32 */
};

extern struct dsdn_error gas_error;

/* Ends the program with gas_error unless rc is 0. */
void gas_require(int rc);

void gas_log_add(struct gas_log *log, const uint8_t *batch, size_t len);

/* The final chain of a story, whose genesis it borrows. */
struct gas_log gas_log_of(const char *name, const struct dsdn_story *story);

/* Times every event and deadline of a log, and frees its batches. */
void gas_measure(struct gas_log *log);

/* Builds and measures the logs of gas_largest.c. */
void gas_measure_largest(void);

#endif

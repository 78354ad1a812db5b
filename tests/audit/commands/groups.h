/* groups.h: the parts of test_replay_commands, and the clock that they share. */
#ifndef DSDN_TESTS_AUDIT_COMMANDS_GROUPS_H
#define DSDN_TESTS_AUDIT_COMMANDS_GROUPS_H

#include <stdint.h>

/* Every look at the clock adds tick_ms to ticks_ms.  The default is long enough for progress to be reported each time. */
enum { DEFAULT_TICK_MS = 100 };
extern uint64_t ticks_ms, tick_ms;

/* Each returns the number of tests that failed. */
int test_runs(void);
int test_copies(void);
int test_questions(void);
int test_cache(void);
int test_forgeries(void);
int test_ranges(void);
int test_dates(void);
int test_programs(void);
int test_shards(void);
int test_histories(void);
int test_findings(void);
int test_outputs(void);
int test_fallback_sources(void);

#endif

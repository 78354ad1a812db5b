/* link: --wrap=clock_ticks --wrap=clock_sleep --wrap=layer_ask --wrap=layer_next */
/* The commands of dsdn-replay, called as functions.  The tests are in commands/. */
#include "tests/audit/commands/groups.h"

uint64_t ticks_ms, tick_ms = DEFAULT_TICK_MS;

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return ticks_ms += tick_ms;
}

int main(void)
{
    int failed = test_runs();
    failed += test_copies();
    failed += test_questions();
    failed += test_cache();
    failed += test_forgeries();
    failed += test_ranges();
    failed += test_dates();
    failed += test_programs();
    failed += test_shards();
    failed += test_histories();
    failed += test_findings();
    failed += test_outputs();
    failed += test_fallback_sources();
    return failed != 0;
}

/* nights.h: a year of nightly outages, with owners who never return (docs/contributing/simulator.md). */
#ifndef DSDN_TESTS_SIMULATOR_YEAR_NIGHTS_H
#define DSDN_TESTS_SIMULATOR_YEAR_NIGHTS_H

#include "roles/tables.h"
#include "tests/simulator/scenario.h"

enum { NIGHTS_NODES = 5, NIGHTS_USERS = 2, NIGHTS_COPIES = 3 };

static inline const struct dsdn_state *nights_state(void)
{
    return daemon_state(network.coordinator);
}

static inline double in_tokens(uint64_t units)
{
    return (double)units / (double)TOKEN;
}

/* ---- absent_owners.c: one owner has enough tokens, and the other runs out ---- */

void absent_owners_upload(uint64_t span_ms);
void absent_owners_step(void);
void absent_owners_end(void);
/* A node that has the last chunk of the large file. */
struct daemon *absent_owners_holder(uint32_t index);

/* ---- income.c: what the sequencer earns, and what it pays Celestia ---- */

void income_begin(void);
void income_end(void);

#endif

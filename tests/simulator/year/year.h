/* year.h: a network that nobody repairs by hand (docs/contributing/simulator.md).  Everything in its log comes from a
 * service, or from a call of the client library by a user or the operator. */
#ifndef DSDN_TESTS_SIMULATOR_YEAR_YEAR_H
#define DSDN_TESTS_SIMULATOR_YEAR_YEAR_H

#include "tests/simulator/scenario.h"

enum { YEAR_NODES = 30, YEAR_USERS = 9 };

/* Each part has _begin, _step, which is called as time passes, and _end, which checks and reports. */

/* ---- incidents.c: what happens to machines, nodes and Celestia.  Nothing happens to the first node ---- */

void incidents_begin(uint64_t span_ms);
void incidents_step(void);
void incidents_end(void);
bool incidents_open(void);
/* True if the network or this machine has had an outage since then that may make a client's call fail. */
bool incidents_excuse(const struct machine *m, uint64_t since_ms);
/* When an incident last began or ended. */
uint64_t incidents_last_ms(void);

/* ---- visits.c: what users do ---- */

void visits_begin(uint64_t span_ms);
void visits_step(void);
void visits_end(void);
bool visits_open(void);

/* ---- growth.c: memory and disk ---- */

void growth_begin(uint64_t span_ms);
void growth_step(void);
void growth_end(void);

/* ---- watch.c: roots and log output ---- */

void watch_begin(void);
void watch_step(void);
void watch_end(void);

#endif

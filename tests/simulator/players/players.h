/* players.h: self-interested nodes and owners beside honest ones (docs/contributing/simulator.md, "Self-interested players"). */
#ifndef DSDN_TESTS_SIMULATOR_PLAYERS_PLAYERS_H
#define DSDN_TESTS_SIMULATOR_PLAYERS_PLAYERS_H

#include "roles/chain/queries.h"
#include "roles/tables.h"
#include "tests/simulator/scenario.h"

enum { OWNERS = 3, OPERATORS = 10 }; /* network.users: the owners, then the operators */

static inline const struct dsdn_state *players_state(void)
{
    return daemon_state(network.coordinator);
}

/* Calls `visit` for each live replica of a file that is not deleted, with its rent at the list price for step_ms. */
typedef void replica_visitor(const uint8_t owner[32], const struct dsdn_row_node *node, double rent);
void players_visit_replicas(uint64_t step_ms, replica_visitor *visit);

/* The coordinator's count of isolated probes with this result: "passed" or "failed". */
uint64_t isolated_probes(const char *result);

/* Each _step is called every few minutes.  Each _report prints a table and then checks it. */

/* ---- operators.c ---- */

void operators_begin(uint64_t span_ms);
void operators_cheat(void); /* once the files are stored */
void operators_step(uint64_t step_ms);
bool operators_busy(void);  /* failure detection or repair is under way, and needs punctual timers */
void operators_lose_shared_disk(void);
void operators_report(void);

/* ---- grinder.c ---- */

enum { GRINDER_NODES = 3 };

/* nodes[0] holds a replica.  This adds the other two, with keys that were ground for its chunk, and tries to move all copies to them. */
void grinder_attack(struct user *wallet, struct daemon *nodes[GRINDER_NODES]);
/* Checks that no chunk has two live replicas on these nodes. */
void grinder_check(const struct user *wallet);
/* Deregisters the nodes and switches them off at once. */
void grinder_leave(struct user *wallet, struct daemon *nodes[GRINDER_NODES]);

/* ---- owners.c ---- */

void owners_begin(uint64_t span_ms);
void owners_step(uint64_t step_ms);
void owners_read(void); /* every file that is paid for */
void owners_report(void);

#endif

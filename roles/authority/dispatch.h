/* dispatch.h: which workloads the authority gives to nodes now, for how long, and which it takes back.
 *
 * Who gets one follows from the state (roles/work/queries.h).  The time is the authority's to say, and
 * decides how long a dead node holds a workload up: three minutes, the time to fetch its objects over a slow
 * line, and that of its run on a slow machine; more when the node has others to do before, twice as much
 * where it waits for further nodes, and twice as much again for the second node that tries.  The last one has
 * all the time that is left. */
#ifndef DSDN_ROLES_AUTHORITY_DISPATCH_H
#define DSDN_ROLES_AUTHORITY_DISPATCH_H

#include "roles/events.h"
#include "statemachine/catalogue.h"

/* Workloads for which there is no node are cheap, and a look tries only some of them.  So those that have
 * waited for ten minutes have a line of their own: it is served first, and holds up no new one. */
enum { DSDN_DISPATCH_OLD, DSDN_DISPATCH_NEW, DSDN_DISPATCH_LINES };

/* Zeros are a beginning. */
struct dsdn_dispatch {
    uint16_t *given; /* in this look, by rows `worker` and then `contract`; from malloc, and the caller's to free */
    uint32_t cap;
    struct dsdn_dispatch_line {
        uint32_t at;    /* the row `workload` that is next, also for the next look */
        uint32_t left;  /* rows that this look has not seen */
        uint32_t plans; /* that it may still make in vain */
    } lines[DSDN_DISPATCH_LINES];
};

/* dsdn_dispatch_begin begins a look at state s.  NO_MEMORY: there is none. */
int dsdn_dispatch_begin(struct dsdn_dispatch *d, const struct dsdn_state *s, struct dsdn_error *error);

/* dsdn_dispatch_next: the next assignment for a batch of time_ms, for most_ms at most; it counts when all
 * before it stand in front of it.  *e points into the state.  False: no more in this look. */
bool dsdn_dispatch_next(struct dsdn_dispatch *d, const struct dsdn_state *s, uint64_t time_ms,
                        uint64_t most_ms, struct dsdn_ev_workload_assigned *e);

/* dsdn_dispatch_orphan: the next workload from *row on whose node is not Active any more, or that has none
 * and no time left, so that nobody waits for it; *row is behind it then.  False: there is none.
 * The winner of an auction keeps its workload for the first three minutes of a quarantine. */
bool dsdn_dispatch_orphan(const struct dsdn_state *s, uint64_t time_ms, uint32_t *row,
                          struct dsdn_ev_workload_failed *e);

/* dsdn_dispatch_undo: the last assignment, to this node and outside a contract, is not made.  Later plans must not count it. */
void dsdn_dispatch_undo(struct dsdn_dispatch *d, const struct dsdn_state *s, const uint8_t node[32]);

#endif

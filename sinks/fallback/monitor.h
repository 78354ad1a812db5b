/* monitor.h: how the primary does, and by which layer batches travel meanwhile.  A plain state machine: it is told what
 * was seen, and its answer depends on nothing else.
 *
 *     Healthy ──▶ Warning ──▶ Degraded ──▶ Emergency        it is away, for longer and longer
 *        ▲           │            │            │
 *        ├───────────┘            ▼            ▼
 *        └─ nothing pending ── Recovering ◀────┘            it works again, and lacks batches
 *
 * status      when                                                            batches go to
 * HEALTHY     the primary works                                               it
 * WARNING     nothing new of it for warning_ms, or it refused what was posted  it
 * DEGRADED    for fallback_ms                                                 the quorum; without one the emergency store
 * EMERGENCY   for emergency_ms, or in DEGRADED while the quorum is away       the quorum if it works, else the emergency store
 * RECOVERING  it has worked `steady` looks in a row, after DEGRADED           as before, and what it lacks to the primary
 *
 * Dwelling: DEGRADED is left only after `steady` good looks in a row, RECOVERING only when nothing is pending or after
 * warning_ms without the primary, so a primary that comes and goes does not make batches change their way each time. */
#ifndef DSDN_SINKS_FALLBACK_MONITOR_H
#define DSDN_SINKS_FALLBACK_MONITOR_H

#include <stdbool.h>
#include <stdint.h>

enum dsdn_primary_status {
    DSDN_PRIMARY_HEALTHY = 0,
    DSDN_PRIMARY_WARNING,
    DSDN_PRIMARY_DEGRADED,
    DSDN_PRIMARY_EMERGENCY,
    DSDN_PRIMARY_RECOVERING
};

enum dsdn_batch_route { DSDN_ROUTE_PRIMARY = 0, DSDN_ROUTE_QUORUM, DSDN_ROUTE_EMERGENCY };

/* Times in ms; 0: the default, in brackets. */
struct dsdn_monitor_options {
    uint64_t warning_ms;   /* (30,000) */
    uint64_t fallback_ms;  /* (300,000), less a twentieth or one look, so that the fallback is at work before it is over;
                              but no sooner than a warning */
    uint64_t emergency_ms; /* (1,800,000) */
    uint64_t look_ms;      /* between looks (5,000) */
    uint32_t steady;       /* looks (3) */
    bool quorum, emergency; /* layers that there are */
};

struct dsdn_monitor {
    struct dsdn_monitor_options options;
    enum dsdn_primary_status status;
    uint64_t since_ms;   /* when it became that */
    uint64_t looked_ms;  /* the newest look */
    uint64_t taken_ms;   /* the newest look at which it did not refuse batches */
    uint32_t good;       /* good looks in a row */
    int forced; /* a status that somebody asked for; -1: none */
    bool released; /* that was taken back: a look is due at once, or it would pass for what was seen */
};

void dsdn_monitor_init(struct dsdn_monitor *m, const struct dsdn_monitor_options *options, uint64_t now_ms);

struct dsdn_monitor_facts {
    uint64_t now_ms;
    uint64_t worked_ms; /* when the primary was last seen to do its work: a new block was read */
    bool refused;       /* its blocks arrive, but nobody can post batches to it */
    bool quorum_works;  /* enough members answer */
    uint64_t pending;   /* batches that the primary lacks */
};

/* dsdn_monitor_look is due every look_ms; sooner it does nothing.  True: the status is another one than before. */
bool dsdn_monitor_look(struct dsdn_monitor *m, const struct dsdn_monitor_facts *facts);

/* dsdn_monitor_resume: the outage began before this process did, so the waiting time is over.  True: the status is another one. */
bool dsdn_monitor_resume(struct dsdn_monitor *m, uint64_t now_ms);

/* dsdn_monitor_force: by hand; -1 lets the monitor decide again. */
void dsdn_monitor_force(struct dsdn_monitor *m, int status, uint64_t now_ms);

/* True: batches go to a fallback layer.  adapters/router.h chooses which. */
bool dsdn_monitor_away(const struct dsdn_monitor *m);

const char *dsdn_primary_status_name(enum dsdn_primary_status status); /* "Degraded" */
const char *dsdn_batch_route_name(enum dsdn_batch_route route);                    /* "quorum" */

#endif

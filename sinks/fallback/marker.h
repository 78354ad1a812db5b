/* marker.h: what the log is told of an outage (docs/rules/fallback.md, "Fallback"): that a fallback layer
 * is at work, that the primary gets what it lacks, that it has it, and that the outage is over.  Recorded
 * facts: nothing depends on them, and nothing waits for them.
 *
 *     FallbackActivated ─▶ ReconciliationStarted ─▶ ReconciliationCompleted ─▶ FallbackDeactivated
 *     the quorum agrees    the authority            the authority              the quorum agrees
 *
 * What is due follows from the state of the log and from what was seen since the start.  So nothing is said
 * twice, whoever was restarted, and what was missed while a process was away is left out. */
#ifndef DSDN_SINKS_FALLBACK_MARKER_H
#define DSDN_SINKS_FALLBACK_MARKER_H

#include "roles/events.h"
#include "sinks/fallback/monitor.h"
#include "statemachine/state.h"

struct dsdn_marker_facts {
    enum dsdn_primary_status status;
    enum dsdn_batch_route route;
    uint64_t time_ms;           /* Unix time */
    uint64_t height;            /* newest one that was read */
    uint64_t pending;           /* batches that the primary lacks */
    uint64_t brought, given_up; /* to it since the start; submissions' batches that failed too often */
};

struct dsdn_markers {
    struct dsdn_marker_facts now;
    struct { /* the newest reconciliation; started_ms 0: none was seen to begin */
        uint64_t started_ms, completed_ms, pending, brought, given_up, height;
    } back;
};

/* dsdn_markers_look is called often enough to see every status. */
void dsdn_markers_look(struct dsdn_markers *m, const struct dsdn_marker_facts *facts);

/* An event that is due: its index in dsdn_event_table, and its struct.  What it points at lives as long as
 * the state stays. */
struct dsdn_marker {
    uint32_t event;
    bool agreed; /* the quorum, or founders, have to agree to it; else the authority says it */
    union {
        struct dsdn_ev_fallback_activated activated;
        struct dsdn_ev_fallback_deactivated deactivated;
        struct dsdn_ev_reconciliation_started started;
        struct dsdn_ev_reconciliation_completed completed;
    } fields;
};

/* dsdn_markers_due: false: nothing is due behind state s. */
bool dsdn_markers_due(const struct dsdn_markers *m, const struct dsdn_state *s, struct dsdn_marker *out);

/* dsdn_markers_open finds the row of the outage that the log knows to be under way; DSDN_NO_ROW: none. */
uint32_t dsdn_markers_open(const struct dsdn_state *s);

#endif

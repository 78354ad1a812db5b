/* outage.h: what a command does when the primary DA layer is unavailable or has stopped.
 *
 * It follows the fallback layers, as given by --fallback or reported by the coordinator.  If none responds, a command that
 * only reads uses the log that it has and prints a warning with its age.  A command that writes has to know the next nonce, so
 * it keeps waiting.  While the primary works, the fallback layers are not contacted.
 *
 * No command goes on with a log that is older than a state which the home has already shown (services/host/seen.h). */
#ifndef DSDN_CLIENT_OUTAGE_H
#define DSDN_CLIENT_OUTAGE_H

#include "log/error.h"
#include "services/host/seen.h"
#include "sinks/fallback/shelf.h"

struct dsdn;

struct outage {
    struct dsdn_shelf *certificates; /* of batches that the primary lacks, so that the next command has them too */
    uint64_t fallback_ms;            /* when the fallback layers were opened; 0: they were not */
    uint64_t waiting_ms;             /* since when transactions have been under way; 0: none is */
    struct seen seen;                /* when catching up began */
    bool reported;                   /* the command has gone on without the primary, and the user was told */
};

/* client_outage_open follows follower_open. */
void client_outage_open(struct dsdn *a);
/* client_outage_close precedes follower_close. */
void client_outage_close(struct dsdn *a);

/* client_outage_turn starts to follow the fallback layers once that is needed and they are known. */
void client_outage_turn(struct dsdn *a);

/* client_outage_may_read: catching up has made no progress for stalled_ms; may a command that only reads go on without the rest? */
bool client_outage_may_read(const struct dsdn *a, uint64_t stalled_ms);

/* client_outage_pending: catching up has ended, but the fallback layers may still have newer batches. */
bool client_outage_pending(const struct dsdn *a);

/* client_outage_await_seen follows the log until it has all that the home has seen.  INCOMPLETE: no source delivers that. */
int client_outage_await_seen(struct dsdn *a, struct dsdn_error *error);

/* client_outage_report tells the user when the state is not, or not only, from the primary. */
void client_outage_report(struct dsdn *a);

#endif

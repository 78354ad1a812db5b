/* outage.h: what a command does when the primary DA layer is unavailable or has stopped.
 *
 * It follows the fallback layers, as given by --fallback or reported by the coordinator.  If none responds, a command that
 * only reads uses the log that it has and prints a warning with its age.  A command that writes has to know the next nonce, so
 * it keeps waiting.  While the primary works, the fallback layers are not contacted. */
#ifndef DSDN_CLIENT_OUTAGE_H
#define DSDN_CLIENT_OUTAGE_H

#include "log/error.h"
#include "sinks/fallback/shelf.h"

struct agent;

struct outage {
    struct dsdn_shelf *certificates; /* of batches that the primary lacks, so that the next command has them too */
    uint64_t fallback_ms;            /* when the fallback layers were opened; 0: they were not */
    bool reported;                   /* the command has gone on without the primary, and the user was told */
};

/* outage_open follows follower_open. */
void outage_open(struct agent *a);
/* outage_close precedes follower_close. */
void outage_close(struct agent *a);

/* outage_turn starts to follow the fallback layers once that is needed and they are known. */
void outage_turn(struct agent *a);

/* outage_may_read: catching up has made no progress for stalled_ms; may a command that only reads go on without the rest? */
bool outage_may_read(const struct agent *a, uint64_t stalled_ms);

/* outage_pending: catching up has ended, but the fallback layers may still have newer batches. */
bool outage_pending(const struct agent *a);

/* outage_report tells the user when the state is not, or not only, from the primary. */
void outage_report(struct agent *a);

#endif

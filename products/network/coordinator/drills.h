/* drills.h: tries the fallback layers in quiet times (sinks/fallback/drill.h; --drill). */
#ifndef DSDN_NETWORK_COORDINATOR_DRILLS_H
#define DSDN_NETWORK_COORDINATOR_DRILLS_H

#include "log/da.h"
#include "log/json.h"
#include "sinks/fallback/drill.h"

struct coordinator;

enum { DRILLS_KEPT = 64 };

struct drills {
    struct dsdn_drill rules;
    uint64_t ended_time_ms;        /* Unix time */
    uint64_t batches[DRILLS_KEPT]; /* of the newest ones, as DATA/outages/drills has them; 0: none */
};

/* drills_open reads what earlier lives tried: their batches are no outage either. */
void drills_open(struct coordinator *c);

/* drills_turn is called when batches were made, and before they go anywhere. */
void drills_turn(struct coordinator *c);
/* drills_saw looks for the drill's batch among the blobs of a height. */
void drills_saw(struct coordinator *c, const struct dsdn_da_height *height);

/* Is a drill under way?  Then nobody is told of an outage. */
bool drills_on(const struct coordinator *c);
/* Was this batch one of the newest drills'? */
bool drills_had(const struct coordinator *c, uint64_t sequence);

void drills_write(const struct coordinator *c, struct dsdn_text *t); /* an object, or null: none yet */

#endif

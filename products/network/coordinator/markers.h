/* markers.h: has the log told of an outage (sinks/fallback/marker.h): the authority says its part in its own
 * batches, and members of the quorum are asked to sign theirs, which then goes through the pool like
 * anybody's bundle. */
#ifndef DSDN_NETWORK_COORDINATOR_MARKERS_H
#define DSDN_NETWORK_COORDINATOR_MARKERS_H

#include "services/host/agreement.h"
#include "log/json.h"
#include "sinks/fallback/marker.h"

struct coordinator;

struct markers {
    struct dsdn_markers rules;
    struct dsdn_marker said; /* what the authority says; points into its state */
    struct agreement agreement;
    uint32_t event; /* that members are asked to sign */
    uint64_t again_ms;
    struct dsdn_error trouble; /* why the log is not told yet; code 0: nothing is due, or it is under way */
};

int markers_turn(struct coordinator *c, struct dsdn_error *error);
void markers_close(struct coordinator *c);

/* markers_say is dsdn_authority_options.also. */
bool markers_say(void *self, const struct dsdn_state *s, uint16_t *event, const void **fields);

/* markers_write writes an object: which outage the log knows to be under way, how far, and why it is not told
 * more. */
void markers_write(const struct coordinator *c, struct dsdn_text *t);

#endif

/* shed.h: which replicas a node may give up to make room, and what has become of one.
 * Chunks and nodes are rows, unless they are keys. */
#ifndef DSDN_ROLES_DUTIES_SHED_H
#define DSDN_ROLES_DUTIES_SHED_H

#include "roles/storage/stripe.h"

struct dsdn_shed_plan {
    bool at_rest; /* the replicas allow a move; set in any case */
    uint32_t successor;
    uint32_t others[DSDN_STRIPE_MAX + DSDN_HOLDER_MAX], other_cnt; /* the other holders of the chunk or of its stripe */
};

/* dsdn_shed_next returns the holder's first chunk after a key, or DSDN_NO_ROW. */
uint32_t dsdn_shed_next(const struct dsdn_state *s, uint32_t holder, const uint8_t after[32]);

/* dsdn_shed_plan is true if the chunk or its stripe is complete, its other replicas are protected and on Active nodes, and the
 * successor is emptier than the holder and as well spread. */
bool dsdn_shed_plan(const struct dsdn_state *s, uint32_t chunk, uint32_t holder, struct dsdn_shed_plan *plan);

/* dsdn_shed_awaits_node: an admitted node is about to get its ring positions. */
bool dsdn_shed_awaits_node(const struct dsdn_state *s);

enum dsdn_shed_stage {
    DSDN_SHED_HELD, /* it has not been released */
    DSDN_SHED_MOVING,
    DSDN_SHED_GONE,    /* to the successor, or the chunk was deleted */
    DSDN_SHED_DIVERTED /* another node was assigned */
};

enum dsdn_shed_stage dsdn_shed_stage(const struct dsdn_state *s, const uint8_t chunk[32], uint32_t holder, const uint8_t successor[32]);

#endif

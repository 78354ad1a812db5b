/* pot.h: pay for storage under protocol 3.0.0.  Pure functions of the state; rules: docs/rules/receipts.md.
 *
 * A node gathers the rent of all its holdings into its pot and gets one receipt for it per period.  Once the committee has
 * signed it, up to 7 of the node's replicas are drawn and challenged.  Amounts are base units and times are batch times. */
#ifndef DSDN_ROLES_RECEIPTS_POT_H
#define DSDN_ROLES_RECEIPTS_POT_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

#define DSDN_GATHER_MAX 256u /* holdings that one RewardCollected gathers */
#define DSDN_DRAWS_MAX  7u /* each is a row, which even a rejected RewardCollected reserves */

enum dsdn_pot_stage { DSDN_POT_IDLE, DSDN_POT_UNSIGNED, DSDN_POT_DRAWING, DSDN_POT_PROVING };

/* The node has a storage receipt that is not signed and proved yet.  It should give up no replica meanwhile. */
static inline bool dsdn_pot_pending(const struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_pot_find(s, node);
    return row != DSDN_NO_ROW && dsdn_pot_at(s, row)->stage != DSDN_POT_IDLE;
}

/* The node began to retire at since_ms and is still getting its final receipt.  A replica that moved now would forfeit its rent,
 * so moves wait: until the draws are decided, or for a sixth of answer_ms if the node does not collect. */
bool dsdn_pot_settling(const struct dsdn_state *s, const uint8_t node[32], uint64_t since_ms);

/* Why RewardCollected would be refused at time_ms whatever the amount, or OK. */
dsdn_outcome dsdn_collect_refusal(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* What a collection at time_ms would bring.  Visits all holdings of the node. */
struct dsdn_collection {
    uint64_t reward; /* of the receipt, before losses and fines */
    uint32_t events; /* RewardCollected events that it takes */
};
struct dsdn_collection dsdn_collection_of(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms);

/* The number of draws for a reward: one for each 16 GiB-months at the current price, from 1 to DSDN_DRAWS_MAX. */
uint8_t dsdn_draws_for(const struct dsdn_state *s, uint64_t reward);

/* A replica of `size` billable bytes weighs this much per second. */
static inline uint64_t dsdn_pot_pages(uint64_t size)
{
    return (size + 4095) / 4096;
}

/* The seconds from from_ms to to_ms in which a replica earned. */
static inline uint64_t dsdn_pot_seconds(const struct dsdn_row_replica *r, uint64_t from_ms, uint64_t to_ms)
{
    if (r->earns_ms > from_ms) from_ms = r->earns_ms;
    return to_ms > from_ms ? to_ms / 1000 - from_ms / 1000 : 0;
}

#endif

/* shard.h: the hub's list of shards (docs/formats/phantom-shards.md). */
#ifndef PHANTOM_RULES_SHARDS_SHARD_H
#define PHANTOM_RULES_SHARDS_SHARD_H

#include "products/phantom/rules/committee.h"
#include "products/phantom/rules/profile.h"

/* In the hub: the row of an open shard, or NULL. */
const struct phantom_row_shard *phantom_shard(const struct dsdn_state *hub, uint32_t number);

/* The same for editing.  The shard must be open. */
struct phantom_row_shard *phantom_shard_row(struct dsdn_state *hub, uint32_t number);

/* In the hub: moves units from the balance of one open shard to that of another. */
void phantom_shard_transfer(struct dsdn_state *hub, uint32_t from, uint32_t to, uint64_t units);

/* In the hub: opens shard number ledger.shards_open with its first committee, which belongs to the hub's `epoch`.
 * `hub_members` is the hub's committee of that epoch.  It is called from AnchorFinalized, which reserves the rows. */
void phantom_shard_open(struct dsdn_context *c, uint64_t epoch, const struct phantom_members *members,
                        const struct phantom_members *hub_members);

/* Makes the genesis of an open shard from the state of the hub.  NOT_FOUND if it is not open. */
int phantom_shard_genesis(const struct dsdn_state *hub, uint32_t number, struct dsdn_genesis *genesis, struct dsdn_error *error);

void phantom_shards_genesis(struct dsdn_context *c);

#endif

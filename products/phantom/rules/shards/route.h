/* route.h: outputs on their way from one shard to another (docs/formats/phantom-shards.md). */
#ifndef PHANTOM_RULES_SHARDS_ROUTE_H
#define PHANTOM_RULES_SHARDS_ROUTE_H

#include "products/phantom/rules/ledger/tx.h"

#define PHANTOM_IMPORT_OUTPUTS 256u /* in one event */
#define PHANTOM_IMPORT_MAX     (43u + PHANTOM_IMPORT_OUTPUTS * PHANTOM_OUTPUT_MAX)

/* These return a row of zeros if nothing has happened yet. */
const struct phantom_row_route *phantom_route(const struct dsdn_state *s, uint32_t source, uint32_t destination);
const struct phantom_row_import *phantom_import(const struct dsdn_state *s, uint32_t source);

/* Advances the hash chain of a route by one output.  A chain starts with 32 zero bytes. */
void phantom_route_chain(uint8_t chain[32], const struct phantom_rec_output *output);

/* Sends an output to another shard. */
void phantom_route_export(struct dsdn_state *s, const struct phantom_rec_output *output);
/* In the hub: records what `source` has sent to traffic->peer and has imported from it, and moves the balances. */
void phantom_route_record(struct dsdn_state *hub, uint32_t source, const struct phantom_rec_traffic *traffic);
/* Takes in what the hub confirms: `peer` has sent this traffic to this shard. */
void phantom_route_confirm(struct dsdn_state *s, uint32_t peer, const struct phantom_rec_traffic *traffic);

dsdn_outcome phantom_import_judge(const struct dsdn_state *s, const struct phantom_ev_outputs_imported *e);
/* The id that an output with this number on the route gets in the destination, whose genesis is given. */
void phantom_import_id(const uint8_t genesis[32], uint8_t source, uint64_t number, uint8_t id[32]);
/* Writes the next OutputsImported for `destination` and returns its length.  Returns 0 if nothing is to be imported, or if the
 * state of the source is behind. */
uint32_t phantom_import_put(const struct dsdn_state *source, const struct dsdn_state *destination, uint8_t out[PHANTOM_IMPORT_MAX]);

#endif

/* payloads.h: does by a schema what declare_events.h and declare_reducers.h generate.  No module runs here.
 */
#ifndef DSDN_LEDGER_MODULE_PAYLOADS_H
#define DSDN_LEDGER_MODULE_PAYLOADS_H

#include "products/ledger/module/schema.h"

/* `out` is an array of union ledger_value. */
const uint8_t *ledger_fields_decode(const struct dsdn_field *list, const uint8_t *p, const uint8_t *end,
                                    uint8_t version, void *out);
bool ledger_event_prepare(const struct dsdn_dynamic_reducer *self, struct dsdn_op *op,
                          const struct dsdn_hash_key *key, uint32_t *reserve);
bool ledger_event_embedded(const struct dsdn_dynamic_reducer *self, const uint8_t *payload, uint32_t len,
                           uint8_t version, struct dsdn_embedded *out);

/* Adds to rows[], by table of the state, what an event may insert.  It reads `values` only if
 * inserts_per_item. */
void ledger_event_inserts(const struct ledger_event *e, const union ledger_value *values, uint32_t *rows);

#endif

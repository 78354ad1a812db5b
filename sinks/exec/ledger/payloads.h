/* payloads.h: does by a schema what declare_events.h and declare_reducers.h generate.  No module runs here.
 */
#ifndef DSDN_SINKS_EXEC_LEDGER_PAYLOADS_H
#define DSDN_SINKS_EXEC_LEDGER_PAYLOADS_H

#include "sinks/exec/ledger/schema.h"

const uint8_t *ledger_record_decode(const struct ledger_record *r, const uint8_t *p, const uint8_t *end,
                                    union ledger_value *values);
bool ledger_event_decode(const struct ledger_event *e, const uint8_t *p, const uint8_t *end, uint8_t version,
                         union ledger_value *values);
bool ledger_event_prepare(const struct ledger_event *e, struct dsdn_op *op, const struct dsdn_hash_key *key,
                          uint32_t *reserve);
bool ledger_event_embedded(const struct ledger_event *e, const uint8_t *payload, uint32_t len,
                           uint8_t version, struct dsdn_embedded *out);

/* Adds to rows[], by table of the state, what an event may insert.  It reads `values` only if
 * inserts_per_item. */
void ledger_event_inserts(const struct ledger_event *e, const union ledger_value *values, uint32_t *rows);

#endif

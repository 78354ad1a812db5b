/* meter.h: the fuel that a ledger's newest batch has used, for the sequencer's policy and for reports.
 *
 * It counts what was really run, also by a rule that failed or was undone.  No outcome depends on it.  Native
 * rules use none. */
#ifndef DSDN_STATEMACHINE_ENGINE_METER_H
#define DSDN_STATEMACHINE_ENGINE_METER_H

#include "statemachine/engine.h"

uint64_t dsdn_event_fuel(const struct dsdn_state *s, uint32_t op);
/* That of its events, and of `admits`. */
uint64_t dsdn_transaction_fuel(const struct dsdn_state *s, const struct dsdn_prepared *batch,
                               uint32_t bundle);
/* Of the last deadline or migration, until the next rule begins. */
uint64_t dsdn_rule_fuel(const struct dsdn_state *s);
/* Of all rules so far. */
uint64_t dsdn_batch_fuel(const struct dsdn_state *s);

/* ---- for the engine and the interpreter ---- */

/* Before each batch.  NO_MEMORY. */
int dsdn_meter_reset(struct dsdn_state *s, const struct dsdn_prepared *batch, struct dsdn_error *error);
/* Counts fuel for the running rule. */
void dsdn_meter_rule(struct dsdn_state *s, uint64_t fuel);
void dsdn_meter_admission(struct dsdn_state *s, const struct dsdn_prepared *batch, uint32_t bundle,
                          uint64_t fuel);

#endif

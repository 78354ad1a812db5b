/* rivals.h: events of which at most one can be applied.
 *
 * An event's *subjects* are what it uses up, such as the outputs that it spends.  Two events with a common subject are rivals.
 * This is no rule of validity: it keeps a node from ordering many events for the fee of one. */
#ifndef PHANTOM_RULES_RIVALS_H
#define PHANTOM_RULES_RIVALS_H

#include "products/phantom/rules/ledger/tx.h"

#define PHANTOM_SUBJECTS_MAX PHANTOM_TX_ITEMS_MAX

/* Writes a hash for each subject of the event, and returns their number.  The payload is canonical. */
uint32_t phantom_event_subjects(uint16_t type, const uint8_t *payload, uint32_t len, uint8_t subjects[PHANTOM_SUBJECTS_MAX][32]);

#endif

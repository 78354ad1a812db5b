/* ledger_rescue.h: a standby posts the sequencer's closed batches before they expire.
 *
 * A sequencer that cannot post is not replaced for that, and one that is dead may not be replaced in time.
 * But anybody can post a signed batch.  The standby does so when half of origin_lag_max has passed, which is
 * long after a healthy sequencer would have.  It signs nothing, so it needs no takeover, and at worst a fee
 * is paid twice. */
#ifndef DSDN_SERVICES_LEDGER_LEDGER_RESCUE_H
#define DSDN_SERVICES_LEDGER_LEDGER_RESCUE_H

#include "log/error.h"

#include <stdint.h>

struct ledger;

/* Begins a submission if one is due.  `last` is the caller's memory of the previous one, and begins as
 * zeros. */
int ledger_rescue(struct ledger *l, uint8_t last[32], struct dsdn_error *error);

#endif

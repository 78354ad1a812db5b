/* step_fingerprint.h: the row-change hash of one step of a batch, for an observer of the engine (engine.h). */
#ifndef DSDN_STATEMACHINE_STEP_FINGERPRINT_H
#define DSDN_STATEMACHINE_STEP_FINGERPRINT_H

#include "statemachine/engine.h"

/* Hashes the changes since the batch began or since the last call, and forgets them: the batch's own fingerprint and changes then
 * lack them.  Needs options.fingerprint.  NO_MEMORY. */
int dsdn_engine_step_fingerprint(struct dsdn_engine *e, uint8_t out[32], struct dsdn_error *error);

#endif

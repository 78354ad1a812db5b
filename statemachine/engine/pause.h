/* pause.h: lets a sequencer apply a batch in parts, while its transactions are still arriving.
 *
 * The parts run the same code as dsdn_engine_apply, in the same order, and no rule can see the batch's hash
 * or a later bundle.  So after dsdn_engine_close, the state and the row-change hash are those that applying
 * the whole batch would have given.
 *
 * Each part is a prepared batch of its own, with the same sequence, parent, time, origin and publisher.  It
 * is not needed after its call.  Outcomes, fuel and dsdn_engine_nonce_uses describe the last part.
 *
 * While the batch is open, the rows can be read.  The head row is still that of the batch before, apart from
 * the version and the keys.  Nothing else may be done with the engine, and after any failure it can only be
 * freed. */
#ifndef DSDN_STATEMACHINE_ENGINE_PAUSE_H
#define DSDN_STATEMACHINE_ENGINE_PAUSE_H

#include "statemachine/engine.h"

/* What has run of an open batch. */
struct dsdn_batch_load {
    size_t bytes; /* of its body */
    uint32_t bundles;
    uint32_t pool_bundles, pool_events;
    uint64_t pool_gas;
};

/* Runs a valid batch that has only forced transactions, and its deadlines. */
int dsdn_engine_open(struct dsdn_engine *e, struct dsdn_prepared *forced, struct dsdn_error *error);

/* Whether the batch stays valid with all bundles of this part: 0, or the reason. */
int dsdn_engine_judge_part(const struct dsdn_engine *e, struct dsdn_prepared *part, struct dsdn_error *error);
/* Runs the bundles of a part that was judged, or those that a chooser names (choose.h). */
int dsdn_engine_continue(struct dsdn_engine *e, struct dsdn_prepared *part, struct dsdn_error *error);

/* Ends the batch.  `whole` has exactly the bundles that have run, and gets no outcomes. */
int dsdn_engine_close(struct dsdn_engine *e, struct dsdn_prepared *whole, struct dsdn_error *error);

/* NULL: no batch is open. */
const struct dsdn_batch_load *dsdn_engine_load(const struct dsdn_engine *e);

#endif

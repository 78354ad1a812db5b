/* choose.h: lets a sequencer decide what a batch holds while it is applied, when the work of each transaction
 * is known.
 *
 * The engine is given a valid batch of candidates.  It runs the forced transactions and the deadlines, and
 * then the other bundles that the chooser names.  The state is then that of a batch with only those bundles,
 * in that order: no rule can see the batch's hash or a later bundle. */
#ifndef DSDN_STATEMACHINE_ENGINE_CHOOSE_H
#define DSDN_STATEMACHINE_ENGINE_CHOOSE_H

#include "statemachine/engine.h"

struct dsdn_chooser {
    /* The next bundle, each at most once.  Before it returns NULL, it sets candidates->batch to the batch of
     * the chosen ones. */
    const struct dsdn_prepared_bundle *(*next)(void *self, const struct dsdn_state *s,
                                               struct dsdn_prepared *candidates);
    void *self;
};

/* For the following calls of dsdn_engine_apply.  NULL: all bundles run. */
void dsdn_engine_choose(struct dsdn_engine *e, const struct dsdn_chooser *chooser);

#endif

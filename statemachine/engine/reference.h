/* reference.h: what the parts of the engine share about references (statemachine/references.h). */
#ifndef DSDN_STATEMACHINE_ENGINE_REFERENCE_H
#define DSDN_STATEMACHINE_ENGINE_REFERENCE_H

#include "statemachine/references.h"

/* NONE, MISPLACED, or UNUSED for a reference in its place, of which it writes the key. */
enum dsdn_reference_verdict dsdn_reference_form(const struct dsdn_bundle *bundle, uint8_t key[32]);

/* A transaction's reference, on its way through the engine. */
struct dsdn_reference_run {
    enum dsdn_reference_verdict verdict;
    uint8_t key[32];
    uint32_t row; /* once it is used up */
};

/* Returns the outcome of a transaction that must not use its nonce, or OK. */
dsdn_outcome dsdn_reference_admit(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                  struct dsdn_reference_run *run);
/* The transaction has used its nonce, at this place of the running batch.  Returns the outcome of all its
 * events, or OK if they are to run.  The table has room. */
dsdn_outcome dsdn_reference_accept(struct dsdn_state *s, const struct dsdn_bundle *bundle, uint32_t place,
                                   struct dsdn_reference_run *run);
/* Its events have run. */
void dsdn_reference_conclude(struct dsdn_state *s, const struct dsdn_bundle *bundle,
                             const dsdn_outcome *outcomes, uint32_t row);

#endif

/* compare.h: whether the engine and the twin agree after the same batches. */
#ifndef DSDN_TESTS_TWIN_COMPARE_H
#define DSDN_TESTS_TWIN_COMPARE_H

#include "statemachine/engine.h"
#include "tests/twin/twin.h"

struct comparison {
    const struct dsdn_engine *engine;
    struct twin *twin;
    char difference[1024]; /* the first one, when a function has returned false */
};

/* Every column of every row. */
bool same_rows(struct comparison *both);
/* The outcomes of the batch that the engine has applied, and those that twin_apply gave. */
bool same_outcomes(struct comparison *both, const struct dsdn_prepared *batch, const verdict *verdicts,
                   uint32_t cnt);

#endif

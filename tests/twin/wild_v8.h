/* wild_v8.h: wild logs of networks that start at protocol 8.0.0 or upgrade to it.  They have the themes of
 * 7.0.0, and some of their transactions have references. */
#ifndef DSDN_TESTS_TWIN_WILD_V8_H
#define DSDN_TESTS_TWIN_WILD_V8_H

#include "tests/twin/wild_v7.h"

void wild_plan_v8(struct wild *w);
/* Gives references to the batch's transactions, and adds repetitions.  Fees are offered after that. */
void wild_refer(struct wild *w);

/* Submits fast runs, and lets their nodes state different results and times. */
void wild_differ(struct wild *w);

#endif

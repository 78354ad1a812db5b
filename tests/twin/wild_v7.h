/* wild_v7.h: wild logs of networks that start at protocol 7.0.0 or upgrade to it.
 *
 * A third are about the order book, a sixth about holders that leave and return, a twelfth about images that
 * fail, and the others have the themes of 6.0.0.  Early ceremonies are in seats.c. */
#ifndef DSDN_TESTS_TWIN_WILD_V7_H
#define DSDN_TESTS_TWIN_WILD_V7_H

#include "tests/twin/wild_v6.h"

void wild_plan_v7(struct wild *w);
/* wild_replace adds to the batch what replaces founders, contracts and holders. */
void wild_replace(struct wild *w);

#endif

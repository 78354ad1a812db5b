/* follow_no_quorum.h: a network of follow_util.h in which no certificate can displace a batch, as in a
 * ledger. */
#ifndef DSDN_TESTS_FOLLOW_NO_QUORUM_H
#define DSDN_TESTS_FOLLOW_NO_QUORUM_H

#include "tests/support/follow_util.h"

/* For net_amend. */
static inline void net_has_no_quorum(struct dsdn_ev_genesis_declared *g)
{
    g->quorum_members = (struct dsdn_list){0};
    g->quorum_threshold_pct = 0;
}

#endif

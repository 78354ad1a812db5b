/* queries.h: which authors have a role in the network. */
#ifndef DSDN_ROLES_SYSTEM_QUERIES_H
#define DSDN_ROLES_SYSTEM_QUERIES_H

#include "statemachine/catalogue.h"

/* dsdn_system_answers: is the author accountable?  That is an Active node with a role that needs stake, a validator or candidate, a
 * founder, the current or next sequencer key, or a member of the quorum, the emergency set or a committee.  From protocol 2.0.0 on. */
bool dsdn_system_answers(const struct dsdn_state *s, const uint8_t author[32]);

#endif

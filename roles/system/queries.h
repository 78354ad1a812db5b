/* queries.h: which authors have a role in the network, and which changes can be scheduled. */
#ifndef DSDN_ROLES_SYSTEM_QUERIES_H
#define DSDN_ROLES_SYSTEM_QUERIES_H

#include "roles/events.h"
#include "statemachine/catalogue.h"

/* dsdn_system_answers: is the author accountable?  That is an Active node with a role that needs stake, a validator or candidate, a
 * founder, the current or next sequencer key, or a member of the quorum, the emergency set or a committee.  From protocol 2.0.0 on. */
bool dsdn_system_answers(const struct dsdn_state *s, const uint8_t author[32]);

/* The outcome of an event that a proposal authorises, at `height`.  dsdn_upgrade_refusal does not ask who knows the version. */
dsdn_outcome dsdn_parameter_refusal(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, uint64_t height);
dsdn_outcome dsdn_upgrade_refusal(const struct dsdn_state *s, const struct dsdn_ev_upgrade_scheduled *e, uint64_t height);

#endif

/* chain_calls.h: questions about stake and standing that programs ask by name (roles/registry/queries.h). */
#ifndef DSDN_VIEWS_NETWORK_CHAIN_CALLS_H
#define DSDN_VIEWS_NETWORK_CHAIN_CALLS_H

#include "log/json.h"
#include "roles/tables.h"

/* chain_call writes the answer as members of an open object: of get_stake, get_node_role, get_node_class, check_slashing_status, and
 * get_slashing_status, which is the same.  False: there is no such call, and nothing was written. */
bool chain_call(struct dsdn_text *t, const char *call, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms);

#endif

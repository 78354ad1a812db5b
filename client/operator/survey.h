/* survey.h: asks the members of a network for their vitals. */
#ifndef DSDN_CLIENT_SURVEY_H
#define DSDN_CLIENT_SURVEY_H

#include "client/agent.h"
#include "views/network/network.h"

enum { SURVEY_CALL_MS = 6000, SURVEY_MS = 30000 }; /* the limits for one member, and for all */

/* client_survey opens the view and fills in the members, between agent_begin and agent_end.  node: as for network_view_open.
 * The state does not change meanwhile.  Close the view after a failure too. */
int client_survey(struct dsdn *a, const uint8_t *node, struct network_view *view, struct dsdn_error *error);
/* The same, but it asks only the coordinators. */
int client_survey_committee(struct dsdn *a, struct network_view *view, struct dsdn_error *error);

#endif

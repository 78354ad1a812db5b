/* light.h: a client that reads rows by proof (services/host/light.h). */
#ifndef DSDN_CLIENT_LIGHT_H
#define DSDN_CLIENT_LIGHT_H

#include "client/agent.h"
#include "services/host/light.h"

/* client_light_open opens a light follower if the options and the home allow one, and otherwise leaves
 * a->follower closed. */
int client_light_open(struct dsdn *a, struct follower_options *options, struct dsdn_error *error);
/* client_light_report says once whom the client trusts, and warns when its rows begin to be out of date. */
void client_light_report(struct dsdn *a);

/* client_light_is_usual: other commands of this home read rows by proof. */
bool client_light_is_usual(const struct dsdn *a);

/* agent_end_light is agent_end, and also writes the error if a row could not be fetched during the call. */
int agent_end_light(struct dsdn *a, int rc, struct dsdn_error *error);
/* agent_need_log replaces a light follower by a full one, during a call.  Row numbers change, as in a
 * rollback. */
int agent_need_log(struct dsdn *a, struct dsdn_error *error);
/* agent_need_votes goes on with the log if the validators have stopped signing.  Every call begins with it, and
 * agent_turn repeats it for writers.  A reader that waits for new batches calls it itself. */
int agent_need_votes(struct dsdn *a, struct dsdn_error *error);
/* agent_need_holdings fetches the tables in which an account can have tokens (views/reports/account.h), or else calls
 * agent_need_log. */
int agent_need_holdings(struct dsdn *a, struct dsdn_error *error);
enum { CLIENT_LIGHT_ROWS_MAX = 200000 };
/* agent_need_owner calls agent_need_log if an owner has too many objects or chunks to list them by proof. */
int agent_need_owner(struct dsdn *a, const uint8_t owner[32], struct dsdn_error *error);

#endif

/* node_stats.h: `dsdn node stats`. */
#ifndef DSDN_CLIENT_WALLET_NODE_STATS_H
#define DSDN_CLIENT_WALLET_NODE_STATS_H

#include "client/agent.h"

/* As the user typed them; each may be NULL. */
struct node_stats_request {
    const char *node; /* a prefix of its ID; NULL: all nodes that paid the user */
    const char *month, *server_cost, *bandwidth_cost;
};

/* wallet_node_stats prints a month's revenue, costs and profit.  Call it between agent_begin and agent_end. */
int wallet_node_stats(struct dsdn *a, const struct node_stats_request *request, const struct report *r, struct dsdn_error *error);

#endif

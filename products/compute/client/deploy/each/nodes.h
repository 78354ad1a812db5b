/* nodes.h: the nodes that a command has given jobs, and whether they answer.
 *
 * The log takes minutes to notice a failed node, and never moves a workload out of its slot.  So the client
 * probes these nodes itself.  One that is down gets no new job, but keeps its own for a while, since it may
 * be restarting. Call these within a call. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_NODES_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_NODES_H

#include "client/agent.h"

enum { EACH_NODES_MAX = 64 };

struct each_node {
    uint8_t id[32];
    uint64_t down_ms; /* since when it does not answer; 0: it does */
    uint32_t depth;   /* how many jobs its slot may have at once; 0: the command has used none */
    bool has_had_job; /* from an earlier round */
    bool is_too_dear; /* for the limit of the cost */
};

/* Starts zeroed. */
struct each_nodes {
    struct each_node list[EACH_NODES_MAX];
    uint32_t cnt;
    uint64_t probed_ms;
};

/* NULL: it is not listed. */
struct each_node *each_nodes_find(struct each_nodes *nodes, const uint8_t id[32]);
/* Lists a node, in the place of an unremarkable one if need be, and probes it if it is new.  NULL: there is
 * no room. */
struct each_node *each_nodes_add(struct each_nodes *nodes, const struct dsdn *a, const uint8_t id[32]);
/* Probes all of them again, if that is due. */
int each_nodes_probe(struct each_nodes *nodes, const struct dsdn *a, struct dsdn_error *error);
/* It has been down for so long that its jobs should not wait. */
bool each_nodes_is_gone(struct each_nodes *nodes, const struct dsdn *a, const uint8_t id[32]);

#endif

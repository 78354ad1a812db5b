/* operator.h: what the operator of a node does.  These are for `dsdn` and the simulator, and are not part of the shared library.
 * Each function except client_node_retire runs between agent_begin and agent_end. */
#ifndef DSDN_CLIENT_OPERATOR_H
#define DSDN_CLIENT_OPERATOR_H

#include "adapters/p2p/adoption.h"
#include "client/agent.h"
#include "sinks/committee/accuse.h"
#include "sinks/publish/registration.h"

/* ---- node.c ---- */

/* client_node_register: EXISTS if the node is already registered.  *active: it gets chunks without being admitted first. */
int client_node_register(struct dsdn *a, const struct dsdn_registration *registration, bool *active, struct dsdn_error *error);

/* Returns whether the text is an abbreviated ID: 8 to 63 hex digits. */
bool client_node_is_abbreviated(const char *text);
/* client_node_expand finds the one node whose ID begins with `prefix`.  operator: only among that key's nodes; NULL: among all. */
int client_node_expand(const struct dsdn_state *s, const uint8_t *operator, const char *prefix, uint8_t id[32], struct dsdn_error *error);

/* client_node_find finds the row of a node that the user operates, by its ID or the first digits of that. */
int client_node_find(const struct dsdn *a, const char *prefix, uint32_t *row, struct dsdn_error *error);

/* client_node_update: NULL and 0 keep the present values. */
int client_node_update(struct dsdn *a, uint32_t row, const char *zone, const char *address, uint64_t capacity_gb, struct dsdn_error *error);

/* client_stake locks tokens for a node, or requests them back. */
int client_stake(struct dsdn *a, const uint8_t node[32], uint64_t units, bool withdraw, struct dsdn_error *error);

/* ---- adopt.c ---- */

#define ADOPT_VALID_MS ((uint64_t)365 * 24 * 3600 * 1000) /* the least for which certificate and binding must be valid */

/* What the user's stake on a node lacks of the minimum, and what is added so that a slash does not take it below that. */
struct stake_need {
    uint64_t missing, margin;
};
struct stake_need client_stake_need(const struct dsdn *a, const uint8_t node[32], uint8_t node_class);
/* client_stake_affords warns if the spare tokens do not cover the margin. */
bool client_stake_affords(const struct dsdn *a, uint64_t margin, uint64_t spare);

/* The caller sets `code`, and zeroes the rest. */
struct adopt_node {
    struct adoption_code code;
    char name[9];    /* the first digits of its ID */
    bool registered; /* by this operator; if so before the plan, the next two are not set */
    struct adoption_terms terms;
    uint64_t stake; /* that is still needed */
    uint64_t bond;  /* what its own account gets, so that it can challenge results */
};

/* What the operator wants in place of the nodes' own terms.  NULL and 0 keep those; texts must fit. */
struct adopt_changes {
    const char *zone, *address, *label;
    uint64_t capacity_gb;
    bool watch_bond; /* top up each node's own account, also that of a registered one */
};

/* client_adopt_plan asks each node for its terms, and checks that the account can pay.  It does not use up a code. */
int client_adopt_plan(struct dsdn *a, const struct adopt_changes *changes, struct adopt_node *nodes, uint32_t cnt, struct dsdn_price *price,
                      struct dsdn_error *error);
/* client_adopt has the nodes of a plan sign, and then stakes for them and registers them. */
int client_adopt(struct dsdn *a, struct adopt_node *nodes, uint32_t cnt, struct dsdn_error *error);
/* client_adopt_matches: a response to ADOPT registers this node on the planned terms.  The signature is not checked. */
bool client_adopt_matches(struct dsdn_view response, const struct adopt_node *n, const uint8_t operator[32], uint64_t protocol, uint64_t now_ms);

/* ---- retire.c ---- */

struct retire_request {
    const char *prefix; /* as for client_node_find */
    bool force;         /* wait only for last replicas and for workloads */
    bool no_wait;       /* only start the retirement */
};

struct retire_result {
    uint8_t node[32];
    bool left;   /* it is deregistered */
    uint64_t staked; /* the user's stake in it */
    bool liable; /* it has left with replicas that are not rebuilt yet */
};

/* client_node_retire moves a node's replicas away and deregisters it.  Calling it again resumes. */
int client_node_retire(struct dsdn *a, const struct retire_request *request, struct retire_result *result, struct dsdn_error *error);

/* ---- claim.c ---- */

/* client_claim_draft prepares the claim of a receipt for `author`; NULL: the node's operator.  Free the draft in any case. */
int client_claim_draft(struct dsdn *a, const uint8_t receipt[32], const uint8_t *author, struct dsdn_draft *draft, struct dsdn_error *error);

/* client_claim claims a receipt with our key. */
int client_claim(struct dsdn *a, const uint8_t receipt[32], struct dsdn_error *error);

/* client_claim_signed submits a bundle that someone has signed, and calls `claimed` for each of its receipts that is now claimed. */
int client_claim_signed(struct dsdn *a, struct dsdn_view bundle, void (*claimed)(void *self, const uint8_t receipt[32]), void *self,
                        struct dsdn_error *error);

/* ---- accuse.c ---- */

/* client_accuse submits what the journals of committee members prove, and calls `convicted` with each slashed amount. */
int client_accuse(struct dsdn *a, const char *const *journals, uint32_t cnt,
                  void (*convicted)(void *self, const struct dsdn_accusation *accusation, uint64_t slashed), void *self,
                  struct dsdn_error *error);

#endif

/* node_stats.h: what an operator's nodes were paid in a month, beside what they cost (`dsdn node stats`). */
#ifndef DSDN_VIEWS_CLIENT_NODE_STATS_H
#define DSDN_VIEWS_CLIENT_NODE_STATS_H

#include "statemachine/engine.h"
#include "views/amounts.h"

enum node_income { NODE_STORAGE, NODE_COMPUTE, NODE_SUBSIDY, NODE_DOWNLOADS, NODE_INCOMES };
enum node_cost { NODE_SERVER, NODE_BANDWIDTH, NODE_COSTS };

struct node_stats {
    /* Set by the caller. */
    char month[8];              /* "2026-12" */
    const uint8_t *node;        /* NULL: every node that paid the operator */
    const uint8_t *operator;
    const uint8_t *read_memo;   /* marks a transfer as the payment for a download */
    uint64_t costs[NODE_COSTS]; /* nano-USD */
    bool complete;              /* the month is over */

    struct {
        uint64_t units;
        dsdn_u128 nano_usd; /* each payment at the price of its time */
        bool unpriced;      /* there was no price at one of them */
    } income[NODE_INCOMES];
    struct usd_rate rate; /* the latest of the month; costs are converted at it */
    uint64_t minted;      /* supply.minted before the next step */
};

/* node_stats_batch is due before each batch of the month, and node_stats_step after each of its steps. */
void node_stats_batch(struct node_stats *stats, const struct dsdn_state *s);
void node_stats_step(struct node_stats *stats, const struct dsdn_state *s, const struct dsdn_prepared *batch, const struct dsdn_step *step);

void report_node_stats(const struct report *r, const struct node_stats *stats);

#endif

/* bid.c: the operator's options for auctions, and what the node says about its bids. */
#include "products/network/node/private.h"

#include "views/words/reasons.h"
#include "views/tokens.h"

#include <stdio.h>

enum {
    REPEAT_MS = 600000, /* between two log lines with the same reason */
    REGISTER_MS = 60000 /* that a node which has just started may take to register its slots */
};

#define DEFAULT_BONDS (10 * 100000000ull)

static const struct {
    const char *code, *text;
} holds[DSDN_BID_HOLDS] = {
    [DSDN_BID_NO_HOLD] = {NULL, NULL},
    [DSDN_BID_OFF] = {"OFF", "--bid is not set"},
    [DSDN_BID_NO_MARKET] = {"NO_MARKET", "this network must upgrade its protocol first"},
    [DSDN_BID_BARRED] = {"BARRED", "the node is barred from workloads after a compute fault"},
    [DSDN_BID_NO_SLOTS] = {"NO_SLOTS", "the node is not registered with open slots: it must be Active, reach "
                                       "a coordinator and have disk space"},
    [DSDN_BID_ALLOWANCE] =
        {"ALLOWANCE", "a quarter of the day's free gas is used, and the rest is kept for results and proofs"},
    [DSDN_BID_CANNOT_RUN] =
        {"CANNOT_RUN", "the task needs a kind of program, memory or a GPU that this node does not offer"},
    [DSDN_BID_LINUX] = {"LINUX", "the task is a Linux program, and --bid-linux is not set"},
    [DSDN_BID_TOO_CHEAP] = {"TOO_CHEAP",
                            "the price of --bid is above the task's limit, or would not beat the best bid"},
    [DSDN_BID_NO_TIME] = {"NO_TIME", "the task's deadline leaves too little time"},
    [DSDN_BID_REFUSED] = {"REFUSED", "the bid would be rejected"},
    [DSDN_BID_BUSY] = {"BUSY", "every slot has a workload or a leading bid"},
    [DSDN_BID_BONDS] = {"BONDS", "the bond would exceed --bid-bonds"},
    [DSDN_BID_FUNDS] = {"FUNDS", "the node's own account cannot pay the bond; send tokens to the node's key"},
};

int bid_policy(const struct node_options *o, struct dsdn_node_bid_policy *out, struct dsdn_error *error)
{
    *out = (struct dsdn_node_bid_policy){.percent = (uint32_t)o->bid_percent, .bonds = DEFAULT_BONDS, .programs = o->bid_programs};
    if (o->bid_bonds && !cli_tokens(o->bid_bonds, &out->bonds))
        return dsdn_fail(error, DSDN_E_USAGE, "--bid-bonds must be a positive amount of NUSA, such as 2.5");
    if (o->bid_percent && !o->computes) return dsdn_fail(error, DSDN_E_USAGE, "--bid needs --compute");
    return o->bid_programs && !o->programs ? dsdn_fail(error, DSDN_E_USAGE, "--bid-linux needs --compute-linux") : DSDN_OK;
}

static const char *explain(const struct dsdn_node_bids *b, char text[384])
{
    if (b->hold != DSDN_BID_REFUSED) return holds[b->hold].text;
    struct reason why = reason_of(b->refusal);
    snprintf(text, 384, "%s: %s: %s", holds[b->hold].text, why.code, why.meaning);
    return text;
}

void bid_tell(struct node_service *p)
{
    const struct dsdn_node_bids b = dsdn_node_bids(p->node);
    char text[384];
    uint64_t now_ms = clock_ticks();
    if (!p->bid_quiet_ms[DSDN_BID_NO_SLOTS]) p->bid_quiet_ms[DSDN_BID_NO_SLOTS] = now_ms + REGISTER_MS;
    if (b.hold <= DSDN_BID_OFF || now_ms < p->bid_quiet_ms[b.hold]) return;
    p->bid_quiet_ms[b.hold] = now_ms + REPEAT_MS;
    dsdn_line(&p->host.lines, DSDN_INFO, "market", "not bidding: %s", explain(&b, text));
}

void bid_write_status(const struct node_service *p, struct dsdn_text *t)
{
    const struct dsdn_node_bids b = dsdn_node_bids(p->node);
    char text[384];
    dsdn_text_key(t, "not_bidding");
    if (!b.hold) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "code", holds[b.hold].code);
    dsdn_text_member_string(t, "message", explain(&b, text));
    dsdn_text_close(t, '}');
}

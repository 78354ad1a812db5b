/* pay.c: what the operator hears of his pay.  The node collects and claims by itself (sinks/node/pay.c). */
#include "views/tokens.h"
#include "views/rewards.h"
#include "roles/economy/queries.h"
#include "services/node/private.h"

#include <stdio.h>

uint64_t pay_every(const struct node_options *o)
{
    return o->collect_s == UINT64_MAX ? 0 : o->collect_s ? o->collect_s * 1000 : DSDN_NODE_ASKED;
}

static void tell_watching(struct node_service *p)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(p->node, &counts);
    if (counts.poor)
        dsdn_trouble_on(&p->host.lines, &p->unwatched, "watch", "results of other nodes are not checked: this node cannot pay the bond for a challenge",
                        "send the network's challenge_bond to the node's own account, and a token more for gas");
    else
        dsdn_trouble_off(&p->host.lines, &p->unwatched, "watch");
}

/* A node submits no claim that would be rejected, so the log has no event that says why it got nothing. */
static void tell_subsidy(struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    struct dsdn_subsidy_claim claim;
    char tokens[CLI_TOKENS_LEN];
    if (!dsdn_state_v4(s)) return;
    dsdn_outcome outcome = dsdn_subsidy_claim(s, p->key.public_key, dsdn_head(s)->time_ms, &claim);
    if (outcome == DSDN_RESULT(OK) || outcome == DSDN_UNMET(SUBSIDY_CLOSED) || outcome == DSDN_UNMET(NODE_UNKNOWN)) return;
    if (claim.month == p->subsidy_told.month && outcome == p->subsidy_told.outcome) return;
    p->subsidy_told.month = claim.month;
    p->subsidy_told.outcome = outcome;
    if (outcome == DSDN_RESULT(NO_EFFECT))
        dsdn_line(&p->host.lines, DSDN_INFO, "subsidy", "claimed %s tokens for month %u", cli_tokens_text(claim.units, tokens), claim.month);
    else
        dsdn_line(&p->host.lines, DSDN_INFO, "subsidy", "cannot claim for month %u: %s: %s", claim.month, reason_of(outcome).code,
                  reason_of(outcome).meaning);
}

void pay_tell(struct node_service *p)
{
    tell_watching(p);
    tell_subsidy(p);
    struct dsdn_node_unpaid u = dsdn_node_unpaid(p->node);
    char text[384], tokens[CLI_TOKENS_LEN];
    if (!u.receipts) {
        dsdn_trouble_off(&p->host.lines, &p->unpaid, "pay");
        return;
    }
    struct reason why = reason_of(u.why);
    snprintf(text, sizeof text, "claims for %s tokens (receipts: %u) would be rejected: %s: %s", cli_tokens_text(u.units, tokens),
             u.receipts, why.code, why.meaning);
    dsdn_trouble_on(&p->host.lines, &p->unpaid, "pay", text, why.advice ? why.advice : "wait; `dsdn rewards` shows until when");
}

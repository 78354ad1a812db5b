/* pay.c: what the operator hears of his pay.  The node collects and claims by itself (sinks/node/pay.c). */
#include "views/tokens.h"
#include "views/reports/rewards.h"
#include "roles/chain/queries.h"
#include "roles/economy/queries.h"
#include "products/network/node/private.h"
#include "sinks/node/bond.h"

#include <stdio.h>

uint64_t pay_every(const struct node_options *o)
{
    return o->collect_s == UINT64_MAX ? 0 : o->collect_s ? o->collect_s * 1000 : DSDN_NODE_ASKED;
}

/* The operator did not ask for it, so a missing bond is no trouble, but each change is told with its price. */
static void tell_default_watching(struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    char one[CLI_TOKENS_LEN], two[CLI_TOKENS_LEN];
    uint64_t needs = dsdn_node_watch_needs(p->node, s), bond = (uint64_t)DSDN_SETTING(s, challenge_bond);
    bool funded = dsdn_chain_spendable(s, p->key.public_key, dsdn_head(s)->time_ms) >= needs;
    if (p->watch_told == (funded ? WATCH_TOLD_ON : WATCH_TOLD_OFF)) return;
    p->watch_told = funded ? WATCH_TOLD_ON : WATCH_TOLD_OFF;
    if (funded)
        dsdn_line(&p->host.lines, DSDN_INFO, "watch",
                  "checking one in %d WebAssembly results of other nodes in idle slots. A challenge holds %s tokens of this node's account, "
                  "and loses %s if the node then stays offline; --watch 0 turns this off",
                  DSDN_WATCH_BY_DEFAULT, cli_tokens_text(bond, one),
                  cli_tokens_text(dsdn_bps_of(bond, dsdn_whole(DSDN_SETTING(s, slash_accusation_bps))), two));
    else
        dsdn_line(&p->host.lines, DSDN_INFO, "watch", "results of other nodes are not checked while this node's own account has less than %s tokens",
                  cli_tokens_text(needs, one));
}

static void tell_watching(struct node_service *p)
{
    struct dsdn_node_counts counts;
    if (p->options->watches == UINT64_MAX) {
        if (p->options->computes) tell_default_watching(p);
        return;
    }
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

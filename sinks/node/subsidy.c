/* subsidy.c: the node claims its monthly subsidy (docs/rules/economy.md).
 *
 * The state says whether a claim is due and what its figures are, so nothing is kept across a restart. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"

void node_subsidy_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    struct subsidy *subsidy = &n->subsidy;
    subsidy->due = subsidy->needs_receipt = false;
    if (n->bundle) return; /* the bundle may contain the claim */
    dsdn_outcome outcome = dsdn_subsidy_claim(s, n->options.key->public_key, dsdn_head(s)->time_ms, &subsidy->claim);
    /* A claim of 0 is submitted too: it is how the network learns that nodes earn enough. */
    if (n->options.direct && subsidy->claim.units <= dsdn_whole(DSDN_SETTING(s, direct_fee))) return;
    subsidy->due = outcome == DSDN_RESULT(OK);
    subsidy->needs_receipt = outcome == DSDN_UNMET(SUBSIDY_UNPROVEN) && subsidy->claim.units && n->options.collect_ms != DSDN_NODE_ASKED;
}

uint32_t node_subsidy_put(struct dsdn_node *n, struct saying *s)
{
    const struct dsdn_subsidy_claim *claim = &n->subsidy.claim;
    if (!n->subsidy.due) return 0;
    n->subsidy.due = false;
    node_put(s, dsdn_EVENT_subsidy_metrics_submitted,
             &(struct dsdn_ev_subsidy_metrics_submitted){claim->month, claim->windows, claim->stored, claim->earned});
    return 1;
}

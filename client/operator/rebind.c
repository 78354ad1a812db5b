#include "client/operator/rebind.h"

#include "client/money/fee.h"
#include "client/operator/operator.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "views/words/operators.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <sys/param.h>

enum { PAYLOAD_MAX = 160, EVENTS_MAX = 2 };

static const struct dsdn_row_node *row_of(const struct dsdn *a, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    return row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
}

/* The stake would be taken although the change is rejected. */
static int check(const struct dsdn *a, const struct dsdn_row_node *n, struct dsdn_error *error)
{
    if (n->status == DSDN_NODE_CLOSED)
        return dsdn_fail(error, DSDN_E_USAGE, "this node has left the network; `dsdn node register` brings it back");
    if (n->status == DSDN_NODE_BANNED) return dsdn_fail(error, DSDN_E_AUTHORITY, "this node is banned");
    return operator_check_listed(follower_state(&a->follower), a->key.public_key, error);
}

static int price(const struct dsdn *a, const struct dsdn_row_node *n, struct preview *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char amount[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    struct stake_need need = {0, 0};
    if (n->role == DSDN_NODE_ROLE_STORAGE) need = client_stake_need(a, n->id, n->node_class);
    p->gas = client_fee_bound(a, dsdn_EVENT_operator_bound, PAYLOAD_MAX, 1);
    if (need.missing) p->gas += client_fee_bound(a, dsdn_EVENT_stake_deposited, PAYLOAD_MAX, 1);
    if (need.missing) p->fee = dsdn_row_price(s, 1);
    p->before = dsdn_chain_spendable(s, a->key.public_key, agent_now(a));
    uint64_t least = dsdn_capped_add(need.missing, p->fee + p->gas);
    if (least > p->before)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the new key needs %s tokens for its own stake and fees, but can spend %s; nothing was done",
                         cli_tokens_text(least, amount), cli_tokens_text(p->before, balance));
    uint64_t margin = client_stake_affords(a, need.margin, p->before - least) ? need.margin : 0;
    p->amount = need.missing + margin;
    p->after = p->before - least - margin;
    return DSDN_OK;
}

static int add_event(const struct dsdn *a, struct dsdn_draft *d, uint32_t event, const void *fields,
                     struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
    struct dsdn_draft_event *e = &d->events[d->event_cnt++];
    *e = (struct dsdn_draft_event){event, version, malloc(PAYLOAD_MAX), 0};
    if (!e->payload) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    return dsdn_event_encode(desc, version, fields, e->payload, PAYLOAD_MAX, &e->len, error);
}

/* One transaction, so that the node is never without a stake. */
static int write_draft(struct dsdn *a, const struct dsdn_row_node *n, uint64_t units, struct dsdn_draft *d,
                       struct dsdn_error *error)
{
    static const uint8_t no_signature[64];
    const struct dsdn_ev_stake_deposited stake = {
        .staker = a->key.public_key, .beneficiary = n->id, .role = DSDN_NODE_ROLE_STORAGE, .amount = {.units = units}};
    const struct dsdn_ev_operator_bound binding = {
        .node_id = n->id,
        .operator= a->key.public_key,
        .expiry = MAX(n->binding_expiry, agent_now(a) + ADOPT_VALID_MS),
        .node_sig = no_signature};
    *d = (struct dsdn_draft){
        .catalogue = &dsdn_catalogue, .nonce = agent_nonce(a), .events = calloc(EVENTS_MAX, sizeof *d->events)};
    if (!d->events) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    memcpy(d->genesis, a->follower.genesis.hash, 32);
    memcpy(d->author, a->key.public_key, 32);
    int rc = units ? add_event(a, d, dsdn_EVENT_stake_deposited, &stake, error) : DSDN_OK;
    return rc ? rc : add_event(a, d, dsdn_EVENT_operator_bound, &binding, error);
}

int client_rebind_plan(struct dsdn *a, const uint8_t node[32], struct rebinding *plan, struct dsdn_error *error)
{
    const struct dsdn_row_node *n = row_of(a, node);
    *plan = (struct rebinding){.preview.kind = PREVIEW_NODE_STAKE};
    if (!n) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node is registered with this key");
    memcpy(plan->preview.target, node, 32);
    memcpy(plan->former, n->operator, 32);
    int rc = check(a, n, error);
    if (rc || dsdn_equal32(n->operator, a->key.public_key)) return rc;
    rc = price(a, n, &plan->preview, error);
    return rc ? rc : write_draft(a, n, plan->preview.amount, &plan->draft, error);
}

int client_rebind(struct dsdn *a, struct rebinding *plan, const struct dsdn_sign_key *node,
                  struct dsdn_error *error)
{
    dsdn_draft_approve(&plan->draft, node);
    int rc = agent_send(a, &plan->draft, error);
    const struct dsdn_row_node *n = row_of(a, node->public_key); /* an interrupted command may have won */
    return n && dsdn_equal32(n->operator, a->key.public_key) ? DSDN_OK : rc;
}

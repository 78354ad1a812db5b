/* movements.c: the tokens that each event moved.  The log does not say, so the balances are compared before and after it. */
#include "views/explorer/private.h"

#include "roles/chain/queries.h"
#include "roles/registry/queries.h"

static const struct series movements = {.kind = SERIES_MOVEMENT};

/* A claim names only its receipt, and pays the owner of the receipt's node. */
static void watch_claim(struct watched *w, const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_receipt_find(s, key);
    if (row == DSDN_NO_ROW) return;
    uint32_t node = dsdn_node_find(s, dsdn_receipt_at(s, row)->node);
    w->reward = dsdn_receipt_at(s, row)->reward;
    if (node != DSDN_NO_ROW) memcpy(w->payee, dsdn_node_owner(dsdn_node_at(s, node)), 32);
}

static uint64_t balance_of(const struct explorer *e, const uint8_t key[32])
{
    return dsdn_zero32(key) ? 0 : dsdn_chain_balance(e->state, key);
}

/* The recipient or the receipt is the first field. */
void movement_before(struct explorer *e, const struct dsdn_op *op, const uint8_t author[32])
{
    struct watched *w = &e->watched;
    bool pays = op->event == dsdn_EVENT_transfer || op->event == dsdn_EVENT_faucet_dispensed || op->event == dsdn_EVENT_treasury_spent;
    *w = (struct watched){.author_balance = balance_of(e, author)};
    if (op->len < 32) return;
    if (pays) memcpy(w->payee, op->payload, 32);
    if (op->event == dsdn_EVENT_claim_submitted) watch_claim(w, e->state, op->payload);
    w->payee_balance = balance_of(e, w->payee);
}

void movement_after(struct explorer *e, const uint8_t author[32], uint64_t ordinal)
{
    const struct watched *w = &e->watched;
    struct movement m = {(int64_t)(balance_of(e, author) - w->author_balance), (int64_t)(balance_of(e, w->payee) - w->payee_balance), w->reward};
    if (m.author || m.payee || m.reward) series_put(e->index, &movements, ordinal, &m, sizeof m);
    if (m.reward && !dsdn_zero32(w->payee) && !dsdn_equal32(w->payee, author)) index_add(e->index, INDEX_EVENTS, w->payee, ordinal);
}

struct movement movement_of(struct explorer *e, uint64_t ordinal)
{
    struct movement m;
    uint64_t at = ordinal;
    return series_floor(e->index, &movements, &at, &m, sizeof m) && at == ordinal ? m : (struct movement){0};
}

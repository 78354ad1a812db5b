/* stories.c: fees.  Generated networks have no minimum gas price, so only bundles with an offer pay. */
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"
#include "roles/generator/model.h"

enum { OFFER_GAS = DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * (DSDN_BUNDLE_LEN + 20) }; /* of a bundle with nothing else */

/* The generator's own state sees only reducers, and no reducer takes the fee. */
static void charge_world(struct generator *g, const struct author *payer, uint64_t fee)
{
    uint32_t rows[DSDN_STATE_TABLES_MAX] = {0};
    dsdn_gas_rows(world(g), 1, 1, rows);
    struct dsdn_state *s = dsdn_engine_state_for_restore(g->world);
    for (uint32_t t = 0; !g->rc && t < s->table_cnt; t++)
        if (rows[t]) g->rc = dsdn_table_reserve(&s->tables[t], rows[t], g->error);
    if (g->rc) return;
    dsdn_fee_pay(&(struct dsdn_context){.state = s, .time_ms = g->time_ms, .version = dsdn_head(s)->version, .author = payer->key.public_key}, fee);
    dsdn_state_settle(s);
}

void story_fee(struct generator *g)
{
    struct author *payer = &g->owners[below(g, OWNER_CNT)];
    const struct dsdn_ev_fee_offered e = {.limit = OFFER_GAS + below(g, 1000), .price = 1 + below(g, 100)};
    if (!can_pay(g, payer, OFFER_GAS * e.price, 0) || !put_alone(g, payer, payer->nonce + 1, 0, dsdn_EVENT_fee_offered, &e)) return;
    payer->nonce++;
    charge_world(g, payer, OFFER_GAS * e.price);
}

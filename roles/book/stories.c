/* stories.c: offers and orders that meet, and contracts that are served, collected and cancelled. */
#include "roles/book/queries.h"
#include "roles/generator/model.h"
#include "roles/rules.h"

static const uint8_t zero[32];

/* Each of these returns false when the log is complete. */
static bool offer(struct generator *g)
{
    struct node *n = active_node(g);
    uint8_t id[32];
    content_hash("dsdn/generate/quote/1", g->options.seed, g->fact_cnt++, id);
    const struct dsdn_ev_offer_posted e = {.id = id,
                                           .tier = below(g, 2) ? DSDN_TIER_GOLD : DSDN_TIER_BRONZE,
                                           .slots = (uint8_t)(1 + below(g, 2)),
                                           .hours = below(g, 2) ? 24 : 168,
                                           .price = {0, dsdn_book_least_price(world(g)) + below(g, 1000)},
                                           .expiry = g->time_ms + 1 + below(g, 50000)};
    if (!n || dsdn_offer_refusal(world(g), n->author.key.public_key, &e, g->time_ms)) return true;
    return put(g, &n->author, dsdn_EVENT_offer_posted, &e);
}

static bool order(struct generator *g)
{
    struct author *a = &g->owners[below(g, OWNER_CNT)];
    uint8_t id[32];
    content_hash("dsdn/generate/quote/1", g->options.seed, g->fact_cnt++, id);
    const struct dsdn_ev_order_posted e = {.id = id,
                                           .tier = below(g, 2) ? DSDN_TIER_GOLD : DSDN_TIER_BRONZE,
                                           .slots = (uint8_t)(1 + below(g, 3)),
                                           .hours = (uint16_t)(1 + below(g, 3)),
                                           .price = {0, dsdn_book_least_price(world(g)) + below(g, 1500)},
                                           .expiry = g->time_ms + 1 + below(g, 50000),
                                           .node = zero};
    if (!can_pay(g, a, (uint64_t)e.slots * e.hours * e.price.units, e.slots) || dsdn_order_refusal(world(g), a->key.public_key, &e, g->time_ms))
        return true;
    return put(g, a, dsdn_EVENT_order_posted, &e);
}

static struct author *author_of(struct generator *g, const uint8_t key[32])
{
    uint32_t node = dsdn_node_find(world(g), key);
    for (uint32_t i = 0; i < OWNER_CNT; i++)
        if (dsdn_equal32(g->owners[i].key.public_key, key)) return &g->owners[i];
    return node == DSDN_NO_ROW ? NULL : &g->nodes[node].author;
}

/* A random live row of a table, or DSDN_NO_ROW. */
static uint32_t any_row(struct generator *g, uint32_t table)
{
    const struct dsdn_table *t = &world(g)->tables[table];
    uint32_t row = t->row_end ? below(g, t->row_end) : 0;
    return dsdn_table_live(t, row) ? row : DSDN_NO_ROW;
}

static bool withdraw(struct generator *g)
{
    uint32_t row = any_row(g, dsdn_TABLE_quote);
    if (row == DSDN_NO_ROW || below(g, 4)) return true;
    const struct dsdn_row_quote q = *dsdn_quote_at(world(g), row);
    return put(g, author_of(g, q.owner), dsdn_EVENT_quote_cancelled, &(struct dsdn_ev_quote_cancelled){q.quote});
}

static bool tend_contract(struct generator *g)
{
    uint32_t row = any_row(g, dsdn_TABLE_contract);
    if (row == DSDN_NO_ROW) return true;
    const struct dsdn_row_contract k = *dsdn_contract_at(world(g), row);
    const struct dsdn_contract_standing standing = dsdn_contract_standing(&k, dsdn_clock_at(world(g), g->time_ms));
    if (standing.due) return put(g, author_of(g, k.node), dsdn_EVENT_contract_collected, &(struct dsdn_ev_contract_collected){k.contract});
    if (k.state != DSDN_CONTRACT_RUNNING || standing.windows / DSDN_CONTRACT_WINDOWS + 1 >= k.hours || below(g, 4)) return true;
    return put(g, author_of(g, k.buyer), dsdn_EVENT_contract_cancelled, &(struct dsdn_ev_contract_cancelled){k.contract});
}

/* Renewals need more offers than the few workers of the other stories make. */
static bool add_worker(struct generator *g)
{
    struct node *n = active_node(g);
    if (!n || dsdn_worker_find(world(g), n->author.key.public_key) != DSDN_NO_ROW) return true;
    const struct dsdn_ev_worker_declared e = {.node_id = n->author.key.public_key, .slots = 4, .programs = 1, .cpu = 4, .memory_mb = 2048};
    return put(g, &n->author, dsdn_EVENT_worker_declared, &e);
}

static bool renew(struct generator *g)
{
    struct author *a = &g->owners[below(g, OWNER_CNT)];
    uint64_t price = dsdn_book_least_price(world(g)) + 1500;
    const struct dsdn_ev_renewal_set e = {.id = zero, .limit = {0, 1000 * price}, .price = {0, price}, .slots = 1, .hours = 1, .contract = zero};
    return !can_pay(g, a, 0, 1) || put(g, a, dsdn_EVENT_renewal_set, &e);
}

static void decline(struct generator *g)
{
    uint32_t row = any_row(g, dsdn_TABLE_contract);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_contract k = *dsdn_contract_at(world(g), row);
    const struct dsdn_ev_renewal_declined e = {k.contract, {0, below(g, 2) ? k.price + 1 : 0}};
    if (k.state == DSDN_CONTRACT_RUNNING && !k.declined) put(g, author_of(g, k.node), dsdn_EVENT_renewal_declined, &e);
}

void story_book(struct generator *g)
{
    if (offer(g) && order(g) && withdraw(g) && tend_contract(g) && dsdn_state_rule(world(g), contracts_can_renew) && add_worker(g) && renew(g))
        decline(g);
}

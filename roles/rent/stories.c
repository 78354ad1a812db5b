/* stories.c: owners pay for storage, and nodes collect it. */
#include "roles/generator/model.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "statemachine/clock.h"

#define RENT 10000000ull /* base units that owners pay at once: enough for some hours */
#define YEARS 1000000000000000ull /* and where only income is told, for years */

static bool put_paid(struct generator *g, struct author *payer, const struct author *owner, uint64_t units)
{
    struct dsdn_ev_rent_paid e = {owner->key.public_key, {0, units}};
    return put(g, payer, dsdn_EVENT_rent_paid, &e);
}

bool put_rent(struct generator *g, struct author *owner, uint64_t bytes)
{
    if (!dsdn_rent_covers(world(g), owner->key.public_key, bytes, g->time_ms)) return true;
    return put_paid(g, owner, owner, g->options.families == DSDN_GENERATE_INCOME ? YEARS : RENT);
}

static void collect_pooled(struct generator *g, struct node *n)
{
    const uint8_t *id = n->author.key.public_key;
    if (dsdn_collect_refusal(world(g), id, g->time_ms)) return;
    struct dsdn_collection due = dsdn_collection_of(world(g), id, g->time_ms);
    for (uint32_t i = 0; due.reward && i < due.events; i++)
        if (!put(g, &n->author, dsdn_EVENT_reward_collected, &(struct dsdn_ev_reward_collected){id})) return;
}

/* A node collects from the first owners from whom there is something. */
static void collect(struct generator *g, struct node *n)
{
    if (n && dsdn_state_v3(world(g))) {
        collect_pooled(g, n);
        return;
    }
    for (uint32_t i = 0; n && i < 8; i++) {
        struct dsdn_walk w;
        uint8_t owner[32];
        uint64_t reward;
        bool found = false;
        const struct dsdn_state *s = world(g);
        dsdn_rent_holdings(&w, s, n->author.key.public_key);
        for (uint32_t row; !found && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
            memcpy(owner, dsdn_holding_at(s, row)->owner, 32);
            found = !dsdn_rent_due(s, owner, n->author.key.public_key, g->time_ms, &reward);
        }
        struct dsdn_ev_rent_collected e = {owner};
        if (!found || !put(g, &n->author, dsdn_EVENT_rent_collected, &e)) return;
    }
}

/* ---- from protocol 6.0.0 on ---- */

static void tell_payer(struct generator *g, struct author *owner, struct author *payer)
{
    const uint8_t *key = owner->key.public_key;
    uint8_t signature[64] = {0};
    const struct dsdn_ev_payer_set e = {key, {0, YEARS + g->fact_cnt++}, signature};
    if (owner == payer || dsdn_lease_find(world(g), key) == DSDN_NO_ROW) return;
    if (!put_sealed(g, payer, dsdn_EVENT_payer_set, &e, "owner_sig", &(struct seal){signature, &owner->key}, 1)) return;
    if (dsdn_payer_available(world(g), payer->key.public_key, g->time_ms) > 10 * RENT)
        put(g, owner, dsdn_EVENT_funds_drawn, &(struct dsdn_ev_funds_drawn){{0, 1 + below(g, (uint32_t)RENT)}});
}

static void tell_lock(struct generator *g, const struct group *group)
{
    enum { MINUTE_MS = 60000 };
    uint8_t key[32];
    uint64_t until_ms = g->time_ms + (1ull + below(g, 10)) * MINUTE_MS, price;
    if (!group || dsdn_lock_price(world(g), group->row, until_ms, g->time_ms, &price)) return;
    memcpy(key, dsdn_object_at(world(g), group->row)->object, 32);
    if (can_pay(g, &g->owners[group->owner], 2 * price, 0))
        put(g, &g->owners[group->owner], dsdn_EVENT_object_locked, &(struct dsdn_ev_object_locked){key, until_ms, {0, 2 * price}});
}

/* Groups keep the row numbers of their objects, so this erases an object of its own. */
static void tell_erasure(struct generator *g, struct author *owner)
{
    uint8_t name[32];
    content_hash("dsdn/generate/erased/6", g->options.seed, g->fact_cnt++, name);
    const struct dsdn_ev_object_declared e = {.object = name, .owner = owner->key.public_key, .rf = 1};
    if (can_pay(g, owner, RENT, 2) && put_rent(g, owner, 0) && put(g, owner, dsdn_EVENT_object_declared, &e) &&
        put(g, owner, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = name}))
        put(g, owner, dsdn_EVENT_row_erased, &(struct dsdn_ev_row_erased){.key = name});
}

void story_rent(struct generator *g)
{
    struct author *owner = &g->owners[below(g, OWNER_CNT)], *payer = &g->owners[below(g, OWNER_CNT)];
    struct dsdn_lease_now lease;
    uint32_t dice = below(g, 8);
    if (dice == 0 && can_pay(g, payer, RENT, 1)) {
        put_paid(g, payer, owner, 1 + below(g, (uint32_t)RENT));
    } else if (dice == 1 && dsdn_rent_lease(world(g), owner->key.public_key, g->time_ms, &lease) &&
               lease.spare > RENT / 10) {
        struct dsdn_ev_rent_withdrawn e = {{0, 1 + below(g, (uint32_t)(RENT / 10))}};
        put(g, owner, dsdn_EVENT_rent_withdrawn, &e);
    } else
        collect(g, active_node(g));
    if (dsdn_rent_renews(world(g))) tell_payer(g, owner, payer);
    if (dsdn_locks_known(world(g))) tell_lock(g, any_group(g));
    if (dsdn_state_rule(world(g), rows_are_erasable)) tell_erasure(g, owner);
}

void story_collect_all(struct generator *g)
{
    for (uint32_t i = 0; i < g->node_cnt && !writer_done(g); i++) collect(g, &g->nodes[i]);
}

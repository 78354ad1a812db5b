/* stories.c: faucets, grants and the subsidy. */
#include "roles/chain/queries.h"
#include "roles/economy/economy.h"
#include "roles/generator/model.h"
#include "roles/governance/queries.h"

enum { FAUCETS = 2, FAUCET_LIMIT = 1000000 };

static void tell_faucet(struct generator *g)
{
    struct author *faucet = &g->owners[1 + below(g, FAUCETS)];
    const struct author *to = &g->owners[1 + FAUCETS + below(g, OWNER_CNT - 1 - FAUCETS)];
    uint8_t key[dsdn_KEY_LEN_faucet_grant];
    memcpy(key, faucet->key.public_key, 32);
    memcpy(key + 32, to->key.public_key, 32);
    if (!can_pay(g, faucet, FAUCET_LIMIT + dsdn_whole(DSDN_SETTING(world(g), transfer_fee)), 2)) return;
    if (dsdn_faucet_find(world(g), key) == DSDN_NO_ROW)
        put(g, faucet, dsdn_EVENT_faucet_opened, &(struct dsdn_ev_faucet_opened){{0, FAUCET_LIMIT}, 30000 * (uint64_t)below(g, 4)});
    else if (below(g, 20) == 0)
        put(g, faucet, dsdn_EVENT_faucet_opened, &(struct dsdn_ev_faucet_opened){{0, 0}, 0});
    else if (dsdn_faucet_grant_find(world(g), key) == DSDN_NO_ROW)
        put(g, faucet, dsdn_EVENT_faucet_dispensed, &(struct dsdn_ev_faucet_dispensed){to->key.public_key, {0, 1 + below(g, FAUCET_LIMIT)}});
}

/* Two founders submit an event whose field `approvals` is *approvals. */
static void put_by_founders(struct generator *g, int event, const void *e, struct dsdn_list *approvals)
{
    uint32_t first = below(g, FOUNDER_CNT);
    const struct author *second = &g->founders[(first + 1) % FOUNDER_CNT];
    uint8_t bytes[96 * SEAL_MAX];
    struct seal seals[SEAL_MAX];
    if (dsdn_governance_mode(world(g)) != DSDN_MODE_BOOTSTRAP) return;
    *approvals = approvals_make(&second, 1, bytes, seals);
    put_sealed(g, &g->founders[first], event, e, "approvals", seals, 1);
    *approvals = (struct dsdn_list){NULL, 0, 0};
}

static void tell_grant(struct generator *g)
{
    const uint8_t *to = g->owners[below(g, OWNER_CNT)].key.public_key;
    struct dsdn_ev_treasury_spent e = {
        .to = to, .amount = {0, dsdn_grant_limit(world(g), g->time_ms) / (1 + below(g, 4))}, .purpose = {(const uint8_t *)"research", 8}};
    if (below(g, 2) && !dsdn_chain_locked(world(g), to, g->time_ms)) {
        e.vest_cliff_s = below(g, 60);
        e.vest_len_s = 60 + below(g, 600);
    }
    if (e.amount.units) put_by_founders(g, dsdn_EVENT_treasury_spent, &e, &e.approvals);
}

static void tell_extension(struct generator *g)
{
    const struct dsdn_row_economy *economy = dsdn_economy_of(world(g));
    struct dsdn_ev_subsidy_extended e = {.last_month = economy->month + 1, .percent = (uint8_t)below(g, 71)};
    if (economy->extended_month < economy->month) put_by_founders(g, dsdn_EVENT_subsidy_extended, &e, &e.approvals);
}

/* Generated nodes store too little to be eligible, so their claims count as deliberate errors. */
static void tell_claim(struct generator *g)
{
    struct node *n = active_node(g);
    struct dsdn_subsidy_claim claim;
    if (!n) return;
    dsdn_outcome refusal = dsdn_subsidy_claim(world(g), n->author.key.public_key, g->time_ms, &claim);
    const struct dsdn_ev_subsidy_metrics_submitted e = {claim.month, claim.windows, claim.stored, claim.earned};
    if (put(g, &n->author, dsdn_EVENT_subsidy_metrics_submitted, &e) && refusal) g->wrong_cnt++;
}

void story_economy(struct generator *g)
{
    uint32_t dice = below(g, 10);
    if (dice < 6)
        tell_faucet(g);
    else if (dice < 8)
        tell_grant(g);
    else if (dice < 9)
        tell_extension(g);
    else
        tell_claim(g);
}

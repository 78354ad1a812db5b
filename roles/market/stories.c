/* stories.c: models, auctions and their bids, and votes about results.  The stories of roles/work run the awarded workloads. */
#include "roles/chain/queries.h"
#include "roles/generator/model.h"
#include "roles/market/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "statemachine/clock.h"

enum { AUCTIONS_MAX = 8, FEE_MAX = 1000000 };

static const uint8_t zero[32];

/* Each of these returns false when the log is complete. */
static bool submit(struct generator *g)
{
    const struct group *group = any_group(g);
    if (!group || dsdn_object_gone(world(g), dsdn_object_at(world(g), group->row))) return true;
    struct author *a = &g->owners[below(g, OWNER_CNT)], *publisher = &g->owners[group->owner];
    uint8_t name[32], module[32], model[32];
    memcpy(module, dsdn_object_at(world(g), group->row)->object, 32);
    content_hash("dsdn/generate/auction/1", g->options.seed, g->fact_cnt++, name);

    const struct dsdn_ev_model_published published = {name, module, {0, below(g, 5000)}, {(const uint8_t *)"model", 5}};
    bool inference = below(g, 4) == 0 && can_pay(g, publisher, 0, 1) && !dsdn_model_refusal(world(g), publisher->key.public_key, &published);
    dsdn_model_key(publisher->key.public_key, name, model);
    if (inference && !put(g, publisher, dsdn_EVENT_model_published, &published)) return false;

    struct story_program run;
    story_program(&run);
    bool wasm = below(g, 2);
    const struct dsdn_ev_workload_submitted e = {.workload = name,
                                                 .kind = wasm ? DSDN_WORK_WASM : DSDN_WORK_VM,
                                                 .module = module,
                                                 .input = zero,
                                                 .store = zero,
                                                 .program = wasm ? run.program : zero,
                                                 .input_hash = run.input_hash,
                                                 .state_root_before = run.store_hash,
                                                 .steps_max = wasm ? 1ull << 32 : 0,
                                                 .cpu = 1,
                                                 .memory_mb = 64,
                                                 .deadline = g->time_ms + 250000,
                                                 .max_fee = {0, FEE_MAX / 2 + below(g, FEE_MAX / 2)},
                                                 .pricing = DSDN_PRICING_AUCTION,
                                                 .model = inference ? model : NULL};
    return !can_pay(g, a, e.max_fee.units, 1) || put(g, a, dsdn_EVENT_workload_submitted, &e);
}

/* Makes a node a worker with tokens for bonds. */
static bool equip(struct generator *g, struct node *n)
{
    const uint8_t *id = n->author.key.public_key;
    struct author *giver = &g->owners[below(g, OWNER_CNT)];
    const struct dsdn_ev_worker_declared worker = {.node_id = id, .slots = 4, .programs = 1, .cpu = 4, .memory_mb = 2048};
    const struct dsdn_ev_transfer gift = {.to = id, .amount = {0, FEE_MAX}, .max_fee = {0, UINT64_MAX}};
    if (dsdn_worker_find(world(g), id) == DSDN_NO_ROW && !put(g, &n->author, dsdn_EVENT_worker_declared, &worker)) return false;
    return dsdn_chain_balance(world(g), id) >= FEE_MAX / 10 || !can_pay(g, giver, 2 * FEE_MAX, 2) || put(g, giver, dsdn_EVENT_transfer, &gift);
}

static bool bid(struct generator *g, const uint8_t workload[32])
{
    struct node *n = active_node(g);
    if (!n || dsdn_node_find(world(g), n->author.key.public_key) == DSDN_NO_ROW) return true;
    if (!equip(g, n)) return false;
    const struct dsdn_state *s = world(g);
    const struct dsdn_row_auction *a = dsdn_auction_of(s, workload);
    if (!a) return true;
    uint64_t ceiling = dsdn_bid_ceiling(s, a, dsdn_reputation(s, n->author.key.public_key, g->time_ms));
    const struct dsdn_ev_bid_placed e = {workload, {0, ceiling - ceiling / 100 * below(g, 10)}, 1 + below(g, 60000)};
    return dsdn_bid_refusal(s, n->author.key.public_key, &e, g->time_ms, dsdn_clock_at(s, g->time_ms)) ||
           put(g, &n->author, dsdn_EVENT_bid_placed, &e);
}

static bool dispute(struct generator *g, const uint8_t workload[32])
{
    for (struct author *a = g->owners; a < g->owners + OWNER_CNT; a++)
        if (!dsdn_task_challenge_refusal(world(g), a->key.public_key, workload, g->time_ms) && below(g, 2) &&
            !put(g, a, dsdn_EVENT_task_challenged, &(struct dsdn_ev_task_challenged){workload}))
            return false;
    for (struct author *v = g->validators; v < g->validators + VALIDATOR_CNT; v++)
        if (!dsdn_task_vote_refusal(world(g), v->key.public_key, workload) && below(g, 2) &&
            !put(g, v, dsdn_EVENT_dispute_vote_cast, &(struct dsdn_ev_dispute_vote_cast){workload, below(g, 3) == 0}))
            return false;
    return true;
}

void story_market(struct generator *g)
{
    const struct dsdn_table *t = &world(g)->tables[dsdn_TABLE_auction];
    if (t->live_cnt < AUCTIONS_MAX && !submit(g)) return;
    world(g);
    for (uint32_t row = 0, end = t->row_end; row < end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_row_auction a = *dsdn_auction_at(world(g), row);
        if (!(a.stage == DSDN_AUCTION_OPEN ? bid(g, a.workload) : dispute(g, a.workload))) return;
        world(g);
    }
}

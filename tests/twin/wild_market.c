/* wild_market.c: events of auctions, models and disputes by vote. */
#include "tests/twin/wild_v5.h"

#include "tests/twin/wild_v6.h"

enum { WASM = 1, LINUX, GPU, MATRIX };
enum { TARIFF, AUCTION, CONTRACT };

static void choose_pricing(struct wild *w, struct draft *d, struct dsdn_ev_workload_submitted *e)
{
    const struct fact *contract = some_with(w, "contract", "state", 0), *model = one_in(w, 3) ? some(w, "model") : NULL;
    e->pricing = w->theme == WILD_BOOK && contract ? CONTRACT : w->theme == WILD_SCORES ? TARIFF : AUCTION;
    if (one_in(w, 6)) e->pricing = (uint8_t)below(w, 3);
    if (e->pricing == CONTRACT) {
        e->contract = contract ? row_id(w, contract->key.bytes) : random_hash(w);
        e->max_fee.units = one_in(w, 16);
        if (contract) d->author = who(get_bytes(contract, "buyer"));
    } else if (model) {
        e->model = one_in(w, 12) ? random_hash(w) : row_id(w, model->key.bytes);
        if (e->kind != MATRIX) e->module = row_id(w, get_bytes(model, "module"));
        if (one_in(w, 8)) e->max_fee.units = near(w, get(model, "royalty") + parameter(w, "work_min"));
    }
}

void make_task(struct wild *w, struct draft *d)
{
    struct dsdn_ev_workload_submitted *e = EVENT_OF(d, workload_submitted);
    d->author = (int)a_wallet(w);
    e->workload = thing(w, "workload", 12 + w->event_cnt);
    e->kind = (uint8_t)(w->theme == WILD_MATRIX || one_in(w, 8) ? MATRIX : 1 + below(w, 3));
    e->module = script_object(w, one_in(w, 4) ? FACTOR_A : 0);
    e->input_hash = wild_bytes(w, 0);
    e->state_root_before = wild_bytes(w, 2);
    if (e->kind == WASM) e->program = wild_program(w);
    e->steps_max = e->kind == WASM || one_in(w, 4) ? 1000 : 0;
    e->cpu = 1;
    e->gpu = e->kind == GPU;
    e->memory_mb = 128;
    e->deadline = w->now + (one_in(w, 8) ? near(w, parameter(w, "bid_ms")) : 10000 + below(w, 50000));
    e->max_fee.units = one_in(w, 4) ? 100000000 + below(w, 1000000000) : 10000 + below(w, 10000);
    e->task_template = (uint8_t)below(w, 3);
    if (one_in(w, 16)) e->replicas = 2;
    if (e->kind == MATRIX) fill_factors(w, e);
    maybe_image(w, e);
    choose_pricing(w, d, e);
}

void make_bid_placed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_bid_placed *e = EVENT_OF(d, bid_placed);
    const struct fact *auction = some_with(w, "auction", "stage", 0);
    d->author = who(some_node(w));
    if (!auction) return;
    e->workload = row_id(w, auction->key.bytes);
    uint64_t best = get(auction, "bids") ? get(auction, "price") : column_of(w, "workload", e->workload, "escrow");
    uint64_t closes = get(auction, "closes_ms") + head_number(w, "outage_ms");
    e->price.units = one_in(w, 3) ? near_or_extreme(w, get(auction, "bids") ? best * 99 / 100 : best) : best - best / 4;
    e->needed_ms = one_in(w, 8) ? near_or_extreme(w, column_of(w, "workload", e->workload, "deadline") - closes) : 1000 + below(w, 4000);
}

void make_model_published(struct wild *w, struct draft *d)
{
    struct dsdn_ev_model_published *e = EVENT_OF(d, model_published);
    d->author = WALLETS;
    e->id = thing(w, "model", below(w, 3));
    e->module = script_object(w, one_in(w, 2) ? FACTOR_A : 0);
    e->royalty.units = one_in(w, 4) ? near_or_extreme(w, 0) : 777;
    e->name = text(w, "model");
}

void make_task_challenged(struct wild *w, struct draft *d)
{
    const struct fact *auction = some_with(w, "auction", "stage", 1);
    const struct fact *workload = auction && !one_in(w, 8) ? facts_by_id(twin_facts(w->twin), "workload", auction->key.bytes) : some(w, "workload");
    d->author = workload ? who(get_bytes(workload, "submitter")) : WALLETS;
    if (workload) EVENT_OF(d, task_challenged)->workload = row_id(w, workload->key.bytes);
}

void make_dispute_vote_cast(struct wild *w, struct draft *d)
{
    const struct fact *dispute = some(w, "task_dispute");
    d->author = (int)a_validator(w);
    if (dispute) EVENT_OF(d, dispute_vote_cast)->workload = row_id(w, dispute->key.bytes);
    EVENT_OF(d, dispute_vote_cast)->wrong = one_in(w, 2);
}

/* Most nodes get money for their bonds. */
bool scene_endow(struct wild *w, struct draft *d, uint32_t i)
{
    wild_empty(w, d, dsdn_EVENT_transfer);
    d->author = (int)operator_of(NODES + i);
    *EVENT_OF(d, transfer) = (struct dsdn_ev_transfer){.to = id_of(NODES + i), .amount.units = w->unit, .max_fee.units = 1000000};
    return !one_in(w, 6);
}

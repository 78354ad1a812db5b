/* invariants_v5.c: what holds of the engine's state after every event and deadline under protocol 5.0.0. */
#include "roles/dsdn.h"
#include "tests/twin/invariants.h"

enum { OFFER, ORDER };
enum { RUNNING = 0, BIDDING = 0, DONE = 2 };

uint64_t held_by_market(const struct dsdn_state *s)
{
    uint64_t held = 0;
    for (EACH(s, dsdn_TABLE_quote, row)) held += dsdn_quote_at(s, row)->escrow;
    for (EACH(s, dsdn_TABLE_contract, row)) held += dsdn_contract_at(s, row)->escrow;
    for (EACH(s, dsdn_TABLE_auction, row)) held += dsdn_auction_at(s, row)->bond;
    for (EACH(s, dsdn_TABLE_task_dispute, row)) held += dsdn_task_dispute_at(s, row)->bond;
    return held;
}

static bool slots_not_oversold(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_worker, row)) {
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
        uint32_t offered = 0, sold = 0, at = dsdn_seller_find(s, worker->node);
        for (EACH(s, dsdn_TABLE_quote, its))
            if (dsdn_quote_at(s, its)->side == OFFER && dsdn_equal32(dsdn_quote_at(s, its)->owner, worker->node))
                offered += dsdn_quote_at(s, its)->slots;
        for (EACH(s, dsdn_TABLE_contract, its))
            if (dsdn_contract_at(s, its)->state == RUNNING && dsdn_equal32(dsdn_contract_at(s, its)->node, worker->node))
                sold += dsdn_contract_at(s, its)->slots;
        if (offered + sold > worker->slots) return BROKEN(v, "a node has offered and sold more slots than it declares");
        if (at == DSDN_NO_ROW ? offered + sold != 0 : dsdn_seller_at(s, at)->offered != offered || dsdn_seller_at(s, at)->sold != sold)
            return BROKEN(v, "a seller does not count its offers and contracts");
    }
    return true;
}

static bool escrow_covers(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_quote, row)) {
        const struct dsdn_row_quote *q = dsdn_quote_at(s, row);
        if (q->escrow != (q->side == ORDER ? q->price * q->slots * q->hours : 0)) return BROKEN(v, "an order does not hold its price");
        if (!has_deadline(s, 2, q->expiry, 0x0E28, q->quote, 32)) return BROKEN(v, "an offer or order never expires");
    }
    for (EACH(s, dsdn_TABLE_contract, row)) {
        const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
        uint64_t price = k->price * k->slots * k->hours, paid = k->escrow + k->collected;
        if (k->state == RUNNING ? paid != price : paid > price) return BROKEN(v, "a contract does not hold its price");
        if (k->busy > k->slots) return BROKEN(v, "a contract runs more workloads than it has slots");
    }
    return true;
}

/* Every bond will return or be forfeited. */
static bool bonds_have_owners(struct invariants *v, const struct dsdn_state *s)
{
    for (EACH(s, dsdn_TABLE_auction, row)) {
        const struct dsdn_row_auction *a = dsdn_auction_at(s, row);
        uint32_t workload = dsdn_workload_find(s, a->workload);
        if (workload == DSDN_NO_ROW || dsdn_workload_at(s, workload)->state > DONE) return BROKEN(v, "an auction outlasts its workload");
        if (a->stage == BIDDING && !has_deadline(s, 0, a->closes_ms, 0x0E20, a->workload, 32)) return BROKEN(v, "an auction never closes");
    }
    for (EACH(s, dsdn_TABLE_task_dispute, row)) {
        const struct dsdn_row_task_dispute *d = dsdn_task_dispute_at(s, row);
        if (dsdn_execution_find(s, d->workload) == DSDN_NO_ROW || !has_deadline(s, 0, d->closes_ms, 0x0E21, d->workload, 32))
            return BROKEN(v, "a vote has no result or no end");
    }
    return true;
}

/* A number that changes with any object, chunk, replica or lease. */
static uint64_t digest_of_storage(const struct dsdn_state *s)
{
    static const uint32_t tables[] = {dsdn_TABLE_object, dsdn_TABLE_chunk, dsdn_TABLE_replica, dsdn_TABLE_lease};
    uint64_t digest = 1;
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        for (EACH(s, tables[i], row)) {
            uint32_t size = s->tables[tables[i]].desc->row_size;
            const uint8_t *bytes = dsdn_row_at(&s->tables[tables[i]], row, size);
            for (uint32_t at = 0; at < size; at += 8) digest = digest * 1000003 + dsdn_load64(bytes + (at + 8 <= size ? at : size - 8));
        }
    return digest;
}

static bool blocking_spares_storage(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    uint64_t before = v->storage;
    int event = step->kind == DSDN_STEP_EVENT ? v->batch->ops[step->number].event : -1;
    bool blocking = event == dsdn_EVENT_pointer_blocked || event == dsdn_EVENT_pointer_unblocked || event == dsdn_EVENT_manifest_declared ||
                    (step->kind == DSDN_STEP_DEADLINE && step->number == 0x0238);
    v->storage = digest_of_storage(s);
    return !blocking || before == v->storage || BROKEN(v, "the blocklist changed an object, chunk, replica or lease");
}

bool invariants_v5(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step)
{
    return slots_not_oversold(v, s) && escrow_covers(v, s) && bonds_have_owners(v, s) && blocking_spares_storage(v, s, step);
}

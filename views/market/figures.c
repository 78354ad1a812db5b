/* figures.c: the market's key figures. */
#include "views/market/market.h"

#include "roles/amount.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/market/queries.h"
#include "roles/work/queries.h"

#include <stdlib.h>

enum { CLASS_DATACENTER = 1 };

#define EACH_ROW(s, name)                                                       \
    for (uint32_t row = 0; row < (s)->tables[dsdn_TABLE_##name].row_end; row++) \
        if (dsdn_table_live(&(s)->tables[dsdn_TABLE_##name], row))

/* An auction, or an order that became contracts. */
struct purchase {
    const uint8_t *buyer, *key;
};

struct census {
    const struct dsdn_state *s;
    struct market_figures *f;
    struct purchase *purchases;
    size_t purchase_cnt;
    uint64_t *waits; /* one for each awarded auction */
};

static void count_quote(struct market_figures *f, const struct dsdn_row_quote *q)
{
    bool order = q->side == DSDN_QUOTE_ORDER;
    f->orders += order;
    f->offers += !order;
    *(order ? &f->ordered_slots : &f->offered_slots) += q->slots;
}

static void count_contract(struct census *c, const struct dsdn_row_contract *k)
{
    struct market_figures *f = c->f;
    f->contracts_running += k->state == DSDN_CONTRACT_RUNNING;
    f->contracts_fulfilled += k->state == DSDN_CONTRACT_FULFILLED;
    f->contracts_breached += k->state == DSDN_CONTRACT_BREACHED;
    f->volume = dsdn_capped_add(f->volume, dsdn_contract_standing(k, dsdn_clock_latest(c->s)).earned);
    c->purchases[c->purchase_cnt++] = (struct purchase){k->buyer, k->order_key};
}

static void count_workload(struct census *c, const struct dsdn_row_workload *w)
{
    struct market_figures *f = c->f;
    f->recent_inferences += w->state == DSDN_WORK_DONE && !dsdn_zero32(w->model);
    if (w->pricing != DSDN_PRICING_AUCTION) return;
    f->auctions++;
    f->auctions_open += w->state == DSDN_WORK_QUEUED;
    if (!w->assigned_ms) return;
    c->waits[f->auctions_awarded++] = dsdn_capped_sub(w->assigned_ms, w->submitted_ms);
    c->purchases[c->purchase_cnt++] = (struct purchase){w->submitter, w->workload};
    f->auctions_disputed += w->challenged;
    if (w->state != DSDN_WORK_DONE) return;
    f->auctions_completed++;
    f->volume = dsdn_capped_add(f->volume, w->price);
}

static void count_model(struct market_figures *f, const struct dsdn_row_model *m)
{
    f->models++;
    f->inferences += m->inferences;
    f->royalties = dsdn_capped_add(f->royalties, m->earned);
}

static void count_worker(struct census *c, const struct dsdn_row_worker *w, uint64_t now_ms)
{
    const struct dsdn_row_device *a = dsdn_attestation_of(c->s, w->node);
    uint32_t node = dsdn_node_find(c->s, w->node);
    if (!w->on_ring || node == DSDN_NO_ROW) return;
    c->f->workers++;
    c->f->attested_workers += a && a->passed_until_ms > now_ms;
    c->f->datacenter_workers += dsdn_node_at(c->s, node)->node_class == CLASS_DATACENTER;
}

static int by_buyer(const void *a, const void *b)
{
    const struct purchase *x = a, *y = b;
    int order = memcmp(x->buyer, y->buyer, 32);
    return order ? order : memcmp(x->key, y->key, 32);
}

static void count_customers(struct census *c)
{
    qsort(c->purchases, c->purchase_cnt, sizeof *c->purchases, by_buyer);
    for (size_t first = 0, end = 0; first < c->purchase_cnt; first = end) {
        while (end < c->purchase_cnt && dsdn_equal32(c->purchases[end].buyer, c->purchases[first].buyer)) end++;
        c->f->customers++;
        c->f->repeat_customers += !dsdn_equal32(c->purchases[first].key, c->purchases[end - 1].key);
    }
}

static int ascending(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void count(struct census *c, uint64_t now_ms)
{
    const struct dsdn_state *s = c->s;
    EACH_ROW(s, quote) count_quote(c->f, dsdn_quote_at(s, row));
    EACH_ROW(s, contract) count_contract(c, dsdn_contract_at(s, row));
    EACH_ROW(s, workload) count_workload(c, dsdn_workload_at(s, row));
    EACH_ROW(s, model) count_model(c->f, dsdn_model_at(s, row));
    EACH_ROW(s, worker) count_worker(c, dsdn_worker_at(s, row), now_ms);
    count_customers(c);
    qsort(c->waits, c->f->auctions_awarded, sizeof *c->waits, ascending);
    c->f->award_ms = c->waits[c->f->auctions_awarded / 2];
}

int market_count(const struct dsdn_state *s, uint64_t now_ms, struct market_figures *f, struct dsdn_error *error)
{
    size_t most = (size_t)s->tables[dsdn_TABLE_workload].live_cnt + s->tables[dsdn_TABLE_contract].live_cnt + 1;
    struct census c = {s, f, .purchases = calloc(most, sizeof *c.purchases), .waits = calloc(most, sizeof *c.waits)};
    bool ready = c.purchases && c.waits;
    *f = (struct market_figures){.period_ms = dsdn_whole(DSDN_SETTING(s, claim_ms))};
    if (ready) count(&c, now_ms);
    free(c.purchases);
    free(c.waits);
    return ready ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the market's figures");
}

void market_put_figures(struct dsdn_text *t, const struct market_figures *f)
{
    dsdn_text_key(t, "figures");
    dsdn_text_open(t, '{');
#define PUT(name) dsdn_text_member_u64(t, #name, f->name)
    PUT(period_ms);
    PUT(offers);
    PUT(offered_slots);
    PUT(orders);
    PUT(ordered_slots);
    PUT(contracts_running);
    PUT(contracts_fulfilled);
    PUT(contracts_breached);
    PUT(auctions);
    PUT(auctions_open);
    PUT(auctions_awarded);
    PUT(auctions_completed);
    PUT(auctions_disputed);
    PUT(award_ms);
    PUT(customers);
    PUT(repeat_customers);
    PUT(models);
    PUT(inferences);
    PUT(recent_inferences);
    PUT(workers);
    PUT(attested_workers);
    PUT(datacenter_workers);
#undef PUT
    dsdn_text_member_u64(t, "dispute_bps", market_dispute_bps(f));
    dsdn_text_member_decimal(t, "volume", f->volume);
    dsdn_text_member_decimal(t, "royalties", f->royalties);
    dsdn_text_member_decimal(t, "royalty_per_inference", f->inferences ? f->royalties / f->inferences : 0);
    dsdn_text_close(t, '}');
}

#include "views/dashboard/money.h"

#include "views/dashboard/history.h"

#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "statemachine/clock.h"

void money_init(struct money *m)
{
    *m = (struct money){.leases.size = sizeof(struct money_lease)};
}

void money_free(struct money *m)
{
    struct dsdn_pages *const pages[] = {&m->receipts, &m->keys, &m->receipt_of};
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) dsdn_pages_free(pages[i]);
    for (size_t i = 0; i < DSDN_ESCROW_CNT; i++) dsdn_pages_free(&m->held[i]);
    spans_free(&m->leases);
}

enum money_stage money_stage(const struct money_receipt *r, uint32_t batch)
{
    for (int stage = MONEY_STAGES - 1; stage >= 0; stage--)
        if (r->at[stage] && r->at[stage] <= batch) return (enum money_stage)stage;
    return MONEY_STAGES;
}

const uint8_t *money_payer(const struct dsdn_state *s, const struct money_receipt *r)
{
    static const uint8_t nobody[32];
    if (r->payer == DSDN_NO_ROW) return nobody;
    return r->kind == DSDN_RECEIPT_STORAGE ? dsdn_lease_at(s, r->payer)->owner
                                           : dsdn_account_at(s, r->payer)->account;
}

/* ---- receipts ---- */

/* Its row is gone, and nobody was paid. */
static void went_back(struct money_receipt *r, const struct dsdn_state *s, uint32_t batch)
{
    uint64_t now_ms = dsdn_head(s)->time_ms;
    r->at[MONEY_BACK] = batch;
    bool early = now_ms / 1000 < r->end_s;
    if (!early && !r->at[MONEY_SIGNED]) {
        r->back = BACK_UNSIGNED;
    } else if (early) {
        r->back = r->kind == DSDN_RECEIPT_STORAGE ? BACK_LOST : BACK_REFUTED;
    } else {
        r->back = BACK_UNCLAIMED;
        r->code = DSDN_OUTCOME_CODE(dsdn_payee_refusal(s, r->node, money_payer(s, r), now_ms));
    }
}

static int add_receipt(struct money *m, const struct computing *c, const struct dsdn_state *s,
                       const struct dsdn_row_receipt *row, struct dsdn_error *error)
{
    struct money_receipt *r = history_room(&m->receipts, m->receipt_cnt, sizeof *r, error);
    uint8_t *key = history_room(&m->keys, m->receipt_cnt, 32, error);
    if (!r || !key) return DSDN_E_NO_MEMORY;
    *r = (struct money_receipt){
        .units = row->reward + row->paid, /* one of them is 0 */
        .node = dsdn_node_find(s, row->node),
        .payer = dsdn_receipt_pooled(row)            ? DSDN_NO_ROW
                 : row->kind == DSDN_RECEIPT_STORAGE ? dsdn_lease_find(s, row->payer)
                                                     : dsdn_account_find(s, row->payer),
        .work = row->kind == DSDN_RECEIPT_STORAGE ? 0 : computing_number(c, s, row->workload),
        .kind = row->kind,
        .market = row->market != 0};
    memcpy(key, row->receipt, 32);
    m->receipt_cnt++;
    return DSDN_OK;
}

static int look_at_receipt(struct money *m, const struct computing *c, const struct dsdn_state *s,
                           uint32_t row, uint32_t batch, struct dsdn_error *error)
{
    uint32_t *of = history_room(&m->receipt_of, row, sizeof *of, error);
    if (!of) return DSDN_E_NO_MEMORY;
    const struct dsdn_row_receipt *now = dsdn_receipt_at(s, row);
    struct money_receipt *r = *of ? (struct money_receipt *)m->receipts.start + *of - 1 : NULL;
    bool live = dsdn_table_live(&s->tables[dsdn_TABLE_receipt], row);
    if (r &&
        (!live || !dsdn_equal32(money_key(m, *of - 1), now->receipt))) { /* its row may be another's now */
        if (!r->at[MONEY_PAID]) went_back(r, s, batch);
        *of = 0;
    }
    if (!live) return DSDN_OK;
    if (!*of) {
        int rc = add_receipt(m, c, s, now, error);
        if (rc) return rc;
        *of = m->receipt_cnt;
    }
    r = (struct money_receipt *)m->receipts.start + *of - 1;
    r->end_s = (uint32_t)(now->end_ms / 1000); /* a dispute or a draw postpones it */
    if (now->reward + now->paid < r->units) {
        r->deducted = r->units - (now->reward + now->paid);
        r->deducted_at = batch;
        r->units -= r->deducted;
    }
    const bool got[] = {[MONEY_OPEN] = true,
                        [MONEY_SIGNED] = now->signed_ms > 0,
                        [MONEY_CLAIMED] = now->state >= DSDN_RECEIPT_CLAIMED,
                        [MONEY_PAID] = now->state == DSDN_RECEIPT_PAID};
    for (int stage = 0; stage < MONEY_BACK; stage++)
        if (got[stage] && !r->at[stage]) r->at[stage] = batch;
    return DSDN_OK;
}

/* ---- leases and escrow ---- */

/* The amount of a row is another one now: so is the sum. */
static int change(struct dsdn_pages *amounts, uint32_t row, uint64_t units, uint64_t *sum,
                  struct dsdn_error *error)
{
    uint64_t *before = history_room(amounts, row, sizeof *before, error);
    if (!before) return DSDN_E_NO_MEMORY;
    *sum += units - *before;
    *before = units;
    return DSDN_OK;
}

static int look_at_lease(struct money *m, const struct dsdn_state *s, uint32_t row, uint32_t point,
                         struct dsdn_error *error)
{
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_lease], row)) {
        spans_end(&m->leases, point, row);
        return DSDN_OK;
    }
    const struct dsdn_row_lease *l = dsdn_lease_at(s, row);
    const struct money_lease record = {.span = {.subject = row},
                                       .over = l->over,
                                       .fixed = dsdn_lease_fixed(l),
                                       .funds = l->funds,
                                       .bytes = l->bytes,
                                       .used_high = l->used_high,
                                       .used_low = l->used_low,
                                       .price = l->price,
                                       .since_s = l->since_s,
                                       .grace_end_ms = dsdn_clock_wall(s, l->arrears_end_ms)};
    return spans_set(&m->leases, point, &record.span, error);
}

static uint64_t *sum_for(struct money_supply *supply, enum dsdn_escrow_purpose purpose)
{
    switch (purpose) {
    case DSDN_FOR_RENT: return &supply->leases;
    case DSDN_FOR_REWARDS: return &supply->receipts;
    case DSDN_FOR_WORK: return &supply->workloads;
    case DSDN_FOR_GOVERNANCE: break;
    }
    return &supply->deposits;
}

static int look_at_escrow(struct money *m, const struct dsdn_state *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t k = 0; k < DSDN_ESCROW_CNT; k++) {
        const struct dsdn_escrow *e = &dsdn_escrows[k];
        const struct dsdn_table *t = &s->tables[e->table];
        uint64_t *sum = k == DSDN_ESCROW_lease_deposits ? &m->now.row_deposits : sum_for(&m->now, e->purpose);
        for (uint32_t i = 0; !rc && i < t->dirty_cnt; i++)
            rc = change(&m->held[k], t->dirty_rows[i], e->held(s, t->dirty_rows[i]), sum, error);
    }
    return rc;
}

static void look_at_supply(struct money *m, const struct dsdn_state *s)
{
    if (!s->tables[dsdn_TABLE_supply].live_cnt) return; /* feature level 0 */
    const struct dsdn_row_supply *row = dsdn_supply_at(s, 0);
    m->now.issued = row->issued;
    m->now.balances = row->balances;
    m->now.staked = row->staked;
    m->now.unbonding = row->unbonding;
    m->now.treasury = row->treasury;
    m->now.shared = row->shared;
    m->now.delegated = row->delegated;
    m->now.minted = row->minted;
    m->now.burned = row->burned;
}

int money_batch(struct money *m, const struct computing *c, const struct dsdn_state *s, uint32_t batch,
                uint32_t point, struct dsdn_error *error)
{
    const struct dsdn_table *receipts = &s->tables[dsdn_TABLE_receipt], *leases = &s->tables[dsdn_TABLE_lease];
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < leases->dirty_cnt; i++)
        rc = look_at_lease(m, s, leases->dirty_rows[i], point, error);
    for (uint32_t i = 0; !rc && i < receipts->dirty_cnt; i++)
        rc = look_at_receipt(m, c, s, receipts->dirty_rows[i], batch, error);
    if (!rc) rc = look_at_escrow(m, s, error);
    look_at_supply(m, s);
    return rc;
}

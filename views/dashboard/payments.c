/* payments.c: the receipts of a node, of who pays, or one of them. */
#include "views/dashboard/answer.h"

#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"

enum { SHOWN = 20 };

void bills_find(struct bills *bills, const struct reader *r, const uint8_t id[32], uint32_t batch)
{
    const struct dsdn_state *s = dsdn_engine_state(r->engine);
    const struct money *m = &r->history->money;
    uint32_t node = dsdn_node_find(s, id), account = dsdn_account_find(s, id);
    *bills = (struct bills){.history = r->history, .state = s, .lease = dsdn_lease_find(s, id)};
    for (uint32_t i = m->receipt_cnt; i-- && bills->cnt < BILLS_MAX;) {
        const struct money_receipt *one = money_receipt(m, i);
        if (one->at[MONEY_OPEN] > batch) continue;
        uint32_t payer = one->kind == DSDN_RECEIPT_STORAGE ? bills->lease : account;
        if ((node != DSDN_NO_ROW && one->node == node) || (payer != DSDN_NO_ROW && one->payer == payer) ||
            dsdn_equal32(money_key(m, i), id))
            bills->receipts[bills->cnt++] = i;
    }
}

/* The event that makes a receipt names the owner, the node, the workload or the contract instead. */
static bool makes(const struct bills *bills, const struct money_receipt *r, const struct shown *e)
{
    bool storage = r->kind == DSDN_RECEIPT_STORAGE;
    bool by_node =
        r->node != DSDN_NO_ROW && dsdn_equal32(e->seen.author, dsdn_node_at(bills->state, r->node)->id);
    switch (e->seen.event) {
    case dsdn_EVENT_reward_collected: return by_node && storage;
    case dsdn_EVENT_rent_collected:
        return by_node && storage && dsdn_equal32(e->seen.payload, money_payer(bills->state, r));
    case dsdn_EVENT_contract_collected: return by_node && !storage && !r->work;
    case dsdn_EVENT_usage_proof_submitted: /* one node bills for all redundant executors */
        return r->work &&
               dsdn_equal32(e->seen.payload, computing_work(&bills->history->computing, r->work - 1)->key);
    default: return false;
    }
}

bool bills_name(const struct bills *bills, const struct shown *e)
{
    const struct money *m = &bills->history->money;
    uint32_t batch = history_batch_of(bills->history, e->seen.seq);
    if (e->seen.len < 32) return false;
    for (uint32_t i = 0; i < bills->cnt; i++) {
        const struct money_receipt *r = money_receipt(m, bills->receipts[i]);
        if (dsdn_equal32(e->seen.payload, money_key(m, bills->receipts[i]))) return true;
        if (r->at[MONEY_OPEN] == batch && makes(bills, r, e)) return true;
    }
    return false;
}

static void put_receipt(struct dsdn_text *t, const struct bills *bills, uint32_t number, uint32_t batch)
{
    static const char *const stages[] = {"unsigned", "signed", "claimed", "paid", "given_back"};
    const struct money_receipt *r = money_receipt(&bills->history->money, number);
    enum money_stage stage = money_stage(r, batch);
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "receipt", money_key(&bills->history->money, number), 32);
    dsdn_text_member_string(t, "kind", r->kind == DSDN_RECEIPT_STORAGE ? "storage" : "computing");
    dsdn_text_key(t, "node");
    node_json(t, bills->state, r->node);
    dsdn_text_member_hex(t, "payer", money_payer(bills->state, r), 32);
    dsdn_text_member_decimal(t, "units", money_units(r, batch));
    dsdn_text_member_string(t, "stage", stages[stage]);
    dsdn_text_member_u64(t, "batch", bills->history->first + r->at[stage] - 1);
    dsdn_text_member_u64(t, "time_ms", time_of_batch(bills->history, r->at[stage]));
    back_json(t, stage == MONEY_BACK ? r->back : 0, stage == MONEY_BACK ? r->code : 0);
    dsdn_text_close(t, '}');
}

int answer_receipts(struct reader *r, struct question *q, struct dsdn_error *error)
{
    struct bills bills;
    uint32_t number;
    uint32_t batch = history_batch_of(r->history, history_find(r->history, q->at, &number)->sequence);
    if (!q->has_key)
        return dsdn_fail(error, DSDN_E_USAGE, "key must be the id of a node, a payer or a receipt");
    bills_find(&bills, r, q->key, batch);
    dsdn_text_open(&q->text, '{');
    dsdn_text_key(&q->text, "receipts");
    dsdn_text_open(&q->text, '[');
    for (uint32_t i = 0; i < bills.cnt && i < SHOWN; i++)
        put_receipt(&q->text, &bills, bills.receipts[i], batch);
    dsdn_text_close(&q->text, ']');
    dsdn_text_key(&q->text, "more");
    dsdn_text_bool(&q->text, bills.cnt > SHOWN);
    dsdn_text_close(&q->text, '}');
    return DSDN_OK;
}

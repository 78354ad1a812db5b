/* tabs.c: which keys are on which statement, and with what they come and go (meter.h has the rules). */
#include "views/statement/private.h"

#include "log/array.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

static struct statement_position position_of(const struct statement_meter *m, const struct meter_key *key,
                                             uint64_t time_ms)
{
    struct statement_position p = {.balance = key->balance, .escrow = key->escrow};
    statement_position_add(&p, m->s, &key->lease, time_ms);
    return p;
}

/* ---- opening and closing ---- */

static bool is_tied(const struct meter_tab *t)
{
    return t->is_named || t->renews || t->has_work;
}

static void carry(const struct statement_meter *m, const struct meter_tab *t, enum statement_kind kind)
{
    const uint64_t balance = t->key->balance, held = (uint64_t)t->rent + t->key->deposits + t->key->escrow;
    const bool joins = kind == STATEMENT_PART_JOINED;
    const struct statement_line line = {.kind = kind,
                                        .time_ms = m->now_ms,
                                        .units = balance + held,
                                        .rate = m->rate,
                                        .balance_change = joins ? balance : -(dsdn_u128)balance,
                                        .held_change = joins ? held : -(dsdn_u128)held};
    if (line.units) statement_add(meter_sheet(t), &line, UINT64_MAX);
}

static void open_tab(struct statement_meter *m, struct meter_tab *t, uint64_t time_ms)
{
    t->is_open = true;
    meter_begin_storage(m, t, time_ms);
    if (t->has_work) strcpy(meter_sheet(t)->label, STATEMENT_WORK_LABEL);
}

static void open_if_tied(struct statement_meter *m, struct meter_tab *t)
{
    if (m->stage != METER_WITHIN || t->is_open || !is_tied(t)) return;
    open_tab(m, t, m->now_ms);
    carry(m, t, STATEMENT_PART_JOINED);
}

static void close_unless_tied(struct statement_meter *m, struct meter_tab *t)
{
    if (!t->is_open || is_tied(t)) return;
    meter_bill_storage(m, t, m->now_ms, m->now_ms);
    carry(m, t, STATEMENT_PART_LEFT);
    t->is_open = false;
}

void meter_open_period(struct statement_meter *m)
{
    m->stage = METER_WITHIN;
    for (size_t i = 0; i < m->tab_cnt; i++) {
        struct meter_tab *t = m->tabs[i];
        if (!is_tied(t)) continue;
        open_tab(m, t, m->period.start_ms);
        meter_sheet(t)->opening = position_of(m, t->key, m->period.start_ms);
    }
}

void meter_close_period(struct statement_meter *m, uint64_t time_ms)
{
    m->stage = METER_OVER;
    for (size_t i = 0; i < m->tab_cnt; i++) {
        struct meter_tab *t = m->tabs[i];
        if (!t->is_open) continue;
        t->is_open = false;
        meter_sheet(t)->closing = position_of(m, t->key, time_ms);
        meter_list_stock(t);
    }
}

/* ---- tabs ---- */

static struct meter_tab *new_tab(struct statement_meter *m, struct meter_key *account, struct meter_key *key,
                                 struct statement *statement, size_t part)
{
    struct meter_tab *t = key ? calloc(1, sizeof *t) : NULL;
    if (!t || !ARRAY_ADD(m->tabs, m->tab_cnt, m->tab_cap, t)) {
        free(t);
        m->no_memory = true;
        return NULL;
    }
    *t = (struct meter_tab){
        .key = key, .account = account, .next = key->tabs, .statement = statement, .part = part};
    key->tabs = t;
    return t;
}

void meter_add_tabs(struct statement_meter *m, struct meter_key *account, struct statement *statement)
{
    for (size_t part = 0; part <= statement->part_cnt; part++) {
        struct meter_key *key = part ? meter_need(m, &m->keys, statement->parts[part - 1].owner) : account;
        if (key && key->tabs && key->tabs->account == account) continue; /* it was named twice */
        struct meter_tab *t = new_tab(m, account, key, statement, part);
        if (!t) return;
        if (!part) account->own = t;
        t->is_named = true;
        open_if_tied(m, t);
    }
}

/* NULL if the account's statement is not wanted, or the key is the account. */
static struct meter_tab *need_tab(struct statement_meter *m, const uint8_t account_id[32],
                                  const uint8_t key_id[32])
{
    struct meter_key *account = m->wants_all ? meter_key(m, account_id) : meter_find(&m->keys, account_id);
    struct meter_key *key = account && account->own ? meter_key(m, key_id) : NULL;
    if (!key || key == account) return NULL;
    for (struct meter_tab *t = key->tabs; t; t = t->next)
        if (t->account == account) return t;
    struct statement *statement = account->own->statement;
    return statement_add_part(statement, key_id, "")
               ? new_tab(m, account, key, statement, statement->part_cnt)
               : NULL;
}

/* ---- ties ---- */

/* Any other key that stores something chooses a payer with its first write, or chooses to have none. */
static bool may_hold_work(const struct dsdn_state *s, const uint8_t key[32])
{
    const uint32_t row = dsdn_lease_find(s, key);
    return row != DSDN_NO_ROW && !dsdn_lease_at(s, row)->drawn_ms &&
           dsdn_zero32(dsdn_lease_at(s, row)->fixed_for);
}

static struct meter_tab *tie_work(struct statement_meter *m, const uint8_t account[32], const uint8_t key[32])
{
    struct meter_tab *t = may_hold_work(m->s, key) ? need_tab(m, account, key) : NULL;
    if (!t) return NULL;
    t->has_work = true;
    open_if_tied(m, t);
    return t;
}

static void tie_by_workload(struct statement_meter *m, uint32_t row)
{
    if (!dsdn_table_live(&m->s->tables[dsdn_TABLE_workload], row)) return;
    const struct dsdn_row_workload *w = dsdn_workload_at(m->s, row);
    const uint32_t program = dsdn_zero32(w->model) ? dsdn_object_find(m->s, w->module) : DSDN_NO_ROW;
    if (program != DSDN_NO_ROW) (void)tie_work(m, w->submitter, dsdn_object_at(m->s, program)->owner);
}

static bool is_transfer_to(const struct dsdn_prepared *batch, uint32_t i, const uint8_t key[32])
{
    const struct dsdn_op *op = meter_applied(batch, i, dsdn_EVENT_transfer);
    struct dsdn_ev_transfer e;
    return op && dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) &&
           dsdn_equal32(e.to, key);
}

/* Rent for a key that pays its own fees is a gift.  Where there are no fees, the key gets no tokens. */
static void tie_by_funding(struct statement_meter *m, const struct dsdn_prepared *batch,
                           const struct dsdn_prepared_bundle *b)
{
    for (uint32_t i = b->first_op, end = i + b->op_cnt; i < end; i++) {
        const struct dsdn_op *op = meter_applied(batch, i, dsdn_EVENT_rent_paid);
        struct dsdn_ev_rent_paid e;
        if (!op || !dsdn_decode_rent_paid(op->payload, op->payload + op->len, op->version, &e)) continue;
        if (dsdn_chain_balance(m->s, e.owner) && !(i + 1 < end && is_transfer_to(batch, i + 1, e.owner)))
            continue;
        struct meter_tab *t = tie_work(m, b->bundle.author, e.owner);
        if (t) t->funded_ms = m->now_ms;
    }
}

static void tie_by_lease(struct statement_meter *m, const struct dsdn_row_lease *lease)
{
    struct meter_tab *t = dsdn_zero32(lease->payer) ? NULL : need_tab(m, lease->payer, lease->owner);
    if (!t) return;
    t->renews = true;
    open_if_tied(m, t);
}

void meter_tie(struct statement_meter *m, const struct dsdn_prepared *batch, bool is_new_day)
{
    const struct dsdn_table *leases = &m->s->tables[dsdn_TABLE_lease],
                            *workloads = &m->s->tables[dsdn_TABLE_workload];
    for (size_t i = 0; is_new_day && i < m->tab_cnt; i++)
        m->tabs[i]->has_work &= m->tabs[i]->funded_ms && m->tabs[i]->funded_ms + METER_DAY_MS > m->now_ms;
    for (uint32_t i = 0; i < (is_new_day ? workloads->row_end : workloads->dirty_cnt); i++)
        tie_by_workload(m, is_new_day ? i : workloads->dirty_rows[i]);
    for (uint32_t i = 0; batch && i < batch->bundle_cnt; i++) tie_by_funding(m, batch, &batch->bundles[i]);
    for (uint32_t i = 0; i < leases->dirty_cnt; i++)
        if (dsdn_table_live(leases, leases->dirty_rows[i]))
            tie_by_lease(m, dsdn_lease_at(m->s, leases->dirty_rows[i]));
}

void meter_untie(struct statement_meter *m, bool is_new_day)
{
    const struct dsdn_table *leases = &m->s->tables[dsdn_TABLE_lease];
    for (uint32_t i = 0; i < leases->dirty_cnt; i++) {
        if (!dsdn_table_live(leases, leases->dirty_rows[i])) continue;
        const struct meter_key *key = meter_find(&m->keys, dsdn_lease_at(m->s, leases->dirty_rows[i])->owner);
        for (struct meter_tab *t = key ? key->tabs : NULL; t; t = t->next) {
            t->renews &= dsdn_equal32(key->lease.payer, t->account->id);
            t->has_work &= !key->lease.drawn_ms;
            close_unless_tied(m, t);
        }
    }
    for (size_t i = 0; is_new_day && i < m->tab_cnt; i++) close_unless_tied(m, m->tabs[i]);
}

bool meter_may_lack_ties(const struct statement_meter *m)
{
    DSDN_HASH_TABLE_EACH(each, &m->keys.table) {
        const struct meter_key *key = each.item;
        if (may_hold_work(m->s, key->id) && (!key->own || m->account_cnt > 1)) return true;
    }
    return false;
}

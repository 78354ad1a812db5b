/* postings.c: turns movements of tokens, and the events of runs, into lines.
 *
 * Each end of a movement is a purse of some key, or lies outside all statements.  A movement between two
 * purses of one key is one line.  Any other is a line for the key that pays, and one for the key that gets.
 * Reasons only choose the kind of a line, so a reason that is new here still gets one. */
#include "views/statement/private.h"

#include "log/read_memo.h"
#include "roles/amount.h"
#include "roles/chain/books.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "roles/work/tariff.h"

#include <stdlib.h>

enum purse { OUTSIDE, BALANCE, RENT, DEPOSITS, ESCROW, LOCK, STAKE };

struct end {
    enum purse purse;
    struct meter_key *key; /* NULL: outside, or stake */
    enum { OF_NOTHING, OF_RUN, OF_SLOT } subject_type;
    uint8_t subject[32];
    struct meter_receipt *receipt;
};

struct posting {
    struct statement_meter *meter;
    const struct dsdn_prepared *batch;
    const struct dsdn_movement *movement;
    const struct dsdn_prepared_bundle *transaction; /* NULL: a deadline, a migration or the genesis */
    struct end from, to;
};

/* ---- the ends ---- */

static bool is_named(const struct dsdn_holder *holder, const char *name)
{
    return strcmp(holder->kind->name, name) == 0;
}

static bool is_for(const struct posting *p, const char *reason)
{
    return strcmp(p->movement->reason, reason) == 0;
}

static enum purse purse_of(const struct dsdn_holder *holder)
{
    static const struct {
        const char *name;
        enum purse purse;
    } purses[] = {{"fees", OUTSIDE},         {"lease", RENT},      {"row_deposits", DEPOSITS},
                  {"workload", ESCROW},      {"order", ESCROW},    {"contract", ESCROW},
                  {"stake", STAKE},          {"unbonding", STAKE}, {"delegations", STAKE},
                  {"challenge_bond", STAKE}, {"bid_bond", STAKE},  {"vote_bond", STAKE},
                  {"proposal", STAKE}};
    if (holder->kind == &dsdn_books_account) return BALANCE;
    if (holder->kind == &dsdn_books_treasury) return OUTSIDE;
    for (size_t i = 0; i < sizeof purses / sizeof *purses; i++)
        if (is_named(holder, purses[i].name))
            return purses[i].purse == RENT && !dsdn_zero32(holder->subject) ? LOCK : purses[i].purse;
    return OUTSIDE;
}

static struct end end_of(struct statement_meter *m, const struct dsdn_holder *holder)
{
    struct end e = {.purse = purse_of(holder)};
    if (e.purse != OUTSIDE && e.purse != STAKE) e.key = meter_key(m, holder->owner);
    if (e.purse == ESCROW && !is_named(holder, "order")) {
        e.subject_type = is_named(holder, "workload") ? OF_RUN : OF_SLOT;
        memcpy(e.subject, holder->subject, 32);
    }
    if (e.purse == OUTSIDE && is_named(holder, "receipt"))
        e.receipt = meter_find(&m->receipts, holder->subject);
    if (!e.receipt) return e;
    e.purse = ESCROW;
    e.key = e.receipt->payer;
    e.subject_type = e.receipt->is_of_contract ? OF_SLOT : OF_RUN;
    memcpy(e.subject, e.receipt->subject, 32);
    return e;
}

static void add_receipt(struct statement_meter *m, const uint8_t id[32], struct meter_key *payer,
                        const uint8_t subject[32], bool is_of_contract)
{
    struct meter_receipt *r = payer ? meter_need(m, &m->receipts, id) : NULL;
    if (!r) return;
    r->payer = payer;
    r->is_of_contract = is_of_contract;
    memcpy(r->subject, subject, 32);
}

/* The books give a receipt to its node.  Its row may be gone by the end of the batch that pays it. */
static void note_receipt(const struct posting *p)
{
    struct statement_meter *m = p->meter;
    const uint8_t *id = p->movement->to.subject;
    if (!is_named(&p->movement->to, "receipt")) return;
    if (p->from.purse == ESCROW)
        add_receipt(m, id, p->from.key, p->from.subject, p->from.subject_type == OF_SLOT);
    const uint32_t row = p->batch ? DSDN_NO_ROW : dsdn_receipt_find(m->s, id);
    const struct dsdn_row_receipt *r = row == DSDN_NO_ROW ? NULL : dsdn_receipt_at(m->s, row);
    if (r && r->kind == DSDN_RECEIPT_COMPUTE)
        add_receipt(m, id, meter_key(m, r->payer), r->workload, dsdn_equal32(r->commitment, r->workload));
}

/* `units` is in two's complement. */
static void change_purse(struct statement_meter *m, const struct end *e, uint64_t units)
{
    if (!e->key) return;
    if (e->purse == BALANCE) e->key->balance += units;
    if (e->purse == DEPOSITS) e->key->deposits += units;
    if (e->purse == ESCROW) e->key->escrow += units;
    if (!e->receipt || (e->receipt->left += units)) return;
    dsdn_hash_table_remove(&m->receipts.table, e->receipt->id, 32, (uintptr_t)e->receipt);
    free(e->receipt);
}

/* ---- what a line says ---- */

struct draft {
    struct statement_line line;
    enum { ALONE, WITH_BATCH, WITH_DAY } merges;
};

static void set_text(struct statement_line *line, const char *text)
{
    (void)snprintf(line->text, sizeof line->text, "%s", text);
}

static void set_node(struct statement_line *line, const struct dsdn_state *s, const uint8_t id[32])
{
    const uint32_t row = dsdn_node_find(s, id);
    if (row != DSDN_NO_ROW)
        report_name(dsdn_node_at(s, row)->label, dsdn_node_at(s, row)->label_len, line->text);
}

static void set_transaction(struct statement_line *line, const struct posting *p)
{
    if (p->transaction)
        dsdn_bundle_message(p->batch->batch.header.genesis, &p->transaction->bundle, line->id);
}

static void set_subject(struct statement_line *line, const struct end *e)
{
    if (e->subject_type != OF_NOTHING)
        memcpy(e->subject_type == OF_RUN ? line->run : line->slot, e->subject, 32);
}

/* What the amount buys at a price. */
static void set_quantity(struct statement_line *line, enum statement_measure measure, uint64_t price)
{
    if (price)
        line->quantity = (struct statement_quantity){
            measure, line->units * statement_measure_size(measure) / price, price};
}

static void set_slot_hours(struct statement_line *line, const struct dsdn_state *s)
{
    const uint32_t row = dsdn_zero32(line->slot) ? DSDN_NO_ROW : dsdn_contract_find(s, line->slot);
    if (row != DSDN_NO_ROW) set_quantity(line, MEASURE_SLOT, dsdn_contract_at(s, row)->price);
}

static const struct dsdn_op *cause_of(const struct posting *p, uint32_t event)
{
    return p->movement->cause == DSDN_CAUSE_EVENT ? meter_applied(p->batch, p->movement->number, event)
                                                  : NULL;
}

static bool is_by(const struct posting *p, const struct meter_key *key)
{
    return p->transaction && dsdn_equal32(p->transaction->bundle.author, key->id);
}

static bool is_download(const struct posting *p)
{
    const struct dsdn_op *op = is_for(p, "transfer") ? cause_of(p, dsdn_EVENT_transfer) : NULL;
    struct dsdn_ev_transfer e;
    return op && dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) && e.memo_hash &&
           dsdn_equal32(e.memo_hash, dsdn_read_memo);
}

/* ---- the kinds ---- */

/* Only the renewal of a contract has a fee and no transaction. */
static void as_fee(struct draft *d, const struct posting *p)
{
    d->line.kind = STATEMENT_FEE;
    set_text(&d->line, "contract");
    if (!is_by(p, p->from.key)) return;
    const struct dsdn_op *op = p->batch->ops + p->transaction->first_op;
    op += op->event == dsdn_EVENT_fee_offered && p->transaction->op_cnt > 1;
    set_transaction(&d->line, p);
    set_text(&d->line, op->event < dsdn_event_table.event_cnt ? dsdn_event_table.events[op->event].name : "");
    d->merges = WITH_BATCH;
}

static void as_download(struct draft *d, const struct posting *p, enum statement_kind kind)
{
    d->line.kind = kind;
    d->merges = WITH_DAY;
    set_text(&d->line, "download");
    if (kind == STATEMENT_FEE) memcpy(d->line.id, p->movement->to.owner, 32);
    set_quantity(&d->line, MEASURE_SENT, dsdn_network_price(p->meter->s));
}

static void as_rent(struct draft *d, const struct posting *p, enum statement_kind kind,
                    const struct meter_key *owner)
{
    d->line.kind = kind;
    if (cause_of(p, dsdn_EVENT_payer_set)) {
        set_text(&d->line, "change of payer");
    } else if (!p->transaction) {
        set_text(&d->line, "renewal");
    } else {
        set_transaction(&d->line, p);
        if (!is_by(p, owner)) address_text(p->transaction->bundle.author, d->line.text);
    }
}

/* The rent of a lock cannot be withdrawn, so it is a cost at once. */
static void as_lock(struct draft *d, const struct posting *p)
{
    const struct dsdn_state *s = p->meter->s;
    const struct dsdn_op *op = cause_of(p, dsdn_EVENT_object_locked);
    struct dsdn_ev_object_locked e;
    d->line.kind = STATEMENT_STORAGE;
    set_text(&d->line, "lock");
    set_quantity(&d->line, MEASURE_STORED, dsdn_storage_price(s));
    if (!op || !dsdn_decode_object_locked(op->payload, op->payload + op->len, op->version, &e)) return;
    const uint32_t object = dsdn_query_object(s, p->from.key->id, e.object);
    if (object != DSDN_NO_ROW) meter_bucket_of(dsdn_object_at(s, object), d->line.bucket);
}

/* A receipt is paid in shares, which make one line. */
static void as_compute(struct draft *d, const struct posting *p)
{
    d->line.kind = STATEMENT_COMPUTE;
    memcpy(d->line.id, p->movement->from.subject, 32);
    set_text(&d->line, p->from.receipt ? "" : p->movement->reason);
    if (!p->from.receipt) return;
    set_node(&d->line, p->meter->s, p->movement->from.owner);
    d->merges = WITH_BATCH;
}

static bool is_on_statement(const struct meter_key *key, const struct meter_tab *t)
{
    for (const struct meter_tab *its = key->tabs; its; its = its->next)
        if (its->account == t->account) return its->is_open;
    return false;
}

/* Between the keys of two people, or of one. */
static void as_transfer(struct draft *d, const struct posting *p, const struct meter_tab *t,
                        const struct end *other)
{
    const bool is_internal = is_on_statement(other->key, t);
    if (other == &p->to)
        d->line.kind = is_internal ? STATEMENT_INTERNAL_OUT : STATEMENT_PAYMENT;
    else
        d->line.kind = is_internal ? STATEMENT_INTERNAL_IN : STATEMENT_INCOME;
    set_transaction(&d->line, p);
    address_text(other->key->id, d->line.text);
}

static void as_daily(struct draft *d, enum statement_kind kind, const char *text)
{
    d->line.kind = kind;
    d->merges = WITH_DAY;
    set_text(&d->line, text);
}

/* False: the movement is not within one key.  A node's operator can earn from his own escrow. */
static bool draft_within(struct draft *d, const struct posting *p)
{
    const enum purse from = p->from.purse, to = p->to.purse;
    if (p->from.key != p->to.key || (from == ESCROW && to == BALANCE && !is_for(p, "refund"))) return false;
    if (from == BALANCE && to == LOCK) {
        as_lock(d, p);
    } else if (from == LOCK) {
        d->line.kind = STATEMENT_REFUND;
        set_text(&d->line, "lock");
    } else if (from == RENT || to == RENT) {
        as_rent(d, p, to == RENT ? STATEMENT_RENT_PAID : STATEMENT_RENT_WITHDRAWN, p->to.key);
    } else if (from == DEPOSITS || to == DEPOSITS) {
        as_daily(d, to == DEPOSITS ? STATEMENT_DEPOSIT : STATEMENT_DEPOSIT_RETURNED, "");
    } else if (from == BALANCE || to == BALANCE) {
        d->line.kind = to == ESCROW ? STATEMENT_ESCROW : STATEMENT_ESCROW_RETURNED;
        set_transaction(&d->line, p);
        set_text(&d->line, (to == ESCROW ? &p->movement->to : &p->movement->from)->kind->name);
    } else if (p->to.receipt) {
        d->line.kind = STATEMENT_BILLED;
        memcpy(d->line.id, p->to.receipt->id, 32);
        set_node(&d->line, p->meter->s, p->movement->to.owner);
    }
    return true;
}

static void draft_paid(struct draft *d, const struct posting *p, const struct meter_tab *t)
{
    if (p->from.purse == ESCROW)
        as_compute(d, p);
    else if (p->from.purse == RENT && p->to.purse == BALANCE)
        as_rent(d, p, STATEMENT_RENT_WITHDRAWN, p->from.key);
    else if (p->from.purse != BALANCE)
        return; /* nodes collect rent that was billed when it was used */
    else if (is_download(p))
        as_download(d, p, STATEMENT_FEE);
    else if (is_for(p, "gas") || strstr(p->movement->reason, "_fee"))
        as_fee(d, p);
    else if (p->to.key)
        as_transfer(d, p, t, &p->to);
    else if (p->to.purse == STAKE)
        as_daily(d, STATEMENT_STAKE, p->movement->to.kind->name);
    else
        as_daily(d, STATEMENT_PENALTY, p->movement->reason);
}

static void draft_received(struct draft *d, const struct posting *p, const struct meter_tab *t)
{
    if (p->to.purse == RENT && p->from.purse == BALANCE)
        as_rent(d, p, STATEMENT_RENT_PAID, p->to.key);
    else if (p->to.purse == RENT)
        as_daily(d, STATEMENT_REFUND, ""); /* a receipt that was not claimed, before protocol 3.0.0 */
    else if (p->to.purse != BALANCE)
        return; /* somebody else has added to a lock */
    else if (is_download(p))
        as_download(d, p, STATEMENT_EARNING);
    else if (p->from.key && p->from.purse != ESCROW)
        as_transfer(d, p, t, &p->from);
    else if (p->from.purse == STAKE && !is_for(p, "award"))
        as_daily(d, STATEMENT_STAKE_RETURNED, p->movement->from.kind->name);
    else
        as_daily(d, is_for(p, "genesis") || is_for(p, "grant") ? STATEMENT_INCOME : STATEMENT_EARNING,
                 p->movement->reason);
}

/* ---- lines ---- */

static void count_end(struct statement_line *line, struct meter_tab *t, const struct end *e, dsdn_u128 change)
{
    if (e->purse == BALANCE) line->balance_change += change;
    if (e->purse == RENT || e->purse == DEPOSITS || e->purse == ESCROW) line->held_change += change;
    if (e->purse == RENT) t->rent += (int64_t)change;
    set_subject(line, e);
}

static struct draft new_draft(const struct posting *p)
{
    const struct statement_meter *m = p->meter;
    return (struct draft){
        .line = {
            .kind = STATEMENT_KINDS, .time_ms = m->now_ms, .units = p->movement->amount, .rate = m->rate}};
}

static void enter(const struct posting *p, struct meter_tab *t, struct draft *d, bool pays, bool gets)
{
    const uint64_t now_ms = p->meter->now_ms;
    const uint64_t from_ms[] = {
        [ALONE] = UINT64_MAX, [WITH_BATCH] = now_ms, [WITH_DAY] = now_ms - (now_ms % METER_DAY_MS)};
    if (d->line.kind == STATEMENT_KINDS) return;
    if (pays) count_end(&d->line, t, &p->from, -(dsdn_u128)d->line.units);
    if (gets) count_end(&d->line, t, &p->to, d->line.units);
    if (d->line.kind == STATEMENT_COMPUTE || d->line.kind == STATEMENT_BILLED)
        set_slot_hours(&d->line, p->meter->s);
    statement_add(meter_sheet(t), &d->line, from_ms[d->merges]);
}

static void note_contract(const struct posting *p, const struct meter_tab *t)
{
    const struct dsdn_state *s = p->meter->s;
    struct statement_line line = new_draft(p).line;
    line.kind = STATEMENT_RENTED;
    set_subject(&line, &p->to);
    set_slot_hours(&line, s);
    const uint32_t row = dsdn_contract_find(s, line.slot);
    if (row != DSDN_NO_ROW) memcpy(line.id, dsdn_contract_at(s, row)->node, 32);
    set_node(&line, s, line.id);
    statement_add(meter_sheet(t), &line, UINT64_MAX);
}

static void post_lines(const struct posting *p)
{
    for (struct meter_tab *t = p->from.key ? p->from.key->tabs : NULL; t; t = t->next) {
        if (!t->is_open) continue;
        struct draft d = new_draft(p);
        const bool is_within = draft_within(&d, p);
        if (!is_within) draft_paid(&d, p, t);
        enter(p, t, &d, true, is_within);
    }
    for (struct meter_tab *t = p->to.key ? p->to.key->tabs : NULL; t; t = t->next) {
        if (!t->is_open) continue;
        struct draft d = new_draft(p);
        if (p->to.subject_type == OF_SLOT && !p->to.receipt) note_contract(p, t);
        if (draft_within(&d, p)) continue;
        draft_received(&d, p, t);
        enter(p, t, &d, false, true);
    }
}

static const struct dsdn_prepared_bundle *transaction_of(const struct dsdn_prepared *batch,
                                                         const struct dsdn_movement *movement)
{
    uint32_t bundle = movement->number, event;
    if (movement->cause == DSDN_CAUSE_EVENT)
        dsdn_prepared_position(batch, movement->number, &bundle, &event);
    else if (movement->cause != DSDN_CAUSE_TRANSACTION)
        return NULL;
    return batch->bundles[bundle].bundle.kind == DSDN_BUNDLE_AUTHORITY ? NULL : &batch->bundles[bundle];
}

void meter_post(struct statement_meter *m, const struct dsdn_prepared *batch,
                const struct dsdn_movement *movement)
{
    struct posting p = {.meter = m, .batch = batch, .movement = movement, .from = end_of(m, &movement->from)};
    note_receipt(&p);
    p.to = end_of(m, &movement->to);
    if ((p.from.key && p.from.key->tabs) || (p.to.key && p.to.key->tabs)) {
        p.transaction = transaction_of(batch, movement);
        post_lines(&p);
    }
    change_purse(m, &p.to, movement->amount);
    change_purse(m, &p.from, -movement->amount);
}

/* ---- runs ---- */

static void note_for_submitter(const struct statement_meter *m, const struct dsdn_row_workload *w,
                               struct statement_line *line)
{
    const struct meter_key *key = meter_find(&m->keys, w->submitter);
    line->time_ms = m->now_ms;
    line->rate = m->rate;
    memcpy(line->run, w->workload, 32);
    for (const struct meter_tab *t = key ? key->tabs : NULL; t; t = t->next)
        if (t->is_open) statement_add(meter_sheet(t), line, UINT64_MAX);
}

/* A commitment that the other nodes of the workload contradict is applied too, but is no result. */
static void note_result(const struct statement_meter *m, const struct dsdn_op *op)
{
    struct dsdn_ev_execution_committed e;
    if (!dsdn_decode_execution_committed(op->payload, op->payload + op->len, op->version, &e)) return;
    const uint32_t row = dsdn_workload_find(m->s, e.workload);
    const struct dsdn_row_workload *w = row == DSDN_NO_ROW ? NULL : dsdn_workload_at(m->s, row);
    if (!w || w->done_ms != m->now_ms) return;
    struct statement_line line = {.kind = STATEMENT_RUN,
                                  .quantity = {MEASURE_TIME, dsdn_capped_sub(w->done_ms, w->assigned_ms), 0},
                                  .steps = e.instructions};
    memcpy(line.id, w->node, 32);
    memcpy(line.slot, w->contract, 32);
    set_node(&line, m->s, w->node);
    note_for_submitter(m, w, &line);
}

static void note_resources(const struct statement_meter *m, const struct dsdn_op *op)
{
    static const enum statement_measure measures[DSDN_TARIFF_LINES] = {[DSDN_TARIFF_CYCLES] = MEASURE_CYCLES,
                                                                       [DSDN_TARIFF_MEMORY] = MEASURE_MEMORY,
                                                                       [DSDN_TARIFF_NETWORK] = MEASURE_SENT,
                                                                       [DSDN_TARIFF_GPU] = MEASURE_GPU};
    struct dsdn_ev_usage_proof_submitted e;
    struct dsdn_tariff_line used[DSDN_TARIFF_LINES];
    if (!dsdn_decode_usage_proof_submitted(op->payload, op->payload + op->len, op->version, &e)) return;
    const uint32_t row = dsdn_workload_find(m->s, e.workload);
    if (row == DSDN_NO_ROW || dsdn_workload_at(m->s, row)->pricing != DSDN_PRICING_TARIFF) return;
    dsdn_tariff_lines(m->s, &e, used);
    for (size_t i = 0; i < DSDN_TARIFF_LINES; i++) {
        struct statement_line line = {.kind = STATEMENT_METERED,
                                      .units = dsdn_mul_div(used[i].used, used[i].price, used[i].per),
                                      .quantity = {measures[i], used[i].used, used[i].price}};
        if (used[i].used) note_for_submitter(m, dsdn_workload_at(m->s, row), &line);
    }
}

void meter_note_runs(struct statement_meter *m, const struct dsdn_prepared *batch)
{
    for (uint32_t i = 0; m->stage == METER_WITHIN && i < batch->op_cnt; i++) {
        if (meter_applied(batch, i, dsdn_EVENT_execution_committed)) note_result(m, &batch->ops[i]);
        if (meter_applied(batch, i, dsdn_EVENT_usage_proof_submitted)) note_resources(m, &batch->ops[i]);
    }
}

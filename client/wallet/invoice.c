/* invoice.c: the lines of a month's invoice, and of its delegation rewards.  They depend on the log alone.
 *
 * Payments are taken from the movements of each step, so they are those of `dsdn-replay statement`.  Each key that the account pays
 * for has a tab, which fills one part of the invoice. */
#include "client/wallet/history.h"

#include "roles/amount.h"
#include "roles/chain/books.h"
#include "roles/delegation/queries.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"
#include "sinks/transfer/credit.h"
#include "statemachine/partial.h"
#include "views/account.h"

#include <stdlib.h>

enum { DAY_MS = 86400000 };

struct leaving {
    struct dsdn_row_undelegation row;
    uint64_t value;
};

struct tab {
    struct statement *lines;
    uint64_t funded; /* unused rent at the start of the day, plus what was paid in and less what was withdrawn since */
    bool is_open;
    bool follows_payer; /* it is open only while its lease renews from the account */
};

struct collector {
    struct statement *statement;
    struct tier_meter *tiers; /* of an invoice */
    bool begun, pruned;
    uint64_t day_end_ms; /* of the day whose storage is being measured */
    struct dsdn_buffer tabs; /* struct tab: the owner's, and then one for each part */
    uint32_t known_cnt;  /* delegations, with their rewards so far */
    struct {
        uint8_t validator[32];
        int64_t rewards;
    } known[DSDN_DELEGATIONS_MAX];
    struct dsdn_buffer leaving; /* struct leaving, for each undelegation after the previous step */
};

static void add(struct statement *m, const struct dsdn_state *s, enum statement_kind kind, uint64_t time_ms, uint64_t units, const uint8_t *id,
                struct dsdn_view text, uint64_t merges_from_ms)
{
    struct statement_line line = {.kind = kind, .time_ms = time_ms, .units = units, .rate = usd_rate_of(s, time_ms)};
    if (id) memcpy(line.id, id, 32);
    if (text.len) report_name(text.bytes, text.len, line.text);
    if (units) statement_add(m, &line, merges_from_ms);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

/* ---- the costs of one key ---- */

static uint64_t time_of(const struct wallet_step *step)
{
    return step->batch->batch.header.time_ms;
}

static uint64_t unused_rent(const struct tab *t, const struct dsdn_state *s, uint64_t time_ms)
{
    struct dsdn_lease_now lease;
    return dsdn_rent_lease(s, t->lines->owner, time_ms, &lease) ? lease.left : 0;
}

/* Storage costs what the prepaid rent has lost.  It can gain when a lock ends, or before protocol 3.0.0 when a node does not claim a receipt. */
static void bill_storage(struct tab *t, const struct dsdn_state *s, uint64_t until_ms, uint64_t dated_ms)
{
    uint64_t left = unused_rent(t, s, until_ms);
    int64_t used = (int64_t)(t->funded - left);
    add(t->lines, s, used < 0 ? STATEMENT_REFUND : STATEMENT_STORAGE, dated_ms, (uint64_t)(used < 0 ? -used : used), NULL, view_of(""), UINT64_MAX);
    t->funded = left;
}

static void bill_receipt(struct tab *t, const struct wallet_step *step, const uint8_t key[32])
{
    const struct dsdn_state *s = step->state;
    uint32_t row = dsdn_receipt_find(s, key);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    if (r->kind != DSDN_RECEIPT_COMPUTE || r->state != DSDN_RECEIPT_PAID || !dsdn_equal32(r->payer, t->lines->owner)) return;
    uint32_t node = dsdn_node_find(s, r->node);
    const struct dsdn_row_node *n = node == DSDN_NO_ROW ? NULL : dsdn_node_at(s, node);
    add(t->lines, s, STATEMENT_COMPUTE, r->paid_ms, r->paid, key, n ? (struct dsdn_view){n->label, n->label_len} : view_of(""), UINT64_MAX);
}

/* Only the renewal of a contract has a fee and no transaction. */
static void bill_fee(struct tab *t, const struct wallet_step *step)
{
    if (!step->own) {
        add(t->lines, step->state, STATEMENT_FEE, time_of(step), step->fee, NULL, view_of("contract"), UINT64_MAX);
        return;
    }
    const struct dsdn_op *op = step->batch->ops + step->own->first_op;
    uint8_t id[32];
    op += op->event == dsdn_EVENT_fee_offered && step->own->op_cnt > 1;
    dsdn_bundle_message(step->batch->batch.header.genesis, &step->own->bundle, id);
    add(t->lines, step->state, STATEMENT_FEE, time_of(step), step->fee, id, view_of(dsdn_event_table.events[op->event].name), time_of(step));
}

/* NULL unless the step is an event of that kind that was applied. */
static const struct dsdn_op *applied(const struct wallet_step *step, uint32_t event)
{
    if (step->step->kind != DSDN_STEP_EVENT || step->step->outcome != DSDN_OUTCOME_OK) return NULL;
    const struct dsdn_op *op = &step->batch->ops[step->step->number];
    return op->event == event ? op : NULL;
}

static void credit(struct tab *t, const struct wallet_step *step, enum statement_kind kind, uint64_t units)
{
    uint8_t id[32] = {0};
    char payer[ADDRESS_TEXT_LEN];
    const char *text = "renewal";
    if (applied(step, dsdn_EVENT_payer_set)) {
        text = "change of payer";
    } else if (step->running) {
        dsdn_bundle_message(step->batch->batch.header.genesis, &step->running->bundle, id);
        text = step->own ? "" : address_text(step->running->bundle.author, payer);
    }
    add(t->lines, step->state, kind, time_of(step), units, id, view_of(text), UINT64_MAX);
    t->funded += kind == STATEMENT_RENT_PAID ? units : -units;
}

static bool holds(const struct tab *t, const struct dsdn_holder *holder, const char *kind)
{
    return dsdn_equal32(holder->owner, t->lines->owner) && strcmp(holder->kind->name, kind) == 0;
}

/* The rent of a lock cannot be withdrawn, so it is a cost at once. */
static void bill_movement(struct tab *t, const struct wallet_step *step, const struct dsdn_movement *m)
{
    const bool prepays = m->from.kind == &dsdn_books_account && holds(t, &m->to, "lease");
    if (prepays && !dsdn_zero32(m->to.subject))
        add(t->lines, step->state, STATEMENT_STORAGE, time_of(step), m->amount, NULL, view_of("lock"), UINT64_MAX);
    else if (prepays)
        credit(t, step, STATEMENT_RENT_PAID, m->amount);
    else if (m->to.kind == &dsdn_books_account && holds(t, &m->from, "lease"))
        credit(t, step, STATEMENT_RENT_WITHDRAWN, m->amount);
    else if (holds(t, &m->from, "workload") && (strcmp(m->reason, "royalty") == 0 || strcmp(m->reason, "forfeit") == 0))
        add(t->lines, step->state, STATEMENT_COMPUTE, time_of(step), m->amount, m->from.subject, view_of(m->reason), UINT64_MAX);
}

/* One line for each node and day. */
static void bill_download(struct tab *t, const struct wallet_step *step, uint64_t day_ms)
{
    const struct dsdn_op *op = step->own ? applied(step, dsdn_EVENT_transfer) : NULL;
    struct dsdn_ev_transfer e;
    if (op && dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) && e.memo_hash &&
        dsdn_equal32(e.memo_hash, dsdn_read_memo))
        add(t->lines, step->state, STATEMENT_FEE, time_of(step), e.amount.units, e.to, view_of("download"), day_ms);
}

static void bill_key(struct tab *t, const struct wallet_step *step, uint64_t day_ms)
{
    const struct dsdn_op *op = applied(step, dsdn_EVENT_claim_submitted);
    struct dsdn_ev_claim_submitted claim;
    if (step->fee) bill_fee(t, step);
    for (size_t i = 0; i < step->movement_cnt; i++) bill_movement(t, step, &step->movements[i]);
    bill_download(t, step, day_ms);
    if (op && dsdn_decode_claim_submitted(op->payload, op->payload + op->len, op->version, &claim)) bill_receipt(t, step, claim.receipt);
    if (step->step->kind == DSDN_STEP_DEADLINE && step->step->number == DSDN_DEADLINE_claim_end)
        bill_receipt(t, step, step->step->key + offsetof(struct dsdn_sys_row_deadline, subject));
}

/* ---- the keys of an invoice ---- */

static size_t tab_cnt(const struct collector *c)
{
    return c->tabs.len / sizeof(struct tab);
}

/* Valid until a part is added. */
static struct tab *tab_at(const struct collector *c, size_t i)
{
    struct tab *t = (struct tab *)(void *)c->tabs.bytes + i;
    t->lines = i ? &c->statement->parts[i - 1] : c->statement;
    return t;
}

static bool add_tab(struct collector *c, bool follows_payer)
{
    const struct tab t = {.follows_payer = follows_payer};
    if (dsdn_buffer_add(&c->tabs, (const uint8_t *)&t, sizeof t, NULL)) c->statement->failed = true;
    return !c->statement->failed;
}

static void open_tab(struct tab *t, const struct dsdn_state *s, uint64_t time_ms)
{
    t->funded = unused_rent(t, s, time_ms);
    t->is_open = true;
}

static void follow_payer(struct collector *c, const struct dsdn_state *s, const struct dsdn_row_lease *lease, uint64_t time_ms)
{
    const bool is_ours = dsdn_equal32(lease->payer, c->statement->owner) && !dsdn_zero32(lease->payer);
    size_t i = 0;
    while (i < tab_cnt(c) && !dsdn_equal32(tab_at(c, i)->lines->owner, lease->owner)) i++;
    if (i == tab_cnt(c) && !(is_ours && statement_add_part(c->statement, lease->owner, "") && add_tab(c, true))) return;
    struct tab *t = tab_at(c, i);
    if (!t->follows_payer || t->is_open == is_ours) return;
    if (is_ours)
        open_tab(t, s, time_ms);
    else
        bill_storage(t, s, time_ms, time_ms);
    t->is_open = is_ours;
}

static void open_tabs(struct collector *c, const struct dsdn_state *s)
{
    const struct statement *m = c->statement;
    const struct dsdn_table *leases = dsdn_table_whole(s, dsdn_TABLE_lease);
    for (size_t i = 0; i <= m->part_cnt && add_tab(c, false); i++) open_tab(tab_at(c, i), s, m->start_ms);
    for (uint32_t row = 0; row < leases->row_end; row++)
        if (dsdn_table_live(leases, row) && dsdn_equal32(dsdn_lease_at(s, row)->payer, m->owner))
            follow_payer(c, s, dsdn_lease_at(s, row), m->start_ms);
}

static void bill_all_storage(struct collector *c, const struct dsdn_state *s, uint64_t until_ms, uint64_t dated_ms)
{
    for (size_t i = 0; i < tab_cnt(c); i++)
        if (tab_at(c, i)->is_open) bill_storage(tab_at(c, i), s, until_ms, dated_ms);
}

static void bill_step(void *self, const struct wallet_step *step)
{
    struct collector *c = self;
    const struct dsdn_op *op = applied(step, dsdn_EVENT_payer_set);
    struct dsdn_ev_payer_set e;
    if (!c->begun) return;
    for (size_t i = 0; step->movement_cnt && i < tab_cnt(c); i++) {
        struct tab *t = tab_at(c, i);
        const struct wallet_step its = wallet_step_of(step, t->lines->owner);
        if (t->is_open) bill_key(t, &its, c->day_end_ms - DAY_MS);
    }
    if (op && dsdn_decode_payer_set(op->payload, op->payload + op->len, op->version, &e))
        follow_payer(c, step->state, dsdn_lease_at(step->state, dsdn_lease_find(step->state, e.owner)), time_of(step));
}

static int by_owner(const void *a, const void *b)
{
    return memcmp(((const struct statement *)a)->owner, ((const struct statement *)b)->owner, 32);
}

/* Their order must not depend on who asks, or on the checkpoint. */
static void tidy_parts(struct statement *m)
{
    size_t cnt = 0;
    for (size_t i = 0; i < m->part_cnt; i++) {
        m->failed |= m->parts[i].failed;
        if (m->parts[i].cnt) m->parts[cnt++] = m->parts[i];
    }
    m->part_cnt = cnt;
    if (cnt) qsort(m->parts, cnt, sizeof *m->parts, by_owner);
}

/* ---- rewards ---- */

static int64_t known_rewards(const struct collector *c, const uint8_t validator[32])
{
    for (uint32_t i = 0; i < c->known_cnt; i++)
        if (dsdn_equal32(c->known[i].validator, validator)) return c->known[i].rewards;
    return 0;
}

static uint64_t epoch_start(const struct dsdn_state *s, uint64_t time_ms)
{
    uint64_t length_ms = dsdn_whole(DSDN_SETTING(s, validator_epoch_ms));
    return length_ms ? time_ms - time_ms % length_ms : time_ms;
}

/* Tokens that are unbonding earn nothing, but are slashed with their validator.  A row that is gone was paid out. */
static void note_unbonding_losses(struct collector *c, const struct dsdn_state *s, uint64_t time_ms)
{
    struct leaving known;
    struct dsdn_walk w;
    for (size_t at = 0; at < c->leaving.len; at += sizeof known) {
        memcpy(&known, c->leaving.bytes + at, sizeof known);
        uint32_t row = dsdn_undelegation_find(s, &known.row);
        uint64_t lost = row == DSDN_NO_ROW ? 0 : dsdn_capped_sub(known.value, dsdn_undelegation_value(s, dsdn_undelegation_at(s, row)));
        if (lost) add(c->statement, s, STATEMENT_LOSS, time_ms, lost, known.row.validator, dsdn_validator_name(s, known.row.validator), epoch_start(s, time_ms));
    }
    c->leaving.len = 0;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_undelegation], 0, c->statement->owner, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        known = (struct leaving){*dsdn_undelegation_at(s, row), dsdn_undelegation_value(s, dsdn_undelegation_at(s, row))};
        if (dsdn_buffer_add(&c->leaving, (const uint8_t *)&known, sizeof known, NULL)) c->statement->failed = true;
    }
}

/* Adds what has changed since the last call to the lines of the validator epoch.  The first call only takes note. */
static void note_rewards(struct collector *c, const struct dsdn_state *s, uint64_t time_ms)
{
    struct account_delegation list[DSDN_DELEGATIONS_MAX];
    uint32_t cnt = account_delegations(s, c->statement->owner, list);
    for (uint32_t i = 0; c->begun && i < cnt; i++) {
        const uint8_t *validator = list[i].row->validator;
        int64_t change = list[i].rewards - known_rewards(c, validator);
        if (!change) continue;
        add(c->statement, s, change < 0 ? STATEMENT_LOSS : STATEMENT_REWARD, time_ms, (uint64_t)(change < 0 ? -change : change), validator,
            dsdn_validator_name(s, validator), epoch_start(s, time_ms));
    }
    for (c->known_cnt = 0; c->known_cnt < cnt; c->known_cnt++) {
        memcpy(c->known[c->known_cnt].validator, list[c->known_cnt].row->validator, 32);
        c->known[c->known_cnt].rewards = list[c->known_cnt].rewards;
    }
}

/* The owner's own events may remove a delegation, so they are looked at from both sides. */
static void reward_step(void *self, const struct wallet_step *step)
{
    uint64_t time_ms = step->batch->batch.header.time_ms;
    bool may_change = step->own || step->step->kind == DSDN_STEP_HEAD;
    if (may_change) note_rewards(self, step->state, time_ms);
    /* One deadline can slash what the next one pays out. */
    if (may_change || step->step->kind == DSDN_STEP_DEADLINE) note_unbonding_losses(self, step->state, time_ms);
}

/* ---- the month ---- */

static void meter_tiers(void *self, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    struct collector *c = self;
    c->statement->failed |= !tier_meter_batch(c->tiers, s, batch);
}

static bool before_batch(void *self, const struct dsdn_state *s, const struct dsdn_header *next)
{
    struct collector *c = self;
    struct statement *m = c->statement;
    uint64_t head_ms = dsdn_head(s)->time_ms, until_ms = next ? next->time_ms : head_ms;
    if (c->tiers) tier_meter_advance(c->tiers, s, until_ms);
    if (until_ms < m->start_ms) return !m->failed;
    if (!c->begun) {
        c->pruned = dsdn_head(s)->sequence && head_ms >= m->start_ms;
        if (m->type == STATEMENT_INVOICE) open_tabs(c, s);
        c->day_end_ms = m->start_ms + DAY_MS;
        note_rewards(c, s, head_ms);
        note_unbonding_losses(c, s, head_ms);
        c->begun = true;
    }
    for (; m->type == STATEMENT_INVOICE && c->day_end_ms <= until_ms && c->day_end_ms <= m->end_ms; c->day_end_ms += DAY_MS)
        bill_all_storage(c, s, c->day_end_ms, c->day_end_ms - 1);
    if (m->type == STATEMENT_INVOICE && !next) bill_all_storage(c, s, head_ms, head_ms);
    if (m->is_period && until_ms >= m->end_ms) bill_all_storage(c, s, m->end_ms, m->end_ms - 1);
    m->batches = dsdn_head(s)->sequence;
    m->until_ms = until_ms < m->end_ms ? until_ms : m->end_ms;
    return !c->pruned && !m->failed && until_ms < m->end_ms;
}

/* A repair may have begun before the period.  If that part of the log is pruned, the meter says what it cannot judge. */
static int replay_invoice(const struct wallet_log *log, uint64_t first, struct collector *c, struct dsdn_error *error)
{
    struct statement *m = c->statement;
    const struct wallet_watcher watcher = {m->owner, before_batch, bill_step, c, meter_tiers};
    uint64_t earlier;
    c->tiers = tier_meter_new(m->owner, m->start_ms, m->end_ms);
    if (!c->tiers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an invoice");
    int rc = wallet_log_find_time(log, dsdn_capped_sub(m->start_ms, TIER_LOOKBACK_MS), &earlier, error);
    if (!rc) rc = wallet_replay(log, earlier, &watcher, error);
    if (rc == DSDN_E_INCOMPLETE && !c->begun) rc = wallet_replay(log, first, &watcher, error);
    if (!rc) tier_meter_read(c->tiers, m->owner, false, m->levels);
    tier_meter_free(c->tiers);
    return rc;
}

int wallet_statement(const struct wallet_log *log, struct statement *statement, struct dsdn_error *error)
{
    struct collector c = {.statement = statement};
    const struct wallet_watcher rewards = {statement->owner, before_batch, reward_step, &c, NULL};
    uint64_t first;
    int rc = wallet_log_find_time(log, statement->start_ms, &first, error);
    if (!rc && first == log->end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has not reached %s yet", statement->is_period ? "--from" : statement->month);
    if (!rc) rc = statement->type == STATEMENT_INVOICE ? replay_invoice(log, first, &c, error) : wallet_replay(log, first, &rewards, error);
    dsdn_buffer_free(&c.leaving);
    dsdn_buffer_free(&c.tabs);
    tidy_parts(statement);
    if (rc) return rc;
    if (c.pruned) return wallet_fail_pruned(log, error);
    statement->final = statement->until_ms == statement->end_ms && statement->batches < log->settled;
    return statement->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the lines of %s", statement->month) : DSDN_OK;
}

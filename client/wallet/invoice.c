/* invoice.c: the lines of a month's invoice, and of its delegation rewards.  They depend on the log alone. */
#include "client/wallet/history.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/delegation/queries.h"
#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"
#include "sinks/transfer/credit.h"
#include "views/account.h"

enum { DAY_MS = 86400000 };

struct leaving {
    struct dsdn_row_undelegation row;
    uint64_t value;
};

struct collector {
    struct statement *statement;
    struct tier_meter *tiers; /* of an invoice */
    bool begun, pruned;
    uint64_t day_end_ms; /* of the day whose storage is being measured */
    uint64_t funded;     /* unused rent at its start, plus what was paid in and less what was withdrawn since */
    uint64_t unused, balance; /* rent and tokens after the previous step */
    uint32_t known_cnt;  /* delegations, with their rewards so far */
    struct {
        uint8_t validator[32];
        int64_t rewards;
    } known[DSDN_DELEGATIONS_MAX];
    struct dsdn_buffer leaving; /* struct leaving, for each undelegation after the previous step */
};

static void add(struct collector *c, const struct dsdn_state *s, enum statement_kind kind, uint64_t time_ms, uint64_t units, const uint8_t *id,
                struct dsdn_view text, uint64_t merges_from_ms)
{
    struct statement_line line = {.kind = kind, .time_ms = time_ms, .units = units, .rate = usd_rate_of(s, time_ms)};
    if (id) memcpy(line.id, id, 32);
    if (text.len) report_name(text.bytes, text.len, line.text);
    if (units) statement_add(c->statement, &line, merges_from_ms);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

/* ---- the invoice ---- */

static uint64_t unused_rent(const struct collector *c, const struct dsdn_state *s, uint64_t time_ms)
{
    struct dsdn_lease_now lease;
    return dsdn_rent_lease(s, c->statement->owner, time_ms, &lease) ? lease.left : 0;
}

/* Storage costs what the prepaid rent has lost.  Before protocol 3.0.0 it can gain, when a node does not claim a receipt. */
static void bill_storage(struct collector *c, const struct dsdn_state *s, uint64_t until_ms, uint64_t dated_ms)
{
    uint64_t left = unused_rent(c, s, until_ms);
    int64_t used = (int64_t)(c->funded - left);
    add(c, s, used < 0 ? STATEMENT_REFUND : STATEMENT_STORAGE, dated_ms, (uint64_t)(used < 0 ? -used : used), NULL, view_of(""), UINT64_MAX);
    c->funded = left;
}

static void bill_receipt(struct collector *c, const struct wallet_step *step, const uint8_t key[32])
{
    const struct dsdn_state *s = step->state;
    uint32_t row = dsdn_receipt_find(s, key);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    if (r->kind != DSDN_RECEIPT_COMPUTE || r->state != DSDN_RECEIPT_PAID || !dsdn_equal32(r->payer, c->statement->owner)) return;
    uint32_t node = dsdn_node_find(s, r->node);
    const struct dsdn_row_node *n = node == DSDN_NO_ROW ? NULL : dsdn_node_at(s, node);
    add(c, s, STATEMENT_COMPUTE, r->paid_ms, r->paid, key, n ? (struct dsdn_view){n->label, n->label_len} : view_of(""), UINT64_MAX);
}

static void bill_fee(struct collector *c, const struct wallet_step *step)
{
    const struct dsdn_header *h = &step->batch->batch.header;
    const struct dsdn_op *op = step->batch->ops + step->own->first_op;
    uint8_t id[32];
    op += op->event == dsdn_EVENT_fee_offered && step->own->op_cnt > 1;
    dsdn_bundle_message(h->genesis, &step->own->bundle, id);
    add(c, step->state, STATEMENT_FEE, h->time_ms, step->fee, id, view_of(dsdn_event_table.events[op->event].name), h->time_ms);
}

static void credit(struct collector *c, const struct wallet_step *step, enum statement_kind kind, uint64_t units)
{
    const struct dsdn_header *h = &step->batch->batch.header;
    uint32_t bundle, index;
    uint8_t id[32];
    char payer[ADDRESS_TEXT_LEN];
    dsdn_prepared_position(step->batch, step->step->number, &bundle, &index);
    const struct dsdn_bundle *b = &step->batch->bundles[bundle].bundle;
    dsdn_bundle_message(h->genesis, b, id);
    add(c, step->state, kind, h->time_ms, units, id, view_of(step->own ? "" : address_text(b->author, payer)), UINT64_MAX);
    c->funded += kind == STATEMENT_RENT_PAID ? units : -units;
}

/* A renewal, or the refund to a dismissed payer, whose amount is in no event. */
static void credit_measured(struct collector *c, const struct wallet_step *step, const char *cause)
{
    uint64_t time_ms = step->batch->batch.header.time_ms, unused = unused_rent(c, step->state, time_ms);
    add(c, step->state, STATEMENT_RENT_PAID, time_ms, dsdn_capped_sub(unused, c->unused), NULL,
        view_of(cause), UINT64_MAX);
    add(c, step->state, STATEMENT_RENT_WITHDRAWN, time_ms, dsdn_capped_sub(c->unused, unused), NULL,
        view_of(cause), UINT64_MAX);
    c->funded += unused - c->unused;
}

/* Its rent cannot be withdrawn, so it is a cost at once. */
static void bill_lock(struct collector *c, const struct wallet_step *step)
{
    uint64_t rent =
        dsdn_capped_sub(c->balance, dsdn_chain_balance(step->state, c->statement->owner) + step->fee);
    add(c, step->state, STATEMENT_STORAGE, step->batch->batch.header.time_ms, rent, NULL, view_of("lock"),
        UINT64_MAX);
}

/* One line for each node and day. */
static void bill_download(struct collector *c, const struct wallet_step *step, const struct dsdn_op *op)
{
    struct dsdn_ev_transfer e;
    if (dsdn_decode_transfer(op->payload, op->payload + op->len, op->version, &e) && e.memo_hash &&
        dsdn_equal32(e.memo_hash, dsdn_read_memo))
        add(c, step->state, STATEMENT_FEE, step->batch->batch.header.time_ms, e.amount.units, e.to,
            view_of("download"), c->day_end_ms - DAY_MS);
}

static void bill_event(struct collector *c, const struct wallet_step *step)
{
    const struct dsdn_op *op = &step->batch->ops[step->step->number];
    const uint8_t *end = op->payload + op->len;
    struct dsdn_ev_claim_submitted claim;
    struct dsdn_ev_rent_paid paid;
    struct dsdn_ev_rent_withdrawn withdrawn;
    if (op->event == dsdn_EVENT_claim_submitted && dsdn_decode_claim_submitted(op->payload, end, op->version, &claim))
        bill_receipt(c, step, claim.receipt);
    if (op->event == dsdn_EVENT_rent_paid && dsdn_decode_rent_paid(op->payload, end, op->version, &paid) && dsdn_equal32(paid.owner, c->statement->owner))
        credit(c, step, STATEMENT_RENT_PAID, paid.amount.units);
    if (op->event == dsdn_EVENT_rent_withdrawn && step->own && dsdn_decode_rent_withdrawn(op->payload, end, op->version, &withdrawn))
        credit(c, step, STATEMENT_RENT_WITHDRAWN, withdrawn.amount.units);
    if (op->event == dsdn_EVENT_payer_set) credit_measured(c, step, "change of payer");
    if (op->event == dsdn_EVENT_object_locked && step->own) bill_lock(c, step);
    if (op->event == dsdn_EVENT_transfer && step->own) bill_download(c, step, op);
}

static void bill_deadline(struct collector *c, const struct wallet_step *step)
{
    const uint8_t *subject = step->step->key + offsetof(struct dsdn_sys_row_deadline, subject);
    if (step->step->number == DSDN_DEADLINE_claim_end) bill_receipt(c, step, subject);
    if (step->step->number != DSDN_DEADLINE_lease_review || !dsdn_equal32(subject, c->statement->owner))
        return;
    uint32_t row = dsdn_lease_find(step->state, subject);
    if (row != DSDN_NO_ROW && !dsdn_zero32(dsdn_lease_at(step->state, row)->payer))
        credit_measured(c, step, "renewal");
}

static void bill_step(void *self, const struct wallet_step *step)
{
    struct collector *c = self;
    if (!c->begun) return;
    if (step->fee) bill_fee(c, step);
    if (step->step->kind == DSDN_STEP_EVENT && step->step->outcome == DSDN_OUTCOME_OK) bill_event(c, step);
    if (step->step->kind == DSDN_STEP_DEADLINE) bill_deadline(c, step);
    c->unused = unused_rent(c, step->state, step->batch->batch.header.time_ms);
    c->balance = dsdn_chain_balance(step->state, c->statement->owner);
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
        if (lost) add(c, s, STATEMENT_LOSS, time_ms, lost, known.row.validator, dsdn_validator_name(s, known.row.validator), epoch_start(s, time_ms));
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
        add(c, s, change < 0 ? STATEMENT_LOSS : STATEMENT_REWARD, time_ms, (uint64_t)(change < 0 ? -change : change), validator,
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
        c->funded = unused_rent(c, s, m->start_ms);
        c->day_end_ms = m->start_ms + DAY_MS;
        note_rewards(c, s, head_ms);
        note_unbonding_losses(c, s, head_ms);
        c->begun = true;
    }
    for (; m->type == STATEMENT_INVOICE && c->day_end_ms <= until_ms && c->day_end_ms <= m->end_ms; c->day_end_ms += DAY_MS)
        bill_storage(c, s, c->day_end_ms, c->day_end_ms - 1);
    if (m->type == STATEMENT_INVOICE && !next) bill_storage(c, s, head_ms, head_ms);
    if (m->is_period && until_ms >= m->end_ms) bill_storage(c, s, m->end_ms, m->end_ms - 1);
    c->unused = unused_rent(c, s, until_ms);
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
    if (rc) return rc;
    if (c.pruned) return wallet_fail_pruned(log, error);
    statement->final = statement->until_ms == statement->end_ms && statement->batches < log->settled;
    return statement->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the lines of %s", statement->month) : DSDN_OK;
}

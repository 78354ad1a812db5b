/* invoice.c: replays this home's log for an invoice (views/statement/meter.h), or for a month's delegation rewards. */
#include "client/wallet/history.h"

#include "roles/amount.h"
#include "roles/delegation/queries.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "views/reports/account.h"
#include "views/statement/meter.h"

#include <stdlib.h>
#include <sys/param.h>

struct leaving {
    struct dsdn_row_undelegation row;
    uint64_t value;
};

struct collector {
    struct statement *statement;
    bool begun, pruned;
    uint32_t known_cnt; /* delegations, with their rewards so far */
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

static bool before_rewards(void *self, const struct dsdn_state *s, const struct dsdn_header *next)
{
    struct collector *c = self;
    struct statement *m = c->statement;
    uint64_t head_ms = dsdn_head(s)->time_ms, until_ms = next ? next->time_ms : head_ms;
    if (!c->begun) {
        c->pruned = dsdn_head(s)->sequence && head_ms >= m->start_ms;
        note_rewards(c, s, head_ms);
        note_unbonding_losses(c, s, head_ms);
        c->begun = true;
    }
    m->batches = dsdn_head(s)->sequence;
    m->until_ms = until_ms < m->end_ms ? until_ms : m->end_ms;
    return !c->pruned && !m->failed && until_ms < m->end_ms;
}

static int replay_rewards(const struct wallet_log *log, uint64_t first, struct statement *m, struct dsdn_error *error)
{
    struct collector c = {.statement = m};
    const struct wallet_watcher watcher = {.account = m->owner, .before = before_rewards, .step = reward_step, .self = &c};
    const int rc = wallet_replay(log, first, &watcher, error);
    dsdn_buffer_free(&c.leaving);
    return !rc && c.pruned ? wallet_fail_pruned(log, error) : rc;
}

/* ---- an invoice ---- */

struct invoice {
    struct statement *statement;
    struct statement_meter *usage;
    struct tier_meter *tiers;
    struct dsdn_error failure;
    bool begun;
};

static void meter_batch(void *self, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    struct invoice *v = self;
    v->begun = true;
    v->statement->failed |= !tier_meter_batch(v->tiers, s, batch);
    v->failure.code = statement_meter_batch(v->usage, s, batch, &v->failure);
}

/* The meter is finished here, while the engine exists. */
static bool before_invoice(void *self, const struct dsdn_state *s, const struct dsdn_header *next)
{
    struct invoice *v = self;
    const uint64_t until_ms = next ? next->time_ms : dsdn_head(s)->time_ms;
    if (v->failure.code) return false;
    tier_meter_advance(v->tiers, s, until_ms);
    if (!statement_meter_reach(v->usage, until_ms) && next) return true;
    v->failure.code = statement_meter_finish(v->usage, &v->failure);
    return false;
}

/* The first batch that the two meters need. */
static int find_lookback(const struct wallet_log *log, uint64_t first, uint64_t start_ms, uint64_t *from, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {.len = 0};
    struct dsdn_batch last = {.header.time_ms = start_ms};
    const int rc = first > log->first ? wallet_log_read(log, first - 1, &buffer, &last, error) : DSDN_OK;
    const uint64_t from_ms = MIN(dsdn_capped_sub(start_ms, TIER_LOOKBACK_MS), dsdn_capped_sub(last.header.time_ms, STATEMENT_LOOKBACK_MS));
    dsdn_buffer_free(&buffer);
    return rc ? rc : wallet_log_find_time(log, from_ms, from, error);
}

/* If the days before the period are pruned, it begins at any checkpoint that is left, and each meter judges what it lacks. */
static int replay_invoice(const struct wallet_log *log, uint64_t first, struct statement *m, struct dsdn_error *error)
{
    struct invoice v = {m, statement_meter_new(m), tier_meter_new(m->owner, m->start_ms, m->end_ms), DSDN_ERROR_INIT, false};
    struct wallet_watcher watcher = {.account = m->owner, .before = before_invoice, .self = &v, .changed = meter_batch};
    uint64_t from;
    int rc = v.usage && v.tiers ? find_lookback(log, first, m->start_ms, &from, error)
                                : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an invoice");
    if (!rc) statement_meter_add(v.usage, m);
    if (!rc) rc = wallet_replay(log, from, &watcher, error);
    watcher.begins_at_checkpoint = true;
    if (rc == DSDN_E_INCOMPLETE && !v.begun && v.usage) rc = wallet_replay(log, first, &watcher, error);
    if (!rc && v.failure.code) rc = v.failure.code == DSDN_E_INCOMPLETE ? wallet_fail_pruned(log, error) : client_fail(error, &v.failure);
    if (!rc) tier_meter_read(v.tiers, m->owner, false, m->levels);
    tier_meter_free(v.tiers);
    statement_meter_free(v.usage);
    return rc;
}

int wallet_statement(const struct wallet_log *log, struct statement *statement, struct dsdn_error *error)
{
    uint64_t first;
    int rc = wallet_log_find_time(log, statement->start_ms, &first, error);
    if (!rc && first == log->end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has not reached %s yet", statement->is_period ? "--from" : statement->month);
    if (!rc) rc = (statement->type == STATEMENT_INVOICE ? replay_invoice : replay_rewards)(log, first, statement, error);
    if (rc) return rc;
    statement->final = statement->until_ms == statement->end_ms && statement->batches < log->settled;
    return statement->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the lines of %s", statement->month) : DSDN_OK;
}

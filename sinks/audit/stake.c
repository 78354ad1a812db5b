/* stake.c: records of the types slash and stake.  A cause gets one for each node or validator whose stake, delegations or status
 * it changed.  A slash is recognised by its effect, so a new rule that slashes needs nothing here. */
#include "sinks/audit/private.h"

#include "roles/amount.h"

/* The amounts of one row.  The last is 0 for a stake. */
struct amounts {
    uint64_t units[3];
};

static struct amounts amounts_of(uint32_t table, const void *row)
{
    const struct dsdn_row_stake *stake = row;
    const struct dsdn_row_delegation_pool *pool = row;
    if (row && table == dsdn_TABLE_stake) return (struct amounts){{stake->amount, stake->unbonding, 0}};
    if (row && table == dsdn_TABLE_delegation_pool) return (struct amounts){{pool->bonded, pool->leaving, pool->pending}};
    return (struct amounts){{0}};
}

static uint64_t total_of(uint32_t table, const void *row)
{
    struct amounts a = amounts_of(table, row);
    return a.units[0] + a.units[1] + a.units[2];
}

static const char *status_of(const struct dsdn_sys_row_validator *row)
{
    static const char *const names[] = {"candidate", "active", "jailed"};
    return !row ? "none" : row->status <= DSDN_VALIDATOR_JAILED ? names[row->status] : "unknown";
}

/* The keys of all three tables start with the subject. */
static bool matters(const struct dsdn_watch_change *row)
{
    if (row->table == dsdn_sys_TABLE_validator) return strcmp(status_of(row->before), status_of(row->after)) != 0;
    struct amounts before = amounts_of(row->table, row->before), after = amounts_of(row->table, row->after);
    return memcmp(&before, &after, sizeof before) != 0;
}

/* The changes of one subject in one table: rows [at, end) of the cause. */
struct span {
    size_t at, end;
};

static size_t first_not_before(const struct audit_cause *c, uint32_t table, const uint8_t subject[32])
{
    size_t low = 0, high = c->change_cnt;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct dsdn_watch_change *row = &c->changes[middle];
        if (row->table < table || (row->table == table && memcmp(row->key, subject, 32) < 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct span span_of(const struct audit_cause *c, uint32_t table, const uint8_t subject[32])
{
    struct span s = {.at = first_not_before(c, table, subject)};
    for (s.end = s.at; s.end < c->change_cnt && c->changes[s.end].table == table && dsdn_equal32(c->changes[s.end].key, subject);) s.end++;
    return s;
}

static uint64_t lost_in(const struct audit_cause *c, uint32_t table, const uint8_t subject[32])
{
    uint64_t lost = 0;
    for (struct span s = span_of(c, table, subject); s.at < s.end; s.at++)
        lost += dsdn_capped_sub(total_of(table, c->changes[s.at].before), total_of(table, c->changes[s.at].after));
    return lost;
}

/* Only these causes return staked tokens to their owner. */
uint64_t audit_record_slashed(const struct audit_cause *c, const uint8_t subject[32])
{
    if (audit_cause_is_deadline(c, DSDN_DEADLINE_unbonding_end) || audit_cause_is_deadline(c, DSDN_DEADLINE_undelegation_end) ||
        audit_cause_is_deadline(c, DSDN_DEADLINE_delegation_join) || audit_cause_is_event(c, dsdn_EVENT_undelegated))
        return 0;
    return lost_in(c, dsdn_TABLE_stake, subject) + lost_in(c, dsdn_TABLE_delegation_pool, subject);
}

static bool bonded_grew(const struct dsdn_watch_change *pool)
{
    return pool && amounts_of(pool->table, pool->after).units[0] > amounts_of(pool->table, pool->before).units[0];
}

static const char *stake_action(const struct audit_cause *c, const struct dsdn_watch_change *stake, const struct dsdn_watch_change *pool)
{
    if (audit_cause_is_event(c, dsdn_EVENT_stake_deposited)) return "deposited";
    if (audit_cause_is_event(c, dsdn_EVENT_stake_withdraw_requested)) return "unbonding";
    if (audit_cause_is_event(c, dsdn_EVENT_delegated)) return "delegated";
    if (audit_cause_is_event(c, dsdn_EVENT_undelegated)) return "undelegated";
    if (!stake && !pool) return "status_changed";
    if (audit_cause_is_deadline(c, DSDN_DEADLINE_delegation_join)) return bonded_grew(pool) ? "bonded" : "paid_out";
    if (audit_cause_is_deadline(c, DSDN_DEADLINE_unbonding_end) || audit_cause_is_deadline(c, DSDN_DEADLINE_undelegation_end)) return "paid_out";
    if (audit_cause_is_deadline(c, DSDN_DEADLINE_window_end) || audit_cause_is_deadline(c, DSDN_DEADLINE_validator_epoch)) return "rewarded";
    return "changed";
}

/* "name":["before","after"] for each amount. */
static void put_amounts(struct dsdn_text *t, const struct dsdn_watch_change *row, const char *const names[3])
{
    struct amounts before = amounts_of(row->table, row->before), after = amounts_of(row->table, row->after);
    for (int i = 0; i < 3 && names[i]; i++) {
        dsdn_text_key(t, names[i]);
        dsdn_text_open(t, '[');
        dsdn_text_decimal(t, before.units[i], false);
        dsdn_text_decimal(t, after.units[i], false);
        dsdn_text_close(t, ']');
    }
}

/* The first change of a span that matters, or NULL. */
static const struct dsdn_watch_change *change_in(const struct audit_cause *c, struct span s)
{
    for (; s.at < s.end; s.at++)
        if (matters(&c->changes[s.at])) return &c->changes[s.at];
    return NULL;
}

static void put_stakes(const struct audit_cause *c, struct dsdn_text *t, struct span s)
{
    dsdn_text_key(t, "stakes");
    dsdn_text_open(t, '[');
    for (; s.at < s.end; s.at++) {
        const struct dsdn_watch_change *row = &c->changes[s.at];
        if (!matters(row)) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "staker", row->key + 32, 32);
        put_amounts(t, row, (const char *const[3]){"staked", "unbonding"});
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_pool(const struct audit_cause *c, struct dsdn_text *t, const struct dsdn_watch_change *row)
{
    if (audit_cause_is_deadline(c, DSDN_DEADLINE_delegation_join) || audit_cause_is_deadline(c, DSDN_DEADLINE_undelegation_end))
        dsdn_text_member_hex(t, "delegator", c->step->subject, 32);
    dsdn_text_key(t, "delegations");
    dsdn_text_open(t, '{');
    put_amounts(t, row, (const char *const[3]){"bonded", "leaving", "pending"});
    dsdn_text_close(t, '}');
}

/* The payload of SlashEvidenceSubmitted starts with the target and the kind. */
static const uint8_t *convicted(const struct audit_cause *c)
{
    return audit_cause_is_event(c, dsdn_EVENT_slash_evidence_submitted) ? c->op->payload : NULL;
}

static int record_subject(const struct audit_cause *c, const uint8_t subject[32])
{
    struct span stakes = span_of(c, dsdn_TABLE_stake, subject);
    const struct dsdn_watch_change *stake = change_in(c, stakes), *pool = change_in(c, span_of(c, dsdn_TABLE_delegation_pool, subject)),
                                   *status = change_in(c, span_of(c, dsdn_sys_TABLE_validator, subject));
    const struct dsdn_sys_row_validator *validator = status ? status->after : NULL;
    uint64_t slashed = audit_record_slashed(c, subject);
    bool jailed = validator && validator->status == DSDN_VALIDATOR_JAILED, proven = convicted(c) && dsdn_equal32(convicted(c), subject);
    if (!stake && !pool && !status && !proven) return DSDN_OK;

    bool punished = slashed || jailed || proven;
    const char *action = jailed ? "jailed" : slashed ? "slashed" : proven ? "convicted" : stake_action(c, stake, pool);
    struct dsdn_text *t = audit_record_open(c->records, punished ? DSDN_AUDIT_SLASH : DSDN_AUDIT_STAKE, action);
    dsdn_text_member_hex(t, "subject", subject, 32);
    audit_record_cause(c);
    if (proven) dsdn_text_member_u64(t, "kind", c->op->payload[32]);
    if (punished) dsdn_text_member_decimal(t, "slashed", slashed);
    if (stake) put_stakes(c, t, stakes);
    if (pool) put_pool(c, t, pool);
    if (status) {
        dsdn_text_key(t, "status");
        dsdn_text_open(t, '[');
        dsdn_text_string(t, status_of(status->before));
        dsdn_text_string(t, status_of(status->after));
        dsdn_text_close(t, ']');
    }
    return audit_record_close(c->records, c->error);
}

/* The lowest subject above `after`, or the lowest of all if that is NULL.  NULL: there is none. */
static const uint8_t *next_subject(const struct audit_cause *c, const uint8_t *after)
{
    static const uint32_t tables[] = {dsdn_sys_TABLE_validator, dsdn_TABLE_stake, dsdn_TABLE_delegation_pool};
    static const uint8_t lowest[32];
    const uint8_t *next = convicted(c);
    if (next && after && memcmp(next, after, 32) <= 0) next = NULL;
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        size_t at = after ? span_of(c, tables[i], after).end : first_not_before(c, tables[i], lowest);
        if (at < c->change_cnt && c->changes[at].table == tables[i] && (!next || memcmp(c->changes[at].key, next, 32) < 0))
            next = c->changes[at].key;
    }
    return next;
}

int audit_record_stakes(const struct audit_cause *c)
{
    int rc = DSDN_OK;
    if (!c->change_cnt && !convicted(c)) return DSDN_OK;
    for (const uint8_t *subject = NULL; !rc && (subject = next_subject(c, subject));) rc = record_subject(c, subject);
    return rc;
}

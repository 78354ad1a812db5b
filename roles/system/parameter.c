/* parameter.c: parameters change at a height of the primary.  The reducer only schedules; the engine applies
 * due rows at the start of a batch (protocol.md, sections 10 and 11). */
#include "log/genesis.h"
#include "roles/amount.h"
#include "roles/governance/effects.h"
#include "roles/system/bounds.h"
#include "roles/system/notice.h"
#include "roles/system/queries.h"

/* Changes that wait for one height; more are refused with LIMIT. */
enum { PENDING_MAX = 64 };
/* Changes that wait for any height, from protocol 3.0.0 on. */
enum { SCHEDULED_MAX = 4096 };

static int64_t current_value(const struct dsdn_state *s, struct dsdn_view name)
{
    const struct dsdn_parameter_desc *parameter = dsdn_parameter_find(name.bytes, name.len);
    if (parameter) return dsdn_parameter(s, (uint32_t)(parameter - dsdn_parameters));
    char operator[DSDN_OPERATOR_NAME] = {0};
    memcpy(operator, name.bytes, name.len < sizeof operator ? name.len : sizeof operator - 1);
    return dsdn_parameter_named(s, operator);
}

static dsdn_outcome form_refusal(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, uint64_t height)
{
    const struct dsdn_parameter_desc *rule = dsdn_parameter_rule(e->key.bytes, e->key.len);
    if (!rule || rule->since > dsdn_head(s)->version) return DSDN_UNMET(PARAMETER_UNKNOWN);
    if (rule == &dsdn_parameters[DSDN_PARAMETER_day_ms] || rule == &dsdn_parameters[DSDN_PARAMETER_governance_start] ||
        rule == &dsdn_parameters[DSDN_PARAMETER_contract_hour_ms])
        return DSDN_UNMET(PARAMETER_FIXED);
    if (e->effective < height) return DSDN_UNMET(HEIGHT_PAST);
    return e->new_value < rule->least || e->new_value > rule->most ? DSDN_UNMET(PARAMETER_RANGE) : DSDN_RESULT(OK);
}

static void pending_key(uint8_t key[12], uint64_t effective, uint32_t order)
{
    dsdn_store64_be(key, effective);
    dsdn_store32(key + 8, __builtin_bswap32(order));
}

static void pending_put(struct dsdn_state *s, const uint8_t key[12], const struct dsdn_ev_param_changed *e)
{
    struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_edit(s, dsdn_sys_pending_param_insert(s, key));
    memcpy(p->name, e->key.bytes, e->key.len);
    p->name_len = (uint8_t)e->key.len;
    p->value = e->new_value;
}

/* The scheduled change of the event's parameter for its height, or for any height; DSDN_NO_ROW if there is none. */
static uint32_t pending_of(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, bool any_height)
{
    struct dsdn_walk w;
    uint8_t height[8];
    dsdn_store64_be(height, e->effective);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, height, any_height ? 0 : sizeof height);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (p->name_len == e->key.len && memcmp(p->name, e->key.bytes, e->key.len) == 0) return row;
    }
    return DSDN_NO_ROW;
}

/* Writes the key with the lowest free order of a height; false if there is none. */
static bool free_key(const struct dsdn_state *s, uint64_t effective, uint8_t key[12])
{
    for (uint32_t order = 0; order < PENDING_MAX; order++) {
        pending_key(key, effective, order);
        if (dsdn_sys_pending_param_find(s, key) == DSDN_NO_ROW) return true;
    }
    return false;
}

/* What a change does to the table pending_param. */
struct plan {
    uint32_t replaces; /* row, or DSDN_NO_ROW */
    bool cancels;      /* it adds no row */
    uint8_t key[12];
};

/* From protocol 3.0.0 on.  A guarded parameter has at most one scheduled change, which a new one replaces: so steps cannot be
 * stacked, and a mistake can be withdrawn. */
static dsdn_outcome plan_change(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, uint64_t height, struct plan *plan)
{
    dsdn_outcome outcome = form_refusal(s, e, height);
    if (outcome) return outcome;
    const struct dsdn_parameter_desc *parameter = dsdn_parameter_find(e->key.bytes, e->key.len);
    int64_t current = current_value(s, e->key);
    bool guarded = dsdn_parameter_guarded(parameter);
    *plan = (struct plan){.replaces = pending_of(s, e, guarded), .cancels = e->new_value == current};
    if (plan->replaces != DSDN_NO_ROW) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, plan->replaces);
        if (dsdn_load64_be(p->effective) == e->effective && p->value == e->new_value) return DSDN_RESULT(NO_EFFECT);
        if (!guarded) return DSDN_RESULT(CONFLICT);
    }
    if (e->old_value != current) return DSDN_UNMET(PARAMETER_OLD_VALUE);
    if (plan->cancels) return plan->replaces == DSDN_NO_ROW ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(OK);
    outcome = dsdn_parameter_notice(s, parameter, e->new_value, e->effective - height);
    if (!outcome) outcome = dsdn_parameter_bounds(s, parameter, e->new_value);
    if (outcome) return outcome;
    bool room = s->tables[dsdn_sys_TABLE_pending_param].live_cnt < SCHEDULED_MAX && free_key(s, e->effective, plan->key);
    return room ? DSDN_RESULT(OK) : DSDN_RESULT(LIMIT);
}

static dsdn_outcome schedule(struct dsdn_context *c, const struct dsdn_ev_param_changed *e)
{
    struct plan plan;
    dsdn_outcome outcome = plan_change(c->state, e, dsdn_parameter_height(c), &plan);
    if (outcome) return outcome;
    if (plan.replaces != DSDN_NO_ROW) dsdn_sys_pending_param_erase(c->state, plan.replaces);
    if (!plan.cancels) pending_put(c->state, plan.key, e);
    return DSDN_RESULT(OK);
}

static dsdn_outcome schedule_before_v3(struct dsdn_context *c, const struct dsdn_ev_param_changed *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = c->has_primary ? form_refusal(s, e, c->origin.height) : DSDN_UNMET(NO_PRIMARY);
    if (outcome) return outcome;
    int64_t current = current_value(s, e->key);

    /* Orders of one height are 0, 1, 2, ... without gaps: all its rows become due together. */
    uint8_t key[12];
    uint32_t order = 0;
    for (;; order++) {
        pending_key(key, e->effective, order);
        uint32_t row = dsdn_sys_pending_param_find(s, key);
        if (row == DSDN_NO_ROW) break;
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (p->name_len == e->key.len && memcmp(p->name, e->key.bytes, e->key.len) == 0)
            return p->value == e->new_value ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    }
    if (e->old_value != current) return DSDN_UNMET(PARAMETER_OLD_VALUE);
    if (e->new_value == current) return DSDN_RESULT(NO_EFFECT);
    if (order >= PENDING_MAX) return DSDN_RESULT(LIMIT);

    pending_put(s, key, e);
    return DSDN_RESULT(OK);
}

/* Nobody knows when a proposal will be executed, so its height is moved to the first one that gives the notice required. */
static struct dsdn_ev_param_changed postponed(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, uint64_t height)
{
    struct dsdn_ev_param_changed moved = *e;
    uint64_t first = dsdn_capped_add(height, dsdn_parameter_wait(s, dsdn_parameter_find(e->key.bytes, e->key.len), e->new_value));
    if (moved.effective < first) moved.effective = first;
    return moved;
}

dsdn_outcome dsdn_parameter_refusal(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, uint64_t height)
{
    struct dsdn_ev_param_changed moved = postponed(s, e, height);
    struct plan plan;
    return plan_change(s, &moved, height, &plan);
}

dsdn_outcome dsdn_reduce_param_changed(struct dsdn_context *c, const struct dsdn_ev_param_changed *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    if (allowed) return allowed;
    if (!dsdn_v3(c)) return schedule_before_v3(c, e);
    struct dsdn_ev_param_changed change = proposal == DSDN_NO_ROW ? *e : postponed(c->state, e, dsdn_parameter_height(c));
    return dsdn_governed_end(c, proposal, schedule(c, &change));
}

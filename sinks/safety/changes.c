/* changes.c: compares a network's future with and without the parameter changes of one transaction. */
#include "sinks/safety/private.h"

#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/governance/queries.h"
#include "roles/system/notice.h"
#include "statemachine/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

enum { DAY_MS = 86400000 };

/* ---- reading ---- */

bool change_read(struct dsdn_proposed event, struct change *change)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_param_changed];
    struct dsdn_ev_param_changed e;
    if (event.type != desc->type || dsdn_event_decode(desc, event.version, event.payload.bytes, (uint32_t)event.payload.len, &e, NULL))
        return false;
    const struct dsdn_parameter_desc *rule = dsdn_parameter_find(e.key.bytes, e.key.len);
    if (!rule) return false;
    *change = (struct change){(uint32_t)(rule - dsdn_parameters), e.old_value, e.new_value, e.effective, 0};
    return true;
}

/* The row's proposal, if it changes a parameter and may still be executed. */
static const struct dsdn_row_proposal *open_proposal(const struct dsdn_state *s, uint32_t row, struct change *change)
{
    if (!dsdn_table_live(&s->tables[dsdn_TABLE_proposal], row)) return NULL;
    const struct dsdn_row_proposal *p = dsdn_proposal_at(s, row);
    bool open = p->status == DSDN_PROPOSAL_VOTING || p->status == DSDN_PROPOSAL_PASSED;
    return open && p->mode == dsdn_governance_mode(s) && change_read(dsdn_proposal_action(p), change) ? p : NULL;
}

void safety_configuration(const struct safety *check, struct configuration *c)
{
    c->protocol = check->state ? dsdn_head(check->state)->version : UINT64_MAX;
    c->block_ms = check->genesis && !check->block_ms ? block_time_of_genesis(check->genesis) : block_time_nominal(check->block_ms);
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        c->values[i] = check->state     ? dsdn_parameter(check->state, i)
                       : check->genesis ? dsdn_genesis_parameter(check->genesis, i)
                                        : dsdn_parameters[i].value;
}

/* ---- one change ---- */

/* Networks that were upgraded move the three exceptions by more than a factor of two (docs/reference/earlier-protocols.md). */
static bool moves_in_steps(uint32_t parameter, bool rises)
{
    const char *unit = dsdn_parameters[parameter].unit;
    if (parameter == PARAM(leave_ms)) return false;
    if (parameter == PARAM(challenge_ms) || parameter == PARAM(turn_ms)) return !rises;
    return strcmp(unit, "ms") == 0 || strcmp(unit, "heights") == 0;
}

static int check_step(const struct configuration *from, const struct change *c, struct dsdn_error *error)
{
    uint64_t old = dsdn_whole(from->values[c->parameter]), value = dsdn_whole(c->value);
    if (!old || !value || !moves_in_steps(c->parameter, value > old)) return DSDN_OK;
    if (value <= 2 * old && 2 * value >= old) return DSDN_OK;
    struct configuration to = *from;
    to.values[c->parameter] = c->value;
    if (limits_improved(from, &to)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%s %" PRIu64 " is an unsafe step from %" PRIu64 ": running programs have planned with the "
                     "old period. One change may halve or double it, so a safe value is at %s %" PRIu64,
                     dsdn_parameters[c->parameter].name, value, old, value > old ? "most" : "least",
                     value > old ? 2 * old : (old + 1) / 2);
}

/* At the measured block time, or else at the average since the genesis. */
uint64_t safety_time_until(const struct safety *check, uint64_t height)
{
    const struct dsdn_sys_row_head *head = dsdn_head(check->state);
    uint64_t ahead = dsdn_capped_sub(height, head->origin_height);
    if (check->block_ms) return dsdn_capped_mul(ahead, check->block_ms);
    uint64_t blocks = dsdn_capped_sub(head->origin_height, check->genesis->da_start);
    uint64_t ms = dsdn_capped_sub(head->origin_time, check->genesis->genesis_time);
    return blocks && ms ? dsdn_mul_div(ahead, ms, blocks) : dsdn_capped_mul(ahead, BLOCK_TIME_USUAL);
}

/* For how long a change has been proposed. */
static uint64_t age_of(const struct dsdn_state *s, const struct change *c)
{
    uint64_t age = 0;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_proposal].row_end; row++) {
        struct change proposed;
        const struct dsdn_row_proposal *p = open_proposal(s, row, &proposed);
        if (p && proposed.parameter == c->parameter && proposed.value == c->value)
            age = MAX(age, dsdn_capped_sub(dsdn_head(s)->time_ms, p->created_ms));
    }
    return age;
}

static bool raises_stake(const struct configuration *from, const struct change *c)
{
    bool is_minimum = c->parameter == PARAM(stake_min_reguler) || c->parameter == PARAM(stake_min_datacenter) ||
                      c->parameter == PARAM(stake_min_validator);
    return is_minimum && c->value > from->values[c->parameter];
}

static int check_notice(const struct safety *check, const struct configuration *from, const struct change *c,
                        struct dsdn_error *error)
{
    if (!check->state || !raises_stake(from, c)) return DSDN_OK;
    bool closes_staking = c->parameter == PARAM(stake_min_validator) && c->value == INT64_MAX;
    if (closes_staking && !check->state->tables[dsdn_sys_TABLE_validator].live_cnt) return DSDN_OK;
    uint64_t needed = dsdn_whole(from->values[PARAM(unbonding_ms)]);
    uint64_t given = dsdn_capped_add(age_of(check->state, c), safety_time_until(check, c->height));
    if (MAX(given, c->vote_ms) >= needed) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%s %" PRId64 " is unsafe at such short notice: whoever has staked less is taken out of "
                     "service. It is safe unbonding_ms ahead, with --delay %" PRIu64 "d",
                     dsdn_parameters[c->parameter].name, c->value, needed / DAY_MS + 1);
}

/* ---- the two futures ---- */

struct entry {
    struct change change;
    bool without, with; /* in which futures it happens */
    uint32_t order;
};

struct timeline {
    const struct safety *check;
    struct configuration now;
    struct entry *entries;
    uint32_t cnt;
};

static void add_scheduled(struct timeline *t, const struct dsdn_state *s)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        const struct dsdn_parameter_desc *rule = dsdn_parameter_find(p->name, p->name_len);
        if (!rule) continue;
        struct change c = {(uint32_t)(rule - dsdn_parameters), .value = p->value, .height = dsdn_load64_be(p->effective)};
        t->entries[t->cnt] = (struct entry){c, true, true, t->cnt};
        t->cnt++;
    }
}

/* As in the log, it replaces the scheduled change of a guarded parameter, and the present value schedules nothing. */
static void add_own(struct timeline *t, struct change c)
{
    const struct dsdn_state *s = t->check->state;
    const struct dsdn_parameter_desc *rule = &dsdn_parameters[c.parameter];
    bool guarded = s && dsdn_state_v3(s) && dsdn_parameter_guarded(rule);
    for (uint32_t i = 0; guarded && i < t->cnt; i++)
        if (t->entries[i].change.parameter == c.parameter) t->entries[i].with = false;
    if (!s) t->now.values[c.parameter] = c.old_value;
    if (c.value == t->now.values[c.parameter]) return;
    if (s) c.height = MAX(c.height, dsdn_height_latest(s) + (guarded ? dsdn_parameter_wait(s, rule, c.value) : 0));
    t->entries[t->cnt] = (struct entry){c, false, true, t->cnt};
    t->cnt++;
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    if (a->change.height != b->change.height) return a->change.height < b->change.height ? -1 : 1;
    return a->order < b->order ? -1 : a->order > b->order;
}

static int because_of(const char *what, uint64_t number, int rc, struct dsdn_error *error)
{
    const struct dsdn_error why = *error;
    return dsdn_fail(error, rc, "%s %" PRIu64 ", %s", what, number, why.message);
}

static bool is_live(const struct configuration *c)
{
    return c->values[PARAM(tariff_mode)] == DSDN_TARIFF_LIVE;
}

/* A start of the tariff that is scheduled already, and unsafe, is not this transaction's doing. */
static int check_tariff(const struct dsdn_state *s, const struct configuration *without,
                        const struct configuration *with, struct dsdn_error *error)
{
    if (!s || (is_live(without) && limits_check_tariff(without, s, NULL))) return DSDN_OK;
    return limits_check_tariff(with, s, error);
}

static int compare_futures(const struct timeline *t, const struct configuration *start, struct dsdn_error *error)
{
    struct configuration without = *start, with = *start;
    bool scheduled = false;
    for (const struct entry *e = t->entries, *end = e + t->cnt; e < end;) {
        uint64_t height = e->change.height;
        bool was_live = is_live(&with);
        for (; e < end && e->change.height == height; e++) {
            if (e->without) without.values[e->change.parameter] = e->change.value;
            if (e->with) with.values[e->change.parameter] = e->change.value;
            scheduled |= e->without;
        }
        int rc = limits_check(&without, &with, error);
        if (!rc && !was_live && is_live(&with)) rc = check_tariff(t->check->state, &without, &with, error);
        if (rc) return scheduled ? because_of("with the changes scheduled up to height", height, rc, error) : rc;
    }
    return DSDN_OK;
}

/* In Full mode validators execute a proposal unasked.  A limit has two parameters, so one proposal at a time is enough. */
static int compare_after_proposals(const struct timeline *t, struct dsdn_error *error)
{
    const struct dsdn_state *s = t->check->state;
    if (!s || dsdn_governance_mode(s) != DSDN_MODE_FULL) return DSDN_OK;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_proposal].row_end; row++) {
        struct change proposed;
        const struct dsdn_row_proposal *p = open_proposal(s, row, &proposed);
        if (!p) continue;
        struct configuration start = t->now;
        start.values[proposed.parameter] = proposed.value;
        if (limits_improved(&t->now, &start)) continue; /* a smaller repair is still a repair */
        int rc = compare_futures(t, &start, error);
        if (rc) return because_of("together with proposal", dsdn_load64_be(p->number), rc, error);
    }
    return DSDN_OK;
}

/* The block time has made the step, and this change takes it back. */
static bool corrects_drift(const struct timeline *t, const struct change *c)
{
    if (strcmp(dsdn_parameters[c->parameter].unit, "heights") != 0) return false;
    uint64_t meant = drift_meant_heights(t->check, c->parameter);
    return c->value > t->now.values[c->parameter] && dsdn_whole(c->value) <= meant + meant / 4;
}

/* Steps count from the value in force too, so that they cannot be stacked. */
static int check_each(const struct timeline *t, struct dsdn_error *error)
{
    struct configuration then = t->now;
    int rc = DSDN_OK;
    for (const struct entry *e = t->entries; !rc && e < t->entries + t->cnt; e++) {
        if (!e->without && !corrects_drift(t, &e->change)) {
            rc = check_step(&t->now, &e->change, error);
            if (!rc) rc = check_step(&then, &e->change, error);
            if (!rc) rc = check_notice(t->check, &t->now, &e->change, error);
        }
        if (e->with) then.values[e->change.parameter] = e->change.value;
    }
    return rc;
}

/* It comes last, so that its warning hides no refusal. */
static int check_seats(const struct timeline *t, struct dsdn_error *error)
{
    struct configuration without = t->now, with = t->now;
    int rc = DSDN_OK;
    for (const struct entry *e = t->entries, *end = e + t->cnt; !rc && e < end; e++) {
        if (e->without) without.values[e->change.parameter] = e->change.value;
        if (e->with) with.values[e->change.parameter] = e->change.value;
        if (e + 1 == end || e[1].change.height != e->change.height) rc = seats_check(t->check->state, &without, &with, error);
    }
    return rc;
}

static int name_unchecked(const struct timeline *t, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < t->cnt; i++) {
        const struct change *c = &t->entries[i].change;
        if (raises_stake(&t->now, c) || (c->parameter == PARAM(tariff_mode) && c->value == DSDN_TARIFF_LIVE))
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "only the log shows whether this change of %s is safe; `dsdn send` checks it",
                             dsdn_parameters[c->parameter].name);
    }
    return DSDN_OK;
}

int changes_check(const struct safety *check, const struct change *changes, uint32_t cnt,
                  struct dsdn_error *error)
{
    const struct dsdn_state *s = check->state;
    size_t cap = (size_t)cnt + (s ? s->tables[dsdn_sys_TABLE_pending_param].live_cnt : 0);
    struct timeline t = {.check = check, .entries = calloc(cap, sizeof *t.entries)};
    if (!t.entries) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for parameter changes");
    safety_configuration(check, &t.now);
    if (s) add_scheduled(&t, s);
    for (uint32_t i = 0; i < cnt; i++) add_own(&t, changes[i]);
    qsort(t.entries, t.cnt, sizeof *t.entries, compare_entries);
    int rc = compare_futures(&t, &t.now, error);
    if (!rc) rc = compare_after_proposals(&t, error);
    if (!rc) rc = check_each(&t, error);
    if (!rc) rc = s ? check_seats(&t, error) : name_unchecked(&t, error);
    free(t.entries);
    return rc;
}

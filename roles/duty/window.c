/* window.c: the end of a reporting window: pay, liveness and prices (docs/rules/duty.md). */
#include "roles/attestation/effects.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/delegation/effects.h"
#include "roles/duty/duty.h"
#include "roles/rules.h"

/* The active validators at the end of a window. */
struct roll {
    uint32_t cnt;
    uint64_t all_power, reporting_power;
    uint64_t latest_end; /* the latest window for which one of them has reported */
    const struct dsdn_sys_row_validator *validator[DSDN_ACTIVE_MAX];
    struct dsdn_testimony report[DSDN_ACTIVE_MAX]; /* all zero if there is none */
    bool reported[DSDN_ACTIVE_MAX];
};

void dsdn_window_rows(const struct dsdn_state *s, uint32_t *rows)
{
    /* A scheduled change may turn reports on in this batch. */
    if (!DSDN_SETTING(s, duty_ms) && !s->tables[dsdn_sys_TABLE_pending_param].live_cnt) return;
    uint32_t validators = s->tables[dsdn_sys_TABLE_validator].live_cnt;
    rows[dsdn_TABLE_standing] += validators;     /* for those that have never reported */
    rows[dsdn_sys_TABLE_deadline] += validators; /* a jailed validator may be a node as well */
}

void dsdn_window_open(struct dsdn_context *c, struct dsdn_row_duty_window *window, uint64_t end)
{
    uint64_t start = dsdn_capped_sub(end, dsdn_whole(DSDN_SETTING(c->state, duty_ms)));
    window->open_start = start > window->closed_end ? start : window->closed_end; /* no time is paid for twice */
    window->open_end = end;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, end, DSDN_DEADLINE_window_end, "", 0);
}

static void call_roll(const struct dsdn_state *s, uint64_t end, struct roll *roll)
{
    roll->cnt = dsdn_chain_validators(s, roll->validator, DSDN_ACTIVE_MAX);
    roll->all_power = roll->reporting_power = roll->latest_end = 0;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        uint64_t power = roll->validator[i]->stake;
        const struct dsdn_row_standing *last = dsdn_standing_of(s, roll->validator[i]->id);
        roll->all_power = dsdn_capped_add(roll->all_power, power);
        roll->reported[i] = last && last->window_end >= end;
        roll->report[i] = (struct dsdn_testimony){.power = 0};
        if (!roll->reported[i]) continue;
        roll->report[i] = (struct dsdn_testimony){power, {last->price, last->electricity, last->storage, last->bandwidth}};
        roll->reporting_power = dsdn_capped_add(roll->reporting_power, power);
        if (last->window_end > roll->latest_end) roll->latest_end = last->window_end;
    }
}

/* The parts of absent validators are not minted, so silencing a rival mints nothing for the others. */
static void pay_reporters(struct dsdn_context *c, const struct roll *roll, uint64_t length_ms)
{
    struct dsdn_state *s = c->state;
    uint32_t supply = dsdn_supply_find(s, "\0");
    if (supply == DSDN_NO_ROW) return;
    uint64_t issuance = dsdn_issuance(c, roll->all_power, length_ms), fees = dsdn_supply_at(s, supply)->shared, minted = 0;
    uint64_t *purse = &dsdn_supply_edit(s, supply)->shared;
    for (uint32_t i = 0; i < roll->cnt; i++) minted += dsdn_part_of(issuance, roll->report[i].power, roll->all_power);
    dsdn_rewards_mint(c, purse, minted);

    bool power_grew = false;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        if (!roll->reported[i]) continue;
        uint64_t power = roll->report[i].power;
        uint64_t reward = dsdn_part_of(issuance, power, roll->all_power) + dsdn_part_of(fees, power, roll->all_power);
        struct dsdn_row_standing *standing = dsdn_standing_write(s, roll->validator[i]->id);
        standing->reported++;
        standing->earned = dsdn_capped_add(standing->earned, reward);
        if (dsdn_validator_reward(c, purse, roll->validator[i]->id, reward)) power_grew = true;
    }
    if (power_grew) dsdn_epoch_due(c);
}

static void count_window(struct dsdn_context *c, const struct roll *roll, uint64_t start, uint64_t end)
{
    dsdn_miners_share(c->state, dsdn_miners_issuance(c, roll->all_power, dsdn_capped_sub(end, start)));
    pay_reporters(c, roll, dsdn_capped_sub(end, start));
    for (uint32_t i = 0; i < roll->cnt; i++)
        if (dsdn_clock_at(c->state, roll->validator[i]->since_ms) <= start)
            dsdn_validator_judge(c, roll->validator[i]->id, !roll->reported[i]);
    struct dsdn_observed observed = dsdn_window_medians(roll->report, roll->cnt, roll->all_power);
    dsdn_economy_window(c, &observed);
}

/* Without this, no window would ever count again once half of the power is gone. */
static void suspend_absent(struct dsdn_context *c, const struct roll *roll, uint64_t absence_ms)
{
    for (uint32_t i = 0; i < roll->cnt; i++) {
        const struct dsdn_sys_row_validator *v = roll->validator[i];
        const struct dsdn_row_standing *last = dsdn_standing_of(c->state, v->id);
        bool silent = !roll->reported[i] && dsdn_capped_add(last ? last->window_end : 0, absence_ms) <= dsdn_clock(c);
        if (silent && dsdn_capped_add(v->since_ms, absence_ms) <= c->time_ms) dsdn_validator_suspend(c, v->id);
    }
}

static void void_window(struct dsdn_context *c, const struct roll *roll, struct dsdn_row_duty_window *window)
{
    uint64_t absence_ms = dsdn_whole(DSDN_SETTING(c->state, validator_absence_ms));
    window->voided++;
    if (!dsdn_rule(c, void_windows_add_up) || !DSDN_SETTING(c->state, duty_ms) || !roll->reporting_power) return;
    window->void_ms = dsdn_capped_add(window->void_ms, dsdn_capped_sub(window->open_end, window->open_start));
    /* Without a DA layer the sequencer could make any validator look absent. */
    if (absence_ms && window->void_ms >= absence_ms && c->has_primary) suspend_absent(c, roll, absence_ms);
}

void dsdn_fire_window_end(struct dsdn_context *c, const uint8_t subject[72])
{
    (void)subject;
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_duty_window_find(s, "\0");
    if (row == DSDN_NO_ROW || !dsdn_duty_window_at(s, row)->open_end) return;
    struct dsdn_row_duty_window *window = dsdn_duty_window_edit(s, row);
    struct roll roll;
    call_roll(s, window->open_end, &roll);
    if (DSDN_SETTING(s, duty_ms) && roll.reporting_power > roll.all_power / 2) {
        window->counted++;
        window->void_ms = 0;
        count_window(c, &roll, window->open_start, window->open_end);
    } else {
        void_window(c, &roll, window);
    }
    window->closed_end = window->open_end;
    window->open_start = window->open_end = 0;

    /* Reports for a later window can arrive before this deadline fires.  The windows in between are skipped. */
    uint64_t next = dsdn_window_end(s, dsdn_origin_reading(c));
    if (next > roll.latest_end) next = roll.latest_end;
    if (next > window->closed_end) dsdn_window_open(c, window, next);
}

#include "sinks/safety/drift.h"

#include "roles/amount.h"
#include "sinks/safety/private.h"

#include <sys/param.h>

enum { HOUR_MS = 3600000, YOUNG_HEIGHTS = 600 };

static bool is_well_below(uint64_t a, uint64_t b)
{
    return a < b - b / 5;
}

uint64_t drift_meant_heights(const struct safety *check, uint32_t parameter)
{
    if (!check->genesis || !check->block_ms) return 0;
    uint64_t then_ms = block_time_of_genesis(check->genesis), now_ms = block_time_nominal(check->block_ms);
    if (!is_well_below(now_ms, then_ms)) return 0;
    uint64_t heights =
        dsdn_mul_div(dsdn_whole(dsdn_genesis_parameter(check->genesis, parameter)), then_ms, now_ms);
    return MIN(heights, dsdn_whole(dsdn_parameters[parameter].most));
}

/* Slower blocks only lengthen a notice, but a long lag lets a sequencer outlast deadlines. */
static uint64_t correction(const struct safety *check, const struct configuration *c, uint32_t parameter,
                           uint64_t meant_ms)
{
    uint64_t value = dsdn_whole(c->values[parameter]), more = drift_meant_heights(check, parameter);
    if (is_well_below(value, more)) return more;
    struct configuration shorter = *c;
    uint64_t fewer = meant_ms / c->block_ms;
    shorter.values[parameter] = (int64_t)fewer;
    return parameter == PARAM(origin_lag_max) && fewer < value && limits_improved(c, &shorter) ? fewer : 0;
}

/* A rehearsal on a chain that was too young to be measured, and has kept its block time since. */
static bool is_rehearsal(const struct safety *check)
{
    const struct dsdn_sys_row_head *head = dsdn_head(check->state);
    uint64_t average_ms = dsdn_mul_div(dsdn_capped_sub(head->origin_time, check->genesis->genesis_time), 1,
                                       dsdn_capped_sub(head->origin_height, check->genesis->da_start));
    return check->genesis->da_start <= YOUNG_HEIGHTS && average_ms <= check->block_ms * 3 / 2 &&
           !is_well_below(average_ms, check->block_ms);
}

uint32_t drift_periods(const struct safety *check, struct drift out[DRIFT_PERIODS])
{
    static const uint32_t periods[DRIFT_PERIODS] = {PARAM(fork_window), PARAM(origin_lag_max),
                                                    PARAM(price_notice)};
    struct configuration c;
    uint32_t cnt = 0;
    if (!check->block_ms || check->genesis->chain_profile == DSDN_PROFILE_DEVNET || is_rehearsal(check))
        return 0;
    safety_configuration(check, &c);
    for (const uint32_t *p = periods; p < periods + DRIFT_PERIODS; p++) {
        uint64_t meant_ms =
            dsdn_whole(dsdn_genesis_parameter(check->genesis, *p)) * block_time_of_genesis(check->genesis);
        uint64_t heights = dsdn_parameters[*p].since <= c.protocol ? correction(check, &c, *p, meant_ms) : 0;
        if (heights)
            out[cnt++] = (struct drift){*p, dsdn_whole(c.values[*p]) * c.block_ms, meant_ms, heights};
    }
    return cnt;
}

uint64_t drift_next_scheduled(const struct dsdn_state *s, uint64_t after)
{
    const struct dsdn_table *changes = &s->tables[dsdn_sys_TABLE_pending_param],
                            *upgrades = &s->tables[dsdn_sys_TABLE_upgrade];
    uint64_t next = UINT64_MAX;
    for (uint32_t row = 0; row < changes->row_end; row++) {
        uint64_t height =
            dsdn_table_live(changes, row) ? dsdn_load64_be(dsdn_sys_pending_param_at(s, row)->effective) : 0;
        if (height > after) next = MIN(next, height);
    }
    for (uint32_t row = 0; row < upgrades->row_end; row++) {
        uint64_t height =
            dsdn_table_live(upgrades, row) ? dsdn_load64_be(dsdn_sys_upgrade_at(s, row)->height) : 0;
        if (height > after) next = MIN(next, height);
    }
    return next == UINT64_MAX ? 0 : next;
}

uint64_t drift_arrival_ms(const struct safety *check, uint64_t height)
{
    const struct dsdn_sys_row_head *head = dsdn_head(check->state);
    return dsdn_capped_add(head->origin_time,
                           dsdn_capped_mul(dsdn_capped_sub(height, head->origin_height), check->block_ms));
}

bool drift_is_early(const struct safety *check, uint64_t height, uint64_t planned_ms)
{
    uint64_t remains_ms = dsdn_capped_sub(planned_ms, dsdn_head(check->state)->origin_time);
    return check->block_ms &&
           dsdn_capped_sub(planned_ms, drift_arrival_ms(check, height)) > MAX(HOUR_MS, remains_ms / 5);
}

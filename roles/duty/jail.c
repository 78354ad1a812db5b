/* jail.c: missed windows, jail, release, and keys that are closed for good (docs/rules/duty.md). */
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/duty/duty.h"

enum { BPS_ALL = 10000, WINDOWS_JUDGED = 64, LAST_OFFENCE = 3 };

static void set_status(struct dsdn_context *c, const uint8_t validator[32], enum dsdn_validator_status status)
{
    uint32_t row = dsdn_sys_validator_find(c->state, validator);
    if (row == DSDN_NO_ROW) return;
    if (dsdn_sys_validator_at(c->state, row)->status != status) {
        struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(c->state, row);
        v->status = (uint8_t)status;
        v->since_ms = c->time_ms;
    }
    dsdn_epoch_due(c);
}

void dsdn_validator_close(struct dsdn_context *c, const uint8_t validator[32])
{
    if (!dsdn_v4(c)) return;
    struct dsdn_row_standing *standing = dsdn_standing_write(c->state, validator);
    standing->closed = 1;
    standing->jailed_until = 0;
    set_status(c, validator, DSDN_VALIDATOR_JAILED);
}

static bool still_counts(const struct dsdn_context *c, uint64_t offence_ms)
{
    return offence_ms && c->time_ms <= dsdn_time_after(offence_ms, DSDN_SETTING(c->state, fault_window_ms));
}

static void jail(struct dsdn_context *c, struct dsdn_row_standing *standing)
{
    const struct dsdn_state *s = c->state;
    const int64_t ladder[LAST_OFFENCE] = {DSDN_SETTING(s, slash_first_bps), DSDN_SETTING(s, slash_second_bps),
                                          DSDN_SETTING(s, slash_third_bps)};
    standing->offences = (uint8_t)(1 + still_counts(c, standing->offence_ms) + still_counts(c, standing->earlier_offence_ms));
    standing->earlier_offence_ms = standing->offence_ms;
    standing->offence_ms = c->time_ms;
    standing->jailings++;
    standing->misses = 0;
    standing->jailed_until = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, jail_ms));
    set_status(c, standing->validator, DSDN_VALIDATOR_JAILED);
    dsdn_validator_slash(c, standing->validator, dsdn_whole(ladder[standing->offences - 1]),
                         dsdn_whole(DSDN_SETTING(s, slash_liveness_bps)));
    if (standing->offences == LAST_OFFENCE) dsdn_validator_close(c, standing->validator);
}

void dsdn_validator_suspend(struct dsdn_context *c, const uint8_t validator[32])
{
    struct dsdn_row_standing *standing = dsdn_standing_write(c->state, validator);
    standing->jailings++;
    standing->misses = 0;
    standing->jailed_until = dsdn_clock(c);
    set_status(c, validator, DSDN_VALIDATOR_JAILED);
}

void dsdn_validator_judge(struct dsdn_context *c, const uint8_t validator[32], bool missed)
{
    struct dsdn_row_standing *standing = dsdn_standing_write(c->state, validator);
    standing->misses = standing->misses << 1 | missed;
    standing->missed += missed;
    /* Without a DA layer the sequencer could make any validator look silent. */
    uint64_t uptime = dsdn_whole(DSDN_SETTING(c->state, uptime_min_bps)), misses = 0;
    if (!missed || !uptime || !c->has_primary) return;
    for (uint64_t rest = standing->misses; rest; rest &= rest - 1) misses++;
    if (misses * BPS_ALL > dsdn_capped_sub(BPS_ALL, uptime) * WINDOWS_JUDGED) jail(c, standing);
}

uint64_t dsdn_unjail_fee(const struct dsdn_state *s, const struct dsdn_row_standing *standing, uint64_t reading)
{
    return reading < standing->jailed_until ? dsdn_whole(DSDN_SETTING(s, unjail_fee)) : 0;
}

dsdn_outcome dsdn_reduce_unjail_requested(struct dsdn_context *c, const struct dsdn_ev_unjail_requested *e)
{
    struct dsdn_state *s = c->state;
    if (e->max_fee.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (dsdn_validator_closed(s, c->author)) return DSDN_UNMET(VALIDATOR_CLOSED);
    if (!dsdn_validator_jailed(s, c->author)) return DSDN_UNMET(VALIDATOR_NOT_JAILED);
    uint64_t fee = dsdn_unjail_fee(s, dsdn_standing_of(s, c->author), dsdn_clock(c));
    if (fee > e->max_fee.units) return dsdn_above_max_fee(s, fee, e->max_fee.units);
    if (fee > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, fee);

    dsdn_chain_charge(s, c->author, fee, DSDN_MOVE_unjail_fee);
    dsdn_penalty_burn(s, fee);
    dsdn_standing_write(s, c->author)->jailed_until = 0;
    set_status(c, c->author, DSDN_VALIDATOR_CANDIDATE);
    return DSDN_RESULT(OK);
}

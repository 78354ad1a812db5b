/* duty.h: what the files of roles/duty share. */
#ifndef DSDN_ROLES_DUTY_DUTY_H
#define DSDN_ROLES_DUTY_DUTY_H

#include "roles/amount.h"
#include "roles/duty/effects.h"
#include "roles/duty/queries.h"
#include "roles/economy/effects.h"
#include "statemachine/clock.h"

/* dsdn_standing_write returns a validator's row for writing, and creates it if it is missing. */
static inline struct dsdn_row_standing *dsdn_standing_write(struct dsdn_state *s, const uint8_t validator[32])
{
    uint32_t row = dsdn_standing_find(s, validator);
    return dsdn_standing_edit(s, row == DSDN_NO_ROW ? dsdn_standing_insert(s, validator) : row);
}

/* dsdn_origin_reading: the reading of the fair clock up to which this batch has followed the DA layer. */
static inline uint64_t dsdn_origin_reading(const struct dsdn_context *c)
{
    return dsdn_clock_at(c->state, c->has_primary ? c->origin.time_ms : c->time_ms);
}

/* dsdn_window_open opens the window with this end.  Needs room for 1 deadline. */
void dsdn_window_open(struct dsdn_context *c, struct dsdn_row_duty_window *window, uint64_t end);

/* dsdn_validator_judge records whether a validator missed a window, and jails it if that was one too many.  Needs room for
 * 1 standing and 2 deadlines. */
void dsdn_validator_judge(struct dsdn_context *c, const uint8_t validator[32], bool missed);

/* Jails a validator without a slash or an offence, and lets it return at once.  Needs room for 1 standing and 1 deadline. */
void dsdn_validator_suspend(struct dsdn_context *c, const uint8_t validator[32]);

enum dsdn_figure { DSDN_FIGURE_PRICE, DSDN_FIGURE_ELECTRICITY, DSDN_FIGURE_STORAGE, DSDN_FIGURE_BANDWIDTH, DSDN_FIGURES };

/* What one validator reported in a window. */
struct dsdn_testimony {
    uint64_t power;
    uint64_t figure[DSDN_FIGURES]; /* 0 means none */
};

/* dsdn_window_medians returns the medians by power of `cnt` reports.  all_power includes the validators that did not report. */
struct dsdn_observed dsdn_window_medians(const struct dsdn_testimony *reports, uint32_t cnt, uint64_t all_power);

static inline bool dsdn_two_thirds(uint64_t power, uint64_t all_power)
{
    return (dsdn_u128)power * 3 >= (dsdn_u128)all_power * 2;
}

#endif

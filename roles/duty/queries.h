/* queries.h: validator reports and jail (docs/rules/duty.md). */
#ifndef DSDN_ROLES_DUTY_QUERIES_H
#define DSDN_ROLES_DUTY_QUERIES_H

#include "roles/tables.h"

/* dsdn_standing_of returns a validator's reports and offences, or NULL if it has none. */
static inline const struct dsdn_row_standing *dsdn_standing_of(const struct dsdn_state *s, const uint8_t validator[32])
{
    uint32_t row = dsdn_standing_find(s, validator);
    return row == DSDN_NO_ROW ? NULL : dsdn_standing_at(s, row);
}

static inline bool dsdn_validator_jailed(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    return standing && standing->jailed_until;
}

static inline bool dsdn_validator_closed(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    return standing && standing->closed;
}

/* dsdn_window_end returns the end of the window that holds a reading of the fair clock; 0 if duty_ms is 0. */
uint64_t dsdn_window_end(const struct dsdn_state *s, uint64_t reading);

/* dsdn_unjail_fee returns what a jailed validator pays to leave jail at a reading of the fair clock. */
uint64_t dsdn_unjail_fee(const struct dsdn_state *s, const struct dsdn_row_standing *standing, uint64_t reading);

/* dsdn_version_known: validators with at least two thirds of the active power have reported that they know this version.
 * Always true while duty_ms is 0, because nobody can report then. */
bool dsdn_version_known(const struct dsdn_state *s, uint64_t version);

#endif

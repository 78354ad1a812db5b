/* queries.h: validator reports and jail (docs/formats/v4-reports.md). */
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

/* dsdn_version_known: validators with at least two thirds of the active power have reported that they know this version. */
bool dsdn_version_known(const struct dsdn_state *s, uint64_t version);

#endif

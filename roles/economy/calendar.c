/* calendar.c: the row economy, and the days and months that reporting windows advance.
 *
 * There is no timer.  The first window of a new day does one day's work, however many days have passed. */
#include "roles/economy/economy.h"

const struct dsdn_row_economy *dsdn_economy_of(const struct dsdn_state *s)
{
    static const struct dsdn_row_economy none = {.month = 1};
    uint32_t row = dsdn_economy_find(s, "\0");
    return row == DSDN_NO_ROW ? &none : dsdn_economy_at(s, row);
}

struct dsdn_row_economy *dsdn_economy_row(struct dsdn_state *s)
{
    uint32_t row = dsdn_economy_find(s, "\0");
    if (row != DSDN_NO_ROW) return dsdn_economy_edit(s, row);
    struct dsdn_row_economy *economy = dsdn_economy_edit(s, dsdn_economy_insert(s, "\0"));
    economy->month = 1;
    return economy;
}

void dsdn_economy_open(struct dsdn_context *c)
{
    if (dsdn_economy_find(c->state, "\0") == DSDN_NO_ROW) dsdn_economy_row(c->state);
    if (dsdn_tariff_find(c->state, "\0") == DSDN_NO_ROW) dsdn_tariff_insert(c->state, "\0");
}

static void begin_day(const struct dsdn_context *c, struct dsdn_row_economy *economy, uint64_t day)
{
    economy->day = day;
    economy->day_ordinal = c->ordinal;
    economy->day_volume = 0;
}

void dsdn_economy_window(struct dsdn_context *c, const struct dsdn_observed *observed)
{
    struct dsdn_state *s = c->state;
    uint32_t economy_row = dsdn_economy_find(s, "\0"), tariff_row = dsdn_tariff_find(s, "\0");
    if (economy_row == DSDN_NO_ROW || tariff_row == DSDN_NO_ROW) return; /* only in an unverified checkpoint */
    struct dsdn_row_economy *economy = dsdn_economy_edit(s, economy_row);
    struct dsdn_row_tariff *tariff = dsdn_tariff_edit(s, tariff_row);
    dsdn_tariff_observe(c, tariff, observed);
    if (!economy->windows++) {
        economy->start_ms = c->time_ms;
        begin_day(c, economy, 0);
    }
    uint64_t day = dsdn_capped_sub(c->time_ms, economy->start_ms) / dsdn_days_ms(s, 1);
    if (day > economy->day) {
        uint64_t days = day - economy->day;
        dsdn_tariff_step(c, tariff, dsdn_capped_sub(c->ordinal, economy->day_ordinal) / days);
        dsdn_treasury_burn(s, economy, economy->day_volume / days);
        begin_day(c, economy, day);
    }
    dsdn_subsidy_month(c, economy);
}

/* tiers.c: the service levels of this month and the last, as on an owner's invoices. */
#include "views/explorer/private.h"

#include "views/tiers/level.h"
#include "views/statement.h"

static int out_of_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the service levels of storage");
}

/* A time beyond the calendar is in a month without an end. */
static struct statement month_at(uint64_t time_ms)
{
    struct statement month = {.type = STATEMENT_INVOICE};
    if (statement_month(&month, NULL, time_ms, NULL) || month.end_ms <= time_ms) month.end_ms = UINT64_MAX;
    return month;
}

int tiers_before(struct explorer *e, uint64_t time_ms, struct dsdn_error *error)
{
    if (!e->tiers) {
        const struct statement month =
            month_at(dsdn_head(e->state)->sequence ? dsdn_head(e->state)->time_ms : time_ms);
        e->month_end_ms = month.end_ms;
        e->tiers = tier_meter_new(NULL, month.start_ms, month.end_ms);
        if (!e->tiers || !tier_meter_batch(e->tiers, e->state, NULL)) return out_of_memory(error);
    }
    tier_meter_advance(e->tiers, e->state, time_ms);
    while (time_ms >= e->month_end_ms && e->month_end_ms != UINT64_MAX) {
        e->month_end_ms = month_at(e->month_end_ms).end_ms;
        if (!tier_meter_renew(e->tiers, e->month_end_ms)) return out_of_memory(error);
        tier_meter_advance(e->tiers, e->state, time_ms);
    }
    return DSDN_OK;
}

int tiers_after(struct explorer *e, struct dsdn_error *error)
{
    return tier_meter_batch(e->tiers, e->state, e->batch) ? DSDN_OK : out_of_memory(error);
}

void put_tier_levels(const struct reply *r)
{
    struct tier_level levels[TIER_END];
    struct statement month = month_at(dsdn_head(r->s)->time_ms);
    if (!r->e->tiers || !tier_meter_knows(r->e->tiers, r->id)) return;
    open_member(r->t, "service_levels", '[');
    for (int previous = 0; previous < 2; previous++, month = month_at(month.start_ms - 1)) {
        tier_meter_read(r->e->tiers, r->id, previous, levels);
        dsdn_text_open(r->t, '{');
        dsdn_text_member_string(r->t, "month", month.month);
        tier_levels_write(r->t, levels);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
}

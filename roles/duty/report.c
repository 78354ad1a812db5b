/* report.c: a validator's report, and the window for which it counts (docs/rules/duty.md).
 *
 * The sequencer decides how fast the fair clock runs and how far the DA origin lags behind it.  So a report is refused only when
 * the log has provably passed its window.  A validator that posts one to the DA layer in every duty_ms cannot be made to miss. */
#include "roles/committee/queries.h"
#include "roles/duty/duty.h"

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t dsdn_window_end(const struct dsdn_state *s, uint64_t reading)
{
    uint64_t length = dsdn_whole(DSDN_SETTING(s, duty_ms));
    return length ? dsdn_capped_add(reading - reading % length, length) : 0;
}

/* A forced-inclusion transaction was posted at some time after the origin of the previous batch. */
static uint64_t reading_passed(const struct dsdn_context *c)
{
    const struct dsdn_sys_row_head *head = dsdn_head(c->state);
    if (c->bundle_kind != DSDN_BUNDLE_DIRECT) return dsdn_origin_reading(c);
    return dsdn_clock_at(c->state, head->has_primary && head->sequence ? head->origin_time : head->time_ms);
}

/* The end of the last window that a report covers, or 0 if it comes too late. */
static uint64_t window_covered(const struct dsdn_context *c, const struct dsdn_row_duty_window *window, uint64_t named)
{
    const struct dsdn_state *s = c->state;
    if (!named) return 0;
    uint64_t end = dsdn_window_end(s, smaller(named - 1, dsdn_clock(c)));
    if (!window->open_end) return end > window->closed_end && end > reading_passed(c) ? end : 0;
    if (named <= window->open_start) return 0;
    return end > window->open_end ? end : window->open_end; /* the open window keeps its end if duty_ms changes */
}

dsdn_outcome dsdn_reduce_validator_reported(struct dsdn_context *c, const struct dsdn_ev_validator_reported *e)
{
    static const struct dsdn_row_duty_window no_window;
    struct dsdn_state *s = c->state;
    if (!DSDN_SETTING(s, duty_ms)) return DSDN_UNMET(REPORTS_OFF);
    if (dsdn_validator_closed(s, c->author)) return DSDN_UNMET(VALIDATOR_CLOSED);
    if (dsdn_validator_jailed(s, c->author)) return DSDN_UNMET(VALIDATOR_JAILED);
    if (!dsdn_validator_active(s, c->author)) return DSDN_UNMET(VALIDATOR_INACTIVE);
    uint32_t row = dsdn_duty_window_find(s, "\0");
    uint64_t end = window_covered(c, row == DSDN_NO_ROW ? &no_window : dsdn_duty_window_at(s, row), e->window_end);
    if (!end) return DSDN_UNMET(REPORT_WINDOW);
    const struct dsdn_row_standing *known = dsdn_standing_of(s, c->author);
    if (known && known->window_end >= end) return DSDN_RESULT(NO_EFFECT);

    struct dsdn_row_standing *standing = dsdn_standing_write(s, c->author);
    standing->window_end = end;
    standing->sequence = e->sequence;
    memcpy(standing->root, e->root, 32);
    standing->version = e->version;
    standing->price = e->price;
    standing->electricity = e->electricity;
    standing->storage = e->storage;
    standing->bandwidth = e->bandwidth;
    if (row == DSDN_NO_ROW) row = dsdn_duty_window_insert(s, "\0");
    if (!dsdn_duty_window_at(s, row)->open_end) {
        dsdn_window_open(c, dsdn_duty_window_edit(s, row), end);
        dsdn_economy_open(c);
    }
    return DSDN_RESULT(OK);
}

bool dsdn_version_known(const struct dsdn_state *s, uint64_t version)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_validator];
    uint64_t all = 0, knowing = 0;
    if (!DSDN_SETTING(s, duty_ms)) return true;
    for (uint32_t i = 0; i < t->row_end; i++) {
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, i);
        if (!dsdn_table_live(t, i) || v->status != DSDN_VALIDATOR_ACTIVE) continue;
        const struct dsdn_row_standing *standing = dsdn_standing_of(s, v->id);
        all = dsdn_capped_add(all, v->stake);
        if (standing && standing->version >= version) knowing = dsdn_capped_add(knowing, v->stake);
    }
    return dsdn_two_thirds(knowing, all);
}

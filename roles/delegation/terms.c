/* terms.c: what a validator tells its delegators: its commission, name, website and description. */
#include "roles/chain/effects.h"
#include "roles/delegation/shares.h"
#include "roles/delegation/terms.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

static const struct dsdn_row_delegation_pool no_pool;

/* Checks that the author is a validator, and finds its pool or else no_pool. */
static dsdn_outcome pool_of_author(const struct dsdn_context *c, const struct dsdn_row_delegation_pool **pool)
{
    *pool = dsdn_delegation_pool_of(c->state, c->author);
    if (!*pool) *pool = &no_pool;
    if (dsdn_validator_closed(c->state, c->author)) return DSDN_UNMET(VALIDATOR_CLOSED);
    return dsdn_sys_validator_find(c->state, c->author) == DSDN_NO_ROW ? DSDN_UNMET(VALIDATOR_UNKNOWN) : DSDN_RESULT(OK);
}

static void set_commission(struct dsdn_context *c, struct dsdn_row_delegation_pool *pool, uint16_t commission)
{
    if (pool->next_commission_due)
        dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, pool->next_commission_due, DSDN_DEADLINE_commission_rise, pool->validator, 32);
    pool->commission = commission;
    pool->next_commission = 0;
    pool->next_commission_due = 0;
}

bool dsdn_commission_needs_notice(const struct dsdn_row_delegation_pool *pool, uint16_t commission)
{
    return commission > pool->commission && pool->delegators;
}

dsdn_outcome dsdn_commission_refusal(const struct dsdn_row_delegation_pool *pool, uint16_t commission)
{
    if (commission == (pool->next_commission_due ? pool->next_commission : pool->commission))
        return DSDN_RESULT(NO_EFFECT);
    if (!dsdn_commission_needs_notice(pool, commission)) return DSDN_RESULT(OK);
    if (pool->next_commission_due) return DSDN_UNMET(COMMISSION_PENDING);
    if (commission - pool->commission > DSDN_COMMISSION_STEP_BPS) return DSDN_UNMET(COMMISSION_STEP);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_commission_changed(struct dsdn_context *c, const struct dsdn_ev_commission_changed *e)
{
    const struct dsdn_row_delegation_pool *known;
    dsdn_outcome outcome = pool_of_author(c, &known);
    if (!outcome) outcome = dsdn_commission_refusal(known, e->commission);
    if (!outcome) outcome = dsdn_price(c, known == &no_pool);
    if (outcome) return outcome;

    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(c->state, c->author);
    if (dsdn_commission_needs_notice(pool, e->commission)) {
        pool->next_commission = e->commission;
        pool->next_commission_due = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, commission_notice_ms));
        dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, pool->next_commission_due, DSDN_DEADLINE_commission_rise, c->author, 32);
    } else {
        set_commission(c, pool, e->commission);
    }
    return DSDN_RESULT(OK);
}

void dsdn_fire_commission_rise(struct dsdn_context *c, const uint8_t subject[72])
{
    const struct dsdn_row_delegation_pool *known = dsdn_delegation_pool_of(c->state, subject);
    if (known && known->next_commission_due) set_commission(c, dsdn_pool_write(c->state, subject), known->next_commission);
}

static bool same_text(const void *column, size_t len, struct dsdn_view text)
{
    return len == text.len && (!len || memcmp(column, text.bytes, len) == 0);
}

static uint8_t set_text(void *column, size_t cap, struct dsdn_view text)
{
    memset(column, 0, cap);
    if (text.len) memcpy(column, text.bytes, text.len);
    return (uint8_t)text.len;
}

dsdn_outcome dsdn_reduce_validator_metadata_updated(struct dsdn_context *c, const struct dsdn_ev_validator_metadata_updated *e)
{
    const struct dsdn_row_delegation_pool *known;
    dsdn_outcome outcome = pool_of_author(c, &known);
    if (outcome) return outcome;
    if (same_text(known->name, known->name_len, e->name) && same_text(known->website, known->website_len, e->website) &&
        same_text(known->description, known->description_len, e->description))
        return DSDN_RESULT(NO_EFFECT);
    outcome = dsdn_price(c, known == &no_pool);
    if (outcome) return outcome;

    struct dsdn_row_delegation_pool *pool = dsdn_pool_write(c->state, c->author);
    pool->name_len = set_text(pool->name, sizeof pool->name, e->name);
    pool->website_len = set_text(pool->website, sizeof pool->website, e->website);
    pool->description_len = set_text(pool->description, sizeof pool->description, e->description);
    return DSDN_RESULT(OK);
}

struct dsdn_view dsdn_validator_name(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(s, validator);
    if (pool && pool->name_len) return (struct dsdn_view){(const uint8_t *)pool->name, pool->name_len};
    uint32_t row = dsdn_sys_validator_find(s, validator);
    if (row == DSDN_NO_ROW) return (struct dsdn_view){(const uint8_t *)"", 0};
    return (struct dsdn_view){(const uint8_t *)dsdn_sys_validator_at(s, row)->name, dsdn_sys_validator_at(s, row)->name_len};
}

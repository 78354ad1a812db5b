/* rewards.c: what validators and delegators earned in each validator epoch.
 *
 * No event pays a delegator: its shares become worth more.  So the index keeps the last state of each pool and each delegation
 * in every epoch in which they changed, under the time at which the epoch began.  The *gain* of a delegation is what it is worth,
 * plus what was withdrawn, minus what was deposited.  The reward of an epoch is the change of the gain; a slash makes it negative. */
#include "views/explorer/private.h"

#include "roles/amount.h"
#include "roles/delegation/queries.h"
#include "roles/duty/queries.h"

enum { VALIDATORS_LISTED = 32 };

struct pool_record {
    uint64_t units, shares; /* bonded */
    uint64_t earned;        /* all window rewards so far */
    uint64_t commission;
};

struct delegation_record {
    uint64_t shares;
    int64_t base;   /* the gain without the value of the shares */
    int64_t closed; /* the gain of this pair's earlier delegations, whose rows were removed */
};

static struct series series_of(enum index_series kind, const uint8_t *subject, uint32_t len)
{
    struct series s = {.kind = kind, .len = len};
    memcpy(s.subject, subject, len);
    return s;
}

/* The record in force at the end of an epoch; zeros if there is none yet. */
static struct pool_record pool_at(struct index *x, const uint8_t validator[32], uint64_t epoch_ms)
{
    struct series s = series_of(SERIES_POOL, validator, 32);
    struct pool_record pool;
    return series_floor(x, &s, &epoch_ms, &pool, sizeof pool) ? pool : (struct pool_record){0};
}

static struct delegation_record delegation_at(struct index *x, const struct series *s, uint64_t epoch_ms)
{
    struct delegation_record delegation;
    return series_floor(x, s, &epoch_ms, &delegation, sizeof delegation) ? delegation : (struct delegation_record){0};
}

/* ---- recording ---- */

static int64_t base_of(const struct dsdn_row_delegation *d)
{
    return (int64_t)(d->pending + d->withdrawn - d->deposited);
}

/* A full exit removes the row, so its gain is noted before the event. */
void rewards_before(struct explorer *e, const struct dsdn_op *op)
{
    e->leaver.exists = false;
    if (op->event != dsdn_EVENT_undelegated) return;
    memcpy(e->leaver.key, op->author, 32);
    memcpy(e->leaver.key + 32, op->payload, 32); /* the validator is its first field */
    uint32_t row = dsdn_delegation_find(e->state, e->leaver.key);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_delegation *d = dsdn_delegation_at(e->state, row);
    e->leaver.exists = true;
    e->leaver.gain = base_of(d) + (int64_t)dsdn_delegation_value(e->state, d);
}

void rewards_after(struct explorer *e)
{
    if (!e->leaver.exists || dsdn_delegation_find(e->state, e->leaver.key) != DSDN_NO_ROW) return;
    struct series s = series_of(SERIES_DELEGATION, e->leaver.key, 64);
    int64_t closed = delegation_at(e->index, &s, e->epoch_ms).closed + e->leaver.gain;
    series_put(e->index, &s, e->epoch_ms, &(struct delegation_record){0, closed, closed}, sizeof(struct delegation_record));
}

static void record_pool(struct explorer *e, const uint8_t *validator)
{
    const struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_of(e->state, validator);
    const struct dsdn_row_standing *standing = dsdn_standing_of(e->state, validator);
    struct series s = series_of(SERIES_POOL, validator, 32);
    struct pool_record record = {0};
    if (pool) record = (struct pool_record){.units = pool->bonded, .shares = pool->bonded_shares, .commission = pool->commission};
    if (standing) record.earned = standing->earned;
    series_put(e->index, &s, e->epoch_ms, &record, sizeof record);
}

static void record_delegation(struct explorer *e, const uint8_t *key)
{
    const struct dsdn_row_delegation *d = dsdn_delegation_at(e->state, dsdn_delegation_find(e->state, key));
    struct series s = series_of(SERIES_DELEGATION, key, 64);
    int64_t closed = delegation_at(e->index, &s, e->epoch_ms).closed;
    series_put(e->index, &s, e->epoch_ms, &(struct delegation_record){d->shares, closed + base_of(d), closed}, sizeof(struct delegation_record));
}

static void each_changed(struct explorer *e, uint32_t table, void (*record)(struct explorer *e, const uint8_t *key))
{
    const struct dsdn_table *t = &e->state->tables[table];
    for (uint32_t i = 0; i < t->dirty_cnt; i++)
        if (dsdn_table_live(t, t->dirty_rows[i])) record(e, dsdn_row_at(t, t->dirty_rows[i], t->row_size));
}

static void each_row(struct explorer *e, uint32_t table, void (*record)(struct explorer *e, const uint8_t *key))
{
    const struct dsdn_table *t = &e->state->tables[table];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) record(e, dsdn_row_at(t, row, t->row_size));
}

/* The state before the first batch is kept as epoch 0, which is not listed.  Otherwise the first epoch of a log that begins at a
 * checkpoint would have all earlier rewards. */
void rewards_begin(struct explorer *e)
{
    each_row(e, dsdn_TABLE_delegation_pool, record_pool);
    each_row(e, dsdn_TABLE_standing, record_pool);
    each_row(e, dsdn_TABLE_delegation, record_delegation);
}

void rewards_batch(struct explorer *e)
{
    each_changed(e, dsdn_TABLE_delegation_pool, record_pool);
    each_changed(e, dsdn_TABLE_standing, record_pool);
    each_changed(e, dsdn_TABLE_delegation, record_delegation);
}

/* ---- answers ---- */

/* Steps back to the latest epoch before *epoch_ms in which a series has a record. */
static bool earlier_epoch(struct index *x, const struct series *s, uint64_t *epoch_ms, void *record, size_t size)
{
    uint64_t at = *epoch_ms - 1;
    if (!*epoch_ms || !series_floor(x, s, &at, record, size) || !at) return false;
    *epoch_ms = at;
    return true;
}

int route_validator_rewards(struct reply *r)
{
    struct series s = series_of(SERIES_POOL, r->id, 32);
    struct pool_record pool;
    uint64_t epoch_ms = cursor_or(r, UINT64_MAX);
    open_member(r->t, "list", '[');
    for (uint32_t cnt = 0; cnt < PAGE_ITEMS && earlier_epoch(r->e->index, &s, &epoch_ms, &pool, sizeof pool); cnt++) {
        dsdn_text_open(r->t, '{');
        dsdn_text_member_u64(r->t, "epoch_ms", epoch_ms);
        dsdn_text_member_decimal(r->t, "earned", pool.earned - pool_at(r->e->index, r->id, epoch_ms - 1).earned);
        dsdn_text_member_decimal(r->t, "bonded", pool.units);
        dsdn_text_member_decimal(r->t, "shares", pool.shares);
        dsdn_text_member_u64(r->t, "commission_bps", pool.commission);
        dsdn_text_close(r->t, '}');
    }
    uint64_t earlier = epoch_ms;
    close_page(r->t, earlier_epoch(r->e->index, &s, &earlier, &pool, sizeof pool), epoch_ms);
    return DSDN_OK;
}

struct position {
    uint64_t value;
    int64_t gain;
};

static struct position position_at(struct index *x, const struct series *pair, uint64_t epoch_ms)
{
    struct delegation_record d = delegation_at(x, pair, epoch_ms);
    struct pool_record pool = pool_at(x, pair->subject + 32, epoch_ms);
    uint64_t value = pool.shares ? dsdn_mul_div(d.shares, pool.units, pool.shares) : 0;
    return (struct position){value, d.base + (int64_t)value};
}

/* The latest epoch before this one in which the delegation changed, or its pool did while it had shares.  0: there is none. */
static uint64_t earlier_change(struct index *x, const struct series *pair, uint64_t before_ms)
{
    struct series pool_series = series_of(SERIES_POOL, pair->subject + 32, 32);
    struct delegation_record d;
    struct pool_record pool;
    uint64_t own_ms = before_ms, pool_ms = before_ms;
    if (!earlier_epoch(x, pair, &own_ms, &d, sizeof d)) return 0;
    return d.shares && earlier_epoch(x, &pool_series, &pool_ms, &pool, sizeof pool) && pool_ms > own_ms ? pool_ms : own_ms;
}

static uint64_t earlier_change_of_any(struct index *x, const struct series *pairs, uint32_t cnt, uint64_t before_ms)
{
    uint64_t latest = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint64_t epoch_ms = earlier_change(x, &pairs[i], before_ms);
        if (epoch_ms > latest) latest = epoch_ms;
    }
    return latest;
}

static void put_epoch(struct reply *r, const struct series *pairs, uint32_t cnt, uint64_t epoch_ms)
{
    int64_t sum = 0;
    dsdn_text_open(r->t, '{');
    dsdn_text_member_u64(r->t, "epoch_ms", epoch_ms);
    open_member(r->t, "validators", '[');
    for (uint32_t i = 0; i < cnt; i++) {
        struct position now = position_at(r->e->index, &pairs[i], epoch_ms), before = position_at(r->e->index, &pairs[i], epoch_ms - 1);
        if (!now.value && !before.value && now.gain == before.gain) continue;
        sum += now.gain - before.gain;
        dsdn_text_open(r->t, '{');
        put_named(r, "validator", pairs[i].subject + 32);
        put_signed(r->t, "reward", now.gain - before.gain);
        dsdn_text_member_decimal(r->t, "value", now.value);
        dsdn_text_close(r->t, '}');
    }
    dsdn_text_close(r->t, ']');
    put_signed(r->t, "reward", sum);
    dsdn_text_close(r->t, '}');
}

int route_delegator_rewards(struct reply *r)
{
    struct index *x = r->e->index;
    struct series pairs[VALIDATORS_LISTED], pair = {.kind = SERIES_DELEGATION, .len = 64};
    uint32_t cnt = 0;
    memcpy(pair.subject, r->id, 32);
    while (cnt < VALIDATORS_LISTED && series_next(x, &pair, 32)) pairs[cnt++] = pair;
    put_flag(r->t, "complete", !series_next(x, &pair, 32));
    uint64_t shown_ms = cursor_or(r, UINT64_MAX), epoch_ms = earlier_change_of_any(x, pairs, cnt, shown_ms);
    open_member(r->t, "list", '[');
    for (uint32_t listed = 0; epoch_ms && listed < PAGE_ITEMS; listed++) {
        put_epoch(r, pairs, cnt, epoch_ms);
        shown_ms = epoch_ms;
        epoch_ms = earlier_change_of_any(x, pairs, cnt, shown_ms);
    }
    close_page(r->t, epoch_ms > 0, shown_ms);
    return DSDN_OK;
}

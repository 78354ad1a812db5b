/* delegation.c: docs/rules/delegation.md.  The shares, pending units and delegators of a pool are counted anew after every step. */
#include "tests/twin/rules_v4.h"

enum { DELEGATIONS = 10, UNDELEGATIONS = 16, COMMISSION_STEP_BPS = 100 };

struct pot {
    const char *units, *shares;
};
static const struct pot bonded = {"bonded", "bonded_shares"}, leaving = {"leaving", "leaving_shares"};

static const struct fact *pool_of(struct twin *t, const uint8_t *validator)
{
    return row_of(t, "delegation_pool", validator);
}

static struct fact *pool_made(struct twin *t, const uint8_t *validator)
{
    return row_made(t, "delegation_pool", validator);
}

static bool is_validator(struct twin *t, const uint8_t *id)
{
    return facts_by_id(&t->facts, "validator", id) != NULL;
}

static uint64_t worth(const struct fact *pool, const struct pot *pot, uint64_t shares)
{
    return shares ? scaled(shares, get(pool, pot->units), get(pool, pot->shares)) : 0;
}

static uint64_t shares_for(const struct fact *pool, const struct pot *pot, uint64_t units)
{
    return get(pool, pot->units) ? scaled(units, get(pool, pot->shares), get(pool, pot->units)) : units;
}

uint64_t bonded_worth(struct twin *t, const struct fact *delegation)
{
    return worth(pool_of(t, delegation->key.bytes + 32), &bonded, get(delegation, "shares"));
}

uint64_t twin_delegation_worth(struct twin *t, const struct fact *delegation)
{
    return get(delegation, "pending") + bonded_worth(t, delegation);
}

void settle_pools(struct twin *t)
{
    static const char *const sums[] = {"bonded_shares", "leaving_shares", "pending", "delegators"};
    const struct fact_table *pools = facts_table(&t->facts, "delegation_pool");
    const struct fact_table *in = facts_table(&t->facts, "delegation"), *out = facts_table(&t->facts, "undelegation");
    uint64_t all = 0;
    for (uint32_t i = 0; i < pools->cnt; i++) {
        for (size_t k = 0; k < sizeof sums / sizeof *sums; k++) set(pools->rows[i], sums[k], 0);
        all += get(pools->rows[i], "bonded") + get(pools->rows[i], "leaving");
    }
    for (uint32_t i = 0; i < in->cnt; i++) {
        struct fact *pool = pool_made(t, in->rows[i]->key.bytes + 32);
        more(pool, "bonded_shares", get(in->rows[i], "shares"));
        more(pool, "pending", get(in->rows[i], "pending"));
        more(pool, "delegators", 1);
        all += get(in->rows[i], "pending");
    }
    for (uint32_t i = 0; i < out->cnt; i++)
        more(pool_made(t, out->rows[i]->key.bytes + 32), "leaving_shares", get(out->rows[i], "shares"));
    set(supply(t), "delegated", all);
}

/* The number of rows whose keys begin with these bytes. */
static uint32_t rows_with(struct twin *t, const char *table, const uint8_t *prefix, uint32_t len)
{
    const struct fact_table *rows = facts_table(&t->facts, table);
    uint32_t n = 0;
    for (uint32_t i = 0; i < rows->cnt; i++) n += memcmp(rows->rows[i]->key.bytes, prefix, len) == 0;
    return n;
}

/* ---- joining ---- */

bool within_power_limit(struct twin *t, const uint8_t *validator, uint64_t units)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    const struct fact *pool = pool_of(t, validator);
    uint64_t active = 0, bps = setting(t, "power_max_bps");
    wide others = 0, own = (wide)own_stake(t, validator) + get(pool, "bonded") + get(pool, "pending") + units;
    for (uint32_t i = 0; i < validators->cnt; i++) {
        if (get(validators->rows[i], "status") != 1) continue;
        active++;
        if (!same(validators->rows[i]->key.bytes, validator)) others += get(validators->rows[i], "stake");
    }
    return active <= 5 || bps == 10000 || own * 10000 <= bps * (others + own);
}

static bool is_depleted(const struct fact *pool, const struct pot *pot)
{
    return (wide)2 * get(pool, pot->units) < get(pool, pot->shares);
}

static void no_longer_pending(struct twin *t, struct fact *row)
{
    if (get(row, "pending_due")) deadline_drop(t, CLOCK_OBJECTION, get(row, "pending_due"), DELEGATION_JOIN, row->key.bytes, 64);
    set(row, "pending_due", 0);
}

verdict delegated(struct twin *t)
{
    const uint8_t *validator = bytes(t, "validator");
    const struct fact *pool = pool_of(t, validator);
    struct key k = key_pair(t->author, validator);
    bool is_new = !facts_find(&t->facts, "delegation", &k);
    uint64_t units = number(t, "amount");
    uint64_t price = price_of(t, (uint64_t)is_new + !facts_by_id(&t->facts, "delegation_pool", validator));
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (is_closed(t, validator)) return unmet("VALIDATOR_CLOSED");
    if (is_jailed(t, validator)) return unmet("VALIDATOR_JAILED");
    if (!is_validator(t, validator)) return unmet("VALIDATOR_UNKNOWN");
    if (units < setting(t, "delegation_min")) return unmet("DELEGATION_TOO_SMALL");
    if (is_new && rows_with(t, "delegation", t->author, 32) >= DELEGATIONS) return unmet("DELEGATIONS_TOO_MANY");
    if (is_depleted(pool, &bonded) || is_depleted(pool, &leaving)) return unmet("POOL_DEPLETED");
    if (!within_power_limit(t, validator, units)) return unmet("POWER_TOO_HIGH");
    if ((wide)get(pool, "bonded") + get(pool, "leaving") + get(pool, "pending") + units > most_units) return LIMIT;
    if (units + price > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");

    pay_fee(t, t->author, price);
    less(account_of(t, t->author), "balance", units);
    struct fact *row = facts_make(&t->facts, "delegation", &k);
    if (is_new) set(row, "created_height", t->origin.height);
    if (is_new) set(row, "created_ms", t->now);
    more(row, "pending", units);
    set(row, "deposited", later(get(row, "deposited"), units));
    no_longer_pending(t, row);
    set(row, "pending_due", clock_after(t, "validator_epoch_ms"));
    deadline_set(t, CLOCK_OBJECTION, get(row, "pending_due"), DELEGATION_JOIN, k.bytes, k.len);
    return OK;
}

static void give_back(struct twin *t, struct fact *row, uint64_t units)
{
    more(account_of(t, row->key.bytes), "balance", units);
    less(row, "pending", units);
    set(row, "withdrawn", later(get(row, "withdrawn"), units));
    if (get(row, "pending") == 0) no_longer_pending(t, row);
}

static void drop_if_empty(struct twin *t, struct fact *row)
{
    if (get(row, "shares") == 0 && get(row, "pending") == 0) facts_drop(&t->facts, "delegation", row);
}

void delegation_join(struct twin *t, const uint8_t *subject)
{
    const uint8_t *validator = subject + 32;
    struct fact *row = facts_by_pair(&t->facts, "delegation", subject, validator), *pool = pool_made(t, validator);
    if (is_validator(t, validator) && !is_closed(t, validator)) {
        uint64_t shares = shares_for(pool, &bonded, get(row, "pending"));
        uint64_t cost = get(pool, "bonded") ? scaled_up(shares, get(pool, "bonded"), get(pool, "bonded_shares")) : shares;
        less(row, "pending", cost);
        more(pool, "bonded", cost);
        more(row, "shares", shares);
        epoch_due(t);
    } else {
        saw(t, JOIN_REFUSED);
    }
    give_back(t, row, get(row, "pending"));
    drop_if_empty(t, row);
}

/* ---- leaving ---- */

verdict undelegated(struct twin *t)
{
    const uint8_t *validator = bytes(t, "validator");
    struct fact *row = facts_by_pair(&t->facts, "delegation", t->author, validator);
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (number(t, "amount") == 0) return unmet("AMOUNT_ZERO");
    if (!row) return unmet("DELEGATION_UNKNOWN");
    uint64_t all = twin_delegation_worth(t, row), units = number(t, "amount") == UINT64_MAX ? all : number(t, "amount");
    uint64_t pending = smaller(units, get(row, "pending")), due = clock_after(t, "unbonding_ms");
    struct key k = row->key;
    key_number(&k, due, 8);
    if (units > all) return unmet("DELEGATION_TOO_LOW");
    if (units != all && all - units < setting(t, "delegation_min")) return unmet("DELEGATION_TOO_SMALL");
    if (units > pending && !facts_find(&t->facts, "undelegation", &k) && rows_with(t, "undelegation", k.bytes, 64) >= UNDELEGATIONS) {
        saw(t, UNDELEGATIONS_FULL);
        return LIMIT;
    }

    struct fact *pool = pool_made(t, validator);
    uint64_t shares = units == all       ? get(row, "shares")
                      : units == pending ? 0
                                         : scaled_up(units - pending, get(pool, "bonded_shares"), get(pool, "bonded"));
    uint64_t leaves = worth(pool, &bonded, shares);
    give_back(t, row, pending);
    less(row, "shares", shares);
    set(row, "withdrawn", later(get(row, "withdrawn"), leaves));
    if (leaves) {
        more(facts_make(&t->facts, "undelegation", &k), "shares", shares_for(pool, &leaving, leaves));
        less(pool, "bonded", leaves);
        more(pool, "leaving", leaves);
        deadline_set(t, CLOCK_OBJECTION, due, UNDELEGATION_END, k.bytes, k.len);
        if (is_validator(t, validator)) epoch_due(t);
    }
    drop_if_empty(t, row);
    return OK;
}

void undelegation_end(struct twin *t, const uint8_t *subject)
{
    struct key k = key_of(subject, 72);
    struct fact *row = facts_find(&t->facts, "undelegation", &k), *pool = pool_made(t, subject + 32);
    uint64_t units = worth(pool, &leaving, get(row, "shares"));
    less(pool, "leaving", units);
    more(account_of(t, subject), "balance", units);
    facts_drop(&t->facts, "undelegation", row);
}

/* ---- rewards and slashes ---- */

bool pay_reward(struct twin *t, const uint8_t *validator, uint64_t units)
{
    const struct fact *pool = pool_of(t, validator);
    uint64_t pot = get(pool, "bonded"), gross = pot ? scaled(units, pot, own_stake(t, validator) + pot) : 0;
    uint64_t net = gross - scaled_up(gross, get(pool, "commission"), 10000);
    struct fact *account = facts_by_id(&t->facts, "account", validator);
    more(account ? account : supply(t), account ? "balance" : "treasury", units - net);
    if (net == 0) return false;
    more(pool_made(t, validator), "bonded", net);
    saw(t, net < gross ? COMMISSION_TAKEN : DELEGATORS_PAID);
    return true;
}

uint64_t pots_slashed(struct twin *t, const uint8_t *validator, uint64_t bps)
{
    struct fact *pool = facts_by_id(&t->facts, "delegation_pool", validator);
    uint64_t total = 0;
    if (!pool || is_closed(t, validator)) return 0;
    for (const struct pot *pot = &bonded; pot; pot = pot == &bonded ? &leaving : NULL) {
        uint64_t units = get(pool, pot->units);
        uint64_t lost = smaller(basis_points(units, bps), units - scaled_up(get(pool, pot->shares), 1, 64));
        total += lost;
        if (lost == 0) continue;
        less(pool, pot->units, lost);
        more(supply(t), "treasury", lost);
        if (is_validator(t, validator)) epoch_due(t);
        saw(t, pot == &bonded ? BONDED_SLASHED : LEAVING_SLASHED);
    }
    return total;
}

/* ---- commission and description ---- */

static verdict may_describe(struct twin *t)
{
    return is_closed(t, t->author) ? unmet("VALIDATOR_CLOSED") : is_validator(t, t->author) ? OK : unmet("VALIDATOR_UNKNOWN");
}

static verdict pool_paid(struct twin *t)
{
    return pay(t, !facts_by_id(&t->facts, "delegation_pool", t->author));
}

static void set_commission(struct twin *t, struct fact *pool, uint64_t bps)
{
    deadline_drop(t, CLOCK_OBJECTION, get(pool, "next_commission_due"), COMMISSION_RISE, pool->key.bytes, 32);
    set(pool, "commission", bps);
    set(pool, "next_commission", 0);
    set(pool, "next_commission_due", 0);
}

verdict commission_changed(struct twin *t)
{
    const struct fact *old = pool_of(t, t->author);
    uint64_t bps = number(t, "commission");
    bool announced = get(old, "next_commission_due"), notice = bps > get(old, "commission") && get(old, "delegators");
    verdict v = may_describe(t);
    if (v) return v;
    if (bps == get(old, announced ? "next_commission" : "commission")) return NO_EFFECT;
    if (notice && announced) return unmet("COMMISSION_PENDING");
    if (notice && bps - get(old, "commission") > COMMISSION_STEP_BPS) return unmet("COMMISSION_STEP");
    if ((v = pool_paid(t))) return v;
    struct fact *pool = pool_made(t, t->author);
    if (!notice) {
        set_commission(t, pool, bps);
        return OK;
    }
    set(pool, "next_commission", bps);
    set(pool, "next_commission_due", clock_after(t, "commission_notice_ms"));
    deadline_set(t, CLOCK_OBJECTION, get(pool, "next_commission_due"), COMMISSION_RISE, t->author, 32);
    return OK;
}

void commission_rise(struct twin *t, const uint8_t *subject)
{
    set_commission(t, pool_made(t, subject), get(pool_of(t, subject), "next_commission"));
}

verdict validator_metadata_updated(struct twin *t)
{
    static const char *const texts[] = {"name", "website", "description"};
    bool differs = false;
    verdict v = may_describe(t);
    if (v) return v;
    for (size_t i = 0; i < 3; i++) differs |= !text_is(t, texts[i], pool_of(t, t->author));
    if (!differs) return NO_EFFECT;
    if ((v = pool_paid(t))) return v;
    for (size_t i = 0; i < 3; i++) put_text(t, texts[i], pool_made(t, t->author));
    return OK;
}

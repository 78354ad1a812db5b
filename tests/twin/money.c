/* money.c: docs/rules/economy.md: supply, issuance, days, the treasury and faucets. */
#include "tests/twin/rules_v5.h"

enum { MONTH_DAYS = 30, YEAR_DAYS = 365 };

const struct fact *economy(struct twin *t)
{
    static const struct fact missing = {.values = {{.name = "month", .number = 1}}, .value_cnt = 1};
    const struct fact *row = facts_find(&t->facts, "economy", &only_key);
    return row ? row : &missing;
}

struct fact *economy_made(struct twin *t)
{
    uint64_t month = get(economy(t), "month");
    struct fact *row = only_row_made(t, "economy");
    set(row, "month", month);
    return row;
}

/* ---- supply ---- */

void mint(struct twin *t, const char *column, uint64_t units)
{
    more(economy_made(t), column, units);
    more(supply(t), "issued", units);
    more(supply(t), "minted", units);
}

void burn(struct twin *t, uint64_t units)
{
    less(supply(t), "treasury", units);
    less(supply(t), "issued", units);
    more(supply(t), "burned", units);
}

void burn_part(struct twin *t, uint64_t units)
{
    uint64_t part = basis_points(units, setting(t, "slash_burn_bps"));
    if (part == 0) return;
    burn(t, part);
    saw(t, SLASH_BURNT);
}

uint64_t issuance(struct twin *t, uint64_t power, uint64_t length_ms)
{
    const struct fact *e = economy(t);
    uint64_t year = YEAR_DAYS * setting(t, "day_ms"), model = setting(t, "issue_model"), pool = setting(t, "reward_pool");
    uint64_t years = get(e, "windows") ? (t->now - get(e, "start_ms")) / year : 0, left = minus(pool, get(e, "rewards_minted"));
    if (model == 0 || is_paused(t, "issuance_paused_ms")) return 0;
    uint64_t units = model == 1 ? 200000 * length_ms : scaled(power, (12 - 2 * smaller(years, 4)) * length_ms, 100 * year);
    if (setting(t, "reward_years")) units = smaller(units, scaled(pool, length_ms, setting(t, "reward_years") * year));
    if (pool && units > left) saw(t, POOL_EXHAUSTED);
    units = smaller(units, left);
    if (units) saw(t, model == 1 ? ISSUED_BY_TIME : years ? ISSUED_IN_LATER_YEAR : ISSUED_BY_POWER);
    miners_earn(t, basis_points(units, setting(t, "miner_bps")));
    return units - basis_points(units, setting(t, "miner_bps"));
}

/* ---- days ---- */

void reward_counted(struct twin *t, uint64_t reward)
{
    struct fact *e = facts_find(&t->facts, "economy", &only_key);
    if (e) set(e, "day_volume", later(get(e, "day_volume"), reward));
}

static void treasury_burns(struct twin *t, uint64_t volume)
{
    uint64_t treasury = get(supply(t), "treasury"), circulating = get(supply(t), "issued") - treasury;
    uint64_t phase = circulating ? setting(t, "burn_phase") : 0;
    uint64_t rate = phase == 0 ? 0 : phase == 1 ? 100 : 300 + smaller(300, scaled(109500, volume, circulating));
    uint64_t due = smaller(scaled(circulating, rate, 3650000), minus(treasury, setting(t, "treasury_floor")) / 2);
    set(economy_made(t), "burn_due", due);
    if (due == 0 || setting(t, "tariff_mode") != 2) return;
    burn(t, due);
    saw(t, TREASURY_BURNT);
}

static void day_begins(struct twin *t, struct fact *e, uint64_t day)
{
    set(e, "day", day);
    set(e, "day_volume", 0);
    set(e, "day_ordinal", t->ordinal);
}

void window_counted(struct twin *t)
{
    struct fact *e = economy_made(t);
    if (get(e, "windows") == 0) {
        set(e, "start_ms", t->now);
        day_begins(t, e, 0);
    }
    more(e, "windows", 1);
    uint64_t day = (t->now - get(e, "start_ms")) / setting(t, "day_ms"), days = day - get(e, "day");
    if (days) {
        tariff_steps(t, (t->ordinal - get(e, "day_ordinal")) / days);
        treasury_burns(t, get(e, "day_volume") / days);
        day_begins(t, e, day);
    }
    month_may_end(t);
}

/* ---- grants ---- */

verdict treasury_spent(struct twin *t)
{
    const struct fact *old = economy(t);
    uint64_t units = number(t, "amount"), vesting = number(t, "vest_len_s");
    uint64_t granted = t->now < later(get(old, "grants_since_ms"), MONTH_DAYS * setting(t, "day_ms")) ? get(old, "grants") : 0;
    verdict v = authorised(t);
    if (v) return v;
    if (asset(t, "amount") != 0) return unmet(t->early ? "PROPOSAL_ACTION" : "ASSET_UNKNOWN");
    if (units == 0) return unmet(t->early ? "PROPOSAL_ACTION" : "AMOUNT_ZERO");
    if (number(t, "vest_cliff_s") > vesting) return unmet("VESTING_SHAPE");
    if (t->early) return OK;
    if (vesting && locked(row_of(t, "account", bytes(t, "to")), t->now)) return unmet("VESTING_EXISTS");
    if ((wide)granted + units > (get(supply(t), "treasury") + granted) / 10) return unmet("TREASURY_LIMIT");

    struct fact *e = economy_made(t), *account = account_of(t, bytes(t, "to"));
    if (granted == 0) set(e, "grants_since_ms", t->now);
    set(e, "grants", granted + units);
    less(supply(t), "treasury", units);
    more(account, "balance", units);
    if (vesting == 0) return OK;
    set(account, "vest_total", units);
    set(account, "vest_start", t->now);
    set(account, "vest_cliff_s", number(t, "vest_cliff_s"));
    set(account, "vest_len_s", vesting);
    return OK;
}

/* ---- faucets ---- */

verdict faucet_opened(struct twin *t)
{
    struct fact *row = facts_by_id(&t->facts, "faucet", t->author);
    uint64_t limit = number(t, "limit"), cooldown = number(t, "cooldown_ms");
    if (asset(t, "limit") != 0) return unmet("ASSET_UNKNOWN");
    if (limit == 0 && !row) return unmet("FAUCET_UNKNOWN");
    if (limit == 0) {
        facts_drop(&t->facts, "faucet", row);
        return OK;
    }
    if (row && get(row, "limit") == limit && get(row, "cooldown_ms") == cooldown) return NO_EFFECT;
    verdict v = pay(t, !row);
    if (v) return v;
    row = row_made(t, "faucet", t->author);
    set(row, "limit", limit);
    set(row, "cooldown_ms", cooldown);
    return OK;
}

verdict faucet_dispensed(struct twin *t)
{
    const struct fact *faucet = facts_by_id(&t->facts, "faucet", t->author);
    const uint8_t *to = bytes(t, "to");
    struct key k = key_pair(t->author, to);
    if (!faucet) return unmet("FAUCET_UNKNOWN");
    uint64_t units = number(t, "amount"), cooldown = get(faucet, "cooldown_ms");
    uint64_t fee = setting(t, "transfer_fee") + price_of(t, (uint64_t)!facts_by_id(&t->facts, "account", to) + (cooldown != 0));
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (same(to, t->author)) return unmet("TRANSFER_SELF");
    if (units > get(faucet, "limit")) return unmet("EXCEEDS_LIMIT");
    if (facts_find(&t->facts, "faucet_grant", &k)) return unmet("COOLDOWN_ACTIVE");
    if (later(units, fee) > twin_spendable(t, t->now, t->author)) return unmet("FAUCET_EMPTY");
    pay_fee(t, t->author, fee);
    less(account_of(t, t->author), "balance", units);
    more(account_of(t, to), "balance", units);
    if (cooldown == 0) return OK;
    set(facts_make(&t->facts, "faucet_grant", &k), "until_ms", later(t->now, cooldown));
    deadline_set(t, CLOCK_TIME, later(t->now, cooldown), FAUCET_COOLDOWN_END, k.bytes, k.len);
    return OK;
}

void faucet_cooldown_end(struct twin *t, const uint8_t *subject)
{
    facts_drop(&t->facts, "faucet_grant", facts_by_pair(&t->facts, "faucet_grant", subject, subject + 32));
}

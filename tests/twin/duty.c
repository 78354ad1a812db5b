/* duty.c: docs/rules/duty.md: reports, windows and jail. */
#include "tests/twin/rules_v6.h"

enum { CANDIDATE, SERVING, BARRED }; /* validator.status */

static const struct fact *standing(struct twin *t, const uint8_t *validator)
{
    return row_of(t, "standing", validator);
}

bool is_jailed(struct twin *t, const uint8_t *validator)
{
    return get(standing(t, validator), "jailed_until") != 0;
}

bool is_closed(struct twin *t, const uint8_t *validator)
{
    return get(standing(t, validator), "closed") == 1;
}

static void set_status(struct twin *t, const uint8_t *id, uint64_t status)
{
    struct fact *validator = facts_by_id(&t->facts, "validator", id);
    if (!validator) return;
    if (get(validator, "status") != status) set(validator, "since_ms", t->now);
    set(validator, "status", status);
    epoch_due(t);
}

/* The power of the active validators whose row standing has at least `least` in a column. */
static uint64_t power_with(struct twin *t, const char *column, uint64_t least)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    uint64_t power = 0;
    for (uint32_t i = 0; i < validators->cnt; i++) {
        const struct fact *v = validators->rows[i];
        if (get(v, "status") == SERVING && get(standing(t, v->key.bytes), column) >= least) power += get(v, "stake");
    }
    return power;
}

uint64_t total_power(struct twin *t)
{
    return power_with(t, "version", 0);
}

bool version_is_known(struct twin *t, uint64_t version)
{
    return setting(t, "duty_ms") == 0 || (wide)3 * power_with(t, "version", version) >= (wide)2 * total_power(t);
}

/* ---- jail ---- */

void close_key(struct twin *t, const uint8_t *validator)
{
    if (!v4(t)) return;
    struct fact *row = row_made(t, "standing", validator);
    set(row, "closed", 1);
    set(row, "jailed_until", 0);
    set_status(t, validator, BARRED);
}

static void jail(struct twin *t, struct fact *row)
{
    static const char *const rates[] = {"slash_first_bps", "slash_second_bps", "slash_third_bps"};
    uint64_t since = larger(1, minus(t->now, setting(t, "fault_window_ms")));
    uint64_t offences = 1u + (get(row, "offence_ms") >= since) + (get(row, "earlier_offence_ms") >= since);
    set(row, "offences", offences);
    set(row, "earlier_offence_ms", get(row, "offence_ms"));
    set(row, "offence_ms", t->now);
    more(row, "jailings", 1);
    set(row, "misses", 0);
    set(row, "jailed_until", clock_after(t, "jail_ms"));
    set_status(t, row->key.bytes, BARRED);
    validator_slashed(t, row->key.bytes, setting(t, rates[offences - 1]), setting(t, "slash_liveness_bps"));
    judge(t, node_of(t, row->key.bytes));
    if (offences == 3) close_key(t, row->key.bytes);
    saw(t, offences == 3 ? THIRD_OFFENCE : JAILED);
}

verdict unjail_requested(struct twin *t)
{
    uint64_t fee = clock_now(t) < get(standing(t, t->author), "jailed_until") ? setting(t, "unjail_fee") : 0;
    if (asset(t, "max_fee") != 0) return unmet("ASSET_UNKNOWN");
    if (is_closed(t, t->author)) return unmet("VALIDATOR_CLOSED");
    if (!is_jailed(t, t->author)) return unmet("VALIDATOR_NOT_JAILED");
    if (fee > number(t, "max_fee")) return unmet("FEE_ABOVE_MAX");
    if (fee > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    pay_fee(t, t->author, fee);
    burn_part(t, fee);
    set(row_made(t, "standing", t->author), "jailed_until", 0);
    set_status(t, t->author, CANDIDATE);
    if (fee) saw(t, UNJAIL_PAID);
    return OK;
}

/* ---- windows ---- */

static uint64_t end_of(struct twin *t, uint64_t at)
{
    uint64_t length = setting(t, "duty_ms");
    return length ? capped(((wide)at / length + 1) * length) : 0;
}

static uint64_t origin_of(struct twin *t)
{
    return get(head(t), "has_primary") ? reading(t, t->origin.time_ms) : clock_now(t);
}

static void open_window(struct twin *t, uint64_t end)
{
    struct fact *window = only_row_made(t, "duty_window");
    set(window, "open_end", end);
    set(window, "open_start", larger(minus(end, setting(t, "duty_ms")), get(window, "closed_end")));
    deadline_set(t, CLOCK_OBJECTION, end, WINDOW_END, "", 0);
}

verdict validator_reported(struct twin *t)
{
    static const char *const copied[] = {"sequence", "version", "price", "electricity", "storage", "bandwidth"};
    const struct fact *window = only_row(t, "duty_window");
    uint64_t named = number(t, "window_end"), open_end = get(window, "open_end"), origin = origin_of(t);
    if (setting(t, "duty_ms") == 0) return unmet("REPORTS_OFF");
    if (is_closed(t, t->author)) return unmet("VALIDATOR_CLOSED");
    if (is_jailed(t, t->author)) return unmet("VALIDATOR_JAILED");
    if (!is_active_validator(t, t->author)) return unmet("VALIDATOR_INACTIVE");
    if (named == 0) return unmet("REPORT_WINDOW");
    uint64_t end = larger(end_of(t, smaller(named - 1, clock_now(t))), open_end);
    if (t->forced) origin = reading(t, get(head(t), get(head(t), "sequence") ? "origin_time" : "time_ms"));
    if (open_end ? named <= get(window, "open_start") : end <= larger(get(window, "closed_end"), origin))
        return unmet("REPORT_WINDOW");
    if (end <= get(standing(t, t->author), "window_end")) return NO_EFFECT;

    struct fact *row = row_made(t, "standing", t->author);
    set(row, "window_end", end);
    put_bytes(row, "root", bytes(t, "root"), 32);
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++) set(row, copied[i], number(t, copied[i]));
    if (open_end) return OK;
    open_window(t, end);
    economy_made(t);
    only_row_made(t, "tariff");
    return OK;
}

/* The active validators at the start of a window's deadline. */
struct roll {
    struct {
        const struct fact *validator;
        uint64_t power;
        bool reported;
    } at[1024];
    uint32_t cnt;
    uint64_t total, reporting, latest;
};

static void call_roll(struct twin *t, uint64_t open_end, struct roll *roll)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    roll->cnt = 0;
    roll->total = total_power(t);
    roll->reporting = power_with(t, "window_end", open_end);
    roll->latest = 0;
    for (uint32_t i = 0; i < validators->cnt; i++) {
        const struct fact *v = validators->rows[i];
        uint64_t its = get(standing(t, v->key.bytes), "window_end");
        if (get(v, "status") != SERVING) continue;
        roll->at[roll->cnt].validator = v;
        roll->at[roll->cnt].power = get(v, "stake");
        roll->at[roll->cnt++].reported = its >= open_end;
        if (its >= open_end) roll->latest = larger(roll->latest, its);
    }
}

static void pay_reporters(struct twin *t, const struct roll *roll, uint64_t length_ms)
{
    uint64_t issue = issuance(t, roll->total, length_ms), fees = get(supply(t), "shared");
    for (uint32_t i = 0; i < roll->cnt; i++) {
        if (!roll->at[i].reported) continue;
        struct fact *row = row_made(t, "standing", roll->at[i].validator->key.bytes);
        uint64_t minted = scaled(issue, roll->at[i].power, roll->total), shared = scaled(fees, roll->at[i].power, roll->total);
        mint(t, "rewards_minted", minted);
        less(supply(t), "shared", shared);
        if (pay_reward(t, row->key.bytes, minted + shared)) epoch_due(t);
        more(row, "earned", minted + shared);
        more(row, "reported", 1);
        if (shared) saw(t, FEES_REPORTED);
    }
}

static void judge_validators(struct twin *t, const struct roll *roll, uint64_t open_start)
{
    uint64_t uptime = get(head(t), "has_primary") ? setting(t, "uptime_min_bps") : 0;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        const struct fact *v = roll->at[i].validator;
        if (reading(t, get(v, "since_ms")) > open_start) continue;
        struct fact *row = row_made(t, "standing", v->key.bytes);
        set(row, "misses", get(row, "misses") << 1 | !roll->at[i].reported);
        if (roll->at[i].reported) continue;
        more(row, "missed", 1);
        if (uptime && (uint64_t)__builtin_popcountll(get(row, "misses")) * 10000 > (10000 - uptime) * 64) jail(t, row);
    }
}

static uint64_t figure_of(struct twin *t, const struct roll *roll, uint32_t i, const char *figure)
{
    return roll->at[i].reported && roll->at[i].power ? get(standing(t, roll->at[i].validator->key.bytes), figure) : 0;
}

/* The power of the reporters whose figure is above 0 and at most `most`. */
static wide power_up_to(struct twin *t, const struct roll *roll, const char *figure, uint64_t most)
{
    wide power = 0;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        uint64_t value = figure_of(t, roll, i, figure);
        if (value && value <= most) power += roll->at[i].power;
    }
    return power;
}

/* The lowest figure above `floor`; 0 if there is none. */
static uint64_t next_figure(struct twin *t, const struct roll *roll, const char *figure, uint64_t floor)
{
    uint64_t next = 0;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        uint64_t value = figure_of(t, roll, i, figure);
        if (value > floor && (!next || value < next)) next = value;
    }
    return next;
}

static uint64_t median(struct twin *t, const struct roll *roll, const char *figure)
{
    wide all = power_up_to(t, roll, figure, UINT64_MAX), below;
    uint64_t value = 0;
    if (all == 0 || 3 * all < (wide)2 * roll->total) return 0;
    do value = next_figure(t, roll, figure, value);
    while (2 * (below = power_up_to(t, roll, figure, value)) < all);
    if (2 * below != all) return value;
    saw(t, MEDIAN_TIED);
    return (uint64_t)(((wide)value + next_figure(t, roll, figure, value)) / 2);
}

static void observe(struct twin *t, const struct roll *roll)
{
    static const char *const figures[] = {"price", "electricity", "storage", "bandwidth"};
    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++) {
        uint64_t value = median(t, roll, figures[i]);
        if (value) set(only_row_made(t, "tariff"), figures[i], value);
        if (value && i == 0) set(only_row_made(t, "tariff"), "price_at", clock_now(t));
    }
}

static void suspend_absent(struct twin *t, const struct roll *roll, uint64_t void_ms)
{
    uint64_t absence = setting(t, "validator_absence_ms");
    if (absence == 0 || void_ms < absence || !get(head(t), "has_primary")) return;
    for (uint32_t i = 0; i < roll->cnt; i++) {
        const struct fact *v = roll->at[i].validator;
        if (roll->at[i].reported || later(get(standing(t, v->key.bytes), "window_end"), absence) > clock_now(t)) continue;
        if (later(get(v, "since_ms"), absence) > t->now) continue;
        struct fact *row = row_made(t, "standing", v->key.bytes);
        more(row, "jailings", 1);
        set(row, "misses", 0);
        set(row, "jailed_until", clock_now(t));
        set_status(t, v->key.bytes, BARRED);
        saw(t, SUSPENDED);
    }
}

void window_end(struct twin *t, const uint8_t *subject)
{
    static struct roll roll;
    (void)subject;
    uint64_t start = get(only_row(t, "duty_window"), "open_start"), end = get(only_row(t, "duty_window"), "open_end");
    if (end == 0) return;
    struct fact *window = only_row_made(t, "duty_window");
    call_roll(t, end, &roll);
    if (setting(t, "duty_ms") == 0 || (wide)2 * roll.reporting <= roll.total) {
        more(window, "voided", 1);
        saw(t, WINDOW_VOID);
        if (v6(t) && setting(t, "duty_ms") && roll.reporting) {
            more(window, "void_ms", end - start);
            suspend_absent(t, &roll, get(window, "void_ms"));
        }
    } else {
        set(window, "void_ms", 0);
        more(window, "counted", 1);
        pay_reporters(t, &roll, end - start);
        judge_validators(t, &roll, start);
        observe(t, &roll);
        window_counted(t);
    }
    set(window, "closed_end", end);
    set(window, "open_start", 0);
    set(window, "open_end", 0);
    uint64_t next = smaller(end_of(t, origin_of(t)), roll.latest);
    if (next <= end) return;
    open_window(t, next);
    saw(t, WINDOW_CARRIED);
}

/* subsidy.c: docs/rules/economy.md, "Subsidy". */
#include "tests/twin/rules_v5.h"

enum { FULL_MIB = 512000, CLAIM_DAYS = 7 };

static const char *const columns[][2] = {{"windows", "last_windows"}, {"stored", "last_stored"}, {"offered", "last_offered"},
                                         {"earned", "last_earned"},   {"faults", "last_faults"}};
enum { COLUMNS = sizeof columns / sizeof *columns };

/* ---- what is counted ---- */

static uint64_t windows_of_last_month(struct twin *t)
{
    return get(economy(t), "month_start") - get(economy(t), "last_start");
}

static uint64_t mean_stored(struct twin *t, const struct fact *s)
{
    return get(s, "last_stored") / larger(1, windows_of_last_month(t));
}

static uint64_t target_of(struct twin *t, const struct fact *s)
{
    return scaled(setting(t, "subsidy_target"), smaller(mean_stored(t, s), FULL_MIB), FULL_MIB);
}

static void count_until(struct fact *s, uint64_t x)
{
    uint64_t windows = minus(smaller(x, get(s, "alive_until")), get(s, "counted_until"));
    more(s, "windows", windows);
    more(s, "stored", windows * get(s, "stored_mib"));
    more(s, "offered", windows * get(s, "capacity_gb") * 1024);
    set(s, "counted_until", x);
}

static void begin(struct fact *s, uint64_t month, uint64_t x)
{
    set(s, "month", month);
    set(s, "counted_until", x);
    for (size_t i = 0; i < COLUMNS; i++) set(s, columns[i][0], 0);
}

static void settle_service(struct twin *t, struct fact *s)
{
    const struct fact *e = economy(t);
    if (get(s, "month") != get(e, "month")) {
        if (get(s, "month") != get(e, "last_month")) begin(s, get(e, "last_month"), get(e, "last_start"));
        count_until(s, get(e, "month_start"));
        for (size_t i = 0; i < COLUMNS; i++) set(s, columns[i][1], get(s, columns[i][0]));
        begin(s, get(e, "month"), get(e, "month_start"));
        set(s, "earned", minus(get(s, "last_earned"), target_of(t, s)));
    }
    count_until(s, get(e, "windows"));
}

struct fact *service_of(struct twin *t, const uint8_t *node)
{
    struct fact *s = facts_by_id(&t->facts, "service", node);
    if (!s || setting(t, "subsidy_pool") == 0) return NULL;
    settle_service(t, s);
    return s;
}

void service_counts(struct twin *t, const uint8_t *node, const char *column, uint64_t by)
{
    struct fact *s = service_of(t, node);
    if (s) more(s, column, by);
}

void service_heard(struct twin *t, const struct fact *node)
{
    if (!v4(t) || get(node, "status") != ACTIVE || get(node, "role") != 1) return;
    if (setting(t, "subsidy_pool") == 0 || setting(t, "duty_ms") == 0) return;
    struct fact *s = row_made(t, "service", node->key.bytes);
    uint64_t alive_ms = larger(setting(t, "liveness_timeout_ms") / 4, 2 * setting(t, "heartbeat_min_interval_ms"));
    settle_service(t, s);
    set(s, "alive_until", get(economy(t), "windows") + alive_ms / setting(t, "duty_ms") + 1);
    set(s, "stored_mib", smaller(get(row_of(t, "pot", node->key.bytes), "bytes"), get(node, "used_bytes")) >> 20);
    set(s, "capacity_gb", get(node, "capacity_gb"));
}

/* ---- months ---- */

static uint64_t pool_left(struct twin *t)
{
    return minus(setting(t, "subsidy_pool"), get(economy(t), "subsidy_minted"));
}

static uint64_t percent_of(const struct fact *e)
{
    static const uint64_t by_half_year[] = {70, 50, 30, 15, 0};
    if (get(e, "last_month") <= get(e, "extended_month")) return get(e, "extended_percent");
    return get(e, "subsidy_ended") ? 0 : by_half_year[smaller((get(e, "last_month") - 1) / 6, 4)];
}

void month_may_end(struct twin *t)
{
    struct fact *e = economy_made(t);
    uint64_t month = get(e, "day") / 30 + 1, targets = get(e, "claimed_targets");
    if (month <= get(e, "month") || clock_now(t) < get(e, "claims_end") || get(e, "claims_unpaid")) return;
    if (targets >= 10 * setting(t, "subsidy_target") && (wide)5 * get(e, "claimed_earnings") > (wide)4 * targets)
        set(e, "subsidy_ended", 1);
    set(e, "last_month", get(e, "month"));
    set(e, "last_start", get(e, "month_start"));
    set(e, "month", month);
    set(e, "month_start", get(e, "windows"));
    set(e, "percent", percent_of(e));
    uint64_t whole = 30 * setting(t, "day_ms") / larger(1, setting(t, "duty_ms")), windows = windows_of_last_month(t);
    if (v5(t) && windows < whole) set(e, "percent", (2 * get(e, "percent") * windows + whole) / (2 * whole));
    set(e, "budget", smaller(scaled(setting(t, "subsidy_pool"), get(e, "percent"), 990), pool_left(t)));
    set(e, "claims_end", get(e, "budget") ? later(clock_now(t), CLAIM_DAYS * setting(t, "day_ms")) : 0);
    set(e, "claimed", 0);
    set(e, "claimed_targets", 0);
    set(e, "claimed_earnings", 0);
    if (get(e, "budget") && get(e, "percent") < 70) saw(t, SUBSIDY_TAPERED);
}

/* ---- claims ---- */

/* A settled copy of a node's row, or of zeros.  It has only numbers, and so owns no memory. */
static struct fact settled_copy(struct twin *t, const uint8_t *node)
{
    const struct fact *row = row_of(t, "service", node);
    struct fact copy = {.value_cnt = 0};
    for (uint32_t i = 0; i < row->value_cnt; i++) set(&copy, row->values[i].name, row->values[i].number);
    settle_service(t, &copy);
    return copy;
}

struct twin_figures twin_figures(struct twin *t, const uint8_t node[32])
{
    struct fact s = settled_copy(t, node);
    return (struct twin_figures){get(&s, "last_windows"), mean_stored(t, &s), get(&s, "last_earned")};
}

static verdict may_claim(struct twin *t, const struct fact *node, const struct fact *s)
{
    const struct fact *e = economy(t);
    if (number(t, "month") != get(e, "last_month")) return unmet("SUBSIDY_CLOSED");
    if (!node) return unmet("NODE_UNKNOWN");
    if (clock_now(t) >= get(e, "claims_end")) return unmet("SUBSIDY_CLOSED");
    if (get(s, "claim_month") == get(e, "last_month")) return NO_EFFECT;
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "status") == BANNED) return unmet("NODE_BANNED");
    uint64_t stake = stake_of(t, t->author, owner_of(node), get(node, "role"));
    if (stake < minimum(t, node)) return unmet(stake == 0 ? "STAKE_MISSING" : "STAKE_BELOW_MINIMUM");
    if (get(s, "last_faults")) return unmet("SUBSIDY_FAULT");
    if (100 * get(s, "last_windows") < 95 * windows_of_last_month(t)) return unmet("SUBSIDY_UPTIME");
    if (get(s, "last_stored") == 0 || (wide)2 * get(s, "last_stored") < get(s, "last_offered")) return unmet("SUBSIDY_USAGE");
    if (get(s, "proven_month") < get(e, "last_month")) return unmet("SUBSIDY_UNPROVEN");
    bool right = number(t, "windows") == get(s, "last_windows") && number(t, "stored") == mean_stored(t, s) &&
                 number(t, "earned") == get(s, "last_earned");
    return right ? OK : unmet("SUBSIDY_FIGURES");
}

static uint64_t capped_claim(struct twin *t, const struct fact *node, uint64_t earned, uint64_t claim)
{
    char listed[47];
    operator_parameter(get_bytes(node, "operator"), listed);
    uint64_t bps = setting(t, "subsidy_cap_bps");
    if (bps == 0 || setting(t, listed) || claim <= basis_points(earned, bps)) return claim;
    saw(t, SUBSIDY_CAPPED);
    return basis_points(earned, bps);
}

verdict subsidy_metrics_submitted(struct twin *t)
{
    const struct fact *node = node_of(t, t->author);
    struct fact copy = settled_copy(t, t->author);
    verdict v = may_claim(t, node, &copy);
    if (v) return v;
    struct fact *s = row_made(t, "service", t->author), *e = economy_made(t);
    settle_service(t, s);
    uint64_t target = target_of(t, s), earned = get(s, "last_earned");
    uint64_t claim = capped_claim(t, node, earned, scaled(minus(target, earned), get(e, "percent"), 100));
    set(s, "claim_month", get(e, "last_month"));
    more(e, "claimed_targets", target);
    more(e, "claimed_earnings", smaller(earned, target));
    if (claim == 0) return OK;
    set(s, "claim", claim);
    put_bytes(s, "payee", account_of(t, owner_of(node))->key.bytes, 32);
    more(e, "claimed", claim);
    more(e, "claims_unpaid", 1);
    deadline_set(t, CLOCK_OBJECTION, get(e, "claims_end"), SUBSIDY_DUE, t->author, 32);
    return OK;
}

void subsidy_due(struct twin *t, const uint8_t *subject)
{
    struct fact *s = row_made(t, "service", subject), *e = economy_made(t);
    if (is_paused(t, "issuance_paused_ms")) {
        deadline_set(t, CLOCK_OBJECTION, clock_after(t, "day_ms"), SUBSIDY_DUE, subject, 32);
        saw(t, SUBSIDY_POSTPONED);
        return;
    }
    bool short_of_budget = get(e, "claimed") > get(e, "budget");
    uint64_t units = short_of_budget ? scaled(get(s, "claim"), get(e, "budget"), get(e, "claimed")) : get(s, "claim");
    units = smaller(units, pool_left(t));
    mint(t, "subsidy_minted", units);
    more(account_of(t, get_bytes(s, "payee")), "balance", units);
    more(s, "paid", units);
    set(s, "claim", 0);
    less(e, "claims_unpaid", 1);
    saw(t, short_of_budget ? SUBSIDY_CUT : SUBSIDY_PAID);
}

verdict subsidy_extended(struct twin *t)
{
    const struct fact *e = economy(t);
    verdict v = authorised(t);
    if (v) return v;
    if (number(t, "last_month") < get(e, "month") || pool_left(t) == 0) return unmet("SUBSIDY_CLOSED");
    if (number(t, "last_month") == get(e, "extended_month") && number(t, "percent") == get(e, "extended_percent")) return NO_EFFECT;
    set(economy_made(t), "extended_month", number(t, "last_month"));
    set(economy_made(t), "extended_percent", number(t, "percent"));
    return OK;
}

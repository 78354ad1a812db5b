/* notice.c: parameter changes since protocol 3.0.0, some of which need notice. */
#include "tests/twin/rules_v4.h"

#include "log/genesis.h"

enum { ORDERS = 64, PENDING_MOST = 4096 };

static const struct twin_guard guards[] = {
    {"cycle_price", GUARD_PRICE, 1000},     {"direct_fee", GUARD_PRICE, 1000000},      {"gas_price_min", GUARD_PRICE, 8},
    {"gpu_price", GUARD_PRICE, 100000},     {"memory_price", GUARD_PRICE, 10000},      {"network_price", GUARD_PRICE, 100000},
    {"row_deposit", GUARD_PRICE, 1000000},
    {"row_fee", GUARD_PRICE, 10000},        {"transfer_fee", GUARD_PRICE, 10000},      {"storage_price", GUARD_PRICE, 5000000},
    {"work_min", GUARD_PRICE, 1000000},     {"price_notice", GUARD_PERIOD, 0},         {"rent_grace_ms", GUARD_PERIOD, 0},
    {"usd_compute", GUARD_PRICE, 0},        {"usd_network", GUARD_PRICE, 0},           {"usd_storage", GUARD_PRICE, 0},
    {"tariff_compute_min", GUARD_BOUND, 0}, {"tariff_network_min", GUARD_BOUND, 0},    {"tariff_storage_min", GUARD_BOUND, 0},
    {"tariff_compute_max", GUARD_BOUND, 0}, {"tariff_network_max", GUARD_BOUND, 0},    {"tariff_storage_max", GUARD_BOUND, 0},
    {"tariff_mode", GUARD_MODE, 0},         {"unjail_fee", GUARD_PRICE, 100000000000}, {"supply_cap", GUARD_SUPPLY, 0},
    {"reward_pool", GUARD_SUPPLY, 0},       {"subsidy_pool", GUARD_SUPPLY, 0},
};

const struct twin_guard *twin_guard(const char *name)
{
    for (size_t i = 0; i < sizeof guards / sizeof *guards; i++)
        if (strcmp(guards[i].name, name) == 0) return &guards[i];
    return NULL;
}

uint64_t height_now(struct twin *t)
{
    return get(head(t), "has_primary") ? t->origin.height : get(head(t), "sequence");
}

/* The notice that a change needs, unless it is waived. */
static uint64_t notice_of(struct twin *t, const char *name, uint64_t value)
{
    const struct twin_guard *guard = twin_guard(name);
    uint64_t current = setting(t, name), notice = setting(t, "price_notice");
    if (!guard || guard->kind == GUARD_SUPPLY) return 0;
    if (guard->kind == GUARD_MODE) return (value == 2) != (current == 2) ? notice : 0;
    if (guard->kind == GUARD_PERIOD) return value < current ? notice : 0;
    return value <= current ? 0 : current ? notice : 4 * notice;
}

static bool is_waived(struct twin *t, const char *name)
{
    struct key k = {.len = 0};
    key_text(&k, name, (uint32_t)strlen(name), 48);
    return strcmp(name, "gas_price_min") == 0 && !facts_find(&t->facts, "parameter", &k);
}

verdict notice_check(struct twin *t, const char *name, int64_t value, uint64_t effective)
{
    const struct twin_guard *guard = twin_guard(name);
    if (!guard) return OK;
    uint64_t current = setting(t, name);
    uint64_t loss = guard->kind == GUARD_PRICE ? minus((uint64_t)value, current) : guard->kind == GUARD_PERIOD ? minus(current, (uint64_t)value) : 0;
    if (loss > (current ? (current + 3) / 4 : guard->start)) return unmet("STEP_TOO_LARGE");
    uint64_t notice = notice_of(t, name, (uint64_t)value);
    if (effective - height_now(t) >= notice) return OK;
    if (!is_waived(t, name)) return unmet("NOTICE_TOO_SHORT");
    saw(t, NOTICE_WAIVED);
    return OK;
}

void pending_name(const struct fact *row, char name[49])
{
    memset(name, 0, 49);
    memcpy(name, fact_value(row, "name")->bytes, get_len(row, "name"));
}

static struct fact *old_row(struct twin *t, const char *name, uint64_t effective)
{
    const struct fact_table *pending = facts_table(&t->facts, "pending_param");
    char its[49];
    for (uint32_t i = 0; i < pending->cnt; i++) {
        pending_name(pending->rows[i], its);
        if (strcmp(its, name) == 0 && (twin_guard(name) || dsdn_load64_be(pending->rows[i]->key.bytes) == effective))
            return pending->rows[i];
    }
    return NULL;
}

/* False if no further change can be scheduled at this height. */
static bool free_order(struct twin *t, uint64_t effective, struct key *k)
{
    for (uint32_t order = 0; order < ORDERS; order++) {
        *k = (struct key){.len = 0};
        key_number(k, effective, 8);
        key_number(k, order, 4);
        if (!facts_find(&t->facts, "pending_param", k)) return facts_table(&t->facts, "pending_param")->cnt < PENDING_MOST;
    }
    return false;
}

/* ---- limits that involve other parameters (4.0.0) ---- */

static uint64_t scheduled(struct twin *t, const char *name)
{
    const struct fact *row = old_row(t, name, 0);
    return row ? get(row, "value") : setting(t, name);
}

static uint64_t high(struct twin *t, const char *name)
{
    return larger(setting(t, name), scheduled(t, name));
}

static verdict bounds_check(struct twin *t, const char *name, uint64_t value)
{
    char other[49] = {0};
    size_t end = strlen(name) - 3;
    bool least = strcmp(name + end, "min") == 0;
    memcpy(other, name, end);
    memcpy(other + end, least ? "max" : "min", 3);
    return (least ? value <= smaller(setting(t, other), scheduled(t, other)) : value >= high(t, other)) ? OK : unmet("TARIFF_BOUNDS");
}

static verdict supply_check(struct twin *t, const char *name, uint64_t value)
{
    static const char *const pools[][2] = {{"reward_pool", "rewards_minted"}, {"subsidy_pool", "subsidy_minted"}};
    const struct fact *row = only_row(t, "supply");
    uint64_t sum = get(row, "issued") + get(row, "burned") - get(row, "minted"), current = setting(t, name);
    for (size_t i = 0; i < 2; i++) sum += larger(get(economy(t), pools[i][1]), strcmp(name, pools[i][0]) ? high(t, pools[i][0]) : value);
    if (strcmp(name, "supply_cap") == 0) return value > 0 && (current == 0 || value < current) && sum <= value ? OK : unmet("SUPPLY_CAP");
    uint64_t cap = setting(t, "supply_cap"), next = scheduled(t, "supply_cap");
    return value < current || sum <= smaller(cap ? cap : most_units, next ? next : most_units) ? OK : unmet("SUPPLY_CAP");
}

static verdict proposer_check(struct twin *t, const char *name, uint64_t value)
{
    if (mode_of(t) == BOOTSTRAP || value <= setting(t, name)) return OK;
    if (strcmp(name, "proposal_threshold") == 0) return proposer_remains(t, value, 0);
    return strcmp(name, "proposal_deposit") == 0 || strcmp(name, "stake_min_validator") == 0 ? proposer_remains(t, 0, value) : OK;
}

/* ---- the event ---- */

verdict param_changed_v3(struct twin *t)
{
    verdict v = authorised(t);
    if (v) return v;
    uint32_t len = length(t, "key");
    const struct dsdn_parameter_desc *known = dsdn_parameter_find(bytes(t, "key"), len);
    if (known && known->since > get(head(t), "version")) known = NULL;
    if (!known && !is_operator_parameter(bytes(t, "key"), len)) return unmet("PARAMETER_UNKNOWN");
    char name[49] = {0};
    memcpy(name, bytes(t, "key"), len);
    if (strcmp(name, "day_ms") == 0 || strcmp(name, "governance_start") == 0 || strcmp(name, "contract_hour_ms") == 0)
        return unmet("PARAMETER_FIXED");
    uint64_t effective = number(t, "effective");
    int64_t value = (int64_t)number(t, "new_value");
    if (under_proposal(t)) effective = larger(effective, height_now(t) + (is_waived(t, name) ? 0 : notice_of(t, name, (uint64_t)value)));
    if (effective < height_now(t)) return unmet("HEIGHT_PAST");
    if (value < (known ? known->least : 0) || value > (known ? known->most : 1)) return unmet("PARAMETER_RANGE");

    struct fact *old = old_row(t, name, effective);
    if (old && dsdn_load64_be(old->key.bytes) == effective && (int64_t)get(old, "value") == value) return NO_EFFECT;
    if (old && !twin_guard(name)) return CONFLICT;
    int64_t current = twin_parameter(t, name);
    if ((int64_t)number(t, "old_value") != current) return unmet("PARAMETER_OLD_VALUE");
    if (value == current && !old) return NO_EFFECT;
    const struct twin_guard *guard = value == current ? NULL : twin_guard(name);
    v = notice_check(t, name, value, effective);
    if (!v && guard && guard->kind == GUARD_BOUND) v = bounds_check(t, name, (uint64_t)value);
    if (!v && guard && guard->kind == GUARD_SUPPLY) v = supply_check(t, name, (uint64_t)value);
    if (!v) v = proposer_check(t, name, (uint64_t)value);
    if (v) return v;
    struct key k = {.len = 0};
    if (value != current && !free_order(t, effective, &k)) return LIMIT;
    if (t->early) return OK;

    if (old) {
        saw(t, value == current ? CHANGE_CANCELLED : CHANGE_REPLACED);
        facts_drop(&t->facts, "pending_param", old);
    }
    if (value == current) return OK;
    struct fact *row = facts_make(&t->facts, "pending_param", &k);
    put_bytes(row, "name", name, len);
    set(row, "value", (uint64_t)value);
    return OK;
}

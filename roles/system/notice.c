#include "roles/system/notice.h"

#include "roles/amount.h"

enum { FIRST_PRICE_NOTICES = 4 }; /* periods of notice before a price leaves 0 */

enum guard_kind {
    PRICE,   /* a rise needs notice and is limited */
    PERIOD,  /* so is a fall */
    BOUND,   /* a rise needs notice; the tariff that it bounds moves in limited steps */
    TARIFF,  /* tariff_mode: a change of the prices that are charged needs notice */
    SUPPLY,  /* no notice, but only one scheduled change (bounds.c) */
};

static const struct guard {
    const char *name;
    enum guard_kind kind;
    uint64_t first; /* of a price: the highest value for which it may leave 0 */
} guards[] = {
    {"cycle_price", PRICE, 1000},         {"direct_fee", PRICE, 1000000},   {"gas_price_min", PRICE, 8},
    {"gpu_price", PRICE, 100000},         {"memory_price", PRICE, 10000},   {"network_price", PRICE, 100000},
    {"row_fee", PRICE, 10000},            {"storage_price", PRICE, 5000000}, {"transfer_fee", PRICE, 10000},
    {"work_min", PRICE, 1000000},         {"price_notice", PERIOD, 0},      {"rent_grace_ms", PERIOD, 0},
    {"unjail_fee", PRICE, 100000000000},  {"usd_compute", PRICE, 0},        {"usd_network", PRICE, 0},
    {"usd_storage", PRICE, 0},            {"tariff_compute_min", BOUND, 0}, {"tariff_compute_max", BOUND, 0},
    {"tariff_network_min", BOUND, 0},     {"tariff_network_max", BOUND, 0}, {"tariff_storage_min", BOUND, 0},
    {"tariff_storage_max", BOUND, 0},     {"tariff_mode", TARIFF, 0},       {"supply_cap", SUPPLY, 0},
    {"reward_pool", SUPPLY, 0},           {"subsidy_pool", SUPPLY, 0},      {"row_deposit", PRICE, 1000000},
};

static const struct guard *guard_of(const struct dsdn_parameter_desc *parameter)
{
    for (size_t i = 0; parameter && i < sizeof guards / sizeof *guards; i++)
        if (strcmp(guards[i].name, parameter->name) == 0) return &guards[i];
    return NULL;
}

bool dsdn_parameter_guarded(const struct dsdn_parameter_desc *parameter)
{
    return guard_of(parameter) != NULL;
}

/* It cannot be scheduled before the upgrade to 3.0.0, and with notice the sequencer would publish everything free for weeks. */
static bool first_gas_price(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter)
{
    static const uint8_t key[48] = "gas_price_min";
    return parameter == &dsdn_parameters[DSDN_PARAMETER_gas_price_min] && dsdn_sys_parameter_find(s, key) == DSDN_NO_ROW;
}

static uint64_t current_of(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter)
{
    return dsdn_whole(dsdn_parameter(s, (uint32_t)(parameter - dsdn_parameters)));
}

/* How far a change goes against users; 0 if it does not. */
static uint64_t loss_of(const struct guard *guard, uint64_t from, uint64_t to)
{
    enum { TARIFF_LIVE = 2 };
    switch (guard->kind) {
    case PERIOD: return dsdn_capped_sub(from, to);
    case TARIFF: return (from == TARIFF_LIVE) != (to == TARIFF_LIVE);
    case SUPPLY: return 0;
    default: return dsdn_capped_sub(to, from);
    }
}

uint64_t dsdn_parameter_wait(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value)
{
    const struct guard *guard = guard_of(parameter);
    if (!guard || !loss_of(guard, current_of(s, parameter), dsdn_whole(value)) || first_gas_price(s, parameter)) return 0;
    bool first_price = guard->kind == PRICE && !current_of(s, parameter);
    return dsdn_whole(DSDN_SETTING(s, price_notice)) * (first_price ? FIRST_PRICE_NOTICES : 1);
}

dsdn_outcome dsdn_parameter_notice(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value,
                                   uint64_t wait)
{
    const struct guard *guard = guard_of(parameter);
    if (!guard) return DSDN_RESULT(OK);
    uint64_t from = current_of(s, parameter), step = from ? (from + 3) / 4 : guard->first;
    if ((guard->kind == PRICE || guard->kind == PERIOD) && loss_of(guard, from, dsdn_whole(value)) > step)
        return DSDN_UNMET(STEP_TOO_LARGE);
    return wait < dsdn_parameter_wait(s, parameter, value) ? DSDN_UNMET(NOTICE_TOO_SHORT) : DSDN_RESULT(OK);
}

/* The first scheduled change of a parameter that is acceptable now, or DSDN_NO_ROW. */
static uint32_t first_acceptable(const struct dsdn_context *c, const struct dsdn_parameter_desc *parameter)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &c->state->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(c->state, row);
        uint64_t wait = dsdn_capped_sub(dsdn_load64_be(p->effective), dsdn_parameter_height(c));
        if (dsdn_parameter_find(p->name, p->name_len) == parameter && !dsdn_parameter_notice(c->state, parameter, p->value, wait))
            return row;
    }
    return DSDN_NO_ROW;
}

void dsdn_parameter_migrate(struct dsdn_context *c)
{
    const struct dsdn_table *pending = &c->state->tables[dsdn_sys_TABLE_pending_param];
    for (uint32_t row = 0; row < pending->row_end; row++) {
        if (!dsdn_table_live(pending, row)) continue;
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(c->state, row);
        const struct dsdn_parameter_desc *parameter = dsdn_parameter_find(p->name, p->name_len);
        if (dsdn_parameter_guarded(parameter) && row != first_acceptable(c, parameter)) dsdn_sys_pending_param_erase(c->state, row);
    }
}

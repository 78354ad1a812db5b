#include "roles/system/notice.h"

#include "roles/amount.h"

enum { FIRST_PRICE_NOTICES = 4 }; /* periods of notice before a price leaves 0 */

static const struct guard {
    const char *name;
    uint64_t first; /* of a price: the highest value for which it may leave 0.  0: a period, which users lose by when it falls */
} guards[] = {
    {"cycle_price", 1000},      {"direct_fee", 1000000},   {"gas_price_min", 8}, {"gpu_price", 100000},
    {"memory_price", 10000},    {"network_price", 100000}, {"row_fee", 10000},   {"storage_price", 5000000},
    {"transfer_fee", 10000},    {"work_min", 1000000},     {"price_notice", 0},  {"rent_grace_ms", 0},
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

dsdn_outcome dsdn_parameter_notice(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value,
                                   uint64_t wait)
{
    const struct guard *guard = guard_of(parameter);
    if (!guard) return DSDN_RESULT(OK);
    uint64_t from = dsdn_whole(dsdn_parameter(s, (uint32_t)(parameter - dsdn_parameters))), to = dsdn_whole(value);
    uint64_t loss = guard->first ? dsdn_capped_sub(to, from) : dsdn_capped_sub(from, to);
    if (!loss) return DSDN_RESULT(OK);
    if (loss > (from ? (from + 3) / 4 : guard->first)) return DSDN_UNMET(STEP_TOO_LARGE);
    if (first_gas_price(s, parameter)) return DSDN_RESULT(OK);
    uint64_t notice = dsdn_whole(DSDN_SETTING(s, price_notice)) * (from ? 1 : FIRST_PRICE_NOTICES);
    return wait < notice ? DSDN_UNMET(NOTICE_TOO_SHORT) : DSDN_RESULT(OK);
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

/* parameter.c: parameters change at a height of the primary.  The reducer only schedules; the engine applies
 * due rows at the start of a batch (protocol.md, sections 10 and 11). */
#include "log/genesis.h"
#include "roles/system/notice.h"

/* Changes that wait for one height; more are refused with LIMIT. */
enum { PENDING_MAX = 64 };
/* Changes that wait for any height, from protocol 3.0.0 on. */
enum { SCHEDULED_MAX = 4096 };

/* What a ParamChanged may say of one parameter. */
struct governed {
    int64_t least, most, current;
};

static bool govern(const struct dsdn_context *c, struct dsdn_view name, struct governed *g)
{
    const struct dsdn_state *s = c->state;
    const struct dsdn_parameter_desc *rule = dsdn_parameter_rule(name.bytes, name.len);
    if (!rule || rule->since > c->version) return false;
    *g = (struct governed){.least = rule->least, .most = rule->most};
    if (dsdn_parameter_find(name.bytes, name.len)) {
        g->current = dsdn_parameter(s, (uint32_t)(rule - dsdn_parameters));
    } else { /* of an operator */
        char text[DSDN_OPERATOR_NAME] = {0};
        memcpy(text, name.bytes, name.len < sizeof text ? name.len : sizeof text - 1);
        g->current = dsdn_parameter_named(s, text);
    }
    return true;
}

static void pending_key(uint8_t key[12], uint64_t effective, uint32_t order)
{
    dsdn_store64_be(key, effective);
    dsdn_store32(key + 8, __builtin_bswap32(order));
}

static void pending_put(struct dsdn_state *s, const uint8_t key[12], const struct dsdn_ev_param_changed *e)
{
    struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_edit(s, dsdn_sys_pending_param_insert(s, key));
    memcpy(p->name, e->key.bytes, e->key.len);
    p->name_len = (uint8_t)e->key.len;
    p->value = e->new_value;
}

/* The scheduled change of the event's parameter for its height, or for any height; DSDN_NO_ROW if there is none. */
static uint32_t pending_of(const struct dsdn_state *s, const struct dsdn_ev_param_changed *e, bool any_height)
{
    struct dsdn_walk w;
    uint8_t height[8];
    dsdn_store64_be(height, e->effective);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, height, any_height ? 0 : sizeof height);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (p->name_len == e->key.len && memcmp(p->name, e->key.bytes, e->key.len) == 0) return row;
    }
    return DSDN_NO_ROW;
}

/* Writes the key with the lowest free order of a height; false if there is none. */
static bool free_key(const struct dsdn_state *s, uint64_t effective, uint8_t key[12])
{
    for (uint32_t order = 0; order < PENDING_MAX; order++) {
        pending_key(key, effective, order);
        if (dsdn_sys_pending_param_find(s, key) == DSDN_NO_ROW) return true;
    }
    return false;
}

/* Protocol 3.0.0.  A guarded parameter has at most one scheduled change, which a new one replaces: so steps cannot be
 * stacked, and a mistake can be withdrawn. */
static dsdn_outcome schedule_with_notice(struct dsdn_context *c, const struct dsdn_ev_param_changed *e, int64_t current)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_parameter_desc *parameter = dsdn_parameter_find(e->key.bytes, e->key.len);
    bool guarded = dsdn_parameter_guarded(parameter), cancels = e->new_value == current;
    uint32_t old = pending_of(s, e, guarded);
    uint8_t key[12];
    if (old != DSDN_NO_ROW) {
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, old);
        if (dsdn_load64_be(p->effective) == e->effective && p->value == e->new_value) return DSDN_RESULT(NO_EFFECT);
        if (!guarded) return DSDN_RESULT(CONFLICT);
    }
    if (e->old_value != current) return DSDN_UNMET(PARAMETER_OLD_VALUE);
    if (cancels && old == DSDN_NO_ROW) return DSDN_RESULT(NO_EFFECT);
    dsdn_outcome fair = dsdn_parameter_notice(s, parameter, e->new_value, e->effective - dsdn_parameter_height(c));
    if (fair) return fair;
    if (!cancels && (s->tables[dsdn_sys_TABLE_pending_param].live_cnt >= SCHEDULED_MAX || !free_key(s, e->effective, key)))
        return DSDN_RESULT(LIMIT);

    if (old != DSDN_NO_ROW) dsdn_sys_pending_param_erase(s, old);
    if (!cancels) pending_put(s, key, e);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_param_changed(struct dsdn_context *c, const struct dsdn_ev_param_changed *e)
{
    dsdn_outcome agreed = dsdn_founders_agree(c, &e->approvals);
    if (agreed) return agreed;
    if (!c->has_primary && !dsdn_v3(c)) return DSDN_UNMET(NO_PRIMARY);
    struct dsdn_state *s = c->state;
    struct governed g;
    if (!govern(c, e->key, &g)) return DSDN_UNMET(PARAMETER_UNKNOWN);
    if (e->effective < dsdn_parameter_height(c)) return DSDN_UNMET(HEIGHT_PAST);
    if (e->new_value < g.least || e->new_value > g.most) return DSDN_UNMET(PARAMETER_RANGE);
    if (dsdn_v3(c)) return schedule_with_notice(c, e, g.current);

    /* Orders of one height are 0, 1, 2, ... without gaps: all its rows become due together. */
    uint8_t key[12];
    uint32_t order = 0;
    for (;; order++) {
        pending_key(key, e->effective, order);
        uint32_t row = dsdn_sys_pending_param_find(s, key);
        if (row == DSDN_NO_ROW) break;
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        if (p->name_len == e->key.len && memcmp(p->name, e->key.bytes, e->key.len) == 0)
            return p->value == e->new_value ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT);
    }
    if (e->old_value != g.current) return DSDN_UNMET(PARAMETER_OLD_VALUE);
    if (e->new_value == g.current) return DSDN_RESULT(NO_EFFECT);
    if (order >= PENDING_MAX) return DSDN_RESULT(LIMIT);

    pending_put(s, key, e);
    return DSDN_RESULT(OK);
}

#include "views/network/chain_calls.h"

#include "roles/chain/queries.h"
#include "roles/disputes/queries.h"
#include "roles/duty/queries.h"
#include "roles/registry/queries.h"
#include "roles/rules.h"
#include "statemachine/clock.h"

#include <string.h>
#include <sys/param.h>

/* What counts behind a node is its owner's, behind any other key its own. */
static void get_stake(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    uint32_t row = dsdn_node_find(s, address);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    (void)time_ms;
    uint64_t units = n && n->role == DSDN_NODE_ROLE_STORAGE ? dsdn_stake_of(s, address, n->operator, n->role)
                                                            : dsdn_stake_of(s, address, address, DSDN_NODE_ROLE_VALIDATOR);
    dsdn_text_member_decimal(t, "stake", units);
}

/* A validator need not register as a node. */
static bool is_validator(const struct dsdn_state *s, const uint8_t address[32])
{
    return dsdn_sys_validator_find(s, address) != DSDN_NO_ROW;
}

static void get_node_role(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    uint8_t role = dsdn_gate_node_role(s, address);
    (void)time_ms;
    dsdn_text_member_u64(t, "role", !role && is_validator(s, address) ? DSDN_NODE_ROLE_VALIDATOR : role);
}

static void get_node_class(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    int16_t class = dsdn_gate_node_class(s, address);
    (void)time_ms;
    dsdn_text_key(t, "class");
    if (class < 0)
        dsdn_text_null(t);
    else
        dsdn_text_u64(t, (uint64_t)class);
}

static bool still_counts(const struct dsdn_state *s, uint64_t offence_ms, uint64_t time_ms)
{
    return offence_ms && time_ms <= dsdn_time_after(offence_ms, DSDN_SETTING(s, fault_window_ms));
}

/* The record of a key as a node and as a validator, whose jail is its cooldown and whose closing is its ban. */
static struct dsdn_gate_slashing record_of(const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    struct dsdn_gate_slashing g = dsdn_gate_slashing_status(s, time_ms, address);
    const struct dsdn_row_standing *v = dsdn_standing_of(s, address);
    g.known = g.known || v || is_validator(s, address);
    if (!v) return g;
    g.banned = g.banned || v->closed;
    if (v->closed) g.banned_until = UINT64_MAX;
    g.cooling = g.cooling || v->jailed_until;
    g.cooldown_until = MAX(g.cooldown_until, dsdn_clock_wall(s, v->jailed_until));
    /* The row has the times of only the last two jailings. */
    uint8_t jailings = still_counts(s, v->earlier_offence_ms, time_ms) ? v->offences : still_counts(s, v->offence_ms, time_ms);
    g.faults = MAX(g.faults, jailings);
    return g;
}

static void slashing_status(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    struct dsdn_gate_slashing g = record_of(s, address, time_ms);
    const struct {
        const char *name;
        bool is;
    } flags[] = {{"known", g.known}, {"banned", g.banned}, {"cooling", g.cooling}};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        dsdn_text_key(t, flags[i].name);
        dsdn_text_bool(t, flags[i].is);
    }
    dsdn_text_member_decimal(t, "banned_until_ms", g.banned_until);
    dsdn_text_member_decimal(t, "cooldown_until_ms", g.cooldown_until);
    dsdn_text_member_u64(t, "faults", g.faults);
    struct dsdn_dispute_losses lost = dsdn_dispute_losses(s, address); /* of a committee's member, or who stands behind it */
    dsdn_text_member_u64(t, "convictions", lost.cnt);
    dsdn_text_member_decimal(t, "slashed", lost.units);
    uint32_t node = dsdn_node_find(s, address);
    if (dsdn_state_rule(s, compute_fault_spares_storage))
        dsdn_text_member_decimal(t, "barred_until_ms",
                                 node == DSDN_NO_ROW ? 0 : dsdn_node_at(s, node)->barred_until);
}

bool chain_call(struct dsdn_text *t, const char *call, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms)
{
    static const struct {
        const char *name;
        void (*write)(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t address[32], uint64_t time_ms);
    } calls[] = {{"get_stake", get_stake},
                 {"get_node_role", get_node_role},
                 {"get_node_class", get_node_class},
                 {"check_slashing_status", slashing_status},
                 {"get_slashing_status", slashing_status}};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        if (strcmp(call, calls[i].name) != 0) continue;
        calls[i].write(t, s, address, time_ms);
        return true;
    }
    return false;
}

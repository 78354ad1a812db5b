/* action.c: the events that a proposal can authorise, their early checks and their time locks. */
#include "roles/governance/governance.h"

#include "log/hash.h"
#include "roles/system/queries.h"
#include "statemachine/system.h"

/* A decoded action.  `event` is the index in the catalogue. */
struct decoded {
    int event;
    union {
        struct dsdn_ev_param_changed parameter;
        struct dsdn_ev_upgrade_scheduled upgrade;
        struct dsdn_ev_governance_mode_changed mode;
        struct dsdn_ev_emergency_action_taken pause;
        struct dsdn_ev_treasury_spent grant;
        struct dsdn_ev_pointer_blocked block;
        struct dsdn_ev_pointer_unblocked unblock;
        uint8_t any[DSDN_EVENT_STRUCT_MAX];
    };
};

enum class { NOT_GOVERNED, ORDINARY, URGENT };

static enum class class_of(int event)
{
    switch (event) {
    case dsdn_EVENT_param_changed:
    case dsdn_EVENT_upgrade_scheduled:
    case dsdn_EVENT_dispute_resolved:
    case dsdn_EVENT_treasury_spent:
    case dsdn_EVENT_subsidy_extended:
    case dsdn_EVENT_whitelist_updated:
    case dsdn_EVENT_governance_mode_changed: return ORDINARY;
    case dsdn_EVENT_emergency_action_taken:
    case dsdn_EVENT_upgrade_cancelled:
    case dsdn_EVENT_node_status_set:
    case dsdn_EVENT_pointer_blocked:
    case dsdn_EVENT_pointer_unblocked:
    case dsdn_EVENT_fallback_activated:
    case dsdn_EVENT_fallback_deactivated: return URGENT;
    default: return NOT_GOVERNED;
    }
}

static bool decode(struct dsdn_proposed action, struct decoded *d)
{
    d->event = dsdn_event_find(&dsdn_event_table, action.type);
    if (class_of(d->event) == NOT_GOVERNED || !action.payload.len) return false;
    return dsdn_event_decode(&dsdn_event_table.events[d->event], action.version, action.payload.bytes,
                             (uint32_t)action.payload.len, d->any, NULL) == DSDN_OK;
}

static bool has_approvals(const struct decoded *d)
{
    const struct dsdn_field *last = dsdn_event_fields(&dsdn_event_table.events[d->event]);
    struct dsdn_list approvals;
    while (last[1].name) last++;
    memcpy(&approvals, d->any + last->offset, sizeof approvals);
    return approvals.count != 0;
}

/* The index of the parameter that an action changes, or -1. */
static int parameter_of(const struct decoded *d)
{
    if (d->event != dsdn_EVENT_param_changed) return -1;
    const struct dsdn_parameter_desc *parameter = dsdn_parameter_find(d->parameter.key.bytes, d->parameter.key.len);
    return parameter ? (int)(parameter - dsdn_parameters) : -1;
}

void dsdn_action_hash(uint16_t type, uint8_t version, struct dsdn_view before_approvals, uint8_t hash[32])
{
    const uint8_t head[3] = {(uint8_t)type, (uint8_t)(type >> 8), version};
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/action/4");
    dsdn_sha256_update(&sum, head, sizeof head);
    dsdn_sha256_update(&sum, before_approvals.bytes, before_approvals.len);
    dsdn_sha256_final(&sum, hash);
}

dsdn_outcome dsdn_action_refusal(const struct dsdn_state *s, struct dsdn_proposed action, uint64_t height)
{
    struct decoded d;
    if (!action.type) return action.version || action.payload.len ? DSDN_UNMET(PROPOSAL_ACTION) : DSDN_RESULT(OK);
    if (!decode(action, &d) || has_approvals(&d) ||
        dsdn_event_since(&dsdn_event_table.events[d.event], action.version) > dsdn_head(s)->version)
        return DSDN_UNMET(PROPOSAL_ACTION);
    switch (d.event) {
    case dsdn_EVENT_param_changed: return dsdn_parameter_refusal(s, &d.parameter, height);
    case dsdn_EVENT_upgrade_scheduled: return dsdn_upgrade_refusal(s, &d.upgrade, height);
    case dsdn_EVENT_governance_mode_changed: return dsdn_mode_refusal(s, &d.mode);
    case dsdn_EVENT_emergency_action_taken: return dsdn_pause_refusal(&d.pause);
    case dsdn_EVENT_pointer_blocked: return d.block.entries.count ? DSDN_RESULT(OK) : DSDN_UNMET(PROPOSAL_ACTION);
    case dsdn_EVENT_pointer_unblocked: return d.unblock.entries.count ? DSDN_RESULT(OK) : DSDN_UNMET(PROPOSAL_ACTION);
    case dsdn_EVENT_treasury_spent:
        if (d.grant.amount.asset || !d.grant.amount.units) return DSDN_UNMET(PROPOSAL_ACTION);
        return d.grant.vest_cliff_s > d.grant.vest_len_s ? DSDN_UNMET(VESTING_SHAPE) : DSDN_RESULT(OK);
    default: return DSDN_RESULT(OK);
    }
}

/* A backlog of deadlines can hold up the deadline that counts a vote, so a higher deadline_budget must not need one. */
bool dsdn_action_urgent(struct dsdn_proposed action)
{
    struct decoded d;
    if (!decode(action, &d)) return false;
    if (parameter_of(&d) == DSDN_PARAMETER_deadline_budget) return d.parameter.new_value > d.parameter.old_value;
    return class_of(d.event) == URGENT;
}

static bool is_slash(const char *name)
{
    size_t len = strlen(name);
    return len > 10 && memcmp(name, "slash_", 6) == 0 && memcmp(name + len - 4, "_bps", 4) == 0;
}

/* Must those who object be able to withdraw their stake before this action can be executed? */
static bool needs_long_lock(const struct decoded *d)
{
    int parameter = parameter_of(d);
    if (parameter < 0) return d->event == dsdn_EVENT_governance_mode_changed;
    bool rises = d->parameter.new_value > d->parameter.old_value;
    switch (parameter) {
    case DSDN_PARAMETER_clock_step_ms: /* a short step slows the clock on which stake unbonds */
    case DSDN_PARAMETER_commission_notice_ms:
    case DSDN_PARAMETER_duty_ms:
    case DSDN_PARAMETER_fault_window_ms:
    case DSDN_PARAMETER_jail_ms:
    case DSDN_PARAMETER_lock_ms:
    case DSDN_PARAMETER_max_validators:
    case DSDN_PARAMETER_power_max_bps:
    case DSDN_PARAMETER_proposal_deposit:
    case DSDN_PARAMETER_proposal_threshold:
    case DSDN_PARAMETER_stake_min_validator:
    case DSDN_PARAMETER_unbonding_ms:
    case DSDN_PARAMETER_validator_absence_ms:
    case DSDN_PARAMETER_validator_epoch_ms:
    case DSDN_PARAMETER_vote_approval_bps:
    case DSDN_PARAMETER_vote_ms:
    case DSDN_PARAMETER_vote_quorum_bps: return true;
    case DSDN_PARAMETER_uptime_min_bps: return rises;
    case DSDN_PARAMETER_slash_burn_bps: return false;
    default: return rises && is_slash(dsdn_parameters[parameter].name);
    }
}

uint64_t dsdn_action_lock_ms(const struct dsdn_state *s, struct dsdn_proposed action)
{
    struct decoded d;
    uint64_t lock = dsdn_whole(DSDN_SETTING(s, lock_ms)), unbonding = dsdn_whole(DSDN_SETTING(s, unbonding_ms));
    if (dsdn_action_urgent(action)) return 0;
    return decode(action, &d) && needs_long_lock(&d) && unbonding > lock ? unbonding : lock;
}

/* governed.c: docs/rules/governance.md: the modes, and who authorises a governed event. */
#include "tests/twin/rules_v4.h"

enum { PAUSE_MOST_MS = 604800000 };

uint64_t mode_of(struct twin *t)
{
    if (!v4(t) || !judged(t)) return BOOTSTRAP;
    if (get(head(t), "founder_m") == 0) return FULL;
    uint64_t mode = get(only_row(t, "governance"), "mode");
    return mode ? mode : setting(t, "governance_start");
}

uint64_t twin_mode(struct twin *t)
{
    return mode_of(t);
}

enum governed_class class_of(const char *event, const struct said *said)
{
    static const char *const ordinary[] = {"ParamChanged",  "UpgradeScheduled", "DisputeResolved",
                                           "TreasurySpent", "SubsidyExtended",  "GovernanceModeChanged",
                                           "WhitelistUpdated", NULL};
    static const char *const urgent[] = {"EmergencyActionTaken", "UpgradeCancelled",    "NodeStatusSet",
                                         "FallbackActivated",    "FallbackDeactivated", "PointerBlocked",
                                         "PointerUnblocked",     NULL};
    if (strcmp(event, "ParamChanged") == 0 && said_is(said, "key", "deadline_budget") &&
        (int64_t)said_number(said, "new_value") > (int64_t)said_number(said, "old_value"))
        return URGENT;
    return is_listed(event, urgent) ? URGENT : is_listed(event, ordinary) ? ORDINARY : NOT_GOVERNED;
}

void action_hash(const struct dsdn_event_desc *event, uint8_t version, const uint8_t *payload, const struct said *said,
                 uint8_t hash[32])
{
    uint8_t front[3] = {(uint8_t)event->type, (uint8_t)(event->type >> 8), version};
    struct dsdn_sha256 h;
    dsdn_tag_init(&h, "dsdn/action/4");
    dsdn_sha256_update(&h, front, sizeof front);
    dsdn_sha256_update(&h, payload, (size_t)(said_field(said, "approvals")->at - 1 - payload)); /* its count is one byte */
    dsdn_sha256_final(&h, hash);
}

struct fact *proposal_for(struct twin *t, uint64_t status, const uint8_t hash[32])
{
    const struct fact_table *proposals = facts_table(&t->facts, "proposal");
    for (uint32_t i = 0; i < proposals->cnt; i++) {
        struct fact *p = proposals->rows[i];
        if (get(p, "status") == status && get(p, "mode") == mode_of(t) && same(get_bytes(p, "action_hash"), hash)) return p;
    }
    return NULL;
}

/* Finds the event's proposal.  Returns OK if it is unlocked, and otherwise the refusal. */
static verdict find_proposal(struct twin *t)
{
    uint8_t hash[32];
    action_hash(t->event, t->version, t->payload, &t->said, hash);
    struct fact *p = proposal_for(t, PASSED, hash);
    if (!p) return unmet("PROPOSAL_NEEDED");
    if (!get(p, "unlocked")) return unmet("PROPOSAL_LOCKED");
    t->proposal = p;
    return OK;
}

static bool proposal_suffices(struct twin *t)
{
    return t->proposal && count(t, "approvals") == 0 &&
           (mode_of(t) == FULL || (mode_of(t) == TRANSITION && get(t->proposal, "urgent")));
}

verdict authorised(struct twin *t)
{
    if (t->early) return OK;
    verdict found = find_proposal(t);
    if (proposal_suffices(t)) return OK;
    if (mode_of(t) == FULL) return found ? found : unmet("APPROVALS_UNEXPECTED");
    verdict agreed = founders_agree(t);
    if (agreed) return agreed;
    return mode_of(t) == TRANSITION && class_of(t->event->name, &t->said) == ORDINARY ? found : OK;
}

verdict quorum_or_authorised(struct twin *t)
{
    if (is_founder(t, t->author) && mode_of(t) != FULL) return authorised(t);
    find_proposal(t);
    return proposal_suffices(t) ? OK : quorum_agrees(t);
}

verdict early_checks(struct twin *t, const struct dsdn_event_desc *event, const struct said *action)
{
    static const struct {
        const char *event;
        rule *check;
    } checks[] = {{"ParamChanged", param_changed},
                  {"UpgradeScheduled", upgrade_scheduled},
                  {"GovernanceModeChanged", governance_mode_changed},
                  {"EmergencyActionTaken", emergency_action_taken},
                  {"TreasurySpent", treasury_spent}};
    if (strncmp(event->name, "Pointer", 7) == 0 && said_field(action, "entries")->count == 0) return unmet("PROPOSAL_ACTION");
    struct said own = t->said;
    verdict v = OK;
    t->said = *action;
    t->early = true;
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++)
        if (strcmp(checks[i].event, event->name) == 0) v = checks[i].check(t);
    t->early = false;
    t->said = own;
    return v;
}

verdict proposer_remains(struct twin *t, uint64_t power, uint64_t own)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    for (uint32_t i = 0; i < validators->cnt; i++) {
        const struct fact *v = validators->rows[i];
        if (get(v, "status") == 1 && get(v, "stake") >= power && own_stake(t, v->key.bytes) >= own) return OK;
    }
    return unmet("NO_PROPOSER");
}

verdict governance_mode_changed(struct twin *t)
{
    verdict v = authorised(t);
    if (v) return v;
    if (number(t, "mode") == mode_of(t)) return NO_EFFECT;
    if (number(t, "mode") != mode_of(t) + 1) return unmet("GOVERNANCE_MODE");
    v = proposer_remains(t, setting(t, "proposal_threshold"), 0);
    if (v || t->early) return v;
    set(only_row_made(t, "governance"), "mode", number(t, "mode"));
    if (mode_of(t) == FULL) saw(t, FULL_REACHED);
    return OK;
}

bool is_paused(struct twin *t, const char *column)
{
    return t->now < get(only_row(t, "governance"), column);
}

verdict emergency_action_taken(struct twin *t)
{
    const char *column = number(t, "pause") == 1 ? "issuance_paused_ms" : "tariff_paused_ms";
    uint64_t length_ms = number(t, "length_ms"), until = later(t->now, length_ms);
    verdict v = authorised(t);
    if (v) return v;
    if (number(t, "pause") == 0) return NO_EFFECT;
    if (length_ms > PAUSE_MOST_MS) return unmet("PAUSE_TOO_LONG");
    if (t->early) return OK;
    if (length_ms ? until == get(only_row(t, "governance"), column) : !is_paused(t, column)) return NO_EFFECT;
    set(only_row_made(t, "governance"), column, until);
    return OK;
}

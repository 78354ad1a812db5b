/* wild_governance.c: proposals, votes and the events that they authorise. */
#include "tests/twin/wild_v5.h"

enum { ACTION_MOST = 255 };

static void set_approvals(struct draft *d, struct dsdn_list approvals)
{
    for (const struct dsdn_field *f = dsdn_event_table.events[d->event].fields(); f->name; f++)
        if (strcmp(f->name, "approvals") == 0) memcpy(d->d.bytes + f->offset, &approvals, sizeof approvals);
}

void make_governance_mode_changed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_governance_mode_changed *e = EVENT_OF(d, governance_mode_changed);
    e->approvals = founders_say(w, &d->author);
    e->mode = (uint8_t)(twin_mode(w->twin) == 3 || one_in(w, 3) ? below(w, 4) : twin_mode(w->twin) + 1);
}

void make_emergency_action_taken(struct wild *w, struct draft *d)
{
    static const uint64_t lengths[] = {0, 0, 3000, 3000, 9000, 9000, 604800000, 604800001};
    struct dsdn_ev_emergency_action_taken *e = EVENT_OF(d, emergency_action_taken);
    e->approvals = founders_say(w, &d->author);
    e->pause = (uint8_t)(one_in(w, 12) ? 0 : 1 + below(w, 2));
    e->length_ms = lengths[below(w, 8)];
    e->reason = text(w, "why");
}

static void make_dispute_resolved(struct wild *w, struct draft *d)
{
    EVENT_OF(d, dispute_resolved)->upheld = one_in(w, 2);
}

/* An event to propose.  The last one is not governed. */
static void draft_action(struct wild *w, struct draft *d)
{
#define ACTION(event, make) {dsdn_EVENT_##event, make_##make}
    static const struct action {
        int event;
        maker *make;
    } actions[] = {ACTION(param_changed, change_v4),
                   ACTION(param_changed, change_v4),
                   ACTION(param_changed, change_v4),
                   ACTION(param_changed, guarded_change),
                   ACTION(param_changed, param_changed),
                   ACTION(upgrade_scheduled, upgrade_scheduled),
                   ACTION(upgrade_cancelled, upgrade_cancelled),
                   ACTION(dispute_resolved, dispute_resolved),
                   ACTION(treasury_spent, treasury_spent),
                   ACTION(treasury_spent, treasury_spent),
                   ACTION(subsidy_extended, subsidy_extended),
                   ACTION(governance_mode_changed, governance_mode_changed),
                   ACTION(governance_mode_changed, governance_mode_changed),
                   ACTION(emergency_action_taken, emergency_action_taken),
                   ACTION(node_status_set, node_status_set),
                   ACTION(fallback_activated, fallback_activated),
                   ACTION(fallback_deactivated, fallback_deactivated),
                   ACTION(transfer, transfer)};
    static const struct action actions_v5[] = {ACTION(pointer_blocked, pointer_blocked), ACTION(pointer_blocked, pointer_blocked),
                                               ACTION(pointer_unblocked, pointer_unblocked), ACTION(whitelist_updated, whitelist_updated)};
#undef ACTION
    uint64_t i = below(w, sizeof actions / sizeof *actions);
    const struct action *action = last_major(w) >= 5 && !one_in(w, 4) ? &actions_v5[i % 4] : &actions[i];
    wild_empty(w, d, action->event);
    action->make(w, d);
    if (d->event == dsdn_EVENT_param_changed && one_in(w, 2)) EVENT_OF(d, param_changed)->effective = 0;
    if (one_in(w, 12)) wild_bend(w, d);
    if (!one_in(w, 24)) set_approvals(d, (struct dsdn_list){room(w, 1), 0, 0});
}

void make_proposal_submitted(struct wild *w, struct draft *d)
{
    struct dsdn_ev_proposal_submitted *e = EVENT_OF(d, proposal_submitted);
    struct draft action;
    uint8_t *payload = memset(room(w, ACTION_MOST + 1), 0, ACTION_MOST + 1);
    uint32_t len;
    d->author = (int)a_validator(w);
    e->title = text(w, "title");
    e->description = text(w, "reasons");
    if (one_in(w, 12)) return; /* a text */
    draft_action(w, &action);
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[action.event];
    if (dsdn_event_encode(desc, action.version, &action.d, payload, ACTION_MOST, &len, NULL)) return;
    e->action_type = desc->type;
    e->action_version = action.version;
    e->action = (struct dsdn_view){payload, one_in(w, 24) ? len - 1 + 2 * (uint32_t)below(w, 2) : len};
}

void fill_execution(struct wild *w, struct draft *d, const struct fact *proposal)
{
    uint32_t len = get_len(proposal, "action");
    const uint8_t *payload = memcpy(room(w, len), fact_value(proposal, "action")->bytes, len);
    wild_empty(w, d, dsdn_event_find(&dsdn_event_table, (uint16_t)get(proposal, "action_type")));
    d->version = (uint8_t)get(proposal, "action_version");
    dsdn_event_decode(&dsdn_event_table.events[d->event], d->version, payload, len, &d->d, NULL);
    d->author = (int)a_validator(w);
    bool alone = twin_mode(w->twin) == 3 || (twin_mode(w->twin) == 2 && get(proposal, "urgent"));
    if (alone == one_in(w, 6)) set_approvals(d, one_in(w, 8) ? quorum_says(w, &d->author) : founders_say(w, &d->author));
}

/* The action of any proposal, whatever its status. */
void make_execution(struct wild *w, struct draft *d)
{
    const struct fact *proposal = some(w, "proposal");
    if (proposal && get(proposal, "action_type"))
        fill_execution(w, d, proposal);
    else
        make_change_v4(w, d);
}

/* The number of a proposal, mostly of one with this status. */
static uint64_t a_proposal(struct wild *w, uint64_t status)
{
    const struct fact *row = one_in(w, 4) ? some(w, "proposal") : some_with(w, "proposal", "status", status);
    return row && !one_in(w, 24) ? dsdn_load64_be(row->key.bytes) : near_or_extreme(w, 0);
}

void make_vote_cast(struct wild *w, struct draft *d)
{
    d->author = (int)a_validator(w);
    EVENT_OF(d, vote_cast)->proposal = a_proposal(w, below(w, 2));
    EVENT_OF(d, vote_cast)->vote = (uint8_t)below(w, 5);
}

void make_community_vote_cast(struct wild *w, struct draft *d)
{
    const struct fact *delegation = one_in(w, 8) ? NULL : some(w, "delegation");
    d->author = delegation ? who(delegation->key.bytes) : (int)a_wallet(w);
    EVENT_OF(d, community_vote_cast)->proposal = a_proposal(w, 0);
    EVENT_OF(d, community_vote_cast)->vote = (uint8_t)below(w, 4);
}

void make_proposal_vetoed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_proposal_vetoed *e = EVENT_OF(d, proposal_vetoed);
    e->approvals = founders_say(w, &d->author);
    e->proposal = a_proposal(w, below(w, 6));
    e->reason = text(w, "no");
}

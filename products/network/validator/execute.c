/* execute.c: submits the event of each proposal that has passed and needs nothing more. */
#include "products/network/validator/private.h"

#include "roles/duty/queries.h"
#include "roles/economy/queries.h"
#include "roles/governance/queries.h"
#include "roles/receipts/queries.h"
#include "statemachine/clock.h"

enum { TURN_MS = 5000, TURNS_FOR_MS = 600000 };

/* Only the first submission counts, and the others would be rejected.  So the active validators take turns, and all try together
 * only when that has not worked for ten minutes, which also gives the outbox time to use forced inclusion. */
static bool is_our_turn(const struct validator *p, const struct dsdn_state *s, const struct dsdn_row_proposal *proposal)
{
    uint32_t rank, cnt;
    if (!validator_rank(p, s, &rank, &cnt)) return false;
    uint64_t now = dsdn_clock_at(s, clock_time()), waited = now > proposal->lock_end ? now - proposal->lock_end : 0;
    return waited >= TURNS_FOR_MS || (dsdn_load64_be(proposal->number) + waited / TURN_MS) % cnt == rank;
}

/* The committee may sign the receipt during the vote. */
static bool can_be_resolved(const struct dsdn_state *s, const struct dsdn_ev_dispute_resolved *e)
{
    enum { UNDECIDED = 3 };
    uint32_t row = dsdn_dispute_find(s, e->dispute);
    if (row == DSDN_NO_ROW || dsdn_dispute_at(s, row)->result != UNDECIDED) return false;
    uint32_t receipt = dsdn_receipt_find(s, dsdn_dispute_at(s, row)->receipt);
    return !e->upheld || (receipt != DSDN_NO_ROW && dsdn_receipt_at(s, receipt)->state == DSDN_RECEIPT_OPEN);
}

/* False if the state shows that the event would be rejected now.  That can change before the proposal lapses. */
static bool may_succeed(const struct dsdn_state *s, int event, struct dsdn_proposed action)
{
    const uint8_t *begin = action.payload.bytes, *end = begin + action.payload.len;
    struct dsdn_ev_upgrade_scheduled upgrade;
    struct dsdn_ev_treasury_spent grant;
    struct dsdn_ev_dispute_resolved decision;
    if (dsdn_action_refusal(s, action, dsdn_height_latest(s))) return false;
    if (event == dsdn_EVENT_upgrade_scheduled && dsdn_decode_upgrade_scheduled(begin, end, action.version, &upgrade))
        return dsdn_version_known(s, DSDN_PROTOCOL(upgrade.major, upgrade.minor, upgrade.patch));
    if (event == dsdn_EVENT_treasury_spent && dsdn_decode_treasury_spent(begin, end, action.version, &grant))
        return grant.amount.units <= dsdn_grant_limit(s, dsdn_head(s)->time_ms);
    if (event == dsdn_EVENT_dispute_resolved && dsdn_decode_dispute_resolved(begin, end, action.version, &decision))
        return can_be_resolved(s, &decision);
    return true;
}

void validator_execute(struct validator *p, const struct dsdn_state *s)
{
    struct dsdn_walk w;
    dsdn_proposals_walk(&w, s, DSDN_PROPOSAL_PASSED);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_proposal *proposal = dsdn_proposal_at(s, row);
        struct dsdn_proposed action = dsdn_proposal_action(proposal);
        int event = dsdn_event_find(&dsdn_event_table, action.type);
        if (event < 0 || !dsdn_proposal_executable(s, proposal) || !may_succeed(s, event, action) || !is_our_turn(p, s, proposal)) continue;
        struct dsdn_duty duty = {.event = (uint32_t)event, .subject = dsdn_load64_be(proposal->number), .force_after_ms = DSDN_DUTY_FORCE_MS};
        if (!dsdn_outbox_begin(p->outbox, &duty)) continue;
        (void)dsdn_outbox_add_payload(p->outbox, duty.event, action.version, action.payload);
        if (dsdn_outbox_end(p->outbox))
            dsdn_line(&p->host->lines, DSDN_INFO, "governance", "submitting %s for proposal %llu", dsdn_event_table.events[event].name,
                      (unsigned long long)duty.subject);
    }
}

/* stories.c: proposals and votes.  Generated networks stay in Bootstrap mode, because other stories need the founders. */
#include "roles/committee/queries.h"
#include "roles/generator/model.h"
#include "roles/governance/queries.h"

static const struct dsdn_view reason = {(const uint8_t *)"generated", 9};

/* `approvals` is the field of the event `e`. */
static void put_by_founders(struct generator *g, int event, const void *e, struct dsdn_list *approvals)
{
    uint32_t first = below(g, FOUNDER_CNT);
    const struct author *second = &g->founders[(first + 1) % FOUNDER_CNT];
    uint8_t bytes[96 * SEAL_MAX];
    struct seal seals[SEAL_MAX];
    *approvals = approvals_make(&second, 1, bytes, seals);
    put_sealed(g, &g->founders[first], event, e, "approvals", seals, 1);
}

/* The validators of the genesis have no tokens, so an owner provides the deposit. */
static bool fund(struct generator *g, const struct author *proposer)
{
    uint64_t deposit = (uint64_t)DSDN_SETTING(world(g), proposal_deposit);
    struct author *payer = &g->owners[below(g, OWNER_CNT)];
    struct dsdn_ev_transfer e = {.to = proposer->key.public_key, .amount = {0, deposit}, .max_fee = {0, UINT64_MAX}};
    return can_pay(g, proposer, deposit, 0) || (can_pay(g, payer, 2 * deposit, 2) && put(g, payer, dsdn_EVENT_transfer, &e));
}

/* A text, an urgent pause, or a change of a parameter that no reducer reads. */
static void propose(struct generator *g)
{
    struct author *proposer = &g->validators[below(g, VALIDATOR_CNT)];
    if (!dsdn_validator_active(world(g), proposer->key.public_key) || !fund(g, proposer)) return;
    struct dsdn_ev_emergency_action_taken pause = {.pause = DSDN_PAUSE_TARIFF, .length_ms = 1 + below(g, 60000), .reason = reason};
    struct dsdn_ev_param_changed change = {.key = {(const uint8_t *)"batch_interval_ms", 17},
                                           .old_value = DSDN_SETTING(world(g), batch_interval_ms),
                                           .new_value = 1 + below(g, 1000)};
    struct dsdn_ev_proposal_submitted e = {.action = {reason.bytes, 0}, .title = reason, .description = reason};
    uint8_t payload[255];
    uint32_t kind = below(g, 3), len = 0;
    if (kind && !g->rc) {
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[kind == 1 ? dsdn_EVENT_emergency_action_taken : dsdn_EVENT_param_changed];
        g->rc = dsdn_event_encode(desc, 1, kind == 1 ? (const void *)&pause : &change, payload, sizeof payload, &len, g->error);
        e.action_type = desc->type;
        e.action_version = 1;
        e.action = (struct dsdn_view){payload, len};
    }
    if (!g->rc && !dsdn_proposal_refusal(world(g), proposer->key.public_key, &e, g->time_ms, g->sequence))
        put(g, proposer, dsdn_EVENT_proposal_submitted, &e);
}

static void vote(struct generator *g, uint64_t number)
{
    for (uint32_t i = 0; i < VALIDATOR_CNT + CANDIDATE_CNT; i++) {
        struct author *voter = i < VALIDATOR_CNT ? &g->validators[i] : &g->candidates[i - VALIDATOR_CNT];
        struct dsdn_ev_vote_cast e = {number, (uint8_t)(below(g, 4) ? DSDN_VOTE_YES : 1 + below(g, 4))};
        if (!dsdn_vote_refusal(world(g), voter->key.public_key, &e) && !put(g, voter, dsdn_EVENT_vote_cast, &e)) return;
    }
    for (uint32_t i = 0; i < OWNER_CNT; i++) {
        struct dsdn_ev_community_vote_cast e = {number, (uint8_t)(1 + below(g, 3))};
        if (dsdn_community_vote_refusal(world(g), g->owners[i].key.public_key, &e) || !can_pay(g, &g->owners[i], 0, 1)) continue;
        if (!put(g, &g->owners[i], dsdn_EVENT_community_vote_cast, &e) || !below(g, 3)) return;
    }
}

static void veto(struct generator *g, uint64_t number)
{
    struct dsdn_ev_proposal_vetoed e = {.proposal = number, .reason = reason};
    put_by_founders(g, dsdn_EVENT_proposal_vetoed, &e, &e.approvals);
}

/* `p` is a copy, because rows move. */
static void execute(struct generator *g, struct dsdn_row_proposal p)
{
    struct dsdn_ev_emergency_action_taken pause;
    struct dsdn_ev_param_changed change;
    const uint8_t *end = p.action + p.action_len;
    if (dsdn_action_refusal(world(g), dsdn_proposal_action(&p), g->sequence))
        veto(g, dsdn_load64_be(p.number));
    else if (p.urgent && dsdn_decode_emergency_action_taken(p.action, end, 1, &pause))
        put_by_founders(g, dsdn_EVENT_emergency_action_taken, &pause, &pause.approvals);
    else if (dsdn_decode_param_changed(p.action, end, 1, &change))
        put_by_founders(g, dsdn_EVENT_param_changed, &change, &change.approvals);
}

static const struct dsdn_row_proposal *oldest(struct generator *g, uint8_t status)
{
    struct dsdn_walk w;
    dsdn_proposals_walk(&w, world(g), status);
    uint32_t row = dsdn_walk_next(&w);
    return row == DSDN_NO_ROW ? NULL : dsdn_proposal_at(world(g), row);
}

void story_governance(struct generator *g)
{
    const struct dsdn_row_proposal *p = oldest(g, DSDN_PROPOSAL_PASSED);
    if (p && !below(g, 5)) veto(g, dsdn_load64_be(p->number));
    else if (p && p->unlocked) execute(g, *p);
    propose(g);
    p = oldest(g, DSDN_PROPOSAL_VOTING);
    if (p && below(g, 8)) vote(g, dsdn_load64_be(p->number));
}

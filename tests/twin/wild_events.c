/* wild_events.c: one event at a time: sensible, and then perhaps bent. */
#include "tests/twin/wild_v4.h"

/* ---- choosing ---- */

struct making {
    int event;
    maker *make;
    uint16_t family;   /* of themes; below */
    const char *about; /* a table; NULL: there is always something to say */
    int state;         /* of a row there, without which there is nothing to say */
};
enum { ANY = -1 };
enum { NODE = 1, STORE = 2, CHAIN = 4, FAULT = 8, SYSTEM = 16, SEATED = 32, FALL = 64 };
enum { RENT = 128, WORK = 256, STAKE = 512, GOVERN = 1024, MONEY = 2048 };
#define MAKING(name, family)                                                                                 \
    {                                                                                                        \
        dsdn_EVENT_##name, make_##name, family, NULL, ANY                                                    \
    }
#define MAKING_ABOUT(table, state, name, family)                                                             \
    {                                                                                                        \
        dsdn_EVENT_##name, make_##name, family, #table, state                                                \
    }

static const struct making makings[] = {
    MAKING(checkpoint_declared, SYSTEM),
    MAKING(param_changed, SYSTEM),
    MAKING(wallet_affinity_declared, CHAIN),
    MAKING(authority_replaced, SEATED),
    MAKING(node_registered, NODE | FAULT),
    MAKING(node_updated, NODE),
    MAKING(operator_bound, NODE),
    MAKING(node_tls_rotated, NODE),
    MAKING(node_heartbeat, NODE),
    MAKING(node_status_set, NODE | FAULT),
    MAKING(node_deregistered, NODE),
    MAKING(object_declared, STORE),
    MAKING(chunk_declared, STORE),
    MAKING(replica_assigned, STORE),
    MAKING(replica_added, STORE),
    MAKING(replica_added, STORE), /* twice: few assignments live long enough */
    MAKING(replica_removed, STORE),
    MAKING(delete_requested, 0),
    MAKING(replica_missing_reported, STORE),
    MAKING(replica_healed, STORE),
    MAKING(heal_assigned, STORE),
    MAKING(fallback_activated, FALL),
    MAKING(fallback_deactivated, FALL),
    MAKING(reconciliation_started, FALL),
    MAKING(reconciliation_completed, FALL),
    MAKING(quorum_validator_set_declared, SYSTEM | SEATED),
    MAKING(committee_formed, SEATED),
    MAKING(committee_handoff_started, SEATED),
    MAKING(committee_handoff_completed, SEATED),
    MAKING(transfer, CHAIN),
    MAKING(stake_deposited, CHAIN | FAULT),
    MAKING(stake_withdraw_requested, CHAIN),
    MAKING(slash_evidence_submitted, FAULT | FAULT),
    MAKING(audit_record_posted, FALL),
    MAKING(worm_segment_sealed, FALL),
    MAKING(upgrade_scheduled, SYSTEM),
    MAKING(upgrade_cancelled, SYSTEM),
};
enum { MAKINGS = sizeof makings / sizeof *makings };

/* Only in logs of paid work; what leads on comes twice. */
static const struct making paid_makings[] = {
    MAKING(rent_paid, RENT),
    MAKING(delete_requested, RENT),
    MAKING(object_declared, RENT | WORK),
    MAKING(transfer, WORK),
    MAKING_ABOUT(transfer_link, ANY, wallet_affinity_declared, WORK),
    MAKING_ABOUT(object, ANY, workload_submitted, WORK),
    MAKING_ABOUT(replica, ANY, replica_removed, RENT),
    MAKING_ABOUT(lease, ANY, rent_withdrawn, RENT),
    MAKING_ABOUT(holding, ANY, rent_collected, RENT),
    MAKING_ABOUT(holding, ANY, rent_collected, RENT),
    MAKING_ABOUT(receipt, 0, receipt_signed, RENT | WORK),
    MAKING_ABOUT(receipt, 0, receipt_signed, RENT | WORK),
    MAKING_ABOUT(receipt, 0, optimistic_receipt_published, RENT | WORK),
    MAKING_ABOUT(receipt, ANY, wallet_affinity_declared, RENT | WORK),
    MAKING_ABOUT(receipt, 2, claim_submitted, RENT | WORK),
    MAKING_ABOUT(receipt, 2, claim_submitted, RENT | WORK),
    MAKING_ABOUT(workload, 0, workload_assigned, WORK),
    MAKING_ABOUT(workload, 0, workload_assigned, WORK),
    MAKING_ABOUT(workload, 1, workload_failed, WORK),
    MAKING_ABOUT(workload, 0, workload_cancelled, WORK),
    MAKING_ABOUT(node, ANY, worker_declared, WORK),
    MAKING_ABOUT(workload, 1, execution_committed, WORK),
    MAKING_ABOUT(workload, 1, execution_committed, WORK),
    MAKING_ABOUT(workload, 2, usage_proof_submitted, WORK),
    MAKING_ABOUT(workload, 2, usage_proof_submitted, WORK),
    MAKING_ABOUT(workload, 1, redundant_result_posted, WORK),
    MAKING_ABOUT(execution, ANY, challenge_opened, WORK),
    MAKING_ABOUT(game, ANY, bisection_move, WORK),
    MAKING_ABOUT(game, ANY, bisection_move, WORK),
    MAKING_ABOUT(game, ANY, bisection_step_proof, WORK),
};
enum { PAID_MAKINGS = sizeof paid_makings / sizeof *paid_makings };

/* Only in logs that reach protocol 3.0.0. */
static const struct making makings_v3[] = {
    MAKING(upgrade_adopted, SYSTEM),
    {dsdn_EVENT_param_changed, make_guarded_change, SYSTEM, NULL, ANY},
    {dsdn_EVENT_param_changed, make_guarded_change, SYSTEM | CHAIN, NULL, ANY},
    MAKING(sequencer_dismissed, SEATED),
    MAKING(fee_offered, CHAIN | FALL),
    MAKING_ABOUT(node, ANY, node_retiring, NODE),
    MAKING_ABOUT(replica, ANY, replica_released, STORE),
    MAKING_ABOUT(replica, ANY, piece_rebuild_failed, STORE),
    MAKING_ABOUT(pot, ANY, reward_collected, RENT),
    MAKING_ABOUT(pot, ANY, reward_collected, RENT),
    {dsdn_EVENT_replica_added, make_answer, STORE | FAULT, "replica", ANY},
};
enum { MAKINGS_V3 = sizeof makings_v3 / sizeof *makings_v3 };

/* Only in logs that reach protocol 4.0.0. */
static const struct making makings_v4[] = {
    MAKING(validator_reported, STAKE),
    MAKING(unjail_requested, STAKE),
    MAKING(stake_deposited, STAKE),
    MAKING(stake_withdraw_requested, STAKE),
    MAKING(slash_evidence_submitted, 0),
    MAKING(delegated, STAKE | GOVERN),
    MAKING(delegated, STAKE),
    MAKING_ABOUT(delegation, ANY, undelegated, STAKE),
    MAKING(commission_changed, STAKE),
    MAKING(validator_metadata_updated, 0),
    MAKING(proposal_submitted, GOVERN | SYSTEM),
    MAKING(proposal_submitted, GOVERN),
    MAKING(proposal_submitted, GOVERN),
    MAKING_ABOUT(proposal, ANY, vote_cast, GOVERN),
    MAKING_ABOUT(proposal, ANY, community_vote_cast, GOVERN),
    MAKING_ABOUT(proposal, ANY, proposal_vetoed, GOVERN),
    {dsdn_EVENT_param_changed, make_execution, GOVERN, "proposal", ANY},
    {dsdn_EVENT_param_changed, make_change_v4, GOVERN | MONEY | SYSTEM, NULL, ANY},
    MAKING(governance_mode_changed, 0),
    MAKING(emergency_action_taken, MONEY),
    MAKING(treasury_spent, MONEY | GOVERN),
    MAKING(subsidy_extended, MONEY),
    MAKING_ABOUT(service, ANY, subsidy_metrics_submitted, MONEY),
    MAKING(faucet_opened, MONEY | CHAIN),
    MAKING_ABOUT(faucet, ANY, faucet_dispensed, MONEY | CHAIN),
};
enum { MAKINGS_V4 = sizeof makings_v4 / sizeof *makings_v4 };

static const uint16_t favourites[WILD_THEMES] = {
    [WILD_MIXED] = 0,           [WILD_NODES] = NODE,
    [WILD_STORAGE] = STORE,     [WILD_CHAIN] = CHAIN,
    [WILD_FAULTS] = FAULT,      [WILD_SYSTEM] = SYSTEM,
    [WILD_COMMITTEE] = SEATED,  [WILD_FALLBACK] = FALL,
    [WILD_PENDING] = SYSTEM,    [WILD_UPGRADES] = SYSTEM,
    [WILD_UNBONDING] = CHAIN,   [WILD_CROWD] = STORE,
    [WILD_SWEEP] = NODE,        [WILD_FULL] = STORE,
    [WILD_RENT] = RENT | STORE, [WILD_WORK] = WORK | SEATED,
    [WILD_LEAVING] = NODE | STORE, [WILD_STRIPES] = STORE, [WILD_BACKLOG] = CHAIN, [WILD_TENANTS] = RENT,
    [WILD_REPORTS] = STAKE | FAULT, [WILD_DELEGATION] = STAKE | CHAIN, [WILD_GOVERNANCE] = GOVERN | SYSTEM,
    [WILD_SUBSIDY] = MONEY | RENT,
    [WILD_AUCTIONS] = WORK, [WILD_BOOK] = NODE | CHAIN, [WILD_MATRIX] = WORK, [WILD_SCORES] = WORK | CHAIN,
    [WILD_BLOCKLIST] = GOVERN | STORE, [WILD_BENCHES] = NODE, [WILD_LOCKS] = RENT | STORE,
};

void wild_empty(struct wild *w, struct draft *d, int event)
{
    memset(d, 0, sizeof *d);
    d->event = event;
    d->version = dsdn_event_newest(&dsdn_event_table.events[event], head_number(w, "version"));
    d->author = NOBODY;
    /* Fields that nobody fills are zero bytes, not nothing. */
    for (const struct dsdn_field *f = dsdn_event_table.events[event].fields(); f->name; f++)
        if (f->kind == DSDN_K_id || f->kind == DSDN_K_hash || f->kind == DSDN_K_addr ||
            f->kind == DSDN_K_sig) {
            const uint8_t *zero = memset(room(w, 64), 0, 64);
            memcpy(d->d.bytes + f->offset, &zero, sizeof zero);
        } else if (f->kind == DSDN_K_opt_u8) {
            int16_t absent = -1;
            memcpy(d->d.bytes + f->offset, &absent, sizeof absent);
        }
}

void wild_bend(struct wild *w, struct draft *d)
{
    static const uint8_t widths[DSDN_KIND_CNT] = {
        [DSDN_K_u8] = 1,  [DSDN_K_choice] = 1, [DSDN_K_u16] = 2,  [DSDN_K_u32] = 4,
        [DSDN_K_u64] = 8, [DSDN_K_i64] = 8,    [DSDN_K_time] = 8, [DSDN_K_height] = 8,
    };
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[d->event];
    const struct dsdn_field *fields = desc->fields(), *f;
    uint32_t cnt = 0;
    /* The fields that 5.0.0 added do not change the logs of earlier protocols. */
    while (fields[cnt].name && (last_major(w) >= 5 || fields[cnt].since <= dsdn_event_newest(desc, DSDN_PROTOCOL(4, 0, 0)))) cnt++;
    f = &fields[below(w, cnt)];
    uint8_t *at = d->d.bytes + f->offset;
    if (widths[f->kind]) {
        uint64_t number = 0;
        memcpy(&number, at, widths[f->kind]);
        uint64_t others[] = {number - 1, number + 1,  0,
                             UINT64_MAX, below(w, 5), number ^ 1ull << below(w, 64)};
        number = others[below(w, 6)];
        if (f->kind == DSDN_K_choice) number = below(w, f->max + 1u);
        memcpy(at, &number, widths[f->kind]);
    } else if (f->kind == DSDN_K_id || f->kind == DSDN_K_hash || f->kind == DSDN_K_addr) {
        const uint8_t *others[] = {id_of((uint32_t)below(w, PEOPLE)),
                                   memset(room(w, 32), 0, 32),
                                   some_node(w),
                                   some_chunk(w),
                                   thing(w, "object", below(w, 6)),
                                   random_hash(w)};
        memcpy(at, &others[below(w, 6)], sizeof *others);
    } else if (f->kind == DSDN_K_opt_id || f->kind == DSDN_K_opt_hash) {
        const uint8_t *other = one_in(w, 2) ? NULL : id_of((uint32_t)below(w, PEOPLE));
        memcpy(at, &other, sizeof other);
    } else if (f->kind == DSDN_K_opt_u8) {
        int16_t other = (int16_t)((int)below(w, f->max + 2u) - 1);
        memcpy(at, &other, sizeof other);
    } else if (f->kind == DSDN_K_amt) {
        struct dsdn_amount amount;
        memcpy(&amount, at, sizeof amount);
        if (one_in(w, 4))
            amount.asset++;
        else
            amount.units = near(w, amount.units);
        memcpy(at, &amount, sizeof amount);
    } else if (f->kind == DSDN_K_str) {
        struct dsdn_view other = one_in(w, 2) ? text(w, "") : text(w, "other");
        memcpy(at, &other, sizeof other);
    }
}

/* There is something that the event could be about. */
static bool is_there(struct wild *w, const struct making *m)
{
    const struct fact_table *t = facts_table(twin_facts(w->twin), m->about);
    for (uint32_t i = 0; i < t->cnt; i++)
        if (m->state == ANY || get(t->rows[i], "state") == (uint64_t)m->state) return true;
    return false;
}

void wild_draft(struct wild *w, struct draft *d)
{
    bool paid = w->paid && at_2(w) && !one_in(w, 3);
    const struct making *m;
    bool newest = w->reaches_3 && one_in(w, !at_3(w) ? 200 : w->theme == WILD_WORK ? 16 : 5); /* too early, it spoils its batch */
    bool fourth = w->reaches_4 && (!at_4(w) ? one_in(w, 200) : (has_theme_v4(w) || w->theme == WILD_BLOCKLIST) != one_in(w, 5));
    do m = fourth ? &makings_v4[below(w, MAKINGS_V4)] : newest ? &makings_v3[below(w, MAKINGS_V3)]
         : paid   ? &paid_makings[below(w, PAID_MAKINGS)] : &makings[below(w, MAKINGS)];
    while ((m->about && !is_there(w, m) && !one_in(w, 64)) ||
           (!(m->family & favourites[w->theme]) && favourites[w->theme] && !one_in(w, 8)) ||
           (m->event == dsdn_EVENT_authority_replaced && !one_in(w, 32))); /* only a takeover may say so */
    wild_empty(w, d, m->event);
    m->make(w, d);
    if (one_in(w, 8)) wild_bend(w, d);
    if (one_in(w, 32)) d->author = one_in(w, 2) ? NOBODY : (int)below(w, PEOPLE);
}

void wild_takeover(struct wild *w, struct draft *d)
{
    wild_empty(w, d, dsdn_EVENT_authority_replaced);
    make_authority_replaced(w, d);
    if (one_in(w, 8)) wild_bend(w, d);
}

/* link: --wrap=dsdn_governed --wrap=dsdn_quorum_agrees */
/* Conditions of stake, governance, the economy and committees that random logs rarely reach.  The rows are
 * written by hand. */
#include "tests/support/rules_rig.h"

#include "log/frost.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "roles/delegation/queries.h"
#include "roles/disputes/queries.h"
#include "roles/disputes/word.h"
#include "roles/duty/duty.h"
#include "roles/economy/economy.h"
#include "roles/gas/queries.h"
#include "roles/governance/effects.h"
#include "roles/governance/governance.h"
#include "roles/governance/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/receipts/queries.h"
#include "roles/registry/queries.h"
#include "roles/system/queries.h"
#include "roles/work/queries.h"
#include "tests/support/fail_call.h"

static int begin(void **unused)
{
    rig_begin(unused);
    rig_node('K', 'k');
    PUT_SYS(validator, .id = ID('V'), .status = DSDN_VALIDATOR_ACTIVE, .stake = 1);
    return 0;
}

/* ---- stake ---- */

static void an_operator_cannot_suspend_a_node_with_replicas_twice_in_a_row(void **unused)
{
    static const struct {
        uint8_t major, staker, earlier, replicas;
        uint64_t active_ms, units;
    } cases[] = {{3, 'k', 1, 1, 8999, 11}, /* only this is refused */
                 {2, 'k', 1, 1, 8999, 11}, {3, 'x', 1, 1, 8999, 11}, {3, 'k', 0, 1, 8999, 11},
                 {3, 'k', 1, 0, 8999, 11}, {3, 'k', 1, 1, 9000, 11}, {3, 'k', 1, 1, 8999, 10}};
    (void)unused;
    setting("stake_min_reguler", 100);
    setting("unbonding_ms", 9000);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint8_t id = (uint8_t)(1 + i);
        struct dsdn_row_node *n = dsdn_node_edit(rig.s, rig_node(id, 'k'));
        n->replica_cnt = cases[i].replicas;
        n->status_ms = T(0) - cases[i].active_ms;
        rig_head()->version = DSDN_PROTOCOL(cases[i].major, 0, 0);
        PUT(stake, .beneficiary = ID(id), .staker = ID(cases[i].staker), .amount = 110,
            .unbonding_cnt = cases[i].earlier, .role = DSDN_NODE_ROLE_STORAGE);
        assert_int_equal(REDUCE(stake_withdraw_requested, cases[i].staker, id, .beneficiary = KEY_OF(id),
                                .amount = {.units = cases[i].units}),
                         i ? DSDN_RESULT(OK) : DSDN_RESULT(LIMIT));
    }
}

static void only_the_operator_keeps_a_reserve(void **unused)
{
    (void)unused;
    EDIT(node, 'K')->liable_cnt = 1;
    assert_int_equal(dsdn_reserve_payable(rig.s, KEY_OF('K'), KEY_OF('k')), 0);
    assert_int_equal(dsdn_reserve_payable(rig.s, KEY_OF('K'), KEY_OF('x')), UINT64_MAX);
}

static void a_withdrawal_is_paid_down_to_the_reserve_while_the_node_is_liable(void **unused)
{
    uint8_t subject[72] = ID('K');
    (void)unused;
    memset(subject + 32, 'k', 32);
    setting("stake_min_reguler", 100);
    setting("slash_abandon_bps", 3000);
    PUT(account, .account = ID('k'));
    PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .unbonding = 100, .unbonding_cnt = 1);
    PUT(unbonding, .beneficiary = ID('K'), .staker = ID('k'), .amount = 100);
    for (uint32_t released = 0; released < 2; released++) {
        EDIT(node, 'K')->liable_cnt = !released;
        dsdn_fire_unbonding_end(rules_context(0, 0, 0), subject);
        assert_int_equal(EDIT(account, 'k')->balance, released ? 100 : 70);
        assert_int_equal(dsdn_unbonding_find(rig.s, subject) == DSDN_NO_ROW, released);
    }
}

static void a_pool_that_lost_more_than_half_takes_no_delegation(void **unused)
{
    uint32_t rows;
    (void)unused;
    setting("delegation_min", 1);
    setting("power_max_bps", 10000);
    PUT(delegation_pool, .validator = ID('V'), .bonded = 5, .bonded_shares = 10, .leaving = 3,
        .leaving_shares = 6);
    struct dsdn_row_delegation_pool *pool = EDIT(delegation_pool, 'V');
#define DELEGATE dsdn_delegation_refusal(rig.s, KEY_OF('D'), KEY_OF('V'), 1, &rows)
    succeeds(DELEGATE);
    WITH(pool->bonded_shares, 11, DELEGATE, DSDN_UNMET(POOL_DEPLETED));
    WITH(pool->leaving_shares, 7, DELEGATE, DSDN_UNMET(POOL_DEPLETED));
    WITH(pool->pending, (UINT64_C(1) << 57) - 9, DELEGATE, DSDN_RESULT(OK));
    WITH(pool->pending, (UINT64_C(1) << 57) - 8, DELEGATE, DSDN_RESULT(LIMIT));
}

static void delegators_are_slashed_only_if_the_validator_has_half_the_minimum(void **unused)
{
    (void)unused;
    setting("stake_min_validator", 1000);
    PUT(delegation_pool, .validator = ID('V'), .bonded = 70, .bonded_shares = 70);
    for (uint64_t own = 499; own <= 500; own++) {
        PUT(stake, .beneficiary = ID('V'), .staker = ID('V'), .amount = own,
            .role = DSDN_NODE_ROLE_VALIDATOR);
        assert_int_equal(dsdn_stake_slash(rules_context(0, 0, 0), KEY_OF('V'), 1000), own == 500 ? 57 : 49);
    }
}

static void evidence_of_a_double_signature_consists_of_batch_headers(void **unused)
{
    enum { FIRST = 4, SECOND = FIRST + DSDN_HEADER_LEN + 64, LEN = SECOND + DSDN_HEADER_LEN + 64 };
    (void)unused;
    for (uint8_t format = 1; format <= 2; format++) {
        uint32_t well_formed = 0; /* of the two orders */
        for (int order = 0; order < 2; order++) {
            uint8_t bytes[LEN] = {
                [FIRST] = 'D', 'S', 'D', 'B', format, [SECOND] = 'D', 'S', 'D', 'B', format};
            const struct dsdn_ev_slash_evidence_submitted e = {
                .target = KEY_OF('X'), .kind = 5, .evidence = {bytes, LEN}};
            bytes[(order ? FIRST : SECOND) + 100] = 1;
            struct dsdn_context *c = rules_context('P', 'X', 0);
            c->genesis = e.evidence.bytes + FIRST + 5;
            well_formed += dsdn_reduce_slash_evidence_submitted(c, &e) != DSDN_UNMET(EVIDENCE_SHAPE);
        }
        assert_int_equal(well_formed, format == 1);
    }
}

static void the_audit_finds_diluted_pools_and_empty_rows(void **unused)
{
    uint64_t units;
    (void)unused;
    PUT(delegation_pool, .validator = ID('V'), .bonded = 2, .bonded_shares = 65, .leaving = 2,
        .leaving_shares = 128, .delegators = 1);
    PUT(delegation_pool, .validator = ID('W'));
    PUT(delegation, .delegator = ID('D'), .validator = ID('V'), .shares = 65);
    PUT(undelegation, .delegator = ID('D'), .validator = ID('V'), .shares = 128);
#define SOUND dsdn_delegations_sound(rig.s, &units)
    assert_true(SOUND);
    WITH(EDIT(delegation_pool, 'V')->bonded, 1, SOUND, false);
    WITH(EDIT(delegation_pool, 'V')->leaving, 1, SOUND, false);
    WITH(EDIT(delegation_pool, 'V')->bonded, UINT64_MAX, SOUND, false);
    WITH(EDIT(delegation_pool, 'W')->bonded, 1, SOUND, false);
    uint32_t empty = PUT(undelegation, .delegator = ID('D'), .validator = ID('W'));
    assert_false(SOUND);
    dsdn_undelegation_erase(rig.s, empty);
    PUT(delegation, .delegator = ID('D'), .validator = ID('W'));
    WITH(EDIT(delegation_pool, 'W')->delegators, 1, SOUND, false);
}

static void a_fault_counts_from_its_time_to_the_end_of_the_window(void **unused)
{
    static const uint64_t cases[][2] = {{T(0) + 1, 0}, {T(0), 1}, {T(-9), 1}, {T(-9) - 1, 0}};
    (void)unused;
    setting("fault_window_ms", 9000);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        WITH(EDIT(node, 'K')->fault3_ms, cases[i][0],
             dsdn_gate_slashing_status(rig.s, T(0), KEY_OF('K')).faults, cases[i][1]);
    WITH(EDIT(node, 'K')->status, DSDN_NODE_CLOSED, dsdn_gate_node_role(rig.s, KEY_OF('K')), 0);
    WITH(EDIT(node, 'K')->node_class, DSDN_NO_CLASS, dsdn_gate_node_class(rig.s, KEY_OF('K')), -1);
}

static void an_earlier_jailing_counts_to_the_end_of_the_window(void **unused)
{
    (void)unused;
    setting("fault_window_ms", 9000);
    setting("uptime_min_bps", 7500); /* allows 16 misses */
    for (uint64_t past = 0; past < 2; past++) {
        PUT(standing, .validator = ID('V'), .misses = 0x7fff, .offence_ms = T(-9) - past);
        struct dsdn_context *c = rules_context(0, 0, 0);
        c->has_primary = true;
        dsdn_validator_judge(c, KEY_OF('V'), true);
        assert_int_equal(EDIT(standing, 'V')->offences, 0);
        dsdn_validator_judge(c, KEY_OF('V'), true);
        assert_int_equal(EDIT(standing, 'V')->offences, 2 - past);
    }
}

static void an_allowance_needs_half_the_minimum_stake(void **unused)
{
    (void)unused;
    setting("stake_min_reguler", 100);
    EDIT(node, 'K')->status = DSDN_NODE_QUARANTINED;
    for (uint64_t amount = 49; amount <= 50; amount++) {
        PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = amount,
            .role = DSDN_NODE_ROLE_STORAGE);
        assert_int_equal(dsdn_gas_exempt(rig.s, KEY_OF('K'), T(0), 0), amount == 50);
    }
    setting("duty_gas", 0);
    assert_false(dsdn_gas_exempt(rig.s, KEY_OF('K'), T(0), 0));
}

/* ---- governance and the economy ---- */

static void a_proposal_is_executable_once_unlocked_in_its_own_mode(void **unused)
{
    (void)unused;
    rig_head()->founder_m = 1;
    for (uint8_t mode = DSDN_MODE_BOOTSTRAP; mode <= DSDN_MODE_FULL; mode++) {
        struct dsdn_row_proposal p = {
            .status = DSDN_PROPOSAL_PASSED, .unlocked = 1, .mode = mode, .urgent = 1};
        PUT(governance, .mode = mode);
        assert_int_equal(dsdn_proposal_executable(rig.s, &p), mode != DSDN_MODE_BOOTSTRAP);
        WITH(p.urgent, 0, dsdn_proposal_executable(rig.s, &p), mode == DSDN_MODE_FULL);
        WITH(p.unlocked, 0, dsdn_proposal_executable(rig.s, &p), false);
        WITH(p.status, DSDN_PROPOSAL_EXECUTED, dsdn_proposal_executable(rig.s, &p), false);
        WITH(p.mode, DSDN_MODE_BOOTSTRAP, dsdn_proposal_executable(rig.s, &p), false);
    }
    PUT(governance, .mode = DSDN_MODE_TRANSITION);
    uint32_t row =
        PUT(proposal, .status = DSDN_PROPOSAL_PASSED, .unlocked = 1, .urgent = 1, .mode = DSDN_MODE_FULL);
    assert_false(dsdn_proposal_executable(rig.s, dsdn_proposal_at(rig.s, row)));
    assert_int_equal(dsdn_proposal_with(rig.s, DSDN_PROPOSAL_PASSED, KEY_OF(0)), DSDN_NO_ROW);
}

static void the_subsidy_ends_when_ten_targets_are_earned_to_more_than_four_fifths(void **unused)
{
    static const uint64_t cases[][3] = {{1000, 801, 1}, {1000, 800, 0}, {999, 999, 0}};
    (void)unused;
    setting("subsidy_target", 100);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct dsdn_row_economy economy = {.day = 30,
                                           .month = 1,
                                           .claims_end = READING + 1,
                                           .claimed_targets = cases[i][0],
                                           .claimed_earnings = cases[i][1]};
        dsdn_subsidy_month(rules_context(0, 0, 0), &economy);
        assert_int_equal(economy.month, 1);
        economy.claims_end = READING;
        dsdn_subsidy_month(rules_context(0, 0, 0), &economy);
        assert_true(economy.month == 2 && economy.subsidy_ended == cases[i][2]);
    }
}

static void a_claim_needs_95_percent_uptime_and_half_the_capacity_in_use(void **unused)
{
    struct dsdn_subsidy_claim claim;
    (void)unused;
    PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = 1, .role = DSDN_NODE_ROLE_STORAGE);
    PUT(economy, .month = 2, .last_month = 1, .month_start = 1000, .windows = 1000,
        .claims_end = READING + 1);
    PUT(service, .node = ID('K'), .month = 2, .last_windows = 950, .last_stored = 50, .last_offered = 100,
        .proven_month = 1);
#define CLAIM dsdn_subsidy_claim(rig.s, KEY_OF('K'), T(0), &claim)
    succeeds(CLAIM);
    WITH(EDIT(service, 'K')->last_windows, 949, CLAIM, DSDN_UNMET(SUBSIDY_UPTIME));
    WITH(EDIT(service, 'K')->last_offered, 101, CLAIM, DSDN_UNMET(SUBSIDY_USAGE));
    WITH(EDIT(economy, 0)->claims_end, READING, CLAIM, DSDN_UNMET(SUBSIDY_CLOSED));
    EDIT(service, 'K')->last_earned = 5;
    succeeds(CLAIM);
    struct dsdn_ev_subsidy_metrics_submitted e = {
        .month = 1, .windows = 950, .stored = claim.stored, .earned = 5};
#define METRICS dsdn_reduce_subsidy_metrics_submitted(rules_context('K', 0, 0), &e)
    WITH(e.windows, 949, METRICS, DSDN_UNMET(SUBSIDY_FIGURES));
    WITH(e.earned, 4, METRICS, DSDN_UNMET(SUBSIDY_FIGURES));
    succeeds(METRICS);
}

static void prices_and_grants_age_to_the_millisecond(void **unused)
{
    uint64_t price;
    (void)unused;
    setting("price_stale_ms", 1000);
    setting("price_emergency", 0);
    setting("day_ms", 1000);
    rig_price();
    PUT(economy, .grants = 30, .grants_since_ms = T(-30) + 1);
    EDIT(supply, 0)->treasury = 970;
    for (uint64_t past = 0; past < 2; past++) {
        WITH(EDIT(tariff, 0)->price_at, READING - 1000 - past, dsdn_token_price(rig.s, &price),
             past ? DSDN_PRICE_STALE : DSDN_PRICE_FRESH);
        WITH(EDIT(tariff, 0)->price_at, READING - 2000 - past, dsdn_token_price(rig.s, &price),
             past ? DSDN_PRICE_NONE : DSDN_PRICE_STALE);
        assert_int_equal(dsdn_grant_limit(rig.s, T(0) + past), past ? 97 : 70);
    }
}

/* ---- committees and failover ---- */

static void the_lowest_coordinator_of_a_validator_is_drawn(void **unused)
{
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    (void)unused;
    for (const char *id = "BAC"; *id; id++)
        dsdn_node_edit(rig.s, rig_node((uint8_t)*id, 'V'))->role = DSDN_NODE_ROLE_COORDINATOR;
    assert_int_equal(dsdn_committee_draw(rig.s, KEY_OF('S'), 0, drawn), 0);
    assert_int_equal(dsdn_committee_draw(rig.s, KEY_OF('S'), 1, drawn), 1);
    assert_int_equal(drawn[0].coordinator[0], 'A');
}

static void a_sequencer_is_overdue_from_its_timeout_on_and_never_under_version_2(void **unused)
{
    (void)unused;
    setting("rotation", 1);
    setting("committee_epoch_ms", 5000);
    setting("authority_timeout_ms", 4000);
    PUT_SYS(committee, .handoff_start = T(-9));
    assert_false(dsdn_sequencer_overdue(rig.s, T(0) - 1));
    assert_true(dsdn_sequencer_overdue(rig.s, T(0)));
    WITH(rig_head()->version, DSDN_PROTOCOL(2, 0, 0), dsdn_sequencer_overdue(rig.s, T(0)), false);
}

static void dealers_and_the_next_sequencer_have_a_seat(void **unused)
{
    (void)unused;
    assert_false(dsdn_system_answers(rig.s, KEY_OF(0)));
    PUT(dealer, .coordinator_id = ID('A'), .validator_id = ID('C'));
    memset(rig_head()->next_authority, 'B', 32);
    for (uint8_t id = 'A'; id <= 'C'; id++)
        assert_int_equal(dsdn_system_answers(rig.s, KEY_OF(id)), id != 'C');
}

static void a_committee_is_that_of_its_ceremony(void **unused)
{
    struct dsdn_ev_committee_formed e = {
        .epoch = 1, .group_public = KEY_OF('G'), .seed = KEY_OF('S'), .members = {.items = KEY_OF(0)}};
    (void)unused;
    PUT(ceremony, .epoch = 1, .state = DSDN_CEREMONY_DONE, .group_public = ID('G'), .seed = ID('S'));
    succeeds(dsdn_committee_made(rig.s, &e));
    WITH(e.epoch, 2, dsdn_committee_made(rig.s, &e), DSDN_UNMET(CEREMONY_STATE));
    WITH(e.members.count, 1, dsdn_committee_made(rig.s, &e), DSDN_UNMET(CEREMONY_RESULT));
    WITH(e.epoch, 0, dsdn_committee_made(rig.s, &e), DSDN_UNMET(CEREMONY_STATE));
}

static void emergency_members_have_a_seat(void **unused)
{
    (void)unused;
    PUT_SYS(quorum_member, .set_id = BE32(DSDN_EMERGENCY_SET), .member = ID('A'));
    PUT_SYS(quorum_member, .set_id = BE32(7), .member = ID('B'));
    assert_true(dsdn_system_answers(rig.s, KEY_OF('A')));
    assert_false(dsdn_system_answers(rig.s, KEY_OF('B')));
}

static void the_node_its_operator_and_the_payer_can_report_a_missing_signature(void **unused)
{
    (void)unused;
    setting("dispute_bond", 1);
    PUT(receipt, .receipt = ID('R'), .node = ID('K'), .payer = ID('P'), .made_ms = T(0));
    for (const uint8_t *author = (const uint8_t *)"KkPx"; *author; author++)
        assert_int_equal(
            REDUCE(dispute_opened, *author, 0, .kind = DSDN_DISPUTE_MISSING, .evidence = {KEY_OF('R'), 32}),
            *author == 'x' ? DSDN_RESULT(NOT_AUTHORISED) : DSDN_UNMET(RECEIPT_NOT_DUE));
}

static void only_the_newest_audit_segment_can_be_sealed_again(void **unused)
{
    (void)unused;
    PUT(audit_chain, .author = ID('K'), .segments = 2, .sealed = 9, .sealed_root = ID('R'));
    for (uint64_t segment = 0; segment < 2; segment++)
        assert_int_equal(
            REDUCE(worm_segment_sealed, 'K', 0, .segment = segment, .last = 8, .root = KEY_OF('R')),
            segment ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT));
}

static void a_repeated_reconciliation_must_have_the_same_time(void **unused)
{
    (void)unused;
    PUT(fallback, .activation_id = ID('A'), .state = 3 /* reconciled */, .completed_at = 5);
    for (uint64_t at = 4; at <= 6; at++)
        assert_int_equal(
            REDUCE(reconciliation_completed, 0, 0, .activation_id = KEY_OF('A'), .completed_at = at),
            at == 5 ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT));
}

static void a_dealer_publishes_exactly_one_share_for_each_other_member(void **unused)
{
    static const uint8_t shares[96];
    struct dsdn_ev_dkg_round2_published e = {.session = KEY_OF('S'), .shares = {shares, 2, 64}};
    (void)unused;
    PUT(ceremony, .epoch = 1, .state = DSDN_CEREMONY_SHARES, .session = ID('S'));
    for (uint8_t i = 0; i < 3; i++)
        PUT(dealer, .place = {0, i}, .coordinator_id = ID('A' + i), .state = DSDN_DEALER_PACKAGE);
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_sealed_share], 4, NULL));
#define SHARES(author) dsdn_reduce_dkg_round2_published(rules_context(author, 0, 0), &e)
    WITH(EDIT(ceremony, 0)->epoch, 2, SHARES('A'), DSDN_UNMET(CEREMONY_STATE));
    succeeds(SHARES('A'));
    assert_int_equal(SHARES('A'), DSDN_RESULT(NO_EFFECT));
    e.shares = (struct dsdn_list){shares, 3, 96};
    assert_int_equal(SHARES('A'), DSDN_RESULT(CONFLICT));
    succeeds(SHARES('B'));
    assert_int_equal(EDIT(ceremony, 0)->state, DSDN_CEREMONY_FAILED); /* nobody can replace B */
}

/* ---- admission ---- */

static void a_penalty_ends_at_its_time_and_a_node_keeps_its_role_and_class(void **unused)
{
    struct dsdn_row_node *n = EDIT(node, 'K');
    (void)unused;
    PUT(stake, .beneficiary = ID('K'), .staker = ID('k'), .amount = 1, .role = DSDN_NODE_ROLE_STORAGE);
#define GATE dsdn_gate_decide(rig.s, T(0), KEY_OF('k'), KEY_OF('K'), DSDN_NODE_ROLE_STORAGE, 0).reason
    WITH(n->role, DSDN_NODE_ROLE_COORDINATOR, GATE, DSDN_UNMET(NODE_ROLE));
    WITH(n->node_class, 1, GATE, DSDN_UNMET(NODE_CLASS));
    for (uint64_t lasts = 0; lasts < 2; lasts++) {
        WITH(n->banned_until, T(0) + lasts, dsdn_gate_slashing_status(rig.s, T(0), KEY_OF('K')).banned,
             lasts);
        n->cooldown_until = T(0) + lasts;
        assert_int_equal(GATE, lasts ? DSDN_UNMET(NODE_COOLDOWN) : DSDN_RESULT(OK));
    }
    WITH(rig_head()->feature_level, 0, GATE, DSDN_RESULT(OK));
}

/* ---- the audit of the supply ---- */

static void promises_are_summed_without_overflow_and_without_erased_rows(void **unused)
{
#define PROMISE(table, column)                                                                               \
    {                                                                                                        \
        dsdn_TABLE_##table, &(struct dsdn_row_##table)                                                       \
        {                                                                                                    \
            .column = 2                                                                                      \
        }                                                                                                    \
    }
    const struct {
        uint32_t table;
        const void *row;
    } promises[] = {PROMISE(lease, funds),      PROMISE(pot, funds),       PROMISE(receipt, reward),
                    PROMISE(workload, escrow),  PROMISE(game, bond),       PROMISE(proposal, deposit),
                    PROMISE(quote, escrow),     PROMISE(contract, escrow), PROMISE(auction, bond),
                    PROMISE(task_dispute, bond)};
    uint64_t sum;
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(promises); i++) {
        uint32_t row = rig_put(promises[i].table, promises[i].row);
        WITH(EDIT(supply, 0)->shared, UINT64_MAX - 2, dsdn_units_promised(rig.s, &sum) && sum == UINT64_MAX,
             true);
        WITH(EDIT(supply, 0)->shared, UINT64_MAX - 1, dsdn_supply_sound(rig.s), false);
        dsdn_table_erase(&rig.s->tables[promises[i].table], row);
        dsdn_state_settle(rig.s);
        assert_true(dsdn_supply_sound(rig.s));
    }
}

static void erase_all(uint32_t table)
{
    struct dsdn_table *t = &rig.s->tables[table];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) dsdn_table_erase(t, row);
    dsdn_state_settle(rig.s);
}

static void no_kind_of_money_wraps_the_supply_or_exists_without_one(void **unused)
{
    static const uint32_t tables[] = {dsdn_TABLE_supply,         dsdn_TABLE_account, dsdn_TABLE_stake,
                                      dsdn_TABLE_unbonding,      dsdn_TABLE_lease,   dsdn_TABLE_delegation,
                                      dsdn_TABLE_delegation_pool};
    enum { STAKED, UNBONDING, HELD, DELEGATED };
    (void)unused;
    for (int kind = STAKED; kind <= DELEGATED; kind++) {
        for (size_t i = 0; i < COUNT_OF(tables); i++) erase_all(tables[i]);
        assert_true(dsdn_supply_sound(rig.s));
        if (kind == STAKED) PUT(stake, .amount = 1);
        if (kind == UNBONDING) PUT(unbonding, .amount = 1);
        if (kind == HELD) PUT(lease, .funds = 1);
        if (kind == DELEGATED) PUT(delegation_pool, .pending = 1, .delegators = 1);
        if (kind == DELEGATED) PUT(delegation, .pending = 1);
        assert_false(dsdn_supply_sound(rig.s));
        for (uint64_t fits = 0; fits < 2; fits++) {
            PUT(account, .balance = UINT64_MAX - fits);
            PUT(supply, .issued = 0 - fits, .balances = UINT64_MAX - fits, .staked = kind == STAKED,
                .unbonding = kind == UNBONDING, .held = kind == HELD, .delegated = kind == DELEGATED);
            assert_int_equal(dsdn_supply_sound(rig.s), fits);
        }
        WITH(EDIT(supply, 0)->held, 0, dsdn_supply_sound(rig.s), kind != HELD);
    }
}

static void the_audit_adds_up_the_withdrawals_of_each_stake(void **unused)
{
    (void)unused;
    PUT(unbonding, .amount = 5);
    EDIT(supply, 0)->unbonding += 5;
    EDIT(supply, 0)->issued += 5;
    for (uint64_t units = 4; units <= 6; units++) {
        for (uint8_t cnt = 0; cnt <= 2; cnt++) {
            PUT(stake, .unbonding = units, .unbonding_cnt = cnt);
            assert_int_equal(dsdn_supply_sound(rig.s), units == 5 && cnt == 1);
        }
    }
    PUT(unbonding, .staker = {1}, .amount = UINT64_MAX);
    PUT(unbonding, .staker = {2}, .amount = 1);
    PUT(stake, .unbonding = 5, .unbonding_cnt = 1);
    assert_false(dsdn_supply_sound(rig.s));
}

struct deadline_kind {
    const char *name;
    void (*fire)(struct dsdn_context *, const uint8_t[72]);
};

static void assert_no_change(const struct deadline_kind *kinds, size_t cnt)
{
    struct dsdn_roots before, after;
    succeeds(dsdn_engine_root(rig.chain.log.engine, 1, &before, NULL));
    for (size_t i = 0; i < cnt; i++) {
        kinds[i].fire(rules_context(0, 0, 0), (const uint8_t[72])ID('Z'));
        dsdn_state_settle(rig.s);
        succeeds(dsdn_engine_root(rig.chain.log.engine, 1, &after, NULL));
        if (!dsdn_equal32(before.state, after.state)) fail_msg("%s changed the state", kinds[i].name);
    }
}

/* An unverified checkpoint can contain any deadline. */
static void a_deadline_that_does_not_match_its_row_changes_nothing(void **unused)
{
#define KIND(name)                                                                                           \
    {                                                                                                        \
#name, dsdn_fire_##name                                                                              \
    }
    static const struct deadline_kind kinds[] = {
        KIND(bench_step),          KIND(miner_lapse),     KIND(block_end),        KIND(contract_end),
        KIND(contract_gone),       KIND(quote_end),       KIND(unbonding_end),    KIND(transfer_link_end),
        KIND(committee_end),       KIND(delegation_join), KIND(undelegation_end), KIND(commission_rise),
        KIND(faucet_cooldown_end), KIND(subsidy_due),     KIND(turn_end),         KIND(proposal_due),
        KIND(ballots_removal),     KIND(auction_close),   KIND(task_vote_end),    KIND(keepers_draw),
        KIND(keepers_due),         KIND(claim_end),       KIND(receipt_draw),     KIND(pot_draw),
        KIND(pot_challenge),       KIND(receipt_end),     KIND(ban_end),          KIND(cooldown_end),
        KIND(replica_sweep),       KIND(leave_end),       KIND(ring_salt),        KIND(retire_end),
        KIND(absence_end),         KIND(lease_look),      KIND(lease_review),     KIND(abandon_end),
        KIND(assignment_end),      KIND(answer_end),      KIND(seals_due),        KIND(work_due),
        KIND(result_final),        KIND(workload_end)};
    static const struct deadline_kind of_another_state[] = {
        KIND(bench_step),    KIND(contract_end),  KIND(commission_rise), KIND(subsidy_due),
        KIND(auction_close), KIND(keepers_draw),  KIND(claim_end),       KIND(receipt_draw),
        KIND(pot_draw),      KIND(pot_challenge), KIND(ban_end),         KIND(seals_due)};
    (void)unused;
    assert_no_change(kinds, COUNT_OF(kinds));
    rig_node('Z', 'z');
    PUT(device, .node = ID('Z'), .history = 1);
    PUT(contract, .contract = ID('Z'), .state = DSDN_CONTRACT_FULFILLED);
    PUT(delegation_pool, .validator = ID('Z'), .next_commission = 5);
    PUT(service, .node = ID('Z'));
    PUT(workload, .workload = ID('Z'), .state = DSDN_WORK_DONE);
    PUT(execution, .workload = ID('Z'));
    PUT(auction, .workload = ID('Z'), .stage = DSDN_AUCTION_AWARDED);
    PUT(matrix_task, .workload = ID('Z'), .stage = DSDN_MATRIX_COPYING);
    PUT(earning, .node = ID('Z'));
    PUT(receipt, .receipt = ID('Z'), .node = ID('Z'), .state = DSDN_RECEIPT_PAID);
    PUT(pot, .node = ID('Z'));
    assert_no_change(of_another_state, COUNT_OF(of_another_state));
}

/* Whether a member's message of network G for batch 5 of epoch 7 is evidence about this header. */
static bool is_evidence(const struct dsdn_header *header)
{
    uint8_t m[DSDN_WORD_FIXED + DSDN_HEADER_LEN] = {
        'D', 'S', 'D', 'M', 1, 6, DSDN_WORD_BATCH, [44] = 7, [52] = 5, [DSDN_WORD_LEN] = DSDN_HEADER_LEN};
    const uint8_t *at = m;
    struct dsdn_dispute_word word;
    memset(m + 12, 'G', 32);
    dsdn_header_encode(header, m + DSDN_WORD_FIXED);
    dsdn_batch_message(m + DSDN_WORD_FIXED, m + 68);
    dsdn_sha256(m + 196, 64, m + 100);
    return dsdn_dispute_word_read(KEY_OF('G'), &at, m + sizeof m, &word);
}

static void a_signed_header_has_the_network_epoch_and_sequence_of_its_message(void **unused)
{
    struct dsdn_header h = {.genesis = ID('G'), .committee_epoch = 7, .sequence = 5};
    (void)unused;
    assert_true(is_evidence(&h));
    WITH(h.genesis[31], 0, is_evidence(&h), false);
    WITH(h.committee_epoch, 8, is_evidence(&h), false);
    WITH(h.sequence, 6, is_evidence(&h), false);
}

static void a_list_of_signers_is_no_longer_than_the_largest_committee(void **unused)
{
    static const uint8_t signers[(DSDN_FROST_MEMBERS_MAX + 1) * DSDN_WORD_SIGNER_LEN];
    uint8_t message[DSDN_WORD_LEN];
    (void)unused;
    for (size_t fits = 0; fits < 2; fits++) {
        const struct dsdn_view list = {signers, sizeof signers - fits * DSDN_WORD_SIGNER_LEN};
        dsdn_sha256(list.bytes, list.len, message + 228);
        assert_int_equal(dsdn_dispute_word_list(&(struct dsdn_dispute_word){.message = message}, list), fits);
    }
}

static void only_an_active_validator_blocks_without_approvals(void **unused)
{
    (void)unused;
    rig_head()->founder_m = 2;
    succeeds(dsdn_table_reserve(&rig.s->tables[dsdn_TABLE_block], 1, NULL));
    for (int active = 0; active < 2; active++) {
        PUT_SYS(validator, .id = ID('V'), .status = active ? DSDN_VALIDATOR_ACTIVE : DSDN_VALIDATOR_JAILED);
        PUT(account, .account = ID('V'), .balance = UINT32_MAX);
        assert_int_equal(REDUCE(pointer_blocked, 'V', 0, .entries = {KEY_OF('E'), 1, 32}, .basis = 1,
                                .approvals = {.items = KEY_OF(0)}),
                         active ? DSDN_RESULT(OK) : DSDN_RESULT(NOT_AUTHORISED));
    }
}

/* ---- events that need approvals ---- */

enum { APPROVED = '!' }; /* this author needs none */

INSTEAD(dsdn_outcome, dsdn_governed,
        (const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal))
{
    if (!dsdn_equal32(c->author, KEY_OF(APPROVED))) return __real_dsdn_governed(c, approvals, proposal);
    *proposal = DSDN_NO_ROW;
    return DSDN_RESULT(OK);
}

INSTEAD(dsdn_outcome, dsdn_quorum_agrees, (const struct dsdn_context *c, const struct dsdn_list *approvals))
{
    return dsdn_equal32(c->author, KEY_OF(APPROVED)) ? DSDN_RESULT(OK)
                                                     : __real_dsdn_quorum_agrees(c, approvals);
}

static void one_changed_driver_gives_a_list_its_effect(void **unused)
{
    static const uint8_t drivers[3][32] = {ID('A'), ID('B'), ID('C')};
    (void)unused;
    PUT(listed_driver, .driver = ID('B'));
    for (int again = 0; again <= 1; again++)
        assert_int_equal(REDUCE(whitelist_updated, APPROVED, 0, .drivers = {drivers[0], 3, sizeof drivers}),
                         again ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(OK));
}

static void an_activation_with_another_reason_is_a_conflict(void **unused)
{
    (void)unused;
    PUT(fallback, .activation_id = ID('A'), .layer = 1, TEXT(reason, "ab"));
    for (uint8_t last = 'a'; last <= 'c'; last++) {
        const uint8_t reason[] = {'a', last};
        const struct dsdn_ev_fallback_activated e = {
            .activation_id = KEY_OF('A'), .layer = 1, .reason = {reason, 2}};
        struct dsdn_context *c = rules_context(APPROVED, 0, 0);
        c->has_primary = true;
        assert_int_equal(dsdn_reduce_fallback_activated(c, &e),
                         last == 'b' ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rig_end)
    const struct CMUnitTest tests[] = {
        TEST(an_operator_cannot_suspend_a_node_with_replicas_twice_in_a_row),
        TEST(only_the_operator_keeps_a_reserve),
        TEST(a_withdrawal_is_paid_down_to_the_reserve_while_the_node_is_liable),
        TEST(a_pool_that_lost_more_than_half_takes_no_delegation),
        TEST(delegators_are_slashed_only_if_the_validator_has_half_the_minimum),
        TEST(evidence_of_a_double_signature_consists_of_batch_headers),
        TEST(the_audit_finds_diluted_pools_and_empty_rows),
        TEST(a_fault_counts_from_its_time_to_the_end_of_the_window),
        TEST(an_earlier_jailing_counts_to_the_end_of_the_window),
        TEST(an_allowance_needs_half_the_minimum_stake),
        TEST(a_proposal_is_executable_once_unlocked_in_its_own_mode),
        TEST(the_subsidy_ends_when_ten_targets_are_earned_to_more_than_four_fifths),
        TEST(a_claim_needs_95_percent_uptime_and_half_the_capacity_in_use),
        TEST(prices_and_grants_age_to_the_millisecond),
        TEST(the_lowest_coordinator_of_a_validator_is_drawn),
        TEST(a_sequencer_is_overdue_from_its_timeout_on_and_never_under_version_2),
        TEST(dealers_and_the_next_sequencer_have_a_seat),
        TEST(a_committee_is_that_of_its_ceremony),
        TEST(emergency_members_have_a_seat),
        TEST(the_node_its_operator_and_the_payer_can_report_a_missing_signature),
        TEST(only_the_newest_audit_segment_can_be_sealed_again),
        TEST(a_repeated_reconciliation_must_have_the_same_time),
        TEST(a_dealer_publishes_exactly_one_share_for_each_other_member),
        TEST(a_penalty_ends_at_its_time_and_a_node_keeps_its_role_and_class),
        TEST(promises_are_summed_without_overflow_and_without_erased_rows),
        TEST(no_kind_of_money_wraps_the_supply_or_exists_without_one),
        TEST(the_audit_adds_up_the_withdrawals_of_each_stake),
        TEST(a_deadline_that_does_not_match_its_row_changes_nothing),
        TEST(a_signed_header_has_the_network_epoch_and_sequence_of_its_message),
        TEST(a_list_of_signers_is_no_longer_than_the_largest_committee),
        TEST(only_an_active_validator_blocks_without_approvals),
        TEST(one_changed_driver_gives_a_list_its_effect),
        TEST(an_activation_with_another_reason_is_a_conflict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

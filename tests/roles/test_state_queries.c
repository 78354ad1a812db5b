/* Queries that no reducer calls, so that the twin does not compare them.  The rows are written by hand. */
#include "tests/support/view_files.h"

#include "roles/attestation/queries.h"
#include "roles/blocklist/queries.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/committee/epoch.h"
#include "roles/committee/rotation.h"
#include "roles/disputes/queries.h"
#include "roles/game/queries.h"
#include "roles/gas/queries.h"
#include "roles/governance/queries.h"
#include "roles/market/queries.h"
#include "roles/matrix/queries.h"
#include "roles/receipts/rewards.h"
#include "roles/receipts/suspicion.h"
#include "roles/work/queries.h"

#define GIB (UINT64_C(1) << 30)

/* ---- rent ---- */

enum { PRICE = 2592000 }; /* one base unit for a GiB and a second */

/* The owner P stores 2 of 3 declared GiB, and has used 20 base units at T(0). */
static struct dsdn_row_lease *lease_with(uint64_t funds)
{
    setting("storage_price", PRICE);
    setting("rent_grace_ms", 100000);
    PUT(lease, .owner = ID('P'), .funds = funds, .bytes = 2 * GIB, .declared = 3 * GIB, .price = PRICE,
        .since_s = T(-10) / 1000);
    return EDIT(lease, 'P');
}

static struct dsdn_lease_now lease_now(void)
{
    struct dsdn_lease_now now;
    assert_true(dsdn_rent_lease(rig.s, KEY_OF('P'), T(0), &now));
    return now;
}

static void a_lease_predicts_its_arrears_and_its_end(void **unused)
{
    static const struct {
        uint64_t funds, arrears_end_ms, notice_ms;
        uint64_t left, spare, debt, until_ms, arrears_ms, deletion_ms;
    } cases[] = {
        {1000, 0, 0, 980, 680, 0, T(490), T(390), T(490)},
        {1000, 0, T(1000), 980, 680, 0, T(490), T(390), T(1060)},
        {1000, T(900), 0, 980, 680, 0, T(490), T(390), T(490)},
        {220, 0, 0, 200, 0, 0, T(100), T(0), T(100)},
        {219, 0, 0, 199, 0, 1, T(99), T(0), T(100)},
        {219, T(-30), 0, 199, 0, 101, T(99), T(0), T(99)},
        {219, T(70), 0, 199, 0, 101, T(99), T(0), T(130)},
        {10, 0, 0, 0, 0, 210, T(0), T(0), T(100)},
    };
    struct dsdn_lease_now now = {.funds = 1};
    (void)unused;
    assert_false(dsdn_rent_lease(rig.s, KEY_OF('P'), T(0), &now) || now.funds);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct dsdn_row_lease *lease = lease_with(cases[i].funds);
        lease->arrears_end_ms = cases[i].arrears_end_ms;
        lease->notice_ms = cases[i].notice_ms;
        now = lease_now();
        assert_true(now.funds == cases[i].funds && now.bytes == 2 * GIB && now.declared == 3 * GIB);
        assert_int_equal(now.left, cases[i].left);
        assert_int_equal(now.spare, cases[i].spare);
        assert_int_equal(now.debt, cases[i].debt);
        assert_int_equal(now.until_ms, cases[i].until_ms);
        assert_int_equal(now.arrears_ms, cases[i].arrears_ms);
        assert_int_equal(now.deletion_ms, cases[i].deletion_ms);
    }
}

static void a_prediction_follows_the_price_and_rounds_against_the_owner(void **unused)
{
    (void)unused;
    lease_with(220)->used_low = 1;
    assert_true(lease_now().left == 199 && lease_now().debt == 1);
    lease_with(1000);
    setting("storage_price", INT64_C(2) * PRICE);
    assert_true(lease_now().price == UINT64_C(2) * PRICE && lease_now().until_ms == T(245));
    lease_with(1000)->over = 1;
    assert_true(lease_now().over && lease_now().arrears_ms == UINT64_MAX &&
                lease_now().deletion_ms == UINT64_MAX);
    lease_with(10)->bytes = 0;
    EDIT(lease, 'P')->arrears_end_ms = T(7);
    assert_true(lease_now().until_ms == UINT64_MAX && lease_now().deletion_ms == T(67));
    lease_with(30);
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    assert_true(!lease_now().debt && lease_now().arrears_ms == T(5) && lease_now().deletion_ms == T(5));
}

static void a_quote_covers_the_declared_bytes_and_the_deposit(void **unused)
{
    static const struct {
        uint8_t major, level, owner;
        uint64_t bytes, seconds, cost, lacks;
    } cases[] = {{3, 2, 'P', GIB, 200, 200, 220},   {3, 2, 'P', GIB, 145, 145, 0},
                 {3, 2, 'P', GIB + 1, 145, 146, 1}, {3, 2, 'P', GIB, 1, 1, 0},
                 {3, 2, 'Q', GIB, 200, 200, 300},   {2, 2, 'P', GIB, 400, 400, 220},
                 {3, 1, 'P', GIB, 200, 0, 0},       {3, 2, 'Q', GIB, UINT64_MAX, 1 << 30, 1 << 30}};
    (void)unused;
    lease_with(1000);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rig_head()->version = DSDN_PROTOCOL(cases[i].major, 0, 0);
        rig_head()->feature_level = cases[i].level;
        assert_int_equal(dsdn_rent_cost(rig.s, cases[i].bytes, cases[i].seconds), cases[i].cost);
        assert_int_equal(
            dsdn_rent_lacks(rig.s, KEY_OF(cases[i].owner), cases[i].bytes, cases[i].seconds, T(0)),
            cases[i].lacks);
    }
    lease_with(10);
    setting("storage_price", 0);
    assert_int_equal(dsdn_rent_lacks(rig.s, KEY_OF('P'), GIB, 1, T(0)), 0);
}

static void a_chunk_is_gone_since_its_earliest_cause(void **unused)
{
    static const struct {
        uint8_t life, deleted, generation;
        uint64_t since_ms;
    } cases[] = {{0, 0, 0, UINT64_MAX}, {1, 1, 1, T(-9)}, {0, 1, 0, T(-5)}, {0, 0, 1, T(-3)}};
    (void)unused;
    rig_file('F', 1, 1);
    rig_chunk('C', 'F', 0);
    PUT(delete_request, .kind = {0}, .target = ID('F'), .requested_ms = T(-5));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        EDIT(object, 'F')->life = cases[i].life;
        EDIT(object, 'F')->deleted = cases[i].deleted;
        EDIT(chunk, 'C')->deleted = 0;
        PUT(lease, .owner = ID('P'), .generation = cases[i].generation, .ended_ms = T(-3));
        assert_int_equal(dsdn_query_gone_since(rig.s, 0), cases[i].since_ms);
        EDIT(chunk, 'C')->deleted = 1;
        PUT(delete_request, .kind = {1}, .target = ID('C'), .requested_ms = T(-1));
        assert_int_equal(dsdn_query_gone_since(rig.s, 0), i ? cases[i].since_ms : T(-1));
        PUT(delete_request, .kind = {1}, .target = ID('C'), .requested_ms = T(-20));
        assert_int_equal(dsdn_query_gone_since(rig.s, 0), T(-20));
    }
}

/* ---- rewards ---- */

static void rewards_are_summed_by_stage_up_to_a_limit(void **unused)
{
    static const uint64_t units[DSDN_REWARD_STAGES] = {7 + 10, 100, 101, 102, 103, 55};
    (void)unused;
    rig_node('K', 'k');
    lease_with(1000);
    PUT(holding, .owner = ID('P'), .node = ID('K'), .bytes = GIB, .used_low = 1);
    PUT(pot, .node = ID('K'), .funds = 7, .fine = 2, .forfeited = 3, .due_ms = T(9000000));
    PUT(earning, .node = ID('K'), .units = 4, .receipts = 5, .last_ms = 6);
    for (uint8_t state = 0; state < 5; state++)
        PUT(receipt, .receipt = {state}, .state = state, .node = ID('K'), .payer = ID('k'),
            .reward = 100u + state, .paid = 55);
    struct dsdn_reward_sum sum = dsdn_rewards_sum(rig.s, KEY_OF('K'), T(0));
    for (size_t i = 0; i < COUNT_OF(units); i++)
        assert_true(sum.stage[i].units == units[i] && sum.stage[i].cnt == 1u + !i);
    assert_true(sum.fine == 2 && sum.forfeited == 3 && sum.due_ms == T(9000000));
    assert_true(sum.earned == 4 && sum.paid_cnt == 5 && sum.paid_ms == 6);
    assert_true(sum.refused.units == 102 && sum.refusal == DSDN_UNMET(SELF_DEALING));
    EDIT(pot, 'K')->stage = DSDN_POT_UNSIGNED;
    for (uint32_t most = 5; most <= 7; most++) {
        sum = dsdn_rewards_owed(rig.s, KEY_OF('K'), T(0), most);
        assert_int_equal(sum.partial, most == 5);
        assert_int_equal(sum.stage[DSDN_REWARD_CLAIMED].cnt, most > 5);
        assert_true(!sum.stage[DSDN_REWARD_PAID].cnt && sum.refused.cnt == 1);
    }
    EDIT(node, 'K')->status = DSDN_NODE_CLOSED;
    assert_int_equal(dsdn_rewards_sum(rig.s, KEY_OF('K'), T(0)).refused.units, 7 + 10 + 102);
    EDIT(pot, 'K')->funds = 0;
    assert_int_equal(dsdn_rewards_sum(rig.s, KEY_OF('K'), T(0)).stage[DSDN_REWARD_UNCOLLECTED].cnt, 1);
}

static void a_transfer_between_payer_and_node_or_operator_is_suspicious(void **unused)
{
    static const uint8_t links[][3] = {
        {'K', 1, 1}, {2, 'K', 2}, {'k', 3, 3}, {4, 'k', 4}}; /* from, to, payer */
    (void)unused;
    rig_node('K', 'k');
    for (size_t i = 0; i < COUNT_OF(links); i++) {
        assert_null(dsdn_self_dealing_suspicion(rig.s, KEY_OF('K'), KEY_OF(links[i][2])));
        PUT(transfer_link, .from = ID(links[i][0]), .to = ID(links[i][1]));
        assert_string_equal(dsdn_self_dealing_suspicion(rig.s, KEY_OF('K'), KEY_OF(links[i][2])),
                            "large_transfer");
    }
    PUT(affinity, .low = ID(1), .high = ID('K'), .kinds = DSDN_AFFINE_SAME_OPERATOR);
    assert_string_equal(dsdn_self_dealing_suspicion(rig.s, KEY_OF('K'), KEY_OF(1)), "same_operator");
    PUT(transfer_link, .from = ID('k'), .to = ID(0));
    assert_null(dsdn_self_dealing_suspicion(rig.s, KEY_OF('K'), KEY_OF(0)));
}

static void the_allowance_refills_within_a_day(void **unused)
{
    static const struct {
        uint64_t full_ms, left;
        bool to_spare;
    } cases[] = {{T(-1), 864000, true},
                 {T(43199), 432010, true},
                 {T(43200), 432000, false},
                 {T(86399), 10, false},
                 {T(90000), 0, false}};
    (void)unused;
    rig_node('K', 'k');
    setting("gas_price_min", 1);
    setting("duty_gas", 864000);
    assert_int_equal(dsdn_gas_left(rig.s, KEY_OF('K')), 864000);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(allowance, .author = ID('K'), .full_ms = cases[i].full_ms);
        assert_int_equal(dsdn_gas_left(rig.s, KEY_OF('K')), cases[i].left);
        assert_int_equal(dsdn_gas_to_spare(rig.s, KEY_OF('K')), cases[i].to_spare);
    }
    setting("gas_price_min", 0);
    assert_true(dsdn_gas_left(rig.s, KEY_OF('K')) == UINT64_MAX && dsdn_gas_to_spare(rig.s, KEY_OF('K')));
}

/* ---- the ledger and committees ---- */

static void every_sum_of_promises_and_delegations_is_audited(void **unused)
{
    (void)unused;
    PUT(delegation_pool, .validator = ID('V'), .bonded = 5, .bonded_shares = 5, .leaving = 3,
        .leaving_shares = 3, .pending = 2, .delegators = 1);
    PUT(delegation, .delegator = ID('D'), .validator = ID('V'), .shares = 5, .pending = 2);
    PUT(undelegation, .delegator = ID('D'), .validator = ID('V'), .shares = 3);
    struct dsdn_row_supply *supply = dsdn_supply_edit(rig.s, 0);
    struct dsdn_row_delegation_pool *pool = EDIT(delegation_pool, 'V');
    supply->delegated = 10;
    supply->issued += 10;
    supply->burned = 4;
    supply->minted = supply->issued + 4;
    uint64_t *const columns[] = {&supply->held,      &supply->shared,
                                 &supply->delegated, &supply->minted,
                                 &pool->bonded,      &pool->bonded_shares,
                                 &pool->leaving,     &pool->leaving_shares,
                                 &pool->delegators,  &dsdn_delegation_edit(rig.s, 0)->pending};
    for (size_t i = 0; i < COUNT_OF(columns); i++) {
        assert_true(dsdn_supply_sound(rig.s));
        ++*columns[i];
        assert_false(dsdn_supply_sound(rig.s));
        --*columns[i];
    }
    supply->delegated--;
    assert_false(dsdn_supply_sound(rig.s));
    supply->delegated++;
    PUT(account, .account = ID('A'), .balance = UINT64_MAX);
    PUT(account, .account = ID('B'), .balance = 1);
    assert_false(dsdn_supply_sound(rig.s));
}

static void withdrawals_are_listed_in_wall_time_up_to_a_limit(void **unused)
{
    struct dsdn_withdrawal listed[2] = {{.units = 0}};
    (void)unused;
    PUT(unbonding, .beneficiary = ID('K'), .staker = ID('k'), .due = BE64(T(9)), .amount = 1);
    PUT(unbonding, .beneficiary = ID('K'), .staker = ID('k'), .due = BE64(T(5)), .amount = 2);
    PUT(unbonding, .beneficiary = ID('K'), .staker = ID('l'), .due = BE64(T(1)), .amount = 3);
    assert_int_equal(dsdn_chain_withdrawals(rig.s, KEY_OF('K'), KEY_OF('k'), listed, 1), 2);
    assert_true(listed[0].due_ms == T(65) && listed[0].units == 2 && listed[1].units == 0);
}

static void only_proven_faults_of_a_member_count_as_losses(void **unused)
{
    (void)unused;
    PUT(dispute, .dispute = {1}, .kind = DSDN_DISPUTE_BATCHES, .result = 1, .member = ID('M'), .slashed = 1);
    PUT(dispute, .dispute = {2}, .kind = DSDN_DISPUTE_SIGNERS, .result = 1, .validator = ID('M'),
        .slashed = 2);
    PUT(dispute, .dispute = {3}, .kind = DSDN_DISPUTE_MISSING, .result = 1, .member = ID('M'), .slashed = 4);
    PUT(dispute, .dispute = {4}, .kind = DSDN_DISPUTE_PARTIAL, .result = 2, .member = ID('M'), .slashed = 8);
    PUT(dispute, .dispute = {5}, .kind = DSDN_DISPUTE_PARTIAL, .result = 1, .opener = ID('M'), .slashed = 16);
    struct dsdn_dispute_losses losses = dsdn_dispute_losses(rig.s, KEY_OF('M'));
    assert_true(losses.cnt == 2 && losses.units == 3);
}

static void only_a_running_ceremony_of_the_next_epoch_forms_a_committee(void **unused)
{
    (void)unused;
    for (uint8_t epoch = 0; epoch < 2; epoch++) {
        PUT(ceremony, .epoch = epoch, .state = DSDN_CEREMONY_DONE);
        assert_int_equal(dsdn_epoch_status(rig.s, T(0)).phase,
                         epoch ? DSDN_EPOCH_FORMING : DSDN_EPOCH_RUNNING);
        PUT(ceremony, .epoch = epoch, .state = DSDN_CEREMONY_FAILED);
        assert_int_equal(dsdn_epoch_status(rig.s, T(0)).phase, DSDN_EPOCH_RUNNING);
    }
}

static void the_latest_height_is_the_sequence_without_a_primary(void **unused)
{
    (void)unused;
    rig_head()->origin_height = 7;
    rig_head()->sequence = 9;
    for (uint8_t primary = 0; primary < 2; primary++) {
        rig_head()->has_primary = primary;
        assert_int_equal(dsdn_height_latest(rig.s), primary ? 7 : 9);
    }
}

/* ---- work and markets ---- */

static void a_workload_depends_on_the_nodes_that_may_have_to_defend_it(void **unused)
{
    static const struct {
        uint8_t major, state, agreeing, lost;
        uint64_t until_ms;
        const char *nodes;
    } cases[] = {{3, DSDN_WORK_ASSIGNED, 0, 0, 0, "LM"},       {2, DSDN_WORK_ASSIGNED, 0, 0, 0, ""},
                 {3, DSDN_WORK_DONE, 6, 0, T(-60) + 1, "KLM"}, {3, DSDN_WORK_DONE, 6, 0, T(-60), ""},
                 {3, DSDN_WORK_DONE, 4, 0, T(0), "KM"},        {3, DSDN_WORK_DONE, 6, 5, T(0), "L"}};
    struct dsdn_row_workload w = {
        .workload = ID('W'), .replicas = 3, .node = ID('K'), .second = ID('L'), .third = ID('M')};
    (void)unused;
    assert_false(dsdn_work_depends_on(rig.s, &w, KEY_OF('K')));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        rig_head()->version = DSDN_PROTOCOL(cases[i].major, 0, 0);
        w.state = cases[i].state;
        PUT(execution, .workload = ID('W'), .agreeing = cases[i].agreeing, .lost = cases[i].lost,
            .until_ms = cases[i].until_ms);
        for (uint8_t node = 'K'; node <= 'N'; node++)
            assert_int_equal(dsdn_work_depends_on(rig.s, &w, KEY_OF(node)),
                             strchr(cases[i].nodes, node) != NULL);
    }
}

static void a_keeper_fetches_once_and_keeps_while_the_result_can_be_refuted(void **unused)
{
    struct dsdn_row_matrix_task task = {
        .workload = ID('W'), .held = 1, .keepers = ID('K'), .keepers_len = 64};
    (void)unused;
    memset(task.keepers + 32, 'L', 32);
    for (uint8_t open = 0; open < 2; open++) {
        task.stage = open ? DSDN_MATRIX_COPYING : DSDN_MATRIX_HELD;
        PUT(execution, .workload = ID('W'), .until_ms = open ? T(9) : 0);
        for (uint8_t node = 'K'; node <= 'M'; node++) {
            assert_int_equal(dsdn_matrix_keeper_due(&task, KEY_OF(node)), open && node == 'L');
            assert_int_equal(dsdn_matrix_keeps(rig.s, &task, KEY_OF(node)), open && node != 'M');
        }
    }
}

static void any_minimum_or_a_mining_reward_makes_attestation_worthwhile(void **unused)
{
    static const char *const names[] = {"worker_score_min", "worker_vram_mb_min", "worker_mflops_min",
                                        "miner_bps"};
    (void)unused;
    for (size_t set = 0; set <= COUNT_OF(names); set++) {
        for (size_t i = 0; i < COUNT_OF(names); i++) setting(names[i], i == set);
        rig_head()->version = DSDN_PROTOCOL(4, 0, 0);
        assert_false(dsdn_attestation_wanted(rig.s));
        rig_head()->version = DSDN_PROTOCOL(5, 0, 0);
        assert_int_equal(dsdn_attestation_wanted(rig.s), set < COUNT_OF(names));
    }
}

static void a_changed_mining_weight_waits_for_the_retry_period(void **unused)
{
    static const struct {
        uint64_t until_ms, difference, submitted_ms;
        bool due;
    } cases[] = {{T(9), 0, T(-10), false},           {T(8), 0, T(0), true},        {T(10), 0, T(0), true},
                 {T(9), (uint64_t)-1, T(-10), true}, {T(9), 1, T(-10) + 1, false}, {T(9), 1, T(-10), true}};
    uint64_t weight;
    (void)unused;
    setting("miner_bps", 1);
    setting("bench_retry_ms", 10000);
    PUT(worker, .node = ID('K'), .on_ring = 1);
    PUT(device, .node = ID('K'), .passed_until_ms = T(9), .passed_side = 1024, .history = 1);
    assert_true(dsdn_miner_weight_due(rig.s, KEY_OF('K'), T(0), &weight));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        PUT(miner, .node = ID('K'), .weight = weight + cases[i].difference, .until_ms = cases[i].until_ms,
            .submitted_ms = cases[i].submitted_ms);
        assert_int_equal(dsdn_miner_weight_due(rig.s, KEY_OF('K'), T(0), &weight), cases[i].due);
    }
    assert_false(dsdn_miner_weight_due(rig.s, KEY_OF('K'), T(9), &weight));
    setting("miner_bps", 0);
    assert_false(dsdn_miner_weight_due(rig.s, KEY_OF('K'), T(0), &weight));
}

static void a_simulated_block_hides_nothing(void **unused)
{
    const struct dsdn_view host = VIEW_OF("example.org");
    (void)unused;
    assert_false(dsdn_host_blocked(rig.s, host));
    for (uint8_t simulated = 0; simulated < 2; simulated++) {
        struct dsdn_row_block block = {.simulated = simulated, .until_ms = T(9)};
        dsdn_block_entry_of_hash(KEY_OF('H'), block.entry);
        rig_put(dsdn_TABLE_block, &block);
        dsdn_block_entry_of_host(host, block.entry);
        rig_put(dsdn_TABLE_block, &block);
        assert_int_equal(dsdn_hash_blocked(rig.s, KEY_OF('H')), !simulated);
        assert_int_equal(dsdn_host_blocked(rig.s, host), !simulated);
        assert_false(dsdn_hash_blocked(rig.s, KEY_OF('I')));
    }
}

/* The first byte of each key. */
static const char *keys_of(struct dsdn_walk *w)
{
    static char keys[8];
    size_t cnt = 0;
    for (uint32_t row; cnt + 1 < sizeof keys && (row = dsdn_walk_next(w)) != DSDN_NO_ROW;)
        keys[cnt++] = *(const char *)dsdn_row_at(w->table, row, w->table->desc->row_size);
    keys[cnt] = 0;
    return keys;
}

static void each_walk_uses_its_own_column(void **unused)
{
    static const struct {
        void (*begin)(struct dsdn_walk *, const struct dsdn_state *, const uint8_t[32]);
        const char *keys;
    } walks[] = {{dsdn_games_of_node, "a"},     {dsdn_games_of_challenger, "b"},
                 {dsdn_work_of_node, "a"},      {dsdn_work_of_submitter, "b"},
                 {dsdn_contracts_of_node, "a"}, {dsdn_contracts_of_buyer, "b"},
                 {dsdn_quotes_of_owner, "a"},   {dsdn_receipts_by_node, "cba"}};
    struct dsdn_walk w;
    (void)unused;
    for (uint8_t i = 0; i < 3; i++) {
        uint8_t key = 'a' + i, node = 'K' + i, other = 'J' + i;
        PUT(game, .game = {key}, .node = ID(node), .challenger = ID(other));
        PUT(workload, .workload = {key}, .node = ID(node), .submitter = ID(other));
        PUT(contract, .contract = {key}, .node = ID(node), .buyer = ID(other));
        PUT(quote, .quote = {key}, .owner = ID(node), .shelf = 128 + 16 + 8 + i);
        PUT(receipt, .receipt = {key}, .node = ID('K'), .state = 2 - i);
        PUT(auction, .workload = {key}, .stage = i % 2);
    }
    PUT(receipt, .receipt = {'d'}, .node = ID('L'), .state = DSDN_RECEIPT_READY);
    for (size_t i = 0; i < COUNT_OF(walks); i++) {
        walks[i].begin(&w, rig.s, KEY_OF('K'));
        assert_string_equal(keys_of(&w), walks[i].keys);
    }
    dsdn_receipts_from(&w, rig.s, KEY_OF('K'), DSDN_RECEIPT_SIGNED);
    assert_string_equal(keys_of(&w), "ba");
    dsdn_quotes_of_side(&w, rig.s, DSDN_QUOTE_ORDER, true, DSDN_TIER_GOLD, 24);
    assert_string_equal(keys_of(&w), "b");
    dsdn_auctions_open(&w, rig.s);
    assert_string_equal(keys_of(&w), "ac");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        VIEW_TEST(a_lease_predicts_its_arrears_and_its_end),
        VIEW_TEST(a_prediction_follows_the_price_and_rounds_against_the_owner),
        VIEW_TEST(a_quote_covers_the_declared_bytes_and_the_deposit),
        VIEW_TEST(a_chunk_is_gone_since_its_earliest_cause),
        VIEW_TEST(rewards_are_summed_by_stage_up_to_a_limit),
        VIEW_TEST(a_transfer_between_payer_and_node_or_operator_is_suspicious),
        VIEW_TEST(the_allowance_refills_within_a_day),
        VIEW_TEST(every_sum_of_promises_and_delegations_is_audited),
        VIEW_TEST(withdrawals_are_listed_in_wall_time_up_to_a_limit),
        VIEW_TEST(only_proven_faults_of_a_member_count_as_losses),
        VIEW_TEST(only_a_running_ceremony_of_the_next_epoch_forms_a_committee),
        VIEW_TEST(the_latest_height_is_the_sequence_without_a_primary),
        VIEW_TEST(a_workload_depends_on_the_nodes_that_may_have_to_defend_it),
        VIEW_TEST(a_keeper_fetches_once_and_keeps_while_the_result_can_be_refuted),
        VIEW_TEST(any_minimum_or_a_mining_reward_makes_attestation_worthwhile),
        VIEW_TEST(a_changed_mining_weight_waits_for_the_retry_period),
        VIEW_TEST(a_simulated_block_hides_nothing),
        VIEW_TEST(each_walk_uses_its_own_column),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

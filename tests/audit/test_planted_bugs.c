/* link: --wrap=dsdn_issuance --wrap=dsdn_rewards_mint --wrap=dsdn_fire_subsidy_due --wrap=dsdn_units_free
   --wrap=dsdn_units_undelegate --wrap=dsdn_units_move --wrap=dsdn_deadline_set --wrap=dsdn_parameter_bounds
   --wrap=dsdn_reduce_transfer --wrap=clock_ticks */
/* Bugs in the reducers, which --verify must name with their batch.  All but the last conserve the supply.
 * Then single wrong columns, for the equations that those bugs do not reach. */
#include "tests/audit/commands/rig.h"

#include "products/audit/decide/invariants.h"
#include "net/clock.h"
#include "roles/book/queries.h"
#include "roles/chain/effects.h"
#include "roles/chain/ledger.h"
#include "roles/economy/economy.h"
#include "roles/fixture/fixture.h"
#include "roles/governance/queries.h"
#include "roles/invariants.h"
#include "roles/invariants/equations.h"
#include "roles/system/bounds.h"
#include "statemachine/replay.h"
#include "tests/support/fail_call.h"

/* Progress is reported after every batch. */
INSTEAD(uint64_t, clock_ticks, (void))
{
    static _Atomic uint64_t now;
    now += DEFAULT_TICK_MS;
    return now;
}

/* ---- the bugs ---- */

static enum bug {
    NO_BUG,
    OVERDRAWS_POOL,
    RAISES_POOL_OVER_CAP,
    REWARD_FROM_NO_POOL,
    REWARD_FROM_SUBSIDY_POOL,
    SUBSIDY_FROM_REWARD_POOL,
    OVERDRAWS_SUBSIDY_POOL,
    LEAVER_PAID_FROM_BONDED,
    WITHDRAWAL_UNCOUNTED,
    WITHDRAWAL_NEVER_DUE,
    DEPOSIT_FROM_RENT,
    CONTRACT_REFUNDS_MORE,
    LENDS_A_UNIT,
} bug;
static uint64_t first_struck; /* the batch */

static bool strikes(enum bug which, const struct dsdn_state *s)
{
    if (bug == which) first_struck = dsdn_smaller(first_struck, dsdn_head(s)->sequence);
    return bug == which;
}

INSTEAD(uint64_t, dsdn_issuance, (const struct dsdn_context *c, uint64_t power, uint64_t window_ms))
{
    return __real_dsdn_issuance(c, power, window_ms) + strikes(OVERDRAWS_POOL, c->state);
}

INSTEAD(dsdn_outcome, dsdn_parameter_bounds,
        (const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value))
{
    return bug == RAISES_POOL_OVER_CAP ? DSDN_OUTCOME_OK : __real_dsdn_parameter_bounds(s, parameter, value);
}

INSTEAD(void, dsdn_rewards_mint, (struct dsdn_context * c, uint64_t *promise, uint64_t units))
{
    __real_dsdn_rewards_mint(c, promise, units);
    if (!strikes(REWARD_FROM_NO_POOL, c->state) && !strikes(REWARD_FROM_SUBSIDY_POOL, c->state)) return;
    dsdn_economy_row(c->state)->rewards_minted -= units;
    if (bug == REWARD_FROM_SUBSIDY_POOL) dsdn_economy_row(c->state)->subsidy_minted += units;
}

static void pay_whole_subsidy_pool(struct dsdn_state *s, const uint8_t node[32])
{
    struct dsdn_row_service *service = dsdn_service_edit(s, dsdn_service_find(s, node));
    const uint64_t units = dsdn_whole(DSDN_SETTING(s, subsidy_pool));
    uint64_t purse = 0;
    dsdn_units_mint(s, &purse, units);
    dsdn_units_free(s, &purse, service->payee, units, DSDN_MOVE_subsidy);
    dsdn_economy_row(s)->subsidy_minted += units;
    service->paid += units;
}

INSTEAD(void, dsdn_fire_subsidy_due, (struct dsdn_context * c, const uint8_t subject[72]))
{
    __real_dsdn_fire_subsidy_due(c, subject);
    if (strikes(OVERDRAWS_SUBSIDY_POOL, c->state)) pay_whole_subsidy_pool(c->state, subject);
    if (!strikes(SUBSIDY_FROM_REWARD_POOL, c->state)) return;
    struct dsdn_row_economy *economy = dsdn_economy_row(c->state);
    economy->rewards_minted += economy->subsidy_minted;
    economy->subsidy_minted = 0;
}

INSTEAD(void, dsdn_units_undelegate,
        (struct dsdn_state * s, uint64_t *pot, const uint8_t account[32], uint64_t units))
{
    struct dsdn_row_delegation_pool *pool = dsdn_delegation_pool_edit(s, 0);
    if (pot == &pool->leaving && strikes(LEAVER_PAID_FROM_BONDED, s)) pot = &pool->bonded;
    __real_dsdn_units_undelegate(s, pot, account, units);
}

INSTEAD(void, dsdn_units_move,
        (struct dsdn_state * s, struct dsdn_purse from, struct dsdn_purse to, uint64_t units,
         enum dsdn_move_reason reason))
{
    if (reason == DSDN_MOVE_withdrawal && strikes(WITHDRAWAL_UNCOUNTED, s)) from.sum = NULL;
    __real_dsdn_units_move(s, from, to, units, reason);
}

INSTEAD(void, dsdn_deadline_set,
        (struct dsdn_context * c, enum dsdn_clock clock, uint64_t due, uint16_t kind, const void *subject,
         uint32_t len))
{
    if (kind != DSDN_DEADLINE_unbonding_end || !strikes(WITHDRAWAL_NEVER_DUE, c->state))
        __real_dsdn_deadline_set(c, clock, due, kind, subject, len);
}

INSTEAD(void, dsdn_units_free,
        (struct dsdn_state * s, uint64_t *promise, const uint8_t account[32], uint64_t units,
         enum dsdn_move_reason reason))
{
    const uint32_t lease = dsdn_lease_find(s, account);
    if (lease != DSDN_NO_ROW && promise == &dsdn_lease_at(s, lease)->deposits &&
        dsdn_lease_at(s, lease)->funds >= units && strikes(DEPOSIT_FROM_RENT, s))
        promise = &dsdn_lease_edit(s, lease)->funds;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_contract].row_end; row++)
        if (promise == &dsdn_contract_at(s, row)->escrow && !dsdn_contract_at(s, row)->state)
            units += strikes(CONTRACT_REFUNDS_MORE, s);
    __real_dsdn_units_free(s, promise, account, units, reason);
}

/* The second transfer takes back what the first has created. */
INSTEAD(dsdn_outcome, dsdn_reduce_transfer, (struct dsdn_context * c, const struct dsdn_ev_transfer *e))
{
    if (strikes(LENDS_A_UNIT, c->state))
        dsdn_account_edit(c->state, dsdn_account_find(c->state, c->author))->balance +=
            c->nonce == 1 ? 1 : UINT64_MAX;
    return __real_dsdn_reduce_transfer(c, e);
}

/* ---- the audits ---- */

#define VERIFYING(source, ...) SIGNED(source, .verify = true, .json = true, .quiet = true, __VA_ARGS__)

static void names(uint64_t batch, const char *invariant, const char *why)
{
    size_t i, broken = 0;
    json_t *entry;
    has_string("error.code", "INVARIANT");
    has_number("error.position.seq", batch);
    has_string("assurance", "none");
    says(formatted("\"batch %u breaks the invariant \\\"%s\\\": %s", (unsigned)batch, invariant, why));
    json_array_foreach(member("invariants"), i, entry)
    {
        if (json_is_true(json_object_get(entry, "holds"))) continue;
        assert_string_equal(json_string_value(json_object_get(entry, "name")), invariant);
        broken++;
    }
    assert_int_equal(broken, 1);
}

static void a_payment_from_the_wrong_pot_is_named(void **state)
{
    static const struct {
        enum bug bug;
        const char *fixture, *invariant, *why;
    } rows[] = {
        {SUBSIDY_FROM_REWARD_POOL, FIXTURE("v4-subsidy-proof"), "minting",
         "the tokens minted from reward_pool"},
        {OVERDRAWS_SUBSIDY_POOL, FIXTURE("v4-subsidy-proof"), "minting",
         "the tokens minted from subsidy_pool"},
        {LEAVER_PAID_FROM_BONDED, FIXTURE("v4-delegation"), "pools", "a pool has tokens without shares"},
        {WITHDRAWAL_UNCOUNTED, FIXTURE("unbonding-paid"), "stakes", "a stake's unbonding tokens"},
        {WITHDRAWAL_NEVER_DUE, FIXTURE("unbonding-paid"), "stakes", "the withdrawals and their deadlines"},
        {DEPOSIT_FROM_RENT, FIXTURE("v6-deposits"), "escrows", "a lease's deposits"},
        {CONTRACT_REFUNDS_MORE, FIXTURE("v5-book"), "escrows", "a contract does not hold its price"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        bug = NO_BUG;
        succeeds(audit_export, ON(rows[i].fixture, .output = "story", .force = true));
        succeeds(audit_replay, VERIFYING("story"));
        bug = rows[i].bug;
        first_struck = UINT64_MAX;
        fails(audit_replay, VERIFYING("story"), DSDN_E_INVARIANT, rows[i].why);
        names(first_struck, rows[i].invariant, rows[i].why);
    }
}

/* Batch 3 mints the whole reward pool.  The pool is doubled from batch 4 on, which hides an overdraft, and
 * from batch 6 on it is less than it has minted.  Batch 4 also has the second transfer.  Checkpoints follow
 * even batches. */
#define TRANSFER "event Transfer {\"to\": \"$vera\", \"amount\": \"1t\", \"max_fee\": \"2t\"}\n"
static const char minting[] =
    "title t\nwhy w\nprotocol 7.0.0\nlevel 1\nkeys vera fay ada\nvalidators vera\nfounders 1 of fay\naccount ada 100\n"
    "parameter attest_every 2\nparameter duty_ms 1000\nparameter issue_model 1\nparameter reward_years 0\n"
    "parameter reward_pool 1000\nparameter subsidy_pool 5000\nparameter supply_cap 100000000000000\n"
    "defaults ParamChanged {\"key\": \"reward_pool\"}\n"
    "batch time=0s\nbundle author=fay nonce=1\n"
    "event ParamChanged {\"old_value\": 1000, \"new_value\": 2000, \"effective\": 4}\n"
    "batch time=0s\n"
    "batch time=0s\nbundle author=vera nonce=1\nevent ValidatorReported {\"window_end\": \"1767225601000\"}\n"
    "batch time=2s\nbundle author=ada nonce=1\n" TRANSFER "batch\nbundle author=ada nonce=2\n" TRANSFER
    "batch\nbundle author=fay nonce=2\n"
    "event ParamChanged {\"old_value\": 2000, \"new_value\": 1, \"effective\": 6}\n"
    "batch\nbatch\nbundle author=fay nonce=3\n"
    "event ParamChanged gives=SUPPLY_CAP {\"old_value\": 1, \"new_value\": 100000000000000, \"effective\": 8}\n"
    "batch\nbatch\n";

static char last_root[65];

enum mode { ONE_PASS, PIPE, PERIOD, FROM_CHECKPOINT, RESUMED, RANGES, SHARDS, MODES };

static int audit_in_shards(void)
{
    enum { TASKS = 6 };
    succeeds(audit_shard, OPTIONS(.arguments = {{"plan", "minting"}, 2}, .shards = TASKS,
                                  .checkpoints = "kept", .output = "plan", .force = true));
    for (unsigned task = 0; task < TASKS; task++)
        run(audit_shard, OPTIONS(.arguments = {{"run", "plan", formatted("%u", task)}, 3}, .force = true));
    return run(audit_shard,
               OPTIONS(.arguments = {{"merge", "plan"}, 2}, .json = true, .require = "authorised"));
}

/* Some modes begin before batch `next`, which is odd. */
static int audit_minting(enum mode mode, unsigned next)
{
    char from[64];
    snprintf(from, sizeof from, "checkpoint:kept/%012u.checkpoint", next - 1);
    switch (mode) {
    case PIPE: return run(audit_replay, VERIFYING(piped("minting")));
    case PERIOD: return run(audit_replay, VERIFYING("minting", .from = "seq:8"));
    case FROM_CHECKPOINT:
        return run(audit_replay, VERIFYING("minting", .from = from, .expect_root = last_root));
    case RANGES: return run(audit_replay, VERIFYING("minting", .checkpoints = "kept", .jobs = 6));
    case SHARDS: return audit_in_shards();
    case RESUMED:
        stop_after = next;
        fails(audit_replay, VERIFYING("minting", .quiet = false, .state = "saved"), DSDN_E_INTERRUPTED, "");
        return run(audit_replay, VERIFYING("minting", .resume = true, .state = "saved"));
    default: return run(audit_replay, VERIFYING("minting"));
    }
}

static void a_pool_may_be_lowered_below_what_it_has_minted(void **state)
{
    (void)state;
    bug = NO_BUG;
    for (enum mode mode = 0; mode < MODES; mode++) {
        if (audit_minting(mode, 7)) fail_msg("mode %d: %s", mode, last.error.message);
        says("+ 0.00001 minted");
    }
}

static void every_mode_names_the_batch_even_if_the_next_hides_it(void **state)
{
    static const struct {
        enum bug bug;
        unsigned batch;
        const char *invariant, *why;
    } rows[] = {
        {OVERDRAWS_POOL, 3, "minting",
         "the tokens minted from reward_pool went from 0 to 0.00001001, and it allows 0.00001"},
        {RAISES_POOL_OVER_CAP, 8, "minting", "the genesis supply and both pools exceed supply_cap"},
        {REWARD_FROM_NO_POOL, 3, "minting", "the minted tokens are not those"},
        {REWARD_FROM_SUBSIDY_POOL, 3, "minting", "the subsidies of the nodes"},
        {LENDS_A_UNIT, 3, "supply", "the balances do not add up"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++)
        for (enum mode mode = 0; mode < MODES; mode++) {
            bug = rows[i].bug;
            if (audit_minting(mode, 3) != DSDN_E_INVARIANT)
                fail_msg("bug %d, mode %d: %s", bug, mode, last.error.message);
            names(rows[i].batch, rows[i].invariant, rows[i].why);
        }
}

static void a_network_that_cannot_mint_may_have_any_supply(void **state)
{
    (void)state;
    make_story("rich", "title t\nwhy w\nprotocol 7.0.0\nlevel 1\nkeys ada\naccount ada 100000000000\n",
               "batch\n");
    succeeds(audit_replay, VERIFYING("rich"));
}

/* ---- one wrong column ---- */

/* X(name, story, invariant, table, which rows `r`, what goes wrong in one, part of the message) */
/* clang-format off */
#define SLIPS(X) \
    X(balance, "supply", supply, account, true, r->balance++, "the balances") \
    X(stake, "unbonding-paid", supply, stake, true, r->amount++, "the stakes") \
    X(withdrawal, "unbonding-paid", supply, unbonding, true, r->amount++, "the withdrawals") \
    X(pool, "v4-delegation", supply, delegation_pool, true, r->leaving++, "the delegation pools") \
    X(rent, "v6-deposits", supply, lease, true, r->funds++, "the escrows") \
    X(treasury, "supply", supply, supply, true, r->treasury++, "do not add up to the supply") \
    X(gift, "supply", supply, supply, true, (r->treasury++, r->issued++), "is not") \
    X(node_replicas, "v6-deposits", replicas, node, true, r->replica_cnt++, "but nodes count") \
    X(chunk_replicas, "v6-deposits", replicas, chunk, true, r->suspects_cnt++, "but nodes count") \
    X(early_burn, "supply", minting, supply, true, r->burned++, "before protocol 4.0.0") \
    X(claims, "v4-subsidy-proof", minting, economy, true, r->claims_unpaid++, "the unpaid claims") \
    X(shares, "v4-delegation", pools, delegation, true, r->shares++, "shares are not those of its delegations") \
    X(leaving, "v4-delegation", pools, undelegation, true, r->shares++, "leaving shares") \
    X(pending, "v4-delegation", pools, delegation_pool, true, r->pending++, "pending tokens") \
    X(delegators, "v4-delegation", pools, delegation_pool, true, r->delegators++, "miscounts its delegators") \
    X(unbacked, "v4-delegation", pools, delegation_pool, r->bonded_shares, r->bonded = 0, "too few for its shares") \
    X(other_joiner, "v4-delegation", pools, delegation, r->pending, r->delegator[0]++, "the pending delegations") \
    X(other_leaver, "v4-delegation", pools, undelegation, true, r->delegator[0]++, "the undelegations and") \
    X(withdrawals, "unbonding-paid", stakes, stake, true, r->unbonding_cnt++, "miscounts its withdrawals") \
    X(poor_order, "v5-quote-cancelled", escrows, quote, r->side == DSDN_QUOTE_ORDER, r->escrow--, "an order does not") \
    X(rich_quote, "v5-quote-cancelled", escrows, quote, true, r->escrow++, "an order does not") \
    X(other_quote, "v5-quote-cancelled", escrows, quote, true, r->quote[0]++, "the offers and orders") \
    X(rich_contract, "v5-book", escrows, contract, true, r->escrow += r->price * r->slots * r->hours + 1, "a contract") \
    X(object_deposit, "v6-deposits", escrows, object, true, r->deposit++, "a lease's deposits") \
    X(chunk_deposit, "v6-deposits", escrows, chunk, true, r->deposit++, "a lease's deposits") \
    X(unlocked, "v4-governance-modes", escrows, proposal, r->unlocked, r->deposit++, "keeps its deposit") \
    X(vetoed, "v4-governance-modes", escrows, proposal, r->status == DSDN_PROPOSAL_VETOED, r->deposit++, "keeps its deposit")
/* clang-format on */

struct slip {
    const char *name, *story, *why;
    /* Writes what the invariant says of the changed row, and restores it.  False: it is of another kind. */
    bool (*applies)(const struct dsdn_state *s, const struct dsdn_genesis *genesis, uint32_t row,
                    char *detail);
    uint32_t table;
    unsigned tried;
    struct dsdn_genesis genesis;
};

#define X(name, story, invariant, table, condition, change, why)                                             \
    static bool slip_##name(const struct dsdn_state *s, const struct dsdn_genesis *genesis, uint32_t row,    \
                            char *detail)                                                                    \
    {                                                                                                        \
        struct dsdn_row_##table *r = (struct dsdn_row_##table *)dsdn_##table##_at(s, row), sound = *r;       \
        if (!(condition)) return false;                                                                      \
        change;                                                                                              \
        const bool holds = dsdn_invariants[DSDN_INVARIANT_##invariant].holds(s, &genesis->event, detail,     \
                                                                             INVARIANT_DETAIL_CAP);          \
        if (holds) *detail = 0;                                                                              \
        *r = sound;                                                                                          \
        return true;                                                                                         \
    }
SLIPS(X)
#undef X

static int try_each_row(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                        const struct dsdn_record *record, struct dsdn_error *error)
{
    struct slip *slip = self;
    const struct dsdn_state *s = dsdn_engine_state(engine);
    const struct dsdn_table *t = &s->tables[slip->table];
    (void)batch;
    for (uint32_t row = 0; row < t->row_end; row++) {
        char detail[INVARIANT_DETAIL_CAP] = "";
        if (!dsdn_table_live(t, row) || !slip->applies(s, &slip->genesis, row, detail)) continue;
        slip->tried++;
        if (!strstr(detail, slip->why))
            return dsdn_fail(error, DSDN_E_INVARIANT, "batch %u gives \"%s\"", (unsigned)record->sequence,
                             detail);
    }
    return DSDN_OK;
}

static void one_wrong_column_breaks_its_invariant(void **state)
{
#define X(id, fixture, invariant, rows, condition, change, part)                                             \
    {.name = #id, .story = FIXTURE(fixture), .why = part, .applies = slip_##id, .table = dsdn_TABLE_##rows},
    struct slip slips[] = {SLIPS(X)};
#undef X
    (void)state;
    bug = NO_BUG;
    for (struct slip *slip = slips; slip < slips + COUNT(slips); slip++) {
        const struct dsdn_replay_options options = {
            .skip = DSDN_CHECK_ALL, .applied = try_each_row, .self = slip};
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_replay_result result;
        struct dsdn_source *source;
        struct dsdn_engine *engine;
        assert_int_equal(dsdn_fixture_source_open(&dsdn_catalogue, slip->story, &source, NULL), DSDN_OK);
        const struct dsdn_view genesis = source->genesis;
        assert_int_equal(dsdn_genesis_decode(&slip->genesis, genesis.bytes, genesis.len, NULL), DSDN_OK);
        assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, NULL), DSDN_OK);
        assert_int_equal(dsdn_engine_genesis(engine, genesis.bytes, genesis.len, NULL), DSDN_OK);
        if (dsdn_replay(engine, source, &options, &result, &error))
            fail_msg("%s: %s", slip->name, error.message);
        if (!slip->tried) fail_msg("%s: the story has no such row", slip->name);
        dsdn_engine_free(engine);
        dsdn_genesis_free(&slip->genesis);
        dsdn_source_close(source);
    }
}

static int set_up(void **state)
{
    if (rig_open(state)) return -1;
    make_story("minting", minting, "");
    succeeds(audit_replay, VERIFYING("minting", .keep_checkpoints = "kept"));
    snprintf(last_root, sizeof last_root, "%s", json_string_value(member("root")));
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_payment_from_the_wrong_pot_is_named),
        cmocka_unit_test(a_pool_may_be_lowered_below_what_it_has_minted),
        cmocka_unit_test(every_mode_names_the_batch_even_if_the_next_hides_it),
        cmocka_unit_test(a_network_that_cannot_mint_may_have_any_supply),
        cmocka_unit_test(one_wrong_column_breaks_its_invariant),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests(tests, set_up, rig_close);
}

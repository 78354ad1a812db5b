/* test_governance.c: proposals on a network without founders, which is in Full mode.  The fixtures v4-governance-* cover the founders
 * and the other modes.  tests/support/chain_util.h checks the supply after every step, and that a rejected event changes nothing. */
#include "tests/support/chain_util.h"
#include "tests/support/random.h"

#include "roles/economy/queries.h"
#include "roles/governance/queries.h"
#include "views/reports/account.h"

enum { VOTE_MS = 10000, LOCK_MS = 5000, UNBONDING_MS = 60000, OUTAGE_MS = 300000, NOTICE = 20, STRANGER = 15 };
enum { YES = DSDN_VOTE_YES, AGAINST = DSDN_VOTE_NO, ABSTAIN = DSDN_VOTE_ABSTAIN, VETO = DSDN_VOTE_VETO };
#define DEPOSIT (1000 * TOKEN)
#define FUNDS   (10000 * TOKEN)

static struct chain chain;
static struct chain *const c = &chain;

/* Persons 1, 2, ... are validators with these powers, in base units; the list ends with 0.  The first seven have FUNDS.  `further`
 * validators of power 1 have made keys.  The fair clock is OUTAGE_MS behind, so that a rule that uses the wrong clock fails. */
static void open_with(const uint64_t *powers, uint32_t further)
{
    static struct dsdn_sign_key keys[PEOPLE];
    static struct dsdn_rec_validator_entry validators[400];
    static uint8_t made[400][32];
    struct chain_options o = {.version = 4,
                              .parameters = {{"clock_step_ms", 315360000000},
                                             {"lock_ms", LOCK_MS},
                                             {"max_validators", 1024},
                                             {"price_notice", NOTICE},
                                             {"proposal_threshold", 1},
                                             {"stake_min_validator", 1},
                                             {"unbonding_ms", UNBONDING_MS},
                                             {"vote_ms", VOTE_MS}},
                              .validators = validators};
    for (uint32_t i = 0; powers[i]; i++) {
        keys[i] = key_of((uint8_t)(i + 1));
        validators[o.validator_cnt++] = (struct dsdn_rec_validator_entry){.id = keys[i].public_key, .stake = {0, powers[i]}};
        if (i < 7) o.allocations[i] = (struct dsdn_rec_allocation){.account = keys[i].public_key, .amount = {0, FUNDS}};
    }
    for (uint32_t i = 0; i < further; i++) {
        made_key(i, made[i]);
        validators[o.validator_cnt++] = (struct dsdn_rec_validator_entry){.id = made[i], .stake = {0, 1}};
    }
    chain_open(c, &o);
    chain_set(c, "row_fee", 0);
    dsdn_sys_head_edit(chain_state(c), 0)->outage_ms = OUTAGE_MS;
    dsdn_state_settle(chain_state(c));
}
#define OPEN(...) open_with((const uint64_t[]){__VA_ARGS__, 0}, 0)

static int close_chain(void **unused)
{
    (void)unused;
    chain_close(c);
    return 0;
}

static struct dsdn_view text(const char *s)
{
    return (struct dsdn_view){(const uint8_t *)s, strlen(s)};
}

static void pass_time(uint64_t ms)
{
    chain_at(c, c->time_ms + ms);
}

static uint32_t rows(uint32_t table)
{
    return chain_state(c)->tables[table].live_cnt;
}

static uint64_t last_number(void)
{
    return dsdn_governance_at(chain_state(c), dsdn_governance_find(chain_state(c), "\0"))->proposals;
}

static const struct dsdn_row_proposal *last(void)
{
    return dsdn_proposal_of(chain_state(c), last_number());
}

/* The payload is valid until the next call. */
static struct dsdn_proposed action_of(uint32_t event, const void *fields)
{
    static uint8_t payload[255];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint32_t len;
    assert_int_equal(dsdn_event_encode(desc, desc->version, fields, payload, sizeof payload, &len, NULL), 0);
    return (struct dsdn_proposed){desc->type, desc->version, {payload, len}};
}

static dsdn_outcome propose_raw(int person, struct dsdn_proposed action)
{
    struct dsdn_ev_proposal_submitted e = {action.type, action.version, action.payload, text("title"), text("description")};
    return chain_event(c, person, dsdn_EVENT_proposal_submitted, &e);
}

static dsdn_outcome propose(int person, uint32_t event, const void *fields)
{
    return propose_raw(person, action_of(event, fields));
}

static dsdn_outcome propose_text(int person)
{
    return propose_raw(person, (struct dsdn_proposed){.payload = text("")});
}

static dsdn_outcome vote(int person, uint8_t choice)
{
    return chain_event(c, person, dsdn_EVENT_vote_cast, &(struct dsdn_ev_vote_cast){last_number(), choice});
}

static struct dsdn_ev_param_changed change(const char *name, int64_t value)
{
    uint32_t index = (uint32_t)(dsdn_parameter_find(name, strlen(name)) - dsdn_parameters);
    return (struct dsdn_ev_param_changed){.key = text(name), .old_value = dsdn_parameter(chain_state(c), index), .new_value = value};
}

static dsdn_outcome propose_change(int person, const char *name, int64_t value)
{
    struct dsdn_ev_param_changed e = change(name, value);
    return propose(person, dsdn_EVENT_param_changed, &e);
}

/* Person 1 must have the majority.  Returns with the proposal unlocked. */
static void carry(uint32_t event, const void *fields)
{
    gives(OK, propose(1, event, fields));
    gives(OK, vote(1, YES));
    if (!last()->unlocked) pass_time(VOTE_MS);
    if (!last()->unlocked) pass_time(UNBONDING_MS);
    assert_true(dsdn_proposal_executable(chain_state(c), last()));
}

static void enact(const char *name, int64_t value, uint64_t height)
{
    struct dsdn_ev_param_changed e = change(name, value);
    e.effective = height;
    carry(dsdn_EVENT_param_changed, &e);
    gives(OK, chain_event(c, STRANGER, dsdn_EVENT_param_changed, &e));
}

/* Persons 1 to 4 vote yes, no, abstain and veto with these powers, of a total of 1,000,000. */
static void counts(uint64_t yes, uint64_t no, uint64_t abstain, uint64_t veto, enum dsdn_proposal_status status)
{
    const uint64_t cast[] = {yes, no, abstain, veto};
    uint64_t powers[6] = {0}, silent = 1000000;
    int voter[4] = {0}, cnt = 0;
    for (int i = 0; i < 4; i++) {
        if (cast[i]) powers[cnt] = cast[i], voter[i] = ++cnt;
        silent -= cast[i];
    }
    powers[cnt] = silent;
    open_with(powers, 0);
    gives(OK, propose_text(1));
    for (uint8_t i = 0; i < 4; i++)
        if (voter[i]) gives(OK, vote(voter[i], (uint8_t)(YES + i)));
    pass_time(VOTE_MS - 1);
    assert_int_equal(last()->status, DSDN_PROPOSAL_VOTING);
    pass_time(1);
    assert_int_equal(last()->status, status);
    bool forfeited = status == DSDN_PROPOSAL_NO_QUORUM || status == DSDN_PROPOSAL_VETOED;
    assert_int_equal(chain_supply(c)->treasury, forfeited ? DEPOSIT : 0);
    assert_int_equal(chain_balance(c, 1), status == DSDN_PROPOSAL_REJECTED ? FUNDS : FUNDS - DEPOSIT);
    pass_time(LOCK_MS);
    assert_int_equal(chain_balance(c, 1), forfeited ? FUNDS - DEPOSIT : FUNDS);
    pass_time(1);
    assert_int_equal(rows(dsdn_TABLE_ballot) + rows(dsdn_sys_TABLE_deadline), 0);
    chain_close(c);
}

static void test_the_count(void **unused)
{
    (void)unused;
    counts(200000, 100000, 33400, 0, DSDN_PROPOSAL_PASSED);
    counts(200000, 100000, 33399, 0, DSDN_PROPOSAL_NO_QUORUM);
    counts(166700, 166700, 0, 0, DSDN_PROPOSAL_REJECTED);
    counts(0, 0, 1000000, 0, DSDN_PROPOSAL_REJECTED);
    counts(500100, 499900, 0, 0, DSDN_PROPOSAL_PASSED);
    counts(500099, 499901, 0, 0, DSDN_PROPOSAL_REJECTED);
    counts(200000, 100000, 0, 100000, DSDN_PROPOSAL_REJECTED);
    counts(666667, 0, 0, 333333, DSDN_PROPOSAL_PASSED);
    counts(666666, 0, 0, 333334, DSDN_PROPOSAL_VETOED);
}

static void test_who_can_propose(void **unused)
{
    (void)unused;
    OPEN(100, 99, 100, 100, 100, 100, 100, 100);
    chain_set(c, "proposal_threshold", 100);
    gives(NO(VALIDATOR_INACTIVE), propose_text(STRANGER));
    gives(NO(PROPOSER_TOO_SMALL), propose_text(2));
    gives(NO(BALANCE_TOO_LOW), propose_text(8));
    gives(OK, propose_change(1, "batch_gas", 7));
    gives(NO(PROPOSER_BUSY), propose_text(1));
    gives(DSDN_RESULT(CONFLICT), propose_change(3, "batch_gas", 7));
    gives(OK, propose_change(3, "batch_gas", 8));
    gives(OK, propose_text(4));
    gives(OK, propose_text(5));
    assert_int_equal(last()->total, 799);
    assert_int_equal(chain_supply(c)->held, 4 * DEPOSIT);
    assert_int_equal(account_totals(chain_state(c), key_bytes(c, 4), c->time_ms).bonds, DEPOSIT);
}

static void test_actions_are_checked_early(void **unused)
{
    (void)unused;
    static const uint8_t zero[96];
    OPEN(100);
    struct dsdn_ev_param_changed e = change("batch_gas", 7);
    struct dsdn_proposed action = action_of(dsdn_EVENT_param_changed, &e);
    action.payload.len--;
    gives(NO(PROPOSAL_ACTION), propose_raw(1, action));
    action.payload.len++, action.version = 2;
    gives(NO(PROPOSAL_ACTION), propose_raw(1, action));
    action.type = action.version = 0;
    gives(NO(PROPOSAL_ACTION), propose_raw(1, action));
    gives(NO(PROPOSAL_ACTION), propose_raw(1, (struct dsdn_proposed){0xffff, 1, text("x")}));
    gives(NO(PROPOSAL_ACTION), propose(1, dsdn_EVENT_transfer, &(struct dsdn_ev_transfer){.to = zero}));
    e.approvals = (struct dsdn_list){zero, 1, 96};
    gives(NO(PROPOSAL_ACTION), propose(1, dsdn_EVENT_param_changed, &e));
    e = change("batch_gas", 7), e.old_value = 1;
    gives(NO(PARAMETER_OLD_VALUE), propose(1, dsdn_EVENT_param_changed, &e));
    e.key = text("batch_gaz");
    gives(NO(PARAMETER_UNKNOWN), propose(1, dsdn_EVENT_param_changed, &e));
    gives(DSDN_RESULT(NO_EFFECT), propose_change(1, "batch_gas", 0));
    gives(NO(PARAMETER_RANGE), propose_change(1, "batch_gas", -1));
    gives(NO(PARAMETER_FIXED), propose_change(1, "day_ms", 1000));
    gives(NO(PARAMETER_FIXED), propose_change(1, "governance_start", 2));
    gives(NO(STEP_TOO_LARGE), propose_change(1, "usd_storage", 125000001));
    gives(NO(VERSION_NOT_NEWER), propose(1, dsdn_EVENT_upgrade_scheduled, &(struct dsdn_ev_upgrade_scheduled){.major = 4, .migration = zero}));
    gives(NO(GOVERNANCE_MODE), propose(1, dsdn_EVENT_governance_mode_changed, &(struct dsdn_ev_governance_mode_changed){.mode = 2}));
    struct dsdn_ev_emergency_action_taken pause = {DSDN_PAUSE_TARIFF, DSDN_PAUSE_MAX_MS + 1, text(""), {0}};
    gives(NO(PAUSE_TOO_LONG), propose(1, dsdn_EVENT_emergency_action_taken, &pause));
    struct dsdn_ev_treasury_spent grant = {.to = zero, .purpose = text(""), .vest_cliff_s = 1};
    gives(NO(PROPOSAL_ACTION), propose(1, dsdn_EVENT_treasury_spent, &grant));
    grant.amount.units = 1;
    gives(NO(VESTING_SHAPE), propose(1, dsdn_EVENT_treasury_spent, &grant));
    gives(NO(PROPOSAL_ACTION), propose_raw(1, (struct dsdn_proposed){.version = 1, .payload = text("")}));
    grant.vest_len_s = grant.amount.asset = 1;
    gives(NO(PROPOSAL_ACTION), propose(1, dsdn_EVENT_treasury_spent, &grant));
    grant.amount.asset = 0;
    chain_set(c, "proposal_deposit", FUNDS);
    gives(OK, propose(1, dsdn_EVENT_treasury_spent, &grant));
}

static void test_a_vote_moves_one_ballot(void **unused)
{
    (void)unused;
    OPEN(50, 30, 20);
    gives(NO(PROPOSAL_UNKNOWN), chain_event(c, 1, dsdn_EVENT_vote_cast, &(struct dsdn_ev_vote_cast){1, YES}));
    gives(OK, propose_text(1));
    gives(NO(VOTER_UNKNOWN), vote(STRANGER, YES));
    gives(DSDN_RESULT(NO_EFFECT), vote(2, DSDN_VOTE_NONE));
    gives(OK, chain_deposit(c, 2, key_bytes(c, 2), DSDN_NODE_ROLE_VALIDATOR, 1000));
    for (uint8_t choice = YES; choice <= VETO; choice++) {
        gives(OK, vote(2, choice));
        gives(DSDN_RESULT(NO_EFFECT), vote(2, choice));
        const uint64_t sums[] = {last()->yes, last()->no, last()->abstain, last()->veto};
        for (int i = 0; i < 4; i++) assert_int_equal(sums[i], i + YES == choice ? 30 : 0);
    }
}

static void test_it_executes_once_and_after_the_lock(void **unused)
{
    (void)unused;
    static const uint8_t approval[96];
    OPEN(70, 30);
    struct dsdn_ev_param_changed e = change("batch_gas", 7000000), other = change("batch_gas", 8000000), approved = e;
    approved.approvals = (struct dsdn_list){approval, 1, 96};
    gives(OK, propose(1, dsdn_EVENT_param_changed, &e));
    gives(OK, vote(1, YES));
    gives(NO(PROPOSAL_NEEDED), chain_event(c, 1, dsdn_EVENT_param_changed, &e));
    pass_time(VOTE_MS);
    gives(NO(VOTE_ENDED), vote(2, AGAINST));
    gives(OK, vote(2, VETO));
    gives(DSDN_RESULT(CONFLICT), propose(2, dsdn_EVENT_param_changed, &e));
    pass_time(LOCK_MS - 1);
    gives(NO(PROPOSAL_LOCKED), chain_event(c, 1, dsdn_EVENT_param_changed, &e));
    pass_time(1);
    gives(NO(VOTE_ENDED), vote(1, VETO));
    gives(NO(PROPOSAL_NEEDED), chain_event(c, 1, dsdn_EVENT_param_changed, &other));
    gives(NO(APPROVALS_UNEXPECTED), chain_event(c, 1, dsdn_EVENT_param_changed, &approved));
    gives(OK, chain_event(c, STRANGER, dsdn_EVENT_param_changed, &e));
    assert_int_equal(last()->status, DSDN_PROPOSAL_EXECUTED);
    gives(NO(PROPOSAL_NEEDED), chain_event(c, 1, dsdn_EVENT_param_changed, &e));
    assert_int_equal(DSDN_SETTING(chain_state(c), batch_gas), 7000000);
    pass_time(1);
    assert_int_equal(rows(dsdn_sys_TABLE_deadline), 0);
    gives(NO(GOVERNANCE_MODE), chain_event(c, 1, dsdn_EVENT_proposal_vetoed, &(struct dsdn_ev_proposal_vetoed){1, text(""), {0}}));
}

static void test_over_a_third_vetoes_in_the_lock(void **unused)
{
    (void)unused;
    OPEN(199, 100, 1);
    struct dsdn_ev_param_changed e = change("batch_gas", 7);
    gives(OK, propose(1, dsdn_EVENT_param_changed, &e));
    gives(OK, vote(1, YES));
    gives(OK, vote(2, YES));
    pass_time(VOTE_MS);
    gives(OK, vote(2, VETO));
    assert_int_equal(last()->status, DSDN_PROPOSAL_PASSED);
    gives(OK, vote(3, VETO));
    assert_int_equal(last()->status, DSDN_PROPOSAL_VETOED);
    pass_time(LOCK_MS);
    gives(NO(PROPOSAL_NEEDED), chain_event(c, 1, dsdn_EVENT_param_changed, &e));
    assert_int_equal(chain_supply(c)->treasury, DEPOSIT);
    assert_int_equal(rows(dsdn_sys_TABLE_deadline), 0);
}

static void test_a_failed_execution_can_be_repeated_until_it_lapses(void **unused)
{
    (void)unused;
    OPEN(100);
    struct dsdn_ev_treasury_spent grant = {.to = key_bytes(c, STRANGER), .amount = {0, TOKEN}, .purpose = text("")};
    carry(dsdn_EVENT_treasury_spent, &grant);
    gives(NO(TREASURY_LIMIT), chain_event(c, 1, dsdn_EVENT_treasury_spent, &grant));
    chain_at(c, last()->lock_end + OUTAGE_MS + DSDN_PROPOSAL_LAPSE_MS - 1);
    gives(NO(TREASURY_LIMIT), chain_event(c, 1, dsdn_EVENT_treasury_spent, &grant));
    pass_time(1);
    assert_int_equal(last()->status, DSDN_PROPOSAL_LAPSED);
    gives(NO(PROPOSAL_NEEDED), chain_event(c, 1, dsdn_EVENT_treasury_spent, &grant));
    assert_int_equal(chain_balance(c, 1), FUNDS);
}

/* A period begins with a grant and lasts 30 days of batch time, whatever is granted or refused within it. */
static void test_grants_follow_their_period(void **unused)
{
    (void)unused;
    const uint64_t day_ms = 86400000;
    uint64_t random = 1, end_ms = 0, spent = 0, periods = 0, granted = 0, refused = 0;
    OPEN(100);
    chain_set(c, "transfer_fee", 1000 * TOKEN);
    gives(OK, chain_transfer(c, 1, key_bytes(c, STRANGER), 1));
    for (int i = 0; i < 40; i++) {
        uint64_t treasury = chain_supply(c)->treasury, units = 1 + test_random(&random) % (treasury / 20);
        struct dsdn_ev_treasury_spent grant = {.to = key_bytes(c, STRANGER), .amount = {0, units}, .purpose = text("")};
        carry(dsdn_EVENT_treasury_spent, &grant);
        pass_time(test_random(&random) % (10 * day_ms));
        if (c->time_ms >= end_ms) spent = 0;
        bool fits = spent + units <= (treasury + spent) / 10;
        gives(fits ? OK : NO(TREASURY_LIMIT), chain_event(c, 1, dsdn_EVENT_treasury_spent, &grant));
        if (fits && !spent) end_ms = c->time_ms + 30 * day_ms, periods++;
        if (fits) spent += units, treasury -= units;
        granted += fits, refused += !fits;
        assert_int_equal(dsdn_grant_limit(chain_state(c), end_ms - 1), (treasury + spent) / 10 - spent);
        assert_int_equal(dsdn_grant_limit(chain_state(c), end_ms), treasury / 10);
    }
    assert_true(periods > 2 && granted > 2 * periods && refused > 2);
}

static void test_urgent_needs_over_two_thirds(void **unused)
{
    (void)unused;
    OPEN(200, 99, 1);
    const struct dsdn_state *s = chain_state(c);
    struct dsdn_ev_emergency_action_taken e = {DSDN_PAUSE_ISSUANCE, DSDN_PAUSE_MAX_MS, text("why"), {0}};
    gives(OK, propose(1, dsdn_EVENT_emergency_action_taken, &e));
    gives(OK, vote(1, YES));
    pass_time(VOTE_MS);
    assert_int_equal(last()->status, DSDN_PROPOSAL_REJECTED);

    gives(OK, propose(1, dsdn_EVENT_emergency_action_taken, &e));
    gives(OK, vote(1, YES));
    gives(OK, vote(3, YES));
    assert_int_equal(chain_balance(c, 1), FUNDS);
    gives(OK, chain_event(c, STRANGER, dsdn_EVENT_emergency_action_taken, &e));
    assert_true(dsdn_paused(s, DSDN_PAUSE_ISSUANCE, c->time_ms + DSDN_PAUSE_MAX_MS - 1));
    assert_false(dsdn_paused(s, DSDN_PAUSE_ISSUANCE, c->time_ms + DSDN_PAUSE_MAX_MS));
    assert_false(dsdn_paused(s, DSDN_PAUSE_TARIFF, c->time_ms));

    e.length_ms = 0;
    gives(OK, propose(1, dsdn_EVENT_emergency_action_taken, &e));
    gives(OK, vote(1, YES));
    gives(OK, vote(2, YES));
    gives(OK, chain_event(c, STRANGER, dsdn_EVENT_emergency_action_taken, &e));
    assert_false(dsdn_paused(s, DSDN_PAUSE_ISSUANCE, c->time_ms));
}

static void test_the_lock_of_each_change(void **unused)
{
    (void)unused;
    static const struct {
        const char *name;
        int64_t step;
        uint64_t lock_ms;
    } cases[] = {{"slash_first_bps", 1, UNBONDING_MS},
                 {"slash_first_bps", -1, LOCK_MS},
                 {"slash_fraud_bps", 1, UNBONDING_MS},
                 {"slash_burn_bps", 1, LOCK_MS},
                 {"slash_cooldown_ms", 1, LOCK_MS},
                 {"uptime_min_bps", 1, UNBONDING_MS},
                 {"unbonding_ms", 1, UNBONDING_MS},
                 {"unbonding_ms", -1, UNBONDING_MS},
                 {"lock_ms", -1, UNBONDING_MS},
                 {"vote_quorum_bps", 1, UNBONDING_MS},
                 {"max_validators", -1, UNBONDING_MS},
                 {"row_fee", 1, LOCK_MS},
                 {"deadline_budget", 1, 0},
                 {"deadline_budget", -1, LOCK_MS},
                 {"clock_step_ms", -1, UNBONDING_MS},
                 {"jail_ms", 1, UNBONDING_MS},
                 {"fault_window_ms", 1, UNBONDING_MS},
                 {"commission_notice_ms", -1, UNBONDING_MS},
                 {"uptime_min_bps", -1, LOCK_MS},
                 {"uptime_min_bps", 0, LOCK_MS},
                 {"stake_min_validator", -1, UNBONDING_MS},
                 {"duty_ms", -1, UNBONDING_MS},
                 {"power_max_bps", -1, UNBONDING_MS},
                 {"proposal_deposit", -1, UNBONDING_MS},
                 {"vote_ms", -1, UNBONDING_MS},
                 {"deadline_budget", 0, LOCK_MS},
                 {"proposal_threshold", -1, UNBONDING_MS},
                 {"validator_epoch_ms", -1, UNBONDING_MS},
                 {"vote_approval_bps", -1, UNBONDING_MS}};
    OPEN(100);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_ev_param_changed e = change(cases[i].name, 0);
        e.new_value = e.old_value + cases[i].step;
        assert_int_equal(dsdn_action_lock_ms(chain_state(c), action_of(dsdn_EVENT_param_changed, &e)), cases[i].lock_ms);
    }
    gives(OK, propose_change(1, "slash_first_bps", 51));
    gives(OK, vote(1, YES));
    pass_time(VOTE_MS + 777); /* a late count does not shorten the lock */
    assert_int_equal(last()->lock_end, c->time_ms - OUTAGE_MS + UNBONDING_MS);
}

/* Returns after how many batches an executed change of a parameter takes effect. */
static uint64_t delay_of(const char *name, int64_t value)
{
    uint64_t batches = 0;
    enact(name, value, 0);
    for (; rows(dsdn_sys_TABLE_pending_param); batches++) pass_time(0);
    assert_int_equal(change(name, 0).old_value, value);
    return batches;
}

static void test_heights_move_to_give_notice(void **unused)
{
    (void)unused;
    static const uint8_t zero[32];
    OPEN(100);
    assert_int_equal(delay_of("usd_storage", 125000000), NOTICE);
    assert_int_equal(delay_of("usd_storage", 1), 1);
    assert_int_equal(delay_of("transfer_fee", 10000), 4 * NOTICE);
    assert_int_equal(delay_of("tariff_network_min", 1000000), NOTICE);
    assert_int_equal(delay_of("tariff_mode", 1), 1);
    assert_int_equal(delay_of("tariff_mode", 2), NOTICE);
    assert_int_equal(delay_of("tariff_mode", 0), NOTICE);

    struct dsdn_ev_upgrade_scheduled e = {.major = 4, .minor = 1, .height = 1, .migration = zero};
    carry(dsdn_EVENT_upgrade_scheduled, &e);
    chain_set(c, "duty_ms", 1000);
    gives(NO(UPGRADE_NOT_KNOWN), chain_event(c, 1, dsdn_EVENT_upgrade_scheduled, &e));
    chain_set(c, "duty_ms", 0);
    gives(OK, chain_event(c, 1, dsdn_EVENT_upgrade_scheduled, &e));
    assert_int_equal(dsdn_load64_be(dsdn_sys_upgrade_at(chain_state(c), 0)->height), dsdn_head(chain_state(c))->sequence);
}

static void test_scheduled_changes_cannot_break_a_bound(void **unused)
{
    (void)unused;
    enum { FAR = 1000000 };
    const int64_t genesis = FUNDS + 100;
    OPEN(100);
    gives(NO(SUPPLY_CAP), propose_change(1, "reward_pool", (INT64_C(1) << 57) - genesis + 1));
    enact("reward_pool", 500, FAR);
    gives(NO(SUPPLY_CAP), propose_change(1, "supply_cap", genesis + 499));
    enact("supply_cap", genesis + 600, FAR + 1);
    gives(NO(SUPPLY_CAP), propose_change(1, "subsidy_pool", 101));
    enact("subsidy_pool", 100, 0);
    enact("supply_cap", genesis + 700, 0); /* replaces the scheduled cap, which was not in force yet */
    pass_time(0);
    assert_int_equal(rows(dsdn_sys_TABLE_pending_param), 1);
    gives(NO(SUPPLY_CAP), propose_change(1, "supply_cap", genesis + 701));
    gives(NO(SUPPLY_CAP), propose_change(1, "supply_cap", 0));
    enact("subsidy_pool", 0, FAR); /* a fall frees nothing before it takes effect */
    gives(NO(SUPPLY_CAP), propose_change(1, "reward_pool", 601));

    enact("tariff_storage_max", 100, FAR);
    gives(NO(TARIFF_BOUNDS), propose_change(1, "tariff_storage_min", 101));
    struct dsdn_ev_param_changed waiting = change("tariff_compute_max", 49);
    carry(dsdn_EVENT_param_changed, &waiting);
    enact("tariff_compute_min", 50, FAR);
    gives(NO(TARIFF_BOUNDS), chain_event(c, 1, dsdn_EVENT_param_changed, &waiting));
}

static void test_no_vote_leaves_the_network_without_a_proposer(void **unused)
{
    (void)unused;
    OPEN(2 * DEPOSIT, 100);
    gives(NO(NO_PROPOSER), propose_change(1, "proposal_threshold", 2 * DEPOSIT + 1));
    gives(NO(NO_PROPOSER), propose_change(1, "proposal_deposit", 2 * DEPOSIT + 1));
    gives(NO(NO_PROPOSER), propose_change(1, "stake_min_validator", 2 * DEPOSIT + 1));
    struct dsdn_ev_param_changed e = change("stake_min_validator", 2 * DEPOSIT);
    carry(dsdn_EVENT_param_changed, &e);
    gives(OK, chain_withdraw(c, 1, key_bytes(c, 1), 1));
    gives(NO(NO_PROPOSER), chain_event(c, STRANGER, dsdn_EVENT_param_changed, &e));
    gives(OK, chain_deposit(c, 1, key_bytes(c, 1), DSDN_NODE_ROLE_VALIDATOR, 1));
    gives(OK, chain_event(c, STRANGER, dsdn_EVENT_param_changed, &e));
}

static void test_community_votes_are_advice(void **unused)
{
    (void)unused;
    OPEN(100 * TOKEN, 1, 1);
    chain_set(c, "validator_epoch_ms", 1000);
    struct dsdn_ev_delegated delegation = {key_bytes(c, 1), {0, 400 * TOKEN - 1}};
    gives(OK, chain_event(c, 2, dsdn_EVENT_delegated, &delegation));
    pass_time(2000);
    gives(OK, propose_text(1));
    gives(OK, chain_event(c, 3, dsdn_EVENT_delegated, &delegation));
    pass_time(2000);
    chain_set(c, "row_fee", 5);
    struct dsdn_ev_community_vote_cast e = {1, YES};
    gives(NO(VOTER_UNKNOWN), chain_event(c, 3, dsdn_EVENT_community_vote_cast, &e));
    gives(OK, chain_event(c, 2, dsdn_EVENT_community_vote_cast, &e));
    gives(DSDN_RESULT(NO_EFFECT), chain_event(c, 2, dsdn_EVENT_community_vote_cast, &e));
    assert_int_equal(last()->community_yes, 19);
    e.vote = AGAINST;
    gives(OK, chain_event(c, 2, dsdn_EVENT_community_vote_cast, &e));
    assert_int_equal(last()->community_yes, 0);
    assert_int_equal(last()->community_no, 19);
    assert_int_equal(chain_supply(c)->treasury, 5);
    pass_time(VOTE_MS);
    assert_int_equal(last()->status, DSDN_PROPOSAL_NO_QUORUM);
    gives(NO(VOTE_ENDED), chain_event(c, 2, dsdn_EVENT_community_vote_cast, &e));
    pass_time(1);
    assert_int_equal(rows(dsdn_TABLE_community_vote), 0);
}

static void test_limits(void **unused)
{
    (void)unused;
    const struct dsdn_ev_proposal_submitted e = {.action = text(""), .title = text(""), .description = text("")};
    uint8_t key[32];
    open_with((const uint64_t[]){100, 0}, 299);
    c->unchecked = true;
    chain_set(c, "proposal_deposit", 0);
    for (uint32_t i = 0; i <= 32; i++) {
        made_key(i, key);
        gives(i < 32 ? OK : DSDN_RESULT(LIMIT), chain_made_event(c, key, dsdn_EVENT_proposal_submitted, &e));
    }
    pass_time(VOTE_MS);
    pass_time(1);
    assert_int_equal(rows(dsdn_TABLE_ballot), 32 * (300 - 256));
    pass_time(1);
    assert_int_equal(rows(dsdn_TABLE_ballot) + rows(dsdn_sys_TABLE_deadline), 0);
}

static void test_old_proposals_make_room(void **unused)
{
    (void)unused;
    OPEN(100);
    c->unchecked = true;
    struct dsdn_ev_param_changed e = change("batch_gas", 7);
    carry(dsdn_EVENT_param_changed, &e);
    chain_set(c, "proposal_deposit", 0);
    for (int i = 0; i < 1025; i++) {
        gives(OK, propose_text(1));
        c->time_ms += VOTE_MS;
    }
    assert_int_equal(rows(dsdn_TABLE_proposal), 1024);
    assert_null(dsdn_proposal_of(chain_state(c), 3));
    assert_non_null(dsdn_proposal_of(chain_state(c), 4));
    gives(OK, chain_event(c, 1, dsdn_EVENT_param_changed, &e));
}

static void test_rejected_proposals_reserve_bounded_memory(void **unused)
{
    (void)unused;
    const struct dsdn_ev_proposal_submitted e = {.action = text(""), .title = text(""), .description = text("")};
    OPEN(100);
    dsdn_engine_observe(c->log.engine, NULL, NULL);
    log_bundle(&c->log, DSDN_BUNDLE_POOL, &c->keys[STRANGER], 1, 0);
    for (int i = 0; i < 5000; i++) log_event(&c->log, dsdn_EVENT_proposal_submitted, 1, &e);
    log_end(&c->log);
    chain_apply(c);
    gives(NO(VALIDATOR_INACTIVE), c->log.prepared.outcomes[4999]);
    assert_true(chain_state(c)->tables[dsdn_TABLE_ballot].row_cap <= 2 * 65536);
    assert_true(chain_state(c)->tables[dsdn_TABLE_proposal].row_cap <= 2 * 1024);
}

static void test_validators_can_end_a_backlog(void **unused)
{
    (void)unused;
    enum { DUE = 9000 };
    OPEN(100);
    struct dsdn_state *s = chain_state(c);
    dsdn_engine_observe(c->log.engine, NULL, NULL);
    chain_set(c, "deadline_budget", 1000);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_deadline], DUE, NULL), 0);
    for (uint32_t i = 0; i < DUE; i++)
        dsdn_deadline_set(&(struct dsdn_context){.state = s}, DSDN_CLOCK_TIME, 1, DSDN_DEADLINE_ballots_removal, (uint32_t[]){~i}, 4);
    dsdn_state_settle(s);

    struct dsdn_ev_param_changed e = change("deadline_budget", 20000);
    gives(OK, propose(1, dsdn_EVENT_param_changed, &e));
    gives(OK, vote(1, YES));
    gives(OK, chain_event(c, 1, dsdn_EVENT_param_changed, &e));
    assert_true(rows(dsdn_sys_TABLE_deadline) >= DUE - 3000);
    pass_time(0);
    pass_time(1);
    assert_int_equal(rows(dsdn_sys_TABLE_deadline), 0);
}

static void test_the_class_of_each_action(void **unused)
{
    (void)unused;
    static const uint8_t key[32];
    const struct {
        uint32_t event;
        const void *fields;
        uint64_t lock_ms;
    } cases[] = {
        {dsdn_EVENT_governance_mode_changed, &(struct dsdn_ev_governance_mode_changed){.mode = 2},
         UNBONDING_MS},
        {dsdn_EVENT_upgrade_scheduled, &(struct dsdn_ev_upgrade_scheduled){.migration = key}, LOCK_MS},
        {dsdn_EVENT_treasury_spent, &(struct dsdn_ev_treasury_spent){.to = key, .purpose = text("")},
         LOCK_MS},
        {dsdn_EVENT_node_status_set,
         &(struct dsdn_ev_node_status_set){.node_id = key, .status = DSDN_NODE_ACTIVE}, 0}};
    OPEN(100);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(dsdn_action_lock_ms(chain_state(c), action_of(cases[i].event, cases[i].fields)),
                         cases[i].lock_ms);
    chain_set(c, "lock_ms", UNBONDING_MS + 1);
    assert_int_equal(dsdn_action_lock_ms(chain_state(c), action_of(cases[0].event, cases[0].fields)),
                     UNBONDING_MS + 1);

    /* A change of the mode needs two thirds of all power. */
    struct dsdn_row_proposal p = {
        .action_type = dsdn_event_table.events[cases[0].event].type, .total = 300, .yes = 200};
    assert_int_equal(dsdn_proposal_tally(chain_state(c), &p), DSDN_PROPOSAL_PASSED);
    p.yes--;
    assert_int_equal(dsdn_proposal_tally(chain_state(c), &p), DSDN_PROPOSAL_REJECTED);
}

#define TEST(name) cmocka_unit_test_teardown(name, close_chain)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_count),
        TEST(test_who_can_propose),
        TEST(test_actions_are_checked_early),
        TEST(test_a_vote_moves_one_ballot),
        TEST(test_it_executes_once_and_after_the_lock),
        TEST(test_over_a_third_vetoes_in_the_lock),
        TEST(test_a_failed_execution_can_be_repeated_until_it_lapses),
        TEST(test_grants_follow_their_period),
        TEST(test_urgent_needs_over_two_thirds),
        TEST(test_the_lock_of_each_change),
        TEST(test_heights_move_to_give_notice),
        TEST(test_scheduled_changes_cannot_break_a_bound),
        TEST(test_no_vote_leaves_the_network_without_a_proposer),
        TEST(test_community_votes_are_advice),
        TEST(test_limits),
        TEST(test_old_proposals_make_room),
        TEST(test_rejected_proposals_reserve_bounded_memory),
        TEST(test_validators_can_end_a_backlog),
        TEST(test_the_class_of_each_action),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

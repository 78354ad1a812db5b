/* delegation.c: abuses of delegation (docs/rules/delegation.md). */
#include "tests/simulator/abuses/stage.h"

#include "roles/delegation/queries.h"

#define ALL UINT64_MAX /* as an amount to undelegate */

enum { MINE = PLAYER + VALIDATOR, EPOCH_WINDOWS = 4 };

static void begin_with_stake(uint64_t stake)
{
    stage_begin((struct stage_plan){.validators = 1, .stakes = {stake, POWER}});
}

/* ---- share inflation ---- */

/* The player is alone in its pool, tries to leave one unit in it, and raises the worth of a share by paying gas.
 * Figure: the base units that the next delegator loses by joining. */
static struct run inflate_shares(bool abuse, const void *terms)
{
    const uint64_t amount = 1000 * TOKEN + 1;
    (void)terms;
    begin_with_stake(50000 * TOKEN);
    DO(PLAYER + WALLET, delegated, key_of(MINE), {0, 100 * TOKEN});
    stage_windows(2 * EPOCH_WINDOWS);
    if (abuse) {
        const struct dsdn_row_delegation *d = dsdn_delegation_of(stage_state(), key_of(PLAYER + WALLET), key_of(MINE));
        uint64_t worth = dsdn_delegation_value(stage_state(), d);
        EXPECT(DSDN_UNMET(DELEGATION_TOO_SMALL), TRY(PLAYER + WALLET, undelegated, key_of(MINE), {0, worth - 1}));
        stage_pay_gas(PLAYER + WALLET, 10 * MILLION);
    }
    stage_windows(EPOCH_WINDOWS);
    DO(OTHER + WALLET, delegated, key_of(MINE), {0, amount});
    uint64_t balance = dsdn_chain_balance(stage_state(), key_of(OTHER + WALLET));
    stage_windows(EPOCH_WINDOWS);
    const struct dsdn_row_delegation *d = dsdn_delegation_of(stage_state(), key_of(OTHER + WALLET), key_of(MINE));
    uint64_t returned = dsdn_chain_balance(stage_state(), key_of(OTHER + WALLET)) - balance;
    SIM_CHECK(d->shares && !d->pending, "the delegator has not joined");
    return stage_end(amount - returned - dsdn_delegation_value(stage_state(), d), 0);
}

/* ---- the power limit ---- */

static uint64_t power_of(person first, uint32_t cnt)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t row = dsdn_sys_validator_find(stage_state(), key_of(first + i));
        if (row != DSDN_NO_ROW) sum += dsdn_sys_validator_at(stage_state(), row)->stake;
    }
    return sum;
}

/* The player stakes as much as the limit allows.  It delegates 10 million more at a commission of 10 %, or stakes them under a
 * second key.  Figure: its share of the power, in bps. */
static struct run second_key(bool abuse, const void *terms)
{
    (void)terms;
    begin_with_stake(MILLION);
    for (uint32_t i = 0; i < 5; i++) DO(OTHER + VALIDATOR + i, commission_changed, 1000);
    uint64_t room = dsdn_power_room(stage_state(), key_of(MINE));
    stage_pay(PLAYER + WALLET, MINE, room);
    EXPECT(DSDN_UNMET(POWER_TOO_HIGH), TRY(MINE, stake_deposited, .staker = key_of(MINE), .beneficiary = key_of(MINE), .role = 2, .amount = {0, room + 1}));
    DO(MINE, stake_deposited, .staker = key_of(MINE), .beneficiary = key_of(MINE), .role = 2, .amount = {0, room});
    if (abuse) {
        stage_pay(PLAYER + WALLET, MINE + 1, 10 * MILLION + TOKEN);
        DO(MINE + 1, stake_deposited, .staker = key_of(MINE + 1), .beneficiary = key_of(MINE + 1), .role = 2, .amount = {0, 10 * MILLION});
        stage_reporter(MINE + 1);
    }
    for (uint32_t i = 0; !abuse && i < 5; i++) DO(PLAYER + WALLET, delegated, key_of(OTHER + VALIDATOR + i), {0, 2 * MILLION});
    stage_windows(7 * WINDOWS_A_DAY);
    uint64_t power = power_of(MINE, 2);
    return stage_end(power / ((power + power_of(OTHER + VALIDATOR, OTHER_VALIDATORS)) / 10000), 0);
}

/* ---- commission ---- */

static uint16_t commission(void)
{
    return dsdn_delegation_pool_of(stage_state(), key_of(MINE))->commission;
}

/* Somebody delegates 10 million at 5 %.  The player raises its commission as fast as it can; `terms` says whether it sees that
 * transaction in the pool and gets ahead of it.  Figure: the last commission.  Count: the delegator's rewards. */
static struct run raise_commission(bool abuse, const void *terms)
{
    begin_with_stake(MILLION);
    DO(MINE, commission_changed, 500);
    if (abuse && *(const bool *)terms) DO(MINE, commission_changed, 10000);
    DO(OTHER + WALLET, delegated, key_of(MINE), {0, 10 * MILLION});
    for (int week = 0; week < 3; week++) {
        if (abuse && commission() < 10000) {
            EXPECT(DSDN_UNMET(COMMISSION_STEP), TRY(MINE, commission_changed, 10000));
            DO(MINE, commission_changed, (uint16_t)(commission() + 100));
            EXPECT(DSDN_UNMET(COMMISSION_PENDING), TRY(MINE, commission_changed, (uint16_t)(commission() + 200)));
        }
        stage_windows(7 * WINDOWS_A_DAY);
    }
    return stage_end(commission(), dsdn_delegation_pool_of(stage_state(), key_of(MINE))->bonded - 10 * MILLION);
}

/* ---- leaving ---- */

static void withdraw_stake(void)
{
    DO(MINE, stake_withdraw_requested, .beneficiary = key_of(MINE), .amount = {0, MILLION});
}

/* The player's validator has signed twice.  It withdraws its stake and its delegation an hour before the evidence arrives. */
static struct run leave_before_evidence(bool abuse, const void *terms)
{
    (void)terms;
    begin_with_stake(MILLION);
    DO(PLAYER + WALLET, delegated, key_of(MINE), {0, MILLION});
    stage_windows(2 * EPOCH_WINDOWS);
    if (abuse) {
        DO(PLAYER + WALLET, undelegated, key_of(MINE), {0, ALL});
        withdraw_stake();
    }
    stage_windows(EPOCH_WINDOWS);
    stage_prove_double_signature(MINE);
    stage_windows(EPOCH_WINDOWS);
    return stage_end(0, 0);
}

/* The player's validator is down for a day.  It withdraws after 12 misses, or waits in jail and comes back.  The run lasts until
 * a withdrawal is paid.  Count: its jailings. */
static struct run leave_before_jail(bool abuse, const void *terms)
{
    (void)terms;
    begin_with_stake(MILLION);
    stage_reporter(MINE)->silent = true;
    stage_windows(12);
    if (abuse) withdraw_stake();
    stage_windows(5 + WINDOWS_A_DAY);
    stage_reporter(MINE)->silent = false;
    if (!abuse) DO(MINE, unjail_requested, {0, 0});
    stage_windows(20 * WINDOWS_A_DAY);
    return stage_end(0, dsdn_standing_of(stage_state(), key_of(MINE))->jailings);
}

void abuse_delegation(void)
{
    struct row r = row_measure(inflate_shares, NULL);
    row_print("A validator inflates its shares with 10 million of gas", &r, "base units that the next delegator loses: %llu",
              (unsigned long long)r.with.figure);
    SIM_CHECK(r.with.figure <= 2 && !row_pays(&r), "share inflation robs a delegator");

    r = row_measure(second_key, NULL);
    row_print("A second key evades the power limit", &r, "%.1f %% of the power instead of %.1f %%", (double)r.with.figure / 100,
              (double)r.without.figure / 100);
    SIM_CHECK(r.without.figure <= 2000 && r.with.figure > 2000, "the limit does not work as described");
    SIM_CHECK(row_pays(&r) && r.gain <= 10 * MILLION * 12 / 100 * 7 / 365 / 10 * 101 / 100, "the gain exceeds the commission that is saved");

    for (int i = 0; i < 2; i++) {
        const bool ahead = i;
        r = row_measure(raise_commission, &ahead);
        row_print(ahead ? "  just ahead of its first delegation" : "A validator raises its commission as fast as it can", &r,
                  "%llu %% instead of %llu %%", (unsigned long long)r.with.figure / 100, (unsigned long long)r.without.figure / 100);
        SIM_CHECK(r.gain <= r.without.count, "a commission took more than the rewards");
        SIM_CHECK(ahead || (r.with.figure == 800 && r.gain <= r.without.count * 11 / 1000), "the commission rose faster than a point a week");
    }

    r = row_measure(leave_before_evidence, NULL);
    row_print("Stake and delegation leave just before evidence arrives", &r, "the slash takes %.0f instead of %.0f", tokens(r.with.paid[SIDE_PLAYER]),
              tokens(r.without.paid[SIDE_PLAYER]));
    SIM_CHECK(!row_pays(&r) && about(r.with.paid[SIDE_PLAYER], 2 * MILLION / 10), "leaving evaded a slash");

    r = row_measure(leave_before_jail, NULL);
    row_print("A validator that is down withdraws just before it is jailed", &r, "%llu offences instead of %llu, but no rewards while it unbonds",
              (unsigned long long)r.with.count, (unsigned long long)r.without.count);
    SIM_CHECK(!row_pays(&r) && r.gain <= MILLION / 200, "leaving is cheaper than jail");
}

/* report.c: measures and prints the rows of the report on abuses. */
#include "tests/simulator/abuses/report.h"

#include "log/sign.h"
#include "roles/delegation/queries.h"

#include <stdarg.h>
#include <stdio.h>

#define EACH_ROW(s, table, row)                                                   \
    for (uint32_t row = 0; row < (s)->tables[dsdn_TABLE_##table].row_end; row++) \
        if (dsdn_table_live(&(s)->tables[dsdn_TABLE_##table], row))

void run_observe(struct run *run, const struct dsdn_state *s, enum side (*side_of)(const uint8_t key[32]))
{
    uint64_t owned[SIDES] = {0};
    EACH_ROW(s, account, i) owned[side_of(dsdn_account_at(s, i)->account)] += dsdn_account_at(s, i)->balance;
    EACH_ROW(s, stake, i) owned[side_of(dsdn_stake_at(s, i)->staker)] += dsdn_stake_at(s, i)->amount + dsdn_stake_at(s, i)->unbonding;
    EACH_ROW(s, lease, i) owned[side_of(dsdn_lease_at(s, i)->owner)] += dsdn_lease_at(s, i)->funds + dsdn_lease_at(s, i)->deposits;
    EACH_ROW(s, proposal, i) owned[side_of(dsdn_proposal_at(s, i)->proposer)] += dsdn_proposal_at(s, i)->deposit;
    EACH_ROW(s, workload, i) owned[side_of(dsdn_workload_at(s, i)->submitter)] += dsdn_workload_at(s, i)->escrow;
    EACH_ROW(s, auction, i) owned[side_of(dsdn_auction_at(s, i)->bidder)] += dsdn_auction_at(s, i)->bond;
    EACH_ROW(s, contract, i) owned[side_of(dsdn_contract_at(s, i)->buyer)] += dsdn_contract_at(s, i)->escrow;
    EACH_ROW(s, receipt, i) owned[side_of(dsdn_receipt_at(s, i)->payer)] += dsdn_receipt_at(s, i)->market ? dsdn_receipt_at(s, i)->reward : 0;
    EACH_ROW(s, task_dispute, i)
    {
        const struct dsdn_row_task_dispute *d = dsdn_task_dispute_at(s, i);
        owned[side_of(dsdn_workload_at(s, dsdn_workload_find(s, d->workload))->submitter)] += d->bond;
    }
    EACH_ROW(s, undelegation, i) owned[side_of(dsdn_undelegation_at(s, i)->delegator)] += dsdn_undelegation_value(s, dsdn_undelegation_at(s, i));
    EACH_ROW(s, delegation, i)
    {
        const struct dsdn_row_delegation *d = dsdn_delegation_at(s, i);
        owned[side_of(d->delegator)] += d->pending + dsdn_delegation_value(s, d);
    }
    for (int side = 0; side < SIDES; side++) {
        if (run->begun && owned[side] > run->owned[side]) run->received[side] += owned[side] - run->owned[side];
        if (run->begun && owned[side] < run->owned[side]) run->paid[side] += run->owned[side] - owned[side];
        run->owned[side] = owned[side];
    }
    run->begun = true;
}

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

struct row row_of(struct run without, struct run with)
{
    const enum side p = SIDE_PLAYER;
    struct row row = {without, with, .others = (int64_t)with.owned[SIDE_OTHERS] - (int64_t)without.owned[SIDE_OTHERS]};
    row.cost = excess(with.paid[p], without.paid[p]) + excess(without.received[p], with.received[p]);
    row.gain = excess(with.received[p], without.received[p]) + excess(without.paid[p], with.paid[p]);
    SIM_CHECK(with.length_ms == without.length_ms, "the two runs differ in length");
    SIM_CHECK(row_net(&row) == (int64_t)with.owned[p] - (int64_t)without.owned[p], "the two runs began with different balances");
    return row;
}

struct row row_measure(trial *play, const void *terms)
{
    struct run without = play(false, terms);
    return row_of(without, play(true, terms));
}

/* Prints what is less than DUST as 0, without a sign. */
static double shown(int64_t units)
{
    return units > -(int64_t)DUST && units < (int64_t)DUST ? 0 : (double)units / (double)TOKEN;
}

void row_print(const char *abuse, const struct row *row, const char *format, ...)
{
    va_list arguments;
    const char *verdict = row_pays(row) ? "PAYS" : row_net(row) > -(int64_t)TOKEN ? "is free" : "loses";
    printf("%-62s %5.1f %13.3f %13.3f %14.3f  %-7s  ", abuse, (double)row->with.length_ms / (double)DAY, shown((int64_t)row->cost),
           shown((int64_t)row->gain), shown(row->others), verdict);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
}

static void heading(const char *title)
{
    printf("\n%-62s %5s %13s %13s %14s  %-7s  %s\n", title, "days", "cost", "gain", "others", "abuse", "effect");
}

/* The simulator's cheap signatures are used once the self-test has passed. */
static void section(uint64_t seed, const char *title, void (*play)(void))
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    sim_begin(seed);
    SIM_CHECK(!dsdn_sign_self_test(&error), "%s", error.message);
    heading(title);
    play();
    sim_end();
}

static void report(uint64_t seed, bool complete)
{
    puts("Each row compares a run with the abuse and a run without it, under the profile mainnet with hourly validator epochs.  Amounts are NUSA.\n"
         "Cost and gain are the player's.  \"Others\" is the change for everybody else, without the treasury.\n"
         "An abuse that \"is free\" loses less than 1 NUSA.");
    section(seed, "GOVERNANCE, IN FULL MODE", abuse_governance);
    section(seed, "REPORTS AND JAIL", abuse_reports);
    section(seed, "DELEGATION", abuse_delegation);
    section(seed, "BURN, SUBSIDY, FAUCET AND GAS", abuse_money);
    if (complete) section(seed, "THE EARLY END OF THE SUBSIDY", abuse_subsidy_end);
    section(seed, "PRICES, WITH A LIVE TARIFF", abuse_prices);
    section(seed, "THE COMPUTE MARKET", abuse_market);
    section(seed, "BENCHMARKS, ATTESTATION AND MINING", abuse_benchmarks);
    heading("PARTITIONS, WITH RUNNING PROGRAMS");
    abuse_partitions(seed);
}

/* Ending the subsidy takes 80,000 replicas, which is too slow for the suite. */
SCENARIO(abuses, 1)
{
    report(seed, false);
}

SCENARIO(abuses_all, 0)
{
    report(seed, true);
}

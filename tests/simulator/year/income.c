/* income.c: compares the sequencer's income with the Celestia fees for what it has published. */
#include "tests/simulator/year/nights.h"

#include "adapters/celestia/cost.h"
#include "roles/chain/queries.h"
#include "roles/reducers.h"
#include "tests/simulator/bench/meter.h"

#include <stdio.h>

enum { SHARE_PAYLOAD = 482 }; /* of the 512 bytes of a Celestia share */
enum { NOT_STORAGE, PROOFS, REPAIRS, MOVES, STATUS, RECEIPTS, FILES, STAGES };

static const char *const stage_names[STAGES] = {[PROOFS] = "proofs",
                                                [REPAIRS] = "assignments, challenges, removals",
                                                [MOVES] = "handovers",
                                                [STATUS] = "quarantines and releases",
                                                [RECEIPTS] = "receipts and subsidy",
                                                [FILES] = "files, rent and all other events"};

static struct meter meter;
static uint64_t first_balance;

/* Every event counts as storage, unless a network without files and outages publishes it too. */
static uint32_t stage_of(uint32_t event)
{
    switch (event) {
    case dsdn_EVENT_node_heartbeat:
    case dsdn_EVENT_validator_reported:
    case dsdn_EVENT_checkpoint_declared: return NOT_STORAGE;
    case dsdn_EVENT_replica_added:
    case dsdn_EVENT_replica_healed: return PROOFS;
    case dsdn_EVENT_replica_assigned:
    case dsdn_EVENT_heal_assigned:
    case dsdn_EVENT_replica_missing_reported:
    case dsdn_EVENT_replica_removed: return REPAIRS;
    case dsdn_EVENT_replica_released: return MOVES;
    case dsdn_EVENT_node_status_set: return STATUS;
    case dsdn_EVENT_reward_collected:
    case dsdn_EVENT_receipt_signed:
    case dsdn_EVENT_claim_submitted:
    case dsdn_EVENT_subsidy_metrics_submitted: return RECEIPTS;
    default: return FILES;
    }
}

static uint64_t balance(void)
{
    return dsdn_chain_balance(nights_state(), network.coordinator->key.public_key);
}

/* At the token price from which the profile derives its rent. */
static double fee_tokens(uint64_t gas)
{
    return meter_usd(gas) * 1e9 / (double)DSDN_SETTING(nights_state(), price_emergency);
}

static uint64_t gas_of_bytes(uint64_t bytes)
{
    return bytes * DSDN_GAS_SHARE / SHARE_PAYLOAD;
}

static void print_cost(const char *name, uint64_t cnt, uint64_t bytes, uint64_t gas)
{
    printf("  %-40s %7llu %10llu bytes %10.4f tokens\n", name, (unsigned long long)cnt,
           (unsigned long long)bytes, fee_tokens(gas));
}

void income_begin(void)
{
    meter = (struct meter){.total.cnt = 0};
    first_balance = balance();
    meter_start(&meter, stage_of);
}

void income_end(void)
{
    const struct dsdn_state *s = nights_state();
    const double income = in_tokens(balance() - first_balance);
    const uint64_t bytes = meter.total.bytes - meter.overhead.bytes, gas = gas_of_bytes(bytes);
    uint64_t events = 0;
    meter_stop();
    meter_print_prices();
    printf("the sequencer earned %.4f tokens, %.4f of them from rent, and paid Celestia for:\n", income,
           in_tokens(dsdn_fee_total_at(s, dsdn_fee_total_find(s, ""))->publisher_rewards));
    for (uint32_t i = PROOFS; i < STAGES; i++) {
        const struct meter_reading *r = &meter.stages[i];
        print_cost(stage_names[i], r->cnt, r->bytes, gas_of_bytes(r->bytes));
        events += r->cnt;
    }
    print_cost("all storage events", events, bytes, gas);
    print_cost("the rest of their Celestia transactions", meter.overhead.cnt, meter.overhead.bytes,
               meter.total.gas - gas);
    SIM_CHECK(!meter.stages[MOVES].cnt, "an outage made a healthy node hand over a replica");
    SIM_CHECK(income >= fee_tokens(gas), "the sequencer's income does not cover the storage events");
}

/* ---- a network without files ---- */

static uint32_t idle_stage_of(uint32_t event)
{
    return event == dsdn_EVENT_node_heartbeat ? 1 : 0;
}

/* Timers are punctual here, so that empty batches have their real rate. */
SCENARIO(bench_idle, 0)
{
    const uint64_t times = 365;
    struct meter m = {.total.cnt = 0};
    network_create(seed, (struct network_plan){.profile = "mainnet", .nodes = NIGHTS_NODES, .reporters = 4});
    network_start();
    sim_set_idle(2 * SECOND);
    sim_run(HOUR);
    meter_start(&m, idle_stage_of);
    sim_run(DAY);
    meter_stop();
    SIM_CHECK(m.stages[1].cnt, "no heartbeat was counted");
    printf("a year without files and with four validators, extrapolated from a day:\n");
    print_cost("all Celestia transactions", times * m.all.cnt, times * m.all.bytes, times * m.all.gas);
    print_cost("of that, the bytes of heartbeats", times * m.stages[1].cnt, times * m.stages[1].bytes,
               gas_of_bytes(times * m.stages[1].bytes));
    network_end();
}

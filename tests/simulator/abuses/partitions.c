/* partitions.c: the player cuts other validators off from the sequencer and from Celestia.  These trials run the real programs. */
#include "tests/simulator/abuses/report.h"

#include "roles/duty/queries.h"

enum { REPORTERS = 4 };

#define STAKE (50000 * TOKEN)

/* The player has the last validator. */
static enum side side_of(const uint8_t key[32])
{
    return dsdn_equal32(key, network.reporters[REPORTERS - 1]->key.public_key) ? SIDE_PLAYER : SIDE_OTHERS;
}

static void observe_until(struct run *run, uint64_t end_ms)
{
    for (; sim.now_ms < end_ms; sim_run(MINUTE)) run_observe(run, daemon_state(network.coordinator), side_of);
}

static void cut_off(uint32_t victims, bool cut)
{
    for (uint32_t i = 0; i < victims; i++) network.reporters[i]->machine->isolated = network.reporters[i]->machine->celestia_cut = cut;
}

/* The partition lasts five hours, which is longer than 17 windows.  Figure: the slashed stake.  Count: jailings. */
static struct run partition(uint64_t seed, uint32_t victims)
{
    struct run run = {.length_ms = 6 * HOUR + 10 * MINUTE};
    network_create(seed, (struct network_plan){.profile = "mainnet", .reporters = REPORTERS});
    network_start();
    sim_set_idle(30 * SECOND);
    observe_until(&run, 25 * MINUTE);
    cut_off(victims, true);
    observe_until(&run, 25 * MINUTE + 5 * HOUR);
    cut_off(victims, false);
    observe_until(&run, run.length_ms);
    const struct dsdn_state *s = daemon_state(network.coordinator);
    for (uint32_t i = 0; i < REPORTERS; i++) run.count += dsdn_standing_of(s, network.reporters[i]->key.public_key)->jailings;
    run.figure = REPORTERS * STAKE - dsdn_supply_at(s, dsdn_supply_find(s, "\0"))->staked;
    sim_set_idle(SECOND);
    network_end();
    return run;
}

void abuse_partitions(uint64_t seed)
{
    const struct run whole = partition(seed, 0);
    for (uint32_t victims = 1; victims <= 2; victims++) {
        struct row r = row_of(whole, partition(seed, victims));
        row_print(victims == 1 ? "One of four validators is cut off for five hours" : "Two of four are cut off", &r, "%llu jailed; %.0f slashed",
                  (unsigned long long)r.with.count, tokens(r.with.figure));
        SIM_CHECK(!whole.count && !row_pays(&r), "a partition pays");
        SIM_CHECK(r.with.count == (victims == 1) && r.with.figure == r.with.count * STAKE / 200, "the partition cost more than one offence");
    }
}

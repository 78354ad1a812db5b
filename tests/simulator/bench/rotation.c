/* rotation.c: what the change from one committee to the next takes, while a user keeps transferring tokens.
 * The parameters are mainnet's, except that an epoch lasts 45 minutes. */
#include "tests/simulator/bench/meter.h"

#include "roles/committee/committee.h"
#include "roles/committee/rotation.h"

#include <stdio.h>

enum { LATENCY_MS = 10 /* of each machine, so about 50 ms for a round trip */ };

static uint32_t rotation_stage(uint32_t event)
{
    return dsdn_catalogue.events->events[event].type >> 8 == dsdn_catalogue.events->events[dsdn_EVENT_dkg_started].type >> 8;
}

struct transfers {
    uint64_t cnt, total_ms, longest_ms;
    bool stop;
};

static int action_transfer(struct dsdn *client, void *transfers, struct dsdn_error *error)
{
    struct transfers *t = transfers;
    for (uint64_t fee; !t->stop; sim_run(sim_random(CELESTIA_BLOCK_MS))) {
        uint64_t begun_ms = sim.now_ms;
        int rc = dsdn_transfer_tokens(client, network.operator->key.public_key, 1, &fee, error);
        if (rc) return rc;
        uint64_t took_ms = sim.now_ms - begun_ms;
        t->cnt++;
        t->total_ms += took_ms;
        if (took_ms > t->longest_ms) t->longest_ms = took_ms;
    }
    return DSDN_OK;
}

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static bool handed_over(uint64_t epoch)
{
    uint32_t row = dsdn_committee_find(state(), epoch);
    return row != DSDN_NO_ROW && dsdn_sys_committee_at(state(), row)->completed;
}

static double mean_s(const struct transfers *t)
{
    return (double)t->total_ms / (double)t->cnt / SECOND;
}

static void measure(uint64_t seed, uint32_t members)
{
    struct transfers during = {.cnt = 0};
    struct meter m = {.total.cnt = 0};
    char parameters[80];
    (void)snprintf(parameters, sizeof parameters, "rotation=1 committee_epoch_ms=2700000 committee_seats=%u", members);
    network_create(seed, (struct network_plan){.users = 1, .committee = members, .staked = true, .parameters = parameters});
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->latency_ms = LATENCY_MS;
    network_start();
    SIM_AWAIT(dsdn_committee_epoch_end(state()) > SIM_EPOCH_MS + sim.now_ms + 10 * MINUTE, 2 * HOUR);
    uint64_t next_epoch = dsdn_head(state())->authority_epoch + 1, end_ms = dsdn_committee_epoch_end(state()) - SIM_EPOCH_MS;
    sim_run(end_ms - 10 * MINUTE - sim.now_ms);

    const struct process_status *user = process_status(user_start(network.users[0], action_transfer, &during));
    sim_run(end_ms - sim.now_ms);
    struct transfers before = during;
    during = (struct transfers){.cnt = 0};
    meter_start(&m, rotation_stage);
    SIM_AWAIT(dsdn_committee_ceremony(state()) && dsdn_committee_ceremony(state())->state == DSDN_CEREMONY_OBJECTIONS, 2 * HOUR);
    uint64_t dealt_ms = sim.now_ms - end_ms;
    SIM_AWAIT(handed_over(next_epoch) && dsdn_head(state())->authority_epoch == next_epoch, 2 * HOUR);
    uint64_t rotated_ms = sim.now_ms - end_ms;
    sim_run(2 * MINUTE);
    meter_stop();
    during.stop = true;
    SIM_AWAIT(!user->running, HOUR);
    SIM_CHECK(!user->rc, "a transfer failed: %s", user->error.message);
    network_end();
    printf("%7u %6.0f s %7.0f s %8llu %9.5f %9.5f %8.1f s (%4.1f) %8.1f s (%4.1f)\n", members, (double)dealt_ms / SECOND,
           (double)rotated_ms / SECOND, (unsigned long long)m.stages[1].bytes, meter_tia(m.total.gas), meter_usd(m.total.gas),
           mean_s(&before), (double)before.longest_ms / SECOND, mean_s(&during), (double)during.longest_ms / SECOND);
    (void)fflush(stdout);
}

SCENARIO(bench_rotation, 0)
{
    static const uint32_t sizes[] = {3, 4, 7};
    meter_print_prices();
    printf("%7s %8s %9s %8s %9s %9s   %s\n", "members", "DKG", "rotation", "bytes", "TIA", "USD", "a transfer before and during: mean (longest)");
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) measure(seed, sizes[i]);
}

/* progress.c: the rule of progress.  Healing everything would hide a stall that only the missing machine can
 * end, or that ends after hours.  So one tolerated fault stays, and everybody else must go on by a deadline.
 */
#include "tests/simulator/faults/world.h"

enum {
    ROUNDS = 3 /* transfers, one after the other: a single batch may have been under way */,
    SUBMIT_MS = 5000
};

static bool is_healthy(const struct daemon *d)
{
    return d && d != faults_lasting_victim() && !subject_of(d->machine)->absent;
}

/* The first transfer from this one on that a healthy coordinator has accepted; transfer_cnt: none. */
static uint32_t accepted_since(uint32_t i)
{
    while (i < world->transfer_cnt &&
           !(world->transfers[i].acknowledged && is_healthy(world->transfers[i].by)))
        i++;
    return i;
}

/* Who has not applied all that healthy coordinators accepted, up to this transfer; NULL: nobody. */
static const char *laggard(uint32_t last)
{
    static char text[200];
    for (uint32_t k = 0; k < network.daemon_cnt; k++) {
        const struct daemon *d = network.daemons[k];
        for (uint32_t i = accepted_since(0); is_healthy(d) && i <= last; i = accepted_since(i + 1)) {
            if (daemon_state(d) && traffic_received(daemon_state(d), &world->transfers[i])) continue;
            (void)snprintf(text, sizeof text,
                           "%s, at batch %llu, has not applied transfer %u, which %s accepted",
                           d->machine->name, (unsigned long long)daemon_log(d).next, i + 1,
                           world->transfers[i].by->machine->name);
            return text;
        }
    }
    return NULL;
}

/* Healthy Celestia nodes are not in step either: any of them may be a block behind. */
static void shuffle_nodes(uint32_t percent)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        network.daemons[i]->machine->celestia_lag = sim_chance(percent);
}

static void wait_or_fail(uint64_t deadline_ms, uint64_t ms, const char *why)
{
    SIM_CHECK(sim.now_ms < deadline_ms, "no progress within %d minutes after the faults: %s",
              PROGRESS_MINUTES, why);
    if (sim_chance(15)) shuffle_nodes(50);
    world_run(ms);
}

static void await_transfer(uint64_t deadline_ms)
{
    const uint32_t first = world->transfer_cnt;
    for (uint64_t submit_ms = 0; accepted_since(first) == world->transfer_cnt;) {
        if (sim.now_ms >= submit_ms) {
            traffic_submit_anywhere();
            submit_ms = sim.now_ms + SUBMIT_MS;
        }
        wait_or_fail(deadline_ms, SECOND / 2, "no coordinator accepts a transfer");
    }
    for (const char *why; (why = laggard(accepted_since(first)));) wait_or_fail(deadline_ms, SECOND, why);
}

void progress_check(void)
{
    const uint64_t begun_ms = sim.now_ms, deadline_ms = begun_ms + PROGRESS_MINUTES * MINUTE;
    if (world->plan.hosts) light_user_restart();
    for (int i = 0; i < ROUNDS; i++) await_transfer(deadline_ms);
    while (world->plan.hosts && !world->light.has_paid_and_read)
        wait_or_fail(deadline_ms, SECOND, "a light client cannot pay, and then read its balance");
    SIM_CHECK(!world->manual || world->occurred >> OCCURS_quorum & 1,
              "the operator could not enter fallback");
    shuffle_nodes(0);
    sim_note("progress took %llu s", (unsigned long long)(sim.now_ms - begun_ms) / SECOND);
}

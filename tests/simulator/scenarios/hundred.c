/* hundred.c: all 100 places of the profile `mainnet` have a running validator.  A user pays for an hour,
 * while ten of them lose power in each window of reports.  It prints what the validators use. */
#include "tests/simulator/scenario.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "tests/simulator/bench/meter.h"

#include <stdio.h>
#include <time.h>

enum { VALIDATORS = 100, QUORUM = 4, WINDOWS = 4, FAILING = 10 };
#define WINDOW (15 * MINUTE)
#define OUTAGE (3 * MINUTE)
#define MIB    1048576.0

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static struct daemon *validator(uint32_t i)
{
    return i < QUORUM ? network.validators[i] : network.reporters[i - QUORUM];
}

struct payments {
    uint64_t end_ms, units, cnt;
};

static int action_pay(struct dsdn *client, void *payments, struct dsdn_error *error)
{
    for (struct payments *p = payments; sim.now_ms < p->end_ms; p->cnt++) {
        uint64_t fee, units = TOKEN + p->cnt;
        int rc = dsdn_transfer_tokens(client, network.users[1]->key.public_key, units, &fee, error);
        if (rc) return rc;
        p->units += units;
    }
    return DSDN_OK;
}

/* One of the ten is a member of the quorum. */
static void play_window(uint32_t window)
{
    for (uint32_t i = window; i < VALIDATORS; i += VALIDATORS / FAILING)
        machine_lose_power(validator(i)->machine);
    sim_run(OUTAGE);
    for (uint32_t i = window; i < VALIDATORS; i += VALIDATORS / FAILING) daemon_start(validator(i));
    sim_run(WINDOW - OUTAGE);
}

static void check_reports(void)
{
    for (uint32_t i = 0; i < VALIDATORS; i++) {
        const uint8_t *key = validator(i)->key.public_key;
        const struct dsdn_row_standing *standing = dsdn_standing_of(state(), key);
        SIM_CHECK(daemon_live(validator(i)) && dsdn_validator_active(state(), key),
                  "validator %u is not active", i);
        SIM_CHECK(standing && !standing->missed && standing->reported >= WINDOWS - 1,
                  "validator %u has missed a report", i);
    }
}

static void print_use(const struct payments *payments, const struct meter *meter, double cpu_seconds)
{
    uint64_t memory = 0, disk = 0;
    for (uint32_t i = 0; i < VALIDATORS; i++) {
        uint64_t own_memory = process_memory_bytes(validator(i)->process);
        uint64_t own_disk = machine_disk_bytes(validator(i)->machine, "data");
        if (own_memory > memory) memory = own_memory;
        if (own_disk > disk) disk = own_disk;
    }
    printf("%d validators for an hour, with %llu transfers in %llu batches\n", VALIDATORS,
           (unsigned long long)payments->cnt, (unsigned long long)daemon_log(network.coordinator).next);
    printf("memory of one, at most       %6.1f MiB\n", (double)memory / MIB);
    printf("disk of one, at most         %6.1f MiB\n", (double)disk / MIB);
    printf("CPU time of the simulation   %6.1f s\n", cpu_seconds);
    printf("posted to Celestia           %6.2f MiB, for %.2f TIA\n", (double)meter->all.bytes / MIB,
           meter_tia(meter->all.gas));
}

static uint32_t no_stage(uint32_t event)
{
    (void)event;
    return 0;
}

SCENARIO(hundred_validators, 1)
{
    network_create(seed, (struct network_plan){.profile = "mainnet",
                                               .validators = QUORUM,
                                               .staked_quorum = true,
                                               .reporters = VALIDATORS - QUORUM,
                                               .users = 2});
    network_start();
    const uint8_t *payee = network.users[1]->key.public_key;
    const uint64_t before = dsdn_chain_balance(state(), payee);
    const clock_t begun = clock();
    struct meter meter = {.all.cnt = 0};
    struct payments payments = {.end_ms = sim.now_ms + WINDOWS * WINDOW};
    const struct process_status *payer = process_status(user_start(network.users[0], action_pay, &payments));

    meter_start(&meter, no_stage);
    for (uint32_t window = 0; window < WINDOWS; window++) play_window(window);
    meter_stop();

    SIM_AWAIT(!payer->running, MINUTE);
    SIM_CHECK(!payer->rc, "a transfer failed: %s", payer->error.message);
    SIM_CHECK(payments.cnt >= 120, "transfers took over 30 seconds on average");
    network_check_roots(NULL);
    SIM_CHECK(dsdn_chain_balance(state(), payee) == before + payments.units,
              "the payee has another sum than was sent");
    check_reports();
    print_use(&payments, &meter, (double)(clock() - begun) / CLOCKS_PER_SEC);
    network_end();
}

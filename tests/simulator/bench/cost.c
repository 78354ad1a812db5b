/* cost.c: the Celestia fees for uploading objects and for paying their three nodes for one period.
 *
 * The period of 28 days is 2,000 times shorter and the rent 2,000 times higher, so a reward is that of a real period.  receipt_min
 * is lowered, because a few small objects would otherwise earn no receipt. */
#include "tests/simulator/bench/meter.h"

#include "roles/receipts/pot.h"

#include <stdio.h>

#define PARAMETERS "collect_ms=1209600 storage_price=10000000000 receipt_min=1"

enum { NODES = 3, UPLOADERS = 20 };
enum { UPLOAD = 1, CHUNK, RECEIPT, CLAIM };

static uint32_t upload_stage(uint32_t event)
{
    switch (event) {
    case dsdn_EVENT_object_declared:
    case dsdn_EVENT_rent_paid: return UPLOAD;
    case dsdn_EVENT_chunk_declared:
    case dsdn_EVENT_replica_assigned:
    case dsdn_EVENT_replica_added: return CHUNK;
    default: return 0;
    }
}

static uint32_t payment_stage(uint32_t event)
{
    switch (event) {
    case dsdn_EVENT_reward_collected:
    case dsdn_EVENT_receipt_signed: return RECEIPT;
    case dsdn_EVENT_replica_added: /* the proof of a drawn replica */
    case dsdn_EVENT_claim_submitted: return CLAIM;
    default: return 0;
    }
}

struct uploads {
    uint64_t size;
    uint32_t cnt, begun;
};

static int action_put_all(struct dsdn *client, void *uploads, struct dsdn_error *error)
{
    struct uploads *u = uploads;
    int rc = DSDN_OK;
    while (!rc && u->begun < u->cnt) {
        struct test_file file = {.seed = ++u->begun, .size = u->size};
        (void)snprintf(file.name, sizeof file.name, "file-%u", u->begun);
        rc = action_put(client, &file, error);
    }
    return rc;
}

static void upload(struct uploads *u)
{
    const struct process_status *users[UPLOADERS];
    for (uint32_t i = 0; i < network.plan.users; i++) users[i] = process_status(user_start(network.users[i], action_put_all, u));
    for (uint32_t i = 0; i < network.plan.users; i++) {
        SIM_AWAIT(!users[i]->running, DAY);
        SIM_CHECK(!users[i]->rc, "an upload failed: %s", users[i]->error.message);
    }
}

static struct dsdn_row_earning earning_of(uint32_t node)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    uint32_t row = dsdn_earning_find(s, network.nodes[node]->key.public_key);
    return row == DSDN_NO_ROW ? (struct dsdn_row_earning){.receipts = 0} : *dsdn_earning_at(s, row);
}

/* Waits until each node is paid once more, and returns what they received. */
static uint64_t await_payments(void)
{
    struct dsdn_row_earning before[NODES];
    uint64_t units = 0;
    for (uint32_t i = 0; i < NODES; i++) before[i] = earning_of(i);
    for (uint32_t i = 0; i < NODES; i++) SIM_AWAIT(earning_of(i).receipts > before[i].receipts, 2 * HOUR);
    for (uint32_t i = 0; i < NODES; i++) {
        SIM_CHECK(earning_of(i).receipts == before[i].receipts + 1, "a node was paid twice in one period");
        units += earning_of(i).units - before[i].units;
    }
    return units;
}

static void print_row(const char *stage, struct meter_reading r, const char *counted)
{
    printf("  %-8s %7llu %-13s %10llu bytes %10.6f TIA %10.6f USD\n", stage, (unsigned long long)r.cnt, counted,
           (unsigned long long)r.bytes, meter_tia(r.gas), meter_usd(r.gas));
}

static void measure(uint64_t seed, uint32_t objects)
{
    struct uploads uploads = {.size = (uint64_t)bench_setting("SIM_OBJECT_BYTES", 4096), .cnt = objects};
    struct meter m = {.total.cnt = 0};
    uint32_t users = objects < UPLOADERS ? objects : UPLOADERS;
    network_create(seed, (struct network_plan){.nodes = NODES, .users = users, .parameters = PARAMETERS});
    network_start();
    meter_start(&m, upload_stage);
    upload(&uploads);
    meter_stop();
    await_payments(); /* this period began before the last upload */
    meter_start(&m, payment_stage);
    uint64_t reward = await_payments();
    meter_stop();
    network_end();

    printf("objects: %u of %llu bytes; uploaders: %u\n", objects, (unsigned long long)uploads.size, users);
    print_row("upload", m.stages[UPLOAD], "events");
    print_row("chunk", m.stages[CHUNK], "events");
    print_row("DA", m.overhead, "Celestia txs");
    print_row("receipt", m.stages[RECEIPT], "events");
    print_row("claim", m.stages[CLAIM], "events");
    printf("  reward   %.8f NUSA for the nodes; the payment needs no event\n", (double)reward / (double)TOKEN);
    print_row("total", m.total, "Celestia txs");
    (void)fflush(stdout);
}

SCENARIO(bench_cost, 0)
{
    double most = bench_setting("SIM_OBJECTS", 10000);
    meter_print_prices();
    for (uint32_t objects = 1; objects <= most; objects *= 100) measure(seed, objects);
}

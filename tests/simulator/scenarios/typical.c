/* Ordinary use of a network with mainnet's parameters.  The logs that the real services write here define the shapes of the
 * generator (roles/generator/shape.h), and with them the benchmarks.  With SIM_KEEP=1 the logs are kept. */
#include "log/store.h"
#include "roles/dsdn.h"
#include "roles/generator/shape.h"
#include "statemachine/prepare.h"
#include "tests/simulator/scenario.h"

#include <stdio.h>

struct load {
    const char *shape;
    uint32_t nodes, users;
    uint32_t files; /* in one visit */
    uint64_t pause_ms, length_ms;
};

struct tally {
    struct dsdn_prepared prepared;
    uint64_t batches, events, signatures, bytes;
};

static uint32_t uploaded;

/* Uploads files and deletes every fifth. */
static int visit(struct dsdn *client, void *load, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t left = ((const struct load *)load)->files; !rc && left; left--) {
        struct test_file file = {.seed = ++uploaded, .size = 16384};
        (void)snprintf(file.name, sizeof file.name, "file-%u", uploaded);
        rc = action_put(client, &file, error);
        if (!rc && file.seed % 5 == 0) rc = action_delete(client, &file, error);
    }
    return rc;
}

static int count(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct tally *t = self;
    int rc = dsdn_prepare(&t->prepared, &dsdn_catalogue, 0, batch->bytes, batch->len, error);
    t->batches++;
    t->events += t->prepared.op_cnt;
    t->signatures += 1 + t->prepared.signed_cnt + t->prepared.embedded_cnt;
    t->bytes += batch->len;
    return rc;
}

static void count_log(struct tally *t, struct dsdn_genesis *genesis)
{
    struct dsdn_source *log;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    char dir[64];
    int rc;
    (void)snprintf(dir, sizeof dir, "%s/log", network.coordinator->data);
    SIM_CHECK(!dsdn_log_source_open(dir, NULL, &log, NULL), "cannot open %s", dir);
    SIM_CHECK(!dsdn_genesis_load(genesis, &dsdn_io_system, GENESIS_FILE, NULL), "cannot read the genesis");
    while (!(rc = dsdn_source_next(log, &buffer, &record, NULL)))
        SIM_CHECK(!count(t, &(struct dsdn_generated_batch){.bytes = record.batch, .len = record.len}, NULL), "a batch is malformed");
    SIM_CHECK(rc == DSDN_E_AGAIN, "the log ends with %s", dsdn_error_name(rc));
    dsdn_source_close(log);
    dsdn_buffer_free(&buffer);
    dsdn_prepared_free(&t->prepared);
}

static void compare(const char *figure, double generated, double real)
{
    printf("%-22s %8.2f generated, %8.2f by the services\n", figure, generated, real);
    SIM_CHECK(generated > 0.8 * real && generated < 1.2 * real, "the generator's %s are off by more than 20 %%", figure);
}

static void compare_with_generator(const struct load *load, const struct tally *real, const struct dsdn_genesis *genesis)
{
    struct tally made = {.batches = 0};
    struct dsdn_genesis its;
    const struct dsdn_shape_options options = {.shape = load->shape, .seed = 1, .events = real->events, .emit = count, .self = &made,
                                               .protocol = DSDN_SHAPE_PROTOCOL};
    SIM_CHECK(!dsdn_shape_generate(&options, NULL) && !dsdn_shape_genesis(&options, &its, NULL), "the generator failed");
    compare("events per batch", (double)made.events / (double)made.batches, (double)real->events / (double)real->batches);
    compare("signatures per event", (double)made.signatures / (double)made.events, (double)real->signatures / (double)real->events);
    compare("bytes per event", (double)made.bytes / (double)made.events, (double)real->bytes / (double)real->events);
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++)
        SIM_CHECK(dsdn_genesis_parameter(&its.event, i) == dsdn_genesis_parameter(&genesis->event, i), "the generator has another %s",
                  dsdn_parameters[i].name);
    dsdn_genesis_free(&its);
    dsdn_prepared_free(&made.prepared);
}

/* The shapes keep the values that `init` gave in their protocol, so that their logs keep their bytes. */
#define OF_THE_SHAPES "leave_ms=1200000 subsidy_cap_bps=0 validator_epoch_ms=3600000"

static void play(uint64_t seed, struct load load)
{
    const struct process_status *visits[USERS_MAX] = {0};
    struct tally real = {.batches = 0};
    struct dsdn_genesis genesis;
    uploaded = 0;
    network_create(seed, (struct network_plan){.parameters = OF_THE_SHAPES, .validators = 3, .nodes = load.nodes, .users = load.users});
    network_start();
    sim_set_idle(5 * SECOND);
    for (uint64_t end = sim.now_ms + load.length_ms; sim.now_ms < end; sim_run(load.pause_ms))
        for (uint32_t i = 0; i < load.users; i++)
            if (!visits[i] || !visits[i]->running) visits[i] = process_status(user_start(network.users[i], visit, &load));
    for (uint32_t i = 0; i < load.users; i++) SIM_AWAIT(!visits[i]->running, DAY);
    network_check_roots(NULL);
    count_log(&real, &genesis);
    compare_with_generator(&load, &real, &genesis);
    dsdn_genesis_free(&genesis);
    network_end();
}

SCENARIO(typical_quiet, 1)
{
    play(seed, (struct load){"quiet", .nodes = 12, .users = 3, .files = 5, .pause_ms = HOUR, .length_ms = 4 * HOUR});
}

SCENARIO(typical_busy, 1)
{
    play(seed, (struct load){"busy", .nodes = 6, .users = 32, .files = 10, .pause_ms = 5 * SECOND, .length_ms = 6 * MINUTE});
}

/* host.c: what services/host/host.h promises to a service, observed by a minimal one. */
#include "services/host/openapi.h"
#include "tests/simulator/scenario.h"

#include <stdlib.h>

enum { CALL_MS = 80000 /* long enough for Celestia to count as silent, and short enough for the log to count as current */ };

/* How often each callback has run. */
struct counts {
    uint64_t duties, ticks, waits, heights, unreadable;
};

static struct counts counts;
static bool call_wanted;
static struct daemon *probe;

/* ---- the service ---- */

static void on_state(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "text/plain", "", 0);
}

static int on_open(void *self, struct dsdn_error *error)
{
    static const struct dsdn_route routes[] = {PAGE_ALWAYS("/health", page_health), PAGE_ALWAYS("/ready", host_route_ready),
                                               PAGE_ALWAYS("/metrics", host_route_metrics),
                                               {.method = "GET", .path = "/state", .answer = on_state}, {.method = NULL}};
    int rc = host_open_log(self, NULL, error);
    if (!rc) rc = host_open_jobs(self, 1, error);
    if (!rc) rc = host_listen(self, "--listen", probe->options.gateway.listen, routes, false, error);
    if (!rc) host_announce_url(self, probe->options.gateway.listen);
    return rc;
}

static int on_duties(void *self, struct dsdn_error *error)
{
    const struct host *h = self;
    (void)error;
    SIM_CHECK(h->phase == HOST_LIVE && h->has_state, "duties are called in phase %d", h->phase);
    counts.duties++;
    return DSDN_OK;
}

static void slow_step(void *self)
{
    (void)self;
    sim_run(CALL_MS);
}

static int on_tick(void *self, struct dsdn_error *error)
{
    (void)error;
    counts.ticks++;
    if (call_wanted) host_call(self, slow_step);
    call_wanted = false;
    return DSDN_OK;
}

static void on_waiting(void *self)
{
    (void)self;
    counts.waits++;
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    (void)self, (void)height;
    counts.heights++;
}

static void on_health(void *self, struct health *health, bool reading)
{
    (void)self, (void)health;
    counts.unreadable += !reading;
}

static int probe_main(void *unused, struct dsdn_error *error)
{
    static const struct service service = {.name = "probe",
                                           .ready_help = "1 when it is ready",
                                           .open = on_open,
                                           .height = on_height,
                                           .duties = on_duties,
                                           .tick = on_tick,
                                           .waiting = on_waiting,
                                           .health = on_health};
    struct host *h = calloc(1, sizeof *h);
    (void)unused;
    SIM_CHECK(h, "out of memory");
    int rc = host_run(&service, h, &probe->options.host, error);
    free(h);
    return rc;
}

/* ---- helpers ---- */

/* It borrows the options and the address of a gateway. */
static void probe_start(void)
{
    counts = (struct counts){.duties = 0};
    probe = daemon_new(DAEMON_GATEWAY, "probe");
    probe->process = process_start(probe->machine, probe_main, NULL);
}

static void begin_live(uint64_t seed, struct network_plan plan)
{
    network_create(seed, plan);
    network_start();
    probe_start();
    SIM_AWAIT(daemon_live(probe), MINUTE);
    sim_run(MINUTE);
}

static void end(void)
{
    SIM_AWAIT(daemon_live(probe), HOUR);
    daemon_stop(probe);
    network_end();
}

static void expect_response(const struct daemon *d, const char *target, long status, const char *text)
{
    struct response r = http_get(network.operator->machine, d, target);
    SIM_CHECK(r.status == status && strstr(r.body, text), "%s%s: expected %ld \"%s\", received %ld %.300s", d->machine->name, target, status,
              text, r.status, r.body);
}

/* Ticks continue in every phase, and duties only while it is live. */
static void expect_phase(enum host_phase phase)
{
    struct counts before = counts;
    sim_run(10 * SECOND);
    if (phase == HOST_LIVE) SIM_AWAIT(daemon_live(probe), SECOND); /* it may be reading a new block */
    SIM_CHECK(daemon_host(probe)->phase == phase, "the phase is %d, not %d", daemon_host(probe)->phase, phase);
    SIM_CHECK(counts.ticks > before.ticks, "there are no ticks in phase %d", phase);
    SIM_CHECK((counts.duties > before.duties) == (phase == HOST_LIVE), "duties were called %llu times in phase %d",
              (unsigned long long)(counts.duties - before.duties), phase);
}

/* ---- scenarios ---- */

/* Before there is a state, only the routes that describe the process respond. */
SCENARIO(host_first_start, 1)
{
    network_create(seed, (struct network_plan){.gateway = true});
    daemon_start(network.coordinator);
    sim_run(10 * MINUTE);
    probe_start();
    daemon_start(network.gateway);
    probe->machine->block_read_ms = network.gateway->machine->block_read_ms = SECOND;
    sim_run(10 * SECOND);
    expect_phase(HOST_CATCHING_UP);
    expect_response(probe, "/state", 503, "CATCHING_UP");
    expect_response(network.gateway, "/lease/0000000000000000000000000000000000000000000000000000000000000001", 503, "CATCHING_UP");
    expect_response(network.gateway, "/status", 200, "CATCHING_UP");
    const struct daemon *both[] = {probe, network.gateway};
    for (size_t i = 0; i < sizeof both / sizeof *both; i++) {
        expect_response(both[i], "/health", 200, "");
        expect_response(both[i], "/ready", 503, "\"ready\":false");
        expect_response(both[i], "/metrics", 200, "\ndsdn_host_phase 0\n");
    }
    probe->machine->block_read_ms = network.gateway->machine->block_read_ms = 0;
    SIM_AWAIT(daemon_live(probe), 10 * MINUTE);
    expect_phase(HOST_LIVE);
    expect_response(probe, "/state", 200, "");
    end();
}

/* Without a DA layer the duties stop, but requests are still served from the last state. */
SCENARIO(host_stalls, 1)
{
    begin_live(seed, (struct network_plan){.validators = 0});
    probe->machine->celestia_cut = true;
    sim_run(10 * MINUTE);
    expect_phase(HOST_STALLED);
    expect_response(probe, "/state", 200, "");
    expect_response(probe, "/ready", 503, "NODE_SILENT");
    expect_response(probe, "/metrics", 200, "\ndsdn_host_phase 2\n");

    probe->machine->celestia_cut = false;
    probe->machine->block_read_ms = SECOND;
    SIM_AWAIT(daemon_host(probe)->phase != HOST_STALLED, 2 * MINUTE);
    expect_phase(HOST_CATCHING_UP);
    expect_response(probe, "/state", 200, "");
    probe->machine->block_read_ms = 0;
    SIM_AWAIT(daemon_live(probe), 10 * MINUTE);
    expect_phase(HOST_LIVE);

    celestia.halted = true;
    sim_run(MINUTE);
    expect_phase(HOST_STALLED);
    celestia.halted = false;
    end();
}

/* While a fallback layer supplies the batches, a halt of Celestia does not stop the duties. */
SCENARIO(host_on_fallback, 1)
{
    begin_live(seed, (struct network_plan){.validators = 1});
    celestia.halted = true;
    sim_run(10 * MINUTE);
    expect_phase(HOST_LIVE);
    probe->machine->isolated = true;
    sim_run(5 * MINUTE);
    expect_phase(HOST_STALLED);
    probe->machine->isolated = celestia.halted = false;
    end();
}

/* The job owns the state, so nothing else may read or change it.  The pause is not blamed on Celestia. */
SCENARIO(host_call, 1)
{
    begin_live(seed, (struct network_plan){.validators = 0});
    call_wanted = true;
    SIM_AWAIT(daemon_host(probe)->calling, 5 * SECOND);
    struct counts before = counts;
    sim_run(CALL_MS - 10 * SECOND);
    expect_response(probe, "/state", 503, "CATCHING_UP");
    expect_response(probe, "/ready", 200, "");
    SIM_CHECK(counts.waits > before.waits, "`waiting` is not called");
    SIM_CHECK(counts.heights == before.heights && counts.ticks == before.ticks && counts.duties == before.duties,
              "another callback ran during the call");
    sim_run(MINUTE);
    SIM_CHECK(counts.unreadable == before.unreadable, "the call was reported as a problem with reading the log");
    expect_phase(HOST_LIVE);
    expect_response(probe, "/state", 200, "");
    end();
}

/* Celestia prunes blocks that the running service has not read, so it continues from a checkpoint. */
SCENARIO(host_switches, 1)
{
    begin_live(seed, (struct network_plan){.validators = 1, .parameters = "attest_every=100"});
    probe->machine->isolated = true;
    celestia.retention_ms = DAY;
    sim_set_idle(10 * MINUTE);
    sim_run(3 * DAY);
    sim_set_idle(SECOND);
    SIM_CHECK(!daemon_host(probe)->generation, "the generation rose without a rollback or a switch");
    probe->machine->isolated = false;
    probe->machine->block_read_ms = SECOND;
    SIM_AWAIT(daemon_log(probe).first, HOUR);
    expect_phase(HOST_CATCHING_UP);
    expect_response(probe, "/state", 503, "CATCHING_UP");
    expect_response(probe, "/metrics", 200, "\ndsdn_host_generation 1\n");
    probe->machine->block_read_ms = 0;
    end();
}

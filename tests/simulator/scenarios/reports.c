/* reports.c: validators report, are jailed and feed the tariff, on a network with the profile `mainnet`.  They are in no quorum,
 * and have no balance at first. */
#include "tests/simulator/scenario.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "roles/economy/queries.h"
#include "roles/gas/queries.h"

#include <stdio.h>

#define WINDOW (15 * MINUTE)
#define STAKE  (50000 * TOKEN)

enum { REPORTERS = 4, SOURCES = 3, OUTSIDE_PORT = 8000 };

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static struct dsdn_row_standing standing(uint32_t i)
{
    const struct dsdn_row_standing *row = dsdn_standing_of(state(), network.reporters[i]->key.public_key);
    return row ? *row : (struct dsdn_row_standing){.reported = 0};
}

static struct dsdn_row_duty_window windows(void)
{
    uint32_t row = dsdn_duty_window_find(state(), "\0");
    return row == DSDN_NO_ROW ? (struct dsdn_row_duty_window){.counted = 0} : *dsdn_duty_window_at(state(), row);
}

/* Runs until so many more windows have counted. */
static void run_windows(uint64_t cnt)
{
    uint64_t goal = windows().counted + cnt;
    for (uint64_t begun_ms = sim.now_ms; windows().counted < goal; sim_run(10 * SECOND))
        SIM_CHECK(sim.now_ms - begun_ms < (cnt + 2) * WINDOW, "windows are void");
}

static void check_no_misses(uint32_t from)
{
    for (uint32_t i = from; i < REPORTERS; i++)
        SIM_CHECK(!standing(i).missed && standing(i).reported == windows().counted, "validator %u reported in %llu of %llu windows", i,
                  (unsigned long long)standing(i).reported, (unsigned long long)windows().counted);
}

static uint64_t posted_directly(uint32_t i)
{
    return daemon_host(network.reporters[i])->post.direct;
}

/* ---- a server outside the network: price sources, and a sequencer that accepts transactions and drops them ---- */

static struct {
    struct machine *machine;
    char url[40], sources[REPORTERS][200];
    const char *prices[REPORTERS][SOURCES];
    bool silent;
} outside;

static void accept_and_drop(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 202, "text/plain", "", 0);
}

static void answer_prices(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    (void)self;
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '[');
    for (uint32_t i = 0; i < REPORTERS * SOURCES; i++) dsdn_text_string(&t, outside.prices[i / SOURCES][i % SOURCES]);
    dsdn_text_close(&t, ']');
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void withhold(const struct machine *to, struct outgoing *response)
{
    (void)to;
    response->withheld = outside.silent;
}

static int outside_run(void *argument, struct dsdn_error *error)
{
    static const struct dsdn_route routes[] = {{.method = "POST", .path = "/bundles", .answer = accept_and_drop},
                                               {.method = "GET", .path = "/prices", .answer = answer_prices},
                                               {.method = NULL}};
    uv_loop_t loop;
    struct dsdn_server *server;
    (void)argument;
    SIM_CHECK(!uv_loop_init(&loop), "no loop");
    int rc = dsdn_server_new(&(struct dsdn_server_options){.loop = &loop, .host = "0.0.0.0", .port = OUTSIDE_PORT, .routes = routes}, &server, error);
    if (rc) return rc;
    for (;; sim_run(SECOND)) uv_run(&loop, UV_RUN_NOWAIT); /* until the run ends */
}

static void create(uint64_t seed, uint32_t quorum, const char *parameters)
{
    network_create(seed, (struct network_plan){.profile = "mainnet",
                                               .reporters = REPORTERS,
                                               .validators = quorum,
                                               .parameters = parameters});
    memset(&outside, 0, sizeof outside);
    outside.machine = machine_new("outside");
    outside.machine->on_response = withhold;
    (void)snprintf(outside.url, sizeof outside.url, "http://%s:%d", outside.machine->ip, OUTSIDE_PORT);
    process_start(outside.machine, outside_run, NULL);
}

static void start(void)
{
    network_start();
    sim_set_idle(10 * SECOND);
    run_windows(1);
}

/* ---- liveness ---- */

/* Nothing is minted, so the validators never get a balance.  Validator 0 is killed, and 1 and 2 have wrong clocks. */
SCENARIO(reports_jail, 1)
{
    create(seed, 0, "issue_model=0 jail_ms=3600000 attest_every=50");
    const uint8_t *key = network.reporters[0]->key.public_key;
    network.reporters[1]->machine->clock_offset_ms = 2 * MINUTE;
    network.reporters[2]->machine->clock_offset_ms = -(int64_t)(20 * MINUTE);
    start();
    SIM_AWAIT(standing(0).window_end == windows().open_end && windows().open_end, WINDOW);
    daemon_kill(network.reporters[0]);
    run_windows(17);
    SIM_CHECK(standing(0).missed == 16 && dsdn_validator_active(state(), key), "it has %llu misses", (unsigned long long)standing(0).missed);
    run_windows(1);
    SIM_CHECK(dsdn_validator_jailed(state(), key), "it is not jailed at its 17th miss");
    SIM_CHECK(dsdn_stake_of(state(), key, key, DSDN_NODE_ROLE_VALIDATOR) == STAKE - STAKE / 200, "the slash is not 0.5 %%");
    check_no_misses(1);
    SIM_CHECK(!windows().voided && standing(3).sequence, "windows were void, or no root is reported");
    for (uint32_t i = 1; i < REPORTERS; i++) {
        const uint8_t *id = network.reporters[i]->key.public_key;
        SIM_CHECK(!posted_directly(i) && !dsdn_chain_balance(state(), id) && dsdn_gas_to_spare(state(), id), "validator %u paid for its reports", i);
        SIM_CHECK(!machine_logged(network.reporters[i]->machine, "state root after"), "validator %u finds other roots", i);
    }
    network_end();
}

/* A jailed validator with enough stake left comes back without its operator.  Seven misses are too many here. */
SCENARIO(reports_release, 1)
{
    create(seed, 0, "uptime_min_bps=9000 jail_ms=3600000 stake_min_validator=1000000000000");
    struct daemon *d = network.reporters[0];
    start();
    daemon_kill(d);
    SIM_AWAIT(dsdn_validator_jailed(state(), d->key.public_key), 9 * WINDOW);
    uint64_t jailed_ms = sim.now_ms, balance = dsdn_chain_balance(state(), d->key.public_key), reported = standing(0).reported;
    daemon_start(d);
    SIM_AWAIT(daemon_live(d) && strstr(http_get(d->machine, d, "/ready").body, "JAILED"), 10 * MINUTE);
    SIM_AWAIT(!dsdn_validator_jailed(state(), d->key.public_key), HOUR + 5 * MINUTE);
    SIM_CHECK(sim.now_ms - jailed_ms > 55 * MINUTE && dsdn_chain_balance(state(), d->key.public_key) == balance, "it paid to leave jail");
    SIM_AWAIT(standing(0).reported > reported, HOUR + 2 * WINDOW);
    SIM_CHECK(standing(0).missed == 7 && http_get(d->machine, d, "/ready").status == 200, "it missed a window after its release");
    network_end();
}

static void refuse_reporter_1(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    (void)blobs, (void)cnt;
    fate->refused = from == network.reporters[1]->machine;
}

/* The sequencer drops the transactions of validators 0 and 1.  Validator 1 cannot post to Celestia either, and 0 relays for it. */
SCENARIO(reports_censored, 1)
{
    char relay[40];
    create(seed, 0, "issue_model=0");
    (void)snprintf(relay, sizeof relay, "quorum:%s", network.reporters[0]->address);
    network.reporters[0]->options.host.coordinator = network.reporters[1]->options.host.coordinator = outside.url;
    network.reporters[1]->options.host.fallback = relay;
    celestia.on_post = refuse_reporter_1;
    start();
    sim_run(4 * MINUTE);
    SIM_CHECK(posted_directly(0) == 1, "it posted before a third of the window had passed");
    run_windows(6);
    check_no_misses(0);
    SIM_CHECK(posted_directly(0) == windows().counted && !posted_directly(2), "%llu and %llu reports were posted in %llu windows",
              (unsigned long long)posted_directly(0), (unsigned long long)posted_directly(2), (unsigned long long)windows().counted);
    network_end();
}

static void check_after_outage(void)
{
    run_windows(2);
    check_no_misses(0);
}

/* Each outage is longer than 17 windows, and begins at a random point of one. */
static void survive_outages(uint64_t seed, uint32_t quorum)
{
    create(seed, quorum, "issue_model=0");
    start();
    sim_run(sim_random(WINDOW));
    celestia.halted = celestia.down = true;
    sim_run(5 * HOUR);
    celestia.halted = celestia.down = false;
    check_after_outage();
    sim_run(sim_random(WINDOW));
    daemon_kill(network.coordinator);
    sim_run(5 * HOUR);
    daemon_start(network.coordinator);
    SIM_AWAIT(daemon_live(network.coordinator), 10 * MINUTE);
    check_after_outage();
    SIM_CHECK(dsdn_head(state())->outage_ms > 9 * HOUR, "the fair clock did not stop");
    network_end();
}

SCENARIO(reports_outages, 1)
{
    survive_outages(seed, 0);
}

SCENARIO(reports_outages_with_fallback, 0)
{
    survive_outages(seed, 3);
}

/* ---- prices ---- */

static void set_prices(const char *price)
{
    for (uint32_t i = 0; i < REPORTERS * SOURCES; i++) outside.prices[i / SOURCES][i % SOURCES] = price;
}

/* Days last an hour.  At $0.05 and a cost index of 9,500 the target of the network price is 19,000,000. */
static void start_tariff(uint64_t seed, const char *more)
{
    char parameters[200];
    (void)snprintf(parameters, sizeof parameters, "day_ms=3600000 tariff_mode=2 network_price=19000000 %s", more);
    create(seed, 0, parameters);
    set_prices("0.05");
    for (uint32_t i = 0; i < REPORTERS; i++) {
        char *at = outside.sources[i];
        for (uint32_t k = 0; k < SOURCES; k++) at += sprintf(at, "%s/prices#price=%u ", outside.url, i * SOURCES + k);
        network.reporters[i]->options.validator.price_sources[0] = outside.sources[i];
        network.reporters[i]->options.validator.price_source_cnt = 1;
    }
    start();
}

static void expect_next_day(uint64_t nano_usd, uint64_t network_price)
{
    uint64_t day = dsdn_economy_of(state())->day, price;
    while (dsdn_economy_of(state())->day == day) run_windows(1);
    SIM_CHECK(dsdn_token_price(state(), &price) == DSDN_PRICE_FRESH && price == nano_usd && dsdn_network_price(state()) == network_price,
              "a token costs %llu and a GiB %llu", (unsigned long long)price, (unsigned long long)dsdn_network_price(state()));
}

static void await_price(enum dsdn_price_source source, uint64_t nano_usd)
{
    uint64_t price;
    SIM_AWAIT(dsdn_token_price(state(), &price) == source, HOUR + 2 * WINDOW);
    SIM_CHECK(price == nano_usd, "the price is %llu", (unsigned long long)price);
}

SCENARIO(reports_prices, 1)
{
    start_tariff(seed, "price_emergency=40000000");
    struct daemon *d = network.reporters[0];
    expect_next_day(50000000, 19000000);
    set_prices("0.10");
    expect_next_day(100000000, 15200000);
    set_prices("0.025");
    expect_next_day(25000000, 18240000);
    set_prices("0.05");
    expect_next_day(50000000, 19000000);

    for (uint32_t i = 0; i < REPORTERS; i++) outside.prices[i][0] = "5"; /* one source of each lies, and all of validator 3 */
    outside.prices[3][1] = outside.prices[3][2] = "5";
    expect_next_day(50000000, 19000000);
    SIM_CHECK(standing(0).price == 50000000 && standing(3).price == 5000000000, "a validator does not report the median of its sources");

    outside.silent = true;
    await_price(DSDN_PRICE_STALE, 50000000);
    SIM_CHECK(strstr(http_get(d->machine, d, "/health").body, "timed out"), "/health does not name the problem");
    await_price(DSDN_PRICE_EMERGENCY, 40000000);
    check_no_misses(0);
    daemon_stop(d);
    network_end();
}

SCENARIO(reports_no_price, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 100};
    struct dsdn_error error = DSDN_ERROR_INIT;
    start_tariff(seed, "price_emergency=0");
    set_prices("n/a");
    await_price(DSDN_PRICE_STALE, 50000000);
    await_price(DSDN_PRICE_NONE, 0);
    sim_set_idle(SECOND);
    for (int i = 0; i < 3; i++) node_add();
    network_start();
    SIM_CHECK(user_run(network.operator, action_put, &file, &error) && strstr(error.message, "STALE_PRICE"), "an upload gave: %s", error.message);
    set_prices("0.05");
    await_price(DSDN_PRICE_FRESH, 50000000);
    USER_DOES(network.operator, action_put, &file);
    network_end();
}

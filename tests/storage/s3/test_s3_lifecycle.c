/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log --wrap=host_open_jobs
   --wrap=host_listen --wrap=host_listen_again --wrap=dsdn_follow_status --wrap=dsdn_service_tell
   --wrap=s3_directory_load_space_key --wrap=remote_open_on_host --wrap=remote_calls --wrap=remote_status
   --wrap=remote_dates --wrap=caller_is_direct
   --wrap=clock_ticks --wrap=clock_time --wrap=host_announce --wrap=remote_turn
   --wrap=dsdn_request_after
 * --wrap=space_list --wrap=remote_applied --wrap=space_requests_answer --wrap=host_route_metrics */
/* The S3 daemon from its start to its end, on a network in memory.  The test is its host and its clock. */
#include "net/server/caller.h"
#include "tests/support/s3_rig.h"

#include "net/service.h"
#include "products/storage/s3/daemon_private.h"
#include "products/storage/s3/task.h"
#include "products/storage/buckets/private.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "products/storage/remote/space_requests.h"

#define NOW_MS UINT64_C(0x0190abcdef12)
#define DAY_MS UINT64_C(86400000)
#define LOGIN  "\nauthorization:Basic T1dORVIwMDAwMDAwMDAwMDAwMDAwOk9XTkVSMDAwMDAwMDAwMDAwMDAwMA=="

static struct s3_daemon_options options;
static struct s3_daemon *d;
static struct remote_status funds;
static struct remote_dates dates;
static void (*scenario)(void);
static uint64_t ticks, log_next;
static enum dsdn_profile profile;
static char announced[512], told[128];

/* ---- the host ---- */

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define SUCCEEDS(name, parameters)                                                                           \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        return DSDN_OK;                                                                                      \
    }
SUCCEEDS(host_find_network, (struct host * h, enum peering_program program, ERROR))
SUCCEEDS(host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR))
SUCCEEDS(host_open_log, (struct host * h, struct dsdn_shelf *shelf, ERROR))
SUCCEEDS(host_open_jobs, (struct host * h, uint32_t threads, ERROR))

/* The client is in the gateway's own process, which listens. */
INSTEAD(bool, caller_is_direct, (int fd))
{
    return fd >= 0;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return ticks;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return NOW_MS;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    status->next = log_next;
}

__attribute__((format(printf, 2, 3)))
INSTEAD(void, host_announce, (struct host * h, const char *members, ...))
{
    va_list args;
    va_start(args, members);
    (void)vsnprintf(announced, sizeof announced, members, args);
    va_end(args);
}

__attribute__((format(printf, 1, 2))) INSTEAD(void, dsdn_service_tell, (const char *format, ...))
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(told, sizeof told, format, args);
    va_end(args);
}

INSTEAD(int, s3_directory_load_space_key, (const char *dir, struct dsdn_sign_key *key, ERROR))
{
    *key = rig.key;
    return DSDN_OK;
}

INSTEAD(int, remote_open_on_host,
        (struct host * h, const struct remote_options *o, struct remote **out, ERROR))
{
    assert_int_equal(o->gas_price, options.gas_price);
    rig.sides[0].writer = fake_join(rig.net, o->key->public_key);
    rig.sides[0].writer->remote.tails = fake_tails_join(rig.tails, o->key->public_key);
    return DSDN_OK;
}

INSTEAD(const struct bucket_remote *, remote_calls, (const struct remote *remote))
{
    return &rig.sides[0].writer->remote;
}

static unsigned transfers_end; /* a bit for each of the next turns */

INSTEAD(bool, remote_turn, (struct remote * remote, uint64_t now_ms))
{
    bool ended = transfers_end & 1;
    transfers_end >>= 1;
    return ended;
}

static unsigned timers;

INSTEAD(void, dsdn_request_after,
        (struct dsdn_request * r, uint64_t ms, void (*then)(struct dsdn_request *r)))
{
    timers++;
    __real_dsdn_request_after(r, ms, then);
}

INSTEAD(void, remote_status, (const struct remote *remote, struct remote_status *status))
{
    *status = funds;
}

INSTEAD(struct remote_dates, remote_dates, (struct remote * remote))
{
    return dates;
}

static int serve(const struct dsdn_route *routes, struct dsdn_server **server, struct dsdn_error *error)
{
    const struct dsdn_server_options o = {
        .loop = &gw.loop.uv, .host = "127.0.0.1", .routes = routes, .self = d, .bulk = true};
    return dsdn_server_new(&o, server, error);
}

INSTEAD(int, host_listen,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *routes,
         bool proxy, ERROR))
{
    assert_true(address == options.listen && proxy == options.proxy);
    return serve(routes, &h->server, why);
}

INSTEAD(int, host_listen_again,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *routes,
         bool proxy, ERROR))
{
    assert_true(address == options.registry && proxy == options.proxy);
    return serve(routes, &h->second_server, why);
}
#pragma GCC diagnostic pop

INSTEAD(int, host_run, (const struct service *service, struct host *h, const struct host_options *o, ERROR))
{
    d = (struct s3_daemon *)h;
    h->service = service;
    h->options = o;
    h->follower.genesis.event.chain_profile = (uint8_t)profile;
    h->lines = logged_lines();
    int rc = service->open(d, why);
    if (!rc) {
        rig.sides[0].space = d->space;
        gw.api = d->api;
        gw.server = h->server;
        scenario();
        dsdn_server_free(h->server);
        dsdn_server_free(h->second_server);
        rig.sides[0].space = NULL;
    }
    service->close(d);
    return rc;
}

static int run(void (*steps)(void))
{
    scenario = steps;
    return s3_daemon_run(&options, &rig.error);
}

static void tick(enum host_phase phase, uint64_t ms)
{
    ticks += ms;
    d->host.phase = phase;
    d->host.has_state |= phase == HOST_LIVE;
    assert_int_equal(d->host.service->tick(d, &rig.error), DSDN_OK);
}

static void save_keys(void)
{
    assert_int_equal(s3_keys_save(sub(&rig.dir, "access.keys").text, &gw.keys, &rig.error), DSDN_OK);
}

static int setup(void **state)
{
    rig_setup(state);
    rig.net->time_ms = NOW_MS - DAY_MS; /* a write is never dated before the log */
    rig.tails = fake_tails_new(TAIL_NODES);
    memset(&gw, 0, sizeof gw);
    gw.turns = true;
    RIG_OK(loop_open(&gw.loop, &rig.error));
    RIG_OK(workers_new(1, loop_wake, &gw.loop, &gw.options.jobs, &rig.error));
    dsdn_text_init(&gw.got, 1 << 20, 0);
    gw_add_key(gw.as = GW_OWNER, (struct s3_scope){"*", "", true, false});
    save_keys();
    ticks = log_next = 1;
    profile = DSDN_PROFILE_MAINNET;
    funds = (struct remote_status){.balance = 0};
    dates = (struct remote_dates){0, 0};
    options = (struct s3_daemon_options){.host = {.data = rig.dir.text, .coordinator = "unused"},
                                         .listen = "127.0.0.1:0",
                                         .registry = "::1:0",
                                         .defaults = {.enc = DSDN_FILE_AES, .keep_ms = 7},
                                         .copies = 2,
                                         .spool_mib = 100,
                                         .cache_mib = 200,
                                         .commit_every_s = 30,
                                         .gas_price = 9,
                                         .flush_timeout_s = 60};
    return 0;
}

static int teardown(void **state)
{
    workers_free(gw.options.jobs);
    loop_close(&gw.loop);
    s3_keys_free(&gw.keys);
    dsdn_text_free(&gw.got);
    return rig_teardown(state);
}

/* So that a confirmed write is all that the spool has, and the log makes no batch. */
static void answer_from_the_spool(void)
{
    s3_api_tasks(gw.api)->options.ack = S3_ACK_SPOOL;
    gw.turns = false;
}

static void use_registry(void)
{
    gw.server = d->host.second_server;
    gw.as = NULL;
}

/* ---- starting ---- */

static void check_options(void)
{
    const struct space_options *space = &d->space->options;
    char id[GW_CAP], list[512] = "", urls[256];
    struct bucket *b;
    assert_true(space->spool_max == 100 << 20 && space->cache_max == 200 << 20);
    assert_true(space->commit_every_ms == 30000 && space->upkeep_every_ms == DAY_MS / 4);
    (void)snprintf(
        urls, sizeof urls,
        "\"http://127.0.0.1:%u\",\"ack\":\"auto\",\"space\":\"%s\",\"registry\":\"http://[::1]:%u\"",
        dsdn_server_port(d->host.server), d->owner, dsdn_server_port(d->host.second_server));
    assert_non_null(strstr(announced, urls));
    tick(HOST_LIVE, 0);
    ASK(200, "", "PUT /test");
    start_upload("k", "", id);
    assert_memory_equal(id, "0190abcdef12", 12); /* the start, by which it expires */
    ASK(200, "", "PUT /test/k?uploadId=%s&partNumber=1", id);
    list_part(list, 1);
    SEND(200, "<Location>https://", list, "POST /test/k?uploadId=%s", id);
    use_registry();
    ASK(202, "Docker-Upload-UUID: 0190abcdef12", "POST /v2/a/blobs/uploads/" LOGIN);
    ASK(401, "UNAUTHORIZED", "GET /health");
    RIG_OK(space_find(d->space, "images", &b, &rig.error));
    assert_true(b->settings.enc == DSDN_FILE_AES && b->settings.copies == 2 && b->settings.keep_ms == 7);
    assert_memory_equal(b->settings.writer.id, d->writer.id, sizeof d->writer.id);
    bucket_release(b);
}

static void options_reach_the_space_and_both_servers(void **state)
{
    (void)state;
    options.registry_bucket = "images";
    options.proxy = true;
    assert_int_equal(run(check_options), DSDN_OK);
    options.oidc_roles = "roles";
    assert_int_equal(run(check_options), DSDN_E_USAGE);
    options.oidc_roles = options.host.coordinator = NULL;
    assert_int_equal(run(check_options), DSDN_E_USAGE);
}

static void check_token(void)
{
    const struct host_options *o = d->host.options;
    assert_string_equal(o->da, options.host.da ? "own" : "public");
    assert_true(o->without_token == !options.host.da && !o->token_file == !options.host.da && !o->genesis);
}

static void check_no_token_file(void)
{
    assert_null(d->host.options->token_file);
}

static void a_public_endpoint_gets_no_token(void **state)
{
    (void)state;
    spew_private(sub(&rig.dir, "token").text, "token");
    options.public_da = "public";
    assert_int_equal(run(check_token), DSDN_OK);
    options.host.da = "own";
    assert_int_equal(run(check_token), DSDN_OK);
    spew_private(sub(&rig.dir, S3_FILE_SETTINGS).text, "DSDN_DA=own\n");
    assert_int_equal(run(check_token), DSDN_OK);
    options.host.da = "another";
    assert_int_equal(run(check_no_token_file), DSDN_OK);
}

static void wait_for_the_log(void)
{
    tick(HOST_STALLED, DAY_MS);
    assert_false(s3_daemon_serves(d));
    tick(HOST_LIVE, 0);
    assert_true(s3_daemon_serves(d));
}

static void serve_from_the_disk_until_a_checkpoint(void)
{
    tick(HOST_CATCHING_UP, 9000);
    tick(HOST_STALLED, 499);
    assert_false(s3_daemon_serves(d));
    tick(HOST_STALLED, 1);
    tick(HOST_CATCHING_UP, 1);
    assert_true(s3_daemon_serves(d));
    d->host.generation++;
    tick(HOST_STALLED, 9000);
    assert_false(s3_daemon_serves(d));
}

static void only_a_state_that_was_current_serves_in_an_outage(void **state)
{
    (void)state;
    assert_int_equal(run(wait_for_the_log), DSDN_OK);
    assert_int_equal(run(serve_from_the_disk_until_a_checkpoint), DSDN_OK);
    assert_int_equal(run(wait_for_the_log), DSDN_OK);
    log_next = 0; /* the log has been removed */
    assert_int_equal(run(wait_for_the_log), DSDN_OK);
}

static void only_a_development_network_can_shorten_the_lifecycle_day(void **state)
{
    (void)state;
    options.lifecycle_day_ms = 10000;
    assert_int_equal(run(wait_for_the_log), DSDN_E_USAGE);
    profile = DSDN_PROFILE_TESTNET;
    assert_int_equal(run(wait_for_the_log), DSDN_E_USAGE);
    assert_non_null(strstr(rig.error.message, "--lifecycle-day"));
    profile = DSDN_PROFILE_DEVNET;
    assert_int_equal(run(wait_for_the_log), DSDN_OK);
}

static void take_over_two_buckets(void)
{
    tick(HOST_LIVE, 29999);
    assert_false(s3_daemon_serves(d));
    tick(HOST_LIVE, 1);
    assert_true(s3_daemon_serves(d));
    for (int i = 0; i < 3; i++, rig_step())
        assert_int_equal(d->host.service->duties(d, &rig.error), DSDN_OK);
    assert_false(s3_daemon_serves(d)); /* the log still names the other one */
    for (int i = 0; i < 10; i++, rig_turn())
        assert_int_equal(d->host.service->duties(d, &rig.error), DSDN_OK);
    assert_true(!d->taking_over && logged_has("bucket one from host-b") && !logged_has("bucket test"));
    ASK(200, "", "PUT /one/k");
    ASK(200, "", "PUT /two/k");
}

static void a_takeover_claims_each_bucket_of_another_writer(void **state)
{
    struct side *other = side_start(1);
    (void)state;
    other->space->options.claims = true;
    RIG_OK(space_create(other->space, &(struct bucket_settings){.name = "one", .copies = 1}, NULL, NULL,
                        &rig.error));
    RIG_OK(space_create(other->space, &(struct bucket_settings){.name = "two", .copies = 1}, NULL, NULL,
                        &rig.error));
    side_flush(other);
    options.take_over = true;
    assert_int_equal(run(take_over_two_buckets), DSDN_OK);
}

/* ---- running: these are scenarios for run_scenario ---- */

static void run_scenario(void **state)
{
    assert_int_equal(run(*(void (**)(void)) * state), DSDN_OK);
}

static void requests_are_refused_without_a_state_and_while_stopping(void)
{
    tick(HOST_CATCHING_UP, 20000);
    ASK(503, "still reading", "GET /");
    assert_true(gw_has("ServiceUnavailable") && gw_has("Retry-After: 5"));
    tick(HOST_LIVE, 0);
    d->host.loop.stopped = true;
    ASK(503, "is stopping", "GET /");
    use_registry();
    ASK(503, "\"UNAVAILABLE\"", "GET /v2/" LOGIN);
}

static void a_damaged_file_leaves_the_access_keys_in_force(void)
{
    tick(HOST_LIVE, 0);
    spew_private(d->keys_file.path, "damaged");
    ASK(200, "", "GET /");
    assert_true(d->keys_file.trouble.on && logged("repair access.keys"));
    ticks += 999;
    assert_false(watched_changed(&d->keys_file));
    ticks++;
    assert_true(watched_changed(&d->keys_file));
    gw_add_key(gw.as = "SECOND00", (struct s3_scope){"*", "", true, false});
    save_keys();
    ASK(200, "", "GET /");
    ticks += 1000;
    assert_false(d->keys_file.trouble.on || watched_changed(&d->keys_file));
    d->keys_file.seen.st_ctim.tv_nsec ^= 1; /* as after an edit in place that keeps the size */
    assert_true(watched_changed(&d->keys_file));
    d->keys_file.seen.st_ctim.tv_sec++;
    assert_true(watched_changed(&d->keys_file));
    d->keys_file.seen.st_ino++;
    assert_true(watched_changed(&d->keys_file));
    d->keys_file.seen.st_size++;
    assert_true(watched_changed(&d->keys_file));
    assert_int_equal(unlink(d->keys_file.path), 0);
    ASK(403, "InvalidAccessKeyId", "GET /");
}

/* Returns the status of a request that gives up after exactly so long. */
static int time_out(const char *request, uint64_t ms)
{
    int fd = gw_open(request, 0);
    GW_UNTIL(s3_api_stats(gw.api).waiting);
    ticks += ms - 1;
    s3_api_wake(gw.api);
    assert_int_equal(s3_api_stats(gw.api).waiting, 1);
    ticks++;
    s3_api_wake(gw.api);
    assert_int_equal(s3_api_stats(gw.api).waiting, 0);
    return gw_close(fd);
}

static void a_request_waits_fifty_seconds_or_five_minutes_for_the_log(void)
{
    tick(HOST_LIVE, 0);
    ASK(200, "", "PUT /test");
    gw.turns = false;
    assert_int_equal(time_out("PUT /test/k\nif-none-match:*", 300000), 503);
    assert_true(logged("PutObject failed"));
    use_registry();
    assert_int_equal(time_out("POST /v2/a/blobs/uploads/" LOGIN, 50000), 429);
    assert_true(gw_has("TOOMANYREQUESTS") && gw_has("may still take effect") && gw_has("Retry-After: 5"));
    assert_true(logged("blob upload failed") && s3_api_stats(gw.api).slowed == 2);
}

static void the_registry_shares_the_limit_of_a_key(void)
{
    tick(HOST_LIVE, 0);
    gw.keys.keys->scope.write = false;
    save_keys();
    for (size_t i = 0; i < TASK_SHARES; i++) s3_api_tasks(gw.api)->shares[i] = 256;
    use_registry();
    ASK(429, "TOOMANYREQUESTS", "GET /v2/" LOGIN);
}

static void failures_are_logged_once_a_second(void)
{
    static const struct {
        uint64_t after_ms;
        const char *line;
    } cases[] = {{0, "why\""}, {0, NULL}, {999, NULL}, {1, "why (2 earlier"}, {1000, "why\""}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ticks += cases[i].after_ms;
        s3_api_tasks(gw.api)->options.failed(d, "GetObject", "why");
        assert_int_equal(logged(cases[i].line ? cases[i].line : "GetObject"), cases[i].line != NULL);
    }
}

static uint64_t figure(const char *name)
{
    struct figure all[HOST_SERVICE_FIGURES];
    for (uint32_t i = s3_daemon_figures(d, all); i--;)
        if (!strcmp(all[i].name, name)) return all[i].value;
    return UINT64_MAX;
}

static void metrics_show_requests_the_spool_and_the_funds(void)
{
    static const struct {
        const char *name;
        uint64_t value;
    } cases[] = {{"serving", 1},
                 {"unpublished_changes", 3},
                 {"unpublished_bytes", 42},
                 {"unpublished_age_seconds", 4},
                 {"spool_bytes", 42},
                 {"spool_limit_bytes", 100 << 20},
                 {"cache_bytes", 0},
                 {"commits", 16},
                 {"conflicts", 17},
                 {"transactions", 11},
                 {"received_bytes", 5},
                 {"sent_bytes", 2},
                 {"pushed_bytes", 12},
                 {"fetched_bytes", 13},
                 {"access_keys", 1},
                 {"access_keys_stale", 0},
                 {"balance_units", 14},
                 {"paid_bytes", 15},
                 {"lease_days", 2},
                 {"funded_days", 36500}};
    assert_true(!figure("serving") && !figure("lease_days"));
    funds = (struct remote_status){.transactions = 11,
                                   .pushed_bytes = 12,
                                   .fetched_bytes = 13,
                                   .balance = 14,
                                   .paid_bytes = 15};
    dates = (struct remote_dates){.lease_ms = NOW_MS + 3 * DAY_MS - 1, .funded_ms = UINT64_MAX};
    answer_from_the_spool();
    d->space->commits = 16;
    d->space->conflicts = 17;
    tick(HOST_LIVE, 0);
    rig_step();
    ASK(200, "", "PUT /test");
    SEND(200, "", "hello", "PUT /test/k");
    ASK(200, "", "PUT /test/l\nx-amz-copy-source:test/k\nx-amz-checksum-algorithm:CRC32");
    ASK(206, "", "GET /test/k\nrange:bytes=0-1");
    ASK(404, "", "GET /test/none");
    GW_UNTIL(!figure("active_requests"));
    rig.net->time_ms += 4999;
    rig_step();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (figure(cases[i].name) != cases[i].value)
            fail_msg("%s is %llu", cases[i].name, (unsigned long long)figure(cases[i].name));
    s3_daemon_metrics(d, &gw.got);
    assert_true(gw_has("{operation=\"GetObject\"} 2\n") && gw_has("{operation=\"ListBuckets\"} 0\n"));
    assert_true(gw_has("{status=\"2xx\"} 4\n") && gw_has("{status=\"4xx\"} 1\n") &&
                gw_has("{status=\"none\"} 0\n"));
}

static void readiness_names_the_funds_or_the_spool_only_to_an_admin(void)
{
    static const struct {
        int funds, space;
        bool reading;
        const char *code;
    } cases[] = {{0, 0, true, ""},
                 {DSDN_E_INCOMPLETE, 0, true, "FUNDS"},
                 {0, DSDN_E_INCOMPLETE, true, "FUNDS"},
                 {DSDN_E_INCOMPLETE, DSDN_E_IO, false, ""},
                 {0, DSDN_E_IO, true, "SPOOL"}};
    struct health *health = &d->host.health;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        funds.trouble.code = cases[i].funds;
        d->space->trouble.code = cases[i].space;
        health->code = NULL;
        tick(HOST_LIVE, 1000);
        s3_daemon_health(d, health, cases[i].reading);
        assert_string_equal(health->code ? health->code : "", cases[i].code);
    }
    gw.as = NULL;
    ASK(503, "SPOOL", "GET /ready\nhost:localhost");
    ASK(503, "\r\n\r\n{\"ready\":false}\n", "GET /ready");
    ASK(200, "", "HEAD /health");
    ASK(403, "AccessDenied", "PUT /health");
    ASK(403, "AccessDenied", "GET /health?location");
    ASK(403, "AccessDenied", "GET /health?level=1&location");
    ASK(200, "alive", "GET /health?level=1");
    ASK(400, "level must be", "GET /health?level=4");
}

/* ---- stopping ---- */

static void expect_draining_for(enum host_phase phase, uint64_t ms)
{
    assert_true(d->host.service->draining(d));
    assert_string_equal(told, "STOPPING=1\nEXTEND_TIMEOUT_USEC=90000000");
    tick(phase, ms - 1);
    assert_true(d->host.service->draining(d));
    tick(phase, 1);
    assert_false(d->host.service->draining(d));
}

static void stop_without_a_commit(void)
{
    answer_from_the_spool();
    tick(HOST_LIVE, 0);
    ASK(200, "", "PUT /test");
    expect_draining_for(HOST_LIVE, 60000);
}

static void stop_in_an_outage(void)
{
    expect_draining_for(HOST_STALLED, 15000);
}

static void stop_during_an_upload(void)
{
    tick(HOST_LIVE, 0);
    side_flush(&rig.sides[0]);
    int fd = gw_open("PUT /test/k", 1);
    GW_UNTIL(s3_api_stats(gw.api).active);
    assert_true(figure("active_requests") == 1 && !figure("waiting_requests"));
    expect_draining_for(HOST_LIVE, 5000);
    close(fd);
}

static void stopping_waits_for_the_commit_and_for_requests(void **state)
{
    (void)state;
    assert_int_equal(run(stop_without_a_commit), DSDN_E_INCOMPLETE);
    assert_int_equal(run(stop_in_an_outage), DSDN_E_INCOMPLETE);
    assert_int_equal(run(stop_during_an_upload), DSDN_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define SCENARIO(name)                                                                                       \
    ((struct CMUnitTest){#name, run_scenario, setup, teardown, (void *)&(void (*)(void)){name}})

static void monitor(void)
{
    assert_true(strstr(announced, "://[::1]:") && !strstr(announced, "registry"));
    assert_true(logged("no access key yet") && s3_api_tasks(gw.api)->options.https);
    assert_string_equal(d->host.options->token_file, "given");
    d->host.health.code = NULL;
    tick(HOST_LIVE, 0);
    gw.as = NULL;
    ASK(403, "AccessDenied", "GET /health\nhost:bucket.s3.test");
    ((struct s3_daemon_options *)(uintptr_t)d->options)->host.tls_cert = NULL;
    ASK(200, "\r\n\r\n{\"ready\":true}\n", "GET /ready");
    ASK(403, "NOT_LOCAL", "GET /metrics");
    spew_private(d->keys_file.path, "damaged");
    (void)s3_daemon_keys(d);
    assert_int_equal(figure("access_keys_stale"), 1);
}

static void monitoring_paths_yield_to_a_virtual_host(void **state)
{
    (void)state;
    options.listen = "[::1]:0";
    options.registry = NULL;
    options.domains = "s3.test";
    options.host.tls_cert = options.host.token_file = options.host.da = "given";
    spew_private(sub(&rig.dir, "token").text, "token");
    assert_int_equal(unlink(sub(&rig.dir, "access.keys").text), 0);
    assert_int_equal(run(monitor), DSDN_OK);
}

static void hold_then_serve(void)
{
    tick(HOST_CATCHING_UP, 19999);
    int fd = gw_open("PUT /test", 0);
    GW_UNTIL(timers);
    assert_int_equal(s3_api_stats(gw.api).active, 0);
    tick(HOST_LIVE, 0);
    assert_int_equal(gw_close(fd), 200);

    gw.turns = false;
    fd = gw_open("PUT /test/k\nif-none-match:*", 0);
    GW_UNTIL(s3_api_stats(gw.api).waiting);
    ticks = rig.now_ms;
    d->host.busy = false;
    for (int i = 0; i < 100 && s3_api_stats(gw.api).waiting; i++) {
        fake_serve(rig.net);
        fake_turn(rig.net);
        assert_int_equal(d->host.service->io(d, NULL), DSDN_OK);
    }
    assert_true(d->host.busy && !s3_api_stats(gw.api).waiting && s3_daemon_sequence(d) == rig.net->state.sequence);
    assert_int_equal(gw_close(fd), 200);
}

static void an_early_request_is_held_and_the_host_drives_the_space(void **state)
{
    (void)state;
    timers = 0;
    rig.now_ms = 20000;
    assert_int_equal(run(hold_then_serve), DSDN_OK);
}

static int list_result;

INSTEAD(int, space_list, (struct space * s, void (*each)(void *, struct bucket *), void *self, ERROR))
{
    int rc = __real_space_list(s, each, self, why);
    return rc ? rc : list_result;
}

static void take_over_what_can_be_read(void)
{
    int rc = DSDN_OK;
    tick(HOST_LIVE, 0);
    list_result = DSDN_E_INCOMPLETE;
    for (int i = 0; !rc && i < 10; i++, rig_turn()) rc = d->host.service->duties(d, &rig.error);
    list_result = DSDN_OK;
    assert_true(rc == DSDN_E_INCOMPLETE && logged("bucket test from host-b"));
    for (int i = 0; i < 4; i++) { /* each failure of upkeep is logged once */
        dsdn_fail(&d->space->buckets->upkeep_failure, DSDN_E_IO, "upkeep %d", i / 2);
        tick(HOST_LIVE, 1000);
        assert_int_equal(logged("upkeep "), i % 2 == 0);
    }
}

static void a_takeover_fails_for_an_unreadable_bucket_after_the_others(void **state)
{
    (void)state;
    rig.sides[1].options.claims = options.take_over = true;
    side_flush(side_start(1));
    assert_int_equal(run(take_over_what_can_be_read), DSDN_OK);
}

INSTEAD(void, remote_applied, (struct remote * remote, const struct dsdn_prepared *batch))
{
    (void)remote, (void)batch;
    function_called();
}

INSTEAD(int, space_requests_answer,
        (struct space * s, const uint8_t key[32], uint64_t sequence, const struct request *r,
         struct dsdn_text *t, ERROR))
{
    (void)r, (void)t, (void)why;
    assert_true(s == d->space && dsdn_equal32(key, rig.key.public_key));
    return (int)sequence;
}

INSTEAD(void, host_route_metrics, (void *self, struct dsdn_request *r))
{
    (void)self;
    dsdn_answer(r, 200, NULL, "figures", 7);
}

static void pass_on_calls(void)
{
    const struct service *s = d->host.service;
    assert_true(s->prunes && s->bulk && s->cancel == s3_sts_cancel && s->health == s3_daemon_health);
    assert_true(s->figures == s3_daemon_figures && s->metrics == s3_daemon_metrics);
    assert_int_equal(s->io(d, NULL), DSDN_OK);
    for (unsigned ends = 0; ends < 3; ends++) {
        transfers_end = ends;
        assert_int_equal(s->io(d, NULL), DSDN_OK);
        assert_int_equal(d->host.busy, ends != 0);
    }
    rig.net->state.sequence = 77; /* a batch that arrives between two steps */
    assert_int_equal(s->request(d, NULL, NULL, NULL), 77);
    expect_function_call(__wrap_remote_applied);
    d->remote = (struct remote *)d;
    s->applied(d, NULL, NULL);
    d->remote = NULL;
    s->applied(d, NULL, NULL);
    s->cancel(d);

    s3_api_tasks(gw.api)->stats.slowed = 9;
    for (unsigned i = 0; i < 6; i++) s3_api_tasks(gw.api)->stats.answers[i] = 10 + i;
    s3_daemon_metrics(d, &gw.got);
    assert_true(figure("slowed_requests") == 9 && gw_has("\"3xx\"} 13\n") && gw_has("\"5xx\"} 15\n"));
    gw.as = NULL;
    ASK(200, "figures", "GET /metrics\nhost:localhost");
}

static void calls_of_the_host_reach_the_remote_and_the_space(void **state)
{
    (void)state;
    assert_int_equal(run(pass_on_calls), DSDN_OK);
}

/* There is no tick, so the issuer is never asked. */
static void ask_for_credentials(void)
{
    assert_false(logged("no access key yet"));
    d->host.has_state = true;
    gw.as = NULL;
    SEND(400, "InvalidAction", "Action=Other", "POST /");
    SEND(400, "InvalidArgument", "Action=%00", "POST /");
    assert_true(figure("oidc_refused") == 1 && !figure("oidc_granted") && !figure("oidc_failing"));
}

static void an_issuer_enables_the_token_service(void **state)
{
    (void)state;
    options.oidc = "https://issuer.test";
    spew_private(sub(&rig.dir, "roles.json").text, "[]");
    assert_int_equal(unlink(sub(&rig.dir, "access.keys").text), 0);
    assert_int_equal(run(ask_for_credentials), DSDN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(options_reach_the_space_and_both_servers),
        TEST(a_public_endpoint_gets_no_token),
        TEST(only_a_state_that_was_current_serves_in_an_outage),
        TEST(only_a_development_network_can_shorten_the_lifecycle_day),
        TEST(a_takeover_claims_each_bucket_of_another_writer),
        SCENARIO(requests_are_refused_without_a_state_and_while_stopping),
        SCENARIO(a_damaged_file_leaves_the_access_keys_in_force),
        SCENARIO(a_request_waits_fifty_seconds_or_five_minutes_for_the_log),
        SCENARIO(the_registry_shares_the_limit_of_a_key),
        SCENARIO(failures_are_logged_once_a_second),
        SCENARIO(metrics_show_requests_the_spool_and_the_funds),
        SCENARIO(readiness_names_the_funds_or_the_spool_only_to_an_admin),
        TEST(stopping_waits_for_the_commit_and_for_requests),
        TEST(monitoring_paths_yield_to_a_virtual_host),
        TEST(an_early_request_is_held_and_the_host_drives_the_space),
        TEST(a_takeover_fails_for_an_unreadable_bucket_after_the_others),
        TEST(calls_of_the_host_reach_the_remote_and_the_space),
        TEST(an_issuer_enables_the_token_service),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

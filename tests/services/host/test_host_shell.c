/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_primary_open --wrap=workers_new
   --wrap=workers_add --wrap=workers_done --wrap=workers_free --wrap=loop_turn --wrap=dsdn_service_tell
   --wrap=dsdn_service_watchdog_ms --wrap=dsdn_sequencer_overdue --wrap=dsdn_committee_resigned */
/* The shell of a daemon (host.h) around a service that only takes notes: phases, failures, listeners, health
 * and metrics. A test's script runs between two rounds of the loop, and each round is a tick. */
#include "tests/support/host_primary.h"

#include "net/service.h"
#include "roles/tables.h"
#include "services/host/control/feed.h"
#include "services/host/host.h"
#include "roles/committee/queries.h"

#include <arpa/inet.h>

static struct host host;
static struct host_options options;
static struct service service;
static bool (*script)(int round); /* false: the daemon is told to stop */
static int rounds, duties_code, drain_rounds;
static bool lags, would_sleep;
static const char *http_address;
static char calls[1024], told[1024], announced[600]; /* of the service since the last round; the service manager; the first line */

static void note(char *notes, const char *word)
{
    size_t len = strlen(notes);
    (void)snprintf(notes + len, 1024 - len, "%s%s", len ? " " : "", word);
}

INSTEAD(void, dsdn_service_tell, (const char *format, ...))
{
    if (strncmp(format, "STATUS", 6) != 0) note(told, format);
}

INSTEAD(uint64_t, dsdn_service_watchdog_ms, (void))
{
    return 5000;
}

INSTEAD(void, loop_turn, (struct loop *loop, bool wait))
{
    would_sleep = wait;
    assert_true(rounds < 100);
    if (!script(rounds++)) host_stop(&host);
    calls[0] = 0;
    loop->ticked = true;
}

/* ---- the service ---- */

static void on_data(void *self, struct dsdn_request *r)
{
    assert_ptr_equal(self, &host);
    dsdn_answer(r, 200, "text/plain", "data", 4);
}

static const struct dsdn_route routes[] = {{.method = "GET", .path = "/data", .answer = on_data},
                                           {.method = "GET", .path = "/health", .answer = page_health, .any_phase = true},
                                           {.method = "GET", .path = "/ready", .answer = host_route_ready, .any_phase = true},
                                           {.method = "GET", .path = "/metrics", .answer = host_route_metrics, .any_phase = true},
                                           {.method = NULL}};

static int on_open(void *self, ERROR)
{
    host.lines = *noted_lines();
    int rc = host_open_log(self, NULL, why);
    if (!rc) rc = host_open_jobs(self, 2, why);
    if (!rc) rc = host_listen(self, "--http", http_address, routes, false, why);
    if (!rc) host_announce_url(self, http_address);
    return rc;
}

static int on_duties(void *self, ERROR)
{
    (void)self;
    note(calls, "duties");
    return duties_code ? dsdn_fail(why, duties_code, "the duties fail") : DSDN_OK;
}

static int on_tick(void *self, ERROR)
{
    (void)self, (void)why;
    note(calls, "tick");
    return DSDN_OK;
}

static int on_io(void *self, ERROR)
{
    (void)self;
    note(calls, "io");
    return call_fails("io", why);
}

static void on_cancel(void *self)
{
    (void)self;
    note(calls, "cancel");
}

static void on_close(void *self)
{
    (void)self;
    note(calls, host.jobs || host.server ? "close-too-early" : "close");
}

static void on_waiting(void *self)
{
    (void)self;
    note(calls, "waiting");
}

static void on_announce(const char *line)
{
    (void)snprintf(announced, sizeof announced, "%s", line);
}

static uint32_t on_figures(const void *self, struct figure *out)
{
    (void)self;
    *out = (struct figure){"own", "figure", "help", false, 42};
    return 1;
}

static void on_metrics(const void *self, struct dsdn_text *t)
{
    host_write_chain_metrics(self, t);
}

/* ---- the rig ---- */

static int set_up(void **unused)
{
    (void)unused;
    primary_begin();
    options = (struct host_options){.data = data.text, .genesis = genesis_file.text, .da = "http://node", .poll_ms = 1000,
                                    .keep_log_days = KEEP_LOG_UNSET, .log_format = "text", .announce = on_announce};
    service = (struct service){.name = "mock", .ready_help = "help", .open = on_open, .close = on_close, .cancel = on_cancel, .duties = on_duties,
                               .tick = on_tick, .io = on_io, .waiting = on_waiting, .figures = on_figures, .metrics = on_metrics};
    http_address = "127.0.0.1:0";
    duties_code = 0;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    primary_end();
    return 0;
}

static int run(bool (*steps)(int round))
{
    memset(&host, 0, sizeof host);
    script = steps;
    rounds = 0;
    calls[0] = told[0] = 0;
    return host_run(&service, &host, &options, &error);
}

static bool stop_at_once(int round)
{
    return round < 0;
}

/* The whole response of the daemon's server. */
static const char *get(const char *path)
{
    static char response[32768];
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(dsdn_server_port(host.server)), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    size_t len = 0;
    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    assert_true(dprintf(fd, "GET %s HTTP/1.0\r\n\r\n", path) > 0);
    for (ssize_t got; (got = recv(fd, response + len, sizeof response - 1 - len, MSG_DONTWAIT));) {
        if (got > 0) len += (size_t)got;
        __real_loop_turn(&host.loop, false);
    }
    close(fd);
    response[len] = 0;
    return response;
}

#define assert_metric(name, value) assert_has(get("/metrics"), "\ndsdn_%s %s\n", name, value)

/* ---- phases ---- */

static bool catch_up_then_stall(int round)
{
    switch (round) {
    case 0:
        assert_true(host.phase == HOST_CATCHING_UP && !would_sleep);
        assert_string_equal(calls, "tick io");
        assert_has(get("/data"), " 503 ");
        assert_has(get("/data"), "Retry-After: 5");
        assert_has(get("/health"), "{'alive':true}");
        assert_has(get("/ready"), " 503 ");
        assert_has(get("/ready"), "height 163 of 200");
        assert_lacks(get("/metrics"), "dsdn_block_height");
        assert_non_null(host_aside(&host));
        return true;
    case 1:
        assert_true(host.phase == HOST_LIVE && host.has_state && host.post.seen_height == 200 && host.aside.seen_height == 200);
        assert_string_equal(calls, "duties tick io");
        assert_has(get("/data"), " 200 ");
        assert_has(get("/ready"), " 200 ");
        return true;
    case 2:
        assert_true(would_sleep);
        primary_fails(DSDN_E_AGAIN, DSDN_DA_TIMEOUT);
        host.busy = true;
        return true;
    case 3:
        assert_true(host.phase == HOST_STALLED && !would_sleep && host.reading.on);
        assert_string_equal(calls, "tick io");
        assert_string_equal(host.reading.message, "the node fails (in detail)");
        assert_has(get("/data"), " 200 ");
        assert_metric("host_phase", "2");
        host.follower.fallback.peers_current = true;
        return true;
    case 4:
        assert_string_equal(calls, "duties tick io");
        primary.code = 0;
        primary.head += 100;
        return true;
    default:
        assert_true(host.phase == HOST_CATCHING_UP && host.has_state && !host.reading.on);
        assert_string_equal(calls, "tick io");
        return false;
    }
}

static void duties_run_only_while_the_state_is_the_newest(void **unused)
{
    (void)unused;
    primary.head = START + 100;
    need(run(catch_up_then_stall));
    assert_string_equal(calls, "cancel close");
    assert_string_equal(told, "READY=1 WATCHDOG=1 STOPPING=1");
    assert_has(said, "'component':'mock','message':'stopped'");
}

static bool on_lags(const void *self)
{
    (void)self;
    return lags;
}

static bool on_refuse(struct dsdn_request *r)
{
    dsdn_answer_error(r, 429, "OWN", "its own words");
    return true;
}

static bool lag_by_the_services_rule(int round)
{
    assert_int_equal(host.phase, round < 2 ? HOST_CATCHING_UP : HOST_LIVE);
    assert_has(get("/data"), round < 2 ? " 429 " : " 200 ");
    primary_fails(DSDN_E_AGAIN, DSDN_DA_TIMEOUT);
    host.follower.fallback.peers_current = true;
    lags = round < 1;
    return round < 2;
}

static void a_service_can_say_that_it_lags_also_in_an_outage(void **unused)
{
    (void)unused;
    service.lags = on_lags;
    service.refuse = on_refuse;
    lags = true;
    need(run(lag_by_the_services_rule));
}

static bool wait_for_the_applied_batch(int round)
{
    assert_int_equal(host.has_state, round == 3);
    ticks_ms += round == 1 ? 4997 : 0; /* and one for each turn */
    return round < 3;
}

static bool stop_once_it_is_live(int round)
{
    (void)round;
    return !host.has_state;
}

static void after_a_restart_it_waits_five_seconds_for_batches_that_it_had(void **unused)
{
    (void)unused;
    (void)publish_after(GENESIS);
    need(run(stop_once_it_is_live));
    const struct path cache = sub(&data, "heights");
    scratch_remove(&cache);
    primary.head = START;
    need(run(wait_for_the_applied_batch));
    assert_int_equal(rounds, 4);
}

/* ---- failures and ends ---- */

static bool go_on(int round)
{
    return round >= 0;
}

static void an_error_of_the_service_stops_the_daemon(void **unused)
{
    (void)unused;
    duties_code = DSDN_E_IO;
    assert_int_equal(run(go_on), DSDN_E_IO);
    assert_string_equal(error.message, "the duties fail");
    assert_string_equal(calls, "duties cancel close");
    duties_code = DSDN_E_NO_SPACE;
    service.needs_disk = true;
    assert_int_equal(run(go_on), DSDN_E_NO_SPACE);
    duties_code = 0;
    fail_call(2, DSDN_E_NO_MEMORY);
    assert_int_equal(run(go_on), DSDN_E_NO_MEMORY);
    assert_has(told, "STOPPING=1");
    assert_lacks(said, "stopped");
}

static bool rest_while_the_disk_is_full(int round)
{
    assert_int_equal(host.phase, round < 2 ? HOST_STALLED : HOST_LIVE);
    assert_string_equal(calls, round == 0 ? "duties io" : round == 1 ? "tick io" : "duties tick io");
    assert_has(get("/ready"), round < 2 ? "'code':'NO_ROOM'" : "'ready':true");
    if (round < 2) assert_string_equal(host.health.advice, "make room");
    duties_code = 0;
    ticks_ms += round ? 1 : 999;
    return round < 2;
}

static void a_full_disk_stalls_it_for_a_second(void **unused)
{
    (void)unused;
    service.disk_code = "NO_ROOM";
    service.disk_advice = "make room";
    duties_code = DSDN_E_NO_SPACE;
    need(run(rest_while_the_disk_is_full));
}

static bool on_draining(void *self)
{
    (void)self;
    return drain_rounds-- > 0;
}

static void the_loop_turns_while_the_service_drains(void **unused)
{
    (void)unused;
    service.draining = on_draining;
    drain_rounds = 3;
    need(run(stop_at_once));
    assert_int_equal(rounds, 4);
}

static bool feed_the_watchdog(int round)
{
    assert_int_equal(count_in(told, "WATCHDOG=1"), round < 2 ? 1 : 2);
    ticks_ms += round ? 0 : 4998; /* and one for each turn */
    return round < 3;
}

static void the_watchdog_is_fed_when_it_is_due(void **unused)
{
    (void)unused;
    need(run(feed_the_watchdog));
}

static bool switch_to_a_checkpoint(int round)
{
    if (round) return false;
    host.follower.options.switching(&host, "from a checkpoint");
    assert_true(host.generation == 1 && !host.has_state && host.phase == HOST_CATCHING_UP);
    assert_has(get("/data"), "CATCHING_UP");
    return !lags;
}

static void a_switch_voids_the_state_and_may_reopen_the_service(void **unused)
{
    (void)unused;
    lags = false;
    assert_true(!run(switch_to_a_checkpoint) && !host.reopen && rounds == 2);
    assert_has(said, "from a checkpoint");
    service.reopens = true;
    assert_true(!run(switch_to_a_checkpoint) && host.reopen);
    assert_string_equal(calls, "cancel close");
    assert_lacks(told, "STOPPING");
    lags = true; /* it is told to stop in the same round */
    assert_true(!run(switch_to_a_checkpoint) && !host.reopen);
}

static void slow_step(void *self)
{
    assert_ptr_equal(self, &host);
}

static bool call_a_slow_step(int round)
{
    if (!round) {
        host_call(&host, slow_step);
        assert_true(job.has_run && !host.calling && !host.follower.lent && rounds == 3);
        assert_has(get("/data"), " 200 ");
        return false;
    }
    assert_true(host.calling && host.follower.lent);
    assert_has(get("/data"), " 503 ");
    ticks_ms += 100000;
    if (round == 1) return true;
    assert_string_equal(calls, "waiting");
    assert_has(get("/ready"), " 200 "); /* Celestia is not silent */
    assert_int_equal(count_in(told, "WATCHDOG=1"), 2);
    run_job();
    return true;
}

static void during_a_call_only_health_checks_are_answered(void **unused)
{
    (void)unused;
    need(run(call_a_slow_step));
}

/* ---- opening ---- */

static void assert_refused(const char *message)
{
    assert_int_equal(run(go_on), DSDN_E_USAGE);
    assert_has(error.message, "%s", message);
    assert_string_equal(calls, "cancel close");
    assert_lacks(told, "READY");
}

static void wrong_options_are_named(void **unused)
{
    const struct host_options good = options;
    (void)unused;
    options.da = NULL;
    assert_refused("--da is missing");
    options = good;
    options.genesis = NULL;
    assert_refused("--genesis is missing");
    options = good;
    options.coordinator = "ftp://a";
    assert_refused("URL 1 of --coordinator");
    assert_int_not_equal(access(data.text, F_OK), 0);
    options = good;
    options.tls_key = "key.pem";
    assert_refused("--tls-cert and --tls-key must be given together");
    options = good;
    options.admin_from = "everybody";
    assert_refused("--admin-from must be");
    options.admin_from = "any";
    need(run(stop_at_once));
    options.log_format = "xml";
    assert_true(run(go_on) == DSDN_E_USAGE && !*calls);
}

static uint64_t expected_days;

static uint64_t nothing_unread(const void *self)
{
    (void)self;
    return UINT64_MAX;
}

static bool check_retention(int round)
{
    const struct dsdn_retention *r = &host.follower.options.retention;
    assert_true(r->period_ms == expected_days * 86400000 && r->oldest_unread == nothing_unread && r->self == &host);
    return round < 0;
}

static void history_is_deleted_if_the_service_or_the_operator_says_so(void **unused)
{
    static const struct {
        bool prunes;
        uint64_t option, days;
    } cases[] = {{false, KEEP_LOG_UNSET, 0}, {true, KEEP_LOG_UNSET, 30}, {false, 5, 5}, {true, 0, 0}};
    (void)unused;
    service.oldest_unread = nothing_unread;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        scratch_remove(&data);
        service.prunes = cases[i].prunes;
        options.keep_log_days = cases[i].option;
        expected_days = cases[i].days;
        need(run(check_retention));
    }
}

static void the_follower_gets_the_options(void **unused)
{
    (void)unused;
    options = (struct host_options){.token_file = "token", .without_token = true, .pin_height = 5, .pin_hash = {[31] = 6}, .trusted = "trusted",
                                    .poll_ms = 7, .fallback = "layers"};
    service.attests = service.changes = service.any_catalogue = true;
    host = (struct host){.service = &service, .options = &options};
    const struct follower_options o = host_follower_options(&host);
    assert_true(o.token_file == options.token_file && o.without_token && o.pin_height == 5 && o.pin_hash[31] == 6 && o.trusted == options.trusted);
    assert_true(o.poll_ms == 7 && o.fallback == options.fallback && o.attests && o.changes && o.any_catalogue && !o.applied);
    assert_true(o.coordinators == &host.post.coordinators && o.kept == &host.checkpoints);
}

static bool announce_and_listen_again(int round)
{
    char taken[32];
    uint16_t port = dsdn_server_port(host.server);
    assert_has(announced, "{'listening':'http://127.0.0.1:%u','pid':%d}", port, (int)getpid());
    options.tls_cert = "cert.pem";
    host_announce_url(&host, "::1:0");
    assert_has(announced, "'https://[::1]:%u'", port);
    host_announce_url(&host, "[::1]:0");
    assert_has(announced, "'https://[::1]:%u'", port);
    options.tls_cert = NULL;
    (void)snprintf(taken, sizeof taken, "127.0.0.1:%u", port);
    assert_int_equal(host_listen_again(&host, "--admin", taken, routes, false, &error), DSDN_E_IO);
    assert_has(error.message, "use --admin to choose another address");
    need(host_listen_again(&host, "--admin", "127.0.0.1:0", routes, false, &error));
    assert_true(dsdn_server_port(host.server) == port && dsdn_server_port(host.second_server) != port);

    struct post *aside = host_aside(&host);
    assert_true(aside && aside->options.shared == &host.post.coordinators);
    aside->posted = 1;
    assert_int_equal(host_aside(&host)->posted, 1);
    return round < 0;
}

static void it_announces_where_it_listens(void **unused)
{
    (void)unused;
    need(run(announce_and_listen_again));
    assert_null(host.second_server);
}

/* ---- events and metrics ---- */

static void tell(struct dsdn_follow_event e)
{
    host.follower.options.event(&host, &e);
}

static bool report_events(int round)
{
    host.feed = feed_new(1);
    tell((struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = 3, .time_ms = 10000, .events = 1});
    assert_has(said, "'level':'debug','component':'log','message':'applied 3: 1 event'");
    assert_metric("tps", "0.000000");
    tell((struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = 4, .time_ms = 14000, .events = 10, .provisional = true});
    assert_has(said, "applied 4: 10 events, provisionally");
    assert_metric("block_time_seconds", "4.000000");
    assert_metric("tps", "2.500000");
    tell((struct dsdn_follow_event){.kind = DSDN_FOLLOW_ROLLED_BACK, .sequence = 3, .from = 5});
    assert_has(said, "'level':'warn','component':'log','message':'rolled back from batch 5 to 3'");
    tell((struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = 3, .time_ms = 11000});
    assert_metric("block_time_seconds", "0.000000");
    assert_metric("host_generation", "1");
    for (int kind = DSDN_FOLLOW_SETTLED; kind <= DSDN_FOLLOW_RESCAN; kind++) tell((struct dsdn_follow_event){.kind = (enum dsdn_follow_event_kind)kind, .error.code = DSDN_E_ROOT});
    assert_int_equal(count_in(said, "\"level\":\"error\""), 3); /* evidence, alarm and halt */
    host.follower.options.switching(&host, "");
    assert_int_equal(feed_next(host.feed), 7);
    feed_free(host.feed);
    host.feed = NULL;
    return round < 0;
}

static void events_reach_the_log_the_feed_and_the_metrics(void **unused)
{
    (void)unused;
    need(run(report_events));
}

static bool report_the_log(int round)
{
    const char *text = get("/metrics");
    assert_has(text, "application/openmetrics-text");
    assert_string_equal(text + strlen(text) - 7, "\n# EOF\n");
    assert_has(text, "\ndsdn_network_id{network='test',genesis='%s'} 1\n", hex_of(net.genesis.hash));
    assert_metric("own_figure", "42");
    assert_metric("block_height", "2");
    assert_metric("log_next", "2");
    assert_metric("partition_alarm", "0");
    host.log = (struct dsdn_follow_status){.next = 5, .included = 4, .settled = 3, .complete = 2};
    assert_metric("log_included", "4");
    assert_metric("log_settled", "3");
    assert_metric("log_height", "2");
    assert_metric("log_head", "102");
    return round < 0;
}

static void the_metrics_say_where_the_log_stands(void **unused)
{
    (void)unused;
    (void)publish_after(publish_after(GENESIS));
    need(run(report_the_log));
}

static struct dsdn_state *edit_state(void)
{
    return dsdn_engine_state_for_restore(dsdn_follow_engine(host.follower.follow));
}

static void set_parameter(const char *name, int64_t value)
{
    edit_state()->parameters[dsdn_parameter_find(name, strlen(name)) - dsdn_parameters] = value;
}

static struct dsdn_sys_row_validator *add_validator(uint8_t number, uint8_t status)
{
    struct dsdn_state *s = edit_state();
    need(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_validator], 1, &error));
    struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, (const uint8_t[32]){number}));
    v->status = status;
    v->stake = 500;
    return v;
}

static void assert_series(uint8_t validator, const char *name, const char *value)
{
    assert_has(get("/metrics"), "\ndsdn_%s{validator='%s'} %s\n", name, hex_of((const uint8_t[32]){validator}), value);
}

static bool report_validators(int round)
{
    enum { ACTIVE = 1, JAILED, CANDIDATE, NEW };
    struct dsdn_state *s = edit_state();
    set_parameter("duty_ms", 60000);
    dsdn_sys_head_edit(s, 0)->time_ms = 100000;
    struct dsdn_sys_row_validator *v = add_validator(ACTIVE, DSDN_VALIDATOR_ACTIVE);
    memcpy(v->name, "a\"b\\c\nd", v->name_len = 7);
    (void)add_validator(JAILED, DSDN_VALIDATOR_JAILED);
    (void)add_validator(CANDIDATE, DSDN_VALIDATOR_CANDIDATE);
    add_validator(NEW, DSDN_VALIDATOR_ACTIVE)->since_ms = 93000;
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_standing], 1, &error));
    struct dsdn_row_standing *standing = dsdn_standing_edit(s, dsdn_standing_insert(s, (const uint8_t[32]){ACTIVE}));
    standing->misses = 0xff000000000000ff;
    standing->reported = 95;
    standing->missed = 5;
    standing->jailings = 2;
    standing->window_end = 60000;
    assert_metric("validator_count", "2");
    assert_series(ACTIVE, "validator_power", "500");
    assert_series(ACTIVE, "validator_uptime", "0.750000");
    assert_series(ACTIVE, "validator_performance", "0.950000");
    assert_series(ACTIVE, "missed_blocks", "5");
    assert_series(ACTIVE, "jail_count", "2");
    assert_series(ACTIVE, "validator_jailed", "0");
    assert_series(ACTIVE, "validator_silence_seconds", "40");
    assert_series(ACTIVE, "validator_root_differs", "0");
    assert_series(JAILED, "validator_power", "0");
    assert_series(JAILED, "validator_jailed", "1");
    assert_series(JAILED, "validator_silence_seconds", "0");
    assert_series(NEW, "validator_performance", "1.000000");
    assert_series(NEW, "validator_silence_seconds", "7");
    assert_has(get("/metrics"), ",name=\"a\\\"b\\\\c");
    assert_lacks(get("/metrics"), "c\nd");
    assert_lacks(get("/metrics"), "%s", hex_of((const uint8_t[32]){CANDIDATE}));
    set_parameter("duty_ms", 0);
    assert_series(ACTIVE, "validator_silence_seconds", "0");
    return round < 0;
}

static void each_validator_has_its_series(void **unused)
{
    (void)unused;
    need(run(report_validators));
}

static bool report_totals(int round)
{
    static const char *const totals[][2] = {{"total_supply", "11"}, {"total_minted", "12"}, {"total_burned", "13"}, {"staked", "14"},
                                            {"delegated", "15"},    {"treasury", "16"},     {"tx_count", "17"},     {"epoch", "3"},
                                            {"epoch_seconds", "30"}, {"token_price_stale", "0"}, {"token_price_reported", "0"}};
    struct dsdn_state *s = edit_state();
    need(dsdn_table_reserve(&s->tables[dsdn_TABLE_supply], 1, &error));
    if (dsdn_supply_find(s, "\0") == DSDN_NO_ROW) (void)dsdn_supply_insert(s, "\0");
    *dsdn_supply_edit(s, 0) = (struct dsdn_row_supply){.issued = 11, .minted = 12, .burned = 13, .staked = 14, .delegated = 15, .treasury = 16};
    dsdn_sys_head_edit(s, 0)->event_count = 17;
    dsdn_sys_head_edit(s, 0)->time_ms = 100000;
    set_parameter("validator_epoch_ms", 30000);
    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++) assert_metric(totals[i][0], totals[i][1]);
    set_parameter("tariff_mode", 1);
    assert_metric("token_price_stale", "1");
    return round < 0;
}

static void the_ledger_has_its_totals(void **unused)
{
    (void)unused;
    need(run(report_totals));
}

INSTEAD(bool, dsdn_sequencer_overdue, (const struct dsdn_state *s, uint64_t time_ms))
{
    return time_ms == 77 && time_ms == dsdn_head(s)->time_ms;
}

INSTEAD(uint32_t, dsdn_committee_resigned, (const struct dsdn_state *s))
{
    return dsdn_head(s)->time_ms == 77 ? 3 : 0;
}

static bool report_the_sequencer(int round)
{
    struct figure f[2];
    assert_true(host_sequencer_figures(&host, f) == 2 && !f[0].value && !f[1].value);
    dsdn_sys_head_edit(edit_state(), 0)->time_ms = 77;
    assert_true(host_sequencer_figures(&host, f) == 2 && f[0].value == 1 && f[1].value == 3);
    return round < 0;
}

static void an_overdue_sequencer_is_in_the_figures(void **unused)
{
    (void)unused;
    need(run(report_the_sequencer));
}

static bool stay_silent(int round)
{
    primary.silent = true;
    assert_int_equal(count_in(get("/ready"), "NODE_SILENT"), round == 2);
    ticks_ms += 15000;
    return round < 2;
}

static void slow_polling_gives_the_node_more_time(void **unused)
{
    (void)unused;
    options.poll_ms = 4000;
    need(run(stay_silent));
}

static void without_a_log_the_head_is_what_the_service_has_read(void **unused)
{
    (void)unused;
    host =
        (struct host){.service = &service, .options = &options, .lines = *noted_lines(), .log.complete = 9};
    host_check_health(&host);
    assert_true(!host.health.code && host.health.head == 9);

    /* A light gateway may turn to the log at any time, and has not waited for a block until then. */
    ticks_ms += 1000000;
    host_check_health(&host);
    assert_true(host.health.head_ms == ticks_ms && host.health.answered_ms == ticks_ms);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(duties_run_only_while_the_state_is_the_newest),
        TEST(a_service_can_say_that_it_lags_also_in_an_outage),
        TEST(after_a_restart_it_waits_five_seconds_for_batches_that_it_had),
        TEST(an_error_of_the_service_stops_the_daemon),
        TEST(a_full_disk_stalls_it_for_a_second),
        TEST(the_loop_turns_while_the_service_drains),
        TEST(the_watchdog_is_fed_when_it_is_due),
        TEST(a_switch_voids_the_state_and_may_reopen_the_service),
        TEST(during_a_call_only_health_checks_are_answered),
        TEST(wrong_options_are_named),
        TEST(history_is_deleted_if_the_service_or_the_operator_says_so),
        TEST(the_follower_gets_the_options),
        TEST(it_announces_where_it_listens),
        TEST(events_reach_the_log_the_feed_and_the_metrics),
        TEST(the_metrics_say_where_the_log_stands),
        TEST(each_validator_has_its_series),
        TEST(the_ledger_has_its_totals),
        TEST(an_overdue_sequencer_is_in_the_figures),
        TEST(slow_polling_gives_the_node_more_time),
        TEST(without_a_log_the_head_is_what_the_service_has_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

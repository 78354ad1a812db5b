/* coordinator_fallback.c: what a coordinator does and reports when Celestia, validators or other members fail. */
#include "tests/simulator/scenarios/desk.h"

#include "roles/dsdn.h"

static struct coordinator_api api;

static void create(uint64_t seed, struct network_plan plan)
{
    plan.users = 1;
    plan.parameters = plan.parameters ? plan.parameters : "gas_price_min=0";
    network_create(seed, plan);
    api = (struct coordinator_api){.fallback_type = "none", .reconcile_batch = 10, .reconcile_retries = 3, .reconcile_delay_ms = 1000};
    network.coordinator->options.coordinator.api = &api;
    desk_open(network.coordinator);
}

static struct coordinator_options *options(void)
{
    return &network.coordinator->options.coordinator;
}

static struct dsdn_follow_status log_status(void)
{
    return daemon_log(network.coordinator);
}

static struct desk_bundle transfer(uint64_t nonce)
{
    const struct desk_bundle b = desk_transfer(network.users[0], nonce, 1);
    POST_BYTES(202, "/bundles", desk_view(&b));
    return b;
}

/* Submits a transfer, and returns how final it is when it is first applied. */
static const char *transfer_finality(uint64_t nonce)
{
    const struct desk_bundle b = transfer(nonce);
    SIM_AWAIT(desk_shows(desk_format("/event/%s", desk_hex(b.id)), "{'summary':{'state':'included'}}"), MINUTE);
    return desk_string("summary.finality");
}

#define EXPECT_FINALITY(nonce, name) SIM_CHECK(!strcmp(transfer_finality(nonce), name), "%s", desk.response.body)

static void await_status(const char *status, uint64_t timeout_ms)
{
    SIM_AWAIT(desk_shows("/fallback/status", desk_format("{'summary':{'status':'%s'}}", status)), timeout_ms);
}

/* ---- without fallback layers ---- */

static struct {
    uint64_t submissions, blobs, bytes;
    bool refused;
} posts;

static void count_post(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    (void)from;
    fate->refused = posts.refused;
    if (posts.refused) return;
    posts.submissions++;
    posts.blobs += cnt;
    for (uint32_t i = 0; i < cnt; i++) posts.bytes += blobs[i].len;
}

static void watch_posts(void)
{
    memset(&posts, 0, sizeof posts);
    celestia.on_post = count_post;
}

/* Three transfers are in the log, and a fourth waits in the pool. */
static void check_status_and_metrics(size_t waiting_bytes)
{
    const struct dsdn_follow_status log = log_status();
    const uint64_t events = dsdn_head(daemon_state(network.coordinator))->event_count;
    SIM_CHECK(log.settled && log.settled < log.next, "no batch is final, or all are");
    GET(200, "/status");
    HAS("{'network':'simulated','genesis':'%s','ready':true,'log':{'next':%llu,'settled':%llu,'height':%llu,'head':%llu,'events':%llu,"
        "'rollbacks':0,'refused':0,'trouble':null}}",
        desk_hex(network.genesis), ULL(log.next), ULL(log.settled), ULL(celestia.height), ULL(celestia.height), ULL(events));
    HAS("{'pool':{'waiting':1,'waiting_bytes':%zu,'taken':1,'settled':2,'expired':0,'tx_confirmed':2,'answers':{'ACCEPTED':4}}}", waiting_bytes);
    HAS("{'publisher':{'state':'PUBLISHING','next':%llu,'flight':0,'flight_bytes':0,'made':%llu,'resumed':0,'included':%llu,'abandoned':0,"
        "'posting':false,'submissions':%llu,'blob_bytes':%llu,'trouble':null},'fallback':{'status':'Healthy','route':'primary','pending':0,"
        "'markers':{'state':'closed','activation':null,'trouble':null},'drill':null,'layers':[]}}",
        ULL(log.next), ULL(posts.blobs), ULL(posts.blobs), ULL(posts.submissions), ULL(posts.bytes));
    const uint64_t utia = desk_number("publisher.utia"), age_ms = desk_number("log.head_age_ms");
    SIM_CHECK(utia && age_ms > SECOND && age_ms < CELESTIA_BLOCK_MS && sim.now_ms - desk_number("uptime_ms") < 10 * SECOND, "%s", desk.response.body);
    GET(200, "/da/metrics");
    HAS("{'summary':{'submissions':%llu,'blob_bytes':%llu,'utia':%llu}}", ULL(posts.submissions), ULL(posts.bytes), ULL(utia));
    GET(200, "/health?envelope=1");
    HAS("{'audit':{'batch':{'sequence':%llu,'finality':'included'},'settled_batch':{'sequence':%llu,'finality':'settled'}}}",
        ULL(log.settled), ULL(log.settled - 1));
    GET(200, "/metrics");
    METRIC("head_height", celestia.height);
    SIM_CHECK(desk_metric("head_age_seconds") - age_ms / 1000 <= 1 && desk_metric("node_silence_seconds") <= 1, "times are not in seconds");
    METRIC("log_next", log.next);
    METRIC("log_settled", log.settled);
    METRIC("log_events", events);
    METRIC("log_evidence_total", 0);
    METRIC("pool_bundles", 1);
    METRIC("mempool_size", 1);
    METRIC("pool_bytes", waiting_bytes);
    METRIC("pool_expired_bundles_total", 0);
    METRIC("batches_in_flight", 0);
    METRIC("batches_made_total", posts.blobs);
    METRIC("batches_included_total", posts.blobs);
    METRIC("batches_abandoned_total", 0);
    METRIC("submissions_total", posts.submissions);
    METRIC("submitted_bytes_total", posts.bytes);
    METRIC("fees_utia_total", utia);
    METRIC("node_calls_total{method='post'}", posts.submissions);
    METRIC("node_failures_total{method='post'}", 0);
    METRIC("http_connections", 1);
}

SCENARIO(coordinator_counts, 1)
{
    create(seed, (struct network_plan){.parameters = "gas_price_min=0 fork_window=10"});
    options()->idle_ms = HOUR;
    watch_posts();
    network_start();
    EXPECT_FINALITY(1, "primary");
    EXPECT_FINALITY(2, "primary");
    sim_run(2 * MINUTE);
    EXPECT_FINALITY(3, "primary");
    sim_run(2 * SECOND);
    check_status_and_metrics(transfer(4).len);
    network_end();
}

SCENARIO(coordinator_starts_without_any_layer, 1)
{
    create(seed, (struct network_plan){.validators = 1});
    network_start();
    const struct desk_bundle paid = desk_transfer(network.users[0], 1, TOKEN),
                             refused = desk_transfer(network.users[0], 2, TOKEN);
    char target[80];
    (void)snprintf(target, sizeof target, "/nonce/%s", desk_hex(network.users[0]->key.public_key));
    POST_BYTES(202, "/bundles", desk_view(&paid));
    SIM_AWAIT(desk_shows(target, "{'nonce':1}"), MINUTE);
    sim_run(10 * SECOND);
    daemon_stop(network.validators[0]);
    celestia.down = true;
    for (int start = 0; start < 2; start++) {
        daemon_kill(network.coordinator);
        daemon_start(network.coordinator);
        SIM_AWAIT(desk_shows("/nodes", "{'audit':{'stale':true}}"), 2 * MINUTE);
        GET(200, "%s", target);
        HAS("{'nonce':1}");
        GET(503, "/ready");
        POST_BYTES(503, "/bundles", desk_view(&refused));
    }
    celestia.down = false;
    daemon_start(network.validators[0]);
    SIM_AWAIT(desk_shows("/ready", "{'ready':true}"), 5 * MINUTE);
    GET(200, "/nodes");
    SIM_CHECK(!strstr(desk.response.body, "stale"), "a current answer is marked as stale");
    network_end();
}

SCENARIO(coordinator_without_fallback, 1)
{
    create(seed, (struct network_plan){.validators = 0});
    watch_posts();
    network_start();
    GET(200, "/fallback/status");
    HAS("{'summary':{'status':'Healthy','enabled':false,'type':'none','configured':false,'fallback_active':false,'manual':false,'pending':0},"
        "'details':{'reason':null,'message_en':'~no fallback layer','settings':{'warning_latency_ms':30000,'fallback_trigger_secs':300,"
        "'emergency_trigger_secs':1800,'health_check_interval_ms':5000,'reconcile_batch_size':10}}}");
    POST(409, "/fallback/enter", "%s", "");
    HAS("{'code':'NO_FALLBACK','detail':'no fallback layer is configured'}");
    POST(200, "/fallback/leave", "%s", "");
    GET(200, "/fallback/consistency");
    HAS("{'summary':{'layers':1,'consistent':null},'details':{'message_en':'~no fallback layer','differ_at':null}}");
    GET(200, "/peers");
    HAS("{'genesis':'%s','coordinators':['%s'],'quorum':[],'emergency':null}", desk_hex(network.genesis), network.coordinator->url);

    posts.refused = true;
    transfer(1);
    SIM_AWAIT(desk_shows("/ready", "{'reason':{'code':'POSTING','message':'~rejected the transaction'}}"), 5 * SECOND);
    GET(200, "/status");
    HAS("{'publisher':{'flight':1,'made':1,'included':0,'submissions':0,'trouble':{'times':1,'advice':'check the Celestia node'}}}");
    GET(200, "/da/routing");
    HAS("{'summary':{'layer':'primary','reason':'~no fallback layer'},'details':{'healthy':false,'trouble':'~does not accept batches'}}");
    LOGGED(network.coordinator, "posting: the Celestia node rejected", 1);
    posts.refused = false;
    SIM_AWAIT(desk_shows("/status", "{'ready':true,'pool':{'taken':1},'publisher':{'flight':0,'trouble':null}}"), 10 * MINUTE);
    network_end();
}

/* ---- outages ---- */

static void shorten_patience(void)
{
    options()->warning_ms = 20000;
    options()->fallback_s = 40;
    options()->emergency_s = 600;
    options()->look_ms = 2000;
}

static void check_during_outage(uint64_t halted_ms)
{
    const struct dsdn_follow_status log = log_status();
    const uint64_t pending = log.next - log.included;
    GET(200, "/fallback/status");
    HAS("{'summary':{'status':'Degraded','type':'quorum','fallback_active':true,'manual':false,'pending':%llu},"
        "'details':{'celestia_last_blob_height':%llu,'markers':{'state':'open','activation':'~','trouble':null}}}", ULL(pending), ULL(celestia.height));
    SIM_CHECK(SIM_EPOCH_MS + halted_ms + SECOND - desk_number("details.celestia_last_success") < 8 * SECOND, "%s", desk.response.body);
    SIM_CHECK(desk_number("details.since_ms") < sim.now_ms - halted_ms - 30 * SECOND, "%s", desk.response.body);
    GET(200, "/da/routing");
    HAS("{'summary':{'layer':'quorum','reason':'~Celestia is unavailable'}}");
    GET(200, "/fallback/pending");
    HAS("{'summary':{'pending':%llu}}", ULL(pending));
    SIM_CHECK(desk_number("details.blobs.0.original_sequence") == log.included && !strcmp(desk_string("details.blobs.0.tag"), "pending_reconcile") &&
                  !strcmp(desk_string(desk_format("details.blobs.%llu.hash", ULL(pending - 1))), desk_hex(dsdn_head(daemon_state(desk.to))->batch_hash)),
              "%s", desk.response.body);
    POST(200, "/fallback/reconcile", "%s", "");
    HAS("{'summary':{'reconciled':0,'pending':%llu},'details':{'message_en':'~when it returns','last_reconcile':0,'batch_size':10,"
        "'max_retries':3,'retry_delay_ms':1000,'parallel':false}}", ULL(pending));
    GET(200, "/metrics");
    METRIC("fallback_active", 1);
    METRIC("fallback_pending_batches", pending);
    METRIC("fallback_members_absent", 0);
}

static void lose_the_quorum(void)
{
    daemon_kill(network.validators[0]);
    EXPECT_FINALITY(3, "quorum");
    sim_run(MINUTE);
    SIM_CHECK(machine_logged(desk.to->machine, desk_format("no response from 1 of 4 validators (%s", network.validators[0]->address)) &&
                  machine_logged(desk.to->machine, "the others can still certify"),
              "the absent validator is not named");
    daemon_kill(network.validators[1]);
    EXPECT_FINALITY(4, "emergency");
    GET(200, "/status");
    HAS("{'fallback':{'route':'emergency'}}");
    GET(200, "/fallback/pending");
    SIM_CHECK(strstr(desk.response.body, "\"source\":\"emergency\",\"tag\":\"emergency_pending\""), "%s", desk.response.body);
    GET(200, "/metrics");
    METRIC("fallback_members_absent", 2);
    SIM_CHECK(machine_logged(desk.to->machine, "batches go to the emergency store"), "the new route is not logged");
}

SCENARIO(coordinator_reports_an_outage, 1)
{
    create(seed, (struct network_plan){.validators = 3, .emergency = true});
    shorten_patience();
    network_start();
    EXPECT_FINALITY(1, "primary");
    GET(200, "/peers");
    HAS("{'quorum':['%s','%s','%s'],'emergency':'%s/witness'}", network.validators[0]->address, network.validators[1]->address,
        network.validators[2]->address, network.emergency->url);
    GET(200, "/fallback/status");
    HAS("{'summary':{'enabled':true,'configured':true},'details':{'quorum_threshold':67,'settings':{'warning_latency_ms':20000,"
        "'fallback_trigger_secs':40,'emergency_trigger_secs':600,'health_check_interval_ms':2000}}}");

    const uint64_t halted_ms = sim.now_ms;
    celestia.halted = true;
    await_status("Warning", 25 * SECOND);
    await_status("Degraded", 25 * SECOND);
    EXPECT_FINALITY(2, "quorum");
    sim_run(20 * SECOND);
    check_during_outage(halted_ms);
    lose_the_quorum();

    network_start();
    celestia.halted = false;
    SIM_AWAIT(desk_shows("/fallback/status", "{'summary':{'status':'Healthy','pending':0},'details':{'markers':{'state':'closed'}}}"), 5 * MINUTE);
    LOGGED(desk.to, "Celestia is available again", 1);
    POST(200, "/fallback/reconcile", "%s", "");
    HAS("{'details':{'message_en':'~nothing to reconcile','failed':0}}");
    const uint64_t reconciled = desk_number("summary.reconciled");
    SIM_CHECK(reconciled >= 3 && desk_number("details.last_reconcile") > SIM_EPOCH_MS + halted_ms, "%s", desk.response.body);
    sim_run(MINUTE);
    GET(200, "/metrics");
    METRIC("fallback_brought_batches_total", reconciled);
    METRIC("fallback_active", 0);
    METRIC("fallback_members_absent", 0);
    GET(200, "/fallback/consistency");
    HAS("{'summary':{'layers':3,'consistent':true},'details':{'differ':0,'differ_at':null}}");
    network_end();
}

static void restart_and_pay(uint64_t nonce)
{
    daemon_kill(network.coordinator);
    daemon_start(network.coordinator);
    sim_run(15 * SECOND);
    EXPECT_FINALITY(nonce, "quorum");
    GET(200, "/fallback/status");
    HAS("{'summary':{'status':'Degraded'}}");
}

/* The waiting time is the default of 285 s, and Celestia's node is first frozen and then gone. */
SCENARIO(coordinator_resumes_an_outage, 1)
{
    create(seed, (struct network_plan){.validators = 3});
    options()->warning_ms = 30000;
    options()->fallback_s = 300;
    options()->emergency_s = 1800;
    network_start();
    EXPECT_FINALITY(1, "primary");
    celestia.halted = true;
    await_status("Degraded", 6 * MINUTE);
    EXPECT_FINALITY(2, "quorum");
    restart_and_pay(3);
    celestia.down = true;
    restart_and_pay(4);

    const uint64_t pruning_ms = log_status().newest.time_ms + 7 * 24 * 60 * MINUTE;
    HAS("{'details':{'pruning_at_ms':%llu,'reason':'~Celestia prunes the next height on'}}", ULL(pruning_ms));
    GET(200, "/metrics");
    SIM_CHECK(strstr(desk.response.body, "\ndsdn_fallback_pruning_seconds 604"), "no countdown");

    celestia.halted = celestia.down = false;
    SIM_AWAIT(desk_shows("/fallback/status", "{'summary':{'status':'Healthy','pending':0},'details':{'markers':{'state':'closed'}}}"), 5 * MINUTE);
    SIM_CHECK(!strstr(desk.response.body, "pruning"), "%s", desk.response.body);
    daemon_kill(network.coordinator); /* the certified batches are not final yet, but Celestia has them */
    daemon_start(network.coordinator);
    sim_run(MINUTE);
    const uint32_t outages = daemon_state(network.coordinator)->tables[dsdn_TABLE_fallback].live_cnt;
    SIM_CHECK(outages == 1, "the log records %u outages", outages);
    network_end();
}

SCENARIO(member_joins_an_outage, 1)
{
    create(seed, (struct network_plan){.validators = 3, .committee = 3});
    network_start();
    EXPECT_FINALITY(1, "primary");
    daemon_kill(network.members[2]);
    EXPECT_FINALITY(2, "primary");
    celestia.down = true;
    await_status("Degraded", 6 * MINUTE);
    EXPECT_FINALITY(3, "quorum");
    network.members[2]->options.coordinator.fallback_s = 3600;
    daemon_start(network.members[2]);
    desk_open(network.members[2]);
    SIM_AWAIT(desk_shows("/status", "{'fallback':{'status':'Degraded'}}"), MINUTE);
    celestia.down = false;
    network_end();
}

/* The flags of `serve` name the layers, instead of --fallback. */
SCENARIO(coordinator_enters_fallback_manually, 1)
{
    char quorum[100];
    create(seed, (struct network_plan){.validators = 3});
    (void)snprintf(quorum, sizeof quorum, "%.99s", strchr(network.fallback, ':') + 1);
    api.fallback = true;
    api.fallback_type = "quorum";
    api.quorum_validators = quorum;
    options()->host.fallback = NULL;
    network_start();
    EXPECT_FINALITY(1, "primary");
    POST(200, "/fallback/enter", "%s", "");
    HAS("{'summary':{'status':'Degraded','fallback_active':true,'manual':true},'details':{'quorum_validators':'%s'}}", quorum);
    POST(200, "/fallback/enter", "%s", "");
    LOGGED(desk.to, "entered manually", 1);
    EXPECT_FINALITY(2, "quorum");
    SIM_AWAIT(desk_shows("/fallback/status", "{'summary':{'manual':true},'details':{'markers':{'state':'open'}}}"), MINUTE);
    GET(200, "/da/routing");
    HAS("{'summary':{'layer':'quorum','reason':'~manually'},'details':{'healthy':true,'trouble':null}}");
    LOGGED(desk.to, "Celestia is unavailable", 0);
    POST(200, "/fallback/leave", "%s", "");
    HAS("{'summary':{'manual':false}}");
    SIM_AWAIT(desk_shows("/fallback/status", "{'summary':{'status':'Healthy','pending':0},'details':{'markers':{'state':'closed'}}}"), 5 * MINUTE);
    GET(200, "/da/routing");
    HAS("{'summary':{'layer':'primary','reason':'Celestia is available'}}");

    daemon_kill(network.validators[0]);
    daemon_kill(network.validators[1]);
    sim_run(2 * MINUTE);
    POST(409, "/fallback/enter", "%s", "");
    HAS("{'code':'NO_FALLBACK','detail':'~too few validators'}");
    SIM_CHECK(machine_logged(desk.to->machine, "too few are left to certify batches in an outage"), "the risk is not logged");
    network_end();
}

/* How often each batch was posted with a certificate, and the most transactions in one block. */
static struct {
    uint8_t times[256];
    uint64_t height;
    uint32_t in_block, in_block_max, blobs_max;
} brought;

static void count_certified(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    count_post(from, blobs, cnt, fate);
    for (uint32_t i = 0; i < cnt; i++) {
        if (dsdn_certified_decode(blobs[i].bytes, blobs[i].len, &certificate, &batch, NULL)) return;
        brought.times[(uint8_t)batch.header.sequence]++;
    }
    brought.in_block = brought.height == celestia.height ? brought.in_block + 1 : 1;
    brought.height = celestia.height;
    if (brought.in_block > brought.in_block_max) brought.in_block_max = brought.in_block;
    if (cnt > brought.blobs_max) brought.blobs_max = cnt;
}

static void reconcile(uint64_t seed, bool parallel)
{
    create(seed, (struct network_plan){.validators = 1});
    shorten_patience();
    api.reconcile_batch = 3;
    api.reconcile_parallel = parallel;
    network_start();
    celestia.halted = true;
    await_status("Degraded", MINUTE);
    for (uint64_t nonce = 1; nonce <= 20; nonce++) EXPECT_FINALITY(nonce, "quorum");
    const struct dsdn_follow_status log = log_status();
    memset(&brought, 0, sizeof brought);
    watch_posts();
    celestia.on_post = count_certified;
    celestia.halted = false;
    await_status("Healthy", 5 * MINUTE);

    uint64_t total = 0;
    for (size_t i = 0; i < sizeof brought.times; i++) total += brought.times[i];
    for (uint64_t i = log.included; i < log.next; i++) SIM_CHECK(brought.times[i] == 1, "batch %llu was posted %u times", ULL(i), brought.times[i]);
    SIM_CHECK(brought.blobs_max == 3 && brought.in_block_max == (parallel ? 4 : 1), "up to %u transactions of %u batches were posted at once",
              brought.in_block_max, brought.blobs_max);
    SIM_AWAIT(desk_shows("/status", desk_format("{'publisher':{'submissions':%llu,'blob_bytes':%llu}}", ULL(posts.submissions), ULL(posts.bytes))), MINUTE);
    GET(200, "/metrics");
    METRIC("fallback_brought_batches_total", total);
    daemon_stop(network.coordinator);
    network_end();
}

SCENARIO(coordinator_reconciles_in_groups, 1)
{
    reconcile(seed, false);
    reconcile(seed, true);
}

SCENARIO(coordinator_drills, 1)
{
    create(seed, (struct network_plan){.validators = 1});
    options()->drill_s = 120;
    network_start();
    sim_run(110 * SECOND);
    GET(200, "/metrics");
    METRIC("drills_total", 0);
    METRIC("drill_good", 0);
    METRIC("drill_time_seconds", 0);
    SIM_AWAIT(desk_shows("/status", "{'fallback':{'status':'Healthy','drill':{'done':1,'failed':0,'trouble':null}}}"), 3 * MINUTE);
    const uint64_t ended_ms = desk_number("fallback.drill.time_ms"), certified_ms = desk_number("fallback.drill.certified_ms");
    SIM_CHECK(SIM_EPOCH_MS + sim.now_ms - ended_ms < MINUTE && certified_ms < desk_number("fallback.drill.total_ms"), "%s", desk.response.body);
    SIM_CHECK(desk_number("fallback.drill.batch") < log_status().included, "Celestia lacks the batch");
    GET(200, "/metrics");
    METRIC("drills_total", 1);
    METRIC("drill_good", 1);
    METRIC("drill_time_seconds", ended_ms / 1000);
    METRIC("drill_certified_milliseconds", certified_ms);

    SIM_AWAIT(desk_shows("/status", "{'fallback':{'drill':{'done':2}}}"), 5 * MINUTE);
    daemon_stop(network.coordinator); /* it reads both batches again, with their certificates */
    network_start();
    sim_run(100 * SECOND);
    LOGGED(desk.to, "a failover test succeeded", 2);
    LOGGED(desk.to, "Celestia is", 0);
    LOGGED(desk.to, "outage", 0);
    SIM_CHECK(!daemon_state(desk.to)->tables[dsdn_TABLE_fallback].live_cnt, "the log records an outage");

    daemon_kill(network.validators[0]);
    SIM_AWAIT(desk_shows("/status", "{'fallback':{'drill':{'batch':null,'trouble':'~too few members'}}}"), 10 * MINUTE);
    GET(200, "/metrics");
    METRIC("drill_good", 0);
    SIM_CHECK(desk_metric("drills_failed_total"), "the failure is not counted");
    LOGGED(desk.to, "a failover test failed", desk_metric("drills_failed_total"));
    EXPECT_FINALITY(1, "primary");
    network_end();
}

/* ---- other coordinators ---- */

SCENARIO(coordinator_notices_a_rival, 1)
{
    create(seed, (struct network_plan){.validators = 0});
    struct daemon *rival = daemon_new(DAEMON_COORDINATOR, "rival"), *c = network.coordinator;
    const struct desk_bundle b = desk_transfer(network.users[0], 2, 1);
    options()->idle_ms = rival->options.coordinator.idle_ms = HOUR;
    network_start();
    EXPECT_FINALITY(1, "primary");
    desk_open(rival);
    POST_BYTES(503, "/bundles", desk_view(&b));
    HAS("{'code':'NO_AUTHORITY'}");
    GET(503, "/ready");
    HAS("{'reason':{'code':'NO_AUTHORITY','advice':'~--key'}}");

    daemon_stop(rival);
    machine_remove(rival->machine, "data");
    sim_copy(c->data, rival->data);
    machine_remove(rival->machine, "data/heights");
    rival->options.coordinator.key = c->key_file;
    network_start();
    sim_run(20 * SECOND);
    GET(200, "/ready"); /* what was signed before it started is no sign of a rival */
    POST_BYTES(202, "/bundles", desk_view(&b));
    desk_open(c);
    SIM_AWAIT(desk_shows("/ready", "{'reason':{'code':'KEY_IN_USE','message':'~was not signed here'}}"), MINUTE);
    const uint64_t seen = celestia.height;
    daemon_stop(rival);
    SIM_AWAIT(celestia.height == seen + 48, 10 * MINUTE);
    GET(503, "/ready");
    SIM_AWAIT(celestia.height == seen + 52, MINUTE);
    GET(200, "/ready");
    network_end();
}

static void check_committee_of_three(void)
{
    uint64_t signatures = 0;
    for (uint32_t i = 0; i < 3; i++) {
        desk_open(network.members[i]);
        GET(200, "/status");
        HAS("{'ready':true,'committee':{'epoch':0,'threshold':2,'present':3,'members':[{'id':1,'present':true,'signs':true},{'id':2},{'id':3}]}}");
        const char *own = desk_format("committee.members.%llu", ULL(desk_number("committee.member") - 1));
        SIM_CHECK(!strcmp(desk_string(desk_format("%s.key", own)), desk.to->id) && !strcmp(desk_string(desk_format("%s.address", own)), desk.to->address),
                  "%s", desk.response.body);
        GET(200, "/metrics");
        METRIC("members_present", 3);
        METRIC("members_seats", 3);
        METRIC("members_needed", 2);
        METRIC("member_lies_total", 0);
        signatures += desk_metric("group_signatures_total");
        GET(200, "/peers");
        HAS("{'coordinators':['%s','~','~']}", desk.to->url);
        for (uint32_t k = 0; k < 3; k++) SIM_CHECK(strstr(desk.response.body, network.members[k]->url), "%s", desk.response.body);
    }
    SIM_CHECK(signatures >= log_status().next, "%llu batches were signed", ULL(signatures));
    desk_open(network.coordinator);
}

SCENARIO(coordinator_reports_its_committee, 1)
{
    create(seed, (struct network_plan){.committee = 3, .staked = true, .validators = 1});
    network_start();
    sim_run(5 * SECOND);
    EXPECT_FINALITY(1, "primary");
    check_committee_of_three();
    POST(200, "/fallback/enter", "%s", "");
    HAS("{'summary':{'status':'Degraded','fallback_active':true,'manual':true}}");
    POST(200, "/fallback/leave", "%s", "");
    HAS("{'summary':{'manual':false}}");
    await_status("Healthy", 5 * MINUTE);

    daemon_kill(network.members[2]);
    sim_run(11 * SECOND);
    GET(200, "/status");
    HAS("{'ready':true,'committee':{'present':2}}");
    GET(200, "/committee");
    HAS("{'observed':true,'threshold':2}");
    SIM_CHECK(strstr(desk.response.body, "\"status\":\"offline\""), "%s", desk.response.body);
    EXPECT_FINALITY(2, "primary");
    process_freeze(network.members[1]->process, true); /* its connections stay open */
    sim_run(7 * SECOND);
    GET(200, "/ready");
    sim_run(5 * SECOND);
    GET(503, "/ready");
    HAS("{'reason':{'code':'MEMBERS_AWAY','message':'1 of 3 members are reachable, and the next batch needs 2'}}");
    process_freeze(network.members[1]->process, false);
    SIM_AWAIT(desk_shows("/ready", "{'ready':true}"), 5 * SECOND);
    network_end();
}

static uint32_t logged_by_two_members(const char *text)
{
    return machine_logged(network.members[0]->machine, text) + machine_logged(network.members[1]->machine, text);
}

SCENARIO(coordinator_names_a_silent_member, 1)
{
    create(seed, (struct network_plan){.committee = 3});
    for (uint32_t i = 0; i < 3; i++) network.members[i]->options.coordinator.idle_ms = 10 * SECOND;
    network_start();
    sim_run(MINUTE);
    SIM_CHECK(!logged_by_two_members("does not sign"), "a member that signs is named");
    daemon_kill(network.members[2]);
    SIM_AWAIT(logged_by_two_members("does not sign"), 5 * MINUTE);
    SIM_CHECK(!logged_by_two_members("signs again"), "a dead member signs");
    network_start();
    SIM_AWAIT(logged_by_two_members("signs again"), 5 * MINUTE);
    network_end();
}

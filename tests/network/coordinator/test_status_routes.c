/* link: --wrap=dsdn_follow_engine --wrap=dsdn_follow_store --wrap=dsdn_submitter_trouble
   --wrap=dsdn_submitter_spent --wrap=dsdn_fee_totals --wrap=outage_pending
   --wrap=outage_routes --wrap=fallback_quorum_percent --wrap=fallback_quorum --wrap=dsdn_follow_status
   --wrap=dsdn_publisher_status --wrap=dsdn_pool_stats --wrap=dsdn_da_write --wrap=dsdn_answer_text
   --wrap=clock_ticks --wrap=clock_time --wrap=host_figures --wrap=host_sequencer_figures
   --wrap=page_write_metrics --wrap=absence_count --wrap=dsdn_server_stats --wrap=dsdn_da_counter
   --wrap=node_health_metrics --wrap=committee_metrics --wrap=host_write_chain_metrics
   --wrap=host_write_peer_metrics --wrap=fallback_works */
/* The coordinator's /status, /da and /fallback responses: each member has its own source, and no message has
 * a local path. */
#include "tests/support/chain_util.h"

#include "roles/gas/queries.h"
#include "products/network/coordinator/api.h"
#include "tests/services/stubs.h"
#include "products/network/coordinator/absence.h"
#include "products/network/coordinator/node_health.h"

static struct chain chain;
static struct coordinator c;
static struct coordinator_api settings;
static struct fallback *const layers = &c.seq.host.follower.fallback;
static char output[8192];
static struct {
    struct dsdn_follow_status log;
    struct dsdn_publisher_status publisher;
    struct dsdn_pool_stats pool;
    struct dsdn_submitter_trouble posting;
    uint64_t pending;
    bool away, quorum;
} mock;

#define RETURNS(type, name, parameter, ...)                                                                  \
    INSTEAD(type, name, (parameter))                                                                         \
    {                                                                                                        \
        (void)self;                                                                                          \
        return __VA_ARGS__;                                                                                  \
    }

#define FILLS(name, owner, value)                                                                            \
    INSTEAD(void, name, (const struct owner *self, struct name *out))                                        \
    {                                                                                                        \
        (void)self;                                                                                          \
        *out = value;                                                                                        \
    }

RETURNS(struct dsdn_engine *, dsdn_follow_engine, struct dsdn_follow *self, chain.log.engine)
RETURNS(struct dsdn_store *, dsdn_follow_store, struct dsdn_follow *self, NULL)
RETURNS(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, const struct dsdn_submitter *self,
        &mock.posting)
RETURNS(struct dsdn_submitter_spent, dsdn_submitter_spent, const struct dsdn_submitter *self,
        (struct dsdn_submitter_spent){.submissions = 51, .bytes = 52, .utia = 53})
RETURNS(struct dsdn_row_fee_total, dsdn_fee_totals, const struct dsdn_state *self,
        (struct dsdn_row_fee_total){.fees = 61, .publisher_fees = 62, .publisher_rewards = 63})
RETURNS(uint64_t, outage_pending, const struct sequencer *self, mock.pending)
RETURNS(bool, outage_routes, const struct outage *self, mock.away)
RETURNS(uint8_t, fallback_quorum_percent, const struct fallback *self, 67)
RETURNS(struct dsdn_da *, fallback_quorum, const struct fallback *self, mock.quorum ? c.seq.da : NULL)
FILLS(dsdn_follow_status, dsdn_follow, mock.log)
FILLS(dsdn_publisher_status, dsdn_publisher, mock.publisher)
FILLS(dsdn_pool_stats, dsdn_pool, mock.pool)

INSTEAD(void, dsdn_da_write, (const struct dsdn_da *da, struct dsdn_text *t))
{
    (void)da;
    dsdn_text_null(t);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *t))
{
    (void)r, (void)type;
    (void)snprintf(output, sizeof output, "%u %s", status, t->bytes);
    dsdn_text_free(t);
}

static int set_up(void **unused)
{
    static const struct coordinator_options options = {.api = &settings};
    static struct dsdn_da da = {.name = "primary.test"};
    static struct api api;
    (void)unused;
    chain_open(&chain, NULL);
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    memset(&mock, 0, sizeof mock);
    settings = (struct coordinator_api){.fallback_type = "none"};
    api.c = &c;
    c.api = &api;
    c.seq.options = &options;
    c.seq.da = &da;
    c.seq.outage.rules.monitor.forced = -1;
    c.seq.genesis = chain.log.genesis;
    layers->router = &c.seq.host.follower.router;
    ticks_ms = 1000, unix_ms = 5000;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_text_free(fresh_text());
    chain_close(&chain);
    return 0;
}

static const char *get(void (*route)(void *self, struct dsdn_request *r))
{
    route(&c, &(struct dsdn_request){.body = NULL});
    return output;
}

static const char *status(void)
{
    struct dsdn_text *t = fresh_text();
    coordinator_status(&c, t);
    return t->bytes;
}

static void the_status_has_each_counter(void **unused)
{
    (void)unused;
    mock.log.complete = DSDN_HEIGHT_NONE;
    assert_has(status(), "'height':0,'head':0,'head_age_ms':0,");
    mock.log =
        (struct dsdn_follow_status){.next = 1, .settled = 2, .complete = 3, .rollbacks = 6, .refused = 7};
    mock.pool = (struct dsdn_pool_stats){
        .waiting = 11, .waiting_bytes = 12, .taken = 13, .settled = 14, .expired = 15, .ends = {16, 17, 18}};
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++) mock.pool.answers[i] = 100 + i;
    mock.publisher = (struct dsdn_publisher_status){.next = 21,
                                                    .flight = 22,
                                                    .flight_bytes = 23,
                                                    .made = 24,
                                                    .resumed = 25,
                                                    .included = 26,
                                                    .abandoned = 27,
                                                    .posting = true};
    mock.pending = 31;
    c.seq.host.health = (struct health){.begun_ms = 100, .head = 4, .head_ms = 800};
    dsdn_sys_head_edit(chain_state(&chain), 0)->event_count = 5;
    const char *text = status();
    assert_has(text, "'uptime_ms':900,");
    assert_has(text, "{'next':1,'settled':2,'height':3,'head':4,'head_age_ms':200,'events':5,'rollbacks':6,'"
                     "refused':7,'trouble':null}");
    assert_has(text, "{'waiting':11,'waiting_bytes':12,'taken':13,'settled':14,'expired':15,");
    assert_has(text, "'tx_confirmed':16,'tx_failed':17,'tx_dropped':18,");
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        assert_has(text, "'%s':%u", dsdn_pool_answer_name((enum dsdn_pool_answer)i), 100 + i);
    assert_has(text, "'next':21,'flight':22,'flight_bytes':23,'made':24,'resumed':25,'included':26,");
    assert_has(text,
               "'abandoned':27,'posting':true,'submissions':51,'blob_bytes':52,'utia':53,'trouble':null}");
    assert_has(text, "'collected':61,'publisher_fees':62,'publisher_rewards':63,");
    assert_has(text,
               "'pending':31,'markers':{'state':'closed','activation':null,'trouble':null},'drill':null");
    assert_has(get(api_da_metrics),
               "{'submissions':51,'blob_bytes':52,'utia':53,'last_sequence':null,'last_ordinal':4}");
}

static void the_status_has_the_last_drill(void **unused)
{
    struct dsdn_drill *d = &c.drills.rules;
    (void)unused;
    d->told.ended_ms = 1, c.drills.ended_time_ms = 2, d->told.sequence = 3, d->told.certified_ms = 4;
    d->told.total_ms = 5, d->told.done = 6, d->told.failed = 7;
    assert_has(status(),
               "{'time_ms':2,'batch':3,'certified_ms':4,'total_ms':5,'trouble':null,'done':6,'failed':7}");
    d->told.sequence = DSDN_DRILL_NO_BATCH;
    d->told.trouble = "late";
    assert_has(status(), "'batch':null,'certified_ms':4,'total_ms':5,'trouble':'late',");
}

static void messages_have_no_local_paths(void **unused)
{
    (void)unused;
    c.seq.host.health = (struct health){.code = "DISK", .message = "writing /srv/dsdn/a"};
    c.seq.host.reading = (struct dsdn_trouble){.on = true, .message = "writing /srv/dsdn/b"};
    mock.posting = (struct dsdn_submitter_trouble){.cnt = 2, .meaning.advice = "pay"};
    dsdn_fail(&mock.posting.error, DSDN_E_IO, "writing /srv/dsdn/c");
    dsdn_fail(&c.markers.trouble, DSDN_E_IO, "writing /srv/dsdn/d");
    for (const char *file = "abcd"; *file; file++) assert_has(status(), "'writing %c'", *file);
    assert_has(status(), "'trouble':{'times':2,");
    assert_has(status(), "'advice':'pay'}");
    assert_has(get(api_da_routing), "'healthy':false,'trouble':'writing a'");
    assert_has(get(api_fallback_status), "'reason':'writing a'");
    c.seq.host.health.code = NULL;
    assert_has(get(api_da_routing), "'primary':'primary.test','healthy':true,'trouble':null");
    assert_has(get(api_fallback_status), "'reason':null");

    api_refuse(NULL, API_UNAVAILABLE, "writing /srv/dsdn/e");
    assert_has(output, "'detail':'writing e'");
    api_refuse(NULL, API_UNAVAILABLE, NULL);
    assert_has(output, "'detail':null");
    api_refuse(NULL, API_MALFORMED, "/from/the/request");
    assert_has(output, "'detail':'/from/the/request'");
}

static void the_route_has_a_reason(void **unused)
{
    static const struct {
        uint8_t layers, pending;
        bool manual, away;
        const char *routing, *reconcile;
    } cases[] = {{0, 0, true, true, "no fallback layer", "nothing to reconcile"},
                 {1, 0, true, false, "entered manually", "nothing to reconcile"},
                 {1, 1, false, true, "is unavailable", "when it returns"},
                 {1, 1, false, false, "is available", "are being posted"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        layers->cnt = cases[i].layers;
        mock.pending = cases[i].pending;
        c.seq.outage.rules.monitor.forced = cases[i].manual ? DSDN_PRIMARY_DEGRADED : -1;
        mock.away = cases[i].away;
        assert_has(get(api_da_routing), "%s", cases[i].routing);
        assert_has(get(api_fallback_reconcile), "%s", cases[i].reconcile);
        assert_has(get(api_fallback_status), "'fallback_active':%s,'manual':%s", mock.away ? "true" : "false",
                   cases[i].manual ? "true" : "false");
        assert_int_equal(count_in(output, "no fallback layer is configured"), !layers->cnt);
    }
}

static void the_fallback_status_has_the_values_in_effect(void **unused)
{
    struct dsdn_monitor *m = &c.seq.outage.rules.monitor;
    (void)unused;
    c.seq.host.health.begun_ms = 100;
    assert_has(get(api_fallback_status), "'enabled':false,'type':'none','configured':false");
    assert_has(output, "'pending':null");
    assert_has(output, "'celestia_last_success':4100,");
    settings.fallback = true;
    assert_has(get(api_fallback_status), "'enabled':true,'type':'none','configured':false");
    settings = (struct coordinator_api){.quorum_validators = "q", .emergency_url = "e"};
    layers->cnt = 1;
    assert_has(get(api_fallback_status), "'enabled':true,'type':'emergency','configured':true");
    mock.quorum = c.seq.host.has_state = true;
    c.seq.host.health = (struct health){.head = 7, .head_ms = 800, .interval_ms = 6};
    m->options.warning_ms = 1, m->options.fallback_ms = 2000, m->options.emergency_ms = 3000;
    m->options.look_ms = 4, m->since_ms = 300, c.seq.outage.rules.options.batches = 5;
    assert_has(get(api_fallback_status), "'type':'quorum'");
    assert_has(output, "'pending':0}");
    assert_has(output, "'celestia_last_blob_height':7,'celestia_last_success':4800,'celestia_latency_ms':6,");
    assert_has(output, "'since_ms':700,'quorum_validators':'q','quorum_threshold':67,'emergency_da_url':'e'");
    assert_has(output, "{'warning_latency_ms':1,'fallback_trigger_secs':2,'emergency_trigger_secs':3,");
    assert_has(output, "'health_check_interval_ms':4,'reconcile_batch_size':5}");
}

static void reconciling_ends_the_pause(void **unused)
{
    (void)unused;
    c.seq.outage.rules = (struct dsdn_outage){.again_ms = 9000, .reconciled = 1, .given_up = 3};
    mock.pending = 2, c.seq.outage.reconciled_ms = 4;
    settings = (struct coordinator_api){
        .reconcile_batch = 5, .reconcile_retries = 6, .reconcile_delay_ms = 7, .reconcile_parallel = true};
    assert_has(get(api_fallback_reconcile), "200 {'summary':{'reconciled':1,'pending':2,");
    assert_has(
        output,
        "'failed':3,'last_reconcile':4,'batch_size':5,'max_retries':6,'retry_delay_ms':7,'parallel':true");
    assert_int_equal(c.seq.outage.rules.again_ms, 0);
}

static void consistency_is_unknown_until_something_is_compared(void **unused)
{
    static const struct {
        uint8_t layers, compared, differ;
        const char *consistent, *at, *message;
    } cases[] = {{0, 0, 0, "null", "null", "no fallback layer"},
                 {1, 0, 0, "null", "null", "compared yet"},
                 {2, 5, 0, "true", "null", "compared with this log"},
                 {2, 5, 1, "false", "9", "compared with this log"}};
    (void)unused;
    layers->differ_at = 9;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        layers->cnt = cases[i].layers, layers->compared = cases[i].compared, layers->differ = cases[i].differ;
        assert_has(get(api_fallback_consistency), "{'layers':%d,'consistent':%s,", cases[i].layers + 1,
                   cases[i].consistent);
        assert_has(output, "'compared':%d,'differ':%d,'differ_at':%s,", cases[i].compared, cases[i].differ,
                   cases[i].at);
        assert_has(output, "%s", cases[i].message);
    }
}

STUB(uint32_t, host_figures, (const struct host *host, struct figure out[HOST_FIGURES]), 3)
STUB(uint32_t, host_sequencer_figures, (const struct host *h, struct figure out[2]), 2)
STUB_VOID(page_write_metrics,
          (const struct health *h, const char *ready, const struct figure *f, uint32_t cnt,
           struct dsdn_text *t),
          called("%u figures", cnt))
STUB(uint32_t, absence_count, (const struct coordinator *self), 32)
STUB(struct dsdn_server_stats, dsdn_server_stats, (const struct dsdn_server *server),
     (struct dsdn_server_stats){.connections = 71, .requests = 72})
STUB(bool, dsdn_da_counter, (const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *counter),
     *counter =
         (struct dsdn_da_counter){.method = "m", .calls = index ? 81 : 0, .failures = 82, .microseconds = 83},
     index < 2)
STEP_VOID(node_health_metrics, const struct coordinator *self, struct dsdn_text *t)
STEP_VOID(committee_metrics, const struct committee *m, struct dsdn_text *t)
STEP_VOID(host_write_chain_metrics, const struct host *host, struct dsdn_text *t)
STEP_VOID(host_write_peer_metrics, const struct host *host, struct dsdn_text *t)

/* The samples without their prefix, separated by commas.  Exactly the counters end in _total. */
static const char *samples(void)
{
    static const struct service service;
    static char text[4096];
    struct dsdn_text *t = fresh_text();
    char *at = text, *rest;
    bool counter = false;
    c.seq.host.service = &service;
    coordinator_metrics(&c, t);
    for (char *line = strtok_r(t->bytes, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        if (strstr(line, "# TYPE")) counter = strstr(line, " counter");
        if (*line == '#') continue;
        assert_int_equal(count_in(line, "_total"), counter);
        at += sprintf(at, "%s, ", line + strlen("dsdn_"));
    }
    return text;
}

static void each_metric_has_its_own_source(void **unused)
{
    struct dsdn_drill *d = &c.drills.rules;
    assert_has(samples(), "head_age_seconds 0,");
    assert_calls(
        "5 figures node_health_metrics committee_metrics host_write_chain_metrics host_write_peer_metrics");
    assert_has(samples(), "drill_good 0,");
    assert_has(samples(), "fallback_active 0,");
    ticks_ms = 9000, c.seq.host.health = (struct health){.head = 1, .head_ms = 7000, .answered_ms = 6000};
    mock.log = (struct dsdn_follow_status){.rollbacks = 7, .refused = 9};
    dsdn_sys_head_edit(chain_state(&chain), 0)->event_count = 6, c.seq.evidence = 8, c.self_dealing = 10;
    mock.pool = (struct dsdn_pool_stats){.waiting = 11, .waiting_bytes = 12, .expired = 13};
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++) mock.pool.answers[i] = 100 + i;
    mock.publisher =
        (struct dsdn_publisher_status){.flight = 21, .made = 22, .included = 23, .abandoned = 24};
    mock.away = true, mock.pending = 33, c.seq.outage.rules.reconciled = 34, c.drills.ended_time_ms = 43000;
    d->told.done = 41, d->told.failed = 42, d->told.ended_ms = 1, d->told.certified_ms = 44;
    const char *text = samples();
    assert_has(text, "head_height 1, head_age_seconds 2, node_silence_seconds 3, "
                     "log_events 6, log_rollbacks_total 7, log_evidence_total 8, "
                     "log_refused_batches_total 9, self_dealing_suspected_total 10, pool_bundles 11, "
                     "mempool_size 11, pool_bytes 12, pool_expired_bundles_total 13,");
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        assert_has(text, "bundles_total{answer='%s'} %u,", dsdn_pool_answer_name((enum dsdn_pool_answer)i),
                   100 + i);
    assert_has(
        text,
        "batches_in_flight 21, batches_made_total 22, batches_included_total 23, batches_abandoned_total 24, "
        "submissions_total 51, submitted_bytes_total 52, fees_utia_total 53, gas_price_too_high 0, fallback_active 1, "
        "fallback_members_absent 32, fallback_pending_batches 33, fallback_brought_batches_total 34, "
        "drills_total 41, drills_failed_total 42, drill_time_seconds 43, drill_good 1, "
        "drill_certified_milliseconds 44, node_calls_total{method='m'} 81, node_failures_total{method='m'} "
        "82, node_microseconds_total{method='m'} 83, http_connections 71, http_requests_total 72,");
    d->told.trouble = "late", d->phase = DSDN_DRILL_CERTIFIES;
    assert_has(samples(), "drill_good 0,");
    assert_has(samples(), "fallback_active 0,");
}

static bool layer_works[2]; /* the emergency store, the quorum */

STUB(bool, fallback_works, (const struct fallback *f, bool quorum),
     layer_works[quorum] || __real_fallback_works(f, quorum))

static void only_a_single_sequencer_with_a_working_layer_enters_fallback_manually(void **unused)
{
    static struct dsdn_lines lines = {.fd = -1};
    c.seq.lines = &lines;
    assert_null(outage_set_manual(&c.seq, false));
    assert_has(outage_set_manual(&c.seq, true), "no fallback layer");
    layers->cnt = 1;
    assert_has(outage_set_manual(&c.seq, true), "too few validators");
    for (int quorum = 0; quorum < 2; quorum++) {
        layer_works[quorum] = true;
        c.seq.key = chain.keys[BOB], c.drills.rules.phase = DSDN_DRILL_RESTS + 1;
        assert_has(outage_set_manual(&c.seq, true), "a failover test is running");
        c.drills.rules.phase = DSDN_DRILL_RESTS;
        assert_has(outage_set_manual(&c.seq, true), "only a single sequencer");
        memcpy(c.seq.key.public_key, dsdn_head(chain_state(&chain))->authority, 32);
        c.committee = (void *)&c;
        assert_has(outage_set_manual(&c.seq, true), "only a single sequencer");
        c.committee = NULL;
        assert_true(!outage_set_manual(&c.seq, true) && c.seq.outage.rules.monitor.forced == DSDN_PRIMARY_DEGRADED);
        layer_works[quorum] = false;
        assert_true(!outage_set_manual(&c.seq, true) && outage_is_manual(&c.seq));
        assert_true(!outage_set_manual(&c.seq, false) && c.seq.outage.rules.monitor.forced == -1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_status_has_each_counter),
        TEST(the_status_has_the_last_drill),
        TEST(messages_have_no_local_paths),
        TEST(the_route_has_a_reason),
        TEST(the_fallback_status_has_the_values_in_effect),
        TEST(reconciling_ends_the_pause),
        TEST(consistency_is_unknown_until_something_is_compared),
        TEST(each_metric_has_its_own_source),
        TEST(only_a_single_sequencer_with_a_working_layer_enters_fallback_manually),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* metrics.c: GET /metrics. */
#include "services/coordinator/node_health.h"

enum kind { GAUGE, COUNTER };

/* A family of one figure. */
static void put(struct dsdn_text *t, enum kind kind, const char *name, const char *help, uint64_t value)
{
    dsdn_text_format(t, "# TYPE dsdn_%s %s\n# HELP dsdn_%s %s\ndsdn_%s%s %llu\n", name,
                     kind == COUNTER ? "counter" : "gauge", name, help, name, kind == COUNTER ? "_total" : "",
                     (unsigned long long)value);
}

static void head(struct dsdn_text *t, enum kind kind, const char *name, const char *help)
{
    dsdn_text_format(t, "# TYPE dsdn_%s %s\n# HELP dsdn_%s %s\n", name, kind == COUNTER ? "counter" : "gauge",
                     name, help);
}

static void put_log(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_follow_status log;
    struct figure common[HOST_FIGURES];
    uint64_t now = clock_ticks();
    dsdn_follow_status(c->follow, &log);
    page_write_metrics(&c->host.health, c->host.service->ready_help, common, host_figures(&c->host, common), t);
    put(t, GAUGE, "head_height", "newest block of the primary", c->host.health.head);
    put(t, GAUGE, "head_age_seconds", "since that block was heard of",
        c->host.health.head ? (now - c->host.health.head_ms) / 1000 : 0);
    put(t, GAUGE, "node_silence_seconds", "since the node answered", (now - c->host.health.answered_ms) / 1000);
    put(t, GAUGE, "log_next_batch", "sequence of the batch that comes next", log.next);
    put(t, GAUGE, "log_settled_batch", "batches below it cannot be rolled back", log.settled);
    put(t, GAUGE, "log_events", "events of the log",
        dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->follow)))->event_count);
    put(t, COUNTER, "log_rollbacks", "times that applied batches were taken back", log.rollbacks);
    put(t, COUNTER, "log_evidence", "proofs that the authority did what it may not", c->evidence);
    put(t, COUNTER, "log_refused_batches", "batches on the primary that do not count", log.refused);
}

static void put_pool(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(c->pool, &pool);
    put(t, GAUGE, "pool_bundles", "bundles that wait for a batch", pool.waiting);
    put(t, GAUGE, "pool_bytes", "their bytes", pool.waiting_bytes);
    put(t, COUNTER, "pool_expired_bundles", "bundles whose time passed before they were published",
        pool.expired);
    head(t, COUNTER, "bundles", "bundles handed in, by the answer");
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        dsdn_text_format(t, "dsdn_bundles_total{answer=\"%s\"} %llu\n",
                         dsdn_pool_answer_name((enum dsdn_pool_answer)i),
                         (unsigned long long)pool.answers[i]);
}

static void put_publisher(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_publisher_status publisher;
    struct dsdn_submitter_spent spent = backfill_total_spent(c);
    dsdn_publisher_status(c->publisher, &publisher);
    put(t, GAUGE, "batches_in_flight", "batches signed and not in the log yet", publisher.flight);
    put(t, COUNTER, "batches_made", "batches signed", publisher.made);
    put(t, COUNTER, "batches_included", "batches seen in a block", publisher.included);
    put(t, COUNTER, "batches_abandoned", "batches signed that cannot count any more", publisher.abandoned);
    put(t, COUNTER, "submissions", "submissions that were included", spent.submissions);
    put(t, COUNTER, "submitted_bytes", "their bytes", spent.bytes);
    put(t, COUNTER, "fees_utia", "their fees, estimated", spent.utia);
}

static void put_fallback(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_drill *d = &c->drills.rules;
    put(t, GAUGE, "fallback_active", "1 while batches go to a fallback layer", outage_routes(&c->outage) && !drills_on(c));
    put(t, GAUGE, "fallback_pending_batches", "batches that the primary lacks", outage_pending(c));
    put(t, COUNTER, "fallback_brought_batches", "certified batches that the primary got", c->outage.rules.reconciled);
    put(t, COUNTER, "drills", "drills that went well", d->told.done);
    put(t, COUNTER, "drills_failed", "drills that did not", d->told.failed);
    put(t, GAUGE, "drill_time_seconds", "when the newest one ended; 0: none yet", c->drills.ended_time_ms / 1000);
    put(t, GAUGE, "drill_good", "1 when it went well", d->told.ended_ms && !d->told.trouble);
    put(t, GAUGE, "drill_certified_milliseconds", "how long its batch took to be certified", d->told.certified_ms);
}

static const struct {
    const char *name, *help;
} node_counters[] = {{"node_calls", "calls of a node, by method"},
                     {"node_failures", "calls without a usable answer"},
                     {"node_microseconds", "time that calls took"}};

static void put_node(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_da_counter n;
    for (int k = 0; k < 3; k++) {
        head(t, COUNTER, node_counters[k].name, node_counters[k].help);
        for (uint32_t i = 0; dsdn_da_counter(c->da, i, &n); i++) {
            const uint64_t values[] = {n.calls, n.failures, n.microseconds};
            if (n.calls)
                dsdn_text_format(t, "dsdn_%s_total{method=\"%s\"} %llu\n", node_counters[k].name, n.method,
                                 (unsigned long long)values[k]);
        }
    }
}

void coordinator_metrics(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_server_stats http = dsdn_server_stats(c->host.server);
    put_log(c, t);
    put_pool(c, t);
    put_publisher(c, t);
    put_fallback(c, t);
    put_node(c, t);
    node_health_metrics(c, t);
    committee_metrics(c->committee, t);
    put(t, GAUGE, "http_connections", "clients that are connected", http.connections);
    put(t, COUNTER, "http_requests", "requests answered", http.requests);
    dsdn_text_format(t, "# EOF\n");
}

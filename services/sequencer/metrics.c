/* metrics.c: GET /metrics. */
#include "services/sequencer/sequencer.h"

void metrics_put(struct dsdn_text *t, enum metric_kind kind, const char *name, const char *help, uint64_t value)
{
    dsdn_text_format(t, "# TYPE dsdn_%s %s\n# HELP dsdn_%s %s\ndsdn_%s%s %llu\n", name,
                     kind == METRIC_COUNTER ? "counter" : "gauge", name, help, name, kind == METRIC_COUNTER ? "_total" : "",
                     (unsigned long long)value);
}

static void head(struct dsdn_text *t, enum metric_kind kind, const char *name, const char *help)
{
    dsdn_text_format(t, "# TYPE dsdn_%s %s\n# HELP dsdn_%s %s\n", name, kind == METRIC_COUNTER ? "counter" : "gauge",
                     name, help);
}

void metrics_put_log(const struct sequencer *seq, const struct figure *common, uint32_t cnt, uint64_t self_dealing,
                     struct dsdn_text *t)
{
    struct dsdn_follow_status log;
    uint64_t now = clock_ticks();
    dsdn_follow_status(seq->follow, &log);
    page_write_metrics(&seq->host.health, seq->host.service->ready_help, common, cnt, t);
    metrics_put(t, METRIC_GAUGE, "head_height", "height of the newest known Celestia block", seq->host.health.head);
    metrics_put(t, METRIC_GAUGE, "head_age_seconds", "time since that block was first seen",
        seq->host.health.head ? (now - seq->host.health.head_ms) / 1000 : 0);
    metrics_put(t, METRIC_GAUGE, "node_silence_seconds", "time since the Celestia node last responded", (now - seq->host.health.answered_ms) / 1000);
    metrics_put(t, METRIC_GAUGE, "log_events", "events in the log",
        dsdn_head(dsdn_engine_state(dsdn_follow_engine(seq->follow)))->event_count);
    metrics_put(t, METRIC_COUNTER, "log_rollbacks", "rollbacks of applied batches", log.rollbacks);
    metrics_put(t, METRIC_COUNTER, "log_evidence", "proofs of misbehaviour by the sequencer", seq->evidence);
    metrics_put(t, METRIC_COUNTER, "log_refused_batches", "invalid batches on Celestia", log.refused);
    metrics_put(t, METRIC_COUNTER, "self_dealing_suspected", "signed receipts whose payer is related to the node", self_dealing);
}

void metrics_put_pool(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(seq->pool, &pool);
    metrics_put(t, METRIC_GAUGE, "pool_bundles", "transactions that wait for a batch", pool.waiting);
    metrics_put(t, METRIC_GAUGE, "mempool_size", "another name for dsdn_pool_bundles", pool.waiting);
    metrics_put(t, METRIC_GAUGE, "pool_bytes", "size of the waiting transactions", pool.waiting_bytes);
    metrics_put(t, METRIC_COUNTER, "pool_expired_bundles", "transactions that expired before they were published",
        pool.expired);
    head(t, METRIC_COUNTER, "bundles", "submitted transactions, by result");
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        dsdn_text_format(t, "dsdn_bundles_total{answer=\"%s\"} %llu\n",
                         dsdn_pool_answer_name((enum dsdn_pool_answer)i),
                         (unsigned long long)pool.answers[i]);
}

void metrics_put_publisher(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_publisher_status publisher;
    struct dsdn_submitter_spent spent = backfill_total_spent(seq);
    dsdn_publisher_status(seq->publisher, &publisher);
    metrics_put(t, METRIC_GAUGE, "batches_in_flight", "signed batches that are not in the log yet", publisher.flight);
    metrics_put(t, METRIC_COUNTER, "batches_made", "batches signed", publisher.made);
    metrics_put(t, METRIC_COUNTER, "batches_included", "batches seen in a block", publisher.included);
    metrics_put(t, METRIC_COUNTER, "batches_abandoned", "signed batches that can no longer be included", publisher.abandoned);
    metrics_put(t, METRIC_COUNTER, "submissions", "submissions that were included", spent.submissions);
    metrics_put(t, METRIC_COUNTER, "submitted_bytes", "size of the included submissions", spent.bytes);
    metrics_put(t, METRIC_COUNTER, "fees_utia", "estimated fees of the included submissions", spent.utia);
    if (seq->fees.is_measured) metrics_put(t, METRIC_COUNTER, "fees_paid_utia", "what has left the Celestia node's account", seq->fees.paid_utia);
    const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(seq->submitter);
    metrics_put(t, METRIC_GAUGE, "gas_price_too_high", "1 while batches are held back because gas costs more than the limit",
        trouble->cnt && strstr(trouble->error.message, DSDN_SPENDING_ABOVE_LIMIT));
}

static const struct {
    const char *name, *help;
} node_counters[] = {{"node_calls", "requests to the Celestia node, by method"},
                     {"node_failures", "requests to the Celestia node without a usable response"},
                     {"node_microseconds", "total duration of requests to the Celestia node"}};

void metrics_put_node(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_da_counter n;
    for (int k = 0; k < 3; k++) {
        head(t, METRIC_COUNTER, node_counters[k].name, node_counters[k].help);
        for (uint32_t i = 0; dsdn_da_counter(seq->da, i, &n); i++) {
            const uint64_t values[] = {n.calls, n.failures, n.microseconds};
            if (n.calls)
                dsdn_text_format(t, "dsdn_%s_total{method=\"%s\"} %llu\n", node_counters[k].name, n.method,
                                 (unsigned long long)values[k]);
        }
    }
}

void metrics_put_http(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_server_stats http = dsdn_server_stats(seq->host.server);
    metrics_put(t, METRIC_GAUGE, "http_connections", "open HTTP connections", http.connections);
    metrics_put(t, METRIC_COUNTER, "http_requests", "HTTP requests served", http.requests);
}

void metrics_end(const struct sequencer *seq, struct dsdn_text *t)
{
    host_write_peer_metrics(&seq->host, t);
    dsdn_text_format(t, "# EOF\n");
}

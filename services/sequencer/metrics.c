/* metrics.c: GET /metrics. */
#include "services/coordinator/absence.h"
#include "services/ledger/ledger_pool.h"
#include "services/ledger/ledger_alerts.h"
#include "services/ledger/ledger_preconfirm.h"
#include "services/ledger/ledger_standby.h"
#include "services/coordinator/node_health.h"
#include "services/coordinator/outlook.h"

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
    uint32_t cnt = host_figures(&c->host, common);
    const struct companion *v = c->validating.validator;
    if (v)
        cnt += v->service.figures(v->self, common + cnt); /* with those of the sequencer */
    else if (!c->ledger)
        cnt += host_sequencer_figures(&c->host, common + cnt);
    page_write_metrics(&c->host.health, c->host.service->ready_help, common, cnt, t);
    put(t, GAUGE, "head_height", "height of the newest known Celestia block", c->host.health.head);
    put(t, GAUGE, "head_age_seconds", "time since that block was first seen",
        c->host.health.head ? (now - c->host.health.head_ms) / 1000 : 0);
    put(t, GAUGE, "node_silence_seconds", "time since the Celestia node last responded", (now - c->host.health.answered_ms) / 1000);
    put(t, GAUGE, "log_events", "events in the log",
        dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->follow)))->event_count);
    put(t, COUNTER, "log_rollbacks", "rollbacks of applied batches", log.rollbacks);
    put(t, COUNTER, "log_evidence", "proofs of misbehaviour by the sequencer", c->evidence);
    put(t, COUNTER, "log_refused_batches", "invalid batches on Celestia", log.refused);
    put(t, COUNTER, "self_dealing_suspected", "signed receipts whose payer is related to the node", c->self_dealing);
}

static void put_pool(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(c->pool, &pool);
    put(t, GAUGE, "pool_bundles", "transactions that wait for a batch", pool.waiting);
    put(t, GAUGE, "mempool_size", "another name for dsdn_pool_bundles", pool.waiting);
    put(t, GAUGE, "pool_bytes", "size of the waiting transactions", pool.waiting_bytes);
    put(t, COUNTER, "pool_expired_bundles", "transactions that expired before they were published",
        pool.expired);
    head(t, COUNTER, "bundles", "submitted transactions, by result");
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
    put(t, GAUGE, "batches_in_flight", "signed batches that are not in the log yet", publisher.flight);
    put(t, COUNTER, "batches_made", "batches signed", publisher.made);
    put(t, COUNTER, "batches_included", "batches seen in a block", publisher.included);
    put(t, COUNTER, "batches_abandoned", "signed batches that can no longer be included", publisher.abandoned);
    put(t, COUNTER, "submissions", "submissions that were included", spent.submissions);
    put(t, COUNTER, "submitted_bytes", "size of the included submissions", spent.bytes);
    put(t, COUNTER, "fees_utia", "estimated fees of the included submissions", spent.utia);
    if (c->fees.is_measured) put(t, COUNTER, "fees_paid_utia", "what has left the Celestia node's account", c->fees.paid_utia);
    const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(c->submitter);
    put(t, GAUGE, "gas_price_too_high", "1 while batches are held back because gas costs more than the limit",
        trouble->cnt && strstr(trouble->error.message, DSDN_SPENDING_ABOVE_LIMIT));
}

static void put_fallback(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_drill *d = &c->drills.rules;
    put(t, GAUGE, "fallback_active", "1 while batches go to a fallback layer", outage_routes(&c->outage) && !drills_on(c));
    put(t, GAUGE, "fallback_members_absent", "validators and emergency stores that do not respond", absence_count(c));
    put(t, GAUGE, "fallback_pending_batches", "certified batches that are not on Celestia yet", outage_pending(c));
    put(t, COUNTER, "fallback_brought_batches", "certified batches that were posted to Celestia", c->outage.rules.reconciled);
    if (c->outage.pruning_ms)
        put(t, GAUGE, "fallback_pruning_seconds", "time until Celestia prunes the next height to read", outage_pruning_s(&c->outage));
    put(t, COUNTER, "drills", "successful failover tests", d->told.done);
    put(t, COUNTER, "drills_failed", "failed failover tests", d->told.failed);
    put(t, GAUGE, "drill_time_seconds", "Unix time at which the latest failover test ended; 0 if there was none", c->drills.ended_time_ms / 1000);
    put(t, GAUGE, "drill_good", "1 if the latest failover test succeeded", d->told.ended_ms && !d->told.trouble);
    put(t, GAUGE, "drill_certified_milliseconds", "time to certify the batch of the latest failover test", d->told.certified_ms);
}

static const struct {
    const char *name, *help;
} node_counters[] = {{"node_calls", "requests to the Celestia node, by method"},
                     {"node_failures", "requests to the Celestia node without a usable response"},
                     {"node_microseconds", "total duration of requests to the Celestia node"}};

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
    if (c->ledger) ledger_pool_metrics(c, t);
    put_publisher(c, t);
    if (c->ledger) ledger_preconfirm_metrics(c, t);
    if (!c->ledger) put_fallback(c, t);
    put_node(c, t);
    if (!c->ledger) node_health_metrics(c, t);
    if (c->ledger) ledger_alerts_metrics(c, t);
    if (c->ledger) ledger_standby_metrics(c, t);
    outlook_metrics(c, t);
    committee_metrics(c->committee, t);
    put(t, GAUGE, "http_connections", "open HTTP connections", http.connections);
    put(t, COUNTER, "http_requests", "HTTP requests served", http.requests);
    const struct companion *v = c->validating.validator;
    if (v)
        v->service.metrics(v->self, t); /* with those of the chain */
    else
        host_write_chain_metrics(&c->host, t);
    host_write_peer_metrics(&c->host, t);
    dsdn_text_format(t, "# EOF\n");
}

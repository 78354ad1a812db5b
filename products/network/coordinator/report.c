/* report.c: GET /status and GET /metrics. */
#include "roles/chain/queries.h"
#include "roles/gas/queries.h"
#include "products/network/coordinator/absence.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/node_health.h"
#include "products/network/coordinator/outlook.h"

/* What users pay and what the sequencer earns from it, in base units. */
static void status_fees(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->seq.follow));
    const uint8_t *accounts[DSDN_PUBLISHERS_MAX];
    struct dsdn_row_fee_total totals = dsdn_fee_totals(s);
    dsdn_text_key(t, "fees");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "gas_price_min", dsdn_gas_price(s));
    dsdn_text_member_u64(t, "collected", totals.fees);
    dsdn_text_member_u64(t, "publisher_fees", totals.publisher_fees);
    dsdn_text_member_u64(t, "publisher_rewards", totals.publisher_rewards);
    dsdn_text_key(t, "accounts");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0, cnt = dsdn_publishers(s, accounts); i < cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "account");
        dsdn_text_hex(t, accounts[i], 32);
        dsdn_text_member_u64(t, "balance", dsdn_chain_balance(s, accounts[i]));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void status_fallback(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_monitor *m = &c->seq.outage.rules.monitor;
    dsdn_text_key(t, "fallback");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "status", dsdn_primary_status_name(m->status));
    dsdn_text_member_string(t, "route", dsdn_batch_route_name(outage_route(&c->seq)));
    dsdn_text_member_u64(t, "pending", outage_pending(&c->seq));
    outage_write_pruning(&c->seq.outage, t);
    dsdn_text_key(t, "markers");
    markers_write(c, t);
    dsdn_text_key(t, "drill");
    drills_write(c, t);
    dsdn_text_key(t, "layers");
    fallback_write(&c->seq.host.follower.fallback, t);
    dsdn_text_close(t, '}');
}

void coordinator_status(const void *self, struct dsdn_text *t)
{
    const struct coordinator *c = self;
    status_begin(&c->seq, t);
    validating_status(c, t);
    status_work(&c->seq, t);
    status_fees(c, t);
    status_fallback(c, t);
    committee_status(coordinator_members(c), t);
    status_end(&c->seq, t);
}

static void put_fallback(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_drill *d = &c->drills.rules;
    metrics_put(t, METRIC_GAUGE, "fallback_active", "1 while batches go to a fallback layer",
                outage_routes(&c->seq.outage) && !drills_on(c));
    metrics_put(t, METRIC_GAUGE, "fallback_members_absent",
                "validators and emergency stores that do not respond", absence_count(c));
    metrics_put(t, METRIC_GAUGE, "fallback_pending_batches", "certified batches that are not on Celestia yet",
                outage_pending(&c->seq));
    metrics_put(t, METRIC_COUNTER, "fallback_brought_batches",
                "certified batches that were posted to Celestia", c->seq.outage.rules.reconciled);
    if (c->seq.outage.pruning_ms)
        metrics_put(t, METRIC_GAUGE, "fallback_pruning_seconds",
                    "time until Celestia prunes the next height to read", outage_pruning_s(&c->seq.outage));
    metrics_put(t, METRIC_COUNTER, "drills", "successful failover tests", d->told.done);
    metrics_put(t, METRIC_COUNTER, "drills_failed", "failed failover tests", d->told.failed);
    metrics_put(t, METRIC_GAUGE, "drill_time_seconds",
                "Unix time at which the latest failover test ended; 0 if there was none",
                c->drills.ended_time_ms / 1000);
    metrics_put(t, METRIC_GAUGE, "drill_good", "1 if the latest failover test succeeded",
                d->told.ended_ms && !d->told.trouble);
    metrics_put(t, METRIC_GAUGE, "drill_certified_milliseconds",
                "time to certify the batch of the latest failover test", d->told.certified_ms);
}

void coordinator_metrics(const void *self, struct dsdn_text *t)
{
    const struct coordinator *c = self;
    const struct companion *v =
        c->validating.validator; /* its metrics include the sequencer's and the chain's */
    struct figure common[HOST_FIGURES];
    uint32_t cnt = host_figures(&c->seq.host, common);
    cnt += v ? v->service.figures(v->self, common + cnt) : host_sequencer_figures(&c->seq.host, common + cnt);
    metrics_put_log(&c->seq, common, cnt, c->self_dealing, t);
    metrics_put_pool(&c->seq, t);
    metrics_put_publisher(&c->seq, t);
    put_fallback(c, t);
    metrics_put_node(&c->seq, t);
    node_health_metrics(c, t);
    outlook_metrics(c, t);
    committee_metrics(c->committee, t);
    metrics_put_http(&c->seq, t);
    if (v)
        v->service.metrics(v->self, t);
    else
        host_write_chain_metrics(&c->seq.host, t);
    metrics_end(&c->seq, t);
}

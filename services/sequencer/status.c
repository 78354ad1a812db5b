/* status.c: where a coordinator stands, as JSON. */
#include "services/ledger/ledger.h"

#include "log/text/paths.h"
#include "roles/chain/queries.h"
#include "roles/gas/queries.h"
#include "services/ledger/ledger_preconfirm.h"

static void status_follow(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(c->follow, &status);
    dsdn_text_key(t, "log");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "next", status.next);
    dsdn_text_member_u64(t, "settled", status.settled);
    dsdn_text_member_u64(t, "height", status.complete == DSDN_HEIGHT_NONE ? 0 : status.complete);
    dsdn_text_member_u64(t, "head", c->host.health.head);
    dsdn_text_member_u64(t, "head_age_ms", c->host.health.head ? clock_ticks() - c->host.health.head_ms : 0);
    dsdn_text_member_u64(t, "events",
                         dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->follow)))->event_count);
    dsdn_text_member_u64(t, "rollbacks", status.rollbacks);
    dsdn_text_member_u64(t, "refused", status.refused);
    dsdn_text_key(t, "trouble"); /* with the node, until the next height; or null */
    if (c->host.reading.on)
        dsdn_text_string(t, WITHOUT_PATHS(c->host.reading.message));
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
}

static void status_pool(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(c->pool, &pool);
    dsdn_text_key(t, "pool");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "waiting", pool.waiting);
    dsdn_text_member_u64(t, "waiting_bytes", pool.waiting_bytes);
    dsdn_text_member_u64(t, "taken", pool.taken);
    dsdn_text_member_u64(t, "settled", pool.settled);
    dsdn_text_member_u64(t, "expired", pool.expired);
    for (int i = 0; i < DSDN_POOL_END_CNT; i++) dsdn_text_member_u64(t, dsdn_pool_end_name((enum dsdn_pool_end_kind)i), pool.ends[i]);
    dsdn_text_key(t, "answers");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        dsdn_text_member_u64(t, dsdn_pool_answer_name((enum dsdn_pool_answer)i), pool.answers[i]);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

/* What users pay and what the sequencer earns from it, in base units. */
static void status_fees(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(c->follow));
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

/* Why nothing is posted, and what to do; null when nothing is wrong. */
static void status_trouble(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(c->submitter);
    dsdn_text_key(t, "trouble");
    if (!trouble->cnt) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "times", trouble->cnt);
    dsdn_text_key(t, "outcome");
    dsdn_text_string(t, dsdn_submit_outcome_name(trouble->meaning.outcome));
    dsdn_text_key(t, "message");
    dsdn_text_string(t, WITHOUT_PATHS(trouble->error.message));
    dsdn_text_key(t, "advice");
    dsdn_text_string(t, trouble->meaning.advice);
    dsdn_text_close(t, '}');
}

static void status_publisher(const struct coordinator *c, struct dsdn_text *t)
{
    struct dsdn_publisher_status status;
    struct dsdn_submitter_spent spent = backfill_total_spent(c);
    dsdn_publisher_status(c->publisher, &status);
    dsdn_text_key(t, "publisher");
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "state");
    dsdn_text_string(t, dsdn_publisher_state_name(status.state));
    dsdn_text_member_u64(t, "next", status.next);
    dsdn_text_member_u64(t, "flight", status.flight);
    dsdn_text_member_u64(t, "flight_bytes", status.flight_bytes);
    dsdn_text_member_u64(t, "made", status.made);
    dsdn_text_member_u64(t, "resumed", status.resumed);
    dsdn_text_member_u64(t, "included", status.included);
    dsdn_text_member_u64(t, "abandoned", status.abandoned);
    dsdn_text_key(t, "posting");
    dsdn_text_bool(t, status.posting);
    dsdn_text_member_u64(t, "submissions", spent.submissions);
    dsdn_text_member_u64(t, "blob_bytes", spent.bytes);
    dsdn_text_member_u64(t, "utia", spent.utia);
    if (c->fees.is_measured) dsdn_text_member_u64(t, "paid_utia", c->fees.paid_utia);
    status_trouble(c, t);
    dsdn_text_close(t, '}');
}

static void status_fallback(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_monitor *m = &c->outage.rules.monitor;
    dsdn_text_key(t, "fallback");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "status", dsdn_primary_status_name(m->status));
    dsdn_text_member_string(t, "route", dsdn_batch_route_name(outage_route(c)));
    dsdn_text_member_u64(t, "pending", outage_pending(c));
    outage_write_pruning(&c->outage, t);
    dsdn_text_key(t, "markers");
    markers_write(c, t);
    dsdn_text_key(t, "drill");
    drills_write(c, t);
    dsdn_text_key(t, "layers");
    fallback_write(&c->host.follower.fallback, t);
    dsdn_text_close(t, '}');
}

void coordinator_status(const struct coordinator *c, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "network");
    dsdn_text_bytes(t, c->genesis.event.network_id.bytes, c->genesis.event.network_id.len);
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, c->genesis.hash, 32);
    dsdn_text_key(t, "version");
    dsdn_text_string(t, DSDN_VERSION);
    dsdn_text_member_u64(t, "uptime_ms", clock_ticks() - c->host.health.begun_ms);
    health_write(&c->host.health, clock_ticks(), t);
    validating_status(c, t);
    host_write_peers(&c->host, t);
    status_follow(c, t);
    status_pool(c, t);
    status_publisher(c, t);
    if (c->ledger) {
        ledger_preconfirm_status(c, t);
        ledger_standby_status(c, t);
    } else {
        status_fees(c, t);
        status_fallback(c, t);
    }
    committee_status(coordinator_members(c), t);
    dsdn_text_key(t, "node");
    dsdn_da_write(c->da, t);
    dsdn_text_close(t, '}');
}

/* node_stats.c: replays a month of the log for `dsdn node stats`. */
#include "client/wallet/node_stats.h"

#include "client/operator/operator.h"
#include "client/wallet/history.h"
#include "roles/rent/queries.h"
#include "sinks/transfer/credit.h"
#include "views/client/node_stats.h"

struct month {
    struct statement span;
    struct node_stats stats;
    bool begun, pruned;
};

static bool before_batch(void *self, const struct dsdn_state *s, const struct dsdn_header *next)
{
    struct month *m = self;
    if (!m->begun) m->pruned = dsdn_head(s)->sequence && dsdn_head(s)->time_ms >= m->span.start_ms;
    m->begun = true;
    m->stats.complete = next && next->time_ms >= m->span.end_ms;
    node_stats_batch(&m->stats, s);
    return !m->pruned && !m->stats.complete;
}

static void after_step(void *self, const struct wallet_step *step)
{
    node_stats_step(&((struct month *)self)->stats, step->state, step->batch, step->step);
}

static int read_cost(const char *option, const char *text, uint64_t *nano_usd, struct dsdn_error *error)
{
    struct amount amount;
    if (!text) return DSDN_OK;
    int rc = amount_parse(text, &amount, error);
    *nano_usd = amount.value;
    return rc || amount.unit == AMOUNT_USD ? rc : dsdn_fail(error, DSDN_E_USAGE, "%s is an amount in USD, such as 100usd", option);
}

static int replay_month(struct dsdn *a, struct month *m, struct dsdn_error *error)
{
    struct wallet_log log;
    uint64_t first = 0;
    int rc = wallet_log_open(a, &log, error);
    if (!rc) rc = wallet_log_find_time(&log, m->span.start_ms, &first, error);
    if (!rc && first == log.end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log has not reached %s yet", m->span.month);
    if (!rc) rc = wallet_replay(&log, first, &(struct wallet_watcher){a->key.public_key, before_batch, after_step, m, NULL, false}, error);
    return !rc && m->pruned ? wallet_fail_pruned(&log, error) : rc;
}

int wallet_node_stats(struct dsdn *a, const struct node_stats_request *request, const struct report *r, struct dsdn_error *error)
{
    struct month m = {.stats = {.operator= a->key.public_key, .read_memo = dsdn_read_memo}};
    uint32_t row = DSDN_NO_ROW;
    int rc = statement_month(&m.span, request->month, r->now_ms, error);
    if (!rc) rc = read_cost("--server-cost", request->server_cost, &m.stats.costs[NODE_SERVER], error);
    if (!rc) rc = read_cost("--bandwidth-cost", request->bandwidth_cost, &m.stats.costs[NODE_BANDWIDTH], error);
    if (!rc && !dsdn_rent_known(r->state)) rc = dsdn_fail(error, DSDN_E_USAGE, "this network does not pay its nodes");
    if (!rc && request->node) rc = client_node_find(a, request->node, &row, error);
    if (rc) return rc;
    if (request->node) m.stats.node = dsdn_node_at(r->state, row)->id;
    memcpy(m.stats.month, m.span.month, sizeof m.stats.month);
    rc = replay_month(a, &m, error);
    if (!rc) report_node_stats(r, &m.stats);
    return rc;
}

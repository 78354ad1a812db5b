/* explorer.c: the explorer's routes on a public gateway (docs/reference/dashboard.md).
 *
 * Routes that need only the state are answered on the loop.  The others need a second replay of the log and an index, which a
 * stranger's request must not be able to start, so the operator enables them with --explorer.
 *
 * A light gateway answers the former from rows that it fetches by proof, and keeps only in memory.  It asks for a route's tables
 * beforehand, because a table that proves too large in the middle of an answer would make it restart with the whole log. */
#include "products/network/gateway/private.h"
#include "services/host/light.h"
#include "views/dashboard/dashboard.h"
#include "views/dashboard/directory.h"
#include "views/explorer/http.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

struct gateway_index {
    struct dashboard *dashboard;
    struct directory log;
    char path[PATH_MAX];
};

int gateway_explorer_open(struct gateway *p, struct dsdn_error *error)
{
    if (!p->options->explorer) return DSDN_OK;
    struct gateway_index *x = p->index = calloc(1, sizeof *x);
    if (!x) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the explorer");
    (void)snprintf(x->path, sizeof x->path, "%s/log", p->options->host.data);
    x->log.path = x->path;
    struct dashboard_options options = {
        .loop = &p->host.loop.uv, .network = p->host.follower.genesis.event.network_id, .log = directory_log(&x->log)};
    return dashboard_open(&options, &x->dashboard, error);
}

void gateway_explorer_close(struct gateway *p)
{
    if (p->index) dashboard_close(p->index->dashboard);
    free(p->index);
}

static void refuse_as_light(struct dsdn_request *r)
{
    dsdn_answer_error(r, 501, "NO_INDEX", "this route needs a table that is too large to read by proof, and the gateway was started without --full");
}

bool gateway_has_table(const struct gateway *p, struct dsdn_request *r, uint32_t table)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = light_try_table(&p->host.follower, table, &why);
    if (rc == DSDN_E_TOO_LARGE)
        refuse_as_light(r);
    else if (rc)
        dsdn_answer_error(r, 503, "CATCHING_UP", why.message);
    return !rc;
}

static void serve_state(const struct gateway *p, struct dsdn_request *r, const struct explorer_query *query)
{
    for (const uint32_t *table = explorer_tables(query); *table != EXPLORER_TABLES_END; table++)
        if (!gateway_has_table(p, r, *table)) return;
    explorer_serve_state(r, host_state(&p->host), query);
}

void gateway_explorer(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    struct explorer_query query;
    if (!gateway_admit(p, r) || !explorer_read_request(r, &query)) return;
    if (explorer_is_market(&query) && DSDN_SETTING(host_state(&p->host), market_listed))
        dsdn_answer_error(r, 403, "MARKET_UNLISTED", "this network's market is for listed accounts, which read it with `dsdn market` or their own dashboard");
    else if (explorer_cost(&query) == EXPLORER_STATE)
        serve_state(p, r, &query);
    else if (explorer_cost(&query) == EXPLORER_SCAN)
        dsdn_answer_error(r, 501, "NOT_PUBLIC", "a gateway does not serve this list; a coordinator or `dsdn-replay serve` does");
    else if (!p->index)
        dsdn_answer_error(r, 501, "NO_INDEX", "this route needs the explorer's index, and the gateway was started without --explorer");
    else
        dashboard_explore(p->index->dashboard, r, &query);
}

void gateway_delegator(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    if (gateway_admit(p, r) && gateway_has_table(p, r, dsdn_TABLE_delegation) &&
        gateway_has_table(p, r, dsdn_TABLE_undelegation) && gateway_has_table(p, r, dsdn_TABLE_unbonding))
        explorer_serve_delegator(r, host_state(&p->host));
}

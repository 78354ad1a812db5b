#include "services/sequencer/serve.h"

#include "adapters/p2p/soft.h"
#include "log/text/paths.h"
#include "services/coordinator/api.h"
#include "services/ledger/ledger.h"
#include "services/coordinator/node_health.h"
#include "services/coordinator/outlook.h"
#include "views/explorer/http.h"

#include <stdlib.h>

/* A publisher that is not at work yet says nothing about its key; the log does. */
enum dsdn_publisher_state serve_publisher_state(const struct coordinator *c)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->follow)));
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(c->publisher, &publisher);
    bool waits = publisher.state == DSDN_PUBLISHER_CATCHING_UP || publisher.state == DSDN_PUBLISHER_FRESH_LOCK;
    bool named = dsdn_equal32(c->key.public_key, head->authority) || dsdn_equal32(c->key.public_key, head->next_authority);
    if (c->ledger) named = ledger_keys_may_sign(c);
    return waits && !named ? DSDN_PUBLISHER_NO_AUTHORITY : publisher.state;
}

/* Transactions are accepted while Celestia is unavailable, and published later; but not if nobody will publish them. */
bool serve_takes_bundles(const struct coordinator *c)
{
    enum dsdn_publisher_state state = serve_publisher_state(c);
    return state == DSDN_PUBLISHER_NO_AUTHORITY ? committee_forwards(coordinator_members(c)) : state != DSDN_PUBLISHER_HALTED;
}

void serve_bundles(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    enum dsdn_publisher_state state = serve_publisher_state(c);
    if (!serve_takes_bundles(c))
        dsdn_answer_error(r, 503, dsdn_publisher_state_name(state), dsdn_publisher_state_text(state));
    else
        intake_request(&c->serve.queue, r);
}

/* POST /bundles is the only basic route that needs a state; the routes of api.h have an error format of their own. */
bool serve_refuse(struct dsdn_request *r)
{
    if (r->route->answer == serve_bundles) return false;
    api_refuse(r, API_CATCHING_UP, NULL);
    return true;
}

static void answer_json(struct dsdn_request *r, unsigned status, struct dsdn_text *t)
{
    dsdn_text_line(t);
    dsdn_answer_text(r, status, "application/json", t);
}

void serve_health(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    api_put_bool(&t, "alive", true);
    if (c->api) api_envelope(c->api, &t, true);
    dsdn_text_close(&t, '}');
    answer_json(r, 200, &t);
}

void serve_ready(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const struct health *h = &c->host.health;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    health_write(h, clock_ticks(), &t);
    if (c->api) api_envelope(c->api, &t, !h->code);
    dsdn_text_close(&t, '}');
    answer_json(r, h->code ? 503 : 200, &t);
}

void serve_metrics(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 4 << 20, 0);
    coordinator_metrics(self, &t);
    dsdn_answer_text(r, 200, PAGE_METRICS_TYPE, &t);
}

void serve_status(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    coordinator_status(self, &t);
    answer_json(r, 200, &t);
}

void serve_peers(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    peers_write(self, &t);
    answer_json(r, 200, &t);
}

/* Where the API is served, a node can also be named by its label. */
void serve_node_health(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    const char *name = r->values[0].text;
    uint8_t id[32];
    uint32_t row;
    if (strlen(name) == 2 * sizeof id && dsdn_hex_decode(name, sizeof id, id))
        node_health_answer(c, id, r);
    else if (!c->api)
        dsdn_answer_error(r, 400, "PARAMETER", "id must be 64 hex digits");
    else if (!c->host.has_state)
        api_refuse(r, API_CATCHING_UP, NULL);
    else if (api_node(c->api, r, name, &row))
        node_health_answer(c, dsdn_node_at(host_state(&c->host), row)->id, r);
}

void serve_nonce(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const struct dsdn_state *state = host_state(self);
    uint32_t row = dsdn_sys_nonce_find(state, r->values[0].id);
    const uint64_t nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(state, row)->highest;
    const uint64_t pooled = c->ledger ? ledger_pending_nonce(c, r->values[0].id) : 0;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 10, 0);
    dsdn_text_format(&t, "{\"nonce\":%llu", (unsigned long long)nonce);
    if (pooled > nonce) dsdn_text_format(&t, ",\"pending\":%llu", (unsigned long long)pooled);
    dsdn_text_put(&t, "}\n", 2);
    dsdn_answer_text(r, 200, "application/json", &t);
}

void serve_events(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    dsdn_feed_join(&c->serve.lines, r);
}

static void on_line(void *self, const char *line, size_t len)
{
    char *shown = malloc(len + 1);
    if (!shown) return;
    without_paths(shown, len + 1, line);
    dsdn_feed_tell(self, "line", shown, strlen(shown));
    free(shown);
}

/* ---- the dashboard ---- */

void serve_dashboard(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    dashboard_answer(c->serve.dashboard, r);
}

void serve_delegator(void *self, struct dsdn_request *r)
{
    explorer_serve_delegator(r, host_state(self));
}

static void on_live(void *self, struct dashboard_live *l)
{
    const struct coordinator *c = self;
    const struct health *health = &c->host.health;
    struct dsdn_follow_status status;
    dsdn_follow_status(c->follow, &status);
    l->settled = status.settled;
    if (status.complete != DSDN_HEIGHT_NONE) l->height = status.complete;
    if (health->head) {
        l->head = health->head;
        l->head_age_ms = clock_ticks() - health->head_ms;
    }
    if (health->code) l->trouble = health->message;
    if (!c->host.p2p) return;
    l->soft = l->soft_transactions = 0;
    for (const struct soft_batch *b; (b = soft_at(c->host.p2p->soft, (uint32_t)l->soft)); l->soft++) l->soft_transactions += b->transactions;
}

static void on_nodes(void *self, struct dsdn_text *t)
{
    node_health_list(self, t);
}

static int open_dashboard(struct coordinator *c, struct dsdn_error *error)
{
    c->serve.log.path = c->follow_dir;
    struct dashboard_options options = {.loop = &c->host.loop.uv,
                                        .network = c->genesis.event.network_id,
                                        .log = directory_log(&c->serve.log),
                                        .live = on_live,
                                        .nodes = c->ledger ? NULL : on_nodes,
                                        .margins = c->ledger ? NULL : outlook_margins,
                                        .self = c};
    return dashboard_open(&options, &c->serve.dashboard, error);
}

/* ---- the server ---- */

int serve_open(struct coordinator *c, struct dsdn_error *error)
{
    struct serve *s = &c->serve;
    s->lines.behind_max = SERVE_EVENTS_BYTES;
    const struct dsdn_route *routes = c->ledger ? ledger_routes(c) : serve_routes(&s->openapi, c->api != NULL, c->api && c->options->api->mock);
    int rc = open_dashboard(c, error);
    const char *option = c->options->validator ? "--http" : c->api && c->options->api->has_port ? "--port" : "--listen";
    if (!rc) rc = host_listen(&c->host, option, c->options->listen, routes, c->options->proxy, error);
    if (rc == DSDN_E_IO && c->api && error) rc = error->code = DSDN_E_USAGE; /* `serve` exits with 1 if its port is in use */
    if (!rc) rc = peers_set_url(c, dsdn_server_port(c->host.server), error);
    if (rc) return rc;
    c->host.lines.self = &s->lines;
    c->host.lines.also = on_line;
    return DSDN_OK;
}

void serve_close(struct coordinator *c)
{
    c->host.lines.also = NULL;
    dashboard_close(c->serve.dashboard);
}

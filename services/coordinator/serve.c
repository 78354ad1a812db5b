#include "services/coordinator/serve.h"

#include "services/coordinator/api.h"
#include "services/coordinator/metrics.h"
#include "services/coordinator/node_health.h"
#include "services/host/pages.h"

#include <stdlib.h>

/* A publisher that is not at work yet says nothing about its key; the log does. */
static enum dsdn_publisher_state publisher_state(const struct coordinator *c)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(c->follow)));
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(c->publisher, &publisher);
    bool waits = publisher.state == DSDN_PUBLISHER_CATCHING_UP || publisher.state == DSDN_PUBLISHER_FRESH_LOCK;
    bool named = dsdn_equal32(c->key.public_key, head->authority) || dsdn_equal32(c->key.public_key, head->next_authority);
    return waits && !named ? DSDN_PUBLISHER_NO_AUTHORITY : publisher.state;
}

/* Bundles are taken while the node is away: they are kept, and published when it is back.  Not so when the
 * state that they are judged by is not there yet, or nobody will publish them. */
static void on_bundles(void *self, struct dsdn_request *r)
{
    struct serve *s = self;
    enum dsdn_publisher_state state = publisher_state(s->coordinator);
    if (!s->coordinator->caught_up)
        dsdn_answer_error(r, 503, "CATCHING_UP", "the log is being read; try again");
    else if ((state == DSDN_PUBLISHER_NO_AUTHORITY && !committee_forwards(coordinator_members(s->coordinator))) ||
             state == DSDN_PUBLISHER_HALTED)
        dsdn_answer_error(r, 503, dsdn_publisher_state_name(state), dsdn_publisher_state_text(state));
    else
        intake_request(&s->queue, r);
}

/* The process lives: a supervisor need not start it anew. */
static void on_health(void *self, struct dsdn_request *r)
{
    struct serve *s = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "alive");
    dsdn_text_bool(&t, true);
    if (s->routes) api_envelope((struct api *)s, &t, true);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_ready(void *self, struct dsdn_request *r)
{
    struct serve *s = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 65536, 0);
    dsdn_text_open(&t, '{');
    coordinator_write_ready(s->coordinator, &t);
    if (s->routes) api_envelope((struct api *)s, &t, !s->coordinator->health.code);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, s->coordinator->health.code ? 503 : 200, "application/json", &t);
}

static void on_metrics(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    metrics_write(self, &t);
    dsdn_answer_text(r, 200, METRICS_TYPE, &t);
}

static void on_status(void *self, struct dsdn_request *r)
{
    const struct serve *s = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    coordinator_status(s->coordinator, &t);
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_peers(void *self, struct dsdn_request *r)
{
    const struct serve *s = self;
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    peers_write(s->coordinator, &t);
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

/* Where the API is served, a node can also be named by its label. */
static void on_node_health(void *self, struct dsdn_request *r)
{
    struct serve *s = self;
    const char *name = r->values[0].text;
    uint8_t id[32];
    uint32_t row;
    if (strlen(name) == 2 * sizeof id && dsdn_hex_decode(name, sizeof id, id))
        node_health_answer(s->coordinator, id, r);
    else if (!s->routes)
        dsdn_answer_error(r, 400, "PARAMETER", "id has to be 64 hex digits");
    else if (api_ready(self, r) && api_node(self, r, name, &row))
        node_health_answer(s->coordinator, dsdn_node_at(api_state(self), row)->id, r);
}

static void on_nonce(void *self, struct dsdn_request *r)
{
    const struct serve *s = self;
    const struct dsdn_state *state = dsdn_engine_state(dsdn_follow_engine(s->coordinator->follow));
    uint32_t row = dsdn_sys_nonce_find(state, r->values[0].id);
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 10, 0);
    dsdn_text_format(&t, "{\"nonce\":%llu}\n", row == DSDN_NO_ROW ? 0ull : (unsigned long long)dsdn_sys_nonce_at(state, row)->highest);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_events(void *self, struct dsdn_request *r)
{
    struct serve *s = self;
    dsdn_feed_join(&s->lines, r);
}

static void on_dashboard(void *self, struct dsdn_request *r)
{
    const struct serve *s = self;
    dashboard_answer(s->board.dashboard, r);
}

static void on_line(void *self, const char *line, size_t len)
{
    struct serve *s = self;
    dsdn_feed_tell(&s->lines, "line", line, len);
}

static const struct dsdn_route routes[] = {
    {.method = "POST", .path = "/bundles", .answer = on_bundles, .body_max = SERVE_BODY_MAX},
    {.method = "GET", .path = "/status", .answer = on_status},
    {.method = "GET", .path = "/peers", .answer = on_peers},
    {.method = "GET", .path = "/health", .answer = on_health},
    {.method = "GET", .path = "/ready", .answer = on_ready},
    {.method = "GET", .path = "/metrics", .answer = on_metrics},
    {.method = "GET", .path = "/events", .answer = on_events},
    {.method = "GET", .path = "/node/{id}/health", .answer = on_node_health, .params = {{"id", DSDN_PARAM_TEXT}}},
    {.method = "GET", .path = "/nonce/{id}", .answer = on_nonce, .params = {{"id", DSDN_PARAM_ID}}},
    JOINING_ROUTES,
    DASHBOARD_ROUTES(on_dashboard),
    {.method = NULL}};

int serve_open(struct serve *s, struct coordinator *c, uv_loop_t *loop, struct dsdn_lines *lines,
               struct dsdn_error *error)
{
    *s = (struct serve){.coordinator = c, .queue = {.coordinator = c}};
    if (c->options->api && !(s->routes = api_routes_all(routes)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the routes");
    struct dsdn_server_options options = {.loop = loop,
                                          .proxy = c->options->proxy,
                                          .routes = s->routes ? s->routes : routes,
                                          .self = s};
    int rc = board_open(&s->board, c, loop, error);
    if (!rc) rc = page_server(s->routes ? "--port" : "--listen", c->options->listen, &options, &s->server, error);
    if (rc == DSDN_E_IO && s->routes && error) rc = error->code = DSDN_E_USAGE; /* --port is another's */
    if (!rc) rc = peers_set_url(c, dsdn_server_port(s->server), error);
    if (rc) return rc;
    lines->self = s;
    lines->also = on_line;
    return DSDN_OK;
}

void serve_close(struct serve *s)
{
    dsdn_server_free(s->server);
    s->server = NULL;
    board_close(&s->board);
    free(s->routes);
    s->routes = NULL;
}

/* serve.c: serves one site on the loopback interface, with the code of the gateway and the owner's key.
 *
 * The site is at TOKEN.localhost, where TOKEN is random.  Other users of the machine cannot guess that name, web pages cannot read
 * from another origin, and a request with any other Host is refused.  A cookie would not do: browsers send it to every port. */
#include "products/compute/client/deploy/store.h"

#include "net/loop.h"
#include "products/storage/gateway/label.h"
#include "products/storage/gateway/serve.h"
#include "products/compute/gateway/service_proxy.h"
#include "products/compute/handler/handlers.h"

#include <sodium.h>

enum { TOKEN_BYTES = 16, MEMORY_BYTES = 256 << 20, PORT_TRIES = 8 };

struct serving {
    struct store store;
    struct deployment deployment;
    char host[2 * TOKEN_BYTES + sizeof ".localhost"];
    struct loop loop;
    struct workers *jobs;
    struct sites *sites;
    struct handlers *handlers;
    struct service_proxy *services;
    struct dsdn_server *servers[2]; /* IPv4 and IPv6 */
};

/* ---- requests ---- */

static bool admit(void *self, struct dsdn_request *r)
{
    const struct serving *v = self;
    const char *header = dsdn_request_header(r, "Host");
    char host[SITE_HOST_CAP] = "";
    if (!header || !site_host_parse(header, host) || sodium_memcmp(host, v->host, sizeof v->host) != 0) {
        dsdn_answer_error(r, 403, "PRIVATE", "this site is private; use the address that `dsdn open` has printed");
        return false;
    }
    if (!r->route->begin) return true; /* it has been here before, for the first route */
    dsdn_answer_header(r, "Referrer-Policy", "same-origin");
    dsdn_answer_header(r, "Cross-Origin-Resource-Policy", "same-origin");
    dsdn_answer_header(r, "X-Frame-Options", "SAMEORIGIN");
    return true;
}

static bool on_service(void *self, struct dsdn_request *r)
{
    const struct serving *v = self;
    service_proxy_begin(v->services, r, v->deployment.id, clock_ticks());
    return false;
}

static void on_api(void *self, struct dsdn_request *r)
{
    const struct serving *v = self;
    handlers_serve(v->handlers, r, v->deployment.id, r->values[0].text);
}

static void on_file(void *self, struct dsdn_request *r)
{
    const struct serving *v = self;
    serve_site(v->sites, r, v->deployment.id, &(struct site_ask){.path = r->values[0].text});
}

static const struct dsdn_route routes[] = {
    {SERVICE_PROXY_ROUTE(on_service)},
    {.method = "*", .path = "/{path}", .answer = on_api, .params = {{"path", DSDN_PARAM_REST}}, .body_max = HANDLER_BODY_MAX, .applies = handlers_applies},
    {.method = "GET", .path = "/{path}", .answer = on_file, .params = {{"path", DSDN_PARAM_REST}}},
    {.method = NULL}};

static enum site_standing find_site(void *self, const uint8_t key[32], struct bucket_id *bucket)
{
    (void)key;
    *bucket = *bucket_id(((struct serving *)self)->store.bucket);
    return SITE_PUBLIC;
}

static bool find_node(void *self, const uint8_t node[32], char *out, size_t cap)
{
    return follower_address(&((const struct dsdn *)self)->follower, node, out, cap);
}

static const struct dsdn_state *find_state(void *self)
{
    return follower_state(&((const struct dsdn *)self)->follower);
}

static void on_line(void *self, const char *line)
{
    agent_info(((struct serving *)self)->store.client, "%s", line);
}

/* ---- listening ---- */

static int listen_at(struct serving *v, const char *host, uint16_t port, struct dsdn_server **server, struct dsdn_error *error)
{
    return dsdn_server_new(&(struct dsdn_server_options){.loop = &v->loop.uv, .host = host, .port = port, .routes = routes, .self = v, .admit = admit},
                           server, error);
}

static void close_servers(struct serving *v)
{
    for (int i = 0; i < 2; i++) {
        if (v->servers[i]) dsdn_server_free(v->servers[i]);
        v->servers[i] = NULL;
    }
}

/* Browsers try ::1 first, so another user who had that port there would receive the token. */
static int listen_on_loopback(struct serving *v, uint16_t port, struct dsdn_error *error)
{
    bool has_ipv6 = !listen_at(v, "::1", 0, &v->servers[1], &(struct dsdn_error){0});
    for (int tries = port ? 1 : PORT_TRIES;;) {
        close_servers(v);
        int rc = listen_at(v, "127.0.0.1", port, &v->servers[0], error);
        if (!rc && has_ipv6) rc = listen_at(v, "::1", dsdn_server_port(v->servers[0]), &v->servers[1], error);
        if (!rc || !--tries) return rc;
    }
}

static int open_services(struct serving *v, struct dsdn_error *error)
{
    struct dsdn *client = v->store.client;
    const struct service_proxy_options options = {
        .loop = &v->loop.uv, .sites = v->sites, .dialer = p2p_dialer(client->peers.p2p), .key = &client->key, .address = find_node,
        .state = find_state, .self = client};
    return service_proxy_open(&options, &v->services, error);
}

static int open_parts(struct serving *v, const struct deploy_serving *how, struct dsdn_error *error)
{
    const struct client_space *space = v->store.space;
    const struct sites_options sites = {.remote = remote_calls(space->remote),
                                        .genesis = space->client->follower.genesis.hash,
                                        .reader = &space->key,
                                        .memory_max = MEMORY_BYTES,
                                        .find = find_site,
                                        .more = serve_more,
                                        .self = v};
    uint8_t token[TOKEN_BYTES];
    randombytes_buf(token, sizeof token);
    dsdn_hex_encode(token, sizeof token, v->host);
    memcpy(v->host + 2 * sizeof token, ".localhost", sizeof ".localhost");
    int rc = loop_watch(&v->loop, dsdn_carry_fd(space->client->transfers.carrier), error);
    if (!rc) rc = workers_new(HANDLER_THREADS, loop_wake, &v->loop, &v->jobs, error);
    if (!rc) rc = sites_open(&sites, &v->sites, error);
    const struct handlers_options handlers = {
        .sites = v->sites, .jobs = v->jobs, .run_seed = how->seed, .run_start_s = how->start_s, .line = on_line, .self = v};
    if (!rc) rc = handlers_open(&handlers, &v->handlers, error);
    if (!rc) rc = open_services(v, error);
    return rc ? rc : listen_on_loopback(v, how->port, error);
}

static void close_parts(struct serving *v)
{
    close_servers(v);
    handlers_cancel(v->handlers);
    if (v->jobs) workers_free(v->jobs);
    handlers_close(v->handlers);
    service_proxy_close(v->services);
    sites_close(v->sites);
    loop_watch_end(&v->loop);
    loop_close(&v->loop);
}

static int serve(struct serving *v, struct dsdn_error *error)
{
    int rc;
    while (!(rc = client_space_turn(v->store.space, error))) {
        workers_done(v->jobs);
        sites_step(v->sites, clock_ticks());
        handlers_step(v->handlers);
        service_proxy_step(v->services, clock_ticks(), true);
        loop_turn(&v->loop, dsdn_client_due(v->store.client->transfers.client) > clock_ticks());
    }
    return rc == DSDN_E_INTERRUPTED ? DSDN_OK : rc;
}

int deploy_serve(struct dsdn *client, const struct deploy_options *options, const struct deploy_serving *how,
                 void (*ready)(void *self, const char *url), struct dsdn_error *error)
{
    struct serving v = {.jobs = NULL};
    char url[DEPLOY_URL_CAP];
    int rc = store_find(&v.store, client, options, false, &v.deployment, error);
    if (!rc && !v.deployment.spec.site) rc = dsdn_fail(error, DSDN_E_USAGE, "%s is not a site; `dsdn exec` runs its program", v.deployment.name);
    if (!rc && (how->seed || how->start_s) && v.deployment.intent.type != INTENT_WEB_APP)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--seed and --time are for a handler, and %s has none", v.deployment.name);
    if (rc || (rc = loop_open(&v.loop, error))) return store_close(&v.store, rc);
    if (!(rc = open_parts(&v, how, error))) {
        (void)snprintf(url, sizeof url, "http://%s:%u/", v.host, dsdn_server_port(v.servers[0]));
        ready(options->self, url);
        rc = serve(&v, error);
    }
    close_parts(&v);
    return store_close(&v.store, rc);
}

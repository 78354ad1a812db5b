/* answer.c: what a gateway tells by HTTP: files, and how it is. */
#include "net/server/proxying.h"
#include "services/host/pages.h"
#include "products/network/gateway/meanings.h"
#include "products/network/gateway/private.h"
#include "services/host/shapes.h"
#include "services/host/light.h"
#include "sinks/transfer/find.h"
#include "products/compute/handler/logbook.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- files ---- */

bool gateway_admit(const struct gateway *p, struct dsdn_request *r)
{
    uint8_t address[16];
    uint32_t wait_s;
    char seconds[16];
    dsdn_request_address(r, address);
    if (dsdn_gateway_admit(p->gateway, address, clock_ticks(), &wait_s)) return true;
    snprintf(seconds, sizeof seconds, "%u", wait_s);
    dsdn_answer_header(r, "Retry-After", seconds);
    dsdn_answer_error(r, 429, "RATE", "too many requests from this address in one minute");
    return false;
}

static void on_object(void *self, struct dsdn_request *r)
{
    struct gateway *p = self;
    const char *save = dsdn_request_query(r, "download");
    struct bucket_id bucket;
    if (!r->values[1].given && dsdn_find_site(host_state(&p->host), r->values[0].id, &bucket)) {
        serve_site(p->sites, r, r->values[0].id, &(struct site_ask){.shared_origin = true});
        return;
    }
    struct dsdn_gateway_ask ask = serve_ask(r, r->values[0].id);
    ask.owner = r->values[1].given ? r->values[1].id : NULL;
    ask.save = save && strcmp(save, "false") != 0;
    serve_file(p->gateway, r, &ask);
}

/* ---- sites ---- */

static void on_object_path(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    serve_site(p->sites, r, r->values[0].id, &(struct site_ask){.path = r->values[1].text, .shared_origin = true});
}

static bool is_for_site(void *self, const struct dsdn_request *r)
{
    uint8_t key[32];
    return gateway_site_of(self, r, key);
}

static bool is_for_handler(void *self, const struct dsdn_request *r)
{
    return ((const struct gateway *)self)->handlers && handlers_applies(self, r) && is_for_site(self, r);
}

static bool is_for_app_site(void *self, const struct dsdn_request *r)
{
    return ((const struct gateway *)self)->handlers && is_for_site(self, r);
}

/* Without a state, the host refuses the request before on_service is called. */
static bool may_be_for_service(void *self, const struct dsdn_request *r)
{
    const struct gateway *p = self;
    uint8_t key[32];
    return p->services && gateway_site_of(p, r, key) && !(p->host.has_state && gateway_site_blocked(p, r, key));
}

static bool on_service(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    uint8_t key[32];
    if (gateway_site_of(p, r, key))
        service_proxy_begin(p->services, r, key, clock_ticks());
    else
        dsdn_request_decline(r);
    return false;
}

static void on_site(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    uint8_t key[32];
    if (!gateway_site_of(p, r, key)) /* --sites has changed since the request began */
        dsdn_answer_error(r, 404, "NOT_FOUND", "the network has no such site");
    else if (gateway_site_blocked(p, r, key))
        dsdn_answer_error(r, 451, "UNLAWFUL", "this gateway may not serve the site");
    else if (r->route->applies == is_for_handler)
        handlers_serve(p->handlers, r, key, r->values[0].text);
    else
        serve_site(p->sites, r, key, &(struct site_ask){.path = r->values[0].text});
}

static void on_site_log(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    struct bucket_id bucket;
    uint8_t key[32];
    if (!gateway_admit(p, r)) return;
    if (gateway_site_of(p, r, key) && dsdn_find_site(host_state(&p->host), key, &bucket))
        handlers_serve_logbook(p->handlers, r, key, bucket.owner);
    else
        dsdn_answer_error(r, 404, "NOT_FOUND", "the network has no such site");
}

/* ---- how it is ---- */

static uint64_t market_rows(const struct gateway *p, uint32_t table)
{
    const struct dsdn_state *s = host_state(&p->host);
    return DSDN_SETTING(s, market_listed) || light_try_table(&p->host.follower, table, NULL) ? 0 : s->tables[table].live_cnt;
}

uint32_t gateway_figures(const void *self, struct figure *out)
{
    const struct gateway *p = self;
    struct dsdn_gateway_counts files, sites;
    struct dsdn_server_stats http = dsdn_server_stats(p->host.server);
    dsdn_gateway_counts(p->gateway, &files);
    sites_counts(p->sites, &sites);
    const struct handlers_counts apps = handlers_counts(p->handlers);
    const struct service_proxy_counts services = service_proxy_counts(p->services);
    const struct figure all[] = {
        {"files", "requests", "requests for files", true, files.requests},
        {"files", "refused", "file requests refused by the rate limit or for lack of memory", true, files.refused},
        {"files", "broken", "responses that ended before their announced length", true, files.broken},
        {"files", "bytes", "bytes of files sent", true, files.bytes},
        {"files", "open", "file requests in progress", false, files.open},
        {"files", "memory", "bytes of files in memory", false, files.memory},
        {"sites", "requests", "requests for files of sites", true, sites.requests},
        {"sites", "refused", "site requests refused by the rate limit or for lack of memory", true, sites.refused},
        {"sites", "broken", "site responses that ended before their announced length", true, sites.broken},
        {"sites", "bytes", "bytes of sites sent", true, sites.bytes},
        {"sites", "open", "site requests in progress", false, sites.open},
        {"sites", "memory", "bytes reserved for site requests in progress", false, sites.memory},
        {"apps", "runs", "runs of handlers", true, apps.runs},
        {"apps", "failed", "runs of handlers that gave no valid response", true, apps.failed},
        {"apps", "refused", "requests for handlers refused by a limit", true, apps.refused},
        {"services", "requests", "requests for services", true, services.requests},
        {"services", "refused", "requests for services refused by a limit", true, services.refused},
        {"services", "failed", "requests for which a service gave no valid response", true, services.failed},
        {"services", "broken", "responses of services that were cut short", true, services.broken},
        {"services", "repeated", "idempotent requests that were sent a second time", true, services.repeated},
        {"services", "moves", "times that a service left the node in use", true, services.moves},
        {"services", "request_bytes", "bytes of request bodies for services", true, services.bytes_in},
        {"services", "response_bytes", "bytes of response bodies from services", true, services.bytes_out},
        {"services", "open", "requests for services in progress, including WebSockets", false, services.open},
        {"services", "websockets", "open WebSockets to services", false, services.websockets},
        {"services", "nodes", "nodes of the services in use", false, services.nodes},
        {"market", "quotes", "offers and orders in the book", false, market_rows(p, dsdn_TABLE_quote)},
        {"market", "auctions", "auctions whose result is not final", false, market_rows(p, dsdn_TABLE_auction)},
        {"market", "contracts", "contracts that run or have ended lately", false, market_rows(p, dsdn_TABLE_contract)},
        {"market", "disputes", "results on which validators are voting", false, market_rows(p, dsdn_TABLE_task_dispute)},
        {"market", "models", "published models", false, market_rows(p, dsdn_TABLE_model)},
        {"http", "connections", "open connections", false, http.connections},
        {"http", "requests", "requests of any kind", true, http.requests}};
    memcpy(out, all, sizeof all);
    return sizeof all / sizeof *all;
}

/* Like every answer of the coordinator: what it comes to, the details, and the log behind it. */
static void on_status(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    struct figure f[HOST_FIGURES];
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "summary");
    dsdn_text_open(&t, '{');
    health_write(&p->host.health, clock_ticks(), &t);
    dsdn_text_close(&t, '}');
    host_write_peers(&p->host, &t);
    dsdn_text_key(&t, "details");
    dsdn_text_open(&t, '{');
    page_figures(f, gateway_figures(p, f), &t);
    dsdn_text_close(&t, '}');
    dsdn_text_key(&t, "audit");
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "genesis", p->host.follower.genesis.hash, 32);
    for (uint32_t i = 0, cnt = host_log_figures(&p->host, f); i < cnt; i++) dsdn_text_member_u64(&t, f[i].name, f[i].value);
    dsdn_text_close(&t, '}');
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_root(void *self, struct dsdn_request *r)
{
    static const char text[] =
        "A gateway to a DSDN network. Its public files are at /object/HASH, where HASH is "
        "what `dsdn upload --public` prints.\n";
    (void)self;
    dsdn_answer(r, 200, "text/plain; charset=utf-8", text, sizeof text - 1);
}

static const struct page_input object_inputs[] = {{"download", "query", NULL},
                                                  {"Range", "header", NULL},
                                                  {"If-Range", "header", NULL},
                                                  {"If-Match", "header", NULL},
                                                  {"If-None-Match", "header", NULL},
                                                  {NULL, NULL, NULL}};

#define JSON "application/json"
#define AUDITED(shape) "{" shape " audit:{genesis:hex next:integer settled:integer}}"
/* What is public in the network is open to web pages of any origin; what describes this process is not. */
#define PUBLIC(verb, where, handler) .method = verb, .path = where, .answer = handler, .any_origin = true
#define SITE(condition) .applies = condition, .envelope = DSDN_ENVELOPE_NONE
#define CONTENT(where, handler) PUBLIC("GET", where, handler), .envelope = DSDN_ENVELOPE_ERRORS
#define CLAIMS(list, key) \
    .schema = "{" list ":[{event:hex " key ":hex state:string}]?}", .failure = "{code:string? message:string? message_en:string? message_id:string? advice_en:string? advice_id:string?}"
static const struct page pages[] = {
    /* These come first and take every request for a site's host, so no other route is in a site's origin. */
    {.route = {SERVICE_PROXY_ROUTE(on_service), SITE(may_be_for_service)}},
    {.route = {.method = "*", .path = "/{path}", .answer = on_site, .params = {{"path", DSDN_PARAM_REST}}, .body_max = HANDLER_BODY_MAX,
               SITE(is_for_handler)}},
    {.route = {.method = "GET", .path = LOGBOOK_PATH, .answer = on_site_log, .params = {{"from", DSDN_PARAM_U64}}, SITE(is_for_app_site)}},
    {.route = {.method = "GET", .path = "/{path}", .answer = on_site, .params = {{"path", DSDN_PARAM_REST}}, SITE(is_for_site)}},
    {.route = {.method = "*", .path = "*", .answer = serve_wrong_method, SITE(is_for_site)}},

    {{CONTENT("/object/{hash}", on_object), .params = {{"hash", DSDN_PARAM_ID}, {"owner", DSDN_PARAM_ID}}},
     "getObject",
     "A public file, or a range of it",
     "*/*",
     "200 206 301 304 400 403 404 410 412 416 429 451 502 503 504",
     .inputs = object_inputs},
    {{CONTENT("/object/{hash}/{path}", on_object_path), .params = {{"hash", DSDN_PARAM_ID}, {"path", DSDN_PARAM_REST}}},
     "getSiteFile",
     "A file of a public bucket, or a range of it",
     "*/*",
     "200 206 301 304 400 404 410 412 416 429 451 502 503 504",
     .inputs = object_inputs + 1},
    {{PUBLIC("GET", "/node/{id}/rewards", money_rewards), .params = {{"id", DSDN_PARAM_ID}}},
     "getRewards",
     "A node's paid, pending and refused rewards, with the reasons",
     JSON,
     "200 400 404 429 501 503",
     .schema = AUDITED(SHAPE_REWARDS)},
    {{PUBLIC("GET", "/receipt/{id}", money_one_receipt), .params = {{"id", DSDN_PARAM_ID}}},
     "getReceipt",
     "The state and history of one receipt's reward, and the next step",
     JSON,
     "200 400 404 429 503",
     .schema = AUDITED(SHAPE_RECEIPT)},
    {{PUBLIC("GET", "/lease/{id}", money_lease), .params = {{"id", DSDN_PARAM_ID}}},
     "getLease",
     "An owner's remaining prepaid rent, and when it runs out",
     JSON,
     "200 400 404 429 503",
     .schema = AUDITED(SHAPE_LEASE)},
    {{PUBLIC("POST", "/claims", claims_answer), .body_max = 1 << 20},
     "postClaims",
     "Claims the rewards of receipts; the body is a signed transaction (bundle) in binary",
     JSON,
     "200 202 400 403 404 409 413 429 501 502 503",
     CLAIMS("claims", "receipt")},
    {{PUBLIC("POST", "/challenges", claims_answer), .body_max = 1 << 20},
     "postChallenges",
     "Opens or continues a dispute about a workload's result; the body is a signed transaction (bundle) in binary",
     JSON,
     "200 202 400 403 409 413 429 501 502 503",
     CLAIMS("challenges", "subject")},
    {{PUBLIC("GET", "/chain/{call}/{address}", money_chain),
      .params = {{"call", DSDN_PARAM_TEXT}, {"address", DSDN_PARAM_ID}}},
     "callChain",
     "get_stake, get_node_role, get_node_class or check_slashing_status of a key",
     JSON,
     "200 400 404 429 503",
     .schema = AUDITED(SHAPE_CHAIN)},
    {{PUBLIC("GET", "/explorer/{part}", gateway_explorer), .params = {{"part", DSDN_PARAM_TEXT}}},
     "getExplorerData",
     "The explorer's data: search, transactions, validators, subsidy, the market and more",
     JSON,
     "200 400 403 404 429 501 503",
     .inputs = page_explorer_inputs, .schema = SCHEMA_EXPLORER},
    {{PUBLIC("GET", "/delegator/{address}/delegations", gateway_delegator), .params = {{"address", DSDN_PARAM_TEXT}}},
     "getDelegations",
     "An account's delegations",
     JSON,
     "200 400 429 501 503",
     .schema = SHAPE_DELEGATIONS},
    {{PUBLIC("GET", "/delegator/{address}/rewards", gateway_delegator), .params = {{"address", DSDN_PARAM_TEXT}}},
     "getDelegatorRewards",
     "What an account's delegations have earned",
     JSON,
     "200 400 429 501 503",
     .schema = SHAPE_DELEGATOR_REWARDS},
    {{PUBLIC("GET", "/delegator/{address}/unbonding", gateway_delegator), .params = {{"address", DSDN_PARAM_TEXT}}},
     "getUnbonding",
     "An account's unbonding tokens, and when they are paid",
     JSON,
     "200 400 429 501 503",
     .schema = SHAPE_UNBONDING},
    {PAGE_ALWAYS("/", on_root), "getRoot", "A description of this service", PAGE_OF("text/plain")},
    {PAGE_ALWAYS("/status", on_status), "getStatus", "Status and metrics",
     PAGE_JSON("{summary:Ready " SHAPE_PEERS " details:{*:" SHAPE_FIGURES "} "
               "audit:{genesis:hex next:integer included:integer settled:integer height:integer head:integer}}")},
    HOST_PAGES,
    {.id = NULL}};

int gateway_listen(struct gateway *p, struct dsdn_error *error)
{
    const struct dsdn_route *routes = openapi_routes(&p->openapi, "dsdn-ingress", pages, NULL);
    int rc = host_listen(&p->host, "--listen", p->options->listen, routes, p->options->proxy, error);
    if (!rc) dsdn_server_explain_errors(p->host.server, gateway_error_meaning);
    if (!rc) host_offer(&p->host, "gateway", p->options->listen);
    return rc;
}

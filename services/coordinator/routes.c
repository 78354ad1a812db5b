/* routes.c: every route of the coordinator, and /openapi.json, which is generated from this table. */
#include "services/coordinator/api.h"
#include "services/host/openapi.h"

static serve_handler on_openapi;

#define JSON   "application/json"
#define BINARY "application/octet-stream"

#define GET(where, handler)  .method = "GET", .path = (where), .answer = (handler)
#define POST(where, handler) .method = "POST", .path = (where), .answer = (handler), .body_max = API_BODY_MAX
#define ALWAYS               .any_phase = true /* also answered while the log is being read */
#define ADMIN                .admin = true     /* only for the coordinator's own host, but see needs_signature */
#define NAME(name)           .params = {{name, DSDN_PARAM_TEXT}}
#define KEY(name)            .params = {{name, DSDN_PARAM_ID}}

/* The response: of this type, in the envelope of api.h, or the ID of a write in that envelope. */
#define RAW(content)   .type = (content), .statuses = "200 default"
#define ANSWER         RAW(JSON), .schema = "Answer"
#define WRITE(members) .type = JSON, .statuses = "202 default", .schema = "Answer", .body = members " bundle:string?"

static const struct page_input dashboard_inputs[] = {
    {"at", "query", "integer"}, {"key", "query", NULL}, {"where", "query", NULL}, {NULL, NULL, NULL}};
static const struct page_input explorer_inputs[] = {
    {"id", "query", NULL}, {"q", "query", NULL}, {"cursor", "query", "integer"}, {NULL, NULL, NULL}};

/* The basic routes come first, up to /openapi.json. */
static const struct page pages[] = {
    {{.method = "POST", .path = "/bundles", .answer = serve_bundles, .body_max = SERVE_BODY_MAX},
     "postBundles", "Submits signed transactions (bundles), concatenated in binary", .type = JSON, .statuses = "202 default"},
    {{GET("/status", serve_status), ALWAYS}, "getStatus", "Details of the log, the pool, the publisher and the Celestia node", RAW(JSON)},
    {{GET("/peers", serve_peers), ALWAYS},
     "getPeers", "URLs of the committee members and addresses of the fallback layers, for clients to fail over to", RAW(JSON)},
    {{GET("/health", serve_health), ALWAYS}, "getHealth", "Liveness check", ANSWER},
    {{GET("/ready", serve_ready), ALWAYS},
     "getReady", "Readiness check: 200 if a transaction that is submitted now will be published soon, otherwise 503", ANSWER},
    {{GET("/metrics", serve_metrics), ALWAYS}, "getMetrics", "Metrics for Prometheus", RAW(PAGE_METRICS_TYPE)},
    {{GET("/events", serve_events), ALWAYS}, "getEvents", "The log output and the end of each transaction, as server-sent events", RAW("text/event-stream")},
    {{GET("/node/{id}/health", serve_node_health), NAME("id"), ALWAYS},
     "getNodeHealth", "Whether this coordinator can reach the node, and when it last did", RAW(JSON)},
    {{GET("/nonce/{id}", serve_nonce), KEY("id"), ALWAYS},
     "getNonce", "The highest nonce of a key in the part of the log that this coordinator has read", RAW(JSON)},
    {{GET("/faucet/{address}", faucet_challenge), ALWAYS, .any_origin = true, .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}}},
     "getFaucetChallenge", "The challenge to solve for a payment from the faucet, or why it would not pay", RAW(JSON)},
    {{.method = "POST", .path = "/faucet/{address}", .answer = faucet_pay, ALWAYS, .any_origin = true,
      .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}, {"time", DSDN_PARAM_U64}, {"work", DSDN_PARAM_U64}}},
     "askFaucet", "Pays an address from the faucet, for a solved challenge", .type = JSON, .statuses = "202 default"},
    {{GET("/genesis", joining_genesis), ALWAYS}, "getGenesis", "The genesis file", RAW(JSON)},
    {{GET("/network", joining_network), ALWAYS},
     "getNetwork", "What a follower needs to join: the genesis hash, a recent Celestia header and the declared checkpoints", RAW(JSON)},
    {{GET("/checkpoints/{sequence}", joining_checkpoint), ALWAYS,
      .params = {{"sequence", DSDN_PARAM_U64}, {"from", DSDN_PARAM_U64}, {"bytes", DSDN_PARAM_U64}}},
     "getCheckpoint", "The checkpoint after that batch, or a part of it", RAW(BINARY)},
    {{GET("/checkpoints/{sequence}/declarations", joining_declarations), ALWAYS, .params = {{"sequence", DSDN_PARAM_U64}}},
     "getDeclarations", "The signed declarations of that checkpoint's state root", RAW(BINARY)},
    {{GET("/snapshots", joining_snapshots), ALWAYS}, "listSnapshots", "The declared checkpoints that are kept, newest first", RAW(JSON)},
    {{GET("/snapshots/{height}", joining_snapshot), .params = {{"height", DSDN_PARAM_U64}}},
     "getSnapshot", "The checkpoint after the batch with that sequence number, and who has declared which root for it", RAW(JSON)},
    {{GET("/", serve_dashboard), ALWAYS}, "getRoot", "The dashboard", RAW("text/html")},
    {{GET("/dashboard", serve_dashboard), ALWAYS}, "getDashboard", "The dashboard", RAW("text/html")},
    {{GET("/dashboard/{part}", serve_dashboard), NAME("part"), ALWAYS},
     "getDashboardData", "The dashboard's data: state, course or events; live is a stream of server-sent events", RAW(JSON),
     .inputs = dashboard_inputs},
    {{GET(DASHBOARD_EXPLORER_PATH, serve_dashboard), NAME("part"), ALWAYS},
     "getExplorerData", "The explorer's data: search, batches, transactions, accounts, validators and more", RAW(JSON), .inputs = explorer_inputs},
    {{GET("/delegator/{address}/delegations", serve_delegator), NAME("address")}, "getDelegations", "An account's delegations", RAW(JSON)},
    {{GET("/delegator/{address}/rewards", serve_delegator), NAME("address")},
     "getDelegatorRewards", "What an account's delegations have earned", RAW(JSON)},
    {{GET("/delegator/{address}/unbonding", serve_delegator), NAME("address")},
     "getUnbonding", "An account's unbonding tokens, and when they are paid", RAW(JSON)},

    {{GET("/openapi.json", on_openapi), ALWAYS}, "getOpenApi", "This description", RAW(JSON)},
    {{POST("/register", api_register), ADMIN},
     "registerNode", "Registers a storage node, or changes its registration",
     WRITE("id:string zone:string addr:string capacity_gb:integer?")},
    {{GET("/nodes", api_nodes)}, "getNodes", "All registered nodes", ANSWER},
    {{GET("/node/{id}", api_node_one), NAME("id")}, "getNode", "One node, by its key or label", ANSWER},
    {{GET("/node/{id}/stats", api_node_stats), NAME("id")},
     "getNodeStats", "What a node stores, its last report and its last heartbeat", ANSWER},
    {{POST("/node/{id}/stats", api_node_stats_post), NAME("id"), ADMIN},
     "reportNodeStats", "Reports a node's runtime statistics, with a heartbeat",
     WRITE("cpu_free:number? ram_free_mb:number? gpu_free:number? latency_ms:number? io_pressure:number?")},
    {{GET("/node/{id}/rewards", api_rewards), NAME("id")},
     "getRewards", "A node's paid, pending and refused rewards, with the reasons", ANSWER},
    {{GET("/receipt/{id}", api_receipt), KEY("id")}, "getReceipt", "The state of one receipt's reward", ANSWER},
    {{GET("/lease/{id}", api_lease), KEY("id")}, "getLease", "An owner's remaining prepaid rent, and when it runs out", ANSWER},
    {{GET("/chain/{call}/{address}", api_chain), .params = {{"call", DSDN_PARAM_TEXT}, {"address", DSDN_PARAM_ID}}},
     "callChain", "get_stake, get_node_role, get_node_class or check_slashing_status of a key", ANSWER},
    {{GET("/placement/{hash}", api_placement), .params = {{"hash", DSDN_PARAM_TEXT}, {"rf", DSDN_PARAM_U64}}},
     "getPlacement", "The nodes that should store an object", ANSWER},
    {{POST("/schedule", api_schedule)},
     "schedule", "The best node for a workload", ANSWER, .body = "id:string cpu:integer mem:integer disk:integer"},
    {{POST("/scheduler/config", api_scheduler)}, /* anybody may read the weights; the handler guards a change */
     "configureScheduler", "Changes the scheduler's weights, and returns all of them", ANSWER,
     .body = "w_cpu:number? w_ram:number? w_gpu:number? w_latency:number? w_io:number?"},
    {{POST("/object/register", api_object_register), ADMIN},
     "registerObject", "Registers an object", WRITE("hash:string size:integer")},
    {{GET("/object/{hash}", api_object_one), NAME("hash")}, "getObject", "An object and its replicas", ANSWER},
    {{POST("/replica/mark_missing", api_missing), ADMIN},
     "markMissing", "Reports that a node has lost an object", WRITE("hash:string node_id:string")},
    {{POST("/replica/mark_healed", api_healed), ADMIN},
     "markHealed", "Proves that a node stores an object again", WRITE("hash:string node_id:string")},
    {{.method = "POST", .path = "/da/post", .answer = api_da_post, .body_max = 2 << 20, ALWAYS, ADMIN},
     "postBlob", "Posts a blob to the DA layer of a mock network", ANSWER, .body = "data:string"},
    {{GET("/da/metrics", api_da_metrics), ALWAYS}, "getDaMetrics", "Requests to the Celestia node, and the fees paid", ANSWER},
    {{GET("/da/routing", api_da_routing), ALWAYS}, "getDaRouting", "The DA layer that batches are sent to, and why", ANSWER},
    {{GET("/fallback/status", api_fallback_status), ALWAYS}, "getFallbackStatus", "The state of the fallback layers", ANSWER},
    {{GET("/fallback/pending", api_fallback_pending)}, "getFallbackPending", "Batches that wait for reconciliation", ANSWER},
    {{.method = "POST", .path = "/fallback/reconcile", .answer = api_fallback_reconcile, ADMIN},
     "reconcile", "Retries posting the pending batches to Celestia now", ANSWER},
    {{GET("/fallback/consistency", api_fallback_consistency)},
     "getFallbackConsistency", "Whether the fallback layers agree with this log", ANSWER},
    {{GET("/fallback/proof", api_fallback_proof), ALWAYS},
     "getOutageProof", "Proof that Celestia has every batch of the latest outage, for `dsdn-replay outage`", RAW(BINARY)},
    {{GET("/system/info", api_system), KEY("author"), ALWAYS}, "getSystemInfo", "Version, network and protocol", ANSWER},
    {{GET("/event/{id}", api_event), KEY("id"), ALWAYS}, "getEvent", "The outcome of a write that was accepted with 202", ANSWER},
    {.doc = NULL}};

#define TYPED(name, type) "\"" name "\":{\"type\":\"" type "\"}"
/* clang-format off */
static const char schemas[] =
    "{\"Answer\":{\"type\":\"object\",\"required\":[\"summary\",\"details\",\"audit\"],\"properties\":{"
        TYPED("summary", "object") "," TYPED("details", "object") ","
        "\"audit\":{\"type\":\"object\",\"required\":[\"next\",\"settled\",\"events\"],\"properties\":{"
            TYPED("next", "integer") "," TYPED("settled", "integer") ","
            "\"events\":{\"type\":\"array\",\"items\":{\"type\":\"object\",\"required\":[\"sequence\",\"ordinal\"],\"properties\":{"
                TYPED("sequence", "integer") "," TYPED("ordinal", "integer") "," TYPED("type", "string") "}}}}}}},"
    "\"Error\":{\"type\":\"object\",\"required\":[\"code\"],\"properties\":{"
        TYPED("code", "string") "," TYPED("message_id", "string") "," TYPED("message_en", "string") "}}}";
/* clang-format on */

static void on_openapi(void *self, struct dsdn_request *r)
{
    (void)self;
    openapi_answer(&(struct openapi){"dsdn-coordinator", pages, schemas}, r);
}

/* On a real network such a route submits only what its caller has signed, so anybody may call it. */
static bool needs_signature(const struct page *page)
{
    return page->body && strstr(page->body, " bundle:");
}

void serve_routes(struct dsdn_route routes[SERVE_ROUTES_MAX], bool api, bool mock)
{
    _Static_assert(sizeof pages / sizeof *pages <= SERVE_ROUTES_MAX, "every route fits");
    size_t i = 0;
    for (; pages[i].route.method && (api || pages[i].route.answer != on_openapi); i++) {
        routes[i] = pages[i].route;
        if (!mock && needs_signature(&pages[i])) routes[i].admin = false;
    }
    routes[i] = (struct dsdn_route){.method = NULL};
}

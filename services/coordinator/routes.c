/* routes.c: every route of the coordinator, with its description for /openapi.json. */
#include "adapters/days/recent.h"
#include "services/coordinator/api.h"
#include "services/ledger/ledger.h"
#include "services/ledger/ledger_upgrade.h"
#include "services/coordinator/receipts.h"
#include "services/host/shapes.h"

#define JSON   "application/json"
#define BINARY "application/octet-stream"

#define GET(where, handler)  .method = "GET", .path = (where), .answer = (handler)
#define POST(where, handler) .method = "POST", .path = (where), .answer = (handler), .body_max = API_BODY_MAX
#define ALWAYS               .any_phase = true /* also answered while the log is being read */
#define ADMIN                .admin = true     /* only for the coordinator's own host, but see needs_signature */
#define NAME(name)           .params = {{name, DSDN_PARAM_TEXT}}
#define KEY(name)            .params = {{name, DSDN_PARAM_ID}}

/* The response: in the envelope of api.h, with any or with these members, or the ID of a write in that envelope. */
#define ANSWER                     PAGE_JSON("Answer")
#define ANSWERS(summary, details)  PAGE_JSON("Answer&{summary:{" summary "} details:{" details "}}")
#define WRITE(members)             .type = JSON, .statuses = "202 default", .schema = "Write", .body = "{" members " bundle:string?}"

#define API_PARTS "summary:object? details:object? audit:object?" /* only with the management routes */
#define SUBMITTED "accepted:[hex]? refused:[{index:integer id:hex|null code:string message:string}]? warning:string? cut_off:boolean?"
#define FAUCET    "genesis:hex faucet:hex amount:decimal cooldown_ms:decimal"
#define FALLBACK  "enabled:boolean type:string|null configured:boolean"
#define NODE      "id:hex label:string zone:string addr:string capacity_gb:integer status:string role:integer operator:hex registered_ms:integer"
#define WEIGHTS   "w_cpu:number? w_ram:number? w_gpu:number? w_latency:number? w_io:number?"

static const struct schema schemas[] = {
    {"Answer", "{summary:object details:object audit:{next:integer settled:integer stale:boolean? events:[{sequence:integer ordinal:integer type:string|null?}]}}"},
    {"Write", "Answer&{summary:{event_id:hex state:string} details:{see:string author:hex nonce:integer}}"},
    {"Node", "{" NODE "}"},
    {"Checkpoint", "{sequence:decimal root:hex bytes:decimal height:decimal time_ms:decimal complete:boolean}"},
    {NULL, NULL}};

static const struct page_input events_inputs[] = {{"Last-Event-ID", "header", NULL}, {"last_event_id", "query", NULL}, {NULL, NULL, NULL}};

/* Those that are only `object` vary with the DA layer and the kind of network (docs/reference/status.md). */
#define STATUS_PARTS \
    "log:{next:integer settled:integer height:integer head:integer head_age_ms:integer events:integer rollbacks:integer " \
    "refused:integer trouble:string|null} " \
    "pool:{waiting:integer waiting_bytes:integer taken:integer settled:integer expired:integer tx_confirmed:integer " \
    "tx_failed:integer tx_dropped:integer answers:" SHAPE_FIGURES "} " \
    "preconfirmations:{reason:string|null open:integer oldest_age_ms:integer oldest_by_height:integer given:integer kept:integer " \
    "lapsed:integer}? " \
    "publisher:object fees:object? fallback:object? committee:object? validator:object? node:object"

#define FALLBACK_STATUS \
    ANSWERS("status:string " FALLBACK " fallback_active:boolean manual:boolean pending:integer|null", \
            "reason:string|null celestia_last_blob_height:integer since_ms:integer settings:object markers:object drill:object|null layers:[object] " \
            "celestia_last_success:integer|null? celestia_latency_ms:integer|null? quorum_validators:any? quorum_threshold:integer|null? " \
            "emergency_da_url:string|null? pruning_at_ms:integer? pruning_in_s:integer? message_en:string? message_id:string?")

/* The basic routes come first, up to /register. */
static const struct page pages[] = {
    {{.method = "POST", .path = "/bundles", .answer = serve_bundles, .body_max = SERVE_BODY_MAX},
     "postBundles", "Submits signed transactions (bundles), concatenated in binary", .type = JSON, .statuses = "202 default",
     .schema = "{" SUBMITTED "}", .failure = "{code:string? message:string? " SUBMITTED "}"},
    {{GET("/status", serve_status), ALWAYS}, "getStatus", "Details of the log, the pool, the publisher and the Celestia node",
     PAGE_JSON("Ready&{network:string genesis:hex version:string uptime_ms:integer " SHAPE_PEERS " " STATUS_PARTS "}")},
    {{GET("/vitals", vitals_route), ALWAYS}, "getVitals", "What the coordinator contributes to the view of the network",
     PAGE_JSON("{service:string companion:string? genesis:hex version:string protocol:integer ready:boolean code:string? message:string? "
               "key:hex? can:{sign_batches:boolean? post:boolean? sign_roots:boolean? certify:boolean? serve_history:boolean?}? "
               "history:{held:integer? total:integer?}? disk:{free_bytes:integer? runway_s:integer?}? account:object? validators:object? "
               "planned:[{height:integer time_ms:integer}]? contacts_s:object?}")},
    {{GET("/peers", serve_peers), ALWAYS},
     "getPeers", "URLs of the committee members and addresses of the fallback layers, for clients to fail over to",
     PAGE_JSON("{genesis:hex coordinators:[string] quorum:[string] emergency:string|null}")},
    {{GET("/committee", committee_serve)}, "getCommittee", "The sequencer's epoch, and the stake and status of each member",
     PAGE_JSON("{genesis:hex epoch:decimal phase:string key:hex threshold:integer observed:boolean ends_ms:decimal? remaining_ms:decimal? "
               "members:[{epoch:decimal id:integer key:hex validator:hex stake:decimal status:string}]}")},
    {{GET("/receipt/{id}/optimistic", receipts_serve_optimistic), KEY("id")},
     "getOptimisticReceipt", "A workload's receipt, signed by this coordinator alone; id is the workload or the receipt",
     PAGE_JSON("{format:string genesis:hex receipt:hex workload:hex node:hex payer:hex commitment:hex coordinator:hex reward:decimal "
               "made_ms:decimal epoch:decimal challenge_until_ms:decimal signature:string}")},
    {{GET("/health", serve_health), ALWAYS}, "getHealth", "Liveness check", PAGE_JSON("{alive:boolean " API_PARTS "}")},
    {{GET("/ready", serve_ready), ALWAYS}, "getReady", "Readiness check, with the reason if it fails", .type = JSON,
     .statuses = "200 503", .schema = "Ready&{" API_PARTS "}", .failure = "Ready&{" API_PARTS "}"},
    {{GET("/metrics", serve_metrics), ALWAYS}, PAGE_METRICS},
    {{GET("/events", serve_events), ALWAYS}, "getEvents",
     "The log output and the end of each transaction, as server-sent events; after an event's ID, if one is given",
     PAGE_OF("text/event-stream"), .inputs = events_inputs},
    {{GET("/node/{id}/health", serve_node_health), NAME("id"), ALWAYS},
     "getNodeHealth", "Whether this coordinator can reach the node, and when it last did",
     PAGE_JSON("{reachable:boolean|null last_contact_ms:integer|null reason:string bad_replicas:integer}")},
    {{GET("/nonce/{id}", serve_nonce), KEY("id"), ALWAYS},
     "getNonce", "The highest nonce of a key in the part of the log that this coordinator has read",
     PAGE_JSON("{nonce:integer pending:integer?}")},
    {{GET("/faucet/{address}", faucet_challenge), ALWAYS, .any_origin = true, .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}}},
     "getFaucetChallenge", "The challenge to solve for a payment from the faucet, or why it would not pay",
     PAGE_JSON("{" FAUCET " time:decimal challenge:hex bits:integer}")},
    {{.method = "POST", .path = "/faucet/{address}", .answer = faucet_pay, ALWAYS, .any_origin = true,
      .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}, {"time", DSDN_PARAM_U64}, {"work", DSDN_PARAM_U64}}},
     "askFaucet", "Pays an address from the faucet, for a solved challenge", .type = JSON, .statuses = "202 default",
     .schema = "{" FAUCET " id:hex}"},
    {{GET("/genesis", joining_genesis), ALWAYS}, "getGenesis", "The genesis file",
     PAGE_JSON(SCHEMA_EVENT)},
    {{GET("/network", joining_network), ALWAYS},
     "getNetwork", "What a follower needs to join: the genesis hash, a recent Celestia header and the declared checkpoints",
     PAGE_JSON("{genesis:hex public_da:string? header:string? batch:string? checkpoints:[Checkpoint]}")},
    {{GET("/checkpoints/{sequence}", joining_checkpoint), ALWAYS,
      .params = {{"sequence", DSDN_PARAM_U64}, {"from", DSDN_PARAM_U64}, {"bytes", DSDN_PARAM_U64}}},
     "getCheckpoint", "The checkpoint after that batch, or a part of it", PAGE_OF(BINARY)},
    {{GET("/checkpoints/{sequence}/declarations", joining_declarations), ALWAYS, .params = {{"sequence", DSDN_PARAM_U64}}},
     "getDeclarations", "The signed declarations of that checkpoint's state root", PAGE_OF(BINARY)},
    {{GET("/snapshots", joining_snapshots), ALWAYS}, "listSnapshots", "The declared checkpoints that are kept, newest first",
     PAGE_JSON("{snapshots:[Checkpoint]}")},
    {{GET("/snapshots/{height}", joining_snapshot), .params = {{"height", DSDN_PARAM_U64}}},
     "getSnapshot", "The checkpoint after the batch with that sequence number, and who has declared which root for it",
     PAGE_JSON("Checkpoint&{declarations:[{signer:string root:hex}]}")},
    DASHBOARD_PAGES(serve_dashboard),
    {{GET("/delegator/{address}/delegations", serve_delegator), NAME("address")}, "getDelegations", "An account's delegations",
     PAGE_JSON(SHAPE_DELEGATIONS)},
    {{GET("/delegator/{address}/rewards", serve_delegator), NAME("address")},
     "getDelegatorRewards", "What an account's delegations have earned",
     PAGE_JSON(SHAPE_DELEGATOR_REWARDS)},
    {{GET("/delegator/{address}/unbonding", serve_delegator), NAME("address")},
     "getUnbonding", "An account's unbonding tokens, and when they are paid",
     PAGE_JSON(SHAPE_UNBONDING)},

    {{POST("/register", api_register), ADMIN},
     "registerNode", "Registers a storage node, or changes its registration",
     WRITE("id:string zone:string addr:string capacity_gb:integer?")},
    {{GET("/nodes", api_nodes)}, "getNodes", "All registered nodes",
     ANSWERS("nodes:integer active:integer capacity_gb:integer", "nodes:[Node]")},
    {{GET("/node/{id}", api_node_one), NAME("id")}, "getNode", "One node, by its key or label",
     ANSWERS("id:hex status:string", NODE)},
    {{GET("/node/{id}/stats", api_node_stats), NAME("id")},
     "getNodeStats", "What a node stores, its last report and its last heartbeat",
     ANSWERS("id:hex replicas:integer used_bytes:integer stats:object|null stats_ms:integer|null",
             "capacity_gb:integer last_seen_ms:integer last_seen_height:integer applied_seq:integer? applied_root:hex?")},
    {{POST("/node/{id}/stats", api_node_stats_post), NAME("id"), ADMIN},
     "reportNodeStats", "Reports a node's runtime statistics, with a heartbeat",
     WRITE("cpu_free:number? ram_free_mb:number? gpu_free:number? latency_ms:number? io_pressure:number?")},
    {{GET("/node/{id}/rewards", api_rewards), NAME("id")},
     "getRewards", "A node's paid, pending and refused rewards, with the reasons",
     PAGE_JSON("Answer&{" SHAPE_REWARDS "}")},
    {{GET("/receipt/{id}", api_receipt), KEY("id")}, "getReceipt", "The state of one receipt's reward",
     PAGE_JSON("Answer&{" SHAPE_RECEIPT "}")},
    {{GET("/lease/{id}", api_lease), KEY("id")}, "getLease", "An owner's remaining prepaid rent, and when it runs out",
     PAGE_JSON("Answer&{" SHAPE_LEASE "}")},
    {{GET("/chain/{call}/{address}", api_chain), .params = {{"call", DSDN_PARAM_TEXT}, {"address", DSDN_PARAM_ID}}},
     "callChain", "get_stake, get_node_role, get_node_class or check_slashing_status of a key",
     PAGE_JSON("Answer&{" SHAPE_CHAIN "}")},
    {{GET("/placement/{hash}", api_placement), .params = {{"hash", DSDN_PARAM_TEXT}, {"rf", DSDN_PARAM_U64}}},
     "getPlacement", "The nodes that should store an object",
     ANSWERS("rf:integer found:integer", "hash:hex nodes:[Node&{rule:string}]")},
    {{POST("/schedule", api_schedule)},
     "schedule", "The best node for a workload",
     ANSWERS("id:string node:string node_id:hex warning:string?",
             "cpu:integer mem:integer disk:integer judged_by:string score:number|null? protocol_node_id:hex? recorded:boolean"), .body = "{id:string cpu:integer mem:integer disk:integer}"},
    {{POST("/scheduler/config", api_scheduler)}, /* anybody may read the weights; the handler guards a change */
     "configureScheduler", "Changes the scheduler's weights, and returns all of them",
     ANSWERS(WEIGHTS, "recorded:boolean"),
     .body = "{" WEIGHTS "}"},
    {{POST("/object/register", api_object_register), ADMIN},
     "registerObject", "Registers an object", WRITE("hash:string size:integer")},
    {{GET("/object/{hash}", api_object_one), NAME("hash")}, "getObject", "An object and its replicas",
     ANSWERS("hash:hex size:integer live_copies:integer missing:integer",
             "key:hex owner:hex rf:integer deleted:boolean declared_ms:integer chunk_count:integer "
             "chunks:[{index:integer chunk:hex size:integer replicas:[{node:hex label:string state:string since_ms:integer}]}]")},
    {{POST("/replica/mark_missing", api_missing), ADMIN},
     "markMissing", "Reports that a node has lost an object", WRITE("hash:string node_id:string")},
    {{POST("/replica/mark_healed", api_healed), ADMIN},
     "markHealed", "Proves that a node stores an object again", WRITE("hash:string node_id:string")},
    {{.method = "POST", .path = "/da/post", .answer = api_da_post, .body_max = 2 << 20, ALWAYS, ADMIN},
     "postBlob", "Posts a blob to the DA layer of a mock network",
     ANSWERS("height:integer commitment:string", "layer:string namespace:string rpc_url:string get:object"), .body = "{data:string}"},
    {{GET("/da/metrics", api_da_metrics), ALWAYS}, "getDaMetrics", "Requests to each DA layer, the estimated fees, and the last batch and event that were applied",
     ANSWERS("submissions:integer blob_bytes:integer utia:integer last_sequence:integer|null last_ordinal:integer|null",
             "primary:object layers:[object]")},
    {{GET("/da/routing", api_da_routing), ALWAYS}, "getDaRouting", "The DA layer that batches are sent to, and why",
     ANSWERS("layer:string reason:string", "primary:string healthy:boolean trouble:string|null")},
    {{GET("/fallback/status", api_fallback_status), ALWAYS}, "getFallbackStatus", "The state of the fallback layers", FALLBACK_STATUS},
    {{GET("/fallback/pending", api_fallback_pending)}, "getFallbackPending", "Batches that wait for reconciliation",
     ANSWERS("pending:integer " FALLBACK,
             "blobs:[{original_sequence:integer hash:hex? bytes:integer? source:string tag:string}]")},
    {{.method = "POST", .path = "/fallback/reconcile", .answer = api_fallback_reconcile, ADMIN},
     "reconcile", "Retries posting the pending batches to Celestia now",
     ANSWERS("reconciled:integer pending:integer " FALLBACK, "message_en:string message_id:string failed:integer last_reconcile:integer "
             "batch_size:integer? max_retries:integer? retry_delay_ms:integer? parallel:boolean?")},
    {{.method = "POST", .path = "/fallback/enter", .answer = api_fallback_enter, ADMIN},
     "enterFallback", "Sends batches to the fallback layers, whether or not Celestia works", FALLBACK_STATUS},
    {{.method = "POST", .path = "/fallback/leave", .answer = api_fallback_leave, ADMIN},
     "leaveFallback", "Lets the health of Celestia decide again where batches go", FALLBACK_STATUS},
    {{GET("/fallback/consistency", api_fallback_consistency)},
     "getFallbackConsistency", "Whether the fallback layers agree with this log",
     ANSWERS("layers:integer consistent:boolean|null " FALLBACK,
             "message_en:string message_id:string state_root:hex compared:integer differ:integer differ_at:integer|null layers:[object]")},
    {{GET("/fallback/proof", api_fallback_proof), ALWAYS},
     "getOutageProof", "Proof that Celestia has every batch of the latest outage, for `dsdn-replay outage`", PAGE_OF(BINARY)},
    {{GET("/system/info", api_system), KEY("author"), ALWAYS}, "getSystemInfo", "Version, network and protocol",
     ANSWERS("version:string network:string mock_da:boolean",
             "genesis:hex protocol:string da:string authority:hex events:integer uptime_ms:integer nonce:integer?")},
    {{GET("/event/{id}", api_event), KEY("id"), ALWAYS}, "getEvent", "The outcome of a write that was accepted with 202",
     ANSWERS("event_id:hex state:string finality:string|null sequence:integer? ordinal:integer? outcome:string|null? reason:string?",
             "author:hex nonce:integer")},
    {.doc = NULL}};

/* On a real network such a route submits only what its caller has signed, so anybody may call it. */
static bool needs_signature(const struct page *page)
{
    return page->body && strstr(page->body, " bundle:");
}

const struct dsdn_route *serve_routes(struct openapi *openapi, bool api, bool mock)
{
    size_t cnt = 0;
    while (pages[cnt].route.method && (api || pages[cnt].route.answer != api_register)) cnt++;
    struct dsdn_route *routes = openapi_first_routes(openapi, "dsdn-coordinator", pages, cnt, schemas);
    for (size_t i = 0; i < cnt; i++)
        if (!mock && needs_signature(&pages[i])) routes[i].admin = false;
    return routes;
}

/* ---- a user's catalogue ---- */

#define STAMP     "genesis:hex cursor:string next:integer final:integer height:integer now_ms:integer api:integer " \
                  "preconfirmed:{sequence:integer bundles:integer}|null no_preconfirmations:string|null stale:string|null"
#define ROW_ENTRY "table:string key:string row:object|null proof:string?"
#define SELECTION {"index", "query", NULL}, {"prefix", "query", NULL}, {"from", "query", NULL}, {"to", "query", NULL}

static const struct page_input schema_inputs[] = {SELECTION, {NULL, NULL, NULL}};
static const struct page_input row_inputs[] = {{"state", "query", NULL}, {NULL, NULL, NULL}};
static const struct page_input rows_inputs[] = {SELECTION, {"state", "query", NULL}, {NULL, NULL, NULL}};
static const struct page_input changes_inputs[] = {{"Last-Event-ID", "header", NULL}, SELECTION, {NULL, NULL, NULL}};

static const struct page ledger_pages[] = {
    {{GET("/ledger", ledger_serve)}, "getLedger", "The ledger's catalogue and protocol version, and the SHA-256 of the sequencer's module",
     PAGE_JSON("{" STAMP " catalogue:string module:hex protocol:string epoch:integer sequencer:hex standby:hex|null}")},
    {{GET("/module", ledger_serve_module)}, "getLedgerModule", "The WebAssembly module of the ledger's rules, in hex",
     PAGE_JSON("{rules:integer webassembly:string}")},
    {{GET("/schema", ledger_serve_schema)}, "getLedgerSchema", "The events, tables and codes of the rules in force",
     PAGE_JSON("{" STAMP " catalogue:string rules:integer events:[object] atomic:object|null tables:[object] codes:[object]}"),
     .inputs = schema_inputs}, /* clients send their selection along, to find a server that can answer it */
    {{GET("/row/{table}", ledger_serve_row), .params = {{"table", DSDN_PARAM_TEXT}, {"key", DSDN_PARAM_TEXT}, {"proof", DSDN_PARAM_TEXT}}},
     "getLedgerRow", "The row with a key, or null; with proof=true also its proof", PAGE_JSON("{" STAMP " root:hex? " ROW_ENTRY "}"),
     .inputs = row_inputs},
    {{GET("/rows/{table}", ledger_serve_rows),
      .params = {{"table", DSDN_PARAM_TEXT}, {"after", DSDN_PARAM_TEXT}, {"proof", DSDN_PARAM_TEXT}, {"limit", DSDN_PARAM_U64}}},
     "getLedgerRows", "A page of a table, in the order of its keys or of an index",
     PAGE_JSON("{" STAMP " root:hex? rows:[{" ROW_ENTRY "}] more:boolean after:string?}"), .inputs = rows_inputs},
    {{GET("/changes", ledger_serve_changes), .params = {{"cursor", DSDN_PARAM_TEXT}, {"final", DSDN_PARAM_TEXT}, {"table", DSDN_PARAM_TEXT},
                                                       {"select", DSDN_PARAM_TEXT}}},
     "getLedgerChanges", "The outcomes and row changes of each batch after a cursor, and rollbacks, as server-sent events",
     PAGE_OF("text/event-stream"), .inputs = changes_inputs},
    {{GET("/ledger.js", ledger_serve_script), ALWAYS}, "getLedgerClient", "The JavaScript client, as a module", PAGE_OF("text/javascript")},
    {{GET("/" RECENT_STEP, ledger_serve_step), ALWAYS}, "getNewestStep", "The newest signed Celestia header, for audits", PAGE_OF(BINARY)},
    {{GET("/" RECENT_PROOFS "{height}", ledger_serve_proofs), ALWAYS, .params = {{"height", DSDN_PARAM_U64}}},
     "getProofs", "The proofs of Celestia's heights from that one on, for audits", PAGE_OF(BINARY)},
    {{GET("/{file}", ledger_serve_days), NAME("file"), ALWAYS, .applies = ledger_asks_for_days}, .id = NULL},
    {{.method = "POST", .path = "/transactions", .answer = ledger_serve_transactions, .body_max = SERVE_BODY_MAX,
      .params = {{"wait", DSDN_PARAM_TEXT}, {"timeout", DSDN_PARAM_U64}, {"join", DSDN_PARAM_TEXT}, {"preconfirm", DSDN_PARAM_TEXT}}},
     "postLedgerTransactions", "Submits signed transactions, and waits for the outcome of each or for the proof that it has none; one JSON object a line",
     PAGE_OF("application/x-ndjson")},
    {{GET("/transaction/{id}", ledger_serve_transaction), KEY("id")},
     "getLedgerTransaction", "The position of a transaction, and its first rejected event",
     PAGE_JSON("{" STAMP " state:string sequence:integer bundle:integer rejected_events:integer event:integer? code:string? message:string? "
               "included_height:integer|null}")}};

static bool serves_any_catalogue(const struct page *page)
{
    static void (*const handlers[])(void *, struct dsdn_request *) = {
        serve_bundles, serve_status, serve_health, serve_ready, serve_metrics, serve_events, serve_nonce, serve_dashboard,
        joining_genesis, joining_network};
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++)
        if (page->route.answer == handlers[i]) return true;
    return false;
}

const struct dsdn_route *ledger_routes(struct coordinator *c)
{
    const size_t own_cnt = sizeof ledger_pages / sizeof *ledger_pages;
    size_t cnt = own_cnt;
    memcpy(c->ledger->pages, ledger_pages, sizeof ledger_pages);
    for (const struct page *page = pages; page->route.method; page++)
        if (serves_any_catalogue(page)) c->ledger->pages[cnt++] = *page;
    for (size_t i = 0; i < cnt; i++) { /* what a web client needs is public, or signed */
        struct dsdn_route *route = &c->ledger->pages[i].route;
        route->any_origin = i < own_cnt || route->answer == serve_bundles || route->answer == serve_nonce;
    }
    struct dsdn_route *routes = openapi_first_routes(&c->serve.openapi, "dsdn-coordinator", c->ledger->pages, cnt, schemas);
    for (size_t i = 0; i < cnt; i++)
        if (routes[i].any_origin) routes[i].answer = ledger_serve_stamped;
    return c->ledger->routes = routes;
}

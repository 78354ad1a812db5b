/* routes.c: every route of the coordinator, with its description for /openapi.json. */
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/receipts.h"
#include "services/host/shapes.h"
#include "services/sequencer/pages.h"

#define POST(where, handler) .method = "POST", .path = (where), .answer = (handler), .body_max = API_BODY_MAX
#define ADMIN                .admin = true     /* only for the coordinator's own host, but see needs_signature */

/* The response: in the envelope of api.h, with any or with these members, or the ID of a write in that envelope. */
#define ANSWER                     PAGE_JSON("Answer")
#define ANSWERS(summary, details)  PAGE_JSON("Answer&{summary:{" summary "} details:{" details "}}")
#define WRITE(members)             .type = JSON, .statuses = "202 default", .schema = "Write", .body = "{" members " bundle:string?}"

#define FAUCET    "genesis:hex faucet:hex amount:decimal cooldown_ms:decimal"
#define FALLBACK  "enabled:boolean type:string|null configured:boolean"
#define NODE      "id:hex label:string zone:string addr:string capacity_gb:integer status:string role:integer operator:hex registered_ms:integer"
#define WEIGHTS   "w_cpu:number? w_ram:number? w_gpu:number? w_latency:number? w_io:number?"

static const struct schema schemas[] = {
    {"Answer", "{summary:object details:object audit:{next:integer settled:integer stale:boolean? events:[{sequence:integer ordinal:integer type:string|null?}]}}"},
    {"Write", "Answer&{summary:{event_id:hex state:string} details:{see:string author:hex nonce:integer}}"},
    {"Node", "{" NODE "}"},
    SCHEMA_CHECKPOINT,
    {NULL, NULL}};

#define FALLBACK_STATUS \
    ANSWERS("status:string " FALLBACK " fallback_active:boolean manual:boolean pending:integer|null", \
            "reason:string|null celestia_last_blob_height:integer since_ms:integer settings:object markers:object drill:object|null layers:[object] " \
            "celestia_last_success:integer|null? celestia_latency_ms:integer|null? quorum_validators:any? quorum_threshold:integer|null? " \
            "emergency_da_url:string|null? pruning_at_ms:integer? pruning_in_s:integer? message_en:string? message_id:string?")

/* The basic routes come first, up to /register. */
static const struct page pages[] = {
    ROUTE_BUNDLES,
    ROUTE_STATUS,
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
    ROUTE_HEALTH,
    ROUTE_READY,
    ROUTE_METRICS,
    ROUTE_EVENTS,
    {{GET("/node/{id}/health", serve_node_health), NAME("id"), ALWAYS},
     "getNodeHealth", "Whether this coordinator can reach the node, and when it last did",
     PAGE_JSON("{reachable:boolean|null last_contact_ms:integer|null reason:string bad_replicas:integer}")},
    ROUTE_NONCE,
    ROUTE_REFERENCE,
    {{GET("/faucet/{address}", faucet_challenge), ALWAYS, .any_origin = true, .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}}},
     "getFaucetChallenge", "The challenge to solve for a payment from the faucet, or why it would not pay",
     PAGE_JSON("{" FAUCET " time:decimal challenge:hex bits:integer}")},
    {{.method = "POST", .path = "/faucet/{address}", .answer = faucet_pay, ALWAYS, .any_origin = true,
      .params = {{"address", DSDN_PARAM_ID}, {"amount", DSDN_PARAM_U64}, {"time", DSDN_PARAM_U64}, {"work", DSDN_PARAM_U64}}},
     "askFaucet", "Pays an address from the faucet, for a solved challenge", .type = JSON, .statuses = "202 default",
     .schema = "{" FAUCET " id:hex}"},
    ROUTE_GENESIS,
    ROUTE_NETWORK,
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

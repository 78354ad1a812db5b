#include "products/phantom/node/routes.h"

#include "products/phantom/rules/shards/shard.h"

#include <inttypes.h>

enum { RESPONSE_MAX = 64 << 20, BODY_MAX = 1 << 20, MINT_BODY_MAX = 4 << 10 };

struct phantom_replica *phantom_route_replica(struct phantom_node *n, struct dsdn_request *r)
{
    uint64_t shard = r->values[0].number;
    if (shard < PHANTOM_SHARDS_MAX && n->replicas[shard]) return n->replicas[shard];
    dsdn_answer_error(r, 404, "NO_SUCH_SHARD", "this shard is not open, or the node does not follow it");
    return NULL;
}

void phantom_route_begin(struct dsdn_text *t)
{
    dsdn_text_init(t, RESPONSE_MAX, 0);
    dsdn_text_open(t, '{');
}

void phantom_route_finish(struct dsdn_request *r, unsigned status, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, status, "application/json", t);
}

static void write_shard(struct phantom_replica *replica, struct dsdn_text *t)
{
    const struct dsdn_state *s = phantom_replica_state(replica);
    struct phantom_seat_status status;
    struct dsdn_roots roots;
    phantom_seat_status(replica->seat, &status);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "shard", replica->shard);
    dsdn_text_member_hex(t, "genesis", dsdn_head(s)->genesis, 32);
    dsdn_text_member_decimal(t, "first", replica->log.first);
    dsdn_text_member_decimal(t, "sequence", dsdn_head(s)->sequence);
    dsdn_text_member_decimal(t, "certified", replica->log.durable);
    dsdn_text_member_decimal(t, "index", phantom_ledger(s)->index);
    dsdn_text_member_decimal(t, "epoch", status.epoch);
    if (!dsdn_engine_root(replica->log.engine, 1, &roots, NULL)) dsdn_text_member_hex(t, "state_root", roots.state, 32);
    dsdn_text_member_u64(t, "seats", status.seat_cnt);
    dsdn_text_key(t, "seated");
    dsdn_text_bool(t, status.position >= 0);
    dsdn_text_close(t, '}');
}

static void write_shards(const struct phantom_node *n, struct dsdn_text *t)
{
    dsdn_text_key(t, "shards");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < PHANTOM_SHARDS_MAX; i++)
        if (n->replicas[i]) write_shard(n->replicas[i], t);
    dsdn_text_close(t, ']');
}

void phantom_route_provenance(void *self, const struct dsdn_envelope *e, struct dsdn_text *t)
{
    const struct phantom_node *n = self;
    (void)e;
    dsdn_text_member_string(t, "service", "dag-node");
    dsdn_text_member_hex(t, "genesis", n->genesis.hash, 32);
    write_shards(n, t);
}

static void route_status(void *self, struct dsdn_request *r)
{
    struct phantom_node *n = self;
    struct dsdn_text t;
    phantom_route_begin(&t);
    dsdn_text_member_hex(&t, "network", n->genesis.hash, 32);
    dsdn_text_member_hex(&t, "profile", n->genesis.event.profile.bytes, n->genesis.event.profile.len);
    dsdn_text_member_hex(&t, "seat_key", n->keys.seat.public_key, 32);
    dsdn_text_member_hex(&t, "attest_key", n->keys.attest.public_key, 32);
    if (n->address[0]) dsdn_text_member_string(&t, "address", n->address);
    dsdn_text_member_u64(&t, "peers", phantom_peers_count(n->peers));
    write_shards(n, &t);
    phantom_route_finish(r, 200, &t);
}

static void route_genesis(void *self, struct dsdn_request *r)
{
    const struct phantom_node *n = self;
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_GENESIS_MAX, 2);
    (void)dsdn_genesis_write(&n->genesis, &t, NULL); /* a failure stays with the text */
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void route_shard_genesis(void *self, struct dsdn_request *r)
{
    struct phantom_node *n = self;
    const struct phantom_replica *replica = phantom_route_replica(n, r);
    struct dsdn_genesis derived = {0};
    struct dsdn_error error;
    struct dsdn_text t;
    if (!replica) return;
    if (replica->shard != PHANTOM_HUB && phantom_shard_genesis(phantom_node_hub(n), replica->shard, &derived, &error)) {
        dsdn_answer_error(r, 503, "BUSY", error.message);
        return;
    }
    const struct dsdn_genesis *genesis = derived.bytes ? &derived : &n->genesis;
    phantom_route_begin(&t);
    dsdn_text_member_hex(&t, "hash", genesis->hash, 32);
    dsdn_text_member_hex(&t, "payload", genesis->bytes, genesis->len);
    phantom_route_finish(r, 200, &t);
    dsdn_genesis_free(&derived);
}

/* NULL: the node is ready. */
static const char *why_not_ready(const struct phantom_node *n)
{
    const struct phantom_replica *hub = n->replicas[PHANTOM_HUB];
    const char *problem = phantom_remote_problem(n->remote);
    if (problem) return problem;
    return hub->has_grown && !hub->stalled ? NULL : "the node is waiting for the hub's next batch";
}

static void route_ready(void *self, struct dsdn_request *r)
{
    const char *problem = why_not_ready(self);
    struct dsdn_text t;
    phantom_route_begin(&t);
    dsdn_text_key(&t, "ready");
    dsdn_text_bool(&t, !problem);
    if (problem) dsdn_text_member_string(&t, "reason", problem);
    phantom_route_finish(r, problem ? 503 : 200, &t);
}

static void write_metric(struct dsdn_text *t, const char *name, bool is_counter, const char *help, double value)
{
    dsdn_text_format(t, "# TYPE pc_node_%s %s\n# HELP pc_node_%s %s\npc_node_%s%s %.15g\n", name, is_counter ? "counter" : "gauge", name, help,
                     name, is_counter ? "_total" : "", value);
}

static void write_stages(const struct phantom_node *n, struct dsdn_text *t)
{
    static const char *const names[PHANTOM_STAGE_CNT] = {"peers", "duties", "shards", "downloads", "sync", "checkpoints"};
    dsdn_text_format(t, "# TYPE pc_node_stage_seconds counter\n# HELP pc_node_stage_seconds Time that the thread has spent, by stage.\n");
    for (size_t i = 0; i < PHANTOM_STAGE_CNT; i++)
        dsdn_text_format(t, "pc_node_stage_seconds_total{stage=\"%s\"} %.9f\n", names[i], (double)n->stage_ns[i] / 1e9);
}

static void route_metrics(void *self, struct dsdn_request *r)
{
    const struct phantom_node *n = self;
    uint64_t pending = 0, unordered = 0, waiting = 0, forkers = 0;
    struct dsdn_text t;
    for (size_t i = 0; i < PHANTOM_SHARDS_MAX; i++) {
        struct phantom_seat_status status;
        if (!n->replicas[i]) continue;
        phantom_seat_status(n->replicas[i]->seat, &status);
        pending += status.pool_events;
        unordered += status.unordered_vertices;
        waiting += status.waiting_vertices;
        forkers += (uint64_t)__builtin_popcountll(status.forkers);
    }
    dsdn_text_init(&t, RESPONSE_MAX, 0);
    write_metric(&t, "events", true, "Submitted events in certified batches.", (double)n->events);
    write_metric(&t, "anchors", true, "Anchors in certified batches.", (double)n->anchors);
    write_metric(&t, "pending_events", false, "Events that wait to be ordered.", (double)pending);
    write_metric(&t, "unordered_vertices", false, "Vertices that no anchor has received yet.", (double)unordered);
    write_metric(&t, "waiting_vertices", false, "Vertices that wait for their parents.", (double)waiting);
    write_metric(&t, "forking_seats", false, "Seats that are known to have forked in the current epochs.", (double)forkers);
    write_metric(&t, "peers", false, "Connected peers.", phantom_peers_count(n->peers));
    write_metric(&t, "verify_seconds", true, "Time spent in stateless checks.", (double)phantom_replica_check_ns() / 1e9);
    write_metric(&t, "ready", false, "1 if the hub advances and the seat can sign.", !why_not_ready(n));
    write_stages(n, &t);
    phantom_histogram_write(&n->finality, "pc_node_finality_seconds", "Time from a submission at this node to its certificate.", &t);
    phantom_vertices_write_metrics(&n->reads, &t);
    dsdn_text_format(&t, "# EOF\n");
    dsdn_answer_text(r, 200, PAGE_METRICS_TYPE, &t);
}

#define SHARD {"shard", DSDN_PARAM_U64}
#define WAIT  {"wait", DSDN_PARAM_U64}

#define GET(where, handler)        .method = "GET", .path = (where), .answer = (handler)
#define POST(where, handler, most) .method = "POST", .path = (where), .answer = (handler), .body_max = (most)
#define ROWS(name) PAGE_JSON("{index:decimal sequence:decimal " name ":[object]}")
#define OUTCOME    .type = "application/json", .statuses = "200 202 default", .schema = "Outcome"
#define MINT       "prev_mint_id:hex difficulty:decimal reward:decimal"

static const struct page pages[] = {
    {{GET("/health", page_health)}, PAGE_HEALTH},
    {{GET("/ready", route_ready)}, "getReady", "Whether the hub advances and the seat can sign", .type = "application/json",
     .statuses = "200 503", .schema = "SeatReady", .failure = "SeatReady"},
    {{GET("/status", route_status)}, "getStatus", "The node's keys and peers, and where each of its shards stands",
     PAGE_JSON("{network:hex profile:string seat_key:hex attest_key:hex address:string? peers:integer shards:[{shard:integer genesis:hex "
               "first:decimal sequence:decimal certified:decimal index:decimal epoch:decimal state_root:hex? seats:integer seated:boolean}]}")},
    {{GET("/genesis", route_genesis)}, "getGenesis", "The hub's genesis file", PAGE_JSON(SCHEMA_EVENT)},
    {{GET("/shards/{shard}/genesis", route_shard_genesis), .params = {SHARD}},
     "getShardGenesis", "The encoded genesis of a shard", PAGE_JSON("{hash:hex payload:string}")},
    {{GET("/metrics", route_metrics)}, PAGE_METRICS},
    {{POST("/shards/{shard}/events", phantom_route_submit, BODY_MAX), .params = {SHARD, WAIT, {"type", DSDN_PARAM_TEXT}}},
     "submitEvent", "Submits an event; with `type`, the body is the payload's bytes instead", OUTCOME, .body = SCHEMA_EVENT},
    {{POST("/shards/{shard}/frames", phantom_route_submit_frames, PHANTOM_VERTEX_PAYLOAD_MAX), .params = {SHARD}},
     "submitFrames", "Submits up to 256 events as binary frames", .type = "application/json", .statuses = "202 default",
     .schema = "{statuses:[string]}"},
    {{GET("/shards/{shard}/events/{id}", phantom_route_outcome), .params = {SHARD, {"id", DSDN_PARAM_ID}, WAIT}},
     "getOutcome", "An event's outcome, after waiting for up to `wait` seconds", OUTCOME},
    {{GET("/shards/{shard}/outputs", phantom_route_outputs), .params = {SHARD, {"lock", DSDN_PARAM_TEXT}}},
     "getOutputs", "The unspent outputs with any of these locks, which commas separate", ROWS("outputs")},
    {{GET("/shards/{shard}/transactions", phantom_route_transactions), .params = {SHARD, {"since", DSDN_PARAM_U64}}},
     "getTransactions", "Applied events, for wallets that scan",
     PAGE_JSON("{events:[{sequence:decimal index:decimal type:string payload:string}] next:decimal sequence:decimal}")},
    {{GET("/shards/{shard}/tables/{table}", phantom_route_table), .params = {SHARD, {"table", DSDN_PARAM_TEXT}}},
     "getTable", "The rows of a table", ROWS("rows")},
    {{GET("/seats", phantom_route_seats)}, "getSeats", "The rows of the hub's table of seats", ROWS("rows")},
    {{GET("/payouts", phantom_route_payouts), .params = {SHARD, {"lock", DSDN_PARAM_ID}}},
     "getPayouts", "What a lock can still claim", ROWS("payouts")},
    {{GET("/get_mint_template", phantom_route_mint_template)}, "getMintTemplate", "The proof of work that the next mint needs",
     PAGE_JSON("{" MINT " network:hex key:hex pow:string number:decimal}")},
    {{POST("/submit_mint_solution", phantom_route_submit_mint, MINT_BODY_MAX)},
     "submitMint", "Submits the payload of a MintSubmitted, and waits for its outcome", OUTCOME, .body = "object"},
    {{GET("/mint_status", phantom_route_mint_status)}, "getMintStatus", "How much has been minted",
     PAGE_JSON("{" MINT " mints:decimal minted:decimal cap:decimal index:decimal}")},
    {.id = NULL}};

const struct dsdn_route *phantom_routes(struct openapi *openapi)
{
    static const struct schema schemas[] = {
        {"SeatReady", "{ready:boolean reason:string?}"},
        {"Outcome", "{id:hex status:string outcome:string? message:string? sequence:decimal? index:decimal?}"}, {NULL, NULL}};
    return openapi_routes(openapi, "dsdn-dag-node", pages, schemas);
}

/* answer.c: what a node tells by HTTP: whether it lives, whether it is ready, what it does and what fails. */
#include "log/text/paths.h"
#include "services/host/pages.h"
#include "services/host/provenance.h"
#include "products/compute/node/images.h"
#include "services/host/shapes.h"
#include "products/network/node/private.h"
#include "products/compute/node/service.h"

#include "roles/dsdn.h"
#include "roles/work/queries.h"

#include <stdio.h>
#include <stdlib.h>

static void put(struct dsdn_text *t, const char *key, uint64_t value)
{
    dsdn_text_key(t, key);
    dsdn_text_u64(t, value);
}

static void put_id(struct dsdn_text *t, const char *key, const uint8_t id[32])
{
    dsdn_text_key(t, key);
    dsdn_text_hex(t, id, 32);
}

uint32_t node_figures(const void *self, struct figure *out)
{
    const struct node_service *p = self;
    struct dsdn_node_counts node;
    struct dsdn_serve_counts serve;
    struct dsdn_chunks_usage disk = {.stored_cnt = 0};
    const struct upkeep *u = &p->upkeep;
    const struct tail_store_counts *tails = &p->tails.counts;
    struct dsdn_row_worker worker = node_worker(p);
    struct dsdn_node_bids bids = dsdn_node_bids(p->node);
    dsdn_node_counts(p->node, &node);
    dsdn_serve_counts(p->serve, &serve);
    (void)dsdn_chunks_usage(p->store, &disk, NULL);
    const struct figure all[] = {
        {"chunks", "held", "chunks with a live replica on this node", false, node.held},
        {"chunks", "wanted", "chunks to fetch or to prove", false, node.wanted},
        {"chunks", "missing", "replicas whose file or proof is being restored", false, node.missing},
        {"chunks", "declining", "1 while the node asks for no new chunks", false, node_declines(p) != DSDN_DECLINE_NONE},
        {"chunks", "fetching", "chunks being fetched", false, node.fetching},
        {"chunks", "leaving", "chunks to remove", false, node.leaving},
        {"chunks", "troubles", "chunks with an error", false, node.troubles},
        {"chunks", "fetched", "chunks fetched from other nodes", true, node.fetched},
        {"chunks", "fetched_bytes", "bytes fetched from other nodes", true, node.fetched_bytes},
        {"chunks", "proofs", "storage proofs submitted", true, node.proofs},
        {"chunks", "reports", "lost chunks reported", true, node.reports},
        {"disk", "stored_cnt", "chunks on disk", false, disk.stored_cnt},
        {"disk", "stored_bytes", "bytes of stored chunks", false, disk.stored_bytes},
        {"disk", "staged_bytes", "bytes of incomplete chunks", false, disk.staged_bytes},
        {"disk", "trash_bytes", "bytes of chunks that are no longer assigned", false, disk.trash_bytes},
        {"disk", "bad_bytes", "bytes of corrupt files", false, disk.bad_bytes},
        {"disk", "room_bytes", "bytes available for new chunks", false, disk.room_bytes},
        {"disk", "free_bytes", "free bytes on the file system", false, disk.disk.free_bytes},
        {"disk", "full", "1 while the file system lacks space", false, p->disk.full || compute_full(p) || (p->host.full.on && !p->host.full.read_only)},
        {"scrub", "read", "chunks scrubbed", true, u->read_cnt},
        {"scrub", "read_bytes", "bytes scrubbed", true, u->read_bytes},
        {"scrub", "lost", "chunks found corrupt or missing, by scrubbing or otherwise", true, u->lost_cnt + node.vanished},
        {"scrub", "orphans", "unassigned chunks removed", true, dsdn_node_drops(p->node)->orphans_removed},
        {"scrub", "all", "1 during a full scrub", false, u->all},
        {"reads", "charged_bytes", "bytes served to readers who pay", true, p->reads.charged_bytes},
        {"reads", "unpaid_bytes", "bytes served to other readers and nodes", true, p->reads.unpaid_bytes},
        {"reads", "waiting", "requests that wait for the free rate", false, p->reads.throttle.cnt},
        {"tails", "kept", "journal tails that this node keeps for owners", false, tails->tails},
        {"tails", "bytes", "bytes of their files", false, tails->bytes},
        {"tails", "appended_bytes", "bytes appended to tails", true, tails->appended_bytes},
        {"tails", "syncs", "syncs of tails", true, tails->syncs},
        {"tails", "refused", "requests refused for lack of a lease or of room", true, tails->refused},
        {"tails", "lost", "tails found damaged or missing", true, tails->damaged},
        {"shed", "remaining_bytes", "bytes that `dsdn-node shed` has yet to move", false, shed_remaining(p)},
        {"served", "requests", "chunk requests received", true, serve.requests},
        {"served", "refused", "chunk requests refused", true, serve.refused},
        {"served", "busy", "chunk requests answered with BUSY", true, serve.busy},
        {"served", "peers", "peers with a session", false, serve.peers},
        {"pay", "collected", "rent collections", true, node.collected},
        {"pay", "claimed", "receipts claimed", true, node.claimed},
        {"pay", "refused", "receipts whose claim would be rejected now", false, dsdn_node_unpaid(p->node).receipts},
        {"compute", "most", "limit of concurrent workloads", false, p->options->computes},
        {"compute", "running", "running workloads", false, node.computing},
        {"compute", "done", "completed workloads", true, node.computed},
        {"compute", "games", "disputes that wait for this node's response", false, node.playing},
        {"compute", "watched", "results of other nodes that were re-executed and confirmed", true, node.watched},
        {"compute", "doubted", "results of other nodes that were challenged", true, node.doubted},
        {"worker", "slots", "concurrent workloads, as registered in the log", false, worker.slots},
        {"worker", "programs", "1 when the node is registered to run Linux programs", false, worker.programs != DSDN_PROGRAMS_WASM},
        {"worker", "images", "1 when the node is registered to run images", false, worker.programs == DSDN_PROGRAMS_IMAGES},
        {"worker", "memory_mb", "memory limit of a workload, as registered in the log", false, worker.memory_mb},
        {"worker", "busy", "workloads assigned to this node", false, worker.busy},
        {"worker", "behind_ms", "time until which other nodes are preferred, after a missed workload", false, worker.behind_ms},
        {"bids", "open", "auctions that take bids", false, bids.open},
        {"bids", "leading", "auctions in which this node has the best bid", false, bids.leading},
        {"bids", "bonds", "base units that this node has in bonds", false, bids.bonds},
        {"bids", "placed", "bids submitted", true, bids.placed},
        {"bids", "held_back", "1 when --bid is set and /status gives a reason for not bidding", false, bids.hold > DSDN_BID_OFF},
        {"said", "bundles", "transactions created", true, node.bundles},
        {"said", "accepted", "transactions accepted by a coordinator", true, p->host.post.posted + p->host.aside.posted},
        {"said", "direct", "transactions posted directly to Celestia", true, p->host.post.direct + p->host.aside.direct},
        {"said", "budget_used", "units of --post-budget spent in the last 24 hours", false, budget_used(&p->host.post.budget, clock_ticks())},
        {"said", "relayed", "requests to relay a transaction that a validator accepted", true, p->relays.taken}};
    _Static_assert(sizeof all / sizeof *all + IMAGES_FIGURES <= HOST_SERVICE_FIGURES, "room for all");
    memcpy(out, all, sizeof all);
    images_figures(p, out + sizeof all / sizeof *all);
    return sizeof all / sizeof *all + IMAGES_FIGURES;
}

void node_vitals(const void *self, struct dsdn_text *t)
{
    const struct node_service *p = self;
    struct dsdn_node_counts node;
    struct dsdn_chunks_usage disk;
    dsdn_node_counts(p->node, &node);
    put(t, "wanted", node.wanted);
    if (!dsdn_chunks_usage(p->store, &disk, NULL)) put(t, "room_bytes", disk.room_bytes + disk.trash_bytes); /* the trash gives way */
}

static void on_status(void *self, struct dsdn_request *r)
{
    const struct node_service *p = self;
    struct figure f[HOST_FIGURES];
    struct dsdn_text t;
    uint32_t cnt = host_figures(&p->host, f);
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    put_id(&t, "node", p->key.public_key);
    put_id(&t, "genesis", p->host.follower.genesis.hash);
    health_write(&p->host.health, clock_ticks(), &t);
    host_write_peers(&p->host, &t);
    page_figures(f, cnt, &t);
    denying_write_status(p, &t);
    bar_write_status(p, &t);
    bid_write_status(p, &t);
    hosting_write_status(p, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_errors(void *self, struct dsdn_request *r)
{
    const struct node_service *p = self;
    struct dsdn_node_trouble trouble;
    struct dsdn_text t;
    uint64_t now = clock_ticks();
    dsdn_text_init(&t, 16 << 20, 0);
    dsdn_text_open(&t, '[');
    for (uint32_t at = 0; dsdn_node_trouble(p->node, &at, &trouble);) {
        dsdn_text_open(&t, '{');
        put_id(&t, "chunk", trouble.chunk);
        dsdn_text_key(&t, "code");
        dsdn_text_string(&t, dsdn_error_name(trouble.code));
        dsdn_text_key(&t, "message");
        dsdn_text_string(&t, WITHOUT_PATHS(trouble.why));
        put(&t, "tries", trouble.tries);
        put(&t, "next_try_ms", trouble.next_ms > now ? trouble.next_ms - now : 0);
        dsdn_text_close(&t, '}');
    }
    dsdn_text_close(&t, ']');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_retry(void *self, struct dsdn_request *r)
{
    struct node_service *p = self;
    dsdn_node_retry(p->node);
    on_errors(self, r);
}

static void on_scrub(void *self, struct dsdn_request *r)
{
    upkeep_all(self);
    on_status(self, r);
}

static void on_release(void *self, struct dsdn_request *r)
{
    ((struct node_service *)self)->upkeep.releases = true;
    on_scrub(self, r);
}

static void on_collect(void *self, struct dsdn_request *r)
{
    const struct node_service *p = self;
    dsdn_node_collect(p->node);
    on_status(self, r);
}

/* What changes something is a POST; the rest answers to any method, for `dsdn-node errors` too. */
#define ROUTE(verb, where, handler) {.method = (verb), .path = (where), .answer = (handler), .any_phase = true}
#define ADMIN(where, handler) {.method = "POST", .path = (where), .answer = (handler), .any_phase = true, .admin = true}
#define GROUP(name) " " name ":" SHAPE_FIGURES
#define STATUS \
    PAGE_JSON("Ready&{node:hex genesis:hex " SHAPE_PEERS GROUP("log") GROUP("host") GROUP("chunks") GROUP("disk") GROUP("scrub") \
              GROUP("reads") GROUP("tails") GROUP("shed") GROUP("served") GROUP("pay") GROUP("compute") GROUP("worker") GROUP("bids") GROUP("said") \
              GROUP("images") " denied:{entries:integer replicas:integer erased:integer shared:integer warning:string?}? " \
              "barred_until_ms:integer not_bidding:{code:string message:string}|null services:[object]?}")
#define ERRORS PAGE_JSON("[{chunk:hex code:string message:string tries:integer next_try_ms:integer}]")
#define PROGRESS PAGE_JSON("{state:string message:string remaining:integer?}")
static const struct page pages[] = {
    HOST_PAGES,
    {ROUTE("*", "/status", on_status), "getStatus", "Readiness and counters", STATUS},
    {ROUTE("*", "/errors", on_errors), "getErrors", "The chunks that the node cannot fetch or prove, and why", ERRORS},
    {ADMIN("/errors/retry", on_retry), "retryErrors", "Tries those chunks again now", ERRORS},
    {ADMIN("/scrub", on_scrub), "scrub", "Starts to verify every stored chunk", STATUS},
    {ADMIN("/scrub/release-locked", on_release), "releaseLocked", "The same, and unpins the locked data that the node no longer holds", STATUS},
    {ADMIN("/collect", on_collect), "collect", "Starts to collect the node's rewards", STATUS},
    {{.method = "POST", .path = "/restoration", .answer = node_route_restoration, .any_phase = true, .admin = true,
      .params = {{"node", DSDN_PARAM_ID}, {"check", DSDN_PARAM_U64}}},
     "checkRestoration", "Counts the replicas that the node has yet to restore; with `check` 1, first compares its files with the log", PROGRESS},
    {{.method = "POST", .path = "/shed", .answer = node_route_shed, .any_phase = true, .admin = true,
      .params = {{"node", DSDN_PARAM_ID}, {"to", DSDN_PARAM_U64}, {"now", DSDN_PARAM_U64}}},
     "shed", "Starts to move replicas away until the fill is `to` percent; without `to`, reports the progress", PROGRESS},
    {.id = NULL}};

int node_listen(struct node_service *p, struct dsdn_error *error)
{
    const struct dsdn_route *routes = openapi_routes(&p->openapi, "dsdn-node", pages, NULL);
    int rc = host_listen(&p->host, "--http", p->options->http, routes, false, error);
    if (rc || !p->options->host.tls_cert) return rc;
    /* The certificate is for a public name, so the node's own commands could not verify it. */
    const struct dsdn_server_options local = {
        .loop = &p->host.loop.uv, .host = "127.0.0.1", .routes = routes, .self = p, .audit = host_write_provenance};
    return dsdn_server_new(&local, &p->local, error);
}

/* ---- commands that ask a running node ---- */

int node_request(const struct node_options *o, const char *path, char **response, struct dsdn_error *error)
{
    char file[4096], url[700];
    uint8_t *address;
    size_t len;
    *response = NULL;
    int rc = node_path(o, "http", file, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, file, 300, &address, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "no node has run in %s yet", o->host.data) : rc;
    snprintf(url, sizeof url, "%.*s%s", (int)len, (const char *)address, path);
    free(address);
    return post_ask(url, response, error);
}

/* routes.c: every route of a ledger, with its description for /openapi.json. */
#include "adapters/days/read/recent.h"
#include "products/ledger/service/ledger.h"
#include "products/ledger/service/ledger_upgrade.h"
#include "services/sequencer/pages.h"

#include <string.h>

#define STAMP                                                                                                \
    "genesis:hex cursor:string next:integer final:integer height:integer now_ms:integer api:integer "        \
    "preconfirmed:{sequence:integer bundles:integer}|null no_preconfirmations:string|null stale:string|null"
#define OPEN      .without_token = true /* only for what Celestia shows to everybody */
#define CLAIM     " question:string? time_ms:integer? as_of_ms:integer?" /* of a read-only server */
#define ROW_ENTRY "table:string key:string row:object|null proof:string?"
#define CHANGES   "changes:[{table:string key:string row:object|null}]|null changes_truncated:boolean?"
#define SELECTION                                                                                            \
    {"index", "query", NULL}, {"prefix", "query", NULL}, {"from", "query", NULL},                            \
    {                                                                                                        \
        "to", "query", NULL                                                                                  \
    }

static const struct page_input schema_inputs[] = {SELECTION, {NULL, NULL, NULL}};
static const struct page_input row_inputs[] = {{"state", "query", NULL}, {NULL, NULL, NULL}};
static const struct page_input rows_inputs[] = {SELECTION, {"state", "query", NULL}, {NULL, NULL, NULL}};
static const struct page_input transactions_inputs[] = {
    {"number", "query", "integer"}, {"after", "query", "integer"}, {NULL, NULL, NULL}};
static const struct page_input nonce_inputs[] = {{"Dsdn-Nonce-Proof", "header", NULL}, {NULL, NULL, NULL}};
static const struct page_input changes_inputs[] = {
    {"Last-Event-ID", "header", NULL}, SELECTION, {NULL, NULL, NULL}};

static const struct page ledger_pages[] = {
    {{GET("/ledger", ledger_serve)},
     "getLedger",
     "The ledger's catalogue and protocol version, and the SHA-256 of the sequencer's module",
     PAGE_JSON(
         "{" STAMP
         " catalogue:string module:hex protocol:string epoch:integer sequencer:hex standby:hex|null approvers:object|null upgrade:object|null}")},
    {{GET("/module", ledger_serve_module)},
     "getLedgerModule",
     "The WebAssembly module of the ledger's rules, in hex",
     PAGE_JSON("{rules:integer webassembly:string}")},
    {{GET("/schema", ledger_serve_schema)},
     "getLedgerSchema",
     "The events, tables and codes of the rules in force",
     PAGE_JSON(
         "{" STAMP
         " catalogue:string rules:integer events:[object] atomic:object|null reference:object|null tables:[object] codes:[object]}"),
     .inputs = schema_inputs}, /* clients send their selection along, to find a server that can answer it */
    {{GET("/row/{table}", ledger_serve_rows),
      .params = {{"table", DSDN_PARAM_TEXT}, {"key", DSDN_PARAM_TEXT}, {"proof", DSDN_PARAM_TEXT}}},
     "getLedgerRow",
     "The row with a key, or null; with proof=true also its proof",
     PAGE_JSON("{" STAMP CLAIM " root:hex? " ROW_ENTRY "}"),
     .inputs = row_inputs},
    {{GET("/rows/{table}", ledger_serve_rows), .params = {{"table", DSDN_PARAM_TEXT},
                                                          {"after", DSDN_PARAM_TEXT},
                                                          {"proof", DSDN_PARAM_TEXT},
                                                          {"limit", DSDN_PARAM_U64}}},
     "getLedgerRows",
     "A page of a table, in the order of its keys or of an index",
     PAGE_JSON("{" STAMP CLAIM " root:hex? rows:[{" ROW_ENTRY "}] more:boolean after:string?}"),
     .inputs = rows_inputs},
    {{GET("/changes", ledger_serve_changes), .params = {{"cursor", DSDN_PARAM_TEXT},
                                                        {"final", DSDN_PARAM_TEXT},
                                                        {"table", DSDN_PARAM_TEXT},
                                                        {"select", DSDN_PARAM_TEXT}}},
     "getLedgerChanges",
     "The outcomes and row changes of each batch after a cursor, and rollbacks, as server-sent events",
     PAGE_OF("text/event-stream"),
     .inputs = changes_inputs},
    {{GET("/ledger.js", ledger_serve_script), ALWAYS},
     "getLedgerClient",
     "The JavaScript client, as a module",
     PAGE_OF("text/javascript")},
    {{GET("/" RECENT_STEP, ledger_serve_step), ALWAYS, OPEN},
     "getNewestStep",
     "The newest signed Celestia header, for audits",
     PAGE_OF(BINARY)},
    {{GET("/" RECENT_PROOFS "{height}", ledger_serve_proofs), ALWAYS, OPEN,
      .params = {{"height", DSDN_PARAM_U64}}},
     "getProofs",
     "The proofs of Celestia's heights from that one on, for audits",
     PAGE_OF(BINARY)},
    {{GET("/{file}", ledger_serve_days), NAME("file"), ALWAYS, OPEN, .applies = ledger_asks_for_days},
     .id = NULL},
    {{.method = "POST",
      .path = "/transactions",
      .answer = ledger_serve_transactions,
      .body_max = SERVE_BODY_MAX,
      .params = {{"wait", DSDN_PARAM_TEXT},
                 {"timeout", DSDN_PARAM_U64},
                 {"join", DSDN_PARAM_TEXT},
                 {"preconfirm", DSDN_PARAM_TEXT}}},
     "postLedgerTransactions",
     "Submits signed transactions, and waits for the outcome of each or for the proof that it has none; one JSON object a line",
     PAGE_OF("application/x-ndjson"),
     .inputs = transactions_inputs},
    {{GET("/nonce/{id}", ledger_serve_nonces), ALWAYS,
      .params = {{"id", DSDN_PARAM_ID}, {"count", DSDN_PARAM_U64}, {"above", DSDN_PARAM_U64}}},
     "getNonce",
     "The highest nonce of a key; with count, and a proof of the key in the header Dsdn-Nonce-Proof, nonces that nobody else gets",
     PAGE_JSON("{nonce:integer? pending:integer? first:integer? count:integer? shared:boolean?}"),
     .inputs = nonce_inputs},
    {{GET("/transaction/{id}", ledger_serve_transaction), KEY("id")},
     "getLedgerTransaction",
     "The position of a transaction, its first rejected event, and the rows that it changed",
     PAGE_JSON(
         "{" STAMP
         " state:string sequence:integer bundle:integer rejected_events:integer event:integer? code:string? message:string? "
         "included_height:integer|null " CHANGES "}")},
    {{GET("/reference/{author}/{hash}", ledger_serve_reference),
      .params = {{"author", DSDN_PARAM_ID}, {"hash", DSDN_PARAM_ID}}},
     "getReference",
     "The position, the first rejected event and the changed rows of the transaction that has used a reference",
     PAGE_JSON(
         "{state:string sequence:integer bundle:integer rejected_events:integer event:integer? code:string? message:string? "
         "digest:hex " CHANGES "}")}};

static const struct page sequencer_pages[] = {ROUTE_BUNDLES, ROUTE_STATUS,  ROUTE_HEALTH,
                                              ROUTE_READY,   ROUTE_METRICS, ROUTE_EVENTS,
                                              ROUTE_GENESIS, ROUTE_NETWORK, DASHBOARD_PAGES(serve_dashboard)};

static const struct schema schemas[] = {SCHEMA_CHECKPOINT, {NULL, NULL}};

/* The header of the state names the newest batch, which is private. */
static void serve_unstamped(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    dsdn_answer_header(r, "Cache-Control", "no-store");
    l->pages[r->route - l->routes].route.answer(self, r);
}

/* Web pages reach a private ledger through their own back end, so only its days are for any origin. */
static void close_to_pages(struct dsdn_route *routes)
{
    for (struct dsdn_route *route = routes; route->method; route++) {
        route->any_origin &= route->without_token;
        if (route->any_origin) route->answer = serve_unstamped;
    }
}

const struct dsdn_route *ledger_routes(struct ledger *l)
{
    const size_t own_cnt = sizeof ledger_pages / sizeof *ledger_pages;
    const size_t cnt = own_cnt + (sizeof sequencer_pages / sizeof *sequencer_pages);
    static_assert(sizeof ledger_pages + sizeof sequencer_pages <= sizeof l->pages);
    memcpy(l->pages, ledger_pages, sizeof ledger_pages);
    memcpy(l->pages + own_cnt, sequencer_pages, sizeof sequencer_pages);
    for (size_t i = 0; i < cnt; i++) { /* what a web client needs is public, or signed */
        struct dsdn_route *route = &l->pages[i].route;
        route->any_origin = i < own_cnt || route->answer == serve_bundles;
        route->without_token |= route->answer == serve_health || route->answer == serve_ready;
        if (route->answer == serve_ready) route->answer = ledger_serve_ready;
    }
    struct dsdn_route *routes =
        openapi_first_routes(&l->seq.serve.openapi, "dsdn-coordinator", l->pages, cnt, schemas);
    for (size_t i = 0; i < cnt; i++)
        if (routes[i].any_origin) routes[i].answer = ledger_serve_stamped;
    if (ledger_is_private(l)) close_to_pages(routes);
    l->seq.serve.openapi.needs_token = l->seq.options->api_token_file != nullptr;
    return l->routes = routes;
}

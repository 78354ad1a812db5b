/* pages.h: the sequencer's routes with their descriptions, for the table of its owner, and the words in which
 * such tables are written. */
#ifndef DSDN_SERVICES_SEQUENCER_PAGES_H
#define DSDN_SERVICES_SEQUENCER_PAGES_H

#include "services/host/shapes.h"
#include "services/sequencer/sequencer.h"

#define JSON                "application/json"
#define BINARY              "application/octet-stream"
#define GET(where, handler) .method = "GET", .path = (where), .answer = (handler)
#define ALWAYS              .any_phase = true /* also answered while the log is being read */
#define NAME(name)          .params = {{name, DSDN_PARAM_TEXT}}
#define KEY(name)           .params = {{name, DSDN_PARAM_ID}}

#define API_PARTS "summary:object? details:object? audit:object?" /* only with the management routes */
#define SUBMITTED                                                                                            \
    "accepted:[hex]? refused:[{index:integer id:hex|null code:string message:string}]? warning:string? cut_off:boolean?"

static const struct page_input events_inputs[] = {
    {"Last-Event-ID", "header", NULL}, {"last_event_id", "query", NULL}, {NULL, NULL, NULL}};

/* Those that are only `object` vary with the DA layer and the kind of network (docs/reference/status.md). */
#define STATUS_PARTS                                                                                                               \
    "log:{next:integer settled:integer height:integer head:integer head_age_ms:integer events:integer rollbacks:integer "          \
    "refused:integer trouble:string|null} "                                                                                        \
    "pool:{waiting:integer waiting_bytes:integer taken:integer settled:integer expired:integer tx_confirmed:integer "              \
    "tx_failed:integer tx_dropped:integer answers:" SHAPE_FIGURES "} "                                                             \
    "preconfirmations:{reason:string|null open:integer oldest_age_ms:integer oldest_by_height:integer given:integer kept:integer " \
    "lapsed:integer}? "                                                                                                            \
    "publisher:object fees:object? fallback:object? committee:object? validator:object? node:object"

#define SCHEMA_CHECKPOINT                                                                                    \
    {"Checkpoint",                                                                                           \
     "{sequence:decimal root:hex bytes:decimal height:decimal time_ms:decimal complete:boolean}"}

#define ROUTE_BUNDLES                                                                                        \
    {{.method = "POST", .path = "/bundles", .answer = serve_bundles, .body_max = SERVE_BODY_MAX},            \
     "postBundles",                                                                                          \
     "Submits signed transactions (bundles), concatenated in binary",                                        \
     .type = JSON,                                                                                           \
     .statuses = "202 default",                                                                              \
     .schema = "{" SUBMITTED "}",                                                                            \
     .failure = "{code:string? message:string? " SUBMITTED "}"}

#define ROUTE_STATUS                                                                                         \
    {{GET("/status", serve_status), ALWAYS},                                                                 \
     "getStatus",                                                                                            \
     "Details of the log, the pool, the publisher and the Celestia node",                                    \
     PAGE_JSON("Ready&{network:string genesis:hex version:string uptime_ms:integer " SHAPE_PEERS             \
               " " STATUS_PARTS "}")}

#define ROUTE_HEALTH                                                                                         \
    {{GET("/health", serve_health), ALWAYS},                                                                 \
     "getHealth",                                                                                            \
     "Liveness check",                                                                                       \
     PAGE_JSON("{alive:boolean " API_PARTS "}")}

#define ROUTE_READY                                                                                          \
    {{GET("/ready", serve_ready), ALWAYS},                                                                   \
     "getReady",                                                                                             \
     "Readiness check, with the reason if it fails",                                                         \
     .type = JSON,                                                                                           \
     .statuses = "200 503",                                                                                  \
     .schema = "Ready&{" API_PARTS "}",                                                                      \
     .failure = "Ready&{" API_PARTS "}"}

#define ROUTE_METRICS {{GET("/metrics", serve_metrics), ALWAYS}, PAGE_METRICS}

#define ROUTE_EVENTS                                                                                                \
    {{GET("/events", serve_events), ALWAYS},                                                                        \
     "getEvents",                                                                                                   \
     "The log output and the end of each transaction, as server-sent events; after an event's ID, if one is given", \
     PAGE_OF("text/event-stream"),                                                                                  \
     .inputs = events_inputs}

#define ROUTE_NONCE                                                                                          \
    {{GET("/nonce/{id}", serve_nonce), KEY("id"), ALWAYS},                                                   \
     "getNonce",                                                                                             \
     "The highest nonce of a key in the part of the log that this coordinator has read",                     \
     PAGE_JSON("{nonce:integer pending:integer?}")}

#define ROUTE_REFERENCE                                                                                       \
    {{GET("/reference/{author}/{hash}", serve_reference),                                                     \
      .params = {{"author", DSDN_PARAM_ID}, {"hash", DSDN_PARAM_ID}}},                                        \
     "getReference",                                                                                          \
     "The position and the first rejected event of the transaction that has used a reference",                \
     PAGE_JSON(                                                                                               \
         "{state:string sequence:integer bundle:integer rejected_events:integer event:integer? code:string? " \
         "message:string? digest:string}")}

#define ROUTE_GENESIS                                                                                        \
    {{GET("/genesis", joining_genesis), ALWAYS}, "getGenesis", "The genesis file", PAGE_JSON(SCHEMA_EVENT)}

#define ROUTE_NETWORK                                                                                          \
    {{GET("/network", joining_network), ALWAYS},                                                               \
     "getNetwork",                                                                                             \
     "What a follower needs to join: the genesis hash, a recent Celestia header and the declared checkpoints", \
     PAGE_JSON("{genesis:hex public_da:string? header:string? batch:string? checkpoints:[Checkpoint]}")}

#endif

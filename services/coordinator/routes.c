/* routes.c: every route for which `serve` listens, beside those of serve.c; and /openapi.json, made from
 * them. */
#include "services/coordinator/api.h"

#include <stdlib.h>

/* Routes that serve.c answers too, described here. */
#define SERVED NULL
#define ID                                                                                                   \
    {                                                                                                        \
        {                                                                                                    \
            "id", DSDN_PARAM_TEXT                                                                            \
        }                                                                                                    \
    }

const struct api_route api_routes[] = {
    {{.method = "POST", .path = "/register", .answer = api_register, .body_max = API_BODY_MAX},
     "Register a storage node, or change what it offers",
     "id:string zone:string addr:string capacity_gb:integer? bundle:string?",
     NULL,
     false},
    {{.method = "GET", .path = "/nodes", .answer = api_nodes}, "All registered nodes", NULL, NULL, false},
    {{.method = "GET", .path = "/node/{id}", .answer = api_node_one, .params = ID},
     "One node, by its key or label",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/node/{id}/stats", .answer = api_node_stats, .params = ID},
     "What a node holds, its last report, and its last heartbeat",
     NULL,
     NULL,
     false},
    {{.method = "POST",
      .path = "/node/{id}/stats",
      .answer = api_node_stats_post,
      .params = ID,
      .body_max = API_BODY_MAX},
     "Report a node's runtime statistics, with a heartbeat",
     "cpu_free:number? ram_free_mb:number? gpu_free:number? latency_ms:number? io_pressure:number? bundle:string?",
     NULL,
     false},
    {{.method = "GET", .path = "/node/{id}/rewards", .answer = api_rewards, .params = ID},
     "What a node earned, what is on its way, and what is refused, and why",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/receipt/{id}", .answer = api_receipt, .params = {{"id", DSDN_PARAM_ID}}},
     "Where the reward of one receipt stands",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/lease/{id}", .answer = api_lease, .params = {{"id", DSDN_PARAM_ID}}},
     "What is left of an owner's rent, and until when it lasts",
     NULL,
     NULL,
     false},
    {{.method = "GET",
      .path = "/chain/{call}/{address}",
      .answer = api_chain,
      .params = {{"call", DSDN_PARAM_TEXT}, {"address", DSDN_PARAM_ID}}},
     "get_stake, get_node_role, get_node_class or check_slashing_status of a key",
     NULL,
     NULL,
     false},
    {{.method = "GET",
      .path = "/placement/{hash}",
      .answer = api_placement,
      .params = {{"hash", DSDN_PARAM_TEXT}, {"rf", DSDN_PARAM_U64}}},
     "The nodes that are to hold an object",
     NULL,
     "rf:integer",
     false},
    {{.method = "POST", .path = "/schedule", .answer = api_schedule, .body_max = API_BODY_MAX},
     "The node for a workload",
     "id:string cpu:integer mem:integer disk:integer",
     NULL,
     false},
    {{.method = "POST", .path = "/scheduler/config", .answer = api_scheduler, .body_max = API_BODY_MAX},
     "Change the scheduler's weights; returns all of them",
     "w_cpu:number? w_ram:number? w_gpu:number? w_latency:number? w_io:number?",
     NULL,
     false},
    {{.method = "POST", .path = "/object/register", .answer = api_object_register, .body_max = API_BODY_MAX},
     "Register an object",
     "hash:string size:integer bundle:string?",
     NULL,
     false},
    {{.method = "GET",
      .path = "/object/{hash}",
      .answer = api_object_one,
      .params = {{"hash", DSDN_PARAM_TEXT}}},
     "An object and its replicas",
     NULL,
     NULL,
     false},
    {{.method = "POST", .path = "/replica/mark_missing", .answer = api_missing, .body_max = API_BODY_MAX},
     "A node says that it lost an object",
     "hash:string node_id:string bundle:string?",
     NULL,
     false},
    {{.method = "POST", .path = "/replica/mark_healed", .answer = api_healed, .body_max = API_BODY_MAX},
     "A node proves that it has an object again",
     "hash:string node_id:string bundle:string?",
     NULL,
     false},
    {{.method = "POST", .path = "/da/post", .answer = api_da_post, .body_max = 2 << 20},
     "Put a blob on the DA layer",
     "data:string",
     NULL,
     false},
    {{.method = "GET", .path = "/da/metrics", .answer = api_da_metrics},
     "Calls of the DA node, and what was spent",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/da/routing", .answer = api_da_routing},
     "Which DA layer is written to, and why",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/fallback/status", .answer = api_fallback_status},
     "State of the fallback layers",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/fallback/pending", .answer = api_fallback_pending},
     "Blobs that wait for reconciliation",
     NULL,
     NULL,
     false},
    {{.method = "POST", .path = "/fallback/reconcile", .answer = api_fallback_reconcile},
     "Bring them to the primary",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/fallback/consistency", .answer = api_fallback_consistency},
     "Do the layers agree? Changes nothing",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/fallback/proof", .answer = api_fallback_proof},
     "That the primary has all of the newest outage: a file for `dsdn-replay outage`",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/system/info", .answer = api_system, .params = {{"author", DSDN_PARAM_ID}}},
     "Version, network, protocol",
     NULL,
     "author:string",
     false},
    {{.method = "GET", .path = "/event/{id}", .answer = api_event, .params = {{"id", DSDN_PARAM_ID}}},
     "What became of something that was written",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/openapi.json", .answer = api_openapi}, "This description", NULL, NULL, true},
    {{.method = "GET", .path = "/health", .answer = SERVED}, "How the coordinator does", NULL, NULL, false},
    {{.method = "GET", .path = "/ready", .answer = SERVED},
     "200 when what is handed in now is published soon, else 503",
     NULL,
     NULL,
     false},
    {{.method = "GET", .path = "/node/{id}/health", .answer = SERVED, .params = ID},
     "Whether this coordinator can reach the node, and when it last did",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/nonce/{id}", .answer = SERVED, .params = {{"id", DSDN_PARAM_ID}}},
     "The highest nonce of a key in the log, as far as this coordinator has read it",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/metrics", .answer = SERVED},
     "The same for monitoring, as OpenMetrics",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/status", .answer = SERVED},
     "Log, pool, publisher and DA node in detail",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/peers", .answer = SERVED},
     "URLs of the committee members and addresses of the fallback layers, for clients to fail over to",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/genesis", .answer = SERVED}, "The genesis file", NULL, NULL, true},
    {{.method = "GET", .path = "/network", .answer = SERVED},
     "What a follower needs to join: genesis hash, a recent Celestia header, the declared checkpoints",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/checkpoints/{sequence}", .answer = SERVED, .params = {{"sequence", DSDN_PARAM_U64}}},
     "The checkpoint after that batch, or a part of it",
     NULL,
     "from:integer bytes:integer",
     true},
    {{.method = "GET",
      .path = "/checkpoints/{sequence}/declarations",
      .answer = SERVED,
      .params = {{"sequence", DSDN_PARAM_U64}}},
     "The signed declarations of its root",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/events", .answer = SERVED},
     "What the coordinator tells, as server-sent events",
     NULL,
     NULL,
     true},
    {{.method = "GET", .path = "/", .answer = SERVED}, "The dashboard, for people", NULL, NULL, true},
    {{.method = "GET", .path = "/dashboard", .answer = SERVED}, "The same", NULL, NULL, true},
    {{.method = "GET", .path = "/dashboard/{part}", .answer = SERVED, .params = {{"part", DSDN_PARAM_TEXT}}},
     "Its data: state, course, events; live is server-sent events",
     NULL,
     "at:integer key:string where:string",
     true},
    {{.method = "POST", .path = "/bundles", .answer = SERVED},
     "Signed bundles, one behind the other, as bytes",
     NULL,
     NULL,
     true},
    {{.method = NULL}, NULL, NULL, NULL, false}};

struct dsdn_route *api_routes_all(const struct dsdn_route *others)
{
    size_t cnt = 1, at = 0;
    for (const struct api_route *a = api_routes; a->route.method; a++) cnt++;
    for (const struct dsdn_route *o = others; o->method; o++) cnt++;
    struct dsdn_route *all = calloc(cnt, sizeof *all);
    if (!all) return NULL;
    for (; others->method; others++) all[at++] = *others;
    for (const struct api_route *a = api_routes; a->route.method; a++)
        if (a->route.answer) all[at++] = a->route;
    return all;
}

/* ---- OpenAPI ---- */

/* One word of "name:type name:type?"; false at the end. */
static bool next_member(const char **at, char name[32], char type[16], bool *needed)
{
    int len = 0;
    if (!*at || sscanf(*at, " %31[^:]:%15[a-z]%n", name, type, &len) != 2) return false;
    *at += len;
    *needed = **at != '?';
    *at += !*needed;
    return true;
}

static void put_schema(struct dsdn_text *t, const char *type)
{
    dsdn_text_key(t, "schema");
    dsdn_text_open(t, '{');
    api_put_text(t, "type", type);
    dsdn_text_close(t, '}');
}

static void put_parameter(struct dsdn_text *t, const char *name, const char *in, const char *type)
{
    dsdn_text_open(t, '{');
    api_put_text(t, "name", name);
    api_put_text(t, "in", in);
    api_put_bool(t, "required", *in == 'p');
    put_schema(t, type);
    dsdn_text_close(t, '}');
}

static void put_parameters(struct dsdn_text *t, const struct api_route *a)
{
    const char *at = a->query;
    char name[32], type[16];
    bool needed;
    dsdn_text_key(t, "parameters");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && a->route.params[i].name; i++)
        if (!at || strncmp(at, a->route.params[i].name, strlen(a->route.params[i].name)) != 0)
            put_parameter(t, a->route.params[i].name, "path", "string");
    while (next_member(&at, name, type, &needed)) put_parameter(t, name, "query", type);
    dsdn_text_close(t, ']');
}

static void open_content(struct dsdn_text *t, const char *type)
{
    dsdn_text_key(t, "content");
    dsdn_text_open(t, '{');
    dsdn_text_key(t, type);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "schema");
    dsdn_text_open(t, '{');
}

static void close_content(struct dsdn_text *t)
{
    for (int i = 0; i < 3; i++) dsdn_text_close(t, '}');
}

static void put_body(struct dsdn_text *t, const char *members)
{
    char name[32], type[16];
    const char *at = members;
    bool needed;
    if (!members) return;
    dsdn_text_key(t, "requestBody");
    dsdn_text_open(t, '{');
    open_content(t, "application/json");
    api_put_text(t, "type", "object");
    dsdn_text_key(t, "properties");
    dsdn_text_open(t, '{');
    while (next_member(&at, name, type, &needed)) {
        dsdn_text_key(t, name);
        dsdn_text_open(t, '{');
        api_put_text(t, "type", type);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "required");
    dsdn_text_open(t, '[');
    for (at = members; next_member(&at, name, type, &needed);)
        if (needed) dsdn_text_string(t, name);
    dsdn_text_close(t, ']');
    close_content(t);
    dsdn_text_close(t, '}');
}

static void put_response(struct dsdn_text *t, const char *status, const char *doc, const char *schema)
{
    char reference[64];
    dsdn_text_key(t, status);
    dsdn_text_open(t, '{');
    api_put_text(t, "description", doc);
    if (schema) {
        snprintf(reference, sizeof reference, "#/components/schemas/%s", schema);
        open_content(t, "application/json");
        api_put_text(t, "$ref", reference);
        close_content(t);
    }
    dsdn_text_close(t, '}');
}

static void put_operation(struct dsdn_text *t, const struct api_route *a)
{
    char method[8] = "";
    for (size_t i = 0; a->route.method[i] && i < sizeof method - 1; i++)
        method[i] = (char)(a->route.method[i] | 0x20);
    dsdn_text_key(t, method);
    dsdn_text_open(t, '{');
    api_put_text(t, "summary", a->doc);
    put_parameters(t, a);
    put_body(t, a->body);
    dsdn_text_key(t, "responses");
    dsdn_text_open(t, '{');
    bool writes = a->body && strstr(a->body, "bundle");
    put_response(t, writes ? "202" : "200",
                 writes ? "taken; /event/{id} tells what became of it" : "the answer",
                 a->raw ? NULL : "Answer");
    put_response(t, "default", "refused", "Error");
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

static const char schemas[] =
    "{\"schemas\":{\"Answer\":{\"type\":\"object\",\"required\":[\"summary\",\"details\",\"audit\"],"
    "\"properties\":{"
    "\"summary\":{\"type\":\"object\"},\"details\":{\"type\":\"object\"},\"audit\":{\"type\":\"object\","
    "\"required\":"
    "[\"next\",\"settled\",\"events\"],\"properties\":{\"next\":{\"type\":\"integer\"},\"settled\":{\"type\":"
    "\"integer\"},\"events\":{\"type\":\"array\",\"items\":{\"type\":\"object\",\"required\":[\"sequence\","
    "\"ordinal\"],\"properties\":{\"sequence\":{\"type\":\"integer\"},\"ordinal\":{\"type\":\"integer\"},"
    "\"type\":{"
    "\"type\":\"string\"}}}}}}}},\"Error\":{\"type\":\"object\",\"required\":[\"code\"],\"properties\":{"
    "\"code\":{"
    "\"type\":\"string\"},\"message_id\":{\"type\":\"string\"},\"message_en\":{\"type\":\"string\"}}}}}";

void api_openapi(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    (void)self;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    api_put_text(&t, "openapi", "3.0.3");
    dsdn_text_key(&t, "info");
    dsdn_text_open(&t, '{');
    api_put_text(&t, "title", "dsdn-coordinator");
    api_put_text(&t, "version", DSDN_VERSION);
    dsdn_text_close(&t, '}');
    dsdn_text_key(&t, "paths");
    dsdn_text_open(&t, '{');
    for (const struct api_route *a = api_routes; a->route.method;) {
        const char *path = a->route.path; /* operations of one path stand side by side */
        dsdn_text_key(&t, path);
        dsdn_text_open(&t, '{');
        for (; a->route.method && strcmp(a->route.path, path) == 0; a++) put_operation(&t, a);
        dsdn_text_close(&t, '}');
    }
    dsdn_text_close(&t, '}');
    dsdn_text_key(&t, "components");
    dsdn_text_put(&t, schemas, sizeof schemas - 1);
    t.after_key = false;
    t.comma = true;
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

#include "services/host/openapi.h"

#include "net/envelope.h"

#include <assert.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define JSON "application/json"

extern const char openapi_docs_html[], openapi_docs_js[]; /* embedded by the build */

const struct page_input page_dashboard_inputs[] = {{"at", "query", "integer"}, {"key", "query", NULL}, {"where", "query", NULL}, {NULL, NULL, NULL}};
const struct page_input page_explorer_inputs[] = {{"id", "query", NULL}, {"q", "query", NULL}, {"cursor", "query", "integer"}, {NULL, NULL, NULL}};

static const struct schema common_schemas[] = {
    {"Error", "{code:string message:string? message_en:string? message_id:string? detail:string|null?}"},
    {"Ready", "{ready:boolean reason:{code:string message:string advice:string for_ms:integer}|null}"},
    {"Envelope", "{summary:{ok:boolean http_status:integer elapsed_ms:integer? error:{code:string? message:string?}|null counts:object?} "
                 "details:object audit:{service:string? genesis:hex? next:integer? settled:integer? batch:object? settled_batch:object? "
                 "checkpoint:object? state_root:hex? da_chain_id:string? da_namespace:string? shards:[object]?}}"},
    {NULL, NULL}};

static void on_document(void *self, struct dsdn_request *r);
static void on_docs(void *self, struct dsdn_request *r);

enum { OWN_CNT = 3, OWN_FIRST = OPENAPI_ROUTES_MAX - 1 - OWN_CNT };
static const struct page own_pages[OWN_CNT] = {
    {{.method = "GET", .path = "/openapi.json", .answer = on_document, .any_phase = true, .any_origin = true},
     "getOpenApi", "This description", PAGE_JSON("{openapi:string paths:object}")},
    {PAGE_ALWAYS("/docs", on_docs), "getDocs", "A page on which to browse and try these routes", PAGE_OF("text/html")},
    {PAGE_ALWAYS("/docs.js", on_docs), "getDocsScript", "The script of that page", PAGE_OF("text/javascript")}};

/* ---- the document ---- */

static void open_key(struct dsdn_text *t, const char *key, char bracket)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, bracket);
}

static void close_objects(struct dsdn_text *t, int cnt)
{
    while (cnt--) dsdn_text_close(t, '}');
}

static void put_parameter(struct dsdn_text *t, const char *name, const char *in, const char *type)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    dsdn_text_member_string(t, "in", in);
    dsdn_text_key(t, "required");
    dsdn_text_bool(t, strcmp(in, "path") == 0);
    dsdn_text_key(t, "schema");
    schema_write(t, type);
    dsdn_text_close(t, '}');
}

static void put_parameters(struct dsdn_text *t, const struct page *p)
{
    const struct dsdn_param *params = p->route.params;
    char braced[64];
    open_key(t, "parameters", '[');
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && params[i].name; i++) {
        (void)snprintf(braced, sizeof braced, "{%s}", params[i].name);
        put_parameter(t, params[i].name, strstr(p->route.path, braced) ? "path" : "query",
                      params[i].kind == DSDN_PARAM_U64 ? "integer" : params[i].kind == DSDN_PARAM_ID ? "hex" : "string");
    }
    for (const struct page_input *input = p->inputs; input && input->name; input++)
        put_parameter(t, input->name, input->in, input->type ? input->type : "string");
    if (strcmp(p->type, JSON) == 0) {
        put_parameter(t, "envelope", "query", "boolean");
        put_parameter(t, "level", "query", "integer");
    }
    dsdn_text_close(t, ']');
}

static void put_content(struct dsdn_text *t, const char *type, const char *schema)
{
    open_key(t, "content", '{');
    open_key(t, type, '{');
    if (strcmp(type, JSON) == 0) {
        dsdn_text_key(t, "schema");
        schema_write(t, schema ? schema : "object");
    } else {
        open_key(t, "schema", '{');
        dsdn_text_member_string(t, "type", "string");
        if (!strstr(type, "text")) dsdn_text_member_string(t, "format", "binary");
        dsdn_text_close(t, '}');
    }
    close_objects(t, 2);
}

static void put_body(struct dsdn_text *t, const struct page *p)
{
    open_key(t, "requestBody", '{');
    dsdn_text_key(t, "required");
    dsdn_text_bool(t, true);
    put_content(t, p->body ? JSON : "application/octet-stream", p->body);
    dsdn_text_close(t, '}');
}

static void put_response(struct dsdn_text *t, const struct page *p, const char *status)
{
    open_key(t, status, '{');
    dsdn_text_member_string(t, "description",
                            *status == '2'           ? p->doc
                            : !strcmp(status, "301") ? "The path names a folder; Location adds the slash"
                            : *status == '3'         ? "The client's copy is current"
                                                     : "The request failed; the body says why");
    if (*status == '2')
        put_content(t, p->type, p->schema);
    else if (*status != '3')
        put_content(t, JSON, p->failure ? p->failure : "Error");
    dsdn_text_close(t, '}');
}

static void put_operation(struct dsdn_text *t, const struct page *p, bool admin, bool needs_token)
{
    char status[8];
    int len;
    open_key(t, strcmp(p->route.method, "POST") == 0 ? "post" : "get", '{');
    dsdn_text_member_string(t, "operationId", p->id);
    dsdn_text_member_string(t, "summary", p->doc);
    if (admin) dsdn_text_member_string(t, "description", "Administrative: only for the server's own host, and not for web pages.");
    if (needs_token) dsdn_text_format(t, ",\"security\":[{\"token\":[]}]");
    put_parameters(t, p);
    if (p->route.body_max) put_body(t, p);
    open_key(t, "responses", '{');
    for (const char *at = p->statuses; sscanf(at, "%7s%n", status, &len) == 1; at += len) put_response(t, p, status);
    close_objects(t, 2);
}

static const struct page *page_at(const struct openapi *api, size_t i)
{
    return i < api->page_cnt ? &api->pages[i] : &own_pages[i - api->page_cnt];
}

static bool describes(const struct page *p, const char *path)
{
    return p->id && strcmp(p->route.path, path) == 0;
}

static void put_paths(struct dsdn_text *t, const struct openapi *api)
{
    const struct dsdn_route *routes = &api->routes[OWN_FIRST - api->page_cnt];
    size_t cnt = api->page_cnt + OWN_CNT;
    open_key(t, "paths", '{');
    for (size_t i = 0; i < cnt; i++) {
        const char *path = routes[i].path;
        size_t first = 0;
        while (first < cnt && !describes(page_at(api, first), path)) first++;
        if (first != i) continue;
        open_key(t, path, '{');
        for (size_t k = i; k < cnt; k++)
            if (describes(page_at(api, k), path)) put_operation(t, page_at(api, k), routes[k].admin, api->needs_token && !routes[k].without_token);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static void put_schemas(struct dsdn_text *t, const struct schema *s)
{
    for (; s && s->name; s++) {
        dsdn_text_key(t, s->name);
        schema_write(t, s->type);
    }
}

static void on_document(void *self, struct dsdn_request *r)
{
    const struct openapi *api = (const void *)((const char *)r->route - offsetof(struct openapi, routes[OWN_FIRST]));
    struct dsdn_text t;
    (void)self;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "openapi", "3.0.3");
    open_key(&t, "info", '{');
    dsdn_text_member_string(&t, "title", api->title);
    dsdn_text_member_string(&t, "version", DSDN_VERSION);
    dsdn_text_member_string(&t, "description",
                            "With ?envelope=true, ?level=0 to 3, or Accept: " JSON "; profile=" DSDN_ENVELOPE_PROFILE
                            ", each JSON response has the schema Envelope instead, and its `details` hold the response that is described here.");
    dsdn_text_close(&t, '}');
    /* The server's URL is relative to this document, so it is right under any path prefix.  A route that needs a token says so itself. */
    dsdn_text_format(&t, ",\"servers\":[{\"url\":\".\"}],\"security\":[]");
    open_key(&t, "components", '{');
    open_key(&t, "schemas", '{');
    put_schemas(&t, common_schemas);
    put_schemas(&t, api->schemas);
    dsdn_text_close(&t, '}');
    if (api->needs_token) dsdn_text_format(&t, ",\"securitySchemes\":{\"token\":{\"type\":\"http\",\"scheme\":\"bearer\"}}");
    dsdn_text_close(&t, '}');
    put_paths(&t, api);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, JSON, &t);
}

/* ---- the page, and the table ---- */

static void on_docs(void *self, struct dsdn_request *r)
{
    bool script = strcmp(r->route->path, "/docs.js") == 0;
    const char *text = script ? openapi_docs_js : openapi_docs_html;
    (void)self;
    dsdn_answer_header(r, "Content-Security-Policy",
                       "default-src 'none'; script-src 'self'; style-src 'unsafe-inline'; connect-src 'self'; img-src data:; "
                       "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    dsdn_answer(r, 200, script ? "text/javascript; charset=utf-8" : "text/html; charset=utf-8", text, strlen(text));
}

struct dsdn_route *openapi_first_routes(struct openapi *api, const char *title, const struct page *pages, size_t cnt,
                                        const struct schema *schemas)
{
    assert(cnt <= OWN_FIRST);
    *api = (struct openapi){.title = title, .pages = pages, .page_cnt = cnt, .schemas = schemas};
    struct dsdn_route *routes = &api->routes[OWN_FIRST - cnt];
    for (size_t i = 0; i < cnt + OWN_CNT; i++) routes[i] = page_at(api, i)->route;
    return routes;
}

struct dsdn_route *openapi_routes(struct openapi *api, const char *title, const struct page *pages, const struct schema *schemas)
{
    size_t cnt = 0;
    while (pages[cnt].route.method) cnt++;
    return openapi_first_routes(api, title, pages, cnt, schemas);
}

#include "services/host/openapi.h"

#include <stdio.h>
#include <string.h>

/* No member is required: /ready and refused claims explain themselves in other members. */
static const char default_schemas[] =
    "{\"Error\":{\"type\":\"object\",\"properties\":{\"code\":{\"type\":\"string\"},\"message\":{\"type\":\"string\"}}}}";

static void open_key(struct dsdn_text *t, const char *key, char bracket)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, bracket);
}

static void close_objects(struct dsdn_text *t, int cnt)
{
    while (cnt--) dsdn_text_close(t, '}');
}

static void put_parameter(struct dsdn_text *t, const char *name, const char *in, const char *type, bool is_id)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    dsdn_text_member_string(t, "in", in);
    dsdn_text_key(t, "required");
    dsdn_text_bool(t, strcmp(in, "path") == 0);
    open_key(t, "schema", '{');
    dsdn_text_member_string(t, "type", type);
    if (is_id) dsdn_text_member_string(t, "pattern", "^[0-9a-fA-F]{64}$");
    close_objects(t, 2);
}

static void put_parameters(struct dsdn_text *t, const struct page *p)
{
    const struct dsdn_param *params = p->route.params;
    char braced[64];
    open_key(t, "parameters", '[');
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && params[i].name; i++) {
        (void)snprintf(braced, sizeof braced, "{%s}", params[i].name);
        bool in_path = strstr(p->route.path, braced);
        put_parameter(t, params[i].name, in_path ? "path" : "query",
                      !in_path && params[i].kind == DSDN_PARAM_U64 ? "integer" : "string", params[i].kind == DSDN_PARAM_ID);
    }
    for (const struct page_input *input = p->inputs; input && input->name; input++)
        put_parameter(t, input->name, input->in, input->type ? input->type : "string", false);
    dsdn_text_close(t, ']');
}

/* Leaves three objects open; the innermost is the schema. */
static void open_content(struct dsdn_text *t, const char *type)
{
    open_key(t, "content", '{');
    open_key(t, type, '{');
    open_key(t, "schema", '{');
}

static void put_content(struct dsdn_text *t, const char *type, const char *schema)
{
    bool json = strcmp(type, "application/json") == 0;
    char reference[64];
    open_content(t, type);
    if (schema) {
        (void)snprintf(reference, sizeof reference, "#/components/schemas/%s", schema);
        dsdn_text_member_string(t, "$ref", reference);
    } else {
        dsdn_text_member_string(t, "type", json ? "object" : "string");
    }
    if (!json && !strstr(type, "text")) dsdn_text_member_string(t, "format", "binary");
    close_objects(t, 3);
}

struct member {
    char name[32], type[16];
    bool required;
};

static bool next_member(const char **at, struct member *m)
{
    int len = 0;
    if (sscanf(*at, " %31[^:]:%15[a-z]%n", m->name, m->type, &len) != 2) return false;
    m->required = (*at)[len] != '?';
    *at += len + !m->required;
    return true;
}

static void put_members(struct dsdn_text *t, const char *members)
{
    struct member m;
    bool any_required = false;
    open_content(t, "application/json");
    dsdn_text_member_string(t, "type", "object");
    open_key(t, "properties", '{');
    for (const char *at = members; next_member(&at, &m);) {
        open_key(t, m.name, '{');
        dsdn_text_member_string(t, "type", m.type);
        dsdn_text_close(t, '}');
        any_required = any_required || m.required;
    }
    dsdn_text_close(t, '}');
    if (any_required) { /* OpenAPI 3.0 forbids an empty list */
        open_key(t, "required", '[');
        for (const char *at = members; next_member(&at, &m);)
            if (m.required) dsdn_text_string(t, m.name);
        dsdn_text_close(t, ']');
    }
    close_objects(t, 3);
}

static void put_body(struct dsdn_text *t, const struct page *p)
{
    open_key(t, "requestBody", '{');
    dsdn_text_key(t, "required");
    dsdn_text_bool(t, true);
    if (p->body)
        put_members(t, p->body);
    else
        put_content(t, "application/octet-stream", NULL);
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
        put_content(t, "application/json", "Error");
    dsdn_text_close(t, '}');
}

static void put_operation(struct dsdn_text *t, const struct page *p)
{
    char status[8];
    int len;
    open_key(t, strcmp(p->route.method, "POST") == 0 ? "post" : "get", '{');
    dsdn_text_member_string(t, "operationId", p->id);
    dsdn_text_member_string(t, "summary", p->doc);
    put_parameters(t, p);
    if (p->route.body_max) put_body(t, p);
    open_key(t, "responses", '{');
    for (const char *at = p->statuses; sscanf(at, "%7s%n", status, &len) == 1; at += len) put_response(t, p, status);
    close_objects(t, 2);
}

static void put_paths(struct dsdn_text *t, const struct page *p)
{
    open_key(t, "paths", '{');
    while (p->route.method) {
        const char *path = p->route.path;
        open_key(t, path, '{');
        for (; p->route.method && strcmp(p->route.path, path) == 0; p++) put_operation(t, p);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

void openapi_answer(const struct openapi *api, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "openapi", "3.0.3");
    open_key(&t, "info", '{');
    dsdn_text_member_string(&t, "title", api->title);
    dsdn_text_member_string(&t, "version", DSDN_VERSION);
    dsdn_text_close(&t, '}');
    /* The server's URL is relative to this document, so it is right under any path prefix.  No route needs authentication. */
    dsdn_text_format(&t, ",\"servers\":[{\"url\":\".\"}],\"security\":[],\"components\":{\"schemas\":");
    const char *schemas = api->schemas ? api->schemas : default_schemas;
    dsdn_text_put(&t, schemas, strlen(schemas));
    dsdn_text_put(&t, "}", 1);
    put_paths(&t, api->pages);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

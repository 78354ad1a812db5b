#include "services/gateway/openapi.h"

#include <string.h>

static void open_key(struct dsdn_text *t, const char *key, char bracket)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, bracket);
}

static void close_objects(struct dsdn_text *t, int cnt)
{
    while (cnt--) dsdn_text_close(t, '}');
}

static void put_parameter(struct dsdn_text *t, const char *name, const char *in, bool is_id)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    dsdn_text_member_string(t, "in", in);
    dsdn_text_key(t, "required");
    dsdn_text_bool(t, strcmp(in, "path") == 0);
    open_key(t, "schema", '{');
    dsdn_text_member_string(t, "type", "string");
    if (is_id) dsdn_text_member_string(t, "pattern", "^[0-9a-fA-F]{64}$");
    close_objects(t, 2);
}

static void put_parameters(struct dsdn_text *t, const struct page *p)
{
    const struct dsdn_param *params = p->route.params;
    open_key(t, "parameters", '[');
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && params[i].name; i++)
        put_parameter(t, params[i].name, strstr(p->route.path, params[i].name) ? "path" : "query",
                      params[i].kind == DSDN_PARAM_ID);
    for (const struct page_input *input = p->inputs; input && input->name; input++)
        put_parameter(t, input->name, input->in, false);
    dsdn_text_close(t, ']');
}

static void put_content(struct dsdn_text *t, const char *type, bool is_error)
{
    bool json = strcmp(type, "application/json") == 0;
    open_key(t, "content", '{');
    open_key(t, type, '{');
    open_key(t, "schema", '{');
    if (is_error)
        dsdn_text_member_string(t, "$ref", "#/components/schemas/Error");
    else
        dsdn_text_member_string(t, "type", json ? "object" : "string");
    if (!json && !strstr(type, "text")) dsdn_text_member_string(t, "format", "binary");
    close_objects(t, 3);
}

static void put_response(struct dsdn_text *t, const struct page *p, const char *status)
{
    open_key(t, status, '{');
    dsdn_text_member_string(t, "description",
                            *status == '2'   ? p->doc
                            : *status == '3' ? "The client's copy is current"
                                             : "The request failed; the body says why");
    if (*status != '3') put_content(t, *status == '2' ? p->type : "application/json", *status != '2');
    dsdn_text_close(t, '}');
}

static void put_page(struct dsdn_text *t, const struct page *p)
{
    char status[4] = "";
    open_key(t, p->route.path, '{');
    open_key(t, strcmp(p->route.method, "POST") == 0 ? "post" : "get", '{');
    dsdn_text_member_string(t, "operationId", p->id);
    dsdn_text_member_string(t, "summary", p->doc);
    put_parameters(t, p);
    if (p->route.body_max) {
        open_key(t, "requestBody", '{');
        dsdn_text_key(t, "required");
        dsdn_text_bool(t, true);
        put_content(t, "application/octet-stream", false);
        dsdn_text_close(t, '}');
    }
    open_key(t, "responses", '{');
    for (const char *at = p->statuses; strlen(at) >= 3; at += at[3] ? 4 : 3) {
        memcpy(status, at, 3);
        put_response(t, p, status);
    }
    close_objects(t, 3);
}

/* No member is required: /ready and refused claims explain themselves in other members. */
static void put_error_schema(struct dsdn_text *t)
{
    static const char *const members[] = {"code", "message"};
    open_key(t, "components", '{');
    open_key(t, "schemas", '{');
    open_key(t, "Error", '{');
    dsdn_text_member_string(t, "type", "object");
    open_key(t, "properties", '{');
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        open_key(t, members[i], '{');
        dsdn_text_member_string(t, "type", "string");
        dsdn_text_close(t, '}');
    }
    close_objects(t, 4);
}

void openapi_write(const struct page *pages, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "openapi", "3.0.3");
    open_key(t, "info", '{');
    dsdn_text_member_string(t, "title", "dsdn-ingress");
    dsdn_text_member_string(t, "version", DSDN_VERSION);
    dsdn_text_close(t, '}');
    open_key(t, "servers", '['); /* relative to this document, so right under any path prefix */
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "url", ".");
    dsdn_text_close(t, '}');
    dsdn_text_close(t, ']');
    open_key(t, "security", '['); /* no route needs authentication */
    dsdn_text_close(t, ']');
    put_error_schema(t);
    open_key(t, "paths", '{');
    for (const struct page *p = pages; p->route.method; p++) put_page(t, p);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

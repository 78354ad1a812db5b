/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_answer_text --wrap=dsdn_answer_header
   --wrap=dsdn_answer */
/* /openapi.json and /docs, for a small table of routes. */
#include "tests/services/stubs.h"

#include "services/host/openapi.h"

#include <jansson.h>

extern const char openapi_docs_html[], openapi_docs_js[];

static const struct page_input inputs[] = {
    {"Range", "header", NULL}, {"at", "query", "integer"}, {NULL, NULL, NULL}};
static const struct schema schemas[] = {{"Flag", "boolean"}, {NULL, NULL}};
static const struct page pages[] = {
    {{.method = "PUT", .path = "/a/{id}"}, .id = NULL},
    {{.method = "*",
      .path = "/a/{id}",
      .params =
          {{"id", DSDN_PARAM_ID}, {"a", DSDN_PARAM_U64}, {"b", DSDN_PARAM_TEXT}, {"c", DSDN_PARAM_REST}}},
     "getA",
     "Reads",
     .type = "image/png",
     .statuses = "206 301 304 404",
     .inputs = inputs},
    {{.method = "GET", .path = "/hidden"}, .id = NULL},
    {{.method = "POST", .path = "/b", .body_max = 1}, "postB", "Uploads", PAGE_JSON(NULL)},
    {{.method = "POST", .path = "/a/{id}", .body_max = 1, .admin = true},
     "postA",
     "Writes",
     PAGE_JSON("number"),
     .failure = "Flag",
     .body = "boolean"},
    {.id = NULL}};
static struct openapi api;
static struct dsdn_route *routes;
static const void *page;

STUB_VOID(dsdn_answer_text, (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *t),
          called("%s", t->bytes), dsdn_text_free(t))
STUB_VOID(dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value),
          called("%s: %s", name, value))
STUB_VOID(dsdn_answer,
          (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len),
          called("%u %s", status, type), assert_int_equal(len, strlen(page = bytes)))

static int set_up(void **unused)
{
    routes = openapi_routes(&api, "example", pages, schemas);
    return 0;
}

static int tear_down(void **unused)
{
    return 0;
}

static const char *get(const char *path)
{
    const struct dsdn_route *route = routes;
    while (strcmp(route->path, path) != 0) route++;
    assert_true(route->any_phase);
    *calls = 0;
    route->answer(NULL, &(struct dsdn_request){.route = route});
    return calls;
}

static void each_path_is_described_once(void **unused)
{
    static const char *const parts[] = {
        "{'openapi':'3.0.3','info':{'title':'example',",
        "'servers':[{'url':'.'}],'security':[],'components':{'schemas':{'Error':{",
        "'Flag':{'type':'boolean'}}},'paths':{'/a/{id}':{'get':{'operationId':'getA','summary':'Reads',",
        "'Reads','parameters':[{'name':'id','in':'path','required':true,'schema':{'type':'string',",
        "{'name':'a','in':'query','required':false,'schema':{'type':'integer'",
        "{'name':'b','in':'query','required':false,'schema':{'type':'string'}},{'name':'c',",
        "{'name':'Range','in':'header','required':false,'schema':{'type':'string'}}",
        "{'name':'at','in':'query','required':false,'schema':{'type':'integer'",
        "],'responses':{'206':{'description':'Reads','content':{'image/png':{",
        "{'type':'string','format':'binary'}}}},'301':{'description':'The path names a folder",
        "current'},'404':{'description':'The request failed",
        "schemas/Error'}}}}}},'post':{'operationId':'postA','summary':'Writes','description':'Admin",
        "'requestBody':{'required':true,'content':{'application/json':{'schema':{'type':'boolean'}",
        "'Writes','content':{'application/json':{'schema':{'type':'number'",
        "schemas/Flag'",
        "'requestBody':{'required':true,'content':{'application/octet-stream':",
        "'Uploads','content':{'application/json':{'schema':{'type':'object'",
        "{'text/html':{'schema':{'type':'string'}}}"};
    json_t *document = json_loads(get("/openapi.json"), JSON_REJECT_DUPLICATES, NULL);
    assert_int_equal(json_object_size(json_object_get(document, "paths")), 5);
    json_decref(document);
    for (size_t i = 0; i < COUNT(parts); i++) assert_has(calls, "%s", parts[i]);
    openapi_routes(&api, "example", pages, NULL)[4].admin = false;
    assert_lacks(get("/openapi.json"), "Administrative");
}

static void the_page_runs_only_its_own_script(void **unused)
{
    assert_has(get("/docs"), "Content-Security-Policy: default-src 'none'; script-src 'self';");
    assert_has(calls, "X-Content-Type-Options: nosniff 200 text/html");
    assert_ptr_equal(page, openapi_docs_html);
    assert_has(get("/docs.js"), "200 text/javascript");
    assert_ptr_equal(page, openapi_docs_js);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_path_is_described_once),
        TEST(the_page_runs_only_its_own_script),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

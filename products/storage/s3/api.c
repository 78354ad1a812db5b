/* api.c: takes a request from its head to the start of its operation. */
#include "products/storage/s3/call.h"

#include "net/clock.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { SMALL_BODY_MAX = 64 << 10, FORM_MAX = 32 << 10, ANSWER_MAX = 64 << 20 };

static int pass_to_sts(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    struct dsdn_pair params[2 * S3_PARAMS_MAX];
    size_t cnt = 0;
    if (t->body.len && !s3_form_parse((char *)t->body.bytes, params, S3_PARAMS_MAX, &cnt))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The form is malformed.");
    for (size_t i = 0; i < c->request->param_cnt; i++) params[cnt++] = c->request->params[i];
    o->sts(o->self, task_detach(t), params, cnt);
    return DSDN_OK;
}

static bool is_for_sts(const struct s3_request *r)
{
    return !r->bucket && (!strcmp(r->method, "POST") || (!strcmp(r->method, "GET") && s3_param(r, "Action")));
}

static int start_operation(struct task *t)
{
    struct call *c = call_of(t);
    c->permission.started = true;
    int rc = c->permission.provisional ? call_permit_operation(c) : DSDN_OK;
    return rc ? rc : c->operation->start(t);
}

static int check_body(struct task *t)
{
    struct call *c = call_of(t);
    if (s3_body_whole(&c->body, t->body.bytes, &t->body.len, &c->failure)) return TASK_REFUSED;
    return task_then(t, start_operation);
}

static int prepare(struct task *t)
{
    struct call *c = call_of(t);
    const struct operation *op = c->operation;
    int rc = call_permit_operation(c);
    if (rc || (rc = call_check_encryption(c)) || (rc = call_check_headers(c))) return rc;
    if (!op->without_bucket && (rc = call_check_acl(c))) return rc;
    if (c->bucket) c->created_ms = bucket_settings(c->bucket)->created_ms;
    if (op->body == BODY_NONE) return task_collect(t, 0, start_operation);
    if (s3_body_init(&c->body, c->request, &c->caller, op->body == BODY_COMPLETE ? S3_BODY_OBJECT_CHECKSUM : 0, &c->failure)) return TASK_REFUSED;
    if (op->body == BODY_OBJECT) return task_then(t, start_operation);
    return task_collect(t, op->body == BODY_XML ? SMALL_BODY_MAX : S3_XML_MAX, check_body);
}

int call_admit(struct call *c)
{
    if (c->caller.anonymous) return call_admit_anonymous(c) ? TASK_REFUSED : task_then(&c->task, prepare);
    /* One form can upload to many paths. */
    const char *shared = c->form ? s3_form_field(c->form, "policy") : c->caller.presigned ? c->request->path : NULL;
    if (!task_admit(&c->task, &c->caller.key, shared))
        return CALL_REFUSE(c, S3_SLOW_DOWN, "This access key or URL may have %d requests in progress.", TASK_SHARE);
    return task_then(&c->task, prepare);
}

static int refuse_unsigned_write(struct task *t)
{
    struct call *c = call_of(t);
    const char *name = c->request->bucket;
    int rc = name && rules_were_public(&c->api->rules, name) ? call_open(c, name, &c->bucket) : DSDN_OK;
    return rc ? rc : CALL_REFUSE(c, S3_ACCESS_DENIED, "Access Denied. A write needs a signature, whatever a policy allows.");
}

static int authenticate(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    bool allowed;
    int rc = call_allow_origin(c, &allowed);
    if (rc) return rc;
    if (s3_authenticate(c->request, o->keys(o->self), &c->api->key_cache, clock_time() / 1000, &c->caller, &c->failure)) return TASK_REFUSED;
    c->authenticated = !c->caller.anonymous;
    rc = call_route(c);
    bool posts = !rc && c->operation->start == op_post_object; /* its signature is in the body */
    if (c->caller.anonymous && !call_reads(c) && !posts) return task_then(t, refuse_unsigned_write);
    if (rc) return rc;
    t->name = c->operation->name;
    c->api->counts[c->operation - s3_operations]++;
    return posts ? task_then(t, op_post_object) : call_admit(c);
}

static int start(struct task *t)
{
    struct call *c = call_of(t);
    const struct dsdn_http_head *head = dsdn_request_head(t->request);
    if (!head) return call_no_memory(c);
    call_header(c, "x-amz-request-id", c->id);
    if (s3_request_parse(head, t->tasks->options.domains, &c->request, &c->failure)) return TASK_REFUSED;
    if (!strcmp(c->request->method, "OPTIONS")) return task_collect(t, 0, op_preflight);
    if (!is_for_sts(c->request)) return task_then(t, authenticate);
    if (!t->tasks->options.sts) return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "This gateway does not issue temporary credentials.");
    return task_collect(t, FORM_MAX, pass_to_sts);
}

static bool on_begin(void *self, struct dsdn_request *r)
{
    struct s3_api *api = self;
    struct call *c = calloc(1, sizeof *c);
    if (!c) {
        dsdn_answer(r, 503, NULL, "", 0);
        return true;
    }
    c->api = api;
    c->task.name = "request";
    snprintf(c->id, sizeof c->id, "%016" PRIX64, api->next_id++);
    dsdn_text_init(&c->out, ANSWER_MAX, 0);
    dsdn_text_init(&c->tags, ANSWER_MAX, 0);
    dsdn_text_init(&c->prefixes, ANSWER_MAX, 0);
    return task_begin(&c->task, &api->tasks, &s3_protocol, r, start);
}

const struct dsdn_route s3_api_routes[2] = {
    {.method = "*", .path = "*", .begin = on_begin, .take = task_take, .answer = task_end_of_body, .body_max = SIZE_MAX},
    {.method = NULL},
};

int s3_api_new(const struct s3_api_options *options, struct s3_api **out, struct dsdn_error *error)
{
    struct s3_api *api = calloc(1, sizeof *api);
    if (!api) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the S3 API");
    struct s3_api_options *o = &api->tasks.options;
    *o = *options;
    if (!o->wait_ms) o->wait_ms = 50000;
    if (!o->wait_log_ms) o->wait_log_ms = 300000;
    TAILQ_INIT(&api->tasks.waiting);
    randombytes_buf(api->tasks.hash_key, sizeof api->tasks.hash_key);
    randombytes_buf(&api->next_id, sizeof api->next_id);
    *out = api;
    return DSDN_OK;
}

void s3_api_free(struct s3_api *api)
{
    if (!api) return;
    rules_cache_free(&api->rules);
    sodium_memzero(&api->key_cache, sizeof api->key_cache);
    free(api);
}

struct tasks *s3_api_tasks(struct s3_api *api)
{
    return &api->tasks;
}

void s3_api_wake(struct s3_api *api)
{
    tasks_wake(&api->tasks);
}

struct s3_api_stats s3_api_stats(const struct s3_api *api)
{
    return api->tasks.stats;
}

void s3_api_operations(const struct s3_api *api, void (*each)(void *self, const char *name, uint64_t cnt), void *self)
{
    for (size_t i = 0; s3_operations[i].name; i++) each(self, s3_operations[i].name, api->counts[i]);
}

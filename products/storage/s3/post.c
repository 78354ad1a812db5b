/* post.c: uploads by POST form.  Once its fields are read and its policy holds, the request is replaced by
 * the PutObject that it stands for, which then streams the file. */
#include "products/storage/s3/call.h"

#include "net/clock.h"

#include <stdlib.h>

enum { URL_MAX = 4 * S3_FORM_HEAD_MAX, OWN_HEADERS_MAX = 5 };
_Static_assert((int)S3_FORM_DELIMITER_MAX <= (int)TASK_FILTER_SLACK, "s3_form_decode has its room");

/* Fields and headers that must not become headers of the PutObject. */
static const char form_only[] =
    "key bucket policy signature awsaccesskeyid success_action_* redirect tagging x-ignore-* authorization host "
    "referer user-agent content-length transfer-encoding x-amz-content-sha256 x-amz-decoded-content-length";

static const char *field(const struct call *c, const char *name)
{
    const char *value = s3_form_field(c->form, name);
    return value && *value ? value : NULL;
}

/* ---- the answer ---- */

static void put_encoded(struct dsdn_text *out, const char *text, bool keep_slash)
{
    s3_url_encode(out, text, strlen(text), keep_slash);
}

static void write_redirect(const struct call *c, const char *target, struct dsdn_text *url)
{
    size_t len = strcspn(target, "#");
    dsdn_text_format(url, "%.*s%cbucket=%s&key=", (int)len, target, memchr(target, '?', len) ? '&' : '?',
                     c->request->bucket);
    put_encoded(url, c->request->key, false);
    dsdn_text_format(url, "&etag=%%22%s%%22%s", c->etag, target + len);
}

static int answer_created(struct call *c, const char *url)
{
    dsdn_text_format(&c->out, S3_XML_DECLARATION "<PostResponse>");
    s3_xml_string(&c->out, "Location", url);
    s3_xml_string(&c->out, "Bucket", c->request->bucket);
    s3_xml_string(&c->out, "Key", c->request->key);
    s3_xml_etag(&c->out, c->etag);
    s3_xml_close(&c->out, "PostResponse");
    return c->out.failed ? call_no_memory(c)
                         : task_answer(&c->task, 201, S3_XML_TYPE, c->out.bytes, c->out.len);
}

static int answer_at(struct call *c, const char *url, bool redirects)
{
    const char *status = field(c, "success_action_status");
    call_header(c, "Location", url);
    if (redirects) return task_answer(&c->task, 303, NULL, NULL, 0);
    if (status && !strcmp(status, "201")) return answer_created(c, url);
    return status && !strcmp(status, "200") ? answer_200(&c->task) : answer_204(&c->task);
}

/* As in S3, a status or a URL that is not valid counts as none. */
int call_answer_form(struct call *c)
{
    const char *target = field(c, "success_action_redirect");
    struct dsdn_text url;
    if (!target) target = field(c, "redirect");
    bool redirects = target && name_listed_any_case("http://* https://*", target);
    dsdn_text_init(&url, URL_MAX, 0);
    if (redirects)
        write_redirect(c, target, &url);
    else
        call_write_url(c, &url);
    int rc = url.failed ? call_no_memory(c) : answer_at(c, url.bytes, redirects);
    dsdn_text_free(&url);
    return rc;
}

/* ---- the request ---- */

/* *tags is as in x-amz-tagging, or NULL. */
static int read_tags(struct call *c, const char **tags)
{
    const char *xml = field(c, "tagging");
    *tags = NULL;
    if (!xml) return DSDN_OK;
    if (s3_xml_parse(xml, strlen(xml), "Tagging", &c->document, &c->failure) ||
        call_check_elements(c, c->document))
        return TASK_REFUSED;
    return call_read_tags(c, s3_xml_child(c->document, "TagSet"), tags);
}

static size_t list_headers(const struct call *c, const char *tags, struct dsdn_pair *headers)
{
    const struct dsdn_pair own[OWN_HEADERS_MAX] = {
        {"transfer-encoding", "chunked"}, /* the file's size is not known */
        {"x-amz-tagging", tags},
        {"host", s3_header(c->request, "host")},
        {"referer", s3_header(c->request, "referer")},
        {"user-agent", s3_header(c->request, "user-agent")}};
    size_t cnt = 0;
    for (size_t i = 0; i < OWN_HEADERS_MAX; i++)
        if (own[i].value) headers[cnt++] = own[i];
    for (const struct dsdn_pair *f = c->form->fields; f < c->form->fields + c->form->field_cnt; f++)
        if (!name_listed(form_only, f->name))
            headers[cnt++] =
                (struct dsdn_pair){strcmp(f->name, "acl") != 0 ? f->name : "x-amz-acl", f->value};
    return cnt;
}

static int become_put(struct call *c, const char *key)
{
    struct dsdn_pair headers[S3_FORM_FIELDS_MAX + OWN_HEADERS_MAX];
    struct s3_request *put;
    const char *tags;
    int rc = read_tags(c, &tags);
    if (rc) return rc;
    if (!c->request->virtual_host) {
        dsdn_text_put(&c->out, "/", 1);
        put_encoded(&c->out, c->request->bucket, false);
    }
    dsdn_text_put(&c->out, "/", 1);
    put_encoded(&c->out, key, true);
    if (c->out.failed) return call_no_memory(c);
    const struct dsdn_http_head head = {.method = "PUT",
                                        .target = c->out.bytes,
                                        .fields = headers,
                                        .field_cnt = list_headers(c, tags, headers)};
    if (s3_request_parse(&head, c->task.tasks->options.domains, &put, &c->failure)) return TASK_REFUSED;
    dsdn_text_clear(&c->out);
    free(c->request);
    c->request = put;
    if ((rc = call_route(c))) return rc;
    return c->operation->copies ? CALL_REFUSE(c, S3_INVALID_ARGUMENT, "A form cannot copy an object.")
                                : DSDN_OK;
}

static int read_form(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    struct s3_form *form = c->form = malloc(sizeof *form);
    if (!form) return call_no_memory(c);
    if (s3_form_read(form, s3_header(c->request, "content-type"),
                     (struct dsdn_view){t->body.bytes, t->body.len}, &c->failure))
        return TASK_REFUSED;
    const char *key = field(c, "key");
    if (!key)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The form needs a field named key, before the file.");
    if (s3_authenticate_form(form->fields, form->field_cnt, o->keys(o->self), clock_time() / 1000, &c->caller,
                             &c->failure) ||
        s3_form_check_policy(form, c->request->bucket, clock_time(), &c->failure))
        return TASK_REFUSED;
    c->authenticated = true;
    t->body.len -= form->head_len;
    memmove(t->body.bytes, t->body.bytes + form->head_len, t->body.len);
    int rc = become_put(c, key);
    return rc ? rc : call_admit(c);
}

int op_post_object(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_check_headers(c);
    if (rc) return rc;
    if (!s3_is_form(s3_header(c->request, "content-type")))
        return CALL_REFUSE(c, S3_NOT_IMPLEMENTED,
                           "A POST to a bucket must be multipart/form-data, or have the parameter delete.");
    if (s3_header(c->request, "x-amz-acl") || s3_header(c->request, ENCRYPTION_HEADER))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT,
                           "A form takes its ACL and its encryption from its fields, not from headers.");
    return task_peek(t, S3_FORM_HEAD_MAX, read_form);
}

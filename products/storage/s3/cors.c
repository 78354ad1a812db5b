/* cors.c: a bucket's CORS rules, which are stored as their XML document, and the headers that follow from them. */
#include "products/storage/s3/call.h"

#include <strings.h>

enum { RULES_MAX = 100, EXPOSED_MAX = 8 << 10 };
#define ROOT "CORSConfiguration"

/* ---- the configuration ---- */

static int check_field(struct call *c, const struct s3_xml *field)
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};
    const char *name = field->name, *star = strchr(field->text, '*');
    uint64_t seconds;
    if (!strcmp(name, "AllowedMethod")) {
        for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
            if (!strcmp(field->text, methods[i])) return DSDN_OK;
        return CALL_REFUSE(c, S3_INVALID_REQUEST, "An allowed method must be GET, HEAD, PUT, POST or DELETE.");
    }
    if (!strcmp(name, "AllowedOrigin") || !strcmp(name, "AllowedHeader"))
        return star && strchr(star + 1, '*') ? CALL_REFUSE(c, S3_INVALID_REQUEST, "%s can have at most one wildcard.", name) : DSDN_OK;
    if (!strcmp(name, "ExposeHeader") || !strcmp(name, "ID")) return DSDN_OK;
    return !strcmp(name, "MaxAgeSeconds") && parse_number(field->text, &seconds) ? DSDN_OK : call_refuse(c, S3_MALFORMED_XML);
}

/* Checks a document and writes it to c->out, without the end of its root. */
static int write_rules(struct call *c, const struct s3_xml *document)
{
    unsigned cnt = 0;
    dsdn_text_clear(&c->out);
    s3_xml_begin(&c->out, ROOT);
    for (const struct s3_xml *rule = s3_xml_child(document, "CORSRule"); rule; rule = s3_xml_next(rule), cnt++) {
        if (!s3_xml_child(rule, "AllowedMethod") || !s3_xml_child(rule, "AllowedOrigin")) return call_refuse(c, S3_MALFORMED_XML);
        s3_xml_open(&c->out, "CORSRule");
        for (const struct s3_xml *field = rule->child; field; field = field->next) {
            if (check_field(c, field)) return TASK_REFUSED;
            s3_xml_string(&c->out, field->name, field->text);
        }
        s3_xml_close(&c->out, "CORSRule");
    }
    return cnt && cnt <= RULES_MAX ? DSDN_OK : CALL_REFUSE(c, S3_MALFORMED_XML, "There must be 1 to %d rules.", RULES_MAX);
}

int op_get_cors(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    return !rules->cors || write_rules(c, rules->cors) ? call_refuse(c, S3_NO_SUCH_CORS) : call_send_xml(c, ROOT);
}

int op_put_cors(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_parse(c, ROOT);
    if (rc || (rc = write_rules(c, c->document))) return rc;
    s3_xml_close(&c->out, ROOT);
    if (c->out.failed) return call_no_memory(c);
    return c->out.len > S3_CORS_MAX ? call_refuse(c, S3_MESSAGE_TOO_LONG) : call_put_setting(c, S3_SETTING_CORS, c->out.bytes, answer_200);
}

int op_delete_cors(struct task *t)
{
    return call_put_setting(call_of(t), S3_SETTING_CORS, NULL, answer_204);
}

/* ---- requests from web pages ---- */

/* The first field of that name that matches `text`, in any case. */
static const struct s3_xml *find_match(const struct s3_xml *rule, const char *name, const char *text, size_t len)
{
    for (const struct s3_xml *x = s3_xml_child(rule, name); x; x = s3_xml_next(x)) {
        size_t head = strcspn(x->text, "*"), tail = x->text[head] ? strlen(x->text + head + 1) : 0;
        if (x->text[head] ? len < head + tail : len != head) continue;
        if (!strncasecmp(text, x->text, head) && (!tail || !strncasecmp(text + len - tail, x->text + head + 1, tail))) return x;
    }
    return NULL;
}

static bool allows_headers(const struct s3_xml *rule, const char *list)
{
    unsigned cnt = 0;
    for (const char *at = list; at && *(at += strspn(at, " \t,")); at += strcspn(at, " \t,"))
        if (++cnt > 64 || !find_match(rule, "AllowedHeader", at, strcspn(at, " \t,"))) return false;
    return true;
}

static void give_list(struct call *c, const char *header, const struct s3_xml *rule, const char *name)
{
    struct dsdn_text list;
    dsdn_text_init(&list, EXPOSED_MAX, 0);
    for (const struct s3_xml *x = s3_xml_child(rule, name); x; x = s3_xml_next(x)) dsdn_text_format(&list, "%s%s", list.len ? ", " : "", x->text);
    if (list.len && !list.failed) call_header(c, header, list.bytes);
    dsdn_text_free(&list);
}

static bool apply(struct call *c, const struct s3_xml *rule, const char *origin)
{
    const struct s3_request *r = c->request;
    bool preflight = !strcmp(r->method, "OPTIONS");
    const char *announced = s3_header(r, "access-control-request-method"), *method = announced ? announced : r->method;
    const char *headers = preflight ? s3_header(r, "access-control-request-headers") : NULL;
    const struct s3_xml *allowed = find_match(rule, "AllowedOrigin", origin, strlen(origin));
    if (!allowed || !find_match(rule, "AllowedMethod", method, strlen(method)) || !allows_headers(rule, headers)) return false;
    bool any = !strcmp(allowed->text, "*");
    call_header(c, "Access-Control-Allow-Origin", any ? "*" : origin);
    if (!any) call_header(c, "Access-Control-Allow-Credentials", "true");
    if (headers) call_header(c, "Access-Control-Allow-Headers", headers);
    give_list(c, "Access-Control-Allow-Methods", rule, "AllowedMethod");
    give_list(c, "Access-Control-Expose-Headers", rule, "ExposeHeader");
    give_list(c, "Access-Control-Max-Age", rule, "MaxAgeSeconds");
    call_header(c, "Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    c->varies = true;
    return true;
}

/* This runs before authentication, so a bucket that is missing or fails looks like one without rules. */
int call_allow_origin(struct call *c, bool *allowed)
{
    const char *origin = s3_header(c->request, "origin");
    const struct s3_rules *rules;
    *allowed = false;
    if (!origin || !c->request->bucket) return DSDN_OK;
    int rc = call_open(c, c->request->bucket, &c->bucket);
    if (rc || (rc = call_rules(c, c->bucket, &rules))) return rc == DSDN_E_AGAIN ? rc : DSDN_OK;
    for (const struct s3_xml *rule = s3_xml_child(rules->cors, "CORSRule"); rule && !*allowed; rule = s3_xml_next(rule))
        *allowed = apply(c, rule, origin);
    return DSDN_OK;
}

void call_vary_origin(struct call *c)
{
    const struct s3_rules *rules;
    if (!c->varies && !call_rules(c, c->bucket, &rules) && rules->cors) call_header(c, "Vary", "Origin");
}

int op_preflight(struct task *t)
{
    struct call *c = call_of(t);
    bool allowed;
    if (!s3_header(c->request, "origin") || !s3_header(c->request, "access-control-request-method"))
        return CALL_REFUSE(c, S3_BAD_REQUEST, "OPTIONS needs the headers Origin and Access-Control-Request-Method.");
    int rc = call_allow_origin(c, &allowed);
    if (rc) return rc;
    return allowed ? answer_200(t) : call_refuse(c, S3_ACCESS_FORBIDDEN);
}

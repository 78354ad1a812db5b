/* screen.c: compares a request with what its operation handles (route.c), so that no part of it is dropped
 * silently. */
#include "products/storage/s3/call.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

enum { NAME_SHOWN_MAX = 64, ELEMENT_PATH_CAP = 96 };

/* Headers that ask for something.  The others belong to HTTP, browsers and proxies. */
static const char significant_headers[] =
    "x-amz-* if if-* range content-range digest content-digest repr-digest x-http-method-override "
    "x-minio-* x-rgw-* x-oss-* x-goog-if-* cf-copy-* x-delete-*";
/* A read changes nothing, so it is refused only for what would make its answer misleading. */
static const char refused_in_reads[] =
    "if-match x-minio-extract x-amz-server-side-encryption-* x-amz-copy-source-server-side-encryption-* "
    "x-amz-object-lock-* x-amz-write-offset-bytes";
static const char version_2_params[] = "AWSAccessKeyId Expires Signature content-md5 content-type";

static bool has_name(const char *list, const char *name, int (*compare)(const char *, const char *, size_t))
{
    size_t name_len = strlen(name), len;
    for (const char *at = list; at && *(at += strspn(at, " ,")); at += len) {
        len = strcspn(at, " ,");
        if (at[len - 1] == '*' ? !compare(at, name, len - 1) : len == name_len && !compare(at, name, len))
            return true;
    }
    return false;
}

bool name_listed(const char *list, const char *name)
{
    return has_name(list, name, strncmp);
}

bool name_listed_any_case(const char *tolerated, const char *name)
{
    return has_name(tolerated, name, strncasecmp);
}

void answer_ignored(struct dsdn_request *r, const char *name)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 4 * (size_t)NAME_SHOWN_MAX, 0);
    s3_url_encode(&text, name, strnlen(name, NAME_SHOWN_MAX), false);
    if (text.len && !text.failed) dsdn_answer_header(r, "x-dsdn-ignored", text.bytes);
    dsdn_text_free(&text);
}

int call_ignore(struct call *c, const char *name)
{
    if (!c->ignores) answer_ignored(c->task.request, name);
    c->ignores = true;
    return DSDN_OK;
}

int call_decline(struct call *c, enum s3_code code, const char *name, const char *why)
{
    if (name_listed_any_case(c->task.tasks->options.tolerated, name)) return call_ignore(c, name);
    return CALL_REFUSE(c, code, "%s To have %.*s ignored, start dsdn-s3 with --tolerate %.*s.", why,
                       NAME_SHOWN_MAX, name, NAME_SHOWN_MAX, name);
}

static int decline_unhandled(struct call *c, const char *kind, const char *name)
{
    char why[sizeof c->failure.message / 2];
    snprintf(why, sizeof why, "%s with the %s \"%.*s\" is not implemented.", c->operation->name, kind,
             NAME_SHOWN_MAX, name);
    return call_decline(c, S3_NOT_IMPLEMENTED, name, why);
}

/* ---- query parameters ---- */

static bool handles_param(const struct call *c, const char *name)
{
    const struct operation *op = c->operation;
    if (name_listed(op->subresource, name) || name_listed(op->params, name) || !strcmp(name, "x-id"))
        return true;
    if (!strncasecmp(name, "x-amz-", strlen("x-amz-"))) return true; /* it counts as a header */
    return s3_param(c->request, "AWSAccessKeyId") && name_listed(version_2_params, name);
}

/* A parameter without a value is taken for a subresource, which selects another operation.  It can never be
 * tolerated. */
int call_check_params(struct call *c)
{
    const struct s3_request *r = c->request;
    for (const struct dsdn_pair *p = r->params; p < r->params + r->param_cnt; p++) {
        if (c->caller.anonymous && name_listed("response-*", p->name))
            return CALL_REFUSE(c, S3_INVALID_REQUEST, "Only a signed request can override the headers of its answer.");
        if (handles_param(c, p->name)) continue;
        /* Web pages append ?123 to get past caches. */
        bool selects = !*p->value && !(c->caller.anonymous && r->key && strpbrk(p->name, "0123456789"));
        if (!call_reads(c) || selects || has_name(refused_in_reads, p->name, strncasecmp))
            return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "%s with the parameter \"%.*s\" is not implemented.",
                               r->method, NAME_SHOWN_MAX, p->name);
        call_ignore(c, p->name);
    }
    return DSDN_OK;
}

/* ---- headers ---- */

/* Headers that can be obeyed only with one value, in any case. */
static const struct {
    const char *name, *value;
    enum s3_code code;
    const char *why;
} fixed_values[] = {
    {"x-amz-bucket-namespace", "global", S3_NOT_IMPLEMENTED, "The only bucket namespace is global."},
    {"x-amz-meta-snowball-auto-extract", "false", S3_NOT_IMPLEMENTED,
     "The gateway does not extract archives. Upload each file."},
    {"x-amz-confirm-remove-self-bucket-access", "false", S3_NOT_IMPLEMENTED,
     "The owner can always replace the policy."},
    {"x-amz-storage-class", "STANDARD", S3_INVALID_STORAGE_CLASS, "The only storage class is STANDARD."},
    {"x-amz-transition-default-minimum-object-size", "all_storage_classes_128K", S3_NOT_IMPLEMENTED,
     "Transitions are not implemented."},
};

/* 0 if the request does not announce it. */
static uint64_t payload_size(const struct s3_request *r)
{
    uint64_t size = 0;
    const char *decoded = s3_header(r, "x-amz-decoded-content-length");
    return parse_number(decoded ? decoded : s3_header(r, "content-length"), &size) ? size : 0;
}

static bool is_whole_payload(const struct s3_request *r, const char *range)
{
    char whole[64];
    snprintf(whole, sizeof whole, "bytes 0-%" PRIu64 "/%" PRIu64, payload_size(r) - 1, payload_size(r));
    return !strcmp(range, whole);
}

static int check_value(struct call *c, const char *name, const char *value)
{
    uint64_t seconds;
    for (size_t i = 0; i < sizeof fixed_values / sizeof *fixed_values; i++)
        if (!strcmp(name, fixed_values[i].name) && strcasecmp(value, fixed_values[i].value) != 0)
            return call_decline(c, fixed_values[i].code, name, fixed_values[i].why);
    if (!strcmp(name, "x-amz-bucket-object-lock-enabled") && strcasecmp(value, "false") != 0 &&
        (c->operation->start != op_create_bucket || strcasecmp(value, "true") != 0))
        return decline_unhandled(c, "header", name);
    if (name_listed("x-amz-expected-bucket-owner x-amz-source-expected-bucket-owner", name) &&
        strcmp(value, c->task.tasks->options.owner) != 0)
        return call_decline(c, S3_ACCESS_DENIED, name,
                            "The bucket has another owner. ListBuckets shows the owner's ID.");
    if (!strcmp(name, "content-range") && !is_whole_payload(c->request, value))
        return call_decline(c, S3_NOT_IMPLEMENTED, name,
                            "A range of an object cannot be written. Upload the whole object.");
    if (!name_listed("x-amz-meta-*", name) && strstr(name, "modified-since") &&
        !s3_date_parse(value, &seconds))
        return call_reads(c) ? call_ignore(c, name)
                             : call_decline(c, S3_INVALID_ARGUMENT, name,
                                            "A date must have the form Sun, 06 Nov 1994 08:49:37 GMT.");
    return DSDN_OK;
}

/* Clients copy headers from an answer or from a related request into one where they cannot mean anything. */
static bool is_carried_over(const struct call *c, const char *name)
{
    const struct operation *op = c->operation;
    if (name_listed("x-amz-request-id x-amz-tagging-count x-amz-mp-parts-count x-amz-missing-meta", name))
        return true;
    if (name_listed("x-amz-metadata-directive x-amz-tagging-directive", name))
        return op->start == op_create_upload || s3_param(c->request, "uploadId");
    return name_listed("x-amz-meta-* x-amz-tagging", name) &&
           (!strcmp(op->method, "DELETE") || op->start == op_delete_objects);
}

static int check_header(struct call *c, const char *name, const char *value)
{
    if (!*value || !name_listed(significant_headers, name)) return DSDN_OK;
    if (name_listed(s3_common_headers, name) || name_listed(c->operation->headers, name))
        return check_value(c, name, value);
    if (name_listed("x-amz-grant-*", name))
        return call_decline(c, S3_ACL_NOT_SUPPORTED, name,
                            "This grant is not supported. Give others an access key or a presigned URL.");
    if (is_carried_over(c, name)) return call_ignore(c, name);
    return call_reads(c) && !name_listed(refused_in_reads, name) ? call_ignore(c, name)
                                                                 : decline_unhandled(c, "header", name);
}

int call_check_headers(struct call *c)
{
    const struct s3_request *r = c->request;
    for (size_t i = 0; i < r->field_cnt; i++)
        if (check_header(c, r->fields[i].name, r->fields[i].value)) return TASK_REFUSED;
    if (c->operation->copies && payload_size(r))
        return call_decline(c, S3_INVALID_REQUEST, "content-length", "A copy cannot have a body.");
    return DSDN_OK;
}

/* ---- XML elements ---- */

static bool handles_element(const struct call *c, const struct s3_xml *parent, const struct s3_xml *x,
                            const char *suffix)
{
    char path[ELEMENT_PATH_CAP];
    int len =
        snprintf(path, sizeof path, "%s/%s%s", parent == c->document ? "" : parent->name, x->name, suffix);
    return len < (int)sizeof path && name_listed(c->operation->elements, path);
}

/* A lifecycle rule without its misspelt condition would delete every object, so that is never tolerated. */
static int decline_element(struct call *c, const struct s3_xml *x, const char *why)
{
    if (c->operation->start != op_put_lifecycle) return call_decline(c, S3_MALFORMED_XML, x->name, why);
    return CALL_REFUSE(c, S3_MALFORMED_XML, "%s It is %.*s.", why, NAME_SHOWN_MAX, x->name);
}

/* NOLINTNEXTLINE(misc-no-recursion): S3_XML_DEPTH_MAX limits it */
int call_check_elements(struct call *c, const struct s3_xml *parent)
{
    int rc = DSDN_OK;
    for (const struct s3_xml *x = parent->child; x && !rc; x = x->next) {
        bool single = handles_element(c, parent, x, "");
        if (!single && !handles_element(c, parent, x, "+"))
            rc = decline_element(c, x, "The XML has an element that is not supported in its place.");
        else if (single && s3_xml_next(x))
            rc = decline_element(c, x, "The XML repeats an element that may occur only once.");
        else
            rc = call_check_elements(c, x);
    }
    return rc;
}

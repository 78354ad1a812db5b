#include "products/storage/formats/s3/request.h"

#include "log/text/number.h"
#include "net/url.h"

#include <stdlib.h>
#include <strings.h>

enum { HEADER_LINES_MAX = 1024, HEAD_MAX = 64 << 10 };

/* ---- percent-encoding ---- */

void s3_url_encode(struct dsdn_text *out, const char *text, size_t len, bool keep_slash)
{
    dsdn_url_encode(out, text, len, keep_slash ? "/" : "");
}

bool s3_form_parse(char *text, struct dsdn_pair *pairs, size_t cap, size_t *cnt)
{
    for (*cnt = 0; text;) {
        char *value = strsep(&text, "&");
        if (!*value) continue;
        for (char *plus = value; (plus = strchr(plus, '+'));) *plus = ' ';
        char *name = strsep(&value, "=");
        if (*cnt == cap || !dsdn_url_decode(name) || (value && !dsdn_url_decode(value))) return false;
        pairs[(*cnt)++] = (struct dsdn_pair){name, value ? value : ""};
    }
    return true;
}

/* ---- the head ---- */

/* Appends a string to the request's block. */
static char *keep(char **pool, const char *text, size_t len)
{
    char *copy = *pool;
    memcpy(copy, text, len);
    copy[len] = 0;
    *pool += len + 1;
    return copy;
}

static char *keep_lower(char **pool, const char *text, size_t len)
{
    char *copy = keep(pool, text, len);
    for (char *c = copy; *c; c++)
        if (*c >= 'A' && *c <= 'Z') *c += 'a' - 'A';
    return copy;
}

static void keep_trimmed(char **pool, const char *text)
{
    text += strspn(text, " \t");
    size_t len = strlen(text);
    while (len && (text[len - 1] == ' ' || text[len - 1] == '\t')) len--;
    keep(pool, text, len);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct dsdn_pair *)a)->name, ((const struct dsdn_pair *)b)->name);
}

/* The names were copied in the order of their lines, so their addresses keep equal ones in that order. */
static int by_name_and_line(const void *a, const void *b)
{
    const char *x = ((const struct dsdn_pair *)a)->name, *y = ((const struct dsdn_pair *)b)->name;
    int order = strcmp(x, y);
    return order ? order : (x > y) - (x < y);
}

const char *s3_pair_find(const struct dsdn_pair *sorted, size_t cnt, const char *name)
{
    const struct dsdn_pair *found = bsearch(&(struct dsdn_pair){.name = name}, sorted, cnt, sizeof *sorted, by_name);
    return found ? found->value : NULL;
}

const char *s3_header(const struct s3_request *request, const char *name)
{
    return s3_pair_find(request->fields, request->field_cnt, name);
}

const char *s3_param(const struct s3_request *request, const char *name)
{
    for (size_t i = 0; i < request->param_cnt; i++)
        if (strcmp(request->params[i].name, name) == 0) return request->params[i].value;
    return NULL;
}

static size_t read_headers(const struct dsdn_http_head *head, struct dsdn_pair *headers, char **pool)
{
    size_t cnt = 0;
    for (size_t i = 0; i < head->field_cnt; i++)
        headers[i] = (struct dsdn_pair){keep_lower(pool, head->fields[i].name, strlen(head->fields[i].name)), head->fields[i].value};
    qsort(headers, head->field_cnt, sizeof *headers, by_name_and_line);
    for (size_t i = 0; i < head->field_cnt; i++) {
        struct dsdn_pair line = headers[i];
        if (cnt && strcmp(headers[cnt - 1].name, line.name) == 0)
            (*pool)[-1] = ',';
        else
            headers[cnt++] = (struct dsdn_pair){line.name, *pool};
        keep_trimmed(pool, line.value);
    }
    return cnt;
}

/* The JavaScript SDK presigns every PUT with the CRC32 of an empty body. */
static bool is_placeholder(const struct s3_request *r, const char *name)
{
    const char *crc = s3_param(r, "x-amz-checksum-crc32");
    return crc && strcmp(crc, "AAAAAA==") == 0 && s3_param(r, "X-Amz-Signature") &&
           (strcmp(name, "x-amz-checksum-crc32") == 0 || strcmp(name, "x-amz-sdk-checksum-algorithm") == 0);
}

/* Every kind of signature covers the x-amz-* parameters.  A parameter outranks a header of its name. */
static int merge_fields(struct s3_request *r, struct dsdn_pair *fields, char **pool, struct s3_failure *failure)
{
    bool is_signed = s3_param(r, "X-Amz-Signature") || s3_param(r, "AWSAccessKeyId") || s3_pair_find(r->headers, r->header_cnt, "authorization");
    size_t hoisted = 0, params = is_signed ? r->param_cnt : 0;
    for (const struct dsdn_pair *p = r->params; p < r->params + params; p++)
        if (strncasecmp(p->name, "x-amz-", 6) == 0 && !is_placeholder(r, p->name))
            fields[hoisted++] = (struct dsdn_pair){keep_lower(pool, p->name, strlen(p->name)), p->value};
    qsort(fields, hoisted, sizeof *fields, by_name);
    for (size_t i = 1; i < hoisted; i++)
        if (by_name(&fields[i - 1], &fields[i]) == 0) return s3_fail_with(failure, S3_INVALID_ARGUMENT, "A query parameter is repeated.");
    r->fields = fields;
    r->field_cnt = hoisted;
    for (size_t i = 0; i < r->header_cnt; i++)
        if (!s3_pair_find(fields, hoisted, r->headers[i].name)) fields[r->field_cnt++] = r->headers[i];
    if (hoisted) qsort(fields, r->field_cnt, sizeof *fields, by_name);
    return S3_OK;
}

/* The length of BUCKET in BUCKET.DOMAIN[:PORT], or 0.  The longest domain wins, and may be the whole host. */
static size_t bucket_in_host(const char *host, const char *domains)
{
    size_t host_len = strcspn(host, ":"), best = 0;
    for (size_t len; *domains; domains += len + (domains[len] == ',')) {
        len = strcspn(domains, ",");
        if (len > best && len <= host_len && strncasecmp(host + host_len - len, domains, len) == 0 &&
            (len == host_len || host[host_len - len - 1] == '.'))
            best = len;
    }
    return best && best < host_len ? host_len - best - 1 : 0;
}

static int check_key(const char *key, struct s3_failure *failure)
{
    size_t len = strlen(key);
    if (len > S3_KEY_MAX) return s3_fail(failure, S3_KEY_TOO_LONG);
    return dsdn_utf8_valid((const uint8_t *)key, len) ? S3_OK : s3_fail(failure, S3_INVALID_URI);
}

/* The decoded path is split, because that is what a signature fixes. */
static int find_resource(struct s3_request *r, const char *domains, char **pool, struct s3_failure *failure)
{
    const char *host = s3_header(r, "host"), *rest = r->path + 1;
    size_t len = host && domains ? bucket_in_host(host, domains) : 0;
    r->virtual_host = len > 0;
    if (r->virtual_host) {
        r->bucket = keep_lower(pool, host, len);
    } else if (*rest) {
        len = strcspn(rest, "/");
        if (!len) return s3_fail(failure, S3_INVALID_BUCKET_NAME);
        r->bucket = keep(pool, rest, len);
        rest += len + (rest[len] == '/');
    }
    if (*rest) r->key = rest;
    return check_key(rest, failure);
}

static int read_head(struct s3_request *r, const struct dsdn_http_head *head, const char *domains, struct s3_failure *failure)
{
    struct dsdn_pair *params = (struct dsdn_pair *)(r + 1), *headers = params + S3_PARAMS_MAX, *fields = headers + head->field_cnt;
    char *pool = (char *)(fields + head->field_cnt + S3_PARAMS_MAX);
    size_t path_len = strcspn(head->target, "?");
    const char *query = head->target + path_len + (head->target[path_len] == '?');
    char *path = keep(&pool, head->target, path_len);
    *r = (struct s3_request){.path = path, .params = params, .headers = headers};
    r->method = keep(&pool, head->method, strlen(head->method));
    r->raw_path = keep(&pool, head->target, path_len);
    r->raw_query = keep(&pool, query, strlen(query));
    if (*path != '/' || !dsdn_url_decode(path) ||
        !s3_form_parse(keep(&pool, query, strlen(query)), params, S3_PARAMS_MAX, &r->param_cnt))
        return s3_fail(failure, S3_INVALID_URI);
    /* A signature does not cover the order of parameters, so the order must not matter. */
    for (size_t i = 0; i < r->param_cnt; i++)
        for (size_t k = 0; k < i; k++)
            if (by_name(&params[i], &params[k]) == 0) return s3_fail_with(failure, S3_INVALID_ARGUMENT, "A query parameter is repeated.");
    r->header_cnt = read_headers(head, headers, &pool);
    int rc = merge_fields(r, fields, &pool, failure);
    return rc ? rc : find_resource(r, domains, &pool, failure);
}

int s3_request_parse(const struct dsdn_http_head *head, const char *domains, struct s3_request **request, struct s3_failure *failure)
{
    size_t text = strlen(head->method) + strlen(head->target) + 4;
    *request = NULL;
    for (size_t i = 0; i < head->field_cnt; i++) text += strlen(head->fields[i].name) + strlen(head->fields[i].value) + 2;
    if (head->field_cnt > HEADER_LINES_MAX || text > HEAD_MAX)
        return s3_fail_with(failure, S3_MESSAGE_TOO_LONG, "The request has more than %d headers, or %d bytes before its body.",
                            HEADER_LINES_MAX, HEAD_MAX);
    /* No byte of the head is copied more than three times. */
    struct s3_request *r = malloc(sizeof *r + 2 * (S3_PARAMS_MAX + head->field_cnt) * sizeof(struct dsdn_pair) + 3 * text);
    if (!r) return s3_fail(failure, S3_SLOW_DOWN);
    int rc = read_head(r, head, domains, failure);
    if (rc)
        free(r);
    else
        *request = r;
    return rc;
}

/* ---- the values of headers ---- */

static bool copy_into(char *out, size_t cap, const char *text)
{
    return memccpy(out, text, 0, cap) != NULL;
}

int s3_source_parse(const char *header, struct s3_source *source, struct s3_failure *failure)
{
    char text[4 * S3_KEY_MAX], *query = text, *key;
    struct dsdn_pair version = {"versionId", ""};
    size_t cnt;
    if (!copy_into(text, sizeof text, header)) return s3_fail(failure, S3_KEY_TOO_LONG);
    key = strsep(&query, "?");
    if (!dsdn_url_decode(key) || !s3_form_parse(query, &version, 1, &cnt) || strcmp(version.name, "versionId") != 0 ||
        !copy_into(source->version, sizeof source->version, version.value))
        return s3_fail_with(failure, S3_INVALID_ARGUMENT, "x-amz-copy-source is not encoded correctly.");
    key += *key == '/';
    const char *bucket = strsep(&key, "/");
    if (!*bucket || !key || !*key || !copy_into(source->bucket, sizeof source->bucket, bucket))
        return s3_fail_with(failure, S3_INVALID_ARGUMENT, "x-amz-copy-source must have the form BUCKET/KEY.");
    int rc = check_key(key, failure);
    if (!rc) copy_into(source->key, sizeof source->key, key);
    return rc;
}

int s3_copy_range(const char *header, uint64_t size, uint64_t *from, uint64_t *len, struct s3_failure *failure)
{
    char text[48], *end = text;
    uint64_t last;
    if (strncmp(header, "bytes=", 6) != 0 || !copy_into(text, sizeof text, header + 6) || !text_number(strsep(&end, "-"), from) || !end ||
        !text_number(end, &last) || last < *from)
        return s3_fail_with(failure, S3_INVALID_ARGUMENT, "x-amz-copy-source-range must have the form bytes=FIRST-LAST.");
    if (last >= size) return s3_fail_with(failure, S3_INVALID_RANGE, "The source has only %llu bytes.", (unsigned long long)size);
    *len = last - *from + 1;
    return S3_OK;
}

bool s3_content_encoding(const char *header, char *out)
{
    char *end = out;
    while (*header) {
        size_t gap = strspn(header, ", \t"), len = strcspn(header + gap, ", \t");
        if (len && (len != 11 || strncasecmp(header + gap, "aws-chunked", len) != 0))
            end = end == out ? mempcpy(end, header + gap, len) : mempcpy(end, header, gap + len);
        header += gap + len;
    }
    *end = 0;
    return end > out;
}

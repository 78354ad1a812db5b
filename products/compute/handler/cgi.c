#include "products/compute/handler/cgi.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
enum { ENVIRONMENT_MAX = 256 << 10 };

/* ---- the request ---- */

/* A name that ends in a hyphen stands for all that begin with it.  Proxy would become HTTP_PROXY, which libraries obey. */
static bool is_passed(const char *name)
{
    static const char *const withheld[] = {"host", "connection", "keep-alive", "te",        "transfer-encoding", "upgrade",        "expect",       "via",
                                           "proxy", "proxy-",    "forwarded",  "x-real-ip", "x-forwarded-",      "content-length", "content-type", "dsdn-"};
    for (size_t i = 0; i < sizeof withheld / sizeof *withheld; i++) {
        size_t len = strlen(withheld[i]);
        if (strncasecmp(name, withheld[i], len + (withheld[i][len - 1] != '-')) == 0) return false;
    }
    return *name && !name[strspn(name, LETTERS)];
}

/* The values of all lines with the name of line `first`, and a zero byte. */
static void put_values(struct dsdn_text *t, const struct dsdn_http_head *head, size_t first)
{
    const char *name = head->fields[first].name, *separator = strcasecmp(name, "cookie") == 0 ? "; " : ", ";
    for (size_t i = first; i < head->field_cnt; i++)
        if (strcasecmp(head->fields[i].name, name) == 0) dsdn_text_format(t, "%s%s", i > first ? separator : "", head->fields[i].value);
    dsdn_text_put(t, "", 1);
}

static void put_header(struct dsdn_text *t, const struct dsdn_http_head *head, size_t at)
{
    const char *name = head->fields[at].name;
    bool is_type = strcasecmp(name, "content-type") == 0;
    for (size_t i = 0; i < at; i++)
        if (strcasecmp(head->fields[i].name, name) == 0) return;
    if (!is_type && !is_passed(name)) return;
    dsdn_text_format(t, "%s", is_type ? "" : "HTTP_");
    for (; *name; name++) dsdn_text_put(t, &(char){(char)(*name == '-' ? '_' : toupper(*name))}, 1);
    dsdn_text_put(t, "=", 1);
    put_values(t, head, at);
}

int cgi_environment_make(const struct dsdn_http_head *head, const char *path_info, size_t body_len, struct cgi_environment *e, struct dsdn_error *error)
{
    const char *query = strchr(head->target, '?');
    const struct dsdn_pair fixed[] = {{"GATEWAY_INTERFACE", "CGI/1.1"}, {"SERVER_PROTOCOL", "HTTP/1.1"}, {"REQUEST_METHOD", head->method},
                                      {"REQUEST_URI", head->target},    {"SCRIPT_NAME", CGI_PREFIX},     {"PATH_INFO", path_info},
                                      {"QUERY_STRING", query ? query + 1 : ""}};
    enum { FIXED = sizeof fixed / sizeof *fixed, HEADERS_MAX = CGI_VARIABLES_MAX - FIXED - 1 };
    struct dsdn_text *t = &e->text;
    dsdn_text_init(t, ENVIRONMENT_MAX, 0);
    e->cnt = 0;
    if (head->field_cnt > HEADERS_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a request for a handler has at most %d headers", HEADERS_MAX);
    for (size_t i = 0; i < FIXED; i++) {
        dsdn_text_format(t, "%s=%s", fixed[i].name, fixed[i].value);
        dsdn_text_put(t, "", 1);
    }
    dsdn_text_format(t, "CONTENT_LENGTH=%zu", body_len);
    dsdn_text_put(t, "", 1);
    for (size_t i = 0; i < head->field_cnt; i++) put_header(t, head, i);
    int rc = dsdn_text_status(t, error);
    for (size_t at = 0; !rc && at < t->len; at += strlen(t->bytes + at) + 1) e->variables[e->cnt++] = t->bytes + at;
    return rc;
}

/* ---- the response ---- */

static int read_status(const char *value, struct cgi_response *r, struct dsdn_error *error)
{
    r->status = strspn(value, "0123456789") == 3 && (!value[3] || value[3] == ' ') ? (unsigned)strtoul(value, NULL, 10) : 0;
    return r->status >= 200 && r->status <= 599 ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "Status must begin with a number from 200 to 599");
}

/* Some proxies split a header at commas. */
static bool has_domain(const char *cookie)
{
    while ((cookie = strpbrk(cookie, ";,"))) {
        cookie += 1 + strspn(cookie + 1, " ");
        if (strncasecmp(cookie, "domain", 6) == 0) return true;
    }
    return false;
}

static const char *value_of(const struct cgi_response *r, const char *name)
{
    for (size_t i = 0; i < r->field_cnt; i++)
        if (strcmp(r->fields[i].name, name) == 0) return r->fields[i].value;
    return NULL;
}

static int keep_field(struct cgi_response *r, const char *name, const char *value, struct dsdn_error *error)
{
    bool is_cookie = strcmp(name, "Set-Cookie") == 0;
    if (is_cookie && has_domain(value)) return dsdn_fail(error, DSDN_E_MALFORMED, "a cookie may not have a Domain, because other sites would get it");
    if (strcmp(name, "Location") == 0 && (value[0] != '/' || value[1] == '/' || value[1] == '\\'))
        return dsdn_fail(error, DSDN_E_MALFORMED, "Location must be a path on the same site, such as /done");
    if (!is_cookie && value_of(r, name)) return dsdn_fail(error, DSDN_E_MALFORMED, "the header %s is repeated", name);
    if (r->field_cnt == CGI_FIELDS_MAX) return dsdn_fail(error, DSDN_E_MALFORMED, "a response has at most %d headers", CGI_FIELDS_MAX);
    r->fields[r->field_cnt++] = (struct dsdn_pair){name, value};
    return DSDN_OK;
}

static int read_field(char *line, size_t len, struct cgi_response *r, struct dsdn_error *error)
{
    static const char *const allowed[] = {"Allow", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "ETag",
                                          "Last-Modified", "Location", "Retry-After", "Set-Cookie", "Vary"};
    size_t name_len = strspn(line, LETTERS "_");
    if (!name_len || line[name_len] != ':')
        return dsdn_fail(error, DSDN_E_MALFORMED, "the output must begin with header lines, such as Content-Type: text/plain, and an empty line");
    line[name_len] = 0;
    char *value = line + name_len + 1 + strspn(line + name_len + 1, " \t");
    for (const char *c = value; c < line + len; c++)
        if ((uint8_t)*c < ' ' || *c == 0x7f) return dsdn_fail(error, DSDN_E_MALFORMED, "the header %.64s has a control character", line);
    if (strcasecmp(line, "Status") == 0) return read_status(value, r, error);
    if (strcasecmp(line, "Content-Length") == 0) return DSDN_OK;
    if (strcasecmp(line, "Content-Type") == 0) {
        if (*value) r->type = value;
        return DSDN_OK;
    }
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        if (strcasecmp(line, allowed[i]) == 0) return keep_field(r, allowed[i], value, error);
    if (!r->dropped) r->dropped = line;
    return DSDN_OK;
}

int cgi_response_read(struct dsdn_view output, struct cgi_response *r, struct dsdn_error *error)
{
    size_t len = output.len < CGI_HEAD_MAX ? output.len : CGI_HEAD_MAX;
    *r = (struct cgi_response){.type = "text/plain; charset=utf-8"};
    if (len) memcpy(r->head, output.bytes, len);
    for (size_t at = 0;;) {
        char *line = r->head + at, *end = memchr(line, '\n', len - at);
        if (!end) return dsdn_fail(error, DSDN_E_MALFORMED, "the output has no empty line behind its headers, within the first %d bytes", CGI_HEAD_MAX);
        at = (size_t)(end - r->head) + 1;
        if (end > line && end[-1] == '\r') end--;
        *end = 0;
        r->body = (struct dsdn_view){output.bytes + at, output.len - at};
        if (end == line) break;
        int rc = read_field(line, (size_t)(end - line), r, error);
        if (rc) return rc;
    }
    if (!r->status) r->status = value_of(r, "Location") ? 302 : 200;
    if (r->status == 204 || r->status == 304) r->body.len = 0;
    if (!value_of(r, "Cache-Control")) r->fields[r->field_cnt++] = (struct dsdn_pair){"Cache-Control", "no-store"};
    return DSDN_OK;
}

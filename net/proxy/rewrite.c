#include "net/proxy/rewrite.h"

#include "net/link/ip.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

/* In these lists a final * stands for any rest. */
static const char *const of_one_hop[] = {"connection", "content-length",    "keep-alive", "proxy-*", "te",
                                         "trailer",    "transfer-encoding", "upgrade",    NULL};
/* CGI and WSGI turn Proxy into the variable HTTP_PROXY. */
static const char *const set_by_gateway[] = {"expect", "forwarded",     "host",      "http2-settings",
                                             "proxy",  "x-forwarded-*", "x-real-ip", NULL};
/* These bind other host names or ports, or command a reverse proxy in front of the gateway. */
static const char *const beyond_the_site[] = {"alt-svc",     "expect-ct",
                                              "nel",         "public-key-pins*",
                                              "set-cookie2", "strict-transport-security",
                                              "x-accel-*",   "x-lighttpd-*",
                                              "x-sendfile*", NULL};

/* Many servers do not tell an underscore from a hyphen. */
static bool matches(const char *pattern, const char *name)
{
    while (*name && *pattern != '*' && *pattern == (*name == '_' ? '-' : tolower((unsigned char)*name)))
        pattern++, name++;
    return *pattern == '*' || (!*pattern && !*name);
}

static bool is_listed(const char *const *list, const char *name)
{
    while (*list && !matches(*list, name)) list++;
    return *list;
}

static bool is_of_one_hop(const struct dsdn_http_head *head, const char *name)
{
    return is_listed(of_one_hop, name) || message_has_token(head, "Connection", name);
}

/* ---- requests ---- */

static void put(struct dsdn_text *out, const char *text)
{
    dsdn_text_put(out, text, strlen(text));
}

static void put_field(struct dsdn_text *out, const char *name, const char *value)
{
    put(out, name);
    put(out, ": ");
    put(out, value);
    put(out, "\r\n");
}

bool rewrite_is_websocket(const struct dsdn_http_head *request)
{
    return message_has_token(request, "Upgrade", "websocket") &&
           message_has_token(request, "Connection", "upgrade") && strcmp(request->method, "GET") == 0;
}

static void end_head(const struct dsdn_http_head *request, const struct message_body *body,
                     struct dsdn_text *out)
{
    if (rewrite_is_websocket(request)) put(out, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
    if (body->phase == BODY_CHUNK_SIZE) put_field(out, "Transfer-Encoding", "chunked");
    if (body->len != MESSAGE_NO_LENGTH) dsdn_text_format(out, "Content-Length: %" PRIu64 "\r\n", body->len);
    put(out, "\r\n");
}

static void put_visitor(const struct visitor *from, struct dsdn_text *out)
{
    struct ip_port address = {.port = 0};
    char text[INET6_ADDRSTRLEN];
    memcpy(address.ip, from->address, 16);
    bool v4 = ip_is_v4(&address);
    if (inet_ntop(v4 ? AF_INET : AF_INET6, address.ip + (v4 ? 12 : 0), text, sizeof text))
        put_field(out, "X-Forwarded-For", text);
    put_field(out, "X-Forwarded-Host", from->host);
    put_field(out, "X-Forwarded-Proto", from->https ? "https" : "http");
}

void rewrite_request(const struct dsdn_http_head *request, const struct message_body *body,
                     const struct visitor *from, struct dsdn_text *out)
{
    put(out, request->method);
    put(out, " ");
    put(out, request->target);
    put(out, " HTTP/1.1\r\n");
    put_field(out, "Host", from->host);
    for (size_t i = 0; i < request->field_cnt; i++) {
        const struct dsdn_pair *f = &request->fields[i];
        if (!is_listed(set_by_gateway, f->name) && !is_of_one_hop(request, f->name))
            put_field(out, f->name, f->value);
    }
    put_visitor(from, out);
    end_head(request, body, out);
}

void rewrite_outbound(const struct message *request, const struct message_body *body, struct dsdn_view host,
                      const char *path, struct dsdn_text *out)
{
    const struct dsdn_http_head *head = &request->head;
    dsdn_text_format(out, "%s %s%s HTTP/1.%d\r\nHost: %.*s\r\n", head->method, *path == '/' ? "" : "/", path,
                     !request->is_old, (int)host.len, (const char *)host.bytes);
    for (size_t i = 0; i < head->field_cnt; i++) {
        const struct dsdn_pair *f = &head->fields[i];
        if (!matches("host", f->name) && !is_of_one_hop(head, f->name)) put_field(out, f->name, f->value);
    }
    if (!rewrite_is_websocket(head)) put_field(out, "Connection", "close");
    end_head(head, body, out);
}

/* ---- responses ---- */

/* Without a Domain, a cookie belongs to the one host that set it. */
static const char *without_domain(const char *cookie, char out[MESSAGE_HEAD_MAX])
{
    size_t len = strcspn(cookie, ";");
    char *end = mempcpy(out, cookie, len);
    for (cookie += len; *cookie; cookie += len) {
        len = 1 + strcspn(cookie + 1, ";");
        if (strncasecmp(cookie + 1 + strspn(cookie + 1, " \t"), "domain", 6) != 0)
            end = mempcpy(end, cookie, len);
    }
    *end = 0;
    return out;
}

/* Most frameworks ignore X-Forwarded-Proto unless they are told to trust it. */
static const char *with_https(const char *location, const char *host, char out[MESSAGE_HEAD_MAX])
{
    size_t scheme_len = strlen("http://"), len = strlen(host);
    if (strncasecmp(location, "http://", scheme_len) != 0) return location;
    const char *rest = location + scheme_len;
    if (strcspn(rest, "/?#") != len || strncasecmp(rest, host, len) != 0) return location;
    (void)snprintf(out, MESSAGE_HEAD_MAX, "https://%s", rest);
    return out;
}

/* Browsers clear the cookies of the whole registered domain. */
static bool clears_cookies(const struct dsdn_pair *f)
{
    return matches("clear-site-data", f->name) &&
           (strcasestr(f->value, "cookies") || strpbrk(f->value, "*\\"));
}

void rewrite_response(const struct dsdn_http_head *response, const struct visitor *to,
                      void (*each)(void *self, const char *name, const char *value), void *self)
{
    char changed[MESSAGE_HEAD_MAX];
    for (size_t i = 0; i < response->field_cnt; i++) {
        struct dsdn_pair f = response->fields[i];
        if (is_of_one_hop(response, f.name) || is_listed(beyond_the_site, f.name) || clears_cookies(&f))
            continue;
        if (matches("set-cookie", f.name)) f.value = without_domain(f.value, changed);
        if (to->https && matches("location", f.name)) f.value = with_https(f.value, to->host, changed);
        each(self, f.name, f.value);
    }
}

#include "net/link/readiness.h"

#include "net/proxy/message.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { REQUEST_MAX = 8192, RESPONSE_MAX = 4096 };

static bool matches_so_far(const char *request, size_t len)
{
    static const char *const starts[] = {"GET /ready ", "GET /ready?", "HEAD /ready ", "HEAD /ready?"};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (memcmp(request, starts[i], strnlen(starts[i], len)) == 0) return true;
    return false;
}

static void respond(int fd, const char *code, const struct dsdn_http_head *request, struct dsdn_envelope envelope)
{
    char plain[96] = "{\"ready\":true,\"reason\":null}\n", response[RESPONSE_MAX];
    const struct dsdn_envelope_choice choice = dsdn_envelope_choose(request->target, message_field(request, "Accept"));
    struct dsdn_text wrapped = {.bytes = NULL};
    if (code) (void)snprintf(plain, sizeof plain, "{\"ready\":false,\"reason\":{\"code\":\"%.40s\"}}\n", code);
    envelope.level = choice.level;
    envelope.status = code ? 503 : 200;
    if (choice.wanted) dsdn_envelope_write(&envelope, plain, strlen(plain), &wrapped);
    const char *body = wrapped.bytes && !wrapped.failed ? wrapped.bytes : plain;
    (void)snprintf(response, sizeof response,
                   "HTTP/1.1 %s\r\nConnection: close\r\nCache-Control: no-store\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                   code ? "503 Service Unavailable" : "200 OK", strlen(body), request->method[0] == 'G' ? body : "");
    (void)send(fd, response, strlen(response), MSG_NOSIGNAL);
    dsdn_text_free(&wrapped);
}

/* It waits for the whole request, because unread input would turn the close into a reset. */
enum readiness_result readiness_answer(int fd, const char *code, struct dsdn_envelope envelope)
{
    char request[REQUEST_MAX];
    const char *why;
    ssize_t len = recv(fd, request, REQUEST_MAX, MSG_PEEK);
    if (len <= 0 || len == REQUEST_MAX || !matches_so_far(request, (size_t)len)) return READINESS_OTHER_REQUEST;
    struct dsdn_view head = {(const uint8_t *)request, (size_t)len};
    if (!(head.len = message_head_len(head, &(size_t){0}))) return READINESS_INCOMPLETE;
    struct message *m = message_parse(head, true, &why);
    if (!m) return READINESS_OTHER_REQUEST;
    (void)recv(fd, request, REQUEST_MAX, 0);
    respond(fd, code, &m->head, envelope);
    free(m);
    return READINESS_ANSWERED;
}

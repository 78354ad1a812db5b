#include "net/link/readiness.h"

#include <stdbool.h>
#include <stdio.h>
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

/* Cuts the request into its parts. */
static struct dsdn_envelope_choice choice_of(char *request)
{
    static const char name[] = "\nAccept:";
    char *target = request + strcspn(request, "/"), *accept = strcasestr(request, name);
    if (accept) {
        accept += strlen(name);
        accept[strcspn(accept, "\r\n")] = 0;
    }
    target[strcspn(target, " \r\n")] = 0;
    return dsdn_envelope_choose(target, accept);
}

static void respond(int fd, const char *code, char *request, struct dsdn_envelope envelope)
{
    char plain[96] = "{\"ready\":true,\"reason\":null}\n", response[RESPONSE_MAX];
    const struct dsdn_envelope_choice choice = choice_of(request);
    struct dsdn_text wrapped = {.bytes = NULL};
    if (code) (void)snprintf(plain, sizeof plain, "{\"ready\":false,\"reason\":{\"code\":\"%.40s\"}}\n", code);
    envelope.level = choice.level;
    envelope.status = code ? 503 : 200;
    if (choice.wanted) dsdn_envelope_write(&envelope, plain, strlen(plain), &wrapped);
    const char *body = wrapped.bytes && !wrapped.failed ? wrapped.bytes : plain;
    (void)snprintf(response, sizeof response,
                   "HTTP/1.1 %s\r\nConnection: close\r\nCache-Control: no-store\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                   code ? "503 Service Unavailable" : "200 OK", strlen(body), request[0] == 'G' ? body : "");
    (void)send(fd, response, strlen(response), MSG_NOSIGNAL);
    dsdn_text_free(&wrapped);
}

/* It waits for the whole request, because unread input would turn the close into a reset. */
enum readiness_result readiness_answer(int fd, const char *code, struct dsdn_envelope envelope)
{
    char request[REQUEST_MAX + 1];
    ssize_t len = recv(fd, request, REQUEST_MAX, MSG_PEEK);
    if (len <= 0 || len == REQUEST_MAX || !matches_so_far(request, (size_t)len)) return READINESS_OTHER_REQUEST;
    request[len] = 0;
    if (!strstr(request, "\n\r\n") && !strstr(request, "\n\n")) return READINESS_INCOMPLETE;
    (void)recv(fd, request, REQUEST_MAX, 0);
    request[len] = 0; /* more may have arrived */
    respond(fd, code, request, envelope);
    return READINESS_ANSWERED;
}

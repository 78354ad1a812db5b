#include "net/link/readiness.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

enum { REQUEST_MAX = 8192 };

static bool matches_so_far(const char *request, size_t len)
{
    static const char *const starts[] = {"GET /ready ", "GET /ready?", "HEAD /ready ", "HEAD /ready?"};
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (memcmp(request, starts[i], strnlen(starts[i], len)) == 0) return true;
    return false;
}

static void respond(int fd, const char *code, bool with_body)
{
    char body[96] = "{\"ready\":true,\"reason\":null}\n", response[320];
    if (code) (void)snprintf(body, sizeof body, "{\"ready\":false,\"reason\":{\"code\":\"%.40s\"}}\n", code);
    int len = snprintf(response, sizeof response,
                       "HTTP/1.1 %s\r\nConnection: close\r\nCache-Control: no-store\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                       code ? "503 Service Unavailable" : "200 OK", strlen(body), with_body ? body : "");
    (void)send(fd, response, (size_t)len, MSG_NOSIGNAL);
}

/* It waits for the whole request, because unread input would turn the close into a reset. */
enum readiness_result readiness_answer(int fd, const char *code)
{
    char request[REQUEST_MAX + 1];
    ssize_t len = recv(fd, request, REQUEST_MAX, MSG_PEEK);
    if (len <= 0 || len == REQUEST_MAX || !matches_so_far(request, (size_t)len)) return READINESS_OTHER_REQUEST;
    request[len] = 0;
    if (!strstr(request, "\n\r\n") && !strstr(request, "\n\n")) return READINESS_INCOMPLETE;
    (void)recv(fd, request, REQUEST_MAX, 0);
    respond(fd, code, request[0] == 'G');
    return READINESS_ANSWERED;
}

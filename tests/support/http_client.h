/* http_client.h: a blocking client for the server of http_server.h that sends exactly the bytes it is given. */
#ifndef DSDN_TESTS_SUPPORT_HTTP_CLIENT_H
#define DSDN_TESTS_SUPPORT_HTTP_CLIENT_H

#include "tests/support/http_server.h"

#include <sys/socket.h>

static inline int dial(struct program p)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(p.port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct timeval limit = {120, 0}; /* for who fails: a busy machine is slow */
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static inline void say(int fd, const void *bytes, size_t len)
{
    assert_int_equal(send(fd, bytes, len, MSG_NOSIGNAL), len);
}

static inline void say_text(int fd, const char *text)
{
    say(fd, text, strlen(text));
}

struct reply {
    int status; /* 0: the connection ended before a whole head */
    char head[2048];
    char *body;
    size_t len;
    bool whole;
};

static inline bool take(int fd, char *out, size_t len)
{
    for (size_t at = 0; at < len;) {
        ssize_t got = TEMP_FAILURE_RETRY(recv(fd, out + at, len - at, 0));
        if (got <= 0) return false;
        at += (size_t)got;
    }
    return true;
}

static inline bool take_line(int fd, char *out, size_t cap)
{
    size_t len = 0;
    while (len + 1 < cap && take(fd, out + len, 1))
        if (out[len++] == '\n') {
            out[len] = 0;
            return true;
        }
    return false;
}

/* Reads one answer and not a byte behind it.  head_only: of a HEAD. */
static inline struct reply hear(int fd, bool head_only)
{
    struct reply r = {.status = 0};
    char line[1024], *length;
    size_t len = 0;
    do {
        if (!take_line(fd, line, sizeof line)) return r;
        len += (size_t)snprintf(r.head + len, sizeof r.head - len, "%s", line);
    } while (strcmp(line, "\r\n") != 0);
    sscanf(r.head, "HTTP/1.%*d %d", &r.status);
    if (r.status < 200 || head_only) {
        r.whole = true;
        return r;
    }
    if (strcasestr(r.head, "Transfer-Encoding: chunked")) {
        while (take_line(fd, line, sizeof line)) {
            size_t more = strtoull(line, NULL, 16);
            r.body = realloc(r.body, r.len + more + 3);
            if (!take(fd, r.body + r.len, more + 2)) return r;
            r.len += more;
            r.body[r.len] = 0;
            if (!more) {
                r.whole = true;
                return r;
            }
        }
        return r;
    }
    length = strcasestr(r.head, "Content-Length:");
    assert_non_null(length);
    r.len = strtoull(length + 15, NULL, 10);
    r.body = calloc(1, r.len + 1);
    r.whole = take(fd, r.body, r.len);
    return r;
}

#define expect(fd, status, body) expect_at(__LINE__, fd, status, body)
static inline void expect_at(int line, int fd, int status, const char *body)
{
    struct reply r = hear(fd, false);
    if (r.status != status || !r.whole || (body && !strstr(r.body, body)))
        fail_msg("line %d: %d%s \"%s\", and not %d \"%s\"", line, r.status, r.whole ? "" : " cut", r.body,
                 status, body ? body : "");
    free(r.body);
}

static inline void expect_end(int fd)
{
    char byte;
    assert_true(TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) <= 0);
    close(fd);
}

static inline void ask(struct program p, const char *request, int status, const char *body)
{
    int fd = dial(p);
    say_text(fd, request);
    expect(fd, status, body);
    close(fd);
}

#endif

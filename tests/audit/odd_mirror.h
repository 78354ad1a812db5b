/* odd_mirror.h: a web server for the folder "honest", in a child process.  The first part of a path lists its
 * habits, as in /unsized+breaks/index.txt. */
#ifndef DSDN_TESTS_AUDIT_ODD_MIRROR_H
#define DSDN_TESTS_AUDIT_ODD_MIRROR_H

#include "tests/audit/commands/rig.h"

#include <arpa/inet.h>
#include <sys/prctl.h>
#include <sys/wait.h>

struct odd_request {
    char head[1024], habits[64], name[64];
    bool is_day, is_index, has_query;
    unsigned earlier; /* requests for the same path */
    size_t from;
    uint8_t body[1 << 20];
    size_t len;
};

static bool does(const struct odd_request *r, const char *habit)
{
    return strstr(r->habits, habit) != NULL;
}

static size_t without_last_line(const struct odd_request *r)
{
    size_t len = r->len - 1;
    while (r->body[len - 1] != '\n') len--;
    return len;
}

/* The coding "deflate" (RFC 1950), with stored blocks. */
static void write_deflated(FILE *out, const uint8_t *bytes, size_t len)
{
    uint32_t a = 1, b = 0;
    (void)fputs("\x78\x01", out);
    for (size_t at = 0; at < len; at++) {
        const unsigned left = len - at < 255 ? (unsigned)(len - at) : 255;
        if (at % 255 == 0)
            (void)fprintf(out, "%c%c%c%c%c", at + left == len ? 1 : 0, left, 0, 255 - left, 255);
        (void)fputc(bytes[at], out);
        a = (a + bytes[at]) % 65521;
        b = (b + a) % 65521;
    }
    (void)fprintf(out, "%c%c%c%c", b >> 8, b & 255, a >> 8, a & 255);
}

static void load_body(struct odd_request *r, const char *path)
{
    uint8_t *bytes = slurp(path, &r->len);
    FILE *out = fmemopen(r->body, sizeof r->body, "w");
    const bool windows = does(r, "windows") && !r->is_day;
    if (windows) (void)fputs("\xef\xbb\xbf", out);
    if (does(r, "compresses")) write_deflated(out, bytes, r->len);
    for (size_t i = 0; i < r->len && !does(r, "compresses"); i++) {
        if (windows && bytes[i] == '\n') (void)fputc('\r', out);
        (void)fputc(bytes[i], out);
    }
    r->len = (size_t)ftell(out);
    (void)fclose(out);
    free(bytes);
    if (r->is_index && (does(r, "stale") || (does(r, "cdn") && !r->has_query) ||
                        (does(r, "proxy") && !strstr(r->head, "no-cache"))))
        r->len = without_last_line(r);
    if (r->is_day && does(r, "truncated")) r->len -= 100;
    if (r->is_day && (does(r, "damaged") || (does(r, "replaced") && r->from))) r->body[r->len / 2] ^= 1;
}

static void odd_answer(struct odd_request *r, FILE *out)
{
    const char *path = formatted("honest/%s", r->name);
    if (!exists(path) || (r->is_day && does(r, "portal"))) {
        (void)fprintf(out, "HTTP/1.0 %d\r\nContent-Type: text/html\r\n\r\n<p>There is no such file.",
                      does(r, "portal") ? 200 : 404);
        return;
    }
    if (does(r, "busy") && r->earlier < 4) {
        static const char *const refusals[] = {"HTTP/1.0 408\r\n\r\n", "HTTP/1.0 503\r\n\r\n", "",
                                               "HTTP/1.0 522\r\n\r\n"};
        (void)fputs(refusals[r->earlier], out);
        return;
    }
    if (does(r, "garbles") && (does(r, "always") || strstr(r->head, "gzip"))) {
        (void)fputs("HTTP/1.0 200\r\nContent-Encoding: gzip\r\n\r\nThis is not gzip.", out);
        return;
    }
    if (does(r, "hiccups") && r->earlier < 2) { /* the start of a gzip file, with flags that do not exist */
        (void)fputs("HTTP/1.0 200\r\nContent-Encoding: gzip\r\n\r\n\x1f\x8b\x08\xff, and so on.", out);
        return;
    }
    if (r->is_index && does(r, "endless")) {
        (void)fputs("HTTP/1.0 200\r\n\r\n", out);
        while (!ferror(out)) (void)fprintf(out, "%04000d\n", 0);
        return;
    }
    load_body(r, path);
    size_t first = 0, end = r->len;
    if (!r->from || does(r, "rangeless")) {
        (void)fputs("HTTP/1.0 200\r\n", out);
    } else if (r->from >= r->len || does(r, "refuses")) {
        (void)fprintf(out, "HTTP/1.0 416\r\nContent-Range: bytes */%zu\r\n\r\n", r->len);
        return;
    } else {
        first = does(r, "early") ? r->from - 1000 : r->from + does(r, "late");
        if (does(r, "short") && end - first > 5000) end = first + 5000;
        (void)fprintf(out, "HTTP/1.0 206\r\nContent-Range: bytes %zu-%zu/%zu\r\n", first, end - 1, r->len);
    }
    if (!does(r, "unsized")) (void)fprintf(out, "Content-Length: %zu\r\n", end - first);
    if (does(r, "compresses")) (void)fputs("Content-Encoding: deflate\r\n", out);
    if (does(r, "uploaded")) (void)fputs("Content-Encoding: aws-chunked\r\n", out);
    if (does(r, "charset")) (void)fputs("Content-Encoding: identity, UTF-8\r\n", out);
    if (does(r, "mislabels")) (void)fputs("Content-Encoding: gzip\r\n", out);
    (void)fprintf(out, "ETag: \"%u\"\r\n\r\n", does(r, "retags") ? r->earlier : 0);
    if (does(r, "breaks") && !r->earlier) end = r->is_index ? without_last_line(r) : end / 3;
    if (does(r, r->is_day ? "cutsdays" : "cutstext") && !first) end /= 3;
    (void)fwrite(r->body + first, 1, end - first, out);
}

static bool odd_read(struct odd_request *r, int fd)
{
    static char seen[1 << 18];
    memset(r->head, 0, sizeof r->head);
    for (size_t len = 0; !strstr(r->head, "\r\n\r\n"); len = strlen(r->head))
        if (read(fd, r->head + len, sizeof r->head - 1 - len) <= 0) return false;
    if (sscanf(r->head, "GET /%63[^/]/%63[^ ?]", r->habits, r->name) != 2) return false;
    const char *range = strstr(r->head, "Range: bytes="), *path = formatted("/%s/%s ", r->habits, r->name);
    r->from = range ? strtoul(strchr(range, '=') + 1, NULL, 10) : 0;
    r->is_day = strstr(r->name, ".dsdn");
    r->is_index = strstr(r->name, ".txt");
    r->has_query = strchr(r->head, '?');
    r->earlier = (unsigned)count_of(seen, path);
    (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s", path);
    return true;
}

static pid_t odd_mirror;
static unsigned odd_port;

static const char *odd_url(const char *habits)
{
    return formatted("http://127.0.0.1:%u/%s", odd_port, habits);
}

static inline int odd_mirror_start(void **state)
{
    static struct odd_request request;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    if (listener < 0 || bind(listener, (struct sockaddr *)&address, len) || listen(listener, 64) ||
        getsockname(listener, (struct sockaddr *)&address, &len))
        return -1;
    odd_port = ntohs(address.sin_port);
    odd_mirror = fork();
    if (odd_mirror) return close(listener) || odd_mirror < 0;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGPIPE, SIG_IGN);
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0;) {
        FILE *out = fdopen(fd, "w");
        if (odd_read(&request, fd)) odd_answer(&request, out);
        (void)fclose(out);
    }
    _exit(1);
}

static inline int odd_mirror_stop(void **state)
{
    (void)state;
    return kill(odd_mirror, SIGKILL) || waitpid(odd_mirror, NULL, 0) != odd_mirror;
}

#endif

#include "products/phantom/signer/wire.h"

#include "net/clock.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { READ_LEN = 16384 };

int phantom_wire_address(const char *path, struct sockaddr_un *address, struct dsdn_error *error)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (!path[0] || strlen(path) >= PHANTOM_SOCKET_CAP)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of a socket must have 1 to %zu bytes: %.200s",
                         PHANTOM_SOCKET_CAP - 1, path);
    memcpy(address->sun_path, path, strlen(path) + 1);
    return 0;
}

int phantom_wire_absolute(const char *path, char absolute[PHANTOM_SOCKET_CAP], struct dsdn_error *error)
{
    char dir[PATH_MAX] = "", joined[2 * PATH_MAX];
    struct sockaddr_un address;
    if (path[0] != '/' && !getcwd(dir, sizeof dir))
        return dsdn_fail_errno(error, errno, "cannot find the working directory");
    (void)snprintf(joined, sizeof joined, "%s%s%s", dir, dir[0] ? "/" : "", path);
    int rc = phantom_wire_address(joined, &address, error);
    memcpy(absolute, address.sun_path, PHANTOM_SOCKET_CAP);
    return rc;
}

void phantom_wire_adopt(struct phantom_wire *w, int fd)
{
    *w = (struct phantom_wire){.open = true, .fd = fd};
    dsdn_text_init(&w->input, PHANTOM_SIGNER_LINE_MAX, 0);
}

void phantom_wire_close(struct phantom_wire *w)
{
    if (!w->open) return;
    (void)close(w->fd);
    dsdn_text_free(&w->input);
    *w = (struct phantom_wire){0};
}

int phantom_wire_connect(struct phantom_wire *w, const struct sockaddr_un *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return errno;
    int failure = connect(fd, (const struct sockaddr *)address, sizeof *address) == 0 ? 0 : errno;
    if (failure)
        (void)close(fd);
    else
        phantom_wire_adopt(w, fd);
    return failure;
}

/* Follows a transfer that has set errno.  0: try again. */
static int await(const struct phantom_wire *w, short events, uint64_t deadline_ms)
{
    if (errno != EAGAIN && errno != EINTR) return errno;
    uint64_t now_ms = clock_ticks();
    if (now_ms >= deadline_ms) return ETIMEDOUT;
    struct pollfd waiting = {.fd = w->fd, .events = events};
    return poll(&waiting, 1, (int)(deadline_ms - now_ms)) < 0 && errno != EINTR ? errno : 0;
}

int phantom_wire_send(struct phantom_wire *w, const struct dsdn_text *line, uint64_t deadline_ms)
{
    int failure = line->failed ? ENOMEM : 0;
    for (size_t at = 0; !failure && at < line->len;) {
        ssize_t sent = send(w->fd, line->bytes + at, line->len - at, MSG_NOSIGNAL);
        if (sent < 0)
            failure = await(w, POLLOUT, deadline_ms);
        else
            at += (size_t)sent;
    }
    return failure;
}

static const char *line_end(const struct phantom_wire *w)
{
    return w->input.len ? memchr(w->input.bytes + w->taken, '\n', w->input.len - w->taken) : NULL;
}

bool phantom_wire_has_line(const struct phantom_wire *w)
{
    return line_end(w) != NULL;
}

static int read_more(struct phantom_wire *w, uint64_t deadline_ms)
{
    char bytes[READ_LEN];
    ssize_t len = recv(w->fd, bytes, sizeof bytes, 0);
    if (len <= 0) return len ? await(w, POLLIN, deadline_ms) : ECONNRESET;
    dsdn_text_put(&w->input, bytes, (size_t)len);
    return w->input.failed ? EMSGSIZE : 0;
}

int phantom_wire_receive(struct phantom_wire *w, uint64_t deadline_ms, struct dsdn_view *line)
{
    w->input.len -= w->taken;
    if (w->taken) memmove(w->input.bytes, w->input.bytes + w->taken, w->input.len);
    w->taken = 0;
    const char *end;
    while (!(end = line_end(w))) {
        int failure = read_more(w, deadline_ms);
        if (failure) return failure;
    }
    w->taken = (size_t)(end - w->input.bytes) + 1;
    *line = (struct dsdn_view){(const uint8_t *)w->input.bytes, w->taken};
    return 0;
}

/* The first row with a name gives its code. */
static const struct {
    int code;
    const char *name;
} errors[] = {{DSDN_E_USAGE, "refused"},         {DSDN_E_WRONG_GENESIS, "wrong_network"},
              {DSDN_E_EQUIVOCATION, "conflict"}, {DSDN_E_FORMAT, "unsupported"},
              {DSDN_E_MALFORMED, "malformed"},   {DSDN_E_CHECKSUM, "malformed"},
              {DSDN_E_TRUNCATED, "malformed"},   {DSDN_E_TOO_LARGE, "malformed"},
              {DSDN_E_SIGNATURE, "malformed"}};

const char *phantom_wire_error_name(int code)
{
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (errors[i].code == code) return errors[i].name;
    return "failed";
}

int phantom_wire_error_code(const char *name)
{
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (strcmp(errors[i].name, name) == 0) return errors[i].code;
    return DSDN_E_IO;
}

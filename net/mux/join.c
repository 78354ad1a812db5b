#include "net/mux/join.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { READ_LEN = 64 << 10 };

static bool would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static ssize_t write_some(int fd, const uint8_t *bytes, size_t len, bool *not_socket)
{
    if (!*not_socket) {
        ssize_t sent = send(fd, bytes, len, MSG_NOSIGNAL);
        if (sent >= 0 || errno != ENOTSOCK) return sent;
        *not_socket = true;
    }
    return write(fd, bytes, len);
}

/* ---- a multiplexer and a descriptor ---- */

const char *mux_receive(struct mux *m, int fd)
{
    uint8_t bytes[READ_LEN];
    ssize_t len = read(fd, bytes, sizeof bytes);
    if (len > 0) return mux_input(m, bytes, (size_t)len) ? NULL : mux_failure(m);
    return len < 0 && would_block() ? NULL : "the other end closed the channel";
}

const char *mux_send(struct mux *m, int fd)
{
    const uint8_t *bytes;
    bool not_socket = false;
    for (size_t len; !mux_failure(m) && (len = mux_output(m, &bytes));) {
        ssize_t sent = write_some(fd, bytes, len, &not_socket);
        if (sent <= 0) return !sent || would_block() ? NULL : "the other end closed the channel";
        mux_sent(m, (size_t)sent);
    }
    return mux_failure(m);
}

/* ---- a stream and a descriptor ---- */

/* A failed write does not end reading: a server may respond to an upload and close without reading it. */
static void pump_out(struct mux_pump *p)
{
    const uint8_t *bytes;
    size_t len = mux_peek(p->stream, &bytes);
    ssize_t sent = len && !p->wrote_all ? write_some(p->fd, bytes, len, &p->not_socket) : 0;
    if (sent < 0 && would_block()) return;
    if (sent < 0) p->wrote_all = true;
    mux_consume(p->stream, p->wrote_all ? len : (size_t)sent);
    if (p->wrote_all || !mux_at_end(p->stream) || mux_is_closed(p->stream)) return;
    p->wrote_all = true;
    (void)shutdown(p->fd, SHUT_WR);
}

/* False: the descriptor has failed. */
static bool pump_in(struct mux_pump *p)
{
    uint8_t bytes[READ_LEN];
    size_t room = mux_room(p->stream);
    if (!room) return true;
    ssize_t len = read(p->fd, bytes, room < sizeof bytes ? room : sizeof bytes);
    if (len > 0) return mux_write(p->stream, bytes, (size_t)len) == (size_t)len;
    if (len < 0 && errno != EIO) return would_block();
    if (len < 0) p->wrote_all = true; /* a terminal whose other side is closed */
    p->read_all = true;
    mux_finish(p->stream);
    return true;
}

int mux_pump(struct mux_pump *p, bool readable)
{
    struct mux_stream *s = p->stream;
    pump_out(p);
    bool failed = readable && !p->read_all && !pump_in(p);
    bool unread = mux_peek(s, NULL);
    if (!failed && !mux_code(s) && !(p->read_all && p->wrote_all) && (unread || !mux_is_closed(s)))
        return (mux_room(s) ? POLLIN : 0) | (unread ? POLLOUT : 0);
    if (mux_code(s)) /* closing then resets the connection, so that a part does not pass for the whole */
        (void)setsockopt(p->fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    mux_reset(s, failed ? MUX_FAILED : MUX_OK, failed ? "the connection was reset" : NULL);
    p->stream = NULL;
    return MUX_PUMP_DONE;
}

/* ---- two streams ---- */

struct mux_join {
    struct mux_stream *a, *b;
    void (*done)(void *self);
    void *self;
};

/* True: it has released both streams. */
static bool forward(struct mux_stream *from, struct mux_stream *to)
{
    const uint8_t *bytes;
    size_t len = mux_peek(from, &bytes);
    if (len && !mux_is_closed(to)) {
        size_t room = mux_room(to);
        len = mux_write(to, bytes, len < room ? len : room);
    }
    mux_consume(from, len);
    if (!mux_at_end(from) && mux_code(from) != MUX_LOST) return false;
    if (!mux_is_closed(from)) {
        mux_finish(to);
        return false;
    }
    mux_reset(to, mux_code(from), mux_reason(from));
    mux_close(from);
    return true;
}

static void on_joined(void *self, struct mux_stream *s)
{
    const struct mux_join j = *(struct mux_join *)self;
    (void)s;
    if (!forward(j.a, j.b) && !forward(j.b, j.a)) return;
    free(self);
    if (j.done) j.done(j.self);
}

struct mux_join *mux_join(struct mux_stream *a, struct mux_stream *b, void (*done)(void *self), void *self)
{
    struct mux_join *j = a && b ? malloc(sizeof *j) : NULL;
    if (!j) {
        mux_reset(a, MUX_UNAVAILABLE, "the stream cannot be passed on");
        mux_reset(b, MUX_UNAVAILABLE, "the stream cannot be passed on");
        return NULL;
    }
    *j = (struct mux_join){a, b, done, self};
    mux_watch(a, on_joined, j);
    mux_watch(b, on_joined, j);
    if (!forward(a, b) && !forward(b, a)) return j;
    free(j);
    return NULL;
}

void mux_join_cancel(struct mux_join *j, enum mux_code code, const char *reason)
{
    if (!j) return;
    mux_reset(j->a, code, reason);
    mux_reset(j->b, code, reason);
    free(j);
}

#include "net/mux/link.h"

#include "log/base.h"
#include "net/clock.h"
#include "net/mux/join.h"
#include "net/mux/watch.h"
#include "net/rpc/resolve.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Silence is counted in ticks, so that a pause of our own loop is not blamed on the other end. */
enum { SILENT_TICKS = 6, PING_TICKS = 2, READ_LEN = 64 << 10, READS_PER_TURN = 8 };

struct mux_link {
    struct mux_link_options options;
    struct mux *mux; /* NULL: it has ended */
    struct fd_watch watch;
    uv_idle_t soon;
    uv_timer_t tick;
    unsigned handle_cnt, silent_ticks;
    bool closing;
    bool unread; /* TLS may hold bytes that the descriptor does not show */

    struct dial_options dial_options;
    struct dialer *dialer;
    struct dsdn_resolve *resolve;
    const char *unresolved;
    struct dial *dial;

    int fd; /* -1: not connected */
    struct connection *connection;
    struct connection_remote remote;
    bool has_remote;
    char failure[MUX_REASON_MAX + 1];
};

static void on_soon(uv_idle_t *idle);

static void wake(void *self)
{
    struct mux_link *l = self;
    if (!l->closing) (void)uv_idle_start(&l->soon, on_soon);
}

/* ---- ending ---- */

static void stop_dialling(struct mux_link *l)
{
    fd_watch_end(&l->watch);
    dial_free(l->dial);
    dialer_free(l->dialer);
    dsdn_resolve_free(l->resolve);
    l->dial = NULL;
    l->dialer = NULL;
    l->resolve = NULL;
}

static void end(struct mux_link *l, const char *why)
{
    struct mux *m = l->mux;
    if (!m) return;
    l->mux = NULL;
    (void)snprintf(l->failure, sizeof l->failure, "%s", why);
    stop_dialling(l);
    if (!l->closing) (void)uv_timer_stop(&l->tick);
    if (l->connection)
        connection_close(l->connection);
    else if (l->fd >= 0)
        (void)close(l->fd);
    mux_free(m, l->fd < 0 ? MUX_UNREACHED : MUX_LOST, l->failure);
    if (!l->closing && l->options.ended) l->options.ended(l->options.self, l->failure);
}

static void watch(struct mux_link *l, int fd, int events)
{
    if (!l->closing && !fd_watch_set(&l->watch, fd, events)) end(l, "out of memory");
}

/* ---- bytes ---- */

static const char *receive(struct mux_link *l)
{
    uint8_t bytes[READ_LEN];
    if (!l->connection) {
        l->silent_ticks = 0;
        return mux_receive(l->mux, l->fd);
    }
    l->unread = true;
    for (int i = 0; i < READS_PER_TURN && l->unread && !l->closing; i++) {
        ssize_t len = connection_read(l->connection, bytes, sizeof bytes);
        if (len < 0) return connection_failure(l->connection);
        if (len) l->silent_ticks = 0;
        if (!mux_input(l->mux, bytes, (size_t)len)) return mux_failure(l->mux);
        l->unread = len == sizeof bytes;
    }
    if (l->unread) wake(l);
    return NULL;
}

static const char *transmit(struct mux_link *l)
{
    const uint8_t *bytes;
    if (!l->connection) return mux_send(l->mux, l->fd);
    for (size_t len; !mux_failure(l->mux) && (len = mux_output(l->mux, &bytes));) {
        ssize_t sent = connection_write(l->connection, bytes, len);
        if (sent <= 0) return sent ? connection_failure(l->connection) : NULL;
        mux_sent(l->mux, (size_t)sent);
    }
    return mux_failure(l->mux);
}

static void flush(struct mux_link *l)
{
    const char *why = transmit(l);
    /* The other end's last frames may still be unread. */
    for (int i = 0; why && i < READS_PER_TURN && !receive(l); i++) {
    }
    if (why)
        end(l, why);
    else
        watch(l, l->fd, POLLIN | (mux_output(l->mux, NULL) ? POLLOUT : 0));
}

/* ---- dialling ---- */

static void use_connection(struct mux_link *l, struct connection *c)
{
    l->connection = c;
    l->fd = connection_fd(c);
    l->remote = *connection_remote(c);
    l->has_remote = l->unread = true;
    l->silent_ticks = 0;
    wake(l);
}

static const char *check_node(void *self, const struct connection *c)
{
    const struct mux_link *l = self;
    if (!dsdn_equal32(connection_remote(c)->key, l->dial_options.key))
        return "its TLS certificate is for another key";
    return connection_remote(c)->not_after_ms < clock_time() ? "its TLS certificate has expired" : NULL;
}

/* A name that does not resolve leaves the routes that the finder knows.  False: there is no dial. */
static bool start_dial(struct mux_link *l)
{
    const struct addrinfo *a = NULL;
    if (l->resolve && !dsdn_resolve_over(l->resolve, &a, &l->unresolved)) {
        watch(l, dsdn_resolve_fd(l->resolve), POLLIN);
        return false;
    }
    fd_watch_end(&l->watch);
    if (!l->dialer || !(l->dial = dial_new(l->dialer, &l->dial_options))) {
        end(l, "out of memory or file descriptors");
        return false;
    }
    for (; a; a = a->ai_next) {
        const struct ip_port address = ip_from_socket(a->ai_addr);
        dial_add_address(l->dial, &address,
                         a->ai_family == AF_INET6
                             ? ((const struct sockaddr_in6 *)(const void *)a->ai_addr)->sin6_scope_id
                             : 0);
    }
    return true;
}

static void advance_dial(struct mux_link *l)
{
    struct connection *c;
    char why[sizeof l->failure];
    if (!l->dial && !start_dial(l)) return;
    enum connection_state state = dial_advance(l->dial, &c);
    if (state == CONNECTION_OPEN) {
        stop_dialling(l);
        use_connection(l, c);
    } else if (state == CONNECTION_FAILED) {
        end(l, l->unresolved ? l->unresolved : dial_explain(l->dial, why, sizeof why));
    } else {
        watch(l, dial_fd(l->dial), POLLIN);
    }
}

/* ---- the loop ---- */

static void on_ready(void *self, bool readable)
{
    struct mux_link *l = self;
    const char *why = l->fd >= 0 && readable ? receive(l) : NULL;
    if (why)
        end(l, why);
    else if (l->fd < 0)
        advance_dial(l);
    else if (l->options.prompt && !l->closing)
        flush(l);
    else if (l->watch.events != POLLIN)
        wake(l);
}

static void on_soon(uv_idle_t *idle)
{
    struct mux_link *l = idle->data;
    (void)uv_idle_stop(idle);
    if (l->mux && (l->fd < 0 || l->unread)) on_ready(l, true);
    if (l->mux && l->fd >= 0) flush(l);
}

static void on_tick(uv_timer_t *timer)
{
    struct mux_link *l = timer->data;
    if (++l->silent_ticks >= SILENT_TICKS)
        end(l, l->fd < 0 ? "the connection timed out" : "the other end has stopped responding");
    else if (l->silent_ticks >= PING_TICKS && l->fd >= 0)
        mux_ping(l->mux);
}

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t head_len)
{
    const struct mux_link *l = self;
    if (l->closing)
        mux_reset(s, MUX_UNAVAILABLE, "the link is closing");
    else
        l->options.accept(l->options.self, s, kind, head, head_len);
}

/* ---- for the owner ---- */

static struct mux_link *create(const struct mux_link_options *options, bool initiator)
{
    struct mux_link *l = malloc(sizeof *l);
    if (!l) return NULL;
    *l = (struct mux_link){.options = *options,
                           .watch = {.loop = options->loop, .ready = on_ready, .self = l},
                           .handle_cnt = 2,
                           .fd = -1};
    l->mux = mux_new(
        &(struct mux_options){initiator, options->streams_max, options->accept ? on_stream : NULL, wake, l, NULL});
    if (!l->mux) {
        free(l);
        return NULL;
    }
    uint64_t tick_ms = (options->silence_ms ? options->silence_ms : MUX_LINK_SILENCE_MS) / SILENT_TICKS + 1;
    (void)uv_idle_init(options->loop, &l->soon);
    (void)uv_timer_init(options->loop, &l->tick);
    l->soon.data = l->tick.data = l;
    if (options->silence_ms != MUX_LINK_PATIENT) (void)uv_timer_start(&l->tick, on_tick, tick_ms, tick_ms);
    wake(l);
    return l;
}

struct mux_link *mux_link_dial(const struct mux_link_options *options, const struct mux_target *target)
{
    struct mux_link *l = create(options, true);
    if (!l) return NULL;
    l->dial_options = (struct dial_options){.protocol = CONNECTION_SERVICE,
                                            .identity = target->identity,
                                            .finds = true,
                                            .check = check_node,
                                            .self = l};
    memcpy(l->dial_options.key, target->key, 32);
    l->dialer = target->dialer ? dialer_hold(target->dialer) : dialer_new(0);
    if (target->address && *target->address && dsdn_resolve_new(target->address, &l->resolve, NULL))
        l->unresolved = "its address cannot be resolved";
    return l;
}

struct mux_link *mux_link_accept(const struct mux_link_options *options, struct connection *c)
{
    struct mux_link *l = create(options, false);
    if (l)
        use_connection(l, c);
    else
        connection_close(c);
    return l;
}

struct mux_link *mux_link_over(const struct mux_link_options *options, int fd, bool initiator)
{
    struct mux_link *l = create(options, initiator);
    if (!l) {
        (void)close(fd);
        return NULL;
    }
    l->fd = fd;
    if (fd_watch_set(&l->watch, fd, POLLIN)) return l; /* which also makes it non-blocking */
    mux_link_close(l);
    return NULL;
}

static void on_closed(uv_handle_t *handle)
{
    struct mux_link *l = handle->data;
    if (--l->handle_cnt) return;
    if (l->mux && l->fd >= 0) (void)transmit(l);
    end(l, "the link was closed");
    free(l);
}

void mux_link_close(struct mux_link *l)
{
    if (!l) return;
    l->closing = true;
    stop_dialling(l);
    uv_close((uv_handle_t *)&l->soon, on_closed);
    uv_close((uv_handle_t *)&l->tick, on_closed);
}

struct mux_stream *mux_link_open(struct mux_link *l, uint8_t kind, const void *head, size_t head_len)
{
    return l->mux ? mux_open(l->mux, kind, head, head_len) : NULL;
}

void mux_link_flush(struct mux_link *l)
{
    if (l->mux && l->fd >= 0) flush(l);
}

const struct connection_remote *mux_link_remote(const struct mux_link *l)
{
    return l->has_remote ? &l->remote : NULL;
}

const char *mux_link_failure(const struct mux_link *l)
{
    return l->mux ? NULL : l->failure;
}

size_t mux_link_stream_count(const struct mux_link *l)
{
    return l->mux ? mux_stream_count(l->mux) : 0;
}

bool mux_link_is_congested(const struct mux_link *l)
{
    return l->mux && mux_output(l->mux, NULL) > MUX_OUTPUT_MAX / 4;
}

uv_loop_t *mux_link_loop(const struct mux_link *l)
{
    return l->options.loop;
}

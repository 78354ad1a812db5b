#include "net/rpc/carrier.h"

#include "net/address.h"
#include "net/backoff.h"
#include "net/rpc/resolve.h"
#include "net/rpc/wire.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum {
    ADDRESS = 272,
    EVENTS = 64,
    TICK_MS = 50,
    CONNECT_MS = 5000, /* two packets may be lost */
    RECONNECT_MS = 50,
    RECONNECT_MOST_MS = 2000,
    REPLY_MS = 10000, /* for an answer to be taken, while all desks are free ... */
    REPLY_LEAST_MS = 250
};

/* A descriptor that the system watches; first member of whatever it is of. */
struct watched {
    int fd;
    uint32_t events; /* 0: none */
    void (*ready)(struct dsdn_carry *c, struct watched *w, uint32_t events);
    struct watched *gone; /* next of those that ended */
};

/* An entry of the queue.  It lies in the request or reply that it is about, so the queue needs no memory. */
struct event {
    struct event *next;
    struct dsdn_carry_in in;
};

/* One request to another node. */
struct call {
    struct event event;
    struct line *line;
    enum { CALL_FREE, CALL_ASKED, CALL_OVER } state; /* OVER: its event is in the queue ... */
    bool cancelled;                                  /* ... and nobody wants it */
    uint32_t number;
};

/* An address, and the connection to it. */
struct line {
    struct watched watched;
    struct line *next;
    char address[ADDRESS];
    enum line_state { LINE_DOWN, LINE_ASKS, LINE_CONNECTS, LINE_UP } state; /* ASKS: what its name stands for */
    struct dsdn_resolve *resolve;
    const struct addrinfo *at;
    uint64_t since_ms, again_ms, used_ms; /* of its state; not dialled before; when it was asked last */
    uint32_t pause_ms, busy_cnt, numbers;
    struct call calls[DSDN_CARRY_CONTEXTS];
    struct dsdn_wire wire;
};

/* Who is connected. */
struct pipe {
    struct watched watched;
    struct pipe *next;
    uint64_t from;              /* dsdn_address_network */
    uint64_t heard_ms;          /* when a whole message came last */
    uint32_t desks;             /* that work for it */
    struct dsdn_message *waits; /* for a desk: until then nothing is read */
    uint64_t turn;              /* since when it waits, or sends the message that is not whole yet */
    struct dsdn_wire wire;
};

/* One request of somebody. */
struct desk {
    struct event event;
    struct desk *free; /* next of those */
    struct pipe *pipe; /* NULL: whoever asked is gone */
    uint32_t number;
    bool busy, answered;
    struct dsdn_message *room;
};

struct dsdn_carry {
    struct dsdn_carry_options options;
    int epoll;
    struct watched timer, listener;
    bool ticks, deaf;   /* deaf: there were no descriptors for more connections */
    bool looks, looked; /* takes from the sockets now; did since the queue was empty */
    struct event *first, **last;
    struct line *lines;
    struct pipe *pipes;
    uint32_t pipe_cnt, waiting_cnt, busy; /* busy: desks */
    uint64_t turns;
    struct desk *desks, *free;
    struct watched *gone;
};

static uint64_t now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* ---- what is watched ---- */

static bool watch(const struct dsdn_carry *c, struct watched *w, uint32_t events)
{
    struct epoll_event e = {.events = events, .data.ptr = w};
    if (w->events == events) return true;
    int op = !w->events ? EPOLL_CTL_ADD : events ? EPOLL_CTL_MOD : EPOLL_CTL_DEL;
    if (epoll_ctl(c->epoll, op, w->fd, &e) != 0) return false;
    w->events = events;
    return true;
}

/* Its memory stays until no event that the system has told can be about it. */
static void bury(struct dsdn_carry *c, struct watched *w)
{
    w->gone = c->gone;
    c->gone = w;
}

static void tick_at(struct dsdn_carry *c, bool ticks, bool at_once)
{
    const struct itimerspec t = {.it_interval.tv_nsec = ticks ? TICK_MS * 1000000 : 0,
                                 .it_value.tv_nsec = at_once ? 1
                                                     : ticks ? TICK_MS * 1000000
                                                             : 0};
    c->ticks = ticks;
    timerfd_settime(c->timer.fd, 0, &t, NULL);
}

/* ---- the queue ---- */

static void push(struct dsdn_carry *c, struct event *event)
{
    if (!c->first && !c->looks)
        tick_at(c, true, true); /* nothing came by a socket: who watches has to hear of it */
    event->next = NULL;
    *c->last = event;
    c->last = &event->next;
}

static struct event *pop(struct dsdn_carry *c)
{
    struct event *event = c->first;
    if (!event) return NULL;
    c->first = event->next;
    if (!c->first) c->last = &c->first;
    return event;
}

/* ---- asking ---- */

static void call_over(struct dsdn_carry *c, struct call *call, struct dsdn_message *m, const char *why)
{
    call->state = CALL_OVER;
    call->event.in.what = m ? DSDN_CARRY_ANSWER : DSDN_CARRY_LOST;
    call->event.in.message = m;
    call->event.in.why = why;
    push(c, &call->event);
}

static void line_lose(struct dsdn_carry *c, struct line *l, const char *why)
{
    for (uint32_t i = 0; i < DSDN_CARRY_CONTEXTS; i++)
        if (l->calls[i].state == CALL_ASKED) call_over(c, &l->calls[i], NULL, why);
}

static void line_state(struct line *l, enum line_state state)
{
    l->state = state;
    l->since_ms = now();
}

/* There is no connection, or none any more. */
static void line_down(struct dsdn_carry *c, struct line *l, const char *why)
{
    bool was_up = l->state == LINE_UP;
    if (l->state == LINE_CONNECTS) close(l->watched.fd);
    if (l->state == LINE_ASKS) watch(c, &l->watched, 0);
    l->watched.events = 0;
    dsdn_resolve_free(l->resolve);
    l->resolve = NULL;
    line_state(l, LINE_DOWN);
    if (was_up || c->options.refusals) {
        dsdn_wire_close(&l->wire);
        line_lose(c, l, why);
        return;
    }
    l->pause_ms = (uint32_t)backoff_next(l->pause_ms, RECONNECT_MS, RECONNECT_MOST_MS);
    l->again_ms = now() + l->pause_ms;
}

/* Tries the addresses from l->at on.  `why` the last one failed. */
static void line_connect(struct dsdn_carry *c, struct line *l, const char *why)
{
    for (; l->at; l->at = l->at->ai_next) {
        int fd = socket(l->at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), yes = 1;
        if (fd >= 0 && (connect(fd, l->at->ai_addr, l->at->ai_addrlen) == 0 || errno == EINPROGRESS)) {
            setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
            l->watched.fd = fd;
            line_state(l, LINE_CONNECTS);
            if (watch(c, &l->watched, EPOLLOUT)) return;
        }
        why = strerrordesc_np(errno);
        if (fd >= 0) close(fd);
        line_state(l, LINE_DOWN);
    }
    line_down(c, l, why);
}

static void line_resolved(struct dsdn_carry *c, struct line *l)
{
    const char *why;
    if (!dsdn_resolve_over(l->resolve, &l->at, &why)) return;
    if (l->state == LINE_ASKS) watch(c, &l->watched, 0);
    line_state(l, LINE_DOWN);
    line_connect(c, l, why);
}

static void line_dial(struct dsdn_carry *c, struct line *l)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_resolve_new(l->address, &l->resolve, &why)) {
        line_down(c, l, dsdn_error_text(why.code));
        return;
    }
    line_resolved(c, l);
    if (!l->resolve || l->state != LINE_DOWN) return;
    l->watched.fd = dsdn_resolve_fd(l->resolve);
    line_state(l, LINE_ASKS);
    watch(c, &l->watched, EPOLLIN);
}

static bool line_read(struct dsdn_carry *c, struct line *l)
{
    struct dsdn_message *m;
    for (;;) {
        if (!dsdn_wire_read(&l->wire, &m)) return false;
        if (!m) return true;
        struct call *call = &l->calls[m->number % DSDN_CARRY_CONTEXTS];
        if (call->state == CALL_ASKED && call->number == m->number)
            call_over(c, call, m, NULL);
        else
            free(m);
    }
}

/* Whether there is more to write decides what is watched. */
static void line_write(struct dsdn_carry *c, struct line *l)
{
    if (!dsdn_wire_write(&l->wire) || !watch(c, &l->watched, EPOLLIN | (l->wire.out ? EPOLLOUT : 0)))
        line_down(c, l, "the connection broke");
}

static void line_ready(struct dsdn_carry *c, struct watched *w, uint32_t events)
{
    struct line *l = (struct line *)w;
    int failed = 0;
    socklen_t len = sizeof failed;
    if (l->state == LINE_ASKS) {
        line_resolved(c, l);
    } else if (l->state == LINE_CONNECTS) {
        if (getsockopt(w->fd, SOL_SOCKET, SO_ERROR, &failed, &len) != 0) failed = errno;
        if (failed) {
            close(w->fd);
            w->events = 0;
            l->at = l->at->ai_next;
            line_state(l, LINE_DOWN);
            line_connect(c, l, strerrordesc_np(failed));
            return;
        }
        line_state(l, LINE_UP);
        l->pause_ms = 0;
        l->wire.fd = w->fd;
        line_write(c, l);
    } else if (l->state == LINE_UP) {
        if (events == EPOLLOUT || line_read(c, l))
            line_write(c, l);
        else
            line_down(c, l, "the connection broke");
    }
}

static int line_open(struct dsdn_carry *c, const char *address, struct line **out, struct dsdn_error *error)
{
    char host[256], port[8];
    if (strlen(address) >= ADDRESS || !dsdn_resolve_split(address, host, port))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a valid HOST:PORT", address);
    struct line *l = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a connection");
    l->watched.ready = line_ready;
    l->wire = (struct dsdn_wire){.fd = -1, .side = DSDN_WIRE_ASKS, .message_max = c->options.message_max};
    snprintf(l->address, sizeof l->address, "%s", address);
    l->next = c->lines;
    c->lines = l;
    if (!c->ticks) tick_at(c, true, false);
    *out = l;
    return DSDN_OK;
}

int dsdn_carry_ask(struct dsdn_carry *c, const char *address, uint64_t tag, struct dsdn_view head,
                   struct dsdn_view bytes, struct dsdn_error *error)
{
    struct line *l = c->lines;
    while (l && strcmp(l->address, address) != 0) l = l->next;
    int rc = l ? DSDN_OK : line_open(c, address, &l, error);
    if (rc) return rc;
    uint32_t i = 0;
    while (i < DSDN_CARRY_CONTEXTS && l->calls[i].state != CALL_FREE) i++;
    if (i == DSDN_CARRY_CONTEXTS)
        return dsdn_fail(error, DSDN_E_AGAIN, "%u requests to %s are already in progress", DSDN_CARRY_CONTEXTS,
                         address);
    uint32_t number = (l->numbers++ * DSDN_CARRY_CONTEXTS + i) | 1u << 31;
    if (!dsdn_wire_say(&l->wire, number, head, bytes))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a message of %zu bytes",
                         head.len + bytes.len);
    l->calls[i] = (struct call){.line = l, .state = CALL_ASKED, .number = number, .event.in.tag = tag};
    l->busy_cnt++;
    l->used_ms = now();
    if (l->state == LINE_DOWN && l->used_ms >= l->again_ms)
        line_dial(c, l);
    else if (l->state == LINE_UP && l->wire.out)
        watch(c, &l->watched, EPOLLIN | EPOLLOUT);
    return DSDN_OK;
}

void dsdn_carry_cancel(struct dsdn_carry *c, uint64_t tag)
{
    for (struct line *l = c->lines; l; l = l->next)
        for (uint32_t i = 0; i < DSDN_CARRY_CONTEXTS && l->busy_cnt; i++) {
            struct call *call = &l->calls[i];
            if (call->state == CALL_FREE || call->event.in.tag != tag) continue;
            call->cancelled = true;
            if (call->state == CALL_OVER) continue;
            dsdn_wire_drop(&l->wire, call->number, 0);
            call->state =
                CALL_FREE; /* should an answer come, it has not the number of whoever is next here */
            l->busy_cnt--;
        }
}

/* ---- answering ---- */

static void desk_free(struct dsdn_carry *c, struct desk *d)
{
    if (d->pipe) d->pipe->desks--;
    d->busy = false;
    d->free = c->free;
    c->free = d;
    c->busy--;
}

static void on_over(void *self, uint32_t slot)
{
    struct dsdn_carry *c = self;
    desk_free(c, &c->desks[slot]);
}

static void pipe_end(struct dsdn_carry *c, struct pipe *p)
{
    struct pipe **at = &c->pipes;
    while (*at != p) at = &(*at)->next;
    *at = p->next;
    c->pipe_cnt--;
    c->waiting_cnt -= p->waits != NULL;
    free(p->waits);
    for (uint32_t i = 0; p->desks && i < c->options.requests; i++) {
        struct desk *d = &c->desks[i];
        if (!d->busy || d->pipe != p) continue;
        if (d->answered) {
            desk_free(c, d);
        } else {
            d->pipe = NULL;
            p->desks--;
        }
    }
    dsdn_wire_close(&p->wire);
    p->watched.ready = NULL;
    bury(c, &p->watched);
}

static bool desk_take(struct dsdn_carry *c, struct pipe *p, struct dsdn_message *m)
{
    struct desk *d = c->free;
    if (!d || p->desks >= c->options.requests / 2) return false;
    c->free = d->free;
    c->busy++;
    p->desks++;
    d->busy = true;
    d->answered = false;
    d->pipe = p;
    d->number = m->number;
    d->event.in = (struct dsdn_carry_in){
        .what = DSDN_CARRY_REQUEST, .slot = (uint32_t)(d - c->desks), .from = p->from, .message = m};
    push(c, &d->event);
    return true;
}

/* Reads until there is nothing more, or nobody to take it.  False: whoever was there is gone. */
static bool pipe_read(struct dsdn_carry *c, struct pipe *p)
{
    struct dsdn_message *m;
    while (!p->waits) {
        bool sends = p->wire.in != NULL;
        if (!dsdn_wire_read(&p->wire, &m)) return false;
        if (!m) {
            if (!sends && p->wire.in) p->turn = c->turns++;
            break;
        }
        p->heard_ms = now();
        if (desk_take(c, p, m)) continue;
        p->waits = m;
        p->turn = c->turns++;
        c->waiting_cnt++;
    }
    return true;
}

static void pipe_go_on(struct dsdn_carry *c, struct pipe *p, bool reads)
{
    if ((reads && !pipe_read(c, p)) || !dsdn_wire_write(&p->wire) ||
        !watch(c, &p->watched, EPOLLRDHUP | (p->waits ? 0 : EPOLLIN) | (p->wire.out ? EPOLLOUT : 0)))
        pipe_end(c, p);
}

static void pipe_ready(struct dsdn_carry *c, struct watched *w, uint32_t events)
{
    struct pipe *p = (struct pipe *)w;
    if (p->waits && events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) /* nobody would read the answer */
        pipe_end(c, p);
    else
        pipe_go_on(c, p, events != EPOLLOUT);
}

/* There are desks again: whoever waits for longest has the first. */
static void seat(struct dsdn_carry *c)
{
    while (c->waiting_cnt && c->free) {
        struct pipe *best = NULL;
        for (struct pipe *p = c->pipes; p; p = p->next)
            if (p->waits && p->desks < c->options.requests / 2 && (!best || p->turn < best->turn)) best = p;
        if (!best) return;
        struct dsdn_message *m = best->waits;
        best->waits = NULL;
        c->waiting_cnt--;
        desk_take(c, best, m);
        pipe_go_on(c, best, true); /* what was read ahead */
    }
}

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* All places are taken: of those for whom nothing is done, who was silent for longest has to go.  Else some addresses with silent
 * connections would keep everybody out. */
static void pipe_make_room(struct dsdn_carry *c)
{
    struct pipe *best = NULL;
    for (struct pipe *p = c->pipes; p; p = p->next) /* the newest come first */
        if (!p->desks && !p->waits && (!best || p->heard_ms <= best->heard_ms)) best = p;
    if (best) pipe_end(c, best);
}

static void pipe_open(struct dsdn_carry *c, int fd, uint64_t from)
{
    uint32_t others = 0;
    int yes = 1;
    for (const struct pipe *p = c->pipes; p; p = p->next) others += p->from == from;
    if (c->pipe_cnt >= c->options.pipes && others < DSDN_CARRY_PIPES_ADDRESS) pipe_make_room(c);
    struct pipe *p =
        c->pipe_cnt < c->options.pipes && others < DSDN_CARRY_PIPES_ADDRESS ? calloc(1, sizeof *p) : NULL;
    if (!p) {
        close(fd);
        return;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    p->watched = (struct watched){.fd = fd, .ready = pipe_ready};
    p->wire = (struct dsdn_wire){.fd = fd,
                                 .side = DSDN_WIRE_ANSWERS,
                                 .message_max = c->options.message_max,
                                 .over = on_over,
                                 .self = c};
    p->from = from;
    p->heard_ms = now();
    p->next = c->pipes;
    c->pipes = p;
    c->pipe_cnt++;
    pipe_go_on(c, p, false);
}

static void on_connection(struct dsdn_carry *c, struct watched *w, uint32_t events)
{
    (void)events;
    for (int i = 0; i < EVENTS; i++) {
        union address from = {.v6 = {.sin6_port = 0}};
        uint8_t address[16];
        socklen_t len = sizeof from;
        int fd = accept4(w->fd, &from.any, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            dsdn_address_of(&from.any, address);
            pipe_open(c, fd, dsdn_address_network(address));
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            c->deaf = watch(c, w, 0); /* until the next tick */
            return;
        } else if (errno != ECONNABORTED && errno != EINTR) {
            return;
        }
    }
}

static int listen_at(const struct addrinfo *a)
{
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), yes = 1;
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        bind(fd, a->ai_addr, a->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    if (fd >= 0) close(fd);
    return -1;
}

int dsdn_carry_listen(struct dsdn_carry *c, const char *address, uint16_t *port, struct dsdn_error *error)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    struct addrinfo *found;
    union address at = {.v6 = {.sin6_port = 0}};
    socklen_t len = sizeof at;
    char host[256], number[8];
    if (c->desks) return dsdn_fail(error, DSDN_E_USAGE, "the RPC server is already listening");
    if (!dsdn_resolve_split(address, host, number))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a valid listen address: expected HOST:PORT with a port up to 65535", address);
    int unknown = getaddrinfo(*host ? host : NULL, number, &hints, &found);
    if (unknown)
        return dsdn_fail(error, DSDN_E_IO, "cannot listen at %s: %s", address, gai_strerror(unknown));
    int fd = listen_at(found), failed = errno;
    freeaddrinfo(found);
    if (fd < 0)
        return dsdn_fail(error, DSDN_E_IO, "cannot listen at %s: %s", address, strerrordesc_np(failed));
    c->listener.fd = fd; /* from here on free closes it */
    c->desks = calloc(c->options.requests, sizeof *c->desks);
    if (!c->desks || !watch(c, &c->listener, EPOLLIN))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a listener");
    for (uint32_t i = c->options.requests; i--; c->free = &c->desks[i]) c->desks[i].free = c->free;
    getsockname(fd, &at.any, &len);
    if (port) *port = ntohs(at.any.sa_family == AF_INET6 ? at.v6.sin6_port : at.v4.sin_port);
    return DSDN_OK;
}

uint8_t *dsdn_carry_room(struct dsdn_carry *c, uint32_t slot)
{
    struct desk *d = &c->desks[slot];
    if (!d->room) d->room = dsdn_message_new(c->options.message_max);
    return d->room ? d->room->bytes : NULL;
}

void dsdn_carry_reply(struct dsdn_carry *c, uint32_t slot, uint32_t len)
{
    struct desk *d = &c->desks[slot];
    struct dsdn_message *m = d->room;
    struct pipe *p = d->pipe;
    d->room = NULL;
    if (!len || !m || !p) {
        free(m);
        desk_free(c, d);
    } else {
        d->answered = true;
        m->len = len;
        m->number = d->number;
        m->slot = slot;
        m->since_ms = now();
        dsdn_wire_put(&p->wire, m);
        pipe_go_on(c, p, false);
    }
    seat(c);
}

void dsdn_carry_answer(struct dsdn_carry *c, uint32_t slot, struct dsdn_view bytes)
{
    struct desk *d = &c->desks[slot];
    free(d->room);
    d->room = dsdn_message_new(bytes.len);
    if (d->room) memcpy(d->room->bytes, bytes.bytes, bytes.len);
    dsdn_carry_reply(c, slot, (uint32_t)bytes.len);
}

/* ---- time ---- */

/* Who asks and never reads keeps a desk from others: the fewer are free, the less time he has. */
static uint64_t patience(const struct dsdn_carry *c)
{
    uint32_t ms = REPLY_MS / c->options.requests * (c->options.requests - c->busy);
    return ms > REPLY_LEAST_MS ? ms : REPLY_LEAST_MS;
}

static void line_tick(struct dsdn_carry *c, struct line *l, uint64_t at)
{
    if (l->state == LINE_DOWN && l->wire.out && at >= l->again_ms)
        line_dial(c, l);
    else if ((l->state == LINE_CONNECTS || l->state == LINE_ASKS) && at - l->since_ms >= CONNECT_MS)
        line_down(c, l, strerrordesc_np(ETIMEDOUT));
}

/* Messages that never become whole take no more memory than halves_max: whoever has been sending his for longest has to go. */
static void pipes_cut(struct dsdn_carry *c)
{
    for (;;) {
        struct pipe *first = NULL;
        size_t halves = 0;
        for (struct pipe *p = c->pipes; p; p = p->next) {
            if (!p->wire.in) continue;
            halves += p->wire.in->done;
            if (!first || p->turn < first->turn) first = p;
        }
        if (halves <= c->options.halves_max) return;
        pipe_end(c, first);
    }
}

static void on_tick(struct dsdn_carry *c, struct watched *w, uint32_t events)
{
    uint64_t times, at = now(), late = patience(c);
    (void)events;
    if (read(w->fd, &times, sizeof times) < 0) return;
    if (c->deaf) c->deaf = !watch(c, &c->listener, EPOLLIN);
    for (struct pipe *p = c->pipes, *next; p; p = next) {
        next = p->next;
        dsdn_wire_drop(&p->wire, 0, at > late ? at - late : 0);
        if (at - p->heard_ms >= c->options.idle_ms) pipe_end(c, p);
    }
    if (c->options.halves_max) pipes_cut(c);
    for (struct line **link = &c->lines; *link;) {
        struct line *l = *link;
        line_tick(c, l, at);
        if (l->busy_cnt || at - l->used_ms < c->options.idle_ms) {
            link = &l->next;
            continue;
        }
        *link = l->next;
        line_down(c, l, NULL);
        dsdn_wire_close(&l->wire);
        bury(c, &l->watched);
    }
    if (!c->lines && !c->pipes && !c->deaf) tick_at(c, false, false);
}

/* ---- what came ---- */

static void look(struct dsdn_carry *c)
{
    struct epoll_event events[EVENTS];
    c->looks = true;
    int cnt = epoll_wait(c->epoll, events, EVENTS, 0);
    for (int i = 0; i < cnt; i++) {
        struct watched *w = events[i].data.ptr;
        if (w->events && w->ready) w->ready(c, w, events[i].events);
    }
    seat(c);
    if (c->pipes && !c->ticks) tick_at(c, true, false);
    for (struct watched *w = c->gone, *next; w; w = next) {
        next = w->gone;
        free(w);
    }
    c->gone = NULL;
    c->looks = false;
}

bool dsdn_carry_next(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    if (!c->first && c->looked) {
        c->looked = false;
        return false;
    }
    if (!c->looked) look(c);
    c->looked = true;
    for (struct event *event; (event = pop(c));) {
        const struct dsdn_message *m = event->in.message;
        *in = event->in;
        event->in.message = NULL;
        if (m) in->bytes = (struct dsdn_view){m->bytes, m->len};
        if (in->what == DSDN_CARRY_REQUEST) return true;
        struct call *call = (struct call *)event;
        call->state = CALL_FREE;
        call->line->busy_cnt--;
        if (!call->cancelled) return true;
        free(in->message);
    }
    c->looked = false;
    return false;
}

void dsdn_carry_release(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    (void)c;
    free(in->message);
    in->message = NULL;
}

/* ---- beginning and end ---- */

int dsdn_carry_new(const struct dsdn_carry_options *options, struct dsdn_carry **carrier,
                   struct dsdn_error *error)
{
    struct dsdn_carry *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a carrier");
    c->options = *options;
    if (!c->options.idle_ms) c->options.idle_ms = DSDN_CARRY_IDLE_MS;
    if (!c->options.message_max) c->options.message_max = DSDN_CARRY_MESSAGE_MAX;
    if (!c->options.requests) c->options.requests = DSDN_CARRY_REQUESTS;
    if (!c->options.pipes) c->options.pipes = DSDN_CARRY_PIPES;
    c->last = &c->first;
    c->epoll = epoll_create1(EPOLL_CLOEXEC);
    c->timer =
        (struct watched){.fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC), .ready = on_tick};
    c->listener = (struct watched){.fd = -1, .ready = on_connection};
    if (c->epoll < 0 || c->timer.fd < 0 || !watch(c, &c->timer, EPOLLIN)) {
        int failed = errno;
        dsdn_carry_free(c);
        return dsdn_fail_errno(error, failed, "a carrier");
    }
    *carrier = c;
    return DSDN_OK;
}

int dsdn_carry_fd(const struct dsdn_carry *c)
{
    return c->epoll;
}

void dsdn_carry_wait(struct dsdn_carry *c, uint32_t wait_ms)
{
    struct pollfd ready = {.fd = c->epoll, .events = POLLIN};
    (void)poll(&ready, 1, (int)wait_ms);
}

void dsdn_carry_free(struct dsdn_carry *c)
{
    if (!c) return;
    for (struct event *event; (event = pop(c));) free(event->in.message);
    while (c->pipes) pipe_end(c, c->pipes);
    for (struct line *l = c->lines, *next; l; l = next) {
        next = l->next;
        for (uint32_t i = 0; i < DSDN_CARRY_CONTEXTS; i++) l->calls[i].state = CALL_FREE;
        line_down(c, l, NULL);
        dsdn_wire_close(&l->wire);
        bury(c, &l->watched);
    }
    for (struct watched *w = c->gone, *next; w; w = next) {
        next = w->gone;
        free(w);
    }
    for (uint32_t i = 0; c->desks && i < c->options.requests; i++) free(c->desks[i].room);
    free(c->desks);
    if (c->listener.fd >= 0) close(c->listener.fd);
    if (c->timer.fd >= 0) close(c->timer.fd);
    if (c->epoll >= 0) close(c->epoll);
    free(c);
}

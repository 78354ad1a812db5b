/* dial.c: the race.  One epoll descriptor holds the attempts' descriptors and a timer for the next route. */
#include "net/link/dial.h"

#include "net/clock.h"
#include "net/link/punch.h"
#include "net/link/way.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { MEMORIES = 256, FIND_MS = 50 };

/* The route that won the last race for a target. */
struct memory {
    uint8_t key[32];
    struct ip_port target; /* its first route's address, which stands in for a key that is zero */
    enum connection_way way;
    struct ip_port address;
    uint64_t until_ms;
};

struct dialer {
    unsigned owner_cnt, ways;
    void *shared[WAY_CNT];
    dial_finder *find;
    void *finder;
    struct memory memories[MEMORIES];
};

struct route {
    struct dial_result result; /* first, for tells_more */
    struct way_request request;
    bool punches; /* QUIC, with the help of a relay.  It goes just before that relay's circuit. */
    enum { ROUTE_WAITING, ROUTE_RUNNING, ROUTE_FAILED, ROUTE_SKIPPED } state;
    void *attempt;                 /* the way's part */
    struct connection *connection; /* then the handshake */
    int fd;                        /* that is watched, or -1 */
    uint64_t deadline_ms;          /* 0: none */
};

struct dial {
    struct dialer *dialer;
    struct dial_options options;
    int fd, timer_fd;
    uint64_t next_ms;    /* when the next route starts */
    struct route *first; /* that was started */
    enum { FIND_KNOWN, FIND_LATER, FIND_SEARCHING, FIND_OVER } finding;
    uint64_t find_ms, search_end_ms;
    bool in_finder, has_relay;
    uint32_t cnt;
    struct route *routes[DIAL_ROUTES];
};

static const char no_answer[] = "no answer";

/* ---- the dialer ---- */

struct dialer *dialer_new(unsigned ways)
{
    struct dialer *dialer = calloc(1, sizeof *dialer);
    if (!dialer) return NULL;
    dialer->ways = ways ? ways : WAYS_ALL;
    return dialer_hold(dialer);
}

struct dialer *dialer_hold(struct dialer *dialer)
{
    dialer->owner_cnt++;
    return dialer;
}

void dialer_free(struct dialer *dialer)
{
    if (!dialer || --dialer->owner_cnt) return;
    for (unsigned way = 0; way < WAY_CNT; way++)
        if (dialer->shared[way] && way_find(way)->release) way_find(way)->release(dialer->shared[way]);
    free(dialer);
}

void dialer_set_finder(struct dialer *dialer, dial_finder *find, void *self)
{
    dialer->find = find;
    dialer->finder = self;
}

static bool has_key(const struct dial *d)
{
    static const uint8_t zero[32];
    return !dsdn_equal32(d->options.key, zero);
}

/* The target's memory, or else the one that ends first, emptied if `claim` is set. */
static struct memory *find_memory(const struct dial *d, bool claim)
{
    struct memory *all = d->dialer->memories, *oldest = all;
    const struct ip_port *target = &d->routes[0]->result.address;
    for (struct memory *m = all; m < all + MEMORIES; m++) {
        if (dsdn_equal32(m->key, d->options.key) && (has_key(d) || ip_equal(&m->target, target))) return m;
        if (m->until_ms < oldest->until_ms) oldest = m;
    }
    if (!claim) return NULL;
    *oldest = (struct memory){.target = *target};
    memcpy(oldest->key, d->options.key, 32);
    return oldest;
}

/* A route that went first is not remembered again, so that a better one gets a new chance in the end. */
static void remember(const struct dial *d, const struct route *winner)
{
    if (winner == d->first) return;
    struct memory *m = find_memory(d, true);
    m->way = winner->result.way;
    m->address = winner->result.address;
    m->until_ms = clock_ticks() + DIAL_MEMORY_MS;
}

/* ---- routes ---- */

static bool allows(const struct dial *d, enum connection_way way)
{
    return (d->dialer->ways & d->options.ways) >> way & 1 && way_find(way);
}

static void add_route(struct dial *d, enum connection_way way, const struct ip_port *address, uint32_t interface, const uint8_t *relay)
{
    for (uint32_t i = 0; i < d->cnt; i++)
        if (d->routes[i]->result.way == way && ip_equal(&d->routes[i]->result.address, address)) return;
    struct route *r = allows(d, way) && d->cnt < DIAL_ROUTES ? malloc(sizeof *r) : NULL;
    if (!r) return;
    *r = (struct route){.result = {.way = way, .address = *address, .found = d->in_finder}, .punches = relay && way == WAY_QUIC, .fd = -1};
    r->request = (struct way_request){.address = *address, .interface = interface, .protocol = d->options.protocol,
                                      .identity = d->options.identity, .dialer = d->dialer, .shared = &d->dialer->shared[way]};
    memcpy(r->request.key, d->options.key, 32);
    if (relay) memcpy(r->request.relay, relay, 32);
    d->has_relay |= way == WAY_RELAY;
    d->routes[d->cnt++] = r;
}

/* Nothing filters loopback, so TCP alone gives the answer there.  "::" stands for a caller whose address a proxy has hidden, and
 * would lead to this machine. */
void dial_add_address(struct dial *d, const struct ip_port *address, uint32_t interface)
{
    if (memcmp(address->ip, &in6addr_any, sizeof address->ip) == 0) return;
    add_route(d, WAY_TCP, address, interface, NULL);
    if (ip_scope(address) == IP_LOOPBACK && allows(d, WAY_TCP)) return;
    add_route(d, WAY_QUIC, address, interface, NULL);
    add_route(d, WAY_WEBSOCKET, address, interface, NULL);
}

void dial_add_relay(struct dial *d, const uint8_t relay[32], const struct ip_port *address)
{
    if (!has_key(d)) return;
    if (punch_is_due(d->dialer->shared[WAY_QUIC], d->options.key)) add_route(d, WAY_QUIC, address, 0, relay);
    add_route(d, WAY_RELAY, address, 0, relay);
}

/* Lower goes first.  A node names relays only if it cannot be reached otherwise, so a transfer tries them early. */
static unsigned rank(const struct dial *d, const struct memory *m, const struct route *r)
{
    static const unsigned links[WAY_CNT] = {[WAY_QUIC] = 1, [WAY_TCP] = 2, [WAY_WEBSOCKET] = 3, [WAY_RELAY] = 4};
    static const unsigned transfers[WAY_CNT] = {[WAY_TCP] = 1, [WAY_RELAY] = 2, [WAY_QUIC] = 3, [WAY_WEBSOCKET] = 4};
    if (m && m->way == r->result.way && ip_equal(&m->address, &r->result.address) && clock_ticks() < m->until_ms) return 0;
    return (d->options.protocol == CONNECTION_PEER ? links : transfers)[r->punches ? WAY_RELAY : r->result.way];
}

static struct route *next_route(const struct dial *d)
{
    const struct memory *m = d->cnt > 1 ? find_memory(d, false) : NULL;
    struct route *best = NULL;
    for (uint32_t i = 0; i < d->cnt; i++)
        if (d->routes[i]->state == ROUTE_WAITING && (!best || rank(d, m, d->routes[i]) < rank(d, m, best))) best = d->routes[i];
    return best;
}

/* ---- one attempt ---- */

static void unwatch(struct dial *d, struct route *r)
{
    if (r->fd >= 0) (void)epoll_ctl(d->fd, EPOLL_CTL_DEL, r->fd, NULL);
    r->fd = -1;
}

static void stop_route(struct dial *d, struct route *r)
{
    unwatch(d, r);
    if (r->attempt) way_find(r->result.way)->end(r->attempt);
    connection_close(r->connection);
    r->attempt = r->connection = NULL;
}

static void fail_route(struct dial *d, struct route *r, const char *why)
{
    stop_route(d, r);
    r->state = ROUTE_FAILED;
    r->result.failure = why;
}

/* What one way has found at an address holds for the others there.  Only a refusal of TCP may be a firewall's, which passes UDP. */
static void conclude(struct dial *d, const struct route *failed, bool wrong_listener)
{
    bool refused = failed->result.way == WAY_TCP && strcmp(failed->result.failure, strerrordesc_np(ECONNREFUSED)) == 0;
    if (failed->result.way == WAY_RELAY || (!refused && !wrong_listener)) return;
    for (uint32_t i = 0; i < d->cnt; i++) {
        struct route *r = d->routes[i];
        if (r->state > ROUTE_RUNNING || r->result.way == WAY_RELAY || !ip_equal(&r->result.address, &failed->result.address)) continue;
        if (refused && r->result.way == WAY_QUIC) {
            r->deadline_ms = clock_ticks() + DIAL_REFUSED_MS;
        } else {
            stop_route(d, r);
            r->state = ROUTE_SKIPPED;
        }
    }
}

static const char *check(const struct dial *d, const struct connection *c)
{
    if (d->options.check) return d->options.check(d->options.self, c);
    return has_key(d) && !dsdn_equal32(d->options.key, connection_remote(c)->key) ? "another key answers there" : NULL;
}

static enum connection_state step_route(struct route *r, struct way_step *step)
{
    if (r->attempt) {
        const struct way *way = way_find(r->result.way);
        enum connection_state state = way->advance(r->attempt, step);
        if (state != CONNECTION_OPEN) return state;
        way->end(r->attempt);
        r->attempt = NULL;
        r->connection = step->connection;
    }
    enum connection_state state = connection_open(r->connection);
    r->result.reached |= (state == CONNECTION_WANTS_READ && r->result.way != WAY_RELAY) || state == CONNECTION_OPEN;
    *step = (struct way_step){.fd = connection_fd(r->connection), .why = connection_failure(r->connection)};
    return state;
}

/* True: it has won. */
static bool advance_route(struct dial *d, struct route *r)
{
    struct way_step step = {.fd = -1, .why = no_answer};
    unwatch(d, r); /* the way may close the descriptor */
    enum connection_state state = step_route(r, &step);
    if (state == CONNECTION_OPEN && !(step.why = check(d, r->connection))) return true;
    if (state == CONNECTION_OPEN || state == CONNECTION_FAILED) {
        fail_route(d, r, step.why);
        conclude(d, r, state == CONNECTION_OPEN);
        return false;
    }
    struct epoll_event event = {.events = state == CONNECTION_WANTS_READ ? EPOLLIN : EPOLLOUT, .data.ptr = r};
    if (epoll_ctl(d->fd, EPOLL_CTL_ADD, step.fd, &event) == 0)
        r->fd = step.fd;
    else
        fail_route(d, r, strerrordesc_np(errno));
    return false;
}

static bool start_route(struct dial *d, struct route *r)
{
    const char *why = "out of memory";
    bool preferred = r->punches || (!d->first && !d->has_relay && (d->options.protocol == CONNECTION_RPC || d->options.protocol == CONNECTION_SERVICE));
    d->next_ms = clock_ticks() + (preferred ? DIAL_RPC_DELAY_MS : DIAL_DELAY_MS);
    if (!d->first) d->first = r;
    r->state = ROUTE_RUNNING;
    r->attempt = way_find(r->result.way)->start(&r->request, &why);
    if (r->attempt) return advance_route(d, r);
    fail_route(d, r, why);
    conclude(d, r, false);
    return false;
}

/* ---- the race ---- */

static bool is_running(const struct dial *d)
{
    for (uint32_t i = 0; i < d->cnt; i++)
        if (d->routes[i]->state == ROUTE_RUNNING) return true;
    return false;
}

static void find_routes(struct dial *d)
{
    uint64_t now_ms = clock_ticks();
    bool search = d->finding != FIND_KNOWN;
    if (d->finding == FIND_LATER) d->search_end_ms = now_ms + DIAL_SEARCH_MS;
    d->in_finder = true;
    bool due = d->dialer->find && d->dialer->find(d->dialer->finder, d->options.key, search, d);
    d->in_finder = false;
    d->finding = !search ? FIND_LATER : due && (now_ms < d->search_end_ms || is_running(d)) ? FIND_SEARCHING : FIND_OVER;
    d->find_ms = now_ms + (search ? FIND_MS : DIAL_SEARCH_AFTER_MS);
}

static struct route *start_routes(struct dial *d)
{
    for (struct route *r; (r = next_route(d)) && (clock_ticks() >= d->next_ms || !is_running(d));)
        if (start_route(d, r)) return r;
    return NULL;
}

static struct route *race(struct dial *d)
{
    struct epoll_event events[DIAL_ROUTES + 1];
    int cnt = epoll_wait(d->fd, events, DIAL_ROUTES + 1, 0);
    for (int i = 0; i < cnt; i++) {
        struct route *r = events[i].data.ptr;
        if (r && r->state == ROUTE_RUNNING && advance_route(d, r)) return r;
    }
    for (uint32_t i = 0; i < d->cnt; i++) {
        struct route *r = d->routes[i];
        if (r->state == ROUTE_RUNNING && r->deadline_ms && clock_ticks() >= r->deadline_ms) fail_route(d, r, no_answer);
    }
    if (d->finding != FIND_OVER && clock_ticks() >= d->find_ms) find_routes(d);
    struct route *winner = start_routes(d);
    if (winner || is_running(d) || d->finding != FIND_LATER) return winner;
    find_routes(d);
    return start_routes(d);
}

/* Setting the timer also clears it. */
static void set_timer(const struct dial *d)
{
    uint64_t due_ms = d->finding == FIND_OVER ? UINT64_MAX : d->find_ms, now_ms = clock_ticks();
    struct itimerspec when = {.it_value.tv_sec = 0};
    for (uint32_t i = 0; i < d->cnt; i++) {
        const struct route *r = d->routes[i];
        uint64_t at_ms = r->state == ROUTE_WAITING ? d->next_ms : r->state == ROUTE_RUNNING && r->deadline_ms ? r->deadline_ms : UINT64_MAX;
        if (at_ms < due_ms) due_ms = at_ms;
    }
    uint64_t wait_ms = due_ms > now_ms ? due_ms - now_ms : 0;
    if (due_ms != UINT64_MAX) when.it_value = (struct timespec){(time_t)(wait_ms / 1000), (long)(wait_ms % 1000) * 1000000 + 1};
    (void)timerfd_settime(d->timer_fd, 0, &when, NULL);
}

enum connection_state dial_advance(struct dial *d, struct connection **connection)
{
    struct route *winner = race(d);
    *connection = NULL;
    if (!winner) {
        set_timer(d);
        return is_running(d) || d->finding != FIND_OVER ? CONNECTION_WANTS_READ : CONNECTION_FAILED;
    }
    remember(d, winner);
    *connection = winner->connection;
    winner->connection = NULL;
    return CONNECTION_OPEN;
}

struct dial *dial_new(struct dialer *dialer, const struct dial_options *options)
{
    struct dial *d = malloc(sizeof *d);
    if (!d) return NULL;
    *d = (struct dial){.dialer = dialer, .options = *options, .fd = epoll_create1(EPOLL_CLOEXEC)};
    if (!d->options.ways) d->options.ways = WAYS_ALL;
    if (!options->finds || !dialer->find || !has_key(d)) d->finding = FIND_OVER;
    d->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    if (d->fd >= 0 && d->timer_fd >= 0 && epoll_ctl(d->fd, EPOLL_CTL_ADD, d->timer_fd, &(struct epoll_event){.events = EPOLLIN}) == 0) return d;
    int failed = d->fd < 0 ? EMFILE : errno;
    dial_free(d);
    errno = failed;
    return NULL;
}

void dial_free(struct dial *d)
{
    if (!d) return;
    for (uint32_t i = 0; i < d->cnt; i++) {
        stop_route(d, d->routes[i]);
        free(d->routes[i]);
    }
    if (d->fd >= 0) (void)close(d->fd);
    if (d->timer_fd >= 0) (void)close(d->timer_fd);
    free(d);
}

int dial_fd(const struct dial *d)
{
    return d->fd;
}

/* ---- why it failed ---- */

const struct dial_result *dial_result(const struct dial *d, uint32_t index)
{
    for (uint32_t i = 0; i < d->cnt; i++)
        if ((d->routes[i]->state == ROUTE_RUNNING || d->routes[i]->state == ROUTE_FAILED) && index-- == 0) return &d->routes[i]->result;
    return NULL;
}

/* A punch is only a shortcut, so the circuit that follows it has the better reason. */
static bool tells_more(const struct dial_result *r, const struct dial_result *best)
{
    if (!r->failure || !best->failure) return r->failure != NULL;
    return r->reached != best->reached ? r->reached : ((const struct route *)best)->punches;
}

/* The most telling result of the ways in the mask.  NULL: none of them was tried. */
static const struct dial_result *best_result(const struct dial *d, unsigned ways)
{
    const struct dial_result *best = NULL, *r;
    for (uint32_t i = 0; (r = dial_result(d, i)); i++)
        if (ways >> r->way & 1 && (!best || tells_more(r, best))) best = r;
    return best;
}

const char *dial_failure(const struct dial *d)
{
    const struct dial_result *r = best_result(d, WAYS_ALL);
    return !r ? "no allowed transport leads there" : r->failure ? r->failure : no_answer;
}

const char *dial_explain(const struct dial *d, char *out, size_t cap)
{
    size_t len = 0;
    (void)snprintf(out, cap, "%s", dial_failure(d));
    if (!d->first || !best_result(d, ~(1u << d->first->result.way))) return out;
    for (unsigned way = 0; way < WAY_CNT && len < cap; way++) {
        const struct dial_result *r = best_result(d, 1u << way);
        if (r) len += (size_t)snprintf(out + len, cap - len, "%s%s: %s", len ? "; " : "", connection_way_name(way), r->failure ? r->failure : no_answer);
    }
    return out;
}

/* outbound.c: requests to others, over one connection for each address and expectation. */
#include "net/backoff.h"
#include "net/clock.h"
#include "net/rpc/private.h"
#include "net/rpc/resolve.h"

#include <errno.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <sys/ioctl.h>

enum {
    ADDRESS_CAP = 272,
    CONNECT_MS = 5000, /* two packets may be lost */
    HANDSHAKE_MS = 2 * LISTENER_HANDSHAKE_MS,
    RECONNECT_MS = 50,
    RECONNECT_MAX_MS = 2000,
    SILENT_MS = 4000, /* see is_dead */
};

struct call {
    struct carrier_event event;
    struct outbound *outbound;
    enum { CALL_FREE, CALL_ASKED, CALL_QUEUED /* its event is */ } state;
    bool cancelled;
    uint32_t number;
    uint64_t asked_ms;
};

enum outbound_state { OUTBOUND_DOWN, OUTBOUND_RESOLVING, OUTBOUND_CONNECTING, OUTBOUND_HANDSHAKE, OUTBOUND_UP };

struct outbound {
    struct outbound *next;
    struct dsdn_carry *carrier;
    char address[ADDRESS_CAP];
    struct dsdn_carry_expect expect;
    enum outbound_state state;
    struct carrier_watch watch;
    struct dsdn_resolve *resolve;
    const struct addrinfo *addresses;
    const char *unresolved; /* why there are none */
    struct dial *dial;      /* the wire gets a connection only when it meets the expectation */
    char why[160];
    uint64_t since_ms, retry_ms, used_ms, heard_ms;
    uint32_t pause_ms, call_cnt, numbers;
    struct call calls[DSDN_CARRY_CONTEXTS];
    struct dsdn_wire wire;
};

static void set_state(struct outbound *o, enum outbound_state state)
{
    o->state = state;
    o->since_ms = clock_ticks();
}

static void end_call(struct call *call, struct dsdn_message *m, const char *why)
{
    call->state = CALL_QUEUED;
    call->event.in.what = m ? DSDN_CARRY_ANSWER : DSDN_CARRY_LOST;
    call->event.in.message = m;
    call->event.in.why = why;
    if (m) memcpy(call->event.in.key, connection_remote(call->outbound->wire.connection)->key, 32);
    carrier_push(call->outbound->carrier, &call->event);
}

bool outbound_finish(struct carrier_event *event)
{
    struct call *call = (struct call *)event;
    call->state = CALL_FREE;
    call->outbound->call_cnt--;
    return !call->cancelled;
}

/* ---- going down ---- */

static void close_dial(struct outbound *o)
{
    carrier_unwatch(&o->watch);
    dial_free(o->dial);
    o->dial = NULL;
}

/* Requests that wait for a connection keep waiting. */
static void stop(struct outbound *o)
{
    close_dial(o);
    dsdn_resolve_free(o->resolve);
    o->resolve = NULL;
    set_state(o, OUTBOUND_DOWN);
}

static void lose_calls(struct outbound *o, const char *why)
{
    stop(o);
    dsdn_wire_close(&o->wire);
    for (uint32_t i = 0; i < DSDN_CARRY_CONTEXTS; i++)
        if (o->calls[i].state == CALL_ASKED) end_call(&o->calls[i], NULL, why);
}

static void broke(struct outbound *o)
{
    lose_calls(o, "the connection broke");
}

/* rejected: a listener was reached, and was of no use. */
static void attempt_failed(struct outbound *o, const char *why, bool rejected)
{
    if (rejected) {
        lose_calls(o, why);
        o->retry_ms = clock_ticks() + RECONNECT_MS; /* a caller that asks again at once must not spin on handshakes */
    } else if (o->carrier->options.refusals) {
        lose_calls(o, why);
    } else {
        stop(o);
        o->pause_ms = (uint32_t)backoff_next(o->pause_ms, RECONNECT_MS, RECONNECT_MAX_MS);
        o->retry_ms = clock_ticks() + o->pause_ms;
    }
}

/* ---- an open connection ---- */

static bool read_answers(struct outbound *o)
{
    struct dsdn_message *m;
    while (dsdn_wire_read(&o->wire, &m)) {
        if (!m) return true;
        o->heard_ms = clock_ticks();
        struct call *call = &o->calls[m->number % DSDN_CARRY_CONTEXTS];
        if (call->state == CALL_ASKED && call->number == m->number)
            end_call(call, m, NULL);
        else
            free(m);
    }
    return false;
}

static bool watch_wire(struct outbound *o)
{
    return carrier_watch(&o->watch, connection_fd(o->wire.connection), UV_READABLE | (dsdn_wire_has_output(&o->wire) ? UV_WRITABLE : 0));
}

static void exchange(struct outbound *o, bool reads)
{
    if ((reads && !read_answers(o)) || !dsdn_wire_write(&o->wire) || !watch_wire(o)) broke(o);
}

/* ---- connecting ---- */

static bool is_zero(const uint8_t bytes[32])
{
    static const uint8_t zero[32];
    return dsdn_equal32(bytes, zero);
}

/* Returns NULL, or how the other end differs from the expectation. */
static const char *mismatch(const struct dsdn_carry_expect *expect, const struct connection *c)
{
    const struct connection_remote *remote = connection_remote(c);
    if (!is_zero(expect->key) && !dsdn_equal32(expect->key, remote->key)) return "its TLS certificate is for another key";
    if (!is_zero(expect->fingerprint) && !dsdn_equal32(expect->fingerprint, remote->fingerprint))
        return "its TLS certificate is not the registered one";
    return remote->not_after_ms < clock_time() ? "its TLS certificate has expired" : NULL;
}

static const char *check(void *self, const struct connection *c)
{
    return mismatch(&((const struct outbound *)self)->expect, c);
}

static void opened(struct outbound *o, struct connection *c)
{
    stop(o);
    set_state(o, OUTBOUND_UP);
    o->pause_ms = 0;
    o->wire.connection = c;
    o->heard_ms = o->since_ms;
    exchange(o, true);
}

/* What the routes of a dial have met with so far. */
struct findings {
    bool shaking_hands;    /* a listener has accepted a connection */
    const char *rejection; /* why a listener was of no use */
};

static struct findings findings_of(const struct dial *d)
{
    struct findings f = {0};
    const struct dial_result *r;
    for (uint32_t i = 0; (r = dial_result(d, i)); i++) {
        f.shaking_hands |= r->reached && !r->failure;
        if (r->reached && r->failure && (!f.rejection || !r->found)) f.rejection = r->failure;
    }
    return f;
}

/* why: the reason if only one way was tried. */
static void dial_failed(struct outbound *o, const char *why)
{
    const char *rejection = findings_of(o->dial).rejection;
    if (strcmp(dial_explain(o->dial, o->why, sizeof o->why), dial_failure(o->dial)) != 0) why = o->why;
    attempt_failed(o, rejection ? rejection : o->unresolved ? o->unresolved : why, rejection);
}

static bool start_dial(struct outbound *o)
{
    struct dial_options options = {
        .protocol = CONNECTION_RPC, .identity = o->carrier->options.identity, .finds = true, .check = check, .self = o};
    memcpy(options.key, o->expect.key, 32);
    close_dial(o);
    if (!(o->dial = dial_new(o->carrier->options.dialer, &options)) || !carrier_watch(&o->watch, dial_fd(o->dial), UV_READABLE)) {
        attempt_failed(o, strerrordesc_np(errno), false);
        return false;
    }
    for (const struct addrinfo *a = o->addresses; a; a = a->ai_next) {
        const struct ip_port address = ip_from_socket(a->ai_addr);
        dial_add_address(o->dial, &address, a->ai_family == AF_INET6 ? ((const struct sockaddr_in6 *)(const void *)a->ai_addr)->sin6_scope_id : 0);
    }
    set_state(o, OUTBOUND_CONNECTING);
    return true;
}

static void advance(struct outbound *o)
{
    struct connection *c;
    enum connection_state state = dial_advance(o->dial, &c);
    const struct findings f = findings_of(o->dial);
    if (state == CONNECTION_OPEN) {
        opened(o, c);
    } else if (state == CONNECTION_FAILED) {
        dial_failed(o, dial_failure(o->dial));
    } else if (f.shaking_hands != (o->state == OUTBOUND_HANDSHAKE)) {
        set_state(o, f.shaking_hands ? OUTBOUND_HANDSHAKE : OUTBOUND_CONNECTING);
    }
}

/* A name that does not resolve leaves the routes that the finder knows. */
static void check_resolved(struct outbound *o)
{
    const char *why = NULL;
    if (dsdn_resolve_over(o->resolve, &o->addresses, &why)) {
        o->unresolved = o->addresses ? NULL : why;
        if (start_dial(o)) advance(o);
    } else if (!carrier_watch(&o->watch, dsdn_resolve_fd(o->resolve), UV_READABLE)) {
        attempt_failed(o, "out of memory", false);
    }
}

static void dial(struct outbound *o)
{
    int rc = dsdn_resolve_new(o->address, &o->resolve, NULL);
    set_state(o, OUTBOUND_RESOLVING);
    if (rc)
        attempt_failed(o, dsdn_error_text(rc), false);
    else
        check_resolved(o);
}

static void on_ready(void *self, int events)
{
    struct outbound *o = self;
    if (o->state == OUTBOUND_RESOLVING)
        check_resolved(o);
    else if (o->state == OUTBOUND_UP)
        exchange(o, events != UV_WRITABLE);
    else
        advance(o);
}

/* ---- requests ---- */

static bool is_same(const struct dsdn_carry_expect *a, const struct dsdn_carry_expect *b)
{
    return dsdn_equal32(a->key, b->key) && dsdn_equal32(a->fingerprint, b->fingerprint);
}

static int find_or_add(struct dsdn_carry *c, const char *address, const struct dsdn_carry_expect *expect, struct outbound **found,
                       struct dsdn_error *error)
{
    char host[256], port[8];
    for (*found = c->outbounds; *found; *found = (*found)->next)
        if (strcmp((*found)->address, address) == 0 && is_same(&(*found)->expect, expect)) return DSDN_OK;
    if (strlen(address) >= ADDRESS_CAP || !dsdn_resolve_split(address, host, port))
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a valid HOST:PORT", address);
    int rc = carrier_need_identity(c, error);
    if (rc) return rc;
    if (!c->options.dialer) c->options.dialer = dialer_new(0);
    struct outbound *o = c->options.dialer ? calloc(1, sizeof *o) : NULL;
    if (!o) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a connection");
    o->carrier = c;
    o->expect = *expect;
    o->watch = (struct carrier_watch){.carrier = c, .ready = on_ready, .self = o};
    o->wire.side = DSDN_WIRE_ASKS;
    o->wire.message_max = c->options.message_max;
    (void)snprintf(o->address, sizeof o->address, "%s", address);
    o->next = c->outbounds;
    *found = c->outbounds = o;
    return DSDN_OK;
}

static int add_call(struct outbound *o, uint64_t tag, struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error)
{
    uint32_t i = 0;
    while (i < DSDN_CARRY_CONTEXTS && o->calls[i].state != CALL_FREE) i++;
    if (i == DSDN_CARRY_CONTEXTS)
        return dsdn_fail(error, DSDN_E_AGAIN, "%u requests to %s are already in progress", DSDN_CARRY_CONTEXTS, o->address);
    uint32_t number = (o->numbers++ * DSDN_CARRY_CONTEXTS + i) | 1u << 31;
    if (!dsdn_wire_say(&o->wire, number, head, bytes))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a message of %zu bytes", head.len + bytes.len);
    o->calls[i] = (struct call){.outbound = o, .state = CALL_ASKED, .number = number, .asked_ms = clock_ticks(), .event.in.tag = tag};
    o->call_cnt++;
    o->used_ms = clock_ticks();
    if (o->state == OUTBOUND_DOWN && o->used_ms >= o->retry_ms)
        dial(o);
    else if (o->state == OUTBOUND_UP && !watch_wire(o))
        broke(o);
    return DSDN_OK;
}

int dsdn_carry_ask_expecting(struct dsdn_carry *c, const char *address, const struct dsdn_carry_expect *expect, uint64_t tag,
                             struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_carry_expect wanted = expect ? *expect : (struct dsdn_carry_expect){0};
    struct outbound *o;
    int rc = find_or_add(c, address, &wanted, &o, error);
    if (!rc) rc = add_call(o, tag, head, bytes, error);
    carrier_schedule(c);
    return rc;
}

int dsdn_carry_ask(struct dsdn_carry *c, const char *address, uint64_t tag, struct dsdn_view head, struct dsdn_view bytes,
                   struct dsdn_error *error)
{
    return dsdn_carry_ask_expecting(c, address, NULL, tag, head, bytes, error);
}

/* A connection ends without a word when an address changes or a relay loses power.  The sign is that the caller gives up a request
 * after a long time in which nothing at all was answered.  The next request then looks for a new route. */
static bool is_dead(const struct outbound *o, const struct call *given_up)
{
    uint64_t since_ms = given_up->asked_ms > o->heard_ms ? given_up->asked_ms : o->heard_ms;
    return o->state == OUTBOUND_UP && clock_ticks() - since_ms >= SILENT_MS && ip_scope(&connection_remote(o->wire.connection)->address) != IP_LOOPBACK;
}

/* The kernel would go on sending megabytes of requests that nobody wants, even after a close.  Only a reset takes them back. */
static void reset_if_clogged(struct outbound *o)
{
    int queued = 0;
    if (o->call_cnt || o->state != OUTBOUND_UP) return;
    const int fd = connection_fd(o->wire.connection);
    if (ioctl(fd, SIOCOUTQ, &queued) != 0 || queued <= (int)DSDN_CARRY_MESSAGE_MAX) return;
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    lose_calls(o, "its requests were cancelled");
}

void dsdn_carry_cancel(struct dsdn_carry *c, uint64_t tag)
{
    for (struct outbound *o = c->outbounds; o; o = o->next)
        for (uint32_t i = 0; i < DSDN_CARRY_CONTEXTS && o->call_cnt; i++) {
            struct call *call = &o->calls[i];
            if (call->state == CALL_FREE || call->event.in.tag != tag) continue;
            call->cancelled = true;
            if (call->state == CALL_QUEUED) continue;
            dsdn_wire_drop(&o->wire, call->number, 0);
            (void)outbound_finish(&call->event); /* a late answer does not have the number of the next call here */
            if (is_dead(o, call)) lose_calls(o, "the connection went silent");
            reset_if_clogged(o);
        }
}

/* ---- time ---- */

static void check_deadlines(struct outbound *o, uint64_t now_ms)
{
    if (o->state == OUTBOUND_DOWN) {
        if (o->wire.out && now_ms >= o->retry_ms) dial(o);
    } else if (o->state == OUTBOUND_UP) {
        const char *why = mismatch(&o->expect, o->wire.connection); /* the certificate may have expired */
        if (why) lose_calls(o, why);
    } else if (now_ms >= o->since_ms + (o->state == OUTBOUND_HANDSHAKE ? HANDSHAKE_MS : CONNECT_MS)) {
        if (o->state == OUTBOUND_HANDSHAKE)
            stop(o); /* the listener is there but busy: the caller's deadline decides */
        else if (o->dial)
            dial_failed(o, strerrordesc_np(ETIMEDOUT));
        else
            attempt_failed(o, strerrordesc_np(ETIMEDOUT), false);
    }
}

static void remove_outbound(struct outbound **at)
{
    struct outbound *o = *at;
    *at = o->next;
    stop(o);
    dsdn_wire_close(&o->wire);
    free(o);
}

void outbound_tick(struct dsdn_carry *c, uint64_t now_ms)
{
    for (struct outbound **at = &c->outbounds; *at;) {
        check_deadlines(*at, now_ms);
        if ((*at)->call_cnt || now_ms - (*at)->used_ms < c->options.idle_ms)
            at = &(*at)->next;
        else
            remove_outbound(at);
    }
}

void outbound_close_all(struct dsdn_carry *c)
{
    while (c->outbounds) remove_outbound(&c->outbounds);
}

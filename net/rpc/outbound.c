/* outbound.c: requests to others, over one connection for each address and expectation. */
#include "net/backoff.h"
#include "net/clock.h"
#include "net/rpc/private.h"
#include "net/rpc/resolve.h"

#include <errno.h>
#include <stdio.h>

enum {
    ADDRESS_CAP = 272,
    CONNECT_MS = 5000, /* two packets may be lost */
    HANDSHAKE_MS = 2 * LISTENER_HANDSHAKE_MS,
    RECONNECT_MS = 50,
    RECONNECT_MAX_MS = 2000,
    PLAIN_MS = 60000, /* until a listener without TLS is offered it again */
};

struct call {
    struct carrier_event event;
    struct outbound *outbound;
    enum { CALL_FREE, CALL_ASKED, CALL_QUEUED /* its event is */ } state;
    bool cancelled;
    uint32_t number;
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
    const struct addrinfo *candidate;
    struct connection *opening; /* the wire gets it only when it meets the expectation */
    const char *rejection;      /* why a listener that this attempt reached was of no use */
    uint64_t since_ms, retry_ms, used_ms, plain_until_ms;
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

static void close_opening(struct outbound *o)
{
    carrier_unwatch(&o->watch);
    connection_close(o->opening);
    o->opening = NULL;
}

/* Requests that wait for a connection keep waiting. */
static void stop(struct outbound *o)
{
    close_opening(o);
    dsdn_resolve_free(o->resolve);
    o->resolve = NULL;
    o->rejection = NULL;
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
    if (!o->wire.greeted) o->plain_until_ms = 0; /* it may take only TLS by now */
    lose_calls(o, "the connection broke");
}

static void attempt_failed(struct outbound *o, const char *why)
{
    o->plain_until_ms = 0;
    if (o->rejection) {
        lose_calls(o, o->rejection);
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
    if (connection_protocol(c) == CONNECTION_PLAIN_RPC) return expect->plain ? NULL : "the connection is not encrypted";
    if (!is_zero(expect->key) && !dsdn_equal32(expect->key, remote->key)) return "its TLS certificate is for another key";
    if (!is_zero(expect->fingerprint) && !dsdn_equal32(expect->fingerprint, remote->fingerprint))
        return "its TLS certificate is not the registered one";
    return remote->not_after_ms < clock_time() ? "its TLS certificate has expired" : NULL;
}

/* Tries the addresses from o->candidate on.  why: the failure of the one before. */
static void connect_next(struct outbound *o, const char *why)
{
    enum connection_protocol protocol = clock_ticks() < o->plain_until_ms ? CONNECTION_PLAIN_RPC : CONNECTION_RPC;
    for (; o->candidate; o->candidate = o->candidate->ai_next) {
        close_opening(o);
        if (!connection_dial_socket(o->candidate->ai_addr, o->candidate->ai_addrlen, protocol, o->carrier->options.identity, &o->opening, NULL) &&
            carrier_watch(&o->watch, connection_fd(o->opening), UV_WRITABLE)) {
            set_state(o, OUTBOUND_CONNECTING);
            return;
        }
        why = strerrordesc_np(errno);
    }
    attempt_failed(o, why);
}

static void skip_candidate(struct outbound *o, const char *why, bool reached)
{
    if (reached) o->rejection = why;
    o->candidate = o->candidate->ai_next;
    connect_next(o, why);
}

static void opened(struct outbound *o)
{
    const char *why = mismatch(&o->expect, o->opening);
    if (why) {
        skip_candidate(o, why, true);
        return;
    }
    set_state(o, OUTBOUND_UP);
    o->pause_ms = 0;
    o->rejection = NULL;
    o->wire.connection = o->opening;
    o->opening = NULL;
    exchange(o, true);
}

static void advance(struct outbound *o)
{
    enum connection_state state = connection_open(o->opening);
    bool met_plain = connection_met_plain(o->opening);
    if (state == CONNECTION_OPEN) {
        opened(o);
    } else if (met_plain && o->expect.plain) {
        o->plain_until_ms = clock_ticks() + PLAIN_MS;
        connect_next(o, NULL);
    } else if (met_plain) {
        skip_candidate(o, "it does not speak TLS, which is required of it", true);
    } else if (state == CONNECTION_FAILED) {
        skip_candidate(o, connection_failure(o->opening), o->state == OUTBOUND_HANDSHAKE);
    } else {
        if (state == CONNECTION_WANTS_READ && o->state == OUTBOUND_CONNECTING) set_state(o, OUTBOUND_HANDSHAKE);
        (void)carrier_watch(&o->watch, connection_fd(o->opening), state == CONNECTION_WANTS_READ ? UV_READABLE : UV_WRITABLE);
    }
}

static void check_resolved(struct outbound *o)
{
    const char *why;
    if (dsdn_resolve_over(o->resolve, &o->candidate, &why))
        connect_next(o, why);
    else if (!carrier_watch(&o->watch, dsdn_resolve_fd(o->resolve), UV_READABLE))
        attempt_failed(o, "out of memory");
}

static void dial(struct outbound *o)
{
    int rc = dsdn_resolve_new(o->address, &o->resolve, NULL);
    set_state(o, OUTBOUND_RESOLVING);
    if (rc)
        attempt_failed(o, dsdn_error_text(rc));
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
    return a->plain == b->plain && dsdn_equal32(a->key, b->key) && dsdn_equal32(a->fingerprint, b->fingerprint);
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
    struct outbound *o = calloc(1, sizeof *o);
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
    o->calls[i] = (struct call){.outbound = o, .state = CALL_ASKED, .number = number, .event.in.tag = tag};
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
    struct dsdn_carry_expect wanted = expect ? *expect : (struct dsdn_carry_expect){.plain = true};
    struct outbound *o;
    wanted.plain &= is_zero(wanted.fingerprint);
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
        else
            attempt_failed(o, strerrordesc_np(ETIMEDOUT));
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

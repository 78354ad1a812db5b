/* inbound.c: the connections of others, and the slots in which their requests are served. */
#include "net/clock.h"
#include "net/rpc/private.h"
#include "net/rpc/services.h"

enum {
    REPLY_MS = 10000, /* for a client to take a reply, while all slots are free */
    REPLY_MIN_MS = 250,
};

struct inbound {
    struct inbound *next;
    struct dsdn_carry *carrier;
    struct carrier_watch watch;
    uint64_t from;                /* ip_host */
    uint64_t heard_ms;            /* of its last whole message */
    uint32_t slot_cnt;
    struct dsdn_message *waiting; /* for a slot; nothing more is read meanwhile */
    uint64_t turn;                /* orders the waiting messages, and the unfinished ones */
    struct dsdn_wire wire;
};

struct request_slot {
    struct carrier_event event;
    struct request_slot *next_free;
    struct inbound *inbound; /* NULL: the client has gone */
    uint32_t number;
    bool busy, answered;
    struct dsdn_message *room;
};

/* ---- slots ---- */

static bool has_share(const struct inbound *in)
{
    return in->slot_cnt < in->carrier->options.requests / 2;
}

static bool take_slot(struct inbound *in, struct dsdn_message *m)
{
    struct dsdn_carry *c = in->carrier;
    struct request_slot *s = c->free_slots;
    if (!s || !has_share(in)) return false;
    c->free_slots = s->next_free;
    c->busy_cnt++;
    in->slot_cnt++;
    s->busy = true;
    s->answered = false;
    s->inbound = in;
    s->number = m->number;
    s->event.in = (struct dsdn_carry_in){.what = DSDN_CARRY_REQUEST, .slot = (uint32_t)(s - c->slots), .from = in->from, .message = m};
    carrier_push(c, &s->event);
    return true;
}

static void free_slot(struct dsdn_carry *c, struct request_slot *s)
{
    if (s->inbound) s->inbound->slot_cnt--;
    s->busy = false;
    s->next_free = c->free_slots;
    c->free_slots = s;
    c->busy_cnt--;
}

static void on_reply_left(void *self, uint32_t slot)
{
    struct dsdn_carry *c = self;
    free_slot(c, &c->slots[slot]);
}

/* ---- connections ---- */

static void disconnect(struct inbound *in)
{
    struct dsdn_carry *c = in->carrier;
    struct inbound **at = &c->inbounds;
    while (*at != in) at = &(*at)->next;
    *at = in->next;
    c->inbound_cnt--;
    c->waiting_cnt -= in->waiting != NULL;
    for (uint32_t i = 0; in->slot_cnt && i < c->options.requests; i++) {
        struct request_slot *s = &c->slots[i];
        if (!s->busy || s->inbound != in) continue;
        s->inbound = NULL;
        in->slot_cnt--;
        if (s->answered) free_slot(c, s);
    }
    carrier_unwatch(&in->watch);
    dsdn_wire_close(&in->wire);
    free(in->waiting);
    free(in);
}

/* Reads until there is no more input, or no slot.  False: the connection has ended. */
static bool read_requests(struct inbound *in)
{
    struct dsdn_carry *c = in->carrier;
    struct dsdn_message *m;
    while (!in->waiting) {
        bool had_begun = in->wire.in != NULL;
        if (!dsdn_wire_read(&in->wire, &m)) return false;
        if (!m) {
            if (!had_begun && in->wire.in) in->turn = c->turns++;
            break;
        }
        in->heard_ms = clock_ticks();
        if (take_slot(in, m)) continue;
        in->waiting = m;
        in->turn = c->turns++;
        c->waiting_cnt++;
    }
    return true;
}

static void exchange(struct inbound *in, bool reads)
{
    if ((reads && !read_requests(in)) || !dsdn_wire_write(&in->wire) ||
        !carrier_watch(&in->watch, connection_fd(in->wire.connection),
                       UV_DISCONNECT | (in->waiting ? 0 : UV_READABLE) | (dsdn_wire_has_output(&in->wire) ? UV_WRITABLE : 0)))
        disconnect(in);
}

static void on_ready(void *self, int events)
{
    struct inbound *in = self;
    if (in->waiting && events & UV_DISCONNECT) /* nobody would read the answer */
        disconnect(in);
    else
        exchange(in, events != UV_WRITABLE);
}

void inbound_resume(struct dsdn_carry *c)
{
    while (c->waiting_cnt && c->free_slots) {
        struct inbound *best = NULL;
        for (struct inbound *in = c->inbounds; in; in = in->next)
            if (in->waiting && has_share(in) && (!best || in->turn < best->turn)) best = in;
        if (!best) return;
        (void)take_slot(best, best->waiting);
        best->waiting = NULL;
        c->waiting_cnt--;
        exchange(best, true); /* what was read ahead */
    }
}

/* The idle connection that has been silent longest goes; otherwise a few addresses could keep everybody out. */
static void make_room(struct dsdn_carry *c)
{
    struct inbound *best = NULL;
    for (struct inbound *in = c->inbounds; in; in = in->next)
        if (!in->slot_cnt && !in->waiting && (!best || in->heard_ms <= best->heard_ms)) best = in;
    if (best) disconnect(best);
}

static bool has_place(struct dsdn_carry *c, uint64_t from)
{
    uint32_t others = 0;
    for (const struct inbound *in = c->inbounds; in; in = in->next) others += in->from == from;
    if (others >= DSDN_CARRY_PIPES_ADDRESS) return false;
    if (c->inbound_cnt >= c->options.pipes) make_room(c);
    return c->inbound_cnt < c->options.pipes;
}

static void on_connection(void *self, struct connection *connection)
{
    struct dsdn_carry *c = self;
    uint64_t from = ip_host(&connection_remote(connection)->address);
    struct inbound *in = has_place(c, from) ? malloc(sizeof *in) : NULL;
    if (in) {
        *in = (struct inbound){.next = c->inbounds, .carrier = c, .from = from, .heard_ms = clock_ticks()};
        in->watch = (struct carrier_watch){.carrier = c, .ready = on_ready, .self = in};
        in->wire = (struct dsdn_wire){
            .connection = connection, .side = DSDN_WIRE_ANSWERS, .message_max = c->options.message_max, .over = on_reply_left, .self = c};
        c->inbounds = in;
        c->inbound_cnt++;
        exchange(in, true);
    } else {
        connection_close(connection);
    }
    carrier_schedule(c);
}

/* ---- listening ---- */

static int serve(struct dsdn_carry *c, struct listener *listener, struct dsdn_error *error)
{
    if (!c->slots) {
        c->slots = calloc(c->options.requests, sizeof *c->slots);
        if (!c->slots) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a listener");
        for (uint32_t i = c->options.requests; i--; c->free_slots = &c->slots[i]) c->slots[i].next_free = c->free_slots;
    }
    listener_handle(listener, CONNECTION_RPC, on_connection, c);
    carrier_schedule(c);
    return DSDN_OK;
}

int dsdn_carry_listen(struct dsdn_carry *c, const char *address, uint16_t *port, struct dsdn_error *error)
{
    if (c->own_listener) return dsdn_fail(error, DSDN_E_USAGE, "the RPC server is already listening");
    int rc = carrier_need_identity(c, error);
    const struct listener_options options = {.loop = &c->loop, .address = address, .identity = c->options.identity};
    if (!rc) rc = listener_open(&options, &c->own_listener, error);
    if (!rc && port) *port = listener_address(c->own_listener).port;
    return rc ? rc : serve(c, c->own_listener, error);
}

int dsdn_carry_serve(struct dsdn_carry *c, struct listener *listener, struct dsdn_error *error)
{
    if (c->shared_listener) return dsdn_fail(error, DSDN_E_USAGE, "the RPC server already shares a port");
    c->shared_listener = listener;
    return serve(c, listener, error);
}

void dsdn_carry_handle_services(struct dsdn_carry *c, void (*take)(void *self, struct connection *c), void *self)
{
    if (c->own_listener) listener_handle(c->own_listener, CONNECTION_SERVICE, take, self);
    if (c->shared_listener) listener_handle(c->shared_listener, CONNECTION_SERVICE, take, self);
}

void inbound_close_all(struct dsdn_carry *c)
{
    dsdn_carry_handle_services(c, NULL, NULL);
    if (c->shared_listener) listener_handle(c->shared_listener, CONNECTION_RPC, NULL, NULL);
    listener_close(c->own_listener);
    while (c->inbounds) disconnect(c->inbounds);
    for (uint32_t i = 0; c->slots && i < c->options.requests; i++) free(c->slots[i].room);
    free(c->slots);
}

/* ---- replies ---- */

uint8_t *dsdn_carry_room(struct dsdn_carry *c, uint32_t slot)
{
    struct request_slot *s = &c->slots[slot];
    if (!s->room) s->room = dsdn_message_new(c->options.message_max);
    return s->room ? s->room->bytes : NULL;
}

void dsdn_carry_reply(struct dsdn_carry *c, uint32_t slot, uint32_t len)
{
    struct request_slot *s = &c->slots[slot];
    struct dsdn_message *m = s->room;
    s->room = NULL;
    if (!len || !m || !s->inbound) {
        free(m);
        free_slot(c, s);
    } else {
        s->answered = true;
        m->len = len;
        m->number = s->number;
        m->slot = slot;
        m->since_ms = clock_ticks();
        dsdn_wire_put(&s->inbound->wire, m);
        exchange(s->inbound, false);
    }
    inbound_resume(c);
    carrier_schedule(c);
}

void dsdn_carry_answer(struct dsdn_carry *c, uint32_t slot, struct dsdn_view bytes)
{
    struct request_slot *s = &c->slots[slot];
    free(s->room);
    s->room = dsdn_message_new(bytes.len);
    if (s->room) memcpy(s->room->bytes, bytes.bytes, bytes.len);
    dsdn_carry_reply(c, slot, (uint32_t)bytes.len);
}

/* ---- time ---- */

/* A client that does not read keeps a slot from others, so it gets less time when fewer are free. */
static uint64_t reply_timeout_ms(const struct dsdn_carry *c)
{
    uint32_t ms = REPLY_MS / c->options.requests * (c->options.requests - c->busy_cnt);
    return ms > REPLY_MIN_MS ? ms : REPLY_MIN_MS;
}

/* Disconnects the slowest senders until unfinished messages fit into halves_max. */
static void limit_unfinished(struct dsdn_carry *c)
{
    for (;;) {
        struct inbound *slowest = NULL;
        size_t total = 0;
        for (struct inbound *in = c->inbounds; in; in = in->next) {
            if (!in->wire.in) continue;
            total += in->wire.in->done;
            if (!slowest || in->turn < slowest->turn) slowest = in;
        }
        if (total <= c->options.halves_max) return;
        disconnect(slowest);
    }
}

void inbound_tick(struct dsdn_carry *c, uint64_t now_ms)
{
    uint64_t timeout_ms = reply_timeout_ms(c);
    for (struct inbound *in = c->inbounds, *next; in; in = next) {
        next = in->next;
        dsdn_wire_drop(&in->wire, 0, now_ms > timeout_ms ? now_ms - timeout_ms : 0);
        if (now_ms - in->heard_ms >= c->options.idle_ms) disconnect(in);
    }
    if (c->options.halves_max) limit_unfinished(c);
}

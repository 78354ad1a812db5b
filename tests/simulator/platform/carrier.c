/* carrier.c: net/rpc/carrier.h over simulated links. */
#include "tests/simulator/platform/private.h"

#include "net/address.h"
#include "net/link/identity.h"
#include "net/link/listener.h"
#include "net/rpc/carrier.h"
#include "net/rpc/services.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

enum { FIRST_FD = 1 << 20 /* no real descriptor is this high */ };

struct ask {
    struct ask *next;
    struct dsdn_carry *carrier;
    struct call *call;
    uint64_t tag;
    bool ended;
};

struct slot {
    struct call *call;
    uint8_t *room;
};

struct dsdn_carry {
    struct dsdn_carry *next; /* of its process */
    struct process *process;
    struct dsdn_carry_options options;
    int fd;
    struct sim_listener listener;
    struct ask *asks; /* oldest first */
    uint32_t ended_cnt;
    struct slot *slots;
    uint32_t used_slots;
};

bool carrier_is_fd(int fd)
{
    return fd >= FIRST_FD;
}

static bool has_request(const struct dsdn_carry *c)
{
    return c->listener.waiting && c->used_slots < c->options.requests;
}

bool carrier_readable(int fd)
{
    const struct dsdn_carry *c = current->carriers;
    while (c && c->fd != fd) c = c->next;
    return c && (c->ended_cnt || has_request(c));
}

static void drop_ask(struct ask **link)
{
    struct ask *a = *link;
    *link = a->next;
    a->carrier->ended_cnt -= a->ended;
    call_release(a->call);
    free(a);
}

static void disconnect(void *carrier)
{
    struct dsdn_carry *c = carrier;
    sim_listener_close(&c->listener);
    while (c->asks) drop_ask(&c->asks);
}

int dsdn_carry_new(const struct dsdn_carry_options *options, struct dsdn_carry **carrier, struct dsdn_error *error)
{
    struct dsdn_carry *c = *carrier = malloc(sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a carrier");
    *c = (struct dsdn_carry){.next = current->carriers, .process = current, .options = *options};
    c->fd = c->next ? c->next->fd + 1 : FIRST_FD;
    if (!c->options.message_max) c->options.message_max = DSDN_CARRY_MESSAGE_MAX;
    if (!c->options.requests) c->options.requests = DSDN_CARRY_REQUESTS;
    current->carriers = c;
    resource_add(c, disconnect);
    return DSDN_OK;
}

void dsdn_carry_free(struct dsdn_carry *c)
{
    if (!c) return;
    struct dsdn_carry **link = &c->process->carriers;
    while (*link != c) link = &(*link)->next;
    *link = c->next;
    resource_remove(c);
    disconnect(c);
    for (uint32_t i = 0; c->slots && i < c->options.requests; i++) free(c->slots[i].room);
    free(c->slots);
    free(c);
}

int dsdn_carry_fd(const struct dsdn_carry *c)
{
    return c->fd;
}

void dsdn_carry_wait(struct dsdn_carry *c, uint32_t wait_ms)
{
    if (!carrier_readable(c->fd)) process_wait(wait_ms);
}

/* ---- requests to others ---- */

static void on_ended(struct call *call)
{
    struct ask *a = call->client;
    a->ended = true;
    a->carrier->ended_cnt++;
    process_notify(a->carrier->process);
}

int dsdn_carry_ask(struct dsdn_carry *c, const char *address, uint64_t tag, struct dsdn_view head, struct dsdn_view bytes,
                   struct dsdn_error *error)
{
    struct ask **link = &c->asks;
    uint32_t open = 0;
    for (; *link; link = &(*link)->next) open += strcmp((*link)->call->address, address) == 0;
    if (open >= DSDN_CARRY_CONTEXTS) return dsdn_fail(error, DSDN_E_AGAIN, "too many requests to %s", address);
    struct ask *a = *link = malloc(sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a request");
    struct call call = {.address = sim_duplicate(address, strlen(address) + 1),
                        .request = sim_realloc(NULL, head.len + bytes.len),
                        .request_len = head.len + bytes.len,
                        .persistent = !c->options.refusals,
                        .ended = on_ended,
                        .client = a};
    if (head.len) memcpy(call.request, head.bytes, head.len);
    if (bytes.len) memcpy(call.request + head.len, bytes.bytes, bytes.len);
    *a = (struct ask){.carrier = c, .call = call_start(&call), .tag = tag};
    return DSDN_OK;
}

/* Simulated links have no TLS, and nobody on them answers at another's address. */
int dsdn_carry_ask_expecting(struct dsdn_carry *c, const char *address, const struct dsdn_carry_expect *expect, uint64_t tag,
                             struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error)
{
    (void)expect;
    return dsdn_carry_ask(c, address, tag, head, bytes, error);
}

void dsdn_carry_cancel(struct dsdn_carry *c, uint64_t tag)
{
    for (struct ask **link = &c->asks; *link;)
        if ((*link)->tag == tag)
            drop_ask(link);
        else
            link = &(*link)->next;
}

/* ---- the queue ---- */

static void hand_over(struct dsdn_carry_in *in, const uint8_t *bytes, size_t len)
{
    in->message = malloc(len + 1);
    SIM_CHECK(in->message, "out of memory");
    in->bytes = (struct dsdn_view){memcpy(in->message, bytes, len), len};
}

static void take_response(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    struct ask **link = &c->asks;
    while (!(*link)->ended) link = &(*link)->next;
    const struct call *call = (*link)->call;
    bool answered = call->end == CALL_ANSWERED && call->response_len <= c->options.message_max;
    *in = (struct dsdn_carry_in){.what = answered ? DSDN_CARRY_ANSWER : DSDN_CARRY_LOST, .tag = (*link)->tag};
    memcpy(in->key, call->key, 32);
    if (answered)
        hand_over(in, call->response, call->response_len);
    else
        in->why = call->end == CALL_REFUSED ? "the connection was refused" : "the connection broke";
    drop_ask(link);
}

static bool take_request(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    struct call *call = call_accept(&c->listener);
    uint8_t address[16] = {[10] = 0xff, 0xff};
    uint32_t slot = 0;
    if (call->request_len > c->options.message_max) {
        call_break(call);
        return false;
    }
    while (c->slots[slot].call) slot++;
    c->slots[slot].call = call;
    c->used_slots++;
    inet_pton(AF_INET, call->from->ip, address + 12);
    *in = (struct dsdn_carry_in){.what = DSDN_CARRY_REQUEST, .slot = slot, .from = dsdn_address_network(address)};
    hand_over(in, call->request, call->request_len);
    return true;
}

bool dsdn_carry_next(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    if (c->ended_cnt) {
        take_response(c, in);
        return true;
    }
    while (has_request(c))
        if (take_request(c, in)) return true;
    return false;
}

void dsdn_carry_release(struct dsdn_carry *c, struct dsdn_carry_in *in)
{
    (void)c;
    free(in->message);
    in->message = NULL;
}

/* ---- requests from others ---- */

static void on_changed(struct sim_listener *l)
{
    if (l->waiting) process_notify(l->process);
}

int dsdn_carry_listen(struct dsdn_carry *c, const char *address, uint16_t *port, struct dsdn_error *error)
{
    const char *colon = strrchr(address, ':');
    if (!colon) return dsdn_fail(error, DSDN_E_USAGE, "\"%s\" is not HOST:PORT", address);
    c->slots = calloc(c->options.requests, sizeof *c->slots);
    if (!c->slots) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a listener");
    if (!sim_listener_open(&c->listener, (uint16_t)strtoul(colon + 1, NULL, 10), on_changed))
        return dsdn_fail_errno(error, EADDRINUSE, "cannot listen on %s", address);
    if (port) *port = c->listener.port;
    return DSDN_OK;
}

int dsdn_carry_serve(struct dsdn_carry *c, struct listener *listener, struct dsdn_error *error)
{
    char address[16];
    (void)snprintf(address, sizeof address, "*:%u", listener_address(listener).port);
    return dsdn_carry_listen(c, address, NULL, error);
}

/* No such connection arrives. */
void dsdn_carry_handle_services(struct dsdn_carry *c, void (*take)(void *self, struct connection *c), void *self)
{
    (void)c, (void)take, (void)self;
}

uint8_t *dsdn_carry_room(struct dsdn_carry *c, uint32_t slot)
{
    if (!c->slots[slot].room) c->slots[slot].room = malloc(c->options.message_max);
    return c->slots[slot].room;
}

void dsdn_carry_answer(struct dsdn_carry *c, uint32_t slot, struct dsdn_view bytes)
{
    struct slot *s = &c->slots[slot];
    if (c->options.identity) memcpy(s->call->key, identity_key(c->options.identity)->public_key, 32);
    if (bytes.len)
        call_respond(s->call, bytes.bytes, bytes.len);
    else
        call_leave_unanswered(s->call);
    free(s->room);
    *s = (struct slot){NULL, NULL};
    c->used_slots--;
}

void dsdn_carry_reply(struct dsdn_carry *c, uint32_t slot, uint32_t len)
{
    dsdn_carry_answer(c, slot, (struct dsdn_view){c->slots[slot].room, len});
}

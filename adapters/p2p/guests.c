#include "adapters/p2p/guests.h"

#include "adapters/p2p/promise.h"

#include <stdlib.h>

enum { HEIGHT_LEN = 48, WITHDRAWN_LEN = 40, REASON_MAX = 64, HOSTS = 1024 };

struct guests {
    struct swarm *swarm, *peers;
    const struct beacons *beacons;
    struct routing *routing;
    uint64_t accepted;
    uint8_t beacon[BEACON_SIGNED_LEN], height[HEIGHT_LEN]; /* as last told */
    struct rate submits, host_submits[HOSTS];
};

/* ---- telling ---- */

static void tell(struct swarm_peer *guest, uint8_t kind, struct dsdn_view body)
{
    if (!swarm_send(guest, kind, body)) swarm_disconnect(guest, BYE_TIMEOUT, "it does not read fast enough");
}

static void tell_all(const struct guests *g, uint8_t kind, struct dsdn_view body)
{
    for (struct swarm_peer *guest = NULL; (guest = swarm_next(g->swarm, guest));) tell(guest, kind, body);
}

static void tell_if_changed(const struct guests *g, uint8_t kind, uint8_t *told, const uint8_t *body, size_t len)
{
    if (memcmp(told, body, len) == 0) return;
    memcpy(told, body, len);
    tell_all(g, kind, (struct dsdn_view){body, len});
}

void guests_tick(struct guests *g, const struct guest_height *height)
{
    uint8_t beacon[BEACON_SIGNED_LEN], body[HEIGHT_LEN];
    swarm_set_time(g->swarm, swarm_now(g->peers), swarm_time(g->peers));
    swarm_tick(g->swarm);
    if (beacons_newest(g->beacons, beacon)) tell_if_changed(g, KIND_GUEST_BEACON, g->beacon, beacon, sizeof beacon);
    dsdn_store64(body, height->height);
    dsdn_store64(body + 8, height->batches);
    memcpy(body + 16, height->hash, 32);
    tell_if_changed(g, KIND_GUEST_HEIGHT, g->height, body, sizeof body);
}

void guests_promise(struct guests *g, struct dsdn_view promise)
{
    if (g) tell_all(g, KIND_GUEST_PROMISE, promise);
}

void guests_withdraw(struct guests *g, uint64_t sequence, const uint8_t hash[32], const char *reason)
{
    uint8_t body[WITHDRAWN_LEN + REASON_MAX];
    size_t len = strnlen(reason, REASON_MAX);
    dsdn_store64(body, sequence);
    memcpy(body + 8, hash, 32);
    memcpy(body + WITHDRAWN_LEN, reason, len);
    if (g) tell_all(g, KIND_GUEST_WITHDRAWN, (struct dsdn_view){body, WITHDRAWN_LEN + len});
}

/* ---- the protocol ---- */

static void on_up(void *self, struct swarm_peer *guest)
{
    const struct guests *g = self;
    uint8_t beacon[BEACON_SIGNED_LEN];
    if (beacons_newest(g->beacons, beacon)) tell(guest, KIND_GUEST_BEACON, (struct dsdn_view){beacon, sizeof beacon});
    if (!dsdn_zero32(g->height + 16)) tell(guest, KIND_GUEST_HEIGHT, (struct dsdn_view){g->height, sizeof g->height});
}

/* The rates are kept by address, so that reconnecting gains nothing.  Returns the time to wait. */
static uint64_t take_turn(struct guests *g, const struct swarm_peer *guest)
{
    static const struct rate_limit host_limit = {GUEST_HOST_SUBMITS, 1000, GUEST_HOST_BURST}, limit = {GUESTS_SUBMITS, 1000, GUESTS_SUBMITS};
    uint64_t host = ip_host(&guest->address), now_ms = swarm_now(g->swarm);
    struct rate *own = &g->host_submits[swarm_hash(g->swarm, &host, sizeof host) % HOSTS];
    uint64_t wait_ms = rate_wait_ms(own, host_limit, 1, now_ms);
    if (wait_ms || (wait_ms = rate_wait_ms(&g->submits, limit, 1, now_ms))) return wait_ms;
    rate_charge(own, host_limit, 1, now_ms);
    rate_charge(&g->submits, limit, 1, now_ms);
    return 0;
}

static void on_message(void *self, struct swarm_peer *guest, const struct swarm_message *m)
{
    struct guests *g = self;
    if (m->kind != KIND_SUBMIT || !m->request) {
        swarm_respond(guest, m->kind, m->request, SWARM_UNSUPPORTED, (struct dsdn_view){NULL, 0});
        return;
    }
    uint64_t wait_ms = take_turn(g, guest);
    if (wait_ms)
        swarm_respond_busy(guest, m->kind, m->request, (uint32_t)wait_ms);
    else
        routing_take_from_guest(g->routing, guest, m);
}

static const struct swarm_kind kinds[] = {{KIND_GUEST_BEACON, LANE_GOSSIP, BEACON_SIGNED_LEN, 0, false},
                                          {KIND_GUEST_HEIGHT, LANE_GOSSIP, HEIGHT_LEN, 0, false},
                                          {KIND_GUEST_PROMISE, LANE_GOSSIP, PROMISE_MAX, 0, false},
                                          {KIND_GUEST_WITHDRAWN, LANE_GOSSIP, WITHDRAWN_LEN + REASON_MAX, 0, false},
                                          {KIND_SUBMIT, LANE_BULK, SUBMIT_HEAD_LEN + SUBMIT_PIECE_MAX, 0, false},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol protocol = {.kinds = kinds, .up = on_up, .message = on_message};

/* ---- start and end ---- */

int guests_new(struct swarm *peers, const struct swarm_transport *transport, const struct beacons *beacons, struct routing *routing,
               struct guests **guests, struct dsdn_error *error)
{
    struct swarm_options options = {.name = swarm_options(peers)->name, .inbound_max = GUESTS_MAX};
    struct guests *g = *guests = calloc(1, sizeof *g);
    if (!g) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for guests");
    g->peers = peers;
    g->beacons = beacons;
    g->routing = routing;
    memcpy(options.genesis, swarm_options(peers)->genesis, 32);
    memcpy(options.secret, swarm_options(peers)->secret, sizeof options.secret);
    int rc = swarm_new(&options, transport, swarm_now(peers), swarm_time(peers), &g->swarm, error);
    if (!rc) routing_set_guests(routing, g->swarm);
    return rc ? rc : swarm_add(g->swarm, &protocol, g, error);
}

void guests_free(struct guests *g)
{
    if (!g) return;
    routing_set_guests(g->routing, NULL);
    swarm_free(g->swarm);
    free(g);
}

/* A swarm tells its links apart by their keys, so a guest gets a number in place of one. */
struct swarm_peer *guests_accept(struct guests *g, void *link, const struct ip_port *from)
{
    uint8_t key[32] = {0};
    dsdn_store64(key, ++g->accepted);
    return swarm_accept(g->swarm, link, key, from);
}

uint32_t guests_count(const struct guests *g)
{
    return swarm_count(g->swarm);
}

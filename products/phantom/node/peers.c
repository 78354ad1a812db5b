#include "products/phantom/node/peers.h"

#include "net/backoff.h"
#include "net/clock.h"
#include "net/link/dns.h"
#include "products/phantom/node/histogram.h"
#include "products/phantom/node/packets.h"
#include "services/host/p2p/p2p.h"

#include <stdio.h>
#include <stdlib.h>

enum { KIND_PACKET = 200, PACKET_MS = 8, WANTED_MS = 30000 };
enum { DUPLICATE_MS = 3000, DISPLACED_MS = 30000, REDIAL_FIRST_MS = 200, REDIAL_MAX_MS = 10000, DIAL_MS = 20000 };

_Static_assert((size_t)PHANTOM_PACKET_MAX <= BULK_MAX, "a packet fits into one message of the peer layer");

/* A little less than the peer layer accepts from one link. */
static const struct rate_limit byte_rate = {1900 << 10, 1000, 2 << 20};
/* Microseconds of work on the invalid messages of one peer. */
static const struct rate_limit waste_rate = {20000, 1000, 2000000};

struct slot {
    struct phantom_peers *peers;
    struct swarm_peer *peer; /* NULL: the number is free */
    struct dsdn_buffer queue;
    struct rate bytes, waste;
    uint64_t sent_ms;
};

/* An address to which the node keeps a link. */
struct target {
    struct phantom_peers *peers;
    char address[PHANTOM_HOST_CAP];
    bool has_key;
    uint8_t key[32]; /* without has_key: the one that answered last */
    struct ip_port dialled;
    struct dns_lookup *lookup;
    uint32_t failures;
    uint64_t wanted_until_ms, dial_ms;
};

struct phantom_peers {
    struct phantom_peers_options options;
    struct p2p *p2p;
    uint64_t sweep_ms;
    struct slot slots[PHANTOM_PEERS_MAX];
    struct target targets[PHANTOM_TARGETS_MAX];
};

/* ---- dialling ---- */

static void note_failure(struct target *t, const char *why)
{
    t->dial_ms = clock_ticks() + backoff_after(++t->failures, REDIAL_FIRST_MS, REDIAL_MAX_MS);
    if (t->failures == 5) dsdn_line(t->peers->options.lines, DSDN_WARN, "peers", "cannot reach %s: %s", t->address, why);
}

static void dial(struct target *t)
{
    if (ip_scope(&t->dialled) == IP_INVALID)
        note_failure(t, "it is not the address of a host");
    else if (!swarm_dial(t->peers->p2p->swarm, &t->dialled, t->has_key ? t->key : NULL))
        note_failure(t, "out of memory");
}

static void on_resolved(void *self, const struct ip_port *addresses, uint32_t cnt, const char *failure)
{
    struct target *t = self;
    t->lookup = NULL;
    if (failure) {
        note_failure(t, failure);
        return;
    }
    memcpy(t->dialled.ip, addresses[t->failures % cnt].ip, sizeof t->dialled.ip);
    dial(t);
}

static void keep_link(struct target *t, uint64_t now_ms)
{
    char host[PHANTOM_HOST_CAP];
    if (now_ms >= t->wanted_until_ms || now_ms < t->dial_ms || t->lookup || swarm_find(t->peers->p2p->swarm, t->key)) return;
    const struct dns_options options = {.loop = t->peers->options.loop, .name = host, .done = on_resolved, .self = t};
    t->dial_ms = now_ms + DIAL_MS;
    if (ip_parse(t->address, PHANTOM_PEER_PORT, &t->dialled))
        dial(t);
    else if (!phantom_peers_split_address(t->address, host, &t->dialled.port) || dns_start(&options, &t->lookup, NULL))
        note_failure(t, "cannot look up the name");
}

void phantom_peers_want(struct phantom_peers *p, const char *address, const uint8_t *key)
{
    uint64_t now_ms = clock_ticks();
    struct target *unused = NULL;
    for (struct target *t = p->targets; t < p->targets + PHANTOM_TARGETS_MAX; t++) {
        if (t->has_key == (key != NULL) && (!key || dsdn_equal32(key, t->key)) && strcmp(t->address, address) == 0) {
            t->wanted_until_ms = now_ms + WANTED_MS;
            return;
        }
        if (!unused && now_ms >= t->wanted_until_ms && !t->lookup) unused = t;
    }
    if (!unused || !phantom_peers_address_valid(address)) return;
    *unused = (struct target){.peers = p, .has_key = key != NULL, .wanted_until_ms = now_ms + WANTED_MS};
    (void)snprintf(unused->address, sizeof unused->address, "%s", address);
    if (key) memcpy(unused->key, key, 32);
}

static bool is_wanted(const struct phantom_peers *p, const uint8_t key[32])
{
    uint64_t now_ms = clock_ticks();
    for (const struct target *t = p->targets; t < p->targets + PHANTOM_TARGETS_MAX; t++)
        if (now_ms < t->wanted_until_ms && dsdn_equal32(t->key, key)) return true;
    return false;
}

/* ---- the protocol ---- */

static const struct swarm_protocol protocol;

static struct slot **slot_of(const struct swarm_peer *peer)
{
    return swarm_state(peer, &protocol);
}

static uint32_t number_of(const struct slot *slot)
{
    return (uint32_t)(slot - slot->peers->slots);
}

static void on_up(void *self, struct swarm_peer *peer)
{
    struct phantom_peers *p = self;
    struct slot *slot = p->slots;
    for (struct target *t = p->targets; t < p->targets + PHANTOM_TARGETS_MAX; t++) {
        if (!t->has_key && peer->outbound && ip_equal(&t->dialled, &peer->address)) memcpy(t->key, peer->key, 32);
        if (!dsdn_equal32(t->key, peer->key)) continue;
        t->failures = 0;
        t->dial_ms = clock_ticks() + REDIAL_FIRST_MS;
    }
    while (slot < p->slots + PHANTOM_PEERS_MAX && slot->peer) slot++;
    if (slot == p->slots + PHANTOM_PEERS_MAX) {
        swarm_disconnect(peer, BYE_TOO_MANY_PEERS, "all places are taken");
        return;
    }
    /* The time that earlier holders of the number have wasted still counts, so that connecting again gains nothing. */
    *slot = (struct slot){.peers = p, .peer = peer, .waste = slot->waste};
    *slot_of(peer) = slot;
    p->options.changed(p->options.self, number_of(slot), true);
}

static void on_down(void *self, struct swarm_peer *peer)
{
    struct phantom_peers *p = self;
    struct slot *slot = *slot_of(peer);
    if (!slot) return;
    slot->peer = NULL;
    dsdn_buffer_free(&slot->queue);
    p->options.changed(p->options.self, number_of(slot), false);
}

static void on_ended(void *self, const struct swarm_end *end)
{
    struct phantom_peers *p = self;
    for (struct target *t = p->targets; t < p->targets + PHANTOM_TARGETS_MAX; t++) {
        /* Two processes with one key would take the link from each other faster than either can use it. */
        if (end->reason == BYE_DUPLICATE && dsdn_equal32(t->key, end->key)) t->dial_ms = clock_ticks() + DUPLICATE_MS;
        /* Coming back at once would only displace the next peer. */
        if (end->reason == BYE_TOO_MANY_PEERS && end->was_up && dsdn_equal32(t->key, end->key)) t->dial_ms = clock_ticks() + DISPLACED_MS;
        if (!t->peers || !end->outbound || end->was_up || !ip_equal(&t->dialled, &end->address)) continue;
        if (!t->has_key && end->reason == BYE_DUPLICATE) memcpy(t->key, end->key, 32);
        if (end->reason != BYE_DUPLICATE) note_failure(t, end->text);
    }
}

static void deliver(struct slot *slot, uint8_t shard, struct dsdn_view message)
{
    const struct phantom_peers_options *o = &slot->peers->options;
    uint64_t start_ns = phantom_clock_ns(), now_ms = clock_ticks();
    if (slot->peer->standing.role == ROLE_NONE && rate_wait_ms(&slot->waste, waste_rate, 0, now_ms)) return;
    if (!o->received(o->self, number_of(slot), shard, message))
        rate_charge(&slot->waste, waste_rate, (phantom_clock_ns() - start_ns) / 1000, now_ms);
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct slot *slot = *slot_of(peer);
    struct dsdn_view packet = m->body, message;
    (void)self;
    if (!slot) return;
    for (uint8_t shard; phantom_packet_take(&packet, &shard, &message);) deliver(slot, shard, message);
    if (packet.len || m->request) swarm_ban(peer, "it sent a malformed packet");
}

static void on_tick(void *self)
{
    struct phantom_peers *p = self;
    uint64_t now_ms = clock_ticks();
    for (size_t i = 0; i < PHANTOM_TARGETS_MAX; i++) keep_link(&p->targets[i], now_ms);
    if (now_ms < p->sweep_ms) return;
    /* Links to former committees would take all places in the end.  A peer that still wants the link dials again. */
    p->sweep_ms = now_ms + WANTED_MS;
    for (struct slot *slot = p->slots; slot < p->slots + PHANTOM_PEERS_MAX; slot++)
        if (slot->peer && slot->peer->outbound && !is_wanted(p, slot->peer->key))
            swarm_disconnect(slot->peer, BYE_ROLE_NOT_NEEDED, "the link is no longer needed");
}

static const struct swarm_kind kinds[] = {{.kind = KIND_PACKET, .lane = LANE_BULK, .message_max = PHANTOM_PACKET_MAX}, {0}};
static const struct swarm_protocol protocol = {.kinds = kinds,
                                               .peer_size = sizeof(struct slot *),
                                               .up = on_up,
                                               .down = on_down,
                                               .message = on_message,
                                               .ended = on_ended,
                                               .tick = on_tick};

/* The peer layer never displaces a validator.  Only the seats that this node needs may have that rank, because there can be more
 * seats than places. */
static bool standing(void *self, const uint8_t key[32], struct standing *out)
{
    const struct phantom_peers *p = self;
    if (p->options.is_seat(p->options.self, key)) out->role = is_wanted(p, key) ? ROLE_VALIDATOR : ROLE_STORAGE;
    return true;
}

/* ---- the node's side ---- */

int phantom_peers_open(const struct phantom_peers_options *options, struct phantom_peers **peers, struct dsdn_error *error)
{
    struct phantom_peers *p = *peers = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for peers");
    p->options = *options;
    struct p2p_options p2p = {.listen = options->listen,
                              .key = options->key,
                              .class_ = CLASS_NONE,
                              .inbound_max = PHANTOM_PEERS_MAX - PHANTOM_TARGETS_MAX,
                              .ways = 1 << WAY_TCP,
                              .without_parts = true,
                              .standing = standing,
                              .self = p};
    memcpy(p2p.genesis, options->network, 32);
    int rc = p2p_open(&p2p, options->lines, &p->p2p, error);
    if (!rc) rc = p2p_watch(p->p2p, options->loop, error);
    if (rc) return rc;
    options->exchange->swarm = p->p2p->swarm;
    rc = swarm_add(p->p2p->swarm, &checkpoint_protocol, options->exchange, error);
    return rc ? rc : swarm_add(p->p2p->swarm, &protocol, p, error);
}

void phantom_peers_close(struct phantom_peers *p)
{
    if (!p) return;
    p2p_close(p->p2p);
    for (size_t i = 0; i < PHANTOM_TARGETS_MAX; i++)
        if (p->targets[i].lookup) dns_cancel(p->targets[i].lookup);
    free(p);
}

static void flush(struct slot *slot, uint64_t now_ms)
{
    if (!slot->peer || now_ms - slot->sent_ms < PACKET_MS) return;
    struct dsdn_view packet = phantom_packet_next(&slot->queue);
    if (!packet.len || rate_wait_ms(&slot->bytes, byte_rate, packet.len, now_ms) || !swarm_send(slot->peer, KIND_PACKET, packet)) return;
    rate_charge(&slot->bytes, byte_rate, packet.len, now_ms);
    phantom_packet_sent(&slot->queue, packet.len);
    slot->sent_ms = now_ms;
}

bool phantom_peers_turn(struct phantom_peers *p)
{
    uint64_t now_ms = clock_ticks();
    for (size_t i = 0; i < PHANTOM_PEERS_MAX; i++) flush(&p->slots[i], now_ms);
    return p2p_turn(p->p2p, 0);
}

void phantom_peers_send(struct phantom_peers *p, uint32_t peer, uint8_t shard, struct dsdn_view message)
{
    if (p->slots[peer].peer) phantom_packet_add(&p->slots[peer].queue, shard, message);
}

int phantom_peers_find(const struct phantom_peers *p, const uint8_t key[32])
{
    const struct swarm_peer *peer = swarm_find(p->p2p->swarm, key);
    return peer && *slot_of(peer) ? (int)number_of(*slot_of(peer)) : -1;
}

bool phantom_peers_is_up(const struct phantom_peers *p, uint32_t peer)
{
    return p->slots[peer].peer != NULL;
}

uint32_t phantom_peers_count(const struct phantom_peers *p)
{
    return swarm_count(p->p2p->swarm);
}

struct ip_port phantom_peers_listening(const struct phantom_peers *p)
{
    return listener_address(p->p2p->listener);
}

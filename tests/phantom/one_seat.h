/* one_seat.h: one simulated seat, for whose peers the test speaks.  Peer i holds chain_seat(i). */
#ifndef TESTS_PHANTOM_ONE_SEAT_H
#define TESTS_PHANTOM_ONE_SEAT_H

#include "tests/phantom/sim/hub.h"

#include "products/phantom/seat/internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { STATUS = 1, VERTEX, WANT_VERTEX, WANT_PAGE, PAGE, SIGNATURE, WANT_BATCHES, BATCHES, EVENTS };
enum { NO_POSITION = 255, FIRST_VERTEX_LEN = 180 };

static struct sim *sim;
static struct sim_shard *hub;
static struct sim_node *node;
static struct phantom_vertex first[4];
static uint8_t message[1 << 17], payload[1 << 17];
static bool admitting;

/* By type: a bit for each receiver, and the start of the latest message. */
static struct {
    uint32_t peers;
    size_t len;
    uint8_t bytes[1024];
} sent[EVENTS + 1];

static inline bool record(struct sim_node *from, struct sim_node *to, const uint8_t *bytes, size_t len)
{
    if (bytes[0] == VERTEX && from->options.key) assert_int_equal(from->disk.synced, from->disk.end);
    sent[bytes[0]].peers |= 1u << to->number;
    sent[bytes[0]].len = len;
    memcpy(sent[bytes[0]].bytes, bytes, len < sizeof sent->bytes ? len : sizeof sent->bytes);
    return false;
}

static inline bool admit(void *self, const struct dsdn_frame *event)
{
    (void)self, (void)event;
    return admitting;
}

/* The peers that have been sent this type since the last call. */
static inline uint32_t receivers(int type)
{
    uint32_t peers = sent[type].peers;
    sent[type].peers = 0;
    return peers;
}

static inline int tick(uint64_t ms)
{
    return phantom_seat_tick(node->seat, sim->now_ms += ms, &chain_error);
}

static inline void expect_after(uint64_t ms, int type, uint32_t peers)
{
    receivers(type);
    assert_int_equal(tick(ms - 1), DSDN_OK);
    assert_int_equal(receivers(type), 0);
    assert_int_equal(tick(1), DSDN_OK);
    assert_int_equal(receivers(type), peers);
}

/* The node follows, or has the last seat. */
static inline void start(uint32_t seats, bool seated)
{
    struct phantom_row_profile profile = chain_profile();
    profile.parents = 3, profile.vertex_events = 2, profile.epoch_anchors = 70, profile.distance_max = 2;
    sim = sim_new(1);
    sim->disk_bytes = sim->log_bytes = 1 << 20;
    sim->options.pool_bytes = 8192;
    sim->passes = record;
    sim->admit = admit;
    admitting = true;
    hub = hub_new(sim, &profile, seats, 0);
    sim_start(node = seated ? hub->nodes[seats - 1] : sim_add_node(hub, NULL));
    memset(sent, 0, sizeof sent);
    memset(first, 0, sizeof first);
    for (uint32_t i = 0; i < node->number; i++) phantom_seat_peer(node->seat, i, true);
    CHAIN_MUST(tick(0));
}

static inline int tear_down(void **state)
{
    (void)state;
    sim_free(sim);
    return 0;
}

static inline void begin(uint8_t type, uint64_t number)
{
    memset(message, 0, 128);
    message[0] = type;
    dsdn_store64(message + 1, number);
}

static inline int receive(uint32_t peer, size_t len)
{
    return phantom_seat_receive(node->seat, peer, message, len, sim->now_ms, &chain_error);
}

static inline int status(uint32_t peer, uint64_t vertices, uint64_t batches, uint8_t position, uint8_t flags)
{
    begin(STATUS, 0);
    dsdn_store64(message + 9, vertices);
    dsdn_store64(message + 17, batches);
    message[25] = position, message[26] = flags;
    return receive(peer, 27);
}

static inline size_t sign(uint32_t seat, struct phantom_vertex *v, size_t payload_len)
{
    const struct dsdn_sign_key key = chain_seat(seat);
    return hub_vertex_message(hub, v, &key, payload, payload_len, message);
}

static inline void offer_first(uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) CHAIN_MUST(receive(i, sign(i, &first[i], 0)));
}

static inline struct phantom_vertex child_of(const struct phantom_vertex *parent,
                                             const struct phantom_vertex *link)
{
    struct phantom_vertex v = {.number = parent->number + 1, .parent_cnt = link ? 2 : 1};
    memcpy(v.parents[0], parent->id, 32);
    if (link) memcpy(v.parents[1], link->id, 32);
    return v;
}

/* With one seat, each further vertex is an anchor. */
static inline void add_anchors(uint32_t cnt)
{
    while (cnt--) {
        first[0] = child_of(&first[0], NULL);
        CHAIN_MUST(receive(0, sign(0, &first[0], 0)));
    }
}

static inline size_t put_transaction(uint32_t number, bool valid, uint8_t *out)
{
    static uint8_t event[PHANTOM_TX_MAX];
    return hub_frame(PHANTOM_TYPE_utxo_tx_submitted, event, hub_transaction(hub, number, valid, 64, event),
                     out);
}

static inline int forward(uint32_t number, bool valid)
{
    begin(EVENTS, 0);
    return receive(0, 9 + put_transaction(number, valid, message + 9));
}

static inline struct phantom_vertex newest_vertex(void)
{
    struct phantom_vertex v;
    CHAIN_MUST(phantom_vertex_decode(sent[VERTEX].bytes + 9, sent[VERTEX].len - 9, &v, &chain_error));
    return v;
}

#endif

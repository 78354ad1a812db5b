/* Links between swarms: the handshake and its refusals, requests, priorities, and each limit with one step beyond it. */
#include "adapters/p2p/bans.h"
#include "tests/support/peer_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { ECHO = 0xf0, NEWS, HISTORY, UPLOAD, MUTE, UNKNOWN };

struct talker {
    uint32_t ups, downs, news, uploads, served, responses[256];
    uint32_t served_before_news;
    size_t last_len;
};

static uint8_t filler[BULK_MAX];
static struct peer_net *net;
static struct talker talkers[8];
static struct standing told; /* what every state says of told_key */
static uint8_t told_key[32];
static bool current;
static uint32_t first_registered; /* the number of a made-up key from which on all are those of nodes */

static void on_up(void *self, struct swarm_peer *peer)
{
    (void)peer;
    ((struct talker *)self)->ups++;
}

static void on_down(void *self, struct swarm_peer *peer)
{
    (void)peer;
    ((struct talker *)self)->downs++;
}

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct talker *t = self;
    if (m->kind == ECHO) swarm_respond(peer, m->kind, m->request, SWARM_OK, m->body);
    if (m->kind == HISTORY) swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){filler, 500000});
    if (m->kind == NEWS) t->served_before_news = t->uploads;
    t->news += m->kind == NEWS;
    t->served += m->kind == HISTORY;
    t->uploads += m->kind == UPLOAD && memcmp(m->body.bytes, filler, m->body.len) == 0;
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct talker *t = self;
    (void)peer;
    t->responses[r->status]++;
    t->last_len = r->body.len;
}

static const struct swarm_kind kinds[] = {{ECHO, LANE_GOSSIP, 40000, 40000, false},     {NEWS, LANE_GOSSIP, 1000, 0, false},
                                          {HISTORY, LANE_BULK, 8, BULK_MAX - 1, true}, {UPLOAD, LANE_BULK, BULK_MAX, 0, false},
                                          {MUTE, LANE_CONTROL, 0, 0, false},           {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol talk = {.kinds = kinds, .up = on_up, .down = on_down, .message = on_message, .response = on_response};

static bool standing(void *self, const uint8_t key[32], struct standing *out)
{
    (void)self;
    if (dsdn_equal32(key, told_key)) *out = told;
    if (key[0] == 0xee && dsdn_load32(key + 1) >= first_registered) *out = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    return current;
}

static struct peer_host *host_with(const char *address, struct swarm_options options)
{
    if (!options.standing) options.standing = standing;
    struct peer_host *h = peer_net_add(net, address, &options);
    assert_int_equal(swarm_add(h->swarm, &talk, &talkers[net->host_cnt - 1], NULL), 0);
    return h;
}

static struct peer_host *host(const char *address)
{
    return host_with(address, (struct swarm_options){.role = ROLE_NONE});
}

static struct dsdn_view bytes(size_t len)
{
    return (struct dsdn_view){filler, len};
}

static void write_frame(struct peer_end *e, struct frame f, const uint8_t *body)
{
    uint8_t head[FRAME_HEAD_LEN];
    frame_encode(&f, head);
    swarm_input(e->other->peer, (struct dsdn_view){head, sizeof head});
    if (f.len && f.len <= FRAME_BODY_MAX) swarm_input(e->other->peer, (struct dsdn_view){body, f.len});
}

static void write_hello(struct peer_end *e, struct hello h)
{
    uint8_t body[HELLO_MAX];
    write_frame(e, (struct frame){.len = (uint16_t)hello_encode(&h, body), .kind = KIND_HELLO}, body);
}

static const struct hello plain = {.major = P2P_MAJOR, .genesis = {1}, .class_ = CLASS_NONE};

static struct peer_end *silent_stranger(struct peer_host *to, uint32_t number, const char *from)
{
    uint8_t key[32] = {0xee};
    dsdn_store32(key + 1, number);
    return peer_net_raw(to, key, from);
}

static struct peer_end *stranger(struct peer_host *to, uint32_t number, const char *from)
{
    struct peer_end *e = silent_stranger(to, number, from);
    write_hello(e, plain);
    return e;
}

static struct peer_end *stranger_at(struct peer_host *to, uint32_t number, uint32_t group)
{
    char from[32];
    (void)snprintf(from, sizeof from, "%u.%u.%u.1", 20 + group / 256, group % 256, number % 256);
    return stranger(to, number, from);
}

static void expect_end(struct peer_host *h, enum bye_reason reason, const char *text)
{
    peer_net_run(net, 200);
    const struct swarm_end *end = swarm_ended(h->swarm, 0);
    assert_non_null(end);
    assert_string_equal(bye_reason_name(end->reason), bye_reason_name(reason));
    if (!strstr(end->text, text)) fail_msg("\"%s\" lacks \"%s\"", end->text, text);
}

static int begin(void **state)
{
    (void)state;
    net = peer_net_new(1);
    memset(talkers, 0, sizeof talkers);
    memset(told_key, 0, 32);
    current = false;
    first_registered = UINT32_MAX;
    return 0;
}

static int end(void **state)
{
    (void)state;
    peer_net_free(net);
    for (size_t i = 0; i < sizeof talkers / sizeof *talkers; i++) assert_int_equal(talkers[i].ups, talkers[i].downs);
    return 0;
}

static void requests_end_exactly_once(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    struct swarm_peer *p = peer_net_link(a, b);
    (void)state;
    assert_true(ip_equal(&swarm_find(b->swarm, a->key.public_key)->hello.seen, &b->address));
    assert_true(swarm_request(p, ECHO, bytes(40000), 1000, 0));
    assert_false(swarm_request(p, ECHO, bytes(40001), 1000, 0));
    assert_true(swarm_request(p, MUTE, bytes(0), 500, 0));
    peer_net_run(net, 2000);
    assert_int_equal(talkers[0].responses[SWARM_OK], 1);
    assert_int_equal(talkers[0].responses[SWARM_TIMEOUT], 1);
    assert_int_equal(p->rtt_ms, 20);
    for (int i = 0; i < SWARM_REQUESTS_MAX; i++) assert_true(swarm_request(p, MUTE, bytes(0), 60000, 0));
    assert_false(swarm_request(p, MUTE, bytes(0), 60000, 0));
    peer_host_stop(b);
    expect_end(a, BYE_CONNECTION_LOST, "closed");
    assert_int_equal(talkers[0].responses[SWARM_CLOSED], SWARM_REQUESTS_MAX);
    assert_int_equal(swarm_count(a->swarm), 0);
}

static void unknown_kinds_are_ignored(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    struct swarm_peer *p = peer_net_link(a, b);
    (void)state;
    swarm_remove(b->swarm, &talk);
    assert_true(swarm_send(p, UPLOAD, bytes(100000)));
    assert_true(swarm_request(p, ECHO, bytes(30000), 1000, 0));
    peer_net_run(net, 500);
    assert_int_equal(talkers[0].responses[SWARM_UNSUPPORTED], 1);
    assert_int_equal(swarm_count(b->swarm), 1);
}

static void gossip_overtakes_bulk(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    struct swarm_peer *p = peer_net_link(a, b);
    (void)state;
    a->uplink_mbit = 8;
    assert_true(swarm_send(p, UPLOAD, bytes(BULK_MAX)));
    peer_net_run(net, 100);
    assert_true(swarm_send(p, NEWS, bytes(10)));
    peer_net_run(net, 2000);
    assert_int_equal(talkers[1].news, 1);
    assert_int_equal(talkers[1].served_before_news, 0);
    assert_int_equal(talkers[1].uploads, 1);
}

static void each_bad_handshake_has_its_reason(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *other = host_with("11.2.0.1", (struct swarm_options){.genesis = {2}});
    struct hello h = plain;
    (void)state;
    assert_null(peer_net_link(a, other));
    expect_end(a, BYE_NETWORK_MISMATCH, "genesis 01000000 and genesis 02000000");
    h.major = 2;
    write_hello(silent_stranger(a, 1, "12.1.0.1"), h);
    expect_end(a, BYE_PROTOCOL_INCOMPATIBLE, "version 2");
    h = plain, h.role = ROLE_VALIDATOR, h.class_ = CLASS_DATACENTER;
    write_hello(silent_stranger(a, 2, "12.2.0.1"), h);
    expect_end(a, BYE_INVALID_HANDSHAKE, "class");
    write_frame(silent_stranger(a, 3, "12.3.0.1"), (struct frame){.kind = NEWS}, filler);
    expect_end(a, BYE_INVALID_HANDSHAKE, "not HELLO");
    write_frame(silent_stranger(a, 4, "12.4.0.1"), (struct frame){.kind = KIND_HELLO, .len = HELLO_MAX + 1}, filler);
    expect_end(a, BYE_INVALID_HANDSHAKE, "longer than 2048");
    (void)silent_stranger(a, 5, "12.5.0.1");
    peer_net_run(net, 4600);
    expect_end(a, BYE_INVALID_HANDSHAKE, "longer than 2048");
    peer_net_run(net, 100);
    expect_end(a, BYE_TIMEOUT, "no HELLO");
    assert_true(swarm_dial(a->swarm, &other->address, filler));
    expect_end(a, BYE_INVALID_HANDSHAKE, "another key");
    assert_null(peer_net_link(a, a));
    expect_end(a, BYE_DUPLICATE, "same key");
    assert_int_equal(talkers[0].ups, 0);

    h = plain, h.minor = 7, h.capabilities = UINT64_MAX << 8, h.genesis[0] = 0;
    write_hello(silent_stranger(a, 6, "12.6.0.1"), h);
    assert_int_equal(swarm_count(a->swarm), 1);
}

static void malformed_frames_end_the_link(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    (void)state;
    write_frame(stranger_at(a, 1, 1), (struct frame){.kind = UNKNOWN, .lane = LANE_BULK, .len = FRAME_BODY_MAX + 1}, filler);
    expect_end(a, BYE_MALFORMED, "16 KiB");
    write_frame(stranger_at(a, 2, 2), (struct frame){.kind = NEWS, .lane = LANE_GOSSIP, .len = 1001}, filler);
    expect_end(a, BYE_MALFORMED, "longer than 1000");
    write_frame(stranger_at(a, 3, 3), (struct frame){.kind = UPLOAD, .lane = LANE_BULK, .len = 1, .more = true}, filler);
    expect_end(a, BYE_MALFORMED, "not full");
    struct peer_end *e = stranger_at(a, 4, 4);
    write_frame(e, (struct frame){.kind = UPLOAD, .lane = LANE_BULK, .len = FRAME_BODY_MAX, .more = true}, filler);
    write_frame(e, (struct frame){.kind = HISTORY, .lane = LANE_BULK}, filler);
    expect_end(a, BYE_MALFORMED, "does not continue");
    e = stranger_at(a, 5, 5);
    for (int i = 0; i < BULK_MAX / FRAME_BODY_MAX; i++)
        write_frame(e, (struct frame){.kind = UNKNOWN, .lane = LANE_BULK, .len = FRAME_BODY_MAX, .more = true}, filler);
    assert_int_equal(swarm_count(a->swarm), 1);
    write_frame(e, (struct frame){.kind = UNKNOWN, .lane = LANE_BULK, .len = 1}, filler);
    expect_end(a, BYE_MALFORMED, "longer than 983040");
    write_frame(stranger_at(a, 6, 6), (struct frame){.kind = KIND_BYE, .len = 5}, (const uint8_t *)"\x03\x1b[2J");
    expect_end(a, BYE_TOO_MANY_PEERS, "?[2J");
}

static void unfinished_messages_share_32_mib(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    const struct frame part = {.kind = UPLOAD, .lane = LANE_BULK, .len = FRAME_BODY_MAX, .more = true};
    struct peer_end *e = NULL;
    (void)state;
    for (uint32_t i = 0; i < 64; i++, peer_net_run(net, 10)) {
        e = stranger_at(a, i, i);
        for (int frame = 0; frame < 32; frame++) write_frame(e, part, filler);
    }
    assert_int_equal(swarm_count(a->swarm), 64);
    write_frame(e, part, filler);
    assert_int_equal(swarm_count(a->swarm), 63);
    expect_end(a, BYE_TIMEOUT, "too much memory");
    assert_int_equal(dsdn_load32(swarm_ended(a->swarm, 0)->key + 1), 0);
}

static void addresses_and_groups_have_a_share(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    char from[48];
    (void)state;
    for (uint32_t i = 0; i < 5; i++) (void)stranger(a, i, "12.1.0.1");
    assert_int_equal(swarm_count(a->swarm), 4);
    for (uint32_t i = 0; i < 5; i++) {
        (void)snprintf(from, sizeof from, "2a00:1::%u", i + 1);
        (void)stranger(a, 10 + i, from);
    }
    assert_int_equal(swarm_count(a->swarm), 8);
    for (uint32_t i = 0; i < 17; i++) (void)stranger_at(a, 100 + i, 7);
    assert_int_equal(swarm_count(a->swarm), 24);
    expect_end(a, BYE_TOO_MANY_PEERS, "one address or network");
    for (uint32_t i = 0; i < 17; i++) {
        (void)snprintf(from, sizeof from, "192.168.0.%u", i + 1);
        (void)stranger(a, 200 + i, from);
    }
    assert_int_equal(swarm_count(a->swarm), 41);
}

static void strangers_do_not_use_up_the_share_of_registered_neighbours(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    (void)state;
    first_registered = 100;
    for (uint32_t i = 0; i < 17; i++) (void)stranger_at(a, i, 7);
    assert_int_equal(swarm_count(a->swarm), 16);
    for (uint32_t i = 0; i < 17; i++) (void)stranger_at(a, 100 + i, 7);
    assert_int_equal(swarm_count(a->swarm), 32);
}

static void strangers_displace_registered_peers_from_a_quarter_of_the_places(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    uint32_t registered = 0;
    (void)state;
    first_registered = 1000;
    for (uint32_t i = 0; i < SWARM_INBOUND; i++) (void)stranger_at(a, 1000 + i, i / 10);
    for (uint32_t i = 0; i < 200; i++) (void)stranger_at(a, i, 100 + i);
    for (const struct swarm_peer *p = NULL; (p = swarm_next(a->swarm, p));) registered += p->role == ROLE_STORAGE;
    assert_int_equal(swarm_count(a->swarm), SWARM_INBOUND);
    assert_int_equal(registered, SWARM_INBOUND - 32);
}

static void strangers_without_a_link_hold_at_most_128_connections(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    struct peer_end *e[130];
    char from[32];
    (void)state;
    first_registered = 1000;
    for (uint32_t i = 0; i < 130; i++) {
        (void)snprintf(from, sizeof from, "20.%u.0.1", i % 2 ? 255 : i); /* half of them are refused, and linger */
        e[i] = silent_stranger(a, i ? i : first_registered, from);
    }
    peer_net_run(net, 200);
    for (uint32_t i = 0; i < 130; i++) assert_int_equal(e[i]->other->peer == NULL, i == 1);
}

static void a_flood_evicts_only_its_own(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    struct peer_end *honest[40];
    (void)state;
    for (uint32_t i = 0; i < 40; i++) honest[i] = stranger_at(a, i, i);
    for (uint32_t i = 0; i < 400; i++) {
        (void)stranger_at(a, 1000 + i, 100 + i % 8);
        assert_int_equal(swarm_count(a->swarm), i + 41 < SWARM_INBOUND ? i + 41 : SWARM_INBOUND);
    }
    peer_net_run(net, 3000);
    for (uint32_t i = 0; i < 40; i++) assert_non_null(honest[i]->other->peer);
    struct peer_host *late = host("13.1.0.1");
    assert_non_null(peer_net_link(late, a));
}

static void a_peer_that_does_not_read_is_dropped(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1"), *c = host("11.3.0.1");
    struct swarm_peer *p = peer_net_link(a, b), *q = peer_net_link(a, c);
    uint32_t sent = 0;
    (void)state;
    b->deaf = true;
    while (swarm_send(p, NEWS, bytes(1000))) sent++;
    assert_in_range(sent, 490, 524);
    assert_true(swarm_send(q, NEWS, bytes(1000)));
    peer_net_run(net, 29900);
    assert_int_equal(talkers[2].news, 1);
    assert_int_equal(swarm_count(a->swarm), 2);
    expect_end(a, BYE_TIMEOUT, "nothing was read");
}

static void silence_ends_a_link_unless_we_were_stopped(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    (void)state;
    assert_non_null(peer_net_link(a, b));
    net->now_ms += 600000;
    peer_net_run(net, 120000);
    assert_int_equal(swarm_count(a->swarm), 1);
    b->side = 1;
    peer_net_run(net, 44000);
    assert_int_equal(swarm_count(a->swarm), 1);
    peer_net_run(net, 16000);
    expect_end(a, BYE_TIMEOUT, "a minute");
}

static void only_idle_links_are_pinged(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    struct swarm_peer *p = peer_net_link(a, b), *q = swarm_next(b->swarm, NULL);
    (void)state;
    peer_net_run(net, 1000);
    uint64_t before = p->sent;
    for (int i = 0; i < 49; i++, peer_net_run(net, 6000)) assert_true(swarm_send(p, NEWS, bytes(0)) && swarm_send(q, NEWS, bytes(0)));
    assert_int_equal(p->sent - before, 49 * FRAME_HEAD_LEN);
    net->latency_ms = 50;
    peer_net_run(net, 6000);
    assert_int_equal(p->rtt_ms, 100);
}

static void messages_have_a_rate(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    struct peer_end *e = stranger_at(a, 1, 1);
    (void)state;
    for (int i = 0; i < 1001; i++) write_frame(e, (struct frame){.kind = NEWS, .lane = LANE_GOSSIP}, filler);
    assert_int_equal(talkers[0].news, 1000);
    peer_net_run(net, 1000);
    for (int i = 0; i < 201; i++) write_frame(e, (struct frame){.kind = NEWS, .lane = LANE_GOSSIP}, filler);
    assert_int_equal(talkers[0].news, 1200);
}

static void a_flood_of_ignored_messages_ends_the_link(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    const struct frame floods[] = {{.kind = ECHO, .response = true, .request = 99}, {.kind = NEWS}};
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        struct peer_end *e = stranger_at(a, i, i);
        for (uint32_t sent = 0; sent < 32000; sent++) write_frame(e, floods[i], filler);
        assert_int_equal(swarm_count(a->swarm), 1);
        for (uint32_t sent = 0; sent < 2000; sent++) write_frame(e, floods[i], filler);
        assert_int_equal(swarm_count(a->swarm), 0);
        expect_end(a, BYE_MALFORMED, "far more than");
    }
}

static void a_new_link_does_not_renew_the_rate(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    (void)state;
    for (uint32_t link = 0; link < 3; link++) {
        struct peer_end *e = stranger(a, link, link < 2 ? "12.1.0.1" : "12.1.0.2");
        for (int i = 0; i < 600; i++) write_frame(e, (struct frame){.kind = NEWS, .lane = LANE_GOSSIP}, filler);
        write_frame(e, (struct frame){.kind = KIND_BYE}, filler);
    }
    assert_int_equal(talkers[0].news, 1000 + 600);
}

static void strangers_share_the_history_budget_in_turns(void **state)
{
    struct peer_host *a = host_with("11.1.0.1", (struct swarm_options){.serve_mbit = 8});
    struct peer_host *askers[3] = {host("11.2.0.1"), host("11.3.0.1"), host("11.4.0.1")};
    struct swarm_peer *p[3];
    uint32_t asked[3] = {0};
    (void)state;
    memcpy(told_key, askers[2]->key.public_key, 32);
    told = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    for (int i = 0; i < 3; i++) p[i] = peer_net_link(askers[i], a);
    for (int step = 0; step < 1000; step++, peer_net_run(net, 10)) {
        (void)swarm_request(p[0], HISTORY, bytes(8), 30000, 0); /* greedy */
        for (int i = 1; i < 3; i++)
            if (asked[i] == talkers[1 + i].responses[SWARM_OK]) asked[i] += swarm_request(p[i], HISTORY, bytes(8), 30000, 0);
    }
    assert_in_range(talkers[1].responses[SWARM_OK], 10, 13);
    assert_true(talkers[1].responses[SWARM_BUSY] > 100);
    assert_in_range(talkers[2].responses[SWARM_OK], 10, 12);
    assert_in_range(talkers[3].responses[SWARM_OK], 20, 23);
    assert_int_equal(talkers[2].last_len, 500000);
}

static void both_ends_keep_the_same_link(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1");
    (void)state;
    assert_true(swarm_dial(a->swarm, &b->address, NULL));
    assert_true(swarm_dial(b->swarm, &a->address, NULL));
    peer_net_run(net, 5000);
    assert_int_equal(swarm_count(a->swarm), 1);
    assert_int_equal(swarm_count(b->swarm), 1);
    bool a_is_lower = memcmp(a->key.public_key, b->key.public_key, 32) < 0;
    assert_int_equal(swarm_next(a->swarm, NULL)->outbound, a_is_lower);
    peer_net_run(net, 10000);
    assert_true(peer_net_link(a_is_lower ? b : a, a_is_lower ? a : b)->outbound);
}

static void a_ban_spares_the_address_that_a_relay_reports(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1"), *neighbour = host("11.2.0.1:2");
    struct swarm_peer *peer = peer_net_link(a, b);
    (void)state;
    swarm_relayed(peer);
    swarm_ban(peer, "a false proof");
    expect_end(b, BYE_BANNED, "a false proof");
    assert_null(peer_net_link(b, a));
    assert_non_null(peer_net_link(neighbour, a));
}

static void bans_cover_key_and_address_for_a_day(void **state)
{
    struct peer_host *a = host("11.1.0.1"), *b = host("11.2.0.1"), *neighbour = host("11.2.0.1:2");
    struct bans bans = {.ring = NULL};
    (void)state;
    swarm_ban(peer_net_link(a, b), "a false proof");
    expect_end(b, BYE_BANNED, "a false proof");
    assert_true(swarm_ended(b->swarm, 0)->by_peer);
    assert_null(peer_net_link(b, a));
    assert_null(peer_net_link(neighbour, a));
    memcpy(told_key, neighbour->key.public_key, 32);
    told = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    assert_non_null(peer_net_link(neighbour, a));
    net->now_ms += BAN_MS - 2000;
    assert_null(peer_net_link(b, a));
    net->now_ms += 2000;
    assert_non_null(peer_net_link(b, a));

    for (uint64_t key = 1; key <= BANS_MAX; key++) bans_add(&bans, key, 0, 0);
    assert_true(bans_has(&bans, 1, 0, 1));
    bans_add(&bans, BANS_MAX + 1, 0, 0);
    assert_false(bans_has(&bans, 1, 0, 1));
    assert_true(bans_has(&bans, 2, 0, 1) && bans_has(&bans, BANS_MAX + 1, 0, 1));
    for (uint64_t n = 1; n <= 2 * BANS_MAX; n++) bans_add(&bans, 2 * n, 2 * n + 1, 0);
    for (uint64_t n = 1; n <= 2 * BANS_MAX; n++) {
        assert_int_equal(bans_has(&bans, 2 * n, 0, 1), n > BANS_MAX);
        assert_int_equal(bans_has(&bans, 0, 2 * n + 1, 1), n > BANS_MAX);
    }
    bans_clear(&bans);
}

static bool believes_it_validates(void *self, const uint8_t key[32], struct standing *out)
{
    (void)self, (void)key;
    *out = (struct standing){ROLE_VALIDATOR, CLASS_NONE, 1 << ROLE_VALIDATOR};
    return true;
}

static void the_log_overrides_claims(void **state)
{
    struct peer_host *a = host("11.1.0.1");
    struct peer_host *liar = host_with("11.2.0.1", (struct swarm_options){.role = ROLE_VALIDATOR, .standing = believes_it_validates});
    struct peer_host *candidate = host_with("11.3.0.1", (struct swarm_options){.role = ROLE_VALIDATOR});
    struct peer_host *small = host_with("11.4.0.1", (struct swarm_options){.role = ROLE_STORAGE, .class_ = CLASS_DATACENTER});
    struct swarm_peer *p = peer_net_link(a, liar), *q = peer_net_link(a, small);
    (void)state;
    assert_non_null(peer_net_link(a, candidate));
    peer_net_run(net, 120000);
    assert_int_equal(p->role, ROLE_VALIDATOR);
    assert_int_equal(q->class_, CLASS_DATACENTER);
    memcpy(told_key, small->key.public_key, 32);
    told = (struct standing){ROLE_STORAGE, CLASS_REGULAR, 1 << ROLE_STORAGE};
    current = true;
    peer_net_run(net, 58000);
    assert_int_equal(p->role, ROLE_NONE);
    assert_int_equal(q->class_, CLASS_REGULAR);
    assert_int_equal(swarm_count(a->swarm), 3);
    current = false; /* a moment behind the log pauses the count */
    peer_net_run(net, 5000);
    assert_int_equal(swarm_count(a->swarm), 3);
    current = true;
    peer_net_run(net, 3000);
    expect_end(a, BYE_BANNED, "no such validator");
    assert_int_equal(swarm_count(a->swarm), 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(requests_end_exactly_once),
                                       TEST(unknown_kinds_are_ignored),
                                       TEST(gossip_overtakes_bulk),
                                       TEST(each_bad_handshake_has_its_reason),
                                       TEST(malformed_frames_end_the_link),
                                       TEST(unfinished_messages_share_32_mib),
                                       TEST(addresses_and_groups_have_a_share),
                                       TEST(strangers_do_not_use_up_the_share_of_registered_neighbours),
                                       TEST(strangers_displace_registered_peers_from_a_quarter_of_the_places),
                                       TEST(strangers_without_a_link_hold_at_most_128_connections),
                                       TEST(a_flood_evicts_only_its_own),
                                       TEST(a_peer_that_does_not_read_is_dropped),
                                       TEST(silence_ends_a_link_unless_we_were_stopped),
                                       TEST(only_idle_links_are_pinged),
                                       TEST(messages_have_a_rate),
                                       TEST(a_flood_of_ignored_messages_ends_the_link),
                                       TEST(a_new_link_does_not_renew_the_rate),
                                       TEST(strangers_share_the_history_budget_in_turns),
                                       TEST(both_ends_keep_the_same_link),
                                       TEST(bans_cover_key_and_address_for_a_day),
                                       TEST(a_ban_spares_the_address_that_a_relay_reports),
                                       TEST(the_log_overrides_claims)};
    for (size_t i = 0; i < sizeof filler; i++) filler[i] = (uint8_t)(1 + i * 7 + i / 251);
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

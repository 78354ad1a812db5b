/* The peer exchange against a scripted peer: what is passed on, what is taken, and each limit with one step beyond it. */
#include "tests/support/discovery_net.h"

#include <malloc.h>

enum { HEAD = 24 };

static struct {
    struct dsdn_buffer reply; /* to every GET_PEERS */
    enum swarm_status status;
    uint32_t cnt, roles[ROLE_CNT];
    struct ip_port addresses[EXCHANGE_MAX + 1];
    struct peer_record told;
} script;

static void on_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    if (m->kind == KIND_RECORD) assert_null(peer_record_decode(m->body, &script.told));
    if (m->kind == KIND_GET_PEERS) swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){script.reply.bytes, script.reply.len});
}

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    struct peer_record record;
    (void)self, (void)peer;
    script.status = r->status;
    for (size_t at = 0, len; r->status == SWARM_OK && at < r->body.len; at += HEAD + len) {
        len = dsdn_load16(r->body.bytes + at + HEAD - 2);
        assert_null(peer_record_decode((struct dsdn_view){r->body.bytes + at + HEAD, len}, &record));
        script.roles[record.role]++;
        script.addresses[script.cnt++] = peer_address_decode(r->body.bytes + at);
    }
}

static const struct swarm_kind kinds[] = {{KIND_RECORD, LANE_CONTROL, 512, 0, false},
                                          {KIND_GET_PEERS, LANE_BULK, 16, 600000, false},
                                          {KIND_PEER, LANE_CONTROL, 600, 0, false},
                                          {0, LANE_CONTROL, 0, 0, false}};
static const struct swarm_protocol scripted = {.kinds = kinds, .message = on_message, .response = on_response};

static struct member *actor_at(const char *address)
{
    struct member *m = member_new(address, ROLE_STORAGE);
    assert_int_equal(swarm_add(m->host->swarm, &scripted, NULL, NULL), 0);
    return m;
}

static uint32_t ask(struct swarm_peer *peer, uint8_t roles, uint16_t limit)
{
    const uint8_t body[3] = {roles, (uint8_t)limit, (uint8_t)(limit >> 8)};
    script.cnt = 0;
    memset(script.roles, 0, sizeof script.roles);
    assert_true(swarm_request(peer, KIND_GET_PEERS, (struct dsdn_view){body, 3}, 5000, 0));
    run(200);
    return script.cnt;
}

/* An entry of the exchange, signed by the nth key; it lives until the next call. */
static struct dsdn_view offer(uint32_t nth, uint64_t counter, struct ip_port address)
{
    static uint8_t bytes[HEAD + PEER_RECORD_MAX];
    const struct peer_record r = {.counter = counter, .role = ROLE_STORAGE, .address_cnt = 1, .addresses = {address}};
    struct dsdn_sign_key key;
    uint8_t seed[32] = {[31] = 1};
    dsdn_store32(seed, nth);
    dsdn_sign_key_from_seed(&key, seed);
    size_t len = peer_record_sign(&r, &key, bytes + HEAD);
    peer_address_encode(&address, bytes);
    dsdn_store16(bytes + HEAD - 2, (uint16_t)len);
    return (struct dsdn_view){bytes, HEAD + len};
}

/* A peer that m has reached.  Its record is not signed, which only a receiver notices. */
static struct book_entry *known(struct member *m, struct book_entry e, uint32_t age_s)
{
    uint8_t bytes[127] = {[40] = e.role, e.role == ROLE_STORAGE ? CLASS_REGULAR : CLASS_NONE, 1, 1, PEER_ADDRESS_LEN};
    struct book_entry *stored;
    memcpy(bytes, e.key, 32);
    peer_address_encode(&e.address, bytes + 45);
    e.connected_s = e.seen_s = NOW_S - age_s;
    e.retry_ms = UINT64_MAX;
    if ((stored = book_add(&m->book, &e, NOW_S))) assert_true(book_set_record(&m->book, stored, (struct dsdn_view){bytes, sizeof bytes}));
    return stored;
}

static void only_confirmed_recent_and_near_peers_are_passed_on(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *banned = member_add("11.9.0.1", ROLE_STORAGE, "11.0.0.1");
    struct book_entry near = made_up(5, 1, 5);
    (void)state;
    run(500);
    assert_int_not_equal(entry_of(node, banned)->connected_s, 0);
    assert_false(entry_of(node, banned)->tried);
    swarm_ban(linked(node, banned), "test");
    member_stop(banned);
    run_coarsely(15 * 60000); /* until the next sample */
    near.address = address_of("192.168.0.1");
    known(node, near, 0);
    const struct book_entry *good = known(node, made_up(1, 1, 1), DAY_S - 910);
    known(node, made_up(2, 1, 2), DAY_S - 890);
    known(node, made_up(3, 1, 3), 0)->connected_s = 0;
    known(node, made_up(4, 1, 4), 0)->address.port++; /* it has not signed this one */
    assert_int_equal(ask(peer_net_link(actor_at("11.1.0.1")->host, node->host), 0, 100), 1);
    assert_true(ip_equal(&script.addresses[0], &good->address));
    assert_int_equal(ask(peer_net_link(actor_at("192.168.0.9")->host, node->host), 0, 100), 2);
}

static void a_link_may_ask_every_15_minutes(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL);
    struct swarm_peer *peer = peer_net_link(actor_at("11.1.0.1")->host, node->host);
    (void)state;
    (void)member_add("11.2.0.1", ROLE_STORAGE, "11.0.0.1");
    run(500);
    assert_int_equal(ask(peer, 0, 100), 1);
    run_coarsely(15 * 60000 - 1000);
    assert_int_equal(ask(peer, 0, 100), 0);
    assert_int_equal(script.status, SWARM_BUSY);
    run(600);
    assert_int_equal(ask(peer, 0, 100), 1);
}

static void a_bootstrap_node_serves_a_full_book(void **state)
{
    static bool seen[4096];
    struct member *node = member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL), *asker = actor_at("11.1.0.1");
    struct book_entry coordinator = made_up(4000, 1, 1);
    size_t before = mallinfo2().uordblks;
    uint32_t distinct = 0;
    (void)state;
    coordinator.role = ROLE_COORDINATOR;
    known(node, coordinator, 0);
    for (uint32_t i = 1; node->book.cnt < BOOK_MAX && i < 40000; i++) {
        struct book_entry e = made_up(i % 4000, 2 + i / 4000, i);
        e.tried = i % 5 == 0;
        known(node, e, 0);
    }
    assert_int_equal(node->book.cnt, BOOK_MAX);
    assert_int_equal(ask(peer_net_link(asker->host, node->host), 0, EXCHANGE_MAX + 1), EXCHANGE_MAX);
    size_t used = mallinfo2().uordblks - before;
    print_message("%u records take %zu KiB\n", node->book.cnt, used >> 10);
    assert_true(used < 4 << 20);

    /* Asking again shows the same sample. */
    for (uint32_t i = 0; i < script.cnt; i++) seen[(script.addresses[i].ip[12] - 20) * 256 + script.addresses[i].ip[13]] = true;
    assert_int_equal(ask(peer_net_link(actor_at("11.2.0.1")->host, node->host), 0, EXCHANGE_MAX), EXCHANGE_MAX);
    for (uint32_t i = 0; i < script.cnt; i++) distinct += !seen[(script.addresses[i].ip[12] - 20) * 256 + script.addresses[i].ip[13]];
    assert_int_equal(distinct, 0);

    assert_int_equal(ask(peer_net_link(actor_at("11.3.0.1")->host, node->host), 0, 10), 10);
    assert_int_equal(script.roles[ROLE_COORDINATOR], 1);
    assert_int_equal(ask(peer_net_link(actor_at("11.4.0.1")->host, node->host), 1 << ROLE_COORDINATOR | 1 << ROLE_VALIDATOR, 10), 1);
    assert_int_equal(discovery_counters(node->discovery)->pex_role_filter_used, 1);
}

static void a_response_favours_no_group(void **state)
{
    struct member *node = member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL);
    uint32_t crowded = 0;
    (void)state;
    for (uint32_t i = 0; i < 2000; i++) known(node, i < 1800 ? made_up(i % 64, i, i) : made_up(i, 1, i), 0);
    assert_int_equal(ask(peer_net_link(actor_at("11.1.0.1")->host, node->host), 0, 100), 100);
    for (uint32_t i = 0; i < 100; i++) crowded += script.addresses[i].ip[12] == 20;
    assert_in_range(crowded, 0, 64);
}

static void unasked_records_are_limited(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *actor = actor_at("11.1.0.1");
    struct swarm_peer *peer = peer_net_link(actor->host, node->host);
    (void)state;
    for (uint32_t i = 0; i < 20; i++) assert_true(swarm_send(peer, KIND_PEER, offer(i, 1, made_up(i, 1, 0).address)));
    run(9900);
    assert_int_equal(node->book.cnt, 1 + 8);
    assert_true(swarm_send(peer, KIND_PEER, offer(20, 1, made_up(20, 1, 0).address)));
    run(200);
    assert_int_equal(node->book.cnt, 1 + 8);
    for (uint32_t i = 21; i < 23; i++) assert_true(swarm_send(peer, KIND_PEER, offer(i, 1, made_up(i, 1, 0).address)));
    run(100);
    assert_int_equal(node->book.cnt, 1 + 9);
}

static void a_flood_of_addresses_is_dialled_slowly(void **state)
{
    struct member *actor = actor_at("11.1.0.1"), *node = member_add("11.0.0.1", ROLE_STORAGE, "11.1.0.1");
    const struct swarm_counters *counters = swarm_counters(node->host->swarm);
    (void)state;
    for (uint32_t i = 0; i < 150; i++) {
        const struct dsdn_view bytes = offer(i, 1, made_up(i, 1, 0).address);
        assert_int_equal(dsdn_buffer_add(&script.reply, bytes.bytes, bytes.len, NULL), 0);
    }
    run(20000);
    dsdn_buffer_free(&script.reply);
    assert_int_equal(node->book.cnt, 1 + 100); /* what it asked for */
    assert_in_range(counters->dials, 1 + 32 + 36, 1 + 32 + 40);
    assert_non_null(linked(node, actor));
}

static void an_address_is_dialled_once_a_minute(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *actor = actor_at("11.1.0.1");
    struct swarm_peer *peer = peer_net_link(actor->host, node->host);
    (void)state;
    for (uint32_t i = 0; i < 4; i++) assert_true(swarm_send(peer, KIND_PEER, offer(i, 1, address_of("11.7.0.1"))));
    assert_true(swarm_send(peer, KIND_PEER, offer(5, 1, address_of("10.0.0.1"))));
    assert_true(swarm_send(peer, KIND_PEER, offer(6, 1, address_of("127.0.0.1"))));
    assert_true(swarm_send(peer, KIND_PEER, offer(7, 1, address_of("224.0.0.1"))));
    run(60000);
    assert_int_equal(node->book.cnt, 1 + 4);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 1);
    run(6000);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 2);
}

static void the_higher_counter_wins_and_a_forger_is_banned(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *actor = actor_at("11.1.0.1");
    struct swarm_peer *peer = peer_net_link(actor->host, node->host);
    const struct ip_port newer = address_of("11.6.0.1");
    uint8_t forged[HEAD + 127];
    (void)state;
    assert_true(swarm_send(peer, KIND_PEER, offer(1, 5, address_of("11.5.0.1"))));
    assert_true(swarm_send(peer, KIND_PEER, offer(1, 6, newer)));
    assert_true(swarm_send(peer, KIND_PEER, offer(1, 6, address_of("11.7.0.1"))));
    assert_true(swarm_send(peer, KIND_PEER, offer(1, 5, address_of("11.5.0.1")))); /* a replay */
    memcpy(forged, offer(1, 7, address_of("11.8.0.1")).bytes, sizeof forged);
    forged[15] = 2; /* an address that it has not signed */
    assert_true(swarm_send(peer, KIND_PEER, (struct dsdn_view){forged, sizeof forged}));
    run(100);
    assert_non_null(linked(node, actor));
    forged[HEAD + 60] = 2;
    assert_true(swarm_send(peer, KIND_PEER, (struct dsdn_view){forged, sizeof forged}));
    run(100);
    assert_true(swarm_is_banned(node->host->swarm, actor->host->key.public_key, NULL));
    assert_true(ip_equal(&book_find(&node->book, forged + HEAD)->address, &newer));
}

static void an_inbound_peer_is_probed_only_at_its_own_address(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *liar = member_new("11.1.0.1", ROLE_STORAGE);
    (void)state;
    liar->options.address = "11.7.0.1:80";
    member_start(liar, "11.0.0.1");
    run(5000);
    assert_non_null(entry_of(node, liar)->record);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 0);
    assert_int_equal(ask(peer_net_link(actor_at("11.2.0.1")->host, node->host), 0, 100), 0);
}

static void own_records_and_probes_are_limited(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *actor = NULL;
    struct peer_record r = {.role = ROLE_STORAGE, .address_cnt = 1};
    uint8_t bytes[PEER_RECORD_MAX];
    (void)state;
    for (uint32_t i = 0; i < 33; i++) {
        (void)snprintf((char *)bytes, sizeof bytes, "12.%u.0.1", i);
        assert_true(swarm_dial(actor_at((char *)bytes)->host->swarm, &node->host->address, NULL));
    }
    run(200);
    for (uint32_t i = 1; i <= 33; i++) {
        actor = world.members[i];
        r.addresses[0] = actor->host->address;
        for (r.counter = 1; r.counter <= (i == 33 ? 5 : 1); r.counter++)
            assert_true(swarm_send(linked(actor, node), KIND_RECORD, (struct dsdn_view){bytes, peer_record_sign(&r, &actor->host->key, bytes)}));
    }
    run(200);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 32);
    assert_true(book_record(entry_of(node, actor), &r));
    assert_int_equal(r.counter, 4);
}

static void one_group_cannot_use_up_the_probes(void **state)
{
    struct member *hub = member_add("11.0.0.1", ROLE_BOOTSTRAP, NULL), *actor = actor_at("12.0.0.1");
    struct peer_record r = {.role = ROLE_STORAGE, .address_cnt = 1, .addresses = {actor->host->address}};
    uint8_t bytes[PEER_RECORD_MAX];
    (void)state;
    for (uint32_t link = 0; link < 10; link++) {
        struct swarm_peer *p = peer_net_link(actor->host, hub->host);
        for (int i = 0; i < 4; i++, r.addresses[0].port++)
            assert_true(swarm_send(p, KIND_RECORD, (struct dsdn_view){bytes, peer_record_sign(&r, &actor->host->key, bytes)}));
        run(20);
    }
    assert_in_range(swarm_counters(hub->host->swarm)->dials, 16, 18);
    struct member *node = member_add("13.0.0.1", ROLE_STORAGE, "11.0.0.1");
    run(500);
    assert_int_not_equal(entry_of(hub, node)->connected_s, 0);
}

static uint32_t lookups;

static bool counted_standing(void *self, const uint8_t key[32], struct standing *out)
{
    lookups++;
    return world_standing(self, key, out);
}

/* Each new record starts a search for somebody to dial, and in a small network the search finds nobody. */
static void records_cannot_keep_the_dialer_searching_a_large_book(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *actor = actor_at("12.0.0.1");
    (void)state;
    world.has_state = true;
    node->host->options.standing = counted_standing;
    member_start(node, NULL);
    for (uint32_t i = 0; i < 5000; i++) {
        struct book_entry e = made_up(i, 1, i);
        e.role = ROLE_BOOTSTRAP;
        e.class_ = CLASS_NONE;
        (void)book_add(&node->book, &e, NOW_S);
    }
    world.net->tick_ms = 10;
    for (uint32_t i = 0; i < 40; i++) {
        if (i == 20) lookups = 0;
        assert_true(swarm_send(peer_net_link(actor->host, node->host), KIND_PEER, offer(0, 1 + i, made_up(9000 + i, 1, 0).address)));
        run(20);
    }
    assert_in_range(lookups, 1, 50 * node->book.cnt); /* two searches a second, of five or six passes */
}

static void probes_do_not_add_to_the_score(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL);
    const struct book_entry e = made_up(1, 1, 1);
    (void)state;
    for (int i = 0; i < 3; i++) assert_int_equal(book_connected(&node->book, &e, false, NOW_S)->successes, 1);
    assert_int_equal(book_connected(&node->book, &e, true, NOW_S)->successes, 2);
}

static void a_peer_that_restarts_during_its_probe_is_probed_again(void **state)
{
    struct member *hub = member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL), *node = member_add("11.1.0.1", ROLE_STORAGE, "12.0.0.1");
    (void)state;
    while (!swarm_counters(hub->host->swarm)->dials) run(10);
    member_stop(node);
    run(500);
    assert_int_equal(entry_of(hub, node)->connected_s, 0);
    member_start(node, "12.0.0.1");
    run(500);
    assert_int_not_equal(entry_of(hub, node)->connected_s, 0);
}

/* An inbound peer that says where it sees the node. */
static void report(struct member *node, const char *from, const char *seen)
{
    static uint8_t key[32];
    uint8_t bytes[FRAME_HEAD_LEN + HELLO_MAX];
    const struct hello h = {.major = P2P_MAJOR, .class_ = CLASS_NONE, .seen = address_of(seen)};
    const struct frame f = {.kind = KIND_HELLO, .len = (uint16_t)hello_encode(&h, bytes + FRAME_HEAD_LEN)};
    key[0]++;
    frame_encode(&f, bytes);
    swarm_input(peer_net_raw(node->host, key, from)->other->peer, (struct dsdn_view){bytes, FRAME_HEAD_LEN + (size_t)f.len});
}

static void assert_own(const struct peer_record *r, uint32_t cnt, const char *first)
{
    const struct ip_port expected = address_of(first);
    assert_int_equal(r->address_cnt, cnt);
    assert_true(ip_equal(&r->addresses[0], &expected));
}

static void the_own_address_is_what_most_groups_see(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL);
    const struct peer_record *own = discovery_record(node->discovery);
    (void)state;
    report(node, "11.1.0.1", "13.0.0.1");
    report(node, "11.1.0.9", "10.0.0.1"); /* a public peer cannot see that */
    for (int i = 0; i < 3; i++) report(node, "11.2.0.1", "13.0.0.2");
    assert_own(own, 1, "13.0.0.1");
    report(node, "11.3.0.1", "13.0.0.2");
    assert_own(own, 1, "13.0.0.2");
    report(node, "10.0.0.2", "10.0.0.1");
    (void)actor_at("11.4.0.1");
    assert_int_equal(discovery_add_static(node->discovery, "11.4.0.1", NULL), 0);
    run(500);
    assert_own(own, 2, "11.0.0.1");
    assert_own(&script.told, 1, "11.0.0.1");

    world.names[0] = (struct dns_name){"me.example", {"13.0.0.3"}, 0};
    node->options.address = "me.example:9";
    member_start(node, "11.4.0.1");
    run(500);
    assert_own(&script.told, 1, "13.0.0.3:9");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(only_confirmed_recent_and_near_peers_are_passed_on),
        WORLD_TEST(a_link_may_ask_every_15_minutes),
        WORLD_TEST(a_bootstrap_node_serves_a_full_book),
        WORLD_TEST(a_response_favours_no_group),
        WORLD_TEST(unasked_records_are_limited),
        WORLD_TEST(a_flood_of_addresses_is_dialled_slowly),
        WORLD_TEST(an_address_is_dialled_once_a_minute),
        WORLD_TEST(the_higher_counter_wins_and_a_forger_is_banned),
        WORLD_TEST(an_inbound_peer_is_probed_only_at_its_own_address),
        WORLD_TEST(own_records_and_probes_are_limited),
        WORLD_TEST(one_group_cannot_use_up_the_probes),
        WORLD_TEST(records_cannot_keep_the_dialer_searching_a_large_book),
        WORLD_TEST(probes_do_not_add_to_the_score),
        WORLD_TEST(a_peer_that_restarts_during_its_probe_is_probed_again),
        WORLD_TEST(the_own_address_is_what_most_groups_see),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

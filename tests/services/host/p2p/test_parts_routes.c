/* link: --wrap=clock_ticks --wrap=clock_time --wrap=discovery_open --wrap=beacons_new --wrap=routing_new
 * --wrap=soft_open --wrap=reach_open --wrap=dht_open --wrap=heights_new --wrap=proof_files_open
 * --wrap=follower_state --wrap=swarm_next --wrap=discovery_record --wrap=discovery_set_routes
 * --wrap=discovery_set_reached
 * --wrap=reach_status --wrap=dht_announce --wrap=dialer_set_finder --wrap=dht_find_service
 * --wrap=dht_find_record --wrap=dht_result --wrap=dht_release --wrap=dial_add_address
 * --wrap=dial_add_relay */
/* The routes of a p2p: how others reach it, and how it looks them up. */
#include "tests/services/host/p2p/parts_rig.h"

/* ---- mocks ---- */

INSTEAD(struct dht_lookup *, dht_find_service, (struct dht * d, const char *name))
{
    (void)d, (void)name;
    assert_true(mock.lookup_cnt < LOOKUPS_MAX);
    return &mock.lookups[mock.lookup_cnt++];
}

INSTEAD(struct dht_lookup *, dht_find_record, (struct dht * d, const uint8_t key[32]))
{
    (void)key;
    return __wrap_dht_find_service(d, "");
}

INSTEAD(const struct dht_result *, dht_result, (const struct dht_lookup *l))
{
    assert_false(l->released);
    return &l->result;
}

INSTEAD(void, dht_release, (struct dht_lookup * l))
{
    if (l) l->released = true;
}

INSTEAD(void, dial_add_address, (struct dial * d, const struct ip_port *address, uint32_t interface))
{
    (void)d, (void)interface;
    note("%s;", text_of(address));
}

INSTEAD(void, dial_add_relay, (struct dial * d, const uint8_t relay[32], const struct ip_port *address))
{
    (void)d, (void)relay;
    note("via %s;", text_of(address));
}

/* ---- reachability ---- */

static void nodes_with_stake_or_a_way_back_get_relays(void **unused)
{
    static const struct {
        uint8_t status;
        bool staked, unreachable, registered;
    } cases[] = {{DSDN_NODE_ACTIVE, false, false, true},       {DSDN_NODE_PENDING, true, false, false},
                 {DSDN_NODE_BANNED, true, false, false},       {DSDN_NODE_QUARANTINED, true, false, true},
                 {DSDN_NODE_QUARANTINED, false, false, false}, {DSDN_NODE_QUARANTINED, false, true, true}};
    (void)unused;
    assert_false(given.reach.is_registered(p2p, key(OTHER)));
    struct dsdn_row_node *node = add_node(OTHER, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    node->cause = DSDN_CAUSE_DECISION;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        chain_set(&chain, "stake_min_reguler", !cases[i].staked);
        node->status = cases[i].status;
        node->reason = cases[i].unreachable ? DSDN_REASON_UNREACHABLE : 0;
        assert_int_equal(given.reach.is_registered(p2p, key(OTHER)), cases[i].registered);
    }
}

static void each_state_of_reach_has_its_routes_and_its_sentence(void **unused)
{
    static const struct {
        enum reach_state state;
        uint32_t relay_cnt;
        uint16_t dht_port;
        const char *routes, *line;
    } cases[] = {{REACH_DIRECT, 0, 7, "port 0 and 0 relays;", "direct at 192.0.2.1:7"},
                 {REACH_MAPPED, 0, 7, "port 7 and 0 relays;", "mapped at 192.0.2.1:7"},
                 {REACH_RELAYED, 1, 0, "port 0 and 1 relays;",
                  "relayed through 192.0.2.2:9; peers cannot connect to 192.0.2.1:7"},
                 {REACH_PUNCHED, 2, 0, "port 0 and 2 relays;",
                  "punched, and relayed through 192.0.2.2:9 and 192.0.2.3:9; peers"},
                 {REACH_UNREACHABLE, 0, 0, "port 0 and 0 relays;",
                  "unreachable: 1 of 3 peers could connect to 192.0.2.1:7, and why"}};
    struct dsdn_text *t = fresh_text();
    (void)unused;
    given.reach.changed(p2p, &mock.reach);
    assert_true(!*said && !given.dht.reachable(p2p));
    given.notes[0] = 0;
    mock.reach =
        (struct reach_status){.address = ip("192.0.2.1:7"),
                              .asked = 3,
                              .reached = 1,
                              .checked_ms = 4,
                              .why = "why",
                              .reservation_cnt = 5,
                              .relays = {{.address = ip("192.0.2.2")}, {.address = ip("192.0.2.3")}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.reach.state = cases[i].state;
        mock.reach.relay_cnt = cases[i].relay_cnt;
        given.reach.changed(p2p, &mock.reach);
        assert_notes(cases[i].routes);
        assert_int_equal(mock.reached.port, cases[i].state == REACH_DIRECT ? 7 : 0);
        mock.reached.port = 0;
        assert_has(said, "'level':'info','component':'reach','message':'%s", cases[i].line);
        assert_int_equal(given.dht.reachable(p2p), cases[i].dht_port);
    }
    (void)add_node(OWN, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    given.reach.changed(p2p, &mock.reach);
    assert_has(said, "'level':'warn'");
    p2p_write_reach(p2p, t);
    assert_has(t->bytes,
               "'address':'192.0.2.1:7','asked':3,'reached':1,'checked_ms':4,'relays':[],'reservations':5}");
    mock.record = (struct peer_record){.address_cnt = 1, .addresses = {ip("127.0.0.1:8")}};
    assert_int_equal(given.dht.reachable(p2p), 8);
    mock.record.addresses[0] = ip("10.0.0.1:8");
    assert_int_equal(given.dht.reachable(p2p), 0);
}

/* ---- lookups and routes ---- */

static void a_polled_lookup_lives_five_seconds_and_eight_fit(void **unused)
{
    static struct dht_result result;
    (void)unused;
    assert_true(p2p_look_up(p2p, NULL, "s3", &result));
    pass(4999);
    mock.lookups[0].result.answered = 3;
    assert_true(p2p_look_up(p2p, NULL, "s3", &result) && result.answered == 3 && mock.lookup_cnt == 1);
    pass(4999);
    for (int person = 1; person < 8; person++) assert_true(p2p_look_up(p2p, key(person), NULL, &result));
    assert_false(p2p_look_up(p2p, key(8), NULL, &result));
    pass(1);
    assert_true(p2p_look_up(p2p, key(8), NULL, &result) && mock.lookups[0].released);
    p2p_end_lookup(p2p, key(2), NULL);
    assert_true(mock.lookups[2].released && !mock.lookups[1].released);
    assert_true(p2p_look_up(p2p, key(3), NULL, &result) && mock.lookup_cnt == 9);
}

static bool find(const uint8_t wanted[32], bool search)
{
    return given.find(p2p, wanted, search, NULL);
}

static void a_key_is_searched_once_in_five_seconds_and_32_at_a_time(void **unused)
{
    (void)unused;
    link_with("127.0.0.1", true);
    assert_false(find(key(OTHER), true));
    link_with("10.0.0.1", true);
    assert_false(find(key(OTHER), false));
    assert_true(find(key(OTHER), true) && find(key(OTHER), true) && mock.lookup_cnt == 1);
    mock.lookups[0].result.done = true;
    pass(4999);
    assert_true(!find(key(OTHER), true) && mock.lookups[0].released);
    pass(1);
    assert_true(find(key(OTHER), true) && mock.lookup_cnt == 2);
    for (uint8_t i = 1; i <= 32; i++) assert_int_equal(find((const uint8_t[32]){i}, true), i < 32);
    close_p2p();
    assert_true(mock.lookups[32].released);
}

static void the_newest_record_gives_the_routes(void **unused)
{
    struct peer_record record = {.counter = 5,
                                 .class_ = CLASS_NONE,
                                 .address_cnt = 3,
                                 .addresses = {ip("127.0.0.1"), ip("10.0.0.1"), ip("203.0.113.1")},
                                 .relay_cnt = 2,
                                 .relays = {{{1}, ip("10.0.0.2")}, {{2}, ip("203.0.113.2")}}};
    struct book_entry entry = {.address = ip("203.0.113.1"), .scope = IP_PUBLIC};
    uint8_t bytes[PEER_RECORD_MAX];
    (void)unused;
    memcpy(entry.key, key(OTHER), 32);
    struct book_entry *e = book_add(given.discovery.book, &entry, 1);
    assert_true(
        book_set_record(given.discovery.book, e,
                        (struct dsdn_view){bytes, peer_record_sign(&record, &chain.keys[OTHER], bytes)}));
    (void)find(key(OTHER), false);
    assert_notes("via 203.0.113.2:9;203.0.113.1:9;");
    e->scope = IP_LOOPBACK;
    link_with("10.0.0.1", true);
    (void)find(key(OTHER), true);
    assert_notes("via 10.0.0.2:9;via 203.0.113.2:9;10.0.0.1:9;203.0.113.1:9;");

    struct dht_result *result = &mock.lookups[0].result;
    *result = (struct dht_result){.found = true,
                                  .record = {.counter = 5, .address_cnt = 1, .addresses = {ip("10.0.0.5")}}};
    (void)find(key(OTHER), false);
    assert_lacks(given.notes, "10.0.0.5");
    given.notes[0] = 0;
    result->record.counter = 6;
    (void)find(key(OTHER), false);
    assert_notes("10.0.0.5:9;");
    result->record = (struct peer_record){.counter = 4};
    (void)find(key(OTHER), false);
    assert_notes("10.0.0.5:9;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nodes_with_stake_or_a_way_back_get_relays),
        TEST(each_state_of_reach_has_its_routes_and_its_sentence),
        TEST(a_polled_lookup_lives_five_seconds_and_eight_fit),
        TEST(a_key_is_searched_once_in_five_seconds_and_32_at_a_time),
        TEST(the_newest_record_gives_the_routes),
    };
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=clock_ticks --wrap=clock_time --wrap=discovery_open --wrap=beacons_new --wrap=routing_new
 * --wrap=soft_open --wrap=reach_open --wrap=dht_open --wrap=heights_new --wrap=proof_files_open
 * --wrap=follower_state --wrap=swarm_next --wrap=discovery_record --wrap=discovery_set_routes
 * --wrap=discovery_set_reached
 * --wrap=reach_status --wrap=dht_announce --wrap=dialer_set_finder --wrap=discovery_satisfy
 * --wrap=discovery_insist --wrap=beacons_status --wrap=routing_is_obstructed */
/* What the parts of a p2p tell the protocols about the options and the state. */
#include "tests/services/host/p2p/parts_rig.h"

INSTEAD(void, discovery_satisfy, (struct discovery * d, enum peer_role role, uint32_t for_ms))
{
    (void)d;
    note("satisfy %s %u;", peer_role_name(role), for_ms);
}

INSTEAD(void, discovery_insist, (struct discovery * d, enum peer_role role, uint32_t for_ms))
{
    (void)d;
    note("insist %s %u;", peer_role_name(role), for_ms);
}

INSTEAD(void, beacons_status, (const struct beacons *b, struct beacon_status *out))
{
    (void)b;
    *out = mock.beacon;
}

INSTEAD(bool, routing_is_obstructed, (const struct routing *r))
{
    (void)r;
    return mock.obstructed;
}

static struct dsdn_state *with_room_in(uint32_t table)
{
    assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[table], 1, NULL), 0);
    return chain_state(&chain);
}

static struct dsdn_sys_row_head *head(void)
{
    return dsdn_sys_head_edit(chain_state(&chain), 0);
}

static void seat(uint8_t epoch, int person)
{
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_committee_member);
    const uint8_t place[10] = {[7] = epoch, [9] = (uint8_t)person};
    memcpy(dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, place))->coordinator_id,
           key(person), 32);
    dsdn_state_settle(s);
}

static void join_quorum(uint8_t set, int person)
{
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_quorum_member);
    const uint8_t place[6] = {[3] = set, [5] = (uint8_t)person};
    memcpy(dsdn_sys_quorum_member_edit(s, dsdn_sys_quorum_member_insert(s, place))->member, key(person), 32);
    dsdn_state_settle(s);
}

static void the_options_reach_the_protocols(void **unused)
{
    (void)unused;
    const struct swarm_options first = *swarm_options(p2p->swarm);
    assert_string_equal(first.name, "test");
    assert_true(first.genesis[0] == 1 && given.discovery.bound.port == first.port &&
                given.soft.guests == p2p->guests);
    assert_true(!given.reach.port && !given.reach.refuses_reservations && !given.reach.tests_relays);
    options = (struct p2p_options){.listen = "127.0.0.1:0",
                                   .address = "node.invalid:77",
                                   .role = ROLE_STORAGE,
                                   .class_ = CLASS_DATACENTER,
                                   .outbound_max = 3,
                                   .inbound_max = 4,
                                   .connect_ms = 5,
                                   .serve_mbit = 6,
                                   .relay_mbit = CONFIG_RATE_OFF,
                                   .strangers_kib = 7,
                                   .ways = BIT(WAY_TCP) | BIT(WAY_RELAY)};
    reopen();
    const struct swarm_options *swarm = swarm_options(p2p->swarm);
    assert_true(swarm->role == ROLE_STORAGE && swarm->class_ == CLASS_DATACENTER &&
                swarm->port == listener_address(p2p->listener).port);
    assert_true(given.discovery.outbound_max == 3 && swarm->inbound_max == 4 && swarm->connect_ms == 5 &&
                swarm->serve_mbit == 6);
    assert_memory_not_equal(first.secret, swarm->secret, sizeof first.secret);
    assert_true(given.gates.strangers_kib == 7 && given.discovery.address == options.address &&
                !dsdn_zero32(swarm->key));
    assert_true(given.reach.port == 77 && given.reach.refuses_reservations && given.reach.tests_relays &&
                !p2p->quic);
    options.address = "node.invalid";
    reopen();
    assert_int_equal(given.reach.port, 0);
    options.address = "192.0.2.1:78";
    reopen();
    assert_int_equal(given.reach.port, 78);
}

static void the_role_decides_how_much_history_is_kept(void **unused)
{
    static const struct {
        enum peer_role role;
        bool listens;
        uint32_t days;
        int64_t kept_days; /* 0: all; -1: none */
        const char *offers;
    } cases[] = {{ROLE_NONE, false, 0, -1, ""},
                 {ROLE_STORAGE, false, 0, 30, ""},
                 {ROLE_NONE, true, 0, 30, "offer network;"},
                 {ROLE_VALIDATOR, true, 0, 0, "offer network;offer history;"},
                 {ROLE_COORDINATOR, false, 0, 0, ""},
                 {ROLE_COORDINATOR, true, 400, 400, "offer network;"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.role = cases[i].role;
        options.listen = cases[i].listens ? "127.0.0.1:0" : NULL;
        options.history_days = cases[i].days;
        reopen();
        assert_int_equal(p2p->proofs ? (int64_t)given.proofs.keep_ms : -86400000,
                         86400000 * cases[i].kept_days);
        assert_notes(cases[i].offers);
    }
}

static uint32_t holders(void)
{
    return given.discovery.holders(p2p);
}

static void a_role_counts_only_if_another_key_holds_it(void **unused)
{
    (void)unused;
    assert_true(given.discovery.has_log(p2p) && holders() == BIT(ROLE_COORDINATOR));
    seat(1, OTHER);
    seat(0, OWN); /* the group's key is nobody's */
    (void)add_node(OWN, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    (void)add_node(OTHER, ROLE_STORAGE, DSDN_NODE_PENDING);
    (void)add_node(THIRD, ROLE_VALIDATOR, DSDN_NODE_ACTIVE);
    join_quorum(0, OWN);
    join_quorum(1, OTHER);
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_validator);
    struct dsdn_sys_row_validator *validator =
        dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, key(THIRD)));
    assert_int_equal(holders(), 0);
    validator->status = DSDN_VALIDATOR_ACTIVE;
    assert_int_equal(holders(), BIT(ROLE_VALIDATOR));
    validator->status = DSDN_VALIDATOR_JAILED;
    head()->quorum_set = 1;
    head()->authority_epoch = 1;
    (void)add_node(ALICE, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    assert_int_equal(holders(), BIT(ROLE_STORAGE) | BIT(ROLE_VALIDATOR) | BIT(ROLE_COORDINATOR));
    p2p->follower = NULL;
    assert_true(!given.discovery.has_log(p2p) && !holders());
}

static void the_log_hints_at_active_nodes(void **unused)
{
    struct ip_port address;
    uint8_t found[32];
    (void)unused;
    assert_false(given.discovery.hint(p2p, 0, found, &address));
    for (int person = OWN; person <= OTHER; person++) {
        struct dsdn_row_node *node =
            add_node(person, ROLE_STORAGE, person == OWN ? DSDN_NODE_BANNED : DSDN_NODE_ACTIVE);
        memcpy(node->address, "192.0.2.1", node->address_len = 9);
    }
    assert_false(given.discovery.hint(p2p, 2, found, &address));
    assert_true(given.discovery.hint(p2p, 3, found, &address) && dsdn_equal32(found, key(OTHER)));
    assert_string_equal(text_of(&address), "192.0.2.1:45831");
    dsdn_node_edit(chain_state(&chain), 1)->address[0] = 'x';
    assert_false(given.discovery.hint(p2p, 3, found, &address));
}

static void beacons_come_from_both_committees_and_the_quorum(void **unused)
{
    static struct beacon_signer signers[BEACON_SIGNERS_MAX];
    struct beacon_head newest;
    (void)unused;
    chain_at(&chain, T0);
    assert_true(given.beacons.head(p2p, &newest) && newest.sequence == 1 &&
                dsdn_equal32(newest.hash, head()->batch_hash));
    assert_memory_equal(newest.genesis, chain.log.genesis.hash, 32);
    seat(2, ALICE);
    seat(3, ALICE);
    seat(3, BOB);
    join_quorum(0, CAROL);
    join_quorum(1, ALICE);
    head()->authority_epoch = 2;
    head()->next_epoch = 3;
    head()->quorum_set = 1;
    assert_int_equal(given.beacons.signers(p2p, signers), 2);
    memcpy(head()->next_authority, key(DAVE), 32);
    assert_int_equal(given.beacons.signers(p2p, signers), 3);
    assert_true(dsdn_equal32(signers[1].key, key(BOB)) && signers[1].role == ROLE_COORDINATOR);
    assert_true(dsdn_equal32(signers[2].key, key(ALICE)) && signers[2].role == ROLE_VALIDATOR);
    head()->next_epoch = 4;
    assert_true(given.beacons.signers(p2p, signers) == 3 && dsdn_equal32(signers[1].key, key(DAVE)));

    assert_null(given.beacons.key(p2p, ROLE_VALIDATOR));
    p2p->options.role = ROLE_VALIDATOR;
    assert_true(given.beacons.key(p2p, ROLE_VALIDATOR) == p2p->options.key &&
                !given.beacons.key(p2p, ROLE_COORDINATOR));
    p2p->follower = NULL;
    assert_true(!given.beacons.key(p2p, ROLE_VALIDATOR) && !given.beacons.head(p2p, &newest));
}

static void a_beacon_replaces_a_link_unless_relays_fail(void **unused)
{
    (void)unused;
    given.beacons.heard(p2p, 7);
    assert_notes("satisfy coordinator 7;");
    mock.obstructed = true;
    given.beacons.heard(p2p, 8);
    assert_notes("satisfy coordinator 8;insist coordinator 8;");
}

static void a_fresh_beacon_shows_that_the_log_is_complete(void **unused)
{
    (void)unused;
    head()->sequence = 5;
    mock.beacon = (struct beacon_status){.coordinator_age_ms = 30000, .sequence = 5};
    assert_true(given.heights.is_log_complete(p2p));
    mock.beacon.sequence = 6;
    assert_false(given.heights.is_log_complete(p2p));
    mock.beacon = (struct beacon_status){.coordinator_age_ms = 30001, .sequence = 5};
    assert_false(given.heights.is_log_complete(p2p));
}

static void a_transaction_expires_by_the_time_of_the_log(void **unused)
{
    const uint64_t ends[] = {0, T0, T0 - 1};
    struct gate_facts facts;
    (void)unused;
    chain_at(&chain, T0);
    chain_set(&chain, "batch_max", 70000);
    for (size_t i = 0; i < 3; i++) {
        assert_true(given.gates.facts(
            p2p, &(struct dsdn_bundle){.author = key(OTHER), .valid_until = ends[i]}, &facts));
        assert_true(facts.expired == (i == 2) && !facts.established &&
                    facts.size_max == 70000 - DSDN_BATCH_FIXED_LEN);
    }
    (void)add_node(OTHER, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    assert_true(given.gates.facts(p2p, &(struct dsdn_bundle){.author = key(OTHER)}, &facts) &&
                facts.established);
}

static void a_nonce_is_used_within_the_window_or_below_it(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t nonce;
        bool used;
    } cases[] = {{101, false}, {100, true}, {99, false}, {98, true}, {37, false}, {36, true}, {35, true}};
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_nonce);
    struct dsdn_sys_row_nonce *row = dsdn_sys_nonce_edit(s, dsdn_sys_nonce_insert(s, key(OTHER)));
    struct gate_facts facts;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        row->highest = 100, row->window = cases[i].nonce > 50 ? 5 : 0;
        assert_true(given.gates.facts(
            p2p, &(struct dsdn_bundle){.author = key(OTHER), .nonce = cases[i].nonce}, &facts));
        assert_true(facts.nonce_used == cases[i].used && dsdn_equal32(facts.genesis, chain.log.genesis.hash));
    }
    p2p->follower = NULL;
    assert_false(given.gates.facts(p2p, NULL, &facts));
}

static void a_promise_needs_the_sequencer_of_its_epoch(void **unused)
{
    static const struct {
        uint64_t epoch, time_ms;
        int publisher, signer;
        bool allowed;
    } cases[] = {{1, 0, ALICE, ALICE, true}, {1, 0, ALICE, CAROL, true},    {1, 0, ALICE, DAVE, false},
                 {1, 500, BOB, BOB, false},  {2, 500, ALICE, ALICE, false}, {2, 500, BOB, BOB, true},
                 {2, 499, BOB, BOB, false},  {2, 500, BOB, DAVE, true},     {2, 500, BOB, CAROL, false},
                 {3, 500, BOB, BOB, false},  {0, 0, ALICE, ALICE, false}};
    (void)unused;
    memcpy(head()->authority, key(ALICE), 32);
    memcpy(head()->next_authority, key(BOB), 32);
    head()->authority_epoch = 1;
    head()->next_epoch = 2;
    head()->next_from = 500;
    seat(1, CAROL);
    seat(2, DAVE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct promise promise = {.header = {.committee_epoch = cases[i].epoch, .time_ms = cases[i].time_ms},
                                  .signer = key(cases[i].signer)};
        memcpy(promise.header.publisher, key(cases[i].publisher), 32);
        assert_int_equal(given.soft.may_sign(p2p, &promise), cases[i].allowed);
    }
    struct promise lie = {.header.sequence = 77, .signer = key(BOB)};
    given.soft.discredited(p2p, &lie);
    assert_has(said, "coordinator %s promised a false", hex_of(lie.signer));
    p2p->follower = NULL;
    assert_false(given.soft.may_sign(p2p, &lie));
}

static void lines_about_strangers_are_limited(void **unused)
{
    struct swarm_peer peer = {.address = ip("192.0.2.1")};
    (void)unused;
    for (int i = 0; i < 21; i++) {
        swarm_options(p2p->swarm)->banned(p2p, &peer, "it lied");
        given.heights.withholds(p2p, &peer);
    }
    assert_true(count_in(said, "at 192.0.2.1:9 for 24 hours: it lied") == 20 &&
                count_in(said, "does not deliver") == 20);
    peer.standing.role = ROLE_STORAGE;
    swarm_options(p2p->swarm)->banned(p2p, &peer, "it is registered");
    assert_has(said, "it is registered");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_options_reach_the_protocols),
        TEST(the_role_decides_how_much_history_is_kept),
        TEST(a_role_counts_only_if_another_key_holds_it),
        TEST(the_log_hints_at_active_nodes),
        TEST(beacons_come_from_both_committees_and_the_quorum),
        TEST(a_beacon_replaces_a_link_unless_relays_fail),
        TEST(a_fresh_beacon_shows_that_the_log_is_complete),
        TEST(a_transaction_expires_by_the_time_of_the_log),
        TEST(a_promise_needs_the_sequencer_of_its_epoch),
        TEST(lines_about_strangers_are_limited),
        TEST(a_nonce_is_used_within_the_window_or_below_it),
    };
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* How peers find each other: the sources and their order, roles, the outbound places, and rotation. */
#include "tests/support/discovery_net.h"

enum { MINUTE = 60000 };

static struct member *in_group(uint32_t group, enum peer_role role)
{
    char address[32];
    (void)snprintf(address, sizeof address, "11.%u.0.%u", group, world.cnt + 1);
    return member_new(address, role);
}

static void assert_all_linked(struct member **nodes, uint32_t cnt, uint32_t least)
{
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t links = 0;
        for (uint32_t j = 0; j < cnt; j++) links += linked(nodes[i], nodes[j]) != NULL;
        assert_in_range(links, least, cnt - 1);
    }
}

static void ten_nodes_meet_through_a_bootstrap_node(void **state)
{
    struct member *bootstrap = member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL), *nodes[10];
    (void)state;
    for (uint32_t i = 0; i < 10; i++) {
        nodes[i] = member_start(in_group(i, ROLE_STORAGE), "12.0.0.1");
        run(400);
    }
    run(1000);
    assert_all_linked(nodes, 10, 8);
    assert_int_equal(bootstrap->book.cnt, 10);
    assert_int_equal(entry_of(bootstrap, nodes[3])->source, SOURCE_INBOUND);
    assert_int_equal(entry_of(nodes[9], nodes[3])->source, SOURCE_EXCHANGE);
    assert_int_equal(entry_of(nodes[9], bootstrap)->role, ROLE_BOOTSTRAP);
    assert_int_equal(discovery_counters(nodes[9]->discovery)->pex_via_bootstrap, 1);
    assert_int_equal(swarm_counters(nodes[9]->host->swarm)->disconnects[BYE_PEX_COMPLETED], 1);
    assert_null(linked(nodes[9], bootstrap));
}

static void nodes_that_start_at_once_meet(void **state)
{
    for (enum peer_role hub = ROLE_COORDINATOR; hub <= ROLE_BOOTSTRAP; hub++) {
        struct member *nodes[10];
        (void)member_add("127.0.0.1:1", hub, NULL);
        for (uint32_t i = 0; i < 10; i++) {
            char address[32];
            (void)snprintf(address, sizeof address, "127.0.0.1:%u", i + 2);
            nodes[i] = member_add(address, ROLE_STORAGE, "127.0.0.1:1");
        }
        run(5000);
        assert_all_linked(nodes, 10, 4);
        world_close(state);
        world_open(state);
    }
}

static void a_bootstrap_node_gives_a_newcomer_15_seconds(void **state)
{
    struct member *bootstrap = member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL), *node = member_add("11.1.0.1", ROLE_STORAGE, "12.0.0.1");
    (void)state;
    node->lacks_log = true;
    run(15000);
    assert_int_equal(linked(node, bootstrap)->id, 1); /* the probe did not replace it */
    assert_int_not_equal(entry_of(bootstrap, node)->connected_s, 0);
    run(1500);
    assert_int_equal(swarm_counters(bootstrap->host->swarm)->disconnects[BYE_PEX_COMPLETED], 1);
}

static void a_bootstrap_node_tells_a_waiting_newcomer_of_a_later_peer(void **state)
{
    struct member *node = member_new("11.1.0.1", ROLE_NONE);
    (void)state;
    (void)member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL);
    node->host->options.port = 0; /* nobody can dial it */
    node->lacks_log = true;
    member_start(node, "12.0.0.1");
    run(1000);
    struct member *later = member_add("11.2.0.1", ROLE_COORDINATOR, "12.0.0.1");
    run(2000);
    assert_non_null(linked(node, later));
}

/* Each source is empty (0), dead (1) or alive (2). */
static void check_fallback(uint32_t book, uint32_t static_peer, uint32_t seed)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *peers[3];
    const uint32_t states[3] = {book, static_peer, seed};
    for (uint32_t i = 0; i < 3; i++) {
        peers[i] = member_start(in_group(i + 1, ROLE_STORAGE), NULL);
        if (states[i] != 2) member_stop(peers[i]);
    }
    world.names[0] = (struct dns_name){"seed.example", {"11.3.0.4"}, 0};
    node->options.outbound_max = 2;
    if (book) tell(node, peers[0]);
    member_start(node, static_peer ? "11.2.0.3" : NULL);
    if (seed) assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    run(900);
    const uint64_t *fallbacks = discovery_counters(node->discovery)->fallbacks;
    bool needs_dns = book != 2 && static_peer != 2;
    assert_int_equal(linked(node, peers[0]) != NULL, book == 2);
    assert_int_equal(linked(node, peers[1]) != NULL, static_peer == 2);
    assert_int_equal(linked(node, peers[2]) != NULL, needs_dns && seed == 2);
    assert_int_equal(world.names[0].asked, needs_dns && seed);
    if (book != 1 || static_peer != 2) assert_int_equal(fallbacks[FROM_PEERS_DAT], book != 2);
    assert_int_equal(fallbacks[FROM_STATIC_IP], needs_dns);
    assert_int_equal(fallbacks[FROM_DNS_SEED], needs_dns && seed == 1);
    assert_int_equal(node->isolated[0] != 0, needs_dns && seed != 2 && book + static_peer + seed);
}

static void sources_are_tried_in_order(void **state)
{
    for (uint32_t i = 0; i < 27; i++) {
        check_fallback(i % 3, i / 3 % 3, i / 9);
        world_close(state);
        world_open(state);
    }
}

static void a_lone_peer_says_why_and_keeps_trying(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, "hub.example"), *hub = member_new("11.1.0.1", ROLE_NONE);
    (void)state;
    world.has_state = true;
    world.names[0] = (struct dns_name){"hub.example", {"11.1.0.1"}, 0};
    world.names[1] = (struct dns_name){"seed.example", {NULL}, 0};
    assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    member_stop(hub);
    run_coarsely(60 * MINUTE);
    assert_string_equal(node->isolated, "no peer can be reached: the address book has 0 entries; static peer hub.example: Connection refused; "
                                        "DNS seed seed.example: the name does not exist");
    assert_in_range(world.names[1].asked, 110, 130);
    world.names[0].addresses[0] = NULL; /* the last addresses still serve */
    member_start(hub, NULL);
    run_coarsely(33000);
    assert_non_null(linked(node, hub));
    assert_string_equal(node->isolated, "");

    member_start(hub, NULL);
    run_coarsely(33000);
    assert_non_null(linked(node, hub));
}

static void seeds_are_shuffled_and_give_two_links_each(void **state)
{
    static const char *const addresses[] = {"11.1.0.1", "11.2.0.1", "11.3.0.1", "[2001:db8::1]", "[2001:db9::1]", "11.6.0.1"};
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *peers[6];
    uint32_t chosen = 0;
    (void)state;
    world.names[0].name = "seed.example";
    for (uint32_t i = 0; i < 6; i++) peers[i] = member_new(world.names[0].addresses[i] = addresses[i], ROLE_STORAGE);
    world.names[0].addresses[6] = "224.0.0.1";
    for (uint32_t round = 0; round < 16; round++) {
        book_clear(&node->book);
        member_start(node, NULL);
        assert_int_equal(discovery_add_seed(node->discovery, "gone.example", NULL), 0);
        assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
        run(600);
        assert_int_equal(swarm_counters(node->host->swarm)->dials, 2);
        assert_int_equal(discovery_counters(node->discovery)->dns_resolves, 2);
        assert_int_equal(discovery_counters(node->discovery)->dns_successes, 1);
        for (uint32_t i = 0; i < 6; i++) chosen |= (uint32_t)(linked(node, peers[i]) != NULL) << i;
    }
    assert_int_equal(chosen, 63);
    assert_int_equal(node->book.entries[0]->source, SOURCE_DNS_SEED);
}

static void a_static_peer_with_another_key_is_refused(void **state)
{
    char text[100];
    (void)state;
    (void)snprintf(text, sizeof text, "%064d@11.1.0.1", 1);
    struct member *other = member_add("11.1.0.1", ROLE_STORAGE, NULL), *node = member_add("11.0.0.1", ROLE_STORAGE, text);
    assert_int_equal(discovery_add_static(node->discovery, "11.0.0.1", NULL), 0); /* itself */
    run(5000);
    assert_null(linked(node, other));
    assert_string_equal(discovery_source(node->discovery, 0)->failure, "another key answers at this address");
    assert_int_equal(swarm_counters(node->host->swarm)->handshake_failures[BYE_DUPLICATE], 2); /* both ends, once */
}

static void a_static_peer_that_the_book_has_reached_keeps_its_link(void **state)
{
    struct member *hub = member_add("12.0.0.1", ROLE_STORAGE, NULL), *node = member_new("11.0.0.1", ROLE_STORAGE);
    (void)state;
    tell(node, hub);
    member_start(node, NULL);
    run(1000);
    assert_non_null(linked(node, hub));
    uint64_t link = linked(node, hub)->id;
    assert_int_equal(discovery_add_static(node->discovery, "12.0.0.1", NULL), 0);
    run(5000);
    assert_int_equal(linked(node, hub)->id, link);
    assert_int_equal(swarm_counters(node->host->swarm)->disconnects[BYE_DUPLICATE], 0);
}

static void a_full_static_peer_is_left_alone_while_there_are_others(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *hub = member_new("12.0.0.1", ROLE_STORAGE);
    (void)state;
    for (uint32_t i = 1; i <= 4; i++) tell(node, in_group(i, ROLE_STORAGE));
    node->options.outbound_max = 4;
    member_start(node, "12.0.0.1");
    run(1000);
    swarm_disconnect(linked(hub, node), BYE_TOO_MANY_PEERS, "full");
    run_coarsely(29 * MINUTE);
    assert_null(linked(node, hub));
    run_coarsely(2 * MINUTE);
    assert_non_null(linked(node, hub));
}

static void a_challenged_entry_is_dialled(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *old = member_new("11.1.0.1", ROLE_BOOTSTRAP);
    (void)state;
    tell(node, in_group(2, ROLE_STORAGE));
    node->options.outbound_max = 1;
    member_start(node, NULL);
    run(1000);
    memcpy(node->book.challenged, tell(node, old)->key, 32);
    run(2000);
    assert_int_equal(entry_of(node, old)->successes, 1);
    member_stop(old);
    memcpy(node->book.challenged, entry_of(node, old)->key, 32);
    run_coarsely(MINUTE + 5000);
    assert_null(entry_of(node, old));
}

static void a_required_role_that_arrives_later_is_found(void **state)
{
    (void)state;
    world.has_state = true;
    (void)member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL);
    struct member *first = member_add("11.1.0.1", ROLE_STORAGE, "12.0.0.1");
    run(3000);
    assert_int_equal(discovery_required(first->discovery), 0); /* nobody else holds a role */
    struct member *second = member_add("11.2.0.1", ROLE_STORAGE, "12.0.0.1"), *coordinator = member_new("11.3.0.1", ROLE_COORDINATOR);
    run_coarsely(5 * MINUTE);
    assert_int_equal(discovery_missing(first->discovery), 1 << ROLE_COORDINATOR);
    discovery_satisfy(first->discovery, ROLE_COORDINATOR, 1000);
    assert_int_equal(discovery_missing(first->discovery), 0);

    /* It dials only `second`, which tells `first`. */
    coordinator->options.outbound_max = 1;
    member_start(coordinator, NULL);
    tell(coordinator, second);
    run(3000);
    assert_true(linked(first, coordinator)->outbound);
    assert_int_equal(discovery_missing(first->discovery), 0);
    assert_in_range(discovery_counters(first->discovery)->first_required_ms, 3000, 7000);
}

static void a_role_is_found_for_whoever_insists(void **state)
{
    (void)state;
    world.has_state = true;
    struct member *node = member_add("11.1.0.1", ROLE_STORAGE, NULL), *gateway = member_new("11.2.0.1", ROLE_NONE);
    gateway->options.outbound_max = 1;
    member_start(gateway, NULL);
    tell(gateway, node);
    run(3000);
    struct member *coordinator = member_add("11.3.0.1", ROLE_COORDINATOR, NULL);
    discovery_close(coordinator->discovery); /* it dials nobody */
    coordinator->discovery = NULL;
    tell(gateway, coordinator);
    run_coarsely(MINUTE);
    assert_null(linked(gateway, coordinator));
    discovery_satisfy(gateway->discovery, ROLE_COORDINATOR, MINUTE);
    discovery_insist(gateway->discovery, ROLE_COORDINATOR, MINUTE);
    run(10000);
    assert_non_null(linked(gateway, coordinator));
    assert_int_equal(discovery_missing(gateway->discovery), 0);
}

static void a_required_role_is_found_through_the_bootstrap_node(void **state)
{
    (void)state;
    world.has_state = true;
    (void)member_add("12.0.0.1", ROLE_BOOTSTRAP, NULL);
    struct member *validator = member_new("11.3.0.1", ROLE_VALIDATOR);
    struct member *node = member_add("11.1.0.1", ROLE_VALIDATOR, "12.0.0.1"), *storage = member_add("11.2.0.1", ROLE_STORAGE, "12.0.0.1");
    run_coarsely(5 * MINUTE);
    assert_non_null(linked(node, storage));
    assert_int_equal(discovery_missing(node->discovery), 1 << ROLE_VALIDATOR);
    node->host->side = storage->host->side = 1; /* the validator reaches only the bootstrap node, and then stops dialling */
    member_start(validator, "12.0.0.1");
    run(1000);
    discovery_close(validator->discovery);
    validator->discovery = NULL;
    node->host->side = storage->host->side = 0;
    run_coarsely(40000);
    assert_true(linked(node, validator)->outbound);
}

static void a_required_role_displaces_an_optional_one(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE);
    (void)state;
    world.has_state = true;
    for (uint32_t i = 1; i <= 8; i++) tell(node, in_group(i, ROLE_VALIDATOR));
    member_start(node, NULL);
    run(1000);
    assert_int_equal(outbound_cnt(node), 8);
    struct member *coordinator = in_group(1, ROLE_COORDINATOR);
    tell(node, coordinator);
    run(4000);
    assert_non_null(linked(node, coordinator));
    assert_int_equal(outbound_cnt(node), 8);
    assert_int_equal(swarm_counters(node->host->swarm)->disconnects[BYE_ROLE_NOT_NEEDED], 1);
    assert_int_equal(node->book.cnt, 9);
}

static void strangers_get_half_the_places_until_there_are_others(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_NONE), *peers[16];
    (void)state;
    world.has_state = true;
    for (uint32_t i = 0; i < 16; i++) {
        peers[i] = in_group(i + 1, ROLE_STORAGE);
        peers[i]->registered = ROLE_NONE;
        tell(node, peers[i]);
    }
    member_start(node, NULL);
    run(5000);
    assert_int_equal(outbound_cnt(node), 4);
    for (uint32_t i = 0; i < 16; i++) peers[i]->registered = linked(node, peers[i]) ? ROLE_NONE : ROLE_STORAGE;
    run(6000);
    assert_int_equal(outbound_cnt(node), 8);
    for (uint32_t i = 0; i < 16; i++) assert_true(peers[i]->registered || !linked(node, peers[i]));
}

static void one_group_gets_one_place_and_a_data_center_has_more(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE);
    (void)state;
    for (uint32_t i = 0; i < 20; i++) tell(node, in_group(1, ROLE_STORAGE));
    member_start(node, NULL);
    run(10000);
    assert_int_equal(outbound_cnt(node), 1);
    for (uint32_t i = 2; i < 20; i++) tell(node, in_group(i, ROLE_STORAGE));
    run(4000);
    assert_int_equal(outbound_cnt(node), 8);
    node->host->options.class_ = CLASS_DATACENTER;
    member_start(node, NULL);
    run(1000);
    assert_int_equal(outbound_cnt(node), 16);
    struct member *other = member_add("11.99.0.1", ROLE_STORAGE, "11.0.0.1");
    run(500);
    assert_int_equal(entry_of(other, node)->class_, CLASS_DATACENTER);
}

static void a_warm_start_dials_anchors_and_required_roles_at_once(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *coordinator = in_group(50, ROLE_COORDINATOR);
    uint8_t anchors[BOOK_ANCHORS][32];
    (void)state;
    world.has_state = true;
    for (uint32_t i = 1; i <= 40; i++) tell(node, in_group(i, ROLE_STORAGE));
    member_start(node, NULL);
    run(1000);
    tell(node, coordinator);
    memcpy(anchors, node->book.anchors, sizeof anchors);
    for (uint32_t i = 0; i < 5; i++) {
        member_start(node, NULL);
        run(200); /* a tick, and the round trips of TCP, TLS and HELLO */
        assert_int_equal(outbound_cnt(node), 8);
        assert_non_null(linked(node, coordinator));
        for (uint32_t j = 0; j < BOOK_ANCHORS; j++) assert_non_null(swarm_find(node->host->swarm, anchors[j]));
    }
}

static void suspicious_entries_come_last(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *good = in_group(99, ROLE_STORAGE);
    (void)state;
    for (uint32_t i = 1; i <= 20; i++) tell(node, in_group(i, ROLE_STORAGE))->failures_in_row = BOOK_SUSPICIOUS;
    tell(node, good)->failures_in_row = BOOK_SUSPICIOUS - 1;
    node->options.outbound_max = 1;
    member_start(node, NULL);
    run(300);
    assert_non_null(linked(node, good));
    member_stop(good);
    run(1000);
    assert_int_equal(outbound_cnt(node), 1);
}

/* Ends the link from the far side, and returns the time until there is a new one. */
static uint64_t drop_and_wait(struct member *node, struct member *peer)
{
    uint64_t ms = 200;
    swarm_disconnect(linked(peer, node), BYE_SHUTDOWN, "");
    for (run(ms); !linked(node, peer); run(100)) assert_true((ms += 100) < 5 * MINUTE);
    run(100);
    return ms;
}

static void a_peer_that_drops_its_links_is_dialled_less_often(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *peer = in_group(1, ROLE_STORAGE);
    (void)state;
    tell(node, peer);
    tell(node, in_group(2, ROLE_STORAGE)); /* a node without any link would not wait */
    member_start(node, NULL);
    run(1000);
    for (uint64_t ms = 1000; ms <= 32000; ms *= 2) assert_in_range(drop_and_wait(node, peer), ms, ms + 2500);
    run_coarsely(MINUTE); /* a link that lasts makes up for it */
    assert_in_range(drop_and_wait(node, peer), 1000, 3500);
}

static void an_address_that_never_answered_is_dialled_after_minutes(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *gone = in_group(1, ROLE_STORAGE);
    (void)state;
    tell(node, gone);
    member_stop(gone);
    member_start(node, NULL);
    for (uint32_t dials = 1; dials <= 3; dials++) { /* at 0, 1 and 3 minutes */
        run_coarsely(dials == 1 ? MINUTE - 5000 : (uint64_t)MINUTE << (dials - 1));
        assert_int_equal(swarm_counters(node->host->swarm)->dials, dials);
        assert_int_equal(entry_of(node, gone)->failures, dials);
    }
}

static void links_rotate(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE);
    (void)state;
    world.names[0] = (struct dns_name){"seed.example", {"11.200.0.1"}, 0};
    struct member *seeded = member_new("11.200.0.1", ROLE_STORAGE);
    for (uint32_t i = 1; i <= 12; i++) tell(node, in_group(i, ROLE_STORAGE));
    member_start(node, NULL);
    assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    const struct discovery_counters *counters = discovery_counters(node->discovery);
    run(1000);
    run_coarsely(15 * MINUTE);
    assert_int_equal(counters->pex_requests, 8);
    run_coarsely(MINUTE);
    assert_int_equal(counters->pex_requests, 9);
    run_coarsely(13 * MINUTE);
    assert_int_equal(world.names[0].asked, 0);
    run_coarsely(2 * MINUTE);
    assert_int_equal(world.names[0].asked, 1);
    assert_non_null(linked(node, seeded));
    run_coarsely(28 * MINUTE);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 9);
    run_coarsely(2 * MINUTE);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 11);
    assert_int_equal(outbound_cnt(node), 8);
}

static void the_log_names_a_node_when_nothing_else_does(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL), *near = member_add("10.0.0.1", ROLE_STORAGE, NULL);
    (void)state;
    world.hinted = near;
    run(2000);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 0);
    world.hinted = member_add("11.1.0.1", ROLE_STORAGE, NULL);
    run(3000);
    assert_non_null(linked(node, world.hinted));
    assert_int_equal(entry_of(node, world.hinted)->source, SOURCE_LOG);
}

static void mdns_hints_are_dialled_within_limits(void **state)
{
    struct member *node = member_add("10.0.0.1", ROLE_STORAGE, NULL), *near = member_add("10.0.0.2", ROLE_STORAGE, NULL);
    const uint64_t *dials = &swarm_counters(node->host->swarm)->dials;
    const uint8_t key[32] = {1};
    struct ip_port address;
    (void)state;
    assert_true(ip_parse("11.0.0.1", P2P_PORT, &address));
    discovery_nearby(node->discovery, key, &address);
    assert_int_equal(*dials, 0);
    assert_true(ip_parse("10.0.1.1", P2P_PORT, &address));
    for (; address.ip[15] < 100; address.ip[15]++) discovery_nearby(node->discovery, key, &address);
    assert_int_equal(*dials, DISCOVERY_OUTBOUND / 2);
    run(20000);
    address.ip[15] = 1;
    discovery_nearby(node->discovery, key, &address);
    assert_int_equal(*dials, DISCOVERY_OUTBOUND / 2);
    assert_int_equal(node->book.cnt, 0);

    assert_true(ip_parse("10.0.0.2", P2P_PORT, &address));
    discovery_nearby(node->discovery, discovery_record(near->discovery)->key, &address);
    run(1000);
    assert_non_null(linked(node, near));
    assert_int_equal(entry_of(node, near)->source, SOURCE_MDNS);
}

static void a_false_mdns_hint_does_not_harm_the_key_that_it_names(void **state)
{
    struct member *far = member_add("11.1.0.1", ROLE_STORAGE, NULL), *node = member_add("11.0.0.1", ROLE_STORAGE, "11.1.0.1");
    struct member *near = member_add("10.0.0.2", ROLE_STORAGE, NULL);
    struct ip_port address;
    (void)state;
    run(1000);
    assert_true(ip_parse("10.0.0.2", P2P_PORT, &address));
    discovery_nearby(node->discovery, discovery_record(far->discovery)->key, &address); /* a false hint */
    run(500);
    assert_true(ip_equal(&entry_of(node, near)->address, &address));
    assert_int_equal(ip_scope(&entry_of(node, far)->address), IP_PUBLIC);
    assert_int_equal(entry_of(node, far)->failures, 0);
    assert_non_null(linked(node, far));
}

static void retry_and_reset_act_at_once(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *known = in_group(1, ROLE_STORAGE), *hub = member_new("11.2.0.1", ROLE_STORAGE);
    (void)state;
    world.names[0] = (struct dns_name){"seed.example", {NULL}, 0};
    tell(node, known);
    member_start(node, "11.2.0.1");
    assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    run(1000);
    member_stop(known);
    member_stop(hub);
    run_coarsely(10 * MINUTE);
    peer_host_start(known->host);
    peer_host_start(hub->host);
    uint32_t asked = world.names[0].asked;
    discovery_retry(node->discovery);
    discovery_retry(node->discovery);
    run(200);
    assert_true(linked(node, known) && linked(node, hub));
    assert_int_equal(world.names[0].asked, asked + 1);
    discovery_reset(node->discovery);
    assert_int_equal(node->book.cnt, 0);
    assert_int_equal(world.names[0].asked, asked + 2);
}

static void a_node_that_moves_is_found_again(void **state)
{
    struct member *hub = member_add("12.0.0.1", ROLE_STORAGE, NULL), *node = member_add("11.1.0.1", ROLE_STORAGE, "12.0.0.1");
    (void)state;
    run(1000);
    uint64_t counter = discovery_record(node->discovery)->counter;
    node->host->address = address_of("11.2.0.1");
    world.net->epoch_ms -= 3600000; /* the clock was set back */
    member_start(node, NULL);
    run(1000);
    assert_int_equal(discovery_record(node->discovery)->counter, counter + 1);
    assert_true(ip_equal(&entry_of(hub, node)->address, &node->host->address));
}

static void looking_further_reaches_every_peer_and_keeps_the_anchors(void **state)
{
    struct member *node = in_group(0, ROLE_STORAGE), *others[12];
    uint32_t met = 0;
    (void)state;
    for (uint32_t i = 0; i < 12; i++) assert_non_null(tell(node, others[i] = in_group(i + 1, ROLE_STORAGE)));
    member_start(node, NULL);
    run(5000);
    uint64_t oldest = swarm_next(node->host->swarm, NULL)->id;
    for (int second = 0; second < 120; second++) {
        discovery_look_further(node->discovery);
        run(1000);
        for (uint32_t i = 0; i < 12; i++) met |= (uint32_t)(linked(node, others[i]) != NULL) << i;
        assert_int_equal(outbound_cnt(node), DISCOVERY_OUTBOUND);
    }
    assert_int_equal(met, 0xfff);
    assert_int_equal(swarm_next(node->host->swarm, NULL)->id, oldest);
    assert_in_range(swarm_counters(node->host->swarm)->dials, 12, DISCOVERY_OUTBOUND + 40);
}

static void links_are_expected_until_dials_end_or_are_slow(void **state)
{
    struct member *first = member_add("11.1.0.1", ROLE_STORAGE, NULL), *named = member_add("11.2.0.1", ROLE_STORAGE, "11.1.0.1");
    struct member *gone = member_add("11.3.0.1", ROLE_STORAGE, "11.1.0.1");
    uint32_t ms = 0;
    (void)state;
    run(2000);
    member_stop(gone);
    struct member *newcomer = member_add("11.4.0.1", ROLE_STORAGE, "11.1.0.1");
    for (; ms < 3000 && discovery_expects_links(newcomer->discovery); ms += 5) run(5);
    assert_in_range(ms, 5, 1500);
    assert_true(linked(newcomer, first) && linked(newcomer, named));
}

static void inbound_links_do_not_end_the_search(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE), *caller = in_group(1, ROLE_NONE);
    (void)state;
    node->options.outbound_max = 2;
    caller->host->options.port = 0;
    member_start(node, NULL);
    member_start(caller, "11.0.0.1");
    run(3000);
    assert_false(linked(node, caller)->outbound);
    struct member *seeded = member_new("11.2.0.1", ROLE_STORAGE);
    world.names[0] = (struct dns_name){"seed.example", {NULL}, 0};
    assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    world.names[0].addresses[0] = "11.2.0.1";
    run_coarsely(MINUTE);
    assert_non_null(linked(node, seeded));
}

static void a_static_peer_keeps_its_addresses_while_dns_fails(void **state)
{
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, "hub.example"),
                  *hub = member_new("11.1.0.1", ROLE_STORAGE);
    (void)state;
    world.names[0] = (struct dns_name){"hub.example", {"11.1.0.1"}, 0};
    member_stop(hub);
    run(1000);
    world.names[0].addresses[0] = NULL;
    run_coarsely(5 * MINUTE);
    assert_in_range(world.names[0].asked, 10, 40);
    peer_host_start(hub->host);
    run_coarsely(MINUTE);
    assert_non_null(linked(node, hub));
}

static void the_search_ends_at_half_of_the_outbound_places(void **state)
{
    static const struct {
        uint32_t links, least, most; /* lookups in the second half hour */
    } cases[] = {{0, 55, 62}, {1, 2, 3}, {2, 0, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct member *node = member_new("11.0.0.1", ROLE_STORAGE);
        node->options.outbound_max = 4;
        for (uint32_t j = 1; j <= cases[i].links; j++) tell(node, in_group(j, ROLE_STORAGE));
        member_start(node, NULL);
        assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
        run_coarsely(30 * MINUTE);
        world.names[0].name = "seed.example";
        run_coarsely(30 * MINUTE);
        assert_in_range(world.names[0].asked, cases[i].least, cases[i].most);
        assert_int_equal(node->isolated[0] != 0, !cases[i].links);
        world_close(state);
        world_open(state);
    }
}

static void resolve_later(void *self, const char *name, uint32_t lookup)
{
    (void)self, (void)name, (void)lookup;
}

static void a_slow_seed_is_asked_once_and_gives_32_addresses(void **state)
{
    struct member *node = member_new("11.0.0.1", ROLE_STORAGE);
    struct ip_port addresses[40];
    (void)state;
    node->options.resolve = resolve_later;
    struct discovery *d = member_start(node, NULL)->discovery;
    assert_int_equal(discovery_add_seed(d, "seed.example", NULL), 0);
    assert_int_equal(discovery_add_seed(d, "seed.example", NULL), 0);
    assert_null(discovery_source(d, 1));
    discovery_retry(d);
    run(8000);
    assert_true(discovery_expects_links(d));
    assert_string_equal(node->isolated, "");
    assert_int_equal(discovery_counters(d)->dns_resolves, 1);
    for (uint32_t i = 0; i < 40; i++) addresses[i] = made_up(i, 1, 0).address;
    discovery_resolved(d, 0, addresses, 40, NULL);
    assert_int_equal(discovery_counters(d)->dns_latency_ms, 8000);
    run_coarsely(2 * MINUTE);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 32);

    discovery_resolved(d, 0, NULL, 0, NULL); /* a seed's old addresses are not dialled again */
    run(3000);
    assert_int_equal(swarm_counters(node->host->swarm)->dials, 32);
    assert_string_equal(discovery_source(d, 0)->failure, "the name has no usable address");
}

static void satisfying_and_insisting_expire(void **state)
{
    struct discovery *d = member_add("11.0.0.1", ROLE_STORAGE, NULL)->discovery;
    (void)state;
    world.has_state = true;
    (void)in_group(1, ROLE_COORDINATOR);
    run(1000);
    discovery_satisfy(d, ROLE_COORDINATOR, 1000);
    discovery_insist(d, ROLE_VALIDATOR, 1000);
    run(990);
    assert_int_equal(discovery_missing(d), 1 << ROLE_VALIDATOR);
    run(10);
    assert_int_equal(discovery_missing(d), 1 << ROLE_COORDINATOR);
}

static void a_retry_counts_again_after_5_seconds(void **state)
{
    static const uint32_t cases[][2] = {{1000, 1}, {4990, 0}, {10, 1}};
    struct member *node = member_add("11.0.0.1", ROLE_STORAGE, NULL);
    (void)state;
    assert_int_equal(discovery_add_seed(node->discovery, "seed.example", NULL), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        run(cases[i][0]);
        world.names[0] = (struct dns_name){"seed.example", {NULL}, 0};
        discovery_retry(node->discovery);
        assert_int_equal(world.names[0].asked, cases[i][1]);
    }
}

static void our_own_name_is_resolved_every_30_minutes(void **state)
{
    static const char *const cases[][3] = {{"own.example", "11.5.0.1:7", "11.6.0.1:7"},
                                           {"own.example:9", "11.5.0.1:9", "11.6.0.1:9"}};
    struct member *node = member_new("11.0.0.1:7", ROLE_STORAGE);
    char text[IP_TEXT_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        world.names[0] = (struct dns_name){"own.example", {NULL}, 0};
        node->options.address = cases[i][0];
        const struct peer_record *own = discovery_record(member_start(node, NULL)->discovery);
        run_coarsely(MINUTE);
        assert_in_range(world.names[0].asked, 5, 10);
        world.names[0].addresses[0] = "11.5.0.1";
        run_coarsely(MINUTE);
        world.names[0].addresses[0] = "11.6.0.1";
        run_coarsely(28 * MINUTE);
        assert_string_equal(ip_format(&own->addresses[0], text), cases[i][1]);
        run_coarsely(2 * MINUTE);
        assert_string_equal(ip_format(&own->addresses[0], text), cases[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(ten_nodes_meet_through_a_bootstrap_node),
        WORLD_TEST(nodes_that_start_at_once_meet),
        WORLD_TEST(a_bootstrap_node_gives_a_newcomer_15_seconds),
        WORLD_TEST(a_bootstrap_node_tells_a_waiting_newcomer_of_a_later_peer),
        WORLD_TEST(sources_are_tried_in_order),
        WORLD_TEST(a_lone_peer_says_why_and_keeps_trying),
        WORLD_TEST(seeds_are_shuffled_and_give_two_links_each),
        WORLD_TEST(a_static_peer_with_another_key_is_refused),
        WORLD_TEST(a_static_peer_that_the_book_has_reached_keeps_its_link),
        WORLD_TEST(a_full_static_peer_is_left_alone_while_there_are_others),
        WORLD_TEST(a_challenged_entry_is_dialled),
        WORLD_TEST(a_required_role_that_arrives_later_is_found),
        WORLD_TEST(a_role_is_found_for_whoever_insists),
        WORLD_TEST(a_required_role_is_found_through_the_bootstrap_node),
        WORLD_TEST(a_required_role_displaces_an_optional_one),
        WORLD_TEST(strangers_get_half_the_places_until_there_are_others),
        WORLD_TEST(one_group_gets_one_place_and_a_data_center_has_more),
        WORLD_TEST(a_warm_start_dials_anchors_and_required_roles_at_once),
        WORLD_TEST(suspicious_entries_come_last),
        WORLD_TEST(a_peer_that_drops_its_links_is_dialled_less_often),
        WORLD_TEST(an_address_that_never_answered_is_dialled_after_minutes),
        WORLD_TEST(inbound_links_do_not_end_the_search),
        WORLD_TEST(a_static_peer_keeps_its_addresses_while_dns_fails),
        WORLD_TEST(the_search_ends_at_half_of_the_outbound_places),
        WORLD_TEST(a_slow_seed_is_asked_once_and_gives_32_addresses),
        WORLD_TEST(satisfying_and_insisting_expire),
        WORLD_TEST(a_retry_counts_again_after_5_seconds),
        WORLD_TEST(our_own_name_is_resolved_every_30_minutes),
        WORLD_TEST(links_rotate),
        WORLD_TEST(looking_further_reaches_every_peer_and_keeps_the_anchors),
        WORLD_TEST(the_log_names_a_node_when_nothing_else_does),
        WORLD_TEST(mdns_hints_are_dialled_within_limits),
        WORLD_TEST(a_false_mdns_hint_does_not_harm_the_key_that_it_names),
        WORLD_TEST(retry_and_reset_act_at_once),
        WORLD_TEST(a_node_that_moves_is_found_again),
        WORLD_TEST(links_are_expected_until_dials_end_or_are_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Dial-backs and reservations (adapters/p2p/reach.h).  A host "behind a router" is reached only at OUTER_PORT, which is not the port
 * that it listens on. */
#include "tests/support/scratch.h"

#include "adapters/p2p/reach.h"
#include "tests/support/peer_net.h"

enum { HOSTS = 48, PUBLIC_HOSTS = 4, OUTER_PORT = 50001 };

static struct peer_net *net;
static struct reach *reaches[HOSTS];
static const struct peer_host *unregistered;
static uint32_t calls, lacks;
static bool refusing;
static struct ip_port last_caller;
static const uint8_t token[REACH_TOKEN_LEN] = {7};

static bool is_registered(void *self, const uint8_t key[32])
{
    (void)self;
    return !unregistered || !dsdn_equal32(key, unregistered->key.public_key);
}

static void on_called(void *self, const struct peer_relay *relay, const uint8_t given[REACH_TOKEN_LEN], const struct ip_port *caller)
{
    (void)self, (void)relay;
    assert_memory_equal(given, token, sizeof token);
    last_caller = *caller;
    calls++;
}

static void on_lacks(void *self)
{
    (void)self;
    lacks++;
}

static struct peer_host *add_at(const char *address)
{
    const struct reach_options options = {
        .refuses_reservations = refusing, .tests_relays = true, .is_registered = is_registered, .called = on_called, .lacks_relay = on_lacks};
    struct peer_host *h = peer_net_add(net, address, NULL);
    assert_int_equal(reach_open(h->swarm, &options, &reaches[net->host_cnt - 1], NULL), 0);
    h->user = reaches[net->host_cnt - 1];
    return h;
}

/* It dials the first link_cnt hosts. */
static struct peer_host *add(bool behind_router, uint32_t link_cnt)
{
    char address[32];
    (void)snprintf(address, sizeof address, "11.%u.0.1", net->host_cnt + 1);
    struct peer_host *h = add_at(address);
    if (behind_router) h->address.port = OUTER_PORT;
    for (uint32_t i = 0; i < link_cnt; i++) assert_non_null(peer_net_link(h, net->hosts[i]));
    return h;
}

static const struct reach_status *status(const struct peer_host *h)
{
    return reach_status(h->user);
}

static struct peer_host *relay_of(const struct peer_host *h, uint32_t index)
{
    uint32_t i = 0;
    while (!dsdn_equal32(net->hosts[i]->key.public_key, status(h)->relays[index].key)) i++;
    return net->hosts[i];
}

static int open_net(void **unused)
{
    (void)unused;
    net = peer_net_new(1);
    unregistered = NULL;
    calls = lacks = 0;
    for (uint32_t i = 0; i < PUBLIC_HOSTS; i++) (void)add(false, i);
    peer_net_run(net, 5000);
    return 0;
}

static int close_net(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < net->host_cnt; i++) reach_close(reaches[i]);
    peer_net_free(net);
    return 0;
}

static void three_peers_confirm_an_open_port_again_and_again(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(false, PUBLIC_HOSTS);
    peer_net_run(net, 5000);
    assert_true(status(h)->state == REACH_DIRECT && status(h)->asked == 3 && status(h)->reached == 3 && !status(h)->relay_cnt);
    assert_true(ip_equal(&status(h)->address, &h->address));
    assert_int_equal(status(net->hosts[0])->state, REACH_DIRECT); /* which has only inbound links */
    net->hosts[PUBLIC_HOSTS]->address.port = OUTER_PORT;
    peer_net_run(net, 310000);
    assert_int_equal(status(h)->state, REACH_RELAYED);
}

static void a_closed_port_gets_two_relays_and_replaces_them(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(true, PUBLIC_HOSTS);
    peer_net_run(net, 15000);
    assert_true(status(h)->state == REACH_RELAYED && status(h)->relay_cnt == 2 && !status(h)->reached);
    struct peer_host *silent = relay_of(h, 0);
    assert_non_null(reach_reserved(silent->user, h->key.public_key));
    silent->side = 1;
    peer_net_run(net, 31000);
    assert_true(status(h)->relay_cnt == 2 && relay_of(h, 0) != silent && relay_of(h, 1) != silent);
    reach_punched(h->user);
    peer_net_run(net, 200);
    assert_int_equal(status(h)->state, REACH_PUNCHED);
}

static void a_relay_that_drops_calls_is_replaced(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(true, PUBLIC_HOSTS);
    peer_net_run(net, 15000);
    struct peer_host *selfish = relay_of(h, 0), *honest = relay_of(h, 1);
    selfish->drops_calls = true;
    for (int i = 0; i < 3; i++) {
        peer_net_run(net, 90000);
        assert_true(status(h)->relay_cnt == 2 && relay_of(h, 0) == honest && relay_of(h, 1) != selfish);
        assert_null(reach_reserved(selfish->user, h->key.public_key));
    }
}

static void the_only_relay_gets_another_chance(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(true, 1);
    net->hosts[0]->drops_calls = true;
    peer_net_run(net, 75000);
    assert_true(status(h)->state == REACH_UNREACHABLE && lacks > 0);
    net->hosts[0]->drops_calls = false;
    peer_net_run(net, 45000);
    assert_int_equal(status(h)->state, REACH_RELAYED);
}

static void relaying_can_be_turned_off(void **unused)
{
    (void)unused;
    refusing = true;
    struct peer_host *off = add(false, PUBLIC_HOSTS);
    refusing = false;
    struct peer_host *h = add(true, 0);
    assert_non_null(peer_net_link(h, off));
    peer_net_run(net, 60000);
    assert_true(status(off)->state == REACH_DIRECT && !status(off)->reservation_cnt && status(h)->state == REACH_UNREACHABLE);
}

static void a_mapping_counts_once_peers_have_used_it(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(true, PUBLIC_HOSTS);
    struct ip_port wrong = h->address;
    wrong.port++;
    reach_mapped(h->user, &wrong);
    peer_net_run(net, 60000);
    assert_int_equal(status(h)->state, REACH_RELAYED);
    const struct peer_host *relay = relay_of(h, 0);
    reach_mapped(h->user, &h->address);
    peer_net_run(net, 3000);
    assert_true(status(h)->state == REACH_MAPPED && status(h)->address.port == OUTER_PORT && !status(h)->relay_cnt);
    assert_null(reach_reserved(relay->user, h->key.public_key));
    reach_mapped(h->user, NULL);
    peer_net_run(net, 10000);
    assert_int_not_equal(status(h)->state, REACH_MAPPED);
}

static void a_new_address_is_checked_at_once(void **unused)
{
    (void)unused;
    struct peer_host *h = add(false, 3);
    peer_net_run(net, 30000);
    h->address.ip[13] = 99;
    for (struct swarm_peer *p; (p = swarm_next(h->swarm, NULL));) swarm_disconnect(p, BYE_SHUTDOWN, "moved");
    assert_non_null(peer_net_link(h, net->hosts[3]));
    peer_net_run(net, 3000);
    assert_true(status(h)->state == REACH_DIRECT && ip_equal(&status(h)->address, &h->address));
}

static void a_neighbour_at_home_is_no_witness(void **unused)
{
    (void)unused;
    struct peer_host *h = add(true, 1), *neighbour = add_at("192.168.1.3");
    assert_non_null(peer_net_link(h, neighbour));
    peer_net_run(net, 15000);
    assert_true(status(h)->state == REACH_RELAYED && status(h)->asked == 1 && !status(neighbour)->dial_backs);
}

static void only_registered_nodes_get_a_relay(void **unused)
{
    (void)unused;
    const struct peer_host *h = unregistered = add(true, PUBLIC_HOSTS);
    peer_net_run(net, 15000);
    assert_int_equal(status(h)->state, REACH_UNREACHABLE);
    assert_string_equal(status(h)->why, "relays serve only registered nodes");
    struct swarm_peer *relay = swarm_next(h->swarm, NULL);
    assert_true(swarm_request(relay, KIND_RESERVE, (struct dsdn_view){NULL, 0}, 1000, 0));
    peer_net_run(net, 200);
    assert_null(reach_reserved(net->hosts[0]->user, h->key.public_key));
    unregistered = NULL;
    for (uint32_t ms = 0; ms < 2000; ms += 5) {
        peer_net_run(net, 5);
        if (status(h)->why) assert_string_equal(status(h)->why, "relays serve only registered nodes");
    }
    assert_int_equal(status(h)->state, REACH_RELAYED);
}

static void a_relay_holds_32_reservations(void **unused)
{
    (void)unused;
    for (uint32_t i = 0; i < REACH_RESERVATIONS; i++) (void)add(true, 1);
    peer_net_run(net, 60000);
    const struct peer_host *last = add(true, 1);
    peer_net_run(net, 60000);
    assert_int_equal(status(net->hosts[0])->reservation_cnt, REACH_RESERVATIONS);
    assert_true(status(last)->state == REACH_UNREACHABLE && lacks > 0);
}

static void calls_come_only_from_our_relays(void **unused)
{
    (void)unused;
    uint8_t body[REACH_TOKEN_LEN + PEER_ADDRESS_LEN] = {7};
    struct ip_port caller;
    const struct peer_host *h = add(true, 1);
    peer_net_run(net, 15000);
    assert_true(ip_parse("11.200.0.1:4000", 0, &caller) && reach_call(net->hosts[0]->user, h->key.public_key, token, &caller));
    peer_net_run(net, 100);
    assert_true(calls == 1 && ip_equal(&last_caller, &caller));
    assert_true(ip_parse("127.0.0.1:4000", 0, &caller) && reach_call(net->hosts[0]->user, h->key.public_key, token, &caller));
    peer_net_run(net, 100);
    assert_true(calls == 2 && ip_equal(&last_caller, &net->hosts[0]->address));
    assert_false(reach_call(net->hosts[1]->user, h->key.public_key, token, &caller));
    assert_true(swarm_send(peer_net_link(add(false, 0), net->hosts[PUBLIC_HOSTS]), KIND_CIRCUIT, (struct dsdn_view){body, sizeof body}));
    peer_net_run(net, 100);
    assert_int_equal(calls, 2);
}

static void a_link_gets_four_dial_backs_in_a_row(void **unused)
{
    (void)unused;
    const struct peer_host *h = add(false, 1);
    peer_net_run(net, 60000);
    uint64_t before = status(net->hosts[0])->dial_backs;
    for (int i = 0; i < 5; i++) {
        reach_check(h->user);
        peer_net_run(net, 2050);
    }
    assert_int_equal(status(net->hosts[0])->dial_backs - before, 4);
    assert_int_equal(status(h)->state, REACH_DIRECT);
}

static void a_record_names_its_relays(void **unused)
{
    (void)unused;
    uint8_t bytes[PEER_RECORD_MAX];
    struct peer_record r = {.class_ = CLASS_NONE, .address_cnt = PEER_RECORD_ADDRESSES, .relay_cnt = 2}, read;
    r.relays[1] = (struct peer_relay){{9}, net->hosts[1]->address};
    const struct dsdn_view view = {bytes, peer_record_sign(&r, &net->hosts[0]->key, bytes)};
    assert_null(peer_record_decode(view, &read));
    assert_true(peer_record_verify(view) && read.address_cnt == 6 && read.relay_cnt == 2);
    assert_memory_equal(read.relays, r.relays, sizeof r.relays);
}

#define WITH_NET(test) cmocka_unit_test_setup_teardown(test, open_net, close_net)

int main(void)
{
    const struct CMUnitTest tests[] = {WITH_NET(three_peers_confirm_an_open_port_again_and_again),
                                       WITH_NET(a_closed_port_gets_two_relays_and_replaces_them),
                                       WITH_NET(a_relay_that_drops_calls_is_replaced),
                                       WITH_NET(the_only_relay_gets_another_chance),
                                       WITH_NET(relaying_can_be_turned_off),
                                       WITH_NET(a_mapping_counts_once_peers_have_used_it),
                                       WITH_NET(a_new_address_is_checked_at_once),
                                       WITH_NET(a_neighbour_at_home_is_no_witness),
                                       WITH_NET(only_registered_nodes_get_a_relay),
                                       WITH_NET(a_relay_holds_32_reservations),
                                       WITH_NET(calls_come_only_from_our_relays),
                                       WITH_NET(a_link_gets_four_dial_backs_in_a_row),
                                       WITH_NET(a_record_names_its_relays)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

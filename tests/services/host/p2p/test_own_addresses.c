/* link: --wrap=clock_ticks --wrap=clock_time --wrap=getifaddrs --wrap=listener_address
   --wrap=listener_serves_http_to_others --wrap=discovery_record --wrap=discovery_book --wrap=book_find
   --wrap=pipes_remote --wrap=swarm_now --wrap=dsdn_chain_validators --wrap=uv_timer_start
   --wrap=lan_child_start --wrap=lan_child_stop --wrap=lan_child_read --wrap=swarm_next --wrap=freeifaddrs
   --wrap=p2p_standing --wrap=discovery_nearby */
/* What follows from the addresses of this machine and of its peers: tickets, mDNS, and the validators that
 * can relay.  Nothing here connects to them. */
#include "tests/support/chain_util.h"

#include "adapters/p2p/discovery.h"
#include "services/host/control/peer_requests.h"
#include "services/host/p2p/lan_child.h"
#include "services/host/p2p/pipes.h"
#include "services/host/relays.h"
#include "tests/services/stubs.h"

#include <ifaddrs.h>
#include <net/if.h>

static struct host h;
static struct p2p p2p;
static struct {
    struct ip_port bound;
    struct ifaddrs interfaces[8], *first;
    struct sockaddr_storage addresses[8];
    struct swarm_peer peers[5]; /* up to a zero key */
    struct connection_remote remote;
    struct book_entry entry;
    struct dsdn_sys_row_validator validators[2];
    struct lan_hint hint;
    uv_timer_t *timer;
    uv_timer_cb tick;
    bool serves_http, ended;
    int status;
} t;

STUB(int, getifaddrs, (struct ifaddrs * *list), *list = t.first, t.first ? 0 : -1)
STUB_VOID(freeifaddrs, (struct ifaddrs * list), assert_non_null(list))
STUB(struct ip_port, listener_address, (const struct listener *l), t.bound)
STUB(bool, listener_serves_http_to_others, (const struct listener *l), t.serves_http)
STUB(const struct peer_record *, discovery_record, (const struct discovery *d), NULL)
STUB(const struct book *, discovery_book, (const struct discovery *d), NULL)
STUB(struct book_entry *, book_find, (const struct book *b, const uint8_t key[32]),
     *key == *t.entry.key ? &t.entry : NULL)
STUB(const struct connection_remote *, pipes_remote,
     (const struct pipes *pipes, const struct swarm_peer *peer), &t.remote)
STUB(uint64_t, swarm_now, (const struct swarm *s), ticks_ms)
STUB_VOID(p2p_standing, (const struct dsdn_state *s, const uint8_t key[32], struct standing *out),
          out->roles = *key == 'v' ? 1 << ROLE_VALIDATOR : 1 << ROLE_STORAGE)
STUB(uint32_t, dsdn_chain_validators,
     (const struct dsdn_state *s, const struct dsdn_sys_row_validator **out, uint32_t cap),
     out[0] = t.validators, out[1] = t.validators + 1, 2)
STUB(int, uv_timer_start, (uv_timer_t * timer, uv_timer_cb tick, uint64_t first, uint64_t every),
     t.timer = timer, t.tick = tick, 0)
STUB(int, lan_child_start, (struct lan_child * c, const char *const *arguments, ERROR),
     called("%s%s", arguments[9], arguments[10] ? arguments[10] : ""), c->pid = 1, DSDN_OK)
STUB(int, lan_child_stop, (struct lan_child * c), c->pid = 0, t.status)
STUB(bool, lan_child_read,
     (struct lan_child * c, uint32_t ms, void (*take)(void *, const struct lan_hint *), void *self),
     take(self, &t.hint), !t.ended)
STEP_VOID(discovery_nearby, struct discovery *d, const uint8_t key[32], const struct ip_port *address)

INSTEAD(struct swarm_peer *, swarm_next, (const struct swarm *s, const struct swarm_peer *after))
{
    struct swarm_peer *peer = &t.peers[after ? after - t.peers + 1 : 0];
    return *peer->key ? peer : NULL;
}

static struct ip_port ip(const char *text)
{
    struct ip_port address;
    assert_true(ip_parse(text, 7, &address));
    return address;
}

/* It comes first in the list. */
static struct ifaddrs *add_interface(const char *text)
{
    size_t i = t.first ? (size_t)(t.first - t.interfaces) + 1 : 0;
    struct ip_port address = ip(text);
    (void)ip_to_socket(&address, &t.addresses[i]);
    t.interfaces[i] = (struct ifaddrs){
        .ifa_next = t.first, .ifa_flags = IFF_UP, .ifa_addr = (struct sockaddr *)&t.addresses[i]};
    return t.first = &t.interfaces[i];
}

static int set_up(void **unused)
{
    static const struct service service = {.name = "daemon"};
    static const struct dsdn_sign_key key = {.public_key = {1}};
    reset_stubs();
    memset(&t, 0, sizeof t);
    t.bound.port = 9;
    p2p = (struct p2p){.options = {.key = &key, .genesis = {1}, .mdns = P2P_AUTO, .port_mapping = P2P_AUTO},
                       .listener = (void *)&t,
                       .lines = noted_lines()};
    h.p2p = &p2p, h.service = &service, h.has_state = true;
    return uv_loop_init(&p2p.loop) || lan_part.open(&p2p, NULL);
}

static int tear_down(void **unused)
{
    lan_part.close(&p2p);
    dsdn_text_free(fresh_text());
    return uv_run(&p2p.loop, UV_RUN_DEFAULT) || uv_loop_close(&p2p.loop);
}

static void the_widest_interface_is_the_own_address(void **unused)
{
    static const char *const steps[][2] = {{"127.0.0.1", "127.0.0.1:9"},
                                           {"10.0.0.1", "10.0.0.1:9"},
                                           {"fd00::1", "10.0.0.1:9"},
                                           {"10.0.0.2", "10.0.0.2:9"},
                                           {"2001:db8::1", "[2001:db8::1]:9"}};
    static char name[TICKET_ADDRESS_CAP - 1];
    char address[TICKET_ADDRESS_CAP];
    assert_false(peers_own_address(&h, address));
    add_interface("198.51.100.1")->ifa_flags = 0;
    add_interface("198.51.100.2")->ifa_addr = NULL;
    add_interface("198.51.100.3")->ifa_addr->sa_family = AF_PACKET;
    for (size_t i = 0; i < COUNT(steps); i++) {
        add_interface(steps[i][0]);
        assert_true(peers_own_address(&h, address));
        assert_string_equal(address, steps[i][1]);
    }
    p2p.options.address = memset(name, 'a', sizeof name - 1);
    assert_false(peers_own_address(&h, address));
}

static void a_daemon_that_does_not_listen_invites_to_its_peers(void **unused)
{
    struct dsdn_text *text = fresh_text();
    p2p.listener = NULL, p2p.options.address = "a.test";
    assert_int_equal(peers_write_invitation(&h, text, NULL), DSDN_E_USAGE);
    t.peers[0] = (struct swarm_peer){.key = {2}, .address = ip("127.0.0.2"), .outbound = true};
    assert_int_equal(peers_write_invitation(&h, text, NULL), 0);
    assert_has(text->bytes, "'header_height':0,'header_time_ms':0,'addresses':['127.0.0.2:7']");
}

static void tick_after(uint64_t ms, const char *expected)
{
    ticks_ms += ms;
    t.tick(t.timer);
    assert_calls(expected);
}

static void mdns_starts_when_an_interface_gets_a_private_ipv4_address(void **unused)
{
    tick_after(0, "");
    add_interface("198.51.100.1");
    add_interface("127.0.0.1");
    add_interface("fd00::1");
    add_interface("10.0.0.1")->ifa_addr = NULL;
    tick_after(10000, "");
    add_interface("10.0.0.1");
    tick_after(9999, "");
    tick_after(1, "--mdns");
    t.peers[0] = (struct swarm_peer){.key = {2}, .address = ip("198.51.100.2"), .outbound = true};
    t.serves_http = true;
    tick_after(0, "");
    t.serves_http = false;
    tick_after(0, "--mdns--map");
    t.ended = true;
    tick_after(0, "");
    assert_lacks(said, "'level':'warn");
    t.status = 3 << 8;
    tick_after(1000, "--mdns--map");
    tick_after(0, "");
    assert_has(said, "ended with status 3");
}

static void a_network_on_one_machine_needs_no_mdns(void **unused)
{
    static const struct {
        const char *peers[3], *seeds[2], *calls;
    } cases[] = {{{"", "localhost"}, {NULL}, ""},
                 {{"localhost"}, {"seed.test"}, "--mdns"},
                 {{"localhost", "a.test"}, {NULL}, "--mdns"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_false(tear_down(NULL) || set_up(NULL));
        t.bound = ip("10.0.0.1");
        p2p.options.static_peers = cases[i].peers, p2p.options.dns_seeds = cases[i].seeds;
        tick_after(0, cases[i].calls);
    }
    t.hint = (struct lan_hint){.address = ip("198.51.100.1"), .genesis = {1}};
    tick_after(0, "");
    t.bound = t.hint.address = ip("127.0.0.1");
    tick_after(0, "discovery_nearby");
}

static void relays_include_the_validators_among_the_peers(void **unused)
{
    static struct chain chain;
    char list[RELAYS_CAP];
    chain_open(&chain, NULL);
    struct dsdn_state *s = chain_state(&chain);
    t.validators[1].id[0] = t.entry.key[0] = 'v';
    t.entry.address = ip("10.0.0.5");
    struct dsdn_row_node *n =
        dsdn_node_edit(s, chain_node(&chain, t.validators[1].id, 2, 0, DSDN_NODE_ACTIVE));
    memcpy(n->address, "v.test:1", n->address_len = 8);
    t.peers[0] =
        (struct swarm_peer){.key = "v", .address = ip("10.0.0.1"), .outbound = true, .hello.port = 8};
    t.peers[1] = (struct swarm_peer){.key = "v", .address = ip("10.0.0.2"), .hello.port = 8};
    t.peers[2] = (struct swarm_peer){.key = "v", .address = ip("10.0.0.3")};
    t.peers[3] = (struct swarm_peer){.key = "s", .address = ip("10.0.0.4"), .outbound = true};
    relays_list(s, &p2p, NULL, NULL, list);
    assert_string_equal(list, "quorum:10.0.0.1:7,10.0.0.2:8,v.test:45860,v.test:45831");
    p2p.discovery = (void *)&t;
    relays_list(s, &p2p, NULL, NULL, list);
    assert_has(list, ":8,10.0.0.5:7,v.test");
    relays_list(s, NULL, "quorum:ab:1,b:1,b:1,,c:,b,b:1", NULL, list);
    assert_string_equal(list, "quorum:ab:1,b:1,b,v.test:45860");
    chain_close(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_widest_interface_is_the_own_address),
        TEST(a_daemon_that_does_not_listen_invites_to_its_peers),
        TEST(mdns_starts_when_an_interface_gets_a_private_ipv4_address),
        TEST(a_network_on_one_machine_needs_no_mdns),
        TEST(relays_include_the_validators_among_the_peers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

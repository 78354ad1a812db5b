/* link: --wrap=clock_ticks --wrap=clock_time --wrap=discovery_open --wrap=beacons_new --wrap=routing_new
 * --wrap=soft_open --wrap=reach_open --wrap=dht_open --wrap=heights_new --wrap=proof_files_open
 * --wrap=follower_state --wrap=swarm_next --wrap=discovery_record --wrap=discovery_set_routes
 * --wrap=discovery_set_reached
 * --wrap=reach_status --wrap=dht_announce --wrap=dialer_set_finder --wrap=discovery_nearby
 * --wrap=reach_mapped --wrap=lan_child_start --wrap=lan_child_read --wrap=lan_child_stop
 * --wrap=listener_address --wrap=uv_timer_start */
/* When a p2p runs dsdn-lan for mDNS and port mapping, and which of its hints it takes. */
#include "tests/services/host/p2p/parts_rig.h"

#include <signal.h>

INSTEAD(void, discovery_nearby, (struct discovery * d, const uint8_t key[32], const struct ip_port *address))
{
    (void)d, (void)key;
    note("nearby %s;", text_of(address));
}

INSTEAD(void, reach_mapped, (struct reach * r, const struct ip_port *address))
{
    (void)r;
    note("mapped %s;", text_of(address));
}

INSTEAD(int, lan_child_start, (struct lan_child * c, const char *const *arguments, ERROR))
{
    int rc = call_fails("child", why);
    note("start");
    mock.arguments[0] = 0;
    for (size_t i = 0, len = 0; arguments[i]; i++) {
        len += (size_t)snprintf(mock.arguments + len, sizeof mock.arguments - len, "%s ", arguments[i]);
        if (strncmp(arguments[i], "--m", 3) == 0) note(" %s", arguments[i]);
    }
    note(";");
    c->pid = !rc;
    return rc;
}

INSTEAD(bool, lan_child_read,
        (struct lan_child * c, uint32_t wait_ms, void (*take)(void *self, const struct lan_hint *hint),
         void *self))
{
    (void)c, (void)wait_ms;
    if (mock.hint) take(self, mock.hint);
    return !mock.child_has_ended;
}

INSTEAD(int, lan_child_stop, (struct lan_child * c))
{
    if (c->pid) note("stop;");
    c->pid = 0;
    mock.child_has_ended = false;
    return mock.child_status;
}

INSTEAD(struct ip_port, listener_address, (const struct listener *l))
{
    return mock.bound.port ? mock.bound : __real_listener_address(l);
}

INSTEAD(int, uv_timer_start, (uv_timer_t * timer, uv_timer_cb callback, uint64_t timeout, uint64_t repeat))
{
    if (p2p && (void *)timer == p2p->lan) given.lan_timer = timer, given.lan_tick = callback;
    return __real_uv_timer_start(timer, callback, timeout, repeat);
}

static void lan_tick(uint64_t ms)
{
    pass(ms);
    given.lan_tick(given.lan_timer);
}

static void open_lan(const char *bound, enum p2p_switch mdns, enum p2p_switch port_mapping)
{
    mock.bound = ip(bound);
    options.mdns = mdns;
    options.port_mapping = port_mapping;
    reopen();
    given.notes[0] = 0;
    lan_tick(0);
}

static void hint(struct lan_hint h)
{
    mock.hint = &h;
    lan_tick(0);
    mock.hint = NULL;
}

static void the_child_runs_only_for_what_is_needed(void **unused)
{
    static const char *const local[] = {"127.0.0.1:9", "localhost", NULL}, *const mixed[] = {"127.0.0.1:9",
                                                                                             "10.0.0.1",
                                                                                             NULL};
    static const struct {
        const char *bound;
        enum p2p_switch mdns, port_mapping;
        const char *const *peers;
        const char *notes;
    } cases[] = {{"10.0.0.9", P2P_AUTO, P2P_AUTO, NULL, "start --mdns;"},
                 {"10.0.0.9", P2P_AUTO, P2P_AUTO, local, ""},
                 {"10.0.0.9", P2P_AUTO, P2P_AUTO, mixed, "start --mdns;"},
                 {"10.0.0.9", P2P_OFF, P2P_AUTO, NULL, ""},
                 {"203.0.113.9", P2P_AUTO, P2P_AUTO, NULL, ""},
                 {"fd00::9", P2P_AUTO, P2P_AUTO, NULL, ""},
                 {"203.0.113.9", P2P_OFF, P2P_ON, NULL, "start --map-always;"},
                 {"203.0.113.9", P2P_ON, P2P_ON, local, "start --mdns --map-always;"}};
    (void)unused;
    assert_null(p2p->lan);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.static_peers = cases[i].peers;
        open_lan(cases[i].bound, cases[i].mdns, cases[i].port_mapping);
        assert_notes(cases[i].notes);
    }
    assert_has(mock.arguments, "dsdn-lan --listen 203.0.113.9:9 --genesis %s --key %s --network test ",
               hex_of(options.genesis), hex_of(key(OWN)));
    close_p2p();
    assert_notes("stop;");
    options.genesis[0] = 0;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    assert_notes("");
}

static void the_router_is_opened_only_after_a_link_to_the_internet(void **unused)
{
    (void)unused;
    open_lan("10.0.0.9", P2P_AUTO, P2P_AUTO);
    link_with("203.0.113.1", false);
    lan_tick(200);
    link_with("10.0.0.1", true);
    lan_tick(200);
    assert_notes("start --mdns;");
    link_with("203.0.113.1", true);
    p2p->options.address = "203.0.113.9";
    lan_tick(200);
    assert_notes("");
    p2p->options.address = NULL;
    mock.peer.id = 0;
    lan_tick(200);
    assert_notes("stop;start --mdns --map;");
    p2p->options.port_mapping = P2P_OFF;
    lan_tick(200);
    assert_notes("stop;start --mdns;");
}

static void only_hints_that_were_asked_for_are_taken(void **unused)
{
    const struct lan_hint peer = {LAN_PEER, ip("10.0.0.1"), .genesis = {1}},
                          mapped = {LAN_MAPPED, ip("203.0.113.1"), .by_upnp = true};
    (void)unused;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    hint(mapped);
    hint((struct lan_hint){LAN_PEER, ip("10.0.0.2"), .genesis = {2}});
    hint((struct lan_hint){LAN_PEER, ip("127.0.0.1"), .genesis = {1}});
    hint(peer);
    assert_notes("start --mdns;nearby 10.0.0.1:9;");
    open_lan("10.0.0.9", P2P_OFF, P2P_ON);
    hint(peer);
    hint(mapped);
    hint(mapped);
    assert_notes("start --map-always;mapped 203.0.113.1:9;");
    assert_int_equal(count_in(said, "the router maps 203.0.113.1:9 to the peer port (UPnP)"), 1);
    for (uint16_t port = 1; port <= 8; port++)
        hint((struct lan_hint){LAN_MAPPED, {{[10] = 0xff, 0xff, 203, 0, 113, 2}, port}, .by_upnp = false});
    assert_int_equal(count_in(given.notes, "mapped"), 7);
}

static void a_problem_is_logged_once_and_ends_the_mapping(void **unused)
{
    const struct lan_hint refused = {LAN_PROBLEM, .problem = LAN_REFUSED},
                          no_lan = {LAN_PROBLEM, .problem = LAN_NO_LAN};
    (void)unused;
    open_lan("10.0.0.9", P2P_AUTO, P2P_ON);
    for (int round = 1; round <= 2; round++) {
        given.notes[0] = 0;
        hint((struct lan_hint){LAN_MAPPED, ip("203.0.113.1"), .by_upnp = false});
        hint(no_lan);
        assert_notes("mapped 203.0.113.1:9;");
        hint(refused);
        hint(refused);
        assert_notes("mapped none;");
        assert_int_equal(count_in(said, "\"warn\",\"component\":\"peers\",\"message\":\"no port mapping: "),
                         round);
        assert_int_equal(count_in(said, "\"info\",\"component\":\"peers\",\"message\":\"no mDNS: "), 1);
    }
    hint((struct lan_hint){LAN_PROBLEM, .problem = LAN_UNCONFINED});
    assert_has(said, "'warn','component':'peers','message':'no mDNS or port mapping: ");
}

static void assert_restarts_after(uint64_t pause_ms)
{
    given.notes[0] = 0;
    mock.child_has_ended = true;
    lan_tick(0);
    lan_tick(pause_ms - 1);
    assert_notes("stop;");
    lan_tick(1);
    assert_notes("start --mdns;");
}

static void a_child_that_ends_is_restarted_ever_more_slowly(void **unused)
{
    (void)unused;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    mock.child_status = SIGKILL;
    for (uint64_t pause_ms = 1000; pause_ms < 300000; pause_ms *= 2) assert_restarts_after(pause_ms);
    assert_has(said, "dsdn-lan has ended with signal 9; mDNS and port mapping start again in 4 s");
    assert_restarts_after(300000);
    pass(599999);
    assert_restarts_after(300000);
    assert_int_equal(count_in(said, "\"warn\""), 10);
    pass(600000);
    assert_restarts_after(1000);

    fail_call(1, DSDN_E_IO);
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    lan_tick(999);
    assert_notes("start --mdns;");
    fail_call(1, DSDN_E_NOT_FOUND);
    lan_tick(1);
    assert_false(uv_is_active((uv_handle_t *)given.lan_timer));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_child_runs_only_for_what_is_needed),
        TEST(the_router_is_opened_only_after_a_link_to_the_internet),
        TEST(only_hints_that_were_asked_for_are_taken),
        TEST(a_problem_is_logged_once_and_ends_the_mapping),
        TEST(a_child_that_ends_is_restarted_ever_more_slowly),
    };
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* When a node dials, and the limits of a link.  The linker replaces the peer layer, DNS and the clocks. */
#include "net/clock.h"
#include "net/link/dns.h"
#include "products/phantom/node/histogram.h"
#include "products/phantom/node/packets.h"
#include "products/phantom/node/peers.h"
#include "services/host/p2p/p2p.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t seat[32] = {1};
static const char address[] = "127.0.0.1:9";

static struct test {
    struct phantom_peers *peers;
    struct p2p_options p2p;
    const struct swarm_protocol *protocol;
    struct swarm_peer links[PHANTOM_PEERS_MAX + 1];
    void *states[PHANTOM_PEERS_MAX + 1];
    struct dns_options lookup;
    struct ip_port dialled;
    uint64_t now_ms, work_ns, sent;
    uint32_t dials, lookups, received, bans, up;
    enum bye_reason bye;
    bool key_expected, congested;
} t;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.now_ms;
}

INSTEAD(uint64_t, phantom_clock_ns, (void))
{
    return t.work_ns;
}

INSTEAD(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR))
{
    static struct p2p layer;
    (void)lines, (void)why;
    assert_memory_equal(o->genesis, seat, 32);
    t.p2p = *o;
    *p = &layer;
    return DSDN_OK;
}

INSTEAD(int, p2p_watch, (struct p2p * p, uv_loop_t *loop, ERROR))
{
    return (void)p, (void)loop, (void)why, DSDN_OK;
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t wait_ms))
{
    t.protocol->tick(t.peers);
    return (void)p, (void)wait_ms, false;
}

INSTEAD(void, p2p_close, (struct p2p * p))
{
    (void)p;
    for (size_t i = 0; i <= PHANTOM_PEERS_MAX; i++) t.protocol->down(t.peers, &t.links[i]);
}

INSTEAD(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR))
{
    if (self == t.peers) t.protocol = protocol;
    return (void)s, (void)why, DSDN_OK;
}

INSTEAD(void *, swarm_state, (const struct swarm_peer *peer, const struct swarm_protocol *protocol))
{
    return (void)protocol, (void *)&t.states[peer - t.links];
}

INSTEAD(struct swarm_peer *, swarm_find, (const struct swarm *s, const uint8_t key[32]))
{
    return (void)s, t.states[0] && dsdn_equal32(key, seat) ? t.links : NULL;
}

INSTEAD(bool, swarm_dial, (struct swarm * s, const struct ip_port *to, const uint8_t *key))
{
    t.dials++;
    t.dialled = *to;
    t.key_expected = key != NULL;
    return (void)s, true;
}

INSTEAD(bool, swarm_send, (struct swarm_peer * peer, uint8_t kind, struct dsdn_view body))
{
    assert_true(peer == t.links && kind == 200);
    if (!t.congested) t.sent += body.len;
    return !t.congested;
}

INSTEAD(void, swarm_disconnect, (struct swarm_peer * peer, enum bye_reason reason, const char *text))
{
    (void)peer, (void)text;
    t.bye = reason;
}

INSTEAD(void, swarm_ban, (struct swarm_peer * peer, const char *why))
{
    (void)peer, (void)why;
    t.bans++;
}

INSTEAD(int, dns_start, (const struct dns_options *options, struct dns_lookup **lookup, ERROR))
{
    assert_string_equal(options->name, "seat.invalid");
    t.lookup = *options;
    t.lookups++;
    *lookup = (struct dns_lookup *)&t.lookup;
    return (void)why, DSDN_OK;
}

INSTEAD(void, dns_cancel, (struct dns_lookup * lookup))
{
    (void)lookup;
    t.lookups--;
}

static bool is_seat(void *self, const uint8_t key[32])
{
    return (void)self, dsdn_equal32(key, seat);
}

static void changed(void *self, uint32_t peer, bool up)
{
    (void)self, (void)peer;
    t.up = up ? t.up + 1 : t.up - 1;
}

/* Each message takes a second.  Its byte says whether it is valid. */
static bool received(void *self, uint32_t peer, uint8_t shard, struct dsdn_view message)
{
    (void)self, (void)peer, (void)shard;
    t.received++;
    t.work_ns += 1000000000;
    return message.bytes[0];
}

static int begin(void **state)
{
    static struct checkpoint_exchange exchange;
    static struct dsdn_lines lines;
    const struct phantom_peers_options options = {.lines = &lines,
                                                  .network = seat,
                                                  .exchange = &exchange,
                                                  .is_seat = is_seat,
                                                  .changed = changed,
                                                  .received = received};
    (void)state;
    lines = logged_lines();
    t = (struct test){.now_ms = 1000000, .links[0].key = {1}};
    return phantom_peers_open(&options, &t.peers, NULL);
}

static int end(void **state)
{
    (void)state;
    phantom_peers_close(t.peers);
    return t.up || t.lookups;
}

static uint32_t dials_after(uint64_t ms)
{
    t.now_ms += ms;
    t.dials = 0;
    (void)phantom_peers_turn(t.peers);
    return t.dials;
}

static void dials_again_after(uint64_t ms)
{
    t.now_ms += ms - 1;
    phantom_peers_want(t.peers, address, seat);
    assert_int_equal(dials_after(0), 0);
    assert_int_equal(dials_after(1), 1);
}

static void link_ends(enum bye_reason reason, bool was_up)
{
    if (was_up) t.protocol->down(t.peers, t.links), t.states[0] = NULL;
    t.protocol->ended(
        t.peers, &(struct swarm_end){
                     .key = {1}, .address = t.dialled, .outbound = true, .was_up = was_up, .reason = reason});
}

static void the_wait_before_a_dial_depends_on_how_the_last_one_ended(void **state)
{
    static const uint64_t waits_ms[] = {200, 400, 800, 1600, 3200, 6400, 10000, 10000};
    static const struct {
        enum bye_reason reason;
        bool was_up;
        uint64_t wait_ms;
    } ends[] = {{BYE_ROLE_NOT_NEEDED, true, 200},
                {BYE_TOO_MANY_PEERS, true, 30000},
                {BYE_DUPLICATE, true, 3000},
                {BYE_DUPLICATE, false, 3000},
                {BYE_TOO_MANY_PEERS, false, 200}};
    (void)state;
    phantom_peers_want(t.peers, address, seat);
    assert_true(dials_after(0) == 1 && t.key_expected);
    dials_again_after(20000);
    for (size_t i = 0; i < sizeof waits_ms / sizeof *waits_ms; i++) {
        link_ends(BYE_TOO_MANY_PEERS, false);
        assert_int_equal(logged("cannot reach 127.0.0.1:9"), i == 4);
        dials_again_after(waits_ms[i]);
    }
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        if (ends[i].was_up) t.protocol->up(t.peers, t.links);
        link_ends(ends[i].reason, ends[i].was_up);
        dials_again_after(ends[i].wait_ms);
    }
}

static void an_address_whose_node_has_dialled_in_is_dialled_only_once(void **state)
{
    (void)state;
    t.protocol->up(t.peers, t.links);
    phantom_peers_want(t.peers, address, NULL);
    assert_true(dials_after(0) == 1 && !t.key_expected);
    link_ends(BYE_DUPLICATE, false);
    assert_int_equal(dials_after(29999) + dials_after(60000), 0);
    assert_int_not_equal(t.bye, BYE_ROLE_NOT_NEEDED);
}

static void the_addresses_of_a_name_take_turns(void **state)
{
    struct ip_port found[3];
    (void)state;
    assert_true(ip_parse("127.0.0.1", 1, &found[0]) && ip_parse("127.0.0.2", 1, &found[1]) &&
                ip_parse("0.0.0.0", 1, &found[2]));
    for (size_t i = 0; i < 5; i++) {
        for (int turn = 0; turn < 2; turn++) {
            phantom_peers_want(t.peers, "seat.invalid", seat);
            dials_after(20000);
        }
        assert_int_equal(t.lookups--, 1);
        t.lookup.done(t.lookup.self, found, i ? 3 : 0, i ? NULL : "no such name");
        assert_int_equal(t.dials, i != 0 && i != 2);
        if (!t.dials) continue;
        assert_true(t.dialled.port == 45841 && t.dialled.ip[15] == found[i % 3].ip[15]);
        link_ends(BYE_TOO_MANY_PEERS, false);
    }
    dials_after(3200);
    assert_int_equal(t.lookups, 1); /* closing cancels it */
}

static enum peer_role role_of(uint8_t key)
{
    struct standing standing = {.role = ROLE_NONE};
    assert_true(t.p2p.standing(t.p2p.self, (uint8_t[32]){key}, &standing));
    return standing.role;
}

static void a_node_dials_128_nodes_and_accepts_128(void **state)
{
    (void)state;
    phantom_peers_want(t.peers, "not an address", NULL);
    for (uint8_t key = 1; key <= 129; key++) phantom_peers_want(t.peers, address, (uint8_t[32]){key});
    assert_int_equal(dials_after(29999), 128);
    assert_true(role_of(1) == ROLE_VALIDATOR && role_of(2) == ROLE_NONE);
    t.now_ms++;
    assert_int_equal(role_of(1), ROLE_STORAGE);
    phantom_peers_want(t.peers, address, NULL);
    assert_int_equal(dials_after(20000), 1);
    for (size_t i = 0; i <= 256; i++) t.protocol->up(t.peers, &t.links[i]);
    assert_true(t.p2p.inbound_max == 128 && t.up == 256 && t.bye == BYE_TOO_MANY_PEERS);
}

static bool is_heard(bool valid, size_t len, uint32_t request)
{
    const uint8_t packet[7] = {0, 1, 0, 0, 0, valid};
    t.received = 0;
    t.protocol->message(t.peers, t.links, &(struct swarm_message){.request = request, .body = {packet, len}});
    return t.received;
}

static void a_stranger_may_waste_two_seconds_even_over_several_links(void **state)
{
    (void)state;
    t.links[0].standing.role = ROLE_NONE;
    assert_false(is_heard(true, 6, 0));
    t.protocol->up(t.peers, t.links);
    for (int i = 0; i < 6; i++) assert_true(is_heard(i < 3, 6, 0));
    link_ends(BYE_DUPLICATE, true);
    t.protocol->up(t.peers, t.links);
    t.now_ms += 49999;
    assert_false(is_heard(true, 6, 0));
    t.now_ms++;
    assert_true(is_heard(false, 6, 0));
    t.links[0].standing.role = ROLE_STORAGE;
    assert_true(is_heard(true, 6, 0) && t.bans == 0);
    assert_true(is_heard(true, 7, 0) && t.bans == 1);
    assert_true(is_heard(true, 6, 1) && t.bans == 2);
}

static void a_peer_gets_125_packets_and_1900_kib_a_second(void **state)
{
    static const uint8_t bytes[(256 << 10) - PHANTOM_PACKET_HEAD_LEN];
    (void)state;
    t.protocol->up(t.peers, t.links);
    for (uint64_t i = 0; i < 9; i++) {
        phantom_peers_send(t.peers, 0, 0, (struct dsdn_view){bytes, sizeof bytes});
        t.congested = i == 0;
        dials_after(i < 8 ? 7 : 134 - 7 * 8); /* after a burst of 2 MiB, 256 KiB take 135 ms */
        assert_int_equal(t.sent, i << 18);
        t.congested = false;
        dials_after(1);
        assert_int_equal(t.sent, (i + 1) << 18);
    }
}

static void only_its_own_dial_counts_as_the_failure_of_an_address(void **state)
{
    (void)state;
    t.protocol->up(t.peers, t.links);
    assert_true(phantom_peers_is_up(t.peers, 0) && !phantom_peers_is_up(t.peers, 1));
    phantom_peers_want(t.peers, address, NULL);
    assert_int_equal(dials_after(0), 1);
    t.protocol->ended(t.peers, &(struct swarm_end){.address = t.dialled, .reason = BYE_TOO_MANY_PEERS});
    t.protocol->ended(t.peers, &(struct swarm_end){.outbound = true, .reason = BYE_TOO_MANY_PEERS});
    assert_int_equal(dials_after(1000), 0);
    link_ends(BYE_TOO_MANY_PEERS, false);
    assert_int_equal(dials_after(200), 1);
}

static void a_lookup_that_is_under_way_keeps_its_place(void **state)
{
    (void)state;
    phantom_peers_want(t.peers, "seat.invalid", NULL);
    assert_int_equal(dials_after(0) + dials_after(30000), 0);
    for (uint8_t key = 1; key <= 128; key++) phantom_peers_want(t.peers, address, (uint8_t[32]){key});
    assert_int_equal(dials_after(0), 127);
}

static void a_join_address_learns_its_key_only_from_its_own_dial(void **state)
{
    (void)state;
    phantom_peers_want(t.peers, address, NULL);
    assert_int_equal(dials_after(0), 1);
    for (size_t i = 0; i < 3; i++) {
        t.links[i] = (struct swarm_peer){.key = {1}, .outbound = i != 0, .address = t.dialled};
        if (i == 1) t.links[i].address.port++;
        t.protocol->up(t.peers, &t.links[i]);
        assert_int_equal(role_of(1), i == 2 ? ROLE_VALIDATOR : ROLE_STORAGE);
    }
}

static void the_end_of_a_link_delays_no_other_seat(void **state)
{
    (void)state;
    phantom_peers_want(t.peers, address, (uint8_t[32]){2});
    link_ends(BYE_DUPLICATE, true);
    link_ends(BYE_TOO_MANY_PEERS, true);
    t.protocol->up(t.peers, t.links);
    assert_int_equal(dials_after(0), 1);
    phantom_peers_want(t.peers, "127.0.0.2", (uint8_t[32]){2}); /* it has moved */
    assert_true(dials_after(0) == 1 && t.dialled.port == 45841);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_wait_before_a_dial_depends_on_how_the_last_one_ended),
        TEST(an_address_whose_node_has_dialled_in_is_dialled_only_once),
        TEST(the_addresses_of_a_name_take_turns),
        TEST(a_node_dials_128_nodes_and_accepts_128),
        TEST(a_stranger_may_waste_two_seconds_even_over_several_links),
        TEST(a_peer_gets_125_packets_and_1900_kib_a_second),
        TEST(only_its_own_dial_counts_as_the_failure_of_an_address),
        TEST(a_lookup_that_is_under_way_keeps_its_place),
        TEST(a_join_address_learns_its_key_only_from_its_own_dial),
        TEST(the_end_of_a_link_delays_no_other_seat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Dial-backs, reservations and calls, message by message (docs/formats/relays.md,
 * docs/reference/reachability.md). */
#include "adapters/p2p/punching.h"
#include "adapters/p2p/reach_private.h"
#include "tests/support/peer_wire.h"

static const struct ip_port own = {.ip = {[10] = 0xff, 0xff, 11, 0, 0, 1}, .port = P2P_PORT};
static struct reach *reach;
static const struct reach_status *status;
static struct punching punching;
static uint32_t calls, punches, changes, lacks;

static bool is_registered(void *self, const uint8_t key[32])
{
    (void)self, (void)key;
    return true;
}

static void on_changed(void *self, const struct reach_status *now)
{
    (void)self, (void)now;
    changes++;
}

static void on_called(void *self, const struct peer_relay *relay, const uint8_t token[32],
                      const struct ip_port *caller)
{
    (void)self;
    calls += !memcmp(relay, status->relays, sizeof *relay) && token[31] == 7 && ip_equal(caller, &own);
}

static void on_punch(void *self, const struct ip_port *relay, const uint8_t token[16],
                     const struct ip_port *caller)
{
    (void)self;
    punches += ip_equal(relay, &status->relays[0].address) && token[15] == 7 && ip_equal(caller, &own);
}

static void on_lacks(void *self)
{
    (void)self;
    lacks++;
}

static void on_tick(void *self)
{
    (void)self;
}

static int set_up(void **state)
{
    (void)state;
    wire_open(NULL);
    reach = NULL;
    calls = punches = changes = lacks = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    reach_close(reach);
    wire_close();
    return 0;
}

/* The first check asks the peers that are up by now. */
static void start(bool tests_relays)
{
    const struct reach_options options = {.tests_relays = tests_relays,
                                          .is_registered = is_registered,
                                          .changed = on_changed,
                                          .called = on_called,
                                          .lacks_relay = on_lacks};
    assert_int_equal(reach_open(wire.swarm, &options, &reach, NULL), 0);
    status = reach_status(reach);
    punching = (struct punching){.swarm = wire.swarm, .reach = reach, .called = on_punch, .tick = on_tick};
    assert_int_equal(swarm_add(wire.swarm, &punching_protocol, &punching, NULL), 0);
    wire_tick();
}

static void testify(struct far *far, uint16_t port, bool reached)
{
    const struct sent *request = far_next(far, KIND_DIAL_BACK);
    assert_body(request, BODY(U16(port)));
    far_answer(far, request, SWARM_OK, BODY(U8(reached), BYTES(own.ip, 16), U16(port)));
    wire_tick();
}

static struct far *start_with_witness(bool reached, bool tests_relays)
{
    struct far *far = far_dialled();
    start(tests_relays);
    testify(far, P2P_PORT, reached);
    return far;
}

static void respond(struct far *far, uint8_t kind, enum swarm_status result)
{
    far_answer(far, far_next(far, kind), result, NO_BODY);
    wire_tick();
}

static void map_to(uint16_t port)
{
    struct ip_port mapped = own;
    mapped.port = port;
    reach_mapped(reach, &mapped);
}

/* ---- checks ---- */

static void half_of_the_answers_decide(void **state)
{
    static const char *const cases[][2] = {
        {"10-", "direct"}, {"100", "unreachable"}, {"011", "direct"}, {"-0-", "unreachable"}};
    struct far *fars[] = {far_stranger(), far_stranger(), far_stranger()};
    (void)state;
    start(false);
    for (size_t i = 0; i < COUNT(cases); i++) {
        for (int k = 0; k < 3; k++)
            if (cases[i][0][k] == '-')
                respond(fars[k], KIND_DIAL_BACK, SWARM_OK);
            else
                testify(fars[k], P2P_PORT, cases[i][0][k] == '1');
        assert_string_equal(reach_state_name(status->state), cases[i][1]);
        assert_true(changes == i + 1 && status->checks == i + 1 &&
                    status->checked_ms == WIRE_EPOCH_MS + wire.now_ms);
        assert_due_in(fars[0], KIND_DIAL_BACK, 300000);
    }
}

static void witnesses_listen_elsewhere_and_are_no_strangers(void **state)
{
    struct far *client = far_new(NULL);
    (void)state;
    client->hello.port = 0;
    struct far *fars[] = {far_dialled(), far_accept(far_with_role(NULL, ROLE_STORAGE)), far_stranger(),
                          far_dial(client), far_dial(far_new("11.0.0.1:9"))};
    start(false);
    for (size_t i = 0; i < COUNT(fars); i++) assert_int_equal(far_count(fars[i], KIND_DIAL_BACK), i < 2);
}

static void witnesses_are_of_different_groups(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++) far_dial(far_new("12.0.0.1"));
    struct far *a = far_dialled(), *b = far_dialled();
    start(false);
    assert_true(far_next(a, KIND_DIAL_BACK) && far_next(b, KIND_DIAL_BACK));
}

static void an_unanswered_check_is_repeated_ever_later(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    start(false);
    for (int round = 0; round < 2; round++) {
        for (uint64_t ms = 2000; ms < 60000; ms = 2 * ms + 2000) {
            respond(far, KIND_DIAL_BACK, SWARM_BUSY);
            assert_int_equal(status->state, round ? REACH_DIRECT : REACH_UNKNOWN);
            assert_due_in(far, KIND_DIAL_BACK, ms);
        }
        testify(far, P2P_PORT, true);
        reach_check(reach);
        assert_due_in(far, KIND_DIAL_BACK, 2000);
    }
}

static void a_mapping_that_changes_during_a_check_gets_its_own(void **state)
{
    struct far *far = start_with_witness(true, false);
    (void)state;
    map_to(1);
    wire_pass(2000);
    map_to(2);
    testify(far, 1, false);
    testify(far, 2, false);
    testify(far, P2P_PORT, true);
    map_to(2);
    assert_due_in(far, KIND_DIAL_BACK, 300000);
    testify(far, 2, true);
    assert_int_equal(status->state, REACH_MAPPED);
}

/* ---- our reservations ---- */

static void a_reservation_is_retried_and_renewed(void **state)
{
    struct far *far = start_with_witness(false, false);
    (void)state;
    assert_int_equal(status->state, REACH_UNKNOWN);
    for (uint64_t ms = 1000; ms <= 64000; ms *= 2) {
        respond(far, KIND_RESERVE, SWARM_REFUSED);
        assert_string_equal(status->why, "no peer has agreed to relay");
        assert_due_in(far, KIND_RESERVE, ms < 60000 ? ms : 60000);
    }
    respond(far, KIND_RESERVE, SWARM_OK);
    assert_true(status->state == REACH_RELAYED && !status->why && lacks == 4 && far->peer->useful_ms);
    assert_due_in(far, KIND_RESERVE, 20000);
    respond(far, KIND_RESERVE, SWARM_REFUSED);
    assert_int_equal(status->relay_cnt, 0);
    assert_due_in(far, KIND_RESERVE, 1000);
    respond(far, KIND_RESERVE, SWARM_BUSY);
    assert_due_in(far, KIND_RESERVE, 60000);
    assert_true(far_next(far, KIND_RESERVE) && !wire_next_dial());
}

static void relays_are_chosen_by_role_and_then_by_distance(void **state)
{
    struct far *fars[] = {far_dialled(), far_dial(far_with_role(NULL, ROLE_VALIDATOR)),
                          far_dial(far_with_role(NULL, ROLE_STORAGE)),
                          far_dial(far_with_role(NULL, ROLE_STORAGE))};
    (void)state;
    fars[2]->peer->rtt_ms = 90;
    fars[3]->peer->rtt_ms = 80;
    start(false);
    for (size_t i = 0; i < COUNT(fars); i++)
        for (const struct sent *m; (m = far_next(fars[i], KIND_DIAL_BACK));)
            far_answer(fars[i], m, SWARM_OK, BODY(U8(0), ADDRESS(own)));
    wire_tick();
    for (size_t i = COUNT(fars); i--;) respond(fars[i], KIND_RESERVE, SWARM_BUSY);
}

static void a_relay_is_given_up_after_three_failed_calls(void **state)
{
    struct far *far = start_with_witness(false, true);
    (void)state;
    respond(far, KIND_RESERVE, SWARM_OK);
    for (int i = 0; i < 3; i++) {
        struct far *probe = wire_next_dial();
        assert_true(probe && ip_equal(&probe->address, &far->address) && status->relay_cnt == 1);
        far_hang_up(probe);
        wire_pass(4999);
        assert_null(wire_next_dial());
        wire_pass(1);
    }
    const struct sent *notice = far_next(far, KIND_RESERVE);
    assert_true(notice && !notice->request && !status->relay_cnt);
    assert_due_in(far, KIND_RESERVE, 55000);
    assert_non_null(far_next(far, KIND_RESERVE));
}

static void calls_of_a_relay_are_checked_and_limited(void **state)
{
    struct far *relay = start_with_witness(false, false), *other = far_stranger();
    (void)state;
    respond(relay, KIND_RESERVE, SWARM_OK);
    far_tell(other, KIND_PUNCH, BODY(FILL(7, 16), ADDRESS(own)));
    far_tell(relay, KIND_PUNCH, BODY(FILL(7, 33)));
    assert_status(far_ask(relay, KIND_PUNCH, BODY(FILL(7, 16), ADDRESS(own))), SWARM_REFUSED);
    assert_status(far_ask(relay, KIND_CIRCUIT, BODY(FILL(7, 32), ADDRESS(own))), SWARM_REFUSED);
    assert_status(far_ask(other, KIND_DIAL_BACK, BODY(U16(9))), SWARM_REFUSED);
    assert_status(far_ask(other, KIND_RESERVE, NO_BODY), SWARM_REFUSED);
    assert_true(!calls && !punches);
    for (uint32_t second = 0; second < 2; second++, wire_pass(1000)) {
        for (int i = 0; i < 101; i++) {
            far_tell(relay, KIND_PUNCH, BODY(FILL(7, 16), ADDRESS(own)));
            far_tell(relay, KIND_CIRCUIT, BODY(FILL(7, 32), ADDRESS(own), U8(0)));
        }
        assert_true(calls == 100 + 100 * second && punches == 16 + 4 * second);
    }
    far_tell(relay, KIND_CIRCUIT, BODY(FILL(7, 49)));
    assert_int_equal(far_bye(relay), BYE_MALFORMED);
}

/* ---- for others ---- */

static void a_reservation_lasts_a_minute(void **state)
{
    static const uint8_t token[16] = {1, [15] = 2};
    struct far *far = start_with_witness(true, false);
    (void)state;
    assert_response(far_ask(far, KIND_RESERVE, NO_BODY), SWARM_OK, NO_BODY);
    wire_pass(59999);
    assert_true(punching_call(&punching, far->key, token, &own) && status->reservation_cnt == 1);
    assert_body(far_next(far, KIND_PUNCH), BODY(BYTES(token, 16), ADDRESS(own)));
    wire_pass(1);
    assert_false(punching_call(&punching, far->key, token, &own) || status->reservation_cnt);
}

static void a_dial_back_reports_whether_the_key_answered(void **state)
{
    struct far *far = far_stranger();
    (void)state;
    start(false);
    assert_status(far_ask(far, KIND_DIAL_BACK, BODY(U8(9))), SWARM_REFUSED);
    assert_status(far_ask(far, KIND_DIAL_BACK, BODY(U16(0))), SWARM_REFUSED);
    assert_status(far_ask(far_accept(far_new("::")), KIND_DIAL_BACK, BODY(U16(9))), SWARM_REFUSED);
    for (uint32_t i = 0; i < 2; i++) assert_null(far_ask(far, KIND_DIAL_BACK, BODY(U16(8 + i))));
    for (uint32_t i = 0; i < 2; i++) {
        struct far *probe = wire_next_dial();
        probe->key[31] ^= !i;
        far_pick_up(probe);
        assert_response(far_response(far, far->request - 1 + i), SWARM_OK,
                        BODY(U8(i), BYTES(far->address.ip, 16), U16(8 + i)));
    }
}

static void strangers_share_sixteen_places_and_four_dial_backs_a_second(void **state)
{
    (void)state;
    start(false);
    for (int i = 0; i < 16; i++) assert_null(far_ask(far_stranger(), KIND_DIAL_BACK, BODY(U16(9))));
    assert_null(far_ask(far_accept(far_with_role(NULL, ROLE_STORAGE)), KIND_DIAL_BACK, BODY(U16(9))));
    wire_pass(1000);
    assert_status(far_ask(far_stranger(), KIND_DIAL_BACK, BODY(U16(9))), SWARM_BUSY);
    for (struct far *probe; (probe = wire_next_dial());) far_hang_up(probe);
    for (int i = 0; i < 5; i++)
        assert_int_equal(has_status(far_ask(far_stranger(), KIND_DIAL_BACK, BODY(U16(9))), SWARM_BUSY),
                         i == 4);
}

static void the_address_comes_from_the_first_witness_that_reached_us(void **state)
{
    static const struct {
        const char *reached;
        uint8_t network, port;
    } cases[] = {{"000", 11, 1}, {"011", 11, 2}, {"021", 11, 3}, {"111", 10, 0}};
    struct far *fars[] = {far_stranger(), far_stranger(), far_stranger()};
    (void)state;
    start(false);
    for (size_t i = 0; i < COUNT(cases); i++, wire_pass(2000)) {
        struct ip_port seen = own;
        seen.ip[12] = cases[i].network;
        for (size_t k = 0; k < 3; k++)
            far_answer(fars[k], far_next(fars[k], KIND_DIAL_BACK), SWARM_OK,
                       BODY(U8(cases[i].reached[k] & 3), BYTES(seen.ip, 16), U16(k + 1)));
        assert_int_equal(status->address.port, cases[i].port);
        reach_check(reach);
    }
}

static void a_new_link_causes_a_check_only_if_it_can_add_something(void **state)
{
    static const struct {
        int witnesses;
        bool outbound;
        enum peer_role role;
        const char *seen;
        bool checked;
    } cases[] = {{3, true, ROLE_NONE, "11.0.0.1", false},    {3, true, ROLE_NONE, "11.0.0.2", true},
                 {3, true, ROLE_NONE, "9.0.0.0", true},      {3, false, ROLE_NONE, "11.0.0.2", false},
                 {3, true, ROLE_NONE, "2001:db8::1", false}, {2, true, ROLE_NONE, "11.0.0.1", true},
                 {2, false, ROLE_NONE, "11.0.0.1", false},   {2, false, ROLE_STORAGE, "11.0.0.1", true}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint32_t asked = 0;
        for (int k = 0; k < cases[i].witnesses; k++) far_dialled();
        start(false);
        for (struct far *far = wire.fars; far; far = far->next) testify(far, P2P_PORT, true);
        struct far *added = cases[i].role ? far_with_role(NULL, cases[i].role) : far_new(NULL);
        assert_true(ip_parse(cases[i].seen, 1, &added->hello.seen));
        (cases[i].outbound ? far_dial : far_accept)(added);
        wire_pass(2000);
        for (struct far *far = wire.fars; far; far = far->next) asked += far_count(far, KIND_DIAL_BACK);
        if ((asked != 0) != cases[i].checked) fail_msg("case %zu", i);
        assert_false(tear_down(state) || set_up(state));
    }
}

static void a_punch_counts_until_the_address_changes(void **state)
{
    struct far *far = start_with_witness(false, false);
    struct ip_port seen = own;
    (void)state;
    respond(far, KIND_RESERVE, SWARM_OK);
    reach_punched(reach);
    for (int moved = 0; moved < 2; moved++, seen.ip[15]++) {
        reach_check(reach);
        wire_pass(2000);
        far_answer(far, far_next(far, KIND_DIAL_BACK), SWARM_OK, BODY(U8(0), ADDRESS(seen)));
        wire_tick();
        assert_string_equal(reach_state_name(status->state), moved ? "relayed" : "punched");
    }
}

static void a_mapping_to_the_same_port_needs_one_check_and_allows_relaying(void **state)
{
    struct far *far = start_with_witness(true, false);
    (void)state;
    map_to(P2P_PORT);
    for (int reached = 1; reached >= 0; reached--, reach_check(reach)) {
        wire_pass(2000);
        testify(far, P2P_PORT, reached);
        assert_int_equal(status->state, reached ? REACH_MAPPED : REACH_UNREACHABLE);
        assert_status(far_ask(far, KIND_RESERVE, NO_BODY), reached ? SWARM_OK : SWARM_REFUSED);
        assert_int_equal(reach_reserved(reach, far->key) != NULL, reached);
    }
}

static void the_second_relay_is_of_another_group(void **state)
{
    (void)state;
    struct far *first = start_with_witness(false, false);
    struct far *same = far_knock(far_new("20.1.0.2")), *other = far_knock(far_new(NULL));
    respond(first, KIND_RESERVE, SWARM_OK);
    same->peer->outbound = other->peer->outbound = true;
    far_greet(same);
    far_greet(other);
    wire_pass(1000);
    wire_tick();
    assert_true(far_next(other, KIND_RESERVE) && !far_next(same, KIND_RESERVE));
}

static void a_dial_back_is_answered_to_its_own_asker(void **state)
{
    (void)state;
    struct far *first = far_accept(far_new("12.0.0.1")), *second = far_accept(far_new("12.0.0.1"));
    start(false);
    far_tell(first, KIND_DIAL_BACK, BODY(U16(9)));
    assert_true(!wire_next_dial() && far_is_up(first));
    assert_false(far_ask(first, KIND_DIAL_BACK, BODY(U16(9))) ||
                 far_ask(second, KIND_DIAL_BACK, BODY(U16(9))));
    far_hang_up(first);
    far_hang_up(wire_next_dial());
    assert_null(far_response(second, 1));
    far_hang_up(wire_next_dial());
    assert_response(far_response(second, 1), SWARM_OK, BODY(U8(0), BYTES(second->address.ip, 16), U16(9)));
}

static void unanswered_checks_end_up_five_minutes_apart(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    start(false);
    for (uint64_t i = 1; i <= 8; i++) {
        respond(far, KIND_DIAL_BACK, SWARM_REFUSED);
        assert_due_in(far, KIND_DIAL_BACK, i < 8 ? (UINT64_C(2000) << i) - 2000 : 300000);
    }
    assert_non_null(far_next(far, KIND_DIAL_BACK));
}

static void a_relay_that_drops_calls_again_waits_ten_minutes(void **state)
{
    (void)state;
    struct far *relay = start_with_witness(false, true);
    for (int round = 0; round < 2; round++) {
        respond(relay, KIND_RESERVE, SWARM_OK);
        for (int i = 0; i < (round ? 1 : 3); i++) {
            if (i) wire_pass(5000);
            far_hang_up(wire_next_dial());
        }
        far_count(relay, KIND_RESERVE);
        assert_due_in(relay, KIND_RESERVE, round ? 600000u : 60000u);
    }
    assert_non_null(far_next(relay, KIND_RESERVE));
}

static void a_link_that_takes_no_request_does_not_hold_up_a_check(void **state)
{
    (void)state;
    struct far *full = far_dialled();
    full->mute = true;
    while (swarm_request(full->peer, KIND_PING, NO_BODY, 9000, 0)) continue;
    struct far *far = start_with_witness(false, false);
    wire_tick();
    respond(far, KIND_RESERVE, SWARM_REFUSED);
    assert_int_equal(status->state, REACH_UNREACHABLE);
}

static void a_dial_back_ignores_the_ends_of_other_links_to_its_address(void **state)
{
    struct swarm_end ends[] = {{.outbound = false},
                               {.outbound = true, .was_up = true},
                               {.outbound = true, .by_peer = true},
                               {.outbound = true, .reason = BYE_DUPLICATE},
                               {.outbound = true, .reason = BYE_TIMEOUT}};
    struct far *far = far_stranger();
    (void)state;
    start(false);
    assert_null(far_ask(far, KIND_DIAL_BACK, BODY(U16(P2P_PORT))));
    for (size_t i = 0; i < COUNT(ends); i++) {
        ends[i].address = far->address;
        memcpy(ends[i].key, far->key, 32);
        reach_serve_ended(reach, &ends[i]);
        assert_int_equal(far_response(far, 1) != NULL, i == 4);
    }
    assert_int_equal(status->dial_backs, 1);
}

static void a_reservation_expires_between_ticks(void **state)
{
    struct far *far = start_with_witness(true, false);
    (void)state;
    assert_status(far_ask(far, KIND_RESERVE, NO_BODY), SWARM_OK);
    assert_int_equal(far->peer->useful_ms, wire.now_ms);
    swarm_set_time(wire.swarm, wire.now_ms + 60000, 0);
    assert_null(reach_reserved(reach, far->key));
}

static void a_new_reason_is_reported_as_a_change(void **state)
{
    (void)state;
    respond(start_with_witness(false, false), KIND_RESERVE, SWARM_BUSY);
    changes = 0;
    reach->options.is_registered = NULL;
    wire_tick();
    assert_string_equal(status->why, "relays serve only registered nodes");
    assert_int_equal(changes, 1);
}

static void a_peer_that_has_dropped_calls_is_asked_last(void **state)
{
    struct far *dropping = far_dial(far_with_role(NULL, ROLE_STORAGE)), *other = far_dialled();
    (void)state;
    start(false);
    reach_link_of(dropping->peer)->failures = 3;
    testify(dropping, P2P_PORT, false);
    testify(other, P2P_PORT, false);
    assert_true(far_next(other, KIND_RESERVE) && !far_next(dropping, KIND_RESERVE));
}

static void a_working_relay_is_tested_every_minute_and_a_second_one_is_sought(void **state)
{
    (void)state;
    struct far *relay = start_with_witness(false, true);
    respond(relay, KIND_RESERVE, SWARM_OK);
    for (int i = 1; i <= 15; i++) {
        struct far *probe = wire_next_dial();
        assert_int_equal(probe != NULL, i % 3 == 1);
        if (probe) far_pick_up(probe);
        wire_pass(20000);
        respond(relay, KIND_RESERVE, SWARM_OK);
        assert_int_equal(lacks, i == 15);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(half_of_the_answers_decide),
        TEST(witnesses_listen_elsewhere_and_are_no_strangers),
        TEST(witnesses_are_of_different_groups),
        TEST(an_unanswered_check_is_repeated_ever_later),
        TEST(a_mapping_that_changes_during_a_check_gets_its_own),
        TEST(a_reservation_is_retried_and_renewed),
        TEST(relays_are_chosen_by_role_and_then_by_distance),
        TEST(a_relay_is_given_up_after_three_failed_calls),
        TEST(calls_of_a_relay_are_checked_and_limited),
        TEST(a_reservation_lasts_a_minute),
        TEST(a_dial_back_reports_whether_the_key_answered),
        TEST(strangers_share_sixteen_places_and_four_dial_backs_a_second),
        TEST(the_address_comes_from_the_first_witness_that_reached_us),
        TEST(a_new_link_causes_a_check_only_if_it_can_add_something),
        TEST(a_punch_counts_until_the_address_changes),
        TEST(a_mapping_to_the_same_port_needs_one_check_and_allows_relaying),
        TEST(the_second_relay_is_of_another_group),
        TEST(a_dial_back_is_answered_to_its_own_asker),
        TEST(unanswered_checks_end_up_five_minutes_apart),
        TEST(a_relay_that_drops_calls_again_waits_ten_minutes),
        TEST(a_link_that_takes_no_request_does_not_hold_up_a_check),
        TEST(a_dial_back_ignores_the_ends_of_other_links_to_its_address),
        TEST(a_reservation_expires_between_ticks),
        TEST(a_new_reason_is_reported_as_a_change),
        TEST(a_peer_that_has_dropped_calls_is_asked_last),
        TEST(a_working_relay_is_tested_every_minute_and_a_second_one_is_sought)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}

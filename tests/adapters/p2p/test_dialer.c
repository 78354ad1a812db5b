/* Whom discovery dials and leaves, and when (docs/reference/peers.md).  The parts are stepped singly, so that
 * a search does not hide what the dialer omits. */
#include "tests/adapters/p2p/discovery_rig.h"

/* Without a tick. */
static void advance(uint64_t ms)
{
    wire.now_ms += ms;
    swarm_set_time(wire.swarm, wire.now_ms, WIRE_EPOCH_MS + wire.now_ms);
}

/* An entry that may be dialled, at 12.SEED.0.1. */
static struct book_entry *add_candidate(uint8_t seed, enum peer_role role)
{
    char address[16];
    (void)snprintf(address, sizeof address, "12.%d.0.1", seed);
    signer(seed, NULL)->standing = standing_of(role);
    struct book_entry *e = add_reached(seed, address);
    e->role = (uint8_t)role;
    e->retry_ms = 0;
    return e;
}

/* The seed of the next candidate that was dialled; 0: none. */
static int next_dialled(void)
{
    const struct far *far = wire_next_dial();
    return far ? far->address.ip[13] : 0;
}

/* A link in an outbound place, after its peer exchange. */
static struct far *placed(enum peer_role role)
{
    struct far *far = far_dial(far_with_role(NULL, role));
    contact_of(far->peer)->purpose = PURPOSE_DRAW;
    contact_of(far->peer)->asking = false;
    return far;
}

static void a_score_counts_the_need_and_for_a_coordinator_the_class(void **state)
{
    struct book_entry *e = add_candidate(1, ROLE_STORAGE);
    (void)state;
    e->class_ = CLASS_DATACENTER;
    assert_int_equal(discovery_score(discovery, e), 2 + 10 + 5);
    discovery->role = ROLE_COORDINATOR;
    assert_int_equal(discovery_score(discovery, e), 2 + 10 + 5 + 5);
    discovery->required = 1 << ROLE_STORAGE;
    advance(3600000);
    assert_int_equal(discovery_score(discovery, e), 2 + 5 + 20 + 5);
}

static void a_claimed_role_counts_if_the_log_confirms_it_or_is_stale(void **state)
{
    static const uint8_t cases[][4] = {/* claim, log, stale, role */
                                       {ROLE_VALIDATOR, ROLE_NONE, false, ROLE_NONE},
                                       {ROLE_VALIDATOR, ROLE_NONE, true, ROLE_VALIDATOR},
                                       {ROLE_BOOTSTRAP, ROLE_NONE, false, ROLE_BOOTSTRAP},
                                       {ROLE_VALIDATOR, ROLE_STORAGE, true, ROLE_STORAGE}};
    struct book_entry *e = add_candidate(1, ROLE_NONE);
    uint32_t roles;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        e->role = cases[i][0];
        wire.fars->standing = standing_of(cases[i][1]);
        wire.stale = cases[i][2];
        assert_int_equal(discovery_role_of(discovery, e, &roles), cases[i][3]);
        assert_int_equal(roles, 1 << cases[i][3]);
    }
    wire.fars->standing.roles |= 1 << ROLE_VALIDATOR;
    assert_int_equal(discovery_role_of(discovery, e, &roles), ROLE_VALIDATOR);
    assert_int_equal(roles, 1 << ROLE_VALIDATOR | 1 << ROLE_STORAGE);
}

static void a_quarter_of_the_places_go_to_the_best_scores(void **state)
{
    uint32_t by_score = 0;
    (void)state;
    for (uint8_t n = 1; n <= 12; n++) add_candidate(n, ROLE_STORAGE);
    entry_of(5)->successes = 20000; /* these two scores exceed 16 bits */
    entry_of(6)->failures = 20000;
    entry_of(7)->class_ = CLASS_DATACENTER;
    entry_of(8)->successes = 2;
    discovery->role = ROLE_COORDINATOR;
    dialer_step(discovery);
    assert_int_equal(next_dialled(), 5);
    assert_int_equal(next_dialled(), 7);
    for (const struct dial *d = discovery->dials; d; d = d->next) by_score += d->purpose == PURPOSE_SCORE;
    assert_int_equal(by_score, 2);
    for (int slow = 0; slow < 2; slow++) {
        advance(slow ? 1 : 999);
        dialer_step(discovery);
        assert_int_equal(discovery->dial_cnt, slow ? 12 : 8);
    }
}

static void holders_of_a_missing_role_are_dialled_singly_by_last_success(void **state)
{
    (void)state;
    signer(1, NULL); /* the log does not confirm its claim */
    for (uint8_t n = 1; n <= 5; n++) {
        struct book_entry *e = add_candidate(n, ROLE_COORDINATOR);
        e->connected_s -= n;
        e->successes = n;
    }
    discovery->options.outbound_max = 0;
    discovery_insist(discovery, ROLE_COORDINATOR, 9000);
    for (int n = 2; n <= 5; n++, advance(1000)) {
        dialer_step(discovery);
        dialer_step(discovery);
        assert_int_equal(next_dialled(), n);
        assert_null(wire_next_dial());
    }
}

static void a_bootstrap_node_checks_entries_after_12_hours_or_a_failure(void **state)
{
    (void)state;
    discovery->role = ROLE_BOOTSTRAP;
    add_candidate(1, ROLE_STORAGE)->connected_s -= 12 * HOUR_S - 1;
    add_candidate(2, ROLE_STORAGE)->connected_s -= 12 * HOUR_S;
    add_candidate(3, ROLE_STORAGE)->failures_in_row = 1;
    dialer_step(discovery);
    dialer_visit(discovery);
    assert_true(!entry_of(1)->attempts && entry_of(2)->attempts && entry_of(3)->attempts);
}

static void idle_links_are_left_first_and_anchors_last(void **state)
{
    static const int order[] = {2, 4, 3, 1, 0};
    struct far *fars[6];
    (void)state;
    for (int i = 0; i < 6; i++) fars[i] = placed(i < 5 ? ROLE_STORAGE : ROLE_VALIDATOR);
    advance(1);
    swarm_useful(fars[3]->peer);
    swarm_useful(fars[4]->peer);
    advance(599999);
    discovery_insist(discovery, ROLE_VALIDATOR, 1);
    for (uint32_t i = 0; i < 5; i++) {
        discovery->options.outbound_max = 5 - i;
        for (int asking = 1; asking >= 0; asking--) {
            contact_of(fars[order[i]]->peer)->asking = asking;
            dialer_step(discovery);
            assert_int_equal(far_is_up(fars[order[i]]), asking);
        }
        assert_int_equal(swarm_count(wire.swarm), 5 - i);
    }
}

static void a_link_to_a_static_peer_takes_no_place(void **state)
{
    char text[80];
    (void)state;
    const struct far *far = placed(ROLE_STORAGE);
    assert_true(dialer_group_is_taken(discovery, &far->address));
    dsdn_hex_encode(far->key, 32, text);
    (void)snprintf(text + 64, sizeof text - 64, "@13.0.0.1");
    assert_int_equal(discovery_add_static(discovery, text, NULL), 0);
    assert_false(dialer_group_is_taken(discovery, &far->address));
}

static void looking_further_prefers_full_history_and_keeps_a_needed_link(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) placed(i < 2 ? ROLE_STORAGE : ROLE_VALIDATOR);
    discovery->options.outbound_max = 3;
    discovery_insist(discovery, ROLE_VALIDATOR, 9000);
    for (uint8_t n = 1; n <= 20; n++)
        add_candidate(n, n > 4 ? ROLE_STORAGE : n % 2 ? ROLE_VALIDATOR : ROLE_COORDINATOR);
    for (int i = 0; i < 2; i++, advance(1)) {
        discovery_look_further(discovery);
        assert_in_range(next_dialled(), 1, 4);
        advance(2999);
        discovery_look_further(discovery);
        assert_true(!wire_next_dial() && swarm_count(wire.swarm) == 3);
    }
}

static void a_seed_is_dialled_every_30_minutes_and_two_entries_every_hour(void **state)
{
    static const uint32_t cases[][2] = {
        /* after, dials */ {1799999, 0}, {1, 1}, {1799999, 1}, {1, 3}, {1, 3}};
    (void)state;
    discovery->options.outbound_max = 0;
    assert_int_equal(discovery_add_seed(discovery, "13.0.0.1", NULL), 0);
    for (uint8_t n = 1; n <= 3; n++) add_candidate(n, ROLE_NONE);
    for (size_t i = 0; i < COUNT(cases); i++) {
        advance(cases[i][0]);
        dialer_step(discovery);
        assert_int_equal(discovery->dial_cnt, cases[i][1]);
    }
}

static void a_link_confirms_only_the_address_that_was_dialled(void **state)
{
    (void)state;
    struct book_entry *moved = book_find(&book, far_dialled()->key),
                      *inbound = book_find(&book, far_stranger()->key);
    const struct ip_port elsewhere = address_of("13.0.0.1");
    assert_true(book_move(&book, moved, &elsewhere, discovery_seconds(discovery)));
    const uint64_t changes = book.changes;
    advance(600000);
    dialer_step(discovery);
    assert_true(!moved->connected_s && !inbound->connected_s && book.changes > changes);
    assert_int_equal(inbound->seen_s, discovery_seconds(discovery));
}

static void the_pause_of_an_entry_has_a_limit_and_ends_after_a_lasting_link(void **state)
{
    (void)state;
    for (uint8_t n = 1; n <= 2; n++) {
        struct book_entry *e = add_candidate(n, ROLE_STORAGE);
        e->attempts = 255;
        if (n == 2) e->connected_s = 0;
        assert_true(dials_entry(discovery, e, PURPOSE_DRAW));
        assert_int_equal(e->retry_ms - wire.now_ms, (n == 1 ? 30 : 360) * 60000);
        const struct far *far = far_pick_up(wire_next_dial());
        advance(59998u + n);
        dials_down(discovery, far->peer);
        assert_int_equal(e->attempts, n == 1 ? 255 : 0);
    }
}

static void a_new_entry_records_how_it_was_found(void **state)
{
    static const uint8_t cases[][2] = {
        {PURPOSE_SEED, SOURCE_DNS_SEED}, {PURPOSE_NEARBY, SOURCE_MDNS}, {PURPOSE_STATIC, SOURCE_STATIC}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        struct far *far = wire.dialling = far_with_role("10.1.0.1", ROLE_STORAGE);
        far->standing.class_ = CLASS_DATACENTER;
        assert_non_null(dials_start(discovery, &far->address, NULL, cases[i][0]));
        const struct book_entry *e = book_find(&book, far_pick_up(far)->key);
        assert_true(e->source == cases[i][1] && e->scope == IP_PRIVATE &&
                    e->source_group == ip_group(&far->address));
        assert_true(e->tried && e->role == ROLE_STORAGE && e->class_ == CLASS_DATACENTER);
    }
}

/* ---- the search ---- */

static void a_role_that_returns_after_10_seconds_causes_new_dials(void **state)
{
    (void)state;
    for (uint32_t split = 0; split < 2; split++, restart_at("::")) {
        struct far *fars[4];
        for (int i = 0; i < 4; i++) fars[i] = placed(ROLE_STORAGE);
        add_reached(1, "12.1.0.1");
        discovery_insist(discovery, ROLE_COORDINATOR, 9999 + split);
        search_step(discovery);
        advance(5000);
        swarm_useful(fars[3]->peer);
        advance(4999 + split);
        search_step(discovery);
        discovery->options.outbound_max = 3;
        advance(30000);
        dialer_step(discovery);
        assert_int_equal(next_dialled(), split);
        assert_int_equal(far_bye(fars[split ? 2 : 3]), BYE_ROLE_NOT_NEEDED);
    }
}

static void the_pause_between_searches_depends_on_what_is_lacking(void **state)
{
    (void)state;
    placed(ROLE_STORAGE);
    contact_of(wire.fars->peer)->asked_ms = 0;
    for (int lacks_role = 0; lacks_role < 2; lacks_role++) {
        for (int i = 0; i < 30; i++) {
            advance(900000);
            search_step(discovery);
            contact_of(wire.fars->peer)->asking = false;
        }
        search_step(discovery);
        assert_int_equal(discovery->search_backoff_ms, lacks_role ? 30000 : 900000);
        discovery_insist(discovery, ROLE_COORDINATOR, UINT32_MAX);
        search_step(discovery);
        assert_int_equal(discovery->search_backoff_ms, lacks_role ? 30000 : 5000);
    }
    assert_int_equal(discovery_counters(discovery)->fallbacks[FROM_DNS_SEED], 0);
}

static void on_isolated(void *self, const char *why)
{
    (void)snprintf(self, 400, "%s", why ? why : "");
}

static void isolation_is_reported_with_as_many_sources_as_fit(void **state)
{
    static char report[400];
    char name[16];
    (void)state;
    discovery->options.isolated = on_isolated;
    discovery->options.self = report;
    assert_int_equal(discovery_add_static(discovery, "12.0.0.1", NULL), 0);
    for (int i = 0; i < 9; i++) {
        (void)snprintf(name, sizeof name, "s%d.test", i);
        assert_int_equal(discovery_add_seed(discovery, name, NULL), 0);
    }
    wire_pass(4000);
    assert_non_null(
        strstr(report, "has 0 entries; static peer 12.0.0.1: no link yet; DNS seed s0.test: this program"));
    far_pick_up(wire_next_dial());
    assert_string_equal(report, "");
}

static void a_reset_draws_a_new_secret_and_forgets_the_anchors(void **state)
{
    (void)state;
    placed(ROLE_STORAGE);
    dialer_step(discovery);
    discovery_reset(discovery);
    assert_true(dsdn_load64(book.secret) && dsdn_load64(book.secret + 8) && dsdn_zero32(book.anchors[0]));
}

static uint32_t read_holders(void *self)
{
    return *(const uint32_t *)self;
}

static void required_roles_follow_the_log_and_the_first_link_is_timed(void **state)
{
    static uint32_t holders = 1 << ROLE_COORDINATOR | 1 << ROLE_VALIDATOR;
    (void)state;
    discovery->role = ROLE_STORAGE;
    discovery->options.holders = read_holders;
    discovery->options.self = &holders;
    discovery->options.outbound_max = 1;
    wire_tick();
    for (int i = 0; i < 2; i++)
        assert_body(far_next(far_dialled(), KIND_GET_PEERS), BODY(U8(i << ROLE_COORDINATOR), U16(100)));
    assert_true(discovery_counters(discovery)->pex_requests == 2 &&
                discovery_counters(discovery)->pex_role_filter_used == 1);
    holders = 0;
    advance(1999);
    placed(ROLE_COORDINATOR);
    assert_int_equal(discovery_required(discovery), 1 << ROLE_COORDINATOR);
    advance(1);
    discovery_step(discovery);
    assert_true(!discovery_required(discovery) && discovery_counters(discovery)->first_required_ms == 1999);
}

/* ---- names ---- */

static void resolve_later(void *self, const char *name, uint32_t lookup)
{
    (void)self, (void)name, (void)lookup;
}

static void name_ourselves(const char *address)
{
    const struct discovery_options options = {
        .book = &book, .key = &own_key, .address = address, .resolve = resolve_later};
    discovery_close(discovery);
    assert_int_equal(discovery_open(wire.swarm, &options, &discovery, NULL), 0);
}

static void the_own_address_has_the_listening_port_unless_it_names_one(void **state)
{
    static const char *const addresses[] = {"12.0.0.1", "12.0.0.1:9", "[2001:db8::1]", "[2001:db8::1]:9"};
    (void)state;
    for (size_t i = 0; i < COUNT(addresses); i++) {
        name_ourselves(addresses[i]);
        far_stranger();
        assert_true(is_at(discovery_record(discovery)->addresses, addresses[i]));
    }
}

static void a_peer_sees_us_at(const char *peer, const char *seen)
{
    struct far *far = far_new(peer);
    far->hello.seen = address_of(seen);
    far->standing = standing_of(ROLE_STORAGE);
    far_accept(far);
}

static void a_name_replaces_what_peers_see_only_for_those_who_can_use_its_addresses(void **state)
{
    static const char *const cases[][5] = {
        /* the resolver's answer, the peer, what it sees, the record */
        {"127.0.1.1", "12.0.0.1", "11.0.0.1", "11.0.0.1:9", "127.0.1.1:9"},
        {"127.0.1.1", "10.0.0.2", "10.0.0.1", "10.0.0.1:9", "127.0.1.1:9"},
        {"10.0.0.1", "12.0.0.1", "11.0.0.1", "11.0.0.1:9", "10.0.0.1:9"},
        {"::1", "2001:db9::1", "2001:db8::1", "[2001:db8::1]:9", "[::1]:9"},
        {"fd00::1", "2001:db9::1", "2001:db8::1", "[2001:db8::1]:9", "[fd00::1]:9"},
        {"2001:db8::1", "12.0.0.1", "11.0.0.1", "[2001:db8::1]:9", "11.0.0.1:9"},
        {NULL, "12.0.0.1", "11.0.0.1", "11.0.0.1:9"},
        {"11.0.0.2", "12.0.0.1", "11.0.0.1", "11.0.0.2:9"},
        {"11.0.0.2", "10.0.0.2", "10.0.0.1", "11.0.0.2:9"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        const struct ip_port answer = address_of(cases[i][0] ? cases[i][0] : "::");
        name_ourselves("own.test:9");
        wire_tick();
        discovery_resolved(discovery, UINT32_MAX, &answer, 1, NULL);
        a_peer_sees_us_at(cases[i][1], cases[i][2]);
        const struct peer_record *own = discovery_record(discovery);
        assert_int_equal(own->address_cnt, cases[i][4] ? 2 : 1);
        for (uint32_t j = 0; j < own->address_cnt; j++) assert_true(is_at(&own->addresses[j], cases[i][3 + j]));
        assert_null(discovery_why_hidden(discovery));
    }
}

static void an_address_that_peers_have_reached_overrules_a_resolver_but_not_the_operator(void **state)
{
    (void)state;
    for (int is_name = 0; is_name < 2; is_name++, restart_at("::")) {
        const struct ip_port stale = address_of("11.0.0.2"), reached = address_of("11.0.0.1:9");
        name_ourselves(is_name ? "own.test:9" : "11.0.0.2:9");
        wire_tick();
        if (is_name) discovery_resolved(discovery, UINT32_MAX, &stale, 1, NULL);
        a_peer_sees_us_at("12.0.0.1", "11.0.0.1");
        discovery_set_reached(discovery, &reached);
        assert_int_equal(peer_record_names(discovery_record(discovery), &reached), is_name);
    }
}

static void a_record_that_is_of_no_use_to_our_peers_has_a_reason(void **state)
{
    const struct ip_port loopback = address_of("127.0.1.1");
    (void)state;
    name_ourselves("own.test");
    wire_tick();
    discovery_resolved(discovery, UINT32_MAX, NULL, 0, "no such name");
    far_stranger();
    assert_null(discovery_why_hidden(discovery));
    restart_at("::");
    name_ourselves("own.test");
    wire_tick();
    a_peer_sees_us_at("12.0.0.1", "::");
    assert_null(discovery_why_hidden(discovery)); /* the first lookup is under way */
    discovery_resolved(discovery, UINT32_MAX, NULL, 0, "no such name");
    assert_non_null(strstr(discovery_why_hidden(discovery), "does not resolve"));
    discovery_resolved(discovery, UINT32_MAX, &loopback, 1, NULL);
    assert_non_null(strstr(discovery_why_hidden(discovery), "leads to a loopback or private address"));
    restart_at("127.0.0.1");
    a_peer_sees_us_at("12.0.0.1", "11.0.0.1");
    assert_non_null(strstr(discovery_why_hidden(discovery), "listens only on loopback"));
}

static void the_own_record_changes_when_the_own_name_loses_an_address(void **state)
{
    struct ip_port addresses[PEER_RECORD_ADDRESSES + 1];
    (void)state;
    for (size_t i = 0; i < COUNT(addresses); i++) addresses[i] = far_new(NULL)->address;
    name_ourselves("own.test:9");
    wire_tick();
    advance(123);
    discovery_resolved(discovery, UINT32_MAX, addresses, COUNT(addresses), NULL);
    const struct peer_record before = *discovery_record(discovery);
    assert_true(before.address_cnt == PEER_RECORD_ADDRESSES && before.addresses[0].port == 9);
    assert_int_equal(discovery_counters(discovery)->dns_latency_ms, 123);
    discovery_resolved(discovery, UINT32_MAX, before.addresses, 1, NULL);
    assert_int_equal(discovery_record(discovery)->counter, before.counter + 1);
}

static void the_pause_of_a_static_peer_starts_again_after_a_link_of_30_seconds(void **state)
{
    static const uint32_t cases[][2] = {/* after, pause */ {0, 250}, {29999, 500}, {1, 250}};
    (void)state;
    assert_int_equal(discovery_add_static(discovery, "12.0.0.1", NULL), 0);
    wire_tick();
    const struct far *far = far_pick_up(wire_next_dial());
    for (size_t i = 0; i < COUNT(cases); i++) {
        advance(cases[i][0]);
        sources_down(discovery, far->peer);
        assert_int_equal(discovery->sources[0]->due_ms - wire.now_ms, cases[i][1]);
    }
}

static void a_seed_wants_no_more_links_after_slow_dials_have_answered(void **state)
{
    const struct ip_port addresses[] = {address_of("12.1.0.1"), address_of("12.2.0.1"),
                                        address_of("12.3.0.1")};
    (void)state;
    discovery->options.outbound_max = 2;
    placed(ROLE_STORAGE);
    discovery->options.resolve = resolve_later;
    assert_int_equal(discovery_add_seed(discovery, "seed.test", NULL), 0);
    discovery_resolved(discovery, 0, addresses, 3, NULL);
    wire_pass(1000);
    for (int i = 0; i < 2; i++) far_pick_up(wire_next_dial());
    assert_false(wire_next_dial() || source_is_busy(discovery->sources[0]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_score_counts_the_need_and_for_a_coordinator_the_class),
        TEST(a_claimed_role_counts_if_the_log_confirms_it_or_is_stale),
        TEST(a_quarter_of_the_places_go_to_the_best_scores),
        TEST(holders_of_a_missing_role_are_dialled_singly_by_last_success),
        TEST(a_bootstrap_node_checks_entries_after_12_hours_or_a_failure),
        TEST(idle_links_are_left_first_and_anchors_last),
        TEST(a_link_to_a_static_peer_takes_no_place),
        TEST(looking_further_prefers_full_history_and_keeps_a_needed_link),
        TEST(a_seed_is_dialled_every_30_minutes_and_two_entries_every_hour),
        TEST(a_link_confirms_only_the_address_that_was_dialled),
        TEST(the_pause_of_an_entry_has_a_limit_and_ends_after_a_lasting_link),
        TEST(a_new_entry_records_how_it_was_found),
        TEST(a_role_that_returns_after_10_seconds_causes_new_dials),
        TEST(the_pause_between_searches_depends_on_what_is_lacking),
        TEST(isolation_is_reported_with_as_many_sources_as_fit),
        TEST(a_reset_draws_a_new_secret_and_forgets_the_anchors),
        TEST(required_roles_follow_the_log_and_the_first_link_is_timed),
        TEST(the_own_address_has_the_listening_port_unless_it_names_one),
        TEST(a_name_replaces_what_peers_see_only_for_those_who_can_use_its_addresses),
        TEST(an_address_that_peers_have_reached_overrules_a_resolver_but_not_the_operator),
        TEST(a_record_that_is_of_no_use_to_our_peers_has_a_reason),
        TEST(the_own_record_changes_when_the_own_name_loses_an_address),
        TEST(the_pause_of_a_static_peer_starts_again_after_a_link_of_30_seconds),
        TEST(a_seed_wants_no_more_links_after_slow_dials_have_answered),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

/* Discovery, message by message (docs/formats/peers.md, docs/reference/peers.md). */
#include "tests/adapters/p2p/discovery_rig.h"

/* ---- the exchange ---- */

static void addresses_are_exchanged_only_within_their_scope(void **state)
{
    static const struct {
        const char *peer;
        uint32_t cnt;
    } cases[] = {{"127.0.0.9", 3}, {"10.0.0.9", 2}, {"12.0.0.9", 1}, {"::", 1}};
    static const char *const addresses[] = {"13.0.0.1", "10.0.0.1", "127.0.0.1"};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        struct far *far = far_accept(signer(9, cases[i].peer));
        for (uint8_t n = 1; n <= 3; n++) {
            far_tell(far, KIND_PEER, offer_of(record_of(n, 1, addresses[n - 1], NULL), 0));
            assert_int_equal(entry_of(n) != NULL, n <= cases[i].cnt);
            add_reached(n, addresses[n - 1]);
        }
        (void)far_ask(far, KIND_GET_PEERS, BODY(U8(0), U16(9)));
        wire_tick();
        assert_int_equal(far_response(far, 1)->body.len, cases[i].cnt * (24 + 127));
    }
}

static void a_response_rounds_times_and_omits_the_asker_and_failing_peers(void **state)
{
    struct far *far = far_accept(signer(9, NULL));
    (void)state;
    add_reached(1, "12.1.0.1");
    add_reached(2, "12.2.0.1")->failures_in_row = 1;
    add_reached(9, "12.9.0.1");
    (void)far_ask(far, KIND_GET_PEERS, BODY(U8(0), U16(9), FILL(0, 13)));
    wire_pass(1000);
    assert_response(far_response(far, 1), SWARM_OK,
                    offer_of(record_of(1, 1, "12.1.0.1", NULL), WIRE_EPOCH_MS / 1000));
    assert_status(far_ask(far, KIND_PEER, NO_BODY), SWARM_REFUSED);
}

static void malformed_messages_end_the_link_and_forgers_are_banned(void **state)
{
    struct far *fars[7];
    (void)state;
    for (size_t i = 0; i < COUNT(fars); i++) fars[i] = far_accept(signer((uint8_t)(i + 1), NULL));
    const struct dsdn_view record = record_of(7, 1, "12.0.0.1", NULL);
    (void)far_ask(fars[0], KIND_GET_PEERS, BODY(U16(0)));
    far_tell(fars[1], KIND_RECORD, record);
    far_tell(fars[2], KIND_RECORD, BODY(FILL(0, 106)));
    far_tell(fars[3], KIND_PEER, BODY(FILL(0, 23)));
    far_tell(fars[4], KIND_PEER, BODY(FILL(0, 24)));
    far_tell(fars[5], KIND_PEER, BODY(FILL(0, 22), U16(record.len + 1), VIEW(record)));
    far_tell(fars[6], KIND_RECORD, BODY(BYTES(record.bytes, record.len - 64), FILL(0, 64)));
    wire_tick();
    for (size_t i = 0; i < COUNT(fars); i++)
        assert_int_equal(far_bye(fars[i]), i < 6 ? BYE_MALFORMED : BYE_BANNED);
    assert_int_equal(book.cnt, 0);
}

static void requests_have_their_limit_and_only_busy_allows_another(void **state)
{
    (void)state;
    for (int listens = 1; listens >= 0; listens--, restart_at("[::]:0")) {
        struct far *far = far_dialled();
        const struct sent *request = far_next(far, KIND_GET_PEERS);
        assert_body(request, BODY(U8(0), U16(listens ? 100 : 25)));
        assert_int_equal(far_count(far, KIND_RECORD), listens);
        far_answer(far, request, SWARM_BUSY, BODY(U32(1)));
        assert_true(exchange_ask(discovery, far->peer));
        far_answer(far, far_next(far, KIND_GET_PEERS), SWARM_REFUSED,
                   offer_of(record_of(1, 1, "12.0.0.1", NULL), 0));
        assert_false(exchange_ask(discovery, far->peer) || entry_of(1));
    }
}

static void an_offer_cannot_change_what_a_dial_has_shown(void **state)
{
    struct far *far = far_accept(signer(9, "10.0.0.9"));
    const uint32_t now_s = discovery_seconds(discovery);
    (void)state;
    far_tell(far, KIND_PEER, offer_of(record_of(1, 1, "12.0.0.1", NULL), now_s + 1));
    const struct book_entry *e = entry_of(1);
    assert_true(e->seen_s == now_s && e->scope == IP_PRIVATE && e->source_group == ip_group(&far->address));
    assert_true(e->role == ROLE_STORAGE && e->class_ == CLASS_DATACENTER);
    far_tell(far, KIND_PEER, offer_of(record_of(1, 2, "12.0.0.2", "12.0.0.1"), 5));
    assert_true(e->seen_s == 5 && is_at(&e->address, "12.0.0.1"));
    e = add_reached(2, "13.0.0.1");
    far_tell(far, KIND_PEER, offer_of(record_of(2, 2, "13.0.0.2", NULL), 5));
    assert_true(e->seen_s == now_s && is_at(&e->address, "13.0.0.1") && e->retry_ms == wire.now_ms + 60000);
}

static void an_inbound_peer_is_probed_unless_it_answered_within_the_hour(void **state)
{
    static const uint32_t cases[][3] = {
        /* age, failures, probed */ {3599, 0, false}, {3600, 0, true}, {0, 1, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        struct far *far = far_accept(signer(1, "12.0.0.1"));
        struct book_entry *e = add_reached(1, "12.0.0.1");
        e->connected_s -= cases[i][0];
        e->failures_in_row = (uint8_t)cases[i][1];
        far_tell(far, KIND_RECORD, record_of(1, 0, "13.0.0.1", "12.0.0.1"));
        const struct far *probe = wire_next_dial();
        assert_int_equal(probe && is_at(&probe->address, "12.0.0.1"), cases[i][2]);
        assert_int_equal(e->record_len, 147); /* its own record replaces any */
    }
}

static void a_new_peer_is_announced_once_if_the_book_is_small_or_its_role_is_scarce(void **state)
{
    static const uint32_t cases[][3] = {/* entries, role, announced */
                                        {32, ROLE_STORAGE, 1},
                                        {33, ROLE_STORAGE, 0},
                                        {33, ROLE_VALIDATOR, 1},
                                        {33, ROLE_COORDINATOR, 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        struct far *other = far_accept(signer(9, NULL)), *far = signer(1, "12.0.0.1");
        add_reached(1, "12.0.0.1");
        for (struct book_entry e = {.address = address_of("10.0.0.1"), .retry_ms = UINT64_MAX};
             book.cnt < cases[i][0];) {
            e.key[0]++;
            assert_non_null(book_add(&book, &e, discovery_seconds(discovery)));
        }
        far->standing = standing_of((enum peer_role)cases[i][1]);
        far_accept(far);
        wire_pass(3000);
        assert_true(far_count(other, KIND_PEER) == cases[i][2] && !far_count(far, KIND_PEER));
    }
}

/* ---- our own record ---- */

static void the_own_record_depends_on_the_listening_address(void **state)
{
    static const char *const seen[] = {"127.0.0.1", "10.0.0.1", "2001:db8::1", "11.0.0.1"};
    static const char *const cases[][6] = {{"::", "11.0.0.1:9", "2001:db8::1", "10.0.0.1", "127.0.0.1"},
                                           {"10.0.0.5", "11.0.0.1:9", "2001:db8::1", "10.0.0.5"},
                                           {"12.0.0.5", "12.0.0.5"},
                                           {"127.0.0.5", "127.0.0.5"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        restart_at(cases[i][0]);
        for (size_t j = 0; j < COUNT(seen); j++) {
            struct far *far = far_new("127.0.0.1");
            far->hello.seen = address_of(seen[j]);
            far_accept(far);
        }
        discovery_set_routes(discovery, 9, NULL, 0);
        const struct peer_record *own = discovery_record(discovery);
        uint32_t cnt = 0;
        for (; cases[i][1 + cnt]; cnt++) assert_true(is_at(&own->addresses[cnt], cases[i][1 + cnt]));
        assert_int_equal(own->address_cnt, cnt);
    }
}

static void the_own_record_is_sent_when_relays_change_and_within_its_rate(void **state)
{
    struct peer_relay relays[] = {{{1}, address_of("10.0.0.1")}, {{2}, address_of("12.0.0.1")}};
    struct far *far = far_stranger();
    struct peer_record r;
    (void)state;
    assert_int_equal(far_count(far, KIND_RECORD), 1);
    for (int i = 0; i < 4; i++) {
        if (i == 2) relays[1].key[0]++;
        if (i == 3) relays[1].address.port++;
        discovery_set_routes(discovery, 0, relays, 2);
        wire_tick();
        assert_int_equal(far_count(far, KIND_RECORD), i == 0 || i == 2);
    }
    assert_due_in(far, KIND_RECORD, 10000);
    assert_null(peer_record_decode(far_next(far, KIND_RECORD)->body, &r));
    assert_true(r.relay_cnt == 1 && r.relays[0].key[0] == 3 && is_at(&r.relays[0].address, "12.0.0.1:8"));
    assert_int_equal(r.counter, swarm_time(wire.swarm) - 10000 + 3);
}

static void the_own_counter_passes_that_of_an_old_record(void **state)
{
    struct far *far = far_stranger();
    const uint64_t now_ms = swarm_time(wire.swarm),
                   cases[][2] = {{now_ms, now_ms}, {now_ms + 1, now_ms + 2}, {UINT64_MAX, UINT64_MAX}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        far_tell(far, KIND_PEER, offer_of(record_of(0, cases[i][0], "12.0.0.1", NULL), 0));
        assert_true(discovery_record(discovery)->counter == cases[i][1] && book.counter == cases[i][1] &&
                    !entry_of(0));
    }
}

static void a_peer_that_leaves_takes_its_vote_along(void **state)
{
    struct far *first = far_dialled(), *second = far_new(NULL);
    (void)state;
    second->hello.seen = address_of("11.0.0.2");
    far_dial(second);
    assert_true(is_at(discovery_record(discovery)->addresses, "11.0.0.1"));
    far_hang_up(first);
    assert_true(is_at(discovery_record(discovery)->addresses, "11.0.0.2"));
}

/* ---- dials ---- */

static void a_failed_dial_counts_against_its_entry_or_removes_it(void **state)
{
    static const struct {
        enum bye_reason reason;
        bool has_answered;
        int failures; /* -1: removed */
    } cases[] = {{BYE_TIMEOUT, false, 1},
                 {BYE_DUPLICATE, true, 0},
                 {BYE_NETWORK_MISMATCH, true, -1},
                 {BYE_INVALID_HANDSHAKE, true, 1},
                 {BYE_INVALID_HANDSHAKE, false, -1},
                 {BYE_PEX_COMPLETED, true, 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        struct book_entry *e = add_reached(1, "12.0.0.1");
        e->retry_ms = 0;
        if (!cases[i].has_answered) e->connected_s = 0;
        assert_true(dials_entry(discovery, e, PURPOSE_PROBE));
        assert_int_equal(e->retry_ms - wire.now_ms, cases[i].has_answered ? 1000 : 60000);
        dials_ended(discovery,
                    &(struct swarm_end){.address = e->address, .reason = cases[i].reason, .by_peer = true});
        assert_int_equal(entry_of(1) ? (int)entry_of(1)->failures : -1, cases[i].failures);
    }
}

static void after_a_failure_the_next_usable_address_is_dialled(void **state)
{
    static const struct {
        uint8_t scope, failures, in_row;
        const char *address;
    } cases[] = {{IP_PRIVATE, 1, 1, "10.0.0.1"},
                 {IP_PRIVATE, 2, 2, "12.0.0.1"},
                 {IP_PRIVATE, 1, 0, "12.0.0.1"},
                 {IP_PUBLIC, 1, 1, "12.0.0.1"},
                 {IP_INVALID, 1, 1, "12.0.0.1"}};
    struct book_entry *e = add_reached(1, "12.0.0.1");
    struct ip_port next;
    (void)state;
    e->retry_ms = wire.now_ms;
    assert_true(book_set_record(&book, e, record_of(1, 2, "12.0.0.1", "10.0.0.1")));
    for (size_t i = 0; i < COUNT(cases); i++) {
        e->scope = cases[i].scope;
        e->failures = cases[i].failures;
        e->failures_in_row = cases[i].in_row;
        assert_true(dials_address(discovery, e, &next) && is_at(&next, cases[i].address));
    }
    e->retry_ms++;
    assert_false(dials_address(discovery, e, &next));
}

static void a_useful_outbound_link_is_a_second_success(void **state)
{
    (void)state;
    for (uint8_t i = 0; i < 3; i++, restart_at("::")) {
        struct far *far = i ? far_dialled() : far_stranger();
        wire_pass(2000);
        if (i != 1) swarm_useful(far->peer);
        far_hang_up(far);
        assert_int_equal(book_find(&book, far->key)->successes, i);
        assert_int_equal(book_find(&book, far->key)->seen_s, discovery_seconds(discovery));
    }
}

static void old_entries_are_collected_only_while_dials_succeed(void **state)
{
    struct book_entry *old = add_reached(1, "12.0.0.1");
    (void)state;
    old->connected_s = old->seen_s -= 31 * DAY_S;
    wire_pass(600000);
    assert_non_null(entry_of(1));
    const struct book_entry *linked = book_find(&book, far_dialled()->key);
    wire_pass(600000);
    assert_null(entry_of(1));
    assert_true(linked->seen_s == discovery_seconds(discovery) && linked->connected_s == linked->seen_s);
}

static void anchors_are_the_two_oldest_links_and_survive_an_outage(void **state)
{
    static const char *const addresses[] = {"12.1.0.1", "12.2.0.1", "12.3.0.1"};
    struct far *fars[3];
    (void)state;
    for (uint8_t i = 0; i < 3; i++) {
        const struct ip_port address = address_of(addresses[i]);
        assert_non_null(dials_start(discovery, &address, NULL, PURPOSE_DRAW));
        fars[i] = far_pick_up(wire_next_dial());
    }
    for (int i = 0; i < 3; i++) {
        assert_true(dsdn_equal32(book.anchors[0], fars[i > 0]->key) &&
                    dsdn_equal32(book.anchors[1], fars[1 + (i > 0)]->key));
        far_hang_up(fars[i]);
        wire_tick();
    }
}

static void mdns_hints_that_add_nothing_are_not_dialled(void **state)
{
    const struct ip_port hinted = address_of("10.0.0.1"), multicast = address_of("224.0.0.251");
    const struct far *near = far_accept(signer(1, "10.0.0.2")), *distant = far_accept(signer(2, NULL)),
                     *banned = far_accept(signer(3, NULL));
    (void)state;
    swarm_ban(banned->peer, "test");
    const uint8_t *const keys[] = {own_key.public_key, near->key, banned->key,
                                   add_reached(4, "10.0.0.1")->key};
    for (size_t i = 0; i < COUNT(keys); i++) discovery_nearby(discovery, keys[i], &hinted);
    discovery_nearby(discovery, distant->key, &multicast);
    assert_null(wire_next_dial());
}

static void the_local_address_of_a_linked_peer_is_stored_under_its_key(void **state)
{
    const struct far *linked = far_accept(signer(1, NULL));
    (void)state;
    for (uint32_t is_true = 0; is_true < 2; is_true++) {
        const struct ip_port hinted = address_of(is_true ? "10.0.0.1" : "10.0.0.2");
        discovery_nearby(discovery, linked->key, &hinted);
        struct far *probe = wire_next_dial();
        swarm_connected(probe->peer, is_true ? linked->key : own_key.public_key);
        wire_tick();
        assert_true(far_bye(probe) == BYE_PEX_COMPLETED && far_is_up(linked));
        assert_int_equal(book.cnt, is_true);
    }
    assert_true(entry_of(1) && is_at(&entry_of(1)->address, "10.0.0.1"));
}

static void a_record_is_passed_on_only_within_the_scope_of_all_its_addresses(void **state)
{
    static const struct {
        const char *peer, *address, *relay;
        bool passed;
    } cases[] = {{"12.9.0.1", "13.0.0.1", "14.0.0.1", true},
                 {"12.9.0.1", "10.0.0.1", "14.0.0.1", false},
                 {"12.9.0.1", "13.0.0.1", "10.0.0.1", false},
                 {"10.9.0.1", "10.0.0.1", "10.0.0.2", true},
                 {"10.9.0.1", "127.0.0.1", "14.0.0.1", false}};
    const struct dsdn_sign_key key = key_of(1);
    uint8_t bytes[PEER_RECORD_MAX];
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        const struct peer_record r = {.class_ = CLASS_NONE,
                                      .address_cnt = 2,
                                      .addresses = {address_of("12.0.0.1"), address_of(cases[i].address)},
                                      .relay_cnt = 1,
                                      .relays = {{.address = address_of(cases[i].relay)}}};
        struct far *far = far_accept(signer(9, cases[i].peer));
        assert_true(book_set_record(&book, add_reached(1, "12.0.0.1"),
                                    (struct dsdn_view){bytes, peer_record_sign(&r, &key, bytes)}));
        far_accept(signer(1, "12.0.0.1"));
        (void)far_ask(far, KIND_GET_PEERS, BODY(U8(0), U16(9)));
        wire_pass(3000);
        assert_int_equal(far_response(far, 1)->body.len != 0, cases[i].passed);
        assert_int_equal(far_count(far, KIND_PEER), cases[i].passed);
    }
}

static void public_peers_can_pass_on_the_record_of_a_node_at_home(void **state)
{
    static const char *const seen[] = {"127.0.0.1", "10.0.0.1", "2001:db8::1", "11.0.0.1"};
    static const char *const bound[] = {"::", "10.0.0.1"};
    const struct peer_relay relays[] = {{{1}, address_of("10.0.0.2")}, {{2}, address_of("12.0.0.1")}};
    struct peer_record r;
    (void)state;
    for (size_t i = 0; i < COUNT(bound); i++) {
        restart_at(bound[i]);
        for (size_t j = 0; j < COUNT(seen); j++) {
            struct far *far = far_new("127.0.0.1");
            far->hello.seen = address_of(seen[j]);
            far_accept(far);
        }
        discovery_set_routes(discovery, 9, relays, 2);
        assert_null(peer_record_decode(far_next(far_dialled(), KIND_RECORD)->body, &r));
        assert_true(r.address_cnt == 2 && r.relay_cnt == 1 && is_at(&r.relays[0].address, "12.0.0.1"));
        assert_true(is_at(&r.addresses[0], "11.0.0.1:9") && is_at(&r.addresses[1], "2001:db8::1"));
    }
}

/* ---- static peers and seeds ---- */

static void resolve_later(void *self, const char *name, uint32_t lookup)
{
    (void)self, (void)name, (void)lookup;
}

static void the_addresses_of_a_static_peer_are_dialled_in_turn(void **state)
{
    (void)state;
    const struct ip_port addresses[] = {address_of("12.0.0.1"), address_of("12.0.0.2"),
                                        address_of("12.0.0.3")};
    discovery->options.resolve = resolve_later;
    assert_int_equal(discovery_add_static(discovery, "peer.test:9", NULL), 0);
    wire_tick();
    sources_step(discovery);
    assert_true(!wire_next_dial() && discovery_expects_links(discovery));
    discovery_resolved(discovery, 0, addresses, 3, NULL);
    struct far *first = wire_next_dial();
    assert_true(first->address.port == 9 && !wire_next_dial());
    far_hang_up(first);
    sources_step(discovery);
    for (int i = 0; i < 2; i++, wire_pass(1000))
        assert_true(wire_next_dial() && !wire_next_dial() && discovery_expects_links(discovery));
    assert_true(!wire_next_dial() && discovery_counters(discovery)->dns_resolves == 1 &&
                !discovery_expects_links(discovery));
}

static void a_seed_gives_32_addresses_and_has_no_key(void **state)
{
    (void)state;
    struct ip_port addresses[50];
    char text[80];
    (void)snprintf(text, sizeof text, "%064d@peer.test", 1);
    assert_int_equal(discovery_add_seed(discovery, text, NULL), DSDN_E_USAGE);
    text[63] = 'x';
    assert_int_equal(discovery_add_static(discovery, text, NULL), DSDN_E_USAGE);
    assert_int_equal(discovery_add_static(discovery, "peer.test:00000019", NULL), DSDN_E_USAGE);
    assert_false(discovery_add_seed(discovery, "peer.test", NULL) ||
                 discovery_add_static(discovery, "peer.test", NULL));
    discovery_retry(discovery);
    assert_string_equal(discovery_source(discovery, 1)->failure, "this program resolves no names");
    for (size_t i = 0; i < COUNT(addresses); i++) addresses[i] = far_new(NULL)->address;
    discovery_resolved(discovery, 0, addresses, COUNT(addresses), NULL);
    assert_int_equal(discovery->sources[0]->address_cnt, 32);
}

static void a_seed_skips_our_own_address_and_banned_ones(void **state)
{
    (void)state;
    static const char *const seeds[] = {"11.0.0.1:7", "12.0.0.1:7", "13.0.0.1:7"};
    restart_at(seeds[0]);
    swarm_ban(far_accept(signer(1, seeds[1]))->peer, "test");
    for (size_t i = 0; i < COUNT(seeds); i++) {
        assert_int_equal(discovery_add_seed(discovery, seeds[i], NULL), 0);
        assert_int_equal(wire_next_dial() != NULL, i == 2);
    }
}

static void a_static_peer_takes_over_only_a_link_with_its_key(void **state)
{
    (void)state;
    char text[80];
    const struct far *far = far_dial(signer(1, "12.0.0.1"));
    (void)snprintf(text, sizeof text, "%064d@12.0.0.1:7", 1);
    assert_int_equal(discovery_add_static(discovery, text, NULL), 0);
    wire_tick();
    assert_true(wire_next_dial() && !sources_is_static(discovery, far->key));
}

static void a_full_static_peer_is_left_alone_for_30_minutes(void **state)
{
    (void)state;
    for (int bootstrap = 0; bootstrap < 2; bootstrap++, restart_at("::")) {
        const struct swarm_end end = {.reason = BYE_TOO_MANY_PEERS, .key = {5}};
        if (bootstrap) discovery->role = ROLE_BOOTSTRAP;
        assert_int_equal(discovery_add_static(discovery, "12.0.0.1", NULL), 0);
        source_failed(discovery, discovery->sources[0], &end);
        sources_full(discovery, &end);
        assert_int_equal(discovery->sources[0]->due_ms, bootstrap ? UINT64_MAX : wire.now_ms + 1800000);
        assert_string_equal(discovery_source(discovery, 0)->failure, bye_reason_name(BYE_TOO_MANY_PEERS));
    }
}

static void a_bootstrap_node_asks_its_static_peer_for_all_and_stays_15_seconds(void **state)
{
    (void)state;
    discovery->role = ROLE_BOOTSTRAP;
    assert_int_equal(discovery_add_static(discovery, "12.0.0.1", NULL), 0);
    wire_tick();
    struct far *far = far_pick_up(wire_next_dial());
    const struct sent *request = far_next(far, KIND_GET_PEERS);
    assert_body(request, BODY(U8(0), U16(1000)));
    assert_int_equal(discovery->sources[0]->due_ms, UINT64_MAX);
    far_answer(far, request, SWARM_OK, NO_BODY);
    wire_pass(14000);
    assert_true(far_is_up(far) && !dialer_group_is_taken(discovery, &far->address));
    wire_pass(1000);
    assert_int_equal(far_bye(far), BYE_PEX_COMPLETED);
}

static void a_peer_is_stored_at_the_address_from_which_it_came(void **state)
{
    (void)state;
    static const struct {
        const char *from, *first, *second, *stored;
        bool probed;
    } cases[] = {{"12.0.0.1", "12.0.0.1", "13.0.0.1", "12.0.0.1", true},
                 {"12.0.0.1", "13.0.0.1", "14.0.0.1", "13.0.0.1", false},
                 {"12.0.0.1", "10.0.0.1", "14.0.0.1", "14.0.0.1", false},
                 {"127.0.0.1", "13.0.0.1", "127.0.0.2", "127.0.0.2", true},
                 {"12.0.0.1", "10.0.0.1", NULL, NULL, false}};
    for (size_t i = 0; i < COUNT(cases); i++, restart_at("::")) {
        far_tell(far_accept(signer(1, cases[i].from)), KIND_RECORD,
                 record_of(1, 1, cases[i].first, cases[i].second));
        const struct book_entry *e = entry_of(1);
        assert_true(cases[i].stored ? e && is_at(&e->address, cases[i].stored) && e->source == SOURCE_INBOUND
                                    : !e);
        assert_int_equal(wire_next_dial() != NULL, cases[i].probed);
    }
}

static void at_most_48_dials_are_open_and_one_for_each_key(void **state)
{
    (void)state;
    struct book_entry *own = add_reached(0, "12.0.0.1"), *dialled = add_reached(1, "13.0.0.1"),
                      *other = add_reached(2, "14.0.0.1");
    struct ip_port address = address_of("10.0.0.1");
    own->retry_ms = dialled->retry_ms = other->retry_ms = 0;
    for (int i = 0; i < 48; i++, address.port++) {
        assert_true(dials_allowed(discovery) &&
                    dials_start(discovery, &address, dialled->key, PURPOSE_PROBE));
        assert_false(dials_entry(discovery, own, PURPOSE_DRAW) ||
                     dials_entry(discovery, dialled, PURPOSE_DRAW));
    }
    discovery_nearby(discovery, (const uint8_t[32]){9}, &address);
    assert_true(!dials_entry(discovery, other, PURPOSE_DRAW) && discovery->dial_cnt == 48);
}

static void neighbours_get_half_of_the_outbound_places(void **state)
{
    (void)state;
    struct ip_port address = address_of("10.0.0.1");
    contact_of(far_dialled()->peer)->purpose = PURPOSE_SEED;
    contact_of(far_dial(far_new("10.0.1.1"))->peer)->purpose = PURPOSE_SEED;
    for (int i = 0; i < 4; i++, address.ip[15]++) {
        discovery_nearby(discovery, (const uint8_t[32]){9}, &address);
        struct far *far = wire_next_dial();
        assert_int_equal(far != NULL, i < 3);
        if (far) far_pick_up(far);
    }
}

static void looking_further_ends_a_link_only_if_all_places_are_taken(void **state)
{
    (void)state;
    for (uint32_t places = 3; places <= 4; places++, restart_at("::")) {
        struct far *fars[] = {far_dialled(), far_dialled(), far_dialled(), far_stranger()};
        for (int i = 0; i < 3; i++) contact_of(fars[i]->peer)->purpose = PURPOSE_DRAW;
        discovery->options.outbound_max = places;
        discovery->further_ms = 0;
        add_reached(1, "12.0.0.1")->retry_ms = 0;
        discovery_look_further(discovery);
        assert_non_null(wire_next_dial());
        for (int i = 0; i < 4; i++)
            assert_int_equal(far_bye(fars[i]), i == 2 && places == 3 ? BYE_ROLE_NOT_NEEDED : -1);
    }
}

static void a_challenged_entry_that_is_linked_or_gone_needs_no_probe(void **state)
{
    (void)state;
    for (int linked = 0; linked < 2; linked++) {
        memcpy(book.challenged, linked ? far_dialled()->key : own_key.public_key, 32);
        dialer_step(discovery);
        assert_true(dsdn_zero32(book.challenged) && !wire_next_dial());
    }
}

static void the_own_counter_grows_when_a_relay_is_lost(void **state)
{
    (void)state;
    discovery_set_routes(discovery, 0, &(struct peer_relay){{1}, address_of("12.0.0.1")}, 1);
    const uint64_t counter = discovery_record(discovery)->counter;
    discovery_set_routes(discovery, 0, NULL, 0);
    assert_int_equal(discovery_record(discovery)->counter, counter + 1);
}

static void the_outer_port_does_not_apply_to_a_private_address(void **state)
{
    (void)state;
    struct far *far = far_new("10.0.0.1");
    far->hello.seen = address_of("10.0.0.2");
    far_dial(far);
    discovery_set_routes(discovery, 99, NULL, 0);
    assert_true(is_at(discovery_record(discovery)->addresses, "10.0.0.2:7"));
}

static void a_record_may_be_bare_and_have_an_unknown_role_or_more_relays(void **state)
{
    (void)state;
    struct peer_record r;
    assert_true(!peer_record_decode(BODY(FILL(0, 40), U8(ROLE_CNT), FILL(0, 66)), &r) && r.role == ROLE_NONE);
    assert_non_null(peer_record_decode(BODY(FILL(0, 40), U8(1), U8(0), U8(1), FILL(0, 65)), &r));
    assert_null(peer_record_decode(BODY(FILL(0, 40), U8(1), U8(0), U8(1), FILL(0, 66)), &r));
    const struct dsdn_view relay = BODY(U8(2), U8(50), FILL(1, 50));
    assert_null(peer_record_decode(
        BODY(FILL(0, 40), U8(1), U8(0), U8(3), VIEW(relay), VIEW(relay), VIEW(relay), FILL(0, 64)), &r));
    assert_int_equal(r.relay_cnt, 2);
}

static void a_known_bootstrap_node_waits_for_a_search_only_at_the_start(void **state)
{
    (void)state;
    for (int anchored = 0; anchored < 2; anchored++, restart_at("::")) {
        add_reached(1, "12.0.0.1")->role = add_reached(2, "13.0.0.1")->role = ROLE_BOOTSTRAP;
        discovery->anchored = anchored;
        assert_false(discovery_add_static(discovery, "12.0.0.1:7", NULL) ||
                     discovery_add_static(discovery, "13.0.0.1:7", NULL));
        sources_step(discovery);
        assert_int_equal(discovery->dial_cnt, 2 * anchored);
    }
}

static void a_name_that_leads_to_ourselves_is_tried_again(void **state)
{
    (void)state;
    struct swarm_end end = {.reason = BYE_DUPLICATE};
    memcpy(end.key, own_key.public_key, 32);
    assert_int_equal(discovery_add_static(discovery, "peer.test", NULL), 0);
    source_failed(discovery, discovery->sources[0], &end);
    assert_int_equal(discovery->sources[0]->due_ms, wire.now_ms + 250);
}

static void four_of_a_scarce_role_come_first_and_removed_entries_are_skipped(void **state)
{
    (void)state;
    char address[16];
    for (uint8_t n = 1; n <= 9; n++) {
        (void)snprintf(address, sizeof address, "12.%d.0.%d", n == 9, n);
        signer(n, NULL)->standing = standing_of(n < 9 ? ROLE_VALIDATOR : ROLE_COORDINATOR);
        add_reached(n, address);
    }
    const struct dsdn_sign_key coordinator = key_of(9);
    for (uint8_t i = 0; i < 9; i++) {
        struct far *far = far_accept(signer((uint8_t)(20 + i), NULL));
        if (i == 8) book_remove(&book, entry_of(9));
        (void)far_ask(far, KIND_GET_PEERS, BODY(U8(0), U16(5)));
        wire_tick();
        const struct dsdn_view body = far_response(far, 1)->body;
        assert_int_equal(memmem(body.bytes, body.len, coordinator.public_key, 32) != NULL, i < 8);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_probe_promises_no_link(void **state)
{
    (void)state;
    wire_pass(1000);
    struct dial dial = {.purpose = PURPOSE_PROBE, .since_ms = swarm_now(wire.swarm)};
    discovery->dials = &dial;
    bool expects = discovery_expects_links(discovery);
    discovery->dials = NULL;
    assert_false(expects);
}

static void a_peer_is_passed_on_for_a_day_after_its_last_link(void **state)
{
    (void)state;
    struct far *far = far_accept(signer(9, NULL));
    add_reached(1, "12.1.0.1")->seen_s -= DAY_S;
    add_reached(2, "12.2.0.1")->seen_s -= DAY_S + 1;
    (void)far_ask(far, KIND_GET_PEERS, BODY(U8(0), U16(9)));
    wire_tick();
    assert_body(far_response(far, 1),
                offer_of(record_of(1, 1, "12.1.0.1", NULL), WIRE_EPOCH_MS / 1000 - DAY_S));
}

static void a_full_sample_keeps_coordinators_and_50_validators(void **state)
{
    static const struct {
        uint8_t old_role, new_role;
        bool old_is_first, taken;
        uint32_t of_new_role;
    } cases[] = {
        {ROLE_STORAGE, ROLE_STORAGE, false, true, 0},    {ROLE_STORAGE, ROLE_STORAGE, true, false, 0},
        {ROLE_VALIDATOR, ROLE_STORAGE, false, false, 0}, {ROLE_COORDINATOR, ROLE_VALIDATOR, true, false, 0},
        {ROLE_STORAGE, ROLE_VALIDATOR, true, true, 49},  {ROLE_STORAGE, ROLE_VALIDATOR, true, false, 50}};
    (void)state;
    struct far *far = signer(1, NULL);
    const struct book_entry *e = add_reached(1, "12.0.0.1");
    discovery->offers = calloc(EXCHANGE_MAX, sizeof(struct offer));
    discovery->offer_cnt = discovery->offer_cap = EXCHANGE_MAX;
    discovery->offers_ms = UINT64_MAX;
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint32_t taken = 0;
        for (uint32_t k = 0; k < EXCHANGE_MAX; k++)
            discovery->offers[k] =
                (struct offer){.role = k < cases[i].of_new_role ? cases[i].new_role : cases[i].old_role,
                               .first = cases[i].old_is_first};
        far->standing = standing_of(cases[i].new_role);
        offers_add(discovery, e);
        for (uint32_t k = 0; k < EXCHANGE_MAX; k++) taken += dsdn_equal32(discovery->offers[k].key, e->key);
        assert_int_equal(taken, cases[i].taken);
    }
}

static void a_response_counts_up_to_its_first_malformed_entry(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    const struct dsdn_view before = offer_of(record_of(1, 1, "12.1.0.1", NULL), 0);
    const struct dsdn_view after = offer_of(record_of(2, 1, "12.2.0.1", NULL), 0);
    far_answer(far, far_next(far, KIND_GET_PEERS), SWARM_OK, BODY(VIEW(before), FILL(0, 24), VIEW(after)));
    assert_true(entry_of(1) && !entry_of(2) && far_bye(far) == BYE_MALFORMED);
}

static void a_fifth_key_of_one_host_is_neither_stored_nor_probed(void **state)
{
    (void)state;
    discovery->options.outbound_max = 0;
    for (uint8_t n = 1; n <= 5; n++) {
        char address[16];
        (void)snprintf(address, sizeof address, "12.0.0.1:%d", n);
        far_tell(far_accept(signer(n, "12.0.0.1")), KIND_RECORD, record_of(n, 1, address, NULL));
        assert_int_equal(entry_of(n) != NULL, n < 5);
        assert_int_equal(wire_next_dial() != NULL, n < 5);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(addresses_are_exchanged_only_within_their_scope),
        TEST(a_response_rounds_times_and_omits_the_asker_and_failing_peers),
        TEST(malformed_messages_end_the_link_and_forgers_are_banned),
        TEST(requests_have_their_limit_and_only_busy_allows_another),
        TEST(an_offer_cannot_change_what_a_dial_has_shown),
        TEST(an_inbound_peer_is_probed_unless_it_answered_within_the_hour),
        TEST(a_new_peer_is_announced_once_if_the_book_is_small_or_its_role_is_scarce),
        TEST(the_own_record_depends_on_the_listening_address),
        TEST(the_own_record_is_sent_when_relays_change_and_within_its_rate),
        TEST(the_own_counter_passes_that_of_an_old_record),
        TEST(a_peer_that_leaves_takes_its_vote_along),
        TEST(a_failed_dial_counts_against_its_entry_or_removes_it),
        TEST(after_a_failure_the_next_usable_address_is_dialled),
        TEST(a_useful_outbound_link_is_a_second_success),
        TEST(old_entries_are_collected_only_while_dials_succeed),
        TEST(anchors_are_the_two_oldest_links_and_survive_an_outage),
        TEST(mdns_hints_that_add_nothing_are_not_dialled),
        TEST(the_local_address_of_a_linked_peer_is_stored_under_its_key),
        TEST(a_record_is_passed_on_only_within_the_scope_of_all_its_addresses),
        TEST(public_peers_can_pass_on_the_record_of_a_node_at_home),
        TEST(the_addresses_of_a_static_peer_are_dialled_in_turn),
        TEST(a_seed_gives_32_addresses_and_has_no_key),
        TEST(a_seed_skips_our_own_address_and_banned_ones),
        TEST(a_static_peer_takes_over_only_a_link_with_its_key),
        TEST(a_full_static_peer_is_left_alone_for_30_minutes),
        TEST(a_bootstrap_node_asks_its_static_peer_for_all_and_stays_15_seconds),
        TEST(a_peer_is_stored_at_the_address_from_which_it_came),
        TEST(at_most_48_dials_are_open_and_one_for_each_key),
        TEST(neighbours_get_half_of_the_outbound_places),
        TEST(looking_further_ends_a_link_only_if_all_places_are_taken),
        TEST(a_challenged_entry_that_is_linked_or_gone_needs_no_probe),
        TEST(the_own_counter_grows_when_a_relay_is_lost),
        TEST(the_outer_port_does_not_apply_to_a_private_address),
        TEST(a_record_may_be_bare_and_have_an_unknown_role_or_more_relays),
        TEST(a_known_bootstrap_node_waits_for_a_search_only_at_the_start),
        TEST(a_name_that_leads_to_ourselves_is_tried_again),
        TEST(a_probe_promises_no_link),
        TEST(four_of_a_scarce_role_come_first_and_removed_entries_are_skipped),
        TEST(a_peer_is_passed_on_for_a_day_after_its_last_link),
        TEST(a_full_sample_keeps_coordinators_and_50_validators),
        TEST(a_response_counts_up_to_its_first_malformed_entry),
        TEST(a_fifth_key_of_one_host_is_neither_stored_nor_probed),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

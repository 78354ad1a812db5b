/* The DHT, message by message (docs/formats/dht.md, docs/reference/dht.md). */
#include "adapters/p2p/dht_private.h"
#include "log/hash.h"
#include "tests/support/peer_wire.h"

#define REQUEST(port, target, type) U16(port), BYTES(target, 32), U8(type)
#define NO_CONTACTS                 U16(P2P_PORT), U8(0)

enum { HOUR_MS = 3600000 };

static const uint8_t zero[32];
static struct dht *dht;
static struct dsdn_sign_key own_key;
static struct peer_record own;
static bool unreachable;
static uint8_t service[32]; /* the target of "s3" */

static const struct peer_record *own_record(void *self)
{
    (void)self;
    return &own;
}

static uint16_t own_port(void *self)
{
    (void)self;
    return unreachable ? 0 : P2P_PORT;
}

static struct dsdn_sign_key key_of(uint8_t seed)
{
    struct dsdn_sign_key key;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){seed});
    return key;
}

static int set_up(void **state)
{
    struct swarm_options options = {.port = 7};
    (void)state;
    own_key = key_of(0);
    unreachable = false;
    own = (struct peer_record){.class_ = CLASS_NONE};
    memcpy(options.key, own_key.public_key, 32);
    dsdn_tagged("dsdn/service/1", (const uint8_t[]){1, [32] = 's', '3'}, 34, service);
    wire_open(&options);
    return dht_open(wire.swarm,
                    &(struct dht_options){.key = &own_key, .record = own_record, .reachable = own_port}, &dht,
                    NULL);
}

static int tear_down(void **state)
{
    (void)state;
    dht_close(dht);
    wire_close();
    return 0;
}

static struct far *signer(uint8_t seed, const char *address)
{
    const struct dsdn_sign_key key = key_of(seed);
    struct far *far = far_new(address);
    memcpy(far->key, key.public_key, 32);
    return far;
}

static struct far *server(void)
{
    struct far *far = far_new(NULL);
    far->hello.capabilities = 1 << 1;
    return far_dial(far);
}

static struct dsdn_view service_record(uint8_t seed, int64_t ahead_ms, const char *text)
{
    const struct dsdn_sign_key key = key_of(seed);
    struct ip_port address;
    uint8_t digest[32], signature[64];
    assert_true(ip_parse(text, 80, &address));
    const struct dsdn_view message = BODY(BYTES(service, 32), BYTES(key.public_key, 32),
                                          U64(swarm_time(wire.swarm) + (uint64_t)ahead_ms), ADDRESS(address));
    dsdn_tagged("dsdn/service-record/1", message.bytes, message.len, digest);
    dsdn_sign(&key, digest, signature);
    return BODY(BYTES(message.bytes + 32, 58), BYTES(signature, 64));
}

static struct dsdn_view record_of(uint8_t seed, uint64_t counter, uint32_t address_cnt)
{
    static uint8_t bytes[PEER_RECORD_MAX];
    const struct dsdn_sign_key key = key_of(seed);
    struct peer_record r = {.counter = counter, .class_ = CLASS_NONE, .address_cnt = address_cnt};
    for (uint32_t i = 0; i < address_cnt; i++) assert_true(ip_parse("12.0.0.1", 80, &r.addresses[i]));
    return (struct dsdn_view){bytes, peer_record_sign(&r, &key, bytes)};
}

static bool put(struct far *far, const uint8_t *target, uint8_t type, struct dsdn_view value)
{
    return has_status(far_ask(far, KIND_DHT_PUT, BODY(REQUEST(0, target, type), VIEW(value))), SWARM_OK);
}

static bool offers(struct far *far, uint8_t kind, const uint8_t *target, uint8_t type)
{
    return far_ask(far, kind, BODY(REQUEST(0, target, type)))->body.len > 3;
}

static void answer_with(struct far *far, struct dsdn_view value)
{
    far_answer(far, far_next(far, KIND_DHT_GET), SWARM_OK, BODY(NO_CONTACTS, U16(value.len), VIEW(value)));
}

/* Links survive it, because the swarm takes it for a pause of its own. */
static void jump(uint64_t ms)
{
    wire.now_ms += ms;
    wire_pass(0);
}

/* ---- serving ---- */

static void a_service_record_needs_a_known_type_and_a_recent_time(void **state)
{
    static const int cases[][3] = {/* type, time, stored */
                                   {2, 0, false},      {1, -24 * HOUR_MS, false}, {1, 1 - 24 * HOUR_MS, true},
                                   {1, 600001, false}, {1, 600000, true},         {1, 599999, false}};
    struct far *far = far_accept(signer(1, NULL));
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_int_equal(put(far, service, (uint8_t)cases[i][0], service_record(1, cases[i][1], "12.0.0.1")),
                         cases[i][2]);
    assert_false(offers(far, KIND_DHT_GET, service, 0) || offers(far, KIND_DHT_GET, service, 2) ||
                 offers(far, KIND_FIND_NODE, service, 1));
    const struct dsdn_view held = service_record(1, 600000, "12.0.0.1");
    assert_response(far_ask(far, KIND_DHT_GET, BODY(REQUEST(0, service, 1), FILL(0, 64))), SWARM_OK,
                    BODY(NO_CONTACTS, U16(122), VIEW(held)));
}

static void a_hidden_address_is_not_loopback(void **state)
{
    struct far *local = far_accept(signer(1, "127.0.0.1")), *hidden = far_accept(signer(2, "::"));
    (void)state;
    assert_false(put(hidden, service, 1, service_record(2, 0, "127.0.0.1")));
    assert_true(put(local, service, 1, service_record(1, 0, "127.0.0.1")));
    assert_true(offers(local, KIND_DHT_GET, service, 1) && !offers(hidden, KIND_DHT_GET, service, 1));
    assert_true(put(hidden, service, 1, service_record(2, 0, "12.0.0.1")) &&
                offers(hidden, KIND_DHT_GET, service, 1));
}

static void malformed_messages_end_the_link(void **state)
{
    struct far *fars[] = {far_stranger(), far_stranger(), far_accept(signer(1, NULL)),
                          server(),       server(),       server()};
    (void)state;
    assert_null(far_ask(fars[0], KIND_DHT_GET, BODY(FILL(0, 34))));
    assert_false(put(fars[1], service, 1, BODY(FILL(0, 123))) || put(fars[2], zero, 0, record_of(1, 1, 1)));
    const struct dht_result *result = dht_result(dht_find_record(dht, zero));
    answer_with(fars[3], record_of(1, 1, 1));
    far_answer(fars[4], far_next(fars[4], KIND_DHT_GET), SWARM_OK, BODY(NO_CONTACTS, U8(0)));
    far_answer(fars[5], far_next(fars[5], KIND_DHT_GET), SWARM_OK, BODY(U16(1), U8(1), FILL(0, 49)));
    for (size_t i = 0; i < COUNT(fars); i++) assert_int_equal(far_bye(fars[i]), BYE_MALFORMED);
    assert_false(result->found);
}

static void services_are_held_for_24_hours_and_records_for_36(void **state)
{
    struct far *far = far_accept(signer(1, NULL));
    (void)state;
    assert_true(put(far, far->key, 0, record_of(1, 1, 1)) &&
                put(far, service, 1, service_record(1, 0, "12.0.0.1")));
    jump(24 * HOUR_MS - 5000);
    assert_true(dht_counters(dht).services == 1 && dht_counters(dht).served == 2);
    jump(5000);
    assert_int_equal(dht_counters(dht).services, 0);
    jump(12 * HOUR_MS - 5000);
    assert_int_equal(dht_counters(dht).records, 1);
    jump(5000);
    assert_int_equal(dht_counters(dht).records, 0);
}

static void a_contact_is_checked_when_new_and_after_a_silent_hour(void **state)
{
    struct far *far = far_stranger(), *neighbour = far_accept(far_new("10.0.0.1"));
    (void)state;
    (void)far_ask(far, KIND_FIND_NODE, BODY(REQUEST(9, zero, 0)));
    wire_tick();
    far_pick_up(wire_next_dial());
    /* The neighbour is told the port behind the router. */
    assert_response(far_ask(neighbour, KIND_FIND_NODE, BODY(REQUEST(0, zero, 0))), SWARM_OK,
                    BODY(U16(7), U8(1), BYTES(far->key, 32), BYTES(far->address.ip, 16), U16(9)));
    jump(HOUR_MS - 60000);
    assert_null(wire_next_dial());
    jump(60000);
    far_hang_up(wire_next_dial());
    assert_int_equal(dht_counters(dht).contacts, 0);
}

/* ---- lookups ---- */

static void three_are_asked_until_one_stalls_or_the_nearest_answers(void **state)
{
    struct far *fars[8];
    (void)state;
    for (size_t i = 0; i < COUNT(fars); i++) fars[i] = server();
    const struct dht_result *result = dht_result(dht_find_record(dht, zero));
    wire_pass(999);
    assert_int_equal(result->asked, 3);
    wire_pass(1);
    assert_int_equal(result->asked, 6);
    for (size_t i = 0; i < COUNT(fars); i++) {
        const struct sent *request = far_next(fars[i], KIND_DHT_GET);
        assert_true(has_body(request, BODY(REQUEST(P2P_PORT, zero, 0))) && !result->done);
        far_answer(fars[i], request, SWARM_OK, BODY(NO_CONTACTS));
        assert_int_equal(result->asked, 8);
    }
    assert_true(result->done && !result->found && result->answered == 8);
}

static void at_most_64_lookups_wait_five_seconds_for_a_link(void **state)
{
    struct dht_lookup *first = dht_find_service(dht, "s3");
    (void)state;
    for (int i = 1; i <= 64; i++) assert_int_equal(dht_find_record(dht, zero) != NULL, i < 64);
    wire_pass(4999);
    assert_false(dht_result(first)->done);
    wire_pass(1);
    assert_true(dht_result(first)->done && dht_counters(dht).lookups == 64);
}

static void the_newest_and_then_the_fullest_record_wins(void **state)
{
    static const uint32_t cases[][3] = {/* counter, addresses, addresses of the result */ {5, 2, 2},
                                        {4, 4, 2},
                                        {5, 1, 2},
                                        {5, 3, 3},
                                        {6, 1, 1}};
    const struct far *far = far_dialled();
    struct dht_lookup *lookup = dht_find_record(dht, signer(1, NULL)->key);
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_true(dht_result_take(lookup, far->peer, record_of(1, cases[i][0], cases[i][1])));
        assert_int_equal(dht_result(lookup)->record.address_cnt, cases[i][2]);
    }
    assert_int_equal(dht_counters(dht).lookups_found, 1);
}

static void twenty_providers_are_ranked_by_registration_and_time(void **state)
{
    const struct far *far = far_dialled();
    struct dht_lookup *lookup = dht_find_service(dht, "s3");
    const struct dht_result *result = dht_result(lookup);
    (void)state;
    signer(1, NULL)->standing = standing_of(ROLE_STORAGE);
    assert_true(dht_result_take(lookup, far->peer, service_record(1, 600001, "12.0.0.1")));
    assert_true(dht_result_take(lookup, far->peer, service_record(1, 0, "10.0.0.1")) && !result->found);
    for (uint8_t i = 0; i < 44; i++)
        assert_true(
            dht_result_take(lookup, far->peer, service_record((uint8_t)(1 + i % 22), i % 22, "12.0.0.1")));
    assert_true(result->provider_cnt == 20 && result->providers[0].registered);
    for (uint64_t i = 1; i < 20; i++)
        assert_int_equal(result->providers[i].time_ms, swarm_time(wire.swarm) + 22 - i);
}

/* ---- publishing ---- */

static void sixteen_services_with_valid_names_are_announced(void **state)
{
    static const char *const refused[] = {"", "S3", "a_b", "abcdefghijklmnopqrstuvwxyz-012349"};
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++) assert_false(dht_announce(dht, refused[i], NULL));
    for (int i = 1; i <= 17; i++) assert_int_equal(dht_announce(dht, refused[3] + i, NULL), i <= 16);
    assert_true(dht_announce(dht, refused[3] + 16, NULL));
}

static void a_service_is_offered_where_the_asker_can_reach_it(void **state)
{
    static const char *const cases[][3] = {/* listener, our record, offered */
                                           {"0.0.0.0:80", "", "11.0.0.1:80"},
                                           {"0.0.0.0:80", "12.0.0.1:9", "12.0.0.1:80"},
                                           {"13.0.0.1:81", "12.0.0.1:9", "13.0.0.1:81"},
                                           {"10.0.0.1:80", "12.0.0.1:9", NULL},
                                           {"", "12.0.0.1:9", "12.0.0.1:9"},
                                           {"", "10.0.0.1:9", NULL}};
    struct far *stranger = far_new(NULL);
    struct ip_port at;
    (void)state;
    stranger->hello.seen.ip[15] = 66;
    far_accept(stranger);
    far_dialled();
    for (size_t i = 0; i < COUNT(cases); i++) {
        own.address_cnt = ip_parse(cases[i][1], 0, own.addresses);
        assert_true(dht_announce(dht, "s3", ip_parse(cases[i][0], 0, &at) ? &at : NULL));
        const struct dsdn_view value = cases[i][2] ? service_record(0, 0, cases[i][2]) : NO_BODY;
        assert_response(far_ask(stranger, KIND_DHT_GET, BODY(REQUEST(0, service, 1))), SWARM_OK,
                        value.len ? BODY(NO_CONTACTS, U16(122), VIEW(value)) : BODY(NO_CONTACTS));
    }
}

static void the_record_is_published_when_it_changes_and_at_growing_intervals(void **state)
{
    static const uint64_t pauses_s[] = {2, 8, 32, 128, 512, 2048, 3600, 0 /* it changes */, 2, 8};
    struct far *far = server();
    (void)state;
    assert_null(far_next(far, KIND_FIND_NODE));
    own.address_cnt = ip_parse("12.0.0.1", 80, own.addresses);
    wire_tick();
    for (size_t i = 0; i < COUNT(pauses_s); i++) {
        const struct dsdn_view record = record_of(0, own.counter, 1);
        far_answer(far, far_next(far, KIND_FIND_NODE), SWARM_OK, BODY(NO_CONTACTS));
        const struct sent *request = far_next(far, KIND_DHT_PUT);
        assert_body(request, BODY(REQUEST(P2P_PORT, own_key.public_key, 0), VIEW(record)));
        far_answer(far, request, i ? SWARM_OK : SWARM_REFUSED, NO_BODY);
        wire_tick();
        assert_int_equal(dht_counters(dht).published, i);
        jump(pauses_s[i] * 875);
        assert_null(far_next(far, KIND_FIND_NODE));
        own.counter += !pauses_s[i];
        jump(pauses_s[i] * 125);
    }
}

static void a_hidden_address_is_not_on_the_local_network(void **state)
{
    struct far *near = far_dial(signer(1, "10.0.0.1")), *hidden = far_accept(signer(2, "::"));
    (void)state;
    (void)far_ask(near, KIND_FIND_NODE, BODY(REQUEST(P2P_PORT, zero, 0)));
    assert_int_equal(dht_counters(dht).contacts, 1);
    assert_false(put(hidden, service, 1, service_record(2, 0, "10.0.0.2")));
    assert_response(far_ask(hidden, KIND_FIND_NODE, BODY(REQUEST(0, zero, 0))), SWARM_OK, BODY(NO_CONTACTS));
    assert_true(put(near, service, 1, service_record(1, 0, "10.0.0.1")));
    assert_true(offers(near, KIND_DHT_GET, service, 1) && !offers(hidden, KIND_DHT_GET, service, 1));
}

/* ---- the table ---- */

static void a_confirmed_contact_moves_only_after_its_old_address_has_failed(void **state)
{
    struct far *far = server();
    struct ip_port moved = far->address;
    (void)state;
    moved.port = 9;
    dht_table_note(dht, far->peer, P2P_PORT);
    dht_table_reached(dht, far->key, &moved, false);
    dht_table_note(dht, far->peer, moved.port);
    for (uint32_t round = 0; round < 2; round++) {
        wire_tick();
        struct far *check = wire_next_dial();
        assert_true(ip_equal(&check->address, round ? &moved : &far->address) &&
                    dht_counters(dht).contacts == !round);
        if (round) far_pick_up(check);
        far_hang_up(check);
        dht_table_note(dht, far->peer, moved.port);
    }
    assert_int_equal(dht_counters(dht).contacts, 1);
    dht_table_note(dht, far->peer, 0);
    dht_table_note(dht, far_accept(far_new("::"))->peer, 9);
    assert_int_equal(dht->contact_cnt, 0);
}

static void contacts_are_checked_twice_a_second_in_bursts_of_8(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++) dht_table_note(dht, far_stranger()->peer, 9);
    wire_pass(499);
    assert_int_equal(dht_counters(dht).dials, 8);
    wire_pass(1);
    assert_int_equal(dht_counters(dht).dials, 9);
}

static void the_20_nearest_are_named_and_then_the_8_nearest_registered(void **state)
{
    const struct dht_contact *nearest[DHT_NEAREST];
    struct swarm_peer peer = {.address = far_new("10.0.0.1")->address, .outbound = true};
    (void)state;
    memcpy(peer.key, own_key.public_key, 32);
    for (uint8_t distance = 40; distance; distance--) {
        peer.key[0] = own_key.public_key[0] ^ distance;
        peer.standing = standing_of(distance == 20 || distance > 30 ? ROLE_STORAGE : ROLE_NONE);
        dht_table_note(dht, &peer, P2P_PORT);
    }
    assert_int_equal(dht_table_nearest(dht, own_key.public_key, IP_PRIVATE, nearest), 27);
    for (int i = 0; i < 27; i++)
        assert_int_equal(nearest[i]->key[0] ^ own_key.public_key[0], i < 20 ? i + 1 : i + 11);
}

static void a_silent_or_unsupporting_server_leaves_the_table_and_a_busy_one_stays(void **state)
{
    struct far *fars[] = {server(), server(), server()};
    (void)state;
    for (size_t i = 0; i < COUNT(fars); i++) dht_table_note(dht, fars[i]->peer, P2P_PORT);
    assert_non_null(dht_find_record(dht, zero));
    far_answer(fars[0], far_next(fars[0], KIND_DHT_GET), SWARM_BUSY, BODY(U32(1)));
    far_answer(fars[1], far_next(fars[1], KIND_DHT_GET), SWARM_UNSUPPORTED, NO_BODY);
    wire_pass(4999);
    assert_int_equal(dht_counters(dht).contacts, 2);
    wire_pass(1);
    assert_int_equal(dht_counters(dht).contacts, 1);
}

static void an_address_is_checked_at_most_once_a_minute(void **state)
{
    const struct far *far = far_stranger();
    (void)state;
    dht_table_note(dht, far->peer, 9);
    wire_tick();
    far_hang_up(wire_next_dial());
    dht_table_note(dht, far->peer, 9);
    wire_pass(59999);
    assert_int_equal(dht_counters(dht).dials, 1);
    wire_pass(1);
    assert_int_equal(dht_counters(dht).dials, 2);
}

static void a_record_with_only_a_relay_is_published_within_its_scope(void **state)
{
    uint8_t bytes[PEER_RECORD_MAX];
    struct far *far = server();
    (void)state;
    own.relay_cnt = ip_parse("10.0.0.1", 80, &own.relays[0].address);
    wire_tick();
    assert_non_null(far_next(far, KIND_FIND_NODE));
    assert_int_equal(dht_publication_sign(dht, dht->publications, IP_PRIVATE, bytes), 43 + 52 + 64);
    assert_int_equal(dht_publication_sign(dht, dht->publications, IP_PUBLIC, bytes), 0);
}

static void services_wait_for_the_record_and_are_renewed_within_eight_hours(void **state)
{
    static const uint64_t pauses_s[] = {2, 8, 32, 128, 512, 2048, 8192, 28800};
    struct far *far = server();
    (void)state;
    own.address_cnt = ip_parse("12.0.0.1", 80, own.addresses);
    assert_true(dht_announce(dht, "s3", own.addresses));
    wire_tick();
    const struct sent *request = far_next(far, KIND_FIND_NODE);
    assert_null(far_next(far, KIND_FIND_NODE));
    far_answer(far, request, SWARM_OK, BODY(NO_CONTACTS));
    far_answer(far, far_next(far, KIND_DHT_PUT), SWARM_OK, NO_BODY);
    own.address_cnt = 0;
    wire_tick();
    for (size_t i = 0; i < COUNT(pauses_s); i++) {
        far_answer(far, far_next(far, KIND_FIND_NODE), SWARM_OK, BODY(NO_CONTACTS));
        far_answer(far, far_next(far, KIND_DHT_PUT), SWARM_OK, NO_BODY);
        wire_tick();
        assert_true(dht_announce(dht, "s3", own.addresses)); /* no change */
        jump(pauses_s[i] * 875);
        assert_null(far_next(far, KIND_FIND_NODE));
        jump(pauses_s[i] * 125);
    }
    assert_non_null(far_next(far, KIND_FIND_NODE));
}

static void a_lookup_finds_what_this_peer_holds_and_offers(void **state)
{
    struct ip_port at;
    (void)state;
    assert_true(put(far_accept(signer(1, "127.0.0.1")), service, 1, service_record(1, 0, "127.0.0.1")));
    assert_true(ip_parse("127.0.0.1", 80, &at) && dht_announce(dht, "s3", &at));
    assert_int_equal(dht_result(dht_find_service(dht, "s3"))->provider_cnt, 2);
    assert_false(dht_result(dht_find_service(dht, "other"))->found);
}

/* Names cnt contacts, whose keys are {1, first} and the following. */
static void name_contacts(struct far *far, uint8_t kind, unsigned first, unsigned cnt)
{
    struct dsdn_view body = BODY(U16(P2P_PORT), U8(cnt));
    for (unsigned n = first; n < first + cnt; n++)
        body = BODY(VIEW(body), U8(1), U8(n), FILL(0, 40), U16(0xffff), U8(30), U8(n), U16(1), U16(80));
    far_answer(far, far_next(far, kind), SWARM_OK, body);
}

static void a_full_lookup_drops_the_farthest_of_its_larger_track(void **state)
{
    (void)state;
    static const struct {
        uint32_t vouched_cnt, newcomer, dropped;
        bool registered;
    } cases[] = {{47, 3, 190, false},  {47, 191, 191, false}, {47, 191, 190, true},
                 {48, 191, 96, false}, {48, 97, 97, true},    {48, 95, 96, true}};
    struct far *far = far_with_role(NULL, ROLE_STORAGE), *newcomer = far_new(NULL);
    far->hello.capabilities = DHT_CAPABILITY;
    far->key[0] = 0;
    far_dial(far);
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dht_lookup *l = dht_find_record(dht, zero);
        for (; l->cnt < 96; l->cnt++)
            l->candidates[l->cnt] = (struct dht_candidate){.key = {1, (uint8_t)(2 * l->cnt)},
                                                           .state = CANDIDATE_FAILED,
                                                           .vouched = l->cnt <= cases[i].vouched_cnt};
        memcpy(newcomer->key, (const uint8_t[32]){1, (uint8_t)cases[i].newcomer}, 32);
        newcomer->standing = standing_of(cases[i].registered ? ROLE_STORAGE : ROLE_NONE);
        name_contacts(far, KIND_DHT_GET, cases[i].newcomer, 1);
        assert_int_equal(l->cnt, 96);
        for (uint32_t k = 1; k < 96; k++)
            assert_true(l->candidates[k].key[1] != cases[i].dropped &&
                        dht_is_nearer(l->candidates[k - 1].key, l->candidates[k].key, zero));
        dht_release(l);
    }
}

static void a_track_asks_80_servers_and_no_banned_one(void **state)
{
    (void)state;
    struct far *far = server(), *banned = far_new(NULL);
    memcpy(banned->key, (const uint8_t[32]){1, 1}, 32);
    swarm_ban(far_accept(banned)->peer, "test");
    struct dht_lookup *l = dht_find_record(dht, zero);
    l->asked[false] = 79;
    name_contacts(far, KIND_DHT_GET, 1, 3);
    far = wire_next_dial();
    assert_true(far->key[1] == 2 && !wire_next_dial());
    far_hang_up(far_pick_up(far));
    assert_true(dht_result(l)->done && !dht->visit_cnt);
}

static void a_lookup_waits_for_one_of_64_short_links_until_its_deadline(void **state)
{
    (void)state;
    struct far *far = server();
    struct dht_lookup *l = dht_find_record(dht, zero);
    for (uint16_t port = 1; port <= 65; port++) {
        struct ip_port address = far->address;
        address.port = port;
        assert_int_equal(dht_visit(dht, service, &address) != NULL, port <= 64);
    }
    name_contacts(far, KIND_DHT_GET, 1, 1);
    jump(DHT_LOOKUP_MS - 10001);
    assert_true(!dht_result(l)->done && dht_result(l)->asked == 1);
    jump(1);
    assert_true(dht_result(l)->done);
}

static void a_short_link_is_reused_for_half_of_its_time(void **state)
{
    (void)state;
    const struct ip_port address = far_new(NULL)->address;
    struct dht_visit *visit = dht_visit(dht, service, &address);
    visit->open++;
    far_pick_up(wire_next_dial());
    wire_pass(7499);
    assert_ptr_equal(dht_visit(dht, service, &address), visit);
    wire_pass(1);
    assert_ptr_not_equal(dht_visit(dht, service, &address), visit);
}

static void a_linked_target_is_always_asked(void **state)
{
    (void)state;
    for (int i = 0; i < 8; i++) server();
    struct far *target = server();
    assert_true(dht_find_record(dht, target->key) && far_next(target, KIND_DHT_GET));
}

static void malformed_values_end_the_link(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    assert_true(!put(far, zero, 0, BODY(U8(0))) && far_bye(far) == BYE_MALFORMED);
    for (int i = 0; i < 4; i++) {
        far = server();
        struct dht_lookup *l = i ? dht_find_service(dht, "s3") : dht_find_record(dht, zero);
        struct dsdn_view body = i < 2 ? BODY(NO_CONTACTS, U16(0)) : BODY(FILL(0, (size_t)i));
        for (int k = 0; i == 3 && k < 21; k++) body = BODY(VIEW(body), U16(122), FILL(0, 122));
        far_answer(far, far_next(far, KIND_DHT_GET), SWARM_OK, body);
        assert_int_equal(far_bye(far), BYE_MALFORMED);
        dht_release(l);
    }
}

static void a_response_has_at_most_20_providers(void **state)
{
    (void)state;
    struct ip_port at;
    for (uint8_t i = 1; i <= 21; i++)
        assert_true(put(far_accept(signer(i, NULL)), service, 1, service_record(i, 0, "12.0.0.1")));
    assert_true(ip_parse("13.0.0.1", 80, &at) && dht_announce(dht, "s3", &at));
    assert_int_equal(far_ask(far_stranger(), KIND_DHT_GET, BODY(REQUEST(0, service, 1)))->body.len,
                     3 + 20 * 124);
}

static void a_service_needs_an_address_of_the_askers_scope(void **state)
{
    (void)state;
    struct far *asker = far_stranger(), *neighbour = far_new("10.0.0.1");
    assert_true(ip_parse("10.0.0.2", 7, &neighbour->hello.seen) &&
                dht_announce(dht, "s3", &(struct ip_port){.port = 80}));
    assert_true(offers(far_dial(neighbour), KIND_DHT_GET, service, 1) &&
                !offers(asker, KIND_DHT_GET, service, 1));
    far_dialled();
    assert_true(offers(asker, KIND_DHT_GET, service, 1));
}

static void a_contact_moves_at_once_unless_that_loses_a_confirmation(void **state)
{
    (void)state;
    static const uint16_t cases[][3] = {
        /* dialled port, claimed port, confirmed */ {7, 8, 0}, {7, 9, 0}, {7, 7, 1}, {8, 8, 1}};
    struct swarm_peer peer = *far_dialled()->peer;
    for (size_t i = 0; i < COUNT(cases); i++) {
        peer.address.port = cases[i][0];
        dht_table_note(dht, &peer, cases[i][1]);
        assert_true(dht->contact_cnt == 1 && dht->contacts->address.port == cases[i][1] &&
                    dht->confirmed_cnt == cases[i][2]);
    }
    assert_non_null(dht_visit(dht, peer.key, &peer.address));
    struct far *full = wire_next_dial();
    swarm_connected(full->peer, full->key);
    far_tell(full, KIND_BYE, BODY(U8(BYE_TOO_MANY_PEERS)));
    wire_tick();
    assert_true(!dht->visit_cnt && dht->confirmed_cnt == 1);
}

static void a_record_is_put_at_two_servers_of_a_group_and_only_within_its_scope(void **state)
{
    (void)state;
    for (uint32_t public = 0; public < 2; public ++) {
        uint32_t puts = 0;
        assert_false(tear_down(NULL) || set_up(NULL));
        struct far *fars[] = {server(), server(), server()};
        own.address_cnt = ip_parse(public ? "12.0.0.1" : "10.0.0.1", 80, own.addresses);
        wire_tick();
        struct dht_lookup *l = dht->publications->lookup;
        for (size_t i = 0; i < COUNT(fars); i++) {
            l->candidates[i].address = fars[0]->address;
            l->candidates[i].state = CANDIDATE_ANSWERED;
            l->candidates[i].serves = true;
        }
        l->result.answered = 3;
        dht_lookup_advance(l);
        for (size_t i = 0; i < COUNT(fars); i++) puts += far_count(fars[i], KIND_DHT_PUT);
        assert_true(puts == 2 * public && l->result.done == !public);
    }
    for (int i = 0; i < 64; i++) assert_non_null(dht_find_record(dht, own_key.public_key));
    jump(DHT_LOOKUP_MS - 1);
    assert_false(dht->publications->due_ms);
    jump(1);
    wire_tick();
    assert_true(dht->publications->due_ms);
}

static void a_service_at_the_peer_port_needs_that_port_to_be_reachable(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    own.address_cnt = ip_parse("12.0.0.1", 80, own.addresses);
    assert_true(dht_announce(dht, "s3", NULL) && offers(far, KIND_DHT_GET, service, 1));
    unreachable = true;
    wire_pass(5000);
    assert_false(dht_result(dht_find_service(dht, "s3"))->found);
}

static void neither_a_notification_nor_the_end_of_a_visit_changes_the_table(void **state)
{
    (void)state;
    struct far *far = far_stranger();
    far_tell(far, KIND_FIND_NODE, BODY(REQUEST(9, zero, 0)));
    assert_int_equal(dht->contact_cnt, 0);
    (void)far_ask(far, KIND_FIND_NODE, BODY(REQUEST(9, zero, 0)));
    wire_tick();
    dht->visits->open++;
    far_hang_up(far_pick_up(wire_next_dial()));
    assert_int_equal(dht->confirmed_cnt, 1);
}

static void the_record_is_published_early_for_a_new_role_or_few_holders(void **state)
{
    static const uint32_t cases[][4] = {/* holders, a new contact, unreachable, again */
                                        {2, false, false, false},
                                        {2, true, false, true},
                                        {3, true, false, false},
                                        {20, false, true, true},
                                        {19, false, false, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_false(tear_down(NULL) || set_up(NULL));
        struct dht_publication *p = dht->publications;
        own.address_cnt = ip_parse("12.0.0.1", 80, own.addresses);
        dht_table_note(dht, server()->peer, P2P_PORT);
        p->lookup->stored = cases[i][0];
        p->lookup->result.done = true;
        dht_publish(dht);
        assert_int_equal(p->pause_ms, cases[i][0] < 20 ? 2000 : 600000);
        if (cases[i][1]) dht_table_note(dht, server()->peer, P2P_PORT);
        if (cases[i][2]) dht->port = 0;
        dht_publish(dht);
        assert_int_equal(p->lookup != NULL, cases[i][3]);
    }
}

static void half_empty_buckets_are_refreshed_every_hour(void **state)
{
    static const uint8_t sizes[] = {9, 10, 0, 10};
    struct swarm_peer peer = {.address = far_new("10.0.0.1")->address, .outbound = true};
    (void)state;
    wire_tick();
    for (int bucket = 0; bucket < 4; bucket++)
        for (peer.key[1] = 0; peer.key[1] < sizes[bucket]; peer.key[1]++) {
            peer.key[0] = (uint8_t)(own_key.public_key[0] ^ 0x80 >> bucket);
            dht_table_note(dht, &peer, P2P_PORT);
        }
    for (int round = 0; round < 3; round++) {
        swarm_set_time(wire.swarm, wire.now_ms + (uint64_t)(round ? HOUR_MS - 2 + round : 0), 0);
        for (int bucket = 0; bucket < 5; bucket++) {
            dht_publish(dht);
            struct dht_lookup *l = dht->refresh;
            assert_int_equal(l != NULL, round != 1 && (bucket == 0 || bucket == 2));
            if (!l) continue;
            assert_true((l->target[0] ^ own_key.public_key[0]) >> (7 - bucket) == 1 && l->width == 10);
            assert_memory_not_equal(l->target + 1, own_key.public_key + 1, 7);
            l->result.done = true;
        }
    }
}

static void a_request_stalls_after_five_times_the_fastest_response(void **state)
{
    struct far *fars[8];
    (void)state;
    for (size_t i = 0; i < COUNT(fars); i++) fars[i] = server();
    const struct dht_result *result = dht_result(dht_find_record(dht, zero));
    for (int i = 1; i <= 2; i++) {
        wire_pass(300);
        far_answer(fars[i], far_next(fars[i], KIND_DHT_GET), SWARM_OK, BODY(NO_CONTACTS));
    }
    wire_pass(899);
    assert_true(result->asked == 5 && result->rounds == 2);
    wire_pass(6);
    assert_int_equal(result->asked, 8);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_service_record_needs_a_known_type_and_a_recent_time),
        TEST(a_hidden_address_is_not_loopback),
        TEST(malformed_messages_end_the_link),
        TEST(services_are_held_for_24_hours_and_records_for_36),
        TEST(a_contact_is_checked_when_new_and_after_a_silent_hour),
        TEST(three_are_asked_until_one_stalls_or_the_nearest_answers),
        TEST(at_most_64_lookups_wait_five_seconds_for_a_link),
        TEST(the_newest_and_then_the_fullest_record_wins),
        TEST(twenty_providers_are_ranked_by_registration_and_time),
        TEST(sixteen_services_with_valid_names_are_announced),
        TEST(a_service_is_offered_where_the_asker_can_reach_it),
        TEST(the_record_is_published_when_it_changes_and_at_growing_intervals),
        TEST(a_hidden_address_is_not_on_the_local_network),
        TEST(a_confirmed_contact_moves_only_after_its_old_address_has_failed),
        TEST(contacts_are_checked_twice_a_second_in_bursts_of_8),
        TEST(the_20_nearest_are_named_and_then_the_8_nearest_registered),
        TEST(a_silent_or_unsupporting_server_leaves_the_table_and_a_busy_one_stays),
        TEST(an_address_is_checked_at_most_once_a_minute),
        TEST(a_record_with_only_a_relay_is_published_within_its_scope),
        TEST(services_wait_for_the_record_and_are_renewed_within_eight_hours),
        TEST(a_lookup_finds_what_this_peer_holds_and_offers),
        TEST(a_full_lookup_drops_the_farthest_of_its_larger_track),
        TEST(a_track_asks_80_servers_and_no_banned_one),
        TEST(a_lookup_waits_for_one_of_64_short_links_until_its_deadline),
        TEST(a_short_link_is_reused_for_half_of_its_time),
        TEST(a_linked_target_is_always_asked),
        TEST(malformed_values_end_the_link),
        TEST(a_response_has_at_most_20_providers),
        TEST(a_service_needs_an_address_of_the_askers_scope),
        TEST(a_contact_moves_at_once_unless_that_loses_a_confirmation),
        TEST(a_record_is_put_at_two_servers_of_a_group_and_only_within_its_scope),
        TEST(a_service_at_the_peer_port_needs_that_port_to_be_reachable),
        TEST(neither_a_notification_nor_the_end_of_a_visit_changes_the_table),
        TEST(the_record_is_published_early_for_a_new_role_or_few_holders),
        TEST(half_empty_buckets_are_refreshed_every_hour),
        TEST(a_request_stalls_after_five_times_the_fastest_response)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}

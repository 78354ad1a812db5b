/* The DHT: what it finds, whom it believes, and what a stranger gets. */
#include "tests/support/dht_net.h"

static struct dht_result find_record(struct member *by, const struct member *of)
{
    return world_await(dht_find_record(by->dht, key_of(of)));
}

static struct ip_port address_of(const char *text)
{
    struct ip_port a;
    assert_true(ip_parse(text, P2P_PORT, &a));
    return a;
}

/* ---- a peer that says what the test wants ---- */

static struct {
    uint8_t response[DHT_RESPONSE_MAX]; /* to FIND_NODE and GET */
    size_t len;
    struct swarm_peer *peer; /* of the last link that came up */
    uint32_t statuses[256], ups, ends;
    uint8_t last[DHT_RESPONSE_MAX];
    size_t last_len;
} actor;

static void actor_up(void *self, struct swarm_peer *peer)
{
    (void)self;
    actor.peer = peer;
    actor.ups++;
}

static void actor_ended(void *self, const struct swarm_end *end)
{
    (void)self, (void)end;
    actor.ends++;
}

static void actor_message(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self;
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){actor.response, m->kind == KIND_DHT_PUT ? 0 : actor.len});
}

static void actor_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    actor.statuses[r->status]++;
    if ((actor.last_len = r->body.len)) memcpy(actor.last, r->body.bytes, r->body.len);
}

static struct member *add_actor(const char *address, unsigned traits, const uint8_t *key)
{
    static const struct swarm_kind kinds[] = {{KIND_FIND_NODE, LANE_CONTROL, 1024, 4000, false},
                                              {KIND_DHT_GET, LANE_CONTROL, 1024, 4000, false},
                                              {KIND_DHT_PUT, LANE_CONTROL, 1024, 4000, false},
                                              {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol protocol = {.kinds = kinds, .capabilities = DHT_CAPABILITY, .short_links = true, .up = actor_up,
                                                   .message = actor_message, .response = actor_response, .ended = actor_ended};
    struct member *m = world_host(address, traits);
    if (key) { /* the simulated network does not ask for proof */
        peer_host_stop(m->host);
        memcpy(m->host->key.public_key, key, 32);
        memcpy(m->host->options.key, key, 32);
        peer_host_start(m->host);
        if (traits & REGISTERED) *registry_slot(key) = key_of(m);
    }
    assert_int_equal(swarm_add(m->host->swarm, &protocol, NULL, NULL), 0);
    return m;
}

static void respond_with(const uint8_t *value, size_t len)
{
    dsdn_store16(actor.response, P2P_PORT);
    actor.response[2] = 0;
    dsdn_store16(actor.response + 3, (uint16_t)len);
    if (len) memcpy(actor.response + 5, value, len);
    actor.len = len ? 5 + len : 3;
}

static void name_contact(const uint8_t key[32], const struct ip_port *address)
{
    memcpy(actor.response + actor.len, key, 32);
    peer_address_encode(address, actor.response + actor.len + 32);
    actor.len += DHT_CONTACT_LEN;
    actor.response[2]++;
}

static struct swarm_peer *visit(struct member *from, struct member *to)
{
    actor.peer = NULL;
    assert_true(swarm_dial_short(from->host->swarm, &to->host->address, key_of(to)));
    peer_net_run(world.net, 300);
    return actor.peer;
}

static void request(struct swarm_peer *peer, uint8_t kind, uint16_t port, const uint8_t target[32], uint8_t type, struct dsdn_view value)
{
    uint8_t body[1024];
    dsdn_store16(body, port);
    memcpy(body + 2, target, 32);
    body[34] = type;
    if (value.len) memcpy(body + DHT_HEAD_LEN, value.bytes, value.len);
    assert_true(swarm_request(peer, kind, (struct dsdn_view){body, DHT_HEAD_LEN + value.len}, 5000, 0));
}

static bool put(struct swarm_peer *peer, const uint8_t target[32], uint8_t type, const uint8_t *value, size_t len)
{
    uint32_t before = actor.statuses[SWARM_OK];
    request(peer, KIND_DHT_PUT, 0, target, type, (struct dsdn_view){value, len});
    peer_net_run(world.net, 120);
    return actor.statuses[SWARM_OK] > before;
}

static bool put_service(struct swarm_peer *peer, const struct member *by, uint8_t service, int64_t age_ms)
{
    const uint8_t target[32] = {service};
    const struct dht_provider p = {.address = by->host->address, .time_ms = swarm_time(by->host->swarm) - (uint64_t)age_ms};
    uint8_t bytes[DHT_SERVICE_LEN];
    dht_service_sign(&p, target, &by->host->key, bytes);
    return put(peer, target, DHT_SERVICE, bytes, sizeof bytes);
}

static void introduce(struct member *m, struct member *to)
{
    struct swarm_peer *peer = visit(m, to);
    request(peer, KIND_FIND_NODE, P2P_PORT, key_of(m), 0, (struct dsdn_view){NULL, 0});
    peer_net_run(world.net, 120);
    swarm_disconnect(peer, BYE_PEX_COMPLETED, NULL);
}

static int begin(void **unused)
{
    (void)unused;
    world_begin(1);
    memset(&actor, 0, sizeof actor);
    actor.len = 3; /* it does not serve, and knows nobody */
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    world_end();
    return 0;
}

/* ---- finding ---- */

static void a_newcomer_finds_the_newest_record(void **unused)
{
    (void)unused;
    world_grow(40, 0);
    struct member *home = world_join(NULL, UNREACHABLE);
    peer_net_run(world.net, 3000);
    home->record.counter++;
    home->record.relays[home->record.relay_cnt++].address = address_of("12.0.0.9");
    peer_net_run(world.net, 2000);
    assert_int_equal(dht_counters(home->dht).records, 0);
    for (uint32_t i = 0; i < 40; i++)
        for (uint32_t c = 0; c < world.members[i].dht->contact_cnt; c++) assert_false(dsdn_equal32(world.members[i].dht->contacts[c].key, key_of(home)));
    member_kill(home);
    struct member *client = world_join(NULL, CLIENT);
    struct dht_result r = find_record(client, home);
    assert_true(r.found && r.record.counter == 2 && r.record.relay_cnt == 1);
    r = find_record(client, client);
    assert_true(!r.found && r.answered >= DHT_K);

    /* Only the lasting links are counted, and only they are left. */
    peer_net_run(world.net, 1000);
    assert_in_range(swarm_count(client->host->swarm), 1, 2);
    assert_int_equal(swarm_counters(client->host->swarm)->dials, 2);
    assert_true(client->dht->counters.dials > 10 && client->dht->visit_cnt == 0);
}

static void a_short_link_leaves_the_lasting_one_alone(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0), *a = add_actor(NULL, 0, NULL);
    struct swarm_peer *lasting = peer_net_link(a->host, server->host);
    assert_true(visit(a, server)->is_short);
    assert_ptr_equal(swarm_find(a->host->swarm, key_of(server)), lasting);
    assert_int_equal(swarm_count(server->host->swarm), 1);
    assert_int_equal(swarm_counters(server->host->swarm)->handshakes, 1);
    peer_net_run(world.net, SWARM_SHORT_MS - 500);
    assert_int_equal(actor.ends, 0);
    peer_net_run(world.net, 1000);
    assert_int_equal(actor.ends, 1);
    assert_int_equal(swarm_count(server->host->swarm), 1);
    assert_null(swarm_ended(server->host->swarm, 0));
}

static void services_are_found_and_values_expire(void **unused)
{
    (void)unused;
    world_grow(3, 0);
    struct member *m = world.members, *node = world_join(NULL, REGISTERED), *home = world_join(NULL, UNREACHABLE);
    const struct ip_port any = {.port = 8088};
    assert_true(dht_announce(node->dht, "gateway", &any) && dht_announce(m[1].dht, "gateway", NULL) && dht_announce(home->dht, "gateway", NULL));
    assert_false(dht_announce(node->dht, "Gateway", NULL) || dht_announce(node->dht, "", NULL));
    peer_net_run(world.net, 5000);
    member_kill(node);
    member_kill(home);
    struct dht_result r = world_await(dht_find_service(m->dht, "gateway"));
    assert_int_equal(r.provider_cnt, 2);
    assert_true(r.providers[0].registered && dsdn_equal32(r.providers[0].key, key_of(node)) && r.providers[0].address.port == 8088);
    assert_memory_equal(r.providers[0].address.ip, node->host->address.ip, 16);
    assert_false(world_await(dht_find_service(m->dht, "s3")).found);

    world.net->step_ms = world.net->tick_ms = 500;
    peer_net_run(world.net, DHT_SERVICE_MS - 120000);
    assert_int_equal(world_await(dht_find_service(m->dht, "gateway")).provider_cnt, 2);
    peer_net_run(world.net, 240000);
    assert_int_equal(world_await(dht_find_service(m->dht, "gateway")).provider_cnt, 1);
    peer_net_run(world.net, DHT_RECORD_MS - DHT_SERVICE_MS - 360000);
    assert_true(find_record(m, node).found);
    peer_net_run(world.net, 480000);
    assert_false(find_record(m, node).found);
    assert_int_equal(dht_counters(m->dht).records, 2); /* those that were published again */
}

static void private_addresses_stay_in_their_network(void **unused)
{
    (void)unused;
    struct member *server = world_join("192.168.0.1", 0), *near = world_join("192.168.0.2", 0);
    near->record.addresses[near->record.address_cnt++] = address_of("12.0.0.2");
    peer_net_run(world.net, 5000);
    struct member *far = add_actor(NULL, 0, NULL);
    request(visit(far, server), KIND_DHT_GET, 0, key_of(near), DHT_RECORD, (struct dsdn_view){NULL, 0});
    peer_net_run(world.net, 120);
    assert_true(dht_counters(server->dht).contacts == 1 && dht_counters(server->dht).records == 1);
    assert_int_equal(actor.last_len, 3);
    assert_int_equal(find_record(server, near).record.address_cnt, 2);

    /* A public peer can neither have one dialled, nor have one returned. */
    struct member *client = world_host(NULL, CLIENT);
    uint8_t bytes[PEER_RECORD_MAX];
    member_open(client);
    assert_non_null(peer_net_link(client->host, far->host));
    name_contact(key_of(server), &server->host->address);
    assert_false(find_record(client, near).found);
    assert_int_equal(client->dht->counters.dials, 0);
    respond_with(bytes, peer_record_sign(&near->record, &near->host->key, bytes));
    const struct dht_result r = find_record(client, near);
    assert_true(r.record.address_cnt == 1 && ip_scope(r.record.addresses) == IP_PUBLIC);
}

/* ---- liars ---- */

static void false_records_are_dropped_and_their_senders_named(void **unused)
{
    (void)unused;
    struct member *m = world_join(NULL, 0), *victim = world_host(NULL, 0);
    for (uint32_t i = 0; i < 4; i++) {
        struct member *liar = add_actor(NULL, 0, NULL), *signer = i < 2 ? victim : liar;
        const struct dht_provider p = {.address = liar->host->address, .time_ms = swarm_time(m->host->swarm)};
        uint8_t bytes[PEER_RECORD_MAX], target[32];
        dht_service_target(m->dht, "gateway", target);
        dht_service_sign(&p, target, &signer->host->key, bytes);
        size_t len = i % 2 ? DHT_SERVICE_LEN : peer_record_sign(&signer->record, &signer->host->key, bytes);
        bytes[32] ^= 1;
        respond_with(bytes, i < 2 ? len : 0);
        if (i < 2) assert_non_null(peer_net_link(m->host, liar->host));
        if (i < 2) assert_false(world_await(i ? dht_find_service(m->dht, "gateway") : dht_find_record(m->dht, key_of(victim))).found);
        if (i >= 2) assert_false(put(visit(liar, m), i % 2 ? target : key_of(liar), i % 2, bytes, len));
        assert_int_equal(m->bans, i + 1);
        assert_memory_equal(m->banned, key_of(liar), 32);
    }
    assert_true(dht_counters(m->dht).false_records == 4 && m->dht->value_cnt == 0 && m->dht->contact_cnt == 0);
}

/* Forty strangers stand nearer to the key than any honest peer, name only each other, and keep nothing. */
static void cheap_keys_cannot_hide_a_registered_node(void **unused)
{
    (void)unused;
    world_grow(30, REGISTERED);
    respond_with(NULL, 0);
    struct member *victim = world_host(NULL, REGISTERED), *client = world_host(NULL, CLIENT), *cheap = victim + 2;
    for (uint8_t i = 1; i <= 40; i++) {
        uint8_t key[32];
        memcpy(key, key_of(victim), 32);
        key[31] ^= i;
        struct member *m = add_actor(NULL, 0, key);
        if (i <= DHT_NEAREST) name_contact(key, &m->host->address);
        for (uint32_t j = 0; j < 30; j++) {
            struct swarm_peer peer = {.address = m->host->address, .outbound = true};
            memcpy(peer.key, key, 32);
            dht_table_note(world.members[j].dht, &peer, P2P_PORT);
        }
    }
    member_open(victim);
    member_open(client);
    assert_non_null(peer_net_link(victim->host, world.members[0].host));
    peer_net_run(world.net, 5000);
    member_kill(victim);
    assert_non_null(peer_net_link(client->host, cheap->host));
    assert_false(find_record(client, victim).found);
    assert_non_null(peer_net_link(client->host, world.members[1].host));
    assert_true(find_record(client, victim).found);
    for (uint32_t j = 0; j < 30; j += 5) assert_true(find_record(&world.members[j], victim).found);
}

static void a_liar_has_two_addresses_of_a_group_dialled(void **unused)
{
    (void)unused;
    struct member *m = world_join(NULL, CLIENT), *liar = add_actor(NULL, 0, NULL);
    for (uint8_t i = 0; i < DHT_NEAREST; i++) {
        struct ip_port address = address_of("12.0.0.1");
        address.ip[15] = i + 1;
        name_contact((const uint8_t[32]){i}, &address);
    }
    assert_non_null(peer_net_link(m->host, liar->host));
    assert_false(find_record(m, liar).found);
    assert_int_equal(m->dht->counters.dials, 2);
    name_contact((const uint8_t[32]){99}, &liar->host->address); /* one too many */
    assert_false(find_record(m, liar).found);
    assert_int_equal(swarm_ended(m->host->swarm, 0)->reason, BYE_MALFORMED);
}

/* ---- limits ---- */

static void a_bucket_takes_twenty_and_two_of_a_group(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0);
    uint8_t key[32] = {(uint8_t)~key_of(server)[0]};
    for (uint32_t i = 0; i < 3 + 19 + 2; i++) {
        char address[32];
        (void)snprintf(address, sizeof address, "12.%u.0.%u", i < 3 || i == 23 ? 0 : i, i + 1);
        key[16] = (uint8_t)i;
        introduce(add_actor(address, i >= 22 ? REGISTERED : 0, key), server);
        peer_net_run(world.net, 500);
        assert_int_equal(dht_counters(server->dht).contacts, i < 2 ? i + 1 : i < 20 ? i : 20);
    }
    uint32_t registered = 0, of_group = 0;
    for (const struct dht_contact *c = server->dht->contacts; c < server->dht->contacts + 20; c++)
        registered += c->registered, of_group += c->address.ip[13] == 0;
    assert_true(registered == 2 && of_group == 2);
}

static void a_contact_is_passed_on_once_it_has_answered(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0), *a = add_actor(NULL, 0, NULL);
    struct swarm_peer *peer = visit(a, server);
    for (int i = 0; i < 3; i++) { /* nothing listens at that port, and it is dialled once a minute */
        request(peer, KIND_FIND_NODE, 9, key_of(a), 0, (struct dsdn_view){NULL, 0});
        peer_net_run(world.net, i ? 1000 : 6000);
        assert_int_equal(actor.last_len, 3);
    }
    assert_int_equal(server->dht->counters.dials, 1);
}

static void an_address_gets_twenty_requests_a_second(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0);
    struct swarm_peer *peers[3] = {visit(add_actor("12.0.0.1:1", 0, NULL), server), visit(add_actor("12.0.0.1:2", 0, NULL), server),
                                   visit(add_actor("12.0.0.1:3", REGISTERED, NULL), server)};
    for (int i = 0; i < 21 + 20; i++) request(peers[i < 21 ? i % 2 : 2], KIND_FIND_NODE, 0, key_of(server), 0, (struct dsdn_view){NULL, 0});
    peer_net_run(world.net, 200);
    assert_true(actor.statuses[SWARM_OK] == 40 && actor.statuses[SWARM_BUSY] == 1);
}

static void a_key_stores_its_own_record_and_sixteen_services(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0), *other = world_host(NULL, 0), *a = add_actor("12.0.0.1", 0, NULL);
    struct swarm_peer *peer = visit(a, server);
    uint8_t bytes[PEER_RECORD_MAX];
    assert_false(put(peer, key_of(other), DHT_RECORD, bytes, peer_record_sign(&other->record, &other->host->key, bytes)));
    assert_true(put(peer, key_of(a), DHT_RECORD, bytes, peer_record_sign(&a->record, &a->host->key, bytes)));
    a->record.counter--;
    assert_false(put(peer, key_of(a), DHT_RECORD, bytes, peer_record_sign(&a->record, &a->host->key, bytes)));
    assert_false(put_service(peer, other, 0, 0) || put_service(peer, a, 0, DHT_SERVICE_MS) || put_service(peer, a, 0, -DHT_SKEW_MS - 1000));
    for (uint8_t i = 0; i <= DHT_SERVICES; i++) assert_int_equal(put_service(peer, a, i, 0), i < DHT_SERVICES);
    assert_true(put_service(peer, a, 0, 0));
    /* Of one service, two strangers in a group. */
    for (int i = 0; i < 3; i++) {
        struct member *b = add_actor(i == 0 ? "12.0.0.2" : i == 1 ? "12.0.0.3" : "12.0.0.4", i == 2 ? REGISTERED : 0, NULL);
        assert_int_equal(put_service(visit(b, server), b, 0, 0), i != 1);
    }
    server->traits = UNREACHABLE;
    peer_net_run(world.net, 100);
    assert_false(put_service(peer, a, 0, 0));
    assert_int_equal(server->bans, 0);
}

static void strangers_do_not_displace_registered_values(void **unused)
{
    (void)unused;
    struct dht *d = world_join(NULL, 0)->dht;
    const struct dht_value *held[DHT_PROVIDERS];
    uint8_t bytes[32] = {0};
    struct dht_value v = {.type = DHT_SERVICE, .scope = IP_PUBLIC, .registered = true, .from = address_of("12.0.0.1")};
    assert_true(dht_store_put(d, &v, (struct dsdn_view){bytes, 32}));
    v.registered = false;
    for (uint32_t i = 1; i <= 65 + 69 + 2048; i++) { /* one service, then one address, then everything */
        bool one_address = i > 65 && i <= 65 + 69;
        dsdn_store32(bytes, i);
        dsdn_store32(v.target, i <= 65 ? 0 : i);
        dsdn_store16(v.from.ip + 13, (uint16_t)(one_address ? 0 : i));
        assert_int_equal(dht_store_put(d, &v, (struct dsdn_view){bytes, 32}), i != 65 + 69);
        if (i == 65) assert_int_equal(d->value_cnt, 1 + 64);
    }
    assert_int_equal(d->value_cnt, 1 + 2048);
    assert_true(dht_store_get(d, DHT_SERVICE, (const uint8_t[32]){0}, IP_PUBLIC, held) == 1 && held[0]->registered);
}

static void short_links_have_places_of_their_own(void **unused)
{
    (void)unused;
    struct member *server = world_join(NULL, 0), *a = add_actor("12.0.0.1", 0, NULL), *node = add_actor(NULL, REGISTERED, NULL);
    (void)visit(node, server);
    for (uint32_t i = 0; i < 5; i++) (void)visit(a, server);
    assert_int_equal(actor.ends, 1);
    assert_non_null(peer_net_link(a->host, server->host));
    for (uint32_t i = 0; i < SWARM_SHORT_INBOUND - 5; i++) (void)swarm_dial_short(add_actor(NULL, 0, NULL)->host->swarm, &server->host->address, key_of(server));
    peer_net_run(world.net, 500);
    assert_int_equal(actor.ends, 1);
    (void)visit(add_actor(NULL, 0, NULL), server);
    peer_net_run(world.net, 500);
    assert_int_equal(actor.ends, 2);
    assert_int_equal(swarm_count(server->host->swarm), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_newcomer_finds_the_newest_record),
                                       TEST(a_short_link_leaves_the_lasting_one_alone),
                                       TEST(services_are_found_and_values_expire),
                                       TEST(private_addresses_stay_in_their_network),
                                       TEST(false_records_are_dropped_and_their_senders_named),
                                       TEST(cheap_keys_cannot_hide_a_registered_node),
                                       TEST(a_liar_has_two_addresses_of_a_group_dialled),
                                       TEST(a_bucket_takes_twenty_and_two_of_a_group),
                                       TEST(a_contact_is_passed_on_once_it_has_answered),
                                       TEST(an_address_gets_twenty_requests_a_second),
                                       TEST(a_key_stores_its_own_record_and_sixteen_services),
                                       TEST(strangers_do_not_displace_registered_values),
                                       TEST(short_links_have_places_of_their_own)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}

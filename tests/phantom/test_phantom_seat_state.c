/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* What one seat keeps about its events, peers and vertices, and how it ends without memory. */
#include "tests/phantom/one_seat.h"

#include "products/phantom/crypto/blake3.h"
#include "tests/support/fail_nth.h"

static void coins_follow_from_the_secret_key_and_the_place_of_the_vertex(void **state)
{
    (void)state;
    start(1, true);
    sim_add_node(hub, NULL);
    phantom_seat_peer(node->seat, 1, true);
    for (uint64_t made = 2; made <= 80; made++) {
        CHAIN_MUST(tick(1000));
        const struct phantom_vertex v = newest_vertex();
        uint8_t text[80], hash[32];
        memcpy(text, node->key.secret, 32);
        memcpy(text + 32, v.genesis, 32);
        dsdn_store64(text + 64, v.epoch);
        dsdn_store64(text + 72, v.number);
        phantom_blake3_tagged("phantom/coins/1", text, sizeof text, hash);
        assert_int_equal(v.coins, hash[0] & 7);
        assert_true(sim_status(node).made == made && sim_status(node).vertices == made);
        assert_true(sim_status(node).round == made % 70 && !sim_status(node).unordered_vertices);
    }
}

static uint64_t waited_sum_ms;

static void note_ordered(void *self, const struct dsdn_prepared *batch, uint32_t op, uint64_t waited_ms)
{
    (void)self;
    assert_int_equal(batch->ops[op].event, phantom_EVENT_utxo_tx_submitted);
    waited_sum_ms += waited_ms;
}

static void only_submitted_events_are_reported_with_the_time_since_they_arrived(void **state)
{
    (void)state;
    start(1, false);
    node->seat->host.ordered = note_ordered;
    CHAIN_MUST(tick(5) || forward(0, true) || forward(1, true) || tick(7) || hub_submit(node, 1, 64) ||
               forward(1, true) || tick(30));
    size_t len = put_transaction(0, true, payload);
    len += put_transaction(1, true, payload + len);
    sim->now_ms -= 10; /* the seat's clock does not go back */
    CHAIN_MUST(receive(0, sign(0, first, len)));
    assert_int_equal(waited_sum_ms, 37);
    assert_true(sim_status(node).checked == 2 && !sim_status(node).pool_bytes);
}

static void an_event_may_fill_the_pool_exactly(void **state)
{
    (void)state;
    start(1, false);
    CHAIN_MUST(forward(0, true) || forward(1, true));
    const size_t size = sim_status(node).pool_bytes / 2;
    for (uint32_t fits = 0; fits < 2; fits++) {
        node->seat->options.pool_bytes = 4 * size - !fits;
        CHAIN_MUST(forward(2, true));
        assert_int_equal(sim_status(node).pool_events, 2 + fits);
    }
    CHAIN_MUST(hub_submit(node, 3, 64));
    assert_int_equal(hub_submit(node, 4, 64), DSDN_E_AGAIN);
}

static void each_attempt_goes_to_the_next_position_until_the_committee_changes(void **state)
{
    (void)state;
    start(4, false);
    for (uint8_t peer = 0; peer < 4; peer++) CHAIN_MUST(status(peer, 0, 0, peer, 0));
    uint8_t leaf[32];
    phantom_payload_leaf(payload, put_transaction(0, true, payload), leaf);
    CHAIN_MUST(hub_submit(node, 0, 64));
    for (uint32_t attempt = 0; attempt < 4; attempt++) {
        if (attempt == 3) phantom_pool_reroute(node->seat);
        CHAIN_MUST(tick(0));
        assert_int_equal(receivers(EVENTS), 1u << (leaf[0] + attempt % 3) % 4);
        phantom_ledger_edit(dsdn_engine_state_for_restore(node->engine), 0)->anchors += 8;
    }
}

static void a_peer_keeps_its_penalties_when_it_reconnects(void **state)
{
    (void)state;
    start(4, false);
    struct peer *peer = &node->seat->peers[1];
    peer->unsponsored = 3, peer->muted_ms = 4, peer->costly_ms = 5;
    CHAIN_MUST(status(1, 9, 9, 2, 0) || status(2, 0, 6, 3, 0));
    assert_int_equal(sim_status(node).peers_certified, 9);
    phantom_seat_peer(node->seat, 1, false);
    phantom_seat_peer(node->seat, PHANTOM_PEERS_MAX, true);
    assert_true(sim_status(node).peer_cnt == 3 && sim_status(node).peers_certified == 6);
    receivers(STATUS);
    phantom_seat_peer(node->seat, 1, true);
    assert_int_equal(receivers(STATUS), 2);
    assert_true(peer->unsponsored == 3 && peer->muted_ms == 4 && peer->costly_ms == 5 &&
                peer->position == -1);
}

static void a_new_epoch_forgets_waiting_vertices_pages_and_forks(void **state)
{
    (void)state;
    start(4, false);
    struct phantom_seat *seat = node->seat;
    struct phantom_vertex orphan = {.number = 1, .parent_cnt = 2, .parents = {{1}, {2}}};
    CHAIN_MUST(receive(1, sign(1, &orphan, 0)) || status(1, 9, 0, 1, 0) || tick(500));
    assert_true(seat->pages.open && sim_status(node).waiting_bytes > sizeof orphan);
    seat->peers[1].unsponsored = 3;
    phantom_epoch_begin(seat);
    assert_false(seat->pages.open || seat->peers[1].page_back || seat->peers[1].unsponsored ||
                 seat->peers[1].waiting_bytes || sim_status(node).waiting_bytes);
    assert_true(seat->pages.peer == 1 && seat->epoch.began_ms == sim->now_ms &&
                seat->epoch.moved_ms == sim->now_ms);
    memset(sent, 0, sizeof sent);
    CHAIN_MUST(tick(0));
    assert_true(receivers(STATUS) == 15 && !receivers(WANT_PAGE));

    uint32_t requests = 0;
    while (requests < 5000 && phantom_may_serve(seat, 0)) requests++;
    assert_int_equal(requests, 4095);
}

static size_t damaged_at;

/* Flips a bit in the record of first[1], or appends a byte to it. */
static int get_damaged(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value,
                       struct dsdn_error *error)
{
    static uint8_t copy[512];
    int rc = node->seat->host.get(self, key, value, error);
    if (rc || !dsdn_equal32(key + 9, first[1].id)) return rc;
    memcpy(copy, value->bytes, value->len);
    copy[damaged_at] ^= 1;
    *value = (struct dsdn_view){copy, value->len + (damaged_at == value->len)};
    return DSDN_OK;
}

static int audit(struct dsdn_engine *engine, struct phantom_host host, bool skip_signatures)
{
    struct phantom_seat *seat;
    struct dsdn_view batch;
    int rc = phantom_seat_new(
        engine, &host, &(struct phantom_seat_options){.skip_signatures = skip_signatures}, &seat, NULL);
    if (rc) return rc;
    const struct phantom_seat_options *o = &seat->options;
    assert_true(o->witness_ms == 1000 && o->vertex_ms == 50 && o->retry_ms == 500 && o->patience_ms == 4000 &&
                o->waiting_bytes == 4 << 20 && o->pool_bytes == 32 << 20);
    while (!rc) rc = phantom_seat_derive(seat, &batch, NULL);
    phantom_seat_free(seat);
    return rc;
}

static void an_audit_notices_each_damaged_byte_of_a_record(void **state)
{
    (void)state;
    start(4, false);
    offer_first(2);
    const size_t len = 10 + FIRST_VERTEX_LEN + phantom_step_size(4);
    for (damaged_at = 0; damaged_at <= len + 1; damaged_at++)
        assert_int_equal(audit(node->engine,
                               (struct phantom_host){.self = node->seat->host.self, .get = get_damaged},
                               false),
                         damaged_at <= len ? DSDN_E_CHECKSUM : DSDN_E_AGAIN);
}

static void without_memory_a_seat_stops_or_derives_the_same_batches(void **state)
{
    (void)state;
    start(1, false);
    CHAIN_MUST(receive(0, sign(0, first, put_transaction(0, true, payload))));
    add_anchors(2);
    const struct phantom_host host = {.self = node->seat->host.self, .get = node->seat->host.get};
    for (unsigned n = 1, done = 0; !done; n++) {
        struct dsdn_engine *engine;
        CHAIN_MUST(dsdn_engine_new(&phantom_catalogue, NULL, &engine, &chain_error) ||
                   dsdn_engine_genesis(engine, hub->genesis.bytes, hub->genesis.len, &chain_error));
        fail_only(n);
        int rc = audit(engine, host, true);
        done = fail_nth(0);
        if (done || rc != DSDN_E_NO_MEMORY) {
            assert_int_equal(rc, DSDN_E_AGAIN);
            assert_memory_equal(dsdn_head(dsdn_engine_state(engine))->batch_hash,
                                dsdn_head(node->seat->state)->batch_hash, 32);
        }
        dsdn_engine_free(engine);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(coins_follow_from_the_secret_key_and_the_place_of_the_vertex),
        TEST(only_submitted_events_are_reported_with_the_time_since_they_arrived),
        TEST(an_event_may_fill_the_pool_exactly),
        TEST(each_attempt_goes_to_the_next_position_until_the_committee_changes),
        TEST(a_peer_keeps_its_penalties_when_it_reconnects),
        TEST(a_new_epoch_forgets_waiting_vertices_pages_and_forks),
        TEST(an_audit_notices_each_damaged_byte_of_a_record),
        TEST(without_memory_a_seat_stops_or_derives_the_same_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

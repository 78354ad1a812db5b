/* The messages and timers of one seat. */
#include "tests/phantom/one_seat.h"

static void a_header_has_the_documented_layout(void **state)
{
    (void)state;
    uint8_t bytes[212] = {1, [32] = 2, [40] = 3, [72] = 4, [80] = 5, [113] = 1, 6, 1, 7, [148] = 8}, id[32];
    struct phantom_vertex v;
    assert_int_equal(phantom_vertex_decode(bytes, sizeof bytes, &v, NULL), DSDN_OK);
    assert_true(v.genesis[0] == 1 && v.epoch == 2 && v.seat[0] == 3 && v.number == 4 && v.root[0] == 5);
    assert_true(v.event_cnt == 256 && v.coins == 6 && v.parents[0][0] == 7 && v.signature[0] == 8);
    assert_int_equal(phantom_vertex_encode(&v, message), sizeof bytes);
    assert_memory_equal(message, bytes, sizeof bytes);
    phantom_blake3_tagged("phantom/vertex/1", bytes, 148, id);
    assert_memory_equal(v.id, id, 32);
    bytes[112] = 1;
    assert_int_equal(phantom_vertex_decode(bytes, sizeof bytes, &v, NULL), DSDN_E_TOO_LARGE);
    bytes[112] = bytes[72] = 0;
    assert_int_equal(phantom_vertex_decode(bytes, sizeof bytes, &v, NULL), DSDN_E_MALFORMED);
    bytes[72] = 1, bytes[115] = 0;
    assert_int_equal(phantom_vertex_decode(bytes, sizeof bytes, &v, NULL), DSDN_E_MALFORMED);
}

static void each_message_has_its_length(void **state)
{
    (void)state;
    static const struct {
        uint8_t type, len;
        bool exact;
    } types[] = {{STATUS, 27, true},      {VERTEX, 9, false},  {WANT_VERTEX, 41, true},
                 {WANT_PAGE, 17, true},   {PAGE, 17, false},   {SIGNATURE, 114, true},
                 {WANT_BATCHES, 9, true}, {BATCHES, 9, false}, {EVENTS, 9, false}};
    start(4, false);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        begin(types[i].type, 1);
        assert_int_equal(receive(0, types[i].len - 1u), DSDN_E_MALFORMED);
        assert_int_equal(receive(0, types[i].len), DSDN_OK);
        if (types[i].exact) assert_int_equal(receive(0, types[i].len + 1u), DSDN_E_MALFORMED);
    }
    assert_int_equal(sim_status(node).refused, 14);
    assert_int_equal(receive(5, 9), DSDN_E_USAGE);
    assert_int_equal(receive(PHANTOM_PEERS_MAX, 9), DSDN_E_USAGE);
    begin(EVENTS + 1, 0);
    assert_int_equal(receive(0, 9), DSDN_E_MALFORMED);
    assert_int_equal(status(0, 0, 0, 64, 0), DSDN_E_MALFORMED);
    assert_int_equal(status(0, 0, 0, 63, 2), DSDN_E_MALFORMED);
    assert_int_equal(status(0, 0, 0, 63, 1), DSDN_OK);
}

static void a_follower_reports_serves_and_syncs_its_vertices(void **state)
{
    (void)state;
    const uint8_t expected[27] = {STATUS, [9] = 3, [25] = NO_POSITION};
    start(4, false);
    offer_first(3);
    phantom_seat_peer(node->seat, 1, false);
    assert_int_equal(sim_status(node).peer_cnt, 3);
    assert_int_equal(sim_status(node).unordered_vertices, 3);
    expect_after(250, STATUS, 13);
    assert_memory_equal(sent[STATUS].bytes, expected, sizeof expected);
    phantom_seat_peer(node->seat, 1, true);
    assert_int_equal(receivers(STATUS), 2);

    begin(WANT_PAGE, 0);
    message[9] = 1;
    CHAIN_MUST(receive(0, 17));
    assert_int_equal(sent[PAGE].len, 17 + 2 * (4 + FIRST_VERTEX_LEN));
    assert_memory_equal(sent[PAGE].bytes + 21 + 40, first[1].seat, 32);

    /* A peer that has used up its allowance is served again in the next period. */
    begin(WANT_VERTEX, 0);
    for (int i = 0; i < 4096; i++) CHAIN_MUST(receive(0, 41));
    memcpy(message + 9, first[2].id, 32);
    for (uint32_t peer = 0; peer < 2; peer++) CHAIN_MUST(receive(peer, 41));
    assert_int_equal(receivers(VERTEX), 2);
    CHAIN_MUST(tick(749));
    CHAIN_MUST(receive(0, 41));
    assert_int_equal(receivers(VERTEX), 1);
    assert_true(node->disk.synced < node->disk.end);
    CHAIN_MUST(tick(1));
    assert_int_equal(node->disk.synced, node->disk.end);
}

static void a_signed_vertex_must_fit_the_committee_and_the_profile(void **state)
{
    (void)state;
    start(4, false);
    offer_first(4);
    struct phantom_vertex v = {.epoch = 0};
    assert_int_equal(receive(0, sign(4, &v, 0)), DSDN_E_AUTHORITY);
    v.epoch = 1;
    size_t len = sign(0, &v, 0);
    message[1] = 0;
    assert_int_equal(receive(0, len), DSDN_E_AUTHORITY);
    for (uint8_t foreign = 0; foreign < 2; foreign++) {
        v = first[0], v.event_cnt = !foreign, v.genesis[31] ^= foreign;
        phantom_vertex_sign(&v, &hub->nodes[0]->key);
        assert_int_equal(receive(0, 9 + phantom_vertex_encode(&v, message + 9)),
                         foreign ? DSDN_E_WRONG_GENESIS : DSDN_E_BODY_HASH);
    }
    for (uint32_t i = 0; i < 3; i++) len = put_transaction(i, true, payload + i * len);
    static const struct {
        uint8_t parents, events;
        int code;
    } cases[] = {{3, 2, DSDN_OK}, {4, 2, DSDN_E_MALFORMED}, {3, 3, DSDN_E_TOO_LARGE}};
    for (uint32_t seat = 0; seat < 3; seat++) {
        v = (struct phantom_vertex){.number = 1, .parent_cnt = cases[seat].parents};
        for (uint32_t i = 0; i < 4; i++) memcpy(v.parents[i], first[(seat + i) % 4].id, 32);
        assert_int_equal(receive(0, sign(seat, &v, cases[seat].events * len)), cases[seat].code);
    }
    v = child_of(&first[1], &first[0]); /* its seat has signed an invalid vertex */
    CHAIN_MUST(receive(1, sign(1, &v, 0)));
    assert_int_equal(sim_status(node).vertices, 5);
}

static void a_missing_parent_is_requested_from_the_senders_in_turn(void **state)
{
    (void)state;
    start(4, false);
    offer_first(2);
    sign(3, &first[3], 0);
    struct phantom_vertex parent = child_of(&first[3], &first[0]);
    sign(3, &parent, 0);
    for (uint32_t i = 0; i < 2; i++) {
        struct phantom_vertex v = child_of(&first[i], &parent);
        CHAIN_MUST(receive(i, sign(i, &v, 0)));
    }
    expect_after(125, WANT_VERTEX, 1);
    expect_after(250, WANT_VERTEX, 2);
    assert_memory_equal(sent[WANT_VERTEX].bytes + 9, parent.id, 32);

    /* The parent of a requested vertex is requested at once. */
    CHAIN_MUST(receive(2, sign(3, &parent, 0)));
    CHAIN_MUST(tick(0));
    assert_int_equal(receivers(WANT_VERTEX), 4);
    expect_after(250, WANT_VERTEX, 4);
    phantom_seat_peer(node->seat, 2, false);
    CHAIN_MUST(tick(7999 - 625));
    assert_int_equal(receivers(WANT_VERTEX), 1);
    assert_int_equal(sim_status(node).waiting_vertices, 2);
    CHAIN_MUST(tick(1));
    assert_int_equal(sim_status(node).waiting_vertices, 0);
}

/* A page with copies of the first vertex of seat 0, less the last `cut` bytes. */
static int page(uint32_t peer, uint64_t epoch, uint64_t from, size_t copies, size_t cut)
{
    size_t len = 17;
    sign(0, &first[0], 0);
    begin(PAGE, epoch);
    dsdn_store64(message + 9, from);
    while (copies--) {
        dsdn_store32(message + len, FIRST_VERTEX_LEN);
        len += 4 + phantom_vertex_encode(&first[0], message + len + 4);
    }
    return receive(peer, len - cut);
}

static void pages_are_requested_from_peers_that_stay_ahead(void **state)
{
    (void)state;
    start(4, false);
    for (uint32_t peer = 1; peer <= 2; peer++) CHAIN_MUST(status(peer, 9, 0, NO_POSITION, 0));
    expect_after(500, WANT_PAGE, 2);
    expect_after(500, WANT_PAGE, 4);
    CHAIN_MUST(page(0, 0, 0, 1, 0) || page(2, 1, 0, 1, 0) || page(2, 0, 1, 1, 0));
    assert_int_equal(page(1, 0, 0, 1, 1), DSDN_E_MALFORMED);
    CHAIN_MUST(page(1, 0, 0, 1, 0));
    assert_int_equal(sim_status(node).vertices, 0);

    /* A peer that helps is asked again at once.  Empty pages lead back in growing steps. */
    CHAIN_MUST(page(2, 0, 0, 256, 0) || tick(0));
    assert_int_equal(receivers(WANT_PAGE), 4);
    CHAIN_MUST(status(1, 0, 0, NO_POSITION, 0));
    static const uint64_t places[] = {256, 248, 232};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(dsdn_load64(sent[WANT_PAGE].bytes + 9), places[i]);
        CHAIN_MUST(page(2, 0, places[i], 0, 0));
        expect_after(62, WANT_PAGE, 4);
    }
    assert_int_equal(page(2, 0, 200, 257, 0), DSDN_E_MALFORMED);
}

static void batches_are_requested_when_far_behind_or_without_new_vertices(void **state)
{
    (void)state;
    start(4, false);
    CHAIN_MUST(status(0, 0, 4096, NO_POSITION, 0) || status(1, 0, 4097, NO_POSITION, 0));
    assert_int_equal(sim_status(node).peers_certified, 4097);
    expect_after(500, WANT_BATCHES, 2);
    begin(BATCHES, 0);
    assert_int_equal(receive(1, 13), DSDN_E_MALFORMED);
    assert_int_equal(receive(1, 13), DSDN_OK); /* no longer expected */
    phantom_seat_peer(node->seat, 1, false);
    offer_first(1);
    expect_after(4000, WANT_BATCHES, 1);
}

static void at_most_64_batches_wait_for_their_certificates(void **state)
{
    (void)state;
    static const struct {
        uint8_t sequence, position;
        int code;
    } cases[] = {{63, 0, DSDN_E_SIGNATURE}, {64, 0, DSDN_OK}, {0, 1, DSDN_E_MALFORMED}};
    start(1, false);
    offer_first(1);
    add_anchors(65);
    assert_int_equal(sim_status(node).applied, 64);
    assert_int_equal(sim_status(node).unordered_vertices, 2);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(SIGNATURE, 0);
        message[9] = cases[i].sequence, message[17] = cases[i].position;
        assert_int_equal(receive(0, 114), cases[i].code);
    }
}

static void a_certificate_for_another_batch_stops_the_seat(void **state)
{
    (void)state;
    static const struct {
        uint32_t epoch, signer;
        bool stops;
    } cases[] = {{1, 0, false}, {0, 1, false}, {0, 0, true}};
    start(1, false);
    offer_first(1);
    struct chain *other = chain_new(phantom_profile(dsdn_engine_state(node->engine)), 1);
    chain_mine(other, 1);
    const struct dsdn_batch *batch = &other->prepared.batch;
    CHAIN_MUST(status(0, 0, 1, 0, 0));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_sign_key key = chain_seat(cases[i].signer);
        uint8_t digest[32], signature[64], *item = message + 13 + batch->len;
        const uint8_t *signatures[] = {signature};
        expect_after(i ? 62 : 500, WANT_BATCHES, 1);
        begin(BATCHES, 0);
        dsdn_store32(message + 9, (uint32_t)batch->len);
        memcpy(message + 13, batch->bytes, batch->len);
        dsdn_certificate_message(hub->genesis.hash, cases[i].epoch, 0, batch->hash, digest);
        dsdn_sign(&key, digest, signature);
        size_t len = dsdn_certificate_encode(cases[i].epoch, signatures, 1, item + 4, 128);
        dsdn_store32(item, (uint32_t)len);
        assert_int_not_equal(receive(0, 17 + batch->len + len), DSDN_OK);
        assert_int_equal(tick(0), cases[i].stops ? DSDN_E_EQUIVOCATION : DSDN_OK);
    }
    assert_int_equal(node->log_len, 0);
    chain_free(other);
}

/* Submits a new transaction whose hash selects this one of four positions. */
static void submit_for(uint32_t position)
{
    static uint32_t number;
    uint8_t leaf[32];
    do phantom_payload_leaf(payload, put_transaction(++number, true, payload), leaf);
    while (leaf[0] % 4 != position);
    CHAIN_MUST(hub_submit(node, number, 0));
}

static void an_event_goes_to_its_position_or_the_next_that_is_reachable(void **state)
{
    (void)state;
    static const uint8_t positions[] = {0, 1, 1, NO_POSITION};
    start(4, false);
    for (uint32_t i = 0; i < 4; i++) CHAIN_MUST(status(i, 0, 0, positions[i], 0));
    submit_for(2);
    expect_after(500, EVENTS, 1); /* a new committee has this long to announce itself */
    submit_for(1);
    CHAIN_MUST(tick(1499));
    assert_int_equal(receivers(EVENTS), 6);
    submit_for(1);
    CHAIN_MUST(tick(1)); /* all peers have been silent for two seconds */
    assert_int_equal(receivers(EVENTS), 0);
    CHAIN_MUST(status(3, 0, 0, NO_POSITION, 0) || tick(0));
    assert_int_equal(receivers(EVENTS), 8);
}

static void an_event_is_sent_again_after_8_anchors_while_it_is_admitted(void **state)
{
    (void)state;
    start(1, false);
    offer_first(1);
    CHAIN_MUST(status(0, 0, 0, 0, 0) || hub_submit(node, 0, 0));
    for (uint32_t anchors = 0; anchors <= 16; anchors++, add_anchors(1)) {
        admitting = anchors <= 8;
        CHAIN_MUST(tick(0));
        assert_int_equal(receivers(EVENTS), anchors == 0 || anchors == 8);
        assert_int_equal(sim_status(node).pool_events, anchors < 16);
    }
    assert_int_equal(sim_status(node).pool_bytes, 0);
    assert_int_equal(hub_submit(node, 0, 0), DSDN_OK);
}

static void forwarded_events_are_limited(void **state)
{
    (void)state;
    start(4, false);
    assert_int_equal(forward(0, false), DSDN_E_SIGNATURE);
    phantom_seat_peer(node->seat, 0, false);
    phantom_seat_peer(node->seat, 0, true);
    CHAIN_MUST(tick(9999) || forward(0, true));
    assert_int_equal(sim_status(node).pool_events, 0);
    CHAIN_MUST(tick(1) || forward(0, true));
    const size_t each = sim_status(node).pool_bytes;
    for (uint32_t i = 1; i < 30; i++) CHAIN_MUST(forward(i, true));
    assert_in_range(sim_status(node).pool_bytes, 6144 - each + 1, 6144);
    assert_int_equal(hub_submit(node, 30, 0), DSDN_OK);
}

static void a_seat_paces_its_vertices_unless_they_are_full(void **state)
{
    (void)state;
    start(4, true);
    assert_int_equal(receivers(VERTEX), 7);
    CHAIN_MUST(status(1, 0, 0, NO_POSITION, 0) || status(2, 0, 0, NO_POSITION, 1));
    assert_int_equal(receivers(VERTEX), 2);
    offer_first(3);
    CHAIN_MUST(forward(0, true));
    expect_after(50, VERTEX, 3);
    assert_true(newest_vertex().parent_cnt == 3 && newest_vertex().event_cnt == 1);

    /* Only the first of these has a new cross-link. */
    for (uint32_t i = 1; i <= 5; i++) CHAIN_MUST(forward(i, true));
    for (uint64_t number = 2; number <= 3; number++) {
        CHAIN_MUST(tick(0));
        assert_true(newest_vertex().number == number && newest_vertex().event_cnt == 2);
    }
    assert_int_equal(sim_status(node).checked, 6);

    /* An idle seat answers a status with its newest vertex. */
    receivers(VERTEX);
    CHAIN_MUST(tick(749) || status(1, 0, 0, NO_POSITION, 0));
    assert_int_equal(receivers(VERTEX), 0);
    CHAIN_MUST(tick(1) || status(1, 0, 0, NO_POSITION, 0));
    assert_int_equal(receivers(VERTEX), 2);
}

static void a_seat_that_cannot_sync_sends_no_vertex(void **state)
{
    (void)state;
    start(4, true);
    offer_first(1);
    receivers(VERTEX);
    node->puts_left = 3; /* the position, the header, and then the sync */
    assert_int_equal(tick(50), DSDN_E_IO);
    assert_int_equal(status(0, 0, 0, NO_POSITION, 0), DSDN_E_IO);
    assert_int_equal(receivers(VERTEX), 0);
}

static void a_seat_links_to_no_faulty_seat_and_is_silent_after_its_own_fork(void **state)
{
    (void)state;
    start(4, true);
    offer_first(2);
    struct phantom_vertex invalid = child_of(&first[0], NULL), twin = {.coins = 8};
    assert_int_equal(receive(0, sign(0, &invalid, 0)), DSDN_E_MALFORMED);
    expect_after(50, VERTEX, 7);
    const struct phantom_vertex made = newest_vertex();
    assert_true(made.parent_cnt == 2 && dsdn_equal32(made.parents[1], first[1].id));
    CHAIN_MUST(receive(0, sign(3, &twin, 0)));
    offer_first(3);
    expect_after(1000, VERTEX, 0);
}

static bool all_but_signatures(struct sim_node *from, struct sim_node *to, const uint8_t *bytes, size_t len)
{
    (void)from, (void)to, (void)len;
    return bytes[0] != SIGNATURE;
}

static uint32_t spreads; /* a bit for each difference that was seen between the generations of two judges */

static void check_distances(struct sim_node *at, const struct dsdn_prepared *batch)
{
    const struct phantom_anchor *anchor = &at->seat->epoch.anchor;
    const struct dsdn_op *last = &batch->ops[batch->op_cnt - 1];
    struct phantom_ev_anchor_finalized e;
    uint32_t least = UINT32_MAX, cnt = 0;
    CHAIN_MUST(!phantom_decode_anchor_finalized(last->payload, last->payload + last->len, 1, &e));
    for (uint32_t i = 0; i < 4; i++)
        if (e.vote_mask >> i & 1 && anchor->generations[i] < least) least = anchor->generations[i];
    for (uint32_t i = 0; i < 4; i++) {
        if (!(e.vote_mask >> i & 1)) continue;
        uint32_t spread = anchor->generations[i] - least;
        assert_int_equal(e.distances.bytes[cnt++], spread < 3 ? 1 : 2);
        spreads |= 1u << (spread < 6 ? spread : 6);
    }
}

/* Runs four seats, with these delays, until the last has derived so many batches. */
static void derive_without_certificates(uint64_t batches, uint32_t delay_most_ms)
{
    start(4, true);
    sim->passes = all_but_signatures;
    sim->applied = check_distances;
    sim->delay_most_ms = delay_most_ms;
    for (uint32_t i = 0; i < 3; i++) sim_start(hub->nodes[i]);
    for (; sim_status(node).applied < batches; sim_tick(sim)) assert_true(sim->now_ms < 600000);
    sim->passes = record;
}

static void a_distance_grows_every_three_generations_up_to_its_limit(void **state)
{
    (void)state;
    derive_without_certificates(24, 500);
    assert_int_equal(spreads & 0x4c, 0x4c); /* 2, 3, and 6 or more */
}

static void up_to_eight_signatures_are_sent_again_after_250_ms(void **state)
{
    (void)state;
    derive_without_certificates(10, 100);
    const uint64_t newest = sim_status(node).applied - 1;
    sim->now_ms = node->seat->now_ms + 249;
    CHAIN_MUST(status(0, 0, newest, 0, 0) || status(1, 0, 0, 1, 1));
    assert_int_equal(receivers(SIGNATURE), 0);
    sim->now_ms++;
    CHAIN_MUST(status(0, 0, newest, 0, 0));
    assert_int_equal(receivers(SIGNATURE), 1);
    CHAIN_MUST(status(0, 0, 1, 0, 0));
    assert_int_equal(dsdn_load64(sent[SIGNATURE].bytes + 9), 8);
}

static void a_light_follower_ignores_vertices_and_fetches_batches_at_once(void **state)
{
    (void)state;
    start(1, true);
    struct sim_node *seated = node, *light = sim_add_node(hub, NULL);
    phantom_seat_peer(node->seat, 1, true);
    begin(WANT_BATCHES, 0);
    CHAIN_MUST(receive(1, 9));

    light->options.batches_only = true;
    sim_start(node = light);
    offer_first(1);
    CHAIN_MUST(status(0, 9, 1, 0, 0) || tick(0));
    assert_int_equal(receivers(WANT_BATCHES), 1);
    receivers(STATUS);
    memcpy(message, sent[BATCHES].bytes, sent[BATCHES].len);
    CHAIN_MUST(receive(0, sent[BATCHES].len));
    assert_true(receivers(STATUS) == 1 && sent[STATUS].bytes[17] == 1 && sent[STATUS].bytes[26] == 1);
    assert_int_equal(sim_status(node).vertices, 0);

    /* The seat announces its next batch without waiting for the period. */
    node = seated;
    CHAIN_MUST(status(1, 0, 1, NO_POSITION, 1));
    first[0] = node->seat->epoch.tips[0].vertex;
    first[0] = child_of(&first[0], NULL);
    CHAIN_MUST(receive(1, sign(0, &first[0], 0)));
    assert_true(receivers(STATUS) == 2 && sent[STATUS].bytes[17] == 2 && !receivers(SIGNATURE));
    node = light;
    expect_after(500, WANT_PAGE, 0);
}

static void a_seat_does_not_resume_from_a_store_with_short_records(void **state)
{
    static const struct {
        uint8_t kind;
        size_t cut;
        const char *problem;
    } cases[] = {{PHANTOM_STORE_ORDER, 1, "at position 0"},
                 {PHANTOM_STORE_HEADER, 1, "does not match"},
                 {PHANTOM_STORE_HEADER, FIRST_VERTEX_LEN, "too short"}};
    for (size_t i = 0, len; i < sizeof cases / sizeof *cases; i++) {
        uint8_t key[PHANTOM_STORE_KEY_LEN] = {[PHANTOM_STORE_AT_KIND] = cases[i].kind};
        if (i) tear_down(state);
        start(4, true);
        const struct phantom_vertex own = newest_vertex();
        sim_kill(node);
        if (cases[i].kind == PHANTOM_STORE_HEADER) memcpy(key + 9, own.id, 32);
        const uint8_t *value = sim_disk_get(&node->disk, key, &len);
        sim_disk_put(&node->disk, key, value, len - cases[i].cut);
        sim_start(node);
        assert_int_equal(tick(0), DSDN_E_CHECKSUM);
        assert_non_null(strstr(chain_error.message, cases[i].problem));
    }
}

static void coins_vary_and_events_of_an_earlier_epoch_are_ignored(void **state)
{
    unsigned coins = 0;
    (void)state;
    start(1, true);
    sim_add_node(hub, NULL);
    phantom_seat_peer(node->seat, 1, true);
    for (int i = 0; i < 70; i++) {
        CHAIN_MUST(tick(250));
        coins |= 1u << newest_vertex().coins;
    }
    assert_int_equal(coins, 0xff);
    assert_int_equal(sim_status(node).epoch, 1);
    for (uint32_t epoch = 0; epoch <= 2; epoch++) {
        begin(EVENTS, epoch);
        CHAIN_MUST(receive(1, 9 + put_transaction(epoch, true, message + 9)));
        assert_int_equal(sim_status(node).pool_events, epoch);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_header_has_the_documented_layout),
        TEST(each_message_has_its_length),
        TEST(a_follower_reports_serves_and_syncs_its_vertices),
        TEST(a_signed_vertex_must_fit_the_committee_and_the_profile),
        TEST(a_missing_parent_is_requested_from_the_senders_in_turn),
        TEST(pages_are_requested_from_peers_that_stay_ahead),
        TEST(batches_are_requested_when_far_behind_or_without_new_vertices),
        TEST(at_most_64_batches_wait_for_their_certificates),
        TEST(a_certificate_for_another_batch_stops_the_seat),
        TEST(an_event_goes_to_its_position_or_the_next_that_is_reachable),
        TEST(an_event_is_sent_again_after_8_anchors_while_it_is_admitted),
        TEST(forwarded_events_are_limited),
        TEST(a_seat_paces_its_vertices_unless_they_are_full),
        TEST(a_seat_that_cannot_sync_sends_no_vertex),
        TEST(a_seat_links_to_no_faulty_seat_and_is_silent_after_its_own_fork),
        TEST(a_distance_grows_every_three_generations_up_to_its_limit),
        TEST(up_to_eight_signatures_are_sent_again_after_250_ms),
        TEST(a_light_follower_ignores_vertices_and_fetches_batches_at_once),
        TEST(a_seat_does_not_resume_from_a_store_with_short_records),
        TEST(coins_vary_and_events_of_an_earlier_epoch_are_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

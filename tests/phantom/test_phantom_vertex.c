/* The vertex format, and what a seat does with messages and stores that are wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/hash.h"
#include "products/phantom/rules/rivals.h"
#include "products/phantom/rules/seats/build.h"
#include "tests/phantom/sim/hub.h"

enum { STATUS = 1, VERTEX = 2, WANT_VERTEX = 3, WANT_PAGE = 4, SIGNATURE = 6, WANT_BATCHES = 7, BATCHES = 8, EVENTS = 9 };

static struct sim *sim;
static struct sim_shard *hub;
static struct sim_node *node; /* a follower; the test speaks for the seats */
static struct phantom_vertex first[4];
static uint8_t message[PHANTOM_MESSAGE_MAX], payload[PHANTOM_VERTEX_PAYLOAD_MAX], event[PHANTOM_TX_MAX];
static size_t message_len, sent_bytes[EVENTS + 1];

static int receive(uint32_t peer)
{
    return phantom_seat_receive(node->seat, peer, message, message_len, sim->now_ms, &chain_error);
}

static int offer(uint32_t seat, struct phantom_vertex *v, size_t payload_len)
{
    message_len = hub_vertex_message(hub, v, &hub->nodes[seat]->key, payload, payload_len, message);
    return receive(seat);
}

static struct phantom_vertex child_of(const struct phantom_vertex *self_parent, const struct phantom_vertex *link)
{
    struct phantom_vertex v = {.number = self_parent->number + 1, .parent_cnt = link ? 2 : 1};
    memcpy(v.parents[0], self_parent->id, 32);
    if (link) memcpy(v.parents[1], link->id, 32);
    return v;
}

static bool counts_bytes(struct sim_node *from, struct sim_node *to, const uint8_t *bytes, size_t len)
{
    (void)to;
    if (from == node) sent_bytes[bytes[0]] += len;
    return true;
}

static int set_up(void **state)
{
    (void)state;
    struct phantom_row_profile profile = chain_profile();
    sim = sim_new(1);
    sim->passes = counts_bytes;
    sim->options.waiting_bytes = sim->options.pool_bytes = 16384;
    hub = hub_new(sim, &profile, 4, 0);
    sim_start(node = sim_add_node(hub, NULL));
    memset(sent_bytes, 0, sizeof sent_bytes);
    memset(first, 0, sizeof first);
    for (uint32_t i = 0; i < 4; i++) phantom_seat_peer(node->seat, i, true);
    return 0;
}

static int set_up_with_vertices(void **state)
{
    set_up(state);
    for (uint32_t i = 0; i < 4; i++) CHAIN_MUST(offer(i, &first[i], 0));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_free(sim);
    return 0;
}

static size_t add_transaction(size_t at, uint32_t number, bool sign)
{
    return at + hub_frame(PHANTOM_TYPE_utxo_tx_submitted, event, hub_transaction(hub, number, sign, 64, event), payload + at);
}

/* The recursive definition of RFC 6962, section 2.1. */
static void tree_hash(const struct dsdn_view *frames, uint32_t cnt, uint8_t out[32])
{
    uint8_t text[65] = {cnt > 1};
    uint32_t left = 1;
    while (2 * left < cnt) left *= 2;
    if (cnt == 1) memcpy(text + 1, frames->bytes, frames->len);
    else tree_hash(frames, left, text + 1), tree_hash(frames + left, cnt - left, text + 33);
    dsdn_sha256(text, cnt == 1 ? 1 + frames->len : sizeof text, out);
}

static void paths_prove_exactly_their_event(void **state)
{
    (void)state;
    static struct phantom_payload events;
    static const uint32_t counts[] = {1, 2, 3, 5, 6, 7, 8, 13, 255, 256};
    uint8_t root[32], path[PHANTOM_VERTEX_PATH_MAX * 32];
    size_t len = 0;
    for (uint32_t i = 0; i < 257; i++) len += hub_frame(1, (const uint8_t *)&i, 4, payload + len);
    assert_int_equal(phantom_payload_decode(payload, len, &events, NULL), DSDN_E_TOO_LARGE);
    assert_int_not_equal(phantom_payload_decode(payload, 15, &events, NULL), DSDN_OK);
    for (size_t n = 0; n < sizeof counts / sizeof *counts; n++) {
        struct phantom_vertex v = {.event_cnt = (uint16_t)counts[n]};
        assert_int_equal(phantom_payload_decode(payload, 8 * (size_t)counts[n], &events, NULL), DSDN_OK);
        phantom_payload_root(&events, v.root);
        tree_hash(events.frames, counts[n], root);
        assert_memory_equal(v.root, root, 32);
        for (uint32_t i = 0; i < counts[n]; i += counts[n] > 13 ? 127 : 1) {
            uint32_t cnt = phantom_payload_path(&events, i, path);
            assert_true(phantom_vertex_holds(&v, i, events.frames[i].bytes, 8, path, cnt));
            assert_false(phantom_vertex_holds(&v, i + 1, events.frames[i].bytes, 8, path, cnt));
            assert_false(phantom_vertex_holds(&v, i, events.frames[i].bytes + 8, 8, path, cnt));
            assert_false(phantom_vertex_holds(&v, i, events.frames[i].bytes, 8, path, cnt ? cnt - 1 : 1));
        }
    }
}

static void no_byte_of_a_vertex_can_change(void **state)
{
    (void)state;
    struct phantom_vertex v = child_of(&first[0], &first[1]);
    size_t len = hub_vertex_message(hub, &v, &hub->nodes[0]->key, payload, add_transaction(0, 0, true), message);
    for (size_t i = 9; i < len; i++) {
        message_len = i;
        assert_int_not_equal(receive(0), DSDN_OK);
        message_len = len;
        message[i] ^= 4;
        assert_int_not_equal(receive(0), DSDN_OK);
        message[i] ^= 4;
    }
    assert_int_equal(sim_status(node).vertices, 4);
    assert_int_equal(receive(0), DSDN_OK);
    assert_int_equal(receive(1), DSDN_OK);
    assert_int_equal(sim_status(node).vertices, 5);
}

static void expect_refusal(uint32_t seat, struct phantom_vertex v, size_t payload_len, const char *reason)
{
    assert_int_not_equal(offer(seat, &v, payload_len), DSDN_OK);
    if (!strstr(chain_error.message, reason)) fail_msg("\"%s\" does not mention \"%s\"", chain_error.message, reason);
    assert_int_equal(sim_status(node).vertices, 4);
}

static void wrong_parents_are_refused(void **state)
{
    (void)state;
    struct phantom_vertex v = child_of(&first[3], &first[0]);
    message_len = hub_vertex_message(hub, &v, &hub->nodes[3]->key, NULL, 0, message);
    message[9 + PHANTOM_VERTEX_FIXED_LEN - 1] = 5;
    assert_int_equal(receive(3), DSDN_E_MALFORMED);
    assert_non_null(strstr(chain_error.message, "5 parents"));
    expect_refusal(0, child_of(&first[0], NULL), 0, "needs 2 to 4");
    expect_refusal(1, child_of(&first[1], &first[1]), 0, "the same seat");
    expect_refusal(2, child_of(&first[1], &first[0]), 0, "first parent");
    v.number = 2;
    expect_refusal(3, v, 0, "first parent");
}

static void wrong_events_are_refused(void **state)
{
    (void)state;
    memset(event, 0, PHANTOM_MINT_LEN);
    size_t len = hub_frame(PHANTOM_TYPE_mint_submitted, event, PHANTOM_MINT_LEN, payload);
    memcpy(payload + len, payload, len);
    expect_refusal(0, child_of(&first[0], &first[1]), 2 * len, "second costly event");
    expect_refusal(1, child_of(&first[1], &first[0]), hub_frame(PHANTOM_TYPE_vertex_ordered, event, 33, payload), "cannot contain");
    expect_refusal(2, child_of(&first[2], &first[0]), hub_frame(0x0101, event, 33, payload), "cannot contain");
    expect_refusal(3, child_of(&first[3], &first[0]), hub_frame(PHANTOM_TYPE_mint_submitted, event, 33, payload), "");
    assert_int_equal(sim_status(node).checked + node->invalid_reports, 0);
}

static void a_failed_check_is_evidence_and_is_paid_for_once(void **state)
{
    (void)state;
    struct phantom_vertex bad = child_of(&first[0], &first[1]);
    size_t len = add_transaction(add_transaction(0, 0, true), 1, false);
    hub_vertex_message(hub, &bad, &hub->nodes[0]->key, payload, len, message);
    struct phantom_vertex accomplice = child_of(&first[1], &bad), innocent = child_of(&first[1], &first[2]);
    assert_int_equal(offer(1, &accomplice, 0), DSDN_OK);
    assert_int_equal(offer(0, &bad, len), DSDN_E_SIGNATURE);
    assert_int_equal(offer(0, &bad, len), DSDN_OK);
    assert_int_equal(offer(1, &innocent, 0), DSDN_OK);
    struct phantom_seat_status status = sim_status(node);
    assert_int_equal(node->vote_reports, 1);
    assert_true(node->invalid_reports == 1 && status.checked == 2 && status.vertices == 4 && status.waiting_vertices == 0);
}

static size_t add_mint(size_t at, enum phantom_pow pow)
{
    struct chain view = {.genesis = hub->genesis, .s = dsdn_engine_state(node->engine)};
    uint8_t hash[32];
    uint32_t len;
    struct phantom_ev_mint_submitted mint = chain_solve(&view, hub->genesis.hash, hash);
    mint.pow = (uint8_t)pow;
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_mint_submitted, &mint, event, sizeof event, &len, &chain_error));
    return at + hub_frame(PHANTOM_TYPE_mint_submitted, event, len, payload + at);
}

/* A seat repeats the payload in new vertices, all in round 0.  Returns how many of them are inserted. */
static uint32_t repetitions(uint32_t seat, size_t payload_len)
{
    struct phantom_vertex v = first[seat];
    for (uint32_t cnt = 0; cnt < 100; cnt++) {
        v = child_of(&v, &first[3]);
        if (offer(seat, &v, payload_len)) return cnt;
    }
    return 100;
}

static void a_seat_can_cause_only_so_much_work_in_a_round(void **state)
{
    (void)state;
    assert_int_equal(repetitions(0, add_mint(0, PHANTOM_POW_BLAKE3)), 4);
    assert_non_null(strstr(chain_error.message, "too late in its round"));
    assert_int_equal(repetitions(1, add_transaction(0, 0, true)), 32);
    assert_int_equal(repetitions(2, 0), 32);
    assert_non_null(strstr(chain_error.message, "does not bring the next one closer"));
    assert_int_equal(sim_status(node).checked, 4 + 32);
}

static void a_mint_with_an_unknown_key_puts_a_vertex_off_before_other_checks(void **state)
{
    (void)state;
    struct phantom_vertex v = child_of(&first[0], &first[1]);
    size_t len = add_mint(add_transaction(add_transaction(0, 0, true), 1, true), PHANTOM_POW_RANDOMX);
    phantom_pow_restrict(NULL, 0);
    assert_int_equal(offer(0, &v, len), DSDN_OK);
    phantom_pow_reset();
    assert_int_equal(sim_status(node).vertices, 4);
    assert_int_equal(sim_status(node).checked, 1);
}

static int forward(uint32_t peer, size_t payload_len)
{
    memset(message, 0, 9);
    message[0] = EVENTS;
    memcpy(message + 9, payload, payload_len);
    message_len = 9 + payload_len;
    return receive(peer);
}

static void free_events_are_rivals_exactly_if_their_leading_fields_agree(void **state)
{
    (void)state;
    static const struct {
        uint16_t type;
        uint32_t len, leading;
    } events[] = {{PHANTOM_TYPE_bond_unlocked, 193, 64},
                  {PHANTOM_TYPE_seat_heartbeat, 145, 64},
                  {PHANTOM_TYPE_link_signed, 140, 44},
                  {PHANTOM_TYPE_attestor_aggregate_posted, 129, 65}};
    uint8_t bytes[256] = {0}, subjects[PHANTOM_SUBJECTS_MAX][32], previous[32] = {0};
    for (size_t n = 0; n < sizeof events / sizeof *events; n++) {
        assert_int_equal(phantom_event_subjects(events[n].type, bytes, events[n].len, subjects), 1);
        assert_memory_not_equal(subjects[0], previous, 32);
        memcpy(previous, subjects[0], 32);
        for (uint32_t i = 0; i < events[n].len; bytes[i++] = 0) {
            bytes[i] = 1;
            phantom_event_subjects(events[n].type, bytes, events[n].len, subjects);
            assert_int_equal(dsdn_equal32(subjects[0], previous), i >= events[n].leading);
        }
    }
}

static void a_bond_is_the_rival_of_a_payment_from_the_same_output(void **state)
{
    (void)state;
    const struct phantom_enrolment enrolment = {.address = "seat.example:1"};
    uint8_t signature[64] = {0}, prefix[PHANTOM_BOND_PREFIX_MAX], subjects[3][PHANTOM_SUBJECTS_MAX][32];
    for (uint32_t n = 0, len; n < 3; n++) {
        const struct chain_coin coin = {.index = n == 2, .value = PHANTOM_COIN, .owner = chain_account(1)};
        struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(&coin)}, .output_cnt = 1,
                                .outputs = {{.value = PHANTOM_COIN / 2, .lock = coin.owner.key}}, .witnesses = {{signature, 64}}};
        if (n) CHAIN_MUST(phantom_bond_begin(&tx, &enrolment, 1, prefix, &chain_error));
        CHAIN_MUST(phantom_tx_encode(&tx, event, sizeof event, &len, &chain_error));
        assert_int_equal(phantom_event_subjects(n ? PHANTOM_TYPE_bond_locked : PHANTOM_TYPE_utxo_tx_submitted, event, len, subjects[n]), 1);
    }
    assert_memory_equal(subjects[0][0], subjects[1][0], 32);
    assert_memory_not_equal(subjects[0][0], subjects[2][0], 32);
}

static void the_pool_takes_one_spend_of_an_output(void **state)
{
    (void)state;
    struct chain_coin coins[3];
    for (uint8_t i = 0; i < 3; i++) coins[i] = (struct chain_coin){.id = {i}, .value = PHANTOM_COIN, .owner = chain_account(1)};
    static const struct {
        uint32_t inputs[2], pooled;
    } spends[] = {{{0, 2}, 1}, {{1, 2}, 1}, {{0, 1}, 1}, {{1, 1}, 2}};
    for (size_t n = 0; n < sizeof spends / sizeof *spends; n++) {
        uint8_t id[32], signature[64];
        uint32_t len;
        const uint32_t *in = spends[n].inputs;
        struct phantom_tx tx = {.input_cnt = in[0] == in[1] ? 1 : 2, .inputs = {chain_input(&coins[in[0]]), chain_input(&coins[in[1]])},
                                .output_cnt = 1, .outputs = {{.value = PHANTOM_COIN / 2, .lock = coins[0].owner.key}},
                                .witnesses = {{signature, 64}, {signature, 64}}};
        phantom_tx_id(&tx, hub->genesis.hash, id);
        CHAIN_MUST(!phantom_schnorr_sign(coins[0].owner.secret, id, NULL, signature));
        CHAIN_MUST(phantom_tx_encode(&tx, event, sizeof event, &len, &chain_error));
        assert_int_equal(forward(0, hub_frame(PHANTOM_TYPE_utxo_tx_submitted, event, len, payload)), DSDN_OK);
        assert_int_equal(phantom_seat_submit(node->seat, PHANTOM_TYPE_utxo_tx_submitted, 1, event, len, NULL), n % 3 ? DSDN_E_AGAIN : DSDN_OK);
        assert_int_equal(sim_status(node).pool_events, spends[n].pooled);
    }
    assert_int_equal(sim_status(node).checked, 2);
}

static uint32_t refusals;

static bool refuses(void *self, const struct dsdn_frame *frame)
{
    (void)self, (void)frame;
    refusals++;
    return false;
}

static void a_peer_can_have_one_aggregate_refused_each_second(void **state)
{
    (void)state;
    sim->admit = refuses;
    sim_kill(node);
    sim_start(node);
    for (uint32_t i = 0; i < 2; i++) phantom_seat_peer(node->seat, i, true);
    static const uint8_t zeros[64];
    size_t payload_len = 0;
    for (uint32_t map = 1, len; map <= 50; map++) {
        const struct phantom_ev_attestor_aggregate_posted e = {.data_root = zeros, .map_low = map, .signature = zeros};
        CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_attestor_aggregate_posted, &e, event, sizeof event, &len, &chain_error));
        payload_len += hub_frame(PHANTOM_TYPE_attestor_aggregate_posted, event, len, payload + payload_len);
    }
    for (uint32_t i = 0; i < 4; i++) assert_int_equal(forward(i % 2, payload_len), DSDN_OK);
    assert_int_equal(refusals, 2);
    sim_run(sim, 1000);
    assert_int_equal(forward(0, payload_len), DSDN_OK);
    assert_int_equal(refusals, 3);
}

static void a_forker_is_heard_only_through_other_seats(void **state)
{
    (void)state;
    struct phantom_vertex forks[3];
    for (uint32_t i = 0; i < 3; i++) {
        forks[i] = child_of(&first[0], &first[i + 1]);
        assert_int_equal(offer(0, &forks[i], 0), DSDN_OK);
    }
    assert_true(node->fork_reports == 1 && sim_status(node).vertices == 6 && sim_status(node).forkers);
    struct phantom_vertex child = child_of(&first[1], &forks[2]);
    assert_int_equal(offer(1, &child, 0), DSDN_OK);
    sim_run(sim, 200);
    assert_int_equal(sent_bytes[WANT_VERTEX], 41);
    assert_int_equal(offer(0, &forks[2], 0), DSDN_OK);
    assert_int_equal(sim_status(node).vertices, 8);
}

static void each_peer_has_its_own_bound_on_waiting_vertices(void **state)
{
    (void)state;
    struct phantom_vertex unknown = {0};
    for (uint32_t i = 0; i < 40; i++) {
        dsdn_store32(unknown.id, i);
        struct phantom_vertex v = child_of(&first[0], &unknown);
        assert_int_equal(offer(0, &v, 0), DSDN_OK);
    }
    struct phantom_seat_status full = sim_status(node);
    assert_in_range(full.waiting_bytes, 8192, 16384);
    struct phantom_vertex v = child_of(&first[1], &unknown);
    assert_int_equal(offer(1, &v, 0), DSDN_OK);
    assert_int_equal(sim_status(node).waiting_vertices, full.waiting_vertices + 1);
    phantom_seat_peer(node->seat, 0, false);
    assert_int_equal(sim_status(node).waiting_vertices, 1);
    sim_run(sim, 9000);
    assert_int_equal(sim_status(node).waiting_bytes, 0);
}

static void requests_and_the_pool_are_bounded(void **state)
{
    (void)state;
    memset(message, 0, message_len = 17);
    message[0] = WANT_PAGE;
    for (int i = 0; i < 3000; i++) assert_int_equal(receive(0), DSDN_OK);
    assert_in_range(sent_bytes[WANT_PAGE + 1], 1u << 19, 1u << 20);

    message[0] = EVENTS;
    message_len = 9 + add_transaction(0, 0, false);
    memcpy(message + 9, payload, message_len - 9);
    assert_int_equal(receive(0), DSDN_E_SIGNATURE);
    assert_int_equal(receive(0), DSDN_OK);
    assert_int_equal(sim_status(node).checked, 1);

    int rc = DSDN_OK;
    for (uint32_t number = 0; !rc; number++) rc = hub_submit(node, number, 0);
    assert_int_equal(rc, DSDN_E_AGAIN);
    assert_in_range(sim_status(node).pool_bytes, 15000, 16384);
}

/* A signature by `signer` in the name of `seat`. */
static int offer_signature_of(uint32_t seat, uint32_t signer, uint8_t sequence, uint8_t hash_byte)
{
    struct phantom_members members;
    uint8_t digest[32];
    phantom_members_current(dsdn_engine_state(node->engine), &members);
    memset(message, 0, message_len = 114);
    message[0] = SIGNATURE;
    message[9] = sequence;
    message[17] = (uint8_t)phantom_members_find(&members, hub->nodes[seat]->key.public_key);
    message[18] = hash_byte;
    dsdn_certificate_message(hub->genesis.hash, 0, sequence, message + 18, digest);
    dsdn_sign(&hub->nodes[signer]->key, digest, message + 50);
    return receive(1);
}

static int offer_signature(uint32_t signer, uint8_t hash_byte)
{
    return offer_signature_of(0, signer, 0, hash_byte);
}

static void two_signatures_for_one_sequence_are_evidence(void **state)
{
    (void)state;
    assert_int_equal(offer_signature(0, 1), DSDN_OK);
    assert_int_equal(offer_signature(0, 1), DSDN_OK);
    assert_int_equal(offer_signature(1, 2), DSDN_E_SIGNATURE);
    assert_int_equal(node->batch_reports, 0);
    assert_int_equal(offer_signature(0, 2), DSDN_OK);
    assert_int_equal(offer_signature(0, 3), DSDN_OK);
    assert_int_equal(node->batch_reports, 1);
}

static bool signatures_reach_only_the_follower(struct sim_node *from, struct sim_node *to, const uint8_t *bytes, size_t len)
{
    (void)from, (void)len;
    return bytes[0] != SIGNATURE || to == node;
}

/* Each seat in turn has first signed another batch.  The log gets the follower's certificates, and the replay verifies them. */
static void a_signature_for_another_batch_is_not_counted(void **state)
{
    (void)state;
    sim->passes = signatures_reach_only_the_follower;
    for (uint8_t i = 0; i < 4; i++) assert_int_equal(offer_signature_of(i, i, i, 1), DSDN_OK);
    for (uint32_t i = 0; i < 4; i++) sim_start(hub->nodes[i]);
    for (uint64_t end = sim->now_ms + 60000; node->log_len < 4; sim_tick(sim)) assert_true(sim->now_ms < end);
    dsdn_engine_free(sim_replay(hub, 4, true));
}

/* Lets the four seats make some batches, with or without the follower. */
static void run_seats(bool followed)
{
    if (!followed) sim_kill(node);
    for (uint32_t i = 0; i < 4; i++) sim_start(hub->nodes[i]);
    assert_int_equal(hub_submit(hub->nodes[0], 0, 0), DSDN_OK);
    while (!hub->nodes[0]->ordered || hub->log_len < 4) sim_tick(sim);
    sim_run(sim, 300);
    for (uint32_t i = 0; i < 4; i++) sim_kill(hub->nodes[i]);
}

static void a_batch_needs_its_certificate(void **state)
{
    (void)state;
    run_seats(false);
    node->options.batches_only = true;
    sim_start(node);
    phantom_seat_peer(node->seat, 0, true);
    struct sim_entry entry = hub->log[0];
    const size_t changed[] = {13 + 77, 13 + entry.batch.len - 1, 17 + entry.batch.len + entry.certificate.len - 1, 0};
    for (size_t i = 0; i < 4; i++) {
        memset(message, 0, message_len = 27);
        message[0] = STATUS, message[17] = 1;
        assert_int_equal(receive(0), DSDN_OK);
        for (sent_bytes[WANT_BATCHES] = 0; !sent_bytes[WANT_BATCHES];) sim_tick(sim);
        message[0] = BATCHES;
        dsdn_store32(message + 9, (uint32_t)entry.batch.len);
        memcpy(message + 13, entry.batch.bytes, entry.batch.len);
        dsdn_store32(message + 13 + entry.batch.len, (uint32_t)entry.certificate.len);
        memcpy(message + 17 + entry.batch.len, entry.certificate.bytes, entry.certificate.len);
        message_len = 17 + entry.batch.len + entry.certificate.len;
        message[changed[i]] ^= changed[i] != 0;
        assert_int_equal(receive(0) == DSDN_OK, !changed[i]);
        assert_int_equal(sim_status(node).applied, !changed[i]);
    }
}

static void an_audit_notices_any_damage_to_the_store(void **state)
{
    (void)state;
    run_seats(true);
    uint64_t batches, all;
    assert_int_equal(sim_audit(node, &all, &chain_error), DSDN_E_AGAIN);
    assert_true(all >= 4);
    uint8_t order[PHANTOM_STORE_KEY_LEN] = {[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_ORDER}, key[PHANTOM_STORE_KEY_LEN] = {0};
    size_t len;
    key[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_PAYLOAD;
    for (; !sim_disk_get(&node->disk, key, &len); order[16]++) memcpy(key + 9, sim_disk_get(&node->disk, order, &len), 32);
    order[16]--;
    for (int part = 0; part < 3; part++) {
        key[PHANTOM_STORE_AT_KIND] = part ? PHANTOM_STORE_HEADER : PHANTOM_STORE_PAYLOAD;
        uint8_t *value = sim_disk_get(&node->disk, part == 2 ? order : key, &len);
        for (size_t i = 0; i < len; i += 9) {
            value[i] ^= 1;
            assert_int_equal(sim_audit(node, &batches, &chain_error), DSDN_E_CHECKSUM);
            value[i] ^= 1;
        }
    }
}

#define TEST(name, set_up) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_prove_exactly_their_event),
        TEST(no_byte_of_a_vertex_can_change, set_up_with_vertices),
        TEST(wrong_parents_are_refused, set_up_with_vertices),
        TEST(wrong_events_are_refused, set_up_with_vertices),
        TEST(a_failed_check_is_evidence_and_is_paid_for_once, set_up_with_vertices),
        TEST(a_seat_can_cause_only_so_much_work_in_a_round, set_up_with_vertices),
        TEST(a_mint_with_an_unknown_key_puts_a_vertex_off_before_other_checks, set_up_with_vertices),
        cmocka_unit_test(free_events_are_rivals_exactly_if_their_leading_fields_agree),
        cmocka_unit_test(a_bond_is_the_rival_of_a_payment_from_the_same_output),
        TEST(the_pool_takes_one_spend_of_an_output, set_up),
        TEST(a_peer_can_have_one_aggregate_refused_each_second, set_up),
        TEST(a_forker_is_heard_only_through_other_seats, set_up_with_vertices),
        TEST(each_peer_has_its_own_bound_on_waiting_vertices, set_up_with_vertices),
        TEST(requests_and_the_pool_are_bounded, set_up_with_vertices),
        TEST(two_signatures_for_one_sequence_are_evidence, set_up),
        TEST(a_signature_for_another_batch_is_not_counted, set_up),
        TEST(a_batch_needs_its_certificate, set_up),
        TEST(an_audit_notices_any_damage_to_the_store, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

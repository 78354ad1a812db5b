/* link: --wrap=dsdn_step_link_read --wrap=dsdn_step_anchor --wrap=dsdn_steps_are_close */
/* Which heights and steps are kept, announced and served (docs/formats/peers.md, "Heights").  Steps are
 * stand-ins without signatures. */
#include "adapters/p2p/heights_private.h"
#include "log/sign.h"
#include "tests/support/peer_wire.h"

enum { FIRST = 10 };

struct fake_step {
    uint64_t height, time_ms, validators, is_false;
};

static struct fake_step tip;
static struct heights *heights;
static struct proof_store *store;
static struct far *peer;

static struct fake_step step_in(struct dsdn_view bytes)
{
    struct fake_step step = {.height = 0};
    if (bytes.len == sizeof step) memcpy(&step, bytes.bytes, sizeof step);
    return step;
}

__typeof__(dsdn_step_link_read) __wrap_dsdn_step_link_read;
bool __wrap_dsdn_step_link_read(struct dsdn_view step, struct dsdn_header_link *link)
{
    *link = (struct dsdn_header_link){.height = step_in(step).height, .time_ms = step_in(step).time_ms};
    return true;
}

__typeof__(dsdn_step_anchor) __wrap_dsdn_step_anchor;
enum dsdn_light_verdict __wrap_dsdn_step_anchor(struct dsdn_view step, const uint8_t hash[32],
                                                const char *chain_id, struct dsdn_key_cache *keys,
                                                struct dsdn_light_trusted *out, struct dsdn_error *error)
{
    (void)hash, (void)chain_id, (void)keys, (void)out, (void)error;
    return step_in(step).is_false ? DSDN_LIGHT_FORGED : DSDN_LIGHT_VERIFIED;
}

__typeof__(dsdn_steps_are_close) __wrap_dsdn_steps_are_close;
bool __wrap_dsdn_steps_are_close(struct dsdn_view a, struct dsdn_view b)
{
    return step_in(a).validators == step_in(b).validators;
}

/* The next height comes from a Celestia node.  Returns whether it was announced. */
static bool grow(uint64_t block_ms, size_t proof_len, uint32_t blob_cnt)
{
    static uint8_t proof[4 << 20];
    tip.height++;
    tip.time_ms += block_ms;
    keep_height(heights,
                &(struct dsdn_da_height){.height = tip.height,
                                         .time_ms = tip.time_ms,
                                         .blob_cnt = blob_cnt,
                                         .proof = {proof, proof_len},
                                         .step = {(uint8_t *)&tip, sizeof tip}},
                false);
    keep_flush(heights);
    wire_pass(50);
    return peer && has_body(far_next(peer, KIND_SPANS), BODY(U64(tip.height)));
}

static bool is_kept(uint64_t height)
{
    return store->ops->find_step(store, height, height) != 0;
}

static int set_up(void **state)
{
    (void)state;
    wire_open(NULL);
    store = proof_memory_new(2000, 16 << 20);
    if (heights_new(wire.swarm, &(struct heights_options){.store = store}, &heights, NULL)) return 1;
    tip = (struct fake_step){.height = FIRST - 1, .time_ms = 18000};
    peer = NULL;
    grow(0, 3, 0);
    peer = far_dialled();
    return !has_body(far_next(peer, KIND_SPANS), BODY(U64(FIRST), U64(FIRST)));
}

static int tear_down(void **state)
{
    (void)state;
    heights_free(heights);
    proof_store_close(store);
    wire_close();
    return 0;
}

static const struct sent *ask(uint8_t kind, uint64_t height, uint32_t offset, uint32_t count)
{
    return far_ask(peer, kind, BODY(U64(height), U32(offset), U32(count)));
}

static void a_height_is_announced_for_blobs_time_distance_or_silence(void **state)
{
    (void)state;
    assert_true(!grow(17999, 3, 0) && grow(1, 3, 0) && !grow(1, 3, 0) && grow(1, 3, 1));
    for (int i = 1; i <= 9; i++) assert_int_equal(grow(1, 3, 0), i == 8);
    assert_status(ask(KIND_PROOFS, tip.height, 0, 1), SWARM_NOT_FOUND);
    assert_due_in(peer, KIND_SPANS, 10000 - 50);
    assert_body(far_next(peer, KIND_SPANS), BODY(U64(tip.height)));
}

static void a_step_is_kept_for_distance_size_age_or_new_validators(void **state)
{
    static const uint64_t cases[][3] = {/* block time, bytes, kept */ {0, (4 << 20) - 1, false},
                                        {0, 1, true},
                                        {3599999, 1, false},
                                        {1, 1, true},
                                        {0, 1, false},
                                        {0, 1, false}};
    (void)state;
    for (int i = 1; i <= 256; i++) {
        grow(0, 3, 0);
        assert_int_equal(is_kept(tip.height), i == 256);
    }
    for (size_t i = 0; i < COUNT(cases); i++) {
        grow(cases[i][0], cases[i][1], 0);
        assert_int_equal(is_kept(tip.height), cases[i][2]);
    }
    tip.validators++;
    grow(0, 3, 0);
    assert_true(is_kept(tip.height) && is_kept(tip.height - 1) && !is_kept(tip.height - 2));
}

static void a_false_step_of_the_node_is_neither_kept_nor_announced(void **state)
{
    (void)state;
    tip.is_false = true;
    assert_false(grow(3600000, 3, 1) || is_kept(tip.height));
    tip.is_false = false;
    assert_true(grow(0, 3, 0) && is_kept(tip.height));
}

static void entries_and_steps_are_served_within_their_limits(void **state)
{
    static const uint64_t steps[][3] = {/* from, to, found */ {1, 300, FIRST},
                                        {300, 1, 266},
                                        {11, 265, 0},
                                        {1035, 1100, 1100},
                                        {1035, 1099, 0},
                                        {1000, 1100, 1034},
                                        {2123, 1, 1100},
                                        {2124, 1, 0}};
    (void)state;
    while (tip.height < 1100) grow(0, 3, tip.height == 1099);
    assert_response(ask(KIND_PROOFS, 1099, 1, 9), SWARM_OK,
                    BODY(U32(3), U32(2), U32(0), FILL(0, 2), U32(3), U32(3), U32(sizeof tip), FILL(0, 3),
                         BYTES(&tip, sizeof tip)));
    assert_int_equal(ask(KIND_PROOFS, 11, 0, 2)->body.len, 2 * 15);
    assert_int_equal(ask(KIND_PROOFS, 11, 0, 1025)->body.len, 1024 * 15 + 4 * sizeof tip);
    assert_status(far_ask(peer, KIND_PROOFS, BODY(FILL(1, 15))), SWARM_REFUSED);
    for (size_t i = 0; i < COUNT(steps); i++)
        assert_int_equal(
            step_in(far_ask(peer, KIND_STEP, BODY(U64(steps[i][0]), U64(steps[i][1])))->body).height,
            steps[i][2]);
    assert_status(ask(KIND_RECENT, 1100 - 64, 0, 1), SWARM_REFUSED);
    assert_status(ask(KIND_RECENT, 1100 - 63, 0, 1), SWARM_OK);
    assert_status(ask(KIND_RECENT, 1100 - 63, 2, 1), SWARM_REFUSED);
}

static void invalid_spans_end_the_link(void **state)
{
    static const uint64_t cases[][6] = {/* valid, number of fields, fields */
                                        {true, 0},
                                        {true, 4, 5, INT64_MAX - 1, 4, 4},
                                        {false, 1, 5},
                                        {false, 3, 5, 6, 1},
                                        {false, 2, 0, 5},
                                        {false, 2, 6, 5},
                                        {false, 2, 1, INT64_MAX},
                                        {false, 4, 5, 6, 1, 5}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct far *far = far_stranger();
        far_tell(far, KIND_SPANS, BODY(BYTES(cases[i] + 2, 8 * cases[i][1])));
        assert_int_equal(far_bye(far), cases[i][0] ? -1 : BYE_MALFORMED);
        assert_int_equal(heights_claimed_by(far->peer), cases[i][0] ? cases[i][3] : 0);
    }
}

static void announcements_are_50_ms_apart(void **state)
{
    (void)state;
    assert_true(grow(0, 3, 1));
    tip.height++;
    heights->announced_ms = wire.now_ms;
    keep_height(heights,
                &(struct dsdn_da_height){
                    .height = tip.height, .proof = BODY(U8(0)), .step = BODY(BYTES(&tip, sizeof tip))},
                true);
    assert_due_in(peer, KIND_SPANS, 50);
    assert_body(far_next(peer, KIND_SPANS), BODY(U64(tip.height)));
}

static void while_the_rate_is_used_up_inbound_peers_hear_of_64_kib_in_turn(void **state)
{
    struct far *fars[] = {far_stranger(), far_stranger(), far_stranger()};
    (void)state;
    far_tell(fars[2], KIND_SPANS, BODY(U64(1), U64(FIRST + 2)));
    heights_charge_relay(heights, 10 << 20);
    assert_true(grow(0, 65535, 1) && grow(0, 65536, 1));
    for (size_t i = 0; i < COUNT(fars); i++) assert_int_equal(far_count(fars[i], KIND_SPANS), i == 1 ? 2 : 3);
    wire_pass(400);
    assert_due_in(fars[1], KIND_SPANS, 50);
    assert_body(far_next(fars[1], KIND_SPANS), BODY(U64(FIRST + 2)));
}

static void the_spans_of_both_stores_are_joined_where_they_touch(void **state)
{
    struct proof_store *spare = heights->options.spare = proof_memory_new(16, 4096);
    (void)state;
    for (uint64_t at = FIRST - 2; at < FIRST; at++) {
        assert_true(spare->ops->add(spare, at, 0, BODY(U8(7)), BODY(U8(8))));
        heights_announce(heights);
        wire_pass(50);
    }
    assert_body(far_next(peer, KIND_SPANS), BODY(U64(FIRST), U64(FIRST), U64(FIRST - 2), U64(FIRST - 2)));
    assert_body(far_next(peer, KIND_SPANS), BODY(U64(FIRST - 2), U64(FIRST)));
    assert_response(ask(KIND_PROOFS, FIRST - 1, 0, 1), SWARM_OK, BODY(U32(1), U32(1), U32(1), U8(7), U8(8)));
    assert_response(far_ask(peer, KIND_STEP, BODY(U64(1), U64(FIRST))), SWARM_OK, BODY(U8(8)));
    assert_true(heights->status.served == 1 && heights->status.served_bytes == 15);
    proof_store_close(spare);
}

static void recent_serves_each_byte_of_a_long_proof_once(void **state)
{
    (void)state;
    assert_true(grow(0, 1 << 20, 1));
    assert_status(ask(KIND_RECENT, FIRST, 0, 1), SWARM_REFUSED);
    assert_status(ask(KIND_RECENT, FIRST + 2, 0, 1), SWARM_NOT_FOUND);
    const uint32_t piece = dsdn_load32(ask(KIND_RECENT, FIRST + 1, 0, 9)->body.bytes + 4);
    assert_status(ask(KIND_RECENT, FIRST + 1, piece - 1, 1), SWARM_REFUSED);
    assert_int_equal(ask(KIND_RECENT, FIRST + 1, piece, 1)->body.len, 12 + (1 << 20) - piece + sizeof tip);
}

static struct dsdn_da_height tip_at(uint64_t height, size_t proof_len, bool with_step)
{
    tip.height = height;
    return (struct dsdn_da_height){.height = height,
                                   .time_ms = tip.time_ms,
                                   .proof = BODY(FILL(0, proof_len)),
                                   .step = {(uint8_t *)&tip, with_step ? sizeof tip : 0}};
}

static void a_span_needs_proofs_and_begins_with_a_step(void **state)
{
    (void)state;
    static const uint64_t cases[][4] = {/* height, bytes of its proof, has a step, last stored */
                                        {FIRST + 1, 0, true, FIRST},
                                        {FIRST + 2, 1, false, FIRST},
                                        {FIRST + 1, 1, false, FIRST + 1},
                                        {FIRST + 1, 1, true, FIRST + 1}};
    struct height_span span;
    tip.validators++;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_da_height height = tip_at(cases[i][0], cases[i][1], cases[i][2]);
        keep_height(heights, &height, true);
        assert_true(store->ops->spans(store, &span, 1) && span.first == FIRST && span.last == cases[i][3]);
        assert_int_equal(is_kept(FIRST + 1), i == 3);
    }
}

static void a_gap_is_filled_in_order_with_verified_steps(void **state)
{
    (void)state;
    static const uint64_t cases[][5] = {/* height, bytes of its proof, has a step, it is false, stored */
                                        {3, 1, true, true, false},  {3, 1, true, false, true},
                                        {4, 0, true, false, false}, {4, 1, false, false, false},
                                        {5, 1, true, true, false},  {4, 1, true, true, true}};
    struct proof_store *into = proof_memory_new(16, 4096);
    struct heights_gap *gap = heights_gap_new(heights, into, 4);
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_da_height height = tip_at(cases[i][0], cases[i][1], cases[i][2]);
        tip.is_false = cases[i][3];
        assert_int_equal(heights_gap_add(gap, &height, true), cases[i][4]);
    }
    assert_int_equal(into->ops->find_step(into, 9, 1), 3);
    heights_gap_free(gap);
    heights_gap_free(NULL);
    proof_store_close(into);
}

static void the_spare_alone_keeps_and_serves(void **state)
{
    (void)state;
    heights->options = (struct heights_options){.spare = store};
    for (int i = 0; i < 3; i++) {
        tip.validators = i == 2;
        grow(0, 3, 0);
    }
    assert_true(is_kept(FIRST + 2) && !heights->status.not_stored);
    assert_response(ask(KIND_PROOFS, FIRST + 1, 0, 1), SWARM_OK, BODY(U32(3), U32(3), FILL(0, 7)));
    assert_status(ask(KIND_PROOFS, FIRST - 1, 0, 1), SWARM_NOT_FOUND);
    for (uint64_t at = FIRST - 1; at <= FIRST; at++)
        assert_status(ask(KIND_HEADERS, at, 1, 0), SWARM_NOT_FOUND);
}

static void a_request_for_a_step_covers_1024_heights_upward(void **state)
{
    (void)state;
    tip.height = 1999;
    grow(0, 3, 0);
    for (uint32_t to = 2000; to <= 3000; to += 1000) {
        assert_status(ask(KIND_STEP, 2000 - 1023, to, 0), SWARM_OK);
        assert_status(ask(KIND_STEP, 2000 - 1024, to, 0), SWARM_NOT_FOUND);
    }
}

static void a_full_response_takes_no_further_height(void **state)
{
    (void)state;
    assert_true(grow(0, 917503 - 12, 1) && grow(0, 3, 1));
    far_tell(peer, KIND_RECENT, BODY(U64(FIRST + 1), U32(0), U32(2)));
    assert_int_equal(ask(KIND_RECENT, FIRST + 1, 0, 2)->body.len, 917503);
}

static void spans_are_announced_once_the_link_has_room(void **state)
{
    (void)state;
    struct proof_store *spare = heights->options.spare = proof_memory_new(16, 4096);
    assert_true(spare->ops->add(spare, FIRST + 5, 0, BODY(U8(7)), NO_BODY)); /* above the announced step */
    heights_announce(heights);
    assert_null(far_next(peer, KIND_SPANS));
    peer->deaf = true;
    while (swarm_send(peer->peer, KIND_STEP, BODY(FILL(0, 16)))) continue;
    while (swarm_send(peer->peer, KIND_SPANS, NO_BODY)) continue;
    tip.height++;
    assert_false(grow(0, 3, 1) || grow(0, 3, 1));
    peer->deaf = false;
    far_count(peer, KIND_SPANS);
    wire_pass(50);
    assert_body(far_next(peer, KIND_SPANS), BODY(U64(FIRST + 2), U64(FIRST + 3)));
    proof_store_close(spare);
}

static void a_response_has_at_most_896_headers(void **state)
{
    (void)state;
    const struct dsdn_view proof = BODY(U64(1), FILL(0, 6), U16(1), U8(7));
    for (uint64_t at = FIRST + 1; at < 1000; at++) assert_true(store->ops->add(store, at, 0, proof, NO_BODY));
    tip.height = 999;
    grow(0, 3, 0);
    assert_int_equal(ask(KIND_HEADERS, 999, 0, 0)->body.len, 896 * 3);
}

static uint32_t scattered_spans(const struct proof_store *s, struct height_span *out, uint32_t cap)
{
    (void)s;
    for (uint32_t i = 0; i < cap; i++) out[i] = (struct height_span){90 - 2 * i, 90 - 2 * i};
    return cap;
}

static void the_eight_newest_spans_are_announced(void **state)
{
    (void)state;
    static const struct proof_store_ops ops = {.spans = scattered_spans};
    static struct proof_store scattered = {&ops};
    tip.height = 99;
    grow(0, 3, 0);
    heights->options.spare = &scattered;
    heights_announce(heights);
    const struct dsdn_view body = far_next(peer, KIND_SPANS)->body;
    assert_true(body.len == 128 && dsdn_load64(body.bytes) == 100 && dsdn_load64(body.bytes + 120) == 78);
}

static void the_debt_for_relaying_ends_at_two_seconds(void **state)
{
    (void)state;
    for (int i = 0; i < 9; i++) heights_charge_relay(heights, 50 * 125000 * 21 / 10);
    struct far *fars[] = {far_stranger(), far_stranger()};
    wire_pass(2100);
    assert_true(grow(0, 65536, 1) && far_count(fars[0], KIND_SPANS) == 2 &&
                far_count(fars[1], KIND_SPANS) == 2);
}

static void a_higher_serving_rate_pays_for_more_announcements(void **state)
{
    (void)state;
    heights_free(heights);
    wire_close();
    wire_open(&(struct swarm_options){.serve_mbit = 1000});
    assert_int_equal(heights_new(wire.swarm, &(struct heights_options){.store = store}, &heights, NULL), 0);
    peer = NULL;
    struct far *fars[] = {far_stranger(), far_stranger()};
    heights_charge_relay(heights, 10 << 20);
    grow(0, 65536, 0); /* the first height after a restart is due even without blobs */
    assert_true(far_count(fars[0], KIND_SPANS) == 2 && far_count(fars[1], KIND_SPANS) == 2);
}

static bool refuse_height(struct proof_store *s, uint64_t height, uint64_t time_ms, struct dsdn_view proof,
                          struct dsdn_view step)
{
    (void)s, (void)height, (void)time_ms, (void)proof, (void)step;
    return false;
}

static void steps_pass_through_the_spare_while_the_store_is_full(void **state)
{
    static struct proof_store_ops full;
    struct proof_store *spare = heights->options.spare = proof_memory_new(16, 4096);
    const struct proof_store_ops *working = store->ops;
    (void)state;
    full = *working;
    full.add = refuse_height;
    store->ops = spare->ops = &full;
    assert_false(grow(0, 3, 1));
    assert_int_equal(heights->end, --tip.height);
    spare->ops = working;
    for (int i = 1; i <= 5; i++) {
        tip.validators = i >= 3;
        if (i == 5) store->ops = working;
        grow(0, 3, 0);
    }
    heights->options.spare = NULL;
    proof_store_close(spare);
    for (uint64_t i = 1; i <= 4; i++) assert_int_equal(is_kept(FIRST + i), i == 2 || i == 3);
    assert_response(ask(KIND_PROOFS, FIRST + 3, 3, 1), SWARM_NOT_FOUND, NO_BODY);
}

static void an_empty_store_does_not_begin_at_height_1_without_a_step(void **state)
{
    struct heights empty = {.swarm = wire.swarm, .options.store = store};
    const struct dsdn_da_height first = tip_at(1, 1, false);
    (void)state;
    keep_height(&empty, &first, true);
    assert_int_equal(empty.end, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_height_is_announced_for_blobs_time_distance_or_silence),
                                       TEST(a_step_is_kept_for_distance_size_age_or_new_validators),
                                       TEST(a_false_step_of_the_node_is_neither_kept_nor_announced),
                                       TEST(entries_and_steps_are_served_within_their_limits),
                                       TEST(invalid_spans_end_the_link),
                                       TEST(announcements_are_50_ms_apart),
                                       TEST(while_the_rate_is_used_up_inbound_peers_hear_of_64_kib_in_turn),
                                       TEST(the_spans_of_both_stores_are_joined_where_they_touch),
                                       TEST(recent_serves_each_byte_of_a_long_proof_once),
                                       TEST(a_span_needs_proofs_and_begins_with_a_step),
                                       TEST(a_gap_is_filled_in_order_with_verified_steps),
                                       TEST(the_spare_alone_keeps_and_serves),
                                       TEST(a_request_for_a_step_covers_1024_heights_upward),
                                       TEST(a_full_response_takes_no_further_height),
                                       TEST(spans_are_announced_once_the_link_has_room),
                                       TEST(a_response_has_at_most_896_headers),
                                       TEST(the_eight_newest_spans_are_announced),
                                       TEST(the_debt_for_relaying_ends_at_two_seconds),
                                       TEST(a_higher_serving_rate_pays_for_more_announcements),
                                       TEST(steps_pass_through_the_spare_while_the_store_is_full),
                                       TEST(an_empty_store_does_not_begin_at_height_1_without_a_step)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=dsdn_header_link_read --wrap=dsdn_proof_header_of --wrap=dsdn_step_link_read
 * --wrap=dsdn_step_anchor --wrap=dsdn_step_upward --wrap=dsdn_steps_are_close
 * --wrap=dsdn_celestia_proof_verify */
/* Reading heights from peers, request by request (docs/formats/peers.md, "Heights"). */
#include "tests/adapters/p2p/heights_rig.h"

#include <zstd.h>

/* ---- trust ---- */

static void an_anchor_must_be_the_requested_step_of_the_trusted_chain(void **state)
{
    static const struct {
        struct block step;
        bool banned;
        const char *text;
    } cases[] = {
        {{.height = NEXT}, true, "height 2000: its response is not the step"},
        {{.height = PIN - 1024}, true, "not the step"},
        {{.height = PIN, .step_code = DSDN_E_PROOF}, true, "height 2000: a bad step"},
        {{.height = PIN, .step_code = DSDN_E_WRONG_GENESIS}, false, "a bad step (from the peer at 20.1.0.1"},
        {{.height = PIN, .fork = 1}, false, "check the trusted header"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_at(NEXT, NULL);
        struct far *far = holder(PIN);
        serve(far, KIND_STEP, BODY(BYTES(&cases[i].step, LEN)));
        assert_true(far_is_banned(far) == cases[i].banned && status().false_responses == 1 &&
                    !status().newest.height);
        assert_true(fails_in(1500, cases[i].banned ? DSDN_DA_BAD_PROOF : DSDN_DA_BAD_HEADER, cases[i].text));
    }
}

static void an_anchor_waits_three_seconds_for_its_headers(void **state)
{
    (void)state;
    start_at(NEXT, NULL);
    struct far *behind = holder(PIN - 1024), *far = holder(PIN - 1023);
    serve(far, KIND_STEP, BODY(BLOCK(PIN - 1023)));
    struct far *full = holder(PIN), *recent = claim(far_dialled(), PIN - 9, PIN);
    assert_true(names(far_next(full, KIND_HEADERS), PIN, PIN - 895));
    assert_due_in(recent, KIND_HEADERS, 200);
    assert_true(names(far_next(recent, KIND_HEADERS), PIN, PIN - 9));
    struct far *other = holder(PIN - 1);
    assert_due_in(other, KIND_STEP, 2800);
    assert_true(far_next(other, KIND_STEP) && !far_next(behind, KIND_STEP));
}

static void headers_must_descend_as_requested(void **state)
{
    static const struct {
        struct block second;
        size_t len;
        bool banned, anchored;
    } cases[] = {{{.height = PIN - 1}, 36, false, true},
                 {{.height = PIN - 1}, 18, false, false},
                 {{.height = PIN - 1}, 19, true, false},
                 {{.height = PIN - 1}, 35, true, false},
                 {{.height = PIN - 1}, 54, true, true},
                 {{.height = PIN}, 36, true, false},
                 {{.height = PIN - 1, .fork = 1}, 36, true, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_at(NEXT, NULL);
        struct far *far = holder(PIN);
        serve(far, KIND_STEP, BODY(BLOCK(PIN - 2)));
        struct dsdn_view body = BODY(HEADER(PIN), U16(LEN), BYTES(&cases[i].second, LEN), HEADER(PIN - 2));
        body.len = cases[i].len;
        assert_true(names(serve(far, KIND_HEADERS, body), PIN, PIN - 1));
        assert_true(far_is_banned(far) == cases[i].banned && status().withheld == (i > 0));
        assert_int_equal(status().newest.height, cases[i].anchored ? PIN - 2 : 0);
    }
}

static void only_what_is_certainly_false_is_banned(void **state)
{
    static const struct {
        struct block block;
        bool banned;
        int code;
    } cases[] = {{{.height = NEXT + 1}, true, DSDN_E_PROOF},
                 {{.height = NEXT, .step_code = DSDN_E_PROOF}, true, DSDN_E_PROOF},
                 {{.height = NEXT, .step_code = DSDN_E_INCOMPLETE}, false, DSDN_E_INCOMPLETE},
                 {{.height = NEXT, .step_code = DSDN_E_AGAIN}, false, DSDN_E_PROOF},
                 {{.height = NEXT, .proof_code = DSDN_E_MALFORMED}, true, DSDN_E_PROOF},
                 {{.height = NEXT, .proof_code = DSDN_E_NO_MEMORY}, false, DSDN_E_NO_MEMORY}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct block *b = &cases[i].block;
        start(60000);
        struct far *far = holder(NEXT);
        serve(far, KIND_PROOFS, BODY(U32(LEN), U32(LEN), U32(LEN), BYTES(b, LEN), BYTES(b, LEN)));
        assert_false(delivers(NEXT));
        wire_pass(1500);
        assert_true(!delivers(NEXT) && error.code == cases[i].code && far_is_banned(far) == cases[i].banned);
        if (b->proof_code == DSDN_E_NO_MEMORY) assert_int_equal(heights->reader->stuck.code, DSDN_OK);
    }
}

static void a_signed_header_must_name_the_trusted_one_however_its_step_arrives(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        const bool separate = i & 1, forked = i & 2;
        start(0);
        struct far *far = holder(NEXT);
        serve(far, KIND_PROOFS,
              separate ? BODY(PROOF(NEXT, .parent_fork = forked))
                       : BODY(SIGNED(NEXT, .parent_fork = forked)));
        if (separate) {
            assert_due_in(far, KIND_STEP, 200);
            assert_true(
                names(serve(far, KIND_STEP, BODY(BLOCK(NEXT, .parent_fork = forked))), NEXT, PIN + 1024));
        }
        assert_int_equal(read_next(), forked ? DSDN_DA_DISAGREE : DSDN_DA_ABSENT);
        assert_true(forked ? read_next() == DSDN_DA_DISAGREE : height.step.len == LEN);
    }
}

static void a_seek_beyond_512_heights_asks_for_headers_or_a_step_at_once(void **state)
{
    static const int cases[][2] = {{PIN - 513, KIND_HEADERS},
                                   {PIN - 512, KIND_PROOFS},
                                   {PIN + 512, KIND_PROOFS},
                                   {PIN + 513, KIND_STEP}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        assert_int_equal(dsdn_da_seek(da, (uint64_t)cases[i][0], NULL, NULL), 0);
        far_hang_up(source);
        read_next();
        assert_non_null(far_next(holder(9000), (uint8_t)cases[i][1]));
    }
}

static void a_seek_trusts_the_newer_of_its_header_and_the_pin(void **state)
{
    (void)state;
    for (uint64_t at = PIN - 1; at <= NEXT; at++) {
        const struct dsdn_origin trusted = origin_at(at);
        start_at(NEXT, NULL);
        assert_int_equal(dsdn_da_seek(da, 3000, &trusted, NULL), 0);
        assert_int_equal(dsdn_da_seek(da, (uint64_t)INT64_MAX + 1, NULL, NULL), DSDN_E_USAGE);
        struct far *far = holder(9000);
        assert_true(!far_next(far, KIND_STEP) && !dsdn_da_head(da).height && dsdn_da_wanted(da) == 3000);
        read_next();
        assert_int_equal(dsdn_load64(far_next(far, KIND_STEP)->body.bytes), at < PIN ? PIN : at);
    }
}

static void a_header_expires_after_a_week(void **state)
{
    (void)state;
    start(WEEK_MS - 1000);
    log_is_complete = true;
    assert_true(
        fails_in(1000, DSDN_DA_BAD_HEADER, "height 2001: the trusted header of height 2000 is older"));
    assert_true(dsdn_da_health(da).too_old && !status().current && !far_next(holder(NEXT), KIND_PROOFS));
    assert_false(dsdn_da_seek(da, NEXT, NULL, NULL) || dsdn_da_health(da).too_old);
    assert_true(heights_recall_expired(heights, 9000, PIN - 1) && status().expired_to == PIN);
    assert_false(heights_recall_expired(heights, 9000, PIN) || status().expired);
}

static void after_an_expired_header_three_groups_must_agree(void **state)
{
    static const char *const addresses[] = {"12.1.0.1", "12.1.0.2", "12.2.0.1", "12.3.0.1", "12.4.0.1"};
    (void)state;
    start(WEEK_MS);
    heights_accept_expired(heights);
    block_time_ms += WEEK_MS;
    serve(holder(NEXT), KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_true(delivers(NEXT) && status().expired_to == NEXT && !heights->accepts_expired);
    assert_true(fails_in(1500, DSDN_DA_UNAVAILABLE, "too few peers confirm") && !far_next(source, KIND_STEP));
    for (size_t i = 0; i < COUNT(addresses); i++) {
        struct far *far = claim(far_dial(far_new(addresses[i])), 1, NEXT);
        assert_true(names(serve(far, KIND_STEP, BODY(BLOCK(NEXT, .fork = i == 3))), NEXT, NEXT - 1023));
        assert_true(status().current == (i == 4) && !far_is_banned(far) && !far_next(far, KIND_STEP));
    }
}

/* ---- requests for proofs ---- */

static void four_peers_are_asked_for_consecutive_ranges(void **state)
{
    enum { RANGE = 917503 / 4097 };
    struct far *fars[5];
    (void)state;
    start(0);
    for (size_t i = 0; i < COUNT(fars); i++) fars[i] = holder(9000);
    for (size_t i = 0; i < 4; i++)
        assert_true(wants(far_next(fars[i], KIND_PROOFS), NEXT + i * RANGE, 0, RANGE));
    assert_due_in(fars[4], KIND_PROOFS, 200);
    assert_true(wants(far_next(fars[4], KIND_PROOFS), NEXT, 0, RANGE) && status().withheld == 1);
}

static void recent_is_for_64_new_heights_and_falls_back_to_proofs(void **state)
{
    (void)state;
    start(0);
    assert_true(wants(far_next(claim(source, 1, PIN + 65), KIND_PROOFS), NEXT, 0, 65 + 16));
    start(0);
    far_answer(source, far_next(claim(source, 1, PIN + 64), KIND_RECENT), SWARM_REFUSED, NO_BODY);
    assert_int_equal(status().withheld, 0);
    assert_true(wants(serve(source, KIND_PROOFS, BODY(SIGNED(NEXT))), NEXT, 0, 64 + 16) && delivers(NEXT));
    assert_due_in(source, KIND_PROOFS, 200);
    assert_true(wants(far_next(source, KIND_PROOFS), NEXT + 1, 0, 63 + 16) && status().withheld == 1);
}

static void peers_that_delivered_come_first_then_outbound_and_fast_ones(void **state)
{
    (void)state;
    start(0);
    struct far *stranger = far_stranger(), *slow = far_dialled(), *fast = far_dialled(),
               *proven = far_stranger();
    serve(claim(proven, 1, NEXT), KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_true(delivers(NEXT) && proven->peer->useful_ms);
    slow->peer->rtt_ms = 9;
    struct far *const order[] = {source, proven, fast, slow, stranger};
    for (size_t i = 0; i < COUNT(order); i++) claim(order[i], 1, NEXT + 1);
    for (size_t i = 0; i < COUNT(order); i++) {
        const struct sent *request = far_next(order[i], i < 2 ? KIND_RECENT : KIND_PROOFS);
        wire_pass(1);
        far_answer(order[i], request, SWARM_BUSY, BODY(U32(0)));
    }
}

static void a_request_moves_on_after_three_round_trips_or_two_seconds(void **state)
{
    static const uint32_t cases[][3] = {/* round trip, bytes after 100 ms, patience */
                                        {66, 0, 200},    {67, 0, 201},    {900, 0, 2000},
                                        {1, 16383, 200}, {1, 16384, 300}, {900, 16384, 2000}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        struct far *slow = holder(NEXT), *other = holder(NEXT);
        slow->peer->rtt_ms = cases[i][0];
        slow->peer->received += cases[i][1];
        wire_pass(100);
        assert_due_in(other, KIND_PROOFS, cases[i][2] - 100);
        assert_true(far_next(other, KIND_PROOFS) && status().withheld == 1);
        struct far *third = holder(NEXT); /* a transfer that is late though it moves doubles the patience */
        assert_due_in(third, KIND_PROOFS, cases[i][1] == 16384 ? 400u : 200u);
        assert_non_null(far_next(third, KIND_PROOFS));
    }
}

static void failures_double_the_pause_and_the_fifth_is_reported(void **state)
{
    static const uint32_t cases[][2] = {/* BUSY for, pause */ {0, 200},
                                        {0, 400},
                                        {70, 71},
                                        {9000, 5001},
                                        {0, 3200},
                                        {0, 5000}};
    (void)state;
    start(0);
    struct far *far = holder(NEXT);
    for (size_t i = 0; i < COUNT(cases); i++) {
        far_answer(far, far_next(far, KIND_PROOFS), cases[i][0] ? SWARM_BUSY : SWARM_NOT_FOUND,
                   BODY(U32(cases[i][0])));
        assert_due_in(far, KIND_PROOFS, cases[i][1]);
        assert_int_equal(reports, i >= 4);
    }
    serve(far, KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_int_equal(heights_peer_of(far->peer)->failures, 3);
}

static struct dsdn_view packed(struct dsdn_view entries)
{
    static uint8_t bytes[4096];
    size_t len = ZSTD_compress(bytes, sizeof bytes, entries.bytes, entries.len, 1);
    assert_false(ZSTD_isError(len));
    return (struct dsdn_view){bytes, len};
}

static void a_reader_far_behind_asks_for_packed_proofs(void **state)
{
    static const uint8_t zeros[RESPONSE_MAX + 1];
    start(0);
    assert_non_null(far_next(holder(NEXT + PACKED_BEHIND - 1), KIND_PROOFS));
    stop(state);
    start(0);
    serve(holder(NEXT + PACKED_BEHIND), KIND_PACKED, packed(BODY(SIGNED(NEXT))));
    assert_true(delivers(NEXT));
    for (int too_long = 0; too_long < 2; too_long++) {
        stop(state);
        start(0);
        struct far *far = holder(NEXT + PACKED_BEHIND);
        serve(far, KIND_PACKED, too_long ? packed((struct dsdn_view){zeros, sizeof zeros}) : BODY(SIGNED(NEXT)));
        assert_true(far_is_banned(far));
    }
}

static void large_heights_are_asked_for_packed_sooner(void **state)
{
    for (uint64_t behind = 1023; behind <= 1024; behind++) {
        start(0);
        heights->reader->average = 8192;
        assert_non_null(far_next(holder(NEXT + behind), behind == 1024 ? KIND_PACKED : KIND_PROOFS));
        stop(state);
    }
}

static void a_peer_that_refuses_to_pack_is_asked_plainly(void **state)
{
    start(0);
    struct far *far = holder(NEXT + 2 * PACKED_BEHIND);
    far_answer(far, far_next(far, KIND_PACKED), SWARM_REFUSED, NO_BODY);
    assert_int_equal(status().withheld, 0);
    serve(far, KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_true(delivers(NEXT));
    assert_due_in(far, KIND_PACKED, 200);
    stop(state);
}

static void malformed_entries_are_banned(void **state)
{
    static const uint32_t cases[][5] = {/* total, piece, step, bytes sent, banned */
                                        {16, 16, 0, 28, false},        {16, 16, 0, 11, true},
                                        {16, 16, 0, 27, true},         {16, 0, 0, 12, true},
                                        {15, 16, 0, 28, true},         {17, 16, 16, 44, true},
                                        {17, 16, 0, 29, true},         {16, 16, 16, 44, true},
                                        {160 << 20, 16, 0, 28, false}, {(160 << 20) + 1, 16, 0, 28, true}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        struct far *far = holder(NEXT);
        struct dsdn_view body = BODY(BYTES(cases[i], 12), BLOCK(NEXT), BLOCK(NEXT, .fork = 1));
        body.len = cases[i][3];
        serve(far, KIND_PROOFS, body);
        if (far_is_banned(far) != cases[i][4] || status().withheld != (i > 0)) fail_msg("case %zu", i);
    }
    for (uint64_t cnt = 17; cnt <= 18; cnt++) {
        start(0);
        struct far *far = holder(NEXT);
        struct dsdn_view body = NO_BODY;
        for (uint64_t i = 0; i < cnt; i++) body = BODY(VIEW(body), SIGNED(NEXT + i));
        serve(far, KIND_PROOFS, body);
        assert_true(far_is_banned(far) == (cnt == 18) && delivers(NEXT) == (cnt == 17));
    }
}

static void a_proof_is_continued_after_a_full_response(void **state)
{
    enum { FULL = 917503 - 12 };
    static const uint32_t cases[][3] = {/* total, piece, continued */
                                        {FULL + 1, FULL, true},
                                        {FULL + 1, FULL - 1, false},
                                        {32 << 20, FULL, true},
                                        {(32 << 20) + 1, FULL, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        struct far *far = claim(far_stranger(), 1, NEXT + 5);
        serve(far, KIND_PROOFS, BODY(BYTES(cases[i], 8), U32(0), BLOCK(NEXT), FILL(0, cases[i][1] - LEN)));
        assert_int_equal(status().withheld, !cases[i][2]);
        if (!cases[i][2]) continue;
        assert_true(wants(serve(far, KIND_PROOFS, BODY(U32(FULL + 1), U32(1), U32(LEN), U8(0), BLOCK(NEXT))),
                          NEXT, FULL, 1));
        assert_true(i ? far_is_banned(far) : delivers(NEXT) && height.proof.len == FULL + 1);
    }
}

/* ---- what the caller is told ---- */

static void it_is_current_for_a_minute_or_while_the_log_is_complete(void **state)
{
    (void)state;
    start(59000);
    wire_pass(999);
    assert_true(status().current && dsdn_da_head(da).time_ms == block_time_ms);
    wire_pass(1);
    assert_true(!status().current && dsdn_da_head(da).height == PIN);
    assert_true(fails_in(1499, DSDN_DA_UNAVAILABLE, "the peers have is 61 s old") &&
                dsdn_da_health(da).cannot_read);
    log_is_complete = true;
    assert_true(read_next() == DSDN_DA_FUTURE && status().current && !dsdn_da_health(da).cannot_read);
    far_hang_up(source);
    assert_true(fails_in(1500, DSDN_DA_UNAVAILABLE, "no peers are connected"));
}

static void a_higher_claim_delays_the_start_for_two_seconds_or_until_it_fails(void **state)
{
    (void)state;
    for (int fails = 0; fails < 2; fails++) {
        start_at(NEXT, NULL);
        struct far *far = holder(NEXT);
        serve(far, KIND_STEP, BODY(BLOCK(PIN)));
        wire_pass(1999);
        assert_true(!status().current && dsdn_da_head(da).height == NEXT && !dsdn_da_head(da).time_ms);
        if (fails) far_answer(far, far_next(far, KIND_PROOFS), SWARM_NOT_FOUND, NO_BODY);
        wire_pass(!fails);
        assert_true(status().current && dsdn_da_head(da).height == PIN);
    }
}

static void silence_is_reported_after_five_seconds_and_times_out_after_fifteen(void **state)
{
    (void)state;
    start(60000);
    assert_int_equal(dsdn_da_head(da).height, 0);
    holder(NEXT);
    wire_pass(4999);
    assert_int_equal(reports, 0);
    wire_pass(1);
    assert_int_equal(reports, 1);
    assert_true(fails_in(10000, DSDN_DA_TIMEOUT, "not delivered it for 15 s") &&
                dsdn_da_health(da).cannot_read);
}

static void the_time_until_pruned_depends_on_the_peers(void **state)
{
    static const struct {
        const char *peers; /* above, below or holding; outbound ones in capitals */
        uint32_t ms;       /* 0: never */
    } cases[] = {{"AAA", 1000},  {"AA", 5000}, {"AAAh", 15000}, {"AB", 0},
                 {"Baaa", 1000}, {"BBaaa", 0}, {"AAbbb", 5000}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_at(NEXT, NULL);
        far_dialled();
        for (const char *p = cases[i].peers; *p; p++)
            claim(*p < 'a' ? far_dialled() : far_stranger(), strchr("Aa", *p) ? NEXT : 1,
                  strchr("Bb", *p) ? 5 : NEXT);
        read_next();
        assert_true(cases[i].ms
                        ? fails_in(cases[i].ms, DSDN_DA_PRUNED, "height 2000: the peers no longer have it")
                        : fails_in(1500, DSDN_DA_UNAVAILABLE, "height 2000: no connected peer has it"));
        assert_int_equal(searches, cases[i].ms != 0);
        wire_pass(15000);
        read_next();
        assert_int_equal(dsdn_da_health(da).too_old, cases[i].ms != 0);
    }
}

static void requests_and_bytes_are_counted(void **state)
{
    struct dsdn_da_counter c;
    struct dsdn_text t;
    (void)state;
    start(0);
    struct far *empty = holder(NEXT), *liar = holder(NEXT), *far = holder(NEXT);
    far_answer(empty, far_next(empty, KIND_PROOFS), SWARM_NOT_FOUND, NO_BODY);
    serve(liar, KIND_PROOFS, BODY(U8(0)));
    wire_pass(7);
    serve(far, KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_true(!status().current && delivers(NEXT));
    const struct heights_status s = status();
    assert_true(s.from_peers && s.received == 1 && s.steps_verified == 2 &&
                s.newest.time_ms == block_time_ms && dsdn_load64(s.newest.hash) == NEXT);
    assert_true(dsdn_da_counter(da, 1, &c) && strcmp(c.method, "peers.Proofs") == 0);
    assert_true(c.calls == 3 && c.failures == 2 && c.microseconds == 7000);
    assert_true(dsdn_da_counter(da, 3, &c) && strcmp(c.method, "peers.Step") == 0 &&
                !dsdn_da_counter(da, 4, &c));
    dsdn_text_init(&t, 1000, 0);
    dsdn_da_write(da, &t);
    assert_string_equal(t.bytes, "{\"peers\":3,\"current\":true,\"verified_height\":2001,\"received_bytes\":"
                                 "61,\"withheld\":2,\"false_responses\":1}");
    dsdn_text_free(&t);
}

static void a_store_that_is_at_most_4096_heights_behind_is_refilled(void **state)
{
    static const uint64_t cases[][3] = {/* last stored, wanted, read from */
                                        {10, 10, 10},
                                        {10, 4106, 11},
                                        {10, 4107, 4107},
                                        {11, 12, 11},
                                        {11, 5, 5}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct proof_store *kept = proof_memory_new(16, 4096);
        for (uint64_t at = 10; at <= cases[i][0]; at++)
            assert_true(kept->ops->add(kept, at, 0, BODY(BLOCK(at)), at == 10 ? BODY(BLOCK(at)) : NO_BODY));
        start_at(cases[i][1], kept);
        assert_true(heights->reader->next == cases[i][2] && status().spans[0].last == 10);
    }
}

static void a_new_span_begins_at_the_anchor_and_gets_30_seconds(void **state)
{
    (void)state;
    start_at(PIN + 9, proof_memory_new(16, 4096));
    struct far *far = holder(PIN);
    serve(far, KIND_STEP, BODY(BLOCK(PIN)));
    assert_true(wants(serve(far, KIND_PROOFS, BODY(PROOF(PIN))), PIN, 0, 17));
    assert_true(read_next() == DSDN_DA_FUTURE && status().spans[0].first == PIN);
    wire_pass(29999);
    assert_true(read_next() == DSDN_DA_FUTURE && heights->reader->next == NEXT);
    wire_pass(1);
    assert_true(read_next() == DSDN_DA_FUTURE && heights->reader->next == PIN + 9);
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_anchor_must_be_the_requested_step_of_the_trusted_chain),
        TEST(an_anchor_waits_three_seconds_for_its_headers),
        TEST(headers_must_descend_as_requested),
        TEST(only_what_is_certainly_false_is_banned),
        TEST(a_signed_header_must_name_the_trusted_one_however_its_step_arrives),
        TEST(a_seek_beyond_512_heights_asks_for_headers_or_a_step_at_once),
        TEST(a_seek_trusts_the_newer_of_its_header_and_the_pin),
        TEST(a_header_expires_after_a_week),
        TEST(after_an_expired_header_three_groups_must_agree),
        TEST(four_peers_are_asked_for_consecutive_ranges),
        TEST(recent_is_for_64_new_heights_and_falls_back_to_proofs),
        TEST(peers_that_delivered_come_first_then_outbound_and_fast_ones),
        TEST(a_request_moves_on_after_three_round_trips_or_two_seconds),
        TEST(failures_double_the_pause_and_the_fifth_is_reported),
        TEST(a_reader_far_behind_asks_for_packed_proofs),
        TEST(large_heights_are_asked_for_packed_sooner),
        TEST(a_peer_that_refuses_to_pack_is_asked_plainly),
        TEST(malformed_entries_are_banned),
        TEST(a_proof_is_continued_after_a_full_response),
        TEST(it_is_current_for_a_minute_or_while_the_log_is_complete),
        TEST(a_higher_claim_delays_the_start_for_two_seconds_or_until_it_fails),
        TEST(silence_is_reported_after_five_seconds_and_times_out_after_fifteen),
        TEST(the_time_until_pruned_depends_on_the_peers),
        TEST(requests_and_bytes_are_counted),
        TEST(a_store_that_is_at_most_4096_heights_behind_is_refilled),
        TEST(a_new_span_begins_at_the_anchor_and_gets_30_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* How the transfer client chooses holders, windows and timeouts.  Sessions and measured times are set
 * directly. */
#include "tests/support/store_util.h"

#include "sinks/transfer/activity.h"
#include "sinks/transfer/client_private.h"

enum { NOW = 1000000, HOLDERS = 3 };

static struct dsdn_client *c;
static struct transfer *t;

static int end(void **unused)
{
    (void)unused;
    dsdn_client_free(c);
    c = NULL;
    return 0;
}

/* A fetch whose leaf hashes have arrived, from holders that have been greeted. */
static void begin(uint32_t leaves)
{
    static const uint8_t nodes[HOLDERS * 32] = {[32] = 1, [64] = 2};
    const struct dsdn_fetch fetch = {
        .chunk = nodes, .size = leaves * DSDN_LEAF_BYTES, .nodes = nodes, .node_cnt = HOLDERS};
    end(NULL);
    c = dsdn_client_new(&(struct dsdn_client_options){.genesis = nodes, .seed = nodes});
    c->now_ms = NOW;
    must(dsdn_client_fetch_begin(c, &fetch, &t, test_error()));
    t->sections[0].state = ITEM_THERE;
    for (int i = 0; i < HOLDERS; i++) c->peers[i].session.state = DSDN_SESSION_READY;
}

/* The holders that get a request now, one digit for each request. */
static const char *asked(uint64_t now_ms)
{
    static char digits[32];
    size_t len = 0;
    for (struct dsdn_client_out out; len + 1 < sizeof digits && dsdn_client_next(c, now_ms, &out);)
        if (out.what == DSDN_CLIENT_SEND) digits[len++] = (char)('0' + out.node[0]);
    digits[len] = 0;
    return digits;
}

static void leaf_took(uint32_t ms)
{
    dsdn_client_good(c, &(struct request){.transfer = t, .sent_ms = NOW - ms});
}

static void the_two_best_holders_serve_if_the_second_helps(void **unused)
{
    static const struct {
        uint32_t fails, pause_ms, requests, first_ms, second_ms;
        const char *asked;
    } cases[] = {{0, 0, 0, 0, 0, "00001111"}, {1, 0, 0, 0, 0, "11112222"},   {0, 1, 0, 0, 0, "11112222"},
                 {0, 0, 95, 0, 0, "01111"},   {0, 0, 0, 10, 50, "00001111"}, {0, 0, 0, 10, 51, "0000"},
                 {0, 0, 0, 0, 51, "00001111"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(30);
        t->status.there = 10;
        t->holders[0].fails = cases[i].fails;
        c->peers[0].pause_ms = NOW + cases[i].pause_ms;
        c->peers[0].request_cnt = cases[i].requests;
        c->peers[0].round_ms = 8 * cases[i].first_ms;
        c->peers[1].round_ms = 8 * cases[i].second_ms;
        assert_string_equal(asked(NOW), cases[i].asked);
    }
}

static void a_twentieth_of_the_leaves_is_hedged_but_not_at_a_slow_holder(void **unused)
{
    (void)unused;
    begin(5);
    assert_string_equal(asked(NOW), "00001");
    assert_string_equal(asked(NOW + 299), "");
    assert_string_equal(asked(NOW + 300), "2");
    assert_int_equal(c->leaves_asked, 6);
    c->leaves_asked = 19;
    assert_string_equal(asked(NOW + 300), "");
    c->leaves_asked = 20;
    assert_string_equal(asked(NOW + 300), "2");
    assert_int_equal(t->status.hedged, 2);
}

static void a_leaf_is_hedged_again_only_when_its_hedge_is_lost(void **unused)
{
    (void)unused;
    begin(1);
    c->leaves_asked = 1000;
    assert_string_equal(asked(NOW), "0");
    assert_string_equal(asked(NOW + 300), "1");
    assert_string_equal(asked(NOW + 600), "");
    dsdn_client_lost(c, c->tags, "reset", NOW + 600);
    assert_string_equal(asked(NOW + 600), "2");
    assert_int_equal(t->status.hedged, 2);
}

static void a_leaf_is_slow_beyond_95_of_the_last_100(void **unused)
{
    (void)unused;
    begin(1);
    for (uint32_t ms = 1; ms <= 200; ms++) {
        leaf_took(ms);
        if (ms <= 24) assert_int_equal(c->hedge_ms, ms < 24 ? 300 : 24);
    }
    assert_int_equal(c->hedge_ms, 196);
    for (int i = 0; i < 104; i++) leaf_took(1);
    assert_int_equal(c->hedge_ms, 10);
}

static void the_window_follows_the_round_trip(void **unused)
{
    static const struct {
        uint32_t best_ms, ms, window, under_way, leaves, expected;
    } cases[] = {{10, 65, 4, 3, 1, 5},    {10, 66, 4, 3, 1, 4},   {10, 65, 4, 2, 1, 4},
                 {10, 10, 31, 40, 2, 32}, {200, 805, 4, 3, 1, 5}, {200, 806, 4, 3, 1, 4},
                 {10, 100, 4, 3, 9, 4},   {10, 101, 4, 3, 3, 4},  {10, 101, 4, 3, 4, 3},
                 {10, 101, 4, 3, 6, 3},   {10, 101, 4, 3, 20, 1},
                 /* A long line whose leaves queue. */
                 {100, 200, 12, 40, 3, 15}, {100, 201, 10, 40, 5, 12}, {100, 201, 32, 40, 5, 27},
                 {100, 201, 32, 40, 30, 12}, {49, 99, 12, 40, 3, 15}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(1);
        c->peers[0] = (struct peer){.window = cases[i].window,
                                    .under_way = cases[i].under_way,
                                    .round_ms = 8 * cases[i].ms,
                                    .best_ms = cases[i].best_ms};
        for (uint32_t k = 0; k < cases[i].leaves; k++) leaf_took(cases[i].ms);
        assert_int_equal(c->peers[0].window, cases[i].expected);
    }
}

static void the_fastest_leaf_decides_whether_a_holder_is_far(void **unused)
{
    static const uint32_t times[] = {1000, 999, 5000, 50, 49};
    (void)unused;
    begin(1);
    c->leaf_peer = 1;
    for (int i = 0; i < 5; i++) {
        leaf_took(times[i]);
        assert_int_equal(dsdn_client_is_far(c), i > 0 && i < 4);
    }
}

static void patience_depends_on_who_has_delivered_since_the_request(void **unused)
{
    static const struct {
        uint32_t heard_ms[2], round_ms[2]; /* of the holder that was asked, and of another one */
        bool others, other_out;
        uint32_t expected_ms, piece_ms; /* piece_ms 0: a piece has no earlier limit */
    } cases[] = {
        {{0, 0}, {0, 9}, false, false, 30000, 0},      {{7, 0}, {0, 0}, false, false, 30007, 0},
        {{99000, 0}, {0, 0}, false, false, 120000, 0}, {{7, 1}, {0, 0}, false, false, 1007, 0},
        {{7, 1}, {0, 500}, false, false, 2007, 3007},  {{0, 1}, {0, 9000}, false, false, 30000, 36000},
        {{0, 1}, {1000, 9}, false, true, 30000, 4000}, {{7, 0}, {9, 0}, true, false, 10007, 0},
        {{0, 0}, {3000, 0}, true, false, 12000, 0}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(1);
        assert_string_equal(asked(NOW), "0");
        for (int k = 0; k < 2; k++) {
            c->peers[k].heard_ms = NOW + cases[i].heard_ms[k];
            c->peers[k].round_ms = 8 * cases[i].round_ms[k];
        }
        t->others = cases[i].others;
        t->holders[1].out = cases[i].other_out;
        assert_int_equal(dsdn_client_patience(c, c->requests), NOW + cases[i].expected_ms);
        assert_int_equal(dsdn_client_piece_patience(c, c->requests),
                         UINT64_MAX); /* the latest leaf was its own */
        c->leaf_peer = 1;
        assert_int_equal(dsdn_client_piece_patience(c, c->requests),
                         cases[i].piece_ms ? NOW + cases[i].piece_ms : UINT64_MAX);
    }
}

static void pauses_double_up_to_five_seconds_until_a_good_answer(void **unused)
{
    static const uint32_t pauses[] = {200, 400, 800, 1600, 3200, 5000, 5000, 200};
    (void)unused;
    begin(1);
    c->tries = 8;
    for (int i = 0; i < 8; i++, c->now_ms += 5000) {
        if (i == 7) leaf_took(0);
        dsdn_client_vain(c, &(struct request){.transfer = t, .sent_ms = c->now_ms}, false, DSDN_E_IO,
                         "reset");
        assert_int_equal(c->peers[0].pause_ms, c->now_ms + pauses[i]);
    }
    assert_false(t->holders[0].out);
}

static void one_slow_holder_makes_a_failure_temporary(void **unused)
{
    (void)unused;
    for (uint32_t slow = 0; slow <= HOLDERS; slow++) {
        begin(1);
        for (uint32_t i = 0; i < HOLDERS; i++) {
            const struct request r = {.transfer = t, .holder = i, .peer = i};
            dsdn_client_vain(c, &r, true, i == slow ? DSDN_E_AGAIN : DSDN_E_PROOF, "first");
            dsdn_client_vain(c, &r, true, DSDN_E_IO, "second");
            assert_int_equal(c->peers[i].pause_ms, 0);
        }
        struct dsdn_client_out out;
        assert_true(dsdn_client_next(c, NOW, &out) && out.what == DSDN_CLIENT_DONE);
        assert_int_equal(out.code, slow < HOLDERS ? DSDN_E_AGAIN : DSDN_E_PROOF);
        assert_string_equal(
            out.error->message,
            "no node returned the chunk: node 00000000: first; node 01000000: first; node 02000000: first");
    }
}

static void each_greeting_has_a_new_key(void **unused)
{
    (void)unused;
    begin(1);
    for (uint32_t i = 0; i < HOLDERS; i++) dsdn_client_forget(c, i);
    assert_string_equal(asked(NOW), "01");
    assert_memory_not_equal(c->peers[0].session.ephemeral, c->peers[1].session.ephemeral, 32);
}

static void an_answer_from_an_earlier_session_is_no_failure(void **unused)
{
    uint8_t frame[DSDN_FRAME_HEAD + DSDN_FRAME_BODY_MAX];
    const uint32_t len = dsdn_reply_encode(
        &(struct dsdn_reply){.kind = DSDN_ASK_GET, .status = DSDN_STATUS_NO_SESSION}, frame);
    (void)unused;
    begin(2);
    assert_string_equal(asked(NOW), "00");
    dsdn_client_answer(c, 1, frame, len, NOW);
    assert_true(c->peers[0].session.state == DSDN_SESSION_NONE && t->holders[0].code == DSDN_E_AGAIN);
    c->peers[0].session.state = DSDN_SESSION_READY;
    dsdn_client_answer(c, 2, frame, len, NOW);
    assert_int_equal(c->peers[0].session.state, DSDN_SESSION_READY);
    assert_string_equal(asked(NOW), "11");
}

static void a_hedge_passes_a_full_holder_even_for_a_slow_one(void **state)
{
    (void)state;
    begin(1);
    assert_string_equal(asked(NOW), "0");
    c->peers[1].under_way = c->peers[1].window;
    c->peers[1].round_ms = 8;
    c->peers[2].round_ms = 8000;
    assert_string_equal(asked(NOW + 300), "2");
}

static void a_leaf_is_wanted_again_when_both_of_its_requests_expire_together(void **state)
{
    (void)state;
    begin(1);
    assert_string_equal(asked(NOW), "0");
    assert_string_equal(asked(NOW + 300), "1");
    assert_string_equal(asked(NOW + 30300), "2");
}

static void a_piece_of_64_kib_is_as_quick_as_a_greeting(void **state)
{
    (void)state;
    begin(1);
    for (t->size = 65536; t->size <= 65537; t->size++)
        assert_int_equal(dsdn_client_piece_patience(c, &(struct request){.transfer = t, .sent_ms = NOW}),
                         t->size == 65536 ? NOW + 3000 : UINT64_MAX);
}

static void the_status_names_the_oldest_request_wherever_it_is_listed(void **state)
{
    (void)state;
    char text[100];
    begin(2);
    assert_string_equal(asked(NOW), "00");
    c->requests[1].sent_ms -= 5;
    dsdn_client_say(c, t->id, NOW, text, sizeof text);
    assert_string_equal(text, "leaf 1 from node 00000000, for 5 ms, at most 30000 ms");
    c->requests[1].transfer = NULL;
    c->requests[1].kind = DSDN_ASK_HELLO;
    dsdn_client_say(c, t->id, NOW, text, sizeof text);
    assert_non_null(strstr(text, " to node 00000000, for 5 ms"));
}

static void an_overtaken_holder_loses_its_leaves_unless_it_is_the_last(void **unused)
{
    static const struct {
        uint32_t lead_ms, took_ms;
        const char *asked;
    } cases[] = {{599, 10, ""}, {700, 701, ""}, {700, 700, "1111"}, {600, 10, "1111"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(4);
        const struct request fast = {.transfer = t, .holder = 1, .peer = 1, .kind = DSDN_ASK_GET, .sent_ms = NOW + cases[i].lead_ms};
        c->hedge_ms = 10000;
        assert_string_equal(asked(NOW), "0000");
        c->now_ms = fast.sent_ms + cases[i].took_ms;
        dsdn_client_good(c, &fast);
        assert_string_equal(asked(c->now_ms), cases[i].asked);
    }
    for (int others_are_out = 0; others_are_out < 2; others_are_out++) {
        begin(2);
        c->peers[0].overtaken_ms = NOW + 1;
        t->holders[1].out = t->holders[2].out = others_are_out;
        assert_string_equal(asked(NOW), others_are_out ? "00" : "11");
    }
}

static void a_far_holder_gets_five_round_trips_more(void **unused)
{
    (void)unused;
    begin(1);
    c->peers[0].trip_ms = 100;
    assert_string_equal(asked(NOW), "0");
    assert_int_equal(dsdn_client_due(c), NOW + 800);
    assert_string_equal(asked(NOW + 799), "");
    assert_string_equal(asked(NOW + 800), "1");
    begin(1);
    c->peers[0].trip_ms = 100;
    leaf_took(120);
    assert_string_equal(asked(NOW), "0");
    c->peers[0].heard_ms = NOW + 50;
    assert_int_equal(dsdn_client_due(c), NOW + 670);
}

static void adjacent_ranges_are_asked_for_in_order(void **unused)
{
    static const uint8_t zeros[32];
    (void)unused;
    begin(1);
    for (uint32_t leaf = 1; leaf < 7; leaf += 3) {
        const struct dsdn_fetch fetch = {.chunk = zeros, .size = 7 * DSDN_LEAF_BYTES, .nodes = zeros, .node_cnt = 1,
                                         .offset = leaf * DSDN_LEAF_BYTES, .len = 3 * DSDN_LEAF_BYTES};
        must(dsdn_client_fetch_begin(c, &fetch, &t, test_error()));
        t->sections[0].state = ITEM_THERE;
    }
    c->peers[0].window = 7;
    assert_string_equal(asked(NOW), "0000000");
    for (uint32_t i = 0; i < 7; i++) assert_int_equal(c->requests[i].item, i);
}

static void silence_counts_once_round_trips_do_not_explain_it(void **unused)
{
    (void)unused;
    begin(2);
    c->peers[0].trip_ms = 150;
    assert_string_equal(asked(NOW), "00");
    c->now_ms = NOW + 1200;
    assert_int_equal(dsdn_client_silence_ms(c, t->id), 0);
    c->now_ms++;
    assert_int_equal(dsdn_client_silence_ms(c, t->id), 1201);
    assert_int_equal(dsdn_client_silence_ms(c, t->id + 1), 0);
    assert_false(dsdn_client_is_streaming(c));
    leaf_took(0);
    c->now_ms += 600;
    assert_int_equal(dsdn_client_silence_ms(c, t->id), 0);
    c->now_ms++;
    assert_int_equal(dsdn_client_silence_ms(c, t->id), 601);
    assert_true(dsdn_client_is_streaming(c));
    c->peers[0].trip_ms = 1;
    assert_false(dsdn_client_is_streaming(c));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_two_best_holders_serve_if_the_second_helps),
        cmocka_unit_test(a_twentieth_of_the_leaves_is_hedged_but_not_at_a_slow_holder),
        cmocka_unit_test(a_leaf_is_hedged_again_only_when_its_hedge_is_lost),
        cmocka_unit_test(a_leaf_is_slow_beyond_95_of_the_last_100),
        cmocka_unit_test(the_window_follows_the_round_trip),
        cmocka_unit_test(silence_counts_once_round_trips_do_not_explain_it),
        cmocka_unit_test(the_fastest_leaf_decides_whether_a_holder_is_far),
        cmocka_unit_test(patience_depends_on_who_has_delivered_since_the_request),
        cmocka_unit_test(pauses_double_up_to_five_seconds_until_a_good_answer),
        cmocka_unit_test(one_slow_holder_makes_a_failure_temporary),
        cmocka_unit_test(each_greeting_has_a_new_key),
        cmocka_unit_test(an_answer_from_an_earlier_session_is_no_failure),
        cmocka_unit_test(a_hedge_passes_a_full_holder_even_for_a_slow_one),
        cmocka_unit_test(a_leaf_is_wanted_again_when_both_of_its_requests_expire_together),
        cmocka_unit_test(a_piece_of_64_kib_is_as_quick_as_a_greeting),
        cmocka_unit_test(the_status_names_the_oldest_request_wherever_it_is_listed),
        cmocka_unit_test(an_overtaken_holder_loses_its_leaves_unless_it_is_the_last),
        cmocka_unit_test(a_far_holder_gets_five_round_trips_more),
        cmocka_unit_test(adjacent_ranges_are_asked_for_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}

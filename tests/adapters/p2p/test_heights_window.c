/* link: --wrap=dsdn_header_link_read --wrap=dsdn_proof_header_of --wrap=dsdn_step_link_read
 * --wrap=dsdn_step_anchor --wrap=dsdn_step_upward --wrap=dsdn_steps_are_close
 * --wrap=dsdn_celestia_proof_verify --wrap=dsdn_chain_release --wrap=dsdn_chain_learn */
/* Heights that arrive ahead, twice or late, and the layer over a Celestia node. */
#include "adapters/celestia/verify/chain.h"
#include "tests/adapters/p2p/heights_rig.h"

enum { RANGE = 917503 / 4097, FULL = 917503 - 12 };

static bool arrives(const struct far *from, struct block b, bool with_step)
{
    const struct dsdn_view bytes = {(const uint8_t *)&b, LEN};
    return verify_take_proof(heights->reader, from->peer->id, b.height, bytes, with_step ? bytes : NO_BODY);
}

static void a_slot_is_replaced_only_for_a_step(void **state)
{
    (void)state;
    start(0);
    const struct far *other = far_dialled();
    const struct block next = {.height = NEXT};
    assert_true(arrives(source, next, false) && arrives(other, next, false));
    assert_true(arrives(other, (struct block){.height = NEXT + 4096}, true));
    assert_int_equal(slot_at(heights->reader, NEXT)->peer, source->peer->id);
    assert_true(arrives(other, next, true) && arrives(source, next, true));
    assert_int_equal(slot_at(heights->reader, NEXT)->peer, other->peer->id);
    assert_true(heights->reader->held == 2 * (size_t)LEN && delivers(NEXT));
}

static void a_false_proof_drops_only_the_slots_of_its_sender(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        start(0);
        const struct far *liar = far_dialled(), *other = far_dialled(), *senders[] = {source, liar, other};
        for (uint64_t k = 0; k < 3; k++)
            assert_true(arrives(senders[k], (struct block){.height = NEXT + 1 + k}, false));
        const struct dsdn_view proofs[] = {BODY(BLOCK(NEXT), FILL(0, NO_HEADER_LEN - LEN)), BODY(U8(0)),
                                           BODY(BLOCK(PIN)), BODY(BLOCK(NEXT))};
        assert_false(
            verify_take_proof(heights->reader, liar->peer->id, NEXT, proofs[i], BODY(FILL(0, i == 3))));
        assert_true(far_is_banned(liar));
        for (uint64_t k = 0; k < 3; k++) assert_int_equal(!slot_at(heights->reader, NEXT + 1 + k), k == 1);
    }
}

static void a_false_header_is_refused_after_its_sender_has_left(void **state)
{
    (void)state;
    start(60000);
    struct far *liar = far_dialled();
    assert_true(arrives(liar, (struct block){.height = NEXT + 1, .fork = 1}, false));
    far_hang_up(liar);
    assert_true(arrives(source, (struct block){.height = NEXT}, false) &&
                arrives(source, (struct block){.height = NEXT + 2}, true));
    assert_false(delivers(NEXT) || slot_at(heights->reader, NEXT + 1));
    assert_true(
        fails_in(1500, DSDN_DA_BAD_HEADER,
                 "height 2002: the header is not on the trusted chain (from the peer at an earlier link)"));
}

static void headers_may_not_skip_a_height_and_end_at_the_first(void **state)
{
    (void)state;
    for (uint64_t second = 0; second < PIN; second += PIN - 2) {
        start_at(NEXT, NULL);
        struct far *far = holder(PIN);
        serve(far, KIND_STEP, BODY(BLOCK(PIN - 896 - 1)));
        assert_true(names(serve(far, KIND_HEADERS, BODY(HEADER(PIN), HEADER(second))), PIN, PIN - 895));
        assert_true(far_is_banned(far));
    }
    for (uint64_t at = PIN; at; at--)
        assert_true(
            verify_take_headers(heights->reader, 0, &(struct pull){.from = at, .to = at}, BODY(HEADER(at))));
}

static void the_first_anchor_stays(void **state)
{
    (void)state;
    start_at(NEXT, NULL);
    struct far *first = holder(PIN), *second = holder(PIN);
    wire_pass(200);
    serve(first, KIND_STEP, BODY(BLOCK(PIN - 1)));
    serve(second, KIND_STEP, BODY(BLOCK(PIN - 2)));
    serve(first, KIND_HEADERS, BODY(HEADER(PIN)));
    assert_int_equal(status().newest.height, PIN - 1);
}

static bool takes_step(struct block b)
{
    const struct pull pull = {.purpose = FOR_NEXT_STEP, .from = 1, .to = 9000};
    return verify_take_step(heights->reader, source->peer, &pull, BODY(BYTES(&b, LEN)));
}

static void a_separate_step_must_verify_and_should_advance_64_heights(void **state)
{
    (void)state;
    static const struct {
        struct block step;
        uint64_t age_ms;
        bool useful, verified;
    } cases[] = {{{.height = PIN + 63}, 0, false, true},
                 {{.height = PIN + 64}, 0, true, true},
                 {{.height = PIN + 64}, WEEK_MS, false, false},
                 {{.height = PIN + 64, .step_code = DSDN_E_PROOF}, 0, false, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(cases[i].age_ms);
        assert_true(arrives(source, (struct block){.height = cases[i].step.height + 1}, false));
        assert_int_equal(takes_step(cases[i].step), cases[i].useful);
        assert_int_equal(status().newest.height, cases[i].verified ? cases[i].step.height : PIN);
    }
}

static void a_step_with_a_known_hash_must_have_that_hash(void **state)
{
    (void)state;
    static const struct block steps[] = {
        {.height = PIN}, {.height = PIN, .fork = 1}, {.height = PIN, .step_code = DSDN_E_AGAIN}};
    for (size_t i = 0; i < COUNT(steps); i++) {
        start_at(NEXT, NULL);
        source = holder(PIN);
        serve(source, KIND_STEP, BODY(BLOCK(PIN - 1)));
        serve(source, KIND_HEADERS, BODY(HEADER(PIN)));
        assert_int_equal(dsdn_da_head(da).time_ms, block_time_ms);
        assert_int_equal(takes_step(steps[i]), i == 0);
        assert_true(far_is_banned(source) == (i > 0) && status().newest.height == (i ? PIN - 1 : PIN));
    }
}

static void a_step_reaches_1024_heights_while_the_header_is_valid(void **state)
{
    (void)state;
    for (uint64_t at = PIN + 1024; at <= PIN + 1025; at++) {
        start(0);
        assert_false(dsdn_da_seek(da, at, NULL, NULL) || delivers(at));
        assert_true(arrives(source, (struct block){.height = at}, true));
        assert_int_equal(delivers(at), at == PIN + 1024);
    }
    start(WEEK_MS);
    assert_false(dsdn_da_seek(da, PIN + 600, NULL, NULL) || delivers(PIN + 600) ||
                 far_next(holder(9000), KIND_STEP));
    assert_true(heights_recall_expired(heights, PIN - 1, 1) && status().expired_to == PIN - 1);
}

static void a_failing_peer_is_asked_ahead_only_if_none_is_better(void **state)
{
    (void)state;
    static const uint32_t cases[][3] = {/* failures of the busy peer and of the idle one, asked */
                                        {0, 1, true},
                                        {1, 2, false},
                                        {2, 2, true},
                                        {3, 2, true}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        struct far *busy = holder(9000), *idle = far_dialled();
        heights_peer_of(busy->peer)->failures = cases[i][0];
        heights_peer_of(idle->peer)->failures = cases[i][1];
        assert_int_equal(far_count(claim(idle, 1, 9000), KIND_PROOFS), cases[i][2]);
    }
}

static void the_wanted_height_is_requested_once_beside_four_ranges(void **state)
{
    (void)state;
    start(0);
    assert_true(arrives(source, (struct block){.height = NEXT}, false));
    for (int i = 0; i < 4; i++) assert_non_null(far_next(holder(9000), KIND_PROOFS));
    slot_drop(heights->reader, NEXT);
    assert_true(wants(far_next(holder(9000), KIND_PROOFS), NEXT, 0, 1));
    assert_null(far_next(holder(9000), KIND_PROOFS));
}

static void a_window_is_refilled_when_512_slots_are_free(void **state)
{
    (void)state;
    for (uint64_t cnt = 4096 - 512; cnt <= 4096 - 511; cnt++) {
        start(0);
        for (uint64_t i = 0; i < cnt; i++)
            assert_true(arrives(source, (struct block){.height = NEXT + i}, false));
        assert_int_equal(far_count(holder(9000), KIND_PROOFS), cnt == 4096 - 512);
    }
}

static void a_response_may_omit_heights_only_if_it_is_full(void **state)
{
    (void)state;
    for (uint32_t len = FULL - 1; len <= FULL; len++) {
        start(0);
        serve(holder(NEXT + 1), KIND_PROOFS,
              BODY(U32(len), U32(len), U32(0), BLOCK(NEXT), FILL(0, len - LEN)));
        assert_int_equal(status().withheld, len < FULL);
    }
    start(0);
    serve(holder(NEXT), KIND_PROOFS, NO_BODY);
    assert_int_equal(status().withheld, 1);
}

static void a_proof_ahead_is_continued_while_it_is_missing_and_fits(void **state)
{
    (void)state;
    static const uint32_t cases[][3] = {/* total, height that has arrived, continued */
                                        {(32 << 20) - LEN, NEXT + 1, true},
                                        {(32 << 20) - LEN + 1, NEXT + 1, false},
                                        {FULL + 1, NEXT + RANGE, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        start(0);
        holder(9000);
        struct far *far = holder(9000);
        assert_true(arrives(source, (struct block){.height = cases[i][1]}, false));
        serve(far, KIND_PROOFS, BODY(U32(cases[i][0]), U32(FULL), FILL(0, 4 + FULL)));
        const struct sent *request = far_next(far, KIND_PROOFS);
        assert_int_equal(request != NULL, cases[i][2]);
        if (request) far_answer(far, request, SWARM_OK, BODY(U32(cases[i][0] + 1), U32(1), FILL(0, 5)));
        assert_int_equal(far_is_banned(far), cases[i][2]);
    }
}

static void a_refusal_of_proofs_is_a_failure_and_a_closed_layer_ignores_responses(void **state)
{
    (void)state;
    start(0);
    struct far *far = holder(NEXT);
    far_answer(far, far_next(far, KIND_PROOFS), SWARM_REFUSED, NO_BODY);
    assert_due_in(far, KIND_PROOFS, 200);
    dsdn_da_close(da);
    da = NULL;
    serve(far, KIND_PROOFS, BODY(SIGNED(NEXT)));
    assert_int_equal(heights_peer_of(far->peer)->transfer.purpose, FOR_NOTHING);
    assert_int_equal(heights_open_peers_da(heights, &(struct dsdn_primary_options){.from = 1}, &da, &error),
                     DSDN_E_USAGE);
    assert_true(!da && strstr(error.message, "needs a trusted Celestia header"));
}

static void a_request_that_cannot_be_sent_goes_to_another_peer(void **state)
{
    (void)state;
    start(0);
    struct far *full = far_dialled();
    while (swarm_request(full->peer, KIND_STEP, NO_BODY, 9000, 0)) continue;
    claim(full, 1, NEXT);
    assert_true(far_next(holder(NEXT), KIND_PROOFS) && !status().withheld);
}

/* ---- gaps in the store ---- */

static uint32_t two_spans(const struct proof_store *s, struct height_span *out, uint32_t cap)
{
    (void)s;
    out[0] = (struct height_span){50, 50};
    out[1] = (struct height_span){10, 20};
    return cap;
}

static void a_gap_lies_between_the_two_newest_spans(void **state)
{
    (void)state;
    static const uint32_t cases[][3] = {/* start, most, first */ {1, 99, 21},
                                        {20, 99, 21},
                                        {22, 99, 22},
                                        {1, 29, 21},
                                        {1, 28, 22},
                                        {50, 9, 0}};
    static struct proof_store_ops ops;
    struct dsdn_origin above;
    uint64_t first;
    for (int has_store = 0; has_store < 2; has_store++) {
        start_at(NEXT, has_store ? proof_memory_new(16, 4096) : NULL);
        assert_false(heights_find_gap(heights, 1, 9, &first, &above));
    }
    ops = *store->ops;
    ops.spans = two_spans;
    store->ops = &ops;
    assert_false(heights_find_gap(heights, 1, 9, &first, &above));
    assert_true(ops.add(store, 50, 0, BODY(BLOCK(50)), NO_BODY));
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_int_equal(heights_find_gap(heights, cases[i][0], cases[i][1], &first, &above) ? first : 0,
                         cases[i][2]);
    assert_true(above.height == 50 && above.time_ms == block_time_ms && dsdn_load64(above.hash) == 50);
}

/* ---- over a Celestia node ---- */

static struct {
    struct dsdn_da base;
    struct dsdn_da_post post;
    uint64_t wanted, trusted, released;
} node;

static int node_next(struct dsdn_da *self, uint32_t wait_ms, struct dsdn_da_height *out,
                     enum dsdn_da_answer *answer, struct dsdn_error *why)
{
    (void)self, (void)wait_ms, (void)out;
    *answer = DSDN_DA_FUTURE;
    return dsdn_fail(why, DSDN_E_AGAIN, "nothing new");
}

static int node_seek(struct dsdn_da *self, uint64_t at, const struct dsdn_origin *trusted,
                     struct dsdn_error *why)
{
    (void)self, (void)why;
    node.wanted = at;
    if (trusted) node.trusted = trusted->height;
    return DSDN_OK;
}

static void node_release(struct dsdn_da *self, uint64_t at)
{
    (void)self;
    node.released = at;
}

static uint64_t node_wanted(const struct dsdn_da *self)
{
    (void)self;
    return node.wanted;
}

static struct dsdn_da_head node_head(const struct dsdn_da *self)
{
    (void)self;
    return (struct dsdn_da_head){5, 6};
}

static struct dsdn_da_health node_health(const struct dsdn_da *self)
{
    (void)self;
    return (struct dsdn_da_health){.responses = 7};
}

static int node_post_open(struct dsdn_da *self, const struct dsdn_da_post_options *options,
                          struct dsdn_da_post **post, struct dsdn_error *why)
{
    (void)self, (void)options, (void)why;
    *post = &node.post;
    return DSDN_OK;
}

static bool node_counter(const struct dsdn_da *self, uint32_t index, struct dsdn_da_counter *out)
{
    (void)self, (void)out;
    return index == 9;
}

static void node_write(const struct dsdn_da *self, struct dsdn_text *t)
{
    dsdn_text_bool(t, self == &node.base);
}

static void node_close(struct dsdn_da *self)
{
    (void)self;
}

static void start_over_node(bool token_exposed)
{
    static const struct dsdn_da_ops ops = {node_next,  node_seek,   node_release,   node_wanted,
                                           node_head,  node_health, node_post_open, node_counter,
                                           node_write, node_close};
    start_at(NEXT, proof_memory_new(16, 4096));
    dsdn_da_close(da);
    node.base = (struct dsdn_da){
        .ops = &ops, .name = "node", .token_exposed = token_exposed, .token_readable = !token_exposed};
    assert_int_equal(heights_open_node_da(heights,
                                          &(struct dsdn_primary_options){.from = 9, .trusted.height = 8},
                                          &node.base, &da, NULL),
                     0);
}

static void the_node_answers_for_the_layer(void **state)
{
    (void)state;
    struct dsdn_da_post *post;
    struct dsdn_da_counter counter;
    struct dsdn_text t;
    for (int exposed = 0; exposed < 2; exposed++) {
        start_over_node(exposed);
        assert_true(da->token_exposed == exposed && da->token_readable == !exposed &&
                    da->name == node.base.name && !da->from_peers);
    }
    dsdn_da_release(da, 4);
    assert_true(node.released == 4 && dsdn_da_head(da).time_ms == 6 && dsdn_da_health(da).responses == 7);
    assert_true(!da->ops->post_open(da, NULL, &post, NULL) && post == &node.post);
    assert_true(dsdn_da_counter(da, 9, &counter) && !dsdn_da_counter(da, 0, &counter));
    dsdn_text_init(&t, 100, 0);
    dsdn_da_write(da, &t);
    assert_string_equal(t.bytes, "true");
    dsdn_text_free(&t);
}

static void a_new_span_includes_a_trusted_header_up_to_16_heights_below(void **state)
{
    (void)state;
    static const uint64_t cases[][3] = {/* wanted, trusted, read from */ {100, 84, 84},
                                        {100, 83, 100},
                                        {100, 100, 100},
                                        {100, 101, 100},
                                        {5, 0, 5},
                                        {INT64_MAX, 1, INT64_MAX}};
    start_over_node(false);
    assert_true(read_next() == DSDN_DA_FUTURE && node.wanted == 8);
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(dsdn_da_seek(da, cases[i][0], &(struct dsdn_origin){.height = cases[i][1]}, NULL),
                         0);
        assert_true(read_next() == DSDN_DA_FUTURE && node.trusted == cases[i][1]);
        assert_int_equal(node.wanted, cases[i][2]);
    }
}

/* ---- the chain of hashes ---- */

static uint64_t released;
static bool disk_is_full;

INSTEAD(int, dsdn_chain_release, (struct dsdn_chain * chain, uint64_t below, struct dsdn_error *why))
{
    (void)chain, (void)why;
    released = below;
    return DSDN_OK;
}

INSTEAD(int, dsdn_chain_learn,
        (struct dsdn_chain * chain, uint64_t at, const uint8_t hash[32], struct dsdn_error *why))
{
    return disk_is_full ? dsdn_fail(why, DSDN_E_NO_SPACE, "the disk is full")
                        : __real_dsdn_chain_learn(chain, at, hash, why);
}

static void hashes_are_released_up_to_the_wanted_height(void **state)
{
    (void)state;
    start(0);
    for (uint64_t below = PIN; below <= NEXT + 1; below++) {
        dsdn_da_release(da, below);
        assert_int_equal(released, below == PIN ? PIN : NEXT);
    }
}

static void a_step_counts_only_if_its_hash_is_stored(void **state)
{
    (void)state;
    enum dsdn_da_answer answer;
    for (int anchored = 0; anchored < 2; anchored++) {
        if (anchored)
            start(0);
        else
            start_at(NEXT, NULL);
        disk_is_full = true;
        serve(holder(NEXT), anchored ? KIND_PROOFS : KIND_STEP,
              anchored ? BODY(SIGNED(NEXT)) : BODY(BLOCK(PIN)));
        disk_is_full = false;
        assert_int_equal(dsdn_da_next(da, 1000, &height, &answer, NULL), DSDN_E_NO_SPACE);
        assert_int_equal(status().newest.height, anchored ? PIN : 0);
    }
}

static void without_an_anchor_nothing_is_verified_or_delivered(void **state)
{
    (void)state;
    start_at(PIN, NULL);
    source = holder(NEXT);
    assert_true(arrives(source, (struct block){.height = PIN}, false) &&
                takes_step((struct block){.height = NEXT}));
    assert_true(verify_take_step(heights->reader, source->peer,
                                 &(struct pull){.purpose = FOR_ANCHOR, .from = NEXT}, BODY(BLOCK(NEXT))));
    assert_false(delivers(PIN) || status().newest.height || heights->reader->anchor.height);
}

static void an_expired_header_needs_a_peer_that_agrees(void **state)
{
    (void)state;
    start(0);
    heights->options.is_log_complete = NULL;
    far_hang_up(source);
    assert_true(heights_recall_expired(heights, PIN, 1));
    wire_tick();
    assert_false(status().current);
    serve(holder(PIN), KIND_STEP, BODY(BLOCK(PIN)));
    assert_true(status().current);
    wire_pass(62000);
    assert_true(read_next() == DSDN_DA_UNAVAILABLE && strstr(error.message, "is 62 s old"));
}

static void a_claim_below_the_wanted_height_is_no_head(void **state)
{
    (void)state;
    start(60000);
    assert_false(dsdn_da_seek(da, NEXT + 1, NULL, NULL) || delivers(NEXT + 1));
    holder(NEXT);
    assert_int_equal(peer_reader_head(heights->reader).height, 0);
}

static void the_status_and_the_counters_describe_the_requests(void **state)
{
    static const char *const methods[] = {"peers.Recent", "peers.Proofs", "peers.Headers", "peers.Step"};
    struct dsdn_da_counter counter;
    struct dsdn_text text;
    (void)state;
    start_at(NEXT, NULL);
    block_time_ms -= 3600000;
    struct far *far = holder(PIN);
    wire_pass(7);
    serve(far, KIND_STEP, BODY(BLOCK(PIN)));
    far_answer(far, far_next(claim(far, 1, NEXT), KIND_RECENT), SWARM_NOT_FOUND, NO_BODY);
    far_stranger();
    for (uint32_t i = 0; i < 4; i++) {
        assert_true(dsdn_da_counter(da, i, &counter));
        assert_string_equal(counter.method, methods[i]);
        assert_true(counter.calls == (i % 3 == 0) && counter.failures == !i &&
                    counter.microseconds == (i == 3 ? 7000 : 0));
    }
    dsdn_text_init(&text, 4096, 0);
    dsdn_da_write(da, &text);
    assert_string_equal(text.bytes, "{\"peers\":2,\"current\":false,\"verified_height\":2000,\"received_"
                                    "bytes\":16,\"withheld\":1,\"false_responses\":0}");
    dsdn_text_free(&text);
    assert_true(status().newest.time_ms == block_time_ms && dsdn_load64(status().newest.hash) == PIN);
}

static void a_malformed_step_is_banned(void **state)
{
    (void)state;
    start_at(NEXT, NULL);
    struct far *far = holder(PIN);
    serve(far, KIND_STEP, BODY(U8(1)));
    assert_true(far_is_banned(far));
}

static void the_pause_of_a_failing_peer_doubles_up_to_5_seconds(void **state)
{
    (void)state;
    start(0);
    const struct heights_peer *p = heights_peer_of(source->peer);
    fetch_distrust(heights->reader, source->peer->id + 1);
    for (int i = 0; i < 70; i++) {
        fetch_distrust(heights->reader, source->peer->id);
        assert_int_equal(p->retry_ms - wire.now_ms, i < 5 ? 200 << i : 5000);
    }
    assert_true(p->failures == 64 && status().withheld == 70);
}

static void the_step_of_the_trusted_header_is_requested_1024_heights_above_the_last(void **state)
{
    (void)state;
    start(0);
    for (int64_t distance = 1023; distance <= 1024; distance++) {
        heights->reader->light.height = PIN - distance;
        wire_tick();
        assert_int_equal(names(far_next(source, KIND_STEP), PIN, PIN - 1023), distance == 1024);
    }
}

static void acceptance_of_an_expired_header_ends_with_a_recent_step(void **state)
{
    (void)state;
    start(WEEK_MS);
    heights_accept_expired(heights);
    for (uint64_t recent = 0; recent < 2; recent++, block_time_ms += WEEK_MS) {
        struct far *far = holder(NEXT + recent);
        serve(far, KIND_PROOFS, BODY(SIGNED(NEXT + recent)));
        assert_true(delivers(NEXT + recent) && status().expired_to == NEXT + recent);
        assert_int_equal(heights->accepts_expired, !recent);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_slot_is_replaced_only_for_a_step),
        TEST(a_false_proof_drops_only_the_slots_of_its_sender),
        TEST(a_false_header_is_refused_after_its_sender_has_left),
        TEST(headers_may_not_skip_a_height_and_end_at_the_first),
        TEST(the_first_anchor_stays),
        TEST(a_separate_step_must_verify_and_should_advance_64_heights),
        TEST(a_step_with_a_known_hash_must_have_that_hash),
        TEST(a_step_reaches_1024_heights_while_the_header_is_valid),
        TEST(a_failing_peer_is_asked_ahead_only_if_none_is_better),
        TEST(the_wanted_height_is_requested_once_beside_four_ranges),
        TEST(a_window_is_refilled_when_512_slots_are_free),
        TEST(a_response_may_omit_heights_only_if_it_is_full),
        TEST(a_proof_ahead_is_continued_while_it_is_missing_and_fits),
        TEST(a_refusal_of_proofs_is_a_failure_and_a_closed_layer_ignores_responses),
        TEST(a_request_that_cannot_be_sent_goes_to_another_peer),
        TEST(a_gap_lies_between_the_two_newest_spans),
        TEST(the_node_answers_for_the_layer),
        TEST(a_new_span_includes_a_trusted_header_up_to_16_heights_below),
        TEST(hashes_are_released_up_to_the_wanted_height),
        TEST(a_step_counts_only_if_its_hash_is_stored),
        TEST(without_an_anchor_nothing_is_verified_or_delivered),
        TEST(an_expired_header_needs_a_peer_that_agrees),
        TEST(a_claim_below_the_wanted_height_is_no_head),
        TEST(the_status_and_the_counters_describe_the_requests),
        TEST(a_malformed_step_is_banned),
        TEST(the_pause_of_a_failing_peer_doubles_up_to_5_seconds),
        TEST(the_step_of_the_trusted_header_is_requested_1024_heights_above_the_last),
        TEST(acceptance_of_an_expired_header_ends_with_a_recent_step),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

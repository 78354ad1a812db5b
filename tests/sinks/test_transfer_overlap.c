/* Transfers whose requests overlap, and the limits of a transfer. */
#include "tests/support/transfer_rig.h"
#include "log/hash.h"
#include <sodium.h>

static void a_spread_of_one_leaves_the_second_holder_alone(void **state)
{
    (void)state;
    begin(2 * LEAF);
    dsdn_client_free(w.client);
    w.client = dsdn_client_new(
        &(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = genesis, .spread = 1});
    fetch_from(2);
    expect_bytes(0, 2 * LEAF);
    assert_int_equal(w.nodes[1].asked[DSDN_ASK_HELLO], 0);
}

static void deliver_until(int kind)
{
    for (take_outputs(); !w.nodes[0].asked[kind];) {
        assert_true(w.queued);
        deliver_one();
    }
}

static void the_largest_chunk_can_be_pushed_and_challenged(void **state)
{
    (void)state;
    static const uint8_t hashes[DSDN_LEAVES_MAX * 32];
    const struct dsdn_push p = {.chunk = genesis,
                                .node = genesis,
                                .offer = {genesis, genesis, 0, 0, DSDN_CHUNK_MAX, hashes, 0, NULL}};
    begin(100);
    must(dsdn_client_push(w.client, &p, w.now_ms, &w.id, test_error()));
    w.size = DSDN_CHUNK_MAX;
    challenge();
}

static void a_node_of_another_network_is_greeted_once(void **state)
{
    (void)state;
    struct dsdn_client_out out;
    uint32_t failed = 0;
    begin(100);
    w.nodes[0].status[DSDN_ASK_HELLO] = DSDN_STATUS_OTHER_NETWORK;
    for (uint32_t i = 0; i <= DSDN_CLIENT_BEGUN; i++) push(false);
    take_outputs();
    answer_one();
    while (dsdn_client_next(w.client, w.now_ms, &out)) failed += out.what == DSDN_CLIENT_DONE && out.code;
    assert_int_equal(failed, DSDN_CLIENT_BEGUN + 1);
}

static void expect_wait(dsdn_transfer_id id, const char *part)
{
    char text[200];
    dsdn_client_say(w.client, id, w.now_ms, text, sizeof text);
    if (!strstr(text, part)) fail_msg("'%s' lacks '%s'", text, part);
}

static void a_transfer_waits_for_its_own_oldest_request(void **state)
{
    (void)state;
    struct dsdn_transfer_status status;
    begin(100);
    for (w.stripe.row = 0; w.stripe.row < 2; w.stripe.row++, w.now_ms += 10) {
        fetch_from(1);
        take_outputs();
    }
    expect_wait(w.id, "HELLO to node");
    expect_wait(w.id, "for 10 ms");
    expect_wait(w.id + 1, "nothing");

    begin(SIZE_MOST);
    fetch_from(1);
    deliver_until(DSDN_ASK_LEAVES);
    w.now_ms++;
    answer_one();
    assert_true(dsdn_client_status(w.client, w.id, &status) && status.under_way == w.queued);
    expect_wait(w.id, " from node");
    take_outputs();
    for (int left = DSDN_CLIENT_WINDOW_FIRST - 1; left >= 0; left--, answer_one(), take_outputs())
        expect_wait(w.id, left ? "for 1 ms" : "for 0 ms");
}

static void the_loss_of_a_stopped_request_does_not_pause_the_node(void **state)
{
    (void)state;
    begin(100);
    fetch_from(1);
    deliver_until(DSDN_ASK_PROVE);
    dsdn_client_stop(w.client, w.id);
    dsdn_client_lost(w.client, w.queue[0].tag, "closed", w.now_ms);
    fetch_from(1);
    assert_true(finish() == 0 && w.out.code == DSDN_OK);
}

static void a_leaf_that_has_arrived_cannot_be_lost(void **state)
{
    (void)state;
    begin(100);
    fetch_from(1);
    deliver_until(DSDN_ASK_PROVE);
    const uint64_t tag = w.queue[0].tag;
    answer_one();
    dsdn_client_lost(w.client, tag, "closed", w.now_ms);
    expect_bytes(0, 100);
}

static void leaves_that_are_refused_together_cause_one_new_offer(void **state)
{
    (void)state;
    begin(2 * LEAF);
    w.nodes[0].status[DSDN_ASK_PUT] = DSDN_STATUS_ABSENT;
    push(false);
    deliver_until(DSDN_ASK_PUT);
    deliver_one();
    w.nodes[0].status[DSDN_ASK_PUT] = DSDN_STATUS_OK;
    finish();
    assert_true(w.out.code == DSDN_OK && w.nodes[0].asked[DSDN_ASK_OFFER] == 2);
}

static void has_second_leaf(struct dsdn_reply *reply)
{
    if (reply->kind == DSDN_ASK_OFFER) reply->have.there[0] = 2;
}

static void a_leaf_that_an_offer_has_confirmed_counts_once(void **state)
{
    (void)state;
    begin(2 * LEAF);
    w.nodes[0].status[DSDN_ASK_PUT] = DSDN_STATUS_ABSENT;
    push(false);
    deliver_until(DSDN_ASK_PUT);
    const struct message second = dequeue(); /* the new offer overtakes it */
    w.queue[w.queued++] = second;
    w.nodes[0].status[DSDN_ASK_PUT] = DSDN_STATUS_OK;
    w.nodes[0].edit = has_second_leaf;
    for (int i = 0; i < 2; i++) deliver_one();
    assert_int_equal(w.queued, 1); /* the first leaf, and no commit yet */
    finish();
    assert_int_equal(w.out.code, DSDN_OK);
}

static void answer_with_a_receipt(struct dsdn_reply *reply)
{
    if (reply->kind != DSDN_ASK_PUT) return;
    reply->kind = DSDN_ASK_COMMIT;
    reply->signature = pieces[0];
}

static void a_receipt_does_not_answer_a_leaf(void **state)
{
    (void)state;
    begin(100);
    w.nodes[0].edit = answer_with_a_receipt;
    push(false);
    expect_failure(DSDN_E_MALFORMED, "a different request");
}

static void reserve_nothing(struct dsdn_reply *reply)
{
    reply->have = (struct dsdn_have){.place = DSDN_HAVE_ABSENT};
}

static void name_an_unknown_place(struct dsdn_reply *reply)
{
    reply->have.place = DSDN_HAVE_STORED + 1;
}

static void an_offer_must_be_staged_or_stored(void **state)
{
    (void)state;
    for (int unknown = 0; unknown < 2; unknown++) {
        begin(100);
        w.nodes[0].edit = unknown ? name_an_unknown_place : reserve_nothing;
        push(false);
        expect_failure(DSDN_E_MALFORMED, unknown ? "malformed" : "no free space");
    }
}

static void a_node_that_will_not_talk_is_greeted_once(void **state)
{
    (void)state;
    static const uint32_t refusals[] = {DSDN_STATUS_OTHER_NETWORK, DSDN_STATUS_OTHER_NODE,
                                        DSDN_STATUS_BAD_VERSION};
    for (size_t i = 0; i < 3; i++) {
        begin(100);
        w.nodes[0].status[DSDN_ASK_HELLO] = refusals[i];
        fetch_from(1);
        assert_true(finish() == 0 && w.out.code && w.nodes[0].asked[DSDN_ASK_HELLO] == 1);
    }
}

static void forge_the_greeting(struct dsdn_reply *reply)
{
    reply->clock_ms++;
}

static void an_impostor_is_greeted_once(void **state)
{
    (void)state;
    begin(100);
    w.nodes[0].edit = forge_the_greeting;
    fetch_from(1);
    expect_failure(DSDN_E_SIGNATURE, "does not have its key");
    assert_int_equal(w.nodes[0].asked[DSDN_ASK_HELLO], 1);
}

static int without_hashes(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    (void)self, (void)chunk, (void)hashes;
    *cnt = 0;
    return DSDN_OK;
}

static uint8_t answer_frame[DSDN_FRAME_MAX];

static struct dsdn_reply reply_to(const struct dsdn_serve *serve, const struct dsdn_job *job)
{
    struct dsdn_reply reply;
    must(dsdn_reply_decode(answer_frame, dsdn_serve_run(serve, job, 0, answer_frame), &reply, test_error()));
    return reply;
}

static void a_server_names_its_pause_and_needs_leaf_hashes(void **state)
{
    (void)state;
    const struct dsdn_transfer_store store = {.self = w.nodes, .have = store_have, .leaves = without_hashes};
    struct dsdn_job job = {.store = &store, .ask = {.kind = DSDN_ASK_LEAVES, .chunk = genesis, .random = genesis}};
    begin(100);
    struct dsdn_serve *serve = dsdn_serve_new(
        &(struct dsdn_serve_options){.genesis = genesis, .key = &w.key, .seed = genesis, .busy_ms = 7});
    assert_int_equal(reply_to(serve, &job).status, DSDN_STATUS_ABSENT);
    job.ask.kind = DSDN_ASK_CHALLENGE;
    assert_int_equal(reply_to(serve, &job).status, DSDN_STATUS_ABSENT);
    job.status = DSDN_STATUS_BUSY;
    assert_int_equal(reply_to(serve, &job).wait_ms, 7);
    dsdn_serve_free(serve);
}

/* All else that goes into them is public. */
static void ephemeral_keys_depend_on_the_secret_seeds(void **state)
{
    (void)state;
    const uint8_t seed[32] = {1, [31] = 2};
    uint8_t text[56] = {1, [31] = 2}, hash[32], secret[32], key[32];
    struct dsdn_job job;
    begin(100);
    dsdn_client_free(w.client);
    w.client =
        dsdn_client_new(&(struct dsdn_client_options){.genesis = genesis, .key = &w.key, .seed = seed});
    fetch_from(1);
    take_outputs();
    dsdn_serve_take(w.nodes[0].serve, w.queue[0].bytes, w.queue[0].len, 0, 77, &job);
    dsdn_tagged("dsdn/transfer/client/1", text, 40, hash);
    dsdn_tagged("dsdn/transfer/ephemeral/1", hash, 32, secret);
    assert_true(crypto_scalarmult_base(key, secret) == 0 && dsdn_equal32(key, job.ask.ephemeral));

    const struct dsdn_reply reply = reply_to(w.nodes[0].serve, &job);
    memcpy(text, w.nodes[0].key.public_key, 32); /* its seed in this rig */
    dsdn_tagged("dsdn/transfer/session/1", text, 40, hash);
    assert_memory_equal(reply.session, hash, 16);
    memcpy(text + 32, hash, 16);
    text[48] = 77;
    dsdn_tagged("dsdn/transfer/half/1", text, 56, secret);
    assert_true(crypto_scalarmult_base(key, secret) == 0 && dsdn_equal32(key, reply.ephemeral));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_spread_of_one_leaves_the_second_holder_alone),
        cmocka_unit_test(the_largest_chunk_can_be_pushed_and_challenged),
        cmocka_unit_test(a_node_of_another_network_is_greeted_once),
        cmocka_unit_test(a_transfer_waits_for_its_own_oldest_request),
        cmocka_unit_test(the_loss_of_a_stopped_request_does_not_pause_the_node),
        cmocka_unit_test(a_leaf_that_has_arrived_cannot_be_lost),
        cmocka_unit_test(leaves_that_are_refused_together_cause_one_new_offer),
        cmocka_unit_test(a_leaf_that_an_offer_has_confirmed_counts_once),
        cmocka_unit_test(a_receipt_does_not_answer_a_leaf),
        cmocka_unit_test(an_offer_must_be_staged_or_stored),
        cmocka_unit_test(a_node_that_will_not_talk_is_greeted_once),
        cmocka_unit_test(an_impostor_is_greeted_once),
        cmocka_unit_test(a_server_names_its_pause_and_needs_leaf_hashes),
        cmocka_unit_test(ephemeral_keys_depend_on_the_secret_seeds)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    end();
    return failed;
}

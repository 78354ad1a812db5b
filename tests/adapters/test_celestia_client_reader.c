/* The reader against the devnet: the same bytes in the same order, however it is read and whatever interrupts
 * it. */
#include "tests/support/reader_util.h"
#include "tests/support/scale.h"
#include "tests/support/scratch.h"

#include "adapters/celestia/verify/proof.h"

/* From a pin at the beginning, in the middle and at the end, from the node's head, with one height ahead and
 * many: always the same. */
static void test_same_from_everywhere(void **state)
{
    struct devnet d;
    struct seen first = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    for (int way = 0; way < 6; way++) {
        struct dsdn_reader_options o = options_for(&node, 1);
        struct seen s = {.blobs = 0};
        static const uint64_t pins[] = {1, 30, HEIGHTS, 0, 1, 2};
        o.pin_height = pins[way];
        if (way == 4) o.ahead = 1;
        if (way == 5) o.ahead = 128, o.ahead_bytes = 1;
        if (o.pin_height) header_hash(&d, o.pin_height, o.pin_hash);
        struct dsdn_reader *r = reader_new(&o);
        read_to(r, HEIGHTS, &s);
        assert_int_equal(s.blobs, 12);
        assert_int_equal(s.present, 12);
        assert_int_equal(s.present + s.absent, HEIGHTS);
        if (!way)
            first = s;
        else
            assert_memory_equal(s.digest, first.digest, 32);
        struct dsdn_reader_anchor anchor = dsdn_reader_anchor(r);
        assert_int_equal(anchor.source, o.pin_height ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_NODE);
        if (o.pin_height) assert_int_equal(anchor.height, o.pin_height);
        /* again, and a part of it again */
        uint8_t hash[32], known[32];
        assert_int_equal(dsdn_reader_seek(r, 7, NULL), 0);
        struct seen again = {.blobs = 0}, part = {.blobs = 0};
        read_to(r, 20, &again);
        assert_int_equal(dsdn_reader_seek(r, 7, NULL), 0);
        read_to(r, 20, &part);
        assert_memory_equal(again.digest, part.digest, 32);
        header_hash(&d, 9, hash);
        assert_true(dsdn_reader_header_hash(r, 9, known));
        assert_memory_equal(hash, known, 32);
        dsdn_reader_free(r);
    }
    devnet_stop(&d);
}

/* The validators change: trust has to go there in steps. */
static void test_rotation(void **state)
{
    struct devnet d;
    struct seen s = {.blobs = 0};
    (void)state;
    start_chain(&d, 3);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, HEIGHTS - 5);
    o.pin_height = 2;
    header_hash(&d, 2, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, HEIGHTS, &s);
    assert_int_equal(s.present + s.absent, 6);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* A socket dropped at every height, answers cut and slow, servers busy: the same bytes. */
static void test_interruptions(void **state)
{
    static const char *const faults[] = {
        "{\"kind\":\"drop\",\"every\":2}",
        "{\"kind\":\"truncate\",\"value\":700,\"every\":3}",
        "{\"kind\":\"status\",\"value\":503,\"every\":2}",
        "{\"kind\":\"status\",\"value\":429,\"every\":3}",
        "{\"kind\":\"error\",\"text\":\"all getters failed: x\",\"every\":4}",
        "{\"kind\":\"body\",\"text\":\"<html>busy</html>\",\"every\":3}",
        "{\"kind\":\"latency\",\"value\":15,\"every\":3}",
        "{\"kind\":\"drip\",\"value\":200000,\"every\":4}",
        "{\"kind\":\"withhold\",\"every\":2}"};
    struct devnet d;
    struct seen quiet = {.blobs = 0};
    (void)state;
    start_chain(&d, 0);
    struct dsdn_endpoint_options node = node_at(&d);
    for (size_t i = 0; i <= sizeof faults / sizeof *faults; i++) {
        struct dsdn_reader_options o = options_for(&node, 1);
        struct seen s = {.blobs = 0};
        o.pin_height = 1;
        o.subscribe = i % 2 == 1;
        header_hash(&d, 1, o.pin_hash);
        if (i) assert_true(devnet_fault(&d, faults[i - 1]) > 0);
        struct dsdn_reader *r = reader_new(&o);
        while (dsdn_reader_wanted(r) <= HEIGHTS) {
            struct dsdn_da_height h;
            enum dsdn_da_answer answer;
            struct dsdn_error error = DSDN_ERROR_INIT;
            int rc = dsdn_reader_next(r, 10000, &h, &answer, &error);
            if (!rc)
                add(&s, &h);
            else if (rc != DSDN_E_AGAIN && rc != DSDN_E_IO)
                fail_msg("%s", error.message);
            assert_true(++s.troubles < 2000);
        }
        if (!i)
            quiet = s;
        else
            assert_memory_equal(s.digest, quiet.digest, 32);
        dsdn_reader_free(r);
        devnet_clear(&d);
    }
    devnet_stop(&d);
}

/* A height that somebody filled with garbage: all of it is counted, none of it is in the way, and its answer
 * of 24 MB is no reason to hold more than a few times as much. */
static void test_garbage(void **state)
{
    enum { GARBAGE = 60000 };
    struct devnet d;
    uint8_t bytes[100] = {3};
    char params[160], text[64];
    (void)state;
    start_chain(&d, 0);
    dsdn_base64_encode(ns, DSDN_NAMESPACE_LEN, text);
    text[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN)] = 0;
    snprintf(params, sizeof params, "[\"%s\",%d,\"blobs\",200]", text, GARBAGE);
    uint64_t full = devnet_number(&d, "devnet.Garbage", params), last = devnet_submit(&d, ns, bytes, 100);
    assert_true(full > 0 && last > full);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, full - 1);
    o.to = last;
    o.proofs = true;
    struct dsdn_reader *r = reader_new(&o);
    for (uint64_t h = full - 1; h <= last;) {
        struct dsdn_da_height height;
        enum dsdn_da_answer answer;
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = dsdn_reader_next(r, 60000, &height, &answer, &error);
        if (rc == DSDN_E_AGAIN) continue;
        if (rc) fail_msg("%s", error.message);
        if (h == full) {
            assert_int_equal(height.blob_cnt, GARBAGE);
            struct dsdn_height_blobs blobs;
            assert_int_equal(dsdn_celestia_proof_verify(height.proof, ns, height.hash, &blobs, &error), 0);
            assert_int_equal(blobs.height.blob_cnt, GARBAGE);
            dsdn_height_blobs_free(&blobs);
            assert_int_equal(dsdn_celestia_proof_verify_bytes(height.proof, ns, height.hash, &blobs, &error), 0);
            assert_int_equal(blobs.height.blob_cnt, GARBAGE);
            for (uint32_t i = 0; i < GARBAGE; i++) {
                const struct dsdn_da_blob *b = &blobs.height.blobs[i];
                assert_true(b->len == height.blobs[i].len && dsdn_zero32(b->commitment));
                assert_memory_equal(b->bytes, height.blobs[i].bytes, b->len);
            }
            dsdn_height_blobs_free(&blobs);
            uint8_t *changed = malloc(height.proof.len); /* in the last share, whose row is checked last */
            assert_non_null(changed);
            memcpy(changed, height.proof.bytes, height.proof.len);
            changed[height.proof.len - 1] ^= 1;
            assert_int_equal(dsdn_celestia_proof_verify((struct dsdn_view){changed, height.proof.len}, ns, height.hash, &blobs, &error),
                             DSDN_E_PROOF);
            assert_non_null(strstr(error.message, "another row root"));
            assert_int_equal(dsdn_celestia_proof_verify_bytes((struct dsdn_view){changed, height.proof.len}, ns, height.hash, &blobs, &error),
                             DSDN_E_PROOF);
            free(changed);
        }
        if (h == last) assert_int_equal(height.blobs[0].len, 100);
        h++;
    }
    dsdn_reader_free(r);
    devnet_stop(&d);
}

/* ---- ranges --------------------------------------------------------------------------------------- */

/* Many headers come in one answer, upwards and downwards, and what is wrong with it makes no difference but
 * requests: every header is judged by itself. */
static void test_ranges(void **state)
{
    static const char *const faults[] = {
        "",
        "{\"kind\":\"error\",\"method\":\"header.GetRangeByHeight\",\"text\":\"header/service: requested "
        "range exceeds MaxRangeRequestSize (64)\"}",
        "{\"kind\":\"body\",\"method\":\"header.GetRangeByHeight\",\"text\":\"{}\"}",
        "{\"kind\":\"drop\",\"method\":\"header.GetRangeByHeight\",\"every\":2}",
        "{\"kind\":\"forged_header\",\"method\":\"header.GetRangeByHeight\",\"from\":90,\"to\":700,\"every\":"
        "3}",
        "{\"kind\":\"wrong_dah\",\"method\":\"header.GetRangeByHeight\",\"from\":90,\"to\":700,\"every\":5}"};
    enum { LAST = 800 };
    struct devnet d;
    (void)state;
    start_chain(&d, 0);
    assert_true(devnet_produce(&d, LAST) > LAST);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    struct seen one = {.blobs = 0};
    o.pin_height = 1;
    o.to = LAST;
    header_hash(&d, 1, o.pin_hash);
    struct dsdn_reader *r = reader_new(&o); /* sixteen ahead: one by one */
    read_to(r, LAST, &one);
    assert_true(dsdn_reader_endpoint(r, 0)->metrics.operations[DSDN_CELESTIA_HEADER].calls >= LAST);
    dsdn_reader_free(r);
    for (int down = 0; down < 2; down++) {
        o.pin_height = down ? LAST : 1;
        header_hash(&d, o.pin_height, o.pin_hash);
        o.ahead = 0;
        for (size_t i = 0; i < sizeof faults / sizeof *faults; i += test_stride()) {
            struct seen many = {.blobs = 0};
            if (*faults[i]) assert_true(devnet_fault(&d, faults[i]) > 0);
            r = reader_new(&o);
            read_to(r, LAST, &many);
            if (memcmp(many.digest, one.digest, 32) != 0 || many.troubles)
                fail_msg("%s: %u", faults[i], many.troubles);
            const struct dsdn_endpoint_metrics *m = &dsdn_reader_endpoint(r, 0)->metrics;
            assert_true(m->operations[DSDN_CELESTIA_HEADER_RANGE].calls > 0);
            if (!i) assert_true(m->operations[DSDN_CELESTIA_HEADER].calls < (down ? 70 : 40));
            dsdn_reader_free(r);
            devnet_clear(&d);
        }
    }
    devnet_stop(&d);
}

/* ---- tokens and subscriptions --------------------------------------------------------------------- */

/* Without a token every method needs one; a token that is replaced in its file is read again. */
static void test_token(void **state)
{
    struct path directory = scratch_make(), path = sub(&directory, "token");
    struct devnet d;
    enum dsdn_da_answer answer;
    struct dsdn_error error;
    struct seen s = {.blobs = 0};
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.first_blocks = 10}), 0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    struct dsdn_reader *r = reader_new(&o);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_INCOMPLETE);
    assert_int_equal(answer, DSDN_DA_UNAUTHORISED);
    dsdn_reader_free(r);
    node.without_token = false;
    node.token_file = path.text;
    spew_private(path.text, "wrong.token.here");
    r = reader_new(&o);
    assert_int_equal(trouble(r, &answer, &error), DSDN_E_INCOMPLETE);
    assert_null(strstr(error.message, "wrong.token"));
    spew_private(path.text, d.read_token);
    read_to(r, 10, &s);
    const struct dsdn_endpoint *endpoint = dsdn_reader_endpoint(r, 0);
    assert_true(endpoint->metrics.token_reads > 0);
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_endpoint_write_metrics(&t, endpoint);
    assert_non_null(strstr(t.bytes, "\"header.GetByHeight\""));
    assert_null(strstr(t.bytes, d.read_token));
    dsdn_text_free(&t);
    dsdn_reader_free(r);
    scratch_remove(&directory);
    devnet_stop(&d);
}

/* With a subscription a head is noticed long before the next question for it would be asked. */
static void test_subscription(void **state)
{
    struct devnet d;
    struct seen s = {.blobs = 0};
    (void)state;
    assert_int_equal(devnet_start(&d, &(struct devnet_options){.blocks = DEVNET_EVERY,
                                                               .every_ms = 50,
                                                               .first_blocks = 3,
                                                               .skip_auth = true}),
                     0);
    struct dsdn_endpoint_options node = node_at(&d);
    struct dsdn_reader_options o = options_for(&node, 1);
    o.poll_ms = 3600000;
    o.subscribe = true;
    struct dsdn_reader *r = reader_new(&o);
    read_to(r, 1, &s);
    enum dsdn_da_answer answer;
    struct dsdn_error error;
    for (uint64_t last = dsdn_reader_head(r).height + 20; dsdn_reader_wanted(r) <= last;)
        if (trouble(r, &answer, &error)) fail_msg("%s", error.message);

    /* Nor does a failed request wait for the next poll. */
    assert_true(devnet_fault(&d, "{\"kind\":\"error\",\"text\":\"no\"}") > 0);
    while (!trouble(r, &answer, &error)) continue;
    devnet_clear(&d);
    for (int failures = 0; trouble(r, &answer, &error); failures++)
        if (failures == 5) fail_msg("%s", error.message);
    dsdn_reader_free(r);
    devnet_stop(&d);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same_from_everywhere),
        cmocka_unit_test(test_rotation),
        cmocka_unit_test(test_interruptions),
        cmocka_unit_test(test_garbage),
        cmocka_unit_test(test_ranges),
        cmocka_unit_test(test_token),
        cmocka_unit_test(test_subscription),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

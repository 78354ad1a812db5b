/* Frames of witnesses, from whoever sends them: each byte of the head means something, and what nobody knows
 * is refused. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/fallback_message.h"

enum { BODY = 64 };

/* What becomes of a frame of this kind with one byte that is another. */
static int asked(uint8_t kind, size_t at, uint8_t value)
{
    uint8_t frame[DSDN_WITNESS_ASK_LEN + BODY] = {0};
    struct dsdn_asked a = {.ask = (enum dsdn_witness_ask)kind, .from = 7}, b;
    dsdn_asked_encode(&a, frame);
    frame[at] = value;
    int rc = dsdn_asked_decode(frame, sizeof frame, &b, NULL);
    if (!rc) assert_true(b.ask == a.ask && b.from == 7 && b.body.len == BODY);
    return rc;
}

static int answered(uint8_t kind, size_t at, uint8_t value)
{
    uint8_t frame[DSDN_WITNESS_ANSWER_LEN + BODY] = {0};
    struct dsdn_answered a = {.answer = (enum dsdn_witness_answer)kind, .next = 7, .height = 8, .set = 9}, b;
    dsdn_answered_encode(&a, frame);
    frame[at] = value;
    int rc = dsdn_answered_decode(frame, sizeof frame, &b, NULL);
    if (!rc)
        assert_true(b.answer == a.answer && b.next == 7 && b.height == 8 && b.set == 9 && b.body.len == BODY);
    return rc;
}

static void heads(void **state)
{
    (void)state;
    for (uint8_t kind = 0; kind < 10; kind++) {
        assert_int_equal(!asked(kind, 0, 'D'), kind && kind < DSDN_ASK_ASKS);
        assert_int_equal(!answered(kind, 0, 'D'), kind && kind < DSDN_ANSWER_ANSWERS);
    }
    static const struct {
        size_t at;
        uint8_t value;
    } wrong[] = {{0, 'X'}, {3, 'B'}, {4, 0}, {4, 2}, {6, 1}, {7, 1}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(asked(DSDN_ASK_READ, wrong[i].at, wrong[i].value), DSDN_E_MALFORMED);
        assert_int_equal(answered(DSDN_ANSWER_SIGNED, wrong[i].at, wrong[i].value), DSDN_E_MALFORMED);
    }
}

/* Who takes a signature reads 64 bytes. */
static void signatures_are_whole(void **state)
{
    uint8_t frame[DSDN_WITNESS_ANSWER_LEN + BODY + 1] = {0};
    struct dsdn_answered a = {.answer = DSDN_ANSWER_SIGNED}, b;
    (void)state;
    dsdn_answered_encode(&a, frame);
    for (size_t len = 0; len <= sizeof frame; len++)
        assert_int_equal(!dsdn_answered_decode(frame, len, &b, NULL), len == DSDN_WITNESS_ANSWER_LEN + BODY);
}

/* The offsets of docs/formats/witness.md. */
static void test_layout(void **state)
{
    static const uint8_t ask[48] = {'D', 'S', 'D', 'W', 1, 3, [8] = 1, [39] = 2, [40] = 7, [47] = 1};
    static const uint8_t answer[64] = {
        'D', 'S', 'D', 'W', 1, 2, [8] = 1, [39] = 2, [47] = 3, [55] = 4, [59] = 5};
    uint8_t again[64];
    struct dsdn_asked a = {0};
    struct dsdn_answered b = {0};
    (void)state;
    assert_int_equal(dsdn_asked_decode(ask, sizeof ask - 1, &a, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_asked_decode(ask, sizeof ask, &a, NULL), DSDN_OK);
    assert_true(a.ask == DSDN_ASK_READ && a.from == (1ull << 56 | 7) && a.body.bytes == ask + 48);
    dsdn_asked_encode(&a, memset(again, 0xff, sizeof again));
    assert_memory_equal(again, ask, sizeof ask);

    assert_int_equal(dsdn_answered_decode(answer, sizeof answer - 1, &b, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_answered_decode(answer, sizeof answer, &b, NULL), DSDN_OK);
    assert_true(b.next == 3ull << 56 && b.height == 4ull << 56 && b.set == 5u << 24);
    dsdn_answered_encode(&b, memset(again, 0xff, sizeof again));
    assert_memory_equal(again, answer, sizeof answer);
}

static void test_only_whole_batches_are_taken(void **state)
{
    static const uint8_t items[] = {2, 0, 0, 0, 3, 0, 0, 0, 'c', 'c', 'b', 'b', 'b', 0};
    (void)state;
    for (size_t len = 0; len <= sizeof items; len++) {
        struct dsdn_view body = {items, len}, certificate, batch;
        assert_int_equal(dsdn_batches_next(&body, &certificate, &batch), len >= 13);
        if (len < 13) continue;
        assert_true(certificate.bytes == items + 8 && certificate.len == 2);
        assert_true(batch.bytes == items + 10 && batch.len == 3);
        assert_true(body.bytes == items + 13 && body.len == len - 13);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heads),
        cmocka_unit_test(signatures_are_whole),
        cmocka_unit_test(test_layout),
        cmocka_unit_test(test_only_whole_batches_are_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

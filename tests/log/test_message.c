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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(heads), cmocka_unit_test(signatures_are_whole)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

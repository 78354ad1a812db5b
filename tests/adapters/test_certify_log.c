/* Members that lack batches get them, and what the coordinator lacks is read from members, message by
 * message. */
#include "tests/support/certify_util.h"

/* A member that lacks batches gets them with their certificates, one by one, and then signs. */
static void brought_up_to_date(void **state)
{
    (void)state;
    begin(1);
    certify(1, 1, 67);
    assert_int_equal(asks(0), DSDN_ASK_READ);
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE - 2, NULL, 0);
    for (uint64_t next = SEQUENCE - 2; next < SEQUENCE; next++) {
        assert_int_equal(asks(0), DSDN_ASK_KEEP);
        assert_int_equal(out.body.len, 8);
        assert_int_equal(dsdn_load64(out.body.bytes), next);
        answers(0, DSDN_ANSWER_KEPT, next + 1, NULL, 0);
    }
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    answers(0, DSDN_ANSWER_WAITS, SEQUENCE - 1, "restarted", 9);
    assert_int_equal(pause(), 200);
    assert_int_equal(out.head.bytes[5], DSDN_ASK_KEEP);
    answers(0, DSDN_ANSWER_KEPT, SEQUENCE - 1, NULL, 0); /* kept, and yet it lacks it */
    assert_int_equal(pause(), 5000);
    dsdn_certify_free(c);
}

/* Earlier batches go to a member so that it can serve the log, if that is wanted, or sign the one that is to
 * be certified. */
static void who_gets_earlier_ones(void **state)
{
    (void)state;
    for (int row = 0; row < 4; row++) {
        bool bring = row & 1, batch = row & 2;
        begin(1);
        dsdn_certify_have(c, SEQUENCE, bring, LOOK_MS);
        if (batch) certify(1, 1, 67);
        assert_int_equal(asks(0), DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE - 1, NULL, 0);
        assert_int_equal(asks(0), bring || batch ? DSDN_ASK_KEEP : 0);
        dsdn_certify_free(c);
    }
}

/* An old batch that somebody lacks the certificate of is signed by who has it, though he lacks later ones
 * himself. */
static void an_old_batch(void **state)
{
    (void)state;
    begin(1);
    certified_from = UINT64_MAX;
    dsdn_certify_have(c, SEQUENCE + 5, true, LOOK_MS);
    assert_int_equal(asks(0), DSDN_ASK_READ);
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 2, NULL, 0);
    assert_int_equal(pause(), 200); /* there is nothing for him yet */
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 2, NULL, 0);
    certify(1, 1, 67);
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    dsdn_certify_free(c);
}

/* What has no certificate here the primary may bring; it is told what that is, and the member is asked again.
 */
static void not_certified(void **state)
{
    (void)state;
    for (int bring = 0; bring < 2; bring++) {
        begin(1);
        dsdn_certify_have(c, SEQUENCE, bring, LOOK_MS);
        certified_from = UINT64_MAX;
        certify(1, 1, 67);
        assert_int_equal(asks(0), DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE - 1, NULL, 0);
        assert_int_equal(asks(0), 0);
        assert_true(dsdn_certify_lacks(c, 0) == (bring ? SEQUENCE - 1 : UINT64_MAX));
        assert_true(dsdn_certify_lacks(c, SEQUENCE) == UINT64_MAX);
        assert_int_equal(pause(), 200);
        assert_int_equal(out.head.bytes[5], DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
        assert_int_equal(asks(0), DSDN_ASK_SIGN);
        assert_true(dsdn_certify_lacks(c, 0) == UINT64_MAX);
        dsdn_certify_free(c);
    }
}

/* One batch with its certificate, as BATCHES has them. */
static const uint8_t item[8 + 3 + 2] = {3, 0, 0, 0, 2, 0, 0, 0, 'c', 'e', 'r', 'b', 'a'};

/* What the caller lacks is read from one member at a time, and handed out as it came. */
static void read_from_members(void **state)
{
    struct dsdn_view read;
    (void)state;
    begin(2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(asks(i), DSDN_ASK_READ);
        assert_true(asked_from() == (i ? UINT64_MAX : SEQUENCE - 1)); /* one is compared at a time */
    }
    assert_false(dsdn_certify_read(c, &read));
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 2, NULL, 0);
    answers(1, DSDN_ANSWER_BATCHES, SEQUENCE + 2, NULL, 0);
    assert_int_equal(asks(0), DSDN_ASK_READ);
    assert_int_equal(asked_from(), SEQUENCE);
    assert_int_equal(asks(1), 0);
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 2, item, sizeof item);
    assert_true(dsdn_certify_read(c, &read));
    assert_int_equal(read.len, sizeof item);
    assert_memory_equal(read.bytes, item, sizeof item);
    assert_false(dsdn_certify_read(c, &read)); /* once */
    dsdn_certify_have(c, SEQUENCE + 1, true, LOOK_MS);
    assert_int_equal(asks(0), DSDN_ASK_READ); /* it was of use: the next one follows at once */
    assert_int_equal(asked_from(), SEQUENCE + 1);
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 5, NULL, 0);
    dsdn_certify_have(c, SEQUENCE + 2, true, LOOK_MS); /* it came from elsewhere */
    assert_int_equal(asks(0), 0);
    dsdn_certify_free(c);
    begin(1);
    dsdn_certify_have(c, 0, true, LOOK_MS); /* a log without batches */
    assert_int_equal(asks(0), DSDN_ASK_READ);
    assert_int_equal(asked_from(), 0);
    dsdn_certify_free(c);
}

/* A member that says that it has more, and gives nothing of use, is asked for that ever more seldom, and it
 * shows. */
static void of_no_use_to_read(void **state)
{
    static const struct {
        uint32_t look_ms;
        size_t len; /* of what it gives */
        uint64_t pauses[6];
    } rows[] = {
        {1000, 0, {1000, 2000, 4000, 8000, 10000, 10000}},
        {1000, sizeof item, {1000, 2000, 4000, 8000, 10000, 10000}}, /* the caller can do nothing with it */
        {20000, 0, {20000, 20000, 20000, 20000, 20000, 20000}}};
    (void)state;
    for (size_t row = 0; row < sizeof rows / sizeof *rows; row++) {
        uint64_t before = 0;
        begin(1);
        dsdn_certify_have(c, SEQUENCE, true, rows[row].look_ms);
        for (size_t i = 0; i <= 6; now_ms += 100)
            while (dsdn_certify_next(c, now_ms, &out)) {
                struct dsdn_view read;
                bool asked = asked_from() == SEQUENCE;
                if (asked && i) assert_int_equal(now_ms - before, rows[row].pauses[i - 1]);
                if (asked) before = now_ms, i++;
                answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 7, item, asked ? rows[row].len : 0);
                assert_int_equal(dsdn_certify_read(c, &read), asked && rows[row].len);
                if (row == 0) assert_int_equal(dsdn_certify_member(c, 0)->vain, i >= 3);
            }
        now_ms += 20000; /* who has no more than the caller is no liar */
        assert_int_equal(asks(0), DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
        assert_false(dsdn_certify_member(c, 0)->vain);
        dsdn_certify_free(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(brought_up_to_date), cmocka_unit_test(who_gets_earlier_ones),
        cmocka_unit_test(an_old_batch),       cmocka_unit_test(not_certified),
        cmocka_unit_test(read_from_members),  cmocka_unit_test(of_no_use_to_read)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

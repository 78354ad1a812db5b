/* Gathering signatures, message by message: whom the coordinator asks, how long it leaves alone who has
 * nothing, and what it makes of the answers.  The members are these tests: what real ones say stands in
 * test_witness.c. */
#include "tests/support/certify_util.h"

#include "adapters/fallback/clocks.h"
#include "log/witness_clock.h"

/* ---- signatures ---- */

/* A certificate is there with the signature that was missing, not before and not later, and holds for whoever
 * checks it. */
static void enough(void **state)
{
    static const struct {
        uint32_t members, needed;
        uint8_t percent;
    } rows[] = {{1, 1, 67}, {3, 2, 67}, {4, 3, 67}, {6, 4, 67}, {6, 6, 100}, {4, 2, 50}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint8_t bytes[DSDN_CERTIFICATE_MAX];
        struct dsdn_certificate certificate;
        size_t len = 0;
        uint32_t cnt = rows[i].members;
        begin(cnt);
        all_are_here(cnt);
        assert_false(dsdn_certify_done(c, bytes, &len));
        certify(1, cnt, rows[i].percent);
        assert_int_equal(dsdn_certify_needed(c), rows[i].needed);
        for (uint32_t member = 0; member < rows[i].needed; member++) {
            assert_false(dsdn_certify_done(c, bytes, &len));
            assert_int_equal(asks(member), DSDN_ASK_SIGN);
            assert_int_equal(out.body.len, batch_of(1).len);
            assert_memory_equal(out.body.bytes, batch_of(1).bytes, out.body.len);
            signs(member, 1);
        }
        assert_true(dsdn_certify_done(c, bytes, &len));
        assert_int_equal(dsdn_certify_batch(c).len, batch_of(1).len);
        assert_int_equal(dsdn_certificate_decode(bytes, len, &certificate, NULL), 0);
        assert_int_equal(certificate.set_id, SET);
        assert_int_equal(dsdn_certificate_verify(&certificate, members[0], cnt, rows[i].percent, genesis,
                                                 SEQUENCE, batch_of(1).hash, NULL, NULL),
                         0);
        dsdn_certify_end(c);
        assert_false(dsdn_certify_done(c, bytes, &len));
        assert_int_equal(dsdn_certify_batch(c).len, 0);
        dsdn_certify_free(c);
    }
}

/* Only what a member of the set signed of this very batch counts. */
static void of_no_use(void **state)
{
    uint8_t bytes[DSDN_CERTIFICATE_MAX];
    size_t len;
    (void)state;
    begin(3);
    all_are_here(3);
    certify(1, 2, 100); /* the third is in no set */
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    signs(0, 1);
    assert_int_equal(dsdn_certify_member(c, 0)->trouble.code, 0);
    assert_int_equal(asks(1), DSDN_ASK_SIGN);
    signs(1, 2); /* another batch */
    assert_int_equal(dsdn_certify_member(c, 1)->trouble.code, DSDN_E_SIGNATURE);
    assert_int_equal(dsdn_certify_member(c, 1)->lies, 1);
    assert_int_equal(asks(2), DSDN_ASK_SIGN);
    signs(2, 1);
    assert_int_equal(dsdn_certify_member(c, 2)->trouble.code, DSDN_E_AUTHORITY);
    assert_false(dsdn_certify_done(c, bytes, &len));
    certify(2, 2, 100); /* a batch that takes its place is signed anew */
    assert_false(dsdn_certify_done(c, bytes, &len));
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    signs(0, 2);
    assert_int_equal(asks(1), DSDN_ASK_SIGN);
    signs(1, 2);
    assert_true(dsdn_certify_done(c, bytes, &len));
    dsdn_certify_free(c);
}

/* The same batch again changes nothing; for another set it is signed anew, and what was signed for the old
 * one does not count. */
static void for_one_set(void **state)
{
    uint8_t bytes[DSDN_CERTIFICATE_MAX];
    struct dsdn_batch batch = batch_of(1);
    size_t len;
    begin(1);
    (void)state;
    all_are_here(1);
    certify(1, 1, 67);
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    assert_memory_equal(out.head.bytes + 8, genesis, 32);
    signs(0, 1);
    certify(1, 1, 67);
    assert_true(dsdn_certify_done(c, bytes, &len));
    struct dsdn_signer_set set = {.members = members[0], .count = 1, .percent = 67};
    assert_int_equal(dsdn_certify_begin(c, &batch, SET + 1, &set, NULL), 0);
    assert_false(dsdn_certify_done(c, bytes, &len));
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    signs(0, 1);
    assert_int_equal(dsdn_certify_member(c, 0)->trouble.code, DSDN_E_AUTHORITY);
    assert_false(dsdn_certify_done(c, bytes, &len));
    certify(1, 1, 67); /* the earlier set again, as after a rollback */
    assert_int_equal(asks(0), DSDN_ASK_SIGN);
    signs(0, 1);
    assert_true(dsdn_certify_done(c, bytes, &len));
    dsdn_certify_free(c);
}

/* A bundle that members are to sign goes before batches, to those whose turn it is; whoever does not sign it
 * ends it. */
static void petition(void **state)
{
    (void)state;
    for (int answer = 0; answer < 3; answer++) {
        struct dsdn_petition p = {.cnt = 0};
        struct dsdn_ev_quorum_validator_set_declared e = {
            .set_id = 1, .members = {.items = members[1], .count = 2, .len = 64}, .threshold_pct = 67};
        begin(3);
        all_are_here(3);
        certify(1, 3, 67);
        assert_int_equal(dsdn_petition_begin(&p, genesis, dsdn_EVENT_quorum_validator_set_declared, &e, 1, 1,
                                             members[0], 2, NULL),
                         0);
        dsdn_certify_petition(c, &(struct dsdn_certify_petition)DSDN_PETITION_CALLBACKS(&p));
        assert_int_equal(asks(0), DSDN_ASK_SIGN); /* he is the author, and the last one */
        assert_int_equal(asks(1), DSDN_ASK_APPROVE);
        assert_int_equal(out.body.len, p.bundle.len);
        if (answer == 0) answers(1, DSDN_ANSWER_REFUSED, SEQUENCE, "not by me", 9);
        if (answer == 1) dsdn_certify_lost(c, 1, "no connection", now_ms);
        if (answer == 2) answers(1, DSDN_ANSWER_SIGNED, SEQUENCE, members, 64); /* no signature of his */
        static const char *const said[] = {": not by me", "a member: no connection", "does not verify"};
        assert_non_null(strstr(p.refusal.message, said[answer]));
        if (answer == 0) { /* it is told who */
            char who[2 * 4 + 1];
            dsdn_hex_encode(members[1], 4, who);
            assert_memory_equal(p.refusal.message, who, 8);
        }
        assert_int_equal(asks(2), DSDN_ASK_SIGN);
        assert_int_equal(asks(1), answer == 1 ? 0 : DSDN_ASK_SIGN); /* that says nothing about batches */
        dsdn_certify_petition(c, NULL);
        dsdn_petition_end(&p);
        dsdn_certify_free(c);
    }
}

/* An answer that comes when another bundle has taken the place says nothing about that one. */
static void a_late_answer(void **state)
{
    struct dsdn_petition p = {.cnt = 0};
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {.items = members[1], .count = 2, .len = 64}, .threshold_pct = 67};
    (void)state;
    begin(3);
    all_are_here(3);
    for (int another = 1; another >= 0; another--) {
        assert_int_equal(dsdn_petition_begin(&p, genesis, dsdn_EVENT_quorum_validator_set_declared, &e, 1, 1,
                                             members[0], 2, NULL),
                         0);
        dsdn_certify_petition(c, &(struct dsdn_certify_petition)DSDN_PETITION_CALLBACKS(&p));
        assert_int_equal(asks(1), DSDN_ASK_APPROVE);
        assert_int_equal(dsdn_petition_begin(&p, genesis, dsdn_EVENT_quorum_validator_set_declared, &e, 2, 1,
                                             members[2], 1, NULL),
                         0);
        if (!another) dsdn_certify_petition(c, NULL);
        answers(1, DSDN_ANSWER_REFUSED, SEQUENCE, "not by me", 9);
        assert_int_equal(p.refusal.code, 0);
    }
    dsdn_petition_end(&p);
    dsdn_certify_free(c);
}

/* Nor when that member is to sign the new one, too, whatever becomes of the old question: he is asked anew. */
static void a_late_approval(void **state)
{
    struct dsdn_petition p = {.cnt = 0};
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = 1, .members = {.items = members[1], .count = 2, .len = 64}, .threshold_pct = 67};
    (void)state;
    for (int answer = 0; answer < 3; answer++) {
        begin(3);
        all_are_here(3);
        for (uint64_t nonce = 1; nonce <= 2; nonce++) {
            dsdn_certify_petition(c, NULL);
            assert_int_equal(dsdn_petition_begin(&p, genesis, dsdn_EVENT_quorum_validator_set_declared, &e, nonce, 1,
                                                 members[0], 2, NULL),
                             0);
            dsdn_certify_petition(c, &(struct dsdn_certify_petition)DSDN_PETITION_CALLBACKS(&p));
            assert_int_equal(asks(1), nonce == 1 ? DSDN_ASK_APPROVE : 0);
        }
        if (answer == 0) answers(1, DSDN_ANSWER_WAITS, SEQUENCE, "not yet", 7);
        if (answer == 1) dsdn_certify_lost(c, 1, "the request timed out", now_ms);
        if (answer == 2) signs(1, 1); /* of something else */
        assert_int_equal(p.refusal.code, 0);
        if (answer != 1) {
            assert_int_equal(asks(1), DSDN_ASK_APPROVE);
            answers(1, DSDN_ANSWER_REFUSED, SEQUENCE, "not by me", 9);
            assert_int_equal(p.refusal.code, DSDN_E_AUTHORITY);
        }
        dsdn_petition_end(&p);
        dsdn_certify_free(c);
    }
}

/* Who signs when the others were enough is no liar and need not wait; who sends no signature is one at any time. */
static void a_late_signature(void **state)
{
    uint8_t certificate[DSDN_CERTIFICATE_MAX];
    size_t len;
    (void)state;
    for (int i = 0; i < 4; i++) {
        bool another = i & 1, lies = i & 2;
        begin(1);
        all_are_here(1);
        certify(1, 1, 67);
        assert_int_equal(asks(0), DSDN_ASK_SIGN);
        dsdn_certify_end(c);
        if (another) certify(2, 1, 67);
        signs(0, lies ? 3 : 1);
        assert_int_equal(dsdn_certify_member(c, 0)->lies, lies);
        assert_int_equal(dsdn_certify_member(c, 0)->trouble.code, lies ? DSDN_E_SIGNATURE : 0);
        assert_false(dsdn_certify_done(c, certificate, &len));
        if (another) assert_int_equal(asks(0), lies ? 0 : DSDN_ASK_SIGN);
        dsdn_certify_free(c);
    }
}

/* Two addresses with one key: one of them uses a copy, and both may sign. */
static void one_key_twice(void **state)
{
    (void)state;
    begin(3);
    all_are_here(3);
    for (int i = 0; i < 3; i++) assert_int_equal(dsdn_certify_member(c, (uint32_t)i)->trouble.code, 0);
    memcpy(members[2], members[1], 32);
    now_ms += LOOK_MS;
    while (dsdn_certify_next(c, now_ms, &out)) answers(out.member, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
    now_ms += LOOK_MS;
    while (dsdn_certify_next(c, now_ms, &out)) answers(out.member, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
    assert_int_equal(dsdn_certify_member(c, 2)->trouble.code, DSDN_E_EQUIVOCATION);
    assert_non_null(strstr(dsdn_certify_member(c, 2)->trouble.message, "the same key as member 2"));
    dsdn_certify_free(c);
}

/* ---- pauses ---- */

/* Who cannot sign now is asked again soon, who will not is left alone for longer, and the reason can be read.
 */
static void after_answers(void **state)
{
    static const struct {
        enum dsdn_witness_answer answer;
        const char *text;
        uint64_t pause_ms;
        int code;
    } rows[] = {{DSDN_ANSWER_WAITS, "not yet", 200, DSDN_E_AGAIN},
                {DSDN_ANSWER_REFUSED, "never", 5000, DSDN_E_CHAIN},
                {DSDN_ANSWER_SIGNED, "sixty-four bytes that are no signature of this batch by anybody.", 5000,
                 DSDN_E_SIGNATURE}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        begin(1);
        all_are_here(1);
        certify(1, 1, 67);
        assert_int_equal(asks(0), DSDN_ASK_SIGN);
        assert_int_equal(asks(0), 0); /* one frame at a time */
        answers(0, rows[i].answer, SEQUENCE, rows[i].text, strlen(rows[i].text));
        const struct dsdn_certify_member *m = dsdn_certify_member(c, 0);
        assert_int_equal(m->trouble.code, rows[i].code);
        if (rows[i].answer != DSDN_ANSWER_SIGNED) assert_string_equal(m->trouble.message, rows[i].text);
        assert_int_equal(pause(), rows[i].pause_ms);
        dsdn_certify_free(c);
    }
}

/* Who does not answer is asked more and more seldom, and as usual once he has answered. */
static void after_silence(void **state)
{
    static const uint64_t pauses[] = {500, 1000, 2000, 4000, 8000, 10000, 10000};
    (void)state;
    begin(1);
    assert_int_equal(asks(0), DSDN_ASK_READ);
    for (int again = 0; again < 2; again++) {
        for (size_t i = 0; i < sizeof pauses / sizeof *pauses; i++) {
            dsdn_certify_lost(c, 0, "no connection", now_ms);
            assert_true(dsdn_certify_member(c, 0)->lost && !dsdn_certify_member(c, 0)->known);
            assert_string_equal(dsdn_certify_member(c, 0)->trouble.message, "no connection");
            if (i == 2) certify((uint8_t)again, 1, 67); /* a new batch does not wake him */
            if (i == 3)
                dsdn_certify_have(c, SEQUENCE, true, LOOK_MS / (2 + (uint32_t)again)); /* nor does haste */
            assert_int_equal(pause(), pauses[i]);
        }
        assert_int_equal(out.head.bytes[5], DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
        assert_true(dsdn_certify_member(c, 0)->known && !dsdn_certify_member(c, 0)->lost);
        assert_int_equal(asks(0), DSDN_ASK_SIGN);
    }
    dsdn_certify_take(c, 0, (const uint8_t *)"GET /", 5, now_ms); /* no answer at all */
    assert_true(dsdn_certify_member(c, 0)->lost);
    assert_int_equal(pause(), 500);
    dsdn_certify_free(c);
}

/* Nothing to certify: each is asked how far it is once in a while, and for its newest batch every half a
 * minute. */
static void quiet(void **state)
{
    (void)state;
    begin(2);
    uint64_t compared[2] = {0, 0}, began = now_ms;
    uint32_t asked = 0;
    for (; now_ms < began + 120000; now_ms += 100)
        while (dsdn_certify_next(c, now_ms, &out)) {
            assert_int_equal(out.head.bytes[5], DSDN_ASK_READ);
            asked++;
            if (asked_from() != UINT64_MAX) {
                assert_int_equal(asked_from(), SEQUENCE - 1);
                if (compared[out.member]) assert_in_range(now_ms - compared[out.member], 30000, 31000);
                compared[out.member] = now_ms;
            }
            answers(out.member, DSDN_ANSWER_BATCHES, SEQUENCE, NULL, 0);
        }
    assert_in_range(asked, 236, 240);
    assert_true(compared[0] && compared[1]);
    dsdn_certify_have(c, SEQUENCE, true,
                      LOOK_MS / 10); /* it is to be quicker now: nobody waits for the end of a pause */
    assert_true(dsdn_certify_next(c, now_ms - 99, &out));
    dsdn_certify_free(c);
}

/* Who is there: that decides whether batches go to the quorum. */
static void present(void **state)
{
    const struct dsdn_signer_set set = {.members = members[0], .count = 3};
    (void)state;
    begin(3);
    assert_int_equal(dsdn_certify_present(c, &set, now_ms), 0);
    all_are_here(3);
    assert_int_equal(dsdn_certify_present(c, &set, now_ms + 89999), 3);
    assert_int_equal(dsdn_certify_present(c, &set, now_ms + 90000), 0);
    dsdn_certify_lost(c, 1, "no connection", now_ms);
    assert_int_equal(dsdn_certify_present(c, &set, now_ms), 2);
    dsdn_certify_free(c);
}

/* The first member's clock is right, the second's an hour ahead, and the third's is 0. */
static void clocks(void **state)
{
    const uint64_t time_ms = 1800000000000, clocks_ms[] = {time_ms, time_ms + 3600000, 0};
    const struct dsdn_signer_set set = {.members = members[0], .count = 3};
    (void)state;
    begin(3);
    assert_int_equal(dsdn_certify_agreeing(c, &set, now_ms, time_ms), 0);
    for (uint32_t i = 0; i < 3; i++) {
        uint8_t frame[DSDN_WITNESS_ANSWER_LEN];
        struct dsdn_answered a = {.answer = DSDN_ANSWER_BATCHES, .next = SEQUENCE};
        memcpy(a.witness, members[i], 32);
        dsdn_answered_encode(&a, frame);
        dsdn_witness_clock_put(frame, clocks_ms[i]);
        assert_int_equal(asks(i), DSDN_ASK_READ);
        dsdn_certify_take(c, i, frame, sizeof frame, now_ms);
    }
    assert_int_equal(dsdn_certify_agreeing(c, &set, now_ms, time_ms + 120000), 1);
    assert_int_equal(dsdn_certify_agreeing(c, &set, now_ms, time_ms + 120001), 0);
    assert_int_equal(dsdn_certify_agreeing(c, &set, now_ms + 1, time_ms + 120001), 1);
    assert_int_equal(dsdn_certify_agreeing(c, &set, now_ms, time_ms - 120001), 0);
    dsdn_certify_free(c);
}

/* ---- reading from members ---- */

/* Two members have more than the caller, and the first is asked for it. */
static void both_are_ahead(void)
{
    begin(2);
    dsdn_certify_have(c, SEQUENCE, true, 1);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(asks(i), DSDN_ASK_READ);
        answers(i, DSDN_ANSWER_BATCHES, SEQUENCE + 5, NULL, 0);
    }
    assert_true(asks(0) == DSDN_ASK_READ && asked_from() == SEQUENCE);
}

/* How long it takes until the second one is asked for batches, and not only how far it is. */
static uint64_t until_the_second_reads(void)
{
    for (uint64_t since = now_ms;; now_ms++) {
        assert_true(now_ms - since < 5000);
        while (asks(1)) {
            if (asked_from() == SEQUENCE) return now_ms - since;
            answers(1, DSDN_ANSWER_BATCHES, SEQUENCE + 5, NULL, 0);
        }
    }
}

/* One member is read from at a time, but who is slow or lost keeps no other from it.  What two sent is not mixed,
 * and who sent something false is known. */
static void one_reader(void **state)
{
    static const uint8_t sent[2][10] = {{1, 0, 0, 0, 1, 0, 0, 0, 'c', 'a'}, {1, 0, 0, 0, 1, 0, 0, 0, 'c', 'b'}};
    struct dsdn_view read;
    (void)state;
    both_are_ahead();
    dsdn_certify_lost(c, 0, "no connection", now_ms);
    assert_int_equal(until_the_second_reads(), 0);
    dsdn_certify_free(c);
    both_are_ahead();
    assert_int_equal(until_the_second_reads(), 1000);
    now_ms += 7;
    answers(1, DSDN_ANSWER_BATCHES, SEQUENCE + 5, sent[1], sizeof sent[1]);
    answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 5, sent[0], sizeof sent[0]);
    assert_true(dsdn_certify_member(c, 0)->took_ms == 1007 && dsdn_certify_member(c, 0)->height == 9);
    assert_false(dsdn_certify_next(c, now_ms, &out)); /* until that is taken */
    assert_true(dsdn_certify_read(c, &read) && read.len == sizeof sent[1] && read.bytes[9] == 'b');
    dsdn_certify_blame(c, "it is garbage");
    now_ms++;
    while (dsdn_certify_next(c, now_ms, &out)) {
        assert_int_equal(out.head.bytes[5], DSDN_ASK_READ);
        answers(out.member, DSDN_ANSWER_WAITS, SEQUENCE + 5, "later", 5);
    }
    assert_false(dsdn_certify_read(c, &read));
    assert_true(dsdn_certify_member(c, 0)->lies == 0 && dsdn_certify_member(c, 1)->lies == 1);
    dsdn_certify_free(c);
}

/* Who gives nothing of use is asked for the same ever more seldom; who gave certified batches is asked for the
 * next ones at once. */
static void in_vain(void **state)
{
    static const uint64_t pauses[] = {0, 1000, 2000, 4000, 8000, 10000, 10000, 10000, 0, 1000};
    static const uint8_t bare[9] = {0, 0, 0, 0, 1}, certified[10] = {1, 0, 0, 0, 1};
    struct dsdn_view read;
    uint64_t have = SEQUENCE;
    (void)state;
    begin(1);
    for (size_t i = 0; i < sizeof pauses / sizeof *pauses; i++) {
        uint64_t since = now_ms;
        for (pause(); asked_from() != have; pause()) answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 5, NULL, 0);
        if (now_ms - since != pauses[i]) fail_msg("pause %zu: %u ms", i, (unsigned)(now_ms - since));
        answers(0, DSDN_ANSWER_BATCHES, SEQUENCE + 5, i == 7 ? certified : bare, i == 7 ? 10 : 9);
        assert_int_equal(dsdn_certify_member(c, 0)->vain, i >= 2 && i <= 6);
        dsdn_certify_read(c, &read);
        if (i == 6 || i == 7) dsdn_certify_have(c, ++have, true, LOOK_MS);
    }
    dsdn_certify_free(c);
}

static void a_response_of_the_wrong_kind_is_followed_by_a_pause(void **state)
{
    static const struct {
        enum dsdn_witness_ask ask;
        enum dsdn_witness_answer answer;
    } rows[] = {{DSDN_ASK_SIGN, DSDN_ANSWER_KEPT},
                {DSDN_ASK_SIGN, DSDN_ANSWER_BATCHES},
                {DSDN_ASK_KEEP, DSDN_ANSWER_SIGNED},
                {DSDN_ASK_KEEP, DSDN_ANSWER_BATCHES}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint64_t next = rows[i].ask == DSDN_ASK_KEEP ? SEQUENCE - 1 : SEQUENCE;
        begin(1);
        certify(1, 1, 67);
        assert_int_equal(asks(0), DSDN_ASK_READ);
        answers(0, DSDN_ANSWER_BATCHES, next, NULL, 0);
        assert_int_equal(asks(0), rows[i].ask);
        answers(0, rows[i].answer, next, members, rows[i].answer == DSDN_ANSWER_SIGNED ? 64 : 0);
        assert_int_equal(pause(), 5000);
        assert_int_equal(dsdn_certify_member(c, 0)->trouble.code, DSDN_E_MALFORMED);
        dsdn_certify_free(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(enough),
                                       cmocka_unit_test(of_no_use),
                                       cmocka_unit_test(for_one_set),
                                       cmocka_unit_test(petition),
                                       cmocka_unit_test(a_late_answer),
                                       cmocka_unit_test(one_key_twice),
                                       cmocka_unit_test(after_answers),
                                       cmocka_unit_test(after_silence),
                                       cmocka_unit_test(quiet),
                                       cmocka_unit_test(present),
                                       cmocka_unit_test(clocks),
                                       cmocka_unit_test(one_reader),
                                       cmocka_unit_test(in_vain),
                                       cmocka_unit_test(a_late_signature),
                                       cmocka_unit_test(a_late_approval),
                                       cmocka_unit_test(a_response_of_the_wrong_kind_is_followed_by_a_pause)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

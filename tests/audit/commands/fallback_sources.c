/* Reading the log from the members of a fallback layer.  The test answers in their place, one batch at a time. */
#include "tests/audit/commands/rig.h"

#include "adapters/fallback/layer.h"
#include "products/audit/derive/source.h"
#include "tests/support/fail_call.h"

#define FROM_BOTH ON("quorum:127.0.0.1:1,127.0.0.1:2", .genesis = "log.json")

struct witness {
    const char *log; /* NULL: it cannot be reached */
    unsigned busy;   /* the number of requests that it turns away first */
};

/* Of the first member. */
static enum behaviour { USUAL, REFUSES, BOASTS, SLOW, SILENT } behaviour;
static unsigned requests[2];
static struct witness witnesses[2];
static uint32_t asked_member;
static struct dsdn_asked request;

INSTEAD(int, layer_ask, (struct layer *layer, uint32_t member, struct dsdn_view head, struct dsdn_view body, uint32_t timeout_ms, ERROR))
{
    (void)layer, (void)body, (void)timeout_ms;
    asked_member = member;
    assert_in_range(++requests[member], 1, 10000);
    return dsdn_asked_decode(head.bytes, head.len, &request, why);
}

/* Returns the length of the item, or 0 if the log ends before the requested batch. */
static size_t write_item(struct dsdn_source *source, uint8_t *item, size_t room)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    if (request.from >= source->count) return 0;
    do assert_int_equal(source->ops->next(source, &buffer, &record, NULL), DSDN_OK);
    while (record.sequence < request.from);
    const size_t certificate_len = record.certificate.len;
    assert_in_range(certificate_len + record.len, 1, room - 8);
    dsdn_store32(item, (uint32_t)certificate_len);
    if (certificate_len) memcpy(item + 8, record.certificate.bytes, certificate_len);
    dsdn_store32(item + 4, (uint32_t)record.len);
    memcpy(item + 8 + certificate_len, record.batch, record.len);
    dsdn_buffer_free(&buffer);
    return 8 + certificate_len + record.len;
}

INSTEAD(bool, layer_next, (struct layer *layer, uint32_t *member, struct dsdn_view *frame, const char **why))
{
    static uint8_t response[4096];
    struct witness *w = &witnesses[asked_member];
    struct input input;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)layer;
    *member = asked_member;
    *why = w->log ? NULL : "connection refused";
    if (*why) return true;
    enum behaviour does = asked_member ? USUAL : behaviour;
    if (does == SLOW) ticks_ms += 60000;
    if (does == SILENT) {
        stopped = 1;
        return false;
    }
    if (does == REFUSES) {
        dsdn_answered_encode(&(struct dsdn_answered){.answer = DSDN_ANSWER_REFUSED}, response);
        memcpy(response + DSDN_WITNESS_ANSWER_LEN, "never\033", 7);
        *frame = (struct dsdn_view){response, DSDN_WITNESS_ANSWER_LEN + 6};
        return true;
    }
    assert_int_equal(input_open_copy(&input, w->log, &OPTIONS(.quiet = true), &error), DSDN_OK);
    dsdn_answered_encode(&(struct dsdn_answered){.answer = w->busy ? DSDN_ANSWER_WAITS : DSDN_ANSWER_BATCHES,
                                                 .next = input.source->count + (does == BOASTS)},
                         response);
    *frame = (struct dsdn_view){response, DSDN_WITNESS_ANSWER_LEN};
    if (w->busy)
        w->busy--;
    else
        frame->len += write_item(input.source, response + frame->len, sizeof response - frame->len);
    input_close(&input);
    return true;
}

static void one_good_member_is_enough(void **state)
{
    static const struct {
        struct witness first, second;
        bool skips_first;
    } rows[] = {
        {{"short", 0}, {"log", 0}, false}, {{"short", 0}, {"log", 299}, false}, {{NULL, 0}, {"log", 0}, true},
        {{"forged", 0}, {"log", 0}, true}, {{"altered", 0}, {"log", 0}, true},  {{"log", 1000}, {"log", 0}, true},
    };
    (void)state;
    make_log("short", (struct flaws){.missing = 5});
    make_log("forged", (struct flaws){.signature = 1 << 3});
    make_log("altered", (struct flaws){.body = 1 << 3});
    for (size_t i = 0; i < COUNT(rows); i++) {
        witnesses[0] = rows[i].first;
        witnesses[1] = rows[i].second;
        succeeds(audit_replay, FROM_BOTH);
        says(honest.roots[BATCHES - 1]);
        assert_int_equal(count_of(last.err, "skipping"), rows[i].skips_first);
        if (rows[i].skips_first) notes("127.0.0.1:1: ");
    }
}

static void without_any_member_the_log_is_not_taken_for_empty(void **state)
{
    (void)state;
    witnesses[0] = witnesses[1] = (struct witness){NULL, 0};
    fails(audit_replay, FROM_BOTH, DSDN_E_IO, "connection refused");
    struct audit_options limited = FROM_BOTH;
    limited.timeout = 5;
    fails(audit_replay, limited, DSDN_E_USAGE, "--timeout has no effect on a fallback layer");
    witnesses[0] = (struct witness){"log", 1000};
    fails(audit_replay, FROM_BOTH, DSDN_E_IO, "still busy after 300 requests");
}

static void a_bad_member_does_not_hold_up_the_reader(void **state)
{
    static const unsigned expected[] = {[USUAL] = BATCHES, [REFUSES] = 1, [BOASTS] = BATCHES + 1, [SLOW] = 2};
    (void)state;
    witnesses[0] = witnesses[1] = (struct witness){"log", 0};
    for (behaviour = USUAL; behaviour < SILENT; behaviour++) {
        requests[0] = 0;
        succeeds(audit_replay, FROM_BOTH);
        says(honest.roots[BATCHES - 1]);
        assert_int_equal(requests[0], expected[behaviour]);
        assert_int_equal(count_of(last.err, ": never"), behaviour == REFUSES);
        assert_null(strchr(last.err, '\033'));
    }
    fails(audit_replay, FROM_BOTH, DSDN_E_INTERRUPTED, "");
    behaviour = USUAL;
}

static void batches_before_a_false_one_are_kept(void **state)
{
    struct audit_options o = FROM_BOTH;
    (void)state;
    o.quiet = o.json = true;
    make_log("partly", (struct flaws){.signature = 1 << 3});
    witnesses[0] = witnesses[1] = (struct witness){"partly", 0};
    succeeds(audit_replay, o);
    has_number("last_seq", 2);
    assert_string_equal(last.err, "");
}

static void a_takeover_keeps_its_certificate(void **state)
{
    const struct audit_options quiet = OPTIONS(.quiet = true);
    struct audit_options o = FROM_BOTH;
    struct input input;
    (void)state;
    succeeds(audit_export, ON(FIXTURE("takeover"), .output = "takeover"));
    assert_int_equal(input_open(&input, "takeover", &quiet, &last.error), DSDN_OK);
    const uint64_t cnt = input.source->count;
    o.genesis = "takeover.json";
    o.verify = o.json = true;
    write_genesis(&input.genesis, o.genesis);
    input_close(&input);
    witnesses[0] = witnesses[1] = (struct witness){"takeover", 0};
    succeeds(audit_replay, o);
    has_number("last_seq", cnt - 1);
}

int test_fallback_sources(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_good_member_is_enough),
        cmocka_unit_test(a_bad_member_does_not_hold_up_the_reader),
        cmocka_unit_test(batches_before_a_false_one_are_kept),
        cmocka_unit_test(a_takeover_keeps_its_certificate),
        cmocka_unit_test(without_any_member_the_log_is_not_taken_for_empty),
    };
    return cmocka_run_group_tests_name("fallback sources", tests, rig_open, rig_close);
}

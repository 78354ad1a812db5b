/* link: --wrap=submission_start --wrap=submission_poll --wrap=submission_end --wrap=light_expect */
/* Every submission ends exactly once, and is recognized by its hash (services/host/tracker.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/dsdn.h"
#include "roles/tables.h"
#include "services/host/light.h"
#include "services/host/tracker.h"
#include "statemachine/system.h"

enum { EVENTS_LEN = 16, LEN = DSDN_BUNDLE_LEN + EVENTS_LEN, DEADLINE_MS = 100000 };

static const uint8_t author[32] = {7};
static struct dsdn_state state;
static struct tracker tracker;
static struct tracker_result last;
static enum submission_result response;
static struct dsdn_error why;
static uint32_t sent_cnt, ended_cnt;

int __wrap_submission_start(struct submission *s, struct coordinators *c, struct dsdn_view bundle, struct dsdn_error *error);
enum submission_result __wrap_submission_poll(struct submission *s);
void __wrap_submission_end(struct submission *s);

int __wrap_submission_start(struct submission *s, struct coordinators *c, struct dsdn_view bundle, struct dsdn_error *error)
{
    (void)c, (void)bundle, (void)error;
    s->call = (struct dsdn_http_call *)s;
    sent_cnt++;
    return DSDN_OK;
}

enum submission_result __wrap_submission_poll(struct submission *s)
{
    s->error = why;
    return response;
}

void __wrap_submission_end(struct submission *s)
{
    s->call = NULL;
}

__typeof__(light_expect) __wrap_light_expect;
int __wrap_light_expect(const struct follower *f, const struct dsdn_bundle *bundle, uint64_t deadline_ms,
                        struct dsdn_error *error)
{
    (void)f, (void)bundle, (void)deadline_ms, (void)error;
    return DSDN_OK;
}

static void on_ended(void *self, const struct tracker_result *result)
{
    (void)self;
    last = *result;
    ended_cnt++;
}

static int set_up(void **unused)
{
    const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];
    (void)unused;
    dsdn_fail(&why, DSDN_E_AUTHORITY, "the response");
    tracker = (struct tracker){.ended = on_ended};
    response = SUBMISSION_ACCEPTED;
    sent_cnt = ended_cnt = 0;
    return dsdn_state_init(&state, descs, dsdn_catalogue_tables(&dsdn_catalogue, descs), 1, 4, NULL);
}

static int tear_down(void **unused)
{
    (void)unused;
    tracker_clear(&tracker);
    dsdn_state_free(&state);
    return 0;
}

/* Two events. */
static void make_bundle(uint8_t bytes[LEN], uint8_t kind, uint64_t nonce, uint8_t content)
{
    memset(bytes, 0, LEN);
    bytes[0] = kind;
    bytes[DSDN_BUNDLE_AT_SCHEME] = DSDN_SCHEME_ED25519;
    memcpy(bytes + DSDN_BUNDLE_AT_AUTHOR, author, 32);
    dsdn_store64(bytes + DSDN_BUNDLE_AT_NONCE, nonce);
    bytes[DSDN_BUNDLE_AT_EVENT_COUNT] = 2;
    bytes[DSDN_BUNDLE_AT_EVENTS_LEN] = EVENTS_LEN;
    bytes[LEN - 1] = content;
}

static int submit(uint64_t nonce, uint8_t content)
{
    uint8_t bytes[LEN];
    make_bundle(bytes, DSDN_BUNDLE_POOL, nonce, content);
    return tracker_submit(&tracker, (struct dsdn_view){bytes, LEN}, DEADLINE_MS, &last, NULL);
}

static void apply(uint8_t kind, uint64_t nonce, uint8_t content, dsdn_outcome first, dsdn_outcome second)
{
    uint8_t bytes[LEN];
    const uint8_t *at = bytes;
    dsdn_outcome outcomes[] = {DSDN_OUTCOME_LIMIT, first, second}; /* the first belongs to another bundle */
    struct dsdn_prepared_bundle b = {.first_op = 1, .op_cnt = 2};
    make_bundle(bytes, kind, nonce, content);
    assert_int_equal(dsdn_bundle_next(bytes, &at, bytes + LEN, &b.bundle, NULL), 0);
    tracker_applied(&tracker, &(struct dsdn_prepared){.bundles = &b, .bundle_cnt = 1, .outcomes = outcomes, .op_cnt = 3});
}

static void spend(uint64_t highest, uint64_t window)
{
    uint32_t row = dsdn_sys_nonce_find(&state, author);
    struct dsdn_sys_row_nonce *n = dsdn_sys_nonce_edit(&state, row == DSDN_NO_ROW ? dsdn_sys_nonce_insert(&state, author) : row);
    n->highest = highest;
    n->window = window;
}

static void turn(uint64_t now_ms)
{
    assert_int_equal(tracker_turn(&tracker, &state, now_ms, NULL), 0);
}

/* Nothing that happens later ends it again. */
static void has_ended_as(enum tracker_end end)
{
    assert_int_equal(ended_cnt, 1);
    apply(DSDN_BUNDLE_POOL, 1, 'a', DSDN_OUTCOME_OK, DSDN_OUTCOME_OK);
    spend(1000, 1);
    turn(DEADLINE_MS + 1);
    assert_int_equal(ended_cnt, 1);
    assert_int_equal(last.end, end);
    assert_true((last.error.code == 0) == (end == TRACKER_APPLIED));
}

static void applied_by_either_route_before_any_response(void **unused)
{
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    apply(DSDN_BUNDLE_DIRECT, 1, 'a', DSDN_OUTCOME_OK, DSDN_OUTCOME_OK);
    has_ended_as(TRACKER_APPLIED);
}

static void the_same_nonce_is_not_the_same_transaction(void **unused)
{
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    apply(DSDN_BUNDLE_POOL, 1, 'b', DSDN_OUTCOME_OK, DSDN_OUTCOME_OK);
    spend(1, 1);
    turn(0);
    has_ended_as(TRACKER_OVERTAKEN);
}

/* A user who is told "overtaken" would pay again. */
static void unknown_after_a_switch_to_the_log(void **unused)
{
    static struct follower follower;
    (void)unused;
    follower.light = (struct light *)&follower;
    tracker.follower = &follower;
    assert_int_equal(submit(1, 'a'), 0);
    follower.light = NULL;
    spend(1, 1);
    turn(0);
    has_ended_as(TRACKER_TIMED_OUT);
    assert_non_null(strstr(last.error.message, "it may have been applied"));
}

static void overtaken_within_one_batch(void **unused)
{
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    apply(DSDN_BUNDLE_POOL, 1, 'a', DSDN_OUTCOME_DUPLICATE, DSDN_OUTCOME_DUPLICATE);
    has_ended_as(TRACKER_OVERTAKEN);
}

static void a_higher_nonce_decides_nothing(void **unused)
{
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    spend(2, 1);
    turn(0);
    assert_int_equal(ended_cnt, 0);
    apply(DSDN_BUNDLE_POOL, 1, 'a', DSDN_OUTCOME_OK, DSDN_OUTCOME_LIMIT);
    assert_true(last.rejected_cnt == 1 && last.outcome == DSDN_OUTCOME_LIMIT);
    has_ended_as(TRACKER_REJECTED);
}

static void refused_by_the_coordinator(void **unused)
{
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    response = SUBMISSION_REFUSED;
    turn(0);
    assert_string_equal(last.error.message, "the response");
    has_ended_as(TRACKER_REJECTED);
}

static void an_unknown_author_is_retried_only_if_it_has_an_account(void **unused)
{
    static const uint8_t body[] = "{\"refused\":[{\"code\":\"AUTHOR_UNKNOWN\"}]}";
    const struct dsdn_http_answer answer = {.end = DSDN_HTTP_ANSWERED, .status = 403, .body = {body, sizeof body - 1}};
    (void)unused;
    response = submission_classify("http://127.0.0.1", &answer, &why);
    assert_int_equal(submit(1, 'a'), 0);
    turn(0);
    assert_int_equal(last.end, TRACKER_REJECTED);

    sent_cnt = ended_cnt = 0;
    (void)dsdn_account_insert(&state, author);
    assert_int_equal(submit(1, 'a'), 0);
    turn(0);
    turn(1000);
    assert_true(sent_cnt == 2 && ended_cnt == 0);
    apply(DSDN_BUNDLE_POOL, 1, 'a', DSDN_OUTCOME_OK, DSDN_OUTCOME_OK);
    has_ended_as(TRACKER_APPLIED);
}

static void sent_again_until_it_times_out(void **unused)
{
    static const struct {
        uint64_t now_ms;
        enum submission_result response;
        uint32_t sent_cnt;
    } steps[] = {{0, SUBMISSION_UNAVAILABLE, 1}, {999, SUBMISSION_PENDING, 1},   {1000, SUBMISSION_PENDING, 2},  {1000, SUBMISSION_ACCEPTED, 2},
                 {10999, SUBMISSION_PENDING, 2}, {11000, SUBMISSION_PENDING, 3}, {11000, SUBMISSION_ACCEPTED, 3},
                 {40999, SUBMISSION_PENDING, 3}, {41000, SUBMISSION_PENDING, 4}, {41000, SUBMISSION_REFUSED, 4}, {DEADLINE_MS, SUBMISSION_PENDING, 4}};
    (void)unused;
    assert_int_equal(submit(1, 'a'), 0);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        response = steps[i].response;
        turn(steps[i].now_ms);
        assert_int_equal(sent_cnt, steps[i].sent_cnt);
        assert_int_equal(ended_cnt, 0); /* the first coordinator may still publish it */
    }
    turn(DEADLINE_MS + 1);
    has_ended_as(TRACKER_TIMED_OUT);
}

/* A full pool may have evicted all of them. */
static void the_oldest_and_the_newest_are_sent_again(void **unused)
{
    (void)unused;
    response = SUBMISSION_ACCEPTED;
    for (uint64_t nonce = 1; nonce <= 3; nonce++) assert_int_equal(submit(nonce, 'a'), 0);
    turn(0);
    turn(30000);
    assert_int_equal(sent_cnt, 3 + 2);
}

static void only_unconfirmed_ones_are_limited(void **unused)
{
    (void)unused;
    for (uint64_t nonce = 1; nonce <= TRACKER_UNCONFIRMED_MAX; nonce++) assert_int_equal(submit(nonce, 'a'), 0);
    assert_int_equal(submit(99, 'a'), DSDN_E_AGAIN);
    turn(0);
    assert_int_equal(submit(99, 'a'), 0);
    turn(DEADLINE_MS + 1);
    assert_int_equal(ended_cnt, TRACKER_UNCONFIRMED_MAX + 1);
}

static void count_wait(void *cnt, const char *reason)
{
    assert_non_null(reason);
    ++*(int *)cnt;
}

static void a_busy_coordinator_is_retried_and_a_foreign_server_is_not(void **unused)
{
    static int waits;
    (void)unused;
    tracker.waits = count_wait, tracker.self = &waits;
    assert_int_equal(submit(1, 'a'), 0);
    response = SUBMISSION_BUSY;
    turn(0);
    turn(DEADLINE_MS);
    response = SUBMISSION_FOREIGN;
    turn(DEADLINE_MS);
    assert_true(waits == 1 && sent_cnt == 2);
    has_ended_as(TRACKER_REJECTED);
}

static void a_nonce_is_spent_when_it_leaves_the_window(void **unused)
{
    (void)unused;
    for (uint64_t highest = 64; highest <= 66; highest++) {
        spend(highest, 0);
        assert_int_equal(tracker_nonce_spent(&state, &(struct dsdn_bundle){.author = author, .nonce = 1}),
                         highest > 64);
    }
}

static void one_duplicate_event_is_a_rejection(void **unused)
{
    uint8_t bytes[LEN + 1] = {0};
    (void)unused;
    make_bundle(bytes, DSDN_BUNDLE_POOL, 1, 'a');
    assert_int_equal(
        tracker_submit(&tracker, (struct dsdn_view){bytes, sizeof bytes}, DEADLINE_MS, &last, NULL),
        DSDN_E_MALFORMED);
    assert_int_equal(submit(1, 'a'), 0);
    apply(DSDN_BUNDLE_POOL, 1, 'a', DSDN_OUTCOME_DUPLICATE, DSDN_OUTCOME_OK);
    has_ended_as(TRACKER_REJECTED);
}

/* Offers a fee that differs each time, and deletes an object.  Returns whether it was sent; the log then answers with `outcome`. */
static bool pays_for_deletion(uint8_t object, uint64_t now_ms, dsdn_outcome outcome)
{
    static uint64_t nonce;
    const uint32_t events[] = {dsdn_EVENT_fee_offered, dsdn_EVENT_delete_requested}, sent_before = sent_cnt;
    const void *fields[] = {&(struct dsdn_ev_fee_offered){.price = ++nonce},
                            &(struct dsdn_ev_delete_requested){.target = (uint8_t[32]){object}}};
    uint8_t bytes[LEN + 200], *end = bytes + DSDN_BUNDLE_LEN;
    make_bundle(bytes, DSDN_BUNDLE_POOL, nonce, 0);
    for (uint32_t i = 0, len; i < 2; i++, end += 4 + len) {
        assert_int_equal(dsdn_event_encode(&dsdn_event_table.events[events[i]], 1, fields[i], end + 4, 100, &len, NULL), 0);
        dsdn_store32(end, dsdn_event_table.events[events[i]].type | 1u << 16 | len << 24);
    }
    bytes[DSDN_BUNDLE_AT_EVENTS_LEN] = (uint8_t)(end - bytes - DSDN_BUNDLE_LEN);
    assert_int_equal(tracker_submit(&tracker, (struct dsdn_view){bytes, (size_t)(end - bytes)}, UINT64_MAX, &last, NULL), 0);
    turn(now_ms);
    if (sent_cnt == sent_before) return false;
    struct dsdn_prepared_bundle b = {.op_cnt = 2};
    assert_int_equal(dsdn_bundle_next(bytes, &(const uint8_t *){bytes}, end, &b.bundle, NULL), 0);
    tracker_applied(&tracker, &(struct dsdn_prepared){.bundles = &b, .bundle_cnt = 1, .outcomes = (dsdn_outcome[]){0, outcome}});
    if (outcome != DSDN_OUTCOME_LIMIT) spend(nonce, 1);
    turn(now_ms);
    return true;
}

static void a_rejected_transaction_is_paid_for_again_only_after_a_change(void **unused)
{
    enum { PAUSE_MS = 600000, REJECTED = DSDN_OUTCOME_CONFLICT };
    (void)unused;
    dsdn_sys_head_insert(&state, "");
    struct dsdn_row_account *account = dsdn_account_edit(&state, dsdn_account_insert(&state, author));
    struct dsdn_row_object *object = dsdn_object_edit(&state, dsdn_object_insert(&state, (uint8_t[32]){1}));
    memcpy(object->owner, author, 32);
    account->balance = object->locked_ms = 100;
    assert_true(pays_for_deletion(1, 0, DSDN_OUTCOME_LIMIT)); /* it keeps its nonce, and costs nothing */
    assert_true(pays_for_deletion(1, 0, REJECTED) && pays_for_deletion(2, 0, REJECTED));
    account->balance--;
    assert_false(pays_for_deletion(2, 1, REJECTED) || pays_for_deletion(1, PAUSE_MS - 1, REJECTED));
    assert_true(last.end == TRACKER_REJECTED && !last.rejected_cnt && strstr(last.error.message, "CONFLICT"));
    assert_true(pays_for_deletion(1, PAUSE_MS, REJECTED));
    const uint64_t now_ms = 3 * PAUSE_MS - 1;
    assert_false(pays_for_deletion(1, now_ms, REJECTED));
    account->balance++;
    assert_true(pays_for_deletion(1, now_ms, REJECTED) && !pays_for_deletion(1, now_ms, REJECTED));
    object->locked_ms = 0;
    assert_true(pays_for_deletion(1, now_ms, REJECTED) && !pays_for_deletion(1, now_ms, REJECTED));
    dsdn_lease_insert(&state, author);
    assert_true(pays_for_deletion(1, now_ms, REJECTED) && !pays_for_deletion(1, now_ms, REJECTED));
    assert_true(pays_for_deletion(3, now_ms, DSDN_OUTCOME_OK) && pays_for_deletion(1, now_ms, REJECTED));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(applied_by_either_route_before_any_response, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_same_nonce_is_not_the_same_transaction, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unknown_after_a_switch_to_the_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(overtaken_within_one_batch, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_higher_nonce_decides_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(refused_by_the_coordinator, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unknown_author_is_retried_only_if_it_has_an_account, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sent_again_until_it_times_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_oldest_and_the_newest_are_sent_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_unconfirmed_ones_are_limited, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_busy_coordinator_is_retried_and_a_foreign_server_is_not, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_nonce_is_spent_when_it_leaves_the_window, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_rejected_transaction_is_paid_for_again_only_after_a_change, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_duplicate_event_is_a_rejection, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

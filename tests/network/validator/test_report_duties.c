/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_attestable --wrap=dsdn_outbox_put --wrap=workers_add
 * --wrap=host_listen --wrap=dsdn_request_address --wrap=dsdn_witness_answer --wrap=relay_take --wrap=dsdn_answer --wrap=dsdn_answer_error */
/* When a validator reports and leaves jail, what it tells its operator, and how it answers POST /witness. */
#include "tests/support/chain_util.h"

#include "roles/duty/queries.h"
#include "products/network/validator/private.h"
#include "sinks/validator/report.h"
#include "tests/support/fail_call.h"

enum { WINDOW_MS = 900000, MINUTE_MS = 60000, ATTESTED = 1000, MIB = 1 << 20 };

static struct chain chain;
static struct validator validator;
static struct validator_options options;
static uint64_t now_ms;
static struct work_item *price_job;

static struct {
    unsigned cnt;
    struct dsdn_duty duty;
    struct dsdn_ev_validator_reported report;
} offered;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return T0;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(bool, dsdn_follow_attestable, (const struct dsdn_follow *f, uint64_t *sequence, uint8_t root[32]))
{
    (void)f;
    *sequence = ATTESTED;
    memset(root, 7, 32);
    return true;
}

INSTEAD(bool, dsdn_outbox_put, (struct dsdn_outbox * o, const struct dsdn_duty *duty, const void *fields))
{
    (void)o;
    offered.cnt++;
    offered.duty = *duty;
    if (duty->event == dsdn_EVENT_unjail_requested) {
        assert_int_equal(((const struct dsdn_ev_unjail_requested *)fields)->max_fee.units, 0);
        return true;
    }
    offered.report = *(const struct dsdn_ev_validator_reported *)fields;
    assert_true(offered.report.sequence == ATTESTED && offered.report.root[31] == 7);
    return true;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    (void)w, (void)kind;
    assert_null(price_job);
    price_job = item;
}

/* ALICE, BOB and CAROL are validators; this one is ALICE. */
static int begin(void **state)
{
    struct dsdn_sign_key keys[3];
    struct dsdn_rec_validator_entry entries[3];
    (void)state;
    for (int i = 0; i < 3; i++) {
        keys[i] = key_of((uint8_t)(ALICE + i));
        entries[i] = (struct dsdn_rec_validator_entry){.id = keys[i].public_key, .stake = {0, 50000 * TOKEN}};
    }
    chain_open(&chain, &(struct chain_options){.version = 4, .parameters = {{"duty_ms", WINDOW_MS}}, .validator_cnt = 3, .validators = entries});
    memset(&validator, 0, sizeof validator);
    validator.host = &validator.own;
    memset(&offered, 0, sizeof offered);
    options = (struct validator_options){.electricity = 5001, .storage = 5002, .bandwidth = 5003};
    validator.options = &options;
    validator.key = keys[0];
    validator.prices.host = &validator.own;
    price_job = NULL;
    now_ms = 1000;
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_buffer_free(&validator.answer);
    chain_close(&chain);
    return 0;
}

static struct dsdn_row_standing *standing(int person)
{
    struct dsdn_state *s = chain_state(&chain);
    uint32_t row = dsdn_standing_find(s, key_bytes(&chain, person));
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_standing], 1, NULL), 0);
    return dsdn_standing_edit(s, row == DSDN_NO_ROW ? dsdn_standing_insert(s, key_bytes(&chain, person)) : row);
}

/* ---- reports ---- */

/* The genesis is in the window that ends at 2 * WINDOW_MS. */
static void a_report_is_forced_after_a_third_of_its_window(void **state)
{
    static const uint64_t cases[][3] = {/* time of Celestia's block, end of the window, patience with the sequencer */
                                        {0, 1800000, 200000},       {1139999, 1800000, 60001}, {1140001, 1800000, 60000},
                                        {1560000, 1800000, 60000}, {1760000, 1800000, 10000}, {1780000, 1800000, 10000},
                                        {1786000, 1800000, 7000},  {1798000, 1800000, 5000}};
    struct dsdn_report_due due;
    (void)state;
    chain_set(&chain, "clock_step_ms", 10 * WINDOW_MS);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(dsdn_report_due(chain_state(&chain), key_bytes(&chain, ALICE), cases[i][0], &due));
        assert_true(due.window_end == cases[i][1] && due.duty.subject == due.window_end && due.duty.urgent);
        assert_int_equal(due.duty.force_after_ms, cases[i][2]);
        assert_int_equal(due.passed_ms + due.left_ms, WINDOW_MS);
    }
    assert_false(dsdn_report_due(chain_state(&chain), key_bytes(&chain, ALICE), 1798001, &due));
    standing(ALICE)->window_end = 1800000;
    assert_false(dsdn_report_due(chain_state(&chain), key_bytes(&chain, ALICE), 1798000, &due));
    assert_true(dsdn_report_due(chain_state(&chain), key_bytes(&chain, ALICE), 1800000, &due) && due.window_end == 2700000);
    assert_false(dsdn_report_due(chain_state(&chain), key_bytes(&chain, DAVE), 0, &due));
    chain_set(&chain, "duty_ms", 0);
    assert_false(dsdn_report_due(chain_state(&chain), key_bytes(&chain, BOB), 0, &due));
}

static bool reports_at(uint64_t ms)
{
    unsigned before = offered.cnt;
    now_ms = ms;
    validator_report(&validator, chain_state(&chain));
    return offered.cnt > before;
}

static void sources_answer(uint64_t price)
{
    struct work_item *job = price_job;
    assert_non_null(job);
    price_job = NULL;
    validator.prices.next.quotes[1] = (struct dsdn_quote){price, T0};
    job->done(job);
}

static void a_report_has_the_price_and_the_costs(void **state)
{
    const struct dsdn_ev_validator_reported *e = &offered.report;
    (void)state;
    validator.prices.cnt = 2;
    assert_false(reports_at(1000));
    sources_answer(42);
    assert_true(reports_at(1001) && reports_at(500000) && !price_job); /* the sources are asked once in a window */
    assert_true(e->window_end == 1800000 && e->version == dsdn_catalogue.version && e->price == 42 && e->sources == 2);
    assert_true(e->electricity == 5001 && e->storage == 5002 && e->bandwidth == 5003);
    assert_int_equal(validator.reports.made, 2);
}

static void a_report_does_not_wait_long_for_prices(void **state)
{
    static const uint64_t cases[][4] = {/* duty_ms, time of the block, timeout of the sources, longest wait */
                                        {900000, T0, 10000, 20000}, {900000, 1790000, 10000, 5000}, {30000, 1020000, 5000, 10000},
                                        {5000, T0, 1000, 2000}};
    (void)state;
    chain_set(&chain, "clock_step_ms", 10 * WINDOW_MS);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        chain_set(&chain, "duty_ms", (int64_t)cases[i][0]);
        validator.own.log.newest.time_ms = cases[i][1];
        validator.prices = (struct prices){.host = &validator.own, .cnt = 1};
        validator.reports.priced_window = 0;
        price_job = NULL;
        assert_false(reports_at(1000) || reports_at(1000 + cases[i][3] - 1));
        assert_int_equal(validator.prices.timeout_ms, cases[i][2]);
        assert_true(reports_at(1000 + cases[i][3]) && !offered.report.price);
    }
}

static void a_price_from_this_window_is_not_asked_again(void **state)
{
    (void)state;
    validator.prices.cnt = 2;
    prices_ask(&validator.prices, 5000, 1000, 1000);
    prices_ask(&validator.prices, 0, 1000, 9000); /* a round is running */
    sources_answer(42);
    prices_ask(&validator.prices, 5000, 1000, 5999);
    assert_true(reports_at(100999) && offered.report.price == 42); /* 100 s of the window have passed */
    validator.reports.priced_window = 0;
    assert_false(reports_at(101000));
    validator.prices.cancelled = true;
    sources_answer(43);
    assert_true(reports_at(101000) && offered.report.price == 42);
}

/* ---- warnings and jail ---- */

static void expect_warnings(const char *part)
{
    struct dsdn_text t;
    validator_watch_reports(&validator, chain_state(&chain));
    dsdn_text_init(&t, 4096, 0);
    dsdn_text_open(&t, '{');
    validator_write_warnings(&validator, &t);
    dsdn_text_close(&t, '}');
    if (!strstr(t.bytes, part)) fail_msg("no %s in %s", part, t.bytes);
    dsdn_text_free(&t);
}

static void a_missed_window_and_other_roots_are_warnings(void **state)
{
    (void)state;
    expect_warnings("{}");
    standing(ALICE)->misses = 0x6;
    standing(BOB)->sequence = ATTESTED;
    memset(standing(BOB)->root, 7, 32);
    standing(CAROL)->sequence = 2 * ATTESTED;
    expect_warnings("{}");
    standing(ALICE)->misses = 0xd;
    expect_warnings("{\"warnings\":[\"this validator missed the latest reporting window, and 3 of the last 64\"]}");
    standing(CAROL)->sequence = ATTESTED;
    expect_warnings("last 64\",\"the state root after batch 1000 differs");
    standing(BOB)->root[31] = 8;
    expect_warnings("(validators that differ: 2)\"]}");
    standing(ALICE)->misses <<= 1;
    standing(BOB)->sequence = standing(CAROL)->sequence = 0;
    expect_warnings("{}");
    assert_false(dsdn_report_contradicts(chain_state(&chain), key_bytes(&chain, BOB), &(struct dsdn_declared){.sequence = 0}));
}

/* An empty reason: it is ready. */
static void expect_jail(const char *reason, bool asks_to_leave)
{
    struct health h = {.code = NULL};
    offered.cnt = 0;
    assert_int_equal(validator_jail_health(&validator, &h), *reason != 0);
    if (*reason && (strcmp(h.code, "JAILED") != 0 || !strstr(h.message, reason))) fail_msg("%s: %s", h.code, h.message);
    validator_unjail(&validator, chain_state(&chain));
    assert_int_equal(offered.cnt, asks_to_leave);
}

static void a_validator_leaves_jail_unless_that_risks_its_key(void **state)
{
    (void)state;
    expect_jail("", false);
    standing(ALICE)->misses = 1;
    expect_jail("", false);
    standing(ALICE)->jailed_until = T0 + MINUTE_MS + 1;
    expect_jail("for 2 more minutes,", false);
    standing(ALICE)->jailed_until = T0 + MINUTE_MS;
    expect_jail("for 1 more minute,", false);
    standing(ALICE)->jailed_until = T0 + 1;
    expect_jail("for 1 more minute,", false);
    standing(ALICE)->jailed_until = T0;
    expect_jail("time in jail is over", true);
    assert_true(offered.duty.urgent && offered.duty.subject == T0 && offered.duty.force_after_ms == DSDN_DUTY_FORCE_MS);
    chain_set(&chain, "fault_window_ms", 1000);
    standing(ALICE)->earlier_offence_ms = T0 - 1000;
    expect_jail("for the second time", false);
    standing(ALICE)->earlier_offence_ms--;
    expect_jail("time in jail is over", true);
    standing(ALICE)->jailed_until = 0;
    standing(ALICE)->closed = true;
    expect_jail("closed for good", false);

    validator.key = chain.keys[DAVE]; /* its stake fell below the minimum */
    standing(DAVE)->jailed_until = T0;
    expect_jail("", false);
}

/* ---- POST /witness ---- */

static struct {
    const struct dsdn_route *route;
    uint8_t client;
    size_t answer_len; /* of the witness */
    enum dsdn_witness_answer relayed;
    unsigned status;
} http;

INSTEAD(int, host_listen, (struct host * host, const char *option, const char *address, const struct dsdn_route *routes, bool proxy, ERROR))
{
    (void)host, (void)option, (void)address, (void)proxy, (void)why;
    for (http.route = routes; strcmp(http.route->path, "/witness") != 0;) http.route++;
    return DSDN_OK;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t address[16]))
{
    (void)r;
    memcpy(address, (const uint8_t[16]){[10] = 0xff, 0xff, 192, 0, 2, http.client}, 16);
}

/* Nobody reads the bytes of a long answer. */
INSTEAD(int, dsdn_witness_answer,
        (struct dsdn_witness * w, uint64_t from, const uint8_t *frame, size_t len, uint64_t time_ms, struct dsdn_buffer *answer, ERROR))
{
    (void)w, (void)from, (void)frame, (void)len, (void)time_ms;
    answer->len = http.answer_len;
    return call_fails("dsdn_witness_answer", why);
}

INSTEAD(enum dsdn_witness_answer, relay_take,
        (struct relay * r, const struct dsdn_state *s, struct dsdn_view bundle, uint64_t time_ms, uint64_t ticks_ms, ERROR))
{
    (void)r, (void)s;
    assert_true(bundle.len == 1 && time_ms == T0 && ticks_ms == now_ms);
    if (http.relayed != DSDN_ANSWER_KEPT) dsdn_fail(why, DSDN_E_AUTHORITY, "only duties");
    return http.relayed;
}

INSTEAD(void, dsdn_answer, (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    (void)r, (void)type, (void)bytes;
    assert_int_equal(len, http.answer_len);
    http.status = status;
}

INSTEAD(void, dsdn_answer_error, (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)r, (void)code, (void)message;
    http.status = status;
}

static unsigned ask(struct dsdn_request *r, uint8_t client, size_t answer_len)
{
    *r = (struct dsdn_request){.body = (uint8_t[1]){0}, .body_len = 1};
    http.client = client;
    http.answer_len = answer_len;
    http.route->answer(&validator, r);
    return http.status;
}

static void slow_readers_share_32_mib(void **state)
{
    struct dsdn_request held[3], r;
    (void)state;
    assert_int_equal(validator_listen(&validator, NULL), 0);
    assert_int_equal(ask(&held[0], 1, 12 * MIB), 200);
    assert_int_equal(ask(&r, 1, 4 * MIB + 1), 503); /* it would have more than is left for the others */
    assert_int_equal(ask(&held[1], 1, 4 * MIB), 200);
    assert_int_equal(ask(&r, 2, 16 * MIB + 1), 503);
    assert_int_equal(ask(&held[2], 2, 16 * MIB), 200);
    assert_int_equal(ask(&r, 3, 4097), 503);
    assert_true(ask(&r, 3, 4096) == 200 && !r.gone);
    held[1].gone(&held[1]);
    assert_int_equal(ask(&held[1], 3, 4 * MIB), 200);
    for (int i = 0; i < 3; i++) held[i].gone(&held[i]);
    assert_true(!validator.lent && !validator.loans);
}

static void a_witness_that_has_failed_signs_no_more(void **state)
{
    struct dsdn_request r;
    (void)state;
    assert_int_equal(validator_listen(&validator, NULL), 0);
    fail_call(1, DSDN_E_IO);
    assert_int_equal(ask(&r, 1, 64), 503);
    assert_int_equal(ask(&r, 1, 64), 503);
    assert_int_equal(validator.failed.code, DSDN_E_IO);
}

static int ask_to_relay(uint8_t genesis)
{
    uint8_t frame[DSDN_WITNESS_ASK_LEN + 1] = {0};
    dsdn_asked_encode(&(struct dsdn_asked){.ask = DSDN_ASK_RELAY, .genesis = {genesis}}, frame);
    return validator_answer(&validator, 0, (struct dsdn_view){frame, sizeof frame}, NULL);
}

static void expect_relay(enum dsdn_witness_answer answer, const char *reason)
{
    struct dsdn_answered a;
    assert_int_equal(ask_to_relay(0), 0);
    assert_int_equal(dsdn_answered_decode(validator.answer.bytes, validator.answer.len, &a, NULL), 0);
    assert_true(a.answer == answer && a.next == 5 && a.height == 6 && dsdn_equal32(a.witness, validator.key.public_key));
    assert_int_equal(validator.answer.len, DSDN_WITNESS_ANSWER_LEN + strlen(reason));
    assert_memory_equal(validator.answer.bytes + DSDN_WITNESS_ANSWER_LEN, reason, strlen(reason));
}

static void a_relay_says_when_it_cannot_help(void **state)
{
    (void)state;
    validator.own.log = (struct dsdn_follow_status){.next = 5, .complete = 6};
    http.relayed = DSDN_ANSWER_KEPT;
    expect_relay(DSDN_ANSWER_WAITS, "this validator is not following the log at the moment");
    validator.own.has_state = true;
    expect_relay(DSDN_ANSWER_KEPT, "");
    validator.own.post.primary.on = true;
    expect_relay(DSDN_ANSWER_WAITS, "this validator's last attempt to post to Celestia failed");
    http.relayed = DSDN_ANSWER_REFUSED;
    expect_relay(DSDN_ANSWER_REFUSED, "only duties");
    validator.own.phase = HOST_STALLED;
    expect_relay(DSDN_ANSWER_WAITS, "this validator is not following the log at the moment");
    http.answer_len = 1;
    assert_true(!ask_to_relay(1) && validator.answer.len == 1); /* the witness refuses another network */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(a_report_is_forced_after_a_third_of_its_window),
                                       TEST(a_report_has_the_price_and_the_costs),
                                       TEST(a_report_does_not_wait_long_for_prices),
                                       TEST(a_price_from_this_window_is_not_asked_again),
                                       TEST(a_missed_window_and_other_roots_are_warnings),
                                       TEST(a_validator_leaves_jail_unless_that_risks_its_key),
                                       TEST(slow_readers_share_32_mib),
                                       TEST(a_witness_that_has_failed_signs_no_more),
                                       TEST(a_relay_says_when_it_cannot_help)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

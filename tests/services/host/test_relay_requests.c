/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=follower_away --wrap=layer_ask
   --wrap=layer_next --wrap=dsdn_submitter_free_to_post --wrap=dsdn_bundle_next */
/* When a node asks validators to relay a transaction, and what it reports.  No request leaves the process. */
#include "tests/support/chain_util.h"
#include "tests/support/host_says.h"

#include "services/host/relays.h"

static struct chain chain;
static struct host host;
static struct host_options options;
static struct relays relays;
static uint8_t transaction[32] = {77}; /* also its author */

static struct {
    char asked[32];               /* a digit for each request */
    uint32_t member, unreachable; /* asked last; a bit for each */
    const char *answers;          /* k: kept; r: refused; g: garbage; t: timeout */
    bool away, posting;
} mock;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(bool, follower_away, (const struct follower *f))
{
    (void)f;
    return mock.away;
}

INSTEAD(bool, dsdn_submitter_free_to_post, (const struct dsdn_submitter *s))
{
    (void)s;
    return !mock.posting;
}

INSTEAD(int, dsdn_bundle_next,
        (const uint8_t *base, const uint8_t **at, const uint8_t *end, struct dsdn_bundle *b,
         struct dsdn_error *why))
{
    if (base != transaction) return __real_dsdn_bundle_next(base, at, end, b, why);
    *b = (struct dsdn_bundle){.author = transaction, .nonce = 5};
    return DSDN_OK;
}

INSTEAD(int, layer_ask,
        (struct layer *l, uint32_t member, struct dsdn_view head, struct dsdn_view body, uint32_t timeout_ms,
         struct dsdn_error *why))
{
    struct dsdn_asked asked;
    (void)l;
    assert_int_equal(dsdn_asked_decode(head.bytes, head.len, &asked, NULL), 0);
    assert_true(asked.ask == DSDN_ASK_RELAY && asked.genesis[31] == 3 && timeout_ms == 10000);
    assert_true(body.bytes == transaction && body.len == sizeof transaction);
    mock.member = member;
    mock.asked[strlen(mock.asked)] = (char)('0' + member);
    return mock.unreachable >> member & 1 ? dsdn_fail(why, DSDN_E_IO, "unreachable") : DSDN_OK;
}

INSTEAD(bool, layer_next, (struct layer *l, uint32_t *member, struct dsdn_view *frame, const char **why))
{
    static uint8_t bytes[DSDN_WITNESS_ANSWER_LEN];
    (void)l;
    if (!*mock.answers) return false;
    char answer = *mock.answers++;
    dsdn_answered_encode(
        &(struct dsdn_answered){.answer = answer == 'r' ? DSDN_ANSWER_REFUSED : DSDN_ANSWER_KEPT}, bytes);
    *member = mock.member;
    *frame = (struct dsdn_view){bytes, answer == 'g' ? 1 : sizeof bytes};
    *why = answer == 't' ? "timeout" : NULL;
    return true;
}

static int set_up(void **unused)
{
    (void)unused;
    chain_open(&chain, NULL);
    memset(&mock, 0, sizeof mock);
    memset(&relays, 0, sizeof relays);
    ticks_ms = 1000000;
    options.fallback = "quorum:127.0.0.1:11,127.0.0.1:1,127.0.0.1:3";
    host.options = &options;
    host.lines = *noted_lines();
    host.follower.genesis.hash[31] = 3;
    host.post = (struct post){.bundle = transaction,
                              .len = sizeof transaction,
                              .forced_ms = ticks_ms - 30001,
                              .follower = &host.follower};
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    relays_close(&relays);
    chain_close(&chain);
    return 0;
}

/* The node repeats its transaction.  Returns who was asked. */
static const char *repeat(const char *answers)
{
    memset(mock.asked, 0, sizeof mock.asked);
    mock.answers = answers;
    relays_ask(&relays, &host, ticks_ms);
    relays_step(&relays, &host, ticks_ms);
    return mock.asked;
}

static void validators_are_asked_only_while_it_can_help(void **unused)
{
    (void)unused;
    ticks_ms--;
    assert_string_equal(repeat(""), "");
    ticks_ms++;
    mock.away = true;
    assert_string_equal(repeat(""), "");
    mock.away = false;
    assert_string_equal(repeat(""), "0");
    assert_string_equal(repeat(""), "");
    host.post.landed = true;
    assert_string_equal(repeat("r"), "");
}

static void validators_take_turns_and_failures_are_passed_over(void **unused)
{
    (void)unused;
    assert_string_equal(repeat("k"), "0");
    assert_string_equal(repeat("rgk"), "120");
    mock.unreachable = 1 << 1;
    assert_string_equal(repeat("tk"), "120");
    assert_true(relays.taken == 3 && relays.relying.on && !relays.blocked.on);
    options.fallback = "quorum:127.0.0.1:4,127.0.0.1:5,127.0.0.1:6";
    assert_string_equal(repeat("rt"), "120");
    assert_has(relays.blocked.message,
               "(--post-budget is used up), and no validator relays it (127.0.0.1:4: timeout)");
    host.post.landed = true;
    repeat("");
    assert_false(relays.relying.on || relays.blocked.on || relays.failures);
}

static void a_promise_counts_for_five_minutes_after_every_turn(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)unused;
    ticks_ms = host.post.forced_ms + 300000 + 60000;
    repeat("k");
    assert_false(relays.blocked.on);
    ticks_ms++;
    repeat("k");
    assert_has(relays.blocked.message, "accepted, but not posted");

    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_nonce], 1, NULL), 0);
    uint32_t row = dsdn_sys_nonce_insert(s, transaction);
    for (uint64_t nonce = 4; nonce <= 5; nonce++) {
        dsdn_sys_nonce_edit(s, row)->highest = nonce;
        relays_step(&relays, &host, ticks_ms);
        assert_int_equal(relays.blocked.on, nonce < 5);
    }
}

static void nothing_is_reported_while_the_node_may_still_post(void **unused)
{
    (void)unused;
    for (int reason = 0; reason < 3; reason++) {
        mock.posting = reason == 0;
        host.post.charged = reason == 1;
        host.post.follower = reason == 2 ? NULL : &host.follower;
        repeat("k");
        repeat("rrr");
        assert_false(relays.relying.on || relays.blocked.on);
    }
    options.fallback = NULL;
    host.post.primary = (struct dsdn_trouble){.on = true, .message = "no funds"};
    assert_string_equal(repeat(""), "");
    assert_has(relays.blocked.message, "(no funds), and no validator relays it (none is known)");
    assert_has(relays.blocked.advice, "fund the Celestia account");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(validators_are_asked_only_while_it_can_help),
                                       TEST(validators_take_turns_and_failures_are_passed_over),
                                       TEST(a_promise_counts_for_five_minutes_after_every_turn),
                                       TEST(nothing_is_reported_while_the_node_may_still_post)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

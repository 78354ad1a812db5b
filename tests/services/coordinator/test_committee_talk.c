/* link: --wrap=dsdn_follow_engine --wrap=dsdn_members_of --wrap=roster_address --wrap=peers_ask --wrap=pin_ask --wrap=dsdn_carry_cancel
 * --wrap=clock_ticks */
/* How a member passes transactions on to the others.  Member i has the key {i}; this one is member 1. */
#include "tests/support/chain_util.h"

#include "services/coordinator/committee_private.h"
#include "sinks/transfer/pin.h"
#include "tests/support/fail_call.h"

enum { MESSAGE_MAX = 65536, WAITING_MAX = 4 << 20, BEAT_MS = 2000, LATE_MS = 5000, NOW = 100000 };

static struct chain chain;
static struct coordinator c;
static struct committee m;
static bool next_is_known;
static struct dsdn_buffer shared, received[5];
static size_t messages[5], largest, cancelled;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return NOW;
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

/* Members 1, 2 and 3, and then 1, 3 and 4. */
INSTEAD(bool, dsdn_members_of, (const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *members))
{
    uint8_t next = epoch != dsdn_head(s)->authority_epoch;
    *members = (struct dsdn_members){.epoch = epoch, .cnt = 3, .list = {{.key = {1}, .id = 1}, {.key = {2 + next}, .id = 2}, {.key = {3 + next}, .id = 3}}};
    return !next || next_is_known;
}

INSTEAD(const char *, roster_address, (const struct roster *r, const uint8_t key[32]))
{
    (void)r, (void)key;
    return "member";
}

INSTEAD(void, peers_ask, (struct committee * committee, uint64_t now_ms))
{
    (void)committee, (void)now_ms;
}

INSTEAD(void, dsdn_carry_cancel, (struct dsdn_carry * carrier, uint64_t tag))
{
    (void)carrier, (void)tag;
    cancelled++;
}

INSTEAD(int, pin_ask,
        (struct dsdn_carry * carrier, const char *address, const uint8_t key[32], const struct pin *pin, uint64_t tag, struct dsdn_view head,
         struct dsdn_view body, ERROR))
{
    (void)carrier, (void)address, (void)pin, (void)tag, (void)head;
    messages[*key]++;
    if (body.len > largest) largest = body.len;
    return body.len ? dsdn_buffer_add(&received[*key], body.bytes, body.len, why) : DSDN_OK;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    memset(&m, 0, sizeof m);
    memset(messages, 0, sizeof messages);
    m.c = &c;
    m.key.public_key[0] = 1;
    largest = cancelled = shared.len = next_is_known = 0;
    for (size_t i = 0; i < 5; i++) received[i].len = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    dsdn_buffer_free(&m.bundles);
    dsdn_buffer_free(&m.message);
    chain_close(&chain);
    return 0;
}

static void share(size_t len)
{
    static uint8_t bundle[2 * MESSAGE_MAX], number;
    memset(bundle, ++number, len);
    dsdn_store32(bundle + DSDN_BUNDLE_AT_EVENTS_LEN, (uint32_t)(len - DSDN_BUNDLE_LEN));
    committee_share(&m, bundle, len);
    assert_int_equal(dsdn_buffer_add(&shared, bundle, len, NULL), 0);
}

static void expect_all(int member, size_t cnt)
{
    assert_int_equal(messages[member], cnt);
    assert_int_equal(received[member].len, shared.len);
    assert_true(memcmp(received[member].bytes, shared.bytes, shared.len) == 0);
}

static void a_backlog_arrives_whole_and_in_order(void **state)
{
    (void)state;
    share(1000), share(MESSAGE_MAX - 1000), share(300), share(MESSAGE_MAX - 299), share(500);
    for (int i = 0; i < 5; i++) committee_tell(&m, NOW);
    assert_int_equal(largest, MESSAGE_MAX);
    share(MESSAGE_MAX + 1);
    committee_tell(&m, NOW);
    expect_all(2, 5);
    expect_all(3, 5);
    assert_true(!messages[1] && !messages[4]);
}

static void the_next_committee_hears_everything_once(void **state)
{
    (void)state;
    next_is_known = true;
    share(1000);
    committee_tell(&m, NOW);
    for (int member = 2; member <= 4; member++) expect_all(member, 1);
}

static void the_backlog_is_limited(void **state)
{
    (void)state;
    for (int i = 0; i <= WAITING_MAX / MESSAGE_MAX; i++) share(MESSAGE_MAX);
    assert_int_equal(m.bundles.len, WAITING_MAX);
}

static void an_idle_member_gives_signs_of_life(void **state)
{
    (void)state;
    committee_tell(&m, NOW);
    committee_tell(&m, NOW + BEAT_MS - 1);
    assert_int_equal(messages[2], 1);
    committee_tell(&m, NOW + BEAT_MS);
    assert_int_equal(messages[2], 2);
    committee_give_up_late(&m, NOW + LATE_MS - 1);
    assert_int_equal(cancelled, 0);
    for (int i = 0; i < 2; i++) committee_give_up_late(&m, NOW + LATE_MS);
    assert_int_equal(cancelled, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_backlog_arrives_whole_and_in_order, begin, end),
        cmocka_unit_test_setup_teardown(the_next_committee_hears_everything_once, begin, end),
        cmocka_unit_test_setup_teardown(the_backlog_is_limited, begin, end),
        cmocka_unit_test_setup_teardown(an_idle_member_gives_signs_of_life, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=dsdn_verify --wrap=dsdn_sign --wrap=dsdn_journal_append --wrap=dsdn_follow_engine
 * --wrap=dsdn_members_of --wrap=roster_address --wrap=peers_ask --wrap=pin_ask --wrap=dsdn_carry_cancel
 * --wrap=clock_ticks */
/* How a member passes transactions from its pool to that of another.  Member i has the key {i}; the sender is
 * member 1, and only member 2 answers. */
#include "products/network/coordinator/committee_private.h"
#include "sinks/transfer/pin.h"
#include "tests/support/pool_rig.h"

enum { BEAT_MS = 2000, REPEAT_MS = 3000, LATE_MS = 5000, MEMBERS = 5 };

static struct coordinator c, other_coordinator;
static struct committee m, other;
static struct path other_file;
static bool next_is_known;
static struct dsdn_buffer received[MEMBERS]; /* the last message */
static size_t messages[MEMBERS], cancelled;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return follower.engine;
}

/* Members 1, 2 and 3, and then 1, 3 and 4. */
INSTEAD(bool, dsdn_members_of, (const struct dsdn_state *s, uint64_t epoch, struct dsdn_members *members))
{
    uint8_t next = epoch != dsdn_head(s)->authority_epoch;
    *members = (struct dsdn_members){
        .epoch = epoch,
        .cnt = 3,
        .list = {{.key = {1}, .id = 1}, {.key = {2 + next}, .id = 2}, {.key = {3 + next}, .id = 3}}};
    return !next || next_is_known;
}

INSTEAD(const char *, roster_address, (const struct roster *r, const uint8_t member[32]))
{
    (void)r, (void)member;
    return "member";
}

INSTEAD(void, peers_ask, (struct committee * committee, uint64_t ms))
{
    (void)committee, (void)ms;
}

INSTEAD(void, dsdn_carry_cancel, (struct dsdn_carry * carrier, uint64_t tag))
{
    (void)carrier, (void)tag;
    cancelled++;
}

INSTEAD(int, pin_ask,
        (struct dsdn_carry * carrier, const char *address, const uint8_t member[32], const struct pin *pin,
         uint64_t tag, struct dsdn_view head, struct dsdn_view body, ERROR))
{
    (void)carrier, (void)address, (void)pin, (void)tag, (void)head;
    messages[*member]++;
    received[*member].len = 0;
    return dsdn_buffer_add(&received[*member], body.bytes, body.len, why);
}

static int set_up(void **state)
{
    struct dsdn_pool_report report;
    begin(state);
    c = (struct coordinator){.seq.pool = pool, .seq.host.has_state = true};
    other_coordinator = (struct coordinator){.seq.host.has_state = true};
    m = (struct committee){.c = &c, .key.public_key = {1}, .builder = dsdn_batch_builder_new()};
    other = (struct committee){.c = &other_coordinator};
    other_file = sub(&dir, "other");
    options.path = other_file.text;
    must(dsdn_pool_open(&options, &other_coordinator.seq.pool, &report, test_error()));
    memset(messages, 0, sizeof messages);
    cancelled = next_is_known = 0;
    now_ms = 100000;
    return 0;
}

static int tear_down(void **state)
{
    for (size_t i = 0; i < MEMBERS; i++) dsdn_buffer_free(&received[i]);
    forwarder_free(&m.forwarder);
    dsdn_batch_builder_free(m.builder);
    dsdn_buffer_free(&m.message);
    dsdn_buffer_free(&other.answer);
    dsdn_buffer_free(&other.deferred);
    dsdn_pool_close(other_coordinator.seq.pool);
    return end(state);
}

static size_t share(uint32_t author, uint64_t nonce)
{
    struct dsdn_view bundle;
    OFFER(ACCEPTED, author, nonce);
    assert_true(dsdn_pool_find(pool, key(author), nonce, now_ms, &bundle));
    committee_share(&m, bundle.bytes, bundle.len);
    return bundle.len;
}

/* Returns the bytes that member 2 was sent. */
static size_t exchange(void)
{
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    received[2].len = other.answer.len = 0;
    committee_tell(&m, now_ms);
    committee_take_bundles(&other, (struct dsdn_view){received[2].bytes, received[2].len});
    dsdn_member_write(&(struct dsdn_member_message){.kind = DSDN_MEMBER_TAKEN, .body = {head, 0}}, &other.key,
                      head);
    must(dsdn_buffer_add(&other.answer, head, sizeof head, test_error()));
    must(committee_add_deferrals(&other, test_error()));
    for (struct ask *ask = m.asks; ask < m.asks + COMMITTEE_ASKS; ask++) {
        if (!ask->late_ms || ask->key[0] != 2) continue;
        ask->late_ms = 0;
        committee_told(&m, ask, (struct dsdn_view){other.answer.bytes, other.answer.len}, now_ms);
    }
    return received[2].len;
}

static uint32_t arrived(void)
{
    struct dsdn_pool_stats stats;
    dsdn_pool_stats(other_coordinator.seq.pool, &stats);
    return stats.waiting;
}

static void a_backlog_arrives_whole_in_messages_of_64_kib(void **state)
{
    const size_t len = share(ADA, 1), each = 65536 / len;
    (void)state;
    for (uint64_t nonce = 2; nonce <= 2 * each + 1; nonce++) share(ADA, nonce);
    for (int i = 0; i < 2; i++) assert_int_equal(exchange(), each * len);
    assert_int_equal(exchange(), len);
    assert_int_equal(arrived(), 2 * each + 1);
    assert_true(!messages[1] && messages[3] == 1 && !messages[4]);
}

static void a_larger_bundle_is_sent_alone(void **state)
{
    struct dsdn_sign_key author = {0};
    struct dsdn_view batch;
    uint8_t id[32];
    size_t large, small = share(ADA, 1);
    (void)state;
    memcpy(author.public_key, key(ADA), 32);
    log_begin(&follower);
    log_bundle(&follower, DSDN_BUNDLE_POOL, &author, 2, 0);
    for (int i = 0; i < 1500; i++)
        log_event(&follower, dsdn_EVENT_transfer, 1,
                  &(struct dsdn_ev_transfer){.to = key(BERT), .amount = {0, 1}});
    log_end(&follower);
    must(dsdn_batch_builder_finish(follower.builder, &(struct dsdn_header){0}, NULL, &batch, test_error()));
    assert_int_equal(dsdn_pool_offer(pool, follower.engine, now_ms, batch.bytes + DSDN_BATCH_FIXED_LEN,
                                     batch.len - DSDN_BATCH_FIXED_LEN, &large, id, NULL),
                     DSDN_POOL_ACCEPTED);
    share(ADA, 3);
    assert_true(large > 65536);
    for (int i = 0; i < 3; i++) assert_int_equal(exchange(), i == 1 ? large : small);
    assert_int_equal(arrived(), 3);
}

static void the_next_committee_hears_everything_once(void **state)
{
    (void)state;
    next_is_known = true;
    const size_t len = share(ADA, 1);
    committee_tell(&m, now_ms);
    for (int member = 2; member <= 4; member++)
        assert_true(messages[member] == 1 && received[member].len == len);
}

static void a_member_that_catches_up_is_told_again(void **state)
{
    (void)state;
    const size_t len = share(ADA, 1);
    other_coordinator.seq.host.has_state = false;
    assert_int_equal(exchange(), len);
    other_coordinator.seq.host.has_state = true;
    now_ms += FORWARD_RETRY_MS;
    assert_int_equal(exchange(), len);
    assert_int_equal(arrived(), 1);
    committee_rolled_back(&m);
    assert_int_equal(exchange(), len);
}

static void a_bundle_that_cannot_be_stored_holds_back_only_its_author(void **state)
{
    (void)state;
    const size_t len = share(ADA, 1) + share(ADA, 2);
    share(BERT, 1);
    other_coordinator.seq.lines = &(struct dsdn_lines){0};
    fail_named("dsdn_journal_append", DSDN_E_NO_SPACE);
    exchange();
    assert_int_equal(arrived(), 1);
    now_ms += FORWARD_RETRY_MS;
    assert_int_equal(exchange(), len);
    assert_int_equal(arrived(), 3);
}

static void a_coordinator_that_cannot_publish_repeats_every_three_seconds(void **state)
{
    (void)state;
    const size_t len = share(ADA, 1);
    assert_int_equal(exchange(), len);
    now_ms += REPEAT_MS;
    assert_int_equal(exchange(), 0);
    c.seq.host.health.code = "POSTING";
    assert_int_equal(exchange(), len);
    now_ms += REPEAT_MS - 1;
    assert_int_equal(exchange(), 0);
    now_ms++;
    c.seq.host.health.code = NULL;
    m.key.public_key[0] = 9; /* without a seat, its key comes first */
    committee_tell(&m, now_ms);
    assert_true(received[2].len == 32 + len && received[2].bytes[0] == 9);
}

static void an_idle_member_gives_signs_of_life(void **state)
{
    (void)state;
    committee_tell(&m, now_ms);
    committee_tell(&m, now_ms + BEAT_MS - 1);
    assert_int_equal(messages[2], 1);
    committee_tell(&m, now_ms + BEAT_MS);
    assert_int_equal(messages[2], 2);
    committee_give_up_late(&m, now_ms + LATE_MS - 1);
    assert_int_equal(cancelled, 0);
    for (int i = 0; i < 2; i++) committee_give_up_late(&m, now_ms + LATE_MS);
    assert_int_equal(cancelled, 4);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_backlog_arrives_whole_in_messages_of_64_kib),
        CASE(a_larger_bundle_is_sent_alone),
        CASE(the_next_committee_hears_everything_once),
        CASE(a_member_that_catches_up_is_told_again),
        CASE(a_bundle_that_cannot_be_stored_holds_back_only_its_author),
        CASE(a_coordinator_that_cannot_publish_repeats_every_three_seconds),
        CASE(an_idle_member_gives_signs_of_life),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

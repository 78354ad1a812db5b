/* link: --wrap=dsdn_verify --wrap=dsdn_sign --wrap=dsdn_journal_append */
/* Which of a real pool's bundles are sent to other coordinators. */
#include "tests/support/pool_rig.h"

#include "sinks/publish/forwarder.h"

enum { NONCES = 4000 };

static struct forwarder forwarder;
static struct dsdn_buffer message;
static uint64_t tag;
static const uint8_t first[32] = {1}, second[32] = {2};
static const struct dsdn_view nobody;

static struct forward_source source(void)
{
    return (struct forward_source){pool, log_state(&follower)};
}

static void submit(uint32_t author, uint64_t nonce)
{
    OFFER(ACCEPTED, author, nonce);
    forwarder_add(&forwarder, source(), key(author), nonce);
}

static bool next_bundle(size_t *at, struct dsdn_bundle *b)
{
    if (*at == message.len) return false;
    const uint8_t *p = message.bytes + *at;
    must(dsdn_bundle_next(message.bytes, &p, message.bytes + message.len, b, test_error()));
    *at = (size_t)(p - message.bytes);
    return true;
}

/* The start of the next message, as "author.nonce ...". */
static const char *send_to(const uint8_t recipient[32])
{
    static char text[64];
    struct dsdn_bundle b;
    message.len = 0;
    text[0] = 0;
    tag += forwarder_next(&forwarder, source(), recipient, tag + 1, now_ms, &message);
    assert_true(message.len <= FORWARD_MESSAGE_BYTES);
    for (size_t at = 0; next_bundle(&at, &b);) {
        size_t len = strlen(text);
        (void)snprintf(text + len, sizeof text - len, "%s%u.%u", len ? " " : "", dsdn_load32(b.author) - 1,
                       (unsigned)b.nonce);
    }
    return text;
}

static const char *deliver(const uint8_t recipient[32])
{
    const char *text = send_to(recipient);
    forwarder_delivered(&forwarder, recipient, tag, nobody, now_ms);
    return text;
}

static int set_up(void **state)
{
    begin(state);
    assert_string_equal(deliver(first), "");
    return 0;
}

static int tear_down(void **state)
{
    forwarder_free(&forwarder);
    dsdn_buffer_free(&message);
    return end(state);
}

static void one_message_is_in_flight_for_each_recipient(void **state)
{
    (void)state;
    submit(ADA, 1);
    assert_string_equal(send_to(first), "3.1");
    submit(ADA, 2);
    assert_string_equal(deliver(second), "3.1 3.2");
    forwarder_delivered(&forwarder, first, tag, nobody, now_ms); /* the answer to another message */
    assert_string_equal(send_to(first), "");
    forwarder_delivered(&forwarder, first, tag - 1, nobody, now_ms);
    assert_string_equal(deliver(first), "3.2");
    now_ms += FORWARD_RETRY_MS;
    assert_string_equal(deliver(first), "");
}

static void after_a_failure_everything_unpublished_is_sent_again(void **state)
{
    (void)state;
    for (uint64_t nonce = 1; nonce <= 3; nonce++) submit(ADA, nonce);
    deliver(first);
    deliver(second);
    publish(1);
    follow();
    assert_string_equal(publish(1), "3.2"); /* only proposed */
    forwarder_failed(&forwarder, first, now_ms);
    now_ms += FORWARD_RETRY_MS - 1;
    forwarder_failed(&forwarder, first, now_ms);
    assert_string_equal(deliver(first), "");
    now_ms++;
    assert_string_equal(deliver(first), "3.2 3.3");
    assert_string_equal(deliver(second), "");
}

static void a_deferred_author_holds_up_nobody_else(void **state)
{
    (void)state;
    submit(ADA, 1);
    deliver(first);
    submit(ADA, 2);
    submit(BERT, 1);
    send_to(first);
    forwarder_delivered(&forwarder, first, tag, (struct dsdn_view){key(ADA), 32}, now_ms);
    submit(ADA, 3);
    submit(BERT, 2);
    assert_string_equal(deliver(first), "4.2");
    assert_string_equal(deliver(first), "");
    now_ms += FORWARD_RETRY_MS;
    submit(BERT, 3); /* the queue never runs empty */
    assert_string_equal(send_to(first), "3.2 3.3 4.3");
    forwarder_delivered(&forwarder, first, tag, (struct dsdn_view){key(ADA), 31}, now_ms);
    now_ms += FORWARD_RETRY_MS;
    assert_string_equal(deliver(first), "3.1 3.2 4.1 3.3 4.2 4.3");
}

static void what_others_sent_is_forwarded_only_before_a_later_nonce(void **state)
{
    (void)state;
    OFFER(ACCEPTED, ADA, 1);
    OFFER(ACCEPTED, ADA, 2);
    OFFER(ACCEPTED, BERT, 1);
    assert_string_equal(deliver(first), "");
    submit(ADA, 4);
    forwarder_add(&forwarder, source(), key(ADA), 4);
    assert_string_equal(deliver(first), "3.1 3.2 3.4");
    forwarder_repeat(&forwarder, source());
    assert_string_equal(deliver(first), "4.1");
    assert_string_equal(deliver(first), "3.1 3.2 3.4");
    assert_string_equal(deliver(first), "");
}

static void a_reloaded_queue_is_in_the_order_of_nonces(void **state)
{
    (void)state;
    submit(BERT, 1);
    publish(1);
    for (uint64_t nonce = 3; nonce; nonce--) submit(ADA, nonce);
    deliver(first);
    forwarder_reload(&forwarder);
    assert_string_equal(deliver(first), "4.1 3.1 3.2 3.3");
}

static void an_absent_recipient_costs_no_memory(void **state)
{
    size_t early_cap = 0;
    (void)state;
    for (uint64_t nonce = 1; nonce <= NONCES; nonce++) {
        submit(ADA, nonce);
        if (nonce % 50 == 0) publish(100), settle();
        if (nonce == NONCES / 2) early_cap = forwarder.queue.cap;
    }
    assert_int_equal(forwarder.queue.cap, early_cap);
}

static void the_longest_unused_recipient_makes_room(void **state)
{
    (void)state;
    submit(ADA, 1);
    deliver(first);
    for (uint32_t i = 1; i <= 2 * FORWARD_RECIPIENTS; i++, now_ms++) {
        uint8_t other[32] = {0};
        dsdn_store32(other + 4, i);
        assert_string_equal(deliver(other), "3.1");
        assert_string_equal(deliver(first), "");
    }
}

/* `has` is each author's highest nonce at the recipient.  Author `deferred` is refused. */
static void receive(uint64_t has[AUTHORS], uint32_t deferred)
{
    struct dsdn_bundle b;
    send_to(first);
    for (size_t at = 0; next_bundle(&at, &b);) {
        uint32_t author = dsdn_load32(b.author) - 1,
                 row = dsdn_sys_nonce_find(log_state(&follower), b.author);
        uint64_t published = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(log_state(&follower), row)->highest;
        if (author == deferred) continue;
        assert_true(b.nonce <= has[author] + 1 || b.nonce == published + 1);
        if (has[author] < b.nonce) has[author] = b.nonce;
    }
    forwarder_delivered(&forwarder, first, tag, deferred ? (struct dsdn_view){key(deferred), 32} : nobody,
                        now_ms);
}

static void a_recipient_never_gets_a_nonce_before_its_predecessor(void **state)
{
    uint64_t seed = 74, sent[AUTHORS] = {0}, has[AUTHORS] = {0};
    (void)state;
    for (int round = 0; round < 600; round++, now_ms += 500) {
        uint32_t author = ADA + (uint32_t)(test_random(&seed) % 3);
        for (uint64_t i = test_random(&seed) % 20; i; i--) submit(author, ++sent[author]);
        switch (test_random(&seed) % 16) {
        case 0:
            send_to(first);
            memset(has, 0, sizeof has);
            forwarder_failed(&forwarder, first, now_ms);
            break;
        case 1:
            settle();
            restart();
            forwarder_free(&forwarder);
            break;
        case 2: forwarder_repeat(&forwarder, source()); break;
        case 3: publish(80); break;
        default: receive(has, test_random(&seed) % 3 ? 0 : author);
        }
    }
    for (int i = 0; i < 30; i++, now_ms += FORWARD_RETRY_MS) receive(has, 0);
    assert_memory_equal(has, sent, sizeof has);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {CASE(one_message_is_in_flight_for_each_recipient),
                                       CASE(after_a_failure_everything_unpublished_is_sent_again),
                                       CASE(a_deferred_author_holds_up_nobody_else),
                                       CASE(what_others_sent_is_forwarded_only_before_a_later_nonce),
                                       CASE(a_reloaded_queue_is_in_the_order_of_nonces),
                                       CASE(an_absent_recipient_costs_no_memory),
                                       CASE(the_longest_unused_recipient_makes_room),
                                       CASE(a_recipient_never_gets_a_nonce_before_its_predecessor)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

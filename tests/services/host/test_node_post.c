/* link: --wrap=follower_state */
/* When a node's bundles go to the primary, past the coordinator (services/host/post.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "adapters/primary.h"
#include "services/host/follower.h"
#include "services/host/post.h"
#include "tests/support/fail_call.h"

#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static const uint8_t bytes[2][8] = {{1, 1}, {1, 2}};
static const struct dsdn_view bundles[2] = {{bytes[0], 8}, {bytes[1], 8}};
static struct post p;
static int deaf; /* coordinator and primary: it takes connections, and answers nothing */

static struct dsdn_da *primary;

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return NULL; /* only the expense of a proof depends on it */
}

static int begin(void **unused)
{
    static struct dsdn_lines lines;
    static char url[64];
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    (void)unused;
    deaf = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(deaf, (struct sockaddr *)&at, len) || listen(deaf, 8) ||
        getsockname(deaf, (struct sockaddr *)&at, &len))
        return -1;
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", ntohs(at.sin_port));
    dsdn_lines_init(&lines, false, DSDN_WARN);
    if (dsdn_primary_open(&(struct dsdn_primary_options){.url = url, .ns[20] = 1, .from = 1}, &primary, NULL)) return -1;
    return post_open(&p, &(struct post_options){.coordinator = url, .da = primary, .lines = &lines}, NULL);
}

static int end(void **unused)
{
    (void)unused;
    post_close(&p);
    dsdn_da_close(primary);
    return close(deaf);
}

/* A coordinator that is cut off refuses nothing: one call after the other waits for its end. */
static void said_during_a_call(struct dsdn_view bundle)
{
    p.away_ms = 1000; /* the first call ended then */
    post_say(&p, bundles[0], false, 61000);
    assert_true(p.submission.call && !p.direct);
    post_say(&p, bundle, false, 61001);
    assert_true(p.submission.call && p.direct == 1);
    assert_memory_equal(p.bundle, bundle.bytes, bundle.len);
}

static void a_call_that_hangs_holds_no_bundle_back(void **unused)
{
    (void)unused;
    said_during_a_call(bundles[0]);
}

static void nor_a_newer_one(void **unused)
{
    (void)unused;
    said_during_a_call(bundles[1]);
}

/* A coordinator that is not away leaves it out: a turn in a game is worth the fee after a minute. */
static void a_move_does_not_wait_for_ever(void **unused)
{
    (void)unused;
    post_say(&p, bundles[0], true, 1000);
    post_say(&p, bundles[1], true, 50000);
    post_say(&p, bundles[1], true, 110000);
    post_say(&p, bundles[1], false, 110001);
    assert_int_equal(p.direct, 0);
    post_say(&p, bundles[1], true, 110001);
    assert_int_equal(p.direct, 1);
}

/* The log's time plays no part, so a sequencer that holds it back gains nothing. */
static void nothing_waits_for_more_than_five_minutes(void **unused)
{
    (void)unused;
    post_say(&p, bundles[0], false, 1000);
    post_say(&p, bundles[0], false, 301000);
    assert_int_equal(p.direct, 0);
    post_say(&p, bundles[0], false, 301001);
    assert_int_equal(p.direct, 1);
}

static void each_bundle_is_forced_once(void **unused)
{
    (void)unused;
    post_say(&p, bundles[0], true, 1000);
    p.landed = true; /* a validator has posted it */
    post_say(&p, bundles[0], true, 61001);
    assert_true(!p.direct && !post_stuck(&p, 100000));
    post_say(&p, bundles[1], true, 100000);
    assert_false(post_stuck(&p, 160000));
    post_say(&p, bundles[1], true, 160001);
    assert_int_equal(p.direct, 1);
    assert_true(!post_stuck(&p, 190001) && post_stuck(&p, 190002));
}

static void each_forced_bundle_is_charged_once(void **unused)
{
    static const struct follower follower;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_sign_key key;
    (void)unused;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    post_limit(&p, &follower, 4); /* half of it is for routine bundles */
    p.seen_height = 1;
    for (uint64_t nonce = 1; nonce <= 3; nonce++) {
        struct dsdn_view batch;
        dsdn_batch_builder_reset(builder);
        assert_false(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key.public_key, nonce, 0, NULL));
        assert_false(dsdn_batch_builder_event(builder, 0x0201, 1, bytes[0], 8, NULL));
        assert_false(dsdn_batch_builder_end(builder, p.options.genesis, &key, NULL));
        assert_false(dsdn_batch_builder_finish(builder, &(struct dsdn_header){.sequence = 0}, NULL, &batch, NULL));
        for (uint64_t attempt = 0; attempt < 2; attempt++) {
            post_force(&p, (struct dsdn_view){batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN}, 1000);
            post_saw(&p, &(struct dsdn_da_height){.height = p.seen_height + 2}); /* a gap ends the open submission */
        }
        assert_int_equal(budget_used(&p.budget, 1000), nonce < 2 ? nonce : 2);
    }
    assert_int_equal(p.direct, 4);
    dsdn_batch_builder_free(builder);
}

static void a_second_post_shares_the_coordinators(void **unused)
{
    static struct post aside;
    (void)unused;
    assert_int_equal(post_open(&aside, &(struct post_options){.shared = &p.coordinators, .da = primary, .lines = p.options.lines}, NULL), 0);
    post_say(&p, bundles[0], false, 1000);
    post_say(&aside, bundles[1], true, 1000);
    assert_true(aside.submission.call && !aside.direct);
    post_say(&aside, bundles[1], true, 61001);
    assert_true(aside.direct == 1 && !p.direct && p.submission.call);
    post_close(&aside);
}

static void says_when_bundles_cannot_reach_the_log(void **unused)
{
    (void)unused;
    assert_null(post_blocked(&p, 20000));
    p.away_ms = 1000;
    assert_null(post_blocked(&p, 2000));
    assert_non_null(post_blocked(&p, 20000));
    post_say(&p, bundles[0], false, 61001);
    assert_null(post_blocked(&p, 61001)); /* they go to the primary ... */
    p.primary.on = true;                  /* ... unless that refuses them, as with a read token */
    assert_non_null(post_blocked(&p, 61001));
}

/* Steps at one instant until the call ends.  With a listener, it is answered as a coordinator would. */
static void finish_call(struct post *post, int listener, uint64_t now_ms)
{
    static const char accepted[] = "HTTP/1.1 202 X\r\nContent-Length: 32\r\n\r\n{\"accepted\":[\"00\"],\"refused\":[]}";
    char request[1024];
    int connection = -1;
    do {
        post_step(post, 0, now_ms);
        if (listener >= 0 && connection < 0) connection = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
        if (connection >= 0 && read(connection, request, sizeof request) > 4 && memcmp(request, "POST", 4) == 0)
            assert_true(write(connection, accepted, sizeof accepted - 1) > 0);
        usleep(200);
    } while (submission_is_open(&post->submission));
    if (connection >= 0) close(connection);
}

/* The server holds its port, and refuses connections for a minute. */
static void retries_slow_down_while_the_server_is_down(void **unused)
{
    static const uint64_t delays_ms[] = {1000, 2000, 4000, 8000, 8000, 8000, 8000, 8000, 8000, 8000};
    static struct post own;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    char url[64];
    uint64_t now_ms = 1000;
    int server = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    (void)unused;
    assert_false(bind(server, (struct sockaddr *)&at, len) || getsockname(server, (struct sockaddr *)&at, &len));
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", ntohs(at.sin_port));
    assert_int_equal(post_open(&own, &(struct post_options){.coordinator = url, .da = primary, .read_only = true, .lines = p.options.lines}, NULL), 0);
    post_say(&own, bundles[0], false, now_ms);
    for (size_t i = 0; i < sizeof delays_ms / sizeof *delays_ms; i++) {
        finish_call(&own, -1, now_ms);
        assert_int_equal(own.again_ms, now_ms += delays_ms[i]);
        post_step(&own, 0, now_ms - 1);
        assert_true(!submission_is_open(&own.submission) && own.failures == i + 1);
    }
    assert_int_equal(listen(server, 8), 0);
    finish_call(&own, server, now_ms);
    assert_true(own.posted == 1 && !own.again_ms && !own.away_ms && !own.failures);
    post_close(&own);
    close(server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_call_that_hangs_holds_no_bundle_back, begin, end),
        cmocka_unit_test_setup_teardown(nor_a_newer_one, begin, end),
        cmocka_unit_test_setup_teardown(a_move_does_not_wait_for_ever, begin, end),
        cmocka_unit_test_setup_teardown(says_when_bundles_cannot_reach_the_log, begin, end),
        cmocka_unit_test_setup_teardown(nothing_waits_for_more_than_five_minutes, begin, end),
        cmocka_unit_test_setup_teardown(each_bundle_is_forced_once, begin, end),
        cmocka_unit_test_setup_teardown(each_forced_bundle_is_charged_once, begin, end),
        cmocka_unit_test_setup_teardown(retries_slow_down_while_the_server_is_down, begin, end),
        cmocka_unit_test_setup_teardown(a_second_post_shares_the_coordinators, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

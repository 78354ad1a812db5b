/* The links between two nodes on the loopback interface, under a clock that the test sets. */
#include "net/clock.h"
#include "products/phantom/node/peers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { STEP_MS = 100, MINUTE_MS = 60000, TURNS_MAX = 100000 };

struct side {
    struct phantom_peers *peers;
    struct dsdn_sign_key key;
    struct checkpoint_exchange exchange;
    uint32_t ups, downs, received;
    uint8_t shard; /* of the last message */
};

static uint64_t now_ms = 1000000000;
static uv_loop_t loop;
static struct side caller, callee;
static char address[IP_TEXT_CAP]; /* of the callee */

uint64_t __wrap_clock_ticks(void);
uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

static bool is_seat(void *self, const uint8_t key[32])
{
    (void)self, (void)key;
    return true;
}

static void changed(void *self, uint32_t peer, bool up)
{
    struct side *s = self;
    (void)peer;
    ++*(up ? &s->ups : &s->downs);
}

static bool received(void *self, uint32_t peer, uint8_t shard, struct dsdn_view message)
{
    struct side *s = self;
    assert_true(phantom_peers_is_up(s->peers, peer));
    assert_int_equal(message.len, 5);
    assert_memory_equal(message.bytes, "hello", 5);
    s->received++;
    s->shard = shard;
    return true;
}

static void open_side(struct side *s, uint8_t name)
{
    static const uint8_t network[32] = {1};
    static const struct dsdn_lines silent;
    *s = (struct side){0};
    dsdn_sign_key_from_seed(&s->key, (uint8_t[32]){name});
    const struct phantom_peers_options options = {.loop = &loop, .lines = &silent, .listen = "127.0.0.1:0", .network = network,
                                                  .key = &s->key, .exchange = &s->exchange, .self = s, .is_seat = is_seat,
                                                  .changed = changed, .received = received};
    assert_int_equal(phantom_peers_open(&options, &s->peers, NULL), DSDN_OK);
}

static int open_both(void **state)
{
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    open_side(&caller, 1);
    open_side(&callee, 2);
    struct ip_port at = phantom_peers_listening(callee.peers);
    ip_format(&at, address);
    return 0;
}

static int close_both(void **state)
{
    (void)state;
    phantom_peers_close(caller.peers);
    phantom_peers_close(callee.peers);
    checkpoint_exchange_free(&caller.exchange);
    checkpoint_exchange_free(&callee.exchange);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void turn(void)
{
    (void)phantom_peers_turn(caller.peers);
    (void)phantom_peers_turn(callee.peers);
}

static void step(void)
{
    now_ms += STEP_MS;
    turn();
    turn();
}

/* The clock stands still meanwhile, so nothing times out on a slow machine. */
static void await_count(const uint32_t *count, uint32_t wanted)
{
    step();
    for (int i = 0; i < TURNS_MAX && *count != wanted; i++) {
        clock_sleep(1);
        turn();
    }
    assert_int_equal(*count, wanted);
}

static void link_up(const uint8_t *key, uint32_t times)
{
    phantom_peers_want(caller.peers, address, key);
    await_count(&caller.ups, times);
    await_count(&callee.ups, times);
}

static void lasts_while_wanted(const uint8_t *key)
{
    link_up(key, 1);
    for (uint64_t end_ms = now_ms + 2 * (uint64_t)MINUTE_MS; now_ms < end_ms; step()) phantom_peers_want(caller.peers, address, key);
    assert_int_equal(caller.downs + callee.downs, 0);

    for (uint64_t end_ms = now_ms + MINUTE_MS; now_ms <= end_ms;) step();
    assert_int_equal(caller.downs, 1);
    await_count(&callee.downs, 1);
    assert_int_equal(phantom_peers_find(caller.peers, callee.key.public_key), -1);
    link_up(key, 2);
}

static void a_link_to_a_key_lasts_while_it_is_wanted(void **state)
{
    (void)state;
    lasts_while_wanted(callee.key.public_key);
}

static void a_link_to_an_address_lasts_while_it_is_wanted(void **state)
{
    (void)state;
    lasts_while_wanted(NULL);
}

static void messages_keep_their_shard(void **state)
{
    (void)state;
    link_up(NULL, 1);
    int peer = phantom_peers_find(callee.peers, caller.key.public_key);
    assert_true(peer >= 0);
    for (uint8_t shard = 1; shard <= 2; shard++) {
        phantom_peers_send(callee.peers, (uint32_t)peer, shard, (struct dsdn_view){(const uint8_t *)"hello", 5});
        await_count(&caller.received, shard);
        assert_int_equal(caller.shard, shard);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_link_to_a_key_lasts_while_it_is_wanted, open_both, close_both),
        cmocka_unit_test_setup_teardown(a_link_to_an_address_lasts_while_it_is_wanted, open_both, close_both),
        cmocka_unit_test_setup_teardown(messages_keep_their_shard, open_both, close_both),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

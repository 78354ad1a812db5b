/* link: --wrap=dsdn_carry_new --wrap=pin_ask */
/* Health checks and holds against a transfer server on a loopback port. */
#include "net/link/identity.h"
#include "sinks/transfer/check.h"
#include "sinks/transfer/hold.h"
#include "tests/support/scratch.h"
#include "tests/support/sim/transfer.h"
#include "sinks/transfer/client_private.h"
#include "tests/support/fail_call.h"

enum { NOW_MS = 1000, WAITS = 60000 }; /* The clock stands still, so nothing is ever late. */

static const uint8_t bytes[3000] = {1, 2, 3}, random_bytes[64] = {4};
static struct sim_chunk chunk = {.key = {5}, .bytes = bytes, .size = sizeof bytes};
static struct sim_node node;
static struct dsdn_sign_key user;
static struct identity *identity;
static struct dsdn_carry *carrier;
static char address[32];
static unsigned asked; /* bit n: a request of kind n came */
static uint32_t holds; /* requests to hold or release */
static bool agrees;

static int begin(void **unused)
{
    uint16_t port;
    (void)unused;
    node = (struct sim_node){.chunk = &chunk, .stored = true};
    node.store = (struct dsdn_transfer_store){
        &node, sim_store_have, sim_store_leaves, sim_store_read, NULL, NULL, NULL, NULL, NULL, NULL};
    dsdn_sign_key_from_seed(&node.key, (const uint8_t[32]){6});
    node.serve = dsdn_serve_new(&(struct dsdn_serve_options){.genesis = sim_genesis, .key = &node.key, .seed = random_bytes, .store = &node.store});
    assert_int_equal(identity_new(&node.key, IDENTITY_NO_EXPIRY, &identity, NULL), DSDN_OK);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.requests = 4, .identity = identity}, &carrier, NULL), DSDN_OK);
    assert_int_equal(dsdn_carry_listen(carrier, "127.0.0.1:0", &port, NULL), DSDN_OK);
    snprintf(address, sizeof address, "127.0.0.1:%u", port);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_carry_free(carrier);
    identity_free(identity);
    dsdn_serve_free(node.serve);
    return 0;
}

static void serve(int waits)
{
    struct dsdn_carry_in in;
    assert_true(waits < WAITS);
    dsdn_carry_wait(carrier, 1);
    while (dsdn_carry_next(carrier, &in)) {
        struct dsdn_job job;
        (void)dsdn_serve_take(node.serve, in.bytes.bytes, in.bytes.len, in.from, NOW_MS, &job);
        asked |= 1u << job.ask.kind;
        holds += job.ask.kind == DSDN_ASK_HOLD;
        job.held = agrees;
        dsdn_carry_reply(carrier, in.slot, dsdn_serve_run(node.serve, &job, NOW_MS, dsdn_carry_room(carrier, in.slot)));
        dsdn_serve_done(node.serve, &job);
        dsdn_carry_release(carrier, &in);
    }
}

static struct pin right_pin(void)
{
    struct pin pin = {.set = true};
    identity_fingerprint(&node.key, IDENTITY_NO_EXPIRY, pin.fingerprint);
    return pin;
}

enum verdict { UNREACHED, FAILED, PASSED };

static enum verdict check(const uint8_t id[32], struct pin pin, uint32_t size)
{
    const struct dsdn_fetch ask = {.chunk = chunk.key, .leaf_root = chunk.root, .size = size, .nodes = id, .node_cnt = 1};
    const struct dsdn_check_options options = {
        .genesis = sim_genesis, .key = &user, .random = random_bytes, .address = address, .pin = pin, .chunk = ask};
    struct dsdn_check c;
    asked = 0;
    assert_int_equal(dsdn_check_begin(&c, &options, NOW_MS, NULL), DSDN_OK);
    for (int waits = 0; !dsdn_check_poll(&c, NOW_MS); waits++) serve(waits);
    assert_true(c.passed ? c.reached : c.error.code != DSDN_OK);
    const enum verdict verdict = c.passed ? PASSED : c.reached ? FAILED : UNREACHED;
    dsdn_check_end(&c);
    return verdict;
}

static void a_node_passes_only_with_the_right_block(void **unused)
{
    const uint8_t *id = node.key.public_key;
    (void)unused;
    assert_int_equal(check(id, right_pin(), chunk.size), PASSED);
    node.kind = SIM_WRONG_LEAVES;
    assert_int_equal(check(id, right_pin(), chunk.size), FAILED);
    node.stored = false;
    assert_int_equal(check(id, right_pin(), chunk.size), FAILED);
    assert_int_equal(check(id, right_pin(), 0), PASSED);
    assert_int_equal(asked, 1 << DSDN_ASK_HELLO); /* no session was used */
}

static void another_key_or_certificate_is_not_the_node(void **unused)
{
    struct pin other = right_pin(), expired = right_pin();
    (void)unused;
    other.fingerprint[0] ^= 1;
    expired.expired = true;
    assert_int_equal(check(node.key.public_key, other, 0), UNREACHED);
    assert_int_equal(check(node.key.public_key, expired, 0), UNREACHED);
    assert_int_equal(check(user.public_key, (struct pin){.set = false}, 0), UNREACHED);
}

static void only_a_node_that_agreed_is_released(void **unused)
{
    static struct dsdn_hold hold;
    const struct dsdn_client_options client = {.genesis = sim_genesis, .key = &user, .seed = random_bytes, .tries = 1};
    (void)unused;
    for (int round = 0; round < 3; round++) {
        const bool reached = round != 2;
        agrees = round != 1;
        holds = 0;
        hold = (struct dsdn_hold){.cnt = 1, .nodes = {{.pin = right_pin()}}};
        hold.nodes[0].pin.fingerprint[0] ^= !reached;
        memcpy(hold.nodes[0].id, node.key.public_key, 32);
        memcpy(hold.nodes[0].chunk, chunk.key, 32);
        memcpy(hold.nodes[0].address, address, sizeof address);
        assert_int_equal(dsdn_hold_begin(&hold, &client, NOW_MS, NULL), DSDN_OK);
        for (int waits = 0; !dsdn_hold_poll(&hold, NOW_MS); waits++) serve(waits);
        assert_int_equal(hold.nodes[0].agreed, agrees && reached);
        dsdn_hold_release(&hold, NOW_MS);
        for (int waits = 0; !dsdn_hold_poll(&hold, NOW_MS); waits++) serve(waits);
        assert_int_equal(holds, reached ? 1 + agrees : 0);
        dsdn_hold_end(&hold);
    }
}

static struct dialer *dialer_given;
static char dialled[64];
static bool offline;

INSTEAD(int, dsdn_carry_new, (const struct dsdn_carry_options *options, struct dsdn_carry **out, ERROR))
{
    struct dsdn_carry_options plain = *options;
    assert_true(!offline || options->refusals);
    dialer_given = options->dialer;
    plain.dialer = NULL;
    return __real_dsdn_carry_new(&plain, out, why);
}

/* Offline, the address "down" fails at once and all others are silent. */
INSTEAD(int, pin_ask,
        (struct dsdn_carry * c, const char *to, const uint8_t key[32], const struct pin *pin, uint64_t tag,
         struct dsdn_view head, struct dsdn_view leaf, ERROR))
{
    if (!offline) return __real_pin_ask(c, to, key, pin, tag, head, leaf, why);
    (void)snprintf(strchr(dialled, 0), 16, "%.4s %u %u;", to, key[0], pin->fingerprint[0]);
    return strcmp(to, "down") == 0 ? dsdn_fail(why, DSDN_E_IO, "down") : DSDN_OK;
}

static void each_node_of_a_hold_is_asked_with_its_own_address_pin_and_chunk(void **state)
{
    (void)state;
    static struct dsdn_hold hold = {
        .cnt = 2,
        .leaf = 9,
        .dialer = (struct dialer *)&node,
        .nodes = {{.id = {1}, .address = "down", .pin.fingerprint = {3}},
                  {.id = {2}, .chunk = {5}, .address = "slow", .pin.fingerprint = {4}}}};
    const struct dsdn_client_options client = {
        .genesis = sim_genesis, .key = &user, .seed = random_bytes, .tries = 1};
    offline = true;
    assert_int_equal(dsdn_hold_begin(&hold, &client, NOW_MS, NULL), DSDN_OK);
    assert_true(!dsdn_hold_poll(&hold, NOW_MS) && !hold.nodes[0].transfer && dialer_given == hold.dialer);
    assert_string_equal(dialled, "down 1 3;slow 2 4;");
    const struct transfer *t = hold.exchange.client->transfers[0];
    assert_true(t->chunk[0] == 5 && t->held_leaf == 9 && t->hold_ms == DSDN_HOLD_MAX_MS);
    hold.nodes[0].agreed = true;
    dsdn_hold_release(&hold, NOW_MS);
    assert_true(t->stopped && !hold.nodes[1].transfer && !hold.exchange.client->transfers[1]->hold_ms);
    dsdn_hold_end(&hold);
    offline = false;
}

static void a_check_has_one_try_and_separate_random_bytes_for_key_and_block(void **state)
{
    (void)state;
    static const uint8_t random[64] = {1, [32] = 2};
    const struct dsdn_check_options options = {
        .genesis = sim_genesis,
        .key = &user,
        .random = random,
        .address = "slow",
        .dialer = (struct dialer *)&node,
        .chunk = {.chunk = random, .leaf_root = random, .size = 1, .nodes = random, .node_cnt = 1}};
    struct dsdn_check c;
    offline = true;
    assert_int_equal(dsdn_check_begin(&c, &options, NOW_MS, NULL), DSDN_OK);
    assert_true(c.client->seed[0] == 1 && c.client->transfers[0]->random[0] == 2);
    assert_true(c.client->answer_ms == 10000 && c.client->busy_ms == 10000 && dialer_given == options.dialer);
    assert_false(dsdn_check_poll(&c, NOW_MS));
    assert_true(dsdn_check_poll(&c, NOW_MS + 3000) && !c.reached && c.error.code == DSDN_E_AGAIN);
    dsdn_check_end(&c);
    offline = false;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_node_passes_only_with_the_right_block),
                                       TEST(another_key_or_certificate_is_not_the_node),
                                       TEST(only_a_node_that_agreed_is_released),
                                       TEST(each_node_of_a_hold_is_asked_with_its_own_address_pin_and_chunk),
                                       TEST(a_check_has_one_try_and_separate_random_bytes_for_key_and_block)};
    if (dsdn_sign_self_test(NULL)) return 1;
    dsdn_sign_key_from_seed(&user, (const uint8_t[32]){7});
    dsdn_leaf_hash(bytes, sizeof bytes, chunk.hashes[0]);
    dsdn_leaves_root(chunk.hashes[0], 1, chunk.root);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

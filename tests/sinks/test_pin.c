/* Which rows pin a certificate, how a node keeps its own row right, and what a client refuses on real sockets. */
#include "tests/support/rent_util.h"

#include "net/link/identity.h"
#include "sinks/node/node.h"
#include "sinks/transfer/pin.h"

#define MINUTE_MS ((uint64_t)60000)
#define DAY_MS    (1440 * MINUTE_MS)

static struct chain chain;
static struct dsdn_node *node;
static const uint8_t *root; /* NULL: the node sends no heartbeats */

static const uint8_t *id(void)
{
    return key_bytes(&chain, NODE_0);
}

static struct dsdn_row_node *row(void)
{
    return dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), id()));
}

static struct pin pin(void)
{
    return pin_of(chain_state(&chain), id());
}

static int begin(void **unused)
{
    (void)unused;
    rent_open(&chain, (struct chain_options){.parameters = {{"row_fee", 0}}});
    chain.unchecked = true;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_node_free(node);
    node = NULL;
    root = NULL;
    chain_close(&chain);
    return 0;
}

/* ---- rows ---- */

static uint64_t checksum_of(const uint8_t fingerprint[32])
{
    uint8_t hash[32];
    dsdn_tagged("dsdn/pin/1", fingerprint, 32, hash);
    return hash[0] + 256u * hash[1] + 65536u * hash[2];
}

static void only_a_marked_fingerprint_is_binding(void **unused)
{
    (void)unused;
    struct dsdn_row_node *n = row();
    uint8_t real[32];
    identity_fingerprint(&chain.keys[NODE_0], IDENTITY_NO_EXPIRY, real);
    n->tls_not_after = pin_make(&chain.keys[NODE_0], chain.time_ms + DAY_MS, n->tls_fingerprint);
    assert_in_range(n->tls_not_after - chain.time_ms, DAY_MS, DAY_MS + 300 * MINUTE_MS);
    assert_int_equal(n->tls_not_after % (1 << 24), checksum_of(real));
    assert_true(pin().set && !pin().expired);
    assert_memory_equal(pin().fingerprint, real, 32);

    n->tls_not_after++; /* as an older release renews or retires */
    assert_false(pin().set);
    n->tls_not_after--;
    memset(n->tls_fingerprint, 0x33, 32); /* whatever a user has registered */
    assert_false(pin().set);
    for (int form = 0; form < 2; form++) { /* the forms of older releases, even if the time matches by chance */
        if (form) dsdn_tagged("dsdn/no-certificate/1", id(), 32, n->tls_fingerprint);
        if (!form) dsdn_sha256(id(), 32, n->tls_fingerprint);
        n->tls_not_after = (n->tls_not_after >> 24 << 24) + checksum_of(n->tls_fingerprint);
        assert_false(pin().set);
    }
    assert_false(pin_of(chain_state(&chain), real).set);
}

static void a_pin_expires_with_the_log(void **unused)
{
    (void)unused;
    uint64_t not_after = row()->tls_not_after = pin_make(&chain.keys[NODE_0], chain.time_ms + MINUTE_MS, row()->tls_fingerprint);
    chain_at(&chain, not_after - 1);
    assert_false(pin().expired);
    chain_at(&chain, not_after);
    assert_true(pin().set && pin().expired);
}

/* ---- the node ---- */

static void start(bool direct)
{
    dsdn_node_free(node);
    node = dsdn_node_new(
        &(struct dsdn_node_options){.genesis = chain.log.genesis.hash, .key = &chain.keys[NODE_0], .pins = true, .direct = direct});
    assert_non_null(node);
}

/* The node's bundle enters the log a second later.  Returns the number of events in it. */
static uint32_t turn(void)
{
    const struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms, .root = root};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(node, &view, NULL), 0);
    while (dsdn_node_next(node, &view, &out)) {
        assert_int_equal(out.what, DSDN_NODE_SAY);
        assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, out.bundle.bytes, out.bundle.len, NULL), 0);
    }
    chain_at(&chain, chain.time_ms + 1000);
    for (uint32_t i = 0; i < chain.log.prepared.op_cnt; i++) gives(OK, chain.log.prepared.outcomes[i]);
    return chain.log.prepared.op_cnt;
}

static void a_node_pins_once(void **unused)
{
    (void)unused;
    assert_false(pin().set);
    start(false);
    turn();
    assert_true(pin().set && !pin().expired);
    uint64_t not_after = row()->tls_not_after;
    chain_at(&chain, chain.time_ms + DAY_MS);
    start(false);
    turn();
    assert_int_equal(row()->tls_not_after, not_after);
}

static void a_node_renews_its_pin_and_replaces_a_wrong_one(void **unused)
{
    (void)unused;
    uint8_t own[32];
    row()->tls_not_after = pin_make(&chain.keys[NODE_0], chain.time_ms + 364 * DAY_MS, row()->tls_fingerprint);
    memcpy(own, row()->tls_fingerprint, 32);
    start(false);
    turn();
    turn();
    assert_true(pin().set && row()->tls_not_after > chain.time_ms + 3600 * DAY_MS);
    row()->tls_not_after = pin_make(&chain.keys[BOB], row()->tls_not_after, row()->tls_fingerprint);
    turn();
    assert_memory_equal(pin().fingerprint, own, 32);
}

static void a_pin_without_effect_is_repeated_after_a_pause(void **unused)
{
    (void)unused;
    start(false);
    turn();
    row()->tls_not_after++;
    chain_at(&chain, chain.time_ms + 9 * MINUTE_MS);
    turn();
    assert_false(pin().set);
    chain_at(&chain, chain.time_ms + MINUTE_MS);
    turn();
    assert_true(pin().set);
}

static void a_node_that_pays_waits_for_its_next_bundle(void **unused)
{
    (void)unused;
    start(true);
    chain_at(&chain, chain.time_ms + 10 * MINUTE_MS);
    assert_int_equal(turn(), 0);
    root = id();
    assert_int_equal(turn(), 2);
    assert_true(pin().set);
}

/* ---- clients ---- */

/* Whether the request reaches a listener with the key of NODE_0. */
static bool reaches(const uint8_t key[32], const struct pin *wanted)
{
    struct identity *identity;
    struct dsdn_carry *server, *client;
    struct dsdn_carry_in in;
    char address[32];
    uint16_t port;
    assert_int_equal(identity_new(&chain.keys[NODE_0], IDENTITY_NO_EXPIRY, &identity, NULL), 0);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.identity = identity}, &server, NULL), 0);
    assert_int_equal(dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true}, &client, NULL), 0);
    assert_int_equal(dsdn_carry_listen(server, "127.0.0.1:0", &port, NULL), 0);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", port);
    bool arrived = false, lost = pin_ask(client, address, key, wanted, 1, (struct dsdn_view){key, 32}, (struct dsdn_view){NULL, 0}, NULL);
    while (!lost && !(arrived = dsdn_carry_next(server, &in)) && !(lost = dsdn_carry_next(client, &in))) dsdn_carry_wait(server, 1);
    if (arrived) dsdn_carry_release(server, &in);
    dsdn_carry_free(client);
    dsdn_carry_free(server);
    identity_free(identity);
    return arrived;
}

static void a_client_refuses_another_key_or_certificate(void **unused)
{
    (void)unused;
    row()->tls_not_after = pin_make(&chain.keys[NODE_0], chain.time_ms + DAY_MS, row()->tls_fingerprint);
    struct pin right = pin(), expired = right, other = right;
    expired.expired = true;
    identity_fingerprint(&chain.keys[NODE_0], chain.time_ms + DAY_MS, other.fingerprint);
    assert_true(reaches(id(), &right));
    assert_true(reaches(id(), NULL));
    assert_false(reaches(id(), &other));
    assert_false(reaches(id(), &expired));
    assert_false(reaches(key_bytes(&chain, BOB), NULL));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(only_a_marked_fingerprint_is_binding),
                                       TEST(a_pin_expires_with_the_log),
                                       TEST(a_node_pins_once),
                                       TEST(a_node_renews_its_pin_and_replaces_a_wrong_one),
                                       TEST(a_pin_without_effect_is_repeated_after_a_pause),
                                       TEST(a_node_that_pays_waits_for_its_next_bundle),
                                       TEST(a_client_refuses_another_key_or_certificate)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

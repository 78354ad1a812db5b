/* The genesis from simulated peers: the largest one, from among liars, and with no hash to check it against. */
#include "tests/support/follow_util.h"
#include "tests/support/peer_net.h"

#include "adapters/p2p/genesis_exchange.h"
#include "log/hash.h"

enum { ALLOCATION_LEN = 66, ALLOCATIONS = DSDN_GENESIS_MAX / ALLOCATION_LEN - 10 };

struct peer {
    struct genesis_exchange exchange;
    struct peer_host *host;
    struct dsdn_view own;
};

static struct net net;
static struct peer_net *links;
static struct peer peers[12], *newcomer = peers;
static uint8_t bytes[DSDN_GENESIS_MAX + 1];
static const uint8_t unknown[32];

static struct dsdn_view own(void *self)
{
    return ((const struct peer *)self)->own;
}

static struct peer *add_peer(const uint8_t claim[32], struct dsdn_view served)
{
    char address[32];
    struct peer *p = &peers[links->host_cnt];
    (void)snprintf(address, sizeof address, "11.%u.0.1", links->host_cnt);
    *p = (struct peer){.host = peer_net_add(links, address, NULL), .own = served};
    peer_host_stop(p->host);
    memcpy(p->host->options.genesis, claim, 32);
    peer_host_start(p->host);
    p->exchange = (struct genesis_exchange){.swarm = p->host->swarm, .own = own, .self = p};
    need(swarm_add(p->host->swarm, &genesis_protocol, &p->exchange, &error));
    return p;
}

static struct peer *dial(const uint8_t claim[32], struct dsdn_view served)
{
    struct peer *p = add_peer(claim, served);
    assert_non_null(peer_net_link(newcomer->host, p->host));
    return p;
}

static bool is_banned(const struct peer *p)
{
    return swarm_is_banned(newcomer->host->swarm, p->host->key.public_key, NULL);
}

static int set_up(void **state)
{
    (void)state;
    links = peer_net_new(1);
    add_peer(unknown, (struct dsdn_view){NULL, 0});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    peer_net_free(links);
    assert_int_equal(newcomer->exchange.downloads, 0);
    dsdn_genesis_free(&newcomer->exchange.found);
    net_close(&net);
    return 0;
}

static void allocate(struct dsdn_ev_genesis_declared *g)
{
    for (uint32_t i = 0; i < ALLOCATIONS; i++) {
        dsdn_store32_be(bytes + (size_t)i * ALLOCATION_LEN, i + 1);
        bytes[(size_t)i * ALLOCATION_LEN + 33] = 1;
    }
    g->allocations = (struct dsdn_list){bytes, ALLOCATIONS, ALLOCATIONS * ALLOCATION_LEN};
}

static void test_the_largest_among_liars(void **state)
{
    (void)state;
    net_amend = allocate;
    net_open(&net, true, NULL);
    const uint8_t *hash = net.genesis.hash;
    assert_true(net.genesis.len > DSDN_GENESIS_MAX - 1024);
    const struct peer *too_long = dial(hash, (struct dsdn_view){bytes, DSDN_GENESIS_MAX + 1});
    const struct peer *cut = dial(hash, (struct dsdn_view){net.genesis.bytes, GENESIS_PIECE}), *empty = dial(hash, (struct dsdn_view){NULL, 0});
    dial(hash, (struct dsdn_view){bytes, 1})->host->deaf = true;
    const struct peer *honest = dial(hash, (struct dsdn_view){net.genesis.bytes, net.genesis.len});
    genesis_want(&newcomer->exchange, hash);
    peer_net_run(links, 3000);
    assert_int_equal(newcomer->exchange.found.len, net.genesis.len);
    assert_memory_equal(newcomer->exchange.found.hash, hash, 32);
    assert_true(is_banned(too_long) && is_banned(cut) && !is_banned(empty) && !is_banned(honest));
}

static void test_without_a_hash_the_first_dialled_peer_counts(void **state)
{
    struct dsdn_genesis other;
    (void)state;
    net_open(&net, false, NULL);
    need(dsdn_genesis_decode(&other, net.genesis.bytes, net.genesis.len, &error));
    net_close(&net);
    net_open(&net, true, NULL);
    genesis_want(&newcomer->exchange, unknown);
    assert_non_null(peer_net_link(add_peer(other.hash, (struct dsdn_view){other.bytes, other.len})->host, newcomer->host));
    struct peer *first = dial(net.genesis.hash, (struct dsdn_view){NULL, 0});
    dial(other.hash, (struct dsdn_view){other.bytes, other.len});
    peer_net_run(links, 1000);
    assert_null(newcomer->exchange.found.bytes);
    assert_string_equal(newcomer->exchange.failure.message, "11.2.0.1:45831: it does not have the genesis");
    first->own = (struct dsdn_view){net.genesis.bytes, net.genesis.len};
    peer_net_run(links, 6000);
    assert_memory_equal(newcomer->exchange.found.hash, net.genesis.hash, 32);
    dsdn_genesis_free(&other);
}

/* A caller that waits in short steps asks again and again. */
static void test_asking_again_keeps_the_first_hash(void **state)
{
    (void)state;
    net_open(&net, true, NULL);
    links->latency_ms = 130;
    const struct peer *honest = dial(net.genesis.hash, (struct dsdn_view){net.genesis.bytes, net.genesis.len});
    for (int i = 0; i < 100 && !newcomer->exchange.found.bytes; i++) {
        genesis_want(&newcomer->exchange, unknown);
        peer_net_run(links, 10);
    }
    assert_false(is_banned(honest));
    assert_non_null(newcomer->exchange.found.bytes);
}

/* It may be of a newer format. */
static void test_an_unreadable_genesis_with_the_right_hash_is_not_banned(void **state)
{
    uint8_t hash[32];
    (void)state;
    net_open(&net, true, NULL);
    dsdn_tagged("dsdn/genesis/1", unknown, sizeof unknown, hash);
    const struct peer *honest = dial(hash, (struct dsdn_view){unknown, sizeof unknown});
    genesis_want(&newcomer->exchange, hash);
    peer_net_run(links, 1000);
    assert_int_equal(newcomer->exchange.failure.code, DSDN_E_MALFORMED);
    assert_true(newcomer->exchange.wanted && !newcomer->exchange.found.bytes && !is_banned(honest));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_largest_among_liars, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_asking_again_keeps_the_first_hash, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_without_a_hash_the_first_dialled_peer_counts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_unreadable_genesis_with_the_right_hash_is_not_banned, set_up,
                                        tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=genesis_want --wrap=p2p_turn --wrap=swarm_ended --wrap=swarm_count --wrap=swarm_counters
   --wrap=clock_ticks --wrap=clock_time --wrap=clock_gettime --wrap=dns_start */
/* How a program that joins a network gets its genesis, and what it says if no peer sends it. */
#include "tests/support/chain_util.h"

#include "adapters/p2p/genesis_exchange.h"
#include "services/host/p2p/peering.h"
#include "tests/support/host_says.h"
#include "services/host/p2p/genesis.h"
#include "net/link/dns.h"

static struct path dir;
static struct peering g;
static struct dsdn_error failure;
static struct {
    uint64_t arrival_ms;
    struct genesis_exchange *exchange;
    const struct swarm_end *ends;
    uint32_t end_cnt, links;
    struct swarm_counters counters;
    int code; /* of the last download */
} mock;

INSTEAD(int, clock_gettime, (clockid_t clock, struct timespec *out))
{
    (void)clock;
    *out =
        (struct timespec){.tv_sec = (time_t)(ticks_ms / 1000), .tv_nsec = (long)(ticks_ms % 1000 * 1000000)};
    return 0;
}

INSTEAD(void, genesis_want, (struct genesis_exchange * exchange, const uint8_t hash[32]))
{
    (void)hash;
    mock.exchange = exchange;
    if (mock.code) dsdn_fail(&exchange->failure, mock.code, "it sent too little");
}

INSTEAD(bool, p2p_turn, (struct p2p * p, uint32_t wait_ms))
{
    assert_true(!p->listener && !p->proofs && p->options.role == ROLE_NONE &&
                p->options.class_ == CLASS_NONE);
    ticks_ms += wait_ms;
    if (ticks_ms >= mock.arrival_ms)
        assert_int_equal(chain_genesis(&mock.exchange->found, &(struct chain_options){.level = 1}, NULL), 0);
    return false;
}

INSTEAD(const struct swarm_end *, swarm_ended, (const struct swarm *s, uint32_t index))
{
    return (void)s, index < mock.end_cnt ? &mock.ends[index] : NULL;
}

INSTEAD(uint32_t, swarm_count, (const struct swarm *s))
{
    return (void)s, mock.links;
}

INSTEAD(const struct swarm_counters *, swarm_counters, (const struct swarm *s))
{
    return (void)s, &mock.counters;
}

static int begin(void **unused)
{
    (void)unused;
    dir = scratch_make();
    memset(&mock, 0, sizeof mock);
    ticks_ms = unix_ms = 1000000;
    return dsdn_sign_self_test(NULL);
}

static int end(void **unused)
{
    (void)unused;
    peering_free(&g);
    scratch_remove(&dir);
    return 0;
}

static void resolve(enum peering_program program, bool has_peer)
{
    const struct peering_options options = {.join = has_peer ? "127.0.0.1:1" : NULL, .listen = "127.0.0.1:0"};
    peering_free(&g);
    assert_int_equal(peering_resolve(&g, &options, program, dir.text, NULL), 0);
}

static int fetch(uint32_t timeout_ms, uint64_t delay_ms)
{
    forget_lines();
    mock.arrival_ms = ticks_ms + delay_ms;
    return peering_genesis(
        &g, NULL, &(struct peering_fetch){.lines = noted_lines(), .timeout_ms = timeout_ms}, &failure);
}

static bool is_saved(void)
{
    return access(sub(&dir, "genesis.json").text, F_OK) == 0;
}

static void a_fetched_genesis_stays_only_with_the_settings(void **unused)
{
    uint8_t hash[32] = {0};
    (void)unused;
    for (int second = 0; second < 2; second++) {
        resolve(PEERING_NODE, true);
        assert_false(is_saved());
        memcpy(g.config.genesis, hash, 32);
        assert_int_equal(fetch(0, second ? 3400 : 3000), 0);
        assert_int_equal(count_in(said, "keeps trying"), second);
        assert_true(is_saved() && g.is_unverified == !second);
        assert_string_equal(g.config.network_id, "test");
        memcpy(hash, g.config.genesis, 32);
    }
    assert_int_equal(peering_save(&g, 1, NULL), 0);
    resolve(PEERING_NODE, false);
    assert_int_equal(fetch(1, 1000), 0);
}

static void another_hash_or_name_is_refused(void **unused)
{
    (void)unused;
    for (uint8_t by_hash = 0; by_hash < 2; by_hash++) {
        resolve(PEERING_NODE, true);
        g.config.genesis[0] = by_hash;
        assert_true(config_set(&g.config.network_id, by_hash ? "test" : "other"));
        assert_int_equal(fetch(0, 0), DSDN_E_WRONG_GENESIS);
        assert_has(failure.message, "%s",
                   by_hash ? "than the one to join (genesis 01000000)" : "is called 'test'");
        assert_false(is_saved());
    }
}

static void a_bootstrap_node_fetches_only_to_learn_the_hash(void **unused)
{
    (void)unused;
    for (int i = 0; i < 3; i++) {
        resolve(PEERING_BOOTSTRAP, i > 0);
        g.config.genesis[0] = i == 1;
        assert_true(!fetch(0, 0) && is_saved() == (i == 2));
    }
    resolve(PEERING_NODE, false);
    assert_int_equal(fetch(0, 0), DSDN_E_USAGE);
}

static bool always(void *self)
{
    return (void)self, true;
}

static const char *timeout_message(void)
{
    assert_int_equal(fetch(4000, 4001), DSDN_E_IO);
    assert_lacks(said, "keeps trying");
    return failure.message;
}

static void a_timeout_names_three_dialled_addresses(void **unused)
{
#define END(number, is_outbound, why)                                                                        \
    {                                                                                                        \
        .address = {{[15] = 1}, number}, .outbound = is_outbound, .text = why                                \
    }
    static const struct swarm_end ends[] = {END(9, false, "a"), END(1, true, "b"), END(1, true, "c"),
                                            END(2, true, "d"),  END(3, true, "e"), END(4, true, "f")};
    (void)unused;
    resolve(PEERING_NODE, true);
    mock.counters.dials = 1;
    mock.code = DSDN_E_WRONG_GENESIS;
    assert_has(timeout_message(), "4 s; no peer has responded");
    mock.links = 1;
    assert_has(timeout_message(), "4 s; no connected peer has it");
    mock.ends = ends, mock.end_cnt = 6, mock.code = DSDN_E_IO;
    assert_string_equal(
        timeout_message(),
        "no peer sent the genesis within 4 s; it sent too little; [::1]:1: b; [::1]:2: d; [::1]:3: e");
    mock.arrival_ms = ticks_ms + 1000;
    assert_int_equal(
        peering_genesis(&g, NULL, &(struct peering_fetch){.lines = noted_lines(), .cancelled = always}, NULL),
        DSDN_E_INTERRUPTED);
}

static bool never(void *self)
{
    return self != &mock;
}

static void a_seed_is_enough_to_fetch_from(void **unused)
{
    (void)unused;
    resolve(PEERING_NODE, false);
    assert_true(config_list_add(&g.dialed.dns_seeds, "seed.invalid"));
    mock.arrival_ms = ticks_ms + 1000;
    assert_int_equal(peering_genesis(&g, NULL, &(struct peering_fetch){noted_lines(), 0, never, &mock}, NULL),
                     0);
}

static void peers_get_the_saved_genesis_until_the_log_is_open(void **unused)
{
    (void)unused;
    static struct follower follower = {.genesis.len = 5};
    struct dsdn_genesis genesis;
    struct p2p *p;
    sig_atomic_t stopped = 0;
    resolve(PEERING_NODE, true);
    assert_int_equal(fetch(0, 0), 0);
    assert_int_equal(p2p_open(&(struct p2p_options){.dir = dir.text, .class_ = CLASS_NONE, .genesis = {1}},
                              noted_lines(), &p, NULL),
                     0);
    for (int same = 0; same < 2; same++) {
        assert_int_equal(p2p_fetch_genesis(p, 1000, &stopped, &genesis, NULL), 0);
        assert_false(mock.exchange->wanted);
        assert_int_equal(mock.exchange->own(p).len, same ? genesis.len : 0);
        memcpy(p->options.genesis, genesis.hash, 32);
        assert_int_equal(mock.exchange->own(p).len,
                         same ? genesis.len : 0); /* the file is read once for each fetch */
        dsdn_genesis_free(&genesis);
    }
    p->follower = &follower;
    assert_int_equal(mock.exchange->own(p).len, 5);
    p->follower = NULL;
    p2p_close(p);
}

INSTEAD(int, dns_start, (const struct dns_options *options, struct dns_lookup **lookup, ERROR))
{
    (void)options, (void)lookup;
    return dsdn_fail(why, DSDN_E_IO, "no DNS in this test");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_fetched_genesis_stays_only_with_the_settings),
        TEST(another_hash_or_name_is_refused),
        TEST(a_bootstrap_node_fetches_only_to_learn_the_hash),
        TEST(a_timeout_names_three_dialled_addresses),
        TEST(a_seed_is_enough_to_fetch_from),
        TEST(peers_get_the_saved_genesis_until_the_log_is_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

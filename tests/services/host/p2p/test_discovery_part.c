/* link: --wrap=discovery_open --wrap=uv_timer_start --wrap=peers_file_load --wrap=peers_file_save
   --wrap=dns_start --wrap=dns_cancel --wrap=discovery_resolved --wrap=clock_ticks --wrap=clock_time
   --wrap=clock_gettime --wrap=p2p_state */
/* When a p2p saves its address book, what it does with one that it cannot load, and what it logs about names.
 */
#include "tests/support/host_says.h"

#include "tests/support/chain_util.h"

#include "net/link/dns.h"
#include "services/host/p2p/discovery.h"
#include "services/host/p2p/peers_file.h"

static struct path dir;
static struct p2p_options options;
static struct p2p *p2p;
static struct {
    struct discovery_options discovery;
    struct dns_options dns;
    uv_timer_t *timer;
    uv_timer_cb on_timer;
    uint64_t pause_ms;
    const char *path;
    uint8_t genesis;
    unsigned saves, cancelled;
    char resolved[64];
    struct dsdn_state *state;
} mock;

INSTEAD(const struct dsdn_state *, p2p_state, (const struct p2p *p))
{
    return (void)p, mock.state;
}

INSTEAD(int, clock_gettime, (clockid_t clock, struct timespec *out))
{
    (void)clock;
    *out =
        (struct timespec){.tv_sec = (time_t)(ticks_ms / 1000), .tv_nsec = (long)(ticks_ms % 1000 * 1000000)};
    return 0;
}

INSTEAD(int, discovery_open,
        (struct swarm * s, const struct discovery_options *o, struct discovery **d, ERROR))
{
    mock.discovery = *o;
    return __real_discovery_open(s, o, d, why);
}

INSTEAD(int, uv_timer_start, (uv_timer_t * timer, uv_timer_cb callback, uint64_t timeout, uint64_t repeat))
{
    (void)repeat;
    if ((void *)timer == p2p->discovery_part)
        mock.timer = timer, mock.on_timer = callback, mock.pause_ms = timeout;
    return 0;
}

INSTEAD(int, peers_file_load, (const char *path, struct book *b, ERROR))
{
    mock.path = path;
    b->genesis[0] = mock.genesis;
    return call_fails("load", why);
}

INSTEAD(int, peers_file_save, (const char *path, const struct book *b, ERROR))
{
    (void)path, (void)b;
    mock.saves++;
    return call_fails("save", why);
}

INSTEAD(int, dns_start, (const struct dns_options *o, struct dns_lookup **lookup, ERROR))
{
    (void)lookup;
    mock.dns = *o;
    return call_fails("dns", why);
}

INSTEAD(void, dns_cancel, (struct dns_lookup * lookup))
{
    (void)lookup;
    mock.cancelled++;
}

INSTEAD(void, discovery_resolved,
        (struct discovery * d, uint32_t number, const struct ip_port *addresses, uint32_t cnt,
         const char *failure))
{
    (void)d, (void)addresses;
    (void)snprintf(mock.resolved, sizeof mock.resolved, "%u: %u %s", number, cnt,
                   failure ? failure : "found");
}

static int reopen(void)
{
    p2p_close(p2p);
    forget_lines();
    mock.path = NULL;
    return p2p_open(&options, noted_lines(), &p2p, NULL);
}

static int begin(void **unused)
{
    (void)unused;
    memset(&mock, 0, sizeof mock);
    dir = scratch_make();
    ticks_ms = unix_ms = 1000000;
    options = (struct p2p_options){.dir = dir.text, .genesis = {1}, .class_ = CLASS_NONE, .dns_ms = 77};
    return dsdn_sign_self_test(NULL) || reopen();
}

static int end(void **unused)
{
    (void)unused;
    p2p_close(p2p);
    p2p = NULL;
    scratch_remove(&dir);
    return 0;
}

static unsigned saves_after_timer(void)
{
    mock.on_timer(mock.timer);
    return mock.saves;
}

static void changes_are_saved_at_growing_intervals_until_it_works(void **unused)
{
    static const uint64_t pauses_s[] = {2, 4, 8, 16, 32, 64, 128, 256, 300, 300};
    (void)unused;
    for (size_t i = 0; i < sizeof pauses_s / sizeof *pauses_s; i++) {
        assert_int_equal(mock.pause_ms, 1000 * pauses_s[i]);
        assert_int_equal(saves_after_timer(), 0);
    }
    mock.discovery.book->changes++;
    fail_named("save", DSDN_E_LOCKED);
    assert_true(saves_after_timer() == 1 && !*said);
    fail_named("save", DSDN_E_IO);
    assert_int_equal(saves_after_timer(), 2);
    assert_has(said, "peers.dat cannot be saved");
    forget_lines();
    assert_true(saves_after_timer() == 3 && *said);
    assert_int_equal(saves_after_timer(), 3);
}

static void only_a_bad_book_is_moved_aside(void **unused)
{
    static const struct {
        int code;
        uint8_t saved_genesis, genesis;
        bool warns, moved;
    } cases[] = {{DSDN_OK, 1, 1, false, false},         {DSDN_OK, 0, 1, false, false},
                 {DSDN_OK, 1, 0, false, false},         {DSDN_OK, 2, 1, true, true},
                 {DSDN_E_MALFORMED, 0, 1, true, true},  {DSDN_E_IO, 0, 1, true, false},
                 {DSDN_E_NO_MEMORY, 0, 1, true, false}, {DSDN_E_NOT_FOUND, 0, 1, false, false}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        spew(sub(&dir, "peers.dat").text, (const uint8_t *)"x", 1);
        mock.genesis = cases[i].saved_genesis;
        options.genesis[0] = cases[i].genesis;
        if (cases[i].code) fail_named("load", cases[i].code);
        assert_int_equal(reopen(), 0);
        assert_int_equal(count_in(said, "cannot be used"), cases[i].warns);
        assert_int_equal(unlink(sub(&dir, "peers.dat.bad").text) == 0, cases[i].moved);
        assert_int_equal(mock.discovery.book->genesis[0], 1);
        assert_int_equal(dsdn_load64(mock.discovery.book->secret) != 0, cases[i].code || cases[i].warns);
    }
}

static void a_relative_file_needs_a_directory(void **unused)
{
    static char name[PATH_MAX + 1];
    (void)unused;
    options.peers_file = "book";
    assert_int_equal(reopen(), 0);
    assert_string_equal(mock.path, sub(&dir, "book").text);
    options.dir = NULL;
    assert_true(!reopen() && !mock.path);
    mock.discovery.book->changes++;
    assert_int_equal(saves_after_timer(), 0);
    options.peers_file = memset(name, '/', PATH_MAX - 1);
    assert_int_equal(reopen(), 0);
    assert_string_equal(mock.path, name);
    name[PATH_MAX - 1] = 'x';
    assert_int_equal(reopen(), DSDN_E_USAGE);
}

static void each_lookup_is_answered_or_cancelled(void **unused)
{
    struct dns_options lookups[3];
    (void)unused;
    for (uint32_t i = 0; i < 3; i++) {
        mock.discovery.resolve(p2p, "seed.invalid", 5 + i);
        lookups[i] = mock.dns;
    }
    assert_int_equal(mock.dns.timeout_ms, 77);
    mock.dns.done(lookups[1].self, NULL, 0, "timeout");
    assert_string_equal(mock.resolved, "6: 0 timeout");
    assert_has(said, "seed.invalid cannot be resolved: timeout");
    forget_lines();
    mock.dns.done(lookups[0].self, &(struct ip_port){.port = 1}, 1, NULL);
    assert_string_equal(mock.resolved, "5: 1 found");
    assert_has(said, "'level':'info'");
    fail_named("dns", DSDN_E_IO);
    mock.discovery.resolve(p2p, "seed.invalid", 8);
    assert_string_equal(mock.resolved, "8: 0 dns was made to fail");
    assert_true(!reopen() && mock.cancelled == 1);
}

static void isolation_is_logged_after_three_seconds(void **unused)
{
    (void)unused;
    mock.discovery.isolated(p2p, "alone");
    ticks_ms += 2999;
    mock.discovery.isolated(p2p, "alone");
    assert_string_equal(said, "");
    ticks_ms++;
    mock.discovery.isolated(p2p, "alone");
    assert_has(said, "alone");
    mock.discovery.isolated(p2p, NULL);
    assert_has(said, "'level':'info'");
}

static void a_malformed_source_is_skipped(void **unused)
{
    static const char *const peers[] = {"a:b", "peer.invalid", NULL}, *const seeds[] = {"c:d", "seed.invalid",
                                                                                        NULL};
    (void)unused;
    options.static_peers = peers;
    options.dns_seeds = seeds;
    assert_int_equal(reopen(), 0);
    assert_true(count_in(said, "skipped the static peer") == 1 &&
                count_in(said, "skipped the DNS seed") == 1);
    assert_false(discovery_source(p2p->discovery, 0)->is_seed);
    assert_true(discovery_source(p2p->discovery, 1)->is_seed);
    assert_null(discovery_source(p2p->discovery, 2));
}

static void a_process_does_not_look_for_itself(void **unused)
{
    static struct chain chain;
    const struct dsdn_sign_key key = key_of(BOB);
    const struct dsdn_rec_validator_entry validator = {.id = key.public_key, .stake = {0, 50000 * TOKEN}};
    (void)unused;
    options.key = &key;
    assert_int_equal(reopen(), 0);
    chain_open(&chain, &(struct chain_options){.validator_cnt = 1, .validators = &validator});
    mock.state = chain_state(&chain);
    assert_int_equal(mock.discovery.holders(p2p), 1u << ROLE_COORDINATOR);
    memcpy(dsdn_sys_head_edit(mock.state, 0)->authority, key.public_key, 32);
    assert_int_equal(mock.discovery.holders(p2p), 0);
    memset(dsdn_sys_head_edit(mock.state, 0)->authority, 0, 32);
    assert_int_equal(mock.discovery.holders(p2p), 0);
    mock.state = NULL;
    chain_close(&chain);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(changes_are_saved_at_growing_intervals_until_it_works),
        TEST(only_a_bad_book_is_moved_aside),
        TEST(a_relative_file_needs_a_directory),
        TEST(each_lookup_is_answered_or_cancelled),
        TEST(isolation_is_logged_after_three_seconds),
        TEST(a_malformed_source_is_skipped),
        TEST(a_process_does_not_look_for_itself),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

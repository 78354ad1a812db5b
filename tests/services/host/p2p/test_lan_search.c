/* link: --wrap=lan_child_start --wrap=lan_child_read --wrap=lan_child_stop --wrap=clock_ticks */
/* Which peers --join lan takes, and how long it searches.  The child process and the clock are mocks. */
#include "net/clock.h"
#include "services/host/p2p/lan_child.h"
#include "services/host/p2p/lan_search.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

static struct lan_hint hints[16]; /* one arrives in each read */
static size_t hint_cnt, delivered;
static uint64_t now_ms;
static bool is_running, has_crashed;
static struct config config;
static struct dsdn_error error;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(int, lan_child_start, (struct lan_child * c, const char *const *arguments, ERROR))
{
    (void)c;
    assert_true(!strcmp(arguments[1], "--mdns") && !arguments[2]);
    int rc = call_fails("start", why);
    is_running = !rc;
    return rc;
}

INSTEAD(bool, lan_child_read, (struct lan_child * c, uint32_t wait_ms, void (*take)(void *self, const struct lan_hint *hint), void *self))
{
    (void)c;
    now_ms += wait_ms;
    if (delivered < hint_cnt) take(self, &hints[delivered++]);
    return !has_crashed;
}

INSTEAD(int, lan_child_stop, (struct lan_child * c))
{
    (void)c;
    is_running = false;
    return 0;
}

static int reset(void **state)
{
    (void)state;
    config_free(&config);
    config = (struct config){0};
    hint_cnt = 0;
    has_crashed = false;
    return 0;
}

static void announce(const char *address, uint8_t genesis, const char *network)
{
    struct lan_hint *h = &hints[hint_cnt++];
    *h = (struct lan_hint){.kind = LAN_PEER, .genesis = {genesis}, .key = {0xab}};
    assert_true(ip_parse(address, 7, &h->address));
    (void)snprintf(h->network, sizeof h->network, "%s", network);
}

static int search(void)
{
    now_ms = delivered = 0;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = lan_search(&config, &error);
    assert_false(is_running);
    return rc;
}

static void expect_peers(const char *expected)
{
    char found[256] = "";
    assert_int_equal(search(), DSDN_OK);
    for (uint32_t i = 0; i < config.static_peers.cnt; i++) {
        const char *peer = config.static_peers.items[i];
        assert_true(!strncmp(peer, "ab00", 4) && peer[64] == '@');
        strcat(strcat(found, i ? " " : ""), peer + 65);
    }
    assert_string_equal(found, expected);
}

static void expect_failure(int code, const char *text)
{
    assert_int_equal(search(), code);
    if (!strstr(error.message, text)) fail_msg("no \"%s\" in: %s", text, error.message);
    assert_int_equal(config.static_peers.cnt, 0);
}

static void the_whole_name_must_match(void **state)
{
    (void)state;
    assert_true(config_set(&config.network_id, "my net"));
    announce("10.0.0.1", 1, "my?network");
    announce("10.0.0.2", 2, "my?ne");
    announce("10.0.0.3", 3, "my-net");
    expect_failure(DSDN_E_IO, "no peer of this network has answered");
    assert_int_equal(now_ms, 8000);
    announce("10.0.0.4", 4, "my?net");
    expect_peers("10.0.0.4:7");
}

static void the_genesis_overrules_the_name(void **state)
{
    (void)state;
    assert_true(config_set(&config.network_id, "one"));
    config.genesis[0] = 2;
    announce("10.0.0.1", 1, "one");
    announce("10.0.0.2", 2, "two");
    expect_peers("10.0.0.2:7");
}

static void four_distinct_private_peers_are_kept(void **state)
{
    static const char *const addresses[] = {"127.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.1:8", "10.0.0.2", "10.0.0.3", "10.0.0.4"};
    (void)state;
    hints[hint_cnt++] = (struct lan_hint){.kind = LAN_MAPPED};
    assert_true(ip_parse("10.0.0.9", 7, &hints[0].address));
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) announce(addresses[i], 1, "one");
    expect_peers("10.0.0.1:7 10.0.0.1:8 10.0.0.2:7 10.0.0.3:7");
    assert_int_equal(now_ms, 4000);
}

static void several_networks_are_refused(void **state)
{
    (void)state;
    announce("10.0.0.1", 1, "same");
    announce("10.0.0.2", 2, "same");
    expect_failure(DSDN_E_USAGE, "\"same\" (genesis 01000000) at 10.0.0.1:7, \"same\" (genesis 02000000) at 10.0.0.2:7");
    announce("10.0.0.3", 3, "third");
    announce("10.0.0.4", 4, "fourth");
    expect_failure(DSDN_E_USAGE, "third");
    assert_null(strstr(error.message, "fourth"));
}

static void failures_of_the_child_end_the_search(void **state)
{
    (void)state;
    fail_named("start", DSDN_E_NOT_FOUND);
    expect_failure(DSDN_E_IO, "start was made to fail");
    announce("10.0.0.1", 1, "one");
    hints[hint_cnt++] = (struct lan_hint){.kind = LAN_PROBLEM, .problem = LAN_NO_MDNS};
    expect_failure(DSDN_E_IO, lan_problem_text(LAN_NO_MDNS));
    assert_true(now_ms < 1000);
    has_crashed = true;
    expect_failure(DSDN_E_IO, "dsdn-lan has ended");
}

static void silence_names_the_network_only_if_one_was_given(void **unused)
{
    (void)unused;
    expect_failure(DSDN_E_IO, "no peer has answered on the local network within 8 s");
    config.genesis[31] = 1;
    expect_failure(DSDN_E_IO, "no peer of this network has answered");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, reset)
    const struct CMUnitTest tests[] = {
        TEST(the_whole_name_must_match),
        TEST(the_genesis_overrules_the_name),
        TEST(four_distinct_private_peers_are_kept),
        TEST(several_networks_are_refused),
        TEST(failures_of_the_child_end_the_search),
        TEST(silence_names_the_network_only_if_one_was_given),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

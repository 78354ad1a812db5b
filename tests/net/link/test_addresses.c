/* link: --wrap=listener_address */
/* How addresses are read, classified and compared, and the token bucket that limits them.  No socket is
 * opened. */
#include "net/link/covers.h"
#include "net/rate.h"
#include "net/rpc/resolve.h"
#include "tests/support/scratch.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char *listening;

static struct ip_port address_of(const char *text)
{
    struct ip_port a;
    if (!ip_parse(text, 7, &a)) fail_msg("%s", text);
    return a;
}

__typeof__(listener_address) __wrap_listener_address;
struct ip_port __wrap_listener_address(const struct listener *l)
{
    (void)l;
    return address_of(listening);
}

static void each_range_has_its_scope(void **state)
{
    static const char *const addresses[][20] = {
        [IP_INVALID] = {"0.255.0.1", "224.0.0.0", "255.255.255.255", "169.254.0.1", "::", "::2", "fe80::1",
                        "ff02::1", "1fff::", "4000::", "fbff::"},
        [IP_LOOPBACK] = {"127.0.0.1", "127.255.0.0", "::1"},
        [IP_PRIVATE] = {"10.0.0.0", "172.16.0.0", "172.31.0.0", "192.168.0.0", "100.64.0.0", "100.127.0.0",
                        "fc00::", "fdff::"},
        [IP_PUBLIC] = {"1.0.0.0", "223.0.0.0", "169.253.0.0", "168.254.0.0", "172.15.0.0", "172.32.0.0",
                       "173.16.0.0", "192.169.0.0", "193.168.0.0", "100.63.0.0", "100.128.0.0", "100.192.0.0",
                       "101.64.0.0", "2000::", "3fff::", "2000::ffff:10.0.0.1"}};
    (void)state;
    for (unsigned scope = 0; scope < COUNT(addresses); scope++)
        for (const char *const *text = addresses[scope]; *text; text++) {
            const struct ip_port a = address_of(*text);
            if (ip_scope(&a) != scope) fail_msg("%s", *text);
        }
}

static void hosts_and_groups_end_at_their_prefixes(void **state)
{
    static const struct {
        const char *a, *b;
        bool same_host, same_group;
    } cases[] = {{"1.2.3.4:1", "1.2.3.4:2", true, true},
                 {"1.2.3.4", "1.2.3.5", false, true},
                 {"1.2.0.0", "1.2.128.0", false, true},
                 {"1.2.0.0", "1.3.0.0", false, false},
                 {"2001:db8::", "2001:db8:0:0:8000::", true, true},
                 {"2001:db8::", "2001:db8:0:1::", false, true},
                 {"2001:db8::", "2001:db8:8000::", false, true},
                 {"2001:db8::", "2001:db9::", false, false},
                 {"32.1.0.0", "2001::", false, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct ip_port a = address_of(cases[i].a), b = address_of(cases[i].b);
        if (ip_equal(&a, &b) || (ip_host(&a) == ip_host(&b)) != cases[i].same_host ||
            (ip_group(&a) == ip_group(&b)) != cases[i].same_group)
            fail_msg("case %zu", i);
    }
}

static void addresses_survive_text_and_socket_form(void **state)
{
    static const char *const cases[][2] = {
        {"1.2.3.4", "1.2.3.4:7"},
        {"1.2.3.4:65535", "1.2.3.4:65535"},
        {"::1:80", "[::0.1.0.128]:7"},
        {"[::1]", "[::1]:7"},
        {"[2001:db8::1]:258", "[2001:db8::1]:258"},
        {"0000:0000:0000:0000:0000:ffff:100.100.100.100", "100.100.100.100:7"}};
    static const char *const refused[] = {"",
                                          "host",
                                          "1.2.3.4:",
                                          "1.2.3.4:65536",
                                          "1.2.3.4:4294967297",
                                          "1.2.3.4:1x",
                                          "[1.2.3.4]",
                                          "[::1",
                                          "[::1]80",
                                          "0000:0000:0000:0000:0000:ffff:100.100.100.1000"};
    struct sockaddr_storage name;
    struct ip_port a;
    char text[IP_TEXT_CAP];
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++)
        if (ip_parse(refused[i], 7, &a)) fail_msg("%s", refused[i]);
    for (size_t i = 0; i < COUNT(cases); i++) {
        a = address_of(cases[i][0]);
        assert_int_equal(ip_to_socket(&a, &name),
                         *cases[i][1] == '[' ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in));
        a = ip_from_socket((struct sockaddr *)&name);
        assert_string_equal(ip_format(&a, text), cases[i][1]);
    }
}

static void host_and_port_are_split(void **state)
{
    static const char *const refused[] = {"host", "host:", "host:65536", "host:8x", "host:00000080"};
    char host[256], port[8], text[300];
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++) assert_false(dsdn_resolve_split(refused[i], host, port));
    assert_true(dsdn_resolve_split("[::1]:65535", host, port) && !strcmp(host, "::1") &&
                !strcmp(port, "65535"));
    snprintf(text, sizeof text, "%0256d:1", 0);
    assert_false(dsdn_resolve_split(text, host, port));
    assert_true(dsdn_resolve_split(text + 1, host, port) && strlen(host) == 255);
}

static void a_listener_covers_the_addresses_that_reach_it(void **state)
{
    static const char *const cases[][3] = {{"::", "127.0.0.1:7", "127.0.0.1:7"},
                                           {"::", "[::1]:7", "[::1]:7"},
                                           {"::", "127.0.0.1:70", ""},
                                           {"::", "127.0.0.1", ""},
                                           {"0.0.0.0", "127.0.0.1:7", "127.0.0.1:7"},
                                           {"0.0.0.0", "[::1]:7", ""},
                                           {"0.0.0.0", "*:7", "[::]:7"},
                                           {"::", "*:7", "[::]:7"},
                                           {"127.0.0.1", "*:7", ""},
                                           {"::1", "*:7", ""},
                                           {"127.0.0.1", "127.0.0.1:7", "127.0.0.1:7"},
                                           {"127.0.0.1", "127.0.0.2:7", ""},
                                           {"127.0.0.1", "0.0.0.0:7", ""}};
    struct ip_port at;
    char text[IP_TEXT_CAP];
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        listening = cases[i][0];
        assert_string_equal(listener_covers(NULL, cases[i][1], &at) ? ip_format(&at, text) : "", cases[i][2]);
    }
}

static void a_bucket_refills_up_to_its_burst_and_keeps_debts(void **state)
{
    const struct rate_limit limit = {.amount = 400, .period_ms = 1000, .burst = 4};
    struct rate r = {0}, other = {0};
    (void)state;
    assert_true(!rate_take(&r, limit, 5, 1000) && rate_take(&r, limit, 4, 1000));
    assert_int_equal(rate_wait_ms(&r, limit, 1, 1000), 3);
    assert_true(!rate_take(&r, limit, 2, 1004) && rate_take(&r, limit, 2, 1005) &&
                !rate_take(&r, limit, 5, 9000));
    rate_charge(&other, limit, 404, 9000);
    rate_merge(&other, r);
    rate_merge(&r, other);
    assert_int_equal(rate_wait_ms(&r, limit, 0, 9000), 1000);
}

static void only_a_pair_of_brackets_is_removed(void **state)
{
    static const char *const cases[][2] = {{"[::1:7", "[::1"}, {"::1]:7", "::1]"}, {"[]:7", ""}};
    char host[256], port[8];
    struct dsdn_resolve *r;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_true(dsdn_resolve_split(cases[i][0], host, port));
        assert_string_equal(host, cases[i][1]);
    }
    assert_true(dsdn_resolve_new("127.0.0.1", &r, NULL) == DSDN_E_USAGE && !r);
    assert_int_equal(ip_from_socket(NULL).port, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_range_has_its_scope),
                                       cmocka_unit_test(hosts_and_groups_end_at_their_prefixes),
                                       cmocka_unit_test(addresses_survive_text_and_socket_form),
                                       cmocka_unit_test(host_and_port_are_split),
                                       cmocka_unit_test(a_listener_covers_the_addresses_that_reach_it),
                                       cmocka_unit_test(a_bucket_refills_up_to_its_burst_and_keeps_debts),
                                       cmocka_unit_test(only_a_pair_of_brackets_is_removed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

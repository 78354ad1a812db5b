/* Lists of IP networks, as --admin-from takes them. */
#include "net/link/ip.h"
#include "net/networks.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool contains(const char *list, const char *text)
{
    struct ip_port address;
    assert_true(ip_parse(text, 1, &address));
    return networks_contain(list, address.ip);
}

static void a_network_ends_at_its_prefix(void **unused)
{
    static const char list[] = "10.1.16.0/20,192.0.2.7,fd00::/9";
    static const char *const inside[] = {"10.1.16.0", "10.1.31.255", "192.0.2.7", "fd7f::1"};
    static const char *const outside[] = {"10.1.15.255", "10.1.32.0", "192.0.2.6", "fd80::1"};
    (void)unused;
    for (int i = 0; i < 4; i++) {
        assert_true(contains(list, inside[i]));
        assert_false(contains(list, outside[i]));
    }
    assert_true(contains("0.0.0.0/0", "203.0.113.1"));
    assert_false(contains("0.0.0.0/0", "2001:db8::1"));
}

static void an_invalid_list_contains_nothing(void **unused)
{
    static const char *const lists[] = {
        "",
        "10.0.0.1,",
        "10.0.0.1/33",
        "10.0.0.1/",
        "10.0.0.1/-1",
        "10.0.0.1/8x",
        "10.0.0.1,::/129",
        "10.0.0.1,localhost",
        "10.0.0.1:80",
        "10.0.0.1,0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000"};
    (void)unused;
    assert_true(networks_valid("10.0.0.1/32,::/128"));
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        assert_false(networks_valid(lists[i]));
        assert_false(contains(lists[i], "10.0.0.1"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_network_ends_at_its_prefix), cmocka_unit_test(an_invalid_list_contains_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Which address an X-Forwarded-For list gives. */
#include "net/server/forwarded.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void the_last_entry_counts(void **state)
{
    static const char *const cases[][2] = {
        {"192.0.2.1", "::ffff:192.0.2.1"},
        {"192.0.2.9, 192.0.2.8,\t 192.0.2.1:80", "::ffff:192.0.2.1"},
        {"2001:db8::9,192.0.2.1 ", "::ffff:192.0.2.1"},
        {"192.0.2.9, 2001:db8::1", "2001:db8::1"},
        {"[2001:db8::1]:80", "2001:db8::1"},
        {"fe80::1%eth0", "fe80::1"},
        {"0000:0000:0000:0000:0000:ffff:192.100.200.100", "::ffff:192.100.200.100"}, /* the longest form */
        {"0000:0000:0000:0000:0000:ffff:192.100.200.1000", NULL},
        {"192.0.2.1, unknown", NULL},
        {"192.0.2.1,", NULL},
        {"192.0.2", NULL},
        {"", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t address[16] = {7}, expected[16] = {7};
        if (cases[i][1]) assert_int_equal(inet_pton(AF_INET6, cases[i][1], expected), 1);
        assert_int_equal(dsdn_forwarded_address(cases[i][0], address), cases[i][1] != NULL);
        assert_memory_equal(address, expected, 16);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_entry_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

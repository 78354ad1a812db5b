/* The lines of dsdn-lan, which its parent does not trust. */
#include "adapters/p2p/lan_hint.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define HASH "abababababababababababababababababababababababababababababababab"
#define NOT_HEX "abababababababababababababababababababababababababababababababax"
#define ZERO "0000000000000000000000000000000000000000000000000000000000000000"

static struct lan_hint hint;

static unsigned count(const char *text)
{
    struct lan_reader reader = {.len = 0};
    unsigned cnt = 0;
    for (struct dsdn_view input = {(const uint8_t *)text, strlen(text)}; lan_reader_next(&reader, &input, &hint);) cnt++;
    return cnt;
}

static void valid_lines_are_read(void **state)
{
    (void)state;
    assert_int_equal(count("peer 192.168.1.2:7 " HASH " " HASH " lab\n"), 1);
    assert_true(hint.kind == LAN_PEER && hint.address.port == 7 && hint.genesis[31] == 0xab && hint.key[0] == 0xab);
    assert_string_equal(hint.network, "lab");
    assert_int_equal(count("nonsense\n\nmapped 11.0.0.1:8 upnp\n"), 1);
    assert_true(hint.kind == LAN_MAPPED && hint.address.port == 8 && hint.by_upnp);
    assert_true(count("mapped 11.0.0.1:8 natpmp\n") == 1 && !hint.by_upnp);
    assert_int_equal(count("peer 10.0.0.1:7 " HASH " " HASH " ~\n"), 1);
    assert_int_equal(count("problem refused\n"), 1);
    assert_true(hint.kind == LAN_PROBLEM && hint.problem == LAN_REFUSED);
}

static void invalid_lines_are_skipped(void **state)
{
    static const char *const lines[] = {"peer 11.0.0.1:7 " HASH " " HASH " public\n",
                                        "peer 224.0.0.251:7 " HASH " " HASH " multicast\n",
                                        "peer 10.0.0.1 " HASH " " HASH " portless\n",
                                        "peer 10.0.0.1:7 " ZERO " " HASH " zero\n",
                                        "peer 10.0.0.1:7 " HASH " " HASH "a long\n",
                                        "peer 10.0.0.1:7 " HASH " " HASH " " HASH "a\n",
                                        "peer 10.0.0.1:7 " HASH " " HASH " \033[2J\n",
                                        "peer 10.0.0.1:7 " HASH " " HASH " two words\n",
                                        "mapped 100.64.0.1:7 upnp\n",
                                        "mapped 127.0.0.1:7 upnp\n",
                                        "mapped 11.0.0.1:7 pcp\n",
                                        "problem new\n",
                                        "problems refused\n",
                                        "mapping 11.0.0.1:7 upnp\n",
                                        "mapped host:7 upnp\n",
                                        "mapped [2a00::1]:7 upnp\n",
                                        "peers 10.0.0.1:7 " HASH " " HASH " lab\n",
                                        "peer 10.0.0.1:7 " HASH " " HASH " \x7f\n",
                                        "peer 10.0.0.1:7 " HASH " " NOT_HEX " lab\n",
                                        "problem refused"};
    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) assert_int_equal(count(lines[i]), 0);
}

static void a_long_line_does_not_affect_the_next(void **state)
{
    char text[2 * LAN_LINE_MAX];
    (void)state;
    for (int beyond = 0; beyond < 20; beyond++) {
        (void)snprintf(text, sizeof text, "%*s\nproblem no-lan\n", LAN_LINE_MAX + beyond, "problem refused");
        assert_int_equal(count(text), beyond ? 1 : 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(valid_lines_are_read), cmocka_unit_test(invalid_lines_are_skipped),
                                       cmocka_unit_test(a_long_line_does_not_affect_the_next)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* How dsdn-lan keeps a port mapped, with routers in memory.  mapping.c belongs to no library, so its source is included. */
#include "services/lan/mapping.c" /* NOLINT(bugprone-suspicious-include) */

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NATPMP, UPNP, PORT = 45800 };

static struct {
    struct route route;
    struct lan_options options;
    bool speaks[2];
    const char *outside[2];
    int open; /* the protocol; -1: none */
    uint32_t searches;
    uint16_t tcp_from;  /* lower ports are refused */
    uint16_t udp_shift; /* UDP gets another port than it asks for */
    uint16_t mapped[2]; /* the outside port of TCP and UDP; 0: none */
    char report[128];
} lan;

static struct in_addr address_of(const char *text)
{
    return (struct in_addr){inet_addr(text)};
}

bool route_find(struct route *out)
{
    *out = lan.route;
    return out->router.s_addr != 0;
}

void lan_report(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(lan.report, sizeof lan.report, format, args);
    va_end(args);
}

static bool open_protocol(int which)
{
    assert_int_equal(lan.open, -1);
    if (lan.speaks[which]) lan.open = which;
    return lan.speaks[which];
}

static bool open_natpmp(const struct route *route)
{
    (void)route;
    lan.searches++;
    return open_protocol(NATPMP);
}

static bool open_upnp(const struct route *route)
{
    (void)route;
    return open_protocol(UPNP);
}

static bool ask_outside(struct in_addr *address)
{
    *address = address_of(lan.outside[lan.open]);
    return lan.speaks[lan.open];
}

static uint16_t map(bool udp, uint16_t inside, uint16_t wanted)
{
    assert_int_equal(inside, lan.options.listen.port);
    if (!udp && wanted < lan.tcp_from) return 0;
    return lan.mapped[udp] = (uint16_t)(wanted + (udp ? lan.udp_shift : 0));
}

static void unmap(bool udp, uint16_t inside, uint16_t outside)
{
    assert_int_equal(inside, lan.options.listen.port);
    assert_int_equal(outside, lan.mapped[udp]);
    lan.mapped[udp] = 0;
}

static void close_router(void)
{
    lan.open = -1;
}

const struct mapping_protocol natpmp_protocol = {"natpmp", open_natpmp, ask_outside, map, unmap, close_router};
const struct mapping_protocol upnp_protocol = {"upnp", open_upnp, ask_outside, map, unmap, close_router};

static int start(void **state)
{
    (void)state;
    memset(&mapping, 0, sizeof mapping);
    memset(&lan, 0, sizeof lan);
    lan.route = (struct route){address_of("192.168.1.1"), address_of("192.168.1.7")};
    lan.options.listen = ip_of(address_of("0.0.0.0"), PORT);
    lan.speaks[NATPMP] = lan.speaks[UPNP] = true;
    lan.outside[NATPMP] = lan.outside[UPNP] = "44.1.2.3";
    lan.open = -1;
    return 0;
}

static const char *refresh(void)
{
    *lan.report = 0;
    mapping_refresh(&lan.options);
    return lan.report;
}

static void a_mapping_is_renewed_without_a_search_and_removed_at_the_end(void **state)
{
    (void)state;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    lan.mapped[false] = lan.mapped[true] = 0; /* the router restarts, with a new address */
    lan.outside[NATPMP] = "44.1.2.4";
    assert_string_equal(refresh(), "mapped 44.1.2.4:45800 natpmp");
    assert_true(lan.searches == 1 && lan.mapped[false] == PORT && lan.mapped[true] == PORT);
    assert_true(mapping_is_router(lan.route.router) && !mapping_is_router(lan.route.own));
    mapping_remove(&lan.options);
    assert_true(!lan.mapped[false] && !lan.mapped[true]);
}

static void the_other_protocol_takes_over(void **state)
{
    (void)state;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    lan.speaks[NATPMP] = false;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 upnp");
}

static void eight_ports_are_tried_and_the_one_found_is_kept(void **state)
{
    (void)state;
    lan.tcp_from = PORT + 8;
    assert_string_equal(refresh(), "problem refused");
    lan.tcp_from = PORT + 7;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45807 natpmp");
    lan.tcp_from = 0;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45807 natpmp");
}

static void udp_has_the_same_port_or_none(void **state)
{
    (void)state;
    lan.udp_shift = 1;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    assert_int_equal(lan.mapped[true], 0);
    mapping_remove(&lan.options);
    assert_int_equal(lan.mapped[false], 0);
}

static void a_router_behind_another_gets_no_mapping(void **state)
{
    (void)state;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    lan.outside[NATPMP] = "10.0.0.2";
    lan.speaks[UPNP] = false;
    assert_string_equal(refresh(), "problem no-public-address");
    assert_true(!lan.mapped[false] && !lan.mapped[true]);
}

static void searches_become_rare_until_the_route_changes(void **state)
{
    (void)state;
    lan.speaks[NATPMP] = lan.speaks[UPNP] = false;
    for (int i = 0; i < 6; i++) assert_string_equal(refresh(), "problem no-router");
    for (int i = 6; i < 21; i++) (void)refresh();
    assert_int_equal(lan.searches, 8);
    lan.speaks[UPNP] = true;
    lan.route.router = address_of("192.168.1.254");
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 upnp");
}

static void no_router_is_asked_for_an_address_that_needs_no_mapping(void **state)
{
    (void)state;
    lan.options.listen = ip_of(address_of("127.0.0.1"), PORT);
    assert_string_equal(refresh(), "problem no-route");
    lan.route.own = address_of("44.1.2.9");
    lan.options.listen = ip_of(lan.route.own, PORT);
    assert_string_equal(refresh(), "problem no-route");
    assert_int_equal(lan.searches, 0);
    lan.options.map_always = true;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    lan.route = (struct route){.router = {0}};
    assert_string_equal(refresh(), "problem no-route");
}

static void a_new_route_or_a_failed_renewal_starts_afresh(void **unused)
{
    (void)unused;
    lan.speaks[NATPMP] = false;
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 upnp");
    lan.speaks[NATPMP] = true;
    lan.route.own = address_of("192.168.1.8");
    assert_string_equal(refresh(), "mapped 44.1.2.3:45800 natpmp");
    lan.speaks[NATPMP] = lan.speaks[UPNP] = false;
    for (int i = 0; i < 6; i++) assert_string_equal(refresh(), "problem no-router");
    assert_string_equal(refresh(), "");
    mapping_remove(&lan.options); /* there is no router to ask */
    assert_true(lan.mapped[false] && lan.mapped[true]);
}

static void the_highest_port_is_mapped_once_and_removed_once(void **unused)
{
    (void)unused;
    lan.options.listen.port = lan.tcp_from = 65535;
    assert_string_equal(refresh(), "mapped 44.1.2.3:65535 natpmp");
    for (int i = 0; i < 2; i++) mapping_remove(&lan.options);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, start)
    const struct CMUnitTest tests[] = {
        TEST(a_mapping_is_renewed_without_a_search_and_removed_at_the_end),
        TEST(the_other_protocol_takes_over),
        TEST(eight_ports_are_tried_and_the_one_found_is_kept),
        TEST(udp_has_the_same_port_or_none),
        TEST(a_router_behind_another_gets_no_mapping),
        TEST(searches_become_rare_until_the_route_changes),
        TEST(no_router_is_asked_for_an_address_that_needs_no_mapping),
        TEST(a_new_route_or_a_failed_renewal_starts_afresh),
        TEST(the_highest_port_is_mapped_once_and_removed_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

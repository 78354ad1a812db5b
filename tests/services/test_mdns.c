/* The mDNS part of dsdn-lan (docs/reference/peers.md).  The host's interfaces and Avahi's server and thread
 * are mocks, so no socket is opened. */
#include "tests/support/scratch.h"

#include <arpa/inet.h>
#include <avahi-common/thread-watch.h>
#include <avahi-core/core.h>
#include <avahi-core/lookup.h>
#include <avahi-core/publish.h>
#include <ifaddrs.h>
#include <net/if.h>

static struct {
    struct ifaddrs *interfaces;
    AvahiSServiceBrowserCallback on_browsed;
    AvahiSServiceResolverCallback on_resolved;
    AvahiSEntryGroupCallback on_group;
    void *resolving;
    int resolver_cnt, lock_cnt, commit_code;
    char calls[1000];
} mock;

static int note(const char *format, ...) __attribute__((format(printf, 1, 2)));
static int note(const char *format, ...)
{
    va_list args;
    size_t len = strlen(mock.calls);
    va_start(args, format);
    (void)vsnprintf(mock.calls + len, sizeof mock.calls - len, format, args);
    va_end(args);
    return 0;
}

static void *new_server(const AvahiServerConfig *config)
{
    assert_false(config->use_ipv6 || config->enable_wide_area || config->publish_addresses ||
                 config->publish_hinfo || config->publish_workstation || config->publish_domain ||
                 config->publish_aaaa_on_ipv4);
    assert_int_equal(config->n_cache_entries_max, 2048);
    assert_int_equal(mock.lock_cnt, 1);
    for (AvahiStringList *name = config->allow_interfaces; name; name = name->next)
        note("on %s;", (const char *)avahi_string_list_get_text(name));
    return &mock;
}

#define HANDLE                                          ((void *)&mock)
#define getifaddrs(list)                                (*(list) = mock.interfaces, 0)
#define freeifaddrs(list)                               ((void)0)
#define avahi_threaded_poll_new()                       HANDLE
#define avahi_threaded_poll_start(poll)                 0
#define avahi_threaded_poll_stop(poll)                  note("stop;")
#define avahi_threaded_poll_free(poll)                  ((void)0)
#define avahi_threaded_poll_lock(poll)                  (mock.lock_cnt++)
#define avahi_threaded_poll_unlock(poll)                (mock.lock_cnt--)
#define avahi_server_new(poll, config, ...)             new_server(config)
#define avahi_server_free(server)                       note("free;")
#define avahi_s_entry_group_new(server, callback, self) (mock.on_group = (callback), HANDLE)
#define avahi_s_entry_group_commit(group)               mock.commit_code
#define avahi_server_add_address(server, group, interface, protocol, flags, host, a)                         \
    note("%08x;", ntohl((a)->data.ipv4.address))
#define avahi_server_add_service(server, group, interface, protocol, flags, name, type, domain, host, port,  \
                                 a, b, c, end)                                                               \
    note("%s %s %s:%u %s %s %s;", name, type, host, port, a, b, c)
#define avahi_s_service_browser_new(server, interface, protocol, type, domain, flags, callback, self)        \
    (mock.on_browsed = (callback), mock.on_browsed != NULL)
#define avahi_s_service_resolver_new(server, interface, protocol, name, type, domain, family, flags,         \
                                     callback, self)                                                         \
    ((void)(protocol), (void)(type), (void)(domain), mock.on_resolved = (callback), mock.resolving = (self), \
     mock.resolver_cnt++, HANDLE)
#define avahi_s_service_resolver_free(resolver) (mock.resolver_cnt--)

#include "services/lan/mdns.c" /* NOLINT(bugprone-suspicious-include) */

#define SERVICE                                                                                              \
    "dsdn-0123456789abcdef _dsdn._tcp dsdn-0123456789abcdef.local:7 genesis=g key=0123456789abcdef0 "        \
    "network=n;"
#define WORD_64 "0123456789012345678901234567890123456789012345678901234567890123"

void lan_report(const char *format, ...)
{
    char line[400];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    note("%s;", line);
}

static int set_up(void **state)
{
    enum { USABLE = IFF_UP | IFF_MULTICAST };
    static struct {
        char name[8];
        const char *address;
        unsigned flags;
    } rows[] = {{"lo", "127.0.0.1", IFF_UP | IFF_LOOPBACK},
                {"eth0:1", "10.0.0.1", USABLE},
                {"eth1", "10.0.0.2", USABLE},
                {"down", "10.0.0.3", IFF_MULTICAST},
                {"tunnel", "10.0.0.4", IFF_UP},
                {"public", "192.0.2.1", USABLE},
                {"v6", "fd00::1", USABLE},
                {"bare", "", USABLE}};
    static struct ifaddrs interfaces[sizeof rows / sizeof *rows];
    static struct sockaddr_storage addresses[sizeof rows / sizeof *rows];
    (void)state;
    memset(&mock, 0, sizeof mock);
    memset(&mdns, 0, sizeof mdns);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct ip_port a;
        interfaces[i] = (struct ifaddrs){
            .ifa_next = mock.interfaces, .ifa_name = rows[i].name, .ifa_flags = rows[i].flags};
        if (ip_parse(rows[i].address, 0, &a) && ip_to_socket(&a, &addresses[i]))
            interfaces[i].ifa_addr = (struct sockaddr *)&addresses[i];
        mock.interfaces = &interfaces[i];
    }
    return 0;
}

/* Returns the calls and reports that it caused. */
static const char *refresh(const char *address)
{
    struct lan_options options = {.genesis = "g", .key = "0123456789abcdef0", .network = "n"};
    assert_true(ip_parse(address, 0, &options.listen));
    *mock.calls = 0;
    mdns_refresh(&options);
    assert_int_equal(mock.lock_cnt, 0);
    return mock.calls;
}

static void browse(AvahiBrowserEvent event, AvahiIfIndex interface, const char *name)
{
    mock.on_browsed(NULL, interface, AVAHI_PROTO_INET, event, name, NULL, NULL, 0, NULL);
}

static const char *resolve(AvahiResolverEvent event, AvahiProtocol protocol, const char *item)
{
    const AvahiAddress address = {.proto = protocol, .data.ipv4.address = htonl(0x0a000009)};
    AvahiStringList *txt = avahi_string_list_new("key=k", "genesis=g", item, NULL);
    *mock.calls = 0;
    mock.on_resolved(NULL, 1, AVAHI_PROTO_INET, event, NULL, NULL, NULL, NULL, &address, 8, txt, 0,
                     mock.resolving);
    avahi_string_list_free(txt);
    return mock.calls;
}

static void the_daemon_is_announced_where_it_listens(void **state)
{
    static const char *const cases[][2] = {{"[::]:7", "on eth0;on eth1;0a000002;0a000001;" SERVICE},
                                           {"[::]:7", ""},
                                           {"10.0.0.1:7", "free;on eth0;0a000001;" SERVICE},
                                           {"192.0.2.1:7", "free;problem no-lan;"},
                                           {"127.0.0.1:0", "on lo;"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(refresh(cases[i][0]), cases[i][1]);
    mdns_stop();
    assert_string_equal(mock.calls, "on lo;stop;free;");
}

static void a_failed_server_is_started_again(void **state)
{
    (void)state;
    mock.commit_code = -1;
    assert_string_equal(refresh("127.0.0.1:7"), "on lo;7f000001;" SERVICE "problem no-mdns;");
    for (int i = 0; i < 4; i++) {
        if (i == 1) browse(AVAHI_BROWSER_FAILURE, 1, NULL);
        if (i >= 2)
            mock.on_group(NULL, NULL, i == 2 ? AVAHI_ENTRY_GROUP_COLLISION : AVAHI_ENTRY_GROUP_FAILURE, NULL);
        mock.on_group(NULL, NULL, AVAHI_ENTRY_GROUP_ESTABLISHED, NULL);
        assert_string_equal(refresh("127.0.0.1"), "free;on lo;");
        assert_string_equal(refresh("127.0.0.1"), "");
        browse(AVAHI_BROWSER_NEW, 1, "a");
        resolve(AVAHI_RESOLVER_FOUND, AVAHI_PROTO_INET, NULL);
    }
}

static void each_text_value_becomes_one_printable_word(void **state)
{
    static const char *const cases[][2] = {{"network=!a b\nc\x7f~", "!a?b?c?~;"},
                                           {"network=" WORD_64 "x", WORD_64 ";"},
                                           {"network", "?;"},
                                           {NULL, "?;"}};
    (void)state;
    refresh("::");
    browse(AVAHI_BROWSER_NEW, 1, "a");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_memory_equal(resolve(AVAHI_RESOLVER_FOUND, AVAHI_PROTO_INET, cases[i][0]),
                            "peer 10.0.0.9:8 g k ", 20);
        assert_string_equal(mock.calls + 20, cases[i][1]);
    }
    assert_string_equal(resolve(AVAHI_RESOLVER_FAILURE, AVAHI_PROTO_INET, NULL), "");
    assert_string_equal(resolve(AVAHI_RESOLVER_FOUND, AVAHI_PROTO_INET6, NULL), "");
    assert_string_equal(refresh("::"), "");
}

static void up_to_256_peers_are_repeated_until_they_leave(void **state)
{
    (void)state;
    refresh("::");
    for (int interface = 1; interface <= 257; interface++) browse(AVAHI_BROWSER_NEW, interface, "a");
    resolve(AVAHI_RESOLVER_FOUND, AVAHI_PROTO_INET, "network=n");
    browse(AVAHI_BROWSER_REMOVE, 257, "a");
    browse(AVAHI_BROWSER_REMOVE, 256, "ab");
    assert_string_equal(refresh("::"), "peer 10.0.0.9:8 g k n;");
    browse(AVAHI_BROWSER_REMOVE, 256, "a");
    assert_string_equal(refresh("::"), "");
    assert_int_equal(mock.resolver_cnt, 255);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_daemon_is_announced_where_it_listens, set_up),
        cmocka_unit_test_setup(a_failed_server_is_started_again, set_up),
        cmocka_unit_test_setup(each_text_value_becomes_one_printable_word, set_up),
        cmocka_unit_test_setup(up_to_256_peers_are_repeated_until_they_leave, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

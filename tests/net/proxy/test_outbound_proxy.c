/* The outbound proxy in two new network namespaces, the node's and a far one, which have no route to anything
 * else.  The test listens in both, at every address that it names.  It is skipped if it cannot make them. */
#include "net/mux/link.h"
#include "net/proxy/outbound.h"
#include "tests/support/running_clock.h"
#include "tests/support/scratch.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

enum { SKIPPED = 77, TEXT_CAP = 1024 };

static uv_loop_t loop;
static struct mux_link *guest, *node;
static struct outbound_proxy *proxy;
static int near_server, far_server;
static char logged[TEXT_CAP], response[TEXT_CAP];

#define AWAIT(condition)                                                                                     \
    for (uint64_t end = running_ms() + 10000; !(condition); uv_run(&loop, UV_RUN_NOWAIT))                    \
    assert_true(running_ms() < end)

/* ---- the namespaces ---- */

static bool write_map(const char *path, unsigned id)
{
    int fd = open(path, O_WRONLY);
    return fd >= 0 && dprintf(fd, "0 %u 1", id) > 0 && !close(fd);
}

static bool run(const char *commands)
{
    char line[TEXT_CAP];
    (void)snprintf(line, sizeof line, "set -e; PATH=$PATH:/usr/sbin:/sbin; %s", commands);
    return system(line) == 0;
}

static bool listen_everywhere(int *fd)
{
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(80)};
    *fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    return !bind(*fd, (const struct sockaddr *)&at, sizeof at) && !listen(*fd, 128);
}

static bool replace_file(const char *path, const char *text)
{
    char copy[] = "/tmp/dsdn-outbound-XXXXXX";
    int fd = mkstemp(copy);
    bool mounted = dprintf(fd, "%s", text) > 0 && !close(fd) && !mount(copy, path, NULL, MS_BIND, NULL);
    return !unlink(copy) && mounted;
}

static bool isolate(void)
{
    unsigned uid = getuid();
    if (unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWNS) || !write_map("/proc/self/uid_map", uid))
        return false;
    int near = dup2(open("/proc/self/ns/net", O_RDONLY), 100);
    return !unshare(CLONE_NEWNET) &&
           run("ip link add name far type veth peer name near netns /proc/self/fd/100; ip link set far up; ip link set lo up;"
               "for a in 198.51.100.2/24 203.0.113.1 203.0.113.2 10.0.0.1; do ip address add $a dev far; done") &&
           listen_everywhere(&far_server) && !setns(near, CLONE_NEWNET) &&
           run("ip link set lo up; ip link set near up; ip address add 198.51.100.1/24 dev near;"
               "ip route add default via 198.51.100.2; ip route add local 203.0.113.3 dev lo") &&
           listen_everywhere(&near_server) && replace_file("/etc/nsswitch.conf", "hosts: files\n") &&
           !setenv("RESOLV_MULTI", "on", 1) &&
           replace_file("/etc/hosts",
                        "127.0.0.1 api.test\n203.0.113.1 api.test other.test\n10.0.0.1 inner.test\n");
}

/* ---- the service and its node ---- */

static void on_line(void *self, const char *line)
{
    (void)self;
    strcpy(logged, line);
}

static bool is_own(void *self, const struct ip_port *address)
{
    (void)self;
    return !memcmp(address->ip + 12, (uint8_t[]){203, 0, 113, 2}, 4);
}

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    (void)self, (void)kind, (void)head, (void)len;
    outbound_proxy_accept(proxy, s);
}

static void configure(const char *wanted, const char *allowed)
{
    outbound_proxy_free(proxy);
    proxy = outbound_proxy_new(&(struct outbound_options){&loop, wanted, allowed, on_line, NULL, is_own});
}

static struct mux_stream *ask(const char *text)
{
    struct mux_stream *s = mux_link_open(guest, 0, NULL, 0);
    assert_int_equal(mux_write(s, text, strlen(text)), strlen(text));
    return s;
}

static void read_response(struct mux_stream *s)
{
    AWAIT(mux_is_finished(s));
    response[mux_read(s, response, TEXT_CAP - 1)] = 0;
    mux_close(s);
}

static void expect_refusal(const char *host, const char *status, const char *why)
{
    for (int plain = 0; plain < 2; plain++) {
        char request[TEXT_CAP];
        (void)snprintf(request, sizeof request, "%s%s HTTP/1.1\r\n\r\n", plain ? "GET http://" : "CONNECT ",
                       host);
        *logged = 0;
        read_response(ask(request));
        if (strstr(response, status) != response + 9 || !strstr(response, why) || !strstr(logged, why))
            fail_msg("%s: %s", host, response);
        assert_true(accept(near_server, NULL, NULL) < 0 && accept(far_server, NULL, NULL) < 0);
    }
}

static void expect_call(const char *request, const char *received, const char *returned)
{
    struct mux_stream *s = ask(request);
    char text[TEXT_CAP] = "";
    int fd;
    mux_finish(s);
    AWAIT((fd = accept4(far_server, NULL, NULL, SOCK_NONBLOCK)) >= 0);
    AWAIT(read(fd, text + strlen(text), TEXT_CAP - 1 - strlen(text)) == 0);
    assert_string_equal(text, received);
    assert_true(write(fd, "reply", 5) == 5 && !close(fd));
    read_response(s);
    assert_string_equal(response, returned);
    assert_true(accept(near_server, NULL, NULL) < 0);
}

static void a_host_must_be_in_both_lists(void **state)
{
    (void)state;
    configure("api.test", NULL);
    expect_refusal("api.test:80", "403",
                   "to api.test:80 refused: the node's operator allows no outbound calls");
    configure("api.test,other.test", "api.test,203.0.113.1");
    expect_refusal("other.test:80", "403", "operator does not allow");
    expect_refusal("203.0.113.1:80", "403", "`outbound` list");
    expect_refusal("api.test:81", "403", "`outbound` list");
    expect_refusal("api.test@other.test:80", "400", "refused");
    expect_refusal("api.test:443", "502", "failed: Connection refused");
    expect_call("CONNECT api.test:80 HTTP/1.0\r\n\r\nearly", "early",
                "HTTP/1.1 200 Connection established\r\n\r\nreply");
    expect_call(
        "POST http://api.test?q HTTP/1.1\r\nHost: other.test\r\nProxy-Connection: keep-alive\r\nA: b\r\nContent-Length: 1\r\n\r\nx",
        "POST /?q HTTP/1.1\r\nHost: api.test\r\nA: b\r\nConnection: close\r\nContent-Length: 1\r\n\r\nx",
        "reply");
}

static void no_list_opens_the_nodes_own_network(void **state)
{
    static const char *const cases[][2] = {
        {"127.0.0.1:80", "loopback"},       {"2130706433:80", "loopback"},
        {"[::ffff:7f00:1]:80", "loopback"}, {"0.0.0.0:80", "reserved"},
        {"inner.test:80", "private"},       {"198.51.100.1:80", "own network"},
        {"198.51.100.2:80", "own network"}, {"[::ffff:198.51.100.2]:80", "own network"},
        {"203.0.113.2:80", "own network"},  {"203.0.113.3:80", "own network"}};
    (void)state;
    configure("*:*", "*:*");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) expect_refusal(cases[i][0], "403", cases[i][1]);
}

static void connections_are_limited_and_end_with_the_proxy(void **state)
{
    struct mux_stream *open[OUTBOUND_CONNECTIONS];
    (void)state;
    configure("*", "*");
    for (int i = 0; i < OUTBOUND_CONNECTIONS; i++) open[i] = ask("CONN");
    expect_refusal("api.test:80", "429", "at most 64");
    mux_close(open[0]);
    AWAIT(mux_link_stream_count(node) < OUTBOUND_CONNECTIONS);
    expect_refusal("api.test:443", "502", "Connection refused");
    configure(NULL, NULL);
    for (int i = 1; i < OUTBOUND_CONNECTIONS; i++) read_response(open[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_host_must_be_in_both_lists),
                                       cmocka_unit_test(no_list_opens_the_nodes_own_network),
                                       cmocka_unit_test(connections_are_limited_and_end_with_the_proxy)};
    int pair[2];
    if (!isolate()) {
        puts("[  SKIPPED ] all (needs user and network namespaces, veth and the ip command)");
        (void)fflush(stdout);
        _exit(SKIPPED);
    }
    if (uv_loop_init(&loop) || socketpair(AF_UNIX, SOCK_STREAM, 0, pair)) return 1;
    guest = mux_link_over(&(struct mux_link_options){.loop = &loop}, pair[0], false);
    node = mux_link_over(&(struct mux_link_options){.loop = &loop, .accept = on_stream}, pair[1], true);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    outbound_proxy_free(proxy);
    mux_link_close(guest);
    mux_link_close(node);
    uv_run(&loop, UV_RUN_DEFAULT);
    return failed || uv_loop_close(&loop);
}

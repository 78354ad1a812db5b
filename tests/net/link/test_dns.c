/* link: --wrap=uv_now --wrap=ares_init_options --wrap=ares_getaddrinfo --wrap=ares_freeaddrinfo
 * --wrap=ares_process_fd */
/* Lookups against a DNS server of the test's own on loopback. */
#include "net/link/dns.h"
#include "tests/support/fail_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <ares.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <unistd.h>

enum { TYPE_A = 1, TYPE_AAAA = 28, SILENT = -1, NO_SUCH_NAME = -2 };

static uv_loop_t loop;
static uv_udp_t server;
static char servers[IP_TEXT_CAP];
static int a_cnt, aaaa_cnt; /* records that the server returns */
static struct {
    uint32_t calls, v4, v6;
    char failure[100];
} result;

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    static char bytes[512];
    (void)handle, (void)suggested;
    *buffer = uv_buf_init(bytes, sizeof bytes);
}

static void on_query(uv_udp_t *udp, ssize_t got, const uv_buf_t *buffer, const struct sockaddr *from, unsigned flags)
{
    uint8_t out[512];
    (void)flags;
    if (got < 17) return;
    size_t len = 12 + strlen(buffer->base + 12) + 5;
    memcpy(out, buffer->base, len);
    uint8_t type = out[len - 3], size = type == TYPE_A ? 4 : 16;
    int cnt = type == TYPE_A ? a_cnt : aaaa_cnt;
    if (cnt == SILENT) return;
    memcpy(out + 2, (const uint8_t[]){0x81, cnt == NO_SUCH_NAME ? 0x83 : 0x80, 0, 1, 0, (uint8_t)(cnt > 0 ? cnt : 0), 0, 0, 0, 0}, 10);
    for (int i = 0; i < cnt; i++, len += 12u + size) {
        memcpy(out + len, (const uint8_t[28]){0xc0, 12, 0, type, 0, 1, 0, 0, 0, 60, 0, size, 0x20, 1, 0, (uint8_t)i}, 12u + size);
    }
    const uv_buf_t reply = uv_buf_init((char *)out, (unsigned)len);
    assert_int_equal(uv_udp_try_send(udp, &reply, 1, from), len);
}

static void on_done(void *self, const struct ip_port *addresses, uint32_t cnt, const char *failure)
{
    (void)self;
    result.calls++;
    for (uint32_t i = 0; i < cnt; i++) ++*(ip_is_v4(&addresses[i]) ? &result.v4 : &result.v6);
    (void)snprintf(result.failure, sizeof result.failure, "%s", failure ? failure : "");
}

static struct dns_lookup *start(int a, int aaaa, uint32_t timeout_ms)
{
    const struct dns_options options = {.loop = &loop, .name = "seed.example.", .timeout_ms = timeout_ms, .servers = servers, .done = on_done};
    struct dns_lookup *lookup;
    a_cnt = a;
    aaaa_cnt = aaaa;
    memset(&result, 0, sizeof result);
    assert_int_equal(dns_start(&options, &lookup, NULL), 0);
    assert_int_equal(result.calls, 0);
    return lookup;
}

static void expect(int a, int aaaa, uint32_t timeout_ms, const char *failure)
{
    (void)start(a, aaaa, timeout_ms);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(result.calls, 1);
    assert_string_equal(result.failure, failure);
    assert_int_equal(result.v4, a > 0 ? a : 0);
    assert_int_equal(result.v6, aaaa > 0 ? aaaa : 0);
}

static void both_families_are_returned(void **state)
{
    (void)state;
    expect(25, 12, 0, "");
    expect(0, 1, 0, "");
}

static void a_silent_family_does_not_hide_the_other(void **state)
{
    (void)state;
    expect(2, SILENT, 0, "");
}

static void failures_say_why(void **state)
{
    (void)state;
    expect(0, 0, 0, "the name has no address");
    expect(NO_SUCH_NAME, NO_SUCH_NAME, 0, "the name does not exist");
    expect(0, NO_SUCH_NAME, 0, "the name does not exist");
    expect(NO_SUCH_NAME, 0, 0, "the name does not exist");
    expect(SILENT, SILENT, 50, "the DNS server did not answer in time");
}

static void a_cancelled_lookup_leaves_nothing(void **state)
{
    (void)state;
    dns_cancel(start(1, 1, 0));
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(result.calls, 0);
}

static int serve(void **state)
{
    struct sockaddr_in address;
    int len = sizeof address;
    (void)state;
    if (uv_loop_init(&loop) || uv_udp_init(&loop, &server) || uv_ip4_addr("127.0.0.1", 0, &address) ||
        uv_udp_bind(&server, (struct sockaddr *)&address, 0) || uv_udp_getsockname(&server, (struct sockaddr *)&address, &len))
        return 1;
    const struct ip_port bound = ip_from_socket((struct sockaddr *)&address);
    (void)ip_format(&bound, servers);
    uv_unref((uv_handle_t *)&server);
    return uv_udp_recv_start(&server, on_alloc, on_query);
}

static int stop(void **state)
{
    (void)state;
    uv_close((uv_handle_t *)&server, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void an_invalid_server_list_is_refused(void **state)
{
    const struct dns_options options = {
        .loop = &loop, .name = "localhost", .servers = "not an address", .done = on_done};
    struct dns_lookup *lookup;
    (void)state;
    assert_int_equal(dns_start(&options, &lookup, NULL), DSDN_E_IO);
}

/* ---- with the test in place of c-ares, under an exact clock ---- */

static uint64_t now_ms; /* 0: c-ares and the clock are real */
static struct ares_options given;
static ares_addrinfo_callback answer;
static int read_fd, written_fd;

INSTEAD(uint64_t, uv_now, (const uv_loop_t *l))
{
    return now_ms ? now_ms : __real_uv_now(l);
}

/* The type of `options` depends on the version of c-ares. */
int __wrap_ares_init_options(ares_channel *channel, struct ares_options *options, int mask);
__typeof__(ares_init_options) __real_ares_init_options;
int __wrap_ares_init_options(ares_channel *channel, struct ares_options *options, int mask)
{
    assert_true(mask & ARES_OPT_TIMEOUTMS && mask & ARES_OPT_TRIES);
    given = *options;
    return __real_ares_init_options(channel, options, mask);
}

INSTEAD(void, ares_getaddrinfo,
        (ares_channel channel, const char *name, const char *service, const struct ares_addrinfo_hints *hints,
         ares_addrinfo_callback callback, void *self))
{
    answer = callback;
    if (!now_ms) __real_ares_getaddrinfo(channel, name, service, hints, callback, self);
}

INSTEAD(void, ares_freeaddrinfo, (struct ares_addrinfo * found))
{
    if (!now_ms) __real_ares_freeaddrinfo(found);
}

INSTEAD(void, ares_process_fd, (ares_channel channel, int readable, int writable))
{
    if (readable >= 0) read_fd = readable;
    if (writable >= 0) written_fd = writable;
    if (!now_ms) __real_ares_process_fd(channel, readable, writable);
}

static bool is_done_after(struct dns_lookup *lookup, uint64_t ms)
{
    uv_timer_t *timer = (uv_timer_t *)lookup;
    now_ms += ms;
    timer->timer_cb(timer);
    return result.calls;
}

static void the_first_telling_failure_is_reported(void **state)
{
    const struct {
        int statuses[2];
        const char *failure;
    } cases[] = {{{ARES_ETIMEOUT, ARES_ENOTFOUND}, "the DNS server did not answer in time"},
                 {{ARES_ECONNREFUSED, ARES_SUCCESS}, "no DNS server can be reached"},
                 {{ARES_SUCCESS, ARES_SUCCESS}, "the name has no address"},
                 {{ARES_ENODATA, ARES_EBADRESP}, ares_strerror(ARES_EBADRESP)}};
    (void)state;
    now_ms = 1000;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dns_lookup *lookup = start(0, 0, 7000);
        assert_true(given.timeout == 1001 && given.tries == 3);
        for (int n = 0; n < 2; n++) answer(lookup, cases[i].statuses[n], 0, NULL);
        assert_true(is_done_after(lookup, 0));
        assert_string_equal(result.failure, cases[i].failure);
    }
}

static void a_family_has_128_distinct_addresses_and_leaves_the_other_500_ms(void **state)
{
    static const uint32_t cases[][4] = {/* records, when they arrive, the wait after that, addresses */
                                        {0, 0, 10000, 0},
                                        {6, 100, 500, 3},
                                        {300, 9900, 100, 128}};
    static struct sockaddr_in addresses[300];
    static struct ares_addrinfo_node nodes[300];
    (void)state;
    now_ms = 1000;
    for (uint32_t i = 0; i < 300; i++) {
        addresses[i] = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {i / 2}};
        nodes[i] = (struct ares_addrinfo_node){.ai_addr = (struct sockaddr *)&addresses[i],
                                               .ai_next = i ? &nodes[i - 1] : NULL};
    }
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dns_lookup *lookup = start(0, 0, 0);
        now_ms += cases[i][1];
        answer(lookup, ARES_SUCCESS, 0,
               &(struct ares_addrinfo){.nodes = cases[i][0] ? &nodes[cases[i][0] - 1] : NULL});
        assert_true(!is_done_after(lookup, cases[i][2] - 1) && is_done_after(lookup, 1));
        assert_int_equal(result.v4, cases[i][3]);
    }
}

static void each_socket_is_watched_as_the_resolver_asks(void **state)
{
    static const int steps[][5] = {
        /* socket, to read, to write; then which is read and which is written, or 2 for none */
        {0, 0, 1, 2, 0},
        {1, 1, 0, 1, 0},
        {0, 0, 0, 1, 2},
        {1, 1, 1, 1, 1},
        {1, 0, 0, 2, 2}};
    int fds[3] = {[2] = -1};
    (void)state;
    now_ms = 1000;
    struct dns_lookup *lookup = start(0, 0, 0);
    assert_true(!socketpair(AF_UNIX, SOCK_STREAM, 0, fds) && write(fds[0], "", 1) && write(fds[1], "", 1));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        given.sock_state_cb(given.sock_state_cb_data, fds[steps[i][0]], steps[i][1], steps[i][2]);
        read_fd = written_fd = -1;
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        assert_true(read_fd == fds[steps[i][3]] && written_fd == fds[steps[i][4]]);
    }
    dns_cancel(lookup);
    assert_false(close(fds[0]) || close(fds[1]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_families_are_returned),
        cmocka_unit_test(a_silent_family_does_not_hide_the_other),
        cmocka_unit_test(failures_say_why),
        cmocka_unit_test(a_cancelled_lookup_leaves_nothing),
        cmocka_unit_test(an_invalid_server_list_is_refused),
        cmocka_unit_test(the_first_telling_failure_is_reported),
        cmocka_unit_test(a_family_has_128_distinct_addresses_and_leaves_the_other_500_ms),
        cmocka_unit_test(each_socket_is_watched_as_the_resolver_asks),
    };
    return cmocka_run_group_tests(tests, serve, stop);
}

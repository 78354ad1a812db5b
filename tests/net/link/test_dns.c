/* Lookups against a DNS server of the test's own on loopback. */
#include "net/link/dns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_families_are_returned),
        cmocka_unit_test(a_silent_family_does_not_hide_the_other),
        cmocka_unit_test(failures_say_why),
        cmocka_unit_test(a_cancelled_lookup_leaves_nothing),
        cmocka_unit_test(an_invalid_server_list_is_refused),
    };
    return cmocka_run_group_tests(tests, serve, stop);
}

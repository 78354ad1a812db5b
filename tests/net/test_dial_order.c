/* link: --wrap=way_find */
/* What the dialer concludes from one way for the others.  The ways are scripted and open no socket, and the clock stands still. */
#include "net/clock.h"
#include "net/link/dial.h"
#include "net/link/way.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

static const struct ip_port address = {.ip = {[10] = 0xff, 0xff, 192, 0, 2, 1}, .port = 1};
static uint64_t now_ms = 1000000;
static struct dialer *dialer;
static struct dial *dial;
static const char *failures[WAY_CNT]; /* NULL: the way stays silent */
static unsigned started;              /* a bit for each way */
static enum connection_way asked;     /* for which way_find was called last */
static int silent_fd;

uint64_t clock_ticks(void)
{
    return now_ms;
}

static void *start(const struct way_request *request, const char **why)
{
    (void)request;
    started |= 1u << asked;
    *why = failures[asked];
    return *why ? NULL : &silent_fd;
}

static enum connection_state advance(void *attempt, struct way_step *step)
{
    step->fd = *(int *)attempt;
    return CONNECTION_WANTS_READ;
}

static void end(void *attempt)
{
    (void)attempt;
}

const struct way *__wrap_way_find(enum connection_way way);
const struct way *__wrap_way_find(enum connection_way way)
{
    static const struct way scripted = {.start = start, .advance = advance, .end = end};
    asked = way;
    return &scripted;
}

static int set_up(void **state)
{
    (void)state;
    memset(failures, 0, sizeof failures);
    started = 0;
    silent_fd = eventfd(0, 0);
    dialer = dialer_new(0);
    dial = dial_new(dialer, &(struct dial_options){.protocol = CONNECTION_RPC, .key = {1}});
    return !dial;
}

static int tear_down(void **state)
{
    (void)state;
    dial_free(dial);
    dialer_free(dialer);
    return close(silent_fd);
}

static enum connection_state after(uint64_t ms)
{
    struct connection *c;
    now_ms += ms;
    return dial_advance(dial, &c);
}

static void a_refusal_of_tcp_leaves_quic_a_short_time(void **state)
{
    (void)state;
    failures[WAY_TCP] = strerrordesc_np(ECONNREFUSED);
    dial_add_address(dial, &address, 0);
    assert_int_equal(after(0), CONNECTION_WANTS_READ);
    assert_int_equal(after(DIAL_REFUSED_MS - 1), CONNECTION_WANTS_READ);
    assert_int_equal(after(1), CONNECTION_FAILED);
    assert_int_equal(started, 1u << WAY_TCP | 1u << WAY_QUIC);
    assert_string_equal(dial_failure(dial), failures[WAY_TCP]);
}

static void a_failed_punch_does_not_hide_the_reason_of_the_relay(void **state)
{
    (void)state;
    failures[WAY_QUIC] = "the punch failed";
    failures[WAY_RELAY] = "the relay refused";
    dial_add_relay(dial, (const uint8_t[32]){2}, &address);
    assert_int_equal(after(0), CONNECTION_FAILED);
    assert_string_equal(dial_failure(dial), failures[WAY_RELAY]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_refusal_of_tcp_leaves_quic_a_short_time), TEST(a_failed_punch_does_not_hide_the_reason_of_the_relay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

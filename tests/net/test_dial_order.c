/* link: --wrap=way_find --wrap=timerfd_settime */
/* What the dialer concludes from one way for the others.  The ways are scripted and open no socket, and the
 * clock stands still. */
#include "net/clock.h"
#include "net/link/dial.h"
#include "net/link/private.h"
#include "net/link/way.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cmocka.h>

static const struct ip_port address = {.ip = {[10] = 0xff, 0xff, 192, 0, 2, 1}, .port = 1};
static uint64_t now_ms = 1000000;
static struct dialer *dialer;
static struct dial *dial;
static const char *failures[WAY_CNT]; /* NULL: the way stays silent */
static unsigned started;              /* a bit for each way */
static enum connection_way asked;     /* for which way_find was called last */
static uint8_t answers[WAY_CNT];      /* the first byte of the key that answers at once; 0: none */
static char starts[256];              /* what has started, and how long after begun_ms */
static uint64_t begun_ms;
static uint32_t interfaces[WAY_CNT];
static bool wants_write;

uint64_t clock_ticks(void)
{
    return now_ms;
}

static void note_start(const char *what)
{
    size_t len = strlen(starts);
    (void)snprintf(starts + len, sizeof starts - len, "%s %d, ", what, (int)(now_ms - begun_ms));
}

static void *start(const struct way_request *request, const char **why)
{
    note_start(asked == WAY_QUIC && request->relay[0] ? "punch" : connection_way_name(asked));
    started |= 1u << asked;
    interfaces[asked] = request->interface;
    *why = failures[asked];
    int *fd = *why ? NULL : malloc(sizeof *fd);
    if (fd) *fd = eventfd(0, 0);
    return fd;
}

static enum connection_state advance(void *attempt, struct way_step *step)
{
    step->fd = *(int *)attempt;
    if (!answers[asked]) return wants_write ? CONNECTION_WANTS_WRITE : CONNECTION_WANTS_READ;
    const struct connection_stream stream = {.fd = -1, .remote.key = {answers[asked]}};
    step->connection = connection_accept(&stream, NULL, 0);
    return CONNECTION_OPEN;
}

static void end(void *attempt)
{
    (void)close(*(int *)attempt);
    free(attempt);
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
    memset(answers, 0, sizeof answers);
    dialer = dialer_new(0);
    dial = dial_new(dialer, &(struct dial_options){.protocol = CONNECTION_RPC, .key = {1}});
    return !dial;
}

static int tear_down(void **state)
{
    (void)state;
    dial_free(dial);
    dialer_free(dialer);
    return 0;
}

static enum connection_state after(uint64_t ms)
{
    struct connection *c;
    now_ms += ms;
    enum connection_state state = dial_advance(dial, &c);
    connection_close(c);
    return state;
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

/* ---- order, delays and memory ---- */

static void redial_by(unsigned ways, enum connection_protocol protocol, uint8_t key, bool has_relay)
{
    const struct ip_port relay = {.ip = {[10] = 0xff, 0xff, 192, 0, 2, 2}, .port = 1};
    dial_free(dial);
    dial = dial_new(dialer, &(struct dial_options){.protocol = protocol, .key = {key}, .ways = ways, .finds = true});
    for (int i = 0; i < 2; i++) dial_add_address(dial, &address, 0);
    if (has_relay) dial_add_relay(dial, (const uint8_t[32]){2}, &relay);
    *starts = 0;
    begun_ms = now_ms;
}

static void redial(enum connection_protocol protocol, uint8_t key, bool has_relay)
{
    redial_by(WAYS_ALL, protocol, key, has_relay);
}

/* Runs the dial until it ends, for `ms` at most. */
static const char *starts_within(uint64_t ms)
{
    for (uint64_t i = 0; i <= ms && after(i > 0) == CONNECTION_WANTS_READ;) i++;
    return starts;
}

static void routes_start_in_the_documented_order(void **state)
{
    static const struct {
        enum connection_protocol protocol;
        uint8_t key;
        bool has_relay;
        const char *starts;
    } cases[] = {{CONNECTION_PEER, 1, true, "quic 0, tcp 250, websocket 500, punch 750, relay 1250, "},
                 {CONNECTION_PEER, 0, true, "quic 0, tcp 250, websocket 500, "},
                 {CONNECTION_RPC, 1, false, "tcp 0, quic 500, websocket 750, "},
                 {CONNECTION_RPC, 1, true, "tcp 0, punch 250, relay 750, quic 1000, websocket 1250, "}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        redial(cases[i].protocol, cases[i].key, cases[i].has_relay);
        assert_string_equal(starts_within(1500), cases[i].starts);
    }
}

static void a_late_winner_goes_first_for_its_key_for_five_minutes(void **state)
{
    (void)state;
    answers[WAY_QUIC] = 1;
    for (int i = 0; i < 2; i++, now_ms++) {
        redial(CONNECTION_RPC, 1, false);
        assert_string_equal(starts_within(1000), "tcp 0, quic 500, ");
        now_ms += 299999;
        redial(CONNECTION_RPC, 2, false);
        assert_string_equal(starts_within(0), "tcp 0, ");
        redial(CONNECTION_RPC, 1, false);
        assert_string_equal(starts_within(0), "quic 0, ");
    }
}

static void another_key_rules_out_its_address_but_not_the_relay(void **state)
{
    char text[128];
    (void)state;
    answers[WAY_TCP] = 9;
    failures[WAY_QUIC] = "filtered";
    redial(CONNECTION_PEER, 1, true);
    assert_string_equal(starts_within(1000), "quic 0, tcp 0, punch 0, relay 0, ");
    assert_string_equal(dial_failure(dial), "another key answers there");
    assert_string_equal(dial_explain(dial, text, sizeof text),
                        "tcp: another key answers there; quic: filtered; relay: no answer");
}

static bool search_in_vain(void *self, const uint8_t key[32], bool search, struct dial *d)
{
    (void)self, (void)key, (void)d;
    if (search && now_ms - begun_ms < 600) note_start("search");
    return true;
}

static void a_search_begins_after_500_ms_and_outlasts_the_routes_by_three_seconds(void **state)
{
    (void)state;
    dialer_set_finder(dialer, search_in_vain, NULL);
    redial_by(1u << WAY_TCP, CONNECTION_RPC, 1, false);
    assert_string_equal(starts_within(600), "tcp 0, search 500, search 550, ");
    failures[WAY_TCP] = "filtered";
    for (uint8_t key = 0; key < 2; key++) {
        redial_by(1u << WAY_TCP, CONNECTION_RPC, key, false);
        (void)starts_within(4000);
        assert_int_equal(now_ms - begun_ms, key ? 3000 : 0);
    }
}

static void a_target_without_a_key_is_remembered_by_its_address(void **state)
{
    struct ip_port other = address;
    (void)state;
    answers[WAY_QUIC] = 5;
    redial(CONNECTION_RPC, 0, false);
    assert_string_equal(starts_within(1000), "tcp 0, quic 500, ");
    dial_free(dial);
    dial = dial_new(dialer, &(struct dial_options){.protocol = CONNECTION_RPC});
    other.port++;
    dial_add_address(dial, &other, 0);
    assert_true(after(0) == CONNECTION_WANTS_READ && after(500) == CONNECTION_OPEN);
    redial(CONNECTION_RPC, 0, false);
    assert_string_equal(starts_within(1000), "quic 0, ");
}

static void a_dial_uses_only_its_ways_and_prefers_a_failure_to_silence(void **state)
{
    char text[64];
    (void)state;
    dial_free(dial);
    dial = dial_new(dialer, &(struct dial_options){.ways = 1u << WAY_TCP | 1u << WAY_WEBSOCKET});
    assert_string_equal(dial_explain(dial, text, sizeof text), "no allowed transport leads there");
    dial_add_address(dial, &address, 0);
    (void)after(0);
    assert_string_equal(dial_explain(dial, text, sizeof text), "no answer");
    failures[WAY_WEBSOCKET] = "filtered";
    (void)after(250);
    assert_string_equal(dial_failure(dial), "filtered");
    assert_string_equal(dial_explain(dial, text, sizeof text), "tcp: no answer; websocket: filtered");
}

static void another_key_also_ends_the_running_routes_to_its_address(void **state)
{
    (void)state;
    answers[WAY_TCP] = 9;
    redial(CONNECTION_PEER, 1, false);
    assert_true(after(0) == CONNECTION_WANTS_READ && after(250) == CONNECTION_FAILED);
}

static void a_search_continues_while_a_route_runs(void **state)
{
    (void)state;
    dialer_set_finder(dialer, search_in_vain, NULL);
    redial_by(1u << WAY_TCP, CONNECTION_RPC, 1, false);
    (void)starts_within(500);
    (void)after(DIAL_SEARCH_MS);
    *starts = 0;
    begun_ms = now_ms;
    assert_string_equal(starts_within(50), "search 50, ");
}

static int64_t alarm_ms; /* -1: the timer is off */

__typeof__(timerfd_settime) __wrap_timerfd_settime;
int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
    const struct timespec t = when->it_value;
    (void)fd, (void)flags, (void)old;
    alarm_ms = t.tv_sec || t.tv_nsec ? t.tv_sec * 1000 + t.tv_nsec / 1000000 : -1;
    return 0;
}

static void the_timer_is_set_for_the_next_route_deadline_or_search(void **state)
{
    static const int steps[][2] = {{0, 500}, {100, 400}, {400, 250}, {250, -1}};
    (void)state;
    dial_add_address(dial, &address, 3);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        assert_true(after((uint64_t)steps[i][0]) == CONNECTION_WANTS_READ && alarm_ms == steps[i][1]);
    assert_true(interfaces[WAY_TCP] == 3 && interfaces[WAY_QUIC] == 3 && interfaces[WAY_WEBSOCKET] == 3);
    failures[WAY_TCP] = strerrordesc_np(ECONNREFUSED);
    redial(CONNECTION_RPC, 1, false);
    assert_true(after(0) == CONNECTION_WANTS_READ && alarm_ms == DIAL_REFUSED_MS);
    dialer_set_finder(dialer, search_in_vain, NULL);
    redial_by(1u << WAY_TCP, CONNECTION_RPC, 1, false);
    assert_true(after(0) == CONNECTION_WANTS_READ && alarm_ms == 50);
    dialer_set_finder(dialer, NULL, NULL);
    assert_int_equal(after(50), CONNECTION_FAILED);
}

static void a_way_is_woken_only_by_what_it_waits_for(void **state)
{
    (void)state;
    for (int i = 1; i >= 0; i--) {
        wants_write = i;
        answers[WAY_TCP] = 0;
        redial(CONNECTION_RPC, 1, false);
        assert_int_equal(after(0), CONNECTION_WANTS_READ);
        answers[WAY_TCP] = 1;
        assert_int_equal(after(0), wants_write ? CONNECTION_OPEN : CONNECTION_WANTS_READ);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refusal_of_tcp_leaves_quic_a_short_time),
        TEST(a_failed_punch_does_not_hide_the_reason_of_the_relay),
        TEST(routes_start_in_the_documented_order),
        TEST(a_late_winner_goes_first_for_its_key_for_five_minutes),
        TEST(another_key_rules_out_its_address_but_not_the_relay),
        TEST(a_search_begins_after_500_ms_and_outlasts_the_routes_by_three_seconds),
        TEST(a_target_without_a_key_is_remembered_by_its_address),
        TEST(a_dial_uses_only_its_ways_and_prefers_a_failure_to_silence),
        TEST(another_key_also_ends_the_running_routes_to_its_address),
        TEST(a_search_continues_while_a_route_runs),
        TEST(the_timer_is_set_for_the_next_route_deadline_or_search),
        TEST(a_way_is_woken_only_by_what_it_waits_for)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

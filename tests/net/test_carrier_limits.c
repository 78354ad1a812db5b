/* link: --wrap=clock_ticks --wrap=uv_timer_start --wrap=listener_handle --wrap=connection_read
 * --wrap=connection_write_parts --wrap=connection_fd --wrap=connection_close --wrap=connection_remote
 * --wrap=dial_advance --wrap=dial_add_address --wrap=dial_result
 * --wrap=dial_failure --wrap=dial_explain --wrap=getaddrinfo --wrap=pthread_create
 * --wrap=pthread_detach */
/* The carrier's shares, deadlines and retries under an exact clock.  Connections are socket pairs, their
 * addresses are only stated, and the test decides how each dial ends. */
#include "net/clock.h"
#include "net/rpc/private.h"
#include "tests/support/scratch.h"
#include <netdb.h>
#include <pthread.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define START(...)   start(&(struct dsdn_carry_options){__VA_ARGS__})

enum { MESSAGE_LEN = 13 /* with one byte of content */ };

struct connection {
    int fds[2]; /* the carrier's, and the test's */
    struct connection_remote remote;
    bool full, broken, closed;
};

static struct dsdn_carry *carrier;
static struct connection connections[140], *dialled;
static uint32_t connection_cnt, dial_cnt, dialled_interface;
static struct dial_result route, second_route; /* the second exists if it has failed */
static uint64_t now_ms = 1000000;
static uv_timer_cb tick;
static void (*accept_connection)(void *self, struct connection *c);
static struct dsdn_carry_in last;
static const struct dsdn_view one_byte = {(const uint8_t *)"x", 1};

/* ---- stand-ins ---- */

__typeof__(clock_ticks) __wrap_clock_ticks;
__typeof__(uv_timer_start) __wrap_uv_timer_start;
__typeof__(listener_handle) __wrap_listener_handle;
__typeof__(connection_read) __wrap_connection_read;
__typeof__(connection_write_parts) __wrap_connection_write_parts;
__typeof__(connection_fd) __wrap_connection_fd;
__typeof__(connection_close) __wrap_connection_close;
__typeof__(connection_remote) __wrap_connection_remote;
__typeof__(dial_advance) __wrap_dial_advance;
__typeof__(dial_add_address) __wrap_dial_add_address;
__typeof__(dial_result) __wrap_dial_result;
__typeof__(dial_failure) __wrap_dial_failure;
__typeof__(dial_explain) __wrap_dial_explain;

uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t ms, uint64_t repeat_ms)
{
    (void)timer, (void)ms, (void)repeat_ms;
    tick = callback;
    return 0;
}

void __wrap_listener_handle(struct listener *l, enum connection_protocol protocol,
                            void (*take)(void *self, struct connection *c), void *self)
{
    (void)l, (void)protocol, (void)self;
    accept_connection = take;
}

ssize_t __wrap_connection_read(struct connection *c, uint8_t *bytes, size_t cap)
{
    ssize_t len = read(c->fds[0], bytes, cap);
    return len > 0 ? len : len ? 0 : -1;
}

ssize_t __wrap_connection_write_parts(struct connection *c, const struct iovec *parts, size_t cnt)
{
    if (c->broken) return -1;
    return c->full ? 0 : writev(c->fds[0], parts, (int)cnt);
}

int __wrap_connection_fd(const struct connection *c)
{
    return c->fds[0];
}

void __wrap_connection_close(struct connection *c)
{
    if (c) c->closed = true;
}

const struct connection_remote *__wrap_connection_remote(const struct connection *c)
{
    return &c->remote;
}

enum connection_state __wrap_dial_advance(struct dial *d, struct connection **c)
{
    (void)d;
    *c = dialled;
    dialled = NULL;
    return *c ? CONNECTION_OPEN : route.failure ? CONNECTION_FAILED : CONNECTION_WANTS_READ;
}

void __wrap_dial_add_address(struct dial *d, const struct ip_port *address, uint32_t interface)
{
    (void)d, (void)address;
    dialled_interface = interface;
    dial_cnt++;
}

const struct dial_result *__wrap_dial_result(const struct dial *d, uint32_t index)
{
    (void)d;
    return !index ? &route : index == 1 && second_route.failure ? &second_route : NULL;
}

const char *__wrap_dial_failure(const struct dial *d)
{
    (void)d;
    return route.failure ? route.failure : "";
}

const char *__wrap_dial_explain(const struct dial *d, char *out, size_t cap)
{
    (void)snprintf(out, cap, "%s%s", second_route.failure ? "tcp: " : "", __wrap_dial_failure(d));
    return out;
}

/* ---- the other ends ---- */

static int stop(void **state)
{
    (void)state;
    dsdn_carry_free(carrier);
    carrier = NULL;
    for (uint32_t i = 0; i < 2 * connection_cnt; i++) close(connections[i / 2].fds[i % 2]);
    connection_cnt = dial_cnt = 0;
    second_route = route = (struct dial_result){.failure = NULL};
    return 0;
}

static void start(const struct dsdn_carry_options *options)
{
    stop(NULL);
    assert_false(dsdn_carry_new(options, &carrier, NULL) ||
                 dsdn_carry_serve(carrier, (void *)connections, NULL));
}

/* Empties the queue, and returns how many entries it had. */
static uint32_t events(void)
{
    struct dsdn_carry_in in;
    uint32_t cnt = 0;
    for (int turn = 0; turn < 3; turn++)
        for (; dsdn_carry_next(carrier, &in); cnt++, last = in) dsdn_carry_release(carrier, &in);
    return cnt;
}

static uint32_t pass(uint64_t ms)
{
    now_ms += ms;
    tick(&carrier->tick);
    return events();
}

static struct connection *pair(const char *address, uint8_t side)
{
    const uint8_t greeting[8] = {0, 'S', 'P', 0, 0, side};
    struct connection *c = &connections[connection_cnt++];
    *c = (struct connection){.remote.not_after_ms = UINT64_MAX};
    assert_true(ip_parse(address, 1, &c->remote.address));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, c->fds), 0);
    assert_int_equal(write(c->fds[1], greeting, 8), 8);
    return c;
}

static struct connection *client(const char *address)
{
    struct connection *c = pair(address, DSDN_WIRE_ASKS);
    accept_connection(carrier, c);
    return c;
}

/* It takes the next dial. */
static struct connection *server(const char *address)
{
    return dialled = pair(address, DSDN_WIRE_ANSWERS);
}

static uint32_t say(struct connection *c, const uint8_t *bytes, size_t len)
{
    assert_int_equal(write(c->fds[1], bytes, len), len);
    return events();
}

static uint32_t request(struct connection *c, uint32_t cnt)
{
    uint32_t taken = 0;
    while (cnt--) taken += say(c, (const uint8_t[MESSAGE_LEN]){[7] = 5, 0x80}, MESSAGE_LEN);
    return taken;
}

/* Sends back all messages that have arrived, after the greeting if that is among them. */
static uint32_t echo(struct connection *c)
{
    uint8_t bytes[4096];
    ssize_t len = read(c->fds[1], bytes, sizeof bytes);
    assert_true(len > 0);
    return say(c, bytes + len % MESSAGE_LEN, (size_t)(len - len % MESSAGE_LEN));
}

static ssize_t unread_messages(const struct connection *c)
{
    uint8_t bytes[4096];
    return recv(c->fds[1], bytes, sizeof bytes, MSG_PEEK) / MESSAGE_LEN;
}

static int ask_expecting(const struct dsdn_carry_expect *expect, uint64_t tag)
{
    return dsdn_carry_ask_expecting(carrier, "127.0.0.1:1", expect, tag, one_byte,
                                    (struct dsdn_view){NULL, 0}, NULL);
}

static void ask(uint64_t tag)
{
    assert_int_equal(ask_expecting(NULL, tag), 0);
}

static bool dials_in(uint64_t ms)
{
    uint32_t before = dial_cnt;
    pass(ms - 1);
    if (dial_cnt != before) return false;
    pass(1);
    return dial_cnt == before + 1;
}

static bool is_lost(const char *why)
{
    return last.what == DSDN_CARRY_LOST && strstr(last.why, why);
}

/* ---- serving ---- */

static void a_connection_gets_half_of_the_slots_and_the_rest_wait_in_turn(void **state)
{
    (void)state;
    START(.requests = 4);
    struct connection *a = client("10.0.0.1"), *b = client("10.0.0.2"), *c = client("10.0.0.3"),
                      *d = client("10.0.0.4"), *gone = client("10.0.0.5");
    assert_int_equal(request(a, 3), 2);
    const uint32_t slot = last.slot;
    assert_int_equal(request(b, 2), 2);
    assert_false(request(gone, 1) || request(c, 2) || request(d, 1));
    shutdown(gone->fds[1], SHUT_WR);
    assert_true(!events() && gone->closed);
    const struct connection *const order[] = {c, d, c, a};
    for (size_t i = 0; i < COUNT(order); i++) {
        dsdn_carry_reply(carrier, order[i] == a ? slot : last.slot, 0);
        assert_true(events() == 1 && last.from == ip_host(&order[i]->remote.address));
    }
    assert_false(carrier->waiting_cnt || unread_messages(a));
    assert_int_equal(dsdn_carry_serve(carrier, NULL, NULL), DSDN_E_USAGE);
}

static void a_slot_is_free_once_it_is_answered_and_its_client_has_gone(void **state)
{
    (void)state;
    START(.requests = 4);
    struct connection *c = client("10.0.0.1"), *other = client("10.0.0.2");
    c->full = true;
    assert_true(request(other, 1) && request(c, 2) == 2);
    dsdn_carry_answer(carrier, 1, one_byte);
    assert_int_equal(carrier->busy_cnt, 3);
    shutdown(c->fds[1], SHUT_WR);
    assert_true(!events() && c->closed && carrier->busy_cnt == 2);
    dsdn_carry_answer(carrier, 2, one_byte);
    dsdn_carry_answer(carrier, 0, one_byte);
    assert_true(!carrier->busy_cnt && unread_messages(other) == 1 && request(other, 1));
    shutdown(other->fds[1], SHUT_WR);
    assert_true(!events() && carrier->busy_cnt == 1);
}

static void an_unread_reply_gets_less_time_when_fewer_slots_are_free(void **state)
{
    static const uint32_t timeout_ms[] = {7500, 5000, 2500, 250};
    (void)state;
    for (uint32_t i = 0; i < COUNT(timeout_ms); i++) {
        START(.requests = 4);
        for (uint32_t n = 0; n <= i; n++) request(client("10.0.0.1"), 1);
        connections[i].full = true;
        dsdn_carry_answer(carrier, last.slot, one_byte);
        assert_true(!pass(timeout_ms[i]) && carrier->busy_cnt == i + 1);
        assert_true(!pass(1) && carrier->busy_cnt == i && !connections[i].closed);
    }
}

static void an_address_has_128_connections(void **state)
{
    (void)state;
    START(.pipes = 0);
    for (int i = 0; i < 128; i++) assert_false(client("2001:db8::1")->closed);
    assert_true(client("2001:db8::2")->closed && !client("2001:db8:0:1::1")->closed);
    assert_true(!pass(119999) && carrier->inbound_cnt == 129 && !pass(1) && !carrier->inbound_cnt);
}

static void only_a_connection_without_requests_makes_room(void **state)
{
    (void)state;
    START(.requests = 2, .pipes = 3);
    struct connection *a = client("10.0.0.1"), *b = client("10.0.0.1"), *c = client("10.0.0.1");
    assert_true(!pass(1) && request(a, 1));
    dsdn_carry_reply(carrier, last.slot, 0);
    struct connection *d = client("10.0.0.1");
    assert_true(b->closed && request(a, 1) && request(c, 1) && !request(d, 1));
    assert_true(client("10.0.0.2")->closed && !a->closed && !c->closed && !d->closed);
}

static void the_oldest_unfinished_message_gives_way(void **state)
{
    static const uint8_t half[12 + 5] = {[7] = 100, 0x80};
    (void)state;
    START(.halves_max = 10);
    struct connection *a = client("10.0.0.1"), *b = client("10.0.0.1");
    assert_false(say(a, half, sizeof half) || say(b, half, sizeof half) || pass(0) || a->closed);
    assert_true(!say(a, half, 1) && !pass(0) && a->closed && !b->closed);
}

/* ---- asking ---- */

static void the_pause_between_dials_doubles_until_one_succeeds(void **state)
{
    static const uint32_t pause_ms[] = {50, 100, 200, 400, 800, 1600, 2000};
    (void)state;
    START(.refusals = false);
    route.failure = "refused";
    ask(1);
    for (size_t i = 0; i < COUNT(pause_ms); i++) assert_true(dials_in(pause_ms[i]));
    struct connection *c = server("10.0.0.1");
    ask(2);
    assert_true(dials_in(2000) && echo(c) == 2 && last.what == DSDN_CARRY_ANSWER && last.tag == 2);
    shutdown(c->fds[1], SHUT_WR);
    assert_true(!events() && c->closed);
    ask(3);
    assert_true(dials_in(50));
    dsdn_carry_cancel(carrier, 3);
    assert_false(dials_in(100));
}

static void a_useless_listener_loses_the_request_and_is_not_dialled_again_at_once(void **state)
{
    (void)state;
    START(.refusals = false);
    route = (struct dial_result){.failure = "another key", .reached = true};
    ask(1);
    assert_true(events() == 1 && is_lost("another key"));
    ask(2);
    assert_true(dials_in(50) && last.tag == 2);
}

static void connecting_has_five_seconds_and_a_handshake_is_repeated_after_ten(void **state)
{
    (void)state;
    START(.refusals = true);
    ask(1);
    assert_true(!pass(4999) && pass(1) == 1 && is_lost("timed out"));
    route.reached = true;
    ask(2);
    assert_true(!pass(9999) && !pass(0) && dial_cnt == 2);
    assert_true(!pass(1) && !pass(0) && dial_cnt == 3);
}

static void nothing_is_heard_of_a_cancelled_request(void **state)
{
    (void)state;
    START(.refusals = true);
    route.failure = "refused";
    ask(1);
    dsdn_carry_cancel(carrier, 1); /* its loss is already in the queue */
    assert_int_equal(events(), 0);
    struct connection *c = server("10.0.0.1");
    ask(2);
    dsdn_carry_cancel(carrier, 2);
    c->full = true;
    ask(3);
    ask(4);
    dsdn_carry_cancel(carrier, 4);
    assert_int_equal(echo(c), 0);
    c->full = false;
    assert_true(!events() && unread_messages(c) == 1 && echo(c) == 1 && last.tag == 3);
}

static void cancelling_after_four_silent_seconds_ends_a_remote_connection(void **state)
{
    static const struct {
        const char *address;
        uint32_t ms;
        bool hears, ends;
    } cases[] = {{"10.0.0.1", 3999, false, false},
                 {"10.0.0.1", 4000, false, true},
                 {"10.0.0.1", 4000, true, false},
                 {"127.0.0.1", 4000, false, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        START(.refusals = false);
        struct connection *c = server(cases[i].address);
        ask(1);
        pass(1000);
        c->full = true;
        ask(2);
        pass(cases[i].ms);
        if (cases[i].hears) echo(c);
        dsdn_carry_cancel(carrier, 2);
        assert_true(c->closed == cases[i].ends && events() == cases[i].ends);
        assert_true(!cases[i].ends || (is_lost("went silent") && last.tag == 1));
    }
}

static void cancelling_the_last_request_takes_back_a_long_queue(void **state)
{
    static const uint8_t queued[DSDN_CARRY_MESSAGE_MAX + 1];
    struct linger linger;
    (void)state;
    START(.refusals = true);
    struct connection *c = server("10.0.0.1");
    ask(1);
    ask(2);
    assert_int_equal(setsockopt(c->fds[0], SOL_SOCKET, SO_SNDBUF, &(int){1 << 20}, sizeof(int)), 0);
    assert_int_equal(send(c->fds[0], queued, sizeof queued, MSG_DONTWAIT), sizeof queued);
    dsdn_carry_cancel(carrier, 1);
    assert_false(c->closed);
    dsdn_carry_cancel(carrier, 2);
    assert_int_equal(getsockopt(c->fds[0], SOL_SOCKET, SO_LINGER, &linger, &(socklen_t){sizeof linger}), 0);
    assert_true(c->closed && linger.l_onoff && !linger.l_linger && !events());
    c = server("10.0.0.1");
    ask(3);
    assert_true(echo(c) == 1 && last.tag == 3);
}

static void a_connection_carries_128_requests_and_closes_when_it_is_idle(void **state)
{
    (void)state;
    START(.idle_ms = 1000);
    struct connection *c = server("10.0.0.1");
    c->full = true;
    for (uint64_t i = 0; i < 128; i++) ask(i);
    assert_int_equal(ask_expecting(NULL, 128), DSDN_E_AGAIN);
    c->full = false;
    assert_true(!pass(1000) && echo(c) == 128);
    ask(1);
    assert_true(echo(c) && !pass(999) && !c->closed && !pass(1) && c->closed);
}

static void each_expectation_has_its_own_connection(void **state)
{
    static const struct dsdn_carry_expect cases[] = {{.key = {0}}, {.key = {1}}, {.fingerprint = {1}}};
    (void)state;
    START(.refusals = false);
    for (size_t i = 0; i < 2 * COUNT(cases); i++)
        assert_true(!ask_expecting(&cases[i / 2], i) && dial_cnt == i / 2 + 1);
    assert_int_equal(dsdn_carry_ask(carrier, "127.0.0.1", 9, one_byte, one_byte, NULL), DSDN_E_USAGE);
}

static void a_failed_write_ends_a_connection_on_either_side(void **state)
{
    (void)state;
    START(.requests = 4);
    struct connection *in = client("10.0.0.1"), *out = server("10.0.0.2");
    in->broken = out->broken = true;
    ask(1);
    assert_true(events() == 1 && is_lost("broke") && out->closed && request(in, 1));
    dsdn_carry_answer(carrier, last.slot, one_byte);
    assert_true(!events() && in->closed && !carrier->busy_cnt);
}

static void an_answer_counts_once_and_only_with_its_number(void **state)
{
    static const uint8_t answer[MESSAGE_LEN] = {[7] = 5, 0x80}, later[MESSAGE_LEN] = {[7] = 5, 0x80, 0, 1};
    (void)state;
    START(.refusals = false);
    struct connection *c = server("10.0.0.1");
    ask(1);
    assert_int_equal(say(c, later, MESSAGE_LEN), 0);
    assert_int_equal(say(c, answer, MESSAGE_LEN), 1);
    assert_int_equal(say(c, answer, MESSAGE_LEN), 0);
}

static void the_given_address_explains_a_rejection_before_a_found_one(void **state)
{
    (void)state;
    for (int found = 0; found < 2; found++) {
        START(.refusals = false);
        route = (struct dial_result){.failure = "first", .reached = true, .found = !found};
        second_route = (struct dial_result){.failure = "second", .reached = true, .found = found};
        ask(1);
        assert_true(events() == 1 && is_lost(found ? "first" : "second"));
    }
}

/* ---- host names: the test runs the resolver's thread itself ---- */

static const char *resolves_to;
static void *(*resolve)(void *), *resolution;
static int thread_error;

__typeof__(getaddrinfo) __wrap_getaddrinfo, __real_getaddrinfo;
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **found)
{
    if (!(hints->ai_flags & AI_NUMERICHOST)) host = resolves_to;
    return host ? __real_getaddrinfo(host, port, hints, found) : EAI_NONAME;
}

__typeof__(pthread_create) __wrap_pthread_create;
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *options, void *(*run)(void *), void *self)
{
    (void)options;
    *thread = pthread_self();
    resolve = run;
    resolution = self;
    return thread_error;
}

__typeof__(pthread_detach) __wrap_pthread_detach;
int __wrap_pthread_detach(pthread_t thread)
{
    (void)thread;
    return 0;
}

static uint32_t ask_by_name(void)
{
    assert_int_equal(
        dsdn_carry_ask(carrier, "node.invalid:1", 1, one_byte, (struct dsdn_view){NULL, 0}, NULL), 0);
    return events();
}

static uint32_t resolve_as(const char *address)
{
    resolves_to = address;
    resolve(resolution);
    return events();
}

static void a_name_is_resolved_within_five_seconds_or_the_request_is_lost(void **state)
{
    (void)state;
    START(.refusals = true);
    route.failure = "no route";
    thread_error = EAGAIN;
    assert_true(ask_by_name() == 1 && is_lost("memory"));
    thread_error = 0;
    assert_true(!ask_by_name() && resolve_as(NULL) == 1 && is_lost(gai_strerror(EAI_NONAME)));
    assert_true(!ask_by_name() && !pass(4999) && pass(1) == 1 && is_lost("timed out"));
    assert_true(!resolve_as("10.0.0.1") && !dial_cnt);
    struct connection *c = server("fe80::1");
    assert_true(!ask_by_name() && !resolve_as("fe80::1%7") && dialled_interface == 7);
    assert_true(echo(c) == 1 && last.what == DSDN_CARRY_ANSWER);
}

static void a_loss_names_the_ways_if_several_were_tried(void **state)
{
    (void)state;
    START(.refusals = true);
    route.failure = second_route.failure = "filtered";
    ask(1);
    assert_true(events() == 1 && is_lost("tcp: filtered"));
}

static void unfinished_messages_give_way_by_their_own_age(void **state)
{
    static const uint8_t half[12 + 6] = {[7] = 100, 0x80};
    (void)state;
    START(.halves_max = 10);
    struct connection *a = client("10.0.0.1"), *b = client("10.0.0.1"), *idle = client("10.0.0.1");
    assert_false(say(b, half, sizeof half) || say(a, half, sizeof half) || pass(0));
    assert_true(b->closed && !a->closed && !idle->closed);
}

static void a_waiting_client_still_gets_its_replies(void **state)
{
    (void)state;
    START(.requests = 2);
    struct connection *c = client("10.0.0.1");
    c->full = true;
    assert_int_equal(request(c, 2), 1);
    const uint8_t *room = memset(dsdn_carry_room(carrier, last.slot), 'x', 1);
    assert_ptr_equal(dsdn_carry_room(carrier, last.slot), room);
    dsdn_carry_reply(carrier, last.slot, 1);
    assert_true(!events() && !c->closed);
    c->full = false;
    assert_true(events() == 1 && unread_messages(c) == 1);
}

static void a_client_that_leaves_frees_no_slot_twice(void **state)
{
    (void)state;
    START(.requests = 4);
    struct connection *c = client("10.0.0.1");
    assert_int_equal(request(c, 2), 2);
    dsdn_carry_answer(carrier, 0, one_byte);
    shutdown(c->fds[1], SHUT_WR);
    assert_true(!events() && c->closed && carrier->busy_cnt == 1);
    dsdn_carry_answer(carrier, 1, one_byte);
    assert_int_equal(carrier->busy_cnt, 0);
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_connection_gets_half_of_the_slots_and_the_rest_wait_in_turn),
        TEST(a_slot_is_free_once_it_is_answered_and_its_client_has_gone),
        TEST(an_unread_reply_gets_less_time_when_fewer_slots_are_free),
        TEST(an_address_has_128_connections),
        TEST(only_a_connection_without_requests_makes_room),
        TEST(the_oldest_unfinished_message_gives_way),
        TEST(the_pause_between_dials_doubles_until_one_succeeds),
        TEST(a_useless_listener_loses_the_request_and_is_not_dialled_again_at_once),
        TEST(connecting_has_five_seconds_and_a_handshake_is_repeated_after_ten),
        TEST(nothing_is_heard_of_a_cancelled_request),
        TEST(cancelling_after_four_silent_seconds_ends_a_remote_connection),
        TEST(cancelling_the_last_request_takes_back_a_long_queue),
        TEST(a_connection_carries_128_requests_and_closes_when_it_is_idle),
        TEST(each_expectation_has_its_own_connection),
        TEST(a_failed_write_ends_a_connection_on_either_side),
        TEST(an_answer_counts_once_and_only_with_its_number),
        TEST(the_given_address_explains_a_rejection_before_a_found_one),
        TEST(a_name_is_resolved_within_five_seconds_or_the_request_is_lost),
        TEST(a_loss_names_the_ways_if_several_were_tried),
        TEST(unfinished_messages_give_way_by_their_own_age),
        TEST(a_waiting_client_still_gets_its_replies),
        TEST(a_client_that_leaves_frees_no_slot_twice),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

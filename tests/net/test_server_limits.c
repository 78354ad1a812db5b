/* link: --wrap=uv_now --wrap=getrlimit --wrap=setrlimit --wrap=caller_is_direct */
/* The HTTP server in this process, on socket pairs and under an exact clock: deadlines, eviction, access
 * and feeds.  Client addresses are only stated. */
#include "net/server/caller.h"
#include "net/server/event_history.h"
#include "net/server/events.h"
#include "net/server/expendable.h"
#include "net/link/ip.h"
#include "net/server/private.h"
#include "net/server/socket.h"
#include "tests/support/scratch.h"
#include "tests/support/uninstrumented.h"

#include <poll.h>
#include <sys/resource.h>

#define COUNT(array)        (sizeof(array) / sizeof *(array))
#define HEAD(start, fields) start " HTTP/1.1\r\nHost: x\r\n" fields "\r\n"
#define UNFINISHED(start)   HEAD(start, "Content-Length: 4000\r\n")
#define UPGRADE(version)                                                                                     \
    HEAD("GET /socket", "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: "                   \
                        "a\r\nSec-WebSocket-Version: " version "\r\n")
#define HEX16 "0123456789abcdef"

static uv_loop_t loop;
static struct dsdn_server *server;
static struct dsdn_request *last;
static struct dsdn_feed feed;
static uint64_t now_ms = 1000000;
static int clients[16], client_cnt, closed_cnt;
static char heard[1 << 17];

static bool is_relayed;

__typeof__(caller_is_direct) __wrap_caller_is_direct;
bool __wrap_caller_is_direct(int fd)
{
    (void)fd;
    return !is_relayed;
}

__typeof__(uv_now) __wrap_uv_now;
uint64_t __wrap_uv_now(const uv_loop_t *unused)
{
    (void)unused;
    return now_ms;
}

/* ---- routes ---- */

static void on_echo(void *self, struct dsdn_request *r)
{
    const char *text = r->values[0].given ? r->values[0].text : "-";
    (void)self;
    dsdn_answer(r, 200, NULL, text, strlen(text));
}

static void on_park(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_request_expendable(last = r, dsdn_request_query(r, "expendable") != NULL);
}

static void on_events(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_feed_join(&feed, last = r);
}

static void on_closed(struct dsdn_socket *socket, void *self)
{
    (void)socket, (void)self;
    closed_cnt++;
}

static void on_socket(void *self, struct dsdn_request *r)
{
    if (dsdn_request_is_socket(r))
        assert_non_null(
            dsdn_answer_socket(r, &(struct dsdn_socket_use){.closed = on_closed, .message_max = 10}, self));
    else
        dsdn_answer_error(r, 426, "UPGRADE", "");
}

static size_t take_nothing(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    (void)self, (void)r, (void)bytes, (void)len;
    return 0;
}

static bool begin(void *self, struct dsdn_request *r)
{
    (void)self, (void)r;
    return true;
}

static bool is_marked(void *self, const struct dsdn_request *r)
{
    (void)self;
    return dsdn_request_header(r, "Mark") != NULL;
}

static bool admit(void *self, struct dsdn_request *r)
{
    if (is_marked(self, r)) dsdn_answer_error(r, 503, "CATCHING_UP", "");
    return !is_marked(self, r);
}

static const struct dsdn_route routes[] = {
    {.method = "GET", .path = "/", .answer = on_echo, .any_origin = true},
    {.method = "PUT", .path = "/", .answer = on_echo, .body_max = 4000},
    {.method = "PUT", .path = "/slow", .answer = on_echo, .body_max = 4000, .take = take_nothing},
    {.method = "GET", .path = "/begin", .answer = on_echo, .begin = begin},
    {.method = "GET", .path = "/marked", .answer = on_echo, .applies = is_marked, .any_phase = true},
    {.method = "GET", .path = "/admin", .answer = on_echo, .admin = true},
    {.method = "GET", .path = "/n/{n}", .answer = on_echo, .params = {{"n", DSDN_PARAM_U64}}},
    {.method = "GET", .path = "/id/{id}", .answer = on_echo, .params = {{"id", DSDN_PARAM_ID}}},
    {.method = "GET", .path = "/rest/{rest}", .answer = on_echo, .params = {{"rest", DSDN_PARAM_REST}}},
    {.method = "GET", .path = "/park", .answer = on_park},
    {.method = "GET", .path = "/events", .answer = on_events},
    {.method = "GET", .path = "/socket", .answer = on_socket},
    {.method = NULL}};

/* ---- clients ---- */

static void settle(void)
{
    for (int i = 0; i < 16; i++) (void)uv_run(&loop, UV_RUN_NOWAIT);
}

static void pass(uint64_t ms)
{
    now_ms += ms;
    server->sweep->timer_cb(server->sweep);
    settle();
}

static int stop(void **state)
{
    (void)state;
    dsdn_server_free(server);
    server = NULL;
    while (client_cnt) close(clients[--client_cnt]);
    return 0;
}

static void restart(uint32_t connections_max, const char *admin_from)
{
    static const uint8_t own[16] = {[10] = 0xff, 0xff, 192, 0, 2, 1};
    const struct dsdn_server_options options = {.loop = &loop,
                                                .routes = routes,
                                                .admit = admit,
                                                .adopts_at = own,
                                                .connections_max = connections_max,
                                                .admin_from = admin_from};
    stop(NULL);
    assert_int_equal(dsdn_server_new(&options, &server, NULL), 0);
}

static int say(int fd, const char *text)
{
    (void)send(fd, text, strlen(text), MSG_NOSIGNAL);
    settle();
    return fd;
}

static int ask_from(const char *address, const char *text)
{
    struct ip_port from;
    struct sockaddr_storage name = {0};
    int pair[2];
    assert_true(ip_parse(address, 1, &from));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    dsdn_server_adopt(server, pair[0], (struct sockaddr *)&name, ip_to_socket(&from, &name));
    return say(clients[client_cnt++] = pair[1], text);
}

static int ask(const char *text)
{
    return ask_from("127.0.0.1", text);
}

static const char *hear(int fd)
{
    settle();
    ssize_t len = recv(fd, heard, sizeof heard - 1, 0);
    heard[len < 0 ? 0 : len] = 0;
    return heard;
}

static int status_of(int fd)
{
    return *hear(fd) ? atoi(heard + 9) : 0;
}

static const char *body_of(int fd)
{
    assert_int_equal(status_of(fd), 200);
    return strstr(heard, "\r\n\r\n") + 4;
}

static bool is_open(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, 0) == 0;
}

static bool ends_in(int fd, uint64_t ms)
{
    pass(ms - 1);
    bool was_open = is_open(fd);
    pass(1);
    return was_open && !is_open(fd);
}

/* ---- tests ---- */

static void each_phase_has_its_deadline(void **state)
{
    (void)state;
    restart(0, NULL);
    assert_true(ends_in(ask("GET / HT"), 10000));
    int fd = ask("");
    pass(9000);
    assert_true(ends_in(say(fd, HEAD("GET /", "")), 60000));
    assert_true(ends_in(ask(UNFINISHED("PUT /")), 30000));
    fd = ask(UNFINISHED("PUT /"));
    dprintf(fd, "%2048s", "");
    settle();
    assert_int_equal(dsdn_server_stats(server).bodies, 4000);
    assert_true(ends_in(fd, 32000));
    const struct dsdn_server_stats stats = dsdn_server_stats(server);
    assert_true(stats.requests == 3 && !stats.bodies && !stats.connections);
}

static void a_client_that_waits_for_the_server_stays_until_it_leaves(void **state)
{
    (void)state;
    restart(0, NULL);
    int sender = ask(UNFINISHED("PUT /slow") "a"), waiter = ask(HEAD("GET /park", ""));
    pass(100000);
    pass(100000);
    assert_true(is_open(sender) && is_open(waiter));
    shutdown(waiter, SHUT_WR);
    pass(0);
    assert_true(ends_in(waiter, 5000));
}

static void only_idle_and_expendable_connections_make_room(void **state)
{
    static const struct {
        const char *sent;
        bool stays;
    } cases[] = {{"GET", false},
                 {UNFINISHED("PUT /"), true},
                 {HEAD("GET /park", ""), true},
                 {UPGRADE("13"), true},
                 {HEAD("GET /park?expendable=1", ""), false},
                 {UNFINISHED("PUT /nowhere"), false},
                 {UNFINISHED("OPTIONS /"), false},
                 {UNFINISHED("GET /"), false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        restart(2, NULL);
        int first = ask(cases[i].sent), second = ask("");
        if (is_open(first) != cases[i].stays || !is_open(second)) fail_msg("%s", cases[i].sent);
    }
}

static void a_full_server_makes_room_once_a_connection_is_idle(void **state)
{
    (void)state;
    restart(2, NULL);
    int first = ask(HEAD("GET /park", "")), second = ask("");
    pass(1000);
    assert_true(is_open(first) && is_open(second));
    on_echo(NULL, last);
    assert_int_equal(status_of(first), 200);
    pass(1000);
    assert_true(!is_open(first) && is_open(second));
    assert_int_equal(status_of(ask(HEAD("GET /", ""))), 200);
}

static void a_server_that_is_away_serves_nobody(void **state)
{
    (void)state;
    restart(0, NULL);
    int fd = ask(HEAD("GET /park", ""));
    dsdn_server_away(server, 3600000);
    assert_false(is_open(ask("")) || is_open(fd));
}

static void administrative_routes_need_a_direct_request_from_a_listed_host(void **state)
{
    static const struct {
        const char *admin_from, *client, *field;
        int status;
    } cases[] = {{NULL, "127.9.9.9", "A", 200},          {NULL, "::1", "A", 200},
                 {NULL, "192.0.2.1", "A", 200},          {NULL, "192.0.2.2", "A", 403},
                 {NULL, "::1", "X-Forwarded-For", 403},  {NULL, "::1", "Forwarded", 403},
                 {NULL, "::1", "X-Real-IP", 403},        {NULL, "::1", "Via", 403},
                 {NULL, "::1", "Origin", 403},           {"10.0.0.0/8", "10.1.1.1", "A", 200},
                 {"10.0.0.0/8", "10.1.1.1", "Via", 403}, {"10.0.0.0/8", "11.1.1.1", "A", 403},
                 {"10.0.0.0/8", "::1", "A", 200},        {"any", "11.1.1.1", "Via", 200}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        restart(0, cases[i].admin_from);
        int fd = ask_from(cases[i].client, "");
        dprintf(fd, HEAD("GET /admin", "%s: ::1\r\n"), cases[i].field);
        if (status_of(fd) != cases[i].status) fail_msg("case %zu: %s", i, heard);
    }
    is_relayed = true;
    restart(0, "192.0.2.0/24");
    assert_int_equal(status_of(ask_from("127.0.0.1", HEAD("GET /admin", ""))), 403);
    assert_int_equal(status_of(ask_from("192.0.2.1", HEAD("GET /admin", ""))), 403);
    assert_int_equal(status_of(ask_from("192.0.2.2", HEAD("GET /admin", ""))), 200);
    restart(0, "127.0.0.1");
    assert_int_equal(status_of(ask_from("::1", HEAD("GET /admin", ""))), 200);
    is_relayed = false;
    restart(0, NULL);
    memset(server->address, 0, 16);
    assert_int_equal(status_of(ask_from("::", HEAD("GET /admin", ""))), 403);
}

static void routes_are_matched_and_admitted(void **state)
{
    static const struct {
        const char *sent;
        int status;
    } cases[] = {
        {HEAD("GET /n/9999999999999999999", ""), 200},
        {HEAD("GET /n/0", ""), 200},
        {HEAD("GET /n/%2B1", ""), 400},
        {HEAD("GET /n/", ""), 404},
        {HEAD("GET /n/1/2", ""), 404},
        {HEAD("GET /id/" HEX16 HEX16 HEX16 HEX16 "0", ""), 400},
        {HEAD("GET /id/" HEX16 HEX16 HEX16 "0123456789abcdeg", ""), 400},
        {HEAD("GET /marked", ""), 404},
        {HEAD("GET /marked", "Mark: 1\r\n"), 200},
        {HEAD("GET /", "Mark: 1\r\n"), 503},
        {HEAD("GET /begin", ""), 200},
        {HEAD("GET /begin", "Mark: 1\r\n"), 503},
        {HEAD("GET /begin", "Mark: 1\r\nContent-Length: 67108864\r\n"), 0},
        {HEAD("GET /begin", "Mark: 1\r\nContent-Length: 67108865\r\n"), 503},
        {HEAD("GET /begin", "Mark: 1\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n"), 503},
        {HEAD("GET /", "Content-Length: 1\r\n") "a", 200},
        {UPGRADE("8"), 426}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        restart(0, NULL);
        if (status_of(ask(cases[i].sent)) != cases[i].status) fail_msg("%s%s", cases[i].sent, heard);
    }
    assert_string_equal(body_of(ask(HEAD("GET /rest/a/b/", ""))), "a/b/");
    assert_string_equal(body_of(ask(HEAD("GET /rest/", ""))), "");
    assert_non_null(strstr(hear(ask(HEAD("POST /", ""))), "Allow: GET, HEAD, PUT, OPTIONS\r\n"));
}

static void a_silent_websocket_is_pinged_and_then_closed(void **state)
{
    (void)state;
    restart(0, NULL);
    closed_cnt = 0;
    int fd = ask(UPGRADE("13"));
    assert_int_equal(status_of(fd), 101);
    for (int i = 0; i < 2; i++) {
        pass(19999);
        assert_string_equal(hear(fd), "");
        pass(1);
        assert_string_equal(hear(fd), "\x89");
    }
    assert_true(ends_in(say(fd, "\x8a\x80mask"), 60000));
    assert_int_equal(closed_cnt, 1);
}

/* HTTP/1.0 has no chunks. */
static int listen_after(const char *query_id, const char *header_id)
{
    int fd = ask("");
    dprintf(fd, "GET /events?last_event_id=%s HTTP/1.0\r\nLast-Event-ID: %s\r\n\r\n", query_id, header_id);
    return fd;
}

static void a_listener_resumes_or_hears_of_the_gap(void **state)
{
    const struct path dir = scratch_make(), file = sub(&dir, "events");
    char id[EVENT_ID_LEN + 1], expected[128];
    (void)state;
    restart(0, NULL);
    feed = (struct dsdn_feed){.history = event_history_open(&dsdn_io_system, file.text, 4096, 1)};
    memcpy(id, event_history_last_id(feed.history), sizeof id);
    dsdn_feed_tell(&feed, "a", "1", 1);
    const char *const cases[][3] = {{"", "", "event: position\ndata: {}"},
                                    {id, "", ":\nevent: a\ndata: 1"},
                                    {"x", id, ":\nevent: a\ndata: 1"},
                                    {id, "x", "event: gap\ndata: {\"reason\":\"UNKNOWN_ID\"}"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        snprintf(expected, sizeof expected, "%s\nid: %s\n\n", cases[i][2],
                 event_history_last_id(feed.history));
        assert_string_equal(body_of(listen_after(cases[i][0], cases[i][1])), expected);
    }
    dsdn_feed_tell(&feed, "b", "2", 1);
    snprintf(expected, sizeof expected, "event: b\ndata: 2\nid: %s\n\n", event_history_last_id(feed.history));
    for (int i = 0; i < client_cnt; i++) assert_string_equal(hear(clients[i]), expected);
    assert_int_equal(feed.resuming, 0);
    stop(NULL);
    assert_null(feed.listeners);
    event_history_close(feed.history);
    scratch_remove(&dir);
}

static void a_feed_holds_only_what_is_unread_and_within_its_limit(void **state)
{
    enum { BEHIND = 20000, FRAMING = sizeof "event: a\ndata: \n\n" - 1 };
    static char text[BEHIND];
    (void)state;
    restart(0, NULL);
    feed = (struct dsdn_feed){.behind_max = BEHIND};
    int fd = listen_after("", "");
    assert_string_equal(body_of(fd), ":\n\n");
    uv_timer_t *silence = ((struct request *)last)->timer;
    silence->timer_cb(silence);
    assert_in_range(uv_timer_get_due_in(silence), 15000, 15001);
    (void)uv_timer_stop(silence);
    assert_string_equal(hear(fd), ":\n\n");
    for (int letter = 'a'; letter < 'k'; letter++) {
        dsdn_feed_tell(&feed, "a", memset(text, letter, sizeof text), BEHIND - FRAMING);
        assert_true(strlen(hear(fd)) == BEHIND && heard[20] == letter && feed.text.len <= 4 * BEHIND);
    }
    dsdn_feed_tell(&feed, "a", text, BEHIND - FRAMING + 1);
    assert_true(!*hear(fd) && !is_open(fd) && !feed.listeners);
}

static void a_handler_can_end_its_request_in_several_ways(void **state)
{
    struct dsdn_text text;
    (void)state;
    restart(0, NULL);
    int fd = ask(HEAD("GET http://x/park?a", ""));
    assert_string_equal(dsdn_request_head(last)->target, "/park?a");
    dsdn_answer_header(last, "A", "~\x7f\x1f!\n");
    dsdn_text_init(&text, 4, 0);
    dsdn_text_put(&text, "too long", 8);
    dsdn_answer_text(last, 200, "text/plain", &text);
    assert_true(status_of(fd) == 503 && strstr(heard, "\nA: ~  ! \r") && strstr(heard, "application/json"));
    say(fd, HEAD("GET /park", ""));
    dsdn_request_cut(last);
    assert_true(!status_of(fd) && !is_open(fd));
}

static void time_in_which_the_server_holds_a_body_does_not_count_against_it(void **state)
{
    (void)state;
    restart(0, NULL);
    int fd = ask(UNFINISHED("PUT /slow") "a");
    pass(100000);
    dsdn_answer_error(&server->connections->request->open, 422, "ENOUGH", "");
    settle();
    assert_true(ends_in(fd, 30000));
}

static void unusual_heads_get_their_responses(void **state)
{
    static const char *const cases[][2] = {
        {HEAD("GET /nowhere", "Content-Length: 0\r\ntransfer-encoding: chunked\r\n"), "NOT_FOUND"},
        {HEAD("PUT /", "Content-Length: 4000\r\nExpect: 100-continue\r\n"), "100 Continue"},
        {HEAD("OPTIONS /", "Content-Length: 1\r\n") "a", "Access-Control-Max-Age: 86400\r"},
        {HEAD("POST /", ""),
         "Expose-Headers: Accept-Ranges, Content-Disposition, Content-Range, ETag, Retry-After\r"},
        {HEAD("GET /socket", "Upgrade: h2c\r\nSec-WebSocket-Key: a\r\nSec-WebSocket-Version: 13\r\n"),
         " 426 "},
        {HEAD("GET /socket",
              "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a" HEX16 HEX16 HEX16
                  HEX16 "\r\n"),
         " 426 "}};
    (void)state;
    restart(0, NULL);
    for (size_t i = 0; i < COUNT(cases); i++)
        if (!strstr(hear(ask(cases[i][0])), cases[i][1])) fail_msg("%s%s", cases[i][0], heard);
}

/* Returns how many pings the server accepts from a client that does not read. */
static ssize_t ping_until_blocked(int fd)
{
    uint8_t pings[100][6] = {{0}};
    ssize_t cnt = 0;
    for (size_t i = 0; i < COUNT(pings); i++) dsdn_store16(pings[i], 0x8089);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){4096}, sizeof(int)), 0);
    for (; send(fd, pings, sizeof pings, MSG_DONTWAIT) > 0; settle()) {
        cnt += 100;
        assert_true(cnt < 2000000);
    }
    return cnt;
}

static void a_websocket_is_not_read_while_its_queue_is_full(void **state)
{
    (void)state;
    restart(0, NULL);
    closed_cnt = 0;
    int fd = ask(UPGRADE("13"));
    assert_int_equal(status_of(fd), 101);
    ssize_t cnt = ping_until_blocked(fd), total = 0;
    for (ssize_t got; (got = recv(fd, heard, sizeof heard, MSG_DONTWAIT)) > 0; settle()) total += got;
    assert_true(cnt >= 1024 && total == 2 * cnt);
    (void)ping_until_blocked(fd);
    pass(59999);
    assert_int_equal(closed_cnt, 0);
    pass(1);
    assert_int_equal(closed_cnt, 1);
}

static void a_resuming_listener_is_cut_off_only_when_the_history_has_moved_on(void **state)
{
    static char text[30000];
    (void)state;
    memset(text, 'x', sizeof text);
    for (int lost = 0; lost < 2; lost++) {
        const struct path dir = scratch_make(), file = sub(&dir, "events");
        char request[128];
        restart(0, NULL);
        feed = (struct dsdn_feed){
            .behind_max = 100,
            .history = event_history_open(&dsdn_io_system, file.text, lost ? 1000 : 1 << 20, 1)};
        snprintf(request, sizeof request, "GET /park?last_event_id=%s HTTP/1.0\r\n\r\n",
                 event_history_last_id(feed.history));
        uint64_t start = event_history_end(feed.history);
        int fd = ask(request);
        dsdn_feed_join(&feed, last);
        for (int i = 0; i < 3; i++) dsdn_feed_tell(&feed, "a", text, sizeof text);
        assert_int_equal(feed.text.len, 0);
        assert_int_equal(strlen(body_of(fd)), 2 + (lost ? 0 : event_history_end(feed.history) - start));
        assert_true(is_open(fd) == !lost && !feed.resuming);
        stop(NULL);
        event_history_close(feed.history);
        scratch_remove(&dir);
    }
}

static void an_address_gets_no_more_room_for_bodies_than_stays_free(void **state)
{
    (void)state;
    for (size_t max = 15999; max <= 16000; max++) {
        restart(0, NULL);
        server->options.bodies_max = max + 4000;
        (void)ask_from("192.0.2.7", UNFINISHED("PUT /") "a");
        for (int i = 0; i < 2; i++) (void)ask_from("192.0.2.8", UNFINISHED("PUT /") "a");
        assert_int_equal(dsdn_server_stats(server).bodies, max == 16000 ? 12000 : 8000);
    }
}

static void close_at_once(struct dsdn_socket *socket, void *self, const uint8_t *bytes, size_t len)
{
    (void)bytes, (void)len;
    ++*(int *)self;
    dsdn_socket_close(socket);
}

static void a_websocket_needs_its_fields_and_delivers_nothing_once_closed(void **state)
{
    static const struct dsdn_socket_use use = {close_at_once, on_closed, 10};
    (void)state;
    restart(0, NULL);
    assert_int_equal(status_of(ask(HEAD("GET /socket", "Upgrade: websocket\r\nSec-WebSocket-Key: a\r\n"))),
                     426);
    assert_int_equal(
        status_of(ask(HEAD("GET /socket", "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"))), 426);
    for (int early = 0; early < 2; early++) {
        int messages = 0,
            fd = ask(HEAD("GET /park", "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: "
                                       "13\r\nSec-WebSocket-Key: " HEX16 HEX16 HEX16 HEX16 "\r\n"));
        assert_true(dsdn_request_is_socket(last));
        struct dsdn_socket *socket = dsdn_answer_socket(last, &use, &messages);
        if (early) dsdn_socket_close(socket);
        assert_int_equal(status_of(fd), 101);
        assert_false(is_open(say(fd, "\x82\x81maskx\x82\x81masky")));
        assert_int_equal(messages, !early);
    }
}

static struct rlimit file_limit = {1024, 1024};

__typeof__(getrlimit) __wrap_getrlimit, __real_getrlimit;
UNINSTRUMENTED int __wrap_getrlimit(__rlimit_resource_t resource, struct rlimit *limit)
{
    if (resource != RLIMIT_NOFILE) return __real_getrlimit(resource, limit);
    *limit = file_limit;
    return 0;
}

__typeof__(setrlimit) __wrap_setrlimit, __real_setrlimit;
UNINSTRUMENTED int __wrap_setrlimit(__rlimit_resource_t resource, const struct rlimit *limit)
{
    if (resource != RLIMIT_NOFILE) return __real_setrlimit(resource, limit);
    file_limit = *limit;
    return 0;
}

static void connections_leave_descriptors_for_files(void **state)
{
    static const rlim_t cases[][2] = {{200, 100}, {1024, 896}, {100000, 4096}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        file_limit = (struct rlimit){64, cases[i][0]};
        restart(0, NULL);
        assert_int_equal(dsdn_server_stats(server).connections_max, cases[i][1]);
    }
}

static ssize_t read_events(struct dsdn_request *r, size_t cap)
{
    ssize_t len = ((struct request *)r)->read(r, 0, heard, cap);
    heard[len > 0 ? len : 0] = 0;
    return len;
}

static void a_feed_is_not_cached_and_no_comment_splits_an_event(void **state)
{
    (void)state;
    restart(0, NULL);
    feed = (struct dsdn_feed){.behind_max = 20};
    assert_non_null(strstr(hear(listen_after("", "")), "\nCache-Control: no-store\r"));
    assert_true(strstr(heard, "\nX-Accel-Buffering: no\r") &&
                strstr(heard, "\nContent-Type: text/event-stream\r"));
    uv_timer_t *silence = ((struct request *)last)->timer;
    silence->timer_cb(silence);
    assert_true(read_events(last, 1) == 1 && *heard == ':');
    silence->timer_cb(silence);
    assert_true(read_events(last, 9) == 2 && *heard == '\n');
    dsdn_feed_tell(&feed, "a", "1", 1);
    assert_int_equal(read_events(last, 3), 3);
    silence->timer_cb(silence);
    (void)read_events(last, 99);
    assert_string_equal(heard, "nt: a\ndata: 1\n\n");
    dsdn_feed_tell(&feed, "a", "1234", 4);
    assert_int_equal(read_events(last, 99), DSDN_STREAM_BREAK);
    settle();
}

static void a_listener_that_leaves_while_resuming_returns_its_share(void **state)
{
    const struct path dir = scratch_make(), file = sub(&dir, "events");
    char request[128];
    (void)state;
    restart(0, NULL);
    feed = (struct dsdn_feed){.history = event_history_open(&dsdn_io_system, file.text, 4096, 1)};
    assert_memory_equal(body_of(ask("GET /events HTTP/1.0\r\n\r\n")), "event: position\n", 16);
    snprintf(request, sizeof request, "GET /park?last_event_id=%s HTTP/1.0\r\n\r\n",
             event_history_last_id(feed.history));
    dsdn_feed_tell(&feed, "a", "1", 1);
    (void)ask(request);
    dsdn_feed_join(&feed, last);
    assert_int_equal(feed.resuming, 1);
    dsdn_request_cut(last);
    settle();
    assert_int_equal(feed.resuming, 0);
    stop(NULL);
    event_history_close(feed.history);
    scratch_remove(&dir);
}

static void names_and_schemes_are_read_in_any_case(void **state)
{
    static const char *const cases[][2] = {
        {HEAD("GET HTTP://x/rest/a", ""), "\r\n\r\na"},
        {HEAD("GET HTTPS://x", ""), "\r\n\r\n-"},
        {HEAD("GET /admin", "oRIGIN: x\r\n"), "NOT_LOCAL"},
        {HEAD("PUT /", "content-length: 0\r\ntransfer-encoding: chunked\r\n"), "FRAMING"},
        {HEAD("GET /socket", "upgrade: WebSocket\r\nconnection: upgrade\r\nsec-websocket-key: "
                             "a\r\nsec-websocket-version: 13\r\n"),
         " 101 "}};
    (void)state;
    restart(0, NULL);
    for (size_t i = 0; i < COUNT(cases); i++)
        if (!strstr(hear(ask(cases[i][0])), cases[i][1])) fail_msg("%s%s", cases[i][0], heard);
}

static void a_handler_cannot_change_the_framing_or_send_part_of_its_headers(void **state)
{
    static const char *const names[] = {"", "a:", "content-length", "transfer-encoding"};
    static char value[256 << 10];
    (void)state;
    restart(0, NULL);
    int fd = ask(HEAD("GET /park", ""));
    for (size_t i = 0; i < COUNT(names); i++) dsdn_answer_header(last, names[i], "chunked");
    assert_int_equal(((struct request *)last)->headers.len, 0);
    dsdn_answer_header(last, "A", memset(value, 'x', sizeof value - 1));
    on_echo(NULL, last);
    assert_true(!status_of(fd) && !is_open(fd));
}

static void at_most_64_mib_of_an_unwanted_body_are_read(void **state)
{
    (void)state;
    restart(0, NULL);
    int fd = ask(UNFINISHED("PUT /nowhere"));
    server->connections->request->dropped_len = (64 << 20) - 2;
    assert_true(is_open(say(fd, "ab")));
    assert_false(is_open(say(fd, "c")));
}

static void count_message(struct dsdn_socket *socket, void *self, const uint8_t *bytes, size_t len)
{
    (void)socket, (void)bytes;
    *(size_t *)self += len;
}

static void a_websocket_reads_what_came_with_its_head_and_ends_when_it_cannot_send(void **state)
{
    static char request[6000] =
        HEAD("GET /park",
             "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: a\r\n") "\x82\xfe\x13\x88mask";
    size_t received = 0;
    (void)state;
    restart(0, NULL);
    closed_cnt = 0;
    memset(request + strlen(request), 'x', 5000);
    int fd = ask(request);
    struct dsdn_socket *socket =
        dsdn_answer_socket(last, &(struct dsdn_socket_use){count_message, on_closed, 5000}, &received);
    assert_true(status_of(fd) == 101 && received == 5000 && !closed_cnt);
    shutdown(fd, SHUT_RD);
    dsdn_socket_send(socket, "x", 1);
    settle();
    assert_int_equal(closed_cnt, 1);
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_phase_has_its_deadline),
        TEST(a_client_that_waits_for_the_server_stays_until_it_leaves),
        TEST(only_idle_and_expendable_connections_make_room),
        TEST(a_full_server_makes_room_once_a_connection_is_idle),
        TEST(a_server_that_is_away_serves_nobody),
        TEST(administrative_routes_need_a_direct_request_from_a_listed_host),
        TEST(routes_are_matched_and_admitted),
        TEST(a_silent_websocket_is_pinged_and_then_closed),
        TEST(a_listener_resumes_or_hears_of_the_gap),
        TEST(a_feed_holds_only_what_is_unread_and_within_its_limit),
        TEST(a_handler_can_end_its_request_in_several_ways),
        TEST(time_in_which_the_server_holds_a_body_does_not_count_against_it),
        TEST(unusual_heads_get_their_responses),
        TEST(a_websocket_is_not_read_while_its_queue_is_full),
        TEST(a_resuming_listener_is_cut_off_only_when_the_history_has_moved_on),
        TEST(an_address_gets_no_more_room_for_bodies_than_stays_free),
        TEST(a_websocket_needs_its_fields_and_delivers_nothing_once_closed),
        TEST(connections_leave_descriptors_for_files),
        TEST(a_feed_is_not_cached_and_no_comment_splits_an_event),
        TEST(a_listener_that_leaves_while_resuming_returns_its_share),
        TEST(names_and_schemes_are_read_in_any_case),
        TEST(a_handler_cannot_change_the_framing_or_send_part_of_its_headers),
        TEST(at_most_64_mib_of_an_unwanted_body_are_read),
        TEST(a_websocket_reads_what_came_with_its_head_and_ends_when_it_cannot_send)};
    signal(SIGPIPE, SIG_IGN);
    return uv_loop_init(&loop) || cmocka_run_group_tests(tests, NULL, NULL) || uv_loop_close(&loop);
}

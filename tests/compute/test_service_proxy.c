/* The proxy for services between real sockets.  The test is the visitor and both nodes, and sets the proxy's
 * time. */
#include "net/link/listener.h"
#include "net/mux/link.h"
#include "products/storage/gateway/serve.h"
#include "products/compute/gateway/service_proxy.h"
#include "products/compute/gateway/upstream.h"
#include "products/compute/service/request.h"
#include "tests/support/running_clock.h"
#include "tests/support/space_rig.h"

#include <microhttpd.h>
#include <netinet/tcp.h>

enum { TEXT_CAP = 1 << 16, STREAMS_MAX = 128, CONNECTIONS = 32, LARGE = 3 << 20 };

#define GET     "GET / HTTP/1.1\r\nHost: app\r\n\r\n"
#define POST    "POST / HTTP/1.1\r\nHost: app\r\nContent-Length: 4\r\n\r\nbody"
#define OK      "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone"
#define UPGRADE "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"

struct node {
    struct identity *identity;
    struct listener *listener;
    struct mux_link *link;
    struct service_probe probe;
    bool silent;
    struct mux_stream *unanswered, *streams[STREAMS_MAX];
    unsigned stream_cnt, probe_cnt;
};

static struct {
    uv_loop_t loop;
    struct side *side;
    struct bucket *bucket;
    struct sites *sites;
    struct service_proxy *proxy;
    struct dsdn_server *server;
    enum site_standing standing;
    uint64_t now_ms;
    unsigned lookups;
    struct node nodes[2];
    struct mux_stream **stream; /* of the last request that a node has read */
    int fd;
    bool closed;
    char request[TEXT_CAP], response[TEXT_CAP];
} t;

static struct node *const first = &t.nodes[0], *const second = &t.nodes[1];

/* ---- the nodes and the gateway ---- */

static void answer_probe(struct node *n)
{
    uint8_t bytes[SERVICE_PROBE_LEN];
    if (n->silent || !n->unanswered) return;
    service_probe_encode(&n->probe, bytes);
    (void)mux_write(n->unanswered, bytes, sizeof bytes);
    mux_close(n->unanswered);
    n->unanswered = NULL;
    n->probe_cnt++;
}

static void on_stream(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    struct node *n = self;
    assert_true(len == 32 && head[0] == 7 && n->stream_cnt < STREAMS_MAX);
    if (kind == SERVICE_PROBE) mux_close(n->unanswered);
    *(kind == SERVICE_PROBE ? &n->unanswered : &n->streams[n->stream_cnt++]) = s;
}

static void on_connection(void *self, struct connection *c)
{
    struct node *n = self;
    mux_link_close(n->link);
    n->link = mux_link_accept(&(struct mux_link_options){.loop = &t.loop, .accept = on_stream, .self = n}, c);
}

static bool find_node(void *self, const uint8_t key[32], char *out, size_t cap)
{
    const struct node *n = dsdn_equal32(key, identity_key(first->identity)->public_key) ? first : second;
    (void)self;
    return snprintf(out, cap, "127.0.0.1:%u", listener_address(n->listener).port) > 0;
}

static enum site_standing find_site(void *self, const uint8_t key[32], struct bucket_id *id)
{
    (void)self, (void)key;
    *id = *bucket_id(t.bucket);
    t.lookups++;
    return t.standing;
}

static bool on_begin(void *self, struct dsdn_request *r)
{
    (void)self;
    service_proxy_begin(t.proxy, r, (uint8_t[32]){(uint8_t)*dsdn_request_header(r, "Host")}, t.now_ms);
    return false;
}

static void on_file(void *self, struct dsdn_request *r)
{
    char text[80];
    (void)self;
    dsdn_answer(r, 200, NULL, text,
                (size_t)snprintf(text, sizeof text, "file /%s, %zu bytes", r->values[0].text, r->body_len));
}

static void list_nodes(const struct node *from, uint32_t cnt)
{
    struct service_listing listing = {.id = {7}, .place_cnt = cnt};
    struct dsdn_text text;
    for (uint32_t i = 0; i < cnt; i++)
        memcpy(listing.places[i].node, identity_key(from[i].identity)->public_key, 32);
    dsdn_text_init(&text, TEXT_CAP, 0);
    dsdn_text_open(&text, '{');
    if (from) service_listing_write(&listing, &text);
    dsdn_text_close(&text, '}');
    rig_put(t.bucket, DEPLOY_RECORD, text.bytes);
    side_flush(t.side);
    dsdn_text_free(&text);
}

static void turn(void)
{
    (void)fake_serve(rig.net);
    sites_step(t.sites, t.now_ms);
    service_proxy_step(t.proxy, t.now_ms, true);
    answer_probe(first);
    answer_probe(second);
    uv_run(&t.loop, UV_RUN_NOWAIT);
}

#define AWAIT(condition)                                                                                     \
    for (uint64_t end = running_ms() + 10000; !(condition); turn()) assert_true(running_ms() < end)
/* The same while the proxy's time passes. */
#define IN_TIME(condition) AWAIT((t.now_ms += 2, condition))

/* A node is probed again only after its previous response has been read. */
static void await_probes(const struct node *n)
{
    unsigned wanted = n->probe_cnt + 2;
    IN_TIME(n->probe_cnt >= wanted);
}

/* ---- the visitor ---- */

static int visit(void)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(dsdn_server_port(t.server)),
                                   .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int previous = t.fd;
    t.fd = socket(AF_INET, SOCK_STREAM, 0);
    t.closed = false;
    assert_int_equal(setsockopt(t.fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), 0);
    assert_int_equal(connect(t.fd, (const struct sockaddr *)&to, sizeof to), 0);
    return previous;
}

static void ask(const char *text)
{
    if (t.closed) close(visit());
    *t.response = *t.request = 0;
    assert_int_equal(send(t.fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

/* NULL: the end of the connection. */
static bool sees(const char *text)
{
    size_t at = strlen(t.response);
    ssize_t len = recv(t.fd, t.response + at, TEXT_CAP - 1 - at, MSG_DONTWAIT);
    if (len > 0) t.response[at + (size_t)len] = 0;
    t.closed |= !len || (len < 0 && errno != EAGAIN);
    return text ? strstr(t.response, text) != NULL : t.closed;
}

static bool gets(struct node *n, const char *text)
{
    for (unsigned i = 0; i < n->stream_cnt; i++) {
        if (!n->streams[i] || !mux_peek(n->streams[i], NULL)) continue;
        size_t at = strlen(t.request);
        t.stream = &n->streams[i];
        t.request[at + mux_read(*t.stream, t.request + at, TEXT_CAP - 1 - at)] = 0;
    }
    return strstr(t.request, text);
}

static void respond(const char *text)
{
    assert_int_equal(mux_write(*t.stream, text, strlen(text)), strlen(text));
}

static void hang_up(enum mux_code code)
{
    mux_reset(*t.stream, code, code ? "the node's reason" : NULL);
    *t.stream = NULL;
    *t.request = 0;
}

#define EXCHANGE(node, request, response, seen)                                                              \
    do {                                                                                                     \
        ask(request);                                                                                        \
        AWAIT(gets(node, "\r\n\r\n"));                                                                       \
        respond(response);                                                                                   \
        AWAIT(sees(seen));                                                                                   \
    } while (0)
#define COUNT(name) service_proxy_counts(t.proxy).name

static int setup(void **state)
{
    static const struct dsdn_route routes[] = {{SERVICE_PROXY_ROUTE(on_begin)},
                                               {.method = "*",
                                                .path = "/{path}",
                                                .answer = on_file,
                                                .params = {{"path", DSDN_PARAM_REST}},
                                                .body_max = 4},
                                               {.method = NULL}};
    memset(&t, 0, sizeof t);
    rig_setup(state);
    uv_loop_init(&t.loop);
    t.now_ms = rig.now_ms;
    t.side = side_start(0);
    RIG_OK(space_create(t.side->space,
                        &(struct bucket_settings){.name = "site", .copies = 1, .keep_ms = 86400000},
                        &t.bucket, NULL, &rig.error));
    for (struct node *n = first; n <= second; n++) {
        n->probe = (struct service_probe){.role = n == first ? SERVICE_SERVING : SERVICE_STANDBY, .term = 1};
        RIG_OK(identity_new(NULL, IDENTITY_NO_EXPIRY, &n->identity, &rig.error));
        RIG_OK(listener_open(
            &(struct listener_options){.loop = &t.loop, .address = "127.0.0.1:0", .identity = n->identity},
            &n->listener, &rig.error));
        listener_handle(n->listener, CONNECTION_SERVICE, on_connection, n);
    }
    list_nodes(first, 2);
    const struct sites_options sites = {.remote = &fake_join(rig.net, NULL)->remote,
                                        .genesis = t.side->options.genesis,
                                        .memory_max = 16 << 20,
                                        .find = find_site,
                                        .more = serve_more};
    RIG_OK(sites_open(&sites, &t.sites, &rig.error));
    RIG_OK(service_proxy_open(
        &(struct service_proxy_options){
            .loop = &t.loop, .sites = t.sites, .rate = 1, .seed = 0x9e3779b97f4a7c15, .address = find_node},
        &t.proxy, &rig.error));
    RIG_OK(dsdn_server_new(&(struct dsdn_server_options){.loop = &t.loop,
                                                         .host = "127.0.0.1",
                                                         .routes = routes,
                                                         .connections_max = CONNECTIONS,
                                                         .proxy = true},
                           &t.server, &rig.error));
    (void)visit();
    return 0;
}

static int teardown(void **state)
{
    dsdn_server_free(t.server);
    close(t.fd);
    assert_int_equal(COUNT(open) + COUNT(websockets), 0);
    service_proxy_close(t.proxy);
    for (struct node *n = first; n <= second; n++) {
        while (n->stream_cnt) mux_close(n->streams[--n->stream_cnt]);
        mux_close(n->unanswered);
        mux_link_close(n->link);
        listener_close(n->listener);
        identity_free(n->identity);
    }
    uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    sites_close(t.sites);
    bucket_release(t.bucket);
    return rig_teardown(state);
}

/* ---- messages ---- */

static void requests_share_a_stream_and_a_lookup(void **state)
{
    (void)state;
    EXCHANGE(
        first,
        "PATCH /a%2Fb/../c?q=%00+ HTTP/1.1\r\nHost: app:8\r\nAuthorization: Bearer x\r\nX-Forwarded-Proto: https\r\n\r\n",
        "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 302\r\nLocation: http://app:8/d\r\nContent-Length: 0\r\n\r\n",
        "\r\n\r\n");
    assert_string_equal(
        t.request,
        "PATCH /a%2Fb/../c?q=%00+ HTTP/1.1\r\nHost: app:8\r\nAuthorization: Bearer x\r\nX-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Host: app:8\r\nX-Forwarded-Proto: https\r\n\r\n");
    assert_true(sees("HTTP/1.1 302") && sees("Location: https://app:8/d\r\n") && !sees("Link"));
    t.lookups = 0;
    EXCHANGE(first, GET, "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 204");
    EXCHANGE(first, GET, "HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n", "Content-Length: 9\r\n");
    EXCHANGE(first, GET, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
             "Content-Length: 2\r\n\r\nab");
    EXCHANGE(first, "HEAD / HTTP/1.1\r\nHost: app\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 77\r\n\r\n",
             "Content-Length: 77\r\n");
    assert_true(first->stream_cnt == 1 && !second->stream_cnt && !t.lookups && !t.closed);

    EXCHANGE(first, GET, OK "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nstray", "done");
    EXCHANGE(first, GET, "HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nold", "old");
    EXCHANGE(first, GET, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 4\r\n\r\nlast", "last");
    EXCHANGE(first, GET, "HTTP/1.1 304 Not Modified\r\n\r\n", "\r\n\r\n");
    assert_true(first->stream_cnt == 5 && !sees("Content-Length") && !sees("\r\n0\r\n"));
    t.now_ms += UPSTREAM_REUSE_MS;
    AWAIT(mux_is_closed(*t.stream));
    t.now_ms += 60000;
    AWAIT(!COUNT(nodes));
}

static void events_are_not_buffered_and_may_be_slow(void **state)
{
    (void)state;
    ask(GET);
    AWAIT(gets(first, "GET"));
    t.now_ms += FORWARD_RESPONSE_MS - 1;
    respond("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
    AWAIT(sees("X-Accel-Buffering: no"));
    for (int i = 0; i < 2; i++) {
        t.now_ms += FORWARD_IDLE_MS - 1;
        respond(i ? "3\r\ntwo\r\n" : "3\r\none\r\n");
        AWAIT(sees(i ? "two" : "one"));
    }
    hang_up(MUX_OK);
    AWAIT(sees(NULL));
    assert_true(!sees("\r\n0\r\n") && COUNT(broken) == 1);

    await_probes(first);
    for (enum mux_code code = MUX_OK; code <= MUX_FAILED; code++) {
        EXCHANGE(first, GET, "HTTP/1.0 200 OK\r\n\r\nuntil the end", "until the end");
        hang_up(code);
        AWAIT(sees("\r\n0\r\n\r\n") || t.closed);
        assert_int_equal(t.closed, code == MUX_FAILED);
    }
    ask(GET);
    AWAIT(gets(first, "GET"));
    t.now_ms += FORWARD_RESPONSE_MS;
    AWAIT(sees("HTTP/1.1 504") && mux_code(*t.stream) == MUX_FAILED);
}

static uint8_t large[LARGE], echoed[LARGE + TEXT_CAP];

static size_t upload(size_t at)
{
    ssize_t len = send(t.fd, large + at, LARGE - at, MSG_DONTWAIT | MSG_NOSIGNAL);
    return at + (len > 0 ? (size_t)len : 0);
}

static size_t echo(size_t at)
{
    const uint8_t *bytes;
    size_t unread = mux_peek(*t.stream, &bytes);
    mux_consume(*t.stream, mux_write(*t.stream, bytes, unread));
    ssize_t len = recv(t.fd, echoed + at, sizeof echoed - at, MSG_DONTWAIT);
    return at + (len > 0 ? (size_t)len : 0);
}

static void uploads_flow_as_the_service_reads(void **state)
{
    static const char put[] = "PUT / HTTP/1.1\r\nHost: app\r\nContent-Length: 3145728\r\n\r\n";
    size_t sent = 0, got = 0;
    (void)state;
    ask("POST / HTTP/1.1\r\nHost: app\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
    AWAIT(sees("100 Continue") && gets(first, "Transfer-Encoding: chunked\r\n\r\n"));
    ask("03\r\none\r\n");
    AWAIT(gets(first, "3\r\none\r\n"));
    EXCHANGE(first, "0\r\n\r\n", OK, "done");

    for (size_t i = 0; i < LARGE; i++) large[i] = (uint8_t)(i % 251);
    ask(put);
    AWAIT(gets(first, "\r\n\r\n"));
    for (int i = 0; i < 200; i++, turn()) sent = upload(sent);
    assert_in_range(COUNT(bytes_in), 1, 4 * MUX_WINDOW);
    respond("HTTP/1.1 200 OK\r\nContent-Length: 3145728\r\n\r\n");
    AWAIT((sent = upload(sent), got = echo(got), got > LARGE && !memcmp(echoed + got - LARGE, large, LARGE)));

    for (int closes = 0; closes < 2; closes++) {
        ask(put);
        IN_TIME(gets(first, "\r\n\r\n"));
        respond("HTTP/1.1 413 Too Large\r\nContent-Length: 8\r\n\r\ntoo much");
        if (closes) hang_up(MUX_FAILED);
        sent = 0;
        IN_TIME((sent = upload(sent), sees("too much")));
        if (closes) continue;
        AWAIT(mux_is_closed(*t.stream));
        hang_up(MUX_OK);
    }
    ask(put);
    IN_TIME(gets(first, "\r\n\r\n"));
    close(visit());
    AWAIT(mux_code(*t.stream) == MUX_FAILED);
}

static void chunk_extensions_do_not_reach_the_service(void **state)
{
    (void)state;
    ask("POST / HTTP/1.1\r\nHost: app\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
    AWAIT(sees("100 Continue") && gets(first, "Transfer-Encoding: chunked\r\n\r\n"));
    ask("03;x=y\r\none\r\n0\r\n\r\n");
    if (strcmp(MHD_get_version(), "1.0.1") != 0) {
        AWAIT(gets(first, "3\r\none\r\n0\r\n\r\n"));
    } else { /* it refuses them; the service must not take the body for complete */
        AWAIT(sees("HTTP/1.1 400") && mux_code(*t.stream) == MUX_FAILED);
        assert_false(gets(first, "0\r\n\r\n"));
    }
    assert_false(gets(first, "x=y"));
}

static void ambiguous_messages_are_not_passed_on(void **state)
{
    static const char *const requests[] = {
        "POST / HTTP/1.1\r\nHost: app\r\nTransfer-Encoding: gzip, chunked\r\n\r\n",
        ("POST / HTTP/1.1\r\nHost: app\r\nContent-Length : 30\r\n\r\n" GET),
        "CONNECT / HTTP/1.1\r\nHost: app\r\n\r\n", "GET other HTTP/1.1\r\nHost: app\r\n\r\n"};
    (void)state;
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        ask(requests[i]);
        AWAIT(sees(NULL));
        /* A newer libmicrohttpd refuses the unknown coding itself, with the status of RFC 9112. */
        const bool by_library = i == 0 && MHD_VERSION > 0x01000100 && sees("HTTP/1.1 501");
        assert_true((by_library || sees("HTTP/1.1 400")) && !first->stream_cnt);
    }
    EXCHANGE(first, GET, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
             "more than once");
    EXCHANGE(first, GET, "HTTP/1.1 101 Switching\r\n" UPGRADE, "not requested");
    assert_true(sees("HTTP/1.1 502") && COUNT(failed) == 2);
}

static void open_websocket(void)
{
    EXCHANGE(first, "GET / HTTP/1.1\r\nHost: app\r\n" UPGRADE,
             "HTTP/1.1 101 Switching\r\nSec-WebSocket-Accept: k\r\n" UPGRADE "hello", "\r\n\r\nhello");
    assert_true(gets(first, UPGRADE) && sees("Upgrade: websocket") && sees("Accept: k") &&
                COUNT(websockets) == 1);
    EXCHANGE(first, "ping\r\n\r\n", "pong", "pong");
}

static void websockets_end_with_either_side_or_the_deny_list(void **state)
{
    (void)state;
    open_websocket();
    respond("bye");
    mux_finish(*t.stream);
    AWAIT(sees("bye") && t.closed);
    open_websocket();
    close(visit());
    AWAIT(mux_is_closed(*t.stream) && !COUNT(open));
    open_websocket();
    t.standing = SITE_DENIED;
    IN_TIME(sees(NULL));
    ask(GET);
    AWAIT(sees("file /"));
    t.standing = SITE_PUBLIC;
    open_websocket(); /* it is open when the server stops */
}

/* ---- failures ---- */

static void only_harmless_requests_are_repeated(void **state)
{
    (void)state;
    ask(POST);
    AWAIT(gets(first, "body"));
    hang_up(MUX_UNAVAILABLE);
    IN_TIME(gets(first, "\r\n\r\nbody"));
    respond(OK);
    AWAIT(sees("done"));

    ask(POST);
    AWAIT(gets(first, "body"));
    hang_up(MUX_OK);
    AWAIT(sees("NO_RESPONSE"));
    assert_true(first->stream_cnt == 2 && !COUNT(repeated));

    EXCHANGE(first, GET, OK, "done");
    ask(GET);
    AWAIT(gets(first, "GET"));
    hang_up(MUX_OK);
    AWAIT(gets(first, "GET"));
    hang_up(MUX_LOST);
    AWAIT(sees("was lost: the node's reason"));
    assert_int_equal(COUNT(repeated), 1);

    ask(GET);
    AWAIT(gets(first, "GET"));
    hang_up(MUX_REFUSED);
    AWAIT(sees("refused the request: the node's reason"));
}

static void it_follows_a_move_and_never_returns(void **state)
{
    (void)state;
    ask(POST);
    AWAIT(gets(first, "body"));
    int poster = visit();
    ask(GET);
    AWAIT(gets(first, "GET"));
    int getter = visit();
    first->silent = true;
    t.now_ms += UPSTREAM_TRUSTED_MS;
    turn();
    ask(POST);
    IN_TIME(sees("HTTP/1.1 503") && sees("Retry-After") && sees("MOVING"));
    close(t.fd);

    second->probe = (struct service_probe){.role = SERVICE_SERVING, .term = 2};
    IN_TIME(gets(second, "GET"));
    respond(OK);
    t.fd = getter;
    AWAIT(sees("done"));
    close(getter);
    t.fd = poster;
    AWAIT(sees("has moved"));
    assert_true(second->stream_cnt == 1 && COUNT(moves) == 1);

    first->silent = false;
    await_probes(first);
    EXCHANGE(second, GET, OK, "done");
    second->silent = true;
    t.now_ms += UPSTREAM_TRUSTED_MS;
    await_probes(first);
    ask(GET);
    IN_TIME(sees("MOVING"));
    assert_int_equal(first->stream_cnt, 2);
}

static void a_visitor_learns_why_nobody_serves(void **state)
{
    (void)state;
    first->silent = second->silent = true;
    ask(GET);
    AWAIT(first->unanswered);
    t.now_ms += PROXY_FIRST_WAIT_MS;
    AWAIT(sees("HTTP/1.1 504") && sees("UNREACHABLE"));
    first->silent = false;
    first->probe.role = SERVICE_STARTING;
    ask(GET);
    IN_TIME(sees("STARTING"));
    ask(POST);
    await_probes(first);
    first->probe.role = SERVICE_SERVING;
    IN_TIME(gets(first, "body"));
    mux_link_close(first->link);
    first->link = NULL;
    AWAIT(sees("was lost"));
    ask(GET);
    AWAIT((t.now_ms++, gets(first, "GET")));
}

static void the_record_decides_what_a_site_is(void **state)
{
    (void)state;
    list_nodes(NULL, 0);
    ask(POST);
    AWAIT(sees("file /, 4 bytes"));
    ask("POST / HTTP/1.1\r\nHost: app\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n");
    AWAIT(sees("HTTP/1.1 413") && t.closed);
    list_nodes(first, 0);
    ask(GET);
    AWAIT(sees("STOPPED"));
    list_nodes(first, 1);
    EXCHANGE(first, GET, OK, "done");
    second->probe.role = SERVICE_SERVING;
    list_nodes(second, 1);
    ask(GET);
    IN_TIME(gets(second, "GET"));
}

static void a_site_or_an_address_leaves_room_for_others(void **state)
{
    int waiting[CONNECTIONS * 3 / 8];
    (void)state;
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) {
        ask(GET);
        AWAIT(gets(first, "GET"));
        waiting[i] = visit();
    }
    ask(GET);
    AWAIT(sees("HTTP/1.1 503") && sees("BUSY"));
    while (COUNT(requests) < PROXY_RATE_FACTOR)
        EXCHANGE(first, "GET / HTTP/1.1\r\nHost: other\r\n\r\n", OK, "done");
    ask(GET);
    AWAIT(sees("HTTP/1.1 429") && sees("RATE"));
    EXCHANGE(first, "GET / HTTP/1.1\r\nHost: other\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n", OK, "done");
    assert_true(COUNT(refused) == 2 && COUNT(nodes) == 2);
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) close(waiting[i]);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(requests_share_a_stream_and_a_lookup),
        TEST(events_are_not_buffered_and_may_be_slow),
        TEST(uploads_flow_as_the_service_reads),
        TEST(chunk_extensions_do_not_reach_the_service),
        TEST(ambiguous_messages_are_not_passed_on),
        TEST(websockets_end_with_either_side_or_the_deny_list),
        TEST(only_harmless_requests_are_repeated),
        TEST(it_follows_a_move_and_never_returns),
        TEST(a_visitor_learns_why_nobody_serves),
        TEST(the_record_decides_what_a_site_is),
        TEST(a_site_or_an_address_leaves_room_for_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

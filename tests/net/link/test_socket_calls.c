/* link: --wrap=connection_over
 * --wrap=socket --wrap=setsockopt --wrap=bind --wrap=listen --wrap=connect --wrap=sendmsg
 * --wrap=recvmsg */
/* The system calls with which ways, listeners and UDP ports use their sockets, and what follows when one
 * fails. Every socket is one end of a pair.  A build without QUIC lacks udp.c, so its source is included. */
#include "net/link/quic/udp.c" /* NOLINT(bugprone-suspicious-include) */

#include "net/link/circuit.h"
#include "net/link/listener.h"
#include "net/link/private.h"
#include "net/link/quic.h"
#include "net/link/relay.h"
#include "net/link/way.h"
#include "net/server/server.h"
#include "tests/support/scratch.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static char trace[1024];
static const char *failing; /* the beginning of the calls that fail */
static int failure, own_fd, other_fd = -1;

static void begin(const char *call, int error_number)
{
    *trace = 0;
    failing = call;
    failure = error_number;
}

__attribute__((format(printf, 1, 2))) static int call(const char *format, ...)
{
    char text[200];
    size_t len = strlen(trace);
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    snprintf(trace + len, sizeof trace - len, "%s; ", text);
    errno = failure;
    return failing && strncmp(text, failing, strlen(failing)) == 0 ? -1 : 0;
}

static const char *text_of(const void *name)
{
    static char text[IP_TEXT_CAP];
    const struct ip_port address = ip_from_socket(name);
    return ip_format(&address, text);
}

static struct ip_port address_of(const char *text)
{
    struct ip_port a;
    assert_true(ip_parse(text, 7, &a));
    return a;
}

static bool is_closed(void)
{
    return poll(&(struct pollfd){.fd = other_fd}, 1, 0) == 1;
}

__typeof__(socket) __wrap_socket;
int __wrap_socket(int family, int type, int protocol)
{
    int pair[2];
    if (family != AF_INET && family != AF_INET6) return -1;
    assert_true(type & SOCK_NONBLOCK && type & SOCK_CLOEXEC);
    if (call("socket %d", family == AF_INET ? 4 : 6)) return -1;
    assert_int_equal(socketpair(AF_UNIX, type, protocol, pair), 0);
    if (other_fd >= 0) close(other_fd);
    other_fd = pair[1];
    return own_fd = pair[0];
}

__typeof__(setsockopt) __wrap_setsockopt;
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
#define OPTION(level, name)                                                                                  \
    {                                                                                                        \
        level, name, #name                                                                                   \
    }
    static const struct {
        int level, name;
        const char *text;
    } options[] = {OPTION(SOL_SOCKET, SO_REUSEADDR),       OPTION(SOL_SOCKET, SO_RCVBUF),
                   OPTION(SOL_SOCKET, SO_SNDBUF),          OPTION(IPPROTO_TCP, TCP_NODELAY),
                   OPTION(IPPROTO_TCP, TCP_NOTSENT_LOWAT), OPTION(IPPROTO_TCP, TCP_DEFER_ACCEPT),
                   OPTION(IPPROTO_UDP, UDP_GRO),           OPTION(IPPROTO_UDP, UDP_SEGMENT),
                   OPTION(IPPROTO_IP, IP_RECVERR),         OPTION(IPPROTO_IP, IP_MTU_DISCOVER),
                   OPTION(IPPROTO_IP, IP_PKTINFO),         OPTION(IPPROTO_IPV6, IPV6_V6ONLY),
                   OPTION(IPPROTO_IPV6, IPV6_RECVERR),     OPTION(IPPROTO_IPV6, IPV6_MTU_DISCOVER),
                   OPTION(IPPROTO_IPV6, IPV6_RECVPKTINFO)};
    assert_true((fd == own_fd || fd == other_fd) && len == sizeof(int));
    for (size_t i = 0; i < COUNT(options); i++)
        if (options[i].level == level && options[i].name == name)
            return call("%s %d", options[i].text, *(const int *)value);
    return call("option %d of level %d", name, level);
}

int __wrap_bind(int fd, const void *name, socklen_t len);
int __wrap_bind(int fd, const void *name, socklen_t len)
{
    (void)fd, (void)len;
    return call("bind %s", text_of(name));
}

__typeof__(listen) __wrap_listen;
int __wrap_listen(int fd, int backlog)
{
    assert_true(fd == own_fd && backlog >= 1024);
    return call("listen");
}

int __wrap_connect(int fd, const struct sockaddr_in6 *name, socklen_t len);
int __wrap_connect(int fd, const struct sockaddr_in6 *name, socklen_t len)
{
    (void)fd;
    return call("connect %s on %u", text_of(name), len == sizeof *name ? name->sin6_scope_id : 0);
}

__typeof__(sendmsg) __wrap_sendmsg, __real_sendmsg;
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags)
{
    struct msghdr m = *message;
    struct in_pktinfo v4;
    struct in6_pktinfo v6;
    uint16_t segment_len = 0;
    char source[INET6_ADDRSTRLEN] = "any";
    if (!m.msg_name) return __real_sendmsg(fd, message, flags);
    (void)find_control(&m, IPPROTO_UDP, UDP_SEGMENT, &segment_len, sizeof segment_len);
    if (find_control(&m, IPPROTO_IP, IP_PKTINFO, &v4, sizeof v4))
        inet_ntop(AF_INET, &v4.ipi_spec_dst, source, sizeof source);
    if (find_control(&m, IPPROTO_IPV6, IPV6_PKTINFO, &v6, sizeof v6))
        inet_ntop(AF_INET6, &v6.ipi6_addr, source, sizeof source);
    return call("%.*s/%u %s", (int)m.msg_iov->iov_len, (const char *)m.msg_iov->iov_base, segment_len,
                source);
}

/* ---- ways ---- */

static struct identity *const unused_identity = (struct identity *)&own_fd;

/* Without TLS, the test sees the bytes that a way passes on. */
__typeof__(connection_over) __wrap_connection_over, __real_connection_over;
struct connection *__wrap_connection_over(const struct connection_stream *stream,
                                          enum connection_protocol protocol, struct identity *identity)
{
    if (identity != unused_identity) return __real_connection_over(stream, protocol, identity);
    assert_int_equal(protocol, CONNECTION_RPC);
    return connection_accept(stream, NULL, 0);
}

static void a_way_that_cannot_connect_says_why_and_closes_its_socket(void **state)
{
    static const enum connection_way ways[] = {WAY_TCP, WAY_WEBSOCKET, WAY_RELAY};
    const struct way_request request = {
        .address = address_of("fe80::1"), .interface = 3, .protocol = CONNECTION_RPC, .identity = unused_identity};
    (void)state;
    for (size_t i = 0; i < COUNT(ways); i++) {
        const char *why = "";
        begin("socket", EMFILE);
        assert_null(way_find(ways[i])->start(&request, &why));
        assert_string_equal(why, "Too many open files");
        assert_string_equal(trace, "socket 6; ");
        begin("connect", ENETUNREACH);
        assert_true(!way_find(ways[i])->start(&request, &why) && is_closed());
        assert_string_equal(why, "Network is unreachable");
        if (ways[i] != WAY_RELAY) assert_string_equal(trace, "socket 6; connect [fe80::1]:7 on 3; ");
    }
}

static void a_way_waits_for_room_and_closes_its_socket_if_it_cannot_send(void **state)
{
    static const uint8_t filler[1 << 16];
    const struct way_request request = {.address = address_of("127.0.0.1")};
    (void)state;
    for (int relayed = 0; relayed < 2; relayed++) {
        const struct way *way = way_find(relayed ? WAY_RELAY : WAY_WEBSOCKET);
        struct way_step step = {.fd = -1};
        begin(NULL, 0);
        void *attempt = way->start(&request, &step.why);
        while (send(own_fd, filler, sizeof filler, 0) > 0) continue;
        assert_true(way->advance(attempt, &step) == CONNECTION_WANTS_WRITE && step.fd == own_fd);
        shutdown(other_fd, SHUT_RD);
        assert_int_equal(way->advance(attempt, &step), CONNECTION_FAILED);
        assert_string_equal(step.why, "Broken pipe");
        way->end(attempt);
        assert_true(is_closed());
    }
}

static void only_the_first_bytes_of_a_circuit_can_be_a_refusal(void **state)
{
    static const uint8_t refusal[] = {CIRCUIT_MARK, CIRCUIT_BUSY};
    static const char *const reasons[] = {"Broken pipe", "the relay refused the circuit",
                                          "the relay has no free circuit"};
    const struct way_request request = {
        .address = address_of("127.0.0.1"), .relay = {[31] = 5}, .protocol = CONNECTION_RPC, .identity = unused_identity};
    const struct way *way = way_find(WAY_RELAY);
    (void)state;
    for (size_t len = 0; len < COUNT(reasons); len++) {
        struct way_step step;
        uint8_t bytes[2] = {0, CIRCUIT_BUSY};
        begin("connect", EINPROGRESS);
        void *attempt = way->start(&request, &step.why);
        assert_int_equal(way->advance(attempt, &step), CONNECTION_OPEN);
        way->end(attempt);
        assert_string_equal(trace, "socket 4; connect 127.0.0.1:7 on 0; TCP_NODELAY 1; ");
        struct connection *c = step.connection;
        assert_true(ip_equal(&connection_remote(c)->address, &request.address) &&
                    connection_remote(c)->way == WAY_RELAY);
        assert_memory_equal(connection_remote(c)->relay, request.relay, 32);
        if (len) {
            assert_true(write(other_fd, refusal, len) > 0 && connection_read(c, bytes, 2) == -1);
        } else {
            const struct iovec parts[] = {{bytes, 0}, {bytes, 0}, {bytes, 2}};
            assert_true(write(other_fd, "x", 1) == 1 && connection_read(c, bytes, 2) == 1);
            assert_true(write(other_fd, refusal, 2) == 2 && connection_read(c, bytes, 2) == 2);
            assert_true(connection_write_parts(c, parts, 2) == 0 && connection_write_parts(c, parts, 3) == 2);
            assert_true(!shutdown(other_fd, SHUT_RDWR) && connection_write(c, bytes, 1) == -1 &&
                        connection_read(c, bytes, 2) == -1);
        }
        assert_string_equal(connection_failure(c), reasons[len]);
        connection_close(c);
    }
}

/* ---- listeners ---- */

#define LISTEN_4 "socket 4; TCP_DEFER_ACCEPT 1; SO_REUSEADDR 1; bind 0.0.0.0:258; listen; "
#define BIND_6   "socket 6; TCP_DEFER_ACCEPT 1; SO_REUSEADDR 1; IPV6_V6ONLY 0; bind [::]:258; "

static void a_listener_falls_back_to_ipv4_unless_its_port_is_taken(void **state)
{
    static const struct {
        const char *address, *failing;
        int failure;
        const char *trace, *message;
    } cases[] = {{"*:258", NULL, 0, BIND_6 "listen; ", ""},
                 {"*:258", "socket 6", EAFNOSUPPORT, "socket 6; " LISTEN_4, ""},
                 {"*:258", "bind [", EADDRNOTAVAIL, BIND_6 LISTEN_4, ""},
                 {"*:258", "bind [", EADDRINUSE, BIND_6, "cannot listen at *:258: Address already in use"},
                 {"0.0.0.0:258", "listen", EADDRINUSE, LISTEN_4,
                  "cannot listen at 0.0.0.0:258: Address already in use"}};
    uv_loop_t loop;
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct listener *l;
        begin(cases[i].failing, cases[i].failure);
        int rc =
            listener_open(&(struct listener_options){.loop = &loop, .address = cases[i].address}, &l, &error);
        assert_int_equal(rc, *cases[i].message ? DSDN_E_IO : DSDN_OK);
        assert_string_equal(error.message, cases[i].message);
        assert_string_equal(trace, cases[i].trace);
        listener_close(l);
        assert_true(is_closed() && !uv_run(&loop, UV_RUN_DEFAULT));
    }
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* ---- UDP ---- */

#define UDP_OPTIONS "SO_RCVBUF 4194304; SO_SNDBUF 4194304; UDP_GRO 1; IP_RECVERR 1; IP_MTU_DISCOVER 3; "

static void a_udp_port_asks_for_errors_addresses_and_batches(void **state)
{
    const struct ip_port v4 = address_of("0.0.0.0"), v6 = address_of("::");
    struct udp u;
    (void)state;
    begin(NULL, 0);
    assert_true(!udp_open(&u, &v4) && u.segments);
    assert_string_equal(trace, "socket 4; " UDP_OPTIONS "IP_PKTINFO 1; bind 0.0.0.0:7; UDP_SEGMENT 0; ");
    udp_close(&u);
    begin("UDP_SEGMENT", ENOPROTOOPT);
    assert_true(!udp_open(&u, &v6) && !u.segments);
    assert_string_equal(trace, "socket 6; " UDP_OPTIONS "IPV6_V6ONLY 0; IPV6_RECVERR 1; IPV6_MTU_DISCOVER 3; "
                               "IPV6_RECVPKTINFO 1; bind [::]:7; UDP_SEGMENT 0; ");
    udp_close(&u);
    for (int i = 0; i < 2; i++) {
        begin(i ? "bind" : "socket", EACCES);
        assert_true(udp_open(&u, &v6) == EACCES && !udp_reaches(&u, &v6) && fcntl(own_fd, F_GETFD) < 0);
    }
}

static void a_burst_is_tried_twice_and_split_if_the_device_cannot(void **state)
{
    static const struct {
        const char *source, *bytes;
        int failure, result;
        const char *trace;
    } cases[] = {{"127.0.0.2", "ab", 0, 0, "ab/0 127.0.0.2; "},
                 {"2001:db8::1", "abc", 0, 0, "abc/2 2001:db8::1; "},
                 {"::", "abc", EAGAIN, EAGAIN, "abc/2 any; abc/2 any; "},
                 {"0.0.0.0", "abcde", EIO, 0, "abcde/2 any; abcde/2 any; ab/0 any; cd/0 any; e/0 any; "},
                 {"::", "abcd", 0, 0, "ab/0 any; cd/0 any; "},
                 {"::", "a", EPERM, EPERM, "a/0 any; a/0 any; "}};
    struct udp u = {.fd = -1, .segments = true};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct udp_path path = {address_of(cases[i].source), address_of("::1")};
        begin(cases[i].failure ? cases[i].bytes : NULL, cases[i].failure);
        assert_int_equal(udp_send(&u, &path, (const uint8_t *)cases[i].bytes, strlen(cases[i].bytes), 2),
                         cases[i].result);
        assert_string_equal(trace, cases[i].trace);
    }
}

static uint32_t queued_errors;

/* Three ICMP errors for 127.0.0.1:7: by IPv4, about the path's MTU, and by IPv6. */
__typeof__(recvmsg) __wrap_recvmsg;
ssize_t __wrap_recvmsg(int fd, struct msghdr *m, int flags)
{
    static const int errors[][3] = {{IPPROTO_IPV6, IPV6_RECVERR, EHOSTUNREACH},
                                    {IPPROTO_IP, IP_RECVERR, EMSGSIZE},
                                    {IPPROTO_IP, IP_RECVERR, ECONNREFUSED}};
    const struct ip_port to = address_of("127.0.0.1");
    (void)fd;
    if (flags != MSG_ERRQUEUE || !queued_errors) return -1;
    const int *row = errors[--queued_errors];
    const struct sock_extended_err error = {.ee_errno = (uint32_t)row[2]};
    m->msg_namelen = ip_to_socket(&to, m->msg_name);
    m->msg_controllen = 0;
    add_control(m, row[0], row[1], &error, sizeof error);
    return snprintf(m->msg_iov->iov_base, m->msg_iov->iov_len, "quoted");
}

static void note_error(void *self, const struct udp_datagram *d, int error_number)
{
    (void)call("%s %.*s %s", ip_format(&d->path.remote, self), (int)d->len, d->bytes,
               strerrorname_np(error_number));
}

static void icmp_errors_of_both_families_are_reported_except_for_the_mtu(void **state)
{
    char text[IP_TEXT_CAP];
    (void)state;
    begin(NULL, 0);
    queued_errors = 3;
    udp_receive_errors(&(struct udp){.fd = -1}, note_error, text);
    assert_string_equal(trace, "127.0.0.1:7 quoted ECONNREFUSED; 127.0.0.1:7 quoted EHOSTUNREACH; ");
}

static void quic_needs_an_identity_and_reports_a_taken_port(void **state)
{
    const struct ip_port to = address_of("127.0.0.1");
    struct dsdn_error error = DSDN_ERROR_INIT;
    uv_loop_t loop;
    struct listener_options options = {.loop = &loop, .address = "127.0.0.1:7"};
    struct connection *c;
    struct listener *l;
    (void)state;
    if (!quic_is_built()) return;
    assert_false(uv_loop_init(&loop) || identity_new(NULL, IDENTITY_NO_EXPIRY, &options.identity, NULL));
    assert_int_equal(quic_dial(&to, CONNECTION_RPC, NULL, &c, NULL), DSDN_E_USAGE);
    begin(NULL, 0);
    assert_int_equal(listener_open(&options, &l, NULL), 0);
    begin("bind", EADDRINUSE);
    assert_true(listener_add_quic(l, &error) == DSDN_E_IO && strstr(error.message, "Address already in use"));
    assert_int_equal(quic_counters(options.identity).dialled, 0);
    listener_close(l);
    identity_free(options.identity);
    assert_false(uv_run(&loop, UV_RUN_DEFAULT) || uv_loop_close(&loop));
}

static void both_ends_of_a_peer_link_keep_little_in_the_kernel(void **state)
{
    const struct ip_port to = address_of("127.0.0.1");
    struct identity *identity;
    (void)state;
    assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &identity, NULL), 0);
    for (unsigned protocol = CONNECTION_PEER; protocol <= CONNECTION_RPC; protocol++) {
        struct connection *ends[2];
        begin(NULL, 0);
        assert_int_equal(connection_dial(&to, protocol, identity, &ends[0], NULL), 0);
        ends[1] = connection_accept(&(struct connection_stream){.fd = other_fd}, identity, 1u << protocol);
        begin(NULL, 0);
        for (int i = 0; i < 4; i++)
            assert_int_equal(connection_open(ends[i % 2]), i < 2 ? CONNECTION_WANTS_READ : CONNECTION_OPEN);
        assert_string_equal(
            trace, protocol == CONNECTION_PEER ? "TCP_NOTSENT_LOWAT 32768; TCP_NOTSENT_LOWAT 32768; " : "");
        connection_close(ends[0]);
        assert_int_equal(read(other_fd, &(char){0}, 1), 1); /* the closing alert */
        connection_close(ends[1]);
        other_fd = -1;
    }
    identity_free(identity);
}

static void a_relay_forwards_without_delay_and_a_server_can_restart_at_once(void **state)
{
    const struct ip_port from = address_of("127.0.0.1");
    struct dsdn_server *server;
    uv_loop_t loop;
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct relay *relay = relay_new(&(struct relay_options){.loop = &loop});
    begin(NULL, 0);
    relay_accept(relay, relay_connect(&from), &from);
    assert_non_null(strstr(trace, "TCP_NODELAY 1"));
    relay_free(relay);
    begin("listen", EADDRINUSE);
    assert_int_equal(
        dsdn_server_new(&(struct dsdn_server_options){.loop = &loop, .host = "[::1]", .port = 258}, &server,
                        NULL),
        DSDN_E_IO);
    assert_string_equal(trace, "socket 6; SO_REUSEADDR 1; bind [::1]:258; listen; ");
    assert_true(is_closed() && !uv_run(&loop, UV_RUN_DEFAULT) && !uv_loop_close(&loop));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_way_that_cannot_connect_says_why_and_closes_its_socket),
        cmocka_unit_test(a_way_waits_for_room_and_closes_its_socket_if_it_cannot_send),
        cmocka_unit_test(only_the_first_bytes_of_a_circuit_can_be_a_refusal),
        cmocka_unit_test(a_listener_falls_back_to_ipv4_unless_its_port_is_taken),
        cmocka_unit_test(a_udp_port_asks_for_errors_addresses_and_batches),
        cmocka_unit_test(a_burst_is_tried_twice_and_split_if_the_device_cannot),
        cmocka_unit_test(icmp_errors_of_both_families_are_reported_except_for_the_mtu),
        cmocka_unit_test(quic_needs_an_identity_and_reports_a_taken_port),
        cmocka_unit_test(both_ends_of_a_peer_link_keep_little_in_the_kernel),
        cmocka_unit_test(a_relay_forwards_without_delay_and_a_server_can_restart_at_once),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=clock_gettime --wrap=udp_send --wrap=udp_receive --wrap=gnutls_certificate_get_peers
 * --wrap=gnutls_alpn_get_selected_protocol --wrap=ngtcp2_conn_writev_stream_versioned */
/* Two QUIC endpoints without their threads, under an exact clock (docs/formats/transports.md).  Datagrams
 * go through a queue in memory, so their addresses can be anything. */
#include "net/link/quic/sessions.h"
#include "net/link/quic/wire.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <ngtcp2/ngtcp2.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <time.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { QUEUE_CAP = 64, PEER_BIT = 1 << CONNECTION_PEER };

struct packet {
    struct ip_port from;
    size_t len;
    uint8_t bytes[3000];
};

static struct endpoint {
    struct sessions *sessions;
    struct udp port; /* its descriptor is always readable */
    int arrivals_fd;
    struct packet inbox[QUEUE_CAP], last_sent;
    size_t inbox_cnt, sent_cnt;
} client, server;

static uint64_t now_ms;
static bool is_cut;
static int send_error, fds[256];
static size_t fd_cnt;

__typeof__(clock_gettime) __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t id, struct timespec *t)
{
    (void)id;
    *t = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000) * 1000000};
    return 0;
}

__typeof__(udp_send) __wrap_udp_send;
int __wrap_udp_send(struct udp *u, const struct udp_path *path, const uint8_t *bytes, size_t len,
                    size_t segment_len)
{
    struct endpoint *from = u->fd == client.port.fd ? &client : &server,
                    *to = from == &client ? &server : &client;
    assert_in_range(segment_len, 1, 1452);
    for (size_t at = 0; at < len && !send_error; at += segment_len, from->sent_cnt++) {
        struct packet *p = &from->last_sent;
        p->from = u->address;
        p->len = len - at < segment_len ? len - at : segment_len;
        memcpy(p->bytes, bytes + at, p->len);
        if (!is_cut && ip_equal(&path->remote, &to->port.address) && to->inbox_cnt < QUEUE_CAP)
            to->inbox[to->inbox_cnt++] = *p;
    }
    return send_error;
}

__typeof__(udp_receive) __wrap_udp_receive;
bool __wrap_udp_receive(struct udp *u, struct udp_buffers *buffers,
                        void (*take)(void *self, struct udp *u, const struct udp_datagram *d), void *self)
{
    struct endpoint *e = u->fd == client.port.fd ? &client : &server;
    (void)buffers;
    for (const struct packet *p = e->inbox; p < e->inbox + e->inbox_cnt; p++)
        take(self, u, &(struct udp_datagram){{u->address, p->from}, p->bytes, p->len});
    e->inbox_cnt = 0;
    return false;
}

static struct ip_port address_of(const char *text)
{
    struct ip_port a;
    assert_true(ip_parse(text, 7, &a));
    return a;
}

static int close_later(int fd)
{
    assert_true(fd_cnt < COUNT(fds));
    return fds[fd_cnt++] = fd;
}

static struct identity *identity_of(uint8_t seed)
{
    struct dsdn_sign_key key;
    struct identity *identity;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){seed});
    assert_int_equal(identity_new(&key, IDENTITY_NO_EXPIRY, &identity, NULL), 0);
    return identity;
}

static void start(struct endpoint *e, uint8_t seed, const char *address)
{
    struct identity *identity = identity_of(seed);
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair), 0);
    e->port = (struct udp){.fd = eventfd(1, 0), .address = address_of(address)};
    e->arrivals_fd = close_later(pair[1]);
    e->inbox_cnt = e->sent_cnt = 0;
    e->sessions = sessions_new(identity, close_later(eventfd(0, 0)));
    sessions_listen(e->sessions, &e->port, pair[0]);
    identity_free(identity);
}

static int set_up(void **state)
{
    (void)state;
    now_ms = 1000000;
    is_cut = false;
    send_error = 0;
    start(&client, 1, "192.0.2.1");
    start(&server, 2, "198.51.100.1");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sessions_free(client.sessions);
    sessions_free(server.sessions);
    while (fd_cnt) (void)close(fds[--fd_cnt]);
    return 0;
}

static void pass(uint64_t ms)
{
    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += 20) {
        sessions_turn(client.sessions, 0);
        sessions_turn(server.sessions, 0);
    }
}

static int dial(void)
{
    int pair[2];
    assert_true(sessions_pair(pair));
    sessions_dial(client.sessions, pair[0], &server.port.address, CONNECTION_PEER);
    sessions_turn(client.sessions, 0);
    return close_later(pair[1]);
}

/* -1: nobody has arrived. */
static int next_arrival(void)
{
    struct quic_arrival a;
    sessions_turn(server.sessions, 0);
    return recv(server.arrivals_fd, &a, sizeof a, 0) == sizeof a ? close_later(a.fd) : -1;
}

static const char *outcome_of(int fd)
{
    struct quic_outcome outcome;
    return recv(fd, &outcome, sizeof outcome, 0) != sizeof outcome ? "none"
           : outcome.failure                                       ? outcome.failure
                                                                   : "open";
}

static void connect_both(int ends[2])
{
    ends[0] = dial();
    ends[1] = next_arrival();
    assert_int_equal(write(ends[1], &(uint8_t){PEER_BIT}, 1), 1);
    pass(2000);
    for (int i = 0; i < 2; i++) assert_string_equal(outcome_of(ends[i]), "open");
}

static bool is_closed(int fd)
{
    return poll(&(struct pollfd){.fd = fd}, 1, 0) == 1;
}

/* Returns whether the listener is told of it. */
static bool inject(const struct packet *p)
{
    server.inbox[server.inbox_cnt++] = *p;
    server.last_sent.len = 0;
    return next_arrival() >= 0;
}

/* The header of an Initial packet with a new connection ID.  Nothing is decrypted before its turn. */
static struct packet initial_from(uint8_t host)
{
    static uint32_t id;
    struct packet p = {
        .from = address_of("203.0.113.0"), .len = 1200, .bytes = {0xc0, 0, 0, 0, 1, 8, [16] = 0x44}};
    p.from.ip[15] = host;
    dsdn_store32(p.bytes + 6, ++id);
    return p;
}

static unsigned count_admitted(unsigned cnt, bool one_host)
{
    unsigned admitted = 0;
    for (unsigned i = 0; i < cnt; i++) {
        const struct packet p = initial_from((uint8_t)(one_host ? 1 : i));
        admitted += inject(&p);
    }
    return admitted;
}

/* ---- who may begin a handshake ---- */

static void an_unproven_address_gets_8_handshakes_and_then_2_a_second(void **state)
{
    (void)state;
    assert_int_equal(count_admitted(10, true), 8);
    assert_true(sessions_counters(server.sessions).retries == 2 && server.sent_cnt == 2);
    assert_true(server.last_sent.bytes[0] >> 4 == 15 && server.last_sent.len < 1200);
    now_ms += 499;
    assert_int_equal(count_admitted(1, true), 0);
    now_ms += 1;
    assert_int_equal(count_admitted(2, true), 1);
}

static void all_unproven_addresses_get_25_a_second_and_64_at_once(void **state)
{
    static const unsigned admitted[] = {25, 25, 14, 0};
    (void)state;
    for (size_t i = 0; i < COUNT(admitted); i++, now_ms += 1000)
        assert_int_equal(count_admitted(60, false), admitted[i]);
    assert_int_equal(shutdown(fds[fd_cnt - 1], SHUT_RDWR), 0); /* the listener gives one up */
    pass(100);
    assert_int_equal(count_admitted(60, false), 1);
}

static void repeated_and_invalid_first_packets_are_ignored(void **state)
{
    static const unsigned cases[][3] = {/* length, port, admitted */ {1199, 7, false},
                                        {1200, 7, true},
                                        {2904, 7, true},
                                        {2905, 7, false},
                                        {1200, 0, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct packet p = initial_from(1);
        p.len = cases[i][0];
        p.from.port = (uint16_t)cases[i][1];
        assert_int_equal(inject(&p), cases[i][2]);
        assert_false(inject(&p));
    }
    assert_int_equal(server.sent_cnt, 0);
}

/* A first packet that answers the server's Retry. */
static struct packet proven_from(uint8_t host)
{
    struct packet p = initial_from(host);
    assert_false(inject(&p));
    const uint8_t *retry = server.last_sent.bytes;
    size_t token_len = server.last_sent.len - 23 - 16;
    memcpy(p.bytes + 5, retry + 6, 17);
    p.bytes[23] = 0x40;
    p.bytes[24] = (uint8_t)token_len;
    memcpy(p.bytes + 25, retry + 23, token_len);
    p.bytes[25 + token_len] = 0x44;
    return p;
}

static void a_retry_proves_one_address_for_10_seconds_and_64_handshakes(void **state)
{
    (void)state;
    assert_int_equal(count_admitted(8, true), 8);
    for (int i = 9; i <= 65; i++) {
        const struct packet p = proven_from(1);
        assert_int_equal(inject(&p), i <= 64);
    }
    struct packet timely = proven_from(2), late = proven_from(2), stolen = proven_from(2);
    stolen.from.ip[15] = 3;
    assert_false(inject(&stolen));
    now_ms += 9999;
    assert_true(inject(&timely));
    now_ms += 2;
    assert_false(inject(&late));
}

static void resets_are_shorter_and_limited_to_200_a_second(void **state)
{
    static const size_t lens[][2] = {{34, 0}, {35, 34}, {41, 40}, {42, 41}, {1200, 41}};
    struct packet p = {.from = address_of("203.0.113.1"), .bytes = {0x40}};
    (void)state;
    for (size_t i = 0; i < COUNT(lens); i++) {
        p.len = lens[i][0];
        assert_true(!inject(&p) && server.last_sent.len == lens[i][1]);
    }
    for (int second = 0; second < 2; second++) {
        now_ms += 1000;
        server.sent_cnt = 0;
        for (int i = 0; i < 201; i++) assert_false(inject(&p));
        assert_int_equal(server.sent_cnt, 200);
    }
}

static void a_reset_token_depends_on_the_key_the_port_and_the_id(void **state)
{
    static const struct {
        const char *address;
        uint8_t seed, id;
    } cases[] = {{"198.51.100.1:7", 2, 0},
                 {"198.51.100.1:8", 2, 0},
                 {"198.51.100.1:7", 3, 0},
                 {"198.51.100.1:7", 2, 1}};
    struct packet p = {.from = address_of("203.0.113.1"), .len = 100, .bytes = {0x40}};
    (void)state;
    assert_false(inject(&p));
    const struct packet first = server.last_sent;
    for (size_t i = 0; i < COUNT(cases); i++) {
        sessions_free(server.sessions);
        start(&server, cases[i].seed, cases[i].address);
        p.bytes[16] = cases[i].id;
        assert_false(inject(&p));
        assert_int_equal(memcmp(first.bytes + 25, server.last_sent.bytes + 25, 16) == 0, i == 0);
    }
}

/* ---- connections ---- */

static void a_handshake_survives_losses_for_10_seconds_but_not_a_missing_route(void **state)
{
    static const int losses[] = {EAGAIN, ENOBUFS, EMSGSIZE, ECONNREFUSED};
    (void)state;
    for (size_t i = 0; i < COUNT(losses); i++) {
        send_error = losses[i];
        int fd = dial();
        pass(9900);
        assert_string_equal(outcome_of(fd), "none");
        pass(200);
        assert_string_equal(outcome_of(fd), "it does not answer over QUIC");
    }
    send_error = ENETUNREACH;
    int fd = dial();
    pass(100);
    assert_string_equal(outcome_of(fd), "Network is unreachable");
    assert_true(is_closed(fd) && !sessions_counters(client.sessions).dialled);
}

static void an_idle_connection_is_kept_alive_and_a_dead_one_ends(void **state)
{
    int ends[2];
    (void)state;
    connect_both(ends);
    client.sent_cnt = 0;
    pass(7000);
    assert_int_equal(client.sent_cnt, 0);
    pass(4000);
    assert_int_not_equal(client.sent_cnt, 0);
    send_error = ENETUNREACH;
    pass(55000);
    assert_false(is_closed(ends[0]) || is_closed(ends[1]));
    pass(17000); /* the first unanswered keep-alive restarts the 60 seconds */
    assert_true(is_closed(ends[0]) && is_closed(ends[1]));
}

static void a_closed_connection_waits_10_seconds_for_its_last_bytes(void **state)
{
    int ends[2];
    char byte;
    (void)state;
    for (int heals = 1; heals >= 0; heals--) {
        connect_both(ends);
        assert_false(sessions_are_lingering(client.sessions));
        is_cut = true;
        assert_true(write(ends[0], "x", 1) == 1 && shutdown(ends[0], SHUT_RDWR) == 0);
        pass(heals ? 500 : 9900);
        assert_true(sessions_are_lingering(client.sessions));
        is_cut = !heals;
        pass(heals ? 3000 : 200);
        assert_false(sessions_are_lingering(client.sessions));
        assert_int_equal(read(ends[1], &byte, 1) == 1 && is_closed(ends[1]), heals);
    }
}

static void a_cancelled_dial_stops_at_once(void **state)
{
    (void)state;
    assert_int_equal(shutdown(dial(), SHUT_RDWR), 0);
    pass(100);
    client.sent_cnt = 0;
    pass(3000);
    assert_true(!client.sent_cnt && !sessions_are_lingering(client.sessions));
}

static void only_callers_that_were_sent_a_punch_count_as_punched(void **state)
{
    const struct ip_port other_family = address_of("2001:db8::1"), other_port = address_of("192.0.2.1:8");
    int ends[2];
    (void)state;
    sessions_punch(server.sessions, &other_family);
    assert_int_equal(server.sent_cnt, 0);
    for (uint64_t i = 0; i < 2; i++) {
        if (i) sessions_punch(server.sessions, &client.port.address);
        sessions_punch(server.sessions, &other_port);
        assert_true(server.last_sent.len == 1 && server.last_sent.bytes[0] == 0);
        connect_both(ends);
        const struct quic_counters counters = sessions_counters(server.sessions);
        assert_true(counters.punched == i && counters.accepted == i + 1 && !counters.dialled);
        assert_int_equal(sessions_counters(client.sessions).dialled, i + 1);
    }
}

static void an_icmp_error_must_quote_the_connection_id(void **state)
{
    static uint8_t burst[UDP_BURST_MAX];
    struct wire_keys keys = {.retry = {0}};
    struct stream stream = {.fd = -1};
    struct identity *identity = identity_of(1);
    (void)state;
    assert_true(quic_credentials_make(&keys.credentials, identity));
    const struct wire_options options = {.keys = &keys,
                                         .udp = &client.port,
                                         .stream = &stream,
                                         .protocols = PEER_BIT,
                                         .path = {client.port.address, server.port.address}};
    struct wire *w = wire_new(&options, 1);
    (void)wire_send(w, burst, 1);
    for (size_t quoted = 15; quoted <= 16; quoted++) {
        wire_undelivered(w, &(struct udp_datagram){options.path, client.last_sent.bytes, 6 + quoted},
                         EHOSTUNREACH);
        assert_int_equal(wire_failure(w) != NULL, quoted == 16);
    }
    wire_close(w, 1);
    quic_credentials_free(&keys.credentials);
    identity_free(identity);
}

static void a_port_is_the_source_only_for_addresses_that_it_can_reach(void **state)
{
    static const char *const targets[] = {"127.0.0.1", "192.0.2.1", "::1", "2001:db8::1"};
    static const char *const cases[][2] = {
        {"::", "yyyy"}, {"0.0.0.0", "yy--"}, {"127.0.0.1", "y---"}, {"10.0.0.1", "-y--"}, {"::1", "--y-"}};
    (void)state;
    for (size_t i = 0; i < 4 * COUNT(cases); i++) {
        const struct ip_port to = address_of(targets[i % 4]);
        assert_int_equal(udp_reaches(&(struct udp){.address = address_of(cases[i / 4][0])}, &to),
                         cases[i / 4][1][i % 4] == 'y');
    }
}

static void a_header_is_classified_by_its_version_type_and_lengths(void **state)
{
    static const unsigned cases[][6] = {
        /* first byte, version, lengths of the two IDs and of the datagram, kind */
        {0xc0, 1, 8, 0, 0, WIRE_INVALID},
        {0xc0, 1, 8, 0, 1200, WIRE_INITIAL},
        {0xd0, 1, 8, 0, 1200, WIRE_LONG},
        {0xc0, 0, 8, 0, 1200, WIRE_LONG},
        {0xc0, 9, 20, 20, 1200, WIRE_OTHER_VERSION},
        {0xc0, 9, 21, 20, 1200, WIRE_INVALID},
        {0xc0, 9, 20, 21, 1200, WIRE_INVALID},
        {0xc0, 0xff00001d, 8, 0, 1199, WIRE_INVALID}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t bytes[1200] = {(uint8_t)cases[i][0], [5] = (uint8_t)cases[i][2], [16] = 0x44};
        dsdn_store32(bytes + 1, __builtin_bswap32(cases[i][1]));
        bytes[6 + cases[i][2]] = (uint8_t)cases[i][3];
        if (wire_read_header(&(struct udp_datagram){.bytes = bytes, .len = cases[i][4]}).kind != cases[i][5])
            fail_msg("case %zu", i);
    }
}

static void a_server_of_another_version_ends_the_dial_silently(void **state)
{
    int fd = dial();
    (void)state;
    server.inbox[0].bytes[4] = 9;
    assert_true(next_arrival() < 0 && client.inbox_cnt == 1);
    client.inbox[0].bytes[client.inbox[0].len - 1] = 9; /* the version that it offers */
    client.sent_cnt = 0;
    pass(100);
    assert_string_equal(outcome_of(fd), "it does not speak QUIC version 1");
    assert_int_equal(client.sent_cnt, 0);
}

static void a_handshake_counts_against_its_address_until_it_is_complete(void **state)
{
    struct packet p;
    (void)state;
    sessions_free(client.sessions);
    start(&client, 1, "203.0.113.1");
    int fd = dial();
    assert_int_equal(write(next_arrival(), &(uint8_t){PEER_BIT}, 1), 1);
    assert_int_equal(count_admitted(7, true), 7);
    for (int i = 9; i <= 65; i++) {
        p = proven_from(1);
        assert_int_equal(inject(&p), i <= 64);
    }
    pass(200);
    assert_string_equal(outcome_of(fd), "open");
    assert_true(inject(&p));
}

/* What the other end seems to have sent in its handshake. */
static const struct handshake {
    const char *protocol;
    unsigned certificate_cnt, certificate_len;
    const char *outcome;
} * handshake;

__typeof__(gnutls_certificate_get_peers) __wrap_gnutls_certificate_get_peers,
    __real_gnutls_certificate_get_peers;
const gnutls_datum_t *__wrap_gnutls_certificate_get_peers(gnutls_session_t tls, unsigned *cnt)
{
    static uint8_t bytes[CERTIFICATE_MAX + 1];
    static gnutls_datum_t certificate = {bytes, 0};
    if (!handshake) return __real_gnutls_certificate_get_peers(tls, cnt);
    *cnt = handshake->certificate_cnt;
    certificate.size = handshake->certificate_len;
    return certificate.size ? &certificate : NULL;
}

__typeof__(gnutls_alpn_get_selected_protocol) __wrap_gnutls_alpn_get_selected_protocol,
    __real_gnutls_alpn_get_selected_protocol;
int __wrap_gnutls_alpn_get_selected_protocol(gnutls_session_t tls, gnutls_datum_t *name)
{
    if (!handshake) return __real_gnutls_alpn_get_selected_protocol(tls, name);
    *name =
        (gnutls_datum_t){(uint8_t *)(uintptr_t)handshake->protocol, (unsigned)strlen(handshake->protocol)};
    return name->size ? 0 : GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

static void a_handshake_needs_our_protocol_and_one_certificate(void **state)
{
    static const struct handshake cases[] = {{"", 1, 1, "another protocol"},
                                             {"dsdn/", 1, 1, "another protocol"},
                                             {"dsdn/2", 1, 1, "another protocol"},
                                             {"dsdn/1", 0, 0, "another protocol"},
                                             {"dsdn/1", 0, 1, "another protocol"},
                                             {"dsdn/1", 2, 1, "more than one"},
                                             {"dsdn/1", 1, CERTIFICATE_MAX + 1, "malformed"},
                                             {"dsdn/1", 1, CERTIFICATE_MAX, "open"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int fd = dial();
        assert_int_equal(write(next_arrival(), &(uint8_t){PEER_BIT}, 1), 1);
        handshake = &cases[i];
        pass(1000);
        handshake = NULL;
        if (!strstr(outcome_of(fd), cases[i].outcome)) fail_msg("case %zu", i);
        assert_int_equal(is_closed(fd), i + 1 < COUNT(cases));
    }
    assert_int_equal(sessions_counters(client.sessions).dialled, 1);
}

static void a_slow_reader_gets_all_bytes_after_the_connection_has_ended(void **state)
{
    static uint8_t bytes[8192];
    int ends[2], waiting = 0, sent = 0;
    (void)state;
    connect_both(ends);
    while (waiting == sent) { /* until the reader's socket is full */
        assert_int_equal(write(ends[0], bytes, sizeof bytes), sizeof bytes);
        sent += (int)sizeof bytes;
        pass(1000);
        assert_int_equal(ioctl(ends[1], FIONREAD, &waiting), 0);
    }
    assert_int_equal(shutdown(ends[0], SHUT_RDWR), 0);
    pass(1000);
    assert_false(sessions_are_lingering(client.sessions) || is_closed(ends[1]));
    for (ssize_t len; (len = read(ends[1], bytes, sizeof bytes)) > 0; pass(20)) sent -= (int)len;
    assert_true(sent == 0 && is_closed(ends[1]));
}

static void a_retry_token_does_not_outlive_its_server(void **state)
{
    (void)state;
    assert_int_equal(count_admitted(8, true), 8);
    const struct packet p = proven_from(1);
    sessions_free(server.sessions);
    start(&server, 2, "198.51.100.1");
    assert_int_equal(count_admitted(8, true), 8);
    assert_false(inject(&p));
}

static void own_dials_do_not_count_as_handshakes_of_others(void **state)
{
    const struct packet p = initial_from(1);
    (void)state;
    is_cut = true;
    for (int i = 0, pair[2]; i < QUIC_RETRY_ABOVE; i++) {
        assert_true(sessions_pair(pair));
        sessions_dial(server.sessions, pair[0], &client.port.address, CONNECTION_PEER);
        (void)close_later(pair[1]);
    }
    assert_true(inject(&p));
}

static void connection_ids_and_the_filler_of_resets_are_random(void **state)
{
    const struct packet stray = {.from = address_of("203.0.113.1"), .len = 100, .bytes = {0x40}};
    (void)state;
    is_cut = true;
    assert_false(dial() < 0 || inject(&stray));
    const struct packet initial = client.last_sent, reset = server.last_sent;
    assert_false(dial() < 0 || inject(&stray));
    for (size_t at = 6; at < 38; at += 8)
        assert_memory_not_equal(initial.bytes + at, client.last_sent.bytes + at, 8);
    assert_memory_not_equal(reset.bytes, server.last_sent.bytes, 25);
}

static enum { STREAM_STAYS, STREAM_FINISHES, STREAM_RESETS } stream_end; /* with its next bytes */

__typeof__(ngtcp2_conn_writev_stream_versioned) __wrap_ngtcp2_conn_writev_stream_versioned,
    __real_ngtcp2_conn_writev_stream_versioned;
ngtcp2_ssize __wrap_ngtcp2_conn_writev_stream_versioned(ngtcp2_conn *conn, ngtcp2_path *path, int version,
                                                        ngtcp2_pkt_info *info, uint8_t *out, size_t cap,
                                                        ngtcp2_ssize *taken, uint32_t flags, int64_t id,
                                                        const ngtcp2_vec *parts, size_t cnt,
                                                        ngtcp2_tstamp now)
{
    if (cnt && stream_end == STREAM_FINISHES) flags |= NGTCP2_WRITE_STREAM_FLAG_FIN;
    ngtcp2_ssize len = __real_ngtcp2_conn_writev_stream_versioned(conn, path, version, info, out, cap, taken,
                                                                  flags, id, parts, cnt, now);
    if (*taken > 0 && stream_end == STREAM_RESETS)
#if NGTCP2_VERSION_NUM < 0x010000
        assert_int_equal(ngtcp2_conn_shutdown_stream_write(conn, id, 0), 0);
#else
        assert_int_equal(ngtcp2_conn_shutdown_stream_write(conn, 0, id, 0), 0);
#endif
    return len;
}

static void the_end_of_its_stream_ends_a_connection(void **state)
{
    int ends[2];
    char byte;
    (void)state;
    for (stream_end = STREAM_RESETS; stream_end != STREAM_STAYS; stream_end--) {
        connect_both(ends);
        assert_int_equal(write(ends[0], "x", 1), 1);
        pass(1000);
        assert_true(read(ends[1], &byte, 1) == 1 && is_closed(ends[1]) && is_closed(ends[0]));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_unproven_address_gets_8_handshakes_and_then_2_a_second),
        TEST(all_unproven_addresses_get_25_a_second_and_64_at_once),
        TEST(repeated_and_invalid_first_packets_are_ignored),
        TEST(a_retry_proves_one_address_for_10_seconds_and_64_handshakes),
        TEST(resets_are_shorter_and_limited_to_200_a_second),
        TEST(a_reset_token_depends_on_the_key_the_port_and_the_id),
        TEST(a_handshake_survives_losses_for_10_seconds_but_not_a_missing_route),
        TEST(an_idle_connection_is_kept_alive_and_a_dead_one_ends),
        TEST(a_closed_connection_waits_10_seconds_for_its_last_bytes),
        TEST(a_cancelled_dial_stops_at_once),
        TEST(only_callers_that_were_sent_a_punch_count_as_punched),
        TEST(an_icmp_error_must_quote_the_connection_id),
        TEST(a_port_is_the_source_only_for_addresses_that_it_can_reach),
        TEST(a_header_is_classified_by_its_version_type_and_lengths),
        TEST(a_server_of_another_version_ends_the_dial_silently),
        TEST(a_handshake_counts_against_its_address_until_it_is_complete),
        TEST(a_handshake_needs_our_protocol_and_one_certificate),
        TEST(a_slow_reader_gets_all_bytes_after_the_connection_has_ended),
        TEST(a_retry_token_does_not_outlive_its_server),
        TEST(own_dials_do_not_count_as_handshakes_of_others),
        TEST(connection_ids_and_the_filler_of_resets_are_random),
        TEST(the_end_of_its_stream_ends_a_connection),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

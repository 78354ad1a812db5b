/* Connections and the listener on loopback.  The test sets the clock, so no limit depends on the machine's speed. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/external_key.h"
#include "log/hash.h"
#include "net/clock.h"
#include "net/link/covers.h"
#include "net/link/listener.h"
#include "net/link/private.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sodium.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#define UNTIL(condition)                                                                                                            \
    for (time_t end_ = time(NULL) + 60; !(condition); turn())                                                                       \
    if (time(NULL) > end_) fail_msg("never: %s", #condition)

enum { GROUP = 1 << 16 };

static const uint64_t expiry_ms = UINT64_C(1900000000000);

static uint64_t now_ms = 1000000;
static uv_loop_t loop;
static struct dsdn_sign_key server_key;
static struct identity *server, *client;
static struct listener *listener;
static struct ip_port address;
static struct connection *taken; /* the last one */
static unsigned taken_cnt, http_cnt, seen_cnt;

uint64_t clock_ticks(void)
{
    return now_ms;
}

static void turn(void)
{
    if (poll(&(struct pollfd){uv_backend_fd(&loop), POLLIN, 0}, 1, 0) == 0) usleep(100);
    uv_run(&loop, UV_RUN_NOWAIT);
}

static void take(void *self, struct connection *c)
{
    (void)self;
    connection_close(taken);
    taken = c;
    taken_cnt++;
}

static void take_http(void *self, int fd, const struct ip_port *from)
{
    char method[4];
    (void)self, (void)from;
    assert_int_equal(read(fd, method, 4), 4);
    assert_memory_equal(method, "GET ", 4);
    close(fd);
    http_cnt++;
}

/* 127.1.x.x is known. */
static bool is_known(void *self, const struct ip_port *from)
{
    (void)self;
    seen_cnt++;
    return from->ip[13] == 1;
}

static void listen_on(const char *at, bool limited)
{
    const struct listener_options options = {
        .loop = &loop, .address = at, .identity = server, .is_known = is_known, .limit_loopback = limited};
    assert_int_equal(listener_open(&options, &listener, NULL), 0);
    assert_true(ip_parse("127.0.0.1", listener_address(listener).port, &address));
    for (int i = CONNECTION_PEER; i < CONNECTION_PROTOCOLS; i++) listener_handle(listener, i, take, NULL);
    taken_cnt = http_cnt = seen_cnt = 0;
}

static int close_listener(void **state)
{
    (void)state;
    connection_close(taken);
    taken = NULL;
    listener_close(listener);
    listener = NULL;
    return uv_run(&loop, UV_RUN_DEFAULT);
}

static struct connection *dial(enum connection_protocol protocol, enum connection_state expected)
{
    struct connection *c;
    enum connection_state state;
    assert_int_equal(connection_dial(&address, protocol, client, &c, NULL), 0);
    UNTIL((state = connection_open(c)) == CONNECTION_OPEN || state == CONNECTION_FAILED);
    assert_int_equal(state, expected);
    return c;
}

/* Connects from 127.0.0.0 + host. */
static int dial_from(uint32_t host)
{
    struct sockaddr_storage to;
    const struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f000000 + host)};
    socklen_t len = ip_to_socket(&address, &to);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&from, sizeof from), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, len), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

static bool is_closed(int fd)
{
    return poll(&(struct pollfd){fd, POLLRDHUP, 0}, 1, 0) == 1;
}

static unsigned count_closed(const int *fds, unsigned cnt)
{
    unsigned closed = 0;
    for (unsigned i = 0; i < cnt; i++) closed += is_closed(fds[i]);
    return closed;
}

static void close_all(const int *fds, unsigned cnt)
{
    for (unsigned i = 0; i < cnt; i++) close(fds[i]);
}

/* ---- certificates ---- */

static const char *check_der(const uint8_t *der, struct connection_remote *remote)
{
    X509 *certificate = d2i_X509(NULL, &der, CERTIFICATE_LEN);
    assert_non_null(certificate);
    const char *why = certificate_check(certificate, remote);
    if (!why) assert_int_equal(X509_verify(certificate, X509_get0_pubkey(certificate)), 1);
    X509_free(certificate);
    return why;
}

static void certificates(void **state)
{
    (void)state;
    enum { KEY_AT = 100 };
    uint8_t der[CERTIFICATE_LEN], fingerprint[32];
    char hex[65];
    struct connection_remote remote;
    certificate_make(&server_key, IDENTITY_NO_EXPIRY, der);
    assert_null(check_der(der, &remote));
    assert_int_equal(remote.not_after_ms, IDENTITY_NO_EXPIRY);
    dsdn_hex_encode(remote.fingerprint, 32, hex);
    assert_string_equal(hex, "ee7dddf3c2637486c0118a8087cdb8234da4e548fcac2ab3227dd3de39a0fd89"); /* docs/formats/peers.md */

    certificate_make(&server_key, expiry_ms + 999, der);
    identity_fingerprint(&server_key, expiry_ms, fingerprint);
    assert_null(check_der(der, &remote));
    assert_int_equal(remote.not_after_ms, expiry_ms);
    assert_memory_equal(remote.fingerprint, fingerprint, 32);
    assert_memory_equal(der + KEY_AT, server_key.public_key, 32);

    memcpy(der + KEY_AT, identity_key(client)->public_key, 32);
    assert_string_equal(check_der(der, &remote), "its certificate is not self-signed");

    /* With the neutral element as key, R = neutral and S = 0 sign every message. */
    memset(der + KEY_AT, 0, 32);
    memset(der + CERTIFICATE_LEN - 64, 0, 64);
    der[KEY_AT] = der[CERTIFICATE_LEN - 64] = 1;
    assert_string_equal(check_der(der, &remote), "its certificate has no valid Ed25519 key");
}

/* ---- connections ---- */

static void both_ends_learn_the_other(void **state)
{
    (void)state;
    uint8_t fingerprint[32];
    listen_on("*:0", false);
    for (unsigned protocol = CONNECTION_PEER; protocol <= CONNECTION_RPC; protocol++) {
        struct connection *c = dial(protocol, CONNECTION_OPEN);
        UNTIL(taken_cnt == protocol + 1);
        identity_fingerprint(&server_key, expiry_ms, fingerprint);
        assert_int_equal(connection_protocol(taken), protocol);
        assert_memory_equal(connection_remote(c)->key, server_key.public_key, 32);
        assert_memory_equal(connection_remote(c)->fingerprint, fingerprint, 32);
        assert_memory_equal(connection_remote(taken)->key, identity_key(client)->public_key, 32);
        assert_memory_equal(connection_remote(taken)->address.ip, address.ip, 16);
        connection_close(c);
    }
    listener_handle(listener, CONNECTION_RPC, NULL, NULL);
    struct connection *c = dial(CONNECTION_RPC, CONNECTION_FAILED);
    assert_non_null(strstr(connection_failure(c), "no application protocol"));
    connection_close(c);
}

/* Small socket buffers and odd sizes make writes block at every kind of place. */
static void bytes_arrive_in_order(void **state)
{
    (void)state;
    enum { LEN = 1500000 };
    static const size_t sizes[] = {1, 2, 300000, 16384, 1, 98304, 16385, 7};
    static uint8_t sent[LEN], received[LEN];
    int small = 70000;
    size_t sent_len = 0, received_len = 0, blocked_cnt = 0;
    randombytes_buf_deterministic(sent, LEN, (const uint8_t[32]){1});
    listen_on("127.0.0.1:0", false);
    struct connection *c = dial(CONNECTION_RPC, CONNECTION_OPEN);
    UNTIL(taken);
    setsockopt(connection_fd(c), SOL_SOCKET, SO_SNDBUF, &small, sizeof small);
    for (size_t i = 0; received_len < LEN; i++) {
        size_t size = sizes[i % 8], left = LEN - sent_len;
        ssize_t len = connection_write(c, sent + sent_len, size < left ? size : left);
        assert_true(len >= 0);
        sent_len += (size_t)len;
        blocked_cnt += !len && left;
        if (len) continue;
        len = connection_read(taken, received + received_len, size < LEN - received_len ? size : LEN - received_len);
        assert_true(len >= 0);
        received_len += (size_t)len;
    }
    assert_true(blocked_cnt > 0);
    assert_memory_equal(received, sent, LEN);

    /* Last words can be read after writing has failed, and nothing raises SIGPIPE. */
    assert_int_equal(connection_write(taken, sent, 3), 3);
    take(NULL, NULL);
    UNTIL(connection_write(c, sent, 100) < 0);
    assert_int_equal(connection_write(c, sent, 100), -1);
    assert_int_equal(connection_read(c, received, LEN), 3);
    assert_int_equal(connection_read(c, received, LEN), -1);
    connection_close(c);
}

enum flaw { FLAW_NONE, FLAW_TLS12, FLAW_P256, FLAW_NO_ALPN, FLAW_OTHER_ALPN, FLAW_NO_CERTIFICATE, FLAW_CHAIN, FLAW_FORGED, FLAW_CNT };

static SSL *foreign_client(enum flaw flaw, int fd)
{
    uint8_t der[CERTIFICATE_LEN];
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *tls = SSL_new(context);
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, identity_key(client)->secret, 32);
    certificate_make(identity_key(client), expiry_ms, der);
    der[CERTIFICATE_LEN - 40] ^= flaw == FLAW_FORGED;
    if (flaw != FLAW_NO_CERTIFICATE) assert_true(SSL_use_certificate_ASN1(tls, der, sizeof der) && SSL_use_PrivateKey(tls, key));
    if (flaw == FLAW_CHAIN) assert_true(SSL_add1_chain_cert(tls, SSL_get_certificate(tls)));
    if (flaw == FLAW_TLS12) SSL_set_max_proto_version(tls, TLS1_2_VERSION);
    SSL_set1_groups_list(tls, flaw == FLAW_P256 ? "P-256" : "X25519");
    if (flaw != FLAW_NO_ALPN) SSL_set_alpn_protos(tls, (const uint8_t *)(flaw == FLAW_OTHER_ALPN ? "\2h2\6dsdn/2" : "\2h2\6dsdn/1"), 10);
    SSL_set_fd(tls, fd);
    SSL_set_connect_state(tls);
    EVP_PKEY_free(key);
    SSL_CTX_free(context);
    return tls;
}

static void flawed_clients_are_refused(void **state)
{
    (void)state;
    void (*before)(int) = signal(SIGPIPE, SIG_IGN);
    listen_on("127.0.0.1:0", false);
    for (enum flaw flaw = FLAW_NONE; flaw < FLAW_CNT; flaw++) {
        int fd = dial_from(1);
        SSL *tls = foreign_client(flaw, fd);
        UNTIL((SSL_do_handshake(tls), flaw ? is_closed(fd) : taken_cnt));
        assert_int_equal(taken_cnt, 1);
        if (!flaw) assert_string_equal(SSL_get_cipher_name(tls), "TLS_AES_128_GCM_SHA256");
        if (!flaw) assert_int_equal(recv(fd, &(char){0}, 1, 0), -1); /* no ticket */
        SSL_free(tls);
        close(fd);
    }
    signal(SIGPIPE, before);
}

/* Each one costs several hashes, and no layer above would see it. */
static void key_updates_are_limited(void **state)
{
    (void)state;
    uint8_t byte = 0;
    ssize_t len;
    listen_on("127.0.0.1:0", false);
    int fd = dial_from(1);
    SSL *tls = foreign_client(FLAW_NONE, fd);
    UNTIL((SSL_do_handshake(tls), taken));
    for (int i = 1; i <= 17; i++) {
        assert_true(SSL_key_update(tls, SSL_KEY_UPDATE_NOT_REQUESTED) && SSL_write(tls, &byte, 1) == 1);
        UNTIL((len = connection_read(taken, &byte, 1)));
        assert_int_equal(len, i <= 16 ? 1 : -1);
    }
    assert_string_equal(connection_failure(taken), "it sent too many key updates or session tickets");
    SSL_free(tls);
    close(fd);
}

/* ---- the listener ---- */

static int say_from(uint32_t host, const void *bytes, size_t len)
{
    int fd = dial_from(host);
    assert_int_equal(write(fd, bytes, len), len);
    return fd;
}

static void readiness_is_public_and_nothing_else(void **state)
{
    static const struct {
        const char *code, *request, *status, *body;
    } cases[] = {{NULL, "GET /ready HTTP/1.1\r\nHost: a\r\n\r\n", "200", "{\"ready\":true,\"reason\":null}\n"},
                 {"DISK", "GET /ready?1 HTTP/1.0\n\n", "503", "{\"ready\":false,\"reason\":{\"code\":\"DISK\"}}\n"},
                 {NULL, "GET /ready?level=0 HTTP/1.0\n\n", "200",
                  "{\"summary\":{\"ok\":true,\"http_status\":200,\"error\":null,\"ready\":true,\"reason\":null},"
                  "\"details\":{\"ready\":true,\"reason\":null},\"audit\":{}}\n"},
                 {NULL, "GET /ready HTTP/1.1\r\nno header\r\n\r\n", "403", "HTTP is not served at this address.\n"},
                 {"DISK", "HEAD /ready HTTP/1.1\r\n\r\n", "503", ""},
                 {NULL, "GET /ready/../status HTTP/1.1\r\n\r\n", "403", "HTTP is not served at this address.\n"}};
    static const char *code;
    enum { FIRST_PART = 8 };
    struct ip_port other;
    (void)state;
    listen_on("*:0", false);
    assert_true(ip_parse("127.0.0.2", 0, &other));
    listener_handle_http(listener, &other, take_http, NULL);
    listener_report_readiness(listener, &code);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[400] = "";
        int fds[2] = {say_from(1, cases[i].request, FIRST_PART), say_from(1, "?", 1)};
        UNTIL(is_closed(fds[1]));
        code = cases[i].code;
        assert_true(write(fds[0], cases[i].request + FIRST_PART, strlen(cases[i].request) - FIRST_PART) > 0);
        UNTIL(is_closed(fds[0]));
        assert_true(read(fds[0], text, sizeof text - 1) > 0);
        assert_memory_equal(text + strlen("HTTP/1.1 "), cases[i].status, 3);
        assert_string_equal(strstr(text, "\r\n\r\n") + 4, cases[i].body);
        close_all(fds, 2);
    }
}

static void the_first_byte_decides(void **state)
{
    (void)state;
    char text[200] = "";
    struct ip_port other;
    listen_on("*:0", false);
    int fds[5] = {say_from(1, "\0SP", 3), say_from(1, "?", 1), say_from(1, "GET / ", 6)};
    UNTIL(is_closed(fds[0]) && is_closed(fds[1]) && is_closed(fds[2]));
    assert_null(taken);

    listener_handle_http(listener, &address, take_http, NULL);
    fds[3] = say_from(1, "GET / ", 6);
    UNTIL(http_cnt == 1);
    assert_true(ip_parse("127.0.0.2", 0, &other));
    listener_handle_http(listener, &other, take_http, NULL);
    fds[4] = say_from(2, "GET / ", 6);
    UNTIL(is_closed(fds[4]));
    assert_true(read(fds[4], text, sizeof text - 1) > 0);
    assert_memory_equal(text, "HTTP/1.1 403", 12);
    assert_int_equal(strlen(strstr(text, "\r\n\r\n") + 4), atoi(strstr(text, "Length: ") + 8));
    assert_int_equal(http_cnt, 1);
    close_all(fds, 5);
}

static void on_handle(uv_handle_t *handle, void *unused)
{
    int fd, listens = 0, seconds = 0;
    socklen_t len = sizeof listens;
    (void)unused;
    if (uv_fileno(handle, &fd) == 0 && getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) == 0 && listens)
        assert_int_equal(setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof seconds), 0);
}

/* The kernel would hold each silent connection back for a second. */
static void listen_without_deferring(void)
{
    listen_on("127.0.0.1:0", true);
    uv_walk(&loop, on_handle, NULL);
}

static int arrive(uint32_t host, const char *text)
{
    unsigned before = seen_cnt;
    int fd = say_from(host, text, strlen(text));
    UNTIL(seen_cnt > before);
    return fd;
}

static void silence_is_limited_by_address_and_time(void **state)
{
    (void)state;
    int fds[LISTENER_HOST_SILENT + 1];
    listen_without_deferring();
    for (unsigned i = 0; i < LISTENER_HOST_SILENT; i++) fds[i] = arrive(2, "");
    assert_int_equal(count_closed(fds, LISTENER_HOST_SILENT), 0);
    now_ms++;
    fds[LISTENER_HOST_SILENT] = arrive(2, "");
    UNTIL(is_closed(fds[0]));
    assert_int_equal(count_closed(fds, LISTENER_HOST_SILENT + 1), 1);
    now_ms += LISTENER_HANDSHAKE_MS - 1;
    UNTIL(count_closed(fds, LISTENER_HOST_SILENT) == LISTENER_HOST_SILENT);
    assert_false(is_closed(fds[LISTENER_HOST_SILENT]));
    now_ms++;
    UNTIL(is_closed(fds[LISTENER_HOST_SILENT]));
    close_all(fds, LISTENER_HOST_SILENT + 1);
}

/* A known address and a modest stranger came first, and stay: the stranger with the most connections loses its oldest. */
static void pending_connections_are_limited(void **state)
{
    (void)state;
    enum { FULL = 2 + LISTENER_HOST_PENDING };
    int fds[LISTENER_PENDING + 2];
    uint32_t modest = 3;
    listen_without_deferring();
    for (unsigned i = 2; i < FULL; i++) fds[i] = arrive(2, "\x16");
    fds[0] = arrive(0x10001, "\x16");
    fds[1] = arrive(modest, "\x16");
    assert_int_equal(count_closed(fds, FULL), 0);
    fds[FULL] = arrive(2, "\x16");
    UNTIL(is_closed(fds[2]));
    for (unsigned i = FULL + 1; i <= LISTENER_PENDING; i++) fds[i] = arrive(4 + i, "\x16");
    assert_int_equal(count_closed(fds, LISTENER_PENDING + 1), 1);
    fds[LISTENER_PENDING + 1] = arrive(1000, "\x16");
    UNTIL(is_closed(fds[3]));
    assert_int_equal(count_closed(fds, LISTENER_PENDING + 2), 2);
    close_all(fds, LISTENER_PENDING + 2);
}

/* The listener closes the connection as soon as it begins this handshake. */
static int bad_hello(uint32_t host)
{
    return arrive(host, "\x16xxxxxxxx");
}

static void handshakes_wait_for_their_turn(void **state)
{
    (void)state;
    int fds[LISTENER_STRANGERS_RATE + 2];
    listen_on("127.0.0.1:0", true);
    for (unsigned i = 0; i < LISTENER_HOST_BURST + 2; i++) fds[i] = bad_hello(2);
    UNTIL(count_closed(fds, LISTENER_HOST_BURST + 2) == LISTENER_HOST_BURST);
    now_ms += 1000 / LISTENER_HOST_RATE;
    UNTIL(is_closed(fds[LISTENER_HOST_BURST]));
    assert_false(is_closed(fds[LISTENER_HOST_BURST + 1]));
    now_ms += 1000 / LISTENER_HOST_RATE;
    UNTIL(is_closed(fds[LISTENER_HOST_BURST + 1]));
    close_all(fds, LISTENER_HOST_BURST + 2);

    now_ms += 10000;
    for (unsigned i = 0; i <= LISTENER_STRANGERS_RATE; i++) fds[i] = bad_hello(GROUP * (2 + i) + 1);
    fds[LISTENER_STRANGERS_RATE + 1] = bad_hello(0x10001);
    UNTIL(count_closed(fds, LISTENER_STRANGERS_RATE + 2) == LISTENER_STRANGERS_RATE + 1);
    assert_false(is_closed(fds[LISTENER_STRANGERS_RATE]));
    now_ms += 1000 / LISTENER_STRANGERS_RATE;
    UNTIL(is_closed(fds[LISTENER_STRANGERS_RATE]));
    close_all(fds, LISTENER_STRANGERS_RATE + 2);
}

static void one_group_has_a_share_of_the_handshakes(void **state)
{
    (void)state;
    enum { RATE = LISTENER_GROUP_RATE };
    int fds[RATE + 2];
    listen_on("127.0.0.1:0", true);
    for (unsigned i = 0; i <= RATE; i++) fds[i] = bad_hello(2 + i);
    fds[RATE + 1] = bad_hello(2 * GROUP + 1);
    UNTIL(is_closed(fds[RATE + 1]) && count_closed(fds, RATE) == RATE);
    assert_false(is_closed(fds[RATE]));
    now_ms += 1000 / RATE;
    UNTIL(is_closed(fds[RATE]));
    close_all(fds, RATE + 2);
}

static void many_addresses_of_one_group_displace_only_each_other(void **state)
{
    (void)state;
    int fds[LISTENER_PENDING + 1];
    listen_on("127.0.0.1:0", true);
    for (unsigned i = 0; i <= LISTENER_PENDING; i++) fds[i] = arrive(i ? 1 + i : 2 * GROUP + 1, "\x16");
    UNTIL(count_closed(fds, LISTENER_PENDING + 1) == 1);
    assert_true(is_closed(fds[1]));
    close_all(fds, LISTENER_PENDING + 1);
}

/* The deadline passes while the listener's own loop does not run. */
static void a_stalled_listener_completes_handshakes(void **state)
{
    (void)state;
    listen_on("127.0.0.1:0", false);
    struct connection *c;
    assert_int_equal(connection_dial(&address, CONNECTION_RPC, client, &c, NULL), 0);
    UNTIL(connection_open(c) == CONNECTION_OPEN);
    for (int unacknowledged = 1; unacknowledged; usleep(1000)) assert_int_equal(ioctl(connection_fd(c), TIOCOUTQ, &unacknowledged), 0);
    now_ms += LISTENER_HANDSHAKE_MS;
    usleep(30000); /* its timer is due, and timers run before input */
    UNTIL(taken);
    connection_close(c);
}

static void loopback_is_not_slowed_down(void **state)
{
    (void)state;
    int fds[LISTENER_STRANGERS_RATE + 1];
    listen_on("127.0.0.1:0", false);
    for (unsigned i = 0; i <= LISTENER_STRANGERS_RATE; i++, turn()) fds[i] = say_from(1, "\x16xxxxxxxx", 9);
    UNTIL(count_closed(fds, LISTENER_STRANGERS_RATE + 1) == LISTENER_STRANGERS_RATE + 1);
    close_all(fds, LISTENER_STRANGERS_RATE + 1);
}

static void it_recovers_from_a_lack_of_descriptors(void **state)
{
    (void)state;
    struct rlimit before;
    listen_on("127.0.0.1:0", false);
    turn();
    struct connection *c;
    assert_int_equal(connection_dial(&address, CONNECTION_RPC, client, &c, NULL), 0);
    assert_int_equal(poll(&(struct pollfd){uv_backend_fd(&loop), POLLIN, 0}, 1, 60000), 1);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){1, before.rlim_max}), 0);
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(taken_cnt, 0);
    assert_int_equal(poll(&(struct pollfd){uv_backend_fd(&loop), POLLIN, 0}, 1, 0), 0); /* it does not spin */
    UNTIL(connection_open(c) == CONNECTION_OPEN && taken);
    connection_close(c);
}

static int setup(void **state)
{
    (void)state;
    dsdn_sign_key_from_seed(&server_key, (const uint8_t[32]){0});
    return dsdn_sign_self_test(NULL) || uv_loop_init(&loop) || identity_new(&server_key, expiry_ms, &server, NULL) ||
           identity_new(NULL, IDENTITY_NO_EXPIRY, &client, NULL);
}

static int teardown(void **state)
{
    (void)state;
    identity_free(server);
    identity_free(client);
    return uv_loop_close(&loop);
}

/* A stream on a socket pair, whose address is only stated. */
static int adopt_from(const char *network, unsigned host, const char *text)
{
    struct connection_stream stream = {.remote.way = WAY_RELAY};
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(write(pair[0], text, strlen(text)), strlen(text));
    assert_true(ip_parse(network, 1, &stream.remote.address));
    stream.remote.address.ip[15] = (uint8_t)host;
    stream.fd = pair[1];
    listener_adopt(listener, &stream);
    return pair[0];
}

static void private_and_known_addresses_have_no_group_rate(void **state)
{
    static const struct {
        const char *network;
        unsigned hosts, started;
    } cases[] = {{"12.0.0.0", 51, 50}, {"10.0.0.0", 51, 51}, {"12.1.0.0", 51, 51}, {"12.1.0.0", 1, 32}};
    int fds[51];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, close_listener(state)) {
        listen_on("127.0.0.1:0", false);
        for (unsigned n = 0; n < 51; n++)
            fds[n] = adopt_from(cases[i].network, 1 + n % cases[i].hosts, "\x16xxxxxxxx");
        assert_int_equal(count_closed(fds, 51), cases[i].started);
        close_all(fds, 51);
    }
}

static void another_address_does_not_restore_a_spent_burst(void **state)
{
    (void)state;
    listen_on("127.0.0.1:0", false);
    for (unsigned i = 0; i < 34; i++) {
        int fd = adopt_from("12.0.0.0", i == 32 ? 2 : 1, "\x16xxxxxxxx");
        assert_int_equal(is_closed(fd), i < 33);
        close(fd);
    }
}

static void loopback_and_ended_connections_take_no_place(void **state)
{
    int fds[65 + 256];
    (void)state;
    listen_on("127.0.0.1:0", false);
    close(adopt_from("12.0.0.0", 1, "\x16xxxxxxxx"));
    for (unsigned i = 0; i < 65 + 256; i++)
        fds[i] = adopt_from(i < 65 ? "127.0.0.0" : "12.0.0.0", 1 + i % 4, "\x16");
    assert_int_equal(count_closed(fds, 65 + 256), 0);
    close(adopt_from("13.0.0.0", 1, "\x16"));
    assert_true(is_closed(fds[65]) && count_closed(fds, 65 + 256) == 1);
    close_all(fds, 65 + 256);
}

static void http_is_served_to_others_unless_bound_to_loopback(void **state)
{
    static const char *const cases[] = {"127.0.0.1", "0.0.0.0", "::"};
    struct ip_port at;
    (void)state;
    listen_on("127.0.0.1:0", false);
    assert_false(listener_serves_http_to_others(listener));
    for (unsigned i = 0; i < 3; i++) {
        assert_true(ip_parse(cases[i], 0, &at));
        listener_handle_http(listener, &at, take_http, NULL);
        assert_int_equal(listener_serves_http_to_others(listener), i > 0);
        int fd = say_from(1, "GET / ", 6);
        UNTIL(http_cnt == i + 1);
        close(fd);
    }
}

static void a_server_without_tls_is_of_no_use(void **state)
{
    int pair[2];
    uint8_t byte = 0;
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    struct connection *c = connection_over(&(struct connection_stream){.fd = pair[1]}, CONNECTION_RPC, client);
    assert_true(connection_read(c, &byte, 1) == 0 && connection_write(c, &byte, 1) == 0);
    assert_int_equal(connection_open(c), CONNECTION_WANTS_READ);
    assert_int_equal(write(pair[0], "\0SP\0\0\x31\0\0", 8), 8);
    assert_int_equal(connection_open(c), CONNECTION_FAILED);
    assert_true(connection_read(c, &byte, 1) == -1 && connection_write(c, &byte, 1) == -1);
    connection_close(c);
    close(pair[0]);
}

static int signer_result;

static int sign_externally(struct dsdn_external_signer *signer, const uint8_t public_key[32],
                           struct dsdn_view message, uint8_t signature[64], struct dsdn_error *error)
{
    (void)signer, (void)public_key;
    return signer_result ? signer_result
                         : dsdn_sign_message(&server_key, message.bytes, message.len, signature, error);
}

static void an_external_key_signs_handshakes(void **state)
{
    static struct dsdn_external_signer signer = {sign_externally};
    struct identity *usual = client;
    struct dsdn_sign_key key;
    (void)state;
    dsdn_external_key_init(&key, server_key.public_key, (const uint8_t[32]){9}, &signer);
    assert_int_equal(identity_new(&key, expiry_ms, &client, NULL), 0);
    listen_on("127.0.0.1:0", false);
    struct connection *c = dial(CONNECTION_PEER, CONNECTION_OPEN);
    UNTIL(taken);
    assert_memory_equal(connection_remote(taken)->key, server_key.public_key, 32);
    connection_close(c);
    signer_result = DSDN_E_IO;
    connection_close(dial(CONNECTION_PEER, CONNECTION_FAILED));
    identity_free(client);
    client = usual;
}

static void a_socket_knows_the_address_at_which_it_was_reached(void **state)
{
    static const char *const hosts[] = {"127.0.0.1", "0.0.0.0", "::", "127.0.0.2", "::1"};
    struct ip_port at;
    (void)state;
    listen_on("127.0.0.1:0", false);
    struct connection *c = dial(CONNECTION_RPC, CONNECTION_OPEN);
    UNTIL(taken);
    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
        assert_true(ip_parse(hosts[i], 1, &at));
        assert_int_equal(listener_reached_at(connection_fd(taken), &at), i < 3);
    }
    connection_close(c);
}

static void a_listener_refuses_what_it_cannot_serve(void **state)
{
    static const char *const openings[] = {"\x16", "\x01", "[ET / HTTP/1.1\r\n", "@ET / HTTP/1.1\r\n"};
    struct listener_options options = {.loop = &loop, .address = "127.0.0.1"};
    struct listener *second;
    struct connection *c;
    char text[IP_TEXT_CAP];
    (void)state;
    assert_int_equal(listener_open(&options, &second, NULL), DSDN_E_USAGE);
    options.address = "127.0.0.1:0";
    assert_int_equal(listener_open(&options, &listener, NULL), 0);
    address = listener_address(listener);
    options.address = ip_format(&address, text);
    assert_int_equal(listener_open(&options, &second, NULL), DSDN_E_IO);
    assert_int_equal(connection_dial(&address, CONNECTION_RPC, NULL, &c, NULL), DSDN_E_USAGE);
    listener_handle(listener, CONNECTION_RPC, take, NULL);
    listener_handle_http(listener, NULL, take_http, NULL);
    for (size_t i = 0; i < sizeof openings / sizeof *openings; i++) {
        int fd = dial_from(1);
        assert_true(write(fd, openings[i], strlen(openings[i])) > 0);
        UNTIL(is_closed(fd));
        close(fd);
    }
}

/* Gives the listener a stream from 127.0.0.`host`, and returns its other end. */
static int adopt_by_way(uint8_t host, enum connection_way way)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    listener_adopt(listener, &(struct connection_stream){
                                 .fd = pair[0],
                                 .remote = {.address.ip = {[10] = 0xff, 0xff, 127, 0, 0, host}, .way = way}});
    return pair[1];
}

static void an_address_over_a_limit_loses_only_its_own_oldest_connection(void **state)
{
    int fds[LISTENER_HOST_PENDING + 3];
    unsigned cnt = 0;
    (void)state;
    listen_on("127.0.0.1:0", true);
    fds[cnt++] = adopt_by_way(2, WAY_TCP);
    fds[cnt++] = adopt_by_way(3, WAY_RELAY);
    while (cnt < LISTENER_HOST_SILENT + 3) fds[cnt++] = adopt_by_way(3, WAY_TCP);
    assert_true(count_closed(fds, cnt) == 1 && is_closed(fds[2]));
    while (cnt < LISTENER_HOST_PENDING + 3) fds[cnt++] = adopt_by_way(3, WAY_RELAY);
    assert_true(count_closed(fds, cnt) == 2 && is_closed(fds[1]));
    now_ms += LISTENER_HANDSHAKE_MS;
    UNTIL(count_closed(fds, cnt) == cnt);
    close_all(fds, cnt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(certificates),
        cmocka_unit_test_teardown(both_ends_learn_the_other, close_listener),
        cmocka_unit_test_teardown(bytes_arrive_in_order, close_listener),
        cmocka_unit_test_teardown(flawed_clients_are_refused, close_listener),
        cmocka_unit_test_teardown(key_updates_are_limited, close_listener),
        cmocka_unit_test_teardown(the_first_byte_decides, close_listener),
        cmocka_unit_test_teardown(readiness_is_public_and_nothing_else, close_listener),
        cmocka_unit_test_teardown(silence_is_limited_by_address_and_time, close_listener),
        cmocka_unit_test_teardown(pending_connections_are_limited, close_listener),
        cmocka_unit_test_teardown(handshakes_wait_for_their_turn, close_listener),
        cmocka_unit_test_teardown(one_group_has_a_share_of_the_handshakes, close_listener),
        cmocka_unit_test_teardown(many_addresses_of_one_group_displace_only_each_other, close_listener),
        cmocka_unit_test_teardown(a_stalled_listener_completes_handshakes, close_listener),
        cmocka_unit_test_teardown(loopback_is_not_slowed_down, close_listener),
        cmocka_unit_test_teardown(it_recovers_from_a_lack_of_descriptors, close_listener),
        cmocka_unit_test_teardown(private_and_known_addresses_have_no_group_rate, close_listener),
        cmocka_unit_test_teardown(another_address_does_not_restore_a_spent_burst, close_listener),
        cmocka_unit_test_teardown(loopback_and_ended_connections_take_no_place, close_listener),
        cmocka_unit_test_teardown(http_is_served_to_others_unless_bound_to_loopback, close_listener),
        cmocka_unit_test(a_server_without_tls_is_of_no_use),
        cmocka_unit_test_teardown(an_external_key_signs_handshakes, close_listener),
        cmocka_unit_test_teardown(a_socket_knows_the_address_at_which_it_was_reached, close_listener),
        cmocka_unit_test_teardown(a_listener_refuses_what_it_cannot_serve, close_listener),
        cmocka_unit_test_teardown(an_address_over_a_limit_loses_only_its_own_oldest_connection,
                                  close_listener),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

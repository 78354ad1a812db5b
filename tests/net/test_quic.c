/* QUIC and hole punching on loopback, through the listener and the dialer. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/clock.h"
#include "net/link/dial.h"
#include "net/link/listener.h"
#include "net/link/punch.h"
#include "net/link/quic.h"

#include <dirent.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define UNTIL(condition)                                                                                                            \
    for (time_t end_ = time(NULL) + 60; !(condition); turn())                                                                       \
    if (time(NULL) > end_) fail_msg("never: %s", #condition)

struct host {
    struct dsdn_sign_key key;
    struct identity *identity;
    struct listener *listener;
    struct ip_port address;
    struct connection *taken;
    struct punch_desk *desk;
};

static const uint64_t expiry_ms = UINT64_C(1900000000000);

static _Atomic uint64_t now_ms = 1000000; /* of the listener and the dialer; QUIC keeps real time */
static uv_loop_t loop;
static struct host server, client, relay;
static unsigned call_cnt;
static struct ip_port last_caller;

uint64_t clock_ticks(void)
{
    return now_ms;
}

static void turn(void)
{
    (void)poll(&(struct pollfd){uv_backend_fd(&loop), POLLIN, 0}, 1, 1);
    uv_run(&loop, UV_RUN_NOWAIT);
}

static void take(void *self, struct connection *c)
{
    struct host *h = self;
    connection_close(h->taken);
    h->taken = c;
}

static void listen_at(struct host *h, const char *at, bool limited)
{
    const struct listener_options options = {.loop = &loop, .address = at, .identity = h->identity, .limit_loopback = limited};
    assert_int_equal(listener_open(&options, &h->listener, NULL), 0);
    assert_int_equal(listener_add_quic(h->listener, NULL), 0);
    assert_true(ip_parse("127.0.0.1", listener_address(h->listener).port, &h->address));
    listener_handle(h->listener, CONNECTION_PEER, take, h);
    listener_handle(h->listener, CONNECTION_RPC, take, h);
}

static void make(struct host *h, uint8_t seed)
{
    *h = (struct host){.identity = NULL};
    dsdn_sign_key_from_seed(&h->key, (const uint8_t[32]){seed});
    assert_int_equal(identity_new(&h->key, expiry_ms, &h->identity, NULL), 0);
}

static void stop(struct host *h)
{
    punch_desk_free(h->desk);
    connection_close(h->taken);
    listener_close(h->listener);
    identity_free(h->identity);
    *h = (struct host){.identity = NULL};
}

static int set_up(void **state)
{
    (void)state;
    make(&server, 1);
    make(&client, 2);
    make(&relay, 3);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    stop(&client);
    stop(&server);
    stop(&relay);
    return uv_run(&loop, UV_RUN_DEFAULT);
}

static struct connection *begin(const struct ip_port *to, enum connection_protocol protocol)
{
    struct connection *c;
    assert_int_equal(quic_dial(to, protocol, client.identity, &c, NULL), 0);
    return c;
}

static struct connection *dial(enum connection_protocol protocol)
{
    take(&server, NULL);
    struct connection *c = begin(&server.address, protocol);
    UNTIL(connection_open(c) != CONNECTION_WANTS_READ);
    assert_string_equal(connection_failure(c), "no failure");
    UNTIL(server.taken);
    return c;
}

static void fails(const struct ip_port *to, enum connection_protocol protocol, const char *why)
{
    struct connection *c = begin(to, protocol);
    UNTIL(connection_open(c) == CONNECTION_FAILED);
    assert_string_equal(connection_failure(c), why);
    connection_close(c);
}

static uint8_t byte_at(size_t at)
{
    return (uint8_t)(at % 251);
}

static size_t write_some(struct connection *c, size_t at, size_t end)
{
    static uint8_t pattern[70000 + 251];
    for (size_t i = 0; !pattern[sizeof pattern - 1]; i++) pattern[i] = byte_at(i);
    ssize_t len = connection_write(c, pattern + at % 251, end - at < 70000 ? end - at : 70000);
    assert_true(len >= 0);
    return (size_t)len;
}

static size_t read_some(struct connection *c, size_t at)
{
    static uint8_t bytes[1 << 18];
    ssize_t len = connection_read(c, bytes, sizeof bytes);
    assert_true(len >= 0);
    for (size_t i = 0; i < (size_t)len; i++)
        if (bytes[i] != byte_at(at + i)) fail_msg("byte %zu is wrong", at + i);
    return (size_t)len;
}

static void carries(struct connection *from, struct connection *to, size_t len)
{
    size_t written = 0, read = 0;
    UNTIL((written += write_some(from, written, len), read += read_some(to, read)) == len);
}

static unsigned count_entries(const char *path)
{
    unsigned cnt = 0;
    DIR *dir = opendir(path);
    while (readdir(dir)) cnt++;
    closedir(dir);
    return cnt;
}

static int udp_socket(const char *host, struct ip_port *address)
{
    struct sockaddr_storage at;
    assert_true(ip_parse(host, 0, address));
    socklen_t len = ip_to_socket(address, &at);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    *address = ip_from_socket((struct sockaddr *)&at);
    return fd;
}

static void send_to(int fd, const struct ip_port *address, const uint8_t *bytes, size_t len)
{
    struct sockaddr_storage to;
    socklen_t to_len = ip_to_socket(address, &to);
    assert_int_equal(sendto(fd, bytes, len, 0, (struct sockaddr *)&to, to_len), len);
}

static void both_ends_prove_their_certificates_and_either_speaks_first(void **state)
{
    uint8_t fingerprint[32];
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    for (enum connection_protocol protocol = CONNECTION_PEER; protocol <= CONNECTION_RPC; protocol++) {
        struct connection *c = dial(protocol);
        identity_fingerprint(&server.key, expiry_ms, fingerprint);
        assert_memory_equal(connection_remote(c)->key, server.key.public_key, 32);
        assert_memory_equal(connection_remote(c)->fingerprint, fingerprint, 32);
        assert_memory_equal(connection_remote(server.taken)->key, client.key.public_key, 32);
        assert_int_equal(connection_remote(server.taken)->not_after_ms, expiry_ms);
        assert_int_equal(connection_remote(server.taken)->way, WAY_QUIC);
        assert_int_equal(connection_protocol(server.taken), protocol);
        carries(server.taken, c, 2000000);
        carries(c, server.taken, 2000000);
        connection_close(c);
        UNTIL(connection_read(server.taken, fingerprint, 1) < 0);
    }
}

static void replies_leave_from_the_address_that_was_dialled(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++, stop(&server), make(&server, 1)) {
        listen_at(&server, i ? "*:0" : "0.0.0.0:0", false);
        server.address.ip[15] = 77;
        struct connection *c = dial(CONNECTION_PEER);
        carries(server.taken, c, 100000);
        connection_close(c);
    }
}

static void failures_name_their_cause(void **state)
{
    struct ip_port closed;
    (void)state;
    close(udp_socket("127.0.0.1", &closed));
    fails(&closed, CONNECTION_PEER, "Connection refused");
    listen_at(&server, "127.0.0.1:0", false);
    fails(&server.address, CONNECTION_PUNCH, "it uses QUIC for another protocol");
    assert_null(server.taken);
}

static void the_last_bytes_arrive_and_the_thread_ends_with_the_last_connection(void **state)
{
    size_t read = 0;
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    unsigned fd_cnt = count_entries("/proc/self/fd");
    struct connection *c = dial(CONNECTION_RPC);
    identity_free(client.identity);
    client.identity = NULL;
    carries(c, server.taken, 1000);
    unsigned thread_cnt = count_entries("/proc/self/task");
    assert_int_equal(write_some(c, 0, 50000), 50000);
    connection_close(c);
    UNTIL((read += read_some(server.taken, read)) == 50000);
    UNTIL(connection_read(server.taken, (uint8_t[1]){0}, 1) < 0);
    take(&server, NULL);
    UNTIL(count_entries("/proc/self/fd") == fd_cnt && count_entries("/proc/self/task") == thread_cnt - 1);
}

static void an_end_that_does_not_read_stops_the_writer(void **state)
{
    size_t written = 0, read = 0, limit = 16 << 20;
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    struct connection *c = dial(CONNECTION_PEER);
    while (written < limit && poll(&(struct pollfd){connection_fd(c), POLLOUT, 0}, 1, 100) == 1) written += write_some(c, written, limit);
    assert_true(written < 10 << 20);
    UNTIL((read += read_some(server.taken, read)) == written);
    connection_close(c);
}

/* The listener's loop does not run, so every handshake stays open. */
static void a_retry_is_demanded_above_64_open_handshakes(void **state)
{
    struct connection *all[QUIC_RETRY_ABOVE + 1];
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    for (int i = 0; i <= QUIC_RETRY_ABOVE; i++) all[i] = begin(&server.address, CONNECTION_PEER);
    for (int i = 0; i < 60000 && !quic_counters(server.identity).retries; i++) usleep(1000);
    assert_int_not_equal(quic_counters(server.identity).retries, 0);
    UNTIL(quic_counters(server.identity).accepted == QUIC_RETRY_ABOVE + 1);
    for (int i = 0; i <= QUIC_RETRY_ABOVE; i++) connection_close(all[i]);
}

static void handshakes_beyond_the_burst_wait_for_their_turn(void **state)
{
    (void)state;
    listen_at(&server, "127.0.0.1:0", true);
    for (int i = 0; i < LISTENER_HOST_BURST; i++) connection_close(dial(CONNECTION_PEER));
    assert_int_equal(quic_counters(server.identity).retries, 0);
    struct connection *c = begin(&server.address, CONNECTION_PEER);
    for (int i = 0; i < 100; i++) turn();
    assert_int_equal(connection_open(c), CONNECTION_WANTS_READ);
    now_ms += 1000 / LISTENER_HOST_RATE;
    UNTIL(connection_open(c) == CONNECTION_OPEN);
    connection_close(c);
}

static void stray_packets_get_shorter_answers(void **state)
{
    uint8_t other_version[1200] = {0xc0, 0x1a, 0x2a, 0x3a, 0x4a, 8}, unknown[40] = {0x40}, answer[1500];
    struct ip_port from;
    ssize_t len;
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    int fd = udp_socket("127.0.0.1", &from);
    send_to(fd, &server.address, other_version, sizeof other_version - 1);
    send_to(fd, &server.address, unknown, 0);
    send_to(fd, &server.address, unknown, sizeof unknown);
    UNTIL((len = recv(fd, answer, sizeof answer, 0)) > 0);
    assert_int_equal(len, sizeof unknown - 1);
    send_to(fd, &server.address, other_version, sizeof other_version);
    UNTIL((len = recv(fd, answer, sizeof answer, 0)) > 0);
    assert_memory_equal(answer + 1, "\0\0\0\0", 4);
    assert_memory_equal(answer + len - 4, "\0\0\0\1", 4);
    close(fd);
}

/* A forwarder drops every tenth datagram, and then turns to a new process with the same key and port. */
static void loss_is_repaired_and_a_restart_is_noticed(void **state)
{
    struct ip_port middle, caller = {.port = 0};
    size_t written = 0, read = 0, len = 300000, cnt = 0;
    char at[IP_TEXT_CAP];
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    int fd = udp_socket("127.0.0.1", &middle);
    struct connection *c = begin(&middle, CONNECTION_RPC);
    for (time_t end = time(NULL) + 60; connection_open(c) != CONNECTION_FAILED; turn()) {
        uint8_t bytes[1500];
        struct sockaddr_storage from;
        socklen_t from_len = sizeof from;
        assert_true(time(NULL) < end);
        for (ssize_t got; (got = recvfrom(fd, bytes, sizeof bytes, 0, (struct sockaddr *)&from, &from_len)) > 0;) {
            const struct ip_port sender = ip_from_socket((struct sockaddr *)&from);
            if (!ip_equal(&sender, &server.address)) caller = sender;
            if (cnt++ % 10) send_to(fd, ip_equal(&sender, &caller) ? &server.address : &caller, bytes, (size_t)got);
        }
        if (read == len) {
            (void)connection_write(c, bytes, 1);
            (void)connection_read(c, bytes, 1);
        } else if (server.taken && (written += write_some(c, written, len), read += read_some(server.taken, read)) == len) {
            ip_format(&server.address, at);
            stop(&server);
            while (recv(fd, bytes, sizeof bytes, 0) > 0) continue; /* its farewell */
            make(&server, 1);
            listen_at(&server, at, false);
        }
    }
    assert_int_equal(read, len);
    connection_close(c);
    close(fd);
}

/* A NAT between the client and the server. */
struct nat {
    int inner, outer;
    struct ip_port client;
};

static bool translate(struct nat *n)
{
    uint8_t bytes[1500];
    struct sockaddr_storage from;
    for (ssize_t len; (len = recvfrom(n->inner, bytes, sizeof bytes, 0, (struct sockaddr *)&from, &(socklen_t){sizeof from})) > 0;) {
        n->client = ip_from_socket((struct sockaddr *)&from);
        send_to(n->outer, &server.address, bytes, (size_t)len);
    }
    for (ssize_t len; (len = recv(n->outer, bytes, sizeof bytes, 0)) > 0;) send_to(n->inner, &n->client, bytes, (size_t)len);
    return true;
}

static void a_new_port_is_followed_and_a_new_address_is_not(void **state)
{
    struct ip_port inner, outer;
    struct nat n = {.inner = udp_socket("127.0.0.1", &inner)};
    int outers[] = {udp_socket("127.0.0.1", &outer), udp_socket("127.0.0.1", &outer), udp_socket("127.0.0.2", &outer)};
    uint8_t byte = 0;
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    struct connection *c = begin(&inner, CONNECTION_PEER);
    for (int i = 0; i < 2; i++) {
        n.outer = outers[i];
        UNTIL(translate(&n) && connection_open(c) == CONNECTION_OPEN && server.taken);
        assert_int_equal(connection_write(c, &byte, 1), 1);
        UNTIL(translate(&n) && connection_read(server.taken, &byte, 1) == 1);
        (void)connection_write(server.taken, &byte, 1);
        UNTIL(translate(&n) && connection_read(c, &byte, 1) == 1);
    }
    n.outer = outers[2];
    (void)connection_write(c, &byte, 1);
    UNTIL(translate(&n) && connection_read(server.taken, &byte, 1) < 0);
    UNTIL(translate(&n) && connection_read(c, &byte, 1) < 0);
    connection_close(c);
    close(n.inner);
    for (int i = 0; i < 3; i++) close(outers[i]);
}

static void a_forked_child_leaves_the_parent_alone(void **state)
{
    int status;
    (void)state;
    listen_at(&server, "127.0.0.1:0", false);
    struct connection *c = dial(CONNECTION_PEER), *other;
    pid_t child = fork();
    if (!child) {
        int refused = quic_dial(&server.address, CONNECTION_PEER, client.identity, &other, NULL);
        connection_close(c);
        identity_free(client.identity);
        _exit(refused != DSDN_E_IO);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    carries(c, server.taken, 1000);
    connection_close(c);
}

/* ---- hole punching ---- */

/* The server stands for the node, whichever key is asked for. */
static bool call(void *self, const uint8_t key[32], const uint8_t token[PUNCH_TOKEN_LEN], const struct ip_port *caller)
{
    (void)self;
    call_cnt++;
    last_caller = *caller;
    if (key[0] == 0xff) return false;
    punch_desk_answer(server.desk, &relay.address, token, caller);
    return true;
}

static void open_desks(void)
{
    call_cnt = 0;
    listen_at(&server, "127.0.0.1:0", false);
    listen_at(&relay, "127.0.0.1:0", false);
    server.desk = punch_desk_new(&(struct punch_desk_options){&loop, server.identity, call, NULL});
    relay.desk = punch_desk_new(&(struct punch_desk_options){&loop, relay.identity, call, NULL});
    listener_handle(relay.listener, CONNECTION_PUNCH, punch_desk_take, relay.desk);
}

static struct connection *punch(struct dialer *dialer, const uint8_t key[32])
{
    struct dial_options options = {.protocol = CONNECTION_RPC, .identity = client.identity};
    struct connection *c;
    memcpy(options.key, key, 32);
    struct dial *d = dial_new(dialer, &options);
    dial_add_relay(d, relay.key.public_key, &relay.address);
    UNTIL(dial_advance(d, &c) != CONNECTION_WANTS_READ);
    dial_free(d);
    return c;
}

static void a_relay_introduces_the_two_by_their_proved_addresses(void **state)
{
    struct dialer *dialer = dialer_new(1u << WAY_QUIC);
    (void)state;
    open_desks();
    struct connection *c = punch(dialer, server.key.public_key);
    assert_non_null(c);
    assert_true(ip_equal(&connection_remote(c)->address, &server.address));
    UNTIL(server.taken);
    assert_true(ip_equal(&connection_remote(server.taken)->address, &last_caller));
    assert_int_equal(quic_counters(server.identity).punched, 1);
    stop(&relay);
    carries(server.taken, c, 100000);
    connection_close(c);
    dialer_free(dialer);
}

static void another_key_at_the_address_of_the_relay_is_asked_nothing(void **state)
{
    struct dialer *dialer = dialer_new(1u << WAY_QUIC);
    (void)state;
    open_desks();
    relay.key.public_key[0] ^= 1; /* the one that the dialer expects */
    assert_null(punch(dialer, server.key.public_key));
    assert_int_equal(call_cnt, 0);
    dialer_free(dialer);
}

static void punching_backs_off_where_it_fails(void **state)
{
    static const uint8_t absent[32] = {0xff};
    struct dialer *dialer = dialer_new(1u << WAY_QUIC);
    (void)state;
    open_desks();
    for (unsigned i = 0; i <= PUNCH_PAUSE_DOUBLINGS + 1; i++) {
        assert_null(punch(dialer, absent));
        now_ms += ((uint64_t)PUNCH_PAUSE_MS << (i < PUNCH_PAUSE_DOUBLINGS ? i : PUNCH_PAUSE_DOUBLINGS)) - 1;
        assert_null(punch(dialer, absent));
        assert_int_equal(call_cnt, i + 1);
        now_ms++;
    }
    dialer_free(dialer);
}

static void the_oldest_visit_of_an_address_makes_room(void **state)
{
    struct connection *all[PUNCH_HOST_VISITS + 1];
    uint8_t byte;
    (void)state;
    open_desks();
    for (unsigned i = 0; i <= PUNCH_HOST_VISITS; i++) {
        all[i] = begin(&relay.address, CONNECTION_PUNCH);
        UNTIL(connection_open(all[i]) == CONNECTION_OPEN && quic_counters(relay.identity).accepted == i + 1);
    }
    UNTIL(connection_read(all[0], &byte, 1) < 0);
    assert_int_equal(connection_read(all[PUNCH_HOST_VISITS], &byte, 1), 0);
    for (unsigned i = 0; i <= PUNCH_HOST_VISITS; i++) connection_close(all[i]);
}

static void a_public_relay_cannot_name_a_private_address(void **state)
{
    static const char *const refused[] = {"192.168.1.1:80", "127.0.0.1:80", "224.0.0.251:5353", "169.254.0.1:80", "198.51.100.1:0"};
    struct ip_port public, named;
    (void)state;
    assert_true(ip_parse("203.0.113.1:1", 0, &public) && punch_may_name(&public, &public));
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) assert_true(ip_parse(refused[i], 0, &named) && !punch_may_name(&public, &named));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(both_ends_prove_their_certificates_and_either_speaks_first),
        TEST(replies_leave_from_the_address_that_was_dialled),
        TEST(failures_name_their_cause),
        TEST(the_last_bytes_arrive_and_the_thread_ends_with_the_last_connection),
        TEST(an_end_that_does_not_read_stops_the_writer),
        TEST(a_retry_is_demanded_above_64_open_handshakes),
        TEST(handshakes_beyond_the_burst_wait_for_their_turn),
        TEST(stray_packets_get_shorter_answers),
        TEST(loss_is_repaired_and_a_restart_is_noticed),
        TEST(a_new_port_is_followed_and_a_new_address_is_not),
        TEST(a_forked_child_leaves_the_parent_alone),
        TEST(a_relay_introduces_the_two_by_their_proved_addresses),
        TEST(another_key_at_the_address_of_the_relay_is_asked_nothing),
        TEST(punching_backs_off_where_it_fails),
        TEST(the_oldest_visit_of_an_address_makes_room),
        TEST(a_public_relay_cannot_name_a_private_address),
    };
    if (!quic_is_built()) {
        puts("[  SKIPPED ] test_quic: this build has no QUIC");
        return 0;
    }
    if (dsdn_sign_self_test(NULL) || uv_loop_init(&loop)) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return uv_loop_close(&loop) || failed;
}

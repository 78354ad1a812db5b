/* Circuits on real sockets (net/link/relay.h): a relay, two nodes and their callers in one loop. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "net/link/circuit.h"
#include "net/link/dial.h"
#include "net/link/relay.h"

#include <errno.h>
#include <unistd.h>

enum { NODES = 2, ENDS = 80, PATIENCE_MS = 60000 };

static uv_loop_t loop;
static struct listener *relay_port;
static struct relay *relay;
static struct identity *caller;
static struct dialer *dialer;
static struct node {
    struct identity *identity;
    struct relay_answers answers;
} nodes[NODES];
static struct connection *ends[2][ENDS]; /* the callers' and the nodes' */
static uint32_t end_cnt[2], rings;
static uint8_t last_token[32], block[1 << 16];
static struct ip_port from; /* what the relay takes for the address of the next connections */
static bool known;

static const uint8_t *key_of(int node)
{
    return identity_key(nodes[node].identity)->public_key;
}

static bool call(void *self, const uint8_t key[32], const uint8_t token[32], const struct ip_port *address)
{
    const struct ip_port at = listener_address(relay_port);
    (void)self;
    rings++;
    memcpy(last_token, token, 32);
    for (int i = 0; i < NODES; i++) {
        if (memcmp(key, key_of(i), 32) != 0) continue;
        relay_answer(&nodes[i].answers, key, &at, token, &at);
        return ip_equal(address, &from);
    }
    return key[0] == 0xff; /* a node that never answers */
}

static bool is_known(void *self, const struct ip_port *address)
{
    (void)self, (void)address;
    return known;
}

static void take_circuit(void *self, int fd, const struct ip_port *loopback)
{
    (void)self, (void)loopback;
    relay_accept(relay, fd, &from);
}

static void take(void *self, struct connection *c)
{
    (void)self;
    ends[1][end_cnt[1]++] = c;
}

static void turn(uint64_t begun_ms)
{
    assert_true(clock_ticks() - begun_ms < PATIENCE_MS);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    (void)usleep(200);
}

static int open_all(void **mbit)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    relay = relay_new(&(struct relay_options){.loop = &loop, .mbit = *(uint32_t *)*mbit, .call = call, .is_known = is_known});
    assert_int_equal(listener_open(&(struct listener_options){.loop = &loop, .address = "127.0.0.1:0"}, &relay_port, NULL), 0);
    listener_handle_circuits(relay_port, take_circuit, NULL);
    for (struct node *n = nodes; n < nodes + NODES; n++) {
        assert_int_equal(identity_new(NULL, IDENTITY_NO_EXPIRY, &n->identity, NULL), 0);
        const struct listener_options options = {.loop = &loop, .address = "127.0.0.1:0", .identity = n->identity};
        n->answers = (struct relay_answers){.loop = &loop};
        assert_int_equal(listener_open(&options, &n->answers.listener, NULL), 0);
        listener_handle(n->answers.listener, CONNECTION_RPC, take, NULL);
    }
    dialer = dialer_new(1 << WAY_RELAY);
    end_cnt[0] = end_cnt[1] = rings = 0;
    known = false;
    assert_true(ip_parse("11.1.0.1:4000", 0, &from));
    return identity_new(NULL, IDENTITY_NO_EXPIRY, &caller, NULL);
}

static int close_all(void **unused)
{
    (void)unused;
    for (int side = 0; side < 2; side++)
        for (uint32_t i = 0; i < end_cnt[side]; i++) connection_close(ends[side][i]);
    for (struct node *n = nodes; n < nodes + NODES; n++) {
        relay_answers_close(&n->answers);
        listener_close(n->answers.listener);
        identity_free(n->identity);
    }
    listener_close(relay_port);
    relay_free(relay);
    dialer_free(dialer);
    identity_free(caller);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

/* Returns "", or why it failed. */
static const char *connect_to(const uint8_t key[32])
{
    struct dial_options options = {.protocol = CONNECTION_RPC, .identity = caller};
    const struct ip_port at = listener_address(relay_port);
    enum connection_state state;
    uint64_t begun_ms = clock_ticks();
    memcpy(options.key, key, 32);
    struct dial *d = dial_new(dialer, &options);
    dial_add_relay(d, (const uint8_t[32]){1}, &at);
    while ((state = dial_advance(d, &ends[0][end_cnt[0]])) == CONNECTION_WANTS_READ) turn(begun_ms);
    const char *why = state == CONNECTION_OPEN ? "" : dial_failure(d);
    dial_free(d);
    end_cnt[0] += state == CONNECTION_OPEN;
    while (end_cnt[1] < end_cnt[0]) turn(begun_ms);
    return why;
}

static int send_opening(enum circuit_side side, const uint8_t name[32], const void *rest, size_t len)
{
    struct sockaddr_storage to;
    const struct ip_port at = listener_address(relay_port);
    socklen_t to_len = ip_to_socket(&at, &to);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    circuit_head(side, name, block);
    memcpy(block + CIRCUIT_HEAD_LEN, rest, len);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, to_len), 0);
    assert_int_equal(send(fd, block, CIRCUIT_HEAD_LEN + len, 0), CIRCUIT_HEAD_LEN + len);
    return fd;
}

/* Returns what arrives first, in `block`; 0: the end. */
static size_t receive(int fd)
{
    ssize_t len;
    for (uint64_t begun_ms = clock_ticks(); (len = recv(fd, block, sizeof block, MSG_DONTWAIT)) < 0 && errno == EAGAIN;) turn(begun_ms);
    return len < 0 ? 0 : (size_t)len;
}

/* The smallest ClientHello that the relay reads, with one protocol of six letters. */
static int call_with(const uint8_t key[32], const char *protocol)
{
    uint8_t hello[62] = {22, 3, 1, 0, 57, 1, 0, 0, 53, [47] = 0, 13, 0, 16, 0, 9, 0, 7, 6};
    memcpy(hello + 56, protocol, 6);
    return send_opening(CIRCUIT_CALL, key, hello, sizeof hello);
}

static void assert_foreign(int fd)
{
    assert_true(receive(fd) == 2 && block[0] == CIRCUIT_MARK && block[1] == CIRCUIT_FOREIGN);
    (void)close(fd);
}

static void carries_every_byte_between_the_two_keys(void **unused)
{
    enum { TOTAL = 8 << 20, PERIOD = 251 };
    static uint8_t pattern[sizeof block + PERIOD];
    (void)unused;
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % PERIOD);
    assert_string_equal(connect_to(key_of(0)), "");
    assert_memory_equal(connection_remote(ends[0][0])->key, key_of(0), 32);
    assert_memory_equal(connection_remote(ends[1][0])->key, identity_key(caller)->public_key, 32);
    assert_true(connection_remote(ends[0][0])->way == WAY_RELAY && connection_remote(ends[1][0])->way == WAY_RELAY);
    uint64_t begun_ms = clock_ticks();
    for (size_t sent = 0, received = 0; received < TOTAL; turn(begun_ms)) {
        ssize_t len = 0;
        for (; sent < TOTAL; sent += (size_t)len) {
            len = connection_write(ends[1][0], pattern + sent % PERIOD, TOTAL - sent < sizeof block ? TOTAL - sent : sizeof block);
            assert_true(len >= 0);
            if (!len) break;
        }
        len = connection_read(ends[0][0], block, sizeof block);
        assert_true(len >= 0 && memcmp(block, pattern + received % PERIOD, (size_t)len) == 0);
        received += (size_t)len;
    }
    connection_close(ends[1][--end_cnt[1]]);
    while (connection_read(ends[0][0], block, sizeof block) == 0) turn(begun_ms);
    connection_close(ends[0][--end_cnt[0]]);
    while (relay_counters(relay)->open) turn(begun_ms);
}

static void says_why_there_is_no_circuit(void **unused)
{
    (void)unused;
    assert_string_equal(connect_to((const uint8_t[32]){5}), "the node has no reservation at this relay");
    for (int i = 0; i < RELAY_STRANGER_CIRCUITS; i++) assert_string_equal(connect_to(key_of(i % NODES)), "");
    assert_string_equal(connect_to(key_of(0)), "the relay has no free circuit");
    known = true;
    assert_string_equal(connect_to(key_of(0)), "");
}

static void strangers_cannot_lock_a_node(void **unused)
{
    (void)unused;
    for (int i = 0; i < RELAY_NODE_CIRCUITS; i++, from.ip[15]++) assert_string_equal(connect_to(key_of(0)), "");
    assert_string_equal(connect_to(key_of(0)), "");
    assert_int_equal(relay_counters(relay)->open, RELAY_NODE_CIRCUITS);
    for (uint64_t begun_ms = clock_ticks(); connection_read(ends[0][0], block, sizeof block) == 0;) turn(begun_ms);
}

static void strangers_leave_a_node_room_for_known_callers(void **unused)
{
    const uint8_t absent_node[32] = {5};
    uint64_t begun_ms = clock_ticks();
    (void)unused;
    for (int i = 0; i < 2 * RELAY_RING_RATE; i++, from.ip[15]++) {
        int fd = call_with(absent_node, "dsdn/1");
        assert_true(receive(fd) == 2 && close(fd) == 0);
    }
    uint32_t of_strangers = rings;
    assert_in_range(of_strangers, RELAY_RING_RATE, RELAY_RING_RATE + 1 + (clock_ticks() - begun_ms) * RELAY_RING_RATE / 1000);
    known = true;
    assert_string_equal(connect_to(absent_node), "the node has no reservation at this relay");
    assert_int_equal(rings, of_strangers + 1);
}

static void carries_nothing_foreign(void **unused)
{
    static const char http[] = "GET / HTTP/1.1\r\n\r\n";
    const uint8_t silent_node[32] = {0xff};
    (void)unused;
    assert_foreign(send_opening(CIRCUIT_CALL, key_of(0), http, sizeof http));
    assert_foreign(call_with(key_of(0), "spdy/3"));
    assert_int_equal(rings, 0);

    int a = call_with(silent_node, "dsdn/1");
    for (uint64_t begun_ms = clock_ticks(); !rings;) turn(begun_ms);
    int guess = send_opening(CIRCUIT_ANSWER, silent_node, "", 0);
    assert_int_equal(receive(guess), 0);
    int b = send_opening(CIRCUIT_ANSWER, last_token, "", 0);
    assert_int_equal(receive(b), 62);
    assert_int_equal(send(b, http, sizeof http, 0), sizeof http);
    assert_int_equal(receive(a), 0);
    assert_true(close(a) == 0 && close(b) == 0 && close(guess) == 0);
}

/* One node has three busy circuits, and the other has one. */
static void shares_its_rate_between_nodes(void **unused)
{
    enum { BYTES_PER_MS = 4 * 125, BURST = 250 * BYTES_PER_MS };
    uint64_t received[NODES] = {0};
    (void)unused;
    for (int i = 0; i < 4; i++) assert_string_equal(connect_to(key_of(i == 3)), "");
    uint64_t begun_ms = clock_ticks();
    for (; received[0] + received[1] < 6 * BURST; turn(begun_ms))
        for (int i = 0; i < 4; i++) {
            assert_true(connection_write(ends[1][i], block, sizeof block) >= 0);
            for (ssize_t len; (len = connection_read(ends[0][i], block, sizeof block)) > 0;) received[i == 3] += (uint64_t)len;
        }
    assert_true(received[0] + received[1] <= (clock_ticks() - begun_ms + 20) * BYTES_PER_MS + BURST);
    assert_in_range(100 * received[1] / (received[0] + received[1]), 40, 60);
}

#define AT(mbit, test) cmocka_unit_test_prestate_setup_teardown(test, open_all, close_all, &(uint32_t){mbit})

int main(void)
{
    const struct CMUnitTest tests[] = {AT(100000, carries_every_byte_between_the_two_keys), AT(20, says_why_there_is_no_circuit),
                                       AT(20, strangers_cannot_lock_a_node), AT(20, strangers_leave_a_node_room_for_known_callers),
                                       AT(20, carries_nothing_foreign), AT(4, shares_its_rate_between_nodes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=swarm_options --wrap=swarm_count --wrap=dial_fd --wrap=connection_fd
   --wrap=connection_remote --wrap=connection_failure --wrap=uv_poll_start --wrap=dial_new
   --wrap=dial_free --wrap=dial_add_address --wrap=dial_add_relay --wrap=routes_add_relays
   --wrap=dial_advance --wrap=dial_result --wrap=dial_explain --wrap=connection_close
   --wrap=connection_read --wrap=connection_write --wrap=swarm_accept --wrap=guests_accept
   --wrap=swarm_connected --wrap=swarm_relayed --wrap=swarm_closed --wrap=swarm_input
   --wrap=swarm_output --wrap=clock_ticks --wrap=clock_time */
/* One link of the swarm's transport, between a scripted swarm and a scripted dial and connection. */
#include "tests/support/host_says.h"

#include "adapters/p2p/guests.h"
#include "services/host/p2p/pipes.h"
#include "services/host/p2p/routes.h"

#include <sys/eventfd.h>

enum { OWN = 1, OTHER };

static struct p2p p2p;
static struct swarm_transport transport;
static struct swarm_peer peer;
static const struct swarm_options own = {.key = {OWN}};
static int descriptor;
static char notes[256];
static struct {
    void *link;
    struct dial_options dial;
    struct connection_remote remote;
    enum connection_state state;
    uv_poll_t *poll;
    uv_poll_cb ready;
    int events;
    unsigned links, routes, inputs;
    ssize_t incoming, room; /* negative: the call fails */
    const char *output;
    bool refuses, repeats;
} mock;

static void note(const char *text)
{
    size_t len = strlen(notes);
    (void)snprintf(notes + len, sizeof notes - len, "%s;", text);
}

#define assert_notes(text) (assert_string_equal(notes, text), notes[0] = 0)

#define RETURNS(type, name, parameter, value)                                                                \
    INSTEAD(type, name, (parameter))                                                                         \
    {                                                                                                        \
        (void)self;                                                                                          \
        return value;                                                                                        \
    }

RETURNS(const struct swarm_options *, swarm_options, const struct swarm *self, &own)
RETURNS(uint32_t, swarm_count, const struct swarm *self, mock.links)
RETURNS(int, dial_fd, const struct dial *self, descriptor)
RETURNS(int, connection_fd, const struct connection *self, descriptor)
RETURNS(const struct connection_remote *, connection_remote, const struct connection *self, &mock.remote)
RETURNS(const char *, connection_failure, const struct connection *self, "reset")

INSTEAD(int, uv_poll_start, (uv_poll_t * poll, int events, uv_poll_cb ready))
{
    mock.poll = poll, mock.events = events, mock.ready = ready;
    return 0;
}

INSTEAD(struct dial *, dial_new, (struct dialer * dialer, const struct dial_options *options))
{
    (void)dialer;
    mock.dial = *options;
    return mock.refuses ? NULL : (void *)&mock;
}

INSTEAD(void, dial_free, (struct dial * d))
{
    if (d) note("free");
}

INSTEAD(void, dial_add_address, (struct dial * d, const struct ip_port *address, uint32_t interface))
{
    (void)d, (void)address, (void)interface;
    note("address");
}

INSTEAD(void, dial_add_relay, (struct dial * d, const uint8_t relay[32], const struct ip_port *address))
{
    (void)d, (void)relay, (void)address;
    note("as relay");
}

INSTEAD(void, routes_add_relays, (struct p2p * p, const uint8_t key[32], struct dial *d))
{
    (void)p, (void)key, (void)d;
    note("relays");
}

INSTEAD(enum connection_state, dial_advance, (struct dial * d, struct connection **connection))
{
    note("advance");
    if (mock.state == CONNECTION_OPEN) *connection = (void *)d;
    return mock.state;
}

INSTEAD(const struct dial_result *, dial_result, (const struct dial *d, uint32_t index))
{
    static const struct dial_result result;
    return (void)d, index < mock.routes ? &result : NULL;
}

INSTEAD(const char *, dial_explain, (const struct dial *d, char *out, size_t cap))
{
    (void)d, (void)snprintf(out, cap, "refused");
    return out;
}

INSTEAD(void, connection_close, (struct connection * c))
{
    if (c) note("close");
}

INSTEAD(ssize_t, connection_read, (struct connection * c, uint8_t *bytes, size_t cap))
{
    (void)c, (void)cap;
    *bytes = 0;
    return mock.incoming > 0 ? mock.incoming--, 1 : mock.incoming;
}

INSTEAD(ssize_t, connection_write, (struct connection * c, const uint8_t *bytes, size_t len))
{
    ssize_t taken = mock.room < (ssize_t)len ? mock.room : (ssize_t)len;
    char text[16] = "";
    (void)c;
    if (taken <= 0) return taken;
    note(memcpy(text, bytes, (size_t)taken));
    mock.room -= taken;
    return taken;
}

INSTEAD(struct swarm_peer *, swarm_accept,
        (struct swarm * s, void *link, const uint8_t key[32], const struct ip_port *from))
{
    (void)s, (void)key, (void)from;
    mock.link = mock.refuses ? NULL : link;
    return mock.link ? &peer : NULL;
}

INSTEAD(struct swarm_peer *, guests_accept, (struct guests * g, void *link, const struct ip_port *from))
{
    (void)g, (void)from;
    note("guest");
    mock.link = link;
    return &peer;
}

INSTEAD(void, swarm_connected, (struct swarm_peer * p, const uint8_t key[32]))
{
    assert_true(p == &peer && key == mock.remote.key);
    note("connected");
}

INSTEAD(void, swarm_relayed, (struct swarm_peer * p))
{
    (void)p;
    note("relayed");
}

INSTEAD(void, swarm_closed, (struct swarm_peer * p, const char *why))
{
    (void)p;
    note(why);
}

INSTEAD(void, swarm_input, (struct swarm_peer * p, struct dsdn_view bytes))
{
    assert_true(p == &peer && bytes.len == 1);
    mock.inputs++;
}

INSTEAD(size_t, swarm_output, (struct swarm_peer * p, uint8_t *out, size_t cap))
{
    int len = snprintf((char *)out, cap, "%s", mock.output);
    (void)p;
    if (!mock.repeats) mock.output = "";
    return (size_t)len;
}

static void reset(void)
{
    if (mock.link) transport.close(&p2p, mock.link);
    memset(&mock, 0, sizeof mock);
    peer = (struct swarm_peer){.key = {OTHER}};
    notes[0] = 0;
}

static int begin(void **unused)
{
    (void)unused;
    reset();
    descriptor = eventfd(0, EFD_CLOEXEC);
    p2p.pipes = pipes_new();
    transport = pipes_transport(&p2p);
    return uv_loop_init(&p2p.loop);
}

static int end(void **unused)
{
    (void)unused;
    reset();
    (void)uv_run(&p2p.loop, UV_RUN_NOWAIT);
    pipes_free(p2p.pipes);
    close(descriptor);
    return uv_loop_close(&p2p.loop);
}

static void start_dial(enum connection_state state)
{
    const char *why = NULL;
    mock.state = state;
    mock.link = transport.dial(&p2p, &peer, &why);
    assert_true(mock.refuses ? why && !mock.link : mock.link != NULL);
}

static bool move_after(uint64_t ms)
{
    ticks_ms += ms;
    return pipes_move(p2p.pipes);
}

static void only_a_first_lasting_link_turns_to_relays(void **unused)
{
    static const struct {
        uint8_t key;
        bool is_probe, is_short;
        unsigned links, ways;
        const char *first, *later;
    } cases[] = {{OTHER, false, false, 0, 0, "address;advance;", "relays;advance;"},
                 {OWN, false, false, 1, 0, "address;advance;", ""},
                 {OTHER, false, true, 0, 0, "address;advance;", ""},
                 {OTHER, true, false, 0, 1 << WAY_TCP | 1 << WAY_WEBSOCKET, "address;advance;", ""},
                 {OWN, true, false, 0, 1 << WAY_RELAY, "as relay;advance;", ""}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, reset()) {
        peer = (struct swarm_peer){
            .key = {cases[i].key}, .is_probe = cases[i].is_probe, .is_short = cases[i].is_short};
        mock.links = cases[i].links;
        start_dial(CONNECTION_WANTS_READ);
        assert_true(mock.dial.ways == cases[i].ways && mock.dial.key[0] == cases[i].key);
        assert_false(move_after(0) || move_after(1499));
        assert_notes(cases[i].first);
        move_after(1);
        assert_notes(cases[i].later);
        move_after(1500);
        assert_true(!*notes && mock.events == UV_READABLE && !pipes_remote(p2p.pipes, &peer));
    }
}

static void a_dial_that_fails_tries_relays_and_says_why(void **unused)
{
    (void)unused;
    start_dial(CONNECTION_FAILED);
    mock.routes = 1;
    assert_null(transport.explain(&p2p, mock.link));
    mock.routes = 2;
    assert_string_equal(transport.explain(&p2p, mock.link), "refused");
    assert_false(move_after(0) || move_after(0));
    assert_notes("address;advance;relays;advance;free;refused;");
    assert_null(transport.explain(&p2p, mock.link));
    reset();
    mock.refuses = true;
    start_dial(CONNECTION_FAILED);
}

static void a_relay_must_lead_to_the_key(void **unused)
{
    (void)unused;
    for (int relayed = 0; relayed < 2; relayed++, reset()) {
        start_dial(CONNECTION_OPEN);
        mock.remote.way = relayed ? WAY_RELAY : WAY_TCP;
        assert_int_equal(mock.dial.check(mock.dial.self, NULL) != NULL, relayed);
        mock.remote.key[0] = OTHER;
        assert_null(mock.dial.check(mock.dial.self, NULL));
        mock.incoming = 1;
        move_after(0);
        assert_notes(relayed ? "address;advance;free;relayed;connected;" : "address;advance;free;connected;");
        assert_true(mock.inputs == 1 && pipes_remote(p2p.pipes, &peer) && !pipes_remote(p2p.pipes, NULL));
    }
}

static void a_caller_is_accepted_unless_it_is_the_own_relay_test(void **unused)
{
    static const struct {
        enum connection_way way;
        uint8_t key;
        bool refused, guest;
        const char *notes;
    } cases[] = {{WAY_TCP, OWN, false, false, ""},
                 {WAY_RELAY, OWN, false, false, "close;"},
                 {WAY_RELAY, OTHER, false, false, "relayed;"},
                 {WAY_RELAY, OTHER, true, false, "close;"},
                 {WAY_WEBSOCKET, 0, false, true, "guest;"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, reset()) {
        mock.remote = (struct connection_remote){.way = cases[i].way, .key = {cases[i].key}};
        mock.refuses = cases[i].refused;
        (cases[i].guest ? pipes_accept_guest : pipes_accept)(&p2p, (void *)&mock);
        assert_notes(cases[i].notes);
    }
}

static void a_link_gets_16_reads_in_a_turn(void **unused)
{
    (void)unused;
    pipes_accept(&p2p, (void *)&mock);
    mock.incoming = 17;
    assert_true(move_after(0) && mock.inputs == 16);
    assert_true(!move_after(0) && mock.inputs == 17);
    mock.incoming = 1;
    assert_true(!move_after(0) && mock.inputs == 17);
    mock.events = 0; /* libuv stops watching after an error */
    mock.ready(mock.poll, UV_EBADF, 0);
    assert_true(!move_after(0) && mock.inputs == 18 && mock.events == UV_READABLE);
}

static bool send_text(const char *text, ssize_t room)
{
    mock.output = text;
    mock.room = room;
    transport.flush(&p2p, mock.link);
    return move_after(0);
}

static void the_rest_of_a_short_write_goes_first(void **unused)
{
    (void)unused;
    pipes_accept(&p2p, (void *)&mock);
    assert_false(send_text("abcdef", 2) || send_text("gh", 1));
    assert_notes("ab;");
    assert_int_equal(mock.events, UV_READABLE | UV_WRITABLE);
    for (int i = 0; i < 2; i++, mock.room = 9) {
        mock.ready(mock.poll, 0, UV_WRITABLE);
        assert_false(move_after(0));
    }
    assert_notes("c;def;gh;");
    assert_int_equal(mock.events, UV_READABLE);
}

static void a_failed_write_is_reported_by_the_next_read(void **unused)
{
    (void)unused;
    pipes_accept(&p2p, (void *)&mock);
    assert_true(send_text("a", -1));
    assert_notes("");
    mock.incoming = -1;
    assert_false(send_text("b", 1) || move_after(0));
    assert_notes("reset;");
    assert_int_equal(mock.events, 0);
}

static void a_link_gets_16_writes_in_a_turn(void **unused)
{
    (void)unused;
    pipes_accept(&p2p, (void *)&mock);
    mock.repeats = true;
    assert_true(send_text("a", 17) && mock.room == 1);
    assert_true(!move_after(0) && mock.room == 0);
}

static void a_failed_probe_tries_no_relay(void **unused)
{
    (void)unused;
    peer.is_probe = true;
    start_dial(CONNECTION_FAILED);
    assert_false(move_after(0));
    assert_notes("address;advance;free;refused;");
}

static void a_connection_that_cannot_be_watched_is_given_up(void **unused)
{
    int valid = descriptor;
    (void)unused;
    start_dial(CONNECTION_OPEN);
    descriptor = open("/", O_RDONLY | O_CLOEXEC); /* epoll refuses a directory */
    assert_false(move_after(0));
    assert_notes("address;advance;free;out of memory;");
    pipes_accept(&p2p, (void *)&mock);
    assert_notes("close;");
    close(valid);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(only_a_first_lasting_link_turns_to_relays),
        TEST(a_dial_that_fails_tries_relays_and_says_why),
        TEST(a_relay_must_lead_to_the_key),
        TEST(a_caller_is_accepted_unless_it_is_the_own_relay_test),
        TEST(a_link_gets_16_reads_in_a_turn),
        TEST(the_rest_of_a_short_write_goes_first),
        TEST(a_failed_write_is_reported_by_the_next_read),
        TEST(a_link_gets_16_writes_in_a_turn),
        TEST(a_failed_probe_tries_no_relay),
        TEST(a_connection_that_cannot_be_watched_is_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

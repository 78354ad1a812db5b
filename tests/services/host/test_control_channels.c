/* link: --wrap=clock_ticks --wrap=clock_time --wrap=channel_listen --wrap=channel_is_connected
   --wrap=channel_receive --wrap=feed_next --wrap=channel_close --wrap=channel_check --wrap=channel_send
   --wrap=feed_write --wrap=reply_from_host --wrap=soft_listen */
/* When a daemon opens its control channels, and how much it serves in one tick. */
#include "tests/services/stubs.h"

#include "adapters/p2p/soft.h"
#include "net/channel/channel.h"
#include "services/host/control/control.h"
#include "services/host/control/feed.h"
#include "services/host/control/reply.h"
#include "services/host/host.h"

static struct host h;
static struct host_options options;
static struct path dir;
static uint64_t next_message;
static size_t opened;
static struct channel {
    bool connected, closed;
    unsigned sent, checks;
} channels[3];

STUB(int, channel_listen, (enum channel_kind kind, const char *url, struct channel **c, ERROR),
     called("%s %s", kind == CHANNEL_REPLY ? "reply" : "publish", strrchr(url, '/')),
     call_fails("listen", why) ? why->code : (*c = &channels[opened++], DSDN_OK))
STUB_VOID(channel_close, (struct channel * c), if (c) c->closed = true)
STUB_VOID(channel_check, (struct channel * c), c->checks++)
STUB(bool, channel_is_connected, (const struct channel *c), c->connected)
STUB_VOID(channel_send, (struct channel * c, const void *bytes, size_t len), c->sent++)
STUB(bool, channel_receive, (struct channel * c, uint32_t ms, struct dsdn_text *out), c->sent < 6)
STUB(uint64_t, feed_next, (const struct feed *f), next_message)
STUB_VOID(feed_write, (const struct feed *f, uint64_t number, struct dsdn_text *t), called("%d", (int)number))
STEP_VOID(reply_from_host, struct host *host, struct dsdn_view request, struct dsdn_text *reply)
STEP_VOID(soft_listen, struct soft *s, const struct soft_listener *listener)

static int set_up(void **unused)
{
    reset_stubs();
    memset(channels, 0, sizeof channels);
    dir = scratch_make();
    options = (struct host_options){.data = dir.text};
    h.options = &options, h.lines = *noted_lines(), h.p2p = NULL;
    opened = 0, next_message = 1;
    return 0;
}

static int tear_down(void **unused)
{
    control_sockets.close(&h);
    while (opened) assert_true(channels[--opened].closed);
    scratch_remove(&dir);
    return 0;
}

static void tick_after(uint64_t ms)
{
    *calls = 0;
    ticks_ms += ms;
    control_sockets.tick(&h);
}

static void the_public_feed_is_tcp_or_websocket(void **unused)
{
    static const struct {
        const char *url;
        int code;
    } cases[] = {{"tcp://a", DSDN_E_IO},
                 {"tcp://a", 0},
                 {"ws://a", 0},
                 {"ipc://a", DSDN_E_USAGE},
                 {"wss://a", DSDN_E_USAGE}};
    static struct p2p p2p;
    fail_call(1, DSDN_E_IO);
    h.p2p = &p2p;
    for (size_t i = 0; i < COUNT(cases); i++) {
        options.feed = cases[i].url;
        assert_int_equal(control_sockets.open(&h, NULL), cases[i].code);
        control_sockets.close(&h);
        assert_calls(cases[i].code == DSDN_E_USAGE ? "" : "publish /a");
    }
    p2p.soft = (void *)&h;
    control_sockets.close(&h);
    assert_calls("soft_listen");
}

static void sockets_are_tried_every_second_with_one_warning(void **unused)
{
    struct path absent = sub(&dir, "absent");
    const char *const places[] = {NULL, absent.text, "/dev/null", dir.text};
    assert_int_equal(control_sockets.open(&h, NULL), 0);
    fail_call(2, DSDN_E_IO);
    for (size_t i = 0; i < COUNT(places); i++) {
        options.data = places[i];
        tick_after(1000);
        assert_int_equal(count_in(said, "cannot reach"), i >= 2);
        assert_calls(i == 3 ? "reply /control.sock publish /feed.sock" : "");
    }
    tick_after(999);
    assert_calls("");
    tick_after(1);
    assert_calls("publish /feed.sock");
    assert_int_equal(channels[0].checks, 1);
}

static void a_tick_serves_256_messages_and_4_requests(void **unused)
{
    options.feed = "ws://a";
    assert_int_equal(control_sockets.open(&h, NULL), 0);
    channels[0].connected = true;
    next_message = 3;
    tick_after(0);
    assert_has(calls, "sock 1 2");
    channels[1].connected = channels[2].connected = true;
    next_message = 260;
    tick_after(0);
    assert_memory_equal(calls, "4 5 6", 5);
    assert_true(channels[0].sent == 258 && channels[1].sent == 4 && channels[2].sent == 256);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_public_feed_is_tcp_or_websocket),
        TEST(sockets_are_tried_every_second_with_one_warning),
        TEST(a_tick_serves_256_messages_and_4_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

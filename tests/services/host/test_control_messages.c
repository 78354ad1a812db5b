/* link: --wrap=clock_ticks --wrap=clock_time --wrap=channel_dial --wrap=channel_send --wrap=channel_receive
   --wrap=channel_close --wrap=space_serial --wrap=space_status --wrap=seal_status --wrap=space_find --wrap=space_reached
   --wrap=space_upkeep --wrap=space_upkeep_cancel --wrap=bucket_release dsdn_remote */
/* Both ends of the control socket, joined in memory: the feed's reader, and the requests about a space. */
#include "products/storage/buckets/seal.h"
#include "tests/support/host_says.h"

#include "net/channel/channel.h"
#include "services/host/control/client.h"
#include "services/host/control/feed.h"
#include "services/host/control/reply.h"
#include "products/storage/remote/space_requests.h"
#include "services/host/host.h"

static struct host host;
static char handles[CHANNEL_SUBSCRIBE + 1]; /* their addresses stand for opaque objects */

static struct {
    char request[CHANNEL_REQUEST_MAX];
    int dial_code, unanswered, sent;
    /* What happens at each wait for the feed.  A digit: that message arrives; +: one is added, but does not
     * arrive; r: the daemon restarts; s: it is silent. */
    const char *script;
    uint64_t left, serial;
    int code, cancels, held;
    enum upkeep_mode mode;
    bool starting;
} mock;

static const struct upkeep_report report = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17};

INSTEAD(int, channel_dial,
        (enum channel_kind kind, const char *url, struct channel **c, struct dsdn_error *why))
{
    (void)why;
    assert_has(url, "/%s.sock", kind == CHANNEL_REQUEST ? "control" : "feed");
    *c = (void *)&handles[kind];
    return mock.dial_code;
}

INSTEAD(void, channel_close, (struct channel *c))
{
    (void)c;
}

INSTEAD(void, channel_send, (struct channel *c, const void *bytes, size_t len))
{
    (void)c;
    mock.sent++;
    (void)snprintf(mock.request, sizeof mock.request, "%.*s", (int)len, (const char *)bytes);
}

static bool play_script(struct dsdn_text *out)
{
    char step = *mock.script++;
    assert_true(step);
    mock.unanswered = step == 's';
    if (step == '+') feed_add_switch(host.feed);
    if (step == 'r') {
        feed_free(host.feed);
        host.feed = feed_new(1);
        step = '1';
    }
    if (step < '1' || step > '9') return false;
    while (feed_next(host.feed) <= (uint64_t)(step - '0')) feed_add_switch(host.feed);
    feed_write(host.feed, (uint64_t)(step - '0'), out);
    return true;
}

INSTEAD(bool, channel_receive, (struct channel *c, uint32_t wait_ms, struct dsdn_text *out))
{
    if ((void *)c == &handles[CHANNEL_SUBSCRIBE]) return play_script(out);
    if (mock.unanswered) {
        mock.unanswered--;
        ticks_ms += wait_ms;
        return false;
    }
    reply_from_host(&host, (struct dsdn_view){(const uint8_t *)mock.request, strlen(mock.request)}, out);
    return true;
}

INSTEAD(uint64_t, space_serial, (const struct space *s))
{
    (void)s;
    return 50;
}

INSTEAD(void, seal_status, (const struct space *s, struct seal_status *status))
{
    (void)s;
    *status = (struct seal_status){.owed = 0};
}

INSTEAD(void, space_status, (const struct space *s, const struct bucket *bucket, struct space_status *out))
{
    (void)s;
    *out = (struct space_status){.packs = {.unstored_bytes = 13, .stored_bytes = 1000, .fetched_bytes = 200},
                                 .unpublished_cnt = bucket ? 1 : 11,
                                 .unpublished_age_ms = 12,
                                 .commits = 30,
                                 .upkeep_work = 4,
                                 .trouble = {.code = mock.code, .message = "trouble"}};
}

INSTEAD(int, space_find, (struct space *s, const char *name, struct bucket **bucket, struct dsdn_error *why))
{
    (void)s, (void)why;
    if (strcmp(name, "photos") != 0) return DSDN_E_NOT_FOUND;
    *bucket = (void *)handles;
    mock.held++;
    return DSDN_OK;
}

INSTEAD(void, bucket_release, (struct bucket *bucket))
{
    (void)bucket;
    mock.held--;
}

INSTEAD(int, space_reached,
        (struct space *s, struct bucket *bucket, uint64_t serial, enum bucket_level level,
         struct dsdn_error *why))
{
    (void)s;
    assert_true(!bucket && level == BUCKET_LOG);
    mock.serial = serial;
    return mock.code ? dsdn_fail(why, mock.code, "not yet") : DSDN_OK;
}

INSTEAD(int, space_upkeep,
        (struct space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *out,
         struct dsdn_error *why))
{
    (void)s;
    assert_string_equal(name, "photos");
    mock.mode = mode;
    *out = report;
    return dsdn_fail(why, DSDN_E_AGAIN, "busy");
}

INSTEAD(void, space_upkeep_cancel, (struct space *s))
{
    (void)s;
    mock.cancels++;
}

static int on_request(void *self, const struct request *r, struct dsdn_text *t, struct dsdn_error *why)
{
    (void)self;
    return space_requests_answer(mock.starting ? NULL : (void *)handles, (const uint8_t[32]){[31] = 9}, 40, r,
                                 t, why);
}

static int set_up(void **unused)
{
    static const struct service service = {.name = "gateway", .request = on_request};
    (void)unused;
    memset(&mock, 0, sizeof mock);
    host.service = &service;
    host.feed = feed_new(0);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    feed_free(host.feed);
    dsdn_text_free(fresh_text());
    return 0;
}

static void a_request_is_repeated_for_thirty_seconds(void **unused)
{
    (void)unused;
    for (int unanswered = 5; unanswered <= 6; unanswered++) {
        mock.unanswered = unanswered;
        mock.sent = 0;
        assert_int_equal(control_ask(".", "feed", fresh_text(), NULL), unanswered == 5 ? 0 : DSDN_E_AGAIN);
        assert_int_equal(mock.sent, 6);
    }
    mock.dial_code = DSDN_E_AGAIN;
    assert_int_equal(control_ask(".", "feed", fresh_text(), NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(control_ask("/dev/null", "feed", fresh_text(), NULL), DSDN_E_IO);
}

static bool on_message(void *self, const json_t *message)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%d", (int)json_integer_value(json_object_get(message, "number")));
    note_line(self, text, (size_t)len);
    return --mock.left;
}

static void on_notice(void *self, const char *text)
{
    note_line(self, text, strcspn(text, ",;"));
}

static void a_watcher_gets_each_message_once(void **unused)
{
    static const struct {
        uint64_t existing, from, wanted;
        const char *script, *expected; /* NULL: only their number matters */
        int requests;
    } cases[] = {{2, 0, 2, "34", "3\n4\n", 1},
                 {2, 2, 2, "123", "2\n3\n", 1},
                 {3, 1, 2, "", "1\n2\n", 1},
                 {0, 0, 3, "13", "1\n2\n3\n", 2},
                 {0, 0, 1, "+", "1\n", 2},
                 {2, 2, 2, "r", "2\nthe daemon has restarted\n1\n", 3},
                 {0, 0, 2, "ss1s2", "the daemon does not reply\n1\nthe daemon does not reply\n2\n", 4},
                 {4096 + 2, 1, 1, "", "messages 1 to 2 are no longer kept\n3\n", 1},
                 {600, 1, 512, "", NULL, 1},
                 {600, 1, 513, "", NULL, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        tear_down(unused);
        set_up(unused);
        forget_lines();
        while (feed_next(host.feed) <= cases[i].existing) feed_add_switch(host.feed);
        mock.script = cases[i].script;
        mock.left = cases[i].wanted;
        assert_int_equal(
            control_watch(".", &(struct control_watcher){cases[i].from, on_message, on_notice, NULL}, NULL),
            0);
        if (cases[i].expected) assert_string_equal(said, cases[i].expected);
        assert_int_equal(mock.sent, cases[i].requests);
    }
}

static struct space_reply ask(const char *request)
{
    struct space_reply reply;
    assert_int_equal(space_requests_ask(".", request, &reply, NULL), 0);
    assert_true(reply.key[31] == 9 && reply.sequence == 40 && !mock.held);
    return reply;
}

static void a_space_reports_what_is_not_published(void **unused)
{
    static const char *const wrong[] = {"space videos", "space photos x",   "flush x", "flush 1 2",
                                        "purge",        "purge photos now", "stats"};
    struct space_reply r = ask("space");
    (void)unused;
    assert_true(r.serial == 50 && r.unpublished_cnt == 11 && r.unpublished_age_ms == 12 &&
                r.unstored_bytes == 13 && !*r.waits);
    mock.code = DSDN_E_IO;
    r = ask("space photos");
    assert_int_equal(r.unpublished_cnt, 1);
    assert_string_equal(r.waits, "trouble");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(space_requests_ask(".", wrong[i], &r, NULL), DSDN_E_USAGE);
    assert_int_equal(space_requests_ask(".", "feed", &r, NULL), DSDN_E_MALFORMED);
    mock.starting = true;
    assert_int_equal(space_requests_ask(".", "space", &r, NULL), DSDN_E_AGAIN);
}

static void a_flush_has_one_outcome(void **unused)
{
    static const struct {
        const char *request;
        uint64_t serial;
        int code;
        bool flushed, lacks_funds, failed;
    } cases[] = {{"flush", 50, 0, true, false, false},
                 {"flush 49", 49, DSDN_E_EXISTS, true, false, false},
                 {"flush 51", 50, DSDN_E_AGAIN, false, false, false},
                 {"flush", 50, DSDN_E_INCOMPLETE, false, true, false},
                 {"flush", 50, DSDN_E_IO, false, false, true}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.code = cases[i].code;
        struct space_reply r = ask(cases[i].request);
        assert_true(r.serial == cases[i].serial && mock.serial == cases[i].serial);
        assert_true(r.flushed == cases[i].flushed && r.lacks_funds == cases[i].lacks_funds &&
                    r.failed == cases[i].failed);
        assert_string_equal(r.waits, r.flushed ? "" : "not yet");
    }
}

static void only_a_start_cancels_other_upkeep(void **unused)
{
    static const char *const requests[] = {[UPKEEP_COMPACT] = "compact photos",
                                           [UPKEEP_PURGE] = "purge photos start",
                                           [UPKEEP_SWEEP] = "sweep photos"};
    (void)unused;
    for (int mode = 0; mode <= UPKEEP_SWEEP; mode++) {
        mock.cancels = 0;
        struct space_reply r = ask(requests[mode]);
        assert_int_equal(mock.mode, mode);
        assert_int_equal(mock.cancels, mode == UPKEEP_PURGE);
        assert_true(r.upkeep_code == DSDN_E_AGAIN && r.upkeep_work == 1234);
        assert_memory_equal(&r.upkeep, &report, sizeof report);
        assert_string_equal(r.waits, "busy");
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_is_repeated_for_thirty_seconds), TEST(a_watcher_gets_each_message_once),
        TEST(a_space_reports_what_is_not_published), TEST(a_flush_has_one_outcome),
        TEST(only_a_start_cancels_other_upkeep)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

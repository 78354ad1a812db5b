/* The HTTP server: delayed responses, streamed responses and server-sent events. */
#include "tests/support/http_client.h"

#include "net/clock.h"
#include "net/server/event_history.h"

#include <poll.h>

/* Who waits keeps nobody else waiting, and is forgotten when he goes. */
static void late_answers(void **state)
{
    (void)state;
    struct program p = start(0);
    int waiting = dial(p), other = dial(p);
    say_text(waiting, "GET /park HTTP/1.1\r\nHost: x\r\n\r\nGET /count HTTP/1.1\r\nHost: x\r\n\r\n");
    for (;;) { /* until it is there */
        say_text(other, "GET /release HTTP/1.1\r\nHost: x\r\n\r\n");
        struct reply r = hear(other, false);
        assert_int_equal(r.status, 200);
        bool one = strcmp(r.body, "one") == 0;
        free(r.body);
        if (one) break;
    }
    expect(waiting, 200, "released");
    expect(waiting, 200, "1");
    say_text(waiting, "GET /park HTTP/1.1\r\nHost: x\r\n\r\n");
    close(waiting);
    for (bool gone = false; !gone;) {
        say_text(other, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        struct reply r = hear(other, false);
        gone = strcmp(r.body, "2") == 0;
        free(r.body);
        usleep(50000);
    }
    say_text(other, "GET /park HTTP/1.1\r\nHost: x\r\n\r\n"); /* and one that still waits at the end */
    stop(p);
    expect_end(other);
}

static void streams(void **state)
{
    (void)state;
    struct program p = start(0);
    int fd = dial(p);
    for (int known = 0; known < 2; known++) {
        char text[128];
        snprintf(text, sizeof text, "GET /letters?len=1000003%s HTTP/1.1\r\nHost: x\r\n\r\n",
                 known ? "&known=1" : "");
        say_text(fd, text);
        struct reply r = hear(fd, false);
        assert_int_equal(r.status, 200);
        assert_true(r.whole);
        assert_int_equal(r.len, 1000003);
        for (size_t i = 0; i < r.len; i++) assert_int_equal(r.body[i], 'a' + i % 26);
        free(r.body);
    }
    say_text(fd, "GET /letters?len=100&until=40&known=1 HTTP/1.1\r\nHost: x\r\n\r\n");
    struct reply r = hear(fd, false);
    assert_int_equal(r.status, 200);
    assert_false(r.whole);
    assert_memory_equal(r.body, "abcdefghijklmnopqrstuvwxyzabcdefghijklmn", 40);
    free(r.body);
    close(fd);
    /* a client that leaves in the middle */
    fd = dial(p);
    say_text(fd, "GET /letters?len=100000000 HTTP/1.1\r\nHost: x\r\n\r\n");
    char some[100];
    assert_true(take(fd, some, sizeof some));
    close(fd);
    ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    stop(p);
}

/* Everybody who listens hears everything; who does not read is cut off, and keeps nobody else waiting. */
static void events(void **state)
{
    (void)state;
    struct program p = start(0);
    int ears[20];
    char line[256];
    for (int i = 0; i < 20; i++) {
        ears[i] = dial(p);
        say_text(ears[i], "GET /events HTTP/1.1\r\nHost: x\r\n\r\n");
        do assert_true(take_line(ears[i], line, sizeof line));
        while (strcmp(line, ":\n") != 0);
    }
    ask(p, "POST /tell/3?text=hello HTTP/1.1\r\nHost: x\r\n\r\n", 200, NULL);
    for (int i = 0; i < 20; i++) {
        for (int heard = 0; heard < 3;) {
            assert_true(take_line(ears[i], line, sizeof line));
            if (strcmp(line, "data: hello\n") == 0) heard++;
        }
        if (i) close(ears[i]);
    }
    for (int i = 0; i < 200; i++) /* more than the sockets between hold */
        ask(p, "POST /tell/5000?text=0123456789012345678901234567 HTTP/1.1\r\nHost: x\r\n\r\n", 200, NULL);
    uint64_t got = 0;
    for (ssize_t n; (n = recv(ears[0], line, sizeof line, 0)) > 0;) got += (uint64_t)n;
    assert_true(got < 200 * 5000 * 28);
    close(ears[0]);
    stop(p);
}

/* Four clients ask for 4 MiB each.  Only a lower bound on the time is checked, so a slow machine passes. */
static void resuming_clients_share_a_rate(void **state)
{
    enum { CLIENTS = 4, EVENT = 4096, HISTORY = 4 << 20 };
    static char text[EVENT], piece[1 << 16];
    char path[] = "/tmp/dsdn-events-XXXXXX", request[128];
    struct pollfd ears[CLIENTS];
    size_t got[CLIENTS] = {0};
    (void)state;
    close(mkstemp(path));
    feed.history = event_history_open(&dsdn_io_system, path, 2 * HISTORY, 1);
    snprintf(request, sizeof request, "GET /events?last_event_id=%s HTTP/1.1\r\nHost: x\r\n\r\n", event_history_last_id(feed.history));
    memset(text, 'x', sizeof text);
    for (int i = 0; i < HISTORY / EVENT; i++) dsdn_feed_tell(&feed, "news", text, sizeof text);
    struct program p = start(0);
    uint64_t began_ms = clock_ticks();
    for (int i = 0; i < CLIENTS; i++) {
        ears[i] = (struct pollfd){.fd = dial(p), .events = POLLIN};
        say_text(ears[i].fd, request);
    }
    for (int open = CLIENTS; open;) {
        assert_true(poll(ears, CLIENTS, 60000) > 0);
        for (int i = 0; i < CLIENTS; i++) {
            if (!ears[i].revents) continue;
            ssize_t len = recv(ears[i].fd, piece, sizeof piece, 0);
            assert_true(len > 0);
            if ((got[i] += (size_t)len) < HISTORY) continue;
            close(ears[i].fd);
            ears[i].fd = -1;
            open--;
        }
    }
    assert_true(clock_ticks() - began_ms >= 250);
    stop(p);
    event_history_close(feed.history);
    feed.history = NULL;
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_answers),
        cmocka_unit_test(streams),
        cmocka_unit_test(events),
        cmocka_unit_test(resuming_clients_share_a_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

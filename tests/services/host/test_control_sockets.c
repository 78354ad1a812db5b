/* The control socket and the feed, on a host that is only ticked. */
#include "net/channel/channel.h"
#include "services/host/control/client.h"
#include "services/host/control/control.h"
#include "services/host/control/feed.h"
#include "services/host/control/request.h"
#include "services/host/host.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

enum { PATIENCE_MS = 120000 };

struct daemon {
    struct host host;
    struct host_options options;
    int warnings;
};

static char dir[64];

static void on_line(void *self, const char *line, size_t len)
{
    (void)line, (void)len;
    ((struct daemon *)self)->warnings++;
}

static struct daemon *start(void)
{
    struct daemon *d = calloc(1, sizeof *d);
    d->options.data = dir;
    d->host.options = &d->options;
    d->host.lines = (struct dsdn_lines){.fd = 2, .most = DSDN_ERROR_LINE, .also = on_line, .self = d};
    assert_int_equal(control_sockets.open(&d->host, NULL), 0);
    control_sockets.tick(&d->host);
    return d;
}

static void stop(struct daemon *d)
{
    control_sockets.close(&d->host);
    free(d);
}

static int set_up(void **state)
{
    (void)state;
    strcpy(dir, "/tmp/dsdn-control-XXXXXX");
    return mkdtemp(dir) ? 0 : -1;
}

/* Fails if a socket was left behind. */
static int tear_down(void **state)
{
    (void)state;
    return rmdir(dir);
}

#define AWAIT(d, condition)                                                                           \
    for (uint64_t begun_ms = clock_ticks(); !(condition); control_sockets.tick(&(d)->host), clock_sleep(2)) \
    assert_true(clock_ticks() - begun_ms < PATIENCE_MS)

static void apply(struct daemon *d, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        feed_add_event(d->host.feed, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = feed_next(d->host.feed) - 1});
}

static int connect_raw(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/%s", dir, name);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static bool is_closed(int fd)
{
    char bytes[64];
    return recv(fd, bytes, sizeof bytes, MSG_DONTWAIT) == 0;
}

static void test_messages(void **state)
{
    struct feed *f = feed_new(0x0102030405060708);
    struct dsdn_text t;
    const uint32_t connected[ROLE_CNT] = {[ROLE_VALIDATOR] = 2};
    const struct partition cut = {.state = PARTITION_CUT_OFF, .signs = 1 << SIGN_SILENCE};
    static const char *const expected[] = {
        "rolled_back {\"topic\":\"rolled_back\",\"run\":\"0807060504030201\",\"number\":1,\"first\":5,\"last\":8}\n",
        "settled {\"topic\":\"settled\",\"run\":\"0807060504030201\",\"number\":2,\"first\":2,\"last\":3}\n",
        "peers {\"topic\":\"peers\",\"run\":\"0807060504030201\",\"number\":3,\"none\":0,\"storage-compute\":0,\"validator\":2,\"coordinator\":0,\"bootstrap\":0}\n",
        "partition {\"topic\":\"partition\",\"run\":\"0807060504030201\",\"number\":4,\"state\":\"partitioned\",\"signs\":[\"silence\"]}\n"};
    (void)state;
    feed_add_event(f, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_ROLLED_BACK, .sequence = 5, .from = 9});
    feed_add_event(f, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_WAITING});
    feed_add_event(f, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_SETTLED, .sequence = 4, .from = 2});
    for (int twice = 0; twice < 2; twice++) {
        feed_add_peers(f, connected);
        feed_add_partition(f, &cut);
    }
    assert_int_equal(feed_next(f), 5);
    dsdn_text_init(&t, 4096, 0);
    for (uint64_t i = 0; i < 4; i++) {
        feed_write(f, i + 1, &t);
        assert_string_equal(t.bytes, expected[i]);
    }
    while (feed_next(f) <= FEED_KEPT) feed_add_switch(f);
    assert_int_equal(feed_first(f), 1);
    feed_add_switch(f);
    assert_int_equal(feed_first(f), 2);
    dsdn_text_free(&t);
    feed_free(f);
}

static int parse(const char *text, struct request *r)
{
    return request_parse((struct dsdn_view){(const uint8_t *)text, strlen(text)}, r, NULL);
}

static void test_requests(void **state)
{
    struct request r;
    char word[REQUEST_WORD_CAP + 1] = "";
    (void)state;
    assert_int_equal(parse(" list\tany  datacenter\n", &r), 0);
    assert_int_equal(r.cnt, 2);
    assert_string_equal(r.arguments[1], "datacenter");
    assert_int_equal(parse("a b c d", &r), DSDN_E_USAGE);
    assert_int_equal(parse(" ", &r), DSDN_E_USAGE);
    assert_int_equal(parse("add \033[2J", &r), DSDN_E_USAGE);
    memset(word, 'x', REQUEST_WORD_CAP - 1);
    assert_int_equal(parse(word, &r), 0);
    word[REQUEST_WORD_CAP - 1] = 'x';
    assert_int_equal(parse(word, &r), DSDN_E_USAGE);
}

struct reader {
    atomic_bool stalled, ended;
    atomic_ulong last, cnt, until;
    int rc, notices;
};

static bool on_message(void *self, const json_t *message)
{
    struct reader *r = self;
    uint64_t number = (uint64_t)json_integer_value(json_object_get(message, "number"));
    if (number <= r->last) return false;
    r->last = number;
    r->cnt++;
    while (r->stalled) clock_sleep(2);
    return number != r->until;
}

static void on_notice(void *self, const char *text)
{
    ((struct reader *)self)->notices += strstr(text, "no longer kept") != NULL;
}

static void *watch(void *self)
{
    struct reader *r = self;
    r->rc = control_watch(dir, &(struct control_watcher){1, on_message, on_notice, r}, NULL);
    r->ended = true;
    return NULL;
}

/* The reader stalls at the first message while `more` are published, far more than its queues hold. */
static void stall(struct reader *r, uint32_t more)
{
    struct daemon *d = start();
    pthread_t thread;
    r->stalled = true;
    r->until = 1 + more;
    apply(d, 1);
    assert_int_equal(pthread_create(&thread, NULL, watch, r), 0);
    AWAIT(d, r->last == 1);
    for (uint32_t i = 0; i < more; i++) {
        apply(d, 1);
        control_sockets.tick(&d->host);
    }
    r->stalled = false;
    AWAIT(d, r->ended);
    pthread_join(thread, NULL);
    assert_int_equal(r->rc, 0);
    assert_int_equal(r->last, 1 + more);
    stop(d);
}

static void test_a_stalled_subscriber_recovers_what_is_kept(void **state)
{
    struct reader all = {.rc = 0}, late = {.rc = 0};
    (void)state;
    stall(&all, FEED_KEPT);
    assert_int_equal(all.cnt, 1 + FEED_KEPT);
    assert_int_equal(all.notices, 0);
    stall(&late, 3 * FEED_KEPT);
    assert_in_range(late.cnt, 1 + FEED_KEPT, 3 * FEED_KEPT);
    assert_true(late.notices > 0);
}

static void test_the_size_of_a_request_is_limited(void **state)
{
    struct daemon *d = start();
    (void)state;
    for (size_t len = CHANNEL_REQUEST_MAX; len <= CHANNEL_REQUEST_MAX + 1; len++) {
        uint8_t bytes[17 + CHANNEL_REQUEST_MAX + 1] = {0, 'S', 'P', 0, 0, 0x30, 0, 0, 1};
        char reply[512];
        int fd = connect_raw(CONTROL_SOCKET);
        dsdn_store64_be(bytes + 9, len);
        memset(bytes + 17, ' ', len);
        memcpy(bytes + 17, "\x80\0\0\1feed", 8);
        size_t sent = len > CHANNEL_REQUEST_MAX ? 17 : 17 + len; /* the length alone is refused */
        assert_int_equal(send(fd, bytes, sent, MSG_NOSIGNAL), sent);
        if (len > CHANNEL_REQUEST_MAX)
            AWAIT(d, is_closed(fd));
        else
            AWAIT(d, recv(fd, reply, sizeof reply, MSG_DONTWAIT | MSG_PEEK) > 40);
        close(fd);
    }
    stop(d);
}

static void test_the_number_of_clients_is_limited(void **state)
{
    static const uint8_t greeting[8] = {0, 'S', 'P', 0, 0, 0x21, 0, 0};
    struct channel *feed;
    char url[CHANNEL_URL_CAP], bytes[64];
    int fds[CHANNEL_CLIENTS_MAX + 1], served = 0, refused = 0;
    (void)state;
    channel_url(dir, -1, FEED_SOCKET, url);
    assert_int_equal(channel_listen(CHANNEL_PUBLISH, url, &feed, NULL), 0);
    for (int i = 0; i <= CHANNEL_CLIENTS_MAX; i++) {
        fds[i] = connect_raw(FEED_SOCKET);
        assert_int_equal(recv(fds[i], bytes, sizeof greeting, MSG_WAITALL), sizeof greeting);
        assert_int_equal(send(fds[i], greeting, sizeof greeting, MSG_NOSIGNAL), sizeof greeting);
    }
    for (int i = 0; i <= CHANNEL_CLIENTS_MAX; i++) {
        ssize_t len;
        while ((len = recv(fds[i], bytes, sizeof bytes, MSG_DONTWAIT)) < 0) channel_send(feed, "x", 1), clock_sleep(2);
        served += len > 0;
        refused += len == 0;
    }
    for (int i = 0; i <= CHANNEL_CLIENTS_MAX; i++) close(fds[i]);
    assert_int_equal(served, CHANNEL_CLIENTS_MAX);
    assert_int_equal(refused, 1);
    channel_close(feed);
}

static void test_the_sockets_are_not_taken_from_a_running_process(void **state)
{
    struct daemon *first = start(), *second = start();
    (void)state;
    assert_int_equal(first->warnings, 0);
    assert_int_equal(second->warnings, 1);
    stop(second);
    close(connect_raw(CONTROL_SOCKET));
    stop(first);
}

static void test_a_socket_that_cannot_be_made_is_a_warning(void **state)
{
    char path[128];
    struct stat st;
    (void)state;
    (void)snprintf(path, sizeof path, "%s/%s", dir, CONTROL_SOCKET);
    assert_int_equal(mkdir(path, 0700), 0);
    struct daemon *d = start();
    assert_int_equal(d->warnings, 1);
    assert_int_equal(rmdir(path), 0);
    AWAIT(d, stat(path, &st) == 0);
    assert_int_equal(st.st_mode, S_IFSOCK | 0600);
    assert_int_equal(d->warnings, 1);
    stop(d);
}

#define IN_DIRECTORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_messages),
                                       cmocka_unit_test(test_requests),
                                       IN_DIRECTORY(test_a_stalled_subscriber_recovers_what_is_kept),
                                       IN_DIRECTORY(test_the_size_of_a_request_is_limited),
                                       IN_DIRECTORY(test_the_number_of_clients_is_limited),
                                       IN_DIRECTORY(test_the_sockets_are_not_taken_from_a_running_process),
                                       IN_DIRECTORY(test_a_socket_that_cannot_be_made_is_a_warning)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

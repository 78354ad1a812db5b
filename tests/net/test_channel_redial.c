/* A client finds a restarted server, even if the old one hung up before its greeting. */
#include "net/channel/channel.h"
#include "tests/support/scratch.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

enum { HANG_UPS = 30, TRIES = 60, WAIT_MS = 1000 };

/* Ends when the client has stopped dialing, which nng 1.5 does after a few of these. */
static void hang_up_on_clients(const struct path *dir)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%.100s/s", dir->text);
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(fd, 8), 0);
    for (int i = 0; i < HANG_UPS && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 500) > 0; i++)
        close(accept(fd, NULL, NULL));
    close(fd);
}

static void a_subscriber_outlasts_a_server_that_hangs_up(void **unused)
{
    (void)unused;
    struct path dir = scratch_make();
    struct channel *server, *client;
    struct dsdn_text text;
    char url[CHANNEL_URL_CAP];
    dsdn_text_init(&text, CHANNEL_REPLY_MAX, 0);
    channel_url(dir.text, -1, "s", url);
    assert_int_equal(channel_listen(CHANNEL_PUBLISH, url, &server, NULL), 0);
    assert_int_equal(channel_dial(CHANNEL_SUBSCRIBE, url, &client, NULL), 0);
    channel_close(server);
    hang_up_on_clients(&dir);

    assert_int_equal(channel_listen(CHANNEL_PUBLISH, url, &server, NULL), 0);
    bool has_arrived = false;
    for (int i = 0; i < TRIES && !has_arrived; i++) {
        channel_check(server);
        channel_send(server, "news", 4);
        has_arrived = channel_receive(client, WAIT_MS, &text);
    }
    assert_true(has_arrived);
    assert_memory_equal(text.bytes, "news", 4);
    channel_close(client);
    channel_close(server);
    dsdn_text_free(&text);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_subscriber_outlasts_a_server_that_hangs_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

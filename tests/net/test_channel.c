/* link: --wrap=nng_listener_start --wrap=nng_pipe_notify --wrap=nng_pipe_close --wrap=nng_listener_get_addr
 * --wrap=connect */
/* When a channel replaces its listener.  The test listens in place of nng, so that it decides what a probe
 * meets. */
#include "net/channel/channel.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <errno.h>
#include <netinet/in.h>
#include <nng/nng.h>
#include <sys/socket.h>
#include <sys/un.h>

static struct path dir;
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static char url[CHANNEL_URL_CAP];
static struct channel *channel;
static nng_pipe_cb on_pipe;
static nng_socket opened;
static bool is_real; /* nng listens */
static int listening = -1, start_cnt, start_result, refused_cnt;

INSTEAD(int, nng_listener_start, (nng_listener listener, int flags))
{
    if (is_real) return __real_nng_listener_start(listener, flags);
    start_cnt++;
    if (start_result) return start_result;
    if (listening >= 0) close(listening);
    unlink(address.sun_path);
    listening = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    return bind(listening, (struct sockaddr *)&address, sizeof address) || listen(listening, 8);
}

INSTEAD(int, nng_pipe_notify, (nng_socket socket, nng_pipe_ev event, nng_pipe_cb callback, void *self))
{
    (void)event, (void)self;
    opened = socket;
    on_pipe = callback;
    return 0;
}

INSTEAD(int, nng_pipe_close, (nng_pipe pipe))
{
    (void)pipe;
    refused_cnt++;
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    dir = scratch_make();
    snprintf(address.sun_path, sizeof address.sun_path, "%.100s/s", dir.text);
    channel_url(dir.text, -1, "s", url);
    start_result = 0;
    return channel_listen(CHANNEL_REPLY, url, &channel, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    channel_close(channel);
    scratch_remove(&dir);
    return 0;
}

static int starts_in(int checks)
{
    for (start_cnt = 0; checks--;) channel_check(channel);
    return start_cnt;
}

static void a_listener_that_ignores_a_probe_twice_is_replaced(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        char greeting[9];
        assert_int_equal(starts_in(2), 0);
        int probe = accept(listening, NULL, NULL);
        assert_int_equal(recv(probe, greeting, sizeof greeting, MSG_DONTWAIT), 8);
        assert_memory_equal(greeting, "\0SP\0\xff\xff\0", 8);
        assert_int_equal(write(probe, greeting, 8), 8);
        if (i == 2) assert_int_equal(starts_in(1), 1);
        close(probe);
    }
}

static void a_lost_listener_is_retried_ten_times_and_then_each_minute(void **state)
{
    (void)state;
    unlink(address.sun_path);
    assert_int_equal(starts_in(1), 1);
    shutdown(listening, SHUT_RDWR);
    start_result = NNG_EADDRINUSE;
    assert_int_equal(starts_in(10), 10);
    assert_int_equal(starts_in(49), 0);
    assert_int_equal(starts_in(1), 1);
}

static void a_channel_stops_listening_while_refused_clients_pile_up(void **state)
{
    const nng_pipe pipe = NNG_PIPE_INITIALIZER;
    (void)state;
    assert_false(channel_is_connected(channel));
    for (int i = 0; i <= 2 * CHANNEL_CLIENTS_MAX; i++) on_pipe(pipe, NNG_PIPE_EV_ADD_PRE, channel);
    assert_int_equal(refused_cnt, CHANNEL_CLIENTS_MAX + 1);
    assert_int_equal(starts_in(1), 0);
    on_pipe(pipe, NNG_PIPE_EV_REM_POST, channel);
    assert_int_equal(starts_in(1), 1);
}

static void errors_tell_a_wrong_url_from_an_absent_server(void **state)
{
    static const int cases[][2] = {{NNG_EINVAL, DSDN_E_USAGE},
                                   {NNG_EADDRINVAL, DSDN_E_USAGE},
                                   {NNG_ENOTSUP, DSDN_E_USAGE},
                                   {NNG_EADDRINUSE, DSDN_E_IO}};
    struct channel *other;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start_result = cases[i][0];
        assert_int_equal(channel_listen(CHANNEL_PUBLISH, url, &other, NULL), cases[i][1]);
    }
    unlink(address.sun_path);
    assert_int_equal(channel_dial(CHANNEL_REQUEST, url, &other, NULL), DSDN_E_AGAIN);
    assert_int_equal(channel_dial(CHANNEL_REQUEST, "none://x", &other, NULL), DSDN_E_IO);
}

static void a_path_too_long_for_a_socket_goes_through_proc(void **state)
{
    char folder[107] = "";
    (void)state;
    memset(folder, 'd', sizeof folder - 1);
    channel_url(folder + 1, 7, "s", url);
    assert_int_equal(strlen(url), strlen("ipc://") + 107);
    channel_url(folder, 7, "s", url);
    assert_string_equal(url, "ipc:///proc/self/fd/7/s");
}

static void a_publisher_has_its_limits_and_its_socket_is_private(void **state)
{
    const struct path file = sub(&dir, "real");
    struct channel *server;
    struct stat status;
    size_t max;
    nng_duration ms;
    int queued;
    (void)state;
    channel_url(dir.text, -1, "real", url);
    is_real = true;
    assert_int_equal(channel_listen(CHANNEL_PUBLISH, url, &server, NULL), 0);
    is_real = false;
    assert_true(!stat(file.text, &status) && (status.st_mode & 0777) == 0600);
    assert_true(!nng_socket_get_size(opened, NNG_OPT_RECVMAXSZ, &max) && max == 4096);
    assert_true(!nng_socket_get_int(opened, NNG_OPT_SENDBUF, &queued) && queued == 512);
    assert_true(!nng_socket_get_ms(opened, NNG_OPT_SENDTIMEO, &ms) && ms == 1000);
    assert_true(!nng_socket_get_ms(opened, NNG_OPT_RECONNMINT, &ms) && ms == 100);
    channel_close(server);
}

static nng_sockaddr bound;
static struct sockaddr_storage probed;
static int connect_error; /* 0: it connects */

INSTEAD(int, nng_listener_get_addr, (nng_listener listener, const char *option, nng_sockaddr *out))
{
    (void)listener, (void)option;
    *out = bound;
    return 0;
}

int __wrap_connect(int fd, const void *to, socklen_t len),
    __real_connect(int fd, const void *to, socklen_t len);
int __wrap_connect(int fd, const void *to, socklen_t len)
{
    if (!connect_error) return __real_connect(fd, to, len);
    memcpy(&probed, to, len);
    errno = connect_error;
    return -1;
}

static void a_tcp_listener_is_replaced_only_if_its_port_refuses(void **state)
{
    static const int errors[] = {EINPROGRESS, EAGAIN, ECONNREFUSED};
    const struct sockaddr_in expected = {AF_INET, htons(258), {htonl(INADDR_LOOPBACK)}, {0}};
    (void)state;
    bound.s_in = (nng_sockaddr_in){NNG_AF_INET, expected.sin_port, expected.sin_addr.s_addr};
    channel_close(channel);
    assert_int_equal(channel_listen(CHANNEL_REPLY, "tcp://127.0.0.1:0", &channel, NULL), 0);
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        connect_error = errors[i];
        assert_int_equal(starts_in(3), errors[i] == ECONNREFUSED ? 3 : 0);
        assert_memory_equal(&probed, &expected, sizeof expected);
    }
    connect_error = 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_listener_that_ignores_a_probe_twice_is_replaced),
        TEST(a_lost_listener_is_retried_ten_times_and_then_each_minute),
        TEST(a_channel_stops_listening_while_refused_clients_pile_up),
        TEST(errors_tell_a_wrong_url_from_an_absent_server),
        TEST(a_path_too_long_for_a_socket_goes_through_proc),
        TEST(a_publisher_has_its_limits_and_its_socket_is_private),
        TEST(a_tcp_listener_is_replaced_only_if_its_port_refuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=mallopt */
/* What ends the wait of a loop or a waker, and what does not. */
#include "net/loop.h"
#include "net/waker.h"
#include "tests/support/scratch.h"

#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

static struct loop loop;
static int ends[2];

static int begin(void **unused)
{
    (void)unused;
    memset(&loop, 1, sizeof loop); /* callers need not clear it */
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    return loop_open(&loop, NULL);
}

static int end(void **unused)
{
    (void)unused;
    loop_watch_end(&loop);
    loop_close(&loop);
    return close(ends[0]) | close(ends[1]);
}

/* Whether the next turn would end without the clock. */
static bool has_event(void)
{
    return poll(&(struct pollfd){uv_backend_fd(&loop.uv), POLLIN, 0}, 1, 0) == 1;
}

static void a_new_loop_has_neither_ticked_nor_stopped(void **unused)
{
    (void)unused;
    assert_false(loop.ticked);
    assert_false(loop.stopped);
}

static void a_descriptor_wakes_only_while_it_can_be_read(void **unused)
{
    char byte;
    (void)unused;
    assert_int_equal(loop_watch(&loop, ends[0], NULL), DSDN_OK);
    loop_turn(&loop, false);
    assert_false(has_event());
    assert_int_equal(write(ends[1], "x", 1), 1);
    loop_turn(&loop, true);
    assert_true(has_event());
    assert_int_equal(read(ends[0], &byte, 1), 1);
    assert_false(has_event());

    loop_watch_end(&loop);
    loop_turn(&loop, false);
    assert_int_equal(write(ends[1], "x", 1), 1);
    assert_false(has_event());
}

static void a_wake_counts_once_and_ticks_go_on(void **unused)
{
    (void)unused;
    loop_turn(&loop, false);
    loop_wake(&loop);
    assert_true(has_event());
    loop_turn(&loop, true);
    assert_false(has_event());
    for (int i = 0; i < 2; i++) {
        loop.ticked = false;
        for (int turns = 0; !loop.ticked; turns++) {
            assert_true(turns < 100);
            loop_turn(&loop, true);
        }
    }
    assert_false(loop.stopped);
}

static bool is_handled_by(int number, void (*handler)(int))
{
    struct sigaction now;
    return sigaction(number, NULL, &now) == 0 && now.sa_handler == handler;
}

static void only_the_first_signal_is_caught(void **unused)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    (void)unused;
    for (int i = 0; i < 3; i++) signal(numbers[i], SIG_DFL);
    for (int i = 0; i < 3; i++) {
        loop.stopped = false;
        loop_catch(&loop);
        raise(numbers[i]);
        loop_turn(&loop, false);
        assert_true(loop.stopped);
        for (int k = 0; k < 3; k++) assert_true(is_handled_by(numbers[k], SIG_DFL));
    }
    signal(SIGHUP, SIG_IGN); /* as under nohup */
    loop_catch(&loop);
    assert_true(is_handled_by(SIGHUP, SIG_IGN) && is_handled_by(SIGPIPE, SIG_IGN) && is_handled_by(SIGXFSZ, SIG_IGN));
}

static void a_waker_forgets_its_wakes_but_not_the_descriptor(void **unused)
{
    struct waker waker;
    (void)unused;
    assert_int_equal(waker_open(&waker, NULL), DSDN_OK);
    assert_false(waker_wait(&waker, ends[0], 1));
    waker_wake(&waker);
    waker_wake(&waker);
    assert_true(waker_wait(&waker, -1, 0));
    assert_false(waker_wait(&waker, ends[0], 0));
    assert_int_equal(write(ends[1], "x", 1), 1);
    for (int i = 0; i < 2; i++) assert_true(waker_wait(&waker, ends[0], 0));
    waker_close(&waker);
    assert_int_equal(waker.fd, -1);
}

static int mapped_from, trimmed_from;

__typeof__(mallopt) __wrap_mallopt;
int __wrap_mallopt(int option, int value)
{
    if (option == M_MMAP_THRESHOLD) mapped_from = value;
    if (option == M_TRIM_THRESHOLD) trimmed_from = value;
    return 1;
}

static void the_heap_keeps_the_buffers_of_messages(void **state)
{
    (void)state;
    assert_true(mapped_from > 1440 << 10 && trimmed_from >= 16 * mapped_from);
}

static void a_descriptor_that_cannot_be_watched_is_an_error(void **state)
{
    int fd = open("/", O_RDONLY);
    (void)state;
    assert_int_equal(loop_watch(&loop, fd, NULL), DSDN_E_IO);
    close(fd);
}

static void a_waker_is_not_inherited_and_its_descriptor_is_closed(void **state)
{
    struct waker waker;
    (void)state;
    assert_int_equal(waker_open(&waker, NULL), DSDN_OK);
    int fd = waker.fd;
    assert_true(fcntl(fd, F_GETFD) == FD_CLOEXEC && fcntl(fd, F_GETFL) & O_NONBLOCK);
    waker_close(&waker);
    assert_int_equal(fcntl(fd, F_GETFD), -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_new_loop_has_neither_ticked_nor_stopped),
                                       TEST(a_descriptor_wakes_only_while_it_can_be_read),
                                       TEST(a_wake_counts_once_and_ticks_go_on),
                                       TEST(only_the_first_signal_is_caught),
                                       TEST(a_waker_forgets_its_wakes_but_not_the_descriptor),
                                       TEST(the_heap_keeps_the_buffers_of_messages),
                                       TEST(a_descriptor_that_cannot_be_watched_is_an_error),
                                       TEST(a_waker_is_not_inherited_and_its_descriptor_is_closed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

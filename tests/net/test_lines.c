/* link: --wrap=clock_gettime --wrap=nanosleep */
/* Lines for people: their forms, trouble that is told once, and what a service manager is told. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/clock.h"
#include "net/lines.h"
#include "tests/support/scratch.h"
#include "net/service.h"
#include "tests/support/uninstrumented.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

static int ends[2];

static const char *heard(void)
{
    static char text[4096];
    ssize_t len = read(ends[0], text, sizeof text - 1);
    text[len > 0 ? len : 0] = 0;
    return text;
}

static struct dsdn_lines open_lines(bool json, enum dsdn_level most)
{
    struct dsdn_lines l;
    dsdn_lines_init(&l, json, most);
    assert_int_equal(pipe2(ends, O_NONBLOCK), 0);
    l.fd = ends[1];
    return l;
}

static void close_lines(void)
{
    close(ends[0]);
    close(ends[1]);
}

static void forms(void **state)
{
    (void)state;
    struct dsdn_lines l = open_lines(false, DSDN_INFO);
    unsigned year, month, day, hour, minute, second, ms;
    char rest[100];
    dsdn_line(&l, DSDN_INFO, "node", "height %d\nof \033[31m%s", 7, "ten");
    assert_int_equal(sscanf(heard(), "%4u-%2u-%2uT%2u:%2u:%2u.%3uZ %99[^\n]", &year, &month, &day, &hour,
                            &minute, &second, &ms, rest),
                     8);
    assert_string_equal(rest, "info  node: height 7?of ?[31mten");
    dsdn_line(&l, DSDN_DEBUG, "node", "too much");
    assert_string_equal(heard(), "");
    l.journal = true;
    dsdn_line(&l, DSDN_WARN, "node", "x");
    assert_memory_equal(heard(), "<4>20", 5);
    close_lines();
    l = open_lines(true, DSDN_DEBUG);
    dsdn_line(&l, DSDN_ERROR_LINE, "key", "a \"quoted\"\nline");
    const char *line = heard();
    assert_non_null(
        strstr(line, "\"level\":\"error\",\"component\":\"key\",\"message\":\"a \\\"quoted\\\"\\nline\"}\n"));
    close_lines();
}

static void trouble(void **state)
{
    (void)state;
    struct dsdn_lines l = open_lines(false, DSDN_INFO);
    struct dsdn_trouble t = {.on = false};
    char text[100];
    dsdn_trouble_off(&l, &t, "node");
    assert_string_equal(heard(), "");
    dsdn_trouble_on(&l, &t, "node", "height 5 is missing", "look for it");
    assert_non_null(strstr(heard(), "warn  node: height 5 is missing. To do: look for it\n"));
    for (int i = 0; i < 100; i++) { /* two that alternate */
        snprintf(text, sizeof text, "height %d is missing", i);
        dsdn_trouble_on(&l, &t, "node", text, "look for it");
        if (i == 1) assert_string_equal(heard(), "");
        dsdn_trouble_on(&l, &t, "node", "no connection", NULL);
        if (i == 0) assert_non_null(strstr(heard(), "node: no connection\n"));
    }
    assert_string_equal(heard(), "");
    assert_int_equal(t.times, 201);
    dsdn_trouble_off(&l, &t, "node");
    assert_non_null(strstr(heard(), "info  node: resolved after "));
    /* it comes again at once: nobody is told twice a minute, nor that it is over */
    dsdn_trouble_on(&l, &t, "node", "no connection", NULL);
    dsdn_trouble_off(&l, &t, "node");
    assert_string_equal(heard(), "");
    for (size_t i = 0; i < sizeof t.kinds / sizeof *t.kinds; i++)
        t.kinds[i].ms -= t.kinds[i].ms < 60000 ? 0 : 60000;
    dsdn_trouble_on(&l, &t, "node", "no connection", NULL);
    assert_non_null(strstr(heard(), "warn  node: no connection\n"));
    close_lines();
}

static void service(void **state)
{
    (void)state;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct path dir = scratch_make();
    char text[64] = "";
    unsetenv("NOTIFY_SOCKET");
    dsdn_service_tell("READY=1"); /* nobody is there */
    for (int hidden = 0; hidden < 2; hidden++) {
        snprintf(address.sun_path, sizeof address.sun_path, "%s%.90s/notify", hidden ? "@" : "", dir.text);
        setenv("NOTIFY_SOCKET", address.sun_path, 1);
        socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(address.sun_path));
        if (hidden) address.sun_path[0] = 0;
        int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
        assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
        dsdn_service_tell("READY=1\nSTATUS=%s", "fine");
        assert_int_equal(recv(fd, text, sizeof text, 0), 19);
        assert_memory_equal(text, "READY=1\nSTATUS=fine", 19);
        close(fd);
    }
    scratch_remove(&dir);
    unsetenv("WATCHDOG_USEC");
    assert_int_equal(dsdn_service_watchdog_ms(), 0);
    setenv("WATCHDOG_USEC", "30000000", 1);
    assert_int_equal(dsdn_service_watchdog_ms(), 15000);
    setenv("WATCHDOG_PID", "1", 1);
    assert_int_equal(dsdn_service_watchdog_ms(), 0);
    unsetenv("CREDENTIALS_DIRECTORY");
    assert_false(dsdn_service_credential("/run/credentials/x/key"));
    setenv("CREDENTIALS_DIRECTORY", "/run/credentials/x", 1);
    assert_true(dsdn_service_credential("/run/credentials/x/key"));
    assert_false(dsdn_service_credential("/run/credentials/xy/key"));
}

/* A start is extended while it works, not while it hangs, and not after READY=1. */
static void long_start(void **state)
{
    (void)state;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct path dir = scratch_make();
    char text[64] = "";
    snprintf(address.sun_path, sizeof address.sun_path, "%.90s/notify", dir.text);
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    dsdn_service_starting(5);
    for (clock_t begun = clock(); recv(fd, text, sizeof text - 1, 0) < 0;)
        assert_true(clock() - begun < 20 * CLOCKS_PER_SEC);
    assert_string_equal(text, "EXTEND_TIMEOUT_USEC=90000000");
    for (int ready = 0; ready < 2; ready++) {
        int cnt = 0;
        while (recv(fd, text, sizeof text, 0) > 0) continue;
        if (ready) dsdn_service_tell("READY=1");
        if (!ready) usleep(100000);
        for (clock_t begun = clock(); ready && clock() - begun < CLOCKS_PER_SEC / 10;) continue;
        while (recv(fd, text, sizeof text, 0) > 0) cnt += *text == 'E';
        assert_in_range(cnt, 0, 2); /* for the work before; there were 20 occasions */
    }
    close(fd);
    scratch_remove(&dir);
}

static void the_environment_counts_only_if_it_names_this_process(void **state)
{
    struct dsdn_lines l;
    struct stat file;
    char text[64];
    (void)state;
    assert_int_equal(fstat(STDERR_FILENO, &file), 0);
    for (unsigned long long wrong = 0; wrong < 3; wrong++) {
        snprintf(text, sizeof text, "%llu:%llu", file.st_dev + (wrong & 1), file.st_ino + (wrong & 2));
        setenv("JOURNAL_STREAM", text, 1);
        dsdn_lines_init(&l, false, DSDN_INFO);
        assert_int_equal(l.journal, !wrong);
    }
    for (unsigned long long wrong = 1; wrong < 3; wrong++) {
        snprintf(text, sizeof text, "%llu:%llu", file.st_dev - (wrong & 1), file.st_ino - (wrong >> 1));
        setenv("JOURNAL_STREAM", text, 1);
        dsdn_lines_init(&l, false, DSDN_INFO);
        assert_false(l.journal);
    }
    snprintf(text, sizeof text, "%d", getpid());
    setenv("WATCHDOG_PID", text, 1);
    setenv("WATCHDOG_USEC", "4000000", 1);
    assert_int_equal(dsdn_service_watchdog_ms(), 2000);
    setenv("WATCHDOG_PID", "2147483647", 1);
    assert_int_equal(dsdn_service_watchdog_ms(), 0);
    setenv("CREDENTIALS_DIRECTORY", "/run/credentials/x", 1);
    assert_false(dsdn_service_credential("/run/credentials/y/key"));
}

/* ---- under an exact clock ---- */

#define NOW "2001-09-09T01:46:40.007Z"

static uint64_t now_ms; /* 0: the real clocks */
static struct timespec slept;

__typeof__(clock_gettime) __wrap_clock_gettime, __real_clock_gettime;
UNINSTRUMENTED int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
    if ((clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC) || !now_ms)
        return __real_clock_gettime(clock, t);
    uint64_t ms = clock == CLOCK_REALTIME ? 1000000000007 : now_ms;
    t->tv_sec = (time_t)(ms / 1000);
    t->tv_nsec = (long)(ms % 1000) * 1000000 + 999999;
    return 0;
}

__typeof__(nanosleep) __wrap_nanosleep;
int __wrap_nanosleep(const struct timespec *t, struct timespec *left)
{
    (void)left;
    slept = *t;
    return 0;
}

static void clocks_count_whole_milliseconds(void **state)
{
    (void)state;
    now_ms = 123456;
    clock_sleep(2345);
    assert_true(clock_ticks() == 123456 && clock_time() == 1000000000007);
    assert_true(slept.tv_sec == 2 && slept.tv_nsec == 345000000);
}

static void copy_line(void *self, const char *line, size_t len)
{
    snprintf(self, 200, "%.*s", (int)len, line);
}

static void lines_have_utc_and_a_priority_and_a_listener_gets_every_level(void **state)
{
    static const char *const expected[] = {"<3>" NOW " error c: m\n", "<4>" NOW " warn  c: m\n",
                                           "<6>" NOW " info  c: m\n", "<7>" NOW " debug c: m\n"};
    struct dsdn_lines l = open_lines(false, DSDN_DEBUG);
    char copy[200];
    (void)state;
    now_ms = 1000000;
    setenv("TZ", "WIB-7", 1);
    tzset();
    l.journal = true;
    l.also = copy_line;
    l.self = copy;
    for (unsigned level = 0; level <= DSDN_DEBUG; level++) {
        dsdn_line(&l, level, "c", "m");
        assert_string_equal(heard(), expected[level]);
    }
    l.most = DSDN_ERROR_LINE;
    dsdn_trouble_on(&l, &(struct dsdn_trouble){0}, "c", "m", "a");
    assert_string_equal(heard(), "");
    assert_string_equal(copy,
                        "{\"time\":\"" NOW
                        "\",\"level\":\"warn\",\"component\":\"c\",\"message\":\"m\",\"advice\":\"a\"}");
    close_lines();
}

static void trouble_is_logged_once_it_lasts_and_again_after_a_minute(void **state)
{
    static const struct {
        uint64_t after_ms;
        const char *message; /* NULL: it is over */
        const char *logged;
    } steps[] = {{0, "x", NULL},
                 {999, "x", NULL},
                 {0, NULL, NULL},
                 {1, "x", NULL},
                 {1000, "x 1", "x 1"},
                 {2999, "x 2", NULL},
                 {0, NULL, "resolved after 3 s: x 2\n"},
                 {0, NULL, NULL},
                 {1, "x 3", NULL},
                 {56999, "x 4", NULL},
                 {1, "x 5", "x 5"},
                 {600000, "x 6", NULL},
                 {0, "x abcdefABCDEFabcd", NULL},
                 {0, "x abcdefABCDEFabc", "x abc"}};
    const struct dsdn_lines l = open_lines(false, DSDN_INFO);
    struct dsdn_trouble t = {.passing_ms = 1000};
    (void)state;
    now_ms = 1000000;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        now_ms += steps[i].after_ms;
        if (steps[i].message)
            dsdn_trouble_on(&l, &t, "c", steps[i].message, "advice");
        else
            dsdn_trouble_off(&l, &t, "c");
        const char *line = heard();
        if (steps[i].logged ? !strstr(line, steps[i].logged) : *line) fail_msg("step %zu: %s", i, line);
    }
    assert_true(t.times == 6 && strcmp(t.advice, "advice") == 0);
    close_lines();
}

static void the_eight_newest_kinds_of_trouble_are_remembered(void **state)
{
    static const char kinds[] = "ijklmnopiqjikj", logged[] = "yyyyyyyy-y-y-y";
    const struct dsdn_lines l = open_lines(false, DSDN_INFO);
    struct dsdn_trouble t = {0};
    (void)state;
    now_ms = 1000000;
    for (size_t i = 0; kinds[i]; i++, now_ms += 60000) {
        dsdn_trouble_on(&l, &t, "c", (const char[]){kinds[i], 0}, NULL);
        assert_int_equal(*heard() != 0, logged[i] == 'y');
    }
    close_lines();
}

static void a_long_status_is_cut_and_a_relative_socket_is_ignored(void **state)
{
    const struct sockaddr_un address = {AF_UNIX, "notify"};
    const struct path dir = scratch_make(), name = sub(&dir, "notify");
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    char text[2000];
    (void)state;
    assert_false(chdir(dir.text) || bind(fd, (const struct sockaddr *)&address, sizeof address));
    for (int absolute = 0; absolute < 2; absolute++) {
        setenv("NOTIFY_SOCKET", absolute ? name.text : "notify", 1);
        dsdn_service_tell("STATUS=%1017s", "");
        assert_int_equal(recv(fd, text, sizeof text, 0), absolute ? 1023 : -1);
    }
    assert_false(close(fd) || chdir("/"));
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forms),
        cmocka_unit_test(trouble),
        cmocka_unit_test(service),
        cmocka_unit_test(a_long_status_is_cut_and_a_relative_socket_is_ignored),
        cmocka_unit_test(long_start),
        cmocka_unit_test(the_environment_counts_only_if_it_names_this_process),
        cmocka_unit_test(clocks_count_whole_milliseconds),
        cmocka_unit_test(lines_have_utc_and_a_priority_and_a_listener_gets_every_level),
        cmocka_unit_test(trouble_is_logged_once_it_lasts_and_again_after_a_minute),
        cmocka_unit_test(the_eight_newest_kinds_of_trouble_are_remembered)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

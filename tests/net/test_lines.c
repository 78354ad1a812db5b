/* Lines for people: their forms, trouble that is told once, and what a service manager is told. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "net/lines.h"
#include "tests/support/scratch.h"
#include "net/service.h"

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
    snprintf(text, sizeof text, "%d", getpid());
    setenv("WATCHDOG_PID", text, 1);
    setenv("WATCHDOG_USEC", "4000000", 1);
    assert_int_equal(dsdn_service_watchdog_ms(), 2000);
    setenv("CREDENTIALS_DIRECTORY", "/run/credentials/x", 1);
    assert_false(dsdn_service_credential("/run/credentials/y/key"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forms), cmocka_unit_test(trouble), cmocka_unit_test(service),
        cmocka_unit_test(long_start), cmocka_unit_test(the_environment_counts_only_if_it_names_this_process)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

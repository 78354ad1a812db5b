/* The HTTP server: what happens at the connection limit. */
#include "tests/support/http_client.h"

/* Ten times as many idle clients as fit, and each one that asks is answered. */
static void more_than_fit(void **state)
{
    (void)state;
    struct program p = start(10);
    int idle[100];
    for (int i = 0; i < 100; i++) {
        idle[i] = dial(p);
        if (i % 10 == 9) ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    }
    for (int i = 0; i < 100; i++) close(idle[i]);
    ask(p, "GET /count HTTP/1.1\r\nHost: x\r\n\r\n", 200, "0");
    stop(p);
}

/* Room is made by the one that has been silent for longest. */
static void longest_silent_goes(void **state)
{
    (void)state;
    struct program p = start(4);
    int fds[4];
    for (int i = 0; i < 4; i++) {
        fds[i] = dial(p);
        say_text(fds[i], "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        expect(fds[i], 200, "0");
    }
    for (int i = 1; i < 4; i++) {
        say_text(fds[i], "GET /count HTTP/1.1\r\nHost: x\r\n\r\n");
        expect(fds[i], 200, "0");
        close(fds[i]);
    }
    expect_end(fds[0]);
    stop(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_than_fit),
        cmocka_unit_test(longest_silent_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

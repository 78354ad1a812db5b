/* link: dsdn_playground */
/* The playground's log export ends as a complete response only if it has succeeded.  A script replaces
 * dsdn-replay. */
#include "tests/support/scratch.h"

#include "client/playground/playground.h"
#include "tests/support/http_client.h"

#include <sys/stat.h>

static struct path dir;
static struct program playground;
static char token[128];
static int url_pipe[2];

static void on_ready(const char *url)
{
    if (write(url_pipe[1], url, strlen(url)) < 0) _exit(1);
}

static int set_up(void **unused)
{
    char url[sizeof token] = "";
    (void)unused;
    dir = scratch_make();
    const struct playground_options options = {
        .data = dir.text, .log = "log", .bin = dir.text, .ready = on_ready};
    assert_int_equal(pipe(url_pipe), 0);
    playground.pid = fork();
    if (playground.pid == 0) _exit(prctl(PR_SET_PDEATHSIG, SIGTERM) || playground_serve(&options, NULL));
    close(url_pipe[1]);
    assert_true(read(url_pipe[0], url, sizeof url - 1) > 0);
    close(url_pipe[0]);
    playground.port = (uint16_t)strtoul(strrchr(url, ':') + 1, NULL, 10);
    (void)snprintf(token, sizeof token, "%s", strchr(url, '#') + 1);
    return 0;
}

static int tear_down(void **unused)
{
    int status = -1;
    (void)unused;
    if (playground.pid > 0 && kill(playground.pid, SIGTERM) == 0) waitpid(playground.pid, &status, 0);
    scratch_remove(&dir);
    return status;
}

static int send_request(const char *route)
{
    int fd = dial(playground);
    dprintf(fd, "%s HTTP/1.1\r\nHost: 127.0.0.1:%u\r\nAuthorization: Bearer %s\r\nContent-Length: 0\r\n\r\n",
            route, playground.port, token);
    return fd;
}

/* The command runs after the archive is written. */
static int request_log(const char *command)
{
    const struct path path = sub(&dir, "dsdn-replay");
    char script[128];
    (void)snprintf(script, sizeof script, "#!/bin/sh\necho archive >\"$4\"\n%s\n", command);
    spew_private(path.text, script);
    assert_int_equal(chmod(path.text, 0700), 0);
    return send_request("GET /api/log");
}

static void assert_response(int fd, int status, const char *body)
{
    expect(fd, status, body);
    close(fd);
}

static void assert_broken(int fd)
{
    struct reply reply = hear(fd, false);
    free(reply.body);
    close(fd);
    assert_false(reply.whole);
}

static void an_export_that_fails_or_times_out_is_incomplete(void **unused)
{
    (void)unused;
    assert_broken(request_log("exit 1"));
    assert_broken(request_log("kill -ALRM $PPID; sleep 600"));
    assert_response(request_log("exit 0"), 200, "archive\n");
}

static void an_export_that_is_stopped_is_incomplete(void **unused)
{
    (void)unused;
    const struct path archive = sub(&dir, "log.dsdn");
    int fd = request_log("sleep 600");
    while (access(archive.text, F_OK) != 0) usleep(1000);
    assert_response(send_request("GET /api/log"), 409, "BUSY");
    int stop_fd = send_request("POST /api/stop");
    assert_int_equal(hear(stop_fd, true).status, 204);
    close(stop_fd);
    assert_broken(fd);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(an_export_that_fails_or_times_out_is_incomplete),
                                       TEST(an_export_that_is_stopped_is_incomplete)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

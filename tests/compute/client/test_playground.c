/* link: dsdn_playground --wrap=setrlimit --wrap=dsdn_open --wrap=dsdn_close --wrap=project_compile
   --wrap=dsdn_run_workload --wrap=dsdn_get_result --wrap=follower_state --wrap=dsdn_poll */
/* The playground's server (docs/reference/devnet.md).  A script replaces dsdn-replay, and stubs the compilers
 * and the network. */
#include "tests/support/scratch.h"

#include "products/compute/client/deploy/project.h"
#include "products/compute/client/playground/task.h"
#include "products/compute/client/work/result.h"
#include "tests/support/chain_util.h"
#include "tests/support/fail_call.h"
#include "tests/support/http_client.h"
#include "tests/support/newest.h"

#include <sys/resource.h>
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
    const struct path bin = sub(&dir, "bin");
    assert_int_equal(mkdir(bin.text, 0700), 0);
    const struct playground_options options = {
        .data = dir.text, .home = "home", .log = "log", .bin = bin.text, .ready = on_ready};
    assert_int_equal(pipe(url_pipe), 0);
    playground.pid = fork();
    if (playground.pid == 0) _exit(prctl(PR_SET_PDEATHSIG, SIGTERM) || playground_serve(&options, NULL));
    close(url_pipe[1]);
    assert_true(read(url_pipe[0], url, sizeof url - 1) > 0);
    close(url_pipe[0]);
    playground.port = (uint16_t)strtoul(strrchr(url, ':') + 1, NULL, 10);
    (void)snprintf(token, sizeof token, "%s", strchr(url, '#') + 1);
    assert_true(strlen(token) == 32 && memcmp(token + 16, token + 24, 8) != 0);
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
    const struct path path = sub(&dir, "bin/dsdn-replay");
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
    assert_response(request_log("echo $1 $2 $3 $5 $6 >\"$4\""), 200, "export log -o --force --quiet\n");
    assert_int_equal(access(sub(&dir, "log.dsdn").text, F_OK), -1);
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

/* ---- access and files ---- */

/* Each # in `head` stands for the port, and each $ for the token. */
static struct reply exchange(const char *head, const char *body)
{
    struct dsdn_text t;
    int fd = dial(playground);
    dsdn_text_init(&t, 1 << 20, 0);
    for (; *head; head++)
        if (*head == '#')
            dsdn_text_format(&t, "%u", playground.port);
        else
            dsdn_text_put(&t, *head == '$' ? token : head, *head == '$' ? strlen(token) : 1);
    dsdn_text_format(&t, "\r\nContent-Length: %zu\r\n\r\n", strlen(body));
    dsdn_text_put(&t, body, strlen(body));
    say(fd, t.bytes, t.len);
    struct reply reply = hear(fd, false);
    dsdn_text_free(&t);
    close(fd);
    return reply;
}

static void check(const char *head, const char *body, int status, const char *part)
{
    struct reply r = exchange(head, body);
    if (!r.whole || r.status != status || !(strstr(r.head, part) || strstr(r.body, part)))
        fail_msg("%s: expected %d with %s\n%s%.500s", head, status, part, r.head, r.body);
    free(r.body);
}

#define HOST  " HTTP/1.1\r\nHost: localhost:#"
#define OWNER HOST "\r\nAuthorization: Bearer $"

static void only_its_own_page_is_admitted(void **unused)
{
    static const struct {
        const char *head;
        int status;
        const char *part;
    } cases[] = {{"GET /" HOST, 200, "text/html"},
                 {"GET /style.css" HOST, 200, "text/css"},
                 {"GET /main.js" HOST, 200, "X-Content-Type-Options: nosniff"},
                 {"GET /editor.js" HOST, 200, "Cache-Control: no-store"},
                 {"GET /main" HOST, 404, "frame-ancestors 'none'"},
                 {"GET /" HOST "0", 403, "WRONG_HOST"},
                 {"GET / HTTP/1.0", 403, "WRONG_HOST"},
                 {"GET /" HOST "\r\nOrigin: http://localhost:#", 200, "default-src 'none'"},
                 {"GET /" HOST "\r\nOrigin: file://localhost:#", 403, "WRONG_ORIGIN"},
                 {"GET /" HOST "\r\nOrigin: http://localhost:#0", 403, "WRONG_ORIGIN"},
                 {"GET /api/log" HOST, 403, "WRONG_TOKEN"},
                 {"POST /api/stop" OWNER "0", 403, "WRONG_TOKEN"},
                 {"POST /api/stop" HOST "\r\nAuthorization: Bearer", 403, "WRONG_TOKEN"},
                 {"GET /api/setup" OWNER, 200, "\"verifier\":false"},
                 {"GET /verifier/index.js" HOST, 404, "no verifier"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        check(cases[i].head, "", cases[i].status, cases[i].part);
    assert_false(mkdir(sub(&dir, "verifier").text, 0700) || mkdir(sub(&dir, "verifier/dist").text, 0700));
    spew_private(sub(&dir, "verifier/dist/verifier.wasm").text, "module");
    check("GET /api/setup" OWNER, "", 200, "\"verifier\":true");
    check("GET /verifier/verifier.wasm" HOST, "", 200, "application/wasm");
    spew_private(sub(&dir, "verifier/dist/index.js").text, "script");
    check("GET /verifier/index.js" HOST, "", 200, "text/javascript");
    assert_int_equal(truncate(sub(&dir, "verifier/dist/index.js").text, (16 << 20) + 1), 0);
    check("GET /verifier/index.js" HOST, "", 404, "no verifier");
    token[31] = 'x';
    check("GET /api/setup" OWNER, "", 403, "WRONG_TOKEN");
}

static void compilers_are_looked_for_as_the_build_does(void **unused)
{
    static const char *const cases[][3] = {{"none:bin", "", "\"clang\",\"installed\":true"},
                                           {"none", "", "\"clang\",\"installed\":false"},
                                           {"none", ".", "\"clang\",\"installed\":true"},
                                           {"bin", "none", "\"clang\",\"installed\":false"},
                                           {"bin", ".", "\"go\",\"installed\":false"}};
    char *path = strdup(getenv("PATH"));
    (void)unused;
    assert_false(chdir(dir.text) || symlink("/bin/sh", "bin/clang"));
    spew_private("bin/go", "not executable");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_text t;
        assert_false(setenv("PATH", cases[i][0], 1) || setenv("WASI_SDK_PATH", cases[i][1], 1));
        dsdn_text_init(&t, 1 << 20, 0);
        dsdn_text_open(&t, '{');
        languages_describe(&t);
        assert_non_null(strstr(t.bytes, cases[i][2]));
        assert_non_null(strstr(t.bytes, "{\"id\":\"rust\",\"title\":\"Rust\",\"file\":\"main.rs\""));
        assert_non_null(strstr(t.bytes, "{\"id\":\"sort\",\"title\":\"Sort lines\",\"language\":\"go\""));
        assert_non_null(strstr(t.bytes, "\"arguments\":\"-r\",\"input\":\"Jakarta"));
        dsdn_text_free(&t);
    }
    assert_false(setenv("PATH", path, 1) || unsetenv("WASI_SDK_PATH") || chdir("/"));
    free(path);
}

/* ---- runs.  The program prints a description of its workload. ---- */

static struct dsdn client;
static rlim_t limits[2]; /* of memory and of a file */
static bool lacks_receipt;
static char printed[TASK_TEXT_MAX + 2];

/* A limit on memory would stop the sanitizers. */
int __wrap_setrlimit(int resource, const void *limit);
int __wrap_setrlimit(int resource, const void *limit)
{
    if (resource == RLIMIT_DATA || resource == RLIMIT_FSIZE)
        limits[resource == RLIMIT_FSIZE] = ((const struct rlimit *)limit)->rlim_max;
    return 0;
}

INSTEAD(int, dsdn_open, (const struct dsdn_options *o, struct dsdn **opened, ERROR))
{
    (void)why;
    client.options = *o;
    *opened = &client;
    return DSDN_OK;
}

INSTEAD(void, dsdn_close, (struct dsdn * a))
{
    (void)a;
}

INSTEAD(int, project_compile, (struct project * p, ERROR))
{
    const struct source *last = &p->sources.files[p->sources.cnt - 1];
    agent_info(&client, "%s %s %u", p->sources.files->name, last->name, (unsigned)last->size);
    return last->size ? DSDN_OK : dsdn_fail(why, DSDN_E_USAGE, "empty source");
}

INSTEAD(int, dsdn_run_workload,
        (struct dsdn * a, const struct dsdn_run_options *o, uint8_t workload[32], ERROR))
{
    (void)why;
    agent_info(a, "%s", "not from the compiler");
    if (!strcmp(o->input_bytes, "slow")) (void)raise(SIGALRM);
    (void)snprintf(printed, sizeof printed, "input=%zu arguments=%zu steps=%u", o->input_len, o->argument_cnt,
                   (unsigned)o->steps);
    if (!strcmp(o->input_bytes, "long"))
        (void)snprintf(printed, sizeof printed, "%*s", TASK_TEXT_MAX + 1, "yz");
    if (!strcmp(o->input_bytes, "limits")) {
        int on_death = 0;
        (void)prctl(PR_GET_PDEATHSIG, &on_death);
        (void)snprintf(printed, sizeof printed, "%s %us GiB=%u,%u alarm=%d tmp=%d term=%d %s",
                       a->options.home, a->options.timeout_s, (unsigned)(limits[0] >> 30),
                       (unsigned)(limits[1] >> 30), alarm(0) > 0, !strcmp(getenv("TMPDIR"), dir.text),
                       on_death == SIGTERM, o->arguments[0]);
    }
    lacks_receipt = !strcmp(o->input_bytes, "unbilled");
    memset(workload, 7, 32);
    return DSDN_OK;
}

INSTEAD(int, dsdn_get_result,
        (struct dsdn * a, const uint8_t workload[32], bool with_store, struct dsdn_result **result, ERROR))
{
    struct work_result *r = calloc(1, sizeof *r);
    (void)a, (void)workload, (void)with_store, (void)why;
    r->result = (struct dsdn_result){.output = (const uint8_t *)printed, .output_len = strlen(printed)};
    *result = &r->result;
    return DSDN_OK;
}

/* Unless it lacks its receipt, the workload has already left the log. */
INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    static struct chain chain;
    uint8_t key[32];
    (void)f;
    if (chain.log.engine) return chain_state(&chain);
    chain_open(&chain, &(struct chain_options){.version = NEWEST_MAJOR});
    memset(key, 7, 32);
    if (lacks_receipt && !dsdn_table_reserve(&chain_state(&chain)->tables[dsdn_TABLE_workload], 1, NULL))
        dsdn_workload_insert(chain_state(&chain), key);
    return chain_state(&chain);
}

INSTEAD(int, dsdn_poll, (struct dsdn * a, uint32_t wait_ms, ERROR))
{
    static int polls;
    (void)why;
    if (!lacks_receipt || !wait_ms || ++polls > 2) _exit(1);
    dsdn_workload_edit((struct dsdn_state *)follower_state(&a->follower), 0)->receipt[0] = a->connected =
        polls == 2;
    return DSDN_OK;
}

static void a_run_has_limits_and_reports_its_stages(void **unused)
{
    static const struct {
        const char *language, *input;
        int source_len, input_len, argument_cnt, status;
        const char *part;
    } cases[] = {
        {"c", "", 1, 0, 0, 200,
         "{\"stage\":\"building\"}\n{\"compiler\":\"main.c main.c "
         "1\"}\n{\"stage\":\"submitting\"}\n{\"stage\":\"running\"}\n{\"result\":"},
        {"go", "", 262144, 0, 0, 200, "go.mod main.go 262144"},
        {"rust", "", 0, 0, 0, 200, "Cargo.toml main.rs 0\"}\n{\"error\":"},
        {"c", "", 1, 262144, 64, 200, "input=262144 arguments=64 steps=1000000000\",\"workload\":\"0707"},
        {"c", "long", 1, 0, 0, 200, " y\""},
        {"c", "", 1, 0, 0, 200, "\n{\"workload\":{"},
        {"c", "slow", 1, 0, 0, 200, "time limit"},
        {"c", "limits", 1, 0, 1, 200, "home 150s GiB=4,1 alarm=1 tmp=1 term=1 a\""},
        {"c", "unbilled", 1, 0, 0, 200, "\"state\":\"queued\""},
        {"c", "", 262145, 0, 0, 413, "TOO_LARGE"},
        {"c", "", 1, 262145, 0, 413, "TOO_LARGE"},
        {"c", "", 1, 0, 65, 413, "TOO_LARGE"},
        {"cc", "", 1, 0, 0, 400, "MALFORMED"}};
    static const char *const malformed[] = {
        "",
        "{\"source\":\"\",\"input\":\"\",\"arguments\":[]}",
        "{\"language\":\"c\",\"input\":\"\",\"arguments\":[]}",
        "{\"language\":\"c\",\"source\":\"\",\"arguments\":[]}",
        "{\"language\":\"c\",\"source\":\"\",\"input\":\"\"}",
        "{\"language\":\"c\",\"source\":\"\",\"input\":\"\",\"arguments\":1}",
        "{\"language\":\"c\",\"source\":\"\",\"input\":\"\",\"arguments\":[1]}"};
    static char body[TASK_TEXT_MAX + 1024];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *end =
            body + snprintf(body, sizeof body,
                            "{\"language\":\"%s\",\"source\":\"%*s\",\"input\":\"%*s\",\"arguments\":[",
                            cases[i].language, cases[i].source_len, "", cases[i].input_len, cases[i].input);
        for (int j = 0; j < cases[i].argument_cnt; j++) end = stpcpy(end, j ? ",\"a\"" : "\"a\"");
        memcpy(end, "]}", 3);
        check("POST /api/run" OWNER, body, cases[i].status, cases[i].part);
    }
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        check("POST /api/run" OWNER, malformed[i], 400, "MALFORMED");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_export_that_fails_or_times_out_is_incomplete), TEST(an_export_that_is_stopped_is_incomplete),
        TEST(only_its_own_page_is_admitted), TEST(compilers_are_looked_for_as_the_build_does),
        TEST(a_run_has_limits_and_reports_its_stages)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

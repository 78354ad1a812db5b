/* link: dsdn_deploy --wrap=client_space_open --wrap=client_space_close --wrap=client_space_wait
   --wrap=client_space_turn --wrap=client_space_progress --wrap=client_space_flush --wrap=client_space_fund
   --wrap=remote_calls --wrap=agent_now --wrap=clock_ticks --wrap=client_quote_placement
   --wrap=space_requests_ask --wrap=agent_begin --wrap=agent_end --wrap=agent_turn --wrap=follower_state
   --wrap=client_job_taken --wrap=client_run_on_terms --wrap=dsdn_run_local --wrap=dsdn_get_result
   --wrap=dsdn_free_result --wrap=client_workloads_find --wrap=clock_time --wrap=clock_sleep
   --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=dsdn_carry_fd --wrap=dsdn_client_due */
/* The runs, logs and local server of a deployment (docs/reference/deploy.md).  Results and the gateway's
 * responses are scripted. */
#include "tests/support/client_space_rig.h"

#include "products/compute/client/deploy/run.h"
#include "products/compute/client/deploy/store.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/workloads.h"
#include "products/compute/handler/logbook.h"
#include "tests/support/empty_program.h"
#include "products/compute/wasi/link.h"
#include "roles/storage/chunk.h"

#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

/* ---- nodes ---- */

static struct {
    struct dsdn_result result;
    struct dsdn_row_worker worker;
    bool has_one_operator;
    uint64_t free_at_ms;
    int workload_rc;
    void (*meanwhile)(void);
    char asked[512], stages[64], folder[AGENT_PATH_LEN];
} nodes;
static struct deploy_run run;

INSTEAD(int, agent_begin, (struct dsdn * a, enum agent_use use, ERROR))
{
    (void)use, (void)why;
    a->depth++;
    return DSDN_OK;
}

INSTEAD(int, agent_end, (struct dsdn * a, int rc))
{
    a->depth--;
    return rc;
}

INSTEAD(int, agent_turn, (struct dsdn * a, uint32_t wait_ms, ERROR))
{
    (void)a, (void)why;
    rig.now_ms += wait_ms;
    if (nodes.free_at_ms && rig.now_ms >= nodes.free_at_ms) nodes.worker.busy = 0;
    return DSDN_OK;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    static struct dsdn_state state;
    static uint64_t live = 1;
    (void)f;
    state.tables[dsdn_TABLE_worker] = (struct dsdn_table){
        .rows = (uint8_t *)&nodes.worker, .live = &live, .row_end = 1, .row_size = sizeof nodes.worker};
    return &state;
}

INSTEAD(int, client_job_taken, (const struct job *j, const struct dsdn *a, ERROR))
{
    (void)a, (void)why;
    return nodes.has_one_operator && j->asks.replicas > 1 ? DSDN_E_INCOMPLETE : DSDN_OK;
}

static void note_run(const char *how, const struct dsdn_run_options *o)
{
    (void)snprintf(nodes.asked, sizeof nodes.asked,
                   "%s %s steps=%llu nodes=%u copies=%u days=%u stdin=%.*s path=%s arguments=%zu", how,
                   o->program, (unsigned long long)o->steps, o->nodes, o->copies, o->days, (int)o->input_len,
                   o->input_bytes ? (const char *)o->input_bytes : "", o->input ? o->input : "",
                   o->argument_cnt);
    (void)snprintf(nodes.folder, sizeof nodes.folder, "%s", o->folder_cnt ? *o->folders : "");
    nodes.folder[strcspn(nodes.folder, ":")] = 0;
    assert_memory_equal(o->program_bytes, "\0asm", 4);
    if (nodes.meanwhile) nodes.meanwhile();
}

INSTEAD(int, client_run_on_terms,
        (struct dsdn * a, const struct dsdn_run_options *o, const struct work_terms *terms, uint8_t workload[32], ERROR))
{
    (void)why;
    assert_int_equal(a->depth, 0);
    assert_true(o->is_public && !terms->privacy);
    note_run(terms->keeps_steps ? "heavy" : "sized", o);
    memset(workload, 7, 32);
    return nodes.workload_rc;
}

INSTEAD(int, dsdn_run_local,
        (const struct dsdn_options *client, const struct dsdn_run_options *o, struct dsdn_result **result,
         ERROR))
{
    (void)client, (void)why;
    note_run("local", o);
    *result = &nodes.result;
    return DSDN_OK;
}

INSTEAD(int, dsdn_get_result,
        (struct dsdn * a, const uint8_t workload[32], bool with_store, struct dsdn_result **result, ERROR))
{
    (void)a, (void)why;
    assert_true(workload[31] == 7 && !with_store);
    *result = &nodes.result;
    return DSDN_OK;
}

INSTEAD(void, dsdn_free_result, (struct dsdn_result * result))
{
    (void)result;
}

INSTEAD(int, client_workloads_find, (const struct dsdn *a, const char *text, uint8_t workload[32], ERROR))
{
    (void)a, (void)text, (void)workload;
    return nodes.workload_rc ? dsdn_fail(why, nodes.workload_rc, "scripted") : DSDN_OK;
}

/* ---- projects ---- */

static void on_stage(void *self, enum deploy_stage stage, const char *line)
{
    (void)self, (void)line;
    nodes.stages[strlen(nodes.stages)] = "BUSW"[stage];
}

static int set_up(void **state)
{
    start(state);
    memset(&nodes, 0, sizeof nodes);
    nodes.result = (struct dsdn_result){.output = (const uint8_t *)"answer",
                                        .output_len = 6,
                                        .log = (const uint8_t *)"note",
                                        .log_len = 4,
                                        .exited = true};
    w.options.stage = on_stage;
    put("p/index.html", "page");
    spew("p/handler.wasm", EMPTY_WASI_PROGRAM, sizeof EMPTY_WASI_PROGRAM - 1);
    return setenv("TMPDIR", rig.dir.text, 1);
}

static int tear_down(void **state)
{
    deploy_run_free(&run);
    return unsetenv("TMPDIR") || stop(state);
}

static int deploy(const char *intent)
{
    put("p/dsdn.yaml", intent);
    deploy_run_free(&run);
    memset(nodes.stages, 0, sizeof nodes.stages);
    memset(w.notices, 0, sizeof w.notices);
    return deploy_project(&w.client, "p", &w.options, &w.d, &run, &rig.error);
}

static int exec(const char *input)
{
    deploy_run_free(&run);
    struct deploy_options options = w.options;
    options.running = &(struct deploy_running){.request.run = {.arguments = (const char *[]){"x", "y"}, .argument_cnt = 2, .input = input}};
    return deploy_exec(&w.client, &options, &run, &rig.error);
}

#define assert_has(text, part) assert_string_equal(strstr(text, part) ? (part) : (text), part)

/* text: the log, or a part of the error. */
static void expect_log(int rc, const char *text)
{
    uint8_t *log;
    size_t len;
    assert_int_equal(deploy_logs(&w.client, &w.options, NULL, &log, &len, &rig.error), rc);
    if (rc) assert_has(rig.error.message, text);
    assert_true(rc || (len == strlen(text) && !memcmp(log, text, len)));
    free(log);
}

/* ---- runs ---- */

static void the_intent_decides_how_a_program_runs(void **state)
{
    static const struct {
        const char *name, *intent, *asked;
        bool has_one_operator;
        unsigned warnings;
    } cases[] = {{"here", "type: batch", "local here.wasm steps=10000000000", false, 0},
                 {"test", "{type: batch, visibility: public}",
                  "sized test.wasm steps=10000000000 nodes=0 copies=3 days=0", true, 0},
                 {"test", "{type: ai, visibility: public}", "heavy test.wasm steps=17179869184", false, 1},
                 {"test", "{type: ai, visibility: public, priority: high}", "nodes=0 copies=4", true, 1}};
    (void)state;
    w.options.days = 9;
    for (size_t i = 0; i < COUNT(cases); i++) {
        w.options.name = cases[i].name;
        nodes.has_one_operator = cases[i].has_one_operator;
        RIG_OK(deploy(cases[i].intent));
        assert_has(nodes.asked, cases[i].asked);
        assert_string_equal(nodes.stages, "BUSW");
        assert_int_equal(w.notices[DSDN_NOTICE_WARNING], cases[i].warnings);
        assert_true(w.paid.bytes == 10 + DEPLOY_RECORD_MAX && w.paid.files == 3 && w.space.options.days == 9);
        RIG_OK(deploy_find(&w.client, &w.options, &w.d, &rig.error));
        assert_true(w.d.outcome == DEPLOY_SUCCEEDED && w.d.workload[31] == (i ? 7 : 0) &&
                    w.d.spec.nodes == (i > 0));
        assert_false(dsdn_zero32(w.d.program) || *w.d.url || *nodes.folder);
    }
    rig_expect(published(), ".dsdn/output", "answer");
    expect_log(DSDN_OK, "note");
    nodes.has_one_operator = false;
    RIG_OK(exec(NULL));
    assert_has(nodes.asked, "nodes=2");
    assert_string_equal(nodes.stages, "BUSW");
    assert_false(w.space.options.writes);
}

static void only_low_priority_waits_for_a_processor(void **state)
{
    (void)state;
    w.options.is_public = true;
    nodes.worker =
        (struct dsdn_row_worker){.on_ring = true, .cpu = 1, .memory_mb = 256, .slots = 1, .busy = 1};
    RIG_OK(deploy("type: batch"));
    assert_int_equal(deploy("{type: batch, priority: low}"), DSDN_E_INCOMPLETE);
    expect_log(DSDN_OK, "note"); /* the previous deployment is back */
    RIG_OK(exec(NULL));
    w.options.name = "first";
    assert_int_equal(deploy("{type: batch, priority: low}"), DSDN_E_INCOMPLETE);
    assert_null(run.result);
    expect_log(DSDN_E_INCOMPLETE, "no result");
    nodes.worker.memory_mb = 255; /* no node fits, which the submission reports */
    nodes.workload_rc = DSDN_E_IO;
    assert_int_equal(exec(NULL), DSDN_E_IO);
    nodes.worker.memory_mb = 256;
    nodes.worker.on_ring = false;
    assert_int_equal(exec(NULL), DSDN_E_IO);
    nodes.worker.on_ring = true;
    nodes.free_at_ms = rig.now_ms + 2000;
    w.notices[DSDN_NOTICE_INFO] = 0;
    assert_int_equal(exec(NULL), DSDN_E_IO);
    assert_true(!nodes.worker.busy && w.notices[DSDN_NOTICE_INFO] == 1);
}

static void a_failed_run_is_recorded(void **state)
{
    static const struct {
        bool exited;
        int code, exit_code; /* -1: there is none to rely on */
        uint64_t steps;
    } cases[] = {{true, DSDN_E_INCOMPLETE, 3, 10000000000},
                 {true, DSDN_E_PROOF, -1, 1},
                 {false, DSDN_E_PROOF, -1, 10000000000},
                 {false, DSDN_E_INCOMPLETE, -1, 9999999999},
                 {false, DSDN_E_INCOMPLETE, -1, 10000000000}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        nodes.result = (struct dsdn_result){.exited = cases[i].exited,
                                            .exit_code = 3,
                                            .steps = cases[i].steps,
                                            .failure = {.code = cases[i].code, .message = "a\033b"}};
        assert_int_equal(deploy("type: batch"), cases[i].code);
        assert_int_equal(run.result->exited ? (int)run.result->exit_code : -1, cases[i].exit_code);
        assert_int_equal(run.result->steps, cases[i].steps);
        assert_has(w.d.ending, "a?b");
    }
    RIG_OK(deploy_find(&w.client, &w.options, &w.d, &rig.error));
    assert_int_equal(w.d.outcome, DEPLOY_FAILED);
    nodes.result = (struct dsdn_result){.exited = true, .failure.code = DSDN_E_PROOF};
    RIG_OK(exec(NULL));
    assert_false(run.result->exited);
}

static void a_module_that_traps_in_its_trial_is_not_uploaded(void **state)
{
    static const uint8_t trapping[] = "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\7\14\1\10dsdn_run\0\0\12\5\1\3\0\0\13";
    (void)state;
    spew("p/handler.wasm", trapping, sizeof trapping - 1);
    nodes.result = (struct dsdn_result){.failure = {.code = DSDN_E_INCOMPLETE, .message = "trapped"}};
    w.options.is_public = true;
    assert_int_equal(deploy("type: batch"), DSDN_E_INCOMPLETE);
    assert_true(run.result && !w.d.time_ms);
    assert_string_equal(nodes.stages, "B");
    assert_int_equal(deploy_find(&w.client, &w.options, &w.d, &rig.error), DSDN_E_NOT_FOUND);
    w.options.force = true;
    assert_int_equal(deploy("type: batch"), DSDN_E_INCOMPLETE);
    RIG_OK(deploy_find(&w.client, &w.options, &w.d, &rig.error));
    assert_true(w.d.outcome == DEPLOY_FAILED && dsdn_zero32(w.d.workload));
}

static void check_input_folder(void)
{
    char path[AGENT_PATH_LEN];
    RIG_OK(client_path(nodes.folder, "d/a", path, &rig.error));
    assert_string_equal(content(path), "nested");
    assert_int_equal(count_entries(nodes.folder), 2);
}

static void the_input_comes_from_the_bucket(void **state)
{
    char longest[NAME_MAX + 16];
    (void)state;
    put("p/input", "text");
    RIG_OK(deploy("type: batch"));
    assert_has(nodes.asked, "stdin=text path= arguments=0");
    RIG_OK(exec("other"));
    assert_has(nodes.asked, "stdin= path=other arguments=2");
    assert_int_equal(unlink("p/input"), 0);
    put("p/input/d/a", "nested");
    (void)snprintf(longest, sizeof longest, "p/input/%0*d", NAME_MAX, 0);
    put(longest, "");
    nodes.meanwhile = check_input_folder;
    RIG_OK(deploy("type: batch"));
    assert_int_equal(access(nodes.folder, F_OK), -1);
    rig_put(published(), ".dsdn/input/../outside", "x");
    side_flush(&rig.sides[1]);
    assert_int_equal(exec(NULL), DSDN_E_MALFORMED);
}

static void deploy_a_site(void)
{
    struct deployment d;
    put("p/dsdn.yaml", "type: static");
    RIG_OK(deploy_project(&w.client, "p", &w.options, &d, &(struct deploy_run){.result = NULL}, &rig.error));
}

static void a_result_is_not_stored_in_a_newer_deployment(void **state)
{
    (void)state;
    nodes.meanwhile = deploy_a_site;
    assert_int_equal(deploy("type: batch"), DSDN_E_EXISTS);
    rig_expect(published(), ".dsdn/output", NULL);
    assert_int_equal(exec(NULL), DSDN_E_USAGE);
    expect_log(DSDN_E_USAGE, "static site");
}

static void a_short_name_means_the_deployment_before_a_workload(void **state)
{
    static const char *const names[] = {"abcdef0", "abcdef01", NULL};
    uint8_t workload[32];
    (void)state;
    for (size_t i = 0; i < COUNT(names); i++) {
        w.options.name = names[i];
        RIG_OK(deploy("type: static"));
        assert_string_equal(nodes.stages, "BUSW");
    }
    assert_string_equal(w.d.name, "p-files");
    assert_int_equal(deploy_find(&w.client, &w.options, &w.d, &rig.error), DSDN_E_USAGE);
    RIG_OK(deploy_find_workload(&w.client, 0, "abcdef01", workload, &rig.error));
    assert_int_equal(deploy_find_workload(&w.client, 4, "abcdef0", workload, &rig.error), DSDN_E_NOT_FOUND);
    assert_int_equal(w.space.options.number, 4);
    nodes.workload_rc = DSDN_E_USAGE;
    assert_int_equal(deploy_find_workload(&w.client, 0, "p", workload, &rig.error), DSDN_E_NOT_FOUND);
    assert_int_equal(deploy_find_workload(&w.client, 0, "abc", workload, &rig.error), DSDN_E_USAGE);
}

/* ---- the log of a handler ---- */

static struct response {
    long status; /* 0: no connection */
    const char *body, *query;
    int rc;
    const char *lines;
    bool missed;
} response;

INSTEAD(uint64_t, clock_time, (void))
{
    return rig.now_ms;
}

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    rig.now_ms += ms;
}

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *r, struct dsdn_http_call **call, ERROR))
{
    char host[128], url[512];
    (void)http, (void)call, (void)why;
    (void)snprintf(url, sizeof url, "%s.dsdn/log%s", w.d.url, response.query);
    assert_string_equal(r->url, url);
    assert_true(sscanf(url, "https://%127[^:]", host) == 1 && r->get && r->answer_max > LOGBOOK_BYTES);
    assert_true(logbook_check(r->authorization + strlen("Authorization: "), rig.key.public_key, w.d.id, host,
                              rig.now_ms));
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    (void)call;
    *answer = (struct dsdn_http_answer){.end = response.status ? DSDN_HTTP_ANSWERED : DSDN_HTTP_CONNECT,
                                        .status = response.status,
                                        .body = bucket_key_of(response.body)};
    return true;
}

static bool is_cancelled(void *self)
{
    return *(bool *)self;
}

static void following_a_log_outlasts_a_restart_of_the_gateway(void **state)
{
    static const struct response steps[] = {{503, "", "?from=0", .rc = DSDN_E_IO},
                                            {200, "10\nab\n", "?from=0", .lines = "ab\n"},
                                            {200, "13\n", "?from=13", .lines = ""},
                                            {0, "", "?from=13", .rc = DSDN_E_AGAIN},
                                            {429, "", "?from=13", .rc = DSDN_E_AGAIN},
                                            {500, "", "?from=13", .rc = DSDN_E_AGAIN},
                                            {200, "90\nc\n", "?from=13", .lines = "c\n", .missed = true},
                                            {200, "92\nd\n", "?from=92", .lines = "d\n"},
                                            {200, "5\n", "?from=94", .lines = "", .missed = true},
                                            {499, "", "?from=5", .rc = DSDN_E_IO},
                                            {404, "", "?from=5", .rc = DSDN_E_NOT_FOUND},
                                            {200, "\n", "?from=5", .rc = DSDN_E_MALFORMED},
                                            {200, "5 x\n", "?from=5", .rc = DSDN_E_MALFORMED}};
    struct deploy_tail tail = {.open = false};
    bool cancelled = false;
    uint8_t *log;
    size_t len;
    (void)state;
    w.client.options.cancelled = is_cancelled;
    w.client.options.self = &cancelled;
    w.options.gateway = "https://gateway.invalid:81";
    RIG_OK(deploy("visibility: public"));
    response = (struct response){200, "1\n", .query = ""};
    expect_log(DSDN_OK, "1\n");
    response = (struct response){403, "{\"message\":\"no\"}", .query = ""};
    expect_log(DSDN_E_IO, "gateway.invalid:81 answered 403: no");
    response.body = "<html>";
    expect_log(DSDN_E_IO, "answered 403");
    response = (struct response){200, "", .query = ""};
    expect_log(DSDN_OK, "");
    RIG_OK(deploy_logs(&w.client, &w.options, &tail, &log, &len, &rig.error));
    const uint64_t begun = rig.now_ms;
    for (size_t i = 0; i < COUNT(steps); i++) {
        response = steps[i];
        assert_int_equal(deploy_tail_next(&tail, &log, &len, &rig.error), response.rc);
        assert_int_equal(rig.now_ms - begun, 1000 * i);
        if (!response.rc)
            assert_true(len == strlen(response.lines) && !memcmp(log, response.lines, len) &&
                        tail.missed == response.missed);
        free(log);
    }
    cancelled = true;
    assert_int_equal(deploy_tail_next(&tail, &log, &len, &rig.error), DSDN_E_INTERRUPTED);
    deploy_tail_close(&tail);
    assert_true(dsdn_zero32(tail.key.secret));
}

/* ---- dsdn open ---- */

static struct {
    int idle, socket;
    char host[64], reply[2048];
    bool uses_old_host;
    const char *request; /* NULL: for the first page */
    uint16_t port;
} browser;

INSTEAD(int, dsdn_carry_fd, (const struct dsdn_carry *carrier))
{
    (void)carrier;
    return browser.idle;
}

INSTEAD(uint64_t, dsdn_client_due, (const struct dsdn_client *client))
{
    (void)client;
    return 0;
}

static void read_reply(void)
{
    size_t len = strlen(browser.reply);
    rig_step();
    if (!recv(browser.socket, browser.reply + len, sizeof browser.reply - 1 - len, MSG_DONTWAIT))
        w.turn_rc = DSDN_E_INTERRUPTED;
}

static void request_page(void *self, const char *url)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)strtoul(strrchr(url, ':') + 1, NULL, 10)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    (void)self;
    if (!browser.uses_old_host) assert_int_equal(sscanf(url, "http://%63[^/]", browser.host), 1);
    assert_int_equal(strspn(browser.host, "0123456789abcdef"), 32);
    assert_int_equal(connect(browser.socket, (const struct sockaddr *)&address, sizeof address), 0);
    dprintf(browser.socket, "%s%s\r\nConnection: close\r\n\r\n",
            browser.request ? browser.request : "GET / HTTP/1.1\r\nHost: ", browser.host);
    w.on_turn = read_reply;
}

static int browse(bool uses_old_host)
{
    browser.uses_old_host = uses_old_host;
    browser.idle = eventfd(0, 0);
    browser.socket = socket(AF_INET, SOCK_STREAM, 0);
    memset(browser.reply, 0, sizeof browser.reply);
    int rc = deploy_serve(&w.client, &w.options, &(struct deploy_serving){.port = browser.port}, request_page, &rig.error);
    close(browser.idle);
    close(browser.socket);
    w.on_turn = NULL;
    w.turn_rc = 0;
    return rc;
}

static void a_private_site_is_served_only_under_its_newest_token(void **state)
{
    (void)state;
    memcpy(w.client.follower.genesis.hash, t.side->options.genesis, 32);
    RIG_OK(deploy("type: batch"));
    assert_int_equal(browse(false), DSDN_E_USAGE);
    put("p/asset.wasm", "");
    RIG_OK(deploy(""));
    assert_string_equal(list("dsdn://test", true),
                        ".dsdn/deploy.json .dsdn/handler.wasm asset.wasm index.html ");
    expect_log(DSDN_E_USAGE, "dsdn open");
    RIG_OK(exec(NULL));
    assert_has(nodes.asked, "local test.wasm steps=200000000 ");
    RIG_OK(browse(false));
    assert_has(browser.reply, "\r\n\r\npage");
    assert_has(browser.reply, "Referrer-Policy: same-origin");
    assert_has(browser.reply, "Cross-Origin-Resource-Policy: same-origin");
    assert_has(browser.reply, "X-Frame-Options: SAMEORIGIN");
    RIG_OK(browse(true));
    assert_has(browser.reply, "HTTP/1.1 403");
}

static void the_local_server_needs_a_host_and_its_own_port(void **unused)
{
    static const char *const refused[] = {"GET / HTTP/1.0\r\nReferer: ", "GET / HTTP/1.1\r\nHost: a@",
                                          "GET /api/a HTTP/1.1\r\nHost: a"};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    (void)unused;
    RIG_OK(deploy(""));
    for (size_t i = 0; i < COUNT(refused); i++) {
        browser.request = refused[i];
        RIG_OK(browse(false));
        assert_has(browser.reply, "this site is private");
    }
    browser.request = NULL;
    int taken = socket(AF_INET, SOCK_STREAM, 0);
    assert_false(bind(taken, (struct sockaddr *)&address, len) || listen(taken, 1) ||
                 getsockname(taken, (struct sockaddr *)&address, &len));
    browser.port = ntohs(address.sin_port);
    assert_int_not_equal(browse(false), DSDN_OK);
    assert_string_equal(browser.reply, "");
    browser.port = 0;
    close(taken);
}

static void only_a_handler_has_a_log_to_follow(void **unused)
{
    struct deploy_tail tail = {.open = false};
    uint8_t *log;
    size_t len;
    (void)unused;
    w.options.is_public = true;
    w.options.gateway = NULL;
    RIG_OK(deploy("type: batch"));
    RIG_OK(deploy_logs(&w.client, &w.options, &tail, &log, &len, &rig.error));
    assert_true(!tail.open && len == 4);
    free(log);
    assert_int_equal(unlink("p/index.html"), 0);
    RIG_OK(deploy("type: web_app"));
    assert_string_equal(list("dsdn://test", true), ".dsdn/deploy.json .dsdn/handler.wasm ");
    RIG_OK(deploy_logs(&w.client, &w.options, &tail, &log, &len, &rig.error));
    assert_string_equal(tail.gateway, DEPLOY_GATEWAY);
    deploy_tail_close(&tail);
}

static void note_line(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)level;
    (void)snprintf(nodes.asked, sizeof nodes.asked, "%s", text);
}

static void the_local_server_runs_the_handler_for_any_method(void **unused)
{
    (void)unused;
    memcpy(w.client.follower.genesis.hash, t.side->options.genesis, 32);
    RIG_OK(deploy(""));
    w.client.options.notice = note_line;
    browser.request = "DELETE /api/a HTTP/1.1\r\nHost: ";
    RIG_OK(browse(false));
    browser.request = NULL;
    assert_has(browser.reply, "HTTP/1.1 502"); /* it prints nothing */
    assert_has(nodes.asked, "DELETE /api/a");
    w.turn_rc = DSDN_E_IO;
    assert_int_equal(browse(false), DSDN_E_IO);
}

static void roll_back(void)
{
    struct deployment d;
    RIG_OK(deploy_rollback(&w.client, &w.options, NULL, &d, &rig.error));
}

static void a_result_is_not_stored_after_a_rollback(void **unused)
{
    (void)unused;
    RIG_OK(deploy("type: static"));
    nodes.meanwhile = roll_back;
    assert_int_equal(deploy("type: batch"), DSDN_E_EXISTS);
    rig_expect(published(), ".dsdn/output", NULL);
}

static void the_linked_program_is_stored(void **unused)
{
    (void)unused;
    struct dsdn_wasi_linked linked;
    struct store s;
    uint8_t *bytes, id[32];
    size_t len;
    RIG_OK(deploy("type: batch"));
    RIG_OK(dsdn_wasi_link((struct dsdn_view){EMPTY_WASI_PROGRAM, sizeof EMPTY_WASI_PROGRAM - 1}, 0, &linked,
                          &rig.error));
    RIG_OK(store_find(&s, &w.client, &w.options, false, &w.d, &rig.error));
    dsdn_object_key(rig.key.public_key, bucket_id(s.bucket)->head, id);
    assert_memory_equal(w.d.id, id, 32);
    RIG_OK(store_close(&s,
                       store_read(&s, s.bucket, ".dsdn/program.wasm", linked.len, &bytes, &len, &rig.error)));
    assert_true(len == linked.len && w.d.bytes == len && !memcmp(bytes, linked.module, len));
    assert_int_equal(w.d.intent.priority, INTENT_NORMAL);
    assert_int_equal(access("upkeep", F_OK), 0);
    free(bytes);
    dsdn_wasi_linked_free(&linked);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_intent_decides_how_a_program_runs),
        TEST(only_low_priority_waits_for_a_processor),
        TEST(a_failed_run_is_recorded),
        TEST(a_module_that_traps_in_its_trial_is_not_uploaded),
        TEST(the_input_comes_from_the_bucket),
        TEST(a_result_is_not_stored_in_a_newer_deployment),
        TEST(a_short_name_means_the_deployment_before_a_workload),
        TEST(following_a_log_outlasts_a_restart_of_the_gateway),
        TEST(a_private_site_is_served_only_under_its_newest_token),
        TEST(the_local_server_needs_a_host_and_its_own_port),
        TEST(only_a_handler_has_a_log_to_follow),
        TEST(the_local_server_runs_the_handler_for_any_method),
        TEST(a_result_is_not_stored_after_a_rollback),
        TEST(the_linked_program_is_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

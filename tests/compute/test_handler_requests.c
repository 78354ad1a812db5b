/* link: dsdn_handler --wrap=dsdn_answer --wrap=dsdn_answer_header --wrap=dsdn_answer_error
   --wrap=dsdn_answer_text --wrap=dsdn_answer_not_modified --wrap=dsdn_request_head
   --wrap=dsdn_request_header --wrap=dsdn_request_address --wrap=sites_get --wrap=site_get_free
   --wrap=site_get_answer --wrap=site_get_read --wrap=serve_site --wrap=serve_wrong_method
   --wrap=workers_add --wrap=clock_ticks --wrap=clock_time --wrap=clock_gettime --wrap=dsdn_wasi_envelope
   --wrap=dsdn_limit_new */
/* Requests for handlers (docs/reference/deploy.md).  The modules are real; the server, sites, workers and
 * clocks are fakes. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/compute/wasi/link.h"
#include "products/compute/workload/workload.h"
#include "products/storage/gateway/serve.h"
#include "products/compute/handler/private.h"
#include "tests/support/fail_call.h"
#include "tests/support/wat.h"
#include "products/storage/gateway/limit.h"

#include <time.h>

struct request {
    struct dsdn_request r;
    uint8_t address;
    unsigned status;   /* 0: no answer yet */
    char answer[2048]; /* its headers and the start of its body */
};

struct site_get {
    bool head;
    size_t at;
};

static struct {
    struct handlers *h;
    struct request requests[260];
    size_t request_cnt, job_cnt, fetches, open_gets;
    struct work_item *jobs[8];
    struct dsdn_http_head head;
    struct dsdn_pair headers[128];
    struct dsdn_gateway_answer site[2]; /* to GET and HEAD; status 0: not known yet */
    struct dsdn_wasi_linked module;
    size_t arrived; /* bytes of the module */
    ssize_t beyond; /* what reading further returns */
    uint64_t now_ms, time_ms, cpu_ms, cpu_step_ms;
    uint8_t body_hash[32];
    char lines[2048];
} t;

#define APPEND(text, ...) (void)snprintf((text) + strlen(text), sizeof(text) - strlen(text), __VA_ARGS__)

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    APPEND(((struct request *)r)->answer, "%s: %s\n", name, value);
}

INSTEAD(void, dsdn_answer,
        (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    struct request *q = (struct request *)r;
    assert_int_equal(q->status, 0);
    q->status = status;
    APPEND(q->answer, "%s [%.*s]", type, (int)len, len ? (const char *)bytes : "");
    dsdn_workload_hash((struct dsdn_view){bytes, len}, t.body_hash);
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    __wrap_dsdn_answer(r, status, code, message, strlen(message));
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    __wrap_dsdn_answer(r, status, type, text->bytes, text->len);
    dsdn_text_free(text);
}

INSTEAD(void, dsdn_answer_not_modified, (struct dsdn_request * r, uint64_t len))
{
    assert_int_equal(len, DSDN_STREAM_OPEN);
    __wrap_dsdn_answer_error(r, 304, "not modified", "");
}

INSTEAD(void, serve_site,
        (struct sites * sites, struct dsdn_request *r, const uint8_t key[32], const struct site_ask *what))
{
    (void)sites;
    assert_true(key[0] == 1 && !r->state && !r->gone);
    __wrap_dsdn_answer_error(r, 200, what->exact ? "exactly" : "file", what->path);
}

INSTEAD(void, serve_wrong_method, (void *self, struct dsdn_request *r))
{
    (void)self;
    __wrap_dsdn_answer_error(r, 405, "", "");
}

INSTEAD(const struct dsdn_http_head *, dsdn_request_head, (const struct dsdn_request *r))
{
    assert_non_null(r);
    return &t.head;
}

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    (void)r;
    for (const struct dsdn_pair *h = t.headers; h->name; h++)
        if (strcmp(h->name, name) == 0) return h->value;
    return NULL;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    memset(out, (int)t.request_cnt, 16); /* another host of the same /64 */
    dsdn_store64(out, ((const struct request *)r)->address);
}

INSTEAD(struct site_get *, sites_get, (struct sites * sites, const struct site_ask *ask, uint64_t now_ms))
{
    (void)sites, (void)now_ms;
    assert_true(ask->exact && ask->http.name[0] && ask->http.address[0]);
    assert_string_equal(ask->path, ".dsdn/handler.wasm");
    if (call_fails("sites_get", NULL)) return NULL;
    struct site_get *get = calloc(1, sizeof *get);
    get->head = ask->http.head;
    t.fetches += !get->head;
    t.open_gets++;
    return get;
}

INSTEAD(void, site_get_free, (struct site_get * get))
{
    t.open_gets -= get != NULL;
    free(get);
}

INSTEAD(const struct dsdn_gateway_answer *, site_get_answer, (const struct site_get *get))
{
    return t.site[get->head].status ? &t.site[get->head] : NULL;
}

INSTEAD(ssize_t, site_get_read, (struct site_get * get, uint8_t *out, size_t cap, uint64_t now_ms))
{
    size_t len = t.arrived - get->at < 1000 ? t.arrived - get->at : 1000;
    (void)now_ms;
    assert_int_equal(cap, t.site[0].len - get->at);
    memcpy(out, t.module.module + get->at, len);
    get->at += len;
    return len ? (ssize_t)len : t.beyond;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    (void)w;
    assert_true(kind == WORK_USER && t.job_cnt < 8);
    t.jobs[t.job_cnt++] = item;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.now_ms;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return t.time_ms;
}

INSTEAD(int, clock_gettime, (clockid_t id, struct timespec *now))
{
    if (id != CLOCK_THREAD_CPUTIME_ID) return __real_clock_gettime(id, now);
    t.cpu_ms += t.cpu_step_ms;
    *now =
        (struct timespec){.tv_sec = (time_t)(t.cpu_ms / 1000), .tv_nsec = (long)(t.cpu_ms % 1000 * 1000000)};
    return 0;
}

/* The handler copies the request's body to standard output and standard error, and then runs `code`. */
static void deploy(const char *tag, const char *code)
{
    static const char imports[] = WASI_IMPORT("fd_read", "(type 0)") WASI_IMPORT("fd_write", "(type 0)")
        WASI_IMPORT("proc_exit", "(param i32)");
    struct dsdn_view program =
        wat("(type (func (param i32 i32 i32 i32) (result i32))) %s (memory 17)"
            "(data (i32.const 0) \"\\40\\00\\00\\00\\ff\")"
            "(func $put (param i32) local.get 0 i32.const 0 i32.const 1 i32.const 8 call $fd_write drop)"
            "(func $pad (param i32) i32.const 4 local.get 0 i32.store i32.const 1 call $put)"
            "(func (export \"_start\") i32.const 0 i32.const 0 i32.const 1 i32.const 4 call $fd_read drop "
            "i32.const 1 call $put i32.const 2 call $put %s)",
            imports, code);
    dsdn_wasi_linked_free(&t.module);
    assert_int_equal(dsdn_wasi_link(program, 0, &t.module, NULL), DSDN_OK);
    t.arrived = t.module.len;
    t.site[0] = t.site[1] = (struct dsdn_gateway_answer){
        .status = 200, .len = t.module.len, .headers = {{"ETag", tag}, {"Age", "1"}}};
}

static void take_line(void *self, const char *line)
{
    (void)self;
    APPEND(t.lines, "%s|", line);
}

static void open_with_rate(uint32_t rate)
{
    handlers_close(t.h);
    assert_int_equal(handlers_open(&(struct handlers_options){.rate = rate, .line = take_line}, &t.h, NULL),
                     DSDN_OK);
}

static struct request *ask(uint8_t site, uint8_t address, const char *body)
{
    struct request *q = &t.requests[t.request_cnt++];
    *q = (struct request){.r = {.body = (uint8_t *)body, .body_len = strlen(body)}, .address = address};
    handlers_serve(t.h, &q->r, (uint8_t[32]){site}, "api/x");
    return q;
}

static void finish_job(void)
{
    assert_true(t.job_cnt);
    struct work_item *job = t.jobs[--t.job_cnt];
    t.lines[0] = 0;
    job->run(job);
    job->done(job);
}

static struct request *run(const char *body)
{
    struct request *q = ask(1, 1, body);
    finish_job();
    return q;
}

static void hang_up(struct request *q)
{
    if (q->r.gone) q->r.gone(&q->r);
    q->r.gone = NULL;
}

static void expect(const struct request *q, unsigned status, const char *part)
{
    if (q->status != status || !strstr(q->answer, part))
        fail_msg("expected %u and \"%s\", got %u and:\n%s", status, part, q->status, q->answer);
}

static int begin(void **unused)
{
    (void)unused;
    memset(&t, 0, sizeof t);
    t.head = (struct dsdn_http_head){"POST", "/api/x?secret", t.headers, 0};
    t.now_ms = 100000;
    t.time_ms = 1;
    open_with_rate(0);
    deploy("first", "");
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < t.request_cnt; i++) hang_up(&t.requests[i]);
    while (t.job_cnt) finish_job();
    assert_true(!t.open_gets && TAILQ_EMPTY(&t.h->finding) && TAILQ_EMPTY(&t.h->admitted));
    handlers_close(t.h);
    dsdn_wasi_linked_free(&t.module);
    return 0;
}

static const char *header_of(const struct request *q, const char *name, char value[65])
{
    const char *line = strstr(q->answer, name);
    assert_non_null(line);
    assert_int_equal(sscanf(line + strlen(name), "%64s", value), 1);
    return value;
}

static void each_request_has_its_own_seed_unless_an_option_fixes_it(void **unused)
{
    char first[65], second[65], seed[65];
    (void)unused;
    t.time_ms = 1800000000999;
    const struct request *q = run("\n");
    expect(q, 200, "DSDN-Time: 1800000000\n");
    assert_int_equal(strlen(header_of(q, "DSDN-Seed: ", seed)), 64);
    header_of(q, "DSDN-Input: ", first);
    t.headers[0] = (struct dsdn_pair){"DSDN-Seed", seed};
    t.headers[1] = (struct dsdn_pair){"DSDN-Time", "5"};
    q = run("\n");
    expect(q, 200, "DSDN-Time: 1800000000\n");
    assert_string_not_equal(header_of(q, "DSDN-Seed: ", second), seed);
    assert_string_not_equal(header_of(q, "DSDN-Input: ", second), first);

    handlers_close(t.h);
    assert_int_equal(handlers_open(&(struct handlers_options){.run_seed = seed, .run_start_s = 1800000000}, &t.h, NULL), DSDN_OK);
    t.time_ms += 5000;
    assert_string_equal(header_of(run("\n"), "DSDN-Input: ", second), first);
}

static void a_response_can_be_repeated(void **unused)
{
    static const char output[] = "Status: 201\nContent-Type: a/b\nServer: x\n\nhello";
    char input[80] = "DSDN-Input: ", seed[65], time[65];
    (void)unused;
    t.time_ms = 1800000000999;
    const struct request *q = run(output);
    expect(q, 201, "Vary: DSDN-Show\nDSDN-Program: ");
    expect(q, 201, "X-Content-Type-Options: nosniff\nCache-Control: no-store\na/b [hello]");
    assert_non_null(strstr(t.lines, "Z POST /api/x 201, "));
    assert_non_null(strstr(t.lines, " steps; a handler cannot set the header Server|Status: 201|"));
    expect(run("Status: 304\n\n"), 304, "not modified");
    t.headers[0] = (struct dsdn_pair){"DSDN-Show", "input"};
    t.headers[1] = (struct dsdn_pair){"DSDN-Seed", header_of(q, "DSDN-Seed: ", seed)};
    t.headers[2] = (struct dsdn_pair){"DSDN-Time", header_of(q, "DSDN-Time: ", time)};
    t.time_ms += 5000;
    expect(ask(1, 1, output), 200, "no-store\napplication/octet-stream");
    dsdn_hex_encode(t.body_hash, 32, input + strlen(input));
    expect(q, 201, input);
    for (const char *const *wrong = (const char *const[]){"", "0", "-1", "5s", "9000000001", NULL}; *wrong; wrong++) {
        t.headers[2].value = *wrong;
        expect(ask(1, 1, output), 400, "DSDN-Time must be");
    }
    t.headers[0].value = "program";
    expect(ask(1, 1, ""), 200, "exactly [.dsdn/handler.wasm]");
    t.headers[0].value = "other";
    expect(ask(1, 1, ""), 400, "USAGE");
    assert_true(t.fetches == 1 && !t.job_cnt && handlers_counts(t.h).runs == 2 &&
                !handlers_counts(t.h).failed);
}

static void a_failed_run_gives_502(void **unused)
{
    static const struct {
        const char *code, *output, *reason;
        uint64_t cpu_step_ms;
    } cases[] = {{"", "text", "no empty line", 0},
                 {"unreachable", "\n", "trapped", 0},
                 {"i32.const 3 call $proc_exit", "\n", "status 3", 0},
                 {"i32.const 1048575 call $pad", "\n", NULL, 0},
                 {"i32.const 1048576 call $pad", "\n", "more than 1048576 bytes", 0},
                 {"nop", "\n", NULL, 1999},
                 {"nop", "\n", "processor time", 2000},
                 {"(loop (br 0))", "busy\n", "processor time", 500}};
    (void)unused;
    t.module.module[0] = 1;
    const struct request *q = run("\n");
    expect(q, 502, "cannot be loaded");
    assert_null(strstr(q->answer, "DSDN-Input"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        deploy(i % 2 ? "odd" : "even", cases[i].code);
        t.cpu_step_ms = cases[i].cpu_step_ms;
        q = run(cases[i].output);
        expect(q, cases[i].reason ? 502 : 200, "Cache-Control: no-store");
        if (cases[i].reason) expect(q, 502, cases[i].reason);
    }
    assert_non_null(strstr(
        t.lines, " 502, 262144 steps: the handler has used more than 2000 ms of processor time|busy|"));
    assert_true(handlers_counts(t.h).runs == 9 && handlers_counts(t.h).failed == 7);
}

static void without_a_handler_the_path_is_a_file(void **unused)
{
    (void)unused;
    t.site[1].status = 0;
    struct request *post = ask(1, 1, ""), *head = ask(1, 1, "");
    hang_up(ask(1, 1, ""));
    head->r.head = true;
    t.site[1] = (struct dsdn_gateway_answer){.status = 404, .code = "NOT_FOUND"};
    handlers_step(t.h);
    expect(post, 405, "");
    expect(head, 200, "file [api/x]");
    t.head.method = "GET";
    expect(ask(1, 1, ""), 200, "file [api/x]");
    assert_true(handlers_applies(NULL, &post->r));
    t.head.target = "/apiary";
    assert_false(handlers_applies(NULL, &post->r));
}

static void a_failed_fetch_frees_the_turn(void **unused)
{
    const struct dsdn_gateway_answer good = t.site[0];
    (void)unused;
    for (unsigned i = 0; i < 2; i++) {
        t.site[i] = (struct dsdn_gateway_answer){
            .status = 429, .code = "RATE", .message = "slow", .headers = {{"Retry-After", "9"}}};
        expect(ask(1, 1, ""), 429, "Retry-After: 9\nRATE [slow]");
        t.site[i] = good;
        fail_call(1 + i, DSDN_E_NO_MEMORY);
        expect(ask(1, 1, ""), 503, "no memory");
    }
    t.beyond = DSDN_GET_BREAK;
    t.site[0].len = (16 << 20) + 1;
    expect(ask(1, 1, ""), 502, "more than 16 MiB");
    t.site[0].len--;
    expect(ask(1, 1, ""), 503, "Retry-After: 5\nBUSY [the nodes did not return");
    t.site[0] = good;
    t.head.field_cnt = 121;
    expect(ask(1, 1, ""), 431, "TOO_LARGE");
    t.head.field_cnt = 0;
    expect(run("\n"), 200, "");
}

static void a_module_may_arrive_in_parts_and_be_newer_than_expected(void **unused)
{
    (void)unused;
    t.arrived = 1500;
    t.site[0].headers[0].value = "second";
    struct request *first = ask(1, 1, ""), *second = ask(1, 1, "\nok");
    hang_up(first);
    handlers_step(t.h);
    assert_true(t.fetches == 2 && !t.job_cnt);
    t.arrived = t.module.len;
    handlers_step(t.h);
    assert_int_equal(t.open_gets, 0);
    finish_job();
    expect(second, 200, "[ok]");
    t.site[1] = t.site[0];
    expect(run("\n"), 200, "");
    assert_int_equal(t.fetches, 2);
}

static void a_run_must_start_within_30_seconds(void **unused)
{
    (void)unused;
    const struct request *running = ask(1, 1, "\n"), *waiting = ask(1, 1, "");
    t.site[0].status = 0;
    const struct request *fetching = ask(2, 1, "");
    t.now_ms += 30000;
    handlers_step(t.h);
    assert_true(!waiting->status && !fetching->status);
    t.now_ms++;
    handlers_step(t.h);
    expect(waiting, 503, "in time");
    expect(fetching, 503, "in time");
    assert_true(!running->status && handlers_counts(t.h).refused == 2);
}

static void a_run_stops_when_nobody_waits_for_it(void **unused)
{
    (void)unused;
    struct request *gone = ask(1, 1, "\n"), *next = ask(1, 1, "\n");
    hang_up(gone);
    finish_job();
    assert_true(!gone->status && strstr(t.lines, "closed the connection"));
    handlers_cancel(t.h);
    finish_job();
    expect(next, 502, "HANDLER");
}

static void the_site_that_ran_longest_ago_is_next(void **unused)
{
    static const uint8_t sites[] = {1, 1, 1, 2, 2}, order[] = {0, 3, 1, 4, 2};
    (void)unused;
    open_with_rate(5);
    for (size_t i = 0; i < sizeof sites; i++) ask(sites[i], 1, "\n");
    for (size_t i = 0; i < sizeof order; i++) {
        assert_int_equal(t.job_cnt, 1);
        finish_job();
        expect(&t.requests[order[i]], 200, "");
    }
    t.now_ms += 20000;
    expect(ask(1, 1, ""), 429, "Retry-After: 40\nRATE");
}

static void four_fetch_and_four_run_at_a_time(void **unused)
{
    (void)unused;
    t.site[0].status = 0;
    for (uint8_t site = 1; site <= 6; site++) ask(site, 1, "\n");
    assert_int_equal(t.fetches, 4);
    t.site[0].status = 200;
    handlers_step(t.h);
    assert_true(t.fetches == 4 && t.job_cnt == 4);
    finish_job();
    assert_true(t.fetches == 5 && t.job_cnt == 4);
}

static void open_requests_are_limited(void **unused)
{
    static const struct {
        unsigned rate, sites, addresses, most, status;
    } cases[] = {{1000, 9, 1, 16, 429}, {1000, 1, 9, 64, 503}, {0, 9, 1, 256, 503}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        open_with_rate(cases[i].rate);
        struct request *unread = run("\n");
        t.site[0].status = 0;
        for (unsigned n = 1; n < cases[i].most; n++)
            expect(ask((uint8_t)(1 + n % cases[i].sites), (uint8_t)(1 + n % cases[i].addresses), ""), 0, "");
        expect(ask(1, 1, ""), cases[i].status, "Retry-After: 1\n");
        hang_up(unread);
        expect(ask(1, 1, ""), 0, "");
    }
}

static void expect_log(const struct dsdn_sign_key *owner, uint64_t from, unsigned status, const char *part)
{
    struct request q = {.r.values = {{.given = from != 0, .number = from}}};
    handlers_serve_logbook(t.h, &q.r, (uint8_t[32]){1}, owner->public_key);
    expect(&q, status, "Cache-Control: no-store");
    expect(&q, status, part);
}

static void the_owner_reads_the_log_from_a_position(void **unused)
{
    char proof[LOGBOOK_PROOF_CAP], tail[40];
    struct dsdn_sign_key owner;
    (void)unused;
    dsdn_sign_key_from_seed(&owner, (uint8_t[32]){2});
    logbook_prove(&owner, (uint8_t[32]){1}, "a.example", 1, proof);
    t.headers[0] = (struct dsdn_pair){"Host", "b.example"};
    expect_log(&owner, 0, 403, "NOT_OWNER");
    t.headers[1] = (struct dsdn_pair){"Authorization", proof};
    expect_log(&owner, 0, 403, "NOT_OWNER");
    t.headers[0].value = "A.example:80";
    expect_log(&owner, 0, 200, "[]");
    expect_log(&owner, 7, 200, "[7\n]");
    run("\nlast\n");
    expect_log(&owner, 0, 200, "POST /api/x");
    expect_log(&owner, 7, 200, "[1000000\n");
    size_t last = 1000000 + strlen(t.lines) - strlen("last\n");
    snprintf(tail, sizeof tail, "[%zu\nlast\n]", last);
    expect_log(&owner, last, 200, tail);
}

static void the_log_has_200_bytes_of_a_path(void **unused)
{
    static char target[202];
    char expected[220];
    (void)unused;
    (void)snprintf(target, sizeof target, "/api/%0196d", 1);
    (void)snprintf(expected, sizeof expected, "POST %.200s 200, ", target);
    t.head.target = target;
    run("\n");
    assert_non_null(strstr(t.lines, expected));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void a_gateway_keeps_the_log_without_printing_it(void **state)
{
    (void)state;
    handlers_close(t.h);
    assert_int_equal(handlers_open(&(struct handlers_options){.rate = 0}, &t.h, NULL), DSDN_OK);
    expect(run("Status: 201\n\n"), 201, "");
    assert_true(apps_find(&t.h->apps, (uint8_t[32]){1})->logbook.len);
    t.headers[0] = (struct dsdn_pair){"Authorization", "DSDN 1 00"}; /* without a Host */
    expect_log(&(struct dsdn_sign_key){.public_key = {1}}, 0, 403, "NOT_OWNER");
}

FAILS(dsdn_wasi_envelope, (const struct dsdn_wasi_call *call, uint8_t **input, size_t *len, ERROR),
      (call, input, len, why))

static void an_input_that_cannot_be_made_is_not_shown(void **state)
{
    (void)state;
    t.headers[0] = (struct dsdn_pair){"DSDN-Show", "input"};
    fail_named("dsdn_wasi_envelope", DSDN_E_NO_MEMORY);
    expect(ask(1, 1, ""), 503, "BUSY");
    t.head.field_cnt = CGI_VARIABLES_MAX;
    expect(ask(1, 1, ""), 431, "TOO_LARGE");
}

static void all_requests_that_wait_for_their_sites_start_in_one_step(void **state)
{
    (void)state;
    t.site[1].status = 0;
    for (uint8_t site = 1; site <= 3; site++) ask(site, site, "\n");
    t.site[1].status = 200;
    handlers_step(t.h);
    assert_int_equal(t.job_cnt, 3);
}

static uint64_t limit_seed;

INSTEAD(struct dsdn_limit *, dsdn_limit_new, (uint32_t rate, uint64_t seed))
{
    limit_seed = seed;
    return __real_dsdn_limit_new(rate, seed);
}

static void the_rate_limit_gets_the_seed(void **state)
{
    (void)state;
    handlers_close(t.h);
    assert_int_equal(handlers_open(&(struct handlers_options){.rate = 1, .seed = 77}, &t.h, NULL), DSDN_OK);
    assert_int_equal(limit_seed, 77);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_request_has_its_own_seed_unless_an_option_fixes_it),
        TEST(a_response_can_be_repeated),
        TEST(a_failed_run_gives_502),
        TEST(without_a_handler_the_path_is_a_file),
        TEST(a_failed_fetch_frees_the_turn),
        TEST(a_module_may_arrive_in_parts_and_be_newer_than_expected),
        TEST(a_run_must_start_within_30_seconds),
        TEST(a_run_stops_when_nobody_waits_for_it),
        TEST(the_site_that_ran_longest_ago_is_next),
        TEST(four_fetch_and_four_run_at_a_time),
        TEST(open_requests_are_limited),
        TEST(the_owner_reads_the_log_from_a_position),
        TEST(the_log_has_200_bytes_of_a_path),
        TEST(a_gateway_keeps_the_log_without_printing_it),
        TEST(an_input_that_cannot_be_made_is_not_shown),
        TEST(all_requests_that_wait_for_their_sites_start_in_one_step),
        TEST(the_rate_limit_gets_the_seed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

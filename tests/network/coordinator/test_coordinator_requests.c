/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_http_new --wrap=dsdn_http_run
   --wrap=dsdn_http_silent_ms --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=clock_sleep
   --wrap=dsdn_http_free --wrap=dsdn_http_end_call --wrap=stream_open --wrap=stream_close */
/* The requests that commands send to a running coordinator. */
#include <errno.h>

#include "tests/services/stubs.h"

#include "net/http.h"
#include "apps/cli/request.h"
#include "apps/cli/stream.h"

static struct response response;
static struct dsdn_error error;
static struct {
    uint64_t listens_ms, silent_ms, answers_ms;
    enum dsdn_http_end end;
    long status;
    const char *body, *detail;
    int open;
    bool unwritable;
} server;

STUB_VOID(clock_sleep, (uint32_t ms), ticks_ms += ms)
STUB(int, dsdn_http_new, (uint32_t cnt, struct dsdn_http **http, ERROR), *http = (void *)&server,
     server.open++, DSDN_OK)
STUB_VOID(dsdn_http_free, (struct dsdn_http * http), server.open--)
STUB_VOID(dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call), server.open--)
STUB(int, dsdn_http_run, (struct dsdn_http * http, uint32_t ms, ERROR), server.silent_ms += ms,
     call_fails("run", why))
STUB(uint64_t, dsdn_http_silent_ms, (const struct dsdn_http_call *call), server.silent_ms)

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *r, struct dsdn_http_call **call, ERROR))
{
    called("%s %s %zu %u", r->get ? "GET" : "POST", r->url, r->body.len, r->timeout_ms);
    if (r->stream && server.status == 200)
        assert_true(r->stream(r->self, (const uint8_t *)server.body, strlen(server.body)) !=
                    server.unwritable);
    *call = NULL;
    server.silent_ms = 0;
    server.open++;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *a))
{
    *a = (struct dsdn_http_answer){.end = ticks_ms < server.listens_ms ? DSDN_HTTP_CONNECT : server.end,
                                   .status = server.status,
                                   .body = {(const uint8_t *)server.body, strlen(server.body)},
                                   .detail = server.detail};
    return server.silent_ms >= server.answers_ms;
}

static ssize_t write_to_full_disk(void *cookie, const char *bytes, size_t len)
{
    errno = ENOSPC;
    return 0;
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&server, 0, sizeof server);
    server.status = 200, server.body = "{\"code\":\"X\"}", server.detail = "";
    return 0;
}

static int tear_down(void **unused)
{
    response_free(&response);
    dsdn_text_free(fresh_text());
    return server.open;
}

static int get(const char *path)
{
    response_free(&response);
    return request_json("http://c.test//", path, NULL, &response, &error);
}

static void a_response_must_be_json(void **unused)
{
    static char path[2048 - 13 + 1];
    struct dsdn_text *body = fresh_text();
    dsdn_text_null(body);
    assert_false(request_json("http://c.test", "/a", body, &response, NULL) || get("/b"));
    assert_int_equal(response.status, 200);
    assert_string_equal(response_text(&response, NULL, "code"), "X");
    assert_int_equal(get(memset(path, 'a', sizeof path - 1)), DSDN_E_USAGE);
    assert_calls("POST http://c.test/a 4 60000 GET http://c.test/b 0 60000");
    server.body = "";
    assert_int_equal(get("/"), DSDN_E_MALFORMED);
    server.body = "<html>";
    assert_int_equal(get("/"), DSDN_E_MALFORMED);
}

static void only_a_refused_connection_is_retried(void **unused)
{
    static const struct {
        uint32_t listens_ms, answers_ms;
        enum dsdn_http_end end;
        int attempts;
        const char *message;
    } cases[] = {
        {1000, 0, DSDN_HTTP_ANSWERED, 21, NULL},           {1001, 0, DSDN_HTTP_ANSWERED, 21, "no connection"},
        {0, 60050, DSDN_HTTP_ANSWERED, 1, NULL},           {0, 60100, DSDN_HTTP_ANSWERED, 1, "timed out"},
        {0, 0, DSDN_HTTP_DROPPED, 1, "connection closed"}, {0, 0, DSDN_HTTP_TLS, 1, "bad certificate"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        *calls = 0;
        server.listens_ms = ticks_ms + cases[i].listens_ms, server.answers_ms = cases[i].answers_ms;
        server.end = cases[i].end;
        server.detail = server.end == DSDN_HTTP_TLS ? cases[i].message : "";
        assert_int_equal(get("/"), cases[i].message ? DSDN_E_IO : DSDN_OK);
        assert_int_equal(count_in(calls, "GET"), cases[i].attempts);
        if (cases[i].message) assert_has(error.message, "%s", cases[i].message);
    }
    server.answers_ms = 100;
    fail_call(1, DSDN_E_INTERRUPTED);
    assert_int_equal(get("/"), DSDN_E_INTERRUPTED);
}

static void only_a_complete_download_is_saved(void **unused)
{
    struct path dir = scratch_make(), file = sub(&dir, "proof");
    size_t len;
    server.status = 404;
    assert_int_equal(request_file("http://c.test", "/", file.text, &response, NULL), 0);
    assert_calls("GET http://c.test/ 0 2147483647");
    assert_true(response.status == 404 && response.json.root && access(file.text, F_OK));
    response_free(&response);
    server.status = 200, server.body = "bytes", server.end = DSDN_HTTP_DROPPED;
    assert_int_equal(request_file("http://c.test", "/", file.text, &response, NULL), DSDN_E_IO);
    assert_int_equal(scratch_count(dir.text), 0);
    server.end = DSDN_HTTP_ANSWERED;
    assert_int_equal(request_file("http://c.test", "/", file.text, &response, NULL), 0);
    free(slurp(file.text, &len));
    assert_int_equal(len, 5);
    scratch_remove(&dir);
}

static void a_download_reports_a_full_disk(void **unused)
{
    static char large[1 << 17];
    server.body = memset(large, 'x', sizeof large - 1), server.unwritable = true;
    assert_int_equal(request_file("http://c.test", "/", "proof", &response, &error), DSDN_E_NO_SPACE);
    assert_has(error.message, "cannot write proof");
}

INSTEAD(int, stream_open, (struct stream * s, const char *path, ERROR))
{
    if (!server.unwritable) return __real_stream_open(s, path, why);
    s->file = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write_to_full_disk});
    return DSDN_OK;
}

INSTEAD(int, stream_close, (struct stream * s, int rc, ERROR))
{
    if (!server.unwritable) return __real_stream_close(s, rc, why);
    (void)fclose(s->file);
    return rc;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_response_must_be_json),
        TEST(only_a_refused_connection_is_retried),
        TEST(only_a_complete_download_is_saved),
        TEST(a_download_reports_a_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

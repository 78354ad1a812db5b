/* link: --wrap=dsdn_request_header --wrap=dsdn_request_query --wrap=dsdn_answer_header --wrap=dsdn_answer
   --wrap=dsdn_answer_text --wrap=dsdn_answer_error --wrap=dsdn_feed_tell --wrap=reader_ask
   --wrap=reader_poll --wrap=reader_follow --wrap=uv_timer_start --wrap=dsdn_feed_join */
/* The dashboard's requests and responses (docs/reference/dashboard.md), between a scripted server and reader.
 */
#include "tests/support/view_rig.h"
#include "tests/support/fail_call.h"

#include "net/server/events.h"
#include "views/dashboard/dashboard.h"
#include "views/explorer/http.h"

static uv_loop_t loop;
static struct dashboard *dashboard;
static struct dsdn_request request;

static struct script {
    const char *host, *name, *value; /* of the request and its one parameter */
    struct dashboard_live live;
    struct reader *reader;
    struct question *asked; /* the newest first */
    uv_timer_t *timer;
    uv_timer_cb tick;
    unsigned status, follows;
    char headers[512], body[512], feed[128];
} seen;

#define APPEND(to, ...) (void)snprintf((to) + strlen(to), sizeof(to) - strlen(to), __VA_ARGS__)

INSTEAD(const char *, dsdn_request_header, (const struct dsdn_request *r, const char *name))
{
    (void)r;
    return strcmp(name, "Host") == 0 ? seen.host : NULL;
}

INSTEAD(const char *, dsdn_request_query, (const struct dsdn_request *r, const char *name))
{
    (void)r;
    return seen.name && strcmp(name, seen.name) == 0 ? seen.value : NULL;
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    (void)r;
    APPEND(seen.headers, "%s: %s\n", name, value);
}

INSTEAD(void, dsdn_answer,
        (struct dsdn_request * r, unsigned status, const char *type, const void *bytes, size_t len))
{
    assert_true(r && !r->gone);
    seen.status = status;
    APPEND(seen.headers, "%s\n", type);
    APPEND(seen.body, "%.*s", (int)len, (const char *)bytes);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    __wrap_dsdn_answer(r, status, type, text->bytes, text->len);
    dsdn_text_free(text);
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)message;
    __wrap_dsdn_answer(r, status, "application/json", code, strlen(code));
}

INSTEAD(void, dsdn_feed_tell, (struct dsdn_feed * feed, const char *name, const char *text, size_t len))
{
    (void)feed;
    APPEND(seen.feed, "%s %.*s\n", name, (int)len, text);
}

INSTEAD(int, reader_ask, (struct reader * r, struct question *q, ERROR))
{
    (void)why;
    dsdn_text_put(&q->text, "{\"n\":1}", 7);
    q->next = seen.asked;
    seen.asked = q;
    seen.reader = r;
    return DSDN_OK;
}

INSTEAD(struct question *, reader_poll, (struct reader * r))
{
    struct question *answered = seen.asked;
    (void)r;
    seen.asked = NULL;
    return answered;
}

INSTEAD(void, reader_follow, (struct reader * r))
{
    (void)r;
    seen.follows++;
}

INSTEAD(int, uv_timer_start, (uv_timer_t * timer, uv_timer_cb tick, uint64_t first_ms, uint64_t repeat_ms))
{
    assert_true(first_ms == READER_FOLLOW_MS && repeat_ms == READER_FOLLOW_MS);
    seen.timer = timer;
    seen.tick = tick;
    return 0;
}

/* Returns the status, or 0 if the request waits for the reader. */
static unsigned get(const char *part, const char *name, const char *value)
{
    static const struct dsdn_route route = {.path = "/dashboard/{part}", .params = {{.name = "part"}}};
    request = (struct dsdn_request){.route = &route, .values = {{.text = part}}};
    seen.name = name;
    seen.value = value;
    seen.status = 0;
    seen.headers[0] = seen.body[0] = 0;
    dashboard_answer(dashboard, &request);
    return seen.status;
}

static unsigned end_job(void)
{
    seen.reader->wake(seen.reader->self);
    uv_run(&loop, UV_RUN_NOWAIT);
    return seen.status;
}

static void fill_live(void *self, struct dashboard_live *live)
{
    (void)self;
    if (seen.live.height) *live = seen.live;
}

static void write_nodes(void *self, struct dsdn_text *t)
{
    (void)self;
    dsdn_text_string(t, "probed");
}

static int begin(void **unused)
{
    const struct dashboard_options options = {
        .loop = &loop, .network = VIEW_OF("net"), .live = fill_live, .nodes = write_nodes};
    (void)unused;
    seen = (struct script){.host = NULL};
    return uv_loop_init(&loop) || dashboard_open(&options, &dashboard, NULL);
}

static int end(void **unused)
{
    (void)unused;
    if (seen.asked) end_job();
    dashboard_close(dashboard);
    return uv_loop_close(&loop);
}

static const char *letters(size_t cnt)
{
    static char text[1025];
    memset(text, 'a', sizeof text - 1);
    return text + sizeof text - 1 - cnt;
}

static void the_host_must_be_an_address_or_localhost(void **unused)
{
    const struct {
        const char *host;
        unsigned status;
    } rows[] = {
        {NULL, 200}, {"LocalHost", 200},         {"127.0.0.1:1", 200},         {"[::1]", 200},     {"", 403},
        {"[", 403},  {"localhost.example", 403}, {"127.0.0.1.example:1", 403}, {letters(256), 403}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        seen.host = rows[i].host;
        assert_int_equal(get("", NULL, NULL), rows[i].status);
    }
}

static void files_have_their_type_and_a_strict_policy(void **unused)
{
    static const char *const rows[][2] = {
        {"", "text/html"}, {"style.css", "text/css"}, {"log.js", "text/javascript"}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        assert_int_equal(get(rows[i][0], NULL, NULL), 200);
        text_has(seen.headers, rows[i][1]);
        text_has(seen.headers, "Content-Security-Policy: default-src 'none'; script-src 'self'; ");
        text_has(seen.headers, "frame-ancestors 'none'\nX-Content-Type-Options: nosniff\n");
        text_has(seen.headers, "Referrer-Policy: no-referrer\nCache-Control: no-cache\n");
    }
    assert_int_equal(get(".js", NULL, NULL), 404);
}

static void released_scripts_keep_their_paths(void **unused)
{
    static const char *const paths[] = {"script.js", "parts.js", "behind.js", "files.js", "money.js", "computing.js", "log.js", "explorer.js", "widgets.js",
                                        "charts.js", "chain.js", "accounts.js", "validators.js", "storage.js", "economy.js", "governance.js", "market.js",
                                        "sequencer.js"};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(paths); i++) {
        assert_int_equal(get(paths[i], NULL, NULL), 200);
        text_has(seen.headers, "text/javascript");
    }
}

static void parameters_are_read_strictly(void **unused)
{
    const struct {
        const char *name, *good, *bad;
    } rows[] = {{"at", "0", ""},
                {"at", "9", "-1"},
                {"at", "12", "12x"},
                {"key", letters(64), letters(65)},
                {"key", letters(64), expand("#A/63x")},
                {"where", letters(1023), letters(1024)},
                {"find", letters(1023), letters(1024)},
                {"after", letters(1023), letters(1024)},
                {"table", letters(95), letters(96)}};
    (void)unused;
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        assert_int_equal(get("tables", rows[i].name, rows[i].bad), 400);
        assert_int_equal(get("tables", rows[i].name, rows[i].good), 0);
        assert_int_equal(seen.asked->has_key, strcmp(rows[i].name, "key") == 0);
        assert_int_equal(seen.asked->has_after, strcmp(rows[i].name, "after") == 0);
        assert_int_equal(seen.asked->at != UINT64_MAX, strcmp(rows[i].name, "at") == 0);
    }
}

static void pages_come_with_what_the_program_knows(void **unused)
{
    static const char plain[] = "{'n':1}", live[] = "{'live':{'height':2,'nodes':null},'state':{'n':1}}";
    static const struct {
        const char *part;
        enum question_kind kind;
        const char *json;
    } rows[] = {
        {"state", QUESTION_STATE, "{'live':{'nodes':'probed'},'state':{'n':1}}"},
        {"money", QUESTION_MONEY, live},
        {"computing", QUESTION_COMPUTING, live},
        {"tables", QUESTION_TABLES, live},
        {"rows", QUESTION_ROWS, live},
        {"catalogue", QUESTION_CATALOGUE, plain},
        {"course", QUESTION_COURSE, plain},
        {"events", QUESTION_EVENTS, plain},
        {"receipts", QUESTION_RECEIPTS, plain},
        {"payments", QUESTION_PAYMENTS, plain},
        {"works", QUESTION_WORKS, plain},
    };
    (void)unused;
    get("status", NULL, NULL);
    json_has(seen.body,
             "{'network':'net','live':{'settled':null,'height':null,'head':null,'head_age_ms':null,"
             "'trouble':null,'soft':null,'soft_transactions':null,'nodes':null}}");
    seen.live = (struct dashboard_live){1, 2, 3, 4, "late", 5, 6};
    get("health", NULL, NULL);
    json_has(seen.body, "{'live':{'settled':1,'height':2,'head':3,'head_age_ms':4,'trouble':'late','soft':5,"
                        "'soft_transactions':6,'nodes':'probed'}}");
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        text_is(seen.headers, "Cache-Control: no-store\nX-Content-Type-Options: nosniff\napplication/json\n");
        get(rows[i].part, NULL, NULL);
        assert_int_equal(seen.asked->kind, rows[i].kind);
        assert_int_equal(end_job(), 200);
        json_has(seen.body, rows[i].json);
    }
}

static void at_most_64_requests_wait_even_if_their_clients_left(void **unused)
{
    (void)unused;
    for (int round = 0; round < 2; round++) {
        get("state", NULL, NULL);
        seen.asked->error.code = round ? DSDN_E_USAGE : DSDN_E_IO;
        assert_int_equal(end_job(), round ? 400 : 503);
        for (int i = 0; i < 64; i++) {
            assert_int_equal(get("state", NULL, NULL), 0);
            request.gone(&request);
        }
        assert_int_equal(get("state", NULL, NULL), 503);
        end_job();
        text_is(seen.body, "BUSY");
    }
}

static void the_feed_tells_each_change_once(void **unused)
{
    (void)unused;
    get("state", NULL, NULL);
    for (uint64_t i = 1; i < 4; i++) {
        seen.reader->next = i / 2 * 7;
        seen.live = (struct dashboard_live){.height = 1, .soft = i / 2};
        end_job();
        seen.tick(seen.timer);
    }
    text_is(seen.feed, "batch {\"next\":7}\nsoft {\"soft\":1}\n");
    assert_int_equal(seen.follows, 3);
    seen.live.height = 0;
    seen.reader->settled = 5;
    get("status", NULL, NULL);
    json_has(seen.body, "{'live':{'settled':5}}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

INSTEAD(void, dsdn_feed_join, (struct dsdn_feed * feed, struct dsdn_request *r))
{
    assert_true(feed && r == &request);
    APPEND(seen.feed, "joined\n");
}

static void prepare(const struct dsdn_route *route, const char *part)
{
    request = (struct dsdn_request){.route = route, .values = {{.text = part}}};
    seen.status = 0;
    seen.headers[0] = seen.body[0] = 0;
}

static void the_explorer_has_a_status_for_each_error(void **state)
{
    (void)state;
    static const struct dsdn_route route = {.path = DASHBOARD_EXPLORER_PATH, .params = {{.name = "part"}}};
    static const int rows[][2] = {
        {0, 200}, {DSDN_E_USAGE, 400}, {DSDN_E_NOT_FOUND, 404}, {DSDN_E_AGAIN, 503}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        prepare(&route, "batch");
        seen.name = i % 2 ? "q" : "id";
        seen.value = "12";
        dashboard_answer(dashboard, &request);
        assert_int_equal(seen.asked->kind, QUESTION_EXPLORER);
        assert_string_equal(seen.asked->explorer.text, "12");
        seen.asked->error.code = rows[i][0];
        assert_int_equal(end_job(), rows[i][1]);
    }
    prepare(&route, "node");
    dashboard_answer(dashboard, &request);
    assert_true(seen.status == 400 && !seen.asked);
}

static void some_routes_need_only_a_state(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_route route;
        const char *id;
        unsigned status;
        const char *body;
    } rows[] = {{{.path = "/delegator/{address}/unbonding"}, "@A", 200, "\"unbonding\":[]}\n"},
                {{.path = "/delegator/{address}/unbonding"}, "x", 400, "USAGE"},
                {{.path = "/node"}, "#A", 404, "NOT_FOUND"}};
    rig_begin(NULL);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        prepare(&rows[i].route, expand(rows[i].id));
        explorer_serve_delegator(&request, rig.s);
        assert_int_equal(seen.status, rows[i].status);
        text_has(seen.body, rows[i].body);
        if (!i)
            text_is(seen.headers,
                    "Cache-Control: no-store\nX-Content-Type-Options: nosniff\napplication/json\n");
    }
    rig_end(NULL);
}

static void a_catalogue_brings_its_script(void **state)
{
    (void)state;
    static const struct catalogue_view view = {.name = "own", .script = "code"};
    const struct catalogue_entry original = catalogues[0];
    assert_true(catalogue_add(
        &(struct catalogue_entry){.catalogue = original.catalogue, .profile = "", .view = &view}));
    assert_int_equal(get("own.js", NULL, NULL), 200);
    text_is(seen.body, "code");
    assert_int_equal(get("own.json", NULL, NULL), 404);
    assert_int_equal(get("owl.js", NULL, NULL), 404);
    assert_int_equal(get(".js", NULL, NULL), 404);
    assert_true(catalogue_add(&original));
}

static void the_feed_tells_of_a_rollback(void **state)
{
    (void)state;
    assert_int_equal(get("live", NULL, NULL), 0);
    assert_int_equal(get("state", NULL, NULL), 0);
    for (uint64_t n = 5; n >= 4; n--) {
        seen.reader->next = seen.live.soft = seen.live.height = n;
        end_job();
        seen.tick(seen.timer);
    }
    text_is(seen.feed,
            "joined\nbatch {\"next\":5}\nsoft {\"soft\":5}\nbatch {\"next\":4}\nsoft {\"soft\":4}\n");
}

static void a_program_need_not_know_more_than_the_log(void **state)
{
    (void)state;
    static const struct dsdn_route page = {.path = "/dashboard"};
    dashboard_close(dashboard);
    succeeds(dashboard_open(&(struct dashboard_options){.loop = &loop, .network = VIEW_OF("net")}, &dashboard,
                            NULL));
    assert_int_equal(get("state", NULL, NULL), 0);
    assert_int_equal(end_job(), 200);
    json_has(seen.body, "{'live':{'height':null,'nodes':null}}");
    seen.tick(seen.timer);
    text_is(seen.feed, "");
    prepare(&page, NULL);
    dashboard_answer(dashboard, &request);
    text_has(seen.headers, "text/html");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_host_must_be_an_address_or_localhost),
        TEST(files_have_their_type_and_a_strict_policy),
        TEST(released_scripts_keep_their_paths),
        TEST(parameters_are_read_strictly),
        TEST(pages_come_with_what_the_program_knows),
        TEST(at_most_64_requests_wait_even_if_their_clients_left),
        TEST(the_feed_tells_each_change_once),
        TEST(the_explorer_has_a_status_for_each_error),
        TEST(some_routes_need_only_a_state),
        TEST(a_catalogue_brings_its_script),
        TEST(the_feed_tells_of_a_rollback),
        TEST(a_program_need_not_know_more_than_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

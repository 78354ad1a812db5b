/* link: --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=workers_add
   --wrap=clock_ticks */
/* Where and when the gateway fetches an issuer's keys.  No request leaves the process. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "net/http.h"
#include "products/storage/s3/daemon_issuer.h"
#include "tests/support/fail_call.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))
#define ISSUER   "https://issuer.test"

static struct issuer issuer;
static struct {
    uint64_t now_ms;
    struct work_item *job;
    char discovery[256];
    const char *keys_url, *keys, *body;
    long status;
    enum dsdn_http_end end;
    bool silent;
    unsigned fetches;
} world;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return world.now_ms;
}

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *item))
{
    (void)w, (void)kind;
    assert_null(world.job);
    world.job = item;
}

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
         ERROR))
{
    (void)http, (void)why;
    bool for_keys = !strcmp(request->url, world.keys_url);
    if (!for_keys)
        assert_string_equal(strchr(request->url + strlen("https://"), '/'),
                            "/.well-known/openid-configuration");
    assert_true(request->get && request->timeout_ms && request->answer_max == JWT_DOCUMENT_MAX);
    world.body = for_keys ? world.keys : world.discovery;
    *call = NULL;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    (void)call;
    *answer = (struct dsdn_http_answer){.end = world.end,
                                        .status = world.status,
                                        .body = {(const uint8_t *)world.body, strlen(world.body)},
                                        .detail = ""};
    return !world.silent;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
}

static void on_fetched(void *self)
{
    (void)self;
    world.fetches++;
}

static void start(const char *url, const char *name, const char *keys_url)
{
    static const struct dsdn_lines lines = {.fd = -1};
    issuer = (struct issuer){.url = url, .lines = &lines, .fetched = on_fetched};
    world.now_ms = 1;
    world.status = 200;
    world.keys_url = keys_url;
    world.keys = "{\"keys\":[]}";
    (void)snprintf(world.discovery, sizeof world.discovery, "{\"issuer\":\"%s\",\"jwks_uri\":\"%s\"}", name,
                   keys_url);
}

static bool fetches_after(uint64_t ms)
{
    world.now_ms += ms;
    world.fetches = 0;
    issuer_tick(&issuer);
    if (world.job) {
        world.job->run(world.job);
        world.job->done(world.job);
    }
    world.job = NULL;
    return world.fetches == 1;
}

static void keys_come_only_from_the_named_issuer_and_never_in_clear_text(void **state)
{
    static const char *const refused[] = {"http://issuer.test", "issuer.test", "https://issuer.test?a",
                                          "https://issuer.test#a", "https://user@issuer.test"};
    static const struct {
        const char *url, *name, *keys_url;
        bool works;
    } cases[] = {{ISSUER, ISSUER, "https://keys.test/k", true},
                 {ISSUER "/", ISSUER "/", ISSUER "/k", true},
                 {ISSUER, ISSUER "/", ISSUER "/k", false},
                 {ISSUER, ISSUER, "http://127.0.0.1/k", false},
                 {ISSUER, ISSUER, "https://user@keys.test/k", false},
                 {"http://127.0.0.1", "http://127.0.0.1", "http://127.0.0.1/k", true},
                 {"http://127.0.0.1", "http://127.0.0.1", "http://keys.test/k", false}};
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++)
        assert_int_equal(issuer_check_url(refused[i], NULL), DSDN_E_USAGE);
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(issuer_check_url(cases[i].url, NULL), DSDN_OK);
        start(cases[i].url, cases[i].name, cases[i].keys_url);
        assert_true(fetches_after(0));
        if ((issuer.keys != NULL) != cases[i].works || issuer.trouble.on == cases[i].works)
            fail_msg("case %zu", i);
        issuer_close(&issuer);
    }
}

static void keys_are_refreshed_and_outlast_failures_for_a_day(void **state)
{
    enum { MINUTE = 60000 };
    (void)state;
    start(ISSUER, ISSUER, ISSUER "/k");
    assert_true(fetches_after(0));
    assert_false(fetches_after(9999) || issuer_refresh(&issuer));
    assert_false(fetches_after(1));
    for (int i = 0; i < 2; i++) assert_true(issuer_refresh(&issuer));
    assert_true(fetches_after(0));
    world.status = 404;
    assert_false(fetches_after(15 * MINUTE - 1));
    assert_true(fetches_after(1) && issuer.trouble.on);
    world.status = 200;
    world.keys = "{}";
    assert_false(fetches_after(MINUTE - 1));
    assert_true(fetches_after(1) && issuer.trouble.on);
    assert_true(fetches_after((24 * 60 - 16) * MINUTE - 1) && issuer.keys);
    assert_false(fetches_after(1) || issuer.keys);
    world.keys = "{\"keys\":[]}";
    assert_true(fetches_after(MINUTE) && issuer.keys && !issuer.trouble.on);
    issuer_close(&issuer);
}

static void an_incomplete_discovery_gives_no_keys(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"<html>", "is not JSON"},
                                           {"{}", "calls itself \"\""},
                                           {"{\"issuer\":\"" ISSUER "\"}", "jwks_uri is missing"}};
    char url[2100];
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        start(ISSUER, ISSUER, ISSUER "/k");
        (void)snprintf(world.discovery, sizeof world.discovery, "%s", cases[i][0]);
        assert_true(fetches_after(0) && !issuer.keys && strstr(issuer.why.message, cases[i][1]));
    }
    start(ISSUER, ISSUER, ISSUER "/k");
    world.end = DSDN_HTTP_DROPPED;
    assert_true(fetches_after(0) && !issuer.keys && issuer.trouble.on);
    world.end = DSDN_HTTP_ANSWERED;
    (void)snprintf(url, sizeof url, ISSUER "/%02000d", 0);
    assert_int_equal(issuer_check_url(url, NULL), DSDN_E_USAGE);
}

static void a_cancelled_fetch_ends_without_a_warning(void **state)
{
    (void)state;
    start(ISSUER, ISSUER, ISSUER "/k");
    world.silent = true;
    issuer_tick(&issuer);
    issuer_cancel(&issuer);
    assert_true(fetches_after(0) && !issuer.keys && !issuer.trouble.on);
    world.silent = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_come_only_from_the_named_issuer_and_never_in_clear_text),
        cmocka_unit_test(keys_are_refreshed_and_outlast_failures_for_a_day),
        cmocka_unit_test(an_incomplete_discovery_gives_no_keys),
        cmocka_unit_test(a_cancelled_fetch_ends_without_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

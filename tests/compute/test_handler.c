/* What a handler learns of a request, what it may answer, and who gets its log.  tests/e2e/test_deploy.sh runs handlers. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/handler/private.h"
#include "log/hash.h"

#include <stdio.h>
#include <stdlib.h>

static struct dsdn_error error;
static struct cgi_response response;

static int read_output(const char *text)
{
    return cgi_response_read(bucket_key_of(text), &response, &error);
}

static void environment(void **state)
{
    static const struct dsdn_pair fields[CGI_VARIABLES_MAX] = {
        {"Host", "a.example"}, {"Cookie", "a=1"},         {"Proxy", "http://p"}, {"X-Forwarded-For", "1"}, {"cookie", "b=2"},
        {"X_Token", "forged"}, {"Content-Type", "a/b"},   {"X-Token", "real"},   {"DSDN-Show", "input"},   {"Content-Length", "9"}};
    struct dsdn_http_head head = {"POST", "/api/a%20b?x=1", fields, 10};
    struct cgi_environment e;
    char all[1024] = "";
    (void)state;
    assert_int_equal(cgi_environment_make(&head, "/a b", 3, &e, &error), 0);
    for (size_t i = 0; i < e.cnt; i++) (void)snprintf(all + strlen(all), sizeof all - strlen(all), "%s|", e.variables[i]);
    assert_string_equal(all, "GATEWAY_INTERFACE=CGI/1.1|SERVER_PROTOCOL=HTTP/1.1|REQUEST_METHOD=POST|REQUEST_URI=/api/a%20b?x=1|SCRIPT_NAME=/api|"
                             "PATH_INFO=/a b|QUERY_STRING=x=1|CONTENT_LENGTH=3|HTTP_COOKIE=a=1; b=2|CONTENT_TYPE=a/b|HTTP_X_TOKEN=real|");
    dsdn_text_free(&e.text);
    head.field_cnt = CGI_VARIABLES_MAX;
    assert_int_equal(cgi_environment_make(&head, "/", 0, &e, &error), DSDN_E_TOO_LARGE);
    dsdn_text_free(&e.text);
}

static void responses(void **state)
{
    (void)state;
    assert_int_equal(read_output("status: 404 Not Found\r\ncontent-type: a/b\r\nContent-Length: 1\r\nX-Accel-Redirect: /x\r\n"
                                 "Access-Control-Allow-Origin: *\r\nset-cookie: domain=1; Path=/\r\n\r\nbody\n\n"),
                     0);
    assert_true(response.status == 404 && response.field_cnt == 2 && response.body.len == 6);
    assert_string_equal(response.type, "a/b");
    assert_string_equal(response.dropped, "X-Accel-Redirect");
    assert_string_equal(response.fields[0].name, "Set-Cookie");
    assert_string_equal(response.fields[1].value, "no-store");
    assert_int_equal(read_output("Location: /done\n\n"), 0);
    assert_int_equal(response.status, 302);
    assert_int_equal(read_output("Status: 204\n\nbody"), 0);
    assert_int_equal(response.body.len, 0);
}

static void refused_responses(void **state)
{
    static const char *const outputs[] = {"", "hello\n", "Content-Type: a/b\n", "Status: 101\n\n", "Status: 2000\n\n", "ETag: a\rSet-Cookie: b\n\n",
                                          "ETag: a\n continued\n\n", "ETag: a\nETag: b\n\n", "Location: http://other.example/\n\n", "Location: //other.example\n\n",
                                          "Location: /\\other.example\n\n", "Location: /\t/other.example\n\n", "Set-Cookie: a=1;  DOMAIN =example.net\n\n"};
    (void)state;
    for (size_t i = 0; i < sizeof outputs / sizeof *outputs; i++)
        if (read_output(outputs[i]) != DSDN_E_MALFORMED) fail_msg("accepted: %s", outputs[i]);
    assert_int_equal(cgi_response_read((struct dsdn_view){(const uint8_t *)"ETag: a\0b\n\n", 11}, &response, &error), DSDN_E_MALFORMED);
}

static void logbook_keeps_the_latest(void **state)
{
    static struct logbook j;
    static char long_line[3 * LOGBOOK_BYTES];
    char line[32];
    (void)state;
    memset(long_line, 'x', sizeof long_line);
    (void)logbook_add(&j, long_line, sizeof long_line);
    assert_int_equal(j.len, LOGBOOK_ADD_MAX + 1);
    for (int i = 0; i < 10000; i++) (void)logbook_add(&j, line, (size_t)snprintf(line, sizeof line, "line %d\n", i));
    size_t at = logbook_add(&j, "a\033[2J\nb", 7);
    assert_memory_equal(j.text, "line ", 5);
    assert_memory_equal(j.text + at - 10, "line 9999\na?[2J\nb\n", j.len - at + 10);

    uint64_t end = j.position + j.len;
    for (int i = 0; i < 100; i++) (void)logbook_add(&j, line, (size_t)snprintf(line, sizeof line, "more %d\n", i));
    assert_memory_equal(j.text + logbook_find(&j, end), "more 0\n", 7);
    assert_int_equal(logbook_find(&j, j.position + j.len), j.len);
    assert_int_equal(logbook_find(&j, j.position + j.len + 1), 0);
    assert_int_equal(logbook_find(&j, 1), 0);
    logbook_reset(&j, 1);
    assert_true(j.position > end && !j.len);
}

static void only_the_owner(void **state)
{
    const uint8_t site[32] = {1}, other[32] = {2};
    const uint64_t now = 1800000000000;
    struct dsdn_sign_key owner, stranger;
    char proof[LOGBOOK_PROOF_CAP];
    (void)state;
    dsdn_sign_key_from_seed(&owner, site);
    dsdn_sign_key_from_seed(&stranger, other);
    logbook_prove(&owner, site, "a.example", now, proof);
    assert_true(logbook_check(proof, owner.public_key, site, "a.example", now + LOGBOOK_SKEW_MS));
    assert_false(logbook_check(proof, owner.public_key, site, "a.example", now + LOGBOOK_SKEW_MS + 1));
    assert_false(logbook_check(proof, owner.public_key, site, "b.example", now));
    assert_false(logbook_check(proof, owner.public_key, other, "a.example", now));
    assert_false(logbook_check(proof, stranger.public_key, site, "a.example", now));
    assert_false(logbook_check("DSDN 1800000000000", owner.public_key, site, "a.example", now));
}

static void idle_modules_make_room(void **state)
{
    struct apps apps = {.cnt = 0};
    uint8_t site[32] = {0};
    struct app *busy = apps_take(&apps, site);
    size_t bytes = 0;
    (void)state;
    busy->has_turn = true;
    assert_true(apps_reserve(&apps, busy, 1));
    for (uint64_t turn = 1; turn <= APPS_MAX + 9; turn++) {
        dsdn_store64(site, turn);
        struct app *app = apps_take(&apps, site);
        app->last_turn = turn;
        if (turn > APPS_MAX) assert_true(apps_reserve(&apps, app, 10 << 20));
    }
    for (uint32_t i = 0; i < apps.cnt; i++) bytes += apps.all[i]->module_len;
    assert_int_equal(bytes, (30 << 20) + 1);
    assert_ptr_equal(apps_find(&apps, (uint8_t[32]){0}), busy);
    assert_null(apps_find(&apps, (uint8_t[32]){1}));
    apps_free(&apps);
}

static struct call *enqueue(struct handlers *h, struct call *c, uint8_t site, uint8_t address, enum call_phase phase)
{
    *c = (struct call){.phase = phase, .site = {site}, .address = {address}, .tag = "current"};
    if (phase != CALL_WAITING) (c->app = apps_take(&h->apps, c->site))->has_turn = true;
    TAILQ_INSERT_TAIL(&h->admitted, c, link);
    return c;
}

static void slow_sites_leave_turns_to_others(void **state)
{
    static struct call calls[8];
    struct handlers *h;
    (void)state;
    assert_int_equal(handlers_open(&(struct handlers_options){.rate = 100}, &h, &error), 0);
    enqueue(h, &calls[0], 1, 1, CALL_FETCHING);
    enqueue(h, &calls[1], 2, 1, CALL_WAITING);
    assert_null(handlers_next_in_line(h));
    struct call *other = enqueue(h, &calls[2], 3, 2, CALL_WAITING);
    assert_ptr_equal(handlers_next_in_line(h), other);

    /* Four fetches hold up only those who need a fetch too. */
    for (uint8_t i = 3; i < 6; i++) enqueue(h, &calls[i], 10 + i, 10 + i, CALL_FETCHING);
    assert_null(handlers_next_in_line(h));
    memcpy(apps_take(&h->apps, other->site)->tag, other->tag, TAG_CAP);
    assert_ptr_equal(handlers_next_in_line(h), other);

    for (uint8_t i = 0; i < 6; i++)
        if (calls[i].app) calls[i].phase = CALL_RUNNING;
    assert_null(handlers_next_in_line(h));
    handlers_close(h);
}

static void headers_of_connections_and_proxies_are_withheld(void **state)
{
    static const char *const withheld[] = {"Connection", "Keep-Alive", "TE",       "Transfer-Encoding",
                                           "Upgrade",    "Expect",     "Via",      "Proxy-Authorization",
                                           "Forwarded",  "X-Real-IP",  "Odd.Name", ""};
    struct dsdn_pair fields[121] = {{"Test", "1"}, {"TEST", "2"}};
    struct dsdn_http_head head = {"GET", "/api/", fields, 120};
    struct cgi_environment e;
    (void)state;
    for (size_t i = 2; i < 121; i++)
        fields[i] = (struct dsdn_pair){withheld[i % (sizeof withheld / sizeof *withheld)], "x"};
    assert_int_equal(cgi_environment_make(&head, "/", 0, &e, &error), 0);
    assert_int_equal(e.cnt, 9);
    assert_string_equal(e.variables[6], "QUERY_STRING=");
    assert_string_equal(e.variables[8], "HTTP_TEST=1, 2");
    dsdn_text_free(&e.text);
}

static void statuses_and_fields(void **state)
{
    static const struct {
        const char *output;
        unsigned status, field_cnt, body_len; /* status 0: refused */
    } cases[] = {{"Status: 199\n\n", 0, 0, 0},
                 {"Status: 600\n\n", 0, 0, 0},
                 {"Status: 200x\n\n", 0, 0, 0},
                 {"Status: 0200\n\n", 0, 0, 0},
                 {": x\n\n", 0, 0, 0},
                 {"ETag: \x7f\n\n", 0, 0, 0},
                 {"ETag: \x1f\n\n", 0, 0, 0},
                 {"Set-Cookie: a=1; Path=/,domain=x\n\n", 0, 0, 0},
                 {"Status:\t599\n\nx", 599, 1, 1},
                 {"Status: 304\n\nx", 304, 1, 0},
                 {"Status: 200\nLocation: /\n\n", 200, 2, 0},
                 {"Content-Type:\nX_Y: 1\ncache-control: \xc3\xa9\n\n", 200, 1, 0},
                 {"Allow:\nContent-Disposition:\nContent-Encoding:\nContent-Language:\n\n", 200, 5, 0},
                 {"ETag:\nLast-Modified:\nRetry-After:\nVary:\n\n", 200, 5, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if ((read_output(cases[i].output) ? 0 : response.status) != cases[i].status) fail_msg("case %zu", i);
        if (!cases[i].status) continue;
        assert_true(response.field_cnt == cases[i].field_cnt && response.body.len == cases[i].body_len);
        assert_string_equal(response.type, "text/plain; charset=utf-8");
    }
}

static void a_response_has_32_headers_in_8_kib(void **state)
{
    char output[9000];
    (void)state;
    for (int over = 0; over < 2; over++) {
        char *at = output;
        for (int i = 0; i < 32 + over; i++) at = stpcpy(at, "Set-Cookie: a=1\n");
        memcpy(at, "\n", 2);
        assert_int_equal(read_output(output), over ? DSDN_E_MALFORMED : 0);
        (void)snprintf(output, sizeof output, "ETag: %0*d\n\n", 8192 - 8 + over, 0);
        assert_int_equal(read_output(output), over ? DSDN_E_MALFORMED : 0);
    }
}

static void a_proof_is_bound_to_its_time_and_form(void **state)
{
    static const size_t damaged[] = {0, 10, 11, 140}; /* scheme, time, space, end */
    const uint8_t site[32] = {1};
    struct dsdn_sign_key owner;
    char proof[LOGBOOK_PROOF_CAP] = "";
    (void)state;
    dsdn_sign_key_from_seed(&owner, site);
    logbook_prove(&owner, site, "a", 400000, proof);
    assert_true(logbook_check(proof, owner.public_key, site, "a", 100000));
    assert_false(logbook_check(proof, owner.public_key, site, "a", 99999));
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        proof[damaged[i]] ^= 1;
        assert_false(logbook_check(proof, owner.public_key, site, "a", 400000));
        proof[damaged[i]] ^= 1;
    }
}

static void an_evicted_site_leaves_nothing_to_the_next(void **state)
{
    struct apps apps = {.cnt = 0};
    (void)state;
    for (unsigned i = 0; i < 256; i++) {
        struct app *app = apps_take(&apps, (uint8_t[32]){(uint8_t)i});
        app->last_turn = 1 + i;
        assert_true(apps_reserve(&apps, app, 1));
        app->tag[0] = 't';
    }
    for (unsigned i = 0; i < 256; i++) assert_int_equal(apps.all[i]->tag[0], i < 256 - 16 ? 0 : 't');
    assert_true(apps_reserve(&apps, apps.all[0], (32 << 20) - 1));
    assert_true(apps.all[255]->module && !apps.all[254]->module);
    (void)logbook_add(&apps.all[0]->logbook, "private", 7);
    const struct app *next = apps_take(&apps, (uint8_t[32]){0, 1});
    assert_true(next == apps.all[0] && !next->module && !next->logbook.len);
    apps_free(&apps);
}

static void a_proof_signs_the_site_the_time_and_the_host(void **state)
{
    (void)state;
    static const uint8_t text[42] = {5, [32] = 1, 2, [40] = 'h', 'o'};
    struct dsdn_sign_key key;
    uint8_t digest[32], signature[64];
    char proof[LOGBOOK_PROOF_CAP], expected[LOGBOOK_PROOF_CAP] = "DSDN 513 ";
    dsdn_sign_key_from_seed(&key, text);
    dsdn_tagged("dsdn/handler-log/1", text, sizeof text, digest);
    dsdn_sign(&key, digest, signature);
    dsdn_hex_encode(signature, 64, strchr(expected, 0));
    logbook_prove(&key, text, "ho", 513, proof);
    assert_string_equal(proof, expected);
}

static void names_of_headers_have_no_case(void **state)
{
    (void)state;
    static const struct dsdn_pair fields[] = {
        {"COOKIE", "a"},        {"CONTENT-type", "t"}, {"Cookie", "b"},   {"HOST", ""},
        {"Connection", ""},     {"Keep-Alive", ""},    {"TE", ""},        {"Transfer-Encoding", ""},
        {"Upgrade", ""},        {"Expect", ""},        {"Via", ""},       {"Proxy", ""},
        {"Proxy-A", ""},        {"Forwarded", ""},     {"X-Real-IP", ""}, {"X-Forwarded-A", ""},
        {"Content-Length", ""}, {"DSDN-A", ""},        {"Tea", "c"}};
    static const char output[] =
        "STATUS: 201\ncontent-LENGTH: 9\ncontent-TYPE: t\nALLOW: 0\ncache-control: 1\n"
        "content-disposition: 2\ncontent-encoding: 3\ncontent-language: 4\netag: 5\n"
        "last-modified: 6\nlocation: /\nretry-after: 8\nset-cookie: 9\nvary:\tv\nA: 1\nB: 2\n\n";
    static struct cgi_response r;
    struct cgi_environment e;
    assert_int_equal(
        cgi_environment_make(&(struct dsdn_http_head){"GET", "/api/", fields, sizeof fields / sizeof *fields},
                             "/", 0, &e, NULL),
        DSDN_OK);
    assert_int_equal(e.cnt, 11);
    assert_memory_equal(e.variables[8], "HTTP_COOKIE=a; b\0CONTENT_TYPE=t\0HTTP_TEA=c", 43);
    dsdn_text_free(&e.text);
    assert_int_equal(cgi_response_read((struct dsdn_view){(const uint8_t *)output, strlen(output)}, &r, NULL),
                     DSDN_OK);
    assert_true(r.status == 201 && r.field_cnt == 11 && !strcmp(r.type, "t") && !strcmp(r.dropped, "A"));
    assert_true(!strcmp(r.fields[10].name, "Vary") && !strcmp(r.fields[10].value, "v"));
}

static void a_module_that_is_running_is_not_evicted(void **state)
{
    (void)state;
    static struct apps apps;
    for (uint8_t i = 0; i < 17; i++) {
        struct app *app = apps_take(&apps, (uint8_t[32]){i});
        app->has_turn = true;
        assert_true(apps_reserve(&apps, app, 1) && apps.all[0]->module);
    }
    apps_free(&apps);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(environment),
                                       cmocka_unit_test(responses),
                                       cmocka_unit_test(refused_responses),
                                       cmocka_unit_test(logbook_keeps_the_latest),
                                       cmocka_unit_test(only_the_owner),
                                       cmocka_unit_test(idle_modules_make_room),
                                       cmocka_unit_test(slow_sites_leave_turns_to_others),
                                       cmocka_unit_test(headers_of_connections_and_proxies_are_withheld),
                                       cmocka_unit_test(statuses_and_fields),
                                       cmocka_unit_test(a_response_has_32_headers_in_8_kib),
                                       cmocka_unit_test(a_proof_is_bound_to_its_time_and_form),
                                       cmocka_unit_test(an_evicted_site_leaves_nothing_to_the_next),
                                       cmocka_unit_test(a_proof_signs_the_site_the_time_and_the_host),
                                       cmocka_unit_test(names_of_headers_have_no_case),
                                       cmocka_unit_test(a_module_that_is_running_is_not_evicted)};
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}

/* The list of coordinators, what counts as a coordinator's response, and failover (services/host/submission.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "services/host/submission.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define ACCEPTED "{\"accepted\":[\"00\"],\"refused\":[]}"
#define REFUSED(code) "{\"accepted\":[],\"refused\":[{\"code\":\"" code "\",\"message\":\"why\"}]}"
#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"

static struct coordinators list;
static const uint8_t genesis[32];

static struct dsdn_view view(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static void lists_are_parsed(void **unused)
{
    static const char *const wrong[] = {"", "http://a,", "http://a,,http://b", "a:1", "http://a,ftp://b", "http://u:secret@a"};
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)unused;
    assert_int_equal(coordinators_parse(&list, "http://a:1/, https://[::1]/x ,http://a:1", NULL), 0);
    assert_int_equal(list.cnt, 2);
    assert_string_equal(list.urls[0], "http://a:1");
    assert_string_equal(list.urls[1], "https://[::1]/x");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(coordinators_parse(&list, wrong[i], &error), DSDN_E_USAGE);
        assert_null(strstr(error.message, "secret"));
    }
}

static void responses_are_classified(void **unused)
{
    static const struct {
        long status;
        const char *body, *says;
        enum submission_result result;
    } cases[] = {
        {202, ACCEPTED, "", SUBMISSION_ACCEPTED},
        {409, REFUSED("NONCE_USED"), "NONCE_USED", SUBMISSION_DUPLICATE},
        {409, REFUSED("NONCE_TAKEN"), "NONCE_TAKEN", SUBMISSION_DUPLICATE},
        {422, REFUSED("NONCE_FAR"), "NONCE_FAR: why", SUBMISSION_REFUSED},
        {403, REFUSED("BAD_SIGNATURE"), "BAD_SIGNATURE", SUBMISSION_REFUSED},
        {413, "{\"code\":\"TOO_LARGE\",\"message\":\"a\\u001b[2Jb\"}", "a?[2Jb", SUBMISSION_REFUSED},
        {429, REFUSED("AUTHOR_FULL"), "AUTHOR_FULL", SUBMISSION_BUSY},
        {200, "<html>Sign in to this network</html>", "HTTP 200", SUBMISSION_FOREIGN},
        {200, "{}", "HTTP 200", SUBMISSION_FOREIGN},
        {301, "", "HTTP 301", SUBMISSION_FOREIGN},
        {403, "<html>Forbidden</html>", "HTTP 403", SUBMISSION_FOREIGN},
        {404, "{\"code\":\"NOT_FOUND\"}", "HTTP 404", SUBMISSION_FOREIGN},
        {409, "", "HTTP 409", SUBMISSION_FOREIGN},
        {413, "<html>Too large</html>", "size limit", SUBMISSION_FOREIGN},
        {429, "<html>Slow down</html>", "HTTP 429", SUBMISSION_UNAVAILABLE},
        {502, "<html>Bad gateway</html>", "HTTP 502", SUBMISSION_UNAVAILABLE},
        {503, "{\"code\":\"CATCHING_UP\"}", "CATCHING_UP", SUBMISSION_UNAVAILABLE},
        {504, "", "HTTP 504", SUBMISSION_UNAVAILABLE},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_http_answer answer = {.status = cases[i].status, .body = view(cases[i].body)};
        struct dsdn_error error;
        if (submission_classify("http://a", &answer, &error) != cases[i].result || !strstr(error.message, cases[i].says))
            fail_msg("HTTP %ld %s: %s", cases[i].status, cases[i].body, error.message);
    }
}

/* ---- servers on loopback that give one response to everything ---- */

enum { SERVERS = 3 };
static struct server {
    int fd, connection;
    unsigned requests;
    char url[64], response[512];
} servers[SERVERS];

/* Until this is called, a server holds its port and refuses connections. */
static void respond_with(int i, int status, const char *headers, const char *body)
{
    assert_int_equal(listen(servers[i].fd, 8), 0);
    (void)snprintf(servers[i].response, sizeof servers[i].response, "HTTP/1.1 %d X\r\n%sContent-Length: %zu\r\n\r\n%s", status,
                   headers, strlen(body), body);
}

static int start_servers(void **unused)
{
    char urls[256];
    (void)unused;
    for (struct server *s = servers; s < servers + SERVERS; s++) {
        struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t len = sizeof at;
        *s = (struct server){.fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), .connection = -1};
        if (bind(s->fd, (struct sockaddr *)&at, len) || getsockname(s->fd, (struct sockaddr *)&at, &len)) return -1;
        (void)snprintf(s->url, sizeof s->url, "http://127.0.0.1:%u", ntohs(at.sin_port));
    }
    (void)snprintf(urls, sizeof urls, "%s,%s,%s", servers[0].url, servers[1].url, servers[2].url);
    return coordinators_open(&list, urls, NULL);
}

static int stop_servers(void **unused)
{
    (void)unused;
    coordinators_close(&list);
    for (struct server *s = servers; s < servers + SERVERS; s++) {
        close(s->fd);
        if (s->connection >= 0) close(s->connection);
    }
    return 0;
}

static void serve(struct server *s)
{
    char request[4096];
    if (s->connection < 0) s->connection = accept4(s->fd, NULL, NULL, SOCK_NONBLOCK);
    ssize_t got = s->connection < 0 ? -1 : read(s->connection, request, sizeof request);
    if (got > 4 && (memcmp(request, "POST", 4) == 0 || memcmp(request, "GET ", 4) == 0)) {
        s->requests++;
        assert_true(write(s->connection, s->response, strlen(s->response)) > 0);
    } else if (got == 0) {
        close(s->connection);
        s->connection = -1;
    }
}

static void turn(void)
{
    assert_int_equal(coordinators_turn(&list, 1, 1, NULL), 0);
    for (int i = 0; i < SERVERS; i++) serve(&servers[i]);
}

static struct submission last;

static enum submission_result submit(const char *bundle)
{
    assert_int_equal(submission_start(&last, &list, view(bundle), NULL), 0);
    while (submission_poll(&last) == SUBMISSION_PENDING) turn();
    submission_end(&last);
    return last.result;
}

static void fails_over_and_stays_with_the_one_that_works(void **unused)
{
    (void)unused;
    respond_with(1, 502, "", "<html></html>");
    respond_with(2, 202, "", ACCEPTED);
    assert_int_equal(submit("one"), SUBMISSION_ACCEPTED);
    assert_int_equal(submit("two"), SUBMISSION_ACCEPTED);
    assert_int_equal(servers[1].requests, 1);
    respond_with(2, 504, "", "");
    assert_int_equal(submit("three"), SUBMISSION_UNAVAILABLE);
    assert_true(servers[1].requests == 2 && servers[2].requests == 3);
}

static void a_redirect_fails_at_once_and_names_its_target(void **unused)
{
    (void)unused;
    respond_with(0, 308, "Location: https://a.example/bundles\r\n", "");
    respond_with(1, 202, "", ACCEPTED);
    assert_int_equal(submit("one"), SUBMISSION_FOREIGN);
    assert_non_null(strstr(last.error.message, "HTTP 308 to https://a.example/bundles"));
    assert_int_equal(servers[1].requests, 0);
    assert_int_equal(submit("one"), SUBMISSION_ACCEPTED); /* a daemon tries again, and is not stuck with it */
}

static void a_bundle_that_got_lost_goes_to_the_next(void **unused)
{
    (void)unused;
    for (int i = 0; i < SERVERS; i++) respond_with(i, 202, "", ACCEPTED);
    for (int i = 0; i < SERVERS; i++) {
        assert_int_equal(submit("one"), SUBMISSION_ACCEPTED);
        assert_int_equal(servers[i].requests, 1);
    }
}

static void several_lost_bundles_change_the_route_once(void **unused)
{
    (void)unused;
    for (int i = 0; i < SERVERS; i++) respond_with(i, 202, "", ACCEPTED);
    for (int i = 0; i < SERVERS; i++) {
        assert_true(submit("one") == SUBMISSION_ACCEPTED && submit("two") == SUBMISSION_ACCEPTED);
        assert_int_equal(servers[i].requests, 2);
    }
}

static void a_coordinator_that_is_cut_off_counts_only_if_no_other_works(void **unused)
{
    (void)unused;
    respond_with(0, 202, "", "{\"accepted\":[\"00\"],\"refused\":[],\"cut_off\":true}");
    assert_int_equal(submit("one"), SUBMISSION_ACCEPTED);
    assert_true(last.answer.status == 202 && !last.error.code);
    respond_with(2, 202, "", ACCEPTED);
    assert_true(submit("two") == SUBMISSION_ACCEPTED && submit("three") == SUBMISSION_ACCEPTED);
    assert_true(servers[0].requests == 2 && servers[2].requests == 2);
}

/* ---- discovery ---- */

static void reopen(const char *urls, const char *dir)
{
    coordinators_close(&list);
    assert_int_equal(coordinators_open(&list, urls, NULL), 0);
    coordinators_discover(&list, dir, genesis);
}

static void members_are_discovered_and_remembered(void **unused)
{
    char dir[] = "/tmp/dsdn-peers-XXXXXX", peers[400];
    (void)unused;
    assert_non_null(mkdtemp(dir));
    (void)snprintf(peers, sizeof peers, "{\"genesis\":\"" ZEROS "\",\"coordinators\":[\"%s\",\"%s\"],\"quorum\":[\"v:1\"]}",
                   servers[1].url, servers[2].url);
    respond_with(0, 200, "", peers);
    reopen(servers[0].url, dir);
    for (; list.cnt == 1; turn()) list.discovery.due_ms = 0; /* the clock stands still, and a request may time out */
    reopen(servers[0].url, dir);
    assert_int_equal(list.cnt, 3);
    assert_string_equal(list.fallback, "quorum:v:1");
    respond_with(0, 503, "", "");
    respond_with(1, 403, "", "<html></html>"); /* nobody configured this one, so it is skipped */
    respond_with(2, 202, "", ACCEPTED);
    assert_int_equal(submit("one"), SUBMISSION_ACCEPTED);
    reopen(servers[1].url, dir); /* another --coordinator means just that */
    assert_int_equal(list.cnt, 1);
    coordinators_close(&list); /* the directory is reused for another network */
    assert_int_equal(coordinators_open(&list, servers[0].url, NULL), 0);
    coordinators_discover(&list, dir, (const uint8_t[32]){1});
    assert_int_equal(list.cnt, 1);
    assert_string_equal(list.fallback, "");
    assert_int_equal(remove(list.discovery.path) || remove(dir), 0);
}

static void a_discovered_member_cannot_keep_a_client_by_refusing(void **unused)
{
    static const struct {
        int status;
        const char *body;
    } lies[] = {{429, REFUSED("AUTHOR_FULL")}, {422, REFUSED("NONCE_FAR")}, {409, REFUSED("NONCE_USED")}};
    (void)unused;
    list.configured_cnt = 1;
    list.cnt = 2;
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) {
        respond_with(0, 503, "", "");
        respond_with(1, lies[i].status, "", lies[i].body);
        assert_int_not_equal(submit(lies[i].body), SUBMISSION_ACCEPTED);
        respond_with(0, 202, "", ACCEPTED);
        assert_int_equal(submit(lies[i].body), SUBMISSION_ACCEPTED);
    }
}

/* Nothing is connected to here. */
static void a_remote_coordinator_cannot_name_local_addresses(void **unused)
{
    (void)unused;
    assert_int_equal(coordinators_parse(&list, "https://a.example", NULL), 0);
    coordinators_discover(&list, "/nonexistent", genesis);
    assert_false(coordinators_learn(&list, 0, view("{\"genesis\":\"01\",\"coordinators\":[\"http://b.example\"]}")));
    assert_true(coordinators_learn(
        &list, 0,
        view("{\"genesis\":\"" ZEROS "\",\"coordinators\":[\"http://127.0.0.1:1\",\"http://localhost\",\"http://[::1]:1\","
             "\"http:/127.0.0.1:1\",\"http:///localhost\",\"http://a.localhost\","
             "\"http://169.254.0.1\",\"http://0.0.0.0\",\"file:///x\",7,\"http://b.example\"],"
             "\"quorum\":[\"127.0.0.1:1\",\"v:1\",\"x:1 emergency:y\",\"w:2\"],\"emergency\":\"https://e.example/witness\"}")));
    assert_int_equal(list.cnt, 2);
    assert_string_equal(list.fallback, "quorum:v:1,w:2 emergency:https://e.example/witness");
    assert_true(coordinators_learn(&list, 0, view("{\"genesis\":\"" ZEROS "\",\"coordinators\":[]}")));
    assert_string_equal(list.urls[list.cnt - 1], "http://b.example");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_parsed),
        cmocka_unit_test(responses_are_classified),
        cmocka_unit_test_setup_teardown(fails_over_and_stays_with_the_one_that_works, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(a_redirect_fails_at_once_and_names_its_target, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(a_bundle_that_got_lost_goes_to_the_next, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(several_lost_bundles_change_the_route_once, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(a_coordinator_that_is_cut_off_counts_only_if_no_other_works, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(members_are_discovered_and_remembered, start_servers, stop_servers),
        cmocka_unit_test_setup_teardown(a_discovered_member_cannot_keep_a_client_by_refusing, start_servers, stop_servers),
        cmocka_unit_test(a_remote_coordinator_cannot_name_local_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

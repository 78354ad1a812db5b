/* DA_RETRY_COUNT, DA_RETRY_DELAY_MS and DA_TIMEOUT_MS decide how a failing request is repeated. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "adapters/celestia/endpoint_env.h"
#include "adapters/celestia/rpc.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static char url[64];
static int server;
static struct dsdn_error error;

/* The port is ours, and refuses connections until listen() is called. */
static int begin(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    (void)state;
    unsetenv("DA_TIMEOUT_MS");
    unsetenv("DA_RETRY_COUNT");
    unsetenv("DA_RETRY_DELAY_MS");
    server = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(server, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&address, &len), 0);
    snprintf(url, sizeof url, "http://127.0.0.1:%u", ntohs(address.sin_port));
    return 0;
}

static int end(void **state)
{
    (void)state;
    return close(server);
}

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static uint32_t attempts(uint32_t retry_cnt)
{
    const struct dsdn_endpoint_options options = {.url = url, .without_token = true, .retry_cnt = retry_cnt};
    struct dsdn_endpoint endpoint;
    struct dsdn_rpc *rpc;
    struct dsdn_rpc_call *call;
    assert_int_equal(dsdn_endpoint_open(&endpoint, &options, &error), 0);
    assert_int_equal(dsdn_rpc_new(&(struct dsdn_rpc_options){.connections = 1}, &rpc, &error), 0);
    struct dsdn_view params = {(const uint8_t *)"[]", 2};
    assert_int_equal(dsdn_rpc_start(rpc, &endpoint, DSDN_CELESTIA_HEAD, params, 0, 0, &call, &error), 0);
    while (!dsdn_rpc_done(call)) assert_int_equal(dsdn_rpc_run(rpc, 10, &error), 0);
    uint32_t cnt = dsdn_rpc_done(call)->attempts;
    dsdn_rpc_end_call(rpc, call);
    dsdn_rpc_free(rpc);
    dsdn_endpoint_close(&endpoint);
    return cnt;
}

static void retry_count(void **state)
{
    (void)state;
    setenv("DA_RETRY_DELAY_MS", "0", 1);
    assert_int_equal(attempts(0), 4);
    setenv("DA_RETRY_COUNT", "0", 1);
    assert_int_equal(attempts(0), 1);
    setenv("DA_RETRY_COUNT", "20", 1);
    assert_int_equal(attempts(0), 21);
    assert_int_equal(attempts(UINT32_MAX), 1); /* the caller has a retry loop of its own */
}

static void retry_delay(void **state)
{
    (void)state;
    setenv("DA_RETRY_COUNT", "1", 1);
    setenv("DA_RETRY_DELAY_MS", "2200", 1);
    uint64_t begun = now_ms();
    assert_int_equal(attempts(0), 2);
    assert_true(now_ms() - begun >= 1099); /* the default never waits that long */
}

static void timeout(void **state)
{
    (void)state;
    assert_int_equal(listen(server, 4), 0);
    setenv("DA_RETRY_COUNT", "0", 1);
    setenv("DA_TIMEOUT_MS", "50", 1);
    uint64_t begun = now_ms();
    assert_int_equal(attempts(0), 1);
    assert_true(now_ms() - begun < 29000);
}

static void bad_values(void **state)
{
    static const char *const values[] = {"three", "-1", "1001", "3 ", "99999999999999999999"};
    const struct dsdn_endpoint_options options = {.url = url, .without_token = true};
    struct dsdn_endpoint endpoint;
    (void)state;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        setenv("DA_RETRY_COUNT", values[i], 1);
        assert_int_equal(dsdn_endpoint_open(&endpoint, &options, &error), DSDN_E_USAGE);
        assert_non_null(strstr(error.message, "DA_RETRY_COUNT"));
    }
}

static void each_option_overrides_its_own_variable(void **state)
{
    (void)state;
    setenv("DA_TIMEOUT_MS", "11", 1);
    setenv("DA_RETRY_COUNT", "12", 1);
    setenv("DA_RETRY_DELAY_MS", "13", 1);
    for (uint32_t given = 0; given < 8; given++) {
        const struct dsdn_endpoint_options options = {
            .url = url, .without_token = true, .timeout_ms = given & 1, .retry_cnt = given & 2, .retry_delay_ms = given & 4};
        struct dsdn_endpoint endpoint;
        assert_int_equal(dsdn_endpoint_open(&endpoint, &options, &error), 0);
        assert_int_equal(endpoint.timeout_ms, given & 1 ? 1 : 11);
        assert_int_equal(endpoint.retry_cnt, given & 2 ? 2 : 12);
        assert_int_equal(endpoint.retry_delay_ms, given & 4 ? 4 : 13);
        dsdn_endpoint_close(&endpoint);
    }
}

static void metrics_are_added_and_written(void **state)
{
    static const struct dsdn_endpoint_metrics more = {
        .operations[DSDN_CELESTIA_ROW] =
            {.calls = 1, .failures = 2, .microseconds = 3, .slowest = 7, .sent = 5, .received = 6},
        .retries = 8,
        .token_reads = 9};
    struct dsdn_endpoint endpoint = {.url = "secret", .name = "shown"};
    struct dsdn_text t;
    (void)state;
    dsdn_endpoint_add_metrics(&endpoint.metrics, &more);
    dsdn_endpoint_add_metrics(&endpoint.metrics, &more);
    dsdn_text_init(&t, 4096, 0);
    dsdn_endpoint_write_metrics(&t, &endpoint);
    assert_string_equal(t.bytes,
                        "{\"url\":\"shown\",\"operations\":{\"share.GetRow\":{\"calls\":2,\"failures\":4,"
                        "\"microseconds\":6,\"slowest\":7,\"sent\":10,\"received\":12}},"
                        "\"answers\":{},\"retries\":16,\"token_reads\":18}");
    dsdn_text_free(&t);
}

static void every_metric_is_added_up_and_written(void **state)
{
    const struct dsdn_endpoint_metrics more = {
        .operations =
            {{.calls = 1, .failures = 2, .microseconds = 3, .slowest = 7, .sent = 4, .received = 5}},
        .answers = {[DSDN_DA_TIMEOUT] = 6},
        .retries = 8,
        .token_reads = 9};
    struct dsdn_endpoint sum = {.name = "node"};
    struct dsdn_text text;
    (void)state;
    for (int i = 0; i < 2; i++) dsdn_endpoint_add_metrics(&sum.metrics, &more);
    dsdn_endpoint_add_metrics(&sum.metrics, &(struct dsdn_endpoint_metrics){.retries = 0});
    dsdn_text_init(&text, 1024, 0);
    dsdn_endpoint_write_metrics(&text, &sum);
    assert_string_equal(
        strstr(text.bytes, "\"calls\""),
        "\"calls\":2,\"failures\":4,\"microseconds\":6,\"slowest\":7,\"sent\":8,\"received\":10}},"
        "\"answers\":{\"TIMEOUT\":12},\"retries\":16,\"token_reads\":18}");
    dsdn_text_free(&text);
}

static void values_and_urls_have_their_limits(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t timeout_ms; /* 0: refused */
    } cases[] = {{"", 30000}, {"0", 0}, {"1", 1}, {"3600000", 3600000}, {"3600001", 0}};
    struct dsdn_endpoint_options options = {.url = url, .without_token = true};
    struct dsdn_endpoint endpoint;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        setenv("DA_TIMEOUT_MS", cases[i].text, 1);
        assert_int_equal(dsdn_endpoint_open(&endpoint, &options, NULL) ? 0 : endpoint.timeout_ms,
                         cases[i].timeout_ms);
        assert_int_equal(dsdn_endpoint_env_or("DA_TIMEOUT_MS", 7), i ? 0 : 7);
        dsdn_endpoint_close(&endpoint);
    }
    options.url = NULL;
    assert_true(dsdn_endpoint_open(&endpoint, &options, &error) && strstr(error.message, "is missing"));
    options.url = "celestia:http://a.test";
    assert_true(dsdn_endpoint_open(&endpoint, &options, &error) &&
                strstr(error.message, "without a namespace"));
}

static void what_was_copied_along_with_a_token_is_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"Authorization:", "HTTP header"},
                                           {"Bearer a", "word Bearer"},
                                           {"a=b=", "NAME=TOKEN"},
                                           {"a{", "character 2"},
                                           {"az~==", NULL},
                                           {"=", NULL}};
    static char longest[DSDN_TOKEN_MAX + 1];
    struct dsdn_token *token;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        setenv(DSDN_TOKEN_VARIABLE, cases[i][0], 1);
        assert_int_equal(dsdn_token_new(NULL, &token, NULL, &error), cases[i][1] ? DSDN_E_USAGE : DSDN_OK);
        if (cases[i][1]) assert_non_null(strstr(error.message, cases[i][1]));
        dsdn_token_free(token);
    }
    setenv(DSDN_TOKEN_VARIABLE, memset(longest, 'a', DSDN_TOKEN_MAX), 1);
    assert_int_equal(dsdn_token_new(NULL, &token, NULL, NULL), DSDN_OK);
    dsdn_token_free(token);
    unsetenv(DSDN_TOKEN_VARIABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(retry_count, begin, end),
        cmocka_unit_test_setup_teardown(retry_delay, begin, end),
        cmocka_unit_test_setup_teardown(timeout, begin, end),
        cmocka_unit_test_setup_teardown(each_option_overrides_its_own_variable, begin, end),
        cmocka_unit_test(metrics_are_added_and_written),
        cmocka_unit_test_setup_teardown(bad_values, begin, end),
        cmocka_unit_test(every_metric_is_added_up_and_written),
        cmocka_unit_test_setup_teardown(values_and_urls_have_their_limits, begin, end),
        cmocka_unit_test(what_was_copied_along_with_a_token_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=clock_gettime --wrap=curl_easy_setopt --wrap=curl_multi_setopt */
/* The HTTP client (net/http.h), against a loopback socket that the test answers by hand. */
#include "net/http.h"
#include "tests/support/scratch.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <time.h>

#define COUNT(array)       (sizeof(array) / sizeof *(array))
#define SIZED(status, len) "HTTP/1.1 " #status " X\r\nContent-Length: " #len "\r\n\r\n"
#define UNSIZED            "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"

static struct dsdn_http *http;
static struct dsdn_http_call *call;
static int port_fd;
static char url[64], asked[1024];
static size_t streamed;
static time_t now_s = 1000;

/* libcurl keeps the real clock. */
__typeof__(clock_gettime) __wrap_clock_gettime;
int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
    (void)clock;
    *t = (struct timespec){.tv_sec = now_s};
    return 0;
}

static int set_up(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    (void)state;
    port_fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (bind(port_fd, (struct sockaddr *)&address, len) ||
        getsockname(port_fd, (struct sockaddr *)&address, &len))
        return 1;
    snprintf(url, sizeof url, "http://127.0.0.1:%u/path", ntohs(address.sin_port));
    return listen(port_fd, 8) || dsdn_http_new(DSDN_HTTP_CONNECTIONS_MAX, &http, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
    return close(port_fd);
}

/* The result lives until the next exchange. */
static struct dsdn_http_answer exchange_bytes(struct dsdn_http_request request, const char *response, size_t len)
{
    struct dsdn_http_answer answer;
    int fd = -1;
    request.url = url;
    request.timeout_ms = 120000;
    request.once = true;
    dsdn_http_end_call(http, call);
    assert_int_equal(dsdn_http_start(http, &request, &call, NULL), 0);
    memset(asked, 0, sizeof asked);
    while (!dsdn_http_done(call, &answer)) {
        assert_int_equal(dsdn_http_run(http, 1, NULL), 0);
        if (fd < 0) fd = accept(port_fd, NULL, NULL);
        (void)recv(fd, asked + strlen(asked), sizeof asked - 1 - strlen(asked), MSG_DONTWAIT);
        const char *blank = strstr(asked, "\r\n\r\n");
        if (!response || !blank || strlen(blank + 4) < request.body.len) continue;
        assert_int_equal(send(fd, response, len, 0), len);
        shutdown(fd, SHUT_WR);
        response = NULL;
    }
    close(fd);
    return answer;
}

static struct dsdn_http_answer exchange(struct dsdn_http_request request, const char *response)
{
    return exchange_bytes(request, response, response ? strlen(response) : 0);
}

/* Both are 1,000 times "a". */
#define GZIP "\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\x03\x4b\x4c\x1c\x05\xa3" "\x60\x14\x0c\x77\x00\x00\x03\xda\x38\x9a\xe8\x03\x00\x00"
#define ZSTD "\x28\xb5\x2f\xfd\x00\x00\x43\x1f\x00\x61"
#define CODED(coding, body) "HTTP/1.1 200 OK\r\nContent-Encoding: " coding "\r\n\r\n" body
#define BYTES(text) text, sizeof(text) - 1

static void the_limit_is_on_the_unpacked_size(void **state)
{
    static const struct {
        const char *response;
        size_t len, most;
        enum dsdn_http_end end;
    } cases[] = {{BYTES(CODED("gzip", GZIP)), 1000, DSDN_HTTP_ANSWERED},
                 {BYTES(CODED("gzip", GZIP)), 999, DSDN_HTTP_UNPACKS_TOO_LARGE},
                 {BYTES(CODED("zstd", ZSTD)), 1000, DSDN_HTTP_ANSWERED},
                 {BYTES(CODED("zstd", ZSTD)), 999, DSDN_HTTP_UNPACKS_TOO_LARGE},
                 {BYTES(CODED("zstd", GZIP)), 1000, DSDN_HTTP_BAD_PACKING},
                 {BYTES(CODED("gzip, identity", GZIP)), 1000, DSDN_HTTP_BAD_PACKING},
                 {BYTES(CODED("gzip\r\nContent-Encoding: identity", GZIP)), 1000, DSDN_HTTP_BAD_PACKING},
                 {BYTES(CODED("identity", "abc")), 2, DSDN_HTTP_TOO_LARGE}};
    const bool has_zstd = curl_version_info(CURLVERSION_NOW)->features & CURL_VERSION_ZSTD;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_http_request request = {.get = true, .answer_max = cases[i].most, .coding = DSDN_HTTP_PACKED};
        if (!has_zstd && strstr(cases[i].response, "zstd")) continue;
        const struct dsdn_http_answer a = exchange_bytes(request, cases[i].response, cases[i].len);
        if (a.end != cases[i].end || a.body.len != (a.end ? 0 : 1000)) fail_msg("case %zu: %s", i, dsdn_http_end_name(a.end));
        assert_true(strstr(asked, "gzip") && a.coding == DSDN_HTTP_PACKED);
    }
}

static void other_requests_get_the_bytes_as_they_were_sent(void **state)
{
    const struct dsdn_http_answer a = exchange_bytes((struct dsdn_http_request){.get = true}, BYTES(CODED("gzip", GZIP)));
    (void)state;
    assert_true(a.body.len == sizeof GZIP - 1 && !a.packed && !strstr(asked, "Accept-Encoding"));
}

static bool count_bytes(void *self, const uint8_t *bytes, size_t len)
{
    *(size_t *)self += len;
    return bytes[0] != '!';
}

static void each_response_has_its_end(void **state)
{
    static const struct {
        const char *response, *end;
        bool streams;
        size_t kept, streamed;
    } cases[] = {
        {SIZED(500, 4) "abcd", "ANSWERED", false, 4, 0},  {SIZED(200, 5), "TOO_LARGE", false, 0, 0},
        {UNSIZED "abcd", "ANSWERED", false, 4, 0},        {UNSIZED "abcde", "TOO_LARGE", false, 0, 0},
        {SIZED(200, 4) "abc", "DROPPED", false, 0, 0},    {"", "DROPPED", false, 0, 0},
        {"SSH-2.0\r\n", "PROTOCOL", false, 0, 0},         {UNSIZED "abcde", "ANSWERED", true, 0, 5},
        {SIZED(200, 1) "!", "DROPPED", true, 0, 1},       {SIZED(404, 4) "abcd", "ANSWERED", true, 4, 0},
        {SIZED(404, 5) "abcde", "TOO_LARGE", true, 0, 0}, {SIZED(200, 5) "abcde", "ANSWERED", true, 0, 5}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct dsdn_http_request request = {
            .get = true, .answer_max = 4, .stream = cases[i].streams ? count_bytes : NULL, .self = &streamed};
        streamed = 0;
        const struct dsdn_http_answer a = exchange(request, cases[i].response);
        if (strcmp(dsdn_http_end_name(a.end), cases[i].end) != 0 || a.body.len != cases[i].kept ||
            streamed != cases[i].streamed || *a.detail)
            fail_msg("case %zu: %s", i, dsdn_http_end_name(a.end));
        assert_memory_equal(asked, "GET /path HTTP/1.1", 18);
    }
}

static void a_post_uses_no_proxy_and_follows_no_redirect(void **state)
{
    struct dsdn_http_request request = {.body = {(const uint8_t *)"body", 3},
                                        .authorization = "Authorization: Bearer t"};
    (void)state;
    setenv("http_proxy", url, 1);
    unsetenv("no_proxy");
    unsetenv("NO_PROXY");
    struct dsdn_http_answer a = exchange(request, "HTTP/1.1 307 X\r\nLocation: /other\r\n\r\n");
    assert_true(a.status == 307 && strstr(a.location, "/other"));
    assert_memory_equal(asked, "POST /path HTTP/1.1", 19);
    assert_true(strstr(asked, "\nAuthorization: Bearer t\r") && strstr(asked, "application/json"));
    assert_string_equal(strstr(asked, "\r\n\r\n") + 4, "bod");
    request.binary = true;
    a = exchange(request, SIZED(200, 4) "abc");
    assert_true(a.received == 3 && !a.location && strstr(asked, "application/octet-stream"));
}

static void urls_are_judged_and_shown_without_their_path(void **state)
{
    static const char *const refused[] = {"",           "host:80",   "ftp://h", "http://u@h", "http://:p@h",
                                          "http://h?a", "http://h#a"};
    static const struct {
        const char *url, *shown;
        bool exposed;
    } cases[] = {{"http://h:1/", "http://h:1", true},
                 {"HTTPS://h/k", "https://h/...", false},
                 {"http://LOCALHOST", "http://LOCALHOST", false},
                 {"http://[::1]:1", "http://[::1]:1", false},
                 {"http://127.9.0.1", "http://127.9.0.1", false},
                 {"http://128.0.0.1", "http://128.0.0.1", true},
                 {"http://localhost.test", "http://localhost.test", true}};
    char shown[64];
    struct dsdn_http *other;
    (void)state;
    for (size_t i = 0; i < COUNT(refused); i++)
        assert_int_equal(dsdn_http_check(refused[i], NULL), DSDN_E_USAGE);
    for (size_t i = 0; i < COUNT(cases); i++) {
        dsdn_http_shown(cases[i].url, shown, sizeof shown);
        assert_string_equal(shown, cases[i].shown);
        assert_true(!dsdn_http_check(cases[i].url, NULL) &&
                    dsdn_http_exposed(cases[i].url) == cases[i].exposed);
    }
    assert_int_equal(dsdn_http_new(DSDN_HTTP_CONNECTIONS_MAX + 1, &other, NULL), DSDN_E_USAGE);
}

static void a_failed_handshake_gets_advice(void **state)
{
    static const char *const cases[][2] = {{"wrong version number", "TLS: write http://"},
                                           {"SSL_ERROR_SYSCALL", "closed"},
                                           {"unexpected eof", "closed"},
                                           {"Connection reset", "closed"},
                                           {"error adding trust anchors", "install ca-certificates"},
                                           {"self-signed", "--ca-file"},
                                           {"local issuer", "--ca-file"}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_http_answer a = {.end = DSDN_HTTP_TLS, .detail = cases[i][0]};
        assert_non_null(strstr(dsdn_http_tls_advice(&a), cases[i][1]));
        a.end = DSDN_HTTP_DROPPED;
        assert_string_equal(dsdn_http_tls_advice(&a), "");
    }
}

/* The test's socket is also the proxy, which would get CONNECT instead of a TLS handshake. */
static void https_on_loopback_uses_no_proxy(void **state)
{
    enum { TLS_HANDSHAKE = 22 };
    char secure[sizeof url + 1], first = 0;
    const struct dsdn_http_request request = {.url = secure, .get = true, .timeout_ms = 120000};
    struct dsdn_http_answer answer;
    int fd = -1;
    (void)state;
    snprintf(secure, sizeof secure, "https%s", url + strlen("http"));
    setenv("https_proxy", url, 1);
    unsetenv("no_proxy");
    unsetenv("NO_PROXY");
    dsdn_http_end_call(http, call);
    assert_int_equal(dsdn_http_start(http, &request, &call, NULL), 0);
    while (fd < 0 || recv(fd, &first, 1, MSG_DONTWAIT) != 1) {
        assert_false(dsdn_http_done(call, &answer));
        assert_int_equal(dsdn_http_run(http, 1, NULL), 0);
        if (fd < 0) fd = accept(port_fd, NULL, NULL);
    }
    close(fd);
    assert_int_equal(first, TLS_HANDSHAKE);
}

static void run_unfinished(void)
{
    struct dsdn_http_answer answer;
    assert_false(dsdn_http_run(http, 1, NULL) || dsdn_http_done(call, &answer));
}

static void silence_lasts_until_16_kib_or_a_streamed_byte_arrive(void **state)
{
    (void)state;
    for (int streams = 0; streams < 2; streams++) {
        const struct dsdn_http_request request = {.url = url,
                                                  .get = true,
                                                  .timeout_ms = 120000,
                                                  .stream = streams ? count_bytes : NULL,
                                                  .self = &streamed};
        int fd;
        dsdn_http_end_call(http, call);
        assert_false(dsdn_http_start(http, &request, &call, NULL) || dsdn_http_silent_ms(call));
        while ((fd = accept(port_fd, NULL, NULL)) < 0) run_unfinished();
        while (recv(fd, asked, sizeof asked, MSG_DONTWAIT) <= 0) run_unfinished();
        now_s += 3;
        assert_int_equal(dsdn_http_silent_ms(call), 0);
        dprintf(fd, UNSIZED "%*s", streams ? 0 : 16383, "");
        for (int i = 0; i < 4; i++) run_unfinished();
        assert_int_equal(dsdn_http_silent_ms(call), 3000);
        dprintf(fd, " ");
        while (dsdn_http_silent_ms(call)) run_unfinished();
        close(fd);
    }
}

/* ---- the options that libcurl is given; no request is run ---- */

static struct {
    bool is_set;
    long number;
    const void *pointer;
} options[1000];
static long pool_options[1000];

#define OPTION(name) options[CURLOPT_##name % 1000]

__typeof__(curl_easy_setopt) __wrap_curl_easy_setopt, __real_curl_easy_setopt;
CURLcode __wrap_curl_easy_setopt(CURL *curl, CURLoption option, ...)
{
    bool is_number = option < CURLOPTTYPE_OBJECTPOINT || option >= CURLOPTTYPE_OFF_T;
    va_list args;
    va_start(args, option);
    options[option % 1000].is_set = true;
    CURLcode code =
        is_number
            ? __real_curl_easy_setopt(curl, option, options[option % 1000].number = va_arg(args, long))
            : __real_curl_easy_setopt(curl, option, options[option % 1000].pointer = va_arg(args, void *));
    va_end(args);
    return code;
}

__typeof__(curl_multi_setopt) __wrap_curl_multi_setopt, __real_curl_multi_setopt;
CURLMcode __wrap_curl_multi_setopt(CURLM *multi, CURLMoption option, ...)
{
    va_list args;
    va_start(args, option);
    pool_options[option % 1000] = va_arg(args, long);
    va_end(args);
    return __real_curl_multi_setopt(multi, option, pool_options[option % 1000]);
}

static void configure(struct dsdn_http_request request)
{
    struct dsdn_http_call *unsent;
    memset(options, 0, sizeof options);
    assert_int_equal(dsdn_http_start(http, &request, &unsent, NULL), 0);
    const struct curl_slist *headers = OPTION(HTTPHEADER).pointer;
    assert_string_equal(headers->next->data, "Expect:");
    dsdn_http_end_call(http, unsent);
}

static void limits_are_passed_on(void **state)
{
    struct dsdn_http *other;
    (void)state;
    for (int once = 0; once < 2; once++) {
        configure((struct dsdn_http_request){.url = url, .once = once, .timeout_ms = once ? 9999 : 10001});
        assert_int_equal(OPTION(TIMEOUT_MS).number, once ? 9999 : 10001);
        assert_int_equal(OPTION(CONNECTTIMEOUT_MS).number, once ? 9999 : 10000);
        assert_true(OPTION(FRESH_CONNECT).number == once && OPTION(FORBID_REUSE).number == once);
    }
    assert_true(OPTION(NOSIGNAL).number && OPTION(TCP_KEEPALIVE).number &&
                OPTION(MAXFILESIZE_LARGE).number == 64 << 20);
    assert_int_equal(OPTION(HTTP_VERSION).number, CURL_HTTP_VERSION_1_1);
    assert_string_equal(OPTION(PROTOCOLS_STR).pointer, "http,https");
    assert_string_equal(OPTION(USERAGENT).pointer, "dsdn/" DSDN_VERSION);
    for (uint32_t cnt = 0; cnt <= 3; cnt += 3) {
        assert_int_equal(dsdn_http_new(cnt, &other, NULL), 0);
        assert_int_equal(pool_options[CURLMOPT_MAX_HOST_CONNECTIONS], cnt ? cnt : 32);
        assert_int_equal(pool_options[CURLMOPT_MAXCONNECTS], cnt ? 12 : 128);
        dsdn_http_free(other);
    }
}

static void only_https_to_another_host_may_use_a_proxy_and_empty_authorities_are_ignored(void **state)
{
    (void)state;
    configure((struct dsdn_http_request){.url = "http://node.invalid"});
    assert_string_equal(OPTION(PROXY).pointer, "");
    for (int named = 0; named < 4; named++) {
        setenv("SSL_CERT_FILE", named & 1 ? "file" : "", 1);
        setenv("SSL_CERT_DIR", named & 2 ? "dir" : "", 1);
        configure((struct dsdn_http_request){.url = "https://node.invalid"});
        assert_true(!OPTION(PROXY).is_set && OPTION(SSLVERSION).number == CURL_SSLVERSION_TLSv1_2);
        assert_ptr_equal(OPTION(CAINFO).pointer, named & 1 ? getenv("SSL_CERT_FILE") : NULL);
        assert_ptr_equal(OPTION(CAPATH).pointer, named & 2 ? getenv("SSL_CERT_DIR") : NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_response_has_its_end),
        cmocka_unit_test(a_post_uses_no_proxy_and_follows_no_redirect),
        cmocka_unit_test(urls_are_judged_and_shown_without_their_path),
        cmocka_unit_test(https_on_loopback_uses_no_proxy),
        cmocka_unit_test(a_failed_handshake_gets_advice),
        cmocka_unit_test(silence_lasts_until_16_kib_or_a_streamed_byte_arrive),
        cmocka_unit_test(the_limit_is_on_the_unpacked_size),
        cmocka_unit_test(other_requests_get_the_bytes_as_they_were_sent),
        cmocka_unit_test(limits_are_passed_on),
        cmocka_unit_test(only_https_to_another_host_may_use_a_proxy_and_empty_authorities_are_ignored)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

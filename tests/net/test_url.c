/* The parts of URLs, and percent-encoding. */
#include "tests/support/scratch.h"

#include "log/text/node_url.h"
#include "net/url.h"

#include <ctype.h>

static void the_host_is_the_one_that_is_dialled(void **state)
{
    static const char *const cases[][2] = {{"HTTP://h", "http h  / origin"},
                                           {"ws://[::1]:26658/", "ws [::1] :26658 / origin"},
                                           {"http:/h/://other", "http h  /://other more"},
                                           {"http://0x7f.1:80", "http 127.0.0.1 :80 / origin"},
                                           {"http://other:1@h", "http h  / more"},
                                           {"http://h#@other", "http h  / more"},
                                           {"http://h?a", "http h  / more"},
                                           {"http://h/key/..", "http h  /key/.. more"}};
    static const char *const refused[] = {"", "h:80", "http://", "file:///x", "http://h:65536", "http://h /"};
    struct dsdn_url url;
    char text[1024];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(dsdn_url_parse(cases[i][0], &url));
        (void)snprintf(text, sizeof text, "%s %s %s %s %s", url.scheme, url.host, url.port, url.path,
                       dsdn_url_is_origin(&url) ? "origin" : "more");
        assert_string_equal(text, cases[i][1]);
    }
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_false(dsdn_url_parse(refused[i], &url));
    (void)snprintf(text, sizeof text, "http://h%0*d", DSDN_URL_HOST_CAP - 1, 0);
    assert_false(dsdn_url_parse(text, &url)); /* cut short, it would be another host */
}

static void a_path_cannot_pass_for_a_node(void **state)
{
    (void)state;
    assert_true(node_url_same("http://node:1/", "celestia:ws://node:1?namespace=a"));
    assert_false(node_url_same("http://node:1", "http:/other/://node:1"));
}

static void every_byte_has_the_form_of_sigv4(void **state)
{
    (void)state;
    for (int byte = 0; byte < 256; byte++) {
        char expected[16];
        struct dsdn_text t;
        const bool is_plain = isalnum(byte) || (byte && strchr("-._~/", byte));
        (void)snprintf(expected, sizeof expected, is_plain ? "/%c/a" : "/%%%02X/a", byte);
        dsdn_text_init(&t, sizeof expected, 0);
        dsdn_url_encode(&t, (const char[]){'/', (char)byte, '/', 'a', '!'}, 4, "/");
        assert_string_equal(t.bytes, expected);
        assert_int_equal(dsdn_url_decode(t.bytes), byte != 0);
        assert_int_equal((uint8_t)t.bytes[1], byte);
        dsdn_text_free(&t);
    }
}

static void malformed_escapes_are_reported(void **state)
{
    static const char *const malformed[] = {"%",   "a%4", "%4g",   "%%41",  "%+1",
                                            "% 1", "%0x", "%%00a", "%zz%00"};
    char text[16] = "%2541+%c3%A9";
    (void)state;
    assert_true(dsdn_url_decode(text));
    assert_string_equal(text, "%41+\xc3\xa9");
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        (void)snprintf(text, sizeof text, "%s", malformed[i]);
        if (dsdn_url_decode(text)) fail_msg("%s", malformed[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_host_is_the_one_that_is_dialled),
                                       cmocka_unit_test(a_path_cannot_pass_for_a_node),
                                       cmocka_unit_test(every_byte_has_the_form_of_sigv4),
                                       cmocka_unit_test(malformed_escapes_are_reported)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

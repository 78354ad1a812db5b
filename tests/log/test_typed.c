/* Text of people: what editors and systems make of it, one value as it is copied, and what others wrote on a terminal. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/choice.h"
#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT(text) (text), sizeof(text) - 1

static void plain_text(void **state)
{
    static const struct {
        const char *typed;
        size_t len;
        const char *read; /* NULL: refused, with the message */
        const char *message;
    } cases[] = {
        {TEXT(""), "", NULL},
        {TEXT("a\n\xC3\xA9"), "a\n\xC3\xA9", NULL},
        {TEXT("\xEF\xBB\xBF" "a\r\nb\r\n"), "a\nb\n", NULL},
        {TEXT("\xEF\xBB\xBF\xEF\xBB\xBF" "a"), "a", NULL},
        {TEXT("a\rb\r"), "a\nb\n", NULL},
        {TEXT("\xFF\xFE" "a\0\r\0\n\0\xE9\0"), "a\n\xC3\xA9", NULL},
        {TEXT("\xFE\xFF\0a\x20\xAC"), "a\xE2\x82\xAC", NULL},
        {TEXT("a\0\x3D\xD8\x00\xDE"), "a\xF0\x9F\x98\x80", NULL}, /* a pair */
        {TEXT("\0a\0b"), "ab", NULL},
        {TEXT("\xFF\xFE" "a\0\x3D\xD8"), NULL, "line 1 is not valid UTF-8"}, /* half of one */
        {TEXT("a\nb\ncaf\xE9\n"), NULL, "line 3 is not valid UTF-8; save the text as UTF-8"},
        {TEXT("caf\xE9"), NULL, "line 1 is not valid UTF-8"},
        {TEXT("a\r\n\x1A"), "a\n", NULL}, /* as Windows' `copy con` ends it */
        {TEXT("\x1F\x8B\x08"), NULL, "gzip-compressed; unpack it first"},
        {TEXT("PK\3\4x"), NULL, "an office document; save it as plain text"},
        {TEXT("{\\rtf1 a}"), NULL, "RTF; save it as plain text"},
        {TEXT("\xFF\xFE\0\0a\0\0\0"), NULL, "UTF-32; save it as UTF-8"},
        {TEXT("a\0\0\0b\0\0\0"), NULL, "UTF-32; save it as UTF-8"},
        {TEXT("\0\0\0a\0\0\0b"), NULL, "UTF-32; save it as UTF-8"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        size_t len = cases[i].len;
        uint8_t *text = malloc(len ? len : 1);
        assert_non_null(text);
        memcpy(text, cases[i].typed, len);
        int rc = dsdn_typed_plain(&text, &len, &error);
        if (!cases[i].read) {
            assert_int_equal(rc, DSDN_E_MALFORMED);
            assert_non_null(strstr(error.message, cases[i].message));
        } else {
            assert_int_equal(rc, 0);
            assert_int_equal(len, strlen(cases[i].read));
            assert_memory_equal(text, cases[i].read, len);
        }
        free(text);
    }
}

static void hex_digits(void **state)
{
    static const char *const good[] = {"00fF", "0x00ff", "0X00FF", " \t00ff\r\n", "\"00ff\"", "'0x00ff'\n",
                                       "\u00A000ff\u200B", "\u201C00ff\u201D", "\u201E 00ff \u201C", "\uFEFF00ff"};
    static const struct {
        const char *typed, *message;
    } bad[] = {{"", "it must be 4 hex digits, not 0 characters"},
               {"0x", "not 2 characters"},
               {"00f", "not 3 characters"},
               {"00ff 00ff", "not 9 characters"},
               {"00fg", "it must be 4 hex digits; character 4 is not one"},
               {"00ff\"", "not 5 characters"},
               {"\"", "not 1 characters"}};
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        uint8_t bytes[2] = {1, 1};
        assert_int_equal(dsdn_typed_hex("it", good[i], strlen(good[i]), bytes, 2, NULL), 0);
        assert_memory_equal(bytes, "\x00\xff", 2);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        uint8_t bytes[2];
        assert_int_equal(dsdn_typed_hex("it", bad[i].typed, strlen(bad[i].typed), bytes, 2, &error), DSDN_E_USAGE);
        if (!strstr(error.message, bad[i].message)) fail_msg("\"%s\": %s", bad[i].typed, error.message);
    }
}

static void shown(void **state)
{
    static const struct {
        const char *written, *shown;
    } cases[] = {{"", ""},
                 {"Zürich 東京 \U0001F600", "Zürich 東京 \U0001F600"},
                 {"\x1B[2Jx\a\r\n\x7F", "?[2Jx????"},
                 {"\xC2\x9B" "31m\xC2\x85", "?31m?"},
                 {"a\u202Eb\u2066c\u2069\u200F\u061C\u2028", "a?b?c????"},
                 {"n\u00A0m \u200D \u2070", "n\u00A0m \u200D \u2070"},
                 {"\x9B" "31m caf\xE9 \xC3", "?31m caf? ?"},
                 {"\xE2\x80", "??"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[64];
        snprintf(text, sizeof text, "%s", cases[i].written);
        text[dsdn_shown(text, strlen(text))] = 0;
        assert_string_equal(text, cases[i].shown);
    }
    /* in a message, too, whoever puts it there */
    struct dsdn_error error = DSDN_ERROR_INIT;
    char text[64];
    dsdn_fail_at(&error, DSDN_E_USAGE, "a\nb", DSDN_NO_OFFSET, "no \x1B[31m");
    dsdn_error_format(&error, text, sizeof text);
    assert_string_equal(text, "USAGE: no ?[31m (file a?b)");
}

static void test_time(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } good[] = {
        {"1970-01-01", 0},
        {"1970-01-01T00:00:00.001Z", 1},
        {"2023-11-14T22:13:21.000Z", 1700000001000},
        {"2023-11-14 22:13", 1699999980000},
        {"2024-02-29T12:34:56Z", 1709210096000},
        {"2000-03-01", 951868800000},
        {"2100-03-01", 4107542400000},
    };
    static const char *const bad[] = {"",
                                      "2023",
                                      "1969-12-31",
                                      "2023-02-29",
                                      "2100-02-29",
                                      "2023-13-01",
                                      "2023-00-01",
                                      "2023-01-00",
                                      "2023-01-01T24:00",
                                      "2023-01-01T1:00",
                                      "2023-01-01T10:60",
                                      "2023-01-01T10:00:00.5Z",
                                      "2023-01-01X",
                                      "2023-01-01T10:00+01:00"};
    uint64_t ms;
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(dsdn_typed_time(good[i].text, &ms));
        assert_int_equal(ms, good[i].ms);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(dsdn_typed_time(bad[i], &ms));
}

static void test_choice(void **state)
{
    struct dsdn_view name;
    uint64_t number;
    (void)state;
    assert_true(dsdn_choice_name("why: 0 registered, 1 stake; rest", 1, &name));
    assert_int_equal(name.len, 5);
    assert_true(dsdn_choice_number("0 objection (origin time), 1 height, 255 none", "NONE", 4, &number));
    assert_int_equal(number, 255);
    assert_false(dsdn_choice_name("1 when manifest is set", 1, &name));
    assert_false(dsdn_choice_name("erasure code: data pieces, 0 = none", 0, &name));
    assert_false(dsdn_choice_number("0 private, 1 public", "publi", 5, &number));
    assert_false(dsdn_choice_name(NULL, 0, &name));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_time), cmocka_unit_test(test_choice),
                                       cmocka_unit_test(plain_text), cmocka_unit_test(hex_digits),
                                       cmocka_unit_test(shown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

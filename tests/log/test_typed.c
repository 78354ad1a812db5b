/* Text of people: what editors and systems make of it, one value as it is copied, and what others wrote on a terminal. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/choice.h"
#include "log/typed.h"
#include "log/suggest.h"
#include "log/text/number.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define TEXT(text) (text), sizeof(text) - 1

#define WIDE(text) (const char *)(text), sizeof(text) - sizeof *(text) /* in little-endian order */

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
        {TEXT("\xEF\xBB\xBF"
              "a\r\nb\r\n"),
         "a\nb\n", NULL},
        {TEXT("\xEF\xBB\xBF\xEF\xBB\xBF"
              "a"),
         "a", NULL},
        {TEXT("a\rb\r"), "a\nb\n", NULL},
        {TEXT("\xFF\xFE"
              "a\0\r\0\n\0\xE9\0"),
         "a\n\xC3\xA9", NULL},
        {TEXT("\xFE\xFF\0a\x20\xAC"), "a\xE2\x82\xAC", NULL},
        {WIDE(u"\uFEFFa\U0001F600"), "a\U0001F600", NULL},
        {WIDE(U"\uFEFFa\r\n\U0010FFFF"), "a\n\U0010FFFF", NULL},
        {TEXT("\0\0\xFE\xFF\0\0\0a"), "a", NULL},
        {TEXT("\xFF\xFE"), "", NULL},
        {WIDE(u"\uFEFF#\n\u4F60\u597D\u4E0A\n\u0A2A\u0A70\u0A1C\nx=\u4F60\u597D"),
         "#\n\u4F60\u597D\u4E0A\n\u0A2A\u0A70\u0A1C\nx=\u4F60\u597D", NULL}, /* their bytes look like ASCII */
        {TEXT("%PDF-\nBZh"), "%PDF-\nBZh", NULL},
        /* nothing is guessed */
        {WIDE(u"ab"), NULL, "line 1 has a zero byte at offset 1"},
        {TEXT("\0a\0b"), NULL, "no byte-order mark"},
        {WIDE(U"ab"), NULL, "no byte-order mark"},
        {TEXT("\x1F\x8B\x08"), NULL, "line 1 is not valid UTF-8"},
        {TEXT("{\\rtf1 a}"), NULL, "RTF; save it as plain text"},
        /* the mark is not true */
        {WIDE(u"\uFEFFa\n\xD83D"), NULL, "line 2 is not valid UTF-16LE"},
        {TEXT("\xFE\xFF\xDC\0\0a"), NULL, "line 1 is not valid UTF-16BE"},
        {TEXT("\xFE\xFF\0a\0"), NULL, "line 1 is not valid UTF-16BE"},
        {WIDE(U"\uFEFFa\x110000"), NULL, "line 1 is not valid UTF-32LE"},
        /* appended */
        {TEXT("a\nb\0\r\0\n\0"), NULL, "line 2 has a zero byte at offset 3"},
        {TEXT("a\n\xFF\xFEz\0"), NULL, "line 2 has a zero byte"},
        {TEXT("\xFF\xFEz\0\n\0x\n"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFEz\0\n\0.env"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFEz\0\n\0.env\n"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFEz\0\n\0caf\xC3\xA9\n"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFEkey\n"), NULL, "another encoding in line 1"},
        {TEXT("\xFF\xFEz\0key\n"), NULL, "another encoding in line 1"},
        {TEXT("\xFF\xFEz\0\n\0key\nz\0\n\0"), NULL, "another encoding in line 2"},
        {TEXT("\xFE\xFF\0z\0\nkey\n"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFEz\0\n\0\xFE\xFF\0z"), NULL, "another encoding in line 2"},
        {TEXT("\xFF\xFE\0\0\n\0\0\0key\n"), NULL, "line 2 is not valid UTF-32LE"},
        {TEXT("a\nb\ncaf\xE9\n"), NULL, "line 3 is not valid UTF-8; save the text as UTF-8"},
        {TEXT("caf\xE9"), NULL, "line 1 is not valid UTF-8"},
        {TEXT("a\r\n\x1A"), "a\n", NULL}, /* as Windows' `copy con` ends it */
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
            if (!strstr(error.message, cases[i].message)) fail_msg("case %zu: %s", i, error.message);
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
                 {"\x1F ~\x7F\u202E ~\x80~", "? ~?? ~?~"},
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
                                      "2023-01-01T10:00.500",
                                      "2023-01-01T10:00:60",
                                      "2023-01-01T10-00",
                                      "2023/01-01",
                                      "2023-01/01",
                                      "2023-01-0:",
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

static void test_the_end_of_every_month(void **state)
{
    (void)state;
    for (int year = 1999; year <= 2004; year++)
        for (int month = 1; month <= 12; month++)
            for (int day = 28; day <= 32; day++) {
                struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
                uint64_t midnight = (uint64_t)timegm(&date) * 1000, ms;
                char text[64];
                snprintf(text, sizeof text, "%d-%02d-%02dT23:59:59.999Z", year, month, day);
                assert_int_equal(dsdn_typed_time(text, &ms), date.tm_mday == day);
                if (date.tm_mday == day) assert_int_equal(ms, midnight + 86399999);
            }
}

static void test_versions_and_numbers(void **state)
{
    static const char *const versions[] = {"",       "1.2",       "1.2.",      "1.2.3.",    "+1.2.3",
                                           "1. 2.3", "65536.0.0", "1.65536.0", "1.0.65536", "4294967297.0.0"};
    static const char *const numbers[] = {
        "", "-1", "/", ":", "1 ", "18446744073709551616", "20000000000000000000"};
    uint64_t value = 0;
    (void)state;
    assert_true(dsdn_typed_protocol("1.2.3", &value) && value == 0x100020003);
    assert_true(dsdn_typed_protocol("65535.65535.65535", &value) && value == 0xffffffffffff);
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++)
        assert_false(dsdn_typed_protocol(versions[i], &value));
    assert_true(text_number("18446744073709551615", &value) && value == UINT64_MAX);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        assert_false(text_number(numbers[i], &value));
}

static void test_the_edges_of_control_characters(void **state)
{
    static const char *const controls[] = {"\x1F", "\x7F", "\xC2\x9F", "\u200E", "\u2028", "\u2029"};
    static const char *const others[] = {" ",      "~",      "\u061B", "\u2010",     "\u2027",
                                         "\u202F", "\u2065", "\u206A", "\U00018700", "\x80\x80"};
    unsigned character;
    (void)state;
    for (size_t i = 0; i < sizeof controls / sizeof *controls; i++)
        assert_int_equal(dsdn_acts(controls[i], strlen(controls[i]), &character), strlen(controls[i]));
    assert_int_equal(character, 0x2029);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(dsdn_acts(others[i], strlen(others[i]), &character), 0);
    assert_int_equal(dsdn_acts("\u2028", 2, &character), 0);
}

/* One byte beyond the limit is kept, so that the reader refuses the input instead of taking a part of it. */
static void test_pipes_are_kept_up_to_their_limit(void **state)
{
    static const uint8_t content[4096];
    (void)state;
    for (size_t i = 0; i <= 16; i++) {
        size_t max = sizeof content - 8 + i;
        char name[32];
        const char *path = name;
        struct stat status;
        int ends[2];
        assert_int_equal(pipe(ends), 0);
        assert_int_equal(write(ends[1], content, sizeof content), sizeof content);
        close(ends[1]);
        snprintf(name, sizeof name, "/proc/self/fd/%d", ends[0]);
        assert_int_equal(dsdn_typed_keep(&path, max, NULL), i < 16 ? DSDN_OK : DSDN_E_USAGE);
        close(ends[0]);
        if (i == 16) break;
        assert_int_equal(stat(path, &status), 0);
        assert_int_equal(status.st_size, max < sizeof content ? max + 1 : sizeof content);
        assert_int_equal(status.st_mode, S_IFREG | 0600);
        const char *kept = path;
        assert_true(!dsdn_typed_keep(&path, max, NULL) && path == kept);
    }
}

static void test_suggestions(void **state)
{
    static const struct {
        const char *typed, *first, *second, *meant;
    } cases[] = {
        {"a", "b", "ab", NULL},
        {"ab", "xy", "ax", "ax"},
        {"ab", "xy", "abcd", NULL},
        {"abc", "xyz", "axy", "axy"},
        {"abc", "xyz", "abcdefgh", NULL},
        {"abcd", "abxy", "ABCDefgh", "ABCDefgh"},
        {"abcd", "abcx", "abcy", "abcx"},
        {"abcd", "abcde", "ABCD", "ABCD"},
        {"abcdefgh", "abcdexyz", "", NULL},
        {"abcdefghi", "abcdewxyz", "abcdefxyz", "abcdefxyz"},
    };
    char name[66] = "";
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_guess guess = dsdn_guess_for(cases[i].typed);
        dsdn_guess_offer(&guess, cases[i].first);
        dsdn_guess_offer(&guess, cases[i].second);
        assert_string_equal(guess.name ? guess.name : "none", cases[i].meant ? cases[i].meant : "none");
    }
    memset(name, 'a', 65);
    assert_int_equal(dsdn_guess_for(name + 1).distance, 21); /* at most 20 mistakes */
    assert_int_equal(dsdn_name_distance(name + 1, name + 1), 0);
    assert_int_equal(dsdn_name_distance(name, "a"), UINT32_MAX);
    assert_int_equal(dsdn_name_distance("a", name), UINT32_MAX);
}

static void test_where_a_choice_ends(void **state)
{
    static const char doc[] = "0 red, or pink, 19 note: blue; 20 green";
    uint64_t number;
    struct dsdn_view name;
    (void)state;
    assert_true(dsdn_choice_number(doc, TEXT("red, or pink"), &number) && number == 0);
    assert_true(dsdn_choice_number(doc, TEXT("note: blue"), &number) && number == 19);
    assert_false(dsdn_choice_name(doc, 1, &name));
    assert_false(dsdn_choice_name(doc, 20, &name));
    assert_false(dsdn_choice_name("0 = none, 1 = all", 0, &name));
    assert_false(dsdn_choice_name("1st, 2nd", 1, &name));
    assert_true(dsdn_choice_number("0 up to 1,000, 1 more", "up to 1,000", 11, &(uint64_t){0}));
    assert_false(dsdn_choice_number("no list", "list", 4, &(uint64_t){0}));
}

static void test_only_a_pair_of_quotes_is_removed(void **unused)
{
    static const struct {
        const char *text;
        size_t len;
    } cases[] = {{"'a", 2}, {"a'", 2}, {"'", 1}, {"''", 0}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = cases[i].text;
        size_t len = strlen(text);
        dsdn_typed_value(&text, &len);
        assert_int_equal(len, cases[i].len);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_time),
        cmocka_unit_test(test_choice),
        cmocka_unit_test(plain_text),
        cmocka_unit_test(hex_digits),
        cmocka_unit_test(shown),
        cmocka_unit_test(test_the_end_of_every_month),
        cmocka_unit_test(test_versions_and_numbers),
        cmocka_unit_test(test_the_edges_of_control_characters),
        cmocka_unit_test(test_pipes_are_kept_up_to_their_limit),
        cmocka_unit_test(test_suggestions),
        cmocka_unit_test(test_where_a_choice_ends),
        cmocka_unit_test(test_only_a_pair_of_quotes_is_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

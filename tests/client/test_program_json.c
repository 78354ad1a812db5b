/* link: dsdn_images */
/* The JSON of other programs gives a value or an error, however it arrives. */
#include "client/program_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define LOST PROGRAM_JSON_REPLACEMENT

static struct dsdn_error why;

static void what_programs_write_is_read(void **state)
{
    /* Each with the inode that makes jansson refuse the text as it is. */
    static const char *const cases[][2] = {
        {"9223372036854775807", "9223372036854775807"},
        {"-9223372036854775808", "-9223372036854775808"},
        {"9223372036854775808", "9223372036854775808.0"},
        {"-9223372036854775809", "-9223372036854775809.0"},
        {"100000000000000000000", "1e20"},
        {"0.12297829382473034410", "0.12297829382473034410"},
        {"12297829382473034410e-3", "12297829382473034410e-3"},
        {"\"12297829382473034410\"", "\"12297829382473034410\""},
        {"\"\\\"12297829382473034410\\\\\"", "\"\\\"12297829382473034410\\\\\""},
        {"\"caf\xe9 caf\xc3\xa9 \xe2\x82\"", "\"caf" LOST " caf\xc3\xa9 " LOST LOST "\""},
        {"\"\\uD83D\\ude00 \\ud83d \\ude00 \\\\ud83d\"", "\"\\ud83d\\ude00 " LOST " " LOST " \\\\ud83d\""},
        {"1, \"a\": 2", "2"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[200];
        json_t *value, *expected = json_loads(cases[i][1], JSON_DECODE_ANY, NULL);
        int len = snprintf(text, sizeof text, "\xef\xbb\xbf{\"a\": %s, \"inode\": 12297829382473034410}",
                           cases[i][0]);
        if (program_json_read("it", text, (size_t)len, &value, &why)) fail_msg("%s: %s", text, why.message);
        if (!json_equal(json_object_get(value, "a"), expected)) fail_msg("%s is misread", text);
        json_decref(value);
        json_decref(expected);
    }
}

struct seen {
    unsigned objects, texts;
};

static int count_object(void *self, const json_t *object, struct dsdn_error *error)
{
    ((struct seen *)self)->objects++;
    return json_object_get(object, "bad") ? dsdn_fail(error, DSDN_E_USAGE, "refused") : DSDN_OK;
}

static void count_text(void *self, const char *line)
{
    (void)line;
    ((struct seen *)self)->texts++;
}

/* It arrives in pieces of `step` bytes. */
static int read_lines(const char *text, size_t len, size_t step, bool allows_text, struct seen *seen)
{
    struct program_lines lines = {"the output", seen, .take_object = count_object,
                                  .take_text = allows_text ? count_text : NULL};
    struct dsdn_text output;
    *seen = (struct seen){0};
    dsdn_text_init(&output, 100, 0);
    for (size_t at = 0; at < len; at += step) {
        dsdn_text_put(&output, text + at, len - at < step ? len - at : step);
        program_lines_take(&lines, &output);
    }
    int rc = program_lines_finish(&lines, &output, &why);
    dsdn_text_free(&output);
    return rc;
}

static void output_that_is_cut_within_a_line_is_an_error(void **state)
{
    static const char text[] =
        "{\"n\":18446744073709551615}\n{\"s\":\"\xff\\ud83d\\ude00\"}\n\n{\"x\":[-1]}\n";
    struct seen seen;
    (void)state;
    for (size_t len = 1; len < sizeof text; len++) {
        unsigned whole = 0;
        for (size_t i = 0; i < len; i++) whole += text[i] == '}';
        for (size_t step = 1; step <= len; step++) {
            assert_int_equal(read_lines(text, len, step, step % 2, &seen),
                             strchr("}\n", text[len - 1]) ? DSDN_OK : DSDN_E_MALFORMED);
            assert_int_equal(seen.objects, whole);
        }
    }
}

static void a_bad_line_is_reported_and_hides_no_other(void **state)
{
    static const char mixed[] = "{}\nwarning\n{ braces\n{\"a\":1}\n",
                      refused[] = "{\"bad\":1}\n[]\n{\"a\":1}";
    static const char zero[] = "{\"a\":1\0}\n";
    char long_line[300] = "{}\n{\"a\":\"";
    struct seen seen;
    (void)state;
    assert_int_equal(read_lines(mixed, strlen(mixed), 5, false, &seen), DSDN_E_MALFORMED);
    assert_non_null(strstr(why.message, "the output, line 2, is not JSON"));
    assert_int_equal(seen.objects, 2);
    assert_int_equal(read_lines(mixed + 3, strlen(mixed + 3), 5, true, &seen), DSDN_OK);
    assert_true(seen.objects == 1 && seen.texts == 2);
    assert_int_equal(read_lines(refused, strlen(refused), 5, false, &seen), DSDN_E_USAGE);
    assert_int_equal(seen.objects, 2);
    assert_int_equal(read_lines("[]\n", 3, 5, false, &seen), DSDN_E_MALFORMED);
    assert_int_equal(read_lines(zero, sizeof zero - 1, 5, false, &seen), DSDN_E_MALFORMED);
    memset(long_line + strlen(long_line), 'a', 200);
    assert_int_equal(read_lines(long_line, strlen(long_line), 5, false, &seen), DSDN_E_MALFORMED);
    assert_non_null(strstr(why.message, "too long"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_programs_write_is_read),
        cmocka_unit_test(output_that_is_cut_within_a_line_is_an_error),
        cmocka_unit_test(a_bad_line_is_reported_and_hides_no_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

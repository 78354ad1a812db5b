/* What the user's program says in two languages: the same places to fill in, and nothing is left out. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "apps/dsdn/language.c" /* NOLINT(bugprone-suspicious-include): its table is looked at */
#include "log/io.h"
#include "views/reports/report.h"

#include <glob.h>

const char *cli_first_typed(const char *options)
{
    fail_msg("no command line is parsed here, so nothing asks for %s", options);
    return NULL;
}

/* The conversions of a format, one behind the other: "%u%s". */
static const char *places(const char *format, char out[64])
{
    size_t len = 0;
    for (const char *p = format; (p = strchr(p, '%')) != NULL;) {
        size_t n = strcspn(p, "diuscfxX%") + 1; /* ends at its letter: the percent sign itself is none */
        if (n == 1) n = 1 + strcspn(p + 1, "diuscfxX%") + 1;
        assert_true(len + n < 64);
        memcpy(out + len, p, n);
        len += n;
        p += n;
    }
    out[len] = 0;
    return out;
}

static void same_places(void **state)
{
    char one[64], two[64];
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_string_equal(places(texts[i].english, one), places(texts[i].indonesian, two));
}

static void names_are_plain(void **state)
{
    static const uint8_t zone[32] = "\33]0;mine\7 \303\251";
    uint8_t label[64];
    char out[REPORT_NAME_LEN];
    (void)state;
    assert_string_equal(report_name(zone, sizeof zone, out), "?]0;mine? \303\251");
    memset(label, 'a', sizeof label);
    assert_int_equal(strlen(report_name(label, sizeof label, out)), sizeof label);
    assert_string_equal(report_name(label, 2, out), "aa");
}

static bool known(const char *english, size_t len)
{
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strlen(texts[i].english) == len && memcmp(texts[i].english, english, len) == 0) return true;
    return false;
}

static void join_literals(char *source)
{
    char *to = source;
    for (const char *from = source; *from;) {
        const size_t gap = *from == '"' && from[1] == '\n' ? 1 + strspn(from + 1, "\n ") : 0;
        if (gap && from[gap] == '"')
            from += gap + 1;
        else
            *to++ = *from++;
    }
    *to = 0;
}

/* Every literal that follows `call` in a file has a translation.  Returns how many there are. */
static uint32_t all_known(const char *path, const char *call)
{
    uint8_t *text;
    size_t len;
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, path, 1 << 20, &text, &len, &error), 0);
    char *source = strndup((const char *)text, len);
    uint32_t found = 0;
    join_literals(source);
    for (const char *p = source; (p = strstr(p, call)) != NULL; found++) {
        const char *end = p + strlen(call);
        p = call[strlen(call) - 1] == '"' ? end - 1 : strchr(end, '"');
        do { /* TR_COUNTED has two */
            end = strchr(++p, '"');
            if (!known(p, (size_t)(end - p))) fail_msg("%s: no translation of \"%.*s\"", path, (int)(end - p), p);
            p = end + 3;
        } while (strstr(call, "COUNTED") && strncmp(end, "\", \"", 4) == 0);
        p = end;
    }
    free(source);
    free(text);
    return found;
}

static void all_translated(void **state)
{
    static const char *const patterns[] = {DSDN_SOURCE_DIR "/apps/dsdn/*.c", DSDN_SOURCE_DIR "/client/*.c", DSDN_SOURCE_DIR "/client/[dmow]*/*.c",
                                           DSDN_SOURCE_DIR "/products/storage/client/[bf][ui]*/*.c", DSDN_SOURCE_DIR "/products/compute/client/[cdw]*/*.c",
                                           DSDN_SOURCE_DIR "/products/compute/client/deploy/*/*.c",
                                           DSDN_SOURCE_DIR "/views/[cnr]*/report*.c", DSDN_SOURCE_DIR "/views/tiers/report.c"};
    (void)state;
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        glob_t files;
        uint32_t found = 0;
        assert_int_equal(glob(patterns[i], 0, NULL, &files), 0);
        for (char **path = files.gl_pathv; *path; path++)
            found += all_known(*path, "spoken(\"") + all_known(*path, "TR(") + all_known(*path, "_COUNTED(");
        globfree(&files);
        assert_true(found > 10);
    }
    assert_true(all_known(DSDN_SOURCE_DIR "/views/client/report_placement.c", "] = \"") > 10);
    assert_true(all_known(DSDN_SOURCE_DIR "/roles/authority/decline.c", "] = \"") > 5);
    assert_true(all_known(DSDN_SOURCE_DIR "/products/storage/files/upload_say.c", "in(\"") > 10);
}

static void chosen(void **state)
{
    (void)state;
    assert_true(language_choose("id_ID.UTF-8"));
    assert_string_equal(spoken("stored"), "tersimpan");
    assert_string_equal(spoken("something else"), "something else");
    assert_false(language_choose("ido"));
    assert_true(language_choose("ID-id"));
    assert_true(language_choose("EN"));
    assert_true(language_choose("en"));
    assert_string_equal(spoken("stored"), "stored");
    setenv("LC_ALL", "", 1);
    setenv("LC_MESSAGES", "id", 1);
    assert_true(language_choose(NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_places),
        cmocka_unit_test(all_translated),
        cmocka_unit_test(names_are_plain),
        cmocka_unit_test(chosen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

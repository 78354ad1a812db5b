/* What the user's program says in two languages: the same places to fill in, and nothing is left out. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "apps/dsdn/language.c" /* NOLINT(bugprone-suspicious-include): its table is looked at */
#include "log/io.h"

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
    char out[PLAIN_LEN];
    (void)state;
    assert_string_equal(plain(zone, sizeof zone, out), "?]0;mine? \303\251");
    memset(label, 'a', sizeof label);
    assert_int_equal(strlen(plain(label, sizeof label, out)), sizeof label);
    assert_string_equal(plain(label, 2, out), "aa");
}

static bool known(const char *english, size_t len)
{
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strlen(texts[i].english) == len && memcmp(texts[i].english, english, len) == 0) return true;
    return false;
}

/* Every literal that a file hands to `call` has a translation. */
static void all_known(const char *path, const char *call)
{
    uint8_t *text;
    size_t len;
    char whole[512];
    struct dsdn_error error = DSDN_ERROR_INIT;
    snprintf(whole, sizeof whole, DSDN_SOURCE_DIR "/%s", path);
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, whole, 1 << 20, &text, &len, &error), 0);
    char *source = strndup((const char *)text, len);
    uint32_t found = 0;
    for (const char *p = source; (p = strstr(p, call)) != NULL; found++) {
        p += strlen(call);
        size_t end = strcspn(p, "\"");
        if (!known(p, end)) fail_msg("%s: no translation of \"%.*s\"", path, (int)end, p);
    }
    assert_true(found > 0);
    free(source);
    free(text);
}

static void all_translated(void **state)
{
    static const char *const files[] = {
        "apps/dsdn/account.c", "apps/dsdn/estimate.c", "apps/dsdn/list.c", "apps/dsdn/rent_notice.c",
        "apps/dsdn/rewards.c", "apps/dsdn/status.c", "apps/dsdn/why.c", "apps/dsdn/why_money.c",
        "client/agent.c", "client/claim.c", "client/job.c", "client/names.c", "client/objects.c",
        "client/outage.c", "client/rent.c", "client/run.c", "client/upload.c", "client/workloads.c"};
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) all_known(files[i], "spoken(\"");
    all_known("apps/dsdn/why.c", "] = \"");
    all_known("sinks/files/upload_say.c", "in(\"");
}

static void chosen(void **state)
{
    (void)state;
    assert_true(language_choose("id_ID.UTF-8"));
    assert_string_equal(spoken("stored"), "tersimpan");
    assert_string_equal(spoken("something else"), "something else");
    assert_non_null(language_of_exit(6));
    assert_null(language_of_exit(0));
    assert_null(language_of_exit(77));
    assert_false(language_choose("ido"));
    assert_true(language_choose("ID-id"));
    assert_true(language_choose("EN"));
    assert_true(language_choose("en"));
    assert_string_equal(spoken("stored"), "stored");
    assert_null(language_of_exit(6));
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

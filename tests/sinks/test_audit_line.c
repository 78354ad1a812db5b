/* The lines of an audit log, and the reader of its file (docs/formats/audit-log.md). */
#include "tests/support/scratch.h"

#include "sinks/audit/line.h"

#define HASH "ab00000000000000000000000000000000000000000000000000000000000000"
#define BODY "\"batch\":12,\"time\":\"t\",\"type\":\"slash\",\"x\":1"

static const char first_line[] = "{\"format\":\"dsdn-audit/1\",\"genesis\":\"" HASH "\",\"first_batch\":7}\n";
static struct dsdn_error error;

static struct dsdn_view replaced(const char *text, const char *old, const char *fresh)
{
    static char out[512];
    const char *at = strstr(text, old);
    assert_non_null(at);
    int len = snprintf(out, sizeof out, "%.*s%s%s", (int)(at - text), text, fresh, at + strlen(old));
    return (struct dsdn_view){(const uint8_t *)out, (size_t)len};
}

static void a_record_has_one_spelling(void **unused)
{
    static const char record[] = "{\"record\":5," BODY ",\"prev\":\"" HASH "\"}";
    static const char *const refused[][2] = {{"5", "05"},
                                             {"5", ""},
                                             {"5", "-5"},
                                             {"5", "18446744073709551616"},
                                             {"5", "100000000000000000000"},
                                             {"5,", "5"},
                                             {"12", "012"},
                                             {"time", "date"},
                                             {"{\"record\":", ""},
                                             {"\"batch\":", ""},
                                             {"ab0", "xb0"},
                                             {"type", "kind"},
                                             {"slash", "slas"},
                                             {"slash", "slashed"},
                                             {"slash", ""},
                                             {"\",\"x\":1", ""},
                                             {"ab0", "AB0"},
                                             {"ab0", "ab"},
                                             {"prev", "next"},
                                             {"}", "]"},
                                             {HASH, ""}};
    static const char *const types[] = {"slash",
                                        "stake",
                                        "self_dealing",
                                        "user_delete",
                                        "da_sync",
                                        "governance",
                                        "committee_rotation",
                                        "fallback",
                                        "compute_challenge",
                                        "manifest"};
    struct dsdn_audit_line line;
    (void)unused;
    assert_true(dsdn_audit_line_parse(replaced(record, "5", "18446744073709551615"), &line));
    assert_true(line.record == UINT64_MAX && line.batch == 12 && line.prev[0] == 0xab &&
                line.body.len == strlen(BODY));
    assert_memory_equal(line.body.bytes, BODY, line.body.len);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        if (dsdn_audit_line_parse(replaced(record, refused[i][0], refused[i][1]), &line))
            fail_msg("case %zu was accepted", i);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        assert_true(dsdn_audit_line_parse(replaced(record, "slash", types[i]), &line));
        assert_int_equal(line.type, i + 1);
    }
}

static void a_bad_first_line_is_explained(void **unused)
{
    static const char *const cases[][3] = {{"", "\n", "is empty"},
                                           {"", "\xEF\xBB\xBF", "byte order"},
                                           {"", "\xFF\xFE", "byte order"},
                                           {"", "\xFE\xFF", "byte order"},
                                           {"/1", "/11", "does not name"},
                                           {"ab0", "AB0", "damaged"},
                                           {"7", "07", "damaged"},
                                           {"}", "", "damaged"},
                                           {"}", "} ", "damaged"},
                                           {",\"genesis\":\"", "", "damaged"},
                                           {"\",\"first_batch\":", "", "damaged"},
                                           {HASH, "", "damaged"},
                                           {"\n", "", "incomplete"}};
    const struct path dir = scratch_make(), file = sub(&dir, "audit");
    struct dsdn_audit_reader r;
    struct dsdn_audit_header header;
    struct dsdn_audit_tip tip;
    (void)unused;
    assert_int_equal(dsdn_audit_reader_open(&r, &dsdn_io_system, file.text, &header, &tip, &error),
                     DSDN_E_NOT_FOUND);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_view text = replaced(first_line, cases[i][0], cases[i][1]);
        spew(file.text, text.bytes, text.len);
        assert_int_equal(dsdn_audit_reader_open(&r, &dsdn_io_system, file.text, &header, &tip, &error),
                         DSDN_E_FORMAT);
        if (!strstr(error.message, cases[i][2])) fail_msg("case %zu: %s", i, error.message);
        dsdn_audit_reader_close(&r);
    }
    scratch_remove(&dir);
}

static void a_line_has_at_most_4_mib(void **unused)
{
    enum { START = sizeof first_line - 1, LONGEST = 4 << 20 };
    static uint8_t bytes[START + LONGEST + 5];
    const struct path dir = scratch_make(), file = sub(&dir, "audit");
    struct dsdn_audit_reader r;
    struct dsdn_audit_header header;
    struct dsdn_audit_tip tip = {.records = 1};
    struct dsdn_view text;
    (void)unused;
    memcpy(bytes, first_line, START);
    bytes[START + LONGEST + 1] = '\n';
    spew(file.text, bytes, sizeof bytes);
    assert_int_equal(dsdn_audit_reader_open(&r, &dsdn_io_system, file.text, &header, &tip, &error), DSDN_OK);
    assert_true(header.first_batch == 7 && header.genesis[0] == 0xab && !tip.records && r.offset == START);
    assert_int_equal(dsdn_audit_reader_next(&r, &text, &error), DSDN_E_TOO_LARGE);
    dsdn_audit_reader_seek(&r, START + 1);
    assert_int_equal(dsdn_audit_reader_next(&r, &text, &error), DSDN_OK);
    assert_int_equal(text.len, LONGEST);
    assert_int_equal(dsdn_audit_reader_next(&r, &text, &error), DSDN_E_AGAIN);
    assert_true(text.len == 3 && r.offset == sizeof bytes - 3);
    dsdn_audit_reader_close(&r);
    spew(file.text, bytes + START, LONGEST + 2);
    assert_int_equal(dsdn_audit_reader_open(&r, &dsdn_io_system, file.text, &header, &tip, &error),
                     DSDN_E_FORMAT);
    assert_non_null(strstr(error.message, "too long"));
    dsdn_audit_reader_close(&r);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_has_one_spelling),
        cmocka_unit_test(a_bad_first_line_is_explained),
        cmocka_unit_test(a_line_has_at_most_4_mib),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The catalog of bases and machines (docs/formats/catalog.md). */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/images/catalog.h"

#include <stdio.h>

#define HEX(byte) "\"" byte "00000000000000000000000000000000000000000000000000000000000000\""
#define BASE                                                                                                 \
    "{\"name\":\"python\",\"platform\":\"python=3\",\"environment\":[\"A=1\",\"B=\"],"                       \
    "\"layers\":[{\"object\":" HEX("01") ",\"hash\":" HEX("02") ",\"size\":4096}]}"
#define MACHINE                                                                                              \
    "{\"object\":" HEX("03") ",\"hash\":" HEX("04") ",\"size\":9,\"version\":257,\"memory_mib\":512,"        \
                                                    "\"known_result\":" HEX("05") "}"

static const char sample[] = "{\"version\":1,\"bases\":[" BASE "],\"machines\":[" MACHINE "]}";
static struct dsdn_catalog catalog;

static int parse_with(const char *old, const char *new)
{
    char text[2048];
    const char *at = strstr(sample, old);
    assert_non_null(at);
    int len = snprintf(text, sizeof text, "%.*s%s%s", (int)(at - sample), sample, new, at + strlen(old));
    return dsdn_catalog_parse((struct dsdn_view){(const uint8_t *)text, (size_t)len}, &catalog, NULL);
}

static void it_is_written_as_it_was_read(void **unused)
{
    struct dsdn_text text;
    (void)unused;
    assert_int_equal(parse_with("{", "{\"later\":true,"), DSDN_OK);
    assert_memory_equal(dsdn_catalog_base(&catalog, "python")->environment, "A=1\0B=\0", 8);
    assert_true(!dsdn_catalog_newest_machine(&catalog, 258, 512) &&
                !dsdn_catalog_newest_machine(&catalog, 257, 2048));
    dsdn_text_init(&text, DSDN_CATALOG_BYTES_MAX, 0);
    dsdn_text_open(&text, '{');
    dsdn_catalog_describe(&catalog, &text);
    dsdn_text_close(&text, '}');
    assert_int_equal(text.len, sizeof sample - 1);
    assert_memory_equal(text.bytes, sample, text.len);
    dsdn_text_free(&text);
}

static void a_faulty_one_is_refused_whole(void **unused)
{
    static const char *const faults[][2] = {{"\"python\"", "\"a/b\""},
                                            {"python=3", "\\u001b"},
                                            {"A=1", "=1"},
                                            {"A=1", "A"},
                                            {"4096", "4294967297"},
                                            {"4096", "0"},
                                            {"\"01", "\"00"},
                                            {"\"04", "\"00"},
                                            {"512", "-1"},
                                            {"layers\":", "layers\":[],\"x\":"},
                                            {BASE, BASE "," BASE},
                                            {"machines", "x"}};
    (void)unused;
    assert_int_equal(parse_with("1", "2"), DSDN_E_FORMAT);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        assert_int_equal(parse_with(faults[i][0], faults[i][1]), DSDN_E_MALFORMED);
        assert_int_equal(catalog.base_cnt + catalog.machine_cnt, 0);
    }
}

static void bases_are_replaced_by_name(void **unused)
{
    struct dsdn_catalog_base base = {.layer_cnt = 1};
    (void)unused;
    memset(&catalog, 0, sizeof catalog);
    for (int i = 0; i <= DSDN_CATALOG_BASES_MAX; i++) {
        (void)snprintf(base.name, sizeof base.name, "b%d", i);
        assert_int_equal(dsdn_catalog_put_base(&catalog, &base, NULL),
                         i < DSDN_CATALOG_BASES_MAX ? DSDN_OK : DSDN_E_TOO_LARGE);
    }
    base = (struct dsdn_catalog_base){.name = "b3", .layer_cnt = 2};
    while (dsdn_catalog_add_variable(&base, "A=1")) {
    }
    assert_memory_equal(base.environment + sizeof base.environment - 6, "1\0\0\0\0", 6);
    assert_int_equal(dsdn_catalog_put_base(&catalog, &base, NULL), DSDN_OK);
    assert_int_equal(dsdn_catalog_base(&catalog, "b3")->layer_cnt, 2);
}

static bool is_listed(const void *letters, const uint8_t hash[32])
{
    return strchr(letters, hash[0]) != NULL;
}

/* A letter stands for a machine.  Returns those of the catalog, or "full". */
static const char *put_machine(char letter, uint32_t memory_mib, const char *used)
{
    static char letters[DSDN_CATALOG_MACHINES_MAX + 1];
    const struct dsdn_catalog_machine machine = {
        .file.hash = {(uint8_t)letter}, .version = 1, .memory_mib = memory_mib};
    if (dsdn_catalog_put_machine(&catalog, &machine, is_listed, used, NULL)) return "full";
    for (uint32_t i = 0; i < catalog.machine_cnt; i++) letters[i] = (char)catalog.machines[i].file.hash[0];
    letters[catalog.machine_cnt] = 0;
    return letters;
}

static void a_machine_stays_while_workloads_name_it(void **unused)
{
    (void)unused;
    memset(&catalog, 0, sizeof catalog);
    assert_string_equal(put_machine('L', 2048, ""), "L");
    assert_string_equal(put_machine('a', 512, ""), "aL");
    assert_string_equal(put_machine('b', 512, ""), "baL");
    assert_string_equal(put_machine('b', 512, ""), "baL");
    assert_string_equal(put_machine('c', 512, "a"), "cbaL");
    assert_string_equal(put_machine('d', 512, "a"), "dcaL");
    assert_int_equal(dsdn_catalog_newest_machine(&catalog, 1, 512)->file.hash[0], 'd');
    for (char letter = 'e'; letter <= 'p'; letter++) (void)put_machine(letter, 512, "acdefghijklmnop");
    assert_string_equal(put_machine('q', 512, "acdefghijklmnop"), "full");
    assert_string_equal(put_machine('q', 512, ""), "qpL");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_written_as_it_was_read),
        cmocka_unit_test(a_faulty_one_is_refused_whole),
        cmocka_unit_test(bases_are_replaced_by_name),
        cmocka_unit_test(a_machine_stays_while_workloads_name_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The text of a node's --denied file. */
#include "products/storage/node/denied_list.h"
#include "products/storage/gateway/label.h"
#include "views/address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define TAIL "b0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1F"
#define HASH "a" TAIL

static void every_spelling_gives_the_key(void **unused)
{
    (void)unused;
    uint8_t key[32];
    char label[SITE_LABEL_LEN + 1], address[ADDRESS_TEXT_LEN], text[2000];
    struct dsdn_denial d = {.keys = NULL};
    assert_true(dsdn_hex_decode(HASH, 32, key));
    site_label(key, label);
    (void)snprintf(text, sizeof text,
                   "# notices\n\n" HASH "\r\n  0x" HASH " law # why\n\"" HASH "\",\nOwner: %s\n%s\n"
                   "<https://example.org/object/" HASH ">\nexample.org/object/" HASH
                   "?download=true#top\n" HASH " http://%s.localhost:45850/a.html",
                   address_text(key, address), label, label);
    assert_int_equal(denied_list_parse(text, "list", &d, NULL), 0);
    assert_int_equal(d.key_cnt, 9);
    for (uint32_t i = 0; i < d.key_cnt; i++) assert_memory_equal(d.keys[i], key, 32);
    free(d.keys);
}

static void a_bad_line_is_named_and_changes_nothing(void **unused)
{
    (void)unused;
    static const char *const texts[] = {"\n" TAIL, "\n" HASH " " TAIL, "\nowner", "\nhttps://example.org/",
                                        "\n/object/" TAIL};
    struct dsdn_denial d = {.keys = NULL};
    assert_int_equal(denied_list_parse(HASH "\n0" TAIL, "list", &d, NULL), 0);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(denied_list_parse(texts[i], "list", &d, &error), DSDN_E_USAGE);
        assert_non_null(strstr(error.message, "list, line 2"));
        assert_true(d.key_cnt == 2 && d.keys[0][0] == 0x0b && d.keys[1][0] == 0xab);
    }
    free(d.keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_spelling_gives_the_key),
                                       cmocka_unit_test(a_bad_line_is_named_and_changes_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Price sources and their responses (sinks/validator/quote.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "sinks/validator/quote.h"

#include <stdio.h>
#include <stdlib.h>

#define NOW_MS UINT64_C(1798761600000) /* 2027-01-01T00:00:00Z */

static struct dsdn_error error;

static int parse(const char *text, struct dsdn_quote_source *source)
{
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    return dsdn_quote_source_parse(text, strlen(text), source, &error);
}

static uint64_t price_in(const char *settings, const char *json)
{
    struct dsdn_quote_source source;
    struct dsdn_quote quote;
    char text[256];
    (void)snprintf(text, sizeof text, "https://prices.invalid/#%s", settings);
    assert_int_equal(parse(text, &source), 0);
    int rc = dsdn_quote_read(&source, (struct dsdn_view){(const uint8_t *)json, strlen(json)}, NOW_MS, &quote, &error);
    assert_int_equal(!rc, quote.price != 0);
    return quote.price;
}

static void refused(const char *settings, const char *json, const char *why)
{
    if (price_in(settings, json) || !strstr(error.message, why)) fail_msg("%.80s gave \"%s\"", json, error.message);
}

static void sources(void **state)
{
    static const char *const wrong[] = {"http://a.invalid/SECRET", "http://a.invalid/SECRET#", "http://a.invalid/#SECRET", "u#price=", "u#price=a.",
                                        "u#price=.a", "u#price=a..b", "u#price=a,", "u#price=a,price=b", "u#time=a", "u#price=a\\", "u#price=a\x1b"};
    struct dsdn_quote_source source;
    (void)state;
    assert_int_equal(parse("https://a.invalid/p?ids=a,b&key=1#time=t,price=a\\,b.0", &source), 0);
    assert_string_equal(source.url, "https://a.invalid/p?ids=a,b&key=1");
    assert_string_equal(source.price, "a\\,b.0");
    assert_string_equal(source.time, "t");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        if (parse(wrong[i], &source) != DSDN_E_USAGE || strstr(error.message, "SECRET")) fail_msg("%s gave \"%s\"", wrong[i], error.message);
}

static void numbers_are_exact(void **state)
{
    (void)state;
    assert_int_equal(price_in("price=0", "[0.29]"), 290000000);
    assert_int_equal(price_in("price=0", "[\"0.050\"]"), 50000000);
    assert_int_equal(price_in("price=0", "[999999.99999999999999999999999]"), DSDN_QUOTE_PRICE_MAX - 1); /* a double would round up */
    assert_int_equal(price_in("price=0", "[1e6]"), DSDN_QUOTE_PRICE_MAX);
    assert_int_equal(price_in("price=0", "[1.5E-9]"), 1);
    assert_int_equal(price_in("price=0", "[0.0000000000000000000000000005e+26]"), 50000000);
    assert_int_equal(price_in("price=p,exponent=e", "{\"p\":\"5012345\",\"e\":-8}"), 50123450);
    assert_int_equal(price_in("price=p,exponent=e", "{\"p\":50000000000000000000000,\"e\":-24}"), 50000000);
    static const char *const wrong[] = {"[0]", "[-1]", "[1e-10]", "[1000000.000000001]", "[1e999]", "[1e99999999999999999999]", "[\"\"]", "[\"1,5\"]",
                                        "[\"1.\"]", "[\"NaN\"]", "[\"0x10\"]", "[\" 1\"]", "[1.2.3]", "[18446744073.709551617]"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) refused("price=0", wrong[i], "not a price");
}

static void paths(void **state)
{
    static const char json[] = "\xef\xbb\xbf{\"s\":\"\\\"1\\\\\",\"a.b\":[{},{\"7\":3,\"n\":null}],\"big\":1e400}\r\n";
    (void)state;
    assert_int_equal(price_in("price=a\\.b.1.7", json), 3000000000);
    refused("price=a\\.b.2.7", json, "has no a\\.b.2");
    refused("price=a\\.b.x", json, "has no a\\.b.x");
    refused("price=s.x", json, "has no s.x");
    refused("price=a\\.b.1", json, "is an object");
    refused("price=a\\.b.1.n", json, "is null");
    refused("price=p", "", "not a JSON");
    refused("price=p", "{\"p", "not a JSON");
    refused("price=p", "{\"p\":1", "not a JSON");
    refused("price=0,time=1", "[1,\"today\"]", "not a Unix time");
    refused("price=p", "<html>\x1b[2J", "begins with \"<html>?[2J\"");
    refused("price=p", "{\"p\":1,\"p\":2}", "not a JSON");
    char *large = calloc(1, DSDN_QUOTE_RESPONSE_MAX + 2);
    refused("price=p", memset(large, ' ', DSDN_QUOTE_RESPONSE_MAX + 1), "exceeds 256 KiB");
    free(large);
}

static void times(void **state)
{
    static const char settings[] = "price=0,time=1";
    (void)state;
    assert_true(price_in(settings, "[1,1798760700]"));
    refused(settings, "[1,1798760699.999]", "16 minutes old");
    assert_true(price_in(settings, "[1,\"1798760700000\"]"));
    refused(settings, "[1,1798760699999]", "minutes old");
    assert_true(price_in(settings, "[1,\"2026-12-31T23:45:00.123Z\"]"));
    assert_true(price_in(settings, "[1,\"2027-01-01T06:45:00+07:00\"]"));
    refused(settings, "[1,\"2027-01-01T06:44:59+07:00\"]", "minutes old");
    refused(settings, "[1,\"2027-01-01T00:00:00\"]", "RFC 3339");
    refused(settings, "[1,1798761661]", "in the future");
    refused(settings, "[1]", "has no 1");
}

static void median(void **state)
{
    struct dsdn_quote q[] = {{50, NOW_MS}, {0, NOW_MS}, {5000, NOW_MS}, {49, NOW_MS - DSDN_QUOTE_AGE_MS}, {1, NOW_MS - DSDN_QUOTE_AGE_MS - 1}, {53, NOW_MS}};
    uint16_t used;
    (void)state;
    assert_int_equal(dsdn_quote_median(q, 5, NOW_MS, &used), 50);
    assert_int_equal(used, 0x0d);
    assert_int_equal(dsdn_quote_median(q, 6, NOW_MS, &used), 51);
    assert_int_equal(dsdn_quote_median(q + 1, 1, NOW_MS, &used), 0);
    assert_int_equal(used, 0);
}

static void limits(void **state)
{
    static char text[(256 << 10) + 1];
    struct dsdn_quote_source source;
    (void)state;
    for (int over = 0; over < 2; over++) {
        (void)snprintf(text, sizeof text, "%0*d#price=a", 2047 + over, 0);
        assert_int_equal(parse(text, &source), over ? DSDN_E_USAGE : DSDN_OK);
        (void)snprintf(text, sizeof text, "u#price=%0*d", 199 + over, 0);
        assert_int_equal(parse(text, &source), over ? DSDN_E_USAGE : DSDN_OK);
    }
    assert_true(parse("u#price=\x7f", &source) && parse("u#price=\\\x1f", &source) &&
                !parse("u#price=a \\ ", &source));
    (void)snprintf(text, sizeof text, "%*s", 256 << 10, "[1]");
    assert_true(price_in("price=0", text));
    assert_int_equal(price_in("price=0,exponent=1", "[2e999,-999]"), 2000000000);
    refused("price=0,exponent=1", "[2e999,-1000]", "up to three digits");
    refused("price=0,exponent=1", "[2,1.5]", "up to three digits");
    refused("price=0,exponent=1", "[2,\"-\"]", "up to three digits");
    refused("price=0,exponent=1", "[2]", "has no 1; the first element");
    refused("price=a[0]", "{\"a\":[2]}", "the first element");
    refused("price=0", "[[]]", "is an array");
    refused("price=0", "[true]", "is a boolean");
    assert_true(price_in("price=0,time=1", "[1,1798761660000]"));
    refused("price=0,time=1", "[1,1798761660001]", "in the future");
    refused("price=0,time=1", "[1,99999999999]", "in the future");
    refused("price=0,time=1", "[1,100000000000]", "minutes old");
    refused("price=0,time=1", "[1,\"1969-01-01T00:00:00Z\"]", "minutes old");
    refused("price=0,time=1", "[1,\"2027-01-01T00:00:00Zx\"]", "RFC 3339");
}

static void a_quote_has_the_time_of_its_source_or_of_its_reading(void **state)
{
    (void)state;
    static const char json[] = "[0,1798761599.5,2,3,4,5,6,7,8,9,10]";
    struct dsdn_quote_source source;
    struct dsdn_quote quote;
    uint16_t used;
    for (int timed = 0; timed < 2; timed++) {
        assert_int_equal(parse(timed ? "u#price=10,time=1" : "u#price=010", &source), 0);
        assert_int_equal(dsdn_quote_read(&source, (struct dsdn_view){(const uint8_t *)json, sizeof json - 1},
                                         NOW_MS, &quote, NULL),
                         0);
        assert_true(quote.price == 10000000000 && quote.time_ms == NOW_MS - (timed ? 500 : 0));
    }
    assert_int_equal(dsdn_quote_median(&quote, 1, NOW_MS - 1000, &used), quote.price);
    assert_int_equal(price_in("price=0", "[1e-08]"), 10);
}

static void a_response_of_the_largest_size_may_be_full_of_numbers(void **state)
{
    (void)state;
    static char json[DSDN_QUOTE_RESPONSE_MAX + 1];
    memset(json, '0', DSDN_QUOTE_RESPONSE_MAX);
    for (size_t i = 0; i < DSDN_QUOTE_RESPONSE_MAX; i += 16) json[i] = i ? ',' : '[';
    json[15] = '1';
    json[DSDN_QUOTE_RESPONSE_MAX - 1] = ']';
    assert_int_equal(price_in("price=0", json), 1000000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sources),
        cmocka_unit_test(numbers_are_exact),
        cmocka_unit_test(paths),
        cmocka_unit_test(times),
        cmocka_unit_test(median),
        cmocka_unit_test(limits),
        cmocka_unit_test(a_quote_has_the_time_of_its_source_or_of_its_reading),
        cmocka_unit_test(a_response_of_the_largest_size_may_be_full_of_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

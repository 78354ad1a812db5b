/* Amounts, percentages and addresses, as people type and read them. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "views/address.h"
#include "views/amounts.h"

#define TOKEN UINT64_C(100000000)

static const struct usd_rate no_price = {0, DSDN_PRICE_NONE}, five_cents = {50000000, DSDN_PRICE_FRESH}, stale = {50000000, DSDN_PRICE_STALE};

static uint64_t units_of(const char *text, struct usd_rate rate, struct dsdn_error *error)
{
    struct amount amount;
    uint64_t units = 0;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return amount_parse(text, &amount, error) || amount_units(amount, rate, &units, error) ? 0 : units;
}

static void assert_says(const struct dsdn_error *error, const char *text)
{
    assert_int_equal(error->code, DSDN_E_USAGE);
    if (!strstr(error->message, text)) fail_msg("no \"%s\" in \"%s\"", text, error->message);
}

static void amounts_are_exact(void **state)
{
    static const struct {
        const char *text;
        uint64_t units;
    } cases[] = {{"5", 5 * TOKEN},         {"0.00000001", 1},     {"12.5 NUSA", 1250000000}, {" 7\n", 7 * TOKEN},   {"$5", 100 * TOKEN},
                 {"5usd", 100 * TOKEN},    {"0.01 USD", 20000000}, {"$0.000000001", 2},       {"184467440737.09551615", UINT64_MAX}};
    struct dsdn_error error;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) assert_int_equal(units_of(cases[i].text, five_cents, &error), cases[i].units);
    assert_int_equal(units_of("$1", (struct usd_rate){30000000, DSDN_PRICE_FRESH}, &error), 3333333333);
}

static void wrong_amounts_say_why(void **state)
{
    static const char *const cases[][2] = {
        {"0.000000001", "too many decimals"}, {"1,5", "comma"},   {"1,000.5", "comma"},      {"-1", "negative"},    {"$-1", "negative"},
        {"184467440737.09551616", "too large"}, {"0", "zero"},    {"0.0usd", "zero"},        {"", "not a number"},  {"1e3", "not a number"},
        {"1.2.3", "not a number"},            {"5.", "not a number"}, {"$5nusa", "not a number"}, {".50", "unquoted $"}, {"05", "unquoted $"},
        {"$18446744073", "too large"},        {"all", "needs a number"}, {"5\033[2J", "\"5?[2J\""}};
    struct dsdn_error error;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(units_of(cases[i][0], five_cents, &error), 0);
        assert_says(&error, cases[i][1]);
    }
    assert_int_equal(units_of("$5", no_price, &error), 0);
    assert_says(&error, "no token price");
    assert_int_equal(units_of("$5", stale, &error), 0);
    assert_says(&error, "stale");
    assert_int_equal(units_of("$0.000000001", (struct usd_rate){1000000000, DSDN_PRICE_FRESH}, &error), 0);
    assert_says(&error, "too small");
}

static void amounts_are_written(void **state)
{
    char text[AMOUNT_TEXT_LEN];
    (void)state;
    assert_string_equal(amount_text(no_price, 1250000000, text), "12.5 NUSA");
    assert_string_equal(amount_text(five_cents, 1250000000, text), "$0.63 (12.5 NUSA)");
    assert_string_equal(amount_text(five_cents, 0, text), "$0.00 (0 NUSA)");
    assert_string_equal(amount_text(five_cents, 232960, text), "$0.00012 (0.0023296 NUSA)");
    assert_string_equal(amount_text(stale, 200 * TOKEN, text), "$10.00* (200 NUSA)");
    assert_string_equal(amount_text((struct usd_rate){1000000000000000, DSDN_PRICE_FRESH}, UINT64_MAX, text),
                        "$184467440737095516.15 (184467440737.09551615 NUSA)");
}

static void percentages(void **state)
{
    char text[AMOUNT_TEXT_LEN];
    uint16_t bps;
    (void)state;
    assert_int_equal(percent_parse("7.25%", &bps, NULL), 0);
    assert_string_equal(percent_text(bps, text), "7.25 %");
    assert_int_equal(percent_parse("0", &bps, NULL), 0);
    assert_int_equal(bps, 0);
    assert_int_equal(percent_parse("100.01", &bps, NULL), DSDN_E_USAGE);
    assert_int_equal(percent_parse("1.234", &bps, NULL), DSDN_E_USAGE);
}

/* The expected text is from a second implementation, which gives the vectors of BIP 350. */
static void addresses_catch_every_typing_error(void **state)
{
    char text[ADDRESS_TEXT_LEN];
    uint8_t key[32], read[32];
    (void)state;
    for (uint8_t i = 0; i < 32; i++) key[i] = i;
    assert_string_equal(address_text(key, text), "dsdn1qqqsyqcyq5rqwzqfpg9scrgwpugpzysnzs23v9ccrydpk8qarc0s27j2ah");
    assert_int_equal(address_parse("it", "DSDN1QQQSYQCYQ5RQWZQFPG9SCRGWPUGPZYSNZS23V9CCRYDPK8QARC0S27J2AH\n", read, NULL), 0);
    assert_memory_equal(read, key, 32);
    assert_int_equal(address_parse("it", "0x000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f", read, NULL), 0);
    assert_memory_equal(read, key, 32);
    for (size_t at = 0; text[at]; at++) {
        char right = text[at];
        for (const char *c = "0123456789abcdefghijklmnopqrstuvwxyz"; *c; c++) {
            text[at] = *c;
            assert_int_equal(address_parse("it", text, read, NULL), *c == right ? DSDN_OK : DSDN_E_USAGE);
        }
        text[at] = right;
    }
}

static void wrong_addresses_are_not_repeated(void **state)
{
    static const char *const cases[][2] = {
        {"dsdn1secret", "has 11 characters"},
        {"5ec2e75ec2e7", "neither an address"},
        {"dsdn1", "has 5 characters"},
        {"secret  b c d e f g h i j k", "neither an address"},
        /* The checksums are right, but a padding bit is set. */
        {"dsdn1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqp7udaqu", "typing error"},
        {"dsdn1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqga7ayrn", "typing error"},

        {"secret b c d e f g h i j k l", "recovery phrase"},
        {"-----BEGIN PRIVATE KEY-----secret", "private key"}};
    uint8_t key[32];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(address_parse("it", cases[i][0], key, &error), DSDN_E_USAGE);
        assert_says(&error, cases[i][1]);
        assert_null(strstr(error.message, cases[i][0]));
    }
}

static void limits_are_inclusive(void **state)
{
    (void)state;
    struct dsdn_error error;
    char text[AMOUNT_TEXT_LEN];
    uint16_t bps;
    assert_true(!percent_parse("100%", &bps, NULL) && bps == 10000);
    assert_int_equal(units_of("$18446744073.709551615", (struct usd_rate){TOKEN, DSDN_PRICE_FRESH}, &error),
                     UINT64_MAX);
    assert_string_equal(usd_text(1040000, text), "$0.001");
    assert_string_equal(usd_text(14900000, text), "$0.01");
    assert_int_equal(units_of("ALL", five_cents, &error), 0);
    assert_says(&error, "needs a number");
    assert_int_equal(units_of("allx", five_cents, &error), 0);
    assert_says(&error, "not a number");
    assert_int_equal(units_of("184467440738", five_cents, &error), 0);
    assert_int_equal(units_of("$1", (struct usd_rate){TOKEN, DSDN_PRICE_EMERGENCY}, &error), 0);
    assert_int_equal(units_of("usd", five_cents, &error), 0);
    for (int len = 32; len <= 33; len++) {
        (void)snprintf(text, sizeof text, "x%0*d", len - 1, 0);
        assert_int_equal(units_of(text, five_cents, &error), 0);
        assert_int_equal(strstr(error.message, "x000") != NULL, len == 32);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(amounts_are_exact),
        cmocka_unit_test(wrong_amounts_say_why),
        cmocka_unit_test(amounts_are_written),
        cmocka_unit_test(percentages),
        cmocka_unit_test(addresses_catch_every_typing_error),
        cmocka_unit_test(wrong_addresses_are_not_repeated),
        cmocka_unit_test(limits_are_inclusive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Amounts, percentages and addresses: what is accepted can be written and reads the same again, and an error is one safe line. */
#include "tests/fuzz/fuzz.h"

#include "log/typed.h"
#include "views/address.h"
#include "views/amounts.h"

static void check_refusal(int rc, const struct dsdn_error *error)
{
    size_t len = strlen(error->message);
    CHECK(rc == DSDN_E_USAGE && error->code == rc);
    for (size_t i = 0; i < len; i++) CHECK(!dsdn_acts(error->message + i, len - i, &(unsigned){0}));
}

static void check_amount(const char *text, struct usd_rate rate)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct amount amount, again;
    char written[AMOUNT_TEXT_LEN];
    uint64_t units;
    int rc = amount_parse(text, &amount, &error);
    if (!rc) rc = amount_units(amount, rate, &units, &error);
    if (rc) {
        check_refusal(rc, &error);
        return;
    }
    CHECK(units && (amount.unit == AMOUNT_TOKENS || usd_value(rate, units) <= amount.value));
    CHECK_OK(amount_parse(amount_text((struct usd_rate){0}, units, written), &again, &error), &error);
    CHECK(again.unit == AMOUNT_TOKENS && again.value == units);
    CHECK(strchr(amount_text(rate, units, written), 'A'));
}

static void check_percent(const char *text)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    char written[AMOUNT_TEXT_LEN];
    uint16_t bps, again;
    int rc = percent_parse(text, &bps, &error);
    if (rc) check_refusal(rc, &error);
    if (!rc) CHECK(bps <= 10000 && !percent_parse(percent_text(bps, written), &again, &error) && again == bps);
}

static void check_key(const uint8_t key[32])
{
    char written[ADDRESS_TEXT_LEN];
    uint8_t again[32];
    CHECK(!address_parse("it", address_text(key, written), again, NULL) && dsdn_equal32(key, again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    char *text = strndup((const char *)data, size);
    uint8_t key[32];
    CHECK(text);
    check_amount(text, (struct usd_rate){size >= 8 ? dsdn_load64(data + size - 8) : 50000000, DSDN_PRICE_FRESH});
    check_percent(text);
    int rc = address_parse("it", text, key, &error);
    if (rc) check_refusal(rc, &error);
    if (!rc) check_key(key);
    if (size >= 32) check_key(data);
    free(text);
    return 0;
}

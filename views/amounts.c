#include "views/amounts.h"

#include "log/typed.h"
#include "roles/amount.h"
#include "statemachine/clock.h"

#include <strings.h>

enum { TOKEN = 100000000, TOKEN_PLACES = 8, USD_PLACES = 9, CENT = 10000000, QUOTED_MAX = 32 };

/* ---- the price ---- */

struct usd_rate usd_rate_of(const struct dsdn_state *s, uint64_t now_ms)
{
    struct usd_rate rate = {.nano_usd = 0};
    rate.source = dsdn_token_price(s, &rate.nano_usd);
    uint32_t row = dsdn_tariff_find(s, "\0");
    if (rate.source == DSDN_PRICE_FRESH && row != DSDN_NO_ROW &&
        dsdn_capped_sub(dsdn_clock_at(s, now_ms), dsdn_tariff_at(s, row)->price_at) > dsdn_whole(DSDN_SETTING(s, price_stale_ms)))
        rate.source = DSDN_PRICE_STALE;
    return rate;
}

const char *usd_source_name(enum dsdn_price_source source)
{
    static const char *const names[] = {
        [DSDN_PRICE_NONE] = "none", [DSDN_PRICE_FRESH] = "fresh", [DSDN_PRICE_STALE] = "stale", [DSDN_PRICE_EMERGENCY] = "emergency"};
    return names[source];
}

dsdn_u128 usd_value(struct usd_rate rate, uint64_t units)
{
    return (dsdn_u128)units * rate.nano_usd / TOKEN;
}

void usd_rate_write(struct dsdn_text *t, struct usd_rate rate)
{
    char usd[AMOUNT_TEXT_LEN];
    dsdn_text_key(t, "price");
    if (!rate.nano_usd) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "usd", decimal_text(rate.nano_usd, USD_PLACES, USD_PLACES, usd));
    dsdn_text_member_string(t, "source", usd_source_name(rate.source));
    dsdn_text_close(t, '}');
}

/* ---- reading ---- */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Removes a unit, and the spaces before it, from the end of a text. */
static bool take_unit(const char *text, size_t *len, const char *unit)
{
    size_t unit_len = strlen(unit);
    if (*len < unit_len || strncasecmp(text + *len - unit_len, unit, unit_len) != 0) return false;
    for (*len -= unit_len; *len && text[*len - 1] == ' ';) --*len;
    return true;
}

/* Reads a number with at most `places` decimals, multiplied by 10^places.  Returns NULL, or what is wrong with it. */
static const char *parse_decimal(const char *text, size_t len, unsigned places, uint64_t *value)
{
    const char *point = memchr(text, '.', len);
    size_t whole = point ? (size_t)(point - text) : len, decimals = point ? len - whole - 1 : 0;
    if (len && *text == '-') return "is negative";
    if (memchr(text, ',', len)) return "has a comma; write decimals with a point, and no thousands separators, as in 1500.25";
    for (size_t i = 0; i < len; i++)
        if (!is_digit(text[i]) && i != whole) return "is not a number";
    if (!len || (point && !decimals)) return "is not a number";
    /* A shell turns an unquoted $5.50 into .50, and $105 into 05. */
    if (!whole || (whole > 1 && *text == '0')) return "must not begin with a point or an extra zero; a shell removes an unquoted $ and the digit after it";
    if (decimals > places) return "has too many decimals";
    *value = 0;
    for (size_t i = 0; i < whole + places; i++) {
        size_t at = i < whole ? i : i + 1;
        if (__builtin_mul_overflow(*value, UINT64_C(10), value) || __builtin_add_overflow(*value, (uint64_t)(at < len ? text[at] - '0' : 0), value))
            return "is too large";
    }
    return NULL;
}

/* A long text is not repeated: it may be a key in the wrong place. */
static int fail_number(const char *what, const char *text, const char *problem, const char *hint, struct dsdn_error *error)
{
    char shown[QUOTED_MAX];
    size_t len = strlen(text);
    if (len > sizeof shown) return dsdn_fail(error, DSDN_E_USAGE, "the %s %s (%s)", what, problem, hint);
    memcpy(shown, text, len);
    return dsdn_fail(error, DSDN_E_USAGE, "the %s \"%.*s\" %s (%s)", what, (int)dsdn_shown(shown, len), shown, problem, hint);
}

int amount_parse(const char *text, struct amount *amount, struct dsdn_error *error)
{
    const char *number = text;
    size_t len = strlen(text);
    dsdn_typed_value(&number, &len);
    *amount = (struct amount){.unit = AMOUNT_ALL};
    if (len == 3 && strncasecmp(number, "all", 3) == 0) return DSDN_OK;
    bool usd = len && *number == '$';
    number += usd;
    len -= usd;
    usd |= take_unit(number, &len, "usd");
    if (!usd) (void)take_unit(number, &len, "nusa");
    amount->unit = usd ? AMOUNT_USD : AMOUNT_TOKENS;
    const char *problem = parse_decimal(number, len, usd ? USD_PLACES : TOKEN_PLACES, &amount->value);
    if (!problem && !amount->value) problem = "is zero";
    if (!problem) return DSDN_OK;
    return fail_number("amount", text, problem, usd ? "USD have at most 9 decimals: 2.50usd" : "tokens have at most 8 decimals: 0.25; for USD write 5usd", error);
}

int amount_units(struct amount amount, struct usd_rate rate, uint64_t *units, struct dsdn_error *error)
{
    *units = amount.value;
    if (amount.unit == AMOUNT_TOKENS) return DSDN_OK;
    if (amount.unit == AMOUNT_ALL) return dsdn_fail(error, DSDN_E_USAGE, "this command needs a number, not \"all\"");
    if (!rate.nano_usd) return dsdn_fail(error, DSDN_E_USAGE, "this network has no token price in USD; give the amount in tokens");
    if (rate.source != DSDN_PRICE_FRESH)
        return dsdn_fail(error, DSDN_E_USAGE, "the token price is stale, because too few validators report it; give the amount in tokens");
    dsdn_u128 exact = (dsdn_u128)amount.value * TOKEN / rate.nano_usd;
    if (!exact || exact > UINT64_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the amount is too %s at the current price", exact ? "large" : "small");
    *units = (uint64_t)exact;
    return DSDN_OK;
}

int percent_parse(const char *text, uint16_t *bps, struct dsdn_error *error)
{
    size_t len = strlen(text);
    uint64_t value = 0;
    (void)take_unit(text, &len, "%");
    const char *problem = parse_decimal(text, len, 2, &value);
    if (!problem && value > 10000) problem = "is too large";
    *bps = (uint16_t)value;
    return problem ? fail_number("percentage", text, problem, "0 to 100, with at most 2 decimals", error) : DSDN_OK;
}

/* ---- writing ---- */

const char *decimal_text(dsdn_u128 value, unsigned places, unsigned least, char out[AMOUNT_TEXT_LEN])
{
    char reversed[AMOUNT_TEXT_LEN];
    size_t cnt = 0, len = 0;
    for (; places > least && value % 10 == 0; places--) value /= 10;
    for (; value || cnt <= places; value /= 10) reversed[cnt++] = (char)('0' + (int)(value % 10));
    while (cnt) {
        if (cnt == places) out[len++] = '.';
        out[len++] = reversed[--cnt];
    }
    out[len] = 0;
    return out;
}

const char *usd_text(dsdn_u128 nano_usd, char out[AMOUNT_TEXT_LEN])
{
    char digits[AMOUNT_TEXT_LEN];
    uint64_t step = CENT;
    if (nano_usd < CENT)
        while (step > 1 && nano_usd / step < 10) step /= 10;
    (void)snprintf(out, AMOUNT_TEXT_LEN, "$%.48s", decimal_text((nano_usd + step / 2) / step * step, USD_PLACES, 2, digits));
    return out;
}

const char *amount_text(struct usd_rate rate, uint64_t units, char out[AMOUNT_TEXT_LEN])
{
    char usd[AMOUNT_TEXT_LEN], tokens[AMOUNT_TEXT_LEN];
    decimal_text(units, TOKEN_PLACES, 0, tokens);
    if (rate.nano_usd)
        (void)snprintf(out, AMOUNT_TEXT_LEN, "%.48s%s (%.24s NUSA)", usd_text(usd_value(rate, units), usd), rate.source == DSDN_PRICE_FRESH ? "" : "*", tokens);
    else
        (void)snprintf(out, AMOUNT_TEXT_LEN, "%.24s NUSA", tokens);
    return out;
}

const char *percent_text(uint64_t bps, char out[AMOUNT_TEXT_LEN])
{
    char digits[AMOUNT_TEXT_LEN];
    (void)snprintf(out, AMOUNT_TEXT_LEN, "%.24s %%", decimal_text(bps, 2, 0, digits));
    return out;
}

const char *size_text(uint64_t size, char out[AMOUNT_TEXT_LEN])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    char digits[AMOUNT_TEXT_LEN];
    unsigned step = 0;
    while (step < 4 && size >> 10 * (step + 1)) step++;
    (void)snprintf(out, AMOUNT_TEXT_LEN, "%.24s %s", decimal_text((dsdn_u128)size * 10 >> 10 * step, 1, 0, digits), units[step]);
    return out;
}

#include "products/phantom/wallet/request.h"

#include "log/typed.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#define UNITS_PER_PC 100000000u
#define SCHEME       "phantom:"
#define DIGITS       "0123456789"
#define INVALID(...) dsdn_fail(error, DSDN_E_USAGE, "invalid payment request: " __VA_ARGS__)

struct phantom_amount_text phantom_amount(uint64_t units)
{
    struct phantom_amount_text amount;
    int len = snprintf(amount.text, sizeof amount.text, "%" PRIu64 ".%08" PRIu64, units / UNITS_PER_PC,
                       units % UNITS_PER_PC);
    while (amount.text[len - 1] == '0') len--;
    amount.text[amount.text[len - 1] == '.' ? len - 1 : len] = 0;
    return amount;
}

int phantom_amount_parse(uint64_t *units, const char *text, struct dsdn_error *error)
{
    size_t whole_len = strspn(text, DIGITS);
    const char *fraction = text + whole_len + (text[whole_len] == '.');
    size_t fraction_len = strspn(fraction, DIGITS);
    if (fraction[fraction_len] || whole_len + fraction_len == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "an amount is a number of PC such as 12 or 0.25, with no sign, comma or unit");
    if (fraction_len > 8) return dsdn_fail(error, DSDN_E_USAGE, "an amount has at most 8 digits after the point");
    if (whole_len > 10) return dsdn_fail(error, DSDN_E_USAGE, "an amount has at most 10 digits before the point");
    *units = 0;
    for (size_t i = 0; i < whole_len; i++) *units = *units * 10 + (uint64_t)(text[i] - '0');
    for (size_t i = 0; i < 8; i++) *units = *units * 10 + (i < fraction_len ? (uint64_t)(fraction[i] - '0') : 0);
    return 0;
}

/* Decodes %XX in place.  Fails unless the result is printable ASCII without spaces. */
static bool unescape(char *text)
{
    char *out = text;
    while (*text) {
        uint8_t character = (uint8_t)*text++;
        if (character == '%') {
            if (!text[0] || !text[1] || !dsdn_hex_decode(text, 1, &character)) return false;
            text += 2;
        }
        if (character <= ' ' || character > '~') return false;
        *out++ = (char)character;
    }
    *out = 0;
    return true;
}

/* Ends `text` at the first separator, and returns what follows it or NULL. */
static char *split(char *text, char separator)
{
    char *rest = strchr(text, separator);
    if (rest) *rest++ = 0;
    return rest;
}

static int read_parameter(struct phantom_request *request, char *name, struct dsdn_error *error)
{
    char *value = split(name, '=');
    bool amount = strcasecmp(name, "amount") == 0;
    if (strncasecmp(name, "req-", 4) == 0) return INVALID("it requires a feature that this wallet lacks (req-)");
    if (!amount && strcasecmp(name, "pj") != 0) return 0;
    if (amount ? request->amount != 0 : request->endpoint[0] != 0) return INVALID("%s appears twice", name);
    if (!value || !*value || !unescape(value)) return INVALID("%s is empty or contains an invalid character", name);
    if (amount) {
        int rc = phantom_amount_parse(&request->amount, value, error);
        return rc || request->amount ? rc : INVALID("the amount is 0");
    }
    if (strlen(value) >= sizeof request->endpoint) return INVALID("pj has more than 511 characters");
    memcpy(request->endpoint, value, strlen(value) + 1);
    return 0;
}

int phantom_request_parse(struct phantom_request *request, const char *text, size_t len, struct dsdn_error *error)
{
    char copy[PHANTOM_REQUEST_MAX + 1];
    *request = (struct phantom_request){0};
    dsdn_typed_value(&text, &len);
    if (len > PHANTOM_REQUEST_MAX) return INVALID("it has more than %u characters", PHANTOM_REQUEST_MAX);
    if (memchr(text, 0, len) || memchr(text, '\n', len)) return INVALID("it must be one line of text");
    memcpy(copy, text, len);
    copy[len] = 0;
    if (strncasecmp(copy, SCHEME, strlen(SCHEME)) != 0) {
        if (strchr(copy, ':')) return INVALID("it does not start with " SCHEME);
        return phantom_address_parse(&request->address, copy, error);
    }
    char *parameter = split(copy, '?');
    int rc = phantom_address_parse(&request->address, copy + strlen(SCHEME), error);
    while (!rc && parameter) {
        char *rest = split(parameter, '&');
        rc = read_parameter(request, parameter, error);
        parameter = rest;
    }
    return rc;
}

void phantom_request_format(const struct phantom_request *request, struct dsdn_text *text)
{
    char address[PHANTOM_ADDRESS_CAP];
    phantom_address_format(&request->address, address);
    dsdn_text_format(text, SCHEME "%s", address);
    if (request->amount) dsdn_text_format(text, "?amount=%s", phantom_amount(request->amount).text);
    if (request->endpoint[0]) dsdn_text_format(text, "%cpj=", request->amount ? '&' : '?');
    for (const char *p = request->endpoint; *p; p++) {
        bool plain = ((*p | 32) >= 'a' && (*p | 32) <= 'z') || strchr(DIGITS "-._~:/", *p);
        dsdn_text_format(text, plain ? "%c" : "%%%02X", *p);
    }
}

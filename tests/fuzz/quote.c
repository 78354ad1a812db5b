/* Price sources and their responses: the first line is a source, and the rest its response.  A price is within its range, and an
 * error is safe to print. */
#include "tests/fuzz/fuzz.h"

#include "log/typed.h"
#include "sinks/validator/quote.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint64_t now_ms = UINT64_C(1798761600000);
    const uint8_t *line_end = size ? memchr(data, '\n', size) : NULL;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_quote_source source;
    struct dsdn_quote quote;
    char shown[sizeof error.message];
    uint16_t used;
    if (!line_end) return 0;
    size_t line_len = (size_t)(line_end - data);
    int rc = dsdn_quote_source_parse((const char *)data, line_len, &source, &error);
    CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
    if (rc) return 0;
    rc = dsdn_quote_read(&source, (struct dsdn_view){line_end + 1, size - line_len - 1}, now_ms, &quote, &error);
    CHECK(rc == error.code && !rc == (quote.price != 0) && quote.price <= DSDN_QUOTE_PRICE_MAX);
    CHECK(dsdn_quote_median(&quote, 1, now_ms, &used) == quote.price);
    size_t len = strlen(error.message);
    memcpy(shown, error.message, len);
    CHECK(dsdn_shown(shown, len) == len && memcmp(shown, error.message, len) == 0);
    return 0;
}

#include "sinks/validator/quote.h"

#include "log/json.h"
#include "log/json_value.h"
#include "log/typed.h"

#include <stdlib.h>
#include <time.h>

enum {
    NANO = 9,
    EXPONENT_MAX = 999,
    FUTURE_MS = 60000, /* clocks may differ by this much */
    SHOWN_CAP = 48
};
#define SECONDS_MAX UINT64_C(100000000000) /* in the year 5138; a larger Unix time is in milliseconds */
static const char digits[] = "0123456789";
static const char form[] = "a source is URL#price=PATH[,time=PATH][,exponent=PATH]";

/* ---- sources ---- */

/* The length of the text before the first `stop` that no backslash precedes. */
static size_t span_to(const char *text, size_t len, char stop)
{
    size_t i = 0;
    while (i < len && text[i] != stop) i += text[i] == '\\' && i + 1 < len ? 2 : 1;
    return i;
}

static bool is_path(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((uint8_t)text[i] < ' ' || text[i] == 0x7f || (text[i] == '\\' && (++i == len || (uint8_t)text[i] < ' '))) return false;
    for (size_t at = 0, step; (step = span_to(text + at, len - at, '.')); at += step + 1)
        if (at + step == len) return true;
    return false;
}

static int parse_setting(const char *text, size_t len, struct dsdn_quote_source *source, struct dsdn_error *error)
{
    const struct {
        const char *name;
        char *path;
    } settings[] = {{"price=", source->price}, {"time=", source->time}, {"exponent=", source->exponent}};
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        size_t name_len = strlen(settings[i].name);
        if (len < name_len || memcmp(text, settings[i].name, name_len) != 0) continue;
        if (*settings[i].path) return dsdn_fail(error, DSDN_E_USAGE, "%s is given twice", settings[i].name);
        if (len - name_len >= DSDN_QUOTE_PATH_CAP || !is_path(text + name_len, len - name_len))
            return dsdn_fail(error, DSDN_E_USAGE, "%s needs a path such as data.0.usd, of less than %d bytes", settings[i].name,
                             DSDN_QUOTE_PATH_CAP);
        memcpy(settings[i].path, text + name_len, len - name_len);
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "the text after # has an unknown setting; %s", form);
}

int dsdn_quote_source_parse(const char *text, size_t len, struct dsdn_quote_source *source, struct dsdn_error *error)
{
    const char *hash = memchr(text, '#', len), *end = text + len;
    memset(source, 0, sizeof *source);
    if (hash && hash - text >= DSDN_QUOTE_URL_CAP) return dsdn_fail(error, DSDN_E_USAGE, "the URL has %d bytes or more", DSDN_QUOTE_URL_CAP);
    if (hash) memcpy(source->url, text, (size_t)(hash - text));
    for (const char *at = hash; at && at < end;) {
        at++;
        size_t setting_len = span_to(at, (size_t)(end - at), ',');
        int rc = parse_setting(at, setting_len, source, error);
        if (rc) return rc;
        at += setting_len;
    }
    return *source->price ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the path of the price is missing; %s", form);
}

/* ---- numbers ---- */

static bool read_exponent(const char *text, int *exponent)
{
    const char *at = text + (*text == '-' || *text == '+');
    size_t len = strspn(at, digits);
    long value = len && !at[len] ? strtol(at, NULL, 10) : EXPONENT_MAX + 1;
    if (value > EXPONENT_MAX) return false;
    *exponent = (int)(*text == '-' ? -value : value);
    return true;
}

/* Sets *value to a decimal number without a sign, times 10^scale, rounded down and at most 2^64 - 1. */
static bool read_decimal(const char *text, int scale, uint64_t *value)
{
    size_t whole = strspn(text, digits), fraction = text[whole] == '.' ? strspn(text + whole + 1, digits) : 0;
    const char *rest = text + whole + (fraction ? fraction + 1 : 0);
    int exponent = 0;
    if (!whole || (*rest && !((*rest == 'e' || *rest == 'E') && read_exponent(rest + 1, &exponent)))) return false;
    *value = 0;
    for (int64_t i = 0; i < (int64_t)whole + exponent + scale; i++) {
        size_t at = (size_t)i;
        unsigned digit = at < whole + fraction ? (unsigned)(text[at + (at >= whole)] - '0') : 0;
        if (__builtin_mul_overflow(*value, 10, value) || __builtin_add_overflow(*value, digit, value)) *value = UINT64_MAX;
    }
    return true;
}

/* RFC 3339, to the second. */
static bool read_date(const char *text, uint64_t *ms)
{
    struct tm tm = {.tm_year = 0};
    const char *at = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    if (at && *at == '.') at += 1 + strspn(at + 1, digits);
    if (!at || !(at = strptime(at, "%z", &tm)) || *at) return false;
    long offset = tm.tm_gmtoff;
    time_t seconds = timegm(&tm) - offset;
    *ms = seconds > 0 ? (uint64_t)seconds * 1000 : 0;
    return true;
}

static bool read_time(const char *text, uint64_t *ms)
{
    if (!read_decimal(text, 0, ms)) return read_date(text, ms);
    return *ms >= SECONDS_MAX || read_decimal(text, 3, ms);
}

/* ---- responses ---- */

/* Copies JSON and turns each number into a string, because libjansson would round it to a double. */
static void quote_numbers(struct dsdn_view json, struct dsdn_text *out)
{
    const char *text = (const char *)json.bytes;
    for (size_t at = 0, len; at < json.len; at += len) {
        bool is_number = text[at] == '-' || (text[at] >= '0' && text[at] <= '9');
        len = 1;
        if (text[at] == '"') len += span_to(text + at + 1, json.len - at - 1, '"');
        if (text[at] == '"' && at + len < json.len) len++;
        while (is_number && at + len < json.len && text[at + len] && strchr("0123456789.eE+-", text[at + len])) len++;
        if (is_number) dsdn_text_put(out, "\"", 1);
        dsdn_text_put(out, text + at, len);
        if (is_number) dsdn_text_put(out, "\"", 1);
    }
}

static const json_t *child_of(const json_t *value, const char *step, size_t len)
{
    char name[DSDN_QUOTE_PATH_CAP], *to = name;
    for (size_t i = 0; i < len; i++) {
        i += step[i] == '\\';
        *to++ = step[i];
    }
    *to = 0;
    if (!json_is_array(value)) return json_object_get(value, name);
    return name[strspn(name, digits)] ? NULL : json_array_get(value, strtoul(name, NULL, 10));
}

/* Finds the number or string at a path. */
static int find(const json_t *value, const char *path, const char **text, struct dsdn_error *error)
{
    for (size_t at = 0, len = strlen(path), step; at < len; at += step + 1) {
        step = span_to(path + at, len - at, '.');
        bool indexed = json_is_array(value) || memchr(path + at, '[', step);
        if (!(value = child_of(value, path + at, step)))
            return dsdn_fail(error, DSDN_E_MALFORMED, "the response has no %.*s%s", (int)(at + step), path,
                             indexed ? "; the first element of an array is written as in data.0.usd" : "");
    }
    if ((*text = json_string_value(value))) return DSDN_OK;
    const char *kind = json_is_object(value) ? "an object" : json_is_array(value) ? "an array" : json_is_null(value) ? "null" : "a boolean";
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s is %s, not a number", path, kind);
}

static int refuse(const char *path, const char *text, const char *expected, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s is \"%.*s\", not %s", path, SHOWN_CAP, text, expected);
}

static int find_price(const struct dsdn_quote_source *source, const json_t *root, uint64_t *price, struct dsdn_error *error)
{
    const char *text = "0";
    int exponent = 0, rc = *source->exponent ? find(root, source->exponent, &text, error) : DSDN_OK;
    if (!rc && !read_exponent(text, &exponent)) rc = refuse(source->exponent, text, "an integer of up to three digits", error);
    if (!rc) rc = find(root, source->price, &text, error);
    if (rc || (read_decimal(text, NANO + exponent, price) && *price && *price <= DSDN_QUOTE_PRICE_MAX)) return rc;
    return refuse(source->price, text, "a price from 0.000000001 to 1000000 USD", error);
}

static bool is_recent(uint64_t quoted_ms, uint64_t time_ms)
{
    return quoted_ms >= time_ms || time_ms - quoted_ms <= DSDN_QUOTE_AGE_MS;
}

static int find_time(const char *path, const json_t *root, uint64_t time_ms, uint64_t *quoted_ms, struct dsdn_error *error)
{
    const char *text;
    int rc = find(root, path, &text, error);
    if (rc) return rc;
    if (!read_time(text, quoted_ms)) return refuse(path, text, "a Unix time in seconds or milliseconds, or an RFC 3339 time", error);
    if (*quoted_ms > time_ms + FUTURE_MS) return dsdn_fail(error, DSDN_E_TIME, "%s is in the future; check the path and the clock", path);
    if (is_recent(*quoted_ms, time_ms)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TIME, "the quote is %llu minutes old, and the limit is %d",
                     (unsigned long long)(time_ms - *quoted_ms + 59999) / 60000, DSDN_QUOTE_AGE_MS / 60000);
}

static int load(struct dsdn_view response, struct dsdn_json_document *document, struct dsdn_error *error)
{
    struct dsdn_text text;
    if (response.len > DSDN_QUOTE_RESPONSE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the response exceeds %d KiB", DSDN_QUOTE_RESPONSE_MAX >> 10);
    if (response.len >= 3 && memcmp(response.bytes, "\xef\xbb\xbf", 3) == 0) response = (struct dsdn_view){response.bytes + 3, response.len - 3};
    dsdn_text_init(&text, 3 * DSDN_QUOTE_RESPONSE_MAX, 0);
    quote_numbers(response, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc && (rc = dsdn_json_load(document, text.len ? text.bytes : "", text.len, NULL)))
        dsdn_fail(error, rc, "the response is not a JSON object or array of at most %u levels; it begins with \"%.*s\"", DSDN_JSON_DEPTH_MAX,
                  (int)(response.len < SHOWN_CAP ? response.len : SHOWN_CAP), response.len ? (const char *)response.bytes : "");
    dsdn_text_free(&text);
    return rc;
}

int dsdn_quote_read(const struct dsdn_quote_source *source, struct dsdn_view response, uint64_t time_ms, struct dsdn_quote *quote,
                    struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *quote = (struct dsdn_quote){.time_ms = time_ms};
    int rc = load(response, &document, error);
    if (!rc) {
        rc = find_price(source, document.root, &quote->price, error);
        if (!rc && *source->time) rc = find_time(source->time, document.root, time_ms, &quote->time_ms, error);
        dsdn_json_unload(&document);
    }
    if (rc) quote->price = 0;
    if (rc && error) error->message[dsdn_shown(error->message, strlen(error->message))] = 0;
    return rc;
}

uint64_t dsdn_quote_median(const struct dsdn_quote *quotes, uint32_t cnt, uint64_t time_ms, uint16_t *used)
{
    uint64_t sorted[DSDN_QUOTE_SOURCES];
    uint32_t n = 0;
    *used = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        if (!quotes[i].price || !is_recent(quotes[i].time_ms, time_ms)) continue;
        uint32_t at = n++;
        for (; at && sorted[at - 1] > quotes[i].price; at--) sorted[at] = sorted[at - 1];
        sorted[at] = quotes[i].price;
        *used |= (uint16_t)(1u << i);
    }
    return n ? (sorted[(n - 1) / 2] + sorted[n / 2]) / 2 : 0;
}

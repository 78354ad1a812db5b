#include "products/storage/formats/s3/dates.h"

#include <locale.h>
#include <stdio.h>
#include <time.h>

enum { ISO_SECONDS_LEN = sizeof "1994-11-06T08:49:37" - 1 };

/* Names must not follow the locale of a program that embeds us.  glibc has this one ready, so the call
 * neither allocates nor fails. */
static locale_t english(void)
{
    return newlocale(LC_ALL_MASK, "C", (locale_t)0);
}

static struct tm split(uint64_t ms)
{
    const uint64_t last = 253402300799; /* of the year 9999 */
    time_t seconds = (time_t)(ms / 1000 < last ? ms / 1000 : last);
    struct tm t;
    gmtime_r(&seconds, &t);
    return t;
}

void s3_date_http(uint64_t ms, char out[S3_DATE_CAP])
{
    struct tm t = split(ms);
    strftime_l(out, S3_DATE_CAP, "%a, %d %b %Y %H:%M:%S GMT", &t, english());
}

void s3_date_iso(uint64_t ms, char out[S3_DATE_CAP])
{
    struct tm t = split(ms);
    strftime(out, S3_DATE_CAP, "%Y-%m-%dT%H:%M:%S.000Z", &t);
}

void s3_date_iso_exact(uint64_t ms, char out[S3_DATE_CAP])
{
    s3_date_iso(ms, out);
    snprintf(out + ISO_SECONDS_LEN, S3_DATE_CAP - ISO_SECONDS_LEN, ".%03uZ", (unsigned)(ms % 1000));
}

void s3_date_compact(uint64_t ms, char out[S3_DATE_CAP])
{
    struct tm t = split(ms);
    strftime(out, S3_DATE_CAP, "%Y%m%dT%H%M%SZ", &t);
}

/* Returns what follows the format in the text, or NULL.  strptime skips spaces, ignores case and takes fewer
 * digits, so the text must also be what strftime would write.  curl_getdate is laxer still: it takes the
 * parts in any order, a date without a time, and February 31. */
static const char *read_exactly(const char *text, const char *format, struct tm *t)
{
    char again[S3_DATE_CAP];
    *t = (struct tm){0};
    const char *rest = strptime_l(text, format, t, english());
    if (!rest) return NULL;
    const size_t len = strftime_l(again, sizeof again, format, t, english());
    return len == (size_t)(rest - text) && memcmp(again, text, len) == 0 ? rest : NULL;
}

/* False: there is no such date. */
static bool join(struct tm given, uint64_t *seconds)
{
    struct tm t = given;
    time_t time = timegm(&t); /* carries what is out of range into the next part */
    *seconds = time < 0 ? 0 : (uint64_t)time;
    return t.tm_mday == given.tm_mday && t.tm_sec == given.tm_sec;
}

/* The weekday need not be the right one. */
bool s3_date_parse(const char *text, uint64_t *seconds)
{
    static const char *const after_weekday[] = {
        ", %d %b %04Y %T GMT",   ", %-d %b %04Y %T GMT", ", %d %b %04Y %T UTC", ", %d %b %04Y %T +0000",
        ", %d %b %04Y %T -0000", ", %d-%b-%y %T GMT",    " %b %d %T %04Y",      " %b %e %T %04Y"};
    struct tm t;
    const char *rest = read_exactly(text, "%04Y%m%dT%H%M%SZ", &t), *date;
    if (rest) return !*rest && join(t, seconds);
    if (!(date = read_exactly(text, "%a", &t)) && !(date = read_exactly(text, "%A", &t))) return false;
    for (size_t i = 0; i < sizeof after_weekday / sizeof *after_weekday; i++) {
        rest = read_exactly(date, after_weekday[i], &t);
        if (!rest || *rest) continue;
        if (strstr(after_weekday[i], "%y") && t.tm_year < 70) t.tm_year += 100; /* 69 is 2069 */
        return join(t, seconds);
    }
    return false;
}

static bool read_zone(const char *text, int64_t *ahead_ms)
{
    struct tm t;
    *ahead_ms = 0;
    if (*text != '+' && *text != '-') return strcmp(text, "Z") == 0;
    const char *rest = read_exactly(text + 1, "%H:%M", &t);
    *ahead_ms = (*text == '-' ? -60000 : 60000) * ((int64_t)t.tm_hour * 60 + t.tm_min);
    return rest && !*rest;
}

bool s3_date_parse_iso(const char *text, uint64_t *ms)
{
    struct tm t;
    uint64_t seconds;
    int64_t fraction_ms = 0, ahead_ms;
    if (!(text = read_exactly(text, "%04Y-%m-%dT%T", &t)) || !join(t, &seconds)) return false;
    size_t digits = *text == '.' ? strspn(text + 1, "0123456789") : 0;
    for (size_t i = 1; i <= 3; i++) fraction_ms = fraction_ms * 10 + (i <= digits ? text[i] - '0' : 0);
    if (!read_zone(digits ? text + 1 + digits : text, &ahead_ms)) return false;
    int64_t total = (int64_t)seconds * 1000 + fraction_ms - ahead_ms;
    *ms = total < 0 ? 0 : (uint64_t)total;
    return true;
}

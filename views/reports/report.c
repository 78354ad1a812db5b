#include "views/reports/report.h"

#include "log/typed.h"

#include <stdarg.h>
#include <time.h>

const char *report_translate(report_words *words, const char *english)
{
    return words ? words(english) : english;
}

void report_open_list(const struct report *r, const char *key)
{
    dsdn_text_key(r->json, key);
    dsdn_text_open(r->json, '[');
}

void report_line(const struct report *r, const char *format, ...)
{
    va_list args;
    if (!r->out) return;
    va_start(args, format);
    (void)vfprintf(r->out, format, args);
    va_end(args);
    (void)fputc('\n', r->out);
}

const char *report_date(report_words *words, uint64_t time_ms, char out[REPORT_DATE_LEN])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm;
    if (time_ms > INT64_MAX || !gmtime_r(&seconds, &tm) || !strftime(out, REPORT_DATE_LEN, "%Y-%m-%d %H:%M:%S UTC", &tm))
        (void)snprintf(out, REPORT_DATE_LEN, "%s", report_translate(words, "indefinitely"));
    return out;
}

const char *report_duration(report_words *words, uint64_t ms, char out[REPORT_DURATION_LEN])
{
    const struct report r = {.words = words};
    uint64_t seconds = ms / 1000;
    (void)snprintf(out, REPORT_DURATION_LEN, "%.*s", REPORT_DURATION_LEN - 1,
                   seconds < 120      ? TR_COUNTED(&r, seconds, "second", "seconds")
                   : seconds < 7200   ? TR_COUNTED(&r, seconds / 60, "minute", "minutes")
                   : seconds < 172800 ? TR_COUNTED(&r, seconds / 3600, "hour", "hours")
                                      : TR_COUNTED(&r, seconds / 86400, "day", "days"));
    return out;
}

const char *report_name(const uint8_t *name, size_t len, char out[REPORT_NAME_LEN])
{
    len = strnlen((const char *)name, len < REPORT_NAME_LEN ? len : REPORT_NAME_LEN - 1);
    memcpy(out, name, len);
    out[dsdn_shown(out, len)] = 0;
    return out;
}

/* date.h: parsing of a date or time that somebody typed (docs/reference/glossary.md).  The wire formats of
 * other protocols have their own, stricter readers. */
#ifndef DSDN_LOG_TEXT_DATE_H
#define DSDN_LOG_TEXT_DATE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The span that was written: a month, a day, a minute, a second or a fraction of one. */
struct text_date {
    int64_t ms;        /* its start since 1970, negative before; without a zone, as if it were UTC */
    int64_t span_ms;   /* its length */
    int64_t offset_ms; /* by which its zone is ahead of UTC */
    bool has_time, has_zone;
    bool is_offset_day; /* 2026-03-01+07:00, or a month: every reader takes all of its span */
    bool loose;         /* not ISO 8601: it lacks a digit */
};

static inline bool text_date_skip(const char **at, char c)
{
    bool found = **at == c;
    *at += found;
    return found;
}

static inline bool text_date_digits(const char **at, int fewest, int most, int64_t *number)
{
    int cnt = 0;
    for (*number = 0; cnt < most && **at >= '0' && **at <= '9'; cnt++)
        *number = *number * 10 + (*(*at)++ - '0');
    return cnt >= fewest;
}

static inline bool text_date_day(const char **at, int64_t *ms)
{
    enum { DAYS_BEFORE_1970 = 719162 };
    int64_t year, month, day;
    if (!text_date_digits(at, 4, 4, &year) || !text_date_skip(at, '-') ||
        !text_date_digits(at, 1, 2, &month) || !text_date_skip(at, '-') || !text_date_digits(at, 1, 2, &day))
        return false;
    bool leap = year % 4 == 0 && (year % 100 || year % 400 == 0);
    const int lengths[] = {31, 28 + leap, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    if (month < 1 || month > 12 || day < 1 || day > lengths[month - 1]) return false;
    int64_t years = year - 1, days = years * 365 + years / 4 - years / 100 + years / 400 + day - 1;
    for (int i = 0; i < month - 1; i++) days += lengths[i];
    *ms = (days - DAYS_BEFORE_1970) * 86400000;
    return true;
}

static inline bool text_date_clock(const char **at, int last_second, struct text_date *date)
{
    const char *start = *at;
    int64_t hour, minute, second = 0, digit;
    if (!text_date_digits(at, 1, 2, &hour) || !text_date_skip(at, ':') ||
        !text_date_digits(at, 1, 2, &minute))
        return false;
    bool has_seconds = text_date_skip(at, ':');
    if (has_seconds && !text_date_digits(at, 1, 2, &second)) return false;
    date->span_ms = has_seconds ? 1000 : 60000;
    date->loose |= (size_t)(*at - start) != strlen(has_seconds ? "14:30:05" : "14:30");
    if (has_seconds && (text_date_skip(at, '.') || text_date_skip(at, ','))) {
        date->loose |= **at < '0' || **at > '9';
        for (int64_t unit = 100; text_date_digits(at, 1, 1, &digit); unit /= 10) {
            date->ms += unit * digit;
            if (unit) date->span_ms = unit;
        }
    }
    date->ms += ((hour * 60 + minute) * 60 + second) * 1000;
    return hour < 24 && minute < 60 && second <= last_second;
}

static inline bool text_date_zone(const char *at, int64_t *offset_ms)
{
    int64_t hours, minutes = 0;
    if (strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0) return true;
    bool ahead = text_date_skip(&at, '+');
    if ((!ahead && !text_date_skip(&at, '-')) || !text_date_digits(&at, 2, 2, &hours)) return false;
    if ((text_date_skip(&at, ':') || *at) && !text_date_digits(&at, 2, 2, &minutes)) return false;
    *offset_ms = (ahead ? 60000 : -60000) * (hours * 60 + minutes);
    return !*at && hours < 24 && minutes < 60;
}

static inline bool text_date_zone_exists(int64_t offset_ms)
{
    const int64_t minutes = offset_ms / 60000;
    return minutes >= INT64_C(-12) * 60 && minutes <= INT64_C(14) * 60 && minutes % 15 == 0;
}

/* Reads 2026-03-01, then optionally T or a space and 14:30[:05[.250]], then optionally Z, UTC, +07, +0700 or
 * +07:00.  Returns false for anything else, and for a day or time that does not exist. */
static inline bool text_date_read(const char *text, int last_second, struct text_date *date)
{
    const char *start = text;
    if (!text_date_day(&text, &date->ms)) return false;
    date->span_ms = 86400000;
    date->loose = text - start != sizeof "2026-03-01" - 1;
    date->has_time = text_date_skip(&text, 'T') || text_date_skip(&text, 't') || text_date_skip(&text, ' ');
    if (date->has_time && !text_date_clock(&text, last_second, date)) return false;
    text_date_skip(&text, ' ');
    date->has_zone = *text != 0;
    date->is_offset_day = !date->has_time && (*text == '+' || *text == '-');
    date->loose |= date->is_offset_day && !strchr(text, ':'); /* 2026-03-01-07 may mean an hour */
    date->offset_ms = 0;
    if (date->has_zone && !text_date_zone(text, &date->offset_ms)) return false;
    date->ms -= date->offset_ms;
    return !date->is_offset_day || text_date_zone_exists(date->offset_ms); /* 2026-03-01-18:00 means a time */
}

static inline bool text_date(const char *text, struct text_date *date)
{
    return text_date_read(text, 59, date);
}

/* As with strptime, the seconds 60 and 61 fall into the next minute. */
static inline bool text_date_with_leap_seconds(const char *text, struct text_date *date)
{
    return text_date_read(text, 61, date);
}

/* Reads 2026-03, and optionally a zone as a day has it. */
static inline bool text_date_month(const char *text, struct text_date *date)
{
    const size_t month_len = strlen("2026-03");
    char day[sizeof "2026-03-01 +07:00"];
    struct text_date last;
    if (strlen(text) < month_len) return false;
    for (int number = 31; number >= 28; number--) {
        const int len = snprintf(day, sizeof day, "%.7s-%d%s", text, number, text + month_len);
        if (len >= (int)sizeof day || !text_date(day, &last) || last.has_time) continue;
        *date = last;
        date->span_ms = number * last.span_ms;
        date->ms = last.ms + last.span_ms - date->span_ms;
        return date->is_offset_day = true;
    }
    return false;
}

/* An ISO 8601 month, day or time from 1970 on, which is UTC unless it names a zone. */
static inline bool text_date_iso(const char *text, struct text_date *date)
{
    return (text_date(text, date) || text_date_month(text, date)) && !date->loose && date->ms >= 0;
}

/* The last millisecond of the span. */
static inline uint64_t text_date_last(const struct text_date *date)
{
    return (uint64_t)(date->ms + date->span_ms - 1);
}

/* As milliseconds, such a number is in the spring of 1970; as seconds, between 2001 and 2286. */
static inline bool text_date_looks_like_seconds(uint64_t ms)
{
    return ms >= 1000000000 && ms < 10000000000;
}

/* The start of an ISO 8601 day or time. */
static inline bool text_date_ms(const char *text, uint64_t *ms)
{
    struct text_date date;
    if (!text_date(text, &date) || !text_date_iso(text, &date)) return false;
    *ms = (uint64_t)date.ms;
    return true;
}

#endif

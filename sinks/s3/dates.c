#include "sinks/s3/dates.h"

#include <stdio.h>
#include <time.h>

enum { ISO_SECONDS_LEN = sizeof "1994-11-06T08:49:37" - 1 };

static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";

static struct tm split(uint64_t ms)
{
    const uint64_t last = 253402300799; /* of the year 9999 */
    time_t seconds = (time_t)(ms / 1000 < last ? ms / 1000 : last);
    struct tm t;
    gmtime_r(&seconds, &t);
    return t;
}

/* The names are not strftime's, which follow the locale. */
void s3_date_http(uint64_t ms, char out[S3_DATE_CAP])
{
    struct tm t = split(ms);
    strftime(out, S3_DATE_CAP, "___, %d ___ %Y %H:%M:%S GMT", &t);
    memcpy(out, &"SunMonTueWedThuFriSat"[3 * t.tm_wday], 3);
    memcpy(out + 8, &months[3 * t.tm_mon], 3);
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

enum { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, PARTS };

/* In a pattern, each letter of "yodhms" is one digit of that part, "b" a month's name and "w" a weekday's. */
static bool match(const char *pattern, const char *text, int parts[PARTS])
{
    static const char digits[] = "yodhms";
    memset(parts, 0, PARTS * sizeof *parts);
    for (; *pattern; pattern++) {
        const char *digit = strchr(digits, *pattern);
        if (digit) {
            if (*text < '0' || *text > '9') return false;
            parts[digit - digits] = parts[digit - digits] * 10 + (*text++ - '0');
        } else if (*pattern == 'b') {
            while (parts[MONTH] < 12 && strncmp(text, &months[3 * parts[MONTH]], 3) != 0) parts[MONTH]++;
            if (parts[MONTH]++ == 12) return false;
            text += 3;
        } else if (*pattern == 'w') {
            size_t len = strspn(text, "MTWFSadehinorstuy");
            if (len < 3) return false;
            text += len;
        } else if (*pattern != *text++) {
            return false;
        }
    }
    return !*text;
}

/* False: there is no such date. */
static bool join(const int p[PARTS], uint64_t *seconds)
{
    struct tm t = {.tm_year = p[YEAR] - 1900, .tm_mon = p[MONTH] - 1, .tm_mday = p[DAY], .tm_hour = p[HOUR], .tm_min = p[MINUTE],
                   .tm_sec = p[SECOND]};
    time_t time = timegm(&t); /* carries what is out of range into the next part */
    *seconds = time < 0 ? 0 : (uint64_t)time;
    return t.tm_mon == p[MONTH] - 1 && t.tm_mday == p[DAY] && t.tm_hour == p[HOUR] && t.tm_min == p[MINUTE];
}

bool s3_date_parse(const char *text, uint64_t *seconds)
{
    static const char *const patterns[] = {"yyyyooddThhmmssZ",          "w, dd b yyyy hh:mm:ss GMT",   "w, d b yyyy hh:mm:ss GMT",
                                           "w, dd b yyyy hh:mm:ss UTC", "w, dd b yyyy hh:mm:ss +0000", "w, dd b yyyy hh:mm:ss -0000",
                                           "w, dd-b-yy hh:mm:ss GMT",   "w b dd hh:mm:ss yyyy",        "w b  d hh:mm:ss yyyy"};
    int p[PARTS];
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        if (!match(patterns[i], text, p)) continue;
        if (!strstr(patterns[i], "yyyy")) p[YEAR] += p[YEAR] < 70 ? 2000 : 1900;
        return join(p, seconds);
    }
    return false;
}

static bool read_zone(const char *text, int64_t *ahead_ms)
{
    int p[PARTS];
    if (!match("Z", text, p) && !match("+hh:mm", text, p) && !match("-hh:mm", text, p)) return false;
    *ahead_ms = (*text == '-' ? -60000 : 60000) * ((int64_t)p[HOUR] * 60 + p[MINUTE]);
    return p[HOUR] < 24 && p[MINUTE] < 60;
}

bool s3_date_parse_iso(const char *text, uint64_t *ms)
{
    char head[ISO_SECONDS_LEN + 1] = "";
    int p[PARTS];
    uint64_t seconds;
    int64_t fraction_ms = 0, ahead_ms;
    memcpy(head, text, strnlen(text, ISO_SECONDS_LEN));
    if (!match("yyyy-oo-ddThh:mm:ss", head, p) || !join(p, &seconds)) return false;
    text += ISO_SECONDS_LEN;
    size_t digits = *text == '.' ? strspn(text + 1, "0123456789") : 0;
    for (size_t i = 1; i <= 3; i++) fraction_ms = fraction_ms * 10 + (i <= digits ? text[i] - '0' : 0);
    if (!read_zone(digits ? text + 1 + digits : text, &ahead_ms)) return false;
    int64_t total = (int64_t)seconds * 1000 + fraction_ms - ahead_ms;
    *ms = total < 0 ? 0 : (uint64_t)total;
    return true;
}

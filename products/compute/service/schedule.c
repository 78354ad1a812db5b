#include "products/compute/service/schedule.h"

#include <ctype.h>
#include <strings.h>
#include <time.h>

enum { NAME_LEN = 3, NUMBER_MAX = 1000, SUNDAY = 7, MONTHS = 12 };

struct field {
    unsigned first, last;
    const char *names; /* of the values from `first` on */
};

static bool take(struct dsdn_view *text, const char *word, size_t len)
{
    if (text->len < len || strncasecmp((const char *)text->bytes, word, len) != 0) return false;
    *text = (struct dsdn_view){text->bytes + len, text->len - len};
    return true;
}

static bool take_spaces(struct dsdn_view *text)
{
    size_t len = text->len;
    while (take(text, " ", 1) || take(text, "\t", 1)) continue;
    return text->len < len;
}

static bool take_number(struct dsdn_view *text, unsigned *number)
{
    size_t len = text->len;
    for (*number = 0; text->len && isdigit(*text->bytes) && *number < NUMBER_MAX; text->bytes++, text->len--)
        *number = 10 * *number + (unsigned)(*text->bytes - '0');
    return text->len < len;
}

static bool take_value(struct dsdn_view *text, struct field f, unsigned *value)
{
    *value = f.first;
    for (const char *name = f.names; *name; name += NAME_LEN, ++*value)
        if (take(text, name, NAME_LEN)) return true;
    return take_number(text, value) && *value >= f.first && *value <= f.last;
}

static bool take_range(struct dsdn_view *text, struct field f, uint64_t *bits)
{
    unsigned from = f.first, to = f.last, step = 1;
    bool is_range = take(text, "*", 1);
    if (!is_range && !take_value(text, f, &from)) return false;
    if (!is_range && (is_range = take(text, "-", 1)) && !take_value(text, f, &to)) return false;
    if (take(text, "/", 1)) {
        if (!take_number(text, &step) || !step || step > f.last) return false;
    } else if (!is_range) {
        to = from;
    }
    if (f.last == SUNDAY && from && !to) to = SUNDAY;
    for (unsigned value = from; value <= to; value += step) *bits |= UINT64_C(1) << value;
    return from <= to;
}

static bool take_field(struct dsdn_view *text, struct field f, uint64_t *bits)
{
    do {
        if (!take_range(text, f, bits)) return false;
    } while (take(text, ",", 1));
    return take_spaces(text);
}

static bool has_a_date(const struct service_schedule *s)
{
    static const unsigned lengths[MONTHS] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    for (unsigned month = 1; month <= MONTHS; month++)
        if (s->months >> month & 1 && s->days % (UINT64_C(2) << lengths[month - 1])) return true;
    return s->either_day;
}

static bool take_times(struct dsdn_view *text, struct service_schedule *s)
{
    if (!take_field(text, (struct field){0, 59, ""}, &s->minutes) ||
        !take_field(text, (struct field){0, 23, ""}, &s->hours))
        return false;
    s->either_day = text->len && *text->bytes != '*';
    if (!take_field(text, (struct field){1, 31, ""}, &s->days) ||
        !take_field(text, (struct field){1, MONTHS, "janfebmaraprmayjunjulaugsepoctnovdec"}, &s->months))
        return false;
    s->either_day &= text->len && *text->bytes != '*';
    if (!take_field(text, (struct field){0, SUNDAY, "sunmontuewedthufrisat"}, &s->weekdays)) return false;
    s->weekdays |= s->weekdays >> SUNDAY;
    return has_a_date(s);
}

bool service_schedule_parse(struct dsdn_view line, struct service_schedule *s)
{
    static const char *const words[][2] = {{"@hourly ", "0 * * * * "},
                                           {"@daily ", "0 0 * * * "},
                                           {"@weekly ", "0 0 * * 0 "},
                                           {"@monthly ", "0 0 1 * * "},
                                           {"@yearly ", "0 0 1 1 * "}};
    struct dsdn_view times = {NULL, 0};
    *s = (struct service_schedule){.minutes = 0};
    for (size_t i = 0; i < sizeof words / sizeof *words && !times.len; i++)
        if (take(&line, words[i][0], strlen(words[i][0])))
            times = (struct dsdn_view){(const uint8_t *)words[i][1], strlen(words[i][1])};
    if (!take_times(times.len ? &times : &line, s)) return false;
    take_spaces(&line);
    s->command = line;
    return line.len > 0;
}

bool service_schedule_is_due(const struct service_schedule *s, uint64_t minute)
{
    const time_t seconds = (time_t)(60 * minute);
    struct tm t;
    if (!gmtime_r(&seconds, &t)) return false;
    bool is_day = s->days >> t.tm_mday & 1, is_weekday = s->weekdays >> t.tm_wday & 1;
    return (s->minutes >> t.tm_min & s->hours >> t.tm_hour & s->months >> (t.tm_mon + 1) & 1) &&
           (s->either_day ? is_day || is_weekday : is_day && is_weekday);
}

#include "products/storage/buckets/attributes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { NS = 1000000000, SECONDS_DIGITS = 12, MODE_DIGITS = 7 };
static const char DIGITS[] = "0123456789";

static struct timespec negate(struct timespec t)
{
    return t.tv_nsec ? (struct timespec){-t.tv_sec - 1, NS - t.tv_nsec} : (struct timespec){-t.tv_sec, 0};
}

bool folder_time_parse(const char *text, struct timespec *time)
{
    if (!text) return false;
    const char *p = text + (*text == '-');
    size_t whole = strspn(p, DIGITS), fraction = p[whole] == '.' ? strspn(p + whole + 1, DIGITS) : 0;
    if (!whole || whole > SECONDS_DIGITS || p[whole + (fraction ? fraction + 1 : 0)]) return false;
    *time = (struct timespec){.tv_sec = (time_t)strtoll(p, NULL, 10)};
    for (size_t i = 0; i < 9; i++) time->tv_nsec = 10 * time->tv_nsec + (i < fraction ? p[whole + 1 + i] - '0' : 0);
    if (*text == '-') *time = negate(*time);
    return true;
}

void folder_time_format(struct timespec time, char out[FOLDER_VALUE_CAP])
{
    struct timespec t = time.tv_sec < 0 ? negate(time) : time;
    int len = snprintf(out, FOLDER_VALUE_CAP, "%s%lld.%09d", time.tv_sec < 0 ? "-" : "", (long long)t.tv_sec, (int)t.tv_nsec);
    if (!t.tv_nsec) out[len - 10] = 0;
}

bool folder_time_same(struct timespec a, struct timespec b)
{
    long low = a.tv_nsec < b.tv_nsec ? a.tv_nsec : b.tv_nsec, high = a.tv_nsec + b.tv_nsec - low;
    if (a.tv_sec != b.tv_sec) return false;
    for (long unit = 1; unit <= NS; unit *= 10)
        if (high - high % unit == low) return true;
    return false;
}

bool folder_mode_parse(const char *text, uint32_t *mode)
{
    if (!text || !*text || strlen(text) > MODE_DIGITS || text[strspn(text, DIGITS)]) return false;
    uint32_t bits = (uint32_t)strtoul(text, NULL, 10);
    if (bits > UINT16_MAX || !(S_ISREG(bits) || S_ISDIR(bits) || S_ISLNK(bits))) {
        if (strpbrk(text, "89")) return false;
        bits = (uint32_t)strtoul(text, NULL, 8);
    }
    *mode = (bits & 0777) | (S_ISLNK(bits) ? S_IFLNK : 0);
    return true;
}

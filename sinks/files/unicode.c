#include "sinks/files/unicode.h"

#include "log/hash.h"
#include "sinks/files/format.h"
#include "sinks/files/unicode_tables.h"

#include <stdlib.h>
#include <string.h>

enum {
    POINTS_MAX = 4 * DSDN_FILE_NAME_MAX, /* no code point decomposes into more than four */
    HANGUL_FIRST = 0xAC00,
    HANGUL_CNT = 11172,
    JAMO_LEADING = 0x1100,
    JAMO_VOWEL = 0x1161,
    JAMO_TRAILING = 0x11A7,
    VOWEL_CNT = 21,
    TRAILING_CNT = 28
};

struct normalized {
    uint32_t points[POINTS_MAX];
    size_t cnt;
};

static int compare_point(const void *key, const void *row)
{
    uint32_t point = *(const uint32_t *)key, first = *(const uint32_t *)row;
    return (point > first) - (point < first);
}

static int compare_range(const void *key, const void *row)
{
    const uint32_t point = *(const uint32_t *)key, *range = row;
    return (point > range[1]) - (point < range[0]);
}

static uint32_t combining_class(uint32_t point)
{
    const uint32_t *range = bsearch(&point, combining_classes, sizeof combining_classes / sizeof *combining_classes,
                                    sizeof *combining_classes, compare_range);
    return range ? range[2] : 0;
}

/* Keeps each run of combining marks sorted by class. */
static void append(struct normalized *n, uint32_t point)
{
    uint32_t class = combining_class(point);
    size_t at = n->cnt++;
    for (; class && at && combining_class(n->points[at - 1]) > class; at--) n->points[at] = n->points[at - 1];
    n->points[at] = point;
}

static void decompose(struct normalized *n, uint32_t point)
{
    uint32_t syllable = point - HANGUL_FIRST;
    const uint32_t *parts = bsearch(&point, decompositions, sizeof decompositions / sizeof *decompositions,
                                    sizeof *decompositions, compare_point);
    if (syllable < HANGUL_CNT) {
        append(n, JAMO_LEADING + syllable / (VOWEL_CNT * TRAILING_CNT));
        append(n, JAMO_VOWEL + syllable / TRAILING_CNT % VOWEL_CNT);
        if (syllable % TRAILING_CNT) append(n, JAMO_TRAILING + syllable % TRAILING_CNT);
    } else if (parts) {
        decompose(n, parts[1]);
        if (parts[2]) decompose(n, parts[2]);
    } else {
        append(n, point);
    }
}

bool dsdn_name_key(const char *name, uint8_t key[32])
{
    struct normalized n = {.cnt = 0};
    if (dsdn_file_name_check(name, strlen(name), NULL)) return false;
    for (const uint8_t *p = (const uint8_t *)name; *p;) { /* valid UTF-8, as was just checked */
        unsigned following = *p >= 0xF0 ? 3 : *p >= 0xE0 ? 2 : *p >= 0xC0 ? 1 : 0;
        uint32_t point = *p++ & (following ? 0x3Fu >> following : 0x7Fu);
        for (; following; following--) point = point << 6 | (*p++ & 0x3Fu);
        decompose(&n, point);
    }
    dsdn_sha256(n.points, n.cnt * sizeof *n.points, key);
    return true;
}

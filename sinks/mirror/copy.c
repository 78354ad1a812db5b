#include "sinks/mirror/copy.h"

#include <assert.h>

/* PostgreSQL writes numbers with the highest byte first. */
static uint8_t *store(uint8_t *out, uint64_t value, uint32_t width)
{
    for (uint32_t i = 0; i < width; i++) out[i] = (uint8_t)(value >> 8 * (width - 1 - i));
    return out + width;
}

static void put(struct dsdn_text *t, uint64_t value, uint32_t width)
{
    uint8_t bytes[8];
    store(bytes, value, width);
    dsdn_text_put(t, bytes, width);
}

void dsdn_copy_begin(struct dsdn_text *t)
{
    static const char head[19] = "PGCOPY\n\377\r\n\0"; /* no flags, no extension */
    dsdn_text_put(t, head, sizeof head);
}

void dsdn_copy_end(struct dsdn_text *t)
{
    put(t, UINT16_MAX, 2);
}

void dsdn_copy_row(struct dsdn_text *t, uint32_t fields)
{
    put(t, fields, 2);
}

void dsdn_copy_null(struct dsdn_text *t)
{
    put(t, UINT32_MAX, 4);
}

void dsdn_copy_bool(struct dsdn_text *t, bool value)
{
    put(t, 1, 4);
    put(t, value, 1);
}

void dsdn_copy_int(struct dsdn_text *t, uint64_t value, uint32_t width)
{
    uint8_t bytes[12];
    store(store(bytes, width, 4), value, width);
    dsdn_text_put(t, bytes, 4 + (size_t)width);
}

/* Digits of base 10,000, the highest first, and the power of the first one. */
void dsdn_copy_numeric(struct dsdn_text *t, uint64_t value)
{
    uint16_t digits[5];
    uint8_t bytes[22], *at = bytes;
    uint32_t cnt = 0;
    for (; value; value /= 10000) digits[cnt++] = (uint16_t)(value % 10000);
    at = store(at, 8 + 2 * cnt, 4);
    at = store(at, cnt, 2);
    at = store(at, cnt ? cnt - 1 : 0, 2);
    at = store(at, 0, 4); /* positive, nothing behind the point */
    while (cnt) at = store(at, digits[--cnt], 2);
    dsdn_text_put(t, bytes, (size_t)(at - bytes));
}

/* Zeros on both sides make whole digits of base 10,000, and the server strips those. */
void dsdn_copy_decimal(struct dsdn_text *t, const char *digits, size_t len)
{
    const char *point = memchr(digits, '.', len);
    const size_t whole = point ? (size_t)(point - digits) : len, scale = point ? len - whole - 1 : 0;
    const size_t before = (whole + 3) / 4, cnt = before + (scale + 3) / 4;
    char padded[48];
    assert(whole && whole + scale <= 40);
    memset(padded, '0', sizeof padded);
    memcpy(padded + 4 * before - whole, digits, whole);
    if (point) memcpy(padded + 4 * before, point + 1, scale);
    put(t, 8 + 2 * cnt, 4);
    put(t, cnt, 2);
    put(t, before - 1, 2);
    put(t, scale, 4); /* after the sign, which is 0 */
    for (const char *d = padded; d < padded + 4 * cnt; d += 4)
        put(t, (uint64_t)((d[0] - '0') * 1000 + (d[1] - '0') * 100 + (d[2] - '0') * 10 + d[3] - '0'), 2);
}

/* Microseconds since 2000. */
void dsdn_copy_time(struct dsdn_text *t, uint64_t ms)
{
    dsdn_copy_int(t, ms < UINT64_C(9000000000000000) ? (ms - UINT64_C(946684800000)) * 1000 : INT64_MAX, 8);
}

void dsdn_copy_jsonb(struct dsdn_text *t, const char *json, size_t len)
{
    put(t, 1 + len, 4);
    put(t, 1, 1); /* the version */
    dsdn_text_put(t, json, len);
}

void dsdn_copy_hex(struct dsdn_text *t, const uint8_t *bytes, size_t len)
{
    put(t, 2 * len, 4);
    for (size_t i = 0; i < len; i++) dsdn_text_format(t, "%02x", bytes[i]);
}

void dsdn_copy_bytes(struct dsdn_text *t, const void *bytes, size_t len)
{
    put(t, len, 4);
    if (len) dsdn_text_put(t, bytes, len);
}

void dsdn_copy_string(struct dsdn_text *t, const char *string)
{
    dsdn_copy_bytes(t, string, strlen(string));
}

size_t dsdn_copy_array(struct dsdn_text *t, uint32_t cnt, uint32_t element_type)
{
    size_t begin = t->len;
    put(t, 0, 4);        /* the length, once it is known */
    put(t, cnt != 0, 4); /* dimensions; an empty array has none */
    put(t, 0, 4);        /* no nulls */
    put(t, element_type, 4);
    if (cnt) {
        put(t, cnt, 4);
        put(t, 1, 4); /* counted from 1 */
    }
    return begin;
}

void dsdn_copy_array_end(struct dsdn_text *t, size_t begin)
{
    if (t->failed) return;
    uint32_t len = (uint32_t)(t->len - begin - 4);
    for (uint32_t i = 0; i < 4; i++) t->bytes[begin + i] = (char)(len >> 8 * (3 - i));
}

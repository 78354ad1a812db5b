#include "net/span.h"

/* The end of a string whose quote is at p; NULL: it has none. */
static const uint8_t *skip_string(const uint8_t *p, const uint8_t *end)
{
    for (const uint8_t *from = ++p; p < end;) {
        const uint8_t *quote = memchr(p, '"', (size_t)(end - p)), *back = quote;
        if (!quote) break;
        while (back > from && back[-1] == '\\') back--;
        if ((quote - back) % 2 == 0) return quote + 1;
        p = quote + 1;
    }
    return NULL;
}

/* The end of the value at p; NULL: there is none, or it does not end. */
static const uint8_t *skip(const uint8_t *p, const uint8_t *end)
{
    const uint8_t *start = p;
    if (p == end) return NULL;
    if (*p == '"') return skip_string(p, end);
    if (*p != '{' && *p != '[') {
        while (p < end && !dsdn_span_is_blank(*p) && *p != ',' && *p != ']' && *p != '}' && *p != '"') p++;
        return p > start ? p : NULL;
    }
    for (size_t depth = 0; p && p < end;) {
        if (*p == '"') {
            p = skip_string(p, end);
            continue;
        }
        if (*p == '{' || *p == '[') depth++;
        if ((*p == '}' || *p == ']') && --depth == 0) return p + 1;
        p++;
    }
    return NULL;
}

struct dsdn_view dsdn_span_of(const void *text, size_t len)
{
    if (!len) return (struct dsdn_view){NULL, 0};
    const uint8_t *end = (const uint8_t *)text + len, *from = dsdn_span_skip_blanks(text, end);
    const uint8_t *to = skip(from, end);
    return (struct dsdn_view){from, to && dsdn_span_skip_blanks(to, end) == end ? (size_t)(to - from) : 0};
}

char dsdn_span_kind(struct dsdn_view value)
{
    if (!value.len) return 0;
    const char c = (char)value.bytes[0];
    return (char)(c == '-' || (c >= '0' && c <= '9') ? '0' : c);
}

void dsdn_span_walk_start(struct dsdn_span_walk *walk, struct dsdn_view value)
{
    const char kind = dsdn_span_kind(value);
    *walk = (struct dsdn_span_walk){.at = NULL, .end = NULL, .object = kind == '{'};
    if (kind != '{' && kind != '[') return;
    walk->at = value.bytes + 1;
    walk->end = value.bytes + value.len;
}

bool dsdn_span_walk_next(struct dsdn_span_walk *walk, struct dsdn_view *name, struct dsdn_view *value)
{
    const uint8_t *end = walk->end, *from = dsdn_span_skip_blanks(walk->at, end), *p;
    struct dsdn_view key = {NULL, 0};
    if (walk->object) {
        if (from == end || *from != '"' || !(p = skip_string(from, end))) return false;
        key = (struct dsdn_view){from + 1, (size_t)(p - from) - 2};
        p = dsdn_span_skip_blanks(p, end);
        if (p == end || *p != ':') return false;
        from = dsdn_span_skip_blanks(p + 1, end);
    }
    if (!(p = skip(from, end))) return false;
    *name = key;
    *value = (struct dsdn_view){from, (size_t)(p - from)};
    p = dsdn_span_skip_blanks(p, end);
    walk->at = p < end && *p == ',' ? p + 1 : p;
    return true;
}

struct dsdn_view dsdn_span_find(struct dsdn_view object, struct dsdn_view name)
{
    struct dsdn_span_walk walk;
    struct dsdn_view key, value;
    dsdn_span_walk_start(&walk, object);
    while (walk.object && dsdn_span_walk_next(&walk, &key, &value))
        if (key.len == name.len && memcmp(key.bytes, name.bytes, key.len) == 0) return value;
    return (struct dsdn_view){NULL, 0};
}

#include "net/envelope/members.h"

#include <string.h>

#define BLANKS " \t\r\n"

static const char *skip(const char *at, const char *end, const char *characters)
{
    while (at < end && *at && strchr(characters, *at)) at++;
    return at;
}

/* Empty if the value does not end before `end`. */
static struct json_span value_at(const char *start, const char *end)
{
    size_t depth = 0;
    bool quoted = false, escaped = false;
    const char *at = start;
    if (at < end && *at != '{' && *at != '[' && *at != '"') {
        while (at < end && !strchr(",:{}[]\"" BLANKS, *at)) at++;
        return (struct json_span){start, (size_t)(at - start)};
    }
    for (; at < end; at++) {
        if (*at == '"' && !escaped) quoted = !quoted;
        escaped = quoted && !escaped && *at == '\\';
        if (quoted) continue;
        depth += *at == '{' || *at == '[';
        depth -= *at == '}' || *at == ']';
        if (!depth) return (struct json_span){start, (size_t)(at + 1 - start)};
    }
    return (struct json_span){start, 0};
}

struct json_span json_span_of(const char *text, size_t len)
{
    if (!len) return (struct json_span){text, 0};
    const char *end = text + len;
    struct json_span value = value_at(skip(text, end, BLANKS), end);
    if (skip(value.at + value.len, end, BLANKS) != end) value.len = 0;
    return value;
}

bool json_span_next(struct json_span container, struct json_member *m)
{
    if (!json_span_is(container, '{') && !json_span_is(container, '[')) return false;
    const char *end = container.at + container.len - 1;
    const char *at = skip(m->value.at ? m->value.at + m->value.len : container.at + 1, end, "," BLANKS);
    if (json_span_is(container, '{')) {
        m->key = value_at(at, end);
        if (!json_span_is(m->key, '"')) return false;
        at = skip(at + m->key.len, end, ":" BLANKS);
    }
    m->value = value_at(at, end);
    return m->value.len != 0;
}

struct json_span json_span_find(struct json_span object, struct json_span key)
{
    for (struct json_member m = {0}; json_span_is(object, '{') && json_span_next(object, &m);)
        if (m.key.len == key.len && memcmp(m.key.at, key.at, key.len) == 0) return m.value;
    return (struct json_span){NULL, 0};
}

#include "views/words/story.h"

#include "views/names.h"

#include <stdlib.h>

void story_time(struct dsdn_text *t, const struct dsdn_catalogue *catalogue, uint64_t time_ms)
{
    char text[48];
    event_batch_time(catalogue, time_ms, text, sizeof text);
    dsdn_text_format(t, "%s", text);
}

void story_event(struct dsdn_text *t, const struct shown *e)
{
    char hex[65] = "the sequencer";
    if (!dsdn_zero32(e->seen.author)) dsdn_hex_encode(e->seen.author, 32, hex);
    story_time(t, e->catalogue, e->seen.time_ms);
    dsdn_text_format(t, "  %llu.%u.%u  %s by %s", (unsigned long long)e->seen.seq, e->bundle, e->index,
                     e->desc->name, hex);
}

/* Values that say nothing about a new row. */
static bool nothing(const struct member *m)
{
    static const char *const values[] = {"0", "\"0\"", "\"\"", "null", "[]"};
    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        if (strlen(values[i]) == m->value_len && memcmp(values[i], m->value, m->value_len) == 0) return true;
    for (size_t i = 1; i + 1 < m->value_len; i++)
        if (m->value[i] != '0') return false;
    return m->value_len > 2 && *m->value == '"'; /* a hash that is not set */
}

void story_value(struct dsdn_text *t, const struct member *m)
{
    struct dsdn_view name;
    size_t quotes = m->value_len >= 2 && *m->value == '"';
    bool time = m->column && m->column->kind == DSDN_COLUMN_time;
    uint64_t number = time ? strtoull(m->value + quotes, NULL, 10) : 0;
    if (member_name(m, &name))
        dsdn_text_put(t, name.bytes, name.len);
    else if (time && number == UINT64_MAX)
        dsdn_text_format(t, "without end");
    else if (number)
        story_time(t, NULL, number);
    else if (m->value_len == 2 && quotes)
        dsdn_text_format(t, "nothing");
    else
        dsdn_text_put(t, m->value + quotes, m->value_len - 2 * quotes);
}

static bool find(const char *json, size_t len, const struct member *like, const struct described *d,
                 struct member *m)
{
    const char *at = json ? member_first(json) : NULL;
    while (json && member_next(&at, json + len, d, m))
        if (m->name_len == like->name_len && memcmp(m->name, like->name, m->name_len) == 0) return true;
    return false;
}

void story_row(struct dsdn_text *t, const char *before, size_t before_len, const char *now, size_t len,
               const struct dsdn_column *columns)
{
    struct described d = {.columns = columns};
    struct member m, was;
    for (const char *at = member_first(now); member_next(&at, now + len, &d, &m);) {
        bool had = find(before, before_len, &m, &d, &was);
        if (had ? was.value_len == m.value_len && memcmp(was.value, m.value, m.value_len) == 0 : nothing(&m))
            continue;
        dsdn_text_format(t, "    %-18.*s ", (int)m.name_len, m.name);
        story_value(t, &m);
        if (had && !nothing(&was)) {
            dsdn_text_format(t, "  (was ");
            story_value(t, &was);
            dsdn_text_format(t, ")");
        }
        dsdn_text_put(t, "\n", 1);
    }
}

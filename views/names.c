#include "views/names.h"

#include <stdio.h>

/* ---- members --------------------------------------------------------------------------------- */

const char *member_first(const char *json)
{
    return json + 1;
}

static const char *string_end(const char *p, const char *end)
{
    const char *quote = p + 1 < end ? memchr(p + 1, '"', (size_t)(end - p - 1)) : NULL;
    if (quote && quote[-1] != '\\') return quote + 1;
    for (p++; p < end && *p != '"'; p++) p += *p == '\\';
    return p + 1;
}

static const char *value_end(const char *p, const char *end)
{
    unsigned depth = 0;
    while (p < end) {
        if (*p == '"') {
            p = string_end(p, end);
            continue;
        }
        if (!depth && (*p == ',' || *p == '}')) break;
        depth += *p == '{' || *p == '[';
        depth -= *p == '}' || *p == ']';
        p++;
    }
    return p;
}

static void describe(struct member *m, const struct described *d)
{
    for (const struct dsdn_column *c = d->columns; c && c->name; c++)
        if (strlen(c->name) == m->name_len && memcmp(c->name, m->name, m->name_len) == 0) {
            m->column = c;
            m->doc = c->doc;
            return;
        }
    for (const struct dsdn_field *f = d->fields; f && f->name; f++)
        if (strlen(f->name) == m->name_len && memcmp(f->name, m->name, m->name_len) == 0) {
            m->doc = f->doc;
            return;
        }
}

bool member_next(const char **at, const char *end, const struct described *d, struct member *m)
{
    const char *p = *at;
    if (p < end && *p == ',') p++;
    if (p >= end || *p != '"') return false;
    const char *name_end = string_end(p, end);
    *m = (struct member){.name = p + 1, .name_len = (size_t)(name_end - p) - 2, .value = name_end + 1};
    *at = value_end(m->value, end);
    m->value_len = (size_t)(*at - m->value);
    describe(m, d);
    return true;
}

bool member_name(const struct member *m, struct dsdn_view *name)
{
    uint64_t number = 0;
    if (!m->doc || !m->value_len || m->value_len > 10) return false;
    for (size_t i = 0; i < m->value_len; i++) {
        if (m->value[i] < '0' || m->value[i] > '9') return false;
        number = number * 10 + (uint64_t)(m->value[i] - '0');
    }
    return dsdn_choice_name(m->doc, number, name);
}

/* ---- texts ----------------------------------------------------------------------------------- */

/* In a row the member stands beside the columns.  No column can have a name with "@". */
static const char *names_key(const struct described *d)
{
    for (const struct dsdn_column *c = d->columns; c && c->name; c++)
        if (strcmp(c->name, "names") == 0) return "@names";
    return "names";
}

void names_member(struct dsdn_text *t, size_t begin, size_t end, const struct described *d)
{
    static const struct described undescribed;
    bool any = false;
    struct member m;
    struct dsdn_view name;
    if (t->failed || end <= begin || t->bytes[begin] != '{') return;
    /* Writing may move the text: places in it are kept as offsets. */
    for (size_t at = begin + 1; !t->failed;) {
        const char *p = t->bytes + at;
        if (!member_next(&p, t->bytes + end, &undescribed, &m)) break;
        at = (size_t)(p - t->bytes);
        if (*m.value < '0' || *m.value > '9') continue; /* only numbers have names, and the search is slow */
        describe(&m, d);
        if (!member_name(&m, &name)) continue;
        char key[64];
        *(char *)mempcpy(key, m.name, m.name_len < 63 ? m.name_len : 63) = 0;
        if (!any) {
            dsdn_text_key(t, names_key(d));
            dsdn_text_open(t, '{');
        }
        any = true;
        dsdn_text_key(t, key);
        dsdn_text_bytes(t, name.bytes, name.len);
    }
    if (any) dsdn_text_close(t, '}');
}

void names_row(struct dsdn_text *t, size_t begin, const struct dsdn_column *columns)
{
    struct described d = {.columns = columns};
    if (t->failed || t->len <= begin) return;
    while (t->bytes[begin] != '{') begin++; /* a comma may stand before it */
    size_t end = --t->len;
    t->depth++;
    names_member(t, begin, end, &d);
    dsdn_text_close(t, '}');
}

void names_people(struct dsdn_text *out, const char *json, size_t len, const struct described *d)
{
    struct member m;
    struct dsdn_view name;
    const char *from = json, *end = json + len;
    for (const char *at = member_first(json); member_next(&at, end, d, &m);) {
        if (!member_name(&m, &name)) continue;
        dsdn_text_put(out, from, (size_t)(m.value - from));
        dsdn_text_put(out, "\"", 1);
        dsdn_text_put(out, name.bytes, name.len);
        dsdn_text_put(out, "\"", 1);
        from = at;
    }
    dsdn_text_put(out, from, (size_t)(end - from));
}

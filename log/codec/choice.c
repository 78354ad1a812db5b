#include "log/choice_text.h"

#include <stdio.h>
#include <strings.h>

static bool digit(char c)
{
    return c >= '0' && c <= '9';
}

/* An item of a list is a number, a blank and a name, which ends before ", " and the next number, at a
 * semicolon or with the text.  Steps over one; false: there is none. */
static bool next_item(const char **at, uint64_t *number, struct dsdn_view *name)
{
    const char *p = *at;
    if (!digit(*p)) return false;
    for (*number = 0; digit(*p); p++) *number = *number * 10 + (uint64_t)(*p - '0');
    if (p[0] != ' ' || p[1] == '=') return false;
    size_t len = 0;
    for (p++; p[len] && p[len] != ';' && !(p[len] == ',' && p[len + 1] == ' ' && digit(p[len + 2]));) len++;
    *name = (struct dsdn_view){(const uint8_t *)p, len};
    *at = p + len + (p[len] == ',' ? 2 : 0);
    return true;
}

/* The first item of a list; NULL when there is no list: one item alone is a sentence that begins with a
 * number. */
static const char *list_of(const char *doc)
{
    uint64_t number;
    struct dsdn_view name;
    const char *colon = doc ? strstr(doc, ": ") : NULL;
    if (!doc) return NULL;
    if (!digit(*doc) && colon) doc = colon + 2; /* "why: 0 registered, 1 stake" */
    const char *second = doc;
    return next_item(&second, &number, &name) && next_item(&second, &number, &name) ? doc : NULL;
}

/* "0 at first, 1 more with each gift" has the form of a list, but says how a number changes. */
static bool describes_a_count(const char *list)
{
    static const char *const phrases[] = {"at first", "at the start", "initially", "to begin", "more with", "more for",
                                          "more per", "more after",   "for each",  "for every", "per ",     "or more"};
    uint64_t number;
    for (struct dsdn_view name; next_item(&list, &number, &name);)
        for (size_t i = 0; i < sizeof phrases / sizeof *phrases; i++)
            if (!strncmp((const char *)name.bytes, phrases[i], strlen(phrases[i]))) return true;
    return false;
}

/* Steps over the next DSDN_VALUE. */
static bool next_declared(const char **at, uint64_t *number, struct dsdn_view *name)
{
    for (const char *p = *at; (p = strchr(p, '['));) {
        if (!digit(*++p)) continue;
        for (*number = 0; digit(*p); p++) *number = *number * 10 + (uint64_t)(*p - '0');
        if (*p != '=') continue;
        const char *start = ++p;
        while (*p && *p != '[' && *p != ']') p++;
        if (*p != ']' || p == start) continue;
        *name = (struct dsdn_view){(const uint8_t *)start, (size_t)(p - start)};
        *at = p;
        return true;
    }
    return false;
}

struct dsdn_choices dsdn_choices_of(const char *doc)
{
    uint64_t number;
    struct dsdn_view name;
    const char *at = doc;
    bool declared = doc && next_declared(&at, &number, &name);
    return (struct dsdn_choices){declared ? doc : list_of(doc), declared};
}

bool dsdn_choices_next(struct dsdn_choices *all, uint64_t *number, struct dsdn_view *name)
{
    return all->at && (all->declared ? next_declared : next_item)(&all->at, number, name);
}

bool dsdn_choice_name(const char *doc, uint64_t number, struct dsdn_view *name)
{
    struct dsdn_choices all = dsdn_choices_of(doc);
    if (!all.at || (!all.declared && describes_a_count(all.at))) return false;
    for (uint64_t is; dsdn_choices_next(&all, &is, name);)
        if (is == number) return true;
    return false;
}

bool dsdn_choice_number(const char *doc, const char *name, size_t len, uint64_t *number)
{
    struct dsdn_choices all = dsdn_choices_of(doc);
    for (struct dsdn_view is; dsdn_choices_next(&all, number, &is);)
        if (is.len == len && strncasecmp((const char *)is.bytes, name, len) == 0) return true;
    return false;
}

bool dsdn_choice_list(const char *doc, char out[DSDN_CHOICE_LIST_MAX])
{
    struct dsdn_choices all = dsdn_choices_of(doc);
    struct dsdn_view name;
    size_t len = 0;
    *out = 0;
    if (!all.at || (!all.declared && describes_a_count(all.at))) return false;
    for (uint64_t number; dsdn_choices_next(&all, &number, &name);) {
        const char *comma = len ? ", " : "";
        if (len + name.len + sizeof ", \"\", ..." > DSDN_CHOICE_LIST_MAX) {
            snprintf(out + len, DSDN_CHOICE_LIST_MAX - len, "%s...", comma);
            break;
        }
        len += (size_t)snprintf(out + len, DSDN_CHOICE_LIST_MAX - len, "%s\"%.*s\"", comma, (int)name.len, (const char *)name.bytes);
    }
    return true;
}

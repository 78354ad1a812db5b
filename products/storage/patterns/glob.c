#include "products/storage/patterns/glob.h"

#include "sinks/unicode/unicode.h"

#include <fnmatch.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#define SPECIAL "*?[]\\"

struct component {
    const char *text;
    size_t len;
    size_t head_len, tail_len; /* of the plain text at its ends, which rules out most names without fnmatch */
    bool any_depth;
};

struct glob {
    bool anchored, only_folders, ignores_case;
    size_t cnt;
    struct component components[]; /* followed by their texts */
};

/* ---- names ---- */

static bool is_ascii(const char *text)
{
    while (*text && (unsigned char)*text < 0x80) text++;
    return !*text;
}

static char *without_case(const char *text)
{
    char *folded = is_ascii(text) ? NULL : dsdn_name_form(text, DSDN_NAME_FOLDED);
    if (!folded) folded = strdup(text);
    for (char *c = folded; c && *c; c++)
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c - 'A' + 'a');
    return folded;
}

bool glob_name_init(struct glob_name *name, const char *text, size_t len)
{
    *name = (struct glob_name){.text = strndup(text, len), .len = len};
    if (!name->text || !(name->folded = without_case(name->text))) {
        free(name->text);
        return false;
    }
    name->folded_len = strlen(name->folded);
    if (!is_ascii(name->text)) name->composed = dsdn_name_form(name->text, DSDN_NAME_NFC);
    return true;
}

void glob_name_free(struct glob_name *name)
{
    free(name->text);
    free(name->composed);
    free(name->folded);
}

/* ---- compiling ---- */

/* Within a class: [:name:], an escaped character or a byte. */
static size_t member_len(const char *text)
{
    if (text[0] == '\\' && text[1]) return 2;
    if (text[0] != '[' || text[1] != ':') return 1;
    size_t len = 2 + strspn(text + 2, "abcdefghijklmnopqrstuvwxyz");
    return text[len] == ':' && text[len + 1] == ']' ? len + 2 : 1;
}

size_t glob_token_len(const char *text)
{
    if (text[0] != '[' || !strchr(text, ']')) return text[0] == '\\' && text[1] ? 2 : 1;
    size_t len = text[1] == '!' || text[1] == '^' ? 2 : 1;
    if (text[len] == ']') len++;
    while (text[len] && text[len] != ']') len += member_len(text + len);
    return text[len] ? len + 1 : 1;
}

static void add_component(struct glob *g, const char *text)
{
    struct component c = {.text = text, .len = strlen(text), .head_len = strcspn(text, SPECIAL)};
    while (c.tail_len < c.len && !strchr(SPECIAL, text[c.len - c.tail_len - 1])) c.tail_len++;
    c.any_depth = c.len >= 2 && strspn(text, "*") == c.len;
    g->components[g->cnt++] = c;
}

static void split(struct glob *g, char *text)
{
    char *start = text;
    for (char *at = text; *at;) {
        size_t len = glob_token_len(at);
        if (at[len - 1] == '/') {
            *at = 0;
            add_component(g, start);
            start = at + len;
        }
        at += len;
    }
    add_component(g, start);
    /* At the end, ** stands for at least one component. */
    if (g->components[g->cnt - 1].any_depth) add_component(g, "*");
}

static struct glob *compile(const char *text)
{
    size_t len = strlen(text), cap = 2;
    for (const char *c = text; *c; c++) cap += *c == '/';
    struct glob *g = calloc(1, sizeof *g + cap * sizeof *g->components + len + 1);
    if (!g) return NULL;
    char *copy = memcpy(g->components + cap, text, len + 1);
    g->only_folders = len && copy[len - 1] == '/';
    if (g->only_folders) copy[len - 1] = 0;
    g->anchored = strchr(copy, '/') != NULL;
    split(g, copy + (*copy == '/'));
    return g;
}

struct glob *glob_new(const char *text, bool ignores_case)
{
    if (!ignores_case) return compile(text);
    char *folded = without_case(text);
    struct glob *g = folded ? compile(folded) : NULL;
    if (g) g->ignores_case = true;
    free(folded);
    return g;
}

/* ---- matching ---- */

/* Loading a locale reads files, so it is kept.  NULL: the system has none. */
static locale_t utf8_locale(void)
{
    static _Atomic(locale_t) kept;
    if (!kept) kept = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
    return kept;
}

static bool matches_in(locale_t locale, const char *pattern, const char *name)
{
    locale_t before = uselocale(locale);
    bool matches = fnmatch(pattern, name, 0) == 0;
    uselocale(before);
    return matches;
}

static bool matches_wildcards(const struct component *c, const char *name)
{
    locale_t bytes = newlocale(LC_ALL_MASK, "C", NULL);
    bool matches = matches_in(bytes, c->text, name);
    if (bytes) freelocale(bytes);
    return matches || (strpbrk(c->text, "?[") && !is_ascii(name) && matches_in(utf8_locale(), c->text, name));
}

/* Most names differ at once, which a call of memcmp would take longer to find. */
static bool same_bytes(const char *a, const char *b, size_t len)
{
    while (len && a[len - 1] == b[len - 1]) len--;
    return !len;
}

static inline bool matches_text(const struct component *c, const char *name, size_t len)
{
    size_t plain_len = c->head_len + c->tail_len;
    if (c->head_len == c->len) return len == c->len && same_bytes(name, c->text, len);
    if (len < plain_len || !same_bytes(name, c->text, c->head_len) ||
        !same_bytes(name + len - c->tail_len, c->text + c->len - c->tail_len, c->tail_len))
        return false;
    bool has_only_a_star = plain_len + 1 == c->len && c->text[c->head_len] == '*';
    return has_only_a_star || matches_wildcards(c, name);
}

static bool matches_name(const struct glob *g, const struct component *c, const struct glob_name *name)
{
    if (g->ignores_case) return matches_text(c, name->folded, name->folded_len);
    return matches_text(c, name->text, name->len) ||
           (name->composed && matches_text(c, name->composed, strlen(name->composed)));
}

/* After a mismatch only the latest ** takes one more name, because it can absorb whatever an earlier one
 * could. */
static bool matches_from_top(const struct glob *g, struct glob_path path)
{
    size_t component = 0, name = 0, retry_component = 0, retry_name = 0;
    while (name < path.cnt) {
        if (component < g->cnt && g->components[component].any_depth) {
            retry_component = ++component;
            retry_name = name;
        } else if (component < g->cnt && matches_name(g, &g->components[component], &path.names[name])) {
            component++;
            name++;
        } else if (retry_component) {
            component = retry_component;
            name = ++retry_name;
        } else {
            return false;
        }
    }
    return component == g->cnt;
}

bool glob_matches(const struct glob *g, struct glob_path path)
{
    if (g->only_folders && !path.is_folder) return false;
    return matches_name(g, &g->components[g->cnt - 1], &path.names[path.cnt - 1]) &&
           (!g->anchored || matches_from_top(g, path));
}

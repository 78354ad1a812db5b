/* pattern.c: a text passes through these steps, and each hands one or more texts to the next:
 *
 *     comment -> list and quotes -> braces -> backslashes -> paths -> brackets -> stars -> Unicode forms */
#include "products/storage/patterns/pattern.h"

#include "log/array.h"
#include "log/typed.h"
#include "sinks/unicode/unicode.h"
#include "products/storage/patterns/paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EXPANSION_DEPTH_MAX = 16 };

struct parser {
    struct pattern *pattern;
    const struct pattern_context *context;
    size_t expansions, depth;
    int rc;
};

typedef void step_fn(struct parser *p, const char *text);

bool pattern_add(struct pattern *pattern, const char *glob, enum pattern_reading reading)
{
    for (size_t i = 0; i < pattern->cnt; i++)
        if ((pattern->globs[i].reading == PATTERN_NEAR) == (reading == PATTERN_NEAR) &&
            strcmp(pattern->globs[i].text, glob) == 0)
            return true;
    if (!ARRAY_ROOM(pattern->globs, pattern->cnt, pattern->cap)) return false;
    struct pattern_glob *added = &pattern->globs[pattern->cnt++];
    size_t len = strpbrk(glob, "*?") ? 0 : strlen(glob);
    if (len && glob[len - 1] == '/') len--;
    *added = (struct pattern_glob){glob_new(glob, reading == PATTERN_NEAR), strdup(glob), reading, len};
    return added->glob && added->text;
}

static void add_unicode_forms(struct parser *p, const char *text, enum pattern_reading reading)
{
    if (!p->rc && p->pattern->cnt >= PATTERN_GLOBS_MAX) p->rc = DSDN_E_TOO_LARGE;
    if (p->rc) return;
    char *composed = dsdn_name_form(text, DSDN_NAME_NFC);
    if (!pattern_add(p->pattern, text, reading) || (composed && !pattern_add(p->pattern, composed, reading)))
        p->rc = DSDN_E_NO_MEMORY;
    free(composed);
}

static bool exists_at_top(const struct parser *p, const char *name)
{
    for (size_t i = 0; i < p->context->top_cnt; i++)
        if (*p->context->tops[i] == '/' && pattern_path_exists(p->context->tops[i], name)) return true;
    return false;
}

/* Hands on the text with `with` in place of the part from `start` to `end`. */
static void expand(struct parser *p, const char *text, const char *start, const char *end,
                   struct dsdn_line with, step_fn *next)
{
    char *expanded;
    if (!p->rc && (++p->expansions > PATTERN_GLOBS_MAX || p->depth == EXPANSION_DEPTH_MAX))
        p->rc = DSDN_E_TOO_LARGE;
    if (p->rc) return;
    if (asprintf(&expanded, "%.*s%.*s%s", (int)(start - text), text, (int)with.len, with.at, end) < 0) {
        p->rc = DSDN_E_NO_MEMORY;
        return;
    }
    p->depth++;
    next(p, expanded);
    p->depth--;
    free(expanded);
}

/* ---- stars and brackets ---- */

static bool has_inner_slash(const char *text)
{
    const char *slash = strchr(text, '/');
    return slash && slash[1];
}

/* In a path, two stars beside other characters cross folders, as in rsync. */
static void read_stars(struct parser *p, const char *text)
{
    static const char across[] = "*/**/*";
    bool may_cross = has_inner_slash(text) && !p->context->is_exception;
    for (const char *at = text; may_cross && *at;) {
        const char *end = at + strspn(at, "*");
        if (end - at >= 2 && ((at > text && at[-1] != '/') || (*end && *end != '/'))) {
            expand(p, text, at, end, (struct dsdn_line){"*", 1}, read_stars);
            expand(p, text, at, end, (struct dsdn_line){across, sizeof across - 1}, read_stars);
            return;
        }
        at = end > at ? end : at + glob_token_len(at);
    }
    add_unicode_forms(p, text, PATTERN_REWRITTEN);
}

/* Brackets are also part of names, such as [id].js. */
static void read_brackets(struct parser *p, const char *text)
{
    char escaped[2 * PATH_MAX], *to = escaped;
    if (p->rc || !text[strspn(text, "/")]) return;
    p->pattern->names_a_file |= exists_at_top(p, text);
    read_stars(p, text);
    if (!p->rc && !pattern_add_near(p->pattern, text, p->context->in_file)) p->rc = DSDN_E_NO_MEMORY;
    if (!strchr(text, '[') || strchr(text, '\\')) return;
    for (; *text; *to++ = *text++)
        if (*text == '[') *to++ = '\\';
    *to = 0;
    read_stars(p, escaped);
}

/* ---- paths ---- */

/* Whether the path exists as written from the top, up to the component with its first wildcard. */
static bool leads_from_top(const struct parser *p, const char *text)
{
    char plain[PATH_MAX];
    size_t len = strcspn(text, "*?[");
    while (text[len] && len && text[len] != '/') len--;
    return len && !strstr(text, "../") &&
           dsdn_line_copy((struct dsdn_line){text, len}, plain, sizeof plain) && exists_at_top(p, plain);
}

static void add_near(struct parser *p, const char *glob)
{
    if (!p->rc && !pattern_add(p->pattern, glob, PATTERN_NEAR)) p->rc = DSDN_E_NO_MEMORY;
}

/* A site generator copies public/ or static/ into its output folder.  Any other path may have been meant from
 * there. */
static void read_in_output_folders(struct parser *p, const char *path)
{
    static const char *const outputs[] = {"dist", "build", "out", "public", "_site", ".output/public"};
    const char *asset = pattern_path_after_top(path, "public/");
    if (!asset) asset = pattern_path_after_top(path, "static/");
    if (!has_inner_slash(path) || (asset ? !asset[strspn(asset, "/*")] : p->pattern->names_a_file)) return;
    for (size_t i = 0; i < sizeof outputs / sizeof *outputs; i++) {
        char copy[PATH_MAX];
        const char *rest = asset ? asset : path;
        if (!exists_at_top(p, outputs[i]) ||
            snprintf(copy, sizeof copy, "%s/%s", outputs[i], rest + (*rest == '/')) >= PATH_MAX)
            continue;
        (asset ? read_brackets : add_near)(p, copy);
    }
}

/* A path that passes through a folder with the top's name was probably written for another checkout or
 * machine. */
static void read_foreign_path(struct parser *p, const char *path, const char *top)
{
    for (const char *at = path; *top == '/' && *at && (at = strchr(at + 1, '/'));) {
        const char *rest = pattern_path_after_top(at, top);
        if (rest) add_near(p, rest);
    }
}

/* The path began with the name of the top folder.  That may be chance, as with "data/" and a star in a
 * folder called data, so it never excludes everything. */
static void read_below_top(struct parser *p, const char *rest)
{
    if (!rest[1 + strspn(rest + 1, "*")] || strcmp(rest, "/**/*") == 0) return;
    read_brackets(p, rest);
}

static void read_path(struct parser *p, const char *text)
{
    const struct pattern_context *c = p->context;
    char clean[PATH_MAX], absolute[PATH_MAX];
    (void)snprintf(clean, sizeof clean, "%s", text);
    pattern_path_clean(clean);
    read_brackets(p, clean);
    if (c->in_file) read_in_output_folders(p, clean);
    if (!has_inner_slash(text) || (!c->cautious && leads_from_top(p, clean))) return;
    bool resolved = pattern_path_resolve(c->in_file ? c->tops[0] : ".", text, absolute);
    for (size_t i = 0; i < c->top_cnt; i++) {
        size_t len = strlen(c->tops[i]);
        const char *rest = pattern_path_after_top(clean, c->tops[i]);
        if (resolved && strncmp(absolute, c->tops[i], len) == 0) read_below_top(p, absolute + len - 1);
        if (rest && !leads_from_top(p, clean)) (c->is_nested ? add_near : read_below_top)(p, rest);
        read_foreign_path(p, clean, c->tops[i]);
    }
}

/* A backslash is also the separator of Windows, unless it evidently escapes the next character. */
static void read_backslashes(struct parser *p, const char *text)
{
    char path[PATH_MAX];
    read_path(p, text);
    if (!strchr(text, '\\') || (text[0] == '\\' && strchr("*?[\\", text[1])) || exists_at_top(p, text))
        return;
    (void)snprintf(path, sizeof path, "%s", text);
    for (char *c = path; *c; c++)
        if (*c == '\\' && c[1] != ' ') *c = '/';
    read_path(p, path);
}

/* ---- braces and lists ---- */

/* The first of the characters `stops` outside braces and classes, or the end of the text. */
static const char *find_outside_braces(const char *at, const char *stops)
{
    for (size_t depth = 0; *at && (depth || !strchr(stops, *at)); at += glob_token_len(at)) {
        if (*at == '{') depth++;
        if (*at == '}' && depth) depth--;
    }
    return at;
}

static struct dsdn_line unquoted(const char *start, const char *end)
{
    struct dsdn_line item = {start, (size_t)(end - start)};
    dsdn_typed_value(&item.at, &item.len);
    return item;
}

static void read_braces(struct parser *p, const char *text)
{
    const char *open = find_outside_braces(text, "{"),
               *close = *open ? find_outside_braces(open + 1, "}") : open;
    bool is_list = *close && *find_outside_braces(open + 1, ",}") == ',';
    if (!is_list) read_backslashes(p, text);
    for (const char *at = open, *end; is_list && at < close; at = end) {
        end = find_outside_braces(at + 1, ",}");
        expand(p, text, open, close + 1, unquoted(at + 1, end), read_braces);
    }
}

static void read_item(struct parser *p, struct dsdn_line item)
{
    char text[PATTERN_LEN_MAX + 1];
    if (!p->rc && dsdn_line_copy(item, text, sizeof text)) read_braces(p, text);
}

static void read_list(struct parser *p, const char *text)
{
    const char *end = text + strlen(text);
    struct dsdn_line whole = unquoted(text, end);
    /* The quotation marks of "a,b" enclose the list, and those of "a","b" its items. */
    bool has_quoted_items = memchr(whole.at, '"', whole.len) || memchr(whole.at, '\'', whole.len);
    read_item(p, whole);
    if (p->pattern->names_a_file) return;
    if (!has_quoted_items) {
        text = whole.at;
        end = whole.at + whole.len;
    }
    if (find_outside_braces(text, ",\n") >= end) return;
    for (const char *stop; text < end; text = stop + 1) {
        stop = find_outside_braces(text, ",\n");
        read_item(p, unquoted(text, stop < end ? stop : end));
    }
}

/* ---- the whole text ---- */

static void add_exact(struct parser *p, struct dsdn_line line)
{
    char text[PATTERN_LEN_MAX + 1];
    if (dsdn_line_copy(line, text, sizeof text))
        add_unicode_forms(p, text + (strncmp(text, "./", 2) == 0), PATTERN_EXACT);
}

/* Removes a comment, and the "- " of rsync's rules and YAML's lists.  The # of "take #2.wav" begins no
 * comment. */
static struct dsdn_line without_decoration(struct dsdn_line line)
{
    struct dsdn_line content = dsdn_line_content(line);
    struct dsdn_line comment =
        dsdn_line_trim((struct dsdn_line){content.at + content.len, line.len - content.len});
    if (!content.len || (comment.len > 1 && comment.at[1] >= '0' && comment.at[1] <= '9')) content = line;
    return content.len > 2 && memcmp(content.at, "- ", 2) == 0
               ? (struct dsdn_line){content.at + 2, content.len - 2}
               : content;
}

int pattern_parse(struct pattern *pattern, struct dsdn_line text, const struct pattern_context *context,
                  struct dsdn_error *error)
{
    struct parser p = {.pattern = pattern, .context = context};
    struct dsdn_line trimmed = dsdn_line_trim(text);
    char copy[PATTERN_LEN_MAX + 1];
    *pattern = (struct pattern){.cnt = 0};
    if (!dsdn_line_copy(text, copy, sizeof copy))
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a pattern can have at most %d bytes", PATTERN_LEN_MAX);
    add_exact(&p, text);
    add_exact(&p, trimmed);
    bool ends_in_escaped_space =
        trimmed.len && trimmed.at[trimmed.len - 1] == '\\' && trimmed.at + trimmed.len < text.at + text.len;
    if (ends_in_escaped_space || exists_at_top(&p, copy))
        read_path(&p, copy);
    else if (dsdn_line_copy(without_decoration(trimmed), copy, sizeof copy))
        read_list(&p, copy);
    if (p.rc == DSDN_E_TOO_LARGE)
        return dsdn_fail(error, p.rc, "the pattern has too many alternatives; write it as several patterns");
    return p.rc ? dsdn_fail(error, p.rc, "out of memory for a pattern") : DSDN_OK;
}

void pattern_free(struct pattern *pattern)
{
    for (size_t i = 0; i < pattern->cnt; i++) {
        free(pattern->globs[i].glob);
        free(pattern->globs[i].text);
    }
    free(pattern->globs);
}

unsigned pattern_match(const struct pattern *pattern, struct glob_path path)
{
    for (size_t i = 0; i < pattern->cnt; i++) /* the exact ones come first */
        if (pattern->globs[i].reading != PATTERN_NEAR && glob_matches(pattern->globs[i].glob, path))
            return pattern->globs[i].reading;
    return 0;
}

/* near.c: what a pattern does not match, but its author may have meant.  These globs ignore case. */
#include "products/storage/patterns/pattern.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

/* Files are often copied from templates, with many short names that match nothing. */
enum { OPTION_TYPO_LEN_MIN = 5, FILE_TYPO_LEN_MIN = 10 };

/* A glob of only wildcards would resemble every name. */
static bool add(struct pattern *pattern, const char *prefix, const char *text, size_t len, const char *suffix)
{
    char glob[PATH_MAX];
    if (snprintf(glob, sizeof glob, "%s%.*s%s", prefix, (int)len, text, suffix) >= PATH_MAX ||
        !glob[strspn(glob, "*?./")])
        return true;
    return pattern_add(pattern, glob, PATTERN_NEAR);
}

/* A list with other separators than commas, or a comment in another style.  Plain words, as in "My Notes",
 * are rather one name. */
static bool add_words(struct pattern *pattern, const char *text)
{
    static const char separators[] = " \t;|#()\"'";
    bool added = true, is_list = strpbrk(text, separators) != NULL, is_phrase = !strpbrk(text, "\t;|#\"");
    for (const char *at = text; added && is_list && *at; at += strspn(at, separators)) {
        size_t len = strcspn(at, separators);
        if (len && (!is_phrase || strcspn(at, "*./_") < len))
            added = add(pattern, "", at, len - (at[len - 1] == '/'), "");
        at += len;
    }
    return added;
}

/* A range, an unclosed group or one in parentheses. */
static bool add_group(struct pattern *pattern, const char *text)
{
    const char *group = strpbrk(text, strchr(text, '|') ? "{[(" : "{[");
    if (!group) return true;
    const char *end = group + strcspn(group, "})"), *after = *end ? end + 1 : end;
    char rest[PATH_MAX];
    bool is_range = *group == '[' || strstr(group, "..");
    (void)snprintf(rest, sizeof rest, "%.*s%s", is_range ? 1 : (int)strcspn(group + 1, ",|}"),
                   is_range ? "*" : group + 1, after);
    return add(pattern, "", text, (size_t)(group - text), rest);
}

static bool add_regular_expression(struct pattern *pattern, const char *text)
{
    char glob[PATH_MAX];
    size_t len = 0;
    bool from_start = *text == '^', to_end = text[strlen(text) - 1] == '$';
    if (!from_start && !to_end && !strstr(text, "\\.") && strncmp(text, ".*", 2) != 0) return true;
    for (const char *c = text + from_start; *c && c[to_end]; c++)
        if (*c != '\\' && strncmp(c, ".*", 2) != 0) glob[len++] = *c;
    glob[len] = 0;
    return add(pattern, from_start ? "" : "*", glob, len, to_end ? "" : "*");
}

/* If one file of the working directory matches an unquoted *.EXT, the shell puts its name in place of the
 * pattern. */
static bool may_be_expanded(const char *name, const char *extension)
{
    char wildcard[PATH_MAX + 1];
    glob_t found;
    (void)snprintf(wildcard, sizeof wildcard, "*%s", extension);
    bool is_only_match = glob(wildcard, GLOB_NOSORT, NULL, &found) == 0 && found.gl_pathc == 1 &&
                         strcmp(found.gl_pathv[0], name) == 0;
    globfree(&found);
    return is_only_match;
}

/* In rsync a path matches at every level, and in tar and the AWS CLI a star crosses folders. */
static bool add_other_depths(struct pattern *pattern, const char *text, size_t len)
{
    char rest[PATH_MAX];
    const char *star = strstr(text, "/*");
    size_t skipped = strncmp(text, "*/", 2) == 0 ? 2 : 0;
    if (*text != '/' && !add(pattern, "**/", text + skipped, len - skipped, "")) return false;
    if (!star || snprintf(rest, sizeof rest, "/**%s", star) >= PATH_MAX) return true;
    return add(pattern, "", text, (size_t)(star - text), rest);
}

bool pattern_add_near(struct pattern *pattern, const char *glob, bool in_file)
{
    const char *extension = strrchr(glob, '.'), *bracket = strchr(glob, '[');
    size_t len = strlen(glob);
    pattern->typo_len_min = in_file ? FILE_TYPO_LEN_MIN : OPTION_TYPO_LEN_MIN;
    if (bracket && strchr(bracket, ']')) return true; /* a class is exact about case */
    bool is_file_with_slash = extension && extension > glob && glob[len - 1] == '/';
    if (!add(pattern, "", glob, len - is_file_with_slash, "") || !add_words(pattern, glob) ||
        !add_group(pattern, glob) || !add_regular_expression(pattern, glob))
        return false;
    if (len > 3 && strncmp(glob + 1, ":/", 2) == 0) { /* a path on a drive of Windows */
        const char *name = memrchr(glob, '/', len - 1);
        return add(pattern, "**", name, strlen(name), "");
    }
    if (memchr(glob, '/', len - 1)) return in_file || add_other_depths(pattern, glob, len);
    if (!extension || strpbrk(glob, "*?")) return true;
    return (extension > glob && (in_file || !may_be_expanded(glob, extension))) ||
           add(pattern, "*", extension, strlen(extension), "");
}

/* One letter is missing, added or wrong, or two are swapped.  Names that differ in a digit are a series. */
static bool is_typo(const char *a, size_t a_len, const char *b, size_t b_len)
{
    if (a_len > b_len + 1 || b_len > a_len + 1) return false;
    for (; a_len && b_len && *a == *b; a_len--, b_len--) a++, b++;
    for (; a_len && b_len && a[a_len - 1] == b[b_len - 1]; b_len--) a_len--;
    if ((a_len && strchr("0123456789", *a)) || (b_len && strchr("0123456789", *b))) return false;
    if (a_len == 2 && b_len == 2) return a[0] == b[1] && a[1] == b[0];
    return a_len <= 1 && b_len <= 1 && a_len + b_len > 0;
}

/* Compares the glob's components, as plain text, with the last ones of the path. */
static bool has_one_typo(const struct pattern *pattern, const struct pattern_glob *g, struct glob_path path)
{
    const char *glob = g->text;
    size_t end = g->plain_len, typos = 0;
    if (end < pattern->typo_len_min) return false;
    while (end && path.cnt) {
        const struct glob_name *name = &path.names[--path.cnt];
        const char *slash = memrchr(glob, '/', end), *start = slash ? slash + 1 : glob;
        size_t len = (size_t)(glob + end - start);
        if (len >= OPTION_TYPO_LEN_MIN && is_typo(start, len, name->text, name->len))
            typos++;
        else if (len != name->len || memcmp(start, name->text, len) != 0)
            return false;
        end = slash ? (size_t)(slash - glob) : 0;
    }
    return !end && typos == 1;
}

bool pattern_is_near(const struct pattern *pattern, struct glob_path path)
{
    for (size_t i = 0; i < pattern->cnt; i++) {
        const struct pattern_glob *g = &pattern->globs[i];
        if (g->reading == PATTERN_NEAR &&
            (glob_matches(g->glob, path) || (!pattern->names_a_file && has_one_typo(pattern, g, path))))
            return true;
    }
    return false;
}

/* recipe_search.c: searches the source code of a project. */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"

#include "log/lines.h"
#include "products/storage/patterns/private_files.h"

#include <regex.h>
#include <stdlib.h>

enum {
    CODE_FILE_MAX = 256 << 10, /* larger files and longer lines are generated */
    CODE_LINE_MAX = 500,
    CODE_DEPTH_MAX = 3,
    NAME_RANKS = 16
};

static bool has_folder(const char *path, const char *const *names)
{
    char parts[FOLDER_KEY_CAP], *rest = parts;
    (void)snprintf(parts, sizeof parts, "%s", path);
    for (const char *part = strsep(&rest, "/"); rest; part = strsep(&rest, "/"))
        if (layout_is_one_of(part, names)) return true;
    return false;
}

bool recipe_includes(const struct source *file)
{
    static const char *const generated[] = {"__pycache__", "node_modules", "site-packages", NULL};
    static const char *const needed[] = {".well-known", ".next", ".output", ".streamlit", NULL};
    static const char *const settings[] = {".python-version", ".tool-versions", ".flaskenv", NULL};
    if (!file->real || has_folder(file->name, generated)) return false;
    if (layout_is_one_of(file->real, settings)) return true;
    return (*file->real != '.' && !strstr(file->real, "/.")) || has_folder(file->real, needed);
}

static bool includes_any_below(const struct project *p, const char *folder)
{
    const struct source *files;
    const size_t cnt = sources_below(&p->sources, folder, &files);
    for (size_t i = 0; i < cnt; i++)
        if (recipe_includes(&files[i])) return true;
    return false;
}

/* The items are sorted, so those in a folder follow it. */
int recipe_find_empty_folders(struct project *p, struct dsdn_error *error)
{
    const char *installed = NULL;
    word_list_free(&p->empty_folders);
    for (size_t i = 0; i < p->sources.items.cnt; i++) {
        const struct folder_file *item = &p->sources.items.items[i].file;
        const struct source folder = {(char *)item->name, item->name, 0};
        if (!S_ISDIR(item->mode) || (installed && strncmp(item->name, installed, strlen(installed)) == 0)) continue;
        if (!recipe_includes(&folder) || includes_any_below(p, item->name)) continue;
        if (private_files_is_installed(p->dir, item->name))
            installed = item->name;
        else
            word_list_add(&p->empty_folders, "%.*s", (int)strlen(item->name) - 1, item->name);
    }
    return p->empty_folders.failed ? folder_no_memory(error) : DSDN_OK;
}

static bool find_in_file(struct project *p, const struct source *file, const regex_t *pattern, char *word)
{
    uint8_t *text = NULL;
    regmatch_t groups[2];
    bool found = false;
    char *rest = file && !sources_read(&p->sources, file, CODE_FILE_MAX, &text, &(struct dsdn_error){0})
                     ? (char *)text
                     : NULL;
    char *decoded = NULL;
    if (rest) rest[file->size] = 0;
    if (rest && !dsdn_lines_decode(text, (size_t)file->size, &decoded, &(struct dsdn_error){0}))
        rest = decoded;
    while (rest && !found) {
        const char *line = strsep(&rest, "\r\n"), *start = line + strspn(line, " \t");
        if (*start == '#' || strncmp(start, "//", 2) == 0 || strlen(line) > CODE_LINE_MAX) continue;
        found = regexec(pattern, line, word ? 2 : 0, groups, 0) == 0;
        if (found && word)
            (void)snprintf(word, RECIPE_WORD_CAP, "%.*s", (int)(groups[1].rm_eo - groups[1].rm_so),
                           line + groups[1].rm_so);
    }
    free(decoded);
    free(text);
    return found;
}

bool recipe_grep(struct project *p, const struct source *file, const char *pattern,
                 char word[RECIPE_WORD_CAP])
{
    regex_t compiled;
    if (!file || regcomp(&compiled, pattern, REG_EXTENDED) != 0) return false;
    bool found = find_in_file(p, file, &compiled, word);
    regfree(&compiled);
    return found;
}

/* The name may become part of a command, between single quotes. */
static bool is_code(const struct source *file, const char *base)
{
    static const char *const scripts[] = {".js", ".mjs", ".cjs", ".ts", NULL};
    static const char *const others[] = {"test",   "tests",  "docs",  "examples", "public", "static",
                                         "assets", "vendor", "build", "dist",     NULL};
    const char *name = layout_last_part(file->name);
    bool of_base =
        strcmp(base, "python") == 0 ? strcmp(layout_extension(name), ".py") == 0
        : strcmp(base, "go") == 0
            ? strcmp(layout_extension(name), ".go") == 0 && !strstr(name, "_test.go")
            : layout_is_one_of(layout_extension(name), scripts) || strcmp(file->name, "bin/www") == 0;
    return of_base && recipe_includes(file) && !has_folder(file->name, others) && !strchr(file->name, '\'') &&
           strncmp(name, "test_", strlen("test_")) != 0 && !strstr(name, ".test.") &&
           strcmp(name, "conftest.py") != 0;
}

/* Lower is likelier: the top folder first, and then the usual names. */
static size_t rank_of(const char *path)
{
    static const char *const usual[] = {"wsgi.",  "asgi.", "main.",     "server.", "app.",
                                        "index.", "api.",  "__init__.", NULL};
    size_t rank = 0;
    while (usual[rank] && strncmp(layout_last_part(path), usual[rank], strlen(usual[rank])) != 0) rank++;
    for (; *path; path++) rank += *path == '/' ? NAME_RANKS : 0;
    return rank;
}

const struct source *recipe_search(struct project *p, const char *base, const char *pattern)
{
    const struct source *best = NULL;
    size_t limit = (size_t)(CODE_DEPTH_MAX + 1) * NAME_RANKS;
    regex_t compiled;
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) != 0) return NULL;
    for (size_t i = 0; i < p->sources.cnt; i++) {
        const struct source *file = &p->sources.files[i];
        if (!is_code(file, base) || rank_of(file->name) >= limit || !find_in_file(p, file, &compiled, NULL))
            continue;
        best = file;
        limit = rank_of(file->name);
    }
    regfree(&compiled);
    return best;
}

#include "products/compute/client/images/javascript.h"

#include "products/compute/client/images/build.h"
#include "products/compute/client/images/context.h"

#include <errno.h>
#include <regex.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { FILES_MAX = 4096 };

/* Group 2 is the relative path of require("./a"), import("./a"), import "./a" or from "./a". */
#define IMPORT_PATTERN "\\b(require|import|from)[ (]{0,4}[\"'`](\\.\\.?/[^\"'`]*)[\"'`]"

bool javascript_is_script(const char *path)
{
    const char *ending = strrchr(path, '.');
    return ending &&
           (strcmp(ending, ".js") == 0 || strcmp(ending, ".mjs") == 0 || strcmp(ending, ".cjs") == 0);
}

static bool is_file(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

static bool has_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    return !client_path(folder, name, path, NULL) && is_file(path);
}

static void find_root(const char *script, char root[PATH_MAX])
{
    (void)snprintf(root, PATH_MAX, "%s", script);
    for (char *slash; (slash = strrchr(root, '/'));) {
        *slash = 0;
        if (has_file(root, "package.json")) return;
    }
    (void)snprintf(root, PATH_MAX, "%.*s", (int)(basename(script) - script - 1), script);
}

static void add_once(struct word_list *names, const char *name)
{
    for (size_t i = 0; i < names->cnt; i++)
        if (strcmp(names->items[i], name) == 0) return;
    word_list_add(names, "%s", name);
}

/* An import that names no file is left to Node, since it may be optional. */
static int add_import(const char *root, const char *importer, const char *target, int len,
                      struct word_list *names, struct dsdn_error *error)
{
    char path[PATH_MAX], real[PATH_MAX];
    const size_t root_len = strlen(root);
    for (const char *const *ending = WORDS("", ".js", ".json", "/index.js"); *ending; ending++) {
        int written = snprintf(path, sizeof path, "%.*s%.*s%s", (int)(basename(importer) - importer),
                               importer, len, target, *ending);
        if (written >= PATH_MAX || !is_file(path) || !realpath(path, real)) continue;
        if (strncmp(real, root, root_len) != 0 || real[root_len] != '/')
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "%.150s imports %.150s, which is outside its project; put a package.json into a folder above both",
                importer, real);
        add_once(names, real + root_len + 1);
        break;
    }
    return names->cnt > FILES_MAX
               ? dsdn_fail(error, DSDN_E_TOO_LARGE, "a script imports at most %d files", FILES_MAX)
               : DSDN_OK;
}

static bool is_comment(const char *line)
{
    line += strspn(line, " \t");
    return *line == '*' || (*line == '/' && (line[1] == '/' || (line[1] == '*' && !strstr(line, "*/"))));
}

static int add_imports(const regex_t *pattern, const char *root, const char *name, struct word_list *names,
                       struct dsdn_error *error)
{
    char path[PATH_MAX], *line = NULL;
    size_t cap = 0;
    regmatch_t found[3];
    int rc = client_path(root, name, path, error);
    FILE *file = rc ? NULL : fopen(path, "re");
    if (!file) return rc ? rc : dsdn_fail_errno(error, errno, "reading %.200s", path);
    while (!rc && getline(&line, &cap, file) > 0) {
        if (is_comment(line)) continue;
        for (const char *at = line; !rc && regexec(pattern, at, 3, found, 0) == 0; at += found[0].rm_eo)
            rc = add_import(root, path, at + found[2].rm_so, found[2].rm_eo - found[2].rm_so, names, error);
    }
    if (!rc && ferror(file)) rc = dsdn_fail_errno(error, errno, "reading %.200s", path);
    free(line);
    (void)fclose(file);
    return rc;
}

int javascript_list_files(const char *script, char root[PATH_MAX], struct word_list *names,
                          struct dsdn_error *error)
{
    char path[PATH_MAX];
    regex_t pattern;
    int rc = DSDN_OK;
    if (!realpath(script, path)) return dsdn_fail_errno(error, errno, "reading %.200s", script);
    if (regcomp(&pattern, IMPORT_PATTERN, REG_EXTENDED))
        return dsdn_fail_errno(error, ENOMEM, "reading %.200s", script);
    find_root(path, root);
    add_once(names, path + strlen(root) + 1);
    for (size_t i = 0; !rc && i < names->cnt; i++)
        if (javascript_is_script(names->items[i]))
            rc = add_imports(&pattern, root, names->items[i], names, error);
    regfree(&pattern);
    for (const char *const *name = WORDS("package.json", "package-lock.json", "npm-shrinkwrap.json"); *name;
         name++)
        if (has_file(root, *name)) add_once(names, *name);
    return !rc && names->failed ? dsdn_fail_errno(error, ENOMEM, "reading %.200s", script) : rc;
}

static int build(struct image_builder *b, const char *root, const struct word_list *names,
                 struct local_image *image, struct dsdn_error *error)
{
    struct local_file *files = calloc(names->cnt + 1, sizeof *files);
    if (!files) return dsdn_fail_errno(error, ENOMEM, "listing the script's files");
    for (size_t i = 0; i < names->cnt; i++) {
        files[i] = (struct local_file){names->items[i], names->items[i]};
        if (i) client_notice(b->options, DSDN_NOTICE_INFO, "including %s", names->items[i]);
    }
    const struct local_project project = {
        .base = "node", .folder = *root ? root : "/", .files = files, .file_cnt = names->cnt};
    int rc = local_image_of_project(b, &project, image, error);
    if (!rc) rc = context_note_imports(project.folder, names->items + 1, names->cnt - 1, image, error);
    word_list_add(&image->command, "node");
    word_list_add(&image->command, LOCAL_APP_FOLDER "/%s", files->name);
    free(files);
    return rc;
}

int local_image_of_javascript(struct image_builder *b, const char *script, struct local_image *image,
                              struct dsdn_error *error)
{
    struct word_list names = {0};
    char root[PATH_MAX] = "";
    *image = (struct local_image){0};
    int rc = javascript_list_files(script, root, &names, error);
    if (!rc) rc = build(b, root, &names, image, error);
    word_list_free(&names);
    return rc;
}

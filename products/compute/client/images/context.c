#include "products/compute/client/images/context.h"

#include "products/compute/client/images/build.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Why an entry is outside the context.  It has the stronger of its own reason and its folder's. */
enum reason { INSIDE, HIDDEN, PRIVATE, INSTALLED };

struct walk {
    struct build_context context;
    struct exclusions *private, *allowed;
    FTS *tree;
    FTSENT *entry; /* its fts_number is an enum reason */
    char name[PATH_MAX];
    const char *target;
    struct word_list *names;
};

static const char *const build_settings[] = {
    ".*rc",      ".*rc.*",     ".*ignore",  ".*-version",    ".tool-versions", ".*.js",
    ".*.[cm]js", ".*.ts",      ".*keep",    ".editorconfig", ".flaskenv",      ".htaccess",
    ".nojekyll", ".user.ini",  ".cargo",    ".docker",       ".husky",         ".mvn",
    ".next",     ".output",    ".server",   ".client",       ".sqlx",          ".streamlit",
    ".vite",     ".vitepress", ".vuepress", ".well-known",   ".yarn",          NULL};

bool context_matches(const char *const *patterns, const char *name)
{
    while (*patterns && fnmatch(*patterns, name, 0) != 0) patterns++;
    return *patterns != NULL;
}

int context_refuse(const char *name, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the build needs %.200s, which deployments leave out; if nodes may see its content, list it under `" CONTEXT_SETTING
        "` in dsdn.yaml",
        name);
}

/* ---- the walk ---- */

/* `bare` is the name without a folder's slash. */
static enum reason classify(struct walk *w, const char *bare)
{
    const FTSENT *e = w->entry;
    const enum reason inherited = (enum reason)e->fts_parent->fts_number;
    if (exclusions_match(w->allowed, w->name)) return INSIDE;
    if (inherited == INSTALLED ||
        (e->fts_info == FTS_D && private_files_is_installed(w->context.folder, bare)))
        return INSTALLED;
    if (exclusions_match(w->private, w->name) || context_matches(WORDS(PRIVATE_IN_IMAGES), e->fts_name))
        return PRIVATE;
    return *e->fts_name == '.' && !context_matches(build_settings, e->fts_name) ? HIDDEN : inherited;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

typedef int visitor(struct walk *w, enum reason reason, struct dsdn_error *error);

static int visit_entries(struct walk *w, const char *root, visitor *visit, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (FTSENT *e; !rc && (e = w->entry = fts_read(w->tree));) {
        if (!e->fts_level || e->fts_info == FTS_DP) continue;
        const char *bare = e->fts_path + strlen(root);
        const bool is_folder = e->fts_info == FTS_D || e->fts_info == FTS_DNR;
        bare += *bare == '/';
        if (snprintf(w->name, sizeof w->name, "%s%s", bare, is_folder ? "/" : "") >= PATH_MAX)
            return dsdn_fail_errno(error, ENAMETOOLONG, "reading %.200s", e->fts_path);
        e->fts_number = classify(w, bare);
        rc = visit(w, (enum reason)e->fts_number, error);
    }
    return !rc && errno ? dsdn_fail_errno(error, errno, "reading %.200s", root) : rc;
}

static int walk(struct walk *w, visitor *visit, struct dsdn_error *error)
{
    const struct word_list *allowed = w->context.allowed;
    const struct exclusion_options options = {.built_in =
                                                  allowed ? (const char *const *)allowed->items : NULL,
                                              .built_in_cnt = allowed ? allowed->cnt : 0};
    char root[PATH_MAX];
    if (!realpath(w->context.folder, root) ||
        !(w->tree = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, by_name)))
        return dsdn_fail_errno(error, errno, "reading %.200s", w->context.folder);
    int rc = private_files_open(w->context.folder, &w->private, error);
    if (!rc) rc = exclusions_open(&options, &w->allowed, error);
    if (!rc) rc = visit_entries(w, root, visit, error);
    if (!rc) rc = exclusions_failure(w->private, error);
    if (!rc) rc = exclusions_failure(w->allowed, error);
    exclusions_close(w->private);
    exclusions_close(w->allowed);
    (void)fts_close(w->tree);
    return !rc && w->names->failed ? dsdn_fail_errno(error, ENOMEM, "listing %.200s", root) : rc;
}

/* ---- copying ---- */

/* Also those that are outside the context, if they hold an allowed file. */
static int copy_folders(const struct walk *w, struct dsdn_error *error)
{
    char from[PATH_MAX], to[PATH_MAX];
    for (const char *slash = w->name; (slash = strchr(slash, '/')); slash++) {
        const int len = (int)(slash - w->name);
        struct stat st;
        if (snprintf(from, sizeof from, "%s/%.*s", w->context.folder, len, w->name) >= PATH_MAX ||
            snprintf(to, sizeof to, "%s/%.*s", w->target, len, w->name) >= PATH_MAX)
            return dsdn_fail_errno(error, ENAMETOOLONG, "copying %.200s", w->name);
        if (mkdir(to, S_IRWXU) && errno == EEXIST) continue;
        if (stat(from, &st) || chmod(to, (st.st_mode & ALLPERMS) | S_IRWXU))
            return dsdn_fail_errno(error, errno, "copying %.200s", from);
    }
    return DSDN_OK;
}

/* A hard link costs nothing, which matters for large files that only .dockerignore lists. */
static int copy_file(const FTSENT *e, const char *to, struct dsdn_error *error)
{
    const struct stat *st = e->fts_statp;
    if (link(e->fts_path, to) == 0) return DSDN_OK;
    const int rc = tree_copy_file(e->fts_path, to, error);
    if (!rc && (chmod(to, st->st_mode & ALLPERMS) ||
                utimensat(AT_FDCWD, to, (struct timespec[]){st->st_atim, st->st_mtim}, 0)))
        return dsdn_fail_errno(error, errno, "copying %.200s", e->fts_path);
    return rc;
}

static int copy_link(const FTSENT *e, const char *to, struct dsdn_error *error)
{
    char text[PATH_MAX] = "";
    if (readlink(e->fts_path, text, sizeof text - 1) < 0 || symlink(text, to))
        return dsdn_fail_errno(error, errno, "copying %.200s", e->fts_path);
    return DSDN_OK;
}

static int copy_entry(struct walk *w, enum reason reason, struct dsdn_error *error)
{
    FTSENT *e = w->entry;
    char to[PATH_MAX];
    if (reason != INSIDE) {
        if (e->fts_parent->fts_number == INSIDE) word_list_add(w->names, "%s", w->name);
        if (!w->context.allowed || !w->context.allowed->cnt) (void)fts_set(w->tree, e, FTS_SKIP);
        return DSDN_OK;
    }
    int rc = client_path(w->target, w->name, to, error);
    if (rc || (rc = copy_folders(w, error))) return rc;
    switch (e->fts_info) {
    case FTS_F: return copy_file(e, to, error);
    case FTS_SL: return copy_link(e, to, error);
    case FTS_D:
    case FTS_DEFAULT: return DSDN_OK;
    default: return dsdn_fail_errno(error, e->fts_errno, "reading %.200s", e->fts_path);
    }
}

int context_copy(struct build_context c, const char *target, struct word_list *left_out,
                 struct dsdn_error *error)
{
    if (mkdir(target, 0755)) return dsdn_fail_errno(error, errno, "creating %.200s", target);
    return walk(&(struct walk){.context = c, .target = target, .names = left_out}, copy_entry, error);
}

/* ---- listing ---- */

static bool belongs_to_tools(const FTSENT *e)
{
    static const char *const names[] = {PRIVATE_HISTORY,   PRIVATE_REGISTRY,
                                        PRIVATE_IN_IMAGES, "node_modules",
                                        "__pycache__",     "*.egg-info",
                                        "package.json",    "*-lock.*",
                                        "*.lock",          "go.sum",
                                        "*_test.go",       "tsconfig*.json",
                                        "*.tsbuildinfo",   NULL};
    if (context_matches(WORDS(PRIVATE_DOTENV, PRIVATE_KEYS), e->fts_name)) return false;
    return context_matches(names, e->fts_name) ||
           (e->fts_info == FTS_F && context_matches(build_settings, e->fts_name)) ||
           context_matches(WORDS(".*cache", ".angular", ".astro", ".docusaurus", ".next", ".nuxt",
                                 ".svelte-kit", ".turbo", ".yarn"),
                           e->fts_name);
}

static int list_entry(struct walk *w, enum reason reason, struct dsdn_error *error)
{
    (void)error;
    if (reason == INSTALLED || belongs_to_tools(w->entry))
        (void)fts_set(w->tree, w->entry, FTS_SKIP);
    else if (reason == PRIVATE && w->entry->fts_info == FTS_F)
        word_list_add(w->names, "%s", w->name);
    return DSDN_OK;
}

int context_list_private(struct build_context c, struct word_list *names, struct dsdn_error *error)
{
    return walk(&(struct walk){.context = c, .names = names}, list_entry, error);
}

/* ---- the imports of a script ---- */

static bool is_private(struct exclusions *list, const char *folder, const char *name)
{
    char path[PATH_MAX], real[PATH_MAX];
    const size_t len = strlen(folder);
    if (exclusions_match(list, name)) return true;
    const bool is_inside = !client_path(folder, name, path, NULL) && realpath(path, real) &&
                           strncmp(real, folder, len) == 0 && real[len] == '/';
    return is_inside && exclusions_match(list, real + len + 1);
}

int context_note_imports(const char *folder, char *const *names, size_t cnt, struct local_image *image,
                         struct dsdn_error *error)
{
    struct exclusions *list;
    int rc = private_files_open(folder, &list, error);
    for (size_t i = 0; !rc && i < cnt && !*image->private_file; i++)
        if (is_private(list, folder, names[i]))
            (void)snprintf(image->private_file, sizeof image->private_file, "%s", names[i]);
    if (!rc) rc = exclusions_failure(list, error);
    exclusions_close(list);
    return rc;
}

int local_image_may_leave(const struct local_image *image, struct dsdn_error *error)
{
    if (!*image->private_file) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the script needs %s, which is private; use --local, or if " EXCLUSIONS_FILE
                     " lists it, add a line !NAME there",
                     image->private_file);
}

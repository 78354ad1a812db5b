/* exclusions.c: keeps the absolute path of the latest name as a stack, with the .dsdnignore of each folder on
 * it. */
#include "products/storage/patterns/exclusions.h"

#include "log/io.h"
#include "products/storage/patterns/paths.h"
#include "products/storage/patterns/rules.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DEPTH_MAX = PATH_MAX };

struct ignore_file {
    char *folder;
    struct rules rules;
    struct ignore_file *next;
};

struct level {
    struct rules *rules; /* of this folder's file, or NULL */
    bool excluded;
};

struct exclusions {
    struct exclusion_options options;
    struct rules typed, listed, built_in;
    struct ignore_file *files;
    void *files_by_folder; /* for tsearch */
    const char **root_names;
    char **tops; /* the folder at the top of the tree for each root, and then the address */
    size_t top_cnt;
    size_t shared_depth; /* of the deepest folder that holds all roots */

    const char *top; /* the one that the stack begins with */
    size_t top_depth, depth;
    struct glob_name names[DEPTH_MAX];
    struct level levels[DEPTH_MAX + 1]; /* levels[i] is the folder of the first i names */

    char first_ignored[RULES_EXAMPLE_CAP];
    struct dsdn_error failure;
};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the patterns");
}

/* ---- the stack ---- */

static bool push(struct exclusions *x, const char *name, size_t len)
{
    if (x->depth == DEPTH_MAX || !glob_name_init(&x->names[x->depth], name, len))
        return !no_memory(&x->failure);
    x->levels[++x->depth] = (struct level){.rules = NULL};
    return true;
}

static void pop_to(struct exclusions *x, size_t depth)
{
    while (x->depth > depth) glob_name_free(&x->names[--x->depth]);
}

static struct glob_path path_from(const struct exclusions *x, size_t depth, bool is_folder)
{
    return (struct glob_path){x->names + depth, x->depth - depth, is_folder};
}

/* The path of an entry of the folder at `depth`.  False: it is too long, or a bucket's key leads out of the
 * tree. */
static bool local_path(const struct exclusions *x, size_t depth, const char *entry, char path[PATH_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < depth && len < PATH_MAX; i++)
        len += (size_t)snprintf(path + len, PATH_MAX - len, "/%s", x->names[i].text);
    return len < PATH_MAX && len + (size_t)snprintf(path + len, PATH_MAX - len, "/%s", entry) < PATH_MAX &&
           !strstr(path, "/../");
}

static bool has_entry(const struct exclusions *x, size_t depth, const char *entry, struct stat *st)
{
    char path[PATH_MAX];
    return local_path(x, depth, entry, path) && lstat(path, st) == 0;
}

/* ---- .dsdnignore ---- */

static int compare_folders(const void *a, const void *b)
{
    return strcmp(((const struct ignore_file *)a)->folder, ((const struct ignore_file *)b)->folder);
}

/* Each file is read once, so that both sides of a copy get the same rules. */
static int load(struct exclusions *x, size_t depth, struct dsdn_error *error)
{
    char folder[PATH_MAX], path[PATH_MAX];
    struct stat st;
    const char *name = x->options.file_name ? x->options.file_name : EXCLUSIONS_FILE;
    if (!local_path(x, depth, "", folder) || !local_path(x, depth, name, path)) return DSDN_OK;
    struct ignore_file **known = (struct ignore_file **)tfind(&(struct ignore_file){.folder = folder},
                                                              &x->files_by_folder, compare_folders);
    if (known) x->levels[depth].rules = &(*known)->rules;
    if (known || lstat(path, &st) != 0) return DSDN_OK;
    struct ignore_file *file = malloc(sizeof *file);
    if (!file) return no_memory(error);
    *file = (struct ignore_file){.folder = strdup(folder), .next = x->files};
    x->files = file;
    if (!file->folder || !tsearch(file, &x->files_by_folder, compare_folders)) return no_memory(error);
    x->levels[depth].rules = &file->rules;
    const struct pattern_context context = {
        .tops = (const char *[]){folder}, .top_cnt = 1, .in_file = true, .is_nested = depth > x->top_depth};
    if (dsdn_io_special(path)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a regular file", path);
    return rules_read(&file->rules, path, &context, error);
}

static void enter_folder(struct exclusions *x)
{
    if (x->options.finds_files && x->top && !x->failure.code) load(x, x->depth, &x->failure);
}

/* A folder that the user names is wanted, even if a file above it excludes all of its content. */
static void drop_rules_for_everything(struct exclusions *x, size_t depth)
{
    static const char any_name[] = "\x01";
    struct rules *rules = x->levels[depth].rules;
    if (!rules || rules->has_exceptions || x->options.root_cnt > 1 || !push(x, any_name, strlen(any_name)))
        return;
    rules_drop_matching(rules, path_from(x, depth, false));
    pop_to(x, x->top_depth);
}

/* The search ends at the top of a Git repository, and at a folder in which anyone could have put a file, such
 * as /tmp. */
static void load_above(struct exclusions *x)
{
    struct stat st;
    for (size_t depth = x->top_depth; depth && !x->failure.code && !has_entry(x, depth, ".git", &st);
         depth--) {
        if (has_entry(x, depth - 1, "", &st) && st.st_mode & S_ISVTX) return;
        if (!load(x, depth - 1, &x->failure)) drop_rules_for_everything(x, depth - 1);
    }
}

/* ---- roots ---- */

static bool has_named_roots(const struct exclusions *x)
{
    return x->options.root_cnt && *x->root_names[0];
}

static size_t shared_depth(const struct exclusions *x)
{
    size_t depth = 0;
    for (size_t at = 1; x->tops[0][at]; at++) {
        for (size_t i = 1; i < x->options.root_cnt; i++)
            if (x->tops[i][at] != x->tops[0][at]) return depth;
        depth += x->tops[0][at] == '/';
    }
    return depth;
}

/* A shell's wildcard, or find, also names the files inside an excluded folder.  This tests the folder at
 * `depth`, which holds only some of the roots. */
static bool excludes_parent(struct exclusions *x, size_t depth)
{
    const struct glob_path path = {x->names + x->shared_depth, depth - x->shared_depth, true};
    bool by_option = false, by_file = false;
    rules_apply(&x->listed, path, &by_option);
    rules_apply(&x->typed, path, &by_option);
    for (size_t i = 0; i < depth; i++)
        if (x->levels[i].rules)
            rules_apply(x->levels[i].rules, (struct glob_path){x->names + i, depth - i, true}, &by_file);
    if (by_file && !by_option && !*x->first_ignored)
        (void)snprintf(x->first_ignored, sizeof x->first_ignored, "%s/", x->names[depth - 1].text);
    return by_option || by_file;
}

/* top: NULL for names that have no local folder. */
static void set_top(struct exclusions *x, const char *top)
{
    if (top && x->top ? strcmp(top, x->top) == 0 : top == x->top) return;
    pop_to(x, 0);
    x->levels[0] = (struct level){.rules = NULL};
    x->top = top;
    for (const char *at = top ? top + 1 : ""; *at && push(x, at, strcspn(at, "/"));)
        at += strcspn(at, "/") + 1;
    x->top_depth = x->depth;
    if (!top) return;
    if (x->options.finds_files) load_above(x);
    for (size_t depth = x->top_depth; x->options.publishes && depth > x->shared_depth; depth--)
        x->levels[x->top_depth].excluded |= excludes_parent(x, depth);
    enter_folder(x);
}

static const char *top_of_name(const struct exclusions *x, struct dsdn_line name)
{
    for (size_t i = 0; i < x->options.root_cnt; i++)
        if (dsdn_line_is(name, x->root_names[i])) return x->tops[i];
    return NULL;
}

/* The root itself, or the folder that a named root is in. */
static int find_top(const struct exclusion_root *root, char top[PATH_MAX], struct dsdn_error *error)
{
    char path[PATH_MAX];
    size_t len = strlen(root->path);
    while (len && root->path[len - 1] == '/') len--;
    if (snprintf(path, sizeof path, "%s%.*s%s", *root->path == '/' ? "/" : "./", (int)len, root->path,
                 *root->name ? "" : "/") >= PATH_MAX ||
        !pattern_path_resolve(".", path, top))
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the path %.200s is too long", root->path);
    len = strlen(top);
    if (*root->name && len > 1) *((char *)memrchr(top, '/', len - 1) + 1) = 0;
    return DSDN_OK;
}

static int add_top(struct exclusions *x, const char *top, struct dsdn_error *error)
{
    char *copy = strdup(top);
    if (!copy) return no_memory(error);
    pattern_path_clean(copy);
    x->tops[x->top_cnt++] = copy;
    return DSDN_OK;
}

static int prepare(struct exclusions *x, const struct exclusion_options *o, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    x->options = *o;
    x->tops = (char **)calloc(o->root_cnt + 1, sizeof *x->tops);
    x->root_names = (const char **)calloc(o->root_cnt + 1, sizeof *x->root_names);
    if (!x->tops || !x->root_names) return no_memory(error);
    for (size_t i = 0; i < o->root_cnt && !rc; i++) {
        char top[PATH_MAX];
        x->root_names[i] = o->roots[i].name;
        rc = find_top(&o->roots[i], top, error);
        if (!rc) rc = add_top(x, top, error);
    }
    if (!rc && o->address) rc = add_top(x, o->address, error);
    const struct pattern_context context = {
        .tops = (const char *const *)x->tops, .top_cnt = x->top_cnt, .cautious = o->publishes || o->deletes};
    if (!rc) rc = rules_add_options(&x->typed, o->patterns, o->pattern_cnt, &context, error);
    if (!rc)
        rc = rules_add_options(&x->built_in, o->built_in, o->built_in_cnt,
                               &(struct pattern_context){.top_cnt = 0}, error);
    if (!rc && o->pattern_file) rc = rules_read(&x->listed, o->pattern_file, &context, error);
    if (rc || !o->root_cnt) return rc;
    x->shared_depth = shared_depth(x);
    set_top(x, x->tops[0]);
    return DSDN_OK;
}

int exclusions_open(const struct exclusion_options *options, struct exclusions **out,
                    struct dsdn_error *error)
{
    struct exclusions *x = calloc(1, sizeof *x);
    int rc = x ? prepare(x, options, error) : no_memory(error);
    if (rc) exclusions_close(x);
    *out = rc ? NULL : x;
    return rc;
}

void exclusions_close(struct exclusions *x)
{
    if (!x) return;
    for (struct ignore_file *file; (file = x->files); free(file)) {
        x->files = file->next;
        if (file->folder) tdelete(file, &x->files_by_folder, compare_folders);
        rules_free(&file->rules);
        free(file->folder);
    }
    pop_to(x, 0);
    rules_free(&x->typed);
    rules_free(&x->listed);
    rules_free(&x->built_in);
    for (size_t i = 0; i < x->top_cnt; i++) free(x->tops[i]);
    free((void *)x->tops);
    free((void *)x->root_names);
    free(x);
}

/* ---- matching ---- */

/* Decides about the last name on the stack.  A deeper file overrides a higher one, and none overrides an
 * option. */
static bool decide(struct exclusions *x, const char *name, bool is_folder)
{
    bool by_option = false, by_file = false;
    rules_apply(&x->listed, path_from(x, x->top_depth, is_folder), &by_option);
    if (x->options.finds_files && strcmp(x->names[x->depth - 1].text, EXCLUSIONS_FILE) == 0) by_option = true;
    rules_apply(&x->typed, path_from(x, x->top_depth, is_folder), &by_option);
    rules_apply(&x->built_in, path_from(x, x->top_depth, is_folder), &by_option);
    for (size_t depth = 0; depth < x->depth; depth++)
        if (x->levels[depth].rules)
            rules_apply(x->levels[depth].rules, path_from(x, depth, is_folder), &by_file);
    if (by_file && !by_option && !*x->first_ignored)
        (void)snprintf(x->first_ignored, sizeof x->first_ignored, "%s", name);
    if (by_option || by_file) return true;
    rules_note_kept(&x->listed, path_from(x, x->top_depth, is_folder));
    rules_note_kept(&x->typed, path_from(x, x->top_depth, is_folder));
    for (size_t depth = 0; (x->options.publishes || x->options.deletes) && depth < x->depth; depth++)
        if (x->levels[depth].rules) rules_note_kept(x->levels[depth].rules, path_from(x, depth, is_folder));
    return false;
}

/* Keeps the folders that the name shares with the stack, and returns the rest of it. */
static const char *pop_to_shared(struct exclusions *x, const char *name)
{
    size_t depth = x->top_depth;
    for (; depth < x->depth; depth++) {
        const struct glob_name *folder = &x->names[depth];
        if (strncmp(name, folder->text, folder->len) != 0 || name[folder->len] != '/') break;
        name += folder->len + 1;
    }
    pop_to(x, depth);
    return name;
}

static bool walk(struct exclusions *x, const char *name)
{
    const char *rest = pop_to_shared(x, name);
    if (rest == name && has_named_roots(x))
        set_top(x, top_of_name(x, (struct dsdn_line){name, strcspn(name, "/")}));
    while (*rest && !x->levels[x->depth].excluded) {
        size_t len = strcspn(rest, "/");
        if (x->failure.code || !push(x, rest, len)) return true;
        bool is_folder = rest[len] == '/', excluded = decide(x, name, is_folder);
        if (!is_folder) {
            pop_to(x, x->depth - 1);
            return excluded;
        }
        x->levels[x->depth].excluded = excluded;
        if (!excluded) enter_folder(x);
        rest += len + 1;
    }
    return x->levels[x->depth].excluded;
}

bool exclusions_match(struct exclusions *x, const char *name)
{
    bool has_rules = x->typed.cnt || x->listed.cnt || x->built_in.cnt || x->options.finds_files;
    return x->failure.code || (has_rules && walk(x, name));
}

const char *exclusions_first_ignored(const struct exclusions *x)
{
    return *x->first_ignored ? x->first_ignored : NULL;
}

int exclusions_failure(const struct exclusions *x, struct dsdn_error *error)
{
    if (x->failure.code && error) *error = x->failure;
    return x->failure.code;
}

bool exclusions_narrow(struct exclusions *x)
{
    if (x->options.publishes || !x->options.deletes) return false;
    bool any = rules_excuse_misses(&x->typed);
    any |= rules_excuse_misses(&x->listed);
    for (struct ignore_file *file = x->files; file; file = file->next)
        any |= rules_excuse_misses(&file->rules);
    pop_to(x, x->top_depth);
    return any;
}

int exclusions_check(const struct exclusions *x, bool force, struct dsdn_error *error)
{
    const struct exclusion_options *o = &x->options;
    int rc = exclusions_failure(x, error);
    if (!rc) rc = rules_check(&x->typed, o, force, error);
    for (const struct ignore_file *file = x->files; file && !rc; file = file->next)
        rc = rules_check(&file->rules, o, force, error);
    return rc ? rc : rules_check(&x->listed, o, force, error);
}

/* program_folders.c: gives local folders to a program: their bulk as layers, and their rest with each run. */
#include "products/compute/client/deploy/program.h"

#include "products/compute/client/deploy/project.h"
#include "client/tool.h"
#include "products/storage/client/folders/address.h"
#include "products/compute/client/images/bulk.h"
#include "products/compute/client/images/tree.h"
#include "products/compute/wasi/folder.h"

#include <dirent.h>
#include <stdlib.h>

static int place(struct program *p, struct bulk_tree *tree, struct dsdn_error *error)
{
    char number[24], folder[PATH_MAX];
    (void)snprintf(number, sizeof number, "%zu", p->folders.cnt);
    int rc = *p->scratch ? DSDN_OK : scratch_make(p->scratch, error);
    if (!rc) rc = tree_make_folder(p->scratch, number, folder, error);
    if (!rc) rc = bulk_place(&p->source.builder, tree, p->run.image ? &p->image : NULL, folder, error);
    if (!rc) word_list_add(&p->folders, "%s::%s", folder, tree->target);
    return rc;
}

int program_add_input(struct program *p, const struct project *project, struct dsdn_error *error)
{
    static const char prefix[] = DEPLOY_INPUT "/";
    struct bulk_tree tree = {.target = "/in"};
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < project->file_cnt; i++) {
        const struct artifact_file *file = &project->files[i];
        char path[PATH_MAX];
        if (strncmp(file->key, prefix, strlen(prefix)) != 0) continue;
        rc = client_path(project->dir, file->source->real, path, error);
        if (!rc) rc = bulk_tree_add(&tree, file->key + strlen(prefix), path, error);
    }
    if (!rc && tree.cnt) rc = place(p, &tree, error);
    bulk_tree_free(&tree);
    return rc;
}

/* ---- the folders of --dir ---- */

struct mounting {
    const struct dsdn_options *callbacks;
    report_words *words;
    struct word_list paths; /* of the files of all folders */

    /* Of the current one. */
    struct bulk_tree tree;
    char target[DSDN_WASI_PATH_MAX + 1];  /* "" before its first entry */
    char last_folder[DSDN_WASI_PATH_MAX]; /* of which no content has been seen yet; "": none */
};

static void tell_left_out(void *self, const char *path)
{
    const struct mounting *l = self;
    client_notice(l->callbacks, DSDN_NOTICE_INFO, TR(l, "leaving out the Python virtual environment %s"),
                  path);
}

/* `name` is the entry after that folder, or "" at the end. */
static int keep_empty_folder(struct mounting *l, const char *name, struct dsdn_error *error)
{
    const size_t len = strlen(l->last_folder);
    const bool is_empty = len && (strncmp(name, l->last_folder, len) != 0 || name[len] != '/');
    const int rc = is_empty ? bulk_tree_add(&l->tree, l->last_folder, NULL, error) : DSDN_OK;
    *l->last_folder = 0;
    return rc;
}

static int take_entry(void *self, const char *source, const struct dsdn_wasi_file *file,
                      struct dsdn_error *error)
{
    struct mounting *l = self;
    if (!*l->target) {
        (void)snprintf(l->target, sizeof l->target, "/%s", file->path);
        return DSDN_OK;
    }
    const char *name = file->path + (l->target[1] ? strlen(l->target) : 0);
    const int rc = keep_empty_folder(l, name, error);
    if (file->is_directory) (void)snprintf(l->last_folder, sizeof l->last_folder, "%s", name);
    if (rc || file->is_directory) return rc;
    word_list_add(&l->paths, "%s", file->path);
    return bulk_tree_add(&l->tree, name, source, error);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* One layer would hide the other's file without a word. */
static int refuse_same_paths(struct word_list *paths, struct dsdn_error *error)
{
    if (paths->failed) return folder_no_memory(error);
    if (paths->cnt) qsort(paths->items, paths->cnt, sizeof *paths->items, by_text);
    for (size_t i = 1; i < paths->cnt; i++)
        if (strcmp(paths->items[i - 1], paths->items[i]) == 0)
            return dsdn_fail(error, DSDN_E_USAGE, "two files would have the path /%.200s", paths->items[i]);
    return DSDN_OK;
}

static int add_folder(struct program *p, struct mounting *l, const char *option, const char *key_file,
                      struct dsdn_error *error)
{
    const struct dsdn_wasi_call call = {.left_out = tell_left_out, .self = l};
    *l->target = *l->last_folder = 0;
    l->tree = (struct bulk_tree){.target = l->target};
    int rc = dsdn_wasi_folder_list(&call, option, key_file, take_entry, error);
    if (!rc) rc = keep_empty_folder(l, "", error);
    if (!rc) rc = refuse_same_paths(&l->paths, error);
    if (!rc) rc = place(p, &l->tree, error);
    bulk_tree_free(&l->tree);
    return rc;
}

int program_add_folders(struct program *p, const char *const *options, size_t cnt, const char *key_file,
                        struct dsdn_error *error)
{
    const struct dsdn_options *callbacks = p->source.builder.options;
    struct mounting l = {.callbacks = callbacks, .words = callbacks->translate};
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < cnt; i++) {
        if (p->run.image && !folder_is_address(options[i]))
            rc = add_folder(p, &l, options[i], key_file, error);
        else
            word_list_add(&p->folders, "%s", options[i]);
    }
    word_list_free(&l.paths);
    return rc;
}

/* ---- the files beside a script ---- */

/* As in open("NAME", "w").  `rest` follows the quotation mark. */
static bool is_opened_to_write(const uint8_t *rest, const uint8_t *end)
{
    while (rest < end && (*rest == ',' || *rest == ' ')) rest++;
    if (end - rest < 3 || (*rest != '"' && *rest != '\'') || (rest[1] != 'w' && rest[1] != 'a')) return false;
    return rest[2] == *rest || rest[2] == 'b';
}

/* As in "NAME", "./NAME" or "NAME/weights". */
static bool reads_path(struct dsdn_view text, const char *name)
{
    const uint8_t *end = text.bytes + text.len;
    const size_t len = strlen(name);
    for (const uint8_t *at = text.bytes; (at = memmem(at, (size_t)(end - at), name, len)); at++) {
        const uint8_t *start = at - text.bytes >= 2 && memcmp(at - 2, "./", 2) == 0 ? at - 2 : at;
        if (start == text.bytes || at + len == end || (start[-1] != '"' && start[-1] != '\'')) continue;
        if (at[len] == '/' || (at[len] == start[-1] && !is_opened_to_write(at + len + 1, end))) return true;
    }
    return false;
}

static bool is_named(const char *path, const char *name)
{
    const char *slash = path ? strrchr(path, '/') : NULL;
    return path && strcmp(slash ? slash + 1 : path, name) == 0;
}

/* Modules are found by their imports. */
static bool may_be_missed(const struct program_request *r, const char *name)
{
    return *name != '.' && image_run_form(name) == PROGRAM_OTHER && !strstr(name, "package") &&
           !is_named(r->run.input, name);
}

/* The script may then find a file of that name under another path. */
static bool gets_local_files(const struct dsdn_run_options *o)
{
    for (size_t i = 0; i < o->folder_cnt; i++)
        if (!folder_is_address(o->folders[i]) || strstr(o->folders[i], "::" LOCAL_APP_FOLDER)) return true;
    return o->data != NULL;
}

/* `name` stays "" if there is none. */
static void find_neighbour(const struct program_request *r, const char *folder, char name[NAME_MAX + 1])
{
    enum { SCRIPT_MAX = 1 << 20 };
    uint8_t *text;
    size_t len;
    if (dsdn_io_read_file(&dsdn_io_system, r->run.program, SCRIPT_MAX, &text, &len, NULL)) return;
    DIR *beside = len ? opendir(folder) : NULL;
    for (const struct dirent *entry; beside && !*name && (entry = readdir(beside));)
        if (may_be_missed(r, entry->d_name) && reads_path((struct dsdn_view){text, len}, entry->d_name))
            (void)snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
    if (beside) closedir(beside);
    free(text);
}

int program_check_neighbours(const struct program *p, const struct program_request *r,
                             struct dsdn_error *error)
{
    const struct mounting l = {.callbacks = p->source.builder.options,
                               .words = p->source.builder.options->translate};
    const char *script = r->run.program, *slash = strrchr(script, '/');
    char folder[PATH_MAX] = ".", name[NAME_MAX + 1] = "";
    if (slash)
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - script) + (slash == script), script);
    if (!gets_local_files(&r->run)) find_neighbour(r, folder, name);
    if (!*name) return DSDN_OK;
    if (!r->is_local && !r->force)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the script names %.80s, but gets none of the files beside it; `dsdn run %.100s` runs its folder with "
            "them, and so does --dir %.100s::/app.  Nothing was sent%s",
            name, folder, folder, r->is_of_library ? "" : "; --force runs it without");
    client_notice(
        l.callbacks, DSDN_NOTICE_WARNING,
        TR(&l,
           "warning: the script names %s, but gets none of the files beside it; add `--dir %s::/app`, or run the folder as a project"),
        name, folder);
    return DSDN_OK;
}

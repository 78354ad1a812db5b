#include "products/compute/client/images/project.h"

#include "products/compute/client/images/build.h"
#include "products/compute/client/images/bulk.h"
#include "log/io.h"
#include "log/lines.h"
#include "log/store/system/remove_tree.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

extern const char npm_script[];

enum { TEXT_BYTES_MAX = 64 << 20 };

/* Patterns for any component of a name. */
static const char *const left_out[] = {"node_modules", "__pycache__", ".venv", PRIVATE_REGISTRY, PRIVATE_IN_IMAGES, NULL};
static const char *const package_lists[] = {"*requirements*.txt",
                                            "*requirements*.in",
                                            "*constraints*.txt",
                                            "pyproject.toml",
                                            "uv.lock",
                                            "poetry.lock",
                                            "pdm.lock",
                                            "pylock*.toml",
                                            "Pipfile",
                                            "Pipfile.lock",
                                            "package.json",
                                            "package-lock.json",
                                            "npm-shrinkwrap.json",
                                            "yarn.lock",
                                            "pnpm-lock.yaml",
                                            NULL};

static bool matches(const char *const *patterns, const char *name)
{
    for (const char *at = name; *at; at += strcspn(at, "/"), at += strspn(at, "/"))
        for (const char *const *pattern = patterns; *pattern; pattern++)
            if (fnmatch(*pattern, at, FNM_LEADING_DIR) == 0) return true;
    return false;
}

int build_source_path(const char *folder, const struct local_file *file, char path[PATH_MAX],
                      struct dsdn_error *error)
{
    if (matches(WORDS(".."), file->name))
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is outside the project", file->name);
    return *file->real == '/' ? client_path("", file->real + 1, path, error)
                              : client_path(folder, file->real, path, error);
}

/* ---- choosing files ---- */

static bool is_below_any(const struct word_list *folders, const char *name)
{
    for (size_t i = 0; i < folders->cnt; i++)
        if (strncmp(name, folders->items[i], strlen(folders->items[i])) == 0) return true;
    return false;
}

/* The caller frees kept->files. */
static int choose_files(const struct local_project *project, struct local_project *kept,
                        struct dsdn_error *error)
{
    struct word_list environments = {0};
    struct local_file *files = calloc(project->file_cnt + 1, sizeof *files);
    *kept = *project;
    kept->files = files;
    kept->file_cnt = 0;
    for (size_t i = 0; i < project->file_cnt; i++) {
        const char *name = project->files[i].name, *slash = strrchr(name, '/');
        if (slash && strcmp(slash, "/pyvenv.cfg") == 0)
            word_list_add(&environments, "%.*s/", (int)(slash - name), name);
    }
    for (size_t i = 0; files && i < project->file_cnt; i++) {
        const struct local_file *file = &project->files[i];
        if (file->real && !matches(left_out, file->name) && !is_below_any(&environments, file->name))
            files[kept->file_cnt++] = *file;
    }
    const bool failed = !files || environments.failed;
    word_list_free(&environments);
    return failed ? dsdn_fail_errno(error, ENOMEM, "listing the project") : DSDN_OK;
}

bool local_project_is_large_data(const char *name, uint64_t size)
{
    enum { LARGE_BYTES = 1 << 20 };
    static const char *const packages[] = {"*.whl", "*.tar.gz", "*.tgz", "*.zip", NULL};
    return size >= LARGE_BYTES && !bulk_is_code(name) && !matches(left_out, name) &&
           !matches(package_lists, name) && !matches(packages, name);
}

/* ---- copying ---- */

/* Removes USER:PASSWORD@ from every URL, and returns the new length.  Zero bytes are skipped, so it works for
 * UTF-16 too. */
static size_t remove_credentials(uint8_t *text, size_t len)
{
    enum { SCHEME_END = ':' << 16 | '/' << 8 | '/', THREE_BYTES = 0xffffff };
    size_t kept = 0, authority = 0;
    uint32_t recent = 0;
    for (size_t i = 0; i < len; i++) {
        const uint8_t byte = text[i];
        text[kept++] = byte;
        if (!byte) continue;
        recent = (recent << 8 | byte) & THREE_BYTES;
        if (recent == SCHEME_END)
            authority = kept;
        else if (strchr("/ \t\r\n\"'", byte))
            authority = 0;
        else if (byte == '@' && authority)
            kept = authority;
    }
    return kept;
}

static int clean_package_list(const char *path, struct dsdn_error *error)
{
    uint8_t *text = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, TEXT_BYTES_MAX, &text, &len, error);
    const size_t kept = rc ? len : remove_credentials(text, len);
    if (kept != len) rc = dsdn_io_write_file(&dsdn_io_system, path, text, kept, error);
    free(text);
    return rc;
}

/* Windows PowerShell writes UTF-16, which neither Python nor Node reads. */
static int convert_source(const char *path, struct dsdn_error *error)
{
    char mark[4], *text;
    FILE *file = fopen(path, "re");
    if (!file) return dsdn_fail_errno(error, errno, "reading %.200s", path);
    const size_t len = fread(mark, 1, sizeof mark, file);
    const bool is_wide = memmem(mark, len, "\xff\xfe", 2) || memmem(mark, len, "\xfe\xff", 2);
    (void)fclose(file);
    if (!is_wide) return DSDN_OK;
    int rc = dsdn_lines_read(path, TEXT_BYTES_MAX, &text, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, (const uint8_t *)text, strlen(text), error);
    free(text);
    return rc;
}

/* Checks the total size.  A recipe, if there is one, is made to depend on the files without reading them. */
static int survey_files(const struct local_project *project, struct layer_recipe *recipe, struct dsdn_error *error)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < project->file_cnt; i++) {
        char path[PATH_MAX];
        struct stat s;
        const int rc = build_source_path(project->folder, &project->files[i], path, error);
        if (rc) return rc;
        if (stat(path, &s)) return dsdn_fail_errno(error, errno, "reading %.200s", path);
        bytes += (uint64_t)s.st_size;
        if (!recipe) continue;
        const int64_t version[] = {(int64_t)s.st_dev, (int64_t)s.st_ino, s.st_size, s.st_ctim.tv_sec,
                                   s.st_ctim.tv_nsec};
        recipe_depends_on_text(recipe, project->files[i].name);
        recipe_depends_on(recipe, version, sizeof version);
    }
    return build_check_size(bytes, project->file_cnt, error);
}

static int copy_files(const struct local_project *project, const char *target, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < project->file_cnt; i++) {
        const struct local_file *file = &project->files[i];
        char from[PATH_MAX], to[PATH_MAX];
        rc = build_source_path(project->folder, file, from, error);
        if (!rc) rc = tree_make_parents(target, file->name, to, error);
        if (!rc) rc = tree_copy_file(from, to, error);
        if (!rc && matches(package_lists, file->name)) rc = clean_package_list(to, error);
        if (!rc && matches(WORDS("*.py", "*.js", "*.[cm]js"), basename(file->name)))
            rc = convert_source(to, error);
    }
    return rc;
}

int local_project_copy(const struct local_project *project, const char *target, struct dsdn_error *error)
{
    struct local_project kept;
    int rc = choose_files(project, &kept, error);
    if (!rc) rc = survey_files(&kept, NULL, error);
    if (!rc) rc = copy_files(&kept, target, error);
    for (const char *const *name = project->empty_folders; !rc && name && *name; name++)
        rc = tree_make_folder(target, *name, (char[PATH_MAX]){0}, error);
    free((void *)kept.files);
    return rc;
}

/* ---- images ---- */

static int add_script_runners(const char *work, struct dsdn_error *error)
{
    char folder[PATH_MAX], path[PATH_MAX];
    int rc = tree_make_folder(work, "root/usr/local/bin", folder, error);
    for (const char *const *name = WORDS("npm", "npx", "pnpm", "yarn"); !rc && *name; name++) {
        if ((rc = client_path(folder, *name, path, error))) break;
        rc =
            dsdn_io_write_file(&dsdn_io_system, path, (const uint8_t *)npm_script, strlen(npm_script), error);
        if (!rc && chmod(path, 0755)) rc = dsdn_fail_errno(error, errno, "writing %.200s", path);
    }
    return rc;
}

static int add_dependencies(struct image_builder *b, const struct local_project *project, const char *work,
                            struct local_image *image, struct dsdn_error *error)
{
    struct local_project kept;
    int rc = choose_files(project, &kept, error);
    if (!rc && strcmp(project->base, "python") == 0)
        rc = build_python_dependencies(b, &kept, work, image, error);
    if (!rc && strcmp(project->base, "node") == 0) rc = build_node_dependencies(b, &kept, image, error);
    if (!rc && strcmp(project->base, "node") == 0 && project->is_service)
        rc = add_script_runners(work, error);
    free((void *)kept.files);
    return rc;
}

/* Leaves the other files in *rest, whose list the caller frees.  Lists of packages stay, to be cleaned. */
static int take_bulk(const struct local_project *project, struct bulk_tree *bulk, struct local_project *rest,
                     struct dsdn_error *error)
{
    int rc = choose_files(project, rest, error);
    struct local_file *files = (struct local_file *)rest->files;
    for (size_t i = 0; !rc && project->runs_once && i < rest->file_cnt; i++) {
        char path[PATH_MAX];
        rc = build_source_path(project->folder, &files[i], path, error);
        if (!rc && !matches(package_lists, files[i].name)) rc = bulk_tree_add(bulk, files[i].name, path, error);
    }
    if (rc) return rc;
    bulk_tree_divide(bulk);
    size_t kept = 0;
    for (size_t i = 0; i < rest->file_cnt; i++)
        if (!bulk_tree_has_bulk(bulk, files[i].name)) files[kept++] = files[i];
    rest->file_cnt = kept;
    return DSDN_OK;
}

int local_image_of_project(struct image_builder *b, const struct local_project *project,
                           struct local_image *image, struct dsdn_error *error)
{
    char work[PATH_MAX] = "", app[PATH_MAX];
    struct bulk_tree bulk = {.target = LOCAL_APP_FOLDER};
    struct local_project rest = {.files = NULL};
    *image = (struct local_image){0};
    int rc = build_needs(WORDS("mkfs.erofs"), error);
    if (!rc) rc = take_bulk(project, &bulk, &rest, error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc) rc = tree_make_folder(work, "root" LOCAL_APP_FOLDER, app, error);
    if (!rc) rc = local_project_copy(&rest, app, error);
    if (!rc) rc = local_image_of_base(b, project->base, image, error);
    if (!rc && !project->is_compiled) rc = add_dependencies(b, project, work, image, error);
    if (!rc) rc = bulk_add_layer(b, &bulk, image, error);
    if (!rc) rc = build_add_sources(b, work, image, error);
    bulk_tree_free(&bulk);
    free((void *)rest.files);
    (void)snprintf(image->folder, sizeof image->folder, LOCAL_APP_FOLDER);
    (void)snprintf(image->sources, sizeof image->sources, "%s", project->folder);
    (void)dsdn_remove_tree(work, NULL);
    return rc;
}

struct placed_files {
    struct local_project project;
    const char *target;
};

static int make_files(struct image_builder *b, const void *input, const char *work, struct built *out,
                      struct dsdn_error *error)
{
    const struct placed_files *placed = input;
    char root[PATH_MAX], target[PATH_MAX];
    int rc = client_path(work, "root", root, error);
    if (!rc) rc = tree_make_folder(root, placed->target, target, error);
    if (!rc) rc = copy_files(&placed->project, target, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

int local_image_add_files(struct image_builder *b, const char *folder, const struct local_file *files,
                          size_t file_cnt, const char *target, struct local_image *image,
                          struct dsdn_error *error)
{
    char title[LOCAL_NAME_CAP];
    const struct placed_files placed = {{.folder = folder, .files = files, .file_cnt = file_cnt}, target};
    struct layer_recipe recipe = {.title = title, .again = b->refresh, .make = make_files, .input = &placed};
    (void)snprintf(title, sizeof title, "the layer for %.40s", target);
    recipe_depends_on_text(&recipe, "files 1");
    recipe_depends_on_text(&recipe, target);
    const int rc = survey_files(&placed.project, &recipe, error);
    return rc ? rc : build_add_recipe(b, &recipe, image, error);
}

/* Python scripts and their requirements.  python_plan.py and python_install.py do what needs Python's own
 * parsers. */
#include "client/images/build.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

extern const char python_plan_script[], python_install_script[];

enum { MODULE_LIST_MAX = 16 << 20, FIRST_LINE_CAP = 128 };

struct requirements {
    const struct local_image *base;
    char python[LOCAL_NAME_CAP], glibc[LOCAL_NAME_CAP];
    char plan[PATH_MAX];
};

/* The base is its publisher's code.  It runs without the user's files, variables or network. */
static int run_compiler(const struct image_builder *b, const char *work, struct dsdn_error *error)
{
    /* Packages may contain files that do not compile, so the result is ignored, as pip does. */
    static const char program[] =
        "import compileall, py_compile\n"
        "compileall.compile_dir('/packages/usr/local/lib', ddir='/usr/local/lib', quiet=2, force=True,\n"
        "    invalidation_mode=py_compile.PycInvalidationMode.UNCHECKED_HASH)";
    const struct build_step step = {
        .failure = "cannot run the base's Python",
        .process = {.arguments = WORDS("env", "-i", "PYTHONHASHSEED=0", "unshare", "--map-user=1000",
                                       "--map-group=1000", "--net", "--ipc", "--pid", "--kill-child",
                                       "--root=base", "/usr/bin/python3", "-Wignore", "-c", program),
                    .folder = work}};
    return build_run(b, &step, error);
}

/* Moves WORK/root into a copy of the base for the time of the compilation.  Only a failure to move it back is
 * fatal. */
static int compile_packages(struct image_builder *b, const struct local_image *base, const char *work,
                            struct dsdn_error *error)
{
    char root[PATH_MAX], copy[PATH_MAX], inside[PATH_MAX];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat status;
    int rc = client_path(work, "root", root, &why);
    if (!rc) rc = build_extract_base(b, base, work, copy, &why);
    if (!rc) rc = client_path(copy, "packages", inside, &why);
    if (!rc && rename(root, inside)) rc = dsdn_fail_errno(&why, errno, "moving %.200s", root);
    if (!rc) {
        rc = run_compiler(b, work, &why);
        if (rename(inside, root) || lstat(root, &status) || !S_ISDIR(status.st_mode))
            return dsdn_fail(error, DSDN_E_IO,
                             "the base's Python has removed the packages that it should compile");
    }
    if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "stopped");
    if (rc)
        client_notice(
            b->options, DSDN_NOTICE_WARNING,
            "the requirements are not compiled, so every run starts more slowly (--refresh tries again): %s",
            why.message);
    return DSDN_OK;
}

static int install(struct image_builder *b, const void *input, const char *work, struct built *out,
                   struct dsdn_error *error)
{
    const struct requirements *r = input;
    const struct build_step pip = {
        .failure = "cannot install the requirements",
        .code = DSDN_E_USAGE,
        .process = {.arguments =
                        WORDS("python3", "-E", "-c", python_install_script, r->python, r->glibc, r->plan),
                    .folder = work}};
    int rc = build_run(b, &pip, error);
    if (!rc) rc = compile_packages(b, r->base, work, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

struct python_program {
    const char *kind; /* "script" or "project" */
    const char *path, *requirements;
    const char *const *packages;
};

static int make_plan(const struct image_builder *b, const struct python_program *program, const char *version,
                     const char *work, struct dsdn_error *error)
{
    char path[PATH_MAX], named[PATH_MAX] = "";
    struct word_list arguments = {0};
    struct dsdn_text modules;
    if (!realpath(program->path, path)) return dsdn_fail_errno(error, errno, "reading %.200s", program->path);
    if (program->requirements && !realpath(program->requirements, named))
        return dsdn_fail_errno(error, errno, "reading %.200s", program->requirements);
    word_list_extend(&arguments, WORDS("python3", "-E", "-Xutf8", "-c", python_plan_script, version,
                                       program->kind, path, named));
    word_list_extend(&arguments, program->packages);
    dsdn_text_init(&modules, MODULE_LIST_MAX, 0);
    const struct build_step step = {
        .failure = "cannot read the Python program",
        .code = DSDN_E_USAGE,
        .warns = true,
        .process = {.arguments = (const char *const *)arguments.items, .folder = work, .output = &modules}};
    const int rc =
        arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting Python") : build_run(b, &step, error);
    if (!rc && modules.len)
        client_notice(b->options, DSDN_NOTICE_INFO, "local modules in the image: %s", modules.bytes);
    dsdn_text_free(&modules);
    word_list_free(&arguments);
    return rc;
}

/* It also leaves a script and its modules in WORK/root. */
static int add_requirements(struct image_builder *b, const struct python_program *program, const char *work,
                            struct local_image *image, struct dsdn_error *error)
{
    struct requirements r = {.base = image};
    struct recipe recipe = {
        .title = "the layer of Python requirements", .again = b->refresh, .make = install, .input = &r};
    int rc = build_base_version(image, "python", r.python, error);
    if (!rc) rc = build_base_version(image, "glibc", r.glibc, error);
    if (!rc) rc = client_path(work, "plan", r.plan, error);
    if (!rc) rc = make_plan(b, program, r.python, work, error);
    if (rc || access(r.plan, F_OK)) return rc;
    rc = tree_hash(r.plan, recipe.key, error);
    recipe_depends_on_text(&recipe, python_install_script);
    recipe_depends_on(&recipe, image->layers[0].hash, sizeof image->layers[0].hash);
    return rc ? rc : build_add_recipe(b, &recipe, image, error);
}

int build_python_dependencies(struct image_builder *b, const struct local_project *project,
                              struct local_image *image, struct dsdn_error *error)
{
    const struct python_program program = {"project", project->folder, project->requirements,
                                           project->packages};
    char work[PATH_MAX];
    const int rc = build_cache_scratch(b, work, error);
    return rc ? rc : add_requirements(b, &program, work, image, error);
}

bool local_image_is_script(const char *path)
{
    char line[FIRST_LINE_CAP] = "";
    struct stat status;
    const char *ending = strrchr(path, '.');
    if (ending && strcasecmp(ending, ".py") == 0) return true;
    FILE *file = stat(path, &status) || !S_ISREG(status.st_mode) ? NULL : fopen(path, "re");
    if (!file) return false;
    const bool has_interpreter = fgets(line, sizeof line, file) && strncmp(line, "#!", 2) == 0;
    (void)fclose(file);
    return has_interpreter && (strstr(line, "python") || strstr(line, "uv run"));
}

int local_image_of_script(struct image_builder *b, const char *script, const char *requirements,
                          struct local_image *image, struct dsdn_error *error)
{
    char path[PATH_MAX], work[PATH_MAX];
    *image = (struct local_image){0};
    if (!realpath(script, path)) return dsdn_fail_errno(error, errno, "reading %.200s", script);
    int rc = build_needs(WORDS("python3", "mkfs.erofs"), error);
    if (!rc) rc = local_image_of_base(b, "python", image, error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc)
        rc = add_requirements(b, &(struct python_program){"script", path, requirements, NULL}, work, image,
                              error);
    if (!rc) rc = build_add_sources(b, work, image, error);
    word_list_add(&image->command, "python3");
    word_list_add(&image->command, LOCAL_APP_FOLDER "/%s", basename(path));
    (void)snprintf(image->folder, sizeof image->folder, LOCAL_APP_FOLDER);
    return rc ? rc : build_check_image(image, error);
}

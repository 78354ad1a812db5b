/* Python scripts and their requirements.  The scripts python_*.py do what needs Python's own parsers.
 *
 * The plan lists the versions of Python that a program allows, and the installer takes the first for which
 * the packages have wheels.  A version that the base lacks is a layer of its own, below the packages. */
#include "products/compute/client/images/build.h"
#include "products/compute/client/images/context.h"

#include "products/compute/client/images/project.h"
#include "log/io.h"
#include "log/lines.h"
#include "products/compute/runtimes/image/run.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

extern const char python_target_script[], python_lock_script[], python_plan_script[], python_install_script[],
    python_interpreter_script[], python_service_script[];

#define PYTHON "python3", "-BE", "-Xutf8"
#define HOOKS  LOCAL_PYTHON_HOOKS

enum { MODULE_LIST_MAX = 16 << 20, FIRST_LINE_CAP = 128, VERSIONS_MAX = 256 };

struct requirements {
    const struct local_image *base;
    char python[LOCAL_NAME_CAP], glibc[LOCAL_NAME_CAP]; /* of the base */
    char plan[PATH_MAX];
    struct word_list versions; /* such as 3.12, the best first */
    struct word_list folders;  /* of the local packages that have private files */
    struct word_list *all_folders; /* of local packages */
};

static int write_text(const char *folder, const char *name, const char *text, struct dsdn_error *error)
{
    char path[PATH_MAX];
    const int rc = tree_make_parents(folder, name, path, error);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, (const uint8_t *)text, strlen(text), error);
}

/* They import each other. */
static int write_scripts(const char *work, struct dsdn_error *error)
{
    int rc = write_text(work, "tools/python_target.py", python_target_script, error);
    if (!rc) rc = write_text(work, "tools/python_lock.py", python_lock_script, error);
    if (!rc) rc = write_text(work, "tools/python_plan.py", python_plan_script, error);
    return rc ? rc : write_text(work, "tools/python_install.py", python_install_script, error);
}

/* ---- other versions of Python ---- */

static bool base_has(const struct requirements *r, const char *version)
{
    const size_t len = strlen(version);
    return strncmp(r->python, version, len) == 0 && (!r->python[len] || r->python[len] == '.');
}

static int make_interpreter(struct image_builder *b, const void *version, const char *work, struct built *out,
                            struct dsdn_error *error)
{
    char failure[LOCAL_NAME_CAP];
    (void)snprintf(failure, sizeof failure, "cannot get Python %.10s", (const char *)version);
    const struct build_step step = {
        .failure = failure,
        .process = {.arguments = WORDS(PYTHON, "-c", python_interpreter_script, version), .folder = work}};
    const int rc = build_run(b, &step, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

static int find_interpreter(struct image_builder *b, const char *version, bool again,
                            struct local_layer *layer, struct dsdn_error *error)
{
    char title[LOCAL_NAME_CAP];
    struct layer_recipe recipe = {.title = title, .again = again, .make = make_interpreter, .input = version};
    struct built built;
    (void)snprintf(title, sizeof title, "the layer of Python %.10s", version);
    recipe_depends_on_text(&recipe, title);
    recipe_depends_on_text(&recipe, python_interpreter_script);
    const int rc = build_cache_make(b, &recipe, &built, error);
    json_decref(built.facts);
    *layer = built.layer;
    return rc;
}

/* Most programs also run with another version than they ask for, so the base's is better than a refusal. */
static int settle_versions(struct image_builder *b, struct requirements *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct local_layer layer;
    const char *best = r->versions.items[0];
    const int rc = base_has(r, best) ? DSDN_OK : find_interpreter(b, best, b->refresh, &layer, &why);
    if (!rc || rc == DSDN_E_INTERRUPTED) return rc ? client_fail(error, &why) : DSDN_OK;
    client_notice(b->options, DSDN_NOTICE_WARNING,
                  "the program asks for Python %s, but gets the base's %s: %s", best, r->python, why.message);
    const char *minor = strchr(r->python, '.') + 1;
    word_list_free(&r->versions);
    word_list_add(&r->versions, "%.*s", (int)(minor + strcspn(minor, ".") - r->python), r->python);
    return r->versions.failed ? dsdn_fail_errno(error, ENOMEM, "choosing Python") : DSDN_OK;
}

/* ---- packages ---- */

/* The base is its publisher's code.  It runs without the user's files, variables or network. */
static int run_compiler(const struct image_builder *b, const char *python, const char *work,
                        struct dsdn_error *error)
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
                                       "--root=base", python, "-Wignore", "-c", program),
                    .folder = work}};
    return build_run(b, &step, error);
}

/* Extracts a layer of Python to the new folder /interpreter of a copy of the base. */
static int add_interpreter(const struct local_layer *layer, const char *work, const char *copy,
                           struct dsdn_error *error)
{
    char extracted[PATH_MAX], inside[PATH_MAX];
    int rc = client_path(work, "interpreter", extracted, error);
    if (!rc) rc = client_path(copy, "interpreter", inside, error);
    if (!rc) rc = dsdn_run_extract(&(struct dsdn_run_layer){layer->path, extracted}, NULL, error);
    if (!rc && (chmod(extracted, 0755) || rename(extracted, inside)))
        rc = dsdn_fail_errno(error, errno, "moving %.200s", extracted);
    return rc;
}

/* Moves WORK/root into a copy of the base for the time of the compilation.  Only a failure to move it back is
 * fatal.  `interpreter` is NULL for the base's Python. */
static int compile_packages(struct image_builder *b, const struct local_image *base,
                            const struct local_layer *interpreter, const char *work, struct dsdn_error *error)
{
    char root[PATH_MAX], copy[PATH_MAX], inside[PATH_MAX];
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat status;
    int rc = client_path(work, "root", root, &why);
    if (!rc) rc = build_extract_base(b, base, work, copy, &why);
    if (!rc && interpreter) rc = add_interpreter(interpreter, work, copy, &why);
    if (!rc) rc = client_path(copy, "packages", inside, &why);
    if (!rc && rename(root, inside)) rc = dsdn_fail_errno(&why, errno, "moving %.200s", root);
    if (!rc) {
        rc = run_compiler(b, interpreter ? "/interpreter/opt/python/bin/python3" : "/usr/bin/python3", work,
                          &why);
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

static int run_installer(const struct image_builder *b, const struct requirements *r, const char *work,
                         char version[LOCAL_NAME_CAP], struct dsdn_error *error)
{
    struct word_list arguments = {0};
    struct dsdn_text chosen;
    dsdn_text_init(&chosen, LOCAL_NAME_CAP - 1, 0);
    word_list_extend(&arguments, WORDS(PYTHON, "tools/python_install.py", r->python, r->glibc, r->plan));
    word_list_extend(&arguments, (const char *const *)r->versions.items);
    const struct build_step pip = {
        .failure = "cannot install the requirements",
        .code = DSDN_E_USAGE,
        .warns = true,
        .process = {.arguments = (const char *const *)arguments.items, .folder = work, .output = &chosen}};
    int rc = arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting pip") : write_scripts(work, error);
    if (!rc) rc = build_run(b, &pip, error);
    (void)snprintf(version, LOCAL_NAME_CAP, "%s", chosen.len ? chosen.bytes : r->versions.items[0]);
    dsdn_text_free(&chosen);
    word_list_free(&arguments);
    return rc;
}

/* Finds r->folders, and makes the layer depend on what they leave out. */
static int examine_local_packages(const struct image_builder *b, struct requirements *r, struct layer_recipe *recipe, struct dsdn_error *error)
{
    char path[PATH_MAX], *text = NULL;
    int rc = client_path(r->plan, "folders", path, error);
    if (!rc && access(path, F_OK) == 0) rc = dsdn_lines_read(path, MODULE_LIST_MAX, &text, error);
    for (char *rest = text; !rc && rest;) {
        const char *folder = strsep(&rest, "\n");
        struct word_list private = {0};
        rc = context_list_private((struct build_context){folder, b->build_files}, &private, error);
        word_list_add(r->all_folders, "%s", folder);
        if (private.cnt) word_list_add(&r->folders, "%s", folder);
        for (size_t i = 0; i < private.cnt; i++) recipe_depends_on_text(recipe, private.items[i]);
        word_list_free(&private);
    }
    free(text);
    return !rc && r->folders.failed ? dsdn_fail_errno(error, ENOMEM, "listing local packages") : rc;
}

/* python_install.py builds /PATH from WORK/copies/PATH, if that exists.  A folder comes before those in it. */
static int copy_local_packages(const struct image_builder *b, const struct requirements *r, const char *work, struct dsdn_error *error)
{
    char copies[PATH_MAX], copy[PATH_MAX];
    struct word_list left_out = {0};
    int rc = client_path(work, "copies", copies, error);
    for (size_t i = 0; !rc && i < r->folders.cnt; i++) {
        const struct build_context context = {r->folders.items[i], b->build_files};
        rc = tree_make_parents(copies, context.folder + 1, copy, error);
        if (!rc && access(copy, F_OK)) rc = context_copy(context, copy, &left_out, error);
    }
    word_list_free(&left_out);
    return rc;
}

/* The fact "python" is the version for which the packages are. */
static int install(struct image_builder *b, const void *input, const char *work, struct built *out,
                   struct dsdn_error *error)
{
    const struct requirements *r = input;
    char version[LOCAL_NAME_CAP];
    struct local_layer interpreter;
    int rc = copy_local_packages(b, r, work, error);
    if (rc) return rc;
    rc = run_installer(b, r, work, version, error);
    const bool is_other = !base_has(r, version);
    if (!rc && is_other) rc = find_interpreter(b, version, false, &interpreter, error);
    if (!rc) rc = compile_packages(b, r->base, is_other ? &interpreter : NULL, work, error);
    if (!rc && json_object_set_new(out->facts, "python", json_string(version)))
        rc = dsdn_fail_errno(error, ENOMEM, "describing the layer");
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

static int find_packages(struct image_builder *b, struct requirements *r, struct local_layer *layer,
                         char version[LOCAL_NAME_CAP], struct dsdn_error *error)
{
    struct layer_recipe recipe = {
        .title = "the layer of Python requirements", .again = b->refresh, .make = install, .input = r};
    struct built built = {0};
    int rc = tree_hash(r->plan, recipe.key, error);
    recipe_depends_on_text(&recipe, python_install_script);
    recipe_depends_on(&recipe, r->base->layers[0].hash, sizeof r->base->layers[0].hash);
    for (size_t i = 0; i < r->versions.cnt; i++) recipe_depends_on_text(&recipe, r->versions.items[i]);
    if (!rc) rc = examine_local_packages(b, r, &recipe, error);
    if (!rc) rc = build_cache_make(b, &recipe, &built, error);
    const char *chosen = json_string_value(json_object_get(built.facts, "python"));
    if (chosen) (void)snprintf(version, LOCAL_NAME_CAP, "%s", chosen);
    *layer = built.layer;
    json_decref(built.facts);
    return rc;
}

/* ---- programs ---- */

struct python_program {
    const char *kind; /* "script" or "project" */
    const char *path, *requirements;
    const char *const *packages;
};

/* `modules` is a list such as "a.py, b/c.py". */
static int note_modules(const struct image_builder *b, const char *script, char *modules, struct local_image *image, struct dsdn_error *error)
{
    char folder[PATH_MAX];
    struct word_list names = {0};
    client_notice(b->options, DSDN_NOTICE_INFO, "local modules in the image: %s", modules);
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(script, '/') - script), script);
    for (const char *name; (name = strsep(&modules, ", "));)
        if (*name) word_list_add(&names, "%s", name);
    const int rc = names.failed ? dsdn_fail_errno(error, ENOMEM, "listing the script's modules")
                                : context_note_imports(*folder ? folder : "/", names.items, names.cnt, image, error);
    word_list_free(&names);
    return rc;
}

static int make_plan(const struct image_builder *b, const struct python_program *program, const char *version,
                     const char *work, struct local_image *image, struct dsdn_error *error)
{
    char path[PATH_MAX], named[PATH_MAX] = "";
    struct word_list arguments = {0};
    struct dsdn_text modules;
    if (!realpath(program->path, path)) return dsdn_fail_errno(error, errno, "reading %.200s", program->path);
    if (program->requirements && !realpath(program->requirements, named))
        return dsdn_fail_errno(error, errno, "reading %.200s", program->requirements);
    word_list_extend(&arguments, WORDS(PYTHON, "tools/python_plan.py", version, program->kind, path, named));
    word_list_extend(&arguments, program->packages);
    dsdn_text_init(&modules, MODULE_LIST_MAX, 0);
    const struct build_step step = {
        .failure = "cannot read the Python program",
        .code = DSDN_E_USAGE,
        .warns = true,
        .process = {.arguments = (const char *const *)arguments.items, .folder = work, .output = &modules}};
    int rc = arguments.failed ? dsdn_fail_errno(error, ENOMEM, "starting Python") : build_run(b, &step, error);
    if (!rc && modules.len) rc = note_modules(b, path, modules.bytes, image, error);
    dsdn_text_free(&modules);
    word_list_free(&arguments);
    return rc;
}

static int read_versions(const char *work, struct word_list *versions, struct dsdn_error *error)
{
    char path[PATH_MAX], *text = NULL;
    int rc = client_path(work, "versions", path, error);
    if (!rc) rc = dsdn_lines_read(path, VERSIONS_MAX, &text, error);
    for (char *rest = text; !rc && rest;) word_list_add(versions, "%s", strsep(&rest, " "));
    free(text);
    return !rc && (versions->failed || !versions->cnt) ? dsdn_fail_errno(error, ENOMEM, "choosing Python")
                                                       : rc;
}

static int add_layers(struct image_builder *b, struct requirements *r, struct local_image *image,
                      char version[LOCAL_NAME_CAP], struct dsdn_error *error)
{
    struct local_layer interpreter, packages;
    const bool has_packages = access(r->plan, F_OK) == 0;
    (void)snprintf(version, LOCAL_NAME_CAP, "%s", r->versions.items[0]);
    int rc = has_packages ? find_packages(b, r, &packages, version, error) : DSDN_OK;
    if (!rc && !base_has(r, version)) {
        client_notice(b->options, DSDN_NOTICE_INFO, "the program runs with Python %s", version);
        rc = find_interpreter(b, version, false, &interpreter, error);
        if (!rc) rc = build_add_layer(image, &interpreter, error);
    }
    return rc || !has_packages ? rc : build_add_layer(image, &packages, error);
}

/* It also leaves a script and its modules in WORK/root. */
static int add_requirements(struct image_builder *b, const struct python_program *program, const char *work,
                            struct local_image *image, char version[LOCAL_NAME_CAP], struct dsdn_error *error)
{
    struct requirements r = {.base = image, .all_folders = &image->local_packages};
    int rc = build_base_version(image, "python", r.python, error);
    if (!rc) rc = build_base_version(image, "glibc", r.glibc, error);
    if (!rc) rc = client_path(work, "plan", r.plan, error);
    if (!rc) rc = write_scripts(work, error);
    if (!rc) rc = make_plan(b, program, r.python, work, image, error);
    if (!rc) rc = read_versions(work, &r.versions, error);
    if (!rc) rc = settle_versions(b, &r, error);
    if (!rc) rc = add_layers(b, &r, image, version, error);
    word_list_free(&r.versions);
    word_list_free(&r.folders);
    return rc;
}

static int add_service_module(const char *sources, const char *version, struct dsdn_error *error)
{
    char name[2 * LOCAL_NAME_CAP], packages[PATH_MAX];
    (void)snprintf(name, sizeof name, "root/usr/local/lib/python%s/dist-packages", version);
    int rc = tree_make_folder(sources, name, packages, error);
    if (!rc) rc = write_text(packages, "dsdn_service.py", python_service_script, error);
    return rc ? rc
              : write_text(packages, "dsdn_service.pth", "import dsdn_service; dsdn_service.install()\n",
                           error);
}

/* Where the image's Python keeps its packages is unknown, so a .pth file cannot be placed. */
int local_image_adapt_python(struct image_builder *b, struct local_image *image, struct dsdn_error *error)
{
    static const char hook[] = "import sys\n"
                               "if sys.version_info >= (3, 8):\n"
                               "    import dsdn_service\n"
                               "    dsdn_service.install()\n"
                               "sys.path.remove('" HOOKS "')\n"
                               "this = sys.modules.pop(__name__)\n"
                               "try:\n"
                               "    import sitecustomize  # the image's own\n"
                               "except ImportError:\n"
                               "    sys.modules[__name__] = this\n";
    char work[PATH_MAX], *variable;
    const char *others = "";
    for (size_t i = 0; i < image->environment.cnt; i++)
        if (strncmp(image->environment.items[i], "PYTHONPATH=", strlen("PYTHONPATH=")) == 0)
            others = image->environment.items[i] + strlen("PYTHONPATH=");
    if (asprintf(&variable, "PYTHONPATH=" HOOKS "%s%s", *others ? ":" : "", others) < 0)
        return dsdn_fail_errno(error, ENOMEM, "describing the image");
    word_list_set(&image->environment, variable);
    free(variable);
    int rc = build_cache_scratch(b, work, error);
    if (!rc) rc = write_text(work, "root" HOOKS "/dsdn_service.py", python_service_script, error);
    if (!rc) rc = write_text(work, "root" HOOKS "/sitecustomize.py", hook, error);
    return rc ? rc : build_add_sources(b, work, image, error);
}

int build_python_dependencies(struct image_builder *b, const struct local_project *project,
                              const char *sources, struct local_image *image, struct dsdn_error *error)
{
    const struct python_program program = {"project", project->folder, project->requirements,
                                           project->packages};
    char work[PATH_MAX], version[LOCAL_NAME_CAP];
    int rc = build_cache_scratch(b, work, error);
    if (!rc) rc = add_requirements(b, &program, work, image, version, error);
    return rc || !project->is_service ? rc : add_service_module(sources, version, error);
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
    char path[PATH_MAX], work[PATH_MAX], version[LOCAL_NAME_CAP];
    *image = (struct local_image){0};
    if (!realpath(script, path)) return dsdn_fail_errno(error, errno, "reading %.200s", script);
    int rc = build_needs(WORDS("python3", "mkfs.erofs"), error);
    if (!rc) rc = local_image_of_base(b, "python", image, error);
    if (!rc) rc = build_cache_scratch(b, work, error);
    if (!rc)
        rc = add_requirements(b, &(struct python_program){"script", path, requirements, NULL}, work, image,
                              version, error);
    if (!rc) rc = build_add_sources(b, work, image, error);
    (void)snprintf(image->sources, sizeof image->sources, "%.*s", (int)(basename(path) - path), path);
    word_list_add(&image->command, "python3");
    word_list_add(&image->command, LOCAL_APP_FOLDER "/%s", basename(path));
    (void)snprintf(image->folder, sizeof image->folder, LOCAL_APP_FOLDER);
    return rc ? rc : build_check_image(image, error);
}

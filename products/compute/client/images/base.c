/* Bases and machines.  base.sh fetches and arranges their files. */
#include "products/compute/client/images/build.h"

#include "products/compute/runtimes/qemu/machine.h"

#include <errno.h>
#include <stdlib.h>

extern const char image_base_script[];

#define BASES_VERSION "1" /* raise it if a change of base.sh must replace the bases in users' caches */
#define SYSTEM_PATH   "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

enum base_kind { PYTHON, NODE, LLAMA, WASI, BASE_CNT };

const char *const local_base_names[] = {
    [PYTHON] = "python", [NODE] = "node", [LLAMA] = "llama", [WASI] = "wasi", NULL};

static const char *const *const environments[BASE_CNT] = {
    [PYTHON] = WORDS(("PATH=" SYSTEM_PATH), "LANG=C.UTF-8", "PYTHONHASHSEED=0", "PYTHONDONTWRITEBYTECODE=1"),
    [NODE] = WORDS(("PATH=" LOCAL_APP_FOLDER "/node_modules/.bin:" SYSTEM_PATH), "LANG=C.UTF-8",
                   "NODE_ENV=production"),
    [LLAMA] = WORDS(("PATH=/opt/llama/bin:" SYSTEM_PATH), "LANG=C.UTF-8", "LD_LIBRARY_PATH=/opt/llama/lib",
                    "MKL_ENABLE_INSTRUCTIONS=AVX2", "MKL_THREADING_LAYER=GNU"),
    [WASI] = WORDS("PATH=/usr/bin"),
};

struct base_files {
    const char *name;
    char source[PATH_MAX];
};

static int run_script(struct image_builder *b, const struct base_files *files, const char *work,
                      struct dsdn_text *platform, struct dsdn_error *error)
{
    char lists[PATH_MAX], failure[LOCAL_NAME_CAP];
    (void)snprintf(failure, sizeof failure, "cannot build %s", files->name);
    const struct build_step step = {.failure = failure,
                                    .warns = true,
                                    .process = {.arguments = WORDS("bash", "-c", image_base_script, "base.sh",
                                                                   files->name, lists, files->source),
                                                .folder = work,
                                                .output = platform}};
    const bool from_debian = files->name != local_base_names[WASI];
    int rc = build_needs(from_debian ? WORDS("apt-get", "dpkg-deb", "flock", "tar") : WORDS("ldd"), error);
    if (!rc) rc = build_cache_path(b, "apt", lists, error);
    return rc ? rc : build_run(b, &step, error);
}

static int make_base(struct image_builder *b, const void *input, const char *work, struct built *out,
                     struct dsdn_error *error)
{
    struct dsdn_text platform;
    dsdn_text_init(&platform, LOCAL_PLATFORM_CAP - 1, 0);
    int rc = build_needs(WORDS("mkfs.erofs"), error);
    if (!rc) rc = run_script(b, input, work, &platform, error);
    if (!rc && json_object_set_new(out->facts, "platform", json_string(platform.len ? platform.bytes : "")))
        rc = dsdn_fail_errno(error, ENOMEM, "describing the base");
    dsdn_text_free(&platform);
    return rc ? rc
              : build_layer(b, work, (struct tree_style){.time = TREE_TIME, .keep_modes = true}, &out->layer,
                            error);
}

/* Finds a program that is installed with dsdn-guest, and starts a recipe's key with its hash. */
static int find_own_program(const char *name, char path[PATH_MAX], struct layer_recipe *recipe,
                            struct dsdn_error *error)
{
    char folder[PATH_MAX], guest[PATH_MAX];
    int rc = dsdn_run_find_guest(guest, sizeof guest, error);
    if (rc) return rc;
    (void)snprintf(folder, sizeof folder, "%.*s.", (int)(basename(guest) - guest), guest);
    rc = client_path(folder, name, path, error);
    return rc ? rc : tree_hash_file(path, recipe->key, error);
}

static int choose_source(const struct image_builder *b, size_t kind, struct base_files *files,
                         struct layer_recipe *recipe, struct dsdn_error *error)
{
    if (kind == WASI) return find_own_program("dsdn-wasi", files->source, recipe, error);
    if (kind != LLAMA || !b->llama_folder) return DSDN_OK;
    recipe->again = true; /* under the same key, so that later commands use this build */
    return realpath(b->llama_folder, files->source)
               ? DSDN_OK
               : dsdn_fail_errno(error, errno, "reading %.200s", b->llama_folder);
}

int local_base(struct image_builder *b, const char *name, struct local_image *base, struct dsdn_error *error)
{
    size_t kind = 0;
    *base = (struct local_image){.folder = "/"};
    while (kind < BASE_CNT && strcmp(name, local_base_names[kind]) != 0) kind++;
    if (kind == BASE_CNT)
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "there is no base '%.60s'; the bases are python, node, llama and wasi", name);

    char title[LOCAL_NAME_CAP];
    struct base_files files = {.name = local_base_names[kind]};
    struct layer_recipe recipe = {.title = title, .again = b->refresh, .make = make_base, .input = &files};
    struct built built = {0};
    (void)snprintf(title, sizeof title, "the base %s", name);
    int rc = choose_source(b, kind, &files, &recipe, error);
    recipe_depends_on_text(&recipe, title);
    recipe_depends_on_text(&recipe, BASES_VERSION);
    if (!rc) rc = build_cache_make(b, &recipe, &built, error);
    if (!rc) rc = build_add_layer(base, &built.layer, error);

    const char *platform = json_string_value(json_object_get(built.facts, "platform"));
    (void)snprintf(base->base, sizeof base->base, "%s", name);
    (void)snprintf(base->platform, sizeof base->platform, "%s", platform ? platform : "");
    base->base_layer_cnt = base->layer_cnt;
    word_list_extend(&base->environment, environments[kind]);
    json_decref(built.facts);
    return rc ? rc : build_check_image(base, error);
}

/* ---- machines ---- */

static int make_machine(struct image_builder *b, const void *input, const char *work, struct built *out,
                        struct dsdn_error *error)
{
    const uint32_t *memory_mib = input;
    char qemu[PATH_MAX], package[PATH_MAX], file[PATH_MAX];
    struct dsdn_machine_info info;
    int rc = dsdn_machine_find_qemu(qemu, sizeof qemu, error);
    if (!rc) rc = client_path(work, "root", package, error);
    if (!rc) rc = client_path(work, "machine", file, error);
    if (!rc) rc = run_script(b, &(struct base_files){.name = "kernel"}, work, NULL, error);
    if (!rc) rc = dsdn_machine_build(package, *memory_mib, file, &info, error);
    return rc ? rc : build_cache_add(b, file, &out->layer, error);
}

int local_machine(struct image_builder *b, uint32_t memory_mib, struct local_layer *machine,
                  struct dsdn_error *error)
{
    const uint32_t version = DSDN_MACHINE_VERSION;
    char title[LOCAL_NAME_CAP], guest[PATH_MAX];
    struct layer_recipe recipe = {.title = title, .again = b->refresh, .make = make_machine, .input = &memory_mib};
    struct built built = {0};
    (void)snprintf(title, sizeof title, "the machine with %u MiB", memory_mib);
    int rc = find_own_program("dsdn-guest", guest, &recipe, error);
    recipe_depends_on_text(&recipe, title);
    recipe_depends_on(&recipe, &version, sizeof version);
    if (!rc) rc = build_cache_make(b, &recipe, &built, error);
    *machine = built.layer;
    json_decref(built.facts);
    return rc;
}

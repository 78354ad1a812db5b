#include "products/compute/client/images/model.h"

#include "products/compute/client/images/build.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

extern const char model_convert_script[];

enum { RUNTIME_MB = 512, ANSWER_SECONDS = 300, PROCESSORS = 2 };

/* llama.cpp reads these, so `--env` and dsdn.yaml can override them.  Its own defaults assume a whole
 * machine. */
static const char *const settings[] = {"LLAMA_ARG_CTX_SIZE=4096", "LLAMA_ARG_CACHE_RAM=0", NULL};

static const char answer_script[] =
    "input=$(cat) gap=$'\\n\\n'\n"
    "printf %s \"$*${1:+${input:+$gap}}$input\" >/tmp/prompt\n"
    "[ -s /tmp/prompt ] || { echo 'give a prompt after --, or with --input FILE' >&2; exit 2; }\n"
    "export LLAMA_ARG_THREADS=${LLAMA_ARG_THREADS:-$(nproc)} LLAMA_ARG_N_PREDICT=${LLAMA_ARG_N_PREDICT:-512}\n"
    "answer=$(llama-completion --model " MODEL_FILE
    " --file /tmp/prompt --jinja --single-turn --temp 0 --no-escape"
    " --no-display-prompt --no-warmup --simple-io --verbosity 1) || exit\n"
    "text=${answer%' [end of text]'}\n"
    "printf '%s\\n' \"$text\"\n"
    "[ \"$text\" != \"$answer\" ] || echo 'the answer was cut off; --env LLAMA_ARG_N_PREDICT=N allows N tokens' >&2\n";

static int add_gguf(struct image_builder *b, const char *path, struct local_image *image,
                    struct dsdn_error *error)
{
    char real[PATH_MAX];
    if (!realpath(path, real)) return dsdn_fail_errno(error, errno, "%s", path);
    int rc = model_check_gguf(real, error);
    return rc ? rc
              : local_image_add_files(b, "/", &(struct local_file){"model.gguf", real}, 1, "/model", image,
                                      error);
}

static int convert(struct image_builder *b, const void *source, const char *work, struct built *out,
                   struct dsdn_error *error)
{
    char file[PATH_MAX], limit[24];
    struct local_image made = {.layer_cnt = 0};
    (void)snprintf(limit, sizeof limit, "%llu", (unsigned long long)DSDN_LAYER_BYTES_MAX);
    const struct build_step install = {
        .failure = "cannot install the model converter with pip (package python3-pip)",
        .process = {.arguments = WORDS("python3", "-m", "pip", "install", "--quiet", "--no-compile",
                                       "--no-user", "--only-binary", ":all:", "--target", "tools",
                                       "gguf>=0.17,<0.20", "huggingface_hub>=0.30,<3"),
                    .folder = work}};
    const struct build_step write = {
        .failure = "cannot use the model",
        .code = DSDN_E_FORMAT,
        .process = {.arguments = WORDS("python3", "-c", model_convert_script, source, file, limit),
                    .environment = WORDS("PYTHONPATH=tools", "HF_HUB_DISABLE_PROGRESS_BARS=1"),
                    .folder = work}};
    int rc = client_path(work, "model.gguf", file, error);
    if (!rc) rc = build_run(b, &install, error);
    if (!rc) rc = build_run(b, &write, error);
    if (!rc) rc = add_gguf(b, file, &made, error);
    out->layer = made.layers[0];
    local_image_free(&made);
    return rc;
}

static int depend_on_folder(struct layer_recipe *recipe, const char *folder, struct dsdn_error *error)
{
    DIR *dir = opendir(folder);
    if (!dir) return dsdn_fail_errno(error, errno, "%s", folder);
    for (const struct dirent *entry; (errno = 0, entry = readdir(dir));) {
        struct stat st;
        const bool is_found = fstatat(dirfd(dir), entry->d_name, &st, 0) == 0;
        if (!is_found && errno != ENOENT && errno != ELOOP) break;
        if (!is_found || !S_ISREG(st.st_mode)) continue;
        const int64_t facts[] = {st.st_size, st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
        recipe_depends_on_text(recipe, entry->d_name);
        recipe_depends_on(recipe, facts, sizeof facts);
    }
    const int cause = errno;
    (void)closedir(dir);
    return cause ? dsdn_fail_errno(error, cause, "reading %.200s", folder) : DSDN_OK;
}

/* `source` is an absolute path or a name on the hub. */
static int add_converted(struct image_builder *b, const char *source, struct local_image *image,
                         struct dsdn_error *error)
{
    struct layer_recipe recipe = {.title = "the model", .again = b->refresh, .make = convert, .input = source};
    recipe_depends_on_text(&recipe, model_convert_script);
    recipe_depends_on_text(&recipe, source);
    int rc = *source == '/' ? depend_on_folder(&recipe, source, error) : DSDN_OK;
    return rc ? rc : build_add_recipe(b, &recipe, image, error);
}

static int add_weights(struct image_builder *b, const char *folder, const char *model,
                       struct local_image *image, struct dsdn_error *error)
{
    char path[PATH_MAX], real[PATH_MAX];
    struct stat st;
    int rc = build_source_path(folder, &(struct local_file){.name = model, .real = model}, path, error);
    if (rc) return rc;
    if (*model && realpath(path, real) && stat(real, &st) == 0) {
        if (S_ISDIR(st.st_mode)) return add_converted(b, real, image, error);
        if (S_ISREG(st.st_mode)) return add_gguf(b, real, image, error);
    }
    if (!strchr("./~", *model) && strchr(model, '/')) return add_converted(b, model, image, error);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "the model \"%.150s\" is not a file, a folder, or a name of the form OWNER/NAME", model);
}

int local_image_of_model(struct image_builder *b, const char *folder, const char *model,
                         struct local_image *image, struct dsdn_error *error)
{
    struct local_image weights = {.layer_cnt = 0};
    *image = (struct local_image){.layer_cnt = 0};
    int rc = add_weights(b, folder, model, &weights, error); /* first, so that a wrong name builds no base */
    if (!rc) rc = local_image_of_base(b, "llama", image, error);
    if (!rc) rc = build_add_layer(image, &weights.layers[0], error);
    uint32_t weights_mb = (uint32_t)(weights.layers[0].size >> 20);
    local_image_free(&weights);
    if (rc) return rc;
    for (const char *const *setting = settings; *setting; setting++)
        word_list_set(&image->environment, *setting);
    word_list_extend(&image->command, WORDS("bash", "-c", answer_script, "model"));
    /* Emulation is too slow, and two processors may round differently.  The context takes up to as much as
     * the weights. */
    image->defaults = (struct dsdn_image_defaults){.mode = DSDN_IMAGE_PREFERS_FAST,
                                                   .nodes = 1,
                                                   .memory_mb = RUNTIME_MB + 2 * weights_mb,
                                                   .processes = PROCESSORS,
                                                   .seconds = ANSWER_SECONDS};
    return build_check_image(image, error);
}
